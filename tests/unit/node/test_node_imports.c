/* The leader's duty to undo and close imports. */
#include "node_rig.h"

#include <proto/imports.h>
#include <segment/catalogue.h>
#include <state/state.h>

#include <stdio.h>

enum { PEOPLE = 300 };

static struct reply run(struct command c)
{
    rig_send(1, 0, 0, c);
    rig_run(0);
    struct rig_answer a = rig_answer();
    assert_true(a.code == ERR_OK && a.reply.status == REPLY_OK);
    return a.reply;
}

static struct machine *machine_of(node_id node)
{
    return rig.nodes[node].states[0]->machine;
}

static uint32_t import_people(unsigned n)
{
    struct error err;
    char text[16];
    rig_open_with_rules(1, 3, 1, RULES_NEWEST);
    struct reply r = run((struct command){.type = COMMAND_IMPORT_BEGIN, .cursor = 1, .limit = 1});
    const Oneid__V1__ImportEntry *e =
        generated_unpack(&oneid__v1__import_entry__descriptor, r.content, &rig.arena, &err);
    for (unsigned i = 0; i < n; i++) {
        (void)snprintf(text, sizeof text, "m%u", i);
        struct identity id = {machine_schema(machine_of(1))->namespaces->id, bytes_of_str(text)};
        (void)run((struct command){.type = COMMAND_APPLY,
                                   .ids = &id,
                                   .n_ids = 1,
                                   .message_id = id.value,
                                   .version = 1,
                                   .import = e->id});
    }
    return e->id;
}

static uint64_t people(void)
{
    rig_send(1, 0, 0, (struct command){.type = COMMAND_STATS});
    rig_run(0);
    return rig_answer().reply.stats->profiles;
}

static void expect_rest(void)
{
    uint64_t applied = rig_status(2, 0).applied;
    assert_int_equal(machine_imports_due(machine_of(2)), INT64_MAX);
    rig_run(5000);
    assert_int_equal(rig_status(2, 0).applied, applied);
}

static void test_a_leader_undoes_in_steps_and_then_rests(void **state)
{
    (void)state;
    uint32_t import = import_people(PEOPLE);
    rig_run(1000);
    expect_rest();
    uint64_t applied = rig_status(2, 0).applied;
    (void)run((struct command){.type = COMMAND_IMPORT_UNDO, .import = import});
    assert_in_range(people(), 1, PEOPLE - 1);
    rig_run(1000);
    assert_int_equal(people(), 0);
    /* Each entry of an undo is an erasure, which the scrub follows with one without effect. */
    assert_int_equal(rig_status(2, 0).applied - applied, 2 * (1 + (PEOPLE + 127) / 128));
    expect_rest();
}

static void test_steps_wait_while_the_disk_is_full(void **state)
{
    (void)state;
    (void)run((struct command){.type = COMMAND_IMPORT_UNDO, .import = import_people(PEOPLE)});
    for (node_id node = 1; node <= (node_id)RIG_NODES; node++)
        node_board(rig.nodes[node].core)->disk_full = true;
    rig_run(3000);
    assert_int_not_equal(machine_imports_due(machine_of(2)), INT64_MAX);
    for (node_id node = 1; node <= (node_id)RIG_NODES; node++)
        node_board(rig.nodes[node].core)->disk_full = false;
    rig_run(3000);
    assert_int_equal(machine_imports_due(machine_of(2)), INT64_MAX);
}

static void test_steps_wait_for_the_sweeps(void **state)
{
    (void)state;
    (void)run((struct command){.type = COMMAND_IMPORT_UNDO, .import = import_people(258 * 128)});
    rig_run(20000);
    assert_int_equal(people(), 2 * 128);
    one_id oldest = run((struct command){.type = COMMAND_SWEEP, .limit = 1}).sweeps->profile;
    (void)run((struct command){.type = COMMAND_DONE, .profile = oldest, .epoch = 1});
    rig_run(1000);
    assert_int_equal(people(), 128);
}

static void test_the_catalogue_that_a_day_makes_reaches_the_other_threads(void **state)
{
    (void)state;
    uint32_t import = import_people(PEOPLE);
    (void)run((struct command){.type = COMMAND_DAY, .today = machine_today(machine_of(1)) + 2});
    rig_run(1000);
    struct catalogue *c = state_catalogue(rig.nodes[2].states[0]);
    assert_int_equal(c->closed_import, import);
    catalogue_drop(c);
    assert_int_equal(people(), PEOPLE);
    expect_rest();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_leader_undoes_in_steps_and_then_rests, rig_close),
        cmocka_unit_test_teardown(test_steps_wait_while_the_disk_is_full, rig_close),
        cmocka_unit_test_teardown(test_steps_wait_for_the_sweeps, rig_close),
        cmocka_unit_test_teardown(test_the_catalogue_that_a_day_makes_reaches_the_other_threads,
                                  rig_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
