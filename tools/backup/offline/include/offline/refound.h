/* Turns replayed shards into the first states of a new cluster. All changes are written entries. */
#ifndef OFFLINE_REFOUND_H
#define OFFLINE_REFOUND_H

#include <offline/cross_check.h>
#include <offline/erased.h>

struct refounding {
    const struct cluster_map *map; /* the first of the new generation */
    bool is_salvage;               /* the shards are no cut, and need mending */
    bool has_later_posts;          /* so an automation that is defined again must wait too */
    struct erased *erased;         /* the later erases */
    cross_report_cb on_finding;
    erased_report_cb on_erased;
    void *ctx;
};

/* All shards must be open. Afterwards they have one catalogue, with at least RULES_SERVED, and
 * nothing is in flight. */
enum error_code offline_refound(struct offline *o, const struct refounding *r, struct error *err);
/* Does it hold the automations (cluster/hold.h)? */
bool offline_holds(const struct offline *o, const struct refounding *r);
/* Its last step: gives shard 0 the first map of a generation. */
enum error_code offline_put_map(struct offline *o, const struct cluster_map *map,
                                struct error *err);

#endif
