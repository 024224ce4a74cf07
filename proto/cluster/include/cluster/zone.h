/* A time zone beside that of the process, which is the only one that libc knows. Any thread. */
#ifndef CLUSTER_ZONE_H
#define CLUSTER_ZONE_H

#include <base/arena.h>

#include <stdint.h>

struct zone;
/* `name`: "UTC", an offset such as "+08:00", or a name of the tz database, whose file it reads.
 * NULL: there is no such zone, or no memory. */
const struct zone *zone_open(const char *name, struct arena *arena);
/* Seconds east of UTC at a local time, which counts from 1970 as if it were in UTC. An hour that is
 * repeated or skipped has the offset from before the change. */
int32_t zone_offset_s(const struct zone *z, int64_t local_s);

#endif
