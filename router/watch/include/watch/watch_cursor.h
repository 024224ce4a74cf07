/* A watcher's position in each shard. It is opaque to clients: hex digits of a version, the
 * cluster, its generation, the segment, a place for each shard, and a checksum. */
#ifndef WATCH_WATCH_CURSOR_H
#define WATCH_WATCH_CURSOR_H

#include <base/arena.h>
#include <base/error.h>
#include <cluster/slot.h>
#include <proto/watch.h>

/* With WATCH_NOW the two numbers are times, or 0: see segment_index/watch.h. */
struct watch_position {
    enum watch_from from;
    uint64_t log_index;
    one_id member;
};

struct watch_cursor {
    uint64_t cluster_id;
    uint32_t generation; /* cluster/generation.h */
    uint64_t segment;    /* hash of its name */
    uint64_t number;     /* of the watcher: never 0, the same in all its cursors */
    int32_t day;         /* when the shards were last told that the segment is watched */
    size_t n_shards;
    struct watch_position *places;
    bool is_split; /* a split has made one of the shards; releases without splits refuse it */
};

/* Appends the text. */
void watch_cursor_put(const struct watch_cursor *t, struct buf *out);
/* ERR_INVALID: a damaged cursor, or one of another version; ERR_NOMEM. `places` live in `arena`. */
enum error_code watch_cursor_parse(struct bytes text, struct arena *arena, struct watch_cursor *out,
                                   struct error *err);

#endif
