/* The operations of 0.1. Each starts today's call, and then submits it or waits for it. */
#include "library_internal.h"

#include <base/clock.h>

#include <stdlib.h>

enum {
    WATCH_WAIT_MS = 5000,
    WATCH_ANSWER_MS = 2000, /* a deadline leaves the router this much beyond the wait */
    CHECK_MAY_FAIL = 1      /* requests in a row, once a check is running */
};

/* --- events --- */

static bool convert(struct oneid_client *c, const struct oneid_event *e, struct today_event *out)
{
    arena_reset(&c->event);
    const char *mistake = old_event_convert(e, &c->event, out);
    if (mistake)
        (void)old_refuse(c, ONEID_ERR_USAGE, mistake);
    return !mistake;
}

enum oneid_code oneid_submit_ingest(struct oneid_client *c, const struct oneid_event *e,
                                    uint32_t deadline_ms, oneid_cb cb, void *ctx)
{
    struct today_event event;
    if (!convert(c, e, &event))
        return ONEID_ERR_USAGE;
    return old_submit(c, today_ingest(old_to_submit(c, cb), &event, deadline_ms), cb, ctx);
}

struct oneid_result *oneid_ingest(struct oneid_client *c, const struct oneid_event *e)
{
    struct today_event event;
    if (!convert(c, e, &event))
        return old_result_refusal(ONEID_ERR_USAGE, c->text);
    return old_wait(c, today_ingest(old_to_wait(c), &event, 0));
}

struct batch_item {
    size_t *open; /* events of the batch without an answer */
    enum oneid_code code;
};

static void on_ingested(void *ctx, const struct oneid_result *result)
{
    struct batch_item *item = ctx;
    item->code = result->code;
    --*item->open;
}

size_t oneid_ingest_batch(struct oneid_client *c, const struct oneid_event *events, size_t n,
                          enum oneid_code *codes)
{
    size_t open = 0, ok = 0;
    struct batch_item *items = n && !c->is_in_callback ? calloc(n, sizeof *items) : NULL;
    enum oneid_code refusal = ONEID_OK;
    if (c->is_in_callback)
        refusal = old_refuse(c, ONEID_ERR_USAGE, "a blocking call inside a callback");
    else if (n && !items)
        refusal = old_refuse(c, ONEID_ERR_NOMEM, "out of memory");
    for (size_t i = 0; items && i < n; i++) {
        struct batch_item *item = &items[i];
        item->open = &open;
        while ((item->code = oneid_submit_ingest(c, &events[i], 0, on_ingested, item)) ==
               ONEID_ERR_BUSY)
            (void)oneid_poll(c, -1);
        open += item->code == ONEID_OK;
    }
    while (open > 0)
        (void)oneid_poll(c, -1);
    for (size_t i = 0; i < n; i++) {
        enum oneid_code code = items ? items[i].code : refusal;
        ok += code == ONEID_OK;
        if (codes)
            codes[i] = code;
    }
    free(items);
    return ok;
}

/* --- people --- */

enum oneid_code oneid_submit_resolve(struct oneid_client *c, const struct oneid_identity *id,
                                     uint32_t deadline_ms, oneid_cb cb, void *ctx)
{
    return old_submit(c, today_resolve(old_to_submit(c, cb), TODAY_IDS(id), deadline_ms), cb, ctx);
}

enum oneid_code oneid_submit_profile(struct oneid_client *c, const struct oneid_identity *id,
                                     uint64_t person, uint32_t deadline_ms, oneid_cb cb, void *ctx)
{
    return old_submit(
        c, today_get(old_to_submit(c, cb), TODAY_IDS(id), id ? 0 : person, deadline_ms), cb, ctx);
}

struct oneid_result *oneid_resolve(struct oneid_client *c, const struct oneid_identity *id)
{
    return old_wait(c, today_resolve(old_to_wait(c), TODAY_IDS(id), 0));
}

struct oneid_result *oneid_profile_of_identity(struct oneid_client *c,
                                               const struct oneid_identity *id)
{
    return old_wait(c, today_get(old_to_wait(c), TODAY_IDS(id), 0, 0));
}

struct oneid_result *oneid_profile_of_one_id(struct oneid_client *c, uint64_t person)
{
    return old_wait(c, today_get(old_to_wait(c), NULL, person, 0));
}

struct oneid_result *oneid_refused(struct oneid_client *c, const char *cursor, uint32_t limit)
{
    return old_wait(c, today_refused(old_to_wait(c), cursor, limit, 0));
}

/* --- segments --- */

enum oneid_code oneid_submit_count(struct oneid_client *c, const char *expr, uint32_t deadline_ms,
                                   oneid_cb cb, void *ctx)
{
    return old_submit(c, today_count(old_to_submit(c, cb), expr, deadline_ms), cb, ctx);
}

enum oneid_code oneid_submit_export(struct oneid_client *c, const char *expr,
                                    const char *const *fields, size_t n_fields, const char *cursor,
                                    uint32_t limit, uint32_t deadline_ms, oneid_cb cb, void *ctx)
{
    struct today_call *call =
        today_export(old_to_submit(c, cb), expr, fields, n_fields, cursor, limit, deadline_ms);
    return old_submit(c, call, cb, ctx);
}

struct oneid_result *oneid_count(struct oneid_client *c, const char *expr)
{
    return old_wait(c, today_count(old_to_wait(c), expr, 0));
}

struct oneid_result *oneid_explain(struct oneid_client *c, const char *expr)
{
    return old_wait(c, today_explain(old_to_wait(c), expr, 0));
}

struct oneid_result *oneid_list(struct oneid_client *c, const char *expr, const char *cursor,
                                uint32_t limit)
{
    return old_wait(c, today_list(old_to_wait(c), expr, cursor, limit, 0));
}

struct oneid_result *oneid_export(struct oneid_client *c, const char *expr,
                                  const char *const *fields, size_t n_fields, const char *cursor,
                                  uint32_t limit)
{
    return old_wait(c, today_export(old_to_wait(c), expr, fields, n_fields, cursor, limit, 0));
}

struct oneid_result *oneid_breakdown(struct oneid_client *c, const char *expr, const char *by)
{
    return old_wait(c, today_breakdown(old_to_wait(c), expr, by, NULL, 0));
}

struct oneid_result *oneid_breakdown_two(struct oneid_client *c, const char *expr, const char *by,
                                         const char *by2)
{
    return old_wait(c, today_breakdown(old_to_wait(c), expr, by, by2, 0));
}

struct oneid_result *oneid_overlap(struct oneid_client *c, const char *const *exprs, size_t n)
{
    return old_wait(c, today_overlap(old_to_wait(c), exprs, n, 0));
}

struct oneid_result *oneid_segment_define(struct oneid_client *c, const char *name,
                                          const char *expr)
{
    return old_wait(c, today_segment_define(old_to_wait(c), name, expr, 0));
}

struct oneid_result *oneid_segment_drop(struct oneid_client *c, const char *name)
{
    return old_wait(c, today_segment_drop(old_to_wait(c), name, 0));
}

struct oneid_result *oneid_segments(struct oneid_client *c, const char *name)
{
    return old_wait(c, today_segments(old_to_wait(c), name, 0));
}

struct oneid_result *oneid_refresh(struct oneid_client *c)
{
    return old_wait(c, today_refresh(old_to_wait(c), 0));
}

struct oneid_result *oneid_unwatch(struct oneid_client *c, const char *segment)
{
    return old_wait(c, today_unwatch(old_to_wait(c), segment, 0));
}

/* A short deadline grows to fit the wait; today it would shorten the wait. */
static struct today_call *watch(const struct oneid_client *c, struct today_client *on,
                                const char *segment, const char *from,
                                const struct oneid_watch_options *options)
{
    struct oneid_watch_options o = options ? *options : (struct oneid_watch_options){0};
    struct today_watch_options to = {.size = sizeof to,
                                     .limit = o.limit,
                                     .wait_ms = o.wait_ms ? o.wait_ms : WATCH_WAIT_MS,
                                     .no_wait = o.no_wait};
    uint32_t least_ms = (o.no_wait ? 0 : to.wait_ms) + WATCH_ANSWER_MS;
    uint32_t deadline_ms = o.deadline_ms ? o.deadline_ms : c->deadline_ms;
    return today_watch(on, segment, from, &to, deadline_ms > least_ms ? deadline_ms : least_ms);
}

enum oneid_code oneid_submit_watch(struct oneid_client *c, const char *segment, const char *from,
                                   const struct oneid_watch_options *options, oneid_cb cb,
                                   void *ctx)
{
    return old_submit(c, watch(c, old_to_submit(c, cb), segment, from, options), cb, ctx);
}

struct oneid_result *oneid_watch(struct oneid_client *c, const char *segment, const char *from,
                                 const struct oneid_watch_options *options)
{
    return old_wait(c, watch(c, old_to_wait(c), segment, from, options));
}

/* --- the cluster --- */

struct oneid_result *oneid_stats(struct oneid_client *c)
{
    return old_wait(c, today_stats(old_to_wait(c), 0));
}

struct oneid_result *oneid_status(struct oneid_client *c)
{
    return old_wait(c, today_status(old_to_wait(c), 0));
}

struct oneid_result *oneid_lead(struct oneid_client *c, uint16_t shard, uint16_t node)
{
    return old_wait(c, today_lead(old_to_wait(c), shard, node, 0));
}

struct oneid_result *oneid_nodes(struct oneid_client *c, bool known)
{
    return old_wait(c, today_nodes(old_to_wait(c), known, 0));
}

struct oneid_result *oneid_node_add(struct oneid_client *c, uint16_t node, const char *endpoint)
{
    return old_wait(c, today_node_add(old_to_wait(c), node, endpoint, 0));
}

struct oneid_result *oneid_node_drain(struct oneid_client *c, uint16_t node)
{
    return old_wait(c, today_node_drain(old_to_wait(c), node, 0));
}

struct oneid_result *oneid_node_remove(struct oneid_client *c, uint16_t node)
{
    return old_wait(c, today_node_remove(old_to_wait(c), node, 0));
}

struct oneid_result *oneid_node_replace(struct oneid_client *c, uint16_t node, uint16_t other,
                                        const char *endpoint)
{
    return old_wait(c, today_node_replace(old_to_wait(c), node, other, endpoint, 0));
}

struct oneid_result *oneid_node_cancel(struct oneid_client *c, uint32_t task)
{
    return old_wait(c, today_node_cancel(old_to_wait(c), task, 0));
}

/* A shard did not answer in time, perhaps during an election. */
static bool has_failed(const struct oneid_result *r)
{
    return r->code == ONEID_ERR_TIMEOUT || r->code == ONEID_ERR_UNAVAILABLE ||
           (r->code == ONEID_OK && r->partial && r->n_carrying == 0);
}

/* today_check pauses before each repeated request. */
struct oneid_result *oneid_check_watched(struct oneid_client *c, oneid_check_cb progress, void *ctx)
{
    msec_t began = clock_mono_ms();
    unsigned may_fail = 0;
    for (uint32_t elapsed_ms = 0;; elapsed_ms = (uint32_t)(clock_mono_ms() - began) + 1) {
        struct oneid_result *r = old_wait(c, today_check(old_to_wait(c), elapsed_ms, 0));
        if (!r || (has_failed(r) ? may_fail == 0 : r->n_carrying == 0))
            return r;
        may_fail = has_failed(r) ? may_fail - 1 : CHECK_MAY_FAIL;
        if (progress && !has_failed(r))
            progress(ctx, r);
        oneid_result_free(r);
    }
}

struct oneid_result *oneid_check(struct oneid_client *c)
{
    return oneid_check_watched(c, NULL, NULL);
}
