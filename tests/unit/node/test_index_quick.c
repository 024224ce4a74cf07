#include "index_internal.h"
#include "index_rig.h"

#include <segment_index/quick.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct expr *segment_of(void *rig, struct bytes name)
{
    return rig_parse(rig, bytes_equal(name, bytes_of_str("cycle")) ? "segment(cycle)" : "tag(a)");
}

/* UINT64_MAX: refused. */
static uint64_t quickly(struct rig *r, const char *text, size_t budget)
{
    struct index_query q = rig_query(rig_parse(r, text));
    struct index_count count;
    q.segment = segment_of;
    q.segment_ctx = r;
    return index_count_quickly(r->ix, &q, &budget, &count) ? count.members : UINT64_MAX;
}

static void add_members(struct rig *r, one_id first, one_id last)
{
    for (one_id id = first; id <= last; id++) {
        rig_add(r, id);
        rig_tag(r, id, id % 2 ? "a" : "b", true);
        if (id % 30 == 0)
            rig_value(r, id, "city", "x", true);
    }
    rig_publish(r);
}

static void test_only_sets_are_counted(void **state)
{
    struct rig *r = *state;
    add_members(r, 1, 300);
    assert_int_equal(quickly(r, "tag(b) and not city = x", 100), 140);
    assert_int_equal(quickly(r, "segment(odd) or city in (x, y) or tag(unknown)", 100), 160);
    assert_int_equal(quickly(r, "tag(a) and points > 1", 100), UINT64_MAX);
    assert_int_equal(quickly(r, "not count(order, 30d) > 1", 100), UINT64_MAX);
    assert_int_equal(quickly(r, "segment(cycle)", 100), UINT64_MAX);
}

static void test_the_work_grows_with_terms_and_members(void **state)
{
    struct rig *r = *state;
    add_members(r, 1, 300);
    assert_int_equal(quickly(r, "tag(a) or tag(b)", 5), UINT64_MAX);
    assert_int_equal(quickly(r, "tag(a) or tag(b)", 6), 300);
    add_members(r, 301, 66000);
    assert_int_equal(quickly(r, "tag(a) or tag(b)", 8), UINT64_MAX);
    assert_int_equal(quickly(r, "tag(a) or tag(b)", 9), 66000);
}

static void test_a_pending_change_is_neither_missed_nor_awaited(void **state)
{
    struct rig *r = *state;
    add_members(r, 1, 10);
    assert_int_equal(gate_read(&r->ix->gate, 0, NULL), ERR_OK);
    assert_int_equal(quickly(r, "tag(a)", 100), 5);
    rig_tag(r, 2, "a", true);
    assert_false(index_publish(r->ix));
    assert_int_equal(quickly(r, "tag(a)", 100), UINT64_MAX);
    gate_read_end(&r->ix->gate);
    rig_publish(r);
    assert_int_equal(quickly(r, "tag(a)", 100), 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_sets_are_counted, rig_setup, rig_teardown),
        cmocka_unit_test_setup_teardown(test_the_work_grows_with_terms_and_members, rig_setup,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(test_a_pending_change_is_neither_missed_nor_awaited,
                                        rig_setup, rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
