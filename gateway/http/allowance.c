#include "shell.h"

#include <base/order.h>
#include <cluster/terms.h>
#include <http/allowance.h>
#include <oneid/report.h>
#include <oneid/segments.h>
#include <base/coded.h>

#include <inttypes.h>
#include <sodium.h>

enum { SMALL_GROUPS_MAX = 20 }; /* in one answer to an account without `export` */

uint64_t allowance_used(const struct oneid_result *r, const char *name)
{
    const struct oneid_allowances *day = oneid_result_allowances(r);
    for (size_t i = 0; day && i < day->n_uses; i++) {
        if (strcmp(day->uses[i]->name, name) == 0)
            return day->uses[i]->used;
    }
    return 0;
}

void allowance_refuse(struct exchange *x, const struct oneid_allowance_charge *c, uint64_t left)
{
    exchange_fail(x, 403, "over_allowance",
                  CODED(over_allowance,
                        "%s: this needs %" PRIu64 ", but %" PRIu64 " of today's %" PRIu64
                        " are left; ask an admin to raise the daily allowance"),
                  c->name, c->amount, left, c->limit);
}

/* --- reservations --- */

struct reservation {
    struct exchange *x;
    void (*then)(void *ctx, bool is_granted);
    void *ctx;
    size_t n;
    struct oneid_allowance_charge charges[];
};

static void make_id(const struct exchange *x, const struct allowance_request *request,
                    uint8_t id[ONEID_RESERVATION_ID_SIZE])
{
    if (!request->request_id) {
        randombytes_buf(id, ONEID_RESERVATION_ID_SIZE);
        return;
    }
    struct buf text = {0};
    buf_put_bytes(&text, bytes_of_str(request->request_id));
    buf_put_bytes(&text, request->subject);
    for (size_t i = 0; i < request->n_charges; i++) {
        buf_put_bytes(&text, bytes_of_str(request->charges[i].name));
        buf_put_zigzag(&text, request->charges[i].amount);
    }
    (void)crypto_generichash(id, ONEID_RESERVATION_ID_SIZE, text.data, text.len,
                             exchange_source(x)->hash, SOURCE_HASH_SIZE);
    buf_free(&text);
}

static void on_reserved(void *ctx, const struct oneid_result *r)
{
    const struct reservation *v = ctx;
    const struct oneid_allowances *day = oneid_result_allowances(r);
    v->then(v->ctx, day && !day->exceeded);
    if (!day) {
        exchange_fail_call(v->x, oneid_result_code(r), oneid_result_text(r));
    } else if (day->exceeded) {
        const struct oneid_allowance_charge *c = v->charges;
        while (c < v->charges + v->n - 1 && strcmp(c->name, day->exceeded) != 0)
            c++;
        allowance_refuse(v->x, c, excess_u64(c->limit, allowance_used(r, c->name)));
    }
}

/* False: ENDS the exchange. */
static bool add_charge(struct reservation *v, const struct allowance_charge *c)
{
    int64_t limit = 0;
    struct oneid_allowance_charge charge = {.name = exchange_keep(v->x, bytes_of_str(c->name)),
                                            .amount = c->amount < 0 ? -(uint64_t)c->amount
                                                                    : (uint64_t)c->amount};
    if (terms_daily(exchange_source(v->x)->daily, c->name, &limit)) {
        charge.limit = (uint64_t)limit;
        v->charges[v->n++] = charge;
    } else if (!c->is_optional) {
        v->then(v->ctx, false);
        allowance_refuse(v->x, &charge, 0);
        return false;
    }
    return true;
}

void allowance_reserve(struct exchange *x, const struct allowance_request *request,
                       void (*then)(void *ctx, bool is_granted), void *ctx)
{
    uint8_t id[ONEID_RESERVATION_ID_SIZE];
    struct reservation *v = exchange_alloc(x, sizeof *v + request->n_charges * sizeof *v->charges);
    *v = (struct reservation){.x = x, .then = then, .ctx = ctx};
    for (size_t i = 0; i < request->n_charges; i++) {
        if (!add_charge(v, &request->charges[i]))
            return;
    }
    if (v->n == 0) {
        then(ctx, true);
        return;
    }
    make_id(x, request, id);
    struct oneid_call *call = oneid_allowance_reserve(
        exchange_gateway(x)->client, exchange_relay(x)->source, id, v->charges, v->n, 0);
    enum oneid_code code = oneid_then(call, on_reserved, v);
    if (code == ONEID_OK)
        return;
    then(ctx, false);
    exchange_fail_call(x, code, oneid_error_text());
}

/* --- people --- */

bool allowance_limits_people(const struct exchange *x)
{
    uint64_t limit;
    return purse_limit(exchange_source(x), &limit);
}

/* The answer to a change is free: a refusal would hide that the change was made. */
static bool is_counted(const struct exchange *x)
{
    enum { READS = SOURCE_READ | SOURCE_GRAPH | SOURCE_WHY | SOURCE_STATEMENT | SOURCE_PREVIEW };
    return x->route->needs & READS && allowance_limits_people(x);
}

bool allowance_bars_route(const struct exchange *x)
{
    return x->route->needs & (SOURCE_EXPORT | SOURCE_WATCH | SOURCE_REFUSED) &&
           allowance_limits_people(x);
}

static void add_person(struct exchange *x, uint64_t person)
{
    if (person)
        buf_put_u64(&x->bill.people, person);
}

void allowance_note_person(struct exchange *x, uint64_t person)
{
    if (is_counted(x))
        add_person(x, person);
}

void allowance_note_result(struct exchange *x, const struct oneid_result *r)
{
    if (!is_counted(x) || oneid_result_code(r) != ONEID_OK)
        return;
    const struct oneid_members *page = oneid_result_members(r);
    const struct oneid_table *table = oneid_result_table(r);
    add_person(x, oneid_result_one_id(r));
    for (size_t i = 0; page && i < page->n_one_ids; i++)
        add_person(x, page->one_ids[i]);
    for (size_t i = 0; table && table->has_one_ids && i < table->n_rows; i++)
        add_person(x, table->rows[i]->one_id);
}

bool allowance_note_groups(struct exchange *x, size_t n)
{
    const struct cluster_source *s = exchange_source(x);
    if (n > SMALL_GROUPS_MAX && s->is_account && !(s->rights & SOURCE_EXPORT)) {
        exchange_fail(
            x, 403, "needs_export",
            CODED(too_many_small_groups,
                  "more than %d rows stand for fewer than five people each, which needs the "
                  "right export; choose fewer or wider groups"),
            SMALL_GROUPS_MAX);
        return false;
    }
    if (n > 0 && is_counted(x))
        x->bill.n_groups += n;
    return true;
}

/* --- GET /v1/allowances --- */

static void emit_allowance(struct emit *e, const char *name, uint64_t limit, uint64_t used)
{
    emit_object(e, NULL);
    emit_string(e, "name", name);
    emit_unsigned(e, "limit", limit);
    emit_unsigned(e, "used", used);
    emit_unsigned(e, "left", excess_u64(limit, used));
    emit_end(e);
}

static void on_uses(void *ctx, const struct oneid_result *r)
{
    struct exchange *x = ctx;
    const struct cluster_source *s = exchange_source(x);
    struct bytes key, value;
    uint64_t people;
    if (oneid_result_code(r) != ONEID_OK && !purse_is_alone(r)) {
        exchange_fail_call(x, oneid_result_code(r), oneid_result_text(r));
        return;
    }
    struct emit e = emit_begin(exchange_out(x));
    emit_array(&e, "allowances");
    for (const char *lines = s->daily; terms_next(&lines, &key, &value);) {
        const char *name = exchange_keep(x, key);
        int64_t limit;
        if (strcmp(name, PURSE_ALLOWANCE) != 0 && terms_daily(s->daily, name, &limit))
            emit_allowance(&e, name, (uint64_t)limit, allowance_used(r, name));
    }
    if (purse_limit(s, &people))
        emit_allowance(&e, PURSE_ALLOWANCE, people, purse_used(x, r));
    emit_end(&e);
    emit_end(&e);
    exchange_send(x, 200, EXCHANGE_JSON);
}

void allowance_show(struct exchange *x)
{
    enum oneid_code code = oneid_then(
        oneid_allowances(exchange_gateway(x)->client, exchange_relay(x)->source, 0), on_uses, x);
    if (code != ONEID_OK)
        exchange_fail_call(x, code, oneid_error_text());
}
