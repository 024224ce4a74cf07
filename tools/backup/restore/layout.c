#include <restore/layout.h>

#include <cluster/split.h>

static bool add_child(struct cluster_map *m, const struct archive_fork *fork)
{
    shard_id child = m->n_shards;
    const shard_id *owners = m->shard_of_slot;
    if (fork->border == 0 || owners[fork->border] != fork->parent ||
        owners[fork->border - 1] != fork->parent)
        return false;
    if (m->founding_shards == 0)
        m->founding_shards = m->n_shards;
    m->splits.n = 1;
    m->splits.list[0] =
        (struct map_step){.shard = child, .parent = fork->parent, .border = fork->border};
    m->shards[child].origin = (struct map_origin){fork->split, fork->parent, fork->parent_index};
    split_assume_forked(m);
    return true;
}

enum error_code layout_of_base(const struct archive_base *b, const struct archive_reach *reach,
                               struct cluster_map *out, size_t *n_sure, struct error *err)
{
    if (cluster_map_decode(buf_bytes(&b->map), out, err) != ERR_OK)
        return error_wrap(err, "the map of the backup");
    *n_sure = out->n_shards;
    if (b->is_salvage && split_under_way(out))
        split_assume_forked(out);
    bool ok = out->n_shards == b->n_shards;
    while (ok && out->n_shards < reach->n_shards)
        ok = add_child(out, &reach->forks[out->n_shards]);
    return ok ? ERR_OK : error_set(err, ERR_CORRUPT, "the backup's shards do not fit its map");
}

void layout_shrink(struct cluster_map *layout, size_t n_shards)
{
    for (shard_id *owner = layout->shard_of_slot; owner < layout->shard_of_slot + SLOT_COUNT;
         owner++) {
        while (*owner >= n_shards)
            *owner = layout->shards[*owner].origin.parent;
    }
    layout->n_shards = (uint16_t)n_shards;
}

bool layout_is_covered(const struct cluster_map *layout, const struct archive_base *b,
                       shard_id shard)
{
    shard_id source = shard;
    while (!base_has_copy(b, source)) {
        if (layout->shards[source].origin.split == 0)
            return false;
        source = layout->shards[source].origin.parent;
    }
    struct slot_range had = {cluster_map_range(layout, source).first, b->copies[source].n_slots};
    return had.n == 0 || slot_range_has(had, cluster_map_range(layout, shard).first);
}

/* The map of a cluster that has grown has its own numbers, as for a node. */
enum error_code layout_check(const struct cluster_map *layout, const struct cluster_config *c,
                             struct error *err)
{
    if (layout->founding_shards != 0 || layout->n_shards == c->n_shards)
        return ERR_OK;
    return error_set(err, ERR_MISMATCH,
                     "the backup has %u shards and %s has %u; write shards: %u, or add "
                     "--shards %u to change their number",
                     layout->n_shards, c->path, c->n_shards, layout->n_shards, c->n_shards);
}

/* A cluster that has never grown gets the map of a new one. */
void layout_place(const struct cluster_map *layout, const struct cluster_config *c,
                  uint32_t generation, struct cluster_map *out)
{
    struct cluster_config grown = *c;
    grown.n_shards = layout->n_shards;
    cluster_map_restored(out, &grown, generation);
    if (layout->founding_shards == 0 ||
        (layout->founding_shards == layout->n_shards && layout->n_shards == c->n_shards))
        return;
    out->founding_shards = layout->founding_shards;
    memcpy(out->shard_of_slot, layout->shard_of_slot, sizeof out->shard_of_slot);
    for (size_t i = out->founding_shards; i < out->n_shards; i++) {
        out->shards[i].origin = layout->shards[i].origin;
        out->shards[i].origin.index = generation_start(generation);
    }
}
