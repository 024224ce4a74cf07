#include "graph.h"

#include "client.h"
#include "profile.h"

#include <client/refused.h>
#include <proto/graph.h>

static const struct oneid_graph *graph_of(struct builder *b, const Oneid__V1__Graph *g)
{
    struct oneid_graph *to = builder_array(b, 1, sizeof *to);
    struct oneid_graph_node *nodes = builder_array(b, g->n_nodes, sizeof *nodes);
    struct oneid_edge *edges = builder_array(b, g->n_edges, sizeof *edges);
    struct oneid_separation *sides = builder_array(b, g->n_separations, sizeof *sides);
    if (!to)
        return NULL;
    for (size_t i = 0; nodes && i < g->n_nodes; i++) {
        const Oneid__V1__GraphNode *n = g->nodes[i];
        struct oneid_identity id =
            builder_identity(b, bytes_of_binary(n->ns), bytes_of_binary(n->value));
        nodes[i] = (struct oneid_graph_node){id, n->has_data, n->is_founder, n->leaves};
    }
    for (size_t i = 0; edges && i < g->n_edges; i++) {
        const Oneid__V1__GraphEdge *e = g->edges[i];
        edges[i] = (struct oneid_edge){.a = e->a,
                                       .b = e->b,
                                       .message_id = builder_str(b, bytes_of_binary(e->message_id)),
                                       .source = builder_str(b, bytes_of_binary(e->source)),
                                       .ts_ms = e->ts,
                                       .by_operator = e->by_operator};
    }
    for (size_t i = 0; sides && i < g->n_separations; i++) {
        const Oneid__V1__GraphSeparation *s = g->separations[i];
        sides[i] =
            (struct oneid_separation){.node = s->node,
                                      .number = s->number,
                                      .at_ms = ONE_ID_EPOCH_MS + (int64_t)one_id_lamport(s->number),
                                      .has_left = s->has_left,
                                      .is_free = s->is_free,
                                      .by = builder_str(b, bytes_of_binary(s->by))};
    }
    *to = (struct oneid_graph){.nodes = POINTERS_TO(b, nodes, g->n_nodes),
                               .n_nodes = g->n_nodes,
                               .edges = POINTERS_TO(b, edges, g->n_edges),
                               .n_edges = g->n_edges,
                               .separations = POINTERS_TO(b, sides, g->n_separations),
                               .n_separations = g->n_separations,
                               .asked = g->asked};
    return to;
}

static const struct oneid_lost_withdrawal *const *withdrawals_of(struct builder *b,
                                                                 const Oneid__V1__Graph *g)
{
    struct oneid_lost_withdrawal *to = builder_array(b, g->n_lost_withdrawals, sizeof *to);
    for (size_t i = 0; to && i < g->n_lost_withdrawals; i++) {
        const Oneid__V1__GraphWithdrawal *w = g->lost_withdrawals[i];
        to[i] = (struct oneid_lost_withdrawal){builder_text(b, bytes_of_binary(w->name)), w->leaves,
                                               w->is_given};
    }
    return POINTERS_TO(b, to, g->n_lost_withdrawals);
}

static enum error_code add_preview(struct oneid_result *out, const Oneid__V1__Graph *g,
                                   struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct oneid_segment_change *segments = builder_array(b, g->n_segments, sizeof *segments);
    struct oneid_profile *stays, *leaves;
    enum error_code rc = profile_unpack(b, bytes_of_binary(g->stays), scratch, &stays);
    if (rc == ERR_OK)
        rc = profile_unpack(b, bytes_of_binary(g->leaves), scratch, &leaves);
    if (rc != ERR_OK)
        return rc;
    for (size_t i = 0; segments && i < g->n_segments; i++) {
        const Oneid__V1__GraphSegment *s = g->segments[i];
        segments[i] = (struct oneid_segment_change){builder_str(b, bytes_of_binary(s->name)),
                                                    s->now, s->stays, s->leaves};
    }
    if (stays && leaves)
        leaves->one_id = 0;
    out->person.preview = (struct oneid_preview){
        .stays = stays,
        .leaves = leaves,
        .segments = POINTERS_TO(b, segments, g->n_segments),
        .n_segments = g->n_segments,
        .one_id = out->one_id,
        .fingerprint = g->fingerprint,
        .epoch = g->epoch,
        .lost_withdrawals = withdrawals_of(b, g),
        .n_lost_withdrawals = g->n_lost_withdrawals,
        .parted_coupons = builder_copy_texts(b, g->parted_coupons, g->n_parted_coupons),
        .n_parted_coupons = g->n_parted_coupons,
        .shared_coupons = builder_copy_texts(b, g->shared_coupons, g->n_shared_coupons),
        .n_shared_coupons = g->n_shared_coupons,
        .lost_gifts = g->lost_gifts,
        .regained_gifts = g->regained_gifts,
        .closed_orders = g->closed_orders};
    return ERR_OK;
}

static bool is_preview(enum aspect aspect)
{
    return aspect == ASPECT_UNLINK || aspect == ASPECT_FREE || aspect == ASPECT_ERASE;
}

static enum error_code read_graph(struct oneid_result *out, const struct response *r,
                                  struct arena *scratch)
{
    struct builder *b = &out->memory;
    bool wants_preview = out->parts & PART_PREVIEW;
    struct error err;
    if (wants_preview ? !is_preview(r->aspect) : r->aspect != ASPECT_GRAPH)
        return ERR_MALFORMED;
    const Oneid__V1__Graph *g = graph_decode(r->view, scratch, &err);
    if (!g)
        return err.code;
    out->person.graph = graph_of(b, g);
    if (g->obstacle.len == 0)
        return wants_preview ? add_preview(out, g, scratch) : ERR_OK;
    out->parts = PART_GRAPH;
    out->code = ONEID_ERR_CONFLICT;
    out->text = builder_text(b, bytes_of_binary(g->obstacle));
    return ERR_OK;
}

static const struct result_type GRAPH = {PART_GRAPH, read_graph};
const struct result_type PREVIEW_RESULT = {PART_GRAPH | PART_PREVIEW, read_graph};

struct step graph_step(struct named_identity id, step_cb then)
{
    return (struct step){.request = {.type = REQUEST_PROFILE, .aspect = ASPECT_GRAPH, .id = id},
                         .type = &GRAPH,
                         .then = then};
}

struct oneid_call *oneid_graph_of(struct oneid_client *c, const struct oneid_identity *id,
                                  uint64_t person, uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = input_person(&in, ASPECT_GRAPH, id, person), .type = &GRAPH};
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_graph *oneid_result_graph(const struct oneid_result *r)
{
    return result_has(r, PART_GRAPH) ? r->person.graph : NULL;
}

const struct oneid_preview *oneid_result_preview(const struct oneid_result *r)
{
    return result_has(r, PART_PREVIEW) ? &r->person.preview : NULL;
}

/* --- refused links --- */

static const struct oneid_refused_link *const *links_of(struct builder *b, const struct response *r)
{
    struct oneid_refused_link *to = builder_array(b, r->n_lines, sizeof *to);
    for (size_t i = 0; to && i < r->n_lines; i++) {
        const struct refused_line *l = &r->lines[i];
        to[i] = (struct oneid_refused_link){.number = l->number,
                                            .one_id = l->profile,
                                            .shard = l->shard,
                                            .at_ms = l->at,
                                            .id = builder_identity(b, l->id.ns, l->id.value),
                                            .with = builder_identity(b, l->with.ns, l->with.value),
                                            .reason = builder_reason(b, l->reason),
                                            .message_id = builder_str(b, l->message_id),
                                            .source = builder_str(b, l->source),
                                            .times = l->times};
        if (l->with.ns.len == 0)
            to[i].with.ns = NULL;
    }
    return POINTERS_TO(b, to, r->n_lines);
}

static enum error_code read_refused_links(struct oneid_result *out, const struct response *r,
                                          struct arena *scratch)
{
    (void)scratch;
    out->refused_links = (struct oneid_refused_links){links_of(&out->memory, r), r->n_lines};
    return ERR_OK;
}

static const struct result_type REFUSED_LINKS = {PART_REFUSED_LINKS, read_refused_links};

struct oneid_call *oneid_refused(struct oneid_client *c, const char *cursor, uint32_t limit,
                                 uint32_t deadline_ms)
{
    struct step s = {
        .request = {.type = REQUEST_REFUSED, .cursor = bytes_of_str(cursor), .limit = limit},
        .type = &REFUSED_LINKS};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *client_refused_of(struct oneid_client *c, const struct oneid_identity *ids,
                                     size_t n, uint32_t limit, uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = {.type = REQUEST_REFUSED,
                                 .ids = input_identities(&in, ids, n),
                                 .n_ids = n,
                                 .limit = limit},
                     .type = &REFUSED_LINKS};
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_refused_links *oneid_result_refused_links(const struct oneid_result *r)
{
    return result_has(r, PART_REFUSED_LINKS) ? &r->refused_links : NULL;
}
