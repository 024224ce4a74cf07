/* salvage: stores the surviving replicas in an archive, for a restore. */
#include "copying.h"
#include "options.h"

#include <base/alloc.h>
#include <base/emit.h>
#include <base/iso_time.h>
#include <cluster/generation.h>
#include <follow/admission.h>
#include <follow/survivors.h>

#include <stdlib.h>

/* Only the restore finds out whether such a child exists. */
static bool is_unforked(const struct survivors *s, shard_id shard)
{
    return shard == s->map.n_shards && !s->shards[shard].has_forked;
}

static void print_shard(const struct survivors *s, shard_id shard)
{
    const struct survivor *best = &s->shards[shard];
    (void)printf("shard %u: %u of %u replicas survive; ", shard, best->n_replicas,
                 s->map.shards[shard].n_holders);
    if (is_unforked(s, shard))
        (void)printf("if shard %u has split it off already, its last writes may be lost\n",
                     s->map.shards[shard].origin.parent);
    else if (best->node == 0)
        (void)printf("all that no backup has is lost\n");
    else if (best->is_complete)
        (void)printf("no acknowledged write is lost\n");
    else if (best->last_ms == 0)
        (void)printf("node %u has none of its writes\n", best->node);
    else
        (void)printf("writes after %s, the last one that node %u has, may be lost\n",
                     iso_time_local(best->last_ms).text, best->node);
}

static void print_json(const struct survivors *s)
{
    struct emit e = emit_begin(stdout);
    emit_array(&e, "shards");
    for (shard_id i = 0; i < cluster_map_groups(&s->map); i++) {
        const struct survivor *best = &s->shards[i];
        emit_object(&e, NULL);
        emit_unsigned(&e, "shard", i);
        emit_unsigned(&e, "replicas", s->map.shards[i].n_holders);
        emit_unsigned(&e, "survivors", best->n_replicas);
        emit_bool(&e, "may_lose", !best->is_complete || is_unforked(s, i));
        if (best->node != 0) {
            emit_unsigned(&e, "node", best->node);
            emit_unsigned(&e, "last_index", best->last);
            emit_integer(&e, "last_ms", best->last_ms);
        }
        emit_end(&e);
    }
    emit_end(&e);
    emit_end(&e);
}

static void show(void *survivors, shard_id shard, const struct copy_progress *copying)
{
    const struct survivors *s = survivors;
    copying_show(&s->map, shard, copying);
}

static enum error_code salvage(const struct options *o, struct survivors *s, struct error *err)
{
    struct survivors_order order = {.rate = o->rate, .show = show, .context = s};
    enum error_code rc = survivors_find(s, err);
    if (rc == ERR_OK)
        rc = options_check_rehearsal(o, s->map.epoch, err);
    if (rc != ERR_OK)
        return rc;
    for (shard_id i = 0; i < cluster_map_groups(&s->map) && !o->is_json; i++)
        print_shard(s, i);
    (void)fflush(stdout);
    rc = options_open_archive(o, true, &order.archive, err);
    if (rc != ERR_OK)
        return rc;
    rc = admission_check(order.archive, s->nodes->access, &s->map, o->every_ms, err);
    if (rc == ERR_OK)
        rc = survivors_store(s, &order, err);
    archive_close(order.archive);
    progress_show(NULL, 0, 0);
    if (rc == ERR_OK && o->is_json)
        print_json(s);
    else if (rc == ERR_OK)
        (void)printf("the surviving replicas are stored\n");
    return rc;
}

enum error_code salvage_command(const struct options *o, uint32_t *generation, struct error *err)
{
    struct nodes_access access = {.config = o->config, .log = o->log, .is_stopped = o->is_stopped};
    enum error_code rc = nodes_access_open(&access, o->key, err);
    if (rc != ERR_OK)
        return rc;
    struct survivors *s = zalloc_or_abort(sizeof *s);
    s->nodes = zalloc_or_abort(sizeof *s->nodes);
    s->nodes->access = &access;
    rc = salvage(o, s, err);
    *generation = generation_of_epoch(s->map.epoch);
    nodes_close(s->nodes);
    net_close(access.net);
    free(s->nodes);
    free(s);
    return rc;
}
