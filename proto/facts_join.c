/* Joining and comparing facts. */
#include "facts_item.h"

static int value_compare(const struct fact *a, const struct fact *b)
{
    if (a->type != b->type)
        return a->type < b->type ? -1 : 1;
    if (a->type == FACT_TEXT)
        return bytes_compare(a->text, b->text);
    if (a->type == FACT_NUMBER && a->number != b->number)
        return a->number < b->number ? -1 : 1;
    return 0;
}

/* By time, then by value. */
static int moment_compare(const struct fact *a, const struct fact *b)
{
    if (a->ts != b->ts)
        return a->ts < b->ts ? -1 : 1;
    return value_compare(a, b);
}

/* The sum that was read, unless another number was written over it. */
static wide_t sum_of(const struct fact *f)
{
    return wide_bounded(f->sum) == f->number ? f->sum : f->number;
}

void fact_join(struct fact *a, const struct fact *b)
{
    bool stays = true;
    switch (a->kind) {
    case FACT_LATEST:
    case FACT_SOURCE:
    case FACT_TAG:
    case FACT_ELEMENT:
    case FACT_LISTED:
    case FACT_CONSENT:
    case FACT_FIELDS:
    case FACT_WRITTEN:
    case FACT_SAID:
    case FACT_PAST:
        stays = moment_compare(a, b) >= 0;
        break;
    case FACT_FIRST:
        stays = moment_compare(a, b) <= 0;
        break;
    case FACT_MIN:
        stays = value_compare(a, b) <= 0;
        break;
    case FACT_MAX:
        stays = value_compare(a, b) >= 0;
        break;
    case FACT_SUM:
    case FACT_HAS:
    case FACT_TOTAL:
    case FACT_LOT:
    case FACT_PENDING:
    case FACT_GRANT:
        a->sum = sum_of(a) + sum_of(b);
        a->number = wide_bounded(a->sum);
        break;
    case FACT_UNION:
        stays = a->ts <= b->ts;
        break;
    case FACT_CHANNEL:
    case FACT_EVENT:
    case FACT_STATEMENT:
        a->ts = a->ts < b->ts ? a->ts : b->ts;
        a->number = a->number > b->number ? a->number : b->number;
        a->first_day = a->first_day < b->first_day ? a->first_day : b->first_day;
        a->last_day = a->last_day > b->last_day ? a->last_day : b->last_day;
        break;
    case FACT_KIND_END:
        assert(false && "unknown kind of fact");
    }
    if (!stays)
        *a = *b;
}

/* Writing goes straight to memory that fact_put has reserved: FIXED_MAX bytes hold all of an item
 * but its sub and text (kind, name, two lengths, ts, type, number; or a span's four numbers). */
enum { FIXED_MAX = 1 + 4 + 10 + 10 + 1 + 10 + WIDE_VARINT_MAX };

static inline uint8_t *write_zigzag(uint8_t *p, int64_t v)
{
    return bytes_store_varint(p, zigzag_of(v));
}

static inline uint8_t *write_bytes(uint8_t *p, struct bytes b)
{
    p = bytes_store_varint(p, b.len);
    if (b.len)
        memcpy(p, b.data, b.len);
    return p + b.len;
}

static inline uint8_t *write_span(uint8_t *p, int64_t first, int64_t last)
{
    return write_zigzag(write_zigzag(p, first), (int64_t)((uint64_t)last - (uint64_t)first));
}

static inline uint8_t *write_sum(uint8_t *p, wide_t sum)
{
    return sum == (int64_t)sum ? write_zigzag(p, (int64_t)sum) : wide_store(p, sum);
}

static uint8_t *write_value(uint8_t *p, const struct fact *f)
{
    *p++ = (uint8_t)f->type;
    if (f->type == FACT_NUMBER)
        return write_zigzag(p, f->number);
    return f->type == FACT_TEXT ? write_bytes(p, f->text) : p;
}

static uint8_t *write_by_kind(uint8_t *p, const struct fact *f)
{
    switch (f->kind) {
    case FACT_LATEST:
    case FACT_FIRST:
    case FACT_SOURCE:
    case FACT_FIELDS:
    case FACT_WRITTEN:
    case FACT_SAID:
    case FACT_PAST:
        return write_value(write_zigzag(p, f->ts), f);
    case FACT_MIN:
    case FACT_MAX:
        return write_value(p, f);
    case FACT_SUM:
    case FACT_HAS:
    case FACT_TOTAL:
    case FACT_LOT:
    case FACT_PENDING:
    case FACT_GRANT:
        return write_sum(p, sum_of(f));
    case FACT_UNION:
        return write_zigzag(p, f->ts);
    case FACT_TAG:
    case FACT_ELEMENT:
    case FACT_LISTED:
    case FACT_CONSENT:
        p = write_zigzag(p, f->ts);
        *p++ = (uint8_t)f->number;
        return p;
    case FACT_CHANNEL:
    case FACT_EVENT:
    case FACT_STATEMENT:
        return write_span(write_span(p, f->ts, f->number), f->first_day, f->last_day);
    case FACT_KIND_END:
        break;
    }
    assert(false && "unknown kind of fact");
    return p;
}

void fact_put(struct buf *out, const struct fact *f)
{
    uint8_t *p = buf_reserve(out, FIXED_MAX + f->sub.len + f->text.len);
    *p++ = (uint8_t)f->kind;
    bytes_store_u32(p, f->name);
    p = write_bytes(p + sizeof f->name, f->sub);
    p = write_by_kind(p, f);
    out->len = (size_t)(p - out->data);
}

/* Equal in key and value. `sum` overlays a span's days. */
static bool is_same(const struct fact *a, const struct fact *b)
{
    return a->ts == b->ts && a->type == b->type && a->number == b->number && a->sum == b->sum &&
           bytes_equal(a->text, b->text);
}

/* Moves `*at` up to the first item that does not sort before `to`. True: that `*item` has its key.
 */
ITEM_INLINE bool seek_item(const uint8_t **at, const uint8_t *end, const struct item *to,
                           struct item *item)
{
    while (*at < end && **at < item_kind(to))
        *at = item_at(*at, end).next;
    for (; *at < end && **at == item_kind(to); *at = item->next) {
        *item = item_at(*at, end);
        int c = item_compare(item, to);
        if (c >= 0)
            return c == 0;
    }
    return false;
}

void facts_join_diff(struct bytes a, struct bytes b, struct buf *out, facts_diff_cb cb, void *ctx)
{
    const uint8_t *x = a.data, *x_end = a.len ? a.data + a.len : x;
    const uint8_t *y = b.data, *y_end = b.len ? b.data + b.len : y;
    const uint8_t *copied = x; /* the unchanged bytes from here on go out in one piece */
    (void)buf_reserve(out, a.len + b.len + FIXED_MAX);
    while (y < y_end) {
        struct item theirs = item_at(y, y_end), ours = {0};
        y = theirs.next;
        if (!seek_item(&x, x_end, &theirs, &ours)) {
            buf_put(out, copied, (size_t)(x - copied));
            buf_put(out, theirs.at, item_bytes(&theirs).len);
            copied = x;
            if (cb) {
                struct fact f = item_decode(&theirs, y_end);
                cb(ctx, NULL, &f);
            }
            continue;
        }
        x = ours.next;
        if (item_is_zero(&theirs))
            continue;
        struct fact before = item_decode(&ours, x_end), after = item_decode(&theirs, y_end);
        fact_join(&after, &before);
        if (is_same(&before, &after))
            continue;
        buf_put(out, copied, (size_t)(ours.value - copied));
        uint8_t *behind = write_by_kind(buf_reserve(out, FIXED_MAX + after.text.len), &after);
        out->len = (size_t)(behind - out->data);
        copied = x;
        if (cb)
            cb(ctx, &before, &after);
    }
    buf_put(out, copied, (size_t)(x_end - copied));
}

void facts_join(struct bytes a, struct bytes b, struct buf *out)
{
    facts_join_diff(a, b, out, NULL, NULL);
}

static void tell(const struct item *x, const struct item *y, facts_diff_cb cb, void *ctx)
{
    struct fact before, after;
    if (x)
        before = item_decode(x, x->next);
    if (y)
        after = item_decode(y, y->next);
    cb(ctx, x ? &before : NULL, y ? &after : NULL);
}

void facts_diff(struct bytes before, struct bytes after, facts_diff_cb cb, void *ctx)
{
    const uint8_t *x = before.data, *x_end = before.len ? before.data + before.len : x;
    const uint8_t *y = after.data, *y_end = after.len ? after.data + after.len : y;
    while (x < x_end || y < y_end) {
        struct item old = {0}, new = {0};
        if (x < x_end)
            old = item_at(x, x_end);
        if (y < y_end)
            new = item_at(y, y_end);
        int c = x == x_end ? 1 : y == y_end ? -1 : item_compare(&old, &new);
        if (c != 0 || !bytes_equal(item_bytes(&old), item_bytes(&new)))
            tell(c <= 0 ? &old : NULL, c >= 0 ? &new : NULL, cb, ctx);
        if (c <= 0)
            x = old.next;
        if (c >= 0)
            y = new.next;
    }
}
