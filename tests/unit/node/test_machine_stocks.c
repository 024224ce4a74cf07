/* The stocks of coupons in the machine: retries, returns, and the passing of time. */
#include "machine_rig.h"

#include <segment/catalogue.h>
#include <cluster/coupon.h>
#include <cluster/rules.h>
#include <oneid/v1/allowances.pb-c.h>
#include <proto/generated.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { STOCK = 300 };

static const char SCHEMA[] =
    "timezone: UTC\n"
    "identities: [{name: member, limit: 1}]\n"
    "traits: [{name: points, type: counter},\n"
    "  {name: mug, type: counter, min: 0, coupon: {price: {points: 1}, stock: 300}}]\n";

static struct reply declare_mug(struct world *w, uint32_t rules)
{
    return world_run_at(
        w, 0,
        &(struct command){.type = COMMAND_SCHEMA, .content = bytes_of_str(SCHEMA), .rules = rules});
}

static const Oneid__V1__AllowanceDay *answer_of(struct world *w, struct reply r)
{
    struct error err;
    assert_int_equal(r.status, REPLY_OK);
    return generated_unpack(&oneid__v1__allowance_day__descriptor, r.rows, &w->arena, &err);
}

/* False: it is sold out. */
static bool charge(struct world *w, uint64_t id, uint64_t units)
{
    const uint64_t whole_id[2] = {id};
    Oneid__V1__AllowanceCharge one = {GENERATED(allowance_charge),
                                      binary_of_bytes(bytes_of_str("mug")), units, 0};
    Oneid__V1__AllowanceCharge *charges[] = {&one};
    Oneid__V1__AllowanceReservation m = {GENERATED(allowance_reservation),
                                         binary_of_bytes(bytes_of(whole_id, sizeof whole_id)), 1,
                                         charges};
    uint8_t packed[64];
    struct command c = {.type = COMMAND_ALLOWANCE_RESERVE,
                        .name = bytes_of_str(COUPON_STOCKS),
                        .content = bytes_of(packed, protobuf_c_message_pack(&m.base, packed))};
    return answer_of(w, world_run_at(w, 0, &c))->exceeded.len == 0;
}

static uint64_t taken(struct world *w)
{
    struct reply r;
    struct command c = {.type = COMMAND_ALLOWANCES, .name = bytes_of_str(COUPON_STOCKS)};
    machine_read(w->machines[0], w->now, &c, &w->arena, &r);
    return answer_of(w, r)->uses[0]->used;
}

static void test_a_unit_is_taken_once_and_returned_once(void **state)
{
    struct world *w = *state;
    assert_int_equal(declare_mug(w, RULES_COUPONS).status, REPLY_OK);
    for (uint64_t id = 1; id <= STOCK; id++)
        assert_true(charge(w, id, 1));
    world_reopen(w);
    assert_true(charge(w, STOCK, 1));
    assert_false(charge(w, STOCK + 1, 1));
    (void)charge(w, STOCK + 1, 0);
    assert_int_equal(taken(w), STOCK);
    (void)charge(w, STOCK, 0);
    (void)charge(w, STOCK, 0);
    assert_int_equal(taken(w), STOCK - 1);
    assert_true(charge(w, STOCK + 1, 1));
    assert_false(charge(w, STOCK, 1));
    world_replay(w);
}

/* By then the person may have forgotten the message, and would get a second coupon. */
static void test_an_old_reservation_pays_for_nothing(void **state)
{
    struct world *w = *state;
    assert_int_equal(declare_mug(w, RULES_COUPONS).status, REPLY_OK);
    assert_true(charge(w, 1, 1));
    w->now += MSEC_PER_DAY / 24;
    assert_true(charge(w, 1, 1));
    (void)world_run_at(w, 0, &(struct command){.type = COMMAND_DAY, .today = WORLD_DAY + 9});
    assert_int_equal(taken(w), 2);
}

static void test_coupons_need_their_rules(void **state)
{
    assert_int_equal(declare_mug(*state, RULES_COUPONS - 1).error, ERR_CONFLICT);
}

static void test_a_coupon_on_a_counter_cannot_be_added_from_its_rules(void **state)
{
    static const char PLAIN[] = "timezone: UTC\nidentities: [{name: member, limit: 1}]\n";
    struct world *w = *state;
    assert_int_equal(declare_mug(w, RULES_ONE_MODEL).error, ERR_CONFLICT);
    struct command c = {
        .type = COMMAND_SCHEMA, .content = bytes_of_str(PLAIN), .rules = RULES_ONE_MODEL};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
    c = (struct command){.type = COMMAND_SCHEMA,
                         .content = bytes_of_str(SCHEMA),
                         .catalogue = machine_catalogue(w->machines[0])->version};
    const struct reply r = world_run_at(w, 0, &c);
    assert_int_equal(r.error, ERR_CONFLICT);
    assert_memory_equal(r.text.data, "trait mug: 'coupon'", strlen("trait mug: 'coupon'"));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_unit_is_taken_once_and_returned_once),
        TEST(test_an_old_reservation_pays_for_nothing), TEST(test_coupons_need_their_rules),
        TEST(test_a_coupon_on_a_counter_cannot_be_added_from_its_rules)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
