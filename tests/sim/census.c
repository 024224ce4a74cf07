#include "census.h"

#include <machine_probes.h>
#include <base/alloc.h>
#include <proto/facts.h>

#include <stdlib.h>

struct census *census_open(struct world *w)
{
    struct census *c = zalloc_or_abort(sizeof *c);
    struct world *v = &c->view;

    c->world = w;
    v->plan = w->plan;
    v->config = w->config;
    v->map = w->map;
    v->is_census = true;
    memcpy(v->schemas, w->schemas, sizeof v->schemas);
    memcpy(v->ids, w->ids, sizeof v->ids);
    memcpy(v->of_namespace, w->of_namespace, sizeof v->of_namespace);
    memcpy(v->messages, w->messages, sizeof v->messages);
    return c;
}

void census_close(struct census *c)
{
    ghost_close(&c->view);
    arena_close(&c->view.arena);
    arena_close(&c->view.scratch);
    free(c);
}

bool census_can_count(const struct message *m)
{
    return client_has_tally(m);
}

static void count_tallies(void *ctx, const struct machine_profile *p)
{
    struct census *c = ctx;
    struct fact f;

    c->n_open += p->state == PROFILE_MERGING || p->state == PROFILE_ERASING;
    if (!ghost_is_effective(&c->view, ghost_find(&c->view, p->id)))
        return;
    for (uint32_t i = 0; i < TALLIES; i++) {
        if (!facts_find(p->view, FACT_SUM, name_id_of(NAME_TRAIT, client_tally(i)),
                        bytes_of(NULL, 0), &f))
            continue;
        uint32_t k = i * TALLY_MESSAGES;
        for (uint64_t tally = (uint64_t)f.number; tally != 0; tally >>= 2)
            c->counted[k++] += tally & 3;
    }
}

void census_take(struct census *c, struct offline *o, const char *what)
{
    struct world *v = &c->view;

    arena_reset(&v->arena);
    arena_reset(&v->scratch);
    memset(c->counted, 0, sizeof c->counted);
    c->n_open = 0;
    v->n_shards = (uint32_t)o->n_shards;
    memcpy(v->shard_of_slot, o->map->shard_of_slot, sizeof v->shard_of_slot);
    for (size_t s = 0; s < o->n_shards; s++)
        v->shards[s] = (struct model){.store = o->shards[s].store, .machine = o->shards[s].machine};
    ghost_load_all(v);
    check_state(v);
    for (size_t s = 0; s < o->n_shards && !v->failed; s++)
        machine_each_profile(o->shards[s].machine, &v->scratch, count_tallies, c);
    if (v->failed)
        world_fail(c->world, "%s: %s", what, v->failure);
}
