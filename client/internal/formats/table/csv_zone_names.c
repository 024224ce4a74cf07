#include <formats/csv_zone_names.h>

#include "csv_cell.h"

#include <base/text.h>
#include <cluster/zone.h>

#include <ctype.h>
#include <stdio.h>

enum { OFFSET_MAX = 32, ZONE_NAME_MAX = 200 };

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
static const char *read_offset(struct bytes text, char out[OFFSET_MAX])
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
    (void)snprintf(out, OFFSET_MAX, "%c%02u:%02u", is_west ? '-' : '+', hours, minutes);
    return text.len == 0 || text.data[0] == ')' ? out : NULL;
}

static const char *find_name(struct bytes text)
{
    for (size_t i = 0; i < sizeof NAMES / sizeof *NAMES; i++) {
        if (bytes_equal(text, bytes_of_str(NAMES[i].written)))
            return NAMES[i].zone;
    }
    return NULL;
}

const char *csv_zone_of(struct bytes text, bool must_be_sure, struct arena *arena)
{
    char own[ZONE_NAME_MAX];
    struct bytes rest = text;
    if (text.len == 0 || text.len >= sizeof own ||
        (must_be_sure && !text_take(&rest, "UTC") && !text_take(&rest, "GMT") &&
         !memchr(text.data, '/', text.len)))
        return NULL;
    const char *name = find_name(text);
    name = name ? name : read_offset(text, own);
    if (!name)
        (void)snprintf(own, sizeof own, "%.*s", (int)text.len, (const char *)text.data);
    name = name ? name : own;
    return zone_open(name, arena)
               ? (const char *)arena_copy(arena, bytes_of(name, strlen(name) + 1)).data
               : NULL;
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

const char *csv_zone_of_head(struct bytes head, struct arena *arena)
{
    struct bytes remark = find_remark(head);
    if (csv_cell_take_last(&head, "_utc") || csv_cell_take_last(&head, " utc") ||
        csv_cell_take_last(&head, "_gmt"))
        return "UTC";
    return csv_zone_of(remark, remark.len == 0 || !find_name(remark), arena);
}
