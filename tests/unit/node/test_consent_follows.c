/* A no by One-ID stays with all sides of a person who parts. */
#include "consent_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_both_sides_of_an_undo_keep_it(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    TELL("m1 yes:ads");
    TELL("a2 p2 yes:ads");
    TELL("m1 a2 p3 import:%u", import);
    TELL("a2 +waits");
    TELL("a2 +in_the_inbox");
    TELL("of:p2 no:ads.sms#call yes:study +called");
    world_check(w);
    const Oneid__V1__Consents *all = consents_of(w, "p2");
    assert_int_equal(all->n_statements, 4);
    assert_true(bytes_equal(bytes_of_binary(all->statements[0]->ns), bytes_of_str("member")));
    import_undo(w, import);
    assert_string_equal(states(w, "m1"), "nyny");
    assert_string_equal(states(w, "p2"), "nyn-");
    assert_int_equal(consents_of(w, "p2")->n_statements, 2);
    assert_true(has_tag(w, "p2", "in_the_inbox") && !has_tag(w, "p2", "called"));
    assert_int_equal(owner(w, "p3"), 0);
}

static void test_both_sides_of_an_unlink_keep_it(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 30; i++) /* the last are in the overflow table */
        TELL("m1 a%d", i);
    TELL("a29 yes:ads");
    TELL("of:m1 no:ads");
    assert_int_equal(preview_unlink(w, "m1", "a29")->n_lost_withdrawals, 0);
    assert_int_equal(change_person(w, COMMAND_UNLINK, "m1 a29").code, ERR_OK);
    assert_string_equal(states(w, "a29"), "nnn-");
    assert_string_equal(states(w, "m1"), "nnn-");
    world_check(w);
}

static void test_the_copies_go_with_their_import(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    TELL("m1 p1 yes:ads");
    TELL("of:m1 no:ads import:%u", import);
    world_check(w);
    import_undo(w, import);
    assert_string_equal(states(w, "p1"), "yyy-");
}

static void test_a_duplicate_spreads_nothing(void **state)
{
    struct world *w = *state;
    TELL("m1 p1 yes:ads id=same");
    assert_true(tell(w, "of:m1 no:ads id=same").duplicate);
    assert_int_equal(consents_of(w, "p1")->n_statements, 1);
    world_check(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CONSENT_TEST(test_both_sides_of_an_undo_keep_it),
        CONSENT_TEST(test_both_sides_of_an_unlink_keep_it),
        CONSENT_TEST(test_the_copies_go_with_their_import),
        CONSENT_TEST(test_a_duplicate_spreads_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
