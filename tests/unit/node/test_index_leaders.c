/* The leaders of one member, against a plain tally of all values. */
#include "leaders.h"

#include <base/rng.h>
#include <effort.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { VALUES = 40, UNIT = 10 };

struct member {
    struct mem mem;
    struct dict texts;
    int64_t weights[VALUES];
    bool has[VALUES];
    struct leaders leaders;
};

static int setup(void **state)
{
    static struct member m;
    char text[8];
    m = (struct member){0};
    for (int i = 0; i < VALUES; i++) {
        (void)snprintf(text, sizeof text, "v%d", i * 7 % VALUES);
        (void)dict_find_or_add(&m.mem, &m.texts, bytes_of_str(text));
    }
    *state = &m;
    return 0;
}

static int teardown(void **state)
{
    struct member *m = *state;
    dict_close(&m->mem, &m->texts);
    return 0;
}

static uint32_t favourite_of(const struct member *m)
{
    uint32_t best = VALUES;
    for (uint32_t v = 0; v < VALUES; v++) {
        if (m->has[v] && (best == VALUES || m->weights[v] > m->weights[best] ||
                          (m->weights[v] == m->weights[best] &&
                           bytes_compare(dict_text(&m->texts, v), dict_text(&m->texts, best)) < 0)))
            best = v;
    }
    return best;
}

static void fold_again(struct member *m)
{
    m->leaders = (struct leaders){0};
    for (uint32_t v = 0; v < VALUES; v++) {
        if (m->has[v])
            leaders_list(&m->leaders, v, m->weights[v], UNIT);
    }
    leaders_name_favourite(&m->leaders, favourite_of(m));
}

/* False: the leaders could not decide. */
static bool add(struct member *m, uint32_t value, int64_t weight)
{
    m->has[value] = true;
    m->weights[value] += weight;
    bool is_decided =
        leaders_add(&m->leaders, value, weight, UNIT, &(struct joined){.keys = &m->texts});
    if (!is_decided)
        fold_again(m);
    assert_true(m->leaders.is_unfit || m->leaders.values[0] == favourite_of(m));
    return is_decided;
}

/* Small weights give many ties, also of more values than are listed. */
static void test_leaders_decide_most_rows_and_all_rightly(void **state)
{
    struct member *m = *state;
    struct rng rng = rng_of_seed(1);
    unsigned n_rows = 0, n_decided = 0;
    for (unsigned round = 0; round < effort(600); round++) {
        const uint64_t most = round % 3 == 0 ? 2 : round % 3 == 1 ? 5 : 60000;
        *m = (struct member){.mem = m->mem, .texts = m->texts};
        for (int i = 0; i < 60; i++, n_rows++)
            n_decided += add(m, (uint32_t)rng_below(&rng, 1 + rng_below(&rng, VALUES)),
                             (int64_t)rng_below(&rng, most) * UNIT);
    }
    assert_in_range(n_decided, n_rows * 9 / 10, n_rows - 1);
}

static void test_a_weight_that_does_not_fit_decides_nothing(void **state)
{
    struct member *m = *state;
    const int64_t weights[] = {(int64_t)UNIT * -2, 1, (int64_t)UINT32_MAX * UNIT,
                               INT64_MAX / 20 * UNIT};
    for (size_t i = 0; i < sizeof weights / sizeof *weights; i++) {
        *m = (struct member){.mem = m->mem, .texts = m->texts};
        assert_true(add(m, 1, UNIT));
        assert_false(add(m, 1, weights[i]));
        assert_false(add(m, 2, UNIT));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_leaders_decide_most_rows_and_all_rightly, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_weight_that_does_not_fit_decides_nothing, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
