/* A person's history as JSON: the answer of `oneidctl history --json` and of the gateway. */
#ifndef FORMATS_HISTORY_H
#define FORMATS_HISTORY_H

#include <formats/value.h>
#include <oneid/history.h>

/* One answer is a beginning, the items of any number of pages, and an end. */
void history_emit_begin(struct emit *e, uint64_t person, const struct oneid_history_page *first);
void history_emit_items(struct emit *e, const struct oneid_history_page *page);
void history_emit_end(struct emit *e, const char *cursor);

/* The lines of an item, as an array of objects. */
void history_emit_lines(struct emit *e, const char *key, const struct oneid_history_item *item);
/* "stands", "void", "refunded", "awaited" or "other". */
const char *history_state_name(enum oneid_history_state state);

#endif
