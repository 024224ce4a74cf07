/* A node takes nothing from another generation. */
#include "node_rig.h"

#include <core/membership/hello.h>

enum { GENERATION = 220000000 };

static struct board *board(void)
{
    return node_board(rig.nodes[1].core);
}

static struct mail *begin(enum mail_kind kind, node_id from)
{
    struct mail *m = mail_new(kind);
    m->node = from;
    (void)envelope_begin(&m->bytes);
    return m;
}

/* To node 1. */
static void send_restored(struct mail *m, enum message_type type)
{
    struct envelope e = {.type = type, .epoch = generation_start(GENERATION) + 1};
    envelope_finish(&m->bytes, 0, &e);
    mails_push(&rig.nodes[1].events[0], m);
    rig_run(0);
}

static void test_commands_fetches_and_raft_messages_are_refused(void **state)
{
    (void)state;
    static const enum message_type TYPES[] = {MESSAGE_SHARD_WRITE, MESSAGE_SHARD_READ,
                                              MESSAGE_SHARD_QUERY, MESSAGE_SHARD_WATCH,
                                              MESSAGE_FETCH,       MESSAGE_RECORD_RULES};
    rig_open(1, 3, 1);
    for (size_t i = 0; i < sizeof TYPES / sizeof *TYPES; i++) {
        send_restored(begin(MAIL_REQUEST, 2), TYPES[i]);
        assert_int_equal(rig_answer().code, ERR_STALE_EPOCH);
    }
    struct mail *bundle = begin(MAIL_REQUEST, 2);
    buf_put_u16(&bundle->bytes, 2);
    send_restored(bundle, MESSAGE_PEER);
    assert_int_equal(board()->refused, 1);
}

static void test_a_later_map_of_another_generation_is_refused(void **state)
{
    (void)state;
    static struct cluster_map map;
    rig_open(1, 3, 1);
    struct mail *m = begin(MAIL_LINK_REPLY, 2);
    cluster_map_restored(&map, rig.config, GENERATION);
    cluster_map_encode(&map, &m->bytes);
    send_restored(m, MESSAGE_MAP_REPLY);
    assert_int_equal(board()->epoch, 1);
}

static void test_a_foreign_hello_gives_no_folder_and_no_rules(void **state)
{
    (void)state;
    static struct cluster_map map;
    static struct members members;
    static struct hello hello;
    struct buf list = {0};
    rig_open_with_rules(1, 3, 1, RULES_OLDEST);
    rig.nodes[3].is_cut_off = true;
    cluster_map_restored(&map, rig.config, GENERATION);
    members_init(&members, &map, 3, UINT32_MAX);
    members_put_hello(&members, &list);
    hello = (struct hello){.rules = RULES_NEWEST, .members = buf_bytes(&list), .epoch = map.epoch};
    struct mail *m = begin(MAIL_REQUEST, 3);
    hello_encode(&hello, &m->bytes);
    buf_free(&list);
    send_restored(m, MESSAGE_HELLO);
    assert_int_equal(board_folder_of(board(), 3), 0);
    assert_int_equal(board()->rules, RULES_OLDEST);
    assert_int_equal(board()->refused, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_commands_fetches_and_raft_messages_are_refused, rig_close),
        cmocka_unit_test_teardown(test_a_later_map_of_another_generation_is_refused, rig_close),
        cmocka_unit_test_teardown(test_a_foreign_hello_gives_no_folder_and_no_rules, rig_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
