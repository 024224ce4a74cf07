/* A bucket in a folder. An object is written under a temporary name, synced, and then linked. */
#define _XOPEN_SOURCE 700 /* NOLINT: libc requires it for realpath */
#include "bucket.h"

#include <base/file.h>
#include <base/alloc.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEMPORARY ".oneid-unfinished-"
enum { READERS = 3, TEMPORARY_DIGITS = 16, ABANDONED_S = 3600 };

struct folder {
    struct bucket bucket;
    bool is_probed, lacks_links;
    char root[];
};

/* Longer than any path that the system takes, so that it refuses one that was cut here. */
struct path {
    char text[PATH_MAX + 2 * NAME_BYTES];
};

static struct path path_of(const char *root, const char *folder, const char *name)
{
    struct path p;
    (void)snprintf(p.text, sizeof p.text, "%.*s/%.*s%.*s", PATH_MAX, root, NAME_BYTES - 1, folder,
                   NAME_BYTES - 1, name);
    return p;
}

static struct path parent_of(const char *path)
{
    struct path p = {"."};
    size_t len = strnlen(path, PATH_MAX);
    while (len > 1 && path[len - 1] == '/')
        len--;
    while (len > 0 && path[len - 1] != '/')
        len--;
    while (len > 1 && path[len - 1] == '/')
        len--;
    if (len)
        memcpy(p.text, path, len);
    return p;
}

/* Some network file systems cannot sync a folder, and need not. */
static enum error_code sync_folder(const char *path, struct error *err)
{
    int sys = file_sync_path(path);
    if (sys == EINVAL || sys == ENOTSUP)
        return ERR_OK;
    return sys ? error_set_sys(err, ERR_IO, sys, "syncing %s", path) : ERR_OK;
}

enum error_code folder_make_parents(const char *path, struct error *err)
{
    struct path parent = parent_of(path);
    if (access(parent.text, F_OK) == 0)
        return ERR_OK;
    if (errno != ENOENT || strcmp(parent.text, path) == 0)
        return error_set_sys(err, ERR_IO, errno, "%s", parent.text);
    enum error_code rc = folder_make_parents(parent.text, err);
    if (rc)
        return rc;
    if (mkdir(parent.text, 0700) != 0 && errno != EEXIST)
        return error_set_sys(err, ERR_IO, errno, "making the folder %s", parent.text);
    return sync_folder(parent_of(parent.text).text, err);
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_nlink == 2 && x.st_ino == y.st_ino;
}

/* A link never replaces a file. NFS may report a failure for a link that it has made. File systems
 * without links get a check and a rename. */
static int publish(const char *temporary, const char *path, bool *is_renamed)
{
    if (link(temporary, path) == 0)
        return 0;
    int sys = errno;
    if (is_same_file(temporary, path))
        return 0;
    if (sys == EEXIST || access(path, F_OK) == 0)
        return EEXIST;
    *is_renamed = rename(temporary, path) == 0;
    return *is_renamed ? 0 : errno;
}

static struct name temporary_name(void)
{
    uint64_t token;
    struct name name;
    randombytes_buf(&token, sizeof token);
    (void)snprintf(name.text, sizeof name.text, TEMPORARY "%016" PRIx64, token);
    return name;
}

static enum error_code write_through(const char *staging, const char *path, struct bytes data,
                                     bool *is_renamed, struct error *err)
{
    enum error_code rc = folder_make_parents(path, err);
    if (rc)
        return rc;
    struct path temporary = path_of(staging, "", temporary_name().text);
    int sys = file_write_synced(temporary.text, O_EXCL, data);
    if (!sys)
        sys = publish(temporary.text, path, is_renamed);
    (void)unlink(temporary.text);
    if (sys)
        return error_set_sys(err, sys == EEXIST ? ERR_CONFLICT : ERR_IO, sys, "writing %s", path);
    return sync_folder(parent_of(path).text, err);
}

enum error_code folder_write_file(const char *path, struct bytes data, struct error *err)
{
    bool is_renamed;
    return write_through(parent_of(path).text, path, data, &is_renamed, err);
}

static enum error_code put(struct bucket *b, const char *name, struct bytes data, struct error *err)
{
    bool is_renamed;
    return write_through(b->path, path_of(b->path, "", name).text, data, &is_renamed, err);
}

/* A rename replaces a file. */
static enum error_code probe(struct bucket *b, bool *overwrites, struct error *err)
{
    struct folder *f = (struct folder *)b;
    enum error_code rc = ERR_OK;
    if (!f->is_probed) {
        struct path path = path_of(b->path, "", temporary_name().text);
        rc = write_through(b->path, path.text, bytes_of_str("probe"), &f->lacks_links, err);
        (void)unlink(path.text);
        f->is_probed = rc == ERR_OK;
    }
    *overwrites = f->lacks_links;
    return rc;
}

static enum error_code read_all(int fd, const char *path, struct buf *out, struct error *err)
{
    struct stat st;
    if (fstat(fd, &st) != 0)
        return error_set_sys(err, ERR_IO, errno, "reading %s", path);
    if (!S_ISREG(st.st_mode) || st.st_size > OBJECT_BYTES_MAX)
        return error_set(err, ERR_CORRUPT, "%s is not an object of an archive", path);
    size_t size = (size_t)st.st_size;
    buf_reset(out);
    int sys = file_read_up_to(fd, buf_reserve(out, size), size, &out->len);
    return sys ? error_set_sys(err, ERR_IO, sys, "reading %s", path) : ERR_OK;
}

static bool is_absent(int sys)
{
    return sys == ENOENT || sys == ENOTDIR;
}

static enum error_code get(struct bucket *b, const char *name, struct buf *out, struct error *err)
{
    struct path path = path_of(b->path, "", name);
    int fd = open(path.text, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return error_set_sys(err, is_absent(errno) ? ERR_NOT_FOUND : ERR_IO, errno, "reading %s",
                             path.text);
    enum error_code rc = read_all(fd, path.text, out, err);
    (void)close(fd);
    return rc;
}

static enum error_code list(struct bucket *b, const char *folder, struct names *out,
                            struct error *err)
{
    struct path path = path_of(b->path, folder, "");
    DIR *dir = opendir(path.text);
    if (!dir)
        return is_absent(errno) ? ERR_OK
                                : error_set_sys(err, ERR_IO, errno, "listing %s", path.text);
    for (;;) {
        errno = 0;
        const struct dirent *e = readdir(dir); /* NOLINT(concurrency-mt-unsafe): our own stream */
        if (!e)
            break;
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            names_add(out, bytes_of_str(e->d_name));
    }
    int sys = errno;
    (void)closedir(dir);
    return sys ? error_set_sys(err, ERR_IO, sys, "listing %s", path.text) : ERR_OK;
}

/* Keeps the first failure. */
static void delete_file(const char *path, struct error *failure)
{
    if (unlink(path) != 0 && errno != ENOENT && failure->code == ERR_OK)
        (void)error_set_sys(failure, ERR_IO, errno, "deleting %s", path);
}

/* Deletes the temporary files of writers that crashed. */
static void sweep(struct bucket *b, struct error *failure)
{
    struct names all = {0};
    (void)list(b, "", &all, NULL);
    for (size_t i = 0; i < all.n; i++) {
        const char *name = all.items[i].text;
        struct path path = path_of(b->path, "", name);
        struct stat st;
        if (strncmp(name, TEMPORARY, strlen(TEMPORARY)) == 0 &&
            strlen(name) == strlen(TEMPORARY) + TEMPORARY_DIGITS && lstat(path.text, &st) == 0 &&
            st.st_mtime < clock_wall_ms() / 1000 - ABANDONED_S)
            delete_file(path.text, failure);
    }
    free(all.items);
}

static enum error_code remove_objects(struct bucket *b, const char *folder,
                                      const struct names *names, struct error *err)
{
    struct error failure = {0};
    for (size_t i = 0; i < names->n; i++)
        delete_file(path_of(b->path, folder, names->items[i].text).text, &failure);
    sweep(b, &failure);
    /* The next deletion must not reach the disk before this one. */
    struct path path = path_of(b->path, folder, "");
    enum error_code rc = names->n ? sync_folder(path.text, err) : ERR_OK;
    /* Folders go once they are empty, except those at the top. */
    for (const char *p = strchr(folder, '/'); !rc && p && p[1]; p = strchr(p + 1, '/')) {
        if (rmdir(path.text) != 0)
            break;
        path = parent_of(path.text);
    }
    if (failure.code != ERR_OK && err)
        *err = failure;
    return failure.code != ERR_OK ? failure.code : rc;
}

static void close_folder(struct bucket *b)
{
    free(b);
}

/* The path without links, as far as it exists, and without a final `/`. The root is empty. */
static struct path resolved(const char *path)
{
    struct path p = {""}, parent = parent_of(path);
    if (realpath(path, p.text) || strcmp(parent.text, path) == 0)
        return strcmp(p.text, "/") == 0 ? (struct path){""} : p;
    size_t end = strnlen(path, PATH_MAX);
    while (end > 0 && path[end - 1] == '/')
        end--;
    size_t start = end;
    while (start > 0 && path[start - 1] != '/')
        start--;
    p = resolved(parent.text);
    size_t len = strlen(p.text);
    if (end - start != 1 || path[start] != '.')
        (void)snprintf(p.text + len, sizeof p.text - len, "/%.*s", (int)(end - start),
                       path + start);
    return p;
}

struct bucket *folder_open(const char *path)
{
    static const struct bucket_calls calls = {get, put, list, remove_objects, close_folder};
    size_t size = strlen(path) + 1;
    struct folder *f = zalloc_or_abort(sizeof *f + size);
    memcpy(f->root, path, size);
    for (size_t len = size - 1; len > 1 && f->root[len - 1] == '/'; len--)
        f->root[len - 1] = 0;
    f->bucket = (struct bucket){.calls = &calls,
                                .probe = probe,
                                .place = bucket_place_of(resolved(f->root).text, ""),
                                .path = f->root,
                                .n_readers = READERS};
    return &f->bucket;
}

bool folder_holds(const char *folder, const char *path)
{
    struct path outer = resolved(folder), inner = resolved(path);
    size_t len = strlen(outer.text);
    return strncmp(outer.text, inner.text, len) == 0 &&
           (inner.text[len] == '/' || inner.text[len] == 0);
}
