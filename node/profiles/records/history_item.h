/* One sheet as an item of a history. No I/O. */
#ifndef PROFILES_HISTORY_ITEM_H
#define PROFILES_HISTORY_ITEM_H

#include "sheet.h"

#include <proto/history.h>

/* The sheet is not retired, and `e` is its event. The item borrows from the sheet and the schema,
 * and lives in `arena`. */
struct history_item history_item_of(const struct schema *schema, uint32_t rules,
                                    const struct schema_event *e, const struct sheet *s,
                                    int32_t today, struct arena *arena);

#endif
