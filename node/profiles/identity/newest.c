/* `over_limit: newest`: a person keeps the identities that were linked or called current last,
 * by the events' own times. The new one is linked first; the event's commit frees the old one.
 * From rules 26, a stated identity stays the current one whatever is only linked later. */
#include "part.h"
#include "aliases.h"
#include "cells.h"
#include "erase.h"
#include "holdings.h"
#include "layers.h"
#include "marks.h"
#include "newest.h"

#include <base/order.h>
#include <cluster/landline.h>
#include <proto/said.h>

#include <stdlib.h>

/* Each displacement rewrites the record and leaves a pointer in it. Beyond these bounds the limit
 * refuses new identities. */
enum { DISPLACEMENTS_MAX = 1000, TABLE_ENTRIES_MAX = 8192 };

#define UNDATED_MOMENT (INT64_MIN / 2) /* before that of any event */

struct aged {
    msec_t linked;         /* a moment */
    msec_t listed;         /* the arrival of its first undated link, as a moment */
    msec_t stated;         /* when it was last called current; INT64_MIN: never */
    bool is_beyond_orders; /* something but orders and lists has linked it */
    bool is_named;         /* by the current event */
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

static msec_t fact_moment_of(msec_t ms)
{
    return wide_bounded((wide_t)ms * MOMENTS_A_MS);
}

static void renew(struct aged *aged, struct bytes view, struct identity id)
{
    struct facts_mark mark = facts_mark_of(id.value);
    struct fact f;
    if (facts_find(view, FACT_ELEMENT, id.ns, bytes_of(mark.bytes, sizeof mark.bytes), &f)) {
        aged->linked = max_i64(aged->linked, f.ts);
        aged->stated = max_i64(aged->stated, f.ts);
    }
}

static void note_edge(struct aged *aged, const struct evidence *by)
{
    msec_t *first = by->is_undated ? &aged->listed : &aged->linked, at = fact_moment_of(by->ts);
    *first = at < *first ? at : *first;
    aged->is_beyond_orders |= by->shown_by != SHOWN_BY_ORDERS;
}

/* The identities of an undated event pass the other undated ones, except the current one. */
static void lift_named(struct aged *list, size_t n)
{
    for (size_t i = n; i-- > 0;) {
        for (struct aged *a = &list[i];
             a + 1 < &list[n - 1] && a->is_named && !a[1].is_named && a[1].linked <= UNDATED_MOMENT;
             a++) {
            const struct aged other = a[1];
            a[1] = *a;
            *a = other;
        }
    }
}

/* An identity is as old as its earliest dated edge, or as the last event that called it current.
 * One with only undated edges is older than all those, and a later list's is older still. Those
 * of event `c` (may be NULL) are at least as new as the event, if it has a time. Aliases have one
 * age. */
static size_t sort_by_age(struct machine *m, const struct record *r, struct bytes view, name_id ns,
                          const struct command *c, struct aged **out)
{
    struct aged *list = *out = arena_must(&m->scratch, r->n_ids * sizeof *list);
    struct aged *ages = arena_must(&m->scratch, r->n_ids * sizeof *ages); /* at the heads */
    const uint32_t *heads = aliases_heads(m, r);
    size_t n = 0;
    for (size_t i = 0; i < r->n_ids; i++)
        ages[i] = (struct aged){
            .linked = INT64_MAX, .listed = INT64_MAX, .stated = INT64_MIN, .place = SIZE_MAX};
    for (size_t i = 0; i < r->n_edges; i++) {
        const struct record_edge *e = &r->edges[i];
        if (heads[e->a] == heads[e->b])
            continue;
        note_edge(&ages[heads[e->a]], &e->by);
        note_edge(&ages[heads[e->b]], &e->by);
    }
    for (struct aged *a = ages; a < ages + r->n_ids; a++) {
        if (a->linked == INT64_MAX && a->listed != INT64_MAX)
            a->linked = wide_bounded((wide_t)UNDATED_MOMENT - a->listed);
    }
    for (size_t i = 0; c && i < c->n_ids; i++) {
        ptrdiff_t at = record_find(r, c->ids[i]);
        msec_t now = fact_moment_of(c->ts);
        if (at < 0)
            continue;
        struct aged *named = &ages[heads[at]];
        if (!c->is_undated && now > named->linked)
            named->linked = now;
        named->is_named = true;
    }
    for (size_t i = 0; i < r->n_ids; i++) {
        if (r->ids[i].id.ns == ns || heads[i] != i)
            renew(&ages[heads[i]], view, r->ids[i].id);
        if (heads[i] != i)
            renew(&ages[heads[i]], view, r->ids[heads[i]].id);
        if (r->ids[i].id.ns == ns)
            ages[heads[i]].place = i;
    }
    for (size_t i = 0; i < r->n_ids; i++) {
        if (ages[i].place != SIZE_MAX)
            list[n++] = ages[i];
    }
    qsort(list, n, sizeof *list, oldest_first);
    if (c && c->is_undated)
        lift_named(list, n);
    return n;
}

/* --- the current one. `list` is sorted by age. --- */

/* The moment at which a list first had it. INT64_MAX: no list has it. */
static msec_t listed_since(struct bytes view, struct identity id)
{
    const struct facts_mark mark = facts_mark_of(id.value);
    struct said said;
    msec_t since = INT64_MAX;
    for (struct facts_iter it = said_iter_of(view, id.ns); said_next(&it, id.ns, &said);) {
        if ((said.digest & SAID_MARK_BITS) == said_digest_of_mark(mark.bytes))
            since = min_i64(since, said.since);
    }
    return since;
}

/* Had anything but orders linked one of these by then? A list may be older than a registration. */
static bool has_rival(const struct aged *a, const struct aged *end, msec_t moment)
{
    for (; a < end && a->linked <= moment; a++) {
        if (a->is_beyond_orders || a->linked <= UNDATED_MOMENT)
            return true;
    }
    return false;
}

/* The one that was last called current, or else the first that a list had while no newer one was
 * its rival. NULL: all were only linked. */
static const struct aged *find_stated(const struct record *r, struct bytes view,
                                      const struct aged *list, size_t n, msec_t cleared)
{
    const struct aged *best = NULL, *end = list + n;
    msec_t first = INT64_MAX;
    for (const struct aged *a = list; a < end; a++) {
        if (a->stated > INT64_MIN && a->stated >= (best ? best->stated : cleared))
            best = a;
    }
    if (best)
        return best;
    for (const struct aged *a = list; a < end; a++) {
        const msec_t since = listed_since(view, r->ids[a->place].id);
        if (since < first && a->linked >= cleared && !has_rival(a + 1, end, since)) {
            best = a;
            first = since;
        }
    }
    return best;
}

static ptrdiff_t choose(const struct record *r, struct bytes view, const struct aged *list,
                        size_t n, uint32_t rules)
{
    if (n == 0)
        return -1;
    const msec_t cleared = facts_cleared(view, r->ids[list->place].id.ns);
    const struct aged *stated =
        n > 1 && rules >= RULES_ONE_MODEL ? find_stated(r, view, list, n, cleared) : NULL;
    if (stated)
        return (ptrdiff_t)stated->place;
    return list[n - 1].linked >= cleared ? (ptrdiff_t)list[n - 1].place : -1;
}

ptrdiff_t newest_under(struct machine *m, const struct record *r, struct bytes view, name_id ns,
                       uint32_t rules)
{
    struct aged *list;
    size_t n = sort_by_age(m, r, view, ns, NULL, &list);
    if (n > 0 && list[n - 1].linked == INT64_MAX) { /* it is alone, and has no edge */
        list[n - 1].linked = INT64_MIN;
        renew(&list[n - 1], view, r->ids[list[n - 1].place].id);
    }
    return choose(r, view, list, n, rules);
}

ptrdiff_t newest_current(struct machine *m, const struct record *r, struct bytes view, name_id ns)
{
    return newest_under(m, r, view, ns, machine_rules(m));
}

ptrdiff_t newest_mobile(struct machine *m, const struct record *r, struct bytes view, name_id ns)
{
    struct aged *list;
    size_t n = sort_by_age(m, r, view, ns, NULL, &list), mobiles = 0;
    for (size_t i = 0; i < n; i++) {
        if (!landline_is_mainland(r->ids[list[i].place].id.value))
            list[mobiles++] = list[i];
    }
    return choose(r, view, list, mobiles, machine_rules(m));
}

bool newest_is_given_up(struct machine *m, struct profile *p, struct identity id)
{
    const struct schema_namespace *ns = schema_namespace_by_id(m->o.schema, id.ns);
    struct aged *list;
    if (!ns || !ns->keeps_newest)
        return false;
    const struct record all = overflow_whole(m, &p->rec);
    const ptrdiff_t at = record_find(&all, id), current = newest_current(m, &all, p->view, id.ns);
    const size_t n = sort_by_age(m, &all, p->view, id.ns, NULL, &list);
    return current < 0 || (current != at && newest_mobile(m, &all, p->view, id.ns) != at &&
                           find_stated(&all, p->view, list, n, facts_cleared(p->view, id.ns)));
}

struct bytes newest_without_current(struct machine *m, const struct profile *p, size_t at)
{
    const struct schema_namespace *ns = schema_namespace_by_id(m->o.schema, p->rec.ids[at].id.ns);
    struct aged *list;
    if (machine_rules(m) < RULES_ONE_MODEL || !ns || !ns->keeps_newest)
        return bytes_of(NULL, 0);
    const size_t n = sort_by_age(m, &p->rec, p->view, ns->id, NULL, &list);
    if (n < 2 || choose(&p->rec, p->view, list, n, machine_rules(m)) != (ptrdiff_t)at)
        return bytes_of(NULL, 0);
    /* Not the time of the free: a feed may bring her next number with an earlier one. */
    struct fact cleared = {.kind = FACT_ELEMENT,
                           .name = ns->id,
                           .ts = int64_add_saturating(list[n - 1].linked, 1),
                           .type = FACT_NUMBER};
    return facts_built(m, &(struct facts_builder){.items = &cleared, .n = 1});
}

void newest_free(struct machine *m, const struct profile *p, const bool *leaves)
{
    for (size_t i = 0; i < p->rec.n_ids; i++) {
        const struct bytes cleared =
            leaves[i] ? newest_without_current(m, p, i) : bytes_of(NULL, 0);
        struct fragment f;
        if (cleared.len == 0 || !fragment_get(m, p->rec.ids[i].handle, &f))
            continue;
        layers_add(m, &f, 0, cleared);
        fragment_put(m, p->rec.ids[i].handle, &f);
    }
}

/* --- the limit --- */

/* Moves the stated identity to the end, so that no link displaces it. False: there is none. */
static bool lift_stated(struct machine *m, const struct record *r, struct bytes view, name_id ns,
                        struct aged *list, size_t n)
{
    const struct aged *found = machine_rules(m) >= RULES_ONE_MODEL
                                   ? find_stated(r, view, list, n, facts_cleared(view, ns))
                                   : NULL;
    if (!found)
        return false;
    const struct aged stated = *found;
    const size_t at = (size_t)(found - list);
    memmove(&list[at], &list[at + 1], (n - at - 1) * sizeof *list);
    list[n - 1] = stated;
    return true;
}

/* Does the event call an identity current now, or say that none is? */
static bool states(struct machine *m, struct profile *p, const struct command *c, name_id ns)
{
    struct fact f;
    if (machine_rules(m) < RULES_ONE_MODEL)
        return false;
    for (struct facts_iter it = facts_iter_of(cells_date(m, p, c, c->facts));
         facts_next(&it, &f);) {
        if (f.kind == FACT_ELEMENT && f.name == ns && f.ts >= fact_moment_of(c->ts))
            return true;
    }
    return false;
}

/* Is the event a list's row whose identity beats all these, because only orders have them? */
static bool beats_orders(const struct record *r, struct bytes view, const struct command *c,
                         name_id ns, const struct aged *list, size_t n)
{
    struct facts_iter it = said_iter_of(c->facts, ns);
    struct said said;
    return said_next(&it, ns, &said) && facts_cleared(view, ns) <= UNDATED_MOMENT &&
           !find_stated(r, view, list, n, INT64_MIN) && !has_rival(list, list + n, INT64_MAX);
}

uint32_t newest_room(struct machine *m, struct profile *p, const struct command *c,
                     const struct schema_namespace *ns)
{
    struct record all = overflow_whole(m, &p->rec);
    struct aged *list;
    size_t n = sort_by_age(m, &all, p->view, ns->id, c, &list);
    uint32_t room = ns->limit;
    const bool is_stating =
        states(m, p, c, ns->id) || beats_orders(&all, p->view, c, ns->id, list, n);
    const bool is_undated = c->is_undated && !is_stating;
    const bool keeps_last =
        (!is_stating && lift_stated(m, &all, p->view, ns->id, list, n)) || is_undated;
    const msec_t since = is_undated ? UNDATED_MOMENT / MOMENTS_A_MS : c->ts;
    for (size_t i = 0; i < n && room > 0; i++)
        room -=
            list[i].is_named || list[i].linked / MOMENTS_A_MS > since || (keeps_last && i == n - 1);
    return room;
}

/* --- for undos: an import may have taken their places, so its undo links them again --- */

static void remember(struct machine *m, const struct profile *p, struct identity id,
                     struct identity with, enum refusal reason, struct evidence by)
{
    refused_note_for_undo(
        m, &(struct refused_row){.at = m->clock,
                                 .profile = p->id,
                                 .id = id,
                                 .with = with,
                                 .reason = reason,
                                 .message_id = by.message_id,
                                 .source = by.source,
                                 .ts = by.is_undated ? -by.ts : by.ts, /* see add_edge */
                                 .import = by.import});
}

/* If only imports have linked it, it was a person of its own, whose data now lies under `former`.
 * That person gets it back even from a new holder, who has only come of the displacement. */
static void remember_person(struct machine *m, const struct profile *p, const struct record *was,
                            size_t at, struct identity former)
{
    const struct record_id *id = &was->ids[at];
    const uint32_t *heads = aliases_heads(m, was);
    struct evidence by = {.ts = m->clock};
    bool has_dated = false;
    for (const struct record_edge *e = was->edges; e < was->edges + was->n_edges; e++) {
        if ((heads[e->a] == heads[at]) == (heads[e->b] == heads[at]))
            continue;
        if (marks_backs_edge(m, e, 0))
            return;
        by.ts = e->by.ts < by.ts ? e->by.ts : by.ts;
        has_dated |= !e->by.is_undated;
        by.is_undated = !has_dated;
    }
    struct reader marks = reader_of(id->marks);
    do {
        by.import = id->marks.len > 0 ? reader_u32(&marks) : 0;
        remember(m, p, id->id, former, REFUSAL_LIMIT, by);
    } while (marks.ok && reader_left(&marks) > 0);
}

/* If an import has dated an undated link, each gets a row, because either may be undone. */
static void remember_edge(struct machine *m, const struct profile *p, struct identity id,
                          struct identity with, const struct record_edge *e)
{
    struct evidence by = marks_best_evidence(e);
    const bool has_both = by.is_undated && !e->by.is_undated;
    if (by.message_id.len == 0)
        return;
    by.ts = has_both ? by.ts : e->by.ts;
    by.is_undated |= e->by.is_undated;
    remember(m, p, id, with, REFUSAL_FREED, by);
    if (has_both)
        remember(m, p, id, with, REFUSAL_FREED, e->by);
}

/* `was`: the record before they left it for `freed`. */
static void remember_displaced(struct machine *m, struct profile *p, const struct record *was,
                               const bool *leaves, one_id freed)
{
    for (const struct record_edge *e = was->edges; e < was->edges + was->n_edges; e++) {
        if (leaves[e->a] != leaves[e->b])
            remember_edge(m, p, was->ids[leaves[e->a] ? e->a : e->b].id,
                          was->ids[leaves[e->a] ? e->b : e->a].id, e);
    }
    for (size_t i = 0; i < was->n_ids; i++) {
        struct identity former = leaves[i] ? former_of(m, was->ids[i].id, freed) : was->ids[i].id;
        if (leaves[i] && record_find(&p->rec, former) >= 0)
            remember_person(m, p, was, i, former);
    }
}

static one_id displace(struct machine *m, struct profile *p, const bool *leaves)
{
    struct record was = p->rec;
    if (was.imports.len == 0)
        return part_free(m, p, leaves, NULL);
    size_t size = was.n_ids * sizeof *was.ids;
    was.ids = memcpy(arena_must(&m->scratch, size), was.ids, size);
    marks_decide(m, p, DECISION_REFUSED_LINK, 0);
    one_id freed = part_free(m, p, leaves, NULL);
    if (freed != 0)
        remember_displaced(m, p, &was, leaves, freed);
    return freed;
}

/* The receipt of a moved or removed order is displaced, so an undo of the move brings it back. */
static one_id release_receipt(struct machine *m, struct profile *p, const struct command *c)
{
    const ptrdiff_t at = holdings_leaving_receipt(m, p, c);
    struct fragment f;
    if (at < 0 || !fragment_get(m, p->rec.ids[at].handle, &f))
        return 0;
    f.has_link = true; /* it owns versions, so its former identity must stay */
    fragment_put(m, p->rec.ids[at].handle, &f);
    bool *leaves = arena_must_zero(&m->scratch, p->rec.n_ids);
    leaves[at] = true;
    return displace(m, p, leaves);
}

one_id newest_trim(struct machine *m, struct profile *p, const struct command *c)
{
    bool *leaves = NULL, is_over = false;
    const one_id released = release_receipt(m, p, c);
    if (released || c->type == COMMAND_UPDATE) /* an update has not seen its identity in use */
        return released;
    for (size_t i = 0; i < m->o.schema->n_namespaces && p->rec.n_ids > 1; i++) {
        const struct schema_namespace *ns = &m->o.schema->namespaces[i];
        struct aged *list;
        if (!newest_applies(ns, &p->rec) || record_count(&p->rec, ns->id) <= ns->limit)
            continue;
        if (!leaves) {
            p->rec = overflow_whole(m, &p->rec);
            leaves = memset(arena_must(&m->scratch, p->rec.n_ids), 0, p->rec.n_ids);
        }
        size_t n = sort_by_age(m, &p->rec, p->view, ns->id, c, &list), kept = 0;
        (void)lift_stated(m, &p->rec, p->view, ns->id, list, n);
        while (n-- > 0) {
            if (!leaves[list[n].place] && ++kept > ns->limit)
                is_over = leaves[list[n].place] = true;
        }
        aliases_spread(&p->rec, aliases_heads(m, &p->rec), leaves);
    }
    return is_over ? displace(m, p, leaves) : 0;
}
