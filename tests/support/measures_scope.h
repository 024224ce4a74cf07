/* Schemas and computed traits for the tests of measures. In AWKWARD_YAML, traits, events and fields
 * are also called like the words of the language. */
#ifndef TESTS_MEASURES_SCOPE_H
#define TESTS_MEASURES_SCOPE_H

#include <cluster/config.h>
#include <segment/measure.h>

#define MEASURES_YAML_WITH(traits, events)                                                         \
    "cluster: measures-test\n"                                                                     \
    "data: ./data\n"                                                                               \
    "shards: 1\n"                                                                                  \
    "replicas: 1\n"                                                                                \
    "security: none\n"                                                                             \
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"                                         \
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"                                       \
    "timezone: Asia/Shanghai\n"                                                                    \
    "identities: [{name: member, limit: 1}]\n"                                                     \
    "levels: {by: growth, steps: {silver: 100, gold: 1000}}\n"                                     \
    "traits: [{name: city, type: enum}, {name: home_city, type: string},\n"                        \
    "  {name: birth, type: date}, {name: score, type: number}, {name: growth, type: counter},\n"   \
    "  {name: lat, type: number}, {name: lon, type: number}, {name: interests, type: set},\n"      \
    "  {name: points, type: counter, min: 0, expires: {months: 12}}" traits "]\n"                  \
    "events:\n"                                                                                    \
    "  order: {fields: {amount: number, freight: number, shop: enum}, history_days: 800,\n"        \
    "          lines: {sku: enum, category: enum, amount: number},\n"                              \
    "          metrics: [count, sum(amount)], keep_days: 800}\n"                                   \
    "  refund: {fields: {amount: number}, history_days: 30,\n"                                     \
    "           metrics: [count, sum(amount)], keep_days: 400}\n"                                  \
    "  view: {fields: {page: enum}, metrics: [count], keep_days: 90}\n"                            \
    "  tip: {fields: {amount: number}, metrics: [sum(amount)], keep_days: 90}\n" events

static const char MEASURES_YAML[] = MEASURES_YAML_WITH("", "");
static const char AWKWARD_YAML[] = MEASURES_YAML_WITH(
    ", {name: case, type: counter}, {name: else, type: counter}, {name: at, type: enum},\n"
    "  {name: today, type: date}, {name: none, type: number}, {name: ever, type: enum},\n"
    "  {name: by, type: counter}, {name: top, type: set}, {name: min, type: number},\n"
    "  {name: days, type: counter}, {name: age, type: counter}, {name: trait, type: enum}",
    "  case: {fields: {by: enum, at: enum, min: number}, metrics: [count, sum(min)],\n"
    "         keep_days: 90}\n"
    "  days: {metrics: [count], keep_days: 90}\n");

/* It may follow either schema. */
#define MEASURES_TABLES                                                                            \
    "tables:\n"                                                                                    \
    "  products: {for: [order.line.sku], columns: {brand: enum, price: number, since: date,\n"     \
    "             count: enum, fits: list}}\n"                                                     \
    "  shops: {for: [order.shop, city], place: [lat, lon],\n"                                      \
    "          columns: {region: enum, address: text, opened: date, lat: number, lon: number}}\n"

static const char *const MEASURES_COMPUTED[][2] = {
    {"net", "sum(order.amount, 365d) - sum(refund.amount, 365d)"},
    {"tier", "case net >= 5000: gold, net >= 1000: silver, else none"},
    {"stage", "case last(order) > 30d ago: active, last(order) > 90d ago: cooling, else asleep"},
    {"owner", "coalesce(city, home_city)"},
    {"seen", "last(order)"},
    {"seen_too", "seen"},
    {"loyal", "count(order, 90d) >= 3"},
    {"five", "5"},
    {"east", "(\"city\")"},
    {"消费", "sum(order.amount)"},
    {"sum", "count(order) + 1"},
    {"yesterday", "count(view)"},
    {"city", "1"}, /* the schema's trait hides it */
};

enum { MEASURES_COMPUTED_MAX = 256 };

struct measures_scope {
    struct expr_scope scope;
    struct cluster_config *config;
    struct arena arena;
    struct bytes names[MEASURES_COMPUTED_MAX];
    struct measure *definitions[MEASURES_COMPUTED_MAX];
    size_t n;
};

static inline const struct measure *measures_find(const void *ctx, struct bytes name)
{
    const struct measures_scope *s = ctx;
    for (size_t i = 0; i < s->n; i++) {
        if (bytes_equal(s->names[i], name))
            return s->definitions[i];
    }
    return NULL;
}

static inline enum error_code measures_define(struct measures_scope *s, const char *name,
                                              const char *text, struct error *err)
{
    if (s->n == MEASURES_COMPUTED_MAX)
        return error_set(err, ERR_INTERNAL, "too many computed traits");
    s->names[s->n] = arena_copy(&s->arena, bytes_of_str(name));
    enum error_code rc = measure_parse(arena_copy(&s->arena, bytes_of_str(text)), &s->scope,
                                       &s->arena, &s->definitions[s->n], err);
    s->n += rc == ERR_OK;
    return rc;
}

static inline enum error_code measures_open(struct measures_scope *s, const char *yaml,
                                            struct error *err)
{
    *s = (struct measures_scope){0};
    enum error_code rc = cluster_config_parse("measures.yml", bytes_of_str(yaml), &s->config, err);
    if (rc)
        return rc;
    s->scope = (struct expr_scope){&s->config->schema, measures_find, s, NULL, false};
    for (size_t i = 0; !rc && i < sizeof MEASURES_COMPUTED / sizeof *MEASURES_COMPUTED; i++)
        rc = measures_define(s, MEASURES_COMPUTED[i][0], MEASURES_COMPUTED[i][1], err);
    return rc;
}

static inline void measures_close(struct measures_scope *s)
{
    cluster_config_close(s->config);
    arena_close(&s->arena);
}

#endif
