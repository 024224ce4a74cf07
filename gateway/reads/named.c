#include "named.h"

#include <formats/value.h>
#include <formats/value_names.h>
#include <http/mirror.h>

static void ask_next(struct ask *a);

static void fail(struct ask *a, enum oneid_code code, const char *text)
{
    oneid_result_free(a->held);
    exchange_fail_call(a->x, code, text);
}

static void on_page(void *ctx, const struct oneid_result *r)
{
    struct ask *a = ctx;
    if (value_names_take(a->names, r))
        ask_next(a);
    else
        fail(a, oneid_result_code(r), oneid_result_text(r));
}

static void ask_next(struct ask *a)
{
    const Oneid__V1__TableQuery *q = exchange_is_gone(a->x) ? NULL : value_names_next(a->names);
    if (!q) {
        struct oneid_result *r = a->held; /* `a` ends with the exchange */
        a->after_names(a, r);
        oneid_result_free(r);
        return;
    }
    struct oneid_call *call = tables_ask(exchange_client(a->x), NULL, q, 0);
    a->call = oneid_call_number(call);
    enum oneid_code code = oneid_then(call, on_page, a);
    if (code != ONEID_OK)
        fail(a, code, oneid_error_text());
}

/* The caller has been allowed the answer's fields, so it may have their labels. */
static void begin(struct ask *a, const struct oneid_result *r)
{
    const struct oneid_directory_entry *e =
        mirror_find(exchange_gateway(a->x)->mirror, ONEID_ENTRY_LABELS, "labels");
    a->held = oneid_result_copy(r);
    a->names =
        value_names_open(r, a->query.by.names, e ? bytes_of_str_of(e->value) : bytes_of(NULL, 0),
                         exchange_arena(a->x));
    ask_next(a);
}

void named_prepare(struct ask *a)
{
    if (!a->query.names)
        return;
    a->after_names = a->delay ? a->delay : ask_answer;
    a->delay = begin;
}
