/* A kind of coupon: its definition, its days, the test of an order, and a router's copy. */
#include <cluster/schema_version.h>
#include <proto/coupon_kinds.h>
#include <proto/earn_rules.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define VALID "title: t, valid: {days: 7}, "
#define YUAN(n) ((decimal_t)((n)*DECIMAL_ONE))

static const char SCHEMA[] =
    "timezone: UTC\n"
    "identities: [{name: member, limit: 1}]\n"
    "traits: [{name: beans, type: counter}]\n"
    "events:\n"
    "  order: {key: no, fields: {no: text, amount: number, shop: enum, category: enum},\n"
    "          lines: {sku: text, category: enum, amount: number}, metrics: [count],\n"
    "          keep_days: 9, history_days: 9}\n";

static struct arena arena;
static struct error err;
static struct schema_version *version;

static Oneid__V1__CouponKind *parse(const char *text)
{
    return coupon_kind_parse("k", "f", bytes_of_str(text), &arena, &err);
}

static void test_a_written_definition_reads_the_same(void **state)
{
    static const char JSON[] =
        "{\"title\":\"满100减20\",\"off\":20.5,\"min_spend\":100,\"text\":\"a\\n\\\"b\\\"\","
        "\"products\":{\"sku\":[\"007\",\"a\"]},\"shops\":[\"s01\",\"s02\"],"
        "\"valid\":{\"from\":\"2027-11-11\",\"until\":\"2027-11-11\"},\"claim\":{\"points\":500,"
        "\"counter\":\"points\",\"stock\":0,\"each\":1,\"until\":\"2027-11-10\",\"if\":\"tag(a)\"}}"
        "\n";
    const char *const texts[] = {
        JSON, "title: 满100减20\ntext: \"a\\n\\\"b\\\"\"\noff: 20.5\nmin_spend: 100\n"
              "products: {sku: [a, 007, a]}\nshops: [s02, s01]\n"
              "valid: {from: 2027-11-11, until: 2027-11-11}\n"
              "claim: {points: 500, stock: 0, each: 1, until: 2027-11-10, if: tag(a)}"};
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct buf out = {0};
        struct emit e = emit_begin_buf(&out);
        assert_int_equal(coupon_kind_check(parse(texts[i]), &err), ERR_OK);
        coupon_kind_emit_definition(&e, parse(texts[i]));
        emit_end(&e);
        buf_put_u8(&out, 0);
        assert_string_equal((const char *)out.data, JSON);
        buf_free(&out);
    }
}

static void test_mistakes_are_named_with_their_place(void **state)
{
    static const char *const CASES[][2] = {
        {"{" VALID "}", "exactly one of"},
        {"{" VALID "off: 5, gift: mug}", "exactly one of"},
        {"{" VALID "off: 0}", "f:1:35: expected a number above 0"},
        {"{" VALID "percent: 101}", "up to 100"},
        {"{" VALID "off: 5, shops: []}", "value"},
        {"{" VALID "off: 5, shop: [a]}", "shop"},
        {"{" VALID "off: 5, claim: {each: 0}}", "from 1 to 1000"},
        {"{" VALID "off: 5, claim: {counter: beans}}", "'points' too"},
        {"{title: t, off: 5}", "valid"},
        {"{title: t, off: 5, valid: {from: 2027-01-01}}", "either 'days'"},
        {"{title: t, off: 5, valid: {days: 3, until: 2027-01-01}}", "either 'days'"},
        {"{title: t, off: 5, valid: {from: 2027-01-02, until: 2027-01-01}}", "not after"},
        {"{title: t, off: 5, valid: {until: 2027-02-30}}", "YYYY-MM-DD"},
        {"", "empty"}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        assert_null(parse(CASES[i][0]));
        assert_int_equal(err.code, ERR_INVALID);
        if (!strstr(err.msg, CASES[i][1]))
            fail_msg("%s: %s", CASES[i][0], err.msg);
    }
}

static Oneid__V1__CouponKind *with_barcodes(int n)
{
    struct buf text = {0};
    static const char HEAD[] = "{" VALID "off: 5, products: {sku: [";
    buf_put(&text, HEAD, strlen(HEAD));
    for (int i = 0; i < n; i++) {
        char code[32];
        buf_put(&text, code, (size_t)snprintf(code, sizeof code, "69%011d, ", i));
    }
    buf_put(&text, "]}}", sizeof "]}}");
    Oneid__V1__CouponKind *k = parse((const char *)text.data);
    buf_free(&text);
    return k;
}

static void test_a_kind_has_at_most_128_kib(void **state)
{
    (void)state;
    assert_int_equal(with_barcodes(8000)->products[0]->n_values, 8000);
    assert_null(with_barcodes(9000));
    assert_int_equal(err.code, ERR_TOO_LARGE);
}

static void test_names_are_those_of_the_schema(void **state)
{
    const struct schema *s = schema_version_schema(version);
    static const char *const WRONG[] = {"{" VALID "off: 5, products: {brand: [a]}}",
                                        "{" VALID "off: 5, products: {amount: [1]}}",
                                        "{" VALID "off: 5, claim: {points: 1}}"};
    (void)state;
    for (size_t i = 0; i < sizeof WRONG / sizeof *WRONG; i++)
        assert_int_equal(coupon_kind_check_names(parse(WRONG[i]), s, &err), ERR_INVALID);
    const Oneid__V1__CouponKind *k =
        parse("{" VALID "off: 5, products: {sku: [a]}, claim: {points: 1, counter: beans}}");
    assert_int_equal(coupon_kind_check_names(k, s, &err), ERR_OK);
}

static void test_days(void **state)
{
    const int32_t march_10 = clock_day_of_date(2027, 3, 10);
    const msec_t noon = (msec_t)march_10 * MSEC_PER_DAY + MSEC_PER_DAY / 2;
    Oneid__V1__CouponKind *week = parse("{" VALID "off: 5, claim: {until: 2027-03-10}}");
    const Oneid__V1__CouponKind *sale =
        parse("{title: t, off: 5, valid: {from: 2027-03-20, until: 2027-03-21}}");
    int32_t first, last;
    (void)state;
    assert_true(coupon_kind_days(week, noon, &first, &last));
    assert_true(first == march_10 && last == march_10 + 7);
    assert_true(coupon_kind_days(sale, noon, &first, &last));
    assert_true(first == march_10 + 10 && last == march_10 + 11);
    assert_false(coupon_kind_days(sale, noon + (msec_t)12 * MSEC_PER_DAY, &first, &last));
    assert_true(coupon_kind_is_claimable(week, march_10));
    assert_false(coupon_kind_is_claimable(week, march_10 + 1));
    assert_false(coupon_kind_is_due_to_shrink(sale, march_10 + 11 + 90));
    assert_true(coupon_kind_is_due_to_shrink(sale, march_10 + 11 + 91));
    assert_false(coupon_kind_is_due_to_shrink(week, march_10 + 1000));
    week->ended_day = march_10;
    week->changed_ms = noon;
    assert_true(coupon_kind_days(week, noon - 1, &first, &last));
    assert_false(coupon_kind_days(week, noon, &first, &last));
    assert_false(coupon_kind_is_due_to_shrink(week, march_10 + 7 + 90));
    assert_true(coupon_kind_is_due_to_shrink(week, march_10 + 7 + 91));
}

/* `shop` NULL: these are the values of a line. */
static struct record_values values(const struct schema_event *e, const char *shop,
                                   const char *category, decimal_t amount)
{
    struct record_values v = {arena_zalloc(&arena, 3 * sizeof *v.items), 0};
    const char *const names[] = {"amount", "category", "shop"}, *const texts[] = {"", category,
                                                                                  shop};
    for (size_t i = 0; i < 3 && texts[i]; i++) {
        const struct schema_field *f = schema_any_field_by_name(e, bytes_of_str(names[i]));
        const struct record_value one = {f->id, f->type, i == 0, amount, bytes_of_str(texts[i])};
        (void)record_values_insert(&v, one);
    }
    return v;
}

/* With `tea` 0, the order has no lines. Otherwise it has that much tea, and cake for 50. */
static enum coupon_misfit judge(const char *kind, const char *shop, decimal_t paid, decimal_t tea)
{
    const struct schema *s = schema_version_schema(version);
    const struct schema_event *order = schema_event_by_name(s, bytes_of_str("order"));
    const struct schema_event *lines = schema_event_by_id(s, order->lines);
    const struct record_values two[] = {values(lines, NULL, "tea", tea),
                                        values(lines, NULL, "cake", YUAN(50))};
    const struct earn_values v = {.fields = values(order, shop, "cake", paid),
                                  .lines = two,
                                  .n_lines = tea ? 2 : 0,
                                  .rate = DECIMAL_ONE,
                                  .rows = NULL};
    const Oneid__V1__CouponKind *k = parse(kind);
    return coupon_kind_judge(k, order, lines, &v, k->off);
}

static void test_an_order_is_tested_before_its_discount(void **state)
{
    const char *any = "{" VALID "off: 20, min_spend: 100}";
    const char *tea =
        "{" VALID "off: 20, min_spend: 100, products: {category: [tea]}, shops: [a, b]}";
    const char *tenth = "{" VALID "percent: 10, min_spend: 100}";
    (void)state;
    assert_int_equal(judge(any, "a", YUAN(80), 0), COUPON_FITS);
    assert_int_equal(judge(any, "a", YUAN(80) - 1, 0), COUPON_BELOW_MIN_SPEND);
    assert_int_equal(judge(any, "a", YUAN(1), YUAN(50)), COUPON_FITS);
    assert_int_equal(judge(any, "a", YUAN(99), YUAN(49)), COUPON_BELOW_MIN_SPEND);
    assert_int_equal(judge(tenth, "a", YUAN(90), 0), COUPON_FITS);
    assert_int_equal(judge(tenth, "a", YUAN(89), 0), COUPON_BELOW_MIN_SPEND);
    assert_int_equal(judge(tea, "b", YUAN(130), YUAN(100)), COUPON_FITS);
    assert_int_equal(judge(tea, "b", YUAN(129), YUAN(99)), COUPON_BELOW_MIN_SPEND);
    assert_int_equal(judge(tea, "b", YUAN(130), 0), COUPON_NO_PRODUCT);
    assert_int_equal(judge(tea, "c", YUAN(130), YUAN(100)), COUPON_OTHER_SHOP);
    assert_int_equal(judge(tea, NULL, YUAN(130), YUAN(100)), COUPON_OTHER_SHOP);
}

static bool put(struct coupon_kinds *c, char *name, uint32_t serial, bool is_fixed)
{
    Oneid__V1__CouponKind *k = parse("{" VALID "off: 5}");
    k->name = name;
    k->serial = serial;
    k->fixed = is_fixed;
    return coupon_kinds_put(c, k);
}

static void test_a_copy_notes_what_a_request_must_wait_for(void **state)
{
    struct coupon_kinds c = {0};
    (void)state;
    assert_true(put(&c, "m", 7, false) && put(&c, "a", 900, true) && put(&c, "z", 1, false));
    assert_false(put(&c, "m", 8, false) || put(&c, "other", 7, false) || put(&c, "x", 0, false));
    assert_int_equal(coupon_kinds_by_name(&c, bytes_of_str("z"))->serial, 1);
    assert_string_equal(coupon_kinds_by_serial(&c, 7)->name, "m");
    assert_non_null(coupon_kinds_to_give(&c, bytes_of_str("a")));
    assert_false(c.must_wait);
    assert_null(coupon_kinds_by_serial(&c, 8));
    assert_true(c.must_wait);
    c.must_wait = false;
    c.is_fresh = true;
    assert_null(coupon_kinds_by_name(&c, bytes_of_str("b")));
    assert_false(c.must_wait);
    for (int i = 0; i < 2; i++)
        assert_non_null(coupon_kinds_to_give(&c, bytes_of_str("m")));
    assert_true(c.must_wait && c.to_fix.len == sizeof(uint32_t));
    assert_true(put(&c, "m", 7, true) && c.n == 3 && coupon_kinds_by_serial(&c, 7)->fixed);
    coupon_kinds_close(&c);
}

static int setup(void **state)
{
    (void)state;
    return (int)schema_version_open(1, bytes_of_str(SCHEMA), &version, &err);
}

static int teardown(void **state)
{
    (void)state;
    schema_version_drop(version);
    arena_close(&arena);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_written_definition_reads_the_same),
        cmocka_unit_test(test_mistakes_are_named_with_their_place),
        cmocka_unit_test(test_a_kind_has_at_most_128_kib),
        cmocka_unit_test(test_names_are_those_of_the_schema),
        cmocka_unit_test(test_days),
        cmocka_unit_test(test_an_order_is_tested_before_its_discount),
        cmocka_unit_test(test_a_copy_notes_what_a_request_must_wait_for)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
