/* `over_limit: newest`: a person keeps the identities that were linked or called current last,
 * by the events' own times. The new one is linked first; the event's commit frees the old one. */
#include "part.h"

#include <stdlib.h>

/* Each displacement rewrites the record and leaves a pointer in it. Beyond these bounds the limit
 * refuses new identities. */
enum { DISPLACEMENTS_MAX = 1000, TABLE_ENTRIES_MAX = 8192 };

struct aged {
    msec_t linked; /* a moment */
    bool is_named; /* by the current event */
    size_t place;
};

bool newest_applies(const struct schema_namespace *ns, const struct record *r)
{
    return ns->keeps_newest && r->more_moved < DISPLACEMENTS_MAX && r->more.n < TABLE_ENTRIES_MAX;
}

static int oldest_first(const void *a, const void *b)
{
    const struct aged *x = a, *y = b;
    if (x->linked != y->linked)
        return x->linked < y->linked ? -1 : 1;
    if (x->is_named != y->is_named)
        return x->is_named ? 1 : -1;
    return x->place < y->place ? -1 : x->place > y->place;
}

static msec_t moment_of(msec_t ms)
{
    return wide_bounded((wide_t)ms * MOMENTS_A_MS);
}

static void renew(struct aged *aged, struct bytes view, struct identity id)
{
    struct facts_mark mark = facts_mark_of(id.value);
    struct fact f;
    if (facts_find(view, FACT_ELEMENT, id.ns, bytes_of(mark.bytes, sizeof mark.bytes), &f) &&
        f.ts > aged->linked)
        aged->linked = f.ts;
}

/* An identity is as old as its earliest edge, or as the last event that called it current. Those
 * of event `c` (may be NULL) are at least as new as the event. */
static size_t sort_by_age(struct machine *m, const struct record *r, struct bytes view, name_id ns,
                          const struct command *c, struct aged **out)
{
    struct aged *list = *out = arena_must(&m->scratch, r->n_ids * sizeof *list);
    size_t n = 0;
    for (size_t i = 0; i < r->n_ids; i++)
        list[i] = (struct aged){.linked = INT64_MAX, .place = i};
    for (size_t i = 0; i < r->n_edges; i++) {
        const struct record_edge *e = &r->edges[i];
        msec_t at = moment_of(e->by.ts);
        if (at < list[e->a].linked)
            list[e->a].linked = at;
        if (at < list[e->b].linked)
            list[e->b].linked = at;
    }
    for (size_t i = 0; c && i < c->n_ids; i++) {
        ptrdiff_t at = c->ids[i].ns == ns ? record_find(r, c->ids[i]) : -1;
        msec_t now = moment_of(c->ts);
        if (at >= 0)
            list[at] =
                (struct aged){now > list[at].linked ? now : list[at].linked, true, (size_t)at};
    }
    for (size_t i = 0; i < r->n_ids; i++) {
        if (r->ids[i].id.ns != ns)
            continue;
        renew(&list[i], view, r->ids[i].id);
        list[n++] = list[i];
    }
    qsort(list, n, sizeof *list, oldest_first);
    return n;
}

ptrdiff_t newest_current(struct machine *m, const struct record *r, struct bytes view, name_id ns)
{
    struct aged *list;
    size_t n = sort_by_age(m, r, view, ns, NULL, &list);
    if (n == 0)
        return -1;
    struct aged newest = list[n - 1];
    if (newest.linked == INT64_MAX) { /* it is alone, and has no edge */
        newest.linked = INT64_MIN;
        renew(&newest, view, r->ids[newest.place].id);
    }
    return newest.linked >= facts_cleared(view, ns) ? (ptrdiff_t)newest.place : -1;
}

uint32_t newest_room(struct machine *m, struct profile *p, const struct command *c,
                     const struct schema_namespace *ns)
{
    struct record all = overflow_whole(m, &p->rec);
    struct aged *list;
    size_t n = sort_by_age(m, &all, p->view, ns->id, c, &list);
    uint32_t room = ns->limit;
    for (size_t i = 0; i < n && room > 0; i++)
        room -= list[i].is_named || list[i].linked / MOMENTS_A_MS > c->ts;
    return room;
}

one_id newest_trim(struct machine *m, struct profile *p, const struct command *c)
{
    bool *leaves = NULL;
    for (size_t i = 0; i < m->o.schema->n_namespaces && p->rec.n_ids > 1; i++) {
        const struct schema_namespace *ns = &m->o.schema->namespaces[i];
        struct aged *list;
        if (!newest_applies(ns, &p->rec) || record_count(&p->rec, ns->id) <= ns->limit)
            continue;
        if (!leaves) {
            p->rec = overflow_whole(m, &p->rec);
            leaves = memset(arena_must(&m->scratch, p->rec.n_ids), 0, p->rec.n_ids);
        }
        size_t n = sort_by_age(m, &p->rec, p->view, ns->id, c, &list);
        for (size_t k = 0; k + ns->limit < n; k++)
            leaves[list[k].place] = true;
    }
    return leaves ? part_free(m, p, leaves, NULL) : 0;
}
