/* The functions of events: EVENT[.field] [by field] [where ...] [, WINDOW]. */
#include "parser.h"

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
        rc = parser_take(p, TOKEN_DOT, "'.' and a field");
    if (!rc)
        rc = parser_take_name(p, "a field", name);
    return rc ? rc : check_field(p, e->event, name, &e->field);
}

/* The event, and the field if the function takes one. */
static enum error_code parse_subject(struct parser *p, struct measure_events *e)
{
    bool takes_number = e->fold == FOLD_SUM || e->fold == FOLD_MIN || e->fold == FOLD_MAX;
    bool takes_enum = e->fold == FOLD_DISTINCT || e->fold == FOLD_TOP;
    struct token field;
    if (!takes_number && !takes_enum)
        return parse_event(p, false, e);
    if (takes_number && e->fold != FOLD_SUM && lexer_peek(&p->lexer, 1).kind == TOKEN_COMMA &&
        !schema_event_by_name(p->schema, p->token.text))
        return parser_invalid(p, p->token.column,
                              "expected an event's field such as order.amount; to choose among "
                              "measures, write least(a, b) or greatest(a, b)");
    enum error_code rc = parse_event_field(p, e, &field);
    if (rc)
        return rc;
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
        rc = parser_take_name(p, "a number field", &name);
    if (!rc)
        rc = check_field(p, e->event, &name, &e->by);
    return rc ? rc : check_summed(p, e->event, e->by, &name);
}

/* One condition after "where". */
static enum error_code parse_condition(struct parser *p, struct measure_events *e, size_t *cap)
{
    struct token name;
    struct comparison cmp;
    const struct schema_field *field = NULL;
    enum error_code rc = parser_take_name(p, "a field", &name);
    if (!rc)
        rc = check_field(p, e->event, &name, &field);
    if (!rc && field->type == FIELD_NUMBER) {
        e->needs_history = true;
        rc = check_summed(p, e->event, field, &name);
    }
    if (!rc)
        rc = parse_field_comparison(p, &cmp);
    void *items = e->wheres;
    if (!rc)
        rc = parser_grow(p, &items, e->n_wheres, cap, sizeof *e->wheres);
    if (rc)
        return rc;
    e->wheres = items;
    struct expr_where *where = &e->wheres[e->n_wheres++];
    *where = (struct expr_where){.field = field};
    return check_where(p, &cmp, where);
}

static enum error_code parse_where(struct parser *p, struct measure_events *e)
{
    size_t cap = 0;
    enum error_code rc = ERR_OK;
    if (!parser_at(p, KEYWORD_WHERE))
        return ERR_OK;
    do {
        rc = parser_advance(p);
        if (!rc)
            rc = parse_condition(p, e, &cap);
    } while (!rc && parser_at(p, KEYWORD_AND));
    return rc;
}

static enum error_code expected_range(struct parser *p, const char *expected)
{
    return error_set(p->err, ERR_SYNTAX,
                     "column %u: expected %s; write the days between two dates as "
                     "count(order, 2026-11-01..2026-11-11)",
                     p->token.column, expected);
}

/* [ "," window ] ")" */
static enum error_code parse_rest(struct parser *p, struct measure_events *e)
{
    const char *expected = e->n_wheres ? "'and', ',' or ')'" : "'where', ',' or ')'";
    e->period.kind = period_unwritten(e);
    if (parser_at(p, KEYWORD_BETWEEN))
        return expected_range(p, expected);
    if (p->token.kind != TOKEN_COMMA)
        return parser_take(p, TOKEN_CLOSE, expected);
    p->is_new = p->is_new || fold_is_day(e->fold);
    enum error_code rc = parser_advance(p);
    if (!rc)
        rc = parse_period(p, e);
    if (!rc && p->token.kind == TOKEN_COMMA && lexer_peek(&p->lexer, 1).kind == TOKEN_DATE)
        return expected_range(p, "')'");
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "')'");
}

static enum error_code check_ever(struct parser *p, const struct measure_events *e, uint32_t column)
{
    if (e->period.kind != PERIOD_EVER ||
        (e->n_wheres == 0 &&
         (e->fold == FOLD_COUNT || e->fold == FOLD_SUM || fold_is_day(e->fold))))
        return ERR_OK;
    return error_set(
        p->err, ERR_INVALID,
        "column %u: 'ever' goes only with count, sum, avg, first and last, without "
        "'where'; leave it out for the last %u days, and raise keep_days of event '%s' "
        "in cluster.yml for more",
        column, e->event->keep_days, e->event->name);
}

/* Only the counts tell whether a day or a value occurs, and what a single event's number is. */
static bool needs_counts(const struct measure_events *e)
{
    if (e->fold == FOLD_SUM)
        return e->needs_history;
    return !fold_is_day(e->fold) || e->period.kind != PERIOD_EVER;
}

enum error_code parse_events(struct parser *p, enum events_fold fold, struct operand *out)
{
    static const enum measure_type types[] = {
        [FOLD_COUNT] = AS_WHOLE, [FOLD_SUM] = AS_DECIMAL, [FOLD_MIN] = AS_DECIMAL,
        [FOLD_MAX] = AS_DECIMAL, [FOLD_DAYS] = AS_WHOLE,  [FOLD_DISTINCT] = AS_WHOLE,
        [FOLD_TOP] = AS_TEXT,    [FOLD_FIRST] = AS_DATE,  [FOLD_LAST] = AS_DATE,
    };
    struct measure m = {.kind = MEASURE_EVENTS, .type = types[fold], .column = out->token.column};
    struct measure_events *e = &m.events;
    struct token name = p->token;
    e->fold = fold;
    e->needs_history = fold == FOLD_MIN || fold == FOLD_MAX;
    enum error_code rc = parse_subject(p, e);
    if (!rc && fold == FOLD_TOP && token_is_word(&p->token, "by"))
        rc = parse_by(p, e);
    if (!rc)
        rc = parse_where(p, e);
    if (!rc)
        rc = parse_rest(p, e);
    if (!rc)
        rc = check_ever(p, e, m.column);
    if (!rc && needs_counts(e))
        rc = check_counted(p, e, &name);
    return rc ? rc : parser_new_measure(p, &m, &out->measure);
}

enum error_code parse_average(struct parser *p, struct operand *out)
{
    struct token name = p->token;
    struct measure *count = NULL;
    enum error_code rc = parse_events(p, FOLD_SUM, out);
    if (!rc)
        rc = check_counted(p, &out->measure->events, &name);
    if (!rc)
        rc = parser_new_measure(p, out->measure, &count);
    if (rc)
        return rc;
    count->type = AS_WHOLE;
    count->events.fold = FOLD_COUNT;
    count->events.field = NULL;
    return arithmetic_of(p, MEASURE_DIVIDE, out->measure, count, &out->measure);
}
