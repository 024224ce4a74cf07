/* Replays logs that were written under older rules, and compares each shard's digests with those of
 * release 0.6. README.md describes the files. */
#include <base/alloc.h>
#include <base/file.h>
#include <base/hash.h>
#include <profiles/machine.h>
#include <profiles/split.h>
#include <state/batch.h>

#include <fcntl.h>
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zstd.h>

#include <cmocka.h>

enum { SHARDS_MAX = 32, LOG_BYTES_MAX = 16 << 20 };
enum { RECORD_ENTRY = 'E', RECORD_FORK = 'F', RECORD_DIGESTS = 'D' };

struct shard {
    struct store *store;
    struct machine *machine;
    size_t n_entries;
    bool is_compared; /* since its last entry */
};

struct replay {
    struct reader log;
    struct cluster_map map; /* of the founding */
    struct machine_options options;
    struct shard shards[SHARDS_MAX];
    struct arena scratch;
};

static struct store *empty_store(void)
{
    struct store *store;

    assert_int_equal(store_open(&(struct store_options){0}, &store, NULL), ERR_OK);
    return store;
}

static bool copy_row(void *to, struct bytes key, struct bytes value)
{
    store_put(to, key, value);
    return true;
}

/* The row 'o' holds the digest of the writes, which is compared by itself. */
static bool add_row(void *ctx, struct bytes key, struct bytes value)
{
    uint64_t *sum = ctx;

    if (!bytes_equal(key, bytes_of_str("o")))
        *sum += hash64_seed(value, hash64(key));
    return true;
}

static shard_id read_shard(struct replay *r)
{
    uint64_t number = reader_varint(&r->log);

    assert_in_range(number, 0, SHARDS_MAX - 1);
    return (shard_id)number;
}

static void open_shard(struct replay *r, shard_id number, struct store *store)
{
    struct error err;

    r->options.shard = number;
    r->options.store = r->shards[number].store = store;
    if (machine_open(&r->options, &r->shards[number].machine, &err) != ERR_OK)
        fail_msg("shard %u does not open: %s", number, err.msg);
}

static void apply_entry(struct replay *r, struct shard *s, struct bytes data)
{
    struct entry_reader entry;
    struct command *commands;
    struct error err;
    struct bytes body;
    uint32_t items;
    size_t n;

    arena_reset(&r->scratch);
    assert_true(entry_open(data, &entry));
    while (entry_next(&entry, &items, &body)) {
        if (command_decode(body, items, &r->scratch, &commands, &n, &err) != ERR_OK)
            fail_msg("an entry does not decode: %s", err.msg);
        for (size_t i = 0; i < n; i++)
            machine_apply(s->machine, entry.time_ms, &commands[i], &r->scratch, &(struct reply){0});
    }
    assert_true(entry.r.ok);
    machine_end_entry(s->machine);
    if (machine_error(s->machine, &err) != ERR_OK)
        fail_msg("the machine stops: %s", err.msg);
    s->n_entries++;
    s->is_compared = false;
}

/* The child mirrors the parent's last entry before the fork, and applies the fork itself. */
static void fork_shard(struct replay *r, shard_id child)
{
    shard_id parent = read_shard(r);
    uint64_t split = reader_varint(&r->log);
    uint64_t index = reader_varint(&r->log);
    struct store *store = empty_store();

    store_scan(r->shards[parent].store, bytes_of(NULL, 0), copy_row, store);
    (void)store_take_written(store);
    machine_mirror_begin(store, split, parent, index - 1);
    open_shard(r, child, store);
    apply_entry(r, &r->shards[child], reader_bytes(&r->log));
    machine_mirror_applied(r->shards[child].machine, index);
}

static void compare_digests(struct replay *r, shard_id number)
{
    struct shard *s = &r->shards[number];
    uint64_t old_writes = reader_u64(&r->log);
    uint64_t old_rows = reader_u64(&r->log);
    uint64_t rows = 0;

    store_scan(s->store, bytes_of(NULL, 0), add_row, &rows);
    if (rows != old_rows || machine_digest(s->machine) != old_writes)
        fail_msg("shard %u has other %s than release 0.6 after %zu entries, under rules %u", number,
                 rows != old_rows ? "rows" : "writes", s->n_entries, machine_rules(s->machine));
    s->is_compared = true;
}

static void replay_record(struct replay *r)
{
    uint8_t kind = reader_u8(&r->log);
    shard_id number = read_shard(r);

    if (kind == RECORD_ENTRY)
        apply_entry(r, &r->shards[number], reader_bytes(&r->log));
    else if (kind == RECORD_FORK)
        fork_shard(r, number);
    else if (kind == RECORD_DIGESTS)
        compare_digests(r, number);
    else
        fail_msg("a record has the unknown kind %u", kind);
    assert_true(r->log.ok);
}

static void replay(struct bytes log)
{
    struct replay *r = zalloc_or_abort(sizeof *r);

    r->log = reader_of(log);
    assert_int_equal(cluster_map_decode(reader_bytes(&r->log), &r->map, NULL), ERR_OK);
    r->options.map = &r->map;
    r->options.book_block_bytes = (uint32_t)reader_varint(&r->log);
    r->options.book_bytes_max = (uint32_t)reader_varint(&r->log);
    for (shard_id s = 0; s < r->map.n_shards; s++)
        open_shard(r, s, empty_store());

    while (reader_left(&r->log) > 0)
        replay_record(r);

    for (struct shard *s = r->shards; s < r->shards + SHARDS_MAX && s->machine; s++) {
        assert_true(s->is_compared);
        machine_close(s->machine);
        store_close(s->store);
    }
    arena_close(&r->scratch);
    free(r);
}

static void test_log_replays_to_the_same_rows(void **path)
{
    static uint8_t log[LOG_BYTES_MAX];
    struct buf packed = {0};
    int fd = open(*path, O_RDONLY);

    assert_int_equal(file_read_rest(fd, LOG_BYTES_MAX, &packed), 0);
    close(fd);
    size_t len = ZSTD_decompress(log, sizeof log, packed.data, packed.len);
    buf_free(&packed);
    assert_false(ZSTD_isError(len));

    replay(bytes_of(log, len));
}

int main(void)
{
    glob_t found;

    if (glob(OLD_LOGS "/*.zst", 0, NULL, &found) != 0) /* NOLINT(concurrency-mt-unsafe) */
        return 1;
    struct CMUnitTest *tests = zalloc_or_abort(found.gl_pathc * sizeof *tests);
    for (size_t i = 0; i < found.gl_pathc; i++)
        tests[i] = (struct CMUnitTest){.name = strrchr(found.gl_pathv[i], '/') + 1,
                                       .test_func = test_log_replays_to_the_same_rows,
                                       .initial_state = found.gl_pathv[i]};
    int failures = _cmocka_run_group_tests("old logs", tests, found.gl_pathc, NULL, NULL);
    free(tests);
    globfree(&found);
    return failures != 0;
}
