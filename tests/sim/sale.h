/* Messages of the event `sale`, which has a key, history and lines, and what they add up to by
 * docs/reference/orders.md. It shares no code with the machine: it keeps no state, and works a
 * record out from the plain list of its messages. */
#ifndef SIM_SALE_H
#define SIM_SALE_H

#include <base/clock.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { SALE_KEYS = 12, SALE_REFUNDS = 3, SALE_SKUS = 4, SALE_KINDS = 2 };
/* Miles expire, and coins do not. */
enum sale_counter { COINS, MILES, SALE_COUNTERS };

/* In all of these a number that is 0 is left out of the message. */
struct sale_line {
    bool exists;
    int64_t qty, amount;
};

struct sale_state {
    int64_t amount;
    uint32_t kind;                     /* an enum field, which lines have too */
    struct sale_line lines[SALE_SKUS]; /* by sku */
    int64_t earned[SALE_COUNTERS], spent[SALE_COUNTERS];
};

struct sale {
    uint32_t key;     /* 0: a plain event */
    uint32_t refund;  /* its id; 0: a version */
    uint32_t content; /* the same for copies, which differ only in `sent` */
    bool is_void, is_original;
    bool is_stamped; /* the client library made `ts` */
    msec_t ts, updated, sent;
    struct sale_state says;
};

/* A record or a plain event, as it counts. */
/* The amount of an outcome, but not those of its lines, is in millionths. */
#define SALE_UNIT INT64_C(1000000)
struct sale_outcome {
    bool counts;
    msec_t ts;                 /* also if it does not count */
    const struct sale *winner; /* of equal copies, the first in the list */
    struct sale_state is;
};

uint32_t sale_kind_of_sku(uint32_t sku);
/* The messages are all of one key, in any order, or are one plain event. */
struct sale_outcome sale_outcome_of(const struct sale *const *list, size_t n);

#endif
