/* An order that two people have: is it one sale, and who keeps it (docs/internals/moves.md)? No
 * I/O.
 *
 *   REQUEST_LOOK_UP_ORDERS  u8 whether they may wait, orders   a u8 move_outcome for each
 *   COMMAND_ORDER_HOLDERS   orders                             varint place, u64 another holder …
 *   COMMAND_ORDER_READ      u8 whether whole, orders           a holding for each
 *   the same, no content    the people behind `profile`        u64 the last one or 0, orders
 *
 * The holder 0 says that the shard cannot name all holders of that order. */
#ifndef PROTO_MOVES_H
#define PROTO_MOVES_H

#include <cluster/slot.h>
#include <proto/records.h>

enum { MOVES_BATCH_MAX = 256 };

enum move_order_flag {
    ORDER_IS_BACKFILL = 1 << 0,
    ORDER_HAS_REFUND = 1 << 1, /* only a refund has arrived */
    ORDER_IS_ALONE = 1 << 2,   /* its file has no other buyer for it */
    ORDER_IS_REPEATED = 1 << 3 /* its message was a duplicate: a retry, or a replay */
};
struct move_order {
    one_id person;
    name_id event;
    uint32_t import; /* of the message; 0: none */
    uint8_t flags, attempts;
    struct bytes key;
};
void move_order_put(struct buf *out, const struct move_order *o);
/* False at the end, and at an invalid one (then `r->ok` is false). It borrows. */
bool move_order_next(struct reader *r, struct move_order *out);

enum move_outcome { OUTCOME_STAYS, OUTCOME_MOVED, OUTCOME_UNCHECKED, OUTCOME_WAITS };

enum holding_flag {
    HOLDING_STANDS = 1 << 0, /* also if it is refunded */
    HOLDING_IS_CANCELLED = 1 << 1,
    HOLDING_IS_AWAY = 1 << 2, /* the person is merging, or has merged into `person` */
    HOLDING_IS_DATED = 1 << 3,
    HOLDING_IS_WEAK = 1 << 4, /* a walk-in's, an original, or a confined sender's */
    /* Another source had moved it away, and this one has only brought it back. */
    HOLDING_IS_OVERRULED = 1 << 5,
    HOLDING_IS_OF_DATABASE = 1 << 6,
    HOLDING_HAS_UPDATED = 1 << 7,
    HOLDING_HAS_LINES = 1 << 8,
    HOLDING_HAS_REST = 1 << 9, /* refunds or a receipt, which follow the order */
    HOLDING_CORRECTS = 1 << 10,
    HOLDING_HAS_MOVED = 1 << 11,  /* a move has cancelled it */
    HOLDING_IS_WALK_IN = 1 << 12, /* it is weak for no other reason */
    HOLDING_IS_FRESH = 1 << 13    /* it has changed yesterday or today, under RULES_ONE_MODEL */
};
/* What one person has of an order. Without flags, she has nothing. */
struct holding {
    one_id person;
    unsigned flags;
    msec_t ts;
    int64_t updated;
    uint64_t seq;
    decimal_t amount; /* before refunds */
    struct bytes shop, channel, source;
    struct bytes imports; /* of its versions, each as u32, rising by rank */
    /* The rest only in a whole reading. The versions are encoded, and can be sent again. */
    struct bytes best, content; /* `content` is `best` with its kept parts, and spends nothing */
    struct bytes refunds;
    struct identity witness, receipt; /* an empty value: none */
};
void holding_put(struct buf *out, const struct holding *h);
bool holding_take(struct reader *r, struct holding *out);

struct move_verdict {
    const struct holding *from, *to; /* NULL: nothing moves */
    bool is_clash; /* two people may have one sale, or two senders disagree on its buyer */
};
/* `all[0]` is the holding of the order's person, and the others are those of other people. */
struct move_verdict move_judge(const struct move_order *o, const struct holding *all, size_t n);
/* Appends the messages of a move, for whole holdings: each is u64 person, `bytes` record. */
void move_put_messages(struct buf *out, const struct move_order *o, struct move_verdict v);

#endif
