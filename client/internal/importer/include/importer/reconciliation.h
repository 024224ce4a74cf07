/* The findings about a whole table, and the stops among them (docs/reference/reconciliation.md has
 * the meaning of each part). importer/reconcile.h makes them, and owns all of this.
 *
 * A `value` is a cell, and may be personal data. Values and column names are the user's text, in
 * UTF-8: escape them. Money is in millionths, as in decimal_t. */
#ifndef IMPORTER_RECONCILIATION_H
#define IMPORTER_RECONCILIATION_H

#include <base/decimal.h>
#include <base/emit.h>
#include <formats/csv_join.h>
#include <importer/expected.h>

struct reconciled_sum {
    uint64_t rows;
    decimal_t money;
};

/* Each row has exactly one. */
enum reconciled_outcome {
    RECONCILED_COUNTED,
    RECONCILED_DUPLICATE,
    RECONCILED_CANCELLED,
    RECONCILED_UNPAID,
    RECONCILED_LEFT_OUT,
    RECONCILED_REFUNDS,
    RECONCILED_REFUSED,
    RECONCILED_OUTCOMES
};

/* The share of one order or row in the totals. */
struct reconciled_share {
    uint64_t rows; /* 0: nothing */
    decimal_t money, refunded;
    enum reconciled_outcome outcome;
};

/* The shares that a check has expected to come in, and that the cluster did not take. */
struct reconciled_losses {
    struct reconciled_loss {
        uint64_t rows, events;
        decimal_t money, refunded;
    } refused[RECONCILED_OUTCOMES], erased[RECONCILED_OUTCOMES]; /* by the expected outcome */
};

struct reconciled_value {
    struct bytes value;
    struct reconciled_sum sum;
    uint64_t line;       /* the first that has it */
    const char *reading; /* of a status; else NULL */
};

/* The texts of one shape: 9 stands for digits, a for letters. */
struct reconciled_shape {
    const char *shape;
    struct bytes example;
    uint64_t rows, line;
};

struct reconciled_column {
    struct bytes name;
    const char *role;  /* as in the mapping: "field amount", "skip" */
    const char *holds; /* "numbers", "times", "texts" or "nothing" */
    bool is_status, is_skipped;
    bool is_money;   /* `sum` is worth showing beside the orders' */
    bool may_matter; /* it is skipped, and has money, times or few values */
    uint64_t empty;  /* rows */
    decimal_t sum;   /* of all its numbers */
    /* The same, but a number that all rows of an order repeat counts once. */
    decimal_t sum_per_order;
    struct bytes least, greatest;          /* of numbers and times; else empty */
    const struct reconciled_value *values; /* most rows first; none if there are many */
    size_t n_values;
    bool has_more_values;
    const struct reconciled_shape *odd; /* shapes that few of its cells have */
    size_t n_odd;
    const struct reconciled_value *fresh; /* values of an enum trait that the cluster lacks */
    size_t n_fresh;
    const char *spends; /* the counter that it spends; else NULL */
    uint64_t spending;  /* the counted orders or rows with a spend */
    int64_t spent;      /* their points */
};

/* The rows that have one identity. */
struct reconciled_group {
    struct bytes column, value;
    const char *ns;
    uint64_t rows, line;
    unsigned people; /* told apart by the rows' other identities and names; 4 means 4 or more */
};

struct reconciled_refusal {
    uint64_t line;
    const char *reason;
};

/* Sets one key of the mapping, and makes the keys above it if they are missing. */
struct reconciled_edit {
    struct bytes path[3];
    size_t n_path;
    struct bytes values[2]; /* one is a text, and two are a list */
    size_t n_values;
};

struct reconciled_choice {
    const char *code;
    struct bytes column; /* another one that it uses; may be empty */
    const char *yaml; /* a line for each key of the mapping that it adds to; no last line break */
    const struct reconciled_edit *edits;
    size_t n_edits;
};

struct reconciled_stop {
    const char *kind;
    struct bytes column, value; /* each may be empty */
    uint64_t line;              /* the first; 0: it concerns the whole file */
    struct reconciled_sum sum;
    const char *text; /* what, where and what to do; it names columns, but has no cell */
    const struct reconciled_choice *choices; /* only `unexpected_total` may have none */
    size_t n_choices;
};

enum { RECONCILED_CAUSES_MAX = 8 };

/* The user's figures, beside those of the file. All zero if none were stated. */
struct reconciled_expected {
    struct expected stated;
    bool matches;
    decimal_t amount, without_buyer; /* the former includes the latter */
    uint64_t orders;
    /* The columns and outcomes whose sum is the difference. */
    struct bytes columns[RECONCILED_CAUSES_MAX];
    size_t n_columns;
    bool is_outcome[RECONCILED_OUTCOMES];
};

/* The counted orders that lie before their event's longest window. */
struct reconciled_old {
    uint64_t orders;
    decimal_t money;
    uint32_t keep_days;
};

struct reconciliation {
    bool is_whole;   /* the file was read to its end */
    bool is_partial; /* memory did not allow a comparison that may matter */
    bool has_money;  /* a column is the amount */
    struct reconciled_sum file, outcomes[RECONCILED_OUTCOMES]; /* these add up to `file` */
    uint64_t events;    /* of the counted rows; the rows of one order are one */
    uint64_t footers;   /* of the rows that are left out: totals and footers */
    decimal_t refunded; /* of a column `refunded`; the counted money still includes it */
    /* The money of these two outcomes includes that of such refunds, without a minus. */
    decimal_t refused_refunds, left_out_refunds;
    const struct reconciled_column *columns; /* all, in the order of the file */
    size_t n_columns;
    const struct reconciled_group *groups; /* most rows first */
    size_t n_groups;
    const struct reconciled_refusal *refusals; /* the first ten */
    size_t n_refusals;
    const struct reconciled_stop *stops;
    size_t n_stops;
    bool has_unchecked_formats; /* some were not looked up (importer/spellings.h) */
    struct reconciled_expected expected;
    struct reconciled_old old;
    /* With `walk_ins`: the counted orders without a member, and their money after `refunded`. */
    bool has_walk_ins;
    uint64_t walk_in_orders;
    decimal_t walk_in_money;
    const struct csv_join_counts *items; /* the table's; NULL: it has no second file */
};

/* Are its rows refused if they are read all the same? Otherwise they would count wrongly. */
bool reconciled_refuses_rows(const struct reconciled_stop *s);

/* "counted", "left_out", ... */
const char *reconciled_outcome_name(enum reconciled_outcome outcome);
void reconciliation_emit(struct emit *e, const char *key, const struct reconciliation *r);
/* The beginning of that text, with all that reconciliation_lose changes. It follows no pointer. */
void reconciliation_emit_sums(struct emit *e, const char *key, const struct reconciliation *r);

void reconciled_losses_add(struct reconciled_losses *l, struct reconciled_share s, bool is_erased);
/* Moves the losses to the refused rows; those of erased people are left out. */
void reconciliation_lose(struct reconciliation *r, const struct reconciled_losses *l);

#endif
