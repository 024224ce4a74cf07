#include "csv_names.h"

#include "csv_cell.h"

#include <ctype.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

/* --- names that stand alone, or behind a word for the person --- */

/* The names in one row mean the same. They are in lower case, without punctuation. */
/* NOLINTBEGIN(bugprone-suspicious-missing-comma): long rows continue */
static const char *const SYNONYMS[] = {
    "member|memberid|memberno|membernumber|membershipid|membershipnumber|cardno|cardnumber|",
    "customer|customerid|customerno|customernumber|custid|wid|",
    "user|userid|uid|用户id|用户编号|",
    "phone|phonenumber|phoneno|mobile|mobilephone|mobilenumber|mobileno|cell|cellphone|tel|"
    "telephone|手机|手机号|手机号码|电话|电话号码|",
    "email|mail|emailaddress|邮箱|电子邮箱|电子邮件|邮箱地址|",
    "openid|微信openid|",
    "unionid|微信unionid|",
    "tmall|tmallid|taobao|taobaoid|ouid|天猫id|淘宝id|淘宝ouid|",
    "mixmobile|混淆手机号|混淆手机|",
    "jd|jdid|jdpin|jingdong|京东id|京东pin|",
    "pinduoduo|pdd|拼多多id|",
    "douyin|douyinid|douyinopenid|抖音id|抖音openid|",
    "device|deviceid|设备号|设备id|",
    "order|orderid|orderno|ordernumber|invoice|invoiceno|invoicenumber|",
    "name|fullname|customername|membername|姓名|名字|真实姓名|",
    "nickname|nick|昵称|",
    "city|town|城市|所在城市|市|",
    "province|省|省份|",
    "country|国家|",
    "address|地址|",
    "gender|sex|性别|",
    "birth|birthday|birthdate|dateofbirth|dob|生日|出生日期|出生年月日|",
    "birthyear|yearofbirth|出生年份|出生年|",
    "age|年龄|",
    "registered|registeredat|registrationdate|joined|joinedat|joindate|signupdate|membersince|"
    "joinedon|joineddate|registeredon|registerdate|enrolled|enrolledat|加入时间|加入日期|办卡日期|"
    "dateregistered|成为会员时间|注册时间|注册日期|入会时间|入会日期|开卡时间|开卡日期|",
    "points|point|loyaltypoints|pointsbalance|pointbalance|积分|积分余额|当前积分|可用积分|"
    "剩余积分|",
    "growth|growthvalue|成长值|",
    "interests|hobbies|兴趣|爱好|兴趣爱好|",
    "amount|total|orderamount|ordertotal|totalamount|totalprice|revenue|sales|",
    "quantity|qty|数量|",
    "price|unitprice|单价|",
    "sku|skuid|productid|stockcode|",
    "currency|currencycode|币种|",
    "updated|updatedat|",
    "category|productcategory|品类|中类|小类|商品中类|商品小类|中类名称|小类名称|二级分类|二级类目|"
    "二级品类|",
    "original|returnagainst|refundfor|",
    "shop|shopname|shopid|store|storename|storeid|storeno|storecode|location|branch|店铺|店铺名称|"
    "店铺名|店铺id|店铺编号|门店|门店名称|门店编号|门店编码|门店id|店名|店号|所属店铺|归属店铺|"
    "所属门店|归属门店|销售门店|下单门店|消费门店|下单网点|",
    "tags|tag|labels|标签|",
    "event|eventname|事件|事件名|事件名称|",
    "time|ts|timestamp|eventtime|",
    "messageid|eventid|消息id|事件id|",
    "source|channel|来源|渠道|",
    "saleschannel|orderchannel|ordersource|channelname|销售渠道|订单渠道|下单渠道|购买渠道|"
    "渠道名称|来源渠道|订单来源|",
    "guide|salesperson|salesrep|salesassociate|salesassistant|soldby|导购|导购员|导购姓名|导购名称|"
    "导购编号|导购工号|销售导购|开单导购|营业员|销售员|销售人员|",
};

/* --- names that are composed --- */

#define IDEA(n) (UINT64_C(1) << (n))
/* Whose. */
#define MEMBER IDEA(0)
#define CUSTOMER IDEA(1)
#define USER IDEA(2)
#define BUYER IDEA(3)
#define BILLING IDEA(4)
#define CONTACT IDEA(5)
#define ORDER IDEA(6)
#define MAIN IDEA(7)
#define SUB IDEA(8)
#define RECEIPT IDEA(9)
#define SALE IDEA(10)
#define ITEM IDEA(11)
#define REFUND IDEA(12)
#define AFTER_SALE IDEA(13)
#define MERCHANT IDEA(14)
#define PERSON (MEMBER | CUSTOMER | USER | BUYER)
/* What. */
#define ID IDEA(16)
#define CARD IDEA(17)
#define ACCOUNT IDEA(18)
#define OPENID IDEA(19)
#define NAME IDEA(20)
#define NICK IDEA(21)
#define PHONE IDEA(22)
#define EMAIL IDEA(23)
#define TIME IDEA(24)
#define AMOUNT IDEA(25)
#define PRICE IDEA(26)
#define QTY IDEA(27)
#define STATUS IDEA(28)
#define SKU IDEA(29)
#define CATEGORY IDEA(30)
#define CURRENCY IDEA(31)
#define CONSENT IDEA(32)
#define SMS IDEA(33)
#define AGREED IDEA(34)
/* Which. */
#define PAID IDEA(40)
#define ACTUAL IDEA(41)
#define DUE IDEA(42)
#define TAKEN IDEA(43)
#define TOTAL IDEA(44)
#define SUBTOTAL IDEA(45)
#define CREATED IDEA(46)
#define UPDATED IDEA(47)
#define CANCELLED IDEA(48)
#define DONE IDEA(49)
#define ORIGINAL IDEA(50)
#define ASKED IDEA(51)
#define CHANGE IDEA(52)

static const struct word {
    uint64_t ideas;
    const char *spellings;
} WORDS[] = {
    {0, "of|的|是否|绑定|一级|规格维度|"},
    {MEMBER, "member|membership|loyalty|vip|vip会员|会员|贵宾|"},
    {CUSTOMER, "customer|cust|client|household|客户|顾客|"},
    {USER, "user|用户|"},
    {BUYER, "buyer|purchaser|买家|购买人|购买者|下单人|消费者|"},
    {BILLING, "billing|billto|"},
    {CONTACT, "contact|联系|"},
    {ORDER, "order|invoice|订单|"},
    {ORDER | CREATED, "ordered|下单|拍下|"},
    {MAIN, "main|parent|主|父|"},
    {SUB, "sub|子|"},
    {RECEIPT, "receipt|ticket|bill|basket|单|单据|小票|账单|流水|"},
    {SALE, "sale|sales|sold|purchase|purchased|transaction|销售|消费|交易|成交|购买|订购|零售|"},
    {ITEM, "item|line|product|goods|商品|宝贝|产品|货品|"},
    {REFUND, "refund|refunded|return|退款|已退款|退货|"},
    {REFUND | ACTUAL, "实退|"},
    {REFUND | ITEM, "明细退款|"},
    {AFTER_SALE, "售后|维权|"},
    {MERCHANT, "merchant|商户|商家|"},
    {ID, "id|no|nr|num|number|code|号|号码|编号|编码|"},
    {CARD, "card|卡|"},
    {ACCOUNT, "account|username|login|账号|帐号|账户|帐户|用户名|旺旺|旺旺名|"},
    {ACCOUNT, "淘宝昵称|淘宝账号|京东账号|用户pin|客户pin|买家pin|京东pin|"},
    {OPENID, "openid|openuid|"},
    {NAME, "name|名|名称|姓名|"},
    {NICK, "nick|nickname|昵称|"},
    {PHONE, "phone|mobile|cell|tel|telephone|手机|电话|移动电话|注册手机|"},
    {EMAIL, "email|emailaddress|mail|邮箱|电子邮箱|邮件|电子邮件|邮箱地址|"},
    {TIME, "time|date|datetime|timestamp|stamp|at|on|时间|日期|"},
    {AMOUNT, "amount|value|金额|额|"},
    {PRICE, "price|unitprice|价|价格|单价|售价|京东价|"},
    {ITEM | PRICE, "itemcost|"},
    {QTY, "quantity|qty|数量|件数|"},
    {STATUS, "status|状态|"},
    {SKU, "sku|货号|商家编码|规格编码|"},
    {ITEM | ID, "barcode|条码|条形码|"},
    {CATEGORY, "category|品类|类目|分类|类别|大类|大分类|"},
    {CURRENCY, "currency|币种|货币|货币种类|"},
    {CONSENT, "accepts|marketing|consent|optin|subscribed|newsletter|订阅|营销|"},
    {AGREED, "accept|allow|接受|接收|同意|允许|"},
    {SMS, "sms|短信|"},
    {PAID, "pay|paid|payment|financial|支付|付款|"},
    {ACTUAL, "actual|net|实际|"},
    {ACTUAL | PAID, "实付|实付款|"},
    {DUE, "payable|应付|应付款|应收|折后|价税|"},
    {TAKEN, "collected|实收|实收款|实销|"},
    {TOTAL, "total|grandtotal|总|合计|总计|"},
    {SUBTOTAL, "小计|"},
    {CREATED, "create|created|creation|placed|创建|提交|开单|"},
    {UPDATED, "update|updated|modified|lastmodified|lastupdated|更新|修改|最后更新|最后修改|"},
    {CANCELLED, "cancel|cancelled|canceled|取消|"},
    {DONE, "completed|完成|成功|"},
    {ORIGINAL, "original|related|原|原始|源|关联|"},
    {ASKED, "request|requested|申请|"},
    {CHANGE, "change|变动|变更|发生|"},
};

/* A name has the meaning if it has all ideas that are needed, and others only if they are allowed.
 * Within a meaning, the better names come first. */
static const struct meaning {
    const char *word;
    uint64_t needed, allowed;
} MEANINGS[] = {
    {"member", MEMBER | ID, CARD},
    {"member", MEMBER | CARD, 0},
    {"member", CARD | ID, 0},
    {"customer", CUSTOMER | ID, 0},
    {"user", USER | ID, 0},
    {"phone", PHONE, PERSON | BILLING | CONTACT | SALE | ID},
    {"email", EMAIL, PERSON | BILLING | CONTACT},
    /* The buyer's name on a marketplace. */
    {"account", BUYER | MEMBER, NAME | ID},
    {"account", ACCOUNT, PERSON | ORDER | CREATED | NAME | ID},
    {"account", BUYER | ID, USER},
    {"account", BUYER | OPENID, 0},
    {"nickname", NICK, PERSON},
    {"buyer nickname", BUYER | NICK, 0},
    {"name", NAME | MEMBER, 0},
    {"name", NAME | CUSTOMER, 0},
    {"email consent", CONSENT | EMAIL, AGREED | STATUS},
    {"email consent", AGREED | EMAIL, 0},
    {"email consent", CONSENT, AGREED | STATUS},
    {"sms consent", CONSENT | SMS, AGREED | STATUS},
    {"sms consent", AGREED | SMS, 0},

    {"order", MAIN | ORDER | ID, 0},
    {"order", ORDER | ID, RECEIPT | SALE},
    {"order", MERCHANT | ORDER | ID, 0},
    {"original", ORIGINAL | ID | RECEIPT, ORDER | SALE},
    {"original", ORIGINAL | ID | ORDER, SALE},
    {"original", ORIGINAL | ID | SALE, 0},
    {"original", ORIGINAL | RECEIPT, SALE},
    {"original", ORIGINAL | ORDER, SALE},
    {"receipt", RECEIPT | ID, SALE},
    {"receipt", SALE | ID, 0},
    {"suborder", SUB | ORDER | ID, 0},
    {"suborder", ITEM | RECEIPT | ID, 0},

    /* An order that is not paid yet has only the time of its creation. */
    {"time", ORDER | TIME, CREATED | SALE | BUYER | MAIN},
    {"time", SALE | TIME, CREATED},
    {"time", RECEIPT | TIME, CREATED},
    {"time", TIME, 0},
    {"time", PAID | TIME, ORDER | BUYER | DONE},
    {"time", SALE | DONE | TIME, 0},
    {"paid", PAID | TIME, ORDER | BUYER | DONE},
    {"created", CREATED, TIME},
    {"updated", UPDATED, TIME | ORDER},
    {"cancelled", CANCELLED | TIME, ORDER},
    {"refund time", REFUND | TIME, ASKED | CREATED | DONE | AFTER_SALE},
    {"refund time", AFTER_SALE | TIME, ASKED | CREATED | DONE},
    {"refund time", ASKED | TIME, 0},
    {"change time", CHANGE | TIME, 0},

    /* The paid amount comes before the asked price and the shop's income. */
    {"amount", ACTUAL | PAID, AMOUNT | TOTAL | ORDER | PERSON},
    {"amount", PAID | AMOUNT, TOTAL | ORDER | PERSON},
    {"amount", TAKEN, AMOUNT | TOTAL | ORDER},
    {"amount", DUE, AMOUNT | TOTAL | ORDER | PERSON},
    {"amount", ORDER | TOTAL, AMOUNT | PRICE},
    {"amount", TOTAL, AMOUNT | PRICE},
    {"amount", ORDER | AMOUNT, 0},
    {"amount", SALE | AMOUNT, TOTAL | ACTUAL},
    {"amount", SALE | ACTUAL, 0},
    {"amount", RECEIPT | AMOUNT, TOTAL},
    {"amount", AMOUNT, 0},
    {"amount", MERCHANT | TAKEN, AMOUNT | TOTAL},
    {"line amount", ITEM | ACTUAL, AMOUNT | PAID | SALE},
    {"line amount", ITEM | AMOUNT, PAID | DUE | TAKEN | SALE},
    {"line amount", SUBTOTAL, ITEM | AMOUNT},
    {"line amount", ITEM | TOTAL, AMOUNT | PRICE},
    {"line amount", AMOUNT, 0},
    {"price", PRICE, ITEM | SALE | SKU},
    {"quantity", QTY, ITEM | SALE | ORDER | SKU | TAKEN},
    {"sku", SKU, ITEM | ID},
    {"sku", ITEM | ID, 0},
    {"category", CATEGORY, ITEM | NAME},
    {"currency", CURRENCY, ORDER | ID},

    {"status", STATUS | ORDER, ITEM | SUB | MAIN},
    {"status", STATUS, SALE | RECEIPT},
    {"own status", STATUS, 0},
    {"payment status", PAID | STATUS, ORDER},
    {"refund status", REFUND | STATUS, ORDER | ITEM | AFTER_SALE},
    {"refund status", AFTER_SALE | STATUS, ORDER | ITEM},
    {"refund status", AFTER_SALE | ITEM, 0},
    {"refund id", REFUND | ID, RECEIPT | MERCHANT},
    {"refund id", AFTER_SALE | ID, RECEIPT},
    {"refund amount", REFUND | ACTUAL, AMOUNT | TOTAL},
    {"refund amount", REFUND | AMOUNT, ORDER | ITEM | PERSON | TOTAL},
    {"asked refund", REFUND | AMOUNT | ASKED, 0},
    {"refunded", REFUND | AMOUNT, ORDER | PERSON | TOTAL | ACTUAL},
};

static const char OWN[] =
    "customer|member|user|buyer|client|defaultaddress|客户|顾客|会员|用户|买家|"
    "购买人|下单人|";
static const char RECIPIENT[] = "ship|recipient|receiver|consignee|deliver|收货|收件|提货|";
static const char OTHERS[] =
    "store|shop|refer|invit|emergency|sales|agent|staff|manager|owner|compan|office|parent|spouse|"
    "support|fax|seller|vendor|supplier|cashier|driver|defaultaddressphone|店|客服|推荐|邀请|介绍|"
    "紧急|"
    "导购|销售|公司|单位|家长|配偶|员工|传真|卖家|商家|商户|供应|分销|达人|团长|收银|挂账|配送|"
    "骑手|"
    "司机|"
    "快递|物流|发货|发件|寄件|发票|虚拟|隐私|支付宝|";

/* A brand's own files name marketplaces too, so only a marketplace's own terms tell. */
static const struct platform {
    const char *word, *tells;
} PLATFORMS[] = {
    {"tmall",
     "宝贝标题|宝贝种类|宝贝总数量|旺旺|买家会员名|买家支付宝|买家应付货款|淘宝昵称|淘宝账号|"},
    {"jd", "京东价|京东账号|下单帐号|用户pin|客户pin|买家pin|京东pin|"},
    {"douyin", "抖店|选购商品|达人优惠|流量体裁|"},
    {"pinduoduo", "多多支付|多多进宝|样式id|消费者资料|"},
    {"kuaishou", "快赚客|"},
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

/* --- reading a name --- */

/* Takes the next of `words`, each of which ends with '|'. Empty: there is none. */
static struct bytes next_word(const char **words)
{
    const char *start = *words, *end = strchr(start, '|');
    *words = end ? end + 1 : start;
    return bytes_of(start, end ? (size_t)(end - start) : 0);
}

static bool begins_with(const char *text, struct bytes word)
{
    return text[0] == (char)word.data[0] && strncmp(text, (const char *)word.data, word.len) == 0;
}

/* Writes the name before its remark in parentheses, and returns the remark. */
static struct bytes fold(struct bytes name, char out[COLUMN_NAME_MAX + 1])
{
    size_t n = 0;
    while (name.len > 0 && n < COLUMN_NAME_MAX && !csv_cell_take(&name, "(") &&
           !csv_cell_take(&name, "（")) {
        if (csv_cell_take(&name, "）") || csv_cell_take(&name, "\u3000") ||
            csv_cell_take(&name, "\u00A0") || csv_cell_take(&name, "："))
            continue;
        if (name.data[0] >= 0x80 || isalnum(name.data[0]))
            out[n++] = (char)tolower(name.data[0]);
        name = bytes_of(name.data + 1, name.len - 1);
    }
    out[n] = '\0';
    return name;
}

/* Splits the text into the fewest words. 0: that cannot be done. */
static uint64_t ideas_of(const char *text)
{
    struct {
        size_t words; /* one more than lead here; 0: none do */
        uint64_t ideas;
    } best[COLUMN_NAME_MAX + 1] = {{1, 0}};
    size_t len = strlen(text);
    for (size_t at = 0; at < len; at++) {
        for (const struct word *w = WORDS; best[at].words && w < WORDS + COUNT(WORDS); w++) {
            const char *rest = w->spellings;
            for (struct bytes s; (s = next_word(&rest)).len > 0;) {
                size_t end = at + s.len;
                if (!begins_with(text + at, s) ||
                    (best[end].words && best[end].words <= best[at].words + 1))
                    continue;
                best[end].words = best[at].words + 1;
                best[end].ideas = best[at].ideas | w->ideas;
            }
        }
    }
    return best[len].ideas;
}

static size_t length_of_owner(const char *text, const char *owners)
{
    for (struct bytes w; (w = next_word(&owners)).len > 0;) {
        if (begins_with(text, w))
            return w.len;
    }
    return 0;
}

static enum whose whose_of(const char *text)
{
    if (length_of_owner(text, "membership|"))
        return WHOSE_OWN;
    if (csv_cell_mentions(text, RECIPIENT))
        return WHOSE_RECIPIENT;
    if (csv_cell_mentions(text, OTHERS))
        return WHOSE_OTHER;
    if (length_of_owner(text, "billing|billto|"))
        return WHOSE_BILLING;
    return length_of_owner(text, OWN) ? WHOSE_OWN : WHOSE_UNSAID;
}

void csv_name_read(struct bytes text, struct csv_name *out)
{
    char remark[COLUMN_NAME_MAX + 1];
    bool ends_in_cents = csv_cell_take_last(&text, "_fen") || csv_cell_take_last(&text, "_cents") ||
                         csv_cell_take_last(&text, "_分") || csv_cell_take_last(&text, "/分");
    if (ends_in_cents)
        (void)csv_cell_take_last(&text, "_in");
    (void)fold(fold(text, out->text), remark);
    enum whose named = whose_of(out->text), remarked = whose_of(remark);
    out->whose = named > remarked ? named : remarked;
    out->bare = length_of_owner(out->text, named == WHOSE_BILLING ? "billing|billto|" : OWN);
    out->ideas = ideas_of(out->text);
    out->is_net = csv_cell_mentions(remark, "refund|退款|");
    out->is_in_cents =
        ends_in_cents || csv_cell_is_among(bytes_of_str(remark), "分|单位分|cents|incents|");
}

/* --- what it means --- */

/* The row of SYNONYMS that has the word; NULL: none. */
static const char *synonyms_of(const char *word)
{
    for (size_t i = 0; i < COUNT(SYNONYMS); i++) {
        if (csv_cell_is_among(bytes_of_str(word), SYNONYMS[i]))
            return SYNONYMS[i];
    }
    return NULL;
}

static bool is_same(struct bytes text, const char *word, const char *synonyms)
{
    return synonyms ? csv_cell_is_among(text, synonyms) : bytes_equal(text, bytes_of_str(word));
}

int csv_name_rank(const struct csv_name *n, const char *word)
{
    char folded[COLUMN_NAME_MAX + 1];
    (void)fold(bytes_of_str(word), folded);
    const char *synonyms = synonyms_of(folded), *rest = synonyms;
    struct bytes first = synonyms ? next_word(&rest) : bytes_of_str(word);
    for (size_t i = 0; n->ideas && i < COUNT(MEANINGS); i++) {
        const struct meaning *m = &MEANINGS[i];
        if ((n->ideas & ~m->allowed) == m->needed && bytes_equal(first, bytes_of_str(m->word)))
            return (int)(1 + COUNT(MEANINGS) - i);
    }
    /* The words of a meaning say what may go with it: a customer's total is no order's amount. */
    bool may_be_owned = !n->ideas || (n->ideas & (NAME | OPENID));
    return is_same(bytes_of_str(n->text), folded, synonyms) ||
           (n->bare && may_be_owned && is_same(bytes_of_str(n->text + n->bare), folded, synonyms));
}

bool csv_name_is(const struct csv_name *n, const char *word)
{
    char folded[COLUMN_NAME_MAX + 1];
    (void)fold(bytes_of_str(word), folded);
    return strcmp(n->text, folded) == 0;
}

bool csv_name_is_change(const struct csv_name *n, const char *word)
{
    static const char *const CHANGES[] = {"earned", "change", "added", "获得",
                                          "本次",   "变动",   "新增"};
    char folded[COLUMN_NAME_MAX + 1];
    (void)fold(bytes_of_str(word), folded);
    for (size_t i = 0; i < COUNT(CHANGES); i++) {
        struct bytes rest = bytes_of_str(n->text);
        if (csv_cell_take(&rest, CHANGES[i]) || csv_cell_take_last(&rest, CHANGES[i]))
            return is_same(rest, folded, synonyms_of(folded));
    }
    return false;
}

/* 消费积分 may be earned, 积分抵扣 may be money, and 买家支付积分 are a marketplace's own. */
bool csv_name_is_spend(const struct csv_name *n, const char *word)
{
    static const char *const BEFORE[] = {"used", "use",  "spent", "spend", "redeemed",
                                         "使用", "消耗", "抵扣",  "抵用",  "扣减",
                                         "扣除", "兑换", "支付"};
    static const char *const AFTER[] = {"used", "spent", "redeemed", "使用", "消耗"};
    char folded[COLUMN_NAME_MAX + 1];
    struct bytes rest = bytes_of_str(n->text);
    bool has_verb = false;
    (void)fold(bytes_of_str(word), folded);
    (void)(csv_cell_take(&rest, "本次") || csv_cell_take(&rest, "本单"));
    (void)(csv_cell_take_last(&rest, "数量") || csv_cell_take_last(&rest, "数"));
    for (size_t i = 0; i < COUNT(BEFORE) && !has_verb; i++)
        has_verb = csv_cell_take(&rest, BEFORE[i]);
    for (size_t i = 0; i < COUNT(AFTER) && !has_verb; i++)
        has_verb = csv_cell_take_last(&rest, AFTER[i]);
    return has_verb && is_same(rest, folded, synonyms_of(folded));
}

const char *csv_name_platform(const struct csv_name *n)
{
    for (size_t i = 0; i < COUNT(PLATFORMS); i++) {
        if (csv_cell_mentions(n->text, PLATFORMS[i].tells))
            return PLATFORMS[i].word;
    }
    return NULL;
}
