#include "z85.h"

enum { BASE = 85, GROUP_BYTES = 4, GROUP_CHARS = 5, GROUPS = Z85_KEY_BYTES / GROUP_BYTES };

static const char DIGITS[] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                             ".-:+=^!/*?&<>()[]{}@%$#";

void z85_encode_key(const uint8_t key[Z85_KEY_BYTES], char text[Z85_KEY_CHARS + 1])
{
    for (size_t group = 0; group < GROUPS; group++) {
        uint32_t value = 0;
        for (size_t i = 0; i < GROUP_BYTES; i++)
            value = value << 8 | key[group * GROUP_BYTES + i];
        for (size_t i = GROUP_CHARS; i-- > 0; value /= BASE)
            text[group * GROUP_CHARS + i] = DIGITS[value % BASE];
    }
    text[Z85_KEY_CHARS] = '\0';
}

bool z85_decode_key(struct bytes text, uint8_t key[Z85_KEY_BYTES])
{
    if (text.len != Z85_KEY_CHARS)
        return false;
    for (size_t group = 0; group < GROUPS; group++) {
        uint64_t value = 0;
        for (size_t i = 0; i < GROUP_CHARS; i++) {
            const char *digit = memchr(DIGITS, text.data[group * GROUP_CHARS + i], BASE);
            if (!digit)
                return false;
            value = value * BASE + (uint64_t)(digit - DIGITS);
        }
        if (value > UINT32_MAX)
            return false;
        for (size_t i = GROUP_BYTES; i-- > 0; value >>= 8)
            key[group * GROUP_BYTES + i] = (uint8_t)value;
    }
    return true;
}
