/* The answer of `get`, with or without --fields. */
#ifndef CTL_SIDEBAR_H
#define CTL_SIDEBAR_H

#include "options.h"

#include <formats/sidebar.h>

#include <stdio.h>

/* False: the problem has been reported. The names live in `arena`. */
bool sidebar_parse_fields(const struct options *o, struct arena *arena, struct names *out);
/* A plain read unless the fields are given. */
struct oneid_call *sidebar_ask(struct oneid_client *c, const struct oneid_identity *id,
                               uint64_t person, const struct names *fields);

/* These take a successful result of sidebar_ask. */

/* Into an object that is open. */
void sidebar_print_json(struct emit *e, const struct oneid_result *r, const struct names *fields);
void sidebar_print(FILE *out, const struct oneid_result *r, const struct names *fields);
/* False: a field is unknown, or a field or segment has failed. `tells`: each is reported. */
bool sidebar_is_whole(const struct oneid_result *r, bool tells);

#endif
