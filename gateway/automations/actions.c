/* The reads, posts and records of the agenda's tasks. */
#include "runner_internal.h"

#include <automation/template.h>
#include <base/alloc.h>
#include <base/arena_must.h>
#include <automations/runner.h>
#include <base/hash.h>
#include <baseline/step_event.h>
#include <formats/clause.h>
#include <health/messages.h>
#include <oneid/sidebar.h>
#include <base/coded.h>

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

enum { FIELD_SIZE = 1024, ASK_AGAIN_MS = 60000 };
/* The first fields of a read. A change has only one. The tag of an order follows them. */
enum { FIELD_DUE, FIELD_SENT, FIELD_COUPON, FIELD_CAP, FIELD_LAST_TAG, FIELDS_BEFORE_PARAMS };

static struct follower *follower_of(const struct agenda_task *t)
{
    return t->lane->flow->ctx;
}

static void drop_letter(struct agenda_task *t, bool cuts)
{
    letter_free(t->ctx, cuts);
    t->ctx = NULL;
}

static void fail(struct agenda_task *t, enum oneid_code code, const char *text)
{
    char reason[AGENDA_REASON_SIZE];
    (void)snprintf(reason, sizeof reason, "%016" PRIx64 ": %s", t->person, text);
    drop_letter(t, false);
    agenda_on_failure(t, !oneid_is_retryable(code), reason);
}

static void start_call(struct agenda_task *t, struct oneid_call *call, oneid_cb cb)
{
    enum oneid_code code = oneid_then(call, cb, t);
    if (code != ONEID_OK)
        fail(t, code, oneid_error_text());
}

/* Would a later message go out without this step's coupon? Its text may promise that coupon. */
static bool may_be_announced(const struct automation *a, const struct automation_step *gift)
{
    for (const struct automation_step *s = gift; s < a->steps + a->n_steps; s++) {
        bool needs_coupon = false;
        for (size_t i = 0; s->send && i < s->send->n_values; i++)
            needs_coupon |=
                s->send->values[i].source == TEMPLATE_COUPON && !s->send->values[i].fallback;
        if (s->post && !needs_coupon && template_may_name(s, gift))
            return true;
    }
    return false;
}

/* NULL: the step is not skipped, but tried again. */
static const char *reason_of_refused_gift(const struct agenda_task *t, const struct oneid_result *r)
{
    const struct bytes text = bytes_of_str(oneid_result_text(r));
    if (!automation_acts(&t->due))
        return NULL;
    if (oneid_result_code(r) == ONEID_ERR_OVER_LIMIT ||
        clause_find(text, CODE(too_many_grants), NULL))
        return "over_limit";
    if (!clause_find(text, CODE(coupon_kind_ended), NULL))
        return NULL;
    if (!may_be_announced(&follower_of(t)->definition, t->due.step))
        return "kind_ended";
    follower_of(t)->ended_coupon = t->due.step->coupon;
    return NULL;
}

static void record(struct agenda_task *t, oneid_cb cb);

static void on_recorded(void *ctx, const struct oneid_result *r)
{
    runner_enter(follower_of(ctx)->runner);
    if (oneid_result_code(r) == ONEID_OK) {
        agenda_on_record(ctx);
        return;
    }
    const char *reason = reason_of_refused_gift(ctx, r);
    if (reason) {
        agenda_on_refused_gift(ctx, reason);
        record(ctx, on_recorded);
    } else {
        fail(ctx, oneid_result_code(r), oneid_result_text(r));
    }
}

/* A change is not retried beyond the lease, because the next holder counts the budget. */
static void record(struct agenda_task *t, oneid_cb cb)
{
    const struct follower *f = follower_of(t);
    const struct runner *r = f->runner;
    msec_t left_ms = r->lease.until_ms - r->agenda.now;
    start_call(t,
               step_event_send(r->g->client, &f->definition, &t->due, t->person, r->agenda.day,
                               left_ms > 0 ? (uint32_t)left_ms : 0),
               cb);
}

/* @log automation_post_refused: The receiver always refuses this person's post, so the step is
 * skipped. Action: See the receiver's log. */
static void on_posted(void *ctx, const struct post_outcome *outcome)
{
    struct agenda_task *t = ctx;
    const struct follower *f = follower_of(t);
    runner_enter(f->runner);
    drop_letter(t, false);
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
    record(t, on_recorded);
}

static void settle(void *ctx, const struct verdict *v)
{
    struct agenda_task *t = ctx;
    runner_enter(follower_of(t)->runner);
    if (agenda_on_verdict(t, v))
        record(t, on_recorded);
}

/* The agenda hears the verdict only once the message's record or the opt-out is stored. */
static void on_verdict(void *ctx, const struct verdict *v)
{
    struct agenda_task *t = ctx;
    const struct follower *f = follower_of(t);
    const struct cluster_webhook *w = t->lane->webhook;
    struct letter *l = t->ctx;
    const struct collector_message m = {.channel = w,
                                        .consent = w->consent ? w->consent : t->due.step->consent,
                                        .field = f->definition.field,
                                        .owner = f->definition.name,
                                        .step = t->due.step->name,
                                        .message = &l->message,
                                        .person = t->person,
                                        .at_ms = clock_wall_ms(),
                                        .parts = l->parts,
                                        .cost = l->cost};
    struct verdict weighed = *v;
    t->ctx = NULL;
    agenda_weigh_verdict(t, &weighed);
    collector_record(f->runner->collector, &m, &weighed, settle, t);
    letter_free(l, false);
}

static void post_or_record(struct agenda_task *t)
{
    const struct runner *r = follower_of(t)->runner;
    const struct cluster_webhook *w = t->lane->webhook;
    if (t->state == AGENDA_RECORD) {
        drop_letter(t, false);
        record(t, on_recorded);
        return;
    }
    letter_send(t->ctx, &r->receivers[w - r->agenda.config->step_webhooks], on_posted, on_verdict,
                t);
}

static void on_claimed(void *ctx, const struct oneid_result *r)
{
    runner_enter(follower_of(ctx)->runner);
    if (oneid_result_code(r) != ONEID_OK) {
        fail(ctx, oneid_result_code(r), oneid_result_text(r));
        return;
    }
    agenda_on_claim(ctx, oneid_result_one_id(r));
    post_or_record(ctx);
}

/* After the clock has gone back, a claim would lose to an earlier void under the same tag. */
static void claim(struct agenda_task *t)
{
    struct automation_claim *last = &follower_of(t)->runner->last_claim;
    const msec_t now = clock_wall_ms();
    if (last->attempt++ == 0 || now < last->at_ms)
        last->tag = randombytes_random();
    last->at_ms = now;
    t->due.claim = (struct automation_claim){CLAIM_OPEN, (uint32_t)hash_u64(t->person + last->tag),
                                             now, last->attempt};
    record(t, on_claimed);
}

static size_t count_fields(const struct agenda_task *t)
{
    const struct cluster_webhook *w = t->lane->webhook;
    const size_t last = !w ? FIELD_DUE : w->cap_posts ? FIELD_CAP : FIELD_COUPON;
    return 1 + last + (follower_of(t)->definition.once == AUTOMATION_ORDER);
}

/* A One-ID that was merged away leads to another person, who has a task of their own. */
static void take_sidebar(struct agenda_task *t, const struct oneid_sidebar *s,
                         const struct recommend_fields *lists)
{
    const struct follower *f = follower_of(t);
    const struct cluster_webhook *w = t->lane->webhook;
    struct agenda_reading reading = {.value = s->profile->one_id == t->person
                                                  ? whole_number_of(&s->values[FIELD_DUE]->value)
                                                  : NULL};
    struct letter *l = NULL;
    reading.is_found = s->profile->one_id == t->person;
    if (f->definition.once == AUTOMATION_ORDER && t->repeats == 0)
        t->due.order_tag = (uint32_t)s->values[count_fields(t) - 1]->value.integer;
    if (w) {
        struct automation_record done;
        automation_record_of(&f->definition, &t->due, &done);
        const struct wording_case c = {w,    s,     f->runner->labels, &f->definition, t->due.run,
                                       NULL, lists, t->due.order_tag};
        l = letter_new(&f->definition, t->due.step, done.key, &c);
        reading.lacks_consent = w->consent && !oneid_profile_has_consent(s->profile, w->consent);
        reading.lacks_consent |= messages_meet_unasked_no(t->due.step, w, s->profile);
        /* A repeat has no due value any more, which would test the step's own consent. */
        reading.lacks_consent |= t->repeats > 0 && t->due.step->consent &&
                                 !oneid_profile_has_consent(s->profile, t->due.step->consent);
        reading.posts = w->cap_posts ? s->values[FIELD_CAP]->value.integer : 0;
        reading.obstacle = s->values[FIELD_SENT]->value.integer     ? "already_sent"
                           : s->values[FIELD_COUPON]->value.integer ? l->obstacle_with_coupon
                                                                    : l->obstacle;
        reading.fault = l->fault;
    }
    if (!agenda_on_read(t, &reading)) {
        letter_free(l, false);
        return;
    }
    t->ctx = l;
    if (t->state == AGENDA_CLAIM)
        claim(t);
    else
        post_or_record(t);
}

/* The lists that a message names are read before its person, whose consent is then the newest. */
struct task_read {
    struct agenda_task *task;
    struct arena arena;
    struct recommend_fields lists;
};

static void end_read(struct task_read *read)
{
    arena_close(&read->arena);
    free(read);
}

static void on_read(void *ctx, const struct oneid_result *r)
{
    struct task_read *read = ctx;
    struct agenda_task *t = read->task;
    const struct oneid_sidebar *s = oneid_result_sidebar(r);
    enum oneid_code code = oneid_result_code(r);
    runner_enter(follower_of(t)->runner);
    if (code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_ERASED)
        (void)agenda_on_read(t, &(struct agenda_reading){0});
    else if (!s)
        fail(t, code, oneid_result_text(r));
    else if (s->n_failed_fields + s->n_unknown_fields > 0 || s->n_values < count_fields(t))
        fail(t, ONEID_ERR_INVALID,
             s->n_failed_fields ? s->failed_fields[0]->text
                                : CODED(automation_unknown, "the automation is unknown"));
    else
        take_sidebar(t, s, &read->lists);
    end_read(read);
}

/* Did the post go out before a restore, an unlink or an undo? A run that is taken again may have a
 * later number: soon after a restore, whose marks are `done`, or within the rest. */
static void write_sent(const struct agenda_task *t, char out[FIELD_SIZE])
{
    const struct automation *a = &follower_of(t)->definition;
    char where[2][FIELD_SIZE / 8], rest[FIELD_SIZE / 4] = "";
    for (size_t i = 0; i < 2; i++)
        (void)snprintf(where[i], sizeof where[i], "where %s = \"%s%s\" and step = \"%s\"", a->field,
                       i ? "" : AUTOMATION_RESTORED_PREFIX, a->name, t->due.step->name);
    if (a->rest_days)
        (void)snprintf(rest, sizeof rest, " or last(%s %s) > %ud ago", a->event, where[0],
                       a->rest_days);
    else if (a->rest_minutes)
        (void)snprintf(rest, sizeof rest, " or count(%s %s, %umin) > 0", a->event, where[0],
                       a->rest_minutes);
    (void)snprintf(out, FIELD_SIZE,
                   "max(%s.run %s) >= %u or "
                   "max(%s.run %s and outcome = done, 7d) > coalesce(max(%s.run %s), -1)%s",
                   a->event, where[0], t->due.run, a->event, where[0], a->event, where[1], rest);
}

/* Has the control group alone kept this person from the coupon that her message names? */
static const char *write_coupon(const struct agenda_task *t, struct arena *arena)
{
    const struct automation *a = &follower_of(t)->definition;
    const struct automation_step *step = t->due.step;
    char text[FIELD_SIZE + AUTOMATION_STEPS_MAX * (AUTOMATION_NAME_MAX + sizeof ", \"\"")];
    if (!t->due.is_control || !step->send || !wording_uses(step->send, TEMPLATE_COUPON))
        return "1 = 0";
    int len = snprintf(text, sizeof text, "max(%s.run where %s = \"%s\" and step in (\"%s\"",
                       a->event, a->field, a->name, step->name);
    for (const struct automation_step *s = a->steps; s < step; s++) {
        if (template_may_name(step, s))
            len += snprintf(text + len, sizeof text - (size_t)len, ", \"%s\"", s->name);
    }
    len += snprintf(text + len, sizeof text - (size_t)len, ") and outcome = control) >= %u",
                    t->due.run);
    return (const char *)arena_must_copy(arena, bytes_of(text, (size_t)len + 1)).data;
}

/* A cap counts the posts of automations and of campaigns. */
static void write_cap(const struct runner *r, const struct cluster_webhook *w, char out[FIELD_SIZE])
{
    const char *const events[] = {r->step_event, r->campaign_event};
    size_t len = 0;
    for (size_t i = 0; i < 2; i++) {
        if (*events[i])
            len +=
                (size_t)snprintf(out + len, FIELD_SIZE - len, "%scount(%s where post = \"%s\", %s)",
                                 len ? " + " : "", events[i], w->name, w->cap_per);
    }
}

static const char *write_tag_field(const struct automation *a, struct arena *arena)
{
    struct buf text = {0};
    buf_put_u8(&text, '(');
    automation_compile(a, AUTOMATION_ORDER_TAG, &text);
    buf_put(&text, ")", sizeof ")");
    const char *field = (const char *)arena_must_copy(arena, buf_bytes(&text)).data;
    buf_free(&text);
    return field;
}

static enum oneid_code ask_sidebar(struct task_read *read)
{
    const struct agenda_task *t = read->task;
    const struct follower *f = follower_of(t);
    const struct cluster_webhook *w = t->lane->webhook;
    char sent[FIELD_SIZE], cap[FIELD_SIZE];
    const char *fields[FIELDS_BEFORE_PARAMS + WORDING_FIELDS_MAX] = {f->due, sent, NULL, cap};
    if (w) {
        write_sent(t, sent);
        fields[FIELD_COUPON] = write_coupon(t, &read->arena);
    }
    if (w && w->cap_posts)
        write_cap(f->runner, w, cap);
    if (f->definition.once == AUTOMATION_ORDER)
        fields[count_fields(t) - 1] = write_tag_field(&f->definition, &read->arena);
    const size_t n =
        letter_add_fields(&f->definition, t->lane->step, &read->arena, fields, count_fields(t));
    return oneid_then(oneid_get_sidebar(f->runner->g->client, NULL, t->person, fields, n, 0),
                      on_read, read);
}

static void on_lists(void *ctx)
{
    struct task_read *read = ctx;
    const struct recommend_answer *refused = recommend_fields_error(&read->lists);
    if (read->lists.first)
        runner_enter(follower_of(read->task)->runner);
    const enum oneid_code code = refused ? refused->code : ask_sidebar(read);
    if (code == ONEID_OK)
        return;
    fail(read->task, code, refused ? refused->text : oneid_error_text());
    end_read(read);
}

static void read_person(struct agenda_task *t)
{
    struct task_read *read = zalloc_or_abort(sizeof *read);
    read->task = t;
    if (wording_names_lists(t->lane->step))
        letter_lists_prepare(&follower_of(t)->runner->lists, t->lane->step, t->person, &read->arena,
                             &read->lists);
    recommend_fields_read(&read->lists, on_lists, read);
}

void actions_start(struct runner *r)
{
    for (struct agenda_task *t; (t = agenda_next(&r->agenda));) {
        if (t->state == AGENDA_READ)
            read_person(t);
        else
            record(t, on_recorded);
    }
}

/* Beginning an automation that has begun only adds the event, once the rules allow it. */
void actions_ask_for_event(struct runner *r)
{
    for (const struct follower *f = LIST_FIRST(&r->followers); f; f = LIST_NEXT(f, link)) {
        for (size_t i = 0; f->stored && f->stored->begun && i < f->definition.n_steps; i++) {
            if (!f->definition.steps[i].template || clock_mono_ms() < r->asked_event_ms)
                continue;
            r->asked_event_ms = clock_mono_ms() + ASK_AGAIN_MS;
            (void)oneid_then(
                oneid_automation_begin(r->g->client, f->stored->name, f->stored->created, 0), NULL,
                NULL);
        }
    }
}

void automations_receipts(struct exchange *x)
{
    const struct runner *r = exchange_module(x, &AUTOMATIONS_MODULE);
    collector_take_callback(r->collector, x);
}

void actions_stop(struct runner *r)
{
    for (struct agenda_task *t = TAILQ_FIRST(&r->agenda.open); t; t = TAILQ_NEXT(t, link))
        drop_letter(t, true);
}
