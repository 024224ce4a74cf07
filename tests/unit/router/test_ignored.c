#include "ignored.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct ignored list;
static Oneid__V1__StatusIgnored rows[IGNORED_ROWS];

static int setup(void **state)
{
    (void)state;
    memset(&list, 0, sizeof list);
    return 0;
}

static void note(const char *source, const char *what, msec_t now)
{
    ignored_note(&list, bytes_of_str(source), bytes_of_str(what), now);
}

static void test_parts_are_counted_by_source_and_name(void **state)
{
    (void)state;
    note("crm", "unknown key 'a'", 5);
    note("tmall", "unknown key 'a'", 6);
    note("crm", "unknown key 'a'", 7);
    assert_int_equal(ignored_list(&list, rows), 2);
    assert_true(bytes_equal(bytes_of_binary(rows[0].source), bytes_of_str("crm")));
    assert_true(bytes_equal(bytes_of_binary(rows[0].what), bytes_of_str("unknown key 'a'")));
    assert_int_equal(rows[0].count, 2);
    assert_int_equal(rows[0].last_ms, 7);
    assert_int_equal(rows[1].count, 1);
}

/* A producer that makes up names does not push out what is seen all the time. */
static void test_the_least_recent_row_makes_room(void **state)
{
    (void)state;
    char name[32];
    for (int i = 0; i < 10 * IGNORED_ROWS; i++) {
        (void)snprintf(name, sizeof name, "unknown key 'k%d'", i);
        note("", name, i);
        note("shop", "event: 'order' has no field 'coupon'", i);
    }
    assert_int_equal(ignored_list(&list, rows), IGNORED_ROWS);
    uint64_t sum = list.others, coupons = 0;
    for (size_t i = 0; i < IGNORED_ROWS; i++) {
        sum += rows[i].count;
        coupons += rows[i].source.len ? rows[i].count : 0;
    }
    assert_int_equal(sum, 20 * IGNORED_ROWS);
    assert_int_equal(coupons, 10 * IGNORED_ROWS);
}

static void test_long_names_are_cut_between_characters(void **state)
{
    (void)state;
    char what[3 * IGNORED_WHAT_MAX + 1] = "";
    for (int i = 0; i < IGNORED_WHAT_MAX; i++)
        memcpy(what + 3L * i, "\xE4\xB8\x8A", 4);
    note("", what, 1);
    assert_int_equal(ignored_list(&list, rows), 1);
    assert_int_equal(rows[0].what.len, IGNORED_WHAT_MAX / 3 * 3);
    assert_true(bytes_is_utf8(bytes_of_binary(rows[0].what)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_parts_are_counted_by_source_and_name, setup),
        cmocka_unit_test_setup(test_the_least_recent_row_makes_room, setup),
        cmocka_unit_test_setup(test_long_names_are_cut_between_characters, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
