/* The texts of an expression that are compared with data, so that no check finds a mistake in them.
 */
#ifndef SEGMENT_SPELLING_H
#define SEGMENT_SPELLING_H

#include <base/bytes.h>

/* `term` is the condition by itself, such as tag(vip); `value` lies within it. */
struct spelling {
    uint32_t column;
    struct bytes term, value;
};

/* Finds up to `max` of tag(x), channel(x) and `name = x`, without a schema. They borrow from
 * `text`. */
size_t spelling_find(struct bytes text, struct spelling *out, size_t max);

/* Has it a segment(NAME) for whose name `is_wanted` holds? It needs no schema either. */
bool spelling_has_segment(struct bytes text, bool (*is_wanted)(void *ctx, struct bytes name),
                          void *ctx);

#endif
