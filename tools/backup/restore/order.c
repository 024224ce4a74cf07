#include <restore/order.h>

#include <base/alloc.h>
#include <restore/layout.h>

#include <stdlib.h>

/* All that one base has to give. */
struct offer {
    struct archive_base base;
    struct archive_reach reach;
    struct cluster_map layout;
    size_t n_sure;
};

static enum error_code read_offer(struct work *w, const struct archive_span *span, struct offer *o,
                                  struct error *err)
{
    enum error_code rc =
        replay_read_base(w, span->generation, span->base, &o->base, &o->reach, err);
    return rc == ERR_OK ? layout_of_base(&o->base, &o->reach, &o->layout, &o->n_sure, err) : rc;
}

static void free_offer(struct offer *o)
{
    archive_base_free(&o->base);
    free(o);
}

enum error_code order_base(struct work *w, const struct archive_span *span,
                           struct replay_order *order, struct error *err)
{
    struct offer *o = zalloc_or_abort(sizeof *o);
    enum error_code rc = read_offer(w, span, o, err);
    order->generation = span->generation;
    order->layout = o->layout;
    order->n_sure = o->n_sure;
    for (size_t i = 0; i < o->layout.n_shards; i++)
        order->sources[i] = (struct replay_source){
            .is_wanted = true, .base = span->base, .until = REPLAY_TO_THE_END};
    free_offer(o);
    return rc;
}

/* The last entry of the shard's own log; 0: the base lacks that, or the way to its fork. */
static uint64_t end_of(const struct offer *o, size_t shard)
{
    if (shard >= o->reach.n_shards)
        return 0;
    const struct archive_fork *fork = &o->reach.forks[shard];
    if (fork->split != 0 && o->reach.ends[fork->parent].index < fork->parent_index)
        return 0;
    return o->reach.ends[shard].index;
}

/* A shard comes from the base that has more of its log. A backup may be ahead of a survivor, and
 * has the shards that nothing survives of. A child of which neither has a log comes from an
 * ancestor. `backup` may be zeroed. */
static struct replay_source choose(const struct replay_order *order, const struct offer *salvage,
                                   const struct offer *backup, shard_id shard)
{
    const struct map_origin *origin = &order->layout.shards[shard].origin;
    const struct offer *best = end_of(backup, shard) > end_of(salvage, shard) ? backup : salvage;
    if (end_of(best, shard) != 0)
        return (struct replay_source){
            .is_wanted = true, .base = best->base.id, .until = end_of(best, shard)};
    if (origin->split == 0)
        return (struct replay_source){.is_wanted = true};
    /* A parent prunes only after the map has recorded the fork. */
    shard_id heir = shard < salvage->n_sure ? shard : origin->parent;
    if (order->sources[origin->parent].base != salvage->base.id ||
        !layout_is_covered(&order->layout, &salvage->base, heir))
        best = backup;
    return (struct replay_source){
        .is_wanted = true, .base = best->base.id, .until = REPLAY_TO_THE_END};
}

enum error_code order_everything(struct work *w, struct spans spans, uint32_t generation,
                                 struct replay_order *order, struct error *err)
{
    const struct archive_span *of_salvage = choice_newest(spans, generation, true),
                              *of_backup = choice_newest(spans, generation, false);
    if (!of_salvage)
        return order_base(w, of_backup, order, err);
    struct offer *salvage = zalloc_or_abort(sizeof *salvage),
                 *backup = zalloc_or_abort(sizeof *backup);
    enum error_code rc = read_offer(w, of_salvage, salvage, err);
    if (rc == ERR_OK && of_backup)
        rc = read_offer(w, of_backup, backup, err);
    bool is_backup_wider = backup->layout.n_shards > salvage->n_sure &&
                           backup->layout.n_shards >= salvage->layout.n_shards;
    order->generation = generation;
    order->layout = is_backup_wider ? backup->layout : salvage->layout;
    order->n_sure = is_backup_wider ? order->layout.n_shards : salvage->n_sure;
    for (shard_id i = 0; rc == ERR_OK && i < order->layout.n_shards; i++)
        order->sources[i] = choose(order, salvage, backup, i);
    free_offer(salvage);
    free_offer(backup);
    return rc;
}
