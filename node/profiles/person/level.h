/* The level of a view, under a schema with `level_rules`. */
#ifndef PROFILES_LEVEL_H
#define PROFILES_LEVEL_H

#include "machine_internal.h"

#include <cluster/levels.h>

/* On the day of the log. */
struct level_term level_of_view(struct machine *m, struct bytes view);
/* Tells the index how the level of `p->view` differs from that of `p->shown`. */
void level_emit(struct machine *m, const struct profile *p);
/* Do these facts lower or end a given level that still runs? Any schema will do. */
bool level_loses_gift(struct machine *m, struct bytes view, struct bytes facts);
/* Joins the views of two people who merge, under any schema. The better given level stays, so this
 * may write their fragments. */
struct bytes level_merged_view(struct machine *m, const struct profile *a, const struct profile *b);

#endif
