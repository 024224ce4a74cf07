/* lines_bench [SKUS]: the segment index of one shard whose order lines have a million different
 * SKUs, each in two categories. It prints CPU times of its thread, as JSON rows of the benchmark,
 * and checks each count against the lines that it made. */
#include "common.h"

#include <base/rng.h>
#include <cluster/config.h>
#include <cluster/rules.h>
#include <lines_yaml.h>
#include <report/join.h>
#include <segment_index/report.h>
#include <segment_index/watch.h>
#include <segment_wire/report.h>
#include <tempdir.h>

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { TODAY = 20000, DAYS = 400, CATEGORIES = 50, LINES_A_SKU = 4, LINES_A_MEMBER = 20 };
enum { SHOPS = 2000, GUIDES = 10000 };
enum { REPEATS = 5, ENTRIES = 200, MANY_TERMS = 100, MANY_SKUS = 1000, FEW_CHANGES = 1000 };

struct line {
    uint32_t member, sku, category, age;
};

struct bench {
    struct cluster_config *config;
    struct index *ix;
    struct arena arena;
    struct rng rng;
    struct line *lines;
    uint32_t skus, members, n_lines;
    uint64_t entry;
};

static struct error err;

static void expect(enum error_code code)
{
    if (code != ERR_OK)
        die("lines_bench: %s", err.msg);
}

static double cpu_ms(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static void put(const char *name, const char *unit, double value)
{
    printf("{\"name\":\"%s\",\"unit\":\"%s\",\"value\":%.4f}\n", name, unit, value);
    (void)fflush(stdout);
}

static uint32_t below(struct bench *b, uint32_t n)
{
    return (uint32_t)rng_below(&b->rng, n);
}

static void apply_line(struct bench *b, struct line l, int32_t count)
{
    char sku[16], category[16], shop[16], guide[16];
    struct index_event e = {.day = TODAY - (int32_t)l.age, .count = count};
    e.fields[0].text = bytes_of(sku, (size_t)snprintf(sku, sizeof sku, "SKU%09u", l.sku));
    e.fields[1].text =
        bytes_of(category, (size_t)snprintf(category, sizeof category, "c%u", l.category));
    e.fields[2].sum = (int64_t)count * DECIMAL_ONE;
    e.fields[3].sum = (int64_t)count * 99 * DECIMAL_ONE;
    const size_t n = schema_n_indexed(&b->config->schema.events[1]);
    if (n > 4) {
        const uint32_t seller = l.member % GUIDES;
        e.fields[4].text =
            bytes_of(shop, (size_t)snprintf(shop, sizeof shop, "s%u", seller % SHOPS));
        e.fields[5].text = bytes_of(guide, (size_t)snprintf(guide, sizeof guide, "g%u", seller));
    }
    for (size_t i = 0; i < n; i++)
        e.fields[i].present = true;
    index_apply(b->ix, &(struct index_op){.kind = INDEX_EVENT,
                                          .member = l.member,
                                          .name = b->config->schema.events[0].lines,
                                          .event = &e});
}

static void end_entry(struct bench *b)
{
    index_set_applied(b->ix, ++b->entry);
    (void)index_publish(b->ix);
}

static void put_memory(struct bench *b, const char *name)
{
    struct index_stats stats;
    index_get_stats(b->ix, &stats);
    put(name, "MB", (double)stats.bytes / 1e6);
}

static void insert(struct bench *b)
{
    const uint32_t batch = 256;
    double slowest = 0, begin = cpu_ms(), last = begin;
    for (one_id m = 1; m <= b->members; m++)
        index_apply(b->ix, &(struct index_op){.kind = INDEX_ADD, .member = m});
    for (uint32_t i = 0; i < b->n_lines; i++) {
        uint32_t sku = i < 2 * b->skus ? i % b->skus : below(b, b->skus);
        b->lines[i] =
            (struct line){.member = 1 + below(b, b->members),
                          .sku = sku,
                          .category = (sku + i / b->skus % 2) % CATEGORIES,
                          .age = (uint32_t)((uint64_t)(b->n_lines - 1 - i) * DAYS / b->n_lines)};
        apply_line(b, b->lines[i], 1);
        if (i % batch == 0) {
            double now = cpu_ms();
            slowest = i > 0 && now - last > slowest ? now - last : slowest;
            last = now;
        }
    }
    end_entry(b);
    put("insert", "µs a line", (cpu_ms() - begin) * 1e3 / b->n_lines);
    put("the longest pause of inserts", "ms", slowest);
    put_memory(b, "memory before a save");
}

/* The members with a line of these days, of an SKU below `skus` and a category below `categories`.
 */
static uint64_t buyers(const struct bench *b, uint32_t days, uint32_t skus, uint32_t categories)
{
    uint64_t n = 0;
    bool *has = need(calloc(b->members + 1, sizeof *has));
    for (const struct line *l = b->lines; l < b->lines + b->n_lines; l++) {
        bool is_new = l->age < days && l->sku < skus && l->category < categories && !has[l->member];
        has[l->member] |= is_new;
        n += is_new;
    }
    free(has);
    return n;
}

static void ask(struct bench *b, const char *name, struct bytes text, uint64_t expected)
{
    struct expr *e;
    struct index_count count;
    double best = 0;
    expect(expr_parse(text, &b->config->schema, &b->arena, &e, &err));
    for (int i = 0; i < REPEATS; i++) {
        double begin = cpu_ms();
        expect(index_count_members(b->ix, &(struct index_query){.expr = e, .today = TODAY}, &count,
                                   &err));
        double took = cpu_ms() - begin;
        best = i == 0 || took < best ? took : best;
        if (count.members != expected)
            die("lines_bench: %s: a wrong count", name);
    }
    put(name, "ms", best);
}

/* `before` SKU `between` SKU ... `after` */
static struct buf listing(const char *before, const char *between, const char *after, uint32_t n)
{
    struct buf text = {0};
    char item[128];
    for (uint32_t i = 0; i < n; i++)
        buf_put(&text, item,
                (size_t)snprintf(item, sizeof item, "%sSKU%09u", i ? between : before, i));
    buf_put(&text, after, strlen(after));
    return text;
}

static void ask_all(struct bench *b)
{
    struct buf skus =
        listing("sum(order.line.amount where sku in (", ", ", "), 90d) > 0", MANY_SKUS);
    struct buf terms = listing(
        "count(order.line where sku = ", ", 7d) > 0 or count(order.line where sku = ", ", 7d) > 0",
        MANY_TERMS);
    ask(b, "a category today", bytes_of_str("count(order.line where category = c0, 1d) >= 1"),
        buyers(b, 1, b->skus, 1));
    ask(b, "a category in 60 days", bytes_of_str("count(order.line where category = c0, 60d) >= 1"),
        buyers(b, 60, b->skus, 1));
    ask(b, "an SKU in 400 days", bytes_of_str("count(order.line where sku = SKU000000000) >= 1"),
        buyers(b, DAYS, 1, CATEGORIES));
    ask(b, "1,000 SKUs in 90 days", buf_bytes(&skus), buyers(b, 90, MANY_SKUS, CATEGORIES));
    ask(b, "100 terms of an SKU in 7 days", buf_bytes(&terms),
        buyers(b, 7, MANY_TERMS, CATEGORIES));
    buf_free(&skus);
    buf_free(&terms);
}

/* The shard's share for one round of a router. */
static enum error_code take_round(struct bench *b, struct report_join *j, struct bytes packed)
{
    const struct expr_scope scope = {.schema = &b->config->schema};
    struct report report;
    struct report_round round;
    struct report_share share;
    struct expr *all;
    uint64_t population;
    arena_reset(&b->arena);
    expect(expr_parse(bytes_of_str("true"), scope.schema, &b->arena, &all, &err));
    expect(report_round_unpack(packed, &scope, &b->arena, &report, &round, &err));
    if (index_report_events(b->ix, &(struct index_query){.expr = all, .today = TODAY}, &report,
                            &round, &b->arena, &share, &population, &err) != ERR_OK)
        return err.code;
    expect(report_share_pack(&report, &share, &b->arena, &packed, &err));
    return report_join_take(j, packed, &err);
}

static void ask_best_sellers(struct bench *b)
{
    const struct report_query q = {.by = bytes_of_str("order.line.sku"),
                                   .measures = bytes_of_str("sum(order.line.amount), people"),
                                   .events.of = bytes_of_str("order.line")};
    struct report_join *j;
    struct report_table table;
    struct bytes round;
    double begin = cpu_ms();
    expect(report_join_new(&q, 100, &(struct expr_scope){.schema = &b->config->schema}, TODAY, &j,
                           &err));
    for (expect(report_join_next_round(j, &round, &err)); round.len > 0;
         expect(report_join_next_round(j, &round, &err))) {
        enum error_code code = take_round(b, j, round);
        expect(code == ERR_TOO_LARGE && report_join_narrow(j) ? ERR_OK : code);
    }
    expect(report_join_table(j, &table, &err));
    put("the 100 best sellers, with people", "ms", cpu_ms() - begin);
    report_join_free(j);
}

static void watch_entries(struct bench *b, const char *name, uint32_t orders)
{
    double begin = cpu_ms();
    for (uint32_t i = 0; i < ENTRIES; i++) {
        for (uint32_t k = 0; k < orders; k++) {
            struct line l = b->lines[below(b, b->n_lines)];
            l.age = 0;
            apply_line(b, l, 1);
        }
        end_entry(b);
    }
    put(name, "µs a line", (cpu_ms() - begin) * 1e3 / ENTRIES / orders);
}

static void watch(struct bench *b)
{
    const struct index_watch w = {bytes_of_str("w"),
                                  bytes_of_str("count(order.line where category = c0, 60d) >= 1")};
    index_set_watches(b->ix, &w, 1);
    end_entry(b);
    watch_entries(b, "a watch of a category, entries of 1 line", 1);
    watch_entries(b, "a watch of a category, entries of 30 lines", 30);
    watch_entries(b, "a watch of a category, entries of 200 lines", 200);
    index_set_watches(b->ix, NULL, 0);
    end_entry(b);
}

static void save(struct bench *b, const char *name, const char *path, bool is_whole)
{
    double begin = cpu_ms();
    index_freeze(b->ix, is_whole);
    expect(index_save_frozen(b->ix, path, 1, 0, NULL, &err));
    put(name, "ms", cpu_ms() - begin);
}

static void save_and_load(struct bench *b, const char *path)
{
    index_allow_row_files(b->ix, INDEX_ROW_FILE_LEAST_BYTES);
    save(b, "the first save", path, true);
    save(b, "a later whole save", path, true);
    for (uint32_t i = 0; i < FEW_CHANGES; i++) {
        apply_line(b, b->lines[i], -1);
        apply_line(b, b->lines[i], 1);
    }
    end_entry(b);
    save(b, "a checkpoint of 1,000 corrections", path, false);
    index_free(b->ix);
    b->ix = need(index_new(&b->config->schema));
    double begin = cpu_ms();
    expect(index_load(b->ix, path, 1, 0, 0, &err));
    put("a start", "ms", cpu_ms() - begin);
    put_memory(b, "memory after a start");
}

static void scrub(struct bench *b)
{
    uint32_t cursor = 0;
    double slowest = 0;
    index_apply(b->ix, &(struct index_op){.kind = INDEX_ERASE, .member = b->lines->member});
    for (enum index_scrubbed done = INDEX_SCRUB_MORE; done != INDEX_SCRUB_DONE;) {
        double begin = cpu_ms();
        done = index_scrub(b->ix, &cursor, true);
        slowest = cpu_ms() - begin > slowest ? cpu_ms() - begin : slowest;
        end_entry(b);
    }
    put("the longest step of a scrub", "ms", slowest);
}

static void expire(struct bench *b)
{
    double slowest = 0;
    index_expire(b->ix, TODAY + 32);
    for (uint32_t i = 0; i < ENTRIES; i++) {
        double begin = cpu_ms();
        end_entry(b);
        slowest = cpu_ms() - begin > slowest ? cpu_ms() - begin : slowest;
    }
    put("the longest pause after 32 days have expired", "ms", slowest);
}

/* The same lines again, each of one of 10,000 guides in 2,000 shops. */
static void carry(struct bench *b, const char *name, uint32_t rules)
{
    static const char YAML[] =
        "cluster: carry\ndata: ./data\nshards: 1\nreplicas: 1\nsecurity: none\ntimezone: UTC\n"
        "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
        "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
        "identities: [{name: member, limit: 1}]\n"
        "events: {order: {key: no, fields: {no: text, shop: enum, guide: enum},\n"
        "  lines: {sku: enum, category: enum, qty: number, amount: number},\n"
        "  carry: [shop, guide], metrics: [count], keep_days: 400}}\n";
    index_free(b->ix);
    cluster_config_close(b->config);
    expect(cluster_config_parse("carry.yml", bytes_of_str(YAML), &b->config, &err));
    b->ix = need(index_new(&b->config->schema));
    (void)index_switch_rules(b->ix, rules);
    for (one_id m = 1; m <= b->members; m++)
        index_apply(b->ix, &(struct index_op){.kind = INDEX_ADD, .member = m});
    for (uint32_t i = 0; i < b->n_lines; i++)
        apply_line(b, b->lines[i], 1);
    end_entry(b);
    put_memory(b, name);
}

int main(int argc, char **argv)
{
    struct bench b = {.rng = rng_of_seed(1)};
    b.skus = argc > 1 ? (uint32_t)number_of(argv[1], MANY_SKUS, "SKUS") : 1000000;
    b.n_lines = b.skus * LINES_A_SKU;
    b.members = b.n_lines / LINES_A_MEMBER;
    b.lines = need(calloc(b.n_lines, sizeof *b.lines));
    expect(cluster_config_parse("lines.yml", bytes_of_str(LINES_YAML), &b.config, &err));
    b.ix = need(index_new(&b.config->schema));
    index_set_today(b.ix, TODAY);
    index_expire(b.ix, TODAY);
    char *dir = tempdir_make();
    insert(&b);
    save_and_load(&b, tempdir_path(dir, "index"));
    ask_all(&b);
    ask_best_sellers(&b);
    watch(&b);
    scrub(&b);
    expire(&b);
    carry(&b, "memory with shop and guide, in one combination", RULES_TABLES - 1);
    carry(&b, "memory with shop and guide", RULES_TABLES);
    index_free(b.ix);
    tempdir_remove(dir);
    arena_close(&b.arena);
    cluster_config_close(b.config);
    free(b.lines);
    return 0;
}
