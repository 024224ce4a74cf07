/* ROW_HOLDS: sends each put to the shard of its slot, and joins the answers
 * (docs/internals/row-holds.md). A put is safe to repeat. */
#ifndef ROUTE_ROW_HOLDS_H
#define ROUTE_ROW_HOLDS_H

#include "gathers.h"

/* Its owner is the `struct gathers`. */
extern const struct task_kind ROW_HOLDS_KIND;

#endif
