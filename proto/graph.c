#include <proto/graph.h>

static bool has_valid_indexes(const Oneid__V1__Graph *g)
{
    for (size_t i = 0; i < g->n_edges; i++) {
        if (g->edges[i]->a >= g->n_nodes || g->edges[i]->b >= g->n_nodes)
            return false;
    }
    for (size_t i = 0; i < g->n_separations; i++) {
        if (g->separations[i]->node >= g->n_nodes)
            return false;
    }
    return g->asked < g->n_nodes;
}

Oneid__V1__Graph *graph_decode(struct bytes in, struct arena *arena, struct error *err)
{
    Oneid__V1__Graph *g = generated_unpack(&oneid__v1__graph__descriptor, in, arena, err);
    if (!g || has_valid_indexes(g))
        return g;
    (void)error_set(err, ERR_MALFORMED, "Graph: an index names no node");
    return NULL;
}

Oneid__V1__Receipt *receipt_decode(struct bytes in, struct arena *arena, struct error *err)
{
    return generated_unpack(&oneid__v1__receipt__descriptor, in, arena, err);
}
