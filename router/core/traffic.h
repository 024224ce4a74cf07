/* A router's counters by kind of request, for its status. */
#ifndef ROUTE_TRAFFIC_H
#define ROUTE_TRAFFIC_H

#include <core/figures.h>
#include <proto/status.h>

enum traffic_kind { TRAFFIC_EVENTS, TRAFFIC_READS, TRAFFIC_QUERIES, TRAFFIC_KINDS };

/* The memory of one report. */
struct traffic {
    Oneid__V1__StatusTraffic kinds[TRAFFIC_KINDS], *list[TRAFFIC_KINDS];
    uint64_t buckets[TRAFFIC_KINDS][LATENCY_BUCKETS], bounds_us[LATENCY_BUCKETS - 1];
};

/* Sets the traffic of `status`, which then borrows `t`. */
void traffic_report(const struct router_figures *f, struct traffic *t,
                    Oneid__V1__StatusRouter *status);

#endif
