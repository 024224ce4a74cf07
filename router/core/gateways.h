/* The releases of the gateways that use this router, for its status. A gateway names its release in
 * the health check that it sends each second. */
#ifndef ROUTE_GATEWAYS_H
#define ROUTE_GATEWAYS_H

#include <base/clock.h>
#include <cluster/gateways.h>
#include <proto/request.h>
#include <proto/status.h>

enum { GATEWAY_RELEASE_MAX = 31, GATEWAY_SILENT_MS = 5000 };

/* Zero it. */
struct gateways {
    struct heard_gateway {
        uint32_t id; /* 0: the place is free */
        msec_t heard_ms;
        char release[GATEWAY_RELEASE_MAX + 1];
        char exposed[SOURCES_EXPOSED_MAX + 1];
        int64_t valid_from_ms, valid_until_ms;
    } list[CLUSTER_GATEWAYS_MAX];
};

/* Ignores a release that is not a short word, and a gateway that finds no place. */
void gateways_note(struct gateways *g, const struct request *q, msec_t now);
/* Those that were heard within GATEWAY_SILENT_MS. Borrows from `g`. */
size_t gateways_list(const struct gateways *g, msec_t now,
                     Oneid__V1__StatusGateway out[CLUSTER_GATEWAYS_MAX]);

#endif
