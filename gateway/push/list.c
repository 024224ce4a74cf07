/* GET /v1/webhooks and /v1/channels. */
#include <push/push.h>

#include <health/health.h>
#include <push/stored.h>
#include <push/targets.h>
#include <formats/codes.h>

/* `all` NULL: the cluster has not answered. */
static void emit_state(struct emit *e, const struct cluster_webhook *w,
                       const struct oneid_bookmarks *all)
{
    struct webhook_state s;
    if (webhook_is_for_steps(w) || !all) {
        emit_string(e, "state", webhook_is_for_steps(w) ? "steps" : "unknown");
        return;
    }
    emit_string(e, "state", webhook_judge(webhook_find_bookmark(all, w->name), &s));
    if (s.trouble != WEBHOOK_WELL)
        codes_emit_string(e, "reason", s.reason);
    if (s.n_aside > 0)
        emit_unsigned(e, "aside", s.n_aside);
}

/* `off` NULL: it is on. `author` may be NULL. The rest of a URL may hold a token. */
static void emit_webhook(struct emit *e, const struct cluster_webhook *w, const char *off,
                         const char *author, const struct oneid_bookmarks *all)
{
    char host[TARGET_HOST_SIZE];
    emit_object(e, NULL);
    emit_string(e, "name", w->name);
    emit_string(e, "origin", w->version ? "cluster" : "file");
    if (w->version)
        emit_unsigned(e, "version", w->version);
    if (author)
        emit_string(e, "author", author);
    target_host(w->url ? w->url : "", host);
    emit_string(e, w->topic ? "topic" : "host", w->topic ? w->topic : host);
    webhook_emit(e, w);
    if (off) {
        emit_string(e, "state", "off");
        codes_emit_string(e, "reason", off);
    } else {
        emit_state(e, w, all);
    }
    emit_end(e);
}

/* The provider's account is only for admins. */
static void emit_channel(struct emit *e, struct exchange *x, struct cluster_webhook w,
                         const char *off, const char *author)
{
    struct cluster_provider p = *w.provider;
    if (!(exchange_source(x)->rights & SOURCE_MANAGE))
        author = w.url = p.key_id = p.app_id = p.region = p.receipt_queue = p.reply_queue = NULL;
    p.has_channel_keys = true; /* shows the defaults too */
    w.provider = &p;
    emit_webhook(e, &w, off, author, NULL);
}

static void list_channels(void *x)
{
    const struct gateway *g = exchange_gateway(x);
    struct emit e = emit_begin(exchange_out(x));
    emit_array(&e, "channels");
    for (size_t i = 0; i < g->config->n_step_webhooks; i++) {
        if (g->config->step_webhooks[i].provider)
            emit_channel(&e, x, g->config->step_webhooks[i], NULL, NULL);
    }
    for (size_t i = 0; i < mirror_count(g->mirror, ONEID_ENTRY_WEBHOOK); i++) {
        const struct oneid_directory_entry *entry = mirror_at(g->mirror, ONEID_ENTRY_WEBHOOK, i);
        struct cluster_webhook w;
        struct error err;
        bool is_on = stored_read(g, entry, exchange_arena(x), &w, &err) == ERR_OK;
        if (w.provider)
            emit_channel(&e, x, w, is_on ? NULL : err.msg, entry->author);
    }
    emit_end(&e);
    emit_end(&e);
    exchange_send(x, 200, EXCHANGE_JSON);
}

void push_list_channels(struct exchange *x)
{
    mirror_sync(x, list_channels, x);
}

static void on_bookmarks(void *x, const struct oneid_result *r)
{
    const struct gateway *g = exchange_gateway(x);
    const struct cluster_config *c = g->config;
    struct emit e = emit_begin(exchange_out(x));
    emit_array(&e, "targets");
    for (size_t i = 0; i < c->n_webhook_targets; i++)
        emit_string(&e, NULL, c->webhook_targets[i].url);
    emit_end(&e);
    emit_array(&e, "webhooks");
    for (size_t i = 0; i < c->n_webhooks + c->n_step_webhooks; i++)
        emit_webhook(&e, &c->webhooks[i], NULL, NULL, oneid_result_bookmarks(r));
    for (size_t i = 0; i < mirror_count(g->mirror, ONEID_ENTRY_WEBHOOK); i++) {
        const struct oneid_directory_entry *entry = mirror_at(g->mirror, ONEID_ENTRY_WEBHOOK, i);
        struct cluster_webhook w;
        struct error err;
        bool is_on = stored_read(g, entry, exchange_arena(x), &w, &err) == ERR_OK;
        emit_webhook(&e, &w, is_on ? NULL : err.msg, entry->author, oneid_result_bookmarks(r));
    }
    emit_end(&e);
    emit_end(&e);
    exchange_send(x, 200, EXCHANGE_JSON);
}

static void ask_bookmarks(void *x)
{
    enum oneid_code code =
        oneid_then(oneid_bookmarks(exchange_gateway(x)->client, NULL, 0), on_bookmarks, x);
    if (code != ONEID_OK)
        exchange_fail_call(x, code, oneid_error_text());
}

void push_list_webhooks(struct exchange *x)
{
    mirror_sync(x, ask_bookmarks, x);
}
