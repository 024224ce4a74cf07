#include "charset.h"

#include <ctype.h>
#include <errno.h>
#include <strings.h>

enum { SAMPLE_BYTES = 64 * 1024, UTF8_MAX = 4 };
/* Six of ten characters of Big5 look like typical GBK; so many in a row do not. */
enum { GBK_PROOF = 16 };

static bool use(struct charset *c, const char *name)
{
    if (strcasecmp(name, "utf-8") == 0 || strcasecmp(name, "utf8") == 0) {
        c->state = CHARSET_UTF8;
        return true;
    }
    /* Files labelled GB2312 or GBK often hold characters of their superset. */
    bool is_chinese = strcasecmp(name, "gbk") == 0 || strcasecmp(name, "gb2312") == 0;
    c->converter = iconv_open("UTF-8", is_chinese ? "GB18030" : name);
    c->unit = strncasecmp(name, "utf-16", 6) == 0 ? 2 : 1;
    c->state = (intptr_t)c->converter == -1 ? CHARSET_UNKNOWN : CHARSET_ICONV;
    return c->state == CHARSET_ICONV;
}

enum error_code charset_init(struct charset *c, const char *name, struct error *err)
{
    *c = (struct charset){.invalid = 0xFF};
    if (!name || (name[0] && use(c, name)))
        return ERR_OK;
    return error_set(err, ERR_USAGE, "--encoding: unknown name; try utf-8, gbk or windows-1252");
}

void charset_close(struct charset *c)
{
    if (c->state == CHARSET_ICONV)
        (void)iconv_close(c->converter);
    buf_free(&c->raw);
    *c = (struct charset){0};
}

/* --- detection --- */

/* Counts characters outside ASCII. */
struct evidence {
    size_t valid, invalid;
    size_t typical; /* of the valid ones: unlikely in the other encoding */
    size_t wide;    /* of the valid ones in UTF-8: more than two bytes */
};

static uint8_t byte_at(struct bytes b, size_t i)
{
    return i < b.len ? b.data[i] : 0;
}

/* Two bytes of UTF-8 can be one common Chinese character: "é" is "茅" in GBK. */
static struct evidence weigh_utf8(struct bytes b, size_t from, size_t to)
{
    struct evidence e = {0};
    for (size_t i = from; i < to; i++) {
        if (b.data[i] < 0x80)
            continue;
        size_t len = b.data[i] >= 0xF0 ? 4 : b.data[i] >= 0xE0 ? 3 : 2;
        if (len > b.len - i || !bytes_is_utf8(bytes_of(b.data + i, len))) {
            e.invalid++;
            continue;
        }
        e.valid++;
        e.wide += len > 2;
        e.typical += len > 2 || b.data[i + 1] < 0xA1 || isalnum(byte_at(b, i - 1)) ||
                     isalnum(byte_at(b, i + 2));
        i += len - 1;
    }
    return e;
}

/* Western text can be valid GBK, too: the "ül" of "Müller", or the "öß" of "Größe". */
static struct evidence weigh_gb18030(struct bytes b, size_t from, size_t to)
{
    struct evidence e = {0};
    for (size_t i = from; i < to; i++) {
        uint8_t lead = b.data[i], trail = byte_at(b, i + 1);
        if (lead < 0x80)
            continue;
        if (isdigit(trail) && byte_at(b, i + 2) > 0x80 && isdigit(byte_at(b, i + 3))) {
            i += 3;
        } else if (lead == 0x80 || lead == 0xFF || trail < 0x40) {
            e.invalid++;
        } else {
            e.valid++;
            e.typical += lead >= 0xA1 && trail >= 0xA1 && !islower(byte_at(b, i - 1)) &&
                         !islower(byte_at(b, i + 2));
            i++;
        }
    }
    return e;
}

/* A few damaged characters do not change the verdict; their rows are refused later. */
static void detect(struct charset *c, size_t from)
{
    struct bytes b = buf_bytes(&c->raw);
    size_t to = b.len - from > SAMPLE_BYTES ? from + SAMPLE_BYTES : b.len;
    struct evidence utf8 = weigh_utf8(b, from, to), gb = weigh_gb18030(b, from, to);
    c->state = CHARSET_UNKNOWN;
    if (utf8.typical > 0 && utf8.typical >= 4 * utf8.invalid)
        c->state = CHARSET_UTF8;
    else if (utf8.invalid > 0 && gb.typical > 50 * gb.invalid && 4 * gb.typical >= 3 * gb.valid)
        (void)use(c, "GB18030");
}

/* A few lines must be without a fault. "3楼" in GBK is "3¥" in UTF-8, so that decides nothing. */
static void detect_early(struct charset *c, size_t to, bool is_checked)
{
    struct bytes b = buf_bytes(&c->raw);
    struct evidence utf8 = weigh_utf8(b, 0, to), gb = weigh_gb18030(b, 0, to);
    if (utf8.invalid == 0 && utf8.typical > 0 && (utf8.wide > 0 || gb.typical == 0))
        c->state = CHARSET_UTF8;
    else if (utf8.invalid > utf8.wide && gb.invalid == 0 && 10 * gb.typical >= 9 * gb.valid &&
             gb.typical >= (is_checked ? 1 : GBK_PROOF))
        (void)use(c, "GB18030");
}

static void read_mark(struct charset *c)
{
    struct bytes b = buf_bytes(&c->raw);
    if (b.len >= 3 && memcmp(b.data, "\xEF\xBB\xBF", 3) == 0)
        c->state = CHARSET_UTF8;
    else if (b.len >= 2 && memcmp(b.data, "\xFF\xFE", 2) == 0)
        (void)use(c, "UTF-16LE");
    else if (b.len >= 2 && memcmp(b.data, "\xFE\xFF", 2) == 0)
        (void)use(c, "UTF-16BE");
}

/* --- conversion; these return the number of raw bytes that they have used --- */

static size_t pass_ascii(struct charset *c, bool at_end, struct buf *out)
{
    size_t n = 0;
    while (n < c->raw.len && c->raw.data[n] < 0x80)
        n++;
    if (n < c->raw.len && (at_end || c->raw.len - n > SAMPLE_BYTES + UTF8_MAX))
        detect(c, n);
    else if (n > 0 && !at_end && c->raw.data[n - 1] != '\n')
        n--; /* detection looks at the byte before a character */
    buf_put(out, c->raw.data, n);
    return n;
}

static size_t convert(struct charset *c, size_t from, bool at_end, struct buf *out)
{
    char *in = (char *)c->raw.data + from;
    size_t left = c->raw.len - from;
    while (left > 0) {
        size_t room = 4096;
        char *to = (char *)buf_reserve(out, room);
        size_t rc = iconv(c->converter, &in, &left, &to, &room);
        int why = rc == (size_t)-1 ? errno : 0;
        out->len = (size_t)((uint8_t *)to - out->data);
        if (why == EINVAL && !at_end)
            break;
        if (why == EINVAL || why == EILSEQ) {
            size_t skipped = left < c->unit ? left : c->unit;
            buf_put_u8(out, c->invalid);
            in += skipped;
            left -= skipped;
        }
    }
    return c->raw.len - from - left;
}

/* Drops `used` bytes, and all that it can append. */
static void pass_on(struct charset *c, size_t used, bool at_end, struct buf *out)
{
    if (c->state == CHARSET_ICONV)
        used += convert(c, used, at_end, out);
    if (c->state == CHARSET_UTF8) {
        buf_put(out, c->raw.data + used, c->raw.len - used);
        used = c->raw.len;
    }
    c->raw.len -= used;
    memmove(c->raw.data, c->raw.data + used, c->raw.len);
}

void charset_convert(struct charset *c, struct bytes in, struct buf *out)
{
    bool at_end = in.len == 0;
    if (c->state == CHARSET_UNKNOWN)
        return;
    buf_put(&c->raw, in.data, in.len);
    if (c->raw.len == 0 || (!c->has_begun && c->raw.len < 3 && !at_end))
        return;
    if (!c->has_begun && c->state == CHARSET_UNDECIDED)
        read_mark(c);
    c->has_begun = true;
    pass_on(c, c->state == CHARSET_UNDECIDED ? pass_ascii(c, at_end, out) : 0, at_end, out);
}

bool charset_holds_line(const struct charset *c)
{
    return c->state == CHARSET_UNDECIDED && c->has_begun && memchr(c->raw.data, '\n', c->raw.len);
}

void charset_hurry(struct charset *c, bool is_checked, struct buf *out)
{
    size_t to = c->raw.len;
    if (!charset_holds_line(c))
        return;
    while (c->raw.data[to - 1] != '\n')
        to--;
    detect_early(c, to, is_checked);
    pass_on(c, 0, false, out);
}

bool charset_to_gb18030(struct buf *text, size_t from)
{
    struct charset c = {.converter = iconv_open("GB18030", "UTF-8"), .unit = 1, .invalid = '?'};
    if ((intptr_t)c.converter == -1)
        return false;
    c.state = CHARSET_ICONV;
    if (text && text->len > from) {
        buf_put(&c.raw, text->data + from, text->len - from);
        text->len = from;
        (void)convert(&c, 0, true, text);
    }
    charset_close(&c);
    return true;
}
