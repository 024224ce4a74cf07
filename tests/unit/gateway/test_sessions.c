/* Tickets, the throttle and the thread for passwords. */
#include "checker.h"
#include "throttle.h"
#include "ticket.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const uint8_t KEY[ACCOUNT_KEY_SIZE] = {1}, OTHER_KEY[ACCOUNT_KEY_SIZE] = {2};

static void test_a_ticket_needs_its_key_its_time_and_every_digit(void **state)
{
    char text[TICKET_SIZE];
    struct ticket t;
    (void)state;
    ticket_write((struct ticket){7, 5000}, "li.na@brand.com", KEY, text);
    assert_string_equal(ticket_name(text), "li.na@brand.com");
    assert_true(ticket_read(text, KEY, 4999, &t));
    assert_true(t.number == 7 && t.ends_ms == 5000);
    assert_false(ticket_read(text, KEY, 5000, &t));
    assert_false(ticket_read(text, OTHER_KEY, 0, &t));
    for (size_t i = TICKET_DIGITS; i-- > 0;) {
        char was = text[i];
        text[i] = was == '1' ? '2' : '1';
        assert_false(ticket_read(text, KEY, 0, &t));
        text[i] = was;
    }
    for (size_t i = TICKET_DIGITS; i-- > 0;) {
        text[i] = '\0';
        assert_false(ticket_read(text, KEY, 0, &t));
        assert_string_equal(ticket_name(text), "");
    }
}

static struct ticket ticket_of(uint64_t i)
{
    return (struct ticket){i, (msec_t)(100 + i * 37 % 101)};
}

static void test_a_returned_ticket_stays_returned(void **state)
{
    const struct ticket oldest = {1000, 100}, newest = {1001, 999};
    struct returned_tickets r = {0};
    (void)state;
    for (uint64_t n = 1; n < 100; n++) {
        ticket_return(&r, ticket_of(n));
        for (uint64_t i = 1; i <= n; i++)
            assert_true(ticket_is_returned(&r, ticket_of(i)));
        assert_int_equal(ticket_is_returned(&r, oldest), n > TICKETS_RETURNED_MAX);
        assert_false(ticket_is_returned(&r, newest));
    }
}

static void test_guesses_at_a_name_are_slowed_for_one_step_at_most(void **state)
{
    static struct throttle t;
    size_t allowed = 0;
    (void)state;
    for (msec_t now = 0; now < 3600000; now += 100) {
        msec_t wait = throttle_take(&t, (struct guess){1, (uint64_t)now, 0}, now);
        assert_in_range(wait, 0, THROTTLE_NAME_STEP_MS);
        allowed += wait == 0;
    }
    assert_int_equal(allowed, THROTTLE_NAME_FREE - 1 + 3600000 / THROTTLE_NAME_STEP_MS);
    assert_int_equal(throttle_take(&t, (struct guess){2, 1, 0}, 3599999), 0);
    for (size_t i = 0; i <= THROTTLE_NAME_FREE; i++)
        assert_int_equal(throttle_take(&t, (struct guess){1, 1, 9}, 3599999) == 0,
                         i < THROTTLE_NAME_FREE);
}

static void test_only_wrong_guesses_slow_an_address(void **state)
{
    static struct throttle t;
    (void)state;
    for (size_t i = 0; i < 100; i++) {
        assert_int_equal(throttle_take(&t, (struct guess){1, 1, 0}, 0), 0);
        throttle_forgive(&t, (struct guess){1, 1, 0});
    }
    for (uint64_t name = 0; name < THROTTLE_ADDRESS_FREE; name++)
        assert_int_equal(throttle_take(&t, (struct guess){name, 1, 0}, 0), 0);
    assert_int_equal(throttle_take(&t, (struct guess){99, 1, 0}, 0), THROTTLE_ADDRESS_STEP_MS);
    assert_int_equal(throttle_take(&t, (struct guess){99, 2, 0}, 0), 0);
    assert_int_equal(throttle_take(&t, (struct guess){99, 1, 9}, 0), 0);
    assert_int_equal(throttle_take(&t, (struct guess){99, 1, 0}, THROTTLE_ADDRESS_STEP_MS), 0);
}

static void count(void *ctx)
{
    ++*(size_t *)ctx;
}

static void test_every_check_ends_also_if_the_checker_closes(void **state)
{
    static struct check checks[CHECKS_MAX];
    struct loop *loop = NULL;
    struct checker *c = NULL;
    size_t n_done = 0;
    (void)state;
    assert_int_equal(loop_open(&loop, NULL), ERR_OK);
    assert_int_equal(checker_open(loop, &c, NULL), ERR_OK);
    for (size_t i = 0; i < CHECKS_MAX; i++) {
        checks[i] =
            (struct check){.password = bytes_of_str("right"), .done = count, .ctx = &n_done};
        assert_true(i > 0 || password_hash(checks[i].password, checks[i].hash));
        checker_add(c, &checks[i]);
    }
    assert_int_equal(checker_load(c), CHECKS_MAX);
    loop_turn(loop, 60000);
    assert_true(n_done > 0 && checks[0].is_right);
    checker_close(c);
    assert_int_equal(n_done, CHECKS_MAX);
    for (size_t i = 1; i < CHECKS_MAX; i++)
        assert_false(checks[i].is_right);
    loop_free(loop);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_ticket_needs_its_key_its_time_and_every_digit),
        cmocka_unit_test(test_a_returned_ticket_stays_returned),
        cmocka_unit_test(test_guesses_at_a_name_are_slowed_for_one_step_at_most),
        cmocka_unit_test(test_only_wrong_guesses_slow_an_address),
        cmocka_unit_test(test_every_check_ends_also_if_the_checker_closes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
