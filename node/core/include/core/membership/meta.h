/* The node's copy of the cluster map, stored in its log for the next start. Founders build the
 * first map from the cluster file; later ones come from shard 0. Loading checks the map against the
 * cluster file, so that a node never serves a folder with another layout. */
#ifndef MEMBERSHIP_META_H
#define MEMBERSHIP_META_H

#include <cluster/map.h>
#include <wal/wal.h>

/* ERR_MISMATCH: the map disagrees with the cluster file (name, number of shards, of replicas), the
 * message says how. */
enum error_code meta_check_map(const struct cluster_map *m, const struct cluster_config *c,
                               struct error *err);
/* ERR_NOT_FOUND: there is none yet. ERR_MISMATCH: as above. */
enum error_code meta_load_map(struct wal *w, const struct cluster_config *c,
                              struct cluster_map *out, struct error *err);
/* An encoded map, in the open transaction. */
enum error_code meta_put_map(struct wal *w, struct bytes map, struct error *err);

#endif
