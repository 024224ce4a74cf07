/* Consent and the words of lists, from the router to the shards. */
#include "consent_rig.h"

#include <cluster/rules.h>
#include <prepare/prepare.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define assert_states(word, letters) assert_string_equal(states(w, word), letters)

static bool is(ProtobufCBinaryData value, const char *text)
{
    return bytes_equal(bytes_of_binary(value), bytes_of_str(text));
}

static void test_only_a_later_dated_yes_lifts_a_no(void **state)
{
    struct world *w = *state;
    TELL("a1 yes:study");
    assert_states("a1", "---y");
    TELL("a1 no:study@2026-11-05T10:00:00");
    TELL("a1 yes:study");
    TELL("a1 yes:study@2026-11-05T10:00:00");
    TELL("a2 yes:study@2026-11-04T10:00:00");
    TELL("a2 a1");
    assert_states("a2", "---n");
    TELL("a2 yes:study@2026-11-05T10:00:01");
    assert_states("a1", "---y");
    TELL("a1 no:study ago=30");
    assert_states("a1", "---n");
    world_check(w);
}

static void test_a_purpose_covers_its_channels(void **state)
{
    struct world *w = *state;
    TELL("a1 yes:ads.mail@2026-11-01");
    assert_states("a1", "-y--");
    TELL("a1 no:ads@2026-11-02");
    assert_states("a1", "nnn-");
    TELL("a1 yes:ads.sms@2026-11-03");
    assert_states("a1", "nny-");
    TELL("a1 yes:ads@2026-11-04");
    assert_states("a1", "yyy-");
    TELL("of:a1 no:ads.sms");
    assert_states("a1", "nyn-");
    world_check(w);
}

static void test_a_no_on_a_bare_day_covers_that_day(void **state)
{
    struct world *w = *state;
    TELL("a1 yes:study@2026-11-05T23:59:00 no:study@2026-11-05");
    assert_states("a1", "---n");
    TELL("a1 yes:study@2026-11-06");
    assert_states("a1", "---y");
    world_check(w);
}

static void test_a_no_follows_the_yes_of_a_fast_router(void **state)
{
    struct world *w = *state;
    TELL("a1 fast yes:ads.sms@%lld", (long long)w->now + 60000);
    assert_states("a1", "--y-");
    TELL("a1 no:ads");
    assert_states("a1", "nnn-");
    world_check(w);
}

static void test_a_wrong_clock_loses_no_withdrawal(void **state)
{
    struct world *w = *state;
    long long ahead = w->now + 60000, far = w->now + 30 * INT64_C(3600000);
    TELL("a1 yes:study@%lld", ahead);
    assert_states("a1", "---y");
    TELL("a1 no:study");
    assert_states("a1", "---n");
    TELL("a1 yes:study@%lld yes:study@%lld", ahead + 3600000, far);
    assert_int_equal(records_ignored, 2);
    pass_days(w, 2);
    TELL("a1 yes:study@%lld", far);
    TELL("a1 yes:study@%lld", ahead);
    TELL("a1 yes:ads@soon");
    assert_int_equal(records_ignored, 1);
    assert_states("a1", "---n");
    TELL("a2 yes:ads@2026-11-05 no:ads.sms@2062-01-01 no:ads.mail@soon");
    assert_int_equal(records_ignored, 2);
    assert_states("a2", "nnn-");
    TELL("a2 yes:ads@%lld", (long long)w->now + 1);
    assert_states("a2", "yyy-");
    world_check(w);
}

static void test_a_router_whose_time_lags_loses_no_withdrawal(void **state)
{
    struct world *w = *state;
    TELL("a1 yes:study@%lld", (long long)w->now);
    w->now -= 120000;
    TELL("a1 no:study");
    assert_states("a1", "---n");
}

static void test_a_public_source_only_withdraws(void **state)
{
    struct world *w = *state;
    TELL("a1 yes:study@2026-11-05");
    TELL("a1 public yes:ads no:study@2026-11-01");
    assert_int_equal(records_ignored, 1);
    assert_states("a1", "---n");
    world_check(w);
}

static void test_a_refused_event_still_withdraws(void **state)
{
    struct world *w = *state;
    assert_int_equal(tell(w, "a1 id=x no:ads.fax no:study yes:ads").code, ERR_UNKNOWN_NAME);
    assert_states("a1", "---n");
    assert_false(tell(w, "a1 id=x no:study yes:ads").duplicate);
    assert_states("a1", "yyyn");
    assert_int_equal(tell(w, "a1 ago=-400 no:ads.sms").code, ERR_INVALID);
    assert_int_equal(tell(w, "of:a1 no:ads.mail@soon").code, ERR_INVALID);
    assert_states("a1", "nnnn");
    TELL("a1 sdk no:ads.fax");
    assert_int_equal(records_ignored, 1);
    world_check(w);
}

static void test_a_refused_spend_still_withdraws(void **state)
{
    struct world *w = *state;
    TELL("a1 points=10 yes:study");
    TELL("a2 points=5");
    struct saga_answer a = tell(w, "a1 id=x spend=20 no:study yes:ads");
    assert_int_equal(a.code, ERR_SHORT);
    assert_int_equal(a.balance, 10);
    assert_states("a1", "---n");
    TELL("a1 points=10 yes:study@%lld", (long long)w->now + 1);
    assert_int_equal(tell(w, "a1 id=x spend=20 no:study yes:ads").code, ERR_SHORT);
    assert_states("a1", "---y");
    assert_int_equal(tell(w, "of:a1 spend=99 no:ads").code, ERR_SHORT);
    assert_states("a1", "nnny");
    assert_int_equal(balance(w, 1), 20);
    assert_int_equal(tell(w, "a3 a2 spend=20 no:study").code, ERR_SHORT);
    assert_states("a2", "---n");
    assert_int_equal(tell(w, "a4 spend=20 no:study").code, ERR_SHORT);
    assert_states("a4", "---n");
    world_check(w);
}

static void test_an_order_with_another_statement_is_no_copy(void **state)
{
    struct world *w = *state;
    TELL("a1 yes:study | order_no=A amount=5");
    assert_false(tell(w, "a1 no:study | order_no=A amount=5").duplicate);
    assert_true(tell(w, "a1 no:study | order_no=A amount=5").duplicate);
    assert_states("a1", "---n");
    assert_int_equal(world_view(w, 0, named(w, "a1"))->events[0].count, 1);
    world_check(w);
}

static void test_a_daily_list_makes_one_statement(void **state)
{
    struct world *w = *state;
    msec_t first = w->now + 1;
    for (int day = 0; day < 5; day++, pass_days(w, 1))
        TELL("a1 listed from:till no:ads#list import:%u", import_begin(w, 2));
    const Oneid__V1__Consents *all = consents_of(w, "a1");
    assert_int_equal(all->n_statements, 1);
    assert_int_equal(all->statements[0]->received, first);
    assert_true(all->statements[0]->last_received > first + INT64_C(3) * MSEC_PER_DAY);
    assert_true(is(all->statements[0]->source, "till") && is(all->statements[0]->proof, "list"));
    TELL("a1 yes:ads.sms@%lld", (long long)w->now);
    TELL("a1 listed from:till no:ads#list");
    pass_days(w, 130);
    all = consents_of(w, "a1");
    assert_int_equal(all->n_statements, 3);
    assert_true(all->statements[1]->is_given);
    world_check(w);
}

static void test_a_no_needs_no_room(void **state)
{
    struct world *w = *state;
    int n = 0;
    while (n < 1000 && tell(w, "a1 yes:ads#%0256d", n).n_refused == 0)
        n++;
    assert_in_range(n, 100, 128);
    assert_int_equal(tell(w, "a1 yes:study").n_refused, 0);
    for (int i = 0; i < 70; i++) {
        TELL("a1 no:study#%0300d", i);
        assert_int_equal(records_ignored, 1);
        TELL("a1 yes:study@%lld#%0256d", (long long)w->now + 1, i);
    }
    assert_states("a1", "yyyn");
    assert_int_equal(tell(w, "a1 no:ads").n_refused, 1);
    assert_states("a1", "nnnn");
    assert_in_range(consents_of(w, "a1")->n_statements, 200, 256);
    world_check(w);
}

static void test_a_no_stays_when_its_phone_goes(void **state)
{
    struct world *w = *state;
    TELL("p1 no:study");
    TELL("p2 no:ads.sms");
    TELL("m1 p1 yes:study yes:ads");
    TELL("m1 p2");
    TELL("m1 p3");
    assert_int_equal(owner(w, "p1"), 0);
    assert_int_equal(change_person(w, COMMAND_FREE, "p2").code, ERR_OK);
    assert_states("m1", "nynn");
    const Oneid__V1__ConsentStatement *oldest = consents_of(w, "m1")->statements[3];
    assert_true(is(oldest->ns, "phone") && is(oldest->value, ""));
    world_check(w);
}

static void test_a_preview_shows_the_no_that_is_left_behind(void **state)
{
    struct world *w = *state;
    TELL("p1 yes:ads.sms");
    TELL("m1 p1 no:ads.sms");
    const Oneid__V1__Graph *g = preview_unlink(w, "m1", "p1");
    assert_int_equal(g->n_lost_withdrawals, 1);
    const Oneid__V1__GraphWithdrawal *lost = g->lost_withdrawals[0];
    assert_true(is(lost->name, "ads.sms") && lost->leaves && lost->is_given);
    TELL("p1 no:ads.sms");
    assert_int_equal(preview_unlink(w, "m1", "p1")->n_lost_withdrawals, 0);
    world_check(w);
}

static void test_an_undo_takes_only_its_own_statements(void **state)
{
    struct world *w = *state;
    uint32_t first = import_begin(w, 7), second = import_begin(w, 7);
    TELL("a1 yes:ads yes:study");
    TELL("a1 listed +news no:study no:ads import:%u", first);
    TELL("a1 listed no:study import:%u", second);
    import_undo(w, first);
    assert_states("a1", "yyyn");
    assert_false(has_tag(w, "a1", "news"));
    assert_int_equal(consents_of(w, "a1")->n_statements, 3);
    world_check(w);
}

static void test_a_copy_that_an_undo_refuses_still_withdraws(void **state)
{
    struct world *w = *state;
    TELL("a1 yes:study ago=300 | order_no=A amount=9");
    pass_days(w, 20); /* it retires */
    uint32_t import = import_begin(w, 7);
    TELL("a2 no:study yes:ads import:%u | order_no=A amount=5", import);
    assert_int_equal(import_preview(w, import).lost_withdrawals, 1);
    assert_true(tell(w, "a2 no:study yes:ads | order_no=A amount=5").duplicate);
    TELL("a1 a2");
    assert_int_equal(import_preview(w, import).lost_withdrawals, 0);
    import_undo(w, import);
    assert_states("a1", "---n");
}

static void test_a_withdrawal_brings_no_erased_identity_back(void **state)
{
    struct world *w = *state;
    TELL("a1 | order_no=A amount=5");
    TELL("m1 yes:study");
    assert_int_equal(change_person(w, COMMAND_ERASE, "a1").code, ERR_OK);
    pass_days(w, 1);
    for (int i = 0; i < 2; i++) /* a copy is refused before it meets the barrier */
        assert_int_equal(tell(w, "m1 a1 id=x no:study points=-9 | order_no=A amount=5").code,
                         ERR_SHORT);
    assert_states("m1", "---n");
    assert_int_equal(owner(w, "a1"), 0);
}

static void test_a_list_brings_no_erased_person_back(void **state)
{
    struct world *w = *state;
    TELL("a1 p1 yes:study");
    TELL("a2 p2");
    assert_int_equal(change_person(w, COMMAND_ERASE, "a1").code, ERR_OK);
    assert_int_equal(change_person(w, COMMAND_FREE, "p2").code, ERR_OK);
    pass_days(w, 3);
    assert_int_equal(tell(w, "a1 listed no:study").code, ERR_ERASED);
    assert_int_equal(tell(w, "m1 p1 listed +news").code, ERR_ERASED);
    assert_int_equal(owner(w, "m1") | owner(w, "a1") | owner(w, "p1"), 0);
    TELL("p2 listed +news");
    TELL("a1 city=Wuxi");
    TELL("a1 listed +news");
    assert_int_equal(consents_of(w, "a1")->n_statements, 0);
    world_check(w);
}

static void test_a_list_takes_back_only_its_own_no(void **state)
{
    struct world *w = *state;
    static const struct {
        const char *says;
        bool is_on;
    } STEPS[] = {{"listed from:till +news", true},  {"listed from:till -news", false},
                 {"listed from:till +news", true},  {"listed from:shop -news", false},
                 {"listed from:till +news", false}, {"+news", true},
                 {"listed from:till -news", false}, {"listed from:till +news", true},
                 {"from:till -news", false},        {"listed from:till +news", false}};
    TELL("a1 listed +new +newsy");
    for (size_t i = 0; i < sizeof STEPS / sizeof *STEPS; i++) {
        TELL("a1 %s", STEPS[i].says);
        assert_int_equal(has_tag(w, "a1", "news"), STEPS[i].is_on);
        assert_int_equal(count(w, "tag(news)"), STEPS[i].is_on);
        assert_int_equal(world_view(w, 0, named(w, "a1"))->n_tags, 2 + STEPS[i].is_on);
    }
    world_check(w);
}

static void test_tags_of_lists_share_the_limit(void **state)
{
    struct world *w = *state;
    w->schema->tags_max = 2;
    TELL("a1 +one");
    assert_int_equal(tell(w, "a1 listed +one +two +zero").code, ERR_OVER_LIMIT);
    TELL("a1 listed +one +two");
    assert_int_equal(tell(w, "a1 +two +zero").code, ERR_OVER_LIMIT);
    assert_int_equal(tell(w, "a1 listed -one +zero").n_refused, 0);
    assert_true(has_tag(w, "a1", "zero"));
    world_check(w);
}

static void test_a_forgotten_removal_takes_the_yes_of_lists_along(void **state)
{
    struct world *w = *state;
    TELL("a1 listed +news");
    TELL("a1 -news");
    for (int i = 0; i < 401; i++)
        TELL("a1 listed -a%d -b%d -c%d -d%d -e%d", i, i, i, i, i);
    assert_false(has_tag(w, "a1", "news"));
    TELL("a1 listed +news");
    assert_true(has_tag(w, "a1", "news"));
    world_check(w);
}

static void test_words_of_many_sources_are_bounded(void **state)
{
    struct world *w = *state;
    w->schema->tags_max = 5;
    for (int i = 0; i < 801; i++)
        assert_int_equal(tell(w, "a1 listed from:s%d +a +b +c +d +e", i).n_refused, 0);
    assert_int_equal(tell(w, "a1 listed from:last +a -b").n_refused, 1);
    assert_false(has_tag(w, "a1", "b"));
    world_check(w);
}

static void test_a_line_that_has_lost_its_consent_is_refused(void **state)
{
    struct world *w = *state;
    char text[] = "1 id=x";
    struct bytes note = bytes_of_str("unknown key 'consent'");
    struct event_message e = read_event(w, text);
    struct schema schema = *w->schema;
    struct prepare_rules rules = {.schema = &schema, .now_ms = w->now};
    struct saga_ingest in;
    struct error err;
    e.ignored = &note;
    e.n_ignored = 1;
    assert_int_equal(prepare_event(&e, &rules, &w->arena, &in, &records_ignored, &err),
                     ERR_INVALID);
    schema.n_consents = 0;
    assert_int_equal(prepare_event(&e, &rules, &w->arena, &in, &records_ignored, &err), ERR_OK);
}

static void test_a_withdrawal_with_a_bad_time_displaces_no_number(void **state)
{
    struct world *w = *state;
    TELL("m1 p1 p2 from:web");
    assert_int_equal(tell(w, "m1 p3 ago=-400 from:till no:study").code, ERR_INVALID);
    assert_states("p1", "---n");
    assert_states("p2", "---n");
    assert_int_equal(world_view(w, 0, named(w, "m1"))->n_channels, 1); /* only web */
}

static int setup_before_lists(void **state)
{
    return records_setup_with(state, RULES_PROGRAMME - 1);
}

static void test_a_shard_waits_for_the_rules_of_lists(void **state)
{
    assert_int_equal(tell(*state, "a1 listed +news").code, ERR_BUSY);
    assert_int_equal(tell(*state, "a1 +news").code, ERR_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CONSENT_TEST(test_only_a_later_dated_yes_lifts_a_no),
        CONSENT_TEST(test_a_purpose_covers_its_channels),
        CONSENT_TEST(test_a_no_on_a_bare_day_covers_that_day),
        CONSENT_TEST(test_a_wrong_clock_loses_no_withdrawal),
        CONSENT_TEST(test_a_router_whose_time_lags_loses_no_withdrawal),
        CONSENT_TEST(test_a_public_source_only_withdraws),
        CONSENT_TEST(test_a_no_follows_the_yes_of_a_fast_router),
        CONSENT_TEST(test_a_refused_event_still_withdraws),
        CONSENT_TEST(test_a_refused_spend_still_withdraws),
        CONSENT_TEST(test_an_order_with_another_statement_is_no_copy),
        CONSENT_TEST(test_a_daily_list_makes_one_statement),
        CONSENT_TEST(test_a_no_needs_no_room),
        CONSENT_TEST(test_a_no_stays_when_its_phone_goes),
        CONSENT_TEST(test_a_preview_shows_the_no_that_is_left_behind),
        CONSENT_TEST(test_an_undo_takes_only_its_own_statements),
        CONSENT_TEST(test_a_copy_that_an_undo_refuses_still_withdraws),
        CONSENT_TEST(test_a_withdrawal_brings_no_erased_identity_back),
        CONSENT_TEST(test_a_list_brings_no_erased_person_back),
        CONSENT_TEST(test_a_list_takes_back_only_its_own_no),
        CONSENT_TEST(test_tags_of_lists_share_the_limit),
        CONSENT_TEST(test_a_forgotten_removal_takes_the_yes_of_lists_along),
        CONSENT_TEST(test_words_of_many_sources_are_bounded),
        CONSENT_TEST(test_a_withdrawal_with_a_bad_time_displaces_no_number),
        cmocka_unit_test_setup_teardown(test_a_shard_waits_for_the_rules_of_lists,
                                        setup_before_lists, world_teardown),
        CONSENT_TEST(test_a_line_that_has_lost_its_consent_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
