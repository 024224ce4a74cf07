/* Versions, refunds and money, from the event to the index. */
#include "records_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void assert_refused(struct saga_answer a, enum error_code code, const char *part)
{
    char text[512];
    (void)snprintf(text, sizeof text, "%.*s", (int)a.text.len, (const char *)a.text.data);
    if (a.code != code || !strstr(text, part))
        fail_msg("%s: %s", error_text(a.code), text);
}

/* --- versions --- */

static void test_the_newest_version_counts(void **state)
{
    struct world *w = *state;
    SEND("1 id=x ago=3 points=9900 growth=9900 | order_no=A1 amount=9900 category=toys");
    assert_int_equal(count(w, "level = silver"), 1);
    assert_false(send_event(w, "1 id=x points=99 growth=99 | order_no=A1 amount=99 category=null")
                     .duplicate);
    assert_summary(1, "1 orders of 99, 3 to 3 days ago, 99 points");
    assert_int_equal(count(w, "level = silver or count(order where category = \"toys\", 30d) >= 1"),
                     0);
    assert_refused(
        send_event(
            w, "1 id=y ago=3 growth=9900 points=9900 | category=toys amount=9900.00 order_no=A1"),
        ERR_INVALID, "an earlier version");
    SEND("1 source=app ago=3 points=9900 growth=9900 city=Ningbo | order_no=A1 amount=9900 "
         "category=toys");
    assert_int_equal(count(w, "city = \"Ningbo\" and sum(order.amount, 30d) = 99"), 1);
    SEND("1 ago=8 points=null | order_no=A1 amount=99 corrects=1");
    assert_summary(1, "1 orders of 99, 8 to 8 days ago, 0 points");
    assert_string_equal(entries(w, 1), "A1:9900, A1 (corrected):-9801, A1 (corrected):-99");
    world_check(w);
    world_replay(w);
}

static void test_updated_decides_whatever_comes_first(void **state)
{
    struct world *w = *state;
    SEND("1 ago=5 | order_no=A1 amount=80 updated=2");
    SEND("1 ago=5 | order_no=A1 amount=100 updated=1");
    SEND("1 | order_no=A1 amount=1 original=1");
    assert_summary(1, "1 orders of 80, 5 to 5 days ago, 0 points");
    SEND("1 ago=5 | order_no=A1 amount=80 category=toys updated=2");
    assert_int_equal(count(w, "count(order where category = \"toys\", 30d) = 1"), 1);
    SEND("1 | order_no=A1 void=1 updated=2");
    assert_summary(1, "no orders, 0 points");
    SEND("1 ago=5 | order_no=A1 amount=100 updated=3");
    assert_summary(1, "1 orders of 100, 5 to 5 days ago, 0 points");
    world_check(w);
}

static void test_a_cancelled_order_stays_cancelled(void **state)
{
    struct world *w = *state;
    SEND("1 | order_no=A2 void=true");
    SEND("1 ago=9 points=10 | order_no=A1 amount=10 category=toys | sku=a");
    SEND("1 ago=1 points=20 | order_no=A2 amount=20");
    SEND("1 ago=20 points=40 | order_no=A0 amount=40 | sku=b");
    SEND("1 ago=4 points=80 | order_no=A3 amount=80 category=books");
    assert_summary(1, "3 orders of 130, 20 to 4 days ago, 130 points");
    SEND("1 | order_no=A3 void=1");
    SEND("1 | order_no=A0 void=1");
    assert_summary(1, "1 orders of 10, 9 to 9 days ago, 10 points");
    const struct profile_event *order = world_view(w, 0, id_of(w, 1))->events;
    assert_true(bytes_equal(order->last_fields[1].text, bytes_of_str("toys")));
    assert_int_equal(count(w, "first(order.line) >= 9d ago and last(order) <= 9d ago"), 1);
    world_check(w);
}

static void test_an_event_without_a_key_counts_each_time(void **state)
{
    struct world *w = *state;
    SEND("1 id=a ago=2 points=5 | amount=100 | sku=x amount=60 | sku=y amount=40");
    SEND("1 id=b ago=1 | order_no= amount=-100");
    SEND("1 id=c event=cart |  | sku=x amount=3 | sku=x amount=4");
    assert_true(send_event(w, "1 id=a ago=2 | order_no=A1 amount=100").duplicate);
    assert_summary(1, "2 orders of 0, 2 to 1 days ago, 5 points");
    assert_int_equal(count(w, "sum(order.line.amount where sku = \"x\", 9d) = 60 and "
                              "sum(cart.line.amount, 9d) = 7"),
                     1);
    assert_string_equal(entries(w, 1), "a:5");
    assert_refused(send_event(w, "1 | amount=1"), ERR_INVALID,
                   "send it, or the event's 'order_no'");
    assert_refused(send_event(w, "1 id=d | void=1"), ERR_INVALID, "needs 'order_no'");
    assert_refused(send_event(w, "1 id=d event=order.line | sku=x"), ERR_UNKNOWN_NAME, "unknown");
    world_check(w);
}

static void test_an_order_is_completed_from_its_lines(void **state)
{
    struct world *w = *state;
    SEND("1 | order_no=A1 | category=milk amount=300 colour=red | category=toys amount=420 "
         "colour=red");
    assert_int_equal(records_ignored, 1);
    assert_int_equal(count(w, "sum(order.amount where category = \"toys\", 9d) = 720"), 1);
    SEND("2 | order_no=A1 amount=5 category=milk~toys");
    assert_int_equal(count(w, "count(order where category = \"milk\", 9d) = 1"), 1);
    assert_int_equal(count(w, "count(order.line where category = \"toys\", 9d) = 1"), 2);
}

static void test_what_cannot_be_read_does_not_use_up_the_order(void **state)
{
    static const struct {
        const char *event, *why;
    } BAD[] = {{"1 id=m points=99.5 | amount=1", "'points' expects a whole number"},
               {"1 id=m | amount=12,99", "'amount' expects a number"},
               {"1 id=m | amount=0,299", "'amount' expects a number"},
               {"1 id=m | amount=1234,567", "'amount' expects a number"},
               {"1 id=m | tax=a~b", "'tax' expects a number"},
               {"1 id=m | amount=1 | qty=1 | qty=two", "line 2 of the event"},
               {"1 id=m | amount=1 currency=EUR", "add EUR to the schema's rates"},
               {"1 id=m | amount=1 currency=$", "three letters"},
               {"1 id=m | amount=8000000000000 currency=USD", "beyond"},
               {"1 id=m | order_no=1.39E+18", "rounded"},
               {"1 id=m | order_no=0", "missing value"},
               {"1 id=m | order_no=A void=maybe", "true or false"},
               {"1 id=m | order_no=A updated=yesterday", "updated: expected milliseconds"},
               {"1 id=m | order_no=A updated=9999999", "more than a day from now"}};
    struct world *w = *state;
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++)
        assert_refused(send_event(w, "%s", BAD[i].event), ERR_INVALID, BAD[i].why);
    SEND("1 id=m points=110.00000000000001 growth= | amount=-1,299.50 tax= currency=rmb");
    assert_int_equal(records_ignored, 2);
    assert_summary(1, "1 orders of -1299.5, 0 to 0 days ago, 110 points");
}

/* --- refunds --- */

static const char BASKET[] = "ago=5 points=420 | order_no=A1 amount=420 | sku=N1 qty=1 amount=300 "
                             "| sku=D2 qty=1 amount=70 | sku=D2 qty=1 amount=50";

static void test_refunds_lower_the_order_on_its_day(void **state)
{
    struct world *w = *state;
    SEND("1 | order_no=A1 refund=R1 amount=-20");
    assert_summary(1, "no orders, 0 points");
    SEND("1 %s", BASKET);
    SEND("1 id=again | order_no=A1 refund=R1 amount=20");
    assert_summary(1, "1 orders of 400, 5 to 5 days ago, 400 points");
    SEND("1 id=r2 | order_no=A1 refund=1 | sku=D2 qty=1.5");
    assert_summary(1, "1 orders of 305, 5 to 5 days ago, 305 points");
    assert_int_equal(count(w, "sum(order.line.amount where sku = \"D2\", 9d) = 25 and "
                              "count(order.line, 9d) = 2 and count(order, 3d) = 0"),
                     1);
    SEND("1 id=r3 points=1 | order_no=A1 refund=1 | sku=D2");
    assert_summary(1, "1 orders of 280, 5 to 5 days ago, 304 points");
    assert_string_equal(entries(w, 1), "A1:420, A1 (refund):-116");
    SEND("1 | order_no=A1 refund=R4 amount=280");
    assert_summary(1, "no orders, 0 points");
    assert_int_equal(count(w, "count(order.line, 9d) >= 1"), 0);
    SEND("1 | order_no=A1 refund=R4 void=1");
    assert_summary(1, "1 orders of 280, 5 to 5 days ago, 304 points");
    SEND("1 | order_no=A1 refund=true");
    assert_summary(1, "no orders, 0 points");
    world_check(w);
}

static void test_money_keeps_the_rate_of_its_order(void **state)
{
    struct world *w = *state;
    SEND("1 | order_no=A1 amount=3000 currency=JPY | sku=a qty=3 amount=3000");
    SEND("1 id=plain | amount=10 currency=USD | sku=a amount=10");
    assert_int_equal(count(w, "sum(order.amount, 9d) = 220 and sum(order.line.amount, 9d) = 220"),
                     1);
    for (size_t i = 0; i < w->schema->n_rates; i++)
        w->schema->rates[i].rate /= 2;
    assert_true(send_event(w, "1 | order_no=A1 amount=3000 currency=JPY | sku=a qty=3 amount=3000")
                    .duplicate);
    SEND("1 | order_no=A1 refund=R1 amount=1000");
    SEND("1 | order_no=A1 refund=R2 amount=50 currency=CNY");
    assert_summary(1, "2 orders of 120, 0 to 0 days ago, 0 points");
    SEND("1 | order_no=A1 refund=R3 amount=1000 currency=JPY");
    assert_summary(1, "1 orders of 70, 0 to 0 days ago, 0 points");
    world_check(w);
}

/* --- points --- */

static void test_a_return_renews_no_points(void **state)
{
    struct world *w = *state;
    SEND("1 id=old ago=50 points=500");
    SEND("1 points=500 | order_no=A1 amount=500");
    assert_string_equal(lots(w, 1), "2026-11-21:500 2027-01-10:500");
    SEND("1 | order_no=A1 void=1");
    assert_string_equal(lots(w, 1), "2026-11-21:500");
    assert_string_equal(entries(w, 1), "old:500, A1:500, A1 (void):-500");
}

static void test_a_return_after_spending_leaves_a_debt_that_does_not_expire(void **state)
{
    struct world *w = *state;
    SEND("1 ago=50 points=1200 | order_no=A1 amount=1200");
    SEND("1 id=gift spend=1000");
    SEND("1 ago=1 points=300 | order_no=A2 amount=300");
    SEND("1 | order_no=A1 refund=R1");
    assert_int_equal(balance(w, 1), -700);
    assert_string_equal(lots(w, 1), "");
    pass_days(w, 20);
    assert_int_equal(count(w, "points = -700"), 1);
    SEND("1 id=bonus points=900");
    assert_string_equal(lots(w, 1), "2027-01-30:200");
    SEND("1 | order_no=A2 void=1");
    assert_int_equal(balance(w, 1), -100);
    SEND("2 id=other points=150");
    SEND("1 2 id=link");
    assert_string_equal(lots(w, 1), "2027-01-30:50");
    pass_days(w, 70);
    assert_int_equal(count(w, "points = 0"), 1);
    world_check(w);
}

static void test_an_order_pays_an_older_debt(void **state)
{
    struct world *w = *state;
    w->schema->traits[0].has_min = false;
    SEND("1 id=fine points=-100");
    SEND("1 points=300 | order_no=A1 amount=300");
    assert_string_equal(lots(w, 1), "2027-01-10:200");
    pass_days(w, 70);
    assert_int_equal(balance(w, 1), 0);
    world_check(w);
}

static void test_a_void_redemption_returns_points_to_their_lots(void **state)
{
    struct world *w = *state;
    SEND("1 id=old ago=50 points=100");
    SEND("1 id=new points=300");
    SEND("1 event=gift spend=150 | gift_no=G1");
    SEND("1 event=gift spend=200 | gift_no=G2");
    assert_string_equal(lots(w, 1), "2027-01-10:50");
    assert_int_equal(send_event(w, "1 event=gift spend=201 | gift_no=G1").code, ERR_SHORT);
    SEND("4 1 event=gift spend=200 | gift_no=G1");
    assert_int_equal(balance(w, 1), 0);
    SEND("1 event=gift spend=120 | gift_no=G1");
    assert_string_equal(lots(w, 1), "2027-01-10:80");
    SEND("1 event=gift spend=30 | gift_no=G1 refund=R1");
    assert_string_equal(lots(w, 1), "2026-11-21:10 2027-01-10:100");
    SEND("1 event=gift | gift_no=G1 void=1");
    assert_string_equal(lots(w, 1), "2026-11-21:100 2027-01-10:100");
    assert_int_equal(send_event(w, "1 event=gift spend=231 | gift_no=G1 updated=450730").code,
                     ERR_SHORT);
    world_check(w);
}

static void test_a_correction_keeps_the_rule_of_expiry(void **state)
{
    struct world *w = *state;
    SEND("1 ago=50 points=420 | order_no=A1 amount=420");
    w->schema->traits[0].expires.months = 1;
    SEND("1 ago=50 points=400 | order_no=A1 amount=400");
    assert_string_equal(lots(w, 1), "2026-11-21:400");
}

static void test_spent_points_do_not_expire_when_their_order_moves(void **state)
{
    struct world *w = *state;
    SEND("1 points=100 | order_no=A1 amount=100");
    SEND("1 id=gift spend=100");
    SEND("1 ago=55 points=100 | order_no=A1 amount=100");
    pass_days(w, 10);
    SEND("2 id=other growth=1");
    SEND("2 1 id=link points=7");
    assert_int_equal(balance(w, 1), 7);
    unlink_people(w, 1, 2);
    assert_int_equal(balance(w, 1), 0);
    world_check(w);
}

static void test_a_record_may_take_points_by_a_negative_counter(void **state)
{
    struct world *w = *state;
    w->schema->traits[0].has_min = false;
    SEND("1 event=gift points=-100 | gift_no=G1");
    SEND("1 points=300 | order_no=A1 amount=300");
    SEND("1 event=gift points=40 | gift_no=G1 refund=R1");
    assert_string_equal(lots(w, 1), "2027-01-10:240");
    SEND("1 event=gift | gift_no=G1 void=1");
    assert_string_equal(lots(w, 1), "2027-01-10:300");
    world_check(w);
}

static void test_points_that_come_later_are_more_data(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 20; i++) {
        SEND("1 points=1 | order_no=A%d amount=1 updated=1", i);
        SEND("1 | order_no=A%d amount=1 updated=1", i);
    }
    assert_int_equal(balance(w, 1), 20);
}

static void test_a_refund_that_has_lost_its_number_is_refused(void **state)
{
    struct world *w = *state;
    SEND("1 %s", BASKET);
    assert_refused(send_event(w, "1 | order_no=A1 refund=R1 refund_amount=20"), ERR_UNKNOWN_NAME,
                   "no field 'refund_amount'");
    assert_refused(send_event(w, "1 | order_no=A1 refund=R1 | sku=D2 quantity=1"), ERR_UNKNOWN_NAME,
                   "no field 'quantity'");
    assert_refused(send_event(w, "1 | order_no=A1 refund=R1 | article=D2 qty=1"), ERR_INVALID,
                   "needs its 'sku'");
    assert_refused(send_event(w, "1 event=gift | gift_no=G refund=R1 | sku=a"), ERR_UNKNOWN_NAME,
                   "has no lines");
    assert_refused(send_event(w, "1 | order_no=A1 refund=R1 amount="), ERR_INVALID, "is empty");
    assert_refused(send_event(w, "1 | order_no=A1 status=shipped"), ERR_UNKNOWN_NAME,
                   "says nothing");
    SEND("1 | order_no=A1 refund=17 reason=broken updated=5");
    assert_summary(1, "no orders, 0 points");
}

static void test_the_last_fields_may_be_none(void **state)
{
    struct world *w = *state;
    SEND("1 ago=3 | order_no=A amount=1");
    SEND("1 ago=2 | order_no=B amount=2");
    SEND("1 ago=1 | order_no=C");
    SEND("1 | order_no=B void=1");
    assert_int_equal(world_view(w, 0, id_of(w, 1))->events->n_last_fields, 0);
    world_check(w);
}

static void test_returned_lines_share_the_discount(void **state)
{
    struct world *w = *state;
    SEND("1 points=280 | order_no=A amount=280 | sku=N1 qty=3 amount=300 | sku=D2 amount=100");
    SEND("1 | order_no=A refund=R1 | sku=N1 qty=3");
    assert_summary(1, "1 orders of 70, 0 to 0 days ago, 70 points");
    SEND("1 | order_no=B amount=100 | sku=a qty=3 amount=300");
    for (int i = 0; i < 3; i++)
        SEND("1 | order_no=B refund=R%d | sku=a qty=1", i);
    assert_summary(1, "1 orders of 70, 0 to 0 days ago, 70 points");
}

static void test_at_one_time_records_earn_before_they_spend(void **state)
{
    struct world *w = *state;
    SEND("1 ago=0 points=9 | order_no=A");
    SEND("1 ago=0 event=gift spend=3 | gift_no=G1");
    SEND("1 ago=0 id=plain spend=1");
    assert_string_equal(entries(w, 1), "A:9, plain:-1, G1:-3");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, records_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_newest_version_counts),
        TEST(test_updated_decides_whatever_comes_first),
        TEST(test_a_cancelled_order_stays_cancelled),
        TEST(test_an_event_without_a_key_counts_each_time),
        TEST(test_an_order_is_completed_from_its_lines),
        TEST(test_what_cannot_be_read_does_not_use_up_the_order),
        TEST(test_refunds_lower_the_order_on_its_day),
        TEST(test_money_keeps_the_rate_of_its_order),
        TEST(test_a_return_renews_no_points),
        TEST(test_a_return_after_spending_leaves_a_debt_that_does_not_expire),
        TEST(test_an_order_pays_an_older_debt),
        TEST(test_a_void_redemption_returns_points_to_their_lots),
        TEST(test_a_correction_keeps_the_rule_of_expiry),
        TEST(test_spent_points_do_not_expire_when_their_order_moves),
        TEST(test_a_record_may_take_points_by_a_negative_counter),
        TEST(test_points_that_come_later_are_more_data),
        TEST(test_a_refund_that_has_lost_its_number_is_refused),
        TEST(test_the_last_fields_may_be_none),
        TEST(test_returned_lines_share_the_discount),
        TEST(test_at_one_time_records_earn_before_they_spend),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
