#include "cross_checks.h"

#include "cross_run.h"

#include <base/alloc.h>
#include <proto/generated.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* A request waits for less than clients do before they resend. */
enum { WAIT_MS = 1000, LOOK_MS = 2 };
/* The failure of a run answers the next request of all who have waited for it, and no later one. */
enum { FAILURE_KEPT_MS = 2500 };
/* Readers take the outcome of a run for this many times its length, so that they cannot keep the
 * shards reading all their rows. */
enum { READER_REST = 9 };
enum { HEX = 16, LINE_BYTES = 256 };

typedef Oneid__V1__CrossFinding Finding;

/* The state of a request's task. */
struct waiter {
    msec_t until_ms;
    struct buf gathered; /* CHECK: the encoded answer of its gather */
    uint64_t run;        /* MEND */
    struct arena arena;
};

void cross_checks_close(struct cross_checks *c)
{
    cross_run_free(c->check);
    cross_run_free(c->mend);
}

static msec_t now_of(const struct cross_checks *c)
{
    return c->gathers->turn->now;
}

static struct waiter *begin_waiting(struct cross_checks *c, struct task *t)
{
    struct waiter *w = t->state = zalloc_or_abort(sizeof *w);
    msec_t half = (t->deadline_ms - now_of(c)) / 2;
    w->until_ms = now_of(c) + (half < WAIT_MS ? half : WAIT_MS);
    return w;
}

/* True: the task is woken again. */
static bool waits_on(struct cross_checks *c, struct task *t, struct cross_run *r)
{
    const struct waiter *w = t->state;
    r->asked_ms = now_of(c);
    if (!r->task || now_of(c) >= w->until_ms)
        return false;
    msec_t waited = now_of(c) - t->began_us / 1000, look_ms = now_of(c) + LOOK_MS + waited / 8;
    tasks_wake_at(c->gathers->tasks, t, look_ms < w->until_ms ? look_ms : w->until_ms);
    return true;
}

/* False: no memory. */
static bool unpack_findings(const struct cross_run *r, struct arena *arena,
                            Oneid__V1__CrossResult *out)
{
    struct reader in = reader_of(buf_bytes(&r->findings));
    struct error err;
    out->findings = arena_alloc(arena, (r->n_findings + 1) * sizeof(Finding *));
    for (; out->findings && out->n_findings < r->n_findings; out->n_findings++) {
        out->findings[out->n_findings] =
            generated_unpack(&oneid__v1__cross_finding__descriptor, reader_bytes(&in), arena, &err);
        if (!out->findings[out->n_findings])
            return false;
    }
    return out->findings != NULL;
}

static void answer(struct cross_checks *c, struct task *t, struct response resp,
                   const Oneid__V1__CrossResult *result)
{
    struct buf packed = {0};
    generated_pack(&result->base, &packed);
    resp.rows = buf_bytes(&packed);
    resp.n_rows = 1;
    tasks_end(c->gathers->tasks, t, &resp);
    buf_free(&packed);
}

/* --- CHECK --- */

static void leave_out(struct cross_checks *c, struct task *t, const struct response *gathered,
                      const char *why)
{
    answer(c, t, *gathered,
           &(Oneid__V1__CrossResult){GENERATED(cross_result), .left_out = (char *)(uintptr_t)why});
}

static struct bytes line_of(const Finding *f, struct arena *arena)
{
    char line[LINE_BYTES], profile[40] = "", other[40] = "";
    if (f->profile)
        (void)snprintf(profile, sizeof profile, "profile %016" PRIx64 ": ", f->profile);
    if (f->other)
        (void)snprintf(other, sizeof other, " (%016" PRIx64 ")", f->other);
    (void)snprintf(line, sizeof line, "across shards: %s: %s%s%s", f->kind, profile, f->text,
                   other);
    return arena_copy(arena, bytes_of_str(line));
}

static void answer_check(struct cross_checks *c, struct task *t, struct response resp)
{
    const struct cross_run *r = c->check;
    struct arena *arena = &((struct waiter *)t->state)->arena;
    Oneid__V1__CrossResult found = {0}, result = {GENERATED(cross_result), .found = r->n_findings};
    struct bytes *lines = arena_alloc(arena, (resp.n_findings + r->n_findings + 1) * sizeof *lines);
    if (!lines || !unpack_findings(r, arena, &found)) {
        tasks_fail(c->gathers->tasks, t, ERR_NOMEM, NULL);
        return;
    }
    for (size_t i = 0; i < resp.n_findings; i++)
        lines[i] = resp.findings[i];
    resp.findings = lines;
    for (size_t i = 0; i < found.n_findings; i++)
        lines[resp.n_findings++] = line_of(found.findings[i], arena);
    if (found.n_findings >= CROSS_FINDINGS_MAX)
        lines[resp.n_findings++] = bytes_of_str("across shards: perhaps more findings, not listed");
    if (r->error.code != ERR_OK)
        result.left_out = (char *)(uintptr_t)r->error.msg;
    answer(c, t, resp, &result);
}

static void on_check_tick(void *owner, struct task *t)
{
    struct cross_checks *c = owner;
    struct waiter *w = t->state;
    struct response *resp;
    size_t n;
    if (c->check && waits_on(c, t, c->check))
        return;
    if (response_decode(buf_bytes(&w->gathered), 1, &w->arena, &resp, &n, NULL) != ERR_OK) {
        tasks_fail(c->gathers->tasks, t, ERR_NOMEM, NULL);
    } else if (c->check && !c->check->task) {
        answer_check(c, t, *resp);
    } else { /* as while a shard walks */
        resp->pending = &(uint32_t){0};
        resp->n_pending = 1;
        resp->partial = true;
        tasks_end(c->gathers->tasks, t, resp);
    }
}

/* Of a command that the gather had sent twice. */
static void on_late_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                          const struct reply *reply)
{
    (void)owner, (void)t, (void)shard, (void)call, (void)reply;
}

static void on_cancel(void *owner, struct task *t)
{
    struct cross_checks *c = owner;
    tasks_end_cancelled(c->gathers->tasks, t);
}

static void on_free(void *state)
{
    struct waiter *w = state;
    if (!w)
        return;
    buf_free(&w->gathered);
    arena_close(&w->arena);
    free(w);
}

/* Like a shard's walk, a run answers all who asked before it ended. */
static bool can_answer(const struct cross_checks *c, const struct cross_run *r,
                       const struct task *t)
{
    if (!r || r->task)
        return r != NULL;
    msec_t age = now_of(c) - r->ended_ms;
    if (t->share->budget.is_reader && age < READER_REST * (r->ended_ms - r->began_ms))
        return true;
    return r->ended_ms > t->asked_ms && (r->error.code == ERR_OK || age < FAILURE_KEPT_MS);
}

void cross_checks_follow(void *ctx, struct task *t, const struct response *gathered)
{
    static const struct task_kind KIND = {
        .reply = on_late_reply, .tick = on_check_tick, .cancel = on_cancel, .free = on_free};
    struct cross_checks *c = ctx;
    struct error err;
    if (gathered->partial) {
        leave_out(c, t, gathered, CODED(some_shard_silent, "a shard does not answer"));
        return;
    }
    if (schemas_require_served(c->gathers->schemas, &err) != ERR_OK) {
        leave_out(c, t, gathered, err.msg);
        return;
    }
    if (!can_answer(c, c->check, t)) {
        cross_run_free(c->check);
        c->check = cross_run_start(c->gathers, false, t->asked_ms);
    }
    struct buf encoded = {0};
    response_encode(gathered, &encoded);
    t->kind->free(t->state);
    t->kind = &KIND;
    t->owner = c;
    begin_waiting(c, t)->gathered = encoded;
    on_check_tick(c, t);
}

/* --- MEND. A cursor is the run's id and the number of its findings that were fetched. --- */

static bool is_open(const struct cross_run *r)
{
    return r->task || r->n_findings > 0;
}

static void on_mend_tick(void *owner, struct task *t)
{
    struct cross_checks *c = owner;
    struct waiter *w = t->state;
    struct cross_run *r = c->mend;
    Oneid__V1__CrossResult result = {GENERATED(cross_result)};
    char cursor[2 * HEX + 1] = "";
    if (!r || r->id != w->run) {
        tasks_fail(c->gathers->tasks, t, ERR_TOO_OLD, "this router does not have that run");
        return;
    }
    if (r->n_findings < CROSS_FINDINGS_MAX && waits_on(c, t, r))
        return;
    r->asked_ms = now_of(c);
    if (is_open(r))
        (void)snprintf(cursor, sizeof cursor, "%016" PRIx64 "%016" PRIx64, r->id,
                       r->fetched + r->n_findings);
    else if (r->error.code != ERR_OK)
        result.left_out = r->error.msg;
    if (!r->task) { /* its findings are older than the mends */
        cross_run_free(c->check);
        c->check = NULL;
    }
    if (unpack_findings(r, &w->arena, &result))
        answer(c, t, (struct response){.cursor = bytes_of_str(cursor)}, &result);
    else
        tasks_fail(c->gathers->tasks, t, ERR_NOMEM, NULL);
}

/* Without a cursor it takes over a run that is under way, such as that of an interrupted client. */
static enum error_code join_run(struct cross_checks *c, struct bytes cursor, uint64_t *run,
                                struct error *err)
{
    uint64_t fetched;
    if (cursor.len == 0) {
        if (!c->mend || !is_open(c->mend)) {
            cross_run_free(c->mend);
            c->mend = cross_run_start(c->gathers, true, now_of(c));
        }
        *run = c->mend ? c->mend->id : 0;
        return c->mend ? ERR_OK : error_set(err, ERR_BUSY, "the router is full");
    }
    if (cursor.len != (size_t)2 * HEX || !one_id_parse(bytes_of(cursor.data, HEX), run) ||
        !one_id_parse(bytes_of(cursor.data + HEX, HEX), &fetched))
        return error_set(err, ERR_INVALID, "cursor: not of a mend; pass that of the last answer");
    if (!c->mend || c->mend->id != *run)
        return ERR_OK;
    if (fetched < c->mend->fetched)
        return error_set(err, ERR_CONFLICT, "another client has taken over the mending");
    cross_run_confirm(c->mend, fetched);
    return ERR_OK;
}

static void on_mend_start(void *owner, struct task *t, const struct request *q)
{
    struct cross_checks *c = owner;
    struct error err;
    if (join_run(c, q->cursor, &begin_waiting(c, t)->run, &err) == ERR_OK)
        on_mend_tick(c, t);
    else
        tasks_fail(c->gathers->tasks, t, err.code, err.msg);
}

const struct task_kind CROSS_CHECKS_KIND = {
    .start = on_mend_start, .tick = on_mend_tick, .free = on_free};
