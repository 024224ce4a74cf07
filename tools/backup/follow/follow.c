#include "follow_internal.h"

#include <base/alloc.h>
#include <cluster/generation.h>

#include <assert.h>
#include <stdlib.h>

enum { MAP_MS = 1000, ENDING_MS = 4000, RELEASING_MS = 2000, LOOK_AGAIN_MS = 2000 };

static const char *const JOB_TEXTS[] = {
    [FOLLOW_GET_ENDS] = "cannot read the archive", [FOLLOW_PUT_ROUND] = "cannot store the logs",
    [FOLLOW_LIST] = "cannot list the archive",     [FOLLOW_COPY] = "cannot copy a shard",
    [FOLLOW_PUT_BASE] = "cannot store the copies", [FOLLOW_PRUNE] = "cannot delete old backups"};

bool follow_is_due(struct follow *f, msec_t at)
{
    if (at > f->now && at < f->due_ms)
        f->due_ms = at;
    return at <= f->now;
}

/* --- phases --- */

static bool has_no_job(const struct follow *f)
{
    return f->lanes[LANE_LOG] == LANE_FREE && f->lanes[LANE_BASES] == LANE_FREE;
}

static void free_tails(struct follow *f)
{
    for (size_t i = 0; i < f->n_tails; i++) {
        buf_free(&f->tails[i].storing);
        buf_free(&f->tails[i].entries);
    }
    free(f->tails);
    free(f->jobs[LANE_LOG].round.parts);
    free(f->jobs[LANE_LOG].ends);
    bases_close(&f->bases);
}

/* A shard refuses pulls after a fork until its tail has the smaller range. So no FORK is pulled
 * before the child has a tail. */
static void fit_tails(struct follow *f)
{
    assert(f->n_tails <= f->map.n_shards);
    for (size_t i = f->n_tails; i < f->map.n_shards; i++)
        f->tails[f->n_tails++] =
            (struct tail){.shard = (shard_id)i, .leader = f->map.shards[i].holders[0].node};
    for (struct tail *t = f->tails; t < f->tails + f->n_tails; t++)
        t->range = cluster_map_range(&f->map, t->shard);
}

static void begin(struct follow *f)
{
    struct follow_job *job = &f->jobs[LANE_LOG];
    size_t n = CLUSTER_SHARDS_MAX;
    assert(has_no_job(f)); /* jobs borrow from the tails */
    free_tails(f);
    f->phase = FOLLOW_CLAIMING;
    f->generation = generation_of_epoch(f->map.epoch);
    f->n_tails = 0;
    f->tails = zalloc_or_abort(n * sizeof *f->tails);
    fit_tails(f);
    job->ends = zalloc_or_abort(n * sizeof *job->ends);
    job->round = (struct archive_round){.generation = f->generation,
                                        .n_shards = n,
                                        .parts = zalloc_or_abort(n * sizeof *job->round.parts)};
    job->round.writer = f->o.is_following ? ARCHIVE_WRITER_FOLLOWING : ARCHIVE_WRITER_SINGLE;
    f->bases = (struct bases){.phase = f->o.is_following ? BASES_UNKNOWN : BASES_IDLE};
    f->n_pulls = f->buffered_bytes = 0;
    f->has_round = false;
    f->restorable_ms = f->newest_ms = f->lease_end_ms = 0;
}

static void move(struct follow *f, enum follow_phase to, msec_t patience_ms)
{
    assert(f->phase != FOLLOW_DONE);
    f->phase = to;
    f->end_ms = f->now + patience_ms;
    f->due_ms = f->now;
    f->jobs[LANE_BASES].is_void = true;
    ask_end(f, &f->bases.ask, 0);
}

void follow_finish(struct follow *f)
{
    if (f->phase == FOLLOW_RELEASING || f->phase == FOLLOW_DONE)
        return;
    for (struct tail *t = f->tails; t < f->tails + f->n_tails; t++) {
        ask_end(f, &t->ask, 0);
        if (t->phase == TAIL_CLAIMING || f->phase == FOLLOW_RESTARTING)
            t->phase = TAIL_RELEASED;
    }
    move(f, FOLLOW_RELEASING, RELEASING_MS);
}

void follow_fail(struct follow *f, const struct error *why)
{
    if (f->phase != FOLLOW_RELEASING && f->phase != FOLLOW_DONE)
        f->error = *why;
    follow_finish(f);
}

/* @log starting_over: The backup restarts itself. The text says why. */
void follow_restart(struct follow *f, const char *why)
{
    if (f->phase == FOLLOW_ENDING || f->phase == FOLLOW_RELEASING) {
        move(f, FOLLOW_DONE, 0);
    } else if (f->phase != FOLLOW_DONE) {
        log_event(f->o.log, LOG_LEVEL_WARN, "starting_over", "text=\"%s\"", why);
        move(f, FOLLOW_RESTARTING, 0);
    }
}

void follow_stop(struct follow *f, msec_t now)
{
    struct error err;
    f->now = now;
    if (!f->o.is_following) {
        (void)error_set(&err, ERR_CANCELLED, "stopped before the backup was finished");
        follow_fail(f, &err);
    } else if (f->phase == FOLLOW_FOLLOWING) {
        move(f, FOLLOW_ENDING, ENDING_MS);
        rounds_begin_cycle(f);
    } else if (f->phase != FOLLOW_ENDING) {
        follow_finish(f);
    }
}

/* --- the map --- */

static void ask_for_map(struct follow *f, node_id node)
{
    asks_put(f, node, &(struct envelope){.type = MESSAGE_MAP_REQUEST}, NULL);
}

void follow_want_map(struct follow *f)
{
    const struct cluster_config *c = f->o.config;
    if (f->now < f->map_ms)
        return;
    f->map_ms = f->now + MAP_MS;
    for (size_t i = 0; i < f->map.n_nodes; i++)
        ask_for_map(f, f->map.nodes[i].id);
    for (size_t i = 0; c && i < c->n_nodes; i++) {
        if (!cluster_map_node(&f->map, c->nodes[i].id))
            ask_for_map(f, c->nodes[i].id);
    }
}

/* @log shards_added: The backup now includes the new shards of a split. */
static void grow(struct follow *f)
{
    log_event(f->o.log, LOG_LEVEL_INFO, "shards_added", "shards=%u", f->map.n_shards);
    fit_tails(f);
}

static void take_map(struct follow *f, struct bytes encoded)
{
    struct cluster_map *map = alloc_or_abort(sizeof *map);
    struct error err;
    if (cluster_map_decode(encoded, map, &err) == ERR_OK && map->cluster_id == f->map.cluster_id &&
        map->epoch > f->map.epoch &&
        epoch_is_rehearsal(map->epoch) == epoch_is_rehearsal(f->map.epoch)) {
        f->map = *map;
        if (generation_of_epoch(map->epoch) != f->generation || map->n_shards < f->n_tails)
            follow_restart(f, "the cluster was restored or founded anew");
        else if (map->n_shards > f->n_tails && f->phase <= FOLLOW_ENDING)
            grow(f);
    }
    free(map);
}

const struct cluster_map *follow_map(const struct follow *f)
{
    return &f->map;
}

/* --- jobs --- */

struct follow_job *follow_queue(struct follow *f, enum follow_job_kind kind)
{
    unsigned lane = kind <= FOLLOW_PUT_ROUND ? LANE_LOG : LANE_BASES;
    struct follow_job *job = &f->jobs[lane];
    assert(f->lanes[lane] == LANE_FREE);
    assert(kind == FOLLOW_GET_ENDS || f->now < f->lease_end_ms); /* one writer at a time */
    f->lanes[lane] = LANE_QUEUED;
    job->kind = kind;
    job->lane = lane;
    job->is_void = job->is_put_off = false;
    job->error = (struct error){0};
    return job;
}

struct follow_job *follow_next_job(struct follow *f)
{
    for (size_t i = 0; i < FOLLOW_LANES; i++) {
        if (f->lanes[i] == LANE_QUEUED) {
            f->lanes[i] = LANE_OUT;
            return &f->jobs[i];
        }
    }
    return NULL;
}

static void on_ends(struct follow *f, const struct follow_job *job)
{
    if (job->error.code != ERR_OK) {
        f->store_ms = f->now + LOOK_AGAIN_MS;
        return;
    }
    f->phase = FOLLOW_FOLLOWING;
    f->claimed_ms = f->newest_ms;
    f->round_ms = f->now;
    for (size_t i = 0; i < f->n_tails && f->phase == FOLLOW_FOLLOWING; i++)
        tail_continue(f, &f->tails[i]);
    rounds_begin_cycle(f);
}

/* An archiver that follows outlasts its store's failures, but not a damaged or foreign archive. */
static void note_failed_job(struct follow *f, const struct follow_job *job)
{
    struct error err = job->error;
    bool is_hopeless =
        job->lane == LANE_LOG && (err.code == ERR_MISMATCH || err.code == ERR_CORRUPT);
    bool is_write =
        job->kind == FOLLOW_PUT_ROUND || job->kind == FOLLOW_COPY || job->kind == FOLLOW_PUT_BASE;
    bool gets_room = is_write && err.code == ERR_DISK_FULL && bases_make_room(f);
    (void)error_wrap(&err, "%s", JOB_TEXTS[job->kind]);
    if (job->kind == FOLLOW_PRUNE && f->bases.phase == BASES_PRUNING)
        (void)error_wrap(&err, "the backup is stored");
    if (is_hopeless || (!f->o.is_following && job->kind != FOLLOW_COPY && !gets_room))
        follow_fail(f, &err);
    else if (job->kind == FOLLOW_PUT_ROUND && err.code == ERR_CONFLICT)
        follow_restart(f, "another writer has stored logs in the archive");
    else
        log_event(f->o.log, LOG_LEVEL_WARN, "backup_delayed", "code=%s text=\"%s\"",
                  error_name(err.code), err.msg);
}

/* A prune's failure stays while other jobs succeed. The shards hear of a change at once. */
static void note_outcome(struct follow *f, const struct follow_job *job)
{
    struct error *last = job->kind == FOLLOW_PRUNE ? &f->prune_error : &f->delays[job->lane];
    if (job->error.code == ERR_CANCELLED || job->is_put_off)
        return;
    *last = job->error;
    if (last->code != ERR_OK)
        (void)error_wrap(last, "%s", JOB_TEXTS[job->kind]);
    for (size_t i = 0; i < f->n_tails && job->kind == FOLLOW_PRUNE; i++)
        f->tails[i].wants_mark = true;
}

void follow_job_done(struct follow *f, msec_t now, struct follow_job *job)
{
    assert(job == &f->jobs[job->lane] && f->lanes[job->lane] == LANE_OUT);
    f->now = now;
    f->lanes[job->lane] = LANE_FREE;
    if (f->phase == FOLLOW_RELEASING && job->lane == LANE_LOG)
        f->end_ms = now + RELEASING_MS;
    note_outcome(f, job);
    if (job->error.code != ERR_OK && !job->is_void && f->phase <= FOLLOW_ENDING)
        note_failed_job(f, job);
    if (job->kind == FOLLOW_PUT_ROUND)
        rounds_stored(f, job);
    else if (job->kind == FOLLOW_GET_ENDS && f->phase == FOLLOW_LOOKING)
        on_ends(f, job);
    else if (job->lane == LANE_BASES && !job->is_void)
        bases_job_done(f, job);
    free(job->spans);
    job->spans = NULL;
    job->n_spans = 0;
}

/* --- events --- */

static bool asks_shards(const struct follow *f)
{
    return f->phase <= FOLLOW_RELEASING;
}

void follow_receive(struct follow *f, msec_t now, node_id from, struct bytes message)
{
    struct envelope e;
    f->now = now;
    if (envelope_decode(message, &e, NULL) != ERR_OK)
        return;
    if (e.type == MESSAGE_MAP_REPLY) {
        take_map(f, e.body);
        return;
    }
    if (e.epoch > f->map.epoch)
        follow_want_map(f);
    if (!asks_shards(f) || e.request_id == 0)
        return;
    if (e.request_id == f->bases.ask.id && from == f->bases.ask.node)
        bases_receive(f, &e);
    for (struct tail *t = f->tails; t < f->tails + f->n_tails; t++) {
        if (e.request_id == t->ask.id && from == t->ask.node)
            tail_receive(f, t, &e); /* a refusal of the key names no shard */
    }
    arena_reset(&f->arena);
}

void follow_node_lost(struct follow *f, msec_t now, node_id node, const struct error *why)
{
    f->now = now;
    if (f->bases.ask.id != 0 && f->bases.ask.node == node)
        bases_refused(f, why);
    for (struct tail *t = f->tails; t < f->tails + f->n_tails && asks_shards(f); t++) {
        if (t->ask.id != 0 && t->ask.node == node)
            tail_refused(f, t, why, 0);
    }
}

/* --- steps --- */

static bool are_all(const struct follow *f, enum tail_phase phase)
{
    for (size_t i = 0; i < f->n_tails; i++) {
        if (f->tails[i].phase != phase)
            return false;
    }
    return true;
}

/* The archive's ends are read when no earlier writer can move them any more. */
static void step_phase(struct follow *f)
{
    if (f->phase == FOLLOW_RESTARTING && has_no_job(f))
        begin(f);
    if (f->phase == FOLLOW_CLAIMING && are_all(f, TAIL_CLAIMED))
        f->phase = FOLLOW_LOOKING;
    if (f->phase == FOLLOW_LOOKING && has_no_job(f) && follow_is_due(f, f->store_ms))
        (void)follow_queue(f, FOLLOW_GET_ENDS);
    if (f->phase == FOLLOW_ENDING && (rounds_are_stored(f) || follow_is_due(f, f->end_ms)))
        follow_finish(f);
    if (f->phase == FOLLOW_RELEASING && f->lanes[LANE_LOG] == LANE_FREE &&
        (are_all(f, TAIL_RELEASED) || follow_is_due(f, f->end_ms)))
        f->phase = FOLLOW_DONE;
}

msec_t follow_step(struct follow *f, msec_t now)
{
    f->now = now;
    f->due_ms = INT64_MAX;
    if (f->sent_bytes == f->outbox.len)
        f->sent_bytes = f->outbox.len = 0;
    step_phase(f);
    if (f->phase == FOLLOW_FOLLOWING)
        bases_step(f);
    if (f->phase <= FOLLOW_ENDING)
        rounds_step(f);
    /* The lease must outlast this writer's last job. */
    if (f->phase == FOLLOW_RELEASING && f->lanes[LANE_LOG] != LANE_FREE)
        return f->due_ms;
    f->next_tail++; /* they take turns at the pulls in flight */
    for (size_t i = 0; i < f->n_tails && asks_shards(f); i++)
        tail_step(f, &f->tails[(f->next_tail + i) % f->n_tails]);
    return f->due_ms;
}

struct follow_status follow_get_status(const struct follow *f)
{
    const struct error *delay = f->delays[LANE_LOG].code     ? &f->delays[LANE_LOG]
                                : f->delays[LANE_BASES].code ? &f->delays[LANE_BASES]
                                                             : &f->prune_error;
    return (struct follow_status){.is_ready = f->phase == FOLLOW_FOLLOWING,
                                  .is_done = f->phase == FOLLOW_DONE && has_no_job(f),
                                  .restorable_ms = f->restorable_ms,
                                  .replaced_ms = f->replaced_ms,
                                  .delay = *delay,
                                  .error = f->error};
}

struct follow *follow_open(const struct follow_options *o)
{
    struct follow *f = zalloc_or_abort(sizeof *f);
    f->o = *o;
    f->o.map = NULL;
    f->map = *o->map;
    f->rng = rng_of_seed(o->seed);
    f->writer = rng_u64(&f->rng) | 1;
    begin(f);
    return f;
}

void follow_close(struct follow *f)
{
    if (!f)
        return;
    free_tails(f);
    buf_free(&f->outbox);
    arena_close(&f->arena);
    free(f);
}
