/* GET /v1/audit. Each request has clients of its own, one for each router. */
#include "direct.h"

#include <formats/audit.h>
#include <formats/query.h>
#include <status/status.h>
#include <formats/codes.h>

enum { DEADLINE_MS = 5000, LIMIT_DEFAULT = 100 };

struct asked_router {
    uint16_t id;
    struct direct direct;
    struct oneid_result *result; /* NULL: none yet, or it could not be asked */
    struct error failure;        /* of asking */
};

struct audit_request {
    struct exchange *x;
    struct audit_filter filter;
    const char *cursor; /* NULL: the newest lines */
    struct asked_router *routers;
    size_t n;
};

static void close_routers(struct audit_request *a)
{
    for (size_t i = 0; i < a->n; i++) {
        direct_close(&a->routers[i].direct);
        oneid_result_free(a->routers[i].result);
    }
}

static void write_page(const struct audit_request *a)
{
    struct audit_part parts[CLUSTER_ROUTERS_MAX];
    size_t n = 0;
    struct emit e = emit_begin(exchange_out(a->x));
    emit_array(&e, "missing");
    for (const struct asked_router *r = a->routers; r < a->routers + a->n; r++) {
        const struct oneid_audit_lines *l = oneid_result_audit_lines(r->result);
        if (l) {
            parts[n++] = (struct audit_part){r->id, bytes_of(l->text.data, l->text.len), l->offset};
            continue;
        }
        emit_object(&e, NULL);
        emit_unsigned(&e, "router", r->id);
        codes_emit_string(&e, "reason", r->result ? oneid_result_text(r->result) : r->failure.msg);
        emit_end(&e);
    }
    emit_end(&e);
    audit_emit_page(&e, parts, n, &a->filter);
    emit_end(&e);
}

static void answer_if_done(void *ctx)
{
    struct audit_request *a = ctx;
    for (size_t i = 0; i < a->n; i++) {
        if (!a->routers[i].result && a->routers[i].failure.code == ERR_OK)
            return;
    }
    write_page(a);
    close_routers(a);
    exchange_send(a->x, 200, EXCHANGE_JSON);
}

static void on_gone(void *ctx)
{
    struct audit_request *a = ctx;
    close_routers(a);
    exchange_abort(a->x);
}

static void on_result(void *ctx, const struct oneid_result *result)
{
    struct asked_router *r = ctx;
    r->result = oneid_result_copy(result);
}

static void ask(struct audit_request *a, const struct cluster_router *router)
{
    uint64_t end = 0;
    if (a->cursor && audit_read_cursor(a->cursor, router->id, &end) && end == 0)
        return;
    struct asked_router *r = &a->routers[a->n++];
    *r = (struct asked_router){.id = router->id, .direct = {.polled = answer_if_done, .ctx = a}};
    if (direct_open(&r->direct, exchange_gateway(a->x), router, 1, &r->failure) != ERR_OK)
        return;
    struct oneid_client *c = oneid_relay(r->direct.client, exchange_relay(a->x));
    if (oneid_then(oneid_audit_lines(c, end, DEADLINE_MS), on_result, r) != ONEID_OK)
        (void)error_set(&r->failure, ERR_IO, "%s", oneid_error_text());
    direct_send(&r->direct);
}

static bool read_query(struct audit_request *a)
{
    struct query q = {.allowed = "limit, cursor", .arena = exchange_arena(a->x)};
    struct error err;
    const char *name;
    uint64_t end;
    for (size_t i = 0; (name = exchange_query_name(a->x, i)); i++) {
        const char *value = exchange_query(a->x, name);
        bool is_boolean = strcmp(value, "true") == 0 || strcmp(value, "false") == 0;
        if (strcmp(name, "contains") == 0)
            a->filter.contains = value;
        else if (strcmp(name, "reads") == 0 && is_boolean)
            a->filter.has_reads = *value == 't';
        else if (strcmp(name, "by_job") == 0 && is_boolean)
            a->filter.is_by_job = *value == 't';
        else if (query_take_text(&q, name, value, &err) != ERR_OK)
            return false;
    }
    a->filter.limit = q.limit ? q.limit : LIMIT_DEFAULT;
    a->cursor = q.cursor && *q.cursor ? q.cursor : NULL;
    return !a->cursor || audit_read_cursor(a->cursor, 0, &end);
}

void status_get_audit(struct exchange *x)
{
    const struct cluster_config *c = status_config(x);
    struct audit_request *a = exchange_alloc(x, sizeof *a);
    a->x = x;
    if (!read_query(a)) {
        exchange_fail(x, 400, "invalid",
                      "expected only limit (1 to %d), contains, reads and by_job (true or false), "
                      "and the cursor of the last answer",
                      QUERY_LIMIT_MAX);
        return;
    }
    a->routers = exchange_alloc(x, c->n_routers * sizeof *a->routers);
    for (size_t i = 0; i < c->n_routers; i++)
        ask(a, &c->routers[i]);
    exchange_on_gone(x, on_gone, a);
    answer_if_done(a);
}
