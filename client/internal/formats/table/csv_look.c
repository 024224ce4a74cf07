#include <formats/csv_look.h>

#include "csv_cell.h"
#include "csv_internal.h"
#include "csv_names.h"

#include <base/clock.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum { SHAPED_MAX = 40, PHRASE_MAX = 60, FEW_WORDS = 21 }; /* bytes */

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static bool is_letter(uint8_t c)
{
    return csv_cell_lower(c) >= 'a' && csv_cell_lower(c) <= 'z';
}

/* --- kinds --- */

struct csv_shape csv_look_shape(struct bytes text)
{
    struct csv_shape s = {{0}};
    size_t n = 0, len = text.len < SHAPED_MAX ? text.len : SHAPED_MAX;
    char last = 0;
    for (size_t i = 0; i < len && n < sizeof s.text - 1; i++) {
        uint8_t c = text.data[i];
        char mark = (char)(is_digit(c) ? '9' : c >= 0x80 || is_letter(c) ? 'a' : c);
        if (mark != last)
            s.text[n++] = last = mark;
    }
    return s;
}

/* `digits` has that many. */
static int number_at(const uint8_t *digits, size_t n)
{
    int v = 0;
    for (size_t i = 0; i < n; i++)
        v = v * 10 + (digits[i] - '0');
    return v;
}

static enum csv_kind kind_of_digits(struct bytes text, decimal_t *number)
{
    const uint8_t *d = text.data;
    if ((text.len == 8 || text.len == 14) && (number_at(d, 2) + 1) / 2 == 10 &&
        number_at(d + 4, 2) > 0 && number_at(d + 4, 2) <= 12 && number_at(d + 6, 2) > 0 &&
        number_at(d + 6, 2) <= 31 && (text.len == 8 || number_at(d + 8, 2) < 24))
        return text.len == 8 ? CSV_KIND_DAY : CSV_KIND_MOMENT;
    if (text.len > 8 || (d[0] == '0' && text.len > 1))
        return CSV_KIND_CODE;
    *number = (decimal_t)number_at(d, text.len) * DECIMAL_ONE;
    return CSV_KIND_NUMBER;
}

enum csv_kind csv_look_quickly(struct bytes text, const struct csv_shape *shape,
                               const struct notation *n, decimal_t *number)
{
    const char *s = shape->text + (shape->text[0] == '-');
    if (shape->text[0] == '9' && !shape->text[1])
        return kind_of_digits(text, number);
    if (s[0] == '9' && (!s[1] || (n->decimal != ',' && s[1] == '.' && s[2] == '9' && !s[3])))
        return decimal_parse(text, number) ? CSV_KIND_NUMBER : CSV_KIND_CODE;
    return strchr(s, '9') ? CSV_KIND_EMPTY : CSV_KIND_WORDS;
}

static bool is_time(struct bytes text)
{
    char unused[CSV_TIME_MAX];
    return !csv_cell_time(text, &(struct notation){.dates = DATES_DMY}, false, unused) ||
           !csv_cell_time(text, &(struct notation){.dates = DATES_MDY}, false, unused);
}

enum csv_kind csv_look_closely(struct bytes text, const struct notation *n, decimal_t *number)
{
    char dated[SHAPED_MAX + 12] = "2024-01-31 ";
    size_t at = strlen(dated);
    if (!csv_cell_number(text, &(struct notation){.decimal = n->decimal ? n->decimal : '.'},
                         number))
        return CSV_KIND_NUMBER;
    if (text.len > SHAPED_MAX)
        return CSV_KIND_CODE;
    if (is_time(text))
        return text.len > 17 || memchr(text.data, ':', text.len) ? CSV_KIND_MOMENT : CSV_KIND_DAY;
    memcpy(dated + at, text.data, text.len);
    return is_time(bytes_of(dated, at + text.len)) ? CSV_KIND_CLOCK : CSV_KIND_CODE;
}

int64_t csv_look_seconds(struct bytes written)
{
    const uint8_t *t = written.data;
    if (written.len == 13)
        return (int64_t)number_at(t, 5) * 100000 + number_at(t + 5, 5);
    if (written.len < 10)
        return 0;
    int64_t day = clock_day_of_date(number_at(t, 4), number_at(t + 5, 2), number_at(t + 8, 2));
    if (written.len < 19)
        return day * 86400;
    return ((day * 24 + number_at(t + 11, 2)) * 60 + number_at(t + 14, 2)) * 60 +
           number_at(t + 17, 2);
}

int64_t csv_look_cell_seconds(struct bytes text, const struct notation *n)
{
    char written[CSV_TIME_MAX];
    return csv_cell_time(text, n, false, written) ? 0 : csv_look_seconds(bytes_of_str(written));
}

bool csv_look_is_local_time(struct bytes cell, const struct notation *n)
{
    enum { CLOCK_END = sizeof "2024-01-31T10:20:30" - 1 };
    char written[CSV_TIME_MAX];
    return !csv_cell_time(cell, n, false, written) && strlen(written) >= CLOCK_END &&
           strlen(written) <= CLOCK_END + strlen(".000");
}

/* --- names --- */

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): long rows continue */
static const struct topic {
    uint32_t hint;
    const char *words, *unless;
} TOPICS[] = {
    {CSV_NAME_MONEY,
     "amount|amt|total|price|sales|revenue|paid|spent|value|cost|fee|额|价|款|费|实付|实收|应收|"
     "应付|合计|小计|收入|",
     "单号|编号|数量|件数|积分|款号|款式|次数|points|qty|quantity|"},
    {CSV_NAME_ASIDE,
     "discount|tax|vat|ship|freight|postage|fee|cost|profit|margin|tip|balance|point|coupon|gross|"
     "list|msrp|compare|original|regular|unit|weight|commission|cash|change|tender|rate|percent|"
     "lifetime|spent|优惠|折扣|折让|让利|立减|券|税额|税金|税率|不含税|未税|运费|邮费|快递费|"
     "配送费|手续费|服务费|成本|毛利|利润|余额|积分|成长|原价|吊牌|标价|牌价|零售价|折前|单价|"
     "进价|重量|佣金|提成|找零|抹零|现金|储值|率|累计|商家|补贴|定金|",
     "aftertax|afterdiscount|inclvat|incltax|withtax|优惠后|券后|折扣后|"},
    {CSV_NAME_ACTUAL,
     "paid|actual|collected|charged|实付|实收|实销|实际|实售|折后|成交|优惠后|券后|", "unpaid|"},
    {CSV_NAME_NET, "net|净|", ""},
    {CSV_NAME_QUANTITY, "qty|quantity|units|pcs|pieces|数量|件数|销量|", "stock|库存|总|"},
    {CSV_NAME_REFUND,
     "refund|return|chargeback|originalorder|originalreceipt|originalinvoice|退款|退货|已退|退单|"
     "退回|售后|原单|原订单|原小票|原销售单|",
     "able|returning|policy|deadline|可退|申请|截止|期限|"},
    {CSV_NAME_CANCEL,
     "cancel|void|delete|reversed|istest|取消|作废|删除|撤销|撤单|红冲|冲销|冲正|注销|测试|",
     "able|policy|deadline|可|截止|订阅|关注|"},
    {CSV_NAME_VALID, "paid|valid|success|是否支付|是否付款|已付|已支付|有效|是否成功|",
     "invalid|unpaid|期|"},
    {CSV_NAME_TYPE,
     "单据类|小票类|交易类|业务类|销售类|单据性质|receipttype|transactiontype|documenttype|doctype|"
     "saletype|txntype|",
     ""},
    {CSV_NAME_KIND,
     "type|kind|status|operation|activity|result|outcome|stage|progress|direction|"
     "decision|resolution|disposition|类型|类别|种类|性质|属性|方向|业务|操作|动作|事项|状态|结果|"
     "结论|进度|进展|阶段|环节|情况|标志|标记|",
     "号|销售属性|时间|日期|number|date|time|"},
    {CSV_NAME_SETTING,
     "method|channel|source|platform|reason|staff|cashier|employee|clerk|seller|operator|agent|"
     "register|terminal|device|warehouse|location|region|country|province|department|level|tier|"
     "color|colour|size|variant|product|item|paymenttype|paytype|tender|card|bank|currency|"
     "carrier|tax|discount|promo|gender|dining|user|buyer|方式|渠道|来源|平台|原因|理由|员|人|师|"
     "导购|客服|终端|设备|仓|柜|桌|区|省|市|部门|班次|等级|级别|颜色|尺码|规格|单位|商品|产品|货品|"
     "支付类|付款类|卡类|银行|币|税|优惠|促销|推广|流量|广告|性别|就餐|用餐|用户|买家|顾客|证件|",
     "处理方式|"},
    {CSV_NAME_WHOLE, "order|total|receipt|invoice|订单|整单|本单|单据|小票|合计|总|", "line|item|"},
    {CSV_NAME_LIFETIME,
     "last|first|latest|recent|creat|updat|modif|join|since|regist|sign|expir|valid|birth|anniv|"
     "activ|optin|confirm|subscri|最近|最后|最新|上次|首|末|注册|入会|加入|开卡|办卡|发卡|领卡|"
     "激活|"
     "建档|创建|添加|成为|绑定|关注|更新|修改|升级|生日|出生|纪念|到期|过期|有效|",
     ""},
    {CSV_NAME_DETAIL,
     "gift|voucher|wrap|tag|label|utm|refer|affiliate|compan|organi|job|occupation|mail|fax|web|"
     "zip|postal|postcode|suite|apart|middle|suffix|prefer|favo|interest|language|locale|allerg|"
     "diet|instruction|table|guest|pickup|track|external|wechat|alipay|rating|complet|plan|segment|"
     "group|vip|enrol|advis|consult|stylist|coach|serve|soldby|createdby|addedby|salesrep|till|"
     "vendor|page|browser|priority|servicecharge|surcharge|gratuit|dut|donat|loyalty|instal|"
     "ponumber|saving|wallet|modifier|personali|first|associate|运单|场景|student|verified|"
     "national|pronoun|顾问|收银|经办|经手|制单|教练|礼|赠|红包|抵|减|"
     "费|医保|处方|包装|打包|餐|标签|旗|推荐|邀请|介绍|达人|分销|直播|团|公司|职|行业|学历|婚|宝宝|"
     "孕|产期|宠|邮|微信|企微|公众号|实名|支付宝|qq|偏好|喜|爱好|兴趣|肤|过敏|口味|要求|尺|台号|"
     "机号|"
     "包间|房|楼|班|车|急|定制|自提|提货|收货|收件|联系|签收|送达|预约|完成|核销|外部|第三方|流水|"
     "评|抬头|分期|首单|新客|分组|称呼|县|镇|民族|国|",
     "status|状态|原因|免|勿|"},
    {CSV_NAME_REASON, "reason|approv|authoris|authoriz|原因|理由|事由|审批|批准|人|",
     "人数|人员|个人|人群|下单人|购买人|付款人|"},
    {CSV_NAME_FLAG, "是否|标志|标记|标识|flag|isrefund|ispaid|", ""},
    {CSV_NAME_BYWAY,
     "fulfil|ship|deliver|member|customer|account|review|settle|payout|sync|print|risk|物流|发货|"
     "配送|快递|出库|会员|客户|账户|评价|结算|对账|同步|打印|风险|",
     ""},
    {CSV_NAME_SMS, "sms|短信|", ""},
    {CSV_NAME_ORIGIN, "original|原单|原订单|原小票|原销售单|", ""},
    {CSV_NAME_STATE, "status|state|状态|", ""},
    {CSV_NAME_CONSENT,
     "consent|marketing|optin|subscri|newsletter|营销|订阅|短信|推送|contactable|cancontact|"
     "tocontact|emailable|permission|可联系|允许|接受|接收|授权|同意|",
     ""},
    {CSV_NAME_OPT_OUT,
     "optout|optedout|unsub|donot|dnc|dnd|blacklist|suppress|nomarketing|退订|拒绝|拒收|打扰|勿扰|"
     "黑名单|屏蔽|不接|取消订阅|",
     ""},
    {CSV_NAME_KEY,
     "单号|订单编|订单id|单据号|单据编|票号|小票|流水|凭证|交易号|交易编|orderid|orderno|ordernum|"
     "orderref|receipt|invoice|ticket|billno|transactionid|transactionno|txn|docno|documentn|"
     "退款编号|refundid|",
     "最近|上次|首单|last|first|物流|快递|运单|tracking|date|time|type|日期|时间|类型|金额|"},
    {CSV_NAME_SHOP, "store|shop|branch|outlet|店|", "发货|导购|店员|优惠|金额|"},
    {CSV_NAME_REMARK, "note|remark|comment|memo|message|备注|留言|说明|摘要|", ""},
    {CSV_NAME_THING,
     "name|title|item|product|sku|descr|categor|brand|address|street|city|coupon|phone|mobile|"
     "card|policy|campaign|商品|宝贝|产品|货品|货号|条码|品名|名称|姓名|昵称|标题|品类|类目|品牌|"
     "地址|序号|行号|line|seq|发票|开票|券|手机|电话|卡号|身份证|活动|",
     "status|type|consent|marketing|opt|状态|类型|单据|业务|是否|短信|营销|"},
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

uint32_t csv_look_name(struct bytes name)
{
    struct csv_name n;
    uint32_t hints = 0;
    csv_name_read(name, &n);
    for (const struct topic *t = TOPICS; t < TOPICS + COUNT(TOPICS); t++) {
        if (csv_cell_mentions(n.text, t->words) && !csv_cell_mentions(n.text, t->unless))
            hints |= t->hint;
    }
    const char *platform = csv_name_platform(&n);
    hints |= platform && strcmp(platform, "tmall") == 0 ? CSV_NAME_TAOBAO : 0;
    hints |= n.is_in_cents ? CSV_NAME_CENTS : 0;
    hints |= csv_cell_is_among(bytes_of_str(n.text), "type|kind|类型|单别|方向|收支|借贷|")
                 ? CSV_NAME_TYPE
                 : 0;
    hints |= csv_name_is(&n, "action") ? CSV_NAME_KIND : 0;
    hints |= csv_name_means(&n, "sku") ? CSV_NAME_SKU : 0;
    hints |= n.is_net ? CSV_NAME_NET : 0;
    hints |=
        csv_name_means(&n, "status") || csv_name_means(&n, "payment status") ? CSV_NAME_STATUS : 0;
    hints |= csv_name_means(&n, "order") || csv_name_means(&n, "receipt") ? CSV_NAME_KEY : 0;
    hints |= csv_name_means(&n, "account") || csv_cell_mentions(n.text, "nick|昵称|")
                 ? CSV_NAME_ACCOUNT
                 : 0;
    hints |= csv_cell_mentions(n.text, "发票|开票|券|coupon|") ? CSV_NAME_THING : 0;
    return hints;
}

bool csv_look_is_order_number(struct bytes name)
{
    struct csv_name n;
    csv_name_read(name, &n);
    return csv_name_means(&n, "order") || csv_name_means(&n, "suborder");
}

bool csv_look_is_order_total(struct bytes name)
{
    struct csv_name n;
    csv_name_read(name, &n);
    return (csv_cell_mentions(n.text, "grandtotal|整单|") ||
            (csv_cell_mentions(n.text, "order|receipt|invoice|订单|本单|单据|小票|") &&
             csv_cell_mentions(n.text, "total|总|合计|"))) &&
           !csv_cell_mentions(n.text, "line|item|product|sub|detail|商品|明细|行|子|");
}

/* A customer's own zone says nothing of the row's time. */
bool csv_look_is_zone(struct bytes name)
{
    struct csv_name n;
    csv_name_read(name, &n);
    return csv_cell_is_among(bytes_of_str(n.text), "tz|utcoffset|gmtoffset|") ||
           (csv_cell_mentions(n.text, "timezone|时区|") &&
            !csv_cell_mentions(n.text, "customer|member|user|buyer|contact|客户|会员|用户|买家|"));
}

bool csv_look_is_circumstance(struct bytes name)
{
    struct csv_name n;
    csv_name_read(name, &n);
    return csv_cell_mentions(n.text, "reason|campaign|method|source|原因|理由|活动|方式|来源|");
}

/* --- values --- */

/* In lower case. Each ASCII word stands between spaces, also in SalesReturn, and other ASCII is
 * dropped. */
static void fold(struct bytes text, char out[2 * PHRASE_MAX + 3])
{
    size_t n = 0;
    out[n++] = ' ';
    for (size_t i = 0; i < text.len && i < PHRASE_MAX; i++) {
        uint8_t c = text.data[i];
        bool was_letter = is_letter((uint8_t)out[n - 1]);
        bool is_hump = i > 0 && text.data[i - 1] >= 'a' && c >= 'A' && c <= 'Z';
        if (out[n - 1] != ' ' && (was_letter != is_letter(c) || is_hump))
            out[n++] = ' ';
        if (c >= 0x80 || is_letter(c))
            out[n++] = (char)csv_cell_lower(c);
    }
    out[n++] = ' ';
    out[n] = '\0';
}

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): long rows continue */
static const struct phrase {
    enum csv_sense sense;
    const char *words;
} PHRASES[] = {
    {CSV_SENSE_OPT_OUT,
     " unsubscribe| opt out | opted out | optout | do not contact | do not email | do not mail | "
     "do not call | dnc | blacklist| suppressed | revoked | withdrawn |退订|取消订阅|拒绝接收|"
     "不接收|勿扰|免打扰|黑名单|不要联系|请勿联系|禁止联系|撤回同意|撤回授权|"},
    {CSV_SENSE_EXCHANGE, " exchange | exchanged | replacement |换货|补发|补寄|"},
    {CSV_SENSE_REFUND,
     " refund | refunded | refunds | return | returned | returns | chargeback | credit note | "
     "credit memo | money back | rma |退货|退款|退单|已退|退回|销退|红字|退貨|"},
    {CSV_SENSE_CANCEL,
     " cancel | cancelled | canceled | cancellation | void | voided | reversal | reversed | "
     "deleted | test order "
     "|取消|作废|作廢|撤销|撤单|废单|交易关闭|已关闭|已删除|红冲|冲红|冲销|冲正|"
     "拒收|注销|退会|测试单|测试订单|"},
    {CSV_SENSE_UNPAID,
     " unpaid | not paid | pending payment | awaiting payment | payment failed | failed | "
     "declined |未付|待付|未支付|待支付|支付失败|交易失败|挂单|"},
    {CSV_SENSE_SPEND, " redeem| redemption | spend | spent | expire| debit | "
                      "deduct|兑换|扣|消耗|使用|过期|清零|减少|"},
};

static const char DENIALS[] =
    " no refund| no return| not refund| not return| not cancel| non refund| free return| return "
    "customer |无退|未退|不退|可退|包退|非退|无售后|未取消|未作废|无理由|支持|退款关闭|售后关闭|"
    "退款取消|取消退款|退款失败|拒绝退|退款中|没有|申请|等待|不涉及| request|";
/* NOLINTEND(bugprone-suspicious-missing-comma) */

static bool begins_with(const char *folded, const char *words)
{
    for (const char *end; (end = strchr(words, '|')); words = end + 1) {
        if (strncmp(folded + (words[0] != ' '), words, (size_t)(end - words)) == 0)
            return true;
    }
    return false;
}

/* Most prose has none of these. A phrase that lacks them counts only in a column of few values. */
static bool may_speak(const char *folded)
{
    static const char *const CORES[] = {
        "退",    "取消",  "废",   "换货",    "撤",     "冲",   "拒",   "扰",   "联系",   " re",
        " canc", " void", " uns", " do not", " money", "短信", "营销", " sms", " market"};
    for (size_t i = 0; i < COUNT(CORES); i++) {
        if (strstr(folded, CORES[i]))
            return true;
    }
    return false;
}

/* A refusal has many forms, but names the messages and denies them. */
static bool refuses_messages(const char *folded)
{
    return csv_cell_mentions(folded, "短信|营销| sms | marketing |") &&
           csv_cell_mentions(folded, "不要|不想|不再|不接|不收|不同意|别再|别发|别给|勿|拒|禁止|"
                                     "停止| no more | no sms | no marketing | do not | stop |");
}

/* The text after the first comma or semicolon. */
static struct bytes next_clause(struct bytes text)
{
    for (size_t i = 0; i < text.len && i < PHRASE_MAX; i++) {
        bool is_wide = i + 3 <= text.len &&
                       (memcmp(text.data + i, "，", 3) == 0 || memcmp(text.data + i, "；", 3) == 0);
        size_t end = i + (is_wide ? 3 : 1);
        if (is_wide || text.data[i] == ',' || text.data[i] == ';')
            return bytes_of(text.data + end, text.len - end);
    }
    return bytes_of(text.data, 0);
}

static enum csv_sense sense_of_phrase(const char *folded, bool is_short)
{
    for (const struct phrase *p = PHRASES; p < PHRASES + COUNT(PHRASES); p++) {
        if (is_short ? csv_cell_mentions(folded, p->words) : begins_with(folded, p->words))
            return p->sense;
    }
    return CSV_SENSE_NONE;
}

enum csv_sense csv_look_sense(struct bytes text, bool is_prose)
{
    char folded[2 * PHRASE_MAX + 3];
    if (csv_cell_is_among(text, "stop|")) /* the reply that ends text messages */
        return CSV_SENSE_OPT_OUT;
    if (!is_prose && csv_cell_is_among(text, CSV_YES "同意|"))
        return CSV_SENSE_YES;
    if (!is_prose &&
        csv_cell_is_among(text, CSV_NO
                          "不同意|拒绝|未订阅|不允许|不接受|未授权|denied|off|not_subscribed|"))
        return CSV_SENSE_NO;
    if (!is_prose && csv_cell_is_among(text, "退|ret|rtn|支出|"))
        return CSV_SENSE_REFUND;
    if (!is_prose && csv_cell_is_among(text, "充值|储值充值|会员充值|top up|top-up|"))
        return CSV_SENSE_CANCEL;
    fold(text, folded);
    if (is_prose && !may_speak(folded))
        return CSV_SENSE_NONE;
    if (refuses_messages(folded))
        return CSV_SENSE_OPT_OUT;
    enum csv_sense sense = sense_of_phrase(folded, text.len <= (is_prose ? FEW_WORDS : PHRASE_MAX));
    /* A note gives the cause, and then what was done. A condition or a wish has not happened. */
    struct bytes rest = next_clause(text);
    if (sense == CSV_SENSE_NONE && is_prose && rest.len > 0 &&
        !csv_cell_mentions(folded, "如|若|请|否则|就|会| if | please | will | or |")) {
        char clause[2 * PHRASE_MAX + 3];
        fold(rest, clause);
        sense = sense_of_phrase(clause, rest.len <= FEW_WORDS);
    }
    return sense != CSV_SENSE_NONE && csv_cell_mentions(folded, DENIALS) ? CSV_SENSE_NONE : sense;
}

bool csv_look_is_harmless(struct bytes text)
{
    static const char WORDS[] =
        "订单|单|交易|业务|商品|销售|零售|批发|消费|购物|购买|售卖|出售|收银|收款|支付|付款|出库|"
        "普通|正常|一般|常规|标准|默认|正价|特价|折扣|促销|活动|限时|拼团|团购|秒杀|抢购|预售|现货|"
        "砍价|分销|直播|周期购|套餐|组合|实物|虚拟|跨境|自营|会员|非会员|散客|卡|现金|扫码|刷卡|"
        "线上|线下|门店|到店|网店|商城|电商|小程序|微信|支付宝|天猫|淘宝|京东|抖音|美团|饿了么|"
        "堂食|外带|外卖|打包|自提|自取|快递|配送|同城|蓝字|蓝单|无|暂无|未发起|order|sale|sales|"
        "purchase|payment|charge|invoice|receipt|retail|wholesale|normal|regular|standard|default|"
        "new|repeat|renewal|recurring|subscription|one|time|pre|online|offline|web|website|app|"
        "mobile|phone|pos|in|store|shop|cash|card|dine|eat|take|away|out|to|go|delivery|pick|up|"
        "shipping|none|jsapi|native|micropay|mweb|facepay|";
    char folded[2 * PHRASE_MAX + 3];
    fold(text, folded);
    for (const char *at = folded; *(at += strspn(at, " "));) {
        size_t longest = 0;
        for (const char *w = WORDS, *end; (end = strchr(w, '|')); w = end + 1) {
            size_t len = (size_t)(end - w);
            longest = len > longest && strncmp(at, w, len) == 0 ? len : longest;
        }
        if (longest == 0)
            return false;
        at += longest;
    }
    return text.len <= PHRASE_MAX && folded[strspn(folded, " ")];
}

bool csv_look_is_sale(struct bytes text)
{
    static const char *const ENDS[] = {"销售", "零售", "消费", "购物", "购买", "sale", "purchase"};
    (void)csv_cell_take_last(&text, "单");
    for (size_t i = 0; i < COUNT(ENDS); i++) {
        if (csv_cell_take_last(&text, ENDS[i]))
            return true;
    }
    return false;
}

bool csv_look_is_earning(struct bytes text)
{
    char folded[2 * PHRASE_MAX + 3];
    fold(text, folded);
    return csv_cell_mentions(folded, " earn| bonus| reward| credit| accru| add| purchase| order|"
                                     " sign| birthday|获|得|赠|送|奖|返|收入|增|加|发放|累积|签到|"
                                     "注册|生日|消费|购物|");
}

bool csv_look_may_be_reversed(struct bytes text)
{
    char folded[2 * PHRASE_MAX + 3];
    fold(text, folded);
    return csv_cell_mentions(folded, "反结|售后完成|售后成功|") &&
           !csv_cell_mentions(folded, "未|失败|");
}

bool csv_look_is_undisclosed(struct bytes text)
{
    return csv_cell_is_no_value(text) ||
           csv_cell_is_among(text, "未知|保密|不详|未填|未填写|未设置|其他|unknown|other|");
}

const char *csv_look_currency(struct bytes text, bool is_whole_text)
{
    static const char *const CURRENCIES[][2] = {
        {"USD", " usd |美元|美金|"}, {"HKD", " hkd |港币|港元|"}, {"EUR", " eur |欧元|"},
        {"JPY", " jpy |日元|"},      {"GBP", " gbp |英镑|"},      {"TWD", " twd |台币|新台币|"},
        {"MOP", "澳门元|澳门币|"},   {"SGD", " sgd |新加坡元|"},  {"AUD", " aud |澳元|"},
        {"CAD", " cad |加元|"},      {"KRW", " krw |韩元|"},      {"CNY", " cny | rmb |人民币|"}};
    char folded[2 * PHRASE_MAX + 3];
    fold(text, folded);
    for (size_t i = 0; i < COUNT(CURRENCIES); i++) {
        if (is_whole_text ? csv_cell_is_among(text, CURRENCIES[i][1])
                          : csv_cell_mentions(folded, CURRENCIES[i][1]))
            return CURRENCIES[i][0];
    }
    return NULL;
}

bool csv_look_is_total(struct bytes text)
{
    char folded[2 * PHRASE_MAX + 3];
    fold(text, folded);
    return !memchr(text.data, '@', text.len) &&
           csv_cell_mentions(folded, " total | totals | subtotal | sum |合计|总计|小计|汇总|累计|"
                                     "合計|總計|小計|");
}

bool csv_look_is_footer(struct bytes text)
{
    char folded[2 * PHRASE_MAX + 3];
    fold(text, folded);
    return csv_cell_mentions(folded, "：|条记录|条数据|制表|导出|打印|审核|以上| records | rows | "
                                     "exported | generated | printed | end of |");
}

bool csv_look_is_discount(struct bytes name)
{
    struct csv_name n;
    csv_name_read(name, &n);
    return csv_cell_mentions(n.text, "discount|优惠|折扣金额|折扣额|折让|让利|立减|") &&
           !csv_cell_mentions(n.text, "rate|percent|pct|code|率|号|码|后|价|");
}
