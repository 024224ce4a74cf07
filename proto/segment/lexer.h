/* The tokens of the segment language. Private to proto/segment/.
 *
 * lexer_init validates the whole text as UTF-8 once; later code only counts characters. A token's
 * text borrows from the input, or lives in the arena if it had escapes. */
#ifndef SEGMENT_LEXER_H
#define SEGMENT_LEXER_H

#include <base/arena.h>
#include <base/bytes.h>
#include <base/error.h>

#include <stdbool.h>
#include <stdint.h>

enum token_kind {
    TOKEN_END,
    TOKEN_WORD,    /* a bare word; see `keyword` */
    TOKEN_STRING,  /* "..." without the quotes, escapes resolved */
    TOKEN_NUMBER,  /* -12.5 as written */
    TOKEN_DAYS,    /* 30d: the digits */
    TOKEN_HOURS,   /* 3h: the digits */
    TOKEN_MINUTES, /* 30min: the digits */
    TOKEN_DATE,    /* 2026-01-31 as written: the form is right, the date may not exist */
    TOKEN_OPEN,
    TOKEN_CLOSE,
    TOKEN_COMMA,
    TOKEN_DOT,
    TOKEN_DOTS,
    TOKEN_COLON,
    TOKEN_PLUS,
    TOKEN_MINUS,
    TOKEN_TIMES,
    TOKEN_SLASH,
    TOKEN_EQ, /* the signs of comparisons come last */
    TOKEN_NE,
    TOKEN_LT,
    TOKEN_LE,
    TOKEN_GT,
    TOKEN_GE,
};

/* X(name, text) */
#define KEYWORD_LIST(X)                                                                            \
    X(AND, "and")                                                                                  \
    X(OR, "or")                                                                                    \
    X(NOT, "not")                                                                                  \
    X(TRUE, "true")                                                                                \
    X(FALSE, "false")                                                                              \
    X(TAG, "tag")                                                                                  \
    X(CHANNEL, "channel")                                                                          \
    X(HAS, "has")                                                                                  \
    X(EXISTS, "exists")                                                                            \
    X(SEGMENT, "segment")                                                                          \
    X(LEVEL, "level")                                                                              \
    X(COUNT, "count")                                                                              \
    X(SUM, "sum")                                                                                  \
    X(LAST, "last")                                                                                \
    X(IN, "in")                                                                                    \
    X(BETWEEN, "between")                                                                          \
    X(WHERE, "where")                                                                              \
    X(AGO, "ago")

enum keyword {
    KEYWORD_NONE,
#define X(name, text) KEYWORD_##name,
    KEYWORD_LIST(X)
#undef X
};

struct token {
    enum token_kind kind;
    enum keyword keyword; /* TOKEN_WORD */
    uint32_t column;      /* of its first character, from 1 */
    struct bytes text;
};

struct lexer {
    struct bytes text;
    size_t at;           /* the next byte */
    uint32_t column;     /* of the next character, from 1 */
    bool is_after_value; /* then a '-' subtracts, and is no part of a number */
    struct arena *arena;
};

/* ERR_SYNTAX if the text is not UTF-8. `text` and `arena` must outlive the tokens. */
enum error_code lexer_init(struct lexer *lx, struct bytes text, struct arena *arena,
                           struct error *err);
/* ERR_SYNTAX or ERR_NOMEM; after TOKEN_END it gives TOKEN_END again. */
enum error_code lexer_next(struct lexer *lx, struct token *out, struct error *err);

/* The n-th token from here on, from 1. An error gives TOKEN_END; lexer_next meets it again. */
struct token lexer_peek(const struct lexer *lx, int n);
/* Moves on to the byte `from`, and lets the text end before the byte `to`. */
void lexer_select(struct lexer *lx, size_t from, size_t to);

/* Is it a word that is no keyword, or a quoted text? */
bool token_is_name(const struct token *t);
/* Is it this lower-case word, bare and in any case? */
bool token_is_word(const struct token *t, const char *word);
/* `case` and `else` are also names. `lx` stands after such a word: does the text go on as it could
 * after a name? A '-' could follow both, and gives false. */
bool lexer_continues_name(const struct lexer *lx);

/* Compares, ignoring ASCII case. */
bool lexer_is_word(struct bytes word, const char *lower_case);
/* The keyword for a word, ignoring case. */
enum keyword keyword_of(struct bytes word);
/* Its text in lower case; NULL for KEYWORD_NONE. */
const char *keyword_text(enum keyword k);
/* Is it an ASCII word that may stand without quotes: [A-Za-z_][A-Za-z0-9_]*, not a keyword? */
bool lexer_is_plain_name(struct bytes name);
/* The same, with letters of any script. */
bool lexer_is_bare_name(struct bytes name);

#endif
