/* The blocking calls, against a router on a thread of its own. */
#include "fake_router.h"

#include <cluster/placement.h>
#include <oneid/admin.h>
#include <oneid/people.h>
#include <oneid/segments.h>
#include <proto/rows.h>
#include <proto/status.h>
#include <proto/watch.h>

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>

#include <cmocka.h>

enum { LOOK_MS = 20, PATIENT_MS = 60000 };

struct world {
    struct fake_router fake;
    struct oneid_client *client;
    pthread_t thread;
    _Atomic bool stop;
};

static struct named_value VALUES[] = {
    {.name = {(const uint8_t *)"city", 4}, .type = VALUE_TEXT, .text = {(const uint8_t *)"x", 1}},
    {.name = {(const uint8_t *)"points", 6}, .type = VALUE_INTEGER, .integer = -7},
    {.name = {(const uint8_t *)"amount", 6}, .type = VALUE_REAL, .real = 99.5},
};

static void encode_profile(struct buf *out)
{
    struct bytes list[] = {bytes_of_str("a"), bytes_of_str("b")};
    struct profile_identity ids[] = {{bytes_of_str("phone"), bytes_of_str("138")}};
    struct named_value traits[] = {
        VALUES[0], {.name = bytes_of_str("set"), .type = VALUE_LIST, .list = list, .n_list = 2}};
    struct profile_channel channels[] = {{bytes_of_str("tmall"), 10, 20}};
    struct profile_event events[] = {
        {.name = bytes_of_str("order"), .count = 3, .last = 30, .sums = &VALUES[2], .n_sums = 1},
        {.name = bytes_of_str("visit"), .count = 1, .last = 31}};
    struct profile_view v = {.id = 42,
                             .ids = ids,
                             .n_ids = 1,
                             .traits = traits,
                             .n_traits = 2,
                             .counters = &VALUES[1],
                             .n_counters = 1,
                             .tags = list,
                             .n_tags = 2,
                             .channels = channels,
                             .n_channels = 1,
                             .events = events,
                             .n_events = 2,
                             .level = bytes_of_str("gold")};
    profile_encode(&v, out);
}

static struct named_refusal REFUSED[] = {{{(const uint8_t *)"device", 6}, REFUSAL_NON_BRIDGING}};
static struct count_row GROUPS[] = {{.value = {(const uint8_t *)"x", 1}, .members = 5},
                                    {.none = true, .members = 6}};
static one_id MEMBERS[] = {7, 8};
static struct refused_line LINES[] = {
    {.number = 1,
     .shard = 2,
     .at = 3,
     .profile = 4,
     .id = {{(const uint8_t *)"phone", 5}, {(const uint8_t *)"1", 1}},
     .reason = REFUSAL_LIMIT,
     .message_id = {(const uint8_t *)"m", 1}}};
static struct shard_status SHARDS[] = {
    {.shard = 0, .node = 1, .reachable = true, .stats = {.profiles = 9, .events = 10}},
    {.shard = 1, .node = 2}};
static struct bytes FINDINGS[] = {{(const uint8_t *)"shard 1: odd", 12}};

static uint32_t CARRYING[] = {1, 4};
static struct segment_row SEGMENTS[] = {
    {{(const uint8_t *)"a", 1}, {(const uint8_t *)"tag(a)", 6}, ERR_OK, {0}},
    {{(const uint8_t *)"b", 1}, {(const uint8_t *)"gone = 1", 8}, ERR_UNKNOWN_NAME, {0}}};

/* One row with a value of each kind; cut short when the cursor says so. */
static struct response export_page(const struct request *q)
{
    static uint8_t room[200];
    struct bytes list[] = {bytes_of_str("x"), bytes_of_str("y")};
    struct buf rows = {0};
    rows_put_member(&rows, 42);
    rows_put_text(&rows, bytes_of_str("Aix"));
    rows_put_integer(&rows, -5);
    rows_put_decimal(&rows, 2500000);
    rows_put_none(&rows);
    rows_put_list(&rows, list, 2);
    size_t len = bytes_equal(q->cursor, bytes_of_str("cut")) ? rows.len - 1 : rows.len;
    assert_true(len <= sizeof room);
    memcpy(room, rows.data, len);
    buf_free(&rows);
    return (struct response){.rows = bytes_of(room, len),
                             .n_rows = 1,
                             .fields = q->fields,
                             .n_fields = q->n_fields,
                             .cursor = bytes_of_str("next")};
}

/* Shard 4 is still checking at the first request. */
static struct response check_answer(const struct request *q)
{
    if (q->asked_ms > 0)
        return (struct response){.findings = FINDINGS, .n_findings = 1};
    return (struct response){.pending = &CARRYING[1], .n_pending = 1, .count = 8, .population = 10};
}

/* Two events; cut short when the token says so, one promised too many on another. */
static struct response watch_batch(const struct request *q)
{
    static uint8_t room[100];
    struct buf rows = {0};
    watch_row_put(&rows, &(struct watch_row){3, 900, 42, 1700000000123, true});
    watch_row_put(&rows, &(struct watch_row){3, 901, 43, 0, false});
    size_t len = bytes_equal(q->cursor, bytes_of_str("cut")) ? rows.len - 1 : rows.len;
    assert_true(len <= sizeof room);
    memcpy(room, rows.data, len);
    buf_free(&rows);
    return (struct response){.events = bytes_of(room, len),
                             .n_events = bytes_equal(q->cursor, bytes_of_str("many")) ? 3 : 2,
                             .cursor =
                                 q->wait_ms == 5000 ? bytes_of_str("next") : bytes_of_str("other"),
                             .partial = true};
}

/* A node that answers, one that is away, and one whose answer is damaged. */
static struct response status_answer(void)
{
    static uint8_t room[400];
    static struct node_answer nodes[] = {
        {.node = 1, .answers = true, .heard_ms = 77},
        {.node = 2, .text = {(const uint8_t *)"gone", 4}},
        {.node = 3, .answers = true, .status = {(const uint8_t *)"?", 1}}};
    Oneid__V1__StatusMember member = {GENERATED(status_member), .node = 3, .folder = 9,
                                      .match = 12};
    Oneid__V1__StatusReplica replica = {GENERATED(status_replica),
                                        .shard = 7,
                                        .is_leader = true,
                                        .last = 20,
                                        .members = (Oneid__V1__StatusMember *[]){&member},
                                        .n_members = 1};
    Oneid__V1__StatusNode node = {GENERATED(status_node), .node = 1, .wall_ms = 70,
                                  .replicas = (Oneid__V1__StatusReplica *[]){&replica},
                                  .n_replicas = 1};
    Oneid__V1__StatusRouter router = {GENERATED(status_router), .router = 5, .in_flight = 6};
    struct buf b = {0};
    generated_pack(&node.base, &b);
    size_t len = b.len;
    generated_pack(&router.base, &b);
    assert_true(b.len <= sizeof room);
    memcpy(room, b.data, b.len);
    nodes[0].status = bytes_of(room, len);
    struct response r = {.nodes = nodes, .n_nodes = 3, .router = bytes_of(room + len, b.len - len)};
    buf_free(&b);
    return r;
}

/* Node 4 takes shard 1 over from node 2: task 3, of which nothing is done yet. */
static void fill_map(struct cluster_map *m)
{
    static struct cluster_node nodes[] = {{.id = 1, .listen = "tcp://a:1"},
                                          {.id = 2, .listen = "tcp://b:1"}};
    struct cluster_config c = {
        .name = "t", .n_shards = 2, .n_replicas = 1, .nodes = nodes, .n_nodes = 2};
    cluster_map_init(m, &c);
    m->epoch = 9;
    m->nodes[1].state = MAP_NODE_LEAVING;
    m->nodes[m->n_nodes++] = (struct map_node){.id = 4, .listen = "tcp://d:1"};
    m->shards[1].holders[1] = m->shards[1].holders[0];
    m->shards[1].holders[0] = (struct map_replica){.since = 9, .node = 4};
    m->shards[1].n_holders = 2;
    m->shards[1].is_moving = true;
    m->shards[1].task = m->last_task = 3;
    m->shards[1].changed = 9;
    m->tasks[m->n_tasks++] = (struct node_task){.id = 3,
                                                .kind = NODE_TASK_REPLACE,
                                                .state = NODE_TASK_RUNNING,
                                                .node = 2,
                                                .other = 4,
                                                .n_shards = 1,
                                                .began_ms = 1700000000123};
}

/* Says that node 5 is not possible, and that task 8 has a map that cannot be read. */
static struct response map_answer(const struct request *q)
{
    static uint8_t room[1000];
    struct map_change c = {.op = MAP_CHANGE_READ};
    struct cluster_map *m = malloc(sizeof *m);
    struct buf b = {0};
    fill_map(m);
    cluster_map_encode(m, &b);
    free(m);
    assert_true(b.len <= sizeof room);
    memcpy(room, b.data, b.len);
    struct response r = {.map = bytes_of(room, b.len), .task = 3};
    buf_free(&b);
    if (q->type == REQUEST_NODES && !q->stale_ok) /* an error that is not retried */
        return (struct response){.code = ERR_NOT_FOUND};
    if (q->type == REQUEST_NODE_TASK)
        assert_int_equal(map_change_decode(q->change, &c, NULL), ERR_OK);
    if (c.op == MAP_CHANGE_CANCEL)
        r.map.len -= c.task == 8;
    else if (c.op == MAP_CHANGE_BEGIN && c.request.node == 5)
        return (struct response){.code = ERR_CONFLICT, .text = bytes_of_str("no room")};
    else if (c.op == MAP_CHANGE_BEGIN)
        r.task = (uint32_t)(100U * c.request.kind + c.request.other + c.request.listen.len);
    return r;
}

/* This router's answer to each type of request. */
static struct response answer_to(const struct request *q, struct bytes profile)
{
    struct response r = {.profile = 42};
    switch ((int)q->type) {
    case REQUEST_INGEST:
        r.refused = REFUSED;
        r.n_refused = 1;
        r.code = bytes_equal(q->event->message_id, bytes_of_str("bad")) ? ERR_UNKNOWN_NAME : ERR_OK;
        return r;
    case REQUEST_RESOLVE:
        r.code = bytes_equal(q->id.value, bytes_of_str("nobody")) ? ERR_NOT_FOUND : ERR_OK;
        return r;
    case REQUEST_PROFILE:
        r.view = profile;
        return r;
    case REQUEST_COUNT:
        return (struct response){.count = 1, .population = 2, .in_flight = 3, .partial = true};
    case REQUEST_LIST:
        return (struct response){
            .members = MEMBERS, .n_members = 2, .cursor = bytes_of_str("s1.5")};
    case REQUEST_BREAKDOWN:
        return (struct response){.groups = GROUPS, .n_groups = 2};
    case REQUEST_STATS:
        return (struct response){.shards = SHARDS, .n_shards = 2, .map_epoch = 11};
    case REQUEST_REFUSED:
        return (struct response){.lines = LINES, .n_lines = 1};
    case REQUEST_CHECK:
        return check_answer(q);
    case REQUEST_SEGMENT_DEFINE:
    case REQUEST_SEGMENT_DROP:
        return (struct response){.catalogue = 7, .pending = CARRYING, .n_pending = 2};
    case REQUEST_SEGMENTS:
        return (struct response){.segments = SEGMENTS, .n_segments = 2, .catalogue = 7};
    case REQUEST_REFRESH:
        return (struct response){.groups = GROUPS, .n_groups = 2, .catalogue = 7};
    case REQUEST_OVERLAP:
        return (struct response){.combos = MEMBERS, .n_combos = 2};
    case REQUEST_EXPORT:
        return export_page(q);
    case REQUEST_WATCH:
        return watch_batch(q);
    case REQUEST_UNWATCH:
        return (struct response){.code = ERR_NOT_FOUND};
    case REQUEST_STATUS:
        return status_answer();
    case REQUEST_LEAD:
    case REQUEST_RESYNC:
    case REQUEST_UNLINK:
    case REQUEST_FREE:
    case REQUEST_ERASE:
    case REQUEST_LINK:
        return (struct response){.code = q->shard == 7 && q->node == 3 ? ERR_OK : ERR_NOT_FOUND};
    case REQUEST_NODES:
    case REQUEST_NODE_TASK:
        return map_answer(q);
    case REQUEST_SCHEMA:
        return (struct response){.schema = bytes_of_str("tags: {}"), .schema_number = 4};
    case REQUEST_SCHEMA_APPLY:
        return (struct response){.code = ERR_CONFLICT, .text = q->change};
    default:
        break;
    }
    return (struct response){.code = ERR_INTERNAL};
}

static void *serve(void *ctx)
{
    struct world *w = ctx;
    struct buf profile = {0};
    encode_profile(&profile);
    while (!atomic_load(&w->stop)) {
        struct fake_message m;
        if (!fake_take(&w->fake, &m, LOOK_MS))
            continue;
        for (uint32_t i = 0; i < m.n; i++) {
            struct response r = answer_to(&m.requests[i], buf_bytes(&profile));
            r.item = i;
            fake_answer(&w->fake, &m, &r, 1);
        }
        fake_forget(&m);
    }
    buf_free(&profile);
    return NULL;
}

static int setup(void **state)
{
    struct world *w = calloc(1, sizeof *w);
    fake_open(&w->fake);
    const char *routers[] = {fake_endpoint(&w->fake)};
    struct oneid_options o = {.size = sizeof o,
                              .routers = routers,
                              .n_routers = 1,
                              .deadline_ms = PATIENT_MS,
                              .retry_ms = PATIENT_MS,
                              .max_in_flight = 16};
    assert_int_equal(oneid_open(&o, &w->client), ONEID_OK);
    assert_int_equal(pthread_create(&w->thread, NULL, serve, w), 0);
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;
    atomic_store(&w->stop, true);
    (void)pthread_join(w->thread, NULL);
    oneid_close(w->client);
    fake_close(&w->fake);
    free(w);
    return 0;
}

static void assert_str(struct oneid_str s, const char *expected)
{
    assert_int_equal(s.len, strlen(expected));
    assert_memory_equal(s.data, expected, s.len);
}

static void test_ingest_and_resolve_give_the_person(void **state)
{
    struct world *w = *state;
    struct oneid_identity id = {"phone", oneid_str_of("138")},
                          nobody = {"phone", oneid_str_of("nobody")};
    struct oneid_event e = {
        .size = sizeof e, .message_id = oneid_str_of("m"), .ids = &id, .n_ids = 1};
    struct oneid_result *r = oneid_wait(oneid_ingest(w->client, &e, 0));
    assert_int_equal(oneid_result_code(r), ONEID_OK);
    assert_int_equal(oneid_result_one_id(r), 42);
    assert_int_equal(oneid_result_outcome(r)->n_refused, 1);
    assert_string_equal(oneid_result_outcome(r)->refused[0]->ns, "device");
    assert_string_equal(oneid_result_outcome(r)->refused[0]->reason, "non_bridging");
    oneid_result_free(r);
    r = oneid_wait(oneid_resolve(w->client, &id, 0));
    assert_int_equal(oneid_result_one_id(r), 42);
    assert_string_equal(oneid_result_text(r), "");
    oneid_result_free(r);
    r = oneid_wait(oneid_resolve(w->client, &nobody, 0));
    assert_int_equal(oneid_result_code(r), ONEID_ERR_NOT_FOUND);
    oneid_result_free(r);
}

static void test_watch_gives_events_and_a_token(void **state)
{
    struct world *w = *state;
    struct oneid_result *r = oneid_wait(oneid_watch(w->client, "vips", "start", NULL, 0));
    assert_int_equal(oneid_result_code(r), ONEID_OK);
    assert_int_equal(oneid_result_transitions(r)->n_transitions, 2);
    assert_int_equal(oneid_result_transitions(r)->transitions[0]->one_id, 42);
    assert_true(oneid_result_transitions(r)->transitions[0]->enter);
    assert_int_equal(oneid_result_transitions(r)->transitions[0]->at_ms, 1700000000123);
    assert_int_equal(oneid_result_transitions(r)->transitions[0]->shard, 3);
    assert_int_equal(oneid_result_transitions(r)->transitions[0]->log_index, 900);
    assert_false(oneid_result_transitions(r)->transitions[1]->enter);
    assert_int_equal(oneid_result_transitions(r)->transitions[1]->at_ms, 0);
    assert_string_equal(oneid_result_cursor(r), "next");
    assert_true(oneid_result_is_partial(r));
    oneid_result_free(r);
    struct oneid_watch_options now = {.size = sizeof now, .no_wait = true};
    r = oneid_wait(oneid_watch(w->client, "vips", NULL, &now, 0));
    assert_string_equal(oneid_result_cursor(r), "other");
    oneid_result_free(r);
    r = oneid_wait(oneid_unwatch(w->client, "vips", 0));
    assert_int_equal(oneid_result_code(r), ONEID_ERR_NOT_FOUND);
    oneid_result_free(r);
    r = oneid_wait(oneid_watch(w->client, "", NULL, NULL, 0));
    assert_int_equal(oneid_result_code(r), ONEID_ERR_USAGE);
    oneid_result_free(r);
}

static void test_watch_of_damaged_events_is_an_error(void **state)
{
    struct world *w = *state;
    static const char *const tokens[] = {"cut", "many"};
    for (int i = 0; i < 2; i++) {
        struct oneid_result *r = oneid_wait(oneid_watch(w->client, "vips", tokens[i], NULL, 0));
        assert_int_equal(oneid_result_code(r), ONEID_ERR_INTERNAL);
        assert_null(oneid_result_transitions(r));
        assert_string_equal(oneid_result_cursor(r), "");
        oneid_result_free(r);
    }
}

static void test_profile_outlives_the_client(void **state)
{
    struct world *w = *state;
    struct oneid_result *r = oneid_wait(oneid_get(w->client, NULL, 42, 0));
    oneid_close(w->client);
    w->client = NULL;
    assert_int_equal(oneid_result_code(r), ONEID_OK);
    const struct oneid_profile *p = oneid_result_profile(r);
    assert_int_equal(p->one_id, 42);
    assert_string_equal(p->ids[0].ns, "phone");
    assert_str(p->ids[0].value, "138");
    assert_string_equal(p->traits[0].name, "city");
    assert_str(p->traits[0].text, "x");
    assert_int_equal(p->traits[1].type, ONEID_LIST);
    assert_str(p->traits[1].list[1], "b");
    assert_int_equal(p->counters[0].integer, -7);
    assert_str(p->tags[0], "a");
    assert_str(p->channels[0]->source, "tmall");
    assert_int_equal(p->channels[0]->last_ms, 20);
    assert_string_equal(p->metrics[0]->event, "order");
    assert_int_equal(p->metrics[0]->count, 3);
    assert_true(p->metrics[0]->sums[0].real == 99.5);
    assert_string_equal(p->level, "gold");
    assert_ptr_equal(oneid_profile_value(p, "set"), &p->traits[1]);
    assert_ptr_equal(oneid_profile_value(p, "points"), &p->counters[0]);
    assert_null(oneid_profile_value(p, "nothing"));
    assert_ptr_equal(oneid_find_identity(p->ids, p->n_ids, "phone"), p->ids);
    assert_ptr_equal(oneid_profile_metric(p, "order"), p->metrics[0]);
    assert_ptr_equal(oneid_profile_metric(p, NULL), p->metrics[1]);
    assert_null(oneid_result_totals(r));
    oneid_result_free(r);
}

static void test_segment_questions_are_answered(void **state)
{
    struct world *w = *state;
    struct oneid_result *r = oneid_wait(oneid_count(w->client, "true", 0));
    assert_int_equal(oneid_result_totals(r)->count, 1);
    assert_int_equal(oneid_result_totals(r)->population, 2);
    assert_int_equal(oneid_result_totals(r)->in_flight_merges, 3);
    assert_true(oneid_result_is_partial(r));
    oneid_result_free(r);
    r = oneid_wait(oneid_list(w->client, "true", NULL, 2, 0));
    assert_int_equal(oneid_result_members(r)->n_one_ids, 2);
    assert_int_equal(oneid_result_members(r)->one_ids[1], 8);
    assert_string_equal(oneid_result_cursor(r), "s1.5");
    oneid_result_free(r);
    r = oneid_wait(oneid_breakdown(w->client, "true", "city", NULL, 0));
    assert_int_equal(oneid_result_groups(r)->n_groups, 2);
    assert_str(oneid_result_groups(r)->groups[0]->value, "x");
    assert_true(oneid_result_groups(r)->groups[1]->none);
    assert_string_equal(oneid_result_cursor(r), "");
    oneid_result_free(r);
}

static void test_saved_segments_are_answered(void **state)
{
    struct world *w = *state;
    struct oneid_result *r = oneid_wait(oneid_segment_define(w->client, "a", "tag(a)", 0));
    assert_int_equal(oneid_result_code(r), ONEID_OK);
    assert_int_equal(oneid_result_catalogue(r)->version, 7);
    assert_int_equal(oneid_result_catalogue(r)->n_pending, 2);
    assert_int_equal(oneid_result_catalogue(r)->pending[1], 4);
    oneid_result_free(r);
    r = oneid_wait(oneid_segment_define(w->client, "", "tag(a)", 0));
    assert_int_equal(oneid_result_code(r), ONEID_ERR_USAGE);
    oneid_result_free(r);
    r = oneid_wait(oneid_segment_drop(w->client, NULL, 0));
    assert_int_equal(oneid_result_code(r), ONEID_ERR_USAGE);
    oneid_result_free(r);
    r = oneid_wait(oneid_segments(w->client, NULL, 0));
    assert_int_equal(oneid_result_catalogue(r)->n_segments, 2);
    assert_str(oneid_result_catalogue(r)->segments[0]->expr, "tag(a)");
    assert_true(oneid_result_catalogue(r)->segments[0]->usable);
    assert_false(oneid_result_catalogue(r)->segments[1]->usable);
    oneid_result_free(r);
    r = oneid_wait(oneid_refresh(w->client, 0));
    assert_int_equal(oneid_result_groups(r)->n_groups, 2);
    oneid_result_free(r);
    const char *many[] = {"true", "true", "true", "true", "true", "true", "true", "true", "true"};
    r = oneid_wait(oneid_overlap(w->client, many, 1, 0));
    assert_int_equal(oneid_result_combos(r)->n_combos, 2);
    oneid_result_free(r);
    r = oneid_wait(oneid_overlap(w->client, many, 9, 0));
    assert_int_equal(oneid_result_code(r), ONEID_ERR_USAGE);
    oneid_result_free(r);
}

static void test_rows_of_an_export_are_read(void **state)
{
    struct world *w = *state;
    const char *fields[] = {"city", "points", "height", "birth", "tags"};
    struct oneid_result *r = oneid_wait(oneid_export(w->client, "true", fields, 5, NULL, 10, 0));
    assert_int_equal(oneid_result_code(r), ONEID_OK);
    assert_int_equal(oneid_result_rows(r)->n_rows, 1);
    assert_int_equal(oneid_result_rows(r)->n_fields, 5);
    const struct oneid_value *v = oneid_result_rows(r)->rows[0]->values;
    assert_int_equal(oneid_result_rows(r)->rows[0]->one_id, 42);
    assert_string_equal(v[0].name, "city");
    assert_str(v[0].text, "Aix");
    assert_int_equal(v[1].integer, -5);
    assert_true(v[2].type == ONEID_REAL && v[2].real == 2.5);
    assert_int_equal(v[3].type, ONEID_NULL);
    assert_int_equal(v[4].n_list, 2);
    assert_str(v[4].list[1], "y");
    assert_string_equal(oneid_result_cursor(r), "next");
    oneid_result_free(r);
    r = oneid_wait(oneid_export(w->client, "true", fields, 5, "cut", 10, 0));
    assert_int_equal(oneid_result_code(r), ONEID_ERR_INTERNAL);
    assert_null(oneid_result_rows(r));
    oneid_result_free(r);
}

static void test_questions_of_operators_are_answered(void **state)
{
    struct world *w = *state;
    struct oneid_result *r = oneid_wait(oneid_stats(w->client, 0));
    assert_int_equal(oneid_result_figures(r)->n_shards, 2);
    assert_int_equal(oneid_result_figures(r)->shards[0]->profiles, 9);
    assert_true(oneid_result_figures(r)->shards[0]->reachable);
    assert_false(oneid_result_figures(r)->shards[1]->reachable);
    assert_int_equal(oneid_result_figures(r)->map_epoch, 11);
    oneid_result_free(r);
    r = oneid_wait(oneid_refused(w->client, "", 10, 0));
    assert_int_equal(oneid_result_refused_links(r)->n_links, 1);
    assert_string_equal(oneid_result_refused_links(r)->links[0]->reason, "limit");
    assert_str(oneid_result_refused_links(r)->links[0]->id.value, "1");
    assert_null(oneid_result_refused_links(r)->links[0]->with.ns);
    oneid_result_free(r);
    r = oneid_wait(oneid_check(w->client, 0, 0));
    const struct oneid_findings *so_far = oneid_result_findings(r);
    assert_true(so_far->n_pending == 1 && so_far->pending[0] == 4);
    assert_true(so_far->checked_rows == 8 && so_far->rows == 10);
    oneid_result_free(r);
    r = oneid_wait(oneid_check(w->client, 1, 0));
    assert_int_equal(oneid_result_findings(r)->n_findings, 1);
    assert_string_equal(oneid_result_findings(r)->findings[0], "shard 1: odd");
    oneid_result_free(r);
}

static void test_status_tells_of_nodes_and_their_replicas(void **state)
{
    struct world *w = *state;
    struct oneid_result *r = oneid_wait(oneid_status(w->client, 0));
    assert_int_equal(oneid_result_code(r), ONEID_OK);
    assert_int_equal(oneid_result_reports(r)->n_nodes, 3);
    assert_true(oneid_result_reports(r)->nodes[0]->answers &&
                oneid_result_reports(r)->nodes[0]->heard_ms == 77 &&
                oneid_result_reports(r)->nodes[0]->wall_ms == 70);
    assert_int_equal(oneid_result_reports(r)->nodes[0]->n_replicas, 1);
    assert_int_equal(oneid_result_reports(r)->nodes[0]->replicas[0]->shard, 7);
    assert_true(oneid_result_reports(r)->nodes[0]->replicas[0]->is_leader);
    assert_int_equal(oneid_result_reports(r)->nodes[0]->replicas[0]->peers[0]->role, ONEID_STANDBY);
    assert_true(oneid_result_reports(r)->nodes[0]->replicas[0]->peers[0]->match == 12);
    assert_false(oneid_result_reports(r)->nodes[1]->answers);
    assert_string_equal(oneid_result_reports(r)->nodes[1]->text, "gone");
    assert_false(oneid_result_reports(r)->nodes[2]->answers);
    assert_int_equal(oneid_result_reports(r)->router->router, 5);
    assert_true(oneid_result_reports(r)->router->in_flight == 6);
    oneid_result_free(r);
    r = oneid_wait(oneid_lead(w->client, 7, 3, 0));
    assert_int_equal(oneid_result_code(r), ONEID_OK);
    oneid_result_free(r);
    r = oneid_wait(oneid_lead(w->client, 7, 0, 0));
    assert_int_equal(oneid_result_code(r), ONEID_ERR_USAGE);
    oneid_result_free(r);
}

static void test_nodes_and_their_tasks_are_shown(void **state)
{
    struct world *w = *state;
    struct oneid_result *r = oneid_wait(oneid_nodes(w->client, true, 0));
    assert_int_equal(oneid_result_code(r), ONEID_OK);
    const struct oneid_map *m = oneid_result_map(r);
    assert_true(m->epoch == 9 && m->n_replicas == 1);
    assert_int_equal(m->n_nodes, 3);
    assert_string_equal(m->nodes[0]->endpoint, "tcp://a:1");
    assert_true(m->nodes[0]->replicas == 1 && m->nodes[0]->leads == 1 && m->nodes[0]->leaving == 0);
    assert_int_equal(m->nodes[1]->state, ONEID_NODE_LEAVING);
    assert_true(m->nodes[1]->replicas == 0 && m->nodes[1]->leads == 0 && m->nodes[1]->leaving == 1);
    assert_true(m->nodes[2]->node == 4 && m->nodes[2]->replicas == 1 && m->nodes[2]->leads == 1);
    assert_int_equal(m->n_tasks, 1);
    const struct oneid_task *t = m->tasks[0];
    assert_true(t->id == 3 && t->kind == ONEID_TASK_REPLACE && t->state == ONEID_TASK_RUNNING);
    assert_true(t->node == 2 && t->other == 4 && t->n_shards == 1 && t->left == 1);
    assert_true(t->began_ms == 1700000000123 && t->ended_ms == 0);
    assert_int_equal(m->n_shards, 2);
    assert_true(!m->shards[0]->moving && m->shards[1]->moving && m->shards[1]->task == 3);
    assert_int_equal(m->shards[1]->n_holders, 2);
    const struct oneid_holder *const *h = m->shards[1]->holders;
    assert_true(h[0]->node == 4 && h[0]->wanted && !h[0]->settled);
    assert_true(h[1]->node == 2 && !h[1]->wanted && h[1]->settled);
    oneid_result_free(r);
    r = oneid_wait(oneid_nodes(w->client, false, 0));
    assert_int_equal(oneid_result_code(r), ONEID_ERR_NOT_FOUND);
    assert_null(oneid_result_map(r));
    oneid_result_free(r);
}

static void expect_task(struct oneid_result *r, enum oneid_code code, uint32_t task)
{
    assert_int_equal(oneid_result_code(r), code);
    assert_int_equal(oneid_result_task(r), task);
    oneid_result_free(r);
}

static void test_node_tasks_are_begun_and_cancelled(void **state)
{
    struct world *w = *state;
    expect_task(oneid_wait(oneid_node_add(w->client, 4, "tcp://d:1", 0)), ONEID_OK, 109);
    expect_task(oneid_wait(oneid_node_drain(w->client, 4, 0)), ONEID_OK, 200);
    expect_task(oneid_wait(oneid_node_remove(w->client, 4, 0)), ONEID_OK, 300);
    expect_task(oneid_wait(oneid_node_replace(w->client, 4, 7, NULL, 0)), ONEID_OK, 407);
    expect_task(oneid_wait(oneid_node_replace(w->client, 4, 7, "tcp", 0)), ONEID_OK, 410);
    expect_task(oneid_wait(oneid_node_cancel(w->client, 3, 0)), ONEID_OK, 3);
    struct oneid_step step = {.nodes = (uint16_t[]){1}, .n_nodes = 1};
    struct oneid_task_plan plan = {.size = sizeof plan,
                                   .kind = ONEID_TASK_DRAIN,
                                   .node = 4,
                                   .steps = (const struct oneid_step *[]){&step},
                                   .n_steps = 1};
    expect_task(oneid_wait(oneid_task_begin(w->client, &plan, 0)), ONEID_OK, 200);
    step.n_nodes = 8;
    expect_task(oneid_wait(oneid_task_begin(w->client, &plan, 0)), ONEID_ERR_USAGE, 0);
    expect_task(oneid_wait(oneid_task_begin(w->client, NULL, 0)), ONEID_ERR_USAGE, 0);
    struct oneid_result *r = oneid_wait(oneid_node_drain(w->client, 5, 0));
    assert_string_equal(oneid_result_text(r), "no room");
    expect_task(r, ONEID_ERR_CONFLICT, 0);
    expect_task(oneid_wait(oneid_node_cancel(w->client, 8, 0)), ONEID_ERR_INTERNAL, 0);
}

static void test_one_ids_read_back_as_they_are_printed(void **state)
{
    (void)state;
    char text[17];
    uint64_t id;
    oneid_format(UINT64_C(0x154443d753328401), text);
    assert_string_equal(text, "154443d753328401");
    assert_true(oneid_parse(text, &id));
    assert_true(id == UINT64_C(0x154443d753328401));
    assert_false(oneid_parse("154443d75332840", &id));
    assert_false(oneid_parse("phone:138", &id));
    assert_false(oneid_parse(NULL, &id));
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_ingest_and_resolve_give_the_person),
        T(test_watch_gives_events_and_a_token),
        T(test_watch_of_damaged_events_is_an_error),
        T(test_profile_outlives_the_client),
        T(test_segment_questions_are_answered),
        T(test_saved_segments_are_answered),
        T(test_rows_of_an_export_are_read),
        T(test_questions_of_operators_are_answered),
        T(test_status_tells_of_nodes_and_their_replicas),
        T(test_nodes_and_their_tasks_are_shown),
        T(test_node_tasks_are_begun_and_cancelled),
        cmocka_unit_test(test_one_ids_read_back_as_they_are_printed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
