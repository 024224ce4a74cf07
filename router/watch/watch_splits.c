#include "watch_splits.h"

#include <cluster/split.h>

static struct watch_position beginning_of(const struct map_origin *o)
{
    return (struct watch_position){WATCH_AFTER, split_first_index(o->split), UINT64_MAX};
}

static enum error_code refuse(struct error *err)
{
    return error_set(err, ERR_TOO_OLD,
                     "the cluster's shards have changed since the cursor was issued");
}

/* A read names the shard's range, so a cursor without the child has read nothing of the parent
 * since the fork. */
static enum error_code add_child(struct watch_cursor *c, const struct cluster_map *map,
                                 struct error *err)
{
    const struct map_origin *o = map ? &map->shards[c->n_shards].origin : NULL;
    if (!o || !o->split || o->parent >= c->n_shards)
        return refuse(err);
    struct watch_position parent = c->places[o->parent];
    if (parent.from == WATCH_LISTING)
        return error_set(err, ERR_TOO_OLD,
                         "shard %u has split before all its members were read: begin again",
                         o->parent);
    c->places[c->n_shards++] = parent.from == WATCH_AFTER ? beginning_of(o) : parent;
    return ERR_OK;
}

enum error_code watch_splits_grow(const struct watch_cursor *from, const struct cluster_map *map,
                                  size_t n_shards, struct arena *arena, struct watch_cursor *to,
                                  struct error *err)
{
    enum error_code code = ERR_OK;
    if (from->n_shards > n_shards && !from->is_split)
        return refuse(err);
    if (from->n_shards > n_shards)
        return error_set(err, ERR_UNAVAILABLE,
                         "cursor: it has %zu shards, and this router knows only %zu so far: retry",
                         from->n_shards, n_shards);
    *to = *from;
    to->is_split = map && map->shards[n_shards - 1].origin.split != 0;
    to->places = arena_alloc(arena, n_shards * sizeof *to->places);
    if (!to->places)
        return error_set(err, ERR_NOMEM, "no memory for the request");
    memcpy(to->places, from->places, from->n_shards * sizeof *to->places);
    while (code == ERR_OK && to->n_shards < n_shards)
        code = add_child(to, map, err);
    return code;
}

static bool has_passed(struct watch_position p, uint64_t fork)
{
    return p.from == WATCH_AFTER && fork > 0 &&
           (p.log_index > fork || (p.log_index == fork && p.member == UINT64_MAX));
}

bool watch_splits_is_early(const struct watch_cursor *c, const struct cluster_map *map,
                           shard_id shard)
{
    if (!c->is_split || !map->shards[shard].origin.split)
        return false;
    const struct map_origin *o = &map->shards[shard].origin;
    struct watch_position own = c->places[shard], parent = c->places[o->parent];
    bool is_first = own.from == WATCH_AFTER ? own.log_index == beginning_of(o).log_index
                                            : own.from == WATCH_NOW && own.log_index != 0;
    /* In a watch that began during the fork, the child's place may be beyond its start. */
    bool are_both_read = own.from == WATCH_AFTER && parent.from == WATCH_AFTER;
    return (is_first || are_both_read) && !has_passed(parent, o->index);
}
