/* A review explains a router's refusal by its code. */
#include "result.h"
#include "stage.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void refuse(struct review *r, const char *text)
{
    struct oneid_result *result = result_of_error(ONEID_ERR_INVALID, text);
    assert_int_equal(r->stage->excuse(r, result), r->stage->excuse == effect_excuse);
    oneid_result_free(result);
}

static bool blames_steps(const char *text)
{
    enum { COUNTS = 4 }; /* the stage */
    struct arena arena = {0};
    struct review r;
    review_start_dry_run(&r, &arena, &(struct automation){.name = "a", .when = "true"}, NULL, false,
                         false);
    r.stage += COUNTS;
    refuse(&r, text);
    arena_close(&arena);
    return r.code == ONEID_ERR_CONFLICT;
}

static void test_only_an_unknown_event_is_that_of_steps(void **state)
{
    (void)state;
    assert_true(blames_steps("measure: column 13: unknown event 'step'"));
    assert_true(blames_steps("measure: column 13: unknown event; did you mean 'stop'?"));
    assert_false(blames_steps("measure: column 13: unknown trait 'event'"));
    assert_false(blames_steps("measure: column 13: unknown segment 'unknown event'"));
}

static void test_the_effect_drops_only_the_routers_column(void **state)
{
    (void)state;
    static const struct review_stage STAGE = {.excuse = effect_excuse};
    static const char *const CASES[][2] = {
        {"measure: column 41: unknown event 'a'; did you mean 'b'?",
         "of: unknown event 'a'; did you mean 'b'?"},
        {"'column 1: a' is busy: wait", "of: 'column 1: a' is busy: wait"},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct arena arena = {0};
        struct review r = {.arena = &arena, .stage = &STAGE};
        refuse(&r, CASES[i][0]);
        assert_string_equal(r.error, CASES[i][1]);
        arena_close(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_an_unknown_event_is_that_of_steps),
        cmocka_unit_test(test_the_effect_drops_only_the_routers_column),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
