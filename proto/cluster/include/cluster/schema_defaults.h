/* The keys that a schema gets from RULES_ONE_MODEL if it leaves them out (docs/internals/rules.md).
 * They are written into its text before that is logged, so the parser and old logs know nothing of
 * them. A key that does not fit, such as `spread` without lines, is not added. */
#ifndef CLUSTER_SCHEMA_DEFAULTS_H
#define CLUSTER_SCHEMA_DEFAULTS_H

#include <cluster/schema_change.h>
#include <cluster/schema_version.h>

/* Replaces `*v`, which has no built-in events, by a version with those keys and the same number.
 * `gains` may be NULL; it gets a line such as "event order: entries: true" for each. `rated`
 * keeps the day that it has in the text `in_force`, which may be empty, or begins on `first_day`.
 */
void schema_defaults_add(struct schema_version **v, struct bytes in_force, int32_t first_day,
                         struct buf *gains);
/* Appends the canonical text with those keys. */
void schema_defaults_put(struct bytes text, struct bytes in_force, struct buf *out);
/* Does `text` give `in_force`, with or without those keys? Both are canonical. */
bool schema_defaults_give(struct bytes text, struct bytes in_force);
/* Refuses each such key that `now` turns off and `was` does not, and a new `if` that cannot be
 * rated. `was` may be NULL. */
void schema_defaults_compare(const struct cluster_config *was, const struct cluster_config *now,
                             schema_change_cb cb, void *ctx);

#endif
