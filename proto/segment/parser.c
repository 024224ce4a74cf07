/* `or`, `and` and `not`, and the entries of the parser. */
#include "parser.h"

/* Any number of `not`s in a loop, so that they cost no stack; two cancel each other out. */
static enum error_code parse_not(struct parser *p, struct operand *out)
{
    struct token first = p->token;
    size_t outer = p->depth;
    enum error_code rc = ERR_OK;
    while (!rc && parser_at(p, KEYWORD_NOT)) {
        rc = parser_enter(p, p->token.column);
        if (!rc)
            rc = parser_advance(p);
    }
    size_t n = p->depth - outer;
    if (!rc && !parser_at_operand(p))
        rc = parser_expected(p, &p->token, "a condition");
    if (!rc)
        rc = parse_arithmetic(p, out);
    if (!rc)
        rc = parse_compared(p, out);
    if (!rc && n > 0)
        rc = operand_to_condition(p, out);
    p->depth = outer;
    if (rc || n % 2 == 0)
        return rc;
    if (out->condition->kind != EXPR_NOT)
        return parser_new_not(p, first.column, &out->condition);
    out->condition = out->condition->children[0];
    return ERR_OK;
}

static enum error_code parse_joined(struct parser *p, enum expr_kind kind, struct operand *out)
{
    enum keyword word = kind == EXPR_OR ? KEYWORD_OR : KEYWORD_AND;
    struct expr_list list = {0};
    for (;;) {
        enum error_code rc = kind == EXPR_OR ? parse_joined(p, EXPR_AND, out) : parse_not(p, out);
        if (rc || (list.n == 0 && !parser_at(p, word)))
            return rc;
        rc = operand_to_condition(p, out);
        if (!rc)
            rc = parser_list_add(p, &list, out->condition);
        if (!rc && !parser_at(p, word))
            return parser_list_join(p, kind, &list, &out->condition);
        if (!rc)
            rc = parser_advance(p);
        if (rc)
            return rc;
    }
}

enum error_code parse_expression(struct parser *p, const char *what, struct operand *out)
{
    *out = (struct operand){.token = p->token};
    if (!parser_at(p, KEYWORD_NOT) && !parser_at_operand(p))
        return parser_expected(p, &p->token, what);
    return parse_joined(p, EXPR_OR, out);
}

enum error_code parse_measure(struct parser *p, struct measure **out)
{
    struct operand o;
    enum error_code rc = parse_expression(p, "a measure", &o);
    if (!rc && operand_is_literal(&o) && o.token.kind == TOKEN_STRING)
        p->is_new = true;
    if (!rc)
        rc = operand_to_measure(p, &o);
    *out = o.measure;
    return rc;
}

/* Definitions may be stored in canonical form, so that form must parse again. Frees the text. */
static enum error_code check_canonical_size(struct buf *text, struct error *err)
{
    size_t len = text->len;
    buf_free(text);
    if (len <= SEGMENT_TEXT_MAX)
        return ERR_OK;
    return error_set(err, ERR_TOO_LARGE,
                     CODED(canonical_too_long,
                           "column 1: expected at most %d bytes in canonical form, found more"),
                     SEGMENT_TEXT_MAX);
}

static enum error_code begin(struct parser *p, struct bytes text)
{
    enum error_code rc = parser_begin(p, text);
    return rc ? rc : parser_advance(p);
}

enum error_code expr_parse_in(struct bytes text, const struct expr_scope *scope,
                              struct arena *arena, struct expr **out, struct error *err)
{
    struct parser p = {.schema = scope->schema, .scope = scope, .arena = arena, .err = err};
    struct operand o = {0};
    struct buf canonical = {0};
    *out = NULL;
    enum error_code rc = begin(&p, text);
    if (!rc)
        rc = parse_expression(&p, "a condition", &o);
    if (!rc)
        rc = operand_to_condition(&p, &o);
    if (!rc)
        rc = parser_take(&p, TOKEN_END, CODED(word_and_or_end, "'and', 'or' or the end"));
    if (!rc && p.is_new)
        rc = audit_condition(&p, &(struct audit){0}, o.condition);
    if (rc)
        return parser_end(&p, rc);
    o.condition->is_new = p.is_new;
    o.condition->has_bare_keyword = p.has_bare_keyword;
    expr_format(o.condition, &canonical);
    rc = check_canonical_size(&canonical, err);
    *out = rc ? NULL : o.condition;
    return rc;
}

enum error_code expr_parse(struct bytes text, const struct schema *schema, struct arena *arena,
                           struct expr **out, struct error *err)
{
    return expr_parse_in(text, &(struct expr_scope){.schema = schema}, arena, out, err);
}

enum error_code measure_parse(struct bytes text, const struct expr_scope *scope,
                              struct arena *arena, struct measure **out, struct error *err)
{
    struct parser p = {.schema = scope->schema, .scope = scope, .arena = arena, .err = err};
    struct measure *m = NULL;
    struct buf canonical = {0};
    *out = NULL;
    enum error_code rc = begin(&p, text);
    if (!rc)
        rc = parse_measure(&p, &m);
    if (!rc)
        rc = parser_take(&p, TOKEN_END, CODED(word_operator_or_end, "an operator or the end"));
    if (!rc)
        rc = audit_measure(&p, &(struct audit){0}, m);
    if (rc)
        return parser_end(&p, rc);
    m->has_bare_keyword = p.has_bare_keyword;
    measure_format(m, &canonical);
    rc = check_canonical_size(&canonical, err);
    *out = rc ? NULL : m;
    return rc;
}

enum error_code measure_parse_watched(struct bytes text, const struct expr_scope *scope,
                                      struct arena *arena, struct measure **out, struct error *err)
{
    struct parser p = {.schema = scope->schema, .arena = arena, .err = err};
    struct measure m = {.kind = MEASURE_IDS, .type = AS_WHOLE, .column = 1};
    if (text.len < 5 || memcmp(text.data, "id(", 3) != 0 || text.data[text.len - 1] != ')')
        return measure_parse(text, scope, arena, out, err);
    *out = NULL;
    struct token name = {.text = bytes_of(text.data + 3, text.len - 4), .column = 4};
    name.kind = lexer_is_plain_name(name.text) ? TOKEN_WORD : TOKEN_STRING; /* errors echo words */
    enum error_code rc = check_namespace(&p, &name, &m.ns);
    return rc ? rc : parser_new_measure(&p, &m, out);
}

bool expr_is_measure(struct bytes text)
{
    return text.len > 0 && memchr(text.data, '(', text.len);
}

enum error_code parse_field_to_end(struct parser *p, struct expr_field *out)
{
    struct measure_events e = {.fold = FOLD_DISTINCT};
    struct token field;
    uint32_t days = 0;
    enum error_code rc = parse_event_field(p, &e, &field);
    if (!rc)
        rc = p->token.kind == TOKEN_DOT ? parse_enum_join(p, &e)
                                        : check_enum_field(p, e.field, &field);
    if (!rc && p->token.kind == TOKEN_OPEN)
        rc = check_coupon_window(p, e.event);
    if (!rc && p->token.kind == TOKEN_OPEN)
        rc = parse_last_days(p, e.event, &days);
    if (!rc)
        (void)of_lines_turn(p, &e);
    *out = (struct expr_field){e.event, e.field, days, e.join};
    return rc ? rc
              : parser_take(p, TOKEN_END,
                            days ? "the end"
                                 : CODED(word_window_or_end, "a window such as (30d), or the end"));
}

enum error_code expr_parse_field(struct bytes text, const struct schema *schema,
                                 struct arena *arena, struct expr_field *out, struct error *err)
{
    struct parser p = {.schema = schema, .arena = arena, .err = err};
    enum error_code rc = begin(&p, text);
    return rc ? rc : parse_field_to_end(&p, out);
}
