/* `case COND: X, COND: Y, else Z`, and what the bare names among its results mean. */
#include "parser.h"

#include <cluster/levels.h>

struct arms {
    struct expr_list conditions; /* NULL for `else` */
    struct operand_list results;
};

bool parser_at_case(const struct parser *p)
{
    if (!token_is_word(&p->token, "case") || lexer_continues_name(&p->lexer))
        return false;
    return lexer_peek(&p->lexer, 1).kind != TOKEN_MINUS ||
           !levels_readable_trait(p->schema, p->token.text);
}

static enum error_code parse_condition(struct parser *p, struct expr **out)
{
    struct operand o;
    enum error_code rc = parse_expression(p, CODED(word_a_condition, "a condition"), &o);
    if (!rc && !o.condition && p->token.kind == TOKEN_CLOSE)
        return parser_expected(
            p, &o.token,
            CODED(word_condition_or_else,
                  "a condition or 'else' (put a case that others follow in parentheses)"));
    if (!rc)
        rc = operand_to_condition(p, &o);
    *out = o.condition;
    return rc ? rc : parser_take(p, TOKEN_COLON, CODED(word_colon_and_result, "':' and a result"));
}

/* After "case" or a comma. */
static enum error_code parse_arm(struct parser *p, struct arms *arms, bool *is_last)
{
    struct expr *condition = NULL;
    struct operand *result = NULL;
    bool is_else =
        token_is_word(&p->token, "else") &&
        !(levels_readable_trait(p->schema, p->token.text) && lexer_continues_name(&p->lexer));
    if (is_else && arms->results.n == 0)
        return error_set(
            p->err, ERR_SYNTAX,
            CODED(else_needs_condition, "column %u: expected a condition before 'else'"),
            p->token.column);
    enum error_code rc = is_else ? parser_advance(p) : parse_condition(p, &condition);
    if (!rc)
        rc = parser_list_add(p, &arms->conditions, condition);
    if (!rc)
        rc = parser_add_operand(p, &arms->results, &result);
    if (!rc)
        rc = parse_expression(p, CODED(word_a_result, "a result"), result);
    if (!rc && token_is_word(&p->token, "else"))
        rc = error_set(p->err, ERR_SYNTAX,
                       CODED(else_needs_comma, "column %u: expected ',' before 'else'"),
                       p->token.column);
    *is_last = is_else || p->token.kind != TOKEN_COMMA;
    return rc;
}

static bool is_none(const struct parser *p, const struct operand *o)
{
    return operand_is_word(o) && token_is_word(&o->token, "none") &&
           !levels_readable_trait(p->schema, o->token.text);
}

static bool is_name(const struct operand *o)
{
    return operand_is_literal(o) && token_is_name(&o->token);
}

static enum error_code ambiguous(struct parser *p, const struct token *name)
{
    int len = (int)name->text.len;
    const char *text = (const char *)name->text.data;
    return error_set(p->err, ERR_INVALID,
                     CODED(label_is_trait, "column %u: a trait has this name; write (%.*s) for its "
                                           "value, or \"%.*s\" for the text"),
                     name->column, len, text, len, text);
}

/* The results are only names. They are numbers or dates if all of them name such, but a single one
 * could as well be a label. */
static enum error_code type_of_names(struct parser *p, const struct operand_list *results,
                                     enum measure_type *out)
{
    const struct token *name = NULL;
    enum measure_type type = AS_TEXT;
    size_t n = 0;
    *out = AS_TEXT;
    for (size_t i = 0; i < results->n; i++) {
        const struct operand *o = &results->items[i];
        if (is_none(p, o))
            continue;
        if (!operand_is_word(o) || !parser_knows(p, o->token.text, &type) || type == AS_TEXT ||
            type == AS_TRUTH)
            return ERR_OK;
        name = &o->token;
        n++;
    }
    *out = type;
    return n == 1 ? ambiguous(p, name) : ERR_OK;
}

/* The results are only names. If a bare one names a value and another nothing, then either the
 * second is misspelt, or the first is meant as a label. */
static enum error_code check_mixed_names(struct parser *p, const struct operand_list *results)
{
    const struct token *value = NULL, *unknown = NULL;
    for (size_t i = 0; i < results->n; i++) {
        const struct operand *o = &results->items[i];
        enum measure_type type = AS_TEXT;
        if (!operand_is_word(o) || token_is_word(&o->token, "none"))
            continue;
        if (!parser_knows(p, o->token.text, &type) && !unknown)
            unknown = &o->token;
        if (type != AS_TEXT && !value)
            value = &o->token;
    }
    if (!value || !unknown)
        return ERR_OK;
    struct bytes like = check_similar_trait(p, unknown->text).best;
    const char *advice = CODED(
        hint_case_results,
        "Write a \"label\" in quotes, a (value) in parentheses, and none or no else for no value");
    p->has_null_advice = true;
    if (like.len)
        return error_set(p->err, ERR_UNKNOWN_NAME,
                         CODED_AROUND(misspelt_case_result, (4),
                                      "column %u: this result is no trait, but the one at column "
                                      "%u is; did you mean '%.*s'? %s"),
                         unknown->column, value->column, (int)like.len, (const char *)like.data,
                         advice);
    return error_set(
        p->err, ERR_UNKNOWN_NAME,
        CODED_AROUND(mixed_case_results, (3),
                     "column %u: this result is no trait, but the one at column %u is. %s"),
        unknown->column, value->column, advice);
}

/* The type of the first result that is no name, which tells what the names are. */
static enum error_code type_of_results(struct parser *p, const struct operand_list *results,
                                       enum measure_type *out)
{
    for (size_t i = 0; i < results->n; i++) {
        struct operand *o = &results->items[i];
        if (is_name(o))
            continue;
        enum error_code rc = operand_to_measure(p, o);
        if (!rc)
            *out = o->measure->type;
        return rc;
    }
    enum error_code rc = check_mixed_names(p, results);
    return rc ? rc : type_of_names(p, results, out);
}

static enum error_code read_result(struct parser *p, struct operand *o, enum measure_type *type)
{
    enum measure_type named = AS_WHOLE;
    if (*type != AS_TEXT && is_none(p, o))
        return ERR_OK;
    if (*type == AS_TEXT && operand_is_word(o) && !is_none(p, o) &&
        parser_knows(p, o->token.text, &named) && named == AS_TEXT)
        return ambiguous(p, &o->token);
    enum error_code rc = *type == AS_TEXT ? operand_to_text(p, o) : operand_to_value(p, o, *type);
    return rc ? rc : type_join(p, o->measure, type);
}

static enum error_code case_of(struct parser *p, const struct arms *arms, struct operand *out)
{
    size_t n = arms->results.n;
    struct measure like = {.kind = MEASURE_CASE, .column = out->token.column, .n_operands = n};
    like.conditions = arena_alloc(p->arena, n * sizeof *like.conditions);
    if (!like.conditions)
        return parser_nomem(p);
    enum error_code rc = type_of_results(p, &arms->results, &like.type);
    for (size_t i = 0; !rc && i < n; i++)
        rc = read_result(p, &arms->results.items[i], &like.type);
    if (!rc)
        rc = parser_new_measure(p, &like, &out->measure);
    for (size_t i = 0; !rc && i < n; i++) {
        out->measure->conditions[i] = arms->conditions.items[i];
        out->measure->operands[i] = arms->results.items[i].measure;
    }
    return rc;
}

enum error_code parse_case(struct parser *p, struct operand *out)
{
    struct arms arms = {0};
    bool is_last = false;
    enum error_code rc = parser_enter(p, p->token.column);
    while (!rc && !is_last) {
        rc = parser_advance(p);
        if (!rc)
            rc = parse_arm(p, &arms, &is_last);
    }
    if (rc)
        return rc;
    p->depth--;
    return case_of(p, &arms, out);
}
