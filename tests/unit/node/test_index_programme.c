/* Consents, pending points and digests of identities in an index: its files, scrubs and refills. */
#include "index_rig.h"
#include "tempdir.h"

#include <index_probes.h>
#include <cluster/rules.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static const char YAML[] =
    "cluster: programme\ndata: ./data\nshards: 1\nreplicas: 1\nsecurity: none\ntimezone: UTC\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "identities: [{name: phone, limit: 3}]\n"
    "events: {order: {key: order_no, keep_days: 90, metrics: [count], fields: {order_no: text}}}\n";
static const char PROGRAMME[] = "traits: [{name: points, type: counter, pending_days: 14}]\n"
                                "consents: {news: [sms], profiling: []}\n";

/* Switches the rig and its index to YAML and `more`. */
static void use_schema(struct rig *r, const char *more)
{
    char text[1024];
    struct cluster_config *was = r->config;
    (void)snprintf(text, sizeof text, "%s%s", YAML, more);
    if (cluster_config_parse("programme.yml", bytes_of_str(text), &r->config, &r->err))
        fail_msg("%s", r->err.msg);
    r->schema = &r->config->schema;
    assert_true(index_switch_schema(r->ix, r->schema));
    cluster_config_close(was);
}

static struct rig *begin(void **state, const char *more)
{
    use_schema(*state, more);
    rig_renew(*state);
    return *state;
}

static void consent(struct rig *r, one_id member, const char *name, bool on)
{
    name_id id = name_id_of(NAME_CONSENT, bytes_of_str(name));
    index_apply(r->ix,
                &(struct index_op){.kind = INDEX_CONSENT, .member = member, .name = id, .on = on});
}

static void add_member(struct rig *r, one_id member)
{
    struct index_op op = {.kind = INDEX_IDS,
                          .member = member,
                          .name = r->schema->namespaces[0].id,
                          .number = 70,
                          .on = true};
    rig_add(r, member);
    index_apply(r->ix, &op);
    op.kind = INDEX_PENDING;
    op.name = r->schema->traits[0].id;
    op.event = &(struct index_event){.day = RIG_TODAY + 14};
    index_apply(r->ix, &op);
    consent(r, member, "news", true);
    consent(r, member, "news.sms", true);
}

static void checkpoint(struct rig *r, const char *path, uint64_t log_index)
{
    atomic_bool is_urgent = true;
    index_set_applied(r->ix, log_index);
    rig_publish(r);
    index_freeze(r->ix, false);
    assert_int_equal(index_save_frozen(r->ix, path, 1, 0, &is_urgent, &r->err), ERR_OK);
}

static enum error_code reload(struct rig *r, const char *path, uint32_t rules)
{
    rig_renew(r);
    assert_true(index_switch_rules(r->ix, rules));
    return index_load(r->ix, path, 1, 0, 0, &r->err);
}

static void test_the_file_and_its_changes_have_all_three(void **state)
{
    struct rig *r = begin(state, PROGRAMME);
    char *folder = tempdir_make();
    const char *path = tempdir_path(folder, "index");
    add_member(r, 1);
    add_member(r, 2);
    checkpoint(r, path, 1);
    add_member(r, 3);
    consent(r, 1, "news.sms", false);
    checkpoint(r, path, 2);
    uint64_t digest = index_digest(r->ix);
    assert_int_equal(reload(r, path, RULES_PROGRAMME), ERR_OK);
    assert_int_equal(index_digest(r->ix), digest);
    assert_int_equal(rig_count(r, "consent(news.sms) and not consent(profiling)"), 2);
    assert_int_equal(rig_count(r, "pending(points) = 70"), 3);
    use_schema(r, "traits: [{name: points, type: counter, pending_days: 14}]\n"
                  "consents: {profiling: [], news: [sms]}\n");
    assert_false(index_is_refilling(r->ix));
    assert_int_equal(index_digest(r->ix), digest);
    assert_int_equal(reload(r, path, RULES_PROGRAMME), ERR_MISMATCH);
    tempdir_remove(folder);
}

static void test_a_new_member_inherits_nothing_with_its_ordinal(void **state)
{
    struct rig *r = begin(state, PROGRAMME);
    rig_add(r, 2);
    rig_publish(r);
    uint64_t blank = index_digest(r->ix);
    rig_renew(r);
    add_member(r, 1);
    rig_remove(r, 1);
    for (uint32_t cursor = 0; index_scrub(r->ix, &cursor, true) != INDEX_SCRUB_DONE;)
        continue;
    rig_add(r, 2);
    rig_publish(r);
    assert_int_equal(index_digest(r->ix), blank);
}

/* Member 1 has said yes to the purpose, and member 2 to one channel. */
static void emit_member(void *rig, one_id member)
{
    consent(rig, member, "news.sms", true);
    if (member == 1) {
        consent(rig, member, "news.mail", true);
        consent(rig, member, "news", true);
    }
}

static void test_a_new_channel_refills_itself_and_its_purpose(void **state)
{
    struct rig *r = begin(state, PROGRAMME);
    struct index_count count;
    add_member(r, 1);
    add_member(r, 2);
    use_schema(r, "consents: {news: [mail, sms]}\n");
    struct index_query q = rig_query(rig_parse(r, "consent(news)"));
    assert_int_equal(index_count_members(r->ix, &q, &count, &r->err), ERR_BUSY);
    assert_int_equal(rig_count(r, "consent(news.sms)"), 2);
    while (index_is_refilling(r->ix))
        assert_true(index_refill(r->ix, 1, emit_member, r));
    rig_publish(r);
    assert_int_equal(rig_count(r, "consent(news)"), 1);
    assert_int_equal(rig_count(r, "consent(news.mail)"), 1);
}

/* An earlier release has the same schema without the reversals. */
static void test_files_of_rules_17_are_those_of_earlier_releases(void **state)
{
    struct rig *r = begin(state, "");
    struct schema earlier = *r->schema;
    char *folder = tempdir_make();
    const char *path = tempdir_path(folder, "index");
    earlier.n_events = 1;
    assert_true(index_switch_rules(r->ix, RULES_IMPORTS));
    rig_add(r, 1);
    checkpoint(r, path, 1);
    r->schema = &earlier;
    assert_int_equal(reload(r, path, RULES_IMPORTS), ERR_OK);
    r->schema = &r->config->schema;
    assert_int_equal(reload(r, path, RULES_IMPORTS), ERR_OK);

    assert_true(index_switch_rules(r->ix, RULES_PROGRAMME));
    assert_false(index_is_refilling(r->ix));
    struct index_op refund = {.kind = INDEX_EVENT,
                              .member = 1,
                              .name = schema_reversal_id(earlier.events[0].id, REVERSAL_REFUND),
                              .event = &(struct index_event){.day = RIG_TODAY, .count = 1}};
    index_apply(r->ix, &refund);
    checkpoint(r, path, 2);
    assert_int_equal(reload(r, path, RULES_PROGRAMME), ERR_OK);
    assert_int_equal(rig_count(r, "count(order.refund, 7d) = 1"), 1);
    tempdir_remove(folder);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_the_file_and_its_changes_have_all_three),
        TEST(test_a_new_member_inherits_nothing_with_its_ordinal),
        TEST(test_a_new_channel_refills_itself_and_its_purpose),
        TEST(test_files_of_rules_17_are_those_of_earlier_releases),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
