/* The bounds of the mail that waits in a node. */
#include "node_rig.h"
#include "process_rig.h"

enum { LIMIT = 16 << 10, SHARDS = 6, FLOOD = 200, MAIL_MAX = 2 << 10 };

static const struct node_limits LIMITS = {.memtable = 64 << 20,
                                          .log_keep = 64 << 20,
                                          .log_rest = 64 << 20,
                                          .queue = LIMIT,
                                          .entry_cache = 1 << 20,
                                          .turn = 1 << 20};

static struct queues *queues_of(node_id node)
{
    return node_board(rig.nodes[node].core)->queues;
}

static node_id leader_of(shard_id shard)
{
    return rig.slots.shards[shard].holders[0].node;
}

static unsigned count_answers(enum error_code expected)
{
    unsigned n = 0;
    for (enum error_code code; (code = rig_answer().code) != ERR_NOT_FOUND; n++)
        assert_int_equal(code, expected);
    return n;
}

static void assert_all_empty(void)
{
    for (node_id id = 1; id <= (node_id)RIG_NODES; id++) {
        for (enum queue_kind k = 0; k < QUEUE_KINDS; k++)
            assert_int_equal(queues_bytes(queues_of(id), k), 0);
    }
}

static void test_each_stuck_holder_takes_half_of_what_is_free(void **state)
{
    (void)state;
    struct charge charges[1000] = {0};
    struct queues *q = queues_open(800);
    size_t n = 0;
    for (unsigned holder = 0, expected = 400; holder < 4; holder++, expected /= 2) {
        size_t before = n;
        while (n < 1000 && queues_admit(q, QUEUE_LOG, holder))
            charges[n++] = queues_charge(q, QUEUE_LOG, holder, 1);
        assert_int_equal(n - before, expected);
    }
    assert_int_equal(queues_refused(q, QUEUE_LOG), 4);
    charges[n++] = queues_charge(q, QUEUE_LOG, 4, 5000);
    assert_int_equal(queues_bytes(q, QUEUE_LOG), 5750);
    assert_true(queues_have_room(q, QUEUE_LOG, QUEUE_NODE));
    assert_true(queues_have_room(q, QUEUE_REQUESTS, 0));
    queues_close(q);
    while (n > 0)
        queues_release(&charges[--n]);
}

static void test_requests_beyond_the_bound_are_refused_and_the_others_served(void **state)
{
    (void)state;
    rig_open_with_limits(SHARDS, 1, LIMITS);
    node_id node = leader_of(0);
    rig.nodes[node].holds[MAIL_WRITE] = true;
    for (int i = 0; i < FLOOD; i++) {
        rig_write(node, 0);
        rig_run(0);
        assert_true(queues_bytes(queues_of(node), QUEUE_REQUESTS) < LIMIT / 2 + MAIL_MAX);
    }
    unsigned refused = count_answers(ERR_BUSY);
    assert_in_range(refused, FLOOD / 2, FLOOD - 5);
    assert_int_equal(queues_refused(queues_of(node), QUEUE_REQUESTS), refused);
    assert_int_equal(leader_of(3), node);
    rig_send(node, 3, 0, (struct command){.type = COMMAND_PING});
    rig_run(0);
    assert_int_equal(count_answers(ERR_OK), 1);
    rig_release(node);
    rig_run(100);
    assert_int_equal(count_answers(ERR_OK), FLOOD - refused);
    assert_all_empty();
}

static void test_a_follower_whose_log_waits_takes_no_more_and_catches_up(void **state)
{
    (void)state;
    rig_open_with_limits(SHARDS, 3, LIMITS);
    node_id leader = leader_of(0), slow = leader % RIG_NODES + 1;
    rig.nodes[slow].holds[MAIL_WRITE] = true;
    for (int i = 0; i < FLOOD; i++) {
        rig_write(leader, 0);
        rig_run(20);
        assert_true(queues_bytes(queues_of(slow), QUEUE_LOG) < LIMIT / 2 + MAIL_MAX);
    }
    assert_int_equal(count_answers(ERR_OK), FLOOD);
    assert_true(queues_refused(queues_of(slow), QUEUE_LOG) > 0);
    rig_release(slow);
    rig_run(5000);
    assert_int_equal(rig_status(slow, 0).applied, rig_status(leader, 0).applied);
    assert_all_empty();
}

/* Its followers commit without it, so nothing else would stop it. */
static void test_a_leader_whose_log_waits_submits_no_more(void **state)
{
    (void)state;
    rig_open_with_limits(SHARDS, 3, LIMITS);
    node_id leader = leader_of(0);
    rig.nodes[leader].holds[MAIL_WRITE] = true;
    for (int i = 0; i < FLOOD; i++) {
        rig_write(leader, 0);
        rig_run(5);
        assert_true(queues_bytes(queues_of(leader), QUEUE_LOG) < LIMIT / 2 + MAIL_MAX);
    }
    mails_free(&rig.answers);
    rig_release(leader);
    rig_run(1000);
    assert_true(count_answers(ERR_OK) > 0);
    assert_all_empty();
}

static void test_the_mailbox_of_a_stuck_loop_stops_growing(void **state)
{
    (void)state;
    rig_open_with_limits(SHARDS, 3, LIMITS);
    rig.nodes[1].is_stalled[1] = true;
    rig_run(20000);
    assert_in_range(queues_bytes(queues_of(1), QUEUE_INCOMING), LIMIT / 2, LIMIT / 2 + MAIL_MAX);
    assert_true(queues_refused(queues_of(1), QUEUE_INCOMING) > 0);
    rig.nodes[1].is_stalled[1] = false;
    rig_run(30000);
    for (shard_id i = 0; i < (shard_id)SHARDS; i++) {
        rig_write(leader_of(i), i);
        rig_run(100);
    }
    assert_int_equal(count_answers(ERR_OK), SHARDS);
    assert_all_empty();
}

static void test_a_hanging_disk_costs_the_leaderships_of_quiet_shards_too(void **state)
{
    (void)state;
    rig_open_with_limits(SHARDS, 3, LIMITS);
    rig.nodes[leader_of(0)].holds[MAIL_WRITE] = true;
    node_board(rig.nodes[leader_of(0)].core)->disk_hang_ms = 2000;
    rig_write(leader_of(0), 0);
    rig_run(3000);
    assert_int_equal(count_answers(ERR_BUSY), 1);
    for (shard_id i = 0; i < (shard_id)SHARDS; i++)
        assert_false(rig_status(leader_of(0), i).is_leader);
}

static void test_messages_to_a_stuck_loop_0_are_dropped_but_no_job(void **state)
{
    (void)state;
    static struct process_rig r;
    unsigned taken[MAIL_FATAL] = {0};
    struct mails list = {0};
    rig_open(SHARDS, 1, 1);
    r.slots = rig.slots;
    process_rig_open(&r, rig.config, 1, "unused");
    queues_close(r.board.queues);
    r.board.queues = queues_open(LIMIT);
    for (int i = 0; i < FLOOD; i++) {
        process_post(&r.process, mail_new(MAIL_ANSWER));
        process_post(&r.process, mail_new(MAIL_CHECKPOINT));
        mails_push(&list, mail_new(MAIL_SEND));
        mails_push(&list, mail_new(MAIL_OPEN_LINK));
        process_send_all(&r.process, &list);
    }
    assert_true(queues_bytes(r.board.queues, QUEUE_OUTGOING) < LIMIT);
    mailbox_take(&r.process.loops[0], &list);
    for (struct mail *m; (m = mails_pop(&list)); mail_free(m))
        taken[m->kind]++;
    assert_int_equal(taken[MAIL_CHECKPOINT] + taken[MAIL_OPEN_LINK], 2 * FLOOD);
    assert_true(taken[MAIL_ANSWER] > 0 && taken[MAIL_SEND] > 0);
    assert_int_equal(queues_refused(r.board.queues, QUEUE_OUTGOING),
                     2 * FLOOD - taken[MAIL_ANSWER] - taken[MAIL_SEND]);
    assert_int_equal(queues_bytes(r.board.queues, QUEUE_OUTGOING), 0);
    process_rig_close(&r);
}

static void post_answer(struct process *p, enum message_type type, size_t len)
{
    struct buf message = {0};
    (void)envelope_begin(&message);
    memset(buf_reserve(&message, len), 0, len);
    message.len += len;
    process_post(p, mail_answer(&(struct peer){0}, &(struct envelope){.type = type}, &message));
}

static void test_pieces_of_states_and_logs_leave_room_for_other_answers(void **state)
{
    (void)state;
    enum { CHUNK = 1 << 20, CHUNKS = 8 };
    static struct process_rig r;
    rig_open(SHARDS, 1, 1);
    r.slots = rig.slots;
    process_rig_open(&r, rig.config, 1, "unused");
    queues_close(r.board.queues);
    r.board.queues = queues_open((uint64_t)CHUNKS * CHUNK);
    for (int i = 0; i < CHUNKS; i++)
        post_answer(&r.process, i % 2 ? MESSAGE_FETCH_REPLY : MESSAGE_PULL_REPLY, CHUNK);
    assert_int_equal(queues_refused(r.board.queues, QUEUE_OUTGOING), CHUNKS / 2);
    for (int i = 0; i < FLOOD; i++)
        post_answer(&r.process, MESSAGE_SHARD_REPLY, 100);
    assert_int_equal(queues_refused(r.board.queues, QUEUE_OUTGOING), CHUNKS / 2);
    process_rig_close(&r);
}

#define TEST(name) cmocka_unit_test_teardown(name, rig_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_stuck_holder_takes_half_of_what_is_free),
        TEST(test_requests_beyond_the_bound_are_refused_and_the_others_served),
        TEST(test_a_follower_whose_log_waits_takes_no_more_and_catches_up),
        TEST(test_a_leader_whose_log_waits_submits_no_more),
        TEST(test_the_mailbox_of_a_stuck_loop_stops_growing),
        TEST(test_a_hanging_disk_costs_the_leaderships_of_quiet_shards_too),
        TEST(test_messages_to_a_stuck_loop_0_are_dropped_but_no_job),
        TEST(test_pieces_of_states_and_logs_leave_room_for_other_answers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
