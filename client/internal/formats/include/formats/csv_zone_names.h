/* The time zones that cells and heads name, as a mapping's `timezone` writes them. Any thread. */
#ifndef FORMATS_CSV_ZONE_NAMES_H
#define FORMATS_CSV_ZONE_NAMES_H

#include <base/arena.h>

/* NULL: it names no known zone. `must_be_sure`: Asia/Tokyo and UTC+9 count, but not a bare word or
 * number, which may mean anything. */
const char *csv_zone_of(struct bytes text, bool must_be_sure, struct arena *arena);
/* Of a head such as "Order Date (PST)" or paid_utc. NULL: it names none. */
const char *csv_zone_of_head(struct bytes head, struct arena *arena);

#endif
