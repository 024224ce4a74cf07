/* Who is who after an undo: identities, links, limits, and the operators' decisions. */
#include "imports_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define assert_person(word, all) assert_string_equal(identities(w, word), all)

static int64_t growth(struct world *w, const char *word)
{
    return view_counter(world_view(w, 0, named(w, word)), "growth");
}

/* 0: nobody. */
static one_id follow(struct world *w, one_id old)
{
    struct saga_start start = {.kind = SAGA_READ, .deadline_ms = 1000, .in.read.profile = old};
    struct saga_answer a = run_saga(w, &start);
    assert_true(a.code == ERR_OK || a.code == ERR_NOT_FOUND);
    return a.code == ERR_OK ? a.profile : 0;
}

static size_t count_refused(struct world *w)
{
    size_t n = 0;
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        n += world_run_at(w, i, &(struct command){.type = COMMAND_REFUSED, .limit = 99}).n_refusals;
    return n;
}

static void test_a_person_of_the_import_alone_goes_and_may_come_again(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 a2 p1 d1 id=m growth=5");
    one_id id = owner(w, "a1");
    Oneid__V1__UndoFigures f = import_preview(w, import);
    assert_true(f.people == 1 && f.people_gone == 1 && f.identities == 5);
    assert_int_equal(preview_amount(&f, "growth", ""), 5);
    import_undo(w, import);
    assert_true(count_people(w) == 0 && follow(w, id) == 0 && owner(w, "h1") == 0);
    assert_false(is_stored(w, "a1") || is_stored(w, "a2") || is_stored(w, "p1"));
    assert_int_equal(world_simple(w, COMMAND_ERASE, id, 1).status, REPLY_STALE);
    assert_false(import_event(w, import_begin(w, 7), "a1 a2 p1 d1 id=m growth=5").duplicate);
    assert_person("h1", "a1 a2 d1 p1");
    assert_int_equal(growth(w, "a1"), 5);
    world_check(w);
}

static void test_old_one_ids_follow_their_people(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    FIRM("a1 growth=1");
    FIRM("a2 growth=2");
    one_id first = owner(w, "a1"), second = owner(w, "a2");
    IMPORT(import, "m2 a2"); /* stronger, but not firm */
    IMPORT(import, "a1 a2 growth=50");
    Oneid__V1__UndoFigures f = import_preview(w, import);
    assert_true(f.people == 1 && f.people_parted == 1 && f.identities == 1 && f.links == 2);
    import_undo(w, import);
    assert_true(owner(w, "a1") == first && follow(w, first) == first);
    assert_true(owner(w, "a2") != first && follow(w, second) == owner(w, "a2"));
    assert_true(growth(w, "a1") == 1 && growth(w, "a2") == 2);
    FIRM("a1 a2"); /* nothing bans it */
    assert_person("a1", "a1 a2");
}

static void test_any_other_message_backs_a_link_also_in_the_table(void **state)
{
    struct world *w = *state;
    uint32_t first = import_begin(w, 7), second = import_begin(w, 7);
    for (unsigned i = 2; i < 60; i++)
        IMPORT(first, "a1 a%u id=m%u", i, i);
    IMPORT(second, "a1 a58 id=m58");
    IMPORT(second, "a1 a57");
    FIRM("a1 a57 id=m57");
    FIRM("a56");
    world_check(w);
    import_undo(w, first);
    assert_person("a1", "a1 a57 a58");
    assert_person("a56", "a56");
    import_undo(w, second);
    assert_person("a1", "a1 a57");
    assert_int_equal(count_people(w), 2);
}

static void test_a_device_stays_with_its_first_firm_edge(void **state)
{
    struct world *w = *state;
    uint32_t wrong = import_begin(w, 7), other = import_begin(w, 7);
    IMPORT(wrong, "a1 a2 a3");
    IMPORT(other, "a1 d1");
    FIRM("a2 d1");
    FIRM("a3 d1");
    import_undo(w, wrong);
    assert_person("d1", "a2 d1");
    assert_int_equal(count_people(w), 3);
}

static void test_a_freed_device_holds_nobody_together(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 a2");
    FIRM("a1 d1");
    FIRM("a2 d1");
    FIRM("d1 growth=1");
    assert_int_equal(change_person(w, COMMAND_FREE, "d1").code, ERR_OK);
    import_undo(w, import);
    assert_person("a1", "a1");
    assert_person("a2", "a2");
    assert_true(growth(w, "a1") == 1 && growth(w, "a2") == 0);
}

static void test_an_undo_parts_nobody_whom_an_unlink_has_left_together(void **state)
{
    struct world *w = *state;
    FIRM("a1 a3");
    FIRM("a1 d1");
    FIRM("a2 a3");
    FIRM("a2 d1");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "a1 a3").code, ERR_OK);
    assert_person("a1", "a1 a2 d1");
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 a9");
    import_undo(w, import);
    assert_person("a1", "a1 a2 d1");
}

static void test_a_skip_that_the_person_holds_stays_linked(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 d1");
    struct saga_start start = import_start(w, 0, "a1 growth=1");
    struct skip skip = {named(w, "d1"), REFUSAL_NON_BRIDGING}; /* as before a concurrent merge */
    start.in.ingest.skips = &skip;
    start.in.ingest.n_skips = 1;
    struct saga_answer a = run_saga(w, &start);
    assert_true(a.code == ERR_OK && a.n_refused == 0);
    import_undo(w, import);
    assert_person("a1", "a1 d1");
}

static void test_a_hash_stays_with_its_value_or_for_its_own_messages(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    FIRM("h1 growth=1");
    IMPORT(import, "a1 p1");
    IMPORT(import, "a2 p2");
    IMPORT(import, "a3 p3");
    FIRM("p2 growth=2");
    FIRM("a3 h3");
    import_undo(w, import);
    assert_true(owner(w, "p1") == 0 && growth(w, "h1") == 1);
    assert_true(owner(w, "h2") == owner(w, "p2") && owner(w, "a2") == 0);
    assert_true(owner(w, "h3") == owner(w, "a3") && owner(w, "p3") == 0);
}

static void test_a_hash_that_stays_for_its_value_does_not_turn_firm(void **state)
{
    struct world *w = *state;
    uint32_t imports[] = {import_begin(w, 7), import_begin(w, 7), import_begin(w, 7)};
    IMPORT(imports[0], "h1");
    IMPORT(imports[1], "p1");
    import_undo(w, imports[0]);
    IMPORT(imports[2], "h1");
    import_undo(w, imports[1]);
    import_undo(w, imports[2]);
    assert_int_equal(count_people(w), 0);
}

static void test_links_that_the_import_has_hindered_are_made(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 m1");
    IMPORT(import, "a3 d1");
    FIRM("m2 a1 growth=1");
    FIRM("a2 d1 growth=1");
    assert_int_equal(import_preview(w, import).people, 2);
    import_undo(w, import);
    assert_person("a1", "a1 m2");
    assert_person("a2", "a2 d1");
    assert_int_equal(growth(w, "a1") + growth(w, "a2"), 2);
}

static void test_a_link_that_two_imports_were_refused_outlives_one_of_them(void **state)
{
    struct world *w = *state;
    uint32_t wrong = import_begin(w, 7), first = import_begin(w, 7), second = import_begin(w, 7);
    IMPORT(wrong, "a3 d1");
    IMPORT(first, "a1 d1");
    IMPORT(second, "a1 d1");
    assert_int_equal(count_refused(w), 1);
    import_undo(w, second);
    import_undo(w, wrong);
    assert_person("a1", "a1 d1");
    import_undo(w, first);
    assert_int_equal(count_people(w), 0);
}

static void test_a_copy_keeps_its_refused_link(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    for (unsigned i = 1; i <= WORLD_SHARDS; i++) {
        IMPORT(import, "a9 d%u", i);
        IMPORT(import, "a1 d%u id=m%u", i, i);
        assert_true(import_event(w, 0, "a1 d%u id=m%u", i, i).duplicate);
    }
    assert_int_equal(count_refused(w), WORLD_SHARDS);
    import_undo(w, import);
    assert_person("a1", "a1 d1 d2 d3");
}

static void test_refused_rows_go_with_their_import(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "m1 a1");
    IMPORT(import, "m2 a1");
    assert_int_equal(count_refused(w), 1);
    import_undo(w, import);
    assert_int_equal(count_refused(w), 0);
    assert_false(is_stored(w, "m1") || is_stored(w, "m2") || is_stored(w, "a1"));
}

static void test_displaced_phones_return_unless_somebody_has_them(void **state)
{
    struct world *w = *state;
    FIRM("a1 p1");
    FIRM("p1 growth=7");
    FIRM("a1 p2");
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 p3");
    IMPORT(import, "a1 p4");
    assert_person("a1", "a1 p3 p4");
    assert_int_equal(count_refused(w), 0);
    FIRM("a2 p2");
    assert_int_equal(import_preview(w, import).with_refused_links, 1);
    import_undo(w, import);
    assert_person("a1", "a1 p1");
    assert_person("a2", "a2 p2");
    assert_true(owner(w, "h1") == owner(w, "a1") && growth(w, "a1") == 7);
}

static void test_the_newest_of_the_displaced_gets_the_free_place(void **state)
{
    struct world *w = *state;
    FIRM("a1 p1");
    FIRM("a1 p2");
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 p3");
    FIRM("a1 p4");
    import_undo(w, import);
    assert_person("a1", "a1 p2 p4");
}

/* As when a column that is the same in all rows is taken for the account. */
static void test_people_of_one_phone_get_it_back_after_a_wrong_merge(void **state)
{
    struct world *w = *state;
    char word[8];
    for (unsigned i = 1; i <= 9; i++)
        FIRM("%c%u growth=%u", i == 5 ? 'h' : 'p', i, i);
    uint32_t import = import_begin(w, 7);
    for (unsigned i = 1; i <= 9; i++)
        IMPORT(import, "a1 p%u growth=100", i);
    assert_person("a1", "a1 p8 p9");
    FIRM("p3 growth=30");
    import_undo(w, import);
    assert_int_equal(count_people(w), 9);
    assert_int_equal(owner(w, "p5"), 0);
    for (unsigned i = 1; i <= 9; i++) {
        (void)snprintf(word, sizeof word, "h%u", i);
        assert_int_equal(growth(w, word), i == 3 ? 33 : i);
    }
}

static void test_unlinks_and_frees_stay_and_their_sides_are_undone(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    FIRM("a1 a2 growth=1");
    FIRM("a1 p1");
    FIRM("p1 growth=2");
    IMPORT(import, "a2 growth=10");
    IMPORT(import, "p1 growth=100");
    assert_int_equal(change_person(w, COMMAND_UNLINK, "a1 a2").code, ERR_OK);
    assert_int_equal(change_person(w, COMMAND_FREE, "p1").code, ERR_OK);
    assert_int_equal(import_preview(w, import).with_operators, 2);
    import_undo(w, import);
    assert_int_equal(growth(w, "a1") + growth(w, "a2"), 3);
    assert_int_equal(import_event(w, 0, "a1 a2 p1").n_refused, 2);
}

static void test_an_erased_person_does_not_return(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7), other = import_begin(w, 7);
    FIRM("a1 p1");
    for (uint32_t *by = (uint32_t[]){import, other, 0}, i = 0; i < 3; i++)
        IMPORT(by[i], "a1 a2 m1 id=m growth=1 event=browse | price=1");
    IMPORT(import, "a1 p2");
    IMPORT(import, "a1 p3");
    FIRM("a1 m2");
    assert_int_equal(change_person(w, COMMAND_ERASE, "a1").code, ERR_OK);
    assert_int_equal(import_preview(w, import).people, 0);
    import_undo(w, import);
    assert_int_equal(count_rows(w, 'F'), count_people(w));
    assert_false(is_stored(w, "a1") || is_stored(w, "a2") || is_stored(w, "p1"));
    assert_int_equal(import_event(w, 0, "a2 id=m growth=1").code, ERR_ERASED);
}

static void test_a_relink_does_not_bring_an_erased_identity_back(void **state)
{
    struct world *w = *state;
    FIRM("m2 id=old growth=1");
    assert_int_equal(change_person(w, COMMAND_ERASE, "m2").code, ERR_OK);
    pass_days(w, 1);
    uint32_t import = import_begin(w, 7);
    FIRM("a1");
    IMPORT(import, "a1 m1");
    struct saga_start replay = import_start(w, 0, "a1 m2 id=old growth=1");
    replay.in.ingest.ids = (struct identity[]){named(w, "a1"), named(w, "m2")};
    assert_int_equal(run_saga(w, &replay).code, ERR_OK); /* the limit refuses m2, not its barrier */
    assert_int_equal(count_refused(w), 1);
    import_undo(w, import);
    assert_person("a1", "a1");
    assert_int_equal(owner(w, "m2"), 0);
}

static void test_an_undo_keeps_the_barrier_of_an_earlier_erase(void **state)
{
    struct world *w = *state;
    FIRM("a1 id=old growth=1");
    assert_int_equal(change_person(w, COMMAND_ERASE, "a1").code, ERR_OK);
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 growth=5");
    import_undo(w, import);
    assert_int_equal(import_event(w, 0, "a1 id=old growth=1").code, ERR_ERASED);
    assert_int_equal(import_event(w, 0, "a1 ago=3").code, ERR_ERASED);
}

static void test_a_write_by_one_id_keeps_its_person(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 a2 growth=5");
    struct saga_start write = import_start(w, 0, "a1 growth=1");
    write.in.ingest.profile = owner(w, "a1");
    write.in.ingest.n_ids = write.in.ingest.n_bridging = 0;
    assert_int_equal(run_saga(w, &write).code, ERR_OK);
    assert_int_equal(import_preview(w, import).with_writes, 1);
    import_undo(w, import);
    const struct profile_view *v = world_view(w, write.in.ingest.profile, (struct identity){0});
    assert_true(v->n_ids == 1 && view_counter(v, "growth") == 1);
}

static void test_a_parted_person_has_only_its_own_imports(void **state)
{
    struct world *w = *state;
    uint32_t wrong = import_begin(w, 7), other = import_begin(w, 7);
    for (unsigned i = 1; i < 6; i++) {
        FIRM("a%u", i);
        IMPORT(wrong, "a%u a9", i);
    }
    IMPORT(other, "a3 growth=1");
    import_undo(w, wrong);
    assert_int_equal(import_preview(w, other).people, 2); /* a1 has kept the record */
    import_undo(w, other);
    assert_int_equal(growth(w, "a3"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IMPORTS_TEST(test_a_person_of_the_import_alone_goes_and_may_come_again),
        IMPORTS_TEST(test_old_one_ids_follow_their_people),
        IMPORTS_TEST(test_any_other_message_backs_a_link_also_in_the_table),
        IMPORTS_TEST(test_a_device_stays_with_its_first_firm_edge),
        IMPORTS_TEST(test_a_freed_device_holds_nobody_together),
        IMPORTS_TEST(test_an_undo_parts_nobody_whom_an_unlink_has_left_together),
        IMPORTS_TEST(test_a_skip_that_the_person_holds_stays_linked),
        IMPORTS_TEST(test_a_hash_stays_with_its_value_or_for_its_own_messages),
        IMPORTS_TEST(test_a_hash_that_stays_for_its_value_does_not_turn_firm),
        IMPORTS_TEST(test_links_that_the_import_has_hindered_are_made),
        IMPORTS_TEST(test_a_link_that_two_imports_were_refused_outlives_one_of_them),
        IMPORTS_TEST(test_a_copy_keeps_its_refused_link),
        IMPORTS_TEST(test_refused_rows_go_with_their_import),
        IMPORTS_TEST(test_displaced_phones_return_unless_somebody_has_them),
        IMPORTS_TEST(test_the_newest_of_the_displaced_gets_the_free_place),
        IMPORTS_TEST(test_people_of_one_phone_get_it_back_after_a_wrong_merge),
        IMPORTS_TEST(test_unlinks_and_frees_stay_and_their_sides_are_undone),
        IMPORTS_TEST(test_an_erased_person_does_not_return),
        IMPORTS_TEST(test_a_relink_does_not_bring_an_erased_identity_back),
        IMPORTS_TEST(test_an_undo_keeps_the_barrier_of_an_earlier_erase),
        IMPORTS_TEST(test_a_write_by_one_id_keeps_its_person),
        IMPORTS_TEST(test_a_parted_person_has_only_its_own_imports),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
