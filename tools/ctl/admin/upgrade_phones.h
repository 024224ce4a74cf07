/* For the preview of an upgrade: whose current phone the switch changes. */
#ifndef CTL_UPGRADE_PHONES_H
#define CTL_UPGRADE_PHONES_H

#include "session.h"

#include <stdio.h>

/* Reads every person. Prints nothing if nobody's changes. */
void upgrade_show_phones(struct session *s, FILE *out);

#endif
