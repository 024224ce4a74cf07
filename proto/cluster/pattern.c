#include "pattern.h"

#include "plain.h"

static bool is_special(uint8_t c)
{
    return c == '*' || c == '?' || c == '\\';
}

bool pattern_is_wild(struct bytes pattern)
{
    for (size_t i = 0; i < pattern.len; i++) {
        if (pattern.data[i] == '\\')
            i++;
        else if (is_special(pattern.data[i]))
            return true;
    }
    return false;
}

size_t pattern_literal(struct bytes pattern, uint8_t *out)
{
    size_t n = 0;
    for (size_t i = 0; i < pattern.len; i++) {
        i += pattern.data[i] == '\\' && i + 1 < pattern.len;
        out[n++] = pattern.data[i];
    }
    return n;
}

void pattern_put_literal(struct buf *out, struct bytes value)
{
    for (size_t i = 0; i < value.len; i++) {
        if (is_special(value.data[i]))
            buf_put_u8(out, '\\');
        buf_put_u8(out, value.data[i]);
    }
}

/* How many bytes the character at `at` has. */
static size_t char_len(struct bytes text, size_t at)
{
    size_t end = at + 1;
    while (end < text.len && (text.data[end] & 0xC0) == 0x80)
        end++;
    return end - at;
}

/* Consumes one element other than `*` at *p, and its match at *v. False: no match. */
static bool step(struct bytes pattern, size_t *p, struct bytes value, size_t *v)
{
    if (*p == pattern.len)
        return false;
    if (pattern.data[*p] == '?') {
        *v += char_len(value, *v);
        (*p)++;
        return true;
    }
    size_t at = *p + (pattern.data[*p] == '\\' && *p + 1 < pattern.len);
    if (plain_lower(value.data[*v]) != pattern.data[at])
        return false;
    *p = at + 1;
    (*v)++;
    return true;
}

/* Backtracks only to the last `*`: the part before it already has its earliest match. */
bool pattern_matches(struct bytes pattern, struct bytes value)
{
    size_t p = 0, v = 0, behind_star = 0, from = 0;
    bool star = false;
    while (v < value.len) {
        if (p < pattern.len && pattern.data[p] == '*') {
            star = true;
            behind_star = ++p;
            from = v;
        } else if (!step(pattern, &p, value, &v)) {
            if (!star)
                return false;
            p = behind_star;
            v = from += char_len(value, from);
        }
    }
    while (p < pattern.len && pattern.data[p] == '*')
        p++;
    return p == pattern.len;
}
