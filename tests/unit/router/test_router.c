/* The router core with a thousand shards at one node, which answers reads and nothing else.
 * tests/sim runs it with real shards. */
#include <core/router.h>

#include <base/hash.h>
#include <cluster/map.h>
#include <cluster/rules.h>
#include <cluster/schema_version.h>
#include <proto/envelope.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SHARDS = 1000 };

static const char FILE_TEXT[] = "cluster: test\ndata: ./data\nshards: 1000\nreplicas: 1\n"
                                "security: none\ntimezone: UTC\n"
                                "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
                                "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
                                "identities: [{name: member, limit: 1}]\n";

static struct {
    struct router *router;
    struct cluster_config *config;
    struct cluster_map map;
    struct buf catalogue; /* encoded */
    uint64_t version;
    struct arena arena;
    msec_t now, wake_ms;
    struct buf replies; /* of the node, for the next turn */
    bool has_merge;     /* the next sweep finds one */
    bool is_busy;       /* the node refuses reads of people */
    size_t sweeps[SHARDS + 1], n_sweeps, n_answers, n_sums;
    bool has_sums; /* all shards but 0 have walked their rows */
    size_t sums[SHARDS + 1];
    size_t n_queries, n_cancels; /* messages to the node */
    uint16_t query_flags;
    struct key_limits limits;
    unsigned roles, excesses; /* bits */
    bool is_paused, is_congested, is_demoted;
    struct response last;
    size_t n_audited;
    uint32_t check_age_ms; /* of the last CHECK */
    struct grant *grant;
} rig;

static void put_reply(shard_id shard, const struct command *c, struct buf *out)
{
    struct sweep_row row = {.kind = SWEEP_MERGING, .profile = 1};
    struct reply r = {.status = REPLY_OK, .catalogue = rig.version};
    if (c->type == COMMAND_SWEEP) {
        rig.sweeps[shard]++;
        rig.n_sweeps++;
        r.cursor = (uint64_t)rig.now;
        r.sweeps = &row;
        r.n_sweeps = rig.has_merge;
        rig.has_merge = false;
    } else if (c->type == COMMAND_SEGMENTS) {
        r.content = buf_bytes(&rig.catalogue);
    } else if (c->type == COMMAND_CHECK) {
        if (!c->want_content) /* that is the cross-check */
            rig.check_age_ms = c->age_ms;
        rig.n_sums += c->want_content;
        rig.sums[shard] += c->want_content;
        r.version = rig.has_sums && shard > 0;
        r.status = c->want_content && !r.version ? REPLY_BUSY : REPLY_OK;
    } else if (rig.is_busy) {
        r = (struct reply){.status = REPLY_ERROR, .error = ERR_BUSY};
    } else {
        r = (struct reply){.status = REPLY_ABSENT};
    }
    reply_encode(&r, out);
}

static bool send_node(void *ctx, node_id node, struct bytes message)
{
    struct envelope e;
    struct buf out = {0};
    struct command *c = NULL;
    size_t n = 0;
    (void)ctx;
    (void)node;
    assert_int_equal(envelope_decode(message, &e, NULL), ERR_OK);
    rig.n_cancels += e.type == MESSAGE_CANCEL;
    if (e.type == MESSAGE_SHARD_QUERY) {
        rig.n_queries++;
        rig.query_flags = e.flags;
    }
    if (e.items > 0 && e.type != MESSAGE_MAP_REQUEST)
        assert_int_equal(command_decode(e.body, e.items, &rig.arena, &c, &n, NULL), ERR_OK);
    if (e.type != MESSAGE_MAP_REQUEST && e.type != MESSAGE_SHARD_READ)
        return true;
    (void)envelope_begin(&out);
    if (e.type == MESSAGE_MAP_REQUEST)
        cluster_map_encode(&rig.map, &out);
    for (size_t i = 0; i < n; i++)
        put_reply(e.shard, &c[i], &out);
    e.type = n ? MESSAGE_SHARD_REPLY : MESSAGE_MAP_REPLY;
    e.flags = 0;
    envelope_finish(&out, 0, &e);
    buf_put_bytes(&rig.replies, buf_bytes(&out));
    buf_free(&out);
    return true;
}

static void send_client(void *ctx, uint64_t connection, struct bytes message)
{
    struct envelope e;
    struct error err;
    struct response *list;
    size_t n;
    (void)ctx;
    if (connection != 1)
        return;
    assert_int_equal(envelope_decode(message, &e, NULL), ERR_OK);
    if (e.type == MESSAGE_ERROR) {
        rig.last.code = wire_error_decode(e.body, &err);
        return;
    }
    assert_int_equal(response_decode(e.body, e.items, &rig.arena, &list, &n, &err), ERR_OK);
    rig.last = list[n - 1];
    rig.n_answers += n;
}

static enum error_code open_link(void *ctx, node_id node, const char *listen, struct error *err)
{
    (void)ctx, (void)node, (void)listen, (void)err;
    return ERR_OK;
}

static void close_link(void *ctx, node_id node)
{
    (void)ctx, (void)node;
}

static struct budget budget_of_client(void *ctx, const struct router_client *c)
{
    (void)ctx;
    return budget_of(c->roles, rig.limits);
}

static void note_excess(void *ctx, const struct router_client *c, enum excess excess)
{
    (void)ctx, (void)c;
    rig.excesses |= 1U << excess;
}

static void note_denied(void *ctx, const struct router_client *c, unsigned role)
{
    (void)ctx, (void)c, (void)role;
}

static void pause_key(void *ctx, const struct router_client *c, bool is_paused)
{
    (void)ctx, (void)c;
    rig.is_paused = is_paused;
}

static bool is_congested(void *ctx, const struct router_client *c)
{
    (void)ctx, (void)c;
    return rig.is_congested;
}

static bool is_allowed(void *ctx, const struct router_client *c)
{
    (void)ctx, (void)c;
    return !rig.is_demoted;
}

static struct key_terms key_terms(void *ctx, const struct router_client *c)
{
    (void)ctx, (void)c;
    return (struct key_terms){.grant = grant_keep(rig.grant)};
}

static void name_key(void *ctx, const struct router_client *c, struct router_key_name *out)
{
    (void)ctx, (void)c, (void)out;
}

static int audit(void *ctx, struct bytes line, enum audit_sync sync)
{
    (void)ctx, (void)line, (void)sync;
    rig.n_audited++;
    return 0;
}

static bool set_timezone(void *ctx, const char *zone)
{
    (void)ctx, (void)zone;
    return true;
}

static struct router_time now(void)
{
    return (struct router_time){rig.now * 1000, rig.now};
}

/* Goes to the router's next timer, and turns until the node owes no reply. */
static void run_timer(void)
{
    rig.now = rig.wake_ms;
    do {
        struct buf replies = rig.replies;
        rig.replies = (struct buf){0};
        router_begin_turn(rig.router, now());
        for (struct reader r = reader_of(buf_bytes(&replies)); reader_left(&r) > 0;)
            router_on_node(rig.router, 1, reader_bytes(&r));
        rig.wake_ms = router_end_turn(rig.router);
        buf_free(&replies);
    } while (rig.replies.len > 0);
}

/* Returns the number of sweeps in the next round. */
static size_t run_round(void)
{
    for (rig.n_sweeps = 0; rig.n_sweeps == 0;)
        run_timer();
    return rig.n_sweeps;
}

static void send_message(uint64_t connection, enum message_type type, uint32_t items,
                         struct buf *body)
{
    struct router_client from = {connection, (uint32_t)connection, rig.roles, NULL};
    struct buf out = {0};
    envelope_encode(&(struct envelope){.type = type, .request_id = 9, .items = items}, body->len,
                    &out);
    buf_put(&out, body->data, body->len);
    router_begin_turn(rig.router, now());
    router_on_client(rig.router, &from, buf_bytes(&out));
    rig.wake_ms = router_end_turn(rig.router);
    buf_free(&out);
    buf_free(body);
}

static void send_counts(uint64_t connection, uint32_t n)
{
    struct request q = {.type = REQUEST_COUNT, .expr = bytes_of_str("has(member)")};
    struct buf body = {0};
    for (uint32_t i = 0; i < n; i++)
        request_encode(&q, &body);
    send_message(connection, MESSAGE_CLIENT_REQUEST, n, &body);
    while (rig.wake_ms == rig.now)
        run_timer();
}

static uint64_t in_flight(void)
{
    return metric_read(&router_figures(rig.router)->in_flight);
}

static uint64_t waiting(void)
{
    return metric_read(&router_figures(rig.router)->waiting);
}

static void cancel(uint64_t connection, uint32_t item)
{
    struct buf body = {0};
    buf_put_u32(&body, item);
    send_message(connection, MESSAGE_CANCEL, 0, &body);
}

static void make_catalogue(void)
{
    struct catalogue *empty = catalogue_new(), *first;
    struct schema_version *schema;
    struct error err;
    assert_int_equal(schema_version_open(1, rig.config->schema_text, &schema, &err), ERR_OK);
    assert_int_equal(catalogue_take_schema(empty, schema, &first, &err), ERR_OK);
    first->rules = RULES_NEWEST;
    catalogue_encode(first, &rig.catalogue);
    rig.version = first->version;
    catalogue_drop(first);
    catalogue_drop(empty);
    schema_version_drop(schema);
}

static int setup(void **state)
{
    static const struct router_ports PORTS = {.send_client = send_client,
                                              .send_node = send_node,
                                              .open_link = open_link,
                                              .close_link = close_link,
                                              .budget_of = budget_of_client,
                                              .note_excess = note_excess,
                                              .note_denied = note_denied,
                                              .pause_key = pause_key,
                                              .is_congested = is_congested,
                                              .is_allowed = is_allowed,
                                              .key_terms = key_terms,
                                              .name_key = name_key,
                                              .audit = audit,
                                              .set_timezone = set_timezone};
    struct error err;
    (void)state;
    memset(&rig, 0, sizeof rig);
    rig.roles = ROLE_ALL;
    rig.now = rig.wake_ms = ONE_ID_EPOCH_MS;
    assert_int_equal(cluster_config_parse("test.yml", bytes_of_str(FILE_TEXT), &rig.config, &err),
                     ERR_OK);
    cluster_map_init(&rig.map, rig.config);
    make_catalogue();
    struct router_options o = {
        .config = rig.config, .ports = &PORTS, .limits = router_limits_of(rig.config)};
    assert_int_equal(router_open(&o, now(), &rig.router, &err), ERR_OK);
    assert_false(router_is_listening(rig.router));
    (void)run_round();
    assert_true(router_is_listening(rig.router));
    assert_int_equal(run_round(), SHARDS); /* the catalogue is new */
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    router_close(rig.router);
    cluster_config_close(rig.config);
    grant_drop(rig.grant);
    buf_free(&rig.catalogue);
    buf_free(&rig.replies);
    arena_close(&rig.arena);
    return 0;
}

static void test_an_idle_router_wakes_once_a_second(void **state)
{
    (void)state;
    size_t turns = 0;
    for (msec_t end = rig.now + 10000; rig.wake_ms <= end; turns++)
        run_timer();
    assert_in_range(turns, 10, 12); /* two may check the map */
}

static void test_quiet_shards_are_swept_in_rotation(void **state)
{
    (void)state;
    memset(rig.sweeps, 0, sizeof rig.sweeps);
    for (int i = 0; i < 32; i++)
        assert_in_range(run_round(), 32, 33);
    assert_int_equal(rig.sweeps[0], 32);
    for (size_t i = 1; i < SHARDS; i++)
        assert_in_range(rig.sweeps[i], 1, 2);
}

static void test_an_abandoned_merge_makes_all_shards_due_once(void **state)
{
    (void)state;
    rig.has_merge = true;
    assert_true(run_round() < SHARDS);
    assert_int_equal(run_round(), SHARDS);
    assert_true(run_round() < SHARDS);
}

static void test_a_waiting_query_keeps_its_shards_swept(void **state)
{
    (void)state;
    send_counts(1, 1);
    assert_int_equal(run_round(), SHARDS);
}

static void test_a_client_cancels_only_its_named_requests(void **state)
{
    (void)state;
    send_counts(1, 3);
    cancel(2, 1);
    cancel(1, UINT32_MAX);
    assert_int_equal(rig.n_answers, 0);
    cancel(1, 1);
    assert_int_equal(rig.n_answers, 1);
    assert_int_equal(rig.last.item, 1);
    assert_int_equal(rig.last.code, ERR_CANCELLED);
    assert_int_equal(in_flight(), 2);
}

static void test_closing_answers_all_open_requests(void **state)
{
    (void)state;
    send_counts(1, 3);
    router_close(rig.router);
    rig.router = NULL;
    assert_int_equal(rig.n_answers, 3);
    assert_int_equal(rig.last.code, ERR_SHUTDOWN);
}

static void test_a_malformed_message_is_not_queued(void **state)
{
    (void)state;
    struct buf body = {0};
    buf_put_u8(&body, 0xff);
    send_message(1, MESSAGE_CLIENT_REQUEST, 5, &body);
    assert_int_equal(rig.last.code, ERR_MALFORMED);
    assert_int_equal(waiting(), 0);
}

static void test_a_read_is_audited_after_a_minute(void **state)
{
    struct buf body = {0};
    msec_t began = rig.now;
    (void)state;
    request_encode(&(struct request){.type = REQUEST_PROFILE, .profile = 1}, &body);
    send_message(1, MESSAGE_CLIENT_REQUEST, 1, &body);
    while (rig.n_audited == 0 && rig.now - began < 70000)
        run_timer();
    assert_in_range(rig.now - began, 60000, 61000);
}

static void send_event(const char *message_id, uint32_t deadline_ms)
{
    struct named_identity id = {bytes_of_str("member"), bytes_of_str("m17")};
    struct event_message e = {.message_id = bytes_of_str(message_id), .ids = &id, .n_ids = 1};
    struct request q = {.type = REQUEST_INGEST, .event = &e, .deadline_ms = deadline_ms};
    struct buf body = {0};
    request_encode(&q, &body);
    send_message(1, MESSAGE_CLIENT_REQUEST, 1, &body);
}

static void test_an_event_behind_a_first_meeting_keeps_its_deadline(void **state)
{
    msec_t began = rig.now;
    (void)state;
    send_event("first", 8000);
    send_event("second", 100);
    while (rig.n_answers == 0)
        run_timer();
    assert_int_equal(rig.last.code, ERR_TIMEOUT);
    assert_int_equal(rig.now - began, 100);
    while (rig.n_answers == 1)
        run_timer();
    assert_int_equal(rig.now - began, 8000);
    assert_int_equal(metric_read(&router_figures(rig.router)->in_flight), 0);
}

static void test_a_reply_does_not_put_off_a_due_tick(void **state)
{
    struct request q = {.type = REQUEST_PROFILE, .profile = 1, .deadline_ms = 10};
    struct buf body = {0};
    (void)state;
    rig.is_busy = true;
    request_encode(&q, &body);
    send_message(1, MESSAGE_CLIENT_REQUEST, 1, &body);
    run_timer(); /* the reply arrives in the turn of the deadline */
    assert_int_equal(rig.last.code, ERR_TIMEOUT);
}

/* --- shares; each connection has a key of its own --- */

static void send_gets(uint64_t connection, uint32_t n)
{
    struct buf body = {0};
    for (uint32_t i = 0; i < n; i++)
        request_encode(&(struct request){.type = REQUEST_PROFILE, .profile = 1}, &body);
    send_message(connection, MESSAGE_CLIENT_REQUEST, n, &body);
}

static void leave(uint32_t connection)
{
    router_begin_turn(rig.router, now());
    router_on_gone(rig.router, &(struct router_client){connection, connection, 0, NULL});
    rig.wake_ms = router_end_turn(rig.router);
}

static void test_in_flight_holds_within_one_message(void **state)
{
    (void)state;
    rig.limits.in_flight = 10;
    send_gets(1, 60000);
    assert_int_equal(in_flight(), 10);
    assert_int_equal(rig.excesses, 1U << EXCESS_IN_FLIGHT);
}

static void test_the_rate_holds_within_one_message(void **state)
{
    msec_t began = rig.now;
    (void)state;
    rig.limits.requests_per_second = 100;
    send_gets(1, 150);
    assert_int_equal(in_flight(), 100);
    while (rig.n_answers < 150)
        run_timer();
    assert_int_equal(rig.last.code, ERR_NOT_FOUND);
    assert_in_range(rig.now - began, 500, 510);
}

static void test_a_lone_key_gets_half_the_table_and_others_their_quantum(void **state)
{
    (void)state;
    send_gets(1, 9000);
    assert_int_equal(in_flight(), 4096);
    rig.roles = ROLE_READER;
    send_gets(2, 200);
    assert_int_equal(in_flight(), 4096 + 64);
    assert_int_equal(rig.wake_ms, rig.now);
}

static void test_gets_pass_waiting_queries_and_these_expire(void **state)
{
    (void)state;
    rig.roles = ROLE_READER;
    send_counts(1, 2);
    send_gets(1, 1);
    run_timer();
    assert_int_equal(rig.last.code, ERR_NOT_FOUND);
    while (rig.n_answers == 1)
        run_timer();
    assert_int_equal(rig.last.code, ERR_BUSY);
}

static void test_a_key_that_does_not_read_is_neither_served_nor_read(void **state)
{
    (void)state;
    rig.roles = ROLE_READER;
    rig.is_congested = true;
    send_gets(1, 6000);
    assert_int_equal(in_flight(), 0);
    assert_true(rig.is_paused);
    rig.is_congested = false;
    run_timer();
    assert_int_equal(rig.n_answers, 6000);
    assert_false(rig.is_paused);
}

static void test_a_client_that_leaves_loses_its_queries_but_not_its_events(void **state)
{
    (void)state;
    rig.limits.in_flight = 3;
    send_event("stays", 8000);
    send_counts(1, 5);
    size_t sent = rig.n_queries;
    send_counts(2, 1);
    leave(1);
    assert_int_equal(rig.n_cancels, sent);
    assert_int_equal(in_flight(), 2);
    assert_int_equal(waiting() + rig.n_answers, 0);
}

static void test_a_waiting_request_can_be_cancelled(void **state)
{
    (void)state;
    rig.limits.in_flight = 1;
    send_counts(1, 2);
    cancel(1, 1);
    assert_int_equal(rig.last.code, ERR_CANCELLED);
    assert_int_equal(waiting(), 0);
}

static void test_a_huge_cancel_is_refused_and_its_key_rests(void **state)
{
    struct buf body = {0};
    (void)state;
    for (uint32_t i = 0; i < 1 << 19; i++)
        buf_put_u32(&body, i);
    send_message(1, MESSAGE_CANCEL, 0, &body);
    assert_int_equal(rig.last.code, ERR_TOO_LARGE);
    assert_true(rig.is_paused);
    run_timer();
    assert_false(rig.is_paused);
}

static void test_waiting_requests_of_a_demoted_key_do_not_start(void **state)
{
    (void)state;
    rig.is_congested = true;
    send_counts(1, 1);
    rig.is_congested = false;
    rig.is_demoted = true;
    run_timer();
    assert_int_equal(rig.last.code, ERR_DENIED);
    assert_int_equal(rig.n_queries, 0);
}

static void test_a_flooding_reader_is_penalised_only_beside_others(void **state)
{
    (void)state;
    rig.roles = ROLE_READER;
    send_counts(1, 100);
    cancel(1, 0);
    for (rig.n_queries = 0; rig.n_queries == 0;)
        run_timer();
    assert_int_equal(rig.query_flags, 1 << ENVELOPE_ASKER_SHIFT | ENVELOPE_READER);
    for (rig.n_queries = 0; rig.n_queries == 0; run_timer())
        send_gets(2, 1);
    assert_true(rig.query_flags & ENVELOPE_PENALISED);
}

/* --- hostile requests --- */

static void send_request(struct request q)
{
    struct buf body = {0};
    request_encode(&q, &body);
    send_message(1, MESSAGE_CLIENT_REQUEST, 1, &body);
}

static enum error_code ask(struct request q)
{
    rig.n_answers = 0;
    send_request(q);
    while (rig.n_answers == 0)
        run_timer();
    return rig.last.code;
}

static void test_fields_of_other_types_do_not_reach_a_node(void **state)
{
    static const uint8_t JUNK[COMMAND_TEXT_MAX + 1];
    static const enum request_type TYPES[] = {REQUEST_STATS,   REQUEST_REFUSED, REQUEST_CHECK,
                                              REQUEST_REFRESH, REQUEST_LEAD,    REQUEST_RESYNC};
    struct bytes junk = bytes_of(JUNK, sizeof JUNK), list[COMMAND_FIELDS_MAX + 1] = {{0}};
    struct request strays[] = {{.name = {JUNK, NAME_MAX_LEN + 1}},
                               {.exprs = list, .n_exprs = 1},
                               {.fields = list, .n_fields = COMMAND_FIELDS_MAX + 1},
                               {.expr = junk},
                               {.by = junk},
                               {.explain = true}};
    (void)state;
    for (size_t i = 0; i < sizeof TYPES / sizeof *TYPES; i++) {
        enum error_code usual =
            ask((struct request){.type = TYPES[i], .node = 1, .deadline_ms = 500});
        for (struct request *q = strays; q < strays + sizeof strays / sizeof *strays; q++) {
            q->type = TYPES[i];
            q->node = 1;
            q->deadline_ms = 500;
            assert_int_equal(ask(*q), usual);
        }
    }
}

/* The check of a cursor has no secret, so a client can compute it as gather/plan.c does. */
static enum error_code ask_refused_with_listing(unsigned listing)
{
    char cursor[32];
    uint64_t start = hash_u64(hash_u64(hash_u64((uint64_t)REQUEST_REFUSED << 32)));
    (void)snprintf(cursor, sizeof cursor, "2-0-0-%x-%08x", listing,
                   (uint32_t)hash_u64(start ^ listing));
    return ask((struct request){.type = REQUEST_REFUSED, .cursor = bytes_of_str(cursor)});
}

static void test_a_forged_cursor_gives_refused_links_no_listing(void **state)
{
    (void)state;
    rig.is_busy = true;
    assert_int_equal(ask_refused_with_listing(0), ERR_TIMEOUT); /* the forgery is accepted */
    assert_int_equal(ask_refused_with_listing(1), ERR_INVALID);
}

static void test_broken_framing_stops_a_batch_and_a_broken_item_only_itself(void **state)
{
    struct request get = {.type = REQUEST_PROFILE, .profile = 1};
    struct buf body = {0};
    (void)state;
    request_encode(&get, &body);
    buf_put(&body, "\x0a\x02\xff", 3);
    send_message(1, MESSAGE_CLIENT_REQUEST, 2, &body);
    assert_int_equal(rig.last.code, ERR_MALFORMED);
    assert_int_equal(in_flight() + waiting() + rig.n_answers, 0);
    request_encode(&get, &body);
    buf_put(&body, "\x0a\x01\xff", 3);
    send_message(1, MESSAGE_CLIENT_REQUEST, 2, &body);
    assert_int_equal(rig.last.code, ERR_MALFORMED);
    assert_int_equal(rig.last.item, 1);
    run_timer();
    assert_int_equal(rig.last.code, ERR_NOT_FOUND);
}

static void test_a_readers_check_accepts_recent_findings(void **state)
{
    (void)state;
    assert_int_equal(ask((struct request){.type = REQUEST_CHECK}), ERR_OK);
    assert_int_equal(rig.check_age_ms, 0);
    rig.roles = ROLE_READER;
    assert_int_equal(ask((struct request){.type = REQUEST_CHECK}), ERR_OK);
    assert_int_equal(rig.check_age_ms, 300000);
    assert_int_equal(ask((struct request){.type = REQUEST_CHECK, .asked_ms = 0U - 300000}), ERR_OK);
    assert_true(rig.check_age_ms > 300000);
}

static void test_a_reader_cannot_keep_cross_checks_running(void **state)
{
    (void)state;
    rig.roles = ROLE_READER;
    assert_int_equal(ask((struct request){.type = REQUEST_MEND}), ERR_DENIED);
    assert_int_equal(ask((struct request){.type = REQUEST_CHECK}), ERR_OK);
    for (msec_t end = rig.now + 70000; rig.now < end;) /* the run ends after a minute */
        run_timer();
    size_t before = rig.n_sums;
    assert_int_equal(ask((struct request){.type = REQUEST_CHECK}), ERR_OK);
    assert_true(before > 0 && rig.n_sums == before);
    rig.roles = ROLE_ALL;
    assert_int_equal(ask((struct request){.type = REQUEST_CHECK}), ERR_OK);
    assert_true(rig.n_sums > before);
}

static void split_last_shard(void)
{
    struct buf out = {0};
    rig.map.founding_shards = SHARDS;
    rig.map.shards[SHARDS] = rig.map.shards[SHARDS - 1];
    rig.map.shards[SHARDS].origin = (struct map_origin){++rig.map.epoch, SHARDS - 1, 9};
    rig.map.shard_of_slot[SLOT_COUNT - 1] = rig.map.n_shards++;
    (void)envelope_begin(&out);
    cluster_map_encode(&rig.map, &out);
    envelope_finish(&out, 0, &(struct envelope){.type = MESSAGE_MAP_REPLY});
    buf_put_bytes(&rig.replies, buf_bytes(&out));
    buf_free(&out);
}

static void test_a_cross_check_begins_again_after_a_split(void **state)
{
    (void)state;
    rig.has_sums = true;
    assert_int_equal(ask((struct request){.type = REQUEST_CHECK}), ERR_OK);
    assert_int_equal(rig.sums[SHARDS - 1], 1);
    split_last_shard();
    for (msec_t end = rig.now + 1000; rig.now < end;)
        run_timer();
    assert_true(rig.sums[SHARDS - 1] == 2 && rig.sums[SHARDS] == 1);
}

static void test_a_cancel_does_not_falsify_the_audit_log(void **state)
{
    (void)state;
    send_request((struct request){.type = REQUEST_UNWATCH, .name = bytes_of_str("vips")});
    cancel(1, 0);
    assert_int_equal(rig.n_audited, 0);
    assert_int_equal(in_flight(), 1);
}

static void test_queries_of_a_restricted_writer_give_way(void **state)
{
    (void)state;
    send_counts(1, 1);
    assert_false(rig.query_flags & ENVELOPE_READER);
    assert_int_equal(grant_add(&rig.grant, GRANT_WRITE, bytes_of_str("member"), NULL), ERR_OK);
    send_counts(2, 1);
    assert_true(rig.query_flags & ENVELOPE_READER);
}

static void test_a_cancelled_watch_costs_ten_requests(void **state)
{
    (void)state;
    rig.limits.requests_per_second = 30;
    send_request((struct request){.type = REQUEST_WATCH, .name = bytes_of_str("vips")});
    cancel(1, 0);
    send_gets(1, 30);
    assert_int_equal(waiting(), 10);
}

static void test_the_start_of_a_watch_costs_ten_requests(void **state)
{
    struct request q = {.type = REQUEST_WATCH, .name = bytes_of_str("vips"), .deadline_ms = 1};
    (void)state;
    rig.limits.requests_per_second = 30;
    assert_int_equal(ask(q), ERR_TIMEOUT);
    send_gets(1, 30);
    assert_int_equal(waiting(), 10);
}

int main(void)
{
#define IN_RIG(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        IN_RIG(test_an_idle_router_wakes_once_a_second),
        IN_RIG(test_a_read_is_audited_after_a_minute),
        IN_RIG(test_quiet_shards_are_swept_in_rotation),
        IN_RIG(test_an_abandoned_merge_makes_all_shards_due_once),
        IN_RIG(test_a_waiting_query_keeps_its_shards_swept),
        IN_RIG(test_a_client_cancels_only_its_named_requests),
        IN_RIG(test_closing_answers_all_open_requests),
        IN_RIG(test_a_malformed_message_is_not_queued),
        IN_RIG(test_an_event_behind_a_first_meeting_keeps_its_deadline),
        IN_RIG(test_a_reply_does_not_put_off_a_due_tick),
        IN_RIG(test_in_flight_holds_within_one_message),
        IN_RIG(test_the_rate_holds_within_one_message),
        IN_RIG(test_a_lone_key_gets_half_the_table_and_others_their_quantum),
        IN_RIG(test_gets_pass_waiting_queries_and_these_expire),
        IN_RIG(test_a_key_that_does_not_read_is_neither_served_nor_read),
        IN_RIG(test_a_client_that_leaves_loses_its_queries_but_not_its_events),
        IN_RIG(test_a_waiting_request_can_be_cancelled),
        IN_RIG(test_a_huge_cancel_is_refused_and_its_key_rests),
        IN_RIG(test_waiting_requests_of_a_demoted_key_do_not_start),
        IN_RIG(test_a_flooding_reader_is_penalised_only_beside_others),
        IN_RIG(test_fields_of_other_types_do_not_reach_a_node),
        IN_RIG(test_a_forged_cursor_gives_refused_links_no_listing),
        IN_RIG(test_broken_framing_stops_a_batch_and_a_broken_item_only_itself),
        IN_RIG(test_a_readers_check_accepts_recent_findings),
        IN_RIG(test_a_reader_cannot_keep_cross_checks_running),
        IN_RIG(test_a_cross_check_begins_again_after_a_split),
        IN_RIG(test_a_cancel_does_not_falsify_the_audit_log),
        IN_RIG(test_queries_of_a_restricted_writer_give_way),
        IN_RIG(test_a_cancelled_watch_costs_ten_requests),
        IN_RIG(test_the_start_of_a_watch_costs_ten_requests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
