/* The changes of a counter's `coupon`. None of them touches stored data. */
#include "schema_comparing.h"

#include <base/coded.h>
#include <cluster/coupon.h>

void schema_compare_coupon(const struct comparing *c, const struct schema_trait *was,
                           const struct schema_trait *now)
{
    const struct coupon *a = was->coupon, *b = now->coupon;
    if (a && !b)
        say(c, SCHEMA_CHANGES,
            CODED(coupon_removed,
                  "trait %s: it becomes a plain counter, which any event may spend."),
            now->name);
    if (!a && b)
        say(c, SCHEMA_CHANGES,
            CODED(coupon_added, "trait %s: it becomes a coupon, and so do present balances."),
            now->name);
    if (!a || !b)
        return;
    if (strcmp(a->event, b->event) != 0 || strcmp(a->where, b->where) != 0 || a->value != b->value)
        say(c, SCHEMA_CHANGES,
            CODED(coupon_terms_changed, "trait %s: its condition or value changes, also for the "
                                        "coupons that members have."),
            now->name);
    if (strcmp(a->paid_in, b->paid_in) != 0 || a->price != b->price)
        say(c, SCHEMA_CHANGES,
            CODED(coupon_price_changed, "trait %s: its price changes for later redemptions."),
            now->name);
    if (a->stock != b->stock)
        say(c, SCHEMA_CHANGES,
            CODED(coupon_stock_changed,
                  "trait %s: its stock changes. A stock includes all earlier redemptions."),
            now->name);
}
