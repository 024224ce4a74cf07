/* A version takes a part that it keeps from the best lower version that does not keep it too
 * (docs/internals/records.md#kept-parts). No I/O. */
#ifndef PROFILES_KEEPS_H
#define PROFILES_KEEPS_H

#include "sheet.h"

#include <cluster/gift.h>

/* Does `better` decide each part that `v` decides? Then no version above both needs `v`. */
bool keeps_nothing_of(const struct version *better, const struct version *v);
/* `v` with its kept parts, from the first `n` versions of the group. It borrows from these, lives
 * in `arena`, and must not be stored. */
struct version keeps_complete(const struct version *v, const struct sheet_group *g, size_t n,
                              struct arena *arena);
/* The same for a version of the group. Without `keeps`, it is `v` itself. */
const struct sheet_version *keeps_version(const struct sheet_group *g,
                                          const struct sheet_version *v, struct arena *arena);
/* A hash of what a version of the group says, with its kept parts; never 0. */
uint32_t keeps_content(const struct sheet_group *g, const struct sheet_version *v,
                       struct arena *arena);
/* Does a version of the record say something else than the best one? */
bool keeps_is_corrected(const struct sheet *s, struct arena *arena);
/* Gives the new patch `v` the terms of `best` for this counter, which `best` earns by rules. */
void keeps_add_rules(struct version *v, const struct version *best, name_id counter,
                     struct arena *arena);
/* Likewise for a gift. All terms of `best` are for that gift. */
void keeps_add_gift(struct version *v, const struct version *best, const struct gift *gift,
                    struct arena *arena);
/* Gives `v` the enums that it lacks, except empty ones. Its fields then live in `arena`. */
void keeps_add_enums(struct version *v, struct record_values enums, struct arena *arena);
/* The place by which terms name this gift among a version's `gifts`; 0: they lack it. */
size_t keeps_place_of_gift(struct bytes gifts, const struct gift *like);

#endif
