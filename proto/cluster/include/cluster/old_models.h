/* The models of release 0.5 in a schema: coupons on counters, and the levels' `given`, `paid` and
 * `keep: true`. From RULES_ONE_MODEL, a schema may keep, edit and remove them, but not add one. The
 * same holds for `unreadable: ignore`, and for turning off a key of cluster/schema_defaults.h. */
#ifndef CLUSTER_OLD_MODELS_H
#define CLUSTER_OLD_MODELS_H

#include <cluster/schema_change.h>

/* Reports each addition as a change that is refused, and the removal of `given` or of a paid level
 * as one that needs nobody to hold it. `was` NULL: `now` is a cluster's first. */
void old_models_compare(uint32_t rules, const struct cluster_config *was,
                        const struct cluster_config *now, schema_change_cb cb, void *ctx);
/* ERR_CONFLICT with the first addition. */
enum error_code old_models_check(uint32_t rules, const struct cluster_config *was,
                                 const struct cluster_config *now, struct error *err);

#endif
