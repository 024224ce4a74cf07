/* A day in the sub of a fact: biased and big-endian, so that facts sort by day. */
#ifndef PROFILES_DAY_KEY_H
#define PROFILES_DAY_KEY_H

#include <stddef.h>
#include <stdint.h>

enum { DAY_KEY_SIZE = 4 };
#define DAY_KEY_BIAS INT64_C(0x80000000)

static inline void day_key_store(uint8_t *key, int32_t day)
{
    for (size_t i = 0; i < DAY_KEY_SIZE; i++)
        key[i] = (uint8_t)((day + DAY_KEY_BIAS) >> 8 * (DAY_KEY_SIZE - 1 - i));
}

static inline int32_t day_key_load(const uint8_t *key)
{
    int64_t biased = 0;
    for (size_t i = 0; i < DAY_KEY_SIZE; i++)
        biased = biased << 8 | key[i];
    return (int32_t)(biased - DAY_KEY_BIAS);
}

#endif
