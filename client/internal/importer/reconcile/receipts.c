/* With `walk_ins`, an order's key names it in the whole cluster. Finds keys that stand for several
 * orders. */
#include "reconcile_internal.h"

#include <base/hash.h>
#include <formats/value.h>

#include <stdlib.h>

/* Of its sale. Each is the low bits of its value or hash; 0: the rows have none. */
struct receipt {
    struct seen_entry seen;
    uint32_t seconds, shop, ns, buyer;
};

void receipts_open(struct reconcile *r, size_t memory)
{
    r->receipts = (struct seen){.entry_size = sizeof(struct receipt), .bytes_max = memory / 4};
}

static bool differ(uint32_t a, uint32_t b)
{
    return a && b && a != b;
}

static bool is_other_order(const struct receipt *a, const struct receipt *b)
{
    return differ(a->shop, b->shop) || (a->ns == b->ns && differ(a->buyer, b->buyer)) ||
           (differ(a->seconds, b->seconds) &&
            llabs((int32_t)(a->seconds - b->seconds)) > SAME_ORDER_SECONDS);
}

static void add_sale(struct reconcile *r, const struct order *o, uint64_t hash)
{
    const struct oneid_event *e = &o->e->event;
    const struct oneid_value *shop = oneid_find_value(e->fields, e->n_fields, "shop");
    struct receipt *old = seen_find(&r->receipts, hash);
    r->has_failed |= !old;
    if (!old)
        return;
    struct receipt new = {.seen = old->seen};
    if (o->account.outcome == CSV_COUNTED) { /* a cancelled order frees its number */
        new.seconds = (uint32_t)o->seconds;
        new.shop =
            shop && shop->type == ONEID_TEXT ? (uint32_t)hash64(bytes_of_str_of(shop->text)) : 0;
        new.ns = r->n_ids ? r->ids->ns->id : old->ns;
        new.buyer = r->n_ids ? (uint32_t)r->ids->hash : old->buyer;
    }
    if (is_other_order(old, &new))
        share_add(&r->reused_receipts, o->n_rows, o->account.money, o->rows->line);
    *old = new;
    old->seen.weight = 1;
}

void receipts_add(struct reconcile *r, const struct order *o)
{
    const struct oneid_event *e = &o->e->event;
    const struct oneid_identity *last = &e->ids[e->n_ids - 1];
    if (o->rows->change || last->ns != r->map->walk_ins->name)
        return;
    if (!o->e->is_refund)
        add_sale(r, o, hash64(bytes_of_str_of(last->value)));
}

/* `reused_key` comes first, because it has offers that may settle both. */
void receipts_judge(struct reconcile *r)
{
    if (r->reused_receipts.rows == 0 || r->reused.rows > 0)
        return;
    stop_begin(
        r, "reused_receipt", r->key, (struct bytes){0}, &r->reused_receipts,
        "has one number with several buyers, shops or times, but with walk_ins a number is "
        "one order; remove walk_ins, or join the number with a column that tells them apart");
    stop_end(r, true);
}
