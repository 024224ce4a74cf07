/* The daily activity, from a router's ledger to the rows of shard 0: retries, bounds, the switch.
 */
#include "machine_rig.h"

#include <cluster/rules.h>
#include <proto/activity.h>
#include <proto/ignored.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { TODAY = 21000 };
static const struct activity_figures ONE = {.events = 1};

static void go_to(struct world *w, int32_t day)
{
    struct command c = {.type = COMMAND_DAY, .today = day};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
}

static void switch_to(struct world *w, uint32_t rules)
{
    go_to(w, TODAY);
    struct command c = {.type = COMMAND_RULES,
                        .rules = rules,
                        .catalogue = machine_catalogue(w->machines[0])->version};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
}

/* Sends the ledger's next report. */
static enum reply_status report(struct world *w, struct activity_ledger *l, uint64_t sender,
                                uint64_t number)
{
    struct ignored_outbox o = {.sender = sender, .number = number - 1};
    struct buf days = {0};
    ignored_seal(&o);
    activity_seal(l, &days);
    assert_in_range(days.len, 1, 64 << 10);
    struct command c = {
        .type = COMMAND_IGNORED_ADD, .content = buf_bytes(&o.report), .activity = buf_bytes(&days)};
    enum reply_status status = world_run_at(w, 0, &c).status;
    ignored_outbox_free(&o);
    buf_free(&days);
    return status;
}

static enum reply_status report_one(struct world *w, int32_t day, uint64_t sender, uint64_t number)
{
    struct activity_ledger l = {0};
    activity_note(&l, day, day, bytes_of_str("app"), ONE);
    return report(w, &l, sender, number);
}

static const Oneid__V1__ActivityList *read_days(struct world *w, int32_t today, uint32_t n)
{
    struct reply r;
    struct error err;
    struct command c = {.type = COMMAND_ACTIVITY, .today = today, .limit = n};
    machine_read(w->machines[0], w->now, &c, &w->arena, &r);
    assert_int_equal(r.status, REPLY_OK);
    const Oneid__V1__ActivityList *list = activity_unpack(r.content, &w->arena, &err);
    assert_non_null(list);
    assert_int_equal(list->n_senders, 0);
    return list;
}

static uint64_t events_of(struct world *w, int32_t day)
{
    const Oneid__V1__ActivityList *list = read_days(w, day, 1);
    const Oneid__V1__ActivityDay *d = list->n_days > 0 ? list->days[0] : NULL;
    uint64_t sum = 0;
    for (size_t i = 0; d && d->day == day && i < d->n_channels; i++)
        sum += d->events[i];
    return sum;
}

static void test_a_report_counts_once_and_only_after_the_switch(void **state)
{
    struct world *w = *state;
    switch_to(w, RULES_ACTIVITY - 1);
    assert_int_equal(report_one(w, TODAY, 7, 1), REPLY_ERROR);
    assert_int_equal(read_days(w, TODAY, 1)->first_whole_day, 0);
    switch_to(w, RULES_ACTIVITY);
    for (int round = 0; round < 2; round++) {
        assert_int_equal(report_one(w, TODAY, 7, 1), REPLY_OK);
        assert_int_equal(report_one(w, TODAY, 8, 1), REPLY_OK);
        assert_int_equal(report_one(w, TODAY, 7, 2), REPLY_OK);
        world_reopen(w);
    }
    assert_int_equal(events_of(w, TODAY), 3);
    assert_int_equal(read_days(w, TODAY, 1)->first_whole_day, TODAY + 1);
    world_check(w);
}

static void test_years_of_history_come_in_small_reports(void **state)
{
    struct world *w = *state;
    struct activity_ledger l = {0};
    uint64_t reports = 0;
    switch_to(w, RULES_ACTIVITY);
    for (int32_t day = TODAY - 3 * 365; day <= TODAY + 1; day++)
        activity_note(&l, TODAY, day, bytes_of_str("pos"), ONE);
    while (l.n_days > 0)
        assert_int_equal(report(w, &l, 7, ++reports), REPLY_OK);
    assert_int_equal(reports, ACTIVITY_DAYS / ACTIVITY_REPORT_DAYS + 1);
    assert_int_equal(read_days(w, TODAY, ACTIVITY_DAYS)->n_days, ACTIVITY_DAYS);
    assert_int_equal(events_of(w, TODAY), 2); /* with tomorrow's */
    assert_int_equal(events_of(w, TODAY - ACTIVITY_DAYS + 1), 1);
    assert_int_equal(events_of(w, TODAY - ACTIVITY_DAYS), 0);
}

static void test_channels_beyond_the_bound_count_without_a_name(void **state)
{
    struct world *w = *state;
    struct activity_ledger l = {0};
    char name[16];
    switch_to(w, RULES_ACTIVITY);
    for (uint64_t round = 1; round <= 2; round++) { /* the second meets 100 new ones */
        for (int i = 0; i < ACTIVITY_CHANNELS + 10; i++) {
            (void)snprintf(name, sizeof name, "till%d", i + (round == 2 ? 100 : 0));
            activity_note(&l, TODAY, TODAY, bytes_of_str(name), ONE);
        }
        assert_int_equal(report(w, &l, 7, round), REPLY_OK);
    }
    const Oneid__V1__ActivityDay *d = read_days(w, TODAY, 1)->days[0];
    assert_int_equal(d->n_channels, ACTIVITY_CHANNELS + 1);
    assert_int_equal(d->channels[0], 0);
    assert_int_equal(d->events[0], 10 + 10 + 100);
    assert_int_equal(events_of(w, TODAY), 2 * (ACTIVITY_CHANNELS + 10));
}

static void test_a_new_day_replaces_an_old_one_and_a_wrong_clock_does_not(void **state)
{
    struct world *w = *state;
    switch_to(w, RULES_ACTIVITY);
    (void)report_one(w, TODAY - 3, 7, 1);
    (void)report_one(w, TODAY - 3 + ACTIVITY_PLACES, 7, 2);
    assert_int_equal(events_of(w, TODAY - 3), 1);
    assert_int_equal(events_of(w, TODAY), 1);
    go_to(w, TODAY + ACTIVITY_PLACES);
    (void)report_one(w, TODAY + ACTIVITY_PLACES, 7, 3);
    (void)report_one(w, TODAY, 7, 4);
    assert_int_equal(events_of(w, TODAY + ACTIVITY_PLACES), 1);
    assert_int_equal(events_of(w, TODAY), 0);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_report_counts_once_and_only_after_the_switch),
        TEST(test_years_of_history_come_in_small_reports),
        TEST(test_channels_beyond_the_bound_count_without_a_name),
        TEST(test_a_new_day_replaces_an_old_one_and_a_wrong_clock_does_not)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
