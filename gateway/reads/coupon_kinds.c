/* /v1/coupon-kinds. Routers refuse these reads to a caller with a scope, so they use the gateway's
 * own key, and the answer leaves out what the caller may not see. */
#include "ask.h"
#include "budget.h"

#include <base/coded.h>
#include <client/coupon_kinds.h>
#include <proto/grant.h>
#include <reads/reads.h>
#include <review/campaigns.h>

enum { PAGE_DEFAULT = 100 };

static void emit_kind(struct emit *e, const struct ask *a, const Oneid__V1__CouponKind *k,
                      int32_t today)
{
    const struct grant *g = exchange_limits(a->x)->grant;
    Oneid__V1__CouponKind shown = *k;
    Oneid__V1__CouponClaim claim;
    if (k->claim && grant_hides(g)) { /* a condition may quote a hidden trait */
        claim = *k->claim;
        claim.condition = "";
        shown.claim = &claim;
    }
    coupon_kind_emit(e, &shown, today, grant_is_scoped(g));
}

static void write_one(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    const Oneid__V1__CouponKindPage *page = coupon_kinds_of(r);
    emit_object(e, NULL);
    emit_kind(e, a, page->kinds[0], page->today);
    if (strcmp(exchange_route(a->x)->method, "DELETE") == 0)
        coupon_kind_emit_givers(e, page);
    if (a->ctx)
        campaigns_emit_givers(e, buf_bytes(a->ctx));
    emit_end(e);
}

static void require_one(struct ask *a, const struct oneid_result *r)
{
    if (coupon_kinds_of(r)->n_kinds > 0)
        ask_answer(a, r);
    else
        exchange_fail(a->x, 404, "not_found",
                      CODED(no_coupon_kind_of_name, "there is no kind of coupon of this name"));
}

static void call_for_one(struct ask *a, struct oneid_call *call)
{
    a->delay = require_one;
    ask_call(a, call, write_one);
}

void reads_coupon_kind(struct exchange *x)
{
    struct ask *a = ask_begin(x, "");
    if (a)
        call_for_one(a, coupon_kinds_ask_one(exchange_gateway(x)->client, exchange_param(x, "name"),
                                             false, 0));
}

void reads_coupon_kind_define(struct exchange *x)
{
    struct ask *a = ask_begin_with_url(x, "version");
    if (!a || !budget_admits_kind(x))
        return;
    const uint64_t replaces = a->query.version - 1;
    call_for_one(a, coupon_kinds_define(exchange_client(x), exchange_param(x, "name"), "definition",
                                        exchange_body(x), a->query.version ? &replaces : NULL, 0));
}

struct ending {
    struct ask *ask;
    struct buf campaigns; /* that give the kind */
};

static void on_campaigns(void *ctx, const struct oneid_result *r);

/* The kind has ended, so a failure only leaves the campaigns out of the answer. */
static void find_campaigns(struct ending *e, const char *cursor)
{
    struct buf names = e->campaigns;
    if (cursor && oneid_then(campaigns_changes(exchange_client(e->ask->x), cursor, 0), on_campaigns,
                             e) == ONEID_OK)
        return;
    e->ask->ctx = &names;
    ask_answer_held(e->ask);
    buf_free(&names);
}

static void on_campaigns(void *ctx, const struct oneid_result *r)
{
    struct ending *e = ctx;
    find_campaigns(e, campaigns_take_givers(r, exchange_param(e->ask->x, "name"), &e->campaigns));
}

static void on_ended(struct ask *a, const struct oneid_result *r)
{
    if (coupon_kinds_of(r)->n_kinds == 0) {
        require_one(a, r);
        return;
    }
    struct ending *e = exchange_alloc(a->x, sizeof *e);
    *e = (struct ending){.ask = a};
    a->held = oneid_result_copy(r);
    find_campaigns(e, "");
}

void reads_coupon_kind_end(struct exchange *x)
{
    struct ask *a = ask_begin(x, "version");
    if (!a)
        return;
    a->delay = on_ended;
    ask_call(a, oneid_coupon_end(ask_versioned(a), exchange_param(x, "name"), 0), write_one);
}

static void write_page(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    const Oneid__V1__CouponKindPage *page = coupon_kinds_of(r);
    emit_object(e, NULL);
    emit_array(e, "kinds");
    for (size_t i = 0; i < page->n_kinds; i++) {
        emit_object(e, NULL);
        emit_kind(e, a, page->kinds[i], page->today);
        emit_end(e);
    }
    emit_end(e);
    emit_string(e, "cursor", oneid_result_coupon_kinds(r)->cursor);
    emit_end(e);
}

void reads_coupon_kinds(struct exchange *x)
{
    struct ask *a = ask_begin(x, "limit, cursor");
    Oneid__V1__CouponKindQuery q = {GENERATED(coupon_kind_query), .brief = true};
    if (!a)
        return;
    q.limit = a->query.limit ? a->query.limit : PAGE_DEFAULT;
    if (coupon_kinds_read_cursor(a->query.cursor, &q.before))
        ask_call(a, coupon_kinds_ask(exchange_gateway(x)->client, &q, 0), write_page);
    else
        exchange_fail(x, 400, "invalid", "cursor: expected that of the previous page");
}
