/* The one version of the look-up tables that a query names. */
#include <cluster/rules.h>
#include <count/gather.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { SHARDS = 3, DEADLINE_MS = 10000 };
#define SILENT UINT64_MAX

static const char FILE_TEXT[] = "cluster: test\ndata: ./data\nshards: 3\nsecurity: none\n"
                                "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
                                "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
                                "timezone: UTC\nidentities: [{name: member, limit: 1}]\n"
                                "traits: [{name: store, type: enum}]\n"
                                "tables: {shops: {for: [store], columns: {region: enum}}}\n";
static struct cluster_config *config;

struct outcome {
    enum error_code code;
    unsigned pings, queries;
    uint64_t named; /* by all queries */
    char cursor[128];
};

static int setup(void **state)
{
    (void)state;
    return cluster_config_parse("test.yml", bytes_of_str(FILE_TEXT), &config, NULL) != ERR_OK;
}

static int teardown(void **state)
{
    (void)state;
    cluster_config_close(config);
    return 0;
}

static void serve(struct gather *g, struct gather_effect e, uint64_t version, msec_t now,
                  struct gather_effects *fx, struct outcome *out)
{
    struct count_row row = {.members = 1};
    one_id member = 1;
    struct reply r = {.status = REPLY_OK, .counts = &row, .n_counts = 1, .tables = version};
    const struct command *c = e.command;
    out->pings += c->type == COMMAND_PING;
    if (c->expr.len > 0) {
        assert_true(out->queries++ == 0 || out->named == c->tables);
        out->named = c->tables;
    }
    if (c->type == COMMAND_LIST)
        r = (struct reply){.status = REPLY_OK, .members = &member, .n_members = 1};
    if (version != SILENT || c->type != COMMAND_PING)
        gather_reply(g, e.shard, e.call, &r, now, fx);
}

/* `versions`: those that the shards have logged. */
static struct outcome ask(enum request_type type, const char *expr, const char *cursor,
                          const uint64_t *versions)
{
    static const node_id NODES[SHARDS];
    struct outcome out = {0};
    struct gather_effects fx = {0};
    struct request q = {
        .type = type, .expr = bytes_of_str(expr), .cursor = bytes_of_str(cursor), .limit = 1};
    struct catalogue *catalogue = catalogue_new();
    catalogue->rules = RULES_TABLES;
    struct gather_start start = {.request = &q,
                                 .schema = &config->schema,
                                 .catalogue = catalogue,
                                 .node_of_shard = NODES,
                                 .n_shards = SHARDS,
                                 .listing = 77,
                                 .deadline_ms = DEADLINE_MS};
    struct gather *g = gather_new(&start, 0, &fx);
    msec_t now = 0;
    for (size_t i = 0; fx.items[fx.n - 1].kind != GATHER_ANSWER; i++) {
        while (i == fx.n)
            gather_tick(g, now = gather_wake_ms(g), &fx);
        if (fx.items[i].kind == GATHER_SEND)
            serve(g, fx.items[i], versions[fx.items[i].shard], now, &fx, &out);
    }
    const struct response *a = fx.items[fx.n - 1].answer;
    out.code = a->code;
    assert_false(a->partial);
    if (a->cursor.len > 0)
        (void)snprintf(out.cursor, sizeof out.cursor, "%.*s", (int)a->cursor.len,
                       (const char *)a->cursor.data);
    gather_free(g);
    gather_effects_free(&fx);
    catalogue_drop(catalogue);
    return out;
}

static void test_a_join_names_the_oldest_of_the_shards_versions(void **state)
{
    (void)state;
    struct outcome o = ask(REQUEST_COUNT, "store.region = east", "", (uint64_t[]){9, 4, 7});
    assert_int_equal(o.code, ERR_OK);
    assert_int_equal(o.queries, SHARDS);
    assert_int_equal(o.named, 4 + 1);
    assert_int_equal(ask(REQUEST_COUNT, "store.region = east", "", (uint64_t[]){9, 0, 7}).named, 1);
    assert_int_equal(
        ask(REQUEST_COUNT, "store.region = east", "", (uint64_t[]){9, SILENT, 7}).named, 7 + 1);
    o = ask(REQUEST_COUNT, "store.region = east", "", (uint64_t[]){SILENT, SILENT, SILENT});
    assert_int_equal(o.code, ERR_TIMEOUT);
    assert_int_equal(o.queries, 0);
}

static void test_other_queries_take_one_round(void **state)
{
    (void)state;
    struct outcome o = ask(REQUEST_COUNT, "store = s1", "", (uint64_t[]){9, 4, 7});
    assert_int_equal(o.queries, SHARDS);
    assert_int_equal(o.pings + o.named, 0);
}

static void test_later_pages_name_the_version_of_the_first(void **state)
{
    const uint64_t later[SHARDS] = {20, 20, 20};
    (void)state;
    struct outcome first = ask(REQUEST_LIST, "store.region = east", "", (uint64_t[]){9, 4, 7});
    struct outcome second = ask(REQUEST_LIST, "store.region = east", first.cursor, later);
    assert_int_equal(second.code, ERR_OK);
    assert_int_equal(second.pings, 0);
    assert_int_equal(first.named, 4 + 1);
    assert_int_equal(second.named, 4 + 1);
    first.cursor[strlen(first.cursor) - 1]++;
    assert_int_equal(ask(REQUEST_LIST, "store.region = east", first.cursor, later).code,
                     ERR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_join_names_the_oldest_of_the_shards_versions),
        cmocka_unit_test(test_other_queries_take_one_round),
        cmocka_unit_test(test_later_pages_name_the_version_of_the_first),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
