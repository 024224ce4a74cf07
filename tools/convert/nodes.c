/* A new log has no entries and begins at a snapshot. So a replica that joins later fetches the
 * state, instead of replaying a log that never had the people. Nodes keep their folders' numbers,
 * and replicas their ids. */
#include "conversion.h"

#include <core/membership/members.h>
#include <core/membership/meta.h>
#include <raft/replica.h>

/* Those of release 0.2. `oneidctl upgrade` switches to later ones. */
enum { CONVERTED_RULES = 6 };

static enum error_code put_number(struct wal *wal, const char *name, uint32_t number,
                                  struct error *err)
{
    uint8_t value[4];
    bytes_store_u32(value, number);
    return wal_put_meta(wal, name, bytes_of(value, sizeof value), err);
}

static enum error_code put_replica(const struct conversion *c, struct wal *wal, shard_id shard,
                                   uint32_t since, struct error *err)
{
    const struct shard *s = &c->shards[shard];
    const struct map_shard *place = &c->map.shards[shard];
    uint64_t voters[MAP_HOLDERS_MAX];
    for (size_t i = 0; i < place->n_holders; i++) {
        const struct map_replica *r = &place->holders[i];
        voters[i] =
            replica_id_of(c->nodes[folders_find(c->folders, r->node)].folder, r->node, r->since);
    }
    struct buf conf = {0};
    enum error_code rc = replica_bootstrap(voters, place->n_holders, &conf);
    if (rc != ERR_OK)
        return error_set(err, rc, "shard %u: cannot encode its voters", shard);
    struct wal_snapshot snapshot = {s->index, s->term, s->index, buf_bytes(&conf)};
    char name[32];
    (void)snprintf(name, sizeof name, "since-%u", shard);
    rc = wal_put_vote(wal, shard, s->term, 0, err);
    if (rc == ERR_OK)
        rc = wal_trim(wal, shard, s->index, &snapshot, err);
    if (rc == ERR_OK && since)
        rc = put_number(wal, name, since, err);
    buf_free(&conf);
    return rc;
}

static enum error_code fill_log(const struct conversion *c, struct wal *wal, size_t at,
                                struct error *err)
{
    struct buf map = {0};
    cluster_map_encode(&c->map, &map);
    enum error_code rc = meta_put_map(wal, buf_bytes(&map), err);
    buf_free(&map);
    if (rc == ERR_OK)
        rc = put_number(wal, "rules", CONVERTED_RULES, err);
    if (rc == ERR_OK)
        rc = wal_put_meta(wal, "members", c->nodes[at].members, err);
    for (shard_id i = 0; i < c->map.n_shards && rc == ERR_OK; i++) {
        const struct map_replica *here = cluster_map_holder(&c->map, i, c->folders->nodes[at]);
        if (here)
            rc = put_replica(c, wal, i, here->since, err);
    }
    return rc;
}

static enum error_code write_log(const struct conversion *c, size_t at, struct error *err)
{
    char folder[64], log[80];
    struct wal *wal = NULL;
    struct wal_options o = {
        .path = log, .cluster_id = c->map.cluster_id, .node = c->folders->nodes[at]};
    (void)snprintf(folder, sizeof folder, WORK_FOLDER "/node-%u", o.node);
    (void)snprintf(log, sizeof log, "%s/log", folder);
    enum error_code rc = disk_make_folder(folder, err);
    if (rc == ERR_OK)
        rc = wal_open(&o, &wal, err);
    if (rc == ERR_OK)
        rc = wal_begin(wal, err);
    if (rc == ERR_OK)
        rc = fill_log(c, wal, at, err);
    if (rc == ERR_OK)
        rc = wal_commit(wal, err);
    wal_close(wal);
    return rc;
}

static enum error_code copy_state(struct conversion *c, shard_id shard, node_id node,
                                  struct error *err)
{
    char folder[64], file[80];
    uint64_t applied;
    (void)snprintf(folder, sizeof folder, WORK_FOLDER "/node-%u/shard-%u", node, shard);
    (void)snprintf(file, sizeof file, "%s/data.mdb", folder);
    enum error_code rc = disk_make_folder(folder, err);
    if (rc == ERR_OK)
        rc = store_copy_to(c->shards[shard].store, file, &applied, err);
    return rc == ERR_OK ? disk_sync_path(folder, err) : rc;
}

enum error_code nodes_write(struct conversion *c, struct error *err)
{
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < c->folders->n && rc == ERR_OK; i++)
        rc = write_log(c, i, err);
    for (shard_id i = 0; i < c->map.n_shards && rc == ERR_OK; i++) {
        const struct map_shard *place = &c->map.shards[i];
        char original[64];
        for (size_t k = 0; k < place->n_holders && rc == ERR_OK; k++)
            rc = copy_state(c, i, place->holders[k].node, err);
        shard_close(&c->shards[i]);
        (void)snprintf(original, sizeof original, WORK_FOLDER "/shard-%u", i);
        if (rc == ERR_OK)
            rc = folders_remove(original, err);
    }
    return rc;
}
