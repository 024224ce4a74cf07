#include "other_case.h"

#include <base/character.h>
#include <base/text.h>
#include <formats/segments.h>
#include <segment/spelling.h>

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

enum { TEXTS_MAX = 4 };
enum letters { AS_WRITTEN, LOWER, UPPER, CAPITAL, N_LETTERS };

static void write_term(const struct spelling *s, enum letters letters, struct buf *out)
{
    bool is_first = true;
    buf_reset(out);
    buf_put(out, s->term.data, s->term.len);
    buf_put_u8(out, '\0');
    uint8_t *value = out->data + (s->value.data - s->term.data);
    for (size_t i = 0; letters != AS_WRITTEN && i < s->value.len; i++) {
        bool is_upper = letters == UPPER || (letters == CAPITAL && is_first);
        value[i] = (uint8_t)(is_upper ? toupper(value[i]) : tolower(value[i]));
        is_first &= !isalpha(value[i]);
    }
}

static void tell(struct oneid_client *client, const struct spelling *s, struct buf *term)
{
    static const char *const NAMES[] = {
        [LOWER] = "in lower case", [UPPER] = "in upper case", [CAPITAL] = "with a capital first"};
    for (enum letters letters = LOWER; letters < N_LETTERS; letters++) {
        write_term(s, letters, term);
        int64_t n = memcmp(term->data, s->term.data, s->term.len) != 0
                        ? session_count(client, (const char *)term->data)
                        : 0;
        write_term(s, AS_WRITTEN, term);
        if (n < 0 || (n > 0 && session_count(client, (const char *)term->data) != 0))
            return;
        if (n > 0)
            complain("note: column %u: nobody has this text, but %" PRId64 " have it %s", s->column,
                     n, NAMES[letters]);
    }
}

/* Full-width letters and Chinese conjunctions are text to the lexer. False: it has none. */
static bool find_slip(struct bytes value, struct character_hint *out)
{
    for (size_t at = 0; at < value.len; at += character_at(value, at).len) {
        struct character c = character_at(value, at);
        bool is_or = c.code == U'或';
        if (character_meant(c.code)) {
            *out = character_hint(value, at);
            return true;
        }
        if (is_or || c.code == U'且')
            return snprintf(out->text, sizeof out->text,
                            "'%s' is a part of it; write '%s' between two whole conditions",
                            is_or ? "或" : "且", is_or ? "or" : "and") > 0;
    }
    return false;
}

static void tell_slip(struct oneid_client *client, const struct spelling *s, struct buf *term)
{
    struct character_hint hint;
    write_term(s, AS_WRITTEN, term);
    if (find_slip(s->value, &hint) && session_count(client, (const char *)term->data) == 0)
        complain("note: column %u: nobody has this text: %s", s->column, hint.text);
}

/* Only the cluster knows its traits, and which of them the key sees. */
static bool is_trait(struct oneid_client *client, struct bytes left, struct bytes word,
                     struct buf *term)
{
    buf_reset(term);
    buf_put(term, left.data, left.len);
    buf_put(term, " = (", 4);
    buf_put(term, word.data, word.len);
    buf_put(term, ")", sizeof ")");
    return session_count(client, (const char *)term->data) >= 0;
}

/* A bare word after `=` is a text, also if it is null or the name of a trait. */
static void tell_word(struct oneid_client *client, const struct spelling *s, struct buf *term)
{
    size_t sign = (size_t)(s->value.data - s->term.data) - 1;
    struct bytes left = text_trim(bytes_of(s->term.data, sign)), word = text_trim(s->value);
    if (s->term.data[sign] != '=' || memchr(word.data, '"', word.len))
        return;
    bool is_null = word.len == 4 && strncasecmp((const char *)word.data, "null", 4) == 0;
    if (!is_null && !is_trait(client, left, word, term))
        return;
    write_term(s, AS_WRITTEN, term);
    if (session_count(client, (const char *)term->data) != 0)
        return;
    if (is_null)
        complain("note: column %u: null is a text here; for no value, write not exists(%.*s)",
                 s->column, (int)left.len, (const char *)left.data);
    else
        complain("note: column %u: this name is a text here; for the trait's value, write (%.*s)",
                 s->column, (int)word.len, (const char *)word.data);
}

void other_case_tell(const struct options *o, struct oneid_client *client)
{
    struct spelling texts[TEXTS_MAX];
    struct buf term = {0};
    size_t n = o->json ? 0 : spelling_find(bytes_of_str(o->args[0]), texts, TEXTS_MAX);
    for (size_t i = 0; i < n; i++) {
        tell(client, &texts[i], &term);
        tell_slip(client, &texts[i], &term);
        tell_word(client, &texts[i], &term);
    }
    buf_free(&term);
}
