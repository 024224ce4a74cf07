/* Applies a source's permissions and its mask to results that were asked for without them. Returned
 * values borrow from the arguments and from the exchange. */
#ifndef PEOPLE_SIGHT_H
#define PEOPLE_SIGHT_H

#include "job.h"

#include <formats/people.h>
#include <oneid/segments.h>

/* Has the source any list of permissions? */
bool sight_is_restricted(const struct job *j);
/* Has it `fields` or `mask`? */
bool sight_hides(const struct job *j);
/* A `former` identity may stem from any namespace, so it needs all. */
bool sight_sees(const struct job *j, const char *ns);
/* True if the source may see and write the namespace. */
bool sight_changes(const struct job *j, const char *ns);
/* The same for all identities that leave in a preview. A hash goes along with its value. */
bool sight_moves(const struct job *j, const struct oneid_graph *g);

struct graph_view sight_graph(const struct job *j, const struct oneid_graph *g);
/* NULL for NULL. */
const struct oneid_profile *sight_profile(const struct job *j, const struct oneid_profile *p);
/* The profile's grants, without the causes that the caller may not see. A member sees only their
 * kind, because the rest names staff and automations. */
const struct oneid_grant *const *sight_grants(const struct job *j, const struct oneid_profile *p,
                                              bool is_for_member);
/* Does the source see all events that have entries, and so may hear of closed months? */
bool sight_sees_entries(const struct job *j);
/* `visible`: the saved segments that the source may see; NULL: all. */
struct oneid_preview sight_preview(const struct job *j, const struct oneid_preview *p,
                                   const struct oneid_catalogue *visible);

#endif
