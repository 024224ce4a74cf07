/* The messages that travel packed inside others: profiles, graphs, receipts and statuses. */
#include "codec.h"

void profile_encode(const struct profile_view *v, struct buf *out)
{
    CODEC_ENCODE(profile_view, v, out);
}

void graph_encode(const struct graph *g, struct buf *out)
{
    CODEC_ENCODE(graph, g, out);
}

void receipt_encode(const struct receipt *r, struct buf *out)
{
    CODEC_ENCODE(receipt, r, out);
}

void status_node_encode(const struct status_node *n, struct buf *out)
{
    CODEC_ENCODE(status_node, n, out);
}

void status_router_encode(const struct status_router *r, struct buf *out)
{
    CODEC_ENCODE(status_router, r, out);
}

enum error_code profile_decode(struct bytes b, struct arena *arena, struct profile_view **out,
                               struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "profile"};
    struct profile_view *v = decoder_array(&d, 1, sizeof *v);
    bool ok = v && codec_take_profile_view(&d, pb_reader_of(b), v) &&
              (v->id || decoder_fail(&d, "missing One-ID"));
    *out = ok ? v : NULL;
    return d.code;
}

/* The other messages are copied first, so that callers may free the input. */
static struct pb_reader copy_of(struct decoder *d, struct bytes in)
{
    void *copy = in.len ? decoder_array(d, in.len, 1) : NULL;
    return pb_reader_of(copy ? bytes_of(memcpy(copy, in.data, in.len), in.len) : bytes_of(NULL, 0));
}

static bool check_graph(struct decoder *d, const struct graph *g)
{
    if (g->asked >= g->n_nodes)
        return decoder_fail(d, "asked: no such node");
    for (size_t i = 0; i < g->n_edges; i++) {
        if (g->edges[i].a >= g->n_nodes || g->edges[i].b >= g->n_nodes)
            return decoder_fail(d, "edge: no such node");
    }
    for (size_t i = 0; i < g->n_separations; i++) {
        if (g->separations[i].node >= g->n_nodes)
            return decoder_fail(d, "separation: no such node");
    }
    return true;
}

enum error_code graph_decode(struct bytes in, struct arena *arena, struct graph *out,
                             struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "graph"};
    if (!codec_take_graph(&d, copy_of(&d, in), out) || !check_graph(&d, out))
        *out = (struct graph){0};
    return d.code;
}

enum error_code receipt_decode(struct bytes in, struct arena *arena, struct receipt *out,
                               struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "receipt"};
    if (!codec_take_receipt(&d, copy_of(&d, in), out))
        *out = (struct receipt){0};
    return d.code;
}

enum error_code status_node_decode(struct bytes b, struct arena *arena, struct status_node **out,
                                   struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "status of a node"};
    struct status_node *n = decoder_array(&d, 1, sizeof *n);
    if (n && codec_take_status_node(&d, copy_of(&d, b), n) && n->node == 0)
        (void)decoder_fail(&d, "node is out of range");
    *out = d.code == ERR_OK ? n : NULL;
    return d.code;
}

enum error_code status_router_decode(struct bytes b, struct arena *arena,
                                     struct status_router **out, struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "status of a router"};
    struct status_router *r = decoder_array(&d, 1, sizeof *r);
    if (r)
        (void)codec_take_status_router(&d, copy_of(&d, b), r);
    *out = d.code == ERR_OK ? r : NULL;
    return d.code;
}
