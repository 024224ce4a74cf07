#include "index_rig.h"
#include "index_internal.h"
#include "recency_file.h"

#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { CHUNKS = 4, ORDINALS = CHUNKS * CHUNK_SIZE };

static void compare(const struct recency *r, const uint16_t *days)
{
    _Alignas(64) uint64_t words[CHUNK_WORDS];
    for (uint32_t i = 0; i < ORDINALS; i++) {
        if (low_of(i) == 0)
            recency_since(r, chunk_of(i), 5, kernels_get(), words);
        assert_int_equal(recency_get(r, i), days[i]);
        assert_int_equal(bit_get(words, low_of(i)), days[i] >= 5);
    }
}

static void test_recency_agrees_with_an_array(void **state)
{
    (void)state;
    static uint16_t days[ORDINALS];
    static const uint32_t spread[CHUNKS] = {1, CHUNK_SIZE, 2, 3000};
    uint64_t gone[CHUNK_WORDS];
    struct rng rng = rng_of_seed(1);
    struct mem m = {0};
    struct recency r = {0};
    for (int i = 0; i < 60000; i++) {
        uint32_t chunk = (uint32_t)rng_below(&rng, CHUNKS);
        uint32_t ordinal = chunk << CHUNK_BITS | (uint32_t)rng_below(&rng, spread[chunk]);
        uint16_t day = (uint16_t)rng_below(&rng, 9);
        if (day)
            assert_int_equal(recency_put(&m, &r, ordinal, day), days[ordinal] == 0);
        else
            recency_drop(&m, &r, ordinal);
        days[ordinal] = day;
    }
    compare(&r, days);
    assert_int_equal(recency_bytes(&r), m.bytes);
    for (uint32_t odd = 0; odd < 2; odd++) {
        memset(gone, odd ? 0xAA : 0x55, sizeof gone);
        for (uint32_t chunk = 0; chunk < CHUNKS; chunk++)
            recency_drop_chunk(&m, &r, chunk, gone);
        for (uint32_t i = odd; i < ORDINALS; i += 2)
            days[i] = 0;
        compare(&r, days);
    }
    assert_int_equal(m.bytes, 0);
}

static void test_recency_of_a_rare_channel_is_small(void **state)
{
    (void)state;
    struct mem m = {0};
    struct recency r = {0};
    (void)recency_put(&m, &r, 10000000, RIG_TODAY);
    assert_in_range(m.bytes, 1, 100);
    recency_close(&m, &r);
}

static void test_recency_file_has_nothing_of_removed_members(void **state)
{
    struct rig *r = *state;
    const struct core *c = &r->ix->core;
    size_t sizes[3];
    for (one_id m = 1; m <= 2; m++) {
        rig_add(r, m);
        rig_channel(r, m, "clinic", true);
    }
    for (one_id m = 0; m <= 2; m++) {
        struct buf b = {0};
        rig_publish(r);
        recency_file_put(&b, c, 0, &c->seen[0].chunks[0]);
        sizes[m] = b.len;
        buf_free(&b);
        rig_remove(r, m + 1);
    }
    rig_publish(r);
    assert_int_equal(sizes[1], sizes[0] - sizeof(struct recency_pair));
    assert_int_equal(sizes[2], 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_recency_agrees_with_an_array),
        cmocka_unit_test(test_recency_of_a_rare_channel_is_small),
        cmocka_unit_test_setup_teardown(test_recency_file_has_nothing_of_removed_members, rig_setup,
                                        rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
