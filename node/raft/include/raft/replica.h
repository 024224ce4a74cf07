/* A shard replica: Raft as a core. It has no clock, socket, disk, thread or log; events go in,
 * effects come out, and a shell performs them. The engine beneath is libraft's raft_step(), which
 * is never used bare: guard.c answers its known defects (docs/internals/raft.md).
 *
 * Use: replica_open, replica_restore for each stored log entry in order, replica_start, then events
 * one at a time. Each event fills a list of effects that the shell performs in order before the
 * next event. One owner, one thread; replicas share nothing.
 *
 * Writes are asynchronous: a WRITE is handed to the log and reported by replica_persisted
 * once durable. Writes become durable in the order of their numbers, or not at all (crash).
 */
#ifndef RAFT_REPLICA_H
#define RAFT_REPLICA_H

#include <base/bytes.h>
#include <base/clock.h>
#include <base/error.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* As stored in the log (wal_entry.type). Only commands mean something to the state machine. */
enum replica_entry_type { REPLICA_COMMAND = 1, REPLICA_BARRIER = 2, REPLICA_CHANGE = 3 };

struct replica_entry {
    uint64_t index, term;
    uint8_t type; /* enum replica_entry_type */
    struct bytes data;
};

/* A replica's role in its group. A standby stores the log and does not vote; a spare does
 * neither. */
enum replica_member_role {
    REPLICA_STANDBY = 0,
    REPLICA_VOTER = 1,
    REPLICA_SPARE = 2,
    REPLICA_GONE = 3 /* replica_change only: to be removed */
};

struct replica_member {
    uint64_t id;
    enum replica_member_role role;
    uint64_t match;  /* at the leader: the last index that is known to be stored there; else 0 */
    bool is_lagging; /* at the leader: it has yet to apply much of that, and is not promoted */
};

/* The start of a trimmed log, as in wal_snapshot. index 0: nothing was ever trimmed. */
struct replica_snapshot {
    uint64_t index, term;
    uint64_t conf_index;
    struct bytes conf; /* the encoded configuration that was committed at conf_index */
};

struct replica_options {
    uint64_t
        id; /* unique in the group; never 0; never reused after the replica has lost its disk */
    uint32_t seed;              /* of the random election time-outs; differs between replicas */
    msec_t election_timeout_ms; /* waits are drawn from [1, 2) of it; 0 = 1000 */
    msec_t heartbeat_ms;        /* below the election timeout; 0 = a tenth of it */
    unsigned max_inflight;      /* entries sent to one follower and not acknowledged; 0 = 256 */
    uint64_t trailing;          /* entries kept below a checkpoint, for followers that lag a bit */
    uint64_t trailing_bytes;    /* ... and at most this many bytes; 0 = no limit */
    uint64_t joining_bytes;     /* extra entries for followers that are fetching a state */
    uint64_t lag_bytes;         /* a follower lags with more to apply; 0 = never */
    size_t cache_bytes;         /* applied entries kept in memory for followers; 0 = 64 MiB.
                                   A group of one replica keeps none. */
    bool may_have_promised;     /* for a lease, before this start; replica_use_leases needs it */
};

/* The persisted state at start, without the entries. */
struct replica_persisted {
    uint64_t term, vote;
    struct replica_snapshot snapshot;
    uint64_t first_index; /* of the entries that follow by replica_restore; 0 reads as
                             snapshot.index + 1 */
    uint64_t applied; /* the durable state's index: at least first_index - 1; below snapshot.index
                         if a damaged state was replaced */
};

/* One transaction of the log, in this order: vote, entries, trim. */
struct replica_write {
    uint64_t seq; /* 1, 2, 3 ... */
    bool has_vote;
    uint64_t term, vote;
    /* n_entries > 0: drop the stored entries >= entries[0].index, then append these. */
    const struct replica_entry *entries;
    size_t n_entries;
    /* has_trim: drop the entries <= trim_upto and store the snapshot's metadata. */
    bool has_trim;
    uint64_t trim_upto;
    struct replica_snapshot snapshot;
};

struct replica_send {
    uint64_t to;        /* a replica of this group */
    uint64_t after_seq; /* may leave once this write is durable; 0 = at once */
    struct bytes bytes; /* may be lost, duplicated or delayed */
};

struct replica_role {
    bool leader;
    uint64_t term;
    uint64_t leader_id; /* 0 = not known */
};

/* A leader sent its snapshot because our log ends before its log begins. The shell fetches the
 * state at or above snapshot.index from `from`, replaces state and log by it (all entries dropped,
 * snapshot metadata stored) and reports replica_installed. Nothing is applied meanwhile. If that
 * fails, the shell closes the replica and opens it again from disk. */
struct replica_install {
    uint64_t from;
    struct replica_snapshot snapshot;
};

/* A follower needs entries that are no longer in memory: read from the log, then replica_loaded.
 * Not reading them is allowed; the follower then stays behind. */
struct replica_load {
    uint64_t index;
    size_t n;
};

enum replica_effect_type {
    REPLICA_WRITE,       /* .write: to the log. Its borrowed data stays valid until
                            replica_persisted(seq) or replica_close, longer than the other effects */
    REPLICA_SEND,        /* .send */
    REPLICA_APPLY,       /* .entry: the next committed entry, without gaps. Only a REPLICA_COMMAND
                            goes to the state machine; others just move the applied index */
    REPLICA_ROLE,        /* .role: leadership was won or lost, or another leader is known */
    REPLICA_READ_READY,  /* .token: all APPLYs before this effect make the read linearizable */
    REPLICA_READ_FAILED, /* .token: this replica does not lead; the caller asks another */
    REPLICA_INSTALL,     /* .install */
    REPLICA_LOAD,        /* .load */
    REPLICA_FATAL        /* .error: the contract is broken; the process must stop */
};

struct replica_effect {
    enum replica_effect_type type;
    union {
        struct replica_write write;
        struct replica_send send;
        struct replica_entry entry;
        struct replica_role role;
        uint64_t token;
        struct replica_install install;
        struct replica_load load;
        const struct error *error;
    };
};

/* Borrowed until the next call on the replica (but see REPLICA_WRITE). */
struct replica_effects {
    const struct replica_effect *list;
    size_t n;
};

struct replica_status {
    bool is_leader;
    uint64_t term, leader_id;
    uint64_t commit, applied; /* applied: emitted by APPLY */
    uint64_t snapshot, first, last, stored;
    size_t writes_pending;
    size_t cached_bytes; /* entry data in memory */
    unsigned n_voters, n_servers;
    bool is_changing; /* a configuration change is uncommitted, or a promotion is in progress */
};

/* The last time that another replica proved that this one's disk went back. */
struct replica_loss {
    uint64_t count;               /* of such times since replica_open */
    bool is_open;                 /* it has not caught up yet, and withholds its vote */
    uint64_t witness;             /* the replica that told it first; 0: replica_assume_loss */
    uint64_t term, index;         /* what it had then */
    uint64_t had_term, had_index; /* what it had had before, at least */
};

struct replica;

/* Entry 1 of a new group (index 1, term 1, REPLICA_CHANGE), identical bytes for all first voters:
 * each writes it, and term 1 without a vote, before its first start. Appended to `out`.
 * ERR_INVALID: no voter, an id that is 0 or a duplicate. */
enum error_code replica_bootstrap(const uint64_t *voters, size_t n, struct buf *out);

/* Copies the options. ERR_INVALID, ERR_NOMEM; ERR_CORRUPT: an invalid snapshot. */
enum error_code replica_open(const struct replica_options *o, const struct replica_persisted *p,
                             struct replica **out, struct error *err);
/* The next stored entry, in order, before replica_start; copies the data (only where it will still
 * be needed). ERR_CORRUPT: a gap, a falling term, an unreadable configuration. */
enum error_code replica_restore(struct replica *r, const struct replica_entry *e,
                                struct error *err);
/* WRITEs may be pending, if no thread reads them any more. Accepts NULL. */
void replica_close(struct replica *r);

/* Events. `now` is monotonic and never falls. After a REPLICA_FATAL they return ERR_INTERNAL and do
 * nothing. ERR_INTERNAL always comes with a REPLICA_FATAL. */

/* A sole voter becomes leader at once: its ROLE is among the effects. ERR_CORRUPT and a
 * REPLICA_FATAL when the persisted parts contradict each other. */
enum error_code replica_start(struct replica *r, msec_t now, struct replica_effects *out);
/* Call it at replica_next_timeout. Earlier calls do nothing. */
enum error_code replica_tick(struct replica *r, msec_t now, struct replica_effects *out);
/* Appends each command as one entry, all together; copies. The entries get the indexes from
 * *first_index on, under the current term (replica_status): an APPLY with this index and another
 * term means that the command is lost. ERR_NOT_LEADER, ERR_NOMEM, ERR_INVALID (n = 0, an empty
 * command). */
enum error_code replica_submit(struct replica *r, msec_t now, const struct bytes *commands,
                               size_t n, uint64_t *first_index, struct replica_effects *out);
/* All writes up to `seq` are durable. */
enum error_code replica_persisted(struct replica *r, msec_t now, uint64_t seq,
                                  struct replica_effects *out);
/* A message from another replica. ERR_MALFORMED drops it. */
enum error_code replica_receive(struct replica *r, msec_t now, uint64_t from, struct bytes message,
                                struct replica_effects *out);
/* A hint that the process of replica `id` has died, because its connections closed. It speeds up
 * the failover: followers forget that leader, and the voters start elections one after the other, a
 * heartbeat apart, without waiting for their election timeouts. A wrong hint is harmless: a live
 * leader is heard again within a heartbeat, and replicas that hear it refuse to vote. */
enum error_code replica_peer_lost(struct replica *r, msec_t now, uint64_t id,
                                  struct replica_effects *out);
/* The state is durable up to `index` (<= applied). The resulting WRITE trims the log up to
 * `trailing` entries below it. Does nothing if `index` is not above the last checkpoint, or while
 * another trim is pending. ERR_INVALID: `index` is above the last APPLY. */
enum error_code replica_checkpointed(struct replica *r, msec_t now, uint64_t index,
                                     struct replica_effects *out);
/* Drops trailing entries up to `upto`, which the durable state holds, even if followers lack them.
 * Nothing happens while another trim is pending. ERR_INVALID: above the snapshot, or not applied.
 */
enum error_code replica_trim(struct replica *r, msec_t now, uint64_t upto,
                             struct replica_effects *out);
/* The `upto` of a replica_trim that leaves about `bytes` of trailing entries, and at least one. */
uint64_t replica_trailing_start(const struct replica *r, uint64_t bytes);
/* Frees large buffers, and the applied entries in memory: a follower gets those by a LOAD. */
void replica_drop_cache(struct replica *r);
/* Changes the trailing limits of replica_options. */
void replica_set_trailing(struct replica *r, uint64_t trailing);
/* The state has applied the entries up to here, of those that APPLY has handed out. */
void replica_set_applied(struct replica *r, uint64_t index);
/* Checkpoints keep the entries from `index` on, within `joining_bytes`. 0: none. */
void replica_keep_from(struct replica *r, uint64_t index);
/* For the child of a split. `has_child`: checkpoints keep `joining_bytes` of entries. `pinned`: no
 * trim at all takes this entry or a later one; 0: none. */
void replica_keep_for_child(struct replica *r, bool has_child, uint64_t pinned);
/* A linearizable read: READ_READY or READ_FAILED with this token, now or later, exactly once
 * (replica_close drops silently). */
enum error_code replica_read(struct replica *r, msec_t now, uint64_t token,
                             struct replica_effects *out);
/* The state of the INSTALL is durable, and contains all entries up to `applied`. */
enum error_code replica_installed(struct replica *r, msec_t now, uint64_t applied,
                                  struct replica_effects *out);
/* Entries that a LOAD asked for, in order; borrowed for the call. Fewer or none is fine. */
enum error_code replica_loaded(struct replica *r, msec_t now, const struct replica_entry *entries,
                               size_t n, struct replica_effects *out);

/* The leader changes one replica: adds it as a standby or spare, promotes, demotes or removes it. A
 * promotion waits until the replica has caught up, and may be abandoned silently: check
 * replica_members. A removed id may return if its disk still has its votes and entries; a replica
 * that lost its disk needs a new id.
 *
 * ERR_NOT_LEADER. ERR_BUSY: another change is in progress, or this leader is still committing the
 * first entry of its term; retry soon. ERR_INVALID: nothing would change, a new replica would be a
 * voter, or the target is the leader, which must transfer leadership first. */
enum error_code replica_change(struct replica *r, msec_t now, uint64_t id,
                               enum replica_member_role role, struct replica_effects *out);
/* Appends an entry without a command. ERR_NOT_LEADER, ERR_BUSY, ERR_NOMEM. */
enum error_code replica_barrier(struct replica *r, msec_t now, struct replica_effects *out);
/* Transfers leadership to a voter (0 = any). Submits are refused meanwhile. The transfer is
 * abandoned after an election timeout. It works best when nothing is in flight. ERR_NOT_LEADER,
 * ERR_NOT_FOUND, ERR_BUSY. */
enum error_code replica_transfer(struct replica *r, msec_t now, uint64_t to,
                                 struct replica_effects *out);
/* The newest configuration, committed or not (at most 64 replicas). Fills at most `max`, and
 * returns the total number. */
size_t replica_members(const struct replica *r, struct replica_member *list, size_t max);

/* The maximum age of a follower's state, in ms since the arrival of a leader's message whose commit
 * index is applied. False: unknown, at a leader (which uses replica_read) or before any leader was
 * heard. */
bool replica_age(const struct replica *r, msec_t now, msec_t *out);

/* Borrows the entry until the next event. False: it is not in memory. */
bool replica_peek(const struct replica *r, uint64_t index, struct replica_entry *out);
/* Term of the entry or of the snapshot at `index`; 0 = not known. */
uint64_t replica_term_at(const struct replica *r, uint64_t index);

/* Guards against a disk that went back. A replica without a leader asks the others before it takes
 * part. Call it before replica_start, or between events. */
void replica_use_witnesses(struct replica *r, msec_t now);
/* Another replica on the same disk has a proven loss. If this one still lacks an answer, it acts as
 * if it had one too. Call it between events. */
void replica_assume_loss(struct replica *r);
const struct replica_loss *replica_get_loss(const struct replica *r);

/* From here on it asks for a lease as a leader, and promises one as a follower. Call it between
 * events. */
void replica_use_leases(struct replica *r);
/* Leases need a clock that never stops: the `now` of the following events, plus `lag_ms`. That sum
 * never falls, and is read after the event's message or read has arrived. */
void replica_set_clock_lag(struct replica *r, msec_t lag_ms);
/* True: it leads, and at the last event no other replica could. Reads need no probe then. */
bool replica_has_lease(const struct replica *r);

/* The time of the next replica_tick; later than the last event. */
msec_t replica_next_timeout(const struct replica *r);
void replica_get_status(const struct replica *r, struct replica_status *out);

/* Call it once, at the start of a process. ERR_MISMATCH: the loaded libraft is not the release that
 * this code and its guards are written for. */
enum error_code replica_check_engine(struct error *err);

#endif
