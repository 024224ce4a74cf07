/* The rows of tables that earning rules and coupons test when an event arrives. A router's copy has
 * only some columns, and may be a moment old. So it notes what the tests of one event have lacked,
 * and the router fetches that (router/core/table_sync.h). No I/O, and one thread. */
#ifndef PROTO_JUDGED_ROWS_H
#define PROTO_JUDGED_ROWS_H

#include <lookup/lookup.h>

struct judged_column {
    name_id table, column;
};

/* Zero it to start. */
struct judged_rows {
    const struct lookup *copy;
    struct judged_column *columns; /* all that have been wanted; the copy has the first `n_held` */
    size_t n_columns, n_held, capacity;
    /* Of the present event: */
    bool doubts_all, doubts_missing; /* such values should come from a newer copy */
    bool lacks_column;               /* so the tests' results mean nothing */
    bool lacks_value;                /* of a key that the event has */
    bool is_unsure;                  /* it lacks a column, or has read a value that it doubts */
};

void judged_rows_close(struct judged_rows *r);
/* True: the copy has the column already. */
bool judged_rows_want(struct judged_rows *r, const struct schema_column *column);
/* Wants the columns that the schema's rules and coupons test. */
void judged_rows_want_schema(struct judged_rows *r, const struct schema *s);
/* `r` may be NULL, and `key` empty; neither has a value. */
struct lookup_cell judged_rows_read(struct judged_rows *r, const struct schema_column *column,
                                    struct bytes key);

#endif
