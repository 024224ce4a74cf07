#include "sweeps.h"

enum {
    SWEEP_DEADLINE_MS = 3000, /* sweeps of a thousand absent shards must not fill the task table */
    QUIET_ROUNDS = 32,        /* between two sweeps of a shard, at most */
    UNSERVED_MS = 200 /* between two rounds while the router waits for a schema or a switch */
};

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct sweeps *s = owner;
    if (!t->state && reply->status == REPLY_OK) { /* the first such reply is that of SWEEP */
        t->state = s;
        if (shard == 0)
            undo_job_note(s->undo_job, reply->version);
    }
    for (size_t i = 0; i < reply->n_sweeps; i++) {
        s->is_due[shard] = true;
        if (reply->sweeps[i].kind == SWEEP_MERGING)
            s->are_all_due = true; /* a router that died has probably left more */
    }
    SAGAS_KIND.reply(s->sagas, t, shard, call, reply);
}

static void on_tick(void *owner, struct task *t)
{
    struct sweeps *s = owner;
    SAGAS_KIND.tick(s->sagas, t);
}

/* The shard stays due if the task table is full. */
static void sweep(struct sweeps *s, shard_id shard)
{
    static const struct task_kind KIND = {.reply = on_reply, .tick = on_tick};
    const struct router_limits *limits = &s->sagas->turn->o.limits;
    const uint32_t n_rows = schemas_are_served(s->sagas->schemas) ? limits->sweep_rows : 0;
    struct saga_sweep in = {s->slots[shard], limits->sweep_age_ms, n_rows};
    struct task *t = tasks_take(s->sagas->tasks, &KIND, s, SWEEP_DEADLINE_MS);
    s->is_due[shard] = !t;
    if (t)
        sagas_start_own(s->sagas, t, (struct saga_start){.kind = SAGA_SWEEP, .in.sweep = in}, NULL);
}

static void find_slots(struct sweeps *s, const struct cluster_map *map)
{
    for (size_t slot = SLOT_COUNT; slot-- > 0;) /* the first one stays in a split */
        s->slots[map->shard_of_slot[slot]] = (slot_id)slot;
    s->layout = map->n_shards;
}

static void run_round(struct sweeps *s, const struct cluster_map *map)
{
    uint32_t least = s->sagas->turn->o.limits.sweep_quiet;
    if (s->layout != map->n_shards)
        find_slots(s, map);
    for (uint32_t i = 0; i < least || i * QUIET_ROUNDS < map->n_shards; i++) {
        s->is_due[s->next] = true;
        s->next = (shard_id)((s->next + 1U) % map->n_shards);
    }
    for (shard_id i = 0; i < map->n_shards; i++) {
        if (i == 0 || s->are_all_due || s->is_due[i] ||
            catalogue_sync_is_behind(s->sagas->catalogue_sync, i) ||
            shards_has_question(s->sagas->shards, i))
            sweep(s, i);
    }
    s->are_all_due = false;
}

void sweeps_tick(struct sweeps *s)
{
    const struct turn *turn = s->sagas->turn;
    const struct schemas *schemas = s->sagas->schemas;
    if (sweeps_wake_ms(s) > turn->now)
        return;
    if (s->version != schemas_version(schemas))
        s->are_all_due = true;
    s->version = schemas_version(schemas);
    s->round_ms = turn->now + (schemas_are_served(schemas) ? turn->o.limits.sweep_ms : UNSERVED_MS);
    run_round(s, &s->sagas->map_cache->map);
}

msec_t sweeps_wake_ms(const struct sweeps *s)
{
    return s->sagas->map_cache->has_map ? s->round_ms : TIMERS_NEVER;
}
