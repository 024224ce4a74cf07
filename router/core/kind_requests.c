#include "kind_requests.h"

#include <automation/automation.h>
#include <base/alloc.h>
#include <base/arena_must.h>
#include <base/coded.h>
#include <oneid/v1/automations.pb-c.h>

#include <stdio.h>
#include <stdlib.h>

enum { PAGE_BYTES = 1 << 20, OLDEST_NAMED = 3 };

struct kind_request {
    struct kind_sync *sync;
    struct task *task;
    struct asks asks;
    struct arena arena;
    struct buf content; /* of the command */
    struct buf rows;    /* the page without its stocks, because the copy may change meanwhile */
    char name[NAME_MAX_LEN + 1];
};

static int32_t today_of(const struct kind_request *r)
{
    return clock_day_of_ms(turn_cluster_ms(r->sync->gathers->turn));
}

static void go_on(void *owner, struct task *t)
{
    const struct gathers *g = ((const struct kind_sync *)owner)->gathers;
    struct kind_request *r = t->state;
    if (g->turn->now < t->deadline_ms)
        tasks_wake_at(g->tasks, t, min_i64(asks_flush(&r->asks), t->deadline_ms));
    else
        tasks_fail(g->tasks, t, ERR_TIMEOUT,
                   CODED(coupon_kinds_timed_out,
                         "shard 0, which has the kinds of coupon, has not answered in time"));
}

static void ask(struct kind_request *r, enum command_type type, const ProtobufCMessage *content)
{
    generated_pack(content, &r->content);
    asks_reset(&r->asks, 1);
    asks_add(&r->asks, 0, (struct command){.type = type, .content = buf_bytes(&r->content)}, 0);
}

/* --- pages --- */

/* Returns the size that it adds. */
static size_t add_kind(struct kind_request *r, const Oneid__V1__CouponKindQuery *q,
                       const Oneid__V1__CouponKind *k, Oneid__V1__CouponKindPage *page)
{
    if (!k || (q->claimable && !coupon_kind_is_claimable(k, page->today)))
        return 0;
    Oneid__V1__CouponKind *shown = arena_must(&r->arena, sizeof *shown);
    *shown = *k;
    shown->salt = 0;
    if (q->brief)
        shown->n_products = shown->n_shops = shown->n_shop_columns = 0;
    page->kinds[page->n_kinds++] = shown;
    return protobuf_c_message_get_packed_size(&shown->base);
}

static enum error_code choose(struct kind_request *r, const Oneid__V1__CouponKindQuery *q,
                              Oneid__V1__CouponKindPage *page, struct error *err)
{
    struct coupon_kinds *kinds = &r->sync->kinds;
    size_t size = 0, n_named = q->n_names + q->n_serials;
    if (n_named > COUPON_KINDS_PAGE_MAX || q->limit > COUPON_KINDS_PAGE_MAX)
        return error_set(err, ERR_INVALID, "limit: at most %d kinds a page", COUPON_KINDS_PAGE_MAX);
    for (size_t i = 0; i < q->n_names; i++)
        size += add_kind(r, q, coupon_kinds_by_name(kinds, bytes_of_str(q->names[i])), page);
    for (size_t i = 0; i < q->n_serials; i++)
        size += add_kind(r, q, coupon_kinds_by_serial(kinds, q->serials[i]), page);
    if (size > (size_t)8 * PAGE_BYTES)
        return error_set(err, ERR_TOO_LARGE, "these kinds take more than 8 MiB; ask for fewer");
    uint32_t serial =
        q->before && q->before <= kinds->last_serial ? q->before - 1 : kinds->last_serial;
    for (; n_named == 0 && serial > 0 && page->next == 0; serial--) {
        if (size < PAGE_BYTES && page->n_kinds < (q->limit ? q->limit : COUPON_KINDS_PAGE_MAX))
            size += add_kind(r, q, coupon_kinds_by_serial(kinds, serial), page);
        else
            page->next = serial + 1;
    }
    return ERR_OK;
}

static void add_name(struct kind_request *r, char **names, size_t *n, struct bytes name)
{
    names[*n] = memset(arena_must(&r->arena, name.len + 1), 0, name.len + 1);
    memcpy(names[(*n)++], name.data, name.len);
}

static void add_automation(struct kind_request *r, struct bytes packed,
                           Oneid__V1__CouponKindPage *page)
{
    struct automation a;
    struct error err;
    const Oneid__V1__Automation *stored =
        generated_unpack(&oneid__v1__automation__descriptor, packed, &r->arena, &err);
    if (!stored || automation_parse(bytes_of_binary(stored->name), bytes_of_binary(stored->text),
                                    &r->arena, &a, &err) != ERR_OK)
        return;
    for (size_t i = 0; i < a.n_steps; i++) {
        if (a.steps[i].coupon && strcmp(a.steps[i].coupon, page->kinds[0]->name) == 0) {
            add_name(r, page->automations, &page->n_automations, bytes_of_binary(stored->name));
            return;
        }
    }
}

/* Names the events and automations that still give the page's only kind. */
static void add_givers(struct kind_request *r, Oneid__V1__CouponKindPage *page)
{
    const struct schema *s = schemas_current(r->sync->gathers->schemas);
    const struct catalogue *c = r->sync->gathers->schemas->catalogue;
    const struct bytes kind = bytes_of_str(page->kinds[0]->name);
    page->events = arena_must(&r->arena, (s->n_events + 1) * sizeof *page->events);
    for (size_t i = 0; i < s->n_events; i++) {
        if (coupon_kinds_has_rule(&s->events[i], kind, page->today))
            add_name(r, page->events, &page->n_events, bytes_of_str(s->events[i].name));
    }
    page->automations = arena_must(&r->arena, (c->n_traits + 1) * sizeof *page->automations);
    for (size_t i = 0; i < c->n_traits; i++) {
        if (segment_automation(c->traits[i].segment).len > 0)
            add_automation(r, segment_automation(c->traits[i].segment), page);
    }
}

/* Packs the page into `rows`, and asks for its stocks, unless it is empty. */
static enum error_code start_page(struct kind_request *r, const struct request *request,
                                  struct error *err)
{
    Oneid__V1__CouponKind *kinds[COUPON_KINDS_PAGE_MAX];
    uint32_t serials[COUPON_KINDS_PAGE_MAX];
    Oneid__V1__CouponKindPage page = {GENERATED(coupon_kind_page), .kinds = kinds,
                                      .today = today_of(r)};
    const Oneid__V1__CouponKindQuery *q = generated_unpack(
        &oneid__v1__coupon_kind_query__descriptor, request->change, &r->arena, err);
    if (!q || choose(r, q, &page, err) != ERR_OK)
        return err->code;
    if (r->task->type == REQUEST_COUPON_END && page.n_kinds == 1)
        add_givers(r, &page);
    generated_pack(&page.base, &r->rows);
    for (size_t i = 0; i < page.n_kinds; i++)
        serials[i] = kinds[i]->serial;
    const Oneid__V1__CouponKindSync stocks = {GENERATED(coupon_kind_sync), .stocks_of = serials,
                                              .n_stocks_of = page.n_kinds};
    if (page.n_kinds > 0)
        ask(r, COMMAND_COUPON_KINDS, &stocks.base);
    return ERR_OK;
}

static void answer(struct kind_request *r)
{
    tasks_end(r->sync->gathers->tasks, r->task, &(struct response){.rows = buf_bytes(&r->rows)});
}

static enum error_code add_stocks(struct kind_request *r, struct bytes rows, struct error *err)
{
    const Oneid__V1__CouponKindChanges *stocks =
        generated_unpack(&oneid__v1__coupon_kind_changes__descriptor, rows, &r->arena, err);
    Oneid__V1__CouponKindPage *page = generated_unpack(&oneid__v1__coupon_kind_page__descriptor,
                                                       buf_bytes(&r->rows), &r->arena, err);
    if (!stocks || !page)
        return err->code;
    for (size_t i = 0; i < page->n_kinds && i < stocks->n_taken; i++)
        page->kinds[i]->taken = stocks->taken[i];
    buf_reset(&r->rows);
    generated_pack(&page->base, &r->rows);
    return ERR_OK;
}

/* --- changes --- */

static char *author_of(struct kind_request *r)
{
    const struct router_options *o = &r->sync->gathers->turn->o;
    const struct router_client *who = &r->task->caller->who;
    struct router_key_name key = {0};
    o->ports->name_key(o->ctx, who, &key);
    struct bytes name = bytes_of_str(who->source && who->source[0] ? who->source : key.name);
    return memcpy(arena_must(&r->arena, name.len + 1), name.data, name.len + 1);
}

static enum error_code check_condition(struct kind_request *r, const Oneid__V1__CouponClaim *c,
                                       struct error *err)
{
    const struct schemas *schemas = r->sync->gathers->schemas;
    const struct expr_scope scope = catalogue_scope(schemas->catalogue, schemas_current(schemas));
    struct expr *e;
    if (!c || !c->condition[0] ||
        (expr_parse_in(bytes_of_str(c->condition), &scope, &r->arena, &e, err) == ERR_OK &&
         catalogue_check(schemas->catalogue, e, err) == ERR_OK))
        return ERR_OK;
    err->code = ERR_INVALID;
    return error_wrap(err, CODED(in_claim_condition, "the claim's 'if'"));
}

/* A mistyped year would make a kind that has ended, and soon takes no change. */
static enum error_code check_days(struct kind_request *r, const Oneid__V1__CouponKind *k,
                                  struct error *err)
{
    const Oneid__V1__CouponKind *old = coupon_kinds_by_name(&r->sync->kinds, bytes_of_str(k->name));
    if (k->days || k->last_day >= today_of(r) || (old && old->last_day == k->last_day))
        return ERR_OK;
    return error_set(err, ERR_INVALID,
                     CODED(coupon_kind_past, "valid: expected an 'until' that has not passed"));
}

static enum error_code start_change(struct kind_request *r, const struct request *q,
                                    struct error *err)
{
    Oneid__V1__CouponKindChange c = {GENERATED(coupon_kind_change), .author = author_of(r)};
    memcpy(r->name, q->name.data, q->name.len);
    if (q->type == REQUEST_COUPON_END) {
        c.end = r->name;
        c.compares = q->fingerprint != 0;
        c.replaces = c.compares ? q->fingerprint - 1 : 0;
        ask(r, COMMAND_COUPON_KIND_SET, &c.base);
        return ERR_OK;
    }
    const Oneid__V1__CouponKindChange *given =
        generated_unpack(&oneid__v1__coupon_kind_change__descriptor, q->change, &r->arena, err);
    if (!given || !given->define || given->define->salt == 0)
        return error_set(err, ERR_INVALID, "change: expected a kind of coupon with a salt");
    c.define = given->define;
    c.define->name = r->name;
    c.compares = given->compares;
    c.replaces = given->replaces;
    if (coupon_kind_check(c.define, err) != ERR_OK ||
        coupon_kind_check_names(c.define, schemas_current(r->sync->gathers->schemas), err) !=
            ERR_OK ||
        check_days(r, c.define, err) != ERR_OK ||
        check_condition(r, c.define->claim, err) != ERR_OK)
        return err->code;
    ask(r, COMMAND_COUPON_KIND_SET, &c.base);
    return ERR_OK;
}

/* The answer waits until this router's copy has the change. */
static void show_changed(struct kind_request *r)
{
    char *name = r->name;
    const Oneid__V1__CouponKindQuery q = {GENERATED(coupon_kind_query), .names = &name,
                                          .n_names = 1};
    generated_pack(&q.base, &r->rows);
    kind_sync_await(r->sync, r->task,
                    &(struct request){.type = REQUEST_COUPON_KINDS, .change = buf_bytes(&r->rows)});
}

/* Appends the oldest kinds that have not been ended. */
static void name_kinds_to_end(struct coupon_kinds *kinds, struct error *err)
{
    char names[OLDEST_NAMED * (NAME_MAX_LEN + 2)] = "";
    const struct error was = *err;
    for (uint32_t serial = 1, n = 0; serial <= kinds->last_serial && n < OLDEST_NAMED; serial++) {
        const Oneid__V1__CouponKind *k = coupon_kinds_by_serial(kinds, serial);
        size_t len = strlen(names);
        if (k && !k->ended_day && !k->shrunk)
            (void)snprintf(names + len, sizeof names - len, "%s%s", n++ ? " " : "", k->name);
    }
    if (names[0])
        (void)error_set(err, was.code,
                        CODED_AROUND(oldest_coupon_kinds, (1), "%s; the oldest kinds are '%s'"),
                        was.msg, names);
}

/* --- the task --- */

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct kind_sync *s = owner;
    struct gathers *g = s->gathers;
    struct error err;
    if (!t->has_fresh_kinds) {
        kind_sync_await(s, t, q);
        return;
    }
    struct kind_request *r = t->state = alloc_or_abort(sizeof *r);
    *r = (struct kind_request){
        .sync = s, .task = t, .asks = {.turn = g->turn, .shards = g->shards, .task = t}};
    const enum error_code rc =
        q->type == REQUEST_COUPON_KINDS ? start_page(r, q, &err) : start_change(r, q, &err);
    if (rc != ERR_OK)
        tasks_fail(g->tasks, t, rc == ERR_MALFORMED ? ERR_INVALID : rc, err.msg);
    else if (r->asks.n_open == 0)
        answer(r);
    else
        go_on(s, t);
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct kind_sync *s = owner;
    struct kind_request *r = t->state;
    struct error err;
    if (!asks_take(&r->asks, shard, call, reply)) {
        go_on(s, t);
    } else if (reply->status != REPLY_OK) {
        (void)error_set(&err, reply->status == REPLY_ERROR ? reply->error : ERR_INTERNAL, "%.*s",
                        (int)reply->text.len,
                        reply->text.len ? (const char *)reply->text.data : "");
        if (err.code == ERR_TOO_LARGE)
            name_kinds_to_end(&s->kinds, &err);
        tasks_fail(s->gathers->tasks, t, err.code, err.msg);
    } else if (r->name[0]) {
        show_changed(r);
    } else if (add_stocks(r, reply->rows, &err) != ERR_OK) {
        tasks_fail(s->gathers->tasks, t, err.code, err.msg);
    } else {
        answer(r);
    }
}

static void on_free(void *state)
{
    struct kind_request *r = state;
    if (!r)
        return;
    asks_close(&r->asks);
    arena_close(&r->arena);
    buf_free(&r->content);
    buf_free(&r->rows);
    free(r);
}

const struct task_kind KIND_REQUESTS_KIND = {
    .start = on_start, .reply = on_reply, .tick = go_on, .free = on_free};
