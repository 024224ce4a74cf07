/* The archiver's shell: runs the core on this thread, and each of its jobs on another. */
#ifndef FOLLOW_ARCHIVER_H
#define FOLLOW_ARCHIVER_H

#include <follow/copy.h>
#include <follow/follow.h>

struct archiver_options {
    struct follow_options follow; /* the shell chooses the seed */
    struct nodes *nodes;          /* connected; its is_stopped asks for the end */
    struct archive *archive;
    atomic_bool *ends_archive; /* the archive's is_stopped: set when the last round is overdue */
    uint64_t rate;             /* of copies from the nodes, in bytes a second; 0: any */
    /* A few times a second, on this thread. `copying` is NULL, or the progress of `shard`. */
    void (*show)(void *context, const struct follow_status *status, shard_id shard,
                 const struct copy_progress *copying);
    void *context;
};

/* Returns at the end, with the status's error. */
enum error_code archiver_run(const struct archiver_options *o, struct follow_status *out,
                             struct error *err);

#endif
