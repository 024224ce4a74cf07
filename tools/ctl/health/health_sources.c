/* The warning about sources that browsers use, and that are not public. */
#include "health.h"

#include <stdio.h>

static bool has_name(const char *list, const char *name, size_t len)
{
    for (size_t n; *list; list += n + strspn(list + n, ", ")) {
        n = strcspn(list, ",");
        if (n == len && memcmp(list, name, len) == 0)
            return true;
    }
    return false;
}

static void add_names(const char *names, struct findings *f)
{
    for (size_t n; *names; names += n + (names[n] == ',')) {
        size_t len = strlen(f->exposed);
        n = strcspn(names, ",");
        if (len + 2 + n < sizeof f->exposed && !has_name(f->exposed, names, n))
            (void)snprintf(f->exposed + len, sizeof f->exposed - len, "%s%.*s", len ? ", " : "",
                           (int)n, names);
    }
}

void health_note_exposed(const struct cluster_status *v, struct findings *f)
{
    for (size_t i = 0; i < v->n_routers; i++) {
        const struct oneid_router *r = v->routers[i].status ? v->routers[i].status->router : NULL;
        for (size_t k = 0; r && k < r->n_gateways; k++)
            add_names(r->gateways[k]->exposed, f);
    }
}
