/* Adds up the rows of an import whose opening balance is withheld
 * (docs/reference/csv-repeats.md#opening-balances). No I/O. */
#ifndef IMPORTER_BALANCES_H
#define IMPORTER_BALANCES_H

#include <cluster/column_map.h>
#include <importer/effects.h>

struct balances_withheld {
    uint64_t line, one_id;
    const char *counter;
    int64_t points;
};

struct balances_counter {
    char name[NAME_MAX_LEN + 1];
    wide_t points;
    struct effects_tally rows;
};

/* Zero it to start. */
struct balances {
    struct buf counters; /* see balances_counters */
};

void balances_withhold(struct balances *all, const struct balances_withheld *w);
/* The counters with withheld balances. */
const struct balances_counter *balances_counters(const struct balances *all, size_t *n);
/* Writes `balances_withheld`, if any, into an object that is open. `emit_line` may be NULL. */
void balances_emit(struct emit *e, const struct balances *all, effects_line_cb emit_line,
                   void *ctx);
void balances_close(struct balances *all);

/* The text to append to a balance's time. A date alone includes that whole day. */
const char *balances_end_of_day(const char *as_of);
/* For the mapping of a file. ERR_USAGE: it has a balance, and `as_of` is NULL. */
enum error_code balances_check_time(const struct column_map *m, const char *as_of,
                                    struct error *err);

#endif
