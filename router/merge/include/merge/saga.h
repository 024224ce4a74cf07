/* The router's sagas: how one request becomes commands to shards (docs/internals/protocol.md).
 *
 * A core: no clock, socket, thread, log or random source. saga_step() takes one event and appends
 * effects, which the shell performs in order and without deciding anything. The router may die at
 * any step; another saga or a sweep then finishes the work.
 *
 * One thread owns a saga. A saga object serves one request at a time and is pooled by the shell:
 *     saga_reset(s); build the input in saga_arena(s); saga_step(s, now, START); then REPLY and
 * TICK events until SAGA_END was among the effects. Everything an effect points to lives until the
 * next saga_step or saga_reset of that saga.
 *
 * Sending. Each SAGA_SEND has a call number, which names its reply. A command that is sent again
 * keeps its number, and the first reply to any copy counts; otherwise a number is used once in a
 * saga's life (from reset to END), and a reply to a call that is answered already is ignored. SENDs
 * of one step that go to the same shard must be put into one batch (one message), adjacent and in
 * their order: the shard applies a batch in order and in one log entry. The core retries on its own
 * timer. A shell that knows that a call failed (node not reachable, whole batch refused) may report
 * that at once by a REPLY with REPLY_ERROR and the error's code.
 *
 * Time. After each step saga_wake_ms() says when a TICK is due at the latest. An early TICK does no
 * harm, so a shell may keep coarse timers and need not cancel any. */
#ifndef MERGE_SAGA_H
#define MERGE_SAGA_H

#include <base/arena.h>
#include <base/clock.h>
#include <base/error.h>
#include <cluster/map.h>
#include <proto/command.h>

struct saga;

enum saga_kind { SAGA_NONE, SAGA_INGEST, SAGA_READ, SAGA_SWEEP, SAGA_CHANGE };

/* The scope of an event's sender (segment/within.h). The event links nothing and opens no profile.
 * An outsider and an erased person are ERR_NOT_FOUND, like an unknown one. */
struct saga_within {
    struct bytes text;
    const struct identity *ids; /* the event's identity, then its hashes; none with a One-ID */
    size_t n_ids;
};

/* An event that is ready to be applied. The arrays and bytes live in saga_arena(). */
struct saga_ingest {
    const struct identity *ids; /* normalised, all different; bridging ones first, each part
                                   strongest first; ids[0] is the primary */
    const one_id *hints;      /* from the identity cache, one per id; 0: unknown. NULL: no hints */
    size_t n_ids;             /* 1 … EVENT_IDENTITIES_MAX; 0 with `profile` or `within` */
    size_t n_bridging;        /* ids[n_bridging …] never cause a merge (the primary may be one) */
    size_t n_receipts;        /* except for so many at the end, which may merge a walk-in */
    const struct skip *skips; /* identities that were left out before (blocked, bad value) */
    size_t n_skips;
    const uint8_t *origins; /* as in struct command, with hashes behind values; NULL: none */
    struct bytes message_id;
    uint64_t scope; /* struct command */
    msec_t ts;
    int32_t day; /* of `ts`, in the cluster's time zone */
    struct bytes source;
    struct bytes facts;
    struct bytes behaviour;
    struct bytes bookings; /* proto/points.h */
    struct bytes record;   /* proto/records.h */
    struct bytes barred;   /* as in a command */
    enum mandate mandate;
    uint32_t schema;         /* the schema version that it was prepared with */
    one_id profile;          /* not 0: the event names this One-ID in place of identities ... */
    struct bytes namespaces; /* ... and its person must have one of these, as in UPDATE */
    bool want_effect;
    bool is_opening, is_relink;   /* as in a command */
    uint32_t import;              /* likewise; 0: none */
    bool spares_erased;           /* as in a command */
    bool is_adjustment, is_trial; /* likewise */
    bool peeks;                   /* begin with reads; needs saga_may_peek */
    msec_t clock_ms;              /* with `peeks`: the greatest that a shard has told */
    /* Not NULL: these are only the withdrawals of a refused event, and this is its answer. */
    const struct saga_answer *refusal;
    const struct saga_within *within; /* NULL: no scope */
    /* With `profile`: the identity that gets the data, or else one of its hashes. May be NULL. */
    const struct saga_read *key;
    /* `ids` are one value and its hashes. It is a duplicate if any is known. */
    bool is_enrolment;
    bool keeps_by_hash; /* of an enrolment: the shards can keep it for an undo (enrol.c) */
    bool is_backfill, adds_balance; /* as in a command */
    struct bytes gifts;             /* likewise */
    bool lacks_grants;              /* it gives a grant, and the schema has no event for that yet */
    bool is_undated, earns_again;   /* as in a command */
    /* Each of these ids, as bits, gets its `shared_noes` alone if its link is refused. */
    uint64_t shared_ids;
    const struct bytes *shared_noes; /* facts, for each of `ids` */
    bool marks_shared_noes;          /* the shards know `is_shared_no` */
    bool is_shared_no;               /* as in a command */
};

/* True for an event with several identities, and without a spend or a mandate. */
bool saga_may_peek(const struct saga_ingest *in);

/* Looks up a person by identity (in saga_arena()), or by One-ID if id.value is empty. */
struct saga_read {
    struct identity id;
    one_id profile;                 /* by One-ID: the One-ID. By identity: the cache's hint, or 0 */
    bool want_profile;              /* the packed profile; else the One-ID only */
    bool stale_ok;                  /* any replica may answer from its current state */
    enum aspect aspect;             /* what is packed */
    const struct identity *leaving; /* ASPECT_UNLINK, ASPECT_FREE */
    size_t n_leaving;
    const struct identity *hashes; /* of `id`; they are looked up in turn if nobody has it */
    size_t n_hashes;
    struct bytes query;  /* ASPECT_HISTORY: proto/history.h. ASPECT_SIDEBAR: sidebar.proto */
    struct bytes within; /* a scope, outside which nobody is found; empty: none */
};

/* An UNLINK, FREE or ERASE, which lives in saga_arena(). Answered once all shards have released the
 * freed or erased identities. ERR_CONFLICT: the person has changed since the preview. */
struct saga_change {
    const struct command *command;
};

/* Asks the shard of `slot` for abandoned merges and due tombstones. Finishes the merges, and drops
 * tombstones that nothing points to any more. Routers run it periodically for each shard;
 * concurrent sweeps are safe. */
struct saga_sweep {
    slot_id slot;
    uint32_t age_ms; /* merges in flight for longer than this */
    uint32_t limit;  /* rows */
};

struct saga_start {
    enum saga_kind kind;
    msec_t deadline_ms; /* monotonic; then ERR_TIMEOUT is answered */
    uint64_t seed;      /* for the jitter of retries */
    union {
        struct saga_ingest ingest;
        struct saga_read read;
        struct saga_sweep sweep;
        struct saga_change change;
    } in;
};

enum saga_event_kind { SAGA_START = 1, SAGA_REPLY, SAGA_TICK };

struct saga_event {
    enum saga_event_kind kind;
    const struct saga_start
        *start; /* START; borrowed for the call (what it points to: see above) */
    /* START; kept. The shell routes by it, and names its ranges in commands for a whole shard. It
     * may grow between steps. NULL: the cluster has never split. */
    const struct cluster_map *map;
    uint32_t call;             /* REPLY */
    const struct reply *reply; /* REPLY; borrowed for the call with all it points to */
};

enum saga_effect_kind {
    SAGA_SEND = 1,    /* call, slot (route by it), write, command */
    SAGA_ANSWER,      /* answer: exactly once, before END */
    SAGA_LEARN,       /* id, profile: put into the identity cache */
    SAGA_FORGET,      /* id, profile: drop the cache entry if it maps to `profile` */
    SAGA_REFRESH_MAP, /* the cluster map may be stale: fetch it, rate-limited */
    SAGA_END          /* last effect of the saga: it may be reset */
};

struct saga_answer {
    /* OK, TIMEOUT, NOT_FOUND, ERASED, BUSY (INGEST: prepare the event again with the current
     * schema), or a shard's error */
    enum error_code code;
    struct bytes text; /* why, if a shard has said so */
    bool duplicate;    /* INGEST: the message had been counted before */
    bool was_missing;  /* INGEST: the shard of the profile could not link it alone */
    one_id profile;    /* the One-ID; after an UNLINK: the new one */
    name_id counter;   /* INGEST with ERR_SHORT: a spend from it was refused, at this balance */
    int64_t balance;
    const struct skip *refused; /* INGEST: identities that were not linked, and why */
    size_t n_refused;
    uint32_t doubts;          /* INGEST: as in a response */
    struct bytes coupon;      /* likewise */
    struct bytes effect;      /* INGEST with want_effect: as in a response */
    struct bytes content;     /* READ with want_profile: packed (proto/request.h, profile_decode);
                                 may borrow from the step's reply: perform ANSWER first */
    enum aspect aspect;       /* of `content`; an ERASE brings its receipt */
    uint32_t age_ms;          /* READ with stale_ok: the answer's maximum age */
    uint32_t helped, dropped; /* SWEEP: merges finished, tombstones dropped */
};

struct saga_effect {
    enum saga_effect_kind kind;
    uint32_t call;
    slot_id slot;
    bool write;           /* through the log; else a read at the leader ... */
    bool stale;           /* ... or at any replica */
    msec_t unanswered_ms; /* it repeats a command that was sent then and has no reply; else 0 */
    const struct command *command;
    struct identity id;
    one_id profile;
    const struct saga_answer *answer;
};

/* Zero it at first. The shell reuses it, and empties it (n = 0) before each step. */
struct saga_effects {
    struct saga_effect *items;
    size_t n, cap;
};
void saga_effects_free(struct saga_effects *fx);

/* NULL when memory is out. */
struct saga *saga_new(void);
void saga_free(struct saga *s);
/* Ready for a START; forgets everything, keeps memory for the next request. */
void saga_reset(struct saga *s);
/* Where the input of the next START is built; valid from saga_reset to SAGA_END. */
struct arena *saga_arena(struct saga *s);

/* Prefetch the saga and, a few steps later, its input into the CPU cache, for a shell that knows
 * which sagas it steps next. Thousands of sagas do not fit in the cache. */
void saga_prefetch(const struct saga *s);
void saga_prefetch_input(const struct saga *s);

void saga_step(struct saga *s, msec_t now_mono_ms, const struct saga_event *e,
               struct saga_effects *fx);

/* The shell may leave out a SEND that repeats a command. This says that it has sent one. */
void saga_note_copy(struct saga *s, uint32_t call);
/* The shell has not sent the call. It is not repeated before a REPLY with `is_rerouted`. */
void saga_note_held(struct saga *s, uint32_t call);
/* Moves the deadline, also between two steps. */
void saga_set_deadline(struct saga *s, msec_t deadline_ms);

/* A TICK is due at this time at the latest (monotonic). INT64_MAX when the saga has ended. */
msec_t saga_wake_ms(const struct saga *s);

#endif
