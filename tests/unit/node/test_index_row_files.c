/* Row files: what a save rewrites, what a scrub leaves, and what a start makes of a bad one. */
#include "watch_rig.h"

#include <glob.h>
#include <unistd.h>

enum { CHUNKS = 3, EVERY = 64, DAYS = 40 };

struct folder {
    struct rig *rig;
    char *dir, path[512];
};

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

static void test_without_row_files_a_scrub_leaves_no_free_number(void **state)
{
    struct rig *r = *state;
    uint32_t cursor = 0;
    for (one_id m = 1; m <= 2; m++) {
        rig_add(r, m);
        rig_order(r, m, RIG_TODAY, 1, 0, m == 1 ? "secret" : "tea", NULL);
    }
    rig_remove(r, 1);
    while (index_scrub(r->ix, &cursor, false) != INDEX_SCRUB_DONE)
        continue;
    rig_publish(r);
    assert_int_equal(r->ix->core.events[0].metric.combos[METRIC_OWN].n, 1);
    assert_int_equal(rig_count(r, "count(order where category = tea, 1d) = 1"), 1);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_save_rewrites_only_chunks_that_have_changed_enough),
        TEST(test_expired_days_leave_the_files),
        TEST(test_a_scrub_replaces_its_files_in_several_saves),
        TEST(test_rows_that_are_gone_stay_so_after_a_start),
        TEST(test_a_bad_or_missing_file_refuses_the_index),
        TEST(test_a_forgotten_combination_gives_its_number_to_the_next),
        TEST(test_without_row_files_a_scrub_leaves_no_free_number),
        TEST(test_rows_that_watches_read_count_as_work),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
