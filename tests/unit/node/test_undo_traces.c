/* The rows and enrolments that a shard keeps only for an undo. */
#include "imports_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* p1 and p2 came in one message, and both are displaced. */
static void displace_pair(struct world *w, uint32_t import)
{
    IMPORT(import, "m1 p1");
    IMPORT(import, "p1 p2");
    FIRM("m1 p3");
    FIRM("m1 p4");
    import_settle(w);
    assert_string_equal(identities(w, "m1"), "m1 p3 p4");
    assert_true(is_stored(w, "p2"));
}

static void test_an_erase_reaches_the_rows_after_merges(void **state)
{
    struct world *w = *state;
    FIRM("a2");
    FIRM("a3");
    displace_pair(w, import_begin(w, 7));
    FIRM("m1 a3");
    FIRM("m1 a2");
    assert_int_equal(change_person(w, COMMAND_ERASE, "m1").code, ERR_OK);
    assert_false(is_stored(w, "p1") || is_stored(w, "p2"));
    world_check(w);
}

static void test_an_erase_reaches_a_row_whose_ends_have_no_data(void **state)
{
    struct world *w = *state;
    struct saga_start bare = import_start(w, import_begin(w, 7), "p1 p2");
    bare.in.ingest.source = bytes_of(NULL, 0); /* a channel would be data */
    assert_int_equal(run_saga(w, &bare).code, ERR_OK);
    FIRM("m1 p2");
    FIRM("m1 p3");
    FIRM("m1 p4");
    import_settle(w);
    assert_true(is_stored(w, "p1") && owner(w, "p1") == 0);
    assert_int_equal(change_person(w, COMMAND_ERASE, "m1").code, ERR_OK);
    assert_false(is_stored(w, "p1") || is_stored(w, "p2"));
    world_check(w);
}

static void wait_days(struct world *w, int days)
{
    pass_days(w, days);
    import_sync(w);
    world_reopen(w);
    import_settle(w);
    world_check(w);
}

static void test_rows_go_once_all_earlier_imports_have_closed(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 1);
    w->now++;
    (void)import_begin(w, 3);
    displace_pair(w, import);
    for (int i = 0; i < 600; i++) /* more pairs than one step looks at */
        FIRM("m1 m%d", 100 + i);
    wait_days(w, 2);
    assert_true(is_stored(w, "p2"));
    (void)import_begin(w, 7);
    wait_days(w, 2);
    assert_false(is_stored(w, "p1") || is_stored(w, "p2"));
    assert_true(is_stored(w, "m100")); /* listings show that refusal */
}

static void test_rows_stay_until_an_undo_is_over(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 1);
    FIRM("m1 p1");
    IMPORT(import, "m1 p2 p3");
    assert_int_equal(import_decide_undo(w, import).status, REPLY_OK);
    (void)import_begin(w, 1);
    wait_days(w, 3);
    import_relink(w, import);
    assert_string_equal(identities(w, "m1"), "m1 p1");
}

static void enrol_known(struct world *w, const char *text)
{
    struct saga_start start = import_start(w, 0, text);
    start.in.ingest.is_enrolment = true;
    assert_true(run_saga(w, &start).duplicate);
    world_check(w);
}

static void test_the_first_enrolment_counts_once_all_imports_are_undone(void **state)
{
    struct world *w = *state;
    uint32_t first = import_begin(w, 7), second = import_begin(w, 7);
    FIRM("m1");
    IMPORT(first, "m1 p1");
    IMPORT(second, "p1");
    enrol_known(w, "p1 +early");
    enrol_known(w, "p1 +late");
    import_undo(w, first);
    assert_int_equal(world_view(w, 0, named(w, "p1"))->n_tags, 0);
    assert_int_equal(import_preview(w, second).copies, 1);
    import_undo(w, second);
    const struct profile_view *v = world_view(w, 0, named(w, "h1"));
    assert_true(v->n_tags == 1 && bytes_equal(v->tags[0], bytes_of_str("early")));
    assert_string_equal(identities(w, "p1"), "p1");
}

static void test_an_enrolment_of_a_known_hash_is_not_kept(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    FIRM("m1 h1");
    IMPORT(import, "p1");
    enrol_known(w, "p1 +enrolled");
    import_undo(w, import);
    assert_int_equal(owner(w, "p1"), 0);
    assert_int_equal(world_view(w, 0, named(w, "m1"))->n_tags, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IMPORTS_TEST(test_an_erase_reaches_the_rows_after_merges),
        IMPORTS_TEST(test_an_erase_reaches_a_row_whose_ends_have_no_data),
        IMPORTS_TEST(test_rows_go_once_all_earlier_imports_have_closed),
        IMPORTS_TEST(test_rows_stay_until_an_undo_is_over),
        IMPORTS_TEST(test_the_first_enrolment_counts_once_all_imports_are_undone),
        IMPORTS_TEST(test_an_enrolment_of_a_known_hash_is_not_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
