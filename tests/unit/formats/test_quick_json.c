/* The quick reader gives exactly what jansson gives, on valid and on damaged texts. */
#include "quick_json.h"

#include <base/rng.h>
#include <effort.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static const char *const TEXTS[] = {
    "{}",
    " {\"a\" : [ ] ,\t\"b\":{ },\"c\":[true,false,null,[1],{\"a\":2}]}\r\n",
    "{\"ids\":{\"card\":\"62\"},\"event\":{\"lines\":[{\"sku\":\"奶粉😀\",\"amount\":12.50}]}}",
    "{\"k\\u00e9\\\"\":\"\\ud83d\\ude00\\n\\\\\",\"\":\"\",\"a\":1,\"b\":2}",
    "{\"a\":[0,-0,-0.0,0.1,-10,1e3,1.5E-7,999999999999999,9223372036854775807]}",
    "{\"a\":[110.00000000000001,0.00000000000001,1234567.12345678,-9223372036854775808]}",
};

/* The text is copied, so that a read beyond it is noticed. True: it is an object. */
static bool check(const char *text, size_t len, size_t flags)
{
    char *copy = memcpy(malloc(len + (len == 0)), text, len);
    json_t *ours = quick_json_load(bytes_of(copy, len), flags);
    json_t *theirs = json_loadb(copy, len, flags, NULL);
    bool is_object = json_is_object(theirs);
    if ((ours != NULL) != is_object)
        fail_msg("%s: %.*s", ours ? "taken" : "refused", (int)len, text);
    if (ours) {
        char *a = json_dumps(ours, 0), *b = json_dumps(theirs, 0);
        assert_string_equal(a, b);
        free(a);
        free(b);
    }
    json_decref(ours);
    json_decref(theirs);
    free(copy);
    return is_object;
}

static void test_valid_and_cut_texts(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof TEXTS / sizeof *TEXTS; i++) {
        assert_true(check(TEXTS[i], strlen(TEXTS[i]), JSON_REJECT_DUPLICATES));
        for (size_t len = 0; len < strlen(TEXTS[i]); len++)
            (void)check(TEXTS[i], len, 0);
    }
}

static void test_damaged_texts(void **state)
{
    static const char SIGNS[] = "{}[]\",:\\ \t-+.eE0019abu\x01\x7f\x80\xa0\xc0\xed\xf4\xff";
    struct rng rng = rng_of_seed(1);
    unsigned valid = 0, rounds = effort(30000);
    (void)state;
    for (unsigned i = 0; i < rounds; i++) {
        char text[256];
        size_t len = (size_t)snprintf(text, sizeof text, "%s",
                                      TEXTS[rng_below(&rng, sizeof TEXTS / sizeof *TEXTS)]);
        for (uint64_t n = 1 + rng_below(&rng, 2); n > 0; n--) {
            size_t at = rng_below(&rng, len), removed = rng_below(&rng, 2);
            size_t added = !removed || rng_below(&rng, 2);
            memmove(text + at + added, text + at + removed, len - at - removed);
            len = len + added - removed;
            if (added)
                text[at] = SIGNS[rng_below(&rng, sizeof SIGNS - 1)];
        }
        valid += check(text, len, i % 2 ? JSON_REJECT_DUPLICATES : 0);
    }
    assert_in_range(valid, rounds / 20, rounds / 2);
}

static void test_decimals_are_rounded_alike(void **state)
{
    struct rng rng = rng_of_seed(1);
    (void)state;
    for (unsigned i = 0; i < effort(10000); i++) {
        char text[64];
        int len =
            snprintf(text, sizeof text, "{\"a\":%u.%0*u}", (unsigned)rng_below(&rng, 1u << i % 31),
                     (int)(i % 12), (unsigned)rng_below(&rng, 1u << i % 29));
        assert_true(check(text, (size_t)len, 0));
    }
}

static void test_duplicates_nul_bytes_and_deep_nesting(void **state)
{
    static const char TWICE[] = "{\"a\":1,\"b\":2,\"\\u0061\":3}";
    static char deep[100000] = "{\"a\":";
    (void)state;
    assert_true(check(TWICE, strlen(TWICE), 0));
    assert_false(check(TWICE, strlen(TWICE), JSON_REJECT_DUPLICATES));
    assert_false(check("{\"a\0b\":1}", 9, 0));
    assert_false(check("{\"a\\u0000b\":1}", 14, 0));
    assert_false(check("{}\0", 3, 0));
    memset(deep + 5, '[', sizeof deep - 5);
    assert_false(check(deep, sizeof deep, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_valid_and_cut_texts),
        cmocka_unit_test(test_damaged_texts),
        cmocka_unit_test(test_decimals_are_rounded_alike),
        cmocka_unit_test(test_duplicates_nul_bytes_and_deep_nesting),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
