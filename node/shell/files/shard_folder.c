#include "shard_folder.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* A larger state is checked in the background, so that a start does not grow with it. */
enum { UNCHECKED_FROM = 64 << 20 };

struct shard_folder shard_folder_of(struct process *p, shard_id shard)
{
    struct shard_folder f = {.process = p, .shard = shard};
    (void)snprintf(f.path, sizeof f.path, "%s/shard-%u", p->folder, shard);
    return f;
}

struct shard_path shard_folder_file(const struct shard_folder *f, const char *name)
{
    struct shard_path path;
    (void)snprintf(path.text, sizeof path.text, "%s/%s", f->path, name);
    return path;
}

/* The files of all shards must fit the address space, also after splits. */
static uint64_t map_bytes_of(const struct process *p)
{
    uint64_t share = (uint64_t)CLUSTER_MAPS_GB / p->board->n_groups;
    return (p->config->map_gb < share ? p->config->map_gb : share) << 30;
}

struct store_options shard_folder_store(const struct shard_folder *f)
{
    return (struct store_options){.path = f->path,
                                  .map_bytes = map_bytes_of(f->process),
                                  .cluster_id = f->process->slots->cluster_id,
                                  .shard = f->shard,
                                  .unchecked_from = f->process->is_restarted ? 0 : UNCHECKED_FROM};
}

enum error_code shard_folder_open_state(const struct shard_folder *f, bool is_fetched,
                                        struct state **out, struct error *err)
{
    struct process *p = f->process;
    struct store *store;
    struct store_options so = shard_folder_store(f);
    so.is_checked = is_fetched;
    so.room = &p->table_room;
    enum error_code rc = store_open(&so, &store, err);
    if (rc != ERR_OK)
        return rc;
    struct shard_path journals = shard_folder_file(f, "journals");
    struct shard_path index = shard_folder_file(f, "index");
    struct state_options o = {.slots = p->slots,
                              .journals_path = journals.text,
                              .shard = f->shard,
                              .founding_shards = p->board->founding_shards,
                              .watch_transitions = p->config->watch_transitions,
                              .log = p->log,
                              .copy = p->tables,
                              .is_alone = f->opening && f->opening->is_alone,
                              .lacks_tables = f->opening ? &f->opening->lacks_tables : NULL,
                              .on_schema = process_note_schema,
                              .ctx = p};
    return state_open(&o, store, is_fetched ? NULL : index.text, out, err);
}

enum error_code shard_folder_remove(const struct shard_folder *f, struct error *err)
{
    DIR *dir = opendir(f->path);
    if (!dir)
        return errno == ENOENT ? ERR_OK : error_set_sys(err, ERR_IO, errno, "%s", f->path);
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) { /* NOLINT(concurrency-mt-unsafe) */
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            (void)unlinkat(dirfd(dir), e->d_name, 0);
    }
    (void)closedir(dir);
    return rmdir(f->path) == 0 ? ERR_OK : error_set_sys(err, ERR_IO, errno, "%s", f->path);
}
