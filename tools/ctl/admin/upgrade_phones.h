/* For the preview of an upgrade: whose current phone the switch changes. */
#ifndef CTL_UPGRADE_PHONES_H
#define CTL_UPGRADE_PHONES_H

#include "session.h"

/* Counts them, for a switch from rules before 26 to `rules`. It reads every person. Returns an exit
 * status, and has complained of a failure. */
int upgrade_phones_count(struct session *s, uint32_t rules, uint64_t *members);
/* Prints nothing for 0. */
void upgrade_phones_show(uint64_t members);

#endif
