/* The state of a reconciliation. Three files gather evidence row by row: cells.c about each column,
 * orders.c about keys and amounts, people.c about identities. At the end each judges its own, with
 * the stops of stop.c. */
#ifndef IMPORTER_RECONCILE_INTERNAL_H
#define IMPORTER_RECONCILE_INTERNAL_H

#include "seen.h"

#include <base/wide.h>
#include <formats/csv_look.h>
#include <importer/reconcile.h>
#include <importer/spellings.h>

enum {
    FEW_VALUES = 20,   /* a skipped column with no more is shown */
    VALUES_USUAL = 32, /* that are kept of a column; a power of two */
    VALUES_MANY = 512, /* of an enum, a date or a status */
    SHAPES_MAX = 8,
    STRANGERS_MAX = 8,        /* more identities of one form are a series of their own */
    SHOWN_MAX = 10,           /* groups and refusals */
    SAME_ORDER_SECONDS = 600, /* a till stamps each line as it is scanned */
    GROUPS_MAX = 32,          /* the largest, and the stops for identities and for totals */
};

/* Rows that have something in common. */
struct share {
    uint64_t rows, line;
    wide_t money;
};

static inline void share_add(struct share *s, uint64_t rows, wide_t money, uint64_t line)
{
    s->line = s->line ? s->line : line;
    s->rows += rows;
    s->money += money;
}

static inline struct reconciled_sum share_sum(const struct share *s)
{
    return (struct reconciled_sum){s->rows, wide_bounded(s->money)};
}

/* Each row may be rounded to the cent. */
static inline bool is_about(wide_t a, wide_t b, size_t n_rows)
{
    return (a > b ? a - b : b - a) <= (wide_t)n_rows * (DECIMAL_ONE / 100);
}

/* How often the sign of a layout could be tested, and how often it held. */
struct pattern {
    uint64_t cases, fits;
    struct share all;
};

/* Consecutive orders with one value in a column. */
struct streak {
    uint64_t hash, orders, counted, person;
    decimal_t amount; /* of the last one */
    bool varies;      /* another had another amount or buyer */
    wide_t lines;     /* the money of all their lines */
    struct share all;
};

struct look {
    enum csv_kind kind;
    decimal_t number;
    struct shape *shape; /* NULL: the column has too many */
};

struct shape {
    struct csv_shape shape;
    enum csv_kind kind; /* of the texts that csv_look_quickly leaves open */
    struct bytes example;
    struct share all;
};

/* Why a value that the mapping does not read may matter. */
enum doubt {
    DOUBT_NONE,
    DOUBT_REFUND,
    DOUBT_EXCHANGE,
    DOUBT_NO_SALE,  /* cancelled, unpaid, or a status that is not known */
    DOUBT_CODE,     /* of a status or a type; it matters if there are others */
    DOUBT_WORD,     /* an unknown one; it matters if its column tells kinds of rows apart */
    DOUBT_SPEND,    /* it matters if no change of the counter is negative */
    DOUBT_NOT_MADE, /* of a refund */
    DOUBT_OPT_OUT,
    DOUBT_RARE, /* few rows have it, and nothing says that it is harmless */
};

/* The features of some sales. The bits stand for columns. */
struct likeness {
    uint64_t sales;
    decimal_t least, greatest;
    uint64_t ever_filled, ever_blank;
};

static inline void likeness_add(struct likeness *to, const struct likeness *l)
{
    if (l->sales == 0)
        return;
    to->least = to->sales == 0 || l->least < to->least ? l->least : to->least;
    to->greatest = to->sales == 0 || l->greatest > to->greatest ? l->greatest : to->greatest;
    to->ever_filled |= l->ever_filled;
    to->ever_blank |= l->ever_blank;
    to->sales += l->sales;
}

struct value {
    uint64_t hash;
    struct bytes text;
    struct look look;
    enum doubt doubt;
    struct share all;
    struct share counted;
    uint64_t orders;       /* of those rows */
    struct share doubtful; /* rows that count, although it says otherwise */
    struct share unknown;  /* rows in which it is a status that is not understood */
    struct likeness likeness;
    enum column_reading reading;
};

/* One order's content in one column. */
struct cells {
    struct bytes first; /* that is not empty */
    enum csv_kind kind; /* of that */
    size_t filled;
    bool differ;
    bool is_new; /* it may be another value than above */
    wide_t sum;
    decimal_t own; /* the first number */
};

/* One column of the file, or a joined or constant one. */
struct evidence {
    struct bytes name;
    const struct column *column; /* NULL: skipped */
    uint32_t hints;              /* of csv_look_name */
    bool is_skipped;             /* also by the joined columns */
    bool is_status, is_figure, is_enum, is_date;
    bool may_withdraw; /* it is skipped and named like an opt-out, while another gives consent */
    bool has_answers;  /* see csv_answer_of; of an enum, csv_level_of */
    bool is_unread;    /* the mapping would not notice a value that says "return" */
    bool was_told;     /* by reconcile_know */
    struct buf known;  /* struct bytes: what it was told */

    struct value **slots; /* a hash table, twice as large as `values` can get */
    struct value **values;
    struct value *last;
    size_t n_values, values_max; /* beyond that, only as many that need a stop */
    bool has_more, recurs;       /* a value came again after another one */
    struct shape shapes[SHAPES_MAX];
    size_t n_shapes;
    bool has_more_shapes;
    uint64_t kinds[CSV_KINDS], fractions, shortest;
    wide_t sum, sum_per_order;
    decimal_t least, greatest;
    int64_t earliest, latest; /* seconds */
    bool has_times;

    uint64_t ordinary; /* an unknown word with fewer orders needs a stop; known at the end */

    struct cells now;
    uint64_t above; /* the hash of the order above */
    /* For rows of totals: the numbers since the last one, and all but such rows. */
    wide_t run, counted_run, all_runs;
    uint64_t terms, run_terms, counted_terms;

    /* Of the orders that count. */
    struct share filled;    /* with a number other than 0, or any other value but "no" */
    struct share supplies;  /* with a number, while the order has no amount */
    struct share different; /* with numbers that are not the order's amount */
    struct share several;   /* with a number other than 1 */
    struct share split;     /* whose rows differ here */
    uint64_t near;          /* with a number like the order's amount */
    uint64_t stays, strays; /* against the row above: as a key would, and as no key would */
    uint64_t nameless;      /* sales whose next row has the same cell, and no buyer */
    bool is_per_piece;      /* times the quantity, a number is the amount */
    bool exceeds;           /* a number is greater than the order's amount */

    /* names.c */
    const char *by;   /* see reconcile_wish */
    struct buf names; /* sorted */
    size_t n_names;
    const struct evidence *copy; /* `joined` of this alone; it keeps the cluster's spellings */
    bool has_names;              /* in its cells */
    bool is_bound;               /* to a look-up table, whose rows have not been compared yet */
    struct seen texts;           /* of its cells, if it is bound */

    /* formatted.c */
    bool is_formatted;               /* a number format changes whom or what a cell names */
    struct formatted_sample *sample; /* may be NULL */

    /* spends.c */
    uint64_t spending;
    wide_t spent;

    wide_t standing, standing_per_order; /* expected.c: its sums over the orders that stand */
    bool is_of_items;                    /* it is of a second file */
    /* structure.c and former_key.c */
    struct streak streak;
    struct pattern grouping;          /* of its streaks */
    struct former_key_sample *former; /* may be NULL */
};

/* One event's rows. */
struct order {
    const struct csv_row *rows;
    const struct csv_event *e; /* NULL: nothing is sent */
    const struct complaint *why;
    struct csv_account account;
    enum reconciled_outcome outcome;
    size_t n_rows;
    bool counts;      /* as a sale, a person's values or a refund */
    bool is_negative; /* it counts as a sale */
    bool continues;   /* the event above has the same person and time */
    int64_t seconds;  /* 0: no time */
    uint64_t record;  /* the hash of its key or message id, and its person; 0: none */
    uint64_t person;  /* the hash of its first identity */
};

/* One row of the current order. */
struct line {
    decimal_t money, price, qty;
    unsigned filled; /* cells */
    bool is_void;
    const struct evidence *figure; /* in which it has the sum of rows above; NULL: none */
};

/* One valid identity of the current row. */
struct named {
    const struct schema_namespace *ns;
    struct bytes written;
    uint64_t hash;
};

/* An identity that may be shown. */
struct group {
    uint64_t hash;
    const struct schema_namespace *ns;
    const struct evidence *column;
    char cell[IDENTITY_VALUE_MAX];
    size_t len;
    struct share all;
    uint64_t events;
    unsigned people;
    bool is_made_up; /* 888888, 123456 */
    bool has_nameless;
    bool has_zero;             /* in front */
    const char *kind, *reason; /* of its stop */
};

enum form { FORM_NUMBER, FORM_CODE, FORM_WORDS, FORMS };

/* The values of a namespace that have one form. */
struct formed {
    uint64_t values;
    uint64_t lengths; /* a bit for each */
    struct group first[STRANGERS_MAX];
};

struct spread { /* of one namespace */
    uint64_t events, values, zeros;
    struct formed forms[FORMS];
};

struct total_row {
    const struct evidence *column;
    struct bytes cell;
    struct share all;
    const struct evidence *figure; /* if nothing shows it but the sum of a few rows there */
    decimal_t sum;
};

/* Rows that are refused for one reason, in one column. */
struct cause {
    struct complaint why;
    struct share all;
    uint64_t times; /* the rows of an order are refused together */
};

/* The orders that stand, beyond what the outcomes say. */
struct standing {
    struct expected stated;
    int32_t today;                          /* 0: no order is old */
    int64_t n_old, n_returned;              /* the latter: refunded in full by their own rows */
    uint64_t n_nobodys;                     /* orders without a buyer */
    wide_t old, nobodys;                    /* their money, after refunds */
    wide_t nobodys_in[RECONCILED_OUTCOMES]; /* the part of each outcome that has no buyer */
    int64_t n_walk_ins; /* these orders have no buyer either, but are among the counted ones */
    wide_t walk_ins;    /* their money, after `refunded` */
};

struct reconcile {
    const struct column_map *map;
    bool has_changes;          /* the rows are from messages */
    struct csv_events *events; /* NULL: no more rows are taken */
    struct arena arena, scratch;
    bool has_failed, has_ended;
    struct evidence *columns, *end;
    size_t n_columns, n_cells; /* with the made ones; of the file */
    size_t n_wished;           /* columns that reconcile_wish has passed */
    /* Each may be NULL. `amount`: the order's own, or else that of its lines. */
    struct evidence *amount, *price, *qty, *time, *key, *refunded, *balance, *adds, *name, *seq;
    struct evidence *line_amount, *discount;
    const struct schema_event *sale; /* of all rows, if it has an amount */
    bool has_events, has_lines;
    bool is_net; /* the amount has lost its refunds; known at the end */

    struct line lines[EVENT_LINES_MAX];
    unsigned filled_above;
    uint64_t person_above;
    struct share file, outcomes[RECONCILED_OUTCOMES];
    uint64_t n_events, n_footers;
    wide_t refunded_sum, refused_refunds, left_out_refunds;
    struct reconciled_refusal refusals[SHOWN_MAX];
    size_t n_refusals;

    /* orders.c; of the orders that count. */
    struct seen records;
    struct share sales, keyless, reused, scattered, negative, returns, lost_returns, repeated;
    struct share multiplied; /* orders whose lines all repeat, and exceed them */
    struct share echoes;     /* with the person, the time and the amount of the order above */
    struct share unreadable; /* rows, if the file is sorted */
    bool is_sorted;
    /* Orders that come again: with another first item, and with the same. */
    uint64_t n_resumed, n_restated;
    uint64_t n_sales, n_refunds, n_repeated, n_continued, n_echoes;
    uint64_t n_numbered; /* of the repeated ones: their items are numbered 1, 2, 3 */
    uint64_t below_zero; /* rows, of the negative ones, that `negative` can leave out */
    decimal_t money_above;
    bool has_money;                 /* one has an amount, even if that is 0 */
    uint64_t with_rows, with_money; /* orders of several rows; with an amount other than 0 */
    bool has_totals;                /* rows with different quantities repeat one amount */
    struct share singles;           /* sales of one row */
    struct bytes return_keys[GROUPS_MAX];
    size_t n_returns;
    struct total_row totals[GROUPS_MAX];
    size_t n_totals;
    uint64_t n_sums; /* rows of totals, also those that do not count */

    /* people.c */
    struct seen identities;
    struct traces traces; /* of the people of forgotten identities */
    bool tells_people;    /* a row may have more than one identity, or a name */
    bool is_partial;
    struct named ids[EVENT_IDENTITIES_MAX]; /* of the current row */
    size_t n_ids;
    struct spread *spreads; /* by namespace */
    struct group largest[GROUPS_MAX], suspects[GROUPS_MAX];
    size_t n_largest, n_suspects;
    uint64_t least_largest; /* the rows that it takes to be among them */
    uint64_t returning;     /* events of a person that came before */

    /* answers.c */
    struct share lost_opt_outs;

    /* formatted.c and zeros.c */
    size_t n_samples;
    struct zeros_sample *zeros; /* may be NULL */

    /* structure.c and former_key.c */
    struct pattern heads;
    size_t n_formers;

    /* names.c */
    struct evidence *naming; /* the column that is being opened */
    struct arena elements;
    bool is_restricted;
    Oneid__V1__TableQuery row_query; /* for the rows of `naming`, after the file's last row */
    size_t n_row_pages;

    /* refusals.c */
    struct cause causes[GROUPS_MAX];

    /* spends.c */
    struct seen spends; /* of the newest version of each order, if they may have several */

    /* receipts.c */
    struct seen receipts;
    struct share reused_receipts;

    /* zones.c */
    struct share local; /* rows that count, and whose time has no offset */

    /* expected.c and items.c */
    struct standing standing;
    const struct csv_join_counts *items; /* NULL: there is no second file */

    /* stop.c */
    struct buf stops, choices, edits;
    bool is_stopping; /* a stop takes choices */
    struct reconciliation *result;
};

/* --- reconcile.c --- */

/* These set `has_failed` if memory runs out, and return NULL or nothing. */
void *reconcile_alloc(struct reconcile *r, size_t size);
struct bytes reconcile_copy(struct reconcile *r, struct bytes b);
const char *reconcile_print(struct reconcile *r, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
#define NAME_OF(c) (int)(c)->name.len, (const char *)(c)->name.data /* for %.*s */

static inline enum column_role role_of(const struct evidence *c)
{
    return c->column ? c->column->role : COLUMN_SKIP;
}

static inline struct bytes cell_of(const struct reconcile *r, const struct csv_row *row,
                                   const struct evidence *c)
{
    return csv_value(r->events, row, (size_t)(c - r->columns));
}

/* --- cells.c --- */

/* Fills each column's `now`, and r->lines. */
void cells_add(struct reconcile *r, const struct order *o);
uint64_t cells_filled(const struct evidence *c);
/* Are most of its cells that are not empty of one of these two kinds? */
bool cells_are(const struct evidence *c, enum csv_kind a, enum csv_kind b);
bool cells_are_money(const struct evidence *c);
bool cells_is_known(const struct evidence *c, struct bytes text);
/* Is it a value of an enum that the cluster lacks? */
bool cells_is_fresh(const struct evidence *c, const struct value *v);
void cells_describe(struct reconcile *r, struct evidence *c, struct reconciled_column *out);

/* --- meanings.c --- */

enum doubt meanings_doubt(const struct reconcile *r, const struct evidence *c, struct bytes text,
                          const struct look *look);
/* Does it say that the order should not count as it does? */
bool meanings_contradict(enum doubt doubt, const struct order *o);
/* Adds a choice that gives one value of a column that reading. */
void meanings_choose(struct reconcile *r, const struct evidence *c, struct bytes value,
                     enum column_reading reading);
/* Adds a choice that reads the known words for refunds in columns of statuses as refunded lines. */
void meanings_choose_refunded(struct reconcile *r);
/* Can the mapping gain a refund `total`? */
bool meanings_may_refund(const struct reconcile *r);
void meanings_judge(struct reconcile *r);

/* --- answers.c --- */

/* Once the columns are open. */
void answers_open(struct reconcile *r);
bool answers_is_unknown(const struct reconcile *r, const struct evidence *c, struct bytes text);
void answers_judge(struct reconcile *r, const struct evidence *c);
/* Stops at a skipped column of levels. */
void answers_judge_levels(struct reconcile *r, const struct evidence *c);
/* A row that is refused, or else left out, may have an opt-out that reaches nobody. */
void answers_note_unsent(struct reconcile *r, const struct csv_row *rows,
                         const struct complaint *why);
void answers_judge_refusals(struct reconcile *r);
/* Stops at a column that a mapping from before the schema's consents still makes a tag. */
void answers_judge_tag(struct reconcile *r, const struct evidence *c);
/* For a skipped column of opt-outs: adds a choice for each declared consent. */
void answers_choose_consents(struct reconcile *r, const struct evidence *c);

/* --- orders.c and orders_judge.c --- */

/* Names its record. */
void orders_name(struct reconcile *r, struct order *o);
/* May change the outcome to a duplicate, and moves an outdone version there. */
void orders_compare(struct reconcile *r, struct order *o);
size_t orders_entry_size(void);
/* After cells_add. */
void orders_add(struct reconcile *r, const struct order *o);
void orders_judge(struct reconcile *r);
/* Such as "field order_no". NULL: the event has no key. */
const char *orders_key_role(struct reconcile *r);

/* --- structure.c and former_key.c --- */

/* After cells_add. */
void structure_add(struct reconcile *r, const struct order *o);
/* True: the layout explains why amounts repeat. */
bool structure_judge(struct reconcile *r);
/* After orders_judge, which may have found the column of a key. */
void structure_judge_repeats(struct reconcile *r);
/* After people_name. */
void former_key_add_receipt(struct reconcile *r, const struct order *o);
void former_key_add(struct reconcile *r, const struct order *o);
/* As spellings_next_question, for one column. */
bool former_key_next_question(struct reconcile *r, struct evidence *c,
                              struct spellings_question *out);
void former_key_judge(struct reconcile *r);

/* --- people.c --- */

void people_open(struct reconcile *r, size_t memory);
/* Finds its valid identities. */
void people_name(struct reconcile *r, const struct order *o);
void people_add(struct reconcile *r, const struct order *o);
/* Also lists the largest groups. */
void people_judge(struct reconcile *r, struct reconciliation *out);

/* --- formatted.c --- */

/* After people_name. */
void formatted_add(struct reconcile *r, const struct order *o);
void formatted_judge(struct reconcile *r, struct reconciliation *out);
void formatted_close(struct evidence *c);

/* --- zeros.c --- */

void zeros_add(struct reconcile *r, const struct order *o);
/* As spellings_next_question. */
bool zeros_next_question(struct reconcile *r, struct spellings_question *out);
void zeros_judge(struct reconcile *r);

/* --- names.c --- */

void names_open(struct reconcile *r, struct evidence *c, struct bytes labels);
void names_add(struct reconcile *r, struct evidence *c, struct bytes cell, uint64_t line);
void names_judge(struct reconcile *r, const struct evidence *c);

/* --- spends.c --- */

void spends_open(struct reconcile *r, size_t memory);
/* After cells_add. */
void spends_add(struct reconcile *r, const struct order *o);

/* --- receipts.c --- */

void receipts_open(struct reconcile *r, size_t memory);
/* After people_name. The order has an event, and the mapping has `walk_ins`. */
void receipts_add(struct reconcile *r, const struct order *o);
void receipts_judge(struct reconcile *r);

/* --- zones.c --- */

void zones_add(struct reconcile *r, const struct order *o);
void zones_judge(struct reconcile *r);

/* --- refusals.c --- */

void refusals_add(struct reconcile *r, const struct complaint *why, const struct share *rows);
/* After the other judges. */
void refusals_judge(struct reconcile *r);

/* --- expected.c and items.c --- */

/* After cells_add. */
void expected_add(struct reconcile *r, const struct order *o);
/* `sign` 1: an order counts. -1: a later version has outdone it. */
void expected_count(struct reconcile *r, int sign, int64_t seconds, decimal_t money,
                    decimal_t refunded);
/* These two come after refusals_judge. */
void items_judge(struct reconcile *r, struct reconciliation *out);
void expected_judge(struct reconcile *r, struct reconciliation *out);

/* --- stop.c: stop_begin, then for each choice stop_choose and its edits, then stop_end --- */

/* `c` may be NULL. */
bool stop_is_accepted(const struct reconcile *r, const char *kind, const struct evidence *c);
/* `what` follows the column's name in the text. If the mapping accepts the stop, the other calls do
 * nothing until the next one. */
void stop_begin(struct reconcile *r, const char *kind, const struct evidence *c, struct bytes value,
                const struct share *rows, const char *what);
/* `other` may be NULL. */
void stop_choose(struct reconcile *r, const char *code, const struct evidence *other);
void stop_edit_role(struct reconcile *r, const struct evidence *c, const char *role);
void stop_edit_value(struct reconcile *r, const struct evidence *c, struct bytes value,
                     const char *text);
void stop_edit_format(struct reconcile *r, const struct evidence *c, enum column_format format);
/* A whole choice: `other` gets that role, and `old`, which may be NULL, loses it. */
void stop_choose_column(struct reconcile *r, const char *code, const struct evidence *other,
                        const char *role, const struct evidence *old);
/* A whole choice: the two give that role together, and `old`, which is one of them or NULL, loses
 * it. */
void stop_choose_join(struct reconcile *r, const struct evidence *a, const struct evidence *b,
                      const char *role, const struct evidence *old);
void stop_edit_key(struct reconcile *r, const char *key, const char *text);
void stop_edit_cents(struct reconcile *r, const struct evidence *c);
/* The current choice also answers the question for good. */
void stop_edit_accept(struct reconcile *r);
/* The current choice also says that an order's rows repeat its totals. */
void stop_edit_repeated_totals(struct reconcile *r);
/* Takes back the column's stops of that kind, because another one explains them better. */
void stop_withdraw(struct reconcile *r, const char *kind, const struct evidence *c);
void stop_end(struct reconcile *r, bool may_accept);

#endif
