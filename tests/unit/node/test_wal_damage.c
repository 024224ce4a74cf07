/* A torn end is cut off; damage is refused and left as it is. */
#include "frame.h"
#include "wal_rig.h"

#include <sys/wait.h>

#define FIRST "000000000001.seg"
#define HEAD "000000000003.seg"

/* Each commit takes a block. A segment has a base and a reserve of four blocks. */
enum { FULL = SEGMENT_BYTES / BLOCK - 5, IN_HEAD = 6, COMMITS = 2 * FULL + IN_HEAD };

static char *dir;

static void close_without_seal(struct wal *w)
{
    struct buf manifest = read_file(tempdir_path(dir, "manifest"));
    wal_close(w);
    write_file(tempdir_path(dir, "manifest"), buf_bytes(&manifest));
    buf_free(&manifest);
}

static void commit_each(struct wal *w, uint64_t from, uint64_t to)
{
    for (uint64_t i = from; i <= to; i++) {
        begin(w);
        append(w, 1, i, 1, "e");
        commit(w);
    }
}

static int setup(void **state)
{
    (void)state;
    dir = tempdir_make();
    struct wal *w = open_at(dir);
    commit_each(w, 1, COMMITS);
    close_without_seal(w);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    tempdir_remove(dir);
    return 0;
}

static void assert_refused(enum error_code code, const char *text)
{
    struct wal_options o = options(dir);
    struct error err = {0};
    struct wal *w;
    assert_int_equal(wal_open(&o, &w, &err), code);
    if (!strstr(err.msg, text))
        fail_msg("%s", err.msg);
}

static void assert_opens(uint64_t last, bool is_torn)
{
    struct wal_shard s;
    struct wal *w = open_at(dir);
    assert_int_equal(wal_load(w, 1, &s, NULL), ERR_OK);
    assert_int_equal(s.last_index, last);
    assert_int_equal(wal_torn_bytes(w) > 0, is_torn);
    close_without_seal(w);
}

enum harm { FLIP, ZERO_BLOCK, ZERO_REST, CUT };

static void assert_harm_is_refused(const char *name, enum harm harm, size_t at)
{
    struct buf good = read_file(tempdir_path(dir, name)), bad = read_file(tempdir_path(dir, name));
    if (harm == FLIP)
        bad.data[at] ^= 4;
    else if (harm == CUT)
        bad.len = at;
    else
        memset(bad.data + at, 0, harm == ZERO_BLOCK ? BLOCK : bad.len - at);
    write_file(tempdir_path(dir, name), buf_bytes(&bad));
    assert_refused(ERR_CORRUPT, name);
    struct buf after = read_file(tempdir_path(dir, name));
    assert_true(bytes_equal(buf_bytes(&after), buf_bytes(&bad)));
    write_file(tempdir_path(dir, name), buf_bytes(&good));
    buf_free(&good);
    buf_free(&bad);
    buf_free(&after);
}

static void test_damage_before_the_last_commit_is_refused_after_a_crash(void **state)
{
    (void)state;
    for (size_t block = 0; block < IN_HEAD; block++) {
        for (size_t at = 0; at < FRAME_HEADER + 8; at++)
            assert_harm_is_refused(HEAD, FLIP, block * BLOCK + at);
        assert_harm_is_refused(HEAD, ZERO_BLOCK, block * BLOCK);
    }
    for (size_t block = 0; block <= FULL; block++)
        for (int harm = FLIP; harm <= CUT; harm++)
            assert_harm_is_refused(FIRST, (enum harm)harm, block * BLOCK);
    assert_harm_is_refused(HEAD, CUT, (size_t)IN_HEAD * BLOCK);
    assert_opens(COMMITS, false);
}

static void test_damage_to_the_end_is_refused_after_a_start_a_seal_or_a_stop(void **state)
{
    (void)state;
    for (size_t more = 0; more < 3; more++) {
        struct wal *w = open_at(dir);
        if (more > 0)
            commit_each(w, COMMITS + more, COMMITS + more);
        assert_int_equal(wal_is_sealed(w), more == 0);
        if (more == 1)
            assert_int_equal(wal_seal(w, NULL), ERR_OK);
        if (more == 2)
            wal_close(w);
        else
            close_without_seal(w);
        for (int harm = FLIP; harm <= CUT; harm++)
            assert_harm_is_refused(HEAD, (enum harm)harm, (IN_HEAD + more) * BLOCK);
    }
}

static void test_missing_file_is_refused(void **state)
{
    (void)state;
    static const char *const NAMES[] = {FIRST, "000000000002.seg", HEAD, "manifest"};
    for (size_t i = 0; i < sizeof NAMES / sizeof *NAMES; i++) {
        struct buf good = read_file(tempdir_path(dir, NAMES[i]));
        assert_int_equal(unlink(tempdir_path(dir, NAMES[i])), 0);
        assert_refused(ERR_CORRUPT, NAMES[i]);
        assert_refused(ERR_CORRUPT, "is missing");
        write_file(tempdir_path(dir, NAMES[i]), buf_bytes(&good));
        buf_free(&good);
    }
    assert_opens(COMMITS, false);
}

static void test_damaged_or_old_manifest_is_refused(void **state)
{
    (void)state;
    struct buf old = read_file(tempdir_path(dir, "manifest"));
    for (size_t at = 0; at < old.len; at++) {
        assert_harm_is_refused("manifest", FLIP, at);
        assert_harm_is_refused("manifest", CUT, at);
    }
    struct wal *w = open_at(dir);
    commit_each(w, COMMITS + 1, COMMITS + FULL);
    wal_close(w);
    write_file(tempdir_path(dir, "manifest"), buf_bytes(&old));
    assert_refused(ERR_CORRUPT, "the manifest is older");
    buf_free(&old);
}

/* The torn write has lost its header. Its other blocks hold a real frame of this segment, one from
 * the same offset of another, and one that a client made without the salt. */
static void test_frames_inside_a_torn_write_prove_nothing(void **state)
{
    (void)state;
    struct buf head = read_file(tempdir_path(dir, HEAD)), forged = {0};
    struct buf first = read_file(tempdir_path(dir, FIRST));
    size_t at = (size_t)(IN_HEAD + 2) * BLOCK;
    memcpy(head.data + at, head.data + BLOCK, BLOCK);
    at += BLOCK;
    memcpy(head.data + at, first.data + at, BLOCK);
    at += BLOCK;
    frame_begin(&forged);
    frame_finish(&forged, frame_key(0, 3, at));
    memcpy(head.data + at, forged.data, BLOCK);
    write_file(tempdir_path(dir, HEAD), buf_bytes(&head));
    assert_opens(COMMITS, true);
    assert_opens(COMMITS, false);
    buf_free(&head);
    buf_free(&first);
    buf_free(&forged);
}

static void test_damaged_entry_is_not_carried_forward(void **state)
{
    (void)state;
    struct wal *w = open_at(dir);
    struct buf data = read_file(tempdir_path(dir, FIRST));
    data.data[BLOCK + FRAME_HEADER + 7] ^= 4;
    write_file(tempdir_path(dir, FIRST), buf_bytes(&data));
    wal_scrub(w);
    assert_int_equal(wal_tidy(w, NULL), ERR_CORRUPT);
    wal_close(w);
    buf_free(&data);
}

static void test_log_of_the_older_format_is_not_taken_for_empty(void **state)
{
    (void)state;
    tempdir_remove(dir);
    dir = tempdir_make();
    write_file(tempdir_path(dir, "data.mdb"), b("LMDB"));
    assert_refused(ERR_MISMATCH, "data.mdb: is a log of an older format");
    assert_int_equal(access(tempdir_path(dir, "manifest"), F_OK), -1);
}

static void test_second_process_is_refused(void **state)
{
    (void)state;
    struct wal *w = open_at(dir), *second;
    struct wal_options o = options(dir);
    int status;
    pid_t child = fork();
    if (child == 0)
        _exit(wal_open(&o, &second, NULL) == ERR_BUSY ? 0 : 1);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    wal_close(w);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_damage_before_the_last_commit_is_refused_after_a_crash),
        TEST(test_damage_to_the_end_is_refused_after_a_start_a_seal_or_a_stop),
        TEST(test_missing_file_is_refused),
        TEST(test_damaged_or_old_manifest_is_refused),
        TEST(test_frames_inside_a_torn_write_prove_nothing),
        TEST(test_damaged_entry_is_not_carried_forward),
        TEST(test_log_of_the_older_format_is_not_taken_for_empty),
        TEST(test_second_process_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
