/* Scatter-gather: sends a query to all shards and combines their replies. Also syncs a changed
 * catalogue from shard 0 to the others.
 *
 * A core: events in, effects out, no clock, no socket. COUNT, BREAKDOWN, REFRESH, OVERLAP, STATS
 * and CHECK ask all shards at once; LIST, EXPORT and REFUSED go through the shards by their slots,
 * as many as a page needs. A shard that has not answered by the deadline makes the answer partial.
 * If no shard has answered, the answer is an error.
 *
 * REPORT and TOP also ask all shards at once. A report with percentiles goes on in further rounds
 * (report/join.h), so its first round waits for only half of the time.
 *
 * Shards are read at different moments, so a concurrent merge may count a person twice or not at
 * all. The shards' merge counters (cluster/crossings.h) reveal that. Then the counters are read
 * again, and `in_flight` of the answer bounds the error in both directions.
 *
 * All pages of a listing show the same members: before the first page, every shard freezes its
 * members (command HOLD). HOLD is retried until no merge overlaps it; then `in_flight` is 0. Under
 * constant merging the retries end, and `in_flight` bounds the missing or duplicate people.
 *
 * Saved segments and computed traits (segment/catalogue.h) live under one version. A query that
 * names some goes out with the version that it was checked by, and only shards that have exactly
 * that version answer it: one that is behind is brought up to date first and asked again; where one
 * is ahead, the catalogue is fetched from the authority (shard 0) and all shards are asked again.
 * So an answer never mixes two meanings of a name. It is also fetched before a name is called
 * unknown; for the name of a trait, the wait is short.
 *
 * A query that reads look-up tables names one version of them: the newest that all shards have
 * logged. So it first asks them for theirs, which is the phase PINNING before ASKING. A shard that
 * misses this round reads that version too, once its node has it. Cursors carry the version.
 *
 *   FETCHING ──> ASKING ──> done         (queries that need no catalogue start at ASKING)
 *       │          │  └───> SETTLING ──> done   (counts with a merge in between)
 *       │  ^───────┘ a shard is ahead
 *       └──> CHANGING ──> CARRYING ──> done    (changes of the catalogue)
 */
#ifndef COUNT_GATHER_H
#define COUNT_GATHER_H

#include <base/arena.h>
#include <base/clock.h>
#include <cluster/map.h>
#include <proto/command.h>
#include <proto/grant.h>
#include <proto/request.h>
#include <segment/catalogue.h>

struct gather;

enum {
    GATHER_RESEND_MS = 1000, /* doubles with each retry */
    GATHER_MARGIN_MS = 50,
    GATHER_WORD_MS = 500,    /* how long shard 0 is asked for a trait that the router lacks */
    GATHER_CARRY_MS = 2000,  /* then a definition is acknowledged, with its pending shards */
    GATHER_SETTLE_MS = 1000, /* timeout for the merge counters */
    GATHER_PIN_MS = 1000,    /* and for the versions of the tables, once one is known */
    GATHER_HOLD_MS = 1000    /* how long HOLD is retried while merges overlap it */
};

enum gather_lane { GATHER_READ, GATHER_QUERY, GATHER_WRITE };

struct gather_effect {
    enum {
        GATHER_SEND = 1,
        GATHER_LEARN, /* a catalogue from shard 0, for later queries */
        GATHER_ANSWER
    } kind;
    shard_id shard;                /* SEND */
    enum gather_lane lane;         /* SEND */
    bool stale;                    /* SEND: any replica may give a stale answer */
    uint32_t call;                 /* SEND: comes back with the reply */
    const struct command *command; /* SEND */
    struct catalogue *catalogue;   /* LEARN: borrowed; keep it */
    const struct response *answer; /* ANSWER: the last effect; lives until gather_free */
};
struct gather_effects {
    struct gather_effect *items;
    size_t n, cap;
};
void gather_effects_free(struct gather_effects *fx);

struct gather_start {
    /* Everything but INGEST, RESOLVE, PROFILE, STATUS, NODES, NODE_TASK and watches; copied. NULL:
     * there is no client; the catalogue is fetched and sent to the shards whose `versions` are
     * behind. */
    const struct request *request;
    struct grant *grant; /* of the client, NULL: unrestricted; kept once more */
    /* SCHEMA_APPLY, UNDO and changes of the directory: the name of the client's key, and the source
     * that a gateway acts for, as the router has verified them; copied. */
    struct bytes author, source;
    bool is_admin;                /* likewise */
    const struct schema *schema;  /* kept: for a catalogue that has none of its own */
    const node_id *node_of_shard; /* kept; for STATS */
    struct catalogue *catalogue;  /* the newest one known, NULL: none; kept once more */
    const uint64_t *versions;     /* without request: of the catalogue by shard; NULL: only fetch */
    uint64_t map_epoch;
    shard_id fetch_from; /* the shard to fetch the catalogue from; 0 if there is a request */
    shard_id n_shards;
    const struct cluster_map *map; /* kept; may be NULL if no shard has split */
    struct coupon_kinds *kinds;    /* kept; may be NULL */
    int32_t today;
    int64_t now;      /* as in struct moment */
    msec_t time_ms;   /* the cluster's */
    uint64_t listing; /* LIST, EXPORT: its random number; 0: each page shows the current members */
    msec_t deadline_ms; /* monotonic */
};

/* For AUTOMATION_DEFINE and AUTOMATION_CHECK: can the steps give their kinds of coupon? Other
 * mistakes are left to the gather. ERR_UNKNOWN_NAME, ERR_INVALID. */
enum error_code gather_check_kinds(const struct request *q, struct coupon_kinds *kinds,
                                   int32_t today, struct error *err);

/* Checks the request first: an answer with an error may come at once. NULL when memory runs out. */
struct gather *gather_new(const struct gather_start *start, msec_t now, struct gather_effects *fx);
void gather_free(struct gather *g);
void gather_reply(struct gather *g, shard_id shard, uint32_t call, const struct reply *reply,
                  msec_t now, struct gather_effects *fx);
void gather_tick(struct gather *g, msec_t now, struct gather_effects *fx);
/* A shard has split. A round over all shards begins again, and drops the replies so far. Call it
 * before any other step; `node_of_shard` has all the shards. */
void gather_follow_layout(struct gather *g, shard_id n_shards, msec_t now,
                          struct gather_effects *fx);
/* The latest time for the next tick. */
msec_t gather_wake_ms(const struct gather *g);
/* The router's estimated time for a report's groups, also for those that are not shown; else 0. */
uint64_t gather_join_cost_us(const struct gather *g);

#endif
