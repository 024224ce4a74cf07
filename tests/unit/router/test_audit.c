/* The exact bytes of the audit log's lines, which programs of operators read. */
#include "audit.h"
#include "proto/grant_rig.h"

#define HEAD "{\"time\":\"2026-12-15T12:00:01.007Z\",\"fingerprint\":\"00ff\",\"name\":\"shop\","

static const struct router_client WHO = {.key = 3, .roles = ROLE_ALL};
static char line[2000]; /* the last one */

static void name_key(void *ctx, const struct router_client *c, struct router_key_name *out)
{
    (void)ctx, (void)c;
    *out = (struct router_key_name){.name = "shop", .fingerprint = "00ff"};
}

static int audit(void *ctx, struct bytes text, enum audit_sync sync)
{
    (void)ctx, (void)sync;
    (void)snprintf(line, sizeof line, "%.*s", (int)text.len, (const char *)text.data);
    return 0;
}

static const struct router_ports PORTS = {.name_key = name_key, .audit = audit};
static const struct turn TURN = {.o = {.ports = &PORTS}, .wall_ms = INT64_C(1797336001007)};

static void test_lines_of_changes(void **state)
{
    (void)state;
    assert_true(audit_begin(&TURN, &WHO, REQUEST_LINK, "link-01 forced"));
    assert_string_equal(line, HEAD "\"action\":\"link\",\"message\":\"link-01 forced\","
                                   "\"outcome\":\"BEGUN\"}\n");
    assert_true(audit_note(&TURN, &WHO, REQUEST_UNLINK, "00000000000000aa", ERR_OK, 0xbb));
    assert_string_equal(line, HEAD "\"action\":\"unlink\",\"person\":\"00000000000000aa\","
                                   "\"result\":\"00000000000000bb\",\"outcome\":\"OK\"}\n");
    assert_true(audit_begin(&TURN, &WHO, REQUEST_ERASE, "00000000000000aa\nlegal\nCS-1"));
    assert_string_equal(line,
                        HEAD "\"action\":\"erase\",\"person\":\"00000000000000aa\","
                             "\"reason\":\"legal\",\"ticket\":\"CS-1\",\"outcome\":\"BEGUN\"}\n");
    assert_true(audit_note(&TURN, &WHO, REQUEST_NODE_TASK, "", ERR_DENIED, 0));
    assert_string_equal(line, HEAD "\"action\":\"node_task\",\"outcome\":\"DENIED\"}\n");
}

static void test_escapes_in_a_name(void **state)
{
    (void)state;
    assert_true(audit_note(&TURN, &WHO, REQUEST_UNWATCH, "会员\"\\/\x01\t\n\r\x7f", ERR_DENIED, 0));
    assert_string_equal(line, HEAD "\"action\":\"unwatch\","
                                   "\"segment\":\"会员\\\"\\\\/\\u0001\\u0009\\u000a\\u000d\x7f\","
                                   "\"outcome\":\"DENIED\"}\n");
}

static void test_line_of_a_page(void **state)
{
    struct bytes fields[] = {B("id:phone"), B("city")};
    struct response page = {.fields = fields, .n_fields = 2, .n_rows = 500};
    (void)state;
    assert_true(audit_page(&TURN, &WHO, &page));
    assert_string_equal(line, HEAD "\"action\":\"export\",\"fields\":[\"id:phone\",\"city\"],"
                                   "\"rows\":500,\"outcome\":\"OK\"}\n");
}

static void test_lines_of_summaries(void **state)
{
    struct tally tally = {.since_ms = INT64_C(1797335999999), .denied = UINT64_MAX};
    const struct grant *grant = grant_of("fields=id:phone,trait:city,tag:vip,level");
    (void)state;
    assert_true(audit_summary(&TURN, &WHO, &tally, grant, &config->schema));
    assert_string_equal(line, HEAD "\"action\":\"reads\",\"since\":\"2026-12-15T11:59:59.999Z\","
                                   "\"people\":0,\"not_found\":0,\"denied\":18446744073709551615,"
                                   "\"requests\":{},\"fields\":[],\"outcome\":\"SUMMARY\"}\n");

    tally = (struct tally){.since_ms = 1,
                           .people = 7,
                           .not_found = 2,
                           .requests = {[REQUEST_RESOLVE] = 4, [REQUEST_PROFILE] = 5}};
    assert_true(audit_summary(&TURN, &WHO, &tally, grant, &config->schema));
    assert_string_equal(line, HEAD "\"action\":\"reads\",\"since\":\"1970-01-01T00:00:00.001Z\","
                                   "\"people\":7,\"not_found\":2,\"denied\":0,"
                                   "\"requests\":{\"resolve\":4,\"profile\":5},"
                                   "\"fields\":[\"id:phone\",\"trait:city\",\"tag:vip\",\"level\"],"
                                   "\"outcome\":\"SUMMARY\"}\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lines_of_changes),
        cmocka_unit_test(test_escapes_in_a_name),
        cmocka_unit_test(test_line_of_a_page),
        cmocka_unit_test(test_lines_of_summaries),
    };
    return cmocka_run_group_tests(tests, grant_rig_open, grant_rig_close);
}
