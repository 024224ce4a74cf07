/* Windows, and the day after `at`. audit.c checks that the cluster keeps their days. */
#include "parser.h"

enum { SECONDS_A_DAY = 86400, SECONDS_DAYS_MAX = 36600 };

enum error_code parse_last_days(struct parser *p, const struct schema_event *event, uint32_t *out)
{
    enum error_code rc = parser_advance(p);
    if (!rc)
        rc = check_window(p, &p->token, event, out);
    if (!rc)
        rc = parser_advance(p);
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "')'");
}

/* --- days --- */

static bool is_day_word(const struct token *t)
{
    return token_is_word(t, "today") || token_is_word(t, "yesterday");
}

enum error_code parse_day(struct parser *p, struct period_day *out)
{
    struct operand o;
    struct amount a = {0};
    if (is_day_word(&p->token)) {
        *out = (struct period_day){.is_relative = true,
                                   .day = token_is_word(&p->token, "today") ? 0 : -1};
        return parser_advance(p);
    }
    if (p->token.kind != TOKEN_DAYS && p->token.kind != TOKEN_DATE)
        return parser_expected(p, &p->token, "a date or days such as 14d ago");
    out->is_relative = p->token.kind == TOKEN_DAYS;
    enum error_code rc = parse_literal(p, &o);
    if (!rc)
        rc = check_amount(p, out->is_relative ? UNIT_DAYS_AGO : UNIT_DAY, &o, &a);
    out->day = (int32_t)a.floor;
    return rc;
}

static enum error_code wrong_order(struct parser *p, uint32_t column)
{
    return parser_invalid(p, column,
                          "expected the earlier end of the window first, as in 180d..90d");
}

/* A day, or two with both ends included. `30d ago` alone is more likely meant as `30d`. */
static enum error_code parse_days(struct parser *p, struct period *out)
{
    struct token first = p->token;
    enum error_code rc = parse_day(p, &out->from);
    out->to = out->from;
    if (rc || (p->token.kind != TOKEN_DOTS && first.kind != TOKEN_DAYS))
        return rc;
    rc = parser_take(p, TOKEN_DOTS, "'..' and the last day, or a window without 'ago'");
    if (!rc)
        rc = parse_day(p, &out->to);
    if (!rc && out->from.is_relative == out->to.is_relative && out->from.day > out->to.day)
        return wrong_order(p, first.column);
    return rc;
}

/* `30d`, or `180d..90d`: the days of the first window that the second lacks. */
static enum error_code parse_windows(struct parser *p, struct measure_events *e)
{
    uint32_t column = p->token.column, outer = 0, inner = 0;
    enum error_code rc = check_window(p, &p->token, e->event, &outer);
    if (!rc)
        rc = parser_advance(p);
    if (!rc && p->token.kind == TOKEN_DOTS) {
        rc = parser_advance(p);
        if (!rc)
            rc = check_window(p, &p->token, e->event, &inner);
        if (!rc)
            rc = inner < outer ? parser_advance(p) : wrong_order(p, column);
        if (!rc && parser_at(p, KEYWORD_AGO))
            rc = parser_expected(p, &p->token, "'ago' at both ends or at neither");
    }
    e->period.from = (struct period_day){.is_relative = true, .day = 1 - (int32_t)outer};
    e->period.to = (struct period_day){.is_relative = true, .day = -(int32_t)inner};
    return rc;
}

/* --- hours and minutes --- */

enum error_code check_seconds(struct parser *p, const struct token *t, uint32_t *out)
{
    const uint64_t max = (uint64_t)SECONDS_DAYS_MAX * SECONDS_A_DAY;
    uint64_t n = 0;
    for (size_t i = 0; i < t->text.len && n <= max; i++)
        n = n * 10 + (uint64_t)(t->text.data[i] - '0');
    n *= t->kind == TOKEN_HOURS ? 3600 : 60;
    if (n > max)
        return error_set(p->err, ERR_INVALID, "column %u: expected at most %dh", t->column,
                         SECONDS_DAYS_MAX * 24);
    *out = (uint32_t)n;
    return ERR_OK;
}

uint32_t period_days_of_seconds(const struct period *period)
{
    return (period->back + SECONDS_A_DAY - 1) / SECONDS_A_DAY + 1;
}

static enum error_code parse_seconds(struct parser *p, uint32_t *out)
{
    struct operand o;
    if (!token_is_time(&p->token))
        return parser_expected(p, &p->token, "hours or minutes at both ends, as in 24h..1h");
    enum error_code rc = parse_literal(p, &o);
    return rc ? rc : check_seconds(p, &o.token, out);
}

static enum error_code parse_hours(struct parser *p, struct period *out)
{
    uint32_t column = p->token.column;
    out->kind = PERIOD_SECONDS;
    enum error_code rc = parse_seconds(p, &out->back);
    if (!rc && out->back == 0)
        return parser_invalid(p, column, "expected a window of at least 1min");
    if (rc || p->token.kind != TOKEN_DOTS)
        return rc;
    rc = parser_advance(p);
    if (!rc)
        rc = parse_seconds(p, &out->back_to);
    return rc || out->back > out->back_to ? rc : wrong_order(p, column);
}

/* --- the choice --- */

static bool read_word(const struct token *t, struct period *out)
{
    static const struct period calendar[] = {{.kind = PERIOD_MONTH},
                                             {.kind = PERIOD_MONTH, .back = 1},
                                             {.kind = PERIOD_YEAR},
                                             {.kind = PERIOD_YEAR, .back = 1}};
    for (size_t i = 0; i < sizeof calendar / sizeof *calendar; i++) {
        if (token_is_word(t, calendar_word(&calendar[i]))) {
            *out = calendar[i];
            return true;
        }
    }
    if (!token_is_word(t, "ever"))
        return false;
    out->kind = PERIOD_EVER;
    return true;
}

enum error_code parse_period(struct parser *p, struct measure_events *e)
{
    const struct token *t = &p->token;
    struct token next = lexer_peek(&p->lexer, 1);
    bool is_window = t->kind == TOKEN_DAYS && next.keyword != KEYWORD_AGO;
    p->is_new = p->is_new || !is_window || next.kind == TOKEN_DOTS;
    e->period.kind = PERIOD_DAYS;
    if (is_window)
        return parse_windows(p, e);
    if (t->kind == TOKEN_DAYS || t->kind == TOKEN_DATE || is_day_word(t))
        return parse_days(p, &e->period);
    if (read_word(t, &e->period))
        return parser_advance(p);
    if (!token_is_time(t))
        return parser_expected(p, t,
                               t->kind == TOKEN_WORD ? "a window such as 30d, today, this_month, "
                                                       "last_month, this_year, last_year or ever"
                                                     : "a window such as 30d");
    e->needs_history = true;
    return parse_hours(p, &e->period);
}
