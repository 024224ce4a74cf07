/* Nodes record newer rules in their folders before any log has them. */
#include "node_rig.h"

#include <core/membership/hello.h>
#include <oneid/v1/cluster.pb-c.h>

static uint32_t recorded(node_id node)
{
    return node_board(rig.nodes[node].core)->rules;
}

static void post_request(node_id to, node_id from, enum message_type type, struct mail *m)
{
    envelope_finish(&m->bytes, 0, &(struct envelope){.type = type});
    m->node = from;
    mails_push(&rig.nodes[to].events[0], m);
    rig_run(0);
}

static void ask_to_record(node_id node, uint32_t rules)
{
    struct mail *m = mail_new(MAIL_REQUEST);
    Oneid__V1__RecordRules record = {GENERATED(record_rules), .rules = rules};
    (void)envelope_begin(&m->bytes);
    generated_pack(&record.base, &m->bytes);
    post_request(node, 0, MESSAGE_RECORD_RULES, m);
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

static void test_a_node_with_too_old_a_release_counts_as_unknown(void **state)
{
    (void)state;
    static struct members members;
    static struct hello hello;
    struct buf list = {0};
    struct mail *m = mail_new(MAIL_REQUEST);
    rig_open(1, 3, 1);
    assert_int_not_equal(board_folder_of(node_board(rig.nodes[1].core), 3), 0);
    rig.nodes[3].is_cut_off = true;
    members_init(&members, &rig.slots, 3, 7);
    members_put_hello(&members, &list);
    hello = (struct hello){.rules = RULES_OLDEST, .members = buf_bytes(&list)};
    (void)envelope_begin(&m->bytes);
    hello_encode(&hello, &m->bytes);
    buf_free(&list);
    post_request(1, 3, MESSAGE_HELLO, m);
    assert_int_equal(board_folder_of(node_board(rig.nodes[1].core), 3), 0);
    rig.nodes[3].is_cut_off = false;
    rig_run(3000);
    assert_int_not_equal(board_folder_of(node_board(rig.nodes[1].core), 3), 0);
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

static int row_files_under(uint32_t rules)
{
    rig_open_with_rules(1, 3, 1, rules);
    allows_row_files = -1;
    state_freeze(rig.nodes[1].states[0], true);
    return allows_row_files;
}

static void test_the_oldest_rules_save_no_row_files_in_the_index(void **state)
{
    (void)state;
    assert_int_equal(row_files_under(RULES_OLDEST), 0);
}

static void test_the_newest_rules_save_row_files(void **state)
{
    (void)state;
    assert_int_equal(row_files_under(RULES_NEWEST), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_founders_begin_with_the_newest_rules, rig_close),
        cmocka_unit_test_teardown(test_the_oldest_rules_save_no_row_files_in_the_index, rig_close),
        cmocka_unit_test_teardown(test_the_newest_rules_save_row_files, rig_close),
        cmocka_unit_test_teardown(test_a_node_answers_when_its_record_is_durable, rig_close),
        cmocka_unit_test_teardown(test_a_node_with_too_old_a_release_counts_as_unknown, rig_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
