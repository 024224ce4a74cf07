/* aggregates_bench [MEMBERS]: the segment index of one shard with 20 events a member over 400 days.
 * It times each kind of aggregate from its rows and from its kept column, and the cost of keeping
 * them while events arrive. It prints CPU times of its thread, as JSON rows of the benchmark. */
#include "common.h"

#include <index_probes.h>
#include <base/rng.h>
#include <cluster/config.h>
#include <cluster/rules.h>
#include <segment_index/watch.h>
#include <tempdir.h>

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static const char YAML[] =
    "cluster: bench\ndata: ./data\nshards: 1\nreplicas: 1\nsecurity: none\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "timezone: UTC\nidentities: [{name: member, limit: 1}]\n"
    "traits: [{name: points, type: counter}]\n"
    "events:\n"
    "  order: {fields: {shop: enum, amount: number}, metrics: [count, sum(amount)],\n"
    "          lines: {category: enum, amount: number}, keep_days: 400, history_days: 400}\n"
    "  view: {fields: {category: enum}, metrics: [count], keep_days: 400}\n";

static const char *const QUESTIONS[] = {
    "sum(order.amount, 365d) >= 1000",
    "count(view, 365d) >= 10",
    "count(order, 38d ago..28d ago) >= 2",
    "count(order where amount >= 400, 365d) >= 1",
    "max(order.amount, 365d) >= 400",
    "last(order.line where category = c3) between 45d ago and 30d ago",
    "days(order, 365d) >= 3",
    "sum(order.amount, 90d) * 2 < sum(order.amount, 180d..90d)",
    "sum(order.line.amount where category = c1, 365d) >= 100",
    "top(order.line.category by amount, 365d) = c1",
    "distinct(order.line.category, 365d) >= 5",
    "distinct(order.shop, 365d) >= 3",
    "(last(order) at 30d ago) > 60d ago",
    "(sum(order.amount, ever) at 30d ago) >= 1000",
    "count(order, 24h) >= 1",
};
enum { N_QUESTIONS = sizeof QUESTIONS / sizeof *QUESTIONS, WATCHED = 10, SEGMENTS = 120 };
enum { TODAY = 20000, DAYS = 400, DAY = 86400, EVENTS_A_MEMBER = 20, SHOPS = 8, CATEGORIES = 200 };
enum { ORDER, LINE, VIEW, REPEATS = 7, BATCH = 100 };

struct bench {
    struct cluster_config *config;
    struct index *ix;
    struct arena arena;
    struct rng rng;
    uint32_t members;
    uint64_t entry;
    char labels[CATEGORIES][8];
    struct index_definition definitions[SEGMENTS];
};

static struct error err;

static void expect(enum error_code code)
{
    if (code != ERR_OK)
        die("aggregates_bench: %s", err.msg);
}

static double cpu_ms(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static void put(const char *name, const char *how, const char *unit, double value)
{
    printf("{\"name\":\"%s: %s\",\"unit\":\"%s\",\"value\":%.4f}\n", name, how, unit, value);
    (void)fflush(stdout);
}

static uint32_t below(struct bench *b, uint32_t n)
{
    return (uint32_t)rng_below(&b->rng, n);
}

static void add_row(struct bench *b, one_id member, int event, int32_t day, uint32_t values)
{
    struct index_event e = {.day = day, .count = 1, .second = (int64_t)day * DAY + below(b, DAY)};
    e.fields[0].text = bytes_of_str(b->labels[below(b, 1 + below(b, values))]);
    e.fields[1].sum = (int64_t)below(b, 50000) * (DECIMAL_ONE / 100);
    e.fields[0].present = true;
    e.fields[1].present = event != VIEW;
    struct index_op op = {.kind = INDEX_EVENT, .member = member, .event = &e, .on = true};
    op.name = b->config->schema.events[event].id;
    index_apply(b->ix, &op);
}

/* Three of ten events are orders, with one to four lines. */
static void add_event(struct bench *b, int32_t day)
{
    one_id member = 1 + below(b, b->members);
    if (below(b, 10) >= 3) {
        add_row(b, member, VIEW, day, CATEGORIES);
        return;
    }
    add_row(b, member, ORDER, day, SHOPS);
    for (uint32_t n = 1 + below(b, 4); n > 0; n--)
        add_row(b, member, LINE, day, CATEGORIES);
}

static void add_entry(struct bench *b, int32_t day, uint32_t events)
{
    for (uint32_t i = 0; i < events; i++)
        add_event(b, day);
    index_set_applied(b->ix, ++b->entry);
    (void)index_publish(b->ix);
}

/* The columns of `ever` need not match the rows. */
static void fill(struct bench *b)
{
    const struct schema_event *order = &b->config->schema.events[ORDER];
    for (one_id m = 1; m <= b->members; m++) {
        struct index_op op = {.kind = INDEX_ADD, .member = m, .name = order->id, .on = true};
        index_apply(b->ix, &op);
        for (op.kind = INDEX_FIRST; op.kind <= INDEX_LAST; op.kind++) {
            op.number = TODAY - (op.kind == INDEX_FIRST ? 300 : 0) - (int32_t)below(b, 100);
            index_apply(b->ix, &op);
        }
        op.kind = INDEX_TOTAL;
        op.field = order->fields[1].id;
        op.number = (int64_t)below(b, 3000) * DECIMAL_ONE;
        index_apply(b->ix, &op);
    }
    index_expire(b->ix, TODAY);
    index_set_today(b->ix, TODAY);
    for (int32_t day = TODAY - DAYS + 1; day <= TODAY; day++)
        add_entry(b, day, b->members / (DAYS / EVENTS_A_MEMBER));
}

/* The questions come first. */
static void define(struct bench *b)
{
    static const char *const FORMS[] = {"count(order, ", "sum(order.amount, ", "count(view, ",
                                        "sum(order.line.amount where category = c2, "};
    for (int i = 0; i < SEGMENTS; i++) {
        char *text = need(arena_alloc(&b->arena, 128));
        struct expr *e;
        if (i < N_QUESTIONS)
            (void)snprintf(text, 128, "%s", QUESTIONS[i]);
        else
            (void)snprintf(text, 128, "%s%dd) >= 3", FORMS[i % 4], 2 * i);
        expect(expr_parse(bytes_of_str(text), &b->config->schema, &b->arena, &e, &err));
        b->definitions[i].expr = e;
    }
}

static double count_ms(struct bench *b, int segment, int32_t today, uint64_t *members)
{
    const struct index_query q = {
        .expr = b->definitions[segment].expr, .today = today, .now = (int64_t)today * DAY};
    struct index_count count;
    double begin = cpu_ms();
    expect(index_count_members(b->ix, &q, &count, &err));
    *members = count.members;
    return cpu_ms() - begin;
}

/* The best of several times, with so many events before each. */
static double best_ms(struct bench *b, int segment, uint32_t events, uint64_t *members)
{
    double best = 1e9;
    for (int i = 0; i < REPEATS; i++) {
        add_entry(b, TODAY, events);
        double ms = count_ms(b, segment, TODAY, members);
        best = ms < best ? ms : best;
    }
    return best;
}

static void ask(struct bench *b, int i)
{
    uint64_t from_rows, from_column;
    index_keep(b->ix, NULL, 0);
    put(QUESTIONS[i], "ad hoc", "ms", best_ms(b, i, 0, &from_rows));
    index_keep(b->ix, &b->definitions[i], 1);
    (void)index_publish(b->ix);
    put(QUESTIONS[i], "first", "ms", count_ms(b, i, TODAY, &from_column));
    if (from_rows != from_column)
        die("aggregates_bench: %s differs when it is kept", QUESTIONS[i]);
    put(QUESTIONS[i], "saved", "ms", best_ms(b, i, 0, &from_column));
    put(QUESTIONS[i], "after 100 events", "ms", best_ms(b, i, BATCH, &from_column));
}

static void ingest(struct bench *b, const char *name)
{
    for (uint32_t batch = BATCH; batch > 0; batch /= BATCH) {
        const uint32_t entries = batch > 1 ? 200 : 5000;
        double begin = cpu_ms();
        for (uint32_t i = 0; i < entries; i++)
            add_entry(b, TODAY, batch);
        put(name, batch > 1 ? "100 events an entry" : "1 event an entry", "µs an event",
            (cpu_ms() - begin) * 1e3 / (entries * batch));
    }
}

static void watch(struct bench *b, size_t n)
{
    struct index_watch watches[WATCHED];
    for (size_t i = 0; i < n; i++)
        watches[i] = (struct index_watch){bytes_of_str(QUESTIONS[i]), bytes_of_str(QUESTIONS[i])};
    index_set_watches(b->ix, watches, n);
    add_entry(b, TODAY, 0);
}

static void keep_all(struct bench *b)
{
    struct index_memory memory;
    uint64_t members;
    index_keep(b->ix, NULL, 0);
    ingest(b, "nothing kept");
    index_keep(b->ix, b->definitions, SEGMENTS);
    (void)index_publish(b->ix);
    for (int i = 0; i < SEGMENTS; i++)
        (void)count_ms(b, i, TODAY, &members);
    index_get_memory(b->ix, &memory);
    put("120 segments", "memory", "B/member", (double)memory.kept / b->members);
    ingest(b, "120 segments");
    watch(b, WATCHED - 1);
    ingest(b, "120 segments, 9 watched");
    watch(b, WATCHED);
    ingest(b, "120 segments, top() watched too");
    double begin = cpu_ms();
    index_expire(b->ix, TODAY + 1);
    index_set_today(b->ix, TODAY + 1);
    add_entry(b, TODAY + 1, 0);
    put("120 segments, 10 watched", "a new day", "ms", cpu_ms() - begin);
}

int main(int argc, char **argv)
{
    static struct bench b;
    char *dir = tempdir_make();
    b.members = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : 1000000 / 6;
    b.rng = rng_of_seed(1);
    if (b.members == 0)
        die("usage: aggregates_bench [MEMBERS]");
    for (int i = 0; i < CATEGORIES; i++)
        (void)snprintf(b.labels[i], sizeof *b.labels, "c%d", i);
    expect(cluster_config_parse("bench.yml", bytes_of_str(YAML), &b.config, &err));
    b.ix = need(index_new(&b.config->schema));
    (void)index_switch_rules(b.ix, RULES_MEASURES);
    index_allow_row_files(b.ix, INDEX_ROW_FILE_LEAST_BYTES);
    define(&b);
    fill(&b);
    expect(index_save(b.ix, tempdir_path(dir, "index"), 1, 1, 0, &err));
    for (int i = 0; i < N_QUESTIONS; i++)
        ask(&b, i);
    keep_all(&b);
    index_free(b.ix);
    arena_close(&b.arena);
    cluster_config_close(b.config);
    tempdir_remove(dir);
    return 0;
}
