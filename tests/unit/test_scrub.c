/* A shard that rewrites its state. The test plays the checkpoint thread. */
#include "placing.h"

#include <tempdir.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { SINCE_MS = 1, DEADLINE_MS = 1000, ALL = 1 << 30 };

static char *dir;
static struct host_shared node;
static struct shard shard;
static struct message *sent; /* the last one */
static int folder_syncs;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
void __wrap_message_send(struct outbox *to, struct message *m);
int __wrap_fsync(int fd);

void __wrap_message_send(struct outbox *to, struct message *m)
{
    (void)to;
    if (sent)
        message_free(sent);
    sent = m;
}

int __wrap_fsync(int fd)
{
    struct stat st;
    folder_syncs += fstat(fd, &st) == 0 && S_ISDIR(st.st_mode);
    return 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void open_store(void)
{
    struct store_options o = {.path = dir, .map_bytes = ALL, .cluster_id = 1};
    assert_int_equal(store_open(&o, &shard.store, NULL), ERR_OK);
}

static int setup(void **state)
{
    (void)state;
    dir = tempdir_make();
    node = (struct host_shared){.shards = &shard,
                                .n_shards = 1,
                                .scrubs.pace = {.deadline_ms = DEADLINE_MS, .is_taken = true}};
    shard = (struct shard){.shared = &node,
                           .scrub = {.phase = SCRUB_STATE, .round.since_ms = SINCE_MS}};
    (void)snprintf(node.folder, sizeof node.folder, "%s", dir);
    open_store();
    return pthread_mutex_init(&node.scrubs.lock, NULL);
}

static int teardown(void **state)
{
    (void)state;
    message_send(NULL, NULL);
    store_close(shard.store);
    tempdir_remove(dir);
    return pthread_mutex_destroy(&node.scrubs.lock);
}

/* False: the shard asks for no step. */
static bool step(void)
{
    bool is_whole;
    shard.scrub.yields = false;
    if (!scrub_copy(&shard, clock_mono_ms()))
        return false;
    assert_int_equal(store_rewrite_step(shard.store, ALL, &is_whole, NULL), ERR_OK);
    scrub_copied(&shard, &(struct message){.n = is_whole});
    return true;
}

static struct store *rewrite_under_view(void)
{
    struct store *view;
    assert_int_equal(store_view_open(shard.store, &view, NULL), ERR_OK);
    assert_true(step());
    return view;
}

static void test_waiting_for_a_reader_takes_no_turn_and_only_follows_checkpoints(void **state)
{
    (void)state;
    struct store *view = rewrite_under_view();
    assert_false(node.scrubs.pace.is_taken);
    assert_false(step());
    store_freeze(shard.store, 1);
    assert_int_equal(store_write_frozen(shard.store, NULL), ERR_OK);
    store_release_frozen(shard.store);
    assert_true(step());
    assert_false(step());
    store_close(view);
    assert_true(step());
    assert_int_equal(shard.scrub.phase, SCRUB_TRIM);
}

static void test_urgent_scrub_claims_the_file_until_it_is_replaced(void **state)
{
    (void)state;
    struct store *view = rewrite_under_view();
    scrub_tick(&shard, SINCE_MS);
    assert_false(shard.is_file_claimed);
    scrub_tick(&shard, SINCE_MS + DEADLINE_MS / 2);
    assert_true(shard.is_file_claimed);
    store_close(view);
    assert_true(step());
    assert_false(shard.is_file_claimed);
}

static void test_interrupted_rewrite_hands_its_file_over(void **state)
{
    (void)state;
    struct stat st;
    store_close(rewrite_under_view());
    shard.stopping = true;
    scrub_tick(&shard, SINCE_MS);
    assert_int_equal(sent->kind, MESSAGE_FREE_FILE);
    assert_int_equal(fstat((int)sent->n, &st), 0);
    assert_true(st.st_size > 0 && st.st_nlink == 0);
}

static void test_opening_an_existing_state_syncs_its_folder(void **state)
{
    (void)state;
    store_close(shard.store);
    folder_syncs = 0;
    open_store();
    assert_int_equal(folder_syncs, 1);
}

static void test_unreported_shards_and_their_files_are_remains(void **state)
{
    (void)state;
    const char *names[] = {"shard-0", "copies/shard-0.1.copy"};
    struct status_replica replica = {.shard = 0};
    struct status_node none = {0}, one = {.replicas = &replica, .n_replicas = 1};
    assert_true(remains_exist(&node, &none));
    node.is_log_clean = true;
    assert_int_equal(mkdir(tempdir_path(dir, "copies"), 0700), 0);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        assert_int_equal(mkdir(tempdir_path(dir, names[i]), 0700), 0);
        assert_true(remains_exist(&node, &none));
        assert_false(remains_exist(&node, &one));
        assert_int_equal(rmdir(tempdir_path(dir, names[i])), 0);
    }
    assert_false(remains_exist(&node, &none));
    shard_set_state(&shard, SHARD_OPEN);
    assert_true(remains_exist(&node, &none));
    assert_false(remains_exist(&node, &one));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            test_waiting_for_a_reader_takes_no_turn_and_only_follows_checkpoints, setup, teardown),
        cmocka_unit_test_setup_teardown(test_urgent_scrub_claims_the_file_until_it_is_replaced,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_interrupted_rewrite_hands_its_file_over, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_opening_an_existing_state_syncs_its_folder, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_unreported_shards_and_their_files_are_remains, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
