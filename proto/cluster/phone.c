#include "phone.h"

#include "plain.h"

#include <base/text.h>
#include <string.h>

enum {
    E164_MAX = 15,              /* digits, including the calling code */
    NATIONAL_MIN = 4,           /* of other countries, whose plans may have changed since */
    WRITTEN_MAX = E164_MAX + 6, /* 00 in front, and a trunk prefix that was kept */
    EXTENSION_MAX = 7
};

const struct phone_plan *phone_plan_of(const char *region)
{
    for (size_t i = 0; i < PHONE_PLANS_COUNT && strlen(region) == 2; i++) {
        for (const char *r = PHONE_PLANS[i].regions; *r; r += r[2] ? 3 : 2) {
            if (memcmp(r, region, 2) == 0)
                return &PHONE_PLANS[i];
        }
    }
    return NULL;
}

/* --- scanning --- */

struct written {
    bool plus;
    uint8_t digits[WRITTEN_MAX], extension[EXTENSION_MAX];
    size_t n, n_extension;
};

/* Skips `word` (lower case) if it comes next. */
static bool take_word(const uint8_t **p, const uint8_t *end, const char *word)
{
    size_t len = strlen(word);
    if ((size_t)(end - *p) < len)
        return false;
    for (size_t i = 0; i < len; i++) {
        if (plain_lower((*p)[i]) != (uint8_t)word[i])
            return false;
    }
    *p += len;
    return true;
}

static bool take_extension_mark(const uint8_t **p, const uint8_t *end)
{
    static const char *const MARKS[] = {";ext=", "ext.", "ext", "x", "转", "分机"};
    for (size_t i = 0; i < sizeof MARKS / sizeof *MARKS; i++) {
        if (take_word(p, end, MARKS[i]))
            return true;
    }
    return false;
}

static bool read_extension(const uint8_t *p, const uint8_t *end, struct written *w)
{
    while (p < end) {
        uint32_t c = plain_next(&p, end);
        if (ascii_is_digit(c) && w->n_extension < EXTENSION_MAX)
            w->extension[w->n_extension++] = (uint8_t)c;
        else if (c != ' ' && c != 0)
            return false;
    }
    return w->n_extension > 0;
}

static bool is_separator(uint32_t c)
{
    return c < 0x80 && memchr(" -().'/\"", (int)c, 9) != NULL; /* with the NUL: invisible marks */
}

/* False: the text is not exactly one number. */
static bool read_number(struct bytes text, struct written *w)
{
    const uint8_t *p = text.data, *end = p + text.len;
    (void)take_word(&p, end, "tel:");
    while (p < end) {
        const uint8_t *at = p;
        uint32_t c = plain_next(&p, end);
        if (ascii_is_digit(c) && w->n < WRITTEN_MAX)
            w->digits[w->n++] = (uint8_t)c;
        else if (c == '+' && !w->plus && w->n == 0)
            w->plus = true;
        else if (w->n > 0 && take_extension_mark(&at, end))
            return read_extension(at, end, w);
        else if (!is_separator(c))
            return false;
    }
    return w->n > 0;
}

/* --- numbering plans --- */

struct number {
    const struct phone_plan *plan;
    struct bytes digits; /* after the calling code */
};

static bool is_possible(uint16_t lengths, size_t n)
{
    return n <= E164_MAX && lengths >> n & 1;
}

/* The plan whose calling code begins the digits, and the code's length; NULL if there is none. No
 * code is a prefix of another. */
static const struct phone_plan *plan_of_digits(struct bytes d, size_t *code_len)
{
    uint16_t code = 0;
    for (*code_len = 1; *code_len <= 3 && *code_len <= d.len; (*code_len)++) {
        code = (uint16_t)(code * 10 + (d.data[*code_len - 1] - '0'));
        size_t lo = 0, hi = PHONE_PLANS_COUNT;
        while (lo < hi) {
            size_t mid = lo + (hi - lo) / 2;
            if (PHONE_PLANS[mid].code < code)
                lo = mid + 1;
            else
                hi = mid;
        }
        if (lo < PHONE_PLANS_COUNT && PHONE_PLANS[lo].code == code)
            return &PHONE_PLANS[lo];
    }
    return NULL;
}

/* Strips the trunk prefix, also after a calling code, as in +44 (0)20 7946 0958. A trunk prefix 0
 * never begins a number; a trunk prefix 8 or 1 may. */
static struct bytes without_trunk(const struct phone_plan *p, struct bytes d)
{
    size_t n = strlen(p->trunk);
    bool is_zero = strcmp(p->trunk, "0") == 0;
    while (n > 0 && d.len > n && memcmp(d.data, p->trunk, n) == 0 &&
           (is_zero || is_possible(p->lengths, d.len - n)))
        d = text_after(d, n);
    return d;
}

/* Digits that begin with a calling code. */
static bool read_international(const struct phone_plan *home, struct bytes d, struct number *out)
{
    size_t code_len;
    out->plan = plan_of_digits(d, &code_len);
    if (!out->plan)
        return false;
    out->digits = without_trunk(out->plan, text_after(d, code_len));
    if (out->plan == home)
        return is_possible(home->lengths, out->digits.len);
    return out->digits.len >= NATIONAL_MIN && code_len + out->digits.len <= E164_MAX;
}

/* Strips the plan's calling code if the digits begin with it. */
static struct bytes without_code(const struct phone_plan *p, struct bytes d)
{
    unsigned code = 0;
    for (size_t n = 0; n < d.len && code < p->code; n++) {
        code = code * 10 + (d.data[n] - '0');
        if (code == p->code)
            return text_after(d, n + 1);
    }
    return d;
}

/* Parses digits as written in `home`: with its trunk prefix, with its calling code but no +, or
 * bare. If several readings fit, mobile numbers win, and a lost + wins over a lost prefix. */
static bool read_national(const struct phone_plan *home, struct bytes d, struct number *out)
{
    *out = (struct number){home, without_trunk(home, d)};
    if (out->digits.len < d.len)
        return is_possible(home->lengths, out->digits.len);
    bool bare = is_possible(home->lengths, d.len);
    struct bytes coded = without_trunk(home, without_code(home, d));
    if (coded.len < d.len && is_possible(bare ? home->mobile : home->lengths, coded.len)) {
        out->digits = coded;
        return true;
    }
    return bare;
}

/* One repeated digit, or 1234567890. */
static bool is_made_up(struct bytes d)
{
    size_t same = 1, rising = 1;
    while (same < d.len && d.data[same] == d.data[0])
        same++;
    while (rising < d.len && (d.data[rising] - d.data[rising - 1] + 10) % 10 == 1)
        rising++;
    return same == d.len || (rising == d.len && d.data[0] <= '1');
}

static size_t write_number(const struct number *n, const struct written *w, uint8_t *out)
{
    static const char EXTENSION[] = ";ext=";
    uint8_t *p = out;
    *p++ = '+';
    for (unsigned unit = n->plan->code >= 100  ? 100
                         : n->plan->code >= 10 ? 10
                                               : 1;
         unit; unit /= 10)
        *p++ = (uint8_t)('0' + n->plan->code / unit % 10);
    memcpy(p, n->digits.data, n->digits.len);
    p += n->digits.len;
    if (w->n_extension == 0)
        return (size_t)(p - out);
    memcpy(p, EXTENSION, sizeof EXTENSION - 1);
    p += sizeof EXTENSION - 1;
    memcpy(p, w->extension, w->n_extension);
    return (size_t)(p - out) + w->n_extension;
}

_Static_assert(1 + E164_MAX + 5 + EXTENSION_MAX <= PHONE_SIZE, "the longest number fits");

enum identity_verdict phone_normalize(const struct phone_plan *home, struct bytes text,
                                      uint8_t *out, size_t *len)
{
    struct written w = {0};
    struct number n = {0};
    if (!read_number(text, &w))
        return IDENTITY_BAD_FORM;
    struct bytes d = bytes_of(w.digits, w.n);
    bool has_code = w.plus || (d.len > 2 && d.data[0] == '0' && d.data[1] == '0');
    if (is_made_up(d))
        return IDENTITY_BLOCKED;
    while (has_code && d.data[0] == '0')
        d = text_after(d, 1);
    if (!(has_code ? read_international(home, d, &n) : read_national(home, d, &n)))
        return IDENTITY_BAD_FORM;
    if (is_made_up(n.digits))
        return IDENTITY_BLOCKED;
    *len = write_number(&n, &w, out);
    return IDENTITY_OK;
}
