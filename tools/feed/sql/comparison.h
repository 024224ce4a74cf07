/* Tests whether oneid has what a query's passes have read (docs/internals/sql-totals.md). A dry
 * pass takes no part. */
#ifndef FEED_SQL_COMPARISON_H
#define FEED_SQL_COMPARISON_H

#include "batch.h"
#include "sync.h"

#include <client/sent_rows.h>

struct tracker;

/* Zero it to start. */
struct comparison {
    bool must_repair; /* the worker sets it: the next pass resends the members that differ */
    msec_t whole_ms;  /* when it last began to read all rows back; monotonic */
    /* Of the full pass under way: */
    bool is_whole, repairs;
    uint64_t n_scanned, n_changed, wide_surveys;
    struct sent_scan scan;
    struct tracker_batch picked, resent; /* rows that are read back */
};

/* Is a full pass due, whatever the schedule says? */
bool comparison_lacks_pass(const struct tracker *t);
/* A full pass calls these in this order. It makes steps once it has sent all differences. */
void comparison_begin(struct tracker *t);
bool comparison_has_steps(const struct tracker *t);
enum error_code comparison_step(struct tracker *t, struct error *err);
void comparison_end(struct tracker *t);

/* For each row that any pass has given to the procedure. */
void comparison_take_outcome(struct tracker *t, const struct sync_row *r);
void comparison_close(struct comparison *c);

#endif
