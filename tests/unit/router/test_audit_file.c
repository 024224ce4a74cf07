#include "audit_file.h"
#include "job_files.h"
#include "tempdir.h"

#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static const char NAME[] = "router-1.audit.jsonl";
static char *folder;
static struct audit_file *file;
static pthread_t appender;
static _Atomic size_t own_syncs, synced_bytes; /* by the appender; the size at the last sync */

/* NOLINTBEGIN(*-reserved-identifier): the linker's name */
int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
{
    struct stat st;
    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode)) {
        own_syncs += pthread_equal(pthread_self(), appender) != 0;
        synced_bytes = (size_t)st.st_size;
    }
    return 0;
}
/* NOLINTEND(*-reserved-identifier) */

static int setup(void **state)
{
    (void)state;
    folder = tempdir_make();
    appender = pthread_self();
    own_syncs = synced_bytes = 0;
    return audit_file_open(folder, 1, NULL, &file, NULL) != ERR_OK;
}

static int teardown(void **state)
{
    (void)state;
    audit_file_close(file);
    tempdir_remove(folder);
    return 0;
}

static int append(enum audit_sync sync)
{
    return audit_file_append(file, bytes_of_str("line\n"), sync);
}

static void test_one_barrier_syncs_all_lines_once(void **state)
{
    (void)state;
    for (int i = 0; i < 10; i++)
        assert_int_equal(append(AUDIT_BEFORE_SENDING), 0);
    audit_file_barrier(file);
    assert_int_equal(synced_bytes, 50);
    audit_file_barrier(file);
    assert_int_equal(own_syncs, 1);
}

static void test_other_lines_are_synced_by_the_thread(void **state)
{
    (void)state;
    for (int i = 0; i < 10; i++)
        assert_int_equal(append(AUDIT_SOON), 0);
    audit_file_close(file);
    file = NULL;
    assert_int_equal(synced_bytes, 50);
    assert_int_equal(own_syncs, 0);
}

static void test_a_rotated_file_is_synced_too(void **state)
{
    char old[1200];
    (void)state;
    (void)snprintf(old, sizeof old, "%s/old", folder);
    assert_int_equal(append(AUDIT_BEFORE_SENDING), 0);
    assert_int_equal(rename(tempdir_path(folder, NAME), old), 0);
    assert_int_equal(append(AUDIT_BEFORE_SENDING), 0);
    audit_file_barrier(file);
    assert_int_equal(own_syncs, 2);
}

static void test_a_full_disk_leaves_no_half_line(void **state)
{
    struct rlimit before;
    (void)state;
    assert_int_equal(append(AUDIT_BEFORE_SENDING), 0);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){7, before.rlim_max}), 0);
    int sys = append(AUDIT_BEFORE_SENDING);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(sys, ENOSPC);
    audit_file_barrier(file);
    assert_int_equal(synced_bytes, 5);
}

static void test_a_trouble_lasts_as_long_as_its_cause(void **state)
{
    (void)state;
    assert_int_equal(mkdir(tempdir_path(folder, NAME), 0700), 0);
    assert_int_equal(append(AUDIT_SOON), EISDIR);
    assert_int_equal(audit_file_trouble(file), EISDIR);
    assert_int_equal(rmdir(tempdir_path(folder, NAME)), 0);
    assert_int_equal(audit_file_trouble(file), 0);
    assert_int_equal(append(AUDIT_BEFORE_SENDING), 0);
    audit_file_barrier(file);
    assert_int_equal(synced_bytes, 5);
}

static void test_the_people_of_a_job_are_synced_and_expire(void **state)
{
    struct job_files jobs;
    struct buf people = {0};
    (void)state;
    job_files_init(&jobs, folder, 1, 10, file);
    assert_int_equal(job_files_append(&jobs, 7, JOB_FILE_PEOPLE, bytes_of_str("person-1torn")), 0);
    assert_int_equal(job_files_append(&jobs, 7, JOB_FILE_PEOPLE, bytes_of_str("person-2")), 0);
    audit_file_barrier(file);
    assert_int_equal(synced_bytes, 16);
    job_files_sweep(&jobs, clock_wall_ms() + (msec_t)9 * MSEC_PER_DAY);
    assert_int_equal(job_files_read(&jobs, 7, JOB_FILE_PEOPLE, 8, 100, &people), 0);
    assert_true(bytes_equal(buf_bytes(&people), bytes_of_str("person-2")));
    job_files_sweep(&jobs, clock_wall_ms() + (msec_t)11 * MSEC_PER_DAY);
    assert_int_equal(job_files_read(&jobs, 7, JOB_FILE_PEOPLE, 0, 0, &people), ENOENT);
    job_files_close(&jobs);
    buf_free(&people);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_one_barrier_syncs_all_lines_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_other_lines_are_synced_by_the_thread, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_rotated_file_is_synced_too, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_full_disk_leaves_no_half_line, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_trouble_lasts_as_long_as_its_cause, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_people_of_a_job_are_synced_and_expire, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
