/* GET /v1/coupons: the schema's coupons, and how many of each were redeemed. */
#include "coupons.h"

#include "ask.h"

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

static void write_coupons(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    const struct oneid_allowances *stocks = oneid_result_allowances(r);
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
    emit_end(e);
}

static void ask_stocks(void *ask, struct exchange *x)
{
    ask_call(ask, oneid_allowances(exchange_gateway(x)->client, COUPON_STOCKS, 0), write_coupons);
}

void reads_coupons(struct exchange *x)
{
    struct ask *a = ask_begin(x, "");
    if (a)
        intake_await(x, ask_stocks, a);
}
