#include "node.h"

#include "show.h"

#include <health/reporters.h>

#include <stdio.h>

const struct oneid_task *task_find(const struct oneid_map *m, uint32_t id)
{
    for (size_t i = 0; i < m->n_tasks; i++) {
        if (m->tasks[i]->id == id)
            return m->tasks[i];
    }
    return NULL;
}

/* --- tasks --- */

void node_show_task(const struct oneid_task *t)
{
    char what[64], state[64];
    task_describe(t, what, sizeof what);
    task_state(t, state, sizeof state);
    (void)printf("task %-4u %-26s %s; began ", t->id, what, state);
    show_time(stdout, t->began_ms);
    if (t->ended_ms) {
        (void)printf(", ended ");
        show_time(stdout, t->ended_ms);
    }
    (void)printf("\n");
}

void node_show_progress(const struct oneid_task *t, const struct task_progress *p)
{
    if (t->state == ONEID_TASK_RUNNING)
        (void)printf("          %s; %s\n", task_progress_figures(p).text, task_step_text(p).text);
}

/* --- the shards of a task --- */

static bool is_moving_for(const struct oneid_placement *p, const struct oneid_task *t)
{
    return p->moving && p->task == t->id;
}

/* No task begins while another has splits left. */
static size_t splits_of(const struct oneid_map *m, const struct oneid_task *t)
{
    return t == m->tasks[m->n_tasks - 1] ? m->n_splits : 0;
}

static void show_holders(const struct oneid_placement *p)
{
    for (size_t i = 0; i < p->n_holders; i++) {
        const struct oneid_holder *h = p->holders[i];
        (void)printf("%s node %u%s", i ? "," : ":", h->node,
                     !h->wanted    ? " (to go)"
                     : !h->settled ? " (to come)"
                                   : "");
    }
}

void node_show_moves(const struct oneid_map *m, const struct oneid_task *t)
{
    for (size_t i = 0; i < m->n_shards; i++) {
        if (!is_moving_for(m->shards[i], t))
            continue;
        (void)printf("shard %u", m->shards[i]->shard);
        show_holders(m->shards[i]);
        (void)printf("\n");
    }
    for (size_t i = 0; i < splits_of(m, t); i++) {
        const struct oneid_step *s = m->splits[i];
        (void)printf("shard %u: %s from shard %u at slot %u", s->shard,
                     i == 0 && m->child ? "is splitting" : "will split", s->parent, s->border);
        for (size_t k = 0; k < s->n_nodes; k++)
            (void)printf("%s node %u", k ? "," : ", to", s->nodes[k]);
        (void)printf("\n");
    }
}

static void emit_holders(struct emit *e, const struct oneid_placement *p)
{
    emit_array(e, "holders");
    for (size_t i = 0; i < p->n_holders; i++) {
        emit_object(e, NULL);
        emit_unsigned(e, "node", p->holders[i]->node);
        emit_bool(e, "wanted", p->holders[i]->wanted);
        emit_bool(e, "settled", p->holders[i]->settled);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_splits(struct emit *e, const struct oneid_map *m, const struct oneid_task *t)
{
    emit_array(e, "splits");
    for (size_t i = 0; i < splits_of(m, t); i++) {
        const struct oneid_step *s = m->splits[i];
        emit_object(e, NULL);
        emit_unsigned(e, "shard", s->shard);
        emit_unsigned(e, "parent", s->parent);
        emit_unsigned(e, "first_slot", s->border);
        emit_bool(e, "under_way", i == 0 && m->child);
        emit_array(e, "nodes");
        for (size_t k = 0; k < s->n_nodes; k++)
            emit_unsigned(e, NULL, s->nodes[k]);
        emit_end(e);
        emit_end(e);
    }
    emit_end(e);
}

void node_emit_moves(struct emit *e, const struct oneid_map *m, const struct oneid_task *t)
{
    node_emit_task(e, t);
    if (splits_of(m, t) > 0)
        emit_splits(e, m, t);
    emit_array(e, "moving");
    for (size_t i = 0; i < m->n_shards; i++) {
        if (!is_moving_for(m->shards[i], t))
            continue;
        emit_object(e, NULL);
        emit_unsigned(e, "shard", m->shards[i]->shard);
        emit_holders(e, m->shards[i]);
        emit_end(e);
    }
    emit_end(e);
}

/* --- nodes --- */

static const struct oneid_node *status_of(const struct oneid_reports *status, uint16_t node)
{
    for (size_t i = 0; status && i < status->n_nodes; i++) {
        if (status->nodes[i]->node == node)
            return status->nodes[i];
    }
    return NULL;
}

void node_show_nodes(struct session *s, const struct oneid_map *m,
                     const struct oneid_reports *status)
{
    for (size_t i = 0; i < m->n_nodes; i++) {
        const struct oneid_map_node *n = m->nodes[i];
        const struct oneid_node *heard = status_of(status, n->node);
        (void)printf("node %-4u %-28s %-8s %u replicas, leads %u", n->node,
                     reporters_in_file(s->config, n->node, n->endpoint), node_state_name(n->state),
                     n->replicas, n->leads);
        if (n->leaving)
            (void)printf(", %u to give up", n->leaving);
        const char *why = heard && !heard->answers ? reporters_why_silent(status, heard) : NULL;
        if (why)
            (void)printf(", %s", why);
        else if (heard && !heard->answers && n->state == ONEID_NODE_DRAINED && !n->leaving)
            (void)printf(", stopped");
        else if (heard && !heard->answers)
            (void)printf(", does not answer: %s", heard->text);
        (void)printf("\n");
    }
}

void node_emit_nodes(struct emit *e, struct session *s, const struct oneid_map *m,
                     const struct oneid_reports *status)
{
    emit_array(e, "nodes");
    for (size_t i = 0; i < m->n_nodes; i++) {
        const struct oneid_map_node *n = m->nodes[i];
        const struct oneid_node *heard = status_of(status, n->node);
        emit_object(e, NULL);
        emit_unsigned(e, "node", n->node);
        emit_string(e, "state", node_state_name(n->state));
        emit_string(e, "endpoint", reporters_in_file(s->config, n->node, n->endpoint));
        emit_unsigned(e, "replicas", n->replicas);
        emit_unsigned(e, "leads", n->leads);
        emit_unsigned(e, "leaving", n->leaving);
        if (heard)
            emit_bool(e, "up", heard->answers);
        emit_end(e);
    }
    emit_end(e);
}
