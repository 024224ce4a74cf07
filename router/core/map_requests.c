#include "map_requests.h"

#include <base/alloc.h>
#include <cluster/generation.h>
#include <cluster/listen.h>
#include <cluster/placement.h>
#include <admin/map_request.h>

#include <stdlib.h>
#include <string.h>

/* `Response.map` has the plain form, which knows no RESHAPE. */
static void put_plain(struct cluster_map *map, struct buf *out)
{
    for (struct node_task *t = map->tasks; t < map->tasks + map->n_tasks; t++)
        t->kind = t->kind == NODE_TASK_RESHAPE ? NODE_TASK_REBALANCE : t->kind;
    cluster_map_encode_plain(map, out);
}

static void answer(struct map_requests *e, struct task *t, struct response resp)
{
    struct cluster_map *map = alloc_or_abort(sizeof *map);
    struct buf plain = {0}, whole = {0};
    if (resp.map.len && cluster_map_decode(resp.map, map, NULL) == ERR_OK &&
        (!cluster_map_is_plain(map) || epoch_is_rehearsal(map->epoch))) {
        if (!cluster_map_is_plain(map))
            cluster_map_encode_whole(map, &whole);
        resp.whole_map = buf_bytes(&whole);
        put_plain(map, &plain);
        resp.map = buf_bytes(&plain);
    }
    free(map);
    resp.map_epoch = e->map_cache->map.epoch;
    tasks_end(e->tasks, t, &resp);
    buf_free(&plain);
    buf_free(&whole);
}

static void perform(struct map_requests *e, struct task *t, enum map_request_step step)
{
    if (step == MAP_REQUEST_SEND)
        shards_send(e->shards, MAP_REQUEST_SHARD, LANE_WRITE, map_request_command(t->state),
                    task_ref(t, 0));
    if (step != MAP_REQUEST_ANSWER) {
        tasks_wake_at(e->tasks, t, map_request_wake_ms(t->state));
        return;
    }
    struct response resp = *map_request_answer(t->state);
    if (resp.map.len)
        map_cache_take(e->map_cache, 0, resp.map); /* the client may go on by it at once */
    answer(e, t, resp);
}

/* As the cluster file's own rule: plain text stays on this machine. */
static bool is_exposed(const struct map_requests *e, const struct request *q)
{
    struct map_change c;
    char listen[MAP_ENDPOINT_MAX] = "";
    if (q->type != REQUEST_NODE_TASK || !e->turn->o.config->security.plain ||
        map_change_decode(q->change, &c, NULL) != ERR_OK || c.op != MAP_CHANGE_BEGIN ||
        c.request.listen.len == 0 || c.request.listen.len >= sizeof listen)
        return false; /* shard 0 reports other mistakes */
    memcpy(listen, c.request.listen.data, c.request.listen.len);
    return !listen_is_loopback(listen);
}

static void ask_shard(struct map_requests *e, struct task *t, const struct request *q)
{
    struct buf read = {0};
    map_change_encode(&(struct map_change){.op = MAP_CHANGE_READ}, &read);
    struct bytes change = q->type == REQUEST_NODES ? buf_bytes(&read) : q->change;
    t->state = map_request_new(change, e->turn->now, t->deadline_ms);
    buf_free(&read);
    if (t->state)
        perform(e, t, map_request_tick(t->state, e->turn->now));
    else
        tasks_fail(e->tasks, t, ERR_NOMEM, NULL);
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct map_requests *e = owner;
    if (is_exposed(e, q))
        tasks_fail(e->tasks, t, ERR_INVALID,
                   "security: none is for this machine only: expected an endpoint "
                   "\"tcp://127.0.0.1:port\"; or give the cluster keys");
    else if (q->type == REQUEST_NODES && q->stale_ok)
        answer(e, t, (struct response){.map = buf_bytes(&e->map_cache->encoded)});
    else
        ask_shard(e, t, q);
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct map_requests *e = owner;
    (void)shard;
    (void)call;
    perform(e, t, map_request_reply(t->state, reply, e->turn->now));
}

static void on_tick(void *owner, struct task *t)
{
    struct map_requests *e = owner;
    enum map_request_step step = map_request_tick(t->state, e->turn->now);
    metric_bump(&e->turn->figures.resends, step == MAP_REQUEST_SEND);
    perform(e, t, step);
}

static void on_cancel(void *owner, struct task *t)
{
    struct map_requests *e = owner;
    tasks_end_cancelled(e->tasks, t);
}

static void on_free(void *state)
{
    map_request_free(state);
}

const struct task_kind MAP_REQUESTS_KIND = {
    .start = on_start, .reply = on_reply, .tick = on_tick, .cancel = on_cancel, .free = on_free};
