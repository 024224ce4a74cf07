/* Sensors sends the items of an order as records of their own: PayOrder, and a PayOrderDetail for
 * each item. This finds those of one request that belong together: they have the same name,
 * distinct_id and order_id. A detail belongs to the last such order before it, or else to the
 * first. */
#ifndef FORMATS_SDK_DETAILS_H
#define FORMATS_SDK_DETAILS_H

#include <base/bytes.h>

struct sdk_part {
    uint64_t order; /* a hash */
    struct bytes item;
    bool is_detail;
    bool is_joined;    /* a detail whose order is in the request */
    size_t first, end; /* of an order: its details are the other parts in this range */
};

/* Zero it, and set `items`. */
struct sdk_details {
    struct bytes items; /* of the request; borrowed */
    bool is_searched;
    struct buf parts; /* struct sdk_part */
};
void sdk_details_close(struct sdk_details *d);

/* The length of the order's name in a detail's name; 0: it is no detail. */
size_t sdk_details_stem(struct bytes name);
/* `item` lies in d->items. NULL: it names no order. */
const struct sdk_part *sdk_details_find(struct sdk_details *d, struct bytes item);

static inline const struct sdk_part *sdk_details_at(const struct sdk_details *d, size_t i)
{
    return (const struct sdk_part *)(const void *)d->parts.data + i;
}

#endif
