/* The rows of index_bench about saving and loading. */
#include "index_bench.h"

#include <index_probes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- saving --- */

static double bytes_a_member(const struct bench *b)
{
    struct index_memory m;
    struct index_stats stats;
    index_get_memory(b->ix, &m);
    index_get_stats(b->ix, &stats);
    return (double)(stats.bytes + m.mapped - m.kept - m.pending) / (double)stats.members;
}

void save_and_load(struct bench *b)
{
    static const char *const path = "index_bench.tmp";
    struct error err;
    double live = bytes_a_member(b);
    double begin = wall_s(), cpu = cpu_s();
    if (index_save(b->ix, path, 1, 1, 0, &err) != ERR_OK)
        stop("save", &err);
    put(b, "checkpoint", "s", wall_s() - begin);
    put(b, "checkpoint_cpu", "s", cpu_s() - cpu);
    uint64_t digest = index_digest(b->ix);
    index_free(b->ix);
    b->ix = index_new(&b->config->schema);
    begin = wall_s();
    cpu = cpu_s();
    if (!b->ix || index_load(b->ix, path, 1, 1, 0, &err) != ERR_OK)
        stop("load", &err);
    put(b, "restore", "s", wall_s() - begin);
    put(b, "restore_cpu", "s", cpu_s() - cpu);
    if (index_digest(b->ix) != digest)
        stop("load: the index differs from the saved one", NULL);
    put(b, "memory_restored_to_live", "ratio", bytes_a_member(b) / live);
    (void)remove(path);
}

/* --- a long history --- */

static uint64_t bytes_written(void)
{
    static const char NAME[] = "wchar: ";
    char line[64];
    uint64_t bytes = 0;
    FILE *f = fopen("/proc/self/io", "r");
    if (!f)
        stop("/proc/self/io", NULL);
    while (fgets(line, sizeof line, f)) {
        if (strncmp(line, NAME, sizeof NAME - 1) == 0)
            bytes = strtoull(line + sizeof NAME - 1, NULL, 10);
    }
    (void)fclose(f);
    return bytes;
}

/* A load that finds no index file removes the files beside it. */
static void remove_files(const struct bench *b, const char *path)
{
    struct index *empty = index_new(&b->config->schema);
    (void)remove(path);
    if (empty)
        (void)index_load(empty, path, 1, 1, 0, NULL);
    index_free(empty);
}

/* The next `n` orders of the history, each with its points. One in sixteen is up to a week late. */
static void add_orders(struct bench *b, uint64_t n)
{
    one_id ahead[HINT_FAR];
    for (size_t i = 0; i < HINT_FAR; i++)
        ahead[i] = random_member(b);
    for (uint64_t i = 0; i < n; i++, b->ordered++) {
        one_id m = ahead[i % HINT_FAR];
        ahead[i % HINT_FAR] = random_member(b);
        index_prefetch(b->ix, ahead[i % HINT_FAR], INDEX_HINT_FIRST);
        index_prefetch(b->ix, ahead[(i + HINT_NEAR) % HINT_FAR], INDEX_HINT_SECOND);
        uint64_t age = (b->orders - b->ordered - 1) * b->days / b->orders;
        put_order_at(b, m, age + (i % 16 ? 0 : rng_below(&b->rng, 8)));
        change(b, m, CHANGE_POINTS);
    }
    index_set_applied(b->ix, index_applied(b->ix) + 1);
    (void)index_publish(b->ix);
}

/* Returns the bytes written. */
static uint64_t checkpoint(struct bench *b, const char *path, bool is_whole)
{
    struct error err;
    uint64_t before = bytes_written();
    index_freeze(b->ix, is_whole);
    if (index_save_frozen(b->ix, path, 1, 1, NULL, &err) != ERR_OK)
        stop("checkpoint", &err);
    return bytes_written() - before;
}

static void put_history(struct bench *b, const char *name, const char *suffix, const char *unit,
                        double value)
{
    char both[NAME_ROOM];
    (void)snprintf(both, sizeof both, "history_%s%s", name, suffix);
    put(b, both, unit, value);
}

/* Saves the whole index and asks for long windows. Returns the sum of the answers. */
static uint64_t long_windows(struct bench *b, const char *path, bool totals)
{
    static const char *const questions[][2] = {
        {"saved_count_365d", "count(order, 365d) >= 100"},
        {"saved_sum_365d", "sum(order.amount, 365d) >= 20000"},
        {"saved_sum_90d", "sum(order.amount, 90d) >= 5000"},
        {"saved_count_where_365d", "count(order where category = c3, 365d) >= 5"}};
    const char *suffix = totals ? "" : "_no_totals";
    uint64_t answers = 0, members;
    index_allow_row_files(b->ix, totals ? INDEX_ROW_FILE_LEAST_BYTES : 0);
    double begin = cpu_s();
    put_history(b, "file", suffix, "MB", (double)checkpoint(b, path, true) / 1e6);
    put_history(b, "save_cpu", suffix, "s", cpu_s() - begin);
    for (size_t i = 0; i < sizeof questions / sizeof *questions; i++) {
        put_history(b, questions[i][0], suffix, "ms", count_ms(b, questions[i][1], &members));
        answers += members;
    }
    return answers;
}

/* The last tenth of the orders reaches the files as changes, which the start has to apply. */
void history(struct bench *b)
{
    static const char *const path = "index_bench.tmp";
    static const char *const question =
        "(tag(t0) or tag(t7) or tag(t9)) and not tag(t11) and tag(t5) and points >= 15000 and "
        "birth >= 1995-01-01 and count(order, 30d) >= 1 and sum(order.amount, 90d) >= 200";
    const uint64_t recent = b->orders / 10, checkpoints = 10;
    struct index_stats stats;
    struct error err;
    uint64_t members, written = 0;
    add_orders(b, b->orders - recent);
    uint64_t by_day = long_windows(b, path, false);
    if (long_windows(b, path, true) != by_day)
        stop("totals: the answers differ from those by day", NULL);
    for (uint64_t i = 0; i < checkpoints; i++) {
        add_orders(b, recent / checkpoints);
        written += checkpoint(b, path, false);
    }
    put(b, "history_written", "B/order", (double)written / (double)recent);
    index_free(b->ix);
    b->ix = index_new(&b->config->schema);
    double begin = cpu_s();
    if (!b->ix || index_load(b->ix, path, 1, 1, 0, &err) != ERR_OK)
        stop("load", &err);
    put(b, "history_restore_cpu", "s", cpu_s() - begin);
    index_get_stats(b->ix, &stats);
    put(b, "history_memory", "MB", (double)stats.bytes / 1e6);
    put(b, "history_question_ad_hoc", "ms", count_ms(b, question, &members));
    put(b, "history_sum_365d", "ms", count_ms(b, "sum(order.amount, 365d) >= 1000", &members));
    register_windows(b);
    put(b, "history_question_registered", "ms", count_ms(b, question, &members));
    remove_files(b, path);
}
