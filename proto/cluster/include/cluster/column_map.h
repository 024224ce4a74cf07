/* The mapping file of `oneidctl import --map`: the meaning of a table's columns (docs/csv.md). */
#ifndef CLUSTER_COLUMN_MAP_H
#define CLUSTER_COLUMN_MAP_H

#include <base/error.h>
#include <cluster/schema.h>

enum { COLUMNS_MAX = 1024, COLUMN_NAME_MAX = 200, COLUMN_VALUES_MAX = 10000, COLUMN_PARTS_MAX = 8 };
enum { COLUMN_CURRENT_MAX = 8, COLUMN_MATCH_MAX = 4 };

enum column_role {
    COLUMN_SKIP,
    COLUMN_ID,
    COLUMN_TRAIT,
    COLUMN_BALANCE, /* a counter's total */
    COLUMN_ADD,     /* a counter's change */
    COLUMN_SPEND,   /* points that were spent */
    COLUMN_TAG,     /* yes or no */
    COLUMN_LINE,    /* a field of the event's lines */
    COLUMN_FIELD,
    COLUMN_TAGS,
    COLUMN_EVENT,
    COLUMN_TIME,
    COLUMN_MESSAGE_ID,
    COLUMN_SOURCE,
    COLUMN_CURRENCY,
    COLUMN_LINE_DISCOUNT,
    COLUMN_UPDATED,
    COLUMN_VOID, /* its target may list the words that cancel */
    COLUMN_REFUND,
    COLUMN_REFUNDED,      /* the sum of the order's refunds so far */
    COLUMN_REFUND_OF,     /* the sale that a return names */
    COLUMN_REFUND_AMOUNT, /* the `amount` of a refund's row */
    COLUMN_LINE_REFUNDED, /* the sum of a line's refunds so far */
    COLUMN_AFTER_REFUNDS, /* what they have left of the order; 0: it has none */
    COLUMN_EXCHANGE,
    COLUMN_COUPONS, /* the numbers that the order has used */
    COLUMN_PAID_TIME,
    COLUMN_REFUND_TIME,
    COLUMN_SEQ,
    COLUMN_LAST_DAY, /* of the row's points */
    COLUMN_CONSENT,
    COLUMN_CONSENT_AT,
    COLUMN_OPTOUT,
    COLUMN_CALENDAR, /* of a date trait */
    COLUMN_GRANT,    /* `level` or `until` */
    /* These need a look-up table in the schema. The last three go only with `into`. */
    COLUMN_NAME_OF, /* its target is the role of the column with the keys */
    COLUMN_CELL,    /* `column` */
    COLUMN_KEY,
    COLUMN_NAME
};
enum { COLUMN_ROLES = COLUMN_NAME + 1 };

/* Is it a moment in the life of an event? */
static inline bool column_role_is_time(enum column_role role)
{
    return role == COLUMN_TIME || role == COLUMN_UPDATED || role == COLUMN_PAID_TIME ||
           role == COLUMN_REFUND_TIME;
}

static inline bool column_role_is_of_consent(enum column_role role)
{
    return role == COLUMN_CONSENT || role == COLUMN_CONSENT_AT || role == COLUMN_OPTOUT;
}

/* What a status or a type says of its row. Of the first four, a later one overrules an earlier. */
enum column_reading {
    READING_STANDS, /* also a refund that was made */
    READING_UNPAID, /* also a refund that was not made */
    READING_VOID,   /* also a refund that was withdrawn */
    READING_LEAVE_OUT,
    READING_REFUND,
    READING_KNOWN, /* only in `values`: the usual words decide */
    READING_TEXT   /* only in `values`: it is a translation */
};

/* An entry of `values`. Both texts end with a zero byte. */
struct column_value {
    struct bytes cell, to;
    enum column_reading reading;
    bool is_exchange; /* READING_REFUND, written as `exchange` */
    bool is_refunded; /* READING_STANDS, written as `refunded`: the line was paid back */
};

/* An entry of `formats`: whether a workbook's 124 with the format "VIP"000000 gives 124 or
 * VIP000124. By default it is shown. */
enum column_format { COLUMN_FORMAT_DEFAULT, COLUMN_FORMAT_PLAIN, COLUMN_FORMAT_SHOWN };

struct schema_column; /* cluster/tables.h */

struct column {
    const char *name; /* in the head line */
    enum column_role role;
    const char *target;                /* the word after the role; "" if it takes none */
    const struct schema_namespace *ns; /* COLUMN_ID */
    const struct schema_trait *trait;  /* COLUMN_TRAIT, COLUMN_BALANCE, COLUMN_ADD, COLUMN_SPEND */
    struct column_value *values;       /* readings with COLUMN_VOID, else translations */
    size_t n_values;
    const struct column_value **by_cell; /* `values`, sorted for column_value_find */
    const char **parts;                  /* `joined`: the columns of the file that make it */
    size_t n_parts;
    uint8_t dated_part; /* from 1: the part that its `day` or `minute` names; 0: none */
    bool is_by_minute;
    const char *constant; /* `constants`: the cell of every row; else NULL */
    bool is_per_line;     /* `line_add`, which is COLUMN_ADD, and the other `line_` roles */
    enum column_format format;
    decimal_t scale;                  /* multiplies its numbers; 0: the mapping names none */
    bool is_current;                  /* COLUMN_ID: its value becomes the current one */
    bool is_seconds;                  /* a date trait that is written as Unix seconds */
    bool is_of_items;                 /* of the second table; its name begins with COLUMN_ITEMS */
    const struct schema_column *cell; /* COLUMN_NAME_OF, COLUMN_CELL, COLUMN_NAME */
    bool is_total;                    /* a query's `total`, which is COLUMN_ADD */
    bool is_flag;               /* `is_refund` and `is_exchange`: yes or no in place of an id */
    bool is_closed;             /* the role `closed`, which is COLUMN_TAG */
    const struct column *named; /* COLUMN_NAME_OF: the column with the keys */
};

/* The mapping makes it; the file does not have it. */
static inline bool column_is_made(const struct column *c)
{
    return c->n_parts > 0 || c->constant;
}

static inline bool column_is_list(const struct column *c)
{
    return c->role == COLUMN_TAGS || (c->role == COLUMN_TRAIT && c->trait->type == TRAIT_SET);
}

enum date_order { DATES_UNKNOWN, DATES_DMY, DATES_MDY };

/* How the cells are written. Zero means unknown: ambiguous cells are then refused. */
struct notation {
    enum date_order dates;
    int serial_dates; /* 1900 or 1904: the year in which a spreadsheet's day numbers begin */
    char decimal;     /* '.' or ',' */
};

#define COLUMN_ITEMS "items."

/* A `match`: these columns of a row have the values of those columns of its order. */
struct column_match {
    const char *own[COLUMN_MATCH_MAX], *order[COLUMN_MATCH_MAX];
    size_t n; /* 0: the mapping has no such section */
};

/* The section `refunds`: the rows name their orders by the orders' `row_id`. */
struct column_refunds {
    const char *hold; /* of the orders */
    struct column_match match;
    const struct column *number; /* a column of `match`, whose cell becomes the order's number */
};

/* The section `items`: a second table, with an order's lines. These names lack COLUMN_ITEMS. */
struct column_items {
    const char *table; /* a pattern, for changes; may be "" */
    struct column_match match;
    const char **key; /* the columns that tell items apart */
    size_t n_key;
};

/* An entry of `types`: what the database has in a column, if its messages do not say so. */
struct column_type {
    const char *name;
    enum column_sql_type { COLUMN_SQL_UNSAID, COLUMN_SQL_DATETIME, COLUMN_SQL_UNSIGNED } type;
};

enum { COLUMN_QUERY_KEY_MAX = 4 };

/* The keys that only the file of a SQL feed's query has. */
struct column_query {
    const char *query, *table;
    const char *key[COLUMN_QUERY_KEY_MAX]; /* columns of both the table and the answer */
    size_t n_key;
    const char *changed, *compare_where; /* may be NULL */
    const char *timezone;                /* NULL: the cluster's */
    uint64_t max_removed;                /* rows in a day */
};

struct column_map {
    const char *warning; /* may be NULL */
    struct arena arena;
    const struct schema *schema;
    struct column *columns;
    size_t n_columns;
    const char **key; /* the columns that tell rows apart; none: all */
    size_t n_key;
    /* `id order`, where the event `order` has a key that no column gives: it is that too. */
    const struct column *implied_key;
    const struct schema_event *event; /* of every row; may be NULL */
    const char *source;               /* of every row; may be "" */
    const char *currency;             /* of every row; may be "" */
    const char *lists;                /* each character separates the elements of a list */
    struct notation notation;
    const struct zone *zone; /* of times without an offset; NULL: the cluster's */
    const char *timezone;    /* its name */
    bool has_scales;         /* in any column */
    bool names_updates;      /* `updates: changed`, which is part of its hash */
    bool maps_elements;      /* `translate: elements` */
    bool is_verbatim;        /* text keeps its spaces, and NULL or N/A are texts */
    bool tags_again; /* a list gives a tag also to those who have lost it since an earlier list */
    bool revives_erased; /* a row without a time may bring an erased person back */
    bool awaits_end;     /* `reconcile: true`: even a slow pipe is checked whole */
    bool is_of_query;
    bool leaves_out_negative; /* an order with money below 0 is a return that names no sale */
    bool has_head_rows;       /* `first_row: order` */
    const char **accepted;    /* the stops that `accept` calls false alarms */
    size_t n_accepted;
    bool keeps_spend, keeps_lines; /* the list `keeps` */
    struct column_items items;
    const char *hold; /* may be "" */
    /* For the changes of a database. */
    const char **row_id; /* the columns by which refunds name an order */
    size_t n_row_id;
    struct column_refunds refunds;
    enum { COLUMN_IDS_SHARED, COLUMN_IDS_PER_TABLE, COLUMN_IDS_UNSAID } message_ids;
    bool keeps_deleted;    /* a deleted order stands */
    bool says_deleted;     /* it has `keep_deleted`, with either value */
    const char **instants; /* the columns whose numbers are no local times */
    size_t n_instants;
    struct column_type *types;
    size_t n_types;
    const struct schema_table *into; /* the rows are its rows, and no events; may be NULL */
    bool deletes;                    /* a database's delete removes the row there */
    bool clears_empty; /* the owner may set it: an empty cell clears its value there */
    const struct schema_namespace *walk_ins; /* each order's key is such an identity; may be NULL */
};

/* Is it money without a `scale`, in a currency that has cents? */
bool column_is_unscaled_money(const struct column_map *m, const struct column *c);
/* Does `accept` name this kind of stop? `column` NULL: with any column, or none. */
bool column_map_accepts(const struct column_map *m, const char *kind, const char *column);
/* Do its rows have an event, or add or spend? A member's row only sets values. */
bool column_map_counts(const struct column_map *m);
/* Its rows count, nothing names them, and it does not accept that. */
bool column_map_risks_repeats(const struct column_map *m);
/* Its refunds could have neither a number nor lines, and it does not accept `no_amount`. */
bool column_map_risks_whole_refunds(const struct column_map *m);

/* Keeps `schema`. ERR_CONFIG with `path`, line and column, or ERR_NOMEM. Close `out` in any case.
 */
enum error_code column_map_parse(const char *path, struct bytes text, const struct schema *schema,
                                 struct column_map *out, struct error *err);
/* The same for a query's file. An alias is its column's role, unless the file names the column. */
enum error_code column_map_parse_query(const char *path, struct bytes text,
                                       const struct schema *schema, const char *const *aliases,
                                       size_t n_aliases, struct column_map *out, struct error *err);
/* Reads the other keys of such a file, into `arena`. It needs no schema. Errors as above. */
enum error_code column_query_parse(const char *path, struct bytes text, struct arena *arena,
                                   struct column_query *out, struct error *err);
void column_map_close(struct column_map *m);
/* The first column of that role, or NULL. */
const struct column *column_map_find(const struct column_map *m, enum column_role role);
/* Is a column the key of an event that the rows may have? */
bool column_map_has_key(const struct column_map *m);
/* Has a column, or a constant, the role `spend`? */
bool column_map_has_spend(const struct column_map *m);
/* The number `amount` of the event that all rows have, or NULL. */
const struct schema_field *column_map_amount(const struct column_map *m);
/* Not `field` and `line`, for which the schema decides. */
bool column_role_is_money(enum column_role role);
bool column_is_number(const struct column_map *m, const struct column *c);
/* The field of a `field` or a `line`, in the first event that has it; else NULL. */
const struct schema_field *column_map_field(const struct column_map *m, const struct column *c);
/* The field of a `field` or a `line`, if it is a number; else NULL. */
const struct schema_field *column_number_field(const struct column_map *m, const struct column *c);
/* Changes with all that decides which values a row sets. */
uint64_t column_map_hash(const struct column_map *m);
/* "id", "trait", ... */
const char *column_role_name(enum column_role role);
/* The same, as a mapping writes it for this column. */
const char *column_role_word(const struct column *c);
/* "stands", "void", ...; not for READING_TEXT. */
const char *column_reading_name(enum column_reading reading);
/* "plain" or "shown"; not for COLUMN_FORMAT_DEFAULT. */
const char *column_format_name(enum column_format format);
/* Does an entry of its `values` have that reading? */
bool column_reads(const struct column *c, enum column_reading reading);
/* May it call a row an exchange, by its role or by its `values`? */
bool column_marks_exchanges(const struct column *c);
/* May it say that a line was refunded, by its role or by its `values`? */
bool column_refunds_lines(const struct column *c);
/* The entry for a cell, in any case of ASCII letters, or NULL. "*" is a cell like any other. */
const struct column_value *column_value_find(const struct column *c, struct bytes cell);

#endif
