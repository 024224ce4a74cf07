/* Small operations on texts. None depends on the locale. */
#ifndef BASE_TEXT_H
#define BASE_TEXT_H

#include <base/bytes.h>

static inline bool ascii_is_digit(uint32_t c)
{
    return c >= '0' && c <= '9';
}
/* White space, as in JSON. */
static inline bool ascii_is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}
/* The value of a hex digit of either case, or -1. */
static inline int ascii_hex_value(int c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static inline bool text_is(struct bytes text, const char *word)
{
    return bytes_equal(text, bytes_of_str(word));
}
static inline bool text_begins_with(struct bytes text, const char *start)
{
    size_t len = strlen(start);
    return text.len >= len && memcmp(text.data, start, len) == 0;
}
/* The text without its first `n` bytes, which it must have. */
static inline struct bytes text_after(struct bytes text, size_t n)
{
    return bytes_of(text.data + n, text.len - n);
}
/* Removes `start` from the text. False: the text does not begin with it. */
static inline bool text_take(struct bytes *text, const char *start)
{
    if (!text_begins_with(*text, start))
        return false;
    *text = text_after(*text, strlen(start));
    return true;
}
/* The text without spaces and tabs at its ends. */
static inline struct bytes text_trim(struct bytes text)
{
    while (text.len > 0 && (text.data[0] == ' ' || text.data[0] == '\t'))
        text = text_after(text, 1);
    while (text.len > 0 && (text.data[text.len - 1] == ' ' || text.data[text.len - 1] == '\t'))
        text.len--;
    return text;
}
/* The same, also without line breaks. */
static inline struct bytes text_trim_space(struct bytes text)
{
    while (text.len > 0 && ascii_is_space(text.data[0]))
        text = text_after(text, 1);
    while (text.len > 0 && ascii_is_space(text.data[text.len - 1]))
        text.len--;
    return text;
}
/* The ending of an English noun after the number `n`. */
static inline const char *text_plural(uint64_t n)
{
    return n == 1 ? "" : "s";
}

/* Appends the text without its NUL. */
static inline void text_put(struct buf *out, const char *text)
{
    buf_put(out, text, strlen(text));
}

#endif
