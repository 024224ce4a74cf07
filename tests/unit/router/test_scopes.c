/* Scopes in grants, permissions, sagas and gathers. test_scopes.py has the shards. */
#include "proto/grant_rig.h"
#include "saga_rig.h"

#include <count/gather.h>
#include <permit/permit.h>
#include <segment/within.h>

#define SCOPE "city = a or interests in (b, c)"

static const one_id P = 0x1000000, Q = 0x2000000;
static struct grant *grant;
static struct rig rig;

static enum error_code take(const char *lines)
{
    grant_drop(grant);
    enum error_code rc = grant_parse(B(lines), NULL, &grant, &err);
    return rc == ERR_OK ? grant_check(grant, &config->schema, &err) : rc;
}

static int setup(void **state)
{
    (void)state;
    rig_open(&rig);
    return take("scope=" SCOPE "\n") != ERR_OK;
}

static int teardown(void **state)
{
    (void)state;
    rig_close(&rig);
    grant_drop(grant);
    grant = NULL;
    return 0;
}

static void test_a_scope_compares_only_stored_texts(void **state)
{
    static const char *const UNFIT[] = {"scope=true",
                                        "scope=city != a",
                                        "scope=not city = a",
                                        "scope=city not in (a)",
                                        "scope=city = a or tag(vip)",
                                        "scope=level = gold",
                                        "scope=points = 1",
                                        "scope=citty = a",
                                        "scope=city = a) or (true",
                                        "scope=segment(vips)"};
    (void)state;
    uint64_t digest = grant_digest(grant);
    assert_int_equal(take("scope=nickname = x and (" SCOPE ")"), ERR_OK);
    assert_int_not_equal(grant_digest(grant), digest);
    for (size_t i = 0; i < sizeof UNFIT / sizeof *UNFIT; i++)
        assert_int_equal(take(UNFIT[i]), ERR_DENIED);
    assert_int_equal(take("scope= "), ERR_CONFIG);
    assert_int_equal(take("scope=city = a\nscope=city = b"), ERR_CONFIG);
}

static bool permits(struct request q)
{
    return permit_request(grant, &config->schema, &q, &err) == ERR_OK;
}

static void test_requests_about_everybody_are_denied(void **state)
{
    static const enum request_type DENIED[] = {
        REQUEST_WATCH,           REQUEST_WATCH_FIELDS, REQUEST_SIZES,          REQUEST_ACTIVITY,
        REQUEST_STATUS,          REQUEST_STATS,        REQUEST_REFUSED,        REQUEST_IGNORED,
        REQUEST_IMPORT_BEGIN,    REQUEST_IMPORTS,      REQUEST_SEGMENT_DEFINE, REQUEST_LINK,
        REQUEST_UNLINK,          REQUEST_FREE,         REQUEST_ERASE,          REQUEST_AUTOMATIONS,
        REQUEST_AUTOMATION_CHECK};
    const struct request graph = {.type = REQUEST_PROFILE, .aspect = ASPECT_GRAPH},
                         reveal = {.type = REQUEST_REVEAL};
    (void)state;
    assert_int_equal(take("watch=vips\nscope=" SCOPE), ERR_OK);
    for (size_t i = 0; i < sizeof DENIED / sizeof *DENIED; i++)
        assert_false(permits((struct request){.type = DENIED[i], .name = B("vips")}));
    for (int aspect = ASPECT_UNLINK; aspect <= ASPECT_RECEIPT; aspect++)
        assert_false(permits((struct request){.type = REQUEST_PROFILE, .aspect = (uint8_t)aspect}));
    assert_false(permits((struct request){.type = REQUEST_COUNT, .explain = true}));
    assert_true(permits(graph) && permits(reveal));
    assert_int_equal(take("mask=phone\nscope=" SCOPE), ERR_OK);
    assert_false(permits(graph) || permits(reveal));
}

static void test_an_event_neither_links_nor_moves_its_person(void **state)
{
    struct named_identity ids[] = {{B("member"), B("m")}, {B("tmall"), B("t")}};
    struct named_value other = {.name = B("nickname")}, own = {.name = B("interests")};
    struct event_message events[] = {{.ids = ids, .n_ids = 1, .traits = &other, .n_traits = 1},
                                     {.ids = ids, .n_ids = 2},
                                     {.current = ids, .n_current = 1},
                                     {.import = 1},
                                     {.traits = &own, .n_traits = 1},
                                     {.traits_remove = &own, .n_traits_remove = 1},
                                     {.traits_replace = &own.name, .n_traits_replace = 1}};
    (void)state;
    for (size_t i = 0; i < sizeof events / sizeof *events; i++)
        assert_int_equal(permits((struct request){.type = REQUEST_INGEST, .event = &events[i]}),
                         i == 0);
}

/* --- sagas --- */

static void reply(struct reply r)
{
    rig_reply(&rig, rig.sent[0].call, r);
}

static void reply_tested(enum reply_status status, bool is_outside)
{
    assert_true(bytes_equal(rig.sent[0].command->within, B(SCOPE)));
    reply((struct reply){.status = status,
                         .other = status == REPLY_MERGING ? P : 0,
                         .within = within_digest(B(SCOPE)),
                         .is_outside = is_outside});
}

static void start(struct saga_start s)
{
    rig_close(&rig);
    rig_open(&rig);
    rig_start(&rig, &s);
}

static void start_read(void)
{
    start((struct saga_start){.kind = SAGA_READ,
                              .in.read = {.profile = Q, .want_profile = true, .within = B(SCOPE)}});
}

/* By an identity with one hash. */
static void start_event(void)
{
    static struct identity ids[2];
    static struct saga_within within;
    ids[0] = rig_id("value");
    ids[1] = rig_id("hash");
    within = (struct saga_within){B(SCOPE), ids, 2};
    start((struct saga_start){.kind = SAGA_INGEST,
                              .in.ingest = {.message_id = B("m"), .within = &within}});
}

static void locate(const char *id, one_id at)
{
    assert_true(identity_equal(rig_only(&rig, COMMAND_LOCATE)->ids[0], rig_id(id)));
    reply((struct reply){.status = at ? REPLY_KNOWN : REPLY_ABSENT, .profile = at});
}

static void assert_refused(enum error_code code)
{
    assert_int_equal(rig.answer.code, code);
    assert_true(rig.answer.profile == 0 && rig.answer.content.len == 0 && rig.answer.balance == 0);
}

static void test_the_holder_of_a_merging_person_decides(void **state)
{
    (void)state;
    for (unsigned bits = 0; bits < 4; bits++) {
        bool was_outside = bits & 1, is_absorbed = bits & 2;
        start_read();
        reply_tested(REPLY_MERGING, was_outside);
        if (is_absorbed)
            reply_tested(REPLY_HERE, !was_outside);
        else
            reply((struct reply){.status = REPLY_ELSE});
        if (was_outside == is_absorbed)
            rig_assert_ok(&rig, is_absorbed ? P : Q);
        else
            assert_refused(ERR_NOT_FOUND);
    }
}

static void test_an_event_passes_a_dropped_profile_and_an_outsider(void **state)
{
    (void)state;
    start_event();
    locate("value", Q);
    reply((struct reply){.status = REPLY_ABSENT});
    locate("value", P);
    reply_tested(REPLY_ABSENT, true);
    locate("hash", Q);
    reply((struct reply){.status = REPLY_GOTO, .profile = P});
    assert_true(identity_equal(rig_only(&rig, COMMAND_UPDATE)->ids[0], rig_id("hash")));
    reply_tested(REPLY_OK, false);
    rig_assert_ok(&rig, P);
}

static void test_an_enrolment_stops_at_a_hash_unless_it_has_begun(void **state)
{
    const struct identity ids[] = {rig_id("value"), rig_id("hash"), rig_id("other hash")};
    (void)state;
    for (int has_begun = 0; has_begun < 2; has_begun++) {
        start((struct saga_start){
            .kind = SAGA_INGEST,
            .in.ingest = {.ids = ids, .n_ids = 3, .message_id = B("m"), .is_enrolment = true}});
        locate("hash", 0);
        locate("other hash", Q);
        locate("value", has_begun ? Q : 0);
        if (has_begun) {
            assert_true(rig_only(&rig, COMMAND_APPLY)->is_enrolment);
            reply((struct reply){.status = REPLY_OK, .profile = Q});
        }
        rig_assert_ok(&rig, Q);
    }
}

static void test_an_enrolment_tells_the_holder_of_its_hash_until_that_is_gone(void **state)
{
    const struct identity ids[] = {rig_id("value"), rig_id("hash")};
    (void)state;
    start((struct saga_start){.kind = SAGA_INGEST,
                              .in.ingest = {.ids = ids,
                                            .n_ids = 2,
                                            .message_id = B("m"),
                                            .is_enrolment = true,
                                            .keeps_by_hash = true}});
    locate("hash", Q);
    locate("value", 0);
    const struct command *c = rig_only(&rig, COMMAND_APPLY);
    assert_true(c->profile == Q && c->n_ids == 1 && identity_equal(c->ids[0], ids[1]));
    assert_true(c->n_skips == 1 && identity_equal(c->skips[0].id, ids[0]));
    reply((struct reply){.status = REPLY_ABSENT});
    locate("hash", 0);
    c = rig_only(&rig, COMMAND_APPLY);
    assert_true(c->profile == 0 && c->n_ids == 2 && c->n_skips == 0);
    reply((struct reply){.status = REPLY_OK, .profile = P});
    rig_assert_ok(&rig, P);
}

static void test_the_event_of_an_erased_person_is_scrubbed(void **state)
{
    (void)state;
    start_event();
    locate("value", Q);
    reply((struct reply){.status = REPLY_ERASED, .profile = Q});
    locate("hash", 0);
    assert_refused(ERR_NOT_FOUND);
    (void)rig_only(&rig, COMMAND_FORGET);
}

static void test_a_saga_withholds_a_reply_without_the_digest(void **state)
{
    (void)state;
    start_read();
    reply((struct reply){.status = REPLY_HERE, .profile = Q, .content = B("view")});
    assert_refused(ERR_INTERNAL);
    start_event();
    locate("value", Q);
    reply((struct reply){.status = REPLY_SHORT, .profile = Q, .balance = 7});
    assert_refused(ERR_INTERNAL);
}

static void test_a_gather_withholds_a_reply_without_the_digest(void **state)
{
    (void)state;
    for (unsigned bits = 0; bits < 4; bits++) {
        struct request q = {.type = bits & 1 ? REQUEST_LIST : REQUEST_COUNT, .expr = B("true")};
        struct gather_start s = {.request = &q,
                                 .grant = grant,
                                 .schema = &config->schema,
                                 .n_shards = 1,
                                 .listing = 1,
                                 .deadline_ms = 10000};
        struct reply r = {.status = REPLY_OK, .within = bits & 2 ? within_digest(B(SCOPE)) : 0};
        struct gather_effects fx = {0};
        struct gather *g = gather_new(&s, 0, &fx);
        assert_true(bytes_equal(fx.items[0].command->within, B(SCOPE)));
        gather_reply(g, 0, 1, &r, 1, &fx);
        assert_int_equal(fx.items[1].answer->code, r.within ? ERR_OK : ERR_INTERNAL);
        gather_free(g);
        gather_effects_free(&fx);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        T(test_a_scope_compares_only_stored_texts),
        T(test_requests_about_everybody_are_denied),
        T(test_an_event_neither_links_nor_moves_its_person),
        T(test_the_holder_of_a_merging_person_decides),
        T(test_an_event_passes_a_dropped_profile_and_an_outsider),
        T(test_an_enrolment_stops_at_a_hash_unless_it_has_begun),
        T(test_an_enrolment_tells_the_holder_of_its_hash_until_that_is_gone),
        T(test_the_event_of_an_erased_person_is_scrubbed),
        T(test_a_saga_withholds_a_reply_without_the_digest),
        T(test_a_gather_withholds_a_reply_without_the_digest),
#undef T
    };
    return cmocka_run_group_tests(tests, grant_rig_open, grant_rig_close);
}
