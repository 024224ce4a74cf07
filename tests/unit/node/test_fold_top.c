/* `top` of a chunk, by the dense table, against `top` of each member, by hashing. */
#include "fold_top.h"
#include "watch_rig.h"

enum { MEMBERS = 2200, ROWS = 30000, DAYS = 6 };

/* Small weights make ties. Yesterday has sums beyond 32 bits; today also fractions and large
 * counts. */
static void add_order(struct rig *r, struct rng *rng, uint32_t value)
{
    char text[16];
    const int32_t age = (int32_t)rng_below(rng, DAYS);
    const uint64_t odd = rng_below(rng, 40);
    int32_t count = rng_below(rng, 6) ? 1 : -1;
    int64_t amount = ((int64_t)rng_below(rng, 4) - 1) * DECIMAL_ONE;
    if (age <= 1 && odd < 8)
        amount = (int64_t)INT32_MAX * METRIC_CENT;
    amount += age == 0 && odd == 8;
    count *= age == 0 && odd == 9 ? 200 : 1;
    (void)snprintf(text, sizeof text, "c%u", value);
    rig_order(r, 1 + rng_below(rng, MEMBERS - 10), RIG_TODAY - age, count, count * amount,
              odd == 10 ? NULL : text, NULL);
}

static void compare(struct rig *r, const char *text, uint32_t step, bool is_dense)
{
    static struct values values;
    _Alignas(64) uint64_t among[CHUNK_WORDS] = {0};
    const struct measure_events *e = &rig_parse(r, text)->subject->events;
    uint64_t rows = 0;
    struct fold all;
    assert_int_equal(fold_compile(&core_event(&r->ix->core, e->event->id)->metric,
                                  (struct table_versions){0}, e, &r->arena, &all),
                     ERR_OK);
    struct fold each = all;
    for (uint32_t low = 0; low < CHUNK_SIZE; low += step)
        bit_set(among, low);
    assert_int_equal(fold_top_pays(&all, CHUNK_SIZE / step), is_dense);
    fold_chunk(&all, &(struct scan_scope){.among = among, .rows_read = &rows}, &values);
    for (uint32_t low = 0; low < MEMBERS; low++) {
        const struct scan_scope scope = {.low = (uint16_t)low, .rows_read = &rows};
        int64_t value = 0;
        const bool is_present = low % step == 0 && fold_member(&each, &scope, &value);
        assert_int_equal(bit_get(values.present, low), is_present);
        if (is_present)
            assert_int_equal(values.at[low], value);
    }
    assert_int_equal(all.has_debts, each.has_debts);
}

static void test_top_of_a_chunk_is_that_of_its_members(void **state)
{
    static const uint32_t VALUES[] = {1, 12, 1024, 1025};
    struct rig *r = *state;
    for (size_t i = 0; i < sizeof VALUES / sizeof *VALUES; i++) {
        struct rng rng = rng_of_seed(i);
        rig_renew(r);
        for (one_id m = 1; m <= MEMBERS; m++)
            rig_add(r, m);
        for (uint32_t row = 0; row < ROWS; row++)
            add_order(r, &rng, row % VALUES[i]);
        rig_publish(r);
        for (uint32_t step = 1; step <= 3; step += 2) {
            compare(r, "top(order.category, 9d) = c1", step, VALUES[i] <= 1024);
            compare(r, "top(order.category by amount, 9d) = c1", step, VALUES[i] <= 1024);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(test_top_of_a_chunk_is_that_of_its_members)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
