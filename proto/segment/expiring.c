/* The arguments of expiring(counter, period), expiring(coupon, period) and pending(counter). */
#include "parser.h"

#include <cluster/levels.h>

#include <stdio.h>

enum { PERIOD_DAYS_MAX = 36600 };

static enum error_code check_expiring_counter(struct parser *p, const struct token *name,
                                              struct expr *e)
{
    enum error_code rc = check_trait(p, name, &e->trait);
    if (rc || e->trait->expires.months)
        return rc;
    return parser_refuse(p, ERR_INVALID, name,
                         CODED(word_expiring_counter, "a counter that is declared with 'expires'"));
}

static enum error_code check_period(struct parser *p, const struct token *period, struct expr *e)
{
    e->is_next_month = token_is_word(period, "next_month");
    if (e->is_next_month || token_is_word(period, "this_month"))
        return ERR_OK;
    if (period->kind != TOKEN_DAYS)
        return parser_expected(
            p, period, CODED(word_expiry_period, "this_month, next_month or days such as 30d"));
    for (size_t i = 0; i < period->text.len && e->window_days <= PERIOD_DAYS_MAX; i++)
        e->window_days = e->window_days * 10 + (uint32_t)(period->text.data[i] - '0');
    if (e->window_days >= 1 && e->window_days <= PERIOD_DAYS_MAX)
        return ERR_OK;
    return error_set(p->err, ERR_INVALID,
                     CODED(bad_expiry_days, "column %u: expected 1d to %dd (1d is today)"),
                     period->column, PERIOD_DAYS_MAX);
}

static enum error_code parse_counter_or_level(struct parser *p, struct expr *term)
{
    struct token name;
    if (p->token.keyword == KEYWORD_LEVEL) {
        if (!p->schema->level_rules)
            return parser_invalid(
                p, p->token.column,
                CODED(level_has_no_end,
                      "expected a counter; a level ends only with 'keep' or a grant"));
        term->trait = &LEVEL_TRAITS[LEVEL_RANK];
        return parser_advance(p);
    }
    enum error_code rc = parser_take_name(p, CODED(word_a_counter, "a counter"), &name);
    return rc ? rc : check_expiring_counter(p, &name, term);
}

/* "," period ")" */
static enum error_code parse_expiry_period(struct parser *p, struct expr *term)
{
    enum error_code rc =
        parser_take(p, TOKEN_COMMA, CODED(word_comma_and_period, "',' and a period"));
    if (!rc)
        rc = check_period(p, &p->token, term);
    if (!rc)
        rc = parser_advance(p);
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "')'");
}

enum error_code parse_expiring(struct parser *p, struct expr *term)
{
    enum error_code rc = parse_counter_or_level(p, term);
    return rc ? rc : parse_expiry_period(p, term);
}

/* --- coupons --- */

static const struct schema_event *unused_coupons(const struct parser *p)
{
    const struct schema_event *e =
        token_is_name(&p->token) ? schema_event_by_name(p->schema, p->token.text) : NULL;
    return e ? schema_reversal_of(p->schema, e->id, REVERSAL_UNUSED) : NULL;
}

/* A counter with the event's name keeps its meaning. `coupon.unused` then names the coupons. */
bool parser_at_coupons(const struct parser *p)
{
    return unused_coupons(p) && (lexer_peek(&p->lexer, 1).kind != TOKEN_COMMA ||
                                 !schema_trait_by_name(p->schema, p->token.text));
}

enum error_code parse_expiring_coupons(struct parser *p, struct operand *out)
{
    struct measure m = {.kind = MEASURE_EVENTS,
                        .type = AS_WHOLE,
                        .column = out->token.column,
                        .events = {.fold = FOLD_COUNT, .event = unused_coupons(p)}};
    struct expr term = {0};
    enum error_code rc = parser_advance(p);
    if (!rc && p->token.kind == TOKEN_DOT &&
        bytes_equal(lexer_peek(&p->lexer, 1).text, bytes_of_str("unused"))) {
        rc = parser_advance(p);
        rc = rc ? rc : parser_advance(p);
    }
    if (!rc)
        rc = parse_any_conditions(p, &m.events);
    if (!rc)
        rc = parse_expiry_period(p, &term);
    m.events.period = term.window_days
                          ? (struct period){.kind = PERIOD_DAYS,
                                            .from = {true, 0},
                                            .to = {true, (int32_t)term.window_days - 1}}
                          : (struct period){.kind = PERIOD_MONTH, .back = term.is_next_month};
    p->is_new = true;
    return rc ? rc : parser_new_measure(p, &m, &out->measure);
}

enum error_code check_coupon_window(struct parser *p, const struct schema_event *event)
{
    if (event->reversal == REVERSAL_UNUSED) {
        char text[96 + NAME_MAX_LEN];
        (void)snprintf(text, sizeof text,
                       CODED(unused_coupons_window,
                             "unused coupons take no window; for those that end soon, "
                             "write expiring(%s, 3d)"),
                       schema_event_by_id(p->schema, event->parent)->name);
        return parser_invalid(p, p->token.column, text);
    }
    if (event->reversal == REVERSAL_EXPIRED && token_is_time(&p->token))
        return parser_invalid(
            p, p->token.column,
            CODED(expired_coupons_hours, "a coupon expires with its day; write days such as 2d"));
    return ERR_OK;
}

/* --- pending points --- */

enum error_code parse_pending(struct parser *p, struct expr *term)
{
    struct token name;
    term->is_pending = true;
    enum error_code rc = parser_take_name(p, "a counter", &name);
    if (!rc)
        rc = check_trait(p, &name, &term->trait);
    if (!rc && !term->trait->pending_days)
        rc = parser_refuse(
            p, ERR_INVALID, &name,
            CODED(word_pending_counter, "a counter that is declared with 'pending_days'"));
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "')'");
}
