#include "catalogue_sync.h"

enum {
    CARRY_DEADLINE_MS = 5000,
    BEHIND_REPORTS = 2, /* after one report, the change's author may still be syncing it */
    EMPTY_VERSION = 1   /* of a new shard, which has no schema */
};

void catalogue_sync_note(struct catalogue_sync *c, shard_id shard, uint64_t version)
{
    struct gathers *g = c->gathers;
    uint64_t known = schemas_version(g->schemas);
    c->versions[shard] = version;
    c->behind[shard] = version < known ? c->behind[shard] + 1 : 0;
    bool carries =
        c->behind[shard] >= BEHIND_REPORTS || (version == EMPTY_VERSION && known != version);
    if ((version <= known && !carries) || tasks_find(g->tasks, c->task))
        return;
    struct task *t = tasks_take(g->tasks, &GATHERS_KIND, g, CARRY_DEADLINE_MS);
    if (!t)
        return;
    c->task = task_ref(t, 0);
    gathers_fetch(g, t, carries ? c->versions : NULL, carries ? 0 : shard);
}

bool catalogue_sync_is_behind(const struct catalogue_sync *c, shard_id shard)
{
    return c->behind[shard] > 0;
}
