/* Runs and folds: beside checkpoints and readers, and with a crash or a full disk at every step. */
#include "locator.h"
#include "patch.h"

#include <base/hash.h>
#include <base/rng.h>
#include <store/store.h>

#include <file_search.h>
#include <tempdir.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { KEYS = 300, STEP = 12000, ALL = 1 << 30, VALUE_MAX = 6000 };
#ifdef EMULATED
enum { MAP_BYTES = 16 << 20 }; /* qemu keeps a record of each page that was ever mapped */
#else
enum { MAP_BYTES = 1 << 30 };
#endif

/* --- faults: the call with this number crashes, or finds the disk full --- */

static struct {
    _Atomic int left; /* 0: none */
    bool is_crash;
} fault;

static bool strikes(bool needs_space)
{
    if (fault.left == 0 || !(fault.is_crash || needs_space) || --fault.left > 0)
        return false;
    if (fault.is_crash)
        _exit(0);
    errno = ENOSPC;
    return true;
}

/* NOLINTBEGIN(*-reserved-identifier): the linker's names */
#define FAULTY(name, parameters, arguments, needs_space, failure)                                  \
    int __real_##name parameters;                                                                  \
    int __wrap_##name parameters;                                                                  \
    int __wrap_##name parameters                                                                   \
    {                                                                                              \
        return strikes(needs_space) ? (failure) : __real_##name arguments;                         \
    }
/* NOLINTEND(*-reserved-identifier) */
FAULTY(rename, (const char *a, const char *b), (a, b), true, -1)
FAULTY(unlink, (const char *a), (a), false, -1)
FAULTY(ftruncate, (int fd, off_t n), (fd, n), true, -1)
FAULTY(posix_fallocate, (int fd, off_t at, off_t n), (fd, at, n), true, ENOSPC)
FAULTY(mdb_put, (MDB_txn * t, MDB_dbi d, MDB_val *k, MDB_val *v, unsigned f), (t, d, k, v, f), true,
       ENOSPC) /* the stamp, just before each commit */

/* --- the state after a number of rounds follows from that number --- */

static struct store_room table_room = {.most_bytes = 1 << 20};
static char *dir;
static struct store *store;

static enum error_code try_open(struct error *err)
{
    struct store_options o = {
        .path = dir, .map_bytes = MAP_BYTES, .cluster_id = 1, .room = &table_room};
    return store_open(&o, &store, err);
}

static void reopen(void)
{
    struct error err;
    store_close(store);
    if (try_open(&err) != ERR_OK)
        fail_msg("%s", err.msg);
}

static struct bytes key_of(size_t i, char *room)
{
    return bytes_of(room, (size_t)sprintf(room, "%05zu", i));
}

static unsigned dice(size_t i, uint64_t round)
{
    return round == 1 ? 1 : (unsigned)(hash_u64(i * 1000003 + round) % 12);
}

/* Neighbouring versions of a row differ in a few bytes. False: it is deleted. */
static bool value_of(size_t i, uint64_t round, uint8_t *room, struct bytes *out)
{
    while (round > 0 && dice(i, round) > 4)
        round--;
    if (round == 0 || dice(i, round) == 0)
        return false;
    size_t len = (i % 50 == 0 ? 5000 : i % 200) + round % 7;
    for (size_t k = 0; k < len; k++)
        room[k] = (uint8_t)(hash_u64(i << 20 | k) + (k % 64 == 9 ? round : 0));
    *out = bytes_of(room, len);
    return true;
}

static void freeze_round(void)
{
    uint64_t round = store_durable_index(store) + 1;
    uint8_t room[VALUE_MAX];
    char key[16];
    for (size_t i = 0; i < KEYS; i++) {
        struct bytes value;
        if (dice(i, round) == 0)
            store_del(store, key_of(i, key));
        else if (dice(i, round) <= 4 && value_of(i, round, room, &value))
            store_put(store, key_of(i, key), value);
    }
    store_freeze(store, round);
}

static void write_frozen(void)
{
    struct error err;
    while (store_write_frozen(store, &err) != ERR_OK) {
        if (err.code != ERR_DISK_FULL)
            fail_msg("%s", err.msg);
    }
    store_release_frozen(store);
}

static void write_round(void)
{
    freeze_round();
    write_frozen();
}

static bool step(uint64_t bytes)
{
    struct error err;
    bool is_done;
    enum error_code rc = store_fold_step(store, bytes, &is_done, &err);
    if (rc != ERR_OK && rc != ERR_DISK_FULL)
        fail_msg("%s", err.msg);
    return rc == ERR_OK && is_done;
}

static void end_fold(void)
{
    while (!step(ALL))
        ;
    store_refresh(store);
}

static void fold(void)
{
    assert_true(store_fold_begin(store));
    end_fold();
}

static bool check_row(void *ctx, struct bytes key, struct bytes value)
{
    struct store *s = ((void **)ctx)[0];
    uint8_t room[VALUE_MAX];
    struct bytes expected = {0}, again;
    size_t i = 0;
    for (size_t k = 0; k < key.len; k++)
        i = i * 10 + key.data[k] - '0';
    assert_true(value_of(i, store_durable_index(s), room, &expected));
    assert_true(store_get(s, key, &again) && bytes_equal(again, expected));
    assert_true(bytes_equal(value, expected));
    ++*(uint64_t *)((void **)ctx)[1];
    return true;
}

static void assert_rows(struct store *s)
{
    uint8_t room[VALUE_MAX];
    char key[16];
    uint64_t present = 0, scanned = 0;
    for (size_t i = 0; i < KEYS; i++) {
        struct bytes value;
        bool is_there = value_of(i, store_durable_index(s), room, &value);
        assert_int_equal(store_get(s, key_of(i, key), &value), is_there);
        present += is_there;
    }
    store_scan(s, bytes_of(NULL, 0), check_row, (void *[]){s, &scanned});
    assert_int_equal(scanned, present);
    assert_int_equal(store_rows(s), present);
    assert_int_equal(store_error(s, NULL), ERR_OK);
}

static bool has_file(const char *name)
{
    return access(tempdir_path(dir, name), F_OK) == 0;
}

static bool has_secret(void)
{
    bool has = false;
    DIR *d = opendir(dir);
    for (struct dirent *e; (e = readdir(d));) /* NOLINT(concurrency-mt-unsafe) */
        has = has || (e->d_name[0] != '.' &&
                      file_has(tempdir_path(dir, e->d_name), bytes_of_str("SECRET")));
    closedir(d);
    return has;
}

static int setup(void **state)
{
    (void)state;
    dir = tempdir_make();
    store = NULL;
    reopen();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    store_close(store);
    tempdir_remove(dir);
    return 0;
}

/* --- tests --- */

static void test_checkpoints_go_on_between_the_steps(void **state)
{
    (void)state;
    for (int folds = 0; folds < 3; folds++) {
        int steps = 0;
        write_round();
        assert_true(store_fold_begin(store));
        for (; !step(STEP); steps++) {
            write_round();
            assert_false(store_fold_begin(store));
            assert_rows(store);
        }
        assert_true(steps > 2);
        assert_rows(store);
        assert_false(store_retire(store));
        store_refresh(store);
        assert_true(store_retire(store));
        assert_rows(store);
    }
    reopen();
    assert_rows(store);
}

static void test_a_checkpoint_writes_only_differences(void **state)
{
    (void)state;
    write_round();
    fold();
    write_round();
    uint64_t before = store_disk_bytes(store);
    static uint8_t large[1 << 20];
    struct rng rng = rng_of_seed(1);
    for (size_t i = 0; i < sizeof large; i++)
        large[i] = (uint8_t)rng_u64(&rng);
    for (size_t i = 0; i < 6; i++) {
        large[i * 100000]++;
        store_put(store, bytes_of_str("large"), bytes_of(large, sizeof large));
        write_round();
        if (i == 0)
            fold();
    }
    assert_in_range(store_disk_bytes(store) - before, sizeof large, sizeof large * 3 / 2);
}

static void test_deleted_bytes_leave_all_files_and_copies(void **state)
{
    (void)state;
    uint64_t applied;
    store_put(store, bytes_of_str("in the base SECRET"), bytes_of_str("SECRET"));
    write_round();
    fold();
    store_put(store, bytes_of_str("in a run SECRET"), bytes_of_str("SECRET"));
    write_round();
    store_del(store, bytes_of_str("in the base SECRET"));
    store_del(store, bytes_of_str("in a run SECRET"));
    write_round();
    assert_int_equal(store_copy_to(store, tempdir_path(dir, "copy"), &applied, NULL), ERR_OK);
    assert_true(has_secret());
    fold();
    assert_false(has_secret());
    assert_rows(store);
}

static void test_views_outlive_folds(void **state)
{
    (void)state;
    struct store *shared, *kept;
    write_round();
    fold();
    write_round();
    write_round();
    assert_int_equal(store_view_open(store, &shared, NULL), ERR_OK);
    assert_int_equal(store_view_open(store, &kept, NULL), ERR_OK);
    store_view_keep(kept);
    for (int i = 0; i < 2; i++) {
        write_round();
        write_round();
        fold();
        assert_false(store_retire(store));
    }
    assert_int_equal(store_durable_index(shared), 3);
    assert_rows(shared);
    assert_rows(kept);
    store_close(shared);
    store_close(kept);
    assert_true(store_retire(store));
}

static void *fold_and_read(void *is_done)
{
    struct store *view;
    while (!step(STEP)) {
        assert_int_equal(store_view_open(store, &view, NULL), ERR_OK);
        assert_rows(view);
        store_close(view);
    }
    (void)store_retire(store);
    *(atomic_bool *)is_done = true;
    return NULL;
}

static void test_a_fold_runs_beside_checkpoints(void **state)
{
    (void)state;
    for (int folds = 0; folds < 4; folds++) {
        atomic_bool is_done = false;
        pthread_t thread;
        write_round();
        assert_true(store_fold_begin(store));
        assert_int_equal(pthread_create(&thread, NULL, fold_and_read, &is_done), 0);
        while (!is_done) {
            write_round();
            assert_rows(store);
        }
        assert_int_equal(pthread_join(thread, NULL), 0);
    }
}

/* Every kind of step, from the first file on. `*durable` follows the checkpoints. */
static void live(uint64_t *durable)
{
    for (int folds = 0; folds < 2; folds++) {
        write_round();
        *durable = store_durable_index(store);
        (void)store_fold_begin(store);
        (void)step(STEP);
        write_round();
        *durable = store_durable_index(store);
        end_fold();
        (void)store_retire(store);
    }
    (void)store_fold_begin(store);
    end_fold();
    (void)store_retire(store);
}

static void test_a_crash_at_every_step_loses_no_checkpoint(void **state)
{
    int fd = open("/dev/zero", O_RDWR), status = 0, at = 1;
    uint64_t *durable = mmap(NULL, 8, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    for (; status == 0; at++) {
        teardown(state);
        dir = tempdir_make();
        store = NULL;
        *durable = 0;
        pid_t child = fork();
        if (child == 0) {
            fault.is_crash = true;
            fault.left = at;
            reopen();
            live(durable);
            _exit(1);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(WIFEXITED(status));
        reopen();
        assert_int_equal(store_durable_index(store), *durable);
        assert_false(has_file("fold.mdb") || has_file("new.mdb"));
        assert_rows(store);
        live(durable);
        reopen();
        assert_rows(store);
    }
    assert_true(at > 40);
    close(fd);
}

static void test_a_full_disk_at_every_step_can_be_outwaited(void **state)
{
    int at = 1;
    for (uint64_t durable; fault.left == 0; at++) {
        teardown(state);
        setup(state);
        fault.left = at;
        live(&durable);
        reopen();
        assert_int_equal(store_durable_index(store), 4);
        assert_rows(store);
    }
    fault.left = 0;
    assert_true(at > 25);
}

static void test_a_fold_makes_room_for_a_checkpoint_that_failed(void **state)
{
    (void)state;
    struct store_options o = {.path = dir, .map_bytes = 1 << 20, .cluster_id = 1};
    store_close(store);
    assert_int_equal(store_open(&o, &store, NULL), ERR_OK);
    for (freeze_round(); store_write_frozen(store, NULL) == ERR_OK; freeze_round())
        store_release_frozen(store);
    assert_true(store_wants_fold(store));
    assert_true(store_fold_begin(store));
    assert_int_equal(store_write_frozen(store, NULL), ERR_OK);
    store_release_frozen(store);
    end_fold();
    reopen();
    assert_rows(store);
}

static void test_a_base_with_runs_is_no_copy(void **state)
{
    (void)state;
    struct store_options o = {.map_bytes = MAP_BYTES, .cluster_id = 1};
    uint64_t applied;
    write_round();
    fold();
    write_round();
    assert_int_equal(store_check_copy(&o, tempdir_path(dir, "data.mdb"), &applied, NULL),
                     ERR_CORRUPT);
}

static void move_file(const char *from, const char *to)
{
    char *path = strdup(tempdir_path(dir, from));
    assert_int_equal(rename(path, tempdir_path(dir, to)), 0);
    free(path);
}

static void assert_refused_without(const char *name, const char *stand_in, const char *text)
{
    struct error err;
    move_file(name, "away");
    if (stand_in)
        move_file(stand_in, name);
    assert_int_equal(try_open(&err), ERR_CORRUPT);
    if (!strstr(err.msg, text))
        fail_msg("%s", err.msg);
    move_file("away", name);
}

static void test_files_that_do_not_belong_together_are_refused(void **state)
{
    (void)state;
    char *base = strdup(tempdir_path(dir, "data.mdb"));
    write_round();
    assert_int_equal(link(base, tempdir_path(dir, "earlier")), 0);
    fold();
    write_round();
    assert_true(store_fold_begin(store));
    write_round();
    store_close(store);
    assert_refused_without("data.mdb", NULL, "data.mdb: is missing");
    assert_refused_without("runs-2.mdb", NULL, "runs-2.mdb: is missing");
    assert_refused_without("data.mdb", "earlier", "is older than the runs");
    reopen();
    assert_true(store_wants_fold(store));
    assert_rows(store);
    free(base);
}

static void test_a_copy_replaces_base_and_runs_at_once(void **state)
{
    (void)state;
    uint64_t applied;
    write_round();
    assert_int_equal(store_copy_to(store, tempdir_path(dir, "copy"), &applied, NULL), ERR_OK);
    write_round();
    store_close(store);
    store = NULL;
    move_file("copy", "data.mdb"); /* and a crash */
    reopen();
    assert_int_equal(store_durable_index(store), 1);
    assert_false(has_file("runs-1.mdb"));
    assert_rows(store);
}

static void spoil_middle_of(const char *name)
{
    int fd = open(tempdir_path(dir, name), O_RDWR);
    assert_int_equal(pwrite(fd, "x", 1, lseek(fd, 0, SEEK_END) / 2), 1);
    close(fd);
}

static void test_damage_is_not_folded_or_copied(void **state)
{
    static const uint8_t large[1 << 20];
    for (int is_in_base = 0; is_in_base < 2; is_in_base++) {
        struct store_options o = {.path = dir, .map_bytes = MAP_BYTES, .cluster_id = 1};
        const char *name = is_in_base ? "data.mdb" : "runs-1.mdb";
        struct error err;
        uint64_t applied;
        bool is_done;
        store_put(store, bytes_of_str("0"), bytes_of(large, sizeof large));
        write_round();
        if (is_in_base)
            fold();
        write_round();
        store_close(store);
        spoil_middle_of(name);
        assert_int_equal(store_open(&o, &store, NULL), ERR_CORRUPT);
        o.unchecked_from = sizeof large;
        assert_int_equal(store_open(&o, &store, NULL), ERR_OK);
        assert_false(store_is_checked(store));
        assert_int_equal(store_check(store, NULL, NULL, NULL), ERR_CORRUPT);
        assert_int_equal(store_copy_to(store, tempdir_path(dir, "copy"), &applied, NULL),
                         ERR_CORRUPT);
        assert_true(store_fold_begin(store));
        assert_int_equal(store_fold_step(store, ALL, &is_done, &err), ERR_CORRUPT);
        assert_non_null(strstr(err.msg, name));
        assert_false(has_file("fold.mdb") || has_file("copy"));
        teardown(state);
        setup(state);
    }
}

static void test_keys_that_share_a_slot_keep_their_rows(void **state)
{
    (void)state;
    struct bytes a = bytes_of_str("key7069215"), b = bytes_of_str("key13813811"), value;
    assert_int_equal(locator_entry(hash64(a), false, 1), locator_entry(hash64(b), false, 1));
    store_put(store, a, a);
    write_round();
    assert_false(store_get(store, b, &value));
    store_put(store, b, b);
    write_round();
    assert_true(store_get(store, a, &value) && bytes_equal(value, a));
    store_del(store, a);
    write_round();
    for (int i = 0; i < 2; i++) {
        assert_false(store_get(store, a, &value));
        assert_true(store_get(store, b, &value) && bytes_equal(value, b));
        fold();
    }
}

static size_t edit(uint8_t *row, size_t len, struct rng *rng)
{
    size_t at = rng_below(rng, len + 1), put = rng_below(rng, 40);
    size_t cut = rng_below(rng, len - at < 40 ? len - at + 1 : 40);
    memmove(row + at + put, row + at + cut, len - at - cut);
    for (size_t i = 0; i < put; i++)
        row[at + i] = (uint8_t)rng_u64(rng);
    return len - cut + put;
}

static void test_patches_give_the_row_and_stay_in_bounds(void **state)
{
    (void)state;
    struct rng rng = rng_of_seed(7);
    struct buf patch = {0};
    uint8_t old[VALUE_MAX], new[VALUE_MAX];
    for (int trial = 0; trial < 3000; trial++) {
        size_t old_len = rng_below(&rng, trial % 2 ? 30 : 1500), len = old_len;
        for (size_t i = 0; i < len; i++)
            old[i] = new[i] = (uint8_t)rng_below(&rng, trial % 3 ? 256 : 2);
        for (uint64_t edits = rng_below(&rng, 4); edits > 0; edits--)
            len = edit(new, len, &rng);
        buf_reset(&patch);
        patch_make(bytes_of(old, old_len), bytes_of(new, len), &patch);
        assert_int_equal(patch_length(buf_bytes(&patch)), len);
        assert_true(trial % 3 == 0 || patch.len < 250);
        uint8_t *out = malloc(len + 1);
        assert_true(patch_apply(bytes_of(old, old_len), buf_bytes(&patch), out));
        assert_memory_equal(out, new, len);
        patch.data[rng_below(&rng, patch.len)] = (uint8_t)rng_u64(&rng);
        if (patch_length(buf_bytes(&patch)) <= len)
            (void)patch_apply(bytes_of(old, old_len / 2), buf_bytes(&patch), out);
        free(out);
    }
    buf_free(&patch);
}

/* Beyond the stretch that patch_make notes at once. Rows lie in blocks of their exact size, so that
 * the sanitizer sees a read past an end. */
static void test_patches_of_long_rows_have_little_more_than_their_edits(void **state)
{
    (void)state;
    enum { LONG_BYTES = 70000, EDITS = 100, EDIT_BYTES = 80 };
    struct rng rng = rng_of_seed(8);
    struct buf patch = {0};
    for (int trial = 0; trial < 60; trial++) {
        size_t old_len = 1 + rng_below(&rng, LONG_BYTES), len = old_len;
        uint64_t edits = rng_below(&rng, EDITS);
        uint8_t *old = malloc(len), *new = malloc(len + (size_t)EDITS * EDIT_BYTES);
        for (size_t i = 0; i < len; i++)
            old[i] = new[i] = (uint8_t)rng_below(&rng, trial % 3 ? 256 : 2);
        for (uint64_t i = 0; i < edits; i++)
            len = edit(new, len, &rng);
        uint8_t *out = memcpy(malloc(len + (len == 0)), new, len);
        buf_reset(&patch);
        patch_make(bytes_of(old, old_len), bytes_of(out, len), &patch);
        assert_true(trial % 3 == 0 || patch.len <= (edits + 1) * EDIT_BYTES);
        memset(out, 0, len);
        assert_true(patch_apply(bytes_of(old, old_len), buf_bytes(&patch), out));
        assert_memory_equal(out, new, len);
        free(old);
        free(new);
        free(out);
    }
    buf_free(&patch);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_checkpoints_go_on_between_the_steps),
        TEST(test_a_checkpoint_writes_only_differences),
        TEST(test_deleted_bytes_leave_all_files_and_copies),
        TEST(test_views_outlive_folds),
        TEST(test_a_fold_runs_beside_checkpoints),
        TEST(test_a_full_disk_at_every_step_can_be_outwaited),
        TEST(test_a_crash_at_every_step_loses_no_checkpoint),
        TEST(test_a_fold_makes_room_for_a_checkpoint_that_failed),
        TEST(test_a_base_with_runs_is_no_copy),
        TEST(test_files_that_do_not_belong_together_are_refused),
        TEST(test_a_copy_replaces_base_and_runs_at_once),
        TEST(test_damage_is_not_folded_or_copied),
        TEST(test_keys_that_share_a_slot_keep_their_rows),
        cmocka_unit_test(test_patches_give_the_row_and_stay_in_bounds),
        cmocka_unit_test(test_patches_of_long_rows_have_little_more_than_their_edits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
