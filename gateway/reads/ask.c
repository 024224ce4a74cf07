#include "ask.h"

#include <begin/begin.h>
#include <client/versions.h>
#include <cluster/terms.h>
#include <formats/segments.h>
#include <push/stored.h>
#include <http/allowance.h>
#include <oneid/report.h>
#include <proto/versions.h>
#include <segment/report_cells.h>

enum { ANSWER_GUESS = 2048 }; /* bytes; most answers need no second allocation */

static enum error_code take_parameters(struct exchange *x, struct query *q, struct error *err)
{
    const char *name;
    for (size_t i = 0; (name = exchange_query_name(x, i)) != NULL; i++) {
        const char *text = exchange_query(x, name);
        enum error_code rc = query_take_text(q, name, text ? text : "", err);
        if (rc != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

struct ask *ask_begin_with_url(struct exchange *x, const char *allowed)
{
    struct error err;
    struct ask *a = exchange_alloc(x, sizeof *a);
    a->x = x;
    a->query.allowed = allowed;
    a->query.arena = exchange_arena(x);
    if (take_parameters(x, &a->query, &err) == ERR_OK)
        return a;
    exchange_fail_input(x, &err);
    return NULL;
}

struct ask *ask_begin(struct exchange *x, const char *allowed)
{
    struct error err;
    struct ask *a = ask_begin_with_url(x, allowed);
    if (!a || query_take_json(&a->query, exchange_body(x), &err) == ERR_OK)
        return a;
    exchange_fail_input(x, &err);
    return NULL;
}

bool ask_require(const struct ask *a, const char *name, const char *value)
{
    if (value && *value)
        return true;
    exchange_fail(a->x, 400, "invalid", "%s: missing", name);
    return false;
}

struct oneid_client *ask_versioned(const struct ask *a)
{
    return client_expect(exchange_client(a->x), a->query.version);
}

bool ask_has_version(const struct ask *a, uint64_t stored)
{
    struct error err;
    if (version_compare(a->query.version, stored, &err) == ERR_OK)
        return true;
    exchange_fail(a->x, 409, "conflict", "%s", err.msg);
    return false;
}

void ask_answer(struct ask *a, const struct oneid_result *r)
{
    struct buf text = {0};
    struct emit e;
    (void)buf_reserve(&text, ANSWER_GUESS);
    emit_init_buf(&e, &text);
    a->write(&e, r, a);
    exchange_write(a->x, buf_bytes(&text));
    buf_free(&text);
    exchange_send(a->x, 200, EXCHANGE_JSON);
}

/* Of a report or a breakdown. The counts of saved segments are groups too, but have no `by`. */
static size_t count_small_groups(const struct ask *a, const struct oneid_result *r)
{
    const struct oneid_groups *all = a->query.by.n > 0 ? oneid_result_groups(r) : NULL;
    size_t n = oneid_result_small_groups(r);
    for (size_t i = 0; all && i < all->n_groups; i++)
        n += all->groups[i]->members > 0 && all->groups[i]->members < REPORT_ANONYMOUS_MEMBERS;
    return n;
}

static void on_result(void *ctx, const struct oneid_result *r)
{
    struct ask *a = ctx;
    if (!a->has_free_groups && !allowance_note_groups(a->x, count_small_groups(a, r)))
        return;
    allowance_note_result(a->x, r);
    if (oneid_result_code(r) == ONEID_OK)
        (a->delay ? a->delay : ask_answer)(a, r);
    else if (!a->recover || !a->recover(a, oneid_result_code(r)))
        exchange_fail_call(a->x, oneid_result_code(r), oneid_result_text(r));
}

static void on_gone(void *ctx)
{
    const struct ask *a = ctx;
    (void)oneid_cancel(exchange_gateway(a->x)->client, a->call);
}

void ask_call(struct ask *a, struct oneid_call *call, ask_write_cb write)
{
    a->write = write;
    a->call = oneid_call_number(call);
    enum oneid_code code = oneid_then(call, on_result, a);
    if (code == ONEID_OK)
        exchange_on_gone(a->x, on_gone, a);
    else
        exchange_fail_call(a->x, code, oneid_error_text());
}

void ask_write_change(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    (void)a;
    segments_emit_change(e, r);
}

void ask_answer_held(void *ctx)
{
    struct ask *a = ctx;
    struct oneid_result *result = a->held; /* `a` ends with the exchange */
    ask_answer(a, result);
    oneid_result_free(result);
}

/* A webhook that has not begun reports that itself. */
void ask_begin_webhooks(struct ask *a, const struct oneid_result *r)
{
    const struct gateway *g = exchange_gateway(a->x);
    const struct cluster_config *c = stored_join_file(g, exchange_arena(a->x));
    struct begin *b = exchange_alloc(a->x, sizeof *b);
    *b = (struct begin){.client = g->client,
                        .list = c->webhooks,
                        .n = c->n_webhooks,
                        .segment = exchange_param(a->x, "name"),
                        .done = ask_answer_held,
                        .ctx = a};
    a->held = oneid_result_copy(r);
    begin_then(b);
}

void ask_add_notes(const struct ask *a, const struct oneid_result *r)
{
    for (size_t i = 0; oneid_result_note(r, i); i++)
        exchange_add_header(a->x, "Oneid-Note", oneid_result_note(r, i));
}

const struct oneid_relay *ask_unscoped(const struct ask *a)
{
    struct exchange *x = a->x;
    struct oneid_relay *relay = exchange_alloc(x, sizeof *relay);
    *relay = *exchange_relay(x);
    const char *lines = relay->permissions ? relay->permissions : "";
    char *kept = exchange_alloc(x, strlen(lines) + 1);
    struct bytes key, value;
    for (const char *line = lines; terms_next(&lines, &key, &value); line = lines) {
        if (!bytes_equal(key, bytes_of_str("scope")))
            (void)strncat(kept, line, (size_t)(lines - line));
    }
    relay->permissions = kept;
    return relay;
}
