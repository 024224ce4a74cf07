/* The real router core at a cluster that has no schema yet, or rules below RULES_SERVED. */
#include "fake_cluster.h"

#include <cluster/placement.h>
#include <cluster/rules.h>
#include <segment/catalogue.h>

#include <string.h>

enum { SHARDS = 2, IMPORT = 7, NOTICE_MS = 250 };

static const char NEEDS_UPGRADE[] = "has rules 24, which this release does not serve: run "
                                    "'oneidctl upgrade'";
static uint32_t swept_rows; /* the most that a sweep has asked for */
static size_t n_commands;   /* other than those that keep the catalogue */

/* Shard 0 always names an undo that is not over. */
static void on_command(shard_id shard, const struct command *c, struct reply *r)
{
    if (c->type == COMMAND_SWEEP) {
        swept_rows = c->limit > swept_rows ? c->limit : swept_rows;
        r->version = shard == 0 ? IMPORT : 0;
    } else if (c->type != COMMAND_SEGMENTS && c->type != COMMAND_SEGMENT_SYNC) {
        n_commands++;
    }
}

static void put_catalogue(struct catalogue *c)
{
    buf_reset(&fake.catalogue);
    catalogue_encode(c, &fake.catalogue);
    fake.shards[0].version = c->version;
    catalogue_drop(c);
}

/* Only at shard 0, and not through this router. */
static void switch_to(uint32_t rules)
{
    struct catalogue *c;
    assert_int_equal(catalogue_decode(buf_bytes(&fake.catalogue), NULL, NULL, &c, NULL), ERR_OK);
    c->rules = rules;
    c->version++;
    put_catalogue(c);
}

static void found(uint32_t rules)
{
    fake_found(SHARDS, 3, 3);
    fake.on_command = on_command;
    swept_rows = 0;
    n_commands = 0;
    switch_to(rules);
}

static void run_for(msec_t ms)
{
    for (msec_t end = fake.now + ms; fake.wake_ms <= end;)
        fake_wait();
}

static const struct response *count(bool stale_ok)
{
    return fake_ask((struct request){
        .type = REQUEST_COUNT, .expr = bytes_of_str("true"), .stale_ok = stale_ok});
}

static const struct response *ingest(const char *message_id)
{
    struct named_identity id = {bytes_of_str("member"), bytes_of_str("m1")};
    struct event_message e = {.message_id = bytes_of_str(message_id), .ids = &id, .n_ids = 1};
    return fake_ask((struct request){.type = REQUEST_INGEST, .event = &e});
}

static const struct response *begin_task(struct node_task_spec spec)
{
    struct buf change = {0};
    map_change_encode(&(struct map_change){.op = MAP_CHANGE_BEGIN, .request = spec}, &change);
    const struct response *r =
        fake_ask((struct request){.type = REQUEST_NODE_TASK, .change = buf_bytes(&change)});
    buf_free(&change);
    return r;
}

static void assert_refused(const struct response *r, enum error_code code, const char *part)
{
    char text[512] = "";
    assert_int_equal(r->code, code);
    assert_in_range(r->text.len, 1, sizeof text - 1);
    memcpy(text, r->text.data, r->text.len);
    assert_non_null(strstr(text, part));
}

static void test_older_rules_refuse_requests_and_leave_events_to_their_senders(void **state)
{
    (void)state;
    found(RULES_SERVED - 1);
    fake_start();
    assert_refused(count(false), ERR_CONFLICT, NEEDS_UPGRADE);
    assert_refused(count(true), ERR_CONFLICT, NEEDS_UPGRADE);
    assert_refused(fake_ask((struct request){.type = REQUEST_MEND}), ERR_CONFLICT, NEEDS_UPGRADE);
    assert_refused(ingest("a"), ERR_BUSY, NEEDS_UPGRADE);
    assert_int_equal(n_commands, 0);
}

static void test_a_cluster_with_older_rules_can_be_inspected(void **state)
{
    static const enum request_type TYPES[] = {REQUEST_STATUS, REQUEST_NODES,  REQUEST_PING,
                                              REQUEST_STATS,  REQUEST_SCHEMA, REQUEST_CHECK};
    (void)state;
    found(RULES_OLDEST);
    fake_start();
    for (size_t i = 0; i < sizeof TYPES / sizeof *TYPES; i++)
        assert_int_equal(fake_ask((struct request){.type = TYPES[i]})->code, ERR_OK);
    assert_int_equal(fake.shards[1].n_commands[COMMAND_CHECK], 1);
}

/* The fake nodes give no status. */
static void test_an_upgrade_passes_and_so_does_the_removal_of_a_node(void **state)
{
    (void)state;
    found(RULES_SERVED - 1);
    fake_start();
    assert_refused(fake_ask((struct request){.type = REQUEST_UPGRADE, .rules = RULES_NEWEST}),
                   ERR_CONFLICT, "node 1 does not answer");
    assert_refused(begin_task((struct node_task_spec){.kind = NODE_TASK_RESHAPE, .n_replicas = 1}),
                   ERR_CONFLICT, NEEDS_UPGRADE);
    assert_int_equal(begin_task((struct node_task_spec){.kind = NODE_TASK_REMOVE, .node = 1})->code,
                     ERR_OK);
    assert_int_equal(fake.shards[0].n_commands[COMMAND_MAP], 1);
}

static void test_the_routers_own_work_rests_until_the_switch(void **state)
{
    (void)state;
    found(RULES_SERVED - 1);
    fake_start();
    assert_int_equal(ingest("")->code, ERR_INVALID); /* for the list of refusals */
    run_for(60000);
    assert_int_equal(swept_rows, 0);
    assert_int_equal(n_commands, 0);
    assert_int_equal(fake.shards[1].version, fake.shards[0].version);

    switch_to(RULES_SERVED);
    run_for(2000);
    assert_true(swept_rows > 0);
    assert_true(fake.shards[0].n_commands[COMMAND_IMPORTS] > 0);
    assert_int_equal(fake.shards[0].n_commands[COMMAND_IGNORED_ADD], 1);
    assert_int_equal(fake.shards[1].version, fake.shards[0].version);
}

static void test_a_router_soon_notices_the_switch_of_another(void **state)
{
    (void)state;
    found(RULES_OLDEST);
    fake_start();
    switch_to(RULES_SERVED);
    run_for(NOTICE_MS);
    assert_int_equal(count(false)->count, SLOT_COUNT);
    assert_int_equal(ingest("a")->code, ERR_OK);
}

static void test_a_new_cluster_is_busy_until_its_first_schema(void **state)
{
    struct catalogue *first;
    (void)state;
    found(RULES_NEWEST);
    assert_int_equal(catalogue_decode(buf_bytes(&fake.catalogue), NULL, NULL, &first, NULL),
                     ERR_OK);
    put_catalogue(catalogue_new());
    fake.shards[1].version = fake.shards[0].version;
    fake_start();
    assert_refused(count(false), ERR_BUSY, "has not got the cluster's schema");
    assert_refused(ingest("a"), ERR_BUSY, "has not got the cluster's schema");
    put_catalogue(first);
    run_for(NOTICE_MS);
    assert_int_equal(count(false)->count, SLOT_COUNT);
}

static void fail_sweeps(shard_id shard, const struct command *c, struct reply *r)
{
    (void)shard;
    if (c->type == COMMAND_SWEEP)
        *r = (struct reply){.status = REPLY_ERROR, .error = ERR_NOT_LEADER};
}

static void test_without_a_catalogue_only_stale_reads_pass_until_they_learn_it(void **state)
{
    (void)state;
    found(RULES_SERVED - 1);
    fake.on_command = fail_sweeps;
    fake_start();
    assert_int_equal(count(false)->code, ERR_BUSY);
    assert_int_equal(count(true)->count, SLOT_COUNT);
    assert_refused(fake_ask((struct request){.type = REQUEST_COUNT,
                                             .expr = bytes_of_str("segment(vip)"),
                                             .stale_ok = true}),
                   ERR_CONFLICT, NEEDS_UPGRADE);
}

#define TEST(name) cmocka_unit_test_teardown(name, fake_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_older_rules_refuse_requests_and_leave_events_to_their_senders),
        TEST(test_a_cluster_with_older_rules_can_be_inspected),
        TEST(test_an_upgrade_passes_and_so_does_the_removal_of_a_node),
        TEST(test_the_routers_own_work_rests_until_the_switch),
        TEST(test_a_router_soon_notices_the_switch_of_another),
        TEST(test_a_new_cluster_is_busy_until_its_first_schema),
        TEST(test_without_a_catalogue_only_stale_reads_pass_until_they_learn_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
