/* From RULES_ONE_MODEL on, a measure of orders reads their lines. So more people may match a
 * condition on a category, and the switch would let them into its automation. */
#ifndef CTL_UPGRADE_LINES_H
#define CTL_UPGRADE_LINES_H

#include "session.h"

#include <segment/catalogue.h>

/* The cluster's definitions, with the schema that the upgrade completes. Reports a problem and
 * returns the exit status. The caller drops `*out`. */
int upgrade_lines_fetch(struct session *s, struct catalogue **out);
/* The field of lines that the condition reads as its order's, also through definitions; or NULL. */
const char *upgrade_lines_field(const struct catalogue *c, const char *condition,
                                struct arena *arena);

#endif
