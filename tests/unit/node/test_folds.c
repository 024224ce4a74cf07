#include <core/turn/folds.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct folds_need SMALL = {10, 1}, ROOM = {100, 10};

static void test_further_folds_need_a_thread_and_known_room(void **state)
{
    (void)state;
    for (unsigned loops = 1; loops <= 16; loops++) {
        struct folds f = {0};
        assert_true(folds_begin(&f, loops, SMALL));
        assert_false(folds_begin(&f, loops, SMALL));
        f.room = ROOM;
        unsigned n = 1;
        while (folds_begin(&f, loops, SMALL))
            n++;
        assert_int_equal(n, 1 + (loops > 4) + (loops > 8) + (loops > 12));
        folds_end(&f, SMALL);
        assert_true(folds_begin(&f, loops, SMALL));
    }
}

static void test_a_fold_without_room_gets_to_run_alone(void **state)
{
    (void)state;
    static const struct folds_need LARGE[] = {{91, 1}, {10, 10}, {1000, 1000}};
    for (size_t i = 0; i < sizeof LARGE / sizeof *LARGE; i++) {
        struct folds f = {0};
        assert_true(folds_begin(&f, 16, SMALL));
        f.room = ROOM;
        assert_false(folds_begin(&f, 16, LARGE[i]));
        assert_false(folds_begin(&f, 16, SMALL));
        folds_end(&f, SMALL);
        assert_true(folds_begin(&f, 16, LARGE[i]));
        f.room = ROOM;
        assert_false(folds_begin(&f, 16, SMALL));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_further_folds_need_a_thread_and_known_room),
        cmocka_unit_test(test_a_fold_without_room_gets_to_run_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
