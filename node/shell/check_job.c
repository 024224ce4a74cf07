#include "check_job.h"

#include "files/damage.h"
#include "index_jobs.h"

#include <stdio.h>

struct walking {
    struct process *process;
    shard_id shard;
    struct state *state;
    uint64_t walk;
};

static bool is_wanted(void *ctx)
{
    const struct walking *w = ctx;
    atomic_fetch_add_explicit(&w->process->board->check_steps, 1, memory_order_relaxed);
    return atomic_load(&w->state->walk) == w->walk && !atomic_load(&w->state->is_file_claimed) &&
           !state_slot_is_closing(&w->process->states[w->shard]) &&
           !atomic_load(&w->process->is_stopping);
}

static bool go_on(void *ctx, uint64_t rows)
{
    const struct walking *w = ctx;
    atomic_store_explicit(&w->state->walked_rows, rows, memory_order_relaxed);
    return is_wanted(ctx);
}

/* Damage is a finding; any other error fails the check. */
static void tell_unopened(struct reply *r, const struct error *err, struct arena *arena)
{
    char text[sizeof err->msg + 40];
    if (err->code != ERR_CORRUPT) {
        *r = (struct reply){.status = REPLY_ERROR,
                            .error = err->code,
                            .text = arena_copy(arena, bytes_of_str(err->msg))};
        return;
    }
    (void)snprintf(text, sizeof text, "nothing can be checked: %s", err->msg);
    (void)state_add_finding(r, text, arena);
}

static bool walk_view(struct walking *w, struct store *view, struct arena *arena, struct reply *out)
{
    struct error err;
    struct machine *machine;
    struct machine_walk walk = {go_on, w};
    struct machine_options o = {.store = view,
                                .map = w->process->slots,
                                .shard = w->shard,
                                .founding_shards = w->state->options.founding_shards};
    if (machine_open(&o, &machine, &err) != ERR_OK) {
        tell_unopened(out, &err, arena);
        return true;
    }
    bool done = machine_check(machine, &walk, arena, out);
    machine_close(machine);
    return done;
}

/* The code tells a router why the sums may be missing. */
static bool tell_outdated(const struct walking *w, struct reply *r, struct arena *arena)
{
    char text[120];
    (void)snprintf(
        text, sizeof text,
        "changes after the last checkpoint were not checked: the disk of node %u is full",
        w->process->node);
    r->error = ERR_DISK_FULL;
    return state_add_finding(r, text, arena);
}

/* False: no answer. The state is there until it returns.
 * @log state_damaged: A state is damaged. Another replica's is fetched. Action: Check the disk. */
static bool walk_shard(struct walking *w, const struct mail *m, struct arena *arena,
                       struct reply *out)
{
    struct state *s = w->state;
    struct error err;
    struct store *view;
    *out = (struct reply){.status = REPLY_OK};
    if (!go_on(w, 0))
        return false;
    enum error_code rc = store_check(s->store, is_wanted, w, &err);
    if (rc == ERR_CORRUPT)
        damage_found(w->process, "state_damaged", w->shard, &err);
    if (rc != ERR_OK) {
        tell_unopened(out, &err, arena);
        return rc != ERR_CANCELLED;
    }
    index_jobs_verify(w->process, w->shard, w->state, is_wanted, w);
    if (!m->flag)
        return true;
    if (store_view_open(s->store, &view, &err) != ERR_OK) {
        tell_unopened(out, &err, arena);
        return true;
    }
    store_view_keep(view);
    uint64_t rows = store_rows(view), applied = store_durable_index(view);
    atomic_store_explicit(&s->walk_rows, rows, memory_order_relaxed);
    bool done = walk_view(w, view, arena, out);
    store_close(view);
    if (!done || out->status != REPLY_OK)
        return done;
    out->cursor = applied;
    out->population = rows;
    return m->code == ERR_OK || tell_outdated(w, out, arena);
}

/* @log check_started: A data check has begun.
 * @log check_finished: A data check has ended. With `done=0`, a stop, a move or a new leader
 * aborted it. */
static void answer(struct process *p, struct mail *m, struct arena *arena)
{
    struct walking w = {p, m->shard, state_slot_hold(&p->states[m->shard]), m->number};
    struct reply reply;
    if (!w.state)
        return;
    msec_t began = clock_mono_ms();
    bool with_books = m->flag; /* the file alone is not worth a log line */
    if (with_books)
        log_event(p->log, LOG_LEVEL_INFO, "check_started", "shard=%u", m->shard);
    bool done = walk_shard(&w, m, arena, &reply);
    state_slot_release(&p->states[m->shard]);
    if (done)
        reply_encode(&reply, &m->bytes);
    if (!with_books)
        return;
    log_event(p->log, LOG_LEVEL_INFO, "check_finished",
              "shard=%u done=%d findings=%zu rows=%llu applied=%llu ms=%lld", m->shard, done,
              reply.n_counts, (unsigned long long)reply.population,
              (unsigned long long)reply.cursor, (long long)(clock_mono_ms() - began));
}

void check_job_run(struct process *p, struct mail *m)
{
    struct arena arena;
    arena_init(&arena, 0);
    answer(p, m, &arena);
    arena_close(&arena);
    process_post(p, m);
}
