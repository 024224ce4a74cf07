/* Every request of a client comes in through the gate, and its answer leaves through it. The gate
 * applies the key's role and grant, and keeps the audit log. */
#ifndef ROUTE_GATE_H
#define ROUTE_GATE_H

#include "callers.h"

#include <permit/redact.h>

struct gate {
    struct turn *turn;
    const struct schemas *schemas;
    struct callers callers;
    struct redactor redactor;
};

void gate_start(struct gate *g, struct turn *turn, const struct schemas *schemas);
/* Writes the last summaries, and frees all. */
void gate_stop(struct gate *g);

/* ERR_DENIED, which is counted and audited, or ERR_NOMEM. Else the caller owns `*subject`: the
 * audit log's name for the object of the request, or NULL if the request has no line of its own.
 * May lower `q->limit` to the key's rate. */
enum error_code gate_check(struct gate *g, const struct router_client *who, struct request *q,
                           char **subject, struct error *err);
/* The grant of a client that has passed gate_check; borrowed for this turn. */
struct grant *gate_grant(struct gate *g, const struct router_client *who);
/* False: the request changes people or the cluster. */
bool gate_is_read(enum request_type type);
/* Redacts, audits and counts the answer to a request that passed gate_check at `checked_us`.
 * Replaces an answer that must not leave by an error. `resp` is valid until the next call.
 * Returns the number of people that it shows. */
uint32_t gate_answer(struct gate *g, const struct router_client *who, enum request_type type,
                     const char *subject, usec_t checked_us, struct response *resp);

#endif
