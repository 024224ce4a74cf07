#include "log_folder.h"

#include <base/file.h>
#include <base/hash.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define MAGIC "oneidlog"
#define MANIFEST "manifest"
#define NEW_MANIFEST "manifest.new"

enum { MAGIC_BYTES = 8, MANIFEST_BYTES = 64, SUM_AT = MANIFEST_BYTES - 8 };

struct log_name log_name_of(uint64_t segment)
{
    struct log_name name;
    (void)snprintf(name.text, sizeof name.text, "%012" PRIu64 ".seg", segment);
    return name;
}

int log_file_zero(int fd, uint64_t offset, uint64_t len)
{
    static const uint8_t ZEROS[1 << 16];
    int sys = 0;
    for (size_t n = 0; len > 0 && sys == 0; offset += n, len -= n)
        sys =
            file_write_at(fd, offset, bytes_of(ZEROS, len < sizeof ZEROS ? len : sizeof ZEROS), &n);
    return sys;
}

enum error_code log_folder_break(struct log_folder *f, int sys, const char *doing,
                                 struct error *err)
{
    f->is_broken = true;
    (void)error_set_sys(err, ERR_IO, sys, "%s: %s", f->path, doing);
    if (err)
        err->code = ERR_IO; /* also for ENOSPC: a second sync would report a false success */
    return ERR_IO;
}

enum error_code log_folder_fail(struct log_folder *f, int sys, const char *doing, struct error *err)
{
    if (sys == ENOSPC || sys == EDQUOT || sys == EFBIG || sys == EMFILE || sys == ENFILE ||
        sys == EISDIR)
        return error_set_sys(err, ERR_DISK_FULL, sys, "%s: %s", f->path, doing);
    return log_folder_break(f, sys, doing, err);
}

enum error_code log_folder_sync(struct log_folder *f, int fd, struct error *err)
{
    int rc = fd == f->fd ? fsync(fd) : fdatasync(fd);
    return rc == 0 ? ERR_OK : log_folder_break(f, errno, "cannot sync", err);
}

enum error_code log_folder_put_span(struct log_folder *f, struct log_span span, struct error *err)
{
    struct buf b = {0};
    size_t written;
    buf_put(&b, MAGIC, MAGIC_BYTES);
    buf_put_u32(&b, WAL_FORMAT_VERSION);
    buf_put_u32(&b, f->node);
    buf_put_u64(&b, f->cluster_id);
    buf_put_u64(&b, f->salt);
    buf_put_u64(&b, span.first);
    buf_put_u64(&b, span.last);
    buf_put_u64(&b, span.sealed);
    buf_put_u64(&b, hash64(buf_bytes(&b)));
    int sys = file_write_at(f->manifest_fd, 0, buf_bytes(&b), &written);
    buf_free(&b);
    if (sys != 0 && written > 0)
        return log_folder_break(f, sys, "cannot write the whole manifest", err);
    if (sys != 0)
        return log_folder_fail(f, sys, "cannot write the manifest", err);
    enum error_code rc = log_folder_sync(f, f->manifest_fd, err);
    if (rc == ERR_OK)
        f->span = span;
    return rc;
}

static enum error_code read_manifest(struct log_folder *f, struct error *err)
{
    uint8_t data[MANIFEST_BYTES] = {0};
    int sys = file_read_at(f->manifest_fd, 0, data, sizeof data);
    if (sys != 0 && sys != ENODATA)
        return log_folder_break(f, sys, "cannot read the manifest", err);
    if (sys != 0 || memcmp(data, MAGIC, MAGIC_BYTES) != 0 ||
        bytes_load_u64(data + SUM_AT) != hash64(bytes_of(data, SUM_AT)))
        return error_set(err, ERR_CORRUPT, "%s/" MANIFEST ": is damaged", f->path);
    struct reader r = reader_of(bytes_of(data + MAGIC_BYTES, SUM_AT - MAGIC_BYTES));
    uint32_t version = reader_u32(&r);
    uint32_t node = reader_u32(&r);
    uint64_t cluster_id = reader_u64(&r);
    f->salt = reader_u64(&r);
    f->span.first = reader_u64(&r);
    f->span.last = reader_u64(&r);
    f->span.sealed = reader_u64(&r);
    if (version != WAL_FORMAT_VERSION)
        return error_set(err, ERR_MISMATCH,
                         "%s: has format %u, not %d: use the program that wrote it", f->path,
                         version, WAL_FORMAT_VERSION);
    if (cluster_id != f->cluster_id)
        return error_set(err, ERR_MISMATCH,
                         "%s: belongs to another cluster: %016" PRIx64 ", not %016" PRIx64, f->path,
                         cluster_id, f->cluster_id);
    if (node != f->node)
        return error_set(err, ERR_MISMATCH, "%s: belongs to node %u, not %u", f->path, node,
                         f->node);
    return ERR_OK;
}

static enum error_code sync_parent(struct log_folder *f, struct error *err)
{
    int fd = openat(f->fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return log_folder_fail(f, errno, "cannot open the parent folder", err);
    int sys = file_sync_and_close(fd);
    return sys ? log_folder_break(f, sys, "cannot sync the parent folder", err) : ERR_OK;
}

static enum error_code create_manifest(struct log_folder *f, struct error *err)
{
    if (getrandom(&f->salt, sizeof f->salt, 0) != (ssize_t)sizeof f->salt)
        return log_folder_break(f, errno, "cannot get random bytes", err);
    f->manifest_fd = openat(f->fd, NEW_MANIFEST, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (f->manifest_fd < 0)
        return log_folder_fail(f, errno, "cannot create the manifest", err);
    enum error_code rc = sync_parent(f, err);
    if (rc == ERR_OK)
        rc = log_folder_put_span(f, (struct log_span){.first = 1}, err);
    if (rc == ERR_OK && renameat(f->fd, NEW_MANIFEST, f->fd, MANIFEST) != 0)
        rc = log_folder_fail(f, errno, "cannot rename the manifest", err);
    return rc;
}

static bool has_file(const struct log_folder *f, const char *name)
{
    return faccessat(f->fd, name, F_OK, 0) == 0 || errno != ENOENT;
}

/* The manifest is durable before any other file is made, so those prove that there was one. */
static enum error_code open_manifest(struct log_folder *f, struct error *err)
{
    if (has_file(f, "data.mdb"))
        return error_set(err, ERR_MISMATCH,
                         "log/data.mdb: is a log of an older format (release 0.1): stop all nodes "
                         "and run 'oneid-convert -c cluster.yml'");
    f->manifest_fd = openat(f->fd, MANIFEST, O_RDWR | O_CLOEXEC);
    if (f->manifest_fd >= 0)
        return read_manifest(f, err);
    if (errno != ENOENT)
        return log_folder_break(f, errno, "cannot open the manifest", err);
    if (f->found.len > 0 || has_file(f, LOG_SPARE_NAME))
        return error_set(err, ERR_CORRUPT, "%s/" MANIFEST ": is missing", f->path);
    return create_manifest(f, err);
}

static enum error_code list_segments(struct log_folder *f, const char *path, struct error *err)
{
    struct dirent **list;
    int n = scandir(path, &list, NULL, NULL);
    if (n < 0)
        return log_folder_break(f, errno, "cannot list the folder", err);
    for (int i = 0; i < n; i++) {
        uint64_t number = strtoull(list[i]->d_name, NULL, 10);
        if (strcmp(list[i]->d_name, log_name_of(number).text) == 0)
            buf_put_u64(&f->found, number);
        free(list[i]);
    }
    free(list);
    return ERR_OK;
}

static enum error_code lock_folder(struct log_folder *f, const char *path, struct error *err)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return log_folder_fail(f, errno, "cannot make the folder", err);
    f->fd = file_open_folder(path);
    if (f->fd >= 0)
        f->lock_fd = openat(f->fd, "owner.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (f->lock_fd < 0)
        return log_folder_fail(f, errno, "cannot open", err);
    if (fcntl(f->lock_fd, F_SETLK, &lock) != 0)
        return error_set(err, ERR_BUSY, "%s: another process uses this folder", f->path);
    return ERR_OK;
}

enum error_code log_folder_open(struct log_folder *f, const struct wal_options *o,
                                struct error *err)
{
    *f = (struct log_folder){
        .fd = -1, .lock_fd = -1, .manifest_fd = -1, .cluster_id = o->cluster_id, .node = o->node};
    size_t len = strlen(o->path), shown = len < sizeof f->path ? len : sizeof f->path - 1;
    memcpy(f->path, o->path + len - shown, shown);
    enum error_code rc = lock_folder(f, o->path, err);
    if (rc == ERR_OK)
        rc = list_segments(f, o->path, err);
    return rc == ERR_OK ? open_manifest(f, err) : rc;
}

void log_folder_close(struct log_folder *f)
{
    const int fds[] = {f->manifest_fd, f->lock_fd, f->fd};
    for (size_t i = 0; i < sizeof fds / sizeof *fds; i++)
        if (fds[i] >= 0)
            (void)close(fds[i]);
    buf_free(&f->found);
}
