/* The status of a node and of a router, for `oneidctl status` and `check`. No decision depends on
 * it. A node answers from its shards' last reports without using the log, so followers and nodes
 * that cannot write answer too.
 *
 * Routers forward a node's status unopened. Pointers borrow, as in command.h.
 */
#ifndef PROTO_STATUS_H
#define PROTO_STATUS_H

#include <base/arena.h>
#include <base/clock.h>
#include <base/error.h>
#include <cluster/slot.h>

enum status_role { STATUS_STANDBY = 0, STATUS_VOTER = 1, STATUS_SPARE = 2 };

/* A replica of the group, as another one knows it. */
struct status_member {
    node_id node;
    uint64_t folder; /* the rest of its replica id (membership/members.h); it changes when the
                        folder is recreated or gets the shard back */
    enum status_role role;
    uint64_t match; /* at the leader: stored there up to this index; else 0 */
};

/* The digest of a replica's state at a log index; all replicas must agree on it. Replicas answer at
 * different moments, so there is a mark for the last entry, and one each for the last index that is
 * a multiple of 2^6, 2^10, 2^14. */
enum { STATUS_MARKS = 4 };
struct status_mark {
    uint64_t index; /* 0: none yet */
    uint64_t digest;
};

struct status_replica {
    shard_id shard;
    uint64_t folder; /* its own, as in status_member */
    msec_t said_ms;  /* age of this report: an idle thread reports about once a second */
    bool is_leader;
    bool is_changing;    /* a membership change is in progress */
    bool is_fetching;    /* it is fetching another replica's state */
    struct bytes damage; /* why it has no state: it serves nothing until it has fetched one */
    node_id leader;      /* 0: not known */
    node_id wanted;      /* the leader that the map prefers */
    uint32_t wanted_voters;
    uint64_t term, commit, applied;
    uint64_t first, last; /* of the log */
    uint64_t snapshot;
    msec_t led_ms; /* time as leader; 0: not the leader */
    struct status_member *members;
    size_t n_members;
    uint64_t memtable_bytes, memtable_limit, disk_bytes, index_bytes, index_members;
    uint64_t catalogue;    /* version of the saved segments */
    msec_t dirty_ms;       /* age of the oldest change that is in no checkpoint */
    bool checkpoint_fails; /* the disk is full: it is tried again */
    uint64_t merging;      /* merges in flight */
    uint64_t stuck;        /* ... of these older than STATUS_STUCK_MS; set by the leader only */
    struct status_mark marks[STATUS_MARKS];
    uint64_t erasures; /* rises with each erase; the same on all replicas at one log index */
    uint64_t scrubbed; /* the greatest `erasures` of which its files and the node's log are clean */
    bool
        is_scrub_late; /* its last scrub failed, or it has waited for longer than `scrub_seconds` */
};

enum { STATUS_STUCK_MS = 60000 };

struct status_node {
    node_id node;
    uint64_t folder;
    msec_t wall_ms; /* its clock when it answered */
    msec_t up_ms;   /* since it started to serve */
    uint64_t map_epoch, map_digest, schema_digest;
    bool disk_full; /* the log cannot be written */
    bool is_stopping;
    bool has_remains; /* its files may hold data that `replicas` does not account for */
    uint64_t disk_free, disk_total; /* bytes, of the file system of its folder; 0: not known */
    uint64_t log_bytes;             /* of the log of all its shards, on disk */
    uint64_t refused;               /* malformed or foreign messages that came in */
    uint32_t checkpoint_seconds;    /* as its cluster file has it */
    struct status_replica *replicas;
    size_t n_replicas;
};

/* Parts of events that do not fit the schema and were left out, since the router was started.
 * Names, never values. */
struct status_ignored {
    struct bytes source, what; /* `what`: which part, and why */
    uint64_t count;
    msec_t last_ms;
};

struct status_router {
    uint16_t router;
    msec_t wall_ms, up_ms;
    uint64_t map_epoch, map_digest, schema_digest;
    uint64_t catalogue; /* the newest version that it knows; 0: none yet */
    uint64_t refused;
    uint64_t in_flight; /* requests */
    struct status_ignored *ignored;
    size_t n_ignored;
    uint64_t ignored_others; /* counts of rows that newer rows evicted */
};

/* Encoders append. Decoders return ERR_MALFORMED, ERR_NOMEM. */
void status_node_encode(const struct status_node *n, struct buf *out);
enum error_code status_node_decode(struct bytes b, struct arena *arena, struct status_node **out,
                                   struct error *err);
void status_router_encode(const struct status_router *r, struct buf *out);
enum error_code status_router_decode(struct bytes b, struct arena *arena,
                                     struct status_router **out, struct error *err);

#endif
