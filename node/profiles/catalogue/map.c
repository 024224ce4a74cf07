/* The cluster map ('M' row). Only shard 0 has it, so that log orders all map changes. A decoded
 * copy is kept in RAM. */
#include "machine_internal.h"

#include <cluster/listen.h>
#include <cluster/placement.h>
#include <cluster/rules.h>

#include <stdlib.h>

static bool is_authority(const struct machine *m)
{
    return m->o.shard == MAP_AUTHORITY;
}

/* Every node trusts this map, so it must have this cluster's id and founding slots. A node that has
 * joined a grown cluster knows only the number of those. */
static enum error_code check_cluster(const struct machine *m, const struct cluster_map *map,
                                     struct error *err)
{
    const struct cluster_map *of = m->o.map;
    uint16_t founded = split_founding_shards(m);
    bool is_same =
        map->founding_shards || of->founding_shards || m->o.founding_shards
            ? (map->founding_shards ? map->founding_shards : map->n_shards) == founded
            : map->n_shards == of->n_shards &&
                  !memcmp(map->shard_of_slot, of->shard_of_slot, sizeof map->shard_of_slot);
    if (map->cluster_id != of->cluster_id || !is_same)
        return error_set(err, ERR_MISMATCH, "the cluster map belongs to another cluster");
    return ERR_OK;
}

static enum error_code decode(const struct machine *m, struct bytes b, struct cluster_map *out,
                              struct error *err)
{
    enum error_code rc = cluster_map_decode(b, out, err);
    return rc == ERR_OK ? check_cluster(m, out, err) : rc;
}

static void put_map(struct machine *m)
{
    buf_reset(&m->row);
    cluster_map_encode(m->map, &m->row);
    store_put(m->o.store, kind_key(KIND_MAP), buf_bytes(&m->row));
}

enum error_code map_row_load(struct machine *m, struct error *err)
{
    struct bytes value;
    if (!is_authority(m))
        return ERR_OK;
    m->map = calloc(1, sizeof *m->map);
    if (!m->map)
        return error_set(err, ERR_NOMEM, "no memory for the cluster map");
    if (!store_get(m->o.store, kind_key(KIND_MAP), &value))
        return ERR_OK;
    if (decode(m, value, m->map, err) != ERR_OK)
        return error_wrap(err, "row of the cluster map");
    return ERR_OK;
}

void map_row_drop(struct machine *m)
{
    if (m->map)
        store_del(m->o.store, kind_key(KIND_MAP));
    free(m->map);
    m->map = NULL;
}

const struct cluster_map *machine_map(const struct machine *m)
{
    return m->map && m->map->epoch > 0 ? m->map : NULL;
}

const char *map_row_finding(struct machine *m)
{
    struct bytes value;
    bool is_there = store_get(m->o.store, kind_key(KIND_MAP), &value);
    if (!is_authority(m))
        return is_there ? "this shard has a cluster map, but only shard 0 may" : NULL;
    if (is_there != (machine_map(m) != NULL))
        return is_there ? "the cluster map is stored but not loaded"
                        : "the row of the cluster map is missing";
    if (!is_there)
        return NULL;
    buf_reset(&m->row);
    cluster_map_encode(m->map, &m->row);
    return bytes_equal(value, buf_bytes(&m->row))
               ? NULL
               : "the row of the cluster map differs from the map in memory";
}

/* --- the command --- */

static enum error_code seed(struct machine *m, struct bytes map, struct error *err)
{
    if (machine_map(m))
        return ERR_OK; /* another leader was first */
    enum error_code rc = decode(m, map, m->map, err);
    if (rc == ERR_OK)
        put_map(m);
    else
        m->map->epoch = 0;
    return rc;
}

static enum error_code check_restore(const struct machine *m, struct bytes encoded,
                                     struct error *err)
{
    struct cluster_map map;
    enum error_code rc = rules_require(machine_rules(m), RULES_BACKUP, "a restore", err);
    return rc == ERR_OK ? decode(m, encoded, &map, err) : rc;
}

static enum error_code change(struct machine *m, const struct map_change *c, uint32_t *task,
                              struct error *err)
{
    *task = 0;
    if (c->op == MAP_CHANGE_SEED)
        return seed(m, c->map, err);
    enum error_code rc = ERR_OK;
    if (c->op == MAP_CHANGE_RESTORE)
        rc = check_restore(m, c->map, err);
    else if (!machine_map(m))
        rc = error_set(err, ERR_BUSY, "the cluster has no map yet: retry");
    else if (c->op == MAP_CHANGE_BEGIN && node_task_has_steps(&c->request))
        rc = rules_require(machine_rules(m), RULES_GROWTH, "a change of shards or replicas", err);
    else if (c->op == MAP_CHANGE_BEGIN && node_task_outgrows_plain(m->map, &c->request))
        rc = rules_require(machine_rules(m), RULES_GROWTH, "more than 256 nodes", err);
    if (rc == ERR_OK && c->op == MAP_CHANGE_BEGIN && listen_is_ipv6(c->request.listen))
        rc = rules_require(machine_rules(m), RULES_OPERATIONS, "a node with an IPv6 address", err);
    if (rc != ERR_OK)
        return rc;
    uint64_t epoch = m->map->epoch;
    rc = map_change_apply(m->map, c, m->clock, task, err);
    if (m->map->epoch != epoch)
        put_map(m);
    return rc;
}

/* Replies with the whole current map. */
static void answer(struct machine *m, uint32_t task, struct arena *arena, struct reply *out)
{
    struct buf b = {0};
    cluster_map_encode(m->map, &b);
    *out = (struct reply){
        .status = REPLY_OK, .version = task, .content = arena_copy(arena, buf_bytes(&b))};
    buf_free(&b);
    if (!out->content.data)
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
}

void map_change(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    struct map_change what;
    struct error err;
    uint32_t task = 0;
    if (!is_authority(m)) {
        *out = (struct reply){.status = REPLY_WRONG_SHARD};
        return;
    }
    enum error_code rc = map_change_decode(c->content, &what, &err);
    if (rc == ERR_OK)
        rc = change(m, &what, &task, &err);
    if (rc == ERR_OK)
        answer(m, task, arena, out);
    else
        reply_fail_copy(out, rc, err.msg, arena);
}
