/* Tags the members of a segment, or sets their traits. Each page of the listing is one batch of the
 * source:
 *
 *     count -> trial event -> progress -> page -> batch -> progress -> page -> ... -> summary
 *
 * The answer begins after the trial, so a wrong request has its status. A later error is part of
 * the summary. Only the members remember the job, so a repeat goes on at any gateway. */
#include <ingest/tag.h>

#include <audit/calls.h>
#include <base/alloc.h>
#include <formats/job.h>
#include <formats/query.h>
#include <formats/segments.h>
#include <ingest/batch.h>
#include <ingest/schema.h>
#include <proto/grant.h>
#include <base/coded.h>
#include <formats/codes.h>

#include <stdlib.h>

/* A job takes at most its part of the source's rate, so a lone one leaves room for other requests.
 */
enum { PAGE_MEMBERS = 2000, JOBS_PER_SOURCE = 2, RATE_PERIOD_MS = 1000, TEXT_SIZE = 240 };

static const char SILENT_SHARD[] = CODED(shards_silent, "not every shard answered");

struct failure {
    uint64_t one_id;
    char reason[TEXT_SIZE];
};

struct tagging {
    struct tagging *next; /* of the module's */
    struct exchange *x;
    char source[SOURCE_NAME_MAX + 1];
    struct query query;
    struct job job;
    struct audited_job audited;
    struct job_tally tally;
    struct oneid_result *page; /* the latest; NULL: none of this listing */
    size_t pulled;             /* of the page's members */
    unsigned listings;         /* that the cluster has dropped */
    uint64_t call;             /* the latest of its own */
    struct loop_timer pause;
    msec_t page_due_ms;
    bool is_busy; /* a call or a batch will come back */
    bool has_begun;
    enum oneid_code code; /* not OK: the job stops */
    char text[TEXT_SIZE];
    struct failure failures[JOB_FAILURES_SHOWN];
    size_t n_failures;
};

struct taggings {
    struct tagging *first;
};

static struct loop *loop_of(const struct tagging *t)
{
    return exchange_gateway(t->x)->loop;
}

/* --- ending --- */

static void stop(struct tagging *t, enum oneid_code code, const char *text)
{
    if (t->code != ONEID_OK || code == ONEID_OK)
        return;
    t->code = code;
    (void)snprintf(t->text, sizeof t->text, "%s", text);
}

static void write_summary(const struct tagging *t)
{
    struct emit e = emit_begin(exchange_out(t->x));
    job_emit_summary(&e, &t->job, &t->tally, false, t->code == ONEID_OK);
    emit_array(&e, "failures");
    for (size_t i = 0; i < t->n_failures; i++) {
        emit_object(&e, NULL);
        emit_one_id(&e, "one_id", t->failures[i].one_id);
        codes_emit_string(&e, "reason", t->failures[i].reason);
        emit_end(&e);
    }
    emit_end(&e);
    if (t->code != ONEID_OK) {
        emit_object(&e, "error");
        emit_string(&e, "code", "incomplete");
        codes_emit_string(&e, "message", t->text);
        emit_end(&e);
    }
    emit_end(&e);
}

/* ENDS the exchange. */
static void finish(struct tagging *t)
{
    struct taggings *all = exchange_module(t->x, &TAG_MODULE);
    struct tagging **at = &all->first;
    while (*at != t)
        at = &(*at)->next;
    *at = t->next;
    loop_timer_stop(loop_of(t), &t->pause);
    oneid_result_free(t->page);
    if (t->audited.has_begun)
        (void)oneid_then(audited_end(exchange_client(t->x), &t->audited,
                                     t->tally.changed + t->tally.failed_in_part,
                                     t->code == ONEID_OK),
                         NULL, NULL);
    job_close(&t->job);
    if (t->has_begun) {
        write_summary(t);
        exchange_end(t->x);
    } else {
        exchange_fail_call(t->x, t->code, t->text);
    }
}

/* Call it when a call or a batch has come back. True: the job has ended. */
static bool finish_if_stopped(struct tagging *t)
{
    t->is_busy = false;
    if (exchange_is_gone(t->x))
        stop(t, ONEID_ERR_CANCELLED, CODED(job_cancelled, "the job was cancelled"));
    if (t->code == ONEID_OK)
        return false;
    finish(t);
    return true;
}

static void on_gone(void *ctx)
{
    struct tagging *t = ctx;
    if (t->is_busy)
        (void)oneid_cancel(exchange_gateway(t->x)->client, t->call);
    else
        (void)finish_if_stopped(t);
}

static void start_call(struct tagging *t, struct oneid_call *call, oneid_cb cb)
{
    t->call = oneid_call_number(call);
    enum oneid_code code = oneid_then(call, cb, t);
    t->is_busy = code == ONEID_OK;
    if (t->is_busy)
        return;
    stop(t, code, oneid_error_text());
    finish(t);
}

/* --- members --- */

static bool pull(void *ctx, struct batch_item *item)
{
    struct tagging *t = ctx;
    const struct oneid_members *page = oneid_result_members(t->page);
    if (t->pulled == page->n_one_ids || t->code != ONEID_OK || exchange_is_gone(t->x))
        return false;
    t->job.event.one_id = page->one_ids[t->pulled++];
    item->event = &t->job.event;
    return true;
}

static void note_failure(struct tagging *t, const struct oneid_result *r, const char *reason)
{
    const struct oneid_event *e = oneid_result_event(r);
    if (!e || t->n_failures == JOB_FAILURES_SHOWN)
        return;
    struct failure *f = &t->failures[t->n_failures++];
    f->one_id = e->one_id;
    (void)snprintf(f->reason, sizeof f->reason, "%s", reason);
}

/* Routers call a source's denied event invalid. The trial has shown that this one is valid. */
static void judge(void *ctx, const struct oneid_result *r)
{
    struct tagging *t = ctx;
    enum oneid_code code = oneid_result_code(r);
    enum job_verdict verdict = job_count(
        &t->tally, code == ONEID_ERR_INVALID ? ONEID_ERR_DENIED : code, oneid_result_outcome(r));
    if (verdict == JOB_NO_ROOM)
        note_failure(t, r, CODED(no_room_for_tag, "the person has no room for another tag"));
    else if (verdict == JOB_REFUSED)
        note_failure(t, r, oneid_result_text(r));
    else if (verdict == JOB_STOPS)
        stop(t, code, oneid_result_text(r));
}

/* --- pages --- */

static void await_page(void *ctx)
{
    struct tagging *t = ctx;
    msec_t left_ms = t->page_due_ms - loop_now(loop_of(t));
    loop_timer_start(loop_of(t), &t->pause, left_ms > 0 ? left_ms : 0);
}

static void tell_progress(struct tagging *t)
{
    struct emit e = emit_begin(exchange_out(t->x));
    job_emit_progress(&e, &t->tally);
    emit_end(&e);
    exchange_flush(t->x, await_page, t);
}

static void on_batch(void *ctx, struct exchange *x, const struct batch_outcome *outcome)
{
    struct tagging *t = ctx;
    (void)x;
    stop(t, outcome->failure, outcome->failure_text);
    if (finish_if_stopped(t))
        return;
    if (*oneid_result_cursor(t->page))
        tell_progress(t);
    else
        finish(t);
}

/* The cursor of a partial page goes on with the missing shard, so only an empty one is an error. */
static void on_page(void *ctx, const struct oneid_result *r)
{
    struct tagging *t = ctx;
    const struct oneid_members *page = oneid_result_members(r);
    bool is_dropped = oneid_result_code(r) == ONEID_ERR_TOO_OLD && ++t->listings < JOB_LISTINGS_MAX;
    oneid_result_free(t->page);
    t->page = page ? oneid_result_copy(r) : NULL;
    t->audited.has_begun |= page != NULL;
    t->pulled = 0;
    t->tally.uncertain += result_totals(r).in_flight_merges;
    if (is_dropped)
        job_begin_listing(&t->tally);
    else if (!page)
        stop(t, oneid_result_code(r), oneid_result_text(r));
    else if (oneid_result_is_partial(r) && page->n_one_ids == 0)
        stop(t, ONEID_ERR_TIMEOUT, SILENT_SHARD);
    if (finish_if_stopped(t))
        return;
    t->is_busy = !is_dropped;
    if (is_dropped)
        tell_progress(t);
    else
        batch_ingest_judged(t->x, pull, judge, on_batch, t);
}

static void ask_page(void *ctx)
{
    struct tagging *t = ctx;
    uint32_t rate = exchange_source(t->x)->rate, size = PAGE_MEMBERS;
    if (rate > 0) {
        uint32_t part = (rate + JOBS_PER_SOURCE - 1) / JOBS_PER_SOURCE;
        size = part < size ? part : size;
        t->page_due_ms = loop_now(loop_of(t)) + (msec_t)size * RATE_PERIOD_MS / part;
    }
    const char *cursor = t->page ? oneid_result_cursor(t->page) : NULL;
    start_call(t, audited_list(exchange_client(t->x), &t->audited, t->query.expr, cursor, size),
               on_page);
}

/* --- before the first member --- */

static void on_trial(void *ctx, const struct oneid_result *r)
{
    struct tagging *t = ctx;
    if (oneid_result_code(r) != ONEID_ERR_NOT_FOUND)
        stop(t, oneid_result_code(r), oneid_result_text(r));
    if (finish_if_stopped(t))
        return;
    t->has_begun = true;
    exchange_stream(t->x, 200, "application/x-ndjson");
    tell_progress(t);
}

static void on_count(void *ctx, const struct oneid_result *r)
{
    struct tagging *t = ctx;
    stop(t, oneid_result_code(r), oneid_result_text(r));
    if (oneid_result_is_partial(r))
        stop(t, ONEID_ERR_TIMEOUT, SILENT_SHARD);
    if (finish_if_stopped(t))
        return;
    t->tally.members = result_totals(r).count;
    t->job.event.one_id = JOB_NOBODY;
    start_call(t, oneid_ingest(exchange_client(t->x), &t->job.event, 0), on_trial);
}

/* --- the request --- */

/* As oneidctl writes it, so that the job has the same message id. */
static struct edit edit_of(struct exchange *x, const struct oneid_value *v)
{
    char number[32];
    if (v->type == ONEID_NULL)
        return (struct edit){"unset", v->name};
    (void)snprintf(number, sizeof number, "%.15g",
                   v->type == ONEID_REAL ? v->real : (double)v->integer);
    const char *value = v->type == ONEID_TEXT ? v->text.data : number;
    size_t size = strlen(v->name) + strlen(value) + 2;
    char *text = exchange_alloc(x, size);
    (void)snprintf(text, size, "%s=%s", v->name, value);
    return (struct edit){"set", text};
}

/* A sum would give credit to a whole segment, without an allowance. */
static enum error_code check_trait(struct exchange *x, struct bytes name, struct error *err)
{
    const struct schema_trait *t = schema_trait_by_name(intake_rules(x).schema, name);
    if (!grant_may_write(exchange_limits(x)->grant, DATUM_TRAIT, name))
        return error_set(
            err, ERR_DENIED,
            CODED(job_trait_denied, "set: your permissions do not let you write this trait"));
    if (t && t->merge == MERGE_SUM)
        return error_set(
            err, ERR_INVALID,
            CODED(job_summed_trait, "set: '%s' adds up; change it by an adjustment or an event"),
            t->name);
    return ERR_OK;
}

/* Adds the traits to `n` edits of tags. */
static enum error_code read_traits(struct tagging *t, struct edit *edits, size_t n,
                                   struct error *err)
{
    struct oneid_value values[QUERY_VALUES_MAX];
    size_t n_values;
    if (query_values(&t->query, "set", t->query.set, values, &n_values, err) != ERR_OK)
        return err->code;
    for (size_t i = 0; i < n_values; i++) {
        if (check_trait(t->x, bytes_of_str(values[i].name), err) != ERR_OK)
            return err->code;
        edits[n++] = edit_of(t->x, &values[i]);
    }
    if (n == 0)
        return error_set(err, ERR_INVALID, "give a change: %stag or untag",
                         strstr(t->query.allowed, "set") ? "set, " : "");
    enum error_code rc = job_read(&t->job, &(struct job_order){t->query.job, edits, n, ""}, err);
    memcpy(t->job.traits, values, n_values * sizeof *values); /* numbers stay numbers */
    return rc;
}

static enum error_code read_job(struct tagging *t, const char *allowed, struct error *err)
{
    struct query *q = &t->query;
    struct edit edits[2 + QUERY_VALUES_MAX];
    size_t n = 0;
    *q = (struct query){.allowed = allowed, .arena = exchange_arena(t->x)};
    if (exchange_query_name(t->x, 0))
        return error_set(err, ERR_INVALID, "the parameters belong in the body, not in the URL");
    if (query_take_json(q, exchange_body(t->x), err) != ERR_OK)
        return err->code;
    if (!q->expr || !*q->expr)
        return error_set(err, ERR_INVALID, "expr: missing");
    if (!q->job)
        return error_set(
            err, ERR_INVALID,
            CODED(job_name_missing, "job: missing; by its name, each member counts once"));
    if (q->tag)
        edits[n++] = (struct edit){"tag", q->tag};
    if (q->untag)
        edits[n++] = (struct edit){"untag", q->untag};
    for (size_t i = 0; i < n; i++) {
        struct bytes tag = schema_trimmed(bytes_of_str(edits[i].text));
        if (!grant_may_write(exchange_limits(t->x)->grant, DATUM_TAG, tag))
            return error_set(
                err, ERR_DENIED,
                CODED(job_tag_denied, "%s: your permissions do not let you write this tag"),
                edits[i].option);
    }
    return read_traits(t, edits, n, err);
}

static bool has_room(const struct taggings *all, const char *source)
{
    size_t n = 0;
    for (const struct tagging *t = all->first; t; t = t->next)
        n += strcmp(t->source, source) == 0;
    return n < JOBS_PER_SOURCE;
}

static void begin(struct exchange *x, const char *allowed)
{
    struct taggings *all = exchange_module(x, &TAG_MODULE);
    struct error err;
    if (!has_room(all, exchange_source(x)->name)) {
        exchange_fail(x, 429, "busy",
                      CODED(too_many_jobs, "this source has %d jobs running: let one end"),
                      JOBS_PER_SOURCE);
        return;
    }
    struct tagging *t = exchange_alloc(x, sizeof *t);
    t->x = x;
    enum error_code rc = read_job(t, allowed, &err);
    if (rc != ERR_OK) {
        job_close(&t->job);
        if (rc == ERR_DENIED)
            exchange_fail(x, 403, "forbidden", "%s", err.msg);
        else if (rc == ERR_TOO_LARGE)
            exchange_fail(x, 413, "too_large", "%s", err.msg);
        else
            exchange_fail(x, 400, "invalid", "%s", err.msg);
        return;
    }
    memcpy(t->source, exchange_source(x)->name, sizeof t->source);
    t->audited = audited_job_of_update(&t->job.event);
    t->pause = (struct loop_timer){.fire = ask_page, .ctx = t};
    t->next = all->first;
    all->first = t;
    exchange_on_gone(x, on_gone, t);
    start_call(t, oneid_count(exchange_client(x), t->query.expr, 0), on_count);
}

void tag_post(struct exchange *x)
{
    begin(x, "expr, job, tag, untag");
}

static void begin_update(void *ctx, struct exchange *x)
{
    (void)ctx;
    begin(x, "expr, job, set, tag, untag");
}

void tag_post_update(struct exchange *x)
{
    intake_await(x, begin_update, NULL);
}

static enum error_code start_module(const struct gateway *g, void **state, struct error *err)
{
    (void)g;
    (void)err;
    *state = zalloc_or_abort(sizeof(struct taggings));
    return ERR_OK;
}

const struct module TAG_MODULE = {.start = start_module, .close = free};
