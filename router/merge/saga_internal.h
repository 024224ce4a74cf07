/* Internals that the sagas share: the state machine, calls in flight, closing of merges, help.
 *
 *  IDLE ─ ingest ─> APPLY <─────────────┬──────────┬─────── BACKOFF
 *                    │ │ └─ MERGING ─> HELP        │          ▲ (from any of them)
 *                    │ └─ MISSING ─> LINK ──> ABSORB ─┘
 *                    │                └─> FREEZE ──┘  (the profile itself goes into a smaller one)
 *                    └─ OK, DUP (also out of ABSORB): answered ─> TAIL ─> END
 *       ─ ingest ─> PEEK ─> LINK | APPLY
 *       ─ read ───> READ <─> READ_BACKOFF        READ ─> END
 *       ─ change ─> CHANGE <─> HELP               CHANGE, HELP ─> TAIL ─> END
 *       ─ sweep ──> SWEEP_ASK ─> HELP | CHECK ─> FIX ─> DROP ─> next row … ─> END
 *
 * Every state but BACKOFF and READ_BACKOFF has calls in flight; any state may END at the deadline
 * or on an error that a retry cannot fix. */
#ifndef SAGA_INTERNAL_H
#define SAGA_INTERNAL_H

#include <base/rng.h>
#include <merge/saga.h>

enum { CALLS_MAX = 160, CALLS_FIRST = 2, HOPS_MAX = 32, UNLINK_HOPS_MAX = 4096 };

/* Counts a hop from one profile to the next. Redirects lead to smaller One-IDs and cannot form a
 * cycle, so only other hops count. */
static inline bool hop_exceeds_limit(uint32_t *hops, one_id from, one_id to)
{
    return to >= from && ++*hops > UNLINK_HOPS_MAX;
}

enum saga_state {
    STATE_IDLE,
    STATE_APPLY,
    STATE_PEEK,
    STATE_LINK,
    STATE_FREEZE,
    STATE_ABSORB,
    STATE_BACKOFF,
    STATE_TAIL,
    STATE_HELP,
    STATE_READ,
    STATE_READ_BACKOFF,
    STATE_SWEEP_ASK,
    STATE_CHECK,
    STATE_FIX,
    STATE_DROP,
    STATE_CHANGE,
    STATE_END,
    STATE_COUNT
};

/* Selects the handler of a reply. */
enum purpose {
    CALL_APPLY = 1,
    CALL_PEEK,
    CALL_INDEX, /* beside a PEEK; at: index in in.ids */
    CALL_OPEN,
    CALL_LINK,   /* at: number of the link */
    CALL_FREEZE, /* the profile itself */
    CALL_ABSORB, /* at: number of the loser */
    CALL_ABORT,
    CALL_CLOSE, /* REPAIR or DONE after a merge */
    CALL_HELP,
    CALL_READ,
    CALL_CHANGE,
    CALL_SWEEP,
    CALL_ROW /* at: number of the checked item in the row */
};

struct call {
    uint32_t number; /* the same for all retries, so that the reply of a shard slower than the retry
                        timer still counts */
    enum purpose purpose;
    uint32_t at;
    uint32_t sends;
    msec_t resend_ms;
    msec_t unanswered_ms; /* the last real send, unless it has a reply; else 0 */
    bool is_held;         /* the shell has not sent it, and says when it may go */
    slot_id slot;
    bool write;
    bool live; /* waits for a reply; else the entry is free */
    const struct command *command;
};

/* A committed merge whose index entries and loser still need updating. */
struct closing {
    one_id loser, winner; /* after an unlink there is no loser */
    uint32_t epoch;
    const struct holder *holders;
    size_t n_holders;
};

enum help_result { HELP_NOT_MERGING, HELP_ABSORBED, HELP_ABORTED, HELP_GAVE_UP };

/* Progress of sending an ERASING record's notice to the shards. */
struct forgetting {
    const struct command *command;
    const one_id *named; /* the slots that the record lists */
    size_t n_named;
    bool is_for_all;
    uint16_t n_shards;   /* of the map, when this round began */
    const one_id *slots; /* of this round: one of each shard, in their order */
    uint64_t *marks;
    size_t n, sent;
    one_id leftover; /* a merge that must end first; 0: none */
};

/* A shard that logged the event without counting it. */
struct detour {
    slot_id slot;
    struct detour *next;
};

struct help {
    enum { HELP_IDLE, HELP_LOCATE, HELP_ABSORB, HELP_FORGET, HELP_CLOSE } phase;
    one_id root, at; /* the profile to help; the current one (root, or one that root waits for) */
    one_id target;
    uint32_t epoch;
    struct identity pair[2]; /* evidence: b in the loser, a in the target */
    enum help_result result; /* of root */
    one_id winner;           /* ABSORBED: where root went */
    uint32_t rounds;
    struct forgetting forgetting;
};

enum link_state {
    LINK_ASKED,
    LINK_CLAIMED, /* born merging into the profile */
    LINK_FROZEN,  /* merging into the profile */
    LINK_LOWER,   /* lives in an older profile: the profile itself must go there */
    LINK_MERGING, /* its holder is in another merge: help that first */
    LINK_AGAIN,   /* the state changed meanwhile: retry */
    LINK_SKIPPED
};

/* One identity that the profile does not hold yet. */
struct link {
    uint32_t id; /* index in in.ids */
    enum link_state state;
    one_id holder;
    uint32_t epoch;
    uint32_t gate;     /* LOWER: the holder's gate */
    struct bytes held; /* LOWER: the holder's identity counts */
    bool tight;        /* LOWER: the holder has no room for all of the event's identities */
    struct bytes content;
    bool hinted; /* holder is from a cache, not from the index */
    uint32_t hops;
};

struct loser {
    one_id profile, winner;
    uint32_t id; /* index in in.ids of the linked identity */
    uint32_t epoch, gate;
    struct identity a, b;
    struct bytes content;
    enum reply_status status; /* 0: not answered yet */
};

/* spend.c */
struct spending {
    enum spend_step step;
    uint32_t at;           /* ASK, REFUSE: the index in in.ids of the identity that APPLY names */
    one_id *holders;       /* one for each of in.ids, 0: none known; NULL until one is asked */
    int64_t total;         /* of their balances */
    struct bytes question; /* a booking that names the counter */
};

struct ingest {
    struct saga_ingest in;
    one_id profile; /* where APPLY goes; 0: to the index entry of the primary */
    uint32_t epoch, gate;
    struct bytes held; /* the profile's identity counts; see struct command */
    uint8_t *skip;     /* one for each of in.ids, enum refusal; 0: not skipped */
    uint8_t *sent;     /* index in in.ids of each identity of the APPLY in flight */
    uint32_t n_sent;
    struct link *links; /* room for one of each of in.ids; NULL until the first is needed */
    uint32_t n_links;
    struct loser *losers; /* as `links` */
    uint32_t n_losers;
    uint32_t hops, restarts, freezes;
    uint32_t lower;  /* the link whose holder the profile is frozen into */
    bool with_apply; /* the batch of ABSORBs has an APPLY at its end */
    enum { SELF_MOVED, SELF_FROZEN, SELF_OTHER_EPOCH, SELF_MERGING } self;
    enum {
        NEXT_APPLY,
        NEXT_LINK,
        NEXT_HELP,
        NEXT_AGAIN,
        NEXT_SHARE,
        NEXT_TAIL
    } next;      /* when all replies are in */
    one_id help; /* NEXT_HELP: the profile to help. NEXT_TAIL: the event's ERASING record, or 0 */
    struct detour *detours;
    const struct command *open; /* not sent yet, so `profile` is only a proposal; NULL: none */
    uint64_t doubted; /* skipped for what the proposal would hold, as bits. APPLY waits for OPEN */
    one_id *entries;  /* PEEK: the index entry of each of in.ids; 0: none known */
    struct spending spend;
    struct identity witness; /* by One-ID: the digest to follow; an empty value: none yet */
    uint32_t sought;         /* with a scope, or enrolling: the index of the identity being tried */
    one_id holder;           /* enrolling: of a known hash */
    uint32_t hash;           /* enrolling: the index of that hash, while only it is known; or 0 */
    /* The event itself, once it has its outcome and `in` repeats its no; NULL until then. */
    struct saga_ingest *sharing;
    bool has_met_erased; /* with a scope, whose answer does not say so */
};

/* The index of the identity that ids[i] is linked with: the primary, or for a hash its value. */
static inline uint32_t ingest_anchor(const struct ingest *g, uint32_t i)
{
    return g->in.origins && g->in.origins[i] ? g->in.origins[i] - 1U : 0;
}

static inline bool ingest_is_hash(const struct ingest *g, uint32_t i)
{
    return g->in.origins && g->in.origins[i];
}

struct read {
    struct saga_read in;
    struct identity id; /* the identity to find; value.len == 0: none known */
    one_id profile;     /* the profile to ask; 0: the index */
    uint32_t version;   /* the identity's minimum version if the last snapshot was absorbed */
    bool hinted;
    uint32_t hops, restarts;
    bool has_snapshot, is_claim;
    bool is_snapshot_outside; /* of the scope */
    bool is_stale_ok;         /* until replicas contradict each other */
    uint32_t age_ms;
    one_id snapshot_profile;
    struct bytes snapshot;
    one_id gone; /* a target that was not there any more; 0: none */
};

struct sweep {
    struct saga_sweep in;
    struct sweep_row *rows;
    size_t n_rows, row;
    size_t sent;          /* of the row's checks */
    bool give_up;         /* this row must wait for another sweep */
    one_id help;          /* an absorbed loser that is still merging */
    one_id *where;        /* per identity: its holder, or the next profile to ask; 0: none */
    struct holder *found; /* per identity: its value and version at that holder */
    uint32_t *hops;       /* per identity */
    uint32_t helped, dropped;
};

struct change {
    struct saga_change in;
    enum reply_status status; /* of the last reply */
    one_id other;
};

/* Thousands of sagas are in flight, and each step begins with cache misses. So the fields that a
 * typical event needs are at the front, and rarely used data is in the arena. */
struct saga {
    enum saga_kind kind;
    enum saga_state state;
    msec_t now, deadline_ms, wait_ms; /* wait_ms: end of a back-off */
    struct saga_effects *fx;          /* of the current step */
    struct arena arena;
    bool answered;
    uint32_t last_call;
    uint32_t n_calls, pending, cap_calls;
    struct call *calls; /* first_calls, or in the arena once these are too few */
    struct call first_calls[CALLS_FIRST];
    union {
        struct ingest ingest;
        struct read read;
        struct sweep sweep;
        struct change change;
    } u;
    struct saga_answer answer;
    struct rng rng;
    const struct cluster_map *map;
    struct closing *closings;
    size_t n_closings, cap_closings, closing, closing_holder;
    struct help help;
};

/* saga.c */
void saga_move(struct saga *s, enum saga_state to);
void *saga_alloc(struct saga *s, size_t size); /* zeroed; never NULL */
struct bytes saga_copy(struct saga *s, struct bytes b);
struct identity saga_copy_identity(struct saga *s, struct identity i);
struct command *saga_command(struct saga *s, enum command_type type, one_id profile);
bool saga_has_room(const struct saga *s, uint32_t calls);
void saga_send(struct saga *s, enum purpose purpose, uint32_t at, slot_id slot,
               const struct command *c);
/* Stops waiting for the calls of this purpose, except those whose `at` is a bit of `kept`. */
void saga_abandon(struct saga *s, enum purpose purpose, uint64_t kept);
void saga_learn(struct saga *s, struct identity id, one_id profile);
void saga_forget(struct saga *s, struct identity id, one_id profile);
void saga_answer(struct saga *s);
void saga_end(struct saga *s);
/* Answers with the code, unless answered, and ends. */
void saga_fail(struct saga *s, enum error_code code);
/* Moves to `state` and waits for a random time that grows with `tries`. */
void saga_back_off(struct saga *s, enum saga_state state, uint32_t tries);

/* help.c */
void closing_add(struct saga *s, one_id loser, one_id winner, uint32_t epoch,
                 const struct reply *absorbed);
/* Sends as many calls as fit; true when all are sent and answered. */
bool closing_pump(struct saga *s);
void help_start(struct saga *s, one_id root);
void help_on_reply(struct saga *s, const struct call *c, const struct reply *r);
void help_settle(struct saga *s);

/* ingest.c, link.c */
void ingest_start(struct saga *s, const struct saga_ingest *in);
void ingest_on_reply(struct saga *s, const struct call *c, const struct reply *r);
/* All calls of the round are answered. */
void ingest_settle(struct saga *s);
void ingest_after_help(struct saga *s);
/* Leaves identity `i` of the event unlinked, for a reason that a shard has given. */
void ingest_skip(struct ingest *g, uint32_t i, enum refusal reason);
/* A shard refused to link this pair. If it is one of the event's links, skips it. */
void ingest_on_refusal(struct saga *s, const struct identity pair[2], enum refusal reason);
void ingest_apply(struct saga *s);
/* Gives `s->answer` as the event's outcome, and goes on to the tail. `erasing` as `help` there. */
void ingest_conclude(struct saga *s, one_id erasing);
/* withdraw.c: `s->answer` is a refusal. True: it must wait for the event's withdrawals. */
bool withdraw_begin(struct saga *s);
/* withdraw.c: `s->answer` is the outcome of `in`. True: it must wait for withdraw_share. Otherwise
 * it is the event's outcome. */
bool withdraw_must_share(struct saga *s);
/* Begins the next repeat of the event's no. No call of the last round may be open. */
void withdraw_share(struct saga *s);
void ingest_again(struct saga *s);
void ingest_go_on(struct saga *s);
void ingest_send_apply(struct saga *s);
/* Sets `ids` and `origins`, without the identities that are skipped. */
void ingest_fill_identities(struct saga *s, struct command *c);
void ingest_on_missing(struct saga *s, const struct reply *r);
void link_begin(struct saga *s);
void link_on_reply(struct saga *s, struct link *l, const struct command *asked,
                   const struct reply *r);
void link_settle(struct saga *s);
void link_on_frozen_self(struct saga *s, const struct reply *r);
void link_on_absorb(struct saga *s, struct loser *l, const struct reply *r);
void link_self_settle(struct saga *s);
void link_absorb_settle(struct saga *s);

/* peek.c */
void peek_start(struct saga *s);
void peek_on_reply(struct saga *s, const struct call *c, const struct reply *r);
void peek_settle(struct saga *s);
/* Sends OPEN if it is due. Call it in front of each write to the event's profile. */
void peek_send_open(struct saga *s);
void peek_on_limit(struct ingest *g, uint32_t id);
void peek_on_opened(struct ingest *g, const struct reply *r);

/* change.c */
void change_start(struct saga *s, const struct saga_change *in);
void change_on_reply(struct saga *s, const struct reply *r);
void change_settle(struct saga *s);
void change_after_help(struct saga *s);

/* spend.c, for events with bookings */
/* Completes an APPLY; it may then name another identity. */
void spend_fill(struct saga *s, struct command *c);
/* True: the reply to an APPLY was handled. */
bool spend_on_reply(struct saga *s, const struct reply *r);

/* update.c, for events by One-ID or with a scope */
static inline bool ingest_is_update(const struct ingest *g)
{
    return g->in.n_ids == 0;
}
/* Begins again at the One-ID or the identity that the event names. */
void update_rewind(struct ingest *g);
/* Turns an APPLY without identities into an UPDATE, or into the LOCATE that comes before it. */
void update_fill(struct saga *s, struct command *c);
/* True: the reply to an UPDATE was handled. */
bool update_on_reply(struct saga *s, const struct reply *r);

/* enrol.c */
static inline bool enrol_is_probing(const struct ingest *g)
{
    return g->in.is_enrolment && g->sought < g->in.n_ids;
}
void enrol_send_probe(struct saga *s);
/* Directs an APPLY to the holder of `hash`. */
void enrol_fill(struct saga *s, struct command *c);
/* True: the reply to a probe or an APPLY was handled. */
bool enrol_on_reply(struct saga *s, const struct reply *r);

/* saga.c. False: the reply does not confirm the scope, and the saga has failed. */
bool saga_confirms_scope(struct saga *s, struct bytes within, const struct reply *r);

/* read.c, sweep.c */
void read_start(struct saga *s, const struct saga_read *in);
void read_on_reply(struct saga *s, const struct reply *r);
void read_resume(struct saga *s);
void sweep_start(struct saga *s, const struct saga_sweep *in);
void sweep_on_reply(struct saga *s, const struct call *c, const struct reply *r);
void sweep_settle(struct saga *s);
void sweep_after_help(struct saga *s);

#endif
