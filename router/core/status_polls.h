/* Tasks that ask every node for its status: runs admin/status_poll.h. An upgrade is one or two
 * such polls (admin/upgrade.h), and then a gather. */
#ifndef ROUTE_STATUS_POLLS_H
#define ROUTE_STATUS_POLLS_H

#include "gateways.h"
#include "gathers.h"
#include "listing.h"
#include "map_cache.h"
#include "schemas.h"
#include "tasks.h"

struct status_polls {
    struct turn *turn;
    struct tasks *tasks;
    struct nodes *nodes;
    struct map_cache *map_cache;
    struct gathers *gathers;
    const struct schemas *schemas;
    const struct listing *listing;
    const struct gateways *gateways;
    msec_t opened_ms; /* when the router began */
};

extern const struct task_kind STATUS_POLLS_KIND;

/* Does this message of a node answer a status poll? */
bool status_polls_is_answer(const struct envelope *e);
void status_polls_on_answer(struct status_polls *s, node_id node, const struct envelope *e);

#endif
