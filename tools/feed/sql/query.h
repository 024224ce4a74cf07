/* The file of a query, and a page of its answer as rows (docs/internals/sql-rows.md). A row is all
 * lines of the answer that have one key. One thread. */
#ifndef FEED_SQL_QUERY_H
#define FEED_SQL_QUERY_H

#include "birthdays.h"
#include "driver.h"

#include <cluster/schema_version.h>
#include <formats/csv_event.h>
#include <importer/letter_case.h>
#include <oneid/v1/feeds.pb-c.h>
#include <proto/sent_row.h>

enum { QUERY_KEY_BYTES_MAX = 200 };

/* The owner only reads it, and must not move it. */
struct query_file {
    const char *path;
    struct bytes text;
    uint64_t hash;            /* of `text` */
    struct column_query keys; /* the statements, the table, its key, and the limits */

    /* The owner may set these before each page. */
    struct letter_case *spellings; /* of the feed; NULL: all cells keep their case */
    size_t place;                  /* in the feed */
    uint64_t pass;                 /* counts its full passes */
    bool is_scanning;              /* the page is the next one of a full pass */
    struct birthdays birthdays;

    /* query_file_bind sets the rest. */
    struct schema_version *schema; /* NULL: it is not bound */
    struct column_map map;
    struct csv_events *events;
    size_t key_columns[COLUMN_QUERY_KEY_MAX]; /* their places in the answer */
    bool keeps_deleted;                       /* also a look-up table without `deletes` */
    bool is_of_members; /* query_file_rank: the identities of its rows follow them */
    /* The rest is private. */
    bool closes_deleted, has_lines, has_one_join;
    uint64_t map_hash, head_hash;
    struct arena arena;
};

/* Reads the file, and checks all that needs neither the schema nor the answer. Keeps `path`. Close
 * `q` in any case. ERR_CONFIG, ERR_IO. */
enum error_code query_file_open(struct query_file *q, const char *path, struct error *err);
/* Gives the columns of an answer their roles. The answer needs no rows. Keeps `schema`. Call it
 * again for a new schema or other columns. ERR_CONFIG names the alias and the remedy, and leaves
 * the query unbound. */
enum error_code query_file_bind(struct query_file *q, struct schema_version *schema,
                                const struct sql_answer *answer, struct error *err);
/* Call it for each bound query, in the feed's order, with one flag that starts as false. It finds
 * the queries whose deleted rows close members: the first one of members, and all with `closed`. */
void query_file_rank(struct query_file *q, bool *has_members);
bool query_file_has_refunds(const struct query_file *q);
/* ERR_CONFIG: one of the two keeps deleted orders, and the other would take their refunds back; or
 * one has the `total` of a counter that the other changes. An unbound query passes. */
enum error_code query_file_check_pair(const struct query_file *a, const struct query_file *b,
                                      struct error *err);
/* Of the names and types of an answer's columns. */
uint64_t query_hash_head(const struct sql_answer *answer);
/* Accepts a zeroed one. */
void query_file_close(struct query_file *q);

struct query_row {
    struct bytes key; /* the text of each of its columns, as by buf_put_bytes. NULL is empty */
    struct sent_name name;
    uint64_t hash;                 /* of the mapping and the lines, in any order. Never 0 */
    struct csv_row *lines;         /* private */
    const struct csv_event *event; /* private */
    size_t n_lines;                /* of the answer */
    Oneid__V1__FeedFigure *figure; /* as by sql_figure_of */
    bool is_multiplied;            /* a join seems to repeat its lines, so it is refused */
    bool lacks_birthday;           /* its date stands for an unknown one */
    bool differs_in_case;          /* from another row's identity, and no member's row decides */
};

/* Zero it to start. It may be filled again and again. */
struct query_page {
    struct query_row *rows; /* in the order of sent_name_compare */
    size_t n_rows;
    bool keeps_events; /* the owner sets it, if it will read most rows */
    struct arena arena;
};

/* The rows borrow from the answer. ERR_CONFIG: the answer's columns are not those that were bound.
 * Other errors are the cluster's. */
enum error_code query_page_fill(struct query_page *p, struct query_file *q,
                                const struct sql_answer *answer, struct error *err);
/* NULL: the page has no such row. */
const struct query_row *query_page_find(const struct query_page *p, struct sent_name name);
void query_page_close(struct query_page *p);

/* The row as the mapping reads it. The result lives until the query reads its next row. NULL: the
 * row is refused, and `why` has no value of it. */
const struct csv_event *query_row_read(struct query_file *q, const struct query_row *row,
                                       struct complaint *why);
/* Does its `closed` say yes? That is known also if the row is refused. */
bool query_row_is_closed(struct query_file *q, const struct query_row *row);
/* Has the first column of its lines a value? That too is known if the row is refused. */
bool query_row_has_lines(struct query_file *q, const struct query_row *row);
/* Do its own cells say that it does not count: unpaid, void, or without its `time`? A member
 * needs no time. */
bool query_row_is_undone(struct query_file *q, const struct query_row *row);
/* As csv_events_read_strongest. */
const struct oneid_identity *query_row_read_strongest(struct query_file *q,
                                                      const struct query_row *row);
/* As csv_events_read_opt_out. */
const struct oneid_event *query_row_read_opt_out(struct query_file *q, const struct query_row *row);

/* May replace the cell, and set `differs`. The errors are the cluster's. */
enum error_code spellings_take(const struct query_file *q, const struct column *c,
                               struct bytes *cell, bool *differs, struct arena *arena,
                               struct error *err);

#endif
