#include "fake_cluster.h"

#include <cluster/placement.h>
#include <cluster/rules.h>
#include <cluster/schema_version.h>
#include <segment/catalogue.h>

#include <stdio.h>
#include <time.h>

struct fake_cluster fake;

/* --- shards --- */

static one_id member_at(size_t slot)
{
    return (one_id)1 << 24 | slot << 10;
}

static bool admits(struct fake_shard *s, shard_id shard, const struct command *c)
{
    if (command_is(c->type, COMMAND_IS_WHOLE)) {
        uint16_t founded = fake.map.founding_shards ? fake.map.founding_shards : fake.map.n_shards;
        s->slots = c->slots;
        return s->range.n == (c->slots ? c->slots : slot_range_at_founding(shard, founded).n);
    }
    if (!command_is(c->type, COMMAND_IS_AT_PROFILE))
        return true;
    return slot_range_has(s->range,
                          c->profile ? slot_of_one_id(c->profile) : slot_of_identity(c->ids[0]));
}

static void list(const struct fake_shard *s, const struct command *c, struct reply *r)
{
    size_t at = c->cursor;
    r->members = arena_alloc(&fake.scratch, c->limit * sizeof *r->members);
    for (; at < s->range.n && r->n_members < c->limit; at++)
        r->members[r->n_members++] = member_at(s->range.first + at);
    r->cursor = at < s->range.n ? at : 0;
}

/* Each shard has refused one pair. */
static void put_reply(struct fake_shard *s, shard_id shard, const struct command *c,
                      struct buf *out)
{
    struct count_row row = {.value = bytes_of_str("all"), .members = s->range.n};
    struct shard_stats stats = {.profiles = s->range.n, .crossings = s->crossings};
    struct refused_row refusal = {
        .number = 1, .id = {1, bytes_of_str("a")}, .with = {1, bytes_of_str("b")}, .times = 1};
    struct reply r = {.status = REPLY_OK};
    s->n_commands[c->type]++;
    if (!admits(s, shard, c)) {
        r = (struct reply){.status = REPLY_WRONG_SHARD, .cursor = s->forked};
    } else if (c->type == COMMAND_SWEEP || c->type == COMMAND_SEGMENTS) {
        r.catalogue = s->version;
        r.cursor = (uint64_t)fake.now;
        r.content = c->type == COMMAND_SEGMENTS ? buf_bytes(&fake.catalogue) : r.content;
    } else if (c->type == COMMAND_SEGMENT_SYNC) {
        r.catalogue = s->version = fake.shards[0].version;
    } else if (c->type == COMMAND_MAP) {
        struct buf map = {0};
        cluster_map_encode(&fake.map, &map);
        r.content = arena_copy(&fake.scratch, buf_bytes(&map));
        buf_free(&map);
    } else if (c->type == COMMAND_STATS) {
        r.stats = &stats;
    } else if (c->type == COMMAND_REFUSED) {
        r.refusals = &refusal;
        r.n_refusals = 1;
    } else if (c->type == COMMAND_LIST) {
        list(s, c, &r);
    } else if (c->type == COMMAND_APPLY) {
        r.profile = c->profile ? c->profile : member_at(slot_of_identity(c->ids[0]));
        r.content = bytes_of_str(c->want_effect ? "effect" : NULL);
    } else if (c->type == COMMAND_GET) {
        r.status = REPLY_ABSENT;
    } else if (command_is_query(c->type)) {
        r.counts = &row;
        r.n_counts = 1;
        r.population = s->range.n;
        r.crossings = s->crossings;
    }
    if (fake.on_command && r.status != REPLY_WRONG_SHARD)
        fake.on_command(shard, c, &r);
    reply_encode(&r, out);
}

static bool is_batch(const struct envelope *e)
{
    return e->type == MESSAGE_SHARD_READ || e->type == MESSAGE_SHARD_WRITE ||
           e->type == MESSAGE_SHARD_QUERY;
}

static void put_answer(node_id node, struct envelope e, struct buf *out)
{
    struct command *commands = NULL;
    size_t n = 0;
    bool lags = e.flags & ENVELOPE_STALE_OK && e.shard == 0 && fake.lagging.range.n;
    (void)envelope_begin(out);
    if (is_batch(&e)) {
        assert_int_equal(command_decode(e.body, e.items, &fake.scratch, &commands, &n, NULL), 0);
        fake.shards[e.shard].asked = node;
    } else {
        cluster_map_encode(&fake.map, out);
    }
    for (size_t i = 0; i < n; i++)
        put_reply(lags ? &fake.lagging : &fake.shards[e.shard], e.shard, &commands[i], out);
    e.type = n ? MESSAGE_SHARD_REPLY : MESSAGE_MAP_REPLY;
    e.flags = 0;
    e.epoch = fake.map.epoch;
    envelope_finish(out, 0, &e);
    arena_reset(&fake.scratch);
}

/* --- the router's ports --- */

static void post(struct buf *box, node_id node, struct bytes message)
{
    buf_put_varint(box, node);
    buf_put_bytes(box, message);
}

static bool send_node(void *ctx, node_id node, struct bytes message)
{
    struct envelope e;
    (void)ctx;
    assert_int_equal(envelope_decode(message, &e, NULL), ERR_OK);
    fake.n_map_requests += e.type == MESSAGE_MAP_REQUEST;
    fake.n_batches += is_batch(&e);
    if (is_batch(&e) || e.type == MESSAGE_MAP_REQUEST)
        post(&fake.mail, node, message);
    return true;
}

static void send_client(void *ctx, uint64_t connection, struct bytes message)
{
    struct envelope e;
    struct response *answers;
    size_t n;
    (void)ctx, (void)connection;
    arena_reset(&fake.arena);
    assert_int_equal(envelope_decode(arena_copy(&fake.arena, message), &e, NULL), ERR_OK);
    assert_int_equal(response_decode(e.body, e.items, &fake.arena, &answers, &n, NULL), ERR_OK);
    for (size_t i = 0; i < n; i++)
        fake.n_failed += answers[i].code != ERR_OK || answers[i].partial;
    fake.last = answers[n - 1];
    fake.n_answers += n;
}

static enum error_code open_link(void *ctx, node_id node, const char *listen, struct error *err)
{
    (void)ctx, (void)node, (void)listen, (void)err;
    fake.n_links++;
    return ERR_OK;
}

static void close_link(void *ctx, node_id node)
{
    (void)ctx, (void)node;
    fake.n_links--;
}

static struct budget budget_of_client(void *ctx, const struct router_client *c)
{
    (void)ctx;
    return budget_of(c->roles, (struct key_limits){0});
}

static void note_excess(void *ctx, const struct router_client *c, enum excess excess)
{
    (void)ctx, (void)c, (void)excess;
}

static void pause_key(void *ctx, const struct router_client *c, bool is_paused)
{
    (void)ctx, (void)c, (void)is_paused;
}

static bool is_congested(void *ctx, const struct router_client *c)
{
    (void)ctx, (void)c;
    return false;
}

static bool is_allowed(void *ctx, const struct router_client *c)
{
    (void)ctx, (void)c;
    return true;
}

static struct key_terms key_terms(void *ctx, const struct router_client *c)
{
    (void)ctx, (void)c;
    return (struct key_terms){.grant = grant_keep(fake.grant)};
}

static void name_key(void *ctx, const struct router_client *c, struct router_key_name *out)
{
    (void)ctx, (void)c;
    if (fake.key_name)
        (void)snprintf(out->name, sizeof out->name, "%s", fake.key_name);
}

static void note_denied(void *ctx, const struct router_client *c, unsigned role)
{
    (void)ctx, (void)c, (void)role;
}

static int audit(void *ctx, struct bytes line, enum audit_sync sync)
{
    (void)ctx, (void)sync;
    (void)snprintf(fake.audited, sizeof fake.audited, "%.*s", (int)line.len, line.data);
    return 0;
}

static bool set_timezone(void *ctx, const char *zone)
{
    (void)ctx, (void)zone;
    return true;
}

/* --- turns --- */

static struct router_time now(void)
{
    return (struct router_time){fake.now * 1000, fake.now};
}

static usec_t cpu_us(void)
{
    struct timespec t;
    assert_int_equal(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t), 0);
    return t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

/* Takes `from_nodes` and `from_client`. */
static void turn(struct buf from_nodes, struct buf from_client)
{
    usec_t began_us = cpu_us();
    router_begin_turn(fake.router, now());
    for (struct reader r = reader_of(buf_bytes(&from_nodes)); reader_left(&r) > 0;) {
        node_id node = (node_id)reader_varint(&r);
        router_on_node(fake.router, node, reader_bytes(&r));
    }
    if (from_client.len)
        router_on_client(fake.router, &(struct router_client){1, 1, ROLE_ALL, NULL},
                         buf_bytes(&from_client));
    fake.wake_ms = router_end_turn(fake.router);
    fake.router_us += cpu_us() - began_us;
    buf_free(&from_nodes);
    buf_free(&from_client);
}

size_t fake_deliver(size_t n)
{
    struct buf mail = fake.mail, answers = {0}, one = {0};
    size_t done = 0;
    fake.mail = (struct buf){0};
    for (struct reader r = reader_of(buf_bytes(&mail)); reader_left(&r) > 0;) {
        node_id node = (node_id)reader_varint(&r);
        struct bytes message = reader_bytes(&r);
        struct envelope e;
        assert_int_equal(envelope_decode(message, &e, NULL), ERR_OK);
        if (is_batch(&e) && fake.shards[e.shard].leader && fake.shards[e.shard].leader != node)
            continue;
        if (done == n || (is_batch(&e) && fake.shards[e.shard].is_slow)) {
            post(&fake.mail, node, message);
            continue;
        }
        buf_reset(&one);
        put_answer(node, e, &one);
        post(&answers, node, buf_bytes(&one));
        done++;
    }
    buf_free(&mail);
    buf_free(&one);
    turn(answers, (struct buf){0});
    return done;
}

void fake_settle(void)
{
    while (fake_deliver(SIZE_MAX) > 0 || fake.wake_ms == fake.now)
        continue;
}

void fake_wait(void)
{
    fake.now = fake.wake_ms;
    turn((struct buf){0}, (struct buf){0});
    fake_settle();
}

void fake_send(const struct request *requests, size_t n)
{
    struct buf out = {0};
    (void)envelope_begin(&out);
    for (size_t i = 0; i < n; i++)
        request_encode(&requests[i], &out);
    envelope_finish(&out, 0,
                    &(struct envelope){.type = MESSAGE_CLIENT_REQUEST,
                                       .epoch = (uint64_t)fake.now,
                                       .request_id = 9,
                                       .items = (uint32_t)n});
    turn((struct buf){0}, out);
}

const struct response *fake_ask(struct request q)
{
    size_t before = fake.n_answers;
    fake_send(&q, 1);
    fake_settle();
    while (fake.n_answers == before)
        fake_wait();
    return &fake.last;
}

/* --- splits --- */

void fake_begin_split(shard_id parent)
{
    struct cluster_map *m = &fake.map;
    struct slot_range range = fake.shards[parent].range;
    node_id last = m->nodes[m->n_nodes - 1].id;
    struct map_step step = {m->n_shards, parent, range.first + range.n / 2, 3, {last, 1, 2}};
    struct buf steps = {0};
    struct error err;
    uint32_t task;
    map_step_encode(&step, &steps);
    struct node_task_spec spec = {.kind = NODE_TASK_RESHAPE,
                                  .last_task = m->last_task,
                                  .n_replicas = m->n_replicas,
                                  .steps = buf_bytes(&steps)};
    if (map_change_apply(m, &(struct map_change){.op = MAP_CHANGE_BEGIN, .request = spec}, fake.now,
                         &task, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    buf_free(&steps);
    assert_true(split_begin(m, m->epoch, 7));
    fake.shards[step.shard].is_slow = true;
}

void fake_fork(void)
{
    const struct map_step *step = split_under_way(&fake.map);
    struct fake_shard *parent = &fake.shards[step->parent], *child = &fake.shards[step->shard];
    uint16_t kept = step->border - parent->range.first;
    child->range = (struct slot_range){step->border, parent->range.n - kept};
    parent->range.n = kept;
    child->forked = parent->forked = fake.map.splits.id;
    child->version = parent->version;
    child->is_slow = false;
}

void fake_end_split(void)
{
    struct cluster_map *m = &fake.map;
    assert_true(split_finish(m, (struct split_end){m->splits.id, 99}, fake.now));
    for (shard_id i = 0; i < m->n_shards; i++)
        (void)placement_settle(m, i, m->shards[i].changed, fake.now);
}

void fake_push_map(void)
{
    struct buf answers = {0}, one = {0};
    put_answer(1, (struct envelope){.type = MESSAGE_MAP_REQUEST}, &one);
    post(&answers, 1, buf_bytes(&one));
    buf_free(&one);
    turn(answers, (struct buf){0});
}

/* --- life --- */

static void read_file(unsigned n_shards, unsigned n_nodes, unsigned n_replicas)
{
    static char text[64 * CLUSTER_NODES_MAX];
    struct error err;
    int n =
        snprintf(text, sizeof text,
                 "cluster: test\ndata: ./data\nshards: %u\nreplicas: %u\nsecurity: none\n"
                 "timezone: UTC\nrouters: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
                 "identities: [{name: member, limit: 1}]\ntraits: [{name: city, type: string}]\n"
                 "nodes:\n",
                 n_shards, n_replicas);
    for (unsigned i = 1; i <= n_nodes; i++)
        n += snprintf(text + n, sizeof text - (size_t)n,
                      "  - {id: %u, listen: \"tcp://127.0.0.1:%u\"}\n", i, 8000 + i);
    if (cluster_config_parse("test.yml", bytes_of_str(text), &fake.config, &err) != ERR_OK)
        fail_msg("%s", err.msg);
}

void fake_found(unsigned n_shards, unsigned n_nodes, unsigned n_replicas)
{
    struct catalogue *empty = catalogue_new(), *first;
    struct schema_version *schema;
    memset(&fake, 0, sizeof fake);
    fake.now = fake.wake_ms = ONE_ID_EPOCH_MS;
    read_file(n_shards, n_nodes, n_replicas);
    cluster_map_init(&fake.map, fake.config);
    assert_int_equal(schema_version_open(1, fake.config->schema_text, &schema, NULL), ERR_OK);
    assert_int_equal(catalogue_take_schema(empty, schema, &first, NULL), ERR_OK);
    first->rules = RULES_NEWEST;
    catalogue_encode(first, &fake.catalogue);
    for (unsigned i = 0; i < n_shards; i++) {
        fake.shards[i].range = slot_range_at_founding((shard_id)i, (uint16_t)n_shards);
        fake.shards[i].version = first->version;
    }
    catalogue_drop(first);
    catalogue_drop(empty);
    schema_version_drop(schema);
}

void fake_start(void)
{
    static const struct router_ports PORTS = {.send_client = send_client,
                                              .send_node = send_node,
                                              .open_link = open_link,
                                              .close_link = close_link,
                                              .budget_of = budget_of_client,
                                              .note_excess = note_excess,
                                              .pause_key = pause_key,
                                              .is_congested = is_congested,
                                              .is_allowed = is_allowed,
                                              .key_terms = key_terms,
                                              .name_key = name_key,
                                              .note_denied = note_denied,
                                              .audit = audit,
                                              .set_timezone = set_timezone};
    struct router_options o = {
        .config = fake.config, .ports = &PORTS, .limits = router_limits_of(fake.config)};
    assert_int_equal(router_open(&o, now(), &fake.router, NULL), ERR_OK);
    for (size_t i = 0; i < fake.config->n_nodes; i++)
        router_on_link_up(fake.router, fake.config->nodes[i].id);
    for (msec_t end = fake.now + 2000; fake.now < end;)
        fake_wait();
}

int fake_close(void **state)
{
    (void)state;
    router_close(fake.router);
    cluster_config_close(fake.config);
    buf_free(&fake.catalogue);
    buf_free(&fake.mail);
    arena_close(&fake.arena);
    arena_close(&fake.scratch);
    return 0;
}
