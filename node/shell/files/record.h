/* Numbers that a node remembers of each shard in its log. */
#ifndef FILES_RECORD_H
#define FILES_RECORD_H

#include <cluster/map.h>
#include <wal/wal.h>

enum record {
    RECORD_SINCE,     /* of the replica that is here, where that is not 0 (cluster/map.h) */
    RECORD_INSTALLED, /* how far a state goes that came from another replica */
    RECORD_SCRUBBED,  /* the erasures of which the replica's files are clean */
    RECORD_REMAINS /* under shard 0, for all: a shard has left since the log was last rewritten */
};

/* 0: there is none. ERR_CORRUPT with its name. */
enum error_code record_get(struct wal *wal, enum record which, shard_id shard, uint64_t *value,
                           struct error *err);
/* In a transaction. */
enum error_code record_put(struct wal *wal, enum record which, shard_id shard, uint64_t value,
                           struct error *err);
enum error_code record_forget(struct wal *wal, enum record which, shard_id shard,
                              struct error *err);

#endif
