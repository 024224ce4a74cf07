/* The parts of the archiver. follow.c has its phases and the map; tail.c follows one shard's log;
 * rounds.c stores the logs; bases.c takes copies and prunes; asks.c sends their requests. */
#ifndef FOLLOW_INTERNAL_H
#define FOLLOW_INTERNAL_H

#include <follow/follow.h>

#include <base/arena.h>
#include <base/rng.h>
#include <oneid/v1/cluster.pb-c.h>
#include <proto/envelope.h>
#include <proto/generated.h>

enum {
    FOLLOW_AGAIN_MS = 100,      /* after a refusal */
    FOLLOW_PATIENCE_MS = 30000, /* of a run that does not follow, with a shard that fails */
    FOLLOW_PULLS_MAX = 8        /* in flight */
};

/* One request at a time. */
struct ask {
    uint64_t id; /* 0: none is out */
    node_id node;
    msec_t sent_ms;
    msec_t due_ms; /* of its time-out; if none is out, of the next one */
};

enum tail_phase {
    TAIL_CLAIMING,
    TAIL_CLAIMED,
    TAIL_FORKING,   /* asks where a split has begun its log, to begin there */
    TAIL_BEGINNING, /* asks where the log is, to begin there: at first, or after a gap */
    TAIL_FOLLOWING,
    TAIL_RELEASED
};

struct tail {
    shard_id shard;
    struct slot_range range; /* in the map */
    enum tail_phase phase;
    struct ask ask;
    bool is_marking; /* the ask is a mark */
    bool wants_mark, wants_pull;
    bool has_new_cycle; /* no mark has left since it began */
    bool owes_pull;     /* to the last mark: cycles that come fast must not starve the pulls */
    node_id leader;     /* a guess */
    msec_t marked_ms;   /* when `leader` last took a mark; 0: it has failed since */
    msec_t clock_ms;    /* the shard's, at the last mark */
    size_t n_trimmed;   /* replicas that lack the next entry */
    msec_t failing_ms;  /* since when; 0: it does not fail */
    bool has_warned;

    uint64_t rival;        /* the writer that the claim found */
    msec_t rival_heard_ms; /* of its mark */
    msec_t rival_met_ms;   /* when the claim first found that */
    uint64_t marked_index; /* as the shard has it */
    msec_t doubted_ms;     /* since when the shard seems to have another history; 0: it does not */
    msec_t forgets_from_ms;
    bool is_checked; /* the shard's log has the entry at `pulled` */
    bool is_proven;  /* since the claim, the shard has continued the archive or begun a part */

    /* archive ─ stored ─ `storing` ─ a gap? ─ `entries` from `first` ─ pulled */
    struct archive_point stored, pulled;
    uint64_t begun_at;        /* the index behind which it last began */
    struct archive_fork fork; /* if it began there */
    uint64_t first;
    struct buf storing, entries;
};

enum bases_phase {
    BASES_UNKNOWN, /* whether the archive has a base that the logs continue */
    BASES_IDLE,
    BASES_PROBING, /* until a replica has the state in its files */
    BASES_COPYING,
    BASES_COPIED,  /* until the next shard's log is followed */
    BASES_CUTTING, /* until the rounds have passed the copies */
    BASES_PRUNING
};

struct bases {
    enum bases_phase phase;
    struct archive_base base;
    shard_id shard;
    uint64_t at_least;
    struct ask ask;
    unsigned n_sources, n_failures; /* tried for this shard; failed jobs in a row */
    unsigned n_begun;               /* bases */
    msec_t probing_ms;              /* since when */
    msec_t again_ms, prune_ms;      /* no job, no prune before then */
    bool needs_room;                /* the store is full, and a prune may help */
    /* By the shards' clocks: */
    msec_t goal_ms;   /* CUTTING: must become restorable. UNKNOWN: the listing must reach it */
    msec_t newest_id; /* of a base that the logs continue; 0: there is none */
};

enum follow_phase {
    FOLLOW_CLAIMING,
    FOLLOW_LOOKING,
    FOLLOW_FOLLOWING,
    FOLLOW_ENDING,
    FOLLOW_RELEASING,
    FOLLOW_RESTARTING,
    FOLLOW_DONE
};

enum { LANE_LOG, LANE_BASES };
enum lane_state { LANE_FREE, LANE_QUEUED, LANE_OUT };

struct follow {
    struct follow_options o;
    struct cluster_map map;
    struct rng rng;
    enum follow_phase phase;
    struct error error;
    msec_t now, due_ms;
    msec_t end_ms; /* of ENDING or RELEASING */
    msec_t map_ms; /* no request for the map before then */
    uint64_t writer;
    uint32_t generation;
    msec_t lease_end_ms; /* no other writer can have the archive before then */

    size_t n_tails, next_tail;
    struct tail *tails;    /* room for CLUSTER_SHARDS_MAX, like the arrays of jobs */
    size_t n_pulls;        /* in flight */
    size_t buffered_bytes; /* of all `entries` */
    size_t cycle_bytes;    /* pulled since the cycle began */
    msec_t cycle_ms;       /* when all tails were last told to mark and pull */
    msec_t round_ms;       /* the cycle from which the next round is due */
    bool has_round;        /* the log's job has one that is not stored yet */
    msec_t store_ms;       /* the log's lane pauses until then */
    struct bases bases;
    msec_t claimed_ms, newest_ms; /* the greatest clock at the claims, and of all marks */
    msec_t restorable_ms, replaced_ms;
    struct error delays[FOLLOW_LANES]; /* of each lane's last job, but for prunes */
    struct error prune_error;          /* of the last prune */

    struct follow_job jobs[FOLLOW_LANES];
    enum lane_state lanes[FOLLOW_LANES];
    struct buf outbox; /* u16 node, a text */
    size_t sent_bytes;
    struct arena arena; /* of one message */
};

/* follow.c */
/* The first error counts. */
void follow_fail(struct follow *f, const struct error *why);
void follow_finish(struct follow *f);
void follow_restart(struct follow *f, const char *why);
void follow_want_map(struct follow *f);
/* True: the time has come. Else a step is due then. */
bool follow_is_due(struct follow *f, msec_t at);
struct follow_job *follow_queue(struct follow *f, enum follow_job_kind kind);
msec_t follow_lease_ms(const struct follow *f);

/* rounds.c */
void rounds_step(struct follow *f);
void rounds_begin_cycle(struct follow *f);
void rounds_stored(struct follow *f, const struct follow_job *job);
/* True: all that the last cycle found is stored. */
bool rounds_are_stored(const struct follow *f);
/* The newest time that all stored logs have passed. */
msec_t rounds_cut_ms(const struct follow *f);

/* asks.c */
void asks_put(struct follow *f, node_id to, struct envelope *e, const ProtobufCMessage *body);
void ask_send(struct follow *f, struct ask *a, node_id to, shard_id shard,
              const Oneid__V1__Pull *pull);
/* It is over; the next one may follow after this pause. */
void ask_end(struct follow *f, struct ask *a, msec_t pause_ms);
/* True, with `why`: it is out, and its time has run out. */
bool ask_is_late(struct follow *f, const struct ask *a, struct error *why);
/* Both return NULL with `err`, also for a refusal. The result lives in the arena. */
const Oneid__V1__Pulled *ask_read_pulled(struct follow *f, const struct envelope *e,
                                         struct error *err);
const Oneid__V1__Marked *ask_read_marked(struct follow *f, const struct envelope *e,
                                         struct error *err);

/* tail.c */
void tail_step(struct follow *f, struct tail *t);
/* The answer to its ask. */
void tail_receive(struct follow *f, struct tail *t, const struct envelope *e);
/* Its ask has failed. `leader` 0: not known. */
void tail_refused(struct follow *f, struct tail *t, const struct error *why, node_id leader);
/* Goes on at the end of its log in the archive, which has been read. */
void tail_continue(struct follow *f, struct tail *t);

/* bases.c */
void bases_step(struct follow *f);
void bases_receive(struct follow *f, const struct envelope *e);
void bases_refused(struct follow *f, const struct error *why);
void bases_job_done(struct follow *f, struct follow_job *job);
/* For the marks. */
Oneid__V1__ArchivePrune bases_prune_state(const struct follow *f);
/* The store is full. False: no prune will follow. */
bool bases_make_room(struct follow *f);
/* The logs continue no base any more, not even one in the making. */
void bases_cut_off(struct follow *f);
void bases_close(struct bases *b);

#endif
