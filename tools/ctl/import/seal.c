#include "seal.h"

#include "progress.h"
#include "session.h"

#include <base/clock.h>
#include <base/file.h>
#include <base/hash.h>
#include <importer/scratch.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

enum { COPY_BYTES = 64 * 1024, PATIENCE_MS = 1000 };

static enum error_code changed(struct error *err)
{
    return error_set(err, ERR_CONFLICT,
                     "the file has changed while it was checked or sent; wait until it is "
                     "complete, and import it again");
}

/* False: the time that was left for waiting has run out. */
static bool await_input(int fd, msec_t *left_ms)
{
    struct pollfd p = {.fd = fd, .events = POLLIN};
    if (poll(&p, 1, 0) != 0)
        return true;
    const usec_t start_us = clock_mono_us();
    const int n = poll(&p, 1, (int)*left_ms);
    *left_ms -= (clock_mono_us() - start_us) / 1000;
    return n != 0 && *left_ms > 0;
}

/* A query may take long before its first row. A workbook is of no use before its end. */
static enum error_code copy(struct seal *s, int from, bool may_be_live, struct progress *progress,
                            struct error *err)
{
    uint8_t piece[COPY_BYTES];
    msec_t left_ms = PATIENCE_MS;
    for (uint64_t copied = 0;;) {
        s->is_live = may_be_live && copied > 0 && !await_input(from, &left_ms);
        ssize_t len = s->is_live ? 0 : read(from, piece, sizeof piece);
        if (len < 0 && errno == EINTR)
            continue;
        if (len <= 0)
            return len == 0 ? ERR_OK : error_set_sys(err, ERR_IO, errno, "reading");
        may_be_live &= copied > 0 || len < 4 || memcmp(piece, "PK\3\4", 4) != 0;
        int sys = file_write(s->fd, bytes_of(piece, (size_t)len));
        if (sys != 0) {
            (void)scratch_error(sys, err);
            return error_wrap(err, "a pipe must be copied before it is checked");
        }
        copied += (size_t)len;
        progress_update_bytes(progress, copied);
    }
}

static enum error_code spool(struct seal *s, int from, bool may_be_live, struct error *err)
{
    struct progress progress;
    s->fd = scratch_open();
    if (s->fd < 0)
        return scratch_error(errno, err);
    progress_init(&progress, 0);
    progress.step = "copying ";
    if (progress.shown && !may_be_live)
        complain("waiting for the end of the pipe: all rows are checked before one is sent");
    enum error_code rc = copy(s, from, may_be_live, &progress, err);
    progress_clear(&progress);
    s->pipe_fd = from;
    return rc;
}

static int look(const struct seal *s, struct stat *st)
{
    return s->fd >= 0 ? fstat(s->fd, st) : stat(s->path, st);
}

enum error_code seal_open(struct seal *s, const char *path, bool may_be_live, struct error *err)
{
    bool is_standard = strcmp(path, "-") == 0;
    int fd = is_standard ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
    enum error_code rc = ERR_OK;
    *s = (struct seal){.path = path, .fd = -1};
    if (fd < 0 || fstat(fd, &s->seen) != 0) {
        rc = error_set_sys(err, ERR_IO, errno, "opening");
    } else if (!S_ISREG(s->seen.st_mode)) {
        rc = spool(s, fd, may_be_live, err);
    } else if (is_standard) {
        s->fd = fd;
        s->start = lseek(fd, 0, SEEK_CUR);
    }
    if (rc == ERR_OK && look(s, &s->seen) != 0)
        rc = error_set_sys(err, ERR_IO, errno, "opening");
    if (fd >= 0 && fd != s->fd && !s->is_live)
        (void)close(fd);
    return rc == ERR_OK ? ERR_OK : error_wrap(err, "%s", path);
}

void seal_close(struct seal *s)
{
    if (s->path && s->fd >= 0)
        (void)close(s->fd);
    if (s->is_live)
        (void)close(s->pipe_fd);
    buf_free(&s->hashes);
    *s = (struct seal){0};
}

enum error_code seal_check(const struct seal *s, struct error *err)
{
    struct stat now;
    if (look(s, &now) != 0)
        return error_set_sys(err, ERR_IO, errno, "%s", s->path);
    if (now.st_ino == s->seen.st_ino && now.st_size == s->seen.st_size &&
        now.st_mtim.tv_sec == s->seen.st_mtim.tv_sec &&
        now.st_mtim.tv_nsec == s->seen.st_mtim.tv_nsec)
        return ERR_OK;
    (void)changed(err);
    return error_wrap(err, "%s", s->path);
}

enum error_code seal_rewind(const struct seal *s, int *fd, struct error *err)
{
    *fd = s->fd >= 0 ? dup(s->fd) : open(s->path, O_RDONLY | O_CLOEXEC);
    if (*fd < 0 || lseek(*fd, s->start, SEEK_SET) < 0)
        return error_set_sys(err, ERR_IO, errno, "%s", s->path);
    return ERR_OK;
}

enum error_code seal_compare(struct seal *s, size_t number, struct bytes piece, struct error *err)
{
    uint64_t hash = hash64(piece);
    if (number == s->hashes.len / sizeof hash)
        buf_put(&s->hashes, &hash, sizeof hash);
    return memcmp(s->hashes.data + number * sizeof hash, &hash, sizeof hash) == 0 ? ERR_OK
                                                                                  : changed(err);
}
