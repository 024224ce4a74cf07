/* Best sellers, from the request to the table, beside a plain list of the lines. */
#include "report_rig.h"

#include <cluster/rules.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { LINES_MAX = 6000, SKUS_MAX = 1500, PEOPLE = 30, TEXT_MAX = 32, TABLE_MAX = 4096 };

static const char YAML[] =
    "cluster: sales\ndata: ./data\nshards: 3\nreplicas: 1\nsecurity: none\ntimezone: UTC\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "identities: [{name: member, limit: 1}]\n"
    "traits: [{name: points, type: counter}]\n"
    "events:\n"
    "  order: {key: order_no, keep_days: 400, metrics: [count], carry: [shop],\n"
    "          fields: {order_no: text, shop: enum}, lines: {sku: enum, amount: number}}\n";

struct line {
    int member, sku, amount; /* the SKU may be NONE */
};

static struct line lines[LINES_MAX];
static int n_lines;
static struct error err;

static void begin_again(struct world *w)
{
    w->n_members = 0;
    n_lines = 0;
    for (int i = 0; i < SHARDS; i++)
        rig_renew(w->shards[i]);
    for (int i = 0; i < PEOPLE; i++)
        world_add(w, (shard_id)(i % SHARDS),
                  (struct member){.city = NONE, .nickname = NONE, .points = i});
}

static struct world *begin(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < SHARDS; i++) {
        struct rig *r = w->shards[i];
        struct cluster_config *old = r->config;
        if (cluster_config_parse("sales.yml", bytes_of_str(YAML), &r->config, &err) != ERR_OK)
            fail_msg("%s", err.msg);
        r->schema = &r->config->schema;
        rig_renew(r);
        cluster_config_close(old);
    }
    begin_again(w);
    return w;
}

/* The carried shop has the SKU's text, so that both keys give the same table. */
static void book(struct world *w, struct line l, int32_t count)
{
    const struct member *m = &w->members[l.member];
    struct rig *r = w->shards[world_shard_of(m)];
    struct index_event e = {
        .day = RIG_TODAY, .count = count, .second = (int64_t)RIG_TODAY * 86400 + 60};
    char sku[TEXT_MAX];
    (void)snprintf(sku, sizeof sku, "k%06d", l.sku);
    e.fields[0].present = l.sku != NONE;
    e.fields[0].text = bytes_of_str(sku);
    e.fields[1].present = true;
    e.fields[1].sum = (int64_t)l.amount * count * DECIMAL_ONE;
    e.fields[2] = e.fields[0];
    index_apply(r->ix, &(struct index_op){.kind = INDEX_EVENT,
                                          .member = m->id,
                                          .name = r->schema->events[0].lines,
                                          .event = &e});
}

static int below(struct world *w, int n)
{
    return (int)rng_below(&w->rng, (uint64_t)n);
}

/* --- the model --- */

struct row {
    int sku, count, sum, most;
    bool is_last; /* the default order puts the row without a value there */
    int deciding;
    uint32_t people; /* a bit each */
};

static int compare_rows(const void *a, const void *b)
{
    const struct row *x = a, *y = b;
    if (x->is_last != y->is_last)
        return x->is_last - y->is_last;
    return x->deciding != y->deciding ? y->deciding - x->deciding : x->sku - y->sku;
}

static void model_table(struct question q, char *out)
{
    static struct row rows[SKUS_MAX + 1];
    size_t n = 0;
    memset(rows, 0, sizeof rows);
    for (const struct line *l = lines; l < lines + n_lines; l++) {
        const int sku = l->sku == NONE ? SKUS_MAX : l->sku;
        struct row *r = &rows[sku];
        if ((q.expr && l->member < 10) || (q.where && l->amount > 3))
            continue;
        r->sku = sku;
        r->most = r->count++ == 0 || l->amount > r->most ? l->amount : r->most;
        r->sum += l->amount;
        r->people |= 1U << l->member;
        r->deciding = q.sort && *q.sort == '3' ? r->sum : r->count;
        r->is_last = !q.sort && l->sku == NONE;
    }
    for (size_t i = 0; i <= SKUS_MAX; i++) {
        if (rows[i].count > 0)
            rows[n++] = rows[i];
    }
    qsort(rows, n, sizeof *rows, compare_rows);
    *out = '\0';
    for (const struct row *r = rows; r < rows + n && r < rows + q.limit; r++) {
        char sku[TEXT_MAX] = "-";
        if (r->sku != SKUS_MAX)
            (void)snprintf(sku, sizeof sku, "k%06d", r->sku);
        (void)snprintf(out + strlen(out), TABLE_MAX - strlen(out), "%s%s,%d,%d,%d,%d",
                       *out ? ";" : "", sku, r->count, r->sum, __builtin_popcount(r->people),
                       r->most);
    }
}

/* Sales are even or skewed, and amounts positive, mixed, negative or equal. */
static void sell(struct world *w, int kind)
{
    static const int LEAST[] = {0, -4, -9, 1}, SPREAD[] = {9, 9, 9, 1};
    const int skus = kind % 7 == 6 ? 20 : SKUS_MAX;
    for (n_lines = 0; n_lines < (kind % 3 ? 1500 : LINES_MAX); n_lines++) {
        struct line *l = &lines[n_lines];
        l->member = below(w, PEOPLE);
        l->sku = below(w, 200) ? below(w, kind / 4 % 2 ? skus : 1 + below(w, skus)) : NONE;
        l->amount = LEAST[kind % 4] + below(w, SPREAD[kind % 4]);
        book(w, *l, 1);
    }
    for (int i = 0; i < 300; i++) {
        struct line *l = &lines[below(w, n_lines)];
        book(w, *l, -1);
        *l = lines[--n_lines];
    }
}

static void test_random_lists_equal_the_model(void **state)
{
    static const char *const SORTS[] = {NULL, "2", "3", "3"};
    struct world *w = begin(state);
    char expected[TABLE_MAX];
    for (int kind = 0; kind < 14; kind++, begin_again(w)) {
        sell(w, kind);
        for (int i = 0; i < 6; i++) {
            struct question q = {
                .of = "order.line",
                .measures = "count, sum(order.line.amount), people, max(order.line.amount)"};
            q.by = below(w, 3) ? "order.line.sku" : "order.line.shop";
            q.sort = SORTS[below(w, 4)];
            q.limit = 1 + (uint32_t)below(w, 40);
            q.expr = below(w, 4) ? NULL : "points >= 10";
            q.where = below(w, 4) ? NULL : "amount <= 3";
            model_table(q, expected);
            w->n_too_large = 1;
            assert_string_equal(world_text(w, q), expected);
            assert_int_equal(w->answer->count, q.expr ? PEOPLE - 10 : PEOPLE);
            assert_int_equal(w->answer->population, PEOPLE);
        }
    }
}

/* --- single cases --- */

static const struct question BEST = {.of = "order.line", .by = "order.line.sku", .limit = 1};

static void expect_too_large(struct world *w, struct question q, const char *part)
{
    char text[sizeof err.msg];
    const struct response *a = world_ask(w, REQUEST_EVENT_REPORT, q);
    assert_int_equal(a->code, ERR_TOO_LARGE);
    (void)snprintf(text, sizeof text, "%.*s", (int)a->text.len, (const char *)a->text.data);
    assert_non_null(strstr(text, part));
}

/* Each shard has 200 SKUs of its own that sell `own` times, and one that all sell `common` times.
 */
static void sell_apart(struct world *w, int32_t own, int32_t common)
{
    for (int shard = 0; shard < SHARDS; shard++) {
        for (int i = 0; i < 200; i++)
            book(w, (struct line){shard, 1 + shard * 200 + i, 1}, own);
        book(w, (struct line){shard, 0, 1}, common);
    }
}

static void test_a_winner_need_lead_on_no_shard(void **state)
{
    struct world *w = begin(state);
    sell_apart(w, 3, 2);
    assert_int_equal(world_report(w, BEST)->groups, 601);
    w->n_too_large = 1;
    assert_int_equal(world_report(w, BEST)->groups, 0);
    w->n_too_large = 1;
    assert_string_equal(world_text(w, BEST), "k000000,6");
}

static bool sell_between_rounds(struct world *w, shard_id shard, unsigned n)
{
    if (shard == 0 && n == 3)
        book(w, (struct line){0, 9999, 1}, 500);
    return true;
}

static void test_a_sale_between_the_rounds_is_not_missed(void **state)
{
    struct world *w = begin(state);
    sell_apart(w, 1, 100);
    w->before_query = sell_between_rounds;
    w->n_too_large = 1;
    assert_string_equal(world_text(w, BEST), "k009999,500");
}

static bool silence_the_last(struct world *w, shard_id shard, unsigned n)
{
    (void)w;
    (void)n;
    return shard != SHARDS - 1;
}

static void test_a_silent_shard_makes_the_list_partial(void **state)
{
    struct world *w = begin(state);
    sell_apart(w, 1, 100);
    w->before_query = silence_the_last;
    w->n_too_large = 1;
    assert_string_equal(world_text(w, BEST), "k000000,200");
    assert_true(w->answer->partial);
}

/* The refusal comes after half of the deadline. Then the last shard misses one query. */
static bool refuse_late(struct world *w, shard_id shard, unsigned n)
{
    if (shard == 0 && n == 1)
        w->now = DEADLINE_MS / 2;
    return shard != SHARDS - 1 || n != 2;
}

static void test_a_late_refusal_leaves_time_for_the_first_round(void **state)
{
    struct world *w = begin(state);
    sell_apart(w, 1, 100);
    w->before_query = refuse_late;
    w->n_too_large = 1;
    assert_string_equal(world_text(w, BEST), "k000000,300");
    assert_false(w->answer->partial);
}

/* No shard has too many groups, but the router has. */
static void test_even_sales_are_refused_beyond_the_candidates(void **state)
{
    struct world *w = begin(state);
    for (int i = 0; i < 100100; i++)
        book(w, (struct line){i % SHARDS, i, 1}, 1);
    expect_too_large(w, BEST, "more than 100000 values may be among the best 1");
    book(w, (struct line){0, 77777, 1}, 3);
    assert_string_equal(world_text(w, BEST), "k077777,4");
}

static void test_other_reports_stay_refused(void **state)
{
    struct world *w = begin(state);
    struct question others[] = {BEST, BEST, BEST, BEST, BEST, BEST};
    others[0].limit = 0;
    others[1].ascending = true;
    others[2].sort = "1";
    others[3].measures = "people";
    others[4].measures = "avg(order.line.amount)";
    others[5].by = "order.line.sku, order.line.shop";
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        w->n_too_large = 1;
        expect_too_large(w, others[i], "groups");
    }
    w->n_too_large = 2;
    expect_too_large(w, BEST, "groups");
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_random_lists_equal_the_model),
        TEST(test_a_winner_need_lead_on_no_shard),
        TEST(test_a_sale_between_the_rounds_is_not_missed),
        TEST(test_a_silent_shard_makes_the_list_partial),
        TEST(test_a_late_refusal_leaves_time_for_the_first_round),
        TEST(test_even_sales_are_refused_beyond_the_candidates),
        TEST(test_other_reports_stay_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
