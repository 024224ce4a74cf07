/* Answers an archiver's PULL, at any replica: with a piece of the log from memory, or from the disk
 * by a job. A PULL with a mark becomes a write. */
#ifndef SHARD_PULLS_H
#define SHARD_PULLS_H

#include "checkpoint.h"
#include "writes.h"

#include <oneid/v1/cluster.pb-c.h>

/* Zero it, and set the first two. */
struct pulls {
    struct writes *writes;
    struct checkpoint *checkpoint;
    struct mails waiting; /* for the state, or for the job */
    size_t n_waiting;
    uint64_t n_writes;   /* of routers; the shard counts them */
    msec_t next_move_ms; /* no mark moves the clock beyond the others' before then */
    bool is_loading;
    Oneid__V1__Pulled answer; /* of the request that is loading, without its entries */
};

/* Takes a PULL. */
void pulls_add(struct pulls *p, struct mail *request);
void pulls_step(struct pulls *p, const struct state *s);
/* A LOAD that was a PULL came back. */
void pulls_loaded(struct pulls *p, const struct mail *job);
/* Their archivers must ask elsewhere. */
void pulls_abandon(struct pulls *p);

#endif
