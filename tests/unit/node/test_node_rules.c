/* Nodes record newer rules in their folders before any log has them. */
#include "node_rig.h"

#include <core/membership/hello.h>
#include <oneid/v1/cluster.pb-c.h>

static uint32_t recorded(node_id node)
{
    return node_board(rig.nodes[node].core)->rules;
}

static void post_request(node_id to, node_id from, struct envelope e, struct mail *m)
{
    envelope_finish(&m->bytes, 0, &e);
    m->node = from;
    mails_push(&rig.nodes[to].events[0], m);
    rig_run(0);
}

static struct mail *begin_request(void)
{
    struct mail *m = mail_new(MAIL_REQUEST);
    (void)envelope_begin(&m->bytes);
    return m;
}

static void ask_to_record(node_id node, uint32_t rules)
{
    struct mail *m = mail_new(MAIL_REQUEST);
    Oneid__V1__RecordRules record = {GENERATED(record_rules), .rules = rules};
    (void)envelope_begin(&m->bytes);
    generated_pack(&record.base, &m->bytes);
    post_request(node, 0, (struct envelope){.type = MESSAGE_RECORD_RULES}, m);
}

static void test_founders_begin_with_the_newest_rules(void **state)
{
    (void)state;
    rig_open(1, 3, 1);
    for (node_id node = 1; node <= (node_id)RIG_NODES; node++) {
        assert_int_equal(recorded(node), RULES_NEWEST);
        assert_int_equal(rig_status(node, 0).rules, RULES_NEWEST);
    }
}

static void test_a_node_answers_when_its_record_is_durable(void **state)
{
    (void)state;
    rig_open_with_rules(1, 3, 1, RULES_OLDEST);
    assert_int_equal(recorded(1), RULES_OLDEST);
    ask_to_record(1, RULES_NEWEST + 1);
    assert_int_equal(rig_answer().code, ERR_MISMATCH);

    rig.nodes[1].holds[MAIL_SAVE_MEMBERS] = true;
    ask_to_record(1, RULES_NEWEST);
    rig_run(3000);
    assert_int_equal(rig.nodes[1].counts.made[MAIL_STATUS], 0);
    assert_int_equal(recorded(1), RULES_OLDEST);
    assert_int_equal(recorded(2), RULES_OLDEST);

    rig_release(1);
    assert_int_equal(rig.nodes[1].counts.made[MAIL_STATUS], 1);
    rig_run(3000);
    for (node_id node = 1; node <= (node_id)RIG_NODES; node++) {
        assert_int_equal(recorded(node), RULES_NEWEST);
        assert_int_equal(rig_status(node, 0).rules, RULES_OLDEST); /* no log has them yet */
    }
}

static void test_founders_of_the_previous_release_found_under_its_rules(void **state)
{
    (void)state;
    rig_open_with_rules(1, 3, 1, RULES_SERVED);
    assert_int_equal(recorded(1), RULES_SERVED);
    assert_int_equal(rig_status(1, 0).rules, RULES_SERVED);
}

/* Node 3 greets node 1 as a release with these newest rules. */
static void greet(uint32_t newest_rules)
{
    static struct members members;
    static struct hello hello;
    struct buf list = {0};
    struct mail *m = begin_request();
    members_init(&members, &rig.slots, 3, 7);
    members_put_hello(&members, &list);
    hello = (struct hello){.rules = RULES_OLDEST, .members = buf_bytes(&list)};
    hello_encode(&hello, &m->bytes);
    buf_free(&list);
    post_request(1, 3, (struct envelope){.type = MESSAGE_HELLO, .items = newest_rules}, m);
}

static void test_a_node_with_too_old_a_release_counts_as_unknown(void **state)
{
    (void)state;
    static const uint32_t NEWEST_RULES[] = {0, RULES_SERVED - 1, RULES_NEWEST - 1};
    rig_open(1, 3, 1);
    for (size_t i = 0; i < sizeof NEWEST_RULES / sizeof *NEWEST_RULES; i++) {
        assert_int_not_equal(board_folder_of(node_board(rig.nodes[1].core), 3), 0);
        rig.nodes[3].is_cut_off = true;
        greet(NEWEST_RULES[i]);
        assert_int_equal(board_folder_of(node_board(rig.nodes[1].core), 3), 0);
        rig.nodes[3].is_cut_off = false;
        rig_run(3000);
    }
    assert_int_not_equal(board_folder_of(node_board(rig.nodes[1].core), 3), 0);
}

static bool takes_bundle_of_node_3(void)
{
    const uint64_t refused = node_board(rig.nodes[1].core)->refused;
    struct mail *m = begin_request();
    buf_put_u16(&m->bytes, 3);
    post_request(1, 3, (struct envelope){.type = MESSAGE_PEER}, m);
    return node_board(rig.nodes[1].core)->refused == refused;
}

static void test_raft_messages_of_an_old_release_are_dropped_before_the_switch(void **state)
{
    (void)state;
    rig_open_with_rules(1, 3, 1, RULES_SERVED - 1);
    rig.nodes[3].is_cut_off = true;
    assert_true(takes_bundle_of_node_3());
    greet(RULES_SERVED - 1);
    assert_false(takes_bundle_of_node_3());
    greet(RULES_SERVED);
    assert_true(takes_bundle_of_node_3());
    assert_int_equal(recorded(1), RULES_SERVED - 1);
}

static enum message_type subscribe(uint32_t newest_rules)
{
    struct envelope e = {
        .type = MESSAGE_MAP_REQUEST, .flags = ENVELOPE_MAP_SUBSCRIBE, .items = newest_rules};
    post_request(1, 0, e, begin_request());
    struct mail *answer = mails_pop(&rig.answers);
    assert_int_equal(envelope_decode(buf_bytes(&answer->bytes), &e, NULL), ERR_OK);
    mail_free(answer);
    return e.type;
}

static void test_a_router_of_an_old_release_gets_no_map(void **state)
{
    (void)state;
    rig_open_with_rules(1, 3, 1, RULES_SERVED - 1);
    assert_int_equal(subscribe(RULES_SERVED - 1), MESSAGE_ERROR);
    assert_int_equal(subscribe(RULES_SERVED), MESSAGE_MAP_REPLY);
}

static int allows_row_files;

/* NOLINTBEGIN(*-reserved-identifier) */
void __wrap_index_allow_row_files(struct index *ix, uint64_t least_bytes);
void __wrap_index_allow_row_files(struct index *ix, uint64_t least_bytes)
{
    (void)ix;
    allows_row_files = least_bytes > 0;
}
/* NOLINTEND(*-reserved-identifier) */

static void test_states_save_row_files(void **state)
{
    (void)state;
    rig_open(1, 3, 1);
    assert_true(allows_row_files);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_founders_begin_with_the_newest_rules, rig_close),
        cmocka_unit_test_teardown(test_states_save_row_files, rig_close),
        cmocka_unit_test_teardown(test_founders_of_the_previous_release_found_under_its_rules,
                                  rig_close),
        cmocka_unit_test_teardown(
            test_raft_messages_of_an_old_release_are_dropped_before_the_switch, rig_close),
        cmocka_unit_test_teardown(test_a_router_of_an_old_release_gets_no_map, rig_close),
        cmocka_unit_test_teardown(test_a_node_answers_when_its_record_is_durable, rig_close),
        cmocka_unit_test_teardown(test_a_node_with_too_old_a_release_counts_as_unknown, rig_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
