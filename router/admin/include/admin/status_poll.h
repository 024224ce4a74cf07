/* A question to all nodes how they are: what came within about a second, and who kept silent.
 *
 * A core, as gather.h: no clock, no socket. */
#ifndef ADMIN_STATUS_POLL_H
#define ADMIN_STATUS_POLL_H

#include <base/clock.h>
#include <proto/request.h>

struct status_poll;

enum { STATUS_POLL_PATIENCE_MS = 1200 };

/* `nodes` is copied. NULL when memory is out. */
struct status_poll *status_poll_new(const node_id *nodes, size_t n, msec_t now, msec_t deadline_ms);
void status_poll_free(struct status_poll *s);
/* What the node said, copied; heard at `wall_ms` of this process' wall clock. */
void status_poll_take(struct status_poll *s, node_id node, struct bytes status, msec_t wall_ms);
/* It cannot be reached (wall_ms 0), or says no more than this text. */
void status_poll_fail(struct status_poll *s, node_id node, struct bytes text, msec_t wall_ms);
/* All have said something, or those that have not are not waited for any more. */
bool status_poll_is_done(const struct status_poll *s, msec_t now);
msec_t status_poll_wake_ms(const struct status_poll *s);
/* `nodes` and `n_nodes` of the answer; they live as long as the status_poll. */
void status_poll_answer(const struct status_poll *s, struct response *out);

#endif
