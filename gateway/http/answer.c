/* The answer of an exchange, whole or streamed. */
#include "shell.h"

#include <base/emit.h>
#include <base/coded.h>
#include <formats/clause.h>
#include <formats/codes.h>
#include <http/chore.h>
#include <proto/role.h>

#include <assert.h>
#include <stdarg.h>
#include <stdio_ext.h>
#include <stdlib.h>

enum { STREAM_BLOCK = 16 * 1024, STREAM_LOW = 64 * 1024, FILE_BUFFER = 1024 };

/* --- writing --- */

static ssize_t on_file_write(void *ctx, const char *data, size_t len)
{
    struct exchange *x = ctx;
    if (!x->is_gone)
        buf_put(&x->out, data, len);
    return (ssize_t)len;
}

FILE *exchange_out(struct exchange *x)
{
    if (x->file)
        return x->file;
    x->file = fopencookie(x, "w", (cookie_io_functions_t){.write = on_file_write});
    if (!x->file)
        abort();
    (void)setvbuf(x->file, exchange_alloc(x, FILE_BUFFER), _IOFBF, FILE_BUFFER);
    (void)__fsetlocking(x->file, FSETLOCKING_BYCALLER);
    return x->file;
}

static void flush_file(struct exchange *x)
{
    if (x->file)
        (void)fflush(x->file);
}

void exchange_write(struct exchange *x, struct bytes data)
{
    flush_file(x);
    if (!x->is_gone)
        buf_put(&x->out, data.data, data.len);
}

void exchange_add_header(struct exchange *x, const char *name, const char *value)
{
    buf_put(&x->out_headers, name, strlen(name) + 1);
    buf_put(&x->out_headers, value, strlen(value) + 1);
}

/* --- ending --- */

static void wake(struct exchange *x)
{
    request_account(x);
    if (x->connection)
        connection_resume(x->connection);
}

static void end(struct exchange *x)
{
    assert(x->stage == STAGE_HANDLING);
    x->stage = STAGE_ENDED;
    if (x->file)
        (void)fclose(x->file);
    x->file = NULL;
    buf_free(&x->body);
    buf_free(&x->bill.people);
    loop_timer_stop(x->server->gateway->loop, &x->notice);
    if (!x->address) {
        chore_close(x);
        return;
    }
    wake(x);
    if (!x->connection)
        request_free(x);
}

void exchange_send(struct exchange *x, unsigned status, const char *type)
{
    assert(!x->is_stream);
    x->status = status;
    x->type = type;
    if (status != 200 || !purse_pay(x))
        end(x);
}

void exchange_end(struct exchange *x)
{
    assert(x->is_stream);
    end(x);
}

void exchange_abort(struct exchange *x)
{
    x->is_aborted = true;
    end(x);
}

void exchange_write_error(struct exchange *x, const char *code, const char *text)
{
    struct emit e = emit_begin(exchange_out(x));
    emit_object(&e, "error");
    emit_string(&e, "code", code);
    codes_emit_string(&e, "message", text);
    emit_end(&e);
    emit_end(&e);
}

void exchange_fail(struct exchange *x, unsigned status, const char *code, const char *fmt, ...)
{
    char text[1024];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    x->code = code;
    listing_note_failure(x, status, text);
    if (x->is_stream) {
        exchange_abort(x);
        return;
    }
    flush_file(x);
    buf_reset(&x->out);
    if (x->route && x->route->refuse) {
        x->route->refuse(x, status, code, text);
        return;
    }
    exchange_write_error(x, code, text);
    exchange_send(x, status, EXCHANGE_JSON);
}

static bool lacks_admin(const char *text)
{
    struct clause c;
    return clause_find(bytes_of_str(text), CODE(needs_key_role), &c) &&
           bytes_equal(c.args[1], bytes_of_str(role_name(ROLE_ADMIN)));
}

bool exchange_awaits_upgrade(enum oneid_code code, const char *text)
{
    return code == ONEID_ERR_CONFLICT && text &&
           clause_find(bytes_of_str(text), CODE(cluster_needs_upgrade), NULL);
}

void exchange_fail_call(struct exchange *x, enum oneid_code code, const char *text)
{
    static const struct refusal BY_CODE[] = {
        [ONEID_ERR_NOMEM] = {503, "overloaded", ""},
        [ONEID_ERR_USAGE] = {400, "invalid", ""},
        [ONEID_ERR_INVALID] = {400, "invalid", ""},
        [ONEID_ERR_SYNTAX] = {400, "syntax", ""},
        [ONEID_ERR_NOT_FOUND] = {404, "not_found", ""},
        [ONEID_ERR_TIMEOUT] = {503, "timeout", ""},
        [ONEID_ERR_UNAVAILABLE] = {503, "unavailable", ""},
        [ONEID_ERR_BUSY] = {503, "overloaded", ""},
        [ONEID_ERR_CANCELLED] = {503, "unavailable", ""},
        [ONEID_ERR_TOO_OLD] = {410, "too_old", ""},
        [ONEID_ERR_DENIED] =
            {403, "forbidden",
             CODED(cluster_denies,
                   "the cluster denies this to the source, or to the gateway's key: ")},
        [ONEID_ERR_CONFLICT] = {409, "conflict", ""},
        [ONEID_ERR_ERASED] = {410, "erased", ""},
        [ONEID_ERR_SHORT] = {409, "short", ""},
        [ONEID_ERR_NOT_VALID] = {409, "not_valid", ""},
        [ONEID_ERR_USED] = {409, "used", ""},
        [ONEID_ERR_EXPIRED] = {409, "expired", ""},
        [ONEID_ERR_OVER_LIMIT] = {409, "over_limit", ""},
        [ONEID_ERR_UNDONE] = {410, "undone", ""}};
    struct refusal r = {500, "internal", ""};
    if (exchange_awaits_upgrade(code, text))
        code = ONEID_ERR_UNAVAILABLE;
    if ((size_t)code < sizeof BY_CODE / sizeof *BY_CODE && BY_CODE[code].status)
        r = BY_CODE[code];
    bool needs_admin = x->source && x->source->config.is_account && code == ONEID_ERR_DENIED &&
                       text && lacks_admin(text);
    exchange_fail(x, r.status, r.code, "%s%s%s", r.text,
                  text && text[0] ? text : oneid_code_text(code),
                  needs_admin ? CODED(gateway_key_needs_admin,
                                      "; write admin on the gateway's line in keys/allowed")
                              : "");
}

void exchange_fail_input(struct exchange *x, const struct error *err)
{
    if (err->code == ERR_TOO_LARGE)
        exchange_fail(x, 413, "too_large", "%s", err->msg);
    else
        exchange_fail(x, 400, "invalid", "%s", err->msg);
}

/* --- notices to the handler --- */

static bool is_drained(const struct exchange *x)
{
    return x->out.len - x->out_at <= STREAM_LOW;
}

static void notify_if_due(struct exchange *x)
{
    bool is_due = x->is_gone ? x->gone.run != NULL : x->drained.run && is_drained(x);
    if (x->stage == STAGE_HANDLING && is_due && !x->notice.place)
        loop_timer_start(x->server->gateway->loop, &x->notice, 0);
}

void answer_on_notice(void *exchange)
{
    struct exchange *x = exchange;
    struct callback *due = x->is_gone ? &x->gone : &x->drained, taken = *due;
    if (!taken.run || (!x->is_gone && !is_drained(x)))
        return;
    due->run = NULL;
    taken.run(taken.ctx);
}

void answer_mark_gone(struct exchange *x)
{
    x->is_gone = true;
    notify_if_due(x);
}

static void notice_hangup(struct exchange *x)
{
    if (x->connection && x->connection->has_hung_up)
        connection_cut(x->connection, CUT_LEFT);
}

void exchange_on_gone(struct exchange *x, void (*gone)(void *ctx), void *ctx)
{
    x->gone = (struct callback){gone, ctx};
    if (gone)
        notice_hangup(x);
    notify_if_due(x);
}

bool exchange_is_gone(const struct exchange *x)
{
    return x->is_gone;
}

/* --- streams --- */

void exchange_stream(struct exchange *x, unsigned status, const char *type)
{
    x->is_stream = true;
    x->status = status;
    x->type = type;
    notice_hangup(x);
    if (x->connection && x->server->is_draining)
        connection_cut(x->connection, CUT_STOPPING);
    wake(x);
}

void exchange_flush(struct exchange *x, void (*drained)(void *ctx), void *ctx)
{
    assert(x->is_stream);
    flush_file(x);
    if (drained)
        x->drained = (struct callback){drained, ctx};
    if (x->out.len > x->out_at)
        wake(x);
    notify_if_due(x);
}

static ssize_t on_stream_read(void *ctx, uint64_t position, char *to, size_t max)
{
    struct exchange *x = ctx;
    size_t left = x->out.len - x->out_at, n = left < max ? left : max;
    (void)position;
    if (x->is_gone || (n == 0 && x->is_aborted))
        return MHD_CONTENT_READER_END_WITH_ERROR;
    if (n == 0 && x->stage == STAGE_ENDED)
        return MHD_CONTENT_READER_END_OF_STREAM;
    if (n == 0) {
        connection_suspend(x->connection);
        return 0;
    }
    memcpy(to, x->out.data + x->out_at, n);
    x->out_at += n;
    x->sent += n;
    if (x->out_at >= left - n) {
        memmove(x->out.data, x->out.data + x->out_at, left - n);
        x->out.len = left - n;
        x->out_at = 0;
        request_account(x);
    }
    connection_touch(x->connection, x->server->limits->idle_seconds);
    notify_if_due(x);
    return (ssize_t)n;
}

/* --- libmicrohttpd --- */

static void add_unless_set(struct MHD_Response *r, const char *name, const char *value)
{
    if (!MHD_get_response_header(r, name))
        (void)MHD_add_response_header(r, name, value);
}

/* Keys are never cookies, so any origin may send credentials; beacons always do. The cookie of an
 * account counts only with a header that no preflight allows. */
static void add_cors(const struct exchange *x, struct MHD_Response *r)
{
    const char *origin = exchange_header(x, "Origin");
    bool is_named = origin && origin[0] && strlen(origin) < 512;
    add_unless_set(r, "Access-Control-Allow-Origin", is_named ? origin : "*");
    if (!is_named)
        return;
    add_unless_set(r, "Access-Control-Allow-Credentials", "true");
    add_unless_set(r, "Access-Control-Expose-Headers", "Retry-After, X-RateLimit-Reset");
    add_unless_set(r, "Vary", "Origin");
}

static void add_headers(const struct exchange *x, struct MHD_Response *r)
{
    for (size_t at = 0; at < x->out_headers.len;) {
        const char *name = (const char *)x->out_headers.data + at, *value = name + strlen(name) + 1;
        (void)MHD_add_response_header(r, name, value);
        at += strlen(name) + strlen(value) + 2;
    }
    if (x->type)
        add_unless_set(r, "Content-Type", x->type);
    add_unless_set(r, "Cache-Control", "no-store");
    add_unless_set(r, "X-Content-Type-Options", "nosniff");
    if (x->route && x->route->flags & ROUTE_CORS && !origin_names_console(x))
        add_cors(x, r);
    if (x->status == 401)
        add_unless_set(r, "WWW-Authenticate", "Bearer");
    if (x->status == 429 || x->status == 503) {
        char seconds[16];
        (void)snprintf(seconds, sizeof seconds, "%u", x->retry_seconds ? x->retry_seconds : 1);
        add_unless_set(r, "Retry-After", seconds);
    }
    if (x->server->is_draining)
        add_unless_set(r, "Connection", "close");
}

enum MHD_Result answer_queue(struct exchange *x)
{
    if (x->is_gone || (x->is_aborted && !x->is_stream))
        return MHD_NO;
    if (x->stage != STAGE_ENDED && !x->is_stream) {
        connection_suspend(x->connection);
        return MHD_YES;
    }
    struct MHD_Response *r =
        x->is_stream
            ? MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, STREAM_BLOCK, on_stream_read, x,
                                                NULL)
            : MHD_create_response_from_buffer(x->out.len, x->out.data, MHD_RESPMEM_PERSISTENT);
    if (!r)
        return MHD_NO;
    add_headers(x, r);
    x->is_queued = true;
    x->sent = x->is_stream ? 0 : x->out.len;
    connection_touch(x->connection, x->server->limits->idle_seconds);
    enum MHD_Result rc = MHD_queue_response(x->connection->mhd, x->status, r);
    MHD_destroy_response(r);
    return rc;
}
