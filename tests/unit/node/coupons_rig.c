#include "coupons_rig.h"

#include <cluster/adjustment.h>
#include <cluster/rules.h>
#include <cluster/schema_version.h>
#include <prepare/prepare.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static const char YAML[] =
    "cluster: coupons\ndata: ./data\nshards: 6\nsecurity: none\nreplicas: 1\ntimezone: UTC\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "identities: [{name: order, limit: 1000}]\n"
    "traits: [{name: points, type: counter, min: 0, expires: {months: 2}, ledger: true}]\n"
    "events:\n"
    "  order: {key: no, keep_days: 400, metrics: [count, sum(amount)], charges: [shipping],\n"
    "          fields: {no: text, amount: number, shipping: money, shop: enum},\n"
    "          lines: {sku: enum, qty: number, amount: number}, rated: {from: 2025-01-01},\n"
    "          earn: [{coupon: off20, at_least: 300, from: 2025-01-01},\n"
    "                 {coupon: free, of: line.qty, where: 'sku = PACK', from: 2025-01-01},\n"
    "                 {coupon: tea, first: true, where: 'shop = new', from: 2025-01-01}]}\n";

static const char *const KINDS[][2] = {
    {"off20", "{title: a, off: 20, min_spend: 100, valid: {days: 7}}"},
    {"free", "{title: b, off: 5, valid: {days: 60}}"},
    {"tea", "{title: c, percent: 10, products: {sku: [T]}, shops: [s1], valid: {days: 30}}"},
    {"mug", "{title: d, gift: mug, valid: {days: 30}, claim: {points: 100, each: 1}}"},
    {"sale", "{title: e, off: 30, valid: {from: 2026-11-20, until: 2026-11-20}}"},
    {"tenth", "{title: f, percent: 10, min_spend: 100, valid: {days: 7}}"}};

struct coupon_kinds kinds;
static struct schema_version *version;

int coupons_setup(void **state)
{
    struct error err;
    assert_int_equal(records_setup_from(state, YAML, RULES_NEWEST), 0);
    struct world *w = *state;
    assert_int_equal(
        schema_version_open_with(1, w->config->schema_text, bytes_of_str("coupon"), &version, &err),
        ERR_OK);
    w->options.schema = w->schema = &version->config->schema;
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        index_free(w->indexes[i]);
        w->indexes[i] = index_new(w->schema);
    }
    world_reopen(w);
    for (uint32_t i = 0; i < sizeof KINDS / sizeof *KINDS; i++) {
        Oneid__V1__CouponKind *k =
            coupon_kind_parse(KINDS[i][0], "kind", bytes_of_str(KINDS[i][1]), &w->arena, &err);
        assert_non_null(k);
        k->serial = i + 1;
        k->salt = 1000 + i;
        k->fixed = true;
        assert_true(coupon_kinds_put(&kinds, k));
    }
    go_to_day(w, today(w));
    return 0;
}

int coupons_teardown(void **state)
{
    world_check(*state);
    int rc = world_teardown(state);
    coupon_kinds_close(&kinds);
    kinds = (struct coupon_kinds){0};
    schema_version_drop(version);
    return rc;
}

/* --- sending --- */

const char *text_of(struct world *w, struct bytes text)
{
    char *copy = arena_zalloc(&w->arena, text.len + 1);
    return text.len > 0 ? memcpy(copy, text.data, text.len) : copy;
}

struct saga_answer act(struct world *w, struct more more, const char *fmt, ...)
{
    char *text = arena_zalloc(&w->arena, 512);
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, 512, fmt, args);
    va_end(args);
    unsigned person = (unsigned)strtoul(text, NULL, 10);
    struct event_message e = read_event(w, text);
    struct bytes numbers[] = {bytes_of_str(more.uses ? more.uses : ""),
                              bytes_of_str(more.also ? more.also : "")};
    struct buf id = {0};
    e.coupon = bytes_of_str(more.gives ? more.gives : "");
    e.shop = bytes_of_str(more.shop ? more.shop : "");
    e.coupons = numbers;
    e.n_coupons = more.also ? 2 : more.uses ? 1 : 0;
    e.coupon_action = more.action;
    if (more.action) {
        e.profile = world_view(w, 0, id_of(w, person))->id;
        e.n_ids = 0;
    }
    if (more.action == COUPON_CANCEL) {
        adjustment_put_id(&id, e.message_id, &(struct adjustment){.by = bytes_of_str("ann")});
        e.message_id = arena_copy(&w->arena, buf_bytes(&id));
        buf_free(&id);
    }
    const struct prepare_rules rules = {
        .schema = w->schema, .kinds = &kinds, .now_ms = ++w->now, .makes_patches = true};
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000};
    struct error err;
    if (prepare_event(&e, &rules, &w->arena, &start.in.ingest, &records_ignored, &err) != ERR_OK)
        return (struct saga_answer){.code = err.code};
    start.in.ingest.import = more.import;
    start.in.ingest.is_trial = more.is_trial;
    return run_saga(w, &start);
}

const char *give(struct world *w, unsigned person, const char *kind)
{
    struct saga_answer a = act(w, WITH(.gives = kind), "%u id=m%u", person, w->next_message++);
    assert_int_equal(a.code, ERR_OK);
    assert_true(issued_is_number(a.coupon));
    return text_of(w, a.coupon);
}

struct saga_answer claim(struct world *w, unsigned person, const char *kind, const char *id)
{
    return act(w, WITH(.gives = kind, .action = COUPON_CLAIM), "%u id=%s spend=100", person, id);
}

struct saga_answer cancel(struct world *w, unsigned person, const char *number)
{
    return act(w, WITH(.uses = number, .action = COUPON_CANCEL), "%u id=m%u", person,
               w->next_message++);
}

/* --- looking --- */

const Oneid__V1__Sidebar *sidebar(struct world *w, unsigned person, bool all)
{
    const Oneid__V1__SidebarQuery q = {
        GENERATED(sidebar_query), .catalogue = machine_catalogue(w->machines[0])->version,
        .today = today(w), .has_coupons = true, .has_all_coupons = all};
    struct buf packed = {0};
    struct error err;
    generated_pack(&q.base, &packed);
    struct reply r =
        world_run(w, &(struct command){.type = COMMAND_GET,
                                       .profile = world_view(w, 0, id_of(w, person))->id,
                                       .aspect = ASPECT_SIDEBAR,
                                       .content = buf_bytes(&packed)});
    buf_free(&packed);
    const Oneid__V1__Sidebar *s =
        generated_unpack(&oneid__v1__sidebar__descriptor, r.content, &w->arena, &err);
    assert_true(s && s->has_coupons);
    return s;
}

static int by_text(const void *a, const void *b)
{
    return strcmp(a, b);
}

const char *coupons(struct world *w, unsigned person)
{
    const Oneid__V1__Sidebar *s = sidebar(w, person, true);
    char(*words)[64] = arena_zalloc(&w->arena, (s->n_coupons + 1) * sizeof *words);
    struct buf all = {0};
    for (size_t i = 0; i < s->n_coupons; i++) {
        const Oneid__V1__IssuedCoupon *c = s->coupons[i]->issued;
        (void)snprintf(words[i], sizeof *words, "%s:%s%s%s", TEXT(s->coupons[i]->name),
                       TEXT(c->state), c->order.len ? ":" : "", TEXT(c->order));
    }
    qsort(words, s->n_coupons, sizeof *words, by_text);
    for (size_t i = 0; i < s->n_coupons; i++) {
        buf_put(&all, " ", i > 0);
        buf_put(&all, words[i], strlen(words[i]));
    }
    const char *text = text_of(w, buf_bytes(&all));
    buf_free(&all);
    return text;
}

const char *only_number(struct world *w, unsigned person)
{
    const Oneid__V1__Sidebar *s = sidebar(w, person, false);
    assert_int_equal(s->n_coupons, 1);
    return TEXT(s->coupons[0]->issued->number);
}
