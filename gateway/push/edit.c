/* PUT and DELETE /v1/webhooks/{name}, and /v1/channels/{name} for those with a provider. */
#include <push/push.h>

#include <begin/begin.h>
#include <cluster/provider.h>
#include <cluster/schema_version.h>
#include <push/stored.h>
#include <base/coded.h>

#include <sodium.h>

#define SECRET_PREFIX "whsec_"
enum { SECRET_BYTES = 32, SECRET_TEXT_SIZE = 64 };

struct editor {
    struct exchange *x;
    struct webhook_edit edit;
    char secret[SECRET_TEXT_SIZE]; /* "": it keeps its secret */
    char token[PROVIDER_TOKEN_LEN + 1];
    struct begin begin;
};

static const struct oneid_directory_entry *entry_of(const struct exchange *x)
{
    return mirror_find(exchange_gateway(x)->mirror, ONEID_ENTRY_WEBHOOK, exchange_param(x, "name"));
}

static bool is_for_channels(const struct exchange *x)
{
    return strncmp(exchange_route(x)->path, "/v1/channels/", strlen("/v1/channels/")) == 0;
}

/* Is it a webhook that the route of channels must leave alone? */
static bool is_foreign(struct exchange *x, const struct oneid_directory_entry *e)
{
    struct cluster_webhook w;
    struct error err;
    return e && is_for_channels(x) &&
           entry_read_webhook(e, exchange_arena(x), &w, &err) == ERR_OK && !w.provider;
}

/* True: ENDS the exchange. */
static bool refuse_if_in_file(struct exchange *x)
{
    if (!cluster_find_webhook(exchange_gateway(x)->config, exchange_param(x, "name")))
        return false;
    exchange_fail(x, 409, "in_file",
                  CODED(webhook_in_file, "this webhook is in the cluster file: change it there"));
    return true;
}

static void refuse_version(struct exchange *x)
{
    exchange_fail(x, 409, "conflict",
                  CODED(webhook_changed, "the webhook exists, has changed or is gone: read the "
                                         "list again, and send its version"));
}

/* --- PUT --- */

static void answer(void *ctx)
{
    const struct editor *d = ctx;
    struct emit e = emit_begin(exchange_out(d->x));
    emit_string(&e, "name", d->edit.webhook.name);
    emit_unsigned(&e, "version", d->edit.webhook.version);
    if (*d->secret)
        emit_string(&e, "secret", d->secret);
    if (d->edit.webhook.token) {
        char path[sizeof "/v1/channels//receipts/" + WEBHOOK_NAME_MAX + PROVIDER_TOKEN_LEN];
        (void)snprintf(path, sizeof path, "/v1/channels/%s/receipts/%s", d->edit.webhook.name,
                       d->edit.webhook.token);
        emit_string(&e, "callback", path);
    }
    emit_end(&e);
    exchange_send(d->x, 200, EXCHANGE_JSON);
}

/* A webhook that cannot begin reports that in its state. */
static void on_written(void *ctx, uint64_t version)
{
    struct editor *d = ctx;
    struct cluster_webhook *w = &d->edit.webhook;
    w->version = version;
    w->origin = w->origin ? w->origin : version;
    d->begin = (struct begin){.client = exchange_gateway(d->x)->client,
                              .list = w,
                              .n = webhook_is_for_steps(w) ? 0 : 1,
                              .done = answer,
                              .ctx = d};
    begin_then(&d->begin);
}

static bool is_same_text(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool has_same_watch(const struct cluster_webhook *a, const struct cluster_webhook *b)
{
    bool is_same = is_same_text(a->segment, b->segment) && is_same_text(a->consent, b->consent) &&
                   a->n_fields == b->n_fields;
    for (size_t i = 0; is_same && i < a->n_fields; i++)
        is_same = is_same_text(a->fields[i], b->fields[i]);
    return is_same;
}

/* Takes over the parts of the stored webhook that the request leaves alone. A provider's secret
 * never follows to another address. */
static void inherit(struct editor *d, const struct oneid_directory_entry *e)
{
    struct cluster_webhook *w = &d->edit.webhook, old;
    struct error err;
    (void)stored_read(exchange_gateway(d->x), e, exchange_arena(d->x), &old, &err);
    w->origin = d->edit.restarts || !has_same_watch(w, &old) ? e->version + 1 : old.origin;
    if (!is_same_text(w->provider ? w->provider->name : NULL,
                      old.provider ? old.provider->name : NULL))
        return;
    w->url = w->url ? w->url : old.url;
    w->token = old.token;
    if (!w->secret && !d->edit.wants_secret && (!w->provider || is_same_text(w->url, old.url)))
        w->secret = old.secret;
}

static const char *make_secret(char out[SECRET_TEXT_SIZE])
{
    uint8_t bytes[SECRET_BYTES];
    size_t len = (size_t)snprintf(out, SECRET_TEXT_SIZE, SECRET_PREFIX);
    randombytes_buf(bytes, sizeof bytes);
    (void)sodium_bin2base64(out + len, SECRET_TEXT_SIZE - len, bytes, sizeof bytes,
                            sodium_base64_VARIANT_ORIGINAL);
    return out;
}

/* A callback keeps its token until `receipts` changes. */
static void choose_token(struct editor *d)
{
    struct cluster_webhook *w = &d->edit.webhook;
    uint8_t bytes[PROVIDER_TOKEN_LEN / 2];
    if (!w->provider || w->provider->receipts != RECEIPTS_CALLBACK) {
        w->token = NULL;
    } else if (!w->token) {
        randombytes_buf(bytes, sizeof bytes);
        w->token = sodium_bin2hex(d->token, sizeof d->token, bytes, sizeof bytes);
    }
}

static void store(void *ctx)
{
    struct editor *d = ctx;
    struct cluster_webhook *w = &d->edit.webhook;
    const struct oneid_directory_entry *e = entry_of(d->x);
    const struct gateway *g = exchange_gateway(d->x);
    const bool is_trial = webhook_is_trial(w);
    const struct gateways_secret *sealing = is_trial ? NULL : mirror_need_secret(d->x);
    const struct webhook_target *target;
    struct error err;
    if (!sealing && !is_trial)
        return;
    if (e)
        inherit(d, e);
    if (!w->url && w->provider)
        w->url = w->provider->own_url;
    if (w->version != (e ? e->version : 0) || is_foreign(d->x, e)) {
        refuse_version(d->x);
    } else if (!w->url) {
        exchange_fail(d->x, 400, "invalid", CODED(webhook_url_missing, "expected a url"));
    } else if (stored_find_target(g, w, &target, &err) != ERR_OK) {
        exchange_fail(d->x, 403, "target_not_allowed", "%s", err.msg);
    } else if (w->provider && !w->secret && !is_trial) {
        exchange_fail(
            d->x, 400, "invalid",
            CODED(provider_secret_missing,
                  "expected the provider's secret: a new provider or url needs it again"));
    } else if (provider_check_app(stored_join_file(g, exchange_arena(d->x)), w, &err) != ERR_OK) {
        exchange_fail(d->x, 400, "invalid", "%s", err.msg);
    } else {
        w->secret = w->provider || w->secret ? w->secret : make_secret(d->secret);
        choose_token(d);
        const struct oneid_entry_change c = entry_of_webhook(sealing, w, exchange_arena(d->x));
        mirror_write(d->x, &c, on_written, d);
    }
}

static enum error_code check_provider(const struct editor *d, struct error *err)
{
    if (!d->edit.webhook.provider && is_for_channels(d->x))
        return error_set(err, ERR_INVALID,
                         CODED(channel_needs_provider, "a channel needs a 'provider'"));
    const struct cluster_webhook *w = &d->edit.webhook;
    if (w->provider && provider_is_sms(w->provider) && w->consent && !w->provider->states_receipts)
        return error_set(err, ERR_INVALID, PROVIDER_NEEDS_RECEIPTS, w->name);
    return ERR_OK;
}

/* The cluster file's schema may be older than the cluster's. */
static void on_schema(void *x, const struct oneid_result *r)
{
    const struct oneid_schema *live = oneid_result_schema(r);
    struct editor *d = exchange_alloc(x, sizeof *d);
    struct schema_version *v = NULL;
    struct error err;
    d->x = x;
    if (!live)
        exchange_fail_call(x, oneid_result_code(r), oneid_result_text(r));
    else if (schema_version_open(live->version, bytes_of_str(live->text), &v, &err) != ERR_OK)
        exchange_fail(
            x, 503, "unavailable",
            CODED_AROUND(gateway_schema_unreadable, (1), "the gateway cannot read the schema: %s"),
            err.msg);
    else if (webhook_parse_edit(exchange_param(x, "name"), exchange_body(x),
                                schema_version_schema(v), exchange_arena(x), &d->edit,
                                &err) != ERR_OK ||
             check_provider(d, &err) != ERR_OK)
        exchange_fail(x, 400, "invalid", "%s", err.msg);
    else
        mirror_sync(x, store, d);
    schema_version_drop(v);
}

void push_put_webhook(struct exchange *x)
{
    if (refuse_if_in_file(x))
        return;
    enum oneid_code code =
        oneid_then(oneid_schema_get(exchange_gateway(x)->client, 0), on_schema, x);
    if (code != ONEID_OK)
        exchange_fail_call(x, code, oneid_error_text());
}

/* --- DELETE --- */

static void on_removed(void *x, uint64_t version)
{
    (void)version;
    exchange_send(x, 204, NULL);
}

static void remove_entry(void *x)
{
    const struct oneid_directory_entry *e = entry_of(x);
    if (!e || is_foreign(x, e)) {
        if (!refuse_if_in_file(x))
            exchange_fail(x, 404, "not_found",
                          CODED(no_such_webhook, "there is no such webhook: see GET /v1/webhooks"));
        return;
    }
    const struct oneid_entry_change c = {
        .size = sizeof c, .kind = e->kind, .remove = true, .name = e->name, .replaces = e->version};
    mirror_write(x, &c, on_removed, x);
}

void push_delete_webhook(struct exchange *x)
{
    mirror_sync(x, remove_entry, x);
}
