/* Checkpoints of the index: whatever happens to its files, a start gives the index exactly as it
 * was at some log index, or nothing. */
#include "file_search.h"
#include "watch_rig.h"

#include <errno.h>
#include <index_probes.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MEMBERS = 200, ENTRIES_MAX = 2000, CLUSTER = 1, SHARD = 2 };

/* --- a disk that fails --- */

static struct {
    int calls_left; /* before one fails; negative: none does */
    bool is_crash;  /* all later calls fail too */
    bool has_failed;
} disk = {.calls_left = -1};

static bool fails(void)
{
    bool does = disk.calls_left-- == 0 || (disk.has_failed && disk.is_crash);
    disk.has_failed = disk.has_failed || does;
    if (does)
        errno = ENOSPC;
    return does;
}

/* NOLINTBEGIN(*-reserved-identifier) */
#define FAILING(type, name, parameters, arguments)                                                 \
    type __real_##name parameters;                                                                 \
    type __wrap_##name parameters;                                                                 \
    type __wrap_##name parameters                                                                  \
    {                                                                                              \
        return fails() ? -1 : __real_##name arguments;                                             \
    }
FAILING(int, fsync, (int fd), (fd))
FAILING(int, unlink, (const char *path), (path))
FAILING(int, rename, (const char *from, const char *to), (from, to))
FAILING(ssize_t, write, (int fd, const void *data, size_t n), (fd, data, n > 4096 ? n / 2 : n))
/* NOLINTEND(*-reserved-identifier) */

/* --- a replica --- */

struct world {
    struct rig *rig;
    struct model model;
    char *dir, path[512], changes[512];
    uint64_t applied, frozen;
    int32_t today;
    uint64_t digests[ENTRIES_MAX]; /* by log index */
};

static uint64_t digest_of(struct index *ix)
{
    uint64_t digest = index_digest(ix) + (uint64_t)ix->core.today + ix->core.crossings.sum;
    const struct watch *w = ix->core.watches.slots[0];
    for (uint32_t i = 0; w && i < w->journal.n; i++) {
        const struct journal_transition *t = journal_at(&w->journal, i);
        digest = digest * 31 + (t->member ^ t->stamp << 8 ^ t->log_index << 32);
    }
    return digest;
}

static void end_entry(struct world *w)
{
    assert_true(++w->applied < ENTRIES_MAX);
    end(w->rig, w->applied);
    w->digests[w->applied] = digest_of(w->rig->ix);
}

static void play(struct world *w, uint64_t entries)
{
    struct rng *rng = &w->model.rng;
    for (; entries > 0; entries--) {
        for (uint64_t n = rng_below(rng, 12); n > 0; n--)
            model_step(&w->model);
        struct index_op crossed = {.kind = INDEX_CROSSED, .crossings = {1, -1, w->applied}};
        index_apply(w->rig->ix, &crossed);
        if (rng_below(rng, 10) == 0) {
            index_expire(w->rig->ix, ++w->today);
            index_set_today(w->rig->ix, w->today);
        }
        if (rng_below(rng, 20) == 0)
            watch(w->rig, "s", w->applied % 2 ? "count(order, 20d) >= 1" : "tag(t1)");
        end_entry(w);
    }
}

static void freeze(struct world *w, bool is_whole)
{
    index_freeze(w->rig->ix, is_whole);
    w->frozen = w->applied;
}

static enum error_code save(struct world *w)
{
    return index_save_frozen(w->rig->ix, w->path, CLUSTER, SHARD, NULL, &w->rig->err);
}

static void checkpoint(struct world *w, uint64_t entries, bool is_whole)
{
    play(w, entries);
    freeze(w, is_whole);
    assert_int_equal(save(w), ERR_OK);
}

static struct world *world_open(struct rig *r, uint64_t seed)
{
    struct world *w = calloc(1, sizeof *w);
    assert_non_null(w);
    rig_renew(r);
    w->rig = r;
    w->dir = tempdir_make();
    w->today = RIG_TODAY;
    (void)snprintf(w->path, sizeof w->path, "%s/index", w->dir);
    (void)snprintf(w->changes, sizeof w->changes, "%s/index.changes", w->dir);
    model_init(&w->model, r, MEMBERS, seed);
    for (size_t i = 0; i < MEMBERS / 2; i++)
        model_fill(&w->model, &w->model.members[i]);
    index_set_today(r->ix, RIG_TODAY);
    watch(r, "s", "tag(t0) or points > 50");
    checkpoint(w, 1, false);
    return w;
}

static void world_close(struct world *w)
{
    model_close(&w->model);
    tempdir_remove(w->dir);
    free(w);
}

static struct index *load(const struct world *w)
{
    struct index *ix = index_new(w->rig->schema);
    if (index_load(ix, w->path, CLUSTER, SHARD, 0, &w->rig->err) != ERR_OK)
        fail_msg("%s", w->rig->err.msg);
    assert_int_equal(digest_of(ix), w->digests[index_applied(ix)]);
    return ix;
}

/* The log index that a start reaches. */
static uint64_t reached(const struct world *w)
{
    struct index *ix = load(w);
    uint64_t applied = index_applied(ix);
    index_free(ix);
    return applied;
}

static void restart(struct world *w)
{
    index_free(w->rig->ix);
    w->rig->ix = load(w);
    index_allow_row_files(w->rig->ix, 1);
    assert_int_equal(index_applied(w->rig->ix), w->applied);
}

static size_t size_of(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? (size_t)st.st_size : 0;
}

static struct buf read_file(const char *path)
{
    struct buf b = {0};
    size_t n = size_of(path);
    FILE *f = fopen(path, "rb");
    assert_non_null(f);
    b.len = fread(buf_reserve(&b, n), 1, n, f);
    assert_int_equal(fclose(f), 0);
    return b;
}

static void write_file(const char *path, const uint8_t *data, size_t n)
{
    FILE *f = fopen(path, "wb");
    assert_true(f && fwrite(data, 1, n, f) == n && fclose(f) == 0);
}

/* --- tests --- */

static void test_a_start_reaches_each_checkpoint(void **state)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct world *w = world_open(*state, seed);
        struct rng rng = rng_of_seed(seed);
        unsigned appends = 0;
        for (int round = 0; round < 40; round++) {
            play(w, rng_below(&rng, 6));
            freeze(w, rng_below(&rng, 8) == 0);
            play(w, rng_below(&rng, 3)); /* a whole save includes these */
            if (rng_below(&rng, 10) == 0)
                continue;
            assert_int_equal(save(w), ERR_OK);
            appends += size_of(w->changes) > 0;
            uint64_t applied = reached(w);
            assert_in_range(applied, w->frozen, w->applied);
            if (applied == w->applied && rng_below(&rng, 2))
                restart(w);
        }
        assert_in_range(appends, 15, 39);
        world_close(w);
    }
}

static void test_changes_do_not_outgrow_the_file(void **state)
{
    struct world *w = world_open(*state, 1);
    size_t most = 0;
    do {
        most = size_of(w->changes);
        assert_true(most <= size_of(w->path) + 64);
        checkpoint(w, 20, false);
    } while (size_of(w->changes) > 0);
    assert_true(most > size_of(w->path) / 2);
    assert_int_equal(reached(w), w->applied);
    world_close(w);
}

static void test_changes_that_are_slow_to_apply_are_not_appended(void **state)
{
    struct world *w = world_open(*state, 1);
    checkpoint(w, 5, false);
    uint64_t work = w->rig->ix->saved.changes.work;
    restart(w);
    assert_in_range(w->rig->ix->saved.changes.work, work - work / 10, work);
    w->rig->ix->saved.changes.work = UINT32_MAX;
    checkpoint(w, 1, false);
    assert_int_equal(size_of(w->changes), 0);
    world_close(w);
}

static void test_a_torn_or_damaged_frame_ends_the_changes(void **state)
{
    struct world *w = world_open(*state, 2);
    uint64_t first = w->applied;
    checkpoint(w, 1, false);
    size_t border = size_of(w->changes);
    checkpoint(w, 1, false);
    struct buf good = read_file(w->changes);
    for (size_t at = 0; at < good.len; at += at < 40 || at - border < 30 ? 1 : 7) {
        write_file(w->changes, good.data, at);
        assert_int_equal(reached(w), first + (at >= border));
        good.data[at] ^= 0x10;
        write_file(w->changes, good.data, good.len);
        assert_int_equal(reached(w), first + (at >= border));
        good.data[at] ^= 0x10;
    }
    buf_put(&good, "the start of a frame that was torn", 34);
    write_file(w->changes, good.data, good.len);
    restart(w);
    checkpoint(w, 2, false);
    assert_true(size_of(w->changes) > good.len);
    assert_int_equal(reached(w), w->applied);
    buf_free(&good);
    world_close(w);
}

static void test_stale_and_foreign_changes_are_removed(void **state)
{
    struct world *w = world_open(*state, 3);
    checkpoint(w, 3, false);
    struct buf old = read_file(w->changes);
    checkpoint(w, 1, true);
    write_file(w->changes, old.data, old.len);
    assert_int_equal(reached(w), w->applied);
    assert_int_equal(size_of(w->changes), 0);
    world_close(w);

    w = world_open(*state, 4); /* the same shard and log index, after another history */
    write_file(w->changes, old.data, old.len);
    assert_int_equal(reached(w), 1);
    write_file(w->changes, old.data, old.len);
    assert_int_equal(unlink(w->path), 0);
    rig_renew(w->rig);
    assert_int_equal(index_load(w->rig->ix, w->path, CLUSTER, SHARD, 0, NULL), ERR_NOT_FOUND);
    assert_int_equal(size_of(w->changes), 0);
    buf_free(&old);
    world_close(w);
}

/* False: the save has fewer steps. */
static bool fail_at(struct world *w, int step, bool is_crash, bool is_whole)
{
    uint64_t durable = w->applied;
    play(w, 1);
    freeze(w, is_whole);
    disk.calls_left = step;
    disk.is_crash = is_crash;
    enum error_code code = save(w);
    bool has_failed = disk.has_failed;
    disk.calls_left = -1;
    disk.has_failed = false;
    assert_int_equal(code, has_failed ? ERR_DISK_FULL : ERR_OK);
    assert_in_range(reached(w), has_failed ? durable : w->applied, w->applied);
    if (step % 2) {
        assert_int_equal(save(w), ERR_OK);
        assert_int_equal(reached(w), w->applied);
    }
    checkpoint(w, 1, false);
    assert_int_equal(reached(w), w->applied);
    return has_failed;
}

static void test_a_full_disk_or_a_crash_at_each_step(void **state)
{
    for (int kind = 0; kind < 4; kind++) {
        struct world *w = world_open(*state, 5);
        int step = 0;
        do
            checkpoint(w, 0, kind < 2);
        while (fail_at(w, step++, kind % 2, kind >= 2));
        assert_true(step > 4);
        world_close(w);
    }
}

static void test_a_scrub_leaves_no_byte_in_either_file(void **state)
{
    struct world *w = world_open(*state, 6);
    struct bytes secret = bytes_of_str("a secret name");
    uint32_t cursor = 0;
    rig_add(w->rig, 1000);
    rig_value(w->rig, 1000, "nickname", "a secret name", true);
    checkpoint(w, 1, false);
    assert_true(file_has(w->changes, secret));
    rig_value(w->rig, 1000, "city", "a secret name", true);
    index_apply(w->rig->ix, &(struct index_op){.kind = INDEX_ERASE, .member = 1000});
    end_entry(w);
    while (index_scrub(w->rig->ix, &cursor, false) != INDEX_SCRUB_DONE)
        continue;
    checkpoint(w, 1, true);
    assert_int_not_equal(access(w->changes, F_OK), 0);
    checkpoint(w, 1, false);
    assert_false(file_has(w->changes, secret) || file_has(w->path, secret));
    world_close(w);
}

static void test_a_schema_change_saves_whole_but_not_inside_its_entry(void **state)
{
    struct world *w = world_open(*state, 7);
    checkpoint(w, 1, false);
    freeze(w, true);
    rig_order(w->rig, 1, RIG_TODAY, 1, 1000000, "milk", NULL);
    assert_true(index_switch_schema(w->rig->ix, w->rig->schema));
    assert_int_equal(save(w), ERR_BUSY);
    end_entry(w);
    assert_int_equal(save(w), ERR_OK);
    checkpoint(w, 1, false);
    assert_int_equal(size_of(w->changes), 0);
    assert_int_equal(reached(w), w->applied);
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_start_reaches_each_checkpoint),
        TEST(test_changes_do_not_outgrow_the_file),
        TEST(test_changes_that_are_slow_to_apply_are_not_appended),
        TEST(test_a_torn_or_damaged_frame_ends_the_changes),
        TEST(test_stale_and_foreign_changes_are_removed),
        TEST(test_a_full_disk_or_a_crash_at_each_step),
        TEST(test_a_scrub_leaves_no_byte_in_either_file),
        TEST(test_a_schema_change_saves_whole_but_not_inside_its_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
