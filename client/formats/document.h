/* One JSON object, parsed into an arena, as applications really write it: numbers beyond 64 bits
 * become texts, and lone surrogates and NULs become U+FFFD. Never pass its values to json_decref.
 */
#ifndef FORMATS_DOCUMENT_H
#define FORMATS_DOCUMENT_H

#include <base/arena.h>
#include <formats/event_line.h>

#include <jansson.h>

#define DOCUMENT_MENDED "half a character or a NUL in a text: U+FFFD stands there instead"

struct document {
    struct arena *arena;
    struct bytes text; /* borrowed */
    json_t *root;
    bool is_mended;                 /* a character has been replaced */
    bool is_searched, has_exponent; /* `text` is searched once for a number such as 1e9 */
};

/* `flags` are jansson's. False: the complaint says why. */
bool document_parse(struct document *d, struct arena *arena, struct bytes text, size_t flags,
                    struct complaint *complaint);
/* Reads a text, or a whole number as its digits. False: it is neither. */
bool document_word(struct document *d, const json_t *v, struct oneid_str *out);

/* Removes a public source's token (formats/token.h) from all places where a call may have it, so
 * that it cannot become a value. Returns the first; empty: none. */
struct bytes document_take_token(struct document *d);

/* Empty unless `v` is a text. */
static inline struct oneid_str document_str(const json_t *v)
{
    return (struct oneid_str){json_string_value(v), json_string_length(v)};
}

enum { KEY_SHOWN_MAX = 40 };
struct shown {
    char text[KEY_SHOWN_MAX + 1];
};
/* Makes an input key short and printable, for a message. */
struct shown document_show(const char *key);

#endif
