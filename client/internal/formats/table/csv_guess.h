/* The state of a guess, which its parts csv_guess*.c share. */
#ifndef FORMATS_CSV_GUESS_H
#define FORMATS_CSV_GUESS_H

#include "csv_names.h"

#include <base/wide.h>
#include <formats/csv_event.h>

enum {
    FIRST_ROWS = 5000,
    LATER_ROWS = 5000,
    SAMPLE_ROWS = FIRST_ROWS + LATER_ROWS,
    JUDGED_CELLS = 200, /* tell the type of a column */
    CROWD = 5,          /* a value that this many people have is shared */
    WORDS_MAX = 24,     /* of a status, a type or an enum */
    JOINS_MAX = 4,
    JOIN_PARTS_MAX = 4,
    RECEIPT_MIN = 6,  /* bytes of a number that does not begin again each day */
    PERSON_LIMIT = 20 /* a namespace with a higher limit names things, such as orders */
};

struct csv_sample {
    const struct csv_row *head;
    struct arena arena;
    struct bytes *rows[SAMPLE_ROWS]; /* in the file's order; missing cells are empty */
    size_t n_rows;
    bool has_first;      /* the first rows are complete */
    bool has_changes;    /* the rows are from messages: those with one key are versions */
    bool is_restricted;  /* see csv_sample_tell */
    struct bytes labels; /* see csv_sample_tell */
    struct csv_past past;
    struct sights *sights; /* of each column */
    bool is_workbook;
    /* These are of each column, and of all rows. */
    bool has_formats[COLUMNS_MAX]; /* a workbook shows a cell otherwise than its plain number */
    bool has_fillers[COLUMNS_MAX]; /* such as #N/A or 合计; only if the first column is `key` */
};

/* An entry of the mapping's `values`. */
struct translation {
    struct bytes cell;
    const char *to;
};

struct proposal {
    struct column column;
    struct csv_name name;
    const char *note; /* may be NULL */
    bool is_repeat;   /* its name cannot be a key of the mapping */
    bool is_inner;    /* of a message: a key within a column of JSON; `name` is that key */
    bool is_part;     /* a joined column has its role */
    bool is_accepted; /* it is skipped, because the amount already shows its refunds */
    bool is_restated; /* it is skipped, because another column is the better amount */
    struct translation values[WORDS_MAX];
    size_t n_values;
};

/* An entry of the mapping's `joined`. */
struct join {
    const char *name;
    const struct proposal *parts[JOIN_PARTS_MAX]; /* the later ones may be NULL */
    struct column column;
};

struct pair {
    uint64_t value, owner;
};

struct guess {
    const struct schema *schema;
    const struct csv_row *head;
    struct bytes labels; /* as in the sample */
    struct bytes known;  /* see csv_guess */
    struct csv_past past;
    struct arena scratch;
    struct bytes *const *rows; /* of the sample */
    size_t n_rows;
    struct pair pairs[SAMPLE_ROWS];
    struct proposal columns[COLUMNS_MAX];
    size_t n_columns;
    const struct schema_event *event;
    const struct schema_table *into;         /* the rows are its rows; may be NULL */
    const struct schema_namespace *walk_ins; /* may be NULL */
    const char *walk_ins_note;               /* may be NULL */
    /* These may be NULL. */
    struct proposal *number;  /* of the order: the rows are orders */
    struct proposal *key;     /* of the event */
    struct proposal *account; /* the buyer's, on the platform */
    const char *platform;
    const char *problem;                                            /* as in csv_guess */
    size_t scopes[RECORD_KEY_PARTS_MAX + JOIN_PARTS_MAX], n_scopes; /* the key's other columns */
    enum { NOT_DAILY, DAILY, DAILY_UNIQUE } daily; /* unique: no other shop has the joined key */
    struct join joins[JOINS_MAX];
    size_t n_joins;
    char genders[2][8];      /* the file's first word for each */
    bool is_of_refunds;      /* each row is one */
    bool is_restricted;      /* as in the sample */
    const char *lunar_trait; /* its column's name says that all dates are lunar; may be NULL */
    bool has_changes;        /* as in the sample */
    bool has_time, has_events, has_person, is_export;
    bool is_for_excel;   /* an export of the console */
    bool repeats_totals; /* each item's row has its order's total, and no column is a line */
    bool has_head_rows;
    bool lacks_amounts; /* and no stored order can lose one */
};

/* No role is proposed for the column yet. */
static inline bool proposal_is_free(const struct proposal *p)
{
    return p->column.role == COLUMN_SKIP && !p->note;
}

static inline bool guess_is_from(const struct guess *g, const char *platform)
{
    return g->platform && strcmp(g->platform, platform) == 0;
}

/* A value of it can be told from other text. */
static inline bool guess_has_form(const struct schema_namespace *ns)
{
    return ns->normalize == NORMALIZE_PHONE || ns->normalize == NORMALIZE_EMAIL;
}

static inline size_t guess_place(const struct guess *g, const struct proposal *p)
{
    return (size_t)(p - g->columns);
}

/* Empty if `p` is NULL. */
static inline struct bytes guess_cell(const struct guess *g, size_t row, const struct proposal *p)
{
    return p ? g->rows[row][guess_place(g, p)] : bytes_of(NULL, 0);
}

/* --- csv_guess.c --- */

void guess_skip(struct proposal *p, const char *note);
/* Skips column `i` if its name cannot be mapped as it is. */
void guess_check_name(struct guess *g, size_t i);
/* `target` NULL: any. */
const struct column *guess_find_role(const struct guess *g, enum column_role role,
                                     const char *target);

/* The same, as a proposal. */
struct proposal *guess_with_role(struct guess *g, enum column_role role, const char *target);
void guess_join(struct guess *g, struct join join);
/* The different cells of a column, without the empty one. 0: also if they are too many or too long
 * for the words of a status, a type or an enum. */
size_t guess_words(const struct guess *g, const struct proposal *p, struct bytes out[WORDS_MAX]);
/* Keeps `cell` and `to`. The first translation of a cell stands. */
void guess_translate(struct proposal *p, struct bytes cell, const char *to);

/* As csv_cell_mentions, for a cell of the head with its remark. */
bool guess_head_mentions(struct bytes head, const char *words);

/* Gets cells that are not empty. NULL stands for one that accepts all. */
typedef bool (*guess_cell_cb)(struct bytes cell);
bool guess_is_number(struct bytes cell);
bool guess_is_negative(struct bytes cell);
bool guess_is_subscription(struct bytes cell);
bool guess_is_time(struct bytes cell);
bool guess_is_day(struct bytes cell); /* a time without a time of day */
/* `is` also gets the empty cells. */
bool guess_any(const struct guess *g, const struct proposal *p, guess_cell_cb is);

enum fit { FIT_EMPTY, FIT_BADLY, FIT_WELL };
/* Do most values of column `i` fit? */
enum fit guess_fit(const struct guess *g, size_t i, guess_cell_cb fits);
/* Of the free columns whose name means `word`: the one whose values fit best, and then its name.
 * NULL: there is none. */
struct proposal *guess_choose(struct guess *g, const char *word, guess_cell_cb fits);
/* Gives that column the role, unless another has it. NULL: none got it. */
struct proposal *guess_take(struct guess *g, const char *word, guess_cell_cb fits,
                            enum column_role role, const char *target);

/* --- csv_guess_figures.c; a column may be NULL --- */

/* In whole units of money, also if the column has cents. 0: the cell has no number. */
wide_t guess_number(const struct guess *g, size_t row, const struct proposal *p);
wide_t guess_sum(const struct guess *g, size_t first, size_t end, const struct proposal *p);
/* The row's price times its quantity. */
wide_t guess_worth(const struct guess *g, size_t row, const struct proposal *price,
                   const struct proposal *qty);
/* Each row may be rounded to the cent. */
bool guess_is_about(wide_t a, wide_t b, size_t n_rows);
/* The row after the order that begins in `first`. It needs g->key. */
size_t guess_order_end(const struct guess *g, size_t first);
/* The order's amount, or else that of its lines. NULL: none. */
struct proposal *guess_amount(struct guess *g);
/* The code of a row's product, or else its name. NULL: none. */
const struct proposal *guess_item(struct guess *g);

/* --- csv_guess_key.c --- */

/* The column with the numbers of whole orders: `key`, unless that numbers their parts. */
struct proposal *guess_whole_number(struct guess *g, struct proposal *key);
/* Joins g->key with the shop and the time, if its numbers begin again. False: they do, but no
 * columns tell their orders apart. */
bool guess_daily_key(struct guess *g);
/* Proposes `first_row: order`, after the lines. */
void guess_head_rows(struct guess *g, const struct schema_event *line);

/* --- csv_guess_order.c --- */

bool guess_is_order(const struct schema_event *e);
/* NULL: no column has the numbers of orders. */
struct proposal *guess_order_number(struct guess *g);
/* Proposes the key of g->event, its lines, and the columns that make versions. */
void guess_order(struct guess *g);

/* Do the rows of an order have different numbers there? */
bool guess_varies_in_order(const struct guess *g, const struct proposal *p);
/* Makes the column a status. `words`: as in csv_status_read. */
void guess_void(struct proposal *p, const char *words, const char *note);
bool guess_is_status_code(struct bytes cell);
/* Is it named like shipping or a tax? */
bool guess_is_fee(const struct proposal *p);

/* --- csv_guess_outlet.c --- */

/* Is it an order's shop, channel or guide? */
bool guess_is_outlet(const struct schema_event *e, const struct schema_field *f);
/* The column that guess_outlets will take for the shop of the sale. NULL: none. */
const struct proposal *guess_shop(struct guess *g);
/* Proposes those of g->event, after guess_order. */
void guess_outlets(struct guess *g);
/* The traits store and guide. The first frees the columns that only their names gave to them. The
 * second proposes them in a list of members. */
void guess_free_homes(struct guess *g);
void guess_homes(struct guess *g);

/* --- csv_guess_refund.c --- */

/* Is each row a refund? Call it while the columns are free. */
bool guess_lists_refunds(struct guess *g);
/* These need g->key. The first proposes the columns of such a list. The second proposes those that
 * tell returns from sales; true: the file has returns. */
void guess_refunds(struct guess *g);
bool guess_returns(struct guess *g);

/* --- csv_guess_refunded.c --- */

/* Proposes the refunds in the orders' own rows, after the lines. */
void guess_refunded(struct guess *g);

/* --- csv_guess_paid.c --- */

/* These follow the amount and the lines. The first corrects what was paid, by the columns of
 * change, balances and discounts. The second proposes `paid_time` and `refund_time`. */
void guess_paid(struct guess *g);
void guess_moments(struct guess *g);
/* Gives the amount's role to a free column that has the amount plus `sign` times `part`. */
bool guess_restate_amount(struct guess *g, const struct proposal *part, int sign);

/* --- csv_guess_programme.c --- */

/* Proposes the parts of g->event's key before its number. */
void guess_scopes(struct guess *g);
/* Does a row name another shop than the row above? `row` is above 0. */
bool guess_changes_scope(const struct guess *g, size_t row);
/* Proposes charges, `seq` and `exchange`, after the order's amount and lines. */
void guess_order_details(struct guess *g);
/* Proposes `spend` in the rows of g->event. */
void guess_spends(struct guess *g);
/* Proposes `last_day` and `calendar`, after the counters and dates. */
void guess_companions(struct guess *g);

/* --- csv_guess_consent.c --- */

void guess_consents(struct guess *g);

/* --- csv_guess_level.c --- */

void guess_levels(struct guess *g);

/* --- csv_guess_ledger.c --- */

/* If each row is a change of a counter, proposes that and its time, and returns true. */
bool guess_ledger(struct guess *g);

/* --- csv_guess_lookup.c --- */

/* Proposes `name_of`, after all other columns. */
void guess_names(struct guess *g);
/* Does the column have keys of a table, which a spreadsheet has written as 690.0? */
bool guess_has_point_zero(const struct guess *g, const struct proposal *p);
/* Is the field bound to a table, and does the column seem to have that table's keys? */
bool guess_prefers_code(const struct schema_field *f, const struct proposal *p);

/* --- csv_guess_receipt.c --- */

/* The row is the first of an order, and names no member. Later rows may leave the member out. */
bool guess_begins_walk_in(const struct guess *g, size_t row);
/* Are these two times, and too far apart for one order? */
bool guess_are_apart(struct bytes a, struct bytes b);
/* Proposes `walk_ins`, after the key and the identities. */
void guess_receipts(struct guess *g);

/* --- csv_guess_person.c --- */

/* Sorts the first `n` of g->pairs by value, and then by owner. */
void guess_sort_pairs(struct guess *g, size_t n);
/* Checks the identities and traits that their names have proposed, and finds more identities. */
void guess_person(struct guess *g);
/* Do several rows have one value in column `i`? The lines of an order are one row. */
bool guess_repeats(struct guess *g, size_t i);

/* Is it a list of several values of `ns`, if it is split at the characters of `separators`? */
bool guess_is_list(struct guess *g, const struct schema_namespace *ns, struct bytes cell,
                   const char *separators);

/* --- csv_guess_text.c --- */

/* Only money gets a `scale` for its cents. */
bool guess_is_money(const struct guess *g, const struct column *c);
void guess_write(struct guess *g, struct buf *out);

#endif
