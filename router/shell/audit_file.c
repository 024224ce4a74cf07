#include "audit_file.h"

#include <base/alloc.h>
#include <base/file.h>

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_SIZE = 1200, OTHERS_MAX = 16 };

struct audit_file {
    const char *folder;
    char path[PATH_SIZE];
    struct log *log;
    int trouble;            /* errno of the last line; 0: it was written */
    int barrier_fd;         /* has lines for the next barrier; -1: none */
    int others[OTHERS_MAX]; /* for the next barrier */
    size_t n_others;
    pthread_t thread;
    pthread_mutex_t mutex; /* guards all below */
    pthread_cond_t changed;
    int thread_fd; /* has lines for the thread; -1: none */
    bool is_closing;
};

/* --- syncing --- */

/* Takes the descriptor. EINVAL: a pipe or a device, which has nothing to sync.
 * @log audit_sync_failed: The audit log could not be synced. The router stops. Action: Check the
 * disk, start the router. */
static void sync_and_close(const struct audit_file *f, int fd)
{
    if (fsync(fd) == 0 || errno == EINVAL) {
        (void)close(fd);
        return;
    }
    log_event(f->log, LOG_LEVEL_ERROR, "audit_sync_failed",
              "errno=%d action=\"the router stops; check the disk of %s\"", errno, f->path);
    log_flush(f->log);
    _exit(EXIT_FAILURE);
}

/* The folder too, since the file may be new. */
static void sync_lines(const struct audit_file *f, int fd)
{
    sync_and_close(f, fd);
    int folder = file_open_folder(f->folder);
    if (folder >= 0) /* else it was moved away, or descriptors are short */
        sync_and_close(f, folder);
}

/* -1: the file closes, and all lines are synced. */
static int wait_for_lines(struct audit_file *f)
{
    (void)pthread_mutex_lock(&f->mutex);
    while (f->thread_fd < 0 && !f->is_closing)
        (void)pthread_cond_wait(&f->changed, &f->mutex);
    int fd = f->thread_fd;
    f->thread_fd = -1;
    (void)pthread_mutex_unlock(&f->mutex);
    return fd;
}

static void *run_syncs(void *file)
{
    for (int fd; (fd = wait_for_lines(file)) >= 0;)
        sync_lines(file, fd);
    return NULL;
}

void audit_file_barrier(struct audit_file *f)
{
    while (f->n_others > 0)
        sync_and_close(f, f->others[--f->n_others]);
    if (f->barrier_fd < 0)
        return;
    sync_lines(f, f->barrier_fd);
    f->barrier_fd = -1;
}

void audit_file_sync_at_barrier(struct audit_file *f, int fd)
{
    if (f->n_others == OTHERS_MAX)
        audit_file_barrier(f);
    f->others[f->n_others++] = fd;
}

/* --- appending --- */

static bool is_same_file(int a, int b)
{
    struct stat x, y;
    return fstat(a, &x) == 0 && fstat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* Takes `fd`. Of two descriptors of one file the older stays: it reports the earlier errors too. */
static void keep_for_sync(const struct audit_file *f, int *place, int fd)
{
    if (*place >= 0 && is_same_file(*place, fd)) {
        (void)close(fd);
        return;
    }
    if (*place >= 0)
        sync_lines(f, *place); /* that file was moved away */
    *place = fd;
}

static int write_whole(int fd, struct bytes line)
{
    ssize_t written = write(fd, line.data, line.len);
    if (written == (ssize_t)line.len)
        return 0;
    if (written < 0)
        return errno;
    return ftruncate(fd, lseek(fd, 0, SEEK_END) - written) == 0 ? ENOSPC : errno;
}

static int open_to_append(const struct audit_file *f, const char *path)
{
    (void)mkdir(f->folder, 0700);
    return open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

static int append(struct audit_file *f, struct bytes line, enum audit_sync sync)
{
    int fd = open_to_append(f, f->path);
    if (fd < 0)
        return errno;
    int sys = write_whole(fd, line);
    if (sys != 0) {
        (void)close(fd);
        return sys;
    }
    if (sync == AUDIT_BEFORE_SENDING) {
        keep_for_sync(f, &f->barrier_fd, fd);
        return 0;
    }
    (void)pthread_mutex_lock(&f->mutex);
    keep_for_sync(f, &f->thread_fd, fd);
    (void)pthread_cond_signal(&f->changed);
    (void)pthread_mutex_unlock(&f->mutex);
    return 0;
}

int audit_file_append(struct audit_file *f, struct bytes line, enum audit_sync sync)
{
    f->trouble = append(f, line, sync);
    return f->trouble;
}

static int try_append(const struct audit_file *f, const char *path, struct bytes bytes)
{
    int fd = open_to_append(f, path);
    if (fd < 0)
        return errno;
    int sys = bytes.len > 0 ? write_whole(fd, bytes) : 0;
    (void)close(fd);
    return sys;
}

/* The log must get no line for this, so a file beside it shows whether there is space. */
int audit_file_trouble(struct audit_file *f)
{
    static const uint8_t BLOCK[4096];
    char beside[PATH_SIZE + 8];
    if (f->trouble == 0)
        return 0;
    f->trouble = try_append(f, f->path, bytes_of(NULL, 0));
    if (f->trouble != 0)
        return f->trouble;
    (void)snprintf(beside, sizeof beside, "%s.trial", f->path);
    f->trouble = try_append(f, beside, bytes_of(BLOCK, sizeof BLOCK));
    (void)unlink(beside);
    return f->trouble;
}

/* --- reading --- */

/* A part without a whole line is passed, so that the reader always advances. */
static int read_lines(int fd, uint64_t end, struct buf *lines, uint64_t *offset)
{
    size_t first = 0, len = end < AUDIT_READ_MAX ? (size_t)end : AUDIT_READ_MAX;
    uint8_t *part = alloc_or_abort(len + 1);
    *offset = end - len;
    int sys = file_read_at(fd, *offset, part, len);
    while (sys == 0 && len > 0 && part[len - 1] != '\n')
        len--;
    if (sys == 0 && len > 0 && *offset > 0)
        first = (size_t)((uint8_t *)memchr(part, '\n', len) - part) + 1;
    if (sys == 0 && first < len) {
        buf_put(lines, part + first, len - first);
        *offset += first;
    }
    free(part);
    return sys;
}

int audit_file_read(const struct audit_file *f, uint64_t end, struct buf *lines, uint64_t *offset)
{
    struct stat st;
    *offset = 0;
    int fd = open(f->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? 0 : errno;
    int sys = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) ? 0 : ESPIPE;
    if (sys == 0 && end <= (uint64_t)st.st_size)
        sys = read_lines(fd, end ? end : (uint64_t)st.st_size, lines, offset);
    (void)close(fd);
    return sys;
}

/* --- life --- */

static void free_file(struct audit_file *f)
{
    (void)pthread_cond_destroy(&f->changed);
    (void)pthread_mutex_destroy(&f->mutex);
    free(f);
}

enum error_code audit_file_open(const char *folder, uint16_t router, struct log *log,
                                struct audit_file **out, struct error *err)
{
    struct audit_file *f = malloc(sizeof *f);
    if (!f)
        return error_set(err, ERR_NOMEM, "audit log");
    *f = (struct audit_file){.folder = folder, .log = log, .barrier_fd = -1, .thread_fd = -1};
    (void)snprintf(f->path, sizeof f->path, "%s/router-%u.audit.jsonl", folder, router);
    (void)pthread_mutex_init(&f->mutex, NULL);
    (void)pthread_cond_init(&f->changed, NULL);
    int sys = pthread_create(&f->thread, NULL, run_syncs, f);
    if (sys != 0) {
        free_file(f);
        return error_set_sys(err, ERR_IO, sys, "cannot start the thread of the audit log");
    }
    *out = f;
    return ERR_OK;
}

void audit_file_close(struct audit_file *f)
{
    if (!f)
        return;
    audit_file_barrier(f);
    (void)pthread_mutex_lock(&f->mutex);
    f->is_closing = true;
    (void)pthread_cond_signal(&f->changed);
    (void)pthread_mutex_unlock(&f->mutex);
    (void)pthread_join(f->thread, NULL);
    free_file(f);
}
