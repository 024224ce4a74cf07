#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <base/rng.h>
#include <cluster/schema.h>

#include <string.h>

struct normal {
    enum normalize how;
    const char *raw;
    enum identity_verdict verdict;
    const char *value; /* with IDENTITY_OK */
};

/* Normalises within `ns` and checks that doing it once more changes nothing. */
static void expect_normal(const struct schema_namespace *ns, const struct normal *t)
{
    struct arena arena = {0};
    struct bytes v = bytes_of_str("untouched"), again;
    enum identity_verdict verdict = schema_normalize(ns, bytes_of_str(t->raw), &arena, &v);
    const char *expected = t->verdict == IDENTITY_OK ? t->value : "untouched";
    if (verdict != t->verdict || !bytes_equal(v, bytes_of_str(expected)))
        fail_msg("'%s' gave %d '%.*s'", t->raw, verdict, (int)v.len, (const char *)v.data);
    if (verdict == IDENTITY_OK) {
        assert_int_equal(schema_normalize(ns, v, &arena, &again), IDENTITY_OK);
        assert_true(bytes_equal(v, again));
    }
    arena_close(&arena);
}

static void test_normalize_table(void **state)
{
    (void)state;
    static const struct normal T[] = {
        {NORMALIZE_NONE, "Ab", IDENTITY_OK, "Ab"},
        {NORMALIZE_NONE, " \t\r\n\v\fA b \n", IDENTITY_OK, "A b"},
        {NORMALIZE_NONE, "　 　客户　", IDENTITY_OK, "客户"},
        {NORMALIZE_NONE, "\u202d\u200b\uFEFFM1\u2069\x01\u00a0", IDENTITY_OK, "M1"},
        {NORMALIZE_NONE, "", IDENTITY_EMPTY, NULL},
        {NORMALIZE_NONE, " 　\u200b ", IDENTITY_EMPTY, NULL},
        {NORMALIZE_NONE, "a\xff", IDENTITY_NOT_UTF8, NULL},
        {NORMALIZE_NONE, "\xe3\x80", IDENTITY_NOT_UTF8, NULL},
        {NORMALIZE_NONE, "10001.0", IDENTITY_OK, "10001"},
        {NORMALIZE_NONE, "10001.00", IDENTITY_OK, "10001"},
        {NORMALIZE_NONE, "10001.000", IDENTITY_OK, "10001.000"},
        {NORMALIZE_NONE, "10001.5", IDENTITY_OK, "10001.5"},
        {NORMALIZE_NONE, "v1.0", IDENTITY_OK, "v1.0"},
        {NORMALIZE_NONE, "1.39E+10", IDENTITY_ROUNDED, NULL},
        {NORMALIZE_NONE, "1,39E+10", IDENTITY_ROUNDED, NULL},
        {NORMALIZE_NONE, "1.39E10", IDENTITY_ROUNDED, NULL},
        {NORMALIZE_NONE, "'1.39E+10", IDENTITY_ROUNDED, NULL},
        {NORMALIZE_NONE, "2e+12", IDENTITY_ROUNDED, NULL},
        {NORMALIZE_NONE, "2e12", IDENTITY_OK, "2e12"}, /* an id in hex */
        {NORMALIZE_LOWER, "AbZ", IDENTITY_OK, "abz"},
        {NORMALIZE_LOWER, "abz", IDENTITY_OK, "abz"},
        {NORMALIZE_LOWER, "[@`{", IDENTITY_OK, "[@`{"},
        {NORMALIZE_LOWER, "ÄB", IDENTITY_OK, "Äb"},
        {NORMALIZE_EMAIL, " Li.Lei@Example.COM ", IDENTITY_OK, "li.lei@example.com"},
        {NORMALIZE_EMAIL, "li.lei＠example.com", IDENTITY_OK, "li.lei@example.com"},
        {NORMALIZE_EMAIL, "ｌi.lei@example。com..", IDENTITY_OK, "li.lei@example.com"},
        {NORMALIZE_EMAIL, "li\u200blei@example.com", IDENTITY_OK, "lilei@example.com"},
        {NORMALIZE_EMAIL, "mailto:Li@example.com", IDENTITY_OK, "li@example.com"},
        {NORMALIZE_EMAIL, "李雷@例子.中国", IDENTITY_OK, "李雷@例子.中国"},
        {NORMALIZE_EMAIL, "a@b", IDENTITY_OK, "a@b"},
        {NORMALIZE_EMAIL, "a", IDENTITY_BAD_FORM, NULL},
        {NORMALIZE_EMAIL, "@", IDENTITY_BAD_FORM, NULL},
        {NORMALIZE_EMAIL, "@b", IDENTITY_BAD_FORM, NULL},
        {NORMALIZE_EMAIL, "a@", IDENTITY_BAD_FORM, NULL},
        {NORMALIZE_EMAIL, "a@.", IDENTITY_BAD_FORM, NULL},
        {NORMALIZE_EMAIL, "a@b@c", IDENTITY_BAD_FORM, NULL},
        {NORMALIZE_EMAIL, "a@@c", IDENTITY_BAD_FORM, NULL},
        {NORMALIZE_EMAIL, "li lei@example.com", IDENTITY_BAD_FORM, NULL},
        {NORMALIZE_EMAIL, "a@b,c@d", IDENTITY_BAD_FORM, NULL},
        {NORMALIZE_PHONE, "13800138000", IDENTITY_OK, "+8613800138000"},
        {NORMALIZE_PHONE, "13900050001.0", IDENTITY_OK, "+8613900050001"},
        {NORMALIZE_PHONE, "1.39E+10", IDENTITY_ROUNDED, NULL},
        {NORMALIZE_PHONE, "138****8000", IDENTITY_BLOCKED, NULL},
        {NORMALIZE_PHONE, "call me", IDENTITY_BAD_FORM, NULL},
    };
    for (size_t i = 0; i < sizeof T / sizeof *T; i++) {
        struct schema_namespace ns = {.normalize = T[i].how};
        expect_normal(&ns, &T[i]);
    }
}

static void test_normalize_blocks_what_is_nobody_everywhere(void **state)
{
    (void)state;
    static const char *const BLOCKED[] = {"empty",
                                          "null",
                                          "none",
                                          "nil",
                                          "undefined",
                                          "unknown",
                                          "anonymous",
                                          "guest",
                                          "n/a",
                                          "na",
                                          "nan",
                                          "-",
                                          "0",
                                          "000",
                                          "00000000000",
                                          "----",
                                          "xxxx",
                                          "XxXx",
                                          "****",
                                          " NULL ",
                                          "Guest",
                                          "　Unknown　",
                                          "\"null\"",
                                          "'None'",
                                          "\" undefined \"",
                                          "\"\"",
                                          "[object Object]",
                                          "NaN",
                                          "true",
                                          "False",
                                          "0.0",
                                          "-1",
                                          "<null>",
                                          "(null)",
                                          "#N/A",
                                          "#VALUE!",
                                          "test",
                                          "00000000-0000-0000-0000-000000000000",
                                          "00:00:00:00:00:00",
                                          "1111111111",
                                          "ffffffff-ffff-ffff-ffff-ffffffffffff",
                                          "02:00:00:00:00:00",
                                          "9774d56d682e549c",
                                          "张**",
                                          "*三",
                                          "138****5678",
                                          "l＊@x.com",
                                          "张●",
                                          "匿名用户",
                                          "未知",
                                          "{{customer.id}}",
                                          "${id}",
                                          "#DIV/0!",
                                          "########",
                                          "<NA>",
                                          "(not set)",
                                          "/",
                                          "—",
                                          "??",
                                          "０",
                                          "ＮＵＬＬ",
                                          "“null”",
                                          "\\\"null\\\"",
                                          "微信用户",
                                          "138xxxx5678",
                                          "D41D8CD98F00B204E9800998ECF8427E"};
    for (size_t i = 0; i < sizeof BLOCKED / sizeof *BLOCKED; i++) {
        for (int how = NORMALIZE_NONE; how <= NORMALIZE_EMAIL; how++) {
            struct schema_namespace ns = {.normalize = (enum normalize)how};
            struct normal t = {.raw = BLOCKED[i], .verdict = IDENTITY_BLOCKED};
            expect_normal(&ns, &t);
        }
    }
}

static void test_normalize_does_not_block_what_only_resembles(void **state)
{
    (void)state;
    static const char *const FINE[] = {"xxx",
                                       "0001",
                                       "0x0x",
                                       "1111",
                                       "88888888",
                                       "aaaaaaaaaaaa",
                                       "nulls",
                                       "not null",
                                       "n",
                                       "1",
                                       "10000000",
                                       "\"M1\"",
                                       "object",
                                       "张三",
                                       "nu ll",
                                       "{1}",
                                       "1e10",
                                       "#1",
                                       "Ｍ１",
                                       "11010519491231002X",
                                       "0000000100000000"};
    for (size_t i = 0; i < sizeof FINE / sizeof *FINE; i++) {
        struct schema_namespace ns = {.normalize = NORMALIZE_NONE};
        struct normal t = {.raw = FINE[i], .verdict = IDENTITY_OK, .value = FINE[i]};
        expect_normal(&ns, &t);
    }
}

static void test_normalize_blocks_the_namespaces_own_values(void **state)
{
    (void)state;
    struct bytes of_phones[] = {bytes_of_str("+8613800000000"), bytes_of_str("+86400*")};
    struct bytes of_members[] = {bytes_of_str("demo"), bytes_of_str("trial-??")};
    struct schema_namespace phone = {.normalize = NORMALIZE_PHONE, .block = of_phones};
    struct schema_namespace member = {.block = of_members};
    phone.n_block = member.n_block = 2;
    const struct normal phones[] = {
        {.raw = "13800000000", .verdict = IDENTITY_BLOCKED},
        {.raw = "+86 138 0000 0000", .verdict = IDENTITY_BLOCKED},
        {.raw = "400-123-4567", .verdict = IDENTITY_BLOCKED},
        {.raw = "13800000001", .verdict = IDENTITY_OK, .value = "+8613800000001"}};
    const struct normal members[] = {{.raw = " DemO", .verdict = IDENTITY_BLOCKED},
                                     {.raw = "Trial-客1", .verdict = IDENTITY_BLOCKED},
                                     {.raw = "trial-1", .verdict = IDENTITY_OK, .value = "trial-1"},
                                     {.raw = "demo1", .verdict = IDENTITY_OK, .value = "demo1"}};
    for (size_t i = 0; i < 4; i++) {
        expect_normal(&phone, &phones[i]);
        expect_normal(&member, &members[i]);
    }
}

static void test_normalize_bounds_the_length(void **state)
{
    (void)state;
    char text[IDENTITY_VALUE_MAX + 3];
    struct schema_namespace ns = {.normalize = NORMALIZE_NONE};
    memset(text, 'a', sizeof text);
    text[0] = ' ';
    text[IDENTITY_VALUE_MAX + 1] = ' ';
    text[IDENTITY_VALUE_MAX + 2] = '\0';
    struct arena arena = {0};
    struct bytes v;
    assert_int_equal(schema_normalize(&ns, bytes_of_str(text), &arena, &v), IDENTITY_OK);
    assert_int_equal(v.len, IDENTITY_VALUE_MAX);
    text[IDENTITY_VALUE_MAX + 1] = 'a';
    assert_int_equal(schema_normalize(&ns, bytes_of_str(text), &arena, &v), IDENTITY_TOO_LONG);
    memset(text, '1', sizeof text);
    text[0] = '2';
    for (int how = NORMALIZE_PHONE; how <= NORMALIZE_EMAIL; how++) {
        ns.normalize = (enum normalize)how;
        assert_int_equal(schema_normalize(&ns, bytes_of(text, IDENTITY_VALUE_MAX), &arena, &v),
                         IDENTITY_BAD_FORM);
    }
    arena_close(&arena);
}

static void test_normalize_without_room_for_the_result(void **state)
{
    (void)state;
    struct arena full;
    struct bytes v;
    arena_init(&full, 1);
    struct schema_namespace ns = {.normalize = NORMALIZE_LOWER};
    assert_int_equal(schema_normalize(&ns, bytes_of_str("AB"), &full, &v), IDENTITY_TOO_LONG);
    /* A value that is already normal is borrowed. */
    assert_int_equal(schema_normalize(&ns, bytes_of_str("ab"), &full, &v), IDENTITY_OK);
    ns.normalize = NORMALIZE_PHONE;
    assert_int_equal(schema_normalize(&ns, bytes_of_str("13800138000"), &full, &v),
                     IDENTITY_TOO_LONG);
    arena_close(&full);
}

/* Normalising is idempotent for any input. */
static void test_normalize_twice_is_once(void **state)
{
    (void)state;
    static const char *const PIECES[] = {"0",  "1", ".0", ".",   "+", "E",      "e",  "*",
                                         "a",  "@", "\"", " ",   "-", "\u200b", "　", "＠",
                                         "。", "x", "86", "138", "9", "客"};
    struct rng r = rng_of_seed(11);
    for (size_t i = 0; i < 100000; i++) {
        char text[64] = "";
        struct arena arena = {0};
        struct bytes v, again;
        for (size_t n = rng_below(&r, 14); n > 0; n--)
            strcat(text, PIECES[rng_below(&r, sizeof PIECES / sizeof *PIECES)]);
        struct schema_namespace ns = {.normalize = (enum normalize)rng_below(&r, 4)};
        if (schema_normalize(&ns, bytes_of_str(text), &arena, &v) == IDENTITY_OK &&
            (schema_normalize(&ns, v, &arena, &again) != IDENTITY_OK || !bytes_equal(v, again)))
            fail_msg("'%s' (%d) gave '%.*s'", text, ns.normalize, (int)v.len, (const char *)v.data);
        arena_close(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_normalize_table),
        cmocka_unit_test(test_normalize_blocks_what_is_nobody_everywhere),
        cmocka_unit_test(test_normalize_does_not_block_what_only_resembles),
        cmocka_unit_test(test_normalize_blocks_the_namespaces_own_values),
        cmocka_unit_test(test_normalize_bounds_the_length),
        cmocka_unit_test(test_normalize_without_room_for_the_result),
        cmocka_unit_test(test_normalize_twice_is_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
