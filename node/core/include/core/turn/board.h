/* The facts that a node's loops share with each other and with the shell: the map, the members, the
 * cluster's time, and each shard's last report of itself. Any thread; no call waits for long. */
#ifndef TURN_BOARD_H
#define TURN_BOARD_H

#include <base/logger.h>
#include <cluster/split.h>
#include <core/membership/members.h>
#include <core/turn/folds.h>
#include <core/turn/memory.h>
#include <core/turn/mail.h>
#include <core/turn/pace.h>
#include <core/turn/yield.h>
#include <metrics/metrics.h>

#include <pthread.h>
#include <stdatomic.h>

/*   ABSENT ─▶ OPENING ─▶ RUNNING ─▶ DROPPING ─▶ REMOVING ─▶ ABSENT
 *              ▲   ▼                   ▲
 *              LOST ───────────────────┘       A full disk leads from OPENING back to ABSENT.
 * The founder of a split's child goes through SEEDING like through LOST.
 * An absent shard is dropped too, if it may have files that the map no longer wants. A replica
 * that gives up a snapshot keeps its files: it goes from DROPPING to ABSENT, and opens again. */
enum shard_phase {
    SHARD_ABSENT,
    SHARD_OPENING,
    SHARD_RUNNING,
    SHARD_LOST,     /* its state is damaged: it fetches another replica's */
    SHARD_DROPPING, /* it closes, and waits for its jobs */
    SHARD_REMOVING,
    SHARD_SEEDING /* it fetches the state of its parent */
};

enum { GROUP_MEMBERS_MAX = 64 };

struct shard_report {
    Oneid__V1__StatusReplica status; /* board_read_report points it at the rest */
    bool has_caught_up; /* it has replayed its log and come up to the leader since it opened */
    char damage[DAMAGE_BYTES];
    Oneid__V1__StatusMark marks[STATUS_MARKS];
    Oneid__V1__StatusMember members[GROUP_MEMBERS_MAX];
    Oneid__V1__StatusMark *mark_list[STATUS_MARKS];
    Oneid__V1__StatusMember *member_list[GROUP_MEMBERS_MAX];
};

/* Why a shard did not take a message of commands or reads. */
enum refused_for {
    REFUSED_NOT_LEADER,
    REFUSED_DISK_FULL,
    REFUSED_BUSY,
    REFUSED_SHUTDOWN,
    REFUSED_MALFORMED,
    REFUSED_KINDS
};

struct shard_metrics {
    metric entries, commands, reads, elections, refused[REFUSED_KINDS];
    metric lease_reads;    /* reads and queries for which a lease spared the probe */
    metric rollbacks;      /* times that the replica learned that its disk went back */
    struct latency commit; /* from an entry's submission here to its answers */
    metric in_flight;      /* entries submitted and not committed */
    metric sends_held;     /* messages to others that wait for the disk */
    metric unscrubbed_s;   /* age of the oldest erasure that its files may still hold */
    metric live_voters;    /* at the leader: those heard within an election timeout */
    metric is_quiet;       /* 1: beats stand in for its Raft heartbeats */
    metric events, duplicates, merges, refused_links, profiles, identities; /* of the state */
    metric table_bytes, buffer_bytes, entry_bytes; /* RAM of the store, and of cached entries */
};

/* Written by the shard's loop, but for `settled`. */
struct board_shard {
    _Atomic int phase; /* enum shard_phase */
    _Atomic bool is_leader;
    _Atomic bool yields;      /* a task works on it, and that work may wait: shard/background.h */
    _Atomic uint64_t settled; /* the newest map_shard.changed that a leader has fulfilled */
    /* For the shard's replies: no entry that a read can see has a later time. It never falls. 0:
     * the replica has no state yet. */
    _Atomic msec_t clock_ms;
    /* The versions of the look-up tables that its state and its last checkpoint name. */
    _Atomic uint64_t tables, tables_durable;
    uint64_t heeded_losses; /* the board's `losses` that its replica was told of */
    struct shard_metrics metrics;
    msec_t reported_ms; /* under the board's lock, like `report`; monotonic; 0: never */
    struct shard_report report;
};

struct board {
    /* Constant. */
    const struct cluster_config *config;
    const struct cluster_map
        *slots; /* the map that the folder would found from: cluster id, slots */
    node_id node;
    struct log *log;
    uint64_t queue_bytes; /* the limit of `queues` */
    uint16_t n_loops;
    struct board_shard *shards; /* by id, CLUSTER_SHARDS_MAX of them */
    struct queues *queues;
    struct table_copy *tables; /* may be NULL */

    struct memory_budget budget;
    /* Set by the shell: the log has waited for the disk for so long. 0: it does not hang. */
    _Atomic msec_t disk_hang_ms;
    _Atomic msec_t no_room_ms;    /* monotonic: when a checkpoint last failed; 0: never */
    _Atomic uint64_t check_steps; /* rises with the work on checks */

    _Atomic folder_id folder;  /* may change until the node has founded or joined */
    _Atomic bool disk_full;    /* set by the shell: the log cannot be written */
    _Atomic bool is_cold;      /* set by the shell: reading rows has lately waited for the disk */
    _Atomic bool is_starved;   /* the same, and more than once for each command */
    _Atomic uint64_t refused;  /* malformed or foreign messages */
    _Atomic uint64_t losses;   /* proofs, in any shard, that the disk went back */
    _Atomic uint64_t epoch;    /* of `map` */
    _Atomic uint16_t n_groups; /* the most that `slots` or a map has had */
    _Atomic uint16_t founding_shards; /* of `map` */
    _Atomic uint64_t ended_split;     /* of `split_end` */
    _Atomic uint64_t saved_epoch;     /* of the map in the log */
    _Atomic uint32_t rules;           /* that the folder has recorded, durably */
    _Atomic msec_t time_ahead;        /* the cluster's time minus the monotonic clock */

    _Atomic bool is_map_confirmed; /* since the start, the other nodes could tell of a newer one */

    /* Of the look-up tables, as far as the node has heard: the oldest version that shard 0 keeps,
     * and the newest. 0: the cluster has no copied rows. */
    _Atomic uint64_t tables_oldest, tables_newest;
    _Atomic uint64_t tables_news; /* rises when a node's copy may have changed */

    _Atomic unsigned yield_pace;     /* of `yield` */
    _Atomic msec_t folds_hurried_ms; /* monotonic: until then no fold yields, as one cannot wait */

    pthread_mutex_t lock; /* of the rest */
    struct board_map *map;
    struct members members;
    struct pace pace;
    struct folds folds;
    struct yield yield;
    struct split_end split_end;
};

/* The caller sets the constant fields but `shards` and `queues`, and zeroes the rest. */
void board_init(struct board *b);
void board_close(struct board *b);

/* True while the log or a checkpoint cannot be written. */
bool board_lacks_room(const struct board *b, msec_t now);
/* Never 0: release 0.6 takes that for a node which counts no steps. */
static inline uint64_t board_check_steps(const struct board *b)
{
    return b->check_steps + 1;
}

/* Copies the map. */
void board_put_map(struct board *b, const struct cluster_map *map);
/* The present map, to be released. NULL: the node has none yet. */
const struct cluster_map *board_hold_map(struct board *b);
/* Accepts NULL. */
void board_release_map(const struct cluster_map *map);

void board_put_members(struct board *b, const struct members *m);
void board_read_members(struct board *b, struct members *out);
/* The newest folder of a node; 0: not heard of. */
folder_id board_folder_of(struct board *b, node_id node);
/* The folder with which a node founded the cluster; 0: this node is no founder. */
folder_id board_founder_of(struct board *b, node_id node);

/* When the node was last heard; monotonic. 0: never. */
msec_t board_heard_ms(struct board *b, node_id node);

/* The newest version in the node's copy of the look-up tables, by its last hello. */
uint64_t board_tables_of(struct board *b, node_id node);
/* Raises `tables_oldest` and `tables_newest`. */
void board_hear_of_tables(struct board *b, uint64_t oldest, uint64_t newest);

/* The outcome of the latest split that the node knows of. */
void board_put_split_end(struct board *b, struct split_end end);
struct split_end board_split_end(struct board *b);

/* The cluster's time at the monotonic time `now`; 0: not known yet. */
msec_t board_time_ms(struct board *b, msec_t now);

/* NULL withdraws the last report. */
void board_put_report(struct board *b, shard_id shard, msec_t now, const struct shard_report *r);
/* False: the shard is not here, or has not reported yet. */
bool board_read_report(struct board *b, shard_id shard, msec_t now, struct shard_report *out);

/* yield_hear, under the lock. */
void board_hear_waits(struct board *b, struct yield_count waits, msec_t now);
/* The pace of a task's work on the shard. */
static inline unsigned board_pace_of(const struct board *b, shard_id shard)
{
    return b->shards[shard].yields ? b->yield_pace : YIELD_FULL;
}

/* The functions of pace.h, under the lock. */
bool board_take_scrub_turn(struct board *b, msec_t since, msec_t now);
void board_give_scrub_turn(struct board *b);
void board_charge_scrub(struct board *b, msec_t work_ms, msec_t now);

/* As in folds.h. The shell tells the room before each step of a fold. */
bool board_begin_fold(struct board *b, struct folds_need need);
void board_end_fold(struct board *b, struct folds_need need);
void board_put_fold_room(struct board *b, struct folds_need room);

#endif
