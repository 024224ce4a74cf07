#include <proto/doubt.h>

#include <base/coded.h>

const struct doubt_words DOUBT_WORDS[DOUBTS] = {
    [DOUBT_DEBTS] = {"debts",
                     CODED(doubt_overdrawn,
                           "a paid spend or a refund took more than the person had"),
                     "Later points pay a debt"},
    [DOUBT_LATE] =
        {"late",
         CODED(doubt_late_order,
               "an order or a level or a trait came late, so a bonus or a guide may be wrong"),
         "Send orders from before the day of `rated` with their own points and guide. A long "
         "history is rated again within two weeks"},
    [DOUBT_CLOSED_MONTH] =
        {"closed_month",
         CODED(doubt_closed_month,
               "a correction or a late message has changed the entries of a closed month"),
         "Report that month again"},
    [DOUBT_TAG_LIMIT] = {"tag_limit",
                         CODED(doubt_tag_limit,
                               "a tag was not set, because the person has too many tags"),
                         "Remove unused tags, or raise tags.max_per_profile in the schema"},
    [DOUBT_BAD_COUPON] =
        {"bad_coupon",
         CODED(doubt_bad_coupon,
               "an order has counted with a coupon that was used, expired or not valid"),
         "Compare the order with the person's coupons. Let tills send an order before they give "
         "the discount"},
    [DOUBT_UNMATCHED] = {"unmatched",
                         CODED(doubt_refund_alone,
                               "a refund names an order that the person does not have"),
                         "It counts once the order arrives. If somebody else has the order, send "
                         "the refund with that buyer. A refunded line needs its order's sku"},
    [DOUBT_BETTER_LEVEL] = {
        "better_level",
        CODED(doubt_better_level,
              "the person keeps a better level that this source gave to another of her identities"),
        "If it should end, send the row with that identity, such as her old phone, or end the "
        "grant at a desk"}};

uint32_t doubt_pace_take(struct doubt_pace *p, uint32_t doubts, int64_t now_ms)
{
    if (p->minute != now_ms / 60000)
        *p = (struct doubt_pace){.minute = now_ms / 60000};
    for (enum doubt d = 0; d < DOUBTS; d++) {
        if ((doubts & doubt_bit(d)) && p->lines[d]++ >= DOUBT_LINES_A_MINUTE)
            doubts &= ~doubt_bit(d);
    }
    return doubts;
}
