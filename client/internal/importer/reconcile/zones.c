/* Finds a skipped column that names the zone of the rows' times, which are then read in the
 * cluster's. The finding is a note, so the import goes on. */
#include "reconcile_internal.h"

#include <base/iso_time.h>
#include <base/text.h>
#include <cluster/zone.h>
#include <formats/value.h>

#include <ctype.h>

enum { SECONDS_A_DAY = 86400, DAYS_COMPARED = 366 };

/* Square and other American services write these names. */
static const struct {
    const char *written, *zone;
} NAMES[] = {{"Pacific Time (US & Canada)", "America/Los_Angeles"},
             {"Mountain Time (US & Canada)", "America/Denver"},
             {"Central Time (US & Canada)", "America/Chicago"},
             {"Eastern Time (US & Canada)", "America/New_York"},
             {"Arizona", "America/Phoenix"},
             {"Alaska", "America/Anchorage"},
             {"Hawaii", "Pacific/Honolulu"},
             {"London", "Europe/London"},
             {"Sydney", "Australia/Sydney"},
             {"Tokyo", "Asia/Tokyo"},
             {"Hong Kong", "Asia/Hong_Kong"},
             {"Beijing", "Asia/Shanghai"},
             {"China Standard Time", "Asia/Shanghai"},
             {"北京时间", "Asia/Shanghai"},
             {"中国标准时间", "Asia/Shanghai"},
             {"东八区", "+08:00"}};

void zones_add(struct reconcile *r, const struct order *o)
{
    enum { CLOCK_END = sizeof "2024-01-31T10:20:30" - 1 };
    const size_t len = o->counts ? o->e->event.time.len : 0;
    if (len >= CLOCK_END && len <= CLOCK_END + strlen(".000"))
        share_add(&r->local, o->n_rows, o->account.money, o->rows->line);
}

static unsigned take_digits(struct bytes *text)
{
    unsigned n = 0;
    for (size_t i = 0; i < 4 && text->len > 0 && isdigit(text->data[0]); i++) {
        n = 10 * n + (unsigned)(text->data[0] - '0');
        *text = bytes_of(text->data + 1, text->len - 1);
    }
    return n;
}

/* Reads +8, UTC+0800 and "(GMT+08:00) Beijing" as +08:00. NULL: it is no offset. */
static const char *read_offset(struct reconcile *r, struct bytes text)
{
    (void)text_take(&text, "(");
    (void)(text_take(&text, "UTC") || text_take(&text, "GMT"));
    const bool is_west = text_take(&text, "-");
    (void)text_take(&text, "+");
    if (text.len == 0 || !isdigit(text.data[0]))
        return NULL;
    const size_t len = text.len;
    unsigned hours = take_digits(&text), minutes = 0;
    if (len - text.len == 4) {
        minutes = hours % 100;
        hours /= 100;
    } else if (text_take(&text, ":")) {
        minutes = take_digits(&text);
    }
    return text.len == 0 || text.data[0] == ')'
               ? reconcile_print(r, "%c%02u:%02u", is_west ? '-' : '+', hours, minutes)
               : NULL;
}

/* As a mapping would write it, if it is a zone at all. */
static const char *name_zone(struct reconcile *r, struct bytes cell)
{
    for (size_t i = 0; i < sizeof NAMES / sizeof *NAMES; i++) {
        if (bytes_equal(cell, bytes_of_str(NAMES[i].written)))
            return NAMES[i].zone;
    }
    const char *offset = read_offset(r, cell);
    return offset ? offset : (const char *)reconcile_copy(r, cell).data;
}

/* Compares one moment of each day, from the file's last. Without times, today stands for them. */
static bool is_like_cluster(const struct reconcile *r, const struct zone *z)
{
    const int64_t today_s = (int64_t)r->standing.today * SECONDS_A_DAY;
    const int64_t first_s = r->time->has_times ? r->time->earliest : today_s;
    int64_t local_s = r->time->has_times ? r->time->latest : today_s;
    for (size_t day = 0; day < DAYS_COMPARED && local_s >= first_s; day++) {
        const int64_t at_s = local_s - zone_offset_s(z, local_s);
        if (csv_look_seconds(bytes_of_str(iso_time_local(at_s * 1000).text)) != local_s)
            return false;
        local_s -= SECONDS_A_DAY;
    }
    return true;
}

static void judge_column(struct reconcile *r, const struct evidence *c, const struct share *rows)
{
    const char *only = NULL; /* the zone of all rows, if it is known */
    bool differs = false, are_several = c->has_more;
    for (size_t i = 0, n = 0; i < c->n_values; i++) {
        if (c->values[i]->text.len == 0)
            continue;
        const char *name = name_zone(r, c->values[i]->text);
        const struct zone *z = zone_open(name, &r->arena);
        differs |= !z || !is_like_cluster(r, z);
        are_several |= n++ > 0 && (!only || strcmp(only, name) != 0);
        only = z ? name : NULL;
    }
    if (!differs)
        return;
    stop_begin(r, "skipped_zone", c, (struct bytes){0}, rows,
               reconcile_print(r,
                               "is skipped, so the times are read in the cluster's zone; %s: "
                               "timezone: \"%s\"",
                               are_several ? "split the file by zone, and add to each mapping"
                                           : "add to the mapping",
                               only && !are_several ? only : "AREA/CITY"));
    stop_mark_note(r);
    if (only && !are_several) {
        stop_choose(r, "timezone", NULL);
        stop_edit_key(r, "timezone", only);
    }
    stop_end(r, true);
}

/* If all rows are refused, the note comes with that stop, so that one edit can settle both. */
void zones_judge(struct reconcile *r)
{
    if (!r->time || r->map->zone)
        return;
    const struct share *rows = r->time->has_times ? &r->local : &r->outcomes[RECONCILED_REFUSED];
    if (rows->rows == 0)
        return;
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (c->is_skipped && csv_look_is_zone(c->name))
            judge_column(r, c, rows);
    }
}
