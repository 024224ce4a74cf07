#include "saga_race.h"

#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum { PACKETS_MAX = 1024, BATCH_MAX = 64, STEPS_MAX = 100000 };

/* The commands of one step for one shard, and then the replies. */
struct packet {
    size_t runner, n;
    unsigned life, shard, due;
    bool has_replies;
    uint32_t calls[BATCH_MAX];
    const struct command *commands[BATCH_MAX];
    struct reply *replies;
};

struct runner {
    struct saga_start start;
    struct saga *saga;
    unsigned life, due;
    bool is_running;
    struct saga_answer *answer; /* NULL: it has one, or is the sweeper */
};

struct race {
    struct world *w;
    struct rng rng;
    unsigned step;
    msec_t now;
    struct runner runners[RACE_MAX + 1];
    struct packet packets[PACKETS_MAX];
    size_t n_packets;
    struct saga_effects fx;
};

static unsigned below(struct race *r, size_t n)
{
    return (unsigned)rng_below(&r->rng, n);
}

static const struct command *copy_command(struct world *w, const struct command *c)
{
    struct buf wire = {0};
    struct command *copy;
    struct error err;
    size_t n;
    command_encode(c, &wire);
    struct bytes kept = arena_copy(&w->arena, buf_bytes(&wire));
    buf_free(&wire);
    assert_int_equal(command_decode(kept, 1, &w->arena, &copy, &n, &err), ERR_OK);
    return copy;
}

static struct packet *add_packet(struct race *r)
{
    assert_true(r->n_packets < PACKETS_MAX);
    return &r->packets[r->n_packets++];
}

static void post(struct race *r, size_t runner, size_t first, const struct saga_effect *e)
{
    unsigned shard = r->w->map->shard_of_slot[e->slot];
    while (first < r->n_packets && r->packets[first].shard != shard)
        first++;
    if (first == r->n_packets)
        *add_packet(r) =
            (struct packet){.runner = runner, .life = r->runners[runner].life, .shard = shard};
    struct packet *p = &r->packets[first];
    assert_true(p->n < BATCH_MAX);
    p->calls[p->n] = e->call;
    struct command stamped = world_stamp(r->w, shard, e->command);
    p->commands[p->n++] = copy_command(r->w, &stamped);
}

static void step(struct race *r, size_t runner, struct saga_event event)
{
    struct runner *one = &r->runners[runner];
    size_t first = r->n_packets;
    r->fx.n = 0;
    saga_step(one->saga, r->now, &event, &r->fx);
    for (size_t i = 0; i < r->fx.n; i++) {
        const struct saga_effect *e = &r->fx.items[i];
        if (e->kind == SAGA_SEND)
            post(r, runner, first, e);
        if (e->kind == SAGA_END)
            one->is_running = false;
        if (e->kind != SAGA_ANSWER || !one->answer)
            continue;
        *one->answer = (struct saga_answer){.code = e->answer->code,
                                            .profile = e->answer->profile,
                                            .n_refused = e->answer->n_refused};
        one->answer = NULL;
    }
}

static void start(struct race *r, size_t runner)
{
    struct runner *one = &r->runners[runner];
    saga_reset(one->saga);
    one->life++;
    one->is_running = true;
    one->start.deadline_ms = INT32_MAX;
    one->start.seed = rng_u64(&r->rng);
    step(r, runner,
         (struct saga_event){.kind = SAGA_START, .start = &one->start, .map = r->w->map});
}

static void deliver(struct race *r, size_t at)
{
    struct packet p = r->packets[at];
    const struct runner *one = &r->runners[p.runner];
    if (p.due > r->step)
        return;
    r->packets[at] = r->packets[--r->n_packets];
    if (below(r, 25) == 0)
        return;
    if (p.has_replies) {
        for (size_t i = 0; i < p.n && one->is_running && one->life == p.life; i++)
            step(r, p.runner,
                 (struct saga_event){
                     .kind = SAGA_REPLY, .call = p.calls[i], .reply = &p.replies[i]});
        return;
    }
    if (below(r, 10) == 0) {
        struct packet *late = add_packet(r);
        *late = p;
        late->due = r->step + below(r, 300);
    }
    p.has_replies = true;
    p.replies = arena_alloc(&r->w->arena, p.n * sizeof *p.replies);
    r->w->now++;
    for (size_t i = 0; i < p.n; i++)
        p.replies[i] = world_run_at(r->w, p.shard, p.commands[i]);
    *add_packet(r) = p;
}

/* False: the runner is done. */
static bool drive(struct race *r, size_t runner)
{
    struct runner *one = &r->runners[runner];
    if (one->is_running && below(r, 60) == 0) {
        one->is_running = false;
        one->due = r->step + below(r, 60);
    }
    if (one->is_running && saga_wake_ms(one->saga) <= r->now)
        step(r, runner, (struct saga_event){.kind = SAGA_TICK});
    else if (!one->is_running && one->answer && one->due <= r->step)
        start(r, runner);
    return one->is_running || one->answer;
}

static struct saga_start sweep_of(const struct world *w, unsigned shard)
{
    slot_id slot = 0;
    while (w->map->shard_of_slot[slot] != shard)
        slot++;
    return (struct saga_start){
        .kind = SAGA_SWEEP, .deadline_ms = 1000, .in.sweep = {.slot = slot, .limit = 64}};
}

static void sweep_all(struct world *w)
{
    for (unsigned helped = 1, rounds = 0; helped > 0; rounds++) {
        assert_true(rounds < 10);
        helped = 0;
        w->now += 1000;
        for (unsigned i = 0; i < w->map->n_shards; i++) {
            struct saga_start sweep = sweep_of(w, i);
            helped += run_saga(w, &sweep).helped;
        }
    }
}

void race_sagas(struct world *w, uint64_t seed, const struct saga_start *starts, size_t n,
                struct saga_answer *answers)
{
    struct race *r = calloc(1, sizeof *r);
    assert_non_null(r);
    assert_true(n <= RACE_MAX);
    r->w = w;
    r->rng = rng_of_seed(seed);
    for (size_t i = 0; i < n; i++)
        r->runners[i] = (struct runner){
            .start = starts[i], .saga = saga_new(), .due = below(r, 40), .answer = &answers[i]};
    r->runners[n].saga = saga_new();
    for (bool is_busy = true; is_busy || r->n_packets > 0; r->step++) {
        assert_true(r->step < STEPS_MAX);
        r->now += r->n_packets > 0 ? 5 : 200;
        is_busy = false;
        for (size_t i = 0; i <= n; i++)
            is_busy = drive(r, i) || is_busy;
        if (is_busy && !r->runners[n].is_running && below(r, 40) == 0) {
            r->runners[n].start = sweep_of(w, below(r, w->map->n_shards));
            start(r, n);
        }
        for (unsigned k = below(r, 5); k > 0 && r->n_packets > 0; k--)
            deliver(r, below(r, r->n_packets));
    }
    for (size_t i = 0; i <= n; i++)
        saga_free(r->runners[i].saga);
    saga_effects_free(&r->fx);
    free(r);
    sweep_all(w);
}
