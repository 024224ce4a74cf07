/* The scope of an account or a source: the people whom it reaches (docs/reference/permissions.md).
 * Code calls it `within`, because `scope` already belongs to message ids and to names in a text.
 *
 * It joins `=` and `in` on stored enum, string and set traits, and on the enum columns of their
 * tables, with `and` and `or`. So its result depends only on a person's traits and on the version
 * of the tables: not on the time, the catalogue or the replica. */
#ifndef SEGMENT_WITHIN_H
#define SEGMENT_WITHIN_H

#include <segment/expr.h>

enum { WITHIN_TEXT_MAX = 4096 };

/* As expr_parse; ERR_INVALID for any other term. */
enum error_code within_parse(struct bytes text, const struct schema *schema, struct arena *arena,
                             const struct expr **out, struct error *err);
bool within_reads(const struct expr *within, const struct schema_trait *trait);
/* Gives the one value of a trait; empty: it has none. */
typedef struct bytes (*within_value_cb)(const void *ctx, const struct schema_trait *trait);
/* Does the row of `key` pass a term whose subject is a MEASURE_JOIN? */
typedef bool (*within_row_cb)(const void *ctx, const struct expr *term, struct bytes key);
/* Does such a term hold for this value of its column? */
bool within_wants(const struct expr *term, struct bytes value);
/* True if a person with these values is inside, or the text is empty. False for a wrong text.
 * Without `row_passes`, every key passes. */
bool within_accepts(struct bytes text, const struct schema *schema, within_value_cb value_of,
                    within_row_cb row_passes, const void *ctx);
/* A shard that has applied a scope replies with this. Never 0. */
uint64_t within_digest(struct bytes text);

#endif
