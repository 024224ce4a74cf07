#include <restore/plan.h>

#include <base/alloc.h>
#include <base/arena_must.h>
#include <base/hash.h>
#include <cluster/generation.h>
#include <proto/generated.h>
#include <restore/layout.h>
#include <restore/order.h>
#include <restore/rehearsal.h>
#include <restore/reshard.h>

#include <inttypes.h>
#include <stdlib.h>

void plan_close(struct plan *p)
{
    replay_free(p->replay);
    arena_close(&p->arena);
    line_close(&p->line);
}

/* --- which entries --- */

static void begin_message(struct plan *p, const struct work *w, const struct replay_order *order)
{
    Oneid__Restore__Plan *m = p->message = arena_must(&p->arena, sizeof *m);
    oneid__restore__plan__init(m);
    m->archive = archive_id(w->archive);
    m->generation = order->generation;
    m->chosen = (uint64_t)(p->line.chosen + 1);
    m->at = order->at_ms;
    m->whole_until = m->at ? m->at : INT64_MAX;
    m->n_shards = p->replay->slots.n_shards;
    m->shards = arena_must(&p->arena, m->n_shards * sizeof(Oneid__Restore__Shard *));
    for (size_t i = 0; i < m->n_shards; i++) {
        m->shards[i] = arena_must(&p->arena, sizeof *m->shards[i]);
        oneid__restore__shard__init(m->shards[i]);
        m->shards[i]->base_id = order->sources[i].base;
        m->shards[i]->index = p->replay->index[i];
        m->shards[i]->steps_up = p->replay->steps_up[i];
        const struct machine *state = p->replay->offline->shards[i].machine;
        if (machine_rules(state) > m->archived_rules)
            m->archived_rules = machine_rules(state);
        p->clocks_ms[i] = machine_clock(state);
        if (!m->at && p->clocks_ms[i] < m->whole_until)
            m->whole_until = p->clocks_ms[i];
    }
}

enum error_code plan_read_line(struct plan *p, const struct work *w, int64_t chosen,
                               struct error *err)
{
    struct spans all = {0};
    enum error_code rc = archive_list(w->archive, &all.list, &all.n, err);
    return rc == ERR_OK ? line_open(&p->line, all, chosen, err) : rc;
}

/* The newest base knows best where production runs. */
static enum error_code check_rehearsal(const struct plan *p, const struct work *w,
                                       struct error *err)
{
    const struct archive_span *newest;
    struct archive_base base = {0};
    struct cluster_map *map = alloc_or_abort(sizeof *map);
    enum error_code rc = choice_of_span(p->line.spans, 0, false, &newest, err);
    if (rc == ERR_OK)
        rc = archive_get_base(w->archive, newest->generation, newest->base, &base, err);
    if (rc == ERR_OK)
        rc = cluster_map_decode(buf_bytes(&base.map), map, err);
    if (rc == ERR_OK)
        rc = rehearsal_check_map(w->config, map, err);
    archive_base_free(&base);
    free(map);
    return rc == ERR_OK ? rehearsal_check_silence(w->config, err) : rc;
}

enum error_code plan_cut(struct plan *p, struct work *w, const struct plan_order *wish,
                         struct error *err)
{
    const struct archive_span *span, *newest;
    p->is_made = true;
    p->order = *wish;
    enum error_code rc = plan_read_line(p, w, wish->generation, err);
    if (rc == ERR_OK)
        rc = line_choose(&p->line, wish->at_ms, wish->is_rewind, &span, err);
    if (rc != ERR_OK)
        return rc;
    p->order.is_rehearsal |= generation_is_rehearsal(span->generation);
    if (p->order.is_rehearsal && check_rehearsal(p, w, err) != ERR_OK)
        return err->code;
    if (choice_of_span(p->line.spans, 0, true, &newest, NULL) == ERR_OK)
        p->newest_ms = newest->to_ms;
    struct replay_order *order = zalloc_or_abort(sizeof *order);
    order->name = "cut";
    if (span->is_salvage) {
        p->salvage = span->base;
        rc = order_everything(w, p->line.spans, span->generation, order, err);
    } else {
        rc = order_base(w, span, order, err);
        order->at_ms = wish->at_ms ? wish->at_ms : span->to_ms;
    }
    if (rc == ERR_OK && !wish->is_resharded)
        rc = layout_check(&order->layout, w->config, err);
    if (rc == ERR_OK)
        rc = replay_run(w, order, &p->replay, err);
    if (rc == ERR_OK)
        begin_message(p, w, order);
    free(order);
    return rc;
}

/* --- later erases and withdrawals --- */

static one_id *keep_people(struct plan *p, const struct erased *erased, size_t *n)
{
    *n = erased_count(erased);
    one_id *people = arena_must(&p->arena, (*n + 1) * sizeof *people);
    for (size_t i = 0; i < *n; i++)
        people[i] = erased_person(erased, i);
    return people;
}

static bool is_among(const one_id *people, size_t n, one_id person)
{
    for (size_t i = 0; i < n; i++) {
        if (people[i] == person)
            return true;
    }
    return false;
}

/* Fills the most that each shard has counted in a generation's backups. */
static enum error_code count_erasures(struct work *w, struct spans spans, uint32_t generation,
                                      uint64_t *counts, struct error *err)
{
    size_t n = CLUSTER_SHARDS_MAX;
    struct archive_base base = {0};
    struct archive_point *ends = zalloc_or_abort(n * sizeof *ends);
    enum error_code rc = archive_get_ends(w->archive, generation, n, ends, err);
    if (rc == ERR_OK)
        rc = archive_get_base(w->archive, generation, choice_newest(spans, generation, false)->base,
                              &base, err);
    for (size_t i = 0; i < n; i++) {
        uint64_t copied = rc == ERR_OK && i < base.n_shards ? base.copies[i].at.erasures : 0;
        counts[i] = copied > ends[i].erasures ? copied : ends[i].erasures;
    }
    archive_base_free(&base);
    free(ends);
    return rc;
}

static enum error_code find_edge(struct work *w, struct spans spans, Oneid__Restore__Edge *out,
                                 struct error *err)
{
    const struct archive_span *newest;
    uint64_t counts[CLUSTER_SHARDS_MAX];
    oneid__restore__edge__init(out);
    enum error_code rc = choice_of_span(spans, 0, false, &newest, err);
    if (rc != ERR_OK)
        return rc;
    out->generation = newest->generation;
    if (newest->is_salvage) {
        out->salvage = newest->base;
        return ERR_OK;
    }
    rc = count_erasures(w, spans, newest->generation, counts, err);
    for (size_t i = 0; i < CLUSTER_SHARDS_MAX; i++)
        out->erasures += counts[i];
    return rc;
}

static enum error_code find_later_erasures(const struct plan *p, struct work *w, bool *is_found,
                                           struct error *err)
{
    uint32_t generation = p->message->generation;
    uint64_t counts[CLUSTER_SHARDS_MAX];
    enum error_code rc = count_erasures(w, p->line.spans, generation, counts, err);
    *is_found = choice_newest(p->line.spans, generation, true) != NULL;
    for (size_t i = 0; i < CLUSTER_SHARDS_MAX; i++) {
        bool is_in_cut = i < p->message->n_shards;
        *is_found |=
            counts[i] > (is_in_cut ? machine_erasures(p->replay->offline->shards[i].machine) : 0);
    }
    return rc;
}

/* `until`: the span whose end is the last time that counts; NULL: all of the generation does.
 * `erased` may be NULL. */
static enum error_code collect_state(const struct plan *p, struct work *w, uint32_t generation,
                                     const struct archive_span *until, struct erased *erased,
                                     struct error *err)
{
    struct replay_order *order = zalloc_or_abort(sizeof *order);
    struct replay *later = NULL;
    order->name = "later";
    order->at_ms = until ? until->to_ms : 0;
    enum error_code rc = until ? order_base(w, until, order, err)
                               : order_everything(w, p->line.all, generation, order, err);
    if (rc == ERR_OK)
        rc = replay_run(w, order, &later, err);
    if (rc == ERR_OK && erased)
        rc = erased_collect(erased, later->offline, p->message->whole_until, err);
    if (rc == ERR_OK && p->withdrawals)
        rc = withdrawals_collect(p->withdrawals, later->offline, err);
    replay_free(later);
    free(order);
    return rc == ERR_OK || !erased ? rc : error_wrap(err, "while looking for later erases");
}

static enum error_code collect_generation(const struct plan *p, struct work *w, uint32_t generation,
                                          struct erased *erased, struct error *err)
{
    const struct archive_span *until = NULL;
    if (lines_get(p->line.generations, generation)->until_ms != LINES_NO_END &&
        choice_of_span(line_spans_of(p->line.spans, generation), 0, true, &until, NULL) != ERR_OK)
        return ERR_OK; /* the archive has nothing of it from before its rival */
    return collect_state(p, w, generation, until, erased, err);
}

static msec_t end_of(struct spans spans)
{
    const struct archive_span *newest;
    return choice_of_span(spans, 0, false, &newest, NULL) == ERR_OK ? choice_end_of(newest) : 0;
}

/* Damage after the cut may be the reason for an earlier time, so it does not stop the restore. */
static enum error_code collect_only_withdrawals(struct plan *p, struct work *w, struct error *err)
{
    const Oneid__Restore__Plan *m = p->message;
    struct error why;
    if (end_of(line_spans_of(p->line.spans, m->generation)) <= m->at ||
        collect_generation(p, w, m->generation, NULL, &why) == ERR_OK)
        return ERR_OK;
    m->withdrawals->error = binary_of_bytes(arena_copy(&p->arena, bytes_of_str(why.msg)));
    return work_go_on(w, err);
}

static enum error_code collect_own(struct plan *p, struct work *w, struct erased *erased,
                                   struct error *err)
{
    bool is_needed;
    if (p->salvage) /* it is the newest state itself */
        return erased_collect(erased, p->replay->offline, p->message->whole_until, err);
    enum error_code rc = find_later_erasures(p, w, &is_needed, err);
    if (rc != ERR_OK)
        return rc;
    if (is_needed || erased_count(erased) > 0)
        return collect_generation(p, w, p->message->generation, erased, err);
    return collect_only_withdrawals(p, w, err);
}

static enum error_code collect_later(struct plan *p, struct work *w, struct erased *erased,
                                     struct error *err)
{
    struct lines l = p->line.generations;
    enum error_code rc = collect_own(p, w, erased, err);
    for (const struct line_generation *g = l.list; rc == ERR_OK && g < l.list + l.n; g++) {
        if (g->place == LINE_ON && g->generation > p->message->generation)
            rc = collect_generation(p, w, g->generation, erased, err);
    }
    return rc;
}

enum error_code plan_look_elsewhere(struct plan *p, struct work *w, struct erased *elsewhere,
                                    struct error *err)
{
    struct lines l = p->line.generations;
    for (const struct line_generation *g = l.list; g < l.list + l.n; g++) {
        if ((g->place == LINE_ON && g->until_ms == LINES_NO_END) ||
            g->last_ms <= p->message->whole_until)
            continue;
        enum error_code rc = collect_state(p, w, g->generation, NULL, elsewhere, err);
        if (rc == ERR_CANCELLED)
            return rc;
        p->is_elsewhere_unread |= rc != ERR_OK;
    }
    p->message->elsewhere = keep_people(p, elsewhere, &p->message->n_elsewhere);
    return ERR_OK;
}

/* If the line has erased the person too, the archive shows that up to its newest time. */
bool plan_owns_erase(const struct plan *p, one_id person, uint32_t generation, msec_t at_ms)
{
    const struct archive_span *newest;
    if (generation != 0)
        return line_has_erase(&p->line, generation, at_ms);
    return !is_among(p->message->elsewhere, p->message->n_elsewhere, person) ||
           choice_of_span(p->line.spans, 0, false, &newest, NULL) != ERR_OK ||
           at_ms > choice_end_of(newest);
}

/* --- the new cluster --- */

static ProtobufCBinaryData keep(struct plan *p, const struct buf *b)
{
    ProtobufCBinaryData copy = {.len = b->len, .data = arena_must(&p->arena, b->len + 1)};
    if (b->len > 0)
        memcpy(copy.data, b->data, b->len);
    return copy;
}

static ProtobufCBinaryData keep_map(struct plan *p)
{
    struct buf b = {0};
    cluster_map_encode(&p->map, &b);
    ProtobufCBinaryData kept = keep(p, &b);
    buf_free(&b);
    return kept;
}

static void note_entries(struct plan *p)
{
    const struct offline *o = p->replay->offline;
    p->message->rules = machine_rules(o->shards[0].machine);
    for (size_t i = 0; i < o->n_shards; i++) {
        p->message->shards[i]->entries = keep(p, &o->shards[i].written);
        p->message->shards[i]->digest = machine_digest(o->shards[i].machine);
    }
}

static void note_withdrawals(struct plan *p)
{
    Oneid__Restore__Withdrawals *m = p->message->withdrawals;
    struct buf list = {0};
    m->count = withdrawals_put(p->withdrawals, &list);
    m->list = keep(p, &list);
    buf_reset(&list);
    m->post_count = withdrawals_put_posts(p->withdrawals, &list);
    m->posts = keep(p, &list);
    m->left_out = keep(p, withdrawals_left_out(p->withdrawals));
    m->until = p->salvage || m->error.len > 0 ? p->message->whole_until : p->newest_ms;
    buf_free(&list);
}

static enum error_code refound(struct plan *p, struct work *w, struct refounding *r,
                               struct error *err)
{
    p->message->withdrawals = arena_must(&p->arena, sizeof *p->message->withdrawals);
    oneid__restore__withdrawals__init(p->message->withdrawals);
    p->withdrawals = withdrawals_new(p->replay->offline, p->message->whole_until);
    enum error_code rc = collect_later(p, w, r->erased, err);
    r->has_later_posts = withdrawals_has_posts(p->withdrawals);
    if (rc == ERR_OK)
        rc = offline_refound(p->replay->offline, r, err);
    if (rc == ERR_OK) {
        note_entries(p);
        note_withdrawals(p);
        p->message->is_held = offline_holds(p->replay->offline, r);
    }
    withdrawals_free(p->withdrawals);
    p->withdrawals = NULL;
    return rc;
}

static void end_message(struct plan *p, const struct erased *erased)
{
    struct buf b = {0};
    p->message->map = keep_map(p);
    p->message->erased = keep_people(p, erased, &p->message->n_erased);
    generated_pack(&p->message->base, &b);
    p->digest = hash64(buf_bytes(&b));
    buf_free(&b);
}

/* Replaces the replay. */
static enum error_code reshard(struct plan *p, struct work *w, const bool *is_wanted,
                               struct error *err)
{
    struct replay *from = p->replay;
    enum error_code rc =
        reshard_run(w, from, &p->map, is_wanted, p->message->resharding->now, &p->replay, err);
    replay_free(from);
    return rc;
}

static enum error_code plan_resharding(struct plan *p, struct work *w,
                                       const struct cluster_config *planned, struct error *err)
{
    Oneid__Restore__Resharding *m = p->message->resharding = arena_must(&p->arena, sizeof *m);
    bool all[CLUSTER_SHARDS_MAX];
    memset(all, true, sizeof all);
    oneid__restore__resharding__init(m);
    m->layout = keep_map(p);
    m->now = p->replay->offline->now_ms;
    cluster_map_restored(&p->map, planned, generation_of_epoch(p->map.epoch));
    enum error_code rc = reshard(p, w, all, err);
    m->n_digests = p->map.n_shards;
    m->digests = arena_must(&p->arena, m->n_digests * sizeof *m->digests);
    for (size_t i = 0; i < m->n_digests && rc == ERR_OK; i++)
        m->digests[i] = machine_digest(p->replay->offline->shards[i].machine);
    return rc;
}

/* A log's time never goes back, so this one machine's clock must not reach it. */
static msec_t latest_log_time_ms(const struct plan *p)
{
    msec_t latest = p->newest_ms;
    for (size_t i = 0; i < p->message->n_shards; i++)
        latest = p->clocks_ms[i] > latest ? p->clocks_ms[i] : latest;
    return latest;
}

/* A salvage may have an older shard 0 than its map, or none. */
static const struct cluster_map *archived_map(const struct plan *p)
{
    const struct cluster_map *stored = machine_map(p->replay->offline->shards[0].machine);
    return stored && stored->epoch >= p->replay->slots.epoch ? stored : &p->replay->slots;
}

enum error_code plan_finish(struct plan *p, struct work *w, struct refounding *r, msec_t now_ms,
                            struct error *err)
{
    struct cluster_config planned = *w->config;
    uint32_t generation = choice_of_generation(p->line.all, now_ms) |
                          (p->order.is_rehearsal ? GENERATION_REHEARSAL : 0);
    p->archived_replicas = archived_map(p)->n_replicas;
    planned.n_replicas =
        p->order.replicas ? p->order.replicas : choice_of_replicas(archived_map(p), w->config);
    layout_place(&p->replay->slots, &planned, generation, &p->map);
    r->map = &p->map;
    r->is_salvage = p->salvage != 0;
    p->replay->offline->now_ms = latest_log_time_ms(p);
    p->message->edge = arena_must(&p->arena, sizeof *p->message->edge);
    enum error_code rc = find_edge(w, p->line.spans, p->message->edge, err);
    if (rc == ERR_OK)
        rc = refound(p, w, r, err);
    if (rc == ERR_OK && p->order.is_resharded)
        rc = plan_resharding(p, w, &planned, err);
    if (rc == ERR_OK)
        end_message(p, r->erased);
    return rc;
}

/* --- on another machine --- */

bool plan_has_erase(const struct plan *p, one_id person)
{
    return is_among(p->message->erased, p->message->n_erased, person);
}

enum error_code plan_check_age(const struct plan *p, struct work *w, const struct erased *audited,
                               struct error *err)
{
    const Oneid__Restore__Edge *was = p->message->edge;
    Oneid__Restore__Edge now;
    enum error_code rc = find_edge(w, p->line.spans, &now, err);
    if (rc != ERR_OK)
        return rc;
    if (!was || now.generation != was->generation || now.salvage != was->salvage ||
        now.erasures > was->erasures)
        return error_set(err, ERR_TOO_OLD,
                         "the archive may have erases that came after the plan; make a new plan, "
                         "and restore all nodes from it");
    for (size_t i = 0; i < erased_count(audited); i++) {
        if (!plan_has_erase(p, erased_person(audited, i)))
            return error_set(err, ERR_TOO_OLD,
                             "the plan lacks the erase of %016" PRIx64
                             ", which an audit log in the "
                             "data folder has; make a new plan with --audit-log, and restore all "
                             "nodes from it",
                             erased_person(audited, i));
    }
    return ERR_OK;
}

static enum error_code check_digest(const struct plan *p, size_t shard, uint64_t planned,
                                    struct error *err)
{
    const struct machine *m = p->replay->offline->shards[shard].machine;
    if (!m || machine_digest(m) == planned)
        return ERR_OK;
    return error_set(err, ERR_MISMATCH,
                     "shard %zu does not come out as planned; use one release on all machines",
                     shard);
}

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
    return rc == ERR_OK ? check_digest(p, shard, planned->digest, err) : rc;
}

/* Of the archive's shards that share slots with a wanted one. */
static enum error_code repeat_replay(struct plan *p, struct work *w, const bool *is_wanted,
                                     struct error *err)
{
    const Oneid__Restore__Plan *m = p->message;
    struct replay_order *order = zalloc_or_abort(sizeof *order);
    enum error_code rc = cluster_map_decode(
        bytes_of_binary(m->resharding ? m->resharding->layout : m->map), &order->layout, err);
    if (rc == ERR_OK && order->layout.n_shards != m->n_shards)
        rc = error_set(err, ERR_CORRUPT, "the plan's shards do not fit its map");
    order->name = "cut";
    order->generation = m->generation;
    order->n_sure = m->n_shards;
    for (size_t slot = 0; slot < SLOT_COUNT && rc == ERR_OK; slot++) {
        shard_id i = order->layout.shard_of_slot[slot];
        order->sources[i].base = m->shards[i]->base_id;
        order->sources[i].until = m->shards[i]->index;
        order->sources[i].steps_up = m->shards[i]->steps_up;
        order->sources[i].is_wanted |= is_wanted[p->map.shard_of_slot[slot]];
    }
    if (rc == ERR_OK)
        rc = replay_run(w, order, &p->replay, err);
    free(order);
    return rc == ERR_OK ? work_for_each(w, m->n_shards, repeat_entries, p, err) : rc;
}

enum error_code plan_repeat(struct plan *p, struct work *w, const node_id *nodes, size_t n,
                            struct error *err)
{
    const Oneid__Restore__Resharding *resharding = p->message->resharding;
    bool is_wanted[CLUSTER_SHARDS_MAX] = {false};
    for (shard_id i = 0; i < p->map.n_shards; i++) {
        for (size_t k = 0; k < n; k++)
            is_wanted[i] |= cluster_map_holder(&p->map, i, nodes[k]) != NULL;
    }
    enum error_code rc = repeat_replay(p, w, is_wanted, err);
    if (rc != ERR_OK || !resharding)
        return rc;
    rc = reshard(p, w, is_wanted, err);
    for (size_t i = 0; i < p->map.n_shards && rc == ERR_OK; i++)
        rc = check_digest(p, i, resharding->digests[i], err);
    return rc;
}
