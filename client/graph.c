/* Graphs, previews and receipts as the application sees them, and the answer to "why". */
#include "builder.h"
#include "parts.h"

#include <oneid/people.h>
#include <proto/graph.h>

static const struct oneid_graph *graph_of(struct builder *b, const struct graph *g)
{
    struct oneid_graph *to = builder_array(b, 1, sizeof *to);
    struct oneid_graph_node *nodes = builder_array(b, g->n_nodes, sizeof *nodes);
    struct oneid_edge *edges = builder_array(b, g->n_edges, sizeof *edges);
    struct oneid_separation *sides = builder_array(b, g->n_separations, sizeof *sides);
    if (b->failed)
        return NULL;
    for (size_t i = 0; i < g->n_nodes; i++) {
        const struct graph_node *n = &g->nodes[i];
        struct oneid_identity id = {builder_str(b, n->id.ns).data, builder_str(b, n->id.value)};
        nodes[i] = (struct oneid_graph_node){id, n->has_data, n->is_founder, n->leaves};
    }
    for (size_t i = 0; i < g->n_edges; i++) {
        const struct graph_edge *e = &g->edges[i];
        edges[i] = (struct oneid_edge){.a = e->a,
                                       .b = e->b,
                                       .message_id = builder_str(b, e->message_id),
                                       .source = builder_str(b, e->source),
                                       .ts_ms = e->ts,
                                       .by_operator = e->by_operator};
    }
    for (size_t i = 0; i < g->n_separations; i++) {
        const struct graph_separation *s = &g->separations[i];
        sides[i] =
            (struct oneid_separation){.node = s->node,
                                      .number = s->number,
                                      .at_ms = ONE_ID_EPOCH_MS + (int64_t)one_id_lamport(s->number),
                                      .has_left = s->has_left,
                                      .is_free = s->is_free,
                                      .by = builder_str(b, s->by)};
    }
    *to = (struct oneid_graph){nodes, g->n_nodes,       edges,   g->n_edges,
                               sides, g->n_separations, g->asked};
    return to;
}

static enum error_code add_preview(struct builder *b, const struct graph *g,
                                   struct oneid_result *out)
{
    struct oneid_preview *to = builder_array(b, 1, sizeof *to);
    struct oneid_segment_change *segments = builder_array(b, g->n_segments, sizeof *segments);
    struct oneid_profile *stays, *leaves;
    enum error_code rc = builder_profile(b, g->stays, &stays);
    if (rc == ERR_OK)
        rc = builder_profile(b, g->leaves, &leaves);
    if (rc != ERR_OK || b->failed)
        return rc;
    for (size_t i = 0; i < g->n_segments; i++) {
        const struct graph_segment *s = &g->segments[i];
        segments[i] =
            (struct oneid_segment_change){builder_str(b, s->name), s->now, s->stays, s->leaves};
    }
    if (stays && leaves)
        leaves->one_id = 0;
    *to = (struct oneid_preview){.stays = stays,
                                 .leaves = leaves,
                                 .segments = segments,
                                 .n_segments = g->n_segments,
                                 .one_id = out->one_id,
                                 .fingerprint = g->fingerprint,
                                 .epoch = g->epoch};
    out->preview = to;
    return ERR_OK;
}

enum error_code builder_graph(struct builder *b, const struct response *r, struct oneid_result *out)
{
    struct graph g;
    struct error err;
    enum error_code rc = graph_decode(r->view, b->arena, &g, &err);
    if (rc != ERR_OK)
        return rc;
    out->graph = graph_of(b, &g);
    if (g.obstacle.len == 0)
        return r->aspect == ASPECT_GRAPH ? ERR_OK : add_preview(b, &g, out);
    out->code = ONEID_ERR_CONFLICT;
    out->text = builder_str(b, g.obstacle).data;
    return ERR_OK;
}

enum error_code builder_receipt(struct builder *b, const struct response *r,
                                struct oneid_result *out)
{
    struct oneid_receipt *to = builder_array(b, 1, sizeof *to);
    struct receipt from;
    struct error err;
    enum error_code rc = receipt_decode(r->view, b->arena, &from, &err);
    if (rc != ERR_OK || !to)
        return rc;
    *to = (struct oneid_receipt){.at_ms = from.at,
                                 .by = builder_str(b, from.by),
                                 .forever = from.forever,
                                 .identities = from.identities,
                                 .messages = from.messages,
                                 .marks = from.marks,
                                 .n_marks = from.n_marks};
    out->receipt = to;
    return ERR_OK;
}

/* --- why --- */

/* g->n_nodes: it is not there. */
static size_t find_node(const struct oneid_graph *g, const struct oneid_identity *id)
{
    struct bytes value = bytes_of(id->value.data, id->value.len);
    for (size_t i = 0; i < g->n_nodes; i++) {
        const struct oneid_identity *at = &g->nodes[i].id;
        if (strcmp(at->ns, id->ns) == 0 &&
            bytes_equal(bytes_of(at->value.data, at->value.len), value))
            return i;
    }
    return g->n_nodes;
}

static size_t other_end(const struct oneid_edge *e, size_t node)
{
    return e->a == node ? e->b : e->a;
}

/* Breadth-first from `goal`: for each node 1 + its edge towards that; 0: there is none. The ends of
 * edge i are 2 i + 1 and 2 i + 2, in one list for each node. NULL: no memory. */
static size_t *ways_to(struct builder *b, const struct oneid_graph *g, size_t goal)
{
    size_t *first = builder_array(b, g->n_nodes, sizeof *first);
    size_t *next = builder_array(b, 2 * g->n_edges + 1, sizeof *next);
    size_t *queue = builder_array(b, g->n_nodes, sizeof *queue), n = 0;
    size_t *way = builder_array(b, g->n_nodes, sizeof *way);
    if (!first || !next || !queue || !way)
        return NULL;
    for (size_t end = 2 * g->n_edges; end > 0; end--) {
        const struct oneid_edge *e = &g->edges[(end - 1) / 2];
        size_t node = end % 2 ? e->a : e->b;
        next[end] = first[node];
        first[node] = end;
    }
    queue[n++] = goal;
    for (size_t at = 0; at < n; at++) {
        for (size_t end = first[queue[at]]; end; end = next[end]) {
            size_t edge = (end - 1) / 2, to = other_end(&g->edges[edge], queue[at]);
            if (to == goal || way[to])
                continue;
            way[to] = 1 + edge;
            queue[n++] = to;
        }
    }
    return way;
}

static void find_path(struct builder *b, const struct oneid_graph *g, size_t goal,
                      struct oneid_why *why)
{
    size_t *way = ways_to(b, g, goal), *path = builder_array(b, g->n_nodes, sizeof *path);
    why->path = path;
    for (size_t at = g->asked; way && path && way[at]; at = other_end(&g->edges[way[at] - 1], at))
        path[why->n_path++] = way[at] - 1;
}

static bool has_separation(const struct oneid_separation *list, size_t n, uint64_t number,
                           bool has_left)
{
    for (size_t i = 0; i < n; i++) {
        if (list[i].number == number && list[i].has_left == has_left)
            return true;
    }
    return false;
}

static void find_apart(struct builder *b, const struct oneid_graph *g,
                       const struct oneid_graph *other, struct oneid_why *why)
{
    size_t *apart = builder_array(b, g->n_separations, sizeof *apart);
    why->apart = apart;
    for (size_t i = 0; apart && i < g->n_separations; i++) {
        const struct oneid_separation *s = &g->separations[i];
        if (has_separation(other->separations, other->n_separations, s->number, !s->has_left) &&
            !has_separation(g->separations, i, s->number, s->has_left))
            apart[why->n_apart++] = i;
    }
}

static void explain(struct oneid_result *first, const struct oneid_result *second)
{
    struct builder b = builder_of_result(first);
    struct oneid_why *why = builder_array(&b, 1, sizeof *why);
    size_t goal = find_node(first->graph, &second->graph->nodes[second->graph->asked].id);
    if (why && goal < first->graph->n_nodes) {
        why->other = first->one_id;
        find_path(&b, first->graph, goal, why);
    } else if (first->one_id == second->one_id) {
        (void)result_fail(first, ONEID_ERR_CONFLICT, "the person has just changed; ask again");
    } else if (why) {
        why->other = second->one_id;
        find_apart(&b, first->graph, second->graph, why);
    }
    first->why = why;
    if (b.failed)
        (void)result_fail(first, ONEID_ERR_NOMEM, "");
}

struct oneid_result *oneid_graph_of(struct oneid_client *c, const struct oneid_identity *id,
                                    uint64_t profile)
{
    return people_ask(c, ASPECT_GRAPH, id, id != NULL, profile);
}

struct oneid_result *oneid_ask_why(struct oneid_client *c, const struct oneid_identity *a,
                                   const struct oneid_identity *b)
{
    struct oneid_result *second = oneid_graph_of(c, b, 0);
    if (!result_is_ok(second))
        return result_if_not_found(second, "nobody has the second identity");
    struct oneid_result *first = oneid_graph_of(c, a, 0);
    if (result_is_ok(first))
        explain(first, second);
    oneid_result_free(second);
    return result_if_not_found(first, "nobody has the first identity");
}
