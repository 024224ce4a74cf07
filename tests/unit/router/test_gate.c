/* The gate with its callers, audit lines and redaction. */
#include "gate.h"
#include "proto/grant_rig.h"

static const struct router_client WHO = {.key = 3, .roles = ROLE_ALL};

static struct {
    struct turn turn;
    struct schemas schemas;
    struct gate gate;
    struct key_terms terms;
    struct caller *caller; /* of the last request */
    const char *name;      /* of the key */
    char line[2000];       /* the last one */
    enum audit_sync sync;
    size_t n_lines, charged;
    int sys; /* of the audit log */
} rig;

static struct key_terms key_terms(void *ctx, const struct router_client *c)
{
    (void)ctx, (void)c;
    (void)grant_keep(rig.terms.grant);
    return rig.terms;
}

static void note_denied(void *ctx, const struct router_client *c, unsigned role)
{
    (void)ctx, (void)c, (void)role;
}

static void name_key(void *ctx, const struct router_client *c, struct router_key_name *out)
{
    (void)ctx, (void)c;
    (void)snprintf(out->name, sizeof out->name, "%s", rig.name ? rig.name : "shop");
}

static int audit(void *ctx, struct bytes line, enum audit_sync sync)
{
    (void)ctx;
    (void)snprintf(rig.line, sizeof rig.line, "%.*s", (int)line.len, (const char *)line.data);
    rig.sync = sync;
    rig.n_lines++;
    return rig.sys;
}

static void pass(msec_t ms)
{
    turn_begin(&rig.turn, (struct router_time){(rig.turn.now + ms) * 1000, rig.turn.now + ms});
    callers_tick(&rig.gate.callers);
}

static int setup(void **state)
{
    static const struct router_ports PORTS = {
        .key_terms = key_terms, .note_denied = note_denied, .name_key = name_key, .audit = audit};
    (void)state;
    memset(&rig, 0, sizeof rig);
    rig.turn.o = (struct router_options){.config = config, .ports = &PORTS};
    rig.schemas.turn = &rig.turn;
    gate_start(&rig.gate, &rig.turn, &rig.schemas);
    pass(1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    gate_stop(&rig.gate);
    return 0;
}

static enum error_code check(struct request *q)
{
    char *subject;
    enum error_code rc = gate_check(&rig.gate, &WHO, q, &rig.caller, &subject, &err);
    assert_null(subject);
    return rc;
}

static struct response answer(enum request_type type, struct response resp)
{
    struct caller *c = callers_find(&rig.gate.callers, &WHO);
    c->n_open++;
    rig.charged += gate_answer(&rig.gate, c, type, request_is_audited(type) ? "" : NULL, NULL,
                               rig.turn.now_us, &resp);
    return resp;
}

static void test_only_restricted_keys_have_profiles_opened(void **state)
{
    struct response damaged = {.view = B("\xff\xff")};
    (void)state;
    assert_ptr_equal(answer(REQUEST_PROFILE, damaged).view.data, damaged.view.data);
    rig.terms.grant = grant_of("mask=phone");
    pass(1);
    assert_int_equal(answer(REQUEST_PROFILE, damaged).code, ERR_MALFORMED);
    assert_int_equal(answer(REQUEST_PROFILE, damaged).view.len, 0);
}

static void test_the_answer_to_an_event_loses_hidden_data(void **state)
{
    struct named_refusal refused[] = {{.ns = B("phone")}, {.ns = B("member")}};
    (void)state;
    rig.terms.grant = grant_of("mask=phone,points");
    struct response r =
        answer(REQUEST_INGEST,
               (struct response){
                   .counter = B("points"), .balance = 7, .refused = refused, .n_refused = 2});
    assert_int_equal(r.balance, 0);
    assert_int_equal(r.n_refused, 1);
    assert_true(bytes_equal(r.refused[0].ns, B("member")));
}

static void test_a_read_under_way_does_not_outlive_its_grant(void **state)
{
    struct response r = {.n_events = 1};
    usec_t checked_us = rig.turn.now_us;
    (void)state;
    assert_int_equal(check(&(struct request){.type = REQUEST_WATCH, .name = B("ill")}), ERR_OK);
    rig.terms.grant = grant_of("mask=tags");
    pass(1);
    gate_answer(&rig.gate, rig.caller, REQUEST_WATCH, NULL, NULL, checked_us, &r);
    assert_int_equal(r.code, ERR_BUSY);
    assert_int_equal(r.n_events, 0);
}

static void test_a_page_costs_its_people(void **state)
{
    struct request q = {.type = REQUEST_LIST, .limit = 10000};
    (void)state;
    rig.terms.requests_per_second = 200;
    assert_int_equal(check(&q), ERR_OK);
    assert_int_equal(q.limit, 200);
    (void)answer(REQUEST_LIST, (struct response){.n_members = 50});
    assert_int_equal(rig.charged, 50);
}

static void test_small_groups_of_a_breakdown_count_as_people(void **state)
{
    struct count_row groups[] = {{.members = 9000}, {.members = 5}, {.members = 4}, {.members = 1}};
    (void)state;
    (void)answer(REQUEST_BREAKDOWN, (struct response){.groups = groups, .n_groups = 4});
    (void)answer(REQUEST_REFRESH, (struct response){.groups = groups, .n_groups = 4});
    assert_int_equal(rig.charged, 2);
    pass(CALLERS_PERIOD_MS);
    assert_non_null(strstr(rig.line, "\"people\":2,"));
    assert_non_null(strstr(rig.line, "trait:city"));
}

static void test_a_harvest_is_noted_at_each_doubling(void **state)
{
    (void)state;
    for (int i = 0; i < 8005; i++)
        (void)answer(REQUEST_RESOLVE, (struct response){.code = i % 2 ? ERR_OK : ERR_NOT_FOUND});
    assert_int_equal(rig.n_lines, 4);
    assert_non_null(strstr(rig.line, "\"people\":2000,\"not_found\":2000"));
    assert_int_equal(rig.sync, AUDIT_SOON);
    pass(CALLERS_PERIOD_MS);
    assert_non_null(strstr(rig.line, "\"people\":2,\"not_found\":3"));
    pass(CALLERS_PERIOD_MS);
    assert_int_equal(rig.n_lines, 5);
}

static void test_denials_are_aggregated(void **state)
{
    (void)state;
    rig.terms.grant = grant_of("mask=phone");
    for (int i = 0; i < 5000; i++)
        assert_int_equal(check(&(struct request){.type = REQUEST_ERASE}), ERR_DENIED);
    assert_int_equal(rig.n_lines, 1);
    assert_int_equal(rig.sync, AUDIT_SOON);
    pass(CALLERS_PERIOD_MS);
    assert_non_null(strstr(rig.line, "\"denied\":5000"));
}

static void test_a_failed_summary_is_written_later(void **state)
{
    (void)state;
    (void)answer(REQUEST_LIST, (struct response){.n_members = 50});
    rig.sys = 28;
    pass(CALLERS_PERIOD_MS);
    rig.sys = 0;
    pass(CALLERS_PERIOD_MS);
    assert_int_equal(rig.n_lines, 2);
    assert_non_null(strstr(rig.line, "\"people\":50"));
}

static void test_a_page_leaves_only_after_its_line(void **state)
{
    struct response page = {.rows = B("rows"), .n_rows = 4};
    (void)state;
    assert_int_equal(answer(REQUEST_EXPORT, page).rows.len, 4);
    assert_int_equal(rig.sync, AUDIT_BEFORE_SENDING);
    rig.sys = 28;
    page = answer(REQUEST_EXPORT, page);
    assert_int_equal(page.code, ERR_IO);
    assert_int_equal(page.rows.len, 0);
}

static void test_only_the_log_learns_whom_an_enrolment_has_met(void **state)
{
    struct response known = {.profile = 0xaa, .duplicate = true};
    (void)state;
    known = answer(REQUEST_ENROL, known);
    assert_non_null(strstr(rig.line, "\"result\":\"00000000000000aa\",\"is_new\":false"));
    assert_true(known.code == ERR_OK && known.profile == 0 && !known.duplicate);
}

static void test_a_reader_cannot_begin_a_job(void **state)
{
    const struct router_client reader = {.key = 3, .roles = ROLE_READER};
    struct request q = {.type = REQUEST_LIST, .change = B("job")};
    char *subject;
    (void)state;
    assert_int_equal(gate_check(&rig.gate, &reader, &q, &rig.caller, &subject, &err), ERR_DENIED);
}

static bool sees(const char *trait)
{
    return grant_may_see(gate_grant(&rig.gate, rig.caller), DATUM_TRAIT, B(trait));
}

static void test_a_source_only_narrows_its_key(void **state)
{
    struct request q = {
        .type = REQUEST_LIST, .source = B("app"), .permissions = B("fields=city,points\n")};
    (void)state;
    assert_int_equal(check(&q), ERR_DENIED);
    rig.name = "gateway-1";
    rig.terms.grant = grant_of("mask=points");
    pass(1);
    assert_int_equal(check(&q), ERR_OK);
    assert_true(sees("city") && !sees("points") && !sees("birth"));
    (void)gate_answer(&rig.gate, rig.caller, q.type, NULL, NULL, rig.turn.now_us,
                      &(struct response){.n_members = 3});
    rig.terms.grant = NULL;
    pass(1);
    assert_true(sees("points") && !sees("birth"));
    assert_non_null(strstr(rig.line, "\"source\":\"app\",\"action\":\"reads\""));
    assert_non_null(strstr(rig.line, "\"fields\":[\"trait:city\"]"));
    q.permissions = B("fields=citty\n");
    assert_int_equal(check(&q), ERR_DENIED);
    q.permissions = B("colour=red\n");
    assert_int_equal(check(&q), ERR_DENIED);
}

static void test_a_scope_waits_for_the_schema(void **state)
{
    struct request q = {
        .type = REQUEST_LIST, .source = B("g1"), .permissions = B("scope=city = a\n")};
    struct catalogue catalogue = {.rules = RULES_SERVED};
    (void)state;
    rig.name = "gateway-1";
    assert_int_equal(check(&q), ERR_BUSY);
    assert_int_equal(schema_version_open(1, config->schema_text, &catalogue.schema, &err), ERR_OK);
    rig.schemas.catalogue = &catalogue;
    assert_int_equal(check(&q), ERR_OK);
    rig.schemas.catalogue = NULL;
    schema_version_drop(catalogue.schema);
}

static void test_idle_sources_make_room(void **state)
{
    char name[16];
    (void)state;
    rig.name = "gateway-1";
    for (int i = 0; i <= CALLERS_SOURCES_MAX; i++) {
        (void)snprintf(name, sizeof name, "s%d", i);
        assert_int_equal(check(&(struct request){.type = REQUEST_LIST, .source = B(name)}),
                         i < CALLERS_SOURCES_MAX ? ERR_OK : ERR_NOMEM);
    }
    (void)gate_answer(&rig.gate, rig.caller, REQUEST_LIST, NULL, NULL, rig.turn.now_us,
                      &(struct response){.n_members = 7});
    assert_int_equal(check(&(struct request){.type = REQUEST_LIST, .source = B(name)}), ERR_OK);
    assert_non_null(strstr(rig.line, "\"people\":7,"));
}

static void test_only_gateways_feeds_and_admins_move_webhooks(void **state)
{
    static const struct {
        const char *key, *bookmark;
        unsigned roles;
        enum error_code expected;
    } CASES[] = {{"shop", "webhook:crm", ROLE_WRITER, ERR_DENIED},
                 {"gateway-of-payments", "webhook:crm", ROLE_WRITER, ERR_DENIED},
                 {"gateway-", "webhook:crm", ROLE_WRITER, ERR_DENIED},
                 {"gateway-12", "webhook:crm", ROLE_WRITER, ERR_OK},
                 {"feed", "webhook:crm", ROLE_WRITER, ERR_OK},
                 {"feed-2", "webhook:crm", ROLE_WRITER, ERR_OK},
                 {"feedback", "webhook:crm", ROLE_WRITER, ERR_DENIED},
                 {"anna", "webhook:crm", ROLE_WRITER | ROLE_ADMIN, ERR_OK},
                 {"shop", "confirm:orders", ROLE_WRITER, ERR_OK}, /* no feed's confirmation */
                 {"shop", "mailer", ROLE_WRITER, ERR_OK}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct request q = {.type = REQUEST_BOOKMARK_SET, .name = B(CASES[i].bookmark)};
        struct router_client who = {.key = (uint32_t)i, .roles = CASES[i].roles};
        char *subject;
        rig.name = CASES[i].key;
        assert_int_equal(gate_check(&rig.gate, &who, &q, &rig.caller, &subject, &err),
                         CASES[i].expected);
    }
}

static void test_only_feeds_and_admins_reach_the_sent_rows(void **state)
{
    static const struct {
        const char *key;
        unsigned roles;
        enum error_code expected;
    } CASES[] = {{"shop", ROLE_WRITER | ROLE_READER, ERR_DENIED},
                 {"gateway-1", ROLE_WRITER | ROLE_READER, ERR_DENIED},
                 {"feedback", ROLE_WRITER, ERR_DENIED},
                 {"feed", ROLE_READER, ERR_DENIED},
                 {"feed", ROLE_WRITER, ERR_OK},
                 {"feed-2", ROLE_WRITER, ERR_OK},
                 {"anna", ROLE_WRITER | ROLE_ADMIN, ERR_OK}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct request q = {.type = REQUEST_SENT_ROWS};
        struct router_client who = {.key = (uint32_t)i, .roles = CASES[i].roles};
        char *subject;
        rig.name = CASES[i].key;
        assert_int_equal(gate_check(&rig.gate, &who, &q, &rig.caller, &subject, &err),
                         CASES[i].expected);
    }
}

/* Their lines name other people's accounts. */
static void test_only_gateways_report_sign_ins(void **state)
{
    static const char *const KEYS[] = {"gateway-1", "anna", "feed"};
    (void)state;
    for (uint32_t i = 0; i < 3; i++) {
        struct request q = {.type = REQUEST_AUDIT_ACCESS};
        struct router_client who = {.key = i, .roles = ROLE_READER | (i > 0 ? ROLE_ADMIN : 0U)};
        char *subject;
        rig.name = KEYS[i];
        assert_int_equal(gate_check(&rig.gate, &who, &q, &rig.caller, &subject, &err),
                         i == 0 ? ERR_OK : ERR_DENIED);
    }
}

static void test_a_source_that_resolves_sees_no_fields(void **state)
{
    struct request q = {.type = REQUEST_RESOLVE, .source = B("app")};
    (void)state;
    rig.name = "gateway-1";
    assert_int_equal(check(&q), ERR_OK);
    (void)gate_answer(&rig.gate, rig.caller, q.type, NULL, NULL, rig.turn.now_us,
                      &(struct response){.profile = 1});
    pass(CALLERS_PERIOD_MS);
    assert_non_null(strstr(rig.line, "\"people\":1,"));
    assert_non_null(strstr(rig.line, "\"fields\":[]"));
}

static void test_an_old_gateway_cannot_take_the_lease_of_campaigns(void **state)
{
    static const struct {
        uint32_t library;
        uint64_t holder;
        bool is_taken;
    } CASES[] = {{0, 7, false}, {0, 0, true}, {RULES_SERVED, 7, true}};
    (void)state;
    rig.name = "gateway-1";
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct webhook_state lease = webhook_state_new(1, true);
        struct buf value = {0};
        lease.holder = CASES[i].holder;
        webhook_state_put(&lease, &value);
        struct request q = {.type = REQUEST_BOOKMARK_SET,
                            .name = B(AUTOMATIONS_BOOKMARK),
                            .change = buf_bytes(&value),
                            .rules = CASES[i].library};
        assert_int_equal(check(&q) == ERR_OK, CASES[i].is_taken);
        buf_free(&value);
    }
    assert_non_null(strstr(err.msg, "upgrade"));
}

static void test_an_effect_under_way_does_not_outlive_its_grant(void **state)
{
    struct response r = {.effect = B("effect")};
    usec_t checked_us = rig.turn.now_us;
    (void)state;
    assert_int_not_equal(answer(REQUEST_INGEST, r).effect.len, 0);
    rig.terms.grant = grant_of("mask=city");
    pass(1);
    struct caller *c = callers_find(&rig.gate.callers, &WHO);
    c->n_open++;
    (void)gate_answer(&rig.gate, c, REQUEST_INGEST, NULL, NULL, checked_us, &r);
    assert_int_equal(r.code, ERR_OK);
    assert_int_equal(r.effect.len, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_the_log_learns_whom_an_enrolment_has_met, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_reader_cannot_begin_a_job, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_restricted_keys_have_profiles_opened, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_the_answer_to_an_event_loses_hidden_data, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_effect_under_way_does_not_outlive_its_grant, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_read_under_way_does_not_outlive_its_grant, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_page_costs_its_people, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_harvest_is_noted_at_each_doubling, setup, teardown),
        cmocka_unit_test_setup_teardown(test_denials_are_aggregated, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_failed_summary_is_written_later, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_page_leaves_only_after_its_line, setup, teardown),
        cmocka_unit_test_setup_teardown(test_small_groups_of_a_breakdown_count_as_people, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_source_only_narrows_its_key, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_scope_waits_for_the_schema, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_old_gateway_cannot_take_the_lease_of_campaigns,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_idle_sources_make_room, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_feeds_and_admins_reach_the_sent_rows, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_only_gateways_report_sign_ins, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_source_that_resolves_sees_no_fields, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_only_gateways_feeds_and_admins_move_webhooks, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, grant_rig_open, grant_rig_close);
}
