#include "draft.h"

#include "metric_saved.h"
#include "recency_file.h"
#include "watch_file.h"

uint64_t file_schema_digest(const struct core *c)
{
    const struct schema *s = c->schema;
    struct buf b = {0};
    buf_put_varint(&b, s->n_namespaces);
    for (size_t i = 0; i < s->n_namespaces; i++)
        buf_put_u32(&b, s->namespaces[i].id);
    buf_put_varint(&b, s->n_traits);
    for (size_t i = 0; i < s->n_traits; i++) {
        buf_put_u32(&b, s->traits[i].id);
        buf_put_u8(&b, (uint8_t)s->traits[i].type);
    }
    buf_put_varint(&b, file_n_events(c));
    for (size_t i = 0; i < file_n_events(c); i++) {
        const struct schema_event *e = &s->events[i];
        buf_put_u32(&b, e->id);
        buf_put_u32(&b, e->keep_days);
        if (c->has_measures)
            buf_put_u32(&b, e->history_days);
        buf_put_varint(&b, e->n_fields);
        for (size_t k = 0; k < schema_n_indexed(e); k++) {
            buf_put_u32(&b, e->fields[k].id);
            buf_put_u8(&b, (uint8_t)e->fields[k].type);
            buf_put_u8(&b, e->fields[k].summed);
        }
        if (c->events[i].metric.combos[METRIC_CARRIED].width > 0)
            buf_put_u8(&b, c->events[i].metric.combos[METRIC_CARRIED].width);
        if (c->has_rests && schema_spread_field(e))
            buf_put_u8(&b, RULES_ONE_MODEL);
    }
    for (size_t i = 0; i < s->n_consents; i++)
        buf_put_u32(&b, s->consents[i].id);
    for (uint32_t i = 0; i < c->n_pairs; i++)
        buf_put_u32(&b, c->pairs[i].field);
    if (s->level_rules)
        buf_put_u64(&b, levels_digest(s));
    uint64_t digest = hash64(buf_bytes(&b));
    buf_free(&b);
    return digest;
}

struct saver {
    const struct core *core;
    const struct row_files *rows;
    struct draft *draft;
    struct buf part;
};

static struct draft_part *end_part(struct saver *s, enum part_kind kind)
{
    struct draft *d = s->draft;
    if (d->n == d->cap) {
        uint32_t cap = mem_grow_cap(d->cap, d->n + 1);
        d->parts = mem_resize(&d->mem, d->parts, d->cap * sizeof *d->parts, cap * sizeof *d->parts);
        d->cap = cap;
    }
    d->parts[d->n] = (struct draft_part){.kind = kind, .bytes = s->part};
    s->part = (struct buf){0};
    return &d->parts[d->n++];
}

static void save_meta(struct saver *s)
{
    buf_put_u64(&s->part, s->core->applied);
    buf_put_u32(&s->part, s->core->ids.n_chunks);
    buf_put_u32(&s->part, (uint32_t)s->core->today);
    buf_put_u64(&s->part, s->core->crossings.begun);
    buf_put_u64(&s->part, (uint64_t)s->core->crossings.open);
    buf_put_u64(&s->part, s->core->crossings.sum);
    if (s->core->range.slots.n > 0) {
        buf_put_u16(&s->part, s->core->range.slots.first);
        buf_put_u16(&s->part, s->core->range.slots.n);
        buf_put_u64(&s->part, s->core->range.split);
    }
    end_part(s, PART_META);
}

static void save_ids(struct saver *s)
{
    const struct ids *ids = &s->core->ids;
    for (uint32_t i = 0; i < ids->n_chunks; i++) {
        const struct ids_chunk *c = &ids->chunks[i];
        uint32_t n = i + 1 < ids->n_chunks ? CHUNK_SIZE : ids->next - (i << CHUNK_BITS);
        buf_put_u32(&s->part, i);
        buf_put_u32(&s->part, n);
        buf_put_u8(&s->part,
                   (uint8_t)((c->dead ? FILE_HAS_DEAD : 0) | (c->away ? FILE_HAS_AWAY : 0) |
                             (c->walk_ins ? FILE_HAS_WALK_INS : 0)));
        buf_put(&s->part, c->live, CHUNK_BYTES);
        if (c->dead)
            buf_put(&s->part, c->dead, CHUNK_BYTES);
        if (c->away)
            buf_put(&s->part, c->away, CHUNK_BYTES);
        if (c->walk_ins)
            buf_put(&s->part, c->walk_ins, CHUNK_BYTES);
        buf_put(&s->part, c->members, n * sizeof *c->members);
        end_part(s, PART_IDS);
    }
}

static void put_view(struct buf *b, uint32_t chunk, const struct set_view *v)
{
    buf_put_varint(b, chunk);
    buf_put_u8(b, v->kind == VIEW_BITMAP);
    if (v->kind == VIEW_BITMAP) {
        buf_put(b, v->bitmap, CHUNK_BYTES);
        return;
    }
    buf_put_varint(b, v->n);
    if (v->kind == VIEW_ARRAY) {
        buf_put(b, v->array, v->n * sizeof *v->array);
        return;
    }
    for (uint32_t i = 0; i < v->n; i++)
        buf_put_u16(b, (uint16_t)set_view_at(v, i));
}

/* Writes the member count, the number of non-empty chunks, and those chunks. */
static void put_set(struct buf *b, const struct set *s, uint32_t n_chunks)
{
    struct set_view v;
    uint32_t n = 0;
    for (uint32_t i = 0; i < n_chunks; i++) {
        set_view_chunk(s, i, &v);
        n += v.kind != VIEW_EMPTY;
    }
    buf_put_varint(b, s->n);
    buf_put_varint(b, n);
    for (uint32_t i = 0; i < n_chunks; i++) {
        set_view_chunk(s, i, &v);
        if (v.kind != VIEW_EMPTY)
            put_view(b, i, &v);
    }
}

/* Values are renumbered without gaps, in the order in which they are written. */
static void save_dict(struct saver *s, enum dict_family family, uint32_t place,
                      const struct dict *d)
{
    uint32_t id = 0;
    while (id < d->n) {
        struct buf *b = &s->part;
        buf_put_u8(b, (uint8_t)family);
        buf_put_u32(b, place);
        for (; id < d->n && b->len < FILE_PART_TARGET_BYTES; id++) {
            if (!d->values[id].text)
                continue;
            buf_put_bytes(b, dict_text(d, id));
            put_set(b, &d->values[id].set, s->core->ids.n_chunks);
        }
        end_part(s, PART_DICT);
    }
}

static void save_dicts(struct saver *s)
{
    const struct core *c = s->core;
    save_dict(s, DICT_TAGS, 0, &c->tags);
    save_dict(s, DICT_CHANNELS, 0, &c->channels);
    for (uint32_t i = 0; i < core_n_traits(c); i++)
        save_dict(s, DICT_TRAIT, i, &c->traits[i].dict);
}

static void save_sets(struct saver *s)
{
    const struct core *c = s->core;
    const size_t n = c->schema->n_namespaces;
    for (uint32_t i = 0; i < n + c->schema->n_consents; i++) {
        buf_put_u32(&s->part, i);
        put_set(&s->part, i < n ? &c->namespaces[i] : &c->consents[i - n].members, c->ids.n_chunks);
        end_part(s, PART_SET);
    }
}

static void save_column_chunk(struct saver *s, uint32_t family, uint32_t place, uint32_t chunk,
                              const struct column_chunk *c)
{
    buf_put_u8(&s->part, (uint8_t)family);
    buf_put_u32(&s->part, place);
    buf_put_u32(&s->part, chunk);
    buf_put_u64(&s->part, c->base);
    buf_put_u32(&s->part, c->cap);
    buf_put_u8(&s->part, c->width);
    buf_put(&s->part, c->exists, CHUNK_BYTES);
    buf_put(&s->part, c->data, (size_t)c->cap * c->width);
    end_part(s, PART_COLUMN);
}

static void save_column(struct saver *s, uint32_t family, uint32_t place,
                        const struct column *column)
{
    for (uint32_t i = 0; i < column->n_chunks; i++) {
        const struct column_chunk *c = column_chunk_at(column, i);
        if (c)
            save_column_chunk(s, family, place, i, c);
    }
}

/* Copies a chunk with its values renumbered. */
static void renumber_chunk(struct mem *m, const struct column_chunk *c, const uint32_t *renumbered,
                           struct column *one)
{
    for (uint32_t w = 0; w < c->cap / 64; w++) {
        for (uint64_t bits = c->exists[w]; bits; bits &= bits - 1) {
            uint32_t low = w * 64 + (uint32_t)__builtin_ctzll(bits);
            column_put(m, one, low, renumbered[column_chunk_value(c, low)]);
        }
    }
}

/* Saves a column of value numbers in save_dict's numbering, which differs only if there are
 * gaps. */
static void save_codes(struct saver *s, uint32_t place, const struct trait_index *t)
{
    if (t->dict.free_head == 0) {
        save_column(s, COLUMN_TRAIT, place, &t->column);
        return;
    }
    struct mem mem = {0};
    uint32_t *renumbered = mem_resize(&mem, NULL, 0, ((size_t)t->dict.n + 1) * sizeof *renumbered);
    uint32_t n = 0;
    for (uint32_t id = 0; id < t->dict.n; id++)
        renumbered[id] = t->dict.values[id].text ? n++ : 0;
    for (uint32_t i = 0; i < t->column.n_chunks; i++) {
        const struct column_chunk *c = column_chunk_at(&t->column, i);
        struct column one = {0};
        if (!c)
            continue;
        renumber_chunk(&mem, c, renumbered, &one);
        save_column_chunk(s, COLUMN_TRAIT, place, i, &one.chunks[0]);
        column_close(&mem, &one);
    }
    (void)mem_resize(&mem, renumbered, ((size_t)t->dict.n + 1) * sizeof *renumbered, 0);
}

static void save_columns(struct saver *s)
{
    const struct schema *schema = s->core->schema;
    for (uint32_t i = 0; i < core_n_traits(s->core); i++) {
        const struct trait_index *t = &s->core->traits[i];
        if (trait_is_single_text(t->schema->type))
            save_codes(s, i, t);
        else
            save_column(s, COLUMN_TRAIT, i, &t->column);
    }
    for (uint32_t i = 0; i < schema->n_events; i++) {
        for (uint32_t k = 0; k < EVENT_COLUMNS; k++)
            save_column(s, file_event_family(k), i, event_column(&s->core->events[i], k));
    }
    for (uint32_t i = 0; i < schema->n_namespaces; i++)
        save_column(s, COLUMN_IDS, i, &s->core->id_digests[i]);
}

/* Writes the values without gaps. Returns the new number in a tuple for each old one. */
static uint32_t *put_values(struct buf *b, struct mem *m, const struct dict *d)
{
    uint32_t *numbers = mem_resize_zero(m, NULL, 0, ((size_t)d->n + 1) * sizeof *numbers), n = 0;
    buf_put_varint(b, d->used);
    for (uint32_t id = 0; id < d->n; id++) {
        if (dict_has(d, id)) {
            buf_put_bytes(b, dict_text(d, id));
            numbers[id + 1] = ++n;
        }
    }
    return numbers;
}

static void put_combos(struct buf *b, const struct combos *c, uint32_t *const *numbers)
{
    buf_put_varint(b, c->n);
    for (uint32_t i = 0; i < c->n; i++) {
        for (uint32_t k = c->first; k < c->first + c->width; k++)
            buf_put_varint(b, c->marks[i] == COMBO_FREE ? FILE_FREE_COMBO
                                                        : numbers[k][combos_value(c, i, k)]);
    }
}

static void save_event(struct saver *s, uint32_t place, const struct metric *x)
{
    struct buf *b = &s->part;
    struct mem mem = {0};
    uint32_t *numbers[EVENT_FIELDS_MAX] = {0};
    const uint32_t n_enums = x->n_enums;
    buf_put_u32(b, place);
    buf_put_u32(b, (uint32_t)x->kept_from);
    for (uint32_t k = 0; k < n_enums; k++)
        numbers[k] = put_values(b, &mem, &x->values[k]);
    put_combos(b, &x->combos[METRIC_OWN], numbers);
    if (x->combos[METRIC_CARRIED].width > 0)
        put_combos(b, &x->combos[METRIC_CARRIED], numbers);
    for (uint32_t k = 0; k < n_enums; k++)
        (void)mem_resize(&mem, numbers[k], ((size_t)x->values[k].n + 1) * sizeof **numbers, 0);
    end_part(s, PART_EVENT);
}

static void save_places(struct saver *s, uint32_t place, uint32_t chunk, struct metric_chunk view)
{
    if (metric_chunk_bytes(&view, true) == 0)
        return;
    struct row_file file = row_files_get(s->rows, view.partitions->file);
    buf_put_u32(&s->part, place);
    buf_put_u32(&s->part, chunk);
    buf_put_u64(&s->part, file.number);
    buf_put_u64(&s->part, file.bytes.len);
    buf_put_u64(&s->part, file.checksum);
    metric_places_put(&s->part, &view, file.bytes);
    end_part(s, PART_ROWS)->row_file = file.number;
    s->draft->has_stale_files |= view.partitions->is_stale;
}

static void save_metric(struct saver *s, enum part_kind kind, uint32_t place,
                        const struct metric *x)
{
    for (uint32_t chunk = 0; chunk < x->n_chunks; chunk++) {
        const struct metric_chunk *c = &x->chunks[chunk];
        for (uint32_t i = 0; i < c->n_partitions; i++)
            save_places(s, place, chunk, metric_partition_view(c, i));
        buf_put_u32(&s->part, place);
        buf_put_u32(&s->part, chunk);
        (void)metric_chunk_put(&s->part, c, METRIC_ROWS_IN_RAM);
        end_part(s, kind);
    }
}

static void save_metrics(struct saver *s)
{
    for (uint32_t i = 0; i < file_n_events(s->core); i++) {
        save_event(s, i, &s->core->events[i].metric);
        save_metric(s, PART_METRIC, i, &s->core->events[i].metric);
    }
    for (uint32_t i = 0; i < core_n_traits(s->core); i++)
        save_metric(s, PART_LOTS, i, &s->core->traits[i].lots);
    for (uint32_t i = 0, n = (uint32_t)core_n_traits(s->core); i < n; i++)
        save_metric(s, PART_LOTS, n + i, &s->core->traits[i].pending);
}

static void save_recency(struct saver *s)
{
    const struct core *c = s->core;
    for (uint32_t channel = 0; channel < c->n_seen; channel++) {
        for (uint32_t i = 0; i < c->seen[channel].n; i++) {
            recency_file_put(&s->part, c, channel, &c->seen[channel].chunks[i]);
            if (s->part.len >= FILE_PART_TARGET_BYTES)
                end_part(s, PART_RECENCY);
        }
    }
    if (s->part.len > 0)
        end_part(s, PART_RECENCY);
}

static void save_pairs(struct saver *s, const struct pairs *p)
{
    for (uint32_t chunk = 0; chunk < p->n_buckets / PAIRS_BUCKETS; chunk++) {
        buf_put_u32(&s->part, p->field);
        pairs_put_chunk(&s->part, p, chunk);
        end_part(s, PART_PAIRS);
    }
}

static void save_journal(struct saver *s, uint32_t slot, const struct watch *w)
{
    const uint32_t most = FILE_PART_TARGET_BYTES / sizeof(struct journal_transition);
    for (uint32_t from = 0; from < w->journal.n; from += most) {
        uint32_t left = w->journal.n - from;
        watch_file_put_transitions(&s->part, slot, w, from, left < most ? left : most);
        end_part(s, PART_JOURNAL);
    }
}

static void save_watches(struct saver *s)
{
    struct watch *const *slots = s->core->watches.slots;
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++) {
        if (!slots[i])
            continue;
        watch_file_put(&s->part, s->core, i);
        end_part(s, PART_WATCH);
    }
    for (uint32_t i = 0; i < INDEX_WATCHES_MAX; i++)
        if (slots[i])
            save_journal(s, i, slots[i]);
}

void draft_make(struct draft *d, const struct core *c, const struct row_files *rows)
{
    struct saver *s = &(struct saver){.core = c, .rows = rows, .draft = d};
    *d = (struct draft){.version = file_version(c), .schema_digest = file_schema_digest(c)};
    save_meta(s);
    save_ids(s);
    save_dicts(s);
    save_sets(s);
    save_columns(s);
    save_metrics(s);
    save_recency(s);
    for (uint32_t i = 0; i < c->n_pairs; i++)
        save_pairs(s, &c->pairs[i]);
    save_watches(s);
    buf_put_u32(&s->part, d->n);
    end_part(s, PART_END);
}

void draft_close(struct draft *d)
{
    for (uint32_t i = 0; i < d->n; i++)
        buf_free(&d->parts[i].bytes);
    (void)mem_resize(&d->mem, d->parts, d->cap * sizeof *d->parts, 0);
}
