#include "gathers.h"

void gathers_close(struct gathers *g)
{
    gather_effects_free(&g->effects);
}

static void finish(struct gathers *g, struct task *t, const struct response *answer)
{
    struct response resp = *answer;
    usec_t took_us = g->turn->now_us - t->began_us;
    if (took_us >= (usec_t)(GATHER_RESEND_MS - 1) * 1000)
        shards_cancel(g->shards, task_ref(t, 0)); /* copies that were sent again may still run */
    if (resp.n_explain)
        resp.nanos = (uint64_t)took_us * 1000;
    tasks_end(g->tasks, t, &resp);
}

static void perform(struct gathers *g, struct task *t)
{
    static const enum lane LANE_OF[] = {
        [GATHER_READ] = LANE_READ, [GATHER_QUERY] = LANE_QUERY, [GATHER_WRITE] = LANE_WRITE};
    for (size_t i = 0; i < g->effects.n; i++) {
        const struct gather_effect *e = &g->effects.items[i];
        switch (e->kind) {
        case GATHER_SEND:
            shards_send(g->shards, e->shard, e->stale ? LANE_STALE_QUERY : LANE_OF[e->lane],
                        e->command, task_ref(t, e->call));
            break;
        case GATHER_LEARN:
            schemas_learn(g->schemas, e->catalogue);
            break;
        case GATHER_ANSWER:
            finish(g, t, e->answer);
            return;
        }
    }
    tasks_wake_at(g->tasks, t, gather_wake_ms(t->state));
}

static void begin(struct gathers *g, struct task *t, struct gather_start start)
{
    start.schema = schemas_current(g->schemas);
    start.node_of_shard = shards_leaders(g->shards);
    start.catalogue = g->schemas->catalogue;
    start.map_epoch = g->atlas->map.epoch;
    start.n_shards = g->atlas->map.n_shards;
    start.today = clock_day_of_ms(turn_cluster_ms(g->turn));
    start.listing = turn_random(g->turn) | 1;
    start.deadline_ms = t->deadline_ms;
    g->effects.n = 0;
    t->state = gather_new(&start, g->turn->now, &g->effects);
    if (t->state)
        perform(g, t);
    else
        tasks_fail(g->tasks, t, ERR_NOMEM, NULL);
}

void gathers_fetch(struct gathers *g, struct task *t, const uint64_t *versions, shard_id from)
{
    begin(g, t, (struct gather_start){.versions = versions, .fetch_from = from});
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct gathers *g = owner;
    struct grant *grant = gate_grant(g->tasks->gate, &t->client->from);
    begin(g, t, (struct gather_start){.request = q, .grant = grant});
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct gathers *g = owner;
    g->effects.n = 0;
    gather_reply(t->state, shard, call, reply, g->turn->now, &g->effects);
    perform(g, t);
}

static void on_tick(void *owner, struct task *t)
{
    struct gathers *g = owner;
    g->effects.n = 0;
    gather_tick(t->state, g->turn->now, &g->effects);
    for (size_t i = 0; i < g->effects.n; i++)
        metric_bump(&g->turn->figures.resends, g->effects.items[i].kind == GATHER_SEND);
    perform(g, t);
}

static void on_cancel(void *owner, struct task *t)
{
    struct gathers *g = owner;
    shards_cancel(g->shards, task_ref(t, 0));
    tasks_end_cancelled(g->tasks, t);
}

static void on_free(void *state)
{
    gather_free(state);
}

const struct task_kind GATHERS_KIND = {on_start, on_reply, on_tick, on_cancel, on_free};
