#include "format.h"

#include <base/clock.h>
#include <base/decimal.h>
#include <base/iso_time.h>
#include <cluster/levels.h>
#include <segment/joined.h>

#include <inttypes.h>
#include <stdio.h>

void format_text(struct buf *out, struct bytes text)
{
    buf_put_u8(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '"' || text.data[i] == '\\')
            buf_put_u8(out, '\\');
        buf_put_u8(out, text.data[i]);
    }
    buf_put_u8(out, '"');
}

void format_name(struct buf *out, struct bytes name)
{
    if (lexer_is_plain_name(name))
        buf_put(out, name.data, name.len);
    else
        format_text(out, name);
}

static void put_call(struct buf *out, const char *function, struct bytes name)
{
    put(out, function);
    put(out, "(");
    format_name(out, name);
    put(out, ")");
}

void format_amount(struct buf *out, enum unit unit, int64_t v)
{
    char text[64];
    switch (unit) {
    case UNIT_WHOLE:
        snprintf(text, sizeof text, "%" PRId64, v);
        break;
    case UNIT_MILLIONTH:
        decimal_format(v, text);
        break;
    case UNIT_DAY:
        snprintf(text, sizeof text, "%s", iso_time_date((int32_t)v).text);
        break;
    case UNIT_DAYS_AGO:
        snprintf(text, sizeof text, "%" PRId64 "d ago", -v);
        break;
    }
    put(out, text);
}

static void put_signed(struct buf *out, const char *sign, enum unit unit, int64_t v)
{
    put(out, sign);
    format_amount(out, unit, v);
}

/* A bound just outside the range of literals can only be written with < or >. */
static void put_range(struct buf *out, struct bounds b, bool negate, enum unit unit)
{
    int64_t max = amount_max(unit), min = amount_min(unit);
    if (b.lo == b.hi) {
        put_signed(out, negate ? " != " : " = ", unit, b.lo);
    } else if (b.hi == INT64_MAX) {
        put_signed(out, b.lo > max ? " > " : " >= ", unit, b.lo > max ? max : b.lo);
    } else if (b.lo == INT64_MIN) {
        put_signed(out, b.hi < min ? " < " : " <= ", unit, b.hi < min ? min : b.hi);
    } else {
        put_signed(out, negate ? " not between " : " between ", unit, b.lo);
        put_signed(out, " and ", unit, b.hi);
    }
}

static void put_bounds(struct buf *out, const struct expr *e, enum unit unit)
{
    put_range(out, (struct bounds){e->lo, e->hi}, e->negate, unit);
}

static void put_values(struct buf *out, const struct bytes *values, size_t n, bool negate,
                       void (*put_value)(struct buf *, struct bytes))
{
    if (n == 1) {
        put(out, negate ? " != " : " = ");
        put_value(out, values[0]);
        return;
    }
    put(out, negate ? " not in (" : " in (");
    for (size_t i = 0; i < n; i++) {
        put(out, i ? ", " : "");
        put_value(out, values[i]);
    }
    put(out, ")");
}

static void put_column(struct buf *out, struct expr_join join)
{
    format_name(out, bytes_of_str(join.column ? join.column->name : "key"));
}

void format_join(struct buf *out, struct expr_join join)
{
    if (!join.table)
        return;
    put(out, ".");
    put_column(out, join);
}

static void put_where(struct buf *out, const struct expr_where *w)
{
    if (w->test == WHERE_EXISTS)
        put(out, w->negate ? "not exists(" : "exists(");
    if (w->field)
        format_name(out, bytes_of_str(w->field->name));
    (w->field ? format_join : put_column)(out, w->join);
    if (w->test == WHERE_EXISTS) {
        put(out, ")");
    } else if (w->test == WHERE_LIKE) {
        put(out, w->negate ? " not like " : " like ");
        format_text(out, w->values[0]);
    } else if (w->n_values > 0) {
        put_values(out, w->values, w->n_values, w->negate, format_text);
    } else {
        put_range(out, (struct bounds){w->lo, w->hi}, w->negate,
                  join_type(w->join) == AS_DATE ? UNIT_DAY : UNIT_MILLIONTH);
    }
}

void format_wheres(struct buf *out, const struct expr_where *wheres, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        put(out, i ? " and " : " where ");
        put_where(out, &wheres[i]);
    }
}

void format_event(struct buf *out, const struct schema_event *event,
                  const struct schema_field *field)
{
    struct bytes stem = schema_event_stem(bytes_of_str(event->name));
    format_name(out, stem);
    put(out, event->name + stem.len);
    if (field) {
        put(out, ".");
        format_name(out, bytes_of_str(field->name));
    }
}

/* The conditions, the window and the closing parenthesis of a function. */
static void put_metric_rest(struct buf *out, const struct expr *e)
{
    char window[32];
    format_wheres(out, e->wheres, e->n_wheres);
    if (e->window_days) {
        snprintf(window, sizeof window, ", %" PRIu32 "d", e->window_days);
        put(out, window);
    }
    put(out, ")");
}

static void put_metric(struct buf *out, const struct expr *e)
{
    put(out, e->kind == EXPR_COUNT   ? "count("
             : e->kind == EXPR_SUM   ? "sum("
             : e->kind == EXPR_FIRST ? "first("
                                     : "last(");
    format_event(out, e->event, e->field);
    put_metric_rest(out, e);
    if (e->kind == EXPR_FIRST || e->kind == EXPR_LAST)
        put_bounds(out, e, e->relative ? UNIT_DAYS_AGO : UNIT_DAY);
    else
        put_bounds(out, e, e->kind == EXPR_SUM ? UNIT_MILLIONTH : UNIT_WHOLE);
}

void format_card(struct buf *out, const char *function, const struct schema_trait *card)
{
    put_call(out, function, bytes_of_str(card->name));
}

static void put_trait_term(struct buf *out, const struct expr *e)
{
    if (!e->trait) {
        put(out, "level");
        put_values(out, e->values, e->n_values, e->negate, format_name);
        return;
    }
    if (e->trait->is_card)
        format_card(out, "card_until", e->trait);
    else
        format_name(out, bytes_of_str(e->trait->name));
    if (e->kind == EXPR_VALUES)
        put_values(out, e->values, e->n_values, e->negate, format_text);
    else
        put_bounds(out, e,
                   e->trait->type == TRAIT_DATE      ? UNIT_DAY
                   : e->trait->type == TRAIT_COUNTER ? UNIT_WHOLE
                                                     : UNIT_MILLIONTH);
}

void format_expiring(struct buf *out, const struct expr *e)
{
    put(out, e->is_pending ? "pending(" : "expiring(");
    if (levels_is_column(e->trait))
        put(out, "level");
    else
        format_name(out, bytes_of_str(e->trait->name));
    if (!e->window_days && !e->is_pending)
        put(out, e->is_next_month ? ", next_month" : ", this_month");
    put_metric_rest(out, e);
}

/* A child with lower precedence than its parent needs parentheses. */
static int precedence(const struct expr *e)
{
    return e->kind == EXPR_OR ? 0 : e->kind == EXPR_AND ? 1 : 2;
}

static void put_child(struct buf *out, const struct expr *parent, const struct expr *child,
                      bool in_full)
{
    bool parentheses = precedence(child) < precedence(parent);
    put(out, parentheses ? "(" : "");
    format_condition(out, child, in_full);
    put(out, parentheses ? ")" : "");
}

static void put_children(struct buf *out, const struct expr *e, bool in_full)
{
    for (size_t i = 0; i < e->n_children; i++) {
        if (i > 0)
            put(out, e->kind == EXPR_AND ? " and " : " or ");
        put_child(out, e, e->children[i], in_full);
    }
}

void format_condition(struct buf *out, const struct expr *e, bool in_full)
{
    switch (e->kind) {
    case EXPR_AND:
    case EXPR_OR:
        put_children(out, e, in_full);
        break;
    case EXPR_NOT:
        put(out, "not ");
        put_child(out, e, e->children[0], in_full);
        break;
    case EXPR_CONST:
        put(out, e->truth ? "true" : "false");
        break;
    case EXPR_TAG:
        put_call(out, "tag", e->name);
        break;
    case EXPR_CHANNEL:
        put(out, "channel(");
        format_name(out, e->name);
        put_metric_rest(out, e);
        break;
    case EXPR_SEGMENT:
        put_call(out, "segment", e->name);
        break;
    case EXPR_HAS:
        put_call(out, "has", bytes_of_str(e->ns->name));
        break;
    case EXPR_CONSENT:
        put(out, "consent(");
        put(out, e->consent->name);
        put(out, ")");
        break;
    case EXPR_EXISTS:
        put_call(out, "exists", bytes_of_str(e->trait->name));
        break;
    case EXPR_EXPIRING:
        format_expiring(out, e);
        put_bounds(out, e, UNIT_WHOLE);
        break;
    case EXPR_VALUES:
    case EXPR_RANGE:
        put_trait_term(out, e);
        break;
    case EXPR_COUNT:
    case EXPR_SUM:
    case EXPR_FIRST:
    case EXPR_LAST:
        put_metric(out, e);
        break;
    case EXPR_COMPARE:
        format_comparison(out, e, in_full);
        break;
    }
}

void expr_format(const struct expr *e, struct buf *out)
{
    format_condition(out, e, false);
}

void expr_format_full(const struct expr *e, struct buf *out)
{
    format_condition(out, e, true);
}
