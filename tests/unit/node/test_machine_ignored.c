/* The list of what was refused or ignored, in the machine: retries, ageing and clearing. */
#include "machine_rig.h"

#include <cluster/rules.h>
#include <proto/ignored.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void switch_to(struct world *w, uint32_t rules)
{
    struct command c = {.type = COMMAND_RULES,
                        .rules = rules,
                        .catalogue = machine_catalogue(w->machines[0])->version};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
}

static struct reply add(struct world *w, struct bytes report)
{
    return world_run_at(w, 0, &(struct command){.type = COMMAND_IGNORED_ADD, .content = report});
}

static struct reply report(struct world *w, uint64_t sender, uint64_t number, const char *source,
                           msec_t at)
{
    struct ignored_outbox o = {.sender = sender, .number = number - 1};
    ignored_note(&o.open, bytes_of_str(source), bytes_of_str("unknown key 'a'"), 1, at);
    ignored_seal(&o);
    struct reply r = add(w, buf_bytes(&o.report));
    ignored_outbox_free(&o);
    return r;
}

static void clear(struct world *w, const char *source)
{
    struct command c = {.type = COMMAND_IGNORED_CLEAR, .name = bytes_of_str(source)};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
}

static uint64_t count(struct world *w, const char *source)
{
    struct reply r;
    struct error err;
    struct command c = {.type = COMMAND_IGNORED, .name = bytes_of_str(source)};
    machine_read(w->machines[0], w->now, &c, &w->arena, &r);
    assert_int_equal(r.status, REPLY_OK);
    const Oneid__V1__IgnoredList *list = ignored_unpack(r.rows, &w->arena, &err);
    uint64_t sum = 0;
    assert_non_null(list);
    for (size_t i = 0; i < list->n_rows; i++)
        sum += list->rows[i]->count;
    return sum;
}

static void test_a_report_counts_once_also_after_a_clear(void **state)
{
    struct world *w = *state;
    switch_to(w, RULES_IGNORED);
    for (int round = 0; round < 2; round++) {
        assert_int_equal(report(w, 7, 1, "crm", w->now).status, REPLY_OK);
        assert_int_equal(report(w, 8, 1, "crm", w->now).status, REPLY_OK);
        assert_int_equal(report(w, 7, 2, "", w->now).status, REPLY_OK);
        world_reopen(w);
    }
    assert_int_equal(count(w, "crm"), 2);
    assert_int_equal(count(w, "-"), 1);
    clear(w, "crm");
    (void)report(w, 8, 1, "crm", w->now);
    assert_int_equal(count(w, ""), 1);
    clear(w, "");
    assert_int_equal(count(w, ""), 0);
    world_check(w);
    world_replay(w);
}

static void test_a_busy_sender_outlasts_many_restarts_of_others(void **state)
{
    struct world *w = *state;
    switch_to(w, RULES_IGNORED);
    for (uint64_t i = 0; i < 600; i++) {
        (void)report(w, 1, i / 100 + 1, "busy", w->now);
        (void)report(w, i + 2, 1, "others", w->now);
    }
    assert_int_equal(count(w, "busy"), 6);
    assert_int_equal(count(w, "others"), 600);
}

static void test_rows_age_by_the_cluster_s_clock(void **state)
{
    struct world *w = *state;
    switch_to(w, RULES_IGNORED);
    (void)report(w, 1, 1, "ahead", INT64_MAX);
    (void)report(w, 1, 2, "behind", INT64_MIN);
    w->now += (msec_t)IGNORED_KEEP_DAYS * MSEC_PER_DAY;
    assert_int_equal(count(w, ""), 2);
    w->now++;
    assert_int_equal(count(w, ""), 0);
    (void)report(w, 1, 3, "ahead", w->now);
    assert_int_equal(count(w, ""), 1);
}

static void test_early_and_broken_reports_store_nothing(void **state)
{
    struct world *w = *state;
    struct bytes row;
    switch_to(w, RULES_RECORDS);
    assert_int_equal(report(w, 1, 1, "crm", w->now).error, ERR_CONFLICT);
    switch_to(w, RULES_IGNORED);
    assert_int_equal(add(w, bytes_of_str("\xFF")).error, ERR_INVALID);
    assert_int_equal(add(w, bytes_of("\x0A\x00", 2)).error, ERR_INVALID); /* no sender */
    assert_false(store_get(w->stores[0], bytes_of_str("i"), &row));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(test_a_report_counts_once_also_after_a_clear),
                                       TEST(test_a_busy_sender_outlasts_many_restarts_of_others),
                                       TEST(test_rows_age_by_the_cluster_s_clock),
                                       TEST(test_early_and_broken_reports_store_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
