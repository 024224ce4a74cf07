#include "cut.h"

#include <stdlib.h>

static struct offline *open_machines(struct world *w, const struct offline *like)
{
    struct offline *o = offline_new(&w->map);

    for (shard_id s = 0; s < (shard_id)o->n_shards; s++) {
        struct image image = {0};
        if (like)
            image_take(&image, like->shards[s].store, 1);
        if (offline_open(o, s, image_open(&image), NULL) != ERR_OK)
            abort();
        image_clear(&image);
    }
    o->now_ms = world_wall(w);
    return o;
}

struct cut cut_open(struct world *w, struct census *census)
{
    return (struct cut){.world = w,
                        .history = causes_history(w),
                        .offline = open_machines(w, NULL),
                        .census = census};
}

struct cut cut_fork(const struct cut *c)
{
    struct cut fork = *c;

    fork.offline = open_machines(c->world, c->offline);
    return fork;
}

void cut_close(struct cut *c)
{
    offline_free(c->offline);
}

void cut_replay(struct cut *c, shard_id shard)
{
    const struct shard_log *l = &c->history->logs[shard];
    struct error err;

    for (uint64_t i = c->ends[shard] + 1; i < l->n; i++) {
        struct bytes data = l->entries[i].data;
        bool is_past = offline_is_past(data, c->at_ms);
        if (is_past && c->world->mutation != MUTATION_CUT_NO_PREFIX)
            return;
        if (is_past || (data.len == 0 && c->ends[shard] + 1 < i))
            continue;
        if (offline_apply(c->offline, shard, data, &err) != ERR_OK)
            world_fail(c->world, "%s: %s", c->name, err.msg);
        c->ends[shard] = i;
    }
}

enum error_code cut_refound(const struct cut *c, struct refounding r, struct error *err)
{
    static struct cluster_map map; /* large */

    cluster_map_restored(&map, c->world->config, c->world->plan.generation + 1);
    r.map = &map;
    return offline_refound(c->offline, &r, err);
}

void cut_take_census(const struct cut *c)
{
    census_take(c->census, c->offline, c->name);
}

bool cut_has(const struct cut *c, struct commit at)
{
    return at.index && c->history->logs[at.shard].entries[at.index].clock_ms <= c->at_ms;
}

bool cut_has_erased(const struct cut *c, uint32_t message)
{
    const struct history *h = c->history;

    for (const struct erase *e = h->erases; e < h->erases + h->n_erases; e++) {
        if (e->person == people_erased_with(c->world, message))
            return cut_has(c, e->at);
    }
    return false;
}
