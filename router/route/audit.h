/* Lines of the audit log, in JSON: changes of people and actions of admins. They hold no personal
 * data: One-IDs and names of segments, but no expressions. */
#ifndef ROUTE_AUDIT_H
#define ROUTE_AUDIT_H

#include "turn.h"

/* Notes a change of a person before it is made, since the router may not live to see its end.
 * False: the line was not written. */
bool audit_begin(const struct turn *t, const struct router_client *who, enum request_type type,
                 const char *subject);
void audit_note(const struct turn *t, const struct router_client *who, enum request_type type,
                const char *subject, enum error_code outcome, one_id result);

#endif
