#include "errands.h"

#include <cluster/listen.h>
#include <cluster/placement.h>
#include <gather/errand.h>

#include <string.h>

static void perform(struct errands *e, struct task *t, enum errand_step step)
{
    if (step == ERRAND_SEND)
        shards_send(e->shards, ERRAND_SHARD, LANE_WRITE, errand_command(t->state), task_ref(t, 0));
    if (step != ERRAND_ANSWER) {
        tasks_wake_at(e->tasks, t, errand_wake_ms(t->state));
        return;
    }
    struct response resp = *errand_answer(t->state);
    if (resp.map.len)
        atlas_take(e->atlas, 0, resp.map); /* the client may go on by it at once */
    resp.map_epoch = e->atlas->map.epoch;
    tasks_end(e->tasks, t, &resp);
}

/* As the cluster file's own rule: plain text stays on this machine. */
static bool is_exposed(const struct errands *e, const struct request *q)
{
    struct placement_change c;
    char listen[MAP_ENDPOINT_MAX] = "";
    if (q->type != REQUEST_NODE_TASK || !e->turn->o.config->security.plain ||
        placement_change_decode(q->change, &c, NULL) != ERR_OK || c.op != PLACEMENT_BEGIN ||
        c.request.listen.len == 0 || c.request.listen.len >= sizeof listen)
        return false; /* shard 0 reports other mistakes */
    memcpy(listen, c.request.listen.data, c.request.listen.len);
    return !listen_is_loopback(listen);
}

static void ask_shard(struct errands *e, struct task *t, const struct request *q)
{
    struct buf read = {0};
    placement_change_encode(&(struct placement_change){.op = PLACEMENT_READ}, &read);
    struct bytes change = q->type == REQUEST_NODES ? buf_bytes(&read) : q->change;
    t->state = errand_new(change, e->turn->now, t->deadline_ms);
    buf_free(&read);
    if (t->state)
        perform(e, t, errand_tick(t->state, e->turn->now));
    else
        tasks_fail(e->tasks, t, ERR_NOMEM, NULL);
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct errands *e = owner;
    struct response own = {.map = buf_bytes(&e->atlas->encoded), .map_epoch = e->atlas->map.epoch};
    if (is_exposed(e, q))
        tasks_fail(e->tasks, t, ERR_INVALID,
                   "security: none is for this machine only: expected an endpoint "
                   "\"tcp://127.0.0.1:port\"; or give the cluster keys");
    else if (q->type == REQUEST_NODES && q->stale_ok)
        tasks_end(e->tasks, t, &own);
    else
        ask_shard(e, t, q);
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct errands *e = owner;
    (void)shard;
    (void)call;
    perform(e, t, errand_reply(t->state, reply, e->turn->now));
}

static void on_tick(void *owner, struct task *t)
{
    struct errands *e = owner;
    enum errand_step step = errand_tick(t->state, e->turn->now);
    metric_bump(&e->turn->figures.resends, step == ERRAND_SEND);
    perform(e, t, step);
}

static void on_cancel(void *owner, struct task *t)
{
    struct errands *e = owner;
    tasks_end_cancelled(e->tasks, t);
}

static void on_free(void *state)
{
    errand_free(state);
}

const struct task_kind ERRANDS_KIND = {on_start, on_reply, on_tick, on_cancel, on_free};
