#include <health/tasks.h>

#include <stdio.h>

static const char *const KINDS[] = {[ONEID_TASK_ADD] = "add",
                                    [ONEID_TASK_DRAIN] = "drain",
                                    [ONEID_TASK_REMOVE] = "remove",
                                    [ONEID_TASK_REPLACE] = "replace",
                                    [ONEID_TASK_REBALANCE] = "rebalance",
                                    [ONEID_TASK_RESHAPE] = "reshape"};
static const char *const STATES[] = {[ONEID_TASK_RUNNING] = "running",
                                     [ONEID_TASK_DONE] = "done",
                                     [ONEID_TASK_CANCELLING] = "cancelling",
                                     [ONEID_TASK_CANCELLED] = "cancelled"};

/* A later release may have more values. */
#define NAME_OF(names, value)                                                                      \
    ((size_t)(value) < sizeof(names) / sizeof *(names) ? (names)[value] : "other")

const char *node_state_name(enum oneid_node_state state)
{
    static const char *const NAMES[] = {"in", "drained", "leaving"};
    return NAME_OF(NAMES, state);
}

bool task_is_running(const struct oneid_task *t)
{
    return t->state == ONEID_TASK_RUNNING || t->state == ONEID_TASK_CANCELLING;
}

static void describe_reshape(const struct oneid_task *t, char *out, size_t size)
{
    char shards[32] = "", replicas[32] = "";
    if (t->shards_after != t->shards_before)
        (void)snprintf(shards, sizeof shards, "%u to %u shards", t->shards_before, t->shards_after);
    if (t->replicas_after != t->replicas_before)
        (void)snprintf(replicas, sizeof replicas, "%u to %u replicas", t->replicas_before,
                       t->replicas_after);
    (void)snprintf(out, size, "%s%s%s", shards[0] || replicas[0] ? shards : "rebalance",
                   shards[0] && replicas[0] ? ", " : "", replicas);
}

void task_describe(const struct oneid_task *t, char *out, size_t size)
{
    if (t->kind == ONEID_TASK_REPLACE)
        (void)snprintf(out, size, "replace node %u by node %u", t->node, t->other);
    else if (t->kind == ONEID_TASK_RESHAPE)
        describe_reshape(t, out, size);
    else if (t->kind == ONEID_TASK_REBALANCE)
        (void)snprintf(out, size, "%s", NAME_OF(KINDS, t->kind));
    else
        (void)snprintf(out, size, "%s node %u", NAME_OF(KINDS, t->kind), t->node);
}

void task_state(const struct oneid_task *t, char *out, size_t size)
{
    /* A split counts twice, and its parent may move before. */
    const char *unit = t->shards_after > t->shards_before ? "changes" : "shards";
    if (task_is_running(t))
        (void)snprintf(out, size, "%s, %u of %u %s left", NAME_OF(STATES, t->state), t->left,
                       t->n_shards, unit);
    else
        (void)snprintf(out, size, "%s, %u %s%s", NAME_OF(STATES, t->state), t->n_shards, unit,
                       t->state == ONEID_TASK_CANCELLED ? " planned" : "");
}

void node_emit_task(struct emit *e, const struct oneid_task *t)
{
    emit_unsigned(e, "task", t->id);
    emit_string(e, "kind", NAME_OF(KINDS, t->kind));
    emit_string(e, "state", NAME_OF(STATES, t->state));
    if (t->node)
        emit_unsigned(e, "node", t->node);
    if (t->other)
        emit_unsigned(e, "other", t->other);
    if (t->kind == ONEID_TASK_RESHAPE) {
        emit_unsigned(e, "shards_before", t->shards_before);
        emit_unsigned(e, "shards_after", t->shards_after);
        emit_unsigned(e, "replicas_before", t->replicas_before);
        emit_unsigned(e, "replicas_after", t->replicas_after);
    }
    emit_unsigned(e, "shards", t->n_shards);
    emit_unsigned(e, "left", t->left);
    emit_integer(e, "began", t->began_ms);
    if (t->ended_ms)
        emit_integer(e, "ended", t->ended_ms);
}
