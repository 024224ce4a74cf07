/* One JSON object, parsed into an arena, as applications really write it: numbers beyond 64 bits
 * become texts, and lone surrogates and NULs become U+FFFD. */
#ifndef FORMATS_DOCUMENT_H
#define FORMATS_DOCUMENT_H

#include "tree.h"

#include <base/arena.h>
#include <base/coded.h>
#include <formats/event_line.h>

#define DOCUMENT_MENDED                                                                            \
    CODED(json_text_mended, "half a character or a NUL in a text: U+FFFD stands there instead")

struct document {
    struct arena *arena;
    struct bytes text; /* borrowed */
    struct tree *root;
    bool is_mended;                 /* a character has been replaced */
    bool is_searched, has_exponent; /* `text` is searched once for a number such as 1e9 */
};

/* For a key that an object has twice. */
enum document_keys { DOCUMENT_UNIQUE_KEYS, DOCUMENT_LAST_KEY_WINS };

/* False: the complaint says why. */
bool document_parse(struct document *d, struct arena *arena, struct bytes text,
                    enum document_keys keys, struct complaint *complaint);
/* Reads a text, or a whole number as its digits. False: it is neither. */
bool document_word(struct document *d, const struct tree *v, struct oneid_str *out);

/* Removes a public source's token (formats/token.h) from all places where a call may have it, so
 * that it cannot become a value. Returns the outermost; empty: none. */
struct bytes document_take_token(struct document *d);

/* Compares all parts, whatever the order of the keys. False if a value is missing. */
bool document_equal(const struct tree *a, const struct tree *b);
/* Appends compact JSON. */
void document_put(struct buf *out, const struct tree *v);

/* Empty unless `v` is a text. */
static inline struct oneid_str document_str(const struct tree *v)
{
    return (struct oneid_str){tree_string_value(v), tree_string_length(v)};
}

enum { KEY_SHOWN_MAX = 40 };
struct shown {
    char text[KEY_SHOWN_MAX + 1];
};
/* Makes an input key short and printable, for a message. */
struct shown document_show(const char *key);

#endif
