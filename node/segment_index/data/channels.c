#include "session.h"

#include <base/hash.h>
#include <base/order.h>
#include <segment_index/channels.h>

#include <stdlib.h>

static bool is_any_alive(const struct set_view *v, const uint64_t *dead)
{
    if (!dead)
        return v->n > 0;
    for (uint32_t w = 0; v->kind == VIEW_BITMAP && w < CHUNK_WORDS; w++) {
        if (v->bitmap[w] & ~dead[w])
            return true;
    }
    for (uint32_t i = 0; v->kind != VIEW_BITMAP && i < v->n; i++) {
        if (!bit_get(dead, set_view_at(v, i)))
            return true;
    }
    return false;
}

/* A set keeps an erased member until its chunk is cleaned. */
static bool has_live_member(const struct core *c, const struct set *s)
{
    for (uint32_t chunk = 0; chunk < c->ids.n_chunks; chunk++) {
        struct set_view v;
        set_view_chunk(s, chunk, &v);
        if (v.kind != VIEW_EMPTY && is_any_alive(&v, c->ids.chunks[chunk].dead))
            return true;
    }
    return false;
}

enum error_code index_name_channels(struct index *ix, const struct index_query *q,
                                    const uint64_t *hashes, size_t n, struct arena *arena,
                                    struct bytes *names, struct error *err)
{
    struct session s;
    enum error_code rc = session_enter(&s, ix, q, err);
    if (rc != ERR_OK)
        return rc;
    const struct dict *d = &ix->core.channels;
    for (uint32_t id = 0; id < d->n && rc == ERR_OK; id++) {
        if (!d->values[id].text)
            continue;
        uint64_t hash = hash64(dict_text(d, id));
        const uint64_t *wanted = bsearch(&hash, hashes, n, sizeof hash, order_u64);
        if (!wanted || !has_live_member(&ix->core, &d->values[id].set))
            continue;
        names[wanted - hashes] = arena_copy(arena, dict_text(d, id));
        if (names[wanted - hashes].len != d->values[id].len)
            rc = error_set(err, ERR_NOMEM, "no memory left for the answer");
    }
    session_close(&s);
    return rc;
}

bool index_knows_key(struct index *ix, const struct index_query *q,
                     const struct schema_table *table, struct bytes key)
{
    const struct index_query plain = {
        .schema = q->schema, .deadline_mono_ms = q->deadline_mono_ms, .cancelled = q->cancelled};
    const struct core *c = &ix->core;
    struct session s;
    struct error unheard;
    bool knows = false;
    if (session_enter(&s, ix, &plain, &unheard) != ERR_OK)
        return true;
    for (const struct trait_index *t = c->traits; t < c->traits + c->schema->n_traits; t++)
        knows |= t->schema->table == table && dict_find(&t->dict, key) != DICT_NONE;
    for (const struct event_index *e = c->events; e < c->events + c->schema->n_events; e++) {
        for (size_t i = 0; i < e->schema->n_fields; i++)
            knows |= e->schema->fields[i].table == table &&
                     dict_find(&e->metric.values[e->metric.enum_of[i]], key) != DICT_NONE;
    }
    session_close(&s);
    return knows;
}
