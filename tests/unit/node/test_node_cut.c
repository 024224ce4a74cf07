/* Times that follow causes, at a node: the clocks of replies, and the times of entries. */
#include "node_rig.h"

#include <cluster/rules.h>

static const struct command WRITE = {.type = COMMAND_WATCH_STOP, .name = {(const uint8_t *)"x", 1}};
static const struct command READ = {.type = COMMAND_PING};

static node_id holder(size_t i)
{
    return rig.slots.shards[0].holders[i].node;
}

static const struct machine *machine_at(size_t i)
{
    return rig.nodes[holder(i)].states[0]->machine;
}

static struct rig_answer ask(node_id node, uint16_t flags, struct command c, msec_t clock_ms)
{
    rig_send_with_clock(node, 0, flags, c, clock_ms);
    rig_run(0);
    return rig_answer();
}

static void test_an_entry_is_not_before_its_cause(void **state)
{
    (void)state;
    rig_open(1, 3, 1);
    msec_t now = ask(holder(0), 0, WRITE, 1).clock_ms;
    assert_int_equal(now, board_time_ms(node_board(rig.nodes[holder(0)].core), rig.now));
    assert_int_equal(ask(holder(0), 0, WRITE, now + 5000).clock_ms, now + 5000);
    assert_int_equal(ask(holder(0), 0, WRITE, now).clock_ms, now + 5000);
    assert_int_equal(ask(holder(0), 0, READ, 0).clock_ms, now + 5000);
    rig_run(500);
    assert_int_equal(machine_clock(machine_at(1)), now + 5000);
    assert_int_equal(ask(holder(1), ENVELOPE_STALE_OK, READ, 0).clock_ms, now + 5000);
}

static void test_a_cause_of_the_next_day_begins_it_in_the_same_entry(void **state)
{
    (void)state;
    rig_open(1, 3, 1);
    const struct state *s = rig.nodes[holder(0)].states[0];
    int32_t today = machine_today(s->machine);
    uint64_t applied = s->applied;
    rig.nodes[holder(0)].holds[MAIL_APPLY] = true;
    (void)ask(holder(0), 0, WRITE, machine_clock(s->machine) + MSEC_PER_DAY);
    rig_release(holder(0));
    assert_int_equal(s->applied, applied + 1);
    assert_int_equal(machine_today(s->machine), today + 1);
}

/* Queries see the entry as soon as the worker has published it. */
static void test_the_clock_rises_before_a_worker_applies(void **state)
{
    (void)state;
    rig_open(1, 3, 1);
    struct rig_node *leader = &rig.nodes[holder(0)];
    msec_t cause = machine_clock(machine_at(0)) + MSEC_PER_DAY;
    leader->holds[MAIL_APPLY] = true;
    assert_int_equal(ask(holder(0), 0, WRITE, cause).code, ERR_NOT_FOUND);
    assert_non_null(leader->held.first);
    assert_int_equal(node_board(leader->core)->shards[0].clock_ms, cause);
    rig_release(holder(0));
    assert_int_equal(rig_answer().clock_ms, cause);
}

static void test_a_write_without_a_clock_only_learns_it(void **state)
{
    (void)state;
    rig_open(1, 3, 1);
    const struct state *s = rig.nodes[holder(0)].states[0];
    uint64_t applied = s->applied;
    struct rig_answer a = ask(holder(0), 0, WRITE, 0);
    assert_int_equal(a.reply.error, ERR_BUSY);
    assert_int_equal(a.clock_ms, machine_clock(s->machine));
    assert_int_equal(ask(holder(0), 0, WRITE, INT64_MAX).code, ERR_MALFORMED);
    assert_int_equal(ask(holder(0), 0, WRITE, -1).code, ERR_MALFORMED);
    assert_int_equal(s->applied, applied);
    assert_int_equal(ask(holder(0), 0, WRITE, a.clock_ms).reply.status, REPLY_OK);
}

static msec_t time_at(size_t i)
{
    return board_time_ms(node_board(rig.nodes[holder(i)].core), rig.now);
}

static void test_a_write_waits_until_its_node_knows_the_time(void **state)
{
    (void)state;
    rig_open_without_time();
    assert_int_equal(time_at(0), 0);
    assert_int_equal(ask(holder(0), 0, WRITE, 1).code, ERR_NOT_FOUND);
    rig.loses_hello_replies = false;
    rig_run(200);
    struct rig_answer a = rig_answer();
    assert_int_equal(a.code, ERR_OK);
    assert_in_range(time_at(0) - a.clock_ms, 0, 200);
}

static void test_without_the_time_only_the_first_writes_wait(void **state)
{
    (void)state;
    rig_open_without_time();
    rig_send_with_clock(holder(0), 0, 0, WRITE, 7);
    rig_run(900);
    assert_int_equal(rig_answer().code, ERR_NOT_FOUND);
    rig_run(200);
    assert_int_equal(rig_answer().clock_ms, 7);
    assert_int_equal(ask(holder(0), 0, WRITE, 8).clock_ms, 8);
}

static void test_hellos_that_have_waited_turn_no_time_back(void **state)
{
    (void)state;
    rig_open(1, 3, 1);
    msec_t ahead = time_at(0) - rig.now;
    for (msec_t stall = 1500; stall < 4000; stall += 370) {
        rig.nodes[holder(0)].is_stalled[0] = true;
        rig_run(stall);
        rig.nodes[holder(0)].is_stalled[0] = false;
        rig_run(0);
        assert_int_equal(time_at(0) - rig.now, ahead);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_an_entry_is_not_before_its_cause, rig_close),
        cmocka_unit_test_teardown(test_a_cause_of_the_next_day_begins_it_in_the_same_entry,
                                  rig_close),
        cmocka_unit_test_teardown(test_the_clock_rises_before_a_worker_applies, rig_close),
        cmocka_unit_test_teardown(test_a_write_without_a_clock_only_learns_it, rig_close),
        cmocka_unit_test_teardown(test_a_write_waits_until_its_node_knows_the_time, rig_close),
        cmocka_unit_test_teardown(test_without_the_time_only_the_first_writes_wait, rig_close),
        cmocka_unit_test_teardown(test_hellos_that_have_waited_turn_no_time_back, rig_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
