/* The distinct aggregates that saved definitions read, copied out of their trees. */
#ifndef SEGMENT_INDEX_KEPT_LIST_H
#define SEGMENT_INDEX_KEPT_LIST_H

#include "fold.h"

#include <pthread.h>

/* The texts that a condition on an enum looks for, sorted. */
struct kept_labels {
    struct bytes *texts;
    size_t n;
    uint8_t place; /* of the field in a tuple */
    bool negate;
    const struct expr_where *where; /* in place of `texts`, if it is not where_is_plain */
};

struct kept {
    struct fold fold; /* with today's days, and without a filter */
    uint32_t event;   /* its place in the schema */
    bool is_usable;   /* today, its period is valid and it reads rows */
    struct kept_labels *labels;
    size_t n_labels;
    const struct lookup *tables; /* the core's */
    struct measure_events events;
    uint64_t hash; /* kept_hash of `events` */
    struct period_day at;
    pthread_mutex_t lock; /* of a query that makes one of its chunks fresh */
};

/* The latest rows of one event and chunk. Each aggregate takes them when it is read, and all do
 * when there is no more room: many rows for one column cost far less than one row for many. */
struct kept_backlog {
    uint8_t *rows; /* each a day and a struct metric_row, cut off after its sums */
    uint32_t n;
    uint64_t end; /* counts all rows so far */
    bool is_used; /* an aggregate may need the rows; atomic */
};

struct kept_list {
    struct kept *items;
    uint32_t n;
    struct arena arena;
    struct mem mem;
    uint32_t steps; /* nodes walked */

    /* The rest belongs to kept.c. */
    struct kept_chunk **chunks;    /* `n` for each chunk; NULL: never read. Atomic */
    struct kept_backlog *backlogs; /* `n_events` for each chunk */
    uint32_t n_chunks, n_events;
    size_t value_bytes; /* of the chunks and backlogs; atomic */
    bool is_for_watches;
};

struct kept_list *kept_list_new(void);
/* It must have no chunks. Accepts NULL. */
void kept_list_free(struct kept_list *l);
/* Each leaves out what the list has, and what is beyond INDEX_KEPT_MAX. */
void kept_list_add(struct kept_list *l, const struct measure_events *e, struct period_day at);
void kept_list_add_expr(struct kept_list *l, const struct expr *e);
void kept_list_add_measure(struct kept_list *l, const struct measure *m);
/* Its place, or `n`. */
uint32_t kept_list_find(const struct kept_list *l, const struct measure_events *e,
                        struct period_day at);

/* Are they the same but for their periods? */
bool kept_is_like(const struct kept *k, const struct measure_events *e);
/* Equal for aggregates that are alike, and seldom for those that ask for other texts. */
uint64_t kept_hash(const struct measure_events *e);
/* Resolves the fields in the event's metric. False: it has no such fields. */
bool kept_bind(struct kept_list *l, struct kept *k, const struct metric *x,
               const struct lookup *tables);
/* Has a bound one read this version from now on. */
void kept_use_tables(struct kept *k, const struct lookup *tables);
/* Does a row meet the conditions on enums, and the others? */
bool kept_takes_combo(const struct kept *k, const struct metric_row *row);
bool kept_takes_numbers(const struct kept *k, const struct metric_row *row);

#endif
