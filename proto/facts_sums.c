#include <proto/facts_sums.h>

#include "facts_item.h"

bool facts_next_sum(struct facts_iter *it, enum fact_kind kind, struct facts_sum *out)
{
    assert(item_adds_up(kind));
    if (it->r.p == it->r.end || *it->r.p != kind)
        return false;
    struct item i = item_at(it->r.p, it->r.end);
    *out = (struct facts_sum){item_name(&i), item_sub(&i), item_sum(&i, it->r.end)};
    it->r.p = i.next;
    return true;
}

bool facts_has_zero_or_pending(struct bytes facts)
{
    const uint8_t *end = facts.len ? facts.data + facts.len : facts.data;
    for (const uint8_t *p = facts.data; p < end;) {
        struct item i = item_at(p, end);
        if (item_kind(&i) == FACT_PENDING || item_is_zero(&i))
            return true;
        p = i.next;
    }
    return false;
}
