/* Erases that a restore repeats although its later states have gaps. People 1, 2 and 3 are on
 * different shards. */
#include "erased_steps.h"

/* --- later states that are not whole --- */

static void test_an_erase_that_only_its_own_shard_saw(void **state)
{
    struct world *w = *state;
    msec_t cut = w->now;
    SEND("1 2 id=a");
    msec_t begun = w->now + 1;
    (void)erase(w, 1, false);
    struct restored *r = restore_by(w, cut, copy_at(w, begun), 2);
    assert_int_equal(r->n_reports, 1);
    assert_sends(r->w, ERR_ERASED, "2 id=a");
}

static void test_an_erase_that_only_another_shard_saw(void **state)
{
    struct world *w = *state;
    SEND("1 id=a likes=erased");
    SEND("2 id=b likes=erased");
    msec_t cut = w->now;
    SEND("1 2 id=c");
    one_id id = erase(w, 1, false);
    struct world *later = copy_ragged(w, (const msec_t[]){cut, cut, w->now});
    for (unsigned absent = 1; absent <= WORLD_SHARDS; absent += 2) {
        struct world *back = restore_by(w, cut, later, absent)->w;
        assert_false(has_text(back, "erased"));
        assert_int_equal(receipt_of(back, id)->at, receipt_of(w, id)->at);
    }
}

static void test_a_shard_that_missed_the_erase_has_the_identity(void **state)
{
    struct world *w = *state;
    msec_t cut = w->now;
    SEND("1 2 id=a");
    msec_t linked = w->now;
    (void)erase(w, 1, false);
    struct restored *r =
        restore_by(w, cut, copy_ragged(w, (const msec_t[]){w->now, w->now, linked}), WORLD_SHARDS);
    assert_int_equal(count_reports(r, ERASED_UNBARRED), 0);
    assert_sends(r->w, ERR_ERASED, "2 id=a");
    assert_int_equal(count_reports(restore_by(w, cut, w, 2), ERASED_UNBARRED), 1);
}

static void test_a_dropped_tombstone_gives_only_what_the_person_had(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    SEND("2 id=b likes=erased");
    SEND("3 id=c likes=lives");
    SEND("2 3 id=d");
    one_id loser = who(w, 2);
    msec_t cut = w->now;
    unlink_people(w, 2, 3);
    SEND("1 2 id=e");
    (void)world_simple(w, COMMAND_DROP, loser, 0);
    (void)erase(w, 1, false);
    struct world *back = restore(w, cut)->w;
    assert_false(has_text(back, "erased"));
    assert_true(has_text(back, "lives"));
}

/* The barrier is the next owner's, so only the dropped record could tell the free from an unlink.
 */
static void test_a_free_in_a_dropped_record_is_reported(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    SEND("mail=box id=b likes=unsure");
    SEND("2 mail=box id=c");
    one_id loser = who(w, 2);
    msec_t cut = w->now;
    free_identity(w, mail(w, "box"));
    SEND("1 2 id=d");
    (void)world_simple(w, COMMAND_DROP, loser, 0);
    one_id id = erase(w, 1, false);
    SEND("3 mail=box id=next");
    (void)erase(w, 3, false);
    struct restored *r = restore(w, cut);
    assert_int_equal(count_reports(r, ERASED_UNSURE), 1);
    assert_true(has_text(r->w, "unsure"));
    assert_report(r, 3, ERASED_UNSURE, id, r->reports[1].rest);
}

/* Before rules 20 the record names only the unlink, so nobody can tell that the free left data. */
static void test_a_free_before_an_unlink_of_the_same_identity_is_reported(void **state)
{
    struct world *w = *state;
    struct identity pair[] = {id_of(w, 1), id_of(w, 2)};
    SEND("1 2 id=a");
    SEND("2 id=b likes=unsure");
    msec_t cut = w->now;
    free_identity(w, pair[1]);
    link_by_hand(w, pair, MANDATE_FORCE);
    unlink_people(w, 1, 2);
    one_id id = erase(w, 1, false);
    struct restored *r = restore(w, cut);
    assert_false(has_text(w, "unsure"));
    assert_true(has_text(r->w, "unsure"));
    assert_report(r, 1, ERASED_UNSURE, id, who(r->w, 2));
}

/* Settling finishes the merge, but in fact the erase came first. */
static void test_a_merge_that_only_the_restore_finishes(void **state)
{
    struct world *w = *state;
    struct identity pair[] = {id_of(w, 2), id_of(w, 1)};
    SEND("1 id=a likes=winner");
    SEND("2 id=b likes=loser");
    one_id loser = who(w, 2);
    struct command freeze = world_pair(COMMAND_FREEZE, loser, who(w, 1), 0, pair);
    assert_int_equal(world_run(w, &freeze).status, REPLY_FROZEN);
    msec_t cut = w->now;
    struct world *other = copy_at(w, cut);
    (void)erase(w, 1, false);
    struct world *back = restore(w, cut)->w;
    assert_true(has_text(back, "loser") && !has_text(back, "winner"));

    (void)world_simple(other, COMMAND_ABORT, loser, 1);
    (void)erase(other, 2, false);
    back = restore_by(w, cut, other, WORLD_SHARDS)->w;
    assert_true(!has_text(back, "loser") && has_text(back, "winner"));
    assert_non_null(receipt_of(back, loser));
    assert_int_equal(world_locate(back, loser, pair[0], false).status, REPLY_GOTO);
}

static void test_a_lost_tombstone_s_former_identity_is_erased(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    SEND("2 3 id=b likes=erased");
    one_id loser = who(w, 2);
    msec_t cut = w->now;
    SEND("2 id=c likes=erased");
    free_identity(w, id_of(w, 2));
    SEND("1 3 id=d");
    (void)world_simple(w, COMMAND_DROP, loser, 0);
    (void)erase(w, 1, true);
    struct world *back = restore(w, cut)->w;
    assert_false(has_text(back, "erased"));
    assert_sends(back, ERR_ERASED, "2 id=c");
    assert_sends(back, ERR_OK, "2 id=next");
}

static void test_a_free_counts_without_the_identity_s_shard(void **state)
{
    struct world *w = *state;
    SEND("1 2 id=a");
    msec_t cut = w->now;
    free_identity(w, id_of(w, 2));
    (void)erase(w, 1, true);
    struct world *back = restore_by(w, cut, w, 2)->w;
    assert_int_equal(send_at(back, 2, cut), ERR_ERASED);
    assert_int_equal(send_at(back, 2, w->now), ERR_OK);
}

static void test_a_missing_shard_of_one_generation_erases_no_more(void **state)
{
    struct world *w = *state;
    SEND("1 3 id=a");
    SEND("2 1 id=b likes=lives");
    msec_t cut = w->now;
    unlink_people(w, 1, 2);
    struct world *before = copy_at(w, w->now);
    struct erased *e = erased_new();
    erased_add(e, erase(w, 1, false), w->now, false);
    collect(e, before, WORLD_SHARDS, cut);
    collect(e, w, 1, cut);
    struct world *back = restore_with(w, cut, e)->w;
    assert_true(who(back, 1) == 0 && who(back, 2) != 0);
}

/* The second generation began before the cut, and has never seen identity 4 with the person. */
static void test_an_erase_is_taken_from_its_first_generation(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    msec_t first_cut = w->now;
    SEND("1 4 id=b");
    msec_t cut = w->now;
    unlink_people(w, 1, 4);
    (void)erase(w, 1, false);
    struct erased *e = erased_new();
    collect(e, w, WORLD_SHARDS, cut);
    collect(e, restore(w, first_cut)->w, WORLD_SHARDS, cut);
    assert_int_not_equal(who(restore_with(w, cut, e)->w, 4), 0);
}

static void test_a_tombstone_leads_to_a_winner_that_is_behind(void **state)
{
    struct world *w = *state;
    SEND("1 3 id=a");
    SEND("2 id=b likes=erased");
    msec_t cut = w->now;
    SEND("1 2 id=c");
    msec_t merged = w->now;
    (void)erase(w, 1, false);
    struct world *later = copy_ragged(w, (const msec_t[]){w->now, cut, merged});
    assert_false(has_text(restore_by(w, cut, later, WORLD_SHARDS)->w, "erased"));
}

/* The merge that settling finishes was refused, and made again after an unlink. */
static void test_a_loser_that_was_parted_before_its_merge(void **state)
{
    struct world *w = *state;
    struct identity pair[] = {id_of(w, 2), id_of(w, 1)};
    SEND("1 id=a");
    SEND("2 id=b likes=lives");
    SEND("3 2 id=c likes=erased");
    one_id loser = who(w, 2);
    struct command freeze = world_pair(COMMAND_FREEZE, loser, who(w, 1), 0, pair);
    assert_int_equal(world_run(w, &freeze).status, REPLY_FROZEN);
    msec_t cut = w->now;
    (void)world_simple(w, COMMAND_ABORT, loser, 1);
    unlink_people(w, 2, 3);
    SEND("1 2 id=d");
    (void)erase(w, 3, false);
    struct world *back = restore(w, cut)->w;
    assert_true(who(back, 3) == 0 && who(back, 2) != 0);
}

/* --- the audit log --- */

/* In the cut, settling gives the winner a part that it never had in fact. */
static void test_a_part_that_left_before_the_merge_outlives_the_winner(void **state)
{
    struct world *w = *state;
    struct identity pair[] = {id_of(w, 2), id_of(w, 1)};
    SEND("1 id=a likes=erased");
    SEND("2 id=b likes=merged");
    SEND("3 2 id=c likes=lives");
    one_id loser = who(w, 2);
    struct command freeze = world_pair(COMMAND_FREEZE, loser, who(w, 1), 0, pair);
    assert_int_equal(world_run(w, &freeze).status, REPLY_FROZEN);
    msec_t cut = w->now;
    (void)world_simple(w, COMMAND_ABORT, loser, 1);
    unlink_people(w, 2, 3);
    SEND("1 2 id=d");
    (void)erase(w, 1, false);
    for (size_t is_dropped = 0; is_dropped <= 1; is_dropped++) {
        struct restored *r = restore(w, cut);
        assert_true(who(r->w, 3) != 0 && has_text(r->w, "lives"));
        assert_true(who(r->w, 1) == 0 && who(r->w, 2) == 0);
        assert_false(has_text(r->w, "erased") || has_text(r->w, "merged"));
        assert_int_equal(count_reports(r, ERASED_UNSURE), is_dropped);
        (void)world_simple(w, COMMAND_DROP, loser, 0);
    }
}

static void test_an_added_erase_uses_the_archive_s_last_state(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    SEND("2 id=b likes=erased");
    msec_t cut = w->now;
    SEND("1 2 3 id=c");
    struct erased *e = erased_new();
    erased_add(e, who(w, 1), w->now + 5, false);
    collect(e, w, WORLD_SHARDS, cut);
    struct restored *r = restore_with(w, cut, e);
    assert_int_equal(r->n_reports, 2);
    assert_false(has_text(r->w, "erased"));
    assert_sends(r->w, ERR_ERASED, "3 id=c");
    assert_int_equal(send_at(r->w, 3, w->now + 5), ERR_ERASED);
    assert_int_equal(send_at(r->w, 3, w->now + 6), ERR_OK);
}

static void test_an_added_erase_without_a_later_state(void **state)
{
    struct world *w = *state;
    SEND("1 id=a likes=erased");
    msec_t cut = w->now;
    SEND("2 id=b");
    struct erased *e = erased_new();
    erased_add(e, who(w, 1), w->now, true);
    erased_add(e, who(w, 2), w->now, false);
    struct restored *r = restore_with(w, cut, e);
    assert_false(has_text(r->w, "erased"));
    assert_sends(r->w, ERR_ERASED, "1 id=new");
    assert_int_equal(count_reports(r, ERASED_UNBARRED), 1);
    assert_report(r, r->n_reports - 1, ERASED_UNBARRED, who(w, 2), 0);
}

/* The first restore has undone a wrong merge. */
static void test_an_added_erase_belongs_to_the_generation_of_its_time(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    SEND("2 id=b likes=second");
    msec_t cut = w->now;
    SEND("1 2 id=wrong");
    struct world *next = copy_at(w, cut);
    assert_sends(next, ERR_OK, "1 id=c");
    for (int is_later = 0; is_later < 2; is_later++) {
        struct erased *e = erased_new();
        erased_add(e, who(w, 1), (is_later ? next->now : w->now) + 1, false);
        collect(e, w, WORLD_SHARDS, cut);
        collect(e, next, WORLD_SHARDS, cut);
        assert_int_equal(has_text(restore_with(w, cut, e)->w, "second"), is_later);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_an_erase_that_only_its_own_shard_saw),
        TEST(test_an_erase_that_only_another_shard_saw),
        TEST(test_a_shard_that_missed_the_erase_has_the_identity),
        TEST(test_a_dropped_tombstone_gives_only_what_the_person_had),
        TEST(test_a_free_in_a_dropped_record_is_reported),
        TEST_OF_RULES_19(test_a_free_before_an_unlink_of_the_same_identity_is_reported),
        TEST(test_a_merge_that_only_the_restore_finishes),
        TEST(test_a_lost_tombstone_s_former_identity_is_erased),
        TEST(test_a_free_counts_without_the_identity_s_shard),
        TEST(test_a_missing_shard_of_one_generation_erases_no_more),
        TEST(test_an_erase_is_taken_from_its_first_generation),
        TEST(test_a_tombstone_leads_to_a_winner_that_is_behind),
        TEST(test_a_loser_that_was_parted_before_its_merge),
        TEST(test_a_part_that_left_before_the_merge_outlives_the_winner),
        TEST(test_an_added_erase_uses_the_archive_s_last_state),
        TEST(test_an_added_erase_without_a_later_state),
        TEST(test_an_added_erase_belongs_to_the_generation_of_its_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
