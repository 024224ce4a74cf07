#include <base/file.h>

#include <tempdir.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static struct disk {
    bool stutters;      /* every other call is interrupted, and the rest move one byte */
    unsigned calls;     /* reads and writes */
    size_t room;        /* bytes that can still be written */
    int sync_error;     /* 0: syncs succeed */
    off_t synced_bytes; /* size of the file at the last sync */
} disk;

/* False: the call fails, with errno set. */
static bool may_move(size_t *len, bool writes)
{
    if (disk.stutters && disk.calls++ % 2 == 0) {
        errno = EINTR;
        return false;
    }
    *len = disk.stutters ? 1 : *len;
    if (!writes)
        return true;
    *len = *len < disk.room ? *len : disk.room;
    disk.room -= *len;
    errno = ENOSPC;
    return *len > 0;
}

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*): the linker's names */
ssize_t __real_read(int fd, void *out, size_t len);
ssize_t __real_pread(int fd, void *out, size_t len, off_t at);
ssize_t __real_write(int fd, const void *data, size_t len);
ssize_t __real_pwrite(int fd, const void *data, size_t len, off_t at);
__typeof__(__real_read) __wrap_read;
__typeof__(__real_pread) __wrap_pread;
__typeof__(__real_write) __wrap_write;
__typeof__(__real_pwrite) __wrap_pwrite;
int __wrap_fsync(int fd);

ssize_t __wrap_read(int fd, void *out, size_t len)
{
    return may_move(&len, false) ? __real_read(fd, out, len) : -1;
}

ssize_t __wrap_pread(int fd, void *out, size_t len, off_t at)
{
    return may_move(&len, false) ? __real_pread(fd, out, len, at) : -1;
}

ssize_t __wrap_write(int fd, const void *data, size_t len)
{
    return may_move(&len, true) ? __real_write(fd, data, len) : -1;
}

ssize_t __wrap_pwrite(int fd, const void *data, size_t len, off_t at)
{
    return may_move(&len, true) ? __real_pwrite(fd, data, len, at) : -1;
}

int __wrap_fsync(int fd)
{
    struct stat st;
    disk.synced_bytes = fstat(fd, &st) == 0 ? st.st_size : -1;
    errno = disk.sync_error;
    return disk.sync_error ? -1 : 0;
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*) */

/* Each test runs inside its own folder. */
static int setup(void **state)
{
    disk = (struct disk){.room = SIZE_MAX};
    *state = tempdir_make();
    return chdir(*state);
}

static int teardown(void **state)
{
    int rc = chdir("/");
    tempdir_remove(*state);
    return rc;
}

static int open_with(const char *path, struct bytes content)
{
    assert_int_equal(file_write_synced(path, O_EXCL, content), 0);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    assert_true(fd >= 0);
    return fd;
}

static void assert_content(const char *path, const char *want)
{
    char got[32];
    assert_int_equal(file_read_start(path, got, sizeof got, NULL), 0);
    assert_string_equal(got, want);
}

static mode_t mode_of(const char *path)
{
    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    return st.st_mode & 0777;
}

static void test_file_moves_all_bytes_despite_signals_and_short_transfers(void **state)
{
    (void)state;
    char got[4];
    disk.stutters = true;
    int fd = open_with("f", bytes_of_str("abcdef"));
    assert_int_equal(file_write_at(fd, 4, bytes_of_str("XYZ"), NULL), 0);
    assert_int_equal(file_read_at(fd, 3, got, 4), 0);
    assert_memory_equal(got, "dXYZ", 4);
    assert_int_equal(file_read(fd, got, 4), 0);
    assert_memory_equal(got, "abcd", 4);
    assert_int_equal(file_read(fd, got, 4), ENODATA);
    assert_int_equal(file_read_at(fd, 4, got, 4), ENODATA);
    assert_true(disk.calls > 30);
    assert_int_equal(close(fd), 0);
}

static void test_file_says_how_much_reached_a_full_disk(void **state)
{
    (void)state;
    size_t written;
    int fd = open_with("f", bytes_of_str("a"));
    disk.room = 2;
    assert_int_equal(file_write_at(fd, 1, bytes_of_str("bcd"), &written), ENOSPC);
    assert_int_equal(written, 2);
    assert_content("f", "abc");
    assert_int_equal(file_write_synced("g", O_EXCL, bytes_of_str("x")), ENOSPC);
    assert_int_equal(close(fd), 0);
}

static void test_file_reads_the_rest_up_to_a_limit(void **state)
{
    (void)state;
    enum { SIZE = 200000, LIMIT = 70000 };
    static uint8_t content[SIZE];
    for (size_t i = 0; i < SIZE; i++)
        content[i] = (uint8_t)(i % 251);
    struct buf got = {0};
    int fd = open_with("f", bytes_of(content, SIZE));
    (void)buf_reserve(&got, LIMIT);
    size_t cap = got.cap;
    assert_int_equal(file_read_rest(fd, LIMIT, &got), 0);
    assert_int_equal(got.len, LIMIT);
    assert_int_equal(got.cap, cap);
    assert_int_equal(file_read_rest(fd, SIZE_MAX, &got), 0);
    assert_true(bytes_equal(buf_bytes(&got), bytes_of(content, SIZE)));
    assert_int_equal(close(fd), 0);
    assert_int_equal(file_read_rest(-1, SIZE_MAX, &got), EBADF);
    buf_free(&got);
}

static void test_file_start_always_ends_with_a_nul(void **state)
{
    (void)state;
    char got[4] = "???";
    size_t len;
    assert_int_equal(file_write_synced("f", O_EXCL, bytes_of_str("abcdef")), 0);
    assert_int_equal(file_read_start("f", got, sizeof got, &len), 0);
    assert_string_equal(got, "abc");
    assert_int_equal(len, 3);
    assert_int_equal(file_read_start("missing", got, sizeof got, &len), ENOENT);
    assert_string_equal(got, "");
    assert_int_equal(len, 0);
    assert_int_equal(file_read_start(".", got, sizeof got, NULL), EISDIR);
}

static void test_file_is_private_and_synced_after_its_last_byte(void **state)
{
    (void)state;
    assert_int_equal(file_write_synced("f", O_EXCL, bytes_of_str("first")), 0);
    assert_int_equal(disk.synced_bytes, 5);
    assert_int_equal(mode_of("f"), 0600);
    assert_int_equal(file_write_synced("f", O_EXCL, bytes_of_str("2nd")), EEXIST);
    assert_content("f", "first");
    assert_int_equal(file_write_synced("f", O_TRUNC, bytes_of_str("3rd")), 0);
    assert_content("f", "3rd");
}

static void test_file_reports_a_failed_sync(void **state)
{
    (void)state;
    assert_int_equal(file_sync_path("."), 0);
    assert_int_equal(file_sync_path("missing"), ENOENT);
    int fd = open_with("f", bytes_of_str("a"));
    disk.sync_error = EIO;
    assert_int_equal(file_sync_path("."), EIO);
    assert_int_equal(file_write_synced("g", O_EXCL, bytes_of_str("a")), EIO);
    assert_int_equal(file_sync_and_close(fd), EIO);
    assert_int_equal(fcntl(fd, F_GETFD), -1);
}

static void test_file_is_replaced_only_by_a_whole_one(void **state)
{
    (void)state;
    assert_int_equal(file_write_synced("f", O_EXCL, bytes_of_str("old")), 0);
    assert_int_equal(file_write_synced("next", O_EXCL, bytes_of_str("ne")), 0);
    assert_int_equal(file_replace("next", "f", false), 0);
    assert_content("f", "old");
    assert_int_equal(file_write_synced("next", O_EXCL, bytes_of_str("new")), 0);
    assert_int_equal(file_replace("next", "missing/f", true), ENOENT);
    assert_int_equal(file_write_synced("next", O_EXCL, bytes_of_str("new")), 0);
    assert_int_equal(file_replace("next", "f", true), 0);
    assert_content("f", "new");
    assert_int_equal(access("next", F_OK), -1);
}

static void test_file_locks_a_folder_until_it_is_closed(void **state)
{
    (void)state;
    int lock = file_lock_folder(".", true);
    assert_true(lock >= 0);
    assert_int_equal(file_lock_folder(".", false), -1);
    assert_int_equal(errno, EWOULDBLOCK);
    assert_int_equal(close(lock), 0);
    assert_int_equal(close(file_lock_folder(".", false)), 0);
    assert_int_equal(file_write_synced("f", O_EXCL, bytes_of_str("a")), 0);
    assert_int_equal(file_lock_folder("f", false), -1);
    assert_int_equal(errno, ENOTDIR);
}

static void test_file_makes_private_folders_and_names_the_one_that_fails(void **state)
{
    (void)state;
    static char too_long[PATH_MAX + 1];
    struct error err;
    assert_int_equal(file_make_folders("a/b//c/", &err), ERR_OK);
    assert_int_equal(file_make_folders("a/b", &err), ERR_OK);
    assert_int_equal(mode_of("a"), 0700);
    assert_int_equal(mode_of("a/b/c"), 0700);
    assert_int_equal(file_write_synced("a/f", O_EXCL, bytes_of_str("a")), 0);
    assert_int_equal(file_make_folders("a/f/x/y", &err), ERR_IO);
    assert_string_equal(err.msg, "a/f/x: Not a directory");
    memset(too_long, 'a', PATH_MAX);
    assert_int_equal(file_make_folders(too_long, &err), ERR_USAGE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_file_moves_all_bytes_despite_signals_and_short_transfers),
        TEST(test_file_says_how_much_reached_a_full_disk),
        TEST(test_file_reads_the_rest_up_to_a_limit),
        TEST(test_file_start_always_ends_with_a_nul),
        TEST(test_file_is_private_and_synced_after_its_last_byte),
        TEST(test_file_reports_a_failed_sync),
        TEST(test_file_is_replaced_only_by_a_whole_one),
        TEST(test_file_locks_a_folder_until_it_is_closed),
        TEST(test_file_makes_private_folders_and_names_the_one_that_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
