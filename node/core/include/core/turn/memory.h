/* The memory of all memtables of a node, active and frozen, and what each shard must do about it.
 *
 * While the total is below one *ration*, any shard may take what it needs. Beyond it, the shards
 * whose active memtable has at least an even share of a ration are under pressure, which rises with
 * each further ration. The others hold less than one ration together, so the total stays within
 * MEMORY_RATIONS. Any thread; each holding has one owner. */
#ifndef TURN_MEMORY_H
#define TURN_MEMORY_H

#include <stdatomic.h>
#include <stdint.h>

/* Each level includes the ones before it. */
enum memory_pressure {
    MEMORY_FREE,
    MEMORY_CHECKPOINT,    /* the shard begins a checkpoint */
    MEMORY_HURRY,         /* its checkpoint writes at full speed */
    MEMORY_STOP_LEADER,   /* as a leader it refuses writes */
    MEMORY_STOP_FOLLOWER, /* as a follower it takes no entries */
    MEMORY_RATIONS
};

/* Zero it, and set `ration`. */
struct memory_budget {
    uint64_t ration; /* bytes; 0: there is never any pressure */
    _Atomic uint64_t total;
    _Atomic uint32_t n_holders; /* shards that hold anything */
};

/* A shard now holds `bytes`. `*held` is what it held before, at first 0, and is updated. */
void memory_hold(struct memory_budget *b, uint64_t *held, uint64_t bytes);
enum memory_pressure memory_pressure(const struct memory_budget *b, uint64_t active_bytes);

#endif
