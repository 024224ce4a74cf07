/* Evaluates a program for a single member. Watches use it; tests compare it with eval.c. */
#ifndef SEGMENT_INDEX_MATCH_H
#define SEGMENT_INDEX_MATCH_H

#include "program_internal.h"

/* The ordinal must be allocated; false if it is not live. Cheap except for aggregates that are not
 * kept, which scan the chunk's rows of their days, and add to `*rows_read`. Any thread that may
 * read the core, but one at a time. */
bool program_matches(const struct core *c, const struct node *program, uint32_t ordinal,
                     uint64_t *rows_read);
/* The same for an ordinal that is live or away. */
bool program_matches_held(const struct node *program, uint32_t ordinal, uint64_t *rows_read);

#endif
