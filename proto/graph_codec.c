#include "wire.h"

#include <proto/graph.h>

/* --- encoding --- */

static Wire__GraphNode **nodes_of(struct scratch *s, const struct graph_node *from, size_t n)
{
    Wire__GraphNode **to = scratch_array(s, n, sizeof *to);
    Wire__GraphNode *row = scratch_array(s, n, sizeof *row);
    for (size_t i = 0; i < n; i++) {
        to[i] = &row[i];
        wire__graph_node__init(to[i]);
        to[i]->ns = binary_of(from[i].id.ns);
        to[i]->value = binary_of(from[i].id.value);
        to[i]->has_data = from[i].has_data;
        to[i]->is_founder = from[i].is_founder;
        to[i]->leaves = from[i].leaves;
    }
    return to;
}

static Wire__GraphEdge **edges_of(struct scratch *s, const struct graph_edge *from, size_t n)
{
    Wire__GraphEdge **to = scratch_array(s, n, sizeof *to);
    Wire__GraphEdge *row = scratch_array(s, n, sizeof *row);
    for (size_t i = 0; i < n; i++) {
        to[i] = &row[i];
        wire__graph_edge__init(to[i]);
        to[i]->a = from[i].a;
        to[i]->b = from[i].b;
        to[i]->message_id = binary_of(from[i].message_id);
        to[i]->source = binary_of(from[i].source);
        to[i]->ts = from[i].ts;
        to[i]->by_operator = from[i].by_operator;
    }
    return to;
}

static Wire__GraphSeparation **separations_of(struct scratch *s,
                                              const struct graph_separation *from, size_t n)
{
    Wire__GraphSeparation **to = scratch_array(s, n, sizeof *to);
    Wire__GraphSeparation *row = scratch_array(s, n, sizeof *row);
    for (size_t i = 0; i < n; i++) {
        to[i] = &row[i];
        wire__graph_separation__init(to[i]);
        to[i]->node = from[i].node;
        to[i]->number = from[i].number;
        to[i]->has_left = from[i].has_left;
        to[i]->is_free = from[i].is_free;
        to[i]->by = binary_of(from[i].by);
    }
    return to;
}

static Wire__GraphSegment **segments_of(struct scratch *s, const struct graph_segment *from,
                                        size_t n)
{
    Wire__GraphSegment **to = scratch_array(s, n, sizeof *to);
    Wire__GraphSegment *row = scratch_array(s, n, sizeof *row);
    for (size_t i = 0; i < n; i++) {
        to[i] = &row[i];
        wire__graph_segment__init(to[i]);
        to[i]->name = binary_of(from[i].name);
        to[i]->now = from[i].now;
        to[i]->stays = from[i].stays;
        to[i]->leaves = from[i].leaves;
    }
    return to;
}

void graph_encode(const struct graph *g, struct buf *out)
{
    struct scratch s;
    scratch_init(&s);
    Wire__Graph m = WIRE__GRAPH__INIT;
    m.n_nodes = g->n_nodes;
    m.nodes = nodes_of(&s, g->nodes, g->n_nodes);
    m.n_edges = g->n_edges;
    m.edges = edges_of(&s, g->edges, g->n_edges);
    m.n_separations = g->n_separations;
    m.separations = separations_of(&s, g->separations, g->n_separations);
    m.n_segments = g->n_segments;
    m.segments = segments_of(&s, g->segments, g->n_segments);
    m.asked = g->asked;
    m.obstacle = binary_of(g->obstacle);
    m.epoch = g->epoch;
    m.fingerprint = g->fingerprint;
    m.stays = binary_of(g->stays);
    m.leaves = binary_of(g->leaves);
    wire_pack(&m.base, out);
    scratch_close(&s);
}

void receipt_encode(const struct receipt *r, struct buf *out)
{
    Wire__Receipt m = WIRE__RECEIPT__INIT;
    m.at = r->at;
    m.by = binary_of(r->by);
    m.forever = r->forever;
    m.identities = r->identities;
    m.messages = r->messages;
    m.n_marks = r->n_marks;
    m.marks = r->marks;
    wire_pack(&m.base, out);
}

/* --- decoding --- */

static bool take_nodes(struct decoder *d, const Wire__Graph *m, struct graph *g)
{
    g->n_nodes = m->n_nodes;
    g->nodes = decoder_array(d, m->n_nodes + 1, sizeof *g->nodes);
    for (size_t i = 0; g->nodes && i < m->n_nodes; i++) {
        const Wire__GraphNode *from = m->nodes[i];
        g->nodes[i] = (struct graph_node){.id.ns = bytes_of_binary(from->ns),
                                          .id.value = bytes_of_binary(from->value),
                                          .has_data = from->has_data != 0,
                                          .is_founder = from->is_founder != 0,
                                          .leaves = from->leaves != 0};
    }
    return g->nodes != NULL;
}

static bool take_edges(struct decoder *d, const Wire__Graph *m, struct graph *g)
{
    g->n_edges = m->n_edges;
    g->edges = decoder_array(d, m->n_edges + 1, sizeof *g->edges);
    for (size_t i = 0; g->edges && i < m->n_edges; i++) {
        const Wire__GraphEdge *from = m->edges[i];
        if (from->a >= g->n_nodes || from->b >= g->n_nodes)
            return decoder_fail(d, "edge: no such node");
        g->edges[i] = (struct graph_edge){.a = from->a,
                                          .b = from->b,
                                          .message_id = bytes_of_binary(from->message_id),
                                          .source = bytes_of_binary(from->source),
                                          .ts = from->ts,
                                          .by_operator = from->by_operator != 0};
    }
    return g->edges != NULL;
}

static bool take_separations(struct decoder *d, const Wire__Graph *m, struct graph *g)
{
    g->n_separations = m->n_separations;
    g->separations = decoder_array(d, m->n_separations + 1, sizeof *g->separations);
    for (size_t i = 0; g->separations && i < m->n_separations; i++) {
        const Wire__GraphSeparation *from = m->separations[i];
        if (from->node >= g->n_nodes)
            return decoder_fail(d, "separation: no such node");
        g->separations[i] = (struct graph_separation){.node = from->node,
                                                      .number = from->number,
                                                      .has_left = from->has_left != 0,
                                                      .is_free = from->is_free != 0,
                                                      .by = bytes_of_binary(from->by)};
    }
    return g->separations != NULL;
}

static bool take_segments(struct decoder *d, const Wire__Graph *m, struct graph *g)
{
    g->n_segments = m->n_segments;
    g->segments = decoder_array(d, m->n_segments + 1, sizeof *g->segments);
    for (size_t i = 0; g->segments && i < m->n_segments; i++) {
        const Wire__GraphSegment *from = m->segments[i];
        g->segments[i] = (struct graph_segment){.name = bytes_of_binary(from->name),
                                                .now = from->now != 0,
                                                .stays = from->stays != 0,
                                                .leaves = from->leaves != 0};
    }
    return g->segments != NULL;
}

enum error_code graph_decode(struct bytes in, struct arena *arena, struct graph *out,
                             struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "graph", .whole = true};
    const Wire__Graph *m = (const Wire__Graph *)wire_unpack(&d, in, &wire__graph__descriptor);
    *out = (struct graph){0};
    if (!m)
        return d.code;
    *out = (struct graph){.asked = m->asked,
                          .obstacle = bytes_of_binary(m->obstacle),
                          .epoch = m->epoch,
                          .fingerprint = m->fingerprint,
                          .stays = bytes_of_binary(m->stays),
                          .leaves = bytes_of_binary(m->leaves)};
    if (m->asked >= m->n_nodes)
        (void)decoder_fail(&d, "asked: no such node");
    else
        (void)(take_nodes(&d, m, out) && take_edges(&d, m, out) && take_separations(&d, m, out) &&
               take_segments(&d, m, out));
    return d.code;
}

enum error_code receipt_decode(struct bytes in, struct arena *arena, struct receipt *out,
                               struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "receipt", .whole = true};
    const Wire__Receipt *m = (const Wire__Receipt *)wire_unpack(&d, in, &wire__receipt__descriptor);
    *out = (struct receipt){0};
    if (!m)
        return d.code;
    *out = (struct receipt){.at = m->at,
                            .by = bytes_of_binary(m->by),
                            .forever = m->forever != 0,
                            .identities = m->identities,
                            .messages = m->messages};
    (void)wire_take_ids(&d, m->marks, m->n_marks, &out->marks, &out->n_marks);
    return d.code;
}
