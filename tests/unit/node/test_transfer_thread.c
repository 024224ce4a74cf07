/* States between two nodes in one process: real sockets, files and threads; between them a front
 * that loses messages when it is told to. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "process_rig.h"

#include "files/shard_folder.h"
#include "transfer/copy_files.h"
#include "transfer/transfer_thread.h"

#include <tempdir.h>

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SHARD = 3, CLUSTER = 0xC1, WAIT_S = 120 };

struct node {
    char *dir;
    node_id id;
    struct cluster_config config;
    struct cluster_node entries[2];
    char *listen[2]; /* storage for the entries' strings */
    struct process_rig rig;
    struct shard_folder folder;
    struct state state; /* only its store */
    struct transfer_thread *transfer;
    struct server *server;
    struct mailbox fetched;
    pthread_t front;
    atomic_bool stop;
    _Atomic int64_t pass;     /* requests that the front still lets through; -1: all */
    _Atomic uint64_t damaged; /* answers to be damaged, each n-th; 0: none */
    _Atomic uint64_t answers;
};

/* --- the front --- */

static void front_request(struct node *n)
{
    struct mail *m;
    struct frame frame = {0};
    struct peer peer;
    while (server_recv(n->server, &peer, &frame)) {
        m = mail_new(MAIL_SERVE_COPY);
        m->peer = peer;
        buf_put(&m->bytes, frame.bytes.data, frame.bytes.len);
        frame_close(&frame);
        int64_t pass = atomic_load(&n->pass);
        if (pass > 0)
            atomic_store(&n->pass, pass - 1);
        if (pass == 0 || envelope_decode(buf_bytes(&m->bytes), &m->envelope, NULL) != ERR_OK)
            mail_free(m);
        else if (m->envelope.type == MESSAGE_FETCH)
            transfer_thread_put(n->transfer, m);
        else
            mail_free(m);
    }
}

static void front_answer(struct node *n, struct mail *m)
{
    uint64_t no = atomic_fetch_add(&n->answers, 1) + 1, each = atomic_load(&n->damaged);
    if (each > 0 && no % each == 0)
        m->bytes.data[m->bytes.len - 1] ^= 4;
    (void)server_send_bytes(n->server, &m->peer, buf_bytes(&m->bytes));
    mail_free(m);
}

static void *front(void *node)
{
    struct node *n = node;
    struct mailbox *posted = &n->rig.process.loops[0];
    while (!atomic_load(&n->stop)) {
        struct waitable wait[] = {{.server = n->server}, {.inbox = posted->inbox}};
        struct mails mails = {0};
        front_request(n);
        mailbox_take(posted, &mails);
        for (struct mail *m; (m = mails_pop(&mails));) {
            if (m->kind == MAIL_ANSWER)
                front_answer(n, m);
            else
                mailbox_put(&n->fetched, m);
        }
        (void)endpoint_wait(wait, 2, 20);
    }
    return NULL;
}

/* --- nodes --- */

static void ok(enum error_code rc, const struct error *err)
{
    if (rc != ERR_OK)
        fail_msg("%s", err->msg);
}

static void open_store(struct node *n)
{
    struct error err = {0};
    struct store_options o = {.path = n->folder.path,
                              .map_bytes = UINT64_C(1) << 30,
                              .cluster_id = CLUSTER,
                              .shard = SHARD};
    ok(store_open(&o, &n->state.store, &err), &err);
}

/* Some `mb` of rows that depend on the seed alone. */
static void fill(struct node *n, uint64_t seed, unsigned mb, uint64_t applied)
{
    uint8_t value[4000];
    char key[24];
    struct error err = {0};
    for (unsigned i = 0; i < mb * 256; i++) {
        (void)snprintf(key, sizeof key, "key%u", i);
        for (size_t k = 0; k < sizeof value; k++)
            value[k] = (uint8_t)((seed * 31 + i) * (k + 7) >> 3);
        store_put(n->state.store, bytes_of_str(key), bytes_of(value, sizeof value));
    }
    store_freeze(n->state.store, applied);
    ok(store_write_frozen(n->state.store, &err), &err);
    store_release_frozen(n->state.store);
}

static void start(struct node *n)
{
    struct error err = {0};
    struct net *net = n->rig.process.net;
    ok(server_open(
           net, n->entries[n->id - 1].listen ? n->entries[n->id - 1].listen : "tcp://127.0.0.1:*",
           MESSAGE_SIZE_MAX, &n->server, &err),
       &err);
    ok(mailbox_open(&n->fetched, net, "fetched", &err), &err);
    ok(transfer_thread_open(&n->rig.process, &n->transfer, &err), &err);
    atomic_store(&n->pass, -1);
    atomic_store(&n->stop, false);
    assert_int_equal(pthread_create(&n->front, NULL, front, n), 0);
}

static void stop(struct node *n)
{
    transfer_thread_stop(n->transfer);
    atomic_store(&n->stop, true);
    assert_int_equal(pthread_join(n->front, NULL), 0);
    transfer_thread_close(n->transfer);
    mailbox_close(&n->fetched);
    server_close(n->server);
}

static void set_endpoint(struct node *n, node_id of, const char *endpoint)
{
    n->listen[of - 1] = strdup(endpoint);
    n->entries[of - 1].listen = n->listen[of - 1];
}

static void make(struct node *n, node_id id)
{
    *n = (struct node){.dir = tempdir_make(), .id = id};
    n->entries[0].id = 1;
    n->entries[1].id = 2;
    n->config.nodes = n->entries;
    n->config.n_nodes = 2;
    n->config.map_gb = 1;
    n->rig.slots.cluster_id = CLUSTER;
    n->rig.slots.n_shards = SHARD + 1;
    n->rig.slots.shards[SHARD] =
        (struct map_shard){.n_replicas = 1, .n_holders = 1, .holders = {{.node = id}}};
    process_rig_open(&n->rig, &n->config, id, n->dir);
    board_put_map(&n->rig.board, &n->rig.slots);
    atomic_store(&n->rig.board.shards[SHARD].phase, SHARD_RUNNING);
    n->folder = shard_folder_of(&n->rig.process, SHARD);
    state_slot_fill(&n->rig.process.states[SHARD], &n->state);
    open_store(n);
    start(n);
    set_endpoint(n, id, server_endpoint(n->server));
}

static void unmake(struct node *n)
{
    stop(n);
    store_close(n->state.store);
    atomic_store(&n->rig.process.states[SHARD].state, NULL);
    process_rig_close(&n->rig);
    for (int i = 0; i < 2; i++)
        free(n->listen[i]);
    tempdir_remove(n->dir);
}

struct pair {
    struct node a, b; /* a has a state, b wants it */
};

static struct pair *make_pair(unsigned mb)
{
    struct pair *p = calloc(1, sizeof *p);
    make(&p->a, 1);
    make(&p->b, 2);
    set_endpoint(&p->b, 1, p->a.listen[0]);
    fill(&p->a, 5, mb, 50);
    return p;
}

static void unmake_pair(struct pair *p)
{
    unmake(&p->b);
    unmake(&p->a);
    free(p);
}

static void ask_for(struct node *n, shard_id shard, node_id from, uint64_t at_least)
{
    struct mail *m = mail_new(MAIL_FETCH);
    m->shard = shard;
    m->source = SHARD;
    m->node = from;
    m->number = at_least;
    transfer_thread_put(n->transfer, m);
}

static void ask(struct node *n, node_id from, uint64_t at_least)
{
    ask_for(n, SHARD, from, at_least);
}

/* The shard's answer; NULL after `seconds`. */
static struct mail *answer_within(struct node *n, int seconds)
{
    msec_t end = clock_mono_ms() + seconds * 1000;
    struct waitable wait = {.inbox = n->fetched.inbox};
    while (clock_mono_ms() < end) {
        struct mail *m = inbox_take(n->fetched.inbox);
        if (m)
            return m;
        (void)endpoint_wait(&wait, 1, 100);
    }
    return NULL;
}

static enum error_code answer(struct node *n, uint64_t *applied)
{
    struct mail *m = answer_within(n, WAIT_S);
    assert_non_null(m);
    assert_int_equal(m->kind, MAIL_FETCH);
    enum error_code code = m->code;
    *applied = m->number;
    mail_free(m);
    return code;
}

static bool same(void *ctx, struct bytes key, struct bytes value)
{
    struct bytes other;
    if (!store_get(ctx, key, &other) || !bytes_equal(other, value))
        fail_msg("a row differs");
    return true;
}

static bool count_rows(void *ctx, struct bytes key, struct bytes value)
{
    (void)key;
    (void)value;
    ++*(uint64_t *)ctx;
    return true;
}

/* Puts in place what came and compares it with where it came from. */
static void check_state(struct pair *p, uint64_t applied)
{
    char file[700];
    struct error err = {0};
    uint64_t here = 0, there = 0;
    struct store_options o = {.path = p->b.folder.path,
                              .map_bytes = UINT64_C(1) << 30,
                              .cluster_id = CLUSTER,
                              .shard = SHARD};
    (void)snprintf(file, sizeof file, "%s/install.mdb", p->b.folder.path);
    store_close(p->b.state.store);
    ok(store_install(&o, file, &err), &err);
    open_store(&p->b);
    assert_int_equal(store_durable_index(p->b.state.store), applied);
    store_scan(p->a.state.store, bytes_of(NULL, 0), same, p->b.state.store);
    store_scan(p->a.state.store, bytes_of(NULL, 0), count_rows, &there);
    store_scan(p->b.state.store, bytes_of(NULL, 0), count_rows, &here);
    assert_int_equal(here, there);
}

static size_t copies_of(struct node *n)
{
    char path[700];
    size_t found = 0;
    (void)snprintf(path, sizeof path, "%s/copies", n->dir);
    DIR *d = opendir(path);
    assert_non_null(d);
    for (const struct dirent *e; (e = readdir(d));)
        found += strstr(e->d_name, ".copy") != NULL;
    assert_int_equal(closedir(d), 0);
    return found;
}

static void wait_for_copies(struct node *n, size_t wanted)
{
    for (msec_t end = clock_mono_ms() + WAIT_S * 1000; copies_of(n) != wanted;) {
        assert_true(clock_mono_ms() < end);
        (void)endpoint_wait(NULL, 0, 5);
    }
}

static uint64_t size_of(const char *dir, const char *name)
{
    char path[900];
    struct stat st;
    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    return stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
}

/* --- tests --- */

static void test_a_state_moves_from_node_to_node(void **state)
{
    (void)state;
    struct pair *p = make_pair(12);
    uint64_t applied;
    ask(&p->b, 1, 50);
    assert_int_equal(answer(&p->b, &applied), ERR_OK);
    assert_int_equal(applied, 50);
    assert_int_equal(size_of(p->b.folder.path, "incoming.mdb"), 0);
    check_state(p, 50);
    wait_for_copies(&p->a, 0); /* closed: gone */
    unmake_pair(p);
}

static void test_a_shard_is_fetched_for_itself_and_for_children_at_once(void **state)
{
    (void)state;
    enum { CHILD = CLUSTER_SHARDS_MAX - 1 };
    struct pair *p = make_pair(3);
    uint64_t applied;
    ask(&p->b, 1, 50);
    ask_for(&p->b, CHILD, 1, 50);
    ask_for(&p->a, CHILD, 1, 50); /* from itself */
    struct node *askers[] = {&p->b, &p->b, &p->a};
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(answer(askers[i], &applied), ERR_OK);
        assert_int_equal(applied, 50);
    }
    uint64_t size = size_of(p->b.folder.path, "install.mdb");
    assert_true(size > 3000000);
    assert_int_equal(size_of(p->a.dir, "shard-1023/install.mdb"), size);
    assert_int_equal(size_of(p->b.dir, "shard-1023/install.mdb"), size);
    assert_int_equal(size_of(p->a.folder.path, "install.mdb"), 0);
    check_state(p, 50);
    unmake_pair(p);
}

static void test_a_state_moves_over_damaged_messages(void **state)
{
    (void)state;
    struct pair *p = make_pair(1);
    uint64_t applied;
    atomic_store(&p->a.damaged, 4);
    ask(&p->b, 1, 50);
    assert_int_equal(answer(&p->b, &applied), ERR_OK);
    check_state(p, 50);
    unmake_pair(p);
}

static void test_a_sender_that_restarts_goes_on_with_its_copy(void **state)
{
    (void)state;
    struct pair *p = make_pair(40);
    uint64_t applied;
    atomic_store(&p->a.pass, 20); /* then it hears nothing any more */
    ask(&p->b, 1, 50);
    wait_for_copies(&p->a, 1);
    for (msec_t end = clock_mono_ms() + WAIT_S * 1000; atomic_load(&p->a.pass) > 0;) {
        assert_true(clock_mono_ms() < end);
        (void)endpoint_wait(NULL, 0, 5);
    }
    stop(&p->a);
    assert_int_equal(copies_of(&p->a), 1);
    fill(&p->a, 6, 1, 60); /* a copy made now would be another one */
    start(&p->a);
    assert_int_equal(answer(&p->b, &applied), ERR_OK);
    assert_int_equal(applied, 50);
    wait_for_copies(&p->a, 0);
    unmake_pair(p);
}

static void test_a_receiver_that_restarts_begins_again(void **state)
{
    (void)state;
    struct pair *p = make_pair(20);
    uint64_t applied;
    atomic_store(&p->a.pass, 12);
    ask(&p->b, 1, 50);
    for (msec_t end = clock_mono_ms() + WAIT_S * 1000; atomic_load(&p->a.pass) > 0;) {
        assert_true(clock_mono_ms() < end);
        (void)endpoint_wait(NULL, 0, 5);
    }
    stop(&p->b);
    assert_int_equal(size_of(p->b.folder.path, "incoming.mdb"), 0);
    atomic_store(&p->a.pass, -1);
    start(&p->b);
    ask(&p->b, 1, 50);
    assert_int_equal(answer(&p->b, &applied), ERR_OK);
    check_state(p, 50);
    unmake_pair(p);
}

static void test_a_cancelled_fetch_comes_back_once(void **state)
{
    (void)state;
    struct pair *p = make_pair(1);
    uint64_t applied;
    atomic_store(&p->a.pass, 0);
    ask(&p->b, 1, 50);
    for (int i = 0; i < 2; i++) {
        struct mail *m = mail_new(MAIL_CANCEL_FETCH);
        m->shard = SHARD;
        transfer_thread_put(p->b.transfer, m);
    }
    assert_int_equal(answer(&p->b, &applied), ERR_CANCELLED);
    atomic_store(&p->a.pass, -1);
    ask(&p->b, 1, 50);
    assert_int_equal(answer(&p->b, &applied), ERR_OK);
    unmake_pair(p);
}

static void test_a_throttled_fetch_tells_its_progress(void **state)
{
    (void)state;
    struct pair *p = make_pair(2);
    const struct fetch_report *report = &p->b.rig.process.states[SHARD].fetch;
    struct mail *m = mail_new(MAIL_FETCH);
    uint64_t applied;
    m->shard = m->source = SHARD;
    m->node = 1;
    m->rate_kb = 1;
    transfer_thread_put(p->b.transfer, m);
    for (msec_t end = clock_mono_ms() + WAIT_S * 1000; report->done == 0;) {
        assert_true(clock_mono_ms() < end);
        (void)endpoint_wait(NULL, 0, 5);
    }
    assert_int_equal(report->from, 1);
    assert_int_equal(report->done, TRANSFER_CHUNK);
    assert_true(report->total > 2000000);
    m = mail_new(MAIL_CANCEL_FETCH);
    m->shard = SHARD;
    transfer_thread_put(p->b.transfer, m);
    assert_int_equal(answer(&p->b, &applied), ERR_CANCELLED);
    assert_int_equal(report->from, 0);
    unmake_pair(p);
}

static void limit_file_size(rlim_t bytes)
{
    struct rlimit r;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &r), 0);
    r.rlim_cur = bytes == RLIM_INFINITY ? r.rlim_max : bytes;
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &r), 0);
}

static void test_a_full_disk_is_waited_out(void **state)
{
    (void)state;
    struct pair *p = make_pair(20);
    uint64_t applied;
    (void)signal(SIGXFSZ, SIG_IGN);
    atomic_store(&p->a.pass, 0);
    ask(&p->b, 1, 50);
    atomic_store(&p->a.pass, 1); /* one OPEN: makes the copy */
    wait_for_copies(&p->a, 1);
    limit_file_size((7 << 20) + 1000);
    atomic_store(&p->a.pass, -1);
    struct mail *m = answer_within(&p->b, 4);
    assert_null(m);
    uint64_t size = size_of(p->b.folder.path, "incoming.mdb");
    assert_in_range(size, 5 << 20, (7 << 20) + 1000);
    limit_file_size(RLIM_INFINITY);
    assert_int_equal(answer(&p->b, &applied), ERR_OK);
    check_state(p, 50);
    unmake_pair(p);
}

static void test_impossible_fetch_is_answered_with_a_reason(void **state)
{
    (void)state;
    struct pair *p = make_pair(1);
    uint64_t applied;
    ask(&p->b, 9, 50);
    assert_int_equal(answer(&p->b, &applied), ERR_NOT_FOUND);
    p->a.rig.slots.cluster_id = CLUSTER; /* but b belongs elsewhere: found before it is in place */
    p->b.rig.slots.cluster_id = CLUSTER + 1;
    ask(&p->b, 1, 50);
    assert_int_equal(answer(&p->b, &applied), ERR_MISMATCH);
    assert_int_equal(size_of(p->b.folder.path, "install.mdb"), 0);
    assert_int_equal(size_of(p->b.folder.path, "incoming.mdb"), 0);
    unmake_pair(p);
}

static void test_names_of_copies_say_all(void **state)
{
    (void)state;
    char path[800];
    const struct transfer_copy c = {.id = 0xABCDEF0123456789,
                                    .applied = 12345678901,
                                    .size = 98765,
                                    .chunk_bytes = TRANSFER_CHUNK,
                                    .sum = 1};
    struct transfer_copy got;
    shard_id shard;
    copy_files_name(path, sizeof path, "", 513, &c);
    assert_true(copy_files_parse(path + 1, &shard, &got));
    assert_int_equal(shard, 513);
    assert_int_equal(got.id, c.id);
    assert_int_equal(got.applied, c.applied);
    assert_int_equal(got.size, c.size);
    assert_int_equal(got.chunk_bytes, c.chunk_bytes);
    assert_int_equal(got.sum, c.sum);
    assert_false(copy_files_parse("shard-1.0.0.0.0.0.copy", &shard, &got));
    assert_false(copy_files_parse("making-0123", &shard, &got));
    path[strlen(path) - 1] = 'X';
    assert_false(copy_files_parse(path + 1, &shard, &got));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_of_copies_say_all),
        cmocka_unit_test(test_a_state_moves_from_node_to_node),
        cmocka_unit_test(test_a_shard_is_fetched_for_itself_and_for_children_at_once),
        cmocka_unit_test(test_a_state_moves_over_damaged_messages),
        cmocka_unit_test(test_a_sender_that_restarts_goes_on_with_its_copy),
        cmocka_unit_test(test_a_receiver_that_restarts_begins_again),
        cmocka_unit_test(test_a_cancelled_fetch_comes_back_once),
        cmocka_unit_test(test_a_throttled_fetch_tells_its_progress),
        cmocka_unit_test(test_a_full_disk_is_waited_out),
        cmocka_unit_test(test_impossible_fetch_is_answered_with_a_reason),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
