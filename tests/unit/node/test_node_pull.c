/* PULL, the marks of archives, and the log that replicas keep for them. */
#include "node_rig.h"

#include <cluster/rules.h>
#include <oneid/v1/cluster.pb-c.h>

#include <stdlib.h>

enum { SCRUB_MS = 600000 }; /* of the rig */

static const node_id LAST_NODE = RIG_NODES;
static uint64_t erasures;

/* NOLINTNEXTLINE(*-reserved-identifier): the linker's name */
uint64_t __wrap_machine_erasures(const struct machine *m);

uint64_t __wrap_machine_erasures(const struct machine *m)
{
    (void)m;
    return erasures;
}

static void send_pull(node_id node, node_id sender, Oneid__V1__Pull pull)
{
    struct mail *m = mail_new(MAIL_REQUEST);
    m->node = sender;
    pull.base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&oneid__v1__pull__descriptor);
    (void)envelope_begin(&m->bytes);
    generated_pack(&pull.base, &m->bytes);
    envelope_finish(&m->bytes, 0, &(struct envelope){.type = MESSAGE_PULL});
    mails_push(&rig.nodes[node].events[0], m);
    rig_run(0);
}

static enum error_code refusal(node_id node, Oneid__V1__Pull pull)
{
    send_pull(node, NODE_ANY, pull);
    return rig_answer().code;
}

static const Oneid__V1__Pulled *take_pulled(void)
{
    struct mail *m = mails_pop(&rig.answers);
    struct envelope e;
    struct error err;
    assert_non_null(m);
    assert_int_equal(envelope_decode(buf_bytes(&m->bytes), &e, NULL), ERR_OK);
    assert_int_equal(e.type, MESSAGE_PULL_REPLY);
    const Oneid__V1__Pulled *p =
        generated_unpack(&oneid__v1__pulled__descriptor, e.body, &rig.arena, &err);
    mail_free(m);
    assert_non_null(p);
    return p;
}

static const Oneid__V1__Pulled *pull(node_id node, Oneid__V1__Pull request)
{
    send_pull(node, NODE_ANY, request);
    return take_pulled();
}

static size_t count_entries(const Oneid__V1__Pulled *p)
{
    size_t n = 0;
    for (struct reader r = reader_of(bytes_of_binary(p->entries)); reader_left(&r) > 0; n++)
        (void)reader_bytes(&r);
    return n;
}

static const Oneid__V1__Marked *mark(Oneid__V1__ArchiveMark m)
{
    struct error err;
    m.base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&oneid__v1__archive_mark__descriptor);
    send_pull(1, NODE_ANY, (Oneid__V1__Pull){.mark = &m});
    struct rig_answer a = rig_answer();
    assert_int_equal(a.code, ERR_OK);
    assert_int_equal(a.reply.status, REPLY_OK);
    return generated_unpack(&oneid__v1__marked__descriptor, a.reply.content, &rig.arena, &err);
}

static uint64_t applied(void)
{
    return rig.nodes[1].states[0]->applied;
}

static uint64_t hold(uint64_t index, bool is_holding)
{
    (void)mark((Oneid__V1__ArchiveMark){
        .archive = 5, .writer = 1, .index = index, .is_claim = true, .is_holding = is_holding});
    return index;
}

static void write_entries(unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        rig_write(1, 0);
        rig_run(1);
        assert_int_equal(rig_answer().code, ERR_OK);
    }
}

static void leap(msec_t ms)
{
    rig.now += ms;
    rig_run(3000);
}

static void checkpoint(void)
{
    rig_run(200);
    for (node_id node = 1; node <= LAST_NODE; node++) {
        if (rig.nodes[node].states[0])
            (void)pull(node, (Oneid__V1__Pull){.durable = applied()});
    }
    rig_run(3000);
}

static void open_cluster(unsigned n_replicas, uint64_t log_join)
{
    struct node_limits limits = {.memtable = 1 << 20,
                                 .log_keep = n_replicas > 1 ? 1 << 20 : 1,
                                 .log_rest = 1,
                                 .log_join = log_join,
                                 .entry_cache = 1 << 20,
                                 .turn = 1 << 20};
    erasures = 0;
    rig_open_with_limits(1, n_replicas, limits);
}

static void erase(void)
{
    write_entries(1);
    rig_run(200);
    erasures++;
    for (node_id node = 1; node <= LAST_NODE; node++) {
        if (rig.nodes[node].states[0])
            rig.nodes[node].states[0]->erased_at = applied();
    }
    rig_run(8000);
}

/* --- entries --- */

static void test_every_replica_gives_its_applied_entries_and_their_point(void **state)
{
    (void)state;
    open_cluster(3, 1 << 20);
    uint64_t from = applied() + 1;
    write_entries(3);
    rig_run(150);
    for (node_id node = 1; node <= LAST_NODE; node++) {
        const Oneid__V1__Pulled *p = pull(node, (Oneid__V1__Pull){.from = from});
        assert_int_equal(count_entries(p), 3);
        assert_int_equal(p->applied, from + 2);
        assert_int_equal(p->digest, machine_digest(rig.nodes[1].states[0]->machine));
        assert_int_equal(p->clock_ms, machine_clock(rig.nodes[1].states[0]->machine));
        assert_int_equal(p->writes, node == 1 ? 3 : 0);
    }
    assert_int_equal(count_entries(pull(1, (Oneid__V1__Pull){.from = from + 3})), 0);
    send_pull(1, 0, (Oneid__V1__Pull){.from = from}); /* a router */
    assert_int_equal(rig_answer().code, ERR_DENIED);
}

static void test_a_replica_without_a_majority_gives_uncommitted_entries_on_request(void **state)
{
    (void)state;
    open_cluster(3, 1 << 20);
    uint64_t from = applied() + 1;
    rig.nodes[1].is_cut_off = true;
    rig_write(1, 0);
    rig_run(5000);
    mails_free(&rig.answers);
    assert_int_equal(count_entries(pull(1, (Oneid__V1__Pull){.from = from})), 0);
    const Oneid__V1__Pulled *p = pull(1, (Oneid__V1__Pull){.from = from, .with_uncommitted = true});
    assert_int_equal(count_entries(p), 1);
    assert_true(p->last == from && p->commit == from - 1 && p->last_term > 0);
}

static void test_entries_on_the_disk_come_by_a_job_while_the_shard_serves(void **state)
{
    (void)state;
    open_cluster(1, 1 << 20);
    write_entries(2);
    uint64_t from = applied() - 1;
    rig.nodes[1].holds[MAIL_LOAD] = true;
    send_pull(1, NODE_ANY, (Oneid__V1__Pull){.from = from});
    write_entries(1);
    struct mail *job = rig.nodes[1].held.first;
    assert_true(job->number == from && job->n == 2);
    job->entries = calloc(2, sizeof *job->entries);
    job->entries[0] = (struct replica_entry){.type = REPLICA_COMMAND, .data = bytes_of_str("a")};
    job->entries[1] = (struct replica_entry){.type = REPLICA_CHANGE, .data = bytes_of_str("b")};
    rig_release(1);
    const Oneid__V1__Pulled *p = take_pulled();
    assert_true(bytes_equal(bytes_of_binary(p->entries), bytes_of("\1a\0", 3)));
    assert_int_equal(p->applied, from + 1);
}

/* --- marks --- */

static void test_a_mark_needs_served_rules_and_the_leader(void **state)
{
    (void)state;
    Oneid__V1__ArchiveMark m = {GENERATED(archive_mark), .archive = 5, .is_claim = true};
    rig_open_with_rules(1, 3, 1, RULES_SERVED - 1);
    uint64_t before = applied();
    assert_int_equal(refusal(1, (Oneid__V1__Pull){.mark = &m}), ERR_CONFLICT);
    assert_int_equal(refusal(2, (Oneid__V1__Pull){.mark = &m}), ERR_NOT_LEADER);
    assert_int_equal(pull(1, (Oneid__V1__Pull){0})->applied, before);
}

static void test_a_shard_takes_marks_from_one_writer_and_moves_its_clock(void **state)
{
    (void)state;
    open_cluster(3, 1 << 20);
    Oneid__V1__ArchiveMark m = {.archive = 5, .writer = 1, .index = 3, .restorable_ms = 7};
    assert_null(mark(m)->mark);
    m.is_claim = true;
    msec_t clock_ms = mark(m)->clock_ms;
    m = (Oneid__V1__ArchiveMark){.archive = 5, .writer = 2, .is_claim = true};
    assert_int_equal(mark(m)->mark->writer, 1);
    m.replaces = 1;
    rig_run(2);
    const Oneid__V1__Marked *taken = mark(m);
    assert_true(taken->mark->writer == 2 && taken->mark->index == 3 && taken->clock_ms > clock_ms);
    assert_int_equal(mark((Oneid__V1__ArchiveMark){.archive = 5, .writer = 1})->mark->writer, 2);
    rig_run(200);
    assert_int_equal(rig_status(3, 0).restorable_ms, 7);
}

/* All archives are at one place. Returns the newest time of the one that this has replaced. */
static msec_t mark_in_place(uint64_t archive, Oneid__V1__ArchivePrune prune)
{
    rig_run(10);
    return mark((Oneid__V1__ArchiveMark){.archive = archive,
                                         .writer = 1,
                                         .is_claim = true,
                                         .restorable_ms = (msec_t)archive,
                                         .place = 77,
                                         .prune = prune})
        ->replaced_ms;
}

static void test_a_logged_mark_has_no_troubles_before_rules_15(void **state)
{
    (void)state;
    struct bytes row;
    struct buf content = {0};
    Oneid__V1__ArchiveMark m = {GENERATED(archive_mark),
                                .archive = 5,
                                .writer = 1,
                                .is_claim = true,
                                .place = 77,
                                .prune = ONEID__V1__ARCHIVE_PRUNE__ARCHIVE_PRUNE_FAILED};
    rig_open_with_rules(1, 3, 1, RULES_OPERATIONS - 1);
    generated_pack(&m.base, &content);
    rig_send(1, 0, 0, (struct command){.type = COMMAND_ARCHIVE, .content = buf_bytes(&content)});
    buf_free(&content);
    rig_run(1000);
    assert_int_equal(rig_answer().reply.status, REPLY_OK);
    assert_false(rig_status(1, 0).backup_deletion_fails);
    assert_true(store_get(rig.nodes[1].states[0]->store, bytes_of_str("A"), &row));
    assert_int_equal(row.data[0], 1);
}

static void pass_hours(msec_t hours)
{
    rig.now += hours * 3600000;
    rig_run(12000);
}

static void test_a_new_archive_is_news_for_a_week_and_the_old_one_is_given_up(void **state)
{
    (void)state;
    const Oneid__V1__ArchivePrune done = ONEID__V1__ARCHIVE_PRUNE__ARCHIVE_PRUNE_DONE;
    open_cluster(1, 1 << 20);
    assert_int_equal(mark_in_place(5, ONEID__V1__ARCHIVE_PRUNE__ARCHIVE_PRUNE_FAILED), 0);
    assert_int_equal(mark_in_place(6, done), 5);
    assert_true(rig_status(1, 0).backup_deletion_fails && rig_status(1, 0).replaced_backup_ms == 5);
    pass_hours(27);
    assert_int_equal(mark_in_place(6, done), 5);
    assert_false(rig_status(1, 0).backup_deletion_fails);
    pass_hours((msec_t)6 * 24);
    assert_int_equal(mark_in_place(6, done), 0);
    assert_int_equal(mark_in_place(5, done), 0);
    assert_int_equal(rig_status(1, 0).replaced_backup_ms, 0);
    assert_int_equal(mark_in_place(6, done), 5); /* the disk is missing once more */
}

static void test_two_machines_may_follow_into_folders_of_one_name(void **state)
{
    (void)state;
    Oneid__V1__ArchiveMark m = {
        .writer = 1, .is_claim = true, .restorable_ms = 7, .lease_ms = 15000, .place = 77};
    open_cluster(1, 1 << 20);
    for (uint64_t turn = 0; turn < 4; turn++) {
        rig_run(10);
        m.archive = 5 + turn % 2;
        assert_int_equal(mark(m)->replaced_ms, 0);
    }
    pass_hours(1); /* the first has stopped, as after a crash */
    assert_int_equal(mark(m)->replaced_ms, 7);
}

static void test_marks_do_not_drive_the_clock_ahead(void **state)
{
    (void)state;
    open_cluster(1, 1 << 20);
    Oneid__V1__ArchiveMark m = {.archive = 5, .writer = 1, .is_claim = true};
    msec_t clock_ms = mark(m)->clock_ms, began = rig.now;
    for (unsigned i = 1; i <= 100; i++) {
        assert_true(mark(m)->clock_ms <= clock_ms + rig.now - began);
        rig_run(i % 10 == 0);
    }
}

static void test_marks_are_stored_and_the_oldest_makes_room(void **state)
{
    (void)state;
    struct machine *again;
    open_cluster(1, 1 << 20);
    for (uint64_t id = 1; id <= ARCHIVES_MAX + 1; id++) {
        Oneid__V1__ArchiveMark m = {
            .archive = id, .writer = 1, .index = id, .is_claim = true, .is_following = true};
        assert_int_equal(mark(m)->forgets_from_ms != 0, id > ARCHIVES_MAX);
    }
    assert_null(mark((Oneid__V1__ArchiveMark){.archive = 1, .writer = 1})->mark);
    struct machine_options o = {.store = rig.nodes[1].states[0]->store, .map = &rig.slots};
    assert_int_equal(machine_open(&o, &again, NULL), ERR_OK);
    const struct machine_archives *all = machine_archives(again);
    assert_true(all->n == ARCHIVES_MAX && all->has_forgotten);
    assert_true(all->list[0].index == ARCHIVES_MAX + 1 && all->list[0].is_following);
    machine_close(again);
}

static void test_marks_of_another_generation_are_void(void **state)
{
    (void)state;
    Oneid__V1__ArchiveMark old = {GENERATED(archive_mark), .archive = 5,     .writer = 1,
                                  .restorable_ms = 7,      .is_claim = true, .is_holding = true,
                                  .generation = 3};
    struct buf content = {0};
    open_cluster(1, 1 << 20);
    uint64_t index = old.index = applied();
    generated_pack(&old.base, &content);
    rig_send(1, 0, 0, (struct command){.type = COMMAND_ARCHIVE, .content = buf_bytes(&content)});
    buf_free(&content);
    rig_run(0);
    assert_int_equal(rig_answer().reply.status, REPLY_OK);
    write_entries(3);
    checkpoint();
    assert_true(rig_status(1, 0).first > index && rig_status(1, 0).restorable_ms == 0);
    assert_null(mark((Oneid__V1__ArchiveMark){.archive = 5, .writer = 1})->mark);
}

/* --- holds --- */

static void test_quiet_replicas_keep_the_log_until_the_release(void **state)
{
    (void)state;
    open_cluster(3, 1 << 20);
    uint64_t index = hold(applied(), true);
    write_entries(5);
    checkpoint();
    for (node_id node = 1; node <= LAST_NODE; node++)
        assert_true(rig_status(node, 0).first <= index);
    (void)hold(index, false);
    rig_run(5000);
    for (node_id node = 1; node <= LAST_NODE; node++)
        assert_int_equal(refusal(node, (Oneid__V1__Pull){.from = index}), ERR_TOO_OLD);
}

static void test_checkpoints_keep_the_log_up_to_the_limit(void **state)
{
    (void)state;
    open_cluster(1, 1000);
    uint64_t index = hold(applied(), true);
    write_entries(5);
    checkpoint();
    assert_int_equal(rig_status(1, 0).first, index);
    write_entries(100);
    checkpoint();
    assert_true(rig_status(1, 0).first >= applied());
}

static void test_a_silent_archiver_loses_its_hold(void **state)
{
    (void)state;
    open_cluster(1, 1 << 20);
    uint64_t index = hold(applied(), true);
    write_entries(5);
    checkpoint();
    leap(PACE_AWAY_MS - 20000);
    assert_int_equal(rig_status(1, 0).first, index);
    leap(20000);
    assert_true(rig_status(1, 0).first > index + 1);
}

static void test_scrubs_wait_for_the_archive(void **state)
{
    (void)state;
    open_cluster(3, 1 << 20);
    (void)hold(applied(), true);
    erase();
    for (node_id node = 1; node <= LAST_NODE; node++)
        assert_int_equal(rig_status(node, 0).scrubbed, 0);
    (void)hold(applied(), true);
    rig_run(3000);
    for (node_id node = 1; node <= LAST_NODE; node++)
        assert_int_equal(rig_status(node, 0).scrubbed, 1);
}

static void test_an_urgent_scrub_waits_for_no_archive(void **state)
{
    (void)state;
    open_cluster(1, 1 << 20);
    uint64_t index = hold(applied(), true);
    erase();
    leap(SCRUB_MS / 2 - 20000);
    (void)hold(index, true);
    assert_int_equal(rig_status(1, 0).scrubbed, 0);
    leap(20000);
    assert_int_equal(rig_status(1, 0).scrubbed, 1);
}

int main(void)
{
#define IN_RIG(test) cmocka_unit_test_teardown(test, rig_close)
    const struct CMUnitTest tests[] = {
        IN_RIG(test_every_replica_gives_its_applied_entries_and_their_point),
        IN_RIG(test_a_replica_without_a_majority_gives_uncommitted_entries_on_request),
        IN_RIG(test_entries_on_the_disk_come_by_a_job_while_the_shard_serves),
        IN_RIG(test_a_mark_needs_served_rules_and_the_leader),
        IN_RIG(test_a_shard_takes_marks_from_one_writer_and_moves_its_clock),
        IN_RIG(test_a_logged_mark_has_no_troubles_before_rules_15),
        IN_RIG(test_a_new_archive_is_news_for_a_week_and_the_old_one_is_given_up),
        IN_RIG(test_two_machines_may_follow_into_folders_of_one_name),
        IN_RIG(test_marks_do_not_drive_the_clock_ahead),
        IN_RIG(test_marks_are_stored_and_the_oldest_makes_room),
        IN_RIG(test_marks_of_another_generation_are_void),
        IN_RIG(test_quiet_replicas_keep_the_log_until_the_release),
        IN_RIG(test_checkpoints_keep_the_log_up_to_the_limit),
        IN_RIG(test_a_silent_archiver_loses_its_hold),
        IN_RIG(test_scrubs_wait_for_the_archive),
        IN_RIG(test_an_urgent_scrub_waits_for_no_archive),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
