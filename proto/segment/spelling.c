#include <segment/spelling.h>

#include "lexer.h"

/* A token, and the text from the end of the one before it. */
struct piece {
    struct token token;
    size_t from, to;
};

size_t spelling_find(struct bytes text, struct spelling *out, size_t max)
{
    struct arena arena = {0};
    struct lexer lx;
    struct piece last[4] = {0};
    size_t n = 0;
    bool is_sound = lexer_init(&lx, text, &arena, NULL) == ERR_OK;
    while (is_sound && n < max && lx.at < text.len) {
        memmove(last, last + 1, 3 * sizeof *last);
        last[3].from = lx.at;
        is_sound = lexer_next(&lx, &last[3].token, NULL) == ERR_OK;
        last[3].to = lx.at;
        enum keyword k = last[0].token.keyword;
        bool is_call =
            (k == KEYWORD_TAG || k == KEYWORD_CHANNEL) && last[3].token.kind == TOKEN_CLOSE;
        bool is_equality = token_is_name(&last[1].token) && last[2].token.kind == TOKEN_EQ;
        const struct piece *first = &last[!is_call], *value = &last[is_call ? 2 : 3];
        if (is_sound && (is_call || is_equality) && token_is_name(&value->token))
            out[n++] = (struct spelling){
                value->token.column, bytes_of(text.data + first->from, lx.at - first->from),
                bytes_of(text.data + value->from, value->to - value->from)};
    }
    arena_close(&arena);
    return n;
}

bool spelling_has_segment(struct bytes text, bool (*is_wanted)(void *ctx, struct bytes name),
                          void *ctx)
{
    struct arena arena = {0};
    struct lexer lx;
    struct token t;
    bool has = false, is_sound = lexer_init(&lx, text, &arena, NULL) == ERR_OK;
    while (is_sound && !has && lexer_next(&lx, &t, NULL) == ERR_OK && t.kind != TOKEN_END)
        has = token_is_word(&t, "segment") && lexer_peek(&lx, 1).kind == TOKEN_OPEN &&
              is_wanted(ctx, lexer_peek(&lx, 2).text);
    arena_close(&arena);
    return has;
}
