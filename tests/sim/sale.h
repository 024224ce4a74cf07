/* Messages of the event `sale`, which has a key, history and lines, and what they add up to by
 * docs/reference/orders.md. It shares no code with the machine: it keeps no state, and works a
 * record out from the plain list of its messages. */
#ifndef SIM_SALE_H
#define SIM_SALE_H

#include <base/clock.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { SALE_KEYS = 12, SALE_REFUNDS = 3, SALE_KINDS = 2 };
enum { SALE_EXCHANGE = SALE_REFUNDS + 1 }; /* the id of the refund that is an exchange */
/* Versions have the skus below these two. An exchange brings the second, and returns any other. */
enum { SALE_SKU_OF_TIES = 3, SALE_SKU_OF_EXCHANGES, SALE_SKUS };
/* Miles expire, and coins do not. */
enum sale_counter { COINS, MILES, SALE_COUNTERS };

/* In all of these a number that is 0 is left out of the message. */
struct sale_line {
    bool exists;
    int64_t qty, amount;
};

struct sale_state {
    int64_t amount, shipping;          /* the second is a charge */
    uint32_t kind;                     /* an enum field, which lines have too */
    struct sale_line lines[SALE_SKUS]; /* by sku */
    int64_t earned[SALE_COUNTERS], spent[SALE_COUNTERS];
};

enum sale_birthday { SALE_ANY_DAY, SALE_IN_MONTH, SALE_ON_DAY };

/* The person, as a record's first version has met them. */
struct sale_stamp {
    bool exists, is_silver;
    enum sale_birthday birthday;
    bool counts; /* the rules ask for it */
};

struct sale {
    uint32_t key;     /* 0: a plain event */
    uint32_t refund;  /* its id; 0: a version */
    uint32_t content; /* the same for copies, which differ only in `sent` */
    bool is_void, is_original;
    bool is_stamped; /* the client library made `ts` */
    msec_t ts, updated, sent;
    uint32_t seq;
    int32_t last_day; /* of the miles that it names */
    struct sale_state says;
    /* The rest depends on when it arrives. */
    uint32_t edition; /* of the earning rules (rewards.h); 0: it earns by none */
    uint32_t kept_editions[SALE_COUNTERS]; /* later ones, whose rules have left the schema */
    struct sale_stamp stamp;
    bool is_patch; /* a router has made it under RULES_ONE_MODEL */
    /* Of a version with its kept parts: the one that it has its lines from, if that is another. */
    const struct sale *lender;
};

/* An event `sale.refund` or `sale.void`. */
struct sale_reversal {
    bool is_void;
    msec_t ts;
    int64_t amount; /* in millionths */
};

/* A record or a plain event, as it counts. */
/* The amount of an outcome, but not those of its lines, is in millionths. */
#define SALE_UNIT INT64_C(1000000)
struct sale_outcome {
    bool counts;
    msec_t ts;                 /* also if it does not count */
    const struct sale *winner; /* of equal copies, the first in the list */
    int32_t last_day;          /* of the miles that it names or keeps */
    struct sale_state is;
    bool has_only_kind;                                /* it came with a kind and no lines */
    struct sale_reversal reversals[SALE_EXCHANGE + 1]; /* also if it does not count */
    size_t n_reversals;
};

uint32_t sale_kind_of_sku(uint32_t sku);
/* Of an outcome, in millionths. */
int64_t sale_goods(const struct sale_state *s);
/* Of two copies with one `updated`, the lower counts. */
uint32_t sale_copy_rank(const struct sale *s);
/* Could a shard refuse `s` as ambiguous, beside these messages of its key? */
bool sale_may_be_refused(const struct sale *s, const struct sale *const *list, size_t n);
bool sale_is_dated(const struct sale *s);
/* That of the best version that has one. */
struct sale_stamp sale_stamp_of(const struct sale *const *list, size_t n);
/* The messages are all of one key, in any order, or are one plain event. */
struct sale_outcome sale_outcome_of(const struct sale *const *list, size_t n);

#endif
