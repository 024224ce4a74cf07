/* The founding of a restored cluster, among folders of other generations and plans. */
#include <core/membership/members.h>

#include <cluster/generation.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { NODES = 3, GENERATION = 220000000, PLAN = 77 };

static struct members nodes[1 + NODES]; /* by id */

static void make_folder(node_id node, uint32_t generation, uint64_t plan)
{
    static struct cluster_map map = {.cluster_id = 7, .n_nodes = NODES};
    static folder_id next_folder = 100;
    map.epoch = generation_start(generation) + 1;
    for (node_id i = 0; i < (node_id)NODES; i++)
        map.nodes[i].id = i + 1;
    members_init(&nodes[node], &map, node, next_folder++);
    nodes[node].plan = plan;
}

static void make_folders(uint32_t generation, uint64_t plan)
{
    for (node_id i = 1; i <= (node_id)NODES; i++)
        make_folder(i, generation, plan);
}

static enum error_code tell(node_id from, node_id to)
{
    struct buf hello = {0};
    node_id sender;
    members_put_hello(&nodes[from], &hello);
    enum error_code rc = members_hear(&nodes[to], buf_bytes(&hello), false, &sender, NULL);
    (void)members_form(&nodes[to]);
    buf_free(&hello);
    return rc;
}

static void talk(void)
{
    for (int round = 0; round < 3; round++) {
        for (node_id from = 1; from <= (node_id)NODES; from++) {
            (void)tell(from, from % NODES + 1);
            (void)tell(from % NODES + 1, from);
        }
    }
}

static void expect_states(enum members_state a, enum members_state b, enum members_state c)
{
    assert_int_equal(nodes[1].state, a);
    assert_int_equal(nodes[2].state, b);
    assert_int_equal(nodes[3].state, c);
}

static void expect_foreign(node_id from, node_id to, enum member_foreign why)
{
    assert_int_equal(tell(from, to), ERR_MISMATCH);
    assert_int_equal(members_find(&nodes[to], from)->foreign, why);
    assert_int_equal(members_find(&nodes[to], from)->folder, 0);
}

static int found(void **state)
{
    (void)state;
    make_folders(GENERATION, PLAN);
    talk();
    expect_states(MEMBERS_FOUNDER, MEMBERS_FOUNDER, MEMBERS_FOUNDER);
    return 0;
}

static void test_nodes_of_two_plans_refuse_each_other(void **state)
{
    (void)state;
    for (uint32_t later = 0; later < 2; later++) {
        make_folders(GENERATION, PLAN);
        make_folder(3, GENERATION + later, PLAN + 1);
        talk();
        expect_states(MEMBERS_FORMING, MEMBERS_FORMING, MEMBERS_FORMING);
        expect_foreign(3, 1, FOREIGN_PLAN);
        expect_foreign(1, 3, FOREIGN_PLAN);
    }
}

static void test_an_empty_folder_and_restored_founders_wait_until_it_is_restored(void **state)
{
    (void)state;
    make_folders(GENERATION, PLAN);
    make_folder(3, 0, 0);
    talk();
    expect_states(MEMBERS_FORMING, MEMBERS_FORMING, MEMBERS_FORMING);
    expect_foreign(3, 1, FOREIGN_EMPTY);
    expect_foreign(1, 3, FOREIGN_RESTORED);
    make_folder(3, GENERATION, PLAN);
    talk();
    expect_states(MEMBERS_FOUNDER, MEMBERS_FOUNDER, MEMBERS_FOUNDER);
    assert_int_equal(members_find(&nodes[1], 3)->foreign, FOREIGN_NOT);
}

static void test_an_old_founder_or_joiner_makes_no_restored_node_join(void **state)
{
    (void)state;
    make_folders(0, 0);
    talk();
    make_folder(3, 0, 0);
    talk();
    make_folder(1, GENERATION, PLAN);
    talk();
    expect_states(MEMBERS_FORMING, MEMBERS_FOUNDER, MEMBERS_JOINER);
    expect_foreign(2, 1, FOREIGN_EARLIER);
    expect_foreign(3, 1, FOREIGN_EARLIER);
    expect_foreign(1, 2, FOREIGN_LATER);
}

static void test_a_folder_that_is_restored_again_joins(void **state)
{
    (void)state;
    make_folder(3, GENERATION, PLAN);
    talk();
    expect_states(MEMBERS_FOUNDER, MEMBERS_FOUNDER, MEMBERS_JOINER);
    make_folder(3, GENERATION, PLAN + 1);
    talk();
    assert_int_equal(nodes[3].state, MEMBERS_FORMING);
    expect_foreign(3, 1, FOREIGN_PLAN);
}

static void test_an_empty_folder_joins_and_remembers_the_generation(void **state)
{
    (void)state;
    struct buf record = {0};
    make_folder(3, 0, 0);
    talk();
    expect_states(MEMBERS_FOUNDER, MEMBERS_FOUNDER, MEMBERS_JOINER);
    assert_int_equal(members_find(&nodes[1], 3)->folder, members_self(&nodes[3])->folder);
    members_encode(&nodes[3], &record);
    make_folder(3, 0, 0);
    assert_int_equal(members_decode(&nodes[3], buf_bytes(&record), NULL), ERR_OK);
    assert_int_equal(nodes[3].generation, GENERATION);
    assert_int_equal(tell(3, 1), ERR_OK);
    buf_free(&record);
}

static void test_a_restored_folder_joins_joiners_only_if_no_founder_is_left(void **state)
{
    (void)state;
    make_folder(3, 0, 0);
    talk();
    make_folder(2, 0, 0);
    talk();
    make_folder(1, GENERATION, PLAN);
    assert_int_equal(tell(3, 1), ERR_OK);
    assert_int_equal(nodes[1].state, MEMBERS_FORMING);
    assert_int_equal(tell(2, 1), ERR_OK);
    assert_int_equal(nodes[1].state, MEMBERS_JOINER);
}

static void test_restored_folders_do_not_wait_for_each_other_beside_a_joiner(void **state)
{
    (void)state;
    make_folder(3, 0, 0);
    talk();
    make_folder(1, GENERATION, PLAN);
    make_folder(2, GENERATION, PLAN);
    members_find(&nodes[1], 3)->has_map = members_find(&nodes[2], 3)->has_map = true;
    assert_int_equal(tell(3, 1), ERR_OK);
    assert_int_equal(tell(2, 1), ERR_OK);
    assert_int_equal(nodes[1].state, MEMBERS_FORMING); /* node 2 may yet found */
    talk();
    expect_states(MEMBERS_JOINER, MEMBERS_JOINER, MEMBERS_JOINER);
}

static void test_restored_folders_keep_their_states_beside_a_joiner_without_a_map(void **state)
{
    (void)state;
    make_folder(3, 0, 0);
    talk();
    make_folder(1, GENERATION, PLAN);
    make_folder(2, GENERATION, PLAN);
    talk();
    expect_states(MEMBERS_FORMING, MEMBERS_FORMING, MEMBERS_JOINER);
    make_folder(3, GENERATION, PLAN);
    talk();
    expect_states(MEMBERS_FOUNDER, MEMBERS_FOUNDER, MEMBERS_FOUNDER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nodes_of_two_plans_refuse_each_other),
        cmocka_unit_test(test_an_empty_folder_and_restored_founders_wait_until_it_is_restored),
        cmocka_unit_test(test_an_old_founder_or_joiner_makes_no_restored_node_join),
        cmocka_unit_test_setup(test_a_folder_that_is_restored_again_joins, found),
        cmocka_unit_test_setup(test_an_empty_folder_joins_and_remembers_the_generation, found),
        cmocka_unit_test_setup(test_a_restored_folder_joins_joiners_only_if_no_founder_is_left,
                               found),
        cmocka_unit_test_setup(test_restored_folders_do_not_wait_for_each_other_beside_a_joiner,
                               found),
        cmocka_unit_test_setup(
            test_restored_folders_keep_their_states_beside_a_joiner_without_a_map, found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
