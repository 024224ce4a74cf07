/* Spares: messages that are duplicates only through open imports. */
#include "imports_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void send_copy(struct world *w, uint32_t import, const char *text)
{
    struct saga_answer a = import_event(w, import, "%s", text);
    assert_true(a.code == ERR_OK && a.duplicate);
}

static void test_a_copy_counts_once_when_its_lender_is_undone(void **state)
{
    static const char ROW[] = "a1 id=m points=5 event=browse | price=2";
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "%s", ROW);
    send_copy(w, 0, ROW);
    send_copy(w, 0, ROW);
    Oneid__V1__UndoFigures f = import_preview(w, import);
    assert_true(f.copies == 1 && f.people_gone == 0 && f.n_amounts == 0);
    import_undo(w, import);
    send_copy(w, 0, ROW);
    assert_string_equal(entries(w, 1), "m:5");
    assert_int_equal(count(w, "sum(browse.price, 7d) = 2"), 1);
    assert_int_equal(count_rows(w, 'D'), 0);
}

/* Each copy has other points, so the balance tells which of them counts. */
static void test_the_earliest_copy_that_is_left_counts(void **state)
{
    static const unsigned ORDERS[][3] = {{0, 1, 2}, {0, 2, 1}, {1, 0, 2},
                                         {1, 2, 0}, {2, 0, 1}, {2, 1, 0}};
    struct world *w = *state;
    for (unsigned person = 0; person < 6; person++) {
        uint32_t imports[] = {import_begin(w, 7), import_begin(w, 7), import_begin(w, 7), 0};
        bool is_undone[4] = {false};
        for (unsigned i = 0; i < 4; i++)
            IMPORT(imports[i], "a%u id=m points=%u", person, 1 + i);
        assert_int_equal(import_preview(w, imports[0]).n_copying_imports, 2);
        for (unsigned step = 0, first = 0; step < 3; step++) {
            is_undone[ORDERS[person][step]] = true;
            import_undo(w, imports[ORDERS[person][step]]);
            while (is_undone[first])
                first++;
            assert_int_equal(balance(w, person), 1 + first);
        }
    }
}

static void test_a_copy_goes_when_its_lender_closes(void **state)
{
    struct world *w = *state;
    uint32_t first = import_begin(w, 1), second = import_begin(w, 7);
    IMPORT(first, "a1 id=m points=5");
    send_copy(w, second, "a1 id=m points=6");
    send_copy(w, 0, "a1 id=m points=7");
    pass_days(w, 2);
    import_undo(w, second);
    assert_string_equal(entries(w, 1), "m:5");
    assert_int_equal(count_rows(w, 'D'), 0);
}

static void test_a_copy_of_a_firm_message_is_not_kept(void **state)
{
    struct world *w = *state;
    FIRM("a1 id=m points=5");
    send_copy(w, import_begin(w, 7), "a1 id=m points=5");
    assert_int_equal(count_rows(w, 'D') + count_rows(w, 'U'), 0);
}

static void test_a_copy_travels_and_counts_for_its_own_primary(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    FIRM("a3");
    IMPORT(import, "a1 id=m points=5");
    IMPORT(import, "a1 a2");
    send_copy(w, 0, "a2 id=m points=7");
    IMPORT(import, "a3 a1");
    import_undo(w, import);
    assert_true(owner(w, "a1") == 0 && balance(w, 2) == 7 && count_people(w) == 2);
}

static void test_a_copy_under_a_freed_identity_counts_for_its_owner(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    FIRM("a1 p1");
    IMPORT(import, "p1 id=m points=5");
    send_copy(w, 0, "p1 id=m points=7");
    assert_int_equal(change_person(w, COMMAND_FREE, "p1").code, ERR_OK);
    import_undo(w, import);
    assert_true(owner(w, "p1") == 0 && balance(w, 1) == 7);
}

static void test_the_same_order_under_another_message_id_is_kept(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 id=row points=5 ago=2 | order_no=A amount=9");
    FIRM("a1 id=till points=5 ago=2 | order_no=A amount=9");
    assert_summary(1, "1 orders of 9, 2 to 2 days ago, 5 points");
    import_undo(w, import);
    assert_summary(1, "1 orders of 9, 2 to 2 days ago, 5 points");
}

static void test_a_spend_s_question_does_not_take_the_place_of_its_copy(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    FIRM("a2 points=9"); /* the older one, so a spare of it would count first */
    FIRM("m1 points=1");
    IMPORT(import, "a2 id=m spend=5");
    FIRM("m1 a2 id=m spend=5"); /* m1 is short, so a2 is asked, and knows the message */
    assert_int_equal(balance(w, 2), 5);
    import_undo(w, import);
    assert_int_equal(balance(w, 2), 5);
}

static void test_a_copy_of_a_refused_spend_stays_refused(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    FIRM("a1 points=1");
    assert_int_equal(import_event(w, import, "a1 id=m spend=5").code, ERR_SHORT);
    assert_int_equal(import_event(w, 0, "a1 id=m spend=5").code, ERR_SHORT);
    FIRM("a1 points=9");
    import_undo(w, import);
    assert_int_equal(import_event(w, 0, "a1 id=m spend=5").code, ERR_SHORT);
}

static void test_of_withheld_opening_balances_only_the_first_counts(void **state)
{
    struct world *w = *state;
    uint32_t wrong = import_begin(w, 7), right = import_begin(w, 7);
    IMPORT(wrong, "a1 opening points=900");
    send_copy(w, wrong, "a1 opening points=800");
    send_copy(w, right, "a1 opening points=90");
    send_copy(w, 0, "a1 opening points=9");
    send_copy(w, 0, "a1 opening points=8");
    FIRM("a1 points=1");
    send_copy(w, 0, "a1 opening points=7");
    assert_int_equal(balance(w, 1), 901);
    import_undo(w, wrong);
    assert_int_equal(balance(w, 1), 91);
    import_undo(w, right);
    assert_int_equal(balance(w, 1), 10);
}

static void test_a_copy_of_an_earlier_order_lies_inside_an_opening_balance(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 points=5 | order_no=A amount=9");
    send_copy(w, 0, "a1 points=5 | order_no=A amount=9");
    FIRM("a1 opening points=100");
    import_undo(w, import);
    assert_int_equal(balance(w, 1), 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IMPORTS_TEST(test_a_copy_counts_once_when_its_lender_is_undone),
        IMPORTS_TEST(test_the_earliest_copy_that_is_left_counts),
        IMPORTS_TEST(test_a_copy_goes_when_its_lender_closes),
        IMPORTS_TEST(test_a_copy_of_a_firm_message_is_not_kept),
        IMPORTS_TEST(test_a_copy_travels_and_counts_for_its_own_primary),
        IMPORTS_TEST(test_a_copy_under_a_freed_identity_counts_for_its_owner),
        IMPORTS_TEST(test_the_same_order_under_another_message_id_is_kept),
        IMPORTS_TEST(test_a_spend_s_question_does_not_take_the_place_of_its_copy),
        IMPORTS_TEST(test_a_copy_of_a_refused_spend_stays_refused),
        IMPORTS_TEST(test_of_withheld_opening_balances_only_the_first_counts),
        IMPORTS_TEST(test_a_copy_of_an_earlier_order_lies_inside_an_opening_balance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
