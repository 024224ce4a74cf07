/* The graph of a profile, and the preview of a change. Writes nothing. */
#include "consents.h"
#include "coupons.h"
#include "layers.h"
#include "newest.h"
#include "part.h"
#include "person.h"
#include "records.h"
#include "take_back.h"
#include "walk_ins.h"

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
    const struct record other = part_side(m, &p->rec, leaves, !side);
    out.share = walk_ins_share(m, &out.rec, &other);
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
        out.view = facts_joined(m, out.view, part_former_facts(m, layers_whole(m, &f)));
        out.view = facts_joined(m, out.view, newest_without_current(m, p, i));
    }
    return out;
}

/* --- saved segments --- */

/* For each entry of the catalogue. A segment that cannot be evaluated has nobody. */
static const bool *find_segments(struct machine *m, const struct profile *p, msec_t now_ms)
{
    const struct catalogue *cat = m->catalogue;
    bool *is_in = arena_must(&m->scratch, cat->n + 1);
    struct person *person = person_open(m, p, moment_of(m->today, moment_now_of_ms(now_ms)), NULL);
    for (size_t i = 0; i < cat->n; i++) {
        is_in[i] = false;
        if (p->rec.n_ids > 0 && cat->entries[i].code == ERR_OK)
            (void)person_matches(person, segment_expr(cat->entries[i].segment), &is_in[i], NULL);
    }
    person_close(person);
    return is_in;
}

static void shape_segments(struct machine *m, const struct profile people[3], msec_t now_ms,
                           Oneid__V1__Graph *g)
{
    const struct catalogue *cat = m->catalogue;
    const bool *in[3];
    for (size_t k = 0; k < 3; k++)
        in[k] = find_segments(m, &people[k], now_ms);
    g->segments = arena_must(&m->scratch, cat->n * sizeof *g->segments);
    for (size_t i = 0; i < cat->n; i++) {
        Oneid__V1__GraphSegment s = {GENERATED(graph_segment),
                                     .name = binary_of_bytes(segment_name(cat->entries[i].segment)),
                                     .now = in[0][i], .stays = in[1][i], .leaves = in[2][i]};
        if (s.now || s.stays || s.leaves)
            g->segments[g->n_segments++] = keep(m, &s, sizeof s);
    }
}

static bool pack_person(struct machine *m, struct profile *p, ProtobufCBinaryData *out)
{
    struct bytes packed = {0};
    bool ok = p->rec.n_ids == 0 || view_pack(m, p, &m->scratch, &packed);
    *out = binary_of_bytes(packed);
    return ok;
}

static bool shape_preview(struct machine *m, const struct profile *p, const struct command *c,
                          msec_t now_ms, Oneid__V1__Graph *g)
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
    if (c->aspect == ASPECT_FREE) {
        *stays = after_free(m, p, plan.leaves);
    } else if (c->aspect == ASPECT_UNLINK) {
        *stays = side_of(m, p, plan.leaves, false);
        *leaves = side_of(m, p, plan.leaves, true);
        stays->rec.is_walk_in = walk_ins_is_one(m, &stays->rec);
        leaves->rec.is_walk_in = walk_ins_is_one(m, &leaves->rec);
        const struct take_back_test *causes = take_back_before_repair(m, p, 0);
        take_back_foresee(m, stays, causes, &g->lost_gifts, &g->regained_gifts);
        take_back_foresee(m, leaves, causes, &g->lost_gifts, &g->regained_gifts);
        consents_shape_lost(m, p->view, stays->view, leaves->view, g);
        coupons_shape_unlink(m, p->rec.book, &stays->rec, &leaves->rec, g);
        g->closed_orders = records_count_closed(m, p->rec.book, &people[1]);
    } else if (c->aspect == ASPECT_ERASE) {
        g->closed_orders = records_count_closed(m, p->rec.book, NULL);
    }
    shape_segments(m, people, now_ms, g);
    return pack_person(m, stays, &g->stays) &&
           pack_person(m, c->aspect == ASPECT_ERASE ? &people[0] : leaves, &g->leaves);
}

bool preview_pack(struct machine *m, msec_t now_ms, struct profile *p, const struct command *c,
                  struct arena *arena, struct bytes *out)
{
    overflow_fetch_all(m, &p->rec);
    ptrdiff_t asked = c->n_ids > 0 ? record_find(&p->rec, c->ids[0]) : 0;
    Oneid__V1__Graph g = {GENERATED(graph), .asked = asked > 0 ? (uint32_t)asked : 0};
    shape_nodes(m, p, &g);
    shape_edges(m, &p->rec, &g);
    if (c->within.len > 0) /* each tells of another person */
        g.n_separations = 0;
    if (c->aspect != ASPECT_GRAPH && !shape_preview(m, p, c, now_ms, &g))
        return false;
    struct buf packed = {0};
    generated_pack(&g.base, &packed);
    *out = arena_copy(arena, buf_bytes(&packed));
    buf_free(&packed);
    return out->data != NULL;
}
