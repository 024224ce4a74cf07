/* Decides when a replica writes its memtable and segment index to the disk, and trims its log then.
 *
 *   IDLE ─▶ WRITING ─▶ WRITTEN ─▶ IDLE
 *            ▲   ▼
 *           FAILED      the disk is full */
#ifndef SHARD_CHECKPOINT_H
#define SHARD_CHECKPOINT_H

#include "applier.h"

enum checkpoint_phase {
    CHECKPOINT_IDLE,
    CHECKPOINT_WRITING,
    CHECKPOINT_WRITTEN,
    CHECKPOINT_FAILED
};

/* Zero it, and set `applier`. */
struct checkpoint {
    struct applier *applier;
    enum checkpoint_phase phase;
    /* Of the last one. ERR_BUSY: the index was being rebuilt, so it was not saved. */
    enum error_code index_code;
    uint64_t begun, done;   /* so many */
    uint64_t wanted;        /* one begins as long as `begun` is less */
    uint64_t hurried;       /* they are written at full speed as long as `done` is less */
    uint64_t frozen_bytes;  /* of the memtable that is being written */
    bool wants_whole_index; /* of the next one, see state_freeze */
    bool is_behind;         /* half a memtable has filled during the last one */
    bool has_ended_replay;  /* one has begun without a backlog */
    bool is_last;           /* the node stops: no other one begins */
    msec_t retry_ms;        /* monotonic; FAILED */
    msec_t next_loss_ms;    /* monotonic: until then, the loss of a node causes none */
    struct {
        uint64_t changed; /* of the shard in the map */
        uint64_t awaited; /* they wait as long as `done` is less */
    } joiners;
};

/* Asks for a checkpoint of the present state. Returns the value that `done` has after it. */
uint64_t checkpoint_ask(struct checkpoint *c);
/* The same if nobody is in a hurry: it trickles. */
uint64_t checkpoint_plan(struct checkpoint *c);
/* Another node has ended, and this one may be next. A checkpoint now keeps its replay short, so
 * that the replicas of a shard do not all replay at once. */
void checkpoint_node_lost(struct checkpoint *c);
void checkpoint_written(struct checkpoint *c, const struct mail *job);
/* Both need the state. The first ends or repeats a checkpoint, the second begins one that is due.
 */
void checkpoint_step(struct checkpoint *c);
void checkpoint_begin(struct checkpoint *c);
/* True: a lone replica is to add no other yet. After the checkpoint they copy its state, which
 * costs less than a replay of its log. */
bool checkpoint_holds_joiners(const struct checkpoint *c);
/* True: a node that stops need not wait for one. */
bool checkpoint_is_drained(const struct checkpoint *c);

#endif
