/* The parts of `over_limit: newest` that only views and frees need. */
#ifndef PROFILES_NEWEST_H
#define PROFILES_NEWEST_H

#include "machine_internal.h"

/* As newest_current, but it passes over mainland landlines. */
ptrdiff_t newest_mobile(struct machine *m, const struct record *r, struct bytes view, name_id ns);
/* As newest_current, under other rules than the shard's. */
ptrdiff_t newest_under(struct machine *m, const struct record *r, struct bytes view, name_id ns,
                       uint32_t rules);

/* Has the person called another identity current in its place, or none? Needs her view. */
bool newest_is_given_up(struct machine *m, struct profile *p, struct identity id);

/* Both are for a fully fetched profile with its view, before a free. */

/* The fact by which no identity is current, if that at `at` is the current one of several. */
struct bytes newest_without_current(struct machine *m, const struct profile *p, size_t at);
/* Writes that fact into the fragment of each identity that leaves. The view is left as it is. */
void newest_free(struct machine *m, const struct profile *p, const bool *leaves);

#endif
