#include <exporter/written.h>

#include <base/hash.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { PRINTS = 10000, STEPS = 60000 };

static void test_written_agrees_with_a_plain_table_through_splits(void **state)
{
    static uint64_t model[PRINTS][WRITTEN_TWINS_MAX];
    static size_t counts[PRINTS];
    struct written *w;
    struct error err;
    (void)state;
    assert_int_equal(written_open(&w, &err), ERR_OK);
    for (uint64_t step = 1; step <= STEPS; step++) {
        uint64_t draw = hash_u64(step), k = draw % PRINTS, members[WRITTEN_TWINS_MAX];
        size_t n;
        assert_int_equal(written_find(w, hash_u64(k), members, &n, &err), ERR_OK);
        assert_int_equal(n, counts[k]);
        assert_memory_equal(members, model[k], n * sizeof *members);
        bool replaces = n == WRITTEN_TWINS_MAX || (n > 0 && draw >> 62 == 0);
        size_t i = replaces ? step % n : counts[k]++;
        model[k][i] = step;
        assert_int_equal(written_put(w, hash_u64(k), i, step, &err), ERR_OK);
    }
    written_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_written_agrees_with_a_plain_table_through_splits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
