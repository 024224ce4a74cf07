/* Reports by sets, tags, channels and events' fields, from the gather down to the indexes. */
#include "report_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define ASK(...) ((struct question){__VA_ARGS__})

/* Each letter of `texts` is an interest, a tag, a channel, and the category of two orders. */
static void add(struct world *w, shard_id shard, int city, int64_t points, const char *texts)
{
    world_add(w, shard, (struct member){.city = city, .nickname = NONE, .points = points});
    struct rig *r = w->shards[shard];
    one_id id = w->members[w->n_members - 1].id;
    for (; *texts; texts++) {
        const char text[] = {*texts, '\0'};
        rig_value(r, id, "interests", text, true);
        rig_tag(r, id, text, true);
        rig_channel(r, id, text, true);
        rig_order(r, id, RIG_TODAY, 1, DECIMAL_ONE, text, NULL);
        rig_order(r, id, RIG_TODAY - 1, 1, DECIMAL_ONE, text, NULL);
    }
}

static void add_four(struct world *w)
{
    add(w, 0, 1, 1, "ab");
    add(w, 0, 2, 10, "a");
    add(w, 1, 1, 100, "abc");
    add(w, 2, NONE, 1000, "");
}

static const char *const SETS[] = {"interests", "\"interests\"",  "tags",
                                   "channels",  "order.category", "order.category(30d)"};
enum { N_SETS = sizeof SETS / sizeof *SETS };

static void test_a_member_is_in_each_group_and_counts_once(void **state)
{
    struct world *w = *state;
    add_four(w);
    for (size_t i = 0; i < N_SETS; i++) {
        assert_string_equal(world_text(w, ASK(.by = SETS[i])), "a,3;b,2;c,1;-,1");
        assert_int_equal(w->answer->count, 4);
        assert_string_equal(
            world_text(w, ASK(.by = SETS[i], .measures = "points, median(points), count(order)")),
            "a,111,10,12;b,101,1,10;c,100,100,6;-,1000,1000,0");
        assert_int_equal(w->answer->count, 4);
    }
}

static void test_sets_combine_with_each_other_and_with_measures(void **state)
{
    struct world *w = *state;
    add_four(w);
    assert_string_equal(world_text(w, ASK(.by = "points > 5, tags, city", .measures = "points")),
                        "0,a,c1,1;0,b,c1,1;1,a,c1,100;1,b,c1,100;1,c,c1,100;1,a,c2,10;1,-,-,1000");
    for (size_t i = 0; i < (size_t)N_SETS * N_SETS; i++) {
        char by[64];
        (void)snprintf(by, sizeof by, "%s, %s", SETS[i / N_SETS], SETS[i % N_SETS]);
        assert_string_equal(world_text(w, ASK(.expr = "points != 100", .by = by)),
                            "a,a,2;a,b,1;b,a,1;b,b,1;-,-,1");
        assert_int_equal(w->answer->count, 3);
    }
}

/* The memberships fill many slices, and the members two chunks. */
static void test_a_group_equals_the_report_of_its_condition(void **state)
{
    static const char *const TEXTS[] = {"", "a", "b", "ab", "abc"};
    static const char MEASURES[] = "count, points, max(points / 3), percentile(points, 90), "
                                   "count(city), count(level = none)";
    static const char *const SEGMENTS[] = {"true", "points < 20"};
    struct world *w = *state;
    for (int i = 0; i < 67000; i++)
        add(w, 0, (int)rng_below(&w->rng, 4) - 1, (int64_t)rng_below(&w->rng, 1000),
            i % 8 ? "" : TEXTS[rng_below(&w->rng, 5)]);
    for (size_t i = 0; i < 2; i++) {
        char expected[512] = "", expr[64];
        for (const char *tag = "abc-"; *tag; tag++) {
            if (*tag == '-')
                (void)snprintf(expr, sizeof expr, "%s and not exists(interests)", SEGMENTS[i]);
            else
                (void)snprintf(expr, sizeof expr, "%s and tag(%c)", SEGMENTS[i], *tag);
            size_t n = strlen(expected);
            (void)snprintf(expected + n, sizeof expected - n, "%s%c,%s", n ? ";" : "", *tag,
                           world_text(w, ASK(.expr = expr, .measures = MEASURES)));
        }
        uint64_t members = world_ask(w, REQUEST_REPORT, ASK(.expr = SEGMENTS[i]))->count;
        for (size_t k = 1; k < N_SETS; k += 2) {
            assert_string_equal(
                world_text(w, ASK(SEGMENTS[i], SETS[k], MEASURES, "1", .ascending = true)),
                expected);
            assert_int_equal(w->answer->count, members);
        }
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_member_is_in_each_group_and_counts_once),
        TEST(test_sets_combine_with_each_other_and_with_measures),
        TEST(test_a_group_equals_the_report_of_its_condition),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
