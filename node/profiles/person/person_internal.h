/* Shared by the files of the evaluator for one person. */
#ifndef PROFILES_PERSON_INTERNAL_H
#define PROFILES_PERSON_INTERNAL_H

#include "person.h"

/* An index_op that sets something. Of INDEX_LOT and INDEX_PENDING, `second` is the day. */
struct person_fact {
    const struct person_fact *next;
    enum index_op_kind kind;
    name_id name, field;
    struct bytes text;
    int64_t number, second;
};

/* An index_event, with only the fields of its event. */
struct person_row {
    const struct person_row *next;
    int32_t day, count;
    int64_t second;   /* 0: bulk, a sum of unknown events */
    uint32_t present; /* a bit for each field */
    uint32_t tag;     /* as in struct index_event */
    union {
        struct bytes text;
        int64_t sum;
    } fields[];
};

struct person_rows {
    struct person_rows *next;
    const struct schema_event *event;
    const struct person_row *first;
    size_t n;
};

/* The question that a remembered value answers. It has no padding. */
struct person_key {
    const void *subject, *field;
    int64_t kind, from, to;
};
struct person_memo;

enum { PERSON_FACT_LISTS = 64, PERSON_MEMO_LISTS = 128 };

struct person {
    struct machine *m;
    const struct profile *profile;
    struct moment moment;
    struct arena arena;
    const struct person_bounds *bounds;
    bool is_past, has_facts, has_rows, has_too_many_rows;
    int32_t last_day; /* of the events that count, if it `is_past` */
    struct {
        name_id event; /* 0: none is cut */
        int32_t day;
        int64_t second;
    } cut; /* see person_open_at_event */
    uint64_t steps, bytes_read;
    struct error err; /* the first of this evaluation. Results after it mean nothing */
    const struct person_fact *facts[PERSON_FACT_LISTS]; /* by a hash of kind and name */
    struct person_rows *rows;
    const struct person_memo *memos[PERSON_MEMO_LISTS];
};

/* --- person_data.c --- */

/* Counts work. False: the evaluation has failed, perhaps just now. */
bool person_spend(struct person *p, uint64_t steps);
/* The next fact of the same kind and name; NULL: there is no more. Tags and channels have name 0.
 */
const struct person_fact *person_first(struct person *p, enum index_op_kind kind, name_id name);
const struct person_fact *person_next(struct person *p, const struct person_fact *f);
/* Empty after a failure. */
struct person_rows person_rows_of(struct person *p, const struct schema_event *event);

/* NULL: the question is new. */
const struct measure_value *person_recall(const struct person *p, const struct person_key *key);
/* Does nothing after a failure. */
void person_remember(struct person *p, const struct person_key *key, struct measure_value v);

/* The texts that a list in an expression matches, sorted. */
struct labels {
    const struct bytes *texts;
    size_t n;
};
/* `texts` are sorted. As in the index, a label also matches its trimmed form. */
struct labels labels_of(struct person *p, const struct bytes *texts, size_t n);
bool labels_have(struct labels l, struct bytes text);

/* --- person_events.c --- */

/* `type` is the measure's, and `column` its place for errors. */
struct measure_value person_fold(struct person *p, const struct measure_events *e,
                                 enum measure_type type, const struct moment *at, uint32_t column);
/* With PERIOD_OWN, given the values of its operands. */
struct measure_value person_fold_own(struct person *p, const struct measure *m,
                                     const struct measure_value *ends, const struct moment *at);

#endif
