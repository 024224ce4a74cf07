/* Delivers requests to routers: batches, retries, fail-over and deadlines.
 *
 * It never blocks and has no lock: one thread at a time may use it. Times are monotonic. */
#ifndef CLIENT_COURIER_H
#define CLIENT_COURIER_H

#include "flight.h"

#include <oneid/oneid.h>

#include <proto/request.h>

#define NEVER_MS INT64_MAX

struct courier;

/* Gets the final answer, or the error of a missed deadline, inside courier_turn. It must end `x`,
 * and may start and end other exchanges. */
typedef void (*courier_cb)(struct exchange *x, const struct response *answer);

/* The options are checked and have their defaults. ERR_USAGE, ERR_INVALID, ERR_NOMEM, ERR_IO. */
enum error_code courier_open(const struct oneid_options *o, courier_cb on_answer,
                             struct courier **out, struct error *err);
/* End all exchanges first. Accepts NULL. */
void courier_close(struct courier *c);
/* True in a forked child. Safe on any thread, and in a signal handler. */
bool courier_is_inherited(const struct courier *c);

/* Sets the deadline of `r`, encodes it, and queues it after `delay_ms`. A full batch leaves at
 * once. NULL: no memory. */
struct exchange *courier_start(struct courier *c, struct request *r, uint32_t delay_ms,
                               msec_t deadline_ms, msec_t now);
/* Asks the router, with the next flush, to stop its work. Best effort. */
void courier_recall(struct courier *c, const struct exchange *x);
/* Does no I/O. Later answers are ignored. */
void courier_end(struct courier *c, struct exchange *x);

/* Sends the queued requests. */
void courier_flush(struct courier *c, msec_t now);
/* Receives answers, retries or ends late requests, and flushes. */
void courier_turn(struct courier *c, msec_t now);
/* A turn is needed when the descriptor is readable, and at the due time. */
int courier_fd(const struct courier *c);
msec_t courier_due_ms(const struct courier *c);
/* True: no exchange is open. */
bool courier_is_idle(const struct courier *c);

#endif
