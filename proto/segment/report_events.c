/* A report over events: `of`, `during` and `where`, the event's parts in keys, and its totals. */
#include "report_internal.h"

static struct report_reading *reading_of(struct parser *p)
{
    return (struct report_reading *)p;
}

static enum error_code parse_event_name(struct parser *p, bool before_field,
                                        const struct schema_event **out)
{
    struct token name;
    enum error_code rc = parser_take_name(p, "an event", &name);
    if (!rc)
        rc = check_event(p, &name, out);
    return rc ? rc : parse_derived(p, before_field, out);
}

/* The index has no link between an order's row and those of its lines or refunds. */
static enum error_code refuse_order_field(struct parser *p, uint32_t column,
                                          const struct schema_event *of,
                                          const struct schema_field *field)
{
    return error_set(p->err, ERR_INVALID,
                     CODED_AROUND(field_not_carried, (4),
                                  "column %u: '%s' does not have its order's '%s'; list it under "
                                  "'carry' in cluster.yml, or %s"),
                     column, of->name, field->name,
                     of->reversal ? CODED(word_report_orders, "report the orders")
                                  : CODED(word_declare_in_lines,
                                          "declare it under lines: and send it with each line"));
}

/* The enum field of this name that `of` lacks and its order has, or NULL. */
static const struct schema_field *find_order_field(const struct parser *p,
                                                   const struct schema_event *of, struct bytes name)
{
    if (!of->parent || schema_indexed_field_by_name(of, name))
        return NULL;
    const struct schema_field *f =
        schema_indexed_field_by_name(schema_event_by_id(p->schema, of->parent), name);
    return f && f->type == FIELD_ENUM ? f : NULL;
}

/* Lines with shares stand in for their order in the fields that both have. Their part of its amount
 * is their share. */
static bool takes_orders_field(const struct schema_event *of, const struct schema_event *order,
                               struct token *field)
{
    const struct schema_field *paid = of->reversal ? NULL : schema_spread_field(of);
    if (!paid || !schema_field_by_name(order, field->text) ||
        !schema_indexed_field_by_name(of, field->text))
        return false;
    if (bytes_equal(field->text, bytes_of_str("amount")))
        field->text = bytes_of_str(paid->name);
    return true;
}

/* The report's event, and unless `field` is NULL, "." and a name. Lines have their order's day. */
static enum error_code parse_subject(struct parser *p, struct token *field)
{
    const struct schema_event *of = reading_of(p)->report->of->events.event, *event = NULL;
    const uint32_t column = p->token.column;
    enum error_code rc = parse_event_name(p, field != NULL, &event);
    if (!rc && field)
        rc = parser_take(p, TOKEN_DOT, "'.' and a field");
    if (!rc && field)
        rc = parser_take_field(p, event, "a field", field);
    if (rc)
        return rc;
    const bool is_their_order = event->id == of->parent;
    const struct schema_field *of_order =
        field && (event == of || is_their_order) ? find_order_field(p, of, field->text) : NULL;
    if (of_order)
        return refuse_order_field(p, column, of, of_order);
    if (is_their_order && field && takes_orders_field(of, event, field))
        return ERR_OK;
    if (event == of || (is_their_order && !of->reversal && field && token_is_word(field, "day")))
        return ERR_OK;
    return error_set(
        p->err, ERR_INVALID,
        CODED(report_of_other_event,
              "column %u: the report is of '%s'; write that in place of '%s', or change --of"),
        column, of->name, event->name);
}

/* --- keys --- */

/* A field that is called `day` needs quotes. */
static enum error_code parse_part(struct parser *p, struct operand *out)
{
    struct measure m = {.kind = MEASURE_OF_EVENT, .type = AS_DATE, .column = p->token.column};
    struct token name = {0};
    m.events.event = reading_of(p)->report->of->events.event;
    enum error_code rc = parse_subject(p, &name);
    if (!rc && !token_is_word(&name, "day")) {
        m.type = AS_TEXT;
        rc = check_field(p, m.events.event, &name, &m.events.field);
    }
    if (!rc && m.events.field && m.events.field->type != FIELD_ENUM)
        return parser_invalid(p, name.column,
                              CODED(number_field_as_key,
                                    "expected an enum field or 'day', found a number field; add "
                                    "it up in --measure, or compare it in --where"));
    if (!rc && p->token.kind == TOKEN_OPEN)
        return parser_invalid(
            p, p->token.column,
            CODED(window_in_event_report, "with --of, the window goes into --during"));
    return rc ? rc : parser_new_measure(p, &m, &out->measure);
}

/* --- columns --- */

enum error_code report_events_refuse_column(struct report_reading *r, uint32_t column)
{
    return error_set(
        r->parser.err, ERR_INVALID,
        CODED(bad_event_measure,
              "column %u: with --of, expected count, people, or the sum, avg, min, max, median or "
              "percentile of %s.FIELD; put anything else into --by, or leave out --of"),
        column, r->report->of->events.event->name);
}

static const struct function {
    const char *name;
    enum events_fold fold;
    int percent;
} FUNCTIONS[] = {{"count", FOLD_COUNT, 0},      {"sum", FOLD_SUM, 0},   {"avg", FOLD_SUM, 0},
                 {"min", FOLD_MIN, 0},          {"max", FOLD_MAX, 100}, {"median", FOLD_MEDIAN, 50},
                 {"percentile", FOLD_MEDIAN, 0}};

/* Its measure has the report's window, so that the audit checks the history. */
static enum error_code write_total(struct parser *p, struct measure_events e, decimal_t percent,
                                   uint32_t column, struct measure **out)
{
    const struct measure_events *of = &reading_of(p)->report->of->events;
    struct measure *m = NULL;
    e.event = of->event;
    e.period = of->period;
    e.needs_history = e.fold != FOLD_COUNT && e.fold != FOLD_SUM;
    const struct measure like = {.kind = MEASURE_EVENTS,
                                 .type = e.field ? AS_DECIMAL : AS_WHOLE,
                                 .column = column,
                                 .events = e};
    enum error_code rc = parser_new_measure(p, &like, &m);
    const struct report_total t = {e.needs_history ? TOTAL_PERCENTILE : TOTAL_SUM, m, percent};
    return rc ? rc : report_write_total(p, t, column, out);
}

/* From "(" to ")". */
static enum error_code parse_arguments(struct parser *p, const struct token *function,
                                       struct measure_events *e, decimal_t *percent)
{
    const struct schema_event *of = reading_of(p)->report->of->events.event;
    const bool has_field = e->fold != FOLD_COUNT;
    struct token name = {0};
    enum error_code rc = parser_take(p, TOKEN_OPEN, "'('");
    if (!rc && !(token_is_name(&p->token) && schema_event_by_name(p->schema, p->token.text)))
        return report_events_refuse_column(reading_of(p), function->column);
    if (!rc)
        rc = parse_subject(p, has_field ? &name : NULL);
    if (!rc && has_field)
        rc = check_field(p, of, &name, &e->field);
    if (!rc && has_field && e->field->table && p->token.kind == TOKEN_DOT)
        return refuse_column_total(p);
    if (!rc && has_field)
        rc = check_summed(p, of, e->field, &name);
    if (!rc && token_is_word(function, "percentile"))
        rc = report_parse_percent(p, percent);
    return rc ? rc
              : parser_take(p, TOKEN_CLOSE,
                            CODED(word_close_event_measure,
                                  "')' (with --of, conditions go into --where or "
                                  "--by, and the window into --during)"));
}

static enum error_code parse_function_total(struct parser *p, const struct function *f,
                                            struct operand *out)
{
    const uint32_t column = out->token.column;
    struct measure_events e = {.fold = f->fold};
    decimal_t percent = (decimal_t)f->percent * DECIMAL_ONE;
    struct measure *count = NULL;
    enum error_code rc = parser_advance(p);
    if (!rc && (f->fold != FOLD_COUNT || p->token.kind == TOKEN_OPEN))
        rc = parse_arguments(p, &out->token, &e, &percent);
    if (!rc)
        rc = write_total(p, e, percent, column, &out->measure);
    if (rc || !token_is_word(&out->token, "avg"))
        return rc;
    rc = write_total(p, (struct measure_events){.fold = FOLD_COUNT}, 0, column, &count);
    return rc ? rc : arithmetic_of(p, MEASURE_DIVIDE, out->measure, count, &out->measure);
}

static enum error_code parse_walk_in(struct parser *p, struct operand *out)
{
    const struct measure m = {.kind = MEASURE_OF_EVENT,
                              .type = AS_TRUTH,
                              .column = p->token.column,
                              .events.event = reading_of(p)->report->of->events.event};
    enum error_code rc = parser_advance(p);
    return rc ? rc : parser_new_measure(p, &m, &out->measure);
}

/* In a report without walk-ins, the word keeps any meaning that it has. */
static bool is_at_walk_in(struct parser *p)
{
    return !p->takes_totals && token_is_word(&p->token, "walk_in") &&
           lexer_peek(&p->lexer, 1).kind != TOKEN_DOT && reading_of(p)->report->has_walk_ins;
}

static enum error_code parse_own(struct parser *p, struct operand *out)
{
    if (is_at_walk_in(p))
        return parse_walk_in(p, out);
    if (token_is_name(&p->token) && lexer_peek(&p->lexer, 1).kind == TOKEN_DOT &&
        !parser_at_joined_trait(p))
        return p->takes_totals ? report_events_refuse_column(reading_of(p), p->token.column)
                               : parse_part(p, out);
    if (!p->takes_totals)
        return ERR_OK;
    for (size_t i = 0; i < sizeof FUNCTIONS / sizeof *FUNCTIONS; i++) {
        if (token_is_word(&p->token, FUNCTIONS[i].name))
            return parse_function_total(p, &FUNCTIONS[i], out);
    }
    if (!token_is_word(&p->token, "people"))
        return ERR_OK;
    reading_of(p)->report->shows_people = true;
    enum error_code rc = parser_advance(p);
    return rc ? rc : total_of_members(p, out);
}

/* --- without `of` --- */

static enum error_code refuse_own(struct parser *p, struct operand *out)
{
    const struct token *t = &out->token;
    const struct schema_event *event = NULL;
    if (p->takes_totals || !token_is_name(t) || lexer_peek(&p->lexer, 1).kind != TOKEN_DOT ||
        !schema_event_by_name(p->schema, t->text))
        return ERR_OK;
    enum error_code rc = parse_event_name(p, true, &event);
    if (rc)
        return rc;
    return error_set(p->err, ERR_UNKNOWN_NAME,
                     CODED(report_groups_members,
                           "column %u: this report groups members, and a member has many "
                           "events; add --of %s to group the events"),
                     t->column, event->name);
}

enum error_code report_events_parse_field(struct parser *p, struct expr_field *out)
{
    struct parser before = *p;
    const struct token name =
        lexer_peek(&p->lexer, lexer_peek(&p->lexer, 3).kind == TOKEN_DOT ? 4 : 2);
    enum error_code rc = parse_field_to_end(p, out);
    if (rc == ERR_UNKNOWN_NAME && token_is_word(&name, "day"))
        (void)refuse_own(&before, &(struct operand){.token = before.token});
    return rc;
}

enum error_code report_events_add_hint(struct report_reading *r, const struct token *name)
{
    const struct schema_event *of = r->report->of ? r->report->of->events.event : NULL;
    struct parser *p = &r->parser;
    if (!of && p->takes_totals && token_is_word(name, "people"))
        return error_set(
            p->err, ERR_UNKNOWN_NAME,
            CODED(people_needs_event,
                  "column %u: 'people' needs --of; without it, 'count' counts the members"),
            name->column);
    if (!r->report->has_walk_ins && token_is_word(name, "walk_in"))
        return error_set(p->err, ERR_UNKNOWN_NAME,
                         CODED(key_needs_walk_ins, "column %u: 'walk_in' needs --of, the condition "
                                                   "'true', and a schema with walk-ins"),
                         name->column);
    if (of && (token_is_word(name, "day") || schema_indexed_field_by_name(of, name->text)))
        return error_set(p->err, ERR_UNKNOWN_NAME,
                         CODED(field_as_trait, "column %u: unknown trait; did you mean %s.%.*s?"),
                         name->column, of->name, (int)name->text.len,
                         (const char *)name->text.data);
    return ERR_UNKNOWN_NAME;
}

/* --- the three texts --- */

static enum error_code parse_of(struct parser *p, struct measure_events *e)
{
    const struct token name = p->token;
    enum error_code rc = parse_event_name(p, false, &e->event);
    return rc ? rc : check_counted(p, e, &name);
}

static enum error_code parse_during(struct parser *p, struct measure_events *e)
{
    const uint32_t column = p->token.column;
    if (check_coupon_window(p, e->event))
        return ERR_INVALID;
    if (token_is_word(&p->token, "ever"))
        return error_set(p->err, ERR_INVALID,
                         CODED(groups_not_ever,
                               "column %u: events are grouped only within keep_days; write %ud"),
                         column, e->event->keep_days);
    if (parser_at_own_window(p))
        return error_set(p->err, ERR_INVALID,
                         CODED(needs_common_window,
                               "column %u: expected one window for all members, such as last_month "
                               "or 2026-10-01..2026-10-31; for their own days, group by a key such "
                               "as %s.day - first(order) between 1 and 30"),
                         column, e->event->name);
    return parse_period(p, e);
}

static enum error_code parse_where(struct parser *p, struct measure_events *e)
{
    const struct schema_field *of_order = find_order_field(p, e->event, p->token.text);
    if (lexer_peek(&p->lexer, 1).kind == TOKEN_DOT && !of_order &&
        !schema_indexed_field_by_name(e->event, p->token.text))
        return parser_invalid(p, p->token.column,
                              CODED(needs_bare_field, "expected a field's name without its event"));
    if (token_is_word(&p->token, "day") && !schema_indexed_field_by_name(e->event, p->token.text))
        return parser_invalid(p, p->token.column,
                              CODED(day_in_where, "expected a field; choose days with --during"));
    return of_order ? refuse_order_field(p, p->token.column, e->event, of_order)
                    : parse_conditions(p, e);
}

static enum error_code
parse_text(struct parser *p, const char *name, struct bytes text,
           enum error_code (*parse)(struct parser *, struct measure_events *), struct measure *m)
{
    enum error_code rc = parser_begin(p, text);
    if (!rc)
        rc = parser_advance(p);
    if (!rc)
        rc = parse(p, &m->events);
    if (!rc)
        rc = parser_take(p, TOKEN_END,
                         parse == parse_where ? CODED(word_and_or_the_end, "'and' or the end")
                                              : "the end");
    if (!rc)
        rc = audit_measure(p, &(struct audit){0}, m);
    if (parser_end(p, rc) && p->err)
        (void)error_wrap(p->err, "%s", name);
    return rc;
}

enum error_code report_events_begin(struct report_reading *r, const struct report_events *events)
{
    static const struct measure COUNT = {
        .kind = MEASURE_EVENTS,
        .type = AS_WHOLE,
        .column = 1,
        .events = {.fold = FOLD_COUNT, .period.kind = PERIOD_KEPT}};
    struct parser *p = &r->parser;
    struct measure *m = NULL;
    if (events->has_walk_ins && events->of.len == 0)
        return error_set(p->err, ERR_INVALID,
                         CODED(walk_ins_need_event,
                               "walk-ins are no members, and only their events "
                               "can be reported: add --of order"));
    r->report->has_walk_ins = events->has_walk_ins;
    if (events->of.len + events->during.len + events->where.len == 0) {
        p->parse_own = refuse_own;
        return ERR_OK;
    }
    if (events->of.len == 0)
        return error_set(
            p->err, ERR_INVALID,
            CODED(filter_needs_event,
                  "of: during and where choose among events; name the event, as in --of order"));
    enum error_code rc = parser_new_measure(p, &COUNT, &m);
    if (!rc)
        rc = parse_text(p, "of", events->of, parse_of, m);
    if (!rc && events->during.len)
        rc = parse_text(p, "during", events->during, parse_during, m);
    if (!rc && events->where.len)
        rc = parse_text(p, "where", events->where, parse_where, m);
    r->report->of = m;
    p->parse_own = parse_own;
    return rc;
}

enum error_code report_parse_days(struct bytes during, int32_t today, struct arena *arena,
                                  int64_t *first, int64_t *last, struct error *err)
{
    static const struct schema NO_NAMES;
    static const struct schema_event KEPT_FOR_EVER = {.keep_days = UINT32_MAX};
    const struct moment now = moment_of(today, 0);
    struct parser p = {.schema = &NO_NAMES, .arena = arena, .err = err};
    struct measure_events e = {0};
    struct period_span span = {0};
    enum error_code rc = parser_begin(&p, during);
    if (!rc)
        rc = parser_advance(&p);
    if (!rc && token_is_time(&p.token))
        rc = parser_expected(&p, &p.token, CODED(word_example_window, "a window such as 30d"));
    if (!rc)
        rc = parse_period(&p, &e);
    if (!rc)
        rc = parser_take(&p, TOKEN_END, "the end");
    if (!rc)
        rc = period_resolve(&e.period, &KEPT_FOR_EVER, false, &now, 1, &span, err);
    *first = span.day_from;
    *last = span.day_to;
    if (!rc && *first > *last)
        rc = parser_invalid(&p, 1,
                            CODED(window_reversed,
                                  "expected the earlier end of the window first, as in 180d..90d"));
    return parser_end(&p, rc);
}
