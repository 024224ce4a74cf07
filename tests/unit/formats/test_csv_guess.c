#include <formats/csv_event.h>

#include <base/hash.h>
#include <cluster/config.h>
#include <cluster/schema_version.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define T "2026-12-01 10:00:00"

enum { PIECE = 50000, MANY_ROWS = 12000 };

static const char SCHEMA[] =
    "timezone: UTC\n"
    "identities: [{name: member, limit: 1}, {name: openid, limit: 20},\n"
    "             {name: phone, limit: 3, normalize: phone, country: CN},\n"
    "             {name: device, limit: 10, bridges: false}]\n"
    "traits: [{name: gender, type: enum}, {name: birth, type: date},\n"
    "         {name: points, type: counter}, {name: store, type: enum},\n"
    "         {name: guide, type: enum}]\n"
    "events: {order: {key: order_no, metrics: [count],\n"
    "  fields: {order_no: text, amount: number, shop: enum, channel: enum, guide: enum},\n"
    "                 lines: {sku: enum, qty: number, amount: number}, keep_days: 9}}\n"
    "currency: CNY\n";

static struct schema_version *version;
static struct buf mapping; /* of the last guess, with a NUL */
static const char *problem;
static struct bytes known;

static int setup(void **state)
{
    (void)state;
    return schema_version_open(1, bytes_of_str(SCHEMA), &version, NULL) != ERR_OK;
}

static int teardown(void **state)
{
    (void)state;
    buf_free(&mapping);
    schema_version_drop(version);
    return 0;
}

static void feed(struct csv *csv, struct bytes *rest)
{
    size_t n = rest->len < PIECE ? rest->len : PIECE;
    csv_feed(csv, bytes_of(rest->data, n));
    *rest = bytes_of(rest->data + n, rest->len - n);
}

static void guess_for(const struct schema *schema, struct bytes file)
{
    struct csv *csv;
    struct csv_row head;
    struct complaint why;
    static char text[CSV_PROBLEM_MAX];
    struct column_map map;
    struct error err;
    enum csv_status status;
    assert_int_equal(csv_open(NULL, &csv, NULL), ERR_OK);
    while ((status = csv_find_head(csv, csv_is_familiar, schema, &head, &why)) == CSV_WAIT)
        feed(csv, &file);
    assert_int_equal(status, CSV_ROW);
    struct csv_sample *sample = csv_sample_open(&head);
    assert_non_null(sample);
    while ((status = csv_sample_take(sample, csv)) == CSV_WAIT)
        feed(csv, &file);
    assert_int_equal(status, CSV_END);
    buf_reset(&mapping);
    assert_true(csv_guess(sample, schema, known, &mapping, NULL, text));
    problem = text[0] ? text : NULL;
    if (column_map_parse("guess", buf_bytes(&mapping), schema, &map, &err) != ERR_OK && !problem)
        fail_msg("%s\n%.*s", err.msg, (int)mapping.len, (const char *)mapping.data);
    buf_put_u8(&mapping, 0);
    column_map_close(&map);
    csv_sample_close(sample);
    csv_close(csv);
}

static void guess_bytes(struct bytes file)
{
    guess_for(schema_version_schema(version), file);
}

static void expect(const char *part, bool is_there)
{
    if ((strstr((const char *)mapping.data, part) != NULL) != is_there)
        fail_msg("%s '%s' in:\n%s", is_there ? "no" : "unwanted", part, (const char *)mapping.data);
}
#define HAS(part) expect(part, true)
#define LACKS(part) expect(part, false)

static void put(struct buf *out, const char *text)
{
    buf_put(out, text, strlen(text));
}

/* Orders that prove nothing, and one row in `place` that ends with `rare`. */
static void guess_many(const char *head, const char *usual, const char *rare, size_t place)
{
    struct buf file = {0};
    put(&file, "order_no,member,");
    put(&file, head);
    for (size_t i = 0; i < MANY_ROWS; i++) {
        char start[48];
        (void)snprintf(start, sizeof start, "\nA%zu,M%zu,", i, i);
        put(&file, start);
        put(&file, i == place ? rare : usual);
    }
    guess_bytes(buf_bytes(&file));
    buf_free(&file);
}

static void test_guess_one_row_decides_wherever_it_is(void **state)
{
    static const struct {
        const char *head, *usual, *rare, *line;
    } CASES[] = {
        {"time,amount", "01/02/2026,5", "13/02/2026,5", "\ndates: dmy\n"},
        {"time,amount", "11/12/2026 10:15,5", "11/13/2026 10:15,5", "\ndates: mdy\n"},
        {"time,amount", T ",1.200", T ",\"1,20\"", "\ndecimal: \",\"\n"},
        {"time,amount,note", T ",5,", T ",5,13900000001", "note: id phone"},
        {"time,total,paid amount", T ",5,", T ",5,4", "\"paid amount\": field amount"},
        {"time,amount,birth", T ",5,1990-05-21", T ",5,33014", "\nserial_dates: 1900"},
        {"time,amount,type", T ",5,Sale", T ",5,Refund", "Refund: refund"},
        {"time,amount,phone", T ",5,", T ",5,13900000001/13900000002", "\nlists: \";/\"\n"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(CASES); i++) {
        guess_many(CASES[i].head, CASES[i].usual, CASES[i].rare, MANY_ROWS);
        LACKS(CASES[i].line);
        const size_t places[] = {4999, 5000, 5001 + hash_u64(i) % 6000, MANY_ROWS - 1};
        for (size_t k = 0; k < COUNT(places); k++) {
            guess_many(CASES[i].head, CASES[i].usual, CASES[i].rare, places[k]);
            HAS(CASES[i].line);
        }
    }
}

static void test_guess_a_till_has_points_on_lines_and_walk_ins(void **state)
{
#define TILL                                                                                       \
    "单据编号,销售时间,会员卡号,手机号,商品条码,实收金额,本次积分\nXS0001," T ",V1,,a,5,12\n"
    (void)state;
    guess_bytes(bytes_of_str(TILL "XS0001," T ",V1,,b,7,7\nXS0002," T ",散客,,a,5,0\n"));
    HAS("本次积分: line_add points");
    HAS("会员卡号: {散客: leave_out}");
    guess_bytes(
        bytes_of_str(TILL "XS0001," T ",V1,,b,7,12\nXS0002," T ",散客,13900170001,a,5,0\n"));
    HAS("本次积分: add points");
    LACKS("leave_out");
}

/* Each column is filled from another row on, with values of ever new shapes. */
static void test_guess_restless_columns_leave_room_for_the_last(void **state)
{
    enum { NOISY = 60 };
    struct buf file = {0};
    char cell[48];
    (void)state;
    for (size_t k = 0; k < NOISY; k++) {
        (void)snprintf(cell, sizeof cell, "c%zu,", k);
        put(&file, cell);
    }
    put(&file, "member,birth\n");
    for (size_t i = 0; i < 20000; i++) {
        for (size_t k = 0; k < NOISY; k++) {
            (void)snprintf(cell, sizeof cell, "x%llx,", (unsigned long long)hash_u64(i + k));
            put(&file, i >= 5000 + 240 * k && i < 5240 + 240 * k ? cell : ",");
        }
        (void)snprintf(cell, sizeof cell, "M%zu,%s/02/1990\n", i, i == 19999 ? "13" : "01");
        put(&file, cell);
    }
    guess_bytes(buf_bytes(&file));
    HAS("\ndates: dmy\n");
    buf_free(&file);
}

struct layout {
    const char *file;
    const char *has, *lacks; /* parts of the mapping, with '|' after each */
    const char *problem;     /* a part of it; NULL: there is none */
};

static void expect_all(const char *parts, bool are_there)
{
    for (const char *end; parts && (end = strchr(parts, '|')); parts = end + 1) {
        char part[200];
        (void)snprintf(part, sizeof part, "%.*s", (int)(end - parts), parts);
        expect(part, are_there);
    }
}

static void check(const struct layout *layouts, size_t n)
{
    for (const struct layout *l = layouts; l < layouts + n; l++) {
        guess_bytes(bytes_of_str(l->file));
        expect_all(l->has, true);
        expect_all(l->lacks, false);
        if (l->problem ? !problem || !strstr(problem, l->problem) : problem != NULL)
            fail_msg("the problem is '%s' in:\n%s", problem ? problem : "none", l->file);
    }
}

#define ORDERS(head, cells) "订单号,会员号,下单时间," head "\nA1,M1," T "," cells "\n"

static void test_guess_amount_has_many_names(void **state)
{
    static const struct layout LAYOUTS[] = {
        {ORDERS("Sales", "5"), .has = "Sales: field amount|"},
        {ORDERS("Sales,单价", "Ann,5"), .has = "Sales: skip|单价: line price|"},
        {ORDERS("实销金额,销售金额", "5,6"), .has = "实销金额: field amount|"},
        {ORDERS("单价,折后金额", "6,5"), .has = "折后金额: field amount|"},
        {ORDERS("金额,价税合计", "5,6"), .has = "价税合计: field amount|"},
        {ORDERS("商家实收金额(元)", "5"), .has = "(元)\": field amount|"},
        {ORDERS("入账金额,优惠金额,运费", "5,1,1"), .has = "入账金额: field amount  # the only|"},
        {ORDERS("入账金额,挂账金额", "5,1"), .lacks = "amount|"},
        {ORDERS("优惠金额,账户余额", "5,1"), .lacks = "amount|"},
    };
    (void)state;
    check(LAYOUTS, COUNT(LAYOUTS));
}

static void test_guess_returns_are_no_orders(void **state)
{
    static const struct layout LAYOUTS[] = {
        {ORDERS("金额,业务,原单号", "5,销售,") "A2,M1," T ",5,退货,A1\nA3,M1," T ",5,某人的话,\n",
         .has = "业务: {销售: stands, 退货: refund}|原单号: refund_of|", .lacks = "某人|"},
        {ORDERS("金额,原订单号", "5,") "A2,M1," T ",-5,A1\n", .has = "原订单号: refund_of|"},
        {ORDERS("金额,原订单号", "5,") "A2,M1," T ",5,A1\n", .has = "原订单号: skip  # write|"},
        {ORDERS("金额,类型", "5,销售") "A1,M1," T ",5,退货\n",
         .has = "{of: [订单号], as: refund_of}|"},
        {ORDERS("金额,类型", "5,销售") "A2,M1," T ",5,换货\nA3,M1," T ",5,退货\n",
         .has = "returns are left out|", .lacks = "换货|refund_of|"},
        {ORDERS("金额,订单类型", "5,销售"), .lacks = "values|"},
        {ORDERS("金额", "5") "C2,M1," T ",-5\n", .lacks = "negative|"},
        /* These rows are orders that have had a refund. */
        {ORDERS("金额,售后类型", "5,退货退款") "A2,M1," T ",5,\n", .lacks = "values|"},
        {ORDERS("金额,退款单号,退款金额", "5,R1,2") "A2,M1," T ",5,,\n",
         .has = "退款单号: skip|退款金额: refunded|"},
        {ORDERS("金额,退款单号,退款金额", "5,0,0"), .has = "退款单号: skip|  金额: field amount|"},
    };
    (void)state;
    check(LAYOUTS, COUNT(LAYOUTS));
}

static void test_guess_refunds_are_no_people(void **state)
{
    static const struct layout LAYOUTS[] = {
        {"售后单号,订单号,会员号,申请时间,实付金额,申请退款金额\nR1,A1,M1," T ",9,5\n",
         .has = "售后单号: refund|申请时间: time|申请退款金额: field amount|event: order|"},
        {"退货单号,原单号,会员号,退货金额\nR1,A1,M1,5\n",
         .has = "退货单号: refund|原单号: field order_no|退货金额: field amount|"},
        {"订单号,会员号,退款时间,退款金额\nA1,M1," T ",5\n", .has = "constants: {refund: yes}|"},
        {ORDERS("退款金额", "5"), .has = "constants: {refund: yes}|"},
        {"退款编号,会员号,退款金额\nR1,M1,5\n", .problem = "numbers of their orders"},
        {"会员号,退款时间,退款金额\nM1," T ",5\n", .problem = "numbers of their orders"},
        {ORDERS("入账金额,退款状态,退款金额", "9,退款成功,5") "A2,M1," T ",9,无退款,0\n",
         .has = "入账金额: field amount|", .lacks = "constants|"},
        {"会员号,消费金额,退款金额\nM1,9,5\n", .lacks = "event|refund|"},
        {ORDERS("金额,退款时间,退款金额", "9," T ",5"), .has = "退款金额: refunded|"},
    };
    (void)state;
    check(LAYOUTS, COUNT(LAYOUTS));
}

static void test_guess_ledger_is_no_list_of_totals(void **state)
{
    static const struct layout LAYOUTS[] = {
        {"会员号,订单号,变动时间,变动类型,积分\nM1,A1," T ",赠送,5\n",
         .has = "积分: add points|变动时间: time|", .lacks = "event|"},
        {"member,date,points,balance\nM1," T ",5,5\nM1," T ",2,7\n", .has = "points: add points|"},
        {"member,date,points\nM1," T ",5\nM1," T ",-2\n", .has = "points: add points|"},
        {"会员号,变动时间,变动类型,积分\nM1," T ",赠送,5\nM1," T ",兑换,2\n",
         .problem = "none is negative"},
        {"订单号,下单时间,实付金额,收货人手机,会员号\nA1," T ",5,13900400001,M**1\n",
         .problem = "Passed over '会员号': not an identity: its values are masked"},
        {"member,date,points\nM1," T ",5\nM1," T ",7\n", .lacks = "add|",
         .problem = "no column is an identity"},
        {"会员号,变更时间,变更人,积分\nM1," T ",甲,5\n", .has = "积分: balance points|"},
        {"会员号,变动时间,积分\nM1," T ",5\nM2," T ",-2\n", .has = "积分: balance points|"},
    };
    (void)state;
    check(LAYOUTS, COUNT(LAYOUTS));
}

static void test_guess_joins_only_what_belongs_together(void **state)
{
    static const struct layout LAYOUTS[] = {
        {"订单号,会员号,下单时间,下单日期,金额\nA1,M1,9:30,2026/12/1,5\n",
         .has = "{of: [下单日期, 下单时间], as: time}|"},
        {"订单号,会员号,下单日期,送达时间,金额\nA1,M1,2026/12/1,9:30,5\n", .lacks = "joined|"},
        {ORDERS("门店,金额", "甲,5") "A2,M1," T ",甲,5\nA1,M2,2026-12-02,乙,5\n",
         .lacks = "joined|"},
        {ORDERS("门店,金额", "甲,5") "A2,M1,2026-12-02,乙,5\n", .lacks = "joined|"},
        {ORDERS("门店,金额", "甲,5") "A1,M1," T ",乙,6\n", .lacks = "joined|"},
    };
    (void)state;
    check(LAYOUTS, COUNT(LAYOUTS));
}

static void test_guess_numbers_that_begin_again(void **state)
{
#define SLIPS(head) head ",销售时间,门店,会员号,金额\n"
#define NEXT_DAY "2026-12-02 10:00:00"
    static const struct layout LAYOUTS[] = {
        {SLIPS("小票号") "17," T ",甲,M1,5\n",
         .has = "{of: [门店, 销售时间, 小票号], minute: 销售时间, as: field order_no}|"},
        {SLIPS("小票号,机号") "17,2," T ",甲,M1,5\n",
         .has = "[门店, 机号, 销售时间, 小票号], day: 销售时间|"},
        {SLIPS("订单号") "0017," T ",甲,M1,5\n", .has = "[门店, 销售时间, 订单号]|"},
        {SLIPS("订单号") "1," T ",甲,M1,5\n2," T ",甲,M1,5\n1," NEXT_DAY ",甲,M2,5\n2," NEXT_DAY
                         ",甲,M2,5\n",
         .has = "[门店, 销售时间, 订单号]|"},
        {SLIPS("订单号") "17," T ",甲,M1,5\n", .has = "[门店, 销售时间, 订单号]|"},
        {SLIPS("订单号") "1017," T ",甲,M1,5\n", .has = "订单号: field order_no|"},
        {SLIPS("订单号") "17," T ",甲,M1,5\n18," NEXT_DAY ",甲,M1,5\n",
         .has = "订单号: field order_no|"},
        {SLIPS("小票号") "XS000017," T ",甲,M1,5\n", .has = "小票号: field order_no|"},
        {SLIPS("小票号") "XS000017," T ",甲,M1,5\n12," T ",甲,M1,5\n",
         .has = "小票号: field order_no|"},
        /* The member's own shop may change, and a return needs the plain number. */
        {"小票号,销售时间,所属门店,会员号,金额\n17," T ",甲,M1,5\n",
         .has = "[销售时间, 小票号], minute: 销售时间|"},
        {SLIPS("小票号,原单号") "17,," T ",甲,M1,5\n18,17," NEXT_DAY ",甲,M1,-5\n",
         .has = "小票号: field order_no|原单号: refund_of|"},
        {SLIPS("小票号,原单号") "0017,," T ",甲,M1,5\n", .has = "[门店, 销售时间, 小票号]|"},
        {SLIPS("小票号,原单号,类型") "0017,,销售," T ",甲,M1,5\n0018,0017,退货," T ",甲,M1,-5\n",
         .has = "类型: skip|", .lacks = "negative|refund_of|"},
        /* Each line has a time of its own. */
        {SLIPS("小票号") "17," T ",甲,M1,5\n17,2026-12-01 10:00:09,甲,M1,6\n",
         .has = "day: 销售时间|"},
        {"小票号,销售时间,会员号,金额\n17," T ",M1,5\n17,2026-12-01 10:00:09,M1,6\n",
         .lacks = "order_no|"},
        /* Two tills of one shop count apart. One till does not. */
        {SLIPS("小票号") "17," T ",甲,M1,5\n17,2026-12-01 15:00:00,甲,M2,6\n",
         .has = "minute: 销售时间|"},
        {SLIPS("小票号,机号") "17,2," T ",甲,M1,5\n17,2,2026-12-01 15:00:00,甲,M2,6\n",
         .lacks = "order_no|"},
    };
    (void)state;
    check(LAYOUTS, COUNT(LAYOUTS));
}

static void test_guess_uses_units_and_zones(void **state)
{
    static const struct layout LAYOUTS[] = {
        {ORDERS("金额(分)", "500"), .has = "scale:\n  \"金额(分)\": 0.01|"},
        {ORDERS("金额(分)", "5.50"), .has = "skip  # in cents|", .lacks = "scale:|"},
        {"会员号,积分(分)\nM1,5\n", .has = "balance points|", .lacks = "scale:|"},
        {ORDERS("Total (USD)", "5"), .has = "currency: USD\n|"},
        {ORDERS("金额,时区", "5,UTC+9"), .has = "timezone: \"+09:00\"|"},
        {ORDERS("金额,时区", "5,UTC+9") "A2,M1," T ",5,UTC+1\n", .lacks = "timezone|"},
        {ORDERS("金额,Zone", "5,3"), .lacks = "timezone|"},
        {"订单号,会员号,Order Date (UTC),金额\nA1,M1," T ",5\n", .has = "timezone: \"UTC\"|"},
        {"member;points;total spent\nM1;1.200;1.299,50\n", .has = "decimal: \",\"|"},
        {"member;points;rooms\nM1;1.200;1,2\n", .has = "# decimal|"},
        {"member,birth,seen\nM1,01/02/1990,13/02/2026\n", .has = "\ndates: dmy|"},
    };
    (void)state;
    check(LAYOUTS, COUNT(LAYOUTS));
}

static void test_guess_identities(void **state)
{
    static const struct layout LAYOUTS[] = {
        {"member,phone\nM1,13900000001、13900000002\n", .has = "lists: \";、\"|phone: id phone|"},
        {"member,phone\n24/17,13900000001/13900000002\n", .lacks = "lists|"},
        {"phone,tags\n13900000001/13900000002,母婴/奶粉\n", .lacks = "lists|"},
        {"member,phone\nM1,\"13,900,000,001\"\n", .lacks = "lists|"},
        {ORDERS("金额,设备号", "5,POS01"), .has = "设备号: skip|"},
        {ORDERS("金额,Device ID", "5,6f1c2a9e-77b1-4c0e"), .has = ": id device|"},
        {ORDERS("金额,用户标识", "5,oAAAAA0000000000000000000001"), .has = "用户标识: id openid|"},
        {ORDERS("金额,商户号", "5,1900000001"), .lacks = "phone|"},
        {ORDERS("金额,上级标识", "5,oAAAAA0000000000000000000001"), .lacks = "openid|"},
    };
    (void)state;
    check(LAYOUTS, COUNT(LAYOUTS));
}

static void test_guess_genders_get_one_word_each(void **state)
{
    static const char FILE_TEXT[] = "member,性别\nM1,女\nM2,男\nM3,M\nM4,1\nM5,female\n";
    (void)state;
    guess_bytes(bytes_of_str(FILE_TEXT));
    HAS("性别: {female: 女, M: 男}\n");
    known = bytes_of("female\0male", sizeof "female\0male");
    guess_bytes(bytes_of_str(FILE_TEXT));
    known = bytes_of(NULL, 0);
    HAS("性别: {女: female, 男: male, M: male}\n");
}

static void test_guess_shop_channel_and_guide(void **state)
{
    static const struct {
        const char *head, *row, *line;
    } CASES[] = {
        {"门店", "西湖店", "门店: field shop\n"},
        {"门店编号,店铺名称", "S1,西湖店", "店铺名称: field shop\n"},
        {"所属门店,消费门店", "静安店,西湖店", "消费门店: field shop\n"},
        {"会员门店,专属导购", "西湖店,徐佳", "会员门店: skip\n  专属导购: skip\n"},
        {"导购工号,导购", "7,徐佳", "导购: field guide\n"},
        {"Store,Salesperson", "Soho,Ann", "Store: field shop\n  Salesperson: field guide\n"},
        {"来源,销售渠道", "erp,天猫", "来源: source\n  销售渠道: field channel\n"},
        {"渠道", "天猫",
         "渠道: source\njoined:\n  channel of the order: {of: [渠道], as: field channel}"},
        {"支付渠道", "微信", "支付渠道: skip\n"},
        {"sku,导购", "a,徐佳\nA1,M1," T ",6,b,何琳", "导购: skip  # it differs"},
        {"sku,导购", "a,徐佳\nA1,M1," T ",6,b,徐佳", "导购: field guide\n"},
        {"sku,导购", "a,徐佳\nA1,," T ",6,b,何琳", "导购: skip  # it differs"},
        {"sku,导购", "a,徐佳\nA2,," T ",6,a,徐佳\nA2,," T ",7,b,何琳", "导购: field guide\n"},
        {"下单网点", "西湖店", "下单网点: field shop\n"},
        {"归属门店", "西湖店", "归属门店: field shop  # skip it if"},
        {"归属门店,消费门店", "静安店,西湖店", "消费门店: field shop\n"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(CASES); i++) {
        char file[256];
        (void)snprintf(file, sizeof file, "order_no,member,time,amount,%s\nA1,M1," T ",5,%s\n",
                       CASES[i].head, CASES[i].row);
        guess_bytes(bytes_of_str(file));
        HAS(CASES[i].line);
    }
    guess_bytes(bytes_of_str("member,time,门店,导购\nM1," T ",西湖店,徐佳\n"));
    LACKS("event:");
    guess_bytes(bytes_of_str("order_no,member,time,status,shop\nA1,M1," T ",shipped,Soho\n"));
    LACKS("field shop");
}

static void test_guess_only_a_list_of_members_sets_store_and_guide(void **state)
{
    (void)state;
    guess_bytes(bytes_of_str("member,开卡门店,专属导购\nM1,西湖店,徐佳\n"));
    HAS("开卡门店: trait store\n  专属导购: trait guide\n");
    guess_bytes(bytes_of_str("member,开卡门店,所属门店,导购工号,导购\nM1,a,b,g7,徐佳\n"));
    HAS("开卡门店: skip\n  所属门店: trait store\n  导购工号: trait guide\n  导购: skip\n");
    guess_bytes(bytes_of_str("member,Location\nM1,Leeds\n"));
    LACKS("trait store");
    guess_bytes(bytes_of_str("order_no,member,time,amount,store,guide\nA1,M1," T ",5,a,g7\n"));
    HAS("store: field shop\n  guide: field guide\n");
    guess_bytes(
        bytes_of_str("member,time,变动积分,积分余额,门店\nM1," T ",5,5,a\nM1," T ",6,11,b\n"));
    LACKS("trait store");
}

static void test_guess_on_the_small_schema(void **state)
{
#define ITEMS "订单号,会员号,下单时间,商品编码,单价\n"
#define ITEM(order, member) order "," member "," T ",N1,5\n"
#define FOUR_ITEMS(order)                                                                          \
    ITEM(order "0", "m77") ITEM(order "1", "m77") ITEM(order "2", "m77") ITEM(order "3", "m77")
#define CONSENTS                                                                                   \
    "会员号,接受营销,是否订阅邮件,拒绝短信,是否同意,加密手机号\n"        \
    "c1,是,否,是,是,a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1\n"
#define ORDER(head, cells) "订单号,下单时间," head "\nA," T "," cells "\n"
    static const struct {
        const char *file, *line;
    } CASES[] = {
        /* Other people's values and names are no identities. */
        {"email,Phone (store)\nan@example.com,13900420001\n", "Phone (store)\": skip"},
        {"email,Customer\nan@example.com,Ann Lee\n", "Customer: skip"},
        {"email,推荐人\nan@example.com,13900420001\n", "推荐人: skip"},
        /* One person's items keep their member. */
        {ITEMS ITEM("A0", "ann") ITEM("A1", "ann"), "会员号: id member"},
        {ITEMS FOUR_ITEMS("A") FOUR_ITEMS("A1") FOUR_ITEMS("A2"), "会员号: id member"},
        {"member,sku,qty\nann,N1,1\nann,N2,1\n", "member: id member"},
        /* Consents and hashes are taken or noted. */
        {"会员号,是否接受短信\nc1,是\n", "是否接受短信: tag sms"},
        {"会员号,同意短信营销\nc1,是\n", "同意短信营销: tag sms"},
        {"会员号,接受营销\nc1,是\n", "接受营销: tag newsletter"},
        {CONSENTS, "接受营销: skip  # a consent?"},
        {CONSENTS, "是否订阅邮件: tag newsletter"},
        {CONSENTS, "拒绝短信: skip  # a consent?"},
        {CONSENTS, "是否同意: skip\n"},
        {CONSENTS, "加密手机号: skip  # a hash?"},
        /* The refund may be subtracted already, or not paid. */
        {ORDER("会员号,实付金额,退款金额", "m,20,80"), "skip  # not subtracted"},
        {ORDER("买家会员名,买家实际支付金额,退款金额", "t,80,20"), "skip  # not subtracted"},
        {ORDER("会员号,Order Total (- Refund),Refunded Amount", "m,80,20"),
         "skip  # not subtracted"},
        {ORDER("会员号,实付金额,退款状态,退款金额", "m,100,退款中,20"), "skip  # not subtracted"},
    };
    struct cluster_config *shipped;
    struct error err;
    (void)state;
    assert_int_equal(cluster_config_open(DEFAULT_CLUSTER_FILE, &shipped, &err), ERR_OK);
    for (size_t i = 0; i < COUNT(CASES); i++) {
        guess_for(&shipped->schema, bytes_of_str(CASES[i].file));
        HAS(CASES[i].line);
    }
    guess_for(&shipped->schema, bytes_of_str("会员号,创建时间,消费金额\nl1," T ",300\n"));
    LACKS("\nevent:");
    cluster_config_close(shipped);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_guess_one_row_decides_wherever_it_is),
        cmocka_unit_test(test_guess_a_till_has_points_on_lines_and_walk_ins),
        cmocka_unit_test(test_guess_restless_columns_leave_room_for_the_last),
        cmocka_unit_test(test_guess_amount_has_many_names),
        cmocka_unit_test(test_guess_returns_are_no_orders),
        cmocka_unit_test(test_guess_refunds_are_no_people),
        cmocka_unit_test(test_guess_ledger_is_no_list_of_totals),
        cmocka_unit_test(test_guess_joins_only_what_belongs_together),
        cmocka_unit_test(test_guess_numbers_that_begin_again),
        cmocka_unit_test(test_guess_uses_units_and_zones),
        cmocka_unit_test(test_guess_identities),
        cmocka_unit_test(test_guess_on_the_small_schema),
        cmocka_unit_test(test_guess_shop_channel_and_guide),
        cmocka_unit_test(test_guess_only_a_list_of_members_sets_store_and_guide),
        cmocka_unit_test(test_guess_genders_get_one_word_each),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
