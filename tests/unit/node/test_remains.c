/* A node deletes a dropped shard's data in steps, between other shards' writes. After a crash or a
 * stop, the next start deletes the rest. */
#include "file_jobs.h"
#include "log_writer.h"
#include "process_rig.h"
#include "wal_rig.h"

#include "files/record.h"
#include "files/remains.h"
#include <tempdir.h>

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NODE = 2, SHARD = 1, OTHER = 0, ENTRIES = 10000, SINCE = 7, INSTALLED = 4 };

struct world {
    char *dir;
    char log[600], folder[600]; /* of the shard's state */
    struct cluster_config config;
    struct process_rig rig;
    struct cluster_map map;
    struct shared_log shared;
    struct wal *wal;
    struct pool *files;
    struct log_writer *writer;
};

static void ok(enum error_code rc, const struct error *err)
{
    if (rc != ERR_OK)
        fail_msg("%s", err->msg);
}

static void start_again(struct world *w)
{
    w->wal = reopen(w->wal, w->log);
    w->shared.wal = w->wal;
}

/* The map has the shard on this node since that epoch; 0: not at all. */
static void put_map(struct world *w, uint32_t since)
{
    w->map = (struct cluster_map){.epoch = 20, .n_shards = 2};
    w->map.shards[OTHER] = w->map.shards[SHARD] =
        (struct map_shard){.n_replicas = 1, .n_holders = 1, .holders = {{.node = NODE + 1U}}};
    if (since)
        w->map.shards[SHARD].holders[0] = (struct map_replica){.since = since, .node = NODE};
}

static void put_remains(struct world *w)
{
    struct error err = {0};
    char file[700];
    struct wal_snapshot snapshot = {.index = 1000, .term = 1, .conf_index = 1, .conf = b("conf")};
    begin(w->wal);
    assert_int_equal(wal_put_vote(w->wal, SHARD, 3, 9, NULL), ERR_OK);
    for (uint64_t i = 1; i <= ENTRIES; i++) {
        struct wal_entry e = entry(1, "entry");
        ok(wal_append(w->wal, SHARD, i, &e, 1, &err), &err);
    }
    ok(wal_trim(w->wal, SHARD, 10, &snapshot, &err), &err);
    ok(record_put(w->wal, RECORD_SINCE, SHARD, SINCE, &err), &err);
    ok(record_put(w->wal, RECORD_INSTALLED, SHARD, INSTALLED, &err), &err);
    append(w->wal, OTHER, 1, 1, "abc");
    commit(w->wal);
    assert_int_equal(mkdir(w->folder, 0700), 0);
    (void)snprintf(file, sizeof file, "%s/data.mdb", w->folder);
    int fd = open(file, O_CREAT | O_WRONLY, 0600);
    assert_true(fd >= 0);
    (void)close(fd);
}

static int setup(void **state)
{
    struct world *w = calloc(1, sizeof *w);
    assert_non_null(w);
    w->dir = tempdir_make();
    (void)snprintf(w->log, sizeof w->log, "%s/log", w->dir);
    (void)snprintf(w->folder, sizeof w->folder, "%s/shard-%d", w->dir, SHARD);
    w->rig.slots.n_shards = 2;
    process_rig_open(&w->rig, &w->config, NODE, w->dir);
    w->wal = open_at(w->log);
    shared_log_init(&w->shared, w->wal);
    put_remains(w);
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;
    shared_log_close(&w->shared);
    process_rig_close(&w->rig);
    tempdir_remove(w->dir);
    free(w);
    return 0;
}

static uint64_t record_of(struct world *w, enum record which)
{
    struct error err = {0};
    uint64_t value = 0;
    ok(record_get(w->wal, which, SHARD, &value, &err), &err);
    return value;
}

static uint64_t entries_left(struct world *w)
{
    struct wal_shard s;
    assert_int_equal(wal_load(w->wal, SHARD, &s, NULL), ERR_OK);
    return s.last_index + 1 - s.first_index;
}

static bool has_folder(const struct world *w)
{
    return access(w->folder, F_OK) == 0;
}

static void assert_gone(struct world *w)
{
    assert_log(w->wal, SHARD, 1, "");
    assert_vote(w->wal, SHARD, 0, 0);
    assert_int_equal(record_of(w, RECORD_INSTALLED), 0);
    assert_false(has_folder(w));
    assert_log(w->wal, OTHER, 1, "abc");
}

/* The first part of it, and then the process ends. */
static void forget_a_part(struct world *w)
{
    struct error err = {0};
    bool done = true;
    uint64_t before = entries_left(w);
    begin(w->wal);
    ok(remains_forget(&w->shared, SHARD, &done, &err), &err);
    commit(w->wal);
    assert_false(done);
    start_again(w);
    assert_true(entries_left(w) > 0);
    assert_true(entries_left(w) < before);
}

static void test_records_keep_their_place_and_size_in_the_log(void **state)
{
    struct world *w = *state;
    struct error err = {0};
    struct buf since = {0}, installed = {0};
    static const uint8_t SINCE_BYTES[] = {SINCE, 0, 0, 0};
    static const uint8_t INSTALLED_BYTES[] = {INSTALLED, 0, 0, 0, 0, 0, 0, 0};
    ok(wal_get_meta(w->wal, "since-1", &since, &err), &err);
    ok(wal_get_meta(w->wal, "installed-1", &installed, &err), &err);
    assert_true(bytes_equal(buf_bytes(&since), bytes_of(SINCE_BYTES, sizeof SINCE_BYTES)));
    assert_true(
        bytes_equal(buf_bytes(&installed), bytes_of(INSTALLED_BYTES, sizeof INSTALLED_BYTES)));
    buf_free(&since);
    buf_free(&installed);
    begin(w->wal);
    ok(wal_put_meta(w->wal, "since-1", b("abc"), &err), &err);
    commit(w->wal);
    uint64_t value;
    assert_int_equal(record_get(w->wal, RECORD_SINCE, SHARD, &value, &err), ERR_CORRUPT);
    assert_non_null(strstr(err.msg, "since-1"));
}

static void test_a_crash_while_a_shard_is_forgotten_is_made_up_for_at_the_start(void **state)
{
    struct world *w = *state;
    struct error err = {0};
    put_map(w, 0);
    forget_a_part(w);
    assert_int_equal(record_of(w, RECORD_SINCE), SINCE);
    assert_int_equal(record_of(w, RECORD_INSTALLED), INSTALLED);
    assert_vote(w->wal, SHARD, 3, 9);
    ok(remains_clean(&w->rig.process, &w->shared, &w->map, &err), &err);
    assert_gone(w);
    assert_int_equal(record_of(w, RECORD_SINCE), 0);
    start_again(w);
    assert_gone(w);
}

/* It was given up, and has come back under another epoch before the node starts. */
static void test_a_shard_that_comes_back_half_forgotten_begins_anew(void **state)
{
    struct world *w = *state;
    struct error err = {0};
    put_map(w, SINCE + 2);
    forget_a_part(w);
    ok(remains_clean(&w->rig.process, &w->shared, &w->map, &err), &err);
    assert_true(has_folder(w)); /* the map has it here */
    struct shard_folder f = shard_folder_of(&w->rig.process, SHARD);
    ok(remains_renew(&f, &w->shared, SINCE + 2, &err), &err);
    assert_gone(w);
    assert_int_equal(record_of(w, RECORD_SINCE), SINCE + 2);
    begin(w->wal);
    append(w->wal, SHARD, 1, 1, "new");
    commit(w->wal);
    ok(remains_renew(&f, &w->shared, SINCE + 2, &err), &err); /* the same: it stays */
    assert_log(w->wal, SHARD, 1, "new");
}

/* --- beside the writes of others --- */

static void run_file_job(void *world, struct mail *m)
{
    struct world *w = world;
    file_jobs_run(&w->rig.process, &w->shared, m);
}

static void start_writer(struct world *w)
{
    struct error err = {0};
    ok(pool_open(&(struct pool_options){"files", 1, 0, run_file_job, w}, &w->files, &err), &err);
    ok(log_writer_open(&w->rig.process, &w->shared, w->files, &w->writer, &err), &err);
}

static void stop_writer(struct world *w)
{
    log_writer_close(w->writer);
    pool_close(w->files);
    start_again(w);
}

static struct mail *add_job(struct mails *jobs, enum mail_kind kind, shard_id shard)
{
    struct mail *m = mail_new(kind);
    m->shard = shard;
    mails_push(jobs, m);
    return m;
}

static void assert_told(struct world *w, enum mail_kind kind, shard_id shard)
{
    struct mail *m = process_rig_take(&w->rig);
    assert_int_equal(m->kind, kind);
    assert_int_equal(m->shard, shard);
    mail_free(m);
}

static void test_writes_of_others_do_not_wait_until_a_shard_is_forgotten(void **state)
{
    struct world *w = *state;
    struct mails jobs = {0}, durable = {0};
    start_writer(w);
    (void)add_job(&jobs, MAIL_REMOVE, SHARD);
    (void)add_job(&jobs, MAIL_WRITE, OTHER);
    (void)add_job(&jobs, MAIL_REMOVE, OTHER);
    log_writer_put(w->writer, &jobs, &durable);
    assert_told(w, MAIL_WRITE, OTHER);
    assert_told(w, MAIL_REMOVE, SHARD);
    assert_told(w, MAIL_REMOVE, OTHER);
    stop_writer(w);
    assert_log(w->wal, SHARD, 1, "");
    assert_log(w->wal, OTHER, 1, "");
    assert_int_equal(record_of(w, RECORD_SINCE), 0);
    assert_false(has_folder(w));
}

static void test_a_node_that_stops_leaves_the_rest_to_its_next_start(void **state)
{
    struct world *w = *state;
    struct error err = {0};
    struct mails jobs = {0}, durable = {0};
    put_map(w, 0);
    start_writer(w);
    (void)add_job(&jobs, MAIL_REMOVE, SHARD);
    (void)add_job(&jobs, MAIL_STOP, 0);
    log_writer_put(w->writer, &jobs, &durable);
    stop_writer(w);
    assert_true(entries_left(w) > 0);
    assert_int_equal(record_of(w, RECORD_SINCE), SINCE);
    ok(remains_clean(&w->rig.process, &w->shared, &w->map, &err), &err);
    assert_gone(w);
}

/* As a loop does it. */
static void write_term(struct world *w, uint64_t term)
{
    struct mails jobs = {0}, durable = {0};
    add_job(&jobs, MAIL_WRITE, OTHER)->write =
        (struct replica_write){.has_vote = true, .term = term};
    log_writer_put(w->writer, &jobs, &durable);
    mailbox_take(&w->rig.process.loops[0], &w->rig.posted);
    mails_append(&w->rig.posted, &durable);
}

/* The first write of each pair finds the log held, and the second must not overtake it. */
static void test_writes_stay_in_order_whichever_thread_commits_them(void **state)
{
    struct world *w = *state;
    start_writer(w);
    for (uint64_t term = 1; term < 100; term += 2) {
        (void)shared_log_hold(&w->shared);
        write_term(w, term);
        assert_null(w->rig.posted.first);
        shared_log_release(&w->shared);
        write_term(w, term + 1);
        for (uint64_t i = 0; i < 2; i++) {
            struct mail *m = process_rig_take(&w->rig);
            assert_int_equal(m->write.term, term + i);
            mail_free(m);
        }
    }
    stop_writer(w);
    assert_vote(w->wal, OTHER, 100, 0);
}

static void test_a_load_reads_a_bounded_piece_and_nothing_trimmed(void **state)
{
    struct world *w = *state;
    struct mails jobs = {0}, durable = {0};
    start_writer(w);
    for (uint64_t from = 10; from <= 11; from++) {
        struct mail *m = add_job(&jobs, MAIL_LOAD, SHARD);
        m->number = from;
        m->n = ENTRIES;
    }
    log_writer_put(w->writer, &jobs, &durable);
    struct mail *trimmed = process_rig_take(&w->rig), *piece = process_rig_take(&w->rig);
    assert_int_equal(trimmed->n, 0);
    assert_in_range(piece->n, 1, ENTRIES / 2);
    assert_int_equal(piece->entries[piece->n - 1].index, 10 + piece->n);
    assert_true(bytes_equal(piece->entries[piece->n - 1].data, b("entry")));
    mail_free(trimmed);
    mail_free(piece);
    stop_writer(w);
}

int main(void)
{
#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_records_keep_their_place_and_size_in_the_log),
        IN_WORLD(test_a_crash_while_a_shard_is_forgotten_is_made_up_for_at_the_start),
        IN_WORLD(test_a_shard_that_comes_back_half_forgotten_begins_anew),
        IN_WORLD(test_writes_of_others_do_not_wait_until_a_shard_is_forgotten),
        IN_WORLD(test_a_node_that_stops_leaves_the_rest_to_its_next_start),
        IN_WORLD(test_writes_stay_in_order_whichever_thread_commits_them),
        IN_WORLD(test_a_load_reads_a_bounded_piece_and_nothing_trimmed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
