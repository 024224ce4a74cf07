#include <loop/loop.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

enum { N = 500 };

static struct {
    struct loop *loop;
    size_t fired;
    msec_t last_due;
    int fds[2];
} rig;

static void on_timer(void *ctx)
{
    const struct loop_timer *t = ctx;
    assert_in_range(t->due, rig.last_due, loop_now(rig.loop));
    rig.last_due = t->due;
    rig.fired++;
}

static void test_timers_fire_in_order_unless_stopped(void **state)
{
    static struct loop_timer timers[N];
    (void)state;
    for (size_t i = 0; i < (size_t)3 * N; i++) {
        timers[i % N].fire = on_timer;
        timers[i % N].ctx = &timers[i % N];
        loop_timer_start(rig.loop, &timers[i % N], (msec_t)(i * 7919 % 31));
    }
    for (size_t i = 0; i < N; i += 2)
        loop_timer_stop(rig.loop, &timers[i]);
    for (msec_t end = loop_now(rig.loop) + 31; loop_now(rig.loop) < end;)
        loop_turn(rig.loop, 1);
    assert_int_equal(rig.fired, N / 2);
}

static void unwatch_both(void *ctx, int fd, unsigned events)
{
    (void)fd;
    (void)events;
    ++*(int *)ctx;
    loop_unwatch(rig.loop, rig.fds[0]);
    loop_unwatch(rig.loop, rig.fds[1]);
}

static void test_an_unwatched_descriptor_gets_no_pending_event(void **state)
{
    int calls = 0;
    (void)state;
    assert_int_equal(pipe(rig.fds), 0);
    assert_int_equal(write(rig.fds[1], "x", 1), 1);
    assert_true(loop_watch(rig.loop, rig.fds[0], LOOP_READ, unwatch_both, &calls));
    assert_true(loop_watch(rig.loop, rig.fds[1], LOOP_WRITE, unwatch_both, &calls));
    loop_turn(rig.loop, -1);
    assert_int_equal(calls, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_timers_fire_in_order_unless_stopped),
        cmocka_unit_test(test_an_unwatched_descriptor_gets_no_pending_event)};
    if (loop_open(&rig.loop, NULL) != ERR_OK)
        return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    loop_free(rig.loop);
    return failed;
}
