/* The list of imports, and their undo (docs/reference/routes.md#undoing-an-import). The calls
 * carry the source's permissions, so routers deny an undo to a restricted source. */
#include "ask.h"

#include <client/undo.h>
#include <formats/imports.h>
#include <reads/reads.h>
#include <base/coded.h>

#include <string.h>

static void write_list(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    (void)a;
    imports_emit_list(e, oneid_result_imports(r));
}

void reads_imports(struct exchange *x)
{
    struct ask *a = ask_begin(x, "");
    if (a)
        ask_call(a, oneid_imports(exchange_client(x), 0, 0), write_list);
}

/* --- one import --- */

struct one_import {
    uint32_t id;
    struct imports_campaigns *campaigns; /* of a preview */
};

/* Its `ctx` is a struct one_import. NULL: ENDS the exchange. */
static struct ask *begin(struct exchange *x, const char *allowed)
{
    struct one_import *one = exchange_alloc(x, sizeof *one);
    one->campaigns = exchange_alloc(x, sizeof *one->campaigns);
    if (!imports_parse_id(bytes_of_str(exchange_param(x, "id")), &one->id)) {
        exchange_fail(
            x, 404, "not_found",
            CODED(import_id_unknown, "no such import: expected an id from GET /v1/imports"));
        return NULL;
    }
    struct ask *a = ask_begin(x, allowed);
    if (a)
        a->ctx = one;
    return a;
}

static uint32_t id_of(const struct ask *a)
{
    return ((const struct one_import *)a->ctx)->id;
}

static struct imports_campaigns *campaigns_in(const struct ask *a)
{
    return ((const struct one_import *)a->ctx)->campaigns;
}

static void write_import(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    (void)a;
    emit_object(e, NULL);
    imports_emit_one(e, "import", oneid_result_import(r));
    emit_bool(e, "partial", oneid_result_is_partial(r));
    emit_end(e);
}

static void show(struct ask *a)
{
    ask_call(a, oneid_undo_progress(exchange_client(a->x), id_of(a), 0), write_import);
}

void reads_import(struct exchange *x)
{
    struct ask *a = begin(x, "");
    if (a)
        show(a);
}

static void on_decided(struct ask *a, const struct oneid_result *r)
{
    (void)r;
    a->delay = NULL;
    show(a);
}

static void decide(struct ask *a, bool keeps_opt_outs)
{
    a->delay = on_decided;
    a->recover = NULL;
    ask_call(a, undo_decide(exchange_client(a->x), id_of(a), keeps_opt_outs), NULL);
}

static void on_tried(struct ask *a, const struct oneid_result *r)
{
    const char *cursor = oneid_result_cursor(r);
    if (oneid_result_undo_preview(r)->lost_withdrawals > 0)
        exchange_fail(
            a->x, 409, "conflict",
            CODED(undo_needs_choice,
                  "nothing was undone: people would lose an opt-out. Add opt_outs=keep if "
                  "the import's opt-outs are true, or opt_outs=remove if they are wrong"));
    else if (cursor[0] == '\0')
        decide(a, false);
    else
        ask_call(a, oneid_undo_preview(exchange_client(a->x), id_of(a), cursor, 0), NULL);
}

/* A repeated request changes no decision. */
static bool go_on_if_decided(struct ask *a, enum oneid_code code)
{
    if (code == ONEID_ERR_UNDONE)
        decide(a, false);
    return code == ONEID_ERR_UNDONE;
}

void reads_undo(struct exchange *x)
{
    struct ask *a = begin(x, "opt_outs");
    if (!a)
        return;
    const char *choice = a->query.opt_outs;
    if (!choice) {
        a->delay = on_tried;
        a->recover = go_on_if_decided;
        ask_call(a, oneid_undo_preview(exchange_client(x), id_of(a), NULL, 0), NULL);
    } else if (strcmp(choice, "keep") == 0 || strcmp(choice, "remove") == 0) {
        decide(a, strcmp(choice, "keep") == 0);
    } else {
        exchange_fail(x, 400, "invalid", "opt_outs: expected keep or remove");
    }
}

/* --- the preview. Each call takes about a second and makes a line, so no proxy gives up. --- */

static bool end_with_error(struct ask *a, enum oneid_code code)
{
    if (code == ONEID_ERR_UNDONE)
        exchange_write_error(a->x, "undone",
                             CODED(import_undone_meanwhile, "the import was undone meanwhile"));
    else if (code == ONEID_ERR_TOO_OLD)
        exchange_write_error(a->x, "too_old",
                             CODED(import_closed_meanwhile, "the import was closed meanwhile"));
    else
        exchange_write_error(a->x, code == ONEID_ERR_DENIED ? "forbidden" : "unavailable",
                             oneid_code_text(code));
    exchange_end(a->x);
    return true;
}

static void write_line(const struct ask *a, const struct oneid_undo_preview *p, bool is_last)
{
    struct emit e = emit_begin(exchange_out(a->x));
    if (is_last) {
        imports_emit_preview(&e, "preview", p, campaigns_in(a));
    } else {
        emit_object(&e, "progress");
        emit_unsigned(&e, "people", p->people);
        emit_end(&e);
    }
    emit_end(&e);
}

static void on_page(struct ask *a, const struct oneid_result *r)
{
    const char *cursor = oneid_result_cursor(r);
    if (!a->recover) {
        a->recover = end_with_error;
        exchange_add_header(a->x, "X-Accel-Buffering", "no");
        exchange_stream(a->x, 200, "application/x-ndjson");
    }
    write_line(a, oneid_result_undo_preview(r), cursor[0] == '\0');
    if (cursor[0] == '\0' || exchange_is_gone(a->x)) {
        exchange_end(a->x);
        return;
    }
    exchange_flush(a->x, NULL, NULL);
    ask_call(a, oneid_undo_preview(exchange_client(a->x), id_of(a), cursor, 0), NULL);
}

static void on_campaigns(struct ask *a, const struct oneid_result *r)
{
    if (r)
        imports_take_campaigns(r, campaigns_in(a));
    a->recover = NULL;
    a->delay = on_page;
    ask_call(a, oneid_undo_preview(exchange_client(a->x), id_of(a), NULL, 0), NULL);
}

static bool go_on_without_campaigns(struct ask *a, enum oneid_code code)
{
    if (code == ONEID_ERR_CANCELLED)
        return false;
    on_campaigns(a, NULL);
    return true;
}

void reads_undo_preview(struct exchange *x)
{
    struct ask *a = begin(x, "");
    if (!a)
        return;
    a->delay = on_campaigns;
    a->recover = go_on_without_campaigns;
    ask_call(a, imports_ask_campaigns(exchange_client(x)), NULL);
}
