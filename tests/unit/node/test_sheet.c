/* Late copies in a sheet, which the simulation meets too seldom to guard them. */
#include "sheet.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct sheet_version version_of(uint64_t owner, uint64_t digest, msec_t ts, unsigned flags)
{
    return (struct sheet_version){.owner = owner,
                                  .v = {.flags = flags,
                                        .ts = ts,
                                        .updated = ts,
                                        .digest = digest,
                                        .fields = bytes_of_str("x")}};
}

static struct sheet sheet_of(struct sheet_version *versions, size_t n)
{
    return (struct sheet){
        .kind = SHEET_COUNTS, .key = bytes_of_str("A1"), .versions = versions, .n = n};
}

static void test_a_late_copy_does_not_give_the_record_its_time(void **state)
{
    (void)state;
    struct sheet_version versions[] = {version_of(1, 7, 1000, VERSION_IS_DATED),
                                       version_of(1, 8, 2000, VERSION_IS_DATED),
                                       version_of(2, 7, 3000, VERSION_IS_DATED)};
    struct sheet s = sheet_of(versions, 3);
    assert_int_equal(sheet_timing(&s)->ts, 2000);
    versions[2].v.digest = 9;
    assert_int_equal(sheet_timing(&s)->ts, 3000);
}

/* The bytes of data that a version keeps when its owner gets a later one with these flags. */
static size_t data_left_beside(unsigned flags)
{
    struct arena arena;
    arena_init(&arena, 1 << 20);
    struct sheet_version first = version_of(1, 7, 1000, 0), later = version_of(1, 8, 2000, flags);
    struct sheet a = sheet_of(&first, 1), b = sheet_of(&later, 1);
    struct sheet united = sheet_unite(&a, &b, &arena);
    assert_int_equal(united.n, 2);
    size_t left = united.versions[0].v.fields.len;
    arena_close(&arena);
    return left;
}

static void test_a_version_keeps_its_data_while_the_later_one_may_be_a_copy(void **state)
{
    (void)state;
    assert_int_equal(data_left_beside(0), 1);
    assert_int_equal(data_left_beside(VERSION_HAS_UPDATED), 0);
}

/* An owner has a version twice if it came again while its import was open. The first one counts. */
static void test_a_version_keeps_its_data_beside_its_equal_of_a_closed_import(void **state)
{
    (void)state;
    struct arena arena;
    arena_init(&arena, 1 << 20);
    struct sheet_version equals[] = {version_of(1, 7, 2000, VERSION_HAS_UPDATED),
                                     version_of(1, 7, 2000, VERSION_HAS_UPDATED)};
    struct sheet_version older = version_of(1, 8, 1000, VERSION_HAS_UPDATED);
    struct sheet a = sheet_of(equals, 2), b = sheet_of(&older, 1);
    struct sheet united = sheet_unite(&a, &b, &arena);
    const struct version *best = &sheet_group_at(&united, &(size_t){0}).best->v;
    assert_int_equal(best->digest, 7);
    assert_int_equal(best->fields.len, 1);
    arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_late_copy_does_not_give_the_record_its_time),
        cmocka_unit_test(test_a_version_keeps_its_data_while_the_later_one_may_be_a_copy),
        cmocka_unit_test(test_a_version_keeps_its_data_beside_its_equal_of_a_closed_import),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
