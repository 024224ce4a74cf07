/* What `oneidctl upgrade` does for automations and campaigns. */
#ifndef CTL_UPGRADE_STEPS_H
#define CTL_UPGRADE_STEPS_H

#include "session.h"

/* Before the switch. Names the steps that run without a consent, which make it EXIT_PROBLEM. */
int upgrade_steps_check(struct session *s);
/* After the switch. Has each automation with `once: order` compiled for the new rules. */
int upgrade_steps_renew(struct session *s);

#endif
