/* One version of a record, as a router prepares it and as a shard keeps it
 * (docs/reference/orders.md).
 *
 * A version says all that its effect depends on, such as the rate of its currency and when its
 * points expire. So a shard can take it back exactly, whatever the schema has become. */
#ifndef PROTO_RECORDS_H
#define PROTO_RECORDS_H

#include <proto/facts.h>

/* --- values: the fields of a version, or of one line --- */

enum { RECORD_VALUES_MAX = EVENT_FIELDS_MAX + EVENT_TEXTS_MAX, RECORD_COUNTERS_MAX = 64 };

struct record_value {
    name_id id;
    enum field_type type;
    bool is_money;
    decimal_t number;
    struct bytes text;
};
struct record_values {
    struct record_value *items; /* sorted by id */
    size_t n;
};

void record_values_put(struct buf *out, struct record_values v);
/* `room` takes as many as the next byte says. The texts borrow. */
bool record_values_take(struct reader *r, struct record_value *room, struct record_values *out);
/* NULL: there is none. */
struct record_value *record_values_find(struct record_values v, name_id id);
/* `v` lacks the field, and has room for it. Returns its place. */
size_t record_values_insert(struct record_values *v, struct record_value field);
/* Gives the numbers and enums to an event that has no fields yet. */
void record_values_fill(struct record_values v, struct behaviour *b);
/* value * times / over, rounded half away from zero and clamped. `over` is positive. */
decimal_t record_share(decimal_t value, int64_t times, int64_t over);
/* Multiplies the money by times / over. */
void record_values_convert(struct record_values v, decimal_t times, decimal_t over);
/* The sum of the positive numbers at the places that `charges` has as bits. */
decimal_t record_values_charges(struct record_values v, uint32_t charges);

/* --- counters --- */

struct record_counter {
    name_id id;
    bool is_spent;
    int64_t amount; /* not negative; in a refund, what it takes or gives back */
    struct schema_expiry expires;
    /* The rest needs RULES_PROGRAMME, and is never set in a spend. */
    /* The message did not name it: the version's terms give its amount, and the digest leaves it
     * out. `amount` is 0 until a shard takes the data out of the version. */
    bool is_earned;
    bool has_last_day;     /* `last_day` chooses the lot, instead of `expires` */
    uint16_t pending_days; /* the points count from this many days after the record's day */
    int32_t last_day;
};
void record_counter_put(struct buf *out, const struct record_counter *c);
/* False at the end, and at an invalid one (then `r->ok` is false). */
bool record_counter_next(struct reader *r, struct record_counter *out);
bool record_counters_find(struct bytes counters, name_id id, bool is_spent,
                          struct record_counter *out);

/* The part of one lot that a spend took. */
struct record_take {
    name_id counter;
    int32_t last_day;
    int64_t amount; /* positive */
};
void record_take_put(struct buf *out, const struct record_take *t);
bool record_take_next(struct reader *r, struct record_take *out);

/* --- inherited fields --- */

struct record_inherited {
    int32_t from;                /* they apply only while the record's day is not before this */
    struct record_values values; /* enums; an empty text: the buyer lacked the trait */
};
void record_inherited_put(struct buf *out, const struct record_inherited *in);
/* `room` takes RECORD_VALUES_MAX. Checks everything, and borrows. */
bool record_inherited_decode(struct bytes in, struct record_value *room,
                             struct record_inherited *out);

/* --- versions --- */

enum version_flag {
    VERSION_IS_DATED = 1 << 0,    /* `ts` is the time of the record, not only of the message */
    VERSION_HAS_UPDATED = 1 << 1, /* the shop gave `updated`; else it is the time of sending */
    VERSION_IS_VOID = 1 << 2,
    VERSION_IS_REFUND = 1 << 3,
    VERSION_IS_ORIGINAL = 1 << 4,
    VERSION_IS_PLAIN = 1 << 5,   /* an event without a key: it counts apart from its version */
    VERSION_IS_RETIRED = 1 << 6, /* set by shards: only `ts` is left of the record */
    VERSION_FLAGS_END = 1 << 7
};

/* The parts that a version leaves to the record's other versions. Events have the same bits. */
enum version_keeps {
    VERSION_KEEPS_SPEND = 1 << 0, /* of each counter that it does not spend itself */
    VERSION_KEEPS_LINES = 1 << 1,
    VERSION_KEEPS_OTHER_SPENDS = 1 << 2, /* of each counter that it does not name at all */
    VERSION_KEEPS_END = 1 << 3
};

/* What a patch says about a part that it has no value for. The numbers are stored. */
enum version_note {
    NOTE_REMOVED,  /* a field or a named counter */
    NOTE_UNSPENT,  /* a counter: its spend is removed */
    NOTE_NEGATIVE, /* a counter: its spend came as a negative number in `counters` */
    NOTE_TESTED,   /* a field that it lacks, and that an earning rule has tested; 0: the lines */
    /* A patch without lines has these two, if its event's lines have shares. The record is its own
     * only line while it has such a field. */
    NOTE_LINES,    /* the event of the lines */
    NOTE_OF_LINES, /* an enum that they declare too; it follows NOTE_LINES */
    NOTE_KINDS
};
enum { NOTE_BYTES = 5 }; /* u8 kind, u32 id */

/* The id of the refund that holds the sum of a table's column of refunds. */
#define REFUND_OF_TOTAL "total"

struct version {
    unsigned flags;
    msec_t ts;
    int32_t day;     /* of `ts` */
    uint8_t order;   /* as in struct behaviour */
    int64_t updated; /* microseconds */
    uint64_t digest; /* the same for all copies */
    struct bytes source;
    struct bytes refund_id; /* empty: the digest names the refund */
    /* Empty: the schema's; in a refund, that of the order. Money is kept as it was sent. */
    struct bytes currency;
    decimal_t rate;
    struct bytes fields;   /* values; empty: none */
    struct bytes lines;    /* u32 their event, varint n, n times values; empty: none */
    struct bytes counters; /* sorted by id, earned before spent */
    struct bytes takes;    /* set by shards */

    /* The version was made under RULES_PROGRAMME, and has its arithmetic. Without this, all below
     * is zero. Of these, the digest has only `is_exchange` and `seq`, and only if they are set. */
    bool is_extended;
    bool is_exchange; /* a refund whose numbers keep their signs: negative ones leave */
    uint8_t keeps;    /* enum version_keeps; needs RULES_SPENDS. Never in a void or a refund */

    /* A patch is a version that was made under RULES_ONE_MODEL. It leaves the parts that it does
     * not name as they are. Without `is_patch`, this block is zero. */
    bool is_patch;
    bool sums_lines;  /* its `amount` is that of its lines and charges */
    bool ends_total;  /* it withdraws an earlier REFUND_OF_TOTAL */
    bool corrects;    /* it may give the record another shop or day */
    bool is_confined; /* its sender has a scope, so it takes no order from another */
    bool is_move;     /* a void that gives the order to another buyer, or holds a rebooking */
    uint32_t sender;  /* a hash of its message id, if it lacks `updated`; else 0 */
    struct bytes notes;
    /* Shards set these. */
    uint32_t content; /* a hash of what it said, once it has lost its data; else 0 */
    int32_t late_day; /* it changed a closed month, and is booked on this day; else 0 */
    msec_t late_ms;

    /* Bit i stands for the i-th of `fields`. */
    uint32_t charges;    /* money within `amount` that is not goods */
    uint32_t from_lines; /* enums that were taken from the greatest line */
    int32_t void_day;    /* of `updated`, in a void */
    uint64_t seq;        /* ranks after `updated` */
    struct bytes terms;  /* see proto/earning.h */
    struct bytes stamp;  /* likewise; set by shards */

    struct bytes inherited; /* a record_inherited, or empty; set by shards, under RULES_LOYALTY */
    /* The rest needs RULES_ACCOUNT. */
    struct bytes gifts; /* of its earning rules (cluster/gift.h); the terms give their numbers */
    struct bytes uses;  /* the coupons that it names */
    /* Its event or the lines declare more than EVENT_FIELDS_FORMER_MAX fields (RULES_TABLES). */
    bool is_wide;
    /* A void which says that the record, or the refund, should never have been sent. It makes no
     * reversal and no entries (RULES_SENT_ROWS). The digest has it if it is set. */
    bool is_removed;
};

/* How many numbers and enums a version may have once it has taken those of others. Versions of
 * different schemas may have too many together, and a stored record must keep its meaning. */
static inline size_t version_fields_max(bool is_wide)
{
    return is_wide ? EVENT_FIELDS_MAX : EVENT_FIELDS_FORMER_MAX;
}

void version_note_put(struct buf *notes, enum version_note kind, name_id id);
bool version_has_note(const struct version *v, enum version_note kind, name_id id);

void version_put(struct buf *out, const struct version *v);
/* Borrows. It checks only the form of the outer parts. */
bool version_take(struct reader *r, struct version *out);
/* Checks the rest, for a version from another process. */
bool version_check(const struct version *v);
/* Makes it an original from before 1970, which loses to every version that is not backdated. Among
 * backdated versions the newest wins, and one that was an original loses to the others. */
void version_backdate(struct version *v);
/* `updated` as it was before version_backdate. */
int64_t version_updated(const struct version *v);

/* The `record` of an APPLY. */
struct record_message {
    name_id event;
    struct bytes key; /* empty in a plain event */
    /* The hash under which the message would have counted without a key; 0: it has no id. */
    uint64_t plain_message;
    struct version version;
};
void record_message_encode(const struct record_message *r, struct buf *out);
/* The `record` of a CLAIM: the encoded message with an empty version. Nothing without a key. */
void record_message_put_bare(struct bytes in, struct buf *out);
/* A hash of the event and key of an encoded message; 0 without a key. It checks nothing else. */
uint64_t record_message_hash_key(struct bytes in, bool *is_refund);
/* Checks everything, and borrows. */
bool record_message_decode(struct bytes in, struct record_message *out);

#endif
