/* When shards fold, and how a scrub waits for that. Erasures, runs and readers are the test's. */
#include "node_rig.h"

#include <store/packing.h>

static struct rig_node *const node = &rig.nodes[1];
static const struct machine *erased;
static bool wants_fold, is_fold_overdue, wants_packing;
static enum store_packing packing; /* of the last fold */
static const struct state *refilling;
static unsigned stale_saves; /* so many more leave stale row files */

uint64_t __wrap_machine_erasures(const struct machine *m);
bool __wrap_store_wants_fold(const struct store *s);
bool __wrap_index_has_stale_files(const struct index *ix);
bool __wrap_store_is_fold_overdue(const struct store *s);
bool __wrap_state_is_refilling(const struct state *s);
bool __wrap_store_wants_packing(const struct store *s);
void __wrap_store_set_packing(struct store *s, enum store_packing chosen);

bool __wrap_store_wants_packing(const struct store *s)
{
    (void)s;
    return wants_packing;
}

void __wrap_store_set_packing(struct store *s, enum store_packing chosen)
{
    (void)s;
    packing = chosen;
}

bool __wrap_store_is_fold_overdue(const struct store *s)
{
    (void)s;
    return is_fold_overdue;
}

bool __wrap_state_is_refilling(const struct state *s)
{
    return s == refilling;
}

bool __wrap_index_has_stale_files(const struct index *ix)
{
    (void)ix;
    return stale_saves > 0 && stale_saves--;
}

uint64_t __wrap_machine_erasures(const struct machine *m)
{
    return m == erased;
}

bool __wrap_store_wants_fold(const struct store *s)
{
    (void)s;
    return wants_fold;
}

static void open_node(void)
{
    erased = NULL;
    refilling = NULL;
    wants_fold = is_fold_overdue = wants_packing = false;
    rig_open(6, 1, 1);
}

static void erase(enum mail_kind failing, enum error_code code)
{
    open_node();
    erased = node->states[3]->machine;
    node->states[3]->erased_at = node->states[3]->applied;
    node->results[failing] = code;
    rig_run(3000);
    assert_int_equal(node->counts.made[MAIL_FOLD], 1);
    assert_int_equal(rig_status(1, 3).scrubbed, 0);
}

static void end_failures(msec_t ms)
{
    node->results[MAIL_FOLD] = node->results[MAIL_RETIRE] = ERR_OK;
    rig_run(ms);
    assert_int_equal(rig_status(1, 3).scrubbed, 1);
}

static void test_scrub_waits_for_readers_without_a_turn(void **state)
{
    (void)state;
    erase(MAIL_RETIRE, ERR_BUSY);
    assert_false(node_board(node->core)->pace.is_taken || node_board(node->core)->folds.n > 0);
    rig_write(1, 3);
    rig_run(61000);
    end_failures(2000);
    assert_int_equal(node->counts.made[MAIL_FOLD], 1);
}

static void test_urgent_scrub_claims_the_files_until_they_are_gone(void **state)
{
    (void)state;
    erase(MAIL_RETIRE, ERR_BUSY);
    assert_false(node->states[3]->is_file_claimed);
    rig.now += (msec_t)rig.config->scrub_seconds * 1000 / 2;
    rig_run(1000);
    assert_true(node->states[3]->is_file_claimed);
    end_failures(2000);
    assert_false(node->states[3]->is_file_claimed);
}

static void test_scrub_is_late_and_goes_on_after_a_failed_fold(void **state)
{
    (void)state;
    erase(MAIL_FOLD, ERR_DISK_FULL);
    assert_true(rig_status(1, 3).is_scrub_late);
    end_failures(50000);
}

static bool is_late_without_saved_index(enum error_code code)
{
    open_node();
    erased = node->states[3]->machine;
    node->states[3]->erased_at = node->states[3]->applied;
    node->index_code = code;
    rig_run(3000);
    assert_int_equal(rig_status(1, 3).scrubbed, 0);
    const bool is_late = rig_status(1, 3).is_scrub_late;
    node->index_code = ERR_OK;
    end_failures(50000);
    return is_late;
}

static void test_scrub_is_late_after_a_failed_save_of_the_index(void **state)
{
    (void)state;
    assert_true(is_late_without_saved_index(ERR_DISK_FULL));
}

static void test_scrub_waits_for_an_index_that_is_being_rebuilt(void **state)
{
    (void)state;
    assert_false(is_late_without_saved_index(ERR_BUSY));
}

static void test_scrub_saves_the_index_until_no_row_file_is_stale(void **state)
{
    (void)state;
    open_node();
    erased = node->states[3]->machine;
    node->states[3]->erased_at = node->states[3]->applied;
    stale_saves = 5;
    rig_run(5000);
    assert_int_equal(rig_status(1, 3).scrubbed, 1);
    assert_true(stale_saves == 0 && node->counts.made[MAIL_CHECKPOINT] > 5);
}

static void test_stop_does_not_wait_for_readers(void **state)
{
    (void)state;
    erase(MAIL_RETIRE, ERR_BUSY);
    mails_push(&node->events[0], mail_new(MAIL_STOP));
    rig_run(100);
    assert_true(node_is_drained(node->core, 0));
}

static void test_failed_folds_pause_and_leave_the_turn_to_all_shards(void **state)
{
    (void)state;
    open_node();
    wants_fold = true;
    node->results[MAIL_FOLD] = ERR_DISK_FULL;
    rig_run(50000);
    assert_int_equal(node->counts.made[MAIL_FOLD], 2);
    rig_run(50000);
    assert_int_equal(node->counts.made[MAIL_FOLD], 4);
}

static void test_a_second_shard_folds_once_the_shell_has_found_room(void **state)
{
    (void)state;
    open_node();
    struct board *board = node_board(node->core);
    board->n_loops = 8;
    wants_fold = node->holds[MAIL_FOLD] = true;
    rig_run(3000);
    assert_int_equal(node->counts.made[MAIL_FOLD], 1);
    board_put_fold_room(board, (struct folds_need){1, 1});
    rig_run(3000);
    assert_int_equal(node->counts.made[MAIL_FOLD], 2);
    wants_fold = false;
    rig_release(1);
    rig_run(3000);
    assert_int_equal(board->folds.n, 0);
}

static void test_a_fold_begins_while_checkpoints_fail(void **state)
{
    (void)state;
    open_node();
    node->results[MAIL_CHECKPOINT] = node->results[MAIL_FOLD] = ERR_DISK_FULL;
    rig_write(1, 0);
    rig_write(1, 3);
    rig_run(61000);
    assert_true(node->counts.made[MAIL_CHECKPOINT] > 2);
    wants_fold = true;
    rig_run(3000);
    assert_int_equal(node->counts.made[MAIL_FOLD], 2);
}

/* Whether the next step of the fold yields. It comes back unfinished. */
static bool next_step_yields(void)
{
    struct mail *step = mails_pop(&node->held);
    assert_int_equal(step->kind, MAIL_FOLD);
    mails_push(&node->events[0], step);
    rig_run(0);
    return node->held.first->yields;
}

static void test_a_scrub_yields_until_it_is_urgent_or_a_fold_is_overdue(void **state)
{
    (void)state;
    open_node();
    erased = node->states[3]->machine;
    node->states[3]->erased_at = node->states[3]->applied;
    node->holds[MAIL_FOLD] = true;
    rig_run(5000);
    assert_true(next_step_yields());
    is_fold_overdue = true;
    assert_false(next_step_yields());
    is_fold_overdue = false;
    rig_run(2000);
    assert_true(next_step_yields());
    rig.now += (msec_t)rig.config->scrub_seconds * 1000 / 2;
    assert_false(next_step_yields());
}

/* Its steps in a second, of which each reports a millisecond of work. */
static unsigned count_refill_steps(bool are_requests_late)
{
    rig_reset_counts();
    for (int ms = 0; ms < 1000; ms++) {
        board_hear_waits(node_board(node->core), (struct yield_count){1, are_requests_late},
                         rig.now);
        rig_run(1);
        rig_pass(1, MAIL_APPLY);
    }
    return node->counts.made[MAIL_APPLY];
}

static void test_a_refill_rests_while_requests_are_late(void **state)
{
    (void)state;
    open_node();
    refilling = node->states[3];
    node->work_us = 1000;
    node->holds[MAIL_APPLY] = true;
    rig_run(3000);
    assert_int_equal(count_refill_steps(false), 1000);
    (void)count_refill_steps(true);
    assert_int_equal(count_refill_steps(true), 250);
}

/* A copy for the missing replica would rest too. */
static void test_a_refilling_shard_does_not_yield_while_it_lacks_a_replica(void **state)
{
    (void)state;
    erased = NULL;
    refilling = NULL;
    wants_fold = is_fold_overdue = false;
    rig_open(1, 3, 1);
    refilling = node->states[0];
    node->work_us = 1000;
    node->holds[MAIL_APPLY] = true;
    rig_run(3000);
    (void)count_refill_steps(true);
    assert_int_equal(count_refill_steps(true), 250);
    rig.nodes[3].is_cut_off = true;
    for (int second = 0; second < 7; second++)
        (void)count_refill_steps(true);
    assert_int_equal(count_refill_steps(true), 1000);
}

static void begin_fold(uint32_t rules, bool has_plain_files)
{
    erased = NULL;
    wants_fold = is_fold_overdue = wants_packing = false;
    rig_open_with_rules(1, 1, 1, rules);
    wants_fold = true;
    wants_packing = has_plain_files;
    packing = STORE_PACK_ANY;
    rig_write(1, 0);
    rig_run(1000);
    wants_fold = false;
}

static void test_folds_leave_rows_plain_until_the_shard_is_quiet(void **state)
{
    (void)state;
    begin_fold(25, true);
    assert_int_equal(packing, STORE_PACK_RESTED);
    rig_run(15000);
    assert_int_equal(packing, STORE_PACK_ANY);
}

static void test_folds_begin_no_packing_before_the_switch(void **state)
{
    (void)state;
    begin_fold(24, true);
    assert_int_equal(packing, STORE_PACK_NONE);
}

static void test_fold_of_packed_files_leaves_no_row_plain(void **state)
{
    (void)state;
    begin_fold(25, false);
    assert_int_equal(packing, STORE_PACK_LARGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_scrub_waits_for_readers_without_a_turn, rig_close),
        cmocka_unit_test_teardown(test_urgent_scrub_claims_the_files_until_they_are_gone,
                                  rig_close),
        cmocka_unit_test_teardown(test_scrub_is_late_and_goes_on_after_a_failed_fold, rig_close),
        cmocka_unit_test_teardown(test_scrub_is_late_after_a_failed_save_of_the_index, rig_close),
        cmocka_unit_test_teardown(test_scrub_waits_for_an_index_that_is_being_rebuilt, rig_close),
        cmocka_unit_test_teardown(test_scrub_saves_the_index_until_no_row_file_is_stale, rig_close),
        cmocka_unit_test_teardown(test_stop_does_not_wait_for_readers, rig_close),
        cmocka_unit_test_teardown(test_failed_folds_pause_and_leave_the_turn_to_all_shards,
                                  rig_close),
        cmocka_unit_test_teardown(test_a_fold_begins_while_checkpoints_fail, rig_close),
        cmocka_unit_test_teardown(test_a_scrub_yields_until_it_is_urgent_or_a_fold_is_overdue,
                                  rig_close),
        cmocka_unit_test_teardown(test_a_refill_rests_while_requests_are_late, rig_close),
        cmocka_unit_test_teardown(test_a_refilling_shard_does_not_yield_while_it_lacks_a_replica,
                                  rig_close),
        cmocka_unit_test_teardown(test_a_second_shard_folds_once_the_shell_has_found_room,
                                  rig_close),
        cmocka_unit_test_teardown(test_folds_leave_rows_plain_until_the_shard_is_quiet, rig_close),
        cmocka_unit_test_teardown(test_folds_begin_no_packing_before_the_switch, rig_close),
        cmocka_unit_test_teardown(test_fold_of_packed_files_leaves_no_row_plain, rig_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
