#include <base/duty.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { REST_US = 2000 };

static usec_t rest(void *worked_us, usec_t work_us)
{
    *(usec_t *)worked_us += work_us;
    return REST_US;
}

static void work(usec_t us)
{
    for (usec_t end = clock_thread_us() + us; clock_thread_us() < end;)
        duty_step();
}

static void test_a_thread_rests_for_its_cpu_time_only_while_it_follows(void **state)
{
    (void)state;
    usec_t worked_us = 0, cpu_us = clock_thread_us(), began_us = clock_mono_us();
    duty_follow(rest, &worked_us);
    while (worked_us == 0 && clock_thread_us() - cpu_us < 1000000)
        work(1000);
    assert_in_range(worked_us, 1, clock_thread_us() - cpu_us);
    assert_true(clock_mono_us() - began_us >= worked_us + REST_US);
    worked_us = 0;
    duty_rest(7);
    assert_int_equal(worked_us, 7);
    duty_follow(NULL, NULL);
    work(5000);
    duty_rest(7);
    assert_int_equal(worked_us, 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_thread_rests_for_its_cpu_time_only_while_it_follows)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
