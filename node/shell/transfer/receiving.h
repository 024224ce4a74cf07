/* Receives a state for one replica: the shell around fetch.h, on the transfer thread.
 * <shard>/incoming.mdb becomes install.mdb once it is checked and durable. */
#ifndef COPIES_RECEIVING_H
#define COPIES_RECEIVING_H

#include "transfer_job.h"

#include "files/shard_folder.h"

#include <core/transfer/fetch.h>

struct receiving {
    struct transfer_jobs *jobs;
    struct fetch_pace *pace;
    struct shard_folder folder;
    struct mail *job;    /* the FETCH; NULL: none */
    struct fetch *fetch; /* NULL: none */
    struct link *link;
    int file;
    bool checking; /* the fetch is done, and a job checks the file */
    bool full;     /* the full disk was logged */
    uint64_t asker, at_least;
    node_id from;
    shard_id source;
    msec_t began_ms;
    struct transfer_copy copy;
    msec_t sampled_ms; /* the start of the time over which the next rate is taken */
    uint64_t sampled;  /* bytes written since then */
};

/* Takes a FETCH, and gives it back to its loop at the end. */
void receiving_begin(struct receiving *r, struct mail *m, uint64_t asker);
void receiving_take(struct receiving *r);
void receiving_tick(struct receiving *r, msec_t now);
void receiving_checked(struct receiving *r, const struct transfer_job *j);
/* The FETCH goes back at once, or after a running check. */
void receiving_cancel(struct receiving *r);
/* Frees the FETCH. */
void receiving_close(struct receiving *r);

#endif
