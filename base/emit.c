#include <base/emit.h>

#include <assert.h>
#include <math.h>
#include <stdlib.h>

static inline void put_bytes(struct emit *e, const void *data, size_t len)
{
    if (e->out)
        (void)fwrite(data, 1, len, e->out);
    else
        buf_put(e->buf, data, len);
}

static inline void put(struct emit *e, const char *s)
{
    put_bytes(e, s, strlen(s));
}

/* Avoids printf: a profile is mostly times and counts. */
static void put_digits(struct emit *e, uint64_t v)
{
    char text[20];
    size_t at = sizeof text;
    do {
        text[--at] = (char)('0' + v % 10);
        v /= 10;
    } while (v > 0);
    put_bytes(e, text + at, sizeof text - at);
}

static void put_escaped(struct emit *e, uint8_t c)
{
    bool is_numeric = e->has_numeric_escapes;
    if (c == '"' || c == '\\') {
        put(e, c == '"' ? "\\\"" : "\\\\");
    } else if (!is_numeric && (c == '\n' || c == '\t' || c == '\r')) {
        put(e, c == '\n' ? "\\n" : c == '\t' ? "\\t" : "\\r");
    } else if (c < 0x20 || (c == 0x7F && !is_numeric)) {
        char text[8];
        (void)snprintf(text, sizeof text, "\\u%04x", (unsigned)c);
        put(e, text);
    } else {
        put_bytes(e, &c, 1);
    }
}

/* The length of the UTF-8 character that begins here; 0 if it is invalid. */
static size_t char_len(struct bytes b)
{
    for (size_t n = 1; n <= 4 && n <= b.len; n++) {
        if (bytes_is_utf8(bytes_of(b.data, n)))
            return n;
    }
    return 0;
}

static void put_broken(struct emit *e, struct bytes b)
{
    while (b.len > 0) {
        size_t n = char_len(b);
        if (n == 0)
            put(e, "\xEF\xBF\xBD");
        else if (n == 1)
            put_escaped(e, b.data[0]);
        else
            put_bytes(e, b.data, n);
        b = bytes_of(b.data + (n ? n : 1), b.len - (n ? n : 1));
    }
}

static bool is_plain(uint8_t c)
{
    return c >= 0x20 && c != 0x7F && c != '"' && c != '\\';
}

/* Writes each run that needs no escaping in one call. */
static void put_runs(struct emit *e, struct bytes b)
{
    for (size_t i = 0; i < b.len;) {
        size_t from = i;
        while (i < b.len && is_plain(b.data[i]))
            i++;
        if (i > from)
            put_bytes(e, b.data + from, i - from);
        if (i < b.len)
            put_escaped(e, b.data[i++]);
    }
}

/* Most keys and values are short ASCII without escapes. False: this one is not. */
static bool put_short_text(struct emit *e, struct bytes b)
{
    uint8_t quoted[64];
    if (b.len > sizeof quoted - 2)
        return false;
    for (size_t i = 0; i < b.len; i++) {
        if (b.data[i] > 0x7F || !is_plain(b.data[i]))
            return false;
        quoted[i + 1] = b.data[i];
    }
    quoted[0] = quoted[b.len + 1] = '"';
    put_bytes(e, quoted, b.len + 2);
    return true;
}

static void put_text(struct emit *e, struct bytes b)
{
    if (put_short_text(e, b))
        return;
    put(e, "\"");
    if (bytes_is_utf8(b)) {
        put_runs(e, b);
    } else {
        put_broken(e, b);
    }
    put(e, "\"");
}

/* Writes the comma and the key that precede a value. */
static void begin(struct emit *e, const char *key)
{
    if (e->depth == 0)
        return;
    unsigned level = e->depth - 1;
    assert((key == NULL) == e->is_array[level]);
    if (e->more[level])
        put(e, ",");
    e->more[level] = true;
    if (key) {
        put_text(e, bytes_of_str(key));
        put(e, ":");
    }
}

static void open_level(struct emit *e, const char *key, bool is_array)
{
    assert(e->depth < EMIT_DEPTH_MAX);
    begin(e, key);
    put(e, is_array ? "[" : "{");
    e->is_array[e->depth] = is_array;
    e->more[e->depth++] = false;
}

void emit_init(struct emit *e, FILE *out)
{
    *e = (struct emit){.out = out};
}

void emit_init_buf(struct emit *e, struct buf *buf)
{
    *e = (struct emit){.buf = buf};
}

struct emit emit_begin(FILE *out)
{
    struct emit e = {.out = out};
    emit_object(&e, NULL);
    return e;
}

struct emit emit_begin_buf(struct buf *buf)
{
    struct emit e = {.buf = buf};
    emit_object(&e, NULL);
    return e;
}

void emit_object(struct emit *e, const char *key)
{
    open_level(e, key, false);
}

void emit_array(struct emit *e, const char *key)
{
    open_level(e, key, true);
}

void emit_end(struct emit *e)
{
    assert(e->depth > 0);
    put(e, e->is_array[--e->depth] ? "]" : "}");
    if (e->depth == 0)
        put(e, "\n");
}

void emit_text(struct emit *e, const char *key, struct bytes text)
{
    begin(e, key);
    put_text(e, text);
}

void emit_string(struct emit *e, const char *key, const char *text)
{
    emit_text(e, key, bytes_of_str(text));
}

void emit_strings(struct emit *e, const char *key, const char *const *texts, size_t n)
{
    emit_array(e, key);
    for (size_t i = 0; i < n; i++)
        emit_string(e, NULL, texts[i]);
    emit_end(e);
}

void emit_integer(struct emit *e, const char *key, int64_t v)
{
    begin(e, key);
    if (v < 0)
        put(e, "-");
    put_digits(e, v < 0 ? 0 - (uint64_t)v : (uint64_t)v);
}

void emit_digits(struct emit *e, const char *key, struct bytes number)
{
    begin(e, key);
    put_bytes(e, number.data, number.len);
}

void emit_unsigned(struct emit *e, const char *key, uint64_t v)
{
    begin(e, key);
    put_digits(e, v);
}

/* Gives the text of "%.15g" for an amount that is not whole. */
static void put_cents(struct emit *e, bool is_negative, uint64_t cents)
{
    const char fraction[] = {'.', (char)('0' + cents / 10 % 10), (char)('0' + cents % 10)};
    if (is_negative)
        put(e, "-");
    put_digits(e, cents / 100);
    put_bytes(e, fraction, cents % 10 ? 3 : 2);
}

void emit_real(struct emit *e, const char *key, double v)
{
    char text[40];
    if (!isfinite(v)) {
        emit_null(e, key);
        return;
    }
    if (fabs(v) < 9e15 && trunc(v) == v) {
        emit_integer(e, key, (int64_t)v);
        return;
    }
    double cents = trunc(fabs(v) * 100 + 0.5);
    if (cents < 1e15 && cents / 100 == fabs(v)) {
        begin(e, key);
        put_cents(e, v < 0, (uint64_t)cents);
        return;
    }
    for (int digits = 15; digits <= 17; digits++) {
        (void)snprintf(text, sizeof text, "%.*g", digits, v);
        if (strtod(text, NULL) == v)
            break;
    }
    begin(e, key);
    put(e, text);
}

void emit_bool(struct emit *e, const char *key, bool v)
{
    begin(e, key);
    put(e, v ? "true" : "false");
}

void emit_null(struct emit *e, const char *key)
{
    begin(e, key);
    put(e, "null");
}
