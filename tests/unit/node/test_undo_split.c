/* Imports while their shard splits. */
#include "imports_rig.h"
#include "split_rig.h"

#include <cluster/rules.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { PEOPLE = 200, STRANGERS = 1000 };

static int setup(void **state)
{
    return split_setup_with(state, RULES_NEWEST);
}

/* Pairs of people are merged, and each has a copy. As many again are of the import alone. */
static uint32_t fill(struct world *w)
{
    uint32_t import = import_begin(w, 7);
    for (unsigned i = 0; i < PEOPLE; i++) {
        FIRM("a%u growth=1", i);
        IMPORT(import, "a%u a%u growth=100", i, i ^ 1);
        IMPORT(import, "a%u id=m%u points=5 event=cart", i, i);
        FIRM("a%u id=m%u points=7 event=cart", i, i);
        IMPORT(import, "a%u growth=100 | order_no=A amount=1", STRANGERS + i);
    }
    return import;
}

static void expect_undone(struct world *w, uint32_t import)
{
    import_undo(w, import);
    for (unsigned i = 0; i < w->map->n_shards; i++)
        split_prune(w, i);
    world_check(w);
    split_end_entries(w);
    assert_int_equal(split_watched_members(), 0);
    assert_int_equal(count_people(w), PEOPLE);
    assert_int_equal(count(w, "growth = 1 and points = 7 and count(cart, 7d) = 1"), PEOPLE);
    assert_int_equal(count_rows(w, 'U') + count_rows(w, 'D'), 0);
    assert_int_equal(count_rows(w, 'J'), 2);
    assert_int_equal(count_rows(w, 'I'), PEOPLE);
}

static void test_each_side_undoes_its_own_before_it_has_pruned(void **state)
{
    struct world *w = *state;
    uint32_t import = fill(w);
    split_now(w, 0, 1);
    Oneid__V1__UndoFigures f = import_preview(w, import);
    assert_true(f.people_gone == PEOPLE && f.people_parted == PEOPLE / 2 && f.copies == PEOPLE);
    assert_int_equal(world_run_at(w, 1, &(struct command){.type = COMMAND_IMPORTS}).status,
                     REPLY_WRONG_SHARD);
    expect_undone(w, import);
}

static void test_a_prune_takes_layers_and_notes(void **state)
{
    struct world *w = *state;
    uint32_t import = fill(w);
    split_now(w, 0, 1);
    split_prune(w, 0);
    split_prune(w, 1);
    world_check(w);
    expect_undone(w, import);
}

static void test_a_mirror_follows_the_steps_and_forks_among_them(void **state)
{
    struct world *w = *state;
    struct mirror x;
    uint32_t import = fill(w);
    mirror_open(w, &x, 0, 1);
    (void)import_decide_undo(w, import);
    assert_true(import_step(w, 0, 128));
    mirror_follow(w, &x);
    (void)split_log_step(w, 0, 1, STEP(READY), 0);
    (void)split_log_step(w, 0, 1, STEP(FORK), split_border(w, 0));
    mirror_follow(w, &x);
    mirror_settle(w, &x);
    expect_undone(w, import);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(test_each_side_undoes_its_own_before_it_has_pruned),
                                       TEST(test_a_prune_takes_layers_and_notes),
                                       TEST(test_a_mirror_follows_the_steps_and_forks_among_them)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
