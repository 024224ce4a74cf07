/* Shared by the files of the parser. Private to proto/segment/.
 *
 * One descent without backtracking reads conditions and measures alike, and each rule gives an
 * operand. A literal stays a token until its place says what it is, so `gold` can become a text, a
 * level or a trait, and a type error is reported at the value's column. audit.c then checks what
 * only the whole tree shows. */
#ifndef SEGMENT_PARSER_H
#define SEGMENT_PARSER_H

#include "amount.h"
#include "lexer.h"
#include "words.h"

#include <segment/report.h>
#include <segment/suggestion.h>

struct operand;

struct parser {
    struct lexer lexer;
    struct token token; /* the lookahead */
    const struct schema *schema;
    const struct expr_scope *scope; /* may be NULL */
    struct arena *arena;
    struct error *err;
    size_t n_terms;        /* terms, `where` conditions and measures so far */
    size_t depth;          /* open parentheses, `not`s, cases and number lists around the token */
    struct measure *spare; /* its memory is used again */
    bool is_new;           /* as in struct expr */
    bool has_bare_keyword; /* as in struct expr */
    bool has_null_advice;  /* the error says already how to write "no value" */
    bool takes_totals;     /* the text is a column of a report */
    /* In a report over events: reads a primary of its own, or leaves `out` and the token alone. */
    enum error_code (*parse_own)(struct parser *p, struct operand *out);
};

/* A growing list of nodes in the arena. */
struct expr_list {
    struct expr **items;
    size_t n, cap;
};

/* A condition, a measure, or else the literal `token`. */
struct operand {
    struct token token; /* its first */
    struct expr *condition;
    struct measure *measure;
    bool ago;         /* days, hours or minutes followed by "ago" */
    bool is_enclosed; /* in parentheses */
};

struct operand_list {
    struct operand *items;
    size_t n, cap;
};

enum comparison_kind { COMPARE_SIGN, COMPARE_IN, COMPARE_BETWEEN, COMPARE_LIKE };

/* The comparison after a measure or a field. */
struct comparison {
    enum comparison_kind kind;
    struct token op;            /* the operator's first token; errors point here */
    bool negate;                /* "not in", "not between", "not like" */
    struct operand_list values; /* COMPARE_BETWEEN: 2, COMPARE_IN: any number; else 1 */
};

static inline bool operand_is_literal(const struct operand *o)
{
    return !o->condition && !o->measure;
}
static inline bool operand_is_word(const struct operand *o)
{
    return operand_is_literal(o) && o->token.kind == TOKEN_WORD;
}
static inline bool comparison_is_negative(const struct comparison *cmp)
{
    return cmp->negate || cmp->op.kind == TOKEN_NE;
}
static inline bool comparison_is_ordered(const struct comparison *cmp)
{
    return cmp->kind == COMPARE_BETWEEN || cmp->op.kind >= TOKEN_LT;
}
static inline bool token_is_time(const struct token *t)
{
    return t->kind == TOKEN_HOURS || t->kind == TOKEN_MINUTES;
}
static inline bool type_is_number(enum measure_type type)
{
    return type == AS_WHOLE || type == AS_DECIMAL;
}

/* parser_steps.c */
/* The first token is read by parser_advance. */
enum error_code parser_begin(struct parser *p, struct bytes text);
/* Adds a hint to an error, and returns `rc`. */
enum error_code parser_end(const struct parser *p, enum error_code rc);
enum error_code parser_advance(struct parser *p);
bool parser_at(const struct parser *p, enum keyword k);
enum error_code parser_take(struct parser *p, enum token_kind kind, const char *expected);
/* Takes a name, bare or quoted. A keyword that is meant as a name needs quotes. */
enum error_code parser_take_name(struct parser *p, const char *expected, struct token *out);
/* The same for a field. A keyword such as `channel` needs no quotes if `event` has that field. */
enum error_code parser_take_field(struct parser *p, const struct schema_event *event,
                                  const char *expected, struct token *out);
/* "column N: expected X, found Y" at a token; Y never shows a value. */
enum error_code parser_expected(const struct parser *p, const struct token *found,
                                const char *expected);
/* The same with another code. */
enum error_code parser_refuse(const struct parser *p, enum error_code code,
                              const struct token *found, const char *expected);
/* ERR_INVALID with "column N: TEXT". */
enum error_code parser_invalid(const struct parser *p, uint32_t column, const char *text);
enum error_code parser_nomem(const struct parser *p);
/* Enters one nesting level at `column`; the caller leaves it with `depth--`. */
enum error_code parser_enter(struct parser *p, uint32_t column);
/* Counts a term or condition; ERR_TOO_LARGE beyond SEGMENT_TERMS_MAX. */
enum error_code parser_count_term(struct parser *p, uint32_t column);
enum error_code parser_new_node(struct parser *p, enum expr_kind kind, uint32_t column,
                                struct expr **out);
/* A term's node, counted against SEGMENT_TERMS_MAX. */
enum error_code parser_new_term(struct parser *p, enum expr_kind kind, uint32_t column,
                                struct expr **out);
/* Replaces `*e` with its negation. */
enum error_code parser_new_not(struct parser *p, uint32_t column, struct expr **e);
/* A counted copy of `like` with its own array of operands, zeroed if `like` has none. */
enum error_code parser_new_measure(struct parser *p, const struct measure *like,
                                   struct measure **out);
/* Takes back a measure that nothing points to. */
void parser_drop_measure(struct parser *p, struct measure *m);
/* Makes room for one more item of `size` bytes in an array of the arena. */
enum error_code parser_grow(struct parser *p, void **items, size_t n, size_t *cap, size_t size);
enum error_code parser_add_operand(struct parser *p, struct operand_list *list,
                                   struct operand **out);
enum error_code parser_list_add(struct parser *p, struct expr_list *list, struct expr *e);
/* The list as one node: its only item, or an AND / OR with items of the same kind flattened. */
enum error_code parser_list_join(struct parser *p, enum expr_kind kind, struct expr_list *list,
                                 struct expr **out);

/* parser.c */
/* A whole condition or measure. `what` names it, if the text has none here. */
enum error_code parse_expression(struct parser *p, const char *what, struct operand *out);
enum error_code parse_measure(struct parser *p, struct measure **out);
/* As expr_parse_field, from the token on. */
enum error_code parse_field_to_end(struct parser *p, struct expr_field *out);

/* comparison.c */
/* Makes the operand a condition, if a comparison follows it. */
enum error_code parse_compared(struct parser *p, struct operand *o);
/* A comparison with literals only. */
enum error_code parse_field_comparison(struct parser *p, struct comparison *cmp);
/* Makes a first(EVENT) or last(EVENT) count by the second, and refuses any other measure. */
enum error_code measure_to_time(struct parser *p, struct measure *m);
/* The condition that a date is today or later. */
enum error_code comparison_from_today(struct parser *p, struct measure *date, struct expr **out);
/* The condition that the measure has a value. */
enum error_code comparison_of_presence(struct parser *p, struct measure *m, struct expr **out);

/* arithmetic.c */
bool parser_at_operand(const struct parser *p);
enum error_code parse_literal(struct parser *p, struct operand *out);
enum error_code parse_arithmetic(struct parser *p, struct operand *out);
/* `kind` is MEASURE_ADD to MEASURE_DIVIDE. */
enum error_code arithmetic_of(struct parser *p, enum measure_kind kind, const struct measure *left,
                              const struct measure *right, struct measure **out);

/* operand.c. The operand_to_ functions set `measure` or `condition`. */
const char *type_text(enum measure_type type);
enum error_code type_refuse(const struct parser *p, const struct measure *m, const char *expected);
/* The definition of a computed trait that no trait of the schema hides, or NULL. */
const struct measure *parser_computed(const struct parser *p, struct bytes name);
/* Is it the name of a trait or a computed trait? `type` may be NULL. */
bool parser_knows(const struct parser *p, struct bytes name, enum measure_type *type);
enum error_code measure_of_name(struct parser *p, const struct token *name, struct measure **out);
/* Turns `today` and `yesterday` into `0d ago` and `1d ago`, unless they are traits. */
void operand_read_day(struct parser *p, struct operand *o);
/* Bare and quoted names are traits. */
enum error_code operand_to_measure(struct parser *p, struct operand *o);
/* Bare and quoted names are texts. */
enum error_code operand_to_text(struct parser *p, struct operand *o);
/* A bare name is a trait. A quoted one is a date if `among` is AS_DATE, and else a text. */
enum error_code operand_to_value(struct parser *p, struct operand *o, enum measure_type among);
enum error_code operand_to_condition(struct parser *p, struct operand *o);
/* Widens `*type` so that it also holds `m`. */
enum error_code type_join(struct parser *p, const struct measure *m, enum measure_type *type);

/* case.c */
bool parser_at_case(const struct parser *p);
enum error_code parse_case(struct parser *p, struct operand *out);

/* function.c */
/* After the function's name, which is `out->token`. */
enum error_code parse_function(struct parser *p, struct operand *out);
/* Refuses a constant that is no latitude, or no longitude. */
enum error_code check_degrees(struct parser *p, const struct measure *m, bool is_latitude);

/* columns.c */
enum error_code parse_column_name(struct parser *p, const struct schema_table *table,
                                  struct expr_join *out);
/* At the "." after a key of `table`, which is NULL if the value is none. */
enum error_code parse_join(struct parser *p, const struct schema_table *table,
                           struct expr_join *out);
/* The same after the field of `e`, for an enum column, and for a number or date column. */
enum error_code parse_enum_join(struct parser *p, struct measure_events *e);
enum error_code parse_number_join(struct parser *p, struct measure_events *e);
/* At the "." after a bound field whose events are added up. */
enum error_code refuse_column_total(struct parser *p);
/* Refuses a text column. */
enum error_code check_not_shown_only(struct parser *p, struct expr_join join, uint32_t column);
/* Puts a MEASURE_JOIN around `*m`. */
enum error_code join_wrap(struct parser *p, struct expr_join join, struct measure **m);
/* Is the token a trait that "." follows? An event of the same name wins. */
bool parser_at_joined_trait(const struct parser *p);
/* Takes "." and a column after a primary, if they are there. */
enum error_code parse_joined_key(struct parser *p, struct operand *o);
/* After the "(". */
enum error_code parse_nearest(struct parser *p, struct operand *out);

/* events.c */
/* After the "(" of a function of events. */
enum error_code parse_events(struct parser *p, enum events_fold fold, struct operand *out);
enum error_code parse_average(struct parser *p, struct operand *out);
/* Makes a measure of orders one of their lines, if it reads a measure_field_of_lines. False: it
 * does not, or it also needs something that only the order has. */
bool of_lines_turn(const struct parser *p, struct measure_events *e);
/* Makes a count of lines one of their orders. */
void of_lines_count_orders(struct measure_events *e);
/* A person has such an order exactly if she has such a line, and lines are counted faster. */
void of_lines_simplify(struct measure *subject, const struct comparison *cmp);
/* Those after "where", from the first field on. */
enum error_code parse_conditions(struct parser *p, struct measure_events *e);
/* The same for the columns of a table's own rows. */
enum error_code parse_row_conditions(struct parser *p, const struct schema_table *table,
                                     struct measure_events *e);
/* parse_conditions with the word "where", if that is the next token. */
enum error_code parse_any_conditions(struct parser *p, struct measure_events *e);
/* event "." field; `name` gets the token of the latter. */
enum error_code parse_event_field(struct parser *p, struct measure_events *e, struct token *name);

/* window.c */
/* days ")", from the token before them. `event` is NULL for a channel. */
enum error_code parse_last_days(struct parser *p, const struct schema_event *event, uint32_t *out);
/* Any window but a person's own. */
enum error_code parse_period(struct parser *p, struct measure_events *e);
bool parser_at_own_window(const struct parser *p);
enum error_code parse_own_window(struct parser *p, struct measure_events *e,
                                 const struct measure *ends[2]);
/* A date, `30d ago`, `today` or `yesterday`. */
enum error_code parse_day(struct parser *p, struct period_day *out);
/* Of TOKEN_HOURS or TOKEN_MINUTES. */
enum error_code check_seconds(struct parser *p, const struct token *t, uint32_t *out);
/* The days, today included, that must be kept for a PERIOD_SECONDS. */
uint32_t period_days_of_seconds(const struct period *period);

/* report.c */
/* After the "(" of a function: does it make a total of members, and not one of events? */
bool parser_at_total(const struct parser *p, const struct token *function);
enum error_code parse_total(struct parser *p, struct operand *out);
/* A bare `count`. */
enum error_code total_of_members(struct parser *p, struct operand *out);

/* audit.c */
/* Days from today; or, within an `at` with a date, from 1970. */
struct audit_read {
    struct measure_events events;
    const struct measure *own; /* the measure, with PERIOD_OWN */
    struct period_day day;
};
/* Zero it to start. The measures of one report share one. */
struct audit {
    size_t n_terms, n_bytes;
    struct audit_read reads[MEASURE_AGGREGATES_MAX];
    size_t n_reads;
};
enum error_code audit_condition(struct parser *p, struct audit *a, const struct expr *e);
enum error_code audit_measure(struct parser *p, struct audit *a, const struct measure *m);
/* The same for a report's key, which is more than shown. */
enum error_code audit_key(struct parser *p, struct audit *a, const struct measure *m);

/* hint.c */
/* Appends to the error what was probably meant, if the text near its column tells that. */
void parser_add_hint(const struct parser *p);

/* event_name.c */
/* For a name that is no event: an error if it is "refund" or "void", which need their event. */
enum error_code check_bare_reversal(struct parser *p, const struct token *name);
/* Takes ".line", ".refund" or ".void" after an event, if it is there, and gives that event. */
enum error_code parse_derived(struct parser *p, bool before_field,
                              const struct schema_event **event);
/* For a name that is no number or enum of the event: an error if it is one of its texts, or a field
 * of its lines or its parent. */
enum error_code check_misplaced_field(struct parser *p, const struct schema_event *event,
                                      const struct token *name);

/* expiring.c */
/* After the "(". */
enum error_code parse_expiring(struct parser *p, struct expr *term);
enum error_code parse_pending(struct parser *p, struct expr *term);
/* Does the argument of expiring() name the event of coupons, and not a counter? */
bool parser_at_coupons(const struct parser *p);
enum error_code parse_expiring_coupons(struct parser *p, struct operand *out);
/* At a window: refuses one that the event, if it is one of coupons, cannot have. */
enum error_code check_coupon_window(struct parser *p, const struct schema_event *event);

/* card.c */
/* After the "(" of card() or card_until(). */
enum error_code parse_card(struct parser *p, struct operand *out);

/* consent.c */
/* After the "(". */
enum error_code parse_consent(struct parser *p, struct operand *out);

/* solar.c */
/* A function of a date, around a measure_is_birthday. */
enum error_code birthday_wrap(struct parser *p, enum measure_kind function,
                              const struct measure *birthday, struct measure **out);
/* Puts solar() around `*m`, if it is a birthday. */
enum error_code birthday_to_solar(struct parser *p, const struct measure **m);

/* check.c. `name` is the token that has the name. */
bool check_may_echo(const struct token *name);
enum error_code check_unknown_name(struct parser *p, const struct token *name, const char *what,
                                   const struct suggestion *s);
/* The trait or computed trait whose name is most like this one. */
struct suggestion check_similar_trait(const struct parser *p, struct bytes name);
enum error_code check_text(struct parser *p, const struct token *name, const char *what,
                           size_t max_len);
enum error_code check_namespace(struct parser *p, const struct token *name,
                                const struct schema_namespace **out);
enum error_code check_trait(struct parser *p, const struct token *name,
                            const struct schema_trait **out);
enum error_code check_event(struct parser *p, const struct token *name,
                            const struct schema_event **out);
enum error_code check_field(struct parser *p, const struct schema_event *event,
                            const struct token *name, const struct schema_field **out);
enum error_code check_enum_field(struct parser *p, const struct schema_field *field,
                                 const struct token *name);
/* Does the event keep counts, sums of the field, and this window? */
enum error_code check_counted(struct parser *p, const struct measure_events *e,
                              const struct token *name);
enum error_code check_summed(struct parser *p, const struct schema_event *event,
                             const struct schema_field *field, const struct token *name);
enum error_code check_window(struct parser *p, const struct token *window,
                             const struct schema_event *event, uint32_t *out);
enum error_code check_amount(struct parser *p, enum unit unit, const struct operand *literal,
                             struct amount *out);
enum error_code check_refuse_like(struct parser *p, const struct comparison *cmp,
                                  enum measure_type found);
enum error_code check_wrong_order(struct parser *p, uint32_t column);
enum error_code check_where(struct parser *p, const struct comparison *cmp, struct expr_where *out);
/* A comparison with literals: of a trait; of the level; of the count, sum or last day that `term`
 * describes. */
enum error_code check_trait_comparison(struct parser *p, const struct schema_trait *trait,
                                       const struct token *name, const struct comparison *cmp,
                                       struct expr **out);
enum error_code check_level_comparison(struct parser *p, const struct token *name,
                                       const struct comparison *cmp, struct expr **out);
enum error_code check_number_comparison(struct parser *p, const struct expr *term,
                                        const struct comparison *cmp, struct expr **out);
enum error_code check_last_comparison(struct parser *p, const struct expr *term,
                                      const struct comparison *cmp, struct expr **out);

#endif
