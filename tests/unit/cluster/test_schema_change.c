/* The text of a schema, and what a change of it means. */
#include "config_rig.h"

#include <cluster/schema_change.h>
#include <cluster/schema_version.h>

#include <stdio.h>

static struct schema_version *version_of(const char *section, uint32_t number)
{
    struct cluster_config *c = parse_sound(file_with(section));
    struct schema_version *v = NULL;
    struct error err = {0};
    if (schema_version_open(number, c->schema_text, &v, &err) != ERR_OK)
        fail_msg("%s\n%.*s", err.msg, (int)c->schema_text.len, (const char *)c->schema_text.data);
    assert_true(bytes_equal(c->schema_text, schema_version_text(v)));
    cluster_config_close(c);
    return v;
}

static void test_schema_text_has_one_form(void **state)
{
    (void)state;
    static const char WANTED[] = "timezone: \"Asia/Shanghai\"\n"
                                 "identities:\n"
                                 "  - {name: phone, limit: 3, normalize: phone}\n"
                                 "  - {name: device, bridges: true, limit: 9}\n"
                                 "traits:\n"
                                 "  - {name: city, type: enum}\n"
                                 "  - {name: growth, type: counter}\n"
                                 "tags:\n"
                                 "  max_per_profile: 100\n"
                                 "events:\n"
                                 "  order: {fields: {amount: number, kind: enum}, keep_days: 9, "
                                 "metrics: [count]}\n"
                                 "levels:\n"
                                 "  by: growth\n"
                                 "  steps: {gold: 50, silver: 10}\n"
                                 "limits:\n"
                                 "  dedup_hours: 24\n"
                                 "  dedup_min: 4096\n"
                                 "  dedup_max: 1000000\n"
                                 "  redirect_days: 400\n"
                                 "  watch_idle_days: 7\n";
    struct cluster_config *c = parse_sound(file_with(""));
    char text[2048];
    (void)snprintf(text, sizeof text, "%.*s", (int)c->schema_text.len,
                   (const char *)c->schema_text.data);
    assert_string_equal(text, WANTED);
    cluster_config_close(c);
}

/* Anchors, comments, quotes, other alphabets, and what YAML would take for something else. */
static void test_schema_text_keeps_values(void **state)
{
    (void)state;
    struct schema_version *v = version_of(
        "identities: # strongest first\n"
        "  - {name: phone, limit: 3, block: &b [\"0001*\", 'a \"b\" \\c*', \"true*\", 1e5*]}\n"
        "  - {name: device, limit: 9, bridges: false, block: [\"x\\u2028\\x01y*\", 张三*, a-b*]}\n"
        "  - {name: other, limit: 9, block: *b}\n",
        7);
    const struct schema *s = schema_version_schema(v);
    static const char *const BLOCKED[] = {"0001*", "a \"b\" \\c*", "true*", "1e5*"};
    assert_int_equal(v->number, 7);
    for (size_t i = 0; i < 4; i++) {
        assert_true(bytes_equal(s->namespaces[0].block[i], bytes_of_str(BLOCKED[i])));
        assert_true(bytes_equal(s->namespaces[2].block[i], bytes_of_str(BLOCKED[i])));
    }
    assert_true(bytes_equal(s->namespaces[1].block[0], bytes_of_str("x\u2028\x01y*")));
    assert_true(bytes_equal(s->namespaces[1].block[1], bytes_of_str("张三*")));
    assert_false(s->namespaces[1].bridges);
    assert_int_equal(v->config->dedup_hours, 24);
    schema_version_drop(schema_version_keep(v));
    schema_version_drop(v);
}

struct heard {
    enum schema_effect effect;
    size_t n;
    char text[512], held_by[128];
};

static void hear(void *ctx, const struct schema_change *c)
{
    struct heard *h = ctx;
    h->n++;
    h->effect = c->effect;
    (void)snprintf(h->text, sizeof h->text, "%s", c->text);
    (void)snprintf(h->held_by, sizeof h->held_by, "%s", c->held_by ? c->held_by : "");
}

static void test_schema_changes_are_said(void **state)
{
    (void)state;
    static const struct {
        const char *section;
        enum schema_effect effect;
        const char *says, *held_by;
        bool index;
    } CASES[] = {
        {"identities: [{name: phone, limit: 5, normalize: phone}, {name: device, limit: 9}]\n",
         SCHEMA_CHANGES, "identity phone: a person may hold 5, not 3.", "", false},
        {"identities: [{name: phone, limit: 1, normalize: phone}, {name: device, limit: 9}]\n",
         SCHEMA_CHANGES, "People who hold more keep them", "", false},
        {"identities: [{name: phone, limit: 3}, {name: device, limit: 9}]\n", SCHEMA_REFUSED,
         "'normalize' cannot change", "", false},
        {"identities: [{name: phone, limit: 3, normalize: phone}]\n", SCHEMA_REMOVES,
         "identity device goes.", "has(device)", false},
        {"identities: [{name: device, limit: 9}, {name: phone, limit: 3, normalize: phone}]\n",
         SCHEMA_CHANGES, "strongest", "", false},
        {"traits: [{name: city, type: date}, {name: growth, type: counter}]\n", SCHEMA_REFUSED,
         "'type' cannot change", "", true},
        {"traits: [{name: city, type: enum, merge: first}, {name: growth, type: counter}]\n",
         SCHEMA_CONVERTS, "'merge' changes", "", true},
        {"traits: [{name: growth, type: counter}]\n", SCHEMA_REMOVES, "trait city goes.",
         "exists(city)", false},
        {"events: {order: {fields: {amount: enum, kind: enum}, metrics: [count], keep_days: 9}}\n",
         SCHEMA_CHANGES, "fields or metrics change", "", true},
        {"events: {order: {fields: {amount: number, kind: enum}, metrics: [count], keep_days: "
         "19}}\n",
         SCHEMA_CHANGES, "kept for 19 days", "", true},
        {"events: {order: {fields: {amount: number, kind: enum}, metrics: [count], "
         "keep_days: 9, history_days: 5}}\n",
         SCHEMA_CHANGES, "in hours will see only events that arrive from now on.", "", true},
        {"timezone: UTC\n", SCHEMA_REFUSED, "timezone cannot change", "", false},
        {"events: {}\n", SCHEMA_REMOVES, "event order goes.", "last(order) >= 1900-01-01", false},
        {"levels: {by: growth, steps: {gold: 50}}\n", SCHEMA_CHANGES, "levels", "", false},
        {"limits: {dedup_hours: 25}\n", SCHEMA_CHANGES, "limits.dedup_hours: 25, not 24.", "",
         false},
    };
    struct schema_version *was = version_of("", 1);
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct schema_version *now = version_of(CASES[i].section, 2);
        struct heard h = {0};
        struct error err = {0};
        schema_compare(was->config, now->config, hear, &h);
        if (h.n == 0 || h.effect != CASES[i].effect || !strstr(h.text, CASES[i].says) ||
            strcmp(h.held_by, CASES[i].held_by) != 0)
            fail_msg("%s says %d \"%s\" \"%s\"", CASES[i].section, h.effect, h.text, h.held_by);
        bool refused = schema_check_change(was->config, now->config, true, &err) == ERR_CONFLICT;
        assert_int_equal(refused, CASES[i].effect == SCHEMA_REFUSED || i == 8);
        assert_int_equal(schema_check_change(was->config, now->config, false, &err) != ERR_OK,
                         refused || CASES[i].effect == SCHEMA_CONVERTS);
        assert_int_equal(
            schema_changes_index(schema_version_schema(was), schema_version_schema(now), true),
            CASES[i].index);
        schema_version_drop(now);
    }
    struct heard h = {0};
    schema_compare(was->config, was->config, hear, &h);
    assert_int_equal(h.n, 0);
    schema_version_drop(was);
}

static void test_a_wrong_type_is_declared_again_only_where_no_old_value_returns(void **state)
{
    static const struct {
        const char *was, *now;
        bool is_advised;
    } CASES[] = {{"string", "number", true},
                 {"set", "enum", true},
                 {"string, merge: first", "date, merge: min", true},
                 {"string, merge: first", "number, merge: first", false},
                 {"number", "date", false},
                 {"date", "number", false},
                 {"counter", "number", false},
                 {"number, merge: sum", "number", false}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct schema_version *v[2];
        struct heard h = {0};
        for (uint32_t k = 0; k < 2; k++) {
            char text[128];
            (void)snprintf(text, sizeof text,
                           "traits: [{name: growth, type: counter}, {name: size, type: %s}]\n",
                           k ? CASES[i].now : CASES[i].was);
            v[k] = version_of(text, k + 1);
        }
        schema_compare(v[0]->config, v[1]->config, hear, &h);
        assert_int_equal(h.effect, SCHEMA_REFUSED);
        assert_int_equal(strstr(h.text, "declare it again") != NULL, CASES[i].is_advised);
        schema_version_drop(v[0]);
        schema_version_drop(v[1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_schema_text_has_one_form),
        cmocka_unit_test(test_schema_text_keeps_values),
        cmocka_unit_test(test_schema_changes_are_said),
        cmocka_unit_test(test_a_wrong_type_is_declared_again_only_where_no_old_value_returns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
