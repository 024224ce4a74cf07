/* The table of daily activity: unknown days, and more channels than it has rows for. */
#include "gather_internal.h"

#include <proto/activity.h>

#include <oneid/v1/report.pb-c.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { TODAY = 20454 /* 2026-01-01 */, CHANNEL = 1, EVENTS = 2, SHOPS = 500 };

static void tell_name(struct gather *g, const char *name)
{
    struct count_row row = {.value = bytes_of_str(name)};
    assert_int_equal(activity_take(g, &(struct reply){.counts = &row, .n_counts = 1}), ERR_OK);
}

/* Takes the ledger's days. No member has the channel "gone". The table is in the gather's arena. */
static const Oneid__V1__ReportTable *table_of(struct gather *g, struct activity_ledger *l,
                                              int32_t first_whole_day, uint32_t days)
{
    Oneid__V1__ActivityList head = {GENERATED(activity_list), .first_whole_day = first_whole_day};
    struct buf packed = {0};
    generated_pack(&head.base, &packed);
    while (l->n_days > 0)
        activity_seal(l, &packed);
    *g = (struct gather){.wanted = days, .command.today = TODAY};
    assert_int_equal(activity_take(g, &(struct reply){.content = buf_bytes(&packed)}), ERR_OK);
    buf_free(&packed);
    for (unsigned shop = 1; shop <= SHOPS; shop++) {
        char name[16];
        (void)snprintf(name, sizeof name, "shop%03u", shop);
        tell_name(g, name);
    }
    tell_name(g, "pos");
    tell_name(g, "app");
    assert_int_equal(activity_answer(g), ERR_OK);
    const Oneid__V1__ReportTable *t =
        generated_unpack(&oneid__v1__report_table__descriptor, g->answer.rows, &g->arena, &g->err);
    assert_non_null(t);
    return t;
}

static void test_days_before_the_switch_are_unknown_and_later_ones_are_zero(void **state)
{
    (void)state;
    struct gather g;
    struct activity_ledger l = {0};
    struct buf text = {0};
    activity_note(&l, TODAY, TODAY - 9, bytes_of_str("app"), (struct activity_figures){9, 9, 9});
    activity_note(&l, TODAY, TODAY - 2, bytes_of_str("app"), (struct activity_figures){3, 2, 1});
    activity_note(&l, TODAY, TODAY, bytes_of_str(""), (struct activity_figures){0, 0, 1});
    activity_note(&l, TODAY, TODAY, bytes_of_str("pos"), (struct activity_figures){5, 0, 0});
    activity_note(&l, TODAY, TODAY, bytes_of_str("gone"), (struct activity_figures){2, 1, 0});
    const Oneid__V1__ReportTable *t = table_of(&g, &l, TODAY - 1, 4);
    for (size_t row = 0; row < t->groups; row++) {
        for (size_t k = 0; k < t->n_columns; k++) {
            const Oneid__V1__ReportColumn *c = t->columns[k];
            struct bytes cell =
                c->has_value[row] ? bytes_of_binary(c->cells[row]) : bytes_of_str("-");
            buf_put(&text, cell.data, cell.len);
            buf_put_u8(&text, k + 1 < t->n_columns ? ' ' : '\n');
        }
    }
    buf_put_u8(&text, 0);
    assert_string_equal((const char *)text.data, "2025-12-29 - - - - 1\n"
                                                 "2025-12-30 app 3 2 1 1\n"
                                                 "2025-12-31 - 0 0 0 0\n"
                                                 "2026-01-01 pos 5 0 0 0\n"
                                                 "2026-01-01 - 2 1 1 0\n");
    buf_free(&text);
    arena_close(&g.arena);
}

static void test_the_smallest_channels_are_summed_when_the_table_is_full(void **state)
{
    enum { DAYS = 50, SHOWN = (20000 - DAYS) / DAYS };
    (void)state;
    struct gather g;
    struct activity_ledger l = {0};
    char name[16];
    for (int32_t day = TODAY - DAYS + 1; day <= TODAY; day++) {
        for (unsigned shop = 1; shop <= SHOPS; shop++) {
            (void)snprintf(name, sizeof name, "shop%03u", shop);
            activity_note(&l, TODAY, day, bytes_of_str(name),
                          (struct activity_figures){.events = shop});
        }
    }
    const Oneid__V1__ReportTable *t = table_of(&g, &l, 0, DAYS);
    uint64_t sum = 0;
    assert_int_equal(t->groups, DAYS * (SHOWN + 1));
    for (size_t row = 0; row < t->groups; row++) {
        ProtobufCBinaryData cell = t->columns[EVENTS]->cells[row];
        (void)snprintf(name, sizeof name, "%.*s", (int)cell.len, (const char *)cell.data);
        uint64_t events = strtoull(name, NULL, 10);
        assert_true(!t->columns[CHANNEL]->has_value[row] || events > SHOPS - SHOWN);
        sum += events;
    }
    assert_int_equal(sum, DAYS * SHOPS * (SHOPS + 1) / 2);
    arena_close(&g.arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_days_before_the_switch_are_unknown_and_later_ones_are_zero),
        cmocka_unit_test(test_the_smallest_channels_are_summed_when_the_table_is_full),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
