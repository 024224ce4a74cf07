/* z is a zigzag varint.
 *
 *   booking  u32 counter, u8 flags, z amount, and with HAS_DAYS z pending days, z last day
 *   entry    u8 is_expiry, z day, z ts, z amount, bytes source, bytes message id
 *   account  bytes name, z balance, z carried, varint n, n lots (z day, z amount), varint k, k
 *            entries
 */
#include <proto/points.h>

#include <base/wide.h>

static int32_t take_day(struct reader *r)
{
    int64_t day = reader_zigzag(r);
    r->ok = r->ok && day >= -BOOKING_DAY_MAX && day <= BOOKING_DAY_MAX;
    return r->ok ? (int32_t)day : 0;
}

/* --- bookings --- */

enum { IS_SPEND = 1, HAS_DAYS = 2, IS_PAID = 4, IS_NOT_VALID = 8 };

void booking_put(struct buf *out, const struct booking *b)
{
    bool has_days = b->pending_days || b->last_day;
    buf_put_u32(out, b->counter);
    buf_put_u8(out, (uint8_t)((b->is_spend ? IS_SPEND : 0) | (has_days ? HAS_DAYS : 0) |
                              (b->is_paid ? IS_PAID : 0) | (b->is_not_valid ? IS_NOT_VALID : 0)));
    buf_put_zigzag(out, b->amount);
    if (has_days) {
        buf_put_zigzag(out, b->pending_days);
        buf_put_zigzag(out, b->last_day);
    }
}

bool booking_next(struct reader *r, struct booking *out)
{
    if (reader_left(r) == 0)
        return false;
    out->counter = reader_u32(r);
    uint8_t flags = reader_u8(r);
    out->is_spend = flags & IS_SPEND;
    out->is_paid = flags == IS_PAID;
    out->is_not_valid = flags == (IS_SPEND | IS_NOT_VALID);
    out->amount = reader_zigzag(r);
    out->pending_days = flags & HAS_DAYS ? (uint32_t)take_day(r) : 0;
    out->last_day = flags & HAS_DAYS ? take_day(r) : 0;
    r->ok = r->ok && (flags <= HAS_DAYS || out->is_paid || out->is_not_valid) &&
            out->pending_days <= BOOKING_DAY_MAX;
    bool may_spend = out->amount < 0 && out->amount >= -BOOKING_AMOUNT_MAX;
    r->ok = r->ok && out->counter != 0 &&
            (out->is_spend || out->is_paid ? may_spend : out->amount != 0);
    return r->ok;
}

bool bookings_check(struct bytes bookings)
{
    struct reader r = reader_of(bookings);
    struct booking b;
    size_t n = 0;
    while (booking_next(&r, &b))
        n++;
    return r.ok && n <= BOOKINGS_MAX;
}

bool bookings_have_paid(struct bytes bookings)
{
    struct booking b;
    for (struct reader r = reader_of(bookings); booking_next(&r, &b);) {
        if (b.is_paid)
            return true;
    }
    return false;
}

int64_t bookings_spent(struct bytes bookings, name_id counter)
{
    struct reader r = reader_of(bookings);
    struct booking b;
    int64_t spent = 0;
    while (booking_next(&r, &b)) {
        if (b.is_spend && b.counter == counter)
            spent -= b.amount;
    }
    return spent;
}

/* --- statements --- */

struct statement_entry statement_hold(int32_t first_day, int64_t pending)
{
    return (struct statement_entry){.day = first_day,
                                    .amount = wide_bounded(-(wide_t)pending),
                                    .message_id = bytes_of_str("(pending)")};
}

/* An event at the time 0 has the day 0 or -1, by the time zone. */
bool statement_is_hold(const struct statement_entry *e)
{
    return !e->is_expiry && e->ts == 0 && e->day > 0;
}

void statement_entry_put(struct buf *out, const struct statement_entry *e)
{
    buf_put_u8(out, e->is_expiry);
    buf_put_zigzag(out, e->day);
    buf_put_zigzag(out, e->ts);
    buf_put_zigzag(out, e->amount);
    buf_put_bytes(out, e->source);
    buf_put_bytes(out, e->message_id);
}

bool statement_entry_take(struct reader *r, struct statement_entry *out)
{
    out->is_expiry = reader_u8(r) != 0;
    out->day = take_day(r);
    out->ts = reader_zigzag(r);
    out->amount = reader_zigzag(r);
    out->source = reader_bytes(r);
    out->message_id = reader_bytes(r);
    r->ok = r->ok && out->source.len <= SOURCE_MAX_LEN && out->message_id.len <= MESSAGE_ID_MAX;
    return r->ok;
}

void statement_put(struct buf *out, const struct statement_account *a)
{
    buf_put_bytes(out, a->counter);
    buf_put_zigzag(out, a->balance);
    buf_put_zigzag(out, a->carried);
    buf_put_varint(out, a->n_lots);
    for (size_t i = 0; i < a->n_lots; i++) {
        buf_put_zigzag(out, a->lots[i].last_day);
        buf_put_zigzag(out, a->lots[i].amount);
    }
    buf_put_varint(out, a->n_entries);
    for (size_t i = 0; i < a->n_entries; i++)
        statement_entry_put(out, &a->entries[i]);
}

/* Reads a count and allocates that many elements. NULL: no memory. */
static void *take_array(struct reader *r, struct arena *arena, size_t size, size_t *n)
{
    uint64_t count = reader_varint(r);
    r->ok = r->ok && count <= reader_left(r) / 2;
    *n = r->ok ? (size_t)count : 0;
    return arena_alloc(arena, (*n + 1) * size);
}

enum error_code statement_take(struct reader *r, struct arena *arena, struct statement_account *out)
{
    out->counter = reader_bytes(r);
    out->balance = reader_zigzag(r);
    out->carried = reader_zigzag(r);
    out->lots = take_array(r, arena, sizeof *out->lots, &out->n_lots);
    if (!out->lots)
        return ERR_NOMEM;
    for (size_t i = 0; i < out->n_lots; i++) {
        out->lots[i].last_day = take_day(r);
        out->lots[i].amount = reader_zigzag(r);
    }
    out->entries = take_array(r, arena, sizeof *out->entries, &out->n_entries);
    if (!out->entries)
        return ERR_NOMEM;
    for (size_t i = 0; i < out->n_entries; i++)
        (void)statement_entry_take(r, &out->entries[i]);
    return r->ok ? ERR_OK : ERR_MALFORMED;
}
