#include "intake.h"

#include <base/text.h>
#include <formats/event_line.h>
#include <ingest/lines.h>
#include <proto/doubt.h>
#include <base/coded.h>
#include <formats/codes.h>

struct lines {
    struct bytes rest;
    size_t number; /* of the last line taken */
    bool is_one;   /* the body is one object, spread over several lines */
    struct event_line *reader;
    struct complaint complaint;
    const char *fields; /* these three as in lines_post */
    batch_done_cb answer;
    void *ctx;
};

static struct bytes skip_space(struct bytes b)
{
    size_t n = 0;
    while (n < b.len && ascii_is_space(b.data[n]))
        n++;
    return text_after(b, n);
}

static struct bytes take_line(struct lines *l)
{
    const uint8_t *end = l->is_one ? NULL : memchr(l->rest.data, '\n', l->rest.len);
    struct bytes line = bytes_of(l->rest.data, end ? (size_t)(end - l->rest.data) : l->rest.len);
    l->rest = text_after(l->rest, line.len + (end != NULL));
    l->number++;
    return line;
}

static bool pull(void *ctx, struct batch_item *item)
{
    struct lines *l = ctx;
    struct bytes line;
    do {
        if (l->rest.len == 0) {
            event_line_free(l->reader);
            l->reader = NULL;
            return false;
        }
        line = take_line(l);
    } while (skip_space(line).len == 0);
    item->position = l->number;
    item->fields = l->fields;
    if (line.len > EVENT_TEXT_MAX) {
        item->reason = COMPLAINT_TOO_LONG;
        return true;
    }
    item->event = event_line_read(l->reader, line, &l->complaint);
    item->token = event_line_token(l->reader);
    if (!item->event) {
        item->reason = l->complaint.reason;
        item->column = l->complaint.column;
    }
    return true;
}

/* Only the first refusals of a batch get parts, so that a broken sender stays cheap. */
enum { REFUSALS_WITH_PARTS = 10 };

static void emit_refusal(struct emit *e, const struct batch_refusal *r, bool has_parts)
{
    emit_object(e, NULL);
    emit_unsigned(e, "line", r->position);
    if (r->column)
        emit_unsigned(e, "column", r->column);
    emit_string(e, "code", r->code);
    emit_string(e, "reason", r->reason);
    if (has_parts)
        codes_emit_parts(e, "reason", bytes_of_str(r->reason));
    if (r->counter) {
        emit_string(e, "counter", r->counter);
        emit_integer(e, "balance", r->balance);
    }
    emit_end(e);
}

static void emit_doubts(struct emit *e, const struct batch_outcome *o)
{
    emit_array(e, "doubts");
    for (size_t i = 0; i < o->n_doubtful; i++) {
        for (enum doubt d = 0; d < DOUBTS; d++) {
            if (!(o->doubtful[i].doubts & DOUBTS_OF_SHARDS & doubt_bit(d)))
                continue;
            emit_object(e, NULL);
            emit_unsigned(e, "line", o->doubtful[i].position);
            emit_string(e, "code", DOUBT_WORDS[d].name);
            emit_string(e, "reason", DOUBT_WORDS[d].text);
            emit_end(e);
        }
    }
    emit_end(e);
}

void lines_emit_outcome(struct emit *e, const struct batch_outcome *o)
{
    emit_unsigned(e, "accepted", o->accepted);
    emit_unsigned(e, "duplicates", o->duplicates);
    emit_unsigned(e, "refused", o->refused);
    emit_unsigned(e, "ignored", o->ignored);
    emit_array(e, "refusals");
    for (size_t i = 0; i < o->n_refusals; i++)
        emit_refusal(e, &o->refusals[i], i < REFUSALS_WITH_PARTS);
    emit_end(e);
    if (o->n_doubtful > 0)
        emit_doubts(e, o);
}

static void done(void *ctx, struct exchange *x, const struct batch_outcome *o)
{
    struct lines *l = ctx;
    event_line_free(l->reader);
    if (o->failure != ONEID_OK) {
        exchange_fail_call(x, o->failure, o->failure_text);
    } else if (l->answer) {
        l->answer(l->ctx, x, o);
    } else {
        struct emit e = emit_begin(exchange_out(x));
        lines_emit_outcome(&e, o);
        emit_end(&e);
        exchange_send(x, 200, EXCHANGE_JSON);
    }
}

/* Pretty-printers put the first brace on a line of its own. */
static bool is_pretty(struct bytes text)
{
    return text.len > 1 && text.data[0] == '{' && (text.data[1] == '\n' || text.data[1] == '\r');
}

static void ingest(void *ctx, struct exchange *x)
{
    struct lines *l = ctx;
    l->reader = event_line_new();
    if (l->reader)
        batch_ingest(x, pull, done, l);
    else
        exchange_fail_call(x, ONEID_ERR_NOMEM, NULL);
}

static bool has_second_line(struct lines l)
{
    l.rest = skip_space(l.rest);
    (void)take_line(&l);
    return skip_space(l.rest).len > 0;
}

void lines_post(struct exchange *x, const char *fields, batch_done_cb answer, void *ctx)
{
    struct bytes body = exchange_body(x);
    if (body.len >= 3 && memcmp(body.data, "\xEF\xBB\xBF", 3) == 0)
        body = text_after(body, 3);
    struct bytes text = skip_space(body);
    if (text.len == 0 || text.data[0] == '[') {
        exchange_fail(
            x, 400, "invalid",
            CODED_AROUND(not_json_lines, (1), "expected one JSON object on each line, found %s"),
            text.len ? CODED(word_an_array, "an array")
                     : CODED(word_an_empty_body, "an empty body"));
        return;
    }
    struct lines *l = exchange_alloc(x, sizeof *l);
    *l = (struct lines){
        .rest = body, .is_one = is_pretty(text), .fields = fields, .answer = answer, .ctx = ctx};
    if (fields && has_second_line(*l))
        exchange_fail(x, 400, "invalid",
                      "fields: expected one event, found several lines; nothing was done");
    else if (exchange_source(x)->is_public)
        intake_await(x, ingest, l);
    else
        ingest(l, x);
}
