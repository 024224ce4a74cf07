/* The functions of events: EVENT[.field] [by field] [where ...] [, WINDOW]. */
#include "parser.h"

#include <segment/joined.h>

static enum error_code parse_event(struct parser *p, bool before_field, struct measure_events *e)
{
    struct token name;
    enum error_code rc = parser_take_name(p, "an event", &name);
    if (!rc)
        rc = check_event(p, &name, &e->event);
    return rc ? rc : parse_derived(p, before_field, &e->event);
}

enum error_code parse_event_field(struct parser *p, struct measure_events *e, struct token *name)
{
    enum error_code rc = parse_event(p, true, e);
    if (!rc)
        rc = parser_take(p, TOKEN_DOT, CODED(word_dot_and_field, "'.' and a field"));
    if (!rc)
        rc = parser_take_field(p, e->event, "a field", name);
    return rc ? rc : check_field(p, e->event, name, &e->field);
}

/* After the event of first() or last(). A column is that of the one key that the function picks. */
static enum error_code parse_end_field(struct parser *p, struct measure_events *e,
                                       struct expr_join *join)
{
    struct token name;
    e->fold = e->fold == FOLD_FIRST ? FOLD_FIRST_VALUE : FOLD_LAST_VALUE;
    enum error_code rc = parser_advance(p);
    if (!rc)
        rc = parser_take_field(p, e->event, "a field", &name);
    if (!rc)
        rc = check_field(p, e->event, &name, &e->field);
    if (!rc && p->token.kind == TOKEN_DOT)
        return parse_join(p, e->field->table, join);
    return rc || e->field->type == FIELD_ENUM ? rc : check_summed(p, e->event, e->field, &name);
}

/* The event, and the field if the function takes one. */
static enum error_code parse_subject(struct parser *p, struct measure_events *e)
{
    bool takes_number =
        e->fold == FOLD_SUM || e->fold == FOLD_MIN || e->fold == FOLD_MAX || e->fold == FOLD_MEDIAN;
    bool takes_enum = e->fold == FOLD_DISTINCT || e->fold == FOLD_TOP;
    struct token field;
    if (!takes_number && !takes_enum)
        return parse_event(p, false, e);
    if (takes_number && e->fold != FOLD_SUM && lexer_peek(&p->lexer, 1).kind == TOKEN_COMMA &&
        !schema_event_by_name(p->schema, p->token.text))
        return parser_invalid(p, p->token.column,
                              CODED(needs_event_field,
                                    "expected an event's field such as order.amount; to choose "
                                    "among measures, write least(a, b) or greatest(a, b)"));
    enum error_code rc = parse_event_field(p, e, &field);
    if (rc)
        return rc;
    if (p->token.kind == TOKEN_DOT)
        return takes_enum ? parse_enum_join(p, e) : parse_number_join(p, e);
    return takes_enum ? check_enum_field(p, e->field, &field)
                      : check_summed(p, e->event, e->field, &field);
}

static enum error_code parse_by(struct parser *p, struct measure_events *e)
{
    struct token name;
    enum error_code rc = parser_advance(p);
    if (!rc && parser_at(p, KEYWORD_COUNT))
        return parser_advance(p);
    if (!rc)
        rc = parser_take_field(p, e->event, CODED(word_a_number_field, "a number field"), &name);
    if (!rc)
        rc = check_field(p, e->event, &name, &e->by);
    if (!rc && e->by->table && p->token.kind == TOKEN_DOT)
        return refuse_column_total(p);
    return rc ? rc : check_summed(p, e->event, e->by, &name);
}

/* What a condition tests: a field of the event and perhaps its column, or else one of `table`. */
static enum error_code parse_tested(struct parser *p, const struct schema_table *table,
                                    struct measure_events *e, struct expr_where *w)
{
    struct token name;
    if (table)
        return parse_column_name(p, table, &w->join);
    enum error_code rc = parser_take_field(p, e->event, "a field", &name);
    if (!rc)
        rc = check_field(p, e->event, &name, &w->field);
    if (!rc && p->token.kind == TOKEN_DOT)
        return parse_join(p, w->field->table, &w->join);
    if (rc || w->field->type != FIELD_NUMBER)
        return rc;
    e->needs_history = true;
    return check_summed(p, e->event, w->field, &name);
}

/* A field may be called `not` or `exists`, but no "(" would follow it. */
static bool is_at_exists(const struct parser *p)
{
    const bool has_not = parser_at(p, KEYWORD_NOT);
    return p->schema->n_tables > 0 &&
           (has_not ? lexer_peek(&p->lexer, 1) : p->token).keyword == KEYWORD_EXISTS &&
           lexer_peek(&p->lexer, 1 + has_not).kind == TOKEN_OPEN;
}

static enum error_code parse_exists(struct parser *p, const struct schema_table *table,
                                    struct measure_events *e, struct expr_where *w)
{
    enum error_code rc = ERR_OK;
    w->test = WHERE_EXISTS;
    w->negate = parser_at(p, KEYWORD_NOT);
    for (int words = 2 + w->negate; !rc && words > 0; words--)
        rc = parser_advance(p);
    if (!rc)
        rc = parse_tested(p, table, e, w);
    if (!rc && !w->join.table)
        return parser_expected(
            p, &p->token, CODED(word_dot_and_column, "'.' and a column, as in exists(sku.key)"));
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "')'");
}

/* One condition after "where". */
static enum error_code parse_condition(struct parser *p, const struct schema_table *table,
                                       struct measure_events *e, size_t *cap)
{
    const uint32_t column = p->token.column;
    struct comparison cmp;
    void *items = e->wheres;
    enum error_code rc = parser_grow(p, &items, e->n_wheres, cap, sizeof *e->wheres);
    if (rc)
        return rc;
    e->wheres = items;
    struct expr_where *where = &e->wheres[e->n_wheres++];
    *where = (struct expr_where){0};
    if (is_at_exists(p))
        return parse_exists(p, table, e, where);
    rc = parse_tested(p, table, e, where);
    if (!rc)
        rc = check_not_shown_only(p, where->join, column);
    if (!rc)
        rc = parse_field_comparison(p, &cmp);
    return rc ? rc : check_where(p, &cmp, where);
}

enum error_code parse_row_conditions(struct parser *p, const struct schema_table *table,
                                     struct measure_events *e)
{
    size_t cap = 0;
    enum error_code rc = parse_condition(p, table, e, &cap);
    while (!rc && parser_at(p, KEYWORD_AND)) {
        rc = parser_advance(p);
        if (!rc)
            rc = parse_condition(p, table, e, &cap);
    }
    return rc;
}

enum error_code parse_conditions(struct parser *p, struct measure_events *e)
{
    return parse_row_conditions(p, NULL, e);
}

enum error_code parse_any_conditions(struct parser *p, struct measure_events *e)
{
    if (!parser_at(p, KEYWORD_WHERE))
        return ERR_OK;
    enum error_code rc = parser_advance(p);
    return rc ? rc : parse_conditions(p, e);
}

static enum error_code expected_range(struct parser *p, const char *expected)
{
    return error_set(p->err, ERR_SYNTAX,
                     CODED_AROUND(bad_date_window, (2),
                                  "column %u: expected %s; write the days between two dates as "
                                  "count(order, 2026-11-01..2026-11-11)"),
                     p->token.column, expected);
}

/* [ "," window ] ")" */
static enum error_code parse_rest(struct parser *p, struct measure_events *e,
                                  const struct measure *ends[2])
{
    const char *expected = e->n_wheres ? CODED(word_and_comma_close, "'and', ',' or ')'")
                                       : CODED(word_where_comma_close, "'where', ',' or ')'");
    e->period.kind = period_unwritten(e);
    if (parser_at(p, KEYWORD_BETWEEN))
        return expected_range(p, expected);
    if (p->token.kind != TOKEN_COMMA)
        return parser_take(p, TOKEN_CLOSE, expected);
    p->is_new = p->is_new || fold_is_day(e->fold);
    enum error_code rc = parser_advance(p);
    if (!rc)
        rc = check_coupon_window(p, e->event);
    if (!rc)
        rc = parser_at_own_window(p) ? parse_own_window(p, e, ends) : parse_period(p, e);
    if (!rc && p->token.kind == TOKEN_COMMA && lexer_peek(&p->lexer, 1).kind == TOKEN_DATE)
        return expected_range(p, "')'");
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "')'");
}

static enum error_code check_ever(struct parser *p, const struct measure_events *e, uint32_t column)
{
    if (e->period.kind == PERIOD_EVER &&
        (e->event->reversal == REVERSAL_ENTRY || (e->field && e->field->is_derived)))
        return error_set(
            p->err, ERR_INVALID,
            CODED(
                entries_not_ever,
                "column %u: entries and derived fields are kept only within keep_days; write %ud"),
            column, e->event->keep_days);
    if (e->period.kind == PERIOD_EVER && e->event->has_only_rows)
        return error_set(p->err, ERR_INVALID,
                         CODED(coupons_not_ever, "column %u: coupons are counted only within their "
                                                 "last %u days; leave 'ever' out"),
                         column, e->event->keep_days);
    if (e->period.kind != PERIOD_EVER ||
        (e->n_wheres == 0 &&
         (e->fold == FOLD_COUNT || e->fold == FOLD_SUM || fold_is_day(e->fold))))
        return ERR_OK;
    if (fold_is_end_value(e->fold))
        return parser_invalid(
            p, column,
            CODED(fields_not_ever, "fields are kept only within keep_days; leave 'ever' out"));
    return error_set(p->err, ERR_INVALID,
                     CODED(ever_not_allowed,
                           "column %u: 'ever' goes only with count, sum, avg, first and last, "
                           "without 'where'; leave it out for the last %u days, and raise "
                           "keep_days of event '%s' in cluster.yml for more"),
                     column, e->event->keep_days, e->event->name);
}

/* Only the counts tell whether a day or a value occurs, and what a single event's number is. */
static bool needs_counts(const struct measure_events *e)
{
    if (e->fold == FOLD_SUM)
        return e->needs_history;
    return !fold_is_day(e->fold) || e->period.kind != PERIOD_EVER;
}

/* first(order.shop) gets the window first(order)..last(order). So it has no value once the first
 * order has expired, where the kept days would give a later order's shop. */
static enum error_code span_all_events(struct parser *p, struct measure *m)
{
    m->events.period.kind = PERIOD_OWN;
    for (size_t i = 0; i < 2; i++) {
        struct measure like = {.kind = MEASURE_EVENTS, .type = AS_DATE, .column = m->column}, *end;
        like.events = (struct measure_events){.fold = i ? FOLD_LAST : FOLD_FIRST,
                                              .event = m->events.event,
                                              .period.kind = PERIOD_EVER};
        enum error_code rc = parser_new_measure(p, &like, &end);
        if (rc)
            return rc;
        m->operands[i] = end;
    }
    return ERR_OK;
}

static enum measure_type type_of_events(const struct measure_events *e)
{
    if (!e->field || e->fold == FOLD_DISTINCT)
        return fold_is_day(e->fold) ? AS_DATE : AS_WHOLE;
    if (e->join.table)
        return join_type(e->join);
    return e->field->type == FIELD_NUMBER ? AS_DECIMAL : AS_TEXT;
}

static enum error_code parse_fold(struct parser *p, enum events_fold fold, struct operand *out,
                                  bool *is_turned)
{
    const struct measure *ends[2] = {NULL};
    struct measure m = {.kind = MEASURE_EVENTS, .column = out->token.column, .operands = ends};
    struct measure_events *e = &m.events;
    struct token name = p->token;
    struct expr_join of_end = {0};
    e->fold = fold;
    enum error_code rc = parse_subject(p, e);
    if (!rc && fold_is_day(fold) && p->token.kind == TOKEN_DOT)
        rc = parse_end_field(p, e, &of_end);
    m.type = type_of_events(e);
    e->needs_history = measure_picks_number(e);
    if (!rc && fold == FOLD_TOP && token_is_word(&p->token, "by"))
        rc = parse_by(p, e);
    if (!rc)
        rc = parse_any_conditions(p, e);
    if (!rc)
        rc = parse_rest(p, e, ends);
    if (!rc && e->fold == FOLD_FIRST_VALUE && e->period.kind == PERIOD_KEPT && e->n_wheres == 0 &&
        !e->event->has_only_rows)
        rc = span_all_events(p, &m);
    m.n_operands = period_days_after(&e->period) ? 1 : e->period.kind == PERIOD_OWN ? 2 : 0;
    if (!rc)
        rc = check_ever(p, e, m.column);
    if (!rc && needs_counts(e))
        rc = check_counted(p, e, &name);
    *is_turned = !rc && of_lines_turn(p, e);
    if (!rc)
        rc = parser_new_measure(p, &m, &out->measure);
    return rc || !of_end.table ? rc : join_wrap(p, of_end, &out->measure);
}

enum error_code parse_events(struct parser *p, enum events_fold fold, struct operand *out)
{
    bool is_turned;
    return parse_fold(p, fold, out, &is_turned);
}

enum error_code parse_average(struct parser *p, struct operand *out)
{
    struct token name = p->token;
    struct measure *count = NULL;
    const size_t before = p->n_terms;
    bool is_turned;
    enum error_code rc = parse_fold(p, FOLD_SUM, out, &is_turned);
    /* The sum and the count share the ends of an own window, but each walk meets them twice. */
    for (size_t n = p->n_terms - before; !rc && n > 1; n--)
        rc = parser_count_term(p, name.column);
    if (!rc)
        rc = check_counted(p, &out->measure->events, &name);
    if (!rc)
        rc = parser_new_measure(p, out->measure, &count);
    if (rc)
        return rc;
    count->type = AS_WHOLE;
    count->events.fold = FOLD_COUNT;
    count->events.field = NULL;
    if (is_turned)
        of_lines_count_orders(&count->events);
    return arithmetic_of(p, MEASURE_DIVIDE, out->measure, count, &out->measure);
}
