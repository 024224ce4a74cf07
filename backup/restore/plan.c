#include <restore/plan.h>

#include <base/alloc.h>
#include <base/hash.h>
#include <proto/generated.h>

#include <stdlib.h>

void plan_close(struct plan *p)
{
    replay_free(p->replay);
    arena_close(&p->arena);
    free(p->spans.list);
}

/* Aborts like a buf when memory is out. */
static void *take(struct plan *p, size_t size)
{
    void *memory = arena_alloc(&p->arena, size);
    if (!memory)
        abort();
    return memory;
}

/* --- which entries --- */

static void order_base(struct replay_order *order, const struct archive_span *span, size_t n_shards)
{
    order->generation = span->generation;
    for (size_t i = 0; i < n_shards; i++)
        order->sources[i] = (struct replay_source){true, span->base, REPLAY_TO_THE_END};
}

/* Takes each shard from the base that has more of its log. A backup may be ahead of a survivor, and
 * has the shards that nothing survives of. */
static enum error_code order_further(struct work *w, const struct archive_span *span,
                                     struct replay_order *order, struct error *err)
{
    uint64_t ends[CLUSTER_SHARDS_MAX];
    enum error_code rc = replay_find_ends(w, span->generation, span->base, ends, err);
    for (size_t i = 0; rc == ERR_OK && i < w->config->n_shards; i++) {
        if (ends[i] > order->sources[i].until)
            order->sources[i] = (struct replay_source){true, span->base, ends[i]};
    }
    return rc;
}

/* All that the archive has of a generation, with ragged ends. */
static enum error_code order_everything(struct work *w, struct spans spans, uint32_t generation,
                                        struct replay_order *order, struct error *err)
{
    const struct archive_span *salvage = choice_newest(spans, generation, true),
                              *backup = choice_newest(spans, generation, false);
    if (!salvage) {
        order_base(order, backup, w->config->n_shards);
        return ERR_OK;
    }
    order->generation = generation;
    for (size_t i = 0; i < w->config->n_shards; i++)
        order->sources[i] = (struct replay_source){.is_wanted = true};
    enum error_code rc = order_further(w, salvage, order, err);
    return rc == ERR_OK && backup ? order_further(w, backup, order, err) : rc;
}

static void begin_message(struct plan *p, const struct work *w, const struct replay_order *order)
{
    Oneid__Restore__Plan *m = p->message = take(p, sizeof *m);
    oneid__restore__plan__init(m);
    m->archive = archive_id(w->archive);
    m->generation = order->generation;
    m->at = order->at_ms;
    m->n_shards = w->config->n_shards;
    m->shards = take(p, m->n_shards * sizeof(Oneid__Restore__Shard *));
    for (size_t i = 0; i < m->n_shards; i++) {
        m->shards[i] = take(p, sizeof *m->shards[i]);
        oneid__restore__shard__init(m->shards[i]);
        m->shards[i]->base_id = order->sources[i].base;
        m->shards[i]->index = p->replay->index[i];
        p->clocks_ms[i] = machine_clock(p->replay->offline->shards[i].machine);
    }
}

enum error_code plan_cut(struct plan *p, struct work *w, msec_t at_ms, bool is_rewind,
                         struct error *err)
{
    const struct archive_span *span, *newest;
    enum error_code rc = archive_list(w->archive, &p->spans.list, &p->spans.n, err);
    if (rc == ERR_OK)
        rc = choice_of_span(p->spans, at_ms, is_rewind, &span, err);
    if (rc != ERR_OK)
        return rc;
    if (choice_of_span(p->spans, 0, true, &newest, NULL) == ERR_OK)
        p->newest_ms = newest->to_ms;
    struct replay_order *order = zalloc_or_abort(sizeof *order);
    order->name = "cut";
    if (span->is_salvage) {
        p->salvage = span->base;
        rc = order_everything(w, p->spans, span->generation, order, err);
    } else {
        order_base(order, span, w->config->n_shards);
        order->at_ms = at_ms ? at_ms : span->to_ms;
    }
    if (rc == ERR_OK)
        rc = replay_run(w, order, &p->replay, err);
    if (rc == ERR_OK)
        begin_message(p, w, order);
    free(order);
    return rc;
}

msec_t plan_whole_until_ms(const struct plan *p)
{
    msec_t least = p->message->at ? p->message->at : INT64_MAX;
    for (size_t i = 0; !p->message->at && i < p->message->n_shards; i++)
        least = p->clocks_ms[i] < least ? p->clocks_ms[i] : least;
    return least;
}

/* --- later erases --- */

static bool counts_more(const struct plan *p, size_t shard, const struct archive_point *at)
{
    return at->erasures > machine_erasures(p->replay->offline->shards[shard].machine);
}

/* Most restores need no second replay, because no shard has counted an erasure since the cut. */
static enum error_code find_later_erasures(const struct plan *p, struct work *w, bool *is_found,
                                           struct error *err)
{
    uint32_t generation = p->message->generation;
    size_t n = p->message->n_shards;
    struct archive_base base = {0};
    struct archive_point *ends = zalloc_or_abort(n * sizeof *ends);
    enum error_code rc = archive_get_ends(w->archive, generation, n, ends, err);
    if (rc == ERR_OK)
        rc = archive_get_base(w->archive, generation,
                              choice_newest(p->spans, generation, false)->base, &base, err);
    *is_found = choice_newest(p->spans, generation, true) != NULL;
    for (size_t i = 0; rc == ERR_OK && i < n && i < base.n_shards; i++)
        *is_found |= counts_more(p, i, &ends[i]) || counts_more(p, i, &base.copies[i].at);
    archive_base_free(&base);
    free(ends);
    return rc;
}

static enum error_code collect_generation(const struct plan *p, struct work *w, uint32_t generation,
                                          struct erased *erased, struct error *err)
{
    struct replay_order *order = zalloc_or_abort(sizeof *order);
    struct replay *later = NULL;
    order->name = "later";
    enum error_code rc = order_everything(w, p->spans, generation, order, err);
    if (rc == ERR_OK)
        rc = replay_run(w, order, &later, err);
    if (rc == ERR_OK)
        rc = erased_collect(erased, later->offline, plan_whole_until_ms(p), err);
    replay_free(later);
    free(order);
    return rc == ERR_OK ? rc : error_wrap(err, "while looking for later erases");
}

static enum error_code collect_erases(const struct plan *p, struct work *w, struct erased *erased,
                                      struct error *err)
{
    uint32_t generation = p->message->generation;
    bool is_needed = false;
    enum error_code rc = p->salvage ? ERR_OK : find_later_erasures(p, w, &is_needed, err);
    if (rc == ERR_OK && !p->salvage && (is_needed || erased_has_people(erased)))
        rc = collect_generation(p, w, generation, erased, err);
    else if (rc == ERR_OK && p->salvage) /* it is the newest state itself */
        rc = erased_collect(erased, p->replay->offline, plan_whole_until_ms(p), err);
    for (size_t i = 0; rc == ERR_OK && i < p->spans.n; i++) {
        if (p->spans.list[i].generation <= generation)
            continue;
        generation = p->spans.list[i].generation;
        rc = collect_generation(p, w, generation, erased, err);
    }
    return rc;
}

/* --- the new cluster --- */

static ProtobufCBinaryData keep(struct plan *p, const struct buf *b)
{
    ProtobufCBinaryData copy = {.len = b->len, .data = take(p, b->len + 1)};
    if (b->len > 0)
        memcpy(copy.data, b->data, b->len);
    return copy;
}

static void end_message(struct plan *p)
{
    const struct offline *o = p->replay->offline;
    struct buf b = {0};
    cluster_map_encode(&p->map, &b);
    p->message->map = keep(p, &b);
    p->message->rules = machine_rules(o->shards[0].machine);
    for (size_t i = 0; i < o->n_shards; i++) {
        p->message->shards[i]->entries = keep(p, &o->shards[i].written);
        p->message->shards[i]->digest = machine_digest(o->shards[i].machine);
    }
    buf_reset(&b);
    generated_pack(&p->message->base, &b);
    p->digest = hash64(buf_bytes(&b));
    buf_free(&b);
}

enum error_code plan_finish(struct plan *p, struct work *w, struct refounding *r, msec_t now_ms,
                            struct error *err)
{
    cluster_map_restored(&p->map, w->config, choice_of_generation(p->spans, now_ms));
    r->map = &p->map;
    r->is_salvage = p->salvage != 0;
    p->replay->offline->now_ms = now_ms;
    enum error_code rc = collect_erases(p, w, r->erased, err);
    if (rc == ERR_OK)
        rc = offline_refound(p->replay->offline, r, err);
    if (rc == ERR_OK)
        end_message(p);
    return rc;
}

/* --- on another machine --- */

static enum error_code repeat_entries(void *ctx, size_t shard, struct error *err)
{
    struct plan *p = ctx;
    const Oneid__Restore__Shard *planned = p->message->shards[shard];
    struct offline *o = p->replay->offline;
    if (!o->shards[shard].machine)
        return ERR_OK;
    enum error_code rc = ERR_OK;
    struct reader r = reader_of(bytes_of_binary(planned->entries));
    while (rc == ERR_OK && r.ok && reader_left(&r) > 0)
        rc = offline_apply(o, (shard_id)shard, reader_bytes(&r), err);
    if (rc == ERR_OK && machine_digest(o->shards[shard].machine) != planned->digest)
        return error_set(err, ERR_MISMATCH,
                         "shard %zu does not come out as planned; use one release on all machines",
                         shard);
    return rc;
}

enum error_code plan_repeat(struct plan *p, struct work *w, const node_id *nodes, size_t n,
                            struct error *err)
{
    struct replay_order *order = zalloc_or_abort(sizeof *order);
    order->name = "cut";
    order->generation = p->message->generation;
    for (shard_id i = 0; i < p->map.n_shards; i++) {
        struct replay_source *source = &order->sources[i];
        source->base = p->message->shards[i]->base_id;
        source->until = p->message->shards[i]->index;
        for (size_t k = 0; k < n; k++)
            source->is_wanted |= cluster_map_holder(&p->map, i, nodes[k]) != NULL;
    }
    enum error_code rc = replay_run(w, order, &p->replay, err);
    free(order);
    return rc == ERR_OK ? work_for_each(w, p->map.n_shards, repeat_entries, p, err) : rc;
}
