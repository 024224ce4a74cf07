/* The catalogue: a cluster's saved segments, the schema they are parsed with, and its active rules,
 * under one increasing version.
 *
 * A catalogue is immutable and reference-counted. A change creates a new catalogue that shares the
 * unchanged segments, so a query keeps the one it started with. Any thread may read, keep and drop.
 *
 * A definition that no longer fits the schema, or refers to one that does not, stays in the
 * catalogue with its error. Queries and new definitions that use it are refused. */
#ifndef SEGMENT_CATALOGUE_H
#define SEGMENT_CATALOGUE_H

#include <cluster/rules.h>
#include <cluster/schema_version.h>
#include <segment/expr.h>

enum {
    CATALOGUE_SEGMENTS_MAX = 1000,
    CATALOGUE_BYTES_MAX = 4 << 20, /* all names and texts, so that it fits one message */
    CATALOGUE_DEPTH_MAX = 16,      /* nesting of saved segments */
    CATALOGUE_NODES_MAX = 50000,   /* per segment, with all references expanded */
    SEGMENT_NAME_MAX = NAME_MAX_LEN
};

struct segment; /* may be shared by several catalogues */

/* One segment as this catalogue sees it. */
struct catalogue_entry {
    struct segment *segment;
    enum error_code code; /* ERR_OK: it and all segments it refers to are usable */
    uint32_t depth;       /* 1: it refers to no other segment */
    uint64_t nodes;       /* with all references expanded */
};

struct catalogue {
    uint64_t version;                /* the initial, empty catalogue has 1 */
    uint32_t rules;                  /* cluster/rules.h */
    struct schema_version *schema;   /* NULL: the log has none yet */
    struct catalogue_entry *entries; /* sorted by name */
    size_t n;
    size_t bytes;  /* of names and texts */
    uint32_t refs; /* atomic */
};

struct bytes segment_name(const struct segment *s);
struct bytes segment_text(const struct segment *s);
/* NULL: it does not fit the schema. */
const struct expr *segment_expr(const struct segment *s);

/* Version 1 without segments and schema; NULL when out of memory. */
struct catalogue *catalogue_new(void);
struct catalogue *catalogue_keep(struct catalogue *c);
void catalogue_drop(struct catalogue *c); /* accepts NULL */

/* The catalogue's schema, or an empty schema if it has none. */
const struct schema *catalogue_schema(const struct catalogue *c);

/* The segment, NULL: there is none. */
const struct catalogue_entry *catalogue_find(const struct catalogue *c, struct bytes name);
/* For index_query: the expression of a usable segment. `catalogue` is a struct catalogue. */
const struct expr *catalogue_expr(void *catalogue, struct bytes name);

/* Does the expression refer to saved segments? */
bool catalogue_is_needed(const struct expr *e);
/* Checks that all referenced segments exist and are usable, and that the expanded expression is not
 * too large. ERR_UNKNOWN_NAME, ERR_INVALID, ERR_TOO_LARGE with the column. */
enum error_code catalogue_check(const struct catalogue *c, const struct expr *e, struct error *err);
/* A hash of the expression's text and of all segments it refers to, directly or indirectly. */
uint64_t catalogue_digest(const struct catalogue *c, const struct expr *e);

/* --- changes: a new catalogue with the next version; `c` stays as it is ---
 *
 * Here and below, `schema` is the fallback for a catalogue without its own. */

/* Defines or replaces a segment. An identical definition returns `c` with a new reference.
 * ERR_INVALID (name, cycle), ERR_TOO_LARGE, and the errors of expr_parse and catalogue_check. */
enum error_code catalogue_define(struct catalogue *c, struct bytes name, struct bytes text,
                                 const struct schema *schema, struct catalogue **out,
                                 struct error *err);
/* ERR_NOT_FOUND; ERR_INVALID if other segments use it (the message names them). */
enum error_code catalogue_remove(struct catalogue *c, struct bytes name, struct catalogue **out,
                                 struct error *err);

/* Reparses all segments with another schema, and keeps that schema. ERR_CONFLICT names a segment
 * that would no longer fit. */
enum error_code catalogue_take_schema(struct catalogue *c, struct schema_version *schema,
                                      struct catalogue **out, struct error *err);

/* Switches to newer rules. ERR_MISMATCH: this release does not support them. */
enum error_code catalogue_take_rules(struct catalogue *c, uint32_t rules, struct catalogue **out,
                                     struct error *err);

/* --- encoding --- */

void catalogue_encode(const struct catalogue *c, struct buf *out);
/* Shares unchanged segments with `base` (may be NULL). ERR_MALFORMED, ERR_TOO_LARGE, ERR_NOMEM;
 * ERR_MISMATCH: it has rules that this release does not support. */
enum error_code catalogue_decode(struct bytes in, const struct schema *schema,
                                 const struct catalogue *base, struct catalogue **out,
                                 struct error *err);

/* --- building from stored rows --- */

struct catalogue_row {
    struct bytes name, text;
};
/* Rows in any order; keeps `own`, which may be NULL. The rules are RULES_OLDEST. The same errors as
 * catalogue_decode. */
enum error_code catalogue_of_rows(uint64_t version, struct schema_version *own,
                                  const struct catalogue_row *rows, size_t n,
                                  const struct schema *schema, const struct catalogue *base,
                                  struct catalogue **out, struct error *err);

#endif
