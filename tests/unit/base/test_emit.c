#include <base/emit.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void expect(struct buf *out, const char *text)
{
    buf_put_u8(out, 0);
    assert_string_equal((const char *)out->data, text);
    buf_free(out);
}

static void test_amounts_have_the_digits_of_printf(void **state)
{
    (void)state;
    for (int64_t n = 1; n < 1000000000000000; n += 1 + n / 1000) {
        struct buf out = {0};
        struct emit e;
        char text[40];
        double v = (double)(n % 3 ? n : -n) / (n % 7 ? 100 : 1000);
        (void)snprintf(text, sizeof text, "%.15g", v);
        emit_init_buf(&e, &out);
        emit_real(&e, NULL, v);
        expect(&out, text);
    }
}

static void test_texts_of_each_length_are_escaped(void **state)
{
    static const char *const ENDS[][2] = {
        {"", ""}, {"\"", "\\\""}, {"\x7F", "\\u007f"}, {"\xFF", "\xEF\xBF\xBD"}};
    (void)state;
    for (int i = 0; i < 4 * 70; i++) {
        struct buf out = {0};
        struct emit e;
        char text[100];
        (void)snprintf(text, sizeof text, "%*s%s", i / 4, "", ENDS[i % 4][0]);
        emit_init_buf(&e, &out);
        emit_string(&e, NULL, text);
        (void)snprintf(text, sizeof text, "\"%*s%s\"", i / 4, "", ENDS[i % 4][1]);
        expect(&out, text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_amounts_have_the_digits_of_printf),
                                       cmocka_unit_test(test_texts_of_each_length_are_escaped)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
