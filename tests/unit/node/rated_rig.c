#include "rated_rig.h"

#include <cluster/rules.h>
#include <prepare/prepare.h>
#include <proto/coupon_kinds.h>
#include <proto/history.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { TEXT_MAX = 8192, SCHEMAS_MAX = 8 };
#define SPAN(b) (int)(b).len, (b).len ? (const char *)(b).data : ""

static const char HEAD[] = "cluster: rated\n"
                           "data: ./data\n"
                           "shards: 6\n"
                           "security: none\n"
                           "replicas: 1\n"
                           "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
                           "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
                           "timezone: UTC\n"
                           "identities: [{name: order, limit: 1000}]\n";

/* The indexes borrow them. */
static struct schema_version *schemas[SCHEMAS_MAX];
static size_t n_schemas;
static struct coupon_kinds kinds;

static char *new_text(struct world *w)
{
    char *text = arena_zalloc(&w->arena, TEXT_MAX);
    assert_non_null(text);
    return text;
}

static void emit_member(void *ctx, one_id member)
{
    machine_emit_member(ctx, member);
}

static void follow_catalogue(struct world *w)
{
    assert_true(n_schemas < SCHEMAS_MAX);
    import_sync(w);
    schemas[n_schemas] = schema_version_keep(machine_catalogue(w->machines[0])->schema);
    w->schema = &schemas[n_schemas++]->config->schema;
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        assert_true(index_switch_schema(w->indexes[i], w->schema));
        assert_true(index_refill(w->indexes[i], UINT32_MAX, emit_member, w->machines[i]));
        index_publish(w->indexes[i]);
    }
}

void rated_apply(struct world *w, const char *schema)
{
    char *yaml = new_text(w);
    struct cluster_config *config;
    struct error err;
    (void)snprintf(yaml, TEXT_MAX, "%s%s", HEAD, schema);
    if (cluster_config_parse("rated.yml", bytes_of_str(yaml), &config, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    struct command c = {.type = COMMAND_SCHEMA,
                        .content = config->schema_text,
                        .rules = RULES_ONE_MODEL - 1, /* a first schema may have the old models */
                        .catalogue = machine_catalogue(w->machines[0])->version};
    struct reply r = world_run_at(w, 0, &c);
    cluster_config_close(config);
    if (r.status != REPLY_OK)
        fail_msg("%.*s", SPAN(r.text));
    follow_catalogue(w);
}

void rated_go_to(struct world *w, const char *day)
{
    go_to_day(w, date(day));
    w->now += MSEC_PER_DAY / 2;
}

void rated_setup(void **state, const char *schema, const char *day)
{
    char yaml[TEXT_MAX];
    (void)snprintf(yaml, sizeof yaml, "%s%s", HEAD, schema);
    assert_int_equal(records_setup_from(state, yaml, RULES_NEWEST), 0);
    rated_go_to(*state, day);
    rated_apply(*state, schema);
    Oneid__V1__CouponKind *k =
        coupon_kind_parse("off20", "kind", bytes_of_str("{title: a, off: 20, valid: {days: 7}}"),
                          &((struct world *)*state)->arena, &(struct error){0});
    assert_non_null(k);
    k->serial = 1;
    k->fixed = true;
    assert_true(coupon_kinds_put(&kinds, k));
}

int rated_teardown(void **state)
{
    int rc = world_teardown(state);
    coupon_kinds_close(&kinds);
    kinds = (struct coupon_kinds){0};
    while (n_schemas > 0)
        schema_version_drop(schemas[--n_schemas]);
    return rc;
}

/* --- sending --- */

static bool is_named(const struct named_value *v, const char *name)
{
    return bytes_equal(v->name, bytes_of_str(name));
}

/* read_event takes every name that it does not know for a counter. */
static void sort_names(struct world *w, struct event_message *e)
{
    size_t n = 0;
    for (struct named_value *v = e->counters; v < e->counters + e->n_counters; v++) {
        const struct schema_trait *t = schema_trait_by_name(w->schema, v->name);
        if (t && t->type == TRAIT_COUNTER) {
            e->counters[n++] = *v;
        } else if (t) {
            v->type = v->type == VALUE_TEXT && v->text.len == 0 ? VALUE_NULL : v->type;
            e->traits[e->n_traits++] = *v;
        } else if (is_named(v, "at")) {
            e->time = v->text;
        } else if (is_named(v, "tag")) {
            e->tags_add = memcpy(new_text(w), &v->text, sizeof v->text);
            e->n_tags_add = 1;
        } else if (is_named(v, "last_day")) {
            e->last_day = v->text;
        } else if (is_named(v, "backfill")) {
            e->is_backfill = true;
        } else if (is_named(v, "level") || is_named(v, "card")) {
            *(is_named(v, "level") ? &e->grant_level : &e->grant_card) = v->text;
        } else {
            assert_true(is_named(v, "days") || is_named(v, "months"));
            *(is_named(v, "days") ? &e->grant_days : &e->grant_months) = (uint32_t)v->integer;
        }
    }
    e->n_counters = n;
}

uint32_t rated_send(struct world *w, uint32_t import, const char *fmt, ...)
{
    char text[TEXT_MAX], id[32];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    char *words = arena_zalloc(&w->arena, strlen(text) + 1);
    assert_non_null(words);
    struct event_message e = read_event(w, memcpy(words, text, strlen(text)));
    sort_names(w, &e);
    (void)snprintf(id, sizeof id, "m%u", w->next_message++);
    e.message_id = e.message_id.len > 0 ? e.message_id : bytes_of_str(id);
    struct prepare_rules rules = {.schema = w->schema,
                                  .kinds = &kinds,
                                  .is_strict = true,
                                  .now_ms = ++w->now,
                                  .makes_patches = true};
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000};
    struct error err;
    if (prepare_event(&e, &rules, &w->arena, &start.in.ingest, &records_ignored, &err) != ERR_OK)
        fail_msg("%s: %s", text, err.msg);
    start.in.ingest.import = import;
    start.in.ingest.schema = schemas[n_schemas - 1]->number;
    struct saga_answer a = run_saga(w, &start);
    if (a.code != ERR_OK)
        fail_msg("%s: error %d: %.*s", text, a.code, SPAN(a.text));
    return a.doubts;
}

/* --- looking --- */

static const struct named_value *find(const struct named_value *all, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (is_named(&all[i], name))
            return &all[i];
    }
    return NULL;
}

static struct history_page history_of(struct world *w, unsigned person, const char *event)
{
    name_id id = name_id_of(NAME_EVENT, bytes_of_str(event));
    struct history_page page;
    struct buf query = {0};
    history_query_encode(
        &(struct history_query){.limit = HISTORY_LIMIT_MAX, .events = &id, .n_events = 1}, &query);
    struct reply r =
        world_run(w, &(struct command){.type = COMMAND_GET,
                                       .profile = world_view(w, 0, id_of(w, person))->id,
                                       .aspect = ASPECT_HISTORY,
                                       .content = buf_bytes(&query)});
    buf_free(&query);
    assert_int_equal(history_decode(r.content, &w->arena, &page, NULL), ERR_OK);
    assert_int_equal(page.cursor.len, 0);
    return page;
}

const char *rated_coupons(struct world *w, unsigned person)
{
    const struct history_page page = history_of(w, person, "coupon");
    char *text = new_text(w), *at = text;
    for (size_t i = page.n_items; i-- > 0;) {
        const struct history_item *h = &page.items[i];
        if (bytes_equal(find(h->fields, h->n_fields, "state")->text, bytes_of_str("taken_back")))
            continue;
        at += snprintf(at, (size_t)(text + TEXT_MAX - at), "%.*s:%.*s ",
                       SPAN(find(h->fields, h->n_fields, "cause_name")->text),
                       SPAN(find(h->fields, h->n_fields, "last_day")->text));
        assert_true(at < text + TEXT_MAX);
    }
    return text;
}

const char *rated_orders(struct world *w, unsigned person, const char *counter)
{
    const struct history_page page = history_of(w, person, "order");
    char *text = new_text(w), *at = text;
    for (size_t i = page.n_items; i-- > 0;) {
        const struct history_item *h = &page.items[i];
        const struct named_value *amount = find(h->counters, h->n_counters, counter),
                                 *guide = find(h->fields, h->n_fields, "guide");
        const struct bytes name = guide ? guide->text : bytes_of(NULL, 0);
        if (h->state != HISTORY_STANDS || h->key.len == 0)
            continue;
        at += snprintf(at, (size_t)(text + TEXT_MAX - at), "%s%.*s:%lld%s%.*s",
                       at > text ? " " : "", SPAN(h->key), amount ? (long long)amount->integer : 0,
                       guide ? ":" : "", SPAN(name));
        assert_true(at < text + TEXT_MAX);
    }
    return text;
}

const char *rated_level(struct world *w, unsigned person)
{
    const struct profile_view *v = world_view(w, 0, id_of(w, person));
    char *text = new_text(w);
    (void)snprintf(text, TEXT_MAX, "%.*s%s%.*s", SPAN(v->level),
                   v->level_until.len ? " until " : "", SPAN(v->level_until));
    return text;
}
