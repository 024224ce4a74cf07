/* POST /v1/events?fields=…: one event, and then its person and its record
 * (docs/reference/checkout.md). */
#include "ask.h"

#include <client/checkout.h>
#include <formats/history.h>
#include <formats/sidebar.h>
#include <http/allowance.h>
#include <ingest/lines.h>
#include <mask/mask.h>
#include <proto/sidebar.h>
#include <reads/reads.h>

enum { READ_DEADLINE_MS = 2000 }; /* a till must not wait long to hear that the order counts */

static void emit_read(struct emit *e, const struct ask *a, const struct oneid_sidebar *read)
{
    struct oneid_sidebar s = mask_sidebar(mask_of(a->x), read);
    const struct oneid_sidebar_history *last =
        s.n_histories > 0 ? s.histories[s.n_histories - 1] : NULL;
    bool is_record = last && last->event && strcmp(last->event, SIDEBAR_RECORD) == 0;
    s.n_histories -= is_record;
    emit_object(e, "profile");
    sidebar_emit(e, &s, &a->query.fields, NULL);
    emit_end(e);
    if (is_record && last->page->n_items > 0)
        history_emit_item(e, "record", last->page->items[0], NULL);
}

static void emit_failure(struct emit *e, const struct names *fields, const char *why)
{
    emit_array(e, "failed_fields");
    for (size_t i = 0; i == 0 || i < fields->n; i++) {
        emit_object(e, NULL);
        emit_string(e, "field", fields->n > 0 ? fields->names[i] : "one_id");
        emit_string(e, "reason", why);
        emit_end(e);
    }
    emit_end(e);
}

/* `a->ctx` is the batch's outcome. `why` explains a `read` that is NULL. */
static void answer(const struct ask *a, const struct oneid_sidebar *read, const char *why)
{
    struct emit e = emit_begin(exchange_out(a->x));
    lines_emit_outcome(&e, a->ctx);
    if (read)
        emit_read(&e, a, read);
    else
        emit_failure(&e, &a->query.fields, why);
    emit_end(&e);
    exchange_send(a->x, 200, EXCHANGE_JSON);
}

static void on_read(void *ctx, const struct oneid_result *r)
{
    answer(ctx, oneid_result_sidebar(r), oneid_result_text(r));
}

static void on_ingested(void *ctx, struct exchange *x, const struct batch_outcome *o)
{
    struct ask *a = ctx;
    a->ctx = o;
    if (!o->result) {
        answer(a, NULL, "the event cannot be read, so it names no person");
    } else if (oneid_result_code(o->result) == ONEID_ERR_SYNTAX) {
        exchange_fail(x, 400, "invalid", "%s", oneid_result_text(o->result));
    } else {
        const struct names *fields = &a->query.fields;
        exchange_charge(x, 1);
        struct oneid_call *call = client_read_after_ingest(
            exchange_client(x), o->result, fields->names, fields->n, READ_DEADLINE_MS);
        if (oneid_then(call, on_read, a) != ONEID_OK)
            answer(a, NULL, oneid_error_text());
    }
}

static void check_out(struct exchange *x)
{
    struct ask *a = ask_begin_with_url(x, "fields");
    if (a)
        lines_post(x, exchange_query(x, "fields"), on_ingested, a);
}

void reads_checkout(struct exchange *x)
{
    if (bytes_of_str(exchange_query(x, "fields")).len == 0)
        lines_post(x, NULL, NULL, NULL);
    else if (!(exchange_source(x)->rights & SOURCE_READ))
        exchange_fail(x, 403, "forbidden", "fields: this needs the right read; nothing was done");
    else if (allowance_limits_people(x)) /* its refusal would hide that the event has counted */
        exchange_fail(x, 403, "forbidden",
                      "fields: not with a daily allowance of people; send the event without "
                      "fields, and then read the profile");
    else
        mask_then(x, check_out);
}
