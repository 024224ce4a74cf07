/* The folders of the old cluster, which no erase reaches. */
#define _XOPEN_SOURCE 700 /* NOLINT: libc requires it for nftw */
#include "resume_internal.h"

#include <dirent.h>
#include <errno.h>
#include <ftw.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FOLDERS_OPEN_MAX = 16 };

static bool is_member(const struct cluster_config *c, const struct oneid_map *map, unsigned long id)
{
    for (size_t i = 0; i < map->n_nodes; i++) {
        if (map->nodes[i]->node == id)
            return true;
    }
    for (size_t i = 0; i < c->n_nodes; i++) {
        if (c->nodes[i].id == id)
            return true;
    }
    return false;
}

/* As a restore names it: ".before-DATE" or ".before-DATE.2". Another name is a person's. */
static bool is_suffix_of_restore(const char *suffix)
{
    int date = 0, all = 0;
    (void)sscanf(suffix, ".before-%*4[0-9]-%*2[0-9]-%*2[0-9]%n.%*[0-9]%n", &date, &all);
    return date > 0 && suffix[all ? all : date] == '\0';
}

/* A rehearsal may have been given production's data folder. The restore marks its own folders. */
static bool is_of_rehearsal(const char *folder)
{
    char path[PATH_MAX + sizeof "/rehearsal"];
    (void)snprintf(path, sizeof path, "%s/rehearsal", folder);
    return access(path, F_OK) == 0;
}

/* "node-1.before-DATE", or the folder of a node that neither the map nor the file has. */
static bool is_old(const struct cluster_config *c, const struct oneid_map *map, const char *name)
{
    static const char STEM[] = "node-";
    char *end;
    if (strncmp(name, STEM, strlen(STEM)) != 0)
        return false;
    unsigned long id = strtoul(name + strlen(STEM), &end, 10);
    return id > 0 && (*end ? is_suffix_of_restore(end) : !is_member(c, map, id));
}

static bool report(const char *what, const char *path)
{
    struct error err;
    (void)error_set_sys(&err, ERR_IO, errno, "cannot %s %s", what, path);
    complain("%s", err.msg);
    return false;
}

static bool list(struct resuming *r, const struct oneid_map *map)
{
    const struct cluster_config *c = r->session.config;
    struct dirent **all;
    int n = scandir(c->data, &all, NULL, alphasort);
    buf_reset(&r->old_folders);
    r->facts.n_old_folders = 0;
    if (n < 0)
        return report("read", c->data);
    for (int i = 0; i < n; i++) {
        char path[PATH_MAX];
        struct stat status;
        (void)snprintf(path, sizeof path, "%s/%s", c->data, all[i]->d_name);
        if (is_old(c, map, all[i]->d_name) && lstat(path, &status) == 0 &&
            S_ISDIR(status.st_mode) && !resume_is_folder_in_use(path) &&
            (!r->note.is_rehearsal || is_of_rehearsal(path))) {
            buf_put(&r->old_folders, path, strlen(path) + 1);
            r->facts.n_old_folders++;
        }
        free(all[i]);
    }
    free((void *)all);
    return true;
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    return remove(path);
}

static const char *path_at(const struct resuming *r, size_t at)
{
    return (const char *)r->old_folders.data + at;
}

static enum resume_state delete_all(struct resuming *r)
{
    bool ok = true;
    if (!resume_is_well_before(RESUME_OLD_FOLDERS, r->facts.states)) {
        complain("the old folders stay until the other steps have succeeded or are skipped");
        return RESUME_FAILED;
    }
    (void)printf("\nFolders of the old cluster:\n");
    for (size_t at = 0; at < r->old_folders.len; at += strlen(path_at(r, at)) + 1)
        (void)printf("  %s\n", path_at(r, at));
    enum resume_state state = resume_get_consent(
        r, RESUME_OLD_FOLDERS, "Delete them? The restore can then not be taken back.");
    if (state != RESUME_OPEN)
        return state;
    for (size_t at = 0; at < r->old_folders.len; at += strlen(path_at(r, at)) + 1) {
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): safe without FTW_CHDIR */
        if (nftw(path_at(r, at), remove_one, FOLDERS_OPEN_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) !=
            0)
            ok = report("delete", path_at(r, at));
    }
    return ok ? RESUME_DONE : RESUME_FAILED;
}

enum resume_state resume_old_folders(struct resuming *r)
{
    struct oneid_result *answer = session_wait(oneid_nodes(r->session.client, false, 0));
    const struct oneid_map *map = oneid_result_map(answer);
    enum resume_state state = RESUME_FAILED;
    if (result_check(answer) == EXIT_OK && list(r, map))
        state = r->facts.n_old_folders ? RESUME_DECLINED : RESUME_NEEDLESS;
    if (state == RESUME_DECLINED && r->o.delete_old) {
        state = delete_all(r);
        (void)list(r, map);
    }
    oneid_result_free(answer);
    return state;
}
