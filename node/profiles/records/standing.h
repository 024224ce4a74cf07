/* A sheet's standing is its best version less its refunds, in the schema's currency. It depends on
 * nothing but the sheet. No I/O. */
#ifndef PROFILES_STANDING_H
#define PROFILES_STANDING_H

#include "sheet.h"

#include <cluster/gift.h>

enum standing_state {
    STANDING_STANDS,
    STANDING_VOID,
    STANDING_REFUNDED, /* as a whole */
    STANDING_AWAITED,  /* only refunds have come */
    STANDING_RETIRED
};

struct standing_refund {
    const struct version *version;
    const struct version *timing; /* the one of its versions that gives its time */
    decimal_t amount; /* what it is worth; negative if the customer paid for an exchange */
    decimal_t taken;  /* the part of that which earlier refunds had left of the order */
    bool is_for_all;  /* it names no part of the order */
    bool has_unmatched_line;
    bool is_unpriced; /* such a line has no amount, and neither has the refund */
    size_t n_lines;   /* of an exchange */
    /* Of the refund `total`: the part that other refunds state too, and whether they have lines. */
    decimal_t stated;
    bool are_lines_stated;
};

/* See reversals.h. */
struct standing_reversal {
    name_id event;
    int32_t day;
    msec_t ts;
    decimal_t amount;
    bool has_amount;
};

/* A coupon or a grant that an earning rule gives. */
struct standing_gift {
    struct gift gift;
    int64_t count; /* may be 0 */
};

/* One that does not stand has the values from before it was cancelled or refunded. */
struct standing {
    enum standing_state state;
    name_id event;
    uint64_t hash;                    /* of its sheet */
    const struct sheet_version *best; /* with kept and inherited parts; NULL: awaited or retired */
    bool is_removed;                  /* it is void, and has no reversals */
    bool has_no_goods;                /* all of them are back, and at most its charges stand */
    msec_t ts;
    int32_t day;
    uint8_t order;
    struct record_values fields; /* without the key */
    name_id line_event;
    bool is_own_line; /* it has no lines, and counts as one in the totals of `line_event` */
    struct record_values *lines;
    size_t n_lines;
    decimal_t *weights; /* of the lines (proto/shares.h); NULL: their amounts */
    struct record_counter *counters;
    size_t n_counters;
    struct standing_gift *gifts; /* none unless it stands */
    size_t n_gifts;
    struct bytes write_offs;         /* see taken.h; empty unless it stands */
    struct standing_refund *refunds; /* that are not withdrawn, by their ids */
    size_t n_refunds;
    struct standing_reversal *reversals;
    size_t n_reversals;
    const struct sheet *late; /* its sheet, if a version came after its month had closed */
};

/* The result borrows from the sheet and lives in `arena`. */
struct standing standing_of(const struct sheet *s, struct arena *arena);
enum sheet_kind standing_kind(const struct standing *s);
/* The amount of a counter that it has earned or spent; 0 unless it stands. */
int64_t standing_amount(const struct standing *s, name_id counter, bool is_spent);
/* The number of the gift with this gift_id. */
int64_t standing_gift_count(const struct standing *s, uint32_t id);
bool standing_counts_the_same(const struct standing *a, const struct standing *b);

/* The event (`line` 0) or one of its lines (from 1). `sign` is 1, or -1 to take it back. */
struct behaviour standing_behaviour(const struct standing *s, size_t line, int sign);
/* Unless it stands, these add only its reversals. Sums, totals and lots can be taken back; spans
 * cannot. */
void standing_add_sums(const struct standing *s, int sign, struct facts_builder *out);
void standing_add_spans(const struct standing *s, struct facts_builder *out);
static inline bool standing_counts_lines(const struct standing *s)
{
    return s->n_lines > 0 || s->is_own_line;
}

/* A FACT_TOTAL; `field` 0: the count. */
void standing_add_total(struct facts_builder *out, name_id event, name_id field, wide_t sum);
/* A FACT_EVENT of one moment. */
void standing_add_span(struct facts_builder *out, name_id event, msec_t ts, int32_t day);
/* The totals and the span of its lines alone. */
void standing_add_lines(const struct standing *s, struct facts_builder *out);

/* --- for refunds.c --- */

/* Sets fields, lines and counters as the version has them. */
void standing_read(const struct version *v, struct arena *arena, struct standing *out);

#endif
