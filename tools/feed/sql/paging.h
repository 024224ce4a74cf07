/* The statements of one query: the keys of its `table`, its rows by key, and its `changed`. Calls
 * block, and have the errors of sql_query. One thread.
 *
 * A key is the texts of its columns, each packed with buf_put_bytes. */
#ifndef FEED_SQL_PAGING_H
#define FEED_SQL_PAGING_H

#include "driver.h"

#include <cluster/column_map.h>

enum {
    PAGING_KEYS = 500,
    PAGING_KEY_COLUMNS_MAX = COLUMN_QUERY_KEY_MAX,
    PAGING_CHANGED_MAX = 100000
};

/* Zero it to start. */
struct key_list {
    struct bytes *keys;
    size_t n, cap;
    struct arena arena;
};

/* Copies the key. */
void key_list_add(struct key_list *l, struct bytes key);
/* Sorts the keys, and keeps each once. */
void key_list_unique(struct key_list *l);
void key_list_reset(struct key_list *l);
void key_list_free(struct key_list *l);

/* All queries of a feed share it. */
struct paging_database {
    struct sql_connection *connection;
    enum database_kind kind;
    bool is_up;       /* the last statement has reached it */
    usec_t rested_us; /* by then, on the monotonic clock, it has rested as long as it has worked */
};

/* The owner zeroes it, and sets the members down to `zone`. */
struct paging {
    struct paging_database *database;
    const char *query, *table;
    const char *changed; /* NULL: none */
    const char *key[PAGING_KEY_COLUMNS_MAX];
    size_t n_key;
    const char *zone;

    struct sql_answer shape; /* the query's columns, after paging_describe */
    size_t key_columns[PAGING_KEY_COLUMNS_MAX];
    struct sql_answer table_shape; /* the key's columns in `table` */
    struct buf statement;
    struct buf narrowed;    /* the query with the `:keys` that the feed adds. Empty: it adds none */
    bool is_misplaced;      /* the query's own `:keys` changes its rows */
    char scan[480];         /* tells of large tables that are scanned, with the remedy; or "" */
    struct key_list sample; /* of this pass's keys, in random order; `:keys` is checked with it */
    uint64_t n_offered, n_passes; /* keys that `sample` was drawn from; first pages */
};

/* Sets those members from a file. Keeps all. `zone` is the cluster's. */
void paging_init(struct paging *p, struct paging_database *database,
                 const struct column_query *keys, const char *zone);
/* Learns the columns of the query and the table, without reading a row. Call it first, and again
 * after an error. ERR_SYNTAX: a key's column is missing, or cannot be one. */
enum error_code paging_describe(struct paging *p, struct error *err);
/* Replaces `keys` with the table's next ones after `last`, which it moves. `last` is empty at the
 * start. Only an empty page ends the table. The first page also sets `scan`.
 * ERR_SYNTAX: pages would not give the query's rows. ERR_CONFLICT: the replica is behind. */
enum error_code paging_next_keys(struct paging *p, struct buf *last, struct key_list *keys,
                                 struct error *err);
/* Does the table have a row with NULL in a key's column? No page has such a row. */
enum error_code paging_find_null(struct paging *p, bool *has_null, struct error *err);
/* Runs the query for these keys, of which there is at least one. */
enum error_code paging_read(struct paging *p, const struct bytes *keys, size_t n,
                            struct sql_answer *answer, struct error *err);
/* The same without the conditions of the outermost WHERE. If there are none, or they may join
 * tables, it leaves `answer` alone. */
enum error_code paging_read_unfiltered(const struct paging *p, const struct bytes *keys, size_t n,
                                       struct sql_answer *answer, struct error *err);
/* May fewer keys succeed after this error of paging_read? */
bool paging_may_halve(enum error_code code);

/* Replaces `key` with that in a row's first columns. False: one of them is NULL. */
bool paging_key_of(const struct paging *p, const struct sql_answer *a, size_t row, struct buf *key);

void paging_close(struct paging *p);

#endif
