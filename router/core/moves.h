/* Looks orders up among all people, and moves each from its former buyer (docs/internals/moves.md).
 *
 * One task works on one batch. A client's task has its request's orders. The router's own task has
 * the oldest of a queue, which gets each accepted order, and the recent ones after a check. */
#ifndef ROUTE_MOVES_H
#define ROUTE_MOVES_H

#include "relinks.h"

#include <proto/moves.h>

/* Set `sagas`, also in `receipts`, and zero the rest. */
struct moves {
    struct sagas *sagas;
    struct buf queue; /* of orders */
    size_t taken;     /* bytes of it */
    msec_t due_ms;    /* no batch begins earlier */
    struct ref task;
    struct buf unlinked; /* receipts that wait for a place in `receipts` */
    struct relinks receipts;
    msec_t receipts_ms; /* when they need their next tick; 0: never */
    /* The pass over recent orders. */
    bool is_passing;
    shard_id shard;
    one_id after;
    msec_t rested_ms; /* no pass begins earlier */
};

/* Of LOOK_UP_ORDERS. */
extern const struct task_kind MOVES_KIND;

/* An event with this encoded `record` has been accepted. `o` has its person, import and flags. */
void moves_note(struct moves *ms, struct bytes record, struct move_order o);
bool moves_is_refund(struct bytes record);
/* Begins a pass, unless there was one lately. */
void moves_check(struct moves *ms);
void moves_tick(struct moves *ms);
msec_t moves_wake_ms(const struct moves *ms);
/* After tasks_close. */
void moves_close(struct moves *ms);

#endif
