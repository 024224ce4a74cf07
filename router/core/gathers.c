#include "gathers.h"

#include "audit.h"
#include "kind_sync.h"

enum { MISMATCH_LOG_MS = 10000 };

void gathers_close(struct gathers *g)
{
    gather_effects_free(&g->effects);
}

static void finish(struct gathers *g, struct task *t, const struct response *answer)
{
    struct response resp = *answer;
    usec_t took_us = g->turn->now_us - t->began_us;
    if (resp.code != ERR_OK || took_us >= (usec_t)(GATHER_RESEND_MS - 1) * 1000)
        shards_cancel(g->shards, task_ref(t, 0)); /* other parts and resent copies may still run */
    if (resp.code == ERR_MISMATCH && !t->client && g->turn->now >= g->mismatch_ms) {
        log_event(g->turn->o.log, LOG_LEVEL_ERROR, "rules_mismatch", "text=\"%.*s\"",
                  (int)resp.text.len, (const char *)resp.text.data);
        g->mismatch_ms = g->turn->now + MISMATCH_LOG_MS;
    }
    if (t->share)
        share_note_join_time(t->share, (usec_t)gather_join_cost_us(t->state), g->turn->now);
    if (resp.n_explain)
        resp.nanos = (uint64_t)took_us * 1000;
    if (t->type == REQUEST_CHECK && resp.code == ERR_OK && resp.n_pending == 0)
        g->on_checked(g->checked_ctx, t, &resp);
    else
        tasks_end(g->tasks, t, &resp);
}

/* A restricted key, such as a till's, has no more claim to the query threads than a reader. */
static uint16_t asker_of(const struct gathers *g, const struct task *t)
{
    if (!t->share) /* the router's own */
        return 0;
    bool is_restricted = gate_grant(g->tasks->gate, t->caller) != NULL;
    return (uint16_t)(share_asker(t->share, g->turn->now) | (is_restricted ? ENVELOPE_READER : 0));
}

static void send_command(struct gathers *g, const struct task *t, const struct gather_effect *e)
{
    struct ref ref = task_ref(t, e->call);
    if (e->lane == GATHER_QUERY)
        shards_send_query(g->shards, e->shard, e->stale ? LANE_STALE_QUERY : LANE_QUERY, e->command,
                          ref, asker_of(g, t));
    else
        shards_send(g->shards, e->shard, e->lane == GATHER_READ ? LANE_READ : LANE_WRITE,
                    e->command, ref);
}

void gathers_perform(struct gathers *g, const struct task *t, const struct gather_effect *e)
{
    if (e->kind == GATHER_SEND)
        send_command(g, t, e);
    else if (e->kind == GATHER_LEARN)
        schemas_learn(g->schemas, e->catalogue);
}

/* A stale query has passed the gate before the router had a schema, and has now learned the rules.
 */
static bool is_unserved(const struct gathers *g, const struct task *t, struct error *err)
{
    return t->client && request_may_be_stale(t->type) &&
           schemas_require_served(g->schemas, err) == ERR_CONFLICT;
}

static void perform(struct gathers *g, struct task *t)
{
    struct error err;
    for (size_t i = 0; i < g->effects.n; i++) {
        const struct gather_effect *e = &g->effects.items[i];
        if (e->kind == GATHER_ANSWER) {
            finish(g, t, e->answer);
            return;
        }
        gathers_perform(g, t, e);
        if (e->kind == GATHER_LEARN && is_unserved(g, t, &err)) {
            finish(g, t, &(struct response){.code = err.code, .text = bytes_of_str(err.msg)});
            return;
        }
    }
    tasks_wake_at(g->tasks, t, gather_wake_ms(t->state));
}

void gathers_complete(struct gathers *g, const struct task *t, msec_t time_ms,
                      struct gather_start *start)
{
    start->schema = schemas_current(g->schemas);
    start->node_of_shard = shards_leaders(g->shards);
    start->catalogue = g->schemas->catalogue;
    start->map_epoch = g->map_cache->map.epoch;
    start->n_shards = g->map_cache->map.n_shards;
    start->map = &g->map_cache->map;
    start->today = clock_day_of_ms(time_ms);
    start->now = moment_now_of_ms(time_ms);
    start->time_ms = time_ms;
    start->listing = turn_random(g->turn) | 1;
    start->deadline_ms = t->deadline_ms;
}

static void begin(struct gathers *g, struct task *t, struct gather_start start)
{
    gathers_complete(g, t, turn_cluster_ms(g->turn), &start);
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

/* True: the task has failed, or waits for newer kinds of coupon. */
static bool stops_at_kinds(struct gathers *g, struct task *t, const struct request *q)
{
    struct error err;
    if (q->type != REQUEST_AUTOMATION_DEFINE && q->type != REQUEST_AUTOMATION_CHECK &&
        q->type != REQUEST_CAMPAIGN_DEFINE && q->type != REQUEST_CAMPAIGN_CHECK)
        return false;
    kind_sync_begin(g->kind_sync, t);
    const enum error_code rc = gather_check_kinds(q, &g->kind_sync->kinds,
                                                  clock_day_of_ms(turn_cluster_ms(g->turn)), &err);
    if (kind_sync_defer(g->kind_sync, t, q))
        return true;
    if (rc != ERR_OK)
        tasks_fail(g->tasks, t, rc, err.msg);
    return rc != ERR_OK;
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct gathers *g = owner;
    struct grant *grant = gate_grant(g->tasks->gate, t->caller);
    struct gather_start start = {.request = q, .grant = grant, .kinds = &g->kind_sync->kinds};
    struct router_key_name key = {0};
    _Static_assert((int)KEY_NAME_MAX <= (int)NAME_MAX_LEN, "an author travels as a name");
    if (stops_at_kinds(g, t, q))
        return;
    if (q->type == REQUEST_UNDO && !audit_begin(g->turn, &t->caller->who, q->type, t->subject)) {
        struct error err;
        tasks_fail(g->tasks, t, audit_refuse(g->turn, "nothing was undone", &err), err.msg);
        return;
    }
    if (q->type == REQUEST_SCHEMA_APPLY || q->type == REQUEST_UNDO ||
        request_is(q->type, REQUEST_IS_OF_CAMPAIGNS) ||
        request_command(q->type) == COMMAND_DIRECTORY_SET) {
        start.is_admin = (t->caller->who.roles & ROLE_ADMIN) != 0;
        g->turn->o.ports->name_key(g->turn->o.ctx, &t->caller->who, &key);
        start.author = bytes_of_str(key.name);
        start.source = bytes_of_str(t->caller->who.source);
    }
    t->asked_ms = g->turn->now - q->asked_ms;
    begin(g, t, start);
}

/* A node has stopped the query for another key's. That does not prolong a penalty, which could
 * otherwise never end. */
static void give_way(struct gathers *g, struct task *t)
{
    if (!share_is_penalised(t->share, g->turn->now))
        share_overrun(t->share, g->turn->now);
    g->turn->o.ports->note_excess(g->turn->o.ctx, &t->client->from, EXCESS_SHARE);
    shards_cancel(g->shards, task_ref(t, 0));
    tasks_fail(g->tasks, t, ERR_BUSY, "the query held up other keys; simplify it, or ask later");
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct gathers *g = owner;
    if (t->share)
        share_note_query_time(t->share, (usec_t)(reply->nanos / 1000), g->turn->now);
    if (t->share && request_answer(t->type) == REQUEST_ANSWER_REPORT)
        share_note_answer(t->share, t->demand, reply->content.len, g->turn->now);
    if (t->share && reply->status == REPLY_ERROR && reply->error == ERR_CANCELLED) {
        give_way(g, t);
        return;
    }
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

static void on_layout(void *owner, struct task *t)
{
    struct gathers *g = owner;
    g->effects.n = 0;
    gather_follow_layout(t->state, g->map_cache->map.n_shards, g->turn->now, &g->effects);
    perform(g, t);
}

static void on_cancel(void *owner, struct task *t)
{
    struct gathers *g = owner;
    if (t->share->budget.is_reader) /* the nodes report no time for a cancelled query */
        share_waste(t->share, t->demand.cost_us, g->turn->now);
    shards_cancel(g->shards, task_ref(t, 0));
    tasks_end_cancelled(g->tasks, t);
}

static void on_free(void *state)
{
    gather_free(state);
}

const struct task_kind GATHERS_KIND = {.start = on_start,
                                       .reply = on_reply,
                                       .tick = on_tick,
                                       .cancel = on_cancel,
                                       .free = on_free,
                                       .follow_layout = on_layout};
