#include "pace.h"

#include "common.h"

#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <time.h>

enum { WARMUP_S = 1, SILENCE_MAX_S = 120 };

struct pace {
    const struct pace_options *o;
    struct pollfd fds[PACE_SOCKETS_MAX];
    size_t in_flight;
    bool is_warm;
    struct latencies latencies;
};

void pace_answer(struct pace *p, double due_s)
{
    p->in_flight--;
    if (p->is_warm)
        latencies_add(&p->latencies, now_s() - due_s);
}

/* False: the time ran out. */
static bool receive_within(struct pace *p, double seconds)
{
    struct timespec t = {.tv_sec = (time_t)seconds};
    t.tv_nsec = (long)((seconds - (double)t.tv_sec) * 1e9);
    size_t n = p->in_flight ? p->o->n_fds : 0;
    int ready = ppoll(p->fds, n, &t, NULL);
    if (ready < 0 && errno != EINTR)
        die("ppoll failed with errno %d", errno);
    for (size_t i = 0; ready > 0 && i < n; i++) {
        if (p->fds[i].revents)
            p->o->receive(p->o->ctx, i, p);
    }
    return ready != 0;
}

static void wait_for_fewer(struct pace *p, size_t in_flight)
{
    while (p->in_flight >= in_flight) {
        if (!receive_within(p, SILENCE_MAX_S))
            die("no answer for %d s", SILENCE_MAX_S);
    }
}

static void send_for(struct pace *p, double seconds)
{
    const struct pace_options *o = p->o;
    double began = now_s();
    for (size_t sent = 0;;) {
        wait_for_fewer(p, o->in_flight);
        double now = now_s(), due = o->rate ? began + (double)sent / (double)o->rate : now;
        if (due >= began + seconds)
            break;
        if (due > now) {
            (void)receive_within(p, due - now);
            continue;
        }
        o->send(o->ctx, due);
        sent++;
        p->in_flight++;
    }
    wait_for_fewer(p, 1);
}

void pace_run(const struct pace_options *o)
{
    struct pace p = {.o = o};
    for (size_t i = 0; i < o->n_fds; i++)
        p.fds[i] = (struct pollfd){.fd = o->fds[i], .events = POLLIN};
    (void)prctl(PR_SET_TIMERSLACK, 1UL); /* the default would add 50 us to each latency */
    send_for(&p, WARMUP_S);
    p.is_warm = true;
    puts("{\"warm\":true}");
    (void)fflush(stdout);
    double began = now_s();
    send_for(&p, (double)o->seconds);
    latencies_print(&p.latencies, now_s() - began, 0);
    (void)fflush(stdout);
    latencies_free(&p.latencies);
    (void)getchar();
}
