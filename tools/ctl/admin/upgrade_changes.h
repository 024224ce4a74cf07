/* What the switch to RULES_ONE_MODEL changes in a cluster. Each `show` function prints nothing if
 * its part changes nothing. */
#ifndef CTL_UPGRADE_CHANGES_H
#define CTL_UPGRADE_CHANGES_H

#include "session.h"

#include <stdio.h>

/* The parts of events that were left out, and will refuse their events. */
void upgrade_show_senders(struct session *s, FILE *out);
/* The keys that the schema gains. */
void upgrade_show_schema(struct session *s, FILE *out);
/* After the switch: adds them. It may be repeated. `out` NULL: it prints only errors. */
int upgrade_complete_schema(struct session *s, FILE *out);

#endif
