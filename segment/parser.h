/* Shared by parser.c (grammar) and check.c (names, types, bounds). Private to segment/.
 *
 * The parser reads a comparison without knowing types: an operator and literals. The checks turn it
 * into terms, so that a type error is reported at the value's column. */
#ifndef SEGMENT_PARSER_H
#define SEGMENT_PARSER_H

#include "lexer.h"

#include <segment/expr.h>

struct parser {
    struct lexer lexer;
    struct token token; /* the lookahead */
    const struct schema *schema;
    struct arena *arena;
    struct error *err;
    size_t n_terms; /* terms and `where` conditions so far */
    size_t depth;   /* open parentheses, `not`s and number lists around the token */
};

/* A growing list of nodes in the arena. */
struct expr_list {
    struct expr **items;
    size_t n, cap;
};

struct literal {
    struct token token;
    bool ago; /* TOKEN_DAYS followed by "ago" */
};

enum comparison_kind { COMPARE_SIGN, COMPARE_IN, COMPARE_BETWEEN };

/* The comparison after a trait, level, field or function. */
struct comparison {
    enum comparison_kind kind;
    struct token op;          /* the operator's first token; errors point here */
    bool negate;              /* "not in", "not between" */
    struct literal *literals; /* COMPARE_SIGN: 1, COMPARE_BETWEEN: 2, COMPARE_IN: any number */
    size_t n_literals;
};

/* parser.c */
/* "column N: expected X, found Y" at a token; Y never shows a value. */
enum error_code parser_expected(const struct parser *p, const struct token *found,
                                const char *expected);
/* The same with another code. */
enum error_code parser_refuse(const struct parser *p, enum error_code code,
                              const struct token *found, const char *expected);
enum error_code parser_nomem(const struct parser *p);
/* Enters one nesting level at `column`; the caller leaves it with `depth--`. */
enum error_code parser_enter(struct parser *p, uint32_t column);
/* Counts a term or condition; ERR_TOO_LARGE beyond SEGMENT_TERMS_MAX. */
enum error_code parser_count_term(struct parser *p, uint32_t column);
/* A term's node, counted against SEGMENT_TERMS_MAX. */
enum error_code parser_new_term(struct parser *p, enum expr_kind kind, uint32_t column,
                                struct expr **out);
enum error_code parser_list_add(struct parser *p, struct expr_list *list, struct expr *e);
/* The list as one node: its only item, or an AND / OR with items of the same kind flattened. */
enum error_code parser_list_join(struct parser *p, enum expr_kind kind, struct expr_list *list,
                                 struct expr **out);

/* hint.c */
/* Appends to the error what was probably meant, if the text near its column tells that. */
void parser_add_hint(const struct parser *p);

/* event_name.c */
/* Takes ".line" after an event, if it is there, and then gives the event of the lines. */
enum error_code parse_lines(struct parser *p, bool before_field, const struct schema_event **event);
/* For a name that is no number or enum of the event: an error if it is one of its texts, or a field
 * of its lines or its parent. */
enum error_code check_misplaced_field(struct parser *p, const struct schema_event *event,
                                      const struct token *name);

/* expiring.c */
/* Is it this lower-case word, bare and in any case? */
bool token_is_word(const struct token *t, const char *word);
enum error_code check_expiring_counter(struct parser *p, const struct token *name, struct expr *e);
enum error_code check_period(struct parser *p, const struct token *period, struct expr *e);

/* check.c. `name` is the token that has the name. */
enum error_code check_text(struct parser *p, const struct token *name, const char *what,
                           size_t max_len);
enum error_code check_namespace(struct parser *p, const struct token *name,
                                const struct schema_namespace **out);
/* ERR_UNKNOWN_NAME: a word before "(" that is no function. */
enum error_code check_no_function(struct parser *p, const struct token *name);
enum error_code check_trait(struct parser *p, const struct token *name,
                            const struct schema_trait **out);
enum error_code check_event(struct parser *p, const struct token *name,
                            const struct schema_event **out);
enum error_code check_field(struct parser *p, const struct schema_event *event,
                            const struct token *name, const struct schema_field **out);
enum error_code check_enum_field(struct parser *p, const struct schema_field *field,
                                 const struct token *name);
/* Does e->event keep counts (sums of e->field), and for this window? */
enum error_code check_counted(struct parser *p, const struct expr *e, const struct token *name);
enum error_code check_summed(struct parser *p, const struct expr *e, const struct token *name);
enum error_code check_window(struct parser *p, const struct token *window, struct expr *e);
enum error_code check_where(struct parser *p, const struct token *name,
                            const struct comparison *cmp, struct expr_where *out);
/* A comparison of a trait; of the level; of the count, sum or last day that `term` describes. */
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
