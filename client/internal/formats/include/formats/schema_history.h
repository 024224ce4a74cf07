/* The history of the schema as oneidctl and the gateway show it. `i` is a place in its list. */
#ifndef FORMATS_SCHEMA_HISTORY_H
#define FORMATS_SCHEMA_HISTORY_H

#include <oneid/admin.h>

#include <base/emit.h>
#include <cluster/schema_change.h>

/* Compares a version with the one before it. False: the history has no earlier one, or this release
 * cannot read one of the two. */
bool schema_history_compare(const struct oneid_schema_history *h, size_t i, schema_change_cb cb,
                            void *ctx);
/* The newest earlier version with the same text; 0: there is none. */
uint32_t schema_history_same_as(const struct oneid_schema_history *h, size_t i);
/* The newest `limit` versions, without their texts: those have blocked values and checks of keys.
 */
void schema_history_emit(struct emit *e, const struct oneid_schema_history *h, size_t limit);

#endif
