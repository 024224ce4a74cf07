/* Turns a stream of text into UTF-8, and detects its encoding (docs/csv.md). */
#ifndef FORMATS_CHARSET_H
#define FORMATS_CHARSET_H

#include <base/bytes.h>
#include <base/error.h>

#include <iconv.h>

struct charset {
    struct buf raw; /* not yet converted */
    enum { CHARSET_UNDECIDED, CHARSET_UTF8, CHARSET_ICONV, CHARSET_UNKNOWN } state;
    iconv_t converter;
    size_t unit;     /* bytes to skip after an invalid sequence */
    uint8_t invalid; /* stands for it */
    bool has_begun;
};

/* `name`: a name that iconv knows, or NULL to detect it. ERR_USAGE. */
enum error_code charset_init(struct charset *c, const char *name, struct error *err);
void charset_close(struct charset *c);
/* Appends the converted part of `in` to `out`; empty `in` is the end. An invalid sequence stays
 * invalid. Detection holds back 64 KiB from the first byte that is not ASCII. If it fails, the
 * state is CHARSET_UNKNOWN and the output ends before that byte. */
void charset_convert(struct charset *c, struct bytes in, struct buf *out);
/* Is a whole line held back for the detection? */
bool charset_holds_line(const struct charset *c);
/* The input has paused. Decides by the lines that are held, if they leave no doubt, and appends
 * them. `is_checked`: a wrong decision would be noticed, because the text must have known words. */
void charset_hurry(struct charset *c, bool is_checked, struct buf *out);

/* Converts the UTF-8 from `from` on. GB18030 is GBK with all other characters added. False: the
 * system cannot; `text` may be NULL to ask that. */
bool charset_to_gb18030(struct buf *text, size_t from);

#endif
