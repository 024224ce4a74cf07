/* Mutations of splits inside nodes and routers. lies.c has those on the wire. */
#include "sim.h"

#include "wrap.h"

#include <check.h>
#include <pulls.h>
#include <watch_splits.h>

WRAP(void, replica_keep_for_child, struct replica *r, bool has_child, uint64_t pinned)
{
    __real_replica_keep_for_child(r, has_child,
                                  the_world.mutation == MUTATION_TRIM_IGNORES_CHILD ? 0 : pinned);
}

WRAP(bool, watch_splits_is_early, const struct watch_cursor *c, const struct cluster_map *map,
     shard_id shard)
{
    return the_world.mutation != MUTATION_CURSOR_DOES_NOT_WAIT &&
           __real_watch_splits_is_early(c, map, shard);
}

/* A shard answers its reads between these two steps. */
WRAP(void, check_step, struct check *c)
{
    __real_check_step(c);
    if (the_world.mutation == MUTATION_CHILD_ANSWERS_EARLY)
        c->checkpoint->applier->mirror.is_on = false;
}

WRAP(void, pulls_step, struct pulls *p, const struct state *s)
{
    if (the_world.mutation == MUTATION_CHILD_ANSWERS_EARLY)
        p->checkpoint->applier->mirror = *machine_mirror(s->machine);
    __real_pulls_step(p, s);
}
