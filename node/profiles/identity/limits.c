/* Decides whether identities may be linked. A refusal comes before anything is frozen or claimed,
 * based on what the other profile held a moment ago. */
#include "number_set.h"
#include "aliases.h"

#include <base/hash.h>
#include <cluster/hashed.h>

static uint32_t limit_of(const struct machine *m, name_id ns)
{
    const struct schema_namespace *n = schema_namespace_by_id(m->o.schema, ns);
    return n ? n->limit : UINT32_MAX;
}

/* A profile may be over a limit that was lowered. It still merges with one that has none of the
 * namespace, whichever of the two is older. */
static bool is_over(const struct schema_namespace *ns, uint64_t here, uint64_t there)
{
    return here > 0 && there > 0 && here + there > ns->limit;
}

/* Only a single identity displaces an older one, so the limit still keeps whole people apart. */
static bool displaces(const struct schema_namespace *ns, bool is_single, const struct record *at)
{
    return is_single && newest_applies(ns, at);
}

static bool breaks_limit(const struct machine *m, const struct record *w, const struct record *l)
{
    for (size_t i = 0; i < m->o.schema->n_namespaces; i++) {
        const struct schema_namespace *ns = &m->o.schema->namespaces[i];
        size_t coming = record_count(l, ns->id);
        if (coming > 0 && is_over(ns, record_count(w, ns->id), coming) &&
            !displaces(ns, aliases_is_single(m, l), w) &&
            !displaces(ns, aliases_is_single(m, w), l))
            return true;
    }
    return false;
}

/* --- never-link tags --- */

/* The two sides of a separation differ in the lowest bit. */
static uint64_t side_of(const struct never_link *tag)
{
    return hash_u64(tag->number) << 1 | tag->has_left;
}

static bool binds(const struct never_link *tag, enum mandate mandate)
{
    return mandate < (tag->is_free ? MANDATE_FORCE : MANDATE_OPERATOR);
}

static size_t count_tags(const struct record *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n_ids; i++)
        n += r->ids[i].n_tags;
    return n;
}

static bool has_tags(const struct record *r)
{
    return r->has_more_tags || count_tags(r) > 0;
}

static struct number_set sides_of(struct machine *m, const struct record *r)
{
    struct number_set set = number_set_new(&m->scratch, count_tags(r));
    for (size_t i = 0; i < r->n_ids; i++) {
        for (size_t k = 0; k < r->ids[i].n_tags; k++)
            set.items[set.n++] = side_of(&r->ids[i].tags[k]);
    }
    number_set_seal(&set);
    return set;
}

static bool opposes(const struct record *r, const struct number_set *sides, enum mandate mandate)
{
    for (size_t i = 0; i < r->n_ids; i++) {
        for (size_t k = 0; k < r->ids[i].n_tags; k++) {
            const struct never_link *tag = &r->ids[i].tags[k];
            if (binds(tag, mandate) && number_set_has(sides, side_of(tag) ^ 1))
                return true;
        }
    }
    return false;
}

static bool breaks_never_link(struct machine *m, struct record *w, struct record *l,
                              enum mandate mandate)
{
    if (!has_tags(l) || !has_tags(w))
        return false;
    struct record all_w = w->has_more_tags ? overflow_whole(m, w) : *w;
    struct record all_l = l->has_more_tags ? overflow_whole(m, l) : *l;
    struct number_set sides = sides_of(m, &all_w);
    return opposes(&all_l, &sides, mandate);
}

bool limits_has_both_sides(struct machine *m, const struct record *r)
{
    struct number_set sides = sides_of(m, r);
    return opposes(r, &sides, MANDATE_EVENT);
}

void limits_lift(struct machine *m, struct profile *p)
{
    if (!has_tags(&p->rec))
        return;
    p->rec = overflow_whole(m, &p->rec);
    overflow_dissolve(m, &p->rec);
    struct number_set sides = sides_of(m, &p->rec);
    for (size_t i = 0; i < p->rec.n_ids; i++) {
        struct record_id *id = &p->rec.ids[i];
        size_t kept = 0;
        for (size_t k = 0; k < id->n_tags; k++) {
            if (!number_set_has(&sides, side_of(&id->tags[k]) ^ 1))
                id->tags[kept++] = id->tags[k];
        }
        id->n_tags = kept;
    }
    p->changed = true;
}

enum refusal merge_refusal(struct machine *m, struct record *w, struct record *l,
                           enum mandate mandate)
{
    if (breaks_never_link(m, w, l, mandate))
        return REFUSAL_NEVER_LINK;
    return mandate != MANDATE_FORCE && breaks_limit(m, w, l) ? REFUSAL_LIMIT : REFUSAL_NONE;
}

uint32_t limits_room(const struct machine *m, const struct record *r, name_id ns)
{
    uint64_t n = record_count(r, ns), limit = limit_of(m, ns);
    return n < limit ? (uint32_t)(limit - n) : 0;
}

/* --- between shards --- */

/* An entry of namespace 0 is one side of a separation. ABSORB checks sides beyond this bound. */
enum { HELD_SIDES_MAX = 64 };

static void put_sides(struct buf *out, const struct record *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n_ids; i++) {
        for (size_t k = 0; k < r->ids[i].n_tags && n < HELD_SIDES_MAX; k++, n++) {
            buf_put_u32(out, 0);
            buf_put_u64(out, side_of(&r->ids[i].tags[k]));
        }
    }
}

struct bytes limits_held(struct machine *m, const struct record *r, const struct identity *coming,
                         size_t n_coming, struct arena *arena)
{
    buf_reset(&m->row);
    for (size_t i = 0; i < m->o.schema->n_namespaces; i++) {
        name_id ns = m->o.schema->namespaces[i].id;
        uint32_t n = (uint32_t)record_count(r, ns), more = 0;
        for (size_t k = 0; k < n_coming; k++)
            more += coming[k].ns == ns;
        if (n + more == 0)
            continue;
        buf_put_u32(&m->row, ns);
        buf_put_u32(&m->row, n);
        buf_put_u32(&m->row, more);
    }
    put_sides(&m->row, r);
    return arena_copy(arena, buf_bytes(&m->row));
}

static uint64_t held_of(struct bytes held, name_id ns, uint64_t *coming)
{
    struct reader r = reader_of(held);
    *coming = 0;
    while (reader_left(&r) >= HELD_SIZE) {
        name_id at = reader_u32(&r);
        uint32_t n = reader_u32(&r), more = reader_u32(&r);
        if (at != ns)
            continue;
        *coming = more;
        return n;
    }
    return 0;
}

/* As aliases_is_single, for a profile of `n` identities. */
static bool holds_single(const struct machine *m, struct bytes held, uint64_t n)
{
    uint64_t coming;
    for (size_t i = 0; i < m->o.schema->n_namespaces && n > 1; i++) {
        const struct schema_namespace *ns = &m->o.schema->namespaces[i];
        n -= ns->hash && held_of(held, ns->id, &coming) && held_of(held, ns->hash->of, &coming);
    }
    return n == 1;
}

enum refusal limits_refuse(const struct machine *m, const struct record *r, struct bytes held,
                           enum mandate mandate)
{
    uint64_t items[HELD_SIDES_MAX], coming, n_there = 0;
    struct number_set sides = {.items = items};
    for (struct reader in = reader_of(held); reader_left(&in) >= HELD_SIZE;) {
        name_id ns = reader_u32(&in);
        uint64_t value = reader_u64(&in);
        if (ns != 0)
            n_there += (uint32_t)value;
        else if (sides.n < HELD_SIDES_MAX)
            items[sides.n++] = value;
    }
    number_set_seal(&sides);
    if (opposes(r, &sides, mandate))
        return REFUSAL_NEVER_LINK;
    for (size_t i = 0; i < m->o.schema->n_namespaces && mandate != MANDATE_FORCE; i++) {
        const struct schema_namespace *ns = &m->o.schema->namespaces[i];
        uint64_t here = record_count(r, ns->id), there = held_of(held, ns->id, &coming);
        if (is_over(ns, here, there) && !displaces(ns, holds_single(m, held, n_there), r) &&
            !(ns->keeps_newest && aliases_is_single(m, r)))
            return REFUSAL_LIMIT;
    }
    return REFUSAL_NONE;
}

bool limits_are_tight(const struct machine *m, const struct record *r, struct bytes held)
{
    uint64_t coming;
    for (size_t i = 0; i < m->o.schema->n_namespaces; i++) {
        const struct schema_namespace *ns = &m->o.schema->namespaces[i];
        uint64_t there = held_of(held, ns->id, &coming);
        if (coming > 0 && record_count(r, ns->id) + there + coming > ns->limit)
            return true;
    }
    return false;
}
