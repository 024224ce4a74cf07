#include "cross_rig.h"

#include <machine_probes.h>
#include <cluster/rules.h>
#include <prepare/hashes.h>
#include <prepare/people.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { WORDS_MAX = 64 };

static const char YAML[] =
    "{cluster: cross, data: ./data, shards: 6, security: none, timezone: UTC,\n"
    " nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}],\n"
    " routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}],\n"
    " identities: [{name: member, limit: 1}, {name: account, limit: 100},\n"
    "   {name: phone, limit: 2, over_limit: newest, normalize: phone},\n"
    "   {name: tmall, hash: {of: phone, recipe: md5(national)}},\n"
    "   {name: device, limit: 9, bridges: false}],\n"
    " traits: [{name: points, type: counter}],\n"
    " events: {order: {key: order_no, history_days: 120, keep_days: 90, metrics: [count],\n"
    "   fields: {order_no: text, amount: number}}}}\n";

struct world *w;
struct buf history, findings;
static struct hashers hashers;
static struct cut start, replayed;

static void note_write(struct world *world, unsigned shard, const struct command *c)
{
    (void)world, (void)c;
    buf_put_u8(&history, (uint8_t)shard);
}

int cross_setup(void **state)
{
    if (world_setup_with(state, YAML) != 0 || clock_set_timezone("UTC") != 0)
        return -1;
    w = *state;
    struct command c = {.type = COMMAND_RULES,
                        .rules = RULES_NEWEST,
                        .catalogue = machine_catalogue(w->machines[0])->version};
    c = (struct command){.type = COMMAND_SEGMENT_SYNC, .content = world_run_at(w, 0, &c).content};
    for (unsigned i = 1; i < WORLD_SHARDS; i++)
        assert_int_equal(world_run_at(w, i, &c).status, REPLY_OK);
    go_to_day(w, date("2026-11-10"));
    start = cut_now();
    w->before_write = note_write;
    return hashers_load(&hashers, w->schema, NULL, NULL) ? 0 : -1;
}

int cross_teardown(void **state)
{
    buf_free(&history);
    buf_free(&findings);
    return world_teardown(state);
}

/* --- requests --- */

static struct named_identity named(const char *word)
{
    char text[32];
    uint8_t room[HASH_MAX];
    unsigned k = (unsigned)strtoul(word + 1, NULL, 10);
    if (strchr("mad", word[0])) {
        const char *ns = word[0] == 'm' ? "member" : word[0] == 'a' ? "account" : "device";
        return (struct named_identity){bytes_of_str(ns), world_id(w, ns, k % 10 % 3, k).value};
    }
    (void)snprintf(text, sizeof text, "+86139010%05u", k);
    if (word[0] == 'p')
        return (struct named_identity){bytes_of_str("phone"),
                                       arena_copy(&w->arena, bytes_of_str(text))};
    return (struct named_identity){
        bytes_of_str("tmall"),
        arena_copy(&w->arena, hasher_hash(&hashers.all[0], bytes_of_str(text), room))};
}

struct identity id_named(const char *word)
{
    struct named_identity id = named(word);
    return (struct identity){name_id_of(NAME_NAMESPACE, id.ns), id.value};
}

static struct event_message parse(const char *text)
{
    static struct named_identity ids[WORDS_MAX];
    static struct named_value points, fields[2];
    struct event_message e = {.ids = ids, .counters = &points, .fields = fields};
    char id[32], *rest,
        *copy = memcpy(arena_alloc(&w->arena, strlen(text) + 1), text, strlen(text) + 1);
    (void)snprintf(id, sizeof id, "message-%u", w->next_message++);
    for (char *word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        if (word[0] == '#') {
            (void)snprintf(id, sizeof id, "%s", word);
        } else if (word[0] == '+') {
            e.n_counters = 1;
            points = (struct named_value){.name = bytes_of_str("points"),
                                          .type = VALUE_INTEGER,
                                          .integer = strtol(word, NULL, 10)};
        } else if (word[0] == 'o') {
            e.event = bytes_of_str("order");
            e.n_fields = 2;
            fields[0] = (struct named_value){
                .name = bytes_of_str("order_no"), .type = VALUE_TEXT, .text = bytes_of_str(word)};
            fields[1] = (struct named_value){
                .name = bytes_of_str("amount"), .type = VALUE_INTEGER, .integer = 7};
        } else {
            ids[e.n_ids++] = named(word);
        }
    }
    e.message_id = arena_copy(&w->arena, bytes_of_str(id));
    return e;
}

struct saga_start start_event(const char *text)
{
    struct event_message e = parse(text);
    struct prepare_rules rules = {.schema = w->schema, .hashers = &hashers, .now_ms = w->now + 1};
    struct saga_start s = {.kind = SAGA_INGEST};
    uint32_t ignored;
    struct error err;
    if (prepare_event(&e, &rules, &w->arena, &s.in.ingest, &ignored, &err) != ERR_OK)
        fail_msg("%s: %s", text, err.msg);
    return s;
}

struct saga_answer run(struct saga_start s)
{
    s.deadline_ms = 1000;
    w->now += 1000;
    return run_saga(w, &s);
}

void send(const char *text)
{
    assert_int_equal(run(start_event(text)).code, ERR_OK);
}

one_id find(struct identity id)
{
    struct saga_answer a = run((struct saga_start){.kind = SAGA_READ, .in.read.id = id});
    assert_true(a.code == ERR_OK || a.code == ERR_NOT_FOUND);
    return a.profile;
}

bool start_change(enum request_type type, const char *text, struct saga_start *out)
{
    struct event_message e = parse(text);
    struct request q = {.type = type,
                        .profile = find(id_named(text)),
                        .ids = e.ids,
                        .n_ids = type == REQUEST_ERASE ? 0 : e.n_ids};
    if (!q.profile)
        return false;
    q.epoch = world_run(w, &(struct command){.type = COMMAND_LOCATE, .profile = q.profile}).epoch;
    *out = (struct saga_start){.kind = SAGA_CHANGE};
    return prepare_change(&q, w->schema, "op", &w->arena, &out->in.change, NULL) == ERR_OK &&
           hashes_add_to_change(&hashers, &w->arena, &out->in.change, NULL) == ERR_OK;
}

void change(enum request_type type, const char *text)
{
    struct saga_start s;
    assert_true(start_change(type, text, &s));
    assert_int_equal(run(s).code, ERR_OK);
}

int64_t points_of(const char *word)
{
    struct profile_view *v = world_view(w, 0, id_named(word));
    assert_non_null(v);
    return view_counter(v, "points");
}

/* --- logs --- */

struct cut cut_at_start(void)
{
    return start;
}

struct cut cut_now(void)
{
    struct cut cut = {0};
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        for (const struct logged *l = w->first[i]; l; l = l->next)
            cut.at[i]++;
    }
    return cut;
}

static void replay(unsigned shard, const struct logged *l)
{
    struct arena arena = {0};
    struct command *c;
    struct reply reply;
    size_t n;
    assert_int_equal(command_decode(bytes_of(l->data, l->len), 1, &arena, &c, &n, NULL), ERR_OK);
    machine_apply(w->machines[shard], l->now, c, &arena, &reply);
    machine_end_entry(w->machines[shard]);
    arena_close(&arena);
    replayed.at[shard]++;
}

static void to_index(void *ctx, const struct index_op *op)
{
    index_apply(ctx, op);
}

void lose(unsigned shard, struct cut to)
{
    struct machine_options o = w->options;
    machine_close(w->machines[shard]);
    store_close(w->stores[shard]);
    index_free(w->indexes[shard]);
    assert_int_equal(store_open(&(struct store_options){0}, &w->stores[shard], NULL), ERR_OK);
    o.store = w->stores[shard];
    o.shard = (shard_id)shard;
    o.emit = to_index;
    o.emit_ctx = w->indexes[shard] = index_new(w->schema);
    assert_int_equal(machine_open(&o, &w->machines[shard], NULL), ERR_OK);
    replayed.at[shard] = 0;
    for (const struct logged *l = w->first[shard]; replayed.at[shard] < to.at[shard]; l = l->next)
        replay(shard, l);
    index_publish(w->indexes[shard]);
}

void go_back(struct cut cut)
{
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        lose(i, cut);
}

void go_on(unsigned shard)
{
    const struct logged *l = w->first[shard];
    for (size_t i = 0; i < replayed.at[shard]; i++)
        l = l->next;
    replay(shard, l);
}

/* --- the cross-check --- */

static void on_report(void *ctx, const struct cross_report *r)
{
    struct found f = {
        .profile = r->profile, .other = r->other, .is_lost = r->is_lost, .is_mended = r->is_mended};
    (void)ctx;
    (void)snprintf(f.kind, sizeof f.kind, "%s", r->kind);
    if (r->n_ids > 0)
        f.digest = identity_digest((struct identity){
            name_id_of(NAME_NAMESPACE, bytes_of_str(r->ids[0].ns)), r->ids[0].value});
    buf_put(&findings, &f, sizeof f);
}

size_t cross_check(bool mend)
{
    struct offline *o = offline_new(w->map);
    struct error err;
    o->now_ms = w->now;
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        o->shards[i].store = w->stores[i];
        o->shards[i].machine = w->machines[i];
    }
    buf_reset(&findings);
    enum error_code rc = offline_cross_check(o, mend, on_report, NULL, &err);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        assert_true(mend || o->shards[i].written.len == 0);
        o->shards[i].store = NULL;
        o->shards[i].machine = NULL;
        index_publish(w->indexes[i]);
    }
    offline_free(o);
    if (rc != ERR_OK)
        fail_msg("%s", err.msg);
    return findings.len / sizeof(struct found);
}

size_t count_found(const char *kind, bool is_lost)
{
    const struct found *f = (const void *)findings.data;
    size_t n = 0;
    for (size_t i = 0; i < findings.len / sizeof *f; i++)
        n += strcmp(f[i].kind, kind) == 0 && f[i].is_lost == is_lost;
    return n;
}

static void collect(void *ctx, const struct machine_profile *p)
{
    buf_put(ctx, p, sizeof *p);
}

static void assert_record_agrees(const struct machine_profile *p, const struct machine_profile *all,
                                 size_t n)
{
    assert_true(p->state != PROFILE_MERGING && p->state != PROFILE_ERASING);
    for (size_t i = 0; i < p->n_ids && p->state == PROFILE_LIVE; i++)
        assert_true(p->ids[i].id.ns == NAMESPACE_FORMER || find(p->ids[i].id) == p->id);
    for (size_t k = 0; k < n; k++) {
        bool is_listed = false;
        for (size_t i = 0; i < p->n_absorbed; i++)
            is_listed = is_listed || p->absorbed[i] == all[k].id;
        assert_true(is_listed || all[k].target != p->id);
        assert_false(is_listed && all[k].state == PROFILE_LIVE);
    }
}

static void assert_entry_leads_somewhere(struct bytes key)
{
    struct identity id = {bytes_load_u32(key.data + 1), bytes_of(key.data + 5, key.len - 5)};
    assert_int_not_equal(find(id), 0);
}

void mend_all(void)
{
    struct buf records = {0}, first = {0};
    struct crossings total = {0};
    w->now += 60000;
    (void)cross_check(true);
    first = findings;
    findings = (struct buf){0};
    assert_int_equal(cross_check(false), 0);
    buf_free(&findings);
    findings = first;
    world_check(w);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        crossings_add(&total, &world_stats(w, i)->crossings);
        machine_each_profile(w->machines[i], &w->arena, collect, &records);
        struct store_page page =
            store_keys(w->stores[i], bytes_of_str("I"), bytes_of(NULL, 0), 4096, &w->arena);
        for (size_t k = 0; k < page.n; k++)
            assert_entry_leads_somewhere(page.keys[k]);
    }
    assert_true(total.open == 0 && total.sum == 0);
    const struct machine_profile *all = (const void *)records.data;
    for (size_t i = 0, n = records.len / sizeof *all; i < n; i++)
        assert_record_agrees(&all[i], all, n);
    buf_free(&records);
}
