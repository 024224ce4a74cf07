/* Every message against protobuf-c (wire_oracle.h): valid, unusual and damaged input. */
#include "wire_oracle.h"
#include "wire_random.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <effort.h>

#define ROUNDS effort(300)
#define EACH_TYPE(type) for (size_t t = 0; ((type) = oracle_type(t)) != NULL; t++)

/* Small numbers for the fields that have a bound, most of the time. */
static bool number_for(struct rng *rng, const char *message, const char *field, uint64_t *v)
{
    static const char *const BOUNDED[] = {"type", "reason", "index",  "kind",  "error",  "code",
                                          "item", "limit",  "shard",  "node",  "aspect", "mandate",
                                          "role", "leader", "wanted", "router"};
    (void)message;
    for (size_t i = 0; i < sizeof BOUNDED / sizeof *BOUNDED; i++) {
        if (strcmp(field, BOUNDED[i]) == 0) {
            *v = rng_below(rng, 3);
            return rng_below(rng, 50) != 0;
        }
    }
    return false;
}

static struct buf random_message(const ProtobufCMessageDescriptor *type, uint64_t seed,
                                 unsigned presence, bool wild)
{
    struct wire_random w = {
        .rng = rng_of_seed(seed), .number = number_for, .presence = presence, .wild = wild};
    struct buf m = {0};
    wire_random_message(&w, type, &m);
    return m;
}

/* A message that our codec accepts. */
static struct buf sample_of(const ProtobufCMessageDescriptor *type, unsigned presence)
{
    for (uint64_t seed = 0;; seed++) {
        struct buf m = random_message(type, seed, presence, false);
        if (oracle_compare(type, buf_bytes(&m)) == ORACLE_ACCEPTED)
            return m;
        buf_free(&m);
        assert_true(seed < 1000);
    }
}

static void test_valid_messages_are_never_malformed(void **state)
{
    const ProtobufCMessageDescriptor *type;
    (void)state;
    EACH_TYPE(type)
    {
        size_t accepted = 0;
        for (size_t n = 0; n < ROUNDS; n++) {
            struct buf m = random_message(type, n, (unsigned)(n % 4) * 30 + 10, false);
            enum oracle_verdict v = oracle_compare(type, buf_bytes(&m));
            assert_int_not_equal(v, ORACLE_MALFORMED);
            accepted += v == ORACLE_ACCEPTED;
            buf_free(&m);
        }
        assert_true(accepted > ROUNDS / 4);
    }
}

/* Any order, repeated fields in several places, long forms, unknown fields, wrong wire types. */
static void test_wild_messages(void **state)
{
    const ProtobufCMessageDescriptor *type;
    (void)state;
    EACH_TYPE(type)
    {
        size_t accepted = 0;
        for (size_t n = 0; n < (size_t)4 * ROUNDS; n++) {
            struct buf m = random_message(type, n, (unsigned)(n % 3) * 40 + 10, true);
            accepted += oracle_compare(type, buf_bytes(&m)) == ORACLE_ACCEPTED;
            buf_free(&m);
        }
        assert_true(accepted > ROUNDS / 10);
    }
}

static void test_a_list_may_come_in_several_runs(void **state)
{
    const ProtobufCMessageDescriptor *type;
    (void)state;
    EACH_TYPE(type)
    {
        struct wire_random w = {.rng = rng_of_seed(1), .number = number_for};
        struct buf m = {0};
        for (size_t i = 0; i < 3 * (size_t)type->n_fields; i++) {
            if (type->fields[i % type->n_fields].label != PROTOBUF_C_LABEL_REPEATED)
                continue;
            wire_random_field(&w, type, &type->fields[i % type->n_fields], &m);
            buf_put(&m, "\xF8\x7F\x01", 3); /* an unknown field */
        }
        assert_int_not_equal(oracle_compare(type, buf_bytes(&m)), ORACLE_MALFORMED);
        buf_free(&m);
    }
}

static void test_truncated_and_mutated_at_every_byte(void **state)
{
    const ProtobufCMessageDescriptor *type;
    struct rng rng = rng_of_seed(7);
    (void)state;
    EACH_TYPE(type)
    {
        struct buf m = sample_of(type, 60);
        for (size_t i = 0; i < m.len; i++) {
            uint8_t was = m.data[i];
            (void)oracle_compare(type, bytes_of(m.data, i));
            for (unsigned n = 0; n < 10; n++) {
                m.data[i] = (uint8_t)(n < 8 ? was ^ 1U << n : rng_u64(&rng));
                (void)oracle_compare(type, buf_bytes(&m));
            }
            m.data[i] = was;
        }
        buf_free(&m);
    }
}

/* Lengths and numbers in forms of up to eleven bytes, in every field. */
static void compare_forms(const ProtobufCMessageDescriptor *type, uint32_t tag)
{
    static const uint64_t VALUES[] = {0,         1,          2,
                                      3,         127,        128,
                                      INT32_MAX, UINT32_MAX, UINT64_C(1) << 35,
                                      INT64_MAX, UINT64_MAX, UINT64_MAX - 5};
    struct buf m = {0};
    for (size_t n = 0; n < sizeof VALUES / sizeof *VALUES; n++) {
        for (size_t size = 1; size <= 11; size++) {
            buf_reset(&m);
            wire_put_long_varint(&m, tag, 1);
            wire_put_long_varint(&m, VALUES[n], size);
            if ((tag & 7) == 2)
                buf_put(&m, "\x08\x01", 2);
            enum oracle_verdict v = oracle_compare(type, buf_bytes(&m));
            assert_true(v == ORACLE_MALFORMED || (size < 11 && ((tag & 7) == 0 || VALUES[n] <= 2)));
        }
    }
    buf_free(&m);
}

static void test_hostile_lengths_and_numbers(void **state)
{
    const ProtobufCMessageDescriptor *type;
    (void)state;
    EACH_TYPE(type)
    {
        for (unsigned i = 0; i < type->n_fields; i++) {
            compare_forms(type, type->fields[i].id << 3);
            compare_forms(type, type->fields[i].id << 3 | 2);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_valid_messages_are_never_malformed),
        cmocka_unit_test(test_wild_messages),
        cmocka_unit_test(test_a_list_may_come_in_several_runs),
        cmocka_unit_test(test_truncated_and_mutated_at_every_byte),
        cmocka_unit_test(test_hostile_lengths_and_numbers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
