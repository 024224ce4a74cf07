#include "intake.h"

#include <ingest/sdk.h>
#include <oneid/admin.h>
#include <proto/grant.h>
#include <proto/source_check.h>
#include <base/coded.h>

#include <stdlib.h>
#include <sys/random.h>

enum {
    SCHEMA_FRESH_MS = 1000,
    /* An older schema serves after this wait. Without one, a request waits as long as for a write.
     */
    REFRESH_DEADLINE_MS = 500,
    FIRST_DEADLINE_MS = 5000,
    LOG_EVERY_MS = 1000
};

struct state {
    const struct gateway *gateway;
    struct mapping mapping; /* readers point here, and so follow a reload */
    struct arena mapping_arena;
    struct schema_version *schema; /* NULL: none has arrived yet */
    bool has_spare_coupons;        /* the event of coupons has its spare name */
    struct sdk_places *places;
    msec_t checked_ms;
    msec_t quiet_until_ms; /* for the log of refusals */
    bool is_restricted;    /* the gateway's key has lost the right to read the schema */
    bool is_stopped;
    /* Requests that wait for the schema, in order. While there are any, one call is in flight. */
    struct intake *first, *last;
};

static bool pull(void *ctx, struct batch_item *item)
{
    struct intake *in = ctx;
    struct bytes text;
    while (in->is_dry_run && sdk_batch_next(&in->batch, &text))
        (void)in->read(in, text);
    if (!sdk_batch_next(&in->batch, &text)) {
        in->has_garbage = sdk_reader_met_garbage(in->reader);
        sdk_reader_free(in->reader);
        in->reader = NULL;
        return false;
    }
    item->position = in->n_items++;
    item->event = in->read(in, text);
    item->token = sdk_reader_token(in->reader);
    item->is_mini_program = sdk_reader_is_mini_program(in->reader);
    item->reason = in->complaint.reason;
    item->column = in->complaint.column;
    return true;
}

/* SDKs do not show their answers to anybody.
 * @log events_refused: An SDK's request had calls that were refused for good. At most one line a
 * second is logged. Action: See `reason`, which is the first call's. */
static void log_refusal(struct exchange *x, const struct batch_outcome *outcome)
{
    struct state *s = exchange_module(x, &SDK_MODULE);
    msec_t now = loop_now(s->gateway->loop);
    if (outcome->n_refusals == 0 || now < s->quiet_until_ms)
        return;
    s->quiet_until_ms = now + LOG_EVERY_MS;
    log_event(s->gateway->log, LOG_LEVEL_WARN, "events_refused",
              "source=%s count=%zu code=%s reason=\"%s\"", exchange_source(x)->name,
              outcome->refused, outcome->refusals[0].code, outcome->refusals[0].reason);
}

static void on_done(void *ctx, struct exchange *x, const struct batch_outcome *outcome)
{
    struct intake *in = ctx;
    sdk_reader_free(in->reader);
    schema_version_drop(in->schema);
    log_refusal(x, outcome);
    if (outcome->failure != ONEID_OK)
        exchange_fail_call(x, outcome->failure, outcome->failure_text);
    else
        in->answer(in, outcome);
}

/* A public source's list names no namespaces. */
static bool omits_device(const struct exchange *x)
{
    return !exchange_source(x)->is_public &&
           !grant_may_write(exchange_limits(x)->grant, DATUM_ID, bytes_of_str("device"));
}

static void ingest(struct state *s, struct intake *in)
{
    struct error err;
    const struct cluster_source *source = exchange_source(in->exchange);
    if (source &&
        source_check_daily(source->daily, schema_version_schema(s->schema), &err) != ERR_OK) {
        exchange_fail(in->exchange, 403, "forbidden",
                      CODED_AROUND(source_blocked, (1), "the source is blocked: %s"), err.msg);
        return;
    }
    /* A look-up that hides identities would make a known person seem anonymous. */
    if (s->is_restricted && source && source->is_public) {
        exchange_fail(in->exchange, 503, "unavailable",
                      CODED(public_needs_unrestricted_gateway,
                            "a public source needs a gateway with an unrestricted key"));
        return;
    }
    if (in->ready) {
        in->ready(in->ctx, in->exchange);
        return;
    }
    in->reader = sdk_reader_new(
        &(struct sdk_rules){.schema = schema_version_schema(s->schema),
                            .mapping = &s->mapping,
                            .source = exchange_source(in->exchange)->name,
                            .received_ms = in->received_ms,
                            .is_strict = s->schema->config->is_strict,
                            .keeps_rest = !in->hears_refusals,
                            .keeps_anonymous = exchange_source(in->exchange)->is_public,
                            .omits_device = omits_device(in->exchange),
                            .is_scoped = grant_is_scoped(exchange_limits(in->exchange)->grant),
                            .places = s->places});
    if (!in->reader) {
        exchange_fail_call(in->exchange, ONEID_ERR_NOMEM, "out of memory");
        return;
    }
    sdk_reader_set_batch(in->reader, &in->batch);
    in->schema = schema_version_keep(s->schema);
    batch_ingest(in->exchange, pull, on_done, in);
}

/* `why` explains a missing schema. */
static void release_waiting(struct state *s, const char *why)
{
    struct intake *next = s->first;
    s->first = s->last = NULL;
    s->checked_ms = loop_now(s->gateway->loop);
    while (next) {
        struct intake *in = next;
        next = in->next;
        if (s->is_stopped)
            exchange_fail(in->exchange, 503, "unavailable",
                          CODED(gateway_stopping, "the gateway is stopping"));
        else if (s->schema)
            ingest(s, in);
        else
            exchange_fail(
                in->exchange, 503, "unavailable",
                CODED_AROUND(no_schema_from_cluster, (1), "no schema from the cluster: %s"), why);
    }
}

static void on_schema(void *ctx, const struct oneid_result *r)
{
    struct state *s = ctx;
    const struct oneid_schema *live = oneid_result_schema(r);
    struct schema_version *fresh = NULL;
    struct error err;
    const char *why = oneid_result_text(r);
    /* After a restore, a number may come again with another text. */
    bool is_new = live && (!s->schema || s->schema->number != live->version ||
                           !bytes_equal(schema_version_text(s->schema), bytes_of_str(live->text)));
    if (is_new && schema_version_open(live->version, bytes_of_str(live->text), &fresh, &err))
        why = err.msg;
    if (live)
        s->has_spare_coupons = live->built_in_events &&
                               strstr(live->built_in_events, BUILT_IN_NAMES[BUILT_IN_COUPON].spare);
    if (live || oneid_result_code(r) == ONEID_ERR_DENIED)
        s->is_restricted = !live;
    if (fresh) {
        schema_version_drop(s->schema);
        s->schema = fresh;
    }
    release_waiting(s, why);
}

void intake_start(struct exchange *x, struct intake *in)
{
    struct state *s = exchange_module(x, &SDK_MODULE);
    in->exchange = x;
    in->received_ms = clock_wall_ms();
    if (s->first) {
        s->last = s->last->next = in;
    } else if (s->schema && loop_now(s->gateway->loop) - s->checked_ms < SCHEMA_FRESH_MS) {
        ingest(s, in);
    } else {
        uint32_t deadline_ms = s->schema ? REFRESH_DEADLINE_MS : FIRST_DEADLINE_MS;
        s->first = s->last = in;
        if (oneid_then(oneid_schema_get(s->gateway->client, deadline_ms), on_schema, s) != ONEID_OK)
            release_waiting(s, oneid_error_text());
    }
}

void intake_await(struct exchange *x, void (*ready)(void *ctx, struct exchange *x), void *ctx)
{
    struct intake *in = exchange_alloc(x, sizeof *in);
    in->ready = ready;
    in->ctx = ctx;
    intake_start(x, in);
}

struct sdk_rules intake_rules(const struct exchange *x)
{
    const struct state *s = exchange_module(x, &SDK_MODULE);
    return (struct sdk_rules){.schema = s->schema ? schema_version_schema(s->schema) : NULL,
                              .mapping = &s->mapping};
}

const char *intake_coupon_event(const struct exchange *x)
{
    const struct state *s = exchange_module(x, &SDK_MODULE);
    const struct built_in_names *names = &BUILT_IN_NAMES[BUILT_IN_COUPON];
    return s->has_spare_coupons ? names->spare : names->usual;
}

int64_t intake_earliest_ms(const struct exchange *x)
{
    const struct state *s = exchange_module(x, &SDK_MODULE);
    return s->schema->config->earliest_ms;
}

/* False: out of memory, and the old mapping stays. */
static bool set_mapping(struct state *s, const struct mapping *mapping)
{
    struct arena arena = {0};
    struct mapping copy;
    if (!mapping_copy(mapping, &arena, &copy)) {
        arena_close(&arena);
        return false;
    }
    arena_close(&s->mapping_arena);
    s->mapping_arena = arena;
    s->mapping = copy;
    return true;
}

static enum error_code start(const struct gateway *g, void **state, struct error *err)
{
    uint64_t seed;
    if (getrandom(&seed, sizeof seed, 0) < 0)
        return error_set(err, ERR_IO,
                         CODED(no_random_numbers, "the system gives no random numbers"));
    struct state *s = calloc(1, sizeof *s);
    struct sdk_places *places = sdk_places_new(seed);
    if (!s || !places || !set_mapping(s, &g->config->mapping)) {
        sdk_places_free(places);
        free(s);
        return error_set(err, ERR_NOMEM, "mapping: out of memory");
    }
    s->gateway = g;
    s->places = places;
    *state = s;
    return ERR_OK;
}

static void reload(void *state, const struct cluster_config *config)
{
    (void)set_mapping(state, &config->mapping);
}

static void stop(void *state)
{
    ((struct state *)state)->is_stopped = true;
}

static void close_state(void *state)
{
    struct state *s = state;
    schema_version_drop(s->schema);
    arena_close(&s->mapping_arena);
    sdk_places_free(s->places);
    free(s);
}

const struct module SDK_MODULE = {
    .start = start, .reload = reload, .stop = stop, .close = close_state};
