/* Parses and writes dates and timestamps. Any thread. */
#ifndef BASE_ISO_TIME_H
#define BASE_ISO_TIME_H

#include <base/bytes.h>
#include <base/clock.h>

#include <stdbool.h>

/* Parses extended ISO 8601: a date, optionally `T` or a space and a time (HH:MM or HH:MM:SS, with a
 * fraction after `.` or `,`), optionally a zone (Z, +08:00, +0800, +08). The default zone is that
 * of clock_set_timezone; the default time is midnight. False: invalid text. */
bool iso_time_parse(struct bytes text, msec_t *wall_ms);
/* The day that such a text means, as for a birthday. Programs write a local midnight as an instant
 * in UTC, so that is read in the zone of clock_set_timezone. Any other date stays as it is written,
 * also that of a midnight in UTC. */
bool iso_time_parse_day(struct bytes text, int32_t *day);

/* Large enough for any argument. The `text` of a result lives to the end of the caller's statement.
 */
struct iso_text {
    char text[32];
};

enum iso_precision { ISO_SECONDS, ISO_MILLISECONDS };

/* Writes a day number as "2026-12-15". */
struct iso_text iso_time_date(int32_t day);
/* Writes an instant in UTC, as "2026-12-15T12:00:00Z" or "2026-12-15T12:00:00.000Z". Rounds down.
 */
struct iso_text iso_time_stamp(msec_t wall_ms, enum iso_precision precision);
/* Writes an instant in the zone of clock_set_timezone, as "2026-12-15 20:00:00.000+08:00". The
 * offset tells the two hours at the end of summer time apart. */
struct iso_text iso_time_local(msec_t wall_ms);

#endif
