#include <base/whole_file.h>

#include <tempdir.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static int setup(void **state)
{
    *state = tempdir_make();
    return 0;
}

static int teardown(void **state)
{
    tempdir_remove(*state);
    return 0;
}

static void write_old(const char *path)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs("old", f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static void assert_content(const char *path, const char *want)
{
    char got[64] = "";
    FILE *f = fopen(path, "r");
    assert_non_null(f);
    got[fread(got, 1, sizeof got - 1, f)] = '\0';
    assert_int_equal(fclose(f), 0);
    assert_string_equal(got, want);
}

static void test_whole_file_takes_its_place_when_it_is_kept(void **state)
{
    struct whole_file f;
    struct error err;
    struct stat st;
    char path[256];
    (void)snprintf(path, sizeof path, "%s", tempdir_path(*state, "f"));
    write_old(path);
    assert_int_equal(whole_file_open(&f, path, 0600, &err), ERR_OK);
    assert_true(fputs("new", f.out) >= 0);
    assert_int_equal(fflush(f.out), 0);
    assert_content(path, "old");
    assert_int_equal(whole_file_keep(&f, &err), ERR_OK);
    assert_content(path, "new");
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
}

static void test_whole_file_leaves_the_old_one_and_no_rest(void **state)
{
    struct whole_file f;
    struct error err;
    char path[256], beside[256];
    (void)snprintf(path, sizeof path, "%s", tempdir_path(*state, "f"));
    write_old(path);
    assert_int_equal(whole_file_open(&f, path, 0600, &err), ERR_OK);
    (void)snprintf(beside, sizeof beside, "%s", f.temporary);
    assert_int_equal(access(beside, F_OK), 0);
    assert_true(fputs("new", f.out) >= 0);
    whole_file_drop(&f);
    assert_content(path, "old");
    assert_int_not_equal(access(beside, F_OK), 0);
    whole_file_drop(&f);
}

static void test_whole_file_keeps_a_link(void **state)
{
    struct whole_file f;
    struct error err;
    struct stat st;
    char path[256], link[256];
    (void)snprintf(path, sizeof path, "%s", tempdir_path(*state, "f"));
    (void)snprintf(link, sizeof link, "%s", tempdir_path(*state, "link"));
    write_old(path);
    assert_int_equal(symlink("f", link), 0);
    assert_int_equal(whole_file_open(&f, link, 0600, &err), ERR_OK);
    assert_true(fputs("new", f.out) >= 0);
    assert_int_equal(whole_file_keep(&f, &err), ERR_OK);
    assert_content(path, "new");
    assert_int_equal(lstat(link, &st), 0);
    assert_true(S_ISLNK(st.st_mode));
}

static void test_whole_file_says_what_cannot_be_written(void **state)
{
    struct whole_file f;
    struct error err;
    assert_int_equal(whole_file_open(&f, tempdir_path(*state, "no/f"), 0600, &err), ERR_IO);
    assert_non_null(strstr(err.msg, "no/f"));
    whole_file_drop(&f);
    if (access("/dev/full", W_OK) != 0)
        return;
    assert_int_equal(whole_file_open(&f, "/dev/full", 0600, &err), ERR_OK);
    assert_true(fputs("new", f.out) >= 0);
    assert_int_equal(whole_file_keep(&f, &err), ERR_DISK_FULL);
    assert_non_null(strstr(err.msg, "/dev/full"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_whole_file_takes_its_place_when_it_is_kept, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_whole_file_leaves_the_old_one_and_no_rest, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_whole_file_keeps_a_link, setup, teardown),
        cmocka_unit_test_setup_teardown(test_whole_file_says_what_cannot_be_written, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
