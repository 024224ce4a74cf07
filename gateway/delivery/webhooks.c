/* Several processes run a webhook, and the one that holds the lease delivers.
 *
 * The holder fetches a batch, delivers it, and stores its cursor before it fetches the next. Only
 * beyond refused transitions does it fetch ahead (delivery.h). */
#include "resend.h"

#include <base/alloc.h>
#include <begin/lease.h>
#include <delivery/webhooks.h>
#include <metrics/metrics.h>

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

enum {
    BATCH_LIMIT = 200, /* about so many transitions are repeated after a crash */
    /* A batch that fails for so long is fetched again. That keeps the watch from ending as idle,
     * and drops the identities of erased people. */
    REFETCH_MS = 3600 * 1000
};

struct webhook {
    struct webhooks *all;
    struct webhook *next;
    bool is_releasing; /* the call that frees the lease is open */
    const struct cluster_webhook *config;
    struct webhook_lease lease; /* its cursor is before the batches of the delivery */
    uint64_t fetch;             /* the number of the open watch call; 0: none */
    bool is_fetch_void;         /* the lease has ended since that call began */
    uint64_t lookup; /* the One-ID of the open call for a transition to resend; 0: none */
    uint64_t n_set_aside;
    struct delivery delivery;
    struct loop_timer tick;
};

static void advance(struct webhook *w);

/* @log webhook_recovered: The webhook is delivered again.
 * @log webhook_stalled: A gateway or feed cannot deliver a webhook. Action: See `reason`. */
static void set_trouble(struct webhook *w, enum webhook_trouble trouble, const char *reason)
{
    if (!webhook_lease_set_trouble(&w->lease, trouble, reason))
        return;
    if (trouble == WEBHOOK_WELL)
        log_event(w->all->log, LOG_LEVEL_INFO, "webhook_recovered", "webhook=%s", w->config->name);
    else
        log_event(w->all->log, LOG_LEVEL_WARN, "webhook_stalled", "webhook=%s reason=\"%s\"",
                  w->config->name, reason);
}

/* --- batches --- */

static void on_trouble(void *ctx, const char *reason)
{
    set_trouble(ctx, reason ? WEBHOOK_FAILS : WEBHOOK_WELL, reason ? reason : "");
}

static void on_passed(void *ctx, const char *cursor)
{
    struct webhook *w = ctx;
    webhook_lease_set_cursor(&w->lease, cursor);
}

/* @log webhook_set_aside: The receiver always refuses a transition. Action: See `oneidctl webhook
 * aside NAME`. */
static void on_aside(void *ctx, const struct webhook_aside *added)
{
    struct webhook *w = ctx;
    w->lease.changes++;
    if (!added)
        return;
    w->n_set_aside++;
    log_event(w->all->log, LOG_LEVEL_WARN, "webhook_set_aside",
              "webhook=%s shard=%u log_index=%" PRIu64 " status=%u", w->config->name, added->shard,
              added->log_index, added->status);
}

static void on_answer(void *ctx)
{
    advance(ctx);
}

static const char *next_cursor(const struct webhook *w)
{
    const char *ahead = delivery_cursor(&w->delivery);
    return ahead ? ahead : webhook_lease_cursor(&w->lease);
}

static void drop_batches(struct webhook *w)
{
    w->is_fetch_void = true;
    if (w->fetch)
        (void)oneid_cancel(w->all->client, w->fetch);
    delivery_stop(&w->delivery);
}

/* After an error the next tick fetches again. */
static void on_batch(void *ctx, const struct oneid_result *r)
{
    struct webhook *w = ctx;
    enum oneid_code code = oneid_result_code(r);
    w->fetch = 0;
    if (w->is_fetch_void || oneid_is_retryable(code) || code == ONEID_ERR_CANCELLED)
        return;
    if (code != ONEID_OK) {
        set_trouble(w, code == ONEID_ERR_TOO_OLD ? WEBHOOK_TOO_OLD : WEBHOOK_REFUSED,
                    oneid_result_text(r));
        return;
    }
    if (oneid_result_is_partial(r) && strcmp(webhook_lease_cursor(&w->lease), "mark") == 0)
        return; /* the cursor would not fix the members of the silent shard */
    const struct oneid_transitions *batch = oneid_result_transitions(r);
    if (w->lease.state.trouble != WEBHOOK_FAILS ||
        (batch->n_transitions == 0 && w->delivery.n_failing == 0))
        set_trouble(w, WEBHOOK_WELL, "");
    if (resend_outdate(&w->lease.state, batch)) /* store that first; the batch is fetched again */
        w->lease.changes++;
    else
        delivery_add(&w->delivery, batch, oneid_result_cursor(r));
    advance(w);
}

static void fetch(struct webhook *w)
{
    struct oneid_watch_options o = {.size = sizeof o,
                                    .limit = BATCH_LIMIT,
                                    .namespaces = w->config->ids,
                                    .n_namespaces = w->config->n_ids};
    struct oneid_call *call = begin_watch(w->all->client, w->config, next_cursor(w), &o, 0);
    w->fetch = oneid_call_number(call);
    w->is_fetch_void = false;
    enum oneid_code code = oneid_then(call, on_batch, w);
    if (code == ONEID_OK)
        return;
    w->fetch = 0;
    if (!oneid_is_retryable(code))
        set_trouble(w, WEBHOOK_REFUSED, oneid_error_text());
}

/* --- sending again, one at a time --- */

/* After an error the next tick asks again. */
static void on_lookup(void *ctx, const struct oneid_result *r)
{
    struct webhook *w = ctx;
    enum oneid_code code = oneid_result_code(r);
    const struct webhook_aside *a = resend_next(&w->lease.state);
    bool is_known = code == ONEID_OK || code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_ERASED;
    if (w->lease.is_holder && is_known && a && a->one_id == w->lookup)
        resend_with(&w->delivery, a, r, next_cursor(w));
    w->lookup = 0;
}

static void resend(struct webhook *w)
{
    const struct webhook_aside *a = resend_next(&w->lease.state);
    if (a && !resend_needs_lookup(w->config, a))
        resend_with(&w->delivery, a, NULL, next_cursor(w));
    else if (a &&
             oneid_then(resend_look_up(w->all->client, w->config, a), on_lookup, w) == ONEID_OK)
        w->lookup = a->one_id;
}

/* --- the lease --- */

static void on_saved(void *ctx)
{
    struct webhook *w = ctx;
    w->delivery.until_ms = w->lease.until_ms;
    advance(w);
}

static void on_lost(void *ctx)
{
    drop_batches(ctx);
}

static void advance(struct webhook *w)
{
    if (!webhook_lease_save(&w->lease))
        return;
    if (!w->lookup && w->delivery.n_resent == 0)
        resend(w);
    if (!w->fetch && delivery_wants_more(&w->delivery))
        fetch(w);
}

/* --- the module --- */

static void on_tick(void *ctx)
{
    struct webhook *w = ctx;
    loop_timer_start(w->all->loop, &w->tick, LEASE_TICK_MS);
    w->delivery.transport.tick(w->delivery.transport.ctx, w->all->log);
    webhook_lease_tick(&w->lease);
    if (w->lease.state.trouble == WEBHOOK_FAILS && delivery_age_ms(&w->delivery) > REFETCH_MS)
        drop_batches(w);
    advance(w);
}

struct webhook *webhook_open(struct webhooks *all, const struct cluster_webhook *config,
                             struct transport transport)
{
    struct webhook *w = alloc_or_abort(sizeof *w);
    *w = (struct webhook){.all = all,
                          .next = all->running,
                          .config = config,
                          .lease = {.client = all->client,
                                    .log = all->log,
                                    .config = config,
                                    .gateway = all->gateway,
                                    .on_saved = on_saved,
                                    .on_lost = on_lost,
                                    .ctx = w},
                          .delivery = {.loop = all->loop,
                                       .client = all->client,
                                       .config = config,
                                       .state = &w->lease.state,
                                       .transport = transport,
                                       .on_passed = on_passed,
                                       .on_aside = on_aside,
                                       .on_answer = on_answer,
                                       .on_trouble = on_trouble,
                                       .ctx = w},
                          .tick = {.fire = on_tick, .ctx = w}};
    webhook_lease_init(&w->lease);
    delivery_init(&w->delivery);
    loop_timer_start(all->loop, &w->tick, 0);
    all->running = w;
    return w;
}

static void on_released(void *ctx, const struct oneid_result *r)
{
    struct webhook *w = ctx;
    (void)r; /* after a failure the lease runs out */
    w->is_releasing = false;
}

bool webhook_end(struct webhook *w)
{
    struct oneid_call *release = webhook_lease_stop(&w->lease);
    loop_timer_stop(w->all->loop, &w->tick);
    if (release)
        w->is_releasing = oneid_then(release, on_released, w) == ONEID_OK;
    return !w->is_releasing && !w->lease.is_asking && !w->fetch && !w->lookup;
}

static void free_webhook(struct webhook **link)
{
    struct webhook *w = *link;
    *link = w->next;
    webhook_lease_close(&w->lease);
    free(w);
}

void webhook_close(struct webhook *w)
{
    struct webhook **link = &w->all->running;
    while (*link != w)
        link = &(*link)->next;
    free_webhook(link);
}

void webhooks_add(struct webhooks *all, const struct cluster_webhook *config,
                  struct transport transport)
{
    all->configs[all->n] = *config;
    all->transports[all->n++] = transport;
}

void webhooks_close(struct webhooks *all)
{
    while (all->running)
        free_webhook(&all->running);
}

enum error_code webhooks_start(struct webhooks *all, struct error *err)
{
    if (sodium_init() < 0)
        return error_set(err, ERR_NOMEM, "cannot start the webhooks");
    /* After a failure the ticks try again, and report it. */
    begin_wait(&(struct begin){.client = all->client, .list = all->configs, .n = all->n});
    for (size_t i = 0; i < all->n; i++)
        (void)webhook_open(all, &all->configs[i], all->transports[i]);
    return ERR_OK;
}

void webhooks_stop(struct webhooks *all)
{
    struct oneid_call *releases[WEBHOOKS_MAX];
    size_t n = 0;
    for (struct webhook *w = all->running; w; w = w->next) {
        releases[n] = webhook_lease_stop(&w->lease);
        n += releases[n] != NULL;
        loop_timer_stop(w->all->loop, &w->tick);
    }
    for (size_t i = 0; i < n; i++)
        oneid_result_free(oneid_wait(releases[i]));
}

static void put_value(struct buf *out, const char *name, const struct webhook *w, const char *more,
                      uint64_t v)
{
    char labels[WEBHOOK_NAME_MAX + 40];
    (void)snprintf(labels, sizeof labels, "webhook=\"%s\"%s", w->config->name, more);
    metrics_value(out, name, labels, v);
}

void webhooks_put_metrics(const struct webhooks *all, const struct webhook_metric_names *names,
                          struct buf *out)
{
    if (!all->running)
        return;
    metrics_family(out, names->posts, METRIC_COUNTER, "Posts to a webhook's receiver.");
    for (const struct webhook *w = all->running; w; w = w->next) {
        put_value(out, names->posts, w, ",result=\"accepted\"", w->delivery.accepted);
        put_value(out, names->posts, w, ",result=\"failed\"", w->delivery.failed);
        if (w->config->consent)
            put_value(out, names->posts, w, ",result=\"withheld\"", w->delivery.withheld);
    }
    metrics_family(out, names->lease, METRIC_GAUGE, "1: this process delivers the webhook.");
    for (const struct webhook *w = all->running; w; w = w->next)
        put_value(out, names->lease, w, "", w->lease.is_holder);
    metrics_family(out, names->stalled, METRIC_GAUGE, "1: delivery fails; see oneidctl check.");
    for (const struct webhook *w = all->running; w; w = w->next)
        put_value(out, names->stalled, w, "",
                  w->lease.is_holder && w->lease.state.trouble != WEBHOOK_WELL);
    if (!names->aside)
        return;
    metrics_family(out, names->set_aside, METRIC_COUNTER,
                   "Transitions that this gateway has set aside.");
    for (const struct webhook *w = all->running; w; w = w->next)
        put_value(out, names->set_aside, w, "", w->n_set_aside);
    metrics_family(out, names->aside, METRIC_GAUGE,
                   "Transitions that lie aside; 0 without the lease.");
    for (const struct webhook *w = all->running; w; w = w->next)
        put_value(out, names->aside, w, "", w->lease.is_holder ? w->lease.state.n_aside : 0);
}
