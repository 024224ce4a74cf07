#include "delivery.h"

#include <base/alloc.h>
#include <base/hash.h>
#include <delivery/trial.h>
#include <base/coded.h>

#include <sodium.h>
#include <stdlib.h>

enum {
    TROUBLE_FAILURES = 3,
    HELD_MAX = 2000, /* beyond the stored cursor; a crash repeats them */
    BATCHES_MAX = 256
};

struct batch {
    TAILQ_ENTRY(batch) link;
    size_t n, left; /* transitions */
    msec_t added_ms;
    struct buf cursor; /* after it, with a NUL */
};

/* A transition that is neither accepted nor set aside yet. */
struct parcel {
    TAILQ_ENTRY(parcel) link;
    struct batch *batch;
    struct webhook_aside about;
    char id[MESSAGE_WEBHOOK_ID_SIZE];
    struct buf body;
    bool is_behind; /* an earlier one of its member */
    bool is_resent;
    unsigned failures;
    struct trial trial;
    msec_t due_ms; /* after a refusal */
};

/* It belongs to its call, which may outlast the delivery. */
struct inquiry {
    struct lane *lane; /* NULL: the delivery has stopped */
    struct parcel *parcel;
};

/* --- sending --- */

static void on_answer(void *ctx, const struct post_outcome *outcome);
static void on_consent(void *ctx, const struct oneid_result *r);

static msec_t ready_ms(const struct delivery *d, const struct parcel *p)
{
    return trial_has_witness(&p->trial, d->last_accepted) ? 0 : p->due_ms;
}

/* The first of those that are ready first; NULL: the lane is empty. */
static struct parcel *choose(const struct lane *l)
{
    struct parcel *best = TAILQ_FIRST(&l->parcels);
    for (struct parcel *p = best; p && ready_ms(l->delivery, best) > 0; p = TAILQ_NEXT(p, link)) {
        if (!p->is_behind && ready_ms(l->delivery, p) < ready_ms(l->delivery, best))
            best = p;
    }
    return best;
}

static void begin_post(struct lane *l, struct parcel *p)
{
    struct delivery *d = l->delivery;
    const struct transport_message m = {p->about.one_id, p->id, buf_bytes(&p->body)};
    l->post = clock_mono_ms() < d->until_ms ? d->transport.start(d->transport.ctx, &m, on_answer, l)
                                            : NULL;
    if (!l->post) {
        loop_timer_start(d->loop, &l->retry, RETRY_FIRST_MS);
        return;
    }
    l->sent = p;
    l->number = ++d->begun;
    l->had_witness = trial_has_witness(&p->trial, d->last_accepted);
}

static void ask_consent(struct lane *l, struct parcel *p)
{
    const struct delivery *d = l->delivery;
    struct inquiry *q = zalloc_or_abort(sizeof *q);
    *q = (struct inquiry){l, p};
    if (oneid_then(oneid_get(d->client, NULL, p->about.one_id, 0), on_consent, q) == ONEID_OK) {
        l->inquiry = q;
        return;
    }
    free(q);
    loop_timer_start(d->loop, &l->retry, RETRY_FIRST_MS);
}

static void pump(void *lane)
{
    struct lane *l = lane;
    struct delivery *d = l->delivery;
    struct parcel *p = l->post || l->inquiry ? NULL : choose(l);
    if (!p)
        return;
    msec_t at_ms = ready_ms(d, p) > l->paused_ms ? ready_ms(d, p) : l->paused_ms;
    msec_t wait_ms = at_ms - loop_now(d->loop);
    if (wait_ms > 0)
        loop_timer_start(d->loop, &l->retry, wait_ms);
    else if (d->config->consent && p->about.enter)
        ask_consent(l, p);
    else
        begin_post(l, p);
}

static void pump_all(struct delivery *d)
{
    for (size_t i = 0; i < d->config->parallel; i++)
        pump(&d->lanes[i]);
}

/* --- ending --- */

static void free_parcel(struct lane *l, struct parcel *p)
{
    l->delivery->n_failing -= p->failures > 0;
    l->delivery->n_resent -= p->is_resent;
    p->batch->left--;
    TAILQ_REMOVE(&l->parcels, p, link);
    buf_free(&p->body);
    free(p);
}

static void free_batch(struct delivery *d, struct batch *b)
{
    d->n_batches--;
    d->n_held -= b->n;
    TAILQ_REMOVE(&d->batches, b, link);
    buf_free(&b->cursor);
    free(b);
}

static void pass_batches(struct delivery *d)
{
    for (struct batch *b = TAILQ_FIRST(&d->batches), *next; b && b->left == 0; b = next) {
        next = TAILQ_NEXT(b, link);
        d->on_passed(d->ctx, (const char *)b->cursor.data);
        free_batch(d, b);
    }
}

/* The first parcel of the member from `p` on. */
static struct parcel *find_member(struct parcel *p, uint64_t one_id)
{
    while (p && p->about.one_id != one_id)
        p = TAILQ_NEXT(p, link);
    return p;
}

static void finish(struct lane *l, struct parcel *p)
{
    struct delivery *d = l->delivery;
    struct parcel *next = find_member(TAILQ_NEXT(p, link), p->about.one_id);
    if (next)
        next->is_behind = false;
    l->failures = 0;
    l->paused_ms = 0;
    free_parcel(l, p);
    if (d->n_failing == 0)
        d->on_trouble(d->ctx, NULL);
    pass_batches(d);
}

/* --- answers --- */

static void finish_for_good(struct lane *l, struct parcel *p)
{
    struct delivery *d = l->delivery;
    struct webhook_aside *a = webhook_aside_find(d->state, p->about.one_id, p->about.log_index);
    if (a) {
        webhook_aside_remove(d->state, a);
        d->on_aside(d->ctx, NULL);
    }
    finish(l, p);
}

static void take_acceptance(struct lane *l, struct parcel *p)
{
    struct delivery *d = l->delivery;
    d->accepted++;
    d->last_accepted = l->number > d->last_accepted ? l->number : d->last_accepted;
    finish_for_good(l, p);
}

static bool has_room(const struct delivery *d)
{
    return d->state->n_aside < d->config->set_aside;
}

static void set_aside(struct lane *l, struct parcel *p, unsigned status)
{
    struct delivery *d = l->delivery;
    struct webhook_aside *a = webhook_aside_find(d->state, p->about.one_id, p->about.log_index);
    if (!a) {
        a = &d->state->aside[d->state->n_aside++];
        *a = p->about;
    }
    a->status = (uint16_t)status;
    a->refused_ms = clock_wall_ms();
    if (a->state != ASIDE_OUTDATED)
        a->state = find_member(TAILQ_NEXT(p, link), a->one_id) ? ASIDE_OUTDATED : ASIDE_WAITS;
    d->on_aside(d->ctx, p->is_resent ? NULL : a);
    finish(l, p);
}

static msec_t retry_at(const struct delivery *d, unsigned failures, msec_t asked_ms)
{
    return loop_now(d->loop) + message_retry_ms(failures, asked_ms, randombytes_random());
}

static void report(struct delivery *d, const struct post_outcome *outcome, bool is_refusal)
{
    char text[96];
    (void)snprintf(
        text, sizeof text, CODED_AROUND(webhook_answers, (2), "it answers %u%s"), outcome->status,
        is_refusal && !has_room(d) ? CODED(aside_full, ", and no more may be set aside") : "");
    d->on_trouble(d->ctx, outcome->status ? text : outcome->failure);
}

/* One refused transition does not hold up its lane. Several in a row do, so that a receiver that
 * refuses everything gets few posts. */
static void take_failure(struct lane *l, struct parcel *p, const struct post_outcome *outcome)
{
    struct delivery *d = l->delivery;
    unsigned status = outcome->status;
    bool is_refusal = (d->config->set_aside > 0 || p->is_resent) && trial_is_refusal(status);
    d->failed++;
    d->n_failing += p->failures++ == 0;
    l->failures += !is_refusal || p->trial.refusals == 0;
    if (!is_refusal) {
        p->trial = (struct trial){0};
        p->due_ms = 0;
        l->paused_ms = retry_at(d, l->failures, outcome->retry_after_ms);
    } else if (p->is_resent || (trial_note_refusal(&p->trial, status, l->had_witness, d->begun,
                                                   loop_now(d->loop)) &&
                                has_room(d))) {
        set_aside(l, p, status);
        return;
    } else {
        p->due_ms = retry_at(d, p->trial.refusals, outcome->retry_after_ms);
        l->paused_ms = l->failures > 1 ? retry_at(d, l->failures - 1, 0) : 0;
    }
    if (p->failures >= TROUBLE_FAILURES || l->failures >= TROUBLE_FAILURES)
        report(d, outcome, is_refusal);
}

static void on_answer(void *ctx, const struct post_outcome *outcome)
{
    struct lane *l = ctx;
    struct delivery *d = l->delivery;
    l->post = NULL;
    if (outcome->status / 100 == 2)
        take_acceptance(l, l->sent);
    else
        take_failure(l, l->sent, outcome);
    if (d->n_failing > 0) /* it may be a witness for other lanes */
        pump_all(d);
    else
        pump(l);
    d->on_answer(d->ctx);
}

/* Without an answer the attempt fails, as if the receiver were away. */
static void on_consent(void *ctx, const struct oneid_result *r)
{
    struct inquiry q = *(struct inquiry *)ctx;
    free(ctx);
    if (!q.lane)
        return;
    struct delivery *d = q.lane->delivery;
    enum oneid_code code = oneid_result_code(r);
    q.lane->inquiry = NULL;
    if (oneid_profile_has_consent(oneid_result_profile(r), d->config->consent)) {
        begin_post(q.lane, q.parcel);
        return;
    }
    if (code == ONEID_OK || code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_ERASED) {
        d->withheld++;
        finish_for_good(q.lane, q.parcel);
    } else {
        take_failure(
            q.lane, q.parcel,
            &(struct post_outcome){
                .failure = CODED(consent_unconfirmed, "the cluster cannot confirm the consent")});
    }
    pump(q.lane);
    d->on_answer(d->ctx);
}

/* --- batches --- */

/* A batch that is done only carries its cursor, so the one before it takes that over. */
static struct batch *add_batch(struct delivery *d, bool is_empty, const char *cursor)
{
    struct batch *b = is_empty ? TAILQ_LAST(&d->batches, batches) : NULL;
    if (!b) {
        b = zalloc_or_abort(sizeof *b);
        b->added_ms = loop_now(d->loop);
        TAILQ_INSERT_TAIL(&d->batches, b, link);
        d->n_batches++;
    }
    buf_reset(&b->cursor);
    buf_put(&b->cursor, cursor, strlen(cursor) + 1);
    return b;
}

/* Is it a change of the fields of somebody who lacks the webhook's consent? */
static bool lacks_consent(const struct cluster_webhook *w, const struct oneid_transition *t)
{
    if (!w->consent_field || t->is_gone)
        return false;
    const struct oneid_value *v = oneid_find_value(t->values, t->n_values, w->consent_field);
    return !v || v->integer != 1;
}

/* It has only the position, because the person may never have said yes. */
static struct oneid_transition removal_of(const struct oneid_transition *t)
{
    return (struct oneid_transition){.one_id = t->one_id,
                                     .at_ms = t->at_ms,
                                     .shard = t->shard,
                                     .log_index = t->log_index,
                                     .is_gone = true};
}

static struct parcel *add_parcel(struct delivery *d, struct batch *b,
                                 const struct oneid_transition *t)
{
    const struct oneid_transition removal = removal_of(t);
    if (lacks_consent(d->config, t))
        t = &removal;
    struct lane *l = &d->lanes[hash_u64(t->one_id) % d->config->parallel];
    struct parcel *p = zalloc_or_abort(sizeof *p);
    p->batch = b;
    p->about = (struct webhook_aside){.one_id = t->one_id,
                                      .log_index = t->log_index,
                                      .from_one_id = t->from_one_id,
                                      .to_one_id = t->to_one_id,
                                      .at_ms = t->at_ms,
                                      .shard = t->shard,
                                      .cause = (uint8_t)t->cause,
                                      .enter = t->enter,
                                      .handover = t->handover,
                                      .is_of_fields = d->config->n_fields > 0};
    p->is_behind = find_member(TAILQ_FIRST(&l->parcels), t->one_id) != NULL;
    message_webhook_id(d->state->run, t, p->id);
    if (d->config->segment)
        message_write_track(&p->body, p->id, d->config->segment, t, clock_wall_ms());
    else
        message_write_change(&p->body, p->id, t, clock_wall_ms());
    TAILQ_INSERT_TAIL(&l->parcels, p, link);
    b->n++;
    b->left++;
    d->n_held++;
    return p;
}

/* After a takeover, a batch may have what is set aside already. */
void delivery_add(struct delivery *d, const struct oneid_transitions *all, const char *cursor)
{
    struct batch *b = add_batch(d, all->n_transitions == 0, cursor);
    for (size_t i = 0; i < all->n_transitions; i++) {
        const struct oneid_transition *t = all->transitions[i];
        if (t->at_ms == 0 && lacks_consent(d->config, t))
            continue; /* an initial member, whom the receiver does not have */
        if (!webhook_aside_find(d->state, t->one_id, t->log_index))
            (void)add_parcel(d, b, t);
    }
    pass_batches(d);
    pump_all(d);
}

void delivery_resend(struct delivery *d, const struct oneid_transition *t, const char *cursor)
{
    add_parcel(d, add_batch(d, false, cursor), t)->is_resent = true;
    d->n_resent++;
    pump_all(d);
}

bool delivery_wants_more(const struct delivery *d)
{
    if (d->n_batches == 0)
        return true;
    if (!has_room(d) || d->n_held >= HELD_MAX || d->n_batches >= BATCHES_MAX)
        return false;
    for (const struct lane *l = d->lanes; l < d->lanes + d->config->parallel; l++) {
        for (const struct parcel *p = TAILQ_FIRST(&l->parcels); p; p = TAILQ_NEXT(p, link)) {
            if (!p->is_behind && p->trial.refusals == 0)
                return false;
        }
    }
    return true;
}

const char *delivery_cursor(const struct delivery *d)
{
    return d->n_batches ? (const char *)TAILQ_LAST(&d->batches, batches)->cursor.data : NULL;
}

msec_t delivery_age_ms(const struct delivery *d)
{
    return d->n_batches ? loop_now(d->loop) - TAILQ_FIRST(&d->batches)->added_ms : 0;
}

void delivery_init(struct delivery *d)
{
    TAILQ_INIT(&d->batches);
    for (struct lane *l = d->lanes; l < d->lanes + d->config->parallel; l++) {
        *l = (struct lane){.delivery = d, .retry = {.fire = pump, .ctx = l}};
        TAILQ_INIT(&l->parcels);
    }
}

void delivery_stop(struct delivery *d)
{
    for (struct lane *l = d->lanes; l < d->lanes + d->config->parallel; l++) {
        if (l->inquiry)
            l->inquiry->lane = NULL;
        if (l->post)
            d->transport.cancel(l->post);
        loop_timer_stop(d->loop, &l->retry);
        for (struct parcel *p = TAILQ_FIRST(&l->parcels), *next; p; p = next) {
            next = TAILQ_NEXT(p, link);
            free_parcel(l, p);
        }
    }
    for (struct batch *b = TAILQ_FIRST(&d->batches), *next; b; b = next) {
        next = TAILQ_NEXT(b, link);
        free_batch(d, b);
    }
    delivery_init(d);
}
