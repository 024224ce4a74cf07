/* A file of its own, because the replica's private headers clash with those of the wire. */
#ifndef SIM_UNGUARD_H
#define SIM_UNGUARD_H

struct replica;

/* Makes the replica serve reads without a quorum. */
void unguard_reads(struct replica *r);

#endif
