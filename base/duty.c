#include <base/duty.h>

#include <time.h>

enum { LOOK_STEPS = 32, PIECE_US = 500 };

static _Thread_local struct duty {
    duty_rest_cb rest;
    void *ctx;
    unsigned steps;
    usec_t began_us, cpu_us; /* monotonic and CPU time at the start of the piece */
} own;

void duty_follow(duty_rest_cb rest, void *ctx)
{
    own = (struct duty){rest, ctx, 0, clock_mono_us(), clock_thread_us()};
}

void duty_rest(usec_t work_us)
{
    usec_t us = own.rest ? own.rest(own.ctx, work_us) : 0;
    if (us > 0)
        (void)nanosleep(&(struct timespec){us / 1000000, us % 1000000 * 1000}, NULL);
}

/* The monotonic clock is read first, because it needs no system call. */
void duty_step(void)
{
    if (!own.rest || ++own.steps % LOOK_STEPS != 0 || clock_mono_us() - own.began_us < PIECE_US)
        return;
    usec_t cpu_us = clock_thread_us();
    duty_rest(cpu_us - own.cpu_us);
    own.cpu_us = cpu_us;
    own.began_us = clock_mono_us();
}
