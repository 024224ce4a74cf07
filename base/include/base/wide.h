/* Exact sums of signed 64-bit numbers.
 *
 * 128 bits hold the sum of 2^64 terms, so the order of the terms never matters. A saturating 64-bit
 * sum would depend on the order. A sum is clamped to 64 bits only to be shown or compared. */
#ifndef BASE_WIDE_H
#define BASE_WIDE_H

#include <base/bytes.h>

/* Aligned to 8 bytes, so that structs with a sum stay small. */
__extension__ typedef __int128 wide_t __attribute__((aligned(8)));

/* The nearest 64-bit number. */
static inline int64_t wide_bounded(wide_t v)
{
    return v > INT64_MAX ? INT64_MAX : v < INT64_MIN ? INT64_MIN : (int64_t)v;
}

/* A zigzag varint of up to 19 bytes; the same as in bytes.h for values that fit 64 bits. */
enum { WIDE_VARINT_MAX = 19 };
uint8_t *wide_store(uint8_t *p, wide_t v);
void buf_put_wide(struct buf *b, wide_t v);
/* Accepts only the shortest form. */
wide_t reader_wide(struct reader *r);

#endif
