#include <base/text.h>
#include <cluster/hashed.h>
#include <base/coded.h>
#include <cluster/schema.h>

#include "nobody.h"
#include "pattern.h"
#include "phone.h"
#include "plain.h"

static size_t digits_at(struct bytes v, size_t at)
{
    size_t n = 0;
    while (at + n < v.len && ascii_is_digit(v.data[at + n]))
        n++;
    return n;
}

static size_t sign_len(struct bytes v)
{
    return v.len > 0 && (v.data[0] == '-' || v.data[0] == '+');
}

/* 1.39E+10, 1,39E+10, 1.39E10: a number that a spreadsheet or a %g has shortened. 1e10 may be a
 * code. */
static bool is_rounded(struct bytes v)
{
    size_t at = v.len > 0 && v.data[0] == '\'' ? 1 : sign_len(v);
    if (digits_at(v, at++) != 1 || at == v.len)
        return false;
    bool has_point = v.data[at] == '.' || v.data[at] == ',';
    if (has_point)
        at += 1 + digits_at(v, at + 1);
    if (at + 1 >= v.len || plain_lower(v.data[at++]) != 'e')
        return false;
    bool has_plus = v.data[at] == '+';
    at += has_plus;
    return (has_point || has_plus) && at < v.len && at + digits_at(v, at) == v.len;
}

struct bytes schema_trimmed(struct bytes text)
{
    struct bytes kept = plain_trim(text);
    const uint8_t *end = kept.len ? kept.data + kept.len : NULL;
    if (end && text.data + text.len - end >= 3 && end[0] == 0xEF && end[1] == 0xB8 && end[2] < 0x90)
        kept.len += 3; /* U+FE00 to U+FE0F */
    return kept;
}

bool schema_is_junk_message_id(struct bytes id)
{
    static const char *const WORDS[] = {"null", "NULL", "None",           "undefined",
                                        "NaN",  "nan",  "[object Object]"};
    for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS && id.len > 0; i++) {
        if (id.data[0] == (uint8_t)WORDS[i][0] && bytes_equal(id, bytes_of_str(WORDS[i])))
            return true;
    }
    return is_rounded(id);
}

/* 13900050001.0 and .00, as programs write a column of numbers with gaps. */
static struct bytes without_fraction(struct bytes v)
{
    size_t at = sign_len(v), whole = digits_at(v, at);
    at += whole;
    size_t zeros = v.len - at;
    if (whole == 0 || zeros < 2 || zeros > 3 || memcmp(v.data + at, ".00", zeros) != 0)
        return v;
    return bytes_of(v.data, at);
}

static bool is_blocked(const struct schema_namespace *ns, struct bytes v)
{
    for (size_t i = 0; i < ns->n_block; i++) {
        if (pattern_matches(ns->block[i], v))
            return true;
    }
    return false;
}

static enum identity_verdict to_lower(struct bytes v, struct arena *arena, struct bytes *out)
{
    size_t i = 0;
    while (i < v.len && plain_lower(v.data[i]) == v.data[i])
        i++;
    *out = v;
    if (i == v.len)
        return IDENTITY_OK;
    uint8_t *p = arena_alloc(arena, v.len);
    if (!p)
        return IDENTITY_TOO_LONG;
    for (i = 0; i < v.len; i++)
        p[i] = plain_lower(v.data[i]);
    *out = bytes_of(p, v.len);
    return IDENTITY_OK;
}

/* Copies an email address to `to`, which holds v.len bytes. Letters become lower case; full-width
 * characters and the Chinese dot become ASCII. Returns 0 if the address contains an invalid
 * character. */
static size_t copy_address(struct bytes v, uint8_t *to)
{
    enum { CHINESE_DOT = 0x3002 };
    const uint8_t *p = v.data, *end = p + v.len;
    size_t n = 0;
    while (p < end) {
        const uint8_t *from = p;
        uint32_t c = plain_next(&p, end);
        if (c == CHINESE_DOT)
            c = '.';
        if (c >= 0x80) {
            memcpy(to + n, from, (size_t)(p - from));
            n += (size_t)(p - from);
        } else if (c != 0 && memchr(" <>,;:\"", (int)c, 7)) {
            return 0;
        } else if (c != 0) {
            to[n++] = plain_lower((uint8_t)c);
        }
    }
    return n;
}

static enum identity_verdict to_email(struct bytes v, struct arena *arena, struct bytes *out)
{
    static const uint8_t SCHEME[] = "mailto:";
    uint8_t text[IDENTITY_VALUE_MAX];
    size_t scheme = sizeof SCHEME - 1;
    if (v.len > scheme && memcmp(v.data, SCHEME, scheme) == 0)
        v = bytes_of(v.data + scheme, v.len - scheme);
    size_t n = copy_address(v, text);
    while (n > 0 && text[n - 1] == '.')
        n--;
    const uint8_t *at = n ? memchr(text, '@', n) : NULL;
    if (!at || at == text || at == text + n - 1 || memchr(at + 1, '@', n - (size_t)(at - text) - 1))
        return IDENTITY_BAD_FORM;
    *out = v;
    if (bytes_equal(v, bytes_of(text, n)))
        return IDENTITY_OK;
    if (nobody_is(bytes_of(text, n)))
        return IDENTITY_BLOCKED;
    *out = arena_copy(arena, bytes_of(text, n));
    return out->data ? IDENTITY_OK : IDENTITY_TOO_LONG;
}

static enum identity_verdict to_phone(const struct schema_namespace *ns, struct bytes v,
                                      struct arena *arena, struct bytes *out)
{
    uint8_t text[PHONE_SIZE];
    size_t n = 0;
    const struct phone_plan *home = ns->country ? ns->country : phone_plan_of(PHONE_COUNTRY);
    enum identity_verdict verdict = phone_normalize(home, v, text, &n);
    if (verdict != IDENTITY_OK)
        return verdict;
    *out = v;
    if (bytes_equal(v, bytes_of(text, n)))
        return IDENTITY_OK;
    *out = arena_copy(arena, bytes_of(text, n));
    return out->data ? IDENTITY_OK : IDENTITY_TOO_LONG;
}

/* Hex digits in either case. */
static enum identity_verdict to_hash(const struct schema_hash *hash, struct bytes v,
                                     struct arena *arena, struct bytes *out)
{
    uint8_t text[IDENTITY_VALUE_MAX];
    if (v.len != hash->len)
        return IDENTITY_BAD_FORM;
    for (size_t i = 0; i < v.len; i++) {
        uint8_t c = plain_lower(v.data[i]);
        if (!ascii_is_digit(c) && (c < 'a' || c > 'f'))
            return IDENTITY_BAD_FORM;
        text[i] = hash->is_upper && !ascii_is_digit(c) ? (uint8_t)(c - 'a' + 'A') : c;
    }
    *out = v;
    if (bytes_equal(v, bytes_of(text, v.len)))
        return IDENTITY_OK;
    *out = arena_copy(arena, bytes_of(text, v.len));
    return out->data ? IDENTITY_OK : IDENTITY_TOO_LONG;
}

static enum identity_verdict apply(const struct schema_namespace *ns, struct bytes v,
                                   struct arena *arena, struct bytes *out)
{
    if (ns->hash)
        return to_hash(ns->hash, v, arena, out);
    switch (ns->normalize) {
    case NORMALIZE_NONE:
        break;
    case NORMALIZE_LOWER:
        return to_lower(v, arena, out);
    case NORMALIZE_PHONE:
        return to_phone(ns, v, arena, out);
    case NORMALIZE_EMAIL:
        return to_email(v, arena, out);
    }
    *out = v;
    return IDENTITY_OK;
}

const char *identity_verdict_text(enum identity_verdict v)
{
    switch (v) {
    case IDENTITY_OK:
        return "is an identity";
    case IDENTITY_BLOCKED:
        return CODED(identity_blocked, "is blocked: it stands for nobody");
    case IDENTITY_EMPTY:
        return CODED(word_is_empty, "is empty");
    case IDENTITY_TOO_LONG:
        return CODED(word_identity_too_long, "has more than 256 bytes");
    case IDENTITY_NOT_UTF8:
        return CODED(word_not_utf8, "is not UTF-8");
    case IDENTITY_ROUNDED:
        return CODED(identity_rounded,
                     "is a rounded number such as 1.39E+10; export the column as text");
    case IDENTITY_BAD_FORM:
        break;
    }
    return CODED(identity_malformed, "does not have the form that the namespace asks for");
}
_Static_assert(IDENTITY_VALUE_MAX == 256, "what identity_verdict_text says");

enum identity_verdict schema_normalize(const struct schema_namespace *ns, struct bytes raw,
                                       struct arena *arena, struct bytes *out)
{
    if (!bytes_is_utf8(raw))
        return IDENTITY_NOT_UTF8;
    struct bytes v = without_fraction(plain_trim(raw)), result;
    if (v.len == 0)
        return IDENTITY_EMPTY;
    /* Normalisation lengthens only phone numbers, which are short. */
    if (v.len > IDENTITY_VALUE_MAX)
        return IDENTITY_TOO_LONG;
    if (is_rounded(v))
        return IDENTITY_ROUNDED;
    /* Comes before the format check, so that "null" counts as blocked in a phone column too. */
    if (nobody_is(v))
        return IDENTITY_BLOCKED;
    enum identity_verdict verdict = apply(ns, v, arena, &result);
    if (verdict != IDENTITY_OK)
        return verdict;
    if (is_blocked(ns, result))
        return IDENTITY_BLOCKED;
    *out = result;
    return IDENTITY_OK;
}
