/* Every request of a client comes in through the gate, and its answer leaves through it. The gate
 * applies the key's role and grant, and keeps the audit log. */
#ifndef ROUTE_GATE_H
#define ROUTE_GATE_H

#include "audit_jobs.h"
#include "callers.h"

#include <permit/redact.h>

struct gate {
    struct turn *turn;
    const struct schemas *schemas;
    struct callers callers;
    struct redactor redactor;
    struct error unaudited; /* why the last answer was withheld */
};

void gate_start(struct gate *g, struct turn *turn, const struct schemas *schemas);
/* Writes the last summaries, and frees all. */
void gate_stop(struct gate *g);

/* Comes first, so that all other code may assume RULES_SERVED (docs/internals/rules.md). The errors
 * of schemas_require_served, but an event always gets ERR_BUSY, so that its sender keeps it.
 * These pass: the requests that inspect, repair or upgrade a cluster; and stale reads while the
 * router has no schema, because it gets none while no shard has a leader. */
enum error_code gate_check_rules(const struct gate *g, const struct request *q, struct error *err);
/* ERR_DENIED, which is counted and audited; ERR_INVALID for an event that its source may not send;
 * ERR_NOMEM. Else `*caller` lives until the request's one gate_answer, and the caller owns
 * `*subject`: the audit log's name for the object of the request, or NULL if the request has no
 * line of its own. May lower `q->limit` to the key's rate. */
enum error_code gate_check(struct gate *g, const struct router_client *who, struct request *q,
                           struct caller **caller, char **subject, struct error *err);
/* Borrowed for this turn. */
struct grant *gate_grant(struct gate *g, struct caller *c);
/* False: the request changes people or the cluster. */
bool gate_is_read(enum request_type type);
/* Redacts, audits and counts the answer to a request that passed gate_check at `checked_us`.
 * Replaces an answer that must not leave by an error. `resp` is valid until the next call.
 * Returns the number of people that it shows. `job` may be NULL. */
uint32_t gate_answer(struct gate *g, struct caller *c, enum request_type type, const char *subject,
                     const struct audit_job *job, usec_t checked_us, struct response *resp);

#endif
