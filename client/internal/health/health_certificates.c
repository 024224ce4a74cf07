/* The warnings about the certificates that gateways serve. Gateways tell routers their validity. */
#include "health_internal.h"

#include <base/iso_time.h>

#include <stdio.h>

enum { DAY_MS = 24 * 3600 * 1000 };

static void warn(struct findings *f, enum warning_kind kind, const struct oneid_gateway *g,
                 const char *verb, int64_t at_ms)
{
    char name[64];
    (void)snprintf(name, sizeof name, "%u (%s %s)", g->gateway, verb,
                   iso_time_stamp(at_ms, ISO_SECONDS).text);
    warning_add(f, kind, bytes_of_str(name));
}

static void judge(const struct oneid_gateway *g, int64_t now_ms, struct findings *f)
{
    if (g->valid_until_ms <= 0)
        return;
    if (now_ms > g->valid_until_ms)
        warn(f, WARNING_CERTIFICATE_INVALID, g, "ended", g->valid_until_ms);
    else if (now_ms < g->valid_from_ms)
        warn(f, WARNING_CERTIFICATE_INVALID, g, "begins", g->valid_from_ms);
    else if (now_ms >= g->valid_until_ms - (int64_t)CERTIFICATE_NOTICE_DAYS * DAY_MS)
        warn(f, WARNING_CERTIFICATE_ENDS, g, "ends", g->valid_until_ms);
}

void health_warn_of_certificates(const struct cluster_status *v, struct findings *f)
{
    for (size_t i = 0; i < v->n_routers; i++) {
        const struct oneid_router *r = v->routers[i].status ? v->routers[i].status->router : NULL;
        for (size_t k = 0; r && k < r->n_gateways; k++)
            judge(r->gateways[k], r->wall_ms, f);
    }
}
