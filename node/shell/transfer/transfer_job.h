/* The long steps of a transfer, each on a thread of its own. */
#ifndef COPIES_TRANSFER_JOB_H
#define COPIES_TRANSFER_JOB_H

#include "copy_files.h"
#include "threads/thread.h"

/* Copies get a third of a loop's CPU share. With less, the log that a joiner must then apply costs
 * more than the copy. */
enum { TRANSFER_NICE = 5 };

/* The running jobs. They belong to the transfer thread. */
struct transfer_jobs {
    struct process *process;
    struct inbox *done; /* of struct transfer_job */
    struct outbox *to_done;
    size_t n;
    msec_t pressing_ms; /* monotonic: until then a copy is under way that does not yield */
};

enum transfer_job_kind {
    TRANSFER_JOB_COPY,  /* copies the shard's state into `file`, then gives it its final name */
    TRANSFER_JOB_CHECK, /* reads all of `file`, makes it durable, renames it to `kept` */
    TRANSFER_JOB_FREE   /* frees the blocks of `deleted` in small steps, and closes it */
};

struct transfer_job {
    enum transfer_job_kind kind;
    struct transfer_jobs *jobs;
    struct thread thread;
    shard_id shard, source; /* CHECK: the file is a state of `source` */
    char file[TRANSFER_PATH_MAX], kept[TRANSFER_PATH_MAX];
    char folder[TRANSFER_PATH_MAX]; /* of both */
    struct transfer_copy copy;      /* COPY: the id, later all fields. CHECK: later `applied` */
    uint64_t at_least;              /* COPY: the log index */
    uint64_t asker;                 /* CHECK: which fetch */
    int deleted;
    msec_t took_ms;
    struct error error; /* ERR_OK: success */
};

/* After a chunk of so many bytes was sent or received for the shard. */
void transfer_jobs_rest(struct transfer_jobs *jobs, shard_id shard, size_t bytes);
/* Takes the job. False: no thread could be made, and the caller keeps it. */
bool transfer_job_start(struct transfer_jobs *jobs, struct transfer_job *j);
/* Deletes a large file without a stall of the disk. */
void transfer_job_delete(struct transfer_jobs *jobs, const char *path);
/* A finished job, which the caller frees; NULL: none. */
struct transfer_job *transfer_job_take(struct transfer_jobs *jobs);

#endif
