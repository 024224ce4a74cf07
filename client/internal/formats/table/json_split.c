#include "json_split.h"

#include <base/coded.h>

#include <inttypes.h>

enum { HELD_MAX = 4096 };

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* Also skips the bytes of a byte order mark: they are no JSON outside of a text. */
static bool is_filler(uint8_t c)
{
    return is_space(c) || c == 0xEF || c == 0xBB || c == 0xBF || c == 0x1A;
}

/* An array begins with "[{" or is "[]": a table's title may begin with "[", too. An indented object
 * has its first key on another line. */
static void decide(struct json_split *s)
{
    const uint8_t *t = s->held.data;
    size_t first = 0, n = s->held.len;
    while (first < n && is_filler(t[first]))
        first++;
    size_t second = first + 1;
    while (second < n && is_space(t[second]))
        second++;
    if (second >= n) {
        s->mode = n > HELD_MAX ? SPLIT_PASSING : SPLIT_UNDECIDED;
        return;
    }
    bool is_array = t[first] == '[' && (t[second] == '{' || t[second] == ']');
    bool is_indented =
        t[first] == '{' && t[second] == '"' && memchr(t + first, '\n', second - first);
    s->mode = is_array || is_indented ? SPLIT_SPLITTING : SPLIT_PASSING;
}

static void end_value(struct json_split *s, struct buf *out)
{
    if (s->in_value)
        buf_put_u8(out, '\n');
    s->in_value = false;
}

static void take_sign(struct json_split *s, uint8_t c, struct buf *out)
{
    if (s->depth == 0 && (c == ',' || c == ']' || (c == '[' && !s->in_array) || is_filler(c))) {
        end_value(s, out);
        s->in_array = c == '[' || (s->in_array && c != ']');
        return;
    }
    if (!is_space(c) || !s->follows_space)
        buf_put_u8(out, is_space(c) ? ' ' : c);
    s->follows_space = is_space(c);
    s->in_value = true;
    s->in_text = c == '"';
    if (c == '{' || c == '[')
        s->depth++;
    else if ((c == '}' || c == ']') && s->depth > 0 && --s->depth == 0)
        end_value(s, out);
}

static enum error_code split(struct json_split *s, struct bytes piece, struct buf *out,
                             struct error *err)
{
    for (size_t i = 0; i < piece.len; i++) {
        uint8_t c = piece.data[i];
        if (s->in_text && c == '\n')
            return error_set(err, ERR_INVALID,
                             CODED(json_text_unclosed,
                                   "a text of the JSON is not closed in line %" PRIu64
                                   " of the file"),
                             s->breaks + 1);
        s->breaks += c == '\n';
        if (!s->in_text) {
            take_sign(s, c, out);
            continue;
        }
        buf_put_u8(out, c);
        s->in_text = s->is_escaped || c != '"';
        s->is_escaped = !s->is_escaped && c == '\\';
    }
    return ERR_OK;
}

static uint8_t byte_before(const struct json_split *s, struct bytes piece, size_t at, size_t back)
{
    return at >= back ? piece.data[at - back] : s->passed[2 + at - back];
}

static void pass(struct json_split *s, struct bytes piece, struct buf *out)
{
    size_t from = 0;
    if (piece.len == 0)
        return;
    for (size_t at = 0; at < piece.len;) {
        if (piece.data[at] == '{' && byte_before(s, piece, at, 1) == '\r' &&
            byte_before(s, piece, at, 2) == '}') {
            buf_put(out, piece.data + from, at - from);
            buf_put_u8(out, '\n');
            from = at;
        }
        const uint8_t *cr = memchr(piece.data + at, '\r', piece.len - at);
        at = cr ? (size_t)(cr - piece.data) + 1 : piece.len;
    }
    buf_put(out, piece.data + from, piece.len - from);
    s->passed[0] = byte_before(s, piece, piece.len, 2);
    s->passed[1] = piece.data[piece.len - 1];
}

enum error_code json_split_feed(struct json_split *s, struct bytes piece, struct buf *out,
                                struct error *err)
{
    if (s->mode == SPLIT_UNDECIDED) {
        buf_put(&s->held, piece.data, piece.len);
        decide(s);
        piece = buf_bytes(&s->held);
    }
    if (s->mode == SPLIT_PASSING)
        pass(s, piece, out);
    return s->mode == SPLIT_SPLITTING ? split(s, piece, out, err) : ERR_OK;
}

enum error_code json_split_end(struct json_split *s, struct buf *out, struct error *err)
{
    if (s->mode == SPLIT_UNDECIDED)
        buf_put(out, s->held.data, s->held.len);
    if (s->in_array || s->in_text || s->depth > 0)
        return error_set(
            err, ERR_INVALID,
            CODED(json_cut_off,
                  "the JSON ends too early: the file is cut off, or a bracket is missing"));
    end_value(s, out);
    return ERR_OK;
}

void json_split_close(struct json_split *s)
{
    buf_free(&s->held);
}
