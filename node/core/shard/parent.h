/* The parent's side of a split (docs/internals/split.md). Every replica keeps its log for the
 * child, and sends it entries. The leader logs READY, and then FORK or VOID. */
#ifndef SHARD_PARENT_H
#define SHARD_PARENT_H

#include "background.h"
#include "checkpoint.h"
#include "writes.h"

/* Zero it, and set the first three. Times are monotonic. */
struct parent {
    struct writes *writes;
    struct checkpoint *checkpoint;
    struct background *background;
    bool is_loading;
    bool has_stepped;
    struct parent_attempt {
        uint64_t id;
        bool is_resumed;  /* it is older than this replica's start */
        uint64_t seed;    /* the least index of a copy for the child; 0: none has asked */
        node_id seeder;   /* waits for the index of a copy; 0: none does */
        node_id asker;    /* the child's leader */
        uint64_t from;    /* the entry that it waits for; 0: none */
        uint64_t applied; /* the last one that it has applied */
        bool is_trimmed;  /* it has last asked for an entry that is gone */
        msec_t heard_ms;
        msec_t lag_ms;  /* from the last probe until the child had applied it */
        uint64_t probe; /* the commit index at `probe_ms` */
        msec_t probe_ms;
        msec_t listed_ms, ready_ms; /* since when this leader waits for listings, and for FORK */
        msec_t again_ms;            /* the next proposal */
    } attempt;
};

/* A message of the child, and a LOAD for it. */
void parent_hear(struct parent *p, const struct mail *m);
void parent_loaded(struct parent *p, const struct mail *job);
/* Sends the entries that the child waits for. It needs no state, so FORK leaves before it is
 * applied here. */
void parent_feed(struct parent *p);
/* Before anything that trims the log. */
void parent_step(struct parent *p, struct state *s);

#endif
