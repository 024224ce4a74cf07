#include <base/grid.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

static void assert_prints(struct grid *g, const char *layout, const char *rows, const char *wanted)
{
    char *text;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    (void)fputs(rows, grid_begin(g, out, layout));
    grid_end(g);
    assert_int_equal(fclose(out), 0);
    assert_string_equal(text, wanted);
    free(text);
}

static void test_chinese_text_takes_two_columns(void **state)
{
    (void)state;
    assert_prints(&(struct grid){0}, "<  >  ", "city\tn\tnote\n乌鲁木齐\t7\tx\nKöln\t１２\ty\n",
                  "city         n  note\n"
                  "乌鲁木齐     7  x\n"
                  "Köln      １２  y\n");
    assert_prints(&(struct grid){0}, "<6 ", "上海\ta\nb\tc\n", "上海   a\nb      c\n");
}

static void test_a_wide_cell_of_a_fixed_column_pushes_only_its_line(void **state)
{
    (void)state;
    assert_prints(&(struct grid){0}, "<2 >2", "long\t1\t\na\t2\t\n", "long  1\na   2\n");
}

static void test_no_line_ends_with_padding(void **state)
{
    (void)state;
    assert_prints(&(struct grid){0}, " <3 >3 <3 ", "a\t\t\t\n\t\tc\t\n\t\n", " a\n         c\n\n");
}

static void test_text_outside_of_cells_widens_nothing(void **state)
{
    (void)state;
    assert_prints(&(struct grid){0}, "  < < ", "a\tb\tc\na long line\nd\tthe rest\n",
                  "  a b c\na long line\n  d the rest\n");
    assert_prints(&(struct grid){0}, "<", "", "");
}

static void test_further_cells_repeat_the_last_column(void **state)
{
    (void)state;
    assert_prints(&(struct grid){0}, "<2 >3 ", "a\t1\t2\t3\t\n", "a    1   2   3\n");
}

static void test_columns_keep_their_width_for_the_next_page(void **state)
{
    (void)state;
    struct grid g = {0};
    (void)fputs("four\t1\t\n", grid_begin(&g, NULL, " <  >3 "));
    assert_int_equal(grid_end(&g), 11);
    assert_prints(&g, " <  >3 ", "a\t2\t\n", " a       2\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_chinese_text_takes_two_columns),
        cmocka_unit_test(test_a_wide_cell_of_a_fixed_column_pushes_only_its_line),
        cmocka_unit_test(test_no_line_ends_with_padding),
        cmocka_unit_test(test_text_outside_of_cells_widens_nothing),
        cmocka_unit_test(test_further_cells_repeat_the_last_column),
        cmocka_unit_test(test_columns_keep_their_width_for_the_next_page),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
