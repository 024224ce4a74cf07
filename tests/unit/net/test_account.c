#include "account.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { NOW = 1000000 };

static struct account reader(void)
{
    return (struct account){.budget = budget_of(ROLE_READER, (struct key_limits){0})};
}

static void test_account_reads_one_connection_beyond_its_input(void **state)
{
    struct account a = reader();
    struct holding one = {0}, two = {0}, idle = {0};
    (void)state;
    account_book(&a, &one, (struct holding){.input = 10});
    account_book(&a, &two, (struct holding){.input = a.budget.input_bytes});
    assert_false(account_may_read(&a, 3, &idle, NOW));
    assert_true(account_may_read(&a, 1, &one, NOW));
    assert_false(account_finish(&a, 1, 11)); /* it has read into its next message */
    assert_false(account_may_read(&a, 2, &two, NOW));
    assert_true(account_finish(&a, 1, 0));
    assert_true(account_may_read(&a, 2, &two, NOW));
    account_book(&a, &two, idle);
    assert_true(account_may_read(&a, 3, &idle, NOW));
}

static void test_account_stops_a_deaf_connection_and_then_its_key(void **state)
{
    struct account a = reader();
    struct holding deaf = {0}, other = {0};
    (void)state;
    account_book(&a, &deaf, (struct holding){.unsent = a.budget.answer_bytes / 2});
    assert_false(account_may_read(&a, 1, &deaf, NOW));
    assert_true(account_may_read(&a, 2, &other, NOW));
    account_book(&a, &deaf, (struct holding){.unsent = a.budget.answer_bytes});
    assert_false(account_may_read(&a, 2, &other, NOW));
    assert_true(account_may_send(&a));
    account_book(&a, &deaf, (struct holding){.unsent = a.budget.unsent_max});
    assert_false(account_may_send(&a));
}

static void test_account_paces_connections_and_violations(void **state)
{
    struct account a = reader();
    struct holding idle = {0};
    (void)state;
    for (uint32_t i = 0; i < ACCOUNT_CREDIT_MS / a.budget.connect_ms; i++)
        assert_true(account_pay_connect(&a, NOW));
    assert_false(account_pay_connect(&a, NOW));
    assert_true(account_may_read(&a, 1, &idle, NOW));
    account_charge_violation(&a, NOW);
    assert_false(account_may_read(&a, 1, &idle, NOW + ACCOUNT_VIOLATION_MS - 1));
    assert_true(account_may_read(&a, 1, &idle, NOW + ACCOUNT_VIOLATION_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_account_reads_one_connection_beyond_its_input),
        cmocka_unit_test(test_account_stops_a_deaf_connection_and_then_its_key),
        cmocka_unit_test(test_account_paces_connections_and_violations),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
