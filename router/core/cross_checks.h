/* The router's driver of the cross-check (cross/cross.h). A run outlasts requests, so it is a task
 * of the router's own, and requests wait a second for it and are repeated. There is at most one
 * run for all CHECKs, which follows their gather, and one for MEND. */
#ifndef ROUTE_CROSS_CHECKS_H
#define ROUTE_CROSS_CHECKS_H

#include "gathers.h"

struct cross_run;

/* Set `gathers`, and zero the rest. */
struct cross_checks {
    struct gathers *gathers;
    struct cross_run *check, *mend; /* the last ones; NULL: none */
};

/* Of MEND. */
extern const struct task_kind CROSS_CHECKS_KIND;

/* Takes over the task of a CHECK whose gather has this answer (gathers.h). */
void cross_checks_follow(void *ctx, struct task *t, const struct response *gathered);
/* After tasks_close. */
void cross_checks_close(struct cross_checks *c);

#endif
