#include "relinks.h"

#include <base/arena_must.h>
#include <prepare/people.h>

#include <stdlib.h>

enum { DEADLINE_MS = 5000, AGAIN_MS = 200 };

static bool are_related(const struct refused_row *a, const struct refused_row *b)
{
    return a->profile == b->profile || identity_equal(a->id, b->id) ||
           identity_equal(a->with, b->with);
}

/* Takes the memory of earlier attempts back. */
static void keep_row(struct relink *l, struct refused_row row)
{
    struct arena memory = {0};
    row.id.value = arena_must_copy(&memory, row.id.value);
    row.with.value = arena_must_copy(&memory, row.with.value);
    row.message_id = arena_must_copy(&memory, row.message_id);
    row.source = arena_must_copy(&memory, row.source);
    arena_close(&l->memory);
    l->memory = memory;
    l->row = row;
}

static enum relink_step first_step(const struct refused_row *row)
{
    return row->reason == REFUSAL_FREED ? STEP_FIND_DISPLACED : STEP_LINK;
}

bool relinks_add(struct relinks *r, const struct refused_row *row)
{
    struct relink *vacant = NULL;
    for (struct relink *l = r->all; l < r->all + RELINKS_AT_ONCE; l++) {
        if (l->state == RELINK_NONE)
            vacant = l;
        else if (are_related(&l->row, row))
            return false;
    }
    if (!vacant)
        return false;
    keep_row(vacant, *row);
    vacant->state = RELINK_DUE;
    vacant->step = first_step(row);
    vacant->due_ms = 0;
    return true;
}

static void on_reply(void *sagas, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    SAGAS_KIND.reply(sagas, t, shard, call, reply);
}

static void on_tick(void *sagas, struct task *t)
{
    SAGAS_KIND.tick(sagas, t);
}

static void on_end(void *state)
{
    struct relink *l = state;
    l->state = RELINK_ENDED;
}

static void start(struct sagas *s, struct relink *l)
{
    static const struct task_kind KIND = {.reply = on_reply, .tick = on_tick, .free = on_end};
    struct saga_start in = {.kind = SAGA_INGEST};
    keep_row(l, l->row);
    l->state = RELINK_ENDED;
    l->outcome.code =
        prepare_relink(&l->row, schemas_current(s->schemas),
                       hash_keys_get(&s->starts.keys, s->schemas), &l->memory, &in.in.ingest);
    if (l->outcome.code != ERR_OK)
        return;
    in.in.ingest.schema = schemas_number(s->schemas);
    if (l->step != STEP_LINK)
        in = (struct saga_start){.kind = SAGA_READ,
                                 .in.read.id =
                                     l->step == STEP_FIND_DISPLACED ? l->row.id : l->row.with};
    l->outcome.code = ERR_BUSY;
    struct task *t = tasks_take(s->tasks, &KIND, s, DEADLINE_MS);
    if (!t)
        return;
    t->state = l;
    l->state = RELINK_RUNNING;
    sagas_start_own(s, t, in, &l->outcome);
}

/* The first of its edges brings a displaced identity back. The others must follow, or a later undo
 * or unlink would part the person there. False: nothing is left to do. */
static bool advance(struct relink *l)
{
    struct saga_outcome o = l->outcome;
    if (l->step == STEP_FIND_DISPLACED && o.code == ERR_OK) {
        l->step = STEP_FIND_OTHER_END;
        l->holder = o.profile;
        return l->row.with.ns != NAMESPACE_FORMER;
    }
    bool is_free = l->step == STEP_FIND_DISPLACED && o.code == ERR_NOT_FOUND;
    bool is_back = l->step == STEP_FIND_OTHER_END && o.code == ERR_OK && o.profile == l->holder;
    l->step = STEP_LINK;
    return is_free || is_back;
}

/* A link that is refused again stays refused. After a pause, the identity may have a holder. */
static void settle(struct relink *l, msec_t now)
{
    if (error_is_retryable(l->outcome.code)) {
        l->state = RELINK_DUE;
        l->due_ms = now + AGAIN_MS;
        l->step = first_step(&l->row);
        return;
    }
    l->state = advance(l) ? RELINK_DUE : RELINK_NONE;
    l->due_ms = now;
}

msec_t relinks_tick(struct relinks *r)
{
    msec_t now = r->sagas->turn->now, wake_ms = TIMERS_NEVER;
    for (struct relink *l = r->all; l < r->all + RELINKS_AT_ONCE; l++) {
        if (l->state == RELINK_ENDED)
            settle(l, now);
        if (l->state == RELINK_DUE && l->due_ms <= now)
            start(r->sagas, l);
        if (l->state == RELINK_DUE || l->state == RELINK_ENDED)
            wake_ms = min_i64(wake_ms, l->state == RELINK_DUE ? l->due_ms : now);
    }
    return wake_ms;
}

bool relinks_are_done(const struct relinks *r)
{
    for (size_t i = 0; i < RELINKS_AT_ONCE; i++) {
        if (r->all[i].state != RELINK_NONE)
            return false;
    }
    return true;
}

void relinks_drop(struct relinks *r)
{
    for (struct relink *l = r->all; l < r->all + RELINKS_AT_ONCE; l++) {
        if (l->state == RELINK_RUNNING)
            continue;
        l->state = RELINK_NONE;
        arena_close(&l->memory);
    }
}

void relinks_close(struct relinks *r)
{
    for (size_t i = 0; i < RELINKS_AT_ONCE; i++)
        arena_close(&r->all[i].memory);
}
