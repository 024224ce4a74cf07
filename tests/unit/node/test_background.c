/* When a leader lets a joiner fetch another copy. The group's members are the test's. */
#include "shard/background.h"

#include <core/transfer/message.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { JOINER = 2 };

static struct world {
    struct board_shard shard;
    struct board board;
    struct turn turn;
    struct group group;
    struct applier applier;
    struct background background;
    struct replica_member joiner;
} w;

/* NOLINTNEXTLINE(*-reserved-identifier): the linker's name */
size_t __wrap_replica_members(const struct replica *r, struct replica_member *out, size_t n);
size_t __wrap_replica_members(const struct replica *r, struct replica_member *out, size_t n)
{
    (void)r;
    (void)n;
    *out = w.joiner;
    return 1;
}

static int setup(void **state)
{
    (void)state;
    w = (struct world){
        .shard.yields = true,
        .board = {.shards = &w.shard, .yield_pace = YIELD_FLOOR},
        .turn = {.board = &w.board, .now = 1000},
        .group = {.turn = &w.turn, .replica = (struct replica *)&w, .role.leader = true},
        .applier.group = &w.group,
        .background.applier = &w.applier,
        .joiner = {replica_id_of(7, JOINER, 1), REPLICA_STANDBY, .match = 50}};
    return 0;
}

static bool is_held(enum transfer_ask_type type)
{
    struct buf body = {0};
    transfer_ask_encode(&(struct transfer_ask){.type = type, .node = JOINER, .copy = 1}, &body);
    bool is =
        background_holds_fetch(&w.background, &(struct mail){.envelope.body = buf_bytes(&body)});
    buf_free(&body);
    return is;
}

/* A fetch asks each second. */
static int seconds_held(void)
{
    int n = 0;
    for (w.turn.now += 60000; n < 10000 && is_held(TRANSFER_OPEN); n++)
        w.turn.now += 1000;
    return n;
}

static void test_first_copies_repairs_and_chunks_do_not_wait(void **state)
{
    (void)state;
    assert_false(is_held(TRANSFER_READ));
    w.joiner.role = REPLICA_VOTER;
    assert_false(is_held(TRANSFER_OPEN));
    w.joiner = (struct replica_member){.id = w.joiner.id, .role = REPLICA_STANDBY};
    assert_false(is_held(TRANSFER_OPEN));
    w.joiner.match = 50;
    w.shard.yields = false;
    assert_false(is_held(TRANSFER_OPEN));
}

static void test_each_further_copy_waits_longer(void **state)
{
    (void)state;
    assert_int_equal(seconds_held(), 15);
    assert_int_equal(seconds_held(), 60);
    assert_int_equal(seconds_held(), 240);
}

static void test_a_copy_that_calm_has_let_begin_goes_on(void **state)
{
    (void)state;
    assert_true(is_held(TRANSFER_OPEN) && background_is_holding(&w.background));
    w.board.yield_pace = YIELD_CALM;
    assert_false(is_held(TRANSFER_OPEN));
    w.board.yield_pace = YIELD_FLOOR;
    w.turn.now += 2000;
    assert_false(is_held(TRANSFER_OPEN) || background_is_holding(&w.background));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_first_copies_repairs_and_chunks_do_not_wait, setup),
        cmocka_unit_test_setup(test_each_further_copy_waits_longer, setup),
        cmocka_unit_test_setup(test_a_copy_that_calm_has_let_begin_goes_on, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
