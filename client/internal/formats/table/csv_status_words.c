/* The statuses that are understood. A status is known only if known phrases make up all of it, and
 * follow each other in a known way. So 未完成 is not 完成, and 取消发货 is not 取消. */
#include "csv_cell.h"
#include "csv_status.h"

#include <base/character.h>

#include <ctype.h>

enum { FOLDED_MAX = 160 };

enum sense {
    NOTHING,
    GOES,    /* the order is on its way */
    DONE,    /* an order or a refund */
    WORKING, /* on an order that is paid, or on a refund that is not */
    UNPAID,
    CANCELLED,
    CLOSED, /* cancelled on a marketplace, and finished at a till */
    REFUNDED,
    PARTLY,  /* refunded */
    ASKED,   /* a refund or a cancellation is open, refused or absent */
    DROPPED, /* the request for one is withdrawn */
    EXCHANGED,
    AWAITED,   /* a check; it says nothing of the payment */
    UNDECIDED, /* of an order, it may mean anything */
    REASON,    /* of a cancellation */
    CLASH,
    N_SENSES
};

/* As `fold` writes them. */
static const char *const PHRASES[N_SENSES] = {
    [GOES] =
        "已付款|已支付|已付|已收款|已付清|已付全款|已付尾款|尾款已付|尾款已支付|付款成功|支付成功|"
        "收款成功|支付完成|付款完成|待发货|未发货|已发货|部分发货|部分已发货|发货中|待收货|已收货|"
        "待确认收货|确认收货|已确认收货|待签收|未签收|已签收|已妥投|妥投|已送达|待配送|"
        "配送中|"
        "已配送|派送中|运输中|待揽收|已揽收|待出库|已出库|出库中|备货中|待备货|配货中|待配货|"
        "已配货|"
        "拣货中|已打包|待打印|已打印|待自提|已自提|待提货|已提货|待取货|已取货|待取餐|已取餐|"
        "待核销|"
        "已核销|待使用|已使用|待评价|已评价|已接单|待接单|制作中|已确认|已成团|拼团成功|已成交|"
        "成交|"
        "已结账|已结帐|已结单|已结清|已结算|已审核|已记账|已过账|已入账|已开票|已生效|正常|"
        "有效|锁定|暂停|销售|已售|调度中|待境外出库|待境内发货|"
        "shipped|unshipped|notshipped|partiallyshipped|partlyshipped|shipping|dispatched|delivered|"
        "intransit|outfordelivery|fulfilled|unfulfilled|partiallyfulfilled|awaitingfulfillment|"
        "awaitingshipment|awaitingpickup|awaitingcollection|readytoship|readyforpickup|toship|"
        "pickedup|collected|packed|received|paymentreceived|confirmed|captured|authorized|"
        "authorised|invoiced|posted|valid|normal|sale|sold|waitsendgoods|waitconfirmgoods|"
        "consignedpart|waitstockout|waitgoodsreceiveconfirm|signed|",
    [DONE] = "完成|已完成|成功|已成功|完结|已完结|完毕|已到账|已打款|paid|fullypaid|paidinfull|"
             "complete|completed|paymentcomplete|paymentcompleted|success|successful|succeeded|"
             "paymentsuccessful|finished|finishedl|done|processed|settled|",
    [WORKING] = "处理中|正在处理|进行中|待成团|拼团中|拼单中|processing|inprogress|",
    [UNPAID] = "待付款|待支付|未付款|未支付|未付|付款中|支付中|支付失败|付款失败|支付超时|付款超时|"
               "超时未支付|超时未付款|待付款确认|已付定金|已付订金|定金已付|定金已支付|已支付定金|"
               "待付定金|"
               "待付尾款|待支付尾款|尾款未付|尾款待付|尾款未支付|尾款待支付|未付尾款|部分付款|"
               "部分支付|草稿|"
               "挂单|未结账|unpaid|notpaid|notpay|paying|userpaying|payerror|waitpay|pending|"
               "pendingpayment|"
               "paymentpending|awaitingpayment|paymentfailed|failed|onhold|draft|checkoutdraft|"
               "depositpaid|partiallypaid|",
    [CANCELLED] =
        "取消|已取消|取消成功|中途取消|自动取消|超时取消|超时自动取消|作废|已作废|关闭|已关闭|"
        "自动关闭|超时关闭|删除|已删除|撤销|已撤销|撤单|已撤单|失效|已失效|无效|过期|已过期|拒收|"
        "已拒收|拒签|已拒签|拼团失败|cancel|cancelled|canceled|void|voided|trash|deleted|expired|"
        "revoked|closedbytaobao|已红冲|被红冲|已冲红|已冲销|被冲销|已冲正|",
    [CLOSED] = "closed|",
    [REFUNDED] = "已退款|退款成功|退款完成|退款完毕|退款已完成|退款已到账|全额退款|已全额退款|"
                 "全额退款成功|全额退款完成|已退货|退货完成|退货成功|退货退款成功|退货退款完成|"
                 "已退货退款|已退单|"
                 "refunded|fullyrefunded|returned|refundsuccess|refundsucceeded|refundcompleted|",
    [PARTLY] = "部分退款|已部分退款|部分已退款|部分退款成功|部分退款完成|部分退货|"
               "partiallyrefunded|partialrefund|"
               "partiallyreturned|",
    [ASKED] =
        "部分退款中|全额退款中|无退款申请|待退货退款|"
        "退款中|退货中|售后中|取消中|换货中|维权中|退款处理中|售后处理中|退款审核中|退款申请中|"
        "申请退款|申请退款中|已申请退款|退款申请|申请退货|申请售后|申请取消|申请取消中|取消申请中|"
        "待取消|待退款|待退货|已退货待确认收货|待同意|同意退款|已同意退款|拒绝退款|已拒绝退款|"
        "退款被拒绝|退款拒绝|拒绝取消|退款失败|取消失败|退款异常|售后待处理|未退款|未退货|未取消|"
        "无退款|无售后|没有申请退款|未申请退款|未申请|无售后或售后取消|refundrequested|"
        "refundpending|pendingrefund|refundfailed|refundrejected|refunddeclined|returnrequested|"
        "cancelrequested|cancelrequest|cancellationrequested|pendingcancellation|pendingcancel|"
        "notrefunded|unrefunded|norefund|waitagree|waitreturngoods|",
    [DROPPED] =
        "退款关闭|退款已关闭|售后关闭|售后已关闭|退款取消|退款已取消|售后取消|取消退款|"
        "撤销退款|退款撤销|退款已撤销|refundcancelled|refundcanceled|refundclosed|refundclose|",
    [EXCHANGED] =
        "换货成功|换货完成|已换货|补寄成功|补发成功|补发完成|已补发|维修完成|exchanged|replaced|",
    [AWAITED] = "待确认|待审核|审核中|待处理|",
    [UNDECIDED] = "申请中|已申请|拒绝|已拒绝|驳回|已驳回|审核不通过|失败|"
                  "requested|rejected|refused|declined|denied|requiresaction|inreview|underreview|",
    [REASON] = ",申请|,超时|,缺货|by|byrequest|onrequest|,by|,byrequest|",
};

enum { UNKNOWN = -1 };

/* By enum csv_subject. */
static const int READINGS[N_SENSES][3] = {
    [NOTHING] = {UNKNOWN, UNKNOWN, UNKNOWN},
    [GOES] = {READING_STANDS, UNKNOWN, READING_STANDS},
    [DONE] = {READING_STANDS, READING_STANDS, READING_STANDS},
    [WORKING] = {READING_STANDS, READING_UNPAID, READING_UNPAID},
    [UNPAID] = {READING_UNPAID, READING_UNPAID, READING_UNPAID},
    [CANCELLED] = {READING_VOID, READING_VOID, READING_VOID},
    [CLOSED] = {READING_VOID, READING_VOID, READING_VOID},
    [REFUNDED] = {READING_VOID, READING_STANDS, READING_STANDS},
    [PARTLY] = {READING_STANDS, READING_STANDS, READING_STANDS},
    [ASKED] = {READING_STANDS, READING_UNPAID, READING_UNPAID},
    [DROPPED] = {READING_STANDS, READING_VOID, READING_VOID},
    [EXCHANGED] = {READING_STANDS, READING_LEAVE_OUT, READING_LEAVE_OUT},
    [AWAITED] = {UNKNOWN, READING_UNPAID, READING_UNPAID},
    [UNDECIDED] = {UNKNOWN, READING_UNPAID, READING_UNPAID},
    [REASON] = {UNKNOWN, UNKNOWN, UNKNOWN},
    [CLASH] = {UNKNOWN, UNKNOWN, UNKNOWN},
};

/* --- the text --- */

/* A filler only says whose status it is, or who acted. */
static bool take_filler(struct bytes *text)
{
    static const char *const FILLERS[] = {"订单", "交易", "单据", "买家", "卖家", "商家",
                                          "用户", "客户", "顾客", "系统", "平台"};
    for (size_t i = 0; i < sizeof FILLERS / sizeof *FILLERS; i++) {
        if (csv_cell_take(text, FILLERS[i]))
            return true;
    }
    size_t len = 0;
    while (len < text->len && isalnum(text->data[len]))
        len++;
    if (!csv_cell_is_among(bytes_of(text->data, len),
                           "wc|order|trade|buyer|seller|customer|user|merchant|system|"))
        return false;
    *text = bytes_of(text->data + len, text->len - len);
    return true;
}

/* Takes a character or a word, and gives its usual form. */
static struct bytes take_plain(struct bytes *text)
{
    if (csv_cell_take(text, "等待"))
        return bytes_of_str("待");
    if (csv_cell_take(text, "已经"))
        return bytes_of_str("已");
    struct character c = character_at(*text, 0);
    const char *meant = c.code == 0x3001 ? "," : character_meant(c.code);
    struct bytes plain = meant ? bytes_of_str(meant) : bytes_of(text->data, c.len);
    *text = bytes_of(text->data + c.len, text->len - c.len);
    if (csv_cell_is_among(plain, ",|;|/|(|)|[|]|"))
        return bytes_of_str(",");
    return csv_cell_is_among(plain, " |_|-|.|") ? bytes_of_str("") : plain;
}

/* In lower case, without fillers and spaces, and with a comma between clauses. False: too long. */
static bool fold(struct bytes text, char out[FOLDED_MAX])
{
    size_t n = 0;
    for (bool is_in_word = false; text.len > 0;) {
        if (!is_in_word && take_filler(&text))
            continue;
        struct bytes plain = take_plain(&text);
        is_in_word = plain.len == 1 && isalnum(plain.data[0]);
        if (n + plain.len >= FOLDED_MAX || memchr(plain.data, 0, plain.len))
            return false;
        for (size_t i = 0; i < plain.len; i++)
            out[n++] = (char)csv_cell_lower(plain.data[i]);
    }
    out[n] = '\0';
    return true;
}

/* Takes the longest phrase at the front. A reason ends its clause. */
static enum sense take_phrase(const char **text)
{
    enum sense found = NOTHING;
    size_t longest = 0;
    for (enum sense s = GOES; s < CLASH; s++) {
        for (const char *p = PHRASES[s], *end; (end = strchr(p, '|')); p = end + 1) {
            size_t len = (size_t)(end - p);
            if (len > longest && strncmp(*text, p, len) == 0 &&
                (s != REASON || strchr(",", (*text)[len]))) {
                found = s;
                longest = len;
            }
        }
    }
    *text += longest;
    return found;
}

/* --- its sense --- */

static bool ends_order(enum sense s)
{
    return s == CANCELLED || s == CLOSED || s == REFUNDED;
}

/* Marketplaces compose their states: 已发货，退款成功 or (删除)待出库. NOTHING: not understood. */
static enum sense follow(enum sense a, enum sense b, bool is_same_clause)
{
    if (b == REASON)
        return ends_order(a) ? a : NOTHING;
    if (is_same_clause && a != GOES && a != UNPAID)
        return NOTHING;
    if (is_same_clause && (b == UNDECIDED || (a == UNPAID && b != CANCELLED)))
        return NOTHING; /* 确认收货失败, pending shipping */
    if (a == b || (b == GOES && a != UNPAID && a != AWAITED && a != UNDECIDED) ||
        (b == AWAITED && (a == GOES || a == ASKED)))
        return a;
    if (a == GOES || a == WORKING)
        return b == UNPAID ? CLASH : b;
    if (a == DONE) /* 交易成功，退款成功 may be the refund of a part */
        return ends_order(b) || b == UNPAID ? CLASH : b;
    if (ends_order(a) && ends_order(b))
        return b == REFUNDED ? b : a == REFUNDED ? CLASH : a;
    if ((a == UNPAID || a == UNDECIDED) && ends_order(b))
        return b;
    if (a == ASKED && (b == REFUNDED || b == DROPPED || b == UNDECIDED))
        return b == UNDECIDED ? a : b;
    return a == CANCELLED && b == UNPAID ? a : CLASH;
}

static enum sense sense_of(struct bytes text)
{
    char folded[FOLDED_MAX];
    enum sense sense = NOTHING;
    if (!fold(text, folded))
        return NOTHING;
    for (const char *at = folded; at[strspn(at, ",")] && sense != CLASH;) {
        bool is_same_clause = *at != ',';
        at += is_same_clause ? 0 : strspn(at, ",") - 1;
        enum sense next = take_phrase(&at); /* a reason has its comma: 取消申请 is none */
        if (next == NOTHING && !is_same_clause) {
            at++;
            next = take_phrase(&at);
        }
        if (next != NOTHING)
            sense = sense == NOTHING && next != REASON ? next : follow(sense, next, is_same_clause);
        if (next == NOTHING || sense == NOTHING)
            return NOTHING;
    }
    return sense;
}

struct csv_reading csv_status_look_up(struct bytes text, enum csv_subject subject,
                                      bool has_own_words)
{
    enum sense sense = sense_of(text);
    if (has_own_words && sense == CLOSED && subject != CSV_OF_REFUND)
        sense = DONE;
    if (has_own_words && (sense == AWAITED || sense == UNDECIDED))
        sense = ASKED;
    int reading = READINGS[sense][subject];
    return (struct csv_reading){.reading = reading == UNKNOWN ? READING_STANDS
                                                              : (enum column_reading)reading,
                                .certainty = sense == CLASH       ? CSV_CONTRADICTORY
                                             : reading == UNKNOWN ? CSV_UNKNOWN
                                                                  : CSV_KNOWN,
                                .is_of_refund = subject != CSV_OF_ORDER};
}

struct csv_reading csv_type_of(struct bytes text)
{
    static const char RETURNS[] =
        "退货|退货单|销售退货|销售退货单|零售退货|零售退货单|销退|退单|退款|退款单|"
        "退货退款|退款退货|仅退款|refund|return|salesreturn|creditnote|";
    static const char *const TYPES[READING_REFUND + 1] = {
        [READING_STANDS] =
            "销售|销售单|零售|零售单|正常销售|销售出库|消费|收款|支付|正常|sale|sales|payment|",
        [READING_LEAVE_OUT] = "换货|换货单|补发|补寄|维修|exchange|replacement|repair|",
        [READING_REFUND] = RETURNS};
    char folded[FOLDED_MAX];
    bool is_whole = fold(text, folded);
    for (enum column_reading r = READING_STANDS; is_whole && r <= READING_REFUND; r++) {
        if (TYPES[r] && csv_cell_is_among(bytes_of_str(folded), TYPES[r]))
            return (struct csv_reading){r, CSV_KNOWN, false};
    }
    return (struct csv_reading){READING_STANDS, CSV_UNKNOWN, false};
}
