/* The groups and columns of a report. A column is first parsed as a measure in which totals may
 * stand, and is then taken apart into a formula and the totals that it reads. */
#include "report_internal.h"

#include <segment/value.h>

/* A total in a column that is not yet taken apart. */
struct written_total {
    struct measure measure; /* MEASURE_TOTAL; comes first */
    struct report_total total;
};

/* The `at`s around a part of a column, from the innermost. */
struct moved {
    struct period_day day;
    const struct moved *outer;
};

/* --- totals as they are written --- */

static bool is_percentile(const struct token *function)
{
    return token_is_word(function, "percentile") || token_is_word(function, "median");
}

bool parser_at_total(const struct parser *p, const struct token *function)
{
    bool is_count = function->keyword == KEYWORD_COUNT;
    if (!p->takes_totals)
        return false;
    if (!is_count && function->keyword != KEYWORD_SUM && !token_is_word(function, "avg") &&
        !token_is_word(function, "min") && !token_is_word(function, "max"))
        return is_percentile(function);
    if (!token_is_name(&p->token) || parser_at_joined_trait(p))
        return true;
    struct token next = lexer_peek(&p->lexer, 1);
    bool is_event = schema_event_by_name(p->schema, p->token.text) != NULL;
    bool is_trait = parser_knows(p, p->token.text, NULL);
    if (next.kind == TOKEN_DOT ||
        (is_event && !is_trait && next.kind != TOKEN_OPEN && !parser_at_case(p)))
        return false;
    if (!is_count || (is_trait && !is_event))
        return true;
    return next.kind != TOKEN_CLOSE && next.kind != TOKEN_COMMA && next.keyword != KEYWORD_WHERE;
}

static enum measure_type type_of_total(const struct report_total *t)
{
    return t->fold == TOTAL_MEMBERS || t->measure->type == AS_TRUTH ? AS_WHOLE : t->measure->type;
}

static enum error_code check_total(struct parser *p, const struct report_total *t)
{
    if (t->fold == TOTAL_MEMBERS)
        return ERR_OK;
    if (t->measure->type == AS_TEXT)
        return parser_invalid(p, t->measure->column,
                              CODED(text_as_total,
                                    "expected a number, found a text; group by it, or count a "
                                    "condition on it, as in count(city = x)"));
    if (t->fold == TOTAL_SUM && t->measure->type == AS_DATE)
        return parser_invalid(
            p, t->measure->column,
            CODED(dates_as_total,
                  "dates cannot be added up; write min(), max() or median() around it"));
    return ERR_OK;
}

enum error_code report_write_total(struct parser *p, struct report_total t, uint32_t column,
                                   struct measure **out)
{
    enum error_code rc = check_total(p, &t);
    if (!rc)
        rc = parser_count_term(p, column);
    if (rc)
        return rc;
    struct written_total *w = arena_alloc(p->arena, sizeof *w);
    if (!w)
        return parser_nomem(p);
    *w = (struct written_total){
        {.kind = MEASURE_TOTAL, .type = type_of_total(&t), .column = column}, t};
    *out = &w->measure;
    return ERR_OK;
}

enum error_code total_of_members(struct parser *p, struct operand *out)
{
    return report_write_total(p, (struct report_total){.fold = TOTAL_MEMBERS}, out->token.column,
                              &out->measure);
}

enum error_code report_parse_percent(struct parser *p, decimal_t *out)
{
    struct operand o = {0};
    struct amount a = {0};
    enum error_code rc = parser_take(
        p, TOKEN_COMMA, CODED(word_comma_and_percentage, "',' and a percentage such as 90"));
    if (!rc)
        rc = parse_literal(p, &o);
    if (!rc)
        rc = check_amount(p, UNIT_MILLIONTH, &o, &a);
    *out = a.floor;
    if (rc || (a.floor > 0 && a.floor <= INT64_C(100) * DECIMAL_ONE))
        return rc;
    return parser_invalid(p, o.token.column,
                          CODED(bad_percentage, "expected a percentage above 0 and at most 100"));
}

/* The sum over the number of members that have a value. */
static enum error_code divide_by_members(struct parser *p, const struct measure *m,
                                         struct operand *sum)
{
    struct measure *members = NULL;
    enum error_code rc = report_write_total(
        p, (struct report_total){.fold = TOTAL_MEMBERS, .measure = m}, sum->token.column, &members);
    return rc ? rc : arithmetic_of(p, MEASURE_DIVIDE, sum->measure, members, &sum->measure);
}

enum error_code parse_total(struct parser *p, struct operand *out)
{
    const struct token *function = &out->token;
    struct measure *m = NULL;
    enum error_code rc = parser_enter(p, function->column);
    if (!rc)
        rc = parse_measure(p, &m);
    if (rc)
        return rc;
    p->depth--;
    struct report_total t = {.fold = TOTAL_SUM, .measure = m};
    if (function->keyword == KEYWORD_COUNT && m->type != AS_TRUTH)
        t.fold = TOTAL_MEMBERS;
    else if (token_is_word(function, "min") || token_is_word(function, "max"))
        t.fold = token_is_word(function, "min") ? TOTAL_MIN : TOTAL_MAX;
    else if (is_percentile(function))
        t = (struct report_total){TOTAL_PERCENTILE, m, INT64_C(50) * DECIMAL_ONE};
    if (token_is_word(function, "percentile"))
        rc = report_parse_percent(p, &t.percent);
    if (!rc)
        rc = parser_take(p, TOKEN_CLOSE, "an operator or ')'");
    if (!rc)
        rc = report_write_total(p, t, function->column, &out->measure);
    return rc || !token_is_word(function, "avg") ? rc : divide_by_members(p, m, out);
}

/* --- columns --- */

static enum error_code move(struct parser *p, const struct moved *at, const struct measure **m)
{
    for (; at && *m; at = at->outer) {
        struct measure *moved = NULL;
        const struct measure like = {.kind = MEASURE_AT,
                                     .type = (*m)->type,
                                     .column = (*m)->column,
                                     .operands = m,
                                     .n_operands = 1,
                                     .day = at->day};
        enum error_code rc = parser_new_measure(p, &like, &moved);
        if (rc)
            return rc;
        *m = moved;
    }
    return ERR_OK;
}

/* Adds the total to the report, unless it is there. `text` is that of its measure. */
static enum error_code find_total(struct report_reading *r, const struct report_total *t,
                                  struct bytes text, struct measure *out)
{
    struct report *report = r->report;
    size_t i = 0;
    while (i < report->n_totals &&
           (report->totals[i].fold != t->fold || report->totals[i].percent != t->percent ||
            !bytes_equal(r->texts[i], text)))
        i++;
    out->number = (int64_t)i;
    if (i < report->n_totals)
        return ERR_OK;
    if (i == REPORT_TOTALS_MAX)
        return error_set(r->parser.err, ERR_TOO_LARGE,
                         CODED(too_many_totals, "column %u: expected at most %d different totals"),
                         out->column, REPORT_TOTALS_MAX - 1);
    r->texts[i] = arena_copy(r->parser.arena, text);
    report->totals[report->n_totals++] = *t;
    return r->texts[i].data ? ERR_OK : parser_nomem(&r->parser);
}

static enum error_code read_total(struct report_reading *r, struct report_total t,
                                  const struct moved *at, uint32_t column, struct measure **out)
{
    struct parser *p = &r->parser;
    struct buf text = {0};
    if (at && !t.measure)
        return parser_invalid(
            p, column,
            CODED(at_on_members,
                  "'at' cannot move the number of members; count a condition on events"));
    enum error_code rc = check_total(p, &t);
    if (!rc && t.fold != TOTAL_MEMBERS)
        rc = birthday_to_solar(p, &t.measure);
    if (!rc)
        rc = move(p, at, &t.measure);
    if (!rc && t.measure)
        rc = audit_measure(p, &r->audit, t.measure);
    if (!rc)
        rc = parser_new_measure(
            p,
            &(struct measure){.kind = MEASURE_TOTAL, .type = type_of_total(&t), .column = column},
            out);
    if (rc)
        return rc;
    if (t.measure)
        measure_format(t.measure, &text);
    rc = find_total(r, &t, buf_bytes(&text), *out);
    buf_free(&text);
    return rc;
}

/* The total of a measure that is written without one. */
static enum report_fold fold_of(const struct measure *m)
{
    enum events_fold fold = m->kind == MEASURE_EVENTS ? m->events.fold : FOLD_SUM;
    if (fold == FOLD_MIN || fold == FOLD_FIRST)
        return TOTAL_MIN;
    return fold == FOLD_MAX || fold == FOLD_LAST || m->kind == MEASURE_TODAY ? TOTAL_MAX
                                                                             : TOTAL_SUM;
}

static enum error_code read_bare(struct report_reading *r, const struct measure *m,
                                 const struct moved *at, struct measure **out)
{
    const struct report_total t = {.fold = fold_of(m), .measure = m};
    if (r->report->of)
        return report_events_refuse_column(r, m->column);
    if (m->kind == MEASURE_EVENTS && m->events.fold == FOLD_MEDIAN)
        return error_set(
            r->parser.err, ERR_INVALID,
            CODED(medians_as_total,
                  "column %u: the members' medians cannot be added up; add --of %s for the median "
                  "of all events, or write median() or avg() around it"),
            m->column, m->events.event->name);
    enum error_code rc = read_total(r, t, at, m->column, out);
    r->needs_head |= !rc && t.fold == TOTAL_SUM && !report_is_additive(m);
    return rc;
}

/* Beyond the bound it gives true, and read_formula refuses the depth. */
static bool has_total(const struct measure *m, size_t depth)
{
    bool has = m->kind == MEASURE_TOTAL || depth > SEGMENT_DEPTH_MAX;
    for (size_t i = 0; !has && m->kind != MEASURE_COMPUTED && i < m->n_operands; i++)
        has = m->operands[i] && has_total(m->operands[i], depth + 1);
    return has;
}

/* Arithmetic is between totals. A function of dates or places is so only if it has totals. */
static bool is_between_totals(const struct measure *m)
{
    const struct value_function *f = value_function_of(m->kind);
    bool is_arithmetic = !f || f->takes == FUNCTION_TAKES_NUMBERS || value_function_chooses(f);
    return m->kind >= MEASURE_ADD && m->type != AS_TEXT && (is_arithmetic || has_total(m, 0));
}

static enum error_code read_formula(struct report_reading *r, const struct measure *m,
                                    const struct moved *at, const struct measure **out);

static enum error_code read_operands(struct report_reading *r, const struct measure *m,
                                     const struct moved *at, struct measure **out)
{
    enum error_code rc = parser_new_measure(&r->parser, m, out);
    for (size_t i = 0; !rc && i < m->n_operands; i++)
        rc = read_formula(r, m->operands[i], at, &(*out)->operands[i]);
    if (!rc && m->type == AS_TRUTH)
        (*out)->type = AS_WHOLE;
    return rc;
}

static enum error_code read_formula(struct report_reading *r, const struct measure *m,
                                    const struct moved *at, const struct measure **out)
{
    struct parser *p = &r->parser;
    struct measure *formula = NULL;
    enum error_code rc = parser_enter(p, m->column);
    if (rc)
        return rc;
    *out = m;
    if (m->kind == MEASURE_AT && !r->report->of)
        rc = read_formula(r, m->operands[0], &(struct moved){m->day, at}, out);
    else if (m->kind == MEASURE_TOTAL)
        rc = read_total(r, ((const struct written_total *)m)->total, at, m->column, &formula);
    else if (is_between_totals(m))
        rc = read_operands(r, m, at, &formula);
    else if (m->kind != MEASURE_CONSTANT || m->type == AS_TEXT || m->type == AS_TRUTH)
        rc = read_bare(r, m, at, &formula);
    if (formula)
        *out = formula;
    p->depth--;
    return rc;
}

static enum error_code parse_column(struct report_reading *r, struct bytes text)
{
    struct report_column *column = &r->report->columns[r->report->n_columns++];
    struct measure *m = NULL;
    column->text = text;
    enum error_code rc = parse_measure(&r->parser, &m);
    if (!rc)
        rc = parser_take(&r->parser, TOKEN_END,
                         CODED(word_operator_comma_end, "an operator, ',' or the end"));
    r->needs_head = false;
    if (!rc)
        rc = read_formula(r, m, NULL, &column->formula);
    return rc || !r->needs_head ? rc : report_write_head(r, column);
}

/* --- groups --- */

static enum error_code parse_bound(struct parser *p, const struct measure *m, int64_t *out)
{
    struct operand o;
    struct amount a = {0};
    enum unit unit = m->type == AS_DATE    ? UNIT_DAY
                     : m->type == AS_WHOLE ? UNIT_WHOLE
                                           : UNIT_MILLIONTH;
    enum error_code rc = parse_literal(p, &o);
    if (!rc)
        rc = check_amount(p, unit, &o, &a);
    *out = a.floor;
    if (!rc && a.fraction)
        return parser_invalid(
            p, o.token.column,
            CODED(bound_not_whole, "expected a whole number, as the measure is one"));
    return rc;
}

static enum error_code parse_bounds(struct parser *p, struct report_key *key)
{
    int64_t *bounds = arena_alloc(p->arena, REPORT_BOUNDS_MAX * sizeof *bounds);
    if (!bounds)
        return parser_nomem(p);
    key->bounds = bounds;
    do {
        size_t n = key->n_bounds;
        enum error_code rc = parser_take(
            p, TOKEN_COMMA, CODED(word_comma_and_bound, "',' and the start of a range"));
        uint32_t column = p->token.column;
        if (!rc && n == REPORT_BOUNDS_MAX)
            return error_set(p->err, ERR_TOO_LARGE,
                             CODED(too_many_bounds, "column %u: expected at most %d bounds"),
                             column, REPORT_BOUNDS_MAX);
        if (!rc)
            rc = parse_bound(p, key->measure, &bounds[n]);
        if (rc)
            return rc;
        if (n > 0 && bounds[n] <= bounds[n - 1])
            return parser_invalid(
                p, column, CODED(bounds_not_rising, "expected a bound above the one before it"));
        key->n_bounds++;
    } while (p->token.kind == TOKEN_COMMA);
    return parser_take(p, TOKEN_CLOSE, "',' or ')'");
}

static enum error_code parse_ranges(struct parser *p, struct report_key *key)
{
    struct measure *m = NULL;
    enum error_code rc = parser_advance(p);
    if (!rc)
        rc = parser_advance(p);
    if (!rc)
        rc = parse_measure(p, &m);
    if (rc)
        return rc;
    key->measure = m;
    if (!type_is_number(m->type) && m->type != AS_DATE)
        return type_refuse(p, m, "a number or a date");
    rc = birthday_to_solar(p, &key->measure);
    return rc ? rc : parse_bounds(p, key);
}

/* A set trait, the tags or the channels. A trait of the same name wins over the last two. */
static bool find_set(const struct schema *schema, struct bytes name, struct report_key *key)
{
    const struct schema_trait *trait = schema_trait_by_name(schema, name);
    if (trait && trait->type == TRAIT_SET) {
        key->by = REPORT_BY_SET;
        key->trait = trait;
    } else if (!trait && bytes_equal(name, bytes_of_str("tags"))) {
        key->by = REPORT_BY_TAGS;
    } else if (!trait && bytes_equal(name, bytes_of_str("channels"))) {
        key->by = REPORT_BY_CHANNELS;
    }
    return key->by != REPORT_BY_MEASURE;
}

/* `end` describes what may follow a measure. */
static enum error_code parse_key(struct report_reading *r, struct bytes text, const char *end,
                                 struct report_key *key)
{
    struct parser *p = &r->parser;
    enum token_kind next = lexer_peek(&p->lexer, 1).kind;
    const bool is_of_events = r->report && r->report->of;
    struct measure *m = NULL;
    enum error_code rc;
    *key = (struct report_key){.text = text, .type = AS_TEXT};
    if (next == TOKEN_END && token_is_name(&p->token) && find_set(p->schema, p->token.text, key))
        return is_of_events ? parser_invalid(p, p->token.column,
                                             CODED(event_key_has_many,
                                                   "with --of, a key has one value for each event; "
                                                   "group by a condition such as tag(vip)"))
                            : ERR_OK;
    if (next == TOKEN_DOT && !is_of_events && !parser_at_joined_trait(p)) {
        key->by = REPORT_BY_FIELD;
        return r->report ? report_events_parse_field(p, &key->field)
                         : parse_field_to_end(p, &key->field);
    }
    if (next == TOKEN_OPEN && token_is_word(&p->token, "ranges")) {
        rc = parse_ranges(p, key);
    } else {
        rc = parse_measure(p, &m);
        key->measure = m;
    }
    if (!rc)
        rc = parser_take(p, TOKEN_END, end);
    if (rc)
        return rc;
    key->type = key->measure->type;
    return audit_key(p, &r->audit, key->measure);
}

static enum error_code read_name(struct parser *p, struct report_key *key)
{
    struct measure *m = NULL;
    enum error_code rc;
    if (find_set(p->schema, key->text, key))
        return ERR_OK;
    if (schema_trait_by_name(p->schema, key->text))
        rc = measure_of_name(p, &(struct token){.text = key->text, .column = 1}, &m);
    else
        rc = parser_new_measure(
            p, &(struct measure){.kind = MEASURE_LEVEL, .type = AS_TEXT, .number = 1}, &m);
    key->measure = m;
    key->type = m ? m->type : AS_TEXT;
    return rc;
}

enum error_code report_parse_key(struct bytes text, const struct expr_scope *scope,
                                 struct arena *arena, struct report_key *out, struct error *err)
{
    struct report_reading r = {.parser = {.schema = scope->schema, .arena = arena, .err = err}};
    struct parser *p = &r.parser;
    if (schema_trait_by_name(p->schema, text) ||
        (p->schema->level_by && bytes_equal(text, bytes_of_str("level")))) {
        *out = (struct report_key){.text = text, .type = AS_TEXT, .is_name = true};
        return read_name(p, out);
    }
    p->scope = scope;
    enum error_code rc = parser_begin(p, text);
    if (!rc)
        rc = parser_advance(p);
    if (!rc)
        rc = parse_key(&r, text, "an operator or the end", out);
    return parser_end(p, rc);
}

/* --- lists --- */

static enum error_code parse_list(struct report_reading *r, struct bytes text, bool is_columns)
{
    struct parser *p = &r->parser;
    struct bytes parts[REPORT_COLUMNS_MAX + 1];
    size_t max = is_columns ? REPORT_COLUMNS_MAX : REPORT_KEYS_MAX;
    p->takes_totals = is_columns;
    enum error_code rc = parser_begin(p, text);
    size_t n = rc ? 0 : measure_split(text, parts, max + 1);
    for (size_t i = 0; !rc && i < n; i++) {
        size_t from = (size_t)(parts[i].data - text.data);
        lexer_select(&p->lexer, from, from + parts[i].len);
        if (i == max)
            rc = error_set(p->err, ERR_TOO_LARGE,
                           CODED(too_many_measures, "column %u: expected at most %zu measures"),
                           p->lexer.column, max);
        if (!rc)
            rc = parser_advance(p);
        const struct token first = p->token;
        if (!rc)
            rc = is_columns ? parse_column(r, parts[i])
                            : parse_key(r, parts[i], "an operator, ',' or the end",
                                        &r->report->keys[r->report->n_keys++]);
        if (rc == ERR_UNKNOWN_NAME && bytes_equal(first.text, parts[i]))
            rc = report_events_add_hint(r, &first);
    }
    if (parser_end(p, rc) && p->err)
        (void)error_wrap(p->err, "%s", is_columns ? "measure" : CODED(word_by, "by"));
    return rc;
}

enum error_code report_parse_of(const struct report_events *events, struct bytes by,
                                struct bytes measures, const struct expr_scope *scope,
                                struct arena *arena, struct report *out, struct error *err)
{
    struct report_reading r = {
        .parser = {.schema = scope->schema, .scope = scope, .arena = arena, .err = err},
        .report = out};
    *out = (struct report){.totals = {{.fold = TOTAL_MEMBERS}}, .n_totals = 1};
    enum error_code rc = report_events_begin(&r, events);
    if (!rc)
        rc = parse_list(&r, by, false);
    if (!rc)
        rc = parse_list(&r, measures, true);
    return rc || out->n_columns ? rc : parse_list(&r, bytes_of_str("count"), true);
}

enum error_code report_parse(struct bytes by, struct bytes measures, const struct expr_scope *scope,
                             struct arena *arena, struct report *out, struct error *err)
{
    return report_parse_of(&(struct report_events){0}, by, measures, scope, arena, out, err);
}
