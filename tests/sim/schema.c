/* Machines use the schema in their log, not a file. In some seeds an admin changes it during the
 * run, and the limit of phones varies from 1 to SCHEMAS_MAX. Routers sync it to the shards. */
#include "sim.h"

#include "wrap.h"

#include <base/hash.h>
#include <cluster/schema_version.h>
#include <segment/catalogue.h>

#include <stdlib.h>
#include <string.h>

static const char FILE_TEXT[] = "cluster: simulation\n"
                                "data: ./data\n"
                                "shards: %u\n"
                                "replicas: %u\n"
                                "security: none\n"
                                "nodes:\n%s"
                                "routers:\n"
                                "  - {id: 1, listen: \"tcp://127.0.0.1:7001\"}\n"
                                "timezone: UTC\n"
                                "identities:\n"
                                "  - {name: member, limit: 1}\n"
                                "  - {name: phone, limit: %u%s}\n"
                                "  - {name: openid, limit: 20}\n"
                                "  - {name: device, limit: 4, bridges: %s}\n"
                                "traits:\n"
                                "  - {name: city, type: enum, merge: latest}\n"
                                "  - {name: points, type: counter}\n"
                                "  - {name: cash, type: counter, ledger: true}\n"
                                "  - {name: tally0, type: counter}\n"
                                "  - {name: tally1, type: counter}\n"
                                "  - {name: tally2, type: counter}\n"
                                "  - {name: tally3, type: counter}\n"
                                "limits: {dedup_hours: 8760, redirect_days: 1}\n"
                                "tags: {max_per_profile: 2000}\n"
                                "events:\n"
                                "  order: {fields: {amount: number}, metrics: [count, "
                                "sum(amount)], keep_days: 3660}\n"
                                "  visit: {metrics: [count], keep_days: 1}\n";

/* Parsing would take a quarter of the time. Parsed schemas are immutable, so all replicas and seeds
 * share them (see --wrap in CMakeLists.txt). */
WRAP(enum error_code, schema_version_open, uint32_t number, struct bytes text,
     struct schema_version **out, struct error *err)
{
    enum { KEPT = 1024 };
    static struct schema_version *kept[KEPT];
    struct schema_version **v = &kept[hash64_seed(text, number) % KEPT];
    enum error_code rc = ERR_OK;

    if (!*v || (*v)->number != number || !bytes_equal(schema_version_text(*v), text)) {
        schema_version_drop(*v);
        rc = __real_schema_version_open(number, text, v, err);
    }
    *out = schema_version_keep(*v);
    return rc;
}

static struct cluster_config *parse(const struct plan *p, uint32_t phones, bool devices_bridge)
{
    char nodes[64 * NODES_MAX] = "", text[sizeof FILE_TEXT + sizeof nodes + 100];
    struct cluster_config *config;
    struct error err;

    for (uint32_t i = 1; i <= p->n_nodes; i++)
        snprintf(nodes + strlen(nodes), sizeof nodes - strlen(nodes),
                 "  - {id: %u, listen: \"tcp://127.0.0.1:%u\"}\n", i, 7100 + i);
    snprintf(text, sizeof text, FILE_TEXT, p->n_shards, p->n_replicas, nodes, phones,
             p->keeps_newest ? ", over_limit: newest" : "", devices_bridge ? "true" : "false");
    if (cluster_config_parse("simulation.yml", bytes_of_str(text), &config, &err) != ERR_OK) {
        fprintf(stderr, "%s\n", err.msg);
        abort();
    }
    config->deadline_ms = p->deadline_ms;
    config->election_ms = p->election_ms;
    config->checkpoint_seconds = p->checkpoint_seconds;
    config->scrub_seconds = p->scrub_seconds;
    return config;
}

void schema_open(struct world *w)
{
    uint32_t phones = w->plan.keeps_newest ? 2 : 3;

    w->config = parse(&w->plan, phones, false);
    for (uint32_t i = 0; i < SCHEMAS_MAX && w->plan.changes_schema; i++)
        w->schemas[i] = parse(&w->plan, i + 1, false);
    if (w->mutation == MUTATION_BRIDGE_ALL)
        w->schemas[0] = parse(&w->plan, phones, true);
    world_schedule(w, 1, EVENT_SCHEMA);
}

void schema_close(struct world *w)
{
    for (uint32_t i = 0; i < SCHEMAS_MAX; i++) {
        if (w->schemas[i])
            cluster_config_close(w->schemas[i]);
    }
    cluster_config_close(w->config);
}

void schema_visit(struct world *w)
{
    uint32_t router = world_between(w, 0, w->plan.n_routers - 1);

    if (w->plan.changes_schema && !w->healed) {
        if (w->has_begun && machine_catalogue(w->shards[0].machine)->schema)
            calls_send(w, router, CALL_SCHEMA, world_between(w, 0, SCHEMAS_MAX - 1));
        world_schedule(w, world_between(w, 20, 1200), EVENT_SCHEMA);
    }
}

void schema_put(struct world *w, uint32_t schema, struct buf *out)
{
    struct request q = {.type = REQUEST_SCHEMA_APPLY, .change = w->schemas[schema]->schema_text};

    request_encode(&q, out);
}

void schema_on_answer(struct world *w, uint32_t schema, const struct response *a)
{
    w->seen.schemas += a->code == ERR_OK;
    if (!error_is_retryable(a->code) && !bytes_equal(a->schema, w->schemas[schema]->schema_text))
        world_fail(w, "a new schema is answered %s, and is not in force", error_name(a->code));
}

bool schema_is_everywhere(const struct world *w)
{
    const struct catalogue *newest = machine_catalogue(w->shards[0].machine);

    for (uint32_t s = 1; s < w->plan.n_shards; s++) {
        if (machine_catalogue(w->shards[s].machine)->version != newest->version)
            return false;
    }
    return newest->schema != NULL;
}
