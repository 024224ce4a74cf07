#include "plain.h"

/* A range of characters that map to `as` (0: dropped), or to ASCII starting at `as`. */
struct run {
    uint32_t from, to;
    uint8_t as;
    bool rises;
};

static const struct run RUNS[] = {
    {0x0085, 0x0085, ' ', false}, {0x00A0, 0x00A0, ' ', false}, {0x00AD, 0x00AD, 0, false},
    {0x034F, 0x034F, 0, false},   {0x061C, 0x061C, 0, false},   {0x0660, 0x0669, '0', true},
    {0x06F0, 0x06F9, '0', true},  {0x0966, 0x096F, '0', true},  {0x0E50, 0x0E59, '0', true},
    {0x1680, 0x1680, ' ', false}, {0x180E, 0x180E, 0, false},   {0x2000, 0x200A, ' ', false},
    {0x200B, 0x200F, 0, false},   {0x2010, 0x2015, '-', false}, {0x2028, 0x2029, ' ', false},
    {0x202A, 0x202E, 0, false},   {0x202F, 0x202F, ' ', false}, {0x205F, 0x205F, ' ', false},
    {0x2060, 0x206F, 0, false},   {0x2212, 0x2212, '-', false}, {0x3000, 0x3000, ' ', false},
    {0xFE00, 0xFE0F, 0, false},   {0xFEFF, 0xFEFF, 0, false},   {0xFF01, 0xFF5E, '!', true},
};
enum { N_RUNS = sizeof RUNS / sizeof *RUNS };

static uint32_t plain_of(uint32_t c)
{
    for (size_t i = 0; i < N_RUNS && c >= RUNS[i].from; i++) {
        if (c <= RUNS[i].to)
            return RUNS[i].rises ? RUNS[i].as + (c - RUNS[i].from) : RUNS[i].as;
    }
    return c;
}

static uint32_t plain_ascii(uint8_t c)
{
    if (c == ' ' || (c >= '\t' && c <= '\r'))
        return ' ';
    return c < ' ' || c == 0x7F ? 0 : c;
}

uint32_t plain_next_other(const uint8_t **p, const uint8_t *end)
{
    uint8_t first = *(*p)++;
    if (first < 0x80)
        return plain_ascii(first);
    uint32_t c = first & (first < 0xE0 ? 0x1Fu : first < 0xF0 ? 0x0Fu : 0x07u);
    while (*p < end && (**p & 0xC0) == 0x80)
        c = c << 6 | (*(*p)++ & 0x3Fu);
    return plain_of(c);
}

static bool is_blank(uint32_t c)
{
    return c == 0 || c == ' ';
}

struct bytes plain_trim(struct bytes text)
{
    const uint8_t *p = text.data, *end = text.len ? p + text.len : p;
    while (p < end) {
        const uint8_t *next = p;
        if (!is_blank(plain_next(&next, end)))
            break;
        p = next;
    }
    while (end > p) {
        const uint8_t *last = end - 1;
        while (last > p && (*last & 0xC0) == 0x80)
            last--;
        const uint8_t *next = last;
        if (!is_blank(plain_next(&next, end)))
            break;
        end = last;
    }
    return bytes_of(p, (size_t)(end - p));
}
