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

enum { IMPORTS_CAMPAIGNS_NAMED = 10 };
/* The campaigns that have started and not ended. An undo takes nobody out of their audiences. */
struct imports_campaigns {
    uint32_t count;
    size_t n_named;
    char names[IMPORTS_CAMPAIGNS_NAMED][48]; /* of the latest that run */
};
struct oneid_call *imports_ask_campaigns(struct oneid_client *c);
/* Takes its result. A failure counts as none. */
void imports_take_campaigns(const struct oneid_result *r, struct imports_campaigns *out);
void imports_emit_preview(struct emit *e, const char *key, const struct oneid_undo_preview *p,
                          const struct imports_campaigns *campaigns);

/* The amounts of one event: its count, and its sums by field. */
struct imports_event {
    const char *name;
    int64_t count;
    size_t first, end; /* among the preview's amounts; those with a field are the sums */
};
/* Zero `event` to start. False: no event follows. */
bool imports_next_event(const struct oneid_undo_preview *p, struct imports_event *event);

#endif
