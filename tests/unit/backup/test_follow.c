/* The archiver's core with three node cores, and an archive that only checks what it is given. */
#include "node_rig.h"

#include <cluster/placement.h>
#include <follow/follow.h>
#include <profiles/split.h>

#include <stdlib.h>

enum { SHARDS = 3, ARCHIVERS = 2, ASKS = 256, EVERY_MS = 500, STEP_MS = 5, CHILD_NODE = 2 };

static struct archiver {
    struct follow *core;
    bool is_paused;
} archivers[ARCHIVERS];

static struct world {
    struct archive_point ends[SHARDS + 1]; /* shard 0 may split */
    size_t n_shards, n_copies;
    struct archive_fork fork;
    struct archive_span span; /* of the newest base; `base` 0: there is none */
    bool has_gap;             /* behind it */
    unsigned n_rounds, n_gaps, n_bases, n_prunes, n_from_leaders;
    size_t largest_round;
    enum error_code store_error, prune_error;
    bool is_full;           /* until a prune */
    unsigned silent_shards; /* a bit for each one whose answers to pulls get lost */
    bool loses_marks;       /* those to marks too */
    node_id failing_source;
    msec_t copy_every_ms;
    uint64_t seed;
    size_t n_asks;
    struct {
        uint64_t id;
        node_id node;
    } asks[ASKS];
} w;

/* The rig has no log on a disk. */
/* NOLINTNEXTLINE(*-reserved-identifier): the linker's name */
void __wrap_replica_drop_cache(struct replica *r);

void __wrap_replica_drop_cache(struct replica *r)
{
    (void)r;
}

static msec_t cluster_ms(void)
{
    return board_time_ms(node_board(rig.nodes[1].core), rig.now);
}

/* In the log of shard 0; 0: it has not forked. */
static uint64_t fork_index(void)
{
    const struct state *child = rig.nodes[CHILD_NODE].states[SHARDS];
    const struct machine_mirror *mirror = child ? machine_mirror(child->machine) : NULL;
    return mirror && !mirror->is_on ? mirror->applied : 0;
}

/* --- the archive --- */

static msec_t archived_ms(void)
{
    msec_t ms = INT64_MAX;
    for (size_t i = 0; i < w.n_shards; i++)
        ms = w.ends[i].clock_ms < ms ? w.ends[i].clock_ms : ms;
    return ms - 1;
}

static void put_round(const struct archive_round *round)
{
    size_t bytes = 0;
    if (round->n_shards > w.n_shards) {
        w.fork = round->parts[SHARDS].fork;
        w.ends[SHARDS] = (struct archive_point){.index = w.fork.split ? w.fork.index : 1};
    }
    w.n_shards = round->n_shards;
    for (size_t i = 0; i < w.n_shards; i++) {
        const struct archive_part *p = &round->parts[i];
        uint64_t next = p->first;
        for (struct reader r = reader_of(p->entries); reader_left(&r) > 0; next++)
            (void)reader_bytes(&r);
        assert_int_equal(next, p->last.index + 1);
        assert_true(p->first > w.ends[i].index && p->last.clock_ms >= w.ends[i].clock_ms);
        if (w.ends[i].index != 0 && p->first != w.ends[i].index + 1) {
            w.n_gaps++;
            w.has_gap = true;
        }
        w.ends[i] = p->last;
        bytes += p->entries.len;
    }
    assert_true(w.n_shards > SHARDS || fork_index() == 0 || w.ends[0].index < fork_index());
    w.n_rounds++;
    w.largest_round = bytes > w.largest_round ? bytes : w.largest_round;
    if (!w.has_gap)
        w.span.to_ms = archived_ms();
}

static void put_base(const struct archive_base *b)
{
    assert_true(b->id > w.span.base);
    w.span = (struct archive_span){.base = b->id, .to_ms = archived_ms()};
    w.n_copies = b->n_shards;
    for (size_t i = 0; i < b->n_shards; i++) {
        assert_in_range(b->copies[i].at.index, 1, w.ends[i].index);
        if (b->copies[i].at.clock_ms > w.span.from_ms)
            w.span.from_ms = b->copies[i].at.clock_ms;
    }
    assert_true(w.span.from_ms <= w.span.to_ms);
    w.has_gap = false;
    w.n_bases++;
}

static enum error_code copy(struct follow_job *job)
{
    const struct state *s = rig.nodes[job->node].states[job->shard];
    if (job->node == w.failing_source)
        return error_set(&job->error, ERR_DISK_FULL, "no space for a copy");
    assert_true(store_durable_index(s->store) >= job->at_least);
    w.n_from_leaders += rig_status(job->node, job->shard).is_leader != 0;
    job->base->copies[job->shard].at = (struct archive_point){
        .index = store_durable_index(s->store), .clock_ms = machine_clock(s->machine)};
    return ERR_OK;
}

static void perform(struct follow_job *job)
{
    if (w.store_error != ERR_OK) {
        (void)error_set(&job->error, w.store_error, "the store is down");
    } else if (w.is_full && job->kind == FOLLOW_PUT_ROUND) {
        (void)error_set(&job->error, ERR_DISK_FULL, "the store is full");
    } else if (job->kind == FOLLOW_GET_ENDS) {
        memcpy(job->ends, w.ends, sizeof w.ends);
    } else if (job->kind == FOLLOW_PUT_ROUND) {
        put_round(&job->round);
    } else if (job->kind == FOLLOW_LIST) {
        job->spans = memcpy(malloc(sizeof w.span), &w.span, sizeof w.span);
        job->n_spans = w.span.base != 0;
    } else if (job->kind == FOLLOW_COPY) {
        (void)copy(job);
    } else if (job->kind == FOLLOW_PUT_BASE) {
        put_base(job->base);
    } else if (w.prune_error != ERR_OK) {
        (void)error_set(&job->error, w.prune_error, "the key may not delete");
    } else {
        bool needs_room = w.is_full || w.failing_source != 0;
        assert_true(job->since_ms + MSEC_PER_DAY <=
                    (needs_room ? cluster_ms() + EVERY_MS : w.span.to_ms));
        w.is_full = false;
        w.n_prunes++;
    }
}

/* --- the shell --- */

static void post(node_id node, struct bytes message)
{
    struct envelope e;
    if (rig.nodes[node].is_cut_off)
        return;
    struct mail *m = mail_new(MAIL_REQUEST);
    assert_int_equal(envelope_decode(message, &e, NULL), ERR_OK);
    w.asks[w.n_asks % ASKS].id = e.request_id;
    w.asks[w.n_asks++ % ASKS].node = node;
    m->node = NODE_ANY;
    buf_put(&m->bytes, message.data, message.len);
    mails_push(&rig.nodes[node].events[0], m);
}

static void deliver(const struct mail *m)
{
    struct envelope e;
    node_id from = 0;
    assert_int_equal(envelope_decode(buf_bytes(&m->bytes), &e, NULL), ERR_OK);
    if ((e.type == MESSAGE_PULL_REPLY || w.loses_marks) && w.silent_shards & 1U << e.shard)
        return;
    for (size_t i = 0; i < ASKS; i++)
        from = w.asks[i].id == e.request_id ? w.asks[i].node : from;
    for (struct archiver *a = archivers; a < archivers + ARCHIVERS; a++) {
        if (a->core && !a->is_paused)
            follow_receive(a->core, rig.now, from, buf_bytes(&m->bytes));
    }
}

static void step(struct follow *f)
{
    node_id to;
    (void)follow_step(f, rig.now);
    for (struct bytes message; follow_next_message(f, &to, &message);)
        post(to, message);
    for (struct follow_job *job; (job = follow_next_job(f));) {
        perform(job);
        follow_job_done(f, rig.now, job);
    }
    assert_true(follow_get_status(f).restorable_ms <= w.span.to_ms);
}

static void run(msec_t ms)
{
    for (msec_t end = rig.now + ms; rig.now < end; rig_run(STEP_MS)) {
        for (struct mail *m; (m = mails_pop(&rig.answers)); mail_free(m))
            deliver(m);
        for (struct archiver *a = archivers; a < archivers + ARCHIVERS; a++) {
            if (a->core && !a->is_paused)
                step(a->core);
        }
    }
}

static struct follow *start(size_t i, bool is_following)
{
    follow_close(archivers[i].core);
    archivers[i] = (struct archiver){
        .core = follow_open(&(struct follow_options){.map = &rig.slots,
                                                     .archive = 5,
                                                     .seed = ++w.seed,
                                                     .is_following = is_following,
                                                     .every_ms = EVERY_MS,
                                                     .copy_every_ms = w.copy_every_ms,
                                                     .keep_ms = MSEC_PER_DAY})};
    return archivers[i].core;
}

static enum error_code run_to_end(const struct follow *f)
{
    for (msec_t end = rig.now + 60000; !follow_get_status(f).is_done; run(STEP_MS))
        assert_true(rig.now < end);
    return follow_get_status(f).error.code;
}

static void assert_keeps_up(const struct follow *f)
{
    assert_false(follow_get_status(f).is_done);
    assert_true(follow_get_status(f).restorable_ms >= cluster_ms() - EVERY_MS - 50);
}

/* Shard 0 gets entries of about that size. */
static void write_entries(unsigned n, size_t bytes)
{
    uint8_t *content = calloc(1, bytes);
    for (unsigned i = 0; i < n; i++) {
        rig_send(1, 0, 0, (struct command){.type = COMMAND_FORGET, .content = {content, bytes}});
        run(STEP_MS);
    }
    free(content);
}

static void begin_split(void)
{
    struct buf steps = {0}, change = {0};
    map_step_encode(
        &(struct map_step){.shard = SHARDS, .border = 100, .n_nodes = 1, .nodes = {CHILD_NODE}},
        &steps);
    map_change_encode(
        &(struct map_change){
            .op = MAP_CHANGE_BEGIN,
            .request = {.kind = NODE_TASK_RESHAPE, .n_replicas = 3, .steps = buf_bytes(&steps)}},
        &change);
    rig_send(1, 0, 0, (struct command){.type = COMMAND_MAP, .content = buf_bytes(&change)});
    buf_free(&steps);
    buf_free(&change);
}

static void open_nodes(uint64_t log_join)
{
    rig_open_with_limits(SHARDS, 3,
                         (struct node_limits){.memtable = 1 << 20,
                                              .log_keep = 1000,
                                              .log_rest = 1000,
                                              .log_join = log_join,
                                              .entry_cache = 64 << 20,
                                              .turn = 64 << 20});
}

static void open_world(uint64_t log_join)
{
    open_nodes(log_join);
    /* As a router does: shard 0 has the rules, and the others get its catalogue. */
    rig_send(1, 0, 0, (struct command){.type = COMMAND_SEGMENTS});
    rig_run(10);
    struct bytes catalogue = rig_answer().reply.content;
    for (shard_id i = 1; i < rig.slots.n_shards; i++)
        rig_send(rig.slots.shards[i].holders[0].node, i, 0,
                 (struct command){.type = COMMAND_SEGMENT_SYNC, .content = catalogue});
    rig_run(200);
    mails_free(&rig.answers);
}

static int set_up(void **state)
{
    (void)state;
    w = (struct world){.n_shards = SHARDS, .copy_every_ms = MSEC_PER_DAY};
    return 0;
}

static int tear_down(void **state)
{
    for (struct archiver *a = archivers; a < archivers + ARCHIVERS; a++) {
        follow_close(a->core);
        *a = (struct archiver){0};
    }
    return rig_close(state);
}

/* --- tests --- */

static void test_a_run_copies_from_followers_ends_at_a_cut_and_releases_the_logs(void **state)
{
    (void)state;
    open_world(1 << 30);
    msec_t began = cluster_ms();
    assert_int_equal(run_to_end(start(0, false)), ERR_OK);
    assert_true(w.n_bases == 1 && w.n_prunes == 1 && w.n_from_leaders == 0);
    assert_in_range(w.span.to_ms, began, began + 1000);
    assert_int_equal(rig_status(1, 0).restorable_ms, w.span.to_ms);
    assert_false(machine_archives(rig.nodes[1].states[0]->machine)->list[0].is_holding);
    assert_int_equal(run_to_end(start(0, false)), ERR_OK);
    assert_true(w.n_bases == 2 && w.n_gaps == 0);
    write_entries(2, 1 << 20);
    run(3000);
    assert_int_equal(run_to_end(start(0, false)), ERR_OK);
    assert_true(w.n_bases == 3 && w.n_gaps == 1);
}

static void test_a_run_fails_with_its_store_or_a_shard_and_takes_another_source(void **state)
{
    (void)state;
    open_world(1 << 30);
    w.store_error = ERR_DISK_FULL;
    assert_int_equal(run_to_end(start(0, false)), ERR_DISK_FULL);
    w.store_error = ERR_OK;
    w.failing_source = 2;
    assert_int_equal(run_to_end(start(0, false)), ERR_OK);
    rig.nodes[2].is_cut_off = rig.nodes[3].is_cut_off = true;
    assert_int_not_equal(run_to_end(start(0, false)), ERR_OK);
    assert_int_equal(w.n_bases, 1);
}

static void test_a_run_waits_for_shards_that_lack_the_rules(void **state)
{
    (void)state;
    open_nodes(1 << 30);
    struct follow *f = start(0, false);
    assert_int_equal(run_to_end(f), ERR_UNAVAILABLE);
    assert_non_null(strstr(follow_get_status(f).error.msg, "oneidctl upgrade"));
    assert_int_equal(w.n_rounds, 0);
}

static void test_following_survives_a_failover_and_its_own_restarts(void **state)
{
    (void)state;
    open_world(1 << 30);
    struct follow *f = start(0, true);
    run(3000);
    assert_keeps_up(f);
    rig.nodes[2].is_cut_off = true;
    run(12000);
    assert_keeps_up(f);
    f = start(0, true); /* after a crash */
    run(15000);
    assert_keeps_up(f);
    follow_stop(f, rig.now);
    msec_t stopped = cluster_ms();
    assert_int_equal(run_to_end(f), ERR_OK);
    assert_true(w.span.to_ms >= stopped - 1);
    assert_true(w.n_bases == 1 && w.n_gaps == 0);
}

static void test_following_copies_again_when_the_base_is_old(void **state)
{
    (void)state;
    open_world(1 << 30);
    w.copy_every_ms = 2000;
    (void)start(0, true);
    run(5500);
    assert_true(w.n_bases == 3 && w.n_prunes == 3);
}

static void test_logs_wait_at_the_nodes_while_the_store_is_down(void **state)
{
    (void)state;
    open_world(1 << 30);
    struct follow *f = start(0, true);
    run(1000);
    w.store_error = ERR_UNAVAILABLE;
    write_entries(40, 1 << 20);
    run(3000);
    w.store_error = ERR_OK;
    run(4000);
    assert_keeps_up(f);
    assert_true(w.n_bases == 1 && w.n_gaps == 0);
    assert_in_range(w.largest_round, ARCHIVE_ROUND_BYTES / 2, ARCHIVE_ROUND_BYTES + (2 << 20));
}

static void test_a_backlog_leaves_room_for_a_shard_that_answers_late(void **state)
{
    (void)state;
    open_world(1 << 30);
    struct follow *f = start(0, true);
    run(1000);
    follow_stop(f, rig.now);
    assert_int_equal(run_to_end(f), ERR_OK);
    write_entries(20, 1 << 20);
    w.silent_shards = 1U << 1;
    f = start(0, true);
    run(1000);
    w.silent_shards = 0;
    run(7000);
    assert_keeps_up(f);
    assert_true(w.n_bases == 1 && w.n_gaps == 0);
}

static void test_a_full_store_is_pruned(void **state)
{
    (void)state;
    open_world(1 << 30);
    w.is_full = true;
    assert_int_equal(run_to_end(start(0, false)), ERR_OK);
    assert_true(w.n_bases == 1 && w.n_prunes == 2);
    w.is_full = true;
    struct follow *f = start(0, true);
    run(4000);
    assert_keeps_up(f);
    assert_true(w.n_bases == 1 && w.n_prunes == 3);
    w.is_full = true;
    run(5000);
    assert_int_equal(w.n_prunes, 3); /* once an hour */
}

static void test_nothing_is_pruned_while_a_shard_is_down(void **state)
{
    (void)state;
    open_world(1 << 30);
    (void)start(0, true);
    run(1000);
    w.silent_shards = 1U << 1;
    w.loses_marks = true;
    run(6000);
    rig.now += 3600000;
    run(12000);
    assert_int_equal(w.n_prunes, 1);
    w.silent_shards = 0;
    run(7000);
    assert_int_equal(w.n_prunes, 2);
}

static bool deletion_fails(void)
{
    run(1000);
    return rig_status(1, 0).backup_deletion_fails;
}

static void test_a_failed_prune_is_known_until_one_succeeds(void **state)
{
    (void)state;
    open_world(1 << 30);
    w.prune_error = ERR_DENIED;
    assert_int_equal(run_to_end(start(0, false)), ERR_DENIED);
    assert_true(deletion_fails());
    w.store_error = ERR_UNAVAILABLE; /* so the next archiver does not get as far as a prune */
    struct follow *f = start(0, true);
    assert_true(deletion_fails());
    w.store_error = ERR_OK;
    run(5000);
    assert_true(deletion_fails());
    assert_int_equal(follow_get_status(f).delay.code, ERR_DENIED);
    w.prune_error = ERR_OK;
    rig.now += 600000;
    run(12000);
    assert_false(deletion_fails());
    assert_int_equal(follow_get_status(f).delay.code, ERR_OK);
}

static void test_a_prune_that_is_put_off_for_half_a_day_counts_as_failed(void **state)
{
    (void)state;
    open_world(1 << 30);
    w.store_error = ERR_UNAVAILABLE;
    for (int hours = 0; hours <= 14; hours += 7) {
        (void)start(0, true);
        run(12000);
        assert_int_equal(deletion_fails(), hours > 12);
        rig.now += (msec_t)7 * 3600000;
    }
    w.store_error = ERR_OK;
    run(12000);
    assert_false(deletion_fails());
}

static void test_a_lease_ends_while_the_clocks_of_the_shards_are_ahead(void **state)
{
    (void)state;
    open_world(1 << 30);
    node_board(rig.nodes[1].core)->shards[0].clock_ms = cluster_ms() + 3600000;
    (void)start(0, true);
    run(1000);
    assert_int_equal(run_to_end(start(0, false)), ERR_OK); /* after a crash */
}

static void test_a_gap_is_not_restorable_and_brings_new_copies(void **state)
{
    (void)state;
    open_world(1 << 20);
    struct follow *f = start(0, true);
    run(1000);
    archivers[0].is_paused = true;
    write_entries(4, 1 << 20);
    run(1000);
    archivers[0].is_paused = false;
    run(7000);
    assert_keeps_up(f);
    assert_true(w.n_bases == 2 && w.n_gaps == 1);
}

static void test_a_second_writer_is_refused_and_a_replaced_one_gives_up(void **state)
{
    (void)state;
    open_world(1 << 30);
    struct follow *first = start(0, true);
    run(1000);
    assert_int_equal(run_to_end(start(1, false)), ERR_BUSY);
    assert_keeps_up(first);
    archivers[0].is_paused = true;
    struct follow *second = start(1, true);
    run(5000);
    archivers[0].is_paused = false;
    assert_int_equal(run_to_end(first), ERR_BUSY);
    assert_keeps_up(second);
    assert_int_equal(w.n_gaps, 0);
}

static void test_another_history_is_refused(void **state)
{
    open_world(1 << 30);
    struct follow *f = start(0, true);
    run(2000);
    unsigned n_rounds = w.n_rounds;
    msec_t now = rig.now;
    (void)rig_close(state);
    open_world(1 << 30);
    rig_run(now - rig.now);
    assert_int_equal(run_to_end(f), ERR_MISMATCH);
    assert_int_equal(run_to_end(start(0, false)), ERR_MISMATCH);
    assert_int_equal(w.n_rounds, n_rounds);
}

/* The archive has entries that the folders lack, or later ones have taken their places. */
static void test_folders_that_were_put_back_are_refused(void **state)
{
    (void)state;
    open_world(1 << 30);
    assert_int_equal(run_to_end(start(0, false)), ERR_OK);
    w.ends[0].index += 10;
    assert_int_equal(run_to_end(start(0, false)), ERR_MISMATCH);
    write_entries(10, 1);
    assert_int_equal(run_to_end(start(0, false)), ERR_MISMATCH);
}

static void test_following_goes_on_through_a_split(void **state)
{
    (void)state;
    open_world(1 << 30);
    struct follow *f = start(0, true);
    run(1000);
    begin_split();
    run(10000);
    assert_keeps_up(f);
    assert_true(w.n_shards == SHARDS + 1 && w.n_bases == 1 && w.n_gaps == 0);
    assert_true(w.fork.parent_index == fork_index() && w.fork.border == 100);
}

/* Its scrub after the last PRUNE would trim it. */
static void test_a_child_keeps_its_log_for_an_archiver_that_is_away(void **state)
{
    (void)state;
    open_world(1 << 30);
    struct follow *f = start(0, true);
    run(1000);
    follow_stop(f, rig.now);
    assert_int_equal(run_to_end(f), ERR_OK);
    begin_split();
    run(30000);
    assert_true(fork_index() != 0 && w.n_shards == SHARDS);
    f = start(0, true);
    run(5000);
    assert_keeps_up(f);
    assert_true(w.n_shards == SHARDS + 1 && w.n_bases == 1 && w.n_gaps == 0);
}

static void test_a_run_copies_a_child_that_forks_meanwhile(void **state)
{
    (void)state;
    open_world(1 << 30);
    for (node_id node = 1; node <= (node_id)RIG_NODES; node++)
        rig.nodes[node].holds[MAIL_CHECKPOINT] = true;
    struct follow *f = start(0, false);
    run(500);
    archivers[0].is_paused = true;
    for (node_id node = 1; node <= (node_id)RIG_NODES; node++)
        rig_release(node);
    begin_split();
    run(10000);
    assert_true(fork_index() != 0 && w.n_rounds > 0 && w.n_bases == 0);
    archivers[0].is_paused = false;
    assert_int_equal(run_to_end(f), ERR_OK);
    assert_true(w.n_bases == 1 && w.n_copies == SHARDS + 1 && w.n_gaps == 0);
}

int main(void)
{
#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_a_run_copies_from_followers_ends_at_a_cut_and_releases_the_logs),
        IN_WORLD(test_a_run_fails_with_its_store_or_a_shard_and_takes_another_source),
        IN_WORLD(test_a_run_waits_for_shards_that_lack_the_rules),
        IN_WORLD(test_following_survives_a_failover_and_its_own_restarts),
        IN_WORLD(test_following_copies_again_when_the_base_is_old),
        IN_WORLD(test_logs_wait_at_the_nodes_while_the_store_is_down),
        IN_WORLD(test_a_backlog_leaves_room_for_a_shard_that_answers_late),
        IN_WORLD(test_a_full_store_is_pruned),
        IN_WORLD(test_nothing_is_pruned_while_a_shard_is_down),
        IN_WORLD(test_a_failed_prune_is_known_until_one_succeeds),
        IN_WORLD(test_a_prune_that_is_put_off_for_half_a_day_counts_as_failed),
        IN_WORLD(test_a_lease_ends_while_the_clocks_of_the_shards_are_ahead),
        IN_WORLD(test_a_gap_is_not_restorable_and_brings_new_copies),
        IN_WORLD(test_a_second_writer_is_refused_and_a_replaced_one_gives_up),
        IN_WORLD(test_another_history_is_refused),
        IN_WORLD(test_folders_that_were_put_back_are_refused),
        IN_WORLD(test_following_goes_on_through_a_split),
        IN_WORLD(test_a_child_keeps_its_log_for_an_archiver_that_is_away),
        IN_WORLD(test_a_run_copies_a_child_that_forks_meanwhile),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
