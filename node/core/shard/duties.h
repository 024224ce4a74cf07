/* The commands that a leader proposes unasked: each new day, each minute that a watch reads, the
 * steps of expiry, and at shard 0 the first schema, the first map, the end of each move and the
 * upkeep of look-up tables. Every replica of shard 0 also passes new maps to the front. */
#ifndef SHARD_DUTIES_H
#define SHARD_DUTIES_H

#include "writes.h"

/* Zero it, and set `writes`. */
struct duties {
    struct writes *writes;
    msec_t again_ms, expiry_ms; /* monotonic: no proposal for the cluster, no EXPIRE before then */
    msec_t import_due_ms;       /* machine_imports_due, as it was seen last */
    msec_t import_asked_ms;     /* monotonic: of the IMPORT_STEP in flight; 0: none */
    msec_t import_ms;           /* monotonic: no IMPORT_STEP before then */
    msec_t split_ms;            /* monotonic: when no split was due last */
};

void duties_step(struct duties *d, const struct state *s);

#endif
