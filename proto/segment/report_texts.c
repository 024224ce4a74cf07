#include <segment/report_texts.h>

#include <base/birthday.h>

#include <stdlib.h>

enum { WIDE_TEXT_MAX = 48, DECIMALS = 6 };

static void put_text(struct buf *out, const char *text)
{
    buf_put(out, text, strlen(text));
}

static void put_number(struct buf *out, wide_t v, int decimals)
{
    char digits[WIDE_TEXT_MAX], *end = digits + sizeof digits, *at = end;
    if (v < 0)
        buf_put_u8(out, '-');
    for (; v > INT64_MAX || v < INT64_MIN; v /= 10)
        *--at = (char)('0' + abs((int)(v % 10)));
    for (int64_t rest = (int64_t)v; rest != 0 || end - at <= decimals; rest /= 10)
        *--at = (char)('0' + abs((int)(rest % 10)));
    char *point = end - decimals;
    while (end > point && end > at && end[-1] == '0')
        end--;
    buf_put(out, at, (size_t)(point - at));
    if (end > point)
        buf_put_u8(out, '.');
    buf_put(out, point, (size_t)(end - point));
}

bool report_put_shown(struct buf *out, enum measure_type type, wide_t v)
{
    enum { FIRST_DAY = -719162, LAST_DAY = 2932896 };
    if (type != AS_DATE)
        put_number(out, v, type == AS_DECIMAL ? DECIMALS : 0);
    else if (v >= FIRST_DAY && v <= LAST_DAY)
        put_text(out, iso_time_date((int32_t)v).text);
    else
        return false;
    return true;
}

/* "<0", "0..<1000" or ">=1000". */
static void put_range(struct buf *out, const struct report_key *key, size_t range)
{
    put_text(out, range == 0 ? "<" : range == key->n_bounds ? ">=" : "");
    (void)report_put_shown(out, key->type, key->bounds[range ? range - 1 : 0]);
    if (range == 0 || range == key->n_bounds)
        return;
    put_text(out, "..<");
    (void)report_put_shown(out, key->type, key->bounds[range]);
}

bool report_put_label(struct buf *out, const struct report_key *key,
                      const struct report_label *label)
{
    if (label->is_absent)
        return false;
    if (key->n_bounds)
        put_range(out, key, (size_t)label->number);
    else if (key->type == AS_TEXT)
        buf_put(out, label->text.data, label->text.len);
    else if (birthday_is_reserved(label->number) && measure_is_birthday(key->measure))
        put_text(out, birthday_text((int32_t)label->number).text);
    else
        return report_put_shown(out, key->type, label->number);
    return true;
}
