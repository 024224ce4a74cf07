#include <formats/labels.h>

#include <jansson.h>

/* As in the console's words.ts, without the heads and levels that a guess knows anyway. */
static const char USUAL[] =
    "user=登录账号|wecom=企微客户 ID|tmall=天猫账号|douyin=抖音账号|jd=京东账号|anon=匿名访客|"
    "device=设备|mix_mobile=加密手机号|channels=渠道|year_spend=年消费额|given_level=指定等级|"
    "given_until=指定等级有效期|gender.female=女|gender.male=男|gender.f=女|gender.m=男|"
    "gender.other=其他|channel.pos=门店收银|channel.store=门店|channel.crm=会员系统|"
    "channel.wechat=微信|channel.wecom=企业微信|channel.miniprogram=小程序|channel.tmall=天猫|"
    "channel.taobao=淘宝|channel.jd=京东|channel.douyin=抖音|channel.xiaohongshu=小红书|"
    "channel.youzan=有赞|channel.web=网站|channel.app=App|channel.enrol=导购录入|"
    "channel.redeem=积分兑换|channel.desk=客服|channel.console=控制台|channel.automation=自动化|"
    "tag.vip=VIP|tag.newborn=新生儿|tag.expecting=孕期|tag.coupon=爱用券|tag.community=社群|"
    "tag.wecom_friend=企微好友|tag.task:birthday=生日关怀|tag.task:welcome=新客回访|"
    "tag.task:win_back=沉睡唤醒|";

void labels_each(struct bytes entry, const char *prefix, label_cb visit, void *ctx)
{
    json_t *all = json_loadb((const char *)entry.data, entry.len, 0, NULL), *label;
    size_t skip = strlen(prefix);
    const char *key;
    for (key = USUAL; *key; key = strchr(key, '|') + 1) {
        size_t len = strcspn(key, "=");
        struct bytes name = bytes_of(key + len + 1, strcspn(key + len + 1, "|"));
        if (strncmp(key, prefix, skip) == 0 &&
            !json_object_get(json_object_getn(all, key, len), "zh"))
            visit(ctx, bytes_of(key + skip, len - skip), name, false);
    }
    json_object_foreach(all, key, label)
    {
        for (int i = 0; i < 2 && strncmp(key, prefix, skip) == 0; i++) {
            const char *name = json_string_value(json_object_get(label, i ? "en" : "zh"));
            if (name)
                visit(ctx, bytes_of_str(key + skip), bytes_of_str(name), true);
        }
    }
    json_decref(all);
}

/* A name with a dot is no function, so in order.shop(30d) a window follows it. */
struct bytes labels_field_of(const char *measure)
{
    size_t len = strcspn(measure, "(), ");
    while (measure[len] == '(' && !memchr(measure, '.', len)) {
        measure += len + 1;
        len = strcspn(measure, "(), ");
    }
    return bytes_of(measure, len);
}
