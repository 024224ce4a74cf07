#include "intake.h"

#include <base/emit.h>
#include <ingest/sdk.h>

#include <strings.h>

/* One transparent pixel. */
static const uint8_t PIXEL[] = {
    'G', 'I', 'F', '8', '9', 'a',  1, 0, 1, 0, 0x80, 0, 0, 0, 0, 0, 0xFF, 0xFF, 0xFF, 0x21, 0xF9, 4,
    1,   0,   0,   0,   0,   0x2C, 0, 0, 0, 0, 1,    0, 1, 0, 0, 2, 2,    0x44, 1,    0,    0x3B};

static bool header_has(const struct exchange *x, const char *name, const char *part)
{
    const char *value = exchange_header(x, name);
    return value && strstr(value, part);
}

/* Decided by the head alone, because an overloaded gateway does not read the body. Apps and servers
 * post forms. Some mini-programs do too, but with their platform's user agent. */
static bool reads_status(const struct exchange *x)
{
    static const char *const AGENTS[] = {"SensorsAnalytics", "Dalvik", "Python", "python",
                                         "Go-http",          "Ruby",   "PHP",    "curl"};
    const char *agent = exchange_header(x, "User-Agent");
    bool is_known = !agent;
    for (size_t i = 0; !is_known && i < sizeof AGENTS / sizeof *AGENTS; i++)
        is_known = strncmp(agent, AGENTS[i], strlen(AGENTS[i])) == 0;
    return is_known && header_has(x, "Content-Type", "x-www-form-urlencoded") &&
           !header_has(x, "Referer", "servicewechat.com");
}

/* Android keeps its events only on 403, 404 and 5xx. Mini-programs take any answer for success.
 * Every SDK that keeps its events on 503 also keeps them when the connection closes. */
void sdk_sensors_refuse(struct exchange *x, unsigned status, const char *code, const char *text)
{
    bool is_temporary = status == 408 || status == 429 || status >= 500;
    if (is_temporary && !reads_status(x)) {
        exchange_abort(x);
        return;
    }
    exchange_write_error(x, code, text);
    exchange_send(x, is_temporary ? 503 : status == 401 ? 403 : status, EXCHANGE_JSON);
}

/* Refused records would be refused again, so the SDK must not keep them. */
static void answer(struct intake *in, const struct batch_outcome *outcome)
{
    struct exchange *x = in->exchange;
    if (strstr(exchange_route(x)->path, ".gif")) {
        exchange_write(x, bytes_of(PIXEL, sizeof PIXEL));
        exchange_send(x, 200, "image/gif");
        return;
    }
    struct emit e = emit_begin(exchange_out(x));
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

/* False: ENDS the exchange. */
static bool open_request(struct exchange *x, struct intake *in)
{
    if (!exchange_authorize(x, bytes_of_str(exchange_query(x, "project"))))
        return false;
    struct bytes form = exchange_body(x);
    struct buf text = {0};
    if (form.len == 0)
        form = bytes_of_str(exchange_raw_query(x));
    if (!sensors_open(form, exchange_body_max(x), &text, &in->batch, &in->complaint)) {
        buf_free(&text);
        exchange_fail(x, 400, "invalid", "%s", in->complaint.reason);
        return false;
    }
    exchange_replace_body(x, text);
    return true;
}

void sdk_sensors(struct exchange *x)
{
    struct intake *in = exchange_alloc(x, sizeof *in);
    in->read = read_record;
    in->answer = answer;
    if (open_request(x, in))
        intake_start(x, in);
}

/* --- the debug modes, which show the answer to the developer --- */

enum { DRY_RUN_MAX = 100, NOTES_MAX = 32 };

struct debug {
    struct intake intake;       /* the first member */
    struct complaint complaint; /* the first one */
    const char *notes[NOTES_MAX];
    size_t n_notes;
};

static const struct oneid_event *read_for_debug(struct intake *in, struct bytes item)
{
    struct debug *d = (struct debug *)in;
    const struct oneid_event *e = read_record(in, item);
    if (!e && !d->complaint.reason[0])
        d->complaint = in->complaint;
    for (size_t i = 0; e && i < e->n_ignored && d->n_notes < NOTES_MAX; i++) {
        struct oneid_str note = e->ignored[i];
        d->notes[d->n_notes++] = exchange_keep(in->exchange, bytes_of(note.data, note.len));
    }
    return e;
}

/* The web SDK takes only an empty object for success. */
static void answer_debug(struct intake *in, const struct batch_outcome *outcome)
{
    const struct debug *d = (struct debug *)in;
    if (outcome->n_refusals > 0 || d->complaint.reason[0]) {
        exchange_fail(in->exchange, 400, "invalid", "%s",
                      outcome->n_refusals ? outcome->refusals[0].reason : d->complaint.reason);
        return;
    }
    struct emit e = emit_begin(exchange_out(in->exchange));
    if (d->n_notes > 0) {
        emit_array(&e, "ignored");
        for (size_t i = 0; i < d->n_notes; i++)
            emit_string(&e, NULL, d->notes[i]);
        emit_end(&e);
    }
    emit_end(&e);
    exchange_send(in->exchange, 200, EXCHANGE_JSON);
}

static size_t count_items(struct sdk_batch b)
{
    struct bytes item;
    size_t n = 0;
    while (sdk_batch_next(&b, &item))
        n++;
    return n;
}

void sdk_sensors_debug(struct exchange *x)
{
    struct debug *d = exchange_alloc(x, sizeof *d);
    struct intake *in = &d->intake;
    const char *dry_run = exchange_header(x, "Dry-Run");
    in->read = read_for_debug;
    in->answer = answer_debug;
    in->hears_refusals = true;
    in->is_dry_run = dry_run && (strcasecmp(dry_run, "true") == 0 || strcmp(dry_run, "1") == 0);
    if (!open_request(x, in))
        return;
    if (in->is_dry_run && count_items(in->batch) > DRY_RUN_MAX)
        exchange_fail(x, 400, "invalid", "a dry run takes at most %d records", DRY_RUN_MAX);
    else
        intake_start(x, in);
}
