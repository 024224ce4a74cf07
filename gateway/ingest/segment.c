#include "intake.h"

#include <base/emit.h>
#include <ingest/sdk.h>

#include <inttypes.h>

enum { RETRY_AFTER_MS = 1000 };

static void begin_failure(struct emit *e, struct exchange *x, const char *code, const char *text)
{
    *e = emit_begin(exchange_out(x));
    emit_bool(e, "success", false);
    emit_string(e, "code", code);
    emit_string(e, "message", text);
}

void sdk_segment_refuse(struct exchange *x, unsigned status, const char *code, const char *text)
{
    struct emit e;
    if (status == 429) { /* analytics-node 3.0.0 reads this in place of Retry-After */
        char reset[24];
        (void)snprintf(reset, sizeof reset, "%" PRId64, clock_wall_ms() + RETRY_AFTER_MS);
        exchange_add_header(x, "X-RateLimit-Reset", reset);
    }
    begin_failure(&e, x, code, text);
    emit_end(&e);
    exchange_send(x, status == 413 ? 400 : status, EXCHANGE_JSON);
}

static bool is_strict(const struct exchange *x)
{
    const char *header = exchange_header(x, "X-Strict-Mode");
    return header && strcmp(header, "1") == 0;
}

static void answer(struct intake *in, const struct batch_outcome *outcome)
{
    struct exchange *x = in->exchange;
    struct emit e;
    if (!in->has_garbage && (outcome->refused == 0 || !is_strict(x))) {
        exchange_write(x, bytes_of_str("{\"success\":true}\n"));
        exchange_send(x, 200, EXCHANGE_JSON);
        return;
    }
    begin_failure(&e, x, "invalid", "the calls in errors are refused; all others have counted");
    emit_unsigned(&e, "refused", outcome->refused);
    emit_array(&e, "errors");
    for (size_t i = 0; i < outcome->n_refusals; i++) {
        emit_object(&e, NULL);
        emit_unsigned(&e, "index", outcome->refusals[i].position);
        emit_string(&e, "code", outcome->refusals[i].code);
        emit_string(&e, "reason", outcome->refusals[i].reason);
        emit_end(&e);
    }
    emit_end(&e);
    emit_end(&e);
    exchange_send(x, 400, EXCHANGE_JSON);
}

static const struct oneid_event *read_call(struct intake *in, struct bytes item)
{
    return segment_read(in->reader, &in->batch, item, &in->complaint);
}

static void take(struct exchange *x, const char *type)
{
    struct intake *in = exchange_alloc(x, sizeof *in);
    bool is_open = segment_open(exchange_body(x), type, &in->batch, &in->complaint);
    if (!exchange_authorize(x, in->batch.key))
        return;
    if (!is_open) {
        exchange_fail(x, 400, "invalid", "%s", in->complaint.reason);
        return;
    }
    in->read = read_call;
    in->answer = answer;
    in->hears_refusals = is_strict(x);
    intake_start(x, in);
}

void sdk_segment_batch(struct exchange *x)
{
    take(x, NULL);
}

void sdk_segment_call(struct exchange *x)
{
    static const char *const TYPES[] = {"identify", "track", "page", "screen", "group", "alias"};
    const char *path = exchange_route(x)->path + strlen("/v1/");
    size_t i = 0;
    while (i + 1 < sizeof TYPES / sizeof *TYPES && TYPES[i][0] != path[0])
        i++;
    take(x, TYPES[i]);
}

/* A proxy's header, or else our own view. The answer is private, so a false header misleads only
 * its sender. */
static const char *forwarded(const struct exchange *x, const char *header, const char *own)
{
    const char *value = exchange_header(x, header);
    return value && !strchr(value, ',') ? value : own;
}

void sdk_segment_settings(struct exchange *x)
{
    const char *key = exchange_param(x, "key");
    const char *host = forwarded(x, "X-Forwarded-Host", exchange_header(x, "Host"));
    char api_host[300];
    if (!exchange_authorize(x, bytes_of_str(key)))
        return;
    (void)snprintf(api_host, sizeof api_host, "%.280s/v1", host ? host : "");
    struct emit e = emit_begin(exchange_out(x));
    emit_object(&e, "integrations");
    emit_object(&e, "Segment.io");
    emit_string(&e, "apiKey", key);
    emit_string(&e, "apiHost", api_host);
    emit_string(&e, "protocol", forwarded(x, "X-Forwarded-Proto", exchange_scheme(x)));
    emit_end(&e);
    emit_end(&e);
    emit_object(&e, "metrics"); /* the SDK's reports on itself, which would go to Segment */
    emit_integer(&e, "sampleRate", 0);
    emit_end(&e);
    emit_end(&e);
    exchange_add_header(x, "Cache-Control", "private, max-age=300");
    exchange_send(x, 200, EXCHANGE_JSON);
}

static void emit_disabled(struct emit *e, const char *key)
{
    emit_object(e, key);
    emit_bool(e, "enabled", false);
    emit_end(e);
}

void sdk_rudder_config(struct exchange *x)
{
    if (!exchange_authorize(x, bytes_of_str(exchange_query(x, "writeKey"))))
        return;
    struct emit e = emit_begin(exchange_out(x));
    emit_object(&e, "source");
    emit_string(&e, "id", exchange_source(x)->name);
    emit_string(&e, "name", exchange_source(x)->name);
    emit_bool(&e, "enabled", true);
    emit_string(&e, "writeKey", ""); /* the apps' SDKs expect these three */
    emit_string(&e, "workspaceId", "");
    emit_string(&e, "updatedAt", "");
    emit_array(&e, "destinations");
    emit_end(&e);
    emit_object(&e, "config");
    emit_object(&e, "statsCollection"); /* the SDK's reports on itself */
    emit_disabled(&e, "errors");
    emit_disabled(&e, "metrics");
    emit_end(&e);
    emit_end(&e);
    emit_end(&e);
    emit_end(&e);
    exchange_add_header(x, "Cache-Control", "private, max-age=300");
    exchange_send(x, 200, EXCHANGE_JSON);
}
