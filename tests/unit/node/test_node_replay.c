/* A replica that wins an election while it replays its log. */
#include "node_rig.h"

enum { MIB = 1 << 20, BACKLOG_WRITES = 100, ELECTION_MS = 3000 };

static const struct node_limits LIMITS = {.memtable = 64 << 20,
                                          .ration = 64 << 20,
                                          .log_keep = 64 << 20,
                                          .entry_cache = MIB,
                                          .turn = 100};

static bool leads(node_id node)
{
    return node_board(rig.nodes[node].core)->shards[0].is_leader;
}

static enum error_code write_at(node_id node)
{
    rig_write(node, 0);
    rig_run(100);
    return rig_answer().code;
}

/* A slow entry at a held worker lets a follower's backlog grow. Node 3 misses the last write, so
 * only node 2 can win when node 1 falls silent. */
static void elect_a_replaying_replica(bool does_other_replay)
{
    rig_open_with_limits(1, 3, LIMITS);
    rig.nodes[2].holds[MAIL_APPLY] = true;
    rig.nodes[3].holds[MAIL_APPLY] = does_other_replay;
    rig_send(1, 0, 0, (struct command){.type = COMMAND_DAY, .today = 1});
    rig_run(100);
    assert_int_equal(rig_answer().code, ERR_OK);
    for (int i = 0; i <= BACKLOG_WRITES; i++) {
        rig.nodes[3].is_cut_off = i == BACKLOG_WRITES;
        assert_int_equal(write_at(1), ERR_OK);
    }
    rig.nodes[1].is_cut_off = true;
    rig.nodes[3].is_cut_off = false;
    rig_run(ELECTION_MS);
    assert_int_equal(node_board(rig.nodes[2].core)->shards[0].metrics.elections, 1);
}

static void test_it_hands_over_to_a_voter_that_is_ready(void **state)
{
    (void)state;
    elect_a_replaying_replica(false);
    assert_true(leads(3));
    assert_int_equal(write_at(3), ERR_OK);
}

static void test_it_hands_over_when_the_other_replay_ends_first(void **state)
{
    (void)state;
    elect_a_replaying_replica(true);
    assert_true(leads(2));
    rig_release(3);
    rig_run(500);
    assert_true(leads(3));
    assert_int_equal(write_at(3), ERR_OK);
}

static void test_it_answers_when_its_own_replay_ends_first(void **state)
{
    (void)state;
    elect_a_replaying_replica(true);
    assert_int_equal(write_at(2), ERR_NOT_FOUND);
    rig_release(2);
    rig_run(500);
    assert_int_equal(rig_answer().code, ERR_OK);
    assert_true(leads(2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_it_hands_over_to_a_voter_that_is_ready, rig_close),
        cmocka_unit_test_teardown(test_it_hands_over_when_the_other_replay_ends_first, rig_close),
        cmocka_unit_test_teardown(test_it_answers_when_its_own_replay_ends_first, rig_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
