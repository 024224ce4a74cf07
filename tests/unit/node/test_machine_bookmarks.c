/* Bookmarks in the machine: compare-and-set, retries, bounds. */
#include "machine_rig.h"

#include <proto/bookmark.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct reply set(struct world *w, const char *name, const char *value, uint32_t replaces)
{
    struct command c = {.type = COMMAND_BOOKMARK_SET,
                        .name = bytes_of_str(name),
                        .content = bytes_of_str(value),
                        .version = replaces};
    return world_run_at(w, 0, &c);
}

/* Returns the number of rows, and the last one. */
static size_t get(struct world *w, const char *name, struct bookmark_row *last)
{
    struct reply r;
    struct command c = {.type = COMMAND_BOOKMARKS, .name = bytes_of_str(name)};
    machine_read(w->machines[0], w->now, &c, &w->arena, &r);
    assert_int_equal(r.status, REPLY_OK);
    struct reader rows = reader_of(r.rows);
    size_t n = 0;
    while (bookmark_row_next(&rows, last))
        n++;
    assert_true(rows.ok);
    return n;
}

static void test_bookmark_takes_one_of_two_writers(void **state)
{
    struct world *w = *state;
    struct bookmark_row row = {0};
    assert_int_equal(set(w, "a", "first", 7).error, ERR_CONFLICT);
    assert_int_equal(get(w, "a", &row), 0);
    assert_int_equal(set(w, "a", "first", 0).status, REPLY_OK);
    assert_int_equal(set(w, "a", "rival", 0).error, ERR_CONFLICT);
    assert_int_equal(set(w, "a", "second", 1).status, REPLY_OK);
    assert_int_equal(set(w, "a", "first", 0).error, ERR_CONFLICT);
    assert_int_equal(set(w, "ab", "other", 0).status, REPLY_OK);
    world_reopen(w);
    assert_int_equal(get(w, "", &row), 2);
    assert_int_equal(get(w, "a", &row), 1);
    assert_int_equal(row.version, 2);
    assert_true(bytes_equal(row.value, bytes_of_str("second")));
    world_check(w);
    world_replay(w);
}

static void test_bookmark_retry_changes_nothing(void **state)
{
    struct world *w = *state;
    struct bookmark_row row = {0};
    assert_int_equal(set(w, "a", "same", 0).status, REPLY_OK);
    w->now += 500;
    assert_int_equal(set(w, "a", "same", 0).status, REPLY_OK);
    assert_int_equal(get(w, "a", &row), 1);
    assert_int_equal(row.version, 1);
    assert_int_equal(row.age_ms, 500);
    uint64_t digest = machine_digest(w->machines[0]);
    assert_int_equal(set(w, "a", "same", 1).status, REPLY_OK);
    assert_int_equal(get(w, "a", &row), 1);
    assert_int_equal(row.version, 2);
    assert_int_equal(row.age_ms, 0);
    assert_int_not_equal(machine_digest(w->machines[0]), digest);
}

static void test_only_an_idle_bookmark_gives_way(void **state)
{
    struct world *w = *state;
    struct bookmark_row row;
    w->options.watch_idle_days = 7;
    world_reopen(w);
    for (int i = 0; i < BOOKMARKS_MAX; i++, w->now++) {
        char name[16];
        (void)snprintf(name, sizeof name, "n%d", i);
        assert_int_equal(set(w, name, "", 0).status, REPLY_OK);
    }
    assert_int_equal(set(w, "new", "", 0).error, ERR_TOO_LARGE);
    w->now += (msec_t)8 * MSEC_PER_DAY;
    assert_int_equal(set(w, "n0", "in use", 1).status, REPLY_OK);
    assert_int_equal(set(w, "new", "", 0).status, REPLY_OK);
    assert_int_equal(get(w, "", &row), BOOKMARKS_MAX);
    assert_int_equal(get(w, "n0", &row), 1);
    assert_int_equal(get(w, "n1", &row), 0);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {TEST(test_bookmark_takes_one_of_two_writers),
                                       TEST(test_bookmark_retry_changes_nothing),
                                       TEST(test_only_an_idle_bookmark_gives_way)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
