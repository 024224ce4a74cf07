/* Tasks about one person (events, reads, changes), and sweeps: runs merge/saga.h with the identity
 * cache. They cannot be cancelled: sweeps would have to finish them anyway. */
#ifndef ROUTE_SAGAS_H
#define ROUTE_SAGAS_H

#include "catalogue_sync.h"
#include "firsts.h"
#include "kind_sync.h"
#include "listing.h"
#include "starts.h"
#include "table_sync.h"

enum { STARTS_AHEAD = 8 }; /* sagas between the prefetch of a cache lookup and the lookup */

struct sagas {
    struct turn *turn;
    struct tasks *tasks;
    struct shards *shards;
    struct map_cache *map_cache;
    struct schemas *schemas;
    struct catalogue_sync *catalogue_sync;
    struct kind_sync *kind_sync;
    struct table_sync *table_sync;
    struct listing *listing;
    struct moves *moves;

    struct saga_place *places; /* by the task's number */
    struct idcache *cache;
    struct firsts firsts;
    struct peeks peeks;
    struct starts starts;
    struct starting starting[STARTS_AHEAD];
    uint64_t n_starting, n_started; /* ever; starting[n % STARTS_AHEAD] */
    uint64_t last_rank;
    msec_t late_ms;              /* the last late answer, as in proto/patience.h; 0: none */
    struct buf sidebar;          /* the last one that was answered */
    struct buf effect;           /* likewise */
    struct saga_effects effects; /* of one step */
};

extern const struct task_kind SAGAS_KIND;

/* The caller has set the first group of fields, and zeroed the rest. False: no memory. */
bool sagas_init(struct sagas *s);
void sagas_close(struct sagas *s);
/* The kind's `start` may only prepare a saga. Call this after the last request of a message. */
void sagas_start_prepared(struct sagas *s);

struct saga_outcome {
    enum error_code code;
    one_id profile;
};
/* For a task without a client. The input lives as long as the task, and so does `outcome`, which
 * may be NULL. */
void sagas_start_own(struct sagas *s, struct task *t, struct saga_start in,
                     struct saga_outcome *outcome);
/* Prefetches the sagas that follow refs[at]. Call it before each reply of a batch. */
void sagas_prefetch(const struct sagas *s, const struct ref *refs, size_t n, size_t at);

#endif
