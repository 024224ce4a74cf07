#include "match.h"
#include "narrow.h"
#include "session.h"

#include <base/hash.h>
#include <segment_index/search.h>

struct finding {
    const struct session *session;
    const struct set *named; /* the members with the term's value; NULL: it has none */
    uint32_t term;
    bool finds_walk_ins;
    struct index_candidates *out;
};

int64_t index_search_number(struct bytes text, int32_t day)
{
    return day * (INT64_C(1) << 32) + (uint32_t)hash64(text);
}

static bool is_wanted(const struct finding *f, uint32_t ordinal)
{
    const struct core *c = &f->session->ix->core;
    uint64_t rows_read = 0;
    bool is_merging =
        ids_is_away(&c->ids, ordinal) && !narrow_excludes(c, ids_member(&c->ids, ordinal));
    return (ids_is_walk_in(&c->ids, ordinal)
                ? f->finds_walk_ins
                : is_merging || bit_get(c->ids.chunks[chunk_of(ordinal)].live, low_of(ordinal))) &&
           (!f->named || set_has(f->named, ordinal)) &&
           (!f->session->within || program_matches_held(f->session->within, ordinal, &rows_read));
}

/* False: there is no room left. */
static bool take(void *finding, uint32_t ordinal)
{
    const struct finding *f = finding;
    struct index_candidates *out = f->out;
    if (!is_wanted(f, ordinal))
        return true;
    const one_id member = ids_member(&f->session->ix->core.ids, ordinal);
    for (size_t i = 0; i < out->n; i++) {
        if (out->items[i].member == member && out->items[i].term == f->term)
            return true;
    }
    out->has_more = out->n == out->cap;
    if (!out->has_more)
        out->items[out->n++] = (struct index_candidate){member, f->term};
    return !out->has_more;
}

static bool take_chunk(struct finding *f, uint32_t chunk)
{
    struct set_view v;
    bool has_room = true;
    set_view_chunk(f->named, chunk, &v);
    for (uint32_t i = 0; v.kind != VIEW_BITMAP && i < v.n && has_room; i++)
        has_room = take(f, chunk << CHUNK_BITS | set_view_at(&v, i));
    for (uint32_t low = 0; v.kind == VIEW_BITMAP && low < CHUNK_SIZE && has_room; low++)
        has_room = !bit_get(v.bitmap, low) || take(f, chunk << CHUNK_BITS | low);
    return has_room;
}

static void find_term(struct finding *f, const struct index_search_term *t)
{
    struct core *c = &f->session->ix->core;
    const struct pairs *pairs = core_pairs(c, t->field);
    const struct trait_index *trait = core_trait(c, t->trait);
    const uint32_t value = trait ? dict_find(&trait->dict, t->value) : DICT_NONE;
    f->out->is_filling |= (pairs && pairs->is_refilling) || (trait && trait->is_refilling);
    f->finds_walk_ins = t->finds_walk_ins;
    f->named = value != DICT_NONE ? &trait->dict.values[value].set : NULL;
    if ((t->field && !pairs) || (t->trait && !f->named))
        return;
    if (pairs) {
        pairs_find(pairs, (uint32_t)index_search_number(t->text, 0), take, f);
        return;
    }
    for (uint32_t chunk = 0; f->named && chunk < c->ids.n_chunks; chunk++) {
        if (!take_chunk(f, chunk))
            return;
    }
}

enum error_code index_search(struct index *ix, const struct index_query *q,
                             const struct index_search_term *terms, size_t n,
                             struct index_candidates *out, struct error *err)
{
    struct session s;
    enum error_code code = session_enter(&s, ix, q, err);
    if (code != ERR_OK)
        return code;
    for (uint32_t i = 0; i < n && !out->has_more; i++)
        find_term(&(struct finding){.session = &s, .term = i, .out = out}, &terms[i]);
    session_close(&s);
    return ERR_OK;
}
