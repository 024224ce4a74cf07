/* The segment language: text to an expression that is checked against the schema.
 *
 * docs/reference/segment-language.md has the grammar. A comparison of a trait, the level, count,
 * sum, expiring, first or last with literals has a kind of its own, which the index answers
 * directly. Every other comparison is an EXPR_COMPARE of measures (segment/measure.h).
 *
 * An absent trait satisfies no comparison, not even `!=` or `not in`. Absent counters, counts and
 * sums are 0. Keywords are case-insensitive. A name is bare ([A-Za-z_][A-Za-z0-9_]* and any
 * non-ASCII letters, no keyword) or quoted "..." with \" and \\. Levels are ordered; `none` is
 * below the first. Columns in errors count characters from 1. SEGMENT_*_MAX limit the size, the
 * nesting (parentheses, `not`s, lists of numbers or dates) and the terms (one per number in a list,
 * one per `where` condition, one per part of a measure). Computed traits count as written out.
 */
#ifndef SEGMENT_EXPR_H
#define SEGMENT_EXPR_H

#include <base/arena.h>
#include <base/error.h>
#include <cluster/schema.h>

#include <stdbool.h>
#include <stdint.h>

enum { SEGMENT_TEXT_MAX = 64 * 1024, SEGMENT_TERMS_MAX = 4096, SEGMENT_DEPTH_MAX = 200 };

enum expr_kind {
    EXPR_AND,     /* children */
    EXPR_OR,      /* children */
    EXPR_NOT,     /* children[0] */
    EXPR_CONST,   /* truth */
    EXPR_TAG,     /* name */
    EXPR_CHANNEL, /* name: a source, seen within window_days (0: ever) */
    EXPR_HAS,     /* ns */
    EXPR_EXISTS,  /* trait */
    EXPR_SEGMENT, /* name: a saved segment; the evaluator resolves it */
    /* lo <= the points of `trait` that expire <= hi: within window_days, or else in a month.
     * With `is_pending`: the points that do not count yet. */
    EXPR_EXPIRING,
    /* The trait is (negate: is not) one of `values`, which is not empty; for enum, string and set
     * traits. A NULL trait means the level: "none" stands for below the first level, and `negate`
     * is never set. */
    EXPR_VALUES,
    EXPR_RANGE, /* lo <= number(trait) <= hi, inclusive */
    EXPR_COUNT, /* lo <= count(event where, window) <= hi */
    EXPR_SUM,   /* lo <= sum(event.field where, window) <= hi, in millionths */
    EXPR_FIRST, /* as EXPR_LAST, of first(event) */
    EXPR_LAST,  /* lo <= day of last(event) <= hi; days relative to today or absolute */
    /* `subject` passes (negate: fails) `test` with `others`. False if one of them has no value. */
    EXPR_COMPARE,
    EXPR_CONSENT, /* consent */
};

enum expr_test {
    TEST_IN,      /* equals one of the others; also `=` and `!=` */
    TEST_BETWEEN, /* others[0] <= subject <= others[1] */
    TEST_LESS,    /* than others[0], like the next three */
    TEST_AT_MOST,
    TEST_GREATER,
    TEST_AT_LEAST,
    TEST_LIKE, /* others[0] is a constant text, the pattern of value_is_like */
};

struct measure; /* segment/measure.h */

struct schema_column; /* cluster/tables.h */

/* A step from a key to a value in its row of a look-up table (segment/joined.h). */
struct expr_join {
    const struct schema_table *table;   /* NULL: there is no join */
    const struct schema_column *column; /* no list. NULL: `key`, which only a row has */
};

enum where_test {
    WHERE_IS,     /* a text is one of `values`; a number or date is in lo..hi */
    WHERE_LIKE,   /* values[0] is the pattern of value_is_like */
    WHERE_EXISTS, /* only with a join: it gives a value */
};

/* A condition on a field of an event: the field is present and passes (negate: fails) the test.
 * With a join, the field is an enum and the joined value is tested. It must be present too, except
 * for WHERE_EXISTS. Only a measure has conditions on number fields. */
struct expr_where {
    const struct schema_field *field; /* NULL in MEASURE_NEAREST, which tests the rows themselves */
    bool negate;
    enum where_test test;
    struct bytes *values;
    size_t n_values;
    int64_t lo, hi; /* millionths or days, inclusive */
    struct expr_join join;
};

struct expr {
    enum expr_kind kind;
    uint32_t column; /* where the term begins, from 1 */
    bool truth;      /* EXPR_CONST */
    /* EXPR_VALUES: not in / !=. EXPR_RANGE, COUNT, SUM, LAST: outside lo..hi. An absent date,
     * number or last day is not outside either; an absent counter, count or sum is 0. */
    bool negate;
    bool is_next_month;    /* EXPR_EXPIRING without window_days; false: this month */
    bool is_pending;       /* EXPR_EXPIRING: pending(), which has no period */
    bool is_new;           /* only in the root: the text needs RULES_MEASURES */
    bool has_bare_keyword; /* only in the root: a field is named by an unquoted keyword */
    struct expr **children;
    size_t n_children;
    struct bytes name; /* EXPR_TAG, EXPR_CHANNEL, EXPR_SEGMENT */
    const struct schema_namespace *ns;
    const struct schema_consent *consent;
    const struct schema_trait *trait; /* NULL in EXPR_VALUES: the level */
    struct bytes *values;             /* sorted, distinct; in EXPR_VALUES */
    size_t n_values;
    /* Inclusive bounds; INT64_MIN / INT64_MAX if open. Units: whole numbers for counters and
     * counts, millionths for numbers and sums, day numbers for dates. A strict `<` becomes `<=`.
     * Always lo <= hi: an unsatisfiable comparison (`qty = 1.5`) becomes an EXPR_CONST. */
    int64_t lo, hi;
    const struct schema_event *event;
    const struct schema_field *field; /* EXPR_SUM */
    struct expr_where *wheres;
    size_t n_wheres;
    uint32_t window_days; /* 0: everything that is kept */
    bool relative;        /* FIRST, LAST: lo and hi are offsets to today (-14: 14 days ago) */
    /* EXPR_COMPARE. All have one type, but whole and decimal numbers mix. */
    enum expr_test test;
    const struct measure *subject;
    const struct measure **others;
    size_t n_others;
};

/* Parses and checks. The result lives in `arena`; strings may borrow from `text` and from the
 * schema. ERR_SYNTAX (grammar), ERR_UNKNOWN_NAME, ERR_INVALID (types, data that the cluster does
 * not keep) and ERR_TOO_LARGE come with "column N: expected ...". Messages may suggest schema names
 * but never echo values. Also ERR_NOMEM.
 *
 * The tree has no AND in AND, OR in OR or NOT in NOT. AND and OR have at least two children. Its
 * depth is at most 2 * SEGMENT_DEPTH_MAX + 2, so recursion is safe. */
enum error_code expr_parse(struct bytes text, const struct schema *schema, struct arena *arena,
                           struct expr **out, struct error *err);

struct suggestion;

/* What the names of a text refer to. */
struct expr_scope {
    const struct schema *schema;
    /* A computed trait's definition, which the result then points to; NULL: there is none. It is
     * asked only for names that the schema lacks. May be NULL. */
    const struct measure *(*computed)(const void *ctx, struct bytes name);
    const void *ctx;
    /* Adds the names that `computed` knows, for a misspelt one. May be NULL. */
    void (*suggest)(const void *ctx, struct suggestion *s);
    bool reads_lines; /* RULES_ONE_MODEL: see measure_field_of_lines */
};
/* expr_parse with computed traits. */
enum error_code expr_parse_in(struct bytes text, const struct expr_scope *scope,
                              struct arena *arena, struct expr **out, struct error *err);

/* Is the text meant as a measure, and not as a plain name? */
bool expr_is_measure(struct bytes text);

/* An enum field of the events in a window: event "." field [ "." column ] [ "(" days ")" ]. */
struct expr_field {
    const struct schema_event *event;
    const struct schema_field *field;
    uint32_t window_days;  /* 0: everything that is kept */
    struct expr_join join; /* to an enum column */
};
/* Errors as with expr_parse; `arena` is scratch. */
enum error_code expr_parse_field(struct bytes text, const struct schema *schema,
                                 struct arena *arena, struct expr_field *out, struct error *err);

/* Appends the expression's canonical text. It contains values, so never log it. Parsing it with the
 * same schema gives an equal expression. */
void expr_format(const struct expr *e, struct buf *out);
/* The same with computed traits written out, so that it parses without them and means the same. The
 * text may exceed SEGMENT_TEXT_MAX. */
void expr_format_full(const struct expr *e, struct buf *out);

#endif
