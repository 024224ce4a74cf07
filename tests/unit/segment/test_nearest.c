/* nearest() gives the row that a comparison of all rows by distance() gives. */
#include <base/rng.h>
#include <effort.h>
#include <lookup/draft.h>
#include <measures_scope.h>
#include <segment/nearest.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static struct measures_scope s;
static const struct schema_table *shops;
static struct arena arena;
static struct error err;

static int setup(void **state)
{
    (void)state;
    if (measures_open(&s, MEASURES_YAML_WITH("", MEASURES_TABLES), &err) != ERR_OK)
        return -1;
    shops = schema_table_by_name(s.scope.schema, bytes_of_str("shops"));
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    measures_close(&s);
    arena_close(&arena);
    return 0;
}

static const struct measure *parsed(const char *text)
{
    struct measure *m = NULL;
    if (measure_parse(arena_copy(&arena, bytes_of_str(text)), &s.scope, &arena, &m, &err) != ERR_OK)
        fail_msg("%s: %s", text, err.msg);
    return m;
}

static struct nearest opened(const struct measure *m, const struct lookup *v)
{
    struct nearest n;
    assert_true(nearest_open(m, v, true, &arena, &n));
    return n;
}

static void put_shop(struct lookup_draft *d, uint64_t number, const char *region,
                     const int64_t place[2])
{
    char key[32];
    const struct lookup_put values[] = {{schema_column_by_name(shops, bytes_of_str("region"))->id,
                                         CELL_ENUM, bytes_of_str(region), 0},
                                        {shops->lat->id, CELL_NUMBER, {0}, place[0]},
                                        {shops->lon->id, CELL_NUMBER, {0}, place[1]}};
    (void)snprintf(key, sizeof key, "s%llu", (unsigned long long)number);
    lookup_draft_put(d, shops->id, bytes_of_str(key), values, 3);
}

static uint32_t row_by_all_distances(const struct measure *m, const struct lookup *v,
                                     const int64_t place[2])
{
    const struct join_reader lat = join_open(v, (struct expr_join){shops, shops->lat});
    const struct join_reader lon = join_open(v, (struct expr_join){shops, shops->lon});
    uint32_t best = LOOKUP_NONE;
    int64_t least = m->number ? m->number * 1000 + 1 : INT64_MAX;
    for (uint32_t row = 0; row < lookup_places(lat.table); row++) {
        const struct bytes key = lookup_key(lat.table, row);
        const struct measure_value degrees[] = {
            value_of_millionths(place[0]), value_of_millionths(place[1]), join_row_value(&lat, row),
            join_row_value(&lon, row)};
        const struct measure_value km = value_apply(MEASURE_DISTANCE, degrees, 4, 0);
        if (!km.is_present || (m->events.n_wheres && !where_passes_text(m->events.wheres, v, key)))
            continue;
        if (km.above < least ||
            (km.above == least && bytes_compare(key, lookup_key(lat.table, best)) < 0)) {
            best = row;
            least = (int64_t)km.above;
        }
    }
    return best;
}

/* Around a city, a pole or the date line. In a few metres, ties are many. */
static void draw_place(struct rng *rng, uint64_t seed, int64_t out[2])
{
    static const int64_t centres[][2] = {{31230000, 121470000}, {89999990, 0}, {0, 179999990}};
    static const int64_t spreads[] = {40, 400, 3000000, 190000000};
    const int64_t spread = spreads[seed / 3 % 4];
    for (size_t i = 0; i < 2; i++)
        out[i] = centres[seed % 3][i] - spread + (int64_t)rng_below(rng, 2 * (uint64_t)spread + 1);
    if (out[1] > 180000000)
        out[1] -= 360000000;
}

static void test_random_places(void **state)
{
    (void)state;
    const struct measure *measures[] = {parsed("nearest(shops, lat, lon)"),
                                        parsed("nearest(shops where region = a, lat, lon, 0.003)"),
                                        parsed("nearest(shops where region != a, lat, lon, 50)")};
    size_t n_found = 0, n_asked = 0;
    for (uint64_t seed = 0; seed < effort(96); seed++) {
        struct rng rng = rng_of_seed(seed);
        struct lookup_draft *d = lookup_draft_open(NULL);
        int64_t place[2];
        for (uint64_t n = rng_below(&rng, seed % 5 ? 200 : 4); n > 0; n--) {
            draw_place(&rng, seed, place);
            put_shop(d, rng_below(&rng, 1000), n % 2 ? "a" : "b", place);
        }
        const struct lookup *v = lookup_draft_seal(d, 1);
        for (size_t i = 0; i < 60; i++, n_asked++) {
            const struct nearest n = opened(measures[i % 3], v);
            draw_place(&rng, seed, place);
            if (i % 7 == 0) { /* the other side of the earth */
                place[0] = -place[0];
                place[1] += place[1] > 0 ? -180000000 : 180000000;
            }
            const uint32_t row = nearest_row(&n, place[0], place[1]);
            if (row != row_by_all_distances(measures[i % 3], v, place))
                fail_msg("seed %llu, place %zu", (unsigned long long)seed, i);
            n_found += row != LOOKUP_NONE;
        }
        lookup_release(v);
    }
    assert_in_range(n_found, n_asked / 4, n_asked - n_asked / 8);
}

static void test_versions_share_a_tree_until_its_table_changes(void **state)
{
    (void)state;
    const struct measure *m = parsed("nearest(shops where region = a, lat, lon)");
    struct lookup_draft *d = lookup_draft_open(NULL);
    put_shop(d, 1, "a", (const int64_t[]){0, 0});
    const struct lookup *first = lookup_draft_seal(d, 1);
    const struct near_tree *tree = opened(m, first).tree;
    d = lookup_draft_open(first);
    lookup_release(first);
    lookup_draft_put(d, shops->id + 1, bytes_of_str("other"), NULL, 0);
    const struct lookup *second = lookup_draft_seal(d, 2);
    d = lookup_draft_open(second);
    put_shop(d, 1, "b", (const int64_t[]){0, 0});
    const struct lookup *third = lookup_draft_seal(d, 3);
    const struct nearest before = opened(m, second), after = opened(m, third);
    assert_ptr_equal(before.tree, tree);
    assert_int_equal(nearest_row(&before, 1, 1), 0);
    assert_int_equal(nearest_row(&after, 1, 1), LOOKUP_NONE);
    lookup_release(second);
    lookup_release(third);
}

static void test_more_conditions_than_a_table_keeps_trees(void **state)
{
    (void)state;
    struct lookup_draft *d = lookup_draft_open(NULL);
    for (uint32_t i = 0; i < 2 * NEAR_TREES_MAX; i++)
        put_shop(d, i, "a", (const int64_t[]){0, 0});
    const struct lookup *v = lookup_draft_seal(d, 1);
    for (uint32_t i = 0; i < 2 * NEAR_TREES_MAX; i++) {
        char text[64];
        (void)snprintf(text, sizeof text, "nearest(shops where key = s%u, lat, lon)", i);
        const struct nearest n = opened(parsed(text), v);
        assert_int_equal(nearest_row(&n, 0, 0), i);
    }
    struct nearest watched[2];
    for (size_t i = 0; i < 2; i++)
        assert_true(
            nearest_open(parsed("nearest(shops, lat, lon)"), v, false, &arena, &watched[i]));
    assert_ptr_equal(watched[0].tree, watched[1].tree);
    lookup_release(v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_places),
        cmocka_unit_test(test_versions_share_a_tree_until_its_table_changes),
        cmocka_unit_test(test_more_conditions_than_a_table_keeps_trees),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
