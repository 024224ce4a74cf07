/* The power fails before each system call that changes the log's folder, and each such call fails.
 * The linker routes these calls through this file, which knows what a sync has made durable. */
#include "wal_model.h"
#include "wal_rig.h"

#include <errno.h>
#include <stdlib.h>

enum { SECTOR = 512, FILES_MAX = 200, NAME_BYTES = 32 };

/* Of the unsynced sectors, sizes and names. */
enum loss { LOSE_ALL, LOSE_NONE, LOSE_SOME, GARBLE_SOME, LOSSES };

struct inode {
    int fd; /* keeps the number from being used again */
    ino_t number;
    struct buf synced;
    char name[NAME_BYTES], synced_name[NAME_BYTES]; /* empty: none */
};

static struct world {
    char *dir;
    struct wal *wal;
    struct inode inodes[FILES_MAX];
    size_t n_inodes;
    struct rng rng;
    struct wal_model told, tried; /* acknowledged; including the in-flight commit */
    uint64_t calls, failing_call; /* counted from 1 */
    uint64_t cut_from, cut_to;    /* the power fails before these calls */
    uint64_t capacity;            /* bytes of the disk; 0: no limit */
    uint64_t writes, syncs, torn_ends, deletions;
    bool has_sync_failed, is_write_short;
} world;

/* Not in the log's own thread, which writes only zeros to the spare. */
static _Thread_local bool is_watched;

static struct inode *inode_of(ino_t number)
{
    for (size_t i = 0; i < world.n_inodes; i++)
        if (world.inodes[i].number == number)
            return &world.inodes[i];
    assert_true(world.n_inodes < FILES_MAX);
    world.inodes[world.n_inodes] = (struct inode){.fd = -1, .number = number};
    return &world.inodes[world.n_inodes++];
}

/* Returns the bytes of all files. */
static uint64_t look_at_folder(void)
{
    uint64_t bytes = 0;
    glob_t files = files_in(world.dir, "*");
    for (size_t i = 0; i < world.n_inodes; i++)
        world.inodes[i].name[0] = 0;
    for (size_t i = 0; i < files.gl_pathc; i++) {
        struct stat st;
        assert_int_equal(stat(files.gl_pathv[i], &st), 0);
        struct inode *n = inode_of(st.st_ino);
        if (n->fd < 0)
            n->fd = open(files.gl_pathv[i], O_RDONLY);
        (void)snprintf(n->name, sizeof n->name, "%s", files.gl_pathv[i] + strlen(world.dir) + 1);
        bytes += (uint64_t)st.st_size;
    }
    globfree(&files);
    return bytes;
}

static bool is_lost(enum loss loss)
{
    return loss == LOSE_ALL || (loss != LOSE_NONE && rng_below(&world.rng, 3) == 0);
}

static void leave_file(const struct inode *n, const char *path, enum loss loss)
{
    struct buf data = read_descriptor(n->fd);
    if (n->synced.len < data.len && is_lost(loss))
        data.len = n->synced.len;
    for (size_t at = 0; at < data.len; at += SECTOR) {
        uint8_t old[SECTOR] = {0};
        size_t len = data.len - at < SECTOR ? data.len - at : SECTOR;
        if (at + len <= n->synced.len)
            memcpy(old, n->synced.data + at, len);
        if (memcmp(old, data.data + at, len) == 0 || !is_lost(loss))
            continue;
        if (loss == GARBLE_SOME && at >= BLOCK) /* stale bytes: mostly an earlier frame's header */
            memcpy(old, data.data + rng_below(&world.rng, at / BLOCK) * BLOCK, len);
        memcpy(data.data + at, old, len);
    }
    write_file(path, buf_bytes(&data));
    buf_free(&data);
}

/* A new folder with the files as a power failure leaves them. */
static char *leave_folder(enum loss loss)
{
    char *dir = tempdir_make();
    (void)look_at_folder();
    for (const struct inode *n = world.inodes; n < world.inodes + world.n_inodes; n++) {
        const char *name = is_lost(loss) ? n->synced_name : n->name;
        if (name[0])
            leave_file(n, tempdir_path(dir, name), loss);
    }
    return dir;
}

static void cut_power(enum loss loss)
{
    static struct wal_model found;
    char *dir = leave_folder(loss);
    struct wal *w = open_at(dir);
    world.torn_ends += wal_torn_bytes(w) > 0;
    found = wal_model_equals(&world.told, w) ? world.told : world.tried;
    if (!wal_model_equals(&found, w))
        fail_msg("call %d, loss %d: the log differs", (int)world.calls, (int)loss);
    begin(w);
    wal_model_change(&found, w, &world.rng);
    commit(w);
    w = reopen(w, dir);
    assert_int_equal(wal_torn_bytes(w), 0);
    assert_true(wal_model_equals(&found, w));
    wal_close(w);
    tempdir_remove(dir);
}

/* True: the call shall fail. */
static bool before_call(void)
{
    if (!is_watched)
        return false;
    assert_false(world.has_sync_failed);
    world.calls++;
    is_watched = false;
    if (world.calls >= world.cut_from && world.calls <= world.cut_to)
        for (int loss = 0; loss < LOSSES; loss++)
            if (world.failing_call == 0 || loss == LOSE_SOME)
                cut_power((enum loss)loss);
    is_watched = true;
    errno = ENOSPC;
    return world.calls == world.failing_call;
}

static int sync_file(int fd)
{
    struct stat st, folder;
    if (!is_watched)
        return 0;
    world.has_sync_failed = before_call();
    if (world.has_sync_failed)
        return -1;
    world.syncs++;
    (void)look_at_folder();
    assert_int_equal(fstat(fd, &st), 0);
    assert_int_equal(stat(world.dir, &folder), 0);
    for (struct inode *n = world.inodes; n < world.inodes + world.n_inodes; n++) {
        if (st.st_ino == folder.st_ino)
            memcpy(n->synced_name, n->name, NAME_BYTES);
        if (st.st_ino == n->number) {
            buf_free(&n->synced);
            n->synced = read_descriptor(fd);
        }
    }
    return 0;
}

/* NOLINTBEGIN(*-reserved-identifier,bugprone-macro-parentheses)
 */
#define WRAP(type, name, ...)                                                                      \
    type __real_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__)

WRAP(int, fsync, int fd)
{
    return sync_file(fd);
}

WRAP(int, fdatasync, int fd)
{
    return sync_file(fd);
}

/* A failing write of a frame first stores all but the last sector. */
WRAP(ssize_t, pwrite, int fd, const void *data, size_t len, off_t at)
{
    bool fails = before_call();
    if (!is_watched)
        return __real_pwrite(fd, data, len, at);
    world.writes++;
    if (world.is_write_short || (fails && len <= SECTOR)) {
        world.is_write_short = false;
        return -1;
    }
    world.is_write_short = fails;
    return __real_pwrite(fd, data, fails ? len - SECTOR : len, at);
}

WRAP(int, posix_fallocate, int fd, off_t at, off_t len)
{
    if (before_call())
        return ENOSPC;
    off_t size = lseek(fd, 0, SEEK_END);
    if (world.capacity && look_at_folder() + (uint64_t)(len - size) > world.capacity) {
        assert_int_equal(ftruncate(fd, size + 1), 0); /* it keeps a part */
        return ENOSPC;
    }
    return __real_posix_fallocate(fd, at, len);
}

WRAP(int, renameat, int from_dir, const char *from, int to_dir, const char *to)
{
    return before_call() ? -1 : __real_renameat(from_dir, from, to_dir, to);
}

WRAP(int, unlinkat, int dir, const char *name, int flags)
{
    world.deletions += is_watched && strstr(name, ".seg");
    return before_call() ? -1 : __real_unlinkat(dir, name, flags);
}
/* NOLINTEND(*-reserved-identifier,bugprone-macro-parentheses) */

static void begin_world(uint64_t seed)
{
    memset(&world, 0, sizeof world);
    world.dir = tempdir_make();
    world.rng = rng_of_seed(seed);
    is_watched = true;
}

static void end_world(void)
{
    wal_close(world.wal);
    is_watched = false;
    for (size_t i = 0; i < world.n_inodes; i++) {
        (void)close(world.inodes[i].fd);
        buf_free(&world.inodes[i].synced);
    }
    tempdir_remove(world.dir);
}

/* The page cache survives this. */
static void restart(void)
{
    struct wal_options o = options(world.dir);
    o.segment_bytes = UINT64_C(8) * BLOCK;
    wal_close(world.wal);
    for (enum error_code rc = ERR_IO; rc != ERR_OK;) {
        bool may_fail = world.calls < world.failing_call;
        world.has_sync_failed = false;
        rc = wal_open(&o, &world.wal, NULL);
        assert_true(rc == ERR_OK || (may_fail && world.calls >= world.failing_call));
    }
    if (wal_model_equals(&world.tried, world.wal))
        world.told = world.tried;
    world.tried = world.told;
}

static void go_on_after(enum error_code rc)
{
    assert_true(rc == ERR_OK || world.failing_call > 0);
    if (world.has_sync_failed || (rc != ERR_OK && rc != ERR_DISK_FULL)) {
        assert_int_equal(rc, ERR_IO);
        assert_int_equal(wal_begin(world.wal, NULL), ERR_IO);
        restart();
    }
    if (rc == ERR_OK)
        world.told = world.tried;
    world.tried = world.told;
    assert_true(wal_model_equals(&world.told, world.wal));
}

static void scrub_durably(void)
{
    enum error_code rc = ERR_OK;
    wal_scrub(world.wal);
    while (rc == ERR_OK && !wal_is_scrubbed(world.wal))
        rc = wal_tidy(world.wal, NULL);
    if (rc == ERR_OK) {
        is_watched = false;
        char *dir = leave_folder(LOSE_ALL);
        assert_false(wal_model_has_remains(&world.told, dir));
        tempdir_remove(dir);
        is_watched = true;
    }
    go_on_after(rc);
}

/* So that the power also fails while a torn end is cut off. */
static void restart_with_torn_end(void)
{
    wal_close(world.wal);
    world.wal = NULL;
    glob_t files = files_in(world.dir, "*.seg");
    const char *head = files.gl_pathv[files.gl_pathc - 1];
    struct buf data = read_file(head);
    data.data[data.len - 1] = 1;
    write_file(head, buf_bytes(&data));
    buf_free(&data);
    globfree(&files);
    restart();
}

static void run_history(uint64_t seed, int rounds)
{
    struct rng rng = rng_of_seed(seed);
    restart();
    for (int round = 1; round <= rounds; round++) {
        begin(world.wal);
        wal_model_change(&world.tried, world.wal, &rng);
        go_on_after(wal_commit(world.wal, NULL));
        go_on_after(wal_tidy(world.wal, NULL));
        if (round % 5 == 0)
            go_on_after(wal_seal(world.wal, NULL));
        if (round % 30 == 7)
            scrub_durably();
        if (round % 30 == 9)
            restart_with_torn_end();
    }
    end_world();
}

static void test_power_failure_before_each_call_keeps_all_that_was_told(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        begin_world(seed);
        world.cut_to = UINT64_MAX;
        run_history(seed, 40);
        assert_true(world.torn_ends > 20);
        assert_true(world.deletions > 4);
    }
}

static void test_each_call_fails_and_the_power_fails_soon_after(void **state)
{
    (void)state;
    uint64_t call = 0;
    do {
        begin_world(++call);
        world.failing_call = call;
        world.cut_from = call + 1;
        world.cut_to = call + 12;
        run_history(3, 10);
    } while (world.calls >= call);
    assert_true(call > 60);
}

static void test_commit_is_one_write_and_one_sync(void **state)
{
    (void)state;
    begin_world(1);
    restart();
    world.calls = world.writes = world.syncs = 0;
    begin(world.wal);
    for (uint16_t shard = 0; shard < 100; shard++) {
        assert_int_equal(wal_put_vote(world.wal, shard, 1, 1, NULL), ERR_OK);
        append(world.wal, shard, 1, 1, "abc");
    }
    commit(world.wal);
    assert_int_equal(world.calls, 2);
    assert_int_equal(world.writes, 1);
    assert_int_equal(world.syncs, 1);
    end_world();
}

/* Returns the last index that fits. */
static uint64_t fill_disk(struct wal *w, uint64_t last)
{
    static const uint8_t DATA[BLOCK - 100];
    const struct wal_entry e = {.term = 1, .data = {DATA, sizeof DATA}};
    for (;; last++) {
        begin(w);
        assert_int_equal(wal_append(w, 1, last + 1, &e, 1, NULL), ERR_OK);
        enum error_code rc = wal_commit(w, NULL);
        if (rc == ERR_DISK_FULL)
            return last;
        assert_int_equal(rc, ERR_OK);
    }
}

static void test_trim_frees_a_full_disk_despite_a_quiet_shard(void **state)
{
    (void)state;
    begin_world(1);
    world.capacity = UINT64_C(4) * SEGMENT_BYTES;
    world.wal = open_at(world.dir);
    begin(world.wal);
    append(world.wal, 0, 1, 1, "quiet");
    commit(world.wal);
    for (uint64_t round = 0, last = 0; round < 4; round++) {
        uint64_t before = last;
        last = fill_disk(world.wal, last);
        assert_true(last > before + SEGMENT_BYTES / BLOCK);
        world.wal = reopen(world.wal, world.dir);
        begin(world.wal);
        trim(world.wal, 1, last);
        commit(world.wal);
        if (round % 2)
            wal_scrub(world.wal);
        tidy(world.wal);
        assert_log(world.wal, 0, 1, "quiet");
    }
    end_world();
}

static void begin_small_disk(uint64_t segments)
{
    begin_world(1);
    world.capacity = segments * SEGMENT_BYTES + BLOCK;
    world.wal = open_at(world.dir);
}

/* Tidies and tries again, as the log thread does. */
static enum error_code put_blocks(uint16_t shard, uint64_t index, size_t blocks)
{
    static const uint8_t DATA[8 * SEGMENT_BYTES] = "x";
    const struct wal_entry e = {.term = 1, .data = {DATA, blocks * BLOCK - 100}};
    for (int steps = 0;; steps++) {
        assert_true(steps < 1000);
        begin(world.wal);
        assert_int_equal(wal_append(world.wal, shard, index, &e, 1, NULL), ERR_OK);
        enum error_code rc = wal_commit(world.wal, NULL);
        if (rc != ERR_DISK_FULL || wal_is_tidy(world.wal) || wal_tidy(world.wal, NULL) != ERR_OK)
            return rc;
    }
}

static void commit_trim(uint16_t shard, uint64_t index)
{
    begin(world.wal);
    trim(world.wal, shard, index);
    commit(world.wal);
}

static void test_failed_growth_keeps_the_spare(void **state)
{
    (void)state;
    begin_small_disk(3);
    uint64_t before = look_at_folder();
    assert_int_equal(put_blocks(1, 1, 200), ERR_DISK_FULL);
    assert_int_equal(look_at_folder(), before);
    end_world();
}

static void test_full_disk_frees_dead_segments_behind_a_heavy_one(void **state)
{
    (void)state;
    begin_small_disk(8);
    assert_int_equal(put_blocks(0, 1, 24), ERR_OK);
    uint64_t last = fill_disk(world.wal, 0);
    assert_int_equal(put_blocks(1, last + 1, 200), ERR_DISK_FULL);
    last = fill_disk(world.wal, last);
    commit_trim(1, last);
    assert_int_equal(put_blocks(1, last + 1, 64), ERR_OK);
    world.wal = reopen(world.wal, world.dir);
    assert_log(world.wal, 0, 1, "x");
    end_world();
}

static void test_full_disk_replaces_a_large_dead_head(void **state)
{
    (void)state;
    begin_small_disk(14);
    for (uint64_t index = 1; index <= 4; index++) {
        assert_int_equal(put_blocks(1, index, 200), ERR_OK);
        commit_trim(1, index);
    }
    end_world();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_power_failure_before_each_call_keeps_all_that_was_told),
        cmocka_unit_test(test_each_call_fails_and_the_power_fails_soon_after),
        cmocka_unit_test(test_commit_is_one_write_and_one_sync),
        cmocka_unit_test(test_trim_frees_a_full_disk_despite_a_quiet_shard),
        cmocka_unit_test(test_failed_growth_keeps_the_spare),
        cmocka_unit_test(test_full_disk_frees_dead_segments_behind_a_heavy_one),
        cmocka_unit_test(test_full_disk_replaces_a_large_dead_head),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
