/* The events of watched segments, case by case. */
#include "watch_rig.h"

static void test_watch_gives_who_comes_and_who_goes(void **state)
{
    struct rig *r = *state;
    rig_add(r, 1);
    rig_tag(r, 1, "vip", true);
    rig_add(r, 2);
    watch(r, "s", "tag(vip)");
    end(r, 1);
    struct index_watch_place now = {.from = INDEX_WATCH_NOW}, all = from_all();
    assert_string_equal(events_after(r, "s", &now), "");
    assert_string_equal(events_after(r, "s", &all), "+1");
    rig_tag(r, 2, "vip", true);
    rig_tag(r, 1, "vip", false);
    end(r, 2);
    assert_string_equal(events_after(r, "s", &now), "-1 +2");
    assert_string_equal(events_after(r, "s", &all), "-1 +2");
    rig_tag(r, 2, "new", true);
    end(r, 3);
    assert_string_equal(events_after(r, "s", &all), "");
}

static void test_watch_event_carries_position_and_time_of_its_entry(void **state)
{
    struct rig *r = *state;
    struct index_watch_place all = from_all();
    struct index_watch_transition e[2];
    size_t n;
    watch(r, "s", "tag(vip)");
    end(r, 4);
    assert_string_equal(events_after(r, "s", &all), "");
    rig_add(r, 9);
    rig_tag(r, 9, "vip", true);
    end(r, 7);
    assert_int_equal(read_some(r, "s", &all, 2, e, &n), ERR_OK);
    assert_int_equal(n, 1);
    assert_int_equal(e[0].log_index, 7);
    assert_int_equal(e[0].member, 9);
    assert_int_equal(e[0].time_ms, 7000);
    assert_true(e[0].enter);
}

static void test_watch_says_nothing_of_what_an_entry_undoes(void **state)
{
    struct rig *r = *state;
    struct index_watch_place all = from_all();
    watch(r, "s", "tag(vip)");
    for (one_id m = 1; m <= 3; m++) {
        rig_add(r, m);
        rig_tag(r, m, "vip", m != 3);
    }
    end(r, 1);
    assert_string_equal(events_after(r, "s", &all), "+1 +2");
    rig_tag(r, 1, "vip", false);
    rig_tag(r, 3, "vip", true);
    rig_tag(r, 1, "vip", true);
    rig_tag(r, 3, "vip", false);
    rig_remove(r, 2); /* as a merge that was aborted in the same entry */
    rig_add(r, 2);
    rig_tag(r, 2, "vip", true);
    end(r, 2);
    assert_string_equal(events_after(r, "s", &all), "");
}

static void test_watch_of_a_merge_lets_the_loser_leave_and_the_winner_enter(void **state)
{
    struct rig *r = *state;
    struct index_watch_place all = from_all();
    watch(r, "s", "tag(vip)");
    rig_add(r, 1);
    rig_add(r, 2);
    rig_tag(r, 2, "vip", true);
    end(r, 1);
    assert_string_equal(events_after(r, "s", &all), "+2");
    rig_remove(r, 2);
    rig_tag(r, 1, "vip", true);
    end(r, 2);
    assert_string_equal(events_after(r, "s", &all), "+1 -2");
}

static void tell(struct rig *r, enum index_op_kind kind, one_id member)
{
    index_apply(r->ix, &(struct index_op){.kind = kind, .member = member});
}

/* A member in transit to another shard is not counted, and exits only on arrival there. */
static void test_watch_does_not_notice_a_merge_that_is_given_up(void **state)
{
    struct rig *r = *state;
    struct index_watch_place all = from_all();
    watch(r, "s", "tag(vip)");
    rig_add(r, 1);
    rig_tag(r, 1, "vip", true);
    end(r, 1);
    assert_string_equal(events_after(r, "s", &all), "+1");
    tell(r, INDEX_AWAY, 1);
    rig_add(r, 2);
    end(r, 2);
    assert_int_equal(rig_count(r, "tag(vip)"), 0);
    watch(r, "s", "tag(vip) or tag(other)"); /* looks at all members */
    end(r, 3);
    assert_string_equal(events_after(r, "s", &all), "");
    tell(r, INDEX_BACK, 1);
    end(r, 4);
    assert_string_equal(events_after(r, "s", &all), "");
    assert_int_equal(rig_count(r, "tag(vip)"), 1);
    tell(r, INDEX_AWAY, 1);
    end(r, 5);
    rig_remove(r, 1);
    end(r, 6);
    assert_string_equal(events_after(r, "s", &all), "-1");
}

static void test_watch_that_begins_during_a_merge_lists_the_loser(void **state)
{
    struct rig *r = *state;
    struct index_watch_place all = from_all();
    for (one_id m = 1; m <= 3; m++) {
        rig_add(r, m);
        rig_tag(r, m, "vip", m != 3);
        tell(r, INDEX_AWAY, m);
    }
    end(r, 1);
    watch(r, "s", "tag(vip)");
    end(r, 2);
    assert_string_equal(events_after(r, "s", &all), "+1 +2");
    rig_remove(r, 1);
    tell(r, INDEX_BACK, 2);
    rig_remove(r, 3);
    end(r, 3);
    assert_string_equal(events_after(r, "s", &all), "-1");
}

static void test_watch_of_new_members_and_negations(void **state)
{
    struct rig *r = *state;
    struct index_watch_place all = from_all();
    watch(r, "s", "not tag(vip)");
    end(r, 1);
    rig_add(r, 5);
    end(r, 2);
    assert_string_equal(events_after(r, "s", &all), "+5");
    rig_tag(r, 5, "vip", true);
    end(r, 3);
    assert_string_equal(events_after(r, "s", &all), "-5");
}

static void test_watch_sees_days_pass(void **state)
{
    struct rig *r = *state;
    struct index_watch_place all = from_all();
    index_set_today(r->ix, RIG_TODAY);
    watch(r, "s", "count(order, 3d) >= 1 or last(view) = 2d ago");
    rig_add(r, 1);
    rig_order(r, 1, RIG_TODAY, 1, 0, NULL, NULL);
    rig_add(r, 2);
    rig_last(r, 2, "view", RIG_TODAY - 1, true);
    end(r, 1);
    assert_string_equal(events_after(r, "s", &all), "+1");
    static const char *const days[] = {"+2", "-2", "-1", ""};
    for (int i = 0; i < 4; i++) {
        index_set_today(r->ix, RIG_TODAY + 1 + i);
        end(r, 2 + (uint64_t)i);
        assert_string_equal(events_after(r, "s", &all), days[i]);
    }
    rig_order(r, 2, RIG_TODAY + 4, 1, 0, NULL, NULL);
    end(r, 9);
    assert_string_equal(events_after(r, "s", &all), "+2");
}

static void test_watch_sees_a_channel_and_a_first_event_age(void **state)
{
    struct rig *r = *state;
    struct index_watch_place all = from_all();
    index_set_today(r->ix, RIG_TODAY);
    watch(r, "s", "channel(app, 2d)");
    rig_add(r, 1);
    rig_seen(r, 1, "app", RIG_TODAY - 1, true);
    end(r, 1);
    assert_string_equal(events_after(r, "s", &all), "+1");
    index_set_today(r->ix, RIG_TODAY + 1);
    end(r, 2);
    assert_string_equal(events_after(r, "s", &all), "-1");
    rig_seen(r, 1, "app", RIG_TODAY, true);
    end(r, 3);
    assert_string_equal(events_after(r, "s", &all), "+1");
    rig_remove(r, 1); /* as an unlink does */
    rig_add(r, 1);
    rig_seen(r, 1, "app", RIG_TODAY - 1, true);
    end(r, 4);
    assert_string_equal(events_after(r, "s", &all), "-1");

    watch(r, "s", "first(order) = 1d ago");
    end(r, 5);
    rig_first(r, 1, "order", RIG_TODAY, true);
    end(r, 6);
    assert_string_equal(events_after(r, "s", &all), "+1");
    index_set_today(r->ix, RIG_TODAY + 2);
    end(r, 7);
    assert_string_equal(events_after(r, "s", &all), "-1");
}

static void test_watch_redefined_gives_the_differences(void **state)
{
    struct rig *r = *state;
    struct index_watch_place all = from_all();
    watch(r, "s", "tag(a)");
    for (one_id m = 1; m <= 4; m++) {
        rig_add(r, m);
        rig_tag(r, m, m % 2 ? "a" : "b", true);
    }
    end(r, 1);
    assert_string_equal(events_after(r, "s", &all), "+1 +3");
    watch(r, "s", "tag(b)");
    rig_remove(r, 3); /* in the same entry */
    rig_remove(r, 1);
    rig_add(r, 1);
    rig_tag(r, 1, "b", true);
    end(r, 2);
    assert_string_equal(events_after(r, "s", &all), "+2 -3 +4");
}

static void test_watch_dropped_and_begun_again_refuses_old_places(void **state)
{
    struct rig *r = *state;
    struct index_watch_transition e[1];
    size_t n;
    watch(r, "s", "tag(a)");
    end(r, 1);
    struct index_watch_place now = {.from = INDEX_WATCH_NOW};
    assert_int_equal(read_some(r, "s", &now, 1, e, &n), ERR_OK);
    index_set_watches(r->ix, NULL, 0);
    end(r, 2);
    assert_int_equal(read_some(r, "s", &now, 1, e, &n), ERR_NOT_FOUND);
    watch(r, "s", "tag(a)");
    end(r, 3);
    assert_int_equal(read_some(r, "s", &now, 1, e, &n), ERR_TOO_OLD);
    now.log_index = 4;
    assert_int_equal(read_some(r, "s", &now, 1, e, &n), ERR_BUSY);
    now.log_index = 3;
    assert_int_equal(read_some(r, "s", &now, 1, e, &n), ERR_OK);
    assert_int_equal(read_some(r, "s", &now, 0, e, &n), ERR_INVALID);
}

static void test_watch_that_cannot_be_evaluated_says_so(void **state)
{
    struct rig *r = *state;
    struct index_watch_transition e[1];
    size_t n;
    struct index_watch_place all = from_all();
    rig_add(r, 1);
    rig_tag(r, 1, "a", true);
    watch(r, "s", "segment(other)");
    end(r, 1);
    assert_int_equal(read_some(r, "s", &all, 1, e, &n), ERR_INVALID);
    watch(r, "s", "tag(a)");
    end(r, 2);
    assert_string_equal(events_after(r, "s", &all), "+1");
    watch(r, "s", "tag(");
    end(r, 3);
    assert_int_equal(read_some(r, "s", &all, 1, e, &n), ERR_INVALID);
    struct index_watch_place old = all;
    watch(r, "s", "tag(a)");
    end(r, 4);
    assert_int_equal(read_some(r, "s", &old, 1, e, &n), ERR_TOO_OLD);
    all = from_all();
    assert_string_equal(events_after(r, "s", &all), "+1");
}

static void test_watch_journals_share_one_bound(void **state)
{
    struct rig *r = *state;
    struct index_watch w[] = {{bytes_of_str("quiet"), bytes_of_str("tag(q)")},
                              {bytes_of_str("busy"), bytes_of_str("tag(b)")}};
    struct index_watch_stats stats;
    struct index_watch_transition e[PAGE_MAX];
    size_t n;
    index_set_transitions_max(r->ix, 100);
    index_set_watches(r->ix, w, 2);
    end(r, 1);
    struct index_watch_place quiet = from_all(), busy = from_all(), late;
    assert_string_equal(events_after(r, "quiet", &quiet), "");
    assert_string_equal(events_after(r, "busy", &busy), "");
    rig_add(r, 1);
    rig_tag(r, 1, "q", true);
    for (uint64_t i = 2; i < 200; i++) {
        rig_tag(r, 1, "b", i % 2 == 0);
        end(r, i);
    }
    index_get_watch_stats(r->ix, &stats);
    assert_int_equal(stats.watches, 2);
    assert_int_equal(stats.transitions, 100);
    assert_string_equal(events_after(r, "quiet", &quiet), "+1");
    assert_int_equal(read_some(r, "busy", &busy, PAGE_MAX, e, &n), ERR_TOO_OLD);
    /* 99 events are left, of entries 101 to 199: after 100 is the oldest place that is held. */
    late = (struct index_watch_place){INDEX_WATCH_AFTER, 100, 1};
    assert_int_equal(read_some(r, "busy", &late, PAGE_MAX, e, &n), ERR_OK);
    assert_int_equal(e[0].log_index, 101);
    late = (struct index_watch_place){INDEX_WATCH_AFTER, 99, UINT64_MAX};
    assert_int_equal(read_some(r, "busy", &late, PAGE_MAX, e, &n), ERR_TOO_OLD);
}

static void test_watch_listing_is_as_of_its_entry(void **state)
{
    struct rig *r = *state;
    struct index_watch_transition e[2];
    size_t n;
    struct index_watch_place all = from_all(), begun;
    watch(r, "s", "tag(a)");
    for (one_id m = 1; m <= 5; m++) {
        rig_add(r, m);
        rig_tag(r, m, "a", m != 4);
    }
    end(r, 1);
    assert_int_equal(read_some(r, "s", &all, 1, e, &n), ERR_OK);
    assert_int_equal(e[0].member, 1);
    assert_int_equal(all.from, INDEX_WATCH_LISTING);
    begun = all;
    rig_remove(r, 2);
    rig_tag(r, 3, "a", false);
    rig_tag(r, 4, "a", true);
    end(r, 2);
    rig_tag(r, 3, "a", true);
    rig_tag(r, 1, "a", false);
    end(r, 3);
    assert_string_equal(events_after(r, "s", &all), "+2 +3 +5 -2 -3 +4 -1 +3");
    assert_string_equal(events_after(r, "s", &begun), "+2 +3 +5 -2 -3 +4 -1 +3");
}

/* Entry n has the time n seconds. */
static void test_watch_from_a_time_loses_nothing_or_says_so(void **state)
{
    struct rig *r = *state;
    struct index_watch_transition e[1];
    size_t n;
    rig_add(r, 1);
    end(r, 2);
    watch(r, "s", "tag(a)");
    end(r, 5);
    for (uint64_t entry = 6; entry <= 8; entry++) {
        rig_tag(r, 1, "a", entry != 7);
        end(r, entry);
    }
    struct index_watch_place late = {INDEX_WATCH_NOW, 6500, 0};
    struct index_watch_place quiet = {INDEX_WATCH_NOW, 1000, 2001},
                             missed = {INDEX_WATCH_NOW, 1000, 2000};
    assert_int_equal(read_some(r, "s", &late, 1, e, &n), ERR_OK);
    assert_int_equal(n, 0);
    assert_string_equal(events_after(r, "s", &late), "-1 +1");
    assert_int_equal(read_some(r, "s", &missed, 1, e, &n), ERR_TOO_OLD);
    assert_string_equal(events_after(r, "s", &quiet), "+1 -1 +1");
    index_set_transitions_max(r->ix, 2);
    struct index_watch_place dropped = {INDEX_WATCH_NOW, 5000, 5500},
                             kept = {INDEX_WATCH_NOW, 7200, 7500};
    assert_int_equal(read_some(r, "s", &dropped, 1, e, &n), ERR_TOO_OLD);
    assert_string_equal(events_after(r, "s", &kept), "+1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_watch_gives_who_comes_and_who_goes),
        TEST(test_watch_event_carries_position_and_time_of_its_entry),
        TEST(test_watch_says_nothing_of_what_an_entry_undoes),
        TEST(test_watch_of_a_merge_lets_the_loser_leave_and_the_winner_enter),
        TEST(test_watch_does_not_notice_a_merge_that_is_given_up),
        TEST(test_watch_that_begins_during_a_merge_lists_the_loser),
        TEST(test_watch_of_new_members_and_negations),
        TEST(test_watch_sees_days_pass),
        TEST(test_watch_sees_a_channel_and_a_first_event_age),
        TEST(test_watch_redefined_gives_the_differences),
        TEST(test_watch_dropped_and_begun_again_refuses_old_places),
        TEST(test_watch_that_cannot_be_evaluated_says_so),
        TEST(test_watch_journals_share_one_bound),
        TEST(test_watch_listing_is_as_of_its_entry),
        TEST(test_watch_from_a_time_loses_nothing_or_says_so),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
