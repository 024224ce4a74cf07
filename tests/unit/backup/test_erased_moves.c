/* Repeated erases where an identity has left one record several times. */
#include "erased_steps.h"

/* box-0 gets data, is displaced from person 1, joins again, and is unlinked. */
static void displace_and_unlink(struct world *w)
{
    struct identity pair[] = {id_of(w, 1), mail(w, "box-0")};
    SEND("mail=box-0 id=first likes=erased");
    for (unsigned i = 0; i < 5; i++)
        SEND("1 mail=box-%u id=link%u", i % 4, i);
    assert_true(
        change(w, (struct command){.type = COMMAND_UNLINK, .ids = pair, .n_ids = 2}, pair[0]));
}

static void assert_stays_erased(struct world *back)
{
    assert_sends(back, ERR_ERASED, "mail=box-0 id=first likes=erased");
    assert_false(has_text(back, "erased"));
}

/* The archive ends at each moment of the erase, so also before a barrier names the person. */
static void test_a_free_before_an_unlink_bars_the_identity(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    msec_t cut = w->now;
    displace_and_unlink(w);
    msec_t began = receipt_of(w, erase(w, 1, false))->at, ended = w->now;
    assert_true(began < ended);
    for (msec_t end = began; end <= ended; end++)
        assert_stays_erased(restore_by(w, cut, copy_at(w, end), WORLD_SHARDS)->w);
}

static void test_it_is_barred_if_its_own_shard_has_missed_the_erase(void **state)
{
    struct world *w = *state;
    unsigned behind = shard_of_id(w, mail(w, "box-0"));
    msec_t cut = w->now, ends[WORLD_SHARDS];
    SEND("1 id=a");
    assert_int_not_equal(behind, shard_of_id(w, id_of(w, 1)));
    displace_and_unlink(w);
    msec_t before = w->now;
    (void)erase(w, 1, false);
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        ends[i] = i == behind ? before : w->now;
    assert_stays_erased(restore_by(w, cut, copy_ragged(w, ends), WORLD_SHARDS)->w);
}

/* Returns the cut. */
static msec_t free_and_unlink(struct world *w)
{
    struct identity pair[] = {id_of(w, 1), id_of(w, 2)};
    SEND("1 2 id=a");
    SEND("2 id=b likes=early");
    msec_t cut = w->now;
    free_identity(w, pair[1]);
    link_by_hand(w, pair, MANDATE_FORCE);
    unlink_people(w, 1, 2);
    return cut;
}

static void test_data_that_a_free_has_left_is_erased_with_its_owner(void **state)
{
    struct world *w = *state;
    msec_t cut = free_and_unlink(w);
    (void)erase(w, 1, false);
    struct restored *r = restore(w, cut);
    assert_false(has_text(r->w, "early"));
    assert_int_equal(count_reports(r, ERASED_UNSURE), 0);
}

static void test_it_outlives_the_identity_s_next_owner(void **state)
{
    struct world *w = *state;
    msec_t cut = free_and_unlink(w);
    (void)erase(w, 2, false);
    assert_true(has_text(restore(w, cut)->w, "early"));
}

static void test_a_record_keeps_its_newest_earlier_moves(void **state)
{
    struct world *w = *state;
    struct lineage_record r;
    msec_t early_ms = 0;
    for (unsigned i = 0; i < 90; i++) {
        SEND("1 mail=box-%u id=link%u", i % 4, i);
        early_ms = i == 20 ? w->now : early_ms;
    }
    lineage_load(w->machines[shard_of_id(w, id_of(w, 1))], who(w, 1), &w->arena, &r);
    assert_int_equal(r.n_moved, 4 + 64);
    for (size_t i = 0; i < r.n_moved; i++)
        assert_true(ONE_ID_EPOCH_MS + (msec_t)one_id_lamport(r.moved[i].to) > early_ms);
    world_check(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_free_before_an_unlink_bars_the_identity),
        TEST_OF_RULES_19(test_a_free_before_an_unlink_bars_the_identity),
        TEST(test_it_is_barred_if_its_own_shard_has_missed_the_erase),
        TEST(test_data_that_a_free_has_left_is_erased_with_its_owner),
        TEST(test_it_outlives_the_identity_s_next_owner),
        TEST(test_a_record_keeps_its_newest_earlier_moves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
