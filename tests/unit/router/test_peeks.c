/* Which events begin with PEEK: the choice itself, and the real router core that makes it. */
#include "peeks.h"

#include "fake_cluster.h"

#include <stdio.h>

enum { SHARDS = 16, IDS = 3, BULK = 128 };

static const struct saga_answer LINKED = {.was_missing = true}, KNOWN = {0};

/* Shard 1 has slot 1, and that of the identity "far". */
static enum peeks_case case_of(const char *second, one_id first_hint, one_id second_hint,
                               struct bytes bookings)
{
    static struct cluster_map map;
    struct identity ids[] = {{7, bytes_of_str("primary")}, {7, bytes_of_str(second)}};
    map.shard_of_slot[slot_of_identity((struct identity){7, bytes_of_str("far")})] = 1;
    map.shard_of_slot[1] = 1;
    return peeks_case_of(&(struct saga_ingest){.ids = ids,
                                               .n_ids = 2,
                                               .hints = (one_id[]){first_hint, second_hint},
                                               .bookings = bookings},
                         &map);
}

static void test_peeks_only_for_a_link_that_may_cross_shards(void **state)
{
    const one_id p = 1 << 24, q = 2 << 24, far = q | 1 << 10;
    const struct bytes none = {0};
    (void)state;
    assert_int_equal(case_of("far", 0, 0, none), PEEKS_PRIMARY_UNCACHED);
    assert_int_equal(case_of("far", p, 0, none), PEEKS_OTHER_UNCACHED);
    assert_int_equal(case_of("far", p, q, none), PEEKS_TWO_PEOPLE);
    assert_int_equal(case_of("near", p, far, none), PEEKS_TWO_PEOPLE);
    assert_int_equal(case_of("near", far, 0, none), PEEKS_OTHER_UNCACHED);
    assert_int_equal(case_of("far", p, p, none), PEEKS_NO_LINK);
    assert_int_equal(case_of("near", 0, 0, none), PEEKS_NO_LINK);
    assert_int_equal(case_of("near", p, q, none), PEEKS_NO_LINK);
}

static void test_peeks_for_points_that_are_earned_but_not_for_a_spend(void **state)
{
    struct buf bookings = {0};
    (void)state;
    booking_put(&bookings, &(struct booking){.counter = 1, .amount = 5});
    assert_int_equal(case_of("far", 0, 0, buf_bytes(&bookings)), PEEKS_PRIMARY_UNCACHED);
    booking_put(&bookings, &(struct booking){.counter = 1, .is_spend = true, .amount = -5});
    assert_int_equal(case_of("far", 0, 0, buf_bytes(&bookings)), PEEKS_NO_LINK);
    buf_free(&bookings);
}

static void test_peeks_end_while_the_cache_is_cold_and_return_soon(void **state)
{
    struct peeks p = {0};
    (void)state;
    assert_false(peeks_is_worthwhile(&p, PEEKS_NO_LINK));
    assert_true(peeks_is_worthwhile(&p, PEEKS_PRIMARY_UNCACHED));
    for (int i = 0; i < 1000; i++) {
        peeks_learn(&p, PEEKS_PRIMARY_UNCACHED, &KNOWN);
        assert_false(peeks_is_worthwhile(&p, PEEKS_PRIMARY_UNCACHED));
    }
    assert_true(peeks_is_worthwhile(&p, PEEKS_TWO_PEOPLE));
    for (int i = 0; i < 3; i++)
        peeks_learn(&p, PEEKS_PRIMARY_UNCACHED, &LINKED);
    assert_true(peeks_is_worthwhile(&p, PEEKS_PRIMARY_UNCACHED));
}

/* Sends one message of `n` events with uncached identities, which the shards know. Returns their
 * PEEKs. */
static size_t send_events(size_t n)
{
    static unsigned number;
    static char values[BULK][IDS][16];
    static struct named_identity ids[BULK][IDS];
    static struct event_message events[BULK];
    struct request requests[BULK];
    size_t n_answers = fake.n_answers, n_peeks = 0;
    for (size_t k = 0; k < n; k++) {
        for (size_t i = 0; i < IDS; i++) {
            (void)snprintf(values[k][i], sizeof values[k][i], "m%u", number++);
            ids[k][i] = (struct named_identity){bytes_of_str("member"), bytes_of_str(values[k][i])};
        }
        events[k] =
            (struct event_message){.message_id = ids[k][0].value, .ids = ids[k], .n_ids = IDS};
        requests[k] = (struct request){.type = REQUEST_INGEST, .event = &events[k]};
    }
    for (size_t i = 0; i < SHARDS; i++)
        fake.shards[i].n_commands[COMMAND_PEEK] = 0;
    fake_send(requests, n);
    fake_settle();
    assert_int_equal(fake.n_answers, n_answers + n);
    assert_int_equal(fake.n_failed, 0);
    for (size_t i = 0; i < SHARDS; i++)
        n_peeks += fake.shards[i].n_commands[COMMAND_PEEK];
    return n_peeks;
}

static void test_peeks_of_a_router_end_when_the_events_are_known(void **state)
{
    (void)state;
    fake_found(SHARDS, 1, 1);
    fake_start();
    assert_int_equal(send_events(BULK), BULK);
    assert_int_equal(send_events(1), 0);
    assert_int_equal(send_events(BULK), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_peeks_only_for_a_link_that_may_cross_shards),
        cmocka_unit_test(test_peeks_for_points_that_are_earned_but_not_for_a_spend),
        cmocka_unit_test(test_peeks_end_while_the_cache_is_cold_and_return_soon),
        cmocka_unit_test_teardown(test_peeks_of_a_router_end_when_the_events_are_known, fake_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
