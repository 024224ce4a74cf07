/* The replay of the shards that begin with one base. A shard without a copy there is born at its
 * parent's FORK. So a pass also replays ancestors that are not wanted from it, in other folders. */
#ifndef RESTORE_PASS_H
#define RESTORE_PASS_H

#include <restore/replay.h>

struct pass {
    struct work *work;
    const struct replay_order *order;
    struct replay *replay;
    struct archive_base base; /* id 0: its shards begin empty */
    struct archive_reach reach;
    struct offline *offline;
    struct archive_round round;
    uint64_t memtable_max;
    size_t n;
    shard_id shards[CLUSTER_SHARDS_MAX]; /* of the present step */
    struct pass_shard {
        bool is_wanted, is_needed; /* needed: wanted, or the ancestor of one that has no copy */
        bool is_past;              /* it has reached the cut */
        bool has_round;            /* it has had its part of the present one */
        shard_id state_of;         /* itself, or an ancestor whose fork it has not passed */
        uint64_t index, until;
    } of[CLUSTER_SHARDS_MAX];
};

/* Set the first three, and the base's id. */
enum error_code pass_run(struct pass *p, struct error *err);
/* Opens a wanted shard that was not born, with the state of its nearest ancestor. */
enum error_code pass_inherit(struct pass *p, shard_id shard, struct error *err);
/* Accepts NULL. */
void pass_free(struct pass *p);

/* Writes the store's changes to its files. */
enum error_code pass_checkpoint(struct store *store, uint64_t index, struct error *err);
/* The same at its next index, with a fold if one is due. */
enum error_code pass_spill(struct store *store, struct error *err);

#endif
