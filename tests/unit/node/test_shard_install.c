/* Kills a process at each step of installing a state. It must restart with either the old state and
 * log, or the new state and log. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "process_rig.h"

#include "files/install.h"
#include "files/opening.h"

#include <retail_yaml.h>
#include <tempdir.h>

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { SHARD = 2, OLD_INDEX = 20, SNAPSHOT_INDEX = 180, NEW_INDEX = 200, TERM = 3 };

struct world {
    char *dir;
    char copy[700]; /* of another replica's state */
    struct cluster_config *config;
    struct process_rig rig;
    struct shard_folder folder;
    struct shared_log log;
    uint32_t since;
    bool is_alone;
    struct opening opening;
    struct state *state;
    struct wal *wal;
};

static void ok(enum error_code rc, const struct error *err)
{
    if (rc != ERR_OK)
        fail_msg("%s", err->msg);
}

static void put_marker(struct store *s, const char *what, uint64_t applied)
{
    struct error err = {0};
    store_put(s, bytes_of_str("zz-which"), bytes_of_str(what));
    store_freeze(s, applied);
    ok(store_write_frozen(s, &err), &err);
    store_release_frozen(s);
}

static struct store_options options(const struct world *w, const char *folder)
{
    return (struct store_options){.path = folder,
                                  .map_bytes = (uint64_t)w->config->map_gb << 30,
                                  .cluster_id = w->rig.slots.cluster_id,
                                  .shard = SHARD};
}

static void open_wal(struct world *w)
{
    struct error err = {0};
    char path[700];
    (void)snprintf(path, sizeof path, "%s/log", w->dir);
    struct wal_options o = {.path = path, .cluster_id = w->rig.slots.cluster_id, .node = 1};
    ok(wal_open(&o, &w->wal, &err), &err);
}

static uint64_t voter(uint64_t node)
{
    return replica_id_of(7, (node_id)node, 0);
}

/* The configuration of a group of three, to be freed. */
static struct buf configuration(void)
{
    struct buf conf = {0};
    uint64_t voters[] = {voter(1), voter(2), voter(3)};
    assert_int_equal(replica_bootstrap(voters, 3, &conf), ERR_OK);
    return conf;
}

static void write_old_log(struct world *w)
{
    struct error err = {0};
    struct buf conf = configuration();
    open_wal(w);
    ok(wal_begin(w->wal, &err), &err);
    ok(wal_put_vote(w->wal, SHARD, TERM, voter(2), &err), &err);
    for (uint64_t i = 1; i <= OLD_INDEX; i++) {
        struct wal_entry e = {.term = 1,
                              .type = i == 1 ? REPLICA_CHANGE : REPLICA_BARRIER,
                              .data = i == 1 ? buf_bytes(&conf) : bytes_of_str("")};
        ok(wal_append(w->wal, SHARD, i, &e, 1, &err), &err);
    }
    ok(wal_commit(w->wal, &err), &err);
    wal_close(w->wal);
    buf_free(&conf);
}

static void make(struct world *w)
{
    struct error err = {0};
    struct store *s;
    *w = (struct world){.dir = tempdir_make()};
    ok(cluster_config_parse("cluster.yml", bytes_of_str(RETAIL_YAML), &w->config, &err), &err);
    w->config->map_gb = 1;
    cluster_map_init(&w->rig.slots, w->config);
    process_rig_open(&w->rig, w->config, 1, w->dir);
    w->folder = shard_folder_of(&w->rig.process, SHARD);

    char folder[700];
    uint64_t applied;
    (void)snprintf(folder, sizeof folder, "%s/other", w->dir);
    (void)snprintf(w->copy, sizeof w->copy, "%s/the-copy", w->dir);
    struct store_options o = options(w, folder);
    ok(store_open(&o, &s, &err), &err);
    put_marker(s, "new", NEW_INDEX);
    ok(store_copy_to(s, w->copy, &applied, &err), &err);
    store_close(s);

    (void)snprintf(folder, sizeof folder, "%s/shard-%u", w->dir, SHARD);
    o = options(w, folder);
    ok(store_open(&o, &s, &err), &err);
    put_marker(s, "old", OLD_INDEX);
    store_close(s);
    write_old_log(w);
}

static void unmake(struct world *w)
{
    process_rig_close(&w->rig);
    cluster_config_close(w->config);
    tempdir_remove(w->dir);
}

static void shard_path(const struct world *w, const char *name, char *path)
{
    (void)snprintf(path, 700, "%s/shard-%u/%s", w->dir, SHARD, name);
}

/* --- the steps, in a process of their own --- */

static void copy_file(const char *from, const char *to, size_t most)
{
    FILE *in = fopen(from, "rb"), *out = fopen(to, "wb");
    int c;
    assert_true(in && out);
    for (size_t n = 0; n < most && (c = getc(in)) != EOF; n++)
        (void)putc(c, out);
    (void)fclose(in);
    (void)fclose(out);
}

static void die(void)
{
    (void)kill(getpid(), SIGKILL);
}

enum step {
    STEP_HALF_RECEIVED,
    STEP_RECEIVED,
    STEP_CHECKED,       /* install.mdb is there */
    STEP_LOG_UNDER_WAY, /* not committed */
    STEP_LOGGED,
    STEP_IN_PLACE,
    STEP_GOING_ON, /* and a checkpoint came */
    STEPS
};

static void run_until(struct world *w, enum step last)
{
    char incoming[700], install[700], folder[700];
    struct error err = {0};
    struct buf conf = configuration();
    struct replica_write write = {
        .snapshot = {
            .index = SNAPSHOT_INDEX, .term = 2, .conf_index = 1, .conf = buf_bytes(&conf)}};
    shard_path(w, "incoming.mdb", incoming);
    shard_path(w, "install.mdb", install);
    shard_path(w, "", folder);
    copy_file(w->copy, incoming, 10000);
    if (last == STEP_HALF_RECEIVED)
        die();
    copy_file(w->copy, incoming, SIZE_MAX);
    if (last == STEP_RECEIVED)
        die();
    if (rename(incoming, install) != 0)
        _exit(1);
    if (last == STEP_CHECKED)
        die();
    open_wal(w);
    if (wal_begin(w->wal, &err) != ERR_OK ||
        install_put_log(w->wal, SHARD, &write, NEW_INDEX, &err) != ERR_OK)
        _exit(1);
    if (last == STEP_LOG_UNDER_WAY)
        die();
    if (wal_commit(w->wal, &err) != ERR_OK)
        _exit(1);
    if (last == STEP_LOGGED)
        die();
    struct store_options o = options(w, folder);
    if (store_install(&o, install, &err) != ERR_OK)
        _exit(1);
    if (last == STEP_IN_PLACE)
        die();
    struct store *s;
    if (store_open(&o, &s, &err) != ERR_OK)
        _exit(1);
    put_marker(s, "new", NEW_INDEX);
    die();
}

static void run_and_die(struct world *w, enum step last)
{
    int status;
    pid_t child = fork();
    if (child == 0) {
        run_until(w, last);
        _exit(2);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status));
}

/* --- what is left --- */

static enum error_code open_shard(struct world *w, struct error *err)
{
    open_wal(w);
    shared_log_init(&w->log, w->wal);
    w->opening = (struct opening){.since = w->since,
                                  .is_alone = w->is_alone,
                                  .options = {.id = replica_id_of(7, 1, w->since),
                                              .election_timeout_ms = 1000,
                                              .heartbeat_ms = 100}};
    return opening_run(&w->folder, &w->log, &w->opening, &w->state, err);
}

static void close_shard(struct world *w)
{
    replica_close(w->opening.replica);
    state_slot_empty(&w->rig.process.states[SHARD]);
    shared_log_close(&w->log);
}

static void check_opens(struct world *w, bool is_new)
{
    char path[700];
    struct error err = {0};
    struct wal_shard ws;
    struct bytes which;
    struct replica_effects effects;
    struct replica_status st;
    ok(open_shard(w, &err), &err);
    assert_int_equal(store_durable_index(w->state->store), is_new ? NEW_INDEX : OLD_INDEX);
    assert_true(store_get(w->state->store, bytes_of_str("zz-which"), &which));
    assert_true(bytes_equal(which, bytes_of_str(is_new ? "new" : "old")));
    ok(wal_load(w->wal, SHARD, &ws, &err), &err);
    assert_int_equal(ws.term, TERM); /* the promised term survives */
    assert_int_equal(ws.vote, voter(2));
    assert_int_equal(ws.snapshot.index, is_new ? SNAPSHOT_INDEX : 0);
    assert_int_equal(ws.last_index, is_new ? SNAPSHOT_INDEX : OLD_INDEX);
    assert_int_equal(replica_start(w->opening.replica, 1, &effects), ERR_OK);
    replica_get_status(w->opening.replica, &st);
    assert_int_equal(st.n_voters, 3);
    close_shard(w);
    shard_path(w, "incoming.mdb", path);
    assert_int_equal(access(path, F_OK), -1);
    shard_path(w, "install.mdb", path);
    assert_int_equal(access(path, F_OK), -1);
}

static void test_killed_at_each_step_it_starts_again(void **state)
{
    (void)state;
    for (enum step last = 0; last < STEPS; last++) {
        struct world w;
        make(&w);
        run_and_die(&w, last);
        for (int again = 0; again < 2; again++)
            check_opens(&w, last >= STEP_LOGGED);
        unmake(&w);
    }
}

/* The next attempt after a crash in the midst of the first. */
static void test_killed_twice_it_starts_again(void **state)
{
    (void)state;
    for (enum step last = 0; last <= STEP_LOG_UNDER_WAY; last++) {
        struct world w;
        make(&w);
        run_and_die(&w, last);
        check_opens(&w, false);
        run_and_die(&w, STEP_LOGGED);
        check_opens(&w, true);
        unmake(&w);
    }
}

static void test_a_state_ahead_of_its_log_is_still_refused(void **state)
{
    (void)state;
    struct world w;
    struct error err = {0};
    char folder[700];
    struct store *s;
    make(&w);
    run_and_die(&w, STEP_IN_PLACE);
    shard_path(&w, "", folder);
    struct store_options o = options(&w, folder);
    ok(store_open(&o, &s, &err), &err);
    put_marker(s, "new", NEW_INDEX + 1); /* of entries that the log does not have */
    store_close(s);
    assert_int_equal(open_shard(&w, &err), ERR_CORRUPT);
    assert_non_null(strstr(err.msg, "the log was replaced or lost"));
    close_shard(&w);
    unmake(&w);
}

static void assert_is_lost(const struct world *w, const char *why)
{
    assert_non_null(strstr(w->opening.damage, why));
    assert_null(w->state);
    assert_null(w->opening.replica);
    assert_null(state_slot_hold(&w->rig.process.states[SHARD]));
}

static void test_a_damaged_state_is_not_put_in_place(void **state)
{
    (void)state;
    struct world w;
    struct error err = {0};
    char path[700];
    make(&w);
    run_and_die(&w, STEP_LOGGED);
    shard_path(&w, "install.mdb", path);
    assert_int_equal(truncate(path, 9000), 0);
    ok(open_shard(&w, &err), &err);
    assert_is_lost(&w, "install.mdb");
    close_shard(&w);
    copy_file(w.copy, path, SIZE_MAX); /* another one was fetched */
    check_opens(&w, true);
    unmake(&w);
}

static void test_a_state_older_than_the_log_is_lost(void **state)
{
    (void)state;
    struct world w;
    struct error err = {0};
    char path[700];
    make(&w);
    run_and_die(&w, STEP_LOGGED);
    shard_path(&w, "install.mdb", path);
    assert_int_equal(unlink(path), 0);
    ok(open_shard(&w, &err), &err);
    assert_is_lost(&w, "the log begins after 180");
    assert_int_equal(w.opening.at_least, SNAPSHOT_INDEX);
    close_shard(&w);
    unmake(&w);
}

static void damage_state(const struct world *w)
{
    char path[700];
    shard_path(w, "data.mdb", path);
    int fd = open(path, O_WRONLY);
    assert_true(fd >= 0);
    for (off_t page = 2; page < 8; page++)
        assert_int_equal(pwrite(fd, "damage", 6, page * 4096 + 10), 6);
    assert_int_equal(close(fd), 0);
}

static void replace_state(struct world *w)
{
    struct error err = {0};
    char path[700];
    shard_path(w, "install.mdb", path);
    copy_file(w->copy, path, SIZE_MAX);
    ok(install_replace(&w->folder, &w->state, &err), &err);
}

/* The log and all promises stay; the state is another replica's, and ahead of the log. */
static void test_a_damaged_state_is_replaced_and_the_vote_kept(void **state)
{
    (void)state;
    struct world w;
    struct error err = {0};
    struct wal_shard ws;
    make(&w);
    damage_state(&w);
    for (int crashes = 0; crashes < 2; crashes++) {
        ok(open_shard(&w, &err), &err);
        assert_is_lost(&w, "data.mdb: page");
        if (crashes == 0) /* with the new state in place, before the note is gone */
            replace_state(&w);
        close_shard(&w);
    }
    copy_file(w.copy, shard_folder_file(&w.folder, "install.mdb").text, SIZE_MAX);
    ok(open_shard(&w, &err), &err);
    for (int again = 0; again < 2; again++) {
        assert_non_null(w.state);
        assert_int_equal(store_durable_index(w.state->store), NEW_INDEX);
        ok(wal_load(w.wal, SHARD, &ws, &err), &err);
        assert_int_equal(ws.term, TERM);
        assert_int_equal(ws.vote, voter(2));
        assert_int_equal(ws.last_index, OLD_INDEX);
        struct replica_effects effects;
        assert_int_equal(replica_start(w.opening.replica, 1, &effects), ERR_OK);
        close_shard(&w);
        if (!again)
            ok(open_shard(&w, &err), &err);
    }
    unmake(&w);
}

static void test_a_state_that_was_noted_as_damaged_is_not_opened(void **state)
{
    (void)state;
    struct world w;
    struct error err = {0};
    char path[700];
    make(&w);
    shard_path(&w, "damaged", path);
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs("a row does not decode", f) >= 0);
    assert_int_equal(fclose(f), 0);
    ok(open_shard(&w, &err), &err);
    assert_is_lost(&w, "a row does not decode");
    close_shard(&w);
    w.is_alone = true; /* no other state will come */
    check_opens(&w, false);
    unmake(&w);
}

/* The node gave the shard up and got it back while it was down: it begins empty, under a new name.
 */
static void test_a_shard_that_comes_back_begins_anew(void **state)
{
    (void)state;
    struct world w;
    struct error err = {0};
    struct wal_shard ws;
    make(&w);
    ok(open_shard(&w, &err), &err);
    close_shard(&w);
    w.since = 5;
    for (int again = 0; again < 2; again++) {
        ok(open_shard(&w, &err), &err);
        assert_int_equal(store_durable_index(w.state->store), again ? 3 : 0);
        ok(wal_load(w.wal, SHARD, &ws, &err), &err);
        assert_int_equal(ws.term, again ? 9 : 0);
        if (!again) { /* its writes from now on persist */
            put_marker(w.state->store, "anew", 3);
            ok(wal_begin(w.wal, &err), &err);
            ok(wal_put_vote(w.wal, SHARD, 9, voter(2), &err), &err);
            struct wal_snapshot snapshot = {.index = 3, .term = 8, .conf_index = 1};
            struct buf conf = configuration();
            snapshot.conf = buf_bytes(&conf);
            ok(wal_trim(w.wal, SHARD, 3, &snapshot, &err), &err);
            ok(wal_commit(w.wal, &err), &err);
            buf_free(&conf);
        }
        close_shard(&w);
    }
    unmake(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_killed_at_each_step_it_starts_again),
        cmocka_unit_test(test_killed_twice_it_starts_again),
        cmocka_unit_test(test_a_state_ahead_of_its_log_is_still_refused),
        cmocka_unit_test(test_a_damaged_state_is_not_put_in_place),
        cmocka_unit_test(test_a_state_older_than_the_log_is_lost),
        cmocka_unit_test(test_a_damaged_state_is_replaced_and_the_vote_kept),
        cmocka_unit_test(test_a_state_that_was_noted_as_damaged_is_not_opened),
        cmocka_unit_test(test_a_shard_that_comes_back_begins_anew),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
