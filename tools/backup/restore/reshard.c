#include <restore/reshard.h>

#include "pass.h"

#include <base/alloc.h>
#include <offline/refound.h>
#include <profiles/reshard.h>

enum { MEMTABLE_BYTES = 256 << 20, ROWS_AT_ONCE = 1024 };

struct filling {
    struct work *work;
    struct store *store;
    struct error error;
};

static bool go_on(void *ctx, uint64_t rows)
{
    struct filling *f = ctx;
    if (rows % ROWS_AT_ONCE != 0)
        return true;
    if (store_active_bytes(f->store) >= MEMTABLE_BYTES) {
        f->work->done += store_active_bytes(f->store);
        if (pass_spill(f->store, &f->error) != ERR_OK)
            return false;
    }
    return work_go_on(f->work, &f->error) == ERR_OK;
}

static size_t list_sources(const struct replay *from, struct slot_range range, struct machine **out)
{
    const shard_id *owners = from->slots.shard_of_slot + range.first;
    size_t n = 0;
    for (size_t i = 0; i < range.n; i++) {
        if (i == 0 || owners[i] != owners[i - 1])
            out[n++] = from->offline->shards[owners[i]].machine;
    }
    return n;
}

static enum error_code build_shard(struct work *w, const struct replay *from, struct replay *r,
                                   shard_id shard, struct error *err)
{
    struct work_path folder = replay_shard_folder(r, shard);
    struct store_options files = replay_store_options(w, r, shard, folder.text);
    struct machine *sources[CLUSTER_SHARDS_MAX];
    struct filling f = {.work = w};
    enum error_code rc = work_make_folder(folder.text, err);
    if (rc == ERR_OK)
        rc = store_open(&files, &f.store, err);
    if (rc != ERR_OK)
        return rc;
    r->offline->shards[shard].store = f.store;
    size_t n = list_sources(from, cluster_map_range(&r->slots, shard), sources);
    struct machine_options o = {.store = f.store, .map = &r->slots, .shard = shard};
    rc = machine_reshard(&o, sources, n, &(struct machine_walk){go_on, &f}, err);
    if (f.error.code != ERR_OK)
        return error_set(err, f.error.code, "%s", f.error.msg);
    if (rc == ERR_OK)
        rc = pass_spill(f.store, err);
    return rc == ERR_OK ? offline_open(r->offline, shard, f.store, err) : rc;
}

/* One shard at a time, because neighbours share a source. */
enum error_code reshard_run(struct work *w, const struct replay *from,
                            const struct cluster_map *map, const bool *is_wanted, msec_t now_ms,
                            struct replay **out, struct error *err)
{
    struct replay *r = zalloc_or_abort(sizeof *r);
    enum error_code rc = ERR_OK;
    r->folder = work_path("%s/resharded", w->folder.text);
    r->slots = *map;
    r->offline = offline_new(&r->slots);
    r->offline->now_ms = now_ms;
    work_begin_step(w, "dealing out the rows", 0);
    for (shard_id i = 0; i < map->n_shards && rc == ERR_OK; i++)
        rc = is_wanted[i] ? build_shard(w, from, r, i, err) : ERR_OK;
    if (rc == ERR_OK && is_wanted[0])
        rc = offline_put_map(r->offline, map, err);
    *out = rc == ERR_OK ? r : NULL;
    if (rc != ERR_OK)
        replay_free(r);
    return rc;
}
