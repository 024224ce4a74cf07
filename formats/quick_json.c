#include "quick_json.h"

enum {
    DEPTH_MAX = 32,
    DIGITS_MAX = 15, /* a double holds them exactly, so one division rounds as strtod does */
};

struct scan {
    const uint8_t *at, *end;
    bool rejects_duplicates;
};

static json_t *take_value(struct scan *s, int depth);

/* The next byte that is no white space; 0 at the end. */
static uint8_t peek(struct scan *s)
{
    while (s->at < s->end && (*s->at == ' ' || *s->at == '\n' || *s->at == '\r' || *s->at == '\t'))
        s->at++;
    return s->at < s->end ? *s->at : 0;
}

static bool take(struct scan *s, uint8_t sign)
{
    bool is_there = peek(s) == sign;
    s->at += is_there;
    return is_there;
}

static json_t *by_jansson(const uint8_t *from, const uint8_t *to)
{
    return json_loadb((const char *)from, (size_t)(to - from), JSON_DECODE_ANY, NULL);
}

static json_t *take_string(struct scan *s)
{
    if (!take(s, '"'))
        return NULL;
    const uint8_t *from = s->at, *p = from;
    bool is_plain = true;
    uint8_t bits = 0;
    for (; p < s->end && *p != '"'; p++) {
        bits |= *p;
        if (*p >= ' ' && *p != '\\')
            continue;
        is_plain = false;
        p += *p == '\\' && p + 1 < s->end;
    }
    if (p == s->end)
        return NULL;
    struct bytes text = bytes_of(from, (size_t)(p - from));
    s->at = p + 1;
    if (!is_plain || (bits >= 0x80 && !bytes_is_utf8(text)))
        return by_jansson(from - 1, s->at);
    return json_stringn_nocheck((const char *)text.data, text.len);
}

/* Appends them to `*value`, and returns how many there are. */
static size_t take_digits(struct scan *s, uint64_t *value)
{
    const uint8_t *from = s->at;
    for (; s->at < s->end && *s->at >= '0' && *s->at <= '9'; s->at++)
        *value = *value * 10 + (uint64_t)(*s->at - '0');
    return (size_t)(s->at - from);
}

static bool is_at_one_of(const struct scan *s, const char *signs)
{
    return s->at < s->end && *s->at && strchr(signs, *s->at);
}

static json_t *take_number(struct scan *s)
{
    const uint8_t *from = s->at;
    bool is_negative = take(s, '-');
    uint64_t digits = 0, unit = 1;
    size_t whole = take_digits(s, &digits);
    bool is_real = s->at < s->end && *s->at == '.';
    s->at += is_real;
    size_t decimals = take_digits(s, &digits);
    if (whole == 0 || (whole > 1 && from[is_negative] == '0') || (is_real && decimals == 0))
        return NULL;
    if (whole + decimals > DIGITS_MAX || (s->at < s->end && (*s->at | 0x20) == 'e')) {
        while (is_at_one_of(s, "0123456789+-eE"))
            s->at++;
        return by_jansson(from, s->at);
    }
    while (decimals-- > 0)
        unit *= 10;
    if (!is_real)
        return json_integer(is_negative ? -(json_int_t)digits : (json_int_t)digits);
    return json_real((is_negative ? -1.0 : 1.0) * ((double)digits / (double)unit));
}

static json_t *take_word(struct scan *s, const char *word, json_t *value)
{
    size_t n = strlen(word);
    if ((size_t)(s->end - s->at) < n || memcmp(s->at, word, n) != 0)
        return NULL;
    s->at += n;
    return value;
}

static bool take_member(struct scan *s, json_t *object, int depth)
{
    size_t before = json_object_size(object);
    json_t *key = take_string(s), *value = key && take(s, ':') ? take_value(s, depth) : NULL;
    bool ok = value && json_object_set_new_nocheck(object, json_string_value(key), value) == 0;
    json_decref(key);
    return ok && (!s->rejects_duplicates || json_object_size(object) > before);
}

static json_t *take_container(struct scan *s, int depth)
{
    bool is_object = *s->at++ == '{';
    const uint8_t close = is_object ? '}' : ']';
    json_t *all = is_object ? json_object() : json_array();
    bool ok = all && depth < DEPTH_MAX;
    for (size_t n = 0; ok && !take(s, close); n++) {
        ok = (n == 0 || take(s, ',')) &&
             (is_object ? take_member(s, all, depth + 1)
                        : json_array_append_new(all, take_value(s, depth + 1)) == 0);
    }
    if (!ok)
        json_decref(all);
    return ok ? all : NULL;
}

static json_t *take_value(struct scan *s, int depth)
{
    switch (peek(s)) {
    case '{':
    case '[':
        return take_container(s, depth);
    case '"':
        return take_string(s);
    case 't':
        return take_word(s, "true", json_true());
    case 'f':
        return take_word(s, "false", json_false());
    case 'n':
        return take_word(s, "null", json_null());
    default:
        return take_number(s);
    }
}

json_t *quick_json_load(struct bytes text, size_t flags)
{
    if (text.len == 0)
        return NULL;
    struct scan s = {text.data, text.data + text.len, (flags & JSON_REJECT_DUPLICATES) != 0};
    json_t *root = peek(&s) == '{' ? take_container(&s, 0) : NULL;
    (void)peek(&s);
    if (s.at == s.end)
        return root;
    json_decref(root);
    return NULL;
}
