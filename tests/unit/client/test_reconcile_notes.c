/* Findings about spends, lost orders, time zones and surplus names. */
#include "first_pass.h"

#include <base/clock.h>

#define ZONED(head, time, a, b)                                                                    \
    "no,m,t,sum," head "\nA1,m1," time ",9," a "\nA2,m2," time ",5," b "\n"
#define ZONES(a, b) ZONED("Time Zone", T, a, b)

/* `offer`: of the first choice. NULL: the file has no such stop. */
static void check_offer(const char *kind, const char *offer, const char *mapping, const char *file)
{
    struct run run = {0};
    const struct reconciliation *r = pass(&run, mapping, bytes_of_str(file));
    const struct reconciled_stop *found = NULL;
    for (size_t i = 0; i < r->n_stops; i++)
        found = strcmp(r->stops[i].kind, kind) == 0 ? &r->stops[i] : found;
    if (strcmp(found ? found->choices->yaml : "", offer ? offer : "") != 0)
        fail_msg("'%s' in\n%s", found ? found->choices->yaml : "no stop", file);
    end(&run);
}

static void test_a_skipped_zone_stops_only_if_it_moves_the_times(void **state)
{
    static const char ACCEPT[] = "accept: {\"skipped_zone Time Zone\": \"yes\"}";
    static const struct {
        const char *offer, *file;
    } CASES[] = {
        {"timezone: \"America/Los_Angeles\"",
         ZONES("Pacific Time (US & Canada)", "America/Los_Angeles")},
        {"timezone: \"UTC\"", ZONED("时区", T, "UTC", "")},
        {"timezone: \"+09:00\"", ZONES("GMT+9", "(UTC+09:00) Osaka")},
        {"timezone: \"-03:30\"", ZONES("-0330", "UTC-3:30")},
        {ACCEPT, ZONES("Asia/Shanghai", "Asia/Tokyo")},
        {ACCEPT, ZONES("Mars", "../../etc/passwd")},
        {NULL, ZONES("Asia/Shanghai", "UTC+8")},
        {NULL, ZONES("北京时间", "Asia/Hong_Kong")},
        {NULL, ZONES("", "")},
        {NULL, ZONED("Time Zone", "2024-12-01T10:00:00-08:00", "UTC-8", "UTC-8")},
        {NULL, ZONED("Customer Time Zone", T, "UTC", "UTC")},
    };
    (void)state;
    assert_int_equal(clock_set_timezone("Asia/Shanghai"), 0);
    for (size_t i = 0; i < COUNT(CASES); i++)
        check_offer("skipped_zone", CASES[i].offer, ORDERS, CASES[i].file);
    check_offer("skipped_zone", "timezone: \"UTC\"", ORDERS "accept: {refused_rows sum: yes}\n",
                "no,m,t,sum,tz\nA1,m1," T ",$9,UTC\n");
    check_offer("skipped_zone", NULL, ORDERS "timezone: UTC\n", ZONES("UTC", "UTC"));
    check_offer("skipped_zone", NULL, LIST "}\n", "m,timezone\nm1,UTC\n");
}

#define PACIFIC ORDERS "timezone: America/Los_Angeles\n"

static void test_a_skipped_zone_is_compared_with_the_mappings(void **state)
{
    static const char KIND[] = "other_zone";
    (void)state;
    check_offer(KIND, "timezone: \"Asia/Tokyo\"", PACIFIC, ZONES("Tokyo", "Tokyo"));
    check_offer(KIND, "timezone: \"Asia/Shanghai\"", PACIFIC, ZONES("Beijing", "Beijing"));
    check_offer(KIND, "accept: {\"other_zone Time Zone\": \"yes\"}", PACIFIC,
                ZONES("PST", "Tokyo"));
    check_offer(KIND, NULL, PACIFIC, ZONES("Pacific Time (US & Canada)", "America/Vancouver"));
    check_offer(KIND, NULL, PACIFIC, ZONED("Time Zone", "2024-12-01T10:00:00-08:00", "PST", "UTC"));
    check_offer(KIND, NULL, PACIFIC, ZONED("Time Zone", "2024-12-01", "Tokyo", "Tokyo"));
}

static void test_a_plain_zone_stops_only_with_time_zones(void **state)
{
    static const char KIND[] = "skipped_zone";
    (void)state;
    check_offer(KIND, "timezone: \"America/New_York\"", ORDERS,
                ZONED("Zone", T, "America/New_York", "America/New_York"));
    check_offer(KIND, NULL, ORDERS, ZONED("Zone", T, "1", "2"));
    check_offer(KIND, NULL, ORDERS, ZONED("Zone", T, "London", "North/East"));
}

#define HEADED(head, more)                                                                         \
    "event: order\ncolumns: {no: field order_no, m: id member, sum: field amount, \"" head         \
    "\": time}\n" more,                                                                            \
        "no,m,sum," head "\nA1,m1,9," T "\n"

static void test_a_zone_in_the_head_of_the_times_stops(void **state)
{
    static const char KIND[] = "other_zone";
    (void)state;
    check_offer(KIND, "timezone: \"America/Los_Angeles\"", HEADED("Order Date (PST)", ""));
    check_offer(KIND, "timezone: \"-07:00\"", HEADED("Order Time (GMT-7)", ""));
    check_offer(KIND, "timezone: \"Asia/Tokyo\"", HEADED("下单时间（Asia/Tokyo）", ""));
    check_offer(KIND, "timezone: \"UTC\"", HEADED("Date (UTC)", "timezone: Asia/Tokyo\n"));
    check_offer(KIND, "timezone: \"Asia/Tokyo\"",
                "event: order\ncolumns: {no: field order_no, m: id member, sum: field amount}\n"
                "joined: {t: {of: [d, Time (JST)], as: time}}\n",
                "no,m,sum,d,Time (JST)\nA1,m1,9,2024-12-01,10:00:00\n");
    check_offer(KIND, NULL, HEADED("Order Date (PST)", "timezone: America/Los_Angeles\n"));
    check_offer(KIND, "timezone: \"UTC\"", HEADED("Date (UTC)", ""));
    check_offer(KIND, "timezone: \"UTC\"", HEADED("created_at_utc", ""));
    check_offer(KIND, NULL, HEADED("gmt_create", ""));
    check_offer(KIND, NULL, HEADED("Date (GMT+8)", ""));
    check_offer(KIND, NULL, HEADED("Date (CST)", ""));
    check_offer(KIND, NULL, HEADED("Date (2)", ""));
    check_offer(KIND, NULL, HEADED("Date (Y/M/D)", ""));
}

static void test_orders_that_come_in_as_people_stop(void **state)
{
    static const char KIND[] = "orders_not_recorded";
    (void)state;
    check_offer(KIND,
                "event: \"order\"\ncolumns: {\"x\": \"time\", \"order_id\": \"field order_no\", "
                "\"order_status\": \"void\"}",
                LIST "}\n", "order_id,m,order_status,x\nA100001,m1,delivered," T "\n");
    check_offer(KIND, "accept: {\"orders_not_recorded 订单号\": \"yes\"}", LIST "}\n",
                "订单号,m,订单状态\nA100001,m1,已完成\n");
    check_offer(KIND, NULL, LIST ", order_id: id order}\n", "order_id,m\nA100001,m1\n");
    check_offer(KIND, NULL, LIST "}\n", "最近订单号,m,x\nA100001,m1," T "\n");
}

static void test_a_tag_stops_once_the_schema_has_its_consent(void **state)
{
    static const char KIND[] = "consent_as_tag", FILE_TEXT[] = "m,x\nm1,yes\nm2,no\n";
    static const char CONSENTS[] = "timezone: UTC\nidentities: [{name: member, limit: 1}]\n"
                                   "consents: {marketing: [sms]}\n";
    struct schema_version *plain = schema;
    (void)state;
    check_offer(KIND, NULL, LIST ", x: tag sms}\n", FILE_TEXT);
    assert_int_equal(schema_version_open(1, bytes_of_str(CONSENTS), &schema, NULL), ERR_OK);
    check_offer(KIND, "columns: {\"x\": \"consent marketing.sms\"}", LIST ", x: tag sms}\n",
                FILE_TEXT);
    check_offer(KIND, "columns: {\"x\": \"optout marketing\"}", LIST ", x: tag opted_out}\n",
                FILE_TEXT);
    check_offer(KIND, NULL, LIST ", x: tag newsletter}\n", FILE_TEXT);
    check_offer(KIND, NULL, LIST ", x: tag vip}\n", FILE_TEXT);
    check_offer(KIND, NULL, LIST ", x: consent marketing.sms}\n", FILE_TEXT);
    check_offer("lost_opt_out", "accept: {\"lost_opt_out x\": \"yes\"}",
                LIST ", x: consent marketing.sms}\n", "m,x\nm1,yes\nm2,a,no\n");
    check_offer("lost_opt_out", NULL, LIST ", x: consent marketing.sms}\n", "m,x\nm1,yes\n,no\n");
    schema_version_drop(schema);
    schema = plain;
}

static void check_spent(uint64_t events, int64_t points, const char *mapping, const char *file)
{
    struct run run = {0};
    const struct reconciliation *r = pass(&run, mapping, bytes_of_str(file));
    assert_string_equal(r->columns[0].spends, "points");
    assert_int_equal(r->columns[0].spending, events);
    assert_int_equal(r->columns[0].spent, points);
    end(&run);
}

static void test_each_standing_order_spends_once(void **state)
{
    (void)state;
    check_spent(2, 570, ITEMS ", sum: field amount, s: void, p: spend points}\n",
                "p,no,m,t,sku,sum,s\n500,A,m1," T ",S1,9,已完成\n500,A,m1," T ",S2,9,已完成\n"
                "0,B,m2," T ",S1,5,已完成\n70,C,m3," T ",S1,5,已完成\n8,D,m4," T ",S1,5,已取消\n");
    check_spent(1, 300, STATUSES "columns: {u: updated, p: spend points}\n",
                "p,no,m,t,sum,s,u\n500,A,m1," T ",9,已完成," T "\n300,A,m1," T ",9,已完成," T2 "\n"
                "70,B,m2," T ",5,已完成," T "\n70,B,m2," T ",5,已取消," T2 "\n");
    check_spent(2, 12, LIST ", p: spend points}\n", "p,m\n5,m1\n7,m2\n");
}

static void test_names_beyond_a_mappings_room_are_counted(void **state)
{
    struct buf mapping = {0};
    struct run run = {.table.labels = bytes_of_str(
                          "{\"gender.a\": {\"zh\": \"甲\"}, \"gender.b\": {\"zh\": \"乙\"}}")};
    (void)state;
    put(&mapping, LIST ", g: trait gender}\nvalues: {g: {");
    for (unsigned i = 0; i < COLUMN_VALUES_MAX; i++)
        put(&mapping, "n%u: c%u,", i, i);
    put(&mapping, "}}\n");
    begin(&run, (const char *)mapping.data, bytes_of_str("m,g\nm1,甲\nm2,乙\nm3,乙\nm4,N9999\n"));
    assert_non_null(reconcile_wish(run.table.reconcile));
    reconcile_know(run.table.reconcile, bytes_of("c9999", sizeof "c9999"));
    const struct reconciliation *r = result_of(&run);
    assert_int_equal(r->n_stops, 1);
    assert_string_equal(r->stops->kind, "too_many_names");
    assert_int_equal(r->stops->sum.rows, 3);
    assert_non_null(strstr(r->stops->text, ": 2 are left over"));
    assert_int_equal(r->columns[1].n_fresh, 2); /* N9999 has become the known code */
    end(&run);
    buf_free(&mapping);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_skipped_zone_stops_only_if_it_moves_the_times),
        cmocka_unit_test(test_a_skipped_zone_is_compared_with_the_mappings),
        cmocka_unit_test(test_a_plain_zone_stops_only_with_time_zones),
        cmocka_unit_test(test_a_zone_in_the_head_of_the_times_stops),
        cmocka_unit_test(test_orders_that_come_in_as_people_stop),
        cmocka_unit_test(test_a_tag_stops_once_the_schema_has_its_consent),
        cmocka_unit_test(test_each_standing_order_spends_once),
        cmocka_unit_test(test_names_beyond_a_mappings_room_are_counted),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
