/* Reports and top lists, from the gather down to the indexes, against a plain list of members. */
#include "report_rig.h"

#include <proto/rows.h>
#include <segment/report_cells.h>

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define ASK(...) ((struct question){__VA_ARGS__})

enum { KEY_TEXT_MAX = 80 };

/* Scores spread over all magnitudes and both signs. */
static void add_random(struct world *w, size_t n, shard_id only_shard)
{
    for (size_t i = 0; i < n; i++) {
        int64_t score = (int64_t)rng_u64(&w->rng) >> (10 + rng_below(&w->rng, 54));
        world_add(w, only_shard < SHARDS ? only_shard : (shard_id)rng_below(&w->rng, SHARDS),
                  (struct member){.city = (int)rng_below(&w->rng, 6) - 1,
                                  .nickname = (int)rng_below(&w->rng, 300) - 1,
                                  .has_score = rng_below(&w->rng, 5) > 0,
                                  .score = score,
                                  .points = (int64_t)rng_below(&w->rng, 400) - 100,
                                  .growth = (int64_t)rng_below(&w->rng, 50) * 1000003});
    }
}

/* --- totals against the model --- */

static void put_name(char *out, char letter, int number)
{
    (void)snprintf(out + strlen(out), 16, number == NONE ? "-," : "%c%d,", letter, number);
}

static void put_range(char *out, int64_t points)
{
    int64_t from = points / 10 * 10;
    if (points < 0 || points >= 200)
        (void)snprintf(out + strlen(out), 16, points < 0 ? "<0," : ">=200,");
    else
        (void)snprintf(out + strlen(out), 48, "%" PRId64 "..<%" PRId64 ",", from, from + 10);
}

/* `keys` has a letter for each. */
static void key_of(const struct member *m, const char *keys, char *out)
{
    for (*out = '\0'; *keys; keys++) {
        if (*keys == 'c' || *keys == 'n')
            put_name(out, *keys, *keys == 'c' ? m->city : m->nickname);
        else if (*keys == 'r')
            put_range(out, m->points);
        else if (*keys == 'w') /* one text under two codes */
            put_name(out, 'c', m->city == NONE ? 1 : m->city);
        else
            (void)snprintf(out + strlen(out), 48, "%" PRId64 ",",
                           *keys == 'p' ? m->points : m->growth);
    }
}

struct keyed {
    char key[KEY_TEXT_MAX];
    const struct member *member;
    size_t row;
};

static int by_key_and_score(const void *x, const void *y)
{
    const struct keyed *a = x, *b = y;
    int order = strcmp(a->key, b->key);
    if (order || !a->member)
        return order;
    if (a->member->has_score != b->member->has_score)
        return a->member->has_score ? -1 : 1;
    return (a->member->score > b->member->score) - (a->member->score < b->member->score);
}

static void expect_score(const char *cell, const struct keyed *group, size_t n_scores, int percent)
{
    char text[DECIMAL_TEXT_MAX] = "-";
    size_t rank = (n_scores * (size_t)percent + 99) / 100;
    if (n_scores > 0)
        (void)decimal_format(group[rank ? rank - 1 : 0].member->score, text);
    assert_string_equal(cell, text);
}

static const char MEASURES[] = "count, count(score), points, min(score), percentile(score, 10), "
                               "median(score), percentile(score, 99), max(score)";

static void expect_row(struct world *w, const Oneid__V1__ReportTable *t, size_t row,
                       const struct keyed *group, size_t n)
{
    static const int PERCENTS[] = {0, 10, 50, 99, 100};
    size_t n_scores = 0;
    int64_t points = 0;
    for (size_t i = 0; i < n; i++) {
        n_scores += group[i].member->has_score;
        points += group[i].member->points;
    }
    assert_int_equal(strtoll(world_cell(w, t, row, t->n_keys), NULL, 10), n);
    assert_int_equal(strtoll(world_cell(w, t, row, t->n_keys + 1), NULL, 10), n_scores);
    assert_int_equal(strtoll(world_cell(w, t, row, t->n_keys + 2), NULL, 10), points);
    for (size_t i = 0; i < sizeof PERCENTS / sizeof *PERCENTS; i++)
        expect_score(world_cell(w, t, row, t->n_keys + 3 + i), group, n_scores, PERCENTS[i]);
}

/* Of the members with at least so many points. */
static void expect_model(struct world *w, const char *by, const char *keys, int least)
{
    char expr[32];
    (void)snprintf(expr, sizeof expr, "points >= %d", least);
    const Oneid__V1__ReportTable *t =
        world_report(w, ASK(.expr = expr, .by = by, .measures = MEASURES));
    size_t n = 0, n_rows = t->columns[0]->n_cells, at = 0;
    struct keyed *members = calloc(w->n_members, sizeof *members);
    struct keyed *rows = calloc(n_rows, sizeof *rows);
    for (const struct member *m = w->members; m < w->members + w->n_members; m++) {
        if (m->points < least)
            continue;
        members[n].member = m;
        key_of(m, keys, members[n++].key);
    }
    for (size_t i = 0; i < n_rows; i++) {
        rows[i].row = i;
        for (size_t k = 0; k < t->n_keys; k++)
            (void)snprintf(rows[i].key + strlen(rows[i].key), 16, "%s,", world_cell(w, t, i, k));
    }
    qsort(members, n, sizeof *members, by_key_and_score);
    qsort(rows, n_rows, sizeof *rows, by_key_and_score);
    for (size_t i = 0, end = 0; i < n_rows; i++, at = end) {
        while (end < n && strcmp(members[end].key, rows[i].key) == 0)
            end++;
        assert_true(end > at);
        expect_row(w, t, rows[i].row, members + at, end - at);
    }
    assert_int_equal(at, n);
    assert_int_equal(w->answer->count, n);
    assert_int_equal(w->answer->population, w->n_members);
    assert_in_range(w->n_queries[0], 1, 5);
    free(members);
    free(rows);
}

static void test_totals_equal_the_model(void **state)
{
    static const char RANGES[] = "ranges(points, 0, 10, 20, 30, 40, 50, 60, 70, 80, 90, 100, 110, "
                                 "120, 130, 140, 150, 160, 170, 180, 190, 200)";
    struct world *w = *state;
    add_random(w, 3000, SHARDS);
    expect_model(w, "", "", -100);
    expect_model(w, "city", "c", -100);
    expect_model(w, "growth", "g", 0);
    expect_model(w, RANGES, "r", -100);
    expect_model(w, "coalesce(city, \"c1\")", "w", -100);
    expect_model(w, "city, growth", "cg", -100);
    expect_model(w, "nickname, points", "np", -100);
    expect_model(w, "city, growth, nickname, points", "cgnp", 250);
    add_random(w, 12000, SHARDS); /* so many are read by slices, and not listed */
    expect_model(w, "growth", "g", -100);
    expect_model(w, RANGES, "r", -100);
    expect_model(w, "coalesce(city, \"c1\")", "w", -100);
    expect_model(w, "city, growth", "cg", -100);
}

static void test_groups_go_on_in_the_next_chunk(void **state)
{
    struct world *w = *state;
    while (w->n_members < (1 << INDEX_CHUNK_BITS) - 200)
        world_add(w, 0, (struct member){.city = NONE, .nickname = NONE, .points = -1000});
    add_random(w, 2000, 0);
    expect_model(w, "", "", -100);
    expect_model(w, "city, nickname", "cn", -100);
    expect_model(w, "points, growth", "pg", 290);
}

/* --- columns and their order --- */

static void add_shop(struct world *w)
{
    static const struct member MEMBERS[] = {
        {0, 1, 1, true, 1500000, 10, 0},     {0, 2, 1, true, -250000, 30, 1000},
        {0, 2, 2, false, 0, 5, 20000},       {0, 3, NONE, false, 0, 35, 5000},
        {0, NONE, 2, true, 7000000, 1, 999}, {0, NONE, 1, true, 7000000, 2, 0},
        {0, NONE, 1, false, 0, 100, 0}};
    for (size_t i = 0; i < sizeof MEMBERS / sizeof *MEMBERS; i++)
        world_add(w, (shard_id)(i % SHARDS), MEMBERS[i]);
}

static void expect_text(struct world *w, struct question q, const char *text)
{
    assert_string_equal(world_text(w, q), text);
}

static void expect_error(struct world *w, enum request_type type, struct question q,
                         enum error_code code, const char *begin)
{
    const struct response *a = world_ask(w, type, q);
    assert_int_equal(a->code, code);
    assert_true(a->text.len >= strlen(begin));
    assert_memory_equal(a->text.data, begin, strlen(begin));
}

static void test_the_order_of_rows(void **state)
{
    struct world *w = *state;
    add_shop(w);
    expect_text(w, ASK(.by = "city"), "c2,2;c1,1;c3,1;-,3");
    assert_int_equal(w->answer->n_rows, 4);
    expect_text(w, ASK(.by = "city", .measures = "points", .limit = 2), "c2,35;c3,35");
    expect_text(w, ASK(.by = "city", .measures = "points", .ascending = true),
                "c1,10;c2,35;c3,35;-,103");
    expect_text(w, ASK(.by = "level"), "none,4;silver,1;gold,1;black,1");
    expect_text(w, ASK(.by = "level", .sort = "level", .limit = 2), "black,1;gold,1");
    expect_text(w, ASK(.by = "score"), "-0.25,1;1.5,1;7,2;-,3");
    expect_text(w, ASK(.by = "score", .sort = "1"), "7,2;1.5,1;-0.25,1;-,3");
    expect_text(w, ASK(.by = "ranges(score, 0, 1.5)"), "<0,1;>=1.5,3;-,3");
    expect_text(w, ASK(.by = "points > 5, nickname"), "0,n2,2;0,n1,1;1,n1,3;1,-,1");
    expect_text(w, ASK(.by = "city", .measures = "count, median(score)", .sort = "median( score )"),
                "-,3,7;c1,1,1.5;c2,2,-0.25;c3,1,-");
    expect_text(w, ASK(.by = "city", .measures = "avg(score)", .sort = "2", .ascending = true),
                "c2,-0.25;c1,1.5;-,7;c3,-");
    expect_error(w, REQUEST_REPORT, ASK(.by = "city", .sort = "3"), ERR_INVALID, "sort: expected");
    expect_error(w, REQUEST_REPORT, ASK(.by = "citty"), ERR_UNKNOWN_NAME, "by: ");
}

static void test_ties_are_ordered_beyond_a_shared_beginning(void **state)
{
    static const int CITIES[] = {NONE, 1239, 12310, 123, 1230, 124};
    struct world *w = *state;
    for (size_t i = 0; i < sizeof CITIES / sizeof *CITIES; i++)
        world_add(w, (shard_id)(i % SHARDS), (struct member){.city = CITIES[i]});
    expect_text(w, ASK(.by = "city"), "c123,1;c1230,1;c12310,1;c1239,1;c124,1;-,1");
    expect_text(w, ASK(.expr = "city != c124", .by = "city", .limit = 3),
                "c123,1;c1230,1;c12310,1");
}

static void test_columns_are_exact(void **state)
{
    struct world *w = *state;
    expect_text(w, ASK(.measures = "count, score, avg(score), median(score)"), "0,0,-,-");
    expect_text(w, ASK(.by = "city"), "");
    add_shop(w);
    expect_text(w,
                ASK(.measures = "points / count, 0 - points / 9, count(points > 5), "
                                "greatest(1, 2, 3, 4, 5, count, 6)"),
                "26.142857,-20.333333,4,7");
    assert_int_equal(w->answer->n_rows, 0);
    for (int i = 0; i < 6; i++)
        world_add(w, (shard_id)(i % 2), (struct member){0, 9, 9, true, INT64_MIN, INT64_MAX, 0});
    expect_text(w, ASK(.expr = "city = c9", .measures = "points, score, avg(points)"),
                "55340232221128654842,-55340232221128.654848,9223372036854775807");
    expect_text(w,
                ASK(.measures = "percentile(points, 54), percentile(points, 53.8), "
                                "percentile(score, 60), percentile(score, 60.1)"),
                "9223372036854775807,100,-9223372036854.775808,-0.25");
}

static void test_too_many_groups_are_refused(void **state)
{
    struct world *w = *state;
    char measures[512] = "count";
    for (int i = 0; i < 15; i++)
        (void)snprintf(measures + strlen(measures), 32, ",avg(points+%d)", i);
    size_t most = REPORT_CELLS_MAX / 32;
    for (size_t i = 0; i < most + 2; i++)
        world_add(w, i == 0, (struct member){.city = NONE, .nickname = NONE, .points = (int64_t)i});
    expect_error(w, REQUEST_REPORT, ASK(.expr = "points > 0", .by = "points", .measures = measures),
                 ERR_TOO_LARGE, "by: more than 31250 groups");
    expect_error(w, REQUEST_REPORT,
                 ASK(.expr = "points != 1", .by = "points", .measures = measures), ERR_TOO_LARGE,
                 "by: more than 31250 groups");
    struct question q = {.by = "floor(points / 4)",
                         .measures =
                             "median(points), percentile(points, 51), percentile(points, 52)"};
    expect_error(w, REQUEST_REPORT, q, ERR_TOO_LARGE, "measure: more than 20000 percentiles");
    q.limit = 1;
    expect_text(w, q, "0,1,2,2");
}

/* --- writes, silent shards and catalogues between the rounds --- */

static bool move_everybody(struct world *w, shard_id shard, unsigned n)
{
    for (size_t i = 0; shard == 0 && n > 1 && i < w->n_members; i++)
        world_set_points(w, &w->members[i], w->members[i].points + 1000000000);
    return true;
}

static bool move_the_first(struct world *w, shard_id shard, unsigned n)
{
    if (shard == 0 && n > 1)
        world_set_points(w, &w->members[n], 1000000000);
    return true;
}

static void test_a_percentile_ends_under_writes(void **state)
{
    struct world *w = *state;
    for (int64_t i = 1; i <= 1001; i++)
        world_add(w, (shard_id)(i % SHARDS), (struct member){.points = 70000 + 7 * i});
    w->before_query = move_the_first;
    expect_text(w, ASK(.measures = "median(points)"), "73507");
    assert_int_equal(w->n_queries[0], 2);
    w->before_query = move_everybody;
    long long found = strtoll(world_text(w, ASK(.measures = "median(points)")), NULL, 10);
    assert_in_range(found, 70007, 77007);
    assert_int_equal(found % 7, 0);
}

static bool is_not_the_last(struct world *w, shard_id shard, unsigned n)
{
    (void)w;
    (void)n;
    return shard != SHARDS - 1;
}

static bool is_first_round(struct world *w, shard_id shard, unsigned n)
{
    return n == 1 || is_not_the_last(w, shard, n);
}

static void test_a_silent_shard(void **state)
{
    struct world *w = *state;
    struct question q = {.by = "city", .measures = "count, median(points)"};
    for (int64_t i = 0; i < 30; i++)
        world_add(w, (shard_id)(i / 10), (struct member){.points = i});
    w->before_query = is_not_the_last;
    expect_text(w, q, "c0,20,9");
    assert_true(w->answer->partial);
    assert_int_equal(w->answer->population, 20);
    assert_in_range(w->now, DEADLINE_MS / 3, DEADLINE_MS / 2);
    expect_text(w, ASK(.measures = "points"), "190");
    assert_true(w->answer->partial && w->now > DEADLINE_MS / 2);
    assert_int_equal(world_ask(w, REQUEST_TOP, ASK(.sort = "points"))->n_rows, 20);
    assert_true(w->answer->partial);
    w->before_query = is_first_round;
    expect_error(w, REQUEST_REPORT, q, ERR_TIMEOUT, "the percentiles");
}

static void test_open_merges_count_once_in_all_rounds(void **state)
{
    struct world *w = *state;
    for (int64_t i = 0; i < 30; i++)
        world_add(w, (shard_id)(i % SHARDS), (struct member){.points = i});
    w->crossings.open = 2;
    expect_text(w, ASK(.by = "city", .measures = "median(points)"), "c0,14");
    assert_true(w->n_queries[0] > 1);
    assert_int_equal(w->answer->in_flight, 2);
    assert_int_equal(world_ask(w, REQUEST_TOP, ASK(.sort = "points"))->in_flight, 2);
}

static void test_a_split_in_any_round_begins_all_again(void **state)
{
    struct world *w = *state;
    struct question q = {.by = "city", .measures = "points, median(points)"};
    for (int64_t i = 0; i < 3000; i++)
        world_add(w, (shard_id)(i % SHARDS), (struct member){.points = i});
    expect_text(w, q, "c0,4498500,1499");
    assert_true(w->n_queries[0] > 1);
    for (size_t at = 1; at < 4; at++) {
        w->split_at = at;
        expect_text(w, q, "c0,4498500,1499");
        assert_int_equal(w->answer->population, 3000);
    }
    w->split_at = 1;
    assert_int_equal(world_ask(w, REQUEST_TOP, ASK(.sort = "points", .limit = 2))->count, 3000);
    assert_int_equal(bytes_load_u64(w->answer->rows.data), w->members[2999].id);
}

static void test_groups_beyond_the_limit_have_a_cost(void **state)
{
    struct world *w = *state;
    for (int64_t i = 0; i < 1000; i++)
        world_add(w, (shard_id)(i % SHARDS), (struct member){.points = i});
    expect_text(w, ASK(.by = "city"), "c0,1000");
    assert_in_range(gather_join_cost_us(w->gather), 0, 10);
    expect_text(w, ASK(.by = "points", .limit = 1), "0,1");
    assert_in_range(gather_join_cost_us(w->gather), 1000, 2000);
}

static bool redefine(struct world *w, shard_id shard, unsigned n)
{
    if (shard == 0 && n == 2) {
        world_define(w, 0, "worth", "points * 100");
        w->before_query = NULL;
    }
    return true;
}

static void test_an_answer_has_one_catalogue(void **state)
{
    struct world *w = *state;
    struct question q = {.by = "city", .measures = "worth, median(worth)"};
    for (int64_t i = 0; i < 30; i++)
        world_add(w, (shard_id)(i % SHARDS), (struct member){.points = i});
    world_define(w, 0, "worth", "points * 2");
    expect_text(w, q, "c0,870,28");
    w->before_query = redefine;
    expect_text(w, q, "c0,43500,1400");
    assert_int_equal(w->answer->population, 30);
    world_define(w, 0, "worth", "0 - points");
    assert_int_equal(world_ask(w, REQUEST_TOP, ASK(.sort = "worth", .limit = 1))->count, 30);
    assert_int_equal(bytes_load_u64(w->answer->rows.data), w->members[0].id);
}

/* --- top lists --- */

static bool is_ascending;

static int by_score(const void *x, const void *y)
{
    const struct member *a = x, *b = y;
    if (a->has_score != b->has_score)
        return a->has_score ? -1 : 1;
    if (a->has_score && a->score != b->score)
        return (a->score < b->score) == is_ascending ? -1 : 1;
    return a->id < b->id ? -1 : 1;
}

static void expect_top(struct world *w, bool ascending, uint32_t limit)
{
    const struct response *a =
        world_ask(w, REQUEST_TOP, ASK(.sort = "score", .ascending = ascending, .limit = limit));
    struct reader rows = reader_of(a->rows);
    is_ascending = ascending;
    qsort(w->members, w->n_members, sizeof *w->members, by_score);
    assert_int_equal(a->n_rows, limit < w->n_members ? limit : w->n_members);
    for (const struct member *m = w->members; m < w->members + a->n_rows; m++) {
        assert_int_equal(reader_u64(&rows), m->id);
        assert_int_equal(reader_u8(&rows), m->has_score ? ROW_DECIMAL : ROW_NONE);
        if (m->has_score)
            assert_int_equal(reader_zigzag(&rows), m->score);
    }
    assert_int_equal(reader_left(&rows), 0);
}

static void test_top_lists_equal_the_model(void **state)
{
    static const uint32_t LIMITS[] = {1, 20, 500, 900, TOP_LIMIT_MAX};
    struct world *w = *state;
    expect_top(w, false, 5);
    add_random(w, 1000, SHARDS);
    world_add(w, 0, (struct member){.has_score = true, .score = INT64_MIN});
    world_add(w, 1, (struct member){.has_score = true, .score = INT64_MAX});
    for (size_t i = 0; i < 2 * sizeof LIMITS / sizeof *LIMITS; i++)
        expect_top(w, i % 2, LIMITS[i / 2]);
    expect_error(w, REQUEST_TOP, ASK(.sort = "city"), ERR_INVALID, "sort: expected a number");
    expect_error(w, REQUEST_TOP, ASK(.sort = "points", .limit = TOP_LIMIT_MAX + 1), ERR_INVALID,
                 "limit: ");
    expect_error(w, REQUEST_TOP, ASK(.limit = 1), ERR_SYNTAX, "sort: ");
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_totals_equal_the_model),
        TEST(test_groups_go_on_in_the_next_chunk),
        TEST(test_the_order_of_rows),
        TEST(test_ties_are_ordered_beyond_a_shared_beginning),
        TEST(test_columns_are_exact),
        TEST(test_too_many_groups_are_refused),
        TEST(test_a_percentile_ends_under_writes),
        TEST(test_a_silent_shard),
        TEST(test_open_merges_count_once_in_all_rounds),
        TEST(test_a_split_in_any_round_begins_all_again),
        TEST(test_groups_beyond_the_limit_have_a_cost),
        TEST(test_an_answer_has_one_catalogue),
        TEST(test_top_lists_equal_the_model),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
