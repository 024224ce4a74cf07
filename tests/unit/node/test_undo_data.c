/* What an undo leaves of a person's data: facts, records, points, the inbox, and the index. */
#include "imports_rig.h"

#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_outdone_and_removed_values_return(void **state)
{
    struct world *w = *state;
    FIRM("a1 city=old +kept likes=tea");
    const char *before = portrait(w, "a1");
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 city=new -kept +new !likes=rum");
    assert_int_equal(count(w, "city = \"new\""), 1);
    assert_int_equal(import_preview(w, import).people_changed, 1);
    import_undo(w, import);
    assert_string_equal(portrait(w, "a1"), before);
    assert_int_equal(count(w, "city = \"old\""), 1);
}

static void test_corrections_voids_and_refunds_are_taken_back(void **state)
{
    struct world *w = *state;
    for (unsigned i = 0; i < 3; i++)
        FIRM("a1 points=10 ago=3 | order_no=A%u amount=100 updated=1 | sku=s amount=100", i);
    const char *before = portrait(w, "a1");
    uint32_t import = import_begin(w, 7);
    for (unsigned i = 2; i < 40; i++)
        IMPORT(import, "a1 points=1 ago=2 | order_no=A0 amount=%u updated=%u corrects=1", i, i);
    IMPORT(import, "a1 | order_no=A1 void=1 updated=2");
    IMPORT(import, "a1 | order_no=A2 refund=R amount=40");
    Oneid__V1__UndoFigures f = import_preview(w, import);
    assert_int_equal(preview_amount(&f, "order", ""), -1);
    assert_int_equal(preview_amount(&f, "order", "amount"), -201000000);
    import_undo(w, import);
    assert_string_equal(portrait(w, "a1"), before);
}

static void test_a_refund_awaits_its_order_again(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 | order_no=A amount=1000");
    FIRM("a1 | order_no=A refund=R amount=40");
    import_undo(w, import);
    assert_summary(1, "no orders, 0 points");
    FIRM("a1 | order_no=A amount=100");
    assert_summary(1, "1 orders of 60, 0 to 0 days ago, 0 points");
}

static void test_closing_between_copies_leaves_a_sheet_in_order(void **state)
{
    struct world *w = *state;
    uint32_t undone = import_begin(w, 1), closed = import_begin(w, 1);
    IMPORT(undone, "a1 id=x ago=2 | order_no=A amount=9");
    IMPORT(closed, "a1 id=y ago=2 | order_no=A amount=9");
    (void)import_decide_undo(w, undone);
    pass_days(w, 2);
    import_sync(w);
    assert_int_equal(import_preview(w, undone).people, 1); /* its content is valid */
    import_undo(w, undone);
    assert_summary(1, "1 orders of 9, 4 to 4 days ago, 0 points");
}

static void test_an_old_order_retires_only_when_its_import_is_closed(void **state)
{
    struct world *w = *state;
    uint32_t closed = import_begin(w, 20), undone = import_begin(w, 20);
    IMPORT(closed, "a1 ago=300 | order_no=A amount=9");
    IMPORT(undone, "a1 ago=300 | order_no=B amount=100");
    pass_days(w, 18);
    import_undo(w, undone);
    assert_summary(1, "1 orders of 9, 318 to 318 days ago, 0 points");
    pass_days(w, 3);
    import_sync(w);
    pass_days(w, 16);
    assert_int_equal(import_event(w, 0, "a1 | order_no=A amount=1").code, ERR_TOO_OLD);
    world_check(w);
}

static void test_a_spend_stays_paid_and_moves_to_other_lots(void **state)
{
    static const char *const SPENDS[] = {"", "| order_no=A amount=1"};
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    for (unsigned i = 0; i < 2; i++) {
        IMPORT(import, "a%u points=100 ago=40", i);
        FIRM("a%u points=50", i);
        FIRM("a%u spend=30 %s", i, SPENDS[i]);
        IMPORT(import, "a%u points=100", 2 + i);
        FIRM("a%u spend=30 %s", 2 + i, SPENDS[i]);
    }
    Oneid__V1__UndoFigures f = import_preview(w, import);
    assert_true(f.with_spends == 4 && f.overdrawn == 2 && preview_amount(&f, "points", "") == 400);
    import_undo(w, import);
    for (unsigned i = 0; i < 2; i++) {
        assert_string_equal(lots(w, i), "2027-01-10:20");
        assert_int_equal(balance(w, 2 + i), -30);
    }
    pass_days(w, 70);
    assert_true(balance(w, 0) == 0 && balance(w, 1) == 0);
    world_check(w);
}

static void test_a_debt_that_an_unlink_has_left_does_not_begin_to_expire(void **state)
{
    static const char *const ROWS[] = {"a2 city=new", "a2 points=50", "a2 | order_no=B amount=1"};
    struct world *w = *state;
    FIRM("a1 points=100 | order_no=A amount=1");
    FIRM("a2 a1 spend=30");
    unlink_people(w, 1, 2);
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        uint32_t import = import_begin(w, 7);
        IMPORT(import, "%s", ROWS[i]);
        import_undo(w, import);
    }
    pass_days(w, 70);
    assert_int_equal(balance(w, 2), -30);
    world_check(w);
}

static void test_an_imported_spend_is_given_back(void **state)
{
    struct world *w = *state;
    FIRM("a1 points=50 ago=3");
    FIRM("a1 points=20 | order_no=A amount=1");
    const char *before = portrait(w, "a1");
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a1 spend=30");
    IMPORT(import, "a1 spend=30 | order_no=B amount=1");
    IMPORT(import, "a1 points=-4");
    IMPORT(import, "a1 points=5 | order_no=C amount=1");
    assert_int_equal(import_event(w, import, "a1 id=m spend=60").code, ERR_SHORT);
    import_undo(w, import);
    assert_string_equal(portrait(w, "a1"), before);
    FIRM("a1 id=m spend=60");
}

static void test_events_that_wait_in_the_inbox_stay(void **state)
{
    struct world *w = *state;
    uint32_t undone = import_begin(w, 7), closed = import_begin(w, 1);
    FIRM("a1 a2");
    for (unsigned i = 0; i < 90; i++) {
        uint32_t by = i % 9 == 4 ? undone : i % 9 == 7 ? closed : 0;
        IMPORT(by, "a%u points=1 event=browse | price=%u", 1 + i % 2, by == undone ? 1000 : 1);
    }
    import_undo(w, undone);
    FIRM("a1 points=1 event=browse | price=1");
    pass_days(w, 2);
    import_sync(w);
    import_settle(w);
    world_check(w);
    assert_int_equal(balance(w, 1), 81);
    assert_int_equal(statement(w, 1).n_entries, 81);
    assert_int_equal(count(w, "sum(browse.price, 7d) = 81"), 1);
    assert_int_equal(count(w, "max(browse.price, 7d) = 1"), 1);
}

static void test_cells_that_have_expired_meanwhile_are_left_alone(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 30);
    FIRM("a1 ago=2 event=browse | price=1");
    IMPORT(import, "a1 ago=38 event=browse | price=10");
    IMPORT(import, "a1 ago=900 event=browse | price=100");
    pass_days(w, 29);
    import_undo(w, import);
    assert_int_equal(count(w, "sum(browse.price) = 1"), 1);
    assert_int_equal(count(w, "sum(browse.price, 40d) = 1"), 1);
}

static void test_reading_ahead_of_an_imported_event_changes_nothing(void **state)
{
    struct world *w = *state;
    struct identity id = named(w, "a3");
    struct command c = world_event(w, 0, 1, &id, 1, 5);
    c.import = import_begin(w, 7);
    for (unsigned i = 0; i < 20; i++)
        IMPORT(i % 2 ? c.import : 0, "a3 a6 id=m%u points=1 | order_no=o%u amount=1", i, i);
    struct machine_options o = w->options;
    o.store = w->stores[0];
    o.shard = 0;
    uint64_t before = store_digest(o.store);
    machine_read_ahead(&o, &c, 1); /* without a catalogue */
    assert_int_equal(store_digest(o.store), before);
}

/* --- watches --- */

static size_t end_entry(struct world *w, struct index_watch_place *place,
                        struct index_watch_transition *out)
{
    static uint64_t entry;
    struct index_watch list[INDEX_WATCHES_MAX];
    struct index *ix = w->indexes[0];
    struct error err;
    size_t n = 0;
    index_set_today(ix, today(w));
    index_set_watches(ix, list, machine_watched(w->machines[0], &w->arena, list));
    index_end_entry(ix, ++entry, w->now);
    assert_true(index_publish(ix));
    assert_int_equal(index_watch_read(ix, bytes_of_str("grown"), place, 9, 0, out, &n, place, &err),
                     ERR_OK);
    return n;
}

static void test_transitions_have_the_cause_undo(void **state)
{
    struct world *w = *state;
    struct index_watch_transition list[9];
    struct index_watch_place place = {0};
    struct command c = {.type = COMMAND_SEGMENT_DEFINE,
                        .name = bytes_of_str("grown"),
                        .expr = bytes_of_str("growth >= 100"),
                        .catalogue = machine_catalogue(w->machines[0])->version};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
    c = (struct command){.type = COMMAND_WATCH_START, .name = c.name};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
    (void)end_entry(w, &place, list);
    uint32_t import = import_begin(w, 7);
    IMPORT(import, "a3 growth=100");
    FIRM("a6 growth=1");
    IMPORT(import, "a6 growth=100");
    FIRM("a9 growth=1");
    FIRM("a12 growth=100");
    IMPORT(import, "a9 a12");
    IMPORT(import, "a15 id=m growth=1");
    FIRM("a15 id=m growth=100");
    assert_int_equal(end_entry(w, &place, list), 3);
    import_undo(w, import);
    assert_int_equal(end_entry(w, &place, list), 5);
    for (const struct index_watch_transition *t = list; t < list + 5; t++) {
        bool is_parted = t->member == owner(w, "a12") || t->member == owner(w, "a9");
        assert_int_equal(t->cause, INDEX_CAUSE_UNDO);
        assert_int_equal(t->enter, t->member == owner(w, "a12") || t->member == owner(w, "a15"));
        assert_int_equal(t->handover, is_parted);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IMPORTS_TEST(test_outdone_and_removed_values_return),
        IMPORTS_TEST(test_corrections_voids_and_refunds_are_taken_back),
        IMPORTS_TEST(test_a_refund_awaits_its_order_again),
        IMPORTS_TEST(test_closing_between_copies_leaves_a_sheet_in_order),
        IMPORTS_TEST(test_an_old_order_retires_only_when_its_import_is_closed),
        IMPORTS_TEST(test_a_spend_stays_paid_and_moves_to_other_lots),
        IMPORTS_TEST(test_a_debt_that_an_unlink_has_left_does_not_begin_to_expire),
        IMPORTS_TEST(test_an_imported_spend_is_given_back),
        IMPORTS_TEST(test_events_that_wait_in_the_inbox_stay),
        IMPORTS_TEST(test_cells_that_have_expired_meanwhile_are_left_alone),
        IMPORTS_TEST(test_reading_ahead_of_an_imported_event_changes_nothing),
        IMPORTS_TEST(test_transitions_have_the_cause_undo),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
