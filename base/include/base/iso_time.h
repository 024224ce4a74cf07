/* Parses timestamps. Any thread. */
#ifndef BASE_ISO_TIME_H
#define BASE_ISO_TIME_H

#include <base/bytes.h>
#include <base/clock.h>

#include <stdbool.h>

/* Parses extended ISO 8601: a date, optionally `T` or a space and a time (HH:MM or HH:MM:SS, with a
 * fraction after `.` or `,`), optionally a zone (Z, +08:00, +0800, +08). The default zone is that
 * of clock_set_timezone; the default time is midnight. False: invalid text. */
bool iso_time_parse(struct bytes text, msec_t *wall_ms);

#endif
