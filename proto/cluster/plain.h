/* Cleans up typed, pasted and exported text: full-width letters, unusual spaces, invisible marks.
 * All input is valid UTF-8. */
#ifndef CLUSTER_PLAIN_H
#define CLUSTER_PLAIN_H

#include <base/bytes.h>

/* Trims white space, control characters and invisible marks (such as U+FEFF, U+200B and U+202A to
 * U+202E). */
struct bytes plain_trim(struct bytes text);

/* Reads the character at *p < end and advances *p. Returns ' ' for any white space, 0 for invisible
 * characters, '-' for dashes, and ASCII for full-width forms and the digits of other scripts. Other
 * characters are unchanged. */
uint32_t plain_next_other(const uint8_t **p, const uint8_t *end); /* private */
static inline uint32_t plain_next(const uint8_t **p, const uint8_t *end)
{
    if (**p > ' ' && **p < 0x7F)
        return *(*p)++;
    return plain_next_other(p, end);
}

static inline uint8_t plain_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c;
}

#endif
