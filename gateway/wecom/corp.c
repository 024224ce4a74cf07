#include "corp.h"
#include "align.h"

#include <base/alloc.h>
#include <base/coded.h>
#include <http/server.h>
#include <push/receiver.h>

#include <sodium.h>
#include <stdarg.h>
#include <stdlib.h>

enum { TIMEOUT_SECONDS = 10 };

/* --- texts --- */

char *corp_text(struct exchange *x, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    size_t size = (size_t)vsnprintf(NULL, 0, fmt, args) + 1;
    va_end(args);
    char *text = exchange_alloc(x, size);
    va_start(args, fmt);
    (void)vsnprintf(text, size, fmt, args);
    va_end(args);
    return text;
}

static struct buf join(const char *base, const char *path)
{
    struct buf url = {0};
    buf_put(&url, base, strlen(base));
    buf_put(&url, path, strlen(path));
    return url;
}

const char *corp_url(struct exchange *x, const char *base, const char *path, const char *name,
                     const char *value)
{
    struct buf url = join(base, path);
    post_put_query(&url, name, value);
    const char *kept = exchange_keep(x, buf_bytes(&url));
    buf_free(&url);
    return kept;
}

const char *corp_nonce(struct exchange *x)
{
    uint8_t random[CORP_NONCE_SIZE / 2];
    randombytes_buf(random, sizeof random);
    return sodium_bin2hex(exchange_alloc(x, CORP_NONCE_SIZE), CORP_NONCE_SIZE, random,
                          sizeof random);
}

/* --- calls --- */

struct corp_call {
    LIST_ENTRY(corp_call) link;
    struct exchange *x;
    struct token_call *call;
    token_cb done;
    void *ctx;
};

static void on_answer(void *ctx, const struct token_answer *a)
{
    struct corp_call *c = ctx;
    LIST_REMOVE(c, link);
    c->done(c->ctx, a);
}

void corp_call(struct exchange *x, struct token *t, const char *url, token_cb done, void *ctx)
{
    corp_post(x, t, url, NULL, done, ctx);
}

void corp_post(struct exchange *x, struct token *t, const char *url, const char *body,
               token_cb done, void *ctx)
{
    struct corp *corp = exchange_module(x, &WECOM_MODULE);
    struct corp_call *c = exchange_alloc(x, sizeof *c);
    *c = (struct corp_call){.x = x, .done = done, .ctx = ctx};
    if (!corp->is_stopped)
        c->call = url ? token_call(t, url, body, on_answer, c) : token_get(t, on_answer, c);
    if (c->call)
        LIST_INSERT_HEAD(&corp->calls, c, link);
    else
        exchange_fail(x, 503, "overloaded", "too many calls wait for WeCom: try again");
}

/* @log wecom_failed: WeCom did not answer, or refused a call. Action: Look up the
 * [code](docs/reference/wecom.md#errors). */
const char *corp_note_failure(struct exchange *x, const struct token_answer *a)
{
    const char *cause = a->errcode ? corp_text(x, "errcode %d", a->errcode)
                                   : corp_text(x, "%s", a->failure ? a->failure : "no data");
    log_event(exchange_gateway(x)->log, LOG_LEVEL_WARN, "wecom_failed", "path=%s error=\"%s\"",
              exchange_route(x)->path, cause);
    return cause;
}

void corp_fail(struct exchange *x, const char *cause)
{
    exchange_fail(x, 502, "wecom_failed",
                  CODED(wecom_call_failed,
                        "a call of WeCom has failed with '%s': try again, or tell an operator"),
                  cause);
}

/* --- the module; its state is NULL without `wecom` --- */

struct corp *corp_of(struct exchange *x)
{
    struct corp *c = exchange_module(x, &WECOM_MODULE);
    if (!c)
        exchange_fail(x, 404, "not_found",
                      CODED(wecom_not_set_up,
                            "this gateway is not set up for WeCom: add `wecom` to its console"));
    return c;
}

static enum error_code read_keys(const char *path, struct notice_keys *out, struct error *err)
{
    struct buf text = {0};
    enum error_code rc = server_read_file(path, true, &text, err);
    if (rc == ERR_OK && !notice_parse_keys((const char *)text.data, out))
        rc = error_set(err, ERR_CONFIG, "%s: expected two lines: the Token and the EncodingAESKey",
                       path);
    buf_free(&text);
    return rc;
}

/* Once there is an access token, it opens a ticket. Frees `url`. */
static struct token *open_token(const struct gateway *g, const struct corp *c, struct buf url)
{
    static const struct post_request SETTINGS = {.timeout_seconds = TIMEOUT_SECONDS};
    struct token *t = token_open(g->loop, c->poster, &SETTINGS, c->access);
    buf_put_u8(&url, '\0');
    token_set_fetch(t, (const char *)url.data, NULL);
    buf_free(&url);
    return t;
}

static void stop(void *state)
{
    struct corp *c = state;
    if (!c)
        return;
    c->is_stopped = true;
    align_stop(c->align);
    for (struct corp_call *call; (call = LIST_FIRST(&c->calls));) {
        LIST_REMOVE(call, link);
        token_cancel(call->call);
        exchange_abort(call->x);
    }
    for (size_t i = 0; i < CORP_TICKETS; i++)
        token_close(c->tickets[i]);
    token_close(c->access);
    poster_close(c->poster);
}

static void close_corp(void *state)
{
    struct corp *c = state;
    align_close(c ? c->align : NULL);
    free(c);
}

/* The first gateway of a corp aligns, unless some have the key `align`. */
static bool is_aligning(const struct gateway *g)
{
    const struct cluster_wecom *own = g->self->wecom, *first = NULL;
    for (size_t i = 0; i < g->config->n_gateways; i++) {
        const struct cluster_wecom *w = g->config->gateways[i].wecom;
        if (!w || strcmp(w->corp_id, own->corp_id) != 0)
            continue;
        if (w->aligns)
            return own->aligns;
        first = first ? first : w;
    }
    return first == own;
}

static enum error_code start(const struct gateway *g, void **state, struct error *err)
{
    char secret[PROVIDER_SECRET_MAX + 1];
    if (!g->self->wecom)
        return ERR_OK;
    struct corp *c = zalloc_or_abort(sizeof *c);
    c->config = g->self->wecom;
    enum error_code rc = receiver_read_secret(c->config->secret_file, secret, err);
    if (rc == ERR_OK && c->config->events_secret_file)
        rc = read_keys(c->config->events_secret_file, &c->keys, err);
    if (rc != ERR_OK || (rc = poster_open(g->loop, &c->poster, err)) != ERR_OK) {
        free(c);
        return rc;
    }
    const char *api = c->config->api_url;
    struct buf url = join(api, "/cgi-bin/gettoken");
    post_put_query(&url, "corpid", c->config->corp_id);
    post_put_query(&url, "corpsecret", secret);
    c->access = open_token(g, c, url);
    c->tickets[0] = open_token(g, c, join(api, "/cgi-bin/get_jsapi_ticket"));
    c->tickets[1] = open_token(g, c, join(api, "/cgi-bin/ticket/get?type=agent_config"));
    if (is_aligning(g) && align_open(g, c, err) != ERR_OK) {
        stop(c);
        close_corp(c);
        return err->code;
    }
    *state = c;
    return ERR_OK;
}

static void put_metrics(void *state, struct buf *out)
{
    const struct corp *c = state;
    align_metrics(c ? c->align : NULL, out);
}

const struct module WECOM_MODULE = {
    .start = start, .metrics = put_metrics, .stop = stop, .close = close_corp};
