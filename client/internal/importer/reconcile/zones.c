/* Finds a skipped column, or a head, that names another zone than the one in which the rows' times
 * are read. The finding is a note, so the import goes on. */
#include "reconcile_internal.h"

#include <base/iso_time.h>
#include <base/text.h>
#include <cluster/zone.h>
#include <formats/value.h>

#include <ctype.h>
#include <strings.h>

enum { SECONDS_A_DAY = 86400, DAYS_COMPARED = 366 };

/* Square and other services write these names. CST is missing: it is in China and in America. */
static const struct {
    const char *written, *zone;
} NAMES[] = {{"Pacific Time (US & Canada)", "America/Los_Angeles"},
             {"Mountain Time (US & Canada)", "America/Denver"},
             {"Central Time (US & Canada)", "America/Chicago"},
             {"Eastern Time (US & Canada)", "America/New_York"},
             {"PST", "America/Los_Angeles"},
             {"PDT", "America/Los_Angeles"},
             {"MST", "America/Denver"},
             {"MDT", "America/Denver"},
             {"CDT", "America/Chicago"},
             {"EST", "America/New_York"},
             {"EDT", "America/New_York"},
             {"CET", "Europe/Berlin"},
             {"CEST", "Europe/Berlin"},
             {"JST", "Asia/Tokyo"},
             {"KST", "Asia/Seoul"},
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
    if (len < CLOCK_END)
        return;
    /* With the mapping's zone, each event has an offset, so only the cell tells. */
    if (r->map->zone ? r->time && csv_look_is_local_time(r->time->now.first, &r->map->notation)
                     : len <= CLOCK_END + strlen(".000"))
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

static const char *find_name(struct bytes text)
{
    for (size_t i = 0; i < sizeof NAMES / sizeof *NAMES; i++) {
        if (bytes_equal(text, bytes_of_str(NAMES[i].written)))
            return NAMES[i].zone;
    }
    return NULL;
}

/* As a mapping would write it, if it is a zone at all. */
static const char *name_zone(struct reconcile *r, struct bytes cell)
{
    const char *name = find_name(cell);
    name = name ? name : read_offset(r, cell);
    return name ? name : (const char *)reconcile_copy(r, cell).data;
}

/* Asia/Tokyo or UTC+9, but not a bare word or number, which may mean anything. */
static bool is_surely_zone(struct reconcile *r, struct bytes text)
{
    struct bytes rest = text;
    return (text_take(&rest, "UTC") || text_take(&rest, "GMT") ||
            (text.len > 0 && memchr(text.data, '/', text.len))) &&
           zone_open(name_zone(r, text), &r->arena);
}

/* The text in a head's last brackets. Empty: it has none. */
static struct bytes find_remark(struct bytes head)
{
    struct bytes remark = {0};
    const uint8_t *start = NULL;
    for (size_t i = 0; i < head.len; i++) {
        struct bytes rest = bytes_of(head.data + i, head.len - i);
        if (text_take(&rest, "(") || text_take(&rest, "（"))
            start = rest.data;
        else if (start && (text_take(&rest, ")") || text_take(&rest, "）")))
            remark = bytes_of(start, (size_t)(head.data + i - start));
    }
    return remark;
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
static void note(struct reconcile *r, const struct evidence *c, const struct share *rows,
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
    stop_mark_note(r);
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
        const char *name = name_zone(r, c->values[i]->text);
        const struct zone *z = zone_open(name, &r->arena);
        differs |= !z || !reads_alike(r, z);
        are_several |= n++ > 0 && (!only || strcmp(only, name) != 0);
        only = z ? name : NULL;
    }
    if (differs)
        note(r, c, rows, are_several ? NULL : only, are_several);
}

/* A plain "Zone" may also be one of delivery. */
static bool has_time_zones(struct reconcile *r, const struct evidence *c)
{
    if (c->name.len != strlen("zone") ||
        strncasecmp((const char *)c->name.data, "zone", c->name.len) != 0)
        return false;
    for (size_t i = 0; i < c->n_values; i++) {
        if (is_surely_zone(r, c->values[i]->text))
            return true;
    }
    return false;
}

static void judge_head(struct reconcile *r, const struct evidence *c, const struct share *rows)
{
    const struct bytes remark = find_remark(c->name);
    if (remark.len == 0 || !(find_name(remark) || is_surely_zone(r, remark)))
        return;
    const char *name = name_zone(r, remark);
    if (c == r->time && !r->map->zone && (strcmp(name, "UTC") == 0 || strcmp(name, "GMT") == 0))
        return; /* each row has the doubt wrong_zone */
    const struct zone *z = zone_open(name, &r->arena);
    if (z && !reads_alike(r, z))
        note(r, c, rows, name, false);
}

/* If all rows are refused, the note comes with that stop, so that one edit can settle both. */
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
