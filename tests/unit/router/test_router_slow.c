/* The router core while a leader is slow. */
#include "fake_cluster.h"

enum { STEP_MS = 100, RESENT_MS = 600, LEFT_MS = 1000 };

static node_id leader;

/* The only shard has one event that it does not answer yet. */
static void begin(unsigned n_replicas)
{
    struct named_identity id = {bytes_of_str("member"), bytes_of_str("m1")};
    struct event_message e = {.message_id = id.value, .ids = &id, .n_ids = 1};
    fake_found(1, n_replicas, n_replicas);
    fake_start();
    leader = fake.shards[0].asked;
    fake.shards[0].is_slow = true;
    fake_send(&(struct request){.type = REQUEST_INGEST, .event = &e}, 1);
}

static void pass(msec_t ms)
{
    for (msec_t end = fake.now + ms; fake.now < end;) {
        fake.wake_ms = fake.now + STEP_MS;
        fake_wait();
    }
}

/* How often the shard gets the event. */
static size_t finish(void)
{
    fake.shards[0].is_slow = false;
    fake_settle();
    pass(LEFT_MS);
    assert_int_equal(fake.n_answers, 1);
    assert_int_equal(fake.n_failed, 0);
    return fake.shards[0].n_commands[COMMAND_APPLY];
}

static uint64_t moves(void)
{
    return metric_read(&router_figures(fake.router)->moves);
}

static void test_a_slow_leader_gets_no_copies_and_is_not_left(void **state)
{
    (void)state;
    begin(3);
    pass(RESENT_MS);
    assert_int_equal(finish(), 1);
    assert_int_equal(moves(), 0);
}

static void test_a_silent_leader_is_left(void **state)
{
    (void)state;
    begin(3);
    pass(LEFT_MS);
    assert_int_equal(moves(), 1);
    assert_true(finish() > 1);
}

static void test_the_only_replica_gets_a_copy_after_its_connection_ended(void **state)
{
    (void)state;
    begin(1);
    pass(STEP_MS);
    router_on_link_ended(fake.router, leader);
    router_on_link_up(fake.router, leader);
    pass(RESENT_MS - STEP_MS);
    assert_int_equal(finish(), 2);
}

int main(void)
{
#define T(test) cmocka_unit_test_teardown(test, fake_close)
    const struct CMUnitTest tests[] = {
        T(test_a_slow_leader_gets_no_copies_and_is_not_left),
        T(test_a_silent_leader_is_left),
        T(test_the_only_replica_gets_a_copy_after_its_connection_ended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
