/* A fragment's layers: each u32 import, bytes facts. */
#include "layers.h"
#include "openings.h"

struct layer {
    uint32_t import;
    struct bytes facts;
};

static bool layer_next(struct reader *r, struct layer *out)
{
    if (reader_left(r) == 0)
        return false;
    out->import = reader_u32(r);
    out->facts = reader_bytes(r);
    return r->ok;
}

static void layer_put(struct buf *out, struct layer layer)
{
    if (layer.facts.len == 0)
        return;
    buf_put_u32(out, layer.import);
    buf_put_bytes(out, layer.facts);
}

static struct bytes keep(struct machine *m, struct buf *layers)
{
    struct bytes kept = arena_must_copy(&m->scratch, buf_bytes(layers));
    buf_free(layers);
    return kept;
}

struct bytes layers_whole(struct machine *m, const struct fragment *f)
{
    struct layer layer;
    size_t n = 1;
    if (f->layers.len == 0)
        return f->facts;
    for (struct reader r = reader_of(f->layers); layer_next(&r, &layer);)
        n++;
    struct bytes *parts = arena_must(&m->scratch, n * sizeof *parts), *next = parts;
    *next++ = f->facts;
    for (struct reader r = reader_of(f->layers); layer_next(&r, &layer);)
        *next++ = layer.facts;
    return facts_folded(m, parts, n);
}

struct bytes layers_of(const struct fragment *f, uint32_t import)
{
    struct layer layer;
    for (struct reader r = reader_of(f->layers); layer_next(&r, &layer);) {
        if (layer.import == import)
            return layer.facts;
    }
    return bytes_of(NULL, 0);
}

bool layers_has(const struct fragment *f, uint32_t import)
{
    return layers_of(f, import).len > 0;
}

void layers_each_import(struct machine *m, const struct record *r, import_cb cb, void *ctx)
{
    struct fragment f;
    struct layer layer;
    marks_each_import(r, cb, ctx);
    for (size_t i = 0; i < r->n_ids; i++) {
        if (!fragment_find_stored(m, r->ids[i].handle, &f))
            continue;
        for (struct reader in = reader_of(f.layers); layer_next(&in, &layer);)
            cb(ctx, layer.import);
        notes_each_import(m, &f, cb, ctx);
    }
}

/* The newest layer is the last, so a checkpoint's patch is short. */
void layers_add(struct machine *m, struct fragment *f, uint32_t import, struct bytes facts)
{
    struct layer layer;
    if (import == 0) {
        f->facts = facts_joined(m, f->facts, facts);
        return;
    }
    buf_reset(&m->row);
    for (struct reader r = reader_of(f->layers); layer_next(&r, &layer);) {
        if (layer.import == import)
            facts = facts_joined(m, layer.facts, facts);
        else
            layer_put(&m->row, layer);
    }
    layer_put(&m->row, (struct layer){import, facts});
    f->layers = arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

bool layers_change(struct machine *m, struct fragment *f, layers_change_cb change, void *ctx)
{
    const struct fragment was = *f;
    struct buf layers = {0};
    struct layer layer;
    f->facts = change(ctx, f->facts);
    for (struct reader r = reader_of(f->layers); layer_next(&r, &layer);)
        layer_put(&layers, (struct layer){layer.import, change(ctx, layer.facts)});
    f->layers = keep(m, &layers);
    return !bytes_equal(was.facts, f->facts) || !bytes_equal(was.layers, f->layers);
}

struct bytes layers_with_counter(struct machine *m, const struct fragment *f, name_id counter,
                                 struct bytes imports)
{
    struct layer layer = {0, f->facts};
    struct reader r = reader_of(f->layers);
    struct fact sum;
    do {
        if (facts_find(layer.facts, FACT_SUM, counter, bytes_of(NULL, 0), &sum))
            imports = import_set_with(m, imports, layer.import);
    } while (layer_next(&r, &layer));
    return imports;
}

struct bytes layers_with_opening(struct machine *m, const struct fragment *f, name_id counter,
                                 struct bytes imports)
{
    struct layer layer = {0, f->facts};
    struct reader r = reader_of(f->layers);
    do {
        if (openings_find(layer.facts, counter, &(struct opening){0}))
            imports = import_set_with(m, imports, layer.import);
    } while (layer_next(&r, &layer));
    return imports;
}

void layers_settle(struct machine *m, struct fragment *f)
{
    struct buf open = {0};
    struct layer layer;
    for (struct reader r = reader_of(f->layers); layer_next(&r, &layer);) {
        enum import_fate fate = import_fate(m, layer.import);
        if (fate == IMPORT_FIRM)
            f->facts = facts_joined(m, f->facts, layer.facts);
        else if (fate == IMPORT_OPEN)
            layer_put(&open, layer);
    }
    f->layers = keep(m, &open);
}

bool layers_check(struct bytes layers)
{
    struct reader r = reader_of(layers);
    struct layer layer;
    while (layer_next(&r, &layer)) {
        if (layer.import == 0 || !facts_check(layer.facts) || facts_has_kind(layer.facts, FACT_HAS))
            return false;
    }
    return r.ok;
}
