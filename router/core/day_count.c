#include "day_count.h"

#include <base/iso_time.h>
#include <count/sizes.h>

enum {
    LOOK_MS = 500,
    LEAD_MS = 2000,
    LEAD_EACH_MS = 50, /* for each segment */
    GRACE_MS = 10 * 60 * 1000,
    DEADLINE_MS = 5 * 60 * 1000, /* of one count */
    AGAIN_MS = 5000,
    STORE_AGAIN_MS = 1000,
    MINUTE_MS = 60 * 1000
};
#define CALL_STORE UINT32_MAX

/* --- the task --- */

/* `is_through`: the next segment may follow. */
static void end(struct day_count *c, struct task *t, bool is_through)
{
    if (!is_through) {
        c->again_ms = c->gathers->turn->now + AGAIN_MS;
    } else if (c->counted == c->day) {
        buf_reset(&c->done);
        buf_put(&c->done, c->name.data, c->name.len);
    }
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

/* A segment that is refused for good is left out. */
static void on_counted(struct day_count *c, struct task *t, const struct response *answer)
{
    const struct catalogue *catalogue = c->gathers->schemas->catalogue;
    if (answer->code == ERR_OK && !answer->partial && answer->catalogue == catalogue->version)
        sizes_pack(catalogue, buf_bytes(&c->name), c->counted, answer->count, &c->sums);
    bool may_pass =
        answer->code == ERR_OK || answer->code == ERR_TIMEOUT || error_is_retryable(answer->code);
    if (c->sums.len > 0)
        store(c, t);
    else
        end(c, t, !may_pass);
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

static void on_layout(void *owner, struct task *t)
{
    struct day_count *c = owner;
    const struct gathers *g = c->gathers;
    if (c->sums.len > 0)
        return;
    c->effects.n = 0;
    gather_follow_layout(t->state, g->map_cache->map.n_shards, g->turn->now, &c->effects);
    perform(c, t);
}

static void on_free(void *state)
{
    gather_free(state);
}

static void begin(struct day_count *c, struct bytes name)
{
    static const struct task_kind KIND = {
        .reply = on_reply, .tick = on_tick, .free = on_free, .follow_layout = on_layout};
    struct gathers *g = c->gathers;
    struct task *t = tasks_take(g->tasks, &KIND, c, DEADLINE_MS);
    if (!t)
        return;
    msec_t at_ms = turn_cluster_ms(g->turn);
    while (clock_day_of_ms(at_ms) > c->day)
        at_ms -= MINUTE_MS;
    struct buf text = {0};
    expr_format(&(struct expr){.kind = EXPR_SEGMENT, .name = name}, &text);
    struct request count = {.type = REQUEST_COUNT, .expr = buf_bytes(&text)};
    struct gather_start start = {.request = &count};
    gathers_complete(g, t, at_ms, &start);
    c->is_running = true;
    c->counted = c->day;
    buf_reset(&c->name);
    buf_put(&c->name, name.data, name.len);
    c->effects.n = 0;
    t->state = gather_new(&start, g->turn->now, &c->effects);
    buf_free(&text);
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
    int32_t day = clock_day_of_ms(time_ms + LEAD_MS + LEAD_EACH_MS * (msec_t)catalogue->n) - 1;
    bool was_there = day == c->day + 1 && turn->now - c->seen_ms < GRACE_MS;
    c->seen_ms = turn->now;
    if (day == c->day)
        return;
    bool is_recent = day > c->day && (was_there || clock_day_of_ms(time_ms - GRACE_MS) <= day);
    c->day = day;
    c->again_ms = 0;
    buf_reset(&c->done);
    c->until_ms = is_recent && catalogue->n > 0 ? turn->now + GRACE_MS : 0;
}

/* NULL: the day is through with all. */
static const struct catalogue_entry *next_segment(const struct day_count *c)
{
    const struct catalogue *all = c->gathers->schemas->catalogue;
    for (const struct catalogue_entry *e = all->entries; e < all->entries + all->n; e++) {
        if (e->code == ERR_OK && bytes_compare(segment_name(e->segment), buf_bytes(&c->done)) > 0)
            return e;
    }
    return NULL;
}

/* @log sizes_missed: This router could not count all saved segments at midnight. Unless another
 * could, some of the day's sizes are unknown. Action: Look for a shard that was down, or a very
 * slow segment. */
void day_count_tick(struct day_count *c)
{
    const struct gathers *g = c->gathers;
    const struct turn *turn = g->turn;
    if (!turn->has_time || !g->map_cache->has_map || !schemas_are_served(g->schemas))
        return;
    if (turn->now - c->seen_ms >= LOOK_MS)
        look_at_day(c, g->schemas->catalogue);
    if (c->is_running || c->until_ms == 0 || turn->now < c->again_ms)
        return;
    const struct catalogue_entry *next = next_segment(c);
    if (next && turn->now < c->until_ms) {
        begin(c, segment_name(next->segment));
        return;
    }
    c->until_ms = 0;
    if (next)
        log_event(turn->o.log, LOG_LEVEL_WARN, "sizes_missed",
                  "day=%s text=\"this router could not count all saved segments\"",
                  iso_time_date(c->day).text);
}

void day_count_close(struct day_count *c)
{
    buf_free(&c->done);
    buf_free(&c->name);
    buf_free(&c->sums);
    gather_effects_free(&c->effects);
}
