/* Parameters of reads over HTTP, and the writers that fill a buffer. */
#include <formats/profile.h>
#include <formats/query.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_query_takes_lists_as_arrays_and_as_text(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct query q = {.allowed = "expr, fields, ids, limit, raw, cursor", .arena = &arena};
    const char *body =
        "\xEF\xBB\xBF{\"expr\":\"tag(a)\",\"fields\":[\"one_id\",\"count(order, 30d)\",\"city\"],"
        "\"limit\":10000,\"raw\":true,\"cursor\":null}";
    assert_int_equal(query_take_text(&q, "ids", "phone, member", NULL), ERR_OK);
    assert_int_equal(query_take_json(&q, bytes_of_str(body), NULL), ERR_OK);
    assert_string_equal(q.expr, "tag(a)");
    assert_int_equal(q.fields.n, 2);
    assert_string_equal(q.fields.names[0], "count(order, 30d)");
    assert_string_equal(q.ids.names[1], "member");
    assert_int_equal(q.limit, 10000);
    assert_true(q.raw);
    assert_null(q.cursor);
    assert_int_equal(query_take_text(&q, "limit", "1", NULL), ERR_INVALID);
    arena_close(&arena);
}

static void test_the_commas_of_a_case_stay_in_its_name(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct query q = {.allowed = "fields", .arena = &arena};
    const char *list = "id:a,id:b, CASE x > 1: a, y in (1, 2): b, else c , case,else";
    assert_int_equal(query_take_text(&q, "fields", list, NULL), ERR_OK);
    assert_int_equal(q.fields.n, 5);
    assert_string_equal(q.fields.names[1], "id:b");
    assert_string_equal(q.fields.names[2], "CASE x > 1: a, y in (1, 2): b, else c");
    assert_string_equal(q.fields.names[4], "else");
    arena_close(&arena);
}

static void test_query_refuses_without_repeating_the_input(void **state)
{
    static const char *const BODIES[] = {"{\"1390\":1}",
                                         "{\"key\":1390}",
                                         "{\"key\":\"1390",
                                         "[\"1390\"]",
                                         "{\"expr\":\"1390\"}",
                                         "{\"key\":\"1390\\u0000\"}",
                                         "{\"key\":\"1390\",\"key\":\"\"}",
                                         "{\"limit\":0}",
                                         "{\"limit\":-1}",
                                         "{\"limit\":4294967297}",
                                         "{\"limit\":1.5}",
                                         "{\"fields\":[1390]}",
                                         "{\"fields\":\"a,,b\"}",
                                         "{\"fields\":[\"\"]}"};
    (void)state;
    for (size_t i = 0; i < sizeof BODIES / sizeof *BODIES; i++) {
        struct arena arena = {0};
        struct error err;
        struct query q = {.allowed = "key, fields, limit", .arena = &arena};
        assert_int_equal(query_take_json(&q, bytes_of_str(BODIES[i]), &err), ERR_INVALID);
        assert_null(strstr(err.msg, "1390"));
        arena_close(&arena);
    }
}

static void test_emit_writes_extreme_values_to_a_buffer(void **state)
{
    (void)state;
    struct buf text = {0};
    struct emit e;
    emit_init_buf(&e, &text);
    emit_array(&e, NULL);
    emit_integer(&e, NULL, INT64_MIN);
    emit_unsigned(&e, NULL, UINT64_MAX);
    emit_integer(&e, NULL, 0);
    emit_string(&e, NULL, "a\x01\"\xFF");
    emit_end(&e);
    buf_put_u8(&text, 0);
    assert_string_equal(
        (const char *)text.data,
        "[-9223372036854775808,18446744073709551615,0,\"a\\u0001\\\"\xEF\xBF\xBD\"]\n");
    buf_free(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_query_takes_lists_as_arrays_and_as_text),
        cmocka_unit_test(test_the_commas_of_a_case_stay_in_its_name),
        cmocka_unit_test(test_query_refuses_without_repeating_the_input),
        cmocka_unit_test(test_emit_writes_extreme_values_to_a_buffer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
