/* The releases that a cluster's processes run, and its active rules. Pure functions of the status.
 */
#ifndef HEALTH_RELEASES_H
#define HEALTH_RELEASES_H

#include <base/emit.h>
#include <health/cluster_status.h>

struct releases {
    uint32_t active;   /* of the shard that is furthest behind; 0: no shard has reported */
    uint32_t recorded; /* the newest in any node's folder; above `active` during a switch */
    uint32_t common;   /* the newest that all processes support; 0: one does not answer */
    uint32_t newest;   /* the newest that any supports, this program too */
    /* Some process is older than the previous release, and some is of this one or later. */
    bool has_too_old, has_new;
};

struct releases releases_of(const struct cluster_status *v);
/* The rules under which a router of this release refuses to serve; 0: none refuses. */
uint32_t releases_unserved_rules(const struct cluster_status *v);
/* NULL: no router has heard of this gateway lately. */
const char *releases_of_gateway(const struct cluster_status *v, uint16_t gateway);
/* "0.3.0", or "0.2 or older". */
const char *releases_name(const struct oneid_release *r);
/* Adds the keys `release` (null before 0.3), `oldest_rules` and `newest_rules`. */
void releases_emit(struct emit *e, const struct oneid_release *r);

#endif
