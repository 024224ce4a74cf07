/* The arguments of expiring(counter, period) and pending(counter). */
#include "parser.h"

#include <cluster/levels.h>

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
                      "expected a counter; a level ends only with 'keep', 'given' or 'paid'"));
        term->trait = &LEVEL_TRAITS[LEVEL_RANK];
        return parser_advance(p);
    }
    enum error_code rc = parser_take_name(p, CODED(word_a_counter, "a counter"), &name);
    return rc ? rc : check_expiring_counter(p, &name, term);
}

enum error_code parse_expiring(struct parser *p, struct expr *term)
{
    enum error_code rc = parse_counter_or_level(p, term);
    if (!rc)
        rc = parser_take(p, TOKEN_COMMA, CODED(word_comma_and_period, "',' and a period"));
    if (!rc)
        rc = check_period(p, &p->token, term);
    if (!rc)
        rc = parser_advance(p);
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "')'");
}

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
