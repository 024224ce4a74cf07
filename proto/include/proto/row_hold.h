/* Merges the changes of an order and of its items into their row hold
 * (docs/internals/row-holds.md). Shards and previews share it. Pure.
 *
 * Invariant: a hold's revision and its greatest time never fall. */
#ifndef PROTO_ROW_HOLD_H
#define PROTO_ROW_HOLD_H

#include <base/clock.h>
#include <cluster/slot.h>
#include <oneid/v1/holds.pb-c.h>
#include <proto/generated.h>

enum {
    ROW_HOLD_PUTS_MAX = 256,        /* of a request */
    ROW_HOLD_PUT_ROWS_MAX = 256,    /* of a put */
    ROW_HOLD_REQUEST_MAX = 2 << 20, /* bytes */
    ROW_HOLD_ROWS_MAX = 8192,       /* with the deleted ones */
    ROW_HOLD_BYTES_MAX = 1 << 20,
    ROW_HOLD_CELLS_DAYS = 7,
    ROW_HOLD_KEEP_DAYS_MAX = 36600
};

#define HELD(state) ONEID__V1__HELD_STATE__HELD_##state
#define ROW_HOLD(outcome) ONEID__V1__ROW_HOLD_OUTCOME__ROW_HOLD_##outcome

static inline slot_id row_hold_slot(uint64_t id)
{
    return (slot_id)(id % SLOT_COUNT);
}

/* Both validate. NULL: malformed, or no memory. Empty input is an empty hold. */
Oneid__V1__RowHold *row_hold_decode(struct bytes in, struct arena *arena);
Oneid__V1__RowHoldPut *row_hold_decode_put(struct bytes in, struct arena *arena);

/* The hold then borrows from the put and the arena. After FULL it must be dropped. `now_ms` is the
 * log's time. Aborts when memory runs out. */
Oneid__V1__RowHoldOutcome row_hold_merge(Oneid__V1__RowHold *h, const Oneid__V1__RowHoldPut *put,
                                         msec_t now_ms, struct arena *arena);
void row_hold_drop_cells(Oneid__V1__HeldRow *row, Oneid__V1__HeldState state);

/* So many rows, from the first, are the order's: one for each table. */
size_t row_hold_count_orders(const Oneid__V1__RowHold *h);
/* The newest of them that is not deleted, or NULL. */
const Oneid__V1__HeldRow *row_hold_order(const Oneid__V1__RowHold *h);
/* The same for the item whose rows begin at `*at`, which moves behind them. */
const Oneid__V1__HeldRow *row_hold_next(const Oneid__V1__RowHold *h, size_t *at);
/* The mark that no item is from before the hold: a deleted item whose key is one zero. Items that
 * rank below it do not count. May be NULL. */
const Oneid__V1__HeldRow *row_hold_start(const Oneid__V1__RowHold *h);
/* The greatest time of its rows. */
uint64_t row_hold_time_ms(const Oneid__V1__RowHold *h);
int row_hold_compare_ranks(const Oneid__V1__HeldRow *a, const Oneid__V1__HeldRow *b);

#endif
