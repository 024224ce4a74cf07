/* The graph of a profile, and the preview of a change. Writes nothing. */
#include "part.h"
#include "records.h"

#include <proto/graph.h>

static void *keep(struct machine *m, const void *part, size_t size)
{
    return memcpy(arena_must(&m->scratch, size), part, size);
}

static void shape_nodes(struct machine *m, const struct profile *p, Oneid__V1__Graph *g)
{
    const struct record *r = &p->rec;
    size_t n_tags = 0;
    for (size_t i = 0; i < r->n_ids; i++)
        n_tags += r->ids[i].n_tags;
    g->nodes = arena_must(&m->scratch, r->n_ids * sizeof *g->nodes);
    g->separations = arena_must(&m->scratch, n_tags * sizeof *g->separations);
    for (uint32_t i = 0; i < r->n_ids; i++) {
        const struct record_id *id = &r->ids[i];
        Oneid__V1__GraphNode node = {
            GENERATED(graph_node),
            .ns = binary_of_bytes(bytes_of_str(view_namespace(m, id->id.ns))),
            .value = binary_of_bytes(id->id.value), .has_data = part_has_data(m, id),
            .is_founder = i == 0 && slot_of_identity(id->id) == slot_of_one_id(p->id)};
        g->nodes[g->n_nodes++] = keep(m, &node, sizeof node);
        for (size_t k = 0; k < id->n_tags; k++) {
            const struct never_link *t = &id->tags[k];
            Oneid__V1__GraphSeparation side = {
                GENERATED(graph_separation), .node = i,
                .number = t->number,         .has_left = t->has_left,
                .is_free = t->is_free,       .by = binary_of_bytes(t->by)};
            g->separations[g->n_separations++] = keep(m, &side, sizeof side);
        }
    }
}

static void shape_edges(struct machine *m, const struct record *r, Oneid__V1__Graph *g)
{
    g->edges = arena_must(&m->scratch, r->n_edges * sizeof *g->edges);
    for (size_t i = 0; i < r->n_edges; i++) {
        const struct record_edge *e = &r->edges[i];
        Oneid__V1__GraphEdge edge = {GENERATED(graph_edge),
                                     .a = e->a,
                                     .b = e->b,
                                     .message_id = binary_of_bytes(e->by.message_id),
                                     .source = binary_of_bytes(e->by.source),
                                     .ts = e->by.ts,
                                     .by_operator = e->by.mandate != MANDATE_EVENT};
        g->edges[g->n_edges++] = keep(m, &edge, sizeof edge);
    }
}

/* --- the people afterwards; one without identities does not exist --- */

static struct profile side_of(struct machine *m, const struct profile *p, const bool *leaves,
                              bool side)
{
    struct profile out = {.id = p->id, .rec = part_side(m, &p->rec, leaves, side)};
    out.view = profile_fold(m, &out.rec);
    records_preview(m, p->rec.book, &out);
    return out;
}

static struct profile after_free(struct machine *m, const struct profile *p, const bool *leaves)
{
    struct profile out = {.id = p->id, .rec = part_side(m, &p->rec, leaves, false)};
    out.rec.book = p->rec.book;
    out.view = profile_fold(m, &out.rec);
    for (size_t i = 0; i < p->rec.n_ids; i++) {
        struct record_id former = {.id.ns = NAMESPACE_FORMER, .handle = p->rec.ids[i].handle};
        struct fragment f;
        if (!leaves[i] || !fragment_get(m, former.handle, &f))
            continue;
        record_add_id(&out.rec, &m->scratch, &former);
        out.view = facts_joined(m, out.view, part_former_facts(m, f.facts));
    }
    return out;
}

/* --- saved segments: evaluated on an index of this one member --- */

static void on_index_op(void *ctx, const struct index_op *op)
{
    index_apply(ctx, op);
}

static void fill_index(struct machine *m, struct profile *p, struct index *ix)
{
    struct machine_options was = m->o;
    m->o.emit = on_index_op;
    m->o.emit_ctx = ix;
    if (p->rec.n_ids > 0)
        emit_profile(m, p);
    m->o = was;
    (void)index_publish(ix);
}

/* NULL: no memory. */
static struct index_answer *ask_segments(struct machine *m, struct profile *p,
                                         const struct index_query *queries, size_t n)
{
    struct index_answer *answers = arena_must(&m->scratch, n * sizeof *answers);
    struct index *ix = index_new(m->o.schema);
    struct error err;
    if (!ix)
        return NULL;
    index_set_today(ix, m->today);
    fill_index(m, p, ix);
    enum error_code rc = index_count_many(ix, queries, n, answers, &err);
    index_free(ix);
    return rc == ERR_OK ? answers : NULL;
}

static bool is_in(const struct index_answer *a)
{
    return a->err.code == ERR_OK && a->count.members > 0;
}

static bool shape_segments(struct machine *m, struct profile people[3], Oneid__V1__Graph *g)
{
    struct catalogue *cat = m->catalogue;
    struct index_query *queries = arena_must(&m->scratch, cat->n * sizeof *queries);
    struct bytes *names = arena_must(&m->scratch, cat->n * sizeof *names);
    const struct index_answer *in[3] = {NULL};
    size_t n = 0;
    g->segments = arena_must(&m->scratch, cat->n * sizeof *g->segments);
    for (size_t i = 0; i < cat->n; i++) {
        if (cat->entries[i].code != ERR_OK)
            continue;
        names[n] = segment_name(cat->entries[i].segment);
        queries[n++] = (struct index_query){.expr = segment_expr(cat->entries[i].segment),
                                            .today = m->today,
                                            .segment = catalogue_expr,
                                            .segment_ctx = cat};
    }
    for (size_t k = 0; k < 3 && n > 0; k++) {
        in[k] = ask_segments(m, &people[k], queries, n);
        if (!in[k])
            return false;
    }
    for (size_t i = 0; i < n; i++) {
        Oneid__V1__GraphSegment s = {GENERATED(graph_segment), .name = binary_of_bytes(names[i]),
                                     .now = is_in(&in[0][i]), .stays = is_in(&in[1][i]),
                                     .leaves = is_in(&in[2][i])};
        if (s.now || s.stays || s.leaves)
            g->segments[g->n_segments++] = keep(m, &s, sizeof s);
    }
    return true;
}

static bool pack_person(struct machine *m, struct profile *p, ProtobufCBinaryData *out)
{
    struct bytes packed = {0};
    bool ok = p->rec.n_ids == 0 || view_pack(m, p, &m->scratch, &packed);
    *out = binary_of_bytes(packed);
    return ok;
}

static bool shape_preview(struct machine *m, const struct profile *p, const struct command *c,
                          Oneid__V1__Graph *g)
{
    struct parting plan = part_plan(m, &p->rec, c->aspect, c);
    struct profile people[3] = {*p}, *stays = &people[1], *leaves = &people[2];
    g->obstacle = binary_of_bytes(bytes_of_str(plan.obstacle));
    if (plan.obstacle)
        return true;
    g->epoch = p->rec.epoch;
    g->fingerprint = plan.fingerprint;
    for (size_t i = 0; i < g->n_nodes; i++)
        g->nodes[i]->leaves = plan.leaves[i];
    if (c->aspect == ASPECT_ERASE)
        return pack_person(m, &people[0], &g->leaves) && shape_segments(m, people, g);
    if (c->aspect == ASPECT_FREE) {
        *stays = after_free(m, p, plan.leaves);
    } else {
        *stays = side_of(m, p, plan.leaves, false);
        *leaves = side_of(m, p, plan.leaves, true);
    }
    return pack_person(m, stays, &g->stays) && pack_person(m, leaves, &g->leaves) &&
           shape_segments(m, people, g);
}

bool preview_pack(struct machine *m, struct profile *p, const struct command *c,
                  struct arena *arena, struct bytes *out)
{
    overflow_fetch_all(m, &p->rec);
    ptrdiff_t asked = c->n_ids > 0 ? record_find(&p->rec, c->ids[0]) : 0;
    Oneid__V1__Graph g = {GENERATED(graph), .asked = asked > 0 ? (uint32_t)asked : 0};
    shape_nodes(m, p, &g);
    shape_edges(m, &p->rec, &g);
    if (c->aspect != ASPECT_GRAPH && !shape_preview(m, p, c, &g))
        return false;
    struct buf packed = {0};
    generated_pack(&g.base, &packed);
    *out = arena_copy(arena, buf_bytes(&packed));
    buf_free(&packed);
    return out->data != NULL;
}
