/* GET /v1/uses/{kind}/{name}: the definitions that name an audience, a template, a channel, a
 * webhook or a kind of coupon. Each list is read with the caller's own permissions. */
#include "ask.h"

#include <base/coded.h>
#include <client/campaigns.h>
#include <client/coupon_kinds.h>
#include <formats/value.h>
#include <ingest/schema.h>
#include <oneid/automations.h>
#include <proto/coupon_kinds.h>
#include <proto/grant.h>
#include <push/stored.h>
#include <reads/reads.h>
#include <segment/spelling.h>

#include <jansson.h>
#include <strings.h>

enum { USES_MAX = 100 };
enum stage { SEGMENTS, TRAITS, CLAIMS, AUTOMATIONS, CAMPAIGNS, DRAFTS, STAGES };

/* By the kind in the path, the keys of a definition whose value is such a name. */
static const struct used {
    const char *kind, *key, *other_key;
} USED[] = {{"segments", NULL, NULL},
            {"templates", "send", "send"},
            {"channels", "channel", "post"},
            {"webhooks", "post", "post"},
            {"coupon-kinds", "coupon", "coupon"}};

struct use {
    const char *kind, *name, *title, *state; /* only `kind` is never NULL */
};

struct search {
    struct ask ask; /* first, so that its callbacks find the rest */
    const struct used *used;
    const char *name;
    enum stage stage;
    const char *cursor; /* of the stage's next page; NULL: its first */
    struct use found[USES_MAX];
    size_t n;
    size_t n_segments; /* `found` begins with them. Their users depend on `name` too */
    bool has_more, is_hidden;
};

static const char *keep(struct search *s, const char *text)
{
    return text && *text ? exchange_keep(s->ask.x, bytes_of_str(text)) : NULL;
}

/* False: it is listed already, or there is no room. */
static bool add(struct search *s, struct use u)
{
    for (size_t i = 0; u.name && i < s->n; i++) {
        if (strcmp(s->found[i].kind, u.kind) == 0 && strcmp(s->found[i].name, u.name) == 0)
            return false;
    }
    s->has_more = s->n == USES_MAX;
    if (!s->has_more)
        s->found[s->n++] = (struct use){u.kind, keep(s, u.name), keep(s, u.title), u.state};
    return !s->has_more;
}

/* --- what a text names --- */

static bool is_wanted(void *search, struct bytes segment)
{
    const struct search *s = search;
    bool is = bytes_equal(segment, bytes_of_str(s->name));
    for (size_t i = 0; !is && i < s->n_segments; i++)
        is = bytes_equal(segment, bytes_of_str(s->found[i].name));
    return is;
}

static bool is_in_condition(struct search *s, struct bytes text)
{
    return !s->used->key && spelling_has_segment(text, is_wanted, s);
}

/* `key` is that of `v`. A step's `send` is a name, or a copy that has one. A draft's `form` is JSON
 * in a text, and has a gift as {kind, name}. */
static bool is_in_value(struct search *s, const char *key, json_t *v)
{
    if (strcmp(key, "form") == 0 && json_is_string(v)) {
        json_t *form = json_loads(json_string_value(v), 0, NULL);
        const bool is = is_in_value(s, "", form);
        json_decref(form);
        return is;
    }
    const struct used *u = s->used;
    if (!*key && json_is_string(json_object_get(v, "kind")))
        key = json_string_value(json_object_get(v, "kind"));
    const char *text = json_string_value(json_is_object(v) ? json_object_get(v, "name") : v);
    if (text && (u->key ? (strcmp(key, u->key) == 0 || strcmp(key, u->other_key) == 0) &&
                              strcmp(text, s->name) == 0
                        : is_in_condition(s, bytes_of_str(text))))
        return true;
    if (strcmp(key, "set") == 0 || strcmp(key, "add") == 0) /* their keys are traits */
        return false;
    bool is = false;
    for (void *at = json_object_iter(v); at && !is; at = json_object_iter_next(v, at))
        is = is_in_value(s, json_object_iter_key(at), json_object_iter_value(at));
    for (size_t i = 0; i < json_array_size(v) && !is; i++)
        is = is_in_value(s, "", json_array_get(v, i));
    return is;
}

static bool has_keyword(const char *text)
{
    while (*text && strncasecmp(text, "segment", strlen("segment")) != 0)
        text++;
    return *text;
}

/* Thousands of campaigns may run, so it parses only a text that may have the name. */
static void offer(struct search *s, const char *kind, const char *name, const char *state,
                  const char *json)
{
    if (s->has_more || !(s->used->key ? strstr(json, s->name) != NULL : has_keyword(json)))
        return;
    json_t *all = json_loads(json, 0, NULL);
    if (is_in_value(s, "", all))
        add(s, (struct use){kind, name, json_string_value(json_object_get(all, "title")), state});
    json_decref(all);
}

/* --- the lists --- */

static void take_segments(struct search *s, const struct oneid_catalogue *c)
{
    for (size_t before = SIZE_MAX; before != s->n;) {
        before = s->n;
        for (size_t i = 0; i < c->n_segments; i++) {
            const struct oneid_segment *one = c->segments[i];
            if (is_in_condition(s, bytes_of_str_of(one->expr)))
                add(s, (struct use){.kind = "segment",
                                    .name = exchange_keep(s->ask.x, bytes_of_str_of(one->name))});
            s->n_segments = s->n;
        }
    }
}

/* Returns the cursor of the next page; NULL: there is none. */
static const char *take(struct search *s, const struct oneid_result *r)
{
    if (s->stage == SEGMENTS) {
        take_segments(s, oneid_result_catalogue(r));
    } else if (s->stage == TRAITS) {
        const struct oneid_computed_traits *all = oneid_result_computed_traits(r);
        for (size_t i = 0; i < all->n_traits; i++) {
            const struct bytes name = bytes_of_str_of(all->traits[i]->name);
            if (is_in_condition(s, bytes_of_str_of(all->traits[i]->measure)))
                add(s, (struct use){.kind = "trait", .name = exchange_keep(s->ask.x, name)});
        }
    } else if (s->stage == CLAIMS) {
        const Oneid__V1__CouponKindPage *page = coupon_kinds_of(r);
        for (size_t i = 0; i < page->n_kinds; i++) {
            const Oneid__V1__CouponKind *k = page->kinds[i];
            if (coupon_kind_is_claimable(k, page->today) &&
                is_in_condition(s, bytes_of_str(k->claim->condition)))
                add(s, (struct use){.kind = "coupon", .name = k->name, .title = k->title});
        }
        return oneid_result_coupon_kinds(r)->cursor;
    } else if (s->stage == AUTOMATIONS) {
        const struct oneid_automations *all = oneid_result_automations(r);
        for (size_t i = 0; i < all->n_automations; i++) {
            const struct oneid_automation *a = all->automations[i];
            offer(s, "automation", a->name, a->paused ? "paused" : "running", a->text);
        }
    } else {
        const Oneid__V1__CampaignPage *page = campaigns_of(r);
        for (size_t i = 0; i < page->n_campaigns; i++) {
            const Oneid__V1__Campaign *c = page->campaigns[i];
            /* One that has started has its own copy of each saved segment. */
            if (c->state < CAMPAIGN_ENDED && (s->used->key || !c->started_ms))
                offer(s, "campaign", c->name, campaign_state_name(c->state), c->text);
        }
        return page->more ? page->cursor : NULL;
    }
    return NULL;
}

static void offer_entries(struct search *s, const char *kind, enum oneid_entry_kind entries)
{
    const struct mirror *m = exchange_gateway(s->ask.x)->mirror;
    for (size_t i = 0; i < mirror_count(m, entries); i++) {
        const struct oneid_directory_entry *e = mirror_at(m, entries, i);
        offer(s, kind, e->name, NULL, exchange_keep(s->ask.x, bytes_of_str_of(e->value)));
    }
}

/* Only those who manage webhooks see their names. */
static void take_directory(struct search *s)
{
    struct exchange *x = s->ask.x;
    const struct gateway *g = exchange_gateway(x);
    const struct cluster_config *c = stored_join_file(g, exchange_arena(x));
    for (size_t i = 0; !s->used->key && i < c->n_webhooks; i++) {
        const char *name = exchange_source(x)->rights & SOURCE_MANAGE ? c->webhooks[i].name : NULL;
        if (c->webhooks[i].segment && is_wanted(s, bytes_of_str(c->webhooks[i].segment)))
            add(s, (struct use){.kind = "webhook", .name = name});
    }
    offer_entries(s, "template", ONEID_ENTRY_TEMPLATE);
    if (!s->used->key)
        offer_entries(s, "report", ONEID_ENTRY_REPORT);
    const struct schema *schema = intake_rules(x).schema;
    for (size_t i = 0; strcmp(s->used->kind, "coupon-kinds") == 0 && i < schema->n_events; i++) {
        if (coupon_kinds_has_rule(&schema->events[i], bytes_of_str(s->name),
                                  clock_day_of_ms(clock_wall_ms())))
            add(s, (struct use){.kind = "rule", .name = schema->events[i].name});
    }
}

/* --- the exchange --- */

static void answer(const struct search *s)
{
    struct emit e = emit_begin(exchange_out(s->ask.x));
    emit_array(&e, "uses");
    for (const struct use *u = s->found; u < s->found + s->n; u++) {
        const char *const pairs[][2] = {
            {"kind", u->kind}, {"name", u->name}, {"title", u->title}, {"state", u->state}};
        emit_object(&e, NULL);
        for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
            if (pairs[i][1])
                emit_string(&e, pairs[i][0], pairs[i][1]);
        }
        emit_end(&e);
    }
    emit_end(&e);
    emit_bool(&e, "more", s->has_more);
    emit_bool(&e, "hidden", s->is_hidden);
    emit_end(&e);
    exchange_send(s->ask.x, 200, EXCHANGE_JSON);
}

static struct oneid_call *call_of(const struct search *s, struct oneid_client *c)
{
    Oneid__V1__CouponKindQuery kinds = {GENERATED(coupon_kind_query), .brief = true,
                                        .claimable = true};
    const Oneid__V1__CampaignQuery campaigns = {
        GENERATED(campaign_query), .changes = true,
        .cursor = campaign_text(exchange_arena(s->ask.x), bytes_of_str(s->cursor)),
        .state = s->stage == DRAFTS ? CAMPAIGN_DRAFT : CAMPAIGN_ANY};
    if (s->stage == CLAIMS && coupon_kinds_read_cursor(s->cursor, &kinds.before))
        return coupon_kinds_ask(c, &kinds, 0);
    return s->stage == SEGMENTS      ? oneid_segments(c, NULL, 0)
           : s->stage == TRAITS      ? oneid_computed_traits(c, NULL, 0)
           : s->stage == AUTOMATIONS ? oneid_automations(c, NULL, 0)
                                     : campaigns_list(c, &campaigns, 0);
}

static void go_on(struct search *s, const char *cursor)
{
    s->cursor = keep(s, cursor);
    if (!s->cursor && ++s->stage == CAMPAIGNS)
        take_directory(s);
    if (s->stage == STAGES || (s->has_more && s->stage >= CAMPAIGNS))
        answer(s);
    else
        ask_call(&s->ask, call_of(s, exchange_client(s->ask.x)), NULL);
}

static void on_page(struct ask *a, const struct oneid_result *r)
{
    go_on((struct search *)a, take((struct search *)a, r));
}

static bool on_failure(struct ask *a, enum oneid_code code)
{
    struct search *s = (struct search *)a;
    if (code != ONEID_ERR_DENIED)
        return false;
    s->is_hidden = true;
    go_on(s, NULL);
    return true;
}

static void begin(void *search, struct exchange *x)
{
    struct search *s = search;
    ask_call(&s->ask, call_of(s, exchange_client(x)), NULL);
}

static void await_schema(void *search)
{
    intake_await(((struct search *)search)->ask.x, begin, search);
}

void reads_uses(struct exchange *x)
{
    const struct used *u = USED, *end = USED + sizeof USED / sizeof *USED;
    while (u < end && strcmp(u->kind, exchange_param(x, "kind")) != 0)
        u++;
    if (grant_is_scoped(exchange_limits(x)->grant)) {
        exchange_fail(x, 403, "forbidden",
                      CODED(uses_need_no_scope, "it belongs to the whole brand, so an account with "
                                                "a scope cannot see what uses it"));
    } else if (u == end) {
        exchange_fail(x, 404, "not_found",
                      "kind: expected segments, templates, channels, webhooks or coupon-kinds");
    } else {
        struct search *s = exchange_alloc(x, sizeof *s);
        *s = (struct search){.ask = {.x = x, .delay = on_page, .recover = on_failure},
                             .used = u,
                             .name = exchange_param(x, "name"),
                             .stage = u->key ? AUTOMATIONS : SEGMENTS};
        mirror_sync(x, await_schema, s);
    }
}
