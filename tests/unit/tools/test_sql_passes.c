/* The parts of a SQL feed's passes that need no database: states, brake, cursor and sorting. */
#include "brake.h"
#include "cursor.h"
#include "runs.h"
#include "tracker.h"

#include <base/order.h>
#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { TODAY = 20000, OVERLAP_MS = 300000 };
#define NOON_MS (INT64_C(20000) * MSEC_PER_DAY + MSEC_PER_DAY / 2)

enum { FILE_HASH = 7, OTHER_HASH = 8 };

static void test_stored_progress_gives_its_state(void **state)
{
    static const struct {
        uint64_t judged, passed;
        bool is_edited, has_rows;
        enum query_stage stage;
    } CASES[] = {{0, 0, false, false, STAGE_LOADS},
                 {FILE_HASH, 0, false, true, STAGE_LOADS},
                 {OTHER_HASH, OTHER_HASH, false, false, STAGE_LOADS},
                 {OTHER_HASH, 0, false, true, STAGE_EDITED},
                 {OTHER_HASH, OTHER_HASH, false, true, STAGE_EDITED},
                 {0, FILE_HASH, true, true, STAGE_EDITED}, /* an edit was taken back */
                 {FILE_HASH, OTHER_HASH, true, true, STAGE_CORRECTS},
                 {FILE_HASH, FILE_HASH, true, true, STAGE_CORRECTS},
                 {FILE_HASH, FILE_HASH, false, true, STAGE_FOLLOWS}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        Oneid__Feed__QueryProgress p = {.judged_file = CASES[i].judged,
                                        .passed_file = CASES[i].passed,
                                        .is_edited = CASES[i].is_edited,
                                        .since_ms = 1};
        const struct query_state s = state_resume(&p, FILE_HASH, CASES[i].has_rows);
        assert_int_equal(s.stage, CASES[i].stage);
        assert_int_equal(state_needs_pass(s), s.stage != STAGE_FOLLOWS);
        assert_int_equal(p.since_ms, CASES[i].judged == FILE_HASH);
    }
}

/* A crash may come after any move. The next copy must neither lose a wish, nor judge a part of the
 * marks, nor send for a file that the brake has not let pass. */
static void test_no_walk_of_moves_loses_a_duty_in_a_crash(void **state)
{
    struct rng rng = rng_of_seed(1);
    bool has_seen[STAGES][PASSES] = {0};
    size_t n_seen = 0;
    (void)state;
    for (int walk = 0; walk < 500; walk++) {
        Oneid__Feed__QueryProgress p = {0};
        struct query_state s = state_resume(&p, FILE_HASH, walk % 2);
        bool is_approved = walk % 2 == 0, is_wished = false, is_served = false;
        for (int step = 0; step < 60; step++) {
            const enum query_move move = (enum query_move)rng_below(&rng, MOVES);
            if (!state_allows(s, move))
                continue;
            state_move(&s, move, &p, FILE_HASH);
            is_approved |= move == MOVE_APPROVE;
            is_served = move == MOVE_BEGIN || (is_served && move != MOVE_WISH && move != MOVE_FAIL);
            is_wished = move == MOVE_WISH || (is_wished && (state_is_passing(s) || !is_served));
            n_seen += !has_seen[s.stage][s.pass];
            has_seen[s.stage][s.pass] = true;

            Oneid__Feed__QueryProgress stored = p;
            const struct query_state next = state_resume(&stored, FILE_HASH, true);
            assert_int_equal(state_sends(next), is_approved);
            assert_int_equal(next.wish == WISH_OPEN, is_wished);
            assert_true(state_has_all_marks(s) || !state_has_all_marks(next));
            assert_true(state_has_all_marks(next) || state_needs_pass(next));
            if (rng_below(&rng, 10) == 0) {
                s = next;
                is_served = false;
            }
        }
    }
    assert_int_equal(n_seen, 21);
}

static bool holds(const struct brake *b, int32_t day, uint64_t waiting, uint64_t known)
{
    return brake_holds(b, &(struct brake_facts){day, waiting, known, 1000, false});
}

static void test_brake_holds_beyond_each_limit(void **state)
{
    const struct brake b = {0};
    (void)state;
    assert_false(holds(&b, TODAY, 1000, 1000000));
    assert_true(holds(&b, TODAY, 1001, 1000000));
    assert_false(holds(&b, TODAY, 50, 1000));
    assert_true(holds(&b, TODAY, 51, 1000));
    assert_false(holds(&b, TODAY, 9, 10));
    assert_true(holds(&b, TODAY, 10, 11));
    assert_true(brake_holds(&b, &(struct brake_facts){TODAY, 1, 1, 1000, true}));
    assert_false(brake_holds(&b, &(struct brake_facts){TODAY, 0, 0, 1000, true}));
}

static void test_brake_adds_up_a_day(void **state)
{
    struct brake b = {0};
    (void)state;
    brake_count(&b, TODAY, 30);
    assert_false(holds(&b, TODAY, 20, 970)); /* the rest of 50 among 1,000 */
    assert_true(holds(&b, TODAY, 21, 970));
    assert_false(holds(&b, TODAY + 1, 21, 970));
}

static void test_brake_spends_a_confirmation_once(void **state)
{
    struct brake b = {.allowed = 4120};
    (void)state;
    assert_false(holds(&b, TODAY, 4121, 5000));
    assert_true(holds(&b, TODAY, 4500, 5000));
    brake_count(&b, TODAY, 4120);
    assert_false(holds(&b, TODAY, 10, 880));
    assert_true(holds(&b, TODAY, 100, 880));
}

/* A pass `after_ms` after noon, whose answer has the key "k" if `time_ms` is 0 or not before
 * `:since`. Returns how many keys it reads. */
static size_t pass_of(struct cursor *c, msec_t after_ms, msec_t time_ms, bool is_date)
{
    struct key_list keys = {0};
    cursor_begin(c, after_ms, NOON_MS + after_ms);
    cursor_repeat(c, &keys);
    if (time_ms == 0 || time_ms >= c->from_ms)
        (void)cursor_take(c, bytes_of_str("k"), time_ms, is_date, &keys);
    cursor_end(c);
    key_list_unique(&keys);
    size_t n = keys.n;
    key_list_free(&keys);
    return n;
}

static size_t pass(struct cursor *c, msec_t after_ms, msec_t time_ms)
{
    return pass_of(c, after_ms, time_ms, false);
}

static size_t passes(struct cursor *c, int n, msec_t after_ms, msec_t time_ms)
{
    size_t n_read = 0;
    while (n-- > 0)
        n_read += pass(c, after_ms, time_ms);
    return n_read;
}

static void test_cursor_reads_a_late_commit_once_when_it_looks_back(void **state)
{
    const msec_t late_ms = NOON_MS - INT64_C(5) * 3600000;
    struct cursor c = {.overlap_ms = OVERLAP_MS, .since_ms = NOON_MS - OVERLAP_MS};
    (void)state;
    assert_int_equal(passes(&c, CURSOR_LOOKS_BACK_EVERY - 1, 0, late_ms), 0);
    assert_int_equal(pass(&c, 0, late_ms), 1);
    assert_int_equal(passes(&c, 3 * CURSOR_LOOKS_BACK_EVERY, 3600000, late_ms), 0);
    assert_int_equal(c.since_ms, NOON_MS - OVERLAP_MS);
    cursor_close(&c);
}

static void test_cursor_looks_back_less_far_until_the_answer_fits(void **state)
{
    struct cursor c = {.overlap_ms = OVERLAP_MS, .since_ms = NOON_MS - OVERLAP_MS};
    int tries = 0;
    (void)state;
    (void)passes(&c, CURSOR_LOOKS_BACK_EVERY - 1, 0, -1);
    for (cursor_begin(&c, 0, NOON_MS); cursor_narrow(&c); cursor_begin(&c, 0, NOON_MS))
        tries++;
    assert_in_range(tries, 2, 7);
    assert_int_equal(c.from_ms, c.since_ms);
    cursor_skip(&c, NOON_MS - 1000);
    cursor_begin(&c, 0, NOON_MS);
    assert_int_equal(c.from_ms, NOON_MS - 999);
    cursor_close(&c);
}

static void test_cursor_reads_a_date_until_its_day_is_over(void **state)
{
    const msec_t day_ms = NOON_MS - MSEC_PER_DAY / 2, night_ms = MSEC_PER_DAY / 2 + 5000;
    struct cursor c = {.overlap_ms = OVERLAP_MS};
    (void)state;
    for (msec_t after_ms = 0; after_ms < night_ms; after_ms += 600000)
        assert_int_equal(pass_of(&c, after_ms, day_ms, true), 1);
    assert_int_equal(pass_of(&c, night_ms, day_ms, true), 1);
    assert_int_equal(pass_of(&c, night_ms + OVERLAP_MS, day_ms, true), 1);
    assert_int_equal(pass_of(&c, night_ms + OVERLAP_MS + 10000, day_ms, true), 0);
    cursor_close(&c);

    c = (struct cursor){.overlap_ms = OVERLAP_MS, .since_ms = NOON_MS}; /* a UNION hides the type */
    assert_int_equal(passes(&c, 3 * CURSOR_LOOKS_BACK_EVERY, 0, day_ms), 3);
    assert_int_equal(passes(&c, 3 * CURSOR_LOOKS_BACK_EVERY, night_ms, day_ms), 1);
    cursor_close(&c);
}

static void test_cursor_reads_a_new_time_and_again_after_the_overlap(void **state)
{
    struct cursor c = {.overlap_ms = OVERLAP_MS};
    (void)state;
    assert_int_equal(pass(&c, 1000, NOON_MS), 1);
    assert_int_equal(pass(&c, 10000, NOON_MS), 1); /* that second was not over */
    assert_int_equal(pass(&c, 20000, NOON_MS), 0);
    assert_int_equal(pass(&c, 10000 + OVERLAP_MS, -1), 1);
    assert_int_equal(pass(&c, 20000 + OVERLAP_MS, -1), 0);
    assert_int_equal(pass(&c, 30000 + OVERLAP_MS, NOON_MS + 5000), 1);
    cursor_close(&c);
}

static void test_cursor_follows_the_rows_but_not_beyond_the_clock(void **state)
{
    struct cursor c = {.overlap_ms = OVERLAP_MS};
    (void)state;
    (void)pass(&c, 0, -1);
    assert_int_equal(c.since_ms, NOON_MS - MSEC_PER_DAY);
    (void)pass(&c, 0, NOON_MS - 3600000); /* a replica lags by an hour */
    assert_int_equal(c.since_ms, NOON_MS - 3600000 - OVERLAP_MS);
    assert_int_equal(pass(&c, 0, NOON_MS + MSEC_PER_DAY), 1); /* and one row has a wrong time */
    assert_int_equal(c.since_ms, NOON_MS - 3600000 - OVERLAP_MS);
    (void)pass(&c, 0, NOON_MS);
    assert_int_equal(c.since_ms, NOON_MS - OVERLAP_MS);
    (void)pass(&c, -3600000, -1); /* summer time ends */
    assert_int_equal(c.since_ms, NOON_MS - 3600000 - OVERLAP_MS);
    cursor_begin(&c, 0, NOON_MS);
    cursor_skip(&c, NOON_MS - 1000);
    (void)pass(&c, 0, -1);
    assert_int_equal(c.since_ms, NOON_MS - 999);
    cursor_close(&c);
}

static void test_cursor_reads_a_key_without_a_time_once_after_it_leaves(void **state)
{
    struct cursor c = {.overlap_ms = OVERLAP_MS};
    (void)state;
    assert_int_equal(pass(&c, 0, 0), 1);
    assert_int_equal(pass(&c, 10000, 0), 1);
    assert_int_equal(pass(&c, 20000, -1), 1);
    assert_int_equal(pass(&c, 30000, -1), 0);
    cursor_close(&c);
}

static void test_times_ignore_their_offset(void **state)
{
    (void)state;
    assert_int_equal(changed_time_of(bytes_of_str("1970-01-02")), MSEC_PER_DAY);
    assert_int_equal(changed_time_of(bytes_of_str("1970-01-01 00:00:01.500123+08:00")), 1500);
    assert_int_equal(changed_time_of(bytes_of_str("1970-01-01 00:00:02-05")), 2000);
    assert_int_equal(changed_time_of(bytes_of_str("1767225600")), 0);
    assert_int_equal(changed_time_of(bytes_of(NULL, 0)), 0);
}

static void test_a_daily_pass_is_due_once_in_the_clusters_zone(void **state)
{
    const msec_t at_three_ms = NOON_MS + INT64_C(7) * 3600000;
    (void)state;
    assert_int_equal(clock_set_timezone("Asia/Shanghai"), 0);
    assert_false(full_pass_has_had_minute(180, NOON_MS, at_three_ms - 1));
    assert_true(full_pass_has_had_minute(180, NOON_MS, at_three_ms));
    assert_true(full_pass_has_had_minute(180, NOON_MS, at_three_ms + MSEC_PER_DAY - 1));
    assert_false(full_pass_has_had_minute(180, at_three_ms + 5, at_three_ms + MSEC_PER_DAY - 1));
}

static void test_runs_give_all_items_in_order(void **state)
{
    static const size_t SIZES[] = {0, 1, 32, 100, 101, 30000};
    struct rng rng = rng_of_seed(1);
    struct error err;
    (void)state;
    for (size_t i = 0; i < sizeof SIZES / sizeof *SIZES; i++) {
        struct runs r = {sizeof(uint64_t), order_u64, .run_bytes = 800};
        uint64_t sum = 0, last = 0;
        size_t n = 0;
        for (size_t k = 0; k < SIZES[i]; k++) {
            uint64_t item = rng_below(&rng, 50000);
            sum += item * item;
            assert_int_equal(runs_add(&r, &item, &err), ERR_OK);
        }
        assert_int_equal(runs_sort(&r, &err), ERR_OK);
        assert_int_equal(r.spill.written > 0, SIZES[i] > 10000);
        for (const uint64_t *item; (item = runs_first(&r)); n++) {
            assert_true(*item >= last);
            last = *item;
            sum -= last * last;
            assert_int_equal(runs_take(&r, &err), ERR_OK);
        }
        assert_int_equal(n, SIZES[i]);
        assert_int_equal(sum, 0);
        runs_close(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stored_progress_gives_its_state),
        cmocka_unit_test(test_no_walk_of_moves_loses_a_duty_in_a_crash),
        cmocka_unit_test(test_brake_holds_beyond_each_limit),
        cmocka_unit_test(test_brake_adds_up_a_day),
        cmocka_unit_test(test_brake_spends_a_confirmation_once),
        cmocka_unit_test(test_cursor_reads_a_new_time_and_again_after_the_overlap),
        cmocka_unit_test(test_cursor_reads_a_late_commit_once_when_it_looks_back),
        cmocka_unit_test(test_cursor_looks_back_less_far_until_the_answer_fits),
        cmocka_unit_test(test_cursor_reads_a_date_until_its_day_is_over),
        cmocka_unit_test(test_cursor_follows_the_rows_but_not_beyond_the_clock),
        cmocka_unit_test(test_cursor_reads_a_key_without_a_time_once_after_it_leaves),
        cmocka_unit_test(test_times_ignore_their_offset),
        cmocka_unit_test(test_a_daily_pass_is_due_once_in_the_clusters_zone),
        cmocka_unit_test(test_runs_give_all_items_in_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
