#include <base/cgroup.h>
#include <base/ram.h>

#include <tempdir.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static void put_file(const char *root, const char *name, const char *text)
{
    char path[512];
    assert_true(snprintf(path, sizeof path, "%s/%s", root, name) < (int)sizeof path);
    for (char *at = path + strlen(root) + 1; (at = strchr(at, '/')); *at++ = '/') {
        *at = '\0';
        (void)mkdir(path, 0700);
    }
    FILE *out = fopen(path, "we");
    assert_non_null(out);
    assert_true(fputs(text, out) >= 0);
    assert_int_equal(fclose(out), 0);
}

static void test_ram_is_the_lowest_limit_of_a_v2_group_and_its_parents(void **state)
{
    (void)state;
    char *root = tempdir_make();
    uint64_t machine = ram_usable_bytes(root);
    assert_in_range(machine, 64 << 20, UINT64_C(1) << 50);
    put_file(root, "proc/self/cgroup", "0::/a/b\n");
    put_file(root, "sys/fs/cgroup/a/b/memory.max", "max\n");
    put_file(root, "sys/fs/cgroup/other/memory.max", "1000\n");
    assert_int_equal(ram_usable_bytes(root), machine);
    put_file(root, "sys/fs/cgroup/a/memory.max", "5000000\n");
    assert_int_equal(ram_usable_bytes(root), 5000000);
    put_file(root, "sys/fs/cgroup/a/b/memory.high", "4000000\n");
    assert_int_equal(ram_usable_bytes(root), 4000000);
    tempdir_remove(root);
}

static void test_ram_is_the_limit_of_a_v1_container(void **state)
{
    (void)state;
    char *root = tempdir_make();
    uint64_t machine = ram_usable_bytes(root);
    put_file(root, "proc/self/cgroup", "odd\n5:cpu,cpuacct:/x\n4:memory:/docker/1f\n0::/\n");
    put_file(root, "sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    assert_int_equal(ram_usable_bytes(root), machine);
    put_file(root, "sys/fs/cgroup/memory/memory.limit_in_bytes", "3000000\n");
    assert_int_equal(ram_usable_bytes(root), 3000000);
    tempdir_remove(root);
}

static void test_anonymous_memory_is_what_no_file_holds(void **state)
{
    (void)state;
    char *root = tempdir_make();
    assert_int_equal(ram_anonymous_bytes(root), 0);
    put_file(root, "proc/self/statm", "9000 700 200 30 0 650 0\n");
    assert_int_equal(ram_anonymous_bytes(root), 500 * sysconf(_SC_PAGESIZE));
    assert_true(ram_anonymous_bytes("") > 0);
    tempdir_remove(root);
}

static void test_cores_are_the_lowest_v2_quota_rounded_up(void **state)
{
    (void)state;
    char *root = tempdir_make();
    put_file(root, "proc/self/cgroup", "0::/a/b\n");
    put_file(root, "sys/fs/cgroup/a/b/cpu.max", "max 100000\n");
    assert_int_equal(cgroup_cores(root), UINT64_MAX);
    put_file(root, "sys/fs/cgroup/cpu.max", "200000 50000\n");
    assert_int_equal(cgroup_cores(root), 4);
    put_file(root, "sys/fs/cgroup/a/cpu.max", "250000 100000\n");
    assert_int_equal(cgroup_cores(root), 3);
    put_file(root, "sys/fs/cgroup/a/b/cpu.max", "1000 100000\n");
    assert_int_equal(cgroup_cores(root), 1);
    tempdir_remove(root);
}

static void test_cores_are_the_quota_of_a_v1_container(void **state)
{
    (void)state;
    char *root = tempdir_make();
    put_file(root, "proc/self/cgroup", "6:cpuset:/other\n5:cpuacct,cpu:/docker/1f\n0::/\n");
    put_file(root, "sys/fs/cgroup/cpu/other/cpu.cfs_period_us", "100000\n");
    put_file(root, "sys/fs/cgroup/cpu/other/cpu.cfs_quota_us", "100000\n");
    put_file(root, "sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
    put_file(root, "sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
    assert_int_equal(cgroup_cores(root), UINT64_MAX);
    put_file(root, "sys/fs/cgroup/cpu/cpu.cfs_quota_us", "600000\n");
    assert_int_equal(cgroup_cores(root), 6);
    tempdir_remove(root);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ram_is_the_lowest_limit_of_a_v2_group_and_its_parents),
        cmocka_unit_test(test_ram_is_the_limit_of_a_v1_container),
        cmocka_unit_test(test_anonymous_memory_is_what_no_file_holds),
        cmocka_unit_test(test_cores_are_the_lowest_v2_quota_rounded_up),
        cmocka_unit_test(test_cores_are_the_quota_of_a_v1_container),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
