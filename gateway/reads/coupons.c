/* GET /v1/coupons: the schema's coupons, and the kinds that can be claimed, with their stocks. */
#include "coupons.h"

#include "ask.h"

#include <client/coupon_kinds.h>
#include <cluster/coupon.h>
#include <ingest/schema.h>
#include <reads/reads.h>

void coupons_emit_terms(struct emit *e, const char *key, const struct schema_trait *t,
                        const struct grant *g)
{
    const struct coupon *c = t->coupon;
    emit_object(e, key);
    if (t->expires.at == EXPIRY_IN_DAYS)
        emit_unsigned(e, "days", t->expires.months);
    if (c->event[0] && grant_may_see(g, DATUM_EVENT, bytes_of_str(c->event))) {
        emit_string(e, "event", c->event);
        if (c->where[0])
            emit_string(e, "where", c->where);
    }
    if (c->value > 0)
        emit_real(e, "value", (double)c->value / DECIMAL_ONE);
    if (c->price > 0 && grant_may_see(g, DATUM_TRAIT, bytes_of_str(c->paid_in))) {
        emit_object(e, "price");
        emit_integer(e, c->paid_in, c->price);
        emit_end(e);
    }
    if (c->stock >= 0)
        emit_integer(e, "stock", c->stock);
    emit_end(e);
}

static void emit_kinds(struct emit *e, const struct oneid_result *r, const struct grant *g)
{
    const Oneid__V1__CouponKindPage *page = coupon_kinds_of(r);
    emit_array(e, "kinds");
    for (size_t i = 0; i < page->n_kinds; i++) {
        emit_object(e, NULL);
        coupon_kind_emit_offer(e, page->kinds[i]);
        if (!grant_is_scoped(g))
            emit_unsigned(e, "taken", page->kinds[i]->taken);
        emit_end(e);
    }
    emit_end(e);
    emit_string(e, "cursor", oneid_result_coupon_kinds(r)->cursor);
}

static void write_coupons(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    const struct oneid_allowances *stocks = a->ctx;
    const struct grant *g = exchange_limits(a->x)->grant;
    emit_object(e, NULL);
    emit_array(e, "coupons");
    for (size_t i = 0; i < stocks->n_uses; i++) {
        struct bytes name = bytes_of_str(stocks->uses[i]->name);
        const struct schema_trait *t = schema_trait_by_name(intake_rules(a->x).schema, name);
        int64_t taken = (int64_t)stocks->uses[i]->used;
        if (!t || !t->coupon || !grant_may_see(g, DATUM_TRAIT, name))
            continue;
        emit_object(e, NULL);
        emit_string(e, "name", t->name);
        coupons_emit_terms(e, "terms", t, g);
        if (!grant_is_scoped(g)) /* it counts people outside the scope */
            emit_integer(e, "taken", taken);
        if (t->coupon->stock >= 0)
            emit_integer(e, "left", taken < t->coupon->stock ? t->coupon->stock - taken : 0);
        emit_end(e);
    }
    emit_end(e);
    emit_kinds(e, r, g);
    emit_end(e);
}

/* Keeps a copy of the stocks in `ctx`. Only the first page has the schema's coupons. */
static void ask_kinds(struct ask *a, const struct oneid_result *r)
{
    const struct oneid_allowances *given = oneid_result_allowances(r);
    Oneid__V1__CouponKindQuery q = {GENERATED(coupon_kind_query), .claimable = true, .brief = true};
    if (!coupon_kinds_read_cursor(a->query.cursor, &q.before)) {
        exchange_fail(a->x, 400, "invalid", "cursor: expected that of the previous page");
        return;
    }
    size_t n = q.before ? 0 : given->n_uses;
    struct oneid_allowances *stocks = exchange_alloc(a->x, sizeof *stocks);
    struct oneid_allowance_use *uses = exchange_alloc(a->x, (n + 1) * sizeof *uses);
    const struct oneid_allowance_use **list = exchange_alloc(a->x, (n + 1) * sizeof *list);
    for (size_t i = 0; i < n; i++) {
        uses[i] = (struct oneid_allowance_use){
            exchange_keep(a->x, bytes_of_str(given->uses[i]->name)), given->uses[i]->used};
        list[i] = &uses[i];
    }
    *stocks = (struct oneid_allowances){.uses = list, .n_uses = n};
    a->ctx = stocks;
    a->delay = NULL;
    ask_call(a, coupon_kinds_ask(exchange_gateway(a->x)->client, &q, 0), write_coupons);
}

static void ask_stocks(void *ask, struct exchange *x)
{
    struct ask *a = ask;
    a->delay = ask_kinds;
    ask_call(a, oneid_allowances(exchange_gateway(x)->client, COUPON_STOCKS, 0), write_coupons);
}

void reads_coupons(struct exchange *x)
{
    struct ask *a = ask_begin(x, "cursor");
    if (a)
        intake_await(x, ask_stocks, a);
}
