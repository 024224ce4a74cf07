/* Stores that overwrite, that do not delete, or that want the bucket in the host name. */
#include "archive_rig.h"

#include <s3.h>

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct stem SERIES = {0, 0};

/* The folder has no links, and so a put can replace a file. */
/* NOLINTNEXTLINE(*-reserved-identifier): the linker's name */
int __wrap_link(const char *from, const char *to);

int __wrap_link(const char *from, const char *to)
{
    (void)from, (void)to;
    errno = EPERM;
    return -1;
}

static void take_over(struct rig *r)
{
    struct archive_point ends[RIG_SHARDS];
    assert_int_equal(archive_get_ends(r->archive, 0, RIG_SHARDS, ends, &r->err), ERR_OK);
}

static void put(struct rig *r, uint64_t first, uint64_t last)
{
    struct archive_part parts[RIG_SHARDS] = {0};
    struct archive_round round = {.n_shards = RIG_SHARDS, .parts = parts};
    for (bool is_put_off = true; is_put_off;)
        assert_int_equal(archive_prepare_round(r->archive, &round, &is_put_off, &r->err), ERR_OK);
    assert_int_equal(rig_round(r, first, last, first, last), ERR_OK);
}

/* Takes the last round out of the store, as if it were still on its way. */
static struct name hold_last(struct rig *r, struct buf *out)
{
    uint64_t last;
    assert_int_equal(rounds_find_last(r->archive, SERIES, &last, &r->err), ERR_OK);
    struct name name = name_of_round(SERIES, last);
    rig_read(rig_file(r, name.text), out);
    assert_int_equal(unlink(rig_file(r, name.text)), 0);
    return name;
}

static void expect_end(struct rig *r, uint64_t end)
{
    uint64_t ends[RIG_SHARDS];
    struct archive_verified v;
    assert_int_equal(rig_restore(r, 0, 1, ends), ERR_OK);
    assert_true(ends[0] == end && ends[1] == end);
    assert_int_equal(rig_check_list(r), 1);
    assert_int_equal(archive_verify(r->archive, NULL, &v, &r->err), ERR_OK);
    assert_true(v.damaged == 0 && v.gaps == 0);
}

static void test_a_late_round_of_any_length_loses_nothing(void **state)
{
    struct rig *r = *state;
    assert_int_equal(rig_base(r, 1, 10, 10), ERR_OK);
    for (uint64_t at = 10, length = 1; length <= 9; at += 10, length++) {
        struct buf late = {0};
        put(r, at + 1, at + length);
        struct name name = hold_last(r, &late);
        take_over(r);
        put(r, at + 1, at + 4);
        put(r, at + 5, at + 7);
        expect_end(r, at + 7);
        rig_write(rig_file(r, name.text), buf_bytes(&late));
        put(r, at + 8, at + 10);
        expect_end(r, at + 10);
        buf_free(&late);
    }
}

/* A folder in a file's place cannot be unlinked, not even by root. */
static void lock(struct rig *r, const char *name)
{
    assert_int_equal(mkdir(rig_file(r, name), 0700), 0);
}

static bool has(const struct rig *r, const char *name)
{
    return access(rig_file(r, name), F_OK) == 0;
}

static void test_a_file_that_stays_does_not_stop_the_prune(void **state)
{
    struct rig *r = *state;
    for (uint64_t i = 1; i <= 4; i++) {
        assert_int_equal(rig_base(r, (msec_t)i, 10 * i, 10 * i), ERR_OK);
        assert_int_equal(rig_round(r, 10 * i + 1, 10 * i + 10, 10 * i + 1, 10 * i + 10), ERR_OK);
    }
    struct name locked = name_of_piece((struct stem){0, 1}, 0, 1, 0);
    lock(r, locked.text);
    assert_int_equal(archive_prune(r->archive, rig_point(45).clock_ms, &r->err), ERR_IO);
    assert_non_null(strstr(r->err.msg, locked.text));
    assert_false(has(r, name_of_copies((struct stem){0, 3}).text));
    assert_false(has(r, name_of_round(SERIES, 2).text));
    assert_int_equal(rig_check_list(r), 1);
    assert_int_equal(rmdir(rig_file(r, locked.text)), 0);
    assert_int_equal(rmdir(rig_file(r, name_of_copies((struct stem){0, 1}).text)), 0);
    assert_int_equal(archive_prune(r->archive, rig_point(45).clock_ms, &r->err), ERR_OK);
}

static void test_a_generation_that_has_only_its_spacer_is_not_abandoned(void **state)
{
    struct rig *r = *state;
    struct archive_part parts[RIG_SHARDS] = {0};
    struct archive_round round = {.generation = 7, .n_shards = RIG_SHARDS, .parts = parts};
    assert_int_equal(rig_base(r, 1, 10, 10), ERR_OK);
    put(r, 11, 20);
    for (bool is_put_off = true; is_put_off;)
        assert_int_equal(archive_prepare_round(r->archive, &round, &is_put_off, &r->err), ERR_OK);
    assert_int_equal(archive_prune(r->archive, rig_point(15).clock_ms, &r->err), ERR_OK);
    assert_true(has(r, name_of_round((struct stem){7, 0}, 1).text));
}

/* NOLINTBEGIN(concurrency-mt-unsafe): one thread */
static void test_tos_gets_the_bucket_in_the_host_name(void **state)
{
    (void)state;
    struct s3_settings s;
    assert_int_equal(setenv("AWS_ACCESS_KEY_ID", "key", 1) |
                         setenv("AWS_SECRET_ACCESS_KEY", "secret", 1) |
                         setenv("AWS_S3_ADDRESSING_STYLE", "auto", 1) |
                         setenv("AWS_ENDPOINT_URL_S3", "https://tos-s3-cn-beijing.volces.com", 1),
                     0);
    assert_int_equal(s3_settings_read("backups/shop", &s, NULL), ERR_OK); /* it sends nothing */
    assert_string_equal(s.url, "https://backups.tos-s3-cn-beijing.volces.com");
}
/* NOLINTEND(concurrency-mt-unsafe) */

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(test_a_late_round_of_any_length_loses_nothing),
        RIG_TEST(test_a_file_that_stays_does_not_stop_the_prune),
        RIG_TEST(test_a_generation_that_has_only_its_spacer_is_not_abandoned),
        cmocka_unit_test(test_tos_gets_the_bucket_in_the_host_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
