/* Erased members leave listings at once, and the saved index after a scrub. */
#include "index_rig.h"

#include <index_probes.h>
#include <file_search.h>
#include <tempdir.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static enum index_scrubbed scrub(struct rig *r, bool force)
{
    uint32_t cursor = 0;
    enum index_scrubbed done = INDEX_SCRUB_MORE;
    while (done == INDEX_SCRUB_MORE) {
        done = index_scrub(r->ix, &cursor, force);
        rig_publish(r);
    }
    return done;
}

static void erase(struct rig *r, one_id member)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_ERASE, .member = member});
    rig_publish(r);
}

static void add(struct rig *r, one_id member, const char *text, int32_t number)
{
    rig_add(r, member);
    rig_tag(r, member, text, true);
    rig_channel(r, member, text, true);
    rig_value(r, member, "city", text, true);
    rig_number(r, member, "points", number, true);
    rig_last(r, member, "order", RIG_TODAY - number, true);
    rig_order(r, member, RIG_TODAY, 1, (int64_t)number * 1000000, text, text);
    rig_publish(r);
}

static void save(struct rig *r, const char *path)
{
    assert_int_equal(index_save(r->ix, path, 1, 0, 0, &r->err), ERR_OK);
}

static void save_scrubbed(struct rig *r, const char *path, const char *text, int32_t number)
{
    rig_renew(r);
    index_allow_row_files(r->ix, 0); /* the rows are compared, too */
    add(r, 1, text, number);
    add(r, 2, "two", 2);
    add(r, 3, "three", 3);
    erase(r, 1);
    uint64_t digest = index_digest(r->ix);
    save(r, path);
    assert_true(file_has(path, bytes_of_str(text)));
    assert_int_equal(scrub(r, false), INDEX_SCRUB_DONE);
    save(r, path);
    rig_renew(r);
    assert_int_equal(index_load(r->ix, path, 1, 0, 0, &r->err), ERR_OK);
    assert_int_equal(index_digest(r->ix), digest);
}

/* Numbers cannot be searched for, so two files are compared. */
static void test_saved_index_does_not_depend_on_erased_values(void **state)
{
    static uint8_t first[1 << 20];
    char *dir = tempdir_make();
    const char *path = tempdir_path(dir, "index");
    save_scrubbed(*state, path, "SECRET", 40);
    FILE *f = fopen(path, "rb");
    assert_non_null(f);
    size_t n = fread(first, 1, sizeof first, f);
    assert_int_equal(fclose(f), 0);
    assert_in_range(n, 1, sizeof first - 1);
    save_scrubbed(*state, path, "CONFIDENTIAL", 90);
    assert_true(file_has(path, bytes_of(first, n)));
    tempdir_remove(dir);
}

static struct index_query hold_four(struct rig *r)
{
    struct index_query q = rig_query(rig_parse(r, "tag(t)"));
    uint64_t n;
    for (one_id m = 1; m <= 4; m++)
        add(r, m, "t", 1);
    q.listing = 7;
    assert_int_equal(index_begin_listing(r->ix, &q, &n, &r->err), ERR_OK);
    return q;
}

static void test_erased_members_leave_listings(void **state)
{
    struct rig *r = *state;
    struct index_query q = hold_four(r);
    one_id out[4], next;
    size_t n;
    rig_remove(r, 2);
    rig_add(r, 3); /* the listing has its earlier ordinal */
    for (one_id m = 1; m <= 3; m++)
        erase(r, m);
    assert_int_equal(scrub(r, false), INDEX_SCRUB_DONE);
    assert_int_equal(index_list_members(r->ix, &q, 0, 4, out, &n, &next, &r->err), ERR_OK);
    assert_int_equal(n, 1);
    assert_int_equal(out[0], 4);
}

static void test_listing_of_a_removed_member_ends_only_by_force(void **state)
{
    struct rig *r = *state;
    struct index_query q = hold_four(r);
    rig_remove(r, 2);
    assert_int_equal(scrub(r, false), INDEX_SCRUB_LISTED);
    assert_int_equal(index_keep_listing(r->ix, q.listing, &r->err), ERR_OK);
    assert_int_equal(scrub(r, true), INDEX_SCRUB_DONE);
    assert_int_equal(index_keep_listing(r->ix, q.listing, &r->err), ERR_TOO_OLD);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_saved_index_does_not_depend_on_erased_values,
                                        rig_setup, rig_teardown),
        cmocka_unit_test_setup_teardown(test_erased_members_leave_listings, rig_setup,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(test_listing_of_a_removed_member_ends_only_by_force,
                                        rig_setup, rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
