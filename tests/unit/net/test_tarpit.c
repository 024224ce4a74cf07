#include "tarpit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { NOW = 1000000 };

static void test_tarpit_delays_only_a_failing_address_and_forgives(void **state)
{
    struct tarpit t = {0};
    (void)state;
    for (int i = 0; i < 1000; i++) {
        assert_int_equal(tarpit_delay_ms(&t, 1, NOW), i > TARPIT_FREE_FAILURES ? TARPIT_MS : 0);
        tarpit_note_failure(&t, 1, NOW);
    }
    assert_int_equal(tarpit_delay_ms(&t, 2, NOW), 0);
    assert_int_equal(tarpit_delay_ms(&t, 1, NOW + 1000), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tarpit_delays_only_a_failing_address_and_forgives),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
