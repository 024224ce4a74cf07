#include "upkeep.h"

#include "groups.h"
#include "reshape.h"

void upkeep_visit(struct world *w)
{
    if (w->healed)
        return;
    enum upkeep kind = world_chance(w, 300) ? UPKEEP_TASK : world_between(w, 0, UPKEEP_CHECK);
    calls_send(w, world_between(w, 0, w->plan.n_routers - 1), CALL_UPKEEP, kind);
    world_schedule(w, world_between(w, 20, 900), EVENT_UPKEEP);
}

static node_id any_node(struct world *w)
{
    return (node_id)world_between(w, 1, w->plan.n_nodes);
}

/* Many of these make no sense, and are refused. */
static struct node_task_spec any_task(struct world *w)
{
    struct node_task_spec q = {.kind = world_between(w, NODE_TASK_ADD, NODE_TASK_REBALANCE)};

    q.last_task = groups_map(w)->last_task;
    q.node = q.kind == NODE_TASK_REBALANCE ? 0 : any_node(w);
    while (q.kind == NODE_TASK_REPLACE && (q.other == 0 || q.other == q.node))
        q.other = any_node(w);
    if (q.kind == NODE_TASK_ADD || q.other)
        q.listen = bytes_of_str(w->config->nodes[(q.other ? q.other : q.node) - 1].listen);
    world_trace(w, "task %d for node ids %u, %u", (int)q.kind, q.node, q.other);
    return q;
}

void upkeep_put(struct world *w, enum upkeep kind, struct buf *out)
{
    struct map_change c = {.op = MAP_CHANGE_CANCEL, .task = groups_map(w)->last_task};
    struct request q = {.type = REQUEST_CHECK};
    struct buf change = {0};

    if (kind == UPKEEP_LEAD) {
        q = (struct request){.type = REQUEST_LEAD, .node = any_node(w)};
        q.shard = world_between(w, 0, groups_map(w)->n_shards - 1U);
    } else if (kind != UPKEEP_CHECK) {
        if (kind == UPKEEP_RESHAPE)
            c = (struct map_change){.op = MAP_CHANGE_BEGIN, .request = reshape_task(w)};
        else if (kind == UPKEEP_TASK || c.task == 0)
            c = (struct map_change){.op = MAP_CHANGE_BEGIN, .request = any_task(w)};
        map_change_encode(&c, &change);
        q = (struct request){.type = REQUEST_NODE_TASK, .change = buf_bytes(&change)};
    }
    request_encode(&q, out);
    buf_free(&change);
}

void upkeep_on_answer(struct world *w, enum upkeep kind, const struct response *a)
{
    if (kind == UPKEEP_LEAD && a->code == ERR_INVALID && w->seen.forks > 0)
        return; /* the router has yet to hear of the shard */
    if (a->code == ERR_OK) {
        w->seen.tasks += kind == UPKEEP_TASK;
        w->seen.reshapes += kind == UPKEEP_RESHAPE;
        w->seen.cancels += kind == UPKEEP_CANCEL;
        w->seen.checks += kind == UPKEEP_CHECK;
    } else if (!error_is_retryable(a->code) && a->code != ERR_CONFLICT &&
               a->code != ERR_NOT_FOUND && a->code != ERR_IO) { /* the audit log fails at times */
        world_fail(w, "upkeep of kind %d is answered %s", (int)kind, error_name(a->code));
    }
}
