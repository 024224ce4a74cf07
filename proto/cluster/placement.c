#include "placement_internal.h"

#include <cluster/listen.h>

/* One more epoch would belong to the next generation. */
static bool is_last_epoch(const struct cluster_map *m)
{
    return epoch_number(m->epoch) == GENERATION_EPOCHS;
}

enum error_code refuse_worn_map(struct error *err)
{
    return error_set(err, ERR_CONFLICT,
                     "the cluster map was changed too often: a cluster has %d epochs. Back it up "
                     "and restore it, which begins them anew",
                     GENERATION_EPOCHS);
}

/* --- requests --- */

static enum error_code check_listen(const struct cluster_map *m, node_id id, struct bytes listen,
                                    struct error *err)
{
    char text[MAP_ENDPOINT_MAX] = "";
    if (listen.len >= sizeof text || (listen.len && memchr(listen.data, 0, listen.len)))
        return error_set(err, ERR_INVALID, "node %u: expected an endpoint of at most %d bytes", id,
                         MAP_ENDPOINT_MAX - 1);
    if (listen.len)
        memcpy(text, listen.data, listen.len);
    const struct map_node *have = cluster_map_node(m, id);
    if (have && (listen.len == 0 || strcmp(have->listen, text) == 0))
        return ERR_OK;
    const char *expected = listen_mistake(text);
    if (expected)
        return error_set(err, ERR_INVALID, "node %u: expected %s", id, expected);
    if (have)
        return error_set(err, ERR_CONFLICT, "node %u is in the map already, as %s", id,
                         have->listen);
    for (size_t i = 0; i < m->n_nodes; i++) {
        if (strcmp(m->nodes[i].listen, text) == 0)
            return error_set(err, ERR_CONFLICT, "%s is the endpoint of node %u", text,
                             m->nodes[i].id);
    }
    return ERR_OK;
}

static enum error_code check_form(const struct cluster_map *m, const struct node_task_spec *q,
                                  struct error *err)
{
    if (q->kind < NODE_TASK_ADD || q->kind >= NODE_TASK_KINDS)
        return error_set(err, ERR_INVALID, "no such kind of task");
    if (q->kind >= NODE_TASK_REBALANCE)
        return q->node || q->other || q->listen.len
                   ? error_set(err, ERR_INVALID, "a rebalance takes no node and no endpoint")
                   : ERR_OK;
    if (q->node == 0 || (q->other == 0) != (q->kind != NODE_TASK_REPLACE) || q->other == q->node)
        return error_set(err, ERR_INVALID,
                         q->kind == NODE_TASK_REPLACE
                             ? "expected the id of a node, and of another one to replace it"
                             : "expected the id of one node");
    if (q->kind == NODE_TASK_ADD)
        return check_listen(m, q->node, q->listen, err);
    if (q->kind == NODE_TASK_REPLACE)
        return check_listen(m, q->other, q->listen, err);
    if (q->listen.len > 0)
        return error_set(err, ERR_INVALID, "only a joining node takes an endpoint");
    return ERR_OK;
}

static bool is_in_state(const struct cluster_map *m, node_id id, enum map_node_state state)
{
    const struct map_node *of = cluster_map_node(m, id);
    return of && of->state == state;
}

static bool is_gone(const struct cluster_map *m, node_id id)
{
    return !cluster_map_node(m, id) || is_in_state(m, id, MAP_NODE_LEAVING);
}

/* True if the nodes are still in the states that the task gave them. */
static bool is_in_effect(const struct cluster_map *m, const struct node_task *t)
{
    if (t->state != NODE_TASK_RUNNING && t->state != NODE_TASK_DONE)
        return false;
    switch (t->kind) {
    case NODE_TASK_ADD:
        return is_in_state(m, t->node, MAP_NODE_IN);
    case NODE_TASK_DRAIN:
        return is_in_state(m, t->node, MAP_NODE_DRAINED);
    case NODE_TASK_REMOVE:
        return is_gone(m, t->node);
    case NODE_TASK_REPLACE:
        return is_gone(m, t->node) && is_in_state(m, t->other, MAP_NODE_IN);
    case NODE_TASK_REBALANCE:
    case NODE_TASK_RESHAPE:
    case NODE_TASK_KINDS:
        break;
    }
    return false;
}

/* True if the map has made that split, or will. */
static bool has_split(const struct cluster_map *m, const struct map_step *s)
{
    if (s->shard < m->n_shards)
        return m->shards[s->shard].origin.parent == s->parent;
    return s->shard < m->n_shards + m->splits.n &&
           m->splits.list[s->shard - m->n_shards].parent == s->parent;
}

/* Two operators may have planned with the same map. */
static bool has_same_aim(const struct cluster_map *m, const struct node_task *t,
                         const struct node_task_spec *q)
{
    struct map_step step;
    size_t n_shards = t->shards_before;
    if (t->kind != q->kind || q->kind != NODE_TASK_RESHAPE)
        return t->kind == q->kind;
    for (struct reader r = reader_of(q->steps); reader_left(&r) > 0;) {
        if (!map_step_decode(&r, &step) || (step.border && !has_split(m, &step)))
            return false;
        n_shards += step.border != 0;
    }
    return t->replicas_after == q->n_replicas && t->shards_after == n_shards;
}

/* The id of an earlier task for the same request. 0 if there is none, its effect is gone, or a
 * later task concerned one of its nodes. */
static uint32_t find_same_task(const struct cluster_map *m, const struct node_task_spec *q)
{
    if (q->kind >= NODE_TASK_REBALANCE) {
        const struct node_task *t = cluster_map_task(m, q->last_task + 1);
        return t && has_same_aim(m, t, q) ? t->id : 0;
    }
    for (size_t i = m->n_tasks; i-- > 0;) {
        const struct node_task *t = &m->tasks[i];
        if (t->kind == q->kind && t->node == q->node && t->other == q->other)
            return is_in_effect(m, t) ? t->id : 0;
        if (t->node && (t->node == q->node || t->node == q->other))
            return 0;
    }
    return 0;
}

bool node_task_outgrows_plain(const struct cluster_map *m, const struct node_task_spec *q)
{
    node_id joiner = q->kind == NODE_TASK_ADD ? q->node : q->other;
    return m->n_nodes >= MAP_NODES_PLAIN_MAX && joiner && !cluster_map_node(m, joiner);
}

static enum error_code refuse_leaving(node_id id, struct error *err)
{
    return error_set(err, ERR_CONFLICT,
                     "node %u is leaving the cluster: wait until it is gone, or cancel that", id);
}

/* Once all tasks have ended, only a new task changes the map. So `last_task` identifies the map
 * that the caller planned with. */
static enum error_code check_rebalance(const struct cluster_map *m, struct error *err)
{
    for (size_t i = 0; i < m->n_tasks; i++) {
        if (node_task_is_running(&m->tasks[i]))
            return error_set(err, ERR_CONFLICT,
                             "cannot rebalance while task %u is running: wait until it ends",
                             m->tasks[i].id);
    }
    return ERR_OK;
}

/* Checks that the state of the map allows the task. */
static enum error_code check_states(const struct cluster_map *m, const struct node_task_spec *q,
                                    struct error *err)
{
    const struct map_node *node = cluster_map_node(m, q->node);
    if (epoch_number(m->epoch) >= GENERATION_EPOCHS - EPOCHS_RESERVED || m->last_task == UINT32_MAX)
        return refuse_worn_map(err);
    if ((q->kind >= NODE_TASK_REBALANCE || q->is_planned) && q->last_task != m->last_task)
        return error_set(err, ERR_CONFLICT,
                         "the cluster map has changed since the %s was planned: plan again",
                         q->kind >= NODE_TASK_REBALANCE ? "rebalance" : "task");
    if (q->kind >= NODE_TASK_REBALANCE)
        return check_rebalance(m, err);
    if (m->splits.n > 0)
        return error_set(err, ERR_CONFLICT,
                         "task %u is splitting shards: wait until it ends, or cancel it first: "
                         "oneidctl node cancel %u",
                         m->splits.task, m->splits.task);
    if (!node && q->kind != NODE_TASK_ADD)
        return error_set(err, ERR_NOT_FOUND, "the cluster has no node %u", q->node);
    if (is_in_state(m, q->node, MAP_NODE_LEAVING))
        return refuse_leaving(q->node, err);
    if (is_in_state(m, q->other, MAP_NODE_LEAVING))
        return refuse_leaving(q->other, err);
    if (q->kind == NODE_TASK_REPLACE && node->state == MAP_NODE_DRAINED)
        return error_set(err, ERR_CONFLICT,
                         "node %u is drained, there is nothing to take over: remove it", q->node);
    return ERR_OK;
}

/* --- tasks --- */

/* If the table is full, forgets the oldest task that has ended. */
static enum error_code make_room(struct cluster_map *m, struct error *err)
{
    size_t at = 0;
    if (m->n_tasks < NODE_TASKS_MAX)
        return ERR_OK;
    while (at < m->n_tasks && node_task_is_running(&m->tasks[at]))
        at++;
    if (at == m->n_tasks)
        return error_set(err, ERR_CONFLICT, "%d tasks are running: wait for one, or cancel one",
                         NODE_TASKS_MAX);
    m->n_tasks--;
    memmove(&m->tasks[at], &m->tasks[at + 1], (m->n_tasks - at) * sizeof m->tasks[0]);
    return ERR_OK;
}

static enum error_code record_task(struct plan *p, const struct node_task_spec *q, msec_t now_ms,
                                   struct error *err)
{
    size_t n_shards = cluster_map_task_left(p->m, p->task);
    bool is_done = n_shards == 0;
    plan_end_tasks(p->m, now_ms);
    enum error_code rc = make_room(p->m, err);
    if (rc != ERR_OK)
        return rc;
    p->m->last_task = p->task;
    p->m->tasks[p->m->n_tasks++] = (struct node_task){
        .id = p->task,
        .kind = q->kind,
        .state = is_done ? NODE_TASK_DONE : NODE_TASK_RUNNING,
        .node = q->node,
        .other = q->other,
        .n_shards = (uint16_t)(n_shards < CLUSTER_SHARDS_MAX ? n_shards : CLUSTER_SHARDS_MAX),
        .began_ms = now_ms,
        .ended_ms = is_done ? now_ms : 0,
        .rate_kb = node_task_has_steps(q) ? q->rate_kb : 0};
    return ERR_OK;
}

static void record_aim(struct cluster_map *m, const struct cluster_map *before)
{
    struct node_task *t = &m->tasks[m->n_tasks - 1];
    t->shards_before = before->n_shards;
    t->shards_after = (uint16_t)(m->n_shards + m->splits.n);
    t->replicas_before = before->n_replicas;
    t->replicas_after = m->n_replicas;
    t->since = epoch_number(before->epoch) + 1;
}

static enum error_code make_changes(struct plan *p, const struct node_task_spec *q,
                                    struct error *err)
{
    switch (q->kind) {
    case NODE_TASK_ADD:
        return plan_add(p, q, err);
    case NODE_TASK_DRAIN:
        return plan_drain(p, q, err);
    case NODE_TASK_REMOVE:
        return plan_remove(p, q, err);
    case NODE_TASK_REPLACE:
        return plan_replace(p, q, err);
    case NODE_TASK_REBALANCE:
        return q->is_planned ? plan_steps(p, q, err) : plan_rebalance(p, err);
    case NODE_TASK_RESHAPE:
        return plan_reshape(p, q, err);
    case NODE_TASK_KINDS:
        break;
    }
    return error_set(err, ERR_INVALID, "no such kind of task");
}

/* 0 means "not yet" in a task. */
static msec_t time_of(msec_t now_ms)
{
    return now_ms < 1 ? 1 : now_ms;
}

enum error_code node_task_begin(struct cluster_map *m, const struct node_task_spec *q,
                                msec_t now_ms, uint32_t *task, struct error *err)
{
    struct cluster_map next;
    struct plan p;
    enum error_code rc = check_form(m, q, err);
    if (rc != ERR_OK)
        return rc;
    uint32_t same = find_same_task(m, q);
    if (same) {
        *task = same;
        return ERR_OK;
    }
    if ((rc = check_states(m, q, err)) != ERR_OK)
        return rc;
    next = *m;
    plan_open(&p, &next, m->last_task + 1);
    if ((rc = make_changes(&p, q, err)) != ERR_OK ||
        (rc = record_task(&p, q, time_of(now_ms), err)) != ERR_OK)
        return rc;
    if (q->kind == NODE_TASK_RESHAPE)
        record_aim(&next, m);
    plan_remove_departed(&next);
    *m = next;
    *task = p.task;
    return ERR_OK;
}

/* --- cancelling --- */

/* The shard's nodes when it was last settled, in their order. */
static size_t settled_on(const struct map_shard *s, node_id *out)
{
    size_t n = 0;
    for (size_t place = 1; place <= CLUSTER_REPLICAS_MAX; place++) {
        for (size_t i = 0; i < s->n_holders; i++) {
            if (s->holders[i].settled == place && n < CLUSTER_REPLICAS_MAX)
                out[n++] = s->holders[i].node;
        }
    }
    return n;
}

/* Finds another holder to replace a node that no longer takes replicas. Prefers the most recently
 * wanted holder, and avoids the node that the task added. 0: none. */
static node_id substitute(const struct plan *p, const struct map_shard *s, const node_id *nodes,
                          size_t n, node_id new_node)
{
    node_id last = 0;
    for (size_t i = 0; i < s->n_holders; i++) {
        node_id node = s->holders[(s->n_replicas + i) % s->n_holders].node;
        if (plan_is_among(nodes, n, node) || !is_in_state(p->m, node, MAP_NODE_IN))
            continue;
        if (node != new_node)
            return node;
        last = node;
    }
    return last;
}

/* Restores the shard's last settled placement. A node that is now drained or leaving gets nothing
 * back; another holder replaces it if possible. */
static enum error_code restore(struct plan *p, shard_id shard, node_id new_node, struct error *err)
{
    const struct map_shard *s = &p->m->shards[shard];
    node_id nodes[CLUSTER_REPLICAS_MAX], was[CLUSTER_REPLICAS_MAX];
    size_t n = 0, n_was = settled_on(s, was);
    for (size_t i = 0; i < n_was; i++) {
        if (!is_in_state(p->m, was[i], MAP_NODE_IN))
            was[i] = substitute(p, s, was, n_was, new_node);
        if (was[i])
            nodes[n++] = was[i];
    }
    if (n == 0)
        n = plan_wanted(p, shard, nodes);
    return plan_want(p, shard, nodes, n, err);
}

static enum error_code restore_shards(struct plan *p, node_id new_node, struct error *err)
{
    for (shard_id i = 0; i < p->m->n_shards; i++) {
        if (!p->m->shards[i].is_moving || p->m->shards[i].task != p->task)
            continue;
        enum error_code rc = restore(p, i, new_node, err);
        if (rc != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

static void set_state(struct plan *p, node_id id, enum map_node_state state)
{
    int at = plan_node(p, id);
    if (at >= 0)
        p->m->nodes[at].state = state;
}

/* Settled shards keep what they got, so the new number stays only if no shard has the old one. */
static void undo_aim(struct cluster_map *m, const struct node_task *t)
{
    if (m->splits.task == t->id)
        split_keep_first(&m->splits, m->splits.id != 0);
    for (size_t i = 0; i < m->n_shards; i++) {
        if (m->shards[i].n_replicas != t->replicas_after)
            m->n_replicas = t->replicas_before;
    }
}

static enum error_code undo(struct cluster_map *m, const struct node_task *t, struct error *err)
{
    struct plan p;
    plan_open(&p, m, t->id);
    node_id new_node = t->kind == NODE_TASK_ADD ? t->node : t->other;
    if (t->kind != NODE_TASK_ADD)
        set_state(&p, t->node, MAP_NODE_IN);
    enum error_code rc = restore_shards(&p, new_node, err);
    if (rc != ERR_OK)
        return rc;
    if (t->kind == NODE_TASK_RESHAPE)
        undo_aim(m, t);
    int at = plan_node(&p, new_node);
    if (at >= 0 && m->nodes[at].state == MAP_NODE_IN && p.load[at] == 0)
        m->nodes[at].state = MAP_NODE_DRAINED;
    return ERR_OK;
}

enum error_code node_task_cancel(struct cluster_map *m, uint32_t task, msec_t now_ms,
                                 struct error *err)
{
    struct cluster_map next;
    const struct node_task *t = cluster_map_task(m, task);
    if (!t)
        return error_set(err, ERR_NOT_FOUND, "there is no task %u, or it ended long ago", task);
    if (t->state == NODE_TASK_CANCELLING || t->state == NODE_TASK_CANCELLED)
        return ERR_OK;
    if (t->state == NODE_TASK_DONE)
        return error_set(err, ERR_CONFLICT, "task %u is done, there is nothing left to cancel",
                         task);
    if (is_last_epoch(m))
        return refuse_worn_map(err);
    next = *m;
    enum error_code rc = undo(&next, t, err);
    if (rc != ERR_OK)
        return rc;
    next.tasks[t - m->tasks].state = NODE_TASK_CANCELLING;
    plan_end_tasks(&next, time_of(now_ms));
    *m = next;
    return ERR_OK;
}

/* --- settling --- */

bool placement_settle(struct cluster_map *m, shard_id shard, uint64_t changed, msec_t now_ms)
{
    if (shard >= cluster_map_groups(m) || !m->shards[shard].is_moving ||
        m->shards[shard].changed != changed || is_last_epoch(m))
        return false;
    struct map_shard *s = &m->shards[shard];
    m->epoch++;
    s->is_moving = false;
    memset(&s->holders[s->n_replicas], 0,
           (size_t)(s->n_holders - s->n_replicas) * sizeof s->holders[0]);
    s->n_holders = s->n_replicas;
    for (uint8_t i = 0; i < s->n_replicas; i++)
        s->holders[i].settled = (uint8_t)(i + 1);
    plan_end_tasks(m, time_of(now_ms));
    plan_remove_departed(m);
    return true;
}

/* --- map changes --- */

static enum error_code begin_generation(struct cluster_map *m, struct bytes encoded,
                                        struct error *err)
{
    struct cluster_map next;
    enum error_code rc = cluster_map_decode(encoded, &next, err);
    if (rc != ERR_OK)
        return rc;
    if (!epoch_is_restored(next.epoch))
        return error_set(err, ERR_INVALID, "expected the first map of a restored cluster");
    if (generation_of_epoch(next.epoch) < generation_of_epoch(m->epoch))
        return error_set(err, ERR_CONFLICT, "the cluster map is of a later restore");
    if (generation_of_epoch(next.epoch) > generation_of_epoch(m->epoch))
        *m = next;
    return ERR_OK;
}

enum error_code map_change_apply(struct cluster_map *m, const struct map_change *c, msec_t now_ms,
                                 uint32_t *task, struct error *err)
{
    *task = 0;
    switch (c->op) {
    case MAP_CHANGE_BEGIN:
        return node_task_begin(m, &c->request, now_ms, task, err);
    case MAP_CHANGE_CANCEL:
        *task = c->task;
        return node_task_cancel(m, c->task, now_ms, err);
    case MAP_CHANGE_SETTLE:
        (void)placement_settle(m, c->shard, c->changed, now_ms);
        return ERR_OK;
    case MAP_CHANGE_SPLIT:
        (void)split_begin(m, c->changed, c->founder);
        return ERR_OK;
    case MAP_CHANGE_SPLIT_END:
        (void)split_finish(m, c->end, now_ms);
        return ERR_OK;
    case MAP_CHANGE_RESTORE:
        return begin_generation(m, c->map, err);
    case MAP_CHANGE_SEED:
    case MAP_CHANGE_READ:
        return ERR_OK;
    }
    return error_set(err, ERR_INVALID, "unknown map change");
}
