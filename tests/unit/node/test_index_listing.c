/* Listings of one membership, while members come and go. */
#include "index_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { MEMBERS = 6000, PAGE = 700 };

static uint64_t begin(struct rig *r, const char *text, uint64_t listing)
{
    struct index_query q = rig_query(rig_parse(r, text));
    uint64_t n = 0;
    q.listing = listing;
    assert_int_equal(index_begin_listing(r->ix, &q, &n, &r->err), ERR_OK);
    return n;
}

/* Members 1 to `n` with a tag, a city and points. */
static void fill(struct rig *r, one_id from, one_id to)
{
    for (one_id m = from; m <= to; m++) {
        rig_add(r, m);
        rig_tag(r, m, "t", true);
        rig_value(r, m, "city", "here", true);
        rig_number(r, m, "points", (int64_t)m, true);
    }
    rig_publish(r);
}

/* More members go than a chunk has dead ones before it is cleaned, and others take their time. */
static void test_listing_has_who_is_gone_and_nobody_new(void **state)
{
    struct rig *r = *state;
    struct index_query q = rig_query(rig_parse(r, "tag(t)"));
    struct index_field fields[] = {
        {.kind = INDEX_FIELD_TRAIT, .trait = schema_trait_by_name(r->schema, bytes_of_str("city"))},
        {.kind = INDEX_FIELD_TRAIT,
         .trait = schema_trait_by_name(r->schema, bytes_of_str("points"))},
        {.kind = INDEX_FIELD_TAGS}};
    struct index_rows rows;
    one_id cursor = 0, seen = 0;
    fill(r, 1, MEMBERS);
    assert_int_equal(begin(r, "tag(t)", 7), MEMBERS);
    q.listing = 7;
    do {
        assert_int_equal(
            index_list_rows(r->ix, &q, cursor, PAGE, fields, 3, &r->arena, &rows, &r->err), ERR_OK);
        for (size_t i = 0; i < rows.n; i++) {
            assert_int_equal(rows.members[i], ++seen);
            assert_true(bytes_equal(rows.cells[3 * i].text, bytes_of_str("here")));
            assert_int_equal(rows.cells[3 * i + 1].number, seen);
            assert_int_equal(rows.cells[3 * i + 2].n_list, 1);
        }
        for (one_id m = seen + 1; m <= MEMBERS && m <= seen + 5000; m++)
            rig_remove(r, m);
        rig_publish(r);
        fill(r, MEMBERS + seen, MEMBERS + seen + 100);
        cursor = rows.next;
    } while (cursor);
    assert_int_equal(seen, MEMBERS);
}

static void test_listing_that_comes_twice_is_the_first(void **state)
{
    struct rig *r = *state;
    fill(r, 1, 10);
    assert_int_equal(begin(r, "tag(t)", 7), 10);
    fill(r, 11, 20);
    assert_int_equal(begin(r, "tag(t)", 7), 10);
    assert_int_equal(begin(r, "tag(t)", 8), 20);
}

static void test_listing_that_was_used_least_makes_room(void **state)
{
    struct rig *r = *state;
    struct index_query q = rig_query(rig_parse(r, "tag(t)"));
    one_id out[4];
    size_t n;
    uint64_t next;
    fill(r, 1, 3);
    for (uint64_t i = 1; i <= 2 * INDEX_LISTINGS_MAX; i++)
        (void)begin(r, "tag(t)", i);
    size_t kept = 0;
    for (uint64_t i = 1; i <= 2 * INDEX_LISTINGS_MAX; i++)
        kept += index_keep_listing(r->ix, i, &r->err) == ERR_OK;
    assert_int_equal(kept, INDEX_LISTINGS_MAX);
    q.listing = 1000;
    assert_int_equal(index_list_members(r->ix, &q, 0, 4, out, &n, &next, &r->err), ERR_TOO_OLD);
}

static void test_listing_that_is_given_up_frees_its_place(void **state)
{
    struct rig *r = *state;
    fill(r, 1, 3);
    (void)begin(r, "tag(t)", 7);
    (void)begin(r, "tag(t)", 8);
    index_end_listing(r->ix, 7);
    assert_int_equal(index_keep_listing(r->ix, 7, &r->err), ERR_TOO_OLD);
    assert_int_equal(index_keep_listing(r->ix, 8, &r->err), ERR_OK);
}

static void test_rebuild_ends_listings(void **state)
{
    static struct schema next; /* outlives the index */
    static struct schema_event events[8];
    struct rig *r = *state;
    struct index_query q = rig_query(rig_parse(r, "tag(t)"));
    struct index_count count;
    next = *r->schema;
    next.events = memcpy(events, next.events, next.n_events * sizeof *events);
    events[0].keep_days++;
    fill(r, 1, 10);
    (void)begin(r, "tag(t)", 7);
    assert_true(index_switch_schema(r->ix, &next));
    assert_int_equal(index_keep_listing(r->ix, 7, &r->err), ERR_TOO_OLD);
    q.schema = r->schema;
    assert_int_equal(index_count_members(r->ix, &q, &count, &r->err), ERR_BUSY);
    test_listing_has_who_is_gone_and_nobody_new(state);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)

static void test_listing_survives_the_flood_of_another_asker(void **state)
{
    struct rig *r = *state;
    struct index_query q = rig_query(rig_parse(r, "tag(t)"));
    uint64_t n;
    fill(r, 1, 3);
    q.listing = q.asker = 1000;
    assert_int_equal(index_begin_listing(r->ix, &q, &n, &r->err), ERR_OK);
    for (uint64_t i = 1; i <= 2 * INDEX_LISTINGS_MAX; i++)
        (void)begin(r, "tag(t)", i);
    assert_int_equal(index_keep_listing(r->ix, 1000, &r->err), ERR_OK);
}

static bool always(void *ctx)
{
    (void)ctx;
    return true;
}

static void test_listing_that_must_yield_is_cancelled(void **state)
{
    struct rig *r = *state;
    struct index_query q = rig_query(rig_parse(r, "tag(t)"));
    uint64_t n;
    fill(r, 1, 3);
    q.listing = 7;
    q.must_yield = always;
    assert_int_equal(index_begin_listing(r->ix, &q, &n, &r->err), ERR_CANCELLED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_listing_has_who_is_gone_and_nobody_new),
        TEST(test_listing_that_comes_twice_is_the_first),
        TEST(test_listing_that_was_used_least_makes_room),
        TEST(test_listing_that_is_given_up_frees_its_place),
        TEST(test_rebuild_ends_listings),
        TEST(test_listing_survives_the_flood_of_another_asker),
        TEST(test_listing_that_must_yield_is_cancelled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
