#include <base/character.h>

#include <base/coded.h>

#include <stdio.h>

struct character character_at(struct bytes text, size_t at)
{
    const uint8_t *p = text.data + at;
    size_t len = *p < 0x80 ? 1 : *p < 0xE0 ? 2 : *p < 0xF0 ? 3 : 4;
    if (len == 1)
        return (struct character){*p, 1};
    if (len > text.len - at || !bytes_is_utf8(bytes_of(p, len)))
        return (struct character){0xFFFD, 1};
    uint32_t code = *p & (0x7FU >> len);
    for (size_t i = 1; i < len; i++)
        code = code << 6 | (p[i] & 0x3FU);
    return (struct character){code, len};
}

bool character_is_control(uint32_t code)
{
    return code < 0x20 || (code >= 0x7F && code < 0xA0) || code == 0x061C || code == 0x200E ||
           code == 0x200F || (code >= 0x2028 && code <= 0x202E) ||
           (code >= 0x2066 && code <= 0x2069);
}

/* wcwidth would depend on the locales of the machine. */
static bool is_wide(uint32_t code)
{
    static const uint16_t BLOCKS[][2] = {{0x1100, 0x115F}, {0x2E80, 0xA4CF}, {0xAC00, 0xD7A3},
                                         {0xF900, 0xFAFF}, {0xFE30, 0xFE6F}, {0xFF01, 0xFF60},
                                         {0xFFE0, 0xFFE6}};
    for (size_t i = 0; i < sizeof BLOCKS / sizeof *BLOCKS && code >= BLOCKS[i][0]; i++) {
        if (code <= BLOCKS[i][1])
            return true;
    }
    return code > 0xFFFF;
}

size_t character_count_columns(struct bytes text)
{
    struct character c;
    size_t width = 0;
    for (size_t at = 0; at < text.len; at += c.len) {
        c = character_at(text, at);
        width += is_wide(c.code) ? 2 : 1;
    }
    return width;
}

const char *character_meant(uint32_t code)
{
#define FOUR(c)                                                                                    \
    {c}, {(c) + 1}, {(c) + 2},                                                                     \
    {                                                                                              \
        (c) + 3                                                                                    \
    }
#define SIXTEEN(c) FOUR(c), FOUR((c) + 4), FOUR((c) + 8), FOUR((c) + 12)
    static const char ASCII[][2] = {SIXTEEN(0x20), SIXTEEN(0x30), SIXTEEN(0x40),
                                    SIXTEEN(0x50), SIXTEEN(0x60), SIXTEEN(0x70)};
    static const struct {
        uint32_t first, last;
        const char *meant;
    } OTHERS[] = {
        {0x00A0, 0x00A0, " "},  {0x2000, 0x200A, " "},  {0x200B, 0x200F, ""},
        {0x2010, 0x2015, "-"},  {0x2018, 0x201F, "\""}, {0x202A, 0x202E, ""},
        {0x202F, 0x202F, " "},  {0x2060, 0x2069, ""},   {0x2212, 0x2212, "-"},
        {0x2260, 0x2260, "!="}, {0x2264, 0x2264, "<="}, {0x2265, 0x2265, ">="},
        {0x3000, 0x3000, " "},  {0x3001, 0x3001, ","},  {0x3002, 0x3002, "."},
        {0x3008, 0x3008, "<"},  {0x3009, 0x3009, ">"},  {0x300A, 0x300A, "<"},
        {0x300B, 0x300B, ">"},  {0x300C, 0x300F, "\""}, {0x3010, 0x3010, "["},
        {0x3011, 0x3011, "]"},  {0xFEFF, 0xFEFF, ""},
    };
    if (code >= 0xFF01 && code <= 0xFF5E)
        return ASCII[code - 0xFF00];
    for (size_t i = 0; i < sizeof OTHERS / sizeof *OTHERS; i++) {
        if (code >= OTHERS[i].first && code <= OTHERS[i].last)
            return OTHERS[i].meant;
    }
    return NULL;
}

size_t character_find(struct bytes text, const char *signs)
{
    bool is_quoted = false;
    for (size_t at = 0; at < text.len; at += character_at(text, at).len) {
        const char *meant = character_meant(character_at(text, at).code);
        if (meant && !is_quoted && strchr(signs, meant[0]))
            return at;
        if (is_quoted && text.data[at] == '\\' && at + 1 < text.len)
            at++;
        else
            is_quoted ^= text.data[at] == '"';
    }
    return text.len;
}

struct character_hint character_hint(struct bytes text, size_t at)
{
    struct character_hint h;
    struct character c = character_at(text, at);
    const char *meant = character_meant(c.code), *shown = (const char *)text.data + at;
    if (character_is_control(c.code) || (meant && !meant[0]))
        (void)snprintf(
            h.text, sizeof h.text,
            CODED(invisible_character, "found an invisible character (U+%04X); remove it"), c.code);
    else if (meant && meant[0] == ' ')
        (void)snprintf(
            h.text, sizeof h.text,
            CODED_AROUND(unusual_space, (1), "found a %s space (U+%04X); write a plain one"),
            c.code == 0x3000 ? CODED(word_full_width, "full-width")
                             : CODED(word_special, "special"),
            c.code);
    else if (meant)
        (void)snprintf(h.text, sizeof h.text,
                       CODED(wrong_character, "found '%.*s' (U+%04X); write '%s'"), (int)c.len,
                       shown, c.code, meant);
    else
        (void)snprintf(
            h.text, sizeof h.text,
            CODED(character_needs_quotes, "found '%.*s' (U+%04X); put it in double quotes"),
            (int)c.len, shown, c.code);
    return h;
}
