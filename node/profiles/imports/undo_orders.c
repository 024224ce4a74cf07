#include "undo_orders.h"
#include "book.h"
#include "coupons.h"
#include "standing.h"

#include <base/hash.h>
#include <base/order.h>

#include <stdlib.h>

struct listed_order {
    uint64_t key, digest;
};

/* Refunds are left out, because the preview has their sums. */
static uint64_t digest_of(const struct standing *s)
{
    return hash64_seed(s->best->v.lines, hash64_seed(s->best->v.fields, (uint64_t)s->ts));
}

void undo_orders_list(struct machine *m, uint64_t book, struct buf *out)
{
    struct sheet_head h;
    struct sheet sheet;
    struct book b;
    buf_reset(out);
    if (!book || !book_open(m, book, &b))
        return;
    const struct arena_mark mark = arena_mark(&m->scratch);
    for (struct book_walk w = book_newer_than(&b, NULL); book_next(&w, &h);
         arena_rewind(&m->scratch, mark)) {
        if (h.kind != SHEET_COUNTS || !book_read(&b, &h, &sheet))
            continue;
        const struct standing s = standing_of(&sheet, &m->scratch);
        if (s.best && !coupons_is_standing(&s))
            buf_put(out, &(struct listed_order){s.hash, digest_of(&s)},
                    sizeof(struct listed_order));
    }
    if (out->len > 0)
        qsort(out->data, out->len / sizeof(struct listed_order), sizeof(struct listed_order),
              order_u64);
}

uint64_t undo_orders_count_changed(struct machine *m, uint64_t book, const struct buf *before)
{
    struct buf after = {0};
    struct listed_order now;
    uint64_t n = 0;
    if (before->len > 0)
        undo_orders_list(m, book, &after);
    for (size_t at = 0; at < after.len; at += sizeof now) {
        memcpy(&now, after.data + at, sizeof now);
        const struct listed_order *was =
            bsearch(&now.key, before->data, before->len / sizeof now, sizeof now, order_u64);
        n += was && was->digest != now.digest;
    }
    buf_free(&after);
    return n;
}
