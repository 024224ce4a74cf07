/* A replica whose disk went back, and its witnesses (witness.h). */
#include "replica_rig.h"

static void open_asking(struct rig *g)
{
    rig_open(g, rig_three, 3, 1, 0);
    replica_use_witnesses(g->replica, g->now);
}

static void testify(struct rig *g, uint64_t from, uint64_t term, struct message_testimony t)
{
    struct message m = {.type = MESSAGE_TESTIMONY,
                        .term = term,
                        .probe_id = (uint64_t)g->replica->witness.began_ms + 1,
                        .testimony = t};
    rig_receive(g, from, &m);
}

static const struct message_testimony SAME = {.last_term = 1, .last_index = 1};

static void open_answered(struct rig *g)
{
    open_asking(g);
    testify(g, 2, 1, SAME);
    testify(g, 3, 1, SAME);
}

static void wait_ms(struct rig *g, msec_t ms)
{
    for (msec_t until = g->now + ms; g->now < until;)
        rig_tick(g);
}

/* Replica 3 asks, with a log that ends at `last` in term 1. */
static bool grants(struct rig *g, uint64_t term, uint64_t last)
{
    struct message m = rig_vote(term, 3, true), result;
    m.rm.request_vote.last_log_index = last;
    m.rm.request_vote.disrupt_leader = true;
    rig_receive(g, 3, &m);
    return rig_find_sent(g, MESSAGE_VOTE_RESULT, &result) &&
           result.rm.request_vote_result.vote_granted;
}

/* From leader 2: one entry after `prev`. */
static void append(struct rig *g, uint64_t prev, uint64_t commit)
{
    struct message_entry e = {.term = 1, .type = REPLICA_COMMAND, .data = bytes_of_str("x")};
    struct message m = rig_append(1, prev, 1);
    m.entries = &e;
    m.rm.append_entries.n_entries = 1;
    m.rm.append_entries.leader_commit = commit;
    rig_receive(g, 2, &m);
}

static uint64_t match_of_second(struct rig *g)
{
    struct replica_member members[3];
    (void)replica_members(g->replica, members, 3);
    return members[1].match;
}

/* It leads term 2, and has committed entry 2 with replica 2. */
static void lead_and_commit(struct rig *g)
{
    struct message ack = rig_append_result(2, 0, 2);
    rig_elect(g);
    rig_submit(g);
    rig_persist(g);
    rig_receive(g, 2, &ack);
    assert_int_equal(g->replica->commit, 2);
}

static void test_a_start_waits_for_all_voters(void **state)
{
    struct rig *g = *state;
    struct message question;
    open_asking(g);
    rig_tick(g);
    assert_true(rig_find_sent(g, MESSAGE_QUESTION, &question));
    testify(g, 3, 1, SAME);
    assert_false(grants(g, 2, 1));
    testify(g, 2, 1, SAME);
    assert_true(grants(g, 2, 1));
    assert_int_equal(replica_get_loss(g->replica)->count, 0);
}

static void test_a_start_gives_up_on_a_dead_voter(void **state)
{
    struct rig *g = *state;
    open_asking(g);
    testify(g, 3, 1, SAME);
    wait_ms(g, 2800);
    assert_false(grants(g, 2, 1));
    wait_ms(g, 200);
    assert_true(grants(g, 2, 1));
}

static void test_a_longer_log_counts_for_a_while(void **state)
{
    struct rig *g = *state;
    open_asking(g);
    testify(g, 2, 1, (struct message_testimony){.last_term = 1, .last_index = 5});
    testify(g, 3, 1, SAME);
    assert_false(grants(g, 2, 4));
    assert_true(grants(g, 2, 5));
    wait_ms(g, 10000);
    assert_true(grants(g, 2, 4));
}

static bool casts_vote(struct rig *g, uint64_t term)
{
    struct message m = rig_vote(term, 3, false);
    rig_receive(g, 3, &m);
    return g->replica->persisted_term == term && g->replica->persisted_vote == 3;
}

static void test_a_candidate_one_term_behind_gets_its_pre_vote(void **state)
{
    struct rig *g = *state;
    open_asking(g);
    testify(g, 2, 7, SAME);
    testify(g, 3, 6, SAME);
    rig_persist(g);
    assert_false(grants(g, 6, 1));
    assert_true(grants(g, 7, 1));
}

static void test_a_term_of_a_witness_is_spent(void **state)
{
    struct rig *g = *state;
    open_asking(g);
    testify(g, 2, 7, SAME);
    testify(g, 3, 1, SAME);
    assert_int_equal(g->replica->persisted_term, 7);
    assert_false(casts_vote(g, 7));
    assert_true(grants(g, 8, 1));
    assert_true(casts_vote(g, 8));
}

static void test_a_proven_loss_waits_for_the_missing_voter(void **state)
{
    struct rig *g = *state;
    const struct message_testimony knows = {.last_term = 1, .last_index = 3, .your_index = 3};
    open_asking(g);
    testify(g, 3, 1, knows);
    const struct replica_loss *loss = replica_get_loss(g->replica);
    assert_true(loss->is_open && loss->witness == 3 && loss->index == 1 && loss->had_index == 3);
    wait_ms(g, 60000);
    assert_false(grants(g, 2, 3));
    testify(g, 2, 1, (struct message_testimony){.last_term = 1, .last_index = 4});
    assert_false(grants(g, 2, 3));
    assert_true(grants(g, 2, 4));
    for (uint64_t prev = 1; prev < 4; prev++) {
        assert_true(loss->is_open);
        append(g, prev, 4);
        rig_persist(g);
    }
    assert_true(!loss->is_open && loss->count == 1);
}

static void test_a_loss_in_another_shard_counts_while_an_answer_is_missing(void **state)
{
    struct rig *g = *state;
    open_asking(g);
    testify(g, 3, 1, SAME);
    replica_assume_loss(g->replica);
    wait_ms(g, 60000);
    assert_false(grants(g, 2, 1));
    testify(g, 2, 1, SAME);
    assert_true(grants(g, 2, 1));
    append(g, 1, 2);
    rig_persist(g);
    replica_assume_loss(g->replica);
    assert_false(replica_get_loss(g->replica)->is_open);
}

static void test_a_replica_that_heard_of_a_commit_never_leads_without_it(void **state)
{
    struct rig *g = *state;
    struct message ask, grant = {.type = MESSAGE_VOTE_RESULT};
    open_answered(g);
    append(g, 8, 8);
    assert_false(grants(g, 2, 7));
    assert_true(grants(g, 2, 8));
    rig_tick(g);
    assert_true(rig_find_sent(g, MESSAGE_VOTE, &ask));
    grant.rm.request_vote_result = (struct raft_request_vote_result){
        .version = 3, .term = 2, .vote_granted = true, .pre_vote = true};
    rig_receive(g, 3, &grant);
    assert_int_equal(g->replica->persisted_term, 1);
}

static void test_a_leader_whose_memory_went_back_is_not_followed(void **state)
{
    struct rig *g = *state;
    struct message told;
    open_answered(g);
    append(g, 1, 1);
    append(g, 2, 3);
    rig_persist(g);
    append(g, 3, 1);
    assert_int_equal(entries_last(&g->replica->entries), 3);
    assert_true(rig_find_sent(g, MESSAGE_TESTIMONY, &told));
    assert_int_equal(told.testimony.your_index, 3);
}

static void test_a_leader_tells_a_follower_what_it_had(void **state)
{
    struct rig *g = *state;
    struct message question = {.type = MESSAGE_QUESTION, .term = 1, .probe_id = 9}, told;
    open_answered(g);
    lead_and_commit(g);
    question.testimony.last_index = 1;
    rig_receive(g, 2, &question);
    assert_true(rig_find_sent(g, MESSAGE_TESTIMONY, &told));
    assert_true(told.probe_id == 9 && told.testimony.your_term == 2);
    assert_int_equal(told.testimony.your_index, 2);
    assert_int_equal(match_of_second(g), 0);
}

/* As for a follower of release 0.3, or one whose memory went back: neither asks. */
static void test_lasting_rejections_lower_the_match(void **state)
{
    struct rig *g = *state;
    struct message rejection = rig_append_result(2, 2, 1), sent;
    rig_open(g, rig_three, 3, 1, 0);
    lead_and_commit(g);
    rig_receive(g, 2, &rejection);
    assert_int_equal(match_of_second(g), 2);
    g->now += 500;
    rig_receive(g, 2, &rejection);
    assert_false(rig_find_sent(g, MESSAGE_TESTIMONY, &sent));
    rig_receive(g, 2, &rejection);
    assert_int_equal(rig_appended_to(g, 2, &sent), 1);
    assert_int_equal(sent.rm.append_entries.prev_log_index, 1);
}

static enum error_code persist(struct rig *g)
{
    return replica_persisted(g->replica, g->now, g->replica->last_seq, &g->effects);
}

/* It leads term 2, and has a standby. */
static void open_sole(struct rig *g)
{
    const struct member members[] = {{1, RAFT_VOTER}, {2, RAFT_STANDBY}};
    rig_open(g, members, 2, 1, 0);
    replica_use_witnesses(g->replica, g->now);
    rig_persist(g);
}

static void test_a_sole_voter_asks_before_it_sends_entries(void **state)
{
    struct rig *g = *state;
    struct message sent;
    open_sole(g);
    rig_tick(g);
    assert_true(rig_find_sent(g, MESSAGE_QUESTION, &sent));
    assert_int_equal(rig_appended_to(g, 2, &sent), -1);
    testify(g, 2, 1, (struct message_testimony){.last_term = 1, .last_index = 2, .least_index = 1});
    rig_tick(g);
    assert_int_equal(rig_appended_to(g, 2, &sent), 0);
}

static void test_a_sole_voter_that_lacks_a_commit_retires(void **state)
{
    struct rig *g = *state;
    open_sole(g);
    testify(g, 2, 1, (struct message_testimony){.last_term = 1, .last_index = 2, .least_index = 2});
    assert_true(g->replica->persisted_vote == WITNESS_RETIRED);
    rig_tick(g);
    assert_int_equal(g->effects.n, 0);
    assert_int_equal(persist(g), ERR_INTERNAL);
}

/* Also before rules 15. */
static void test_a_sole_voter_that_meets_a_leader_retires(void **state)
{
    struct rig *g = *state;
    struct message former = rig_append(1, 1, 1), rival = rig_append(2, 1, 1);
    rig_open(g, rig_sole, 1, 1, 0);
    rig_receive(g, 2, &former);
    assert_int_equal(persist(g), ERR_OK);
    rig_receive(g, 2, &rival);
    assert_int_equal(persist(g), ERR_INTERNAL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_start_waits_for_all_voters),
        TEST(test_a_start_gives_up_on_a_dead_voter),
        TEST(test_a_longer_log_counts_for_a_while),
        TEST(test_a_candidate_one_term_behind_gets_its_pre_vote),
        TEST(test_a_term_of_a_witness_is_spent),
        TEST(test_a_proven_loss_waits_for_the_missing_voter),
        TEST(test_a_loss_in_another_shard_counts_while_an_answer_is_missing),
        TEST(test_a_replica_that_heard_of_a_commit_never_leads_without_it),
        TEST(test_a_leader_whose_memory_went_back_is_not_followed),
        TEST(test_a_leader_tells_a_follower_what_it_had),
        TEST(test_lasting_rejections_lower_the_match),
        TEST(test_a_sole_voter_asks_before_it_sends_entries),
        TEST(test_a_sole_voter_that_lacks_a_commit_retires),
        TEST(test_a_sole_voter_that_meets_a_leader_retires),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
