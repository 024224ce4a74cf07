#include "part.h"
#include "undo.h"

#include <stdlib.h>

/* An edge to an identity that joins nobody, such as a device. */
struct attachment {
    bool is_firm;
    msec_t ts;
    size_t edge;
    uint32_t shared;
};

static int by_claim(const void *a, const void *b)
{
    const struct attachment *x = a, *y = b;
    if (x->is_firm != y->is_firm)
        return x->is_firm ? -1 : 1;
    if (x->ts != y->ts)
        return x->ts < y->ts ? -1 : 1;
    return (x->edge > y->edge) - (x->edge < y->edge);
}

/* Two people who were merged wrongly may both have used one device since. It stays with the first.
 * An edge that has held the person together `before` the undo still does: an unlink or an earlier
 * schema has left it so. `groups` and `before` may be NULL. */
static uint32_t *components_of(struct machine *m, const struct record *r, const int32_t *groups,
                               uint32_t *before)
{
    uint32_t *parent = part_singles(m, r->n_ids);
    struct attachment *attachments = arena_must(&m->scratch, r->n_edges * sizeof *attachments);
    bool *is_attached = memset(arena_must(&m->scratch, r->n_ids), 0, r->n_ids);
    size_t n = 0;
    for (size_t i = 0; i < r->n_edges; i++) {
        const struct record_edge *e = &r->edges[i];
        uint32_t shared = part_is_shared(m, &r->ids[e->b]) ? e->b : e->a;
        struct evidence best = marks_best_evidence(e);
        bool is_firm = import_fate(m, best.import) == IMPORT_FIRM;
        if (groups && (groups[e->a] == GROUP_GONE || groups[e->b] == GROUP_GONE))
            continue;
        if (part_is_shared(m, &r->ids[shared]) && e->by.message_id.len > 0 &&
            e->by.mandate != MANDATE_FORCE && best.mandate != MANDATE_FORCE &&
            (!before || part_root(before, e->a) == part_root(before, e->b)))
            attachments[n++] =
                (struct attachment){is_firm, is_firm ? best.ts : e->by.ts, i, shared};
        else
            (void)part_unite(parent, e->a, e->b);
    }
    qsort(attachments, n, sizeof *attachments, by_claim);
    for (const struct attachment *a = attachments; a < attachments + n; a++) {
        if (!is_attached[a->shared])
            (void)part_unite(parent, r->edges[a->edge].a, r->edges[a->edge].b);
        is_attached[a->shared] = true;
    }
    return parent;
}

uint32_t *regroup_before(struct machine *m, const struct record *r)
{
    return components_of(m, r, NULL, NULL);
}

/* The identity whose group keeps the One-ID; -1: none stays. */
static ptrdiff_t find_heir(const struct record *r, const int32_t *groups)
{
    ptrdiff_t first = -1;
    for (size_t i = 0; i < r->n_ids; i++) {
        if (groups[i] == GROUP_GONE)
            continue;
        if (r->ids[i].marks.len == 0 && r->ids[i].id.ns != NAMESPACE_FORMER)
            return (ptrdiff_t)i;
        first = first < 0 ? (ptrdiff_t)i : first;
    }
    return first;
}

size_t regroup(struct machine *m, struct record *r, int32_t *groups, uint32_t *before)
{
    uint32_t *parent = components_of(m, r, groups, before);
    int32_t *of_root = arena_must(&m->scratch, r->n_ids * sizeof *of_root), n = 0;
    ptrdiff_t heir = find_heir(r, groups);
    size_t kept = 0;
    for (size_t i = 0; i < r->n_ids; i++)
        of_root[i] = GROUP_GONE;
    if (heir >= 0)
        of_root[part_root(parent, (uint32_t)heir)] = n++;
    for (uint32_t i = 0; i < r->n_ids; i++) {
        int32_t *group = &of_root[part_root(parent, i)];
        if (groups[i] != GROUP_GONE)
            groups[i] = *group = *group == GROUP_GONE ? n++ : *group;
    }
    for (size_t i = 0; i < r->n_edges; i++) {
        if (groups[r->edges[i].a] != GROUP_GONE && groups[r->edges[i].a] == groups[r->edges[i].b])
            r->edges[kept++] = r->edges[i];
    }
    r->n_edges = kept;
    return (size_t)n;
}
