#include <offline/forks.h>

#include <profiles/split.h>
#include <proto/generated.h>
#include <state/batch.h>

static bool is_fork(const struct command *c, uint64_t split, struct arena *arena)
{
    struct error err;
    const Oneid__V1__SplitStep *step =
        c->type == COMMAND_SPLIT
            ? generated_unpack(&oneid__v1__split_step__descriptor, c->content, arena, &err)
            : NULL;
    return step && step->split == split && step->kind == ONEID__V1__SPLIT_STEP_KIND__SPLIT_FORK;
}

uint64_t offline_find_fork(struct offline *o, shard_id shard, struct bytes entry)
{
    struct offline_shard *s = &o->shards[shard];
    const struct machine_split *split = machine_split(s->machine);
    struct entry_reader r;
    struct command *commands;
    struct bytes body;
    uint32_t items;
    size_t n;
    if (split->step != ONEID__V1__SPLIT_STEP_KIND__SPLIT_READY || !entry_open(entry, &r))
        return 0;
    while (entry_next(&r, &items, &body)) {
        arena_reset(&s->scratch);
        if (command_decode(body, items, &s->scratch, &commands, &n, NULL) == ERR_OK && n > 0 &&
            is_fork(&commands[n - 1], split->id, &s->scratch))
            return split->id;
    }
    return 0;
}

enum error_code offline_open_child(struct offline *o, shard_id child, struct store *store,
                                   uint64_t index, struct bytes entry, struct error *err)
{
    const struct map_origin *origin = &o->map->shards[child].origin;
    machine_mirror_begin(store, origin->split, origin->parent, index - 1);
    enum error_code rc = offline_open(o, child, store, err);
    return rc == ERR_OK ? offline_apply_mirrored(o, child, entry, err) : rc;
}

bool offline_has_forked(const struct cluster_map *map, shard_id child, const struct machine *own,
                        const struct machine *parent)
{
    uint64_t split = map->shards[child].origin.split;
    return (own && !machine_mirror(own)->is_on && machine_split(own)->forked >= split) ||
           (parent && machine_split(parent)->forked >= split);
}

static bool descends_from(const struct cluster_map *map, shard_id shard, shard_id ancestor)
{
    while (shard > ancestor && map->shards[shard].origin.split != 0)
        shard = map->shards[shard].origin.parent;
    return shard == ancestor;
}

/* Opens the shard's store again, as the mirror from which `child` comes. */
static enum error_code mirror_for(struct offline *o, shard_id shard, shard_id child,
                                  struct error *err)
{
    struct offline_shard *s = &o->shards[shard];
    const struct map_origin *origin = &o->map->shards[child].origin;
    machine_close(s->machine);
    s->machine = NULL;
    machine_mirror_begin(s->store, origin->split, origin->parent, 0);
    return offline_open_as(o, shard, child, s->store, err);
}

static enum error_code check_range(const struct offline *o, shard_id shard, struct error *err)
{
    struct slot_range has = machine_split(o->shards[shard].machine)->range,
                      wanted = cluster_map_range(o->map, shard);
    if (has.first == wanted.first && has.n == wanted.n)
        return ERR_OK;
    return error_set(err, ERR_CORRUPT,
                     "shard %u has split, and the archive lacks the other side: restore an earlier "
                     "time, or salvage again",
                     shard);
}

/* Shards are numbered in the order of their splits. */
enum error_code offline_fit(struct offline *o, shard_id shard, shard_id source, struct error *err)
{
    struct offline_shard *s = &o->shards[shard];
    bool is_inherited = source != shard;
    if (machine_mirror(s->machine)->is_on)
        source = machine_mirror(s->machine)->parent;
    for (shard_id child = source + 1; child < o->map->n_shards; child++) {
        const struct map_origin *origin = &o->map->shards[child].origin;
        if (origin->split == 0 || origin->parent != source)
            continue;
        if (descends_from(o->map, shard, child)) {
            if (mirror_for(o, shard, child, err) != ERR_OK)
                return err->code;
            source = child;
        }
        machine_assume_fork(s->machine, origin->split, cluster_map_range(o->map, child));
    }
    if (is_inherited) { /* a machine loads only the open merges of its slots */
        machine_close(s->machine);
        s->machine = NULL;
        if (offline_open(o, shard, s->store, err) != ERR_OK)
            return err->code;
    }
    return check_range(o, shard, err);
}
