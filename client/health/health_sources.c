/* The warning about sources that browsers use, and that are not public. */
#include "health_internal.h"

static void add_names(const char *names, struct findings *f)
{
    for (size_t n; *names; names += n + (names[n] == ',')) {
        n = strcspn(names, ",");
        warning_add(f, WARNING_SOURCE_NOT_PUBLIC, bytes_of(names, n));
    }
}

void health_warn_of_sources(const struct cluster_status *v, struct findings *f)
{
    for (size_t i = 0; i < v->n_routers; i++) {
        const struct oneid_router *r = v->routers[i].status ? v->routers[i].status->router : NULL;
        for (size_t k = 0; r && k < r->n_gateways; k++)
            add_names(r->gateways[k]->exposed, f);
    }
}
