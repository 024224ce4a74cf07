#include <restore/choice.h>

#include <cluster/generation.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Two bases with one log, a gap, a third base, one without a time, and a later generation. */
static struct archive_span SPANS[] = {
    {.base = 90, .from_ms = 100, .to_ms = 300},
    {.base = 190, .from_ms = 200, .to_ms = 300},
    {.base = 490, .from_ms = 500, .to_ms = 600},
    {.base = 690, .from_ms = 700, .to_ms = 650},
    {.base = 800, .is_salvage = true, .from_ms = 800, .to_ms = 0},
    {.generation = 7, .base = 540, .from_ms = 550, .to_ms = 560},
};

static msec_t chosen(size_t n, msec_t at_ms, bool is_rewind)
{
    const struct archive_span *span;
    struct error err;
    enum error_code rc = choice_of_span((struct spans){SPANS, n}, at_ms, is_rewind, &span, &err);
    assert_true(rc == ERR_OK || rc == ERR_NOT_FOUND);
    return rc == ERR_OK ? span->base : 0;
}

static void a_time_takes_the_latest_base_that_has_it(void **state)
{
    (void)state;
    static const msec_t CASES[][2] = {{99, 0},  {100, 90},  {199, 90},  {200, 190}, {300, 190},
                                      {301, 0}, {549, 490}, {550, 540}, {680, 0},   {800, 0}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++)
        assert_int_equal(chosen(6, CASES[i][0], false), CASES[i][1]);
}

static void the_newest_is_by_time_in_any_generation(void **state)
{
    (void)state;
    assert_int_equal(chosen(0, 0, false), 0);
    assert_int_equal(chosen(2, 0, false), 190);
    assert_int_equal(chosen(4, 0, false), 490);
    assert_int_equal(chosen(5, 0, false), 800);
    assert_int_equal(chosen(5, 0, true), 490);
    assert_int_equal(chosen(6, 0, false), 800);
    assert_int_equal(chosen(6, 0, true), 490);
}

static void a_salvage_is_void_if_the_cluster_went_on(void **state)
{
    (void)state;
    struct archive_span list[] = {{.base = 90, .from_ms = 100, .to_ms = 900},
                                  {.base = 800, .is_salvage = true, .from_ms = 800}};
    const struct archive_span *span;
    assert_int_equal(choice_of_span((struct spans){list, 2}, 0, false, &span, NULL), ERR_OK);
    assert_ptr_equal(span, &list[0]);
}

static void a_refusal_names_the_nearest_times(void **state)
{
    (void)state;
    const struct archive_span *span;
    struct error err;
    assert_int_equal(clock_set_timezone("Asia/Shanghai"), 0);
    assert_int_equal(choice_of_span((struct spans){SPANS, 6}, 400, false, &span, &err),
                     ERR_NOT_FOUND);
    assert_non_null(strstr(err.msg, "earlier time is 1970-01-01 08:00:00.300+08:00"));
    assert_non_null(strstr(err.msg, "later one 1970-01-01 08:00:00.500+08:00"));
}

static void generations_rise_whatever_the_clock_says(void **state)
{
    (void)state;
    const msec_t year_2020 = INT64_C(1577836800000);
    assert_int_equal(choice_of_generation((struct spans){SPANS, 6}, year_2020 + 9500), 9);
    assert_int_equal(choice_of_generation((struct spans){SPANS, 6}, year_2020 + 7000), 8);
    assert_int_equal(choice_of_generation((struct spans){SPANS, 5}, 0), 1);
    struct archive_span rehearsed = {.generation = 7 | GENERATION_REHEARSAL};
    assert_int_equal(choice_of_generation((struct spans){&rehearsed, 1}, year_2020 + 9500),
                     9 | GENERATION_REHEARSAL);
}

static void replicas_are_the_archives_as_far_as_the_nodes_allow(void **state)
{
    (void)state;
    static struct cluster_map map;
    /* In the archive, before it lowered them, in the file; the nodes; the result. */
    static const uint8_t CASES[][5] = {{3, 0, 1, 3, 3}, {3, 0, 1, 2, 1}, {5, 0, 1, 4, 3},
                                       {5, 0, 3, 9, 5}, {1, 0, 3, 3, 3}, {1, 3, 3, 3, 1}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct cluster_config file = {.n_replicas = CASES[i][2], .n_nodes = CASES[i][3]};
        map.n_replicas = CASES[i][0];
        map.n_tasks = CASES[i][1] != 0;
        map.tasks[0] = (struct node_task){.kind = NODE_TASK_RESHAPE,
                                          .replicas_before = CASES[i][1],
                                          .replicas_after = CASES[i][0]};
        assert_int_equal(choice_of_replicas(&map, &file), CASES[i][4]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_time_takes_the_latest_base_that_has_it),
        cmocka_unit_test(the_newest_is_by_time_in_any_generation),
        cmocka_unit_test(a_salvage_is_void_if_the_cluster_went_on),
        cmocka_unit_test(a_refusal_names_the_nearest_times),
        cmocka_unit_test(generations_rise_whatever_the_clock_says),
        cmocka_unit_test(replicas_are_the_archives_as_far_as_the_nodes_allow)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
