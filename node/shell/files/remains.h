/* Removes the entries and files of a replica that has left the node. After a crash at any point,
 * the next start removes the rest. */
#ifndef FILES_REMAINS_H
#define FILES_REMAINS_H

#include "shard_folder.h"
#include "shared_log.h"

/* The log's holder, in a transaction: drops a bounded part. `*done`: it was the last one. */
enum error_code remains_forget(struct shared_log *log, shard_id shard, bool *done,
                               struct error *err);
/* Before a replica is opened: removes one with another `since` (cluster/map.h). */
enum error_code remains_renew(const struct shard_folder *f, struct shared_log *log, uint32_t since,
                              struct error *err);
/* At start: removes all replicas that the map does not have on this node. */
enum error_code remains_clean(struct process *p, struct shared_log *log,
                              const struct cluster_map *map, struct error *err);
/* May the disk hold data of a shard that `status` does not list? Any thread. */
bool remains_exist(struct process *p, struct shared_log *log, const Oneid__V1__StatusNode *status);

#endif
