#include "delivery.h"

#include <base/hash.h>

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

enum { TROUBLE_FAILURES = 3 };

static void on_answer(void *ctx, const struct post_outcome *outcome);

static struct post *post_body(struct lane *l, const char *id, struct bytes body)
{
    const struct delivery *d = l->delivery;
    char signature[MESSAGE_SIGNATURE_SIZE], lines[3][MESSAGE_SIGNATURE_SIZE + 32];
    int64_t seconds = clock_wall_ms() / 1000;
    message_sign(&d->secrets, id, seconds, body, signature);
    (void)snprintf(lines[0], sizeof lines[0], "webhook-id: %s", id);
    (void)snprintf(lines[1], sizeof lines[1], "webhook-timestamp: %" PRId64, seconds);
    (void)snprintf(lines[2], sizeof lines[2], "webhook-signature: %s", signature);
    const char *const headers[] = {lines[0],
                                   lines[1],
                                   lines[2],
                                   "Content-Type: application/json",
                                   "User-Agent: oneid-gateway",
                                   "Expect:",
                                   NULL};
    struct post_request r = {d->config->url, d->config->ca_file, headers, body,
                             d->config->timeout_seconds};
    return post_start(d->poster, &r, on_answer, l);
}

/* NULL: no memory. */
static struct post *post_transition(struct lane *l)
{
    const struct delivery *d = l->delivery;
    const struct oneid_transition *t = oneid_result_transitions(d->batch)->transitions[l->at];
    char id[MESSAGE_WEBHOOK_ID_SIZE], *body = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&body, &len);
    if (!out)
        return NULL;
    message_webhook_id(d->run, t, id);
    message_write_track(out, id, d->config->segment, t, d->listed_ms);
    bool is_whole = !ferror(out);
    struct post *post = fclose(out) == 0 && is_whole ? post_body(l, id, bytes_of(body, len)) : NULL;
    free(body);
    return post;
}

static void send_transition(void *ctx)
{
    struct lane *l = ctx;
    struct delivery *d = l->delivery;
    l->post = clock_mono_ms() < d->until_ms ? post_transition(l) : NULL;
    if (!l->post)
        loop_timer_start(d->loop, &l->retry, RETRY_FIRST_MS);
}

/* Sends the lane's first transition at or after `at`, if there is one. */
static void send_next(struct lane *l)
{
    const struct delivery *d = l->delivery;
    const struct oneid_transitions *all = oneid_result_transitions(d->batch);
    for (; l->at < all->n_transitions; l->at++) {
        if (&d->lanes[hash_u64(all->transitions[l->at]->one_id) % d->config->parallel] == l) {
            send_transition(l);
            return;
        }
    }
}

static void retry(struct lane *l, const struct post_outcome *outcome)
{
    struct delivery *d = l->delivery;
    char status[32];
    d->failed++;
    l->failures++;
    loop_timer_start(d->loop, &l->retry,
                     message_retry_ms(l->failures, outcome->retry_after_ms, randombytes_random()));
    (void)snprintf(status, sizeof status, "it answers %u", outcome->status);
    if (l->failures >= TROUBLE_FAILURES)
        d->on_trouble(d->ctx, outcome->status ? status : outcome->failure);
}

static bool has_failures(const struct delivery *d)
{
    for (size_t i = 0; i < d->config->parallel; i++) {
        if (d->lanes[i].failures > 0)
            return true;
    }
    return false;
}

static void on_answer(void *ctx, const struct post_outcome *outcome)
{
    struct lane *l = ctx;
    struct delivery *d = l->delivery;
    l->post = NULL;
    if (outcome->status / 100 != 2) {
        retry(l, outcome);
        return;
    }
    d->accepted++;
    l->failures = 0;
    l->at++;
    if (!has_failures(d))
        d->on_trouble(d->ctx, NULL);
    if (--d->left > 0) {
        send_next(l);
        return;
    }
    delivery_stop(d);
    d->on_done(d->ctx);
}

void delivery_start(struct delivery *d, const struct oneid_result *batch, uint64_t run)
{
    d->batch = oneid_result_copy(batch);
    d->run = run;
    d->listed_ms = clock_wall_ms();
    d->left = oneid_result_transitions(batch)->n_transitions;
    for (size_t i = 0; i < d->config->parallel; i++) {
        struct lane *l = &d->lanes[i];
        *l = (struct lane){.delivery = d, .retry = {.fire = send_transition, .ctx = l}};
        send_next(l);
    }
}

void delivery_stop(struct delivery *d)
{
    for (size_t i = 0; d->batch && i < d->config->parallel; i++) {
        post_cancel(d->lanes[i].post);
        d->lanes[i].post = NULL;
        loop_timer_stop(d->loop, &d->lanes[i].retry);
    }
    oneid_result_free(d->batch);
    d->batch = NULL;
}
