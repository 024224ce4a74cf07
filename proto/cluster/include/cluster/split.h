/* Splits, as the map records them (docs/internals/split.md).
 *
 * A RESHAPE task lists its splits. They run one at a time, each when no shard is moving:
 *
 *   planned ─begin─▶ under way ─end, forked─▶ parent and child move until both have pruned
 *      ▲                 │
 *      └───end, void─────┘
 *
 * While it is under way, the child is group `n_shards`, and has no slots. Only the parent's log
 * decides whether it forks; the map learns that afterwards. */
#ifndef CLUSTER_SPLIT_H
#define CLUSTER_SPLIT_H

#include <cluster/generation.h>
#include <cluster/map.h>

enum { SPLIT_ATTEMPTS = 8 }; /* after so many void ones, the task is cancelled */

/* The outcome of an attempt. */
struct split_end {
    uint64_t id;    /* 0: none */
    uint64_t index; /* of the fork in the parent's log; 0: the attempt is void */
};

/* NULL: no split is under way. */
static inline const struct map_step *split_under_way(const struct cluster_map *m)
{
    return m->splits.id ? &m->splits.list[0] : NULL;
}

/* Where a child's log begins: beyond every index of an earlier attempt, and below 2^53. */
static inline uint64_t split_first_index(uint64_t id)
{
    return generation_start(generation_of_epoch(id)) + ((uint64_t)epoch_number(id) << 32);
}

/* The index before the first entry of the shard's log. A restore begins all logs anew. */
static inline uint64_t split_log_start(const struct cluster_map *m, shard_id shard)
{
    uint64_t id = m->shards[shard].origin.split;
    uint32_t generation = generation_of_epoch(m->epoch);
    return generation_of_epoch(id) == generation ? split_first_index(id)
                                                 : generation_start(generation);
}

/* True: split_begin would begin the next one. */
bool split_is_due(const struct cluster_map *m);
/* True: the attempt under way belongs to a cancelled task. */
bool split_is_cancelled(const struct cluster_map *m);

/* Both raise the epoch. False: the call is outdated, and nothing changed. `epoch`: of the map that
 * the caller saw. `founder`: the folder of the step's first node. */
bool split_begin(struct cluster_map *m, uint64_t epoch, uint64_t founder);
bool split_finish(struct cluster_map *m, struct split_end end, msec_t now_ms);

/* Gives the child of the split under way its slots, and changes nothing else. A router does that to
 * its own copy as soon as the parent says that it has forked. */
void split_assume_forked(struct cluster_map *m);

/* A plan is a series of steps. Appends to `out`. */
void map_step_encode(const struct map_step *s, struct buf *out);
/* False: it is malformed, and the reader has failed. */
bool map_step_decode(struct reader *r, struct map_step *out);

#endif
