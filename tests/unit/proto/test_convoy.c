#include <proto/convoy.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const enum message_type QUERY = MESSAGE_SHARD_QUERY;

/* Its body has `n` bytes. */
static struct bytes query(struct buf *b, uint16_t n)
{
    buf_reset(b);
    envelope_encode(&(struct envelope){.type = QUERY, .shard = n, .request_id = n}, n, b);
    for (uint16_t i = 0; i < n; i++)
        buf_put_u8(b, (uint8_t)i);
    return buf_bytes(b);
}

static void test_messages_arrive_unchanged_and_in_order(void **state)
{
    (void)state;
    struct convoy c = {0};
    struct buf b = {0};
    struct reader r;
    struct bytes message;
    uint16_t n = 0;
    assert_false(convoy_add(&c, MESSAGE_SHARD_REPLY, query(&b, 1)));
    assert_false(convoy_add(&c, QUERY, query(&b, CONVOY_BYTES_MAX)));
    while (convoy_add(&c, QUERY, query(&b, n)))
        n++;
    assert_in_range(n, 100, 200);
    assert_true(convoy_open(convoy_end(&c), QUERY, &r));
    for (uint16_t i = 0; i < n; i++)
        assert_true(convoy_next(&r, &message) && bytes_equal(message, query(&b, i)));
    assert_false(convoy_next(&r, &message));
    assert_int_equal(convoy_end(&c).len, 0);

    assert_true(convoy_add(&c, QUERY, query(&b, 7)));
    assert_true(bytes_equal(convoy_end(&c), buf_bytes(&b)));
    assert_false(convoy_open(buf_bytes(&b), QUERY, &r));
    buf_free(&b);
    buf_free(&c.frame);
}

static void test_a_wrong_type_number_or_length_spoils_all(void **state)
{
    (void)state;
    enum {
        TYPE = 3,
        ITEMS = 24,
        LENGTH = 28,
        FIRST = ENVELOPE_SIZE,
        SECOND = 2 * ENVELOPE_SIZE + 5
    };
    static const size_t PLACES[] = {
        TYPE,          ITEMS,          FIRST + TYPE, FIRST + LENGTH, FIRST + LENGTH + 3,
        SECOND + TYPE, SECOND + LENGTH};
    struct convoy c = {0};
    struct buf b = {0};
    struct reader r;
    for (int i = 0; i < 2; i++)
        assert_true(convoy_add(&c, QUERY, query(&b, 5)));
    struct bytes frame = convoy_end(&c);
    for (size_t i = 0; i < sizeof PLACES / sizeof *PLACES; i++) {
        for (int change = 1; change <= 256; change++) {
            c.frame.data[PLACES[i]]++;
            assert_int_equal(convoy_open(frame, QUERY, &r), change == 256);
        }
    }
    buf_free(&b);
    buf_free(&c.frame);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_messages_arrive_unchanged_and_in_order),
        cmocka_unit_test(test_a_wrong_type_number_or_length_spoils_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
