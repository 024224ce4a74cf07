/* Imports and the preview of an undo as JSON, for oneidctl and the gateway
 * (docs/reference/undo.md#json). */
#ifndef FORMATS_IMPORTS_H
#define FORMATS_IMPORTS_H

#include <base/emit.h>
#include <oneid/imports.h>

/* False: the text is not the decimal number of an import. */
bool imports_parse_id(struct bytes text, uint32_t *id);
void imports_emit_id(struct emit *e, const char *key, uint32_t id);
void imports_emit_one(struct emit *e, const char *key, const struct oneid_import *import);
/* A whole answer. */
void imports_emit_list(struct emit *e, const struct oneid_imports *list);
void imports_emit_preview(struct emit *e, const char *key, const struct oneid_undo_preview *p);

/* The amounts of one event: its count, and its sums by field. */
struct imports_event {
    const char *name;
    int64_t count;
    size_t first, end; /* among the preview's amounts; those with a field are the sums */
};
/* Zero `event` to start. False: no event follows. */
bool imports_next_event(const struct oneid_undo_preview *p, struct imports_event *event);

#endif
