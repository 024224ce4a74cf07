/* A value and its hashes are aliases: one identity in several spellings. Shards have no keys, so a
 * router says which they are, and an edge without a message records it
 * (docs/internals/protocol.md#hashes). Schemas with hashes need rules 9; without hashes there are
 * no aliases. */
#ifndef PROFILES_ALIASES_H
#define PROFILES_ALIASES_H

#include "machine_internal.h"

/* The index in c->ids of the value that ids[j] is a hash of; -1: none. */
static inline ptrdiff_t aliases_origin(const struct command *c, size_t j)
{
    return j < c->origins.len ? (ptrdiff_t)c->origins.data[j] - 1 : -1;
}

/* For each identity of a fully fetched record: the index of the value that it is a hash of, or its
 * own. In the scratch arena. */
const uint32_t *aliases_heads(struct machine *m, const struct record *r);
/* Sets the flags of all aliases of those that are set. */
void aliases_spread(const struct record *r, const uint32_t *heads, bool *flags);

/* Has the record the edge of these two? It must be fetched. */
bool aliases_are_joined(const struct record *r, size_t value, size_t hash);
/* Gives the two that edge, if the profile holds both. Indexes into the record may change. */
void aliases_join(struct machine *m, struct profile *p, struct identity value, struct identity hash,
                  msec_t ts);

/* Is it one identity, with at most its hashes? */
bool aliases_is_single(const struct machine *m, const struct record *r);

/* A holder, and the one of two identities that it has. */
struct aliases_side {
    one_id profile;
    const struct record *rec;
    struct identity id;
};
/* Was the value freed without its hash, whose holder is from before that? Then the hash is the old
 * owner's. The sides may be in either order. */
bool aliases_were_parted(const struct machine *m, struct aliases_side a, struct aliases_side b);

#endif
