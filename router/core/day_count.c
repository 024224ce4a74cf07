#include "day_count.h"

#include <base/iso_time.h>
#include <count/sizes.h>

enum {
    LOOK_MS = 500,
    LEAD_MS = 2000,
    GRACE_MS = 10 * 60 * 1000,
    DEADLINE_MS = 5 * 60 * 1000, /* of one count */
    AGAIN_MS = 5000,
    STORE_AGAIN_MS = 1000,
    MINUTE_MS = 60 * 1000
};
#define CALL_STORE UINT32_MAX

/* --- the task --- */

static void end(struct day_count *c, struct task *t, bool is_stored)
{
    const struct turn *turn = c->gathers->turn;
    if (is_stored && c->counted == c->day)
        c->until_ms = 0;
    c->again_ms = turn->now + AGAIN_MS;
    c->is_running = false;
    buf_free(&c->sums);
    shards_cancel(c->gathers->shards, task_ref(t, 0));
    tasks_release(c->gathers->tasks, t);
}

static void store(struct day_count *c, struct task *t)
{
    struct gathers *g = c->gathers;
    struct command add = {.type = COMMAND_SIZES_ADD, .content = buf_bytes(&c->sums)};
    shards_send(g->shards, 0, LANE_WRITE, &add, task_ref(t, CALL_STORE));
    tasks_wake_at(g->tasks, t, g->turn->now + STORE_AGAIN_MS);
}

static void on_counted(struct day_count *c, struct task *t, const struct response *answer)
{
    const struct catalogue *catalogue = c->gathers->schemas->catalogue;
    if (answer->code == ERR_OK && !answer->partial && answer->catalogue == catalogue->version)
        sizes_pack(catalogue, answer, c->counted, &c->sums);
    if (c->sums.len > 0)
        store(c, t);
    else
        end(c, t, false);
}

static void perform(struct day_count *c, struct task *t)
{
    struct gathers *g = c->gathers;
    for (size_t i = 0; i < c->effects.n; i++) {
        const struct gather_effect *e = &c->effects.items[i];
        if (e->kind == GATHER_ANSWER) {
            on_counted(c, t, e->answer);
            return;
        }
        gathers_perform(g, t, e);
    }
    tasks_wake_at(g->tasks, t, gather_wake_ms(t->state));
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct day_count *c = owner;
    if (call == CALL_STORE && reply->status == REPLY_OK)
        end(c, t, true);
    else if (c->sums.len == 0) {
        c->effects.n = 0;
        gather_reply(t->state, shard, call, reply, c->gathers->turn->now, &c->effects);
        perform(c, t);
    }
}

static void on_tick(void *owner, struct task *t)
{
    struct day_count *c = owner;
    msec_t now = c->gathers->turn->now;
    if (c->sums.len == 0) {
        c->effects.n = 0;
        gather_tick(t->state, now, &c->effects);
        perform(c, t);
    } else if (now < t->deadline_ms) {
        store(c, t);
    } else {
        end(c, t, false);
    }
}

static void on_free(void *state)
{
    gather_free(state);
}

static void begin(struct day_count *c)
{
    static const struct task_kind KIND = {.reply = on_reply, .tick = on_tick, .free = on_free};
    struct gathers *g = c->gathers;
    struct task *t = tasks_take(g->tasks, &KIND, c, DEADLINE_MS);
    if (!t)
        return;
    msec_t at_ms = turn_cluster_ms(g->turn);
    while (clock_day_of_ms(at_ms) > c->day)
        at_ms -= MINUTE_MS;
    struct request refresh = {.type = REQUEST_REFRESH};
    struct gather_start start = {.request = &refresh};
    gathers_complete(g, t, at_ms, &start);
    c->is_running = true;
    c->counted = c->day;
    c->effects.n = 0;
    t->state = gather_new(&start, g->turn->now, &c->effects);
    if (t->state)
        perform(c, t);
    else
        end(c, t, false);
}

/* --- the day --- */

/* A router that was there when the day ended may count it, even if the clocks have jumped. */
static void look_at_day(struct day_count *c, const struct catalogue *catalogue)
{
    const struct turn *turn = c->gathers->turn;
    msec_t time_ms = turn_cluster_ms(turn);
    int32_t day = clock_day_of_ms(time_ms + LEAD_MS) - 1;
    bool was_there = day == c->day + 1 && turn->now - c->seen_ms < GRACE_MS;
    c->seen_ms = turn->now;
    if (day == c->day)
        return;
    bool is_recent = day > c->day && (was_there || clock_day_of_ms(time_ms - GRACE_MS) <= day);
    bool has_segments = catalogue->rules >= RULES_MEASURES && catalogue->n > 0;
    c->day = day;
    c->again_ms = 0;
    c->until_ms = is_recent && has_segments ? turn->now + GRACE_MS : 0;
}

void day_count_tick(struct day_count *c)
{
    const struct gathers *g = c->gathers;
    const struct turn *turn = g->turn;
    if (!turn->has_time || !g->map_cache->has_map || schemas_number(g->schemas) == 0 ||
        turn->now - c->seen_ms < LOOK_MS)
        return;
    look_at_day(c, g->schemas->catalogue);
    if (c->is_running || c->until_ms == 0 || turn->now < c->again_ms)
        return;
    if (turn->now < c->until_ms) {
        begin(c);
        return;
    }
    c->until_ms = 0;
    log_event(turn->o.log, LOG_LEVEL_WARN, "sizes_missed",
              "day=%s text=\"this router could not count the saved segments\"",
              iso_time_date(c->day).text);
}

void day_count_close(struct day_count *c)
{
    buf_free(&c->sums);
    gather_effects_free(&c->effects);
}
