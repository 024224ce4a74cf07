/* Accounts and sources in the audit log: their rights, and the sign-ins that gateways report. */
#ifndef ROUTE_AUDIT_ACCESS_H
#define ROUTE_AUDIT_ACCESS_H

#include "audit.h"

/* Adds the role, the rights and the terms of an entry's text, but no secret. Adds nothing if the
 * text is no entry. */
void audit_access_emit(struct emit *json, bool is_source, struct bytes text);
/* Writes the line of a packed AuditAccess. ERR_INVALID, ERR_IO. */
enum error_code audit_access_note(const struct turn *t, struct router_client who,
                                  struct bytes packed, struct error *err);

#endif
