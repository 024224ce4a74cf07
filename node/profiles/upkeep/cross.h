/* A shard's side of the cross-check (docs/internals/cross-check.md). It answers questions and makes
 * mends; router/cross judges. proto/oneid/v1/cross.proto describes both. */
#ifndef PROFILES_CROSS_H
#define PROFILES_CROSS_H

#include "machine_internal.h"

#include <oneid/v1/cross.pb-c.h>
#include <proto/generated.h>

/* INSPECT */
void inspect_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                  struct reply *out);
/* The identity in the key of an index entry. Borrows. */
struct identity inspect_identity_of(struct bytes key);

/* MEND */
void mend_apply(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);

/* A One-ID without its slot: the order in which one shard gives them out. */
static inline uint64_t mend_last_one_id(const struct machine *m)
{
    return m->last_lamport << 24 | m->last_seq;
}

/* The shard gives out only later One-IDs than this one. */
void mend_pass_one_id(struct machine *m, one_id p);

#endif
