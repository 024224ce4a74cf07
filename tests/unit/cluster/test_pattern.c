#include "pattern.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void expect(const char *pattern, const char *value, bool matches)
{
    if (pattern_matches(bytes_of_str(pattern), bytes_of_str(value)) != matches)
        fail_msg("'%s' and '%s'", pattern, value);
}

static void test_pattern_matches(void **state)
{
    (void)state;
    static const struct {
        const char *pattern, *value;
        bool matches;
    } T[] = {
        {"abc", "abc", true},
        {"abc", "ABC", true},
        {"abc", "ab", false},
        {"abc", "abcd", false},
        {"", "", true},
        {"", "a", false},
        {"*", "", true},
        {"*", "anything", true},
        {"a*", "a", true},
        {"a*", "ba", false},
        {"*a", "ba", true},
        {"*a", "ab", false},
        {"*a*b*", "xxaxxbxx", true},
        {"*a*b*", "xxbxxa", false},
        {"*ab", "aab", true},
        {"*aab*", "aaab", true},
        {"a?c", "abc", true},
        {"a?c", "ac", false},
        {"?", "客", true},
        {"??", "客", false},
        {"*??", "客", false},
        {"*?户", "客户", true},
        {"客*", "客户", true},
        {"\\*", "*", true},
        {"\\*", "a", false},
        {"\\?b", "?b", true},
        {"\\\\", "\\", true},
        {"\\a", "a", true},
        {"a\\", "a\\", true},
        {"noreply@*", "NoReply@x.com", true},
        {"+86138000?????", "+8613800012345", true},
    };
    for (size_t i = 0; i < sizeof T / sizeof *T; i++)
        expect(T[i].pattern, T[i].value, T[i].matches);
}

static void test_pattern_worst_case_ends(void **state)
{
    (void)state;
    char pattern[65] = "", value[257] = "";
    for (size_t i = 0; i < 64; i++)
        pattern[i] = i % 2 ? 'a' : '*';
    pattern[63] = 'b';
    memset(value, 'a', 256);
    expect(pattern, value, false);
    value[255] = 'b';
    expect(pattern, value, true);
}

static void test_pattern_literals(void **state)
{
    (void)state;
    static const char *const VALUES[] = {"a", "a*b", "what?", "\\", "\\*\\", "客*户"};
    for (size_t i = 0; i < sizeof VALUES / sizeof *VALUES; i++) {
        struct buf p = {0};
        uint8_t back[32];
        struct bytes value = bytes_of_str(VALUES[i]);
        pattern_put_literal(&p, value);
        assert_false(pattern_is_wild(buf_bytes(&p)));
        assert_true(pattern_matches(buf_bytes(&p), value));
        assert_true(bytes_equal(bytes_of(back, pattern_literal(buf_bytes(&p), back)), value));
        buf_free(&p);
    }
    assert_true(pattern_is_wild(bytes_of_str("a*")));
    assert_true(pattern_is_wild(bytes_of_str("\\\\?")));
    assert_false(pattern_is_wild(bytes_of_str("\\*\\?")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pattern_matches),
        cmocka_unit_test(test_pattern_worst_case_ends),
        cmocka_unit_test(test_pattern_literals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
