/* With `walk_ins`, an order's key names it in the whole cluster. Finds keys that stand for several
 * orders, and returns that have only such a key to find their sale by. Without `walk_ins`, it tells
 * if other orders have receipts. */
#include "reconcile_internal.h"

#include <base/hash.h>
#include <formats/value.h>

#include <stdlib.h>

enum { RETURNS_MAX = 50000 };

/* Of its sale. Each is the low bits of its value or hash; 0: the rows have none. */
struct receipt {
    struct seen_entry seen;
    uint32_t seconds, shop, ns, buyer;
};

struct nameless_return {
    uint64_t receipt;
    struct share rows;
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
    struct nameless_return n = {hash64(bytes_of_str_of(last->value)),
                                {o->n_rows, o->rows->line, o->account.money}};
    if (!o->e->is_refund)
        add_sale(r, o, n.receipt);
    else if (o->e->is_walk_in && o->counts && r->nameless_returns.len < RETURNS_MAX * sizeof n)
        buf_put(&r->nameless_returns, &n, sizeof n);
}

/* The sale may follow its return in the file. */
static void judge_returns(struct reconcile *r)
{
    struct share all = {0};
    for (size_t at = 0; at < r->nameless_returns.len; at += sizeof(struct nameless_return)) {
        struct nameless_return n;
        memcpy(&n, r->nameless_returns.data + at, sizeof n);
        const struct receipt *sale = seen_find(&r->receipts, n.receipt);
        if (sale && sale->seen.weight == 0)
            share_add(&all, n.rows.rows, n.rows.money, n.rows.line);
    }
    if (all.rows == 0)
        return;
    stop_begin(
        r, "unmatched_return", r->key, (struct bytes){0}, &all,
        "is of a return without a member, whose sale is not in this file. It refunds nothing "
        "unless that sale came with its receipt; import the sale with walk_ins");
    stop_mark_note(r);
    stop_end(r, true);
}

bool reconcile_wishes_past(const struct reconcile *r)
{
    const struct column_map *m = r->map;
    return !m->walk_ins && m->event && m->event == csv_guess_walk_in_event(m->schema) && r->key &&
           !m->implied_key && column_map_has_key(m);
}

static void judge_lack(struct reconcile *r)
{
    const struct share *rows = &r->outcomes[RECONCILED_COUNTED];
    if (!r->past || r->past->orders != CSV_ORDERS_WITH_RECEIPTS || rows->rows == 0 ||
        !reconcile_wishes_past(r))
        return;
    stop_begin(r, "no_receipts", r->key, (struct bytes){0}, rows,
               "is not sent as a receipt, so an order that also comes as a walk-in counts "
               "twice; if these numbers never repeat, add walk_ins");
    stop_mark_note(r);
    stop_choose(r, "walk_ins", NULL);
    stop_edit_key(r, "walk_ins", csv_receipt_namespace(r->map->schema)->name);
    stop_end(r, true);
}

/* `reused_key` comes first, because it has offers that may settle both. */
void receipts_judge(struct reconcile *r)
{
    judge_lack(r);
    judge_returns(r);
    if (r->reused_receipts.rows == 0 || r->reused.rows > 0)
        return;
    stop_begin(
        r, "reused_receipt", r->key, (struct bytes){0}, &r->reused_receipts,
        "has one number with several buyers, shops or times, but with walk_ins a number is "
        "one order; remove walk_ins, or join the number with a column that tells them apart");
    stop_end(r, true);
}
