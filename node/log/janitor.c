#include "janitor.h"

#include "log_folder.h"

#include <base/trickle.h>

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

enum { BACKLOG_FILES = 16 }; /* beyond this, space matters more than latency */

struct janitor {
    pthread_t thread;
    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t changed;
    struct buf to_free; /* u32 each: descriptors */
    int fd;
    uint64_t at, size; /* bytes of `fd`: filled, and to fill */
    int sync_errno;
    bool is_writing, is_closing;
};

static void free_file(struct janitor *j)
{
    j->to_free.len -= 4;
    int fd = (int)bytes_load_u32(j->to_free.data + j->to_free.len);
    bool is_urgent = j->is_closing || j->to_free.len / 4 >= BACKLOG_FILES;
    (void)pthread_mutex_unlock(&j->lock);
    if (is_urgent)
        (void)close(fd);
    else
        trickle_close(fd);
    (void)pthread_mutex_lock(&j->lock);
}

static void fill_chunk(struct janitor *j)
{
    usec_t began = clock_mono_us();
    int fd = j->fd;
    uint64_t at = j->at,
             len = j->size - at < TRICKLE_PIECE_BYTES ? j->size - at : TRICKLE_PIECE_BYTES;
    j->is_writing = true;
    (void)pthread_mutex_unlock(&j->lock);
    bool is_written = log_file_zero(fd, at, len) == 0;
    int sys = fdatasync(fd) == 0 ? 0 : errno;
    (void)posix_fadvise(fd, (off_t)at, (off_t)len, POSIX_FADV_DONTNEED);
    (void)pthread_mutex_lock(&j->lock);
    j->is_writing = false;
    j->at = is_written && sys == 0 ? at + len : j->size;
    if (sys != 0)
        j->sync_errno = sys;
    (void)pthread_cond_broadcast(&j->changed);
    (void)pthread_mutex_unlock(&j->lock);
    trickle_pause(began);
    (void)pthread_mutex_lock(&j->lock);
}

static void *run(void *janitor)
{
    struct janitor *j = janitor;
    (void)pthread_mutex_lock(&j->lock);
    while (!j->is_closing || j->to_free.len > 0) {
        if (j->to_free.len > 0)
            free_file(j);
        else if (j->at < j->size)
            fill_chunk(j);
        else
            (void)pthread_cond_wait(&j->changed, &j->lock);
    }
    (void)pthread_mutex_unlock(&j->lock);
    return NULL;
}

struct janitor *janitor_open(void)
{
    sigset_t all, before;
    struct janitor *j = malloc(sizeof *j);
    if (!j)
        return NULL;
    *j = (struct janitor){.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    int sys = pthread_create(&j->thread, NULL, run, j);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (sys == 0)
        return j;
    free(j);
    return NULL;
}

static void wake_and_unlock(struct janitor *j)
{
    (void)pthread_cond_broadcast(&j->changed);
    (void)pthread_mutex_unlock(&j->lock);
}

void janitor_close(struct janitor *j)
{
    if (!j)
        return;
    (void)pthread_mutex_lock(&j->lock);
    j->is_closing = true;
    wake_and_unlock(j);
    (void)pthread_join(j->thread, NULL);
    (void)pthread_cond_destroy(&j->changed);
    (void)pthread_mutex_destroy(&j->lock);
    buf_free(&j->to_free);
    free(j);
}

void janitor_fill(struct janitor *j, int fd, uint64_t size_bytes)
{
    (void)pthread_mutex_lock(&j->lock);
    j->fd = fd;
    j->at = 0;
    j->size = size_bytes;
    wake_and_unlock(j);
}

int janitor_stop_filling(struct janitor *j)
{
    (void)pthread_mutex_lock(&j->lock);
    j->size = 0;
    while (j->is_writing)
        (void)pthread_cond_wait(&j->changed, &j->lock);
    int sys = j->sync_errno;
    j->sync_errno = 0;
    (void)pthread_mutex_unlock(&j->lock);
    return sys;
}

void janitor_free(struct janitor *j, int fd)
{
    (void)pthread_mutex_lock(&j->lock);
    buf_put_u32(&j->to_free, (uint32_t)fd);
    wake_and_unlock(j);
}
