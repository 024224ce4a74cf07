/* A file of its own, because the replica's private headers clash with those of the wire. */
#ifndef SIM_UNGUARD_H
#define SIM_UNGUARD_H

#include <stdbool.h>

struct replica;

/* Makes the replica serve reads without a quorum. */
void unguard_reads(struct replica *r);
/* Makes it ask no witnesses, and makes it keep a follower's match index: see witness.h. */
void unguard_rollbacks(struct replica *r, bool has_no_witnesses, bool keeps_match);

#endif
