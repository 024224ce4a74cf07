#include "first_pass.h"

#include <base/rng.h>

/* --- stops --- */

#define REFUNDS KEYED ", sum: field amount, r: refund}\n"
#define PAIR(n, a, b) "A" n ",a" n "," T "," a "\nB" n ",b" n "," T "," b "\n"
#define EIGHT(column, a, b)                                                                        \
    "no,m,t,sum," column "\n" PAIR("1", a, b) PAIR("2", a, b) PAIR("3", a, b) PAIR("4", a, b)

#define NINE(column, usual, rare) EIGHT(column, "90," usual, "80," usual) "C,c1," T ",70," rare "\n"
#define FOURS(n, a, b, c, d) PAIR(n "1", a, b) PAIR(n "2", c, d)
/* Twelve rows share four values evenly, and one more has `last`. */
#define SPREAD(column, a, b, c, d, last)                                                           \
    "no,m,t,sum," column "\n" FOURS("1", a, b, c, d) FOURS("2", a, b, c, d)                        \
        FOURS("3", a, b, c, d) "C,c1," T "," last "\n"
#define CARDS "m\nV101\nV102\nV103\nV104\nV105\nV106\nV107\nV108\nV109\nV110\n"
#define BIRTHS "m,b\nm1,1981-02-03\nm2,1992-03-04\nm3,1975-04-05\nm4,1988-05-06\n"
#define THREE "no,m,t,sum\nA1,m1," T ",5\nA2,m2," T ",6\nA3,m3," T ",8\n"
#define TWICE(n) "A" n ",m" n "," T ",x,1" n ",3\nA" n ",m" n "," T ",y,4" n ",5\n"
#define SPLIT "no,m,t,sku,sum,p\n" TWICE("1") TWICE("2") TWICE("3")
#define FIVE(row) row row row row row

static const struct layout LAYOUTS[] = {
    {"", STATUSES, TWO("s", "已完成", "已取消")},
    {"unknown_status s 挂起;", STATUSES, TWO("s", "已完成", "挂起")},
    {"unknown_status s a\"b\\\x1b: #{;", STATUSES, TWO("s", "paid", "\"a\"\"b\\\x1b: #{\"")},

    {"skipped_status 类型 退货;", ORDERS, TWO("类型", "销售", "退货")},
    {"skipped_status kind Credit Note;", ORDERS, TWO("kind", "Invoice", "Credit Note")},
    {"skipped_status 单据类型 调拨;", ORDERS, TWO("单据类型", "销售", "调拨")},
    {"skipped_status 订单状态 1;skipped_status 订单状态 4;", ORDERS, TWO("订单状态", "1", "4")},
    {"skipped_status 是否作废 Y;", ORDERS, TWO("是否作废", "N", "Y")},
    {"skipped_status 是否支付 否;", ORDERS, TWO("是否支付", "是", "否")},
    {"skipped_status 备注 顾客退货;", ORDERS, TWO("备注", "周末送", "顾客退货")},
    {"skipped_status 作废时间 ;", ORDERS, TWO("作废时间", "", T2)},
    {"skipped_status 原单号 ;", ORDERS, TWO("原单号", "", "A1")},
    {"skipped_status 结果 挂起;", ORDERS, TWO("结果", "已完成", "挂起")},
    {"skipped_status Type R;skipped_status Type S;", ORDERS, TWO("Type", "S", "R")},
    {"", ORDERS, TWO("Fulfillment Status", "fulfilled", "pending")},
    {"", ORDERS, TWO("是否会员", "是", "否")},
    {"", ORDERS, TWO("订单类型", "普通订单", "拼团订单")},
    {"skipped_status x SalesReturn;", ORDERS, TWO("x", "SalesInvoice", "SalesReturn")},
    {"skipped_status x 门店退货;", KEYED ", sum: field amount, x: source}\n",
     TWO("x", "门店", "门店退货")},
    {"", ORDERS, TWO("退款状态", "没有申请退款", "退款关闭")},
    {"skipped_status x 积分兑换;", KEYLESS LIST ", p: add points}\n",
     "m,p,x\nm1,50,消费赠送\nm1,30,积分兑换\n"},
    {"", KEYLESS LIST ", p: add points}\n", "m,p,x\nm1,50,消费赠送\nm1,-30,积分兑换\n"},
    {"", ITEMS ", n: line qty, sum: line amount}\n",
     "no,m,t,sku,n,成交价,sum\nA,m1," T ",S1,2,5,10\n"},
    {"", ORDERS, TWO("交易类型", "JSAPI", "NATIVE")},
    {"", ORDERS, TWO("备注", "七天无理由退货", "如果尺码不合适请帮我退款谢谢")},
    {"", ORDERS, TWO("商品名称", "Return of the King", "退货标签纸")},
    {"", ORDERS, TWO("customer type", "New", "Returning")},
    {"", ORDERS, TWO("发票状态", "已开", "已作废")},
    {"", ORDERS, TWO("售后状态", "无退款", "退款关闭")},
    {"", STATUSES, TWO("s,取消原因", "已完成,", "已取消,买家取消")},

    {"skipped_status 业务名称 卡续费;", ORDERS, TWO("业务名称", "卡消费", "卡续费")},
    {"skipped_status x 押金;", ORDERS, TWO("x", "门店消费", "押金")},
    {"skipped_status Entry Kind Layaway;", ORDERS, TWO("Entry Kind", "Web order", "Layaway")},
    {"skipped_status 订单类型 样品;", ORDERS, TWO("订单类型", "", "样品")},
    {"skipped_status 售后进度 钱款已返还;", ORDERS, TWO("售后进度", "未发起", "钱款已返还")},
    {"", ORDERS, TWO("Transaction Ref,业务编号", "T1a,Y01", "T2b,Y02")},
    {"", ORDERS, TWO("支付类型,商品类别", "花呗,唇釉", "云闪付,散粉")},
    {"skipped_status x 乙;skipped_status x 甲;", ORDERS, EIGHT("x", "900,甲", "80,乙")},
    {"", ORDERS, EIGHT("x", "90,甲", "80,乙")},
    {"", ORDERS, EIGHT("门店", "900,甲", "80,乙")},
    {"skipped_status x 乙;skipped_status x 甲;", ORDERS, EIGHT("x,y", "90,甲,Z1", "80,乙,")},
    {"skipped_status x 不予受理;", REFUNDS, TWO("r,x", "R1,已打款", "R2,不予受理")},
    {"skipped_status x 已取消;", REFUNDS, TWO("r,x", "R1,退款成功", "R2,已取消")},
    {"", REFUNDS, TWO("r,原因,订单状态", "R1,色差,交易关闭", "R2,太小,交易成功")},
    {"skipped_status 变动类型 换礼;", KEYLESS LIST ", p: add points}\n",
     "m,p,变动类型\nm1,50,签到\nm1,30,换礼\n"},

    {"skipped_refund 退款金额 ;", ORDERS, TWO("退款金额", "0.00", "20.00")},
    {"", ORDERS, TWO("退款金额", "0", "80")},
    {"", KEYED ", sum: field amount, back: refunded}\n", TWO("back,退款状态", "0,", "5,退款成功")},

    {"skipped_opt_out 免打扰 ;", LIST "}\n", "m,免打扰\nm1,否\nm2,是\n"},
    {"skipped_opt_out 同意营销 ;", LIST "}\n", "m,同意营销\nm1,否\nm2,是\n"},
    {"skipped_opt_out x ;", LIST "}\n", "m,x\nm1,active\nm2,Unsubscribed\n"},
    {"", LIST "}\n", "m,免打扰\nm1,否\nm2,\n"},
    {"", ORDERS, TWO("Accepts Marketing", "yes", "no")},

    {"no_amount  ;", KEYED "}\n", TWO("x", "a", "b")},
    {"no_amount  ;", KEYED ", r: refund}\n", TWO("r", "R1", "R2")},
    {"no_amount  ;", KEYED ", r: refund}\n", "no,m,t,r\nA1,m1," T ",R1\n"},
    {"no_amount  ;", KEYED ", r: refund}\n", "no,m,t,r\nA1,m1," T ",\nA1,m1," T2 ",R1\n"},
    {"no_amount  ;", KEYED ", of: refund_of}\n", "no,m,t,of,退款金额\nB1,m1," T ",A1,5\n"},
    {"in_cents 退款金额(分) ;", KEYED ", r: refund, 退款金额(分): field amount}\n",
     "no,m,t,r,退款金额(分)\nA1,m1," T ",R1,500\n"},
    {"", KEYED ", r: refund, sum: refund_amount}\n", TWO("r", "R1", "R2")},
    {"", ITEMS ", r: refund}\n", "no,m,t,r,sku\nA1,m1," T ",R1,S1\n"},
    {"", KEYED ", r: refund, s: void}\n", "no,m,t,r,s\nA1,m1," T ",R1,退款关闭\n"},
    {"empty_amount sum ;", ORDERS, "no,m,t,sum,现价\nA1,m1," T ",5,5\nA2,m2," T ",,7\n"},
    {"empty_amount sum ;", ORDERS, "no,m,t,sum\nA1,m1," T ",\n"},
    {"", ITEMS ", p: line price, sum: field amount}\n", "no,m,t,sku,p,sum\nA,m1," T ",S1,80,\n"},
    {"negative_amount sum ;", ORDERS, "no,m,t,sum,x\nA1,m1," T ",5,甲\nA2,m2," T ",-5,乙\n"},
    {"negative_amount sum ;", ORDERS, TWO("数量", "1", "-1")},
    {"other_currency x ;", ORDERS, TWO("x", "CNY", "HKD")},
    {"other_currency Paid (USD) ;", KEYED ", Paid (USD): field amount}\n",
     TWO("Paid (USD)", "1", "2")},
    {"repeated_amount sum ;", ORDERS,
     "no,m,t,sum,x\nA1,m1," T ",5,茶\nA2,m1," T ",5,杯\nB1,m2," T ",7,茶\nB2,m2," T ",7,壶\n"},
    {"other_amount 折后金额 ;", ORDERS, TWO("折后金额", "90", "50")},
    {"other_amount x ;", ITEMS ", p: line price}\n", "no,m,t,sku,p,x\nA,m1," T ",S,10,8.50\n"},
    {"other_amount 个数 ;", ITEMS ", p: line price}\n",
     "no,m,t,sku,p,个数\nA,m1," T ",S,10,3\nB,m2," T ",S,10,1\n"},
    {"", ORDERS, TWO("原价金额,运费", "120,5", "60,5")},
    {"repeated_amount sum ;", ITEMS ", sum: line amount}\n",
     "no,m,t,sku,sum\nA,m1," T ",S1,80\nA,m1," T ",S2,80\n"},
    {"repeated_amount sum ;", ITEMS ", p: line price, sum: field amount}\n",
     "no,m,t,sku,p,sum\nA,m1," T ",S1,80,80\nA,m1," T ",S2,80,80\n"},
    {"", ITEMS ", p: line price, sum: line amount}\n",
     "no,m,t,sku,p,sum\nA,m1," T ",S1,80,75\nA,m1," T ",S2,80,75\n"},
    {"", ITEMS ", p: line price, sum: field amount}\n",
     "no,m,t,sku,p,sum\nA,m1," T ",S1,80,160\nA,m1," T ",S2,80,160\n"},

    {"repeated_amount sum ;", ITEMS ", sum: field amount}\n",
     "no,m,t,sku,sum\nA,m1," T ",S1,59\nA,m1," T ",S2,59\nB,m2," T ",S1,59\n"},
    {"", ITEMS ", sum: field amount}\n",
     "no,m,t,sku,sum\nA,m1," T ",S1,118\nA,m1," T ",S2,118\nB,m2," T ",S1,59\n"},
    {"", ITEMS ", sum: field amount}\n", "no,m,t,sku,sum\nA,m1," T ",1,60\nA,m1," T ",2,60\n"},
    {"repeated_amount sum ;", ITEMS ", sum: field amount}\n",
     "no,m,t,sku,sum\nA,m1," T ",7,60\nA,m1," T ",4,60\n"},
    {"repeated_amount sum ;", ITEMS ", sum: field amount}\n",
     "no,m,t,sku,sum\nA,m1," T ",1,60\nA,m1," T ",2,60\nB,m2," T ",1,60\n"},

    {"repeated_lines sum ;", ITEMS ", p: line price, sum: field amount}\n",
     "no,m,t,sku,p,sum\nA,m1," T ",S1,60,100\nA,m1," T ",S2,40,100\nA,m1," T ",S1,60,100\nA,m1," T
     ",S2,40,100\n"},
    {"", ITEMS ", p: line price, sum: field amount}\n",
     "no,m,t,sku,p,sum\nA,m1," T ",S1,60,110\nA,m1," T ",S1,60,110\n"},
    {"", ITEMS ", p: line price}\n", "no,m,t,sku,p\nA,m1," T ",S1,60\nA,m1," T ",S1,60\n"},

    {"no_time x ;", KEYLESS "event: order\ncolumns: {m: id member, sum: field amount}\n",
     "m,x,sum\nm1,2024/12/1,5\n"},
    {"no_time_of_day x ;", ORDERS, "no,m,t,sum,x\nA,m1,2024-12-01,5,11:30\n"},
    {"no_key x ;", SALES ", sum: field amount}\n",
     "x,m,t,sum\nXS0001,m1," T ",5\nXS0002,m2," T ",5\n"},
    {"no_key 小票号 ;", SALES ", sum: field amount}\n",
     "小票号,m,t,sum\n1,m1," T ",5\n1,m1," T ",6\n"},
    {"no_key  ;", SALES ", sum: field amount}\n", "小票号,m,t,sum\n1,m1," T ",5\n2,m2," T ",6\n"},
    {"no_key 单据号 ;", SALES ", sum: field amount}\n",
     "单据号,m,t,sum\nXS001,m1," T ",5\nXS002,m2," T ",6\n"},
    {"no_event 金额 ;", LIST "}\n", "单号,m,过账,金额\nA1,m1," T ",5\n"},
    {"", LIST ", n: trait name}\n", "m,n,上次消费,消费金额\nm1,甲," T ",5\nm2,乙," T ",5\n"},
    {"no_event 金额 ;", LIST ", n: trait name}\n", "m,n,过账,金额\nm1,甲," T ",5\nm2,乙," T ",6\n"},
    {"no_event x ;", LIST "}\n", "m,y,x\nm1," T ",5\nm1," T2 ",6\nm1," T2 ",7\n"},
    {"empty_key no ;", ORDERS, "no,m,t,sum,流水号\nA1,m1," T ",5,1\n,m2," T ",5,2\n"},
    {"reused_key no ;", ORDERS, "no,m,t,sum\n1,m1," T ",5\n2,m1," T ",5\n1,m1," T2 ",7\n"},
    {"reused_key no ;", ITEMS ", p: line price}\n",
     "no,m,t,sku,p,门店\n1,m1," T ",S,5,一店\n1,m1," T2 ",S,7,二店\n"},
    {"", ITEMS ", p: line price}\n", "no,m,t,sku,p\n1,m1," T ",S,5\n1,m1,2024-12-01 10:01,S,7\n"},
    {"", ORDERS, "no,m,t,sum\n1,m1," T ",5\n1,m2," T2 ",7\n"},
    {"scattered_rows no ;", ITEMS ", p: line price}\n",
     "no,m,t,sku,p\n1,m1," T ",S1,5\n2,m2," T ",S1,6\n1,m1," T ",S2,5\n"},
    {"scattered_rows no ;", ITEMS ", p: line price}\n",
     "no,m,t,sku,p\n1,m1," T ",S1,5\n2,m2," T ",S1,6\n1,m1," T ",S1,5\n1,m1," T ",S2,7\n"},
    {"", ITEMS ", p: line price}\n",
     "no,m,t,sku,p\n1,m1," T ",S1,5\n2,m2," T ",S1,6\n1,m1," T ",S1,5\n"},
    {"return_key no ;", ORDERS, "no,m,t,sum\nXS1,m1," T ",5\nTH1,m1," T2 ",5\n"},

    {"total_row m 一店 汇总;", ORDERS, "no,m,t,sum\nA1,m1," T ",5\nA2,一店 汇总," T ",5\n"},
    {"total_row m End of report;", LIST ", p: balance points}\n", "m,p\nm1,100\nEnd of report,\n"},
    {"", ITEMS ", p: line price, sum: line amount}\n",
     "no,m,t,sku,p,sum\nA,m1," T ",S1,5,5\nA,m1," T ",Total Care,5,5\n"},
    {"total_row m 华东区;", LIST ", p: balance points}\n", "m,p\nm1,100\nm2,200\n华东区,300\n"},
    {"total_row sku 小计;", ITEMS ", sum: line amount}\n",
     "no,m,t,sku,sum\nA,m1," T ",S1,5\nA,m1," T ",S2,6\nA,m1," T ",小计,11\n"},
    {"", LIST ", p: balance points}\n", "m,p\nm1,100\nm2,200\nm3,300\n"},

    {"total_row no A4;", ORDERS, THREE "A4,m4," T ",19\n"},
    {"total_row no A4;total_row no A7;", ORDERS,
     THREE "A4,m4," T ",19\nA5,m5," T ",20\nA6,m6," T ",30\nA7,m4," T ",50\n"},
    {"", ORDERS, THREE "A4,m4," T ",19\nA5,m5," T ",25\n"},

    {"skipped_status x 甲;", ORDERS, NINE("x", "", "甲")},
    {"skipped_status x 乙;", ORDERS, NINE("x", "甲", "乙")},
    {"skipped_status x 1;", ORDERS, NINE("x", "0", "1")},
    {"skipped_status x ;", ORDERS, NINE("x", "", T2)},
    {"skipped_status 撤单人 小王;", ORDERS, NINE("撤单人", "", "小王")},
    {"", LIST "}\n", "m,x\nm1,\nm2,\nm3,\nm4,\nm5,\nm6,\nm7,\nm8,已故\n"},
    {"", ORDERS, NINE("x", "堂食", "外卖")},
    {"", ORDERS, NINE("备注,优惠券,Company,发货时间,推荐人", ",,,,", "甲,乙,Acme," T2 ",小王")},
    {"", STATUSES, NINE("s,关闭原因", "已完成,", "已取消,缺货")},

    {"", ORDERS, SPREAD("锅底类型", "90,麻辣", "80,番茄", "70,菌汤", "300,牛油", "60,清水")},
    {"skipped_status 订单类型 样品;", ORDERS,
     SPREAD("订单类型", "90,堂食", "80,外卖", "70,车取", "75,堂食", "60,样品")},
    {"skipped_status 发货类型 寄存;", ORDERS, NINE("发货类型", "门店销售", "寄存")},
    {"", ORDERS, NINE("发货类型", "整单发", "分批发")},
    {"", ORDERS, EIGHT("x", "90,东区T1", "80,码头")},
    {"", ORDERS, NINE("x", "", "刻两个字") "D,d1," T ",60,要红绳\n"},
    {"skipped_status x 招待;", ORDERS, NINE("x", "", "招待") "D,d1," T ",60,招待\n"},
    {"skipped_status Debit Note ;", ORDERS, NINE("Debit Note", "", "12.50")},
    {"skipped_status 备注 鞋底开胶了，当场退款;", ORDERS, TWO("备注", "", "鞋底开胶了，当场退款")},
    {"", ORDERS, TWO("备注", "如果尺码不合适，帮我退款", "是送人的礼物，不退换")},
    {"skipped_opt_out 备注 ;", LIST "}\n", "m,备注\nm1,\nm2,本人说以后不想收到短信了\n"},
    {"", LIST "}\n", "m,备注\nm1,到货发短信\nm2,不要香菜\n"},

    {"refused_rows p ;", ITEMS ", sum: line amount, p: add points}\n", SPLIT},
    {"refused_rows sum ;", ITEMS ", sum: field amount, p: line_add points}\n", SPLIT},
    {"", ITEMS ", sum: line amount, p: line_add points}\n", SPLIT},
    {"refused_rows b ;", LIST ", b: trait birth}\n",
     "m,b\nm1,1/2/1990\nm2,1/3/1990\nm3,1/4/1990\nm4,1/5/1990\nm5,1/6/1990\n"},
    {"refused_rows  ;", LIST "}\n", "m,x\nm1,\n" FIVE("m2,a,b\n")},
    {"", KEYLESS LIST ", p: add points}\n", "m,p\nm1,x\nm2,5\n"},
    {"", KEYLESS LIST ", p: add points}\n", "m,p\nm1,7\n" FIVE("散客,5\n") FIVE(",5\n")},
    {"unknown_status s 挂起;", STATUSES, EIGHT("s", "5,挂起", "6,挂起")},

    {"placeholder_date b 1970-01-01;", LIST ", b: trait birth}\n",
     BIRTHS "m5,1970-01-01\nm6,1970-01-01\n"},
    {"placeholder_date b 2000/1/1;", LIST ", b: trait birth}\n",
     BIRTHS "m5,2000/1/1\nm6,2000/1/1\nm7,2000/1/1\nm8,2000/1/1\n"},
    {"", LIST ", b: trait birth}\n", BIRTHS "m5,1970-01-02\nm6,1970-01-02\n"},

    {"placeholder_identity m 到店客人;", LIST "}\n", CARDS "到店客人\n"},
    {"placeholder_identity m 12;", LIST "}\n", CARDS "12\n"},
    {"", LIST "}\n", CARDS "VXYZ\n"},
    {"placeholder_identity o ~;", LIST ", o: id openid}\n", "m,o\nm1,~\nm2,o2\n"},
    {"shared_identity d T1;", KEYED ", sum: field amount, d: id device}\n",
     "no,m,t,sum,d\nA1,m1," T ",5,T1\nA2,," T ",5,T1\n"},
    {"", KEYED ", sum: field amount, d: id device}\n", TWO("d", "T1", "T1")},
    {"shared_identity p 13900010001;", LIST ", p: id phone}\n",
     "m,p\nm1,13900010001\nm2,13900010001\nm3,13900010001\n,13900010001\n"},
    {"", LIST ", p: id phone}\n", "m,p\nm1,13900010001\nm2,13900010001\nm3,13900010001\n"},
    {"shared_identity p 02155550000;", "columns: {p: id phone}\n",
     "p\n02155550000\n13900010001\n02155550000\n13900010002\n02155550000\n13900010003\n"},
    {"shared_identity m m1;", LIST ", n: trait name}\n", "m,n\nm1,甲\nm1,乙\nm1,丙\n"},
    {"placeholder_identity m 门店顾客;", LIST "}\n", "m\nm1\n门店顾客\nm2\n门店顾客\n"},
    {"shared_identity m V8888;", LIST "}\n", "m\nV1001\nV8888\nV8888\nV1002\nV8888\n"},
    {"shared_identity m c4;", LIST "}\n", "m\nc1\nc4\nc2\nc4\nc3\nc4\nc5\nc4\nc6\nc4\nc4\n"},
    {"shared_identity no A1;", SALES ", no: id order, sum: field amount}\n",
     "m,no,t,sum\nm1,A1," T ",5\nm2,A2," T ",5\nm3,A1," T ",5\n"},
};

static void test_traps_stop_and_each_choice_settles_its_stop(void **state)
{
    (void)state;
    for (const struct layout *l = LAYOUTS; l < LAYOUTS + COUNT(LAYOUTS); l++)
        check_stops(l->stops, l->mapping, bytes_of_str(l->file));
}

#define FIVE_PEOPLE(cell) "m1," cell "\nm2," cell "\nm3," cell "\nm4," cell "\nm5," cell "\n"
#define LATER_LINE(n) "A" n ",m" n "," T ",x,1\nA" n ",m" n "," T ",y,many\n"

static void check_refusal(const char *choices, const char *says, const char *mapping,
                          const char *file)
{
    struct run run = {0};
    struct buf found = {0};
    const struct reconciliation *r = pass(&run, mapping, bytes_of_str(file));
    assert_int_equal(r->n_stops, 1);
    for (size_t i = 0; i < r->stops->n_choices; i++)
        put(&found, "%s;", r->stops->choices[i].code);
    assert_string_equal((const char *)found.data, choices);
    assert_string_equal(strstr(r->stops->text, " the file: "), says);
    buf_free(&found);
    end(&run);
}

static void test_a_refusals_kind_gives_its_choices_whatever_the_columns_name(void **state)
{
    (void)state;
    static const char *const NAMES[] = {"p",
                                        "no identity",
                                        "add dates: x",
                                        "add decimal: x",
                                        "p (in line 3)",
                                        "p. Its opt-out has not counted"};
    for (size_t i = 0; i < COUNT(NAMES); i++) {
        struct buf mapping = {0}, file = {0};
        put(&mapping, LIST ", \"%s\": add points}\n", NAMES[i]);
        put(&file, "m,%s\n" FIVE_PEOPLE("x"), NAMES[i]);
        check_refusal("skip;accept;", " the file: not a number such as 1234.5; correct the cell",
                      (const char *)mapping.data, (const char *)file.data);
        buf_free(&mapping);
        buf_free(&file);
    }
    check_refusal(
        "notation;notation;skip;accept;",
        " the file: the day or the month may be first; add dates: dmy or dates: mdy to the mapping",
        LIST ", b: trait birth}\n", "m,b\n" FIVE_PEOPLE("1/2/1990"));
    check_refusal("notation;notation;accept;",
                  " the file: the mark may be decimal or group thousands; add decimal: \".\" or "
                  "decimal: \",\" to the mapping",
                  SALES ", sum: field amount}\n", "m,t,sum\n" FIVE_PEOPLE(T ",\"1,234\""));
}

static void test_refusals_in_different_lines_have_one_cause(void **state)
{
    (void)state;
    check_stops("refused_rows n ;", ITEMS ", n: line qty}\n",
                bytes_of_str("no,m,t,sku,n\n" LATER_LINE("1") LATER_LINE("2") LATER_LINE("3")));
}

/* More identities, keys and remarks than are kept. */
static void put_many_orders(struct buf *file, unsigned n)
{
    put(file, "no,m,t,sum,s,备注\n");
    for (unsigned i = 0; i < n; i++)
        put(file, "A%u,m%u," T ",%u,已完成,请送%u楼\n", i, i / 2, 1 + i % 97, i);
}

static void test_many_notes_with_a_few_digits_are_no_marks(void **state)
{
    (void)state;
    struct buf file = {0};
    put(&file, "no,m,t,sum,x\n");
    for (unsigned i = 0; i < 200; i++)
        put(&file, "A%u,m%u," T ",50,for %c%c%s\n", i, i, 'a' + i % 26, 'a' + i / 26,
            i % 20 ? "" : " at 5");
    check_stops("", ORDERS, buf_bytes(&file));
    buf_free(&file);
}

static void test_a_trap_in_the_last_row_stops(void **state)
{
    static const char *const TRAPS[][2] = {
        {"", ""},
        {"unknown_status s 挂起;", "B,m1," T ",5,挂起,\n"},
        {"skipped_status 备注 整单退货;", "B,m1," T ",5,已完成,整单退货\n"},
        {"reused_key no ;", "A0,m0," T2 ",5,已完成,\n"},
        {"empty_key no ;", ",m1," T ",5,已完成,\n"},
        {"placeholder_identity m ~;", "B,~," T ",5,已完成,\n"}};
    (void)state;
    for (size_t i = 0; i < COUNT(TRAPS); i++) {
        struct buf file = {0};
        put_many_orders(&file, 2000);
        put(&file, "%s", TRAPS[i][1]);
        check_stops(TRAPS[i][0], STATUSES, buf_bytes(&file));
        buf_free(&file);
    }
}

static void test_little_memory_still_finds_traps(void **state)
{
    struct buf file = {0};
    struct run run = {.memory_max = 256 << 10};
    (void)state;
    put_many_orders(&file, 10000);
    for (unsigned i = 0; i < 2000; i++)
        put(&file, "B%u,card7," T ",5,已完成,\n", i);
    put(&file, "A0,m0," T2 ",5,已完成,\n");
    const struct reconciliation *r = pass(&run, STATUSES, buf_bytes(&file));
    assert_true(!r->is_partial && r->is_whole); /* cards alone show no shared one but by size */
    assert_int_equal(r->file.rows, 12001);
    assert_int_equal(r->n_stops, 2);
    assert_string_equal(r->stops[0].kind, "reused_key");
    assert_string_equal(r->stops[1].kind, "shared_identity");
    assert_int_equal(r->groups[0].rows, 2000);
    end(&run);
    buf_free(&file);
}

/* The table of identities has 2,048 entries, and the traces have room for 26,000. */
static void test_a_long_list_is_partial_only_if_a_stop_may_be_missed(void **state)
{
    static const struct {
        unsigned members, sharers;
        bool is_partial;
    } LISTS[] = {{12000, 1, false}, {12000, 3, false}, {12000, 6, true}, {20000, 1, true}};
    (void)state;
    for (size_t k = 0; k < COUNT(LISTS); k++) {
        struct buf file = {0};
        struct run run = {.memory_max = 256 << 10};
        unsigned gap = LISTS[k].members / LISTS[k].sharers;
        put(&file, "m,p\n");
        for (unsigned i = 0; i < LISTS[k].members; i++)
            put(&file, "m%u,139001%05u\n", i, i % gap ? i : 70707);
        const struct reconciliation *r = pass(&run, LIST ", p: id phone}\n", buf_bytes(&file));
        assert_int_equal(r->is_partial || r->n_stops > 0, LISTS[k].is_partial);
        end(&run);
        buf_free(&file);
    }
}

static void test_totals_and_footers_are_left_out(void **state)
{
    struct bytes file = bytes_of_str("no,m,t,sum\nA1,m1," T ",5\nSum,m2," T ",6\nA3,m3\n7,8\n"
                                     "合计,,,11\n总单数,总金额\n`2,`11.00\n#----结束----\n");
    struct run run = {0};
    (void)state;
    const struct reconciliation *r = pass(&run, ORDERS, file);
    assert_int_equal(r->footers, 4);
    assert_int_equal(r->outcomes[RECONCILED_LEFT_OUT].rows, 4);
    assert_int_equal(r->outcomes[RECONCILED_REFUSED].rows, 3);
    assert_int_equal(r->columns[3].sum, 11 * DECIMAL_ONE);
    end(&run);
}

/* A shop's best customers buy far more than most, but none stands alone. */
static void test_good_customers_are_no_shared_card(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct rng rng = rng_of_seed(seed);
        struct buf file = {0};
        uint64_t n = 20 + rng_below(&rng, 2000);
        put(&file, "no,m,t,sum\n");
        for (unsigned i = 0; i < n; i++)
            put(&file, "A%u,c%05u," T ",5\n", i,
                (unsigned)rng_below(&rng, 1 + rng_below(&rng, n / 2)));
        check_stops("", ORDERS, buf_bytes(&file));
        buf_free(&file);
    }
}

/* --- totals --- */

enum { ROWS_MAX = 120, ROW_MAX = 120 };

struct model {
    char rows[ROWS_MAX][ROW_MAX];
    size_t n;
    struct reconciled_sum outcomes[RECONCILED_OUTCOMES];
};

/* Each order has up to three versions, of which only the newest sound one is no duplicate. */
static void draw_order(struct rng *rng, struct model *m)
{
    static const struct {
        const char *status, *member;
        enum reconciled_outcome outcome;
    } KINDS[] = {{"已完成", "m1", RECONCILED_COUNTED}, {"已取消", "m1", RECONCILED_CANCELLED},
                 {"待付款", "m1", RECONCILED_UNPAID},  {"内购", "m1", RECONCILED_LEFT_OUT},
                 {"挂起", "m1", RECONCILED_REFUSED},   {"已完成", "", RECONCILED_REFUSED}};
    size_t order = m->n;
    bool has_newer = false;
    for (unsigned day = 1 + (unsigned)rng_below(rng, 3); day > 0; day--) {
        size_t kind = rng_below(rng, COUNT(KINDS));
        unsigned cents = (unsigned)rng_below(rng, 100000);
        enum reconciled_outcome outcome = KINDS[kind].outcome;
        (void)snprintf(m->rows[m->n++], ROW_MAX, "A%zu,%s," T ",%u.%02u,%s,2024-12-0%u\n", order,
                       KINDS[kind].member, cents / 100, cents % 100, KINDS[kind].status, day);
        bool is_sent = outcome == RECONCILED_COUNTED || outcome == RECONCILED_CANCELLED;
        outcome = is_sent && has_newer ? RECONCILED_DUPLICATE : outcome;
        has_newer |= is_sent;
        m->outcomes[outcome].rows++;
        m->outcomes[outcome].money += (decimal_t)cents * (DECIMAL_ONE / 100);
    }
}

static void test_totals_are_the_models_in_any_order_of_rows(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct rng rng = rng_of_seed(seed);
        struct model m = {0};
        struct buf file = {0};
        struct run run = {0};
        for (uint64_t n = rng_below(&rng, ROWS_MAX / 3); n > 0; n--)
            draw_order(&rng, &m);
        put(&file, "no,m,t,sum,s,u\n");
        for (size_t left = m.n; left > 0; left--) {
            size_t i = rng_below(&rng, left);
            put(&file, "%s", m.rows[i]);
            memmove(m.rows[i], m.rows[left - 1], ROW_MAX);
        }
        const struct reconciliation *r =
            pass(&run,
                 KEYED ", sum: field amount, s: void, u: updated}\n"
                       "values: {s: {内购: leave_out, \"*\": known}}\n",
                 buf_bytes(&file));
        if (memcmp(r->outcomes, m.outcomes, sizeof m.outcomes) != 0)
            fail_msg("seed %u", (unsigned)seed);
        assert_int_equal(r->file.rows, m.n);
        assert_int_equal(r->file.money, r->columns[3].sum);
        assert_int_equal(r->events, m.outcomes[RECONCILED_COUNTED].rows);
        end(&run);
        buf_free(&file);
    }
}

static void test_any_cells_add_up_and_their_stops_can_be_settled(void **state)
{
    static const char *const CELLS[][8] = {
        {"A1", "A1", "A2", "A3", "", "TH1", "合计", "A4"},
        {"m1", "m1", "m2", "m3", "", "~", "一店 小计", "m1"},
        {T, T, T, T, T2, "", "2024-12-01", "soon"},
        {"5", "5", "10", "-5", "", "9000000000000", "¥7.50", "x"},
        {"已完成", "已完成", "已完成", "已取消", "待付款", "", "挂起", "paid"},
        {"S1", "S2", "", "S1", "小计", "S3", "S1", "S2"},
        {"销售", "销售", "销售", "退货", "", "已退订", "换货", "a,b"}};
    static const char *const MAPPINGS[] = {STATUSES, ITEMS ", sum: line amount, s: void}\n",
                                           ITEMS ", sum: line price}\n", SALES "}\n",
                                           LIST ", sum: balance points}\n"};
    (void)state;
    for (uint64_t seed = 0; seed < 150; seed++) {
        struct rng rng = rng_of_seed(seed);
        struct buf file = {0};
        struct run run = {0};
        const char *mapping = MAPPINGS[seed % COUNT(MAPPINGS)];
        uint64_t n = rng_below(&rng, 16), rows = 0;
        put(&file, "no,m,t,sum,s,sku,x,id\n");
        for (unsigned row = 0; row < n; row++) {
            for (size_t i = 0; i < COUNT(CELLS); i++)
                put(&file, "%s,", CELLS[i][rng_below(&rng, 1 + rng_below(&rng, COUNT(*CELLS)))]);
            put(&file, "%u\n", row);
        }
        const struct reconciliation *r = pass(&run, mapping, buf_bytes(&file));
        for (size_t i = 0; i < RECONCILED_OUTCOMES; i++)
            rows += r->outcomes[i].rows;
        assert_int_equal(rows, n);
        assert_int_equal(r->file.rows, n);
        for (size_t i = 0; i < r->n_stops; i++)
            check_choices(mapping, buf_bytes(&file), &r->stops[i]);
        end(&run);
        buf_free(&file);
    }
}

static void test_lines_refunds_and_messages_have_their_outcomes(void **state)
{
    static const struct reconciled_sum EXPECTED[RECONCILED_OUTCOMES] = {
        [RECONCILED_COUNTED] = {2, 30000000},
        [RECONCILED_CANCELLED] = {1, 40000000},
        [RECONCILED_REFUNDS] = {1, 10000000},
        [RECONCILED_REFUSED] = {1, 0}};
    struct run run = {0};
    (void)state;
    const struct reconciliation *r = pass(
        &run, ITEMS ", sum: line amount, s: void, of: refund_of}\n",
        bytes_of_str("no,m,t,sku,sum,s,of,total\n"
                     "A,m1," T ",S1,10,,,70\nA,m1," T ",S2,20,,,70\nA,m1," T ",S3,40,已取消,,70\n"
                     "R,m1," T2 ",S1,-10,,A,\nshort\n"));
    assert_memory_equal(r->outcomes, EXPECTED, sizeof EXPECTED);
    assert_int_equal(r->columns[7].sum, 210 * DECIMAL_ONE);
    assert_int_equal(r->columns[7].sum_per_order, 70 * DECIMAL_ONE);
    assert_int_equal(r->refusals[0].line, 6);
    end(&run);
    r = pass(&run, SALES ", sum: field amount, id: message_id}\n",
             bytes_of_str("id,m,t,sum\nx1,m1," T ",5\nx1,m2," T ",6\nx1,m1," T ",7\n"));
    assert_int_equal(r->outcomes[RECONCILED_DUPLICATE].money, 7 * DECIMAL_ONE);
    end(&run);
}

static void test_rows_that_a_router_would_refuse_do_not_count(void **state)
{
    struct run run = {0};
    (void)state;
    const struct reconciliation *r =
        pass(&run, KEYED ", sum: field amount, c: currency}\n",
             bytes_of_str("no,m,t,sum,c\nA,m1,2199-01-01,5,\nB,m1,1970-01-02,5,\nC,m1," T
                          ",5,EUR\nD,m1," T ",5,USD\n"));
    assert_int_equal(r->outcomes[RECONCILED_REFUSED].rows, 3);
    assert_int_equal(r->outcomes[RECONCILED_COUNTED].money, 35 * DECIMAL_ONE);
    end(&run);
}

/* --- the rest --- */

static void test_the_json_shows_values_extremes_and_shapes(void **state)
{
    static const char *const PARTS[] = {
        "\"least\":\"1930-12-30\",\"greatest\":\"1990-05-21\"",
        "\"new_values\":[{\"value\":\"女\",\"rows\":2,\"money\":0,\"line\":2}]",
        "\"refused\":{\"rows\":1,\"money\":0}",
        "\"odd\":[{\"shape\":\"9/9\",\"example\":\"13900010003/13900010004\",\"rows\":1,",
        "\"groups\":[{\"column\":\"m\",\"namespace\":\"member\",\"value\":\"m1\",\"rows\":2,",
        "\"skipped\":[{\"column\":\"免打扰\",\"holds\":\"texts\",\"empty\":3,",
        "\"edits\":[{\"path\":[\"accept\",\"skipped_opt_out 免打扰\"],\"value\":\"yes\"}]"};
    struct run run = {0};
    struct buf json = {0};
    struct emit e;
    (void)state;
    begin(&run, LIST ", g: trait gender, b: trait birth, p: id phone}\n",
          bytes_of_str(
              "m,g,b,p,免打扰\nm1,女,1990/5/21,13900010001,是\nm1,女,,13900010001,\n"
              "m3,female,1930-12-30,13900010003/13900010004,\nm4,female,soon,13900010005,\n"));
    assert_string_equal(reconcile_wish(run.table.reconcile), "gender");
    reconcile_know(run.table.reconcile, bytes_of("female", sizeof "female"));
    emit_init_buf(&e, &json);
    reconciliation_emit(&e, NULL, result_of(&run));
    buf_put_u8(&json, 0);
    for (size_t i = 0; i < COUNT(PARTS); i++) {
        if (!strstr((const char *)json.data, PARTS[i]))
            fail_msg("no %s in %s", PARTS[i], json.data);
    }
    buf_free(&json);
    end(&run);
}

static void test_a_table_is_read_again_after_its_pass(void **state)
{
    struct bytes file = bytes_of_str("title\n" TWO("x", "a", "b"));
    struct run run = {0};
    struct error err;
    struct csv_row row;
    struct table_event e;
    struct complaint why;
    enum csv_status status;
    unsigned n = 0;
    (void)state;
    begin(&run, ORDERS, file);
    open_input(&run, bytes_of_str(TWO("y", "a", "b")));
    assert_int_equal(reconcile_reread(&run.table, run.input, false, &err), ERR_INVALID);
    open_input(&run, file);
    assert_int_equal(reconcile_reread(&run.table, run.input, false, &err), ERR_OK);
    while ((status = table_next(&run.table, &row, &e, &why)) == CSV_ROW)
        assert_int_equal(row.line, 3 + n++);
    assert_int_equal(status, CSV_END);
    assert_int_equal(n, 2);
    assert_int_equal(result_of(&run)->file.rows, 2);
    end(&run);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_traps_stop_and_each_choice_settles_its_stop),
        cmocka_unit_test(test_a_refusals_kind_gives_its_choices_whatever_the_columns_name),
        cmocka_unit_test(test_refusals_in_different_lines_have_one_cause),
        cmocka_unit_test(test_many_notes_with_a_few_digits_are_no_marks),
        cmocka_unit_test(test_a_trap_in_the_last_row_stops),
        cmocka_unit_test(test_little_memory_still_finds_traps),
        cmocka_unit_test(test_a_long_list_is_partial_only_if_a_stop_may_be_missed),
        cmocka_unit_test(test_totals_and_footers_are_left_out),
        cmocka_unit_test(test_good_customers_are_no_shared_card),
        cmocka_unit_test(test_totals_are_the_models_in_any_order_of_rows),
        cmocka_unit_test(test_any_cells_add_up_and_their_stops_can_be_settled),
        cmocka_unit_test(test_lines_refunds_and_messages_have_their_outcomes),
        cmocka_unit_test(test_rows_that_a_router_would_refuse_do_not_count),
        cmocka_unit_test(test_the_json_shows_values_extremes_and_shapes),
        cmocka_unit_test(test_a_table_is_read_again_after_its_pass),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
