/* A cold node hands requests and entries to workers before its loop reads their rows. */
#include "node_rig.h"

static struct rig_node *const node = &rig.nodes[1];

static void hold_reading(void)
{
    node_board(node->core)->is_cold = true;
    node->holds[MAIL_READ_AHEAD] = true;
}

static void set_bookmark(uint32_t version)
{
    rig_send(1, 0, 0,
             (struct command){.type = COMMAND_BOOKMARK_SET,
                              .name = bytes_of_str("b"),
                              .content = bytes_of_str("x"),
                              .version = version});
}

static void return_job(struct mail *m)
{
    mails_push(&node->events[0], m);
    rig_run(100);
}

static void test_a_warm_node_reads_at_once(void **state)
{
    (void)state;
    rig_open(3, 1, 1);
    rig_write(1, 0);
    rig_send(1, 0, 0, (struct command){.type = COMMAND_STATS});
    rig_run(100);
    assert_int_equal(rig_answer().code, ERR_OK);
    assert_int_equal(rig_answer().code, ERR_OK);
    assert_int_equal(node->counts.made[MAIL_READ_AHEAD], 0);
}

static void test_reads_overtake_and_writes_keep_their_order(void **state)
{
    (void)state;
    rig_open(3, 1, 1);
    hold_reading();
    set_bookmark(0);
    rig_send(1, 0, 0, (struct command){.type = COMMAND_STATS});
    rig_run(100);
    node_board(node->core)->is_cold = false;
    set_bookmark(1);
    rig_run(100);
    struct mail *first = mails_pop(&node->held), *read = mails_pop(&node->held);
    return_job(mails_pop(&node->held));
    assert_int_equal(rig_answer().code, ERR_NOT_FOUND);
    return_job(read);
    assert_non_null(rig_answer().reply.stats);
    return_job(first);
    for (int i = 0; i < 2; i++) {
        struct rig_answer a = rig_answer();
        assert_int_equal(a.code, ERR_OK);
        assert_int_equal(a.reply.status, REPLY_OK);
    }
}

static void test_a_cold_follower_applies_on_a_worker(void **state)
{
    (void)state;
    rig_open(3, 3, 1);
    rig_reset_counts();
    node_board(node->core)->is_cold = node_board(rig.nodes[2].core)->is_cold = true;
    rig_write(1, 0);
    rig_run(2000);
    assert_int_equal(rig_answer().code, ERR_OK);
    assert_int_equal(node->counts.made[MAIL_READ_AHEAD], 1);
    assert_int_equal(node->counts.made[MAIL_APPLY], 0);
    assert_int_equal(rig.nodes[2].counts.made[MAIL_APPLY], 1);
    assert_int_equal(rig.nodes[3].counts.made[MAIL_APPLY], 0);
}

static void test_a_stop_waits_for_the_workers_and_refuses(void **state)
{
    (void)state;
    rig_open(3, 1, 1);
    hold_reading();
    rig_write(1, 0);
    rig_run(100);
    return_job(mail_new(MAIL_STOP));
    assert_false(node_is_drained(node->core, 0));
    rig_release(1);
    rig_run(100);
    assert_int_equal(rig_answer().code, ERR_SHUTDOWN);
    assert_true(node_is_drained(node->core, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_warm_node_reads_at_once, rig_close),
        cmocka_unit_test_teardown(test_reads_overtake_and_writes_keep_their_order, rig_close),
        cmocka_unit_test_teardown(test_a_cold_follower_applies_on_a_worker, rig_close),
        cmocka_unit_test_teardown(test_a_stop_waits_for_the_workers_and_refuses, rig_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
