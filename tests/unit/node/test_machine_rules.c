/* The active rules of a shard, and rows of a later release. */
#include "machine_rig.h"

#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static uint64_t version(struct world *w)
{
    return machine_catalogue(w->machines[0])->version;
}

static struct reply switch_to(struct world *w, unsigned shard, uint32_t rules, uint64_t seen)
{
    struct command c = {.type = COMMAND_RULES, .rules = rules, .catalogue = seen};
    return world_run_at(w, shard, &c);
}

static struct reply define(struct world *w, const char *name)
{
    struct command c = {.type = COMMAND_SEGMENT_DEFINE,
                        .name = bytes_of_str(name),
                        .expr = bytes_of_str("tag(a)"),
                        .catalogue = version(w)};
    struct reply r = world_run_at(w, 0, &c);
    assert_int_equal(r.status, REPLY_OK);
    return r;
}

static struct reply carry(struct world *w, unsigned shard, struct bytes catalogue)
{
    return world_run_at(w, shard,
                        &(struct command){.type = COMMAND_SEGMENT_SYNC, .content = catalogue});
}

static void test_the_catalogue_carries_the_switch(void **state)
{
    struct world *w = *state;
    struct bytes row, before = define(w, "first").content;
    assert_int_equal(before.data[0], 2); /* the format that release 0.2 reads */
    assert_false(store_get(w->stores[0], bytes_of_str("r"), &row));
    assert_int_equal(switch_to(w, 1, RULES_NEWEST, 1).status, REPLY_WRONG_SHARD);
    assert_int_equal(switch_to(w, 0, RULES_NEWEST, version(w) - 1).status, REPLY_STALE);
    assert_int_equal(switch_to(w, 0, RULES_NEWEST + 1, version(w)).error, ERR_MISMATCH);
    assert_int_equal(machine_rules(w->machines[0]), RULES_OLDEST);

    struct reply switched = switch_to(w, 0, RULES_NEWEST, version(w));
    assert_int_equal(switch_to(w, 0, RULES_OLDEST, version(w)).catalogue, switched.catalogue);
    assert_int_equal(carry(w, 1, switched.content).status, REPLY_OK);
    assert_int_equal(carry(w, 1, before).catalogue, switched.catalogue);
    assert_int_equal(carry(w, 2, define(w, "second").content).status, REPLY_OK);
    world_reopen(w);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        assert_int_equal(machine_rules(w->machines[i]), RULES_NEWEST);
        assert_non_null(catalogue_find(machine_catalogue(w->machines[i]), bytes_of_str("first")));
    }
    world_check(w);
    world_replay(w);
}

/* The row counts in the digests that replicas and archives compare. */
static void expect_mark(struct world *w, uint8_t mark)
{
    struct bytes catalogue = define(w, "later").content;
    for (unsigned i = 1; i < WORLD_SHARDS; i++)
        assert_int_equal(carry(w, i, catalogue).status, REPLY_OK);
    world_reopen(w);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        const uint8_t expected[] = {RULES_NEWEST, mark};
        struct bytes row;
        assert_true(store_get(w->stores[i], bytes_of_str("r"), &row));
        assert_true(bytes_equal(row, bytes_of(expected, sizeof expected)));
    }
}

static void test_a_switch_from_the_oldest_rules_marks_the_row_for_good(void **state)
{
    struct world *w = *state;
    assert_int_equal(switch_to(w, 0, RULES_OPERATIONS, version(w)).status, REPLY_OK);
    world_reopen(w);
    assert_int_equal(switch_to(w, 0, RULES_NEWEST, version(w)).status, REPLY_OK);
    expect_mark(w, 1);
}

static void test_a_switch_by_way_of_release_0_3_leaves_no_mark(void **state)
{
    struct world *w = *state;
    assert_int_equal(switch_to(w, 0, RULES_GROWTH, version(w)).status, REPLY_OK);
    assert_int_equal(switch_to(w, 0, RULES_NEWEST, version(w)).status, REPLY_OK);
    expect_mark(w, 0);
}

static void test_a_catalogue_of_later_rules_names_them(void **state)
{
    struct world *w = *state;
    struct catalogue *c;
    struct error err;
    const uint8_t later[] = {3, RULES_NEWEST + 1, 9, 0xFF};
    assert_int_equal(catalogue_decode(bytes_of(later, sizeof later), w->schema, NULL, &c, &err),
                     ERR_MISMATCH);
    assert_non_null(strstr(err.msg, "install a later release"));
}

static void assert_later(enum error_code code, const struct error *err)
{
    assert_int_equal(code, ERR_MISMATCH);
    assert_non_null(strstr(err->msg, "later release"));
    assert_null(strstr(err->msg, "damage"));
}

static void test_a_state_of_a_later_release_is_no_damage(void **state)
{
    static const char *const KEYS[] = {"r", "S", "g", "wname"};
    static const uint8_t LATER[] = {100, 1, 2, 3};
    struct world *w = *state;
    struct machine_options o = w->options;
    o.store = w->stores[2];
    for (size_t i = 0; i < sizeof KEYS / sizeof *KEYS; i++) {
        struct machine *m;
        struct error err;
        store_put(o.store, bytes_of_str(KEYS[i]), bytes_of(LATER, sizeof LATER));
        assert_later(machine_open(&o, &m, &err), &err);
        store_del(o.store, bytes_of_str(KEYS[i]));
    }
}

static void test_a_profile_of_a_later_release_is_no_damage(void **state)
{
    struct world *w = *state;
    struct identity id = world_id(w, "member", 1, 0);
    one_id p = world_open(w, id);
    struct buf key = {0};
    struct error err;
    buf_put_u8(&key, 'P');
    buf_put_be64(&key, p);
    store_put(w->stores[1], buf_bytes(&key), bytes_of_str("later"));
    buf_free(&key);
    assert_int_equal(world_locate(w, p, id, false).error, ERR_MISMATCH);
    assert_later(machine_error(w->machines[1], &err), &err);
}

static void test_a_feature_that_comes_too_early_names_the_command(void **state)
{
    (void)state;
    struct error err;
    assert_int_equal(rules_require(7, 7, "splitting", &err), ERR_OK);
    assert_int_equal(rules_require(6, 7, "splitting", &err), ERR_CONFLICT);
    assert_non_null(strstr(err.msg, "splitting needs rules 7"));
    assert_non_null(strstr(err.msg, "oneidctl upgrade"));
}

static void test_other_days_for_an_undo_need_the_switch(void **state)
{
    static const char DAYS[] = "  import_undo_days: 3\n";
    struct world *w = *state;
    struct buf text = {0};
    buf_put(&text, w->config->schema_text.data, w->config->schema_text.len);
    buf_put(&text, DAYS, sizeof DAYS - 1);
    struct command first = {
        .type = COMMAND_SCHEMA, .content = buf_bytes(&text), .rules = RULES_IMPORTS - 1};
    assert_int_equal(world_run_at(w, 0, &first).error, ERR_CONFLICT);
    first.rules = RULES_IMPORTS;
    assert_int_equal(world_run_at(w, 0, &first).status, REPLY_OK);
    assert_int_equal(machine_catalogue(w->machines[0])->schema->config->import_undo_days, 3);
    buf_free(&text);
}

static void test_the_key_unreadable_needs_rules_14(void **state)
{
    struct world *w = *state;
    struct command first = {
        .type = COMMAND_SCHEMA,
        .content =
            bytes_of_str("timezone: UTC\nidentities: [{name: id, limit: 1}]\nunreadable: ignore\n"),
        .rules = 13};
    assert_int_equal(world_run_at(w, 0, &first).error, ERR_CONFLICT);
    first.rules = 14;
    assert_int_equal(world_run_at(w, 0, &first).status, REPLY_OK);
}

static void test_models_need_rules_25(void **state)
{
    struct world *w = *state;
    const struct command first = {
        .type = COMMAND_SCHEMA, .content = w->config->schema_text, .rules = 24};
    const struct command get = {.type = COMMAND_MODELS};
    const struct command set = {
        .type = COMMAND_MODEL_SET, .name = bytes_of_str("m"), .content = bytes_of_str("\xff")};
    assert_int_equal(world_run_at(w, 0, &first).status, REPLY_OK);
    assert_int_equal(world_run_at(w, 0, &get).error, ERR_CONFLICT);
    assert_int_equal(world_run_at(w, 0, &set).error, ERR_CONFLICT);
    assert_int_equal(switch_to(w, 0, 25, version(w)).status, REPLY_OK);
    assert_int_equal(world_run_at(w, 0, &get).status, REPLY_OK);
    assert_int_equal(world_run_at(w, 0, &set).error, ERR_INVALID); /* only now is it read */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_catalogue_carries_the_switch),
        TEST(test_a_switch_from_the_oldest_rules_marks_the_row_for_good),
        TEST(test_a_switch_by_way_of_release_0_3_leaves_no_mark),
        TEST(test_other_days_for_an_undo_need_the_switch),
        TEST(test_the_key_unreadable_needs_rules_14),
        TEST(test_models_need_rules_25),
        TEST(test_a_catalogue_of_later_rules_names_them),
        TEST(test_a_state_of_a_later_release_is_no_damage),
        TEST(test_a_profile_of_a_later_release_is_no_damage),
        TEST(test_a_feature_that_comes_too_early_names_the_command)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
