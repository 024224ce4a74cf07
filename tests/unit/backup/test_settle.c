#include "erased_rig.h"

#include <offline/settle.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static uint64_t in_flight(const struct world *w)
{
    uint64_t n = 0;
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        n += machine_in_flight(w->machines[i]);
    return n;
}

static void freeze(struct world *w, unsigned loser, unsigned winner)
{
    struct identity pair[] = {id_of(w, loser), id_of(w, winner)};
    struct command c = world_pair(COMMAND_FREEZE, who(w, loser), who(w, winner), 0, pair);
    assert_int_equal(world_run(w, &c).status, REPLY_FROZEN);
}

static void test_every_cut_settles_with_its_sum(void **state)
{
    struct world *w = *state;
    size_t n_open = 0;
    for (unsigned i = 1; i <= 4; i++)
        SEND("%u id=a%u points=1", i, i);
    msec_t first = w->now;
    SEND("3 2 1 5 id=b");
    free_identity(w, id_of(w, 5));
    (void)erase(w, 4, false);
    for (msec_t at = first; at <= w->now; at++) {
        struct world *cut = copy_at(w, at);
        int64_t sum = 0;
        n_open += in_flight(cut) > 0;
        assert_int_equal(settle(cut), ERR_OK);
        assert_int_equal(in_flight(cut), 0);
        world_check(cut);
        for (unsigned i = 1; i <= 3; i++) {
            bool is_new = i == 1 || (who(cut, i) != who(cut, 1) && who(cut, i) != who(cut, i - 1));
            sum += is_new ? balance(cut, i) : 0;
        }
        assert_int_equal(sum, 3);
    }
    assert_true(n_open > 5);
}

/* The loser's content is fetched twice, which a shard would pace. */
static void test_a_large_loser_waits_for_its_target(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    SEND("2 id=b");
    for (unsigned i = 0; i < 3000; i++) {
        struct identity id = id_of(w, 3);
        (void)world_apply(w, 0, i, &id, 1, 0);
    }
    freeze(w, 3, 2);
    freeze(w, 2, 1);
    assert_int_equal(settle(w), ERR_OK);
    assert_int_equal(who(w, 2), who(w, 1));
}

static void test_shards_get_the_catalogue(void **state)
{
    struct world *w = *state;
    struct command c = {.type = COMMAND_SEGMENT_DEFINE,
                        .name = bytes_of_str("rich"),
                        .expr = bytes_of_str("points > 5"),
                        .catalogue = machine_catalogue(w->machines[0])->version};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
    assert_int_equal(settle(w), ERR_OK);
    assert_non_null(catalogue_find(machine_catalogue(w->machines[2]), c.name));
}

static void test_a_merge_that_cannot_finish_holds_up_no_other(void **state)
{
    struct world *w = *state;
    struct error err;
    for (unsigned i = 0; i < 6; i++)
        SEND("%u id=a%u", i + 3, i);
    freeze(w, 5, 3);
    freeze(w, 8, 4);
    struct offline *o = offline_of(w);
    o->shards[0].machine = NULL;
    assert_int_equal(offline_settle(o, &err), ERR_CONFLICT);
    offline_return(o);
    assert_int_equal(in_flight(w), 1);
    assert_int_equal(who(w, 8), who(w, 4));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, erased_setup, erased_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_every_cut_settles_with_its_sum),
        TEST(test_a_large_loser_waits_for_its_target),
        TEST(test_shards_get_the_catalogue),
        TEST(test_a_merge_that_cannot_finish_holds_up_no_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
