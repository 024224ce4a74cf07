#include "nobody.h"

#include "plain.h"

#include <base/text.h>

enum { WORD_MAX = 64, SAME_MIN = 10, CROSSES_MIN = 4 };

/* By length in bytes, in lower case, separated by spaces. From the lists of illegal ids of PostHog,
 * Segment and AWS HealthLake, from how languages print a missing value, and from what Chinese
 * exports write; the ids of 16 and 17 characters are those that broken Android devices share. */
static const char *const WORDS[WORD_MAX + 1] = {
    [1] = "-",
    [2] = "-1 {} [] () na id \\n",
    [3] = "n/a nan nat nil #nv 无 空",
    [4] = "null none true test #n/a <na>",
    [5] = "empty false guest email array <nil> #ref! #num!",
    [6] = "<null> (null) (none) #null! #value #name? 未知 匿名 测试 游客 暂无 没有",
    [7] = "unknown #value! #div/0! #spill! #error! (blank) (empty)",
    [8] = "nonetype infinity",
    [9] = "undefined anonymous (not set)",
    [10] = "distinctid unassigned",
    [11] = "distinct_id",
    [12] = "匿名用户 未知用户 微信用户",
    [13] = "optional(nil)",
    [16] = "9774d56d682e549c",
    [17] = "not_authenticated 02:00:00:00:00:00",
    /* MD5, SHA-1 and SHA-256 of the empty string */
    [32] = "d41d8cd98f00b204e9800998ecf8427e",
    [40] = "da39a3ee5e6b4b0d3255bfef95601890afd80709",
    [64] = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
};

static bool is_word(struct bytes v)
{
    uint8_t lower[WORD_MAX];
    if (v.len > WORD_MAX || !WORDS[v.len])
        return false;
    for (size_t i = 0; i < v.len; i++)
        lower[i] = plain_lower(v.data[i]);
    for (const char *w = WORDS[v.len];; w += v.len + 1) {
        if (memcmp(w, lower, v.len) == 0)
            return true;
        if (w[v.len] == '\0')
            return false;
    }
}

/* [object Object], [object Promise]; unexpanded templates: {{customer.id}}, ${id}, <%= id %>. */
static bool is_code(struct bytes v)
{
    static const char *const HEADS[] = {"[object ", "{{", "${", "<%", "{%"};
    if (!memchr("[{$<", v.data[0], 4))
        return false;
    for (size_t i = 0; i < sizeof HEADS / sizeof *HEADS; i++) {
        if (text_begins_with(v, HEADS[i]))
            return true;
    }
    return false;
}

/* 张**, 138****5678: part of the value is hidden, and many people share the rest. */
static bool is_masked(struct bytes v)
{
    static const char *const MARKS[] = {"＊", "•", "●"};
    if (memchr(v.data, '*', v.len))
        return true;
    for (size_t i = 0; i < v.len; i++) {
        for (size_t k = 0; v.data[i] >= 0xE2 && k < sizeof MARKS / sizeof *MARKS; k++) {
            if (text_begins_with(bytes_of(v.data + i, v.len - i), MARKS[k]))
                return true;
        }
    }
    return false;
}

/* One repeated character, ignoring separators: any number of zeros (the advertising id after an
 * opt-out); xxxx; 1111111111; ffffffff-ffff-... */
static bool is_filler(struct bytes v)
{
    uint8_t same = 0;
    size_t n = 0;
    for (size_t i = 0; i < v.len; i++) {
        uint8_t c = plain_lower(v.data[i]);
        if (memchr("-:. _/\\?#", c, 9))
            continue;
        if (n > 0 && c != same)
            return false;
        same = c;
        n++;
    }
    if (n == 0 || same == '0')
        return true;
    if (same == 'x')
        return n >= CROSSES_MIN;
    return n >= SAME_MIN && memchr("123456789f", same, 10);
}

static struct bytes without_quotes(struct bytes v)
{
    while (v.len >= 2 && memchr("\"'`", v.data[0], 3) && v.data[0] == v.data[v.len - 1])
        v = plain_trim(bytes_of(v.data + 1, v.len - 2));
    return v;
}

/* 138xxxx5678 */
static bool is_crossed_out(struct bytes v)
{
    size_t crosses = 0;
    for (size_t i = 0; i < v.len; i++) {
        if (plain_lower(v.data[i]) == 'x')
            crosses++;
        else if (v.data[i] < '0' || v.data[i] > '9')
            return false;
    }
    return crosses >= CROSSES_MIN;
}

/* Writes the plain form of ＮＵＬＬ, “null” and \"null\" to `out`; other values are unchanged. */
static struct bytes as_ascii(struct bytes v, uint8_t out[WORD_MAX])
{
    size_t n = 0;
    if (v.len == 0 || v.len > WORD_MAX || (v.data[0] < 0x80 && v.data[0] != '\\'))
        return v;
    for (const uint8_t *p = v.data, *end = p + v.len; p < end;) {
        uint32_t c = plain_next(&p, end);
        if (c >= 0x2018 && c <= 0x201F)
            c = '"';
        if (c >= 0x80)
            return v;
        if (c != '\\' || p == end || *p != '"')
            out[n++] = (uint8_t)c;
    }
    return bytes_of(out, n);
}

bool nobody_is(struct bytes value)
{
    uint8_t ascii[WORD_MAX];
    struct bytes v = without_quotes(as_ascii(value, ascii));
    return v.len == 0 || is_word(v) || is_filler(v) || is_masked(v) || is_crossed_out(v) ||
           is_code(v);
}
