#include "saved.h"

#include <segment/suggestion.h>

#include <stdlib.h>

struct bytes segment_name(const struct segment *s)
{
    return s->name;
}

struct bytes segment_text(const struct segment *s)
{
    return s->text;
}

const struct expr *segment_expr(const struct segment *s)
{
    return s->expr;
}

const struct measure *segment_measure(const struct segment *s)
{
    return s->measure;
}

struct bytes segment_automation(const struct segment *s)
{
    return s->automation;
}

enum error_code segment_error(const struct segment *s, struct error *err)
{
    if (err)
        *err = s->error;
    return s->error.code;
}

bool segment_uses(const struct segment *s, bool is_trait, struct bytes name)
{
    for (size_t i = 0; i < s->uses.n; i++) {
        if (s->uses.list[i].is_trait == is_trait && bytes_equal(s->uses.list[i].name, name))
            return true;
    }
    return false;
}

enum error_code segment_check_name(struct bytes name, struct error *err)
{
    bool ok = name.len > 0 && name.len <= SEGMENT_NAME_MAX && bytes_is_utf8(name);
    for (size_t i = 0; i < name.len && ok; i++)
        ok = name.data[i] >= 0x20 && name.data[i] != 0x7F;
    if (ok)
        return ERR_OK;
    return error_set(
        err, ERR_INVALID,
        CODED(bad_segment_name,
              "segment name: expected 1 to %d bytes of UTF-8 without control characters"),
        SEGMENT_NAME_MAX);
}

/* --- references in a tree --- */

bool segment_walk(const struct expr *e, const struct measure *m, const struct measure_walk *w)
{
    return e ? expr_walk(e, w) : measure_walk(m, w);
}

/* Without a list it only counts. */
static void note_use(struct segment_uses *uses, struct bytes name, bool is_trait, uint32_t column)
{
    if (uses->list)
        uses->list[uses->n] = (struct segment_use){name, is_trait, column, 1};
    uses->n++;
}

static bool note_term(void *ctx, const struct expr *e)
{
    struct segment_uses *uses = ctx;
    uses->nodes++;
    if (e->kind == EXPR_SEGMENT)
        note_use(uses, e->name, false, e->column);
    return true;
}

static bool note_measure(void *ctx, const struct measure *m)
{
    struct segment_uses *uses = ctx;
    uses->nodes++;
    uses->names += m->kind == MEASURE_TRAIT || m->kind == MEASURE_COMPUTED;
    if (m->kind == MEASURE_COMPUTED)
        note_use(uses, m->text, true, m->column);
    return true;
}

static int by_target(const struct segment_use *x, const struct segment_use *y)
{
    return x->is_trait != y->is_trait ? x->is_trait - y->is_trait : bytes_compare(x->name, y->name);
}

static int by_target_and_column(const void *a, const void *b)
{
    const struct segment_use *x = a, *y = b;
    int order = by_target(x, y);
    if (order)
        return order;
    return x->column < y->column ? -1 : x->column > y->column;
}

static size_t fold(struct segment_use *uses, size_t n)
{
    size_t kept = 0;
    qsort(uses, n, sizeof *uses, by_target_and_column);
    for (size_t i = 1; i < n; i++) {
        if (by_target(&uses[i], &uses[kept]) == 0)
            uses[kept].times++;
        else
            uses[++kept] = uses[i];
    }
    return kept + 1;
}

bool segment_collect_uses(const struct expr *e, const struct measure *m, struct arena *arena,
                          struct segment_uses *out)
{
    struct measure_walk walk = {.term = note_term, .measure = note_measure, .ctx = out};
    *out = (struct segment_uses){0};
    (void)segment_walk(e, m, &walk);
    if (out->n == 0)
        return true;
    *out = (struct segment_uses){.list = arena_alloc(arena, out->n * sizeof *out->list)};
    if (!out->list)
        return false;
    (void)segment_walk(e, m, &walk);
    out->n = fold(out->list, out->n);
    return true;
}

/* --- the words that the parser looks up --- */

struct parsing {
    struct segment *segment;
    const struct catalogue *catalogue;
    struct buf *words; /* of struct segment_word, as they are asked for */
};

static const struct measure *look_up(const void *ctx, struct bytes name)
{
    const struct parsing *p = ctx;
    const struct catalogue_entry *e = catalogue_find_trait(p->catalogue, name);
    struct segment_word word = {.name = name};
    if (e && e->code == ERR_OK && !segment_is(p->segment, true, name))
        word.trait = e->segment;
    buf_put(p->words, &word, sizeof word);
    return word.trait ? word.trait->measure : NULL;
}

static void suggest(const void *ctx, struct suggestion *s)
{
    const struct parsing *p = ctx;
    for (size_t i = 0; i < p->catalogue->n_traits; i++) {
        const struct catalogue_entry *e = &p->catalogue->traits[i];
        if (e->code == ERR_OK && e->segment->automation.len == 0 &&
            !segment_is(p->segment, true, e->segment->name))
            suggestion_add(s, e->segment->name);
    }
}

static int by_word(const void *a, const void *b)
{
    const struct segment_word *x = a, *y = b;
    return bytes_compare(x->name, y->name);
}

static bool keep_words(struct segment *s, struct bytes asked)
{
    size_t n = asked.len / sizeof *s->words;
    if (n == 0)
        return true;
    s->words = arena_alloc(&s->arena, asked.len);
    if (!s->words)
        return false;
    memcpy(s->words, asked.data, asked.len);
    qsort(s->words, n, sizeof *s->words, by_word);
    for (size_t i = 0; i < n; i++) {
        if (s->n_words > 0 && by_word(&s->words[i], &s->words[s->n_words - 1]) == 0)
            continue;
        if (s->words[i].trait)
            (void)segment_keep(s->words[i].trait);
        s->words[s->n_words++] = s->words[i];
    }
    return true;
}

bool segment_has_label(const struct segment *s, struct bytes word)
{
    struct segment_word key = {.name = word};
    return s->n_words > 0 && bsearch(&key, s->words, s->n_words, sizeof key, by_word) &&
           !segment_uses(s, true, word);
}

/* --- one definition --- */

struct segment *segment_new(const struct catalogue_row *row)
{
    struct segment *s = calloc(1, sizeof *s);
    if (!s)
        return NULL;
    s->refs = 1;
    s->is_trait = row->is_trait;
    s->name = arena_copy(&s->arena, row->name);
    s->text = arena_copy(&s->arena, row->text);
    s->automation = arena_copy(&s->arena, row->automation);
    if (s->name.data && s->text.len == row->text.len && s->automation.len == row->automation.len)
        return s;
    segment_drop(s);
    return NULL;
}

bool segment_parse(struct segment *s, const struct catalogue *c, const struct schema *schema)
{
    struct buf words = {0};
    s->reads_lines = catalogue_reads_lines(c);
    struct expr_scope scope = {schema, look_up, &(struct parsing){s, c, &words}, suggest,
                               s->reads_lines};
    enum error_code rc = s->is_trait
                             ? measure_parse(s->text, &scope, &s->arena, &s->measure, &s->error)
                             : expr_parse_in(s->text, &scope, &s->arena, &s->expr, &s->error);
    bool ok = rc != ERR_NOMEM && keep_words(s, buf_bytes(&words));
    buf_free(&words);
    s->is_parsed = true;
    s->error.code = rc;
    if (rc == ERR_OK)
        return ok && segment_collect_uses(s->expr, s->measure, &s->arena, &s->uses);
    s->expr = NULL;
    s->measure = NULL;
    return ok;
}

struct segment *segment_keep(struct segment *s)
{
    (void)__atomic_add_fetch(&s->refs, 1, __ATOMIC_RELAXED);
    return s;
}

/* Recursion is bounded: a word keeps only a usable trait. */
void segment_drop(struct segment *s)
{
    if (!s || __atomic_sub_fetch(&s->refs, 1, __ATOMIC_ACQ_REL) > 0)
        return;
    for (size_t i = 0; i < s->n_words; i++)
        segment_drop(s->words[i].trait);
    arena_close(&s->arena);
    free(s);
}
