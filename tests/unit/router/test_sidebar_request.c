/* How the router sorts the fields of a sidebar. */
#include "proto/grant_rig.h"

#include <prepare/sidebar.h>
#include <proto/sidebar.h>

static const char YAML[] =
    "cluster: test\ndata: ./data\nshards: 1\nreplicas: 1\nsecurity: none\ntimezone: UTC\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "identities: [{name: member, limit: 1}, {name: passport, limit: 1}]\n"
    "traits: [{name: points, type: counter}, {name: illness, type: enum},\n"
    "         {name: statement, type: string}]\n"
    "events:\n"
    "  order: {key: id, fields: {id: text}, lines: {sku: enum}, metrics: [count], keep_days: 9}\n"
    "  clinic: {history_days: 30, metrics: [count], keep_days: 9}\n"
    "  view: {metrics: [count], keep_days: 9}\n";
static const char GUIDE[] = "fields=points,order,member";

static struct arena arena;
static struct catalogue *current;

static int open_all(void **state)
{
    (void)state;
    struct catalogue *empty = catalogue_new(), *with_trait;
    empty->rules = RULES_SERVED;
    if (cluster_config_parse("test.yml", B(YAML), &config, &err) ||
        catalogue_define_trait(empty, B("risk"), B("count(clinic)"), &config->schema, &with_trait,
                               &err) ||
        catalogue_define(with_trait, B("sick"), B("risk > 0"), &config->schema, &current, &err))
        return -1;
    catalogue_drop(empty);
    catalogue_drop(with_trait);
    return 0;
}

static int close_all(void **state)
{
    catalogue_drop(current);
    arena_close(&arena);
    return grant_rig_close(state);
}

static void put_words(struct buf *out, const char *word, ProtobufCBinaryData more)
{
    buf_put(out, word, strlen(word));
    buf_put(out, more.data, more.len);
}

static void put_plan(struct buf *out, const struct sidebar_plan *plan)
{
    const Oneid__V1__SidebarQuery *q =
        generated_unpack(&oneid__v1__sidebar_query__descriptor, plan->query, &arena, &err);
    const Oneid__V1__Sidebar *s =
        generated_unpack(&oneid__v1__sidebar__descriptor, plan->notes, &arena, &err);
    const ProtobufCBinaryData none = {0};
    put_words(out, plan->query.len ? "query" : "plain", none);
    for (size_t i = 0; i < q->n_measures; i++)
        put_words(out, " measure:", q->measures[i]->name);
    for (size_t i = 0; i < q->n_histories; i++)
        put_words(out, " history:", q->histories[i]->event);
    put_words(out, !q->has_segments ? "" : q->hidden_segments.len ? " some" : " segments", none);
    put_words(out, q->has_statement ? " statement" : "", none);
    for (size_t i = 0; i < s->n_unknown_fields; i++) {
        put_words(out, " unknown:", s->unknown_fields[i]->name);
        put_words(out, "~", s->unknown_fields[i]->text);
    }
    for (size_t i = 0; i < s->n_failed_fields; i++)
        put_words(out, " failed:", s->failed_fields[i]->name);
}

/* The plan in words, or the text of the error. */
static const char *plan_in(const struct catalogue *c, const char *terms, const char *fields)
{
    struct request q = {.fields = (struct bytes[]){B(fields)}, .n_fields = 1};
    struct sidebar_rules rules = {
        .catalogue = c, .schema = &config->schema, .grant = grant_of(terms)};
    struct sidebar_plan plan;
    struct buf words = {0};
    if (prepare_sidebar(&q, &rules, &arena, &arena, &plan, &err) != ERR_OK)
        plan.refusal = err;
    if (plan.refusal.code != ERR_OK)
        buf_put(&words, plan.refusal.msg, strlen(plan.refusal.msg));
    else
        put_plan(&words, &plan);
    buf_put_u8(&words, 0);
    const char *text = (const char *)arena_copy(&arena, buf_bytes(&words)).data;
    buf_free(&words);
    return text;
}

#define assert_plan(terms, fields, text) assert_string_equal(plan_in(current, terms, fields), text)

static void test_fields_are_sorted(void **state)
{
    (void)state;
    assert_plan("", "points, member, order, tags, level, statement", "plain");
    assert_plan("", "risk, points > 1, risk, segments, history(order, 5), history, statement()",
                "query measure:risk measure:points > 1 history:order history: segments statement");
    assert_plan("", "case points > 1: a, else b, points",
                "query measure:case points > 1: a, else b");
    assert_plan("", "ponts, rsk, segment, first-name, tag:vip, \xB3\xC7",
                "query unknown:ponts~points unknown:rsk~risk unknown:segment~segments "
                "unknown:first-name~ unknown:tag:vip~ unknown:\xB3\xC7~");
}

static void test_a_malformed_measure_has_its_column(void **state)
{
    (void)state;
    static const char *const CASES[][2] = {
        {"points, count(ordr)", "field 2: column 7: unknown event"},
        {"points +", "field 1: column 9: expected"},
        {"history(ordr)", "column 9: unknown event; did you mean 'order'?"},
        {"history(order, 1001)", "column 16: expected a number of items"},
        {"history(order, 99999999999)", "column 16: expected a number of items"},
        {"history(order, 1, 2)", "column 17: expected ')'"},
        {"history(order", "column 14: expected ')'"},
        {"history(order) > 1", "column 16: expected ',' or the end"},
        {"history(view)", "has no history"},
        {"history(order, 1), history(order, 2)", "field 2: an earlier field"},
        {"segments(a)", "column 10: expected ')'"},
        {"points,,level", "field 2: empty"}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        const char *text = plan_in(current, "", CASES[i][0]);
        if (!strstr(text, CASES[i][1]))
            fail_msg("%s: %s", CASES[i][0], text);
    }
}

/* Swaps the name for one of the same length that nothing has. */
static const char *without(const char *text, const char *name)
{
    char *copy = memcpy(arena_alloc(&arena, strlen(text) + 1), text, strlen(text) + 1);
    for (char *at; (at = strstr(copy, name));)
        memset(at, 'q', strlen(name));
    return copy;
}

static void test_a_hidden_name_is_like_a_missing_one(void **state)
{
    (void)state;
    static const char *const CASES[][2] = {{"illness", "illness"},
                                           {"ilness", "ilness"},
                                           {"illness + 1", "illness"},
                                           {"illness = flu", "illness"},
                                           {"risk", "risk"},
                                           {"rsk", "rsk"},
                                           {"risk = high", "risk"},
                                           {"clinic", "clinic"},
                                           {"count(clinic, 99d)", "clinic"},
                                           {"count(clinik)", "clinik"},
                                           {"history(clinic)", "clinic"},
                                           {"history(clinik)", "clinik"},
                                           {"passport", "passport"},
                                           {"has(passport)", "passport"},
                                           {"segment(sick)", "sick"},
                                           {"case points > 1: illness, else b", "illness"},
                                           {"case points > 1: risk, else b", "risk"}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        const char *field = CASES[i][0], *name = CASES[i][1];
        assert_string_equal(without(plan_in(current, GUIDE, field), name),
                            plan_in(current, GUIDE, without(field, name)));
    }
    assert_plan(GUIDE, "count(order.line), segments, statement",
                "query measure:count(order.line) some statement");
}

static void test_without_a_catalogue_only_the_profile_is_read(void **state)
{
    (void)state;
    assert_string_equal(plan_in(NULL, "", "points"), "plain");
    assert_non_null(strstr(plan_in(NULL, "", "ponts"), "schema yet"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fields_are_sorted),
        cmocka_unit_test(test_a_malformed_measure_has_its_column),
        cmocka_unit_test(test_a_hidden_name_is_like_a_missing_one),
        cmocka_unit_test(test_without_a_catalogue_only_the_profile_is_read),
    };
    return cmocka_run_group_tests(tests, open_all, close_all);
}
