/* All that one read asks of a person (docs/reference/sidebar.md). */
#ifndef PROFILES_SIDEBAR_H
#define PROFILES_SIDEBAR_H

#include "machine_internal.h"

/* Answers the SidebarQuery in `c->content` for a profile whose view is loaded: sets the content of
 * `out`, or makes it STALE, or fails it. `nanos` gets an estimate of its work. */
void sidebar_pack(struct machine *m, struct profile *p, const struct command *c,
                  struct arena *arena, struct reply *out);

#endif
