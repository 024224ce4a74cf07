#include "proto/grant_rig.h"

#include <permit/permit.h>
#include <permit/redact.h>
#include <proto/graph.h>

static struct schema_consent consents[] = {
    {.name = "ads"}, {.name = "ads.mail"}, {.name = "ads.sms"}, {.name = "ads2"}};

static int setup(void **state)
{
    if (grant_rig_open(state) != 0)
        return 1;
    config->schema.consents = consents;
    config->schema.n_consents = sizeof consents / sizeof *consents;
    for (size_t i = 0; i < config->schema.n_consents; i++)
        consents[i].id = name_id_of(NAME_CONSENT, B(consents[i].name));
    return 0;
}

static bool writes(const char *terms, const char *name)
{
    struct consent_message c = {.name = B(name)};
    struct event_message e = {.consents = &c, .n_consents = 1};
    struct request q = {.type = REQUEST_INGEST, .event = &e};
    return permit_request(grant_of(terms), &config->schema, &q, &err) == ERR_OK;
}

static void test_a_purpose_covers_only_its_channels(void **state)
{
    (void)state;
    assert_true(writes("write=consent:ads", "ads.sms"));
    assert_true(writes("write=consent:ads.sms", "ads.sms"));
    assert_false(writes("write=consent:ads", "ads2"));
    assert_false(writes("write=consent:ads.sms", "ads"));
    assert_false(writes("mask=consent:ads", "ads.sms"));
    assert_false(writes("fields=city", "ads"));
}

static void test_mistakes_fail_closed(void **state)
{
    struct grant *g = NULL;
    (void)state;
    assert_int_equal(grant_check(grant_of("mask=consent:ads"), &config->schema, &err), ERR_OK);
    assert_int_equal(grant_check(grant_of("mask=consent:adz"), &config->schema, &err), ERR_DENIED);
    assert_int_equal(grant_add(&g, GRANT_MASK, B("consent:ads.sms"), &err), ERR_CONFIG);
    grant_drop(g);
}

static void pack(enum aspect aspect, struct buf *out)
{
    struct profile_consent held = {B("ads.sms"), true};
    Oneid__V1__ConsentState one = {GENERATED(consent_state), .name = binary_of_bytes(held.name)};
    Oneid__V1__ConsentStatement said = {
        GENERATED(consent_statement),         .name = one.name,
        .source = binary_of_bytes(B("till")), .ns = binary_of_bytes(B("phone")),
        .value = binary_of_bytes(B("139")),   .proof = binary_of_bytes(B("form"))};
    Oneid__V1__ConsentState *states = &one;
    Oneid__V1__ConsentStatement *statements = &said;
    Oneid__V1__Consents all = {GENERATED(consents), .states = &states, .n_states = 1,
                               .statements = &statements, .n_statements = 1};
    if (aspect == ASPECT_CONSENT)
        generated_pack(&all.base, out);
    else
        profile_encode(&(struct profile_view){.id = 1, .consents = &held, .n_consents = 1}, out);
}

static bool sees(const char *terms, enum aspect aspect, const char *text)
{
    struct buf packed = {0};
    struct redactor r = {0};
    bool found = false;
    pack(aspect, &packed);
    struct response resp = {.aspect = aspect, .view = buf_bytes(&packed)};
    assert_int_equal(redact_answer(&r, grant_of(terms), &config->schema, &resp), ERR_OK);
    for (size_t i = 0; i + strlen(text) <= resp.view.len && !found; i++)
        found = memcmp(resp.view.data + i, text, strlen(text)) == 0;
    redactor_close(&r);
    buf_free(&packed);
    return found;
}

static void test_hidden_parts_are_left_out(void **state)
{
    static const char *const PARTS[][3] = {
        {"ads.sms", "fields=consent:ads", "fields=consent:ads.mail"},
        {"till", "mask=phone", "mask=channels"},
        {"139", "mask=channels", "mask=phone"},
        {"form", "write=city", "mask=city"}};
    (void)state;
    for (size_t i = 0; i < sizeof PARTS / sizeof *PARTS; i++) {
        assert_true(sees(PARTS[i][1], ASPECT_CONSENT, PARTS[i][0]));
        assert_false(sees(PARTS[i][2], ASPECT_CONSENT, PARTS[i][0]));
    }
    assert_true(sees("mask=city", ASPECT_PROFILE, "ads.sms"));
    assert_false(sees("fields=city", ASPECT_PROFILE, "ads.sms"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_purpose_covers_only_its_channels),
        cmocka_unit_test(test_mistakes_fail_closed),
        cmocka_unit_test(test_hidden_parts_are_left_out),
    };
    return cmocka_run_group_tests(tests, setup, grant_rig_close);
}
