#include "copy_files.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void copy_files_name(char *path, size_t size, const char *folder, shard_id shard,
                     const struct transfer_copy *c)
{
    (void)snprintf(path, size,
                   "%s/shard-%u.%016" PRIx64 ".%" PRIu64 ".%" PRIu64 ".%" PRIu32 ".%016" PRIx64
                   ".copy",
                   folder, shard, c->id, c->applied, c->size, c->chunk_bytes, c->sum);
}

/* Each number ends with a dot. The caller checks the exact spelling by formatting the name
 * again. */
static uint64_t next_number(const char **at, int base)
{
    char *end;
    uint64_t v = strtoull(*at, &end, base);
    *at = *end == '.' ? end + 1 : end;
    return v;
}

bool copy_files_parse(const char *name, shard_id *shard, struct transfer_copy *c)
{
    char again[TRANSFER_PATH_MAX];
    const char *at = name + strlen("shard-");
    if (strncmp(name, "shard-", strlen("shard-")) != 0)
        return false;
    *shard = (shard_id)next_number(&at, 10);
    c->id = next_number(&at, 16);
    c->applied = next_number(&at, 10);
    c->size = next_number(&at, 10);
    c->chunk_bytes = (uint32_t)next_number(&at, 10);
    c->sum = next_number(&at, 16);
    copy_files_name(again, sizeof again, "", *shard, c);
    return strcmp(again + 1, name) == 0 && c->size > 0 && c->chunk_bytes >= TRANSFER_CHUNK_MIN &&
           c->chunk_bytes <= TRANSFER_CHUNK_MAX;
}

bool copy_files_has_old(struct process *p, shard_id of, uint64_t applied, bool remove)
{
    char folder[TRANSFER_PATH_MAX];
    bool has = atomic_load(&p->states[of].n_copying) > 0; /* its name does not tell its index yet */
    (void)snprintf(folder, sizeof folder, "%s/copies", p->folder);
    DIR *dir = opendir(folder);
    if (!dir)
        return errno != ENOENT;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) { /* NOLINT(concurrency-mt-unsafe) */
        struct transfer_copy c;
        shard_id shard;
        if (!copy_files_parse(e->d_name, &shard, &c) || shard != of || c.applied >= applied)
            continue;
        if (!remove || unlinkat(dirfd(dir), e->d_name, 0) != 0)
            has = true;
    }
    (void)closedir(dir);
    return has;
}
