/* The difference between two schemas and its effects, as `schema diff`, `apply` and `revert` show
 * it. */
#ifndef CTL_SCHEMA_PREVIEW_H
#define CTL_SCHEMA_PREVIEW_H

#include "session.h"

#include <base/emit.h>
#include <cluster/schema_version.h>

struct schema_preview {
    struct session *session;          /* `from` is in force there. NULL: nothing is guarded */
    struct schema_version *from, *to; /* owned. The number of `to` is 0 for a cluster file's */
    bool may_convert;
    size_t n_changes, n_refused;
    struct buf sentences; /* in their order, each u8 kind and `bytes` */
    int rc;               /* of the counts of holders */
};

bool schema_preview_is_same(const struct schema_preview *p);
/* Finds the effects and refusals. Reports a problem and returns the exit status. */
int schema_preview_compare(struct schema_preview *p);
void schema_preview_add_note(struct schema_preview *p, const char *text);
/* Prints the changed lines, then the sentences. */
void schema_preview_print(const struct schema_preview *p, FILE *out);
/* Adds the same to an open object. */
void schema_preview_emit(const struct schema_preview *p, struct emit *e);
void schema_preview_close(struct schema_preview *p);

#endif
