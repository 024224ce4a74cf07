/* When the real router core asks shards for an event's effect, and passes it on. */
#include "fake_cluster.h"

static bool is_told(bool asks, const char *permissions)
{
    struct error err;
    struct named_identity id = {bytes_of_str("member"), bytes_of_str("m1")};
    struct named_value city = {
        .name = bytes_of_str("city"), .type = VALUE_TEXT, .text = bytes_of_str("上海")};
    struct event_message e = {.message_id = bytes_of_str("a"),
                              .ids = &id,
                              .n_ids = 1,
                              .traits = &city,
                              .n_traits = 1,
                              .want_effect = asks};
    assert_int_equal(grant_parse(bytes_of_str(permissions), NULL, &fake.grant, &err), ERR_OK);
    fake_wait();
    const struct response *r = fake_ask((struct request){.type = REQUEST_INGEST, .event = &e});
    grant_drop(fake.grant);
    fake.grant = NULL;
    assert_int_equal(r->code, ERR_OK);
    return bytes_equal(r->effect, bytes_of_str("effect"));
}

static void test_an_event_must_ask_and_see_its_traits(void **state)
{
    (void)state;
    fake_found(2, 1, 1);
    fake_start();
    assert_true(is_told(true, NULL));
    assert_false(is_told(false, NULL));
    assert_true(is_told(true, "mask=member\nwrite=member,city"));
    assert_false(is_told(true, "fields=member\nwrite=member,city"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_an_event_must_ask_and_see_its_traits, fake_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
