/* The resume token of who follows a watched segment: where he stands in each shard. Opaque to
 * clients: a version, what it belongs to, a place for each shard and a check sum, as hex digits. */
#ifndef WATCH_WATCH_CURSOR_H
#define WATCH_WATCH_CURSOR_H

#include <base/arena.h>
#include <base/error.h>
#include <cluster/slot.h>
#include <proto/watch.h>

struct watch_position {
    enum watch_from from;
    uint64_t log_index;
    one_id member;
};

struct watch_cursor {
    uint64_t cluster_id;
    uint64_t segment; /* hash of its name */
    uint64_t number;  /* of the follower: never 0, the same through all his tokens */
    int32_t day;      /* on which the shards were last told that the segment is followed */
    size_t n_shards;
    struct watch_position *places;
};

/* Appends the text. */
void watch_cursor_put(const struct watch_cursor *t, struct buf *out);
/* ERR_INVALID: not a whole token, or of another version; ERR_NOMEM. `places` live in `arena`. */
enum error_code watch_cursor_parse(struct bytes text, struct arena *arena, struct watch_cursor *out,
                                   struct error *err);

#endif
