/* Finds a skipped column, or a head, that names another zone than the one in which the rows' times
 * are read. */
#include "reconcile_internal.h"

#include <base/iso_time.h>
#include <cluster/zone.h>
#include <formats/csv_zone_names.h>
#include <formats/value.h>

#include <strings.h>

enum { SECONDS_A_DAY = 86400, DAYS_COMPARED = 366 };

void zones_add(struct reconcile *r, const struct order *o)
{
    enum { CLOCK_END = sizeof "2024-01-31T10:20:30" - 1 };
    const size_t len = o->counts ? o->e->event.time.len : 0;
    if (len < CLOCK_END)
        return;
    /* With the mapping's zone, each event has an offset, so only the cell tells. */
    if (r->map->zone ? r->time && csv_look_is_local_time(r->time->now.first, &r->map->notation)
                     : len <= CLOCK_END + strlen(".000"))
        share_add(&r->local, o->n_rows, o->account.money, o->rows->line);
}

/* Compares one moment of each day, from the file's last. Without times, today stands for them. */
static bool reads_alike(const struct reconcile *r, const struct zone *z)
{
    const int64_t today_s = (int64_t)r->standing.today * SECONDS_A_DAY;
    const int64_t first_s = r->time->has_times ? r->time->earliest : today_s;
    int64_t local_s = r->time->has_times ? r->time->latest : today_s;
    for (size_t day = 0; day < DAYS_COMPARED && local_s >= first_s; day++) {
        const int32_t offset_s = zone_offset_s(z, local_s);
        const int64_t at_s = local_s - offset_s;
        if (r->map->zone
                ? zone_offset_s(r->map->zone, local_s) != offset_s
                : csv_look_seconds(bytes_of_str(iso_time_local(at_s * 1000).text)) != local_s)
            return false;
        local_s -= SECONDS_A_DAY;
    }
    return true;
}

/* `zone`: that of all rows. NULL: it is unknown, or there are several. */
static void stop_at(struct reconcile *r, const struct evidence *c, const struct share *rows,
                    const char *zone, bool are_several)
{
    const bool is_skipped = c->is_skipped && !r->map->zone;
    stop_begin(r, is_skipped ? "skipped_zone" : "other_zone", c, (struct bytes){0}, rows,
               reconcile_print(r, "%s the times are read in the %s zone; %s: timezone: \"%s\"",
                               is_skipped ? "is skipped, so" : "names another zone, but",
                               r->map->zone ? "mapping's" : "cluster's",
                               are_several ? "split the file by zone, and add to each mapping"
                                           : "add to the mapping",
                               zone ? zone : "AREA/CITY"));
    if (zone) {
        stop_choose(r, "timezone", NULL);
        stop_edit_key(r, "timezone", zone);
    }
    stop_end(r, true);
}

static void judge_column(struct reconcile *r, const struct evidence *c, const struct share *rows)
{
    const char *only = NULL; /* the zone of all rows, if it is known */
    bool differs = false, are_several = c->has_more;
    for (size_t i = 0, n = 0; i < c->n_values; i++) {
        if (c->values[i]->text.len == 0)
            continue;
        const char *name = csv_zone_of(c->values[i]->text, false, &r->arena);
        const struct zone *z = name ? zone_open(name, &r->arena) : NULL;
        differs |= !z || !reads_alike(r, z);
        are_several |= n++ > 0 && (!only || !name || strcmp(only, name) != 0);
        only = z ? name : NULL;
    }
    if (differs)
        stop_at(r, c, rows, are_several ? NULL : only, are_several);
}

/* A plain "Zone" may also be one of delivery. */
static bool has_time_zones(struct reconcile *r, const struct evidence *c)
{
    if (c->name.len != strlen("zone") ||
        strncasecmp((const char *)c->name.data, "zone", c->name.len) != 0)
        return false;
    for (size_t i = 0; i < c->n_values; i++) {
        if (csv_zone_of(c->values[i]->text, true, &r->arena))
            return true;
    }
    return false;
}

/* Only at its end: by a Chinese convention, `gmt_create` is a local time. */
static bool is_named_utc(struct bytes head)
{
    const char *end = (const char *)head.data + head.len;
    return head.len >= 3 &&
           (strncasecmp(end - 3, "utc", 3) == 0 || strncasecmp(end - 3, "gmt", 3) == 0);
}

static void judge_head(struct reconcile *r, const struct evidence *c, const struct share *rows)
{
    const char *name = is_named_utc(c->name) ? "UTC" : csv_zone_of_head(c->name, &r->arena);
    if (!name)
        return;
    const struct zone *z = zone_open(name, &r->arena);
    if (z && !reads_alike(r, z))
        stop_at(r, c, rows, name, false);
}

/* If all rows are refused, this stop comes with that one, so that one edit can settle both. */
void zones_judge(struct reconcile *r)
{
    if (!r->time)
        return;
    const struct share *rows = r->time->has_times ? &r->local : &r->outcomes[RECONCILED_REFUSED];
    const bool are_days = cells_are(r->time, CSV_KIND_DAY, CSV_KIND_DAY); /* no zone moves them */
    if (rows->rows == 0 || (are_days && r->map->zone))
        return;
    const bool is_joined = r->time >= r->columns + r->n_cells;
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (c->is_skipped && (csv_look_is_zone(c->name) || has_time_zones(r, c)))
            judge_column(r, c, rows);
        else if (!are_days &&
                 (is_joined ? !c->is_skipped && role_of(c) == COLUMN_SKIP : c == r->time))
            judge_head(r, c, rows);
    }
}
