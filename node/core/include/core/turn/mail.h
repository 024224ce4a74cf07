/* The events and effects of a node's core. A mail has one owner; handing it over moves it.
 *
 * A job is an effect that comes back as an event: the shell fills in the fields behind "→" and
 * gives the same mail to loop `loop`, exactly once unless the process ends. A failure that is not
 * listed for a job is final: the shell ends the process. Mail about a replica has `shard` set. */
#ifndef TURN_MAIL_H
#define TURN_MAIL_H

#include <cluster/map.h>
#include <core/turn/queues.h>
#include <proto/envelope.h>
#include <proto/frame.h>
#include <raft/replica.h>
#include <state/state.h>

enum mail_kind {
    /* Events that the shell makes. All but STOP go to loop 0. */
    MAIL_REQUEST,    /* a message at the server: peer, bytes, node (see node_claim) */
    MAIL_LINK_REPLY, /* a message at the link to `node`: bytes */
    MAIL_LINK_ENDED, /* a connection of the link to `node` closed */
    MAIL_PEER_GONE,  /* the server's connection `peer` closed */
    MAIL_STOP,       /* to each loop: transfer leadership, finish, write checkpoints */

    /* effects.loops: the shell gives them to loop `loop`, in order. */
    MAIL_SHARD_REQUEST, /* peer, bytes, envelope */
    MAIL_SHARD_REPLY,   /* of another replica: node, bytes, envelope */
    MAIL_BUNDLE,        /* node, bytes, envelope.body: items for the loop's shards (bundle.h) */
    MAIL_RELAY,         /* node, bytes, envelope: a MESSAGE_RELAY, also of this node */
    MAIL_CANCEL,        /* peer, and envelope or flag: see mail_cancels */
    MAIL_NODE_LOST,     /* the process of `node` has probably ended */
    MAIL_MAP,           /* bytes: a cluster map that shard 0 has committed */

    /* effects.network: performed in order. Messages may get lost. */
    MAIL_ANSWER,     /* bytes and envelope.type, through the server to `peer` */
    MAIL_SEND,       /* bytes, through the link to `node` */
    MAIL_OPEN_LINK,  /* to `node`, in place of an earlier one; bytes: its endpoint, with a NUL */
    MAIL_CLOSE_LINK, /* to `node` */

    /* effects.log: jobs. Each begins when the WRITEs and SAVEs before it are durable, or shares
     * their record; these wait while the disk is full (board.disk_full) and come back in order. */
    MAIL_WRITE,        /* write, which borrows from the replica */
    MAIL_SAVE_MAP,     /* bytes: cluster_map_encode; number: its epoch */
    MAIL_SAVE_MEMBERS, /* bytes: members_encode; number: the rules to record */
    MAIL_LOAD,         /* at most `n` entries from index `number` on → entries, n. It may
                          be a PULL or a RELAY, whose other fields stay */
    MAIL_SCRUB_LOG,    /* replaces all segments, then records `number` erasures → code */
    MAIL_OPEN,         /* opening → code, state, opening */
    MAIL_INSTALL, /* The log drops all entries and begins after write.snapshot. Then the fetched
                     state, which is at index `number`, replaces the old one →
                     state, or code UNAVAILABLE as in an opening */
    MAIL_REMOVE,  /* the log forgets the shard; then the state is closed and its files deleted */

    /* effects.work: jobs, in any order. */
    MAIL_APPLY, /* state (lent), committed, flag (it may wait): state_apply_all → code, error */
    MAIL_CHECKPOINT, /* state; number: 1 if it is behind → index_code; code: DISK_FULL */
    MAIL_FOLD,   /* state: store_fold_step; number: 1 if a scrub waits → code: any but CORRUPT;
                    flag: it is done */
    MAIL_RETIRE, /* state: store_retire → code: BUSY */
    MAIL_FIND_COPIES, /* of the state from before index `number`; flag: delete them → code: BUSY
                         while one may be on the disk */
    MAIL_CHECK, /* walk `number` of the shard's state, which may be closed meanwhile; flag: the
                   data too, not the file alone; code: DISK_FULL if the last checkpoint is not the
                   newest state → bytes: an encoded reply, empty if the walk was ended */
    MAIL_FIND_FOREIGN, /* machine_find_foreign on the files of the shard's state, which may be
                          closed meanwhile; place → code: any but CORRUPT; place, bytes, flag: its
                          result */
    MAIL_READ_AHEAD,   /* a request, which comes back unchanged when its rows are in memory */
    MAIL_FETCH,  /* a state of shard `source` that holds index `number`, from `node`, which may
                    be this one, into the folder of `shard`; rate_kb → code, number: its index */
    MAIL_TABLES, /* node_run_tables_job */

    /* effects.work that does not come back. The last five have peer, bytes and envelope of a
     * request, which the shell answers. */
    MAIL_CANCEL_FETCH, /* the shard's FETCH should come back soon */
    MAIL_NEWS,         /* the shard's watched segments have new transitions */
    MAIL_QUERY,        /* received_ms, age_ms */
    MAIL_CANCEL_QUERY, /* see mails_cancel */
    MAIL_WATCH,        /* number: until this time, the shard's entries may be dated too early */
    MAIL_SERVE_COPY,
    MAIL_STATUS,

    /* effects.fatal: the process ends with the log event `event` and `error`. flag: the shard's
     * state is damaged; the shell notes that durably and starts the process again. */
    MAIL_FATAL
};

enum { DAMAGE_BYTES = 200 };

/* Opens a replica from the disk. Remains of a replica with another `since` are removed first. A
 * fetched state takes the place of one that is damaged, or older than the log. A state of the
 * shard that is still open is closed before.
 * code OK: `state` and `replica` are open. CORRUPT: the state is lost, see `damage` and `at_least`.
 * DISK_FULL: nothing is open. NOT_FOUND: nor is it, because a founder lacks its parent's state.
 * UNAVAILABLE: nor is it, because the node's copy lacks the state's version of the tables. */
struct opening {
    uint32_t since; /* as in the map */
    bool is_alone;  /* no other node has the shard: a state that was noted as damaged is tried */
    struct replica_options options;
    struct buf first_entry; /* if not empty, a log that has never seen the shard begins with it:
                               REPLICA_CHANGE, term 1, no vote; at index 1, or at `restored_at` */
    uint64_t restored_at; /* the index of the states that a restore put into the folder; 0: none */
    bool is_joiner;       /* such a state is deleted: the group has gone on without this folder */
    /* Only for the founder of a split's child. If the log has never seen the shard, a fetched state
     * of the parent becomes a mirror at split_first_index, and the log begins there. */
    struct map_origin origin;
    /* → */
    struct replica *replica; /* restored, and not started */
    uint64_t scrubbed;       /* erasures that the last SCRUB_LOG recorded */
    uint64_t at_least;       /* the log index that another state must hold */
    uint64_t lacks_tables;   /* that version */
    char damage[DAMAGE_BYTES];
};

struct mail {
    struct mail *next;
    enum mail_kind kind;
    uint16_t loop;
    shard_id shard, source;
    node_id node;
    uint16_t age_ms; /* of the state that a query sees; 0: the leader's */
    bool flag;
    bool yields; /* APPLY, FOLD: it is background work (yield.h) */
    enum error_code code, index_code;
    uint32_t rate_kb; /* KiB a second, for all of the node's fetches that have a rate; 0: any */
    uint64_t number;
    size_t n;
    usec_t work_us;     /* → the CPU time of an APPLY that yields */
    msec_t received_ms; /* monotonic */
    struct peer peer;
    struct buf bytes, place;
    struct envelope envelope; /* its body borrows from `bytes` */
    struct replica_write write;
    struct state *state; /* borrowed */
    const char *event;   /* static */
    struct charge charge;
    /* Owned, from malloc: */
    struct replica_entry *entries; /* one allocation with their data */
    struct committed *committed;
    struct opening *opening;
    struct error *error; /* the core allocates it */
};

/* A queue; zero-initialised is empty. */
struct mails {
    struct mail *first, *last;
};

/* The result of a turn. */
struct effects {
    struct mail *fatal; /* if not NULL, no other effect may be performed */
    struct mails network, log, work, loops;
};

/* Aborts when memory runs out. */
struct mail *mail_new(enum mail_kind kind);
/* Frees all that it owns. Accepts NULL. */
void mail_free(struct mail *m);

/* Counts the mail, with its bytes or entries, in that queue until it is freed. */
void mail_charge(struct mail *m, struct queues *q, enum queue_kind kind, unsigned holder);
/* The same if the holder has room. False: the caller refuses or drops the mail. */
bool mail_admit(struct mail *m, struct queues *q, enum queue_kind kind, unsigned holder);

/* An ANSWER. Takes `message`, which was begun with envelope_begin, and fills in its envelope. */
struct mail *mail_answer(const struct peer *to, const struct envelope *e, struct buf *message);
/* The same for a SEND. */
struct mail *mail_to_node(node_id node, const struct envelope *e, struct buf *message);
/* An ANSWER of type ERROR to the request `asked`. `epoch`: of the node's map. `leader`: 0 but for
 * NOT_LEADER. */
struct mail *mail_error(const struct peer *to, const struct envelope *asked, uint64_t epoch,
                        enum error_code code, const char *text, node_id leader);

void mails_push(struct mails *q, struct mail *m);
/* NULL: it is empty. */
struct mail *mails_pop(struct mails *q);
/* Moves all of `from` to the end of `to`. */
void mails_append(struct mails *to, struct mails *from);
/* Does `cancel` name this request of that peer? With `flag` it names all of the peer's. */
bool mail_cancels(const struct mail *cancel, struct peer peer, uint64_t request_id);
/* Frees the requests that it names, and returns their number. */
size_t mails_cancel(struct mails *q, const struct mail *cancel);
void mails_free(struct mails *q);

#endif
