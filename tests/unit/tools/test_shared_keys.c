#include <formats/shared_keys.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static void add(struct shared_keys *k, const char *value, const char *reason, uint64_t one_id,
                uint64_t times)
{
    char copy[32]; /* the argument need not outlive the call */
    (void)snprintf(copy, sizeof copy, "%s", reason);
    shared_keys_add(k, bytes_of_str("phone"), bytes_of_str(value), copy, one_id, times);
}

static void test_shared_keys_are_ordered_by_people(void **state)
{
    struct shared_keys k = {0};
    (void)state;
    add(&k, "often", "limit", 1, 100);
    for (uint64_t person = 1; person <= 5000; person++) {
        char own[16];
        (void)snprintf(own, sizeof own, "own%d", (int)person);
        add(&k, "shared", "limit", person, 1);
        add(&k, own, "limit", person, 1);
    }
    shared_keys_sort(&k);
    assert_int_equal(k.n, 5002);
    assert_true(bytes_equal(k.list[0].value, bytes_of_str("shared")));
    assert_int_equal(k.list[0].people, 5000);
    assert_int_equal(k.list[0].times, 5000);
    assert_true(bytes_equal(k.list[1].value, bytes_of_str("often")));
    assert_int_equal(k.list[1].people, 1);
    shared_keys_close(&k);
}

/* One person names it beside two of his identities: two pairs, one person. */
static void test_shared_keys_count_a_person_once(void **state)
{
    struct shared_keys k = {0};
    (void)state;
    add(&k, "a", "limit", 7, 2);
    add(&k, "a", "limit", 7, 3);
    add(&k, "a", "non_bridging", 7, 1);
    shared_keys_sort(&k);
    assert_int_equal(k.n, 2);
    assert_int_equal(k.list[0].people, 1);
    assert_int_equal(k.list[0].times, 5);
    assert_string_equal(k.list[0].reason, "limit");
    assert_string_equal(k.list[1].reason, "non_bridging");
    shared_keys_close(&k);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_shared_keys_are_ordered_by_people),
        cmocka_unit_test(test_shared_keys_count_a_person_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
