/* The input of `import --map` and `--guess`: a table, its mapping, and its rows as events. */
#ifndef CTL_TABLE_H
#define CTL_TABLE_H

#include "input.h"
#include "sequel.h"
#include "session.h"
#include "tally.h"

#include <cluster/schema_version.h>
#include <formats/csv_event.h>

/* Zero it to start. */
struct table {
    struct input *input;
    uint64_t taken; /* bytes read */
    bool at_end;
    struct schema_version *schema; /* of the running cluster */
    struct csv *csv;
    struct csv_row head;
    struct column_map map;
    struct csv_events *events;
    struct tally tally;
    uint64_t map_hash, salt; /* of the message ids of rows that only set values */
    msec_t corrected_ms;     /* the `updated` of all records with --correct; else 0 */
    /* Of the current row. */
    char message_id[48];
    struct buf traits, sets, fields; /* struct oneid_value */
};

/* A row, as it is sent. */
struct table_event {
    struct oneid_event event; /* with a message id */
    struct sequel_plan sequel;
    const struct complaint *left_out;       /* the cells that event.ignored stands for */
    bool is_unpaid;                         /* nothing is sent */
    bool is_record, is_refund, has_unsplit; /* as in struct csv_event */
};

/* Reads the head and loads or guesses the mapping. Shows a guess and a preview, and asks. Returns
 * the exit status after reporting a problem. `in` stays the caller's. */
int table_open(struct table *t, const struct options *o, struct session *s, struct input *in);
void table_close(struct table *t);
/* Reads once, waiting if there is nothing. */
enum error_code table_fill(struct table *t, struct error *err);
/* With CSV_ROW, `out` borrows until the next call or table_fill. */
enum csv_status table_next(struct table *t, struct csv_row *row, struct table_event *out,
                           struct complaint *why);

/* Only for table.c and table_preview.c. `may_wait`: see csv_events_next. */
enum csv_status table_read(struct table *t, bool may_wait, struct csv_row *row,
                           const struct csv_event **event, struct complaint *why);
/* Prints the first rows, and later ones that would be refused. Then it rewinds. */
void table_preview(struct table *t);

#endif
