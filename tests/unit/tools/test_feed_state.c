#include <health/feed_state.h>
#include <proto/bookmark.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define NOW INT64_C(1772330400000)
#define MINUTE INT64_C(60000)
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)

static struct buf value;
static struct oneid_bookmark stored;

static int forget(void **state)
{
    (void)state;
    buf_free(&value);
    stored = (struct oneid_bookmark){0};
    return 0;
}

static struct feed_summary report(struct feed_report r)
{
    struct buf next = {0};
    r.now_ms = r.now_ms ? r.now_ms : NOW;
    feed_state_merge(stored.version ? &stored : NULL, &r, &next);
    buf_free(&value);
    value = next;
    stored = (struct oneid_bookmark){.value = {(const char *)value.data, value.len}, .version = 1};
    return feed_state_sum(&stored, r.generation);
}

static struct feed_summary partition(uint32_t id, uint64_t lag, msec_t age_ms, const char *stopped)
{
    struct feed_partition_report p = {id, lag, NOW - age_ms, stopped};
    return report((struct feed_report){.partitions = &p, .n_partitions = 1, .rows = 10});
}

static void test_copies_add_up_and_take_partitions_over(void **state)
{
    (void)state;
    assert_int_equal(feed_state_sum(NULL, 0).condition, FEED_CONDITION_UNATTENDED);
    partition(1, 5, 6 * MINUTE, "金额\033 is no number");
    struct feed_summary s = partition(0, 7, 100, NULL);
    assert_int_equal(s.condition, FEED_CONDITION_STOPPED);
    assert_string_equal(s.reason, "partition 1: 金额? is no number");
    assert_int_equal(s.lag, 12);
    assert_int_equal(s.rows, 20);
    assert_int_equal(partition(1, 4, 6 * MINUTE, NULL).condition, FEED_CONDITION_LAGS);
    s = partition(1, 0, 6 * MINUTE, NULL);
    assert_int_equal(s.condition, FEED_CONDITION_RUNS);
    assert_int_equal(s.behind_ms, 100);
    stored.age_ms = FEED_STATE_STALE_MS;
    assert_int_equal(feed_state_sum(&stored, 0).condition, FEED_CONDITION_UNATTENDED);
}

static void test_a_well_copy_hides_no_other(void **state)
{
    (void)state;
    partition(1, 0, 0, NULL);
    report((struct feed_report){.trouble = "no broker answers", .refused = 2});
    stored.age_ms = FEED_STATE_EVERY_MS;
    assert_int_equal(partition(0, 0, 0, NULL).condition, FEED_CONDITION_FAILS);
    stored.age_ms = FEED_STATE_EVERY_MS;
    struct feed_summary s = partition(0, 0, 0, NULL);
    assert_int_equal(s.condition, FEED_CONDITION_RUNS);
    assert_int_equal(s.refused_age_ms, 2 * FEED_STATE_EVERY_MS);
    stored.age_ms = FEED_STATE_LAGS_MS;
    assert_int_equal(partition(0, 0, 0, NULL).condition, FEED_CONDITION_LAGS);
    /* The topic was made anew, with one partition. */
    assert_int_equal(report((struct feed_report){.rewound_ms = 1}).condition, FEED_CONDITION_RUNS);
}

static void test_a_restore_asks_for_the_oldest_unsettled_message(void **state)
{
    (void)state;
    partition(0, 0, 0, NULL);
    assert_int_equal(partition(1, 9, 120 * MINUTE, NULL).rewind_ms, 0);
    partition(1, 0, 0, "its offset is gone");
    assert_int_equal(feed_state_sum(&stored, 7).rewind_ms, NOW - 130 * MINUTE);
    struct feed_partition_report p = {.id = 1};
    report((struct feed_report){.generation = 7, .partitions = &p, .n_partitions = 1});
    assert_int_equal(feed_state_sum(&stored, 7).rewind_ms, NOW - 130 * MINUTE);
    assert_int_equal(feed_state_sum(&stored, 8).rewind_ms, NOW - 130 * MINUTE);
    struct feed_report rewound = {.generation = 7, .rewound_ms = NOW - 130 * MINUTE};
    assert_int_equal(report(rewound).rewind_ms, 0);
    assert_int_equal(feed_state_sum(&stored, 8).rewind_ms, NOW - 140 * MINUTE);
}

static void test_many_stopped_partitions_fit_and_damage_is_survived(void **state)
{
    (void)state;
    static struct feed_partition_report all[2000];
    static char reason[1000];
    memset(reason, 'x', sizeof reason - 1);
    for (uint32_t i = 0; i < 2000; i++)
        all[i] = (struct feed_partition_report){UINT32_MAX - i, UINT64_MAX, 1, i % 2 ? reason : ""};
    struct feed_report r = {.partitions = all, .n_partitions = 2000, .trouble = reason};
    assert_int_equal(report(r).n_stopped, 640);
    assert_true(value.len <= BOOKMARK_VALUE_MAX);
    stored.value.len--;
    assert_int_equal(feed_state_sum(&stored, 0).condition, FEED_CONDITION_UNATTENDED);
    assert_int_equal(partition(0, 3, 0, NULL).lag, 3);
}

/* The feed's warnings as bits, after the report of a copy that has read all. */
static unsigned warnings_at(msec_t now_ms, struct feed_intake intake)
{
    const struct feed_partition_report p = {0};
    struct feed_summary s = report((struct feed_report){
        .now_ms = now_ms, .partitions = &p, .n_partitions = 1, .intake = &intake});
    unsigned bits = 0;
    for (unsigned i = 0; i < FEED_WARNINGS; i++)
        bits |= (unsigned)s.warns[i] << i;
    return bits;
}
#define AT(now_ms, ...) warnings_at(now_ms, (struct feed_intake){__VA_ARGS__})
#define BIT(kind) (1U << FEED_WARNING_##kind)

/* Three weeks without a warning. Returns the time of the last message. */
static msec_t trade(msec_t open_ms)
{
    msec_t heard_ms = 0;
    for (msec_t t = 0; t < 21 * DAY; t += 10 * MINUTE) {
        heard_ms = t % DAY <= open_ms ? NOW + t : heard_ms;
        assert_int_equal(AT(NOW + t, .heard_ms = heard_ms), 0);
    }
    return heard_ms;
}

static void test_a_small_shops_night_is_no_silence(void **state)
{
    (void)state;
    msec_t last = trade(8 * HOUR);
    assert_int_equal(AT(last + 31 * HOUR, 0), 0);
    assert_int_equal(AT(last + 33 * HOUR, 0), BIT(SOURCE_SILENT));
}

static void test_a_busy_shops_silence_is_told_after_an_hour(void **state)
{
    (void)state;
    msec_t last = trade(DAY);
    assert_int_equal(AT(last + 59 * MINUTE, 0), 0);
    assert_int_equal(AT(last + 61 * MINUTE, 0), BIT(SOURCE_SILENT));
    assert_int_equal(AT(last + 2 * HOUR, .heard_ms = last + 2 * HOUR), 0);
}

static void test_an_empty_topic_is_told_after_a_day(void **state)
{
    (void)state;
    assert_int_equal(AT(NOW, 0), 0);
    assert_int_equal(AT(NOW + 25 * HOUR, 0), BIT(SOURCE_SILENT));
    stored.age_ms = FEED_STATE_STALE_MS; /* nobody would hear a message */
    assert_false(feed_state_sum(&stored, 0).warns[FEED_WARNING_SOURCE_SILENT]);
}

static void test_a_source_lags_until_it_catches_up_or_ends(void **state)
{
    (void)state;
    assert_int_equal(AT(NOW, .sent_ms = NOW - 9 * HOUR, .changed_ms = NOW - 9 * HOUR), 0);
    assert_int_equal(AT(NOW, .sent_ms = NOW, .changed_ms = NOW - 3 * HOUR), BIT(SOURCE_LAGS));
    assert_int_equal(AT(NOW + HOUR, 0), 0);
    assert_int_equal(AT(NOW + 2 * HOUR, .sent_ms = NOW + 2 * HOUR), BIT(SOURCE_LAGS));
    assert_int_equal(AT(NOW + 2 * HOUR, .changed_ms = NOW + 2 * HOUR), 0);
}

static void test_skips_count_only_if_no_copy_takes_messages(void **state)
{
    (void)state;
    assert_int_equal(AT(NOW, .seen_ms[FEED_WARNING_SKIPS] = NOW), BIT(SKIPS));
    assert_int_equal(AT(NOW, .taken_ms = NOW - 14 * HOUR), 0);
    assert_int_equal(AT(NOW, .seen_ms[FEED_WARNING_SKIPS] = NOW), 0);
    assert_int_equal(AT(NOW + 11 * HOUR, .seen_ms[FEED_WARNING_SKIPS] = NOW + 11 * HOUR),
                     BIT(SKIPS));
    assert_int_equal(AT(NOW, .patterns = 1, .taken_ms = NOW), 0);
    assert_int_equal(AT(NOW, .patterns = 2, .seen_ms[FEED_WARNING_SKIPS] = NOW), BIT(SKIPS));
    assert_int_equal(AT(NOW, .patterns = 3), 0);
}

static void test_a_warning_outlasts_its_copy_for_a_day(void **state)
{
    (void)state;
    assert_int_equal(AT(NOW, .seen_ms[FEED_WARNING_OUT_OF_ORDER] = NOW,
                        .details[FEED_WARNING_OUT_OF_ORDER] = "订单\033"),
                     BIT(OUT_OF_ORDER));
    assert_int_equal(AT(NOW + 23 * HOUR, .heard_ms = NOW + 23 * HOUR), BIT(OUT_OF_ORDER));
    struct feed_summary s = feed_state_sum(&stored, 0);
    assert_string_equal((const char *)s.details[FEED_WARNING_OUT_OF_ORDER], "订单?");
    assert_int_equal(AT(NOW + DAY, 0), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_copies_add_up_and_take_partitions_over, forget),
        cmocka_unit_test_teardown(test_a_well_copy_hides_no_other, forget),
        cmocka_unit_test_teardown(test_a_restore_asks_for_the_oldest_unsettled_message, forget),
        cmocka_unit_test_teardown(test_many_stopped_partitions_fit_and_damage_is_survived, forget),
        cmocka_unit_test_teardown(test_a_small_shops_night_is_no_silence, forget),
        cmocka_unit_test_teardown(test_a_busy_shops_silence_is_told_after_an_hour, forget),
        cmocka_unit_test_teardown(test_an_empty_topic_is_told_after_a_day, forget),
        cmocka_unit_test_teardown(test_a_source_lags_until_it_catches_up_or_ends, forget),
        cmocka_unit_test_teardown(test_skips_count_only_if_no_copy_takes_messages, forget),
        cmocka_unit_test_teardown(test_a_warning_outlasts_its_copy_for_a_day, forget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
