/* The work of one command, in rows and bytes (docs/internals/bounds.md). */
#include "imports_rig.h"
#include "machine_internal.h"

#include <proto/watch.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { PEOPLE = 70, ORDERS = 90 };

/* The number of the next account that lies in shard 0. */
static unsigned next_of_shard_0(struct world *w, unsigned account)
{
    while (shard_of_id(w, id_of(w, ++account)) != 0)
        continue;
    return account;
}

static void send_orders(struct world *w, unsigned account, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        FIRM("a%u ago=%u | order_no=o%060u amount=1", account, i % 80, i);
}

/* Case 16. The people fill one row of the queue, and begin the next. */
static void test_a_preview_ends_its_pages_by_bytes(void **state)
{
    struct world *w = *state;
    struct command c = {.type = COMMAND_UNDO_PREVIEW, .import = import_begin(w, 7), .limit = 128};
    struct error err;
    uint64_t people = 0;
    int64_t growth = 0;
    for (unsigned i = 1, account = 0; i <= PEOPLE; i++) {
        account = next_of_shard_0(w, account);
        send_orders(w, account, ORDERS);
        IMPORT(c.import, "a%u growth=%u", account, i);
    }
    do {
        struct reply r = world_run_at(w, 0, &c);
        const Oneid__V1__UndoFigures *f =
            generated_unpack(&oneid__v1__undo_figures__descriptor, r.content, &w->arena, &err);
        assert_non_null(f);
        assert_in_range(f->people, 1, PEOPLE / 2);
        people += f->people;
        growth += preview_amount(f, "growth", "");
        c.cursor = r.cursor;
    } while (c.cursor != 0);
    assert_int_equal(people, PEOPLE);
    assert_int_equal(growth, PEOPLE * (PEOPLE + 1) / 2);
}

static void test_a_long_message_leaves_a_large_book_for_later(void **state)
{
    struct world *w = *state;
    send_orders(w, 1, 10);
    struct command c = {.type = COMMAND_GET,
                        .profile = owner(w, "a1"),
                        .aspect = ASPECT_STATEMENT,
                        .limit = 16 << 10};
    assert_int_equal(world_run(w, &c).status, REPLY_HERE);
    send_orders(w, 1, 3000);
    assert_int_equal(world_run(w, &c).error, ERR_BUSY);
    c.limit = 0;
    assert_int_equal(world_run(w, &c).status, REPLY_HERE);
}

static void test_hidden_refusals_end_a_page(void **state)
{
    struct world *w = *state;
    struct refused_row row = {.profile = world_open(w, id_of(w, next_of_shard_0(w, 0))),
                              .id = named(w, "m1"),
                              .with = named(w, "m2"),
                              .reason = REFUSAL_LIMIT};
    struct command c = {.type = COMMAND_REFUSED, .limit = 10};
    size_t shown = 0;
    for (unsigned i = 0; i < 10000; i++) {
        row.id = world_id(w, "member", 0, i);
        refused_note_for_undo(w->machines[0], &row);
    }
    refused_note(w->machines[0], &row);
    do {
        uint64_t before = store_reads(w->stores[0]).rows;
        struct reply r = world_run_at(w, 0, &c);
        assert_in_range(store_reads(w->stores[0]).rows - before, 1000, 4200);
        shown += r.n_refusals;
        c.cursor = r.cursor;
    } while (c.cursor != 0);
    assert_int_equal(shown, 1);
}

static struct reply start_watch(struct world *w)
{
    struct bytes field = bytes_of_str("id(member)");
    struct watch_name name = watch_name_of_fields(&field, 1);
    return world_run_at(w, 0,
                        &(struct command){.type = COMMAND_WATCH_START,
                                          .name = bytes_of(name.bytes, sizeof name.bytes),
                                          .fields = &field,
                                          .n_fields = 1});
}

static size_t count_watches(struct world *w)
{
    struct index_watch list[INDEX_WATCHES_MAX];
    return machine_watched(w->machines[0], &w->arena, list);
}

/* world_check compares the digests with those of a rebuild. */
static void test_a_first_watch_on_identities_reads_pages(void **state)
{
    struct world *w = *state;
    unsigned first = next_of_shard_0(w, 0);
    FIRM("a%u", first);
    for (unsigned i = 0; i < 9000; i++)
        (void)world_open(w, world_id(w, "member", 0, i));
    uint64_t before = store_reads(w->stores[0]).rows;
    struct reply r = start_watch(w);
    assert_true(r.error == ERR_BUSY && r.cursor != 0);
    assert_in_range(store_reads(w->stores[0]).rows - before, 4000, 8200);
    world_reopen(w);
    assert_int_equal(count_watches(w), 0);
    FIRM("a%u m99999", first); /* behind the cursor */
    assert_int_equal(start_watch(w).status, REPLY_OK);
    assert_int_equal(count_watches(w), 1);
    world_check(w);
    world_reopen(w);
    before = store_reads(w->stores[0]).rows;
    assert_int_equal(start_watch(w).status, REPLY_OK);
    assert_int_equal(store_reads(w->stores[0]).rows, before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IMPORTS_TEST(test_a_preview_ends_its_pages_by_bytes),
        IMPORTS_TEST(test_a_long_message_leaves_a_large_book_for_later),
        IMPORTS_TEST(test_hidden_refusals_end_a_page),
        IMPORTS_TEST(test_a_first_watch_on_identities_reads_pages)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
