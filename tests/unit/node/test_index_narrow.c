/* INDEX_NARROW: both sides of a fork in an index, its watches, its listings and its files. */
#include "watch_rig.h"

#include <index_probes.h>
#include <cluster/split.h>

/* Members 1 to 3 stay with the parent, and 9001 to 9003 go to the child. */
enum { BORDER = 8, SPLIT = 5, CLUSTER = 1, SHARD = 0 };
static const one_id MEMBERS[] = {1, 2, 3, 9001, 9002, 9003};
#define FIRST split_first_index(SPLIT)

static void narrow(struct rig *r, slot_id first, uint16_t n, bool is_child)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_NARROW,
                                          .member = SPLIT,
                                          .number = (int64_t)first << 16 | n,
                                          .on = is_child});
}

static void fork_parent(struct rig *r)
{
    narrow(r, 0, BORDER, false);
}

static void fork_child(struct rig *r)
{
    narrow(r, BORDER, SLOT_COUNT - BORDER, true);
}

static void apply(struct rig *r, enum index_op_kind kind, one_id member)
{
    index_apply(r->ix, &(struct index_op){.kind = kind, .member = member});
}

/* All but 3 and 9003 are in the watch. */
static void fill(struct rig *r)
{
    for (size_t i = 0; i < sizeof MEMBERS / sizeof *MEMBERS; i++) {
        rig_add(r, MEMBERS[i]);
        rig_tag(r, MEMBERS[i], "vip", MEMBERS[i] % 10 != 3);
    }
    watch(r, "w", "tag(vip)");
}

static struct index_watch_place after(uint64_t log_index)
{
    return (struct index_watch_place){INDEX_WATCH_AFTER, log_index, UINT64_MAX};
}

static void check_events(struct rig *r, struct index_watch_place from, const char *expected)
{
    assert_string_equal(events_after(r, "w", &from), expected);
}

static enum error_code read_one(struct rig *r, struct index_watch_place *place)
{
    struct index_watch_transition t;
    size_t n;
    return read_some(r, "w", place, 1, &t, &n);
}

static void test_the_parent_loses_members_without_transitions(void **state)
{
    struct rig *r = *state;
    fill(r);
    end(r, 1);
    uint64_t news = index_watch_pushed(r->ix);
    fork_parent(r);
    end(r, 2);
    assert_true(index_watch_pushed(r->ix) > news);
    assert_int_equal(rig_count(r, "true"), 3);
    assert_int_equal(rig_count(r, "not tag(vip)"), 1);
    check_events(r, from_all(), "+1 +2");
    apply(r, INDEX_BACK, 9001);
    watch(r, "w", "true"); /* all are compared again */
    end(r, 3);
    assert_int_equal(rig_count(r, "true"), 3);
    rig_remove(r, 9001);
    rig_remove(r, 9003);
    end(r, 4);
    assert_int_equal(rig_count(r, "true"), 3);
    check_events(r, after(1), "+3");
}

static void test_the_entry_of_the_fork_belongs_to_the_parent(void **state)
{
    struct rig *r = *state;
    for (int is_child = 0; is_child < 2; is_child++) {
        rig_renew(r);
        fill(r);
        end(r, FIRST + 1);
        rig_tag(r, 9001, "vip", false);
        end(r, FIRST + 2);
        rig_tag(r, 9003, "vip", true);
        (is_child ? fork_child : fork_parent)(r);
        end(r, FIRST + 3);
        rig_tag(r, is_child ? 9002 : 2, "vip", false);
        end(r, FIRST + 4);
        check_events(r, after(FIRST + !is_child), is_child ? "-9002" : "-9001 +9003 -2");
        check_events(r, from_all(), is_child ? "+9003" : "+1");
    }
}

/* As after a rebuild, which has no earlier state of the watch. */
static void test_the_child_knows_a_member_that_was_away_all_along(void **state)
{
    struct rig *r = *state;
    fill(r);
    apply(r, INDEX_AWAY, 9001);
    apply(r, INDEX_AWAY, 9002);
    apply(r, INDEX_AWAY, 9003);
    end(r, FIRST + 1);
    fork_child(r);
    end(r, FIRST + 2);
    apply(r, INDEX_BACK, 9001);
    rig_remove(r, 9002);
    rig_remove(r, 9003);
    end(r, FIRST + 3);
    check_events(r, after(FIRST), "-9002");
}

static void test_a_hidden_member_may_come_as_a_guest(void **state)
{
    struct rig *r = *state;
    fill(r);
    fork_parent(r);
    end(r, 1);
    rig_add(r, 9001);
    rig_tag(r, 9001, "vip", true);
    apply(r, INDEX_GUEST, 9001);
    end(r, 2);
    rig_remove(r, 9001);
    end(r, 3);
    assert_int_equal(rig_count(r, "tag(vip)"), 2);
    check_events(r, after(1), "");
}

static void test_a_child_without_its_journal_says_so(void **state)
{
    struct rig *r = *state;
    struct index_watch_place place = after(FIRST);
    narrow(r, BORDER, SLOT_COUNT - BORDER, false);
    rig_add(r, 9001);
    watch(r, "w", "true");
    end(r, FIRST + 9);
    assert_int_equal(read_one(r, &place), ERR_TOO_OLD);
}

static void check_forked_child(struct rig *r)
{
    struct index_range range;
    assert_int_equal(index_get_range(r->ix, 0, &range, NULL), ERR_OK);
    assert_true(range.slots.first == BORDER && range.split == SPLIT);
    assert_int_equal(index_slots(r->ix), SLOT_COUNT - BORDER);
    assert_int_equal(rig_count(r, "true"), 3);
    check_events(r, after(FIRST), "+9003");
}

static void test_the_fork_is_in_the_changes_and_in_the_file(void **state)
{
    struct rig *r = *state;
    char *dir = tempdir_make(), path[512];
    (void)snprintf(path, sizeof path, "%s/index", dir);
    fill(r);
    end(r, FIRST + 1);
    assert_int_equal(index_slots(r->ix), 0);
    index_freeze(r->ix, true);
    assert_int_equal(index_save_frozen(r->ix, path, CLUSTER, SHARD, NULL, NULL), ERR_OK);
    fork_child(r);
    end(r, FIRST + 2);
    rig_tag(r, 9003, "vip", true);
    end(r, FIRST + 3);
    for (int is_whole = 0; is_whole < 2; is_whole++) {
        index_freeze(r->ix, is_whole);
        assert_int_equal(index_save_frozen(r->ix, path, CLUSTER, SHARD, NULL, NULL), ERR_OK);
        assert_int_equal(r->ix->saved.changes.bytes == 0, is_whole);
        rig_renew(r);
        assert_int_equal(index_load(r->ix, path, CLUSTER, SHARD, 0, NULL), ERR_OK);
        check_forked_child(r);
    }
    tempdir_remove(dir);
}

static void set_walk_in(struct rig *r, one_id member, bool on)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_WALK_IN, .member = member, .on = on});
}

static void test_walk_ins_stay_hidden_through_merges_forks_and_files(void **state)
{
    struct rig *r = *state;
    char *dir = tempdir_make(), path[512];
    (void)snprintf(path, sizeof path, "%s/index", dir);
    fill(r);
    set_walk_in(r, 1, true);
    set_walk_in(r, 9001, true);
    apply(r, INDEX_AWAY, 1);
    end(r, 1);
    check_events(r, from_all(), "+2 +9002");
    index_freeze(r->ix, true);
    assert_int_equal(index_save_frozen(r->ix, path, CLUSTER, SHARD, NULL, NULL), ERR_OK);
    apply(r, INDEX_BACK, 1);
    set_walk_in(r, 2, true);
    fork_parent(r);
    end(r, 2);
    const uint64_t digest = index_digest(r->ix);
    for (int is_whole = 0; is_whole < 2; is_whole++) {
        index_freeze(r->ix, is_whole);
        assert_int_equal(index_save_frozen(r->ix, path, CLUSTER, SHARD, NULL, NULL), ERR_OK);
        rig_renew(r);
        assert_int_equal(index_load(r->ix, path, CLUSTER, SHARD, 0, NULL), ERR_OK);
        assert_int_equal(index_digest(r->ix), digest);
        assert_int_equal(rig_count(r, "true"), 1);
    }
    set_walk_in(r, 1, false);
    set_walk_in(r, 9001, false); /* it is the child's */
    rig_remove(r, 2);
    end(r, 3);
    check_events(r, after(1), "-2 +1");
    assert_int_equal(rig_count(r, "true"), 2);
    tempdir_remove(dir);
}

static void test_a_running_query_keeps_its_range(void **state)
{
    struct rig *r = *state;
    fill(r);
    end(r, FIRST + 1);
    assert_int_equal(gate_read(&r->ix->gate, 0, NULL), ERR_OK);
    fork_child(r);
    index_end_entry(r->ix, FIRST + 2, 1);
    rig_tag(r, 9003, "vip", true);
    index_end_entry(r->ix, FIRST + 3, 1);
    assert_false(index_publish(r->ix));
    assert_int_equal(index_slots(r->ix), 0);
    gate_read_end(&r->ix->gate);
    rig_publish(r);
    check_forked_child(r);
}

static void test_all_slots_over_several_chunks(void **state)
{
    enum { N = 9 * SLOT_COUNT + 7 };
    struct rig *r = *state;
    for (one_id i = 0; i < N; i++)
        rig_add(r, (i + 1) << 24 | i % SLOT_COUNT << 10);
    narrow(r, 5, 1000, false);
    end(r, 1);
    assert_int_equal(rig_count(r, "true"), 9 * 1000 + 2);
    narrow(r, 6, 1, false);
    end(r, 2);
    assert_int_equal(rig_count(r, "true"), 10);
}

static void test_listings_are_in_use_until_their_last_page(void **state)
{
    struct rig *r = *state;
    struct index_watch_place place = from_all();
    struct index_query q = rig_query(rig_parse(r, "true"));
    uint64_t n;
    fill(r);
    end(r, 1);
    assert_false(index_is_listing(r->ix));
    while (read_one(r, &place) == ERR_OK && place.from == INDEX_WATCH_LISTING)
        assert_true(index_is_listing(r->ix));
    assert_false(index_is_listing(r->ix));
    q.listing = 7;
    assert_int_equal(index_begin_listing(r->ix, &q, &n, NULL), ERR_OK);
    assert_true(index_is_listing(r->ix));
    r->ix->holds.list[0]->used_ms -= INDEX_LISTING_BUSY_MS;
    assert_false(index_is_listing(r->ix));
    assert_int_equal(index_keep_listing(r->ix, 7, NULL), ERR_OK);
    assert_true(index_is_listing(r->ix));
    index_finish_listing(r->ix, 7);
    assert_false(index_is_listing(r->ix));
    assert_int_equal(index_keep_listing(r->ix, 7, NULL), ERR_OK);
    fork_parent(r);
    end(r, 2);
    assert_int_equal(index_keep_listing(r->ix, 7, NULL), ERR_TOO_OLD);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_parent_loses_members_without_transitions),
        TEST(test_the_entry_of_the_fork_belongs_to_the_parent),
        TEST(test_the_child_knows_a_member_that_was_away_all_along),
        TEST(test_a_hidden_member_may_come_as_a_guest),
        TEST(test_a_child_without_its_journal_says_so),
        TEST(test_the_fork_is_in_the_changes_and_in_the_file),
        TEST(test_walk_ins_stay_hidden_through_merges_forks_and_files),
        TEST(test_a_running_query_keeps_its_range),
        TEST(test_all_slots_over_several_chunks),
        TEST(test_listings_are_in_use_until_their_last_page),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
