/* The request loop of the suite `single`, for clients other than oneid-load. One thread.
 *
 * Request i is due at start + i / rate. Its latency counts from then, even if it is sent later.
 * The loop prints a line when the warm-up ends, and the latencies after the last answer. Then it
 * waits for the end of standard input, so that the benchmark can read the CPU clocks of live
 * processes at both lines. */
#ifndef BENCH_PACE_H
#define BENCH_PACE_H

#include <stddef.h>

enum { PACE_SOCKETS_MAX = 64 };

struct pace;

struct pace_options {
    size_t rate;      /* requests a second; 0: a closed loop */
    size_t seconds;   /* measured, after one second of warm-up */
    size_t in_flight; /* further requests wait for an answer */
    const int *fds;   /* the sockets that answers arrive on */
    size_t n_fds;     /* at most PACE_SOCKETS_MAX */
    void *ctx;        /* for the callbacks */
    void (*send)(void *ctx, double due_s);
    /* Reads from fds[index] and calls pace_answer for each complete answer. */
    void (*receive)(void *ctx, size_t index, struct pace *p);
};

void pace_run(const struct pace_options *o);

/* `due_s` is the value that `send` got for this request. */
void pace_answer(struct pace *p, double due_s);

#endif
