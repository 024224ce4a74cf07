/* The routes about one feed that reads SQL. They ask in the source's name, so the router refuses a
 * restricted one, and audits a confirmation. */
#include <base/coded.h>
#include <cluster/generation.h>
#include <health/feed_sql.h>
#include <status/status.h>

#include <jansson.h>

struct reading {
    struct exchange *x;
    uint32_t generation; /* of the cluster */
};

struct confirming {
    struct exchange *x;
    uint64_t rows;
};

/* NULL: the exchange has ended. A reload may take the feed away, so ask in each turn. */
static const struct cluster_feed *find_feed(struct exchange *x)
{
    const struct cluster_feed *feed =
        cluster_find_feed(status_config(x), exchange_param(x, "name"));
    if (feed && feed->database)
        return feed;
    exchange_fail(x, 404, "not_found",
                  CODED(no_such_sql_feed, "the cluster file has no such feed with a database"));
    return NULL;
}

static bool has_failed(struct exchange *x, const struct oneid_result *r)
{
    const enum oneid_code code = oneid_result_code(r);
    if (code != ONEID_OK)
        exchange_fail_call(x, code, oneid_result_text(r));
    return code != ONEID_OK;
}

static void ask(struct exchange *x, struct oneid_call *call, oneid_cb next, void *ctx)
{
    const enum oneid_code code = oneid_then(call, next, ctx);
    if (code != ONEID_OK)
        exchange_fail_call(x, code, oneid_error_text());
}

static void on_states(void *reading, const struct oneid_result *r)
{
    const struct reading *g = reading;
    struct exchange *x = g->x;
    const struct cluster_feed *feed = has_failed(x, r) ? NULL : find_feed(x);
    if (!feed)
        return;
    struct emit e = emit_begin(exchange_out(x));
    feed_sql_emit(&e, feed, oneid_result_bookmarks(r), g->generation, true);
    emit_end(&e);
    exchange_send(x, 200, EXCHANGE_JSON);
}

static void on_map(void *x, const struct oneid_result *r)
{
    if (has_failed(x, r))
        return;
    struct reading *g = exchange_alloc(x, sizeof *g);
    *g = (struct reading){x, generation_of_epoch(oneid_result_map(r)->epoch)};
    ask(x, oneid_bookmarks(exchange_client(x), NULL, 0), on_states, g);
}

void status_get_feed(struct exchange *x)
{
    ask(x, oneid_nodes(exchange_client(x), true, 0), on_map, x);
}

static void on_confirmed(void *ctx, const struct oneid_result *r)
{
    const struct confirming *c = ctx;
    struct exchange *x = c->x;
    if (has_failed(x, r))
        return;
    struct emit e = emit_begin(exchange_out(x));
    emit_unsigned(&e, "confirmed", c->rows);
    emit_end(&e);
    exchange_send(x, 200, EXCHANGE_JSON);
}

static void on_brakes(void *ctx, const struct oneid_result *r)
{
    struct confirming *c = ctx;
    const struct cluster_feed *feed = has_failed(c->x, r) ? NULL : find_feed(c->x);
    struct oneid_call *call = NULL;
    struct error err;
    if (!feed)
        return;
    if (feed_sql_confirm(exchange_client(c->x), oneid_result_bookmarks(r), feed->name,
                         exchange_param(c->x, "query"), c->rows, &call, &err) == ERR_OK)
        ask(c->x, call, on_confirmed, c);
    else
        exchange_fail(c->x, 409, "conflict", "%s", err.msg);
}

void status_confirm_feed(struct exchange *x)
{
    const struct bytes text = exchange_body(x);
    json_t *body = json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, NULL);
    const json_int_t rows =
        json_object_size(body) == 1 ? json_integer_value(json_object_get(body, "rows")) : 0;
    json_decref(body);
    if (rows <= 0) {
        exchange_fail(x, 400, "invalid",
                      CODED(confirm_needs_rows,
                            "the body must have only `rows`, the number that the brake holds"));
        return;
    }
    struct confirming *c = exchange_alloc(x, sizeof *c);
    *c = (struct confirming){x, (uint64_t)rows};
    ask(x, oneid_bookmarks(exchange_client(x), NULL, 0), on_brakes, c);
}
