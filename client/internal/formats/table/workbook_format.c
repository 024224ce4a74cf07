/* Reads a number format (ECMA-376, 18.8.31) for what it says about the value: a date, a duration, a
 * currency, or a text around the digits. Rounding, grouping, colours and alignment are left out. */
#include "csv_cell.h"
#include "workbook_internal.h"

#include <stdio.h>
#include <strings.h>

/* One of the parts between a format's semicolons. The first is that of positive numbers. */
struct section {
    struct buf pattern;
    struct buf before, after; /* the texts around its digits, without spaces and minus signs */
    struct bytes sign;        /* of [$€-407] */
    size_t places;
    bool is_date, is_duration;
    bool is_arithmetic; /* it has decimals, groups, a scale or a condition */
};

static void put_literal(struct section *s, const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        buf_put(&s->pattern, text + i, (uint8_t)text[i] >= ' ');
        buf_put(s->places ? &s->after : &s->before, text + i, !strchr(" ()+-", text[i]));
    }
}

static void put_place(struct section *s, enum pattern_place place)
{
    buf_put_u8(&s->pattern, (uint8_t)place);
    s->places++;
}

static void read_bracket(struct section *s, const char *text, size_t len)
{
    if (text[0] == '$')
        s->sign = bytes_of(text + 1, strcspn(text + 1, "-]"));
    s->is_duration |= len > 0 && strspn(text, "hmsHMS") == len;
    s->is_arithmetic |= len > 0 && strchr("<>=", text[0]);
}

static size_t character_len(const char *at)
{
    size_t len = *at != '\0';
    while (len > 0 && ((uint8_t)at[len] & 0xC0) == 0x80)
        len++;
    return len;
}

/* Returns what follows the token. */
static const char *read_token(struct section *s, const char *at)
{
    if (*at == '"' || *at == '[') {
        size_t len = strcspn(at + 1, *at == '"' ? "\"" : "]");
        (*at == '"' ? put_literal : read_bracket)(s, at + 1, len);
        return at + 1 + len + (at[1 + len] != '\0');
    }
    if (strchr("\\_*", *at)) { /* the last two only make room */
        put_literal(s, at + 1, *at == '\\' ? character_len(at + 1) : 0);
        return at + 1 + character_len(at + 1);
    }
    if (strncasecmp(at, "General", 7) == 0) {
        put_place(s, PLACE_DIGIT);
        return at + 7;
    }
    if (strchr("0#?@", *at))
        put_place(s, *at == '0' ? PLACE_ZERO : *at == '@' ? PLACE_TEXT : PLACE_DIGIT);
    else if (strchr("ymdhsYMDHS", *at))
        s->is_date = true;
    else if (strchr(".,%/", *at) || (strchr("Ee", *at) && (at[1] == '+' || at[1] == '-')))
        s->is_arithmetic = true;
    else
        put_literal(s, at, 1);
    return at + 1;
}

/* A sign that cells may have, or any text with one of Unicode's currency symbols. */
static bool is_currency(struct bytes literal)
{
    char number[PATTERN_MAX + 2];
    if (literal.len == 0)
        return false;
    (void)snprintf(number, sizeof number, "%.*s1", (int)literal.len, (const char *)literal.data);
    return strcspn(number, "0123456789.,") == literal.len &&
           (!csv_cell_number(bytes_of_str(number), &(struct notation){0}, &(decimal_t){0}) ||
            csv_cell_mentions(number, "$|¥|￥|£|฿|美元|欧元|日元|港元|港币|\xE2\x82|"));
}

static void keep_pattern(struct number_style *style, struct bytes pattern)
{
    if (pattern.len > 0 && pattern.len < PATTERN_MAX)
        memcpy(style->pattern, pattern.data, pattern.len);
}

/* 27 to 36 and 50 to 58 are the dates of East Asian editions. The built-in currency formats have
 * the sign of whoever opens the file. */
static struct number_style built_in_style(unsigned long id)
{
    return (struct number_style){.is_date = (id >= 14 && id <= 22) || (id >= 27 && id <= 36) ||
                                            (id >= 45 && id <= 47) || (id >= 50 && id <= 58),
                                 .is_duration = id == 46};
}

/* Returns what follows it. */
static const char *read_section(struct section *s, const char *at)
{
    while (*at && *at != ';')
        at = read_token(s, at);
    return at;
}

static void close_section(struct section *s)
{
    buf_free(&s->pattern);
    buf_free(&s->before);
    buf_free(&s->after);
}

struct number_style number_style_of(unsigned long id, const char *code)
{
    if (!code)
        return built_in_style(id);
    struct section s = {0}, others = {0};
    for (const char *at = read_section(&s, code); *at;)
        at = read_section(&others, at + 1);
    size_t zeros = strspn(code, "0");
    struct number_style style = {.is_date = s.is_date || (s.places == 0 && others.is_date),
                                 .is_duration = s.is_duration,
                                 .digits = code[zeros] == '\0' && zeros < 32 ? (uint8_t)zeros : 0};
    if (s.sign.len == 0 && is_currency(buf_bytes(&s.before)))
        s.sign = buf_bytes(&s.before);
    if (s.sign.len == 0 && is_currency(buf_bytes(&s.after)))
        s.sign = buf_bytes(&s.after);
    style.is_currency = !style.is_date && s.sign.len > 0;
    if (style.is_currency)
        keep_pattern(&style, s.sign);
    else if (!style.is_date && !s.is_arithmetic && s.places > 0 && s.pattern.len > 1)
        keep_pattern(&style, buf_bytes(&s.pattern));
    close_section(&s);
    close_section(&others);
    return style;
}
