/* How orders and shops use coupons, and give them back. */
#include "coupons_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void test_the_second_order_is_refused_whole(void **state)
{
    struct world *w = *state;
    const char *first = give(w, 1, "off20"), *second = give(w, 1, "free");
    DO(USING(first), "1 | no=A amount=80");
    assert_true(act(w, USING(first), "1 | no=A amount=80").duplicate);
    EXPECT(ERR_USED, WITH(.uses = second, .also = first), "1 points=5 | no=B amount=100");
    assert_coupons(1, "free:unused off20:used:A");
    assert_summary(1, "1 orders of 80, 0 to 0 days ago, 0 points");
    EXPECT(ERR_NOT_VALID, USING(second), "2 | no=B amount=100");
    DO(USING(second), "2 1 | no=B amount=100");
}

static void test_the_kind_limits_shops_products_and_the_spend(void **state)
{
    struct world *w = *state;
    const char *tea = give(w, 1, "tea"), *off = give(w, 1, "off20");
    EXPECT(ERR_NOT_VALID, USING(off), "1 | no=A amount=79");
    EXPECT(ERR_NOT_VALID, USING(tea), "1 | no=A shop=s2 | sku=T amount=10");
    EXPECT(ERR_NOT_VALID, USING(tea), "1 | no=A shop=s1 | sku=X amount=10");
    EXPECT(ERR_INVALID, USING("1.23E+15"), "1 | no=A amount=100");
    EXPECT(ERR_INVALID, WITH(.uses = off, .also = off), "1 | no=A amount=100");
    EXPECT(ERR_INVALID, USING(off), "1 id=m");
    DO(WITH(.uses = tea, .also = off), "1 | no=A shop=s1 | sku=T amount=100");
    DO(WITH(.uses = off, .also = tea), "1 | no=A shop=s2 corrects=1 | sku=X amount=5");
    assert_coupons(1, "off20:used:A tea:used:A");
}

static void test_a_correction_that_no_longer_fits_raises_the_doubt(void **state)
{
    struct world *w = *state;
    const char *off = give(w, 1, "off20");
    DO(USING(off), "1 | no=A amount=90");
    assert_false(IS_BAD(act(w, USING(off), "1 | no=A amount=80")));
    assert_true(IS_BAD(act(w, USING(off), "1 | no=A amount=5")));
    assert_false(IS_BAD(act(w, WITH(0), "1 | no=A refund=R amount=1")));
    assert_coupons(1, "off20:used:A");
}

static void test_a_correction_without_coupons_is_tested_against_min_spend(void **state)
{
    struct world *w = *state;
    DO(WITH(.uses = give(w, 1, "off20"), .also = give(w, 1, "tenth")),
       "1 | no=A amount=90 updated=1");
    assert_false(IS_BAD(act(w, WITH(0), "1 | no=A amount=70 updated=2")));
    assert_true(IS_BAD(act(w, WITH(0), "1 | no=A amount=69 updated=4")));
    assert_false(IS_BAD(act(w, WITH(0), "1 | no=A amount=5 updated=3")));
    assert_false(IS_BAD(act(w, WITH(0), "1 | no=A refund=R amount=50")));
    assert_false(IS_BAD(act(w, WITH(0), "1 | no=A amount=60 updated=5 | sku=T amount=100")));
    assert_true(IS_BAD(act(w, WITH(0), "1 | no=A amount=90 updated=6 | sku=T amount=99")));
    assert_coupons(1, "off20:used:A tenth:used:A");
    DO(USING(give(w, 2, "free")), "2 | no=B amount=90");
    assert_false(IS_BAD(act(w, WITH(0), "2 | no=B amount=0")));
}

static void test_a_kind_that_has_lost_its_lists_fits_no_further_order(void **state)
{
    struct world *w = *state;
    const char *used = give(w, 1, "tea"), *unused = give(w, 1, "tea");
    DO(USING(used), "1 | no=A shop=s1 | sku=T amount=10");
    Oneid__V1__CouponKind shrunk = *coupon_kinds_by_serial(&kinds, 3);
    shrunk.shrunk = shrunk.lost_lists = true;
    shrunk.n_products = shrunk.n_shops = 0;
    assert_true(coupon_kinds_put(&kinds, &shrunk));
    pass_days(w, 125);
    EXPECT(ERR_NOT_VALID, USING(unused), "1 ago=120 | no=B shop=s2 | sku=X amount=10");
    EXPECT(ERR_NOT_VALID, WITH(.uses = unused, .action = COUPON_USE, .shop = "s2"),
           "1 id=a ago=120");
    assert_false(IS_BAD(act(w, USING(used), "1 ago=120 | no=A shop=s1 | sku=T amount=11")));
    assert_true(IS_BAD(act(w, USING(unused), "1 ago=120 paid=1 | no=B shop=s2 | sku=X amount=10")));
    assert_coupons(1, "tea:used:A tea:used:B");
}

static void test_the_spend_is_tested_before_all_discounts(void **state)
{
    struct world *w = *state;
    const char *off = give(w, 1, "off20");
    EXPECT(ERR_NOT_VALID, USING(off), "1 | no=A amount=79 | sku=T amount=99 | sku=C amount=-20");
    DO(USING(off), "1 | no=A amount=80 | sku=T qty=1 amount=100 | sku=C amount=-20");
    PLAIN("1 | no=A refund=R | sku=T qty=1");
    const struct more both = {.uses = off, .also = give(w, 1, "tenth")};
    EXPECT(ERR_NOT_VALID, both, "1 | no=B amount=69");
    DO(both, "1 | no=B amount=70");
    assert_coupons(1, "off20:used:B tenth:used:B");
}

static void test_a_coupon_stays_used_while_she_keeps_the_gift(void **state)
{
    struct world *w = *state;
    const char *mug = give(w, 1, "mug");
    DO(USING(mug), "1 | no=A amount=50 | sku=T qty=1 amount=50 | sku=M qty=1 amount=0");
    PLAIN("1 | no=A refund=R | sku=T qty=1");
    assert_coupons(1, "mug:used:A");
    PLAIN("1 | no=A refund=S | sku=M qty=1");
    assert_coupons(1, "mug:unused");
    DO(USING(mug), "1 | no=B amount=50 | sku=T qty=1 amount=50 | sku=M qty=1 amount=0");
    PLAIN("1 | no=B refund=R amount=50");
    assert_coupons(1, "mug:unused");
}

static void test_a_paid_order_counts_with_a_doubt_and_waits_for_its_coupon(void **state)
{
    struct world *w = *state;
    const char *number = give(w, 1, "off20");
    struct saga_answer small = act(w, USING(number), "1 paid=1 | no=A amount=10");
    struct saga_answer second = act(w, USING(number), "1 paid=1 | no=B amount=100");
    assert_true(IS_BAD(small) && IS_BAD(second));
    assert_coupons(1, "off20:used:A");
    PLAIN("1 | no=A void=1");
    assert_coupons(1, "off20:used:B");
    assert_false(IS_BAD(act(w, USING(give(w, 1, "free")), "1 paid=1 | no=C amount=10")));
}

static void test_later_versions_keep_or_replace_the_coupons(void **state)
{
    struct world *w = *state;
    const char *off = give(w, 1, "off20"), *other = give(w, 1, "free");
    DO(USING(off), "1 | no=A amount=100 updated=1");
    for (int i = 2; i < 120; i++)
        PLAIN("1 | no=A amount=%d updated=%d", i, i);
    assert_coupons(1, "free:unused off20:used:A");
    DO(USING(other), "1 | no=A amount=100 updated=200");
    assert_coupons(1, "free:used:A off20:unused");
    DO(USING(off), "1 | no=A amount=100 updated=150");
    assert_coupons(1, "free:used:A off20:unused");
}

static void test_the_return_of_all_goods_gives_the_coupon_and_the_points_back(void **state)
{
    struct world *w = *state;
    const char *number = give(w, 1, "off20");
    PLAIN("1 id=p points=1000");
    DO(USING(number), "1 spend=1000 | no=A amount=180 shipping=10 | sku=X qty=1 amount=100 "
                      "| sku=Y qty=1 amount=70");
    PLAIN("1 | no=A refund=R | sku=X qty=1");
    assert_coupons(1, "off20:used:A");
    PLAIN("1 | no=A refund=S | sku=Y qty=1");
    assert_coupons(1, "off20:unused");
    assert_int_equal(balance(w, 1), 1000);
    DO(USING(number), "1 | no=B amount=100");
    assert_true(IS_BAD(act(w, WITH(0), "1 | no=A refund=S void=1")));
    assert_coupons(1, "off20:used:B");
}

static void test_a_shop_uses_a_coupon_without_an_order(void **state)
{
    struct world *w = *state;
    struct more use = {.uses = give(w, 1, "tea"), .action = COUPON_USE, .shop = "s2"};
    EXPECT(ERR_NOT_VALID, use, "1 id=a");
    use.shop = "s1";
    DO(use, "1 id=a");
    assert_true(act(w, use, "1 id=a").duplicate);
    EXPECT(ERR_USED, use, "1 id=b");
    assert_int_equal(cancel(w, 1, use.uses).code, ERR_USED);
    assert_string_equal(TEXT(sidebar(w, 1, true)->coupons[0]->issued->shop), "s1");
    PLAIN("2 id=other");
    EXPECT(ERR_NOT_FOUND, use, "2 id=a");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_second_order_is_refused_whole),
        TEST(test_the_kind_limits_shops_products_and_the_spend),
        TEST(test_a_correction_that_no_longer_fits_raises_the_doubt),
        TEST(test_a_correction_without_coupons_is_tested_against_min_spend),
        TEST(test_a_kind_that_has_lost_its_lists_fits_no_further_order),
        TEST(test_the_spend_is_tested_before_all_discounts),
        TEST(test_a_coupon_stays_used_while_she_keeps_the_gift),
        TEST(test_a_paid_order_counts_with_a_doubt_and_waits_for_its_coupon),
        TEST(test_later_versions_keep_or_replace_the_coupons),
        TEST(test_the_return_of_all_goods_gives_the_coupon_and_the_points_back),
        TEST(test_a_shop_uses_a_coupon_without_an_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
