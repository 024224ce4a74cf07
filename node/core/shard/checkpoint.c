#include "checkpoint.h"

#include <base/hash.h>

enum {
    STARVED_SHARE = 8,
    BEHIND_SHARE = 2,
    RETRY_MS = 1000,
    LOSSES_APART_MS = 5000, /* a connection may break many times a second */
    SHORT_LOG_ENTRIES = 4096,
    SHORT_REPLAY_BYTES = 1 << 20,
    TRAILING_ENTRIES = 1 << 20 /* kept for followers that are away, within log_keep_mb */
};

uint64_t checkpoint_plan(struct checkpoint *c)
{
    c->wanted = c->begun + 1;
    return c->wanted;
}

uint64_t checkpoint_ask(struct checkpoint *c)
{
    c->hurried = checkpoint_plan(c);
    return c->hurried;
}

void checkpoint_node_lost(struct checkpoint *c)
{
    msec_t now = c->applier->group->turn->now;
    if (now < c->next_loss_ms || !applier_has_long_log(c->applier))
        return;
    c->next_loss_ms = now + LOSSES_APART_MS;
    (void)checkpoint_plan(c);
}

/* Other checkpoints trickle to the disk, so that the log's syncs do not wait behind them. */
static void hurry_if_awaited(struct checkpoint *c)
{
    if (c->done < c->hurried || c->applier->group->turn->stopping_ms ||
        applier_pressure(c->applier) >= MEMORY_HURRY)
        *store_urgency(c->applier->state->store) = true;
}

static void start_job(struct checkpoint *c)
{
    struct group *g = c->applier->group;
    c->phase = CHECKPOINT_WRITING;
    hurry_if_awaited(c);
    struct mail *job = turn_job(g->turn, MAIL_CHECKPOINT, g->shard);
    job->state = c->applier->state;
    job->number = c->is_behind;
}

void checkpoint_written(struct checkpoint *c, const struct mail *job)
{
    const struct group *g = c->applier->group;
    c->phase = job->code == ERR_OK ? CHECKPOINT_WRITTEN : CHECKPOINT_FAILED;
    if (job->code != ERR_OK)
        g->turn->board->no_room_ms = g->turn->now;
    c->index_code = job->index_code;
    c->retry_ms = g->turn->now + RETRY_MS;
    /* The log has everything. A follower would never be done, since entries keep coming. */
    c->is_last = g->turn->stopping_ms && (job->code != ERR_OK || !group_is_alone(g));
}

static bool expects_first_joiner(const struct group *g)
{
    struct replica_status st;
    if (!g->role.leader || !group_place(g)->is_moving || group_is_alone(g))
        return false;
    replica_get_status(g->replica, &st);
    return st.n_servers == 1;
}

/* Once for each move, so that steady writes cannot delay it. Nor does a full disk. */
static void prepare_for_joiners(struct checkpoint *c)
{
    const struct group *g = c->applier->group;
    if (expects_first_joiner(g) && c->joiners.changed != group_place(g)->changed) {
        c->joiners.changed = group_place(g)->changed;
        if (c->applier->log_bytes + c->frozen_bytes >= SHORT_REPLAY_BYTES)
            c->joiners.awaited = checkpoint_ask(c);
    }
    if (c->phase == CHECKPOINT_FAILED)
        c->joiners.awaited = 0;
}

bool checkpoint_holds_joiners(const struct checkpoint *c)
{
    const struct group *g = c->applier->group;
    return expects_first_joiner(g) &&
           (c->joiners.changed != group_place(g)->changed || c->done < c->joiners.awaited);
}

/* At least one, because a joining replica is asked for the term of its last entry. A long log loses
 * its start, so that an empty replica gets the state and does not replay the whole history. */
static uint64_t entries_to_keep(const struct group *g, uint64_t index)
{
    if (group_is_alone(g) || expects_first_joiner(g))
        return 1;
    bool cuts_start = index > SHORT_LOG_ENTRIES && index <= TRAILING_ENTRIES;
    return cuts_start ? index - 1 : TRAILING_ENTRIES;
}

static void finish(struct checkpoint *c)
{
    struct group *g = c->applier->group;
    struct store *store = c->applier->state->store;
    struct replica_effects effects;
    store_release_frozen(store);
    c->frozen_bytes = 0;
    c->is_behind = c->applier->memtable_bytes >= g->turn->limits.memtable / BEHIND_SHARE;
    c->phase = CHECKPOINT_IDLE;
    c->done = c->begun;
    replica_set_trailing(g->replica, entries_to_keep(g, store_durable_index(store)));
    (void)replica_checkpointed(g->replica, group_wake(g), store_durable_index(store), &effects);
    group_perform(g, &effects);
}

void checkpoint_step(struct checkpoint *c)
{
    struct turn *t = c->applier->group->turn;
    prepare_for_joiners(c);
    if (c->phase == CHECKPOINT_WRITING)
        hurry_if_awaited(c);
    if (c->phase == CHECKPOINT_WRITTEN)
        finish(c);
    if (c->phase != CHECKPOINT_FAILED || c->is_last)
        return;
    if (t->now >= c->retry_ms)
        start_job(c);
    else
        turn_due_at_tick(t, c->retry_ms);
}

/* Up to a quarter early, so that shards and replicas do not all write at once. */
static msec_t due_ms(const struct checkpoint *c)
{
    const struct group *g = c->applier->group;
    msec_t period = (msec_t)g->turn->board->config->checkpoint_seconds * 1000;
    msec_t part = (msec_t)(hash_u64(hash_u64(g->id + c->begun) + g->shard) % 256);
    return c->applier->dirty_since + period - period * part / 1024;
}

/* A checkpoint and a replay read each changed row again. With little memory, its page would be gone
 * from the cache before a whole memtable is full. */
static uint64_t due_bytes(const struct turn *t)
{
    return t->limits.memtable / (t->board->is_starved ? STARVED_SHARE : 1);
}

/* Each start begins the period anew. Without this, a node that keeps crashing would replay more
 * each time. */
static bool ends_replay(const struct checkpoint *c)
{
    return !c->has_ended_replay && c->applier->has_replayed && !c->applier->backlog;
}

static bool is_due(const struct checkpoint *c)
{
    const struct applier *a = c->applier;
    struct turn *t = a->group->turn;
    if (c->begun < c->wanted || a->has_new_index) /* or the next start would build it again */
        return true;
    if (a->dirty_since == 0)
        return false;
    turn_due_at_tick(t, due_ms(c));
    /* Duplicate events fill the log and not the memtable. */
    return t->stopping_ms || t->now >= due_ms(c) || ends_replay(c) ||
           a->memtable_bytes >= due_bytes(t) || a->log_bytes >= t->limits.memtable ||
           applier_pressure(a) >= MEMORY_CHECKPOINT;
}

/* The saved index must hold all that the frozen memtable does: hence `is_published`. */
void checkpoint_begin(struct checkpoint *c)
{
    struct applier *a = c->applier;
    if (c->phase != CHECKPOINT_IDLE || c->is_last || !a->is_published || !is_due(c))
        return;
    state_freeze(a->state, c->wants_whole_index);
    c->wants_whole_index = false;
    /* That of a new index comes before a follower learns what it must replay. */
    c->has_ended_replay = c->has_ended_replay || (!a->backlog && !a->has_new_index);
    a->has_new_index = false;
    a->dirty_since = 0;
    c->frozen_bytes = a->memtable_bytes;
    a->log_bytes = a->memtable_bytes = 0;
    c->begun++;
    start_job(c);
}

bool checkpoint_is_drained(const struct checkpoint *c)
{
    return c->is_last || (c->phase == CHECKPOINT_IDLE && c->applier->dirty_since == 0);
}
