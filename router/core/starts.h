/* Turns a client's request into the start of its saga. */
#ifndef ROUTE_STARTS_H
#define ROUTE_STARTS_H

#include "hash_keys.h"
#include "idcache.h"
#include "peeks.h"
#include "schemas.h"
#include "tasks.h"

#include <merge/saga.h>
#include <prepare/sidebar.h>
#include <proto/activity.h>
#include <segment/parsed.h>

/* A saga's part of the daily activity. */
struct saga_activity {
    int32_t day;                     /* of its event; INT32_MAX without one, which is today */
    struct bytes channel;            /* in the saga's arena */
    uint32_t import;                 /* whose undo takes the figures back; may be 0 */
    bool is_event;                   /* and not a mere update by One-ID */
    struct activity_figures figures; /* that the shards have told, and the listing lacks */
};

/* The saga of a place in the task table. */
struct saga_place {
    struct saga *saga;            /* kept over uses; NULL: none yet */
    uint32_t n_ignored;           /* parts of its event that were left out */
    struct buf ignored;           /* the text of each */
    struct bytes source;          /* as listing_source says; in the saga's arena */
    struct bytes record_key;      /* of an event with `fields`; likewise */
    struct bytes record;          /* of an event, for moves.h; likewise. Empty: none */
    struct starting *waiting;     /* while it waits for a first meeting; in the saga's arena */
    struct sidebar_plan *sidebar; /* of a SIDEBAR, in the saga's arena; else NULL */
    struct saga_outcome *outcome; /* of the router's own saga: gets the answer; NULL: none */
    struct saga_activity activity;
    enum peeks_case peeks_case;
    uint64_t rank;  /* as in a backlog */
    msec_t time_ms; /* from its beginning to its first deadline */
    msec_t held_ms; /* when a backlog last took one of its commands */
    bool has_written;
    uint32_t open_call; /* the APPLY or UPDATE whose first copy has no reply; 0: none */
    bool has_lost_copy; /* of such a call, which may have counted */
    bool is_claim;
    one_id merged;                  /* of a LINK, as in its response */
    bool is_by_one_id, is_backfill; /* of an event */
};

/* A saga that only lacks its identity cache lookups. The next events are prepared during the
 * prefetch. */
struct starting {
    struct task *task;
    struct saga_place *place;
    struct saga_start start;
    one_id *hints; /* n of them, each the cache's key of its identity until it is looked up */
    size_t n;
};

struct starts {
    struct turn *turn;
    const struct schemas *schemas;
    struct gate *gate;
    struct idcache *cache;
    struct coupon_kinds *kinds;
    struct judged_rows *rows;
    struct arena scratch; /* of one event */
    int64_t receipt_us;   /* of the last event */
    struct hash_keys keys;
    struct parsed parsed; /* the measures of sidebars */
};

/* Fills the kind and input of `w->start`, and the keys of its hints, in the saga's arena. Audits
 * the beginning of a change. Errors of prepare/; ERR_BUSY without a schema; ERR_IO of the audit
 * log. */
enum error_code starts_prepare(struct starts *s, struct starting *w, const struct request *q,
                               struct error *err);

#endif
