/* One story for each command that a shard may lose. */
#include "cross_rig.h"

#include <proto/link_sums.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define FIND(word) find(id_named(word))

static struct reply locate(one_id p)
{
    return world_run(w, &(struct command){.type = COMMAND_LOCATE, .profile = p});
}

/* Returns the cut before the merge of a1, at shard 1, into m0, at shard 0. */
static struct cut merge_two(one_id *winner, one_id *loser)
{
    send("m0 +1 #m");
    send("a1 +10 o1 #a");
    *winner = FIND("m0");
    *loser = FIND("a1");
    struct cut before = cut_now();
    send("m0 a1 #link");
    return before;
}

static void test_lost_freeze_counts_once_again(void **state)
{
    one_id winner, loser;
    (void)state;
    lose(1, merge_two(&winner, &loser));
    assert_int_equal(count(w, "true"), 2);
    assert_true(cross_check(false) > 0);
    assert_int_equal(count_found("freeze_lost", false), 1);
    mend_all();
    assert_int_equal(count(w, "true"), 1);
    assert_int_equal(points_of("a1"), 11);
    assert_int_equal(locate(loser).profile, winner);
}

static void test_lost_freeze_is_found_if_the_strongest_identity_had_left(void **state)
{
    (void)state;
    send("a0 +1");
    send("a1 +10");
    send("a2 +100");
    send("a2 m2");
    struct cut before = cut_now();
    change(REQUEST_UNLINK, "a2 m2");
    send("a1 a2");
    send("a0 a1");
    lose(2, before);
    mend_all();
    assert_int_equal(count_found("freeze_lost", false), 1);
    assert_int_equal(count(w, "points >= 100"), 1);
    assert_int_equal(points_of("a2"), 111);
}

/* A sweep repairs only the entries that a tombstone lists, and then drops it. */
static void test_no_entry_depends_on_a_tombstone_that_lacks_its_identity(void **state)
{
    (void)state;
    send("m0 +1");
    send("a1 +10");
    one_id winner = FIND("m0"), loser = FIND("a1");
    struct cut before_device = cut_now();
    send("a1 d2");
    struct cut before_merge = cut_now();
    send("m0 a1");
    lose(1, before_device);
    lose(2, before_merge);
    mend_all();
    world_run(w, &(struct command){.type = COMMAND_DROP, .profile = loser});
    assert_int_equal(locate(loser).status, REPLY_ABSENT);
    assert_int_equal(FIND("d2"), winner);
}

static void test_a_new_owner_does_not_hide_the_loss_of_a_part(void **state)
{
    (void)state;
    send("m0 +1");
    send("a3 +2");
    send("a1 +10");
    send("m1 d4 +100");
    send("a1 m1");
    struct cut before = cut_now();
    change(REQUEST_UNLINK, "a1 m1");
    change(REQUEST_FREE, "m1");
    send("m0 a1");
    send("a3 m1");
    lose(1, before);
    mend_all();
    assert_int_equal(points_of("m1"), 2);
    assert_int_equal(count_found("entry_wrong", true), 1);
}

static void test_lost_absorb_is_reported_and_can_be_sent_again(void **state)
{
    one_id winner, loser;
    (void)state;
    lose(0, merge_two(&winner, &loser));
    mend_all();
    assert_int_equal(count_found("merge_lost", true), 1);
    assert_int_equal(count_found("entry_dangling", true), 1);
    const struct found *f = (const void *)findings.data;
    assert_true(f[0].profile == loser && f[0].other == winner && f[0].is_mended);
    assert_true(f[1].digest == identity_digest(id_named("a1")));
    assert_int_equal(FIND("a1"), 0);
    send("m0 +1 #m");
    send("a1 +10 o1 #a");
    send("m0 a1 #link");
    assert_int_equal(points_of("a1"), 11);
}

static void test_open_merge_whose_absorb_is_lost_finishes(void **state)
{
    one_id winner, loser;
    (void)state;
    struct cut cut = merge_two(&winner, &loser);
    cut.at[1] = cut_now().at[1] - 1; /* all but DONE */
    go_back(cut);
    assert_int_equal(locate(loser).status, REPLY_MERGING);
    mend_all();
    assert_int_equal(points_of("a1"), 11);
    assert_int_equal(count_found("entry_dangling", true), 0);
}

static void test_last_copy_is_not_buried_in_a_lost_winner(void **state)
{
    (void)state;
    send("m0 +1");
    send("a1 +10");
    send("a2 +100");
    struct cut before = cut_now();
    send("a1 a2");
    send("m0 a1");
    lose(0, before);
    lose(2, before);
    mend_all();
    assert_int_equal(points_of("a2"), 100);
    assert_int_equal(FIND("a1"), 0);
}

/* Sweeps may have dropped the target of a tombstone that is due, so that alone shows no loss. */
static void test_lost_winner_does_not_keep_listing_the_last_copy(void **state)
{
    (void)state;
    struct cut empty = cut_now();
    send("m0 +1");
    send("a1 +10");
    send("a2 +100");
    one_id winner = FIND("a1");
    struct cut before = cut_now();
    send("a1 a2");
    send("m0 a1");
    lose(0, empty);
    lose(2, before);
    w->now += (msec_t)w->options.redirect_days * MSEC_PER_DAY;
    mend_all();
    assert_int_equal(points_of("a2"), 100);
    assert_int_equal(locate(winner).status, REPLY_ABSENT);
}

static void test_data_that_went_on_is_not_called_lost(void **state)
{
    (void)state;
    send("m0 +1");
    send("a1 +10");
    send("a2 +100");
    one_id last = FIND("a2");
    struct cut before = cut_now();
    send("a1 a2");
    send("m0 a1");
    lose(1, before);
    mend_all();
    assert_int_equal(count_found("merge_lost", false), 1);
    assert_int_equal(count_found("merge_lost", true), 0);
    assert_int_equal(points_of("a2"), 111);
    assert_int_equal(locate(last).status, REPLY_GOTO);
}

static void test_lost_claim_gets_its_entry(void **state)
{
    (void)state;
    send("m0 a1 +1");
    lose(1, cut_at_start());
    mend_all();
    assert_int_equal(count_found("entry_wrong", false), 1);
    assert_int_equal(FIND("a1"), FIND("m0"));
}

static void test_identity_that_began_again_stays_with_the_higher_version(void **state)
{
    (void)state;
    send("m0 a1 +1");
    lose(1, cut_at_start());
    send("a1 +10");
    mend_all();
    assert_int_equal(count_found("two_holders", false), 1);
    assert_int_equal(FIND("a1"), FIND("m0"));
}

static void test_lost_unlink_leaves_the_person_whole(void **state)
{
    char text[400] = "m0";
    (void)state;
    for (int i = 0; i < 20; i++) /* beyond the record's row */
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), " a%d1", i);
    send(text);
    send("a191 +5");
    struct cut before = cut_now();
    change(REQUEST_UNLINK, "m0 a191");
    lose(0, before);
    mend_all();
    assert_int_equal(FIND("a191"), FIND("m0"));
    assert_int_equal(points_of("m0"), 5);
}

static void test_lost_free_is_made_again_with_its_hash(void **state)
{
    (void)state;
    for (int i = 0; i < 9; i++) { /* so that the phone and its hash fall on all shards */
        char text[48], phone[16];
        (void)snprintf(phone, sizeof phone, "p%d", i);
        (void)snprintf(text, sizeof text, "m%d0 %s +1", i, phone);
        send(text);
    }
    struct cut before = cut_now();
    for (char phone[] = "p0"; phone[1] < '9'; phone[1]++)
        change(REQUEST_FREE, phone);
    lose(0, before);
    mend_all();
    for (char phone[] = "p0", hash[] = "t0"; phone[1] < '9'; phone[1]++, hash[1]++) {
        if (shard_of_id(w, id_named(phone)) != 0)
            assert_true(FIND(phone) == 0 && FIND(hash) == 0);
    }
    assert_int_equal(count(w, "points = 1"), 9);
}

static void assert_stays_erased(struct saga_start old)
{
    assert_int_equal(count(w, "true"), 0);
    assert_int_equal(run(old).code, ERR_ERASED);
    const struct found *f = (const void *)findings.data;
    for (size_t i = 0; i < findings.len / sizeof *f; i++)
        assert_int_equal(f[i].digest, 0);
}

/* Whichever shards forget the merge and the erase, as long as one remembers. */
static void test_erased_person_stays_erased(void **state)
{
    one_id winner, loser;
    (void)state;
    struct saga_start of_loser = start_event("a1 +10"), of_winner = start_event("m0 +10");
    struct cut unmerged = merge_two(&winner, &loser), merged = cut_now();
    change(REQUEST_ERASE, "m0");
    struct cut erased = cut_now();
    const struct cut CUTS[] = {unmerged, merged, cut_at_start()};
    for (unsigned i = 0; i < 6; i++) {
        go_back(erased);
        lose(i % 2, CUTS[i / 2]);
        mend_all();
        assert_stays_erased(of_loser);
        if (i != 4) /* all that knew of m0 is lost */
            assert_stays_erased(of_winner);
    }
}

static void test_erase_after_a_lost_unlink_spares_the_rest(void **state)
{
    (void)state;
    send("m0 a1 +1");
    send("a1 +10");
    struct cut before = cut_now();
    change(REQUEST_UNLINK, "m0 a1");
    change(REQUEST_ERASE, "a1");
    lose(0, before);
    mend_all();
    assert_int_equal(FIND("a1"), 0);
    assert_int_equal(points_of("m0"), 1);
}

static size_t count_refused(unsigned shard)
{
    return world_run_at(w, shard, &(struct command){.type = COMMAND_REFUSED, .limit = 10})
        .n_refusals;
}

static void test_lost_forget_leaves_no_refused_row(void **state)
{
    (void)state;
    send("m0 +1");
    send("m1 +1");
    send("m2 +1");
    send("m1 m0");
    send("m1 m2");
    assert_int_equal(count_refused(1), 2);
    struct cut before = cut_now();
    change(REQUEST_ERASE, "m0");
    lose(1, before);
    assert_int_equal(count_refused(1), 2);
    mend_all();
    assert_int_equal(count_found("shard_behind", false), 1);
    assert_int_equal(count_refused(1), 1);
}

static void test_forgotten_one_ids_are_not_given_out_again(void **state)
{
    (void)state;
    w->now += 3600000;
    send("m0 a1 +1");
    one_id lost = FIND("m0");
    w->now -= 3600000;
    lose(0, cut_at_start());
    mend_all();
    assert_int_equal(count_found("shard_behind", false), 1);
    send("m0 +1");
    assert_true(FIND("m0") > lost);
}

static void test_late_and_malformed_mends_change_nothing(void **state)
{
    static const uint8_t BURY[] = {8, 2}, UNKNOWN[] = {8, 99};
    (void)state;
    send("m0 +1");
    struct command c = {.type = COMMAND_MEND, .content = bytes_of(BURY, sizeof BURY)};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_STALE);
    c.content = bytes_of(UNKNOWN, sizeof UNKNOWN);
    assert_int_equal(world_run_at(w, 0, &c).error, ERR_MALFORMED);
    c.type = COMMAND_INSPECT;
    assert_int_equal(world_run_at(w, 0, &c).error, ERR_MALFORMED);
    assert_int_equal(points_of("m0"), 1);
    lose(0, (struct cut){{0}}); /* before the switch to rules 10 */
    c = (struct command){.type = COMMAND_MEND, .content = bytes_of(BURY, sizeof BURY)};
    assert_int_equal(world_run_at(w, 0, &c).error, ERR_CONFLICT);
}

static void add_up(void *ctx, const struct summed_link *l)
{
    *(int64_t *)ctx += l->is_entry ? -(int64_t)l->profile : (int64_t)l->profile;
}

/* Returns whether the differences could be read back. */
static bool sum_links(uint64_t common, uint64_t differences)
{
    struct link_sums holders = {0}, entries = {0}, all = {0};
    int64_t expected = 0, seen = 0;
    for (uint64_t i = 1; i <= common + differences; i++) {
        struct summed_link l = {.digest = hash_u64(i), .profile = i, .version = 1};
        if (i <= common || i % 3 == 0)
            link_sums_add(&holders, &l);
        l.is_entry = true;
        if (i <= common || i % 3 != 0)
            link_sums_add(&entries, &l);
        if (i > common)
            expected += i % 3 == 0 ? (int64_t)i : -(int64_t)i;
    }
    assert_true(link_sums_merge(&all, buf_bytes(&holders.encoded)));
    assert_true(link_sums_merge(&all, buf_bytes(&entries.encoded)));
    assert_false(link_sums_merge(&all, bytes_of_str("odd")));
    bool is_whole = link_sums_drain(&all, add_up, &seen);
    assert_true(!is_whole || seen == expected);
    link_sums_free(&holders);
    link_sums_free(&entries);
    link_sums_free(&all);
    return is_whole;
}

static void test_link_sums_give_back_their_differences(void **state)
{
    (void)state;
    assert_true(sum_links(100, 7));
    assert_true(sum_links(60000, LINK_SUMS_DIFFERENCES));
    assert_false(sum_links(0, 2 * (uint64_t)LINK_SUMS_DIFFERENCES));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, cross_setup, cross_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_lost_freeze_counts_once_again),
        TEST(test_lost_freeze_is_found_if_the_strongest_identity_had_left),
        TEST(test_no_entry_depends_on_a_tombstone_that_lacks_its_identity),
        TEST(test_a_new_owner_does_not_hide_the_loss_of_a_part),
        TEST(test_lost_absorb_is_reported_and_can_be_sent_again),
        TEST(test_open_merge_whose_absorb_is_lost_finishes),
        TEST(test_last_copy_is_not_buried_in_a_lost_winner),
        TEST(test_lost_winner_does_not_keep_listing_the_last_copy),
        TEST(test_data_that_went_on_is_not_called_lost),
        TEST(test_lost_claim_gets_its_entry),
        TEST(test_identity_that_began_again_stays_with_the_higher_version),
        TEST(test_lost_unlink_leaves_the_person_whole),
        TEST(test_lost_free_is_made_again_with_its_hash),
        TEST(test_erased_person_stays_erased),
        TEST(test_erase_after_a_lost_unlink_spares_the_rest),
        TEST(test_lost_forget_leaves_no_refused_row),
        TEST(test_forgotten_one_ids_are_not_given_out_again),
        TEST(test_late_and_malformed_mends_change_nothing),
        cmocka_unit_test(test_link_sums_give_back_their_differences),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
