/* Finds the signs that a row's time is read in the wrong zone. */
#include "csv_cell.h"
#include "csv_internal.h"

#include <base/iso_time.h>
#include <formats/csv_look.h>
#include <formats/value.h>

#include <stdlib.h>

enum { NEAR_S = 3, QUARTER_S = 900, CLOCK_END = sizeof "2024-01-31T10:20:30" - 1 };

static int64_t cluster_offset_s(int64_t at_s)
{
    return csv_look_seconds(bytes_of_str(iso_time_local(at_s * 1000).text)) - at_s;
}

/* Only at its end: by a Chinese convention, `gmt_create` is a local time. */
static bool is_named_utc(struct bytes name)
{
    (void)(csv_cell_take_last(&name, ")") || csv_cell_take_last(&name, "）"));
    return csv_cell_take_last(&name, "utc") || csv_cell_take_last(&name, "gmt");
}

bool csv_zone_is_misnamed(const struct column_map *map)
{
    const struct column *c = column_map_find(map, COLUMN_TIME);
    return c && !map->zone && is_named_utc(bytes_of_str(c->name)) &&
           !column_map_accepts(map, "other_zone", c->name) &&
           cluster_offset_s(clock_wall_ms() / 1000) != 0;
}

/* Among many rows that are written late, one is just eight hours late. So each row that was
 * written at its own time excuses one that seems to be in UTC, and so do a few far from both. */
static bool is_local_in_utc(struct csv_events *e, int64_t ahead_s, int64_t offset_s)
{
    enum { CREDIT_MAX = 100, CREDIT_OF_LATE = 3 };
    if (llabs(ahead_s - offset_s) <= NEAR_S)
        e->zone_credit += e->zone_credit < CREDIT_MAX;
    else if (llabs(ahead_s) > QUARTER_S)
        e->zone_credit += e->zone_credit < CREDIT_OF_LATE;
    else if (llabs(ahead_s) <= NEAR_S && e->zone_credit == 0)
        return true;
    else
        e->zone_credit -= llabs(ahead_s) <= NEAR_S;
    return false;
}

bool csv_zone_check(struct csv_events *e, const struct csv_row *row, msec_t changed_ms,
                    struct complaint *why)
{
    char iso[CSV_TIME_MAX];
    const size_t i = e->first_of[COLUMN_TIME];
    const struct bytes cell = csv_value(e, row, i);
    if (e->map->zone || cell.len == 0 || csv_cell_time(cell, &e->map->notation, false, iso))
        return true;
    struct bytes time = bytes_of_str(iso);
    const int64_t ahead_s = csv_look_seconds(time) - changed_ms / 1000;
    const int64_t offset_s = cluster_offset_s(changed_ms / 1000);
    const char *reason = NULL;
    if (time.len >= CLOCK_END && time.len <= CLOCK_END + strlen(".000")) {
        if (is_local_in_utc(e, ahead_s, offset_s))
            reason = CODED(envelope_time_in_utc,
                           "the time of its change shows that it is in UTC; add timezone: UTC to "
                           "the mapping, or else the table's zone");
    } else if ((time.len < CLOCK_END || csv_cell_take_last(&time, "+00:00")) &&
               llabs(ahead_s) > QUARTER_S && llabs(ahead_s - offset_s) <= NEAR_S) {
        reason = CODED(envelope_time_is_local,
                       "the time of its change shows that it is a local time, sent as UTC; add "
                       "types: {COLUMN: datetime} to the mapping");
    }
    return !reason || csv_refuse_cell(e, i, reason, why);
}
