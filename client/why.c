/* oneid_ask_why (people.h): gets the graphs of both identities and compares them. */
#include "client.h"
#include "graph.h"

/* g->n_nodes: it is not there. */
static size_t find_node(const struct oneid_graph *g, const struct oneid_identity *id)
{
    struct bytes value = bytes_of(id->value.data, id->value.len);
    for (size_t i = 0; i < g->n_nodes; i++) {
        const struct oneid_identity *at = &g->nodes[i]->id;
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

/* Breadth-first search from `goal`. Returns for each node 1 + its edge towards the goal; 0: none.
 * The ends of edge i are 2 i + 1 and 2 i + 2, in one list for each node. NULL: no memory. */
static size_t *ways_to(struct builder *b, const struct oneid_graph *g, size_t goal)
{
    size_t *first = builder_zeroed(b, g->n_nodes, sizeof *first);
    size_t *next = builder_zeroed(b, 2 * g->n_edges + 1, sizeof *next);
    size_t *queue = builder_zeroed(b, g->n_nodes, sizeof *queue), n = 0;
    size_t *way = builder_zeroed(b, g->n_nodes, sizeof *way);
    if (!first || !next || !queue || !way)
        return NULL;
    for (size_t end = 2 * g->n_edges; end > 0; end--) {
        const struct oneid_edge *e = g->edges[(end - 1) / 2];
        size_t node = end % 2 ? e->a : e->b;
        next[end] = first[node];
        first[node] = end;
    }
    queue[n++] = goal;
    for (size_t at = 0; at < n; at++) {
        for (size_t end = first[queue[at]]; end; end = next[end]) {
            size_t edge = (end - 1) / 2, to = other_end(g->edges[edge], queue[at]);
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
    size_t *way = ways_to(b, g, goal), *path = builder_zeroed(b, g->n_nodes, sizeof *path);
    why->path = path;
    for (size_t at = g->asked; way && path && way[at]; at = other_end(g->edges[way[at] - 1], at))
        path[why->n_path++] = way[at] - 1;
}

static bool has_separation(const struct oneid_separation *const *list, size_t n, uint64_t number,
                           bool has_left)
{
    for (size_t i = 0; i < n; i++) {
        if (list[i]->number == number && list[i]->has_left == has_left)
            return true;
    }
    return false;
}

static void find_apart(struct builder *b, const struct oneid_graph *g,
                       const struct oneid_graph *other, struct oneid_why *why)
{
    size_t *apart = builder_zeroed(b, g->n_separations, sizeof *apart);
    why->apart = apart;
    for (size_t i = 0; apart && i < g->n_separations; i++) {
        const struct oneid_separation *s = g->separations[i];
        if (has_separation(other->separations, other->n_separations, s->number, !s->has_left) &&
            !has_separation(g->separations, i, s->number, s->has_left))
            apart[why->n_apart++] = i;
    }
}

static struct oneid_result *on_first_graph(struct oneid_call *call, struct oneid_result *r)
{
    if (r->code != ONEID_OK)
        return result_explain(r, ONEID_ERR_NOT_FOUND, "no person has the first identity");
    const struct oneid_graph *first = r->person.graph, *second = call->kept->person.graph;
    struct oneid_why *why = &r->person.why;
    size_t goal = find_node(first, &second->nodes[second->asked]->id);
    if (goal < first->n_nodes) {
        why->other = r->one_id;
        find_path(&r->memory, first, goal, why);
    } else if (r->one_id != call->kept->one_id) {
        why->other = call->kept->one_id;
        find_apart(&r->memory, first, second, why);
    } else {
        return result_fail(r, ONEID_ERR_CONFLICT, "the person has just changed; ask again");
    }
    r->parts |= PART_WHY;
    return result_finish(r);
}

static struct oneid_result *on_second_graph(struct oneid_call *call, struct oneid_result *r)
{
    const struct named_identity *first = call->state;
    if (r->code != ONEID_OK)
        return result_explain(r, ONEID_ERR_NOT_FOUND, "no person has the second identity");
    call->kept = r;
    return call_continue(call, graph_step(*first, on_first_graph));
}

struct oneid_call *oneid_ask_why(struct oneid_client *c, const struct oneid_identity *a,
                                 const struct oneid_identity *b, uint32_t deadline_ms)
{
    struct input in = {.copies = true};
    struct named_identity first = input_identity(&in, a);
    struct step s = graph_step(input_identity(&in, b), on_second_graph);
    return client_start_with(c, &in, &s, builder_copy(&in.memory, &first, 1, sizeof first),
                             deadline_ms);
}

const struct oneid_why *oneid_result_why(const struct oneid_result *r)
{
    return result_has(r, PART_WHY) ? &r->person.why : NULL;
}
