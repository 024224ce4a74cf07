/* Leases in the node's core. Node 1 leads the only shard. */
#include "node_rig.h"

static const struct command STATS = {.type = COMMAND_STATS};

static void open_with_leases(void)
{
    rig_open(1, 3, 1);
    rig.config->has_leases = true;
    rig_write(1, 0);
    rig_run(100);
    assert_int_equal(rig_answer().code, ERR_OK);
}

static enum error_code read_once(void)
{
    rig_send(1, 0, 0, STATS);
    rig_run(0);
    return rig_answer().code;
}

static uint64_t lease_reads(void)
{
    return metric_read(&node_board(rig.nodes[1].core)->shards[0].metrics.lease_reads);
}

/* Returns the messages that the followers get during 200 reads in two seconds. */
static unsigned read_steadily(void)
{
    assert_int_equal(read_once(), ERR_OK);
    rig_reset_counts();
    for (int i = 0; i < 200; i++) {
        rig_run(10);
        assert_int_equal(read_once(), ERR_OK);
    }
    return rig.nodes[2].counts.bundles + rig.nodes[3].counts.bundles;
}

static void test_steady_reads_cost_only_heartbeats(void **state)
{
    (void)state;
    open_with_leases();
    assert_in_range(read_steadily(), 2 * 19, 2 * 22);
    assert_in_range(lease_reads(), 200, 201);
    rig_run(1000);
    assert_int_equal(metric_read(&node_board(rig.nodes[1].core)->shards[0].metrics.is_quiet), 1);
}

static void test_a_lease_ends_while_the_machine_is_suspended(void **state)
{
    (void)state;
    open_with_leases();
    (void)read_steadily();
    rig.nodes[1].is_cut_off = true;
    assert_int_equal(read_once(), ERR_OK);
    rig.nodes[1].asleep_ms = 200;
    assert_int_equal(read_once(), ERR_NOT_FOUND);
}

/* The replica's own clock stands still meanwhile. */
static void test_a_lease_ends_while_the_shard_is_quiet(void **state)
{
    (void)state;
    open_with_leases();
    (void)read_steadily();
    rig_run(5000);
    rig.nodes[1].is_cut_off = true;
    assert_int_equal(read_once(), ERR_NOT_FOUND);
}

static void test_a_dead_leader_is_replaced_when_its_lease_is_over(void **state)
{
    (void)state;
    open_with_leases();
    (void)read_steadily();
    rig.nodes[1].is_cut_off = true;
    for (node_id id = 2; id <= 3; id++) {
        struct mail *m = mail_new(MAIL_LINK_ENDED);
        m->node = 1;
        mails_push(&rig.nodes[id].events[0], m);
    }
    const struct board_shard *next = &node_board(rig.nodes[2].core)->shards[0];
    msec_t lost_ms = rig.now;
    for (; read_once() == ERR_OK; rig_run(1))
        assert_false(next->is_leader);
    rig_run(lost_ms + 250 - rig.now);
    assert_true(next->is_leader);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_steady_reads_cost_only_heartbeats, rig_close),
        cmocka_unit_test_teardown(test_a_lease_ends_while_the_machine_is_suspended, rig_close),
        cmocka_unit_test_teardown(test_a_lease_ends_while_the_shard_is_quiet, rig_close),
        cmocka_unit_test_teardown(test_a_dead_leader_is_replaced_when_its_lease_is_over, rig_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
