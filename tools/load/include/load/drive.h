/* Keeps a number of requests in flight, or sends them at a fixed rate, and measures.
 *
 * Closed loop (rate 0): a new request starts when one is answered. Open loop: request i is due at
 * start + i / rate, regardless of the answers. Its latency counts from the due time, even if it is
 * sent later, so a stall is not hidden (coordinated omission). Single-threaded. Only one drive may
 * run in a process at a time, because it handles SIGINT and SIGTERM. */
#ifndef LOAD_DRIVE_H
#define LOAD_DRIVE_H

#include <base/clock.h>
#include <load/measure.h>
#include <oneid/oneid.h>

/* A source of requests. */
struct drive_source {
    void *ctx;
    /* Builds the next request and returns its kind; OP_KINDS: no more requests. `tag` (initially 0)
     * is passed back with the answer. */
    enum op (*next)(void *ctx, uint64_t *tag);
    /* Sends the built request. Called again for the same request after ONEID_ERR_BUSY. */
    struct oneid_call *(*send)(void *ctx, struct oneid_client *c, uint32_t deadline_ms);
    /* Runs for each answer; may be NULL. */
    void (*answered)(void *ctx, enum op op, uint64_t tag, enum oneid_code code);
};

struct drive_options {
    uint32_t in_flight;   /* closed loop: the exact number; open loop: the maximum */
    double rate;          /* per second; 0: closed loop */
    double phase;         /* open loop: request i is due at start + (i + phase) / rate */
    usec_t start_us;      /* on the monotonic clock; in the past: at once */
    usec_t duration_us;   /* of sending, warm-up included; 0: until the source ends */
    usec_t warmup_us;     /* answers before that are not counted */
    uint64_t requests;    /* to send at most; 0: no limit */
    uint32_t deadline_ms; /* 0: the client's */
};

/* Returns when all sent requests are answered. SIGINT or SIGTERM stops the sending; a second signal
 * also stops the waiting. Takes the client and closes it. `out` must be open and empty; it counts
 * request errors by code. False: out of memory. */
bool drive_run(struct oneid_client *c, const struct drive_options *o, const struct drive_source *s,
               struct measure *out);

#endif
