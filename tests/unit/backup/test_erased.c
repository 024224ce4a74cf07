/* The guards of offline/erased.h, one by one. People 1, 2 and 3 are on different shards. */
#include "erased_steps.h"

#include <machine_probes.h>
#include <cluster/rules.h>
#include <oneid/v1/cluster.pb-c.h>
#include <oneid/v1/cross.pb-c.h>
#include <profiles/lineage.h>
#include <proto/generated.h>

/* --- whole people --- */

static void test_the_person_goes_with_all_that_merged_into_it_later(void **state)
{
    struct world *w = *state;
    for (unsigned i = 1; i <= 4; i++)
        SEND("%u id=a%u likes=data-%u", i, i, i);
    one_id second = who(w, 2), third = who(w, 3);
    msec_t cut = w->now;
    SEND("2 3 id=b");
    SEND("1 2 id=c");
    one_id id = erase(w, 1, false);
    struct restored *r = restore(w, cut);
    assert_int_equal(r->n_reports, 3);
    assert_report(r, 0, ERASED_WHOLE, id, id);
    assert_report(r, 1, ERASED_WHOLE, id, second);
    assert_report(r, 2, ERASED_WHOLE, id, third);
    assert_false(has_text(r->w, "data-1") || has_text(r->w, "data-2") || has_text(r->w, "data-3"));
    assert_false(has_bytes(r->w, id_of(w, 3).value));
    assert_true(has_text(r->w, "data-4"));
    const Oneid__V1__Receipt *first = receipt_of(w, id), *again = receipt_of(r->w, id);
    assert_int_equal(again->at, first->at);
    assert_int_equal(again->identities, 3);
    assert_int_equal(again->n_marks, WORLD_SHARDS);
    assert_true(bytes_equal(bytes_of_binary(again->by), bytes_of_str("ann")));
    assert_int_equal(receipt_of(r->w, third)->identities, 1);
}

static void test_the_barriers_end_at_the_time_of_the_first_erase(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    SEND("2 id=b");
    msec_t cut = w->now, at = receipt_of(w, erase(w, 1, false))->at;
    (void)erase(w, 2, true);
    struct world *back = restore(w, cut)->w;
    assert_int_equal(send_at(back, 1, at), ERR_ERASED);
    assert_int_equal(send_at(back, 1, at + 1), ERR_OK);
    assert_int_equal(send_at(back, 2, back->now + 1), ERR_ERASED);
}

static void bar_digest(struct world *w, unsigned shard, struct identity id, one_id person,
                       uint32_t version)
{
    struct buf packed = {0};
    Oneid__V1__Mend mend = {GENERATED(mend),
                            .action = ONEID__V1__MEND_ACTION__MEND_BAR,
                            .digest = identity_digest(id),
                            .version = version,
                            .erased = person,
                            .until = INT64_MAX};
    generated_pack(&mend.base, &packed);
    struct command c = {.type = COMMAND_MEND, .content = buf_bytes(&packed)};
    assert_int_equal(world_run_at(w, shard, &c).status, REPLY_OK);
    buf_free(&packed);
}

/* A salvage leaves barriers that have only a digest, and a restore adds a copy with the whole key.
 * In the cut, the barrier of the free would hide the former. A scan may meet either first. */
static void test_a_barrier_with_the_whole_key_is_preferred(void **state)
{
    struct world *w = *state;
    struct identity id = id_of(w, 2);
    assert_true(shard_of_id(w, id) > 0);
    SEND("2 id=a");
    free_identity(w, id);
    msec_t cut = w->now;
    SEND("2 id=b");
    one_id person = erase(w, 2, true);
    uint32_t version = barrier_of(w, id).next_version;
    for (unsigned shard = 0; shard < WORLD_SHARDS; shard++)
        bar_digest(w, shard, id, person, version);
    struct world *back = restore(w, cut)->w;
    assert_int_equal(send_at(back, 2, back->now), ERR_ERASED);
}

static void test_a_person_from_after_the_cut_is_barred(void **state)
{
    struct world *w = *state;
    msec_t cut = w->now;
    SEND("1 2 id=a");
    SEND("1 id=b | order_no=n1 amount=5");
    one_id id = erase(w, 1, false);
    struct restored *r = restore(w, cut);
    assert_int_equal(r->n_reports, 1);
    assert_report(r, 0, ERASED_BARRED, id, 0);
    assert_int_equal(receipt_of(r->w, id)->identities, 2);
    assert_sends(r->w, ERR_ERASED, "2 id=a");
    assert_sends(r->w, ERR_ERASED, "2 id=refund | order_no=n1 amount=0");
    assert_sends(r->w, ERR_OK, "2 id=new");
    (void)erase(r->w, 2, false);
    assert_int_equal(who(r->w, 2), 0);
}

static void test_an_erase_that_the_cut_has_changes_nothing(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    struct erased *e = erased_new();
    erased_add(e, erase(w, 1, false), w->now, true);
    SEND("1 id=b");
    collect(e, w, WORLD_SHARDS, 0);
    struct restored *r = restore_with(w, w->now, e);
    assert_int_equal(r->n_reports, 0);
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        assert_true(store_digest(r->w->stores[i]) == store_digest(w->stores[i]));
}

static void test_refused_rows_lose_identities_that_the_person_got_later(void **state)
{
    struct world *w = *state;
    struct identity id = id_of(w, 2), other = id_of(w, 1);
    struct command c = world_event(w, 0, 1, &id, 1, 0);
    c.skips = &(struct skip){other, REFUSAL_LIMIT};
    c.n_skips = 1;
    assert_int_equal(world_run(w, &c).status, REPLY_OK);
    msec_t cut = w->now;
    assert_true(has_bytes(w, other.value));
    SEND("1 id=a");
    (void)erase(w, 1, false);
    assert_false(has_bytes(restore(w, cut)->w, other.value));
}

/* --- unlinks --- */

static void test_an_unlinked_part_is_erased_by_itself(void **state)
{
    struct world *w = *state;
    SEND("1 id=a likes=stays | order_no=n1 amount=5");
    SEND("2 1 id=b likes=leaves | order_no=n2 amount=7");
    one_id both = who(w, 1);
    msec_t cut = w->now;
    unlink_people(w, 1, 2);
    one_id id = erase(w, 2, false);
    struct restored *r = restore(w, cut);
    assert_report(r, 0, ERASED_PART, id, both);
    assert_int_equal(r->reports[0].rest, both);
    assert_int_equal(who(r->w, 1), both);
    assert_int_equal(has_text(r->w, "leaves"), has_text(w, "leaves"));
    assert_string_equal(summary(r->w, 1), summary(w, 1));
    assert_int_equal(who(r->w, 2), 0);
    assert_non_null(receipt_of(r->w, id));
}

static void test_the_rest_of_an_erased_one_id_gets_a_new_one(void **state)
{
    struct world *w = *state;
    SEND("1 id=a likes=erased");
    SEND("1 2 id=b");
    SEND("1 3 id=c");
    msec_t cut = w->now;
    unlink_people(w, 1, 2);
    unlink_people(w, 1, 3);
    one_id id = erase(w, 1, false), holder;
    uint32_t version;
    struct restored *r = restore(w, cut);
    assert_report(r, 0, ERASED_PART, id, id);
    assert_false(has_text(r->w, "erased"));
    assert_true(r->reports[0].rest > id);
    assert_int_equal(who(r->w, 3), r->reports[0].rest);
    assert_true(machine_index_entry(r->w->machines[2], id_of(w, 2), &holder, &version));
    assert_int_equal(holder, r->reports[0].rest);
}

static void test_a_one_id_is_erased_even_if_all_its_data_lives_on(void **state)
{
    struct world *w = *state;
    for (unsigned i = 0; i < 12; i++)
        SEND("1 id=a%u likes=lives", i);
    msec_t cut = w->now;
    SEND("1 2 id=b");
    unlink_people(w, 2, 1);
    one_id id = erase(w, 2, false);
    struct restored *r = restore(w, cut);
    assert_non_null(receipt_of(r->w, id));
    assert_int_equal(who(r->w, 1), r->reports[0].rest);
    assert_true(has_text(r->w, "lives") && send_event(r->w, "1 id=a3").duplicate);
}

static void test_a_large_person_is_parted(void **state)
{
    struct world *w = *state;
    for (unsigned i = 2; i < 50; i++)
        SEND("1 %u id=a%u", i, i);
    msec_t cut = w->now;
    for (unsigned i = 2; i < 25; i++)
        unlink_people(w, 1, i);
    (void)erase(w, 1, false);
    struct world *back = restore(w, cut)->w;
    for (unsigned i = 1; i < 50; i++)
        assert_int_equal(who(back, i) != 0, i >= 2 && i < 25);
}

static void test_a_departure_before_the_cut_does_not_count(void **state)
{
    struct world *w = *state;
    struct identity pair[] = {id_of(w, 1), id_of(w, 2)};
    SEND("1 2 id=a");
    SEND("1 3 id=b");
    unlink_people(w, 1, 2);
    SEND("2 id=c likes=erased");
    link_by_hand(w, pair, MANDATE_OPERATOR);
    msec_t cut = w->now;
    unlink_people(w, 1, 3);
    (void)erase(w, 1, false);
    assert_false(has_text(restore(w, cut)->w, "erased"));
}

/* --- frees --- */

static void test_the_earlier_owner_of_an_identity_is_only_reported(void **state)
{
    struct world *w = *state;
    SEND("1 2 id=a likes=innocent");
    msec_t cut = w->now;
    free_identity(w, id_of(w, 2));
    SEND("2 id=b ago=1 likes=erased");
    one_id id = erase(w, 2, false);
    struct restored *r = restore(w, cut);
    assert_int_equal(r->n_reports, 2);
    assert_report(r, 1, ERASED_HELD, id, who(w, 1));
    assert_int_equal(who(r->w, 2), who(w, 1));
    assert_true(has_text(r->w, "innocent"));
    free_identity(r->w, id_of(w, 2));
    assert_int_equal(who(r->w, 2), 0);
    assert_sends(r->w, ERR_ERASED, "2 id=b ago=1 likes=erased");
}

static void test_a_freed_identity_is_barred_only_until_its_free(void **state)
{
    struct world *w = *state;
    SEND("1 2 id=a");
    msec_t cut = w->now;
    SEND("2 id=b likes=erased");
    msec_t before = w->now;
    free_identity(w, id_of(w, 2));
    msec_t after = w->now;
    SEND("2 id=next");
    free_identity(w, id_of(w, 2));
    (void)erase(w, 1, true);
    struct world *back = restore(w, cut)->w;
    assert_sends(back, ERR_ERASED, "2 id=b likes=erased");
    assert_int_equal(send_at(back, 2, before), ERR_ERASED);
    assert_int_equal(send_at(back, 2, after + 1), ERR_OK);
    assert_false(send_event(back, "2 id=next").duplicate);
}

/* Both owners of identity 2 turn out to be one person. */
static void test_an_identity_that_was_freed_twice_is_barred_until_the_later_free(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    msec_t cut = w->now;
    SEND("1 2 id=b");
    SEND("2 id=first");
    free_identity(w, id_of(w, 2));
    SEND("3 2 id=c");
    SEND("2 id=second");
    one_id loser = who(w, 3);
    msec_t before = w->now;
    free_identity(w, id_of(w, 2));
    SEND("1 3 id=d");
    (void)erase(w, 1, false);
    for (size_t is_dropped = 0; is_dropped <= 1; is_dropped++) {
        struct world *back = restore(w, cut)->w;
        assert_sends(back, ERR_ERASED, "2 id=first");
        assert_sends(back, ERR_ERASED, "2 id=second");
        assert_int_equal(send_at(back, 2, before), ERR_ERASED);
        assert_int_equal(send_at(back, 2, w->now), ERR_OK);
        (void)world_simple(w, COMMAND_DROP, loser, 0);
    }
}

static void test_data_under_a_former_identity_follows_it(void **state)
{
    struct world *w = *state;
    SEND("1 id=a likes=lives");
    SEND("mail=box id=b likes=erased");
    SEND("2 mail=box id=c");
    SEND("1 2 id=d");
    msec_t cut = w->now;
    free_identity(w, mail(w, "box"));
    unlink_people(w, 1, 2);
    (void)erase(w, 2, false);
    struct world *back = restore(w, cut)->w;
    assert_false(has_text(w, "erased") || has_text(back, "erased"));
    assert_true(has_text(back, "lives"));
}

static void test_a_displaced_number_without_data_is_not_barred(void **state)
{
    struct world *w = *state;
    for (unsigned i = 0; i < 3; i++)
        SEND("1 mail=box-%u id=a%u", i, i);
    msec_t cut = w->now;
    SEND("1 mail=box-3 id=b");
    (void)erase(w, 1, true);
    struct world *back = restore(w, cut)->w;
    assert_sends(back, ERR_OK, "mail=box-0 id=next ago=1");
    assert_sends(back, ERR_ERASED, "mail=box-1 id=next");
}

static void test_a_number_that_came_back_before_the_cut_is_the_person_s(void **state)
{
    struct world *w = *state;
    for (unsigned i = 0; i < 5; i++)
        SEND("1 mail=box-%u id=a%u", i % 4, i);
    assert_int_equal(holder_of(w, mail(w, "box-0")), who(w, 1));
    msec_t cut = w->now;
    (void)erase(w, 1, true);
    unsigned shard = shard_of_id(w, mail(w, "box-0"));
    struct world *back = restore_by(w, cut, w, shard)->w;
    assert_sends(back, ERR_ERASED, "mail=box-0 id=b");
}

static void test_a_forced_link_ends_forever(void **state)
{
    struct world *w = *state;
    struct identity pair[] = {id_of(w, 2), id_of(w, 1)};
    SEND("1 id=a");
    SEND("2 id=b");
    msec_t cut = w->now;
    (void)erase(w, 1, true);
    link_by_hand(w, pair, MANDATE_FORCE);
    free_identity(w, pair[1]);
    assert_sends(restore(w, cut)->w, ERR_OK, "1 id=next");
}

/* Two generations have erased two owners of one identity. */
static void test_a_barrier_never_loses_time_or_message_ids(void **state)
{
    struct world *w = *state;
    msec_t began = w->now;
    SEND("1 id=a");
    struct world *other = copy_at(w, w->now);
    other->now = w->now;
    (void)erase(other, 1, false);
    free_identity(w, id_of(w, 1));
    SEND("1 id=b");
    (void)erase(w, 1, true);
    struct erased *e = erased_new();
    collect(e, other, WORLD_SHARDS, began);
    struct world *back = restore_with(w, w->now, e)->w;
    struct identity id = id_of(w, 1);
    struct command c = world_event(back, 0, 1, &id, 1, 0);
    assert_int_equal(world_run(back, &c).status, REPLY_REFUSED);
    assert_int_equal(
        lineage_messages(back->machines[1], barrier_of(back, id).messages, &w->arena).len,
        2 * LINEAGE_MESSAGE_SIZE);
}

static void test_a_holder_keeps_the_message_ids_of_its_barrier(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    msec_t cut = w->now;
    free_identity(w, id_of(w, 1));
    SEND("1 4 id=b");
    (void)erase(w, 1, false);
    struct world *back = restore(w, cut)->w;
    struct lineage_barrier held = barrier_of(back, id_of(w, 1));
    assert_true(held.erased != 0 && held.messages == 0);
}

/* --- refusals --- */

static void test_a_cut_with_open_merges_is_refused(void **state)
{
    struct world *w = *state;
    struct error err;
    SEND("1 id=a");
    assert_int_equal(world_simple(w, COMMAND_ERASE, who(w, 1), 0).status, REPLY_ERASING);
    struct erased *e = erased_new();
    struct offline *o = offline_of(w);
    assert_int_equal(erased_apply(e, o, NULL, NULL, &err), ERR_CONFLICT);
    offline_return(o);
    erased_free(e);
}

static struct reply run_packed(struct world *w, enum command_type type, one_id id,
                               const ProtobufCMessage *content)
{
    struct buf packed = {0};
    generated_pack(content, &packed);
    struct command c = {.type = type, .profile = id, .content = buf_bytes(&packed)};
    struct reply r = world_run_at(w, shard_of_profile(w, id), &c);
    buf_free(&packed);
    return r;
}

static void test_older_rules_refuse_the_commands(void **state)
{
    struct world *w = *state;
    one_id id = world_open(w, world_id(w, "phone", 0, 1));
    Oneid__V1__Receipt receipt = {GENERATED(receipt), .at = 1};
    Oneid__V1__Reerasure reerasure = {GENERATED(reerasure), .receipt = &receipt};
    Oneid__V1__Barring barring = {GENERATED(barring), .person = id};
    assert_true(machine_rules(w->machines[0]) < RULES_BACKUP);
    assert_int_equal(run_packed(w, COMMAND_REERASE, id, &reerasure.base).error, ERR_CONFLICT);
    assert_int_equal(run_packed(w, COMMAND_BAR, id, &barring.base).error, ERR_CONFLICT);
}

static void test_malformed_commands_are_refused(void **state)
{
    struct world *w = *state;
    SEND("1 id=a");
    one_id id = who(w, 1);
    Oneid__V1__Reerasure reerasure = {GENERATED(reerasure), .spares_one_id = true};
    Oneid__V1__Barring barring = {GENERATED(barring), .person = id, .messages = id,
                                  .entries = binary_of_bytes(bytes_of_str("short"))};
    assert_int_equal(run_packed(w, COMMAND_REERASE, id, &reerasure.base).error, ERR_MALFORMED);
    assert_int_equal(run_packed(w, COMMAND_BAR, id, &barring.base).error, ERR_MALFORMED);
    assert_int_equal(who(w, 1), id);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_person_goes_with_all_that_merged_into_it_later),
        TEST(test_the_barriers_end_at_the_time_of_the_first_erase),
        TEST(test_a_barrier_with_the_whole_key_is_preferred),
        TEST(test_a_person_from_after_the_cut_is_barred),
        TEST(test_an_erase_that_the_cut_has_changes_nothing),
        TEST(test_refused_rows_lose_identities_that_the_person_got_later),
        TEST(test_an_unlinked_part_is_erased_by_itself),
        TEST(test_the_rest_of_an_erased_one_id_gets_a_new_one),
        TEST(test_a_one_id_is_erased_even_if_all_its_data_lives_on),
        TEST(test_a_large_person_is_parted),
        TEST(test_a_departure_before_the_cut_does_not_count),
        TEST(test_the_earlier_owner_of_an_identity_is_only_reported),
        TEST(test_a_freed_identity_is_barred_only_until_its_free),
        TEST(test_an_identity_that_was_freed_twice_is_barred_until_the_later_free),
        TEST(test_data_under_a_former_identity_follows_it),
        TEST(test_a_displaced_number_without_data_is_not_barred),
        TEST(test_a_number_that_came_back_before_the_cut_is_the_person_s),
        TEST(test_a_forced_link_ends_forever),
        TEST(test_a_barrier_never_loses_time_or_message_ids),
        TEST(test_a_holder_keeps_the_message_ids_of_its_barrier),
        TEST(test_a_cut_with_open_merges_is_refused),
        TEST(test_malformed_commands_are_refused),
        cmocka_unit_test_setup_teardown(test_older_rules_refuse_the_commands, world_setup,
                                        world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
