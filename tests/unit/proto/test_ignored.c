/* The bounded list: who makes room, and that no count is lost. */
#include <proto/ignored.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct ignored_outbox box;
static struct arena arena;

static int teardown(void **state)
{
    (void)state;
    ignored_outbox_free(&box);
    arena_close(&arena);
    return 0;
}

static void note(const char *source, const char *what, uint64_t count, msec_t now)
{
    ignored_note(&box.open, bytes_of_str(source), bytes_of_str(what), count, now);
}

static void invent(const char *source, int n, uint64_t count, msec_t now)
{
    char name[32];
    for (int i = 0; i < n; i++) {
        (void)snprintf(name, sizeof name, "unknown key 'k%d'", i);
        note(source, name, count, now);
    }
}

struct sum {
    size_t rows;
    uint64_t count;
};

static bool matches(ProtobufCBinaryData text, const char *wanted)
{
    return !wanted || bytes_equal(bytes_of_binary(text), bytes_of_str(wanted));
}

/* NULL: any. A rest counts, but is no row. */
static struct sum sum_of(const char *source, const char *what)
{
    Oneid__V1__IgnoredList list = ignored_rows(&box.open, &arena);
    struct sum s = {0};
    for (size_t i = 0; i < list.n_rows; i++) {
        if (matches(list.rows[i]->source, source) && matches(list.rows[i]->what, what))
            s = (struct sum){s.rows + (list.rows[i]->what.len > 0), s.count + list.rows[i]->count};
    }
    return s;
}

static void test_parts_are_counted_by_source_and_reason(void **state)
{
    (void)state;
    note("crm", "unknown key 'a'", 1, 6);
    note("tmall", "unknown key 'a'", 1, 9);
    note("crm", "unknown key 'a'", 1, 7);
    note("crm", "unknown key 'a'", 1, 5);
    const Oneid__V1__StatusIgnored *row = ignored_rows(&box.open, &arena).rows[0];
    assert_true(matches(row->source, "crm") && matches(row->what, "unknown key 'a'"));
    assert_int_equal(row->count, 3);
    assert_int_equal(row->first_ms, 5);
    assert_int_equal(row->last_ms, 7);
    assert_int_equal(sum_of("tmall", NULL).count, 1);
}

static void test_floods_push_out_only_their_own_rows(void **state)
{
    (void)state;
    invent("crm", 100, 1, 1);
    for (char web[] = "web0"; web[3] < '8'; web[3]++)
        invent(web, 1000, 50, 2);
    invent("late", 100, 1, 3);
    assert_int_equal(sum_of("crm", NULL).rows, 100);
    assert_int_equal(sum_of("late", NULL).rows, 100);
    assert_int_equal(sum_of("web3", NULL).count, 50000);
    assert_int_equal(sum_of(NULL, NULL).rows, IGNORED_ROWS);
}

static void test_a_frequent_row_outlasts_a_flood_and_a_flood_its_day(void **state)
{
    (void)state;
    note("web", "frequent", 10, 1);
    invent("web", 1000, 2, 2);
    assert_int_equal(sum_of("web", "frequent").count, 10);
    note("web", "new", 1, 3 + MSEC_PER_DAY);
    note("web", "newer", 1, 4 + MSEC_PER_DAY);
    assert_int_equal(sum_of("web", "new").count, 1);
    assert_int_equal(sum_of("web", NULL).rows, IGNORED_ROWS_OF_SOURCE);
}

static void test_the_fullest_report_fits_and_keeps_its_sum(void **state)
{
    (void)state;
    char source[80], what[200];
    struct error err;
    note("crm", "frequent", UINT64_C(1) << 50, 0);
    for (int i = 0; i < 6 * 400; i++) {
        (void)snprintf(source, sizeof source, "%-70d", i / 6);
        (void)snprintf(what, sizeof what, "%-170d", i);
        note(source, what, UINT64_C(1) << 40, -1);
    }
    assert_int_equal(sum_of("crm", NULL).count, UINT64_C(1) << 50);
    assert_int_equal(sum_of(NULL, NULL).count, (UINT64_C(6) * 400 + 1024) << 40);
    ignored_seal(&box);
    assert_true(ignored_is_empty(&box.open));
    assert_in_range(box.report.len, 200 << 10, IGNORED_PACKED_MAX);
    assert_non_null(ignored_unpack(buf_bytes(&box.report), &arena, &err));
}

static void test_long_reasons_are_cut_between_characters(void **state)
{
    (void)state;
    char what[3 * IGNORED_WHAT_MAX + 1] = "";
    for (int i = 0; i < IGNORED_WHAT_MAX; i++)
        memcpy(what + 3L * i, "\xE4\xB8\x8A", 4);
    note("", what, 1, 1);
    ignored_note_refusal(&box.open, bytes_of_str(""), bytes_of_str(what), 1);
    Oneid__V1__IgnoredList list = ignored_rows(&box.open, &arena);
    assert_int_equal(list.n_rows, 2);
    for (size_t i = 0; i < list.n_rows; i++) {
        assert_in_range(list.rows[i]->what.len, IGNORED_WHAT_MAX - 2, IGNORED_WHAT_MAX);
        assert_true(bytes_is_utf8(bytes_of_binary(list.rows[i]->what)));
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_parts_are_counted_by_source_and_reason),
        TEST(test_floods_push_out_only_their_own_rows),
        TEST(test_a_frequent_row_outlasts_a_flood_and_a_flood_its_day),
        TEST(test_the_fullest_report_fits_and_keeps_its_sum),
        TEST(test_long_reasons_are_cut_between_characters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
