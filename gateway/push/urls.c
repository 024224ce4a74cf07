/* The webhooks that have a URL. oneid-feed delivers those with a topic. */
#include <push/push.h>

#include <base/alloc.h>
#include <delivery/webhooks.h>
#include <push/receiver.h>
#include <push/stored.h>

#include <stdlib.h>

enum { ENDING_MS = 50 }; /* between looks at a webhook whose calls are still open */

/* One version of a webhook of the directory. The next one starts after it has ended. */
struct slot {
    struct webhook *webhook; /* NULL: the slot is free */
    bool is_ending;
    struct arena arena;
    struct cluster_webhook config;
    struct receiver receiver;
};

struct urls {
    const struct gateway *g;
    struct webhooks webhooks;
    struct receiver receivers[CLUSTER_WEBHOOKS_MAX]; /* of the cluster file */
    struct slot slots[CLUSTER_WEBHOOKS_MAX];
    struct loop_timer follow;
    bool is_stopped;
};

static void *start_post(void *receiver, const struct transport_message *m, post_cb done, void *ctx)
{
    return receiver_post(receiver, m->id, m->body, done, ctx);
}

static void cancel_post(void *post)
{
    post_cancel(post);
}

static void refresh(void *receiver, struct log *log)
{
    receiver_refresh(receiver, log);
}

static struct transport transport_of(struct receiver *r)
{
    return (struct transport){start_post, cancel_post, refresh, r};
}

/* --- the directory --- */

static void free_slot(struct slot *s)
{
    if (s->webhook)
        webhook_close(s->webhook);
    receiver_close(&s->receiver);
    arena_close(&s->arena);
    *s = (struct slot){0};
}

/* NULL: a slot has that name, or none is free. */
static struct slot *slot_for(struct urls *u, const char *name)
{
    struct slot *spare = NULL;
    for (struct slot *s = u->slots; s < u->slots + CLUSTER_WEBHOOKS_MAX; s++) {
        if (!s->webhook)
            spare = s;
        else if (strcmp(s->config.name, name) == 0)
            return NULL;
    }
    return spare;
}

static void start_stored(struct urls *u, const char *name)
{
    const struct oneid_directory_entry *e = mirror_find(u->g->mirror, ONEID_ENTRY_WEBHOOK, name);
    struct slot *s = slot_for(u, name);
    struct error err;
    if (!s)
        return;
    if (stored_read(u->g, e, &s->arena, &s->config, &err) == ERR_OK &&
        receiver_init(&s->receiver, u->g, &s->config, &err) == ERR_OK) {
        s->webhook = webhook_open(&u->webhooks, &s->config, transport_of(&s->receiver));
        return;
    }
    stored_log_off(u->g, name, &err);
    free_slot(s);
}

static void end_if_changed(struct urls *u, struct slot *s, const struct cluster_config *wanted)
{
    const struct cluster_webhook *w = cluster_find_webhook(wanted, s->config.name);
    s->is_ending |= !w || w->version != s->config.version;
    if (s->is_ending && webhook_end(s->webhook))
        free_slot(s);
    else if (s->is_ending)
        loop_timer_start(u->g->loop, &u->follow, ENDING_MS);
}

static void follow_directory(void *state)
{
    struct urls *u = state;
    struct arena arena = {0};
    const struct cluster_config *wanted = stored_join_file(u->g, &arena);
    for (struct slot *s = u->slots; s < u->slots + CLUSTER_WEBHOOKS_MAX; s++) {
        if (s->webhook)
            end_if_changed(u, s, wanted);
    }
    for (size_t i = u->g->config->n_webhooks; i < wanted->n_webhooks; i++)
        start_stored(u, wanted->webhooks[i].name);
    arena_close(&arena);
}

static void on_entries(void *state, unsigned kinds)
{
    struct urls *u = state;
    struct arena arena = {0};
    if (u->is_stopped || !(kinds & 1U << ONEID_ENTRY_WEBHOOK))
        return;
    for (size_t i = 0; i < mirror_count(u->g->mirror, ONEID_ENTRY_WEBHOOK); i++) {
        const struct oneid_directory_entry *e = mirror_at(u->g->mirror, ONEID_ENTRY_WEBHOOK, i);
        struct cluster_webhook w;
        struct error err;
        if (stored_read(u->g, e, &arena, &w, &err) != ERR_OK)
            stored_log_off(u->g, e->name, &err);
    }
    arena_close(&arena);
    follow_directory(u);
}

/* --- the module --- */

static enum error_code add(struct urls *u, const struct cluster_webhook *config, struct error *err)
{
    struct receiver *r = &u->receivers[u->webhooks.n];
    webhooks_add(&u->webhooks, config, transport_of(r));
    return receiver_init(r, u->g, config, err);
}

static void close_all(void *state)
{
    struct urls *u = state;
    for (size_t i = 0; i < CLUSTER_WEBHOOKS_MAX; i++) {
        free_slot(&u->slots[i]);
        receiver_close(&u->receivers[i]);
    }
    webhooks_close(&u->webhooks);
    free(u);
}

static enum error_code start_all(const struct gateway *g, void **state, struct error *err)
{
    struct urls *u = zalloc_or_abort(sizeof *u);
    enum error_code rc = ERR_OK;
    u->g = g;
    u->follow = (struct loop_timer){.fire = follow_directory, .ctx = u};
    u->webhooks = (struct webhooks){
        .loop = g->loop, .client = g->client, .log = g->log, .gateway = g->self->id};
    for (size_t i = 0; rc == ERR_OK && i < g->config->n_webhooks; i++) {
        if (g->config->webhooks[i].url)
            rc = add(u, &g->config->webhooks[i], err);
    }
    if (rc == ERR_OK)
        rc = webhooks_start(&u->webhooks, err);
    if (rc == ERR_OK)
        *state = u;
    else
        close_all(u);
    return rc;
}

static void stop_all(void *state)
{
    struct urls *u = state;
    u->is_stopped = true;
    loop_timer_stop(u->g->loop, &u->follow);
    webhooks_stop(&u->webhooks);
}

/* @metric oneid_gateway_webhook_* (webhook)
 * @metric oneid_gateway_webhook_posts_total (result): The results are `accepted`, `failed`, and
 * `withheld` for lack of a consent. */
static void put_metrics(void *state, struct buf *out)
{
    static const struct webhook_metric_names NAMES = {.posts = "oneid_gateway_webhook_posts_total",
                                                      .lease = "oneid_gateway_webhook_lease",
                                                      .stalled = "oneid_gateway_webhook_stalled",
                                                      .aside = "oneid_gateway_webhook_aside",
                                                      .set_aside =
                                                          "oneid_gateway_webhook_set_aside_total"};
    webhooks_put_metrics(&((struct urls *)state)->webhooks, &NAMES, out);
}

const struct module WEBHOOKS_MODULE = {.start = start_all,
                                       .entries = on_entries,
                                       .metrics = put_metrics,
                                       .stop = stop_all,
                                       .close = close_all};
