/* The parts of an envelope's reader: a message's frame, and the cells of its rows. */
#ifndef FORMATS_ENVELOPE_INTERNAL_H
#define FORMATS_ENVELOPE_INTERNAL_H

#include "document.h"

#include <formats/envelope.h>
#include <formats/envelope_monitor.h>

/* --- envelope_frame.c --- */

/* A message, whatever its format. */
struct envelope_frame {
    enum envelope_format format;
    struct document document;
    enum envelope_skip skip;      /* ENVELOPE_SKIPS: it is not skipped */
    const char *problem;          /* NULL, or why it is refused if its table is read */
    const char *database, *table; /* may be NULL */
    enum envelope_op op;
    bool is_flattened; /* see envelope_cells_unflatten */
    msec_t time_ms;
    size_t n_rows;
    const struct tree *rows;     /* objects; of a delete, the old rows */
    const struct tree *old;      /* of an update: as many, with the changed columns; may be NULL */
    const struct tree *types;    /* Debezium's list of fields; may be NULL */
    const struct tree *primary;  /* Canal's list of the primary key's columns; may be NULL */
    const struct tree *declared; /* Canal's object with a key for each column; may be NULL */
};

/* False: it is no JSON object. */
bool envelope_frame_read(struct envelope_frame *f, enum envelope_format format, struct arena *arena,
                         struct bytes text, struct complaint *why);

/* Hashes of its table, and never 0. The shards of a table have one stem: they differ only in
 * digits. */
uint64_t envelope_frame_table(const struct envelope_frame *f);
uint64_t envelope_frame_stem(const struct envelope_frame *f);

/* --- envelope_ddl.c --- */

/* `table` NULL: all tables of the database. */
typedef bool (*envelope_ddl_cb)(void *ctx, const char *database, const char *table);
/* Does the message's statement drop or rename a wanted table? */
bool envelope_ddl_ends(const struct envelope_frame *f, envelope_ddl_cb is_wanted, void *ctx);

/* --- envelope_monitor.c: each does nothing if `m` is NULL --- */

/* Once for each message, before its time is used. It may raise `f->time_ms`. */
void envelope_monitor_take(struct envelope_monitor *m, struct envelope_frame *f, struct bytes text,
                           uint64_t line, bool is_mapped);
/* For each row of that message that is not skipped. Sets its time. `is_sharded`: its mapping may
 * read other tables too. CSV_FAILED: the reading must stop here. */
enum csv_status envelope_monitor_check(struct envelope_monitor *m, const struct envelope_frame *f,
                                       struct csv_events *e, const struct csv_row *row,
                                       bool is_sharded, msec_t *time_ms, struct complaint *why);
/* The same for a row of the items, which has no made cells. `item`: a hash of its key. */
enum csv_status envelope_monitor_check_item(struct envelope_monitor *m,
                                            const struct envelope_frame *f,
                                            const struct column_map *map, uint64_t item,
                                            msec_t *time_ms, struct complaint *why);
void envelope_monitor_rewind(struct envelope_monitor *m);

/* --- envelope_labels.c --- */

/* A column's use in the mapping. */
struct envelope_column {
    const struct column *mapped; /* itself, or a joined one; may be NULL */
    const char *separators;      /* NULL unless it is read as a list */
    bool is_name; /* of a person, a record or a message: another text would count again */
    bool is_unscaled_money;
    bool keeps_number, keeps_id; /* the mapping accepts `enum_number`, or `encoded_id` */
    enum column_sql_type type;
};

enum envelope_labels {
    ENVELOPE_LABELS_NONE, /* it is no ENUM or SET, or the mapping names its numbers */
    ENVELOPE_LABELS_FOUND,
    ENVELOPE_LABELS_UNSURE, /* the number stays, and may be misread */
    ENVELOPE_LABELS_TOO_FEW
};

/* `type`: from Canal's `mysqlType`. If they are found, `out` has only the labels. */
enum envelope_labels envelope_labels_read(const struct envelope_column *c, struct bytes type,
                                          const char *cell, struct buf *out);
/* Adds an element to a list. Without `separators`, it writes a comma, as MySQL does. */
void envelope_labels_append(struct buf *out, struct bytes label, const char *separators);

/* --- envelope_cells.c --- */

enum envelope_use {
    ENVELOPE_UNUSED,
    ENVELOPE_AS_TEXT,
    ENVELOPE_AS_NUMBER,
    ENVELOPE_AS_TIME,
    ENVELOPE_AS_INSTANT, /* a time among the mapping's `instants` */
};

/* The columns of a table. Zero it to start. */
struct envelope_head {
    char *texts[COLUMNS_MAX];
    struct bytes names[COLUMNS_MAX]; /* the same, as the cells of a head */
    enum envelope_use uses[COLUMNS_MAX];
    struct envelope_column columns[COLUMNS_MAX];
    bool is_date[COLUMNS_MAX]; /* of a date trait */
    bool is_assumed_local[COLUMNS_MAX];
    size_t n;
    bool is_mapped;    /* otherwise the names suggest the uses */
    bool is_exploring; /* see envelope_explore */
    bool has_inner;    /* a used name has a dot */
    struct buf scratch, labels;
};

/* ERR_CONFIG. */
enum error_code envelope_head_map(struct envelope_head *h, const struct column_map *map,
                                  struct error *err);
void envelope_head_close(struct envelope_head *h);
/* Debezium's transform ExtractNewRecordState marks a plain row as deleted, or as a snapshot's. */
void envelope_cells_unflatten(const struct envelope_head *h, struct envelope_frame *frame);
/* Reads row `i`, as it is or as it was, into the arena of the frame's document. */
enum csv_status envelope_cells_read(struct envelope_head *h, struct envelope_frame *frame, size_t i,
                                    bool is_old, struct csv_row *row, struct complaint *why);

#endif
