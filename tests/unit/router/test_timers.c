#include "timers.h"

#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum { TIMERS_MAX = 20, NOW = 10 };

static void compare(const struct timers *a, const msec_t *list, size_t n)
{
    msec_t next = TIMERS_NEVER;
    size_t first_due = n, found = n;
    for (size_t i = n; i-- > 0;) {
        next = list[i] < next ? list[i] : next;
        first_due = list[i] <= NOW ? i : first_due;
    }
    assert_int_equal(timers_next_ms(a), next);
    assert_int_equal(timers_find_due(a, NOW, &found), first_due < n);
    assert_int_equal(found, first_due);
}

static void test_timers_agrees_with_a_plain_list(void **state)
{
    struct rng rng = rng_of_seed(1);
    (void)state;
    for (size_t n = 1; n <= TIMERS_MAX; n++) {
        struct timers a;
        msec_t list[TIMERS_MAX];
        assert_true(timers_init(&a, n));
        for (size_t i = 0; i < n; i++)
            list[i] = TIMERS_NEVER;
        for (int step = 0; step < 1000; step++) {
            size_t i = rng_below(&rng, n);
            list[i] = rng_below(&rng, 2) ? (msec_t)rng_below(&rng, 50) : TIMERS_NEVER;
            timers_set(&a, i, list[i]);
            compare(&a, list, n);
        }
        timers_close(&a);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_timers_agrees_with_a_plain_list)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
