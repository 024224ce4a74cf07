/* Long pages take turns, let other reads pass, and share their replies with copies. */
#include "node_rig.h"

#include <state/state.h>

/* The previews that machines have run, each with a letter as its import. */
static char ran[32];

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*) */
void __real_machine_read(struct machine *m, msec_t now, const struct command *c,
                         struct arena *arena, struct reply *out);
void __wrap_machine_read(struct machine *m, msec_t now, const struct command *c,
                         struct arena *arena, struct reply *out);

/* A preview with a capital letter is long. */
void __wrap_machine_read(struct machine *m, msec_t now, const struct command *c,
                         struct arena *arena, struct reply *out)
{
    __real_machine_read(m, now, c, arena, out);
    if (c->type != COMMAND_UNDO_PREVIEW)
        return;
    assert_true(strlen(ran) + 1 < sizeof ran);
    ran[strlen(ran)] = (char)c->import;
    out->cursor = c->import;
    out->nanos = c->import >= 'A' && c->import <= 'Z' ? 1000000000 : 0;
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*) */

/* Node 1 leads shards 0 and 3, on one loop. */
static int setup(void **state)
{
    (void)state;
    rig_open_with_rules(4, 1, 1, RULES_NEWEST);
    memset(ran, 0, sizeof ran);
    return 0;
}

/* A `.` is a PING. */
static void send_reads(shard_id shard, const char *letters)
{
    for (; *letters; letters++) {
        struct command page = {
            .type = COMMAND_UNDO_PREVIEW, .import = (uint32_t)*letters, .limit = 1};
        rig_send(1, shard, 0, *letters == '.' ? (struct command){.type = COMMAND_PING} : page);
    }
}

static void expect_answers(const char *letters)
{
    rig_run(0);
    for (; *letters; letters++) {
        struct rig_answer a = rig_answer();
        assert_true(a.code == ERR_OK && a.reply.status == REPLY_OK);
        assert_int_equal(a.reply.cursor, *letters == '.' ? 0 : *letters);
    }
    assert_int_equal(rig_answer().code, ERR_NOT_FOUND);
}

static void test_a_read_waits_for_one_long_page(void **state)
{
    (void)state;
    send_reads(0, "abABC.");
    expect_answers("abA.BC");
}

static void test_the_shards_of_a_loop_take_turns(void **state)
{
    (void)state;
    send_reads(0, "ABC");
    send_reads(3, "XYZ.");
    expect_answers("A.XBYCZ");
}

static void test_copies_share_a_reply_until_a_write(void **state)
{
    (void)state;
    send_reads(0, "AAA");
    expect_answers("AAA");
    send_reads(0, "A");
    expect_answers("A");
    assert_string_equal(ran, "A");
    rig_write(1, 0);
    expect_answers(".");
    send_reads(0, "AAB");
    expect_answers("AAB");
    assert_string_equal(ran, "AAB");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_close)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(test_a_read_waits_for_one_long_page),
                                       TEST(test_the_shards_of_a_loop_take_turns),
                                       TEST(test_copies_share_a_reply_until_a_write)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
