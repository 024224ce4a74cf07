/* A scrub whose old file still has readers. Erasures and readers are the test's. */
#include "node_rig.h"

static struct rig_node *const node = &rig.nodes[1];
static const struct machine *erased;

uint64_t __wrap_machine_erasures(const struct machine *m);
bool __wrap_store_has_readers(struct store *s);

uint64_t __wrap_machine_erasures(const struct machine *m)
{
    return m == erased;
}

bool __wrap_store_has_readers(struct store *s)
{
    (void)s;
    return node->results[MAIL_FINISH_REWRITE] == ERR_BUSY;
}

static void erase_beside_a_reader(void)
{
    erased = NULL;
    rig_open(6, 1, 1);
    erased = node->states[3]->machine;
    node->states[3]->erased_at = node->states[3]->applied;
    node->results[MAIL_FINISH_REWRITE] = ERR_BUSY;
    rig_run(10000);
    assert_int_equal(node->counts.made[MAIL_REWRITE], 1);
    assert_int_equal(node->counts.made[MAIL_FINISH_REWRITE], 1);
}

static void end_reader(void)
{
    assert_int_equal(rig_status(1, 3).scrubbed, 0);
    node->results[MAIL_FINISH_REWRITE] = ERR_OK;
    rig_run(2000);
    assert_int_equal(rig_status(1, 3).scrubbed, 1);
}

static void test_waiting_scrub_takes_no_turn_and_only_follows_checkpoints(void **state)
{
    (void)state;
    erase_beside_a_reader();
    assert_false(node_board(node->core)->pace.is_taken);
    rig_write(1, 3);
    rig_run(61000);
    assert_int_equal(node->counts.made[MAIL_REWRITE], 2);
    end_reader();
}

static void test_urgent_scrub_claims_the_file_until_it_is_replaced(void **state)
{
    (void)state;
    erase_beside_a_reader();
    assert_false(node->states[3]->is_file_claimed);
    rig.now += (msec_t)rig.config->scrub_seconds * 1000 / 2;
    rig_run(100);
    assert_true(node->states[3]->is_file_claimed);
    end_reader();
    assert_false(node->states[3]->is_file_claimed);
}

static void test_stop_cancels_the_rewrite(void **state)
{
    (void)state;
    erase_beside_a_reader();
    mails_push(&node->events[0], mail_new(MAIL_STOP));
    rig_run(100);
    assert_int_equal(node->counts.made[MAIL_CANCEL_REWRITE], 1);
    assert_true(node_is_drained(node->core, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_waiting_scrub_takes_no_turn_and_only_follows_checkpoints,
                                  rig_close),
        cmocka_unit_test_teardown(test_urgent_scrub_claims_the_file_until_it_is_replaced,
                                  rig_close),
        cmocka_unit_test_teardown(test_stop_cancels_the_rewrite, rig_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
