#include "intake.h"

#include <base/emit.h>
#include <ingest/sdk.h>

/* One transparent pixel. */
static const uint8_t PIXEL[] = {
    'G', 'I', 'F', '8', '9', 'a',  1, 0, 1, 0, 0x80, 0, 0, 0, 0, 0, 0xFF, 0xFF, 0xFF, 0x21, 0xF9, 4,
    1,   0,   0,   0,   0,   0x2C, 0, 0, 0, 0, 1,    0, 1, 0, 0, 2, 2,    0x44, 1,    0,    0x3B};

static bool header_has(const struct exchange *x, const char *name, const char *part)
{
    const char *value = exchange_header(x, name);
    return value && strstr(value, part);
}

/* Decided by the head alone, because an overloaded gateway does not read the body. A mistake is
 * harmless: all SDKs keep their events when the connection closes. */
static bool is_mini_program(const struct exchange *x)
{
    return header_has(x, "Content-Type", "text/plain") ||
           header_has(x, "Referer", "servicewechat.com") ||
           header_has(x, "User-Agent", "MicroMessenger");
}

/* Android keeps its events only on 403, 404 and 5xx. Mini-programs take any answer for success. */
void sdk_sensors_refuse(struct exchange *x, unsigned status, const char *code, const char *text)
{
    bool is_temporary = status == 408 || status == 429 || status >= 500;
    if (is_temporary && is_mini_program(x)) {
        exchange_abort(x);
        return;
    }
    exchange_write_error(x, code, text);
    exchange_send(x, is_temporary ? 503 : status == 401 ? 403 : status, EXCHANGE_JSON);
}

/* Refused records would be refused again, so the SDK must not keep them. */
static void answer(struct exchange *x, const struct batch_outcome *outcome, bool has_garbage)
{
    struct emit e;
    (void)has_garbage;
    if (strstr(exchange_route(x)->path, ".gif")) {
        exchange_write(x, bytes_of(PIXEL, sizeof PIXEL));
        exchange_send(x, 200, "image/gif");
        return;
    }
    emit_init(&e, exchange_out(x));
    emit_object(&e, NULL);
    emit_unsigned(&e, "accepted", outcome->accepted);
    emit_unsigned(&e, "duplicates", outcome->duplicates);
    emit_unsigned(&e, "refused", outcome->refused);
    if (outcome->n_refusals > 0)
        emit_string(&e, "first_reason", outcome->refusals[0].reason);
    emit_end(&e);
    exchange_send(x, 200, EXCHANGE_JSON);
}

static const struct oneid_event *read_record(struct intake *in, struct bytes item)
{
    return sensors_read(in->reader, item, &in->complaint);
}

void sdk_sensors(struct exchange *x)
{
    if (!exchange_authorize(x, bytes_of_str(exchange_query(x, "project"))))
        return;
    struct intake *in = exchange_alloc(x, sizeof *in);
    struct bytes form = exchange_body(x);
    struct buf text = {0};
    if (form.len == 0)
        form = bytes_of_str(exchange_raw_query(x));
    if (!sensors_open(form, exchange_body_max(x), &text, &in->batch, &in->complaint)) {
        buf_free(&text);
        exchange_fail(x, 400, "invalid", "%s", in->complaint.reason);
        return;
    }
    exchange_replace_body(x, text);
    in->read = read_record;
    in->answer = answer;
    intake_start(x, in);
}
