/* Tests whether oneid has what a query's passes have read (docs/internals/sql-totals.md). A dry
 * pass takes no part. */
#ifndef FEED_SQL_COMPARISON_H
#define FEED_SQL_COMPARISON_H

#include "batch.h"
#include "sync.h"

struct tracker;

/* Zero it to start. */
struct comparison {
    struct query_balances reading;  /* of the full pass under way */
    bool has_kept;                  /* and oneid keeps a deleted row */
    struct tracker_batch samples;   /* orders that are sought among other people's */
    struct query_balances balances; /* of the last full pass */
    bool has_balances;              /* and oneid then had no rows but those */
    bool has_excess;                /* oneid then had more */
};

/* A full pass calls these in this order. It makes steps once it has sent all differences. */
void comparison_begin(struct tracker *t);
void comparison_take_row(struct tracker *t, const struct query_row *row);
bool comparison_has_steps(const struct tracker *t);
enum error_code comparison_step(struct tracker *t, struct error *err);
void comparison_end(struct tracker *t);

/* For each row that any pass has given to the procedure. */
void comparison_take_outcome(struct tracker *t, const struct sync_row *r);
void comparison_close(struct comparison *c);

#endif
