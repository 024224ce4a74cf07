/* Adds, replaces and shows the declarations of a schema, for callers that cannot edit YAML. */
#ifndef CLUSTER_SCHEMA_ADDITION_H
#define CLUSTER_SCHEMA_ADDITION_H

#include <base/emit.h>
#include <cluster/schema_version.h>

/* `addition` has sections of a schema. Its lists are appended, and its maps are joined. The caller
 * drops `*out`, whose number is 0. ERR_CONFIG: it would overwrite a value, or the result is
 * invalid. ERR_NOMEM. */
enum error_code schema_addition_apply(const struct schema_version *base, struct bytes addition,
                                      struct schema_version **out, struct error *err);
/* The same for `traits`, `events` and `levels`, but it overwrites: a whole trait, one key of an
 * event, or the levels. Null removes the last two. */
enum error_code schema_addition_set(const struct schema_version *base, struct bytes sections,
                                    struct schema_version **out, struct error *err);
/* Adds these three sections to an open object. ERR_NOMEM. */
enum error_code schema_addition_emit(const struct schema_version *v, struct emit *e,
                                     struct error *err);
/* Takes the position from an ERR_CONFIG, for a caller who has never seen the parsed text. */
void schema_addition_drop_position(struct error *err);

#endif
