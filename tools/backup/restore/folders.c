#include <restore/folders.h>

#include <base/file.h>
#include <base/iso_time.h>
#include <base/trickle.h>
#include <cluster/generation.h>
#include <restored/restored.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

enum { COPY_STEP_BYTES = 8 << 20 };

static struct work_path node_folder(const char *parent, node_id node)
{
    return work_path("%s/node-%u", parent, node);
}

/* --- locks --- */

static enum error_code lock_node(struct folders *f, const struct cluster_config *c, node_id node,
                                 struct error *err)
{
    struct work_path folder = node_folder(c->data, node);
    struct stat own, parent;
    if (lstat(folder.text, &own) != 0 || stat(c->data, &parent) != 0)
        return errno == ENOENT ? ERR_OK : error_set_sys(err, ERR_IO, errno, "%s", folder.text);
    if (!S_ISDIR(own.st_mode) || own.st_dev != parent.st_dev)
        return error_set(err, ERR_CONFLICT,
                         "%s is a link or a disk of its own, and cannot be replaced; let `data` "
                         "name a folder on that disk",
                         folder.text);
    int fd = open(work_path("%s/lock", folder.text).text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? ERR_OK : error_set_sys(err, ERR_IO, errno, "%s", folder.text);
    f->locks[f->n_locks++] = fd;
    if (flock(fd, LOCK_EX | LOCK_NB) != 0)
        return error_set(err, ERR_BUSY,
                         "node %u is running; stop the cluster first, with 'oneidctl down' or "
                         "systemctl. Nothing was changed",
                         node);
    return ERR_OK;
}

enum error_code folders_lock(struct folders *f, const struct cluster_config *c, struct error *err)
{
    enum error_code rc = ERR_OK;
    folders_unlock(f);
    for (size_t i = 0; i < f->n && rc == ERR_OK; i++)
        rc = lock_node(f, c, f->nodes[i], err);
    return rc;
}

void folders_unlock(struct folders *f)
{
    while (f->n_locks > 0)
        (void)close(f->locks[--f->n_locks]);
}

/* --- rehearsals --- */

/* It only lets the next rehearsal replace the folder. The cluster's mark is its generation. */
static struct work_path rehearsal_note(const char *parent, node_id node)
{
    return work_path("%s/rehearsal", node_folder(parent, node).text);
}

enum error_code folders_check_rehearsal(const struct folders *f, const struct cluster_config *c,
                                        struct error *err)
{
    for (size_t i = 0; i < f->n; i++) {
        struct work_path folder = node_folder(c->data, f->nodes[i]);
        if (access(work_path("%s/log", folder.text).text, F_OK) == 0 &&
            access(rehearsal_note(c->data, f->nodes[i]).text, F_OK) != 0)
            return error_set(err, ERR_CONFLICT,
                             "a rehearsal does not replace %s, which may be production's; let "
                             "`data` name another folder",
                             folder.text);
    }
    return ERR_OK;
}

static enum error_code note_rehearsal(const char *parent, node_id node, struct error *err)
{
    struct work_path path = rehearsal_note(parent, node);
    int fd = open(path.text, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return error_set_sys(err, ERR_IO, errno, "cannot write %s", path.text);
    (void)close(fd);
    return ERR_OK;
}

/* --- files --- */

typedef enum error_code (*file_cb)(const void *ctx, const char *path, const char *name,
                                   struct error *err);

/* Does nothing for a path that is a file. */
static enum error_code for_each_file(const char *folder, file_cb cb, const void *ctx,
                                     struct error *err)
{
    DIR *dir = opendir(folder);
    if (!dir)
        return errno == ENOTDIR ? ERR_OK : error_set_sys(err, ERR_IO, errno, "%s", folder);
    enum error_code rc = ERR_OK;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is this thread's */
    for (const struct dirent *e; rc == ERR_OK && (e = readdir(dir)) != NULL;) {
        if (e->d_name[0] != '.')
            rc = cb(ctx, work_path("%s/%s", folder, e->d_name).text, e->d_name, err);
    }
    (void)closedir(dir);
    return rc;
}

static enum error_code copy_file(const void *folder, const char *path, const char *name,
                                 struct error *err)
{
    struct work_path to = work_path("%s/%s", (const char *)folder, name);
    int in = open(path, O_RDONLY | O_CLOEXEC);
    int out = in < 0 ? -1 : open(to.text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t n = out < 0 ? -1 : 1;
    while (n > 0 || (n < 0 && out >= 0 && errno == EINTR)) {
        if (n > 0)
            trickle_start_all(out);
        n = sendfile(out, in, NULL, COPY_STEP_BYTES);
    }
    enum error_code rc =
        n == 0 ? ERR_OK : error_set_sys(err, ERR_IO, errno, "cannot write %s", to.text);
    if (in >= 0)
        (void)close(in);
    if (out >= 0)
        (void)close(out);
    return rc;
}

static enum error_code sync_path(const char *path, struct error *err)
{
    int sys = file_sync_path(path);
    return sys ? error_set_sys(err, ERR_IO, sys, "cannot sync %s", path) : ERR_OK;
}

/* Root may restore for a service that runs as another user. */
static enum error_code give_to_owner(const struct cluster_config *c, const char *path,
                                     struct error *err)
{
    struct stat data;
    if (geteuid() == 0 && stat(c->data, &data) == 0 && lchown(path, data.st_uid, data.st_gid) != 0)
        return error_set_sys(err, ERR_IO, errno, "cannot give %s to the data's owner", path);
    return ERR_OK;
}

/* NOLINTNEXTLINE(misc-no-recursion): a node's folder has two levels */
static enum error_code finish_tree(const void *config, const char *path, const char *name,
                                   struct error *err)
{
    (void)name;
    enum error_code rc = for_each_file(path, finish_tree, config, err);
    if (rc == ERR_OK)
        rc = give_to_owner(config, path, err);
    return rc == ERR_OK ? sync_path(path, err) : rc;
}

/* --- the new folders --- */

struct filling {
    const struct folders *folders;
    struct work *work;
    struct plan *plan;
};

/* The last holder of this machine gets the files themselves. */
static enum error_code place_shard(void *ctx, size_t i, struct error *err)
{
    const struct filling *k = ctx;
    const struct cluster_map *map = &k->plan->map;
    shard_id shard = (shard_id)i;
    node_id holders[MAP_HOLDERS_MAX];
    size_t n = 0;
    for (size_t at = 0; at < k->folders->n; at++) {
        if (cluster_map_holder(map, shard, k->folders->nodes[at]))
            holders[n++] = k->folders->nodes[at];
    }
    if (n == 0)
        return ERR_OK;
    struct work_path from = replay_shard_folder(k->plan->replay, shard);
    uint64_t bytes = store_disk_bytes(k->plan->replay->offline->shards[shard].store);
    enum error_code rc = replay_finish(k->plan->replay, shard,
                                       generation_start(generation_of_epoch(map->epoch)), err);
    while (rc == ERR_OK && n-- > 0) {
        struct work_path to =
            work_path("%s/shard-%u", node_folder(k->work->folder.text, holders[n]).text, shard);
        rc = work_make_folder(to.text, err);
        if (rc == ERR_OK && n > 0)
            rc = for_each_file(from.text, copy_file, to.text, err);
        else if (rc == ERR_OK && rename(from.text, to.text) != 0)
            rc = error_set_sys(err, ERR_IO, errno, "cannot move %s", from.text);
        if (rc == ERR_OK)
            rc = finish_tree(k->work->config, to.text, NULL, err);
        k->work->done += bytes;
    }
    return rc;
}

static enum error_code finish_node(void *ctx, size_t i, struct error *err)
{
    const struct filling *k = ctx;
    node_id node = k->folders->nodes[i];
    struct work_path folder = node_folder(k->work->folder.text, node);
    enum error_code rc = work_make_folder(folder.text, err);
    if (rc == ERR_OK && epoch_is_rehearsal(k->plan->map.epoch))
        rc = note_rehearsal(k->work->folder.text, node, err);
    if (rc == ERR_OK)
        rc = restored_log_write(folder.text, &k->plan->map, node, k->plan->digest,
                                k->plan->message->rules, err);
    return rc == ERR_OK ? finish_tree(k->work->config, folder.text, NULL, err) : rc;
}

static struct work_path name_for_old(const char *folder)
{
    struct iso_text day = iso_time_date(clock_day_of_ms(clock_wall_ms()));
    struct work_path name = work_path("%s.before-%s", folder, day.text);
    for (unsigned i = 2; access(name.text, F_OK) == 0; i++)
        name = work_path("%s.before-%s.%u", folder, day.text, i);
    return name;
}

static enum error_code swap(struct folders *f, const struct work *w, size_t i, struct error *err)
{
    struct work_path place = node_folder(w->config->data, f->nodes[i]);
    if (rmdir(place.text) != 0 && errno != ENOENT) {
        f->kept[i] = name_for_old(place.text);
        if (rename(place.text, f->kept[i].text) != 0)
            return error_set_sys(err, ERR_IO, errno, "cannot move %s away", place.text);
    }
    if (rename(node_folder(w->folder.text, f->nodes[i]).text, place.text) != 0)
        return error_set_sys(err, ERR_IO, errno, "cannot make %s", place.text);
    return ERR_OK;
}

enum error_code folders_fill(struct folders *f, struct work *w, struct plan *p, struct error *err)
{
    struct filling filling = {f, w, p};
    work_begin_step(w, "writing the folders", 0);
    enum error_code rc = work_for_each(w, p->map.n_shards, place_shard, &filling, err);
    if (rc == ERR_OK)
        rc = work_for_each(w, f->n, finish_node, &filling, err);
    if (rc == ERR_OK) /* a node without a folder may have been started meanwhile */
        rc = folders_lock(f, w->config, err);
    for (size_t i = 0; i < f->n && rc == ERR_OK; i++)
        rc = swap(f, w, i, err);
    return rc == ERR_OK ? sync_path(w->config->data, err) : rc;
}
