#include <cluster/walk_in.h>

#include "plain.h"

enum { SHORTEST = 6, LONGEST = 32 };

static const char *const WORDS[] = {
    "散客",        "散户",          "零客",       "路人",     "访客",       "顾客",
    "客户",        "非会员",        "无会员",     "非會員",   "无卡",       "未注册",
    "未登录",      "未绑定",        "普通顾客",   "普通客户", "普通散客",   "零售客户",
    "零售顾客",    "零售散客",      "门店散客",   "散客会员", "散客客户",   "临时客户",
    "临时顾客",    "默认客户",      "默认会员",   "现金客户", "匿名顾客",   "匿名客户",
    "匿名买家",    "非会员顾客",    "非会员客户", "walkin",   "walkins",    "walkincustomer",
    "walkinguest", "guestcustomer", "nonmember",  "nomember", "nocustomer", "cashcustomer",
    "cashsale"};

/* Every identity of every event comes here, and nearly all have a digit. */
bool walk_in_is(struct bytes value)
{
    char text[LONGEST + 1];
    size_t n = 0;
    value = plain_trim(value);
    if (value.len < SHORTEST || value.len > LONGEST)
        return false;
    for (size_t i = 0; i < value.len; i++) {
        uint8_t c = value.data[i];
        if (c == '\0' || c == '@' || (c >= '0' && c <= '9'))
            return false;
        if (!strchr(" -_()[]", c))
            text[n++] = (char)plain_lower(c);
    }
    text[n] = '\0';
    for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS; i++) {
        if (strcmp(text, WORDS[i]) == 0)
            return true;
    }
    return false;
}
