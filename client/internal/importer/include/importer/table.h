/* A table to import, its mapping, and its rows as events. One owner, and one thread at a time.
 *
 * Open it, give it a mapping by table_guess or table_take_map, and call table_begin. */
#ifndef IMPORTER_TABLE_H
#define IMPORTER_TABLE_H

#include <cluster/schema_version.h>
#include <formats/csv_event.h>
#include <formats/csv_join.h>
#include <formats/envelope.h>
#include <formats/unpack.h>
#include <importer/expected.h>
#include <importer/letter_case.h>
#include <importer/sequel.h>
#include <importer/tally.h>

enum { TABLE_MAP_MAX = 1024 * 1024 }; /* bytes of a mapping */
enum { TABLE_SAMPLE = 1024 * 1024 };  /* bytes that a guess or a preview reads ahead */

/* Of an input that pauses: its read gives ERR_TIMEOUT, and table_fill takes that for no error. */
struct table_pause {
    bool is_on;             /* nothing has been read since the last one */
    bool is_idle;           /* and no sample was being drawn then: an order may go early */
    char obstacle[256];     /* why the rows wait all the same; may be "" */
    const char *unseen_key; /* a mapped key that the first JSON rows lack, or NULL */
    /* Of the last order that went early. */
    uint64_t line, count; /* `count`: of its message id; 0: it has none yet */
    size_t n_rows;
    bool is_original;
};

/* A partition or a file of messages. Zero it to start. */
struct table_stream {
    const char *name; /* NULL: a file */
    uint64_t offset;  /* with a row's line, the position of its message */
    msec_t time_ms;   /* for messages without a time; 0: none */
    /* See stamp_values in change.c. */
    uint64_t lap;
    int64_t lap_second, last_second;
};

/* Zero it to start. */
struct table {
    struct unpack *input;
    uint64_t taken; /* bytes read */
    bool at_end, is_converted;
    /* The caller may set these three before table_begin. With `items` or `sorts`, that reads all
     * input, which must not pause, and the table must not move. */
    struct expected expected;
    struct unpack *items;  /* of the mapping's `items`; it stays the caller's */
    bool sorts;            /* an order's rows need not follow each other */
    struct csv_join *join; /* these two are NULL without `items` or `sorts` */
    struct joiner *joiner;
    bool is_guessed;                 /* the caller may set it if the mapping was just guessed */
    struct schema_version *schema;   /* of the running cluster */
    struct bytes known;              /* the caller may lend it to a guess; see csv_guess */
    struct bytes labels;             /* likewise, and to a first pass; see csv_sample_tell */
    const struct csv_past *past;     /* likewise, and to a look-up table's trial; may be NULL */
    struct letter_case *letter_case; /* the caller may lend it at any time */
    bool is_restricted;              /* the caller may set it; see csv_sample_tell */
    bool earns_again;                /* equal orders get today's earning rules */
    const char *as_of; /* the caller may lend it: the time of balances, and a record's `updated` */
    /* If the lines are messages, the caller lends both before table_open. */
    struct envelope *envelope;
    struct table_stream *stream;
    const char *pattern; /* of an export's table, for `message_ids`; the caller may lend it */
    /* The caller sets it if the file is for that look-up table (importer/lookup_load.h). */
    const struct schema_table *into;
    bool is_of_feed; /* its mapping may have any `into` */
    struct csv *csv;
    struct csv_row head; /* `cells` NULL: not found yet */
    struct column_map map;
    struct csv_events *events;
    struct tally tally;
    /* The worth of each member's best grant so far. It outlives reconcile_reread, and the caller
     * may move it here from the table of a first pass. */
    struct tally best_levels;
    struct table_pause pause;
    struct reconcile
        *reconcile;          /* sees each row that is read; may be NULL (importer/reconcile.h) */
    uint64_t map_hash, salt; /* of the message ids of rows that only set values */
    uint64_t run;            /* differs with each reading of the file */
    msec_t begun_ms;         /* the `updated` of changes without any time */
    msec_t corrected_ms;     /* the `updated` of all records with --correct; else 0 */
    /* Of the current row. */
    bool was_read; /* it has reached csv_events_read */
    char message_id[MESSAGE_ID_MAX + 1], time[24];
    struct buf traits, sets, fields; /* struct oneid_value */
    struct buf tags, current;        /* of an account that opens */
    struct arena arena;
};

/* A row, as it is sent. */
enum table_account {
    TABLE_ACCOUNT_IS_NEW = 1,   /* a feed's insert of an account */
    TABLE_ACCOUNT_MAY_CLOSE = 2 /* its tag `closed` comes from that role, and is not the shop's */
};

struct table_event {
    struct oneid_event event; /* with a message id */
    struct sequel_plan sequel;
    const struct complaint *left_out; /* the cells that event.ignored stands for */
    bool is_unpaid;                   /* the row itself is not sent */
    bool is_record, is_refund, is_left_out, has_unsplit; /* as in struct csv_event */
    const struct oneid_identity *had;                    /* as in struct csv_row */
    size_t n_had;
    bool is_update;  /* of a member, with its old row */
    uint8_t account; /* of enum table_account; the same for all rows of a message */
    /* Only after a pause. An early order is to be sent, not noted: it comes again when it is whole.
     * It then `was_begun`, also with CSV_REFUSED; if it `was_sent`, it is only to be noted. */
    bool is_early, was_begun, was_sent;
    const struct csv_lookup *lookups; /* as in struct csv_event */
    size_t n_lookups;
    bool is_lookup; /* the mapping has `into`, so `event` is empty */
};

/* Is ENVELOPE_CLOSED among the tags? */
bool table_has_closed(const struct oneid_str *tags, size_t n);

/* `input` stays the caller's. `is_converted`: its plan names an encoding. Keeps `schema`. Call
 * table_close in any case. */
enum error_code table_open(struct table *t, struct unpack *input, bool is_converted,
                           struct schema_version *schema, struct error *err);
/* For a caller that reads `csv` itself, without a mapping. */
enum error_code table_find_head(struct table *t, csv_name_cb is_known, const void *ctx,
                                struct error *err);
/* Finds the head, and appends the text of a mapping to `text`. The rest is as in csv_guess. The
 * mapping is not taken yet. */
enum error_code table_guess(struct table *t, struct buf *text, const char **notes,
                            char problem[CSV_PROBLEM_MAX], struct error *err);
/* The same, but all rows decide. It uses them up: to read them, open the input and a table anew. */
enum error_code table_guess_whole(struct table *t, struct buf *text, const char **notes,
                                  char problem[CSV_PROBLEM_MAX], struct error *err);
/* `name` stands for the mapping in errors. Finds the head, unless a guess has; with `for_preview`
 * it reads as far ahead as a guess. ERR_CONFIG: the mapping is wrong. */
enum error_code table_take_map(struct table *t, const char *name, struct bytes text,
                               bool for_preview, struct error *err);
/* `corrects`: the rows replace what their orders are. ERR_CONFIG: the mapping does not fit the
 * head. ERR_USAGE: it does not go with `corrects` or `as_of`.
 */
enum error_code table_begin(struct table *t, bool corrects, struct error *err);
/* Goes back to the first of the rows that it has in memory, or has joined. */
void table_rewind(struct table *t);
void table_close(struct table *t);
/* Was the cell left out because another row has a better level? */
bool table_is_worse_level(const struct complaint *c);
/* Reads once, waiting if there is nothing. */
enum error_code table_fill(struct table *t, struct error *err);
/* Does the head or the encoding wait for more input? */
bool table_is_sampling(const struct table *t);
/* Might a pause of the input release rows? The table may be closed. */
bool table_awaits_pause(const struct table *t);
/* With CSV_ROW, `out` borrows until the next call or table_fill. If the row is refused or unpaid,
 * `out->sequel.is_opt_out` says that its event is to be sent all the same. */
enum csv_status table_next(struct table *t, struct csv_row *row, struct table_event *out,
                           struct complaint *why);

/* Only for this folder. `may_wait`: see csv_events_next. */
enum csv_status table_read(struct table *t, bool may_wait, struct csv_row *row,
                           const struct csv_event **event, struct complaint *why);
/* Likewise: the second half of table_next. */
enum csv_status table_make_event(struct table *t, const struct csv_row *row,
                                 const struct csv_event *e, bool is_early, struct table_event *out,
                                 struct complaint *why);

#endif
