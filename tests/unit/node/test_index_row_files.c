/* Row files: what a save rewrites, what a scrub leaves, and what a start makes of a bad one. */
#include "metric_totals.h"
#include "watch_rig.h"

#include <index_probes.h>
#include <cluster/rules.h>

#include <glob.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { CHUNKS = 3, EVERY = 64, DAYS = 40 };

struct folder {
    struct rig *rig;
    char *dir, path[512];
};

static int room_for_files = -1; /* the disk takes so many more row files; -1: all */

/* NOLINTBEGIN(*-reserved-identifier): the linker's names */
int __real_fstatvfs(int fd, struct statvfs *out);
int __wrap_fstatvfs(int fd, struct statvfs *out);
int __wrap_fstatvfs(int fd, struct statvfs *out)
{
    *out = (struct statvfs){0};
    if (room_for_files == 0)
        return 0;
    room_for_files -= room_for_files > 0;
    return __real_fstatvfs(fd, out);
}
/* NOLINTEND(*-reserved-identifier) */

static void save(struct folder *f)
{
    rig_publish(f->rig);
    assert_int_equal(index_save(f->rig->ix, f->path, 1, 2, 0, &f->rig->err), ERR_OK);
}

static enum error_code load(struct folder *f)
{
    rig_renew(f->rig);
    return index_load(f->rig->ix, f->path, 1, 2, 0, &f->rig->err);
}

static void order_in_each_chunk(struct rig *r, int32_t day)
{
    for (one_id m = 1; m <= (one_id)CHUNKS * CHUNK_SIZE; m += EVERY)
        rig_order(r, m, day, 1, 1000000, "milk", NULL);
}

static struct folder begin(struct rig *r)
{
    struct folder f = {.rig = r, .dir = tempdir_make()};
    (void)snprintf(f.path, sizeof f.path, "%s/index", f.dir);
    for (one_id m = 1; m <= (one_id)CHUNKS * CHUNK_SIZE; m++)
        rig_add(r, m);
    for (int32_t age = 1; age <= DAYS; age++)
        order_in_each_chunk(r, RIG_TODAY - age);
    save(&f);
    return f;
}

static size_t count_files(const struct folder *f)
{
    glob_t found;
    int rc = glob(tempdir_path(f->dir, "index.[0-9]*"), 0, NULL, &found); /* NOLINT(*-mt-unsafe) */
    size_t n = rc == 0 ? found.gl_pathc : 0;
    globfree(&found);
    return n;
}

static uint64_t files_written(const struct folder *f)
{
    return f->rig->ix->saved.rows->newest;
}

static void test_a_save_rewrites_only_chunks_that_have_changed_enough(void **state)
{
    struct folder f = begin(*state);
    assert_int_equal(files_written(&f), CHUNKS);
    order_in_each_chunk(f.rig, RIG_TODAY - 1);
    save(&f);
    assert_int_equal(files_written(&f), CHUNKS);
    uint64_t digest = index_digest(f.rig->ix);
    assert_int_equal(load(&f), ERR_OK);
    assert_int_equal(index_digest(f.rig->ix), digest);

    for (int32_t age = 2; age <= 4; age++)
        order_in_each_chunk(f.rig, RIG_TODAY - age);
    f.rig->ix->spill_rewrite_bytes = 1;
    for (uint64_t saves = 1; saves <= CHUNKS + 1; saves++) {
        save(&f);
        assert_int_equal(files_written(&f), CHUNKS + (saves < CHUNKS ? saves : CHUNKS));
        assert_int_equal(count_files(&f), CHUNKS);
    }
    assert_int_equal(rig_count(f.rig, "count(order, 365d) = 44"), CHUNKS * CHUNK_SIZE / EVERY);
    tempdir_remove(f.dir);
}

static void test_expired_days_leave_the_files(void **state)
{
    struct folder f = begin(*state);
    int32_t keep_days = (int32_t)f.rig->schema->events[0].keep_days;
    index_expire(f.rig->ix, RIG_TODAY + keep_days - DAYS / 2);
    save(&f);
    assert_int_equal(files_written(&f), 2 * CHUNKS);
    index_expire(f.rig->ix, RIG_TODAY + keep_days);
    save(&f);
    assert_int_equal(count_files(&f), 0);
    tempdir_remove(f.dir);
}

static void test_a_scrub_replaces_its_files_in_several_saves(void **state)
{
    struct folder f = begin(*state);
    struct rig *r = f.rig;
    uint32_t cursor = 0;
    rig_remove(r, 1);
    rig_remove(r, 1 + CHUNK_SIZE);
    while (index_scrub(r->ix, &cursor, false) != INDEX_SCRUB_DONE)
        rig_publish(r);
    r->ix->spill_rewrite_bytes = 1;
    save(&f);
    assert_true(index_has_stale_files(r->ix));
    rig_add(r, 1); /* these take the two ordinals again */
    rig_add(r, 1 + CHUNK_SIZE);
    rig_publish(r);
    save(&f);
    assert_false(index_has_stale_files(r->ix));
    assert_int_equal(files_written(&f), CHUNKS + 2);
    assert_int_equal(rig_count(r, "count(order, 365d) > 0"), CHUNKS * CHUNK_SIZE / EVERY - 2);
    tempdir_remove(f.dir);
}

static void test_rows_that_are_gone_stay_so_after_a_start(void **state)
{
    struct folder f = begin(*state);
    rig_remove(f.rig, 1);
    rig_publish(f.rig);
    core_clean_chunk(&f.rig->ix->core, 0);
    rig_add(f.rig, 1);
    save(&f);
    assert_int_equal(files_written(&f), CHUNKS);
    assert_int_equal(load(&f), ERR_OK);
    assert_int_equal(rig_count(f.rig, "count(order, 365d) > 0"), CHUNKS * CHUNK_SIZE / EVERY - 1);
    tempdir_remove(f.dir);
}

static void test_a_bad_or_missing_file_refuses_the_index(void **state)
{
    struct folder f = begin(*state);
    char path[600];
    (void)snprintf(path, sizeof path, "%s.2", f.path);
    FILE *file = fopen(path, "r+b");
    assert_true(file && fseek(file, 5000, SEEK_SET) == 0 && fputs("damage", file) >= 0 &&
                fclose(file) == 0);
    assert_int_equal(load(&f), ERR_CORRUPT);
    assert_int_equal(count_files(&f), CHUNKS - 1);
    assert_int_equal(load(&f), ERR_CORRUPT);
    file = fopen(path, "wb");
    assert_true(file && fputs("too short", file) >= 0 && fclose(file) == 0);
    assert_int_equal(load(&f), ERR_CORRUPT);
    assert_int_equal(unlink(f.path), 0);
    assert_int_equal(load(&f), ERR_NOT_FOUND);
    assert_int_equal(count_files(&f), 0);
    tempdir_remove(f.dir);
}

static void test_a_forgotten_combination_gives_its_number_to_the_next(void **state)
{
    struct folder f = begin(*state);
    struct rig *r = f.rig;
    uint32_t cursor = 0;
    rig_order(r, 2, RIG_TODAY, 1, 0, "secret", NULL);
    rig_order(r, 3, RIG_TODAY, 1, 0, "tea", NULL);
    rig_order(r, 4, RIG_TODAY, 1, 0, "rice", NULL);
    rig_remove(r, 2);
    rig_remove(r, 4);
    while (index_scrub(r->ix, &cursor, false) != INDEX_SCRUB_DONE) {
        if (cursor == CHUNKS) /* the chunk has been marked */
            rig_order(r, 5, RIG_TODAY, 1, 0, "rice", NULL);
    }
    save(&f);
    assert_int_equal(load(&f), ERR_OK);
    const struct metric *x = &r->ix->core.events[0].metric;
    assert_int_equal(x->values[0].n, 3);
    rig_order(r, 6, RIG_TODAY, 1, 0, "wine", NULL);
    rig_publish(r);
    assert_int_equal(x->combos[METRIC_OWN].n, 4);
    assert_int_equal(rig_count(r, "count(order where category in (tea, rice, wine), 1d) = 1"), 3);
    tempdir_remove(f.dir);
}

static void test_rows_that_watches_read_count_as_work(void **state)
{
    struct folder f = begin(*state);
    uint64_t work[2];
    index_set_today(f.rig->ix, RIG_TODAY);
    for (uint64_t i = 0; i < 2; i++) {
        watch(f.rig, "s", i ? "count(order where category = milk, 365d) > 50" : "tag(t)");
        end(f.rig, 2 * i + 1);
        index_freeze(f.rig->ix, false);
        rig_order(f.rig, 1, RIG_TODAY, 1, 0, "milk", NULL);
        end(f.rig, 2 * i + 2);
        index_freeze(f.rig->ix, false);
        work[i] = f.rig->ix->saved.frozen.work;
    }
    assert_true(work[0] < 10 && work[1] > 100);
    tempdir_remove(f.dir);
}

enum { PERIODS = 4, FIRST_DAY = RIG_TODAY - PERIODS * METRIC_PERIOD_DAYS };
_Static_assert(RIG_TODAY % METRIC_PERIOD_DAYS == 0, "today begins a period");

/* Each of so many members orders on the first two days of each period. Each period can be a file.
 */
static struct folder begin_periods(struct rig *r, one_id members)
{
    struct folder f = {.rig = r, .dir = tempdir_make()};
    (void)snprintf(f.path, sizeof f.path, "%s/index", f.dir);
    for (one_id m = 1; m <= members; m++)
        rig_add(r, m);
    for (int32_t i = 0; i < 2 * PERIODS; i++) {
        for (one_id m = members; m > 0; m--)
            rig_order(r, m, FIRST_DAY + i / 2 * METRIC_PERIOD_DAYS + i % 2, 1, 0, "milk", NULL);
    }
    r->ix->spill_file_bytes = 1;
    return f;
}

static void expect_same_after_a_start(struct folder *f)
{
    const uint64_t digest = index_digest(f->rig->ix);
    assert_int_equal(load(f), ERR_OK);
    assert_int_equal(index_digest(f->rig->ix), digest);
    f->rig->ix->spill_file_bytes = 1;
}

static void test_new_and_late_rows_leave_the_files_of_other_days_alone(void **state)
{
    struct rig *r = *state;
    struct folder f = begin_periods(r, 3);
    save(&f);
    assert_int_equal(files_written(&f), PERIODS);
    expect_same_after_a_start(&f);
    rig_order(r, 1, FIRST_DAY + METRIC_PERIOD_DAYS + 5, 1, 0, "milk", NULL);
    save(&f);
    assert_int_equal(files_written(&f), PERIODS + 1);
    rig_order(r, 1, RIG_TODAY, 1, 0, "milk", NULL); /* the last file becomes two */
    save(&f);
    assert_int_equal(files_written(&f), PERIODS + 3);
    assert_int_equal(count_files(&f), PERIODS + 1);
    expect_same_after_a_start(&f);
    assert_int_equal(rig_count(r, "count(order, 365d) = 10"), 1);
    index_expire(r->ix,
                 FIRST_DAY + 2 * METRIC_PERIOD_DAYS + (int32_t)r->schema->events[0].keep_days - 1);
    save(&f);
    assert_int_equal(count_files(&f), PERIODS - 1);
    assert_int_equal(r->ix->core.events[0].metric.chunks->n_partitions, PERIODS - 1);
    assert_int_equal(rig_count(r, "count(order, 365d) = 4"), 2);
    tempdir_remove(f.dir);
}

static void test_a_partition_that_does_not_fit_the_disk_leaves_no_files(void **state)
{
    struct rig *r = *state;
    struct folder f = begin_periods(r, 3);
    rig_publish(r);
    for (int tries = 0; tries < 2; tries++) {
        room_for_files = PERIODS - 1;
        const enum error_code code = index_save(r->ix, f.path, 1, 2, 0, &r->err);
        room_for_files = -1;
        assert_int_equal(code, ERR_DISK_FULL);
        assert_int_equal(count_files(&f), 0);
        assert_int_equal(row_files_next(r->ix->saved.rows, 0), 0);
    }
    save(&f);
    assert_int_equal(count_files(&f), PERIODS);
    expect_same_after_a_start(&f);
    assert_int_equal(rig_count(r, "count(order, 365d) = 8"), 3);
    tempdir_remove(f.dir);
}

static bool is_sorted(const struct rig *r)
{
    return r->ix->core.events[0].metric.chunks->blocks->is_sorted;
}

static void test_earlier_rules_keep_one_unsorted_file(void **state)
{
    struct rig *r = *state;
    assert_true(index_switch_rules(r->ix, RULES_TABLES - 1));
    struct folder f = begin_periods(r, 3);
    save(&f);
    assert_true(count_files(&f) == 1 && !is_sorted(r));
    expect_same_after_a_start(&f); /* with the newest rules */
    rig_order(r, 1, RIG_TODAY - 1, 1, 0, "milk", NULL);
    rig_order(r, 2, RIG_TODAY - 1, 1, 0, "milk", NULL);
    save(&f);
    assert_true(count_files(&f) == PERIODS && is_sorted(r));
    assert_int_equal(rig_count(r, "count(order, 365d) = 9"), 2);
    tempdir_remove(f.dir);
}

static void test_each_file_has_its_own_gone_positions(void **state)
{
    struct rig *r = *state;
    struct folder f = begin_periods(r, 3);
    save(&f);
    rig_remove(r, 2);
    rig_publish(r);
    core_clean_chunk(&r->ix->core, 0);
    rig_add(r, 4); /* it takes the ordinal */
    rig_order(r, 4, FIRST_DAY + METRIC_PERIOD_DAYS, 1, 0, "milk", NULL);
    save(&f);
    rig_remove(r, 3);
    rig_publish(r);
    core_clean_chunk(&r->ix->core, 0);
    rig_add(r, 5);
    save(&f);
    assert_int_equal(files_written(&f), PERIODS + 1);
    for (int starts = 0; starts < 2; starts++) {
        assert_int_equal(rig_count(r, "count(order, 365d) = 1"), 1);
        assert_int_equal(rig_count(r, "days(order, 365d) = 1"), 1);
        assert_int_equal(rig_count(r, "count(order where category = milk, 365d) = 0"), 1);
        expect_same_after_a_start(&f);
    }
    tempdir_remove(f.dir);
}

/* Of an entry that changes one member. */
static uint64_t work_of_a_watch(struct rig *r, one_id member, uint64_t entry)
{
    index_freeze(r->ix, false);
    rig_tag(r, member, "t", true);
    end(r, entry);
    index_freeze(r->ix, false);
    return r->ix->saved.frozen.work;
}

static void test_sorted_files_are_read_only_at_the_wanted_members(void **state)
{
    enum { MEMBERS = 30000 };
    static const one_id EDGES[] = {1, 64, 65, 12345, MEMBERS};
    struct rig *r = *state;
    struct folder f = begin_periods(r, MEMBERS);
    index_set_today(r->ix, RIG_TODAY);
    r->ix->core.kept_bytes_max = 1;
    watch(r, "s", "count(order where category = milk, 365d) = 8 and tag(t)");
    end(r, 1);
    const uint64_t unsorted = work_of_a_watch(r, 2, 2);
    save(&f);
    assert_true(work_of_a_watch(r, 3, 3) * 10 < unsorted);
    for (size_t i = 0; i < sizeof EDGES / sizeof *EDGES; i++) {
        rig_tag(r, EDGES[i], "one", true);
        rig_tag(r, EDGES[i], "all", true);
        rig_publish(r);
        assert_int_equal(rig_count(r, "tag(one) and days(order, 365d) = 8"), 1);
        assert_int_equal(rig_count(r, "tag(all) and top(order.category, 365d) = milk"), i + 1);
        rig_tag(r, EDGES[i], "one", false);
    }
    tempdir_remove(f.dir);
}

static void test_a_rebuild_keeps_only_one_chunk_of_rows_in_ram(void **state)
{
    struct rig *r = *state;
    struct folder f = begin_periods(r, 3);
    save(&f);
    rig_renew(r);
    for (one_id m = 1; m <= 2 * CHUNK_SIZE + 1; m++) {
        index_spill_full_chunk(r->ix, f.path);
        rig_add(r, m);
        rig_order(r, m, RIG_TODAY, 1, 0, "milk", NULL);
    }
    const struct metric_chunk *chunks = r->ix->core.events[0].metric.chunks;
    assert_int_equal(metric_chunk_bytes(&chunks[0], false) + metric_chunk_bytes(&chunks[1], false),
                     0);
    assert_int_equal(count_files(&f), 2);
    save(&f);
    expect_same_after_a_start(&f);
    assert_int_equal(rig_count(r, "count(order, 1d) = 1"), 2 * CHUNK_SIZE + 1);
    tempdir_remove(f.dir);
}

static void test_a_scrub_reads_a_large_chunk_in_several_steps(void **state)
{
    enum { MEMBERS = 60000, DAYS_OF_ALL = 20 };
    struct rig *r = *state;
    uint32_t cursor = 0, steps = 0;
    for (one_id m = 1; m <= MEMBERS; m++)
        rig_add(r, m);
    for (int32_t age = DAYS_OF_ALL; age > 0; age--) {
        for (one_id m = 1; m <= MEMBERS; m++)
            rig_view(r, m, RIG_TODAY - age, 1, "milk");
    }
    rig_view(r, 1, RIG_TODAY, 1, "secret");
    rig_view(r, 2, RIG_TODAY, 1, "tea");
    rig_remove(r, 1);
    while (index_scrub(r->ix, &cursor, false) != INDEX_SCRUB_DONE)
        steps++;
    rig_publish(r);
    assert_int_equal(steps, 2);
    const struct event_index *views =
        core_event(&r->ix->core, name_id_of(NAME_EVENT, bytes_of_str("view")));
    assert_int_equal(views->metric.values[0].used, 2);
    assert_int_equal(rig_count(r, "count(view where category = tea, 1d) = 1"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_save_rewrites_only_chunks_that_have_changed_enough),
        TEST(test_expired_days_leave_the_files),
        TEST(test_a_scrub_replaces_its_files_in_several_saves),
        TEST(test_rows_that_are_gone_stay_so_after_a_start),
        TEST(test_a_bad_or_missing_file_refuses_the_index),
        TEST(test_a_forgotten_combination_gives_its_number_to_the_next),
        TEST(test_rows_that_watches_read_count_as_work),
        TEST(test_new_and_late_rows_leave_the_files_of_other_days_alone),
        TEST(test_a_partition_that_does_not_fit_the_disk_leaves_no_files),
        TEST(test_earlier_rules_keep_one_unsorted_file),
        TEST(test_each_file_has_its_own_gone_positions),
        TEST(test_sorted_files_are_read_only_at_the_wanted_members),
        TEST(test_a_rebuild_keeps_only_one_chunk_of_rows_in_ram),
        TEST(test_a_scrub_reads_a_large_chunk_in_several_steps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
