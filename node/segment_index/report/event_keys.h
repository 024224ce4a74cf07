/* The keys of a report over events, compiled for one query. Each term knows the one number of a row
 * that decides its value, if there is one, so that event_groups.c can keep its values in a table.
 */
#ifndef SEGMENT_INDEX_EVENT_KEYS_H
#define SEGMENT_INDEX_EVENT_KEYS_H

#include "formula.h"
#include "metric.h"

#include <segment/report_cells.h>
#include <segment/value.h>

enum { EVENT_PARTS_MAX = 32 };

enum event_input_kind {
    EVENT_INPUT_NONE,
    EVENT_INPUT_DAY,
    EVENT_INPUT_FIELD,  /* the value at `place` in the row's tuple */
    EVENT_INPUT_MEMBER, /* the member's measure `place` */
    EVENT_INPUT_GAP,    /* `day` less the member's measure `place`; both are whole */
    EVENT_INPUT_SEVERAL,
};

struct event_input {
    enum event_input_kind kind;
    uint8_t place;
    const struct event_term *day; /* with EVENT_INPUT_DAY */
    /* With EVENT_INPUT_FIELD: the value is translated to that of this enum column. May be NULL. */
    const struct joined *column;
};

/* A measure, or else a condition, or else no value. One without operands is its input. */
struct event_term {
    const struct measure *measure;
    const struct expr *condition;
    struct event_input input;
    const struct joined *joined; /* of a MEASURE_JOIN. If it has `keys`, it needs no operand */
    const struct event_term **operands; /* of a case: condition and result in turn */
    struct measure_value *values;       /* scratch, one for each operand */
    size_t n_operands;
};

/* Set the first four fields, and zero the rest. */
struct event_keys {
    const struct report *report;
    const struct metric *metric;
    int32_t today;
    struct arena *arena;
    const struct event_term *terms[REPORT_KEYS_MAX];
    /* For the terms that are a table's columns: the key that is joined, unless it is a field. */
    const struct event_term *join_keys[REPORT_KEYS_MAX];
    struct join_reader joins[REPORT_KEYS_MAX]; /* zeroed for the other terms */
    struct table_versions tables;
    const struct event_term *day; /* EVENT.day, which all its uses share */
    uint32_t n_terms;             /* in all keys */
    /* Tells a walk-in, if a key reads the member and none is `walk_in`; else NULL. */
    const struct event_term *walk_in;
    bool reads_member[REPORT_KEYS_MAX];
    bool names_walk_in;
    uint32_t n_member_terms;
    bool lacks_field; /* the index has another schema than the report */
    /* The different measures of the member. */
    const struct measure *measures[EVENT_PARTS_MAX];
    struct values *values[EVENT_PARTS_MAX]; /* of the present chunk */
    size_t n_measures;
    struct formulas *formulas; /* NULL: there are none */
};

/* All that a key can read of a row. */
struct event_row {
    int32_t day;
    uint16_t low;
    uint32_t combos[METRIC_SIDES];
};

/* The errors of formulas_compile, and ERR_TOO_LARGE. */
enum error_code event_keys_compile(struct event_keys *k, const struct core *c,
                                   const struct index_query *q, struct error *err);
/* Sets ERR_TOO_LARGE for more than EVENT_PARTS_MAX. */
enum error_code event_keys_refuse_parts(struct error *err);
/* Sets the values of a chunk's walk-ins. They have none but the key `walk_in`. */
void event_keys_take_walk_ins(struct event_keys *k, const uint64_t *walk_ins);
/* Too slow for each row. Texts borrow from the index or the report. */
struct measure_value event_keys_evaluate(const struct event_keys *k, const struct event_term *t,
                                         struct event_row row);

#endif
