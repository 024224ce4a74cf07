/* A record goes on earning by the rules that have left the schema
 * (docs/internals/records.md#earning). No I/O. */
#ifndef PROFILES_REMOVED_RULES_H
#define PROFILES_REMOVED_RULES_H

#include "machine_internal.h"
#include "sheet.h"

/* Gives the new version `v` of `was` the terms of such rules, in the scratch arena. */
void removed_rules_keep(struct machine *m, const struct sheet *was, struct version *v);

#endif
