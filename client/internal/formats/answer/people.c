#include <formats/people.h>

#include <formats/profile.h>

#include <stdlib.h>

/* --- nodes, edges and separations --- */

size_t people_other_end(const struct oneid_edge *e, size_t node)
{
    return e->a == node ? e->b : e->a;
}

bool people_is_hash(const struct oneid_edge *e)
{
    return !e->by_operator && e->message_id.len == 0;
}

static void emit_node(struct emit *e, const char *key, const struct graph_view *v, size_t node)
{
    const struct oneid_identity *id = v->nodes ? &v->nodes[node].id : &v->graph->nodes[node]->id;
    if (id->ns)
        emit_identity(e, key, id);
    else
        emit_string(e, key, "");
}

static void emit_ref(struct emit *e, const char *key, const struct graph_view *v, size_t node)
{
    if (v->nodes)
        emit_string(e, key, v->nodes[node].ref);
}

static void emit_edge(struct emit *out, const struct graph_view *v, size_t i, size_t from)
{
    const struct oneid_edge *e = v->graph->edges[i];
    struct edge_view shown = v->edges ? v->edges[i] : (struct edge_view){e->message_id, e->source};
    emit_object(out, NULL);
    emit_node(out, "from", v, from);
    emit_node(out, "to", v, people_other_end(e, from));
    emit_ref(out, "from_ref", v, from);
    emit_ref(out, "to_ref", v, people_other_end(e, from));
    emit_text(out, "message_id", bytes_of_str_of(shown.message_id));
    emit_text(out, e->by_operator ? "operator" : "source", bytes_of_str_of(shown.source));
    emit_integer(out, "ts", e->ts_ms);
    if (people_is_hash(e))
        emit_bool(out, "hash", true);
    emit_end(out);
}

void people_emit_separation(struct emit *e, const struct graph_view *v, size_t i)
{
    const struct oneid_separation *s = v->graph->separations[i];
    emit_object(e, NULL);
    emit_string(e, "action", s->is_free ? "free" : "unlink");
    emit_one_id(e, "number", s->number);
    emit_text(e, "operator", bytes_of_str_of(s->by));
    emit_integer(e, "ts", s->at_ms);
    emit_node(e, s->has_left ? "left" : "stayed", v, s->node);
    emit_ref(e, "ref", v, s->node);
    emit_end(e);
}

/* --- why and graph --- */

void people_emit_why(struct emit *e, uint64_t person, const struct graph_view *v,
                     const struct oneid_why *why)
{
    emit_bool(e, "same_person", why->other == person);
    emit_one_id(e, "one_id", person);
    emit_one_id(e, "other", why->other);
    emit_array(e, "path");
    for (size_t i = 0, at = v->graph->asked; i < why->n_path; i++) {
        emit_edge(e, v, why->path[i], at);
        at = people_other_end(v->graph->edges[why->path[i]], at);
    }
    emit_end(e);
    emit_array(e, "apart");
    for (size_t i = 0; i < why->n_apart; i++)
        people_emit_separation(e, v, why->apart[i]);
    emit_end(e);
}

void people_emit_graph(struct emit *e, uint64_t person, const struct graph_view *v)
{
    const struct oneid_graph *g = v->graph;
    emit_one_id(e, "one_id", person);
    emit_array(e, "identities");
    for (size_t i = 0; i < g->n_nodes; i++) {
        emit_object(e, NULL);
        emit_node(e, "id", v, i);
        emit_bool(e, "has_data", g->nodes[i]->has_data);
        emit_ref(e, "ref", v, i);
        if (v->nodes && v->nodes[i].is_masked)
            emit_bool(e, "masked", true);
        if (v->nodes && !v->nodes[i].id.ns)
            emit_bool(e, "hidden", true);
        emit_end(e);
    }
    emit_end(e);
    emit_array(e, "edges");
    for (size_t i = 0; i < g->n_edges; i++)
        emit_edge(e, v, i, g->edges[i]->a);
    emit_end(e);
    emit_array(e, "apart");
    for (size_t i = 0; i < g->n_separations; i++)
        people_emit_separation(e, v, i);
    emit_end(e);
}

/* --- previews --- */

bool people_is_unlink(const struct oneid_preview *p)
{
    return p->stays && p->leaves;
}

bool people_is_cut(const struct oneid_graph *g, const struct oneid_edge *e)
{
    return g->nodes[e->a]->leaves != g->nodes[e->b]->leaves;
}

bool people_founder_leaves(const struct oneid_graph *g)
{
    return g->nodes[0]->is_founder && g->nodes[0]->leaves;
}

bool *people_find_shared(const struct oneid_graph *g)
{
    bool *shared = calloc(g->n_nodes, sizeof *shared);
    if (!shared)
        abort();
    for (size_t i = 0; i < g->n_edges; i++) {
        const struct oneid_edge *e = g->edges[i];
        shared[e->b] |= people_is_cut(g, e) && !e->by_operator;
    }
    return shared;
}

const char *people_segment_move(const struct oneid_segment_change *s, bool of_leaver)
{
    if (of_leaver ? s->leaves : s->stays)
        return s->now ? "remains" : "enters";
    return s->now ? "leaves" : NULL;
}

static void emit_side(struct emit *e, const struct oneid_preview *p, bool of_leaver)
{
    const struct oneid_profile *side = of_leaver ? p->leaves : p->stays;
    if (!side)
        return;
    emit_object(e, of_leaver ? "leaves" : "stays");
    profile_emit(e, side, NULL);
    emit_object(e, "segments");
    for (size_t i = 0; i < p->n_segments; i++) {
        const char *move = people_segment_move(p->segments[i], of_leaver);
        if (move)
            emit_string(e, p->segments[i]->name.data, move);
    }
    emit_end(e);
    emit_end(e);
}

static void emit_refs(struct emit *e, const struct graph_view *v, const bool *shared)
{
    emit_array(e, "shared_refs");
    for (size_t i = 0; i < v->graph->n_nodes; i++) {
        if (shared[i])
            emit_ref(e, NULL, v, i);
    }
    emit_end(e);
    emit_array(e, "leaving_refs");
    for (size_t i = 0; i < v->graph->n_nodes; i++) {
        if (v->graph->nodes[i]->leaves)
            emit_ref(e, NULL, v, i);
    }
    emit_end(e);
}

static void emit_lost_withdrawals(struct emit *e, const struct oneid_preview *p)
{
    emit_array(e, "lost_withdrawals");
    for (size_t i = 0; i < p->n_lost_withdrawals; i++) {
        const struct oneid_lost_withdrawal *w = p->lost_withdrawals[i];
        emit_object(e, NULL);
        emit_string(e, "name", w->consent);
        emit_string(e, "side", w->leaves ? "leaves" : "stays");
        emit_bool(e, "given", w->is_given);
        emit_end(e);
    }
    emit_end(e);
}

void people_emit_coupons(struct emit *e, const struct oneid_preview *p)
{
    if (p->n_parted_coupons > 0)
        emit_strings(e, "parted_coupons", p->parted_coupons, p->n_parted_coupons);
    if (p->n_shared_coupons > 0)
        emit_strings(e, "shared_coupons", p->shared_coupons, p->n_shared_coupons);
}

void people_emit_preview(struct emit *e, const struct oneid_preview *p, const struct graph_view *v)
{
    const struct oneid_graph *g = v->graph;
    emit_side(e, p, false);
    emit_side(e, p, true);
    if (p->closed_orders > 0)
        emit_unsigned(e, "closed_orders", p->closed_orders);
    if (!people_is_unlink(p))
        return;
    emit_array(e, "cut");
    for (size_t i = 0; i < g->n_edges; i++) {
        if (people_is_cut(g, g->edges[i]))
            emit_edge(e, v, i, g->edges[i]->a);
    }
    emit_end(e);
    bool *shared = people_find_shared(g);
    emit_array(e, "shared");
    for (size_t i = 0; i < g->n_nodes; i++) {
        if (shared[i])
            emit_node(e, NULL, v, i);
    }
    emit_end(e);
    if (v->nodes)
        emit_refs(e, v, shared);
    free(shared);
    emit_bool(e, "founder_leaves", people_founder_leaves(g));
    if (p->lost_gifts > 0)
        emit_unsigned(e, "lost_gifts", p->lost_gifts);
    if (p->regained_gifts > 0)
        emit_unsigned(e, "regained_gifts", p->regained_gifts);
    if (p->n_lost_withdrawals > 0)
        emit_lost_withdrawals(e, p);
    people_emit_coupons(e, p);
}

/* --- receipts --- */

const char *people_files_state(const struct oneid_receipt_node *n)
{
    return n->is_clean ? "clean" : n->answers ? "pending" : "unreachable";
}

static bool is_all_clean(const struct oneid_receipt *r)
{
    for (size_t i = 0; i < r->n_nodes; i++) {
        if (!r->nodes[i]->is_clean)
            return false;
    }
    return r->n_nodes > 0;
}

void people_emit_receipt(struct emit *e, uint64_t person, const struct oneid_receipt *r)
{
    emit_one_id(e, "one_id", person);
    emit_integer(e, "ts", r->at_ms);
    emit_text(e, "operator", bytes_of_str_of(r->by));
    emit_bool(e, "forever", r->forever);
    emit_unsigned(e, "identities", r->identities);
    emit_unsigned(e, "messages", r->messages);
    emit_bool(e, "files_clean", is_all_clean(r));
    emit_array(e, "nodes");
    for (size_t i = 0; i < r->n_nodes; i++) {
        emit_object(e, NULL);
        emit_unsigned(e, "node", r->nodes[i]->node);
        emit_string(e, "files", people_files_state(r->nodes[i]));
        emit_end(e);
    }
    emit_end(e);
}
