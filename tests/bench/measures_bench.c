/* measures_bench [MEMBERS [NAME]]: the measures of one shard's index, with their aggregates kept as
 * for saved definitions. It prints the CPU time of its thread for a member, as JSON rows of the
 * benchmark. A condition is counted, and any other measure is computed for all. With a NAME, it
 * repeats that one long enough for a profiler. */
#include "common.h"

#include "formula.h"
#include "session.h"

#include <base/rng.h>
#include <cluster/config.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { TODAY = 20000, REPEATS = 15, PROFILED_LANES = 200000000, COMPILES = 2000, ORDERS_MOST = 4 };

static const char YAML[] =
    "cluster: measures\ndata: ./data\nshards: 1\nreplicas: 1\nsecurity: none\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "timezone: Asia/Shanghai\nidentities: [{name: member, limit: 1}]\n"
    "traits: [{name: guide, type: enum}, {name: first_guide, type: enum},\n"
    "         {name: birth, type: date}, {name: lat, type: number}, {name: lon, type: number}]\n"
    "events:\n"
    "  order: {fields: {amount: number}, metrics: [count, sum(amount)], keep_days: 400}\n"
    "  refund: {fields: {amount: number}, metrics: [count, sum(amount)], keep_days: 400}\n";

/* Each is a computed trait for the later ones. */
static const struct {
    const char *name, *text;
} MEASURES[] = {
    {"net", "sum(order.amount, 365d) - sum(refund.amount, 365d)"},
    {"tier", "case net >= 1000: gold, net >= 500: silver, else none"},
    {"owner", "coalesce(guide, first_guide)"},
    {"mean_order", "avg(order.amount, 365d)"},
    {"shop_distance", "distance(lat, lon, 31.23, 121.47)"},
    {"is_big", "net >= 1000"},
    {"is_silver", "tier = silver"},
    {"is_owned", "owner = g7"},
    {"has_kept_guide", "guide = (first_guide)"},
    {"has_large_orders", "mean_order >= 300"},
    {"is_declining", "2 * sum(order.amount, 90d) < sum(order.amount, 180d..90d)"},
    {"often_returns", "sum(refund.amount, 365d) / sum(order.amount, 365d) > 0.3"},
    {"is_overdue", "(today - last(order)) * (days(order) - 1) > 2 * (last(order) - first(order))"},
    {"has_not_returned", "last(refund) > 30d ago and not last(order) >= last(refund)"},
    {"has_birthday", "anniversary(birth) <= 6"},
    {"is_near", "shop_distance <= 5"},
    {"is_control", "bucket(\"spring\") < 10"},
};
enum { N_MEASURES = sizeof MEASURES / sizeof *MEASURES };

struct bench {
    struct cluster_config *config;
    struct index *ix;
    struct arena arena;
    struct rng rng;
    struct index_definition definitions[N_MEASURES];
};

static struct error err;

static void expect(enum error_code code)
{
    if (code != ERR_OK)
        die("measures_bench: %s", err.msg);
}

static double cpu_ns(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
}

static int64_t below(struct bench *b, uint64_t n)
{
    return (int64_t)rng_below(&b->rng, n);
}

static void apply(struct bench *b, one_id member, struct index_op op)
{
    op.member = member;
    op.on = true;
    index_apply(b->ix, &op);
}

static void put_events(struct bench *b, one_id member, name_id event, int64_t n)
{
    int32_t day = TODAY - 365;
    for (int64_t i = 0; i < n; i++) {
        day += (int32_t)below(b, 365 / (uint64_t)n);
        struct index_event e = {.day = day, .count = 1};
        struct index_op op = {.name = event, .number = day, .second = day * INT64_C(86400)};
        e.fields[0].present = true;
        e.fields[0].sum = below(b, 50000) * 10000;
        apply(b, member, (struct index_op){.kind = INDEX_EVENT, .name = event, .event = &e});
        op.kind = INDEX_LAST;
        apply(b, member, op);
        op.kind = INDEX_FIRST;
        if (i == 0)
            apply(b, member, op);
    }
}

static void put_member(struct bench *b, one_id member)
{
    const struct schema *s = &b->config->schema;
    const int64_t numbers[] = {below(b, 18000), 31000000 + below(b, 500000),
                               121200000 + below(b, 500000)};
    apply(b, member, (struct index_op){.kind = INDEX_ADD});
    for (size_t i = (size_t)below(b, 2); i < 2; i++) {
        char guide[16];
        (void)snprintf(guide, sizeof guide, "g%d", (int)below(b, 500));
        apply(b, member,
              (struct index_op){
                  .kind = INDEX_VALUE, .name = s->traits[i].id, .text = bytes_of_str(guide)});
    }
    for (size_t i = 0; i < 3; i++)
        apply(b, member,
              (struct index_op){
                  .kind = INDEX_NUMBER, .name = s->traits[2 + i].id, .number = numbers[i]});
    put_events(b, member, s->events[0].id, below(b, ORDERS_MOST + 1));
    put_events(b, member, s->events[1].id, below(b, 5) == 0);
}

static const struct measure *find_computed(const void *ctx, struct bytes name)
{
    const struct bench *b = ctx;
    for (size_t i = 0; i < N_MEASURES; i++) {
        if (bytes_equal(name, bytes_of_str(MEASURES[i].name)))
            return b->definitions[i].measure;
    }
    return NULL;
}

static void compute_all(struct bench *b, const struct measure *m)
{
    static struct values values;
    const struct index_query q = {.today = TODAY};
    const struct core *c = &b->ix->core;
    struct formulas *f = NULL;
    struct session s;
    expect(session_enter(&s, b->ix, &q, &err));
    expect(run_init(&s.run, c, &q, NULL, 0, &err));
    expect(formulas_compile(c, &q, &m, 1, &s.arena, &f, &err));
    for (uint32_t chunk = 0; chunk < c->ids.n_chunks; chunk++)
        formulas_chunk_of(&s.run, f, 0, chunk, c->ids.chunks[chunk].live, &values);
    session_close(&s);
}

static double all_members_ns(struct bench *b, const struct measure *m, uint32_t repeats)
{
    const struct index_query q = {.expr = m->condition, .today = TODAY};
    double best = 1e18;
    for (uint32_t i = 0; i <= repeats; i++) {
        double begin = cpu_ns();
        if (m->kind == MEASURE_CONDITION)
            expect(index_count_members(b->ix, &q, &(struct index_count){0}, &err));
        else
            compute_all(b, m);
        double took = cpu_ns() - begin;
        best = took < best ? took : best;
    }
    return best;
}

/* A watch does both for each log entry. */
static double compile_and_member_ns(struct bench *b, const struct measure *m, uint32_t members)
{
    const struct index_query q = {.today = TODAY};
    const struct arena_mark mark = arena_mark(&b->arena);
    double begin = cpu_ns();
    for (int i = 0; i < COMPILES; i++) {
        struct formulas *f = NULL;
        expect(formulas_compile(&b->ix->core, &q, &m, 1, &b->arena, &f, &err));
        (void)formulas_member(f, 0, (uint32_t)below(b, members), &(int64_t){0}, &(uint64_t){0});
        arena_rewind(&b->arena, mark);
    }
    return (cpu_ns() - begin) / COMPILES;
}

int main(int argc, char **argv)
{
    struct bench b = {.rng = rng_of_seed(1)};
    uint32_t members = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : 1000000;
    expect(cluster_config_parse("bench.yml", bytes_of_str(YAML), &b.config, &err));
    const struct expr_scope scope = {&b.config->schema, find_computed, &b, NULL, false};
    if (members == 0 || !(b.ix = index_new(scope.schema)))
        die("usage: measures_bench [MEMBERS [NAME]]");
    for (size_t i = 0; i < N_MEASURES; i++) {
        struct measure *m = NULL;
        expect(measure_parse(bytes_of_str(MEASURES[i].text), &scope, &b.arena, &m, &err));
        b.definitions[i].measure = m;
    }
    for (one_id member = 1; member <= members; member++)
        put_member(&b, member);
    index_set_today(b.ix, TODAY);
    index_keep(b.ix, b.definitions, N_MEASURES);
    (void)index_publish(b.ix);
    for (size_t i = 0; i < N_MEASURES; i++) {
        const struct measure *m = b.definitions[i].measure;
        if (argc > 2 && strcmp(argv[2], MEASURES[i].name) != 0)
            continue;
        printf("{\"name\":\"%s\",\"unit\":\"ns/member\",\"value\":%.3f}\n", MEASURES[i].name,
               all_members_ns(&b, m, argc > 2 ? PROFILED_LANES / members : REPEATS) / members);
        printf("{\"name\":\"%s_alone\",\"unit\":\"ns\",\"value\":%.0f}\n", MEASURES[i].name,
               compile_and_member_ns(&b, m, members));
    }
    index_free(b.ix);
    arena_close(&b.arena);
    cluster_config_close(b.config);
    return 0;
}
