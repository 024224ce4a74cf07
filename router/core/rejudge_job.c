#include "rejudge_job.h"

#include <cluster/rules.h>
#include <proto/rejudging.h>

enum {
    SETTLE_MS = 2000, /* until the orders that other routers judged by an older copy are stored */
    PAGE_DEADLINE_MS = 30000,
    RETRY_MS = 5000,
    AGAIN_MS = 3600000,
    REST_FACTOR = 4 /* times as long as the pass took */
};

void rejudge_job_init(struct rejudge_job *j, struct table_sync *tables)
{
    const struct gathers *g = tables->gathers;
    *j = (struct rejudge_job){.tables = tables, .asks = {.turn = g->turn, .shards = g->shards}};
}

void rejudge_job_close(struct rejudge_job *j)
{
    asks_close(&j->asks);
    buf_free(&j->content);
}

static void end_pass(struct rejudge_job *j, struct task *t, bool is_whole)
{
    const msec_t now = j->asks.turn->now;
    j->rested_ms = now + (is_whole ? REST_FACTOR * (now - j->begun_ms) : RETRY_MS);
    j->due_ms = is_whole ? now + AGAIN_MS : now;
    tasks_release(j->tables->gathers->tasks, t);
}

static void ask(struct rejudge_job *j, struct task *t, msec_t delay_ms)
{
    t->deadline_ms = j->asks.turn->now + PAGE_DEADLINE_MS;
    asks_add(&j->asks, j->shard,
             (struct command){.type = COMMAND_REJUDGE, .content = buf_bytes(&j->content)},
             delay_ms);
}

static void begin_shard(struct rejudge_job *j, struct task *t, shard_id shard, msec_t delay_ms)
{
    j->shard = shard;
    buf_reset(&j->content);
    rejudging_put_place(&j->content, (struct rejudging_place){0});
    ask(j, t, delay_ms);
}

static void go_on(void *owner, struct task *t)
{
    struct rejudge_job *j = owner;
    const struct gathers *g = j->tables->gathers;
    if (g->turn->now >= t->deadline_ms || g->map_cache->map.n_shards != j->asks.n_shards)
        end_pass(j, t, false);
    else if (j->asks.n_open == 0)
        end_pass(j, t, true);
    else
        tasks_wake_at(g->tasks, t, min_i64(asks_flush(&j->asks), t->deadline_ms));
}

/* The verdicts on a shard's last page go with a place behind all people. */
static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct rejudge_job *j = owner;
    if (asks_take(&j->asks, shard, call, reply)) {
        struct reader r = reader_of(reply->content);
        const struct rejudging_place end = rejudging_take_place(&r);
        if (reply->status != REPLY_OK || !r.ok) {
            end_pass(j, t, false);
            return;
        }
        buf_reset(&j->content);
        rejudging_put_place(&j->content,
                            end.person ? end : (struct rejudging_place){UINT64_MAX, INT64_MAX, 0});
        const size_t n = rejudging_judge(&r, schemas_current(j->tables->gathers->schemas),
                                         &j->tables->rows, &j->content);
        if (end.person || n > 0)
            ask(j, t, 0);
        else if (shard + 1 < j->asks.n_shards)
            begin_shard(j, t, (shard_id)(shard + 1), 0);
    }
    go_on(j, t);
}

msec_t rejudge_job_wake_ms(const struct rejudge_job *j)
{
    const struct gathers *g = j->tables->gathers;
    if (j->tables->n_copies == 0 || !g->schemas->catalogue ||
        g->schemas->catalogue->rules < RULES_ONE_MODEL || tasks_find(g->tasks, j->task))
        return TIMERS_NEVER;
    return j->seen_copies != j->tables->n_copies ? j->rested_ms : max_i64(j->rested_ms, j->due_ms);
}

void rejudge_job_tick(struct rejudge_job *j)
{
    static const struct task_kind PASS = {.reply = on_reply, .tick = go_on};
    const struct gathers *g = j->tables->gathers;
    if (rejudge_job_wake_ms(j) > g->turn->now)
        return;
    struct task *t = tasks_take(g->tasks, &PASS, j, PAGE_DEADLINE_MS);
    if (!t) {
        j->rested_ms = g->turn->now + RETRY_MS;
        return;
    }
    j->seen_copies = j->tables->n_copies;
    j->begun_ms = g->turn->now + SETTLE_MS;
    j->task = task_ref(t, 0);
    j->asks.task = t;
    asks_reset(&j->asks, g->map_cache->map.n_shards);
    begin_shard(j, t, 0, SETTLE_MS);
    go_on(j, t);
}
