/* States that are rewritten while they change. */
#include <base/rng.h>
#include <store/store.h>

#include <file_search.h>
#include <tempdir.h>

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { KEYS = 2000, STEP = 4000, ALL = 1 << 30 };

struct fixture {
    char *dir;
    struct store *store;
    uint64_t applied;
    uint64_t values[KEYS]; /* 0: absent */
};

static void open_store(struct fixture *f)
{
    struct store_options o = {.path = f->dir, .map_bytes = ALL, .cluster_id = 1};
    assert_int_equal(store_open(&o, &f->store, NULL), ERR_OK);
}

static struct bytes key_of(size_t i, const char *tail)
{
    static char key[32];
    (void)snprintf(key, sizeof key, "%05zu%s", i, tail);
    return bytes_of_str(key);
}

static void set(struct fixture *f, size_t i, uint64_t value)
{
    f->values[i] = value;
    if (value)
        store_put(f->store, key_of(i, ""), bytes_of(&value, sizeof value));
    else
        store_del(f->store, key_of(i, ""));
}

static void checkpoint(struct fixture *f)
{
    store_freeze(f->store, ++f->applied);
    assert_int_equal(store_write_frozen(f->store, NULL), ERR_OK);
    store_release_frozen(f->store);
}

static bool has_secret(const char *dir, const char *name)
{
    return file_has(tempdir_path(dir, name), bytes_of_str("SECRET"));
}

static bool has_new_file(const struct fixture *f)
{
    return access(tempdir_path(f->dir, "rewrite.mdb"), F_OK) == 0;
}

/* Every second row was secret and is deleted. */
static int setup(void **state)
{
    static struct fixture f;
    f = (struct fixture){.dir = tempdir_make()};
    *state = &f;
    open_store(&f);
    for (size_t i = 0; i < KEYS; i++) {
        set(&f, i, i + 1);
        store_put(f.store, key_of(i, "SECRET"), bytes_of_str("SECRET"));
    }
    checkpoint(&f);
    for (size_t i = 0; i < KEYS; i++)
        store_del(f.store, key_of(i, "SECRET"));
    checkpoint(&f);
    assert_true(has_secret(f.dir, "data.mdb"));
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    store_close(f->store);
    tempdir_remove(f->dir);
    return 0;
}

static void assert_rows(struct fixture *f)
{
    for (size_t i = 0; i < KEYS; i++) {
        struct bytes v;
        uint64_t value = 0;
        if (store_get(f->store, key_of(i, ""), &v))
            memcpy(&value, v.data, sizeof value);
        assert_int_equal(value, f->values[i]);
    }
    assert_int_equal(store_durable_index(f->store), f->applied);
    assert_int_equal(store_check(f->store, NULL, NULL, NULL), ERR_OK);
}

static bool step(struct fixture *f, uint64_t bytes)
{
    bool is_whole;
    assert_int_equal(store_rewrite_step(f->store, bytes, &is_whole, NULL), ERR_OK);
    return is_whole;
}

static void finish(struct fixture *f)
{
    int old_fd;
    assert_int_equal(store_rewrite_finish(f->store, &old_fd, NULL), ERR_OK);
    assert_int_equal(close(old_fd), 0);
    assert_false(has_secret(f->dir, "data.mdb"));
    assert_rows(f);
}

static void test_copy_has_no_deleted_bytes(void **state)
{
    struct fixture *f = *state;
    uint64_t applied;
    assert_int_equal(store_copy_to(f->store, tempdir_path(f->dir, "copy"), &applied, NULL), ERR_OK);
    assert_false(has_secret(f->dir, "copy"));
}

static void test_state_follows_checkpoints_between_steps(void **state)
{
    struct fixture *f = *state;
    struct rng rng = rng_of_seed(1);
    int steps = 0;
    for (; !step(f, STEP); steps++) {
        for (int i = 0; i < 200; i++) {
            uint64_t value = rng_u64(&rng);
            set(f, value % KEYS, i % 3 ? value : 0);
        }
        checkpoint(f);
    }
    assert_true(steps > 3);
    set(f, 7, 77); /* stays in the memtable meanwhile */
    finish(f);
    checkpoint(f);
    store_close(f->store);
    open_store(f);
    assert_rows(f);
}

static void test_state_is_not_replaced_under_a_view(void **state)
{
    struct fixture *f = *state;
    struct store *view;
    int old_fd;
    assert_int_equal(store_view_open(f->store, &view, NULL), ERR_OK);
    assert_true(step(f, ALL));
    assert_int_equal(store_rewrite_finish(f->store, &old_fd, NULL), ERR_BUSY);
    set(f, KEYS - 1, 5);
    checkpoint(f);
    store_close(view);
    assert_true(step(f, ALL));
    finish(f);
}

static void test_full_disk_cancels_and_harms_nothing(void **state)
{
    struct fixture *f = *state;
    struct rlimit was;
    bool is_whole;
    assert_false(step(f, STEP));
    (void)signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &was), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){40000, was.rlim_max}), 0);
    enum error_code code = store_rewrite_step(f->store, ALL, &is_whole, NULL);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &was), 0);
    assert_int_equal(code, ERR_DISK_FULL);
    assert_false(has_new_file(f));
    assert_true(step(f, ALL));
    finish(f);
}

static void test_crash_leaves_the_old_state(void **state)
{
    struct fixture *f = *state;
    store_close(f->store);
    pid_t child = fork();
    if (child == 0) {
        open_store(f);
        _exit(step(f, STEP));
    }
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_true(has_new_file(f));
    open_store(f);
    assert_false(has_new_file(f));
    assert_rows(f);
}

static void test_damaged_row_is_not_copied(void **state)
{
    struct fixture *f = *state;
    static const uint8_t large[1 << 20];
    bool is_whole;
    store_put(f->store, bytes_of_str("large"), bytes_of(large, sizeof large));
    checkpoint(f);
    FILE *file = fopen(tempdir_path(f->dir, "data.mdb"), "r+b");
    assert_non_null(file);
    assert_int_equal(fseek(file, -(long)sizeof large / 2, SEEK_END), 0);
    assert_int_equal(fputc(1, file), 1);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(store_rewrite_step(f->store, ALL, &is_whole, NULL), ERR_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_copy_has_no_deleted_bytes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_state_follows_checkpoints_between_steps, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_state_is_not_replaced_under_a_view, setup, teardown),
        cmocka_unit_test_setup_teardown(test_full_disk_cancels_and_harms_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_crash_leaves_the_old_state, setup, teardown),
        cmocka_unit_test_setup_teardown(test_damaged_row_is_not_copied, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
