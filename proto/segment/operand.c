/* An operand becomes a measure or a condition: names, literals and types. */
#include "parser.h"

#include <cluster/levels.h>

const char *type_text(enum measure_type type)
{
    static const char *const texts[] = {
        [AS_WHOLE] = "a number",
        [AS_DECIMAL] = "a number",
        [AS_DATE] = CODED(word_a_date, "a date"),
        [AS_TIME] = CODED(word_a_time, "a time"),
        [AS_TEXT] = "a text",
        [AS_TRUTH] = "a condition",
    };
    return texts[type];
}

enum error_code type_refuse(const struct parser *p, const struct measure *m, const char *expected)
{
    return error_set(p->err, ERR_INVALID,
                     CODED_AROUND(expected_found, (2, 3), "column %u: expected %s, found %s"),
                     m->column, expected, type_text(m->type));
}

enum error_code type_join(struct parser *p, const struct measure *m, enum measure_type *type)
{
    if (m->type == *type)
        return ERR_OK;
    if (!type_is_number(m->type) || !type_is_number(*type))
        return type_refuse(p, m, type_text(*type));
    *type = AS_DECIMAL;
    return ERR_OK;
}

/* --- names --- */

static enum measure_type type_of_trait(const struct schema_trait *trait)
{
    static const enum measure_type types[] = {
        [TRAIT_ENUM] = AS_TEXT,      [TRAIT_STRING] = AS_TEXT,   [TRAIT_DATE] = AS_DATE,
        [TRAIT_NUMBER] = AS_DECIMAL, [TRAIT_COUNTER] = AS_WHOLE, [TRAIT_SET] = AS_TEXT,
    };
    return types[trait->type];
}

const struct measure *parser_computed(const struct parser *p, struct bytes name)
{
    if (!p->scope || !p->scope->computed || levels_readable_trait(p->schema, name))
        return NULL;
    return p->scope->computed(p->scope->ctx, name);
}

bool parser_knows(const struct parser *p, struct bytes name, enum measure_type *type)
{
    const struct schema_trait *trait = levels_readable_trait(p->schema, name);
    const struct measure *definition = parser_computed(p, name);
    if (type && trait)
        *type = type_of_trait(trait);
    if (type && definition)
        *type = definition->type;
    return trait || definition;
}

enum error_code measure_of_name(struct parser *p, const struct token *name, struct measure **out)
{
    const struct measure *definition = parser_computed(p, name->text);
    struct measure m = {.kind = MEASURE_TRAIT, .column = name->column};
    if (definition) {
        p->is_new = true;
        m.kind = MEASURE_COMPUTED;
        m.type = definition->type;
        m.text = name->text;
        m.operands = &definition;
        m.n_operands = 1;
        return parser_new_measure(p, &m, out);
    }
    enum error_code rc = check_trait(p, name, &m.trait);
    if (rc)
        return rc;
    m.type = type_of_trait(m.trait);
    return parser_new_measure(p, &m, out);
}

void operand_read_day(struct parser *p, struct operand *o)
{
    bool is_today = token_is_word(&o->token, "today");
    if (!operand_is_word(o) || (!is_today && !token_is_word(&o->token, "yesterday")) ||
        levels_readable_trait(p->schema, o->token.text))
        return;
    p->is_new = true;
    o->token.kind = TOKEN_DAYS;
    o->token.text = bytes_of_str(is_today ? "0" : "1");
    o->ago = true;
}

/* --- literals --- */

/* A number's type goes by its value, so 5.0 and 5 are the same. `7d` is the number 7. */
static enum error_code read_number(struct parser *p, struct operand o, struct measure *m)
{
    struct amount a = {0};
    o.token.kind = TOKEN_NUMBER;
    enum error_code rc = check_amount(p, UNIT_WHOLE, &o, &a);
    m->type = a.fraction ? AS_DECIMAL : AS_WHOLE;
    if (!rc && a.fraction)
        rc = check_amount(p, UNIT_MILLIONTH, &o, &a);
    m->number = a.floor;
    return rc;
}

static enum error_code read_date(struct parser *p, const struct operand *o, struct measure *m)
{
    struct amount a = {0};
    enum error_code rc = check_amount(p, o->ago ? UNIT_DAYS_AGO : UNIT_DAY, o, &a);
    m->kind = o->ago ? MEASURE_TODAY : MEASURE_CONSTANT;
    m->type = AS_DATE;
    m->number = a.floor;
    return rc;
}

static enum error_code read_time(struct parser *p, const struct operand *o, struct measure *m)
{
    uint32_t seconds = 0;
    if (!o->ago)
        return parser_refuse(p, ERR_INVALID, &o->token,
                             CODED(word_example_time, "a time such as 3h ago"));
    enum error_code rc = check_seconds(p, &o->token, &seconds);
    m->kind = MEASURE_NOW;
    m->type = AS_TIME;
    m->number = -(int64_t)seconds;
    return rc;
}

static enum error_code constant_of(struct parser *p, struct operand *o, enum measure_type among)
{
    struct measure m = {.kind = MEASURE_CONSTANT, .type = AS_TEXT, .column = o->token.column};
    enum error_code rc = ERR_OK;
    if (token_is_time(&o->token))
        rc = read_time(p, o, &m);
    else if (o->ago || o->token.kind == TOKEN_DATE ||
             (token_is_name(&o->token) && among == AS_DATE))
        rc = read_date(p, o, &m);
    else if (!token_is_name(&o->token))
        rc = read_number(p, *o, &m);
    else if (o->token.text.len > STRING_VALUE_MAX)
        rc = check_text(p, &o->token, "a text", STRING_VALUE_MAX);
    else
        m.text = o->token.text;
    return rc ? rc : parser_new_measure(p, &m, &o->measure);
}

static enum error_code measure_of_condition(struct parser *p, struct operand *o)
{
    const struct expr *e = o->condition;
    struct measure m = {.kind = MEASURE_CONDITION, .type = AS_TRUTH, .column = e->column};
    if (e->kind == EXPR_CONST) {
        m.kind = MEASURE_CONSTANT;
        m.number = e->truth;
        p->n_terms--;
    } else {
        m.condition = e;
    }
    o->condition = NULL;
    return parser_new_measure(p, &m, &o->measure);
}

enum error_code operand_to_value(struct parser *p, struct operand *o, enum measure_type among)
{
    if (o->measure)
        return ERR_OK;
    if (o->condition)
        return measure_of_condition(p, o);
    operand_read_day(p, o);
    if (o->token.kind == TOKEN_WORD)
        return measure_of_name(p, &o->token, &o->measure);
    return constant_of(p, o, among);
}

enum error_code operand_to_text(struct parser *p, struct operand *o)
{
    return operand_is_word(o) ? constant_of(p, o, AS_TEXT) : operand_to_value(p, o, AS_TEXT);
}

enum error_code operand_to_measure(struct parser *p, struct operand *o)
{
    struct amount day;
    if (!operand_is_literal(o) || o->token.kind != TOKEN_STRING || o->is_enclosed)
        return operand_to_value(p, o, AS_TEXT);
    if (amount_of_token(UNIT_DAY, &o->token, &day) == AMOUNT_OK)
        return constant_of(p, o, AS_DATE);
    return measure_of_name(p, &o->token, &o->measure);
}

/* --- conditions --- */

/* `vip` alone is `vip = true`. */
static enum error_code condition_of_truth(struct parser *p, struct operand *o)
{
    uint32_t column = o->measure->column;
    const struct measure like = {
        .kind = MEASURE_CONSTANT, .type = AS_TRUTH, .column = column, .number = 1};
    const struct measure **others = arena_alloc(p->arena, sizeof *others);
    struct measure *truth = NULL;
    if (!others)
        return parser_nomem(p);
    enum error_code rc = parser_new_measure(p, &like, &truth);
    if (!rc)
        rc = parser_new_term(p, EXPR_COMPARE, column, &o->condition);
    if (rc)
        return rc;
    p->is_new = true;
    others[0] = truth;
    o->condition->test = TEST_IN;
    o->condition->subject = o->measure;
    o->condition->others = others;
    o->condition->n_others = 1;
    o->measure = NULL;
    return ERR_OK;
}

enum error_code operand_to_condition(struct parser *p, struct operand *o)
{
    if (o->condition)
        return ERR_OK;
    if (!o->measure && !token_is_name(&o->token))
        return parser_expected(p, &o->token, "a condition");
    enum error_code rc = operand_to_measure(p, o);
    if (rc)
        return rc;
    if (o->measure->type == AS_TRUTH)
        return condition_of_truth(p, o);
    return parser_expected(p, &p->token, "a comparison (= != < <= > >= in between)");
}
