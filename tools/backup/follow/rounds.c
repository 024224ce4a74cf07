/* In a cycle, every tail marks and pulls. A round stores what they have pulled. They go on
 * meanwhile, so memory holds two rounds at most; the rest waits in the nodes' logs. */
#include "follow_internal.h"

#include <base/order.h>
#include <assert.h>

enum {
    CYCLE_MS = 5000, /* at most: marks renew the lease */
    LEASE_CYCLES = 3,
    LEASE_LEAST_MS = 2000,
    /* A leader has only its newest entries in memory, so a busy log is pulled more often. */
    BUSY_BYTES = 1 << 20,
    BUSY_CYCLE_MS = 250,
    HURRY_MS = 10,       /* between cycles, while a base waits for its cut */
    STRAGGLER_MS = 2000, /* a round waits no longer for a shard */
    STORE_AGAIN_MS = 2000,
    FULL_BYTES = ARCHIVE_ROUND_BYTES / 2
};

msec_t follow_lease_ms(const struct follow *f)
{
    msec_t ms = LEASE_CYCLES * min_i64(f->o.every_ms, CYCLE_MS);
    return ms > LEASE_LEAST_MS ? ms : LEASE_LEAST_MS;
}

msec_t rounds_cut_ms(const struct follow *f)
{
    msec_t ms = INT64_MAX;
    for (const struct tail *t = f->tails; t < f->tails + f->n_tails; t++) {
        const struct map_origin *origin = &f->map.shards[t->shard].origin;
        if (t->stored.index != 0 || f->tails[origin->parent].stored.index >= origin->index)
            ms = min_i64(ms, t->stored.clock_ms); /* else its parent's log still stands for it */
    }
    return ms - 1;
}

/* A summary of the tails. */
struct survey {
    bool is_pulling, is_proven;
    bool has_gap;     /* one waits with its beginning for a round */
    msec_t pulled_ms; /* the earliest clock */
};

static struct survey survey(const struct follow *f)
{
    bool has_old_map = f->phase > FOLLOW_LOOKING && f->n_tails < CLUSTER_SHARDS_MAX &&
                       f->jobs[LANE_LOG].ends[f->n_tails].index != 0;
    struct survey s = {.is_proven = !has_old_map, .pulled_ms = INT64_MAX};
    for (const struct tail *t = f->tails; t < f->tails + f->n_tails; t++) {
        s.is_pulling |= t->wants_pull;
        s.is_proven &= t->is_proven;
        s.has_gap |= t->phase == TAIL_BEGINNING && t->entries.len > 0;
        s.pulled_ms = min_i64(s.pulled_ms, t->pulled.clock_ms);
    }
    return s;
}

bool rounds_are_stored(const struct follow *f)
{
    return !f->has_round && f->buffered_bytes == 0 && !survey(f).is_pulling;
}

/* --- cycles --- */

void rounds_begin_cycle(struct follow *f)
{
    f->cycle_ms = f->now;
    f->cycle_bytes = 0;
    for (struct tail *t = f->tails; t < f->tails + f->n_tails; t++)
        t->wants_mark = t->wants_pull = t->has_new_cycle = true;
    f->due_ms = f->now;
}

static bool is_awaited(const struct follow *f)
{
    return f->bases.phase == BASES_CUTTING && rounds_cut_ms(f) < f->bases.goal_ms;
}

static msec_t next_cycle_ms(const struct follow *f, const struct survey *s)
{
    msec_t pause = min_i64(f->o.every_ms, f->cycle_bytes >= BUSY_BYTES ? BUSY_CYCLE_MS : CYCLE_MS);
    if (is_awaited(f) && !s->is_pulling && s->pulled_ms <= f->bases.goal_ms)
        pause = min_i64(pause, f->bases.goal_ms - s->pulled_ms + HURRY_MS);
    msec_t at = f->cycle_ms + pause;
    return f->round_ms > f->cycle_ms ? min_i64(at, f->round_ms) : at;
}

/* --- rounds --- */

static void close_round(struct follow *f)
{
    struct archive_round *r = &f->jobs[LANE_LOG].round;
    assert(!f->has_round);
    r->n_shards = f->n_tails;
    for (struct tail *t = f->tails; t < f->tails + f->n_tails; t++) {
        struct archive_part *part = &r->parts[t->shard];
        assert(t->is_proven && t->storing.len == 0);
        f->buffered_bytes -= t->entries.len;
        t->storing = t->entries;
        t->entries = (struct buf){0};
        if (t->storing.len > 0)
            *part = (struct archive_part){
                .first = t->first, .last = t->pulled, .entries = buf_bytes(&t->storing)};
        else if (t->stored.index != 0)
            *part = (struct archive_part){.first = t->stored.index + 1, .last = t->stored};
        else
            *part = (struct archive_part){.first = t->pulled.index + 1, .last = t->pulled};
        part->fork = t->fork;
    }
    assert(f->buffered_bytes == 0);
    f->has_round = true;
    if (f->cycle_ms >= f->round_ms)
        f->round_ms = f->cycle_ms + f->o.every_ms;
    f->due_ms = f->now; /* there is room to pull */
}

static bool is_round_due(struct follow *f, const struct survey *s)
{
    if (f->buffered_bytes == 0 || !s->is_proven)
        return false;
    if (f->buffered_bytes >= FULL_BYTES || s->has_gap ||
        (is_awaited(f) && s->pulled_ms > f->bases.goal_ms))
        return true;
    if (f->phase == FOLLOW_ENDING)
        return !s->is_pulling || follow_is_due(f, f->cycle_ms + STRAGGLER_MS);
    return f->cycle_ms >= f->round_ms &&
           (!s->is_pulling || follow_is_due(f, f->round_ms + STRAGGLER_MS));
}

void rounds_step(struct follow *f)
{
    struct survey s = survey(f);
    bool may_store = f->phase >= FOLLOW_FOLLOWING && f->lanes[LANE_LOG] == LANE_FREE &&
                     f->now < f->lease_end_ms && follow_is_due(f, f->store_ms);
    if (may_store && !f->has_round && is_round_due(f, &s))
        close_round(f);
    if (may_store && f->has_round)
        (void)follow_queue(f, FOLLOW_PUT_ROUND);
    if (f->phase != FOLLOW_ENDING && follow_is_due(f, next_cycle_ms(f, &s)))
        rounds_begin_cycle(f);
}

void rounds_stored(struct follow *f, const struct follow_job *job)
{
    assert(f->has_round && job->round.n_shards <= f->n_tails);
    if (job->error.code != ERR_OK) {
        f->store_ms = f->now + STORE_AGAIN_MS;
        return;
    }
    if (job->is_put_off)
        return;
    f->has_round = false;
    for (struct tail *t = f->tails; t < f->tails + job->round.n_shards; t++) {
        t->stored = job->round.parts[t->shard].last;
        t->wants_mark = true;
        buf_free(&t->storing);
    }
    if (f->bases.newest_id != 0)
        f->restorable_ms = rounds_cut_ms(f);
}
