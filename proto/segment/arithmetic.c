/* `+ - * /`, `at`, parentheses and literals. */
#include "parser.h"

/* --- primaries --- */

bool parser_at_operand(const struct parser *p)
{
    const struct token *t = &p->token;
    if (t->keyword != KEYWORD_NONE)
        return t->keyword >= KEYWORD_TRUE && t->keyword <= KEYWORD_LAST;
    return (t->kind != TOKEN_END && t->kind <= TOKEN_OPEN) || t->kind == TOKEN_MINUS;
}

enum error_code parse_literal(struct parser *p, struct operand *out)
{
    const struct token *t = &p->token;
    bool has_unit = t->kind == TOKEN_DAYS || token_is_time(t);
    *out = (struct operand){.token = *t};
    if (!token_is_name(t) && t->kind != TOKEN_NUMBER && t->kind != TOKEN_DATE && !has_unit)
        return parser_expected(p, t, "a value");
    enum error_code rc = parser_advance(p);
    if (rc || !has_unit || !parser_at(p, KEYWORD_AGO))
        return rc;
    out->ago = true;
    return parser_advance(p);
}

static enum error_code parse_enclosed(struct parser *p, struct operand *out)
{
    enum error_code rc = parser_enter(p, p->token.column);
    if (!rc)
        rc = parser_advance(p);
    if (!rc)
        rc = parse_expression(p, CODED(word_condition_or_measure, "a condition or a measure"), out);
    if (rc)
        return rc;
    operand_read_day(p, out);
    if (operand_is_word(out))
        rc = operand_to_measure(p, out);
    p->depth--;
    p->is_new = p->is_new || !out->condition;
    out->is_enclosed = true;
    return rc ? rc
              : parser_take(p, TOKEN_CLOSE,
                            out->condition ? CODED(word_and_or_close, "'and', 'or' or ')'")
                                           : CODED(word_operator_or_close, "an operator or ')'"));
}

static enum error_code measure_of_level(struct parser *p, struct operand *out)
{
    const struct measure m = {.kind = MEASURE_LEVEL, .type = AS_TEXT, .column = out->token.column};
    if (!p->schema->level_by)
        return parser_invalid(
            p, m.column, CODED(no_levels, "expected a condition; this cluster declares no levels"));
    return parser_new_measure(p, &m, &out->measure);
}

static enum error_code parse_keyword(struct parser *p, struct operand *out)
{
    enum keyword k = p->token.keyword;
    enum error_code rc = parser_advance(p);
    if (rc)
        return rc;
    if (k == KEYWORD_LEVEL)
        return measure_of_level(p, out);
    if (k == KEYWORD_COUNT && p->takes_totals && p->token.kind != TOKEN_OPEN)
        return total_of_members(p, out);
    if (k != KEYWORD_TRUE && k != KEYWORD_FALSE)
        return parse_function(p, out);
    rc = parser_new_term(p, EXPR_CONST, out->token.column, &out->condition);
    if (!rc)
        out->condition->truth = k == KEYWORD_TRUE;
    return rc;
}

static enum error_code parse_primary(struct parser *p, struct operand *out)
{
    *out = (struct operand){.token = p->token};
    enum error_code rc = p->parse_own ? p->parse_own(p, out) : ERR_OK;
    if (rc || out->measure)
        return rc;
    if (p->token.kind == TOKEN_OPEN)
        return parse_enclosed(p, out);
    if (p->token.keyword != KEYWORD_NONE && parser_at_operand(p))
        return parse_keyword(p, out);
    if (parser_at_case(p))
        return parse_case(p, out);
    rc = parse_literal(p, out);
    if (rc || out->token.kind != TOKEN_WORD || p->token.kind != TOKEN_OPEN)
        return rc;
    return parse_function(p, out);
}

/* --- at --- */

/* In `count(order) > 1 at 30d ago` it would move only the 1. */
static enum error_code parse_at(struct parser *p, struct operand *o)
{
    if (operand_is_literal(o) && !o->is_enclosed &&
        !(token_is_name(&o->token) && parser_knows(p, o->token.text, NULL)))
        return parser_invalid(p, p->token.column,
                              CODED(at_needs_measure,
                                    "expected a measure or a computed trait before 'at'; to move a "
                                    "whole condition, write (CONDITION) at 30d ago"));
    struct measure m = {.kind = MEASURE_AT, .n_operands = 1};
    enum error_code rc = operand_to_measure(p, o);
    if (!rc)
        rc = parser_advance(p);
    if (!rc)
        rc = parse_day(p, &m.day);
    if (rc)
        return rc;
    const struct measure *moved = o->measure;
    m.operands = &moved;
    m.type = moved->type;
    m.column = moved->column;
    return parser_new_measure(p, &m, &o->measure);
}

/* --- operators --- */

static enum error_code type_of_dates(struct parser *p, struct measure *m)
{
    const struct measure *left = m->operands[0], *right = m->operands[1];
    const struct measure *days = left->type == AS_DATE ? right : left;
    m->type = AS_DATE;
    if (m->kind == MEASURE_SUBTRACT && left->type != AS_DATE)
        return type_refuse(p, right, "a number");
    if (m->kind == MEASURE_SUBTRACT && right->type == AS_DATE)
        m->type = AS_WHOLE;
    else if (days->type == AS_DECIMAL)
        return parser_invalid(p, days->column,
                              CODED(fractional_days, "expected whole days, found a number that may "
                                                     "have a fraction; write floor() around it"));
    else if (days->type != AS_WHOLE)
        return type_refuse(p, days, CODED(word_example_days, "days such as 7d"));
    return ERR_OK;
}

/* A condition counts as 0 or 1. */
static enum error_code type_of_numbers(struct parser *p, struct measure *m)
{
    m->type = m->kind == MEASURE_DIVIDE ? AS_DECIMAL : AS_WHOLE;
    for (size_t i = 0; i < m->n_operands; i++) {
        const struct measure *operand = m->operands[i];
        enum error_code rc = operand->type == AS_TRUTH ? ERR_OK : type_join(p, operand, &m->type);
        if (rc)
            return rc;
    }
    return ERR_OK;
}

enum error_code arithmetic_of(struct parser *p, enum measure_kind kind, const struct measure *left,
                              const struct measure *right, struct measure **out)
{
    const struct measure *operands[] = {left, right};
    struct measure m = {
        .kind = kind, .column = left->column, .operands = operands, .n_operands = 2};
    bool has_date = left->type == AS_DATE || right->type == AS_DATE;
    enum error_code rc =
        has_date && kind <= MEASURE_SUBTRACT ? type_of_dates(p, &m) : type_of_numbers(p, &m);
    for (size_t i = 0; !rc && i < m.n_operands; i++)
        rc = birthday_to_solar(p, &operands[i]);
    return rc ? rc : parser_new_measure(p, &m, out);
}

/* A number stays a literal, so that `- 5` and `-5` are the same. */
static enum error_code negate_number(struct parser *p, struct token *t)
{
    if (t->text.data[0] == '-') {
        t->text = bytes_of(t->text.data + 1, t->text.len - 1);
        return ERR_OK;
    }
    uint8_t *text = arena_alloc(p->arena, t->text.len + 1);
    if (!text)
        return parser_nomem(p);
    text[0] = '-';
    memcpy(text + 1, t->text.data, t->text.len);
    t->text = bytes_of(text, t->text.len + 1);
    return ERR_OK;
}

static enum error_code negate(struct parser *p, uint32_t column, struct operand *o)
{
    const struct measure like = {.kind = MEASURE_CONSTANT, .type = AS_WHOLE, .column = column};
    struct measure *zero = NULL;
    p->is_new = true;
    if (operand_is_literal(o) && o->token.kind == TOKEN_NUMBER) {
        o->token.column = column;
        return negate_number(p, &o->token);
    }
    enum error_code rc = operand_to_measure(p, o);
    if (!rc)
        rc = parser_new_measure(p, &like, &zero);
    return rc ? rc : arithmetic_of(p, MEASURE_SUBTRACT, zero, o->measure, &o->measure);
}

static enum error_code parse_factor(struct parser *p, struct operand *out)
{
    uint32_t column = p->token.column;
    bool is_negative = p->token.kind == TOKEN_MINUS;
    enum error_code rc = is_negative ? parser_advance(p) : ERR_OK;
    if (!rc)
        rc = parse_primary(p, out);
    if (!rc)
        rc = parse_joined_key(p, out);
    while (!rc && token_is_word(&p->token, "at"))
        rc = parse_at(p, out);
    return rc || !is_negative ? rc : negate(p, column, out);
}

/* `first` is TOKEN_PLUS for a sum, and TOKEN_TIMES for a product. A long chain costs no stack here;
 * the audit bounds the depth of its tree. */
static enum error_code parse_chain(struct parser *p, enum token_kind first, struct operand *out)
{
    static const enum measure_kind kinds[] = {MEASURE_ADD, MEASURE_SUBTRACT, MEASURE_MULTIPLY,
                                              MEASURE_DIVIDE};
    bool is_sum = first == TOKEN_PLUS;
    enum error_code rc = is_sum ? parse_chain(p, TOKEN_TIMES, out) : parse_factor(p, out);
    while (!rc && (p->token.kind == first || p->token.kind == first + 1)) {
        enum measure_kind kind = kinds[p->token.kind - TOKEN_PLUS];
        struct operand right = {0};
        rc = operand_to_measure(p, out);
        if (!rc)
            rc = parser_advance(p);
        if (!rc)
            rc = is_sum ? parse_chain(p, TOKEN_TIMES, &right) : parse_factor(p, &right);
        if (!rc && out->measure->type == AS_DATE && token_is_time(&right.token) && !right.ago)
            rc = parser_refuse(p, ERR_INVALID, &right.token,
                               CODED(word_whole_days, "whole days such as 1d"));
        if (!rc)
            rc = operand_to_measure(p, &right);
        if (!rc)
            rc = arithmetic_of(p, kind, out->measure, right.measure, &out->measure);
    }
    return rc;
}

enum error_code parse_arithmetic(struct parser *p, struct operand *out)
{
    return parse_chain(p, TOKEN_PLUS, out);
}
