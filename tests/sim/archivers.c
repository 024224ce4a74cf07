#include "archivers.h"

#include "causes.h"
#include "groups.h"
#include "shelf.h"
#include "spans.h"

#include <base/alloc.h>
#include <cluster/rules.h>
#include <follow/follow.h>
#include <oneid/v1/cluster.pb-c.h>
#include <proto/generated.h>

#include <inttypes.h>
#include <stdlib.h>

enum { ARCHIVERS = 2, BOOT_MS = 3000000, ARCHIVE_ID = 99, CALM_MS = 6000 };
enum { STORE_FAILURES = 100, DEATHS_IN_JOBS = 30, RIVALS = 100 }; /* of 1000 */
/* `b` of an event; a lane's job is due at its number. */
enum { DUE_STEP = FOLLOW_LANES, DUE_FATE };

struct archiver {
    struct follow *core; /* NULL: it does not run */
    struct archive *archive;
    uint32_t life;
    bool is_following;
    struct follow_job *jobs[FOLLOW_LANES];
    msec_t timer_at, restorable_ms;
};

struct archivers {
    struct archiver all[ARCHIVERS];
    FILE *copy; /* stands for each state's file */
    char copy_path[32];
    msec_t goal_ms; /* of archivers_heal */
    bool has_ended, has_paused;
};

static msec_t mono_ms(const struct world *w)
{
    return BOOT_MS + w->now;
}

static void schedule(struct world *w, const struct archiver *a, msec_t in_ms, uint32_t what)
{
    struct event *e = world_schedule(w, in_ms, EVENT_ARCHIVER);

    e->a = (uint32_t)(a - w->archivers->all);
    e->b = what;
    e->c = a->life;
}

/* --- processes --- */

static void start(struct world *w, struct archiver *a, bool is_following)
{
    struct follow_options o = {.map = groups_map(w),
                               .config = w->config,
                               .archive = ARCHIVE_ID,
                               .seed = rng_u64(&w->rng),
                               .is_following = is_following,
                               .every_ms = world_between(w, 100, 1000),
                               .copy_every_ms = world_between(w, 1000, 20000),
                               .keep_ms = world_chance(w, 500) ? world_between(w, 1, 3000) : 0};

    world_trace(w, "start a%td, following %d", a - w->archivers->all, is_following);
    *a = (struct archiver){.core = follow_open(&o),
                           .archive = shelf_open_archive(true),
                           .life = a->life + 1,
                           .is_following = is_following,
                           .timer_at = w->now};
    schedule(w, a, 0, DUE_STEP);
}

static void end_process(struct world *w, struct archiver *a)
{
    if (!a->core)
        return;
    world_trace(w, "end a%td", a - w->archivers->all);
    follow_close(a->core);
    archive_close(a->archive);
    *a = (struct archiver){.life = a->life + 1};
}

/* A gap needs a base before it. So no fault meets the archiver before its planned pause. */
static bool is_spared(const struct world *w)
{
    return w->plan.archiver_pauses && !w->archivers->has_paused;
}

bool archivers_need_calm(const struct world *w)
{
    return w->archivers && is_spared(w) && w->now < CALM_MS;
}

static void meet_fate(struct world *w)
{
    struct archiver *a = &w->archivers->all[world_chance(w, RIVALS)];

    if (w->healed)
        return;
    if (is_spared(w)) {
        if (!w->archivers->all[0].core)
            start(w, &w->archivers->all[0], true);
    } else if (!a->core) {
        start(w, a, world_chance(w, 700));
    } else if (world_chance(w, 70)) {
        end_process(w, a);
        spans_check(w);
    } else if (world_chance(w, 50)) {
        follow_stop(a->core, mono_ms(w));
        a->timer_at = w->now;
        schedule(w, a, 0, DUE_STEP);
    }
    schedule(w, a, world_between(w, 50, 700), DUE_FATE);
}

/* --- turns --- */

static void falsify_pull(struct world *w, struct packet *p)
{
    const struct hosted *h = &w->nodes[p->node].hosted[p->shard];
    Oneid__V1__Pull *pull =
        generated_unpack(&oneid__v1__pull__descriptor, p->e.body, &w->scratch, NULL);

    pull->with_uncommitted = w->mutation == MUTATION_PULLS_UNCOMMITTED;
    if (w->mutation == MUTATION_TRIM_UNSEEN && pull->from != 0 && pull->from < h->log.first)
        pull->from = h->log.first;
    p->body.len = ENVELOPE_SIZE;
    generated_pack(&pull->base, &p->body);
    envelope_finish(&p->body, 0, &p->e);
}

static void send_message(struct world *w, struct archiver *a, node_id to, struct bytes message)
{
    struct packet *p = packet_new();

    *p = (struct packet){.node = to - 1,
                         .link = (node_id)(ARCHIVERS_LINK + (a - w->archivers->all)),
                         .life = a->life};
    buf_put(&p->body, message.data, message.len);
    packet_open(p);
    if (w->mutation != MUTATION_NONE && p->e.type == MESSAGE_PULL)
        falsify_pull(w, p);
    packet_send(w, p, EVENT_TO_NODE);
}

/* Faults may end a single run. Only a rival may end one that follows. */
static void check_end(struct world *w, const struct archiver *a, const struct error *why)
{
    bool is_excused = why->code == ERR_OK || why->code == ERR_BUSY ||
                      (!a->is_following && why->code != ERR_MISMATCH && why->code != ERR_CORRUPT);

    if (!is_excused)
        world_fail(w, "an archiver ends with %s: %s (B5)", error_name(why->code), why->msg);
    if (!a->is_following && why->code == ERR_OK && a->restorable_ms == 0)
        world_fail(w, "a backup succeeds, and restores no time (B5)");
    w->seen.backups += !a->is_following && why->code == ERR_OK;
}

static void check_committed(struct world *w, const struct archive_round *r)
{
    for (size_t s = 0; s < r->n_shards; s++) {
        if (r->parts[s].last.index > w->shards[s].committed)
            world_fail(w, "s%zu: an archiver stores an entry that is not committed (B5)", s);
    }
}

static void step(struct world *w, struct archiver *a)
{
    msec_t due_ms = follow_step(a->core, mono_ms(w));
    msec_t at = due_ms > mono_ms(w) ? due_ms - BOOT_MS : w->now + 1;
    struct bytes message;
    node_id to;

    while (follow_next_message(a->core, &to, &message))
        send_message(w, a, to, message);
    for (struct follow_job *job; (job = follow_next_job(a->core));) {
        if (job->kind == FOLLOW_PUT_ROUND)
            check_committed(w, &job->round);
        a->jobs[job->lane] = job;
        schedule(w, a, world_between(w, 0, world_chance(w, 30) ? 3000 : 40), job->lane);
    }
    struct follow_status status = follow_get_status(a->core);
    if (status.restorable_ms > a->restorable_ms) {
        a->restorable_ms = status.restorable_ms;
        spans_check_time(w, a->restorable_ms);
    }
    if (status.is_done) {
        check_end(w, a, &status.error);
        end_process(w, a);
        if (w->healed)
            start(w, a, true);
    } else if (is_spared(w) && a->restorable_ms && !w->healed) {
        w->archivers->has_paused = true;
        end_process(w, a);
    } else if (due_ms != INT64_MAX && at != a->timer_at) {
        a->timer_at = at;
        schedule(w, a, a->timer_at - w->now, DUE_STEP);
    }
}

/* --- jobs --- */

static enum error_code copy(struct world *w, struct archiver *a, struct follow_job *job)
{
    const struct hosted *h = &w->nodes[job->node - 1].hosted[job->shard];
    const struct model *s = &w->shards[job->shard];
    uint64_t index = h->saved.applied;

    if (!h->live.state || w->cut[h->node][NODES_MAX] || index < job->at_least)
        return error_set(&job->error, ERR_UNAVAILABLE, "the node has no such copy");
    job->base->rules = RULES_NEWEST;
    job->base->copies[job->shard].at = (struct archive_point){
        index, causes_history(w)->logs[job->shard].entries[model_slot(s, index)].clock_ms,
        model_mark(s, index)->written, model_mark(s, index)->erasures};
    job->base->copies[job->shard].n_slots = model_mark(s, index)->n_slots;
    return archive_put_copy(a->archive, job->base, job->shard, w->archivers->copy_path, NULL,
                            &job->error);
}

static enum error_code perform(struct world *w, struct archiver *a, struct follow_job *job)
{
    const struct archive_round *r = &job->round;

    switch (job->kind) {
    case FOLLOW_GET_ENDS:
        return archive_get_ends(a->archive, r->generation, r->n_shards, job->ends, &job->error);
    case FOLLOW_PUT_ROUND:
        return archive_put_round(a->archive, r, &job->error);
    case FOLLOW_LIST:
        return archive_list(a->archive, &job->spans, &job->n_spans, &job->error);
    case FOLLOW_COPY:
        return copy(w, a, job);
    case FOLLOW_PUT_BASE:
        return archive_put_base(a->archive, job->base, &job->error);
    case FOLLOW_PRUNE:
        break;
    }
    return archive_prune(a->archive, job->since_ms, &job->error);
}

static void run_job(struct world *w, struct archiver *a, struct follow_job *job)
{
    bool dies = !w->healed && !is_spared(w) && world_chance(w, DEATHS_IN_JOBS);

    shelf_set_failures(w->healed || is_spared(w) || w->seed % 3 == 0 ? 0 : STORE_FAILURES);
    if (dies)
        shelf_limit_changes(world_between(w, 0, 3));
    job->error.code = perform(w, a, job);
    world_trace(w, "a%td job %d: %s", a - w->archivers->all, (int)job->kind,
                error_name(job->error.code));
    follow_job_done(a->core, mono_ms(w), job);
    if (dies) {
        end_process(w, a);
        spans_check(w);
    } else {
        step(w, a);
    }
}

/* --- events --- */

void archivers_on_event(struct world *w, const struct event *e)
{
    struct archiver *a = &w->archivers->all[e->a];

    if (e->b == DUE_FATE)
        meet_fate(w);
    else if (e->c == a->life && e->b < FOLLOW_LANES)
        run_job(w, a, a->jobs[e->b]);
    else if (e->c == a->life && a->timer_at == w->now)
        step(w, a);
}

void archivers_on_packet(struct world *w, struct packet *p)
{
    struct archiver *a = &w->archivers->all[p->link - ARCHIVERS_LINK];

    if (p->life == a->life) {
        follow_receive(a->core, mono_ms(w), w->nodes[p->node].id, buf_bytes(&p->body));
        step(w, a);
    }
    packet_free(p);
}

void archivers_open(struct world *w)
{
    if (!w->plan.archives)
        return;
    struct archivers *all = w->archivers = zalloc_or_abort(sizeof *all);
    all->copy = tmpfile();
    if (!all->copy || fputs("a state", all->copy) < 0 || fflush(all->copy) != 0)
        abort();
    snprintf(all->copy_path, sizeof all->copy_path, "/proc/self/fd/%d", fileno(all->copy));
    archive_close(shelf_open_archive(true));
    schedule(w, all->all, 0, DUE_FATE);
}

void archivers_heal(struct world *w)
{
    struct archivers *all = w->archivers;

    if (!all)
        return;
    for (uint32_t s = 0; s < w->n_shards; s++) {
        if (machine_clock(w->shards[s].machine) > all->goal_ms)
            all->goal_ms = machine_clock(w->shards[s].machine);
    }
    end_process(w, &all->all[1]);
    if (w->plan.archiver_dies)
        archivers_end(w);
    else if (!all->all[0].core)
        start(w, &all->all[0], true);
}

bool archivers_have_caught_up(struct world *w)
{
    const struct archivers *all = w->archivers;

    return !all || all->has_ended || all->all[0].restorable_ms >= all->goal_ms;
}

void archivers_end(struct world *w)
{
    if (!w->archivers || w->archivers->has_ended)
        return;
    for (size_t i = 0; i < ARCHIVERS; i++)
        end_process(w, &w->archivers->all[i]);
    w->archivers->has_ended = true;
    spans_check(w);
}

void archivers_close(struct world *w)
{
    if (!w->archivers)
        return;
    for (size_t i = 0; i < ARCHIVERS; i++)
        end_process(w, &w->archivers->all[i]);
    fclose(w->archivers->copy);
    free(w->archivers);
    shelf_clear();
}
