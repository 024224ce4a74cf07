#include "core.h"
#include "kernels.h"
#include "watch_program.h"

enum { SCRATCH_KEEP_BYTES = 64 << 20 };

void watches_init(struct watches *w)
{
    *w = (struct watches){.transitions_max = INDEX_WATCH_TRANSITIONS};
    arena_init(&w->scratch, SCRATCH_KEEP_BYTES);
}

/* --- members --- */

bool watch_has(const struct watch *w, uint32_t ordinal)
{
    uint32_t chunk = chunk_of(ordinal);
    return chunk < w->n_chunks && w->chunks[chunk] && bit_get(w->chunks[chunk], low_of(ordinal));
}

uint64_t *watch_ensure_chunk(struct core *c, struct watch *w, uint32_t chunk)
{
    if (chunk >= w->n_chunks) {
        w->chunks = mem_resize_zero(&c->mem, w->chunks, w->n_chunks * sizeof *w->chunks,
                                    ((size_t)chunk + 1) * sizeof *w->chunks);
        w->n_chunks = chunk + 1;
    }
    if (!w->chunks[chunk])
        w->chunks[chunk] = mem_bitmap_new(&c->mem);
    return w->chunks[chunk];
}

void watch_mark(struct core *c, struct watch *w, uint32_t ordinal, bool is_member)
{
    if (is_member)
        bit_set(watch_ensure_chunk(c, w, chunk_of(ordinal)), low_of(ordinal));
    else if (watch_has(w, ordinal))
        bit_clear(w->chunks[chunk_of(ordinal)], low_of(ordinal));
}

static void forget_members(struct core *c, struct watch *w)
{
    watch_digests_close(&c->mem, &w->digests);
    for (uint32_t i = 0; i < w->n_chunks; i++)
        mem_bitmap_free(&c->mem, w->chunks[i]);
    (void)mem_resize(&c->mem, w->chunks, w->n_chunks * sizeof *w->chunks, 0);
    w->chunks = NULL;
    w->n_chunks = 0;
}

void watches_forget(struct core *c, uint32_t chunk, const uint64_t *gone)
{
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++) {
        const struct watch *w = c->watches.slots[i];
        if (w && chunk < w->n_chunks && w->chunks[chunk])
            (void)kernels_get()->and_not(w->chunks[chunk], gone);
    }
}

/* --- the list of watches --- */

static void parse_segment(const struct core *c, struct watch *w)
{
    const struct expr_scope scope = {.schema = c->schema, .reads_lines = c->has_rests};
    if (expr_parse_in(w->text, &scope, &w->arena, &w->expr, NULL) != ERR_OK) {
        w->expr = NULL;
        return;
    }
    w->facets = facets_of_expr(w->expr, c->schema, &w->automation);
    w->timed = expr_is_timed(w->expr);
    w->by_minute = expr_reads_minute(w->expr);
    w->reads_tables = expr_reads_tables(w->expr);
}

static void parse_fields(const struct core *c, struct watch *w)
{
    const struct expr_scope scope = {.schema = c->schema, .reads_lines = c->has_rests};
    size_t n = 0;
    for (struct reader r = reader_of(w->text); reader_left(&r) > 0; n++) {
        struct bytes text = reader_bytes(&r);
        struct measure *m;
        if (!r.ok || n == INDEX_WATCH_FIELDS_MAX ||
            measure_parse_watched(text, &scope, &w->arena, &m, NULL) != ERR_OK)
            return;
        w->fields[n] = m;
    }
    for (; w->n_fields < n; w->n_fields++) {
        const struct measure *m = w->fields[w->n_fields];
        w->facets |= FACET_LIFE | facets_of_measure(m, c->schema, &w->automation);
        w->timed = w->timed || measure_is_timed(m);
        w->by_minute = w->by_minute || measure_reads_minute(m);
        w->reads_tables = w->reads_tables || measure_reads_tables(m);
    }
}

static void set_text(struct core *c, struct watch *w, struct bytes name, struct bytes text)
{
    struct buf source = {0};
    buf_put(&source, name.data, name.len);
    buf_put(&source, text.data, text.len);
    buf_free(&w->source);
    w->source = source;
    w->name = bytes_of(source.data, name.len);
    w->text = bytes_of(source.data + name.len, text.len);
    watch_program_forget(w);
    arena_reset(&w->arena);
    w->expr = NULL;
    w->n_fields = w->facets = w->automation = 0;
    w->timed = w->by_minute = w->reads_tables = false;
    (index_watch_is_of_fields(w->name) ? parse_fields : parse_segment)(c, w);
    c->watches.facets |= w->facets;
}

struct watch *watch_new(struct core *c, uint32_t slot, struct bytes name, struct bytes text)
{
    struct watch *w = mem_resize_zero(&c->mem, NULL, 0, sizeof *w);
    w->slot = slot;
    set_text(c, w, name, text);
    c->watches.slots[slot] = w;
    c->watches.n++;
    return w;
}

static void drop(struct core *c, uint32_t slot)
{
    struct watch *w = c->watches.slots[slot];
    c->watches.slots[slot] = NULL;
    c->watches.n--;
    c->watches.has_changed_joins |= w->reads_tables;
    c->watches.n_transitions -= w->journal.n;
    journal_close(&c->mem, &w->journal);
    forget_members(c, w);
    watch_program_forget(w);
    arena_close(&w->arena);
    buf_free(&w->source);
    (void)mem_resize(&c->mem, w, sizeof *w, 0);
}

void watches_close(struct core *c)
{
    struct watches *ws = &c->watches;
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++)
        if (ws->slots[i])
            drop(c, i);
    (void)mem_resize(&c->mem, ws->dirty, ws->cap_dirty * sizeof *ws->dirty, 0);
    (void)mem_resize(&c->mem, ws->causes, ws->cap_causes * sizeof *ws->causes, 0);
    arena_close(&ws->scratch);
    watches_init(ws);
}

struct watch *watches_find(const struct core *c, struct bytes name)
{
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++)
        if (c->watches.slots[i] && bytes_equal(c->watches.slots[i]->name, name))
            return c->watches.slots[i];
    return NULL;
}

bool watches_are_ahead(const struct core *c)
{
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++)
        if (c->watches.slots[i] && c->watches.slots[i]->known_until > c->applied)
            return true;
    return false;
}

static bool is_listed(const struct watch *w, const struct index_watch *list, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (bytes_equal(list[i].name, w->name))
            return true;
    return false;
}

static void set_one(struct core *c, const struct index_watch *to)
{
    struct watch *w = watches_find(c, to->name);
    uint32_t slot = 0;
    if (w && bytes_equal(w->text, to->text))
        return;
    if (w) {
        w->fresh = w->fresh || !watch_is_parsed(w);
        w->due = true;
        c->watches.has_changed_joins |= w->reads_tables;
        set_text(c, w, to->name, to->text);
        c->watches.has_changed_joins |= w->reads_tables;
        return;
    }
    while (slot < INDEX_WATCHES_MAX && c->watches.slots[slot])
        slot++;
    if (slot < INDEX_WATCHES_MAX) {
        w = watch_new(c, slot, to->name, to->text);
        w->fresh = w->due = true;
        c->watches.has_changed_joins |= w->reads_tables;
    }
}

/* A freed slot may be reused in the same entry. Stale `was` bits do no harm, because a fresh watch
 * has no previous members to compare with. */
void watches_set(struct core *c, const struct index_watch *list, size_t n)
{
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++)
        if (c->watches.slots[i] && !is_listed(c->watches.slots[i], list, n))
            drop(c, i);
    for (size_t i = 0; i < n; i++)
        set_one(c, &list[i]);
    c->watches.facets = 0;
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++)
        c->watches.facets |= c->watches.slots[i] ? c->watches.slots[i]->facets : 0;
}

void watches_switch_schema(struct core *c)
{
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++) {
        struct watch *w = c->watches.slots[i];
        if (!w)
            continue;
        struct buf source = w->source;
        struct bytes name = w->name, text = w->text;
        w->source = (struct buf){0};
        set_text(c, w, name, text);
        w->due = true;
        buf_free(&source);
    }
}

void watches_day_changed(struct core *c)
{
    c->watches.is_changed = true;
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++) {
        struct watch *w = c->watches.slots[i];
        if (w && (w->timed || watch_has_failed(w)))
            w->due = true;
    }
}

void watches_set_now(struct core *c, int64_t now)
{
    for (uint32_t i = 0; now != c->watches.now && i < INDEX_WATCHES_MAX; i++)
        if (c->watches.slots[i] && c->watches.slots[i]->by_minute)
            c->watches.slots[i]->due = true;
    c->watches.now = now;
}

/* --- journals --- */

static struct watch *fullest(const struct core *c)
{
    struct watch *most = NULL;
    for (uint32_t i = 0, left = c->watches.n; left > 0; i++) {
        struct watch *w = c->watches.slots[i];
        left -= w != NULL;
        if (w && (!most || w->journal.n > most->journal.n))
            most = w;
    }
    return most;
}

static void trim(struct core *c)
{
    while (c->watches.n_transitions > c->watches.transitions_max) {
        journal_shift(&c->mem, &fullest(c)->journal);
        c->watches.n_transitions--;
    }
}

void watches_set_transitions_max(struct core *c, uint64_t n)
{
    c->watches.transitions_max = n;
    trim(c);
}

void watch_push(struct core *c, struct watch *w, const struct journal_transition *e)
{
    journal_push(&c->mem, &w->journal, e);
    c->watches.n_transitions++;
    c->watches.pushed++;
    trim(c);
}

void watches_begin_journals(struct core *c, uint64_t log_index)
{
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++) {
        struct watch *w = c->watches.slots[i];
        if (!w)
            continue;
        journal_begin(&c->mem, &w->journal, log_index);
        w->known_until = 0;
        w->unseen_ms = 0;
    }
    c->watches.n_transitions = 0;
}

/* --- members that an entry touches --- */

static struct watch_dirty *dirty_of(struct core *c, one_id member)
{
    struct watches *ws = &c->watches;
    if (ws->n_dirty > 0 && ws->dirty[ws->n_dirty - 1].member == member)
        return &ws->dirty[ws->n_dirty - 1];
    if (ws->n_dirty == ws->cap_dirty) {
        uint32_t cap = mem_grow_cap(ws->cap_dirty, ws->n_dirty + 1);
        ws->dirty = mem_resize(&c->mem, ws->dirty, ws->cap_dirty * sizeof *ws->dirty,
                               cap * sizeof *ws->dirty);
        ws->cap_dirty = cap;
    }
    struct watch_dirty *d = &ws->dirty[ws->n_dirty++];
    *d = (struct watch_dirty){.member = member};
    return d;
}

static void note_cause(struct core *c, const struct index_op *op)
{
    struct watches *ws = &c->watches;
    if (ws->n_causes == ws->cap_causes) {
        uint32_t cap = mem_grow_cap(ws->cap_causes, ws->n_causes + 1);
        ws->causes = mem_resize(&c->mem, ws->causes, ws->cap_causes * sizeof *ws->causes,
                                cap * sizeof *ws->causes);
        ws->cap_causes = cap;
    }
    ws->causes[ws->n_causes++] =
        (struct watch_cause){op->member, (one_id)op->number, (enum index_cause)op->name, op->on};
}

static void note_record(struct core *c, one_id member, uint64_t automation)
{
    struct watches *ws = &c->watches;
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++) {
        if (!ws->slots[i] || ws->slots[i]->automation != automation)
            continue;
        bit_set(dirty_of(c, member)->woken.words, i);
        bit_set(ws->woken.words, i);
    }
}

void watches_note(struct core *c, const struct index_op *op)
{
    const uint64_t facets = facets_of_op(op, c->schema);
    const uint64_t automation = facets == FACET_STEPS ? facets_of_automation(op, c->schema) : 0;
    if (automation != 0)
        note_record(c, op->member, automation);
    if (facets != 0 && !(facets & c->watches.facets))
        return;
    struct watch_dirty *d = dirty_of(c, op->member);
    d->facets |= facets;
    d->is_back = d->is_back || op->kind == INDEX_BACK;
    d->is_leaving = d->is_leaving || op->kind == INDEX_LEAVING;
    d->is_guest = d->is_guest || op->kind == INDEX_GUEST;
    if (op->kind == INDEX_CAUSE)
        note_cause(c, op);
}

void watches_note_member(struct core *c, one_id member, uint32_t slot)
{
    bit_set(dirty_of(c, member)->was.words, slot);
}

void watches_note_away(struct core *c, one_id member)
{
    struct watch_dirty *d = dirty_of(c, member);
    d->facets = UINT64_MAX;
    d->is_leaving = true;
}

void watches_note_removal(struct core *c, one_id member, uint32_t ordinal)
{
    struct watch_dirty *d = dirty_of(c, member);
    d->facets |= FACET_LIFE;
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++) {
        struct watch *w = c->watches.slots[i];
        if (w)
            watch_digests_put(&c->mem, &w->digests, ordinal, 0);
        if (!w || !watch_has(w, ordinal))
            continue;
        bit_clear(w->chunks[chunk_of(ordinal)], low_of(ordinal));
        bit_set(d->was.words, i);
    }
}
