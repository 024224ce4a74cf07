#include <restored/restored.h>

#include <cluster/generation.h>
#include <cluster/rules.h>

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

/* The record `restored`, little-endian: u64 digest of the plan | the encoded first map. The record
 * `rules` is that of every node. */
static const char RESTORED_NAME[] = "restored", RULES_NAME[] = "rules";

static enum error_code check(const struct cluster_map *map, node_id node, uint32_t rules,
                             struct error *err)
{
    if (!epoch_is_restored(map->epoch))
        return error_set(err, ERR_INVALID, "expected the first map of a restored cluster");
    if (!cluster_map_node(map, node))
        return error_set(err, ERR_INVALID, "the restored cluster has no node %u", node);
    if (rules < RULES_SERVED || rules > RULES_NEWEST)
        return error_set(err, ERR_INVALID, "a restored cluster cannot have rules %u", rules);
    return ERR_OK;
}

static enum error_code put_records(struct wal *wal, const struct cluster_map *map,
                                   uint64_t plan_digest, uint32_t rules, struct error *err)
{
    struct buf record = {0};
    uint8_t number[4];
    bytes_store_u32(number, rules);
    buf_put_u64(&record, plan_digest);
    cluster_map_encode(map, &record);
    enum error_code rc = wal_begin(wal, err);
    if (rc == ERR_OK)
        rc = wal_put_meta(wal, RULES_NAME, bytes_of(number, sizeof number), err);
    if (rc == ERR_OK)
        rc = wal_put_meta(wal, RESTORED_NAME, buf_bytes(&record), err);
    buf_free(&record);
    return rc == ERR_OK ? wal_commit(wal, err) : rc;
}

enum error_code restored_log_write(const char *node_folder, const struct cluster_map *map,
                                   node_id node, uint64_t plan_digest, uint32_t rules,
                                   struct error *err)
{
    char path[PATH_MAX];
    struct wal *wal = NULL;
    struct wal_options o = {.path = path, .cluster_id = map->cluster_id, .node = node};
    enum error_code rc = check(map, node, rules, err);
    if (rc != ERR_OK)
        return rc;
    if ((size_t)snprintf(path, sizeof path, "%s/log", node_folder) >= sizeof path)
        return error_set(err, ERR_INVALID, "the path of the data folder is too long");
    if (access(path, F_OK) == 0)
        return error_set(err, ERR_CONFLICT, "%s exists: a restore needs a fresh folder", path);
    rc = wal_open(&o, &wal, err);
    if (rc == ERR_OK)
        rc = put_records(wal, map, plan_digest, rules, err);
    wal_close(wal);
    return rc;
}

enum error_code restored_log_read(struct wal *wal, struct cluster_map *map, uint64_t *plan_digest,
                                  struct error *err)
{
    struct buf record = {0};
    enum error_code rc = wal_get_meta(wal, RESTORED_NAME, &record, err);
    if (rc == ERR_OK) {
        struct reader r = reader_of(buf_bytes(&record));
        *plan_digest = reader_u64(&r);
        if (cluster_map_decode(reader_take(&r, reader_left(&r)), map, NULL) != ERR_OK ||
            !epoch_is_restored(map->epoch))
            rc = error_set(err, ERR_CORRUPT, "the log's record of the restore is damaged");
    }
    buf_free(&record);
    return rc;
}
