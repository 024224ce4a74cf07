/* A shard must not settle after a fork before it has pruned, wherever its replay stands. */
#include "shard/prune.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { HALF = SLOT_COUNT / 2, SPLIT = 3 };

static struct cluster_map map;
static struct turn turn = {.map = &map, .epoch = SPLIT + 2};

static bool is_owed(shard_id shard, struct machine_split split, bool is_mirror)
{
    struct group g = {.turn = &turn, .shard = shard};
    struct applier a = {
        .group = &g, .split = split, .mirror = {.split = SPLIT, .is_on = is_mirror}};
    return prune_is_owed(&a);
}

static void test_a_state_from_before_ready_owes_a_prune(void **state)
{
    const struct machine_split whole = {.range = {0, SLOT_COUNT}};
    (void)state;
    map.splits.id = SPLIT;
    assert_false(is_owed(0, whole, false));
    assert_false(is_owed(1, whole, true));
    map.splits.id = 0;
    for (size_t slot = HALF; slot < SLOT_COUNT; slot++)
        map.shard_of_slot[slot] = 1;
    assert_true(is_owed(0, whole, false));
    assert_true(is_owed(1, whole, true));
    assert_true(is_owed(0, (struct machine_split){.range = {0, HALF}, .has_foreign = true}, false));
    assert_false(is_owed(0, (struct machine_split){.range = {0, HALF}}, false));
    assert_false(is_owed(1, (struct machine_split){.range = {HALF, HALF}}, false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_state_from_before_ready_owes_a_prune),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
