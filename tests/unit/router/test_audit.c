/* The exact bytes of the audit log's lines, which programs of operators read. */
#include "audit.h"
#include "audit_access.h"
#include "audit_jobs.h"
#include "proto/grant_rig.h"

#include <proto/audit_job.h>
#include <segment/redacted.h>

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

static const struct response DENIAL = {.code = ERR_DENIED};

static void test_lines_of_changes(void **state)
{
    (void)state;
    assert_true(audit_begin(&TURN, &WHO, REQUEST_LINK, "link-01 forced"));
    assert_string_equal(line, HEAD "\"action\":\"link\",\"message\":\"link-01 forced\","
                                   "\"outcome\":\"BEGUN\"}\n");
    assert_true(audit_note(&TURN, &WHO, REQUEST_UNLINK, "00000000000000aa",
                           &(struct response){.profile = 0xbb}));
    assert_string_equal(line, HEAD "\"action\":\"unlink\",\"person\":\"00000000000000aa\","
                                   "\"result\":\"00000000000000bb\",\"outcome\":\"OK\"}\n");
    assert_true(audit_begin(&TURN, &WHO, REQUEST_ERASE, "00000000000000aa\nlegal\nCS-1"));
    assert_string_equal(line,
                        HEAD "\"action\":\"erase\",\"person\":\"00000000000000aa\","
                             "\"reason\":\"legal\",\"ticket\":\"CS-1\",\"outcome\":\"BEGUN\"}\n");
    assert_true(audit_note(&TURN, &WHO, REQUEST_NODE_TASK, "", &DENIAL));
    assert_string_equal(line, HEAD "\"action\":\"node_task\",\"outcome\":\"DENIED\"}\n");
}

static enum error_code note_access(Oneid__V1__AuditAccess note, const char *name)
{
    struct buf packed = {0};
    note.name = binary_of_bytes(bytes_of_str(name));
    generated_pack(&note.base, &packed);
    enum error_code rc = audit_access_note(&TURN, WHO, buf_bytes(&packed), &err);
    buf_free(&packed);
    return rc;
}

static void test_a_late_sign_in_and_wrong_notes(void **state)
{
    Oneid__V1__AuditAccess note = {GENERATED(audit_access), .kind = ACCESS_KIND(PASSWORD),
                                   .at_ms = 1000};
    (void)state;
    assert_int_equal(note_access(note, "li"), ERR_OK);
    assert_string_equal(line,
                        HEAD "\"source\":\"account:li\",\"action\":\"sign_in\",\"by\":\"password\","
                             "\"at\":\"1970-01-01T00:00:01.000Z\",\"outcome\":\"OK\"}\n");
    assert_int_equal(note_access(note, "no name"), ERR_INVALID);
    note.kind = ACCESS_KIND(UNSPECIFIED);
    assert_int_equal(note_access(note, "li"), ERR_INVALID);
}

static void test_escapes_in_a_name(void **state)
{
    (void)state;
    assert_true(audit_note(&TURN, &WHO, REQUEST_UNWATCH, "会员\"\\/\x01\t\n\r\x7f", &DENIAL));
    assert_string_equal(line, HEAD "\"action\":\"unwatch\","
                                   "\"segment\":\"会员\\\"\\\\/\\u0001\\u0009\\u000a\\u000d\x7f\","
                                   "\"outcome\":\"DENIED\"}\n");
}

static void test_line_of_a_page(void **state)
{
    struct bytes fields[] = {B("tags"), B("city")};
    struct response page = {.fields = fields, .n_fields = 2, .n_rows = 500};
    struct turn turn = {.o = {.config = config, .ports = &PORTS}, .wall_ms = TURN.wall_ms};
    (void)state;
    assert_int_equal(
        audit_job_note(&(struct schemas){.turn = &turn}, &WHO, REQUEST_EXPORT, NULL, &page, &err),
        ERR_OK);
    assert_string_equal(line, HEAD "\"action\":\"export\",\"fields\":[\"tags\",\"city\"],"
                                   "\"rows\":500,\"outcome\":\"OK\"}\n");
}

static void test_a_condition_loses_its_personal_data(void **state)
{
    static const char *const CASES[][2] = {
        {"city in (上海, \"New York\") and birth > 1990-05-01",
         "city in (上海, \"New York\") and birth > ?"},
        {"nickname = 张伟 or nickname=\"Li \\\"Na\\\"\" OR nickname in (ann, 139)",
         "nickname = ? or nickname=? OR nickname in (?, ?)"},
        {"tag(ann) and not channel(bob, 7d) and has(phone)",
         "tag(?) and not channel(?, 7d) and has(phone)"},
        {"sum(order.amount where category = 奶粉, 30d) > 139.5",
         "sum(order.amount where category = 奶粉, 30d) > ?"},
        {"segment(会员) and age(birth) = 31 and bucket(\"ann\") < 5",
         "segment(会员) and age(birth) = ? and bucket(?) < ?"},
        {"case nickname = ann: bob, else \"张伟\"", "case nickname = ?: ?, else ?"},
        {"true or nickname = ann", "true or nickname = ?"},
        {"nmae = ann and city = bob", "? = ? and city = ?"},
        {"nickname = \"ann", "nickname = ..."}};
    const struct expr_scope scope = {.schema = &config->schema};
    struct buf text = {0}, shown = {0};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        redacted_put(B(CASES[i][0]), &scope, &shown);
        buf_put_u8(&shown, 0);
        assert_string_equal((const char *)shown.data, CASES[i][1]);
        buf_reset(&shown);
    }
    for (int i = 0; i < 2000; i++)
        buf_put(&text, "tag(a) or ", 10);
    buf_put(&text, "true", 4);
    redacted_put(buf_bytes(&text), &scope, &shown);
    assert_in_range(shown.len, REDACTED_TEXT_MAX, REDACTED_TEXT_MAX + 4);
    buf_free(&text);
    buf_free(&shown);
}

static void test_malformed_jobs_are_refused(void **state)
{
    const struct request wrong[] = {{.type = REQUEST_JOB_END},
                                    {.type = REQUEST_EXPORT, .change = B("\xff")},
                                    {.type = REQUEST_EXPORT, .change = B("\tan-updat\x10\1")},
                                    {.type = REQUEST_LIST, .change = B("\tan-expor")}};
    struct audit_job *job;
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(audit_job_open(&wrong[i], &job, &err), ERR_INVALID);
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
        cmocka_unit_test(test_a_late_sign_in_and_wrong_notes),
        cmocka_unit_test(test_escapes_in_a_name),
        cmocka_unit_test(test_line_of_a_page),
        cmocka_unit_test(test_a_condition_loses_its_personal_data),
        cmocka_unit_test(test_malformed_jobs_are_refused),
        cmocka_unit_test(test_lines_of_summaries),
    };
    return cmocka_run_group_tests(tests, grant_rig_open, grant_rig_close);
}
