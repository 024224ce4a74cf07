#include "csv_names.h"

#include "csv_cell.h"

#include <ctype.h>

/* The names in one row mean the same. They are in lower case, without punctuation. */
/* NOLINTBEGIN(bugprone-suspicious-missing-comma): long rows continue */
static const char *const SYNONYMS[] = {
    "member|memberid|memberno|membernumber|membershipid|membershipnumber|cardno|cardnumber|"
    "会员号|会员id|会员编号|会员编码|会员卡号|卡号|",
    "customer|customerid|customerno|customernumber|custid|客户号|客户id|客户编号|顾客编号|",
    "user|userid|uid|用户id|用户编号|",
    "phone|phonenumber|phoneno|mobile|mobilephone|mobilenumber|mobileno|cell|cellphone|tel|"
    "telephone|手机|手机号|手机号码|电话|电话号码|联系电话|会员手机|会员手机号|移动电话|",
    "email|mail|emailaddress|邮箱|电子邮箱|电子邮件|邮箱地址|",
    "openid|微信openid|",
    "unionid|微信unionid|",
    "tmall|tmallid|ouid|天猫id|",
    "douyin|douyinid|抖音id|",
    "device|deviceid|设备号|设备id|",
    "order|orderid|orderno|ordernumber|invoice|invoiceno|invoicenumber|订单号|订单编号|订单id|",
    "name|fullname|customername|membername|姓名|会员姓名|客户姓名|名字|",
    "nickname|nick|昵称|",
    "city|town|城市|所在城市|市|",
    "province|省|省份|",
    "country|国家|",
    "address|地址|",
    "gender|sex|性别|",
    "birth|birthday|birthdate|dateofbirth|dob|生日|出生日期|",
    "birthyear|yearofbirth|出生年份|出生年|",
    "age|年龄|",
    "registered|registeredat|registrationdate|joined|joinedat|joindate|signupdate|membersince|"
    "注册时间|注册日期|入会时间|入会日期|开卡时间|开卡日期|",
    "points|point|loyaltypoints|pointsbalance|pointbalance|积分|积分余额|当前积分|可用积分|"
    "剩余积分|",
    "growth|growthvalue|成长值|",
    "interests|hobbies|兴趣|爱好|兴趣爱好|",
    "amount|total|orderamount|ordertotal|totalamount|totalprice|revenue|金额|订单金额|实付金额|"
    "支付金额|消费金额|",
    "quantity|qty|lineitemquantity|数量|件数|购买数量|商品数量|",
    "price|unitprice|lineitemprice|单价|商品单价|",
    "sku|skuid|productid|stockcode|lineitemsku|sku编码|商品编码|商品id|商家编码|货号|",
    "lineamount|linetotal|itemtotal|小计|商品金额|",
    "currency|currencycode|币种|货币|",
    "updated|updatedat|modified|modifiedat|lastmodified|更新时间|修改时间|最后更新时间|",
    "orderstatus|financialstatus|订单状态|交易状态|",
    "refundid|refundno|refundnumber|退款单号|退款编号|",
    "refundamount|退款金额|",
    "category|productcategory|品类|类目|分类|商品类目|商品分类|",
    "tags|tag|labels|标签|会员标签|",
    "event|eventname|事件|事件名|事件名称|",
    "time|ts|timestamp|date|datetime|eventtime|orderdate|ordertime|invoicedate|purchasedate|paidat|"
    "时间|日期|下单时间|下单日期|订单时间|订单日期|支付时间|付款时间|交易时间|消费时间|",
    "messageid|eventid|消息id|事件id|",
    "source|channel|来源|渠道|",
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

struct folded {
    char text[COLUMN_NAME_MAX + 1];
};

static struct folded fold(struct bytes name, bool keeps_remark)
{
    struct folded f = {{0}};
    for (size_t n = 0; name.len > 0 && n < COLUMN_NAME_MAX;) {
        if (csv_cell_take(&name, "(") || csv_cell_take(&name, "（")) {
            if (!keeps_remark)
                break;
            continue;
        }
        if (name.data[0] >= 0x80 || isalnum(name.data[0]))
            f.text[n++] = (char)tolower(name.data[0]);
        name = bytes_of(name.data + 1, name.len - 1);
    }
    return f;
}

static bool is_same(struct bytes folded, const char *word)
{
    struct folded w = fold(bytes_of_str(word), false);
    for (size_t i = 0; i < sizeof SYNONYMS / sizeof *SYNONYMS; i++) {
        if (csv_cell_is_among(bytes_of_str(w.text), SYNONYMS[i]))
            return csv_cell_is_among(folded, SYNONYMS[i]);
    }
    return bytes_equal(folded, bytes_of_str(w.text));
}

bool csv_name_means(struct bytes name, const char *word)
{
    struct folded f = fold(name, false);
    return is_same(bytes_of_str(f.text), word);
}

bool csv_name_is_change(struct bytes name, const char *word)
{
    static const char *const WORDS[] = {"earned", "change", "added", "获得",
                                        "本次",   "变动",   "新增"};
    struct folded f = fold(name, false);
    for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS; i++) {
        struct bytes rest = bytes_of_str(f.text);
        if (csv_cell_take(&rest, WORDS[i]) || csv_cell_take_last(&rest, WORDS[i]))
            return is_same(rest, word);
    }
    return false;
}

bool csv_name_is_third_party(struct bytes name)
{
    static const char *const WORDS[] = {
        "store",  "shop",    "refer",   "invit", "emergency", "sales",  "agent",
        "staff",  "manager", "owner",   "ship",  "recipient", "compan", "office",
        "parent", "spouse",  "support", "fax",   "店",        "客服",   "推荐",
        "邀请",   "介绍",    "紧急",    "导购",  "销售",      "收货",   "收件",
        "公司",   "单位",    "家长",    "配偶",  "员工",      "传真"};
    struct folded f = fold(name, true);
    for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS; i++) {
        if (strstr(f.text, WORDS[i]) && !strstr(f.text, "membership"))
            return true;
    }
    return false;
}
