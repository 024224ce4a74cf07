/* A row's figure, its difference and its message all need its event. Reading the row three times
 * would take half of the feed's work in a first load. */
#ifndef FEED_SQL_KEPT_EVENT_H
#define FEED_SQL_KEPT_EVENT_H

#include <formats/csv_event.h>

/* A copy in `arena` that outlives the reader's next row. NULL: `e` has more than identities, fields
 * and lines, so read the row again. Aborts when memory is out. */
const struct csv_event *kept_event_of(const struct csv_event *e, struct arena *arena);

#endif
