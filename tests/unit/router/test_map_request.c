/* A change of the cluster map on its way to shard 0. */
#include <admin/map_request.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { NOW = 1000, DEADLINE = 11000 };

static struct map_request *begun(void)
{
    char change[] = "change";
    struct map_request *e = map_request_new(bytes_of_str(change), NOW, DEADLINE);
    memset(change, 'x', sizeof change); /* it keeps its own copy */
    assert_int_equal(map_request_tick(e, NOW), MAP_REQUEST_SEND);
    return e;
}

static struct reply error_reply(enum error_code code, const char *text)
{
    return (struct reply){.status = REPLY_ERROR, .error = code, .text = bytes_of_str(text)};
}

static void test_map_request_brings_the_map_back(void **state)
{
    (void)state;
    struct map_request *e = begun();
    assert_int_equal(map_request_command(e)->type, COMMAND_MAP);
    assert_true(bytes_equal(map_request_command(e)->content, bytes_of_str("change")));
    assert_int_equal(map_request_tick(e, NOW + 1), MAP_REQUEST_WAIT);
    struct reply ok = {.status = REPLY_OK, .version = 7, .content = bytes_of_str("a map")};
    assert_int_equal(map_request_reply(e, &ok, NOW + 2), MAP_REQUEST_ANSWER);
    assert_int_equal(map_request_answer(e)->code, ERR_OK);
    assert_int_equal(map_request_answer(e)->task, 7);
    assert_true(bytes_equal(map_request_answer(e)->map, bytes_of_str("a map")));
    map_request_free(e);
}

static void test_map_request_is_sent_again_while_there_is_no_answer(void **state)
{
    (void)state;
    struct map_request *e = begun();
    msec_t now = NOW, waited = 0;
    for (int i = 0; i < 3; i++) {
        msec_t next = map_request_wake_ms(e);
        assert_true(next - now > waited); /* less and less often */
        waited = next - now;
        now = next;
        assert_int_equal(map_request_tick(e, now - 1), MAP_REQUEST_WAIT);
        if (now < DEADLINE - MAP_REQUEST_MARGIN_MS)
            assert_int_equal(map_request_tick(e, now), MAP_REQUEST_SEND);
    }
    assert_int_equal(map_request_tick(e, DEADLINE - MAP_REQUEST_MARGIN_MS), MAP_REQUEST_ANSWER);
    assert_int_equal(map_request_answer(e)->code, ERR_TIMEOUT);
    assert_true(bytes_equal(map_request_answer(e)->text,
                            bytes_of_str("shard 0, which keeps the cluster map, did not answer in "
                                         "time")));
    map_request_free(e);
}

static void test_map_request_is_sent_again_soon_when_it_was_put_off(void **state)
{
    (void)state;
    static const enum error_code LATER[] = {ERR_NOT_LEADER, ERR_UNAVAILABLE, ERR_BUSY,
                                            ERR_SHUTDOWN};
    struct map_request *e = begun();
    msec_t now = NOW;
    for (size_t i = 0; i < sizeof LATER / sizeof LATER[0]; i++) {
        struct reply r = error_reply(LATER[i], "");
        assert_int_equal(map_request_reply(e, &r, now), MAP_REQUEST_WAIT);
        assert_true(map_request_wake_ms(e) <= now + MAP_REQUEST_RESEND_MS / 2);
        now = map_request_wake_ms(e);
        assert_int_equal(map_request_tick(e, now), MAP_REQUEST_SEND);
    }
    struct reply moved = {.status = REPLY_WRONG_SHARD};
    assert_int_equal(map_request_reply(e, &moved, now), MAP_REQUEST_WAIT);
    struct reply last = error_reply(ERR_BUSY, "a vote is under way");
    assert_int_equal(map_request_reply(e, &last, now), MAP_REQUEST_WAIT);
    assert_int_equal(map_request_tick(e, DEADLINE), MAP_REQUEST_ANSWER);
    assert_int_equal(map_request_answer(e)->code, ERR_TIMEOUT);
    assert_true(bytes_equal(map_request_answer(e)->text,
                            bytes_of_str("shard 0, which keeps the cluster map, could not do it in "
                                         "time: a vote is under way")));
    map_request_free(e);
}

static void test_map_request_without_time_is_not_sent(void **state)
{
    (void)state;
    struct map_request *e =
        map_request_new(bytes_of_str("change"), NOW, NOW + MAP_REQUEST_MARGIN_MS);
    assert_int_equal(map_request_tick(e, NOW), MAP_REQUEST_ANSWER);
    assert_int_equal(map_request_answer(e)->code, ERR_TIMEOUT);
    map_request_free(e);
}

static void test_map_request_that_is_refused_says_why(void **state)
{
    (void)state;
    struct map_request *e = begun();
    struct reply no = error_reply(ERR_CONFLICT, "node 4 has another address");
    assert_int_equal(map_request_reply(e, &no, NOW), MAP_REQUEST_ANSWER);
    assert_int_equal(map_request_answer(e)->code, ERR_CONFLICT);
    assert_true(
        bytes_equal(map_request_answer(e)->text, bytes_of_str("node 4 has another address")));
    map_request_free(e);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_map_request_brings_the_map_back),
        cmocka_unit_test(test_map_request_is_sent_again_while_there_is_no_answer),
        cmocka_unit_test(test_map_request_is_sent_again_soon_when_it_was_put_off),
        cmocka_unit_test(test_map_request_without_time_is_not_sent),
        cmocka_unit_test(test_map_request_that_is_refused_says_why),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
