#include "cross_run.h"

#include <base/alloc.h>
#include <proto/generated.h>

#include <inttypes.h>
#include <stdlib.h>

enum { PAGE_ROWS = 4096 };
enum { RESEND_MS = 1000, RETRY_MS = 100, SILENCE_MS = 10000, UNASKED_MS = 60000 };
/* Sweeps finish the erases that a pass has begun, once these are a second old. */
enum { PASSES_MAX = 12, SWEEPS_MS = 1500 };

static msec_t now_of(const struct cross_run *r)
{
    return r->gathers->turn->now;
}

/* @log mended: A repair has mended an inconsistency between shards. Action: With `lost=1`, see
 * [mending](docs/recovery.md#mending). */
static void on_finding(void *ctx, const Oneid__V1__CrossFinding *found)
{
    struct cross_run *r = ctx;
    Oneid__V1__CrossFinding f = *found;
    if (!r->mends) {
        f.ns = NULL;
        f.value.len = 0;
    }
    if (f.is_mended)
        log_event(r->gathers->turn->o.log, LOG_LEVEL_WARN, "mended",
                  "kind=%s profile=%016" PRIx64 " other=%016" PRIx64 " lost=%d", f.kind, f.profile,
                  f.other, f.is_lost);
    buf_put_varint(&r->findings, protobuf_c_message_get_packed_size(&f.base));
    generated_pack(&f.base, &r->findings);
    r->n_findings++;
}

static void end_pass(struct cross_run *r)
{
    cross_free(r->pass);
    r->pass = NULL;
    for (size_t i = 0; i < CROSS_CALLS; i++)
        r->flights[i].call = NULL;
}

static void end_run(struct cross_run *r)
{
    end_pass(r);
    catalogue_drop(r->catalogue);
    r->catalogue = NULL;
    r->ended_ms = now_of(r);
    if (r->task)
        tasks_release(r->gathers->tasks, r->task);
}

/* A pass holds for one layout. A check lists its findings once, so it forgets those of that pass.
 */
static void drop_outdated_pass(struct cross_run *r)
{
    if (!r->pass || r->n_shards == r->gathers->map_cache->map.n_shards)
        return;
    end_pass(r);
    if (!r->mends) {
        buf_reset(&r->findings);
        r->n_findings = 0;
    }
}

static void send_call(struct cross_run *r, struct cross_flight *f)
{
    struct command *c = &f->call->command;
    msec_t age_ms = now_of(r) - r->since_ms;
    if (c->type == COMMAND_CHECK)
        c->age_ms = age_ms < UINT32_MAX ? (uint32_t)age_ms : UINT32_MAX;
    f->resend_ms = now_of(r) + RESEND_MS;
    shards_send(r->gathers->shards, f->call->shard,
                command_is_write(c->type) ? LANE_WRITE : LANE_READ, c,
                task_ref(r->task, f->serial * CROSS_CALLS + f->call->number));
}

/* True: another pass follows. Mending ends with a pass that finds nothing, or else with one that
 * lists what is left. */
static bool plan_pass(struct cross_run *r)
{
    struct cross_outcome outcome = *cross_outcome(r->pass);
    r->error = outcome.error;
    end_pass(r);
    if (r->error.code != ERR_OK || r->mode != CROSS_MEND || outcome.found + outcome.postponed == 0)
        return false;
    if (++r->passes == PASSES_MAX)
        r->mode = CROSS_FIND;
    r->pass_ms = now_of(r) + (outcome.found == 0 ? SWEEPS_MS : 0);
    return true;
}

static bool is_full(const struct cross_run *r)
{
    return r->n_findings >= CROSS_FINDINGS_MAX;
}

/* False: the run has ended. */
static bool send_new_calls(struct cross_run *r)
{
    for (struct cross_call *call; r->pass && !is_full(r) && (call = cross_next(r->pass));) {
        struct cross_flight *f = &r->flights[call->number];
        *f = (struct cross_flight){call, (f->serial + 1) % (UINT32_MAX / CROSS_CALLS),
                                   .give_up_ms = now_of(r) + SILENCE_MS};
        send_call(r, f);
    }
    bool is_over = r->pass && cross_outcome(r->pass)->is_over && !plan_pass(r);
    if (is_over || (is_full(r) && !r->mends)) {
        end_run(r);
        return false;
    }
    return true;
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t number,
                     const struct reply *reply)
{
    struct cross_run *r = owner;
    struct cross_flight *f = &r->flights[number % CROSS_CALLS];
    (void)shard;
    drop_outdated_pass(r);
    if (!f->call || f->serial != number / CROSS_CALLS)
        return;
    if (reply->status == REPLY_BUSY) /* a new leader walks its rows again */
        f->give_up_ms = now_of(r) + SILENCE_MS;
    if (reply->status == REPLY_BUSY || reply->status == REPLY_WRONG_SHARD ||
        (reply->status == REPLY_ERROR && error_is_retryable(reply->error))) {
        f->resend_ms = now_of(r) + RETRY_MS;
        return;
    }
    f->call = NULL;
    r->gathers->cross_steps++;
    cross_reply(r->pass, number % CROSS_CALLS, reply);
    if (send_new_calls(r) && !r->pass)
        tasks_wake_at(r->gathers->tasks, t, r->pass_ms);
}

static void resend(struct cross_run *r)
{
    for (size_t i = 0; i < CROSS_CALLS && r->error.code == ERR_OK; i++) {
        struct cross_flight *f = &r->flights[i];
        if (f->call && now_of(r) >= f->give_up_ms)
            (void)error_set(&r->error, ERR_UNAVAILABLE,
                            CODED(shard_no_answer, "shard %u does not answer"), f->call->shard);
        else if (f->call && now_of(r) >= f->resend_ms)
            send_call(r, f);
    }
}

static void on_tick(void *owner, struct task *t)
{
    struct cross_run *r = owner;
    drop_outdated_pass(r);
    resend(r);
    if (now_of(r) - r->asked_ms >= UNASKED_MS)
        (void)error_set(&r->error, ERR_CANCELLED, "nobody has asked for it for a minute");
    if (r->error.code != ERR_OK) {
        end_run(r);
        return;
    }
    r->n_shards = r->gathers->map_cache->map.n_shards;
    if (!r->pass && now_of(r) >= r->pass_ms)
        r->pass = cross_new(&(struct cross_options){.map = &r->gathers->map_cache->map,
                                                    .schema = catalogue_schema(r->catalogue),
                                                    .mode = r->mode,
                                                    .page_rows = PAGE_ROWS,
                                                    .on_finding = on_finding,
                                                    .ctx = r});
    if (send_new_calls(r))
        tasks_wake_at(r->gathers->tasks, t, now_of(r) + RETRY_MS);
}

static void on_released(void *state)
{
    struct cross_run *r = state;
    r->task = NULL;
    r->gathers->n_cross_runs--;
}

struct cross_run *cross_run_start(struct gathers *g, bool mends, msec_t since_ms)
{
    static const struct task_kind KIND = {.reply = on_reply, .tick = on_tick, .free = on_released};
    struct cross_run *r = zalloc_or_abort(sizeof *r);
    r->task = tasks_take(g->tasks, &KIND, r, UNASKED_MS);
    if (!r->task) {
        free(r);
        return NULL;
    }
    r->task->state = r;
    r->gathers = g;
    g->n_cross_runs++;
    r->id = turn_random(g->turn);
    r->mends = mends;
    r->mode = mends ? CROSS_MEND : CROSS_SCREEN;
    r->since_ms = since_ms;
    r->began_ms = r->asked_ms = g->turn->now;
    r->catalogue = catalogue_keep(g->schemas->catalogue);
    on_tick(r, r->task);
    return r;
}

void cross_run_free(struct cross_run *r)
{
    if (!r)
        return;
    end_run(r);
    buf_free(&r->findings);
    free(r);
}

void cross_run_confirm(struct cross_run *r, uint64_t fetched)
{
    struct reader rest = reader_of(buf_bytes(&r->findings));
    for (; r->fetched < fetched && r->n_findings > 0; r->fetched++, r->n_findings--)
        (void)reader_bytes(&rest);
    r->findings.len = reader_left(&rest);
    if (r->findings.len > 0)
        memmove(r->findings.data, rest.p, r->findings.len);
}
