/* How long `check` waits for the data, and what it says meanwhile. */
#include "health_rig.h"

#include "health/patience.h"

static const uint16_t PENDING[] = {1, 0, 2, 7, 9};

static struct oneid_findings pending(size_t n, uint64_t checked_rows)
{
    return (struct oneid_findings){
        .pending = PENDING, .n_pending = n, .checked_rows = checked_rows, .rows = 1000};
}

static int begin(void **state)
{
    (void)setup(state);
    struct world *w = *state;
    w->self[0].check_steps = 1;
    for (size_t i = 0; i < NODES; i++)
        w->nodes[0][i].check_steps = 1;
    return 0;
}

/* Seconds until it gives up, while `counter` rises each second; -1: not within an hour. */
static int lasts_with(struct world *w, const struct oneid_findings *f, uint64_t *counter,
                      msec_t deadline_ms)
{
    struct patience p = patience_begin(0, PATIENCE_NO_END, deadline_ms);
    for (int s = 0; s < 3600; s++, ++*counter) {
        patience_note(&p, f, &w->status[0], s * (msec_t)1000);
        if (patience_judge(&p, s * (msec_t)1000) != PATIENCE_WAIT)
            return s;
    }
    return -1;
}

static int lasts(struct world *w, const struct oneid_findings *f, uint64_t *counter)
{
    return lasts_with(w, f, counter, 0);
}

static void test_a_deadline_ends_only_a_wait_for_which_nobody_works(void **state)
{
    struct world *w = *state;
    struct oneid_findings f = pending(1, 0);
    uint64_t nothing = 0;
    assert_int_equal(lasts_with(w, &f, &nothing, 2000), 5);
    assert_int_equal(lasts_with(w, &f, &nothing, 20000), 20);
    assert_int_equal(lasts(w, &f, &nothing), 60);
    assert_int_equal(lasts_with(w, &f, &f.checked_rows, 1), -1);
    w->replicas[2][1].is_checking = true;
    assert_int_equal(lasts_with(w, &f, &w->nodes[0][2].check_steps, 1), -1);
    assert_int_equal(lasts_with(w, &f, &nothing, 1), 60);
    assert_int_equal(lasts_with(w, &f, &nothing, 90000), 90);
    w->replicas[2][1].is_checking = false;
    w->replicas[2][1].commit = w->replicas[2][1].applied + 1;
    assert_int_equal(lasts_with(w, &f, &nothing, 1), 60);
    w->replicas[2][1].still_ms = 5000;
    assert_int_equal(lasts_with(w, &f, &nothing, 1), 5);
    w->self[0].is_comparing = true;
    assert_int_equal(lasts_with(w, &f, &nothing, 1), 60);
}

static void test_a_request_without_an_answer_shows_no_standstill(void **state)
{
    struct world *w = *state;
    struct oneid_findings f = pending(1, 0);
    struct patience p = patience_begin(0, PATIENCE_NO_END, 2000);
    patience_note(&p, &f, &w->status[0], 1000);
    assert_int_equal(patience_judge(&p, 100000), PATIENCE_WAIT);
    patience_note(&p, &f, NULL, 9000);
    assert_int_equal(patience_judge(&p, 9000), PATIENCE_WAIT);
    patience_note(&p, &f, &w->status[0], 10000);
    assert_int_equal(patience_judge(&p, 10000), PATIENCE_WAIT);
}

static void test_any_work_for_a_pending_shard_is_progress(void **state)
{
    struct world *w = *state;
    struct oneid_findings f = pending(1, 0);
    w->replicas[2][1].is_checking = true;
    assert_int_equal(lasts(w, &f, &f.checked_rows), -1);
    assert_int_equal(lasts(w, &f, &w->nodes[0][2].check_steps), -1);
    w->replicas[0][0].is_checking = true; /* for another caller */
    assert_int_equal(lasts(w, &f, &w->nodes[0][0].check_steps), 60);
    assert_int_equal(lasts(w, &f, &w->self[0].check_steps), 60);
}

static void test_the_routers_work_counts_across_shards(void **state)
{
    struct world *w = *state;
    struct oneid_findings f = pending(1, 1000);
    uint64_t nothing = 0;
    f.pending = &PENDING[1];
    w->self[0].is_comparing = true;
    assert_int_equal(lasts(w, &f, &w->self[0].check_steps), -1);
    assert_int_equal(lasts(w, NULL, &w->self[0].check_steps), -1);
    assert_int_equal(lasts(w, &f, &nothing), 60);
}

static void test_within_ends_it_despite_progress(void **state)
{
    struct patience p = patience_begin(0, 500, 0);
    struct oneid_findings f = pending(1, 10);
    (void)state;
    patience_note(&p, &f, NULL, 499);
    assert_int_equal(patience_judge(&p, 499), PATIENCE_WAIT);
    assert_int_equal(patience_judge(&p, 500), PATIENCE_DEADLINE);
}

static void test_walks_that_begin_again_for_ever_end_it(void **state)
{
    struct patience p = patience_begin(0, PATIENCE_NO_END, 0);
    msec_t now = 0;
    (void)state;
    for (; now < 1000000 && patience_judge(&p, now) == PATIENCE_WAIT; now += 1000) {
        struct oneid_findings f = pending(1, (uint64_t)now % 3000);
        patience_note(&p, &f, NULL, now);
    }
    assert_int_equal(patience_judge(&p, now), PATIENCE_RESTARTS);
}

static void names(struct world *w, struct oneid_findings f, const char *expected)
{
    char text[200];
    patience_name_awaited(&f, w ? &w->status[0] : NULL, text, sizeof text);
    assert_string_equal(text, expected);
}

static void test_the_awaited_replicas_are_named(void **state)
{
    struct world *w = *state;
    names(NULL, pending(2, 0), "shard 0, shard 1");
    w->replicas[0][1].is_checking = w->replicas[2][1].is_checking = true;
    w->replicas[0][0].applied = w->replicas[2][0].applied = w->replicas[0][0].applied_before = 9;
    names(w, pending(5, 0), "shard 0 on node 2, shard 1 on node 1 and 3, shard 2, and 2 more");
    struct oneid_findings f = pending(1, 1000);
    f.pending = &PENDING[1];
    names(w, f, "shard 0 on node 2");
    lose_node(w, 0, 2);
    names(w, f, "shard 0 on node 2 and 3");
    w->self[0].is_comparing = true;
    names(w, f, "the check across shards");
}

#define T(test) cmocka_unit_test_setup_teardown(test, begin, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(test_any_work_for_a_pending_shard_is_progress),
        T(test_the_routers_work_counts_across_shards),
        T(test_a_deadline_ends_only_a_wait_for_which_nobody_works),
        T(test_a_request_without_an_answer_shows_no_standstill),
        T(test_within_ends_it_despite_progress),
        T(test_walks_that_begin_again_for_ever_end_it),
        T(test_the_awaited_replicas_are_named),
    };
    (void)found;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
