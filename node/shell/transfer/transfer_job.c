#include "transfer_job.h"

#include "files/damage.h"
#include "threads/yielding.h"

#include <base/duty.h>
#include <base/file.h>
#include <base/trickle.h>
#include <store/packing.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

enum { SPARE_BYTES = 16 << 20, CHECKPOINT_WAIT_MS = 5000, LOOK_MS = 20 };
/* Most of a chunk's work is that of other threads and of the disk, so it is taken from its size. */
enum { CHUNK_BYTES_A_US = 100, PRESSING_MS = 1000 };

/* A copy must not take the space that the log needs. */
static enum error_code check_space(const struct transfer_job *j, uint64_t state_bytes,
                                   struct error *err)
{
    struct statvfs fs;
    if (statvfs(j->folder, &fs) != 0)
        return error_set_sys(err, ERR_IO, errno, "cannot stat %s", j->folder);
    uint64_t needed = state_bytes + state_bytes / 4 + SPARE_BYTES;
    uint64_t there = (uint64_t)fs.f_bavail * fs.f_frsize;
    if (there >= needed)
        return ERR_OK;
    return error_set(err, ERR_DISK_FULL,
                     "no space for a copy: %" PRIu64 " MB are free, of %" PRIu64, there >> 20,
                     needed >> 20);
}

/* Sums of all chunks, as they are in the file. */
static enum error_code sum_chunks(struct transfer_copy *c, int fd, uint64_t *sums, uint8_t *chunk,
                                  struct error *err)
{
    uint64_t n = transfer_chunks(c);
    for (uint64_t i = 0; i < n; i++) {
        uint64_t at = i * c->chunk_bytes;
        uint32_t len = transfer_chunk_len(c, at);
        ssize_t got = pread(fd, chunk, len, (off_t)at);
        if (got != (ssize_t)len)
            return error_set_sys(err, ERR_IO, got < 0 ? errno : EIO, "cannot read a copy");
        sums[i] = transfer_sum_chunk(c->id, at, bytes_of(chunk, len));
        duty_step();
    }
    c->sum = transfer_sum_whole(c, sums);
    return ERR_OK;
}

static enum error_code describe(struct transfer_job *j, struct error *err)
{
    struct transfer_copy *c = &j->copy;
    struct stat st;
    int fd = open(j->file, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        enum error_code rc = error_set_sys(err, ERR_IO, errno, "%s: cannot stat it", j->file);
        if (fd >= 0)
            (void)close(fd);
        return rc;
    }
    c->size = (uint64_t)st.st_size;
    c->chunk_bytes = TRANSFER_CHUNK;
    uint8_t *chunk = malloc(TRANSFER_CHUNK);
    uint64_t *sums = malloc((size_t)transfer_chunks(c) * sizeof *sums);
    enum error_code rc = chunk && sums
                             ? sum_chunks(c, fd, sums, chunk, err)
                             : error_set(err, ERR_NOMEM, "no memory for a copy's checksums");
    free(chunk);
    free(sums);
    (void)close(fd);
    return rc;
}

/* The checkpoint that the asker needs may still be on its way. */
static enum error_code await_checkpoint(const struct transfer_job *j, struct state *state,
                                        struct error *err)
{
    for (msec_t until = clock_mono_ms() + CHECKPOINT_WAIT_MS;;) {
        struct store *view;
        if (store_view_open(state->store, &view, err) != ERR_OK)
            return err->code;
        uint64_t durable = store_durable_index(view);
        store_close(view);
        if (durable >= j->at_least)
            return ERR_OK;
        if (clock_mono_ms() >= until)
            return error_set(err, ERR_UNAVAILABLE,
                             "the state is at index %" PRIu64 ", but %" PRIu64 " was requested",
                             durable, j->at_least);
        (void)nanosleep(&(struct timespec){.tv_nsec = LOOK_MS * 1000000L}, NULL);
    }
}

/* @log copy_failed: A state could not be copied for another node. Action: With `DISK_FULL`, free as
 * much space as the state takes and a quarter more. */
static enum error_code copy_state(struct transfer_job *j, struct state *state, struct error *err)
{
    if (atomic_load(&state->is_file_claimed))
        return error_set(err, ERR_BUSY, "a scrub is replacing the state; ask again");
    enum error_code rc = check_space(j, store_plain_bytes(state->store), err);
    if (rc == ERR_OK)
        rc = await_checkpoint(j, state, err);
    if (rc == ERR_OK)
        rc = store_check(state->store, NULL, NULL, err);
    if (rc == ERR_CORRUPT) /* the receiver would refuse the copy, and ask here again */
        damage_found(j->jobs->process, "copy_failed", j->shard, err);
    return rc == ERR_OK ? store_copy_to(state->store, j->file, &j->copy.applied, err) : rc;
}

static enum error_code make_copy(struct transfer_job *j, struct state_slot *slot, struct error *err)
{
    struct state *state = state_slot_hold(slot);
    if (!state)
        return error_set(err, ERR_WRONG_SHARD, "the shard is not on this node");
    enum error_code rc = copy_state(j, state, err);
    state_slot_release(slot);
    if (rc != ERR_OK)
        return rc;
    rc = describe(j, err);
    if (rc == ERR_OK)
        copy_files_name(j->kept, sizeof j->kept, j->folder, j->shard, &j->copy);
    int sys = file_replace(j->file, j->kept, rc == ERR_OK);
    return sys ? error_set_sys(err, ERR_IO, sys, "%s: cannot be renamed", j->file) : rc;
}

static enum error_code check_received(struct transfer_job *j, struct error *err)
{
    struct shard_folder f = shard_folder_of(j->jobs->process, j->shard);
    struct store_options o = shard_folder_store(&f);
    o.shard = j->source;
    int sys = file_sync_path(j->file);
    if (sys != 0)
        return error_set_sys(err, ERR_IO, sys, "%s: cannot sync", j->file);
    enum error_code rc = store_check_copy(&o, j->file, &j->copy.applied, err);
    if (rc != ERR_OK)
        return rc;
    if (rename(j->file, j->kept) != 0)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot be renamed", j->file);
    sys = file_sync_path(j->folder);
    if (sys == 0) /* the fetch may have made the folder */
        sys = file_sync_path(f.process->folder);
    return sys ? error_set_sys(err, ERR_IO, sys, "%s: cannot sync the folder", j->folder) : ERR_OK;
}

static void *run(void *job)
{
    struct transfer_job *j = job;
    struct state_slot *slot = &j->jobs->process->states[j->shard];
    msec_t began = clock_mono_ms();
    if (j->kind != TRANSFER_JOB_FREE)
        yielding_begin(j->jobs->process->board, j->shard);
    if (j->kind == TRANSFER_JOB_COPY) {
        (void)atomic_fetch_add(&slot->n_copying, 1);
        j->error.code = make_copy(j, slot, &j->error);
        (void)atomic_fetch_sub(&slot->n_copying, 1);
    } else if (j->kind == TRANSFER_JOB_CHECK) {
        j->error.code = check_received(j, &j->error);
    } else {
        trickle_close(j->deleted);
    }
    j->took_ms = clock_mono_ms() - began;
    (void)outbox_put(j->jobs->to_done, j); /* the inbox outlives all jobs */
    return NULL;
}

/* All copies share the thread, so it does not rest while one of them must not wait. */
void transfer_jobs_rest(struct transfer_jobs *jobs, shard_id shard, size_t bytes)
{
    const struct board *b = jobs->process->board;
    msec_t now = clock_mono_ms();
    if (!b->shards[shard].yields)
        jobs->pressing_ms = now + PRESSING_MS;
    if (now < jobs->pressing_ms)
        return;
    yielding_begin(b, shard);
    duty_rest((usec_t)(bytes / CHUNK_BYTES_A_US));
    yielding_end();
}

bool transfer_job_start(struct transfer_jobs *jobs, struct transfer_job *j)
{
    j->jobs = jobs;
    if (thread_start(&j->thread, "copy", run, j, NULL) != ERR_OK)
        return false;
    jobs->n++;
    return true;
}

void transfer_job_delete(struct transfer_jobs *jobs, const char *path)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    (void)unlink(path);
    if (fd < 0)
        return;
    struct transfer_job *j = malloc(sizeof *j);
    if (j)
        *j = (struct transfer_job){.kind = TRANSFER_JOB_FREE, .deleted = fd};
    if (j && transfer_job_start(jobs, j))
        return;
    free(j);
    (void)close(fd);
}

struct transfer_job *transfer_job_take(struct transfer_jobs *jobs)
{
    struct transfer_job *j = inbox_take(jobs->done);
    if (j) {
        thread_join(&j->thread);
        jobs->n--;
    }
    return j;
}
