#include "phone.h"

#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct phone {
    const char *text, *number; /* NULL: IDENTITY_BAD_FORM; "": IDENTITY_BLOCKED */
};

static void expect(const char *country, const struct phone *t)
{
    uint8_t out[PHONE_SIZE], again[PHONE_SIZE];
    size_t n = 0, m = 0;
    const struct phone_plan *home = phone_plan_of(country);
    enum identity_verdict v = phone_normalize(home, bytes_of_str(t->text), out, &n);
    enum identity_verdict expected = !t->number      ? IDENTITY_BAD_FORM
                                     : !t->number[0] ? IDENTITY_BLOCKED
                                                     : IDENTITY_OK;
    if (v != expected ||
        (v == IDENTITY_OK && !bytes_equal(bytes_of(out, n), bytes_of_str(t->number))))
        fail_msg("'%s' in %s gave %d '%.*s'", t->text, country, v, (int)n, (const char *)out);
    if (v != IDENTITY_OK)
        return;
    assert_int_equal(phone_normalize(home, bytes_of(out, n), again, &m), IDENTITY_OK);
    assert_true(bytes_equal(bytes_of(out, n), bytes_of(again, m)));
}

static void test_phone_writings_of_a_chinese_mobile(void **state)
{
    (void)state;
    static const char *const SAME[] = {"13900060001",
                                       "+86 139-0006-0001",
                                       "0086 13900060001",
                                       "1390006 0001",
                                       "１３９０００６０００１",
                                       "139\xC2\xA0"
                                       "0006\xC2\xA0"
                                       "0001",
                                       "\u202d139 0006 0001\u202c",
                                       "013900060001",
                                       "8613900060001",
                                       "86-139-0006-0001",
                                       "+86 0139 0006 0001",
                                       "＋８６ 13900060001",
                                       "(+86)13900060001",
                                       "+0086 13900060001",
                                       "tel:+86-139-0006-0001",
                                       "'13900060001",
                                       "139.0006.0001",
                                       "\u2066139‑0006‑0001\u2069",
                                       "139\u200b00060001",
                                       "\xEF\xBB\xBF"
                                       "13900060001",
                                       "١٣٩٠٠٠٦٠٠٠١"};
    for (size_t i = 0; i < sizeof SAME / sizeof *SAME; i++)
        expect("CN", &(struct phone){SAME[i], "+8613900060001"});
}

static void test_phone_of_countries(void **state)
{
    (void)state;
    static const struct {
        const char *country;
        struct phone phone;
    } T[] = {
        {"CN", {"+1 380 234 5678", "+13802345678"}},
        {"CN", {"+86 138 0234 5678", "+8613802345678"}},
        {"CN", {"001 380 234 5678", "+13802345678"}},
        {"CN", {"021-62345678", "+862162345678"}},
        {"CN", {"0755-12345678", "+8675512345678"}},
        {"CN", {"+852 6123 4567", "+85261234567"}},
        {"CN", {"+886 0912 345 678", "+886912345678"}},
        {"US", {"(415) 555-2671", "+14155552671"}},
        {"CA", {"1 415 555 2671", "+14155552671"}},
        {"US", {"138 0234 5678", "+13802345678"}},
        {"GB", {"+44 (0)20 7946 0958", "+442079460958"}},
        {"GB", {"020 7946 0958", "+442079460958"}},
        {"DE", {"0171 1234567", "+491711234567"}},
        {"DE", {"491711234567", "+491711234567"}},
        {"RU", {"8 (912) 345-67-89", "+79123456789"}},
        {"RU", {"812 345-67-89", "+78123456789"}},
        {"KZ", {"+7 912 3456789", "+79123456789"}},
        {"BY", {"8 029 491-19-11", "+375294911911"}},
        {"IT", {"06 6982 1234", "+390669821234"}},
        {"IT", {"+39 06 6982 1234", "+390669821234"}},
        {"HU", {"06 20 123 4567", "+36201234567"}},
        {"IN", {"9123456789", "+919123456789"}},
        {"HK", {"6123 4567", "+85261234567"}},
        {"JP", {"090-1234-5678", "+819012345678"}},
        {"CN", {"021-62345678 ext. 12", "+862162345678;ext=12"}},
        {"CN", {"021-62345678转12", "+862162345678;ext=12"}},
        {"CN", {"tel:+862162345678;ext=012", "+862162345678;ext=012"}},
    };
    for (size_t i = 0; i < sizeof T / sizeof *T; i++)
        expect(T[i].country, &T[i].phone);
}

static void test_phone_refuses(void **state)
{
    (void)state;
    static const struct phone T[] = {
        {"", NULL},
        {"+", NULL},
        {"(...)", NULL},
        {"abc", NULL},
        {"12", ""},
        {"95588", NULL},                 /* a bank */
        {"62345678", NULL},              /* without its city: one number in many */
        {"1390005000", "+861390005000"}, /* ten digits may be a fixed line */
        {"139000500011", NULL},
        {"+999 1234567", NULL},
        {"+86", NULL},
        {"+86 139", NULL},
        {"+1 239", NULL},
        {"138001380a0", NULL},
        {"138+00138000", NULL},
        {"++8613800138000", NULL},
        {"13900050001,13900050002", NULL},
        {"13900050001/13900050002", NULL},
        {"13900050001x", NULL},
        {"13900050001x12345678", NULL},
        {"+0000 0000-0000", ""},
        {"11111111111", ""},
        {"+86 12345678901", ""},
        {"1234567890", ""},
        {"12345678901234567890123456789012345678901", NULL},
    };
    for (size_t i = 0; i < sizeof T / sizeof *T; i++)
        expect("CN", &T[i]);
}

/* A normalised number normalises to itself, in every country. */
static void test_phone_of_its_own_form_stays(void **state)
{
    (void)state;
    static const char ALPHABET[] = "0123456789000011118888+-( )x";
    struct rng r = rng_of_seed(7);
    for (size_t i = 0; i < 200000; i++) {
        char text[24];
        uint8_t out[PHONE_SIZE], again[PHONE_SIZE];
        size_t len = rng_below(&r, sizeof text), n = 0, m = 0;
        const struct phone_plan *home = &PHONE_PLANS[rng_below(&r, PHONE_PLANS_COUNT)];
        for (size_t k = 0; k < len; k++)
            text[k] = ALPHABET[rng_below(&r, sizeof ALPHABET - 1)];
        if (phone_normalize(home, bytes_of(text, len), out, &n) != IDENTITY_OK)
            continue;
        assert_true(n <= PHONE_SIZE);
        if (phone_normalize(home, bytes_of(out, n), again, &m) != IDENTITY_OK || n != m ||
            memcmp(out, again, n) != 0)
            fail_msg("'%.*s' at +%d: '%.*s'", (int)len, text, home->code, (int)n, (char *)out);
    }
}

static void test_phone_plans_are_sound(void **state)
{
    (void)state;
    for (size_t i = 0; i < PHONE_PLANS_COUNT; i++) {
        const struct phone_plan *p = &PHONE_PLANS[i];
        assert_true(i == 0 || PHONE_PLANS[i - 1].code < p->code);
        assert_int_equal(p->mobile & ~p->lengths, 0);
        assert_true(p->lengths != 0 && strlen(p->regions) % 3 != 1);
    }
    assert_int_equal(phone_plan_of("CN")->code, 86);
    assert_int_equal(phone_plan_of("VI")->code, 1);
    assert_null(phone_plan_of("XX"));
    assert_null(phone_plan_of("cn"));
    assert_null(phone_plan_of(""));
    assert_null(phone_plan_of("S "));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_phone_writings_of_a_chinese_mobile),
        cmocka_unit_test(test_phone_of_countries),
        cmocka_unit_test(test_phone_refuses),
        cmocka_unit_test(test_phone_of_its_own_form_stays),
        cmocka_unit_test(test_phone_plans_are_sound),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
