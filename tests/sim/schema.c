/* Machines use the schema in their log, not a file. In some seeds an admin changes it during the
 * run, and the limit of phones varies from 1 to SCHEMAS_MAX. Routers sync it to the shards. */
#include "sim.h"

#include "groups.h"
#include "hosts.h"
#include "rewards.h"
#include "tables.h"
#include "wrap.h"

#include <base/hash.h>
#include <cluster/rules.h>
#include <cluster/schema_version.h>
#include <oneid/v1/schema.pb-c.h>
#include <cluster/schema_defaults.h>
#include <proto/generated.h>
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
                                "%s"
                                "limits: {dedup_hours: 8760, redirect_days: 1%s}\n"
                                "tags: {max_per_profile: 2000}\n"
                                "events:\n"
                                "  order: {fields: {amount: number}, metrics: [count, "
                                "sum(amount)], keep_days: 3660}\n"
                                "  visit: {metrics: [count], keep_days: 1}\n"
                                "%s%s";
static const char SALE_COUNTERS_TEXT[] =
    "  - {name: coins, type: counter, ledger: true}\n"
    "  - {name: miles, type: counter, ledger: true, expires: {months: 1}}\n";
static const char PROGRAMME_TEXT[] =
    "  - {name: coins, type: counter, ledger: true, pending_days: %u}\n"
    "  - {name: miles, type: counter, ledger: true, expires: {months: 1}, pending_days: %u}\n"
    "  - {name: birth, type: date, merge: latest, birthday: true}\n"
    "levels: {by: coins, steps: {silver: %u}}\n"
    "consents: {marketing: [email, sms], profiling: []}\n";
static const char PLAIN_SALE_TEXT[] = "  sale: {fields: {amount: number, kind: enum}, metrics: "
                                      "[count, sum(amount)], keep_days: %u}\n";
static const char SALE_TEXT[] =
    "  sale: {fields: {amount: number, kind: enum, no: text, note: text%s}, metrics: [count, "
    "sum(amount)], keep_days: %u, history_days: %u, key: no, lines: {sku: enum, kind: enum, qty: "
    "number, amount: number}%s%s%s%s}\n";
static const char *const PAID_TEXTS[] = {"", ", spread: paid, entries: true",
                                         ", spread: paid, carry: [kind]"};

WRAP(uint32_t, members_common_rules, const struct members *m)
{
    uint32_t common = __real_members_common_rules(m), first = the_world.plan.first_rules;

    return first < common ? first : common;
}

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

/* `history_days` 0: sales are plain events. Each day beyond the plan's adds earning rules. */
static struct cluster_config *parse(const struct plan *p, uint32_t phones, bool devices_bridge,
                                    uint32_t history_days)
{
    char nodes[64 * NODES_MAX] = "", sale[sizeof SALE_TEXT + REWARDS_TEXT_MAX + 200] = "";
    char traits[sizeof PROGRAMME_TEXT + 30] = "", rules[REWARDS_TEXT_MAX] = "";
    char text[sizeof FILE_TEXT + sizeof nodes + sizeof traits + sizeof sale + 300];
    char days[32] = "";
    /* A sale keeps an inherited city when that city's message is undone, which check 26 forbids. */
    bool inherits = p->has_bonuses && !p->changes_people;
    struct cluster_config *config;
    struct error err;

    if (p->undo_days != IMPORT_UNDO_DAYS_DEFAULT)
        snprintf(days, sizeof days, ", import_undo_days: %u", p->undo_days);
    for (uint32_t i = 1; i <= p->n_nodes; i++)
        snprintf(nodes + strlen(nodes), sizeof nodes - strlen(nodes),
                 "  - {id: %u, listen: \"tcp://127.0.0.1:%u\"}\n", i, 7100 + i);
    if (p->has_programme) {
        snprintf(traits, sizeof traits, PROGRAMME_TEXT, rewards_pending_days(COINS),
                 rewards_pending_days(MILES), REWARDS_SILVER_COINS);
        rewards_print(rules, 1 + history_days - p->history_days);
    } else if (p->has_sales) {
        snprintf(traits, sizeof traits, "%s", SALE_COUNTERS_TEXT);
    }
    if (p->has_sales && history_days)
        snprintf(sale, sizeof sale, SALE_TEXT,
                 p->has_bonuses     ? ", shipping: money, town: enum"
                 : p->has_programme ? ", shipping: money"
                                    : "",
                 SALE_KEEP_DAYS, history_days,
                 p->has_programme ? ", charges: [shipping], earn: " : "", rules,
                 PAID_TEXTS[(history_days + p->n_shards) % 3],
                 inherits ? ", inherit: {fields: {town: city}, from: 2000-01-01}" : "");
    else if (p->has_sales)
        snprintf(sale, sizeof sale, PLAIN_SALE_TEXT, SALE_KEEP_DAYS);
    snprintf(text, sizeof text, FILE_TEXT, p->n_shards, p->n_replicas, nodes, phones,
             p->keeps_newest ? ", over_limit: newest" : "", devices_bridge ? "true" : "false",
             traits, days, sale, tables_text(p, p->has_sales && history_days));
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

    w->config = parse(&w->plan, phones, false, w->plan.gains_key ? 0 : w->plan.history_days);
    for (uint32_t i = 0; i < SCHEMAS_MAX && w->plan.changes_schema; i++)
        w->schemas[i] = parse(&w->plan, i + 1, false, w->plan.history_days + i);
    if (w->mutation == MUTATION_BRIDGE_ALL)
        w->schemas[0] = parse(&w->plan, phones, true, 0);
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

/* The last step of `oneidctl upgrade`. The steps before it need the nodes' statuses. */
static void switch_rules(struct world *w)
{
    const struct hosted *leader = groups_leader(w, 0);
    struct command c = {.type = COMMAND_RULES,
                        .rules = RULES_NEWEST,
                        .catalogue = machine_catalogue(w->shards[0].machine)->version};

    if (leader)
        hosts_inject(&w->nodes[leader->node], 0, &c);
}

void schema_raise_rules(struct world *w)
{
    const struct catalogue *c = machine_catalogue(w->shards[0].machine);

    if (c->rules == RULES_NEWEST) {
        w->seen.switches++;
        return;
    }
    if (w->healed)
        return;
    if (c->schema)
        switch_rules(w);
    world_schedule(w, world_between(w, 20, 200), EVENT_RULES);
}

void schema_visit(struct world *w)
{
    uint32_t router = world_between(w, 0, w->plan.n_routers - 1);

    if (w->plan.changes_schema && !w->healed) {
        const struct schema_version *now = machine_catalogue(w->shards[0].machine)->schema;
        bool lacks_key = w->plan.gains_key && !(now && now->config->schema.has_records);
        if (w->has_begun && now)
            calls_send(w, router, CALL_SCHEMA, world_between(w, 0, SCHEMAS_MAX - 1));
        world_schedule(w, world_between(w, 20, lacks_key ? 200 : 1200), EVENT_SCHEMA);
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
    if (!error_is_retryable(a->code) &&
        !schema_defaults_give(w->schemas[schema]->schema_text, a->schema))
        world_fail(w, "a new schema is answered %s, and is not in force", error_name(a->code));
}

bool schema_is_held_back(struct world *w, struct packet *p)
{
    struct command *list;
    size_t n;

    if (!w->plan.has_laggard || w->healed)
        return false;
    packet_open(p);
    if (p->e.type != MESSAGE_SHARD_WRITE || p->e.shard + 1U != w->plan.n_shards ||
        !machine_catalogue(w->shards[p->e.shard].machine)->schema)
        return false;
    if (command_decode(p->e.body, p->e.items, &w->scratch, &list, &n, NULL) != ERR_OK)
        abort();
    while (n > 0 && list[n - 1].type != COMMAND_SEGMENT_SYNC)
        n--;
    w->seen.missed_switches +=
        n > 0 && machine_rules(w->shards[p->e.shard].machine) < machine_rules(w->shards[0].machine);
    return n > 0;
}

bool schema_is_everywhere(const struct world *w)
{
    const struct catalogue *newest = machine_catalogue(w->shards[0].machine);

    for (uint32_t s = 1; s < w->n_shards; s++) {
        if (machine_catalogue(w->shards[s].machine)->version != newest->version)
            return false;
    }
    return newest->schema != NULL;
}

void schema_check_history(struct world *w)
{
    struct machine *m = w->shards[0].machine;
    const struct schema_version *in_force = machine_catalogue(m)->schema;
    struct reply r;
    struct error err;

    if (w->mutation == MUTATION_LAGGARD_ABSORBS) /* its false number also spoils the history */
        return;
    machine_read(m, world_wall(w), &(struct command){.type = COMMAND_SCHEMA_HISTORY}, &w->scratch,
                 &r);
    const Oneid__V1__SchemaHistory *h =
        generated_unpack(&oneid__v1__schema_history__descriptor, r.rows, &w->scratch, &err);
    bool is_whole =
        h && h->n_versions == in_force->number &&
        bytes_equal(bytes_of_binary(h->versions[0]->text), schema_version_text(in_force));
    for (size_t i = 0; is_whole && i + 1 < h->n_versions; i++) {
        const Oneid__V1__SchemaVersion *v = h->versions[i], *before = h->versions[i + 1];
        is_whole = v->author.len > 0 && v->time_ms > 0 && v->time_ms >= before->time_ms &&
                   !bytes_equal(bytes_of_binary(v->text), bytes_of_binary(before->text));
    }
    if (!is_whole)
        world_fail(w, "the schema's history does not have each change once, with its author");
}
