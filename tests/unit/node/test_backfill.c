/* Backfills and added balances, by real sagas. */
#include "imports_rig.h"

#include <automation/automation.h>
#include <proto/records.h>
#include <proto/sidebar.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static const char SCHEMA[] =
    "{timezone: UTC, identities: [{name: member, limit: 1}, {name: order, limit: 100}],"
    " traits: [{name: points, type: counter, expires: {months: 2}}, {name: city, type: enum}]}";

/* Automations need a schema in the log. */
static struct world *found(void **state)
{
    struct world *w = *state;
    struct command c = {.type = COMMAND_SCHEMA,
                        .content = bytes_of_str(SCHEMA),
                        .rules = records_rules,
                        .catalogue = machine_catalogue(w->machines[0])->version};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
    import_sync(w);
    return w;
}

static int setup_older(void **state)
{
    return imports_setup_with(state, RULES_BACKFILL - 1);
}

static void define(struct world *w, const char *name, const char *when, const char *once)
{
    char text[256], field[64];
    struct automation a;
    struct error err;
    struct buf due = {0};
    (void)snprintf(text, sizeof text,
                   "{when: '%s', once: %s, steps: [{name: gift, add: {points: 1}}]}", when, once);
    (void)snprintf(field, sizeof field, CATALOGUE_AUTOMATION_PREFIX "%s", name);
    assert_int_equal(automation_parse(bytes_of_str(name), bytes_of_str(text), &w->arena, &a, &err),
                     ERR_OK);
    automation_compile(&a, AUTOMATION_DUE, &due);
    struct command c = {.type = COMMAND_AUTOMATION,
                        .name = bytes_of_str(field),
                        .expr = buf_bytes(&due),
                        .content = bytes_of_str("unopened"),
                        .catalogue = machine_catalogue(w->machines[0])->version};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
    import_sync(w);
    buf_free(&due);
}

enum { NEWS = 0, HISTORY = 1, PEEKS = 2, ADDS = 4 };

static struct saga_answer send_as(struct world *w, unsigned how, uint32_t import, const char *text)
{
    const struct schema_version *v = machine_catalogue(w->machines[0])->schema;
    struct saga_start start = import_start(w, import, text);
    start.in.ingest.schema = v ? v->number : 0;
    start.in.ingest.is_backfill = (how & HISTORY) != 0;
    start.in.ingest.peeks = (how & PEEKS) != 0;
    start.in.ingest.adds_balance = (how & ADDS) != 0;
    struct saga_answer a = run_saga(w, &start);
    assert_int_equal(a.code, ERR_OK);
    return a;
}

static void emit_to(void *index, const struct index_op *op)
{
    index_apply(index, op);
}

/* By an index, as a gateway's watch does. Those of the world lack the event `step`. */
static uint64_t matching(struct world *w, const char *text)
{
    uint64_t members = 0;
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        const struct expr_scope scope = catalogue_scope(machine_catalogue(w->machines[i]), NULL);
        struct expr *e;
        struct error err;
        struct index_count n;
        assert_int_equal(expr_parse_in(bytes_of_str(text), &scope, &w->arena, &e, &err), ERR_OK);
        struct index_query q = {.expr = e, .today = today(w)};
        struct index *index = index_new(catalogue_schema(machine_catalogue(w->machines[i])));
        machine_rebuild(w->machines[i], emit_to, index);
        assert_true(index_publish(index));
        assert_int_equal(index_count_members(index, &q, &n, &err), ERR_OK);
        index_free(index);
        members += n.members;
    }
    return members;
}

static uint64_t due(struct world *w)
{
    return matching(w, "automation__a > 0");
}

static void assert_nobody_due(struct world *w, unsigned shard, const struct command *c)
{
    (void)shard, (void)c;
    assert_int_equal(due(w) + matching(w, "automation__b > 0"), 0);
}

static void test_nobody_is_due_between_the_commands_of_a_row(void **state)
{
    struct world *w = found(state);
    define(w, "a", "has(member)", "ever");
    define(w, "b", "has(member) and has(order)", "year");
    uint32_t import = import_begin(w, 7);
    w->before_write = assert_nobody_due;
    send_as(w, NEWS, 0, "a7");
    send_as(w, NEWS, 0, "a8");
    send_as(w, HISTORY, import, "m1 a1");
    send_as(w, HISTORY, import, "m2 a3");
    send_as(w, HISTORY | PEEKS, import, "m3 a4");
    send_as(w, HISTORY, import, "m7 a7");
    send_as(w, HISTORY | PEEKS, import, "m9 a8");
    assert_int_equal(matching(w, "count(step) = 2 and sum(step.run) = 20260000"), 5);
    world_check(w);
    import_undo(w, import);
    assert_int_equal(matching(w, "true"), 2);
    assert_int_equal(matching(w, "count(step) = 0"), 2);
    world_replay(w);
}

static void test_a_merge_that_another_router_finishes_is_history_too(void **state)
{
    struct world *w = found(state);
    define(w, "a", "has(member) and has(order)", "ever");
    struct identity pair[] = {named(w, "a2"), named(w, "m1")};
    struct command claim = world_pair(COMMAND_CLAIM, send_as(w, NEWS, 0, "m1").profile, 0, 0, pair);
    claim.is_backfill = true;
    assert_int_equal(world_run(w, &claim).status, REPLY_CLAIMED);
    send_as(w, NEWS, 0, "a2");
    assert_int_equal(matching(w, "has(member) and has(order)"), 1);
    assert_int_equal(due(w), 0);
}

static void test_a_person_who_waits_already_keeps_the_run(void **state)
{
    struct world *w = found(state);
    define(w, "a", "has(order)", "ever");
    send_as(w, NEWS, 0, "a1");
    send_as(w, HISTORY, 0, "a1 city=x");
    send_as(w, HISTORY, 0, "m1 a1");
    send_as(w, HISTORY, 0, "a1 a2");
    assert_int_equal(due(w), 1);
}

static void test_each_of_128_automations_keeps_its_run_or_gets_its_mark(void **state)
{
    struct world *w = found(state);
    char name[8];
    for (unsigned i = 0; i < CATALOGUE_AUTOMATIONS_MAX; i++) {
        (void)snprintf(name, sizeof name, "a%03u", i);
        define(w, name, i % 3 ? "has(member)" : "has(order)", "ever");
    }
    send_as(w, NEWS, 0, "a1");
    send_as(w, HISTORY, import_begin(w, 7), "m1 a1");
    assert_int_equal(matching(w, "count(step) = 85"), 1);
    assert_int_equal(matching(w, "automation__a066 > 0 and automation__a126 > 0"), 1);
    assert_int_equal(matching(w, "automation__a034 > 0 or automation__a127 > 0"), 0);
}

static void test_a_mark_starts_no_other_automation(void **state)
{
    struct world *w = found(state);
    define(w, "b", "has(order)", "ever");
    define(w, "a", "count(step) >= 1", "ever");
    send_as(w, HISTORY, 0, "a1");
    assert_int_equal(matching(w, "count(step) = 2"), 1);
}

static void test_a_later_backfill_outlasts_the_undo_of_an_earlier_one(void **state)
{
    struct world *w = found(state);
    define(w, "a", "city = x", "ever");
    uint32_t first = import_begin(w, 7), second = import_begin(w, 7);
    send_as(w, NEWS, 0, "a1");
    send_as(w, HISTORY, first, "a1 id=row city=x");
    assert_true(send_as(w, HISTORY, second, "a1 id=row city=x").duplicate);
    send_as(w, HISTORY, first, "a2 city=x");
    send_as(w, HISTORY, 0, "a2 city=x");
    import_undo(w, first);
    assert_int_equal(matching(w, "city = x"), 2);
    assert_int_equal(due(w), 0);
    import_undo(w, second);
    send_as(w, NEWS, 0, "a1 city=x");
    assert_int_equal(due(w), 1);
}

static void test_an_added_balance_counts_once_and_replaces_an_undone_one(void **state)
{
    struct world *w = *state;
    uint32_t wrong = import_begin(w, 7), right = import_begin(w, 7);
    FIRM("a1 points=100");
    assert_false(send_as(w, ADDS, wrong, "a1 opening id=o points=5").duplicate);
    assert_true(send_as(w, ADDS, right, "a1 opening id=o points=8000").duplicate);
    assert_int_equal(balance(w, 1), 105);
    import_undo(w, wrong);
    assert_int_equal(balance(w, 1), 8100);
}

static void test_no_balance_is_added_once_its_id_may_have_expired(void **state)
{
    struct world *w = *state;
    w->options.dedup_min = 2;
    world_reopen(w);
    send_as(w, ADDS, 0, "a1 opening id=o points=8000");
    pass_days(w, 9);
    FIRM("a1 points=1");
    FIRM("a1 points=1");
    send_as(w, ADDS, 0, "a1 opening id=o points=8000");
    assert_int_equal(balance(w, 1), 8002);
}

/* Between the commands of a message, once its profile is open. */
static void give_early(struct world *w, unsigned shard, const struct command *c)
{
    (void)shard;
    if (c->type != COMMAND_CLAIM)
        return;
    w->before_write = NULL;
    struct buf counters = {0}, record = {0};
    const struct schema *schema = machine_schema(w->machines[0]);
    record_counter_put(
        &counters,
        &(struct record_counter){.id = schema_trait_by_name(schema, bytes_of_str("points"))->id,
                                 .amount = 100});
    const struct record_message gift = {.event = schema->steps->id,
                                        .key = bytes_of_str("a/gift/0"),
                                        .version = {.day = today(w),
                                                    .ts = today(w) * (msec_t)MSEC_PER_DAY,
                                                    .digest = 1,
                                                    .counters = buf_bytes(&counters)}};
    record_message_encode(&gift, &record);
    struct command step = {.type = COMMAND_UPDATE,
                           .profile = c->profile,
                           .version = machine_catalogue(w->machines[0])->schema->number,
                           .message_id = gift.key,
                           .record = buf_bytes(&record)};
    assert_int_equal(world_run(w, &step).status, REPLY_OK);
    buf_free(&counters);
    buf_free(&record);
}

static struct saga_answer send_after_gift(struct world *w, bool is_enrolment, const char *text)
{
    struct saga_start start = import_start(w, 0, text);
    start.in.ingest.schema = machine_catalogue(w->machines[0])->schema->number;
    start.in.ingest.spares_erased = true;
    start.in.ingest.is_enrolment = is_enrolment;
    w->before_write = give_early;
    const struct saga_answer a = run_saga(w, &start);
    assert_null(w->before_write);
    return a;
}

static void test_a_shard_under_older_rules_takes_neither_flag(void **state)
{
    struct world *w = *state;
    const one_id member = send_as(w, NEWS, 0, "a1").profile;
    struct identity pair[] = {named(w, "a2"), named(w, "a1")};
    struct command c = {.type = COMMAND_APPLY,
                        .ids = pair,
                        .n_ids = 1,
                        .message_id = bytes_of_str("row"),
                        .adds_balance = true};
    assert_int_equal(world_run(w, &c).status, REPLY_STALE);
    c.adds_balance = false;
    c.is_backfill = true;
    assert_int_equal(world_run(w, &c).status, REPLY_STALE);
    struct command claim = world_pair(COMMAND_CLAIM, member, 0, 0, pair);
    claim.is_backfill = true;
    assert_int_equal(world_run(w, &claim).status, REPLY_CLAIMED);
    assert_int_not_equal(send_as(w, NEWS, 0, "a2").profile, member);
    c.is_backfill = false;
    assert_int_equal(world_run(w, &c).status, REPLY_OK);
}

static void test_an_early_gift_brings_no_erased_person_back(void **state)
{
    struct world *w = found(state);
    define(w, "a", "has(member)", "ever");
    send_as(w, NEWS, 0, "a2");
    assert_int_equal(change_person(w, COMMAND_ERASE, "a2").code, ERR_OK);
    assert_int_equal(send_after_gift(w, false, "m1 a2 city=x").code, ERR_ERASED);
    import_settle(w);
    assert_int_equal(count_people(w), 0);
    world_check(w);
}

/* What a gateway reads before a post. */
static bool reads_due(struct world *w, one_id person)
{
    Oneid__V1__SidebarNote field = {GENERATED(sidebar_note),
                                    .name = binary_of_bytes(bytes_of_str("automation__a"))};
    const Oneid__V1__SidebarQuery q = {GENERATED(sidebar_query),
                                       .catalogue = machine_catalogue(w->machines[0])->version,
                                       .today = today(w),
                                       .now = w->now / 1000,
                                       .measures = (Oneid__V1__SidebarNote *[]){&field},
                                       .n_measures = 1};
    struct buf packed = {0};
    struct error err;
    generated_pack(&q.base, &packed);
    const struct reply r = world_run(w, &(struct command){.type = COMMAND_GET,
                                                          .profile = person,
                                                          .aspect = ASPECT_SIDEBAR,
                                                          .content = buf_bytes(&packed)});
    buf_free(&packed);
    const Oneid__V1__Sidebar *s =
        generated_unpack(&oneid__v1__sidebar__descriptor, r.content, &w->arena, &err);
    assert_true(s && s->n_values == 1);
    return s->values[0]->number > 0;
}

static void assert_no_post(struct world *w, unsigned shard, const struct command *c)
{
    (void)shard;
    if (c->type != COMMAND_CLAIM)
        return;
    w->before_write = NULL;
    assert_int_equal(due(w), 1);
    assert_false(reads_due(w, c->profile));
}

static void test_no_post_precedes_the_test_of_the_barriers(void **state)
{
    struct world *w = found(state);
    define(w, "a", "has(member)", "ever");
    send_as(w, NEWS, 0, "a2");
    assert_int_equal(change_person(w, COMMAND_ERASE, "a2").code, ERR_OK);
    struct saga_start row = import_start(w, 0, "m1 a2 city=x");
    row.in.ingest.schema = machine_catalogue(w->machines[0])->schema->number;
    row.in.ingest.spares_erased = true;
    w->before_write = assert_no_post;
    assert_int_equal(run_saga(w, &row).code, ERR_ERASED);
    assert_null(w->before_write);
    assert_true(reads_due(w, send_as(w, NEWS, 0, "m2").profile));
}

static void test_an_early_gift_makes_no_enrolment_a_duplicate(void **state)
{
    struct world *w = found(state);
    define(w, "a", "has(member)", "ever");
    assert_false(send_after_gift(w, true, "m1 a2 city=x").duplicate);
    assert_int_equal(matching(w, "city = x and points = 100"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IMPORTS_TEST(test_nobody_is_due_between_the_commands_of_a_row),
        IMPORTS_TEST(test_a_merge_that_another_router_finishes_is_history_too),
        IMPORTS_TEST(test_a_person_who_waits_already_keeps_the_run),
        IMPORTS_TEST(test_each_of_128_automations_keeps_its_run_or_gets_its_mark),
        IMPORTS_TEST(test_a_mark_starts_no_other_automation),
        IMPORTS_TEST(test_a_later_backfill_outlasts_the_undo_of_an_earlier_one),
        IMPORTS_TEST(test_an_added_balance_counts_once_and_replaces_an_undone_one),
        IMPORTS_TEST(test_no_balance_is_added_once_its_id_may_have_expired),
        cmocka_unit_test_setup_teardown(test_a_shard_under_older_rules_takes_neither_flag,
                                        setup_older, world_teardown),
        IMPORTS_TEST(test_an_early_gift_brings_no_erased_person_back),
        IMPORTS_TEST(test_no_post_precedes_the_test_of_the_barriers),
        IMPORTS_TEST(test_an_early_gift_makes_no_enrolment_a_duplicate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
