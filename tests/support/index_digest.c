#include "index_internal.h"
#include "index_probes.h"

#include <base/hash.h>

/* The digest is a sum of hashes of (member, name, value), so order does not matter. Metric hashes
 * are weighted by their counts and sums, so the split into rows does not matter either. A single
 * event of the history is hashed with its second and its numbers. */

static uint64_t mix(uint64_t a, uint64_t b)
{
    return hash_u64(a * UINT64_C(0x9E3779B97F4A7C15) + b);
}

/* Or a walk-in, which reports see. */
static bool is_live(const struct core *c, uint32_t ordinal)
{
    return bit_get(c->ids.chunks[chunk_of(ordinal)].live, low_of(ordinal)) ||
           (ids_is_walk_in(&c->ids, ordinal) && !ids_is_away(&c->ids, ordinal));
}

static uint64_t digest_member(const struct core *c, uint32_t ordinal, uint64_t fact)
{
    return is_live(c, ordinal) ? mix(fact, ids_member(&c->ids, ordinal)) : 0;
}

static uint64_t digest_view(const struct core *c, uint32_t chunk, const struct set_view *v,
                            uint64_t fact)
{
    uint64_t sum = 0;
    uint32_t base = chunk << CHUNK_BITS;
    if (v->kind != VIEW_BITMAP) {
        for (uint32_t i = 0; i < v->n; i++)
            sum += digest_member(c, base | set_view_at(v, i), fact);
        return sum;
    }
    for (uint32_t low = 0; low < CHUNK_SIZE; low++)
        if (bit_get(v->bitmap, low))
            sum += digest_member(c, base | low, fact);
    return sum;
}

static uint64_t digest_set(const struct core *c, const struct set *s, uint64_t fact)
{
    uint64_t sum = 0;
    for (uint32_t chunk = 0; chunk < c->ids.n_chunks; chunk++) {
        struct set_view v;
        set_view_chunk(s, chunk, &v);
        sum += digest_view(c, chunk, &v, fact);
    }
    return sum;
}

static uint64_t digest_dict(const struct core *c, const struct dict *d, uint64_t family)
{
    uint64_t sum = 0;
    for (uint32_t id = 0; id < d->n; id++)
        if (d->values[id].text)
            sum += digest_set(c, &d->values[id].set, hash64_seed(dict_text(d, id), family));
    return sum;
}

static uint64_t digest_seen(const struct core *c, uint32_t channel)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < c->seen[channel].n; i++) {
        const struct recency_chunk *chunk = &c->seen[channel].chunks[i];
        uint64_t name = hash64(dict_text(&c->channels, channel));
        struct recency_pair p;
        for (uint32_t at = 0; recency_next(chunk, &at, &p);)
            sum += digest_member(c, chunk->number << CHUNK_BITS | p.low, mix(name, p.day));
    }
    return sum;
}

/* `texts`: the column holds numbers of its values; NULL: plain numbers. */
static uint64_t digest_column(const struct core *c, const struct column *column,
                              const struct dict *texts, uint64_t family)
{
    uint64_t sum = 0;
    for (uint32_t ordinal = 0; ordinal < c->ids.next; ordinal++) {
        int64_t v;
        if (!is_live(c, ordinal) || !column_get(column, ordinal, &v))
            continue;
        uint64_t value = texts ? hash64(dict_text(texts, (uint32_t)v)) : (uint64_t)v;
        sum += mix(mix(family, value), ids_member(&c->ids, ordinal));
    }
    return sum;
}

static uint64_t digest_combo(const struct metric *x, const uint32_t *combos)
{
    uint64_t h = 1;
    for (uint32_t i = 0; i < x->n_enums; i++) {
        uint32_t value = metric_value_of(x, combos, i);
        h = mix(h, value ? hash64(dict_text(&x->values[i], value - 1)) : 2);
    }
    return h;
}

static uint64_t digest_block(const struct core *c, const struct metric *x, uint32_t chunk,
                             const struct metric_block *b, uint64_t family)
{
    uint64_t sum = 0, day = mix(family, (uint64_t)(int64_t)b->day);
    int64_t single_from = (int64_t)x->kept_from + x->event->keep_days - x->event->history_days;
    for (uint32_t i = 0; i < b->n; i++) {
        struct metric_row row = {0};
        metric_block_row(b, i, &row);
        uint32_t ordinal = chunk << CHUNK_BITS | row.low;
        if (!is_live(c, ordinal) || metric_is_gone(b, row.low))
            continue;
        uint64_t h = mix(mix(day, digest_combo(x, row.combos)), ids_member(&c->ids, ordinal));
        if (row.detail != 0 && b->day >= single_from) {
            h = mix(h, row.detail);
            for (uint32_t k = 0; k < x->n_sums; k++)
                h = mix(h, (uint64_t)metric_number_at(b, k, i));
        }
        sum += h * (uint64_t)(int64_t)row.count;
        for (uint32_t k = 0; k < x->n_sums; k++)
            sum += mix(h, k) * (uint64_t)row.sums[k];
    }
    return sum;
}

static uint64_t digest_metric(const struct core *c, const struct metric *x, uint64_t family)
{
    uint64_t sum = 0;
    for (uint32_t chunk = 0; chunk < x->n_chunks; chunk++)
        for (uint32_t i = 0; i < x->chunks[chunk].n; i++)
            sum += digest_block(c, x, chunk, &x->chunks[chunk].blocks[i], family);
    return sum;
}

/* Only of a namespace: an event's pairs outlive their records by some days. */
static uint64_t digest_pairs(const struct core *c, const struct pairs *p)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; p->history_days == 0 && i < p->n_buckets; i++) {
        for (uint32_t k = 0; k < p->buckets[i].n; k++) {
            const struct pair *at = &p->buckets[i].items[k];
            sum += digest_member(c, (i / PAIRS_BUCKETS) << CHUNK_BITS | at->low,
                                 mix(mix(p->field, i % PAIRS_BUCKETS), at->hash_low));
        }
    }
    return sum;
}

static uint64_t digest_core(const struct core *c)
{
    const struct schema *s = c->schema;
    uint64_t sum = digest_dict(c, &c->tags, 1) + digest_dict(c, &c->channels, 2);
    for (uint32_t i = 0; i < c->n_seen; i++)
        sum += digest_seen(c, i);
    for (uint32_t i = 0; i < c->n_pairs; i++)
        sum += digest_pairs(c, &c->pairs[i]);
    for (uint32_t ordinal = 0; ordinal < c->ids.next; ordinal++)
        if (is_live(c, ordinal))
            sum += mix(ids_is_walk_in(&c->ids, ordinal) ? 24 : 3, ids_member(&c->ids, ordinal));
    for (size_t i = 0; i < s->n_namespaces; i++) {
        sum += digest_set(c, &c->namespaces[i], mix(4, s->namespaces[i].id));
        sum += digest_column(c, &c->id_digests[i], NULL, mix(22, s->namespaces[i].id));
    }
    for (size_t i = 0; i < s->n_consents; i++)
        sum += digest_set(c, &c->consents[i].members, mix(23, s->consents[i].id));
    for (size_t i = 0; i < core_n_traits(c); i++) {
        const struct trait_index *t = &c->traits[i];
        const struct dict *texts = trait_is_single_text(t->schema->type) ? &t->dict : NULL;
        sum += digest_dict(c, &t->dict, mix(5, t->schema->id));
        sum += digest_column(c, &t->column, texts, mix(6, t->schema->id));
        sum += digest_metric(c, &t->lots, mix(20, t->schema->id));
        sum += digest_metric(c, &t->pending, mix(21, t->schema->id));
    }
    for (size_t i = 0; i < s->n_events; i++) {
        struct event_index *e = &c->events[i];
        sum += digest_column(c, &e->last, NULL, mix(7, e->schema->id));
        sum += digest_metric(c, &e->metric, mix(8, e->schema->id));
        sum += digest_column(c, &e->first, NULL, mix(9, e->schema->id));
        for (uint32_t k = 2; k < EVENT_COLUMNS; k++)
            sum += digest_column(c, event_column(e, k), NULL, mix(30 + k, e->schema->id));
    }
    return sum;
}

uint64_t index_digest(struct index *ix)
{
    if (gate_read(&ix->gate, 0, NULL) != ERR_OK)
        return 0;
    uint64_t digest = digest_core(&ix->core);
    gate_read_end(&ix->gate);
    return digest;
}
