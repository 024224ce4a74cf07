/* Finds the map and the newest state of each shard, and proves that no log has more than that. */
#include "conversion.h"

#include <core/membership/members.h>
#include <raft/replica.h>

#include <base/alloc.h>

#include <stdlib.h>

#define SETTLE                                                                                     \
    "start release 0.1 without senders, wait until 'oneidctl check' finds nothing and 'oneidctl "  \
    "stats' shows no merge, then stop the routers, then the nodes"

/* --- logs --- */

static void raise_to(uint64_t *most, uint64_t value)
{
    *most = value > *most ? value : *most;
}

/* Keys have a big-endian shard. NULL: the cluster file has no such shard. */
static struct shard *shard_of_key(struct conversion *c, struct reader *key)
{
    unsigned high = reader_u8(key), number = high << 8 | reader_u8(key);
    return key->ok && number < c->config->n_shards ? &c->shards[number] : NULL;
}

/* An entry: shard, be64 index -> u64 term, u8 type, data. A vote: 'v', shard -> u64 term, u64 vote.
 * A snapshot: 's', shard -> u64 index, and more. */
static void read_positions(struct conversion *c, struct old_file *log)
{
    for (struct old_scan s = old_scan_of(log, OLD_ROWS, bytes_of_str("")); old_scan_next(&s);) {
        struct reader key = reader_of(s.key), entry = reader_of(s.value);
        struct shard *shard = shard_of_key(c, &key);
        (void)reader_u64(&entry);
        if (shard && reader_u8(&entry) == REPLICA_COMMAND)
            raise_to(&shard->needed, reader_be64(&key));
    }
    for (struct old_scan s = old_scan_of(log, OLD_RECORDS, bytes_of_str("")); old_scan_next(&s);) {
        struct reader key = reader_of(s.key), value = reader_of(s.value);
        uint8_t kind = reader_u8(&key);
        struct shard *shard = shard_of_key(c, &key);
        if (shard && (kind == 'v' || kind == 's'))
            raise_to(kind == 'v' ? &shard->term : &shard->needed, reader_u64(&value));
    }
}

static enum error_code take_map_if_newer(struct conversion *c, struct bytes encoded,
                                         struct error *err)
{
    if (encoded.len == 0)
        return ERR_OK;
    struct cluster_map *map = alloc_or_abort(sizeof *map);
    enum error_code rc = cluster_map_decode(encoded, map, err);
    if (rc == ERR_OK &&
        (map->n_shards != c->config->n_shards || map->n_replicas != c->config->n_replicas))
        rc = error_set(err, ERR_MISMATCH,
                       "the folders have shards: %u and replicas: %u; restore these values in the "
                       "cluster file",
                       map->n_shards, map->n_replicas);
    if (rc == ERR_OK && map->epoch >= c->map.epoch)
        c->map = *map;
    free(map);
    return rc;
}

static enum error_code open_log(struct conversion *c, node_id id, struct old_node *node,
                                struct error *err)
{
    struct members members;
    enum error_code rc = old_file_open_log(&node->log, c->map.cluster_id, id, err);
    if (rc != ERR_OK)
        return rc;
    node->members = old_file_get(&node->log, OLD_RECORDS, bytes_of_str("mmembers"));
    members_init(&members, &c->map, id, 1);
    if (members_decode(&members, node->members, err) != ERR_OK)
        return error_wrap(err, "%s", node->log.disk.file);
    node->folder = members_self(&members)->folder;
    read_positions(c, &node->log);
    return take_map_if_newer(c, old_file_get(&node->log, OLD_RECORDS, bytes_of_str("mcluster_map")),
                             err);
}

/* --- states --- */

static enum error_code open_replica(struct conversion *c, shard_id shard, node_id node,
                                    struct error *err)
{
    struct old_file *best = &c->shards[shard].old, other = {0};
    if (folders_find(c->folders, node) < 0)
        return error_set(err, ERR_NOT_FOUND,
                         "node-%u is missing, and holds shard %u: copy the folders of all nodes "
                         "here. If the node is lost, replace it with release 0.1 first",
                         node, shard);
    enum error_code rc = old_file_open_state(&other, c->map.cluster_id, node, shard, err);
    if (rc == ERR_OK && (!best->txn || other.disk.mark > best->disk.mark)) {
        old_file_close(best);
        *best = other;
    } else {
        old_file_close(&other);
    }
    return rc;
}

static enum error_code open_shard(struct conversion *c, shard_id shard, struct error *err)
{
    struct shard *s = &c->shards[shard];
    const struct map_shard *place = &c->map.shards[shard];
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < place->n_holders && rc == ERR_OK; i++)
        rc = open_replica(c, shard, place->holders[i].node, err);
    if (rc != ERR_OK)
        return rc;
    if (s->needed > s->old.disk.mark)
        return error_set(err, ERR_BUSY,
                         "shard %u has log entries that no replica has applied: " SETTLE, shard);
    struct old_scan merges = old_scan_of(&s->old, OLD_ROWS, kind_key(KIND_FLIGHT));
    if (old_scan_next(&merges))
        return error_set(err, ERR_BUSY, "shard %u has an unfinished merge: " SETTLE, shard);
    s->index = s->old.disk.mark;
    raise_to(&s->index, 1);
    raise_to(&s->term, 1);
    return ERR_OK;
}

static enum error_code check_settled(const struct cluster_map *map, struct error *err)
{
    for (shard_id i = 0; i < map->n_shards; i++) {
        if (map->shards[i].is_moving)
            return error_set(err, ERR_BUSY, "shard %u is moving between nodes: " SETTLE, i);
    }
    return ERR_OK;
}

enum error_code old_cluster_open(struct conversion *c, struct error *err)
{
    enum error_code rc = ERR_OK;
    cluster_map_init(&c->map, c->config);
    for (size_t i = 0; i < c->folders->n && rc == ERR_OK; i++)
        rc = open_log(c, c->folders->nodes[i], &c->nodes[i], err);
    if (rc == ERR_OK)
        rc = check_settled(&c->map, err);
    for (shard_id i = 0; i < c->map.n_shards && rc == ERR_OK; i++)
        rc = open_shard(c, i, err);
    if (rc != ERR_OK)
        return rc;
    /* The nodes may have stopped before they stored the last change. A change that moves no shard
     * leaves the holders as they are. */
    struct bytes row = old_file_get(&c->shards[MAP_AUTHORITY].old, OLD_ROWS, kind_key(KIND_MAP));
    rc = take_map_if_newer(c, row, err);
    return rc == ERR_OK ? check_settled(&c->map, err) : rc;
}

void old_cluster_close(struct conversion *c)
{
    for (size_t i = 0; i < c->folders->n; i++)
        old_file_close(&c->nodes[i].log);
    for (size_t i = 0; i < c->config->n_shards; i++)
        old_file_close(&c->shards[i].old);
}
