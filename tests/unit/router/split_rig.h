/* A map whose shards split at random borders, as a router sees it. */
#ifndef TESTS_SPLIT_RIG_H
#define TESTS_SPLIT_RIG_H

#include <base/rng.h>
#include <cluster/split.h>

#include <string.h>

static inline void split_rig_found(struct cluster_map *m, uint16_t n_shards)
{
    memset(m, 0, sizeof *m);
    m->epoch = 1;
    m->n_shards = n_shards;
    for (uint32_t slot = 0; slot < SLOT_COUNT; slot++)
        m->shard_of_slot[slot] = (shard_id)(slot * n_shards / SLOT_COUNT);
}

/* Returns the child, whose origin has no index yet. The parent must have two slots. */
static inline shard_id split_rig_fork(struct cluster_map *m, shard_id parent, struct rng *rng)
{
    struct slot_range r = cluster_map_range(m, parent);
    uint32_t border = r.first + (r.n + 2U) / 3 + (uint32_t)rng_below(rng, (r.n + 2U) / 3);
    m->founding_shards = m->founding_shards ? m->founding_shards : m->n_shards;
    m->epoch += 1 + rng_below(rng, 20);
    m->shards[m->n_shards].origin = (struct map_origin){.split = m->epoch, .parent = parent};
    for (uint32_t slot = border; slot < (uint32_t)r.first + r.n; slot++)
        m->shard_of_slot[slot] = m->n_shards;
    return m->n_shards++;
}

#endif
