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

/* In a large shop, some order is shipped just eight hours after its payment. So each row that was
 * written at its own time excuses one that seems to be in UTC. */
static bool is_local_in_utc(struct csv_events *e, int64_t ahead_s, int64_t changed_s)
{
    enum { CREDIT_MAX = 100 };
    bool seems_utc = llabs(ahead_s) <= NEAR_S;
    if (!seems_utc && (e->zone_credit == CREDIT_MAX || llabs(ahead_s) > MSEC_PER_DAY / 1000))
        return false;
    if (llabs(ahead_s - cluster_offset_s(changed_s)) <= NEAR_S)
        e->zone_credit += e->zone_credit < CREDIT_MAX;
    else if (seems_utc && e->zone_credit > 0)
        e->zone_credit--;
    else
        return seems_utc;
    return false;
}

bool csv_events_doubt_zone(struct csv_events *e, const struct csv_row *row, int64_t sent_ms)
{
    struct bytes time = bytes_of_str_of(e->out.event.time);
    size_t i = e->first_of[COLUMN_TIME];
    if (time.len == 0 || i == e->n_places || e->map->zone)
        return false;
    bool is_local = time.len >= CLOCK_END && time.len <= CLOCK_END + strlen(".000");
    if (is_local && is_named_utc(e->places[i].name))
        return cluster_offset_s(csv_look_seconds(time)) != 0;
    if (!row->change || row->change->op == ENVELOPE_SNAPSHOT)
        return false;
    /* Most rows are written at the time that they name. */
    int64_t changed_s = (row->change->time_ms ? row->change->time_ms : sent_ms) / 1000;
    int64_t ahead_s = csv_look_seconds(time) - changed_s;
    if (is_local)
        return is_local_in_utc(e, ahead_s, changed_s);
    bool is_in_utc = time.len < CLOCK_END || csv_cell_take_last(&time, "+00:00");
    return is_in_utc && llabs(ahead_s) > QUARTER_S &&
           llabs(ahead_s - cluster_offset_s(changed_s)) <= NEAR_S;
}
