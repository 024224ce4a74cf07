#include "folders.h"

#include "lmdb/disk_internal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* The log of release 0.1. Later nodes refuse a folder that has it, and name this program. As a mark
 * it holds text, which release 0.1 refuses too. */
#define OLD_LOG "/log/data.mdb"

struct path {
    char text[64];
};

static struct path path_of(const char *parent, node_id node, const char *tail)
{
    struct path p;
    (void)snprintf(p.text, sizeof p.text, "%snode-%u%s", parent, node, tail);
    return p;
}

static bool exists(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0 || errno != ENOENT;
}

static enum folder_state state_of(node_id node)
{
    bool has_old_log = exists(path_of("", node, OLD_LOG).text);
    if (exists(path_of("", node, "/log/manifest").text))
        return has_old_log ? FOLDER_MARKED : FOLDER_NEW;
    return has_old_log ? FOLDER_OLD : FOLDER_ABSENT;
}

/* The nodes that have an entry node-N`suffix` in the data folder. */
static enum error_code list_nodes(const char *suffix, node_id *nodes, size_t *n, struct error *err)
{
    struct dirent **list;
    int count = scandir(".", &list, NULL, alphasort);
    *n = 0;
    if (count < 0)
        return error_set_sys(err, ERR_IO, errno, "cannot list the folder");
    for (int i = 0; i < count; i++) {
        const char *name = list[i]->d_name;
        node_id node = strncmp(name, "node-", 5) == 0 ? (node_id)strtoul(name + 5, NULL, 10) : 0;
        if (node && strcmp(name, path_of("", node, suffix).text) == 0 && (*n)++ < CLUSTER_NODES_MAX)
            nodes[*n - 1] = node;
        free(list[i]);
    }
    free(list);
    if (*n <= CLUSTER_NODES_MAX)
        return ERR_OK;
    *n = 0;
    return error_set(err, ERR_TOO_LARGE, "has over %d nodes: move the folders of removed ones away",
                     CLUSTER_NODES_MAX);
}

static enum error_code move(const char *from, const char *to, struct error *err)
{
    if (rename(from, to) != 0)
        return error_set_sys(err, ERR_IO, errno, "cannot rename %s to %s", from, to);
    enum error_code rc = disk_sync_path(WORK_FOLDER, err);
    return rc == ERR_OK ? disk_sync_path(".", err) : rc;
}

enum error_code folders_remove(const char *path, struct error *err)
{
    struct dirent **list = NULL;
    struct stat st;
    bool is_folder = lstat(path, &st) == 0 && S_ISDIR(st.st_mode);
    int n = is_folder ? scandir(path, &list, NULL, NULL) : 0;
    enum error_code rc = ERR_OK;
    for (int i = 0; i < n; i++) {
        char inner[512];
        const char *name = list[i]->d_name;
        (void)snprintf(inner, sizeof inner, "%s/%s", path, name);
        if (rc == ERR_OK && strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
            rc = folders_remove(inner, err);
        free(list[i]);
    }
    free(list);
    if (rc == ERR_OK && (is_folder ? rmdir(path) : unlink(path)) != 0)
        return error_set_sys(err, ERR_IO, errno, "cannot remove %s", path);
    return rc;
}

/* --- undoing --- */

static enum error_code put_back(node_id node, struct error *err)
{
    struct path own = path_of("", node, ""), kept = path_of("", node, KEPT_SUFFIX);
    enum error_code rc = ERR_OK;
    if (state_of(node) == FOLDER_MARKED)
        rc = move(own.text, path_of(WORK_FOLDER "/", node, "").text, err);
    else if (exists(own.text))
        rc = error_set(err, ERR_CONFLICT,
                       "%s was made after an interrupted conversion, and the node's data is in %s: "
                       "stop the node, and move %s away",
                       own.text, kept.text, own.text);
    return rc == ERR_OK ? move(kept.text, own.text, err) : rc;
}

enum error_code folders_undo(struct error *err)
{
    node_id nodes[CLUSTER_NODES_MAX];
    size_t n;
    if (!exists(WORK_FOLDER))
        return ERR_OK;
    enum error_code rc = list_nodes(KEPT_SUFFIX, nodes, &n, err);
    for (size_t i = 0; i < n && rc == ERR_OK; i++)
        rc = put_back(nodes[i], err);
    return rc == ERR_OK ? folders_remove(WORK_FOLDER, err) : rc;
}

/* --- opening --- */

/* `holder`: the message if another process has the lock. */
static enum error_code lock(struct folders *f, const char *path, int flags, const char *holder,
                            struct error *err)
{
    int fd = open(path, flags | O_CLOEXEC, DISK_FILE_MODE);
    if (fd < 0)
        return error_set_sys(err, ERR_IO, errno, "cannot open %s", path);
    f->locks[f->n_locks++] = fd;
    return flock(fd, LOCK_EX | LOCK_NB) == 0 ? ERR_OK : error_set(err, ERR_BUSY, "%s", holder);
}

/* The new folder will be in the data folder's file system, and belong to this user. */
static enum error_code take_old_folder(struct folders *f, node_id node, struct error *err)
{
    struct path own = path_of("", node, ""), kept = path_of("", node, KEPT_SUFFIX);
    struct stat data, st;
    char running[80];
    if (stat(".", &data) != 0 || lstat(own.text, &st) != 0)
        return error_set_sys(err, ERR_IO, errno, "%s", own.text);
    if (!S_ISDIR(st.st_mode) || st.st_dev != data.st_dev)
        return error_set(err, ERR_USAGE,
                         "%s is a link or a mount point: copy the nodes' folders into one plain "
                         "folder, and convert them there",
                         own.text);
    if (st.st_uid != geteuid())
        return error_set(err, ERR_USAGE, "%s belongs to user %u: run this program as that user",
                         own.text, (unsigned)st.st_uid);
    if (exists(kept.text))
        return error_set(err, ERR_CONFLICT, "%s is left from an earlier conversion: move it away",
                         kept.text);
    (void)snprintf(running, sizeof running, "node %u is running: stop the routers, then all nodes",
                   node);
    return lock(f, path_of("", node, "/lock").text, O_RDWR | O_CREAT, running, err);
}

static enum error_code add_node(struct folders *f, node_id node, struct error *err)
{
    enum folder_state state = state_of(node);
    if (state == FOLDER_ABSENT)
        return ERR_OK;
    if (f->n > 0 && (state == FOLDER_OLD) != (f->state == FOLDER_OLD))
        return error_set(err, ERR_CONFLICT,
                         "node-%u is of release 0.1, but node-%u is not: all folders of a cluster "
                         "are converted together. Move the one away that does not belong here",
                         state == FOLDER_OLD ? node : f->nodes[0],
                         state == FOLDER_OLD ? f->nodes[0] : node);
    if (f->state != FOLDER_MARKED)
        f->state = state;
    f->nodes[f->n++] = node;
    return state == FOLDER_OLD ? take_old_folder(f, node, err) : ERR_OK;
}

enum error_code folders_open(struct folders *f, struct error *err)
{
    node_id nodes[CLUSTER_NODES_MAX];
    size_t n = 0;
    *f = (struct folders){0};
    enum error_code rc = lock(f, ".", O_RDONLY, "another oneid-convert is running", err);
    if (rc == ERR_OK)
        rc = folders_undo(err);
    if (rc == ERR_OK)
        rc = list_nodes("", nodes, &n, err);
    for (size_t i = 0; i < n && rc == ERR_OK; i++)
        rc = add_node(f, nodes[i], err);
    if (rc == ERR_OK && f->n == 0)
        return error_set(err, ERR_NOT_FOUND,
                         "has no folder of a node: check 'data' in the cluster file");
    return rc;
}

void folders_close(struct folders *f)
{
    while (f->n_locks > 0)
        (void)close(f->locks[--f->n_locks]);
}

ptrdiff_t folders_find(const struct folders *f, node_id node)
{
    for (size_t i = 0; i < f->n; i++) {
        if (f->nodes[i] == node)
            return (ptrdiff_t)i;
    }
    return -1;
}

/* --- swapping --- */

static enum error_code mark(node_id node, struct error *err)
{
    static const char TEXT[] = "The conversion is unfinished: run oneid-convert again.\n";
    struct path path = path_of(WORK_FOLDER "/", node, OLD_LOG);
    int fd = open(path.text, O_WRONLY | O_CREAT | O_SYNC | O_CLOEXEC, DISK_FILE_MODE);
    int sys = fd >= 0 && write(fd, TEXT, sizeof TEXT - 1) > 0 ? 0 : errno;
    if (fd >= 0)
        (void)close(fd);
    return sys ? error_set_sys(err, ERR_IO, sys, "cannot write %s", path.text)
               : disk_sync_path(path_of(WORK_FOLDER "/", node, "/log").text, err);
}

enum error_code folders_swap(const struct folders *f, struct error *err)
{
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < f->n && rc == ERR_OK; i++)
        rc = mark(f->nodes[i], err);
    for (size_t i = 0; i < f->n && rc == ERR_OK; i++) {
        struct path own = path_of("", f->nodes[i], "");
        rc = move(own.text, path_of("", f->nodes[i], KEPT_SUFFIX).text, err);
        if (rc == ERR_OK)
            rc = move(path_of(WORK_FOLDER "/", f->nodes[i], "").text, own.text, err);
    }
    if (rc == ERR_OK)
        rc = move(WORK_FOLDER "/" REPORT_FILE, REPORT_FILE, err);
    return rc == ERR_OK ? folders_remove(WORK_FOLDER, err) : rc;
}

enum error_code folders_unmark(const struct folders *f, struct error *err)
{
    enum error_code rc = disk_sync_path(".", err); /* the commit must be durable first */
    for (size_t i = 0; i < f->n && rc == ERR_OK; i++) {
        if (state_of(f->nodes[i]) == FOLDER_MARKED)
            rc = folders_remove(path_of("", f->nodes[i], OLD_LOG).text, err);
        if (rc == ERR_OK)
            rc = disk_sync_path(path_of("", f->nodes[i], "/log").text, err);
    }
    return rc;
}
