/* The log of a restored node's folder. It holds the first map of the generation, the digest of the
 * restore's plan, and the rules. The node picks its folder number at its first start, and begins
 * the logs of its shards once all founders agree (core/membership/members.h). */
#ifndef RESTORED_RESTORED_H
#define RESTORED_RESTORED_H

#include <cluster/map.h>
#include <wal/wal.h>

/* Makes `log/` in the node's folder, durably. Call it last: the folder must hold the states of the
 * node's shards, each at generation_start. `map`: cluster_map_restored. `rules`: no state has newer
 * ones. ERR_INVALID: the map, node or rules are not those of a restore. ERR_CONFLICT: the folder
 * has a log. ERR_IO, ERR_DISK_FULL. */
enum error_code restored_log_write(const char *node_folder, const struct cluster_map *map,
                                   node_id node, uint64_t plan_digest, uint32_t rules,
                                   struct error *err);

/* ERR_NOT_FOUND: no restore made this log, and the outputs are unchanged. ERR_CORRUPT. */
enum error_code restored_log_read(struct wal *wal, struct cluster_map *map, uint64_t *plan_digest,
                                  struct error *err);

#endif
