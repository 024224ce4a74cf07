/* Takes a base when the logs continue none, or the newest is old. Its manifest comes last, when the
 * rounds have passed all copies: so every base in the archive is restorable. */
#include "follow_internal.h"

#include <base/alloc.h>
#include <base/iso_time.h>
#include <proto/command.h>

#include <assert.h>
#include <stdlib.h>

enum {
    CHECKPOINT_MS = 60000, /* then another replica is asked */
    BEHIND_MS = 5000,      /* the same, if it has not applied the index */
    ALL_FAILED_MS = 2000,  /* a pause, after all replicas were asked */
    PROBE_MS = 20,
    ATTEMPTS_MAX = 3, /* at a base, by a run that does not follow */
    FAILURE_MS = 500, /* doubles with each failure in a row, ... */
    DOUBLINGS_MAX = 10,
    PRUNE_MS = 3600000,
    PRUNE_AGAIN_MS = 600000, /* after a failure */
    CLOCKS_APART_MS = 120000 /* a run that does not follow waits no longer for its cut */
};

void bases_close(struct bases *b)
{
    free(b->base.copies);
    buf_free(&b->base.map);
    b->base = (struct archive_base){0};
}

void bases_cut_off(struct follow *f)
{
    struct bases *b = &f->bases;
    b->newest_id = 0;
    b->phase = BASES_IDLE;
    ask_end(f, &b->ask, 0);
    f->jobs[LANE_BASES].is_void = true;
}

/* --- copies --- */

/* Followers come first. */
static node_id source_of(const struct follow *f)
{
    const struct bases *b = &f->bases;
    const struct map_shard *place = &f->map.shards[b->shard];
    node_id followers[MAP_HOLDERS_MAX], leader = f->tails[b->shard].leader;
    size_t n = 0;
    for (size_t i = 0; i < place->n_holders; i++) {
        if (place->holders[i].node != leader)
            followers[n++] = place->holders[i].node;
    }
    size_t turn = b->n_sources % (n + 1);
    return turn == n ? leader : followers[turn];
}

static void begin_shard(struct follow *f, shard_id shard)
{
    struct bases *b = &f->bases;
    assert(shard < f->n_tails && f->tails[shard].phase == TAIL_FOLLOWING);
    b->phase = BASES_PROBING;
    b->shard = shard;
    b->base.n_shards = f->n_tails;
    buf_reset(&b->base.map);
    cluster_map_encode(&f->map, &b->base.map);
    b->at_least = f->tails[shard].pulled.index;
    b->n_sources = 0;
    b->probing_ms = f->now;
}

static void begin_base(struct follow *f)
{
    struct bases *b = &f->bases;
    struct error err;
    if (++b->n_begun > ATTEMPTS_MAX && !f->o.is_following) {
        (void)error_set(&err, ERR_TOO_OLD,
                        "the nodes trim their logs faster than they are stored: raise --rate, or "
                        "limits.log_join_mb");
        follow_fail(f, &err);
        return;
    }
    bases_close(b);
    b->base = (struct archive_base){
        .generation = f->generation,
        .id = ++f->newest_ms,
        .copies = zalloc_or_abort(CLUSTER_SHARDS_MAX * sizeof *b->base.copies)};
    begin_shard(f, 0);
}

static void try_next_source(struct follow *f, const struct error *why)
{
    struct bases *b = &f->bases;
    b->phase = BASES_PROBING;
    b->probing_ms = f->now;
    if (++b->n_sources < 2U * f->map.shards[b->shard].n_holders || f->o.is_following)
        return;
    struct error err = *why;
    (void)error_wrap(&err, "cannot copy shard %u", b->shard);
    follow_fail(f, &err);
}

void bases_refused(struct follow *f, const struct error *why)
{
    struct bases *b = &f->bases;
    bool is_last = (b->n_sources + 1) % f->map.shards[b->shard].n_holders == 0;
    if (is_last)
        log_event(f->o.log, LOG_LEVEL_WARN, "backup_delayed",
                  "code=%s text=\"no replica of shard %u gives a copy: %s\"", error_name(why->code),
                  b->shard, why->msg);
    ask_end(f, &b->ask, is_last ? ALL_FAILED_MS : 0);
    try_next_source(f, why);
}

void bases_receive(struct follow *f, const struct envelope *e)
{
    struct bases *b = &f->bases;
    struct error err;
    assert(b->phase == BASES_PROBING);
    const Oneid__V1__Pulled *p = ask_read_pulled(f, e, &err);
    if (!p) {
        bases_refused(f, &err);
    } else if (p->durable >= b->at_least) {
        ask_end(f, &b->ask, 0);
        b->phase = BASES_COPYING;
    } else if (f->now - b->probing_ms < (p->applied < b->at_least ? BEHIND_MS : CHECKPOINT_MS)) {
        ask_end(f, &b->ask, PROBE_MS);
    } else {
        (void)error_set(&err, ERR_TIMEOUT, "node %u is behind, or cannot write a checkpoint",
                        b->ask.node);
        bases_refused(f, &err);
    }
}

static void probe(struct follow *f)
{
    struct bases *b = &f->bases;
    struct error err;
    if (ask_is_late(f, &b->ask, &err))
        bases_refused(f, &err);
    if (b->ask.id == 0 && follow_is_due(f, b->ask.due_ms))
        ask_send(f, &b->ask, source_of(f), b->shard,
                 &(Oneid__V1__Pull){GENERATED(pull), .durable = b->at_least,
                                    .slots = COMMAND_SLOTS_ANY});
}

static void queue_copy(struct follow *f)
{
    struct bases *b = &f->bases;
    struct follow_job *job = follow_queue(f, FOLLOW_COPY);
    job->base = &b->base;
    job->shard = b->shard;
    job->node = b->ask.node;
    job->at_least = b->at_least;
}

/* A copy may be from after a fork. The rounds pass it only when the child has a tail, and the base
 * then gets a copy of that too. */
static void copy_next(struct follow *f)
{
    struct bases *b = &f->bases;
    if (b->shard + 1U < f->n_tails) {
        b->phase = BASES_COPIED;
        if (f->tails[b->shard + 1].phase == TAIL_FOLLOWING)
            begin_shard(f, b->shard + 1);
        return;
    }
    b->phase = BASES_CUTTING;
    b->goal_ms = f->newest_ms;
    for (size_t i = 0; i < f->n_tails; i++) {
        if (b->base.copies[i].at.clock_ms > b->goal_ms)
            b->goal_ms = b->base.copies[i].at.clock_ms;
    }
    rounds_begin_cycle(f);
}

static void await_cut(struct follow *f)
{
    struct bases *b = &f->bases;
    struct error err;
    if (rounds_cut_ms(f) >= b->goal_ms) {
        assert(b->shard + 1U == f->n_tails && b->base.n_shards == f->n_tails); /* each has a copy */
        follow_queue(f, FOLLOW_PUT_BASE)->base = &b->base;
        return;
    }
    for (const struct tail *t = f->tails; t < f->tails + f->n_tails && !f->o.is_following; t++) {
        if (t->clock_ms < b->goal_ms - CLOCKS_APART_MS) {
            (void)error_set(&err, ERR_UNAVAILABLE,
                            "shard %u has not reached the time of the others, %s: check the clocks",
                            t->shard, iso_time_stamp(b->goal_ms, ISO_SECONDS).text);
            follow_fail(f, &err);
        }
    }
}

/* @log copies_stored: The archive has a new full copy of all shards. */
static void on_base_stored(struct follow *f)
{
    struct bases *b = &f->bases;
    assert(b->phase == BASES_CUTTING);
    b->newest_id = b->base.id;
    b->phase = BASES_PRUNING;
    f->restorable_ms = rounds_cut_ms(f);
    for (size_t i = 0; i < f->n_tails; i++)
        f->tails[i].wants_mark = true;
    if (f->o.is_following)
        log_event(f->o.log, LOG_LEVEL_INFO, "copies_stored", "restorable=%s",
                  iso_time_stamp(f->restorable_ms, ISO_MILLISECONDS).text);
}

/* --- the archive's bases --- */

/* Only a listing after all logs have grown tells a base behind a gap from one that goes on. */
static void look_for_base(struct follow *f)
{
    struct bases *b = &f->bases;
    b->goal_ms = rounds_cut_ms(f);
    if (b->goal_ms >= f->claimed_ms)
        (void)follow_queue(f, FOLLOW_LIST);
}

static void on_listed(struct follow *f, const struct follow_job *job)
{
    struct bases *b = &f->bases;
    for (size_t i = 0; i < job->n_spans; i++) {
        const struct archive_span *s = &job->spans[i];
        if (s->generation == f->generation && !s->is_salvage && s->from_ms <= b->goal_ms &&
            s->to_ms >= b->goal_ms)
            b->newest_id = s->base;
    }
    b->phase = BASES_IDLE;
    if (b->newest_id != 0)
        f->restorable_ms = rounds_cut_ms(f);
}

static void on_pruned(struct follow *f)
{
    struct bases *b = &f->bases;
    b->needs_room = false;
    b->prune_ms = f->now + (f->prune_error.code != ERR_OK ? PRUNE_AGAIN_MS : PRUNE_MS);
    if (b->phase != BASES_PRUNING)
        return;
    b->phase = BASES_IDLE;
    if (!f->o.is_following)
        follow_finish(f);
}

Oneid__V1__ArchivePrune bases_prune_state(const struct follow *f)
{
    if (f->prune_error.code != ERR_OK)
        return ONEID__V1__ARCHIVE_PRUNE__ARCHIVE_PRUNE_FAILED;
    return f->o.keep_ms != 0 && f->now >= f->bases.prune_ms
               ? ONEID__V1__ARCHIVE_PRUNE__ARCHIVE_PRUNE_DUE
               : ONEID__V1__ARCHIVE_PRUNE__ARCHIVE_PRUNE_DONE;
}

bool bases_make_room(struct follow *f)
{
    struct bases *b = &f->bases;
    b->needs_room = f->o.keep_ms != 0 && f->now >= b->prune_ms;
    return b->needs_room;
}

/* While a shard is down, a salvage may be running. A prune would take its copies for remains. */
static bool are_shards_up(const struct follow *f)
{
    for (size_t i = 0; i < f->n_tails; i++) {
        if (f->tails[i].failing_ms != 0)
            return false;
    }
    return true;
}

static bool are_logs_followed(const struct follow *f)
{
    for (size_t i = 0; i < f->n_tails; i++) {
        if (f->tails[i].phase != TAIL_FOLLOWING || !f->tails[i].is_proven)
            return false;
    }
    return true;
}

static void choose_work(struct follow *f)
{
    struct bases *b = &f->bases;
    if (b->newest_id == 0 || f->newest_ms - b->newest_id >= f->o.copy_every_ms) {
        if (are_logs_followed(f))
            begin_base(f);
    } else if (follow_is_due(f, b->prune_ms) && are_shards_up(f)) {
        b->phase = BASES_PRUNING;
    }
}

void bases_step(struct follow *f)
{
    struct bases *b = &f->bases;
    if (f->lanes[LANE_BASES] != LANE_FREE || f->now >= f->lease_end_ms)
        return;
    if (b->needs_room && are_shards_up(f)) { /* the restorable time stands still without it */
        follow_queue(f, FOLLOW_PRUNE)->since_ms = f->newest_ms - f->o.keep_ms;
        return;
    }
    if (!follow_is_due(f, b->again_ms))
        return;
    if (b->phase == BASES_IDLE)
        choose_work(f);
    if (b->phase == BASES_COPIED || (b->phase == BASES_CUTTING && b->shard + 1U < f->n_tails))
        copy_next(f);
    if (b->phase == BASES_UNKNOWN)
        look_for_base(f);
    else if (b->phase == BASES_PROBING)
        probe(f);
    else if (b->phase == BASES_COPYING)
        queue_copy(f);
    else if (b->phase == BASES_CUTTING)
        await_cut(f);
    else if (b->phase == BASES_PRUNING && f->o.keep_ms != 0)
        follow_queue(f, FOLLOW_PRUNE)->since_ms = f->restorable_ms - f->o.keep_ms;
    else if (b->phase == BASES_PRUNING)
        on_pruned(f);
}

static void on_failure(struct follow *f, const struct follow_job *job)
{
    struct bases *b = &f->bases;
    b->again_ms = f->now + ((msec_t)FAILURE_MS << b->n_failures);
    b->n_failures += b->n_failures < DOUBLINGS_MAX;
    if (job->kind == FOLLOW_COPY)
        try_next_source(f, &job->error);
    else if (job->kind == FOLLOW_PRUNE) /* it must not hold up the next base */
        on_pruned(f);
    else if (!error_is_retryable(job->error.code)) /* a new base needs neither of the two */
        b->phase = BASES_IDLE;
}

void bases_job_done(struct follow *f, struct follow_job *job)
{
    assert(job->kind != FOLLOW_COPY || f->bases.phase == BASES_COPYING);
    assert(job->kind != FOLLOW_LIST || f->bases.phase == BASES_UNKNOWN);
    if (job->error.code != ERR_OK) {
        on_failure(f, job);
        return;
    }
    f->bases.n_failures = 0;
    if (job->kind == FOLLOW_LIST)
        on_listed(f, job);
    else if (job->kind == FOLLOW_COPY)
        f->bases.phase = BASES_COPIED;
    else if (job->kind == FOLLOW_PUT_BASE)
        on_base_stored(f);
    else
        on_pruned(f);
}
