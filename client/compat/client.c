/* The client of 0.1: its life, its poll, and the two ways to end a call. */
#include "library_internal.h"

#include <base/clock.h>

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    DEADLINE_MS = 10000,
    CONNECT_MS = 200, /* the longest wait of oneid_open */
    LOOK_MS = 50      /* between two looks for an interrupt */
};

const char *oneid_version(void)
{
    return "0.1.0";
}

const char *oneid_code_text(enum oneid_code code)
{
    if (code == ONEID_ERR_TOO_OLD)
        return "not kept any more";
    if (code == ONEID_ERR_CONFLICT)
        return "not possible as things are";
    return (unsigned)code < ONEID_ERR_CONFLICT ? today_code_text((enum today_code)code)
                                               : "unknown error";
}

void oneid_format(uint64_t id, char out[17])
{
    today_format(id, out);
}

bool oneid_parse(const char *text, uint64_t *id)
{
    return today_parse(text, id);
}

enum oneid_code old_refuse(struct oneid_client *c, enum oneid_code code, const char *text)
{
    (void)snprintf(c->text, sizeof c->text, "%s", text);
    return code;
}

const char *oneid_error_text(const struct oneid_client *c)
{
    return c ? c->text : "no client";
}

/* --- opening and closing --- */

static void on_log(void *client, enum today_log_level level, const char *line)
{
    static const char CONNECTED[] = "connected ";
    struct oneid_client *c = client;
    (void)level;
    c->connections += strncmp(line, CONNECTED, strlen(CONNECTED)) == 0;
}

/* 0.1 connected on a thread of its own, so the first poll was enough to deliver a request. */
static void await_connections(struct oneid_client *c, size_t n)
{
    msec_t until = clock_mono_ms() + CONNECT_MS;
    while (c->connections < n && clock_mono_ms() < until)
        (void)today_poll(c->today, 1);
}

static enum oneid_code open_today(struct oneid_client *c, const struct oneid_options *o)
{
    c->deadline_ms = o->deadline_ms ? o->deadline_ms : DEADLINE_MS;
    struct today_options to = {.size = sizeof to,
                               .routers = o->routers,
                               .n_routers = o->n_routers,
                               .deadline_ms = c->deadline_ms,
                               .max_in_flight = o->max_in_flight,
                               .retry_ms = o->retry_ms,
                               .stale_ok = o->stale_ok,
                               .key_file = o->key_file,
                               .server_keys = o->server_keys,
                               .trust_file = o->key_file ? o->trust_file : NULL,
                               .log = on_log,
                               .log_ctx = c};
    enum today_code code = today_open(&to, &c->today);
    if (code == TODAY_OK)
        await_connections(c, o->n_routers);
    return old_code_of(code);
}

enum oneid_code oneid_open(const struct oneid_options *options, struct oneid_client **out,
                           char *text, size_t text_size)
{
    struct oneid_client *c = out ? calloc(1, sizeof *c) : NULL;
    enum oneid_code code = out ? ONEID_ERR_NOMEM : ONEID_ERR_USAGE;
    const char *why = out ? "out of memory" : "out: the pointer is NULL";
    if (c) {
        code = open_today(c, options ? options : &(struct oneid_options){0});
        why = code == ONEID_OK ? "" : today_error_text();
    }
    if (code != ONEID_OK) {
        free(c);
        c = NULL;
    }
    if (out)
        *out = c;
    if (text && text_size)
        (void)snprintf(text, text_size, "%s", why);
    return code;
}

void oneid_close(struct oneid_client *c)
{
    if (!c || today_close(c->today) != TODAY_OK)
        return;
    arena_close(&c->event);
    arena_close(&c->answer);
    free(c);
}

/* --- polling --- */

int oneid_poll(struct oneid_client *c, int timeout_ms)
{
    if (!c || c->is_in_callback)
        return 0;
    msec_t until = timeout_ms < 0 ? INT64_MAX : clock_mono_ms() + timeout_ms;
    for (;;) {
        if (atomic_exchange(&c->is_interrupted, false))
            today_interrupt(c->today);
        msec_t left = today_in_flight(c->today) ? until - clock_mono_ms() : 0;
        int ran = today_poll(c->today, left <= 0 ? 0 : left < LOOK_MS ? (int)left : LOOK_MS);
        if (ran != 0 || left <= 0)
            return ran > 0 ? ran : 0;
    }
}

int oneid_fd(struct oneid_client *c)
{
    return today_fd(c->today);
}

int oneid_next_timeout_ms(struct oneid_client *c)
{
    return today_in_flight(c->today) ? today_next_timeout_ms(c->today) : -1;
}

size_t oneid_in_flight(const struct oneid_client *c)
{
    return today_in_flight(c->today);
}

uint64_t oneid_last_call(const struct oneid_client *c)
{
    return c->last_call;
}

bool oneid_cancel(struct oneid_client *c, uint64_t call)
{
    return today_cancel(c->today, call);
}

/* Unlike today_interrupt, it also ends the calls that start before the next poll. */
void oneid_interrupt(struct oneid_client *c)
{
    atomic_store(&c->is_interrupted, true);
}

/* --- ending calls --- */

static enum oneid_code then(struct oneid_client *c, struct today_call *call, today_cb cb, void *ctx)
{
    uint64_t number = today_call_number(call);
    enum today_code code = today_then(call, cb, ctx);
    if (code != TODAY_OK)
        return old_refuse(c, old_code_of(code), today_error_text());
    c->last_call = number;
    return ONEID_OK;
}

struct submitted {
    struct oneid_client *client;
    oneid_cb cb;
    void *ctx;
};

static void on_submitted(void *ctx, const struct today_result *from)
{
    static const struct oneid_result NO_MEMORY = {
        .code = ONEID_ERR_NOMEM, .text = "out of memory", .cursor = ""};
    struct submitted s = *(struct submitted *)ctx;
    struct oneid_result result;
    free(ctx);
    arena_reset(&s.client->answer);
    bool ok = old_result_convert(from, &s.client->answer, &result);
    s.client->is_in_callback = true;
    s.cb(s.ctx, ok ? &result : &NO_MEMORY);
    s.client->is_in_callback = false;
}

enum oneid_code old_submit(struct oneid_client *c, struct today_call *call, oneid_cb cb, void *ctx)
{
    struct submitted *s = cb ? malloc(sizeof *s) : NULL;
    if (!s) {
        (void)today_cancel(c->today, today_call_number(call));
        today_result_free(today_wait(call));
        return cb ? old_refuse(c, ONEID_ERR_NOMEM, "out of memory")
                  : old_refuse(c, ONEID_ERR_USAGE, "no callback given");
    }
    *s = (struct submitted){c, cb, ctx};
    enum oneid_code code = then(c, call, on_submitted, s);
    if (code != ONEID_OK)
        free(s);
    return code;
}

struct awaited {
    bool has_ended;
    struct oneid_result *result;
};

static void on_awaited(void *ctx, const struct today_result *from)
{
    *(struct awaited *)ctx = (struct awaited){true, old_result_keep(from)};
}

/* Not today_wait: a blocking call of 0.1 also runs the callbacks of other calls. */
struct oneid_result *old_wait(struct oneid_client *c, struct today_call *call)
{
    struct awaited a = {0};
    enum oneid_code code = then(c, call, on_awaited, &a);
    if (c->is_in_callback)
        code = old_refuse(c, ONEID_ERR_USAGE, "a blocking call inside a callback");
    if (code != ONEID_OK)
        return old_result_refusal(code, c->text);
    while (!a.has_ended)
        (void)oneid_poll(c, -1);
    return a.result;
}
