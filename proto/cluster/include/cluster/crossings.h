/* A shard's summary of its cross-shard merges. A reader of several shards uses it to detect a merge
 * between two readings.
 *
 * A profile that moves between shards is briefly on neither. A reader that sees it before it leaves
 * and after it arrives counts it twice. Each shard adds the profile to `open` and `sum` when it
 * leaves, and subtracts it when it arrives or returns. Both total 0 over all shards if no merge
 * fell between the readings. */
#ifndef CLUSTER_CROSSINGS_H
#define CLUSTER_CROSSINGS_H

#include <base/hash.h>
#include <cluster/slot.h>

struct crossings {
    uint64_t begun; /* profiles that ever left; never decreases */
    int64_t open;   /* profiles that left, minus those that returned or arrived */
    uint64_t sum;   /* the same sum over their hashes */
};

static inline void crossings_leave(struct crossings *c, one_id profile)
{
    c->begun++;
    c->open++;
    c->sum += hash_u64(profile);
}

/* The profile returned, or arrived from another shard. */
static inline void crossings_arrive(struct crossings *c, one_id profile)
{
    c->open--;
    c->sum -= hash_u64(profile);
}

static inline void crossings_add(struct crossings *to, const struct crossings *c)
{
    to->begun += c->begun;
    to->open += c->open;
    to->sum += c->sum;
}

#endif
