/* Lists of measures. The text need not be valid: the parser reports its mistakes. */
#include "lexer.h"

#include <segment/measure.h>

/* The text up to the next comma outside of quotes and parentheses. */
struct piece {
    size_t from, to;
    bool has_colon; /* also outside of them */
};

static struct piece piece_at(struct bytes text, size_t from)
{
    struct piece piece = {.from = from, .to = from};
    size_t depth = 0;
    bool is_quoted = false;
    for (; piece.to < text.len; piece.to++) {
        uint8_t c = text.data[piece.to];
        if (is_quoted && c == '\\' && piece.to + 1 < text.len)
            piece.to++;
        else if (is_quoted || c == '"')
            is_quoted ^= c == '"';
        else if (c == '(')
            depth++;
        else if (c == ')' && depth > 0)
            depth--;
        else if (depth == 0 && c == ',')
            break;
        else if (depth == 0 && c == ':')
            piece.has_colon = true;
    }
    return piece;
}

/* Does the piece begin with this word of a case, and not with a trait of that name? */
static bool begins_with(struct bytes text, struct piece piece, const char *word)
{
    struct arena arena = {0};
    struct lexer lx;
    struct token first;
    bool begins = lexer_init(&lx, bytes_of(text.data + piece.from, piece.to - piece.from), &arena,
                             NULL) == ERR_OK &&
                  lexer_next(&lx, &first, NULL) == ERR_OK && token_is_word(&first, word) &&
                  !lexer_continues_name(&lx);
    arena_close(&arena);
    return begins;
}

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static struct bytes trimmed(struct bytes text, size_t from, size_t to)
{
    while (from < to && is_space(text.data[from]))
        from++;
    while (from < to && is_space(text.data[to - 1]))
        to--;
    return bytes_of(text.data + from, to - from);
}

/* The end of the measure that begins at `from`. */
static size_t measure_end(struct bytes text, size_t from)
{
    struct piece piece = piece_at(text, from);
    bool is_case = piece.has_colon;
    while (is_case && piece.to < text.len) {
        struct piece next = piece_at(text, piece.to + 1);
        if (next.has_colon ? begins_with(text, next, "case") : !begins_with(text, next, "else"))
            break;
        piece = next;
    }
    return piece.to;
}

size_t measure_split(struct bytes text, struct bytes *out, size_t max)
{
    size_t n = 0;
    if (text.len == 0 || trimmed(text, 0, text.len).len == 0)
        return 0;
    for (size_t from = 0; from <= text.len; n++) {
        size_t to = measure_end(text, from);
        if (n < max)
            out[n] = trimmed(text, from, to);
        from = to + 1;
    }
    return n;
}
