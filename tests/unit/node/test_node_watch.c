/* Watches at a node: who answers their reads, and the minutes that a leader logs for them. */
#include "node_rig.h"

#include <segment/catalogue.h>
#include <state/state.h>

enum { MINUTE_MS = 60000 };

static void run_command(enum command_type type, const char *expr)
{
    uint64_t version = rig.nodes[1].states[0]->catalogue->version;
    rig_send(1, 0, 0,
             (struct command){.type = type,
                              .name = bytes_of_str("left"),
                              .expr = bytes_of_str(expr),
                              .catalogue = version});
    rig_run(100);
    assert_int_equal(rig_answer().reply.status, REPLY_OK);
}

static uint64_t entries_in_three_minutes(void)
{
    uint64_t before = rig_status(2, 0).applied;
    rig_run((msec_t)3 * MINUTE_MS);
    return rig_status(2, 0).applied - before;
}

static void test_an_idle_leader_logs_the_minutes_that_a_watch_reads(void **state)
{
    (void)state;
    rig_open_with_rules(1, 3, 1, RULES_NEWEST);
    run_command(COMMAND_SEGMENT_DEFINE, "last(order) < 1d ago");
    run_command(COMMAND_WATCH_START, NULL);
    rig_run(5000);
    assert_int_equal(entries_in_three_minutes(), 0);
    run_command(COMMAND_SEGMENT_DEFINE, "last(order) < 1h ago");
    rig_run(5000);
    assert_int_equal(entries_in_three_minutes(), 3);
    assert_in_range(machine_clock(rig.nodes[2].states[0]->machine) % MINUTE_MS, 0, 500);
    run_command(COMMAND_WATCH_STOP, NULL);
    rig_run(5000);
    assert_int_equal(entries_in_three_minutes(), 0);
}

/* True: the node has passed it on to the thread that reads journals. */
static bool takes_read(node_id node, enum error_code refusal)
{
    rig_reset_counts();
    rig_send(node, 0, 0, (struct command){.type = COMMAND_WATCH_READ, .name = bytes_of_str("x")});
    rig_run(0);
    bool is_taken = rig.nodes[node].counts.made[MAIL_WATCH] == 1;
    if (!is_taken)
        assert_int_equal(rig_answer().code, refusal);
    return is_taken;
}

static void test_only_a_leader_with_its_whole_log_reads_journals(void **state)
{
    (void)state;
    rig_open_with_rules(1, 3, 1, RULES_NEWEST);
    assert_true(takes_read(1, ERR_OK));
    assert_false(takes_read(2, ERR_NOT_LEADER));
    rig.nodes[2].holds[MAIL_APPLY] = rig.nodes[3].holds[MAIL_APPLY] = true;
    rig_send_with_clock(1, 0, 0,
                        (struct command){.type = COMMAND_WATCH_STOP, .name = bytes_of_str("x")},
                        machine_clock(rig.nodes[1].states[0]->machine) + MSEC_PER_DAY);
    rig_run(100);
    assert_int_equal(rig_answer().code, ERR_OK);
    rig.nodes[1].is_cut_off = true;
    rig_run(5000);
    node_id heir = node_board(rig.nodes[2].core)->shards[0].is_leader ? 2 : 3;
    assert_false(takes_read(heir, ERR_BUSY));
    rig_release(heir);
    assert_true(takes_read(heir, ERR_OK));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_an_idle_leader_logs_the_minutes_that_a_watch_reads,
                                  rig_close),
        cmocka_unit_test_teardown(test_only_a_leader_with_its_whole_log_reads_journals, rig_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
