/* Each gateway runs each webhook, and the one that holds the lease delivers.
 *
 *   standby ── the bookmark is free, or unchanged for a lease; our write succeeds ──> holder
 *      ^──── our write conflicts, or none has succeeded for almost a lease ─────────────┘
 *
 * The holder fetches a batch, delivers it, and stores its cursor before it fetches the next. Only
 * beyond refused transitions does it fetch ahead (delivery.h). Each
 * write renews the lease. Gateways measure the lease on their own monotonic clocks: the holder from
 * before its write, the others from after they saw it. */
#include "resend.h"

#include <base/file.h>
#include <begin/begin.h>
#include <metrics/metrics.h>
#include <push/push.h>

#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

enum {
    TICK_MS = 1000,
    RENEW_MS = 2000,
    LEASE_MARGIN_MS = 2 * TICK_MS, /* the holder cuts its posts this long before the lease ends */
    BOOKMARK_DEADLINE_MS = 3000,
    RELEASE_MS = 1000,
    BATCH_LIMIT = 200, /* about so many transitions are repeated after a crash */
    /* A batch that fails for so long is fetched again. That keeps the watch from ending as idle,
     * and drops the identities of erased people. */
    REFETCH_MS = 3600 * 1000,
    SECRET_FILE_MAX = 1024
};

struct webhook {
    const struct gateway *g;
    const struct cluster_webhook *config;
    char bookmark[WEBHOOK_BOOKMARK_SIZE];
    uint64_t token; /* this process as a holder */
    bool is_holder, is_stopped;
    bool is_asking;            /* a call about the bookmark is open */
    uint32_t version;          /* of the bookmark, as last seen or written */
    msec_t version_ms;         /* standby: when it was first seen; holder: when its write began */
    enum oneid_code complaint; /* the last logged error of such a call */
    bool has_bad_secret;
    struct webhook_state state;      /* without its cursor */
    struct buf cursor;               /* with a NUL: before the batches of the delivery */
    uint64_t changes, saving, saved; /* of state and cursor: made, being written, and durable */
    uint64_t fetch;                  /* the number of the open watch call; 0: none */
    bool is_fetch_void;              /* the lease has ended since that call began */
    uint64_t lookup; /* the One-ID of the open call for a transition to resend; 0: none */
    uint64_t n_set_aside;
    struct begin begin;
    bool has_tried_begin; /* since the bookmark was last read */
    struct delivery delivery;
    struct loop_timer tick;
};

struct webhooks {
    struct poster *poster;
    size_t n;
    struct webhook list[];
};

static void advance(struct webhook *w);

static void set_text(struct buf *b, struct bytes text)
{
    buf_reset(b);
    buf_put(b, text.data, text.len);
    buf_put_u8(b, 0);
}

static const char *text_of(const struct buf *b)
{
    return (const char *)b->data;
}

static void set_trouble(struct webhook *w, enum webhook_trouble trouble, const char *reason)
{
    struct webhook_state *s = &w->state;
    if (s->trouble == trouble && strncmp(s->reason, reason, sizeof s->reason - 1) == 0)
        return;
    (void)snprintf(s->reason, sizeof s->reason, "%s", reason);
    if (s->trouble == trouble)
        return; /* the next renewal stores the reason */
    s->trouble = trouble;
    s->trouble_ms = clock_wall_ms();
    w->changes++;
    if (trouble == WEBHOOK_WELL)
        log_event(w->g->log, LOG_LEVEL_INFO, "webhook_recovered", "webhook=%s", w->config->name);
    else
        log_event(w->g->log, LOG_LEVEL_WARN, "webhook_stalled", "webhook=%s reason=\"%s\"",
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
    if (strcmp(text_of(&w->cursor), cursor) != 0) {
        set_text(&w->cursor, bytes_of_str(cursor));
        w->changes++;
    }
}

static void on_aside(void *ctx, const struct webhook_aside *added)
{
    struct webhook *w = ctx;
    w->changes++;
    if (!added)
        return;
    w->n_set_aside++;
    log_event(w->g->log, LOG_LEVEL_WARN, "webhook_set_aside",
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
    return ahead ? ahead : text_of(&w->cursor);
}

static void drop_batches(struct webhook *w)
{
    w->is_fetch_void = true;
    if (w->fetch)
        (void)oneid_cancel(w->g->client, w->fetch);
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
    if (oneid_result_is_partial(r) && strcmp(text_of(&w->cursor), "mark") == 0)
        return; /* the cursor would not fix the members of the silent shard */
    const struct oneid_transitions *batch = oneid_result_transitions(r);
    if (w->state.trouble != WEBHOOK_FAILS ||
        (batch->n_transitions == 0 && w->delivery.n_failing == 0))
        set_trouble(w, WEBHOOK_WELL, "");
    if (resend_outdate(&w->state, batch)) /* store that first; the batch is fetched again */
        w->changes++;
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
    struct oneid_call *call = begin_watch(w->g->client, w->config, next_cursor(w), &o, 0);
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
    const struct webhook_aside *a = resend_next(&w->state);
    bool is_known = code == ONEID_OK || code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_ERASED;
    if (w->is_holder && is_known && a && a->one_id == w->lookup)
        resend_with(&w->delivery, a, r, next_cursor(w));
    w->lookup = 0;
}

static void resend(struct webhook *w)
{
    const struct webhook_aside *a = resend_next(&w->state);
    if (a && !resend_needs_lookup(w->config, a))
        resend_with(&w->delivery, a, NULL, next_cursor(w));
    else if (a && oneid_then(resend_look_up(w->g->client, w->config, a), on_lookup, w) == ONEID_OK)
        w->lookup = a->one_id;
}

/* --- the lease --- */

static void stand_by(struct webhook *w)
{
    if (w->is_holder && !w->is_stopped)
        log_event(w->g->log, LOG_LEVEL_WARN, "webhook_lease_lost", "webhook=%s", w->config->name);
    w->is_holder = false;
    drop_batches(w);
}

static void complain(struct webhook *w, enum oneid_code code, const char *text)
{
    if (code != w->complaint && code != ONEID_ERR_CONFLICT && code != ONEID_ERR_CANCELLED)
        log_event(w->g->log, LOG_LEVEL_WARN, "webhook_bookmark_failed", "webhook=%s reason=\"%s\"",
                  w->config->name, text);
    w->complaint = code;
}

/* After a timeout the write may have counted. If the next one differs, it conflicts, and the
 * standby finds its own token in the bookmark. An equal one succeeds without a new version. Other
 * gateways cannot see that, so the lease counts from the first. */
static void on_saved(void *ctx, const struct oneid_result *r)
{
    struct webhook *w = ctx;
    const struct oneid_bookmarks *b = oneid_result_bookmarks(r);
    w->is_asking = false;
    if (!b || b->n_bookmarks != 1) {
        complain(w, oneid_result_code(r), oneid_result_text(r));
        if (oneid_result_code(r) == ONEID_ERR_CONFLICT)
            stand_by(w);
        return;
    }
    if (!w->is_holder)
        log_event(w->g->log, LOG_LEVEL_INFO, "webhook_lease_taken", "webhook=%s", w->config->name);
    w->is_holder = true;
    w->complaint = ONEID_OK;
    w->version = b->bookmarks[0]->version;
    w->version_ms -= b->bookmarks[0]->age_ms;
    w->saved = w->saving;
    w->delivery.until_ms = w->version_ms + WEBHOOK_LEASE_MS - LEASE_MARGIN_MS;
    advance(w);
}

static struct oneid_call *write_state(struct webhook *w, uint64_t holder, uint32_t deadline_ms)
{
    struct webhook_state s = w->state;
    struct buf value = {0};
    s.holder = holder;
    s.gateway = w->g->self->id;
    s.cursor = bytes_of_str(text_of(&w->cursor));
    webhook_state_put(&s, &value);
    struct oneid_call *call =
        oneid_bookmark_set(w->g->client, w->bookmark,
                           (struct oneid_str){text_of(&value), value.len}, w->version, deadline_ms);
    buf_free(&value);
    return call;
}

static void save(struct webhook *w)
{
    w->saving = w->changes;
    w->version_ms = loop_now(w->g->loop);
    w->is_asking =
        oneid_then(write_state(w, w->token, BOOKMARK_DEADLINE_MS), on_saved, w) == ONEID_OK;
}

static uint64_t random_number(void)
{
    uint64_t n;
    randombytes_buf(&n, sizeof n);
    return n | 1;
}

static void read_bookmark(struct webhook *w);

static void on_begun(void *ctx)
{
    struct webhook *w = ctx;
    w->is_asking = false;
    w->has_tried_begin = true;
    if (!w->is_stopped)
        read_bookmark(w);
}

/* Each gateway tries to begin, so the death of the holder delays nothing. */
static void on_read(void *ctx, const struct oneid_result *r)
{
    struct webhook *w = ctx;
    const struct oneid_bookmarks *all = oneid_result_bookmarks(r);
    w->is_asking = false;
    if (!all || w->is_stopped) {
        complain(w, all ? ONEID_ERR_CANCELLED : oneid_result_code(r), oneid_result_text(r));
        return;
    }
    const struct oneid_bookmark *b = all->n_bookmarks ? all->bookmarks[0] : NULL;
    struct webhook_state s = webhook_state_new(random_number(), w->config->from_start);
    if (b && !webhook_state_take(bytes_of(b->value.data, b->value.len), &s)) {
        complain(w, ONEID_ERR_INVALID, "its bookmark has another form: oneidctl webhook restart");
        return;
    }
    if (!webhook_has_begun(&s) && !w->has_tried_begin) {
        w->is_asking = true;
        w->begin = (struct begin){
            .client = w->g->client, .list = w->config, .n = 1, .done = on_begun, .ctx = w};
        begin_then(&w->begin);
        return;
    }
    w->has_tried_begin = false;
    msec_t now = clock_mono_ms();
    if (w->version != (b ? b->version : 0))
        w->version_ms = now;
    w->version = b ? b->version : 0;
    if (s.holder && s.holder != w->token && now - w->version_ms < WEBHOOK_LEASE_MS)
        return;
    set_text(&w->cursor, s.cursor);
    w->state = s;
    w->state.cursor = (struct bytes){0};
    save(w);
}

static void read_bookmark(struct webhook *w)
{
    w->is_asking = oneid_then(oneid_bookmarks(w->g->client, w->bookmark, BOOKMARK_DEADLINE_MS),
                              on_read, w) == ONEID_OK;
}

static void advance(struct webhook *w)
{
    if (!w->is_holder || w->is_stopped)
        return;
    bool is_saved = w->saved == w->changes;
    if (!w->is_asking && (!is_saved || loop_now(w->g->loop) - w->version_ms >= RENEW_MS))
        save(w);
    if (is_saved && !w->lookup && w->delivery.n_resent == 0)
        resend(w);
    if (is_saved && !w->fetch && delivery_wants_more(&w->delivery))
        fetch(w);
}

/* --- the module --- */

/* Leaves the secrets as they are on an error. */
static enum error_code read_secrets(struct webhook *w, struct error *err)
{
    const char *path = w->config->secret_file;
    char text[SECRET_FILE_MAX + 1];
    struct secrets secrets;
    size_t len;
    int sys = file_read_start(path, text, sizeof text, &len);
    if (sys)
        return error_set_sys(err, ERR_IO, sys, "webhook %s: cannot read %s", w->config->name, path);
    if (len == SECRET_FILE_MAX || !secrets_parse(text, &secrets))
        return error_set(err, ERR_CONFIG,
                         "webhook %s: %s: expected 1 to 4 lines of whsec_ and 24 to 64 bytes in "
                         "base64",
                         w->config->name, path);
    w->delivery.secrets = secrets;
    return ERR_OK;
}

static void refresh_secrets(struct webhook *w)
{
    struct error err;
    bool is_bad = read_secrets(w, &err) != ERR_OK;
    if (is_bad && !w->has_bad_secret)
        log_event(w->g->log, LOG_LEVEL_WARN, "webhook_secret_kept", "reason=\"%s\"", err.msg);
    w->has_bad_secret = is_bad;
}

static void on_tick(void *ctx)
{
    struct webhook *w = ctx;
    msec_t now = loop_now(w->g->loop);
    loop_timer_start(w->g->loop, &w->tick, TICK_MS);
    refresh_secrets(w);
    if (w->is_holder && now >= w->delivery.until_ms)
        stand_by(w);
    if (w->state.trouble == WEBHOOK_FAILS && delivery_age_ms(&w->delivery) > REFETCH_MS)
        drop_batches(w);
    if (!w->is_holder && !w->is_asking)
        read_bookmark(w);
    advance(w);
}

static void webhook_init(struct webhook *w, const struct gateway *g, struct poster *poster,
                         const struct cluster_webhook *config)
{
    *w = (struct webhook){.g = g,
                          .config = config,
                          .token = random_number(),
                          .delivery = {.loop = g->loop,
                                       .poster = poster,
                                       .client = g->client,
                                       .config = config,
                                       .state = &w->state,
                                       .on_passed = on_passed,
                                       .on_aside = on_aside,
                                       .on_answer = on_answer,
                                       .on_trouble = on_trouble,
                                       .ctx = w},
                          .tick = {.fire = on_tick, .ctx = w}};
    webhook_bookmark_name(config->name, w->bookmark);
    delivery_init(&w->delivery);
}

static void close_all(void *state)
{
    struct webhooks *all = state;
    for (size_t i = 0; i < all->n; i++)
        buf_free(&all->list[i].cursor);
    poster_close(all->poster);
    free(all);
}

static enum error_code start_all(const struct gateway *g, void **state, struct error *err)
{
    size_t n = g->config->n_webhooks;
    struct webhooks *all = calloc(1, sizeof *all + n * sizeof *all->list);
    if (!all || sodium_init() < 0) {
        free(all);
        return error_set(err, ERR_NOMEM, "cannot start the webhooks");
    }
    enum error_code rc = n > 0 ? poster_open(g->loop, &all->poster, err) : ERR_OK;
    for (; rc == ERR_OK && all->n < n; all->n++) {
        webhook_init(&all->list[all->n], g, all->poster, &g->config->webhooks[all->n]);
        rc = read_secrets(&all->list[all->n], err);
    }
    if (rc != ERR_OK) {
        close_all(all);
        return rc;
    }
    /* Before the gateway listens. After a failure the ticks try again, and report it. */
    begin_wait(&(struct begin){.client = g->client, .list = g->config->webhooks, .n = n});
    for (size_t i = 0; i < n; i++)
        loop_timer_start(g->loop, &all->list[i].tick, 0);
    *state = all;
    return ERR_OK;
}

/* Frees the leases, so that another gateway need not wait for their end. */
static void stop_all(void *state)
{
    struct webhooks *all = state;
    struct oneid_call *releases[CLUSTER_WEBHOOKS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < all->n; i++) {
        struct webhook *w = &all->list[i];
        if (w->is_holder)
            releases[n++] = write_state(w, 0, RELEASE_MS);
        w->is_stopped = true;
        loop_timer_stop(w->g->loop, &w->tick);
        stand_by(w);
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

static void put_metrics(void *state, struct buf *out)
{
    static const char POSTS[] = "oneid_gateway_webhook_posts_total",
                      LEASE[] = "oneid_gateway_webhook_lease",
                      STALLED[] = "oneid_gateway_webhook_stalled",
                      ASIDE[] = "oneid_gateway_webhook_aside",
                      SET_ASIDE[] = "oneid_gateway_webhook_set_aside_total";
    const struct webhooks *all = state;
    const struct webhook *end = all->list + all->n;
    if (all->n == 0)
        return;
    metrics_family(out, POSTS, METRIC_COUNTER, "Posts to a webhook's receiver.");
    for (const struct webhook *w = all->list; w < end; w++) {
        put_value(out, POSTS, w, ",result=\"accepted\"", w->delivery.accepted);
        put_value(out, POSTS, w, ",result=\"failed\"", w->delivery.failed);
        if (w->config->consent)
            put_value(out, POSTS, w, ",result=\"withheld\"", w->delivery.withheld);
    }
    metrics_family(out, LEASE, METRIC_GAUGE, "1: this gateway delivers the webhook.");
    for (const struct webhook *w = all->list; w < end; w++)
        put_value(out, LEASE, w, "", w->is_holder);
    metrics_family(out, STALLED, METRIC_GAUGE, "1: it cannot; oneidctl check says why.");
    for (const struct webhook *w = all->list; w < end; w++)
        put_value(out, STALLED, w, "", w->is_holder && w->state.trouble != WEBHOOK_WELL);
    metrics_family(out, SET_ASIDE, METRIC_COUNTER, "Transitions that this gateway has set aside.");
    for (const struct webhook *w = all->list; w < end; w++)
        put_value(out, SET_ASIDE, w, "", w->n_set_aside);
    metrics_family(out, ASIDE, METRIC_GAUGE, "Transitions that lie aside; 0 without the lease.");
    for (const struct webhook *w = all->list; w < end; w++)
        put_value(out, ASIDE, w, "", w->is_holder ? w->state.n_aside : 0);
}

const struct module WEBHOOKS_MODULE = {
    .start = start_all, .metrics = put_metrics, .stop = stop_all, .close = close_all};
