/* A request that asks for a dry run must change nothing, also on a route that has no dry run. */
#include "shell.h"

#include <base/coded.h>

#include <strings.h>

static bool is_on(const char *value)
{
    return value && strcasecmp(value, "false") != 0 && strcmp(value, "0") != 0;
}

static bool may_write(const struct route *r)
{
    const char *last = strrchr(r->path, '/');
    if (strcmp(r->method, "GET") == 0)
        return r->needs == SOURCE_WRITE;
    return r->needs != SOURCE_READ && r->needs != SOURCE_GRAPH && r->needs != SOURCE_WHY &&
           r->needs != SOURCE_STATEMENT && r->needs != SOURCE_EXPORT && r->needs != SOURCE_WATCH &&
           strcmp(last, "/preview") != 0;
}

static bool is_asked_in_url(const struct exchange *x)
{
    static const char *const NAMES[] = {"dry_run", "dry-run", "dryrun", "preview"};
    for (size_t i = 0; i < x->query.n; i++) {
        for (size_t k = 0; k < sizeof NAMES / sizeof *NAMES; k++) {
            if (strcasecmp(x->query.items[i].name, NAMES[k]) == 0 && is_on(x->query.items[i].value))
                return true;
        }
    }
    return false;
}

const struct refusal *dry_run_refusal(const struct exchange *x)
{
    static const struct refusal NO_DRY_RUN = {400, "invalid",
                                              CODED(no_dry_run,
                                                    "this path has no such dry run or preview, so "
                                                    "nothing was done; to make the change, leave "
                                                    "out dry_run, preview and the header Dry-Run")};
    unsigned flags = x->route->flags;
    bool is_asked = (!(flags & ROUTE_DRY_URL) && is_asked_in_url(x)) ||
                    (!(flags & ROUTE_DRY_HEADER) && is_on(exchange_header(x, "Dry-Run")));
    return is_asked && may_write(x->route) ? &NO_DRY_RUN : NULL;
}
