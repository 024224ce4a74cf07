/* A token stays only if the parsed form shows it to be harmless. So a new kind of literal is hidden
 * by default. The canonical text supplies the words of the language, because it quotes all texts
 * but the names of tags and channels. */
#include "format.h"

#include <cluster/levels.h>
#include <segment/redacted.h>

#include <stdlib.h>

enum { ARENA_MAX = 16 << 20 };

/* `words` is an array of struct bytes. */
static void allow(struct buf *words, const struct bytes *list, size_t n)
{
    buf_put(words, list, n * sizeof *list);
}

static void allow_field(struct buf *words, const struct schema_field *field)
{
    struct bytes name = bytes_of_str(field ? field->name : "");
    allow(words, &name, field != NULL);
}

static void allow_wheres(struct buf *words, const struct expr_where *wheres, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        allow_field(words, wheres[i].field);
        if (wheres[i].n_values > 0)
            allow(words, wheres[i].values, wheres[i].n_values);
    }
}

static bool on_term(void *words, const struct expr *e)
{
    if (e->kind == EXPR_SEGMENT)
        allow(words, &e->name, 1);
    if (e->kind == EXPR_VALUES && (!e->trait || e->trait->type == TRAIT_ENUM))
        allow(words, e->values, e->n_values);
    allow_field(words, e->field);
    allow_wheres(words, e->wheres, e->n_wheres);
    return true;
}

static bool on_measure(void *words, const struct measure *m)
{
    if (m->kind == MEASURE_COMPUTED)
        allow(words, &m->text, 1);
    if (m->kind == MEASURE_EVENTS) {
        allow_field(words, m->events.field);
        allow_field(words, m->events.by);
        allow_wheres(words, m->events.wheres, m->events.n_wheres);
    }
    return true;
}

static void allow_bare_words(struct buf *words, struct bytes canonical, struct arena *arena)
{
    struct lexer lx;
    struct token t;
    struct error err;
    bool is_free_text = false;
    if (lexer_init(&lx, canonical, arena, &err) != ERR_OK)
        return;
    while (lexer_next(&lx, &t, &err) == ERR_OK && t.kind != TOKEN_END) {
        if (t.kind == TOKEN_WORD && !is_free_text)
            allow(words, &t.text, 1);
        if (t.kind != TOKEN_OPEN)
            is_free_text =
                t.kind == TOKEN_WORD && (t.keyword == KEYWORD_TAG || t.keyword == KEYWORD_CHANNEL);
    }
}

static int by_bytes(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static bool stays(const struct token *t, const struct schema *schema, const struct buf *words)
{
    bool is_duration = t->kind >= TOKEN_DAYS && t->kind <= TOKEN_MINUTES;
    if (t->kind >= TOKEN_OPEN || is_duration || (t->kind == TOKEN_WORD && t->keyword))
        return true;
    return levels_readable_trait(schema, t->text) || schema_event_by_name(schema, t->text) ||
           schema_namespace_by_name(schema, t->text) ||
           bsearch(&t->text, words->data, words->len / sizeof t->text, sizeof t->text, by_bytes);
}

static void put_tokens(struct bytes text, const struct schema *schema, const struct buf *words,
                       struct arena *arena, struct buf *out)
{
    struct lexer lx;
    struct token t;
    struct error err;
    size_t end = out->len + REDACTED_TEXT_MAX;
    bool ok = lexer_init(&lx, text, arena, &err) == ERR_OK;
    for (size_t at = 0; ok && lexer_next(&lx, &t, &err) == ERR_OK; at = lx.at) {
        if (t.kind == TOKEN_END)
            return;
        struct bytes shown = stays(&t, schema, words)
                                 ? bytes_of(text.data + at, lx.at - at)
                                 : bytes_of_str(text.data[at] <= ' ' ? " ?" : "?");
        if (out->len + shown.len > end)
            break;
        buf_put(out, shown.data, shown.len);
    }
    put(out, " ...");
}

void redacted_put(struct bytes text, const struct expr_scope *scope, struct buf *out)
{
    /* The canonical text has other spellings for these, or they are no measures. */
    const struct bytes others[] = {bytes_of_str("avg"), bytes_of_str("today"),
                                   bytes_of_str("yesterday"), bytes_of_str("tags"),
                                   bytes_of_str("channels")};
    struct buf words = {0}, canonical = {0};
    struct arena arena;
    struct error err;
    struct measure *m;
    arena_init(&arena, ARENA_MAX);
    allow(&words, others, sizeof others / sizeof *others);
    if (measure_parse(text, scope, &arena, &m, &err) == ERR_OK) {
        (void)measure_walk(m, &(struct measure_walk){on_term, on_measure, &words, false});
        measure_format(m, &canonical);
        allow_bare_words(&words, buf_bytes(&canonical), &arena);
    }
    qsort(words.data, words.len / sizeof text, sizeof text, by_bytes);
    put_tokens(text, scope->schema, &words, &arena, out);
    arena_close(&arena);
    buf_free(&canonical);
    buf_free(&words);
}
