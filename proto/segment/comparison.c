/* Comparisons. One with literals becomes a term of its own kind where there is one (check.c), and
 * every other becomes an EXPR_COMPARE. */
#include "parser.h"

#include <segment/value.h>

enum { PATTERN_MAX = 256 };

/* --- grammar --- */

/* `subject` is NULL after a field, which takes only literals. */
static enum error_code parse_value(struct parser *p, const struct measure *subject,
                                   struct comparison *cmp)
{
    struct operand *o = NULL;
    enum error_code rc = parser_add_operand(p, &cmp->values, &o);
    if (rc || !subject)
        return rc ? rc : parse_literal(p, o);
    enum keyword k = p->token.keyword;
    enum token_kind next = lexer_peek(&p->lexer, 1).kind;
    bool is_truth = subject->type == AS_TRUTH && (k == KEYWORD_TRUE || k == KEYWORD_FALSE);
    if (k != KEYWORD_NONE && k != KEYWORD_LEVEL && !is_truth && next != TOKEN_OPEN)
        return parser_expected(p, &p->token, "a value");
    if (subject->type == AS_TEXT && next >= TOKEN_PLUS && next <= TOKEN_SLASH &&
        p->token.kind != TOKEN_OPEN && !parser_at_case(p))
        return error_set(
            p->err, ERR_SYNTAX,
            CODED(text_needs_quotes,
                  "column %u: expected a text; put one with + - * or / in double quotes"),
            p->token.column);
    return parse_arithmetic(p, o);
}

static enum error_code parse_in(struct parser *p, const struct measure *subject,
                                struct comparison *cmp)
{
    cmp->kind = COMPARE_IN;
    enum error_code rc = parser_advance(p);
    if (!rc)
        rc = parser_take(p, TOKEN_OPEN, CODED(word_open_after_in, "'(' after 'in'"));
    if (!rc)
        rc = parse_value(p, subject, cmp);
    while (!rc && p->token.kind == TOKEN_COMMA) {
        rc = parser_advance(p);
        if (!rc)
            rc = parse_value(p, subject, cmp);
    }
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "',' or ')'");
}

static enum error_code parse_between(struct parser *p, const struct measure *subject,
                                     struct comparison *cmp)
{
    cmp->kind = COMPARE_BETWEEN;
    enum error_code rc = parser_advance(p);
    if (!rc)
        rc = parse_value(p, subject, cmp);
    if (!rc && !parser_at(p, KEYWORD_AND))
        rc = parser_expected(p, &p->token, CODED(word_and_between, "'and' between the two ends"));
    if (!rc)
        rc = parser_advance(p);
    return rc ? rc : parse_value(p, subject, cmp);
}

static enum error_code parse_like(struct parser *p, struct comparison *cmp)
{
    cmp->kind = COMPARE_LIKE;
    enum error_code rc = parser_advance(p);
    const struct token *t = &p->token;
    if (rc)
        return rc;
    if (t->kind != TOKEN_STRING || !memchr(t->text.data, '*', t->text.len))
        return parser_invalid(p, t->column,
                              CODED(bad_pattern,
                                    "expected a pattern in quotes, with * for any text: "
                                    "\"start*\", \"*end\" or \"*part*\""));
    rc = check_text(p, t, CODED(word_a_pattern, "a pattern"), PATTERN_MAX);
    return rc ? rc : parse_value(p, NULL, cmp);
}

static enum error_code parse_comparison(struct parser *p, const struct measure *subject,
                                        struct comparison *cmp)
{
    enum error_code rc = ERR_OK;
    *cmp = (struct comparison){.op = p->token};
    if (p->token.kind >= TOKEN_EQ) {
        rc = parser_advance(p);
        return rc ? rc : parse_value(p, subject, cmp);
    }
    if (parser_at(p, KEYWORD_NOT)) {
        cmp->negate = true;
        rc = parser_advance(p);
    }
    if (rc)
        return rc;
    if (parser_at(p, KEYWORD_IN))
        return parse_in(p, subject, cmp);
    if (parser_at(p, KEYWORD_BETWEEN))
        return parse_between(p, subject, cmp);
    if (token_is_word(&p->token, "like"))
        return parse_like(p, cmp);
    return parser_expected(
        p, &p->token,
        cmp->negate ? CODED(word_in_or_between, "'in' or 'between'")
                    : CODED(word_a_comparison, "a comparison (= != < <= > >= in between)"));
}

enum error_code parse_field_comparison(struct parser *p, struct comparison *cmp)
{
    return parse_comparison(p, NULL, cmp);
}

/* --- terms of their own kind --- */

static bool term_of_events(const struct measure_events *e, struct expr *out)
{
    out->event = e->event;
    out->field = e->field;
    out->wheres = e->wheres;
    out->n_wheres = e->n_wheres;
    if (period_splits_at_today(e->event)) /* a plain term would read all of its rows */
        return false;
    if (fold_is_day(e->fold)) {
        out->kind = e->fold == FOLD_FIRST ? EXPR_FIRST : EXPR_LAST;
        return e->period.kind == PERIOD_EVER;
    }
    out->kind = e->fold == FOLD_COUNT ? EXPR_COUNT : EXPR_SUM;
    if (period_ends_today(&e->period))
        out->window_days = (uint32_t)(1 - e->period.from.day);
    return (e->fold == FOLD_COUNT || e->fold == FOLD_SUM) && !e->needs_history &&
           (e->period.kind == PERIOD_KEPT || out->window_days);
}

static bool term_of_measure(const struct measure *m, struct expr *out)
{
    *out = (struct expr){.column = m->column, .lo = INT64_MIN, .hi = INT64_MAX};
    if (m->kind == MEASURE_EVENTS)
        return term_of_events(&m->events, out);
    if (m->kind == MEASURE_EXPIRING) {
        *out = *m->condition;
        return true;
    }
    out->kind = m->type == AS_TEXT ? EXPR_VALUES : EXPR_RANGE;
    out->trait = m->trait;
    return m->kind == MEASURE_TRAIT || m->kind == MEASURE_LEVEL;
}

/* A literal that is wrong for any comparison fits too: the term's check has the better error. */
static bool fits_term(const struct measure *subject, const struct operand_list *values)
{
    bool is_day = subject->type == AS_DATE && subject->kind == MEASURE_EVENTS;
    for (size_t i = 0; i < values->n; i++) {
        const struct operand *o = &values->items[i];
        if (!operand_is_literal(o))
            return false;
        if (is_day ? token_is_time(&o->token) || o->ago != values->items[0].ago
                   : subject->type == AS_DATE && o->ago)
            return false;
    }
    return true;
}

static enum error_code check_term(struct parser *p, const struct expr *term,
                                  const struct comparison *cmp, struct expr **out)
{
    const struct token name = {.column = term->column};
    if (term->kind == EXPR_FIRST || term->kind == EXPR_LAST)
        return check_last_comparison(p, term, cmp, out);
    if (term->kind != EXPR_VALUES && term->kind != EXPR_RANGE)
        return check_number_comparison(p, term, cmp, out);
    return term->trait ? check_trait_comparison(p, term->trait, &name, cmp, out)
                       : check_level_comparison(p, &name, cmp, out);
}

/* --- times --- */

static bool has_seconds(const struct measure *m)
{
    m = measure_defined(m);
    return m->kind == MEASURE_NOW || (m->kind == MEASURE_EVENTS && fold_is_day(m->events.fold) &&
                                      m->events.period.kind == PERIOD_EVER);
}

/* A computed trait's definition is shared, so the comparison gets its own copy. */
static enum error_code make_time(struct parser *p, struct measure *m)
{
    m->type = AS_TIME;
    while (m->kind == MEASURE_COMPUTED) {
        struct measure *copy = NULL;
        enum error_code rc = parser_new_measure(p, m->operands[0], &copy);
        if (rc)
            return rc;
        copy->type = AS_TIME;
        m->operands[0] = copy;
        m = copy;
    }
    return ERR_OK;
}

enum error_code measure_to_time(struct parser *p, struct measure *m)
{
    if (m->type == AS_DATE && has_seconds(m))
        return make_time(p, m);
    return parser_invalid(p, m->column,
                          CODED(needs_first_or_last,
                                "expected first(EVENT) or last(EVENT) without 'where' and window"));
}

static enum error_code choose_seconds(struct parser *p, struct measure *subject,
                                      const struct operand_list *values)
{
    const struct measure *other = has_seconds(subject) ? NULL : subject;
    bool has_time = subject->type == AS_TIME;
    for (size_t i = 0; i < values->n; i++) {
        const struct measure *m = values->items[i].measure;
        has_time = has_time || m->type == AS_TIME;
        if (!other && !has_seconds(m))
            other = m;
    }
    if (other && has_time)
        return parser_invalid(
            p, other->column,
            CODED(bad_time_comparison,
                  "a time such as 3h ago compares only with other such times, and with "
                  "first(EVENT) or last(EVENT) without 'where' and window"));
    if (other)
        return ERR_OK;
    enum error_code rc = make_time(p, subject);
    for (size_t i = 0; !rc && i < values->n; i++)
        rc = make_time(p, values->items[i].measure);
    return rc;
}

static bool counts_last_hours(const struct measure *m)
{
    const struct measure_events *e = &m->events;
    return m->kind == MEASURE_EVENTS && e->fold == FOLD_COUNT && e->n_wheres == 0 &&
           e->period.kind == PERIOD_SECONDS && e->period.back_to == 0 && !e->event->has_only_rows;
}

/* Does the comparison of a count ask for some events (1), for none (0), or for more (-1)? */
static int asks_for_some(const struct expr *e)
{
    const struct measure *m = measure_defined(e->others[0]);
    if (e->n_others > 1 || m->kind != MEASURE_CONSTANT || m->type != AS_WHOLE)
        return -1;
    if (m->number == 0 && e->test == TEST_IN)
        return e->negate;
    if (m->number == 0 && (e->test == TEST_GREATER || e->test == TEST_AT_MOST))
        return e->test == TEST_GREATER;
    if (m->number == 1 && (e->test == TEST_AT_LEAST || e->test == TEST_LESS))
        return e->test == TEST_AT_LEAST;
    return -1;
}

bool comparison_reads_as_last(const struct expr *e)
{
    return counts_last_hours(measure_defined(e->subject)) && asks_for_some(e) >= 0;
}

/* `count(view, 3h) >= 1` is `last(view) >= 3h ago`, which also sees the events that a history
 * lacks. */
static enum error_code count_by_last(struct parser *p, struct measure *count, struct measure *bound,
                                     struct expr **e)
{
    int some = asks_for_some(*e);
    bound->kind = MEASURE_NOW;
    bound->number = -(int64_t)count->events.period.back;
    count->events = (struct measure_events){
        .fold = FOLD_LAST, .event = count->events.event, .period = {.kind = PERIOD_EVER}};
    count->type = bound->type = AS_TIME;
    (*e)->test = TEST_AT_LEAST;
    (*e)->negate = false;
    return some ? ERR_OK : parser_new_not(p, (*e)->column, e);
}

/* --- comparisons of measures --- */

static enum expr_test test_of(const struct comparison *cmp)
{
    static const enum expr_test signs[] = {TEST_IN,      TEST_IN,      TEST_LESS,
                                           TEST_AT_MOST, TEST_GREATER, TEST_AT_LEAST};
    if (cmp->kind == COMPARE_SIGN)
        return signs[cmp->op.kind - TOKEN_EQ];
    if (cmp->kind == COMPARE_LIKE)
        return TEST_LIKE;
    return cmp->kind == COMPARE_IN ? TEST_IN : TEST_BETWEEN;
}

static struct measure_value value_of_constant(const struct measure *m)
{
    return m->type == AS_DECIMAL ? value_of_millionths(m->number) : value_of_whole(m->number);
}

/* Constants have the limits of a term's literals, also behind a name: written out, the comparison
 * may become such a term. */
static enum error_code check_constants(struct parser *p, const struct expr *e)
{
    const int64_t max = amount_max(UNIT_MILLIONTH) / DECIMAL_ONE;
    for (size_t i = 0; i < e->n_others; i++) {
        const struct measure *m = measure_defined(e->others[i]);
        if (e->subject->type == AS_DECIMAL && m->kind == MEASURE_CONSTANT && m->type == AS_WHOLE &&
            (m->number > max || m->number < -max))
            return parser_invalid(
                p, e->others[i]->column,
                CODED(number_out_of_range, "expected a number within the supported range"));
    }
    if (e->test != TEST_BETWEEN)
        return ERR_OK;
    const struct measure *lo = measure_defined(e->others[0]), *hi = measure_defined(e->others[1]);
    if (lo->kind != hi->kind || lo->kind > MEASURE_NOW)
        return ERR_OK;
    struct measure_value a = value_of_constant(lo), b = value_of_constant(hi);
    return value_compare(&a, &b) <= 0 ? ERR_OK : check_wrong_order(p, e->others[0]->column);
}

static enum error_code read_values(struct parser *p, struct measure *subject,
                                   const struct comparison *cmp)
{
    enum measure_type type = subject->type;
    enum error_code rc = ERR_OK;
    if (comparison_is_ordered(cmp) && (type == AS_TEXT || type == AS_TRUTH))
        return parser_refuse(
            p, ERR_INVALID, &cmp->op,
            type == AS_TEXT
                ? CODED(word_equality_after_text, "=, != or in after a text")
                : CODED(word_equality_after_condition, "=, != or in after a condition"));
    for (size_t i = 0; !rc && i < cmp->values.n; i++) {
        struct operand *o = &cmp->values.items[i];
        rc = type == AS_TEXT ? operand_to_text(p, o) : operand_to_value(p, o, type);
    }
    if (!rc)
        rc = choose_seconds(p, subject, &cmp->values);
    type = subject->type;
    for (size_t i = 0; !rc && i < cmp->values.n; i++)
        rc = type_join(p, cmp->values.items[i].measure, &type);
    return rc;
}

static enum error_code compare_measures(struct parser *p, struct measure *subject,
                                        const struct comparison *cmp, struct expr **out)
{
    enum error_code rc = read_values(p, subject, cmp);
    if (!rc)
        rc = parser_new_term(p, EXPR_COMPARE, subject->column, out);
    if (rc)
        return rc;
    struct expr *e = *out;
    p->is_new = true;
    e->test = test_of(cmp);
    e->negate = comparison_is_negative(cmp);
    e->subject = subject;
    e->others = arena_alloc(p->arena, cmp->values.n * sizeof *e->others);
    if (!e->others)
        return parser_nomem(p);
    for (; e->n_others < cmp->values.n; e->n_others++)
        e->others[e->n_others] = cmp->values.items[e->n_others].measure;
    rc = birthday_to_solar(p, &e->subject);
    for (size_t i = 0; !rc && i < e->n_others; i++)
        rc = birthday_to_solar(p, &e->others[i]);
    if (!rc)
        rc = check_constants(p, e);
    if (rc || subject->kind == MEASURE_COMPUTED || e->others[0]->kind == MEASURE_COMPUTED ||
        !comparison_reads_as_last(e))
        return rc;
    return count_by_last(p, subject, cmp->values.items[0].measure, out);
}

/* A measure equals itself exactly if it has a value. Not every birthday compares, but each has an
 * anniversary. */
enum error_code comparison_of_presence(struct parser *p, struct measure *m, struct expr **out)
{
    struct operand same = {0};
    const struct comparison cmp = {.kind = COMPARE_IN, .values = {.items = &same, .n = 1}};
    enum error_code rc =
        measure_is_birthday(m) ? birthday_wrap(p, MEASURE_ANNIVERSARY, m, &m) : ERR_OK;
    if (!rc)
        rc = parser_new_measure(p, m, &same.measure);
    return rc ? rc : compare_measures(p, m, &cmp, out);
}

enum error_code comparison_from_today(struct parser *p, struct measure *date, struct expr **out)
{
    const struct measure like = {.kind = MEASURE_TODAY, .type = AS_DATE, .column = date->column};
    struct operand today = {0};
    const struct comparison cmp = {
        .kind = COMPARE_SIGN, .op = {.kind = TOKEN_GE}, .values = {.items = &today, .n = 1}};
    enum error_code rc = parser_new_measure(p, &like, &today.measure);
    return rc ? rc : compare_measures(p, date, &cmp, out);
}

/* Beside anything but a text, a bare name is no value. */
static enum error_code read_names(struct parser *p, const struct operand_list *values)
{
    enum error_code rc = ERR_OK;
    for (size_t i = 0; !rc && i < values->n; i++) {
        struct operand *o = &values->items[i];
        operand_read_day(p, o);
        if (operand_is_word(o) && parser_knows(p, o->token.text, NULL))
            rc = operand_to_measure(p, o);
    }
    return rc;
}

/* A term takes only literals, so its own error would not think of a trait. */
static enum error_code check_misspelt(struct parser *p, const struct measure *subject,
                                      const struct operand_list *values)
{
    for (size_t i = 0; subject->type != AS_TEXT && i < values->n; i++) {
        const struct token *t = &values->items[i].token;
        if (t->kind != TOKEN_WORD)
            continue;
        struct bytes like = check_similar_trait(p, t->text).best;
        if (like.len == 0)
            break;
        return error_set(
            p->err, ERR_INVALID,
            CODED_AROUND(misspelt_operand, (2),
                         "column %u: expected %s, found an unknown name; did you mean '%.*s'?"),
            t->column, type_text(subject->type), (int)like.len, (const char *)like.data);
    }
    return ERR_OK;
}

static enum error_code check_comparison(struct parser *p, struct measure *subject,
                                        const struct comparison *cmp, struct expr **out)
{
    struct expr term;
    if (cmp->kind == COMPARE_LIKE)
        return subject->type == AS_TEXT ? compare_measures(p, subject, cmp, out)
                                        : check_refuse_like(p, cmp, subject->type);
    enum error_code rc = subject->type == AS_TEXT ? ERR_OK : read_names(p, &cmp->values);
    if (rc)
        return rc;
    of_lines_simplify(subject, cmp);
    if (!term_of_measure(subject, &term) || !fits_term(subject, &cmp->values))
        return compare_measures(p, subject, cmp, out);
    rc = check_misspelt(p, subject, &cmp->values);
    if (rc)
        return rc;
    term.lo = term.hi = 0;
    parser_drop_measure(p, subject);
    return check_term(p, &term, cmp, out);
}

static bool is_compared(const struct parser *p, const struct operand *o)
{
    enum token_kind kind = p->token.kind;
    if (kind == TOKEN_EQ || kind == TOKEN_NE || parser_at(p, KEYWORD_IN))
        return true;
    if (o->condition)
        return parser_at(p, KEYWORD_NOT) && lexer_peek(&p->lexer, 1).keyword == KEYWORD_IN;
    return kind >= TOKEN_LT || parser_at(p, KEYWORD_NOT) || parser_at(p, KEYWORD_BETWEEN) ||
           token_is_word(&p->token, "like");
}

enum error_code parse_compared(struct parser *p, struct operand *o)
{
    struct comparison cmp;
    if (!is_compared(p, o))
        return ERR_OK;
    enum error_code rc = operand_to_measure(p, o);
    struct measure *subject = o->measure;
    o->measure = NULL;
    if (!rc)
        rc = parse_comparison(p, subject, &cmp);
    return rc ? rc : check_comparison(p, subject, &cmp, &o->condition);
}
