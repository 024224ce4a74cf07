/* The points that an event earns by the schema's rules (docs/reference/earning.md).
 *
 * A router turns each rule into a term, which travels in the version. A shard adds a stamp, which
 * says what the terms ask about the person. The points are a function of these, of the record's day
 * and of the values that its refunds have left. No I/O. */
#ifndef PROTO_EARNING_H
#define PROTO_EARNING_H

#include <proto/records.h>

enum earning_base {
    EARNING_FIXED,    /* `gives` */
    EARNING_OF_FIELD, /* a number of the event */
    EARNING_OF_LINES, /* the sum of a number of its lines */
    EARNING_OF_SHARES /* the sum of their shares (proto/shares.h); needs RULES_PAID */
};
/* How near a day is to a birthday. A nearer one also meets a term that asks for less. */
enum earning_birthday { EARNING_ANY_DAY, EARNING_IN_MONTH, EARNING_ON_DAY };

/* The place of a version's first gift. Its counters have the places below. */
enum { EARNING_GIFTS = RECORD_COUNTERS_MAX };

struct earning_term {
    uint8_t counter; /* the place of a gift, or of a counter that has `is_earned` */
    enum earning_base base;
    uint32_t rule; /* with EARNING_OF_LINES, or shares and `per`: the id of its rule */
    /* 0: `amount`, which counts without the charges. From RULES_ONE_MODEL a term of lines may name
     * `amount`: a line without its own then counts with its share of what was paid. */
    name_id field;
    decimal_t rate; /* points for each unit, or the fixed points; not negative */
    /* Inclusive days. A dated version needs neither, and no term whose days exclude its own. */
    bool has_from, has_until;
    int32_t from, until;
    struct bytes lines;  /* line i matches if bit i % 8 of byte i / 8 is set; empty: all do */
    struct bytes levels; /* each the u32 id of its name; empty: any level, or none */
    enum earning_birthday birthday;
    name_id birthday_of; /* the trait, unless EARNING_ANY_DAY */
    bool is_first;       /* needs RULES_RUNS */
    /* The rest needs RULES_BONUSES. 0: the term lacks that part. */
    uint8_t
        weekdays; /* this and `days` are as in struct schema_earn; a dated version needs neither */
    uint32_t days;
    decimal_t per;      /* `rate` is given for each full one of this */
    uint32_t condition; /* see earn_rule_condition; the term needs EARNING_IF_HOLDS */
    uint32_t once;      /* see earn_rule_once; EARNING_BARRED stops the term */
    /* The rest needs RULES_ACCOUNT. */
    decimal_t at_least; /* of the goods' `amount` */
    struct bytes cards; /* each the u32 id of its name; the term needs EARNING_CARD for one */
    /* Needs RULES_ONE_MODEL: the id of its rule, if that has tested a value that a table lacked. */
    uint32_t awaits;
};

void earning_term_put(struct buf *out, const struct earning_term *t);
/* False at the end, and at an invalid one (then `r->ok` is false). Borrows. */
bool earning_term_next(struct reader *r, struct earning_term *out);
/* Has one of the terms `awaits`? */
bool earning_awaits_row(struct bytes terms);
/* Do the term's days include this one? */
bool earning_term_covers(const struct earning_term *t, int32_t day);
/* Is the day in both sets? They are as in struct schema_earn. */
bool earning_days_have(uint32_t days, uint8_t weekdays, int32_t day);

/* --- stamps: a list of answers --- */

/* An answer is u8 its kind and u32 an id. These kinds and those of enum earning_answer are stored;
 * a birthday's answer has its enum earning_birthday as the kind. */
enum { EARNING_ANSWER_BYTES = 5, EARNING_LEVEL = EARNING_ON_DAY + 1, EARNING_FIRST, EARNING_LATE };

/* The stamp without the former answers at its start. All functions here read only this part. */
struct bytes earning_stamp_present(struct bytes stamp);
/* Did the record arrive under `rated`? `since`, unless NULL, gets the day of that. */
bool earning_stamp_is_rated(struct bytes stamp, int32_t *since);

/* `level` 0: the person has none. */
void earning_stamp_level(struct buf *stamp, name_id level);
void earning_stamp_birthday(struct buf *stamp, name_id trait, enum earning_birthday match);
/* These two need RULES_RUNS. A no overrules every yes. */
void earning_stamp_first(struct buf *stamp, bool is_first);
/* The level was taken while a later record stood. It changes no points. */
void earning_stamp_late(struct buf *stamp);
/* False: the stamp does not say. */
bool earning_stamped_first(struct bytes stamp, bool *is_first);
bool earning_stamped_late(struct bytes stamp);
bool earning_stamped_level(struct bytes stamp, name_id *level);
bool earning_stamped_birthday(struct bytes stamp, name_id trait, enum earning_birthday *match);

/* These answers need RULES_BONUSES. Each is about an id. Their numbers are stored. */
enum earning_answer {
    EARNING_IF_FAILS = 6, /* a term's `condition` */
    EARNING_IF_HOLDS,
    EARNING_BARRED,   /* a term's `once`: another record had that bonus */
    EARNING_DOUBTFUL, /* either id: data from after the record gave the answer */
    EARNING_WAITS,    /* a counter: its `pending_days` count from the version's own day */
    EARNING_FOREIGN,  /* 0: the record's points allow for the rounding of converted refunds */
    /* These need RULES_ACCOUNT. */
    EARNING_CARD,       /* a card that the person held */
    EARNING_RATED = 32, /* the day on which it was first rated from the history */
    EARNING_CHANGED,    /* a day: the answers before this one were replaced then */
    EARNING_NAMED,      /* an inherited field: the version has named it */
    /* 0: it came for a walk-in, so it is no first record and has no gifts. Needs RULES_TABLES. */
    EARNING_WALK_IN = 48,
    /* Pairs of these are the stamp of a refund or a void, from RULES_ONE_MODEL. */
    EARNING_SINCE = 56, /* the second from which it counts for an opening balance */
    EARNING_REFUNDED    /* the hundredths that a table's sum of refunds had from then on */
};
void earning_stamp_put(struct buf *stamp, enum earning_answer answer, uint32_t id);
bool earning_stamp_has(struct bytes stamp, enum earning_answer answer, uint32_t id);

/* Checks the terms and the stamp of a version from another process. */
bool earning_check(const struct version *v);

/* --- points --- */

/* The `amount` of a record's lines on which each rule has earned so far. */
struct earning_used {
    uint32_t rules[2 * EARN_RULES_MAX];
    decimal_t amounts[2 * EARN_RULES_MAX];
    decimal_t rests[2 * EARN_RULES_MAX]; /* the units that have not filled a `per` yet */
    size_t n;
    /* The lines of the order and of all its exchanges. Those of each basis lie within them. */
    const struct record_values *lines;
    size_t n_lines;
    const decimal_t *weights; /* see proto/shares.h */
    decimal_t *shares;        /* of these lines, once a term has needed them; the caller frees it */
    const struct shares_order *sold; /* as for shares_assign */
};

/* The values that terms apply to. Money is in the schema's currency. */
struct earning_basis {
    int32_t day;
    struct bytes stamp; /* empty: terms that ask about the person give nothing */
    struct record_values fields;
    uint32_t charges;                  /* as in struct version */
    const struct record_values *lines; /* in the version's places; one that is gone is empty */
    size_t n_lines;
    struct earning_used *used; /* shared by an order and its exchanges; NULL: it has none */
};
/* The exact sum of the terms of the counter at that place, in 10^-12 points. Lines earn on no more
 * `amount` than the event's goods are worth. Of the terms with levels and those with cards, only
 * the greater sum counts. */
wide_t earning_sum(struct bytes terms, size_t counter, const struct earning_basis *b);
/* The share of the payment that the lines have on which the terms of that place earn. */
decimal_t earning_paid_for(struct bytes terms, size_t place, const struct earning_basis *b);
/* The `amount` without the charges. */
decimal_t earning_goods(const struct earning_basis *b);
/* Rounds such sums down, to at most BOOKING_AMOUNT_MAX. */
int64_t earning_points(wide_t sum);
/* Points of a version without refunds on that day, with its own stamp: for previews. -1: `arena`
 * is full. */
int64_t earning_of_version(const struct version *v, size_t counter, int32_t day,
                           struct arena *arena);

#endif
