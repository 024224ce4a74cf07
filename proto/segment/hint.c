/* Chinese words, full-width letters and words of SQL are names to the lexer, so the grammar fails
 * at or just after them. This adds what was probably meant. Nothing new is accepted: every node
 * must read what a router does, also one of an older release. */
#include "parser.h"

#include <base/character.h>

#include <stdio.h>
#include <stdlib.h>

/* A word comes before those that are part of it. */
static const struct {
    const char *word, *meant;
    bool is_infix; /* unlikely within a name */
} WORDS[] = {
    {"并且", "and", true},    {"而且", "and", true},    {"且", "and", true},
    {"或者", "or", true},     {"或", "or", true},       {"大于等于", ">=", true},
    {"小于等于", "<=", true}, {"不等于", "!=", true},   {"等于", "=", true},
    {"大于", ">", true},      {"小于", "<", true},      {"和", "and", false},
    {"与", "and", false},     {"不是", "not", false},   {"非", "not", false},
    {"是", "=", false},       {"天前", "d ago", false}, {"天", "d", false},
};

static const char CASE_FORM[] =
    CODED(hint_case, "write case CONDITION: RESULT, CONDITION: RESULT, else RESULT");
static const char LIKE_FORM[] =
    CODED(hint_like, "for a part of a text, write name like \"start*\", \"*end\" or \"*part*\"");
static const struct {
    const char *word, *hint;
} SQL_WORDS[] = {
    {"when", CASE_FORM},
    {"then", CASE_FORM},
    {"contains", LIKE_FORM},
    {"starts", LIKE_FORM},
    {"starts_with", LIKE_FORM},
    {"ends", LIKE_FORM},
    {"ends_with", LIKE_FORM},
    {"包含", LIKE_FORM},
    {"is",
     CODED(hint_is,
           "write = for 'is', not exists(TRAIT) for 'is null', exists(TRAIT) for 'is not null'")},
    {"null", CODED(hint_null, "for null, write not exists(TRAIT), or none as a result of a case")},
};

static bool is_apart(uint8_t c)
{
    return c <= ' ' || memchr("()\",=<>!", c, 8);
}

static size_t offset_of(struct bytes text, unsigned long column)
{
    size_t at = 0;
    for (; column > 1 && at < text.len; column--)
        at += character_at(text, at).len;
    return at;
}

static bool has_word_at(struct bytes text, size_t at, const char *word)
{
    return text.len - at >= strlen(word) && memcmp(text.data + at, word, strlen(word)) == 0;
}

/* Looks at the word that begins at `from`. A short word counts only apart from other Chinese. */
static bool find_hint(struct bytes text, size_t from, char *out, size_t size)
{
    for (size_t at = from; at < text.len && !is_apart(text.data[at]); at++) {
        if (character_meant(character_at(text, at).code))
            return snprintf(out, size, "%s", character_hint(text, at).text) > 0;
        for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS; i++) {
            size_t end = at + strlen(WORDS[i].word);
            if (has_word_at(text, at, WORDS[i].word) &&
                (WORDS[i].is_infix || ((at == from || text.data[at - 1] < 0x80) &&
                                       (end == text.len || text.data[end] < 0x80))))
                return snprintf(out, size, CODED(hint_word, "write '%s' for '%s'"), WORDS[i].meant,
                                WORDS[i].word) > 0;
        }
    }
    return false;
}

static const char *sql_hint(struct bytes text, size_t from)
{
    size_t to = from;
    while (to < text.len && !is_apart(text.data[to]))
        to++;
    for (size_t i = 0; to > from && i < sizeof SQL_WORDS / sizeof *SQL_WORDS; i++) {
        if (lexer_is_word(bytes_of(text.data + from, to - from), SQL_WORDS[i].word))
            return SQL_WORDS[i].hint;
    }
    return NULL;
}

void parser_add_hint(const struct parser *p)
{
    struct bytes text = p->lexer.text;
    struct character_hint hint;
    char *msg = p->err ? p->err->msg : NULL;
    if (!msg || strncmp(msg, "column ", 7) != 0 || strstr(msg, "(U+") || !bytes_is_utf8(text))
        return;
    size_t at = offset_of(text, strtoul(msg + 7, NULL, 10)), before = at, len = strlen(msg);
    while (before > 0 && text.data[before - 1] <= ' ')
        before--;
    while (before > 0 && !is_apart(text.data[before - 1]))
        before--;
    const char *meant = p->has_null_advice ? NULL : sql_hint(text, at);
    if (!meant &&
        (find_hint(text, at, hint.text, sizeof hint.text) ||
         (p->err->code == ERR_SYNTAX && find_hint(text, before, hint.text, sizeof hint.text))))
        meant = hint.text;
    if (meant && len + strlen(meant) + 2 < sizeof p->err->msg)
        (void)snprintf(msg + len, sizeof p->err->msg - len, "; %s", meant);
}
