#include "adjustments.h"

#include <proto/reason.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_a_claim_gives_no_points_without_an_operator(void **state)
{
    (void)state;
    static const struct schema schema;
    struct named_value points = {
        .name = bytes_of_str("points"), .type = VALUE_INTEGER, .integer = 5};
    struct event_message e = {
        .message_id = bytes_of_str("1"), .profile = 1, .counters = &points, .n_counters = 1};
    struct request q = {.type = REQUEST_ADJUST, .event = &e, .reason = bytes_of_str("goodwill")};
    struct error err;
    assert_int_equal(adjustments_check(&q, &schema, NULL, &err), ERR_OK);
    q.reason = bytes_of_str(REASON_CLAIM);
    assert_int_equal(adjustments_check(&q, &schema, NULL, &err), ERR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_claim_gives_no_points_without_an_operator)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
