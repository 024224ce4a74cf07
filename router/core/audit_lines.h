/* The requests that concern only the router's own audit log: its lines, its jobs, and sign-ins. */
#ifndef ROUTE_AUDIT_LINES_H
#define ROUTE_AUDIT_LINES_H

#include "tasks.h"

/* Its owner is the struct tasks. A task ends within its start. */
extern const struct task_kind AUDIT_LINES_KIND;

#endif
