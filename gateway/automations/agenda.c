#include "agenda_internal.h"

#include <base/alloc.h>
#include <base/hash.h>
#include <cluster/provider.h>
#include <delivery/message.h>
#include <base/coded.h>

#include <assert.h>
#include <stdlib.h>

enum {
    DENIALS_MAX = 8,    /* about three minutes; a router's minute may lag behind a shard's */
    REFUSALS_FREE = 20, /* in a row, before they slow a lane; a list may have many bad numbers */
    WARY_MS = 30000,    /* beyond the deadline of a watch call */
    /* Waits end at the shards' midnight. A gateway whose clock is behind would date those steps
     * yesterday, and cut the next wait by a day. So none starts from this second on. */
    CLOSING_SECOND = 86400 - 5,
    WAKE_MS = 100
};

static struct agenda_bucket *bucket_of(struct agenda *a, uint64_t person)
{
    return &a->buckets[hash_u64(person) % (sizeof a->buckets / sizeof *a->buckets)];
}

static uint32_t *posting_of(const struct agenda_lane *l)
{
    struct agenda *a = l->flow->agenda;
    return &a->n_posting[l->webhook - a->config->step_webhooks];
}

/* --- a task's place: these two keep all lists and counts --- */

static bool is_open(const struct agenda_task *t)
{
    return t->state >= AGENDA_READ;
}

static bool is_posting(const struct agenda_task *t)
{
    return t->lane->webhook && is_open(t) && t->state != AGENDA_RECORD;
}

static bool is_entering(const struct agenda_task *t)
{
    return is_open(t) && t->due.begins;
}

static struct agenda_tasks *list_of(const struct agenda_task *t)
{
    struct agenda *a = agenda_of(t);
    return is_open(t) ? &a->open : t->state == AGENDA_LATER ? &a->later : &t->lane->ready;
}

static void attach(struct agenda_task *t, enum agenda_state state)
{
    struct agenda *a = agenda_of(t);
    struct agenda_lane *l = t->lane;
    t->state = state;
    struct agenda_tasks *list = list_of(t);
    if (state == AGENDA_READY && task_has_memory(t))
        TAILQ_INSERT_HEAD(list, t, link); /* its time would pass behind a long queue */
    else
        TAILQ_INSERT_TAIL(list, t, link);
    l->n_tasks++;
    l->n_failing += t->failures >= TROUBLE_FAILURES;
    a->n_open += is_open(t);
    l->flow->n_entering += is_entering(t);
    a->n_retired_entering += is_entering(t) && l->flow->is_retired;
    l->n_posting += is_posting(t);
    if (is_posting(t))
        ++*posting_of(l);
    if (state == AGENDA_READY && l->n_ready++ == 0)
        TAILQ_INSERT_TAIL(&a->lanes, l, link);
    assert(a->n_open <= AGENDA_OPEN_MAX && (!l->webhook || *posting_of(l) <= l->webhook->parallel));
}

static void detach(struct agenda_task *t)
{
    struct agenda *a = agenda_of(t);
    struct agenda_lane *l = t->lane;
    struct agenda_tasks *list = list_of(t);
    TAILQ_REMOVE(list, t, link);
    l->n_tasks--;
    l->n_failing -= t->failures >= TROUBLE_FAILURES;
    a->n_open -= is_open(t);
    l->flow->n_entering -= is_entering(t);
    a->n_retired_entering -= is_entering(t) && l->flow->is_retired;
    l->n_posting -= is_posting(t);
    if (is_posting(t))
        --*posting_of(l);
    if (is_open(t))
        a->turn = NULL;
    if (t->state == AGENDA_READY && --l->n_ready == 0) {
        a->turn = a->turn == l ? TAILQ_NEXT(l, link) : a->turn;
        TAILQ_REMOVE(&a->lanes, l, link);
    }
}

void task_move(struct agenda_task *t, enum agenda_state state)
{
    detach(t);
    attach(t, state);
}

static void end_paying(struct agenda_task *t, bool is_refunded)
{
    struct agenda_flow *f = t->lane->flow;
    if (!t->is_paying)
        return;
    t->is_paying = false;
    f->n_paying--;
    f->agenda->n_retired_paying -= f->is_retired;
    f->spent -= is_refunded ? t->due.step->points : 0;
}

void task_end_claim(struct agenda_task *t)
{
    agenda_of(t)->n_claims -= t->due.claim.stage != CLAIM_NONE;
    t->due.claim.stage = CLAIM_NONE;
}

static void drop(struct agenda_task *t)
{
    end_paying(t, false);
    detach(t);
    LIST_REMOVE(t, bucket);
    t->lane->flow->n_tasks--;
    agenda_of(t)->n_tasks--;
    task_end_claim(t);
    task_leave_refused(t);
    free(t->code);
    free(t);
}

/* --- offers --- */

static bool is_busy(const struct agenda_task *t)
{
    return is_open(t) || t->is_posted;
}

static bool has_room(const struct agenda_lane *l)
{
    return l->n_tasks <
           (l->flow->agenda->n_tasks < AGENDA_TASKS_MAX ? AGENDA_LANE_MAX : AGENDA_LANE_MIN);
}

static void add(struct agenda_flow *f, uint64_t person, int64_t value, msec_t fresh_ms)
{
    struct automation_due due;
    if (f->is_retired || !automation_due_of(f->definition, value, &due))
        return;
    struct agenda_lane *l = lane_of(f, due.kind == AUTOMATION_STEP ? due.step : NULL);
    if (!has_room(l)) {
        l->has_forgotten = true;
        return;
    }
    struct agenda_task *t = alloc_or_abort(sizeof *t);
    struct agenda_bucket *bucket = bucket_of(f->agenda, person);
    *t = (struct agenda_task){
        .lane = l, .person = person, .due = due, .value = value, .fresh_ms = fresh_ms};
    LIST_INSERT_HEAD(bucket, t, bucket);
    f->n_tasks++;
    f->agenda->n_tasks++;
    attach(t, AGENDA_READY);
}

/* A repeat has a claim, so its person is due no longer. */
static bool is_outdated(const struct agenda_task *t)
{
    const bool differs = t->has_news && (!t->is_still_due || t->news != t->value);
    return t->lane->flow->is_retired ||
           (differs && t->repeats == 0 && agenda_of(t)->now >= t->trusted_ms);
}

bool agenda_offer(struct agenda_flow *f, uint64_t person, const int64_t *value, bool is_fresh)
{
    struct automation_due due;
    if (value && !automation_due_of(f->definition, *value, &due))
        return false;
    msec_t fresh_ms = is_fresh ? f->agenda->now + AGENDA_FRESH_MS : 0;
    struct agenda_task *t = LIST_FIRST(bucket_of(f->agenda, person));
    while (t && (t->person != person || t->lane->flow != f))
        t = LIST_NEXT(t, bucket);
    bool is_same = t && value && *value == t->value;
    if (t && (is_busy(t) || task_has_memory(t))) {
        t->has_news = true;
        t->is_still_due = value != NULL;
        t->news = value ? *value : 0;
        t->fresh_ms = is_same || task_has_memory(t) ? 0 : fresh_ms;
        if (!is_busy(t) && is_outdated(t))
            task_finish(t);
    } else if (!is_same) {
        if (t)
            drop(t);
        if (value)
            add(f, person, *value, fresh_ms);
    }
    return true;
}

/* News about the same step may be from before its record, so it needs a read. */
void task_finish(struct agenda_task *t)
{
    const struct agenda_task old = *t;
    struct agenda_flow *f = t->lane->flow;
    struct automation_due next;
    drop(t);
    if (old.is_still_due && automation_due_of(f->definition, old.news, &next))
        add(f, old.person, old.news, next.step == old.due.step ? 0 : old.fresh_ms);
}

/* `owes_record`: an accepted post is recorded whatever has happened since. */
void task_put_off(struct agenda_task *t, msec_t wait_ms, bool owes_record)
{
    assert(!t->is_paying);
    if (is_outdated(t) && !owes_record) {
        task_finish(t);
        return;
    }
    t->fresh_ms = 0;
    t->later_ms = agenda_of(t)->now + wait_ms;
    detach(t);
    t->lane = lane_of(t->lane->flow, t->is_posted ? NULL : t->due.step);
    attach(t, AGENDA_LATER);
}

/* --- guards --- */

static usec_t interval_us(const struct automation_step *s)
{
    return s && s->rate ? ((usec_t)s->rate_seconds * 1000000 + s->rate - 1) / s->rate : 0;
}

static bool can_pay(const struct agenda_lane *l)
{
    const struct agenda_flow *f = l->flow;
    return !f->definition->budget || !l->step || l->step->points == 0 ||
           (f->certainty != SPENT_UNKNOWN && l->step->points <= f->definition->budget - f->spent);
}

static bool has_provider(const struct agenda_lane *l)
{
    return l->webhook && l->webhook->provider;
}

/* `send` also keeps the hours that its channel has now. */
static bool is_in_hours(const struct agenda_lane *l)
{
    const struct agenda *a = l->flow->agenda;
    if (has_provider(l) && l->step->send && !provider_is_open(l->webhook->provider, a->second / 60))
        return false;
    return !l->step ||
           (automation_is_open(l->step, a->second / 60) && automation_is_open_on(l->step, a->day));
}

/* Is the lane's next task an entry for which the brake may have no room? */
static bool is_braked(const struct agenda_lane *l)
{
    const struct agenda_flow *f = l->flow;
    const struct agenda_task *t = TAILQ_FIRST(&l->ready);
    if (!f->definition->brake || f->lifted_day == f->agenda->day)
        return false;
    return t && t->due.begins && !t->is_posted &&
           (f->counted_day != f->agenda->day || f->entered >= f->definition->brake);
}

/* A failing provider gets one message at a time, since each may be lost, or leave a void claim. So
 * does a step at first: each accepted message makes room for one more. */
static bool may_start(const struct agenda_lane *l)
{
    msec_t now = l->flow->agenda->now;
    if (l->step && l->step->post && (!l->webhook || *posting_of(l) == l->webhook->parallel))
        return false;
    if (*l->fault || (has_provider(l) && l->n_posting > (l->failures > 0 ? 0 : l->n_accepted)))
        return false;
    return now >= l->paused_ms && now * 1000 >= l->next_us && is_in_hours(l) && can_pay(l) &&
           !is_braked(l);
}

/* Takes the task's share of the brake, the rate and the budget. */
static void charge(struct agenda_task *t)
{
    struct agenda_lane *l = t->lane;
    struct agenda_flow *f = l->flow;
    if (t->due.begins) {
        f->entered++;
        f->is_entered_exact = false;
    }
    if (!l->step || !automation_acts(&t->due))
        return;
    usec_t earliest_us = (f->agenda->now - AGENDA_TURN_MS) * 1000;
    l->next_us = (l->next_us > earliest_us ? l->next_us : earliest_us) + interval_us(l->step);
    if (l->step->points == 0)
        return;
    t->is_paying = true;
    f->n_paying++;
    f->spent += l->step->points;
    f->certainty = SPENT_AT_MOST;
    assert(!f->definition->budget || f->spent <= f->definition->budget);
}

static void refund(struct agenda_task *t)
{
    if (automation_acts(&t->due) && t->repeats == 0)
        t->lane->next_us -= interval_us(t->lane->step);
    end_paying(t, true);
}

/* --- starting --- */

static bool has_busy_rival(struct agenda_task *t)
{
    for (const struct agenda_task *o = LIST_FIRST(bucket_of(agenda_of(t), t->person)); o;
         o = LIST_NEXT(o, bucket)) {
        if (o != t && o->person == t->person && is_busy(o))
            return true;
    }
    return false;
}

/* A condition may count steps, which another flow may have added since the batch. */
static bool needs_read(const struct agenda_task *t)
{
    const struct automation_step *s = t->lane->step;
    if (t->is_posted)
        return false;
    if (t->due.kind == AUTOMATION_CHOICE) /* a stale value would record a second one */
        return true;
    if (s && !t->due.begins && agenda_of(t)->now < t->lane->flow->wary_ms)
        return true;
    return agenda_of(t)->now >= t->fresh_ms || t->lane->flow->reads_steps ||
           (s && (s->post || s->condition));
}

static void open_task(struct agenda_task *t)
{
    if (!t->is_posted && t->repeats == 0) {
        (void)automation_due_of(t->lane->flow->definition, t->value, &t->due);
        t->result = t->due.is_skipped   ? AGENDA_SKIPPED
                    : t->due.is_control ? AGENDA_CONTROL
                                        : AGENDA_DONE;
        charge(t);
    }
    task_move(t, needs_read(t) ? AGENDA_READ : AGENDA_RECORD);
}

static void wake(struct agenda *a)
{
    a->wake_ms = a->now + WAKE_MS;
    for (struct agenda_task *t = TAILQ_FIRST(&a->later), *next; t; t = next) {
        next = TAILQ_NEXT(t, link);
        if (t->tries > 0 && !is_busy(t) && is_outdated(t))
            task_finish(t);
        else if (t->later_ms <= a->now)
            task_move(t, AGENDA_READY);
    }
}

/* Until an open task changes, it does not look again at the lanes that it has passed. So thousands
 * of waiting lanes cost one look for each round of answers, and not one for each task. */
static struct agenda_lane *take_turn(struct agenda *a)
{
    struct agenda_lane *l = a->turn;
    while (l && !may_start(l))
        l = TAILQ_NEXT(l, link);
    for (struct agenda_lane *o = TAILQ_FIRST(&a->lanes); !l && o != a->turn;
         o = TAILQ_NEXT(o, link))
        l = may_start(o) ? o : NULL;
    a->turn = l && TAILQ_NEXT(l, link) ? TAILQ_NEXT(l, link) : l;
    if (l) {
        TAILQ_REMOVE(&a->lanes, l, link);
        TAILQ_INSERT_TAIL(&a->lanes, l, link);
    }
    return l;
}

struct agenda_task *agenda_next(struct agenda *a)
{
    if (a->second >= CLOSING_SECOND)
        return NULL;
    if (a->now >= a->wake_ms)
        wake(a);
    for (struct agenda_lane *l; a->n_open < AGENDA_OPEN_MAX && (l = take_turn(a));) {
        struct agenda_task *t = TAILQ_FIRST(&l->ready);
        if (!has_busy_rival(t)) {
            open_task(t);
            return t;
        }
        assert(!t->is_posted);
        task_put_off(t, 0, false);
    }
    return NULL;
}

/* --- answers --- */

msec_t task_retry_ms(const struct agenda_task *t, unsigned failures, msec_t asked_ms)
{
    return message_retry_ms(failures, asked_ms, (uint32_t)hash_u64(t->person + failures));
}

void task_skip(struct agenda_task *t, enum agenda_result why, const char *reason)
{
    t->due.reason = reason;
    t->due.is_skipped = true;
    t->result = why;
}

static void deny(struct agenda_task *t)
{
    if (++t->denials < DENIALS_MAX) {
        task_put_off(t, task_retry_ms(t, t->denials, 0), false);
        return;
    }
    t->lane->has_forgotten = true;
    task_finish(t);
}

bool agenda_on_read(struct agenda_task *t, const struct agenda_reading *r)
{
    struct agenda_lane *l = t->lane;
    assert(t->state == AGENDA_READ);
    if (t->repeats > 0)
        return task_repeat(t, r->is_found && !r->lacks_consent && !r->obstacle && is_in_hours(l));
    const bool is_confirmed = r->value && *r->value == t->value;
    if (!is_confirmed && l->flow->is_listed) {
        refund(t);
        t->is_still_due = r->value != NULL;
        t->news = r->value ? *r->value : 0;
        t->fresh_ms = 0;
        task_finish(t);
        return false;
    }
    if (!is_confirmed || is_outdated(t) || !is_in_hours(l)) {
        refund(t);
        deny(t);
        return false;
    }
    if (r->fault && automation_acts(&t->due) && !r->lacks_consent && lane_stop_at(l, r->fault)) {
        refund(t);
        task_put_off(t, 0, false);
        return false;
    }
    bool is_capped = l->webhook && l->webhook->cap_posts && r->posts >= l->webhook->cap_posts;
    if (!t->due.is_skipped && (r->lacks_consent || r->obstacle || is_capped)) {
        refund(t);
        if (r->lacks_consent)
            task_skip(t, AGENDA_WITHHELD, "no_consent");
        else if (r->obstacle)
            task_skip(t, AGENDA_SKIPPED, r->obstacle);
        else
            task_skip(t, AGENDA_CAPPED, "cap");
    }
    t->number = ++l->begun;
    t->had_witness = trial_has_witness(&t->trial, l->last_accepted);
    if (has_provider(l) && automation_acts(&t->due)) {
        t->due.claim.stage = CLAIM_OPEN;
        agenda_of(t)->n_claims++;
        task_move(t, AGENDA_CLAIM);
    } else {
        task_move(t, l->webhook && automation_acts(&t->due) ? AGENDA_POST : AGENDA_RECORD);
    }
    return true;
}

/* One person who fails does not hold up the lane. Several in a row do, so that a receiver that is
 * down gets few posts. */
static void fail(struct agenda_task *t, const char *reason, msec_t asked_ms, bool owes_record)
{
    struct agenda_lane *l = t->lane;
    msec_t now = agenda_of(t)->now;
    (void)snprintf(l->reason, sizeof l->reason, "%s", reason);
    l->flow->results[AGENDA_FAILED]++;
    l->n_failing += ++t->failures == TROUBLE_FAILURES;
    bool is_refusal = t->trial.refusals > 0;
    l->refusals += is_refusal && t->failures == 1;
    if (now >= l->paused_ms && (!is_refusal || l->refusals > REFUSALS_FREE)) {
        l->failures += t->failures == 1;
        if (l->failures > 1 || asked_ms > 0)
            l->paused_ms = now + task_retry_ms(t, l->failures > 1 ? l->failures - 1 : 1, asked_ms);
    }
    task_put_off(t, task_retry_ms(t, t->failures, asked_ms), owes_record);
}

bool agenda_on_post(struct agenda_task *t, unsigned status, msec_t retry_after_ms)
{
    struct agenda_lane *l = t->lane;
    char reason[32];
    assert(t->state == AGENDA_POST);
    if (!trial_is_refusal(status))
        t->trial = (struct trial){0};
    if (status / 100 == 2) {
        t->is_posted = true;
        l->last_accepted = t->number > l->last_accepted ? t->number : l->last_accepted;
        l->failures = l->refusals = 0;
    } else if (trial_is_refusal(status) &&
               trial_note_refusal(&t->trial, status, t->had_witness, l->begun, agenda_of(t)->now)) {
        task_skip(t, AGENDA_REFUSED, "refused");
    } else {
        (void)snprintf(reason, sizeof reason, CODED(receiver_answers, "the receiver answers %u"),
                       status);
        fail(t, reason, retry_after_ms, false);
        return false;
    }
    task_move(t, AGENDA_RECORD);
    return true;
}

/* --- records --- */

static void note_exit(const struct agenda_task *t)
{
    if (t->due.kind == AUTOMATION_EXIT)
        t->lane->flow->wary_ms = agenda_of(t)->now + WARY_MS;
}

void agenda_on_refused_gift(struct agenda_task *t, const char *reason)
{
    assert(t->state == AGENDA_RECORD && automation_acts(&t->due));
    refund(t);
    task_skip(t, AGENDA_SKIPPED, reason);
}

void agenda_on_record(struct agenda_task *t)
{
    assert(t->state == AGENDA_RECORD);
    note_exit(t);
    if (!t->lane->webhook)
        t->lane->failures = 0;
    if (t->due.claim.stage == CLAIM_VOID) {
        t->lane->flow->results[AGENDA_FAILED]++;
        t->is_posted = false;
        task_end_claim(t);
        t->trusted_ms = t->tries > 0 ? agenda_of(t)->now + WARY_MS : 0;
        task_put_off(t, task_void_wait_ms(t), false); /* the watch may have seen neither version */
        return;
    }
    /* The task counts under the outcome of its record. */
    assert((t->result == AGENDA_DONE || t->result == AGENDA_CONTROL) == !t->due.is_skipped);
    assert(t->due.is_skipped || (t->result == AGENDA_CONTROL) == t->due.is_control);
    t->lane->flow->results[t->result] += t->due.kind == AUTOMATION_STEP;
    task_finish(t);
}

void agenda_on_failure(struct agenda_task *t, bool is_refusal, const char *reason)
{
    struct agenda *a = agenda_of(t);
    assert(is_open(t));
    note_exit(t);
    if (t->state == AGENDA_READ || is_refusal)
        refund(t);
    if (t->state == AGENDA_CLAIM && is_refusal) {
        task_end_claim(t);
    } else if (t->state == AGENDA_CLAIM) {
        t->due.claim.stage = CLAIM_VOID; /* it wins also if the claim arrives after it */
        t->is_posted = true;
    }
    const bool may_have_entered = t->due.begins && t->state == AGENDA_RECORD && !is_refusal;
    if (t->is_paying || (may_have_entered && t->lane->flow->definition->brake))
        a->unsettled_ms = a->now + WEBHOOK_LEASE_MS;
    end_paying(t, false);
    t->trial = (struct trial){0};
    fail(t, reason, 0, t->is_posted && !is_refusal);
}

/* --- flows --- */

void agenda_add_flow(struct agenda *a, struct agenda_flow *f, const struct automation *definition,
                     void *ctx)
{
    const struct automation *d = definition;
    *f = (struct agenda_flow){.agenda = a, .definition = d, .ctx = ctx};
    f->lanes = alloc_or_abort(count_lanes(f) * sizeof *f->lanes);
    f->reads_steps = strstr(d->when, d->event) || (d->exit && strstr(d->exit, d->event));
    f->reads_steps |= d->once == AUTOMATION_ORDER; /* only a read gives the order's tag */
    for (size_t i = 0; i < count_lanes(f); i++) {
        struct agenda_lane *l = &f->lanes[i];
        *l = (struct agenda_lane){.flow = f, .step = i > 0 ? &d->steps[i - 1] : NULL};
        TAILQ_INIT(&l->ready);
        TAILQ_INIT(&l->refused);
        if (l->step && l->step->post)
            l->webhook = cluster_step_webhook(a->config, l->step->post);
        f->reads_steps |= has_provider(l);
        if (has_provider(l) && !l->step->template && !l->step->send) /* the webhook has changed */
            (void)snprintf(l->fault, sizeof l->fault, "no_template");
    }
}

/* `f` NULL: all of the list, also the busy ones. */
static void drop_all(struct agenda_tasks *list, const struct agenda_flow *f)
{
    for (struct agenda_task *t = TAILQ_FIRST(list), *next; t; t = next) {
        next = TAILQ_NEXT(t, link);
        if (!f || (t->lane->flow == f && !is_busy(t)))
            drop(t);
    }
}

void agenda_retire(struct agenda_flow *f)
{
    assert(!f->is_retired);
    f->is_retired = true;
    f->agenda->n_retired_paying += f->n_paying;
    f->agenda->n_retired_entering += f->n_entering;
    drop_all(&f->agenda->later, f);
    for (size_t i = 0; i < count_lanes(f); i++)
        drop_all(&f->lanes[i].ready, f);
}

void agenda_close_flow(struct agenda_flow *f)
{
    assert(f->n_tasks == 0);
    free(f->lanes);
    f->lanes = NULL;
}

bool agenda_wants_batch(const struct agenda_flow *f)
{
    for (const struct agenda_lane *l = f->lanes; l < f->lanes + count_lanes(f); l++) {
        if (l->n_ready > AGENDA_BATCH / 2 && !l->webhook && may_start(l))
            return false;
    }
    return true;
}

bool agenda_take_listing(struct agenda_flow *f)
{
    bool is_wanted = false;
    for (const struct agenda_lane *l = f->lanes; l < f->lanes + count_lanes(f); l++)
        is_wanted |= l->has_forgotten && l->n_ready == 0 && has_room(l);
    for (size_t i = 0; is_wanted && i < count_lanes(f); i++)
        f->lanes[i].has_forgotten = false;
    return is_wanted;
}

bool agenda_find_trouble(const struct agenda_flow *f, char reason[AGENDA_REASON_SIZE])
{
    for (const struct agenda_lane *l = f->lanes; l < f->lanes + count_lanes(f); l++) {
        bool lacks_webhook = l->step && l->step->post && !l->webhook;
        if (!lacks_webhook && l->n_failing == 0 &&
            (l->failures < TROUBLE_FAILURES || l->n_tasks == 0))
            continue;
        return snprintf(reason, AGENDA_REASON_SIZE, "%s%s%s: %s%s", f->definition->name,
                        l->step ? "/" : "", l->step ? l->step->name : "",
                        lacks_webhook ? CODED(step_lacks_webhook,
                                              "the gateway has no webhook for steps called ")
                                      : "",
                        lacks_webhook ? l->step->post : l->reason) > 0;
    }
    return false;
}

enum agenda_budget agenda_check_budget(struct agenda_flow *f)
{
    const struct agenda *a = f->agenda;
    bool is_short = false;
    for (const struct agenda_lane *l = f->lanes; l < f->lanes + count_lanes(f); l++)
        is_short |= l->n_ready > 0 && !can_pay(l);
    if (!is_short || f->n_paying > 0 || a->n_retired_paying > 0 || a->now < a->unsettled_ms)
        return AGENDA_BUDGET_IDLE;
    if (f->certainty == SPENT_EXACT)
        return AGENDA_BUDGET_PAUSE;
    f->certainty = SPENT_UNKNOWN;
    return AGENDA_BUDGET_COUNT;
}

void agenda_on_count(struct agenda_flow *f, int64_t points, uint64_t merges)
{
    assert(f->certainty == SPENT_UNKNOWN && f->n_paying == 0);
    f->certainty = merges > 0 ? SPENT_AT_MOST : SPENT_EXACT;
    f->spent = points;
    for (size_t i = 0; i < f->definition->n_steps; i++)
        f->spent += (int64_t)merges * f->definition->steps[i].points;
}

enum agenda_budget agenda_check_brake(struct agenda_flow *f)
{
    const struct agenda *a = f->agenda;
    bool is_short = false;
    for (const struct agenda_lane *l = f->lanes; l < f->lanes + count_lanes(f); l++)
        is_short |= is_braked(l) && is_in_hours(l);
    if (!is_short || f->n_entering > 0 || a->n_retired_entering > 0 || a->now < a->unsettled_ms)
        return AGENDA_BUDGET_IDLE;
    if (f->counted_day == a->day && f->is_entered_exact)
        return AGENDA_BUDGET_PAUSE;
    f->counted_day = 0;
    return AGENDA_BUDGET_COUNT;
}

void agenda_on_entries(struct agenda_flow *f, int32_t day, uint64_t entries)
{
    assert(f->counted_day == 0);
    f->counted_day = day;
    f->entered = entries;
    f->is_entered_exact = true;
}

void agenda_init(struct agenda *a, const struct cluster_config *config)
{
    a->config = config;
    TAILQ_INIT(&a->open);
    TAILQ_INIT(&a->later);
    TAILQ_INIT(&a->lanes);
}

void agenda_close(struct agenda *a)
{
    drop_all(&a->open, NULL);
    drop_all(&a->later, NULL);
    while (!TAILQ_EMPTY(&a->lanes))
        drop_all(&TAILQ_FIRST(&a->lanes)->ready, NULL);
    assert(a->n_tasks == 0);
}
