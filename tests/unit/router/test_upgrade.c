/* The steps of a switch to newer rules. */
#include <admin/upgrade.h>
#include <cluster/rules.h>
#include <proto/status.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum other { SILENT, RELEASE_0_2, NOT_RECORDED, RECORDED };

static struct error err;

static struct node_answer answer_of(node_id node, enum other kind, struct buf *packed)
{
    Oneid__V1__Release release = status_own_release();
    Oneid__V1__StatusNode status = {GENERATED(status_node), .node = node};
    if (kind >= NOT_RECORDED) {
        status.release = &release;
        status.rules = kind == RECORDED ? RULES_NEWEST : RULES_OLDEST;
    }
    generated_pack(&status.base, packed);
    return (struct node_answer){
        .node = node, .answers = kind != SILENT, .status = buf_bytes(packed)};
}

/* Node 1 has recorded the newest rules. */
static enum upgrade_step step_with(enum other node_2, uint32_t rules, bool has_begun)
{
    struct buf packed[2] = {{0}};
    struct node_answer nodes[] = {answer_of(1, RECORDED, &packed[0]),
                                  answer_of(2, node_2, &packed[1])};
    enum upgrade_step step = upgrade_next(nodes, 2, rules, has_begun, &err);
    buf_free(&packed[0]);
    buf_free(&packed[1]);
    return step;
}

static void assert_refused(enum upgrade_step step, const char *text)
{
    assert_int_equal(step, UPGRADE_REFUSE);
    assert_non_null(strstr(err.msg, text));
}

static void test_every_node_records_before_the_switch(void **state)
{
    (void)state;
    assert_int_equal(step_with(NOT_RECORDED, RULES_NEWEST, false), UPGRADE_RECORD);
    assert_int_equal(step_with(RECORDED, RULES_NEWEST, true), UPGRADE_SWITCH);
    assert_int_equal(step_with(RECORDED, RULES_NEWEST, false), UPGRADE_SWITCH);
    assert_refused(step_with(NOT_RECORDED, RULES_NEWEST, true), "node 2 has not recorded");
    assert_refused(step_with(SILENT, RULES_NEWEST, true), "the switch has begun");
}

static void test_a_silent_or_old_node_prevents_it(void **state)
{
    (void)state;
    assert_refused(step_with(SILENT, RULES_NEWEST, false), "node 2 does not answer");
    assert_refused(step_with(RELEASE_0_2, RULES_NEWEST, false), "node 2 supports rules up to 6");
    assert_refused(step_with(RECORDED, RULES_NEWEST + 1, false), "install a later release");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_node_records_before_the_switch),
                                       cmocka_unit_test(test_a_silent_or_old_node_prevents_it)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
