/* Delivers requests to routers: batches, retries, failover and deadlines.
 *
 * It never blocks and has no lock: one thread at a time may use it. Times are monotonic. */
#ifndef CLIENT_TRANSPORT_H
#define CLIENT_TRANSPORT_H

#include "flight.h"

#include <oneid/oneid.h>

#include <proto/request.h>

#define NEVER_MS INT64_MAX

struct transport;

/* Gets the final answer, or the error of a missed deadline, inside transport_turn. It must end `x`,
 * and may start and end other exchanges. */
typedef void (*transport_cb)(struct exchange *x, const struct response *answer);

/* The options are checked and have their defaults. ERR_USAGE, ERR_INVALID, ERR_NOMEM, ERR_IO. */
enum error_code transport_open(const struct oneid_options *o, transport_cb on_answer,
                               struct transport **out, struct error *err);
/* End all exchanges first. Accepts NULL. */
void transport_close(struct transport *c);
/* True in a forked child. Safe on any thread, and in a signal handler. */
bool transport_is_inherited(const struct transport *c);

/* Sets the deadline of `r`, encodes it, and queues it after `delay_ms`. A full batch leaves at
 * once. NULL: no memory. */
struct exchange *transport_start(struct transport *c, struct request *r, struct routing routing,
                                 uint32_t delay_ms, msec_t deadline_ms, msec_t now);
/* Asks the router, with the next flush, to stop its work. Best effort. */
void transport_recall(struct transport *c, const struct exchange *x);
/* Does no I/O. Later answers are ignored. */
void transport_end(struct transport *c, struct exchange *x);

/* Sends the queued requests. */
void transport_flush(struct transport *c, msec_t now);
/* Receives answers, retries or ends late requests, and flushes. */
void transport_turn(struct transport *c, msec_t now);
/* A turn is needed when the descriptor is readable, and at the due time. */
int transport_fd(const struct transport *c);
msec_t transport_due_ms(const struct transport *c);
/* True: no exchange is open. */
bool transport_is_idle(const struct transport *c);

#endif
