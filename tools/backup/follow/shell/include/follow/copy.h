/* Copies one shard's state from a node into an archive, through a temporary file in $TMPDIR, else
 * /var/tmp. The file has no name, so no crash leaves it behind. Blocks; any thread. */
#ifndef FOLLOW_COPY_H
#define FOLLOW_COPY_H

#include <archive/archive.h>
#include <follow/nodes.h>

/* Bytes. Other threads may read it. */
struct copy_progress {
    _Atomic uint64_t size; /* 0: the node is still making the copy */
    _Atomic uint64_t fetched, stored;
};

struct copy_order {
    const struct nodes_access *access;
    const struct cluster_map *map;
    struct archive *archive;
    struct archive_base *base;
    shard_id shard;
    node_id node;
    uint64_t at_least;          /* the log index that the copy must hold */
    uint64_t rate;              /* bytes a second from the node; 0: any */
    const atomic_bool *is_void; /* ends the fetch, like access->is_stopped; may be NULL */
    struct copy_progress *progress;
};

/* Fills base->copies[shard], and raises base->rules to the copy's. */
enum error_code copy_shard(const struct copy_order *o, struct error *err);

#endif
