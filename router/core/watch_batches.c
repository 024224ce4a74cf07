#include "watch_batches.h"

#include <permit/permit.h>

/* Further requests of the key's rate, for a watch that costs the nodes more than a read. */
enum { SURCHARGE = 9 };

void watch_batches_close(struct watch_batches *f)
{
    watch_batch_effects_free(&f->effects);
}

static void perform(struct watch_batches *f, struct task *t)
{
    for (size_t i = 0; i < f->effects.n; i++) {
        const struct watch_batch_effect *e = &f->effects.items[i];
        struct ref ref = task_ref(t, e->call);
        switch (e->kind) {
        case WATCH_BATCH_START:
            shards_send(f->shards, e->shard, LANE_WRITE, e->command, ref);
            break;
        case WATCH_BATCH_READ:
            shards_send(f->shards, e->shard, LANE_WATCH, e->command, ref);
            break;
        case WATCH_BATCH_ANSWER:
            if (watch_batch_is_costly(t->state))
                share_take_tokens(t->share, SURCHARGE);
            tasks_end(f->tasks, t, e->answer);
            return;
        }
    }
    tasks_wake_at(f->tasks, t, watch_batch_wake_ms(t->state));
}

static enum error_code check_fields(const struct watch_batches *f, const struct task *t,
                                    const struct bytes *fields, size_t n, struct error *err)
{
    const struct catalogue *c = f->schemas->catalogue;
    struct permit_view view = {.grant = gate_grant(f->tasks->gate, t->caller), .catalogue = c};
    return permit_watched(&view, schemas_current(f->schemas), fields, n, err);
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct watch_batches *f = owner;
    struct error err;
    if (q->n_fields > 0 && check_fields(f, t, q->fields, q->n_fields, &err) != ERR_OK) {
        tasks_fail(f->tasks, t, err.code, err.msg);
        return;
    }
    /* Another definition of a computed trait might show what the key may not see. */
    bool is_pinned = q->n_fields > 0 && grant_hides(gate_grant(f->tasks->gate, t->caller));
    struct watch_batch_begin begin = {.request = q,
                                      .catalogue = is_pinned ? schemas_version(f->schemas) : 0,
                                      .cluster_id = f->map_cache->map.cluster_id,
                                      .generation = map_cache_generation(f->map_cache),
                                      .number = turn_random(f->turn) | 1,
                                      .n_shards = f->map_cache->map.n_shards,
                                      .map = &f->map_cache->map,
                                      .today = clock_day_of_ms(turn_cluster_ms(f->turn)),
                                      .time_ms = turn_cluster_ms(f->turn),
                                      .deadline_ms = t->deadline_ms};
    f->effects.n = 0;
    t->state = watch_batch_new(&begin, f->turn->now, &f->effects);
    if (t->state)
        perform(f, t);
    else
        tasks_fail(f->tasks, t, ERR_NOMEM, NULL);
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct watch_batches *f = owner;
    if (reply->status == REPLY_STALE)
        catalogue_sync_note(f->catalogue_sync, shard, reply->catalogue);
    f->effects.n = 0;
    watch_batch_reply(t->state, shard, call, reply, f->turn->now, &f->effects);
    perform(f, t);
}

/* A pinned batch goes on with a newer catalogue, if that permits its fields too. */
static enum error_code follow_catalogue(const struct watch_batches *f, const struct task *t,
                                        struct error *err)
{
    size_t n;
    const struct bytes *fields = watch_batch_fields(t->state, &n);
    uint64_t version = watch_batch_catalogue(t->state);
    if (version == 0 || version == schemas_version(f->schemas))
        return ERR_OK;
    watch_batch_set_catalogue(t->state, schemas_version(f->schemas));
    return check_fields(f, t, fields, n, err);
}

static void on_tick(void *owner, struct task *t)
{
    struct watch_batches *f = owner;
    struct error err;
    if (follow_catalogue(f, t, &err) != ERR_OK) {
        tasks_fail(f->tasks, t, err.code, err.msg);
        return;
    }
    f->effects.n = 0;
    watch_batch_tick(t->state, f->turn->now, &f->effects);
    perform(f, t);
}

static void on_layout(void *owner, struct task *t)
{
    struct watch_batches *f = owner;
    f->effects.n = 0;
    watch_batch_follow_layout(t->state, f->turn->now, &f->effects);
    perform(f, t);
}

static void on_cancel(void *owner, struct task *t)
{
    struct watch_batches *f = owner;
    share_take_tokens(t->share, SURCHARGE); /* its waits at the nodes go on */
    tasks_end_cancelled(f->tasks, t);
}

static void on_free(void *state)
{
    watch_batch_free(state);
}

const struct task_kind WATCH_BATCHES_KIND = {.start = on_start,
                                             .reply = on_reply,
                                             .tick = on_tick,
                                             .cancel = on_cancel,
                                             .free = on_free,
                                             .follow_layout = on_layout};
