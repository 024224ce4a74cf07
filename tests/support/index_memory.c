#include "index_internal.h"
#include "index_probes.h"

/* Breaks down the bytes that struct mem counts by walking the whole index. */

static uint64_t bytes_of_set(const struct set *s)
{
    if (s->kind == SET_FEW)
        return 0;
    if (s->kind == SET_VECTOR)
        return s->cap * sizeof(uint32_t);
    uint64_t bytes = s->cap * sizeof(struct container);
    for (uint32_t i = 0; i < s->cap; i++) {
        const struct container *c = &s->u.chunks[i];
        bytes += c->kind == CONTAINER_BITMAP ? CHUNK_BYTES : c->cap * sizeof(uint16_t);
    }
    return bytes;
}

static void add_dict(const struct dict *d, struct index_memory *out)
{
    out->dictionaries += d->cap * sizeof *d->values + d->n_slots * sizeof *d->slots;
    for (uint32_t id = 0; id < d->n; id++) {
        if (!d->values[id].text)
            continue;
        out->dictionaries += d->values[id].len ? d->values[id].len : 1;
        out->sets += bytes_of_set(&d->values[id].set);
    }
}

static void add_column(const struct column *c, struct index_memory *out)
{
    out->columns += c->n_chunks * sizeof *c->chunks;
    for (uint32_t i = 0; i < c->n_chunks; i++)
        out->columns += (c->chunks[i].exists ? CHUNK_BYTES : 0) +
                        (uint64_t)c->chunks[i].cap * c->chunks[i].width;
}

static void add_metric(const struct metric *x, struct index_memory *out)
{
    out->events += x->n_chunks * sizeof *x->chunks;
    out->events += combos_bytes(&x->combos[METRIC_OWN]) + combos_bytes(&x->combos[METRIC_CARRIED]);
    for (uint32_t i = 0; i < x->n_chunks; i++) {
        const struct metric_chunk *c = &x->chunks[i];
        out->events += c->cap * sizeof *c->blocks;
        out->events += c->n_totals * sizeof *c->totals;
        for (uint32_t k = 0; k < c->n_totals; k++)
            out->totals += metric_block_bytes(&c->totals[k].rows, c->totals[k].rows.cap);
        for (uint32_t k = 0; k < c->n_partitions; k++)
            out->events += sizeof *c->partitions + (c->partitions[k].gone ? CHUNK_BYTES : 0) +
                           (c->partitions[k].gone_since_seal ? CHUNK_BYTES : 0);
        for (uint32_t k = 0; k < c->n; k++)
            *(c->blocks[k].is_mapped ? &out->mapped : &out->events) +=
                metric_block_bytes(&c->blocks[k], c->blocks[k].cap);
    }
    for (uint32_t i = 0; i < x->n_enums; i++)
        out->dictionaries += dict_packed_bytes(&x->values[i]);
}

static void add_ids(const struct ids *ids, struct index_memory *out)
{
    out->ids += ids->n_chunks * sizeof *ids->chunks;
    for (uint32_t i = 0; i < ids->n_chunks; i++) {
        const struct ids_chunk *c = &ids->chunks[i];
        out->ids += c->cap * sizeof *c->members + CHUNK_BYTES + (c->dead ? CHUNK_BYTES : 0);
    }
    for (uint32_t i = 0; i < IDS_TABLES; i++)
        out->ids += (uint64_t)ids->tables[i].cap * IDS_SLOT_BYTES;
}

void index_get_memory(const struct index *ix, struct index_memory *out)
{
    const struct core *c = &ix->core;
    *out = (struct index_memory){.pending = ix->pending.bytes.cap + ix->recent.list.bytes.cap};
    add_ids(&c->ids, out);
    add_dict(&c->tags, out);
    add_dict(&c->channels, out);
    for (uint32_t i = 0; i < c->n_seen; i++)
        out->columns += sizeof *c->seen + recency_bytes(&c->seen[i]);
    for (size_t i = 0; i < c->schema->n_namespaces; i++) {
        out->sets += bytes_of_set(&c->namespaces[i]);
        add_column(&c->id_digests[i], out);
    }
    for (size_t i = 0; i < c->schema->n_consents; i++)
        out->sets += bytes_of_set(&c->consents[i].members);
    for (size_t i = 0; i < core_n_traits(c); i++) {
        add_dict(&c->traits[i].dict, out);
        add_column(&c->traits[i].column, out);
        add_metric(&c->traits[i].lots, out);
        add_metric(&c->traits[i].pending, out);
    }
    for (size_t i = 0; i < c->schema->n_events; i++) {
        for (uint32_t k = 0; k < EVENT_COLUMNS; k++)
            add_column(event_column(&c->events[i], k), out);
        add_metric(&c->events[i].metric, out);
    }
    for (uint32_t i = 0; i < c->n_pairs; i++)
        out->search += pairs_bytes(&c->pairs[i]);
    out->kept = kept_bytes(c) + remembered_bytes(c->remembered);
}
