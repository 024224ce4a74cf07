/* Checks a request against the roles of its client. */
#ifndef ROUTE_GATE_H
#define ROUTE_GATE_H

#include "turn.h"

/* ERR_DENIED, which is counted and audited. Else the caller owns `*subject`: the audit log's name
 * for the object of the request, or NULL if the request is not audited. */
enum error_code gate_check(const struct turn *t, const struct router_client *who,
                           const struct request *q, char **subject, struct error *err);

#endif
