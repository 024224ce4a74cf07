#include "schemas.h"

#include <base/coded.h>
#include <cluster/rules.h>
#include <cluster/schema_defaults.h>

void schemas_close(struct schemas *s)
{
    catalogue_drop(s->catalogue);
}

uint64_t schemas_version(const struct schemas *s)
{
    return s->catalogue ? s->catalogue->version : 0;
}

const struct schema *schemas_current(const struct schemas *s)
{
    return s->catalogue && s->catalogue->schema ? schema_version_schema(s->catalogue->schema)
                                                : &s->turn->o.config->schema;
}

uint32_t schemas_number(const struct schemas *s)
{
    return s->catalogue && s->catalogue->schema ? s->catalogue->schema->number : 0;
}

bool schemas_are_served(const struct schemas *s)
{
    return schemas_number(s) != 0 && s->catalogue->rules >= RULES_SERVED;
}

enum error_code schemas_require_served(const struct schemas *s, struct error *err)
{
    if (schemas_are_served(s))
        return ERR_OK;
    if (schemas_number(s) == 0)
        return error_set(
            err, ERR_BUSY,
            CODED(router_lacks_schema, "the router has not got the cluster's schema yet"));
    return error_set(err, ERR_CONFLICT,
                     CODED(cluster_needs_upgrade,
                           "the cluster has rules %u, which this release does not serve: run "
                           "'oneidctl upgrade' once all its processes have the new release"),
                     s->catalogue->rules);
}

static void tell_other_schema(const struct schemas *s, const struct catalogue *next)
{
    const struct schema_version *v = next->schema;
    if (v && v->number != schemas_number(s) &&
        !schema_defaults_give(s->turn->o.config->schema_text, schema_version_text(v)))
        log_event(s->turn->o.log, LOG_LEVEL_WARN, "schema_mismatch",
                  "version=%u text=\"the schema in %s differs from the cluster's, which stays in "
                  "force: see 'oneidctl schema diff'\"",
                  v->number, s->turn->o.config->path);
}

void schemas_learn(struct schemas *s, struct catalogue *c)
{
    if (s->catalogue && s->catalogue->version > c->version)
        return; /* it comes from a shard that is behind */
    if (c->schema && c->schema->number != schemas_number(s) &&
        !s->turn->o.ports->set_timezone(s->turn->o.ctx, c->schema->config->timezone)) {
        log_event(s->turn->o.log, LOG_LEVEL_ERROR, "unknown_timezone",
                  "zone=%s action=\"install tzdata\"", c->schema->config->timezone);
        return;
    }
    tell_other_schema(s, c);
    (void)catalogue_keep(c);
    catalogue_drop(s->catalogue);
    s->catalogue = c;
}
