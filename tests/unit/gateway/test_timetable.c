/* When a campaign draws, lists and ends. The tests play the shell, around a real agenda. */
#include "timetable.h"

#include <base/alloc.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define GIFT "{name: gift, add: {points: 100}}"

enum { HOUR_MS = 3600000, DAY_MS = 24 * HOUR_MS, FIRST_DAY = 20000 };

struct world {
    struct agenda agenda;
    struct arena arena;
    struct automation definition;
    struct agenda_flow flow;
    struct timetable t;
    int64_t value; /* of the first step */
    msec_t wall_ms;
};

static void pass(struct world *w, msec_t ms)
{
    w->wall_ms += ms;
    w->agenda.now += ms;
    w->agenda.day = (int32_t)(w->wall_ms / DAY_MS);
    w->agenda.second = (uint32_t)(w->wall_ms % DAY_MS / 1000);
}

/* It is 10:00. */
static int setup(void **state)
{
    static const struct cluster_config CONFIG = {0};
    struct world *w = *state = zalloc_or_abort(sizeof *w);
    agenda_init(&w->agenda, &CONFIG);
    w->wall_ms = (msec_t)FIRST_DAY * DAY_MS;
    pass(w, 10 * (msec_t)HOUR_MS);
    w->t.at_ms = w->wall_ms;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;
    agenda_close(&w->agenda);
    agenda_close_flow(&w->flow);
    arena_close(&w->arena);
    free(w);
    return 0;
}

static void open_drawn(struct world *w, const char *steps)
{
    struct automation_due due;
    struct error err;
    char text[300];
    (void)snprintf(text, sizeof text, "{audience: tag(a), at: now, steps: [%s]}", steps);
    assert_int_equal(
        campaign_parse(bytes_of_str("a"), bytes_of_str(text), &w->arena, &w->definition, &err),
        ERR_OK);
    for (w->value = 10; !automation_due_of(&w->definition, w->value, &due); w->value += 1000)
        assert_true(w->value < 100000000);
    agenda_add_flow(&w->agenda, &w->flow, &w->definition, NULL);
    w->flow.is_listed = w->t.is_drawn = true;
}

static enum timetable_job next(const struct world *w)
{
    return timetable_next(&w->t, &w->agenda, w->flow.definition ? &w->flow : NULL, w->wall_ms);
}

static void answer(struct world *w, uint64_t due, struct timetable_listing l)
{
    l.n_before = w->flow.n_tasks;
    for (uint64_t person = 1; person <= due; person++)
        assert_true(agenda_offer(&w->flow, person, &w->value, false));
    timetable_on_listing(&w->t, &w->flow, &l);
}

static void list(struct world *w, uint64_t due, uint64_t under_way)
{
    assert_int_equal(next(w), TIMETABLE_LIST);
    (void)timetable_begin_listing(&w->t, &w->flow);
    answer(w, due, (struct timetable_listing){.under_way = under_way});
}

static void take_step(struct world *w)
{
    struct agenda_task *t = agenda_next(&w->agenda);
    assert_true(agenda_on_read(t, &(struct agenda_reading){.value = &w->value}));
    agenda_on_record(t);
}

/* Nobody is ever due. */
static unsigned count_listings(struct world *w, msec_t span_ms)
{
    unsigned n = 0;
    for (msec_t at = 0; at < span_ms; at += 1000, pass(w, 1000)) {
        if (next(w) == TIMETABLE_NONE)
            continue;
        list(w, 0, 1);
        n++;
    }
    return n;
}

static void test_it_starts_at_its_time_and_within_a_day_of_it_or_of_a_resume(void **state)
{
    struct world *w = *state;
    w->t.at_ms = w->wall_ms + 1;
    assert_int_equal(next(w), TIMETABLE_NONE);
    pass(w, 1);
    assert_int_equal(next(w), TIMETABLE_OPEN);
    open_drawn(w, GIFT);
    w->t.is_drawn = false;
    pass(w, DAY_MS - 1);
    assert_int_equal(next(w), TIMETABLE_DRAW);
    pass(w, 1);
    assert_int_equal(next(w), TIMETABLE_LATE);
    w->t.resumed_ms = w->wall_ms;
    assert_int_equal(next(w), TIMETABLE_DRAW);
}

static void test_a_drawn_audience_is_never_drawn_again_and_a_doubtful_one_once(void **state)
{
    struct world *w = *state;
    assert_false(timetable_draws_again(&w->t, false));
    assert_true(timetable_draws_again(&w->t, true));
    assert_false(timetable_draws_again(&w->t, true));
    w->t.is_drawn = true;
    pass(w, 30 * (msec_t)DAY_MS);
    assert_int_equal(next(w), TIMETABLE_OPEN);
    open_drawn(w, GIFT);
    assert_int_equal(next(w), TIMETABLE_LIST);
}

static void test_a_wait_in_days_costs_two_listings_after_each_midnight(void **state)
{
    struct world *w = *state;
    open_drawn(w, "{name: gift, wait: 3d, add: {points: 100}}");
    assert_int_equal(count_listings(w, 14 * (msec_t)HOUR_MS), 1);
    assert_int_equal(count_listings(w, 1000), 1);
    assert_int_equal(count_listings(w, DAY_MS - 1000), 1);
}

static void test_a_wait_in_hours_costs_one_in_five_minutes(void **state)
{
    struct world *w = *state;
    open_drawn(w, "{name: gift, wait: 2h, add: {points: 100}}");
    assert_int_equal(count_listings(w, HOUR_MS), 12);
}

static void test_a_wait_under_an_hour_costs_one_in_a_minute(void **state)
{
    struct world *w = *state;
    open_drawn(w, "{name: gift, wait: 1min, add: {points: 100}}");
    assert_int_equal(count_listings(w, HOUR_MS), 60);
}

static void test_a_closed_step_is_left_out_until_it_opens(void **state)
{
    struct world *w = *state;
    open_drawn(w, GIFT ", {name: late, hours: '11:00..12:00', add: {points: 1}}");
    assert_int_equal(count_listings(w, HOUR_MS), 1);
    assert_int_equal(w->t.held, 2);
    assert_int_equal(count_listings(w, 1000), 1);
    assert_int_equal(w->t.held, 0);
}

static void test_records_bring_a_listing_soon_only_if_nobody_is_ready(void **state)
{
    struct world *w = *state;
    open_drawn(w, GIFT);
    list(w, 2, 2);
    pass(w, TIMETABLE_BUSY_MS);
    assert_int_equal(next(w), TIMETABLE_NONE);
    take_step(w);
    list(w, 0, 1);
    assert_int_equal(w->t.held, 1);
    take_step(w);
    assert_int_equal(next(w), TIMETABLE_NONE);
    pass(w, TIMETABLE_IDLE_MS);
    list(w, 0, 0);
    assert_int_equal(next(w), TIMETABLE_END);
}

static void test_it_does_not_end_on_a_listing_during_which_it_had_a_task(void **state)
{
    struct world *w = *state;
    open_drawn(w, GIFT);
    list(w, 1, 1);
    pass(w, 14 * (msec_t)HOUR_MS);
    (void)timetable_begin_listing(&w->t, &w->flow);
    take_step(w);
    answer(w, 0, (struct timetable_listing){0});
    pass(w, TIMETABLE_IDLE_MS);
    list(w, 0, 0);
    assert_int_equal(next(w), TIMETABLE_END);
    timetable_on_failure(&w->t, &w->agenda, false);
    pass(w, 1000);
    assert_int_equal(next(w), TIMETABLE_LIST);
}

static void test_merges_delay_the_end_but_not_for_ever(void **state)
{
    struct world *w = *state;
    unsigned n = 0;
    open_drawn(w, GIFT);
    for (; next(w) == TIMETABLE_LIST; n++, pass(w, TIMETABLE_DRAINED_MS)) {
        (void)timetable_begin_listing(&w->t, &w->flow);
        answer(w, 0, (struct timetable_listing){.is_doubtful = true});
    }
    assert_int_equal(n, TIMETABLE_DOUBTS_MAX + 1);
    assert_int_equal(next(w), TIMETABLE_END);
}

static void test_an_outage_is_waited_out_and_a_lasting_refusal_pauses(void **state)
{
    struct world *w = *state;
    open_drawn(w, GIFT);
    for (unsigned i = 0; i < 100 + TIMETABLE_REFUSALS_MAX; i++) {
        assert_int_equal(next(w), i ? TIMETABLE_NONE : TIMETABLE_LIST);
        pass(w, 32000);
        assert_int_equal(next(w), TIMETABLE_LIST);
        (void)timetable_begin_listing(&w->t, &w->flow);
        timetable_on_failure(&w->t, &w->agenda, i >= 100);
    }
    assert_int_equal(next(w), TIMETABLE_UNFIT);
}

static void test_two_thousand_blocked_campaigns_fill_the_agenda_less_than_twice(void **state)
{
    struct world *w = *state;
    open_drawn(w, GIFT);
    assert_int_equal(timetable_begin_listing(&w->t, &w->flow), TIMETABLE_PAGE_MAX);
    for (unsigned i = 0; i < 2000; i++) {
        const uint32_t page = timetable_begin_listing(&w->t, &w->flow);
        assert_true(page >= TIMETABLE_PAGE_MIN);
        w->agenda.n_tasks += page < 500 ? page : 500;
    }
    assert_true(w->agenda.n_tasks < 2 * (size_t)AGENDA_TASKS_MAX);
    w->agenda.n_tasks = 0;
}

static void test_four_jobs_run_at_once_and_draws_leave_one_to_the_steps(void **state)
{
    (void)state;
    assert_true(timetable_has_room(TIMETABLE_DRAW, 3, 2));
    assert_false(timetable_has_room(TIMETABLE_DRAW, 3, 3));
    assert_true(timetable_has_room(TIMETABLE_LIST, 3, 3));
    assert_false(timetable_has_room(TIMETABLE_LIST, 4, 0));
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_it_starts_at_its_time_and_within_a_day_of_it_or_of_a_resume),
        TEST(test_a_drawn_audience_is_never_drawn_again_and_a_doubtful_one_once),
        TEST(test_a_wait_in_days_costs_two_listings_after_each_midnight),
        TEST(test_a_wait_in_hours_costs_one_in_five_minutes),
        TEST(test_a_wait_under_an_hour_costs_one_in_a_minute),
        TEST(test_a_closed_step_is_left_out_until_it_opens),
        TEST(test_records_bring_a_listing_soon_only_if_nobody_is_ready),
        TEST(test_it_does_not_end_on_a_listing_during_which_it_had_a_task),
        TEST(test_merges_delay_the_end_but_not_for_ever),
        TEST(test_an_outage_is_waited_out_and_a_lasting_refusal_pauses),
        TEST(test_two_thousand_blocked_campaigns_fill_the_agenda_less_than_twice),
        TEST(test_four_jobs_run_at_once_and_draws_leave_one_to_the_steps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
