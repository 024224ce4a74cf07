/* Asks all nodes for their status, and collects the answers for about a second. A core, like
 * gather.h: no clock, no socket. */
#ifndef ADMIN_STATUS_POLL_H
#define ADMIN_STATUS_POLL_H

#include <base/clock.h>
#include <proto/request.h>

struct status_poll;

enum { STATUS_POLL_PATIENCE_MS = 1200 };

/* `nodes` rise, and are copied. NULL when memory runs out. */
struct status_poll *status_poll_new(const node_id *nodes, size_t n, msec_t now, msec_t deadline_ms);
void status_poll_free(struct status_poll *s);
/* Copies a node's status, received at `wall_ms` of this process's wall clock. */
void status_poll_take(struct status_poll *s, node_id node, struct bytes status, msec_t wall_ms);
/* The node is unreachable (wall_ms 0), or has answered with this error text. */
void status_poll_fail(struct status_poll *s, node_id node, struct bytes text, msec_t wall_ms);
/* True: all nodes have answered, or the wait is over. */
bool status_poll_is_done(const struct status_poll *s, msec_t now);
msec_t status_poll_wake_ms(const struct status_poll *s);
/* Fills `nodes` and `n_nodes` of the answer; they live as long as the poll. */
void status_poll_answer(const struct status_poll *s, struct response *out);

#endif
