/* The reads, posts and records of the agenda's tasks. */
#include "runner_internal.h"

#include <base/hash.h>
#include <baseline/step_event.h>
#include <oneid/sidebar.h>
#include <base/coded.h>

#include <inttypes.h>
#include <stdlib.h>

enum { CAP_FIELD_SIZE = 256 };

static struct follower *follower_of(const struct agenda_task *t)
{
    return t->lane->flow->ctx;
}

static void fail(struct agenda_task *t, enum oneid_code code, const char *text)
{
    char reason[AGENDA_REASON_SIZE];
    (void)snprintf(reason, sizeof reason, "%016" PRIx64 ": %s", t->person, text);
    agenda_on_failure(t, !oneid_is_retryable(code), reason);
}

static void start_call(struct agenda_task *t, struct oneid_call *call, oneid_cb cb)
{
    enum oneid_code code = oneid_then(call, cb, t);
    if (code != ONEID_OK)
        fail(t, code, oneid_error_text());
}

static void on_recorded(void *ctx, const struct oneid_result *r)
{
    runner_enter(follower_of(ctx)->runner);
    if (oneid_result_code(r) == ONEID_OK)
        agenda_on_record(ctx);
    else
        fail(ctx, oneid_result_code(r), oneid_result_text(r));
}

/* A change is not retried beyond the lease, because the next holder counts the budget. */
static void record(struct agenda_task *t)
{
    const struct follower *f = follower_of(t);
    const struct runner *r = f->runner;
    msec_t left_ms = r->lease.until_ms - r->agenda.now;
    start_call(t,
               step_event_send(r->g->client, &f->definition, &t->due, t->person, r->agenda.day,
                               left_ms > 0 ? (uint32_t)left_ms : 0),
               on_recorded);
}

/* @log automation_post_refused: The receiver always refuses this person's post, so the step is
 * skipped. Action: See the receiver's log. */
static void on_posted(void *ctx, const struct post_outcome *outcome)
{
    struct agenda_task *t = ctx;
    const struct follower *f = follower_of(t);
    runner_enter(f->runner);
    t->ctx = NULL;
    if (outcome->status == 0) {
        agenda_on_failure(t, false, outcome->failure);
        return;
    }
    if (!agenda_on_post(t, outcome->status, outcome->retry_after_ms))
        return;
    if (t->result == AGENDA_REFUSED)
        log_event(f->runner->g->log, LOG_LEVEL_WARN, "automation_post_refused",
                  "automation=%s/%s one_id=%016" PRIx64 " status=%u", f->definition.name,
                  t->due.step->name, t->person, outcome->status);
    record(t);
}

/* A header is ASCII, but names may be Chinese. */
static void write_id(uint64_t person, const char *key, char out[RECEIVER_ID_SIZE])
{
    const char *end = key;
    while (*end > ' ' && *end <= '~')
        end++;
    if (*end)
        (void)snprintf(out, RECEIVER_ID_SIZE, "%016" PRIx64 "/%016" PRIx64, person,
                       hash64(bytes_of_str(key)));
    else
        (void)snprintf(out, RECEIVER_ID_SIZE, "%016" PRIx64 "/%s", person, key);
}

static void post(struct agenda_task *t, const struct oneid_profile *p)
{
    const struct follower *f = follower_of(t);
    const struct cluster_webhook *w = t->lane->webhook;
    const struct receiver *to = &f->runner->receivers[w - f->runner->agenda.config->step_webhooks];
    struct automation_record done;
    struct buf body = {0};
    char id[RECEIVER_ID_SIZE];
    size_t n_ids;
    automation_record_of(&f->definition, &t->due, &done);
    write_id(t->person, done.key, id);
    struct oneid_identity *ids = message_select_ids(w, p, false, &n_ids);
    const struct message_step step = {
        f->definition.name, t->due.step->name, done.key, t->person, ids, n_ids};
    message_write_step(&body, id, &step, clock_wall_ms());
    t->ctx = receiver_post(to, id, buf_bytes(&body), on_posted, t);
    buf_free(&body);
    free(ids);
    if (!t->ctx)
        agenda_on_failure(t, false, CODED(post_refused_by_curl, "libcurl refuses the post"));
}

static size_t count_fields(const struct cluster_webhook *w)
{
    return w && w->cap_posts ? 2 : 1;
}

/* A One-ID that was merged away leads to another person, who has a task of their own. */
static void take_sidebar(struct agenda_task *t, const struct oneid_sidebar *s)
{
    const struct cluster_webhook *w = t->lane->webhook;
    const struct agenda_reading reading = {
        .value = s->profile->one_id == t->person ? whole_number_of(&s->values[0]->value) : NULL,
        .lacks_consent = w && w->consent && !oneid_profile_has_consent(s->profile, w->consent),
        .posts = s->n_values > 1 ? s->values[1]->value.integer : 0};
    if (!agenda_on_read(t, &reading))
        return;
    if (t->state == AGENDA_POST)
        post(t, s->profile);
    else
        record(t);
}

static void on_read(void *ctx, const struct oneid_result *r)
{
    struct agenda_task *t = ctx;
    const struct oneid_sidebar *s = oneid_result_sidebar(r);
    enum oneid_code code = oneid_result_code(r);
    runner_enter(follower_of(t)->runner);
    if (code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_ERASED)
        (void)agenda_on_read(t, &(struct agenda_reading){0});
    else if (!s)
        fail(t, code, oneid_result_text(r));
    else if (s->n_values != count_fields(t->lane->webhook))
        fail(t, ONEID_ERR_INVALID,
             s->n_failed_fields ? s->failed_fields[0]->text
                                : CODED(automation_unknown, "the automation is unknown"));
    else
        take_sidebar(t, s);
}

static void read_person(struct agenda_task *t)
{
    const struct follower *f = follower_of(t);
    const struct cluster_webhook *w = t->lane->webhook;
    char cap[CAP_FIELD_SIZE];
    const char *const fields[] = {f->stored->field, cap};
    if (count_fields(w) > 1)
        (void)snprintf(cap, sizeof cap, "count(%s where post = \"%s\", %s)", f->definition.event,
                       w->name, w->cap_per);
    start_call(t,
               oneid_get_sidebar(f->runner->g->client, NULL, t->person, fields, count_fields(w), 0),
               on_read);
}

void actions_start(struct runner *r)
{
    for (struct agenda_task *t; (t = agenda_next(&r->agenda));) {
        if (t->state == AGENDA_READ)
            read_person(t);
        else
            record(t);
    }
}

void actions_stop(struct runner *r)
{
    for (struct agenda_task *t = TAILQ_FIRST(&r->agenda.open); t; t = TAILQ_NEXT(t, link))
        post_cancel(t->ctx);
}
