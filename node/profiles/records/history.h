/* A page of a person's history, with the schema's names (docs/reference/orders.md#history). */
#ifndef PROFILES_HISTORY_H
#define PROFILES_HISTORY_H

#include "machine_internal.h"

/* Answers the query in `c->content` for a profile that has its content: sets the content of `out`,
 * or fails it. */
void history_pack(struct machine *m, struct profile *p, const struct command *c,
                  struct arena *arena, struct reply *out);

#endif
