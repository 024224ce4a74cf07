/* The part of `fix` that mends what the cross-check has found. */
#ifndef CTL_MENDS_H
#define CTL_MENDS_H

#include "budget.h"

#include <base/emit.h>
#include <oneid/admin.h>

/* Mends, and lists each finding as it comes: into the open array of `json`, or as text if that is
 * NULL. Returns how many were mended. It complains if it cannot finish, as when the budget
 * ends or nothing advances. */
size_t mends_run(struct oneid_client *c, const struct time_budget *b, struct emit *json);

#endif
