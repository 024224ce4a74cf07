#include <restore/deep.h>

#include <base/alloc.h>
#include <offline/cross_check.h>
#include <restore/line.h>
#include <restore/order.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { FINDING_MAX = 400 };

struct checking {
    struct work *work;
    struct offline *offline;
    deep_finding_cb cb;
    void *ctx;
    struct arena arenas[CLUSTER_SHARDS_MAX];
    struct reply replies[CLUSTER_SHARDS_MAX];
};

static bool go_on(void *ctx, uint64_t rows)
{
    const struct checking *k = ctx;
    (void)rows;
    return !*k->work->is_stopped;
}

static enum error_code walk_shard(void *ctx, size_t i, struct error *err)
{
    struct checking *k = ctx;
    struct machine_walk walk = {go_on, k};
    (void)err;
    (void)machine_check(k->offline->shards[i].machine, &walk, &k->arenas[i], &k->replies[i]);
    k->work->done += store_disk_bytes(k->offline->shards[i].store);
    return ERR_OK;
}

static void tell_across(void *ctx, const struct cross_report *r)
{
    const struct checking *k = ctx;
    char text[FINDING_MAX];
    (void)snprintf(text, sizeof text, "%s: %016" PRIx64 ": %s", r->kind, r->profile, r->text);
    k->cb(k->ctx, text);
}

static void tell_shard(struct checking *k, shard_id shard, struct deep_result *out)
{
    const struct reply *walk = &k->replies[shard];
    char text[FINDING_MAX];
    struct reply stats;
    for (size_t i = 0; i < walk->n_counts + (walk->status != REPLY_OK); i++) {
        struct bytes what = i < walk->n_counts ? walk->counts[i].value : walk->text;
        (void)snprintf(text, sizeof text, "shard %u: %.*s", shard, (int)what.len,
                       what.len ? (const char *)what.data : "");
        k->cb(k->ctx, text);
    }
    offline_ask(k->offline, shard, &(struct command){.type = COMMAND_STATS}, &k->arenas[shard],
                &stats);
    out->people += stats.stats ? stats.stats->profiles : 0;
}

static enum error_code check_rows(struct checking *k, struct deep_result *out, struct error *err)
{
    work_begin_step(k->work, "checking the rows", 0);
    enum error_code rc = work_for_each(k->work, k->offline->n_shards, walk_shard, k, err);
    for (size_t i = 0; i < k->offline->n_shards; i++) {
        if (rc == ERR_OK)
            tell_shard(k, (shard_id)i, out);
        arena_close(&k->arenas[i]);
    }
    return rc == ERR_OK ? offline_cross_check(k->offline, false, tell_across, k, err) : rc;
}

static const struct archive_span *base_before(struct spans s, const struct archive_span *newest)
{
    const struct archive_span *before = NULL;
    for (const struct archive_span *p = s.list; p < newest; p++) {
        if (p->generation == newest->generation && !p->is_salvage && p->to_ms >= newest->to_ms)
            before = p;
    }
    return before;
}

static enum error_code replay_newest(struct work *w, struct spans s, struct replay **replay,
                                     struct deep_result *out, struct error *err)
{
    const struct archive_span *newest;
    if (choice_of_span(s, 0, true, &newest, NULL) != ERR_OK)
        return ERR_OK;
    const struct archive_span *before = base_before(s, newest);
    struct replay_order *order = zalloc_or_abort(sizeof *order);
    struct archive_base later = {0};
    enum error_code rc = order_base(w, before ? before : newest, order, err);
    order->name = "verify";
    out->generation = newest->generation;
    order->at_ms = out->at_ms = newest->to_ms;
    if (rc == ERR_OK && before) {
        rc = archive_get_base(w->archive, newest->generation, newest->base, &later, err);
        order->later = &later;
    }
    out->has_compared_copies = order->later != NULL;
    if (rc == ERR_OK)
        rc = replay_run(w, order, replay, err);
    archive_base_free(&later);
    free(order);
    return rc;
}

enum error_code deep_verify(struct work *w, int64_t chosen, deep_finding_cb cb, void *ctx,
                            struct deep_result *out, struct error *err)
{
    struct spans spans = {0};
    struct line line = {0};
    struct replay *replay = NULL;
    *out = (struct deep_result){0};
    enum error_code rc = archive_list(w->archive, &spans.list, &spans.n, err);
    if (rc == ERR_OK)
        rc = line_open(&line, spans, chosen, err);
    if (rc == ERR_OK)
        rc = replay_newest(
            w, chosen == LINES_MAIN ? line.spans : line_spans_of(line.spans, (uint32_t)chosen),
            &replay, out, err);
    if (replay) {
        struct checking *k = zalloc_or_abort(sizeof *k);
        k->work = w;
        k->offline = replay->offline;
        k->offline->now_ms = out->at_ms;
        k->cb = cb;
        k->ctx = ctx;
        rc = check_rows(k, out, err);
        free(k);
    }
    replay_free(replay);
    line_close(&line);
    return rc;
}
