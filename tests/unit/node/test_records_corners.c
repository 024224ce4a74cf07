/* Guards of records that the simulation meets seldom or never. */
#include "records_rig.h"

#include <proto/graph.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct profile_view *profile_of(struct world *w, ProtobufCBinaryData packed)
{
    struct profile_view *v = NULL;
    struct error err;
    assert_int_equal(profile_decode(bytes_of(packed.data, packed.len), &w->arena, &v, &err),
                     ERR_OK);
    return v;
}

static void test_a_greater_spend_keeps_the_lots_that_it_had(void **state)
{
    struct world *w = *state;
    SEND("1 id=old ago=50 points=100");
    SEND("1 id=new points=300");
    SEND("1 event=gift spend=50 | gift_no=G1");
    SEND("1 event=gift spend=100 | gift_no=G1");
    assert_string_equal(lots(w, 1), "2027-01-10:300");
}

static void test_a_refused_redemption_may_be_tried_with_another_id(void **state)
{
    struct world *w = *state;
    SEND("1 id=few points=10");
    assert_int_equal(send_event(w, "1 id=a event=gift spend=50 | gift_no=G1").code, ERR_SHORT);
    SEND("1 id=more points=90");
    assert_int_equal(send_event(w, "1 id=a event=gift spend=50 | gift_no=G1").code, ERR_SHORT);
    SEND("1 id=b event=gift spend=50 | gift_no=G1");
    SEND("1 id=c event=gift spend=50 | gift_no=G1");
    assert_int_equal(balance(w, 1), 50);
}

static void test_a_void_order_leaves_a_balance_of_zero(void **state)
{
    struct world *w = *state;
    SEND("1 points=5 | order_no=A amount=5");
    SEND("1 | order_no=A void=1");
    assert_int_equal(world_view(w, 0, id_of(w, 1))->n_counters, 1);
    assert_int_equal(balance(w, 1), 0);
}

static void test_the_last_line_need_not_be_of_the_last_order(void **state)
{
    struct world *w = *state;
    SEND("1 ago=9 | order_no=A amount=1");
    SEND("1 ago=7 | order_no=B | sku=a amount=1");
    SEND("1 ago=5 | order_no=C | sku=a amount=1");
    SEND("1 ago=1 | order_no=D amount=1");
    SEND("1 | order_no=C void=1");
    assert_int_equal(count(w, "last(order.line) = 7d ago"), 1);
    world_check(w);
}

static void test_many_versions_keep_the_time_of_the_first(void **state)
{
    struct world *w = *state;
    SEND("1 | order_no=A amount=1");
    pass_days(w, 3);
    for (int i = 2; i <= 150; i++)
        SEND("1 | order_no=A amount=%d", i);
    assert_summary(1, "1 orders of 150, 3 to 3 days ago, 0 points");
}

static void test_a_merge_keeps_the_longer_time_for_changes(void **state)
{
    struct world *w = *state;
    SEND("2 id=older city=a");
    SEND("1 ago=200 | order_no=A amount=1");
    pass_days(w, 6);
    SEND("2 ago=206 | order_no=A amount=2");
    SEND("1 2 id=link");
    pass_days(w, 6);
    SEND("1 | order_no=A void=1");
    assert_summary(1, "no orders, 0 points");
}

static void test_the_preview_of_an_unlink_parts_the_versions(void **state)
{
    struct world *w = *state;
    struct identity ids[] = {id_of(w, 1), id_of(w, 2)};
    struct error err;
    SEND("1 points=100 | order_no=A amount=100 updated=1");
    SEND("2 points=80 | order_no=A amount=80 updated=2");
    struct command c = {.type = COMMAND_GET, .aspect = ASPECT_UNLINK, .ids = ids, .n_ids = 2};
    c.profile = send_event(w, "1 2 id=link").profile;
    const Oneid__V1__Graph *g = graph_decode(world_run(w, &c).content, &w->arena, &err);
    assert_non_null(g);
    assert_int_equal(view_counter(profile_of(w, g->stays), "points"), 100);
    assert_int_equal(view_counter(profile_of(w, g->leaves), "points"), 80);
}

static void test_content_with_a_version_of_nobody_is_refused(void **state)
{
    enum { DAY_AND_COUNT = 4 }; /* bytes between a sheet's key and its first owner */
    struct world *w = *state;
    one_id winner = send_event(w, "1 id=older city=a").profile;
    one_id loser = send_event(w, "2 | order_no=OWNED amount=1").profile;
    struct identity ids[] = {id_of(w, 2), id_of(w, 1), id_of(w, 2)};
    struct command c = world_pair(COMMAND_FREEZE, loser, winner, 0, ids);
    struct bytes content = world_run(w, &c).content;
    uint8_t *copy = arena_alloc(&w->arena, content.len), *owner = copy + content.len - 5;
    memcpy(copy, content.data, content.len);
    while (memcmp(owner, "OWNED", 5) != 0)
        owner--;
    owner += 5 + DAY_AND_COUNT;
    c = world_pair(COMMAND_ABSORB, winner, loser, 1, ids + 1);
    c.content = bytes_of(copy, content.len);
    assert_int_equal(*owner, 0);
    *owner = 1;
    assert_int_equal(world_run(w, &c).status, REPLY_ERROR);
    *owner = 0;
    assert_int_equal(world_run(w, &c).status, REPLY_ABSORBED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, records_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_greater_spend_keeps_the_lots_that_it_had),
        TEST(test_a_refused_redemption_may_be_tried_with_another_id),
        TEST(test_a_void_order_leaves_a_balance_of_zero),
        TEST(test_the_last_line_need_not_be_of_the_last_order),
        TEST(test_many_versions_keep_the_time_of_the_first),
        TEST(test_a_merge_keeps_the_longer_time_for_changes),
        TEST(test_the_preview_of_an_unlink_parts_the_versions),
        TEST(test_content_with_a_version_of_nobody_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
