/* The shards of an archive: a cluster map of which only slots and origins count. No I/O. */
#ifndef RESTORE_LAYOUT_H
#define RESTORE_LAYOUT_H

#include <archive/archive.h>
#include <cluster/map.h>

/* The base's shards, and those that its logs add. A salvage during a split has the child too.
 * `n_sure` of them exist at every time of the base. ERR_CORRUPT, ERR_MISMATCH. */
enum error_code layout_of_base(const struct archive_base *b, const struct archive_reach *reach,
                               struct cluster_map *out, size_t *n_sure, struct error *err);
/* Takes back the last splits. */
void layout_shrink(struct cluster_map *layout, size_t n_shards);
/* Does the base have a copy of the shard, or of an ancestor that still had its slots? */
bool layout_is_covered(const struct cluster_map *layout, const struct archive_base *b,
                       shard_id shard);

/* ERR_MISMATCH: the cluster file does not fit. */
enum error_code layout_check(const struct cluster_map *layout, const struct cluster_config *c,
                             struct error *err);
/* The first map of a restored cluster: these shards, on the file's nodes. */
void layout_place(const struct cluster_map *layout, const struct cluster_config *c,
                  uint32_t generation, struct cluster_map *out);

static inline bool base_has_copy(const struct archive_base *b, size_t shard)
{
    return shard < b->n_shards && b->copies[shard].token != 0;
}

#endif
