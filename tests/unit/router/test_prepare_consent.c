/* The receipts of statements after the router's time has stepped back. */
#include <prepare/prepare.h>

#include <cluster/schema_version.h>
#include <proto/consent.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const char SCHEMA[] =
    "timezone: UTC\nidentities: [{name: member, limit: 1}]\nconsents: {ads: [sms]}\n";
static const msec_t NOW_MS = 1790000000000;

static msec_t receipt_of(bool is_given, msec_t step_ms)
{
    struct schema_version *schema;
    struct error err;
    assert_int_equal(schema_version_open(1, bytes_of_str(SCHEMA), &schema, &err), ERR_OK);
    const struct prepare_rules rules = {.schema = schema_version_schema(schema),
                                        .now_ms = NOW_MS,
                                        .receipt_us = (NOW_MS + step_ms) * 1000 + 1};
    struct named_identity id = {bytes_of_str("member"), bytes_of_str("m17")};
    struct consent_message said = {.name = bytes_of_str("ads"), .is_given = is_given};
    const struct event_message e = {.message_id = bytes_of_str("x1"),
                                    .ids = &id,
                                    .n_ids = 1,
                                    .consents = &said,
                                    .n_consents = 1};
    struct arena arena = {0};
    struct saga_ingest in = {0};
    uint32_t n_ignored;
    assert_int_equal(prepare_event(&e, &rules, &arena, &in, &n_ignored, &err), ERR_OK);

    struct consent_statement s;
    struct fact f;
    msec_t receipt = 0;
    for (struct facts_iter it = facts_iter_of(in.facts); facts_next(&it, &f);) {
        if (consent_statement_take(&f, &s))
            receipt = s.last_received;
    }
    arena_close(&arena);
    schema_version_drop(schema);
    return receipt;
}

static void test_only_a_no_keeps_the_time_before_a_short_step(void **state)
{
    (void)state;
    assert_int_equal(receipt_of(false, 0), NOW_MS);
    assert_int_equal(receipt_of(false, 900), NOW_MS + 900);
    assert_int_equal(receipt_of(true, 900), NOW_MS);
    assert_int_equal(receipt_of(false, MSEC_PER_DAY), NOW_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_no_keeps_the_time_before_a_short_step),
    };
    (void)clock_set_timezone("UTC");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
