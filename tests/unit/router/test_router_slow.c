/* The router core while a leader is slow. */
#include "fake_cluster.h"

#include <proto/lost_copy.h>

enum { STEP_MS = 100, RESENT_MS = 600, SLOW_MS = 2900, EVENTS = 26 };

static node_id leader;

/* The only shard has events that it does not answer yet. */
static void begin(unsigned n_replicas)
{
    fake_found(1, n_replicas, n_replicas);
    fake_start();
    leader = fake.shards[0].leader = fake.shards[0].asked;
    fake.shards[0].is_slow = true;
    for (int i = 0; i < EVENTS; i++) {
        char name = (char)('a' + i);
        struct named_identity id = {bytes_of_str("member"), bytes_of(&name, 1)};
        struct event_message e = {.message_id = id.value, .ids = &id, .n_ids = 1};
        fake_send(&(struct request){.type = REQUEST_INGEST, .event = &e}, 1);
    }
}

static void pass(msec_t ms)
{
    for (msec_t end = fake.now + ms; fake.now < end;) {
        fake.wake_ms = fake.now + STEP_MS;
        fake_wait();
    }
}

/* How many copies the shard gets. */
static size_t finish(void)
{
    fake.shards[0].is_slow = false;
    fake_settle();
    pass(RESENT_MS);
    assert_int_equal(fake.n_answers, EVENTS);
    assert_int_equal(fake.n_failed, 0);
    return fake.shards[0].n_commands[COMMAND_APPLY] - EVENTS;
}

static uint64_t moves(void)
{
    return metric_read(&router_figures(fake.router)->moves);
}

static void test_a_slow_leader_gets_few_copies_and_is_not_left(void **state)
{
    (void)state;
    begin(3);
    pass(SLOW_MS);
    assert_in_range(finish(), 0, 2);
    assert_int_equal(moves(), 0);
}

static void test_a_silent_leader_is_left_for_its_successor(void **state)
{
    (void)state;
    begin(3);
    pass(RESENT_MS);
    fake.shards[0].leader = leader % 3 + 1;
    assert_int_equal(finish(), 0);
    assert_int_equal(moves(), 1);
}

static void test_the_only_replica_gets_copies_after_its_connection_ended(void **state)
{
    (void)state;
    begin(1);
    pass(STEP_MS);
    router_on_link_ended(fake.router, leader);
    router_on_link_up(fake.router, leader);
    pass(RESENT_MS - STEP_MS);
    assert_int_equal(finish(), EVENTS);
}

static void answer_as_duplicate(shard_id shard, const struct command *c, struct reply *r)
{
    (void)shard;
    if (c->type == COMMAND_APPLY)
        r->status = REPLY_DUP;
}

static void expect_duplicate(uint32_t doubts)
{
    fake.on_command = answer_as_duplicate;
    (void)finish();
    assert_true(fake.last.duplicate);
    assert_int_equal(fake.last.doubts, doubts);
}

static void test_a_duplicate_after_a_change_of_leader_is_marked(void **state)
{
    (void)state;
    begin(3);
    pass(RESENT_MS);
    fake.shards[0].leader = leader % 3 + 1;
    expect_duplicate(LOST_COPY_BIT);
}

static void test_a_duplicate_is_marked_only_if_the_first_copy_has_no_reply(void **state)
{
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        begin(1);
        pass(STEP_MS);
        if (is_lost)
            buf_reset(&fake.mail);
        router_on_link_ended(fake.router, leader);
        router_on_link_up(fake.router, leader);
        pass(RESENT_MS - STEP_MS);
        expect_duplicate(is_lost ? LOST_COPY_BIT : 0);
        if (!is_lost)
            (void)fake_close(state);
    }
}

int main(void)
{
#define T(test) cmocka_unit_test_teardown(test, fake_close)
    const struct CMUnitTest tests[] = {
        T(test_a_slow_leader_gets_few_copies_and_is_not_left),
        T(test_a_silent_leader_is_left_for_its_successor),
        T(test_the_only_replica_gets_copies_after_its_connection_ended),
        T(test_a_duplicate_after_a_change_of_leader_is_marked),
        T(test_a_duplicate_is_marked_only_if_the_first_copy_has_no_reply),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
