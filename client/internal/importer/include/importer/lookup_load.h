/* Imports a file into a look-up table. It reads the file twice: the cluster tries all rows before
 * the first is written. One owner, and one thread at a time.
 *
 * Until lookup_load_rests, call lookup_load_read if lookup_load_must_read, and otherwise give the
 * result of lookup_load_ask to lookup_load_take. Do that after lookup_load_open, and again after
 * lookup_load_begin_writing. */
#ifndef IMPORTER_LOOKUP_LOAD_H
#define IMPORTER_LOOKUP_LOAD_H

#include <base/emit.h>
#include <formats/csv_lookup.h>
#include <importer/lookup_batch.h>
#include <importer/table.h>

enum { LOOKUP_REFUSALS_MAX = 20 };

/*  MEASURING -> [READING <-> SENDING] -> [LISTING <-> REMOVING] -> RESTING    the trial
 *               [LISTING <-> REMOVING] -> [READING <-> SENDING] -> RESTING    the writing
 *
 * In the trial, PROBING may follow SENDING. A writing of several batches ends with AWAITING. */
enum lookup_stage {
    LOOKUP_MEASURING,
    LOOKUP_READING,
    LOOKUP_SENDING,
    LOOKUP_PROBING,
    LOOKUP_LISTING,
    LOOKUP_REMOVING,
    LOOKUP_AWAITING,
    LOOKUP_RESTING
};

/* The cluster's, for the trial or for the writing. */
struct lookup_counts {
    uint64_t added, changed, unchanged, removed, older;
    uint64_t columns; /* those in which a value changes: a bit for each, by its place */
};

/* Zero it to start. The owner only reads it. */
struct lookup_load {
    struct table *file;
    const struct schema_table *into;
    bool replaces, is_writing;
    enum lookup_stage stage;
    /* Not ONEID_OK: it has stopped, for the reason `why`. */
    enum oneid_code failure;
    char why[400];
    /* Of the file. `rows` have different keys; the repeated ones equal one of them. */
    uint64_t rows, repeated, left_out, refused;
    struct lookup_refusal {
        uint64_t line;
        struct complaint why;
    } refusals[LOOKUP_REFUSALS_MAX]; /* the first */
    struct lookup_counts counts;
    /* By the place of a mapped column: the new rows that have no value in it, in the trial. */
    uint64_t new_without[TABLE_COLUMNS_MAX + 1];
    /* Of the trial: the table or its fields have keys, and the file seems to have none of them. */
    bool has_only_new_keys;
    uint64_t version; /* of the copied tables, from which queries see the file */

    /* Private. */
    struct tally keys; /* for each: its first line, and below that a hash of its row */
    uint64_t hash;     /* of all rows */
    struct lookup_batch batch;
    struct tally names; /* that stored orders have in place of a key: the rows with each */
    /* The row of the present line, and its twin under its name. NULL: the batch has it, or none. */
    const Oneid__V1__TableRow *waiting[2];
    uint64_t waiting_line;
    Oneid__V1__TableRow twin;
    Oneid__V1__TableCell *twin_cells[TABLE_COLUMNS_MAX + 1];
    bool has_read_all;
    uint32_t written; /* batches */
    bool is_staged;   /* the cluster has set them aside */
    size_t probed;    /* the column whose gaps are tried, to learn how many are in new rows */
    struct buf gaps;  /* pointers to the rows of the batch that have no value there */
    struct buf packed, cursor;
    uint64_t old_rows;
    int64_t bytes, copied_bytes; /* of all tables, before the file */
    int64_t grown, grown_copied; /* these two, by the file */
};

/* Keeps `file`, which has begun, with a mapping that has `into`. With `replaces`, empty cells clear
 * their values, and the rows that the file lacks are removed. */
void lookup_load_open(struct lookup_load *l, struct table *file, bool replaces);
void lookup_load_close(struct lookup_load *l);

static inline bool lookup_load_rests(const struct lookup_load *l)
{
    return l->stage == LOOKUP_RESTING;
}
static inline bool lookup_load_must_read(const struct lookup_load *l)
{
    return l->stage == LOOKUP_READING;
}
/* Has the trial found nothing wrong, or the writing ended well? */
static inline bool lookup_load_is_good(const struct lookup_load *l)
{
    return lookup_load_rests(l) && l->failure == ONEID_OK && l->refused == 0;
}

/* After a failure: may the table have changed? */
static inline bool lookup_load_may_have_changed(const struct lookup_load *l)
{
    return l->is_writing && (l->has_read_all || (l->written > 0 && !l->is_staged));
}

/* Reads a batch. It may take long. */
void lookup_load_read(struct lookup_load *l);
struct oneid_call *lookup_load_ask(struct lookup_load *l, struct oneid_client *c);
void lookup_load_take(struct lookup_load *l, const struct oneid_result *r);
/* Stops it, as after a failure of its own. */
void lookup_load_fail(struct lookup_load *l, enum oneid_code code, const char *why);
/* After a good trial. The owner has opened and begun `file` anew, with the same bytes. */
void lookup_load_begin_writing(struct lookup_load *l);

/* Into an object that is open. */
void lookup_load_emit(struct emit *e, const struct lookup_load *l);
/* The names of the columns that have a bit in `columns`, as an array. */
void lookup_emit_columns(struct emit *e, const char *key, const struct schema_table *t,
                         uint64_t columns);

#endif
