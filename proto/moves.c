#include <proto/moves.h>

#include <base/clock.h>
#include <base/hash.h>

#include <assert.h>
#include <stdlib.h>

enum { SAME_TIME_MS = 60000 }; /* a file may lack the seconds that the order's event had */
enum { SERIAL_BYTES_MAX = 7 };
enum { CLASH_RIVALS_MAX = 2 }; /* a number of more people is a placeholder */

/* --- bytes --- */

void move_order_put(struct buf *out, const struct move_order *o)
{
    buf_put_u64(out, o->person);
    buf_put_u32(out, o->event);
    buf_put_varint(out, o->import);
    buf_put_u8(out, o->flags);
    buf_put_u8(out, o->attempts);
    buf_put_bytes(out, o->key);
}

bool move_order_next(struct reader *r, struct move_order *out)
{
    if (!r->ok || reader_left(r) == 0)
        return false;
    out->person = reader_u64(r);
    out->event = reader_u32(r);
    out->import = (uint32_t)reader_varint(r);
    out->flags = reader_u8(r);
    out->attempts = reader_u8(r);
    out->key = reader_bytes(r);
    r->ok = r->ok && out->key.len > 0 && out->key.len <= RECORD_KEY_MAX;
    return r->ok;
}

void holding_put(struct buf *out, const struct holding *h)
{
    const struct bytes texts[] = {h->shop,    h->channel,       h->source,
                                  h->imports, h->best,          h->content,
                                  h->refunds, h->witness.value, h->receipt.value};
    buf_put_u64(out, h->person);
    buf_put_varint(out, h->flags);
    buf_put_zigzag(out, h->ts);
    buf_put_zigzag(out, h->updated);
    buf_put_varint(out, h->seq);
    buf_put_zigzag(out, h->amount);
    buf_put_varint(out, h->witness.ns);
    buf_put_varint(out, h->receipt.ns);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        buf_put_bytes(out, texts[i]);
}

bool holding_take(struct reader *r, struct holding *out)
{
    struct bytes *texts[] = {&out->shop,    &out->channel,       &out->source,
                             &out->imports, &out->best,          &out->content,
                             &out->refunds, &out->witness.value, &out->receipt.value};
    out->person = reader_u64(r);
    out->flags = (unsigned)reader_varint(r);
    out->ts = reader_zigzag(r);
    out->updated = reader_zigzag(r);
    out->seq = reader_varint(r);
    out->amount = reader_zigzag(r);
    out->witness.ns = (name_id)reader_varint(r);
    out->receipt.ns = (name_id)reader_varint(r);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        *texts[i] = reader_bytes(r);
    return r->ok && out->imports.len % sizeof(uint32_t) == 0;
}

/* --- judging --- */

static bool is(const struct holding *h, unsigned flags)
{
    return (h->flags & flags) != 0;
}

static bool has_same_shop(const struct holding *a, const struct holding *b)
{
    return a->shop.len > 0 && bytes_equal(a->shop, b->shop);
}

static bool differ(struct bytes a, struct bytes b)
{
    return a.len > 0 && b.len > 0 && !bytes_equal(a, b);
}

static bool is_bare_day(const struct holding *h)
{
    return clock_day_of_ms(h->ts - 1) != clock_day_of_ms(h->ts);
}

/* Two shops may use one number, and two tills may on one day. So where the shop or the time of day
 * is missing, the amounts must agree too. */
static bool looks_the_same(const struct holding *a, const struct holding *b)
{
    return (a->flags & b->flags & HOLDING_IS_DATED) && llabs(a->ts - b->ts) < SAME_TIME_MS &&
           !differ(a->shop, b->shop) &&
           ((has_same_shop(a, b) && !is_bare_day(a)) || a->amount == b->amount);
}

/* A till's own count, perhaps behind the shop and the time that an import has joined to it. */
static bool is_serial(struct bytes key)
{
    const struct bytes number = schema_key_number(key);
    size_t n = 0;
    while (n < number.len && number.data[number.len - 1 - n] != ' ')
        n++;
    return n <= SERIAL_BYTES_MAX;
}

static int change_compare(const struct holding *a, const struct holding *b)
{
    return a->updated != b->updated ? (a->updated > b->updated) - (a->updated < b->updated)
                                    : (a->seq > b->seq) - (a->seq < b->seq);
}

/* For holdings that look the same. Two tills of a shop often reach one serial in one minute. A
 * database that has both rows has two sales, but its feed cancels one if the buyer changes. */
static bool is_certain(const struct move_order *o, const struct holding *a, const struct holding *b)
{
    const unsigned both = a->flags & b->flags, either = a->flags | b->flags;
    if ((either & HOLDING_HAS_MOVED) ||
        ((either & HOLDING_IS_CANCELLED) && (both & HOLDING_IS_OF_DATABASE)))
        return true;
    return !is_serial(o->key) || (a->amount == b->amount && !is_bare_day(a) && !is_bare_day(b)) ||
           is(change_compare(a, b) > 0 ? a : b, HOLDING_CORRECTS) ||
           is(a, HOLDING_IS_OF_DATABASE) != is(b, HOLDING_IS_OF_DATABASE);
}

/* Two buyers in one import have shared a bill, or a number. */
static bool share_import(const struct holding *a, const struct holding *b)
{
    for (size_t i = 0; i < a->imports.len; i += sizeof(uint32_t)) {
        for (size_t k = 0; k < b->imports.len; k += sizeof(uint32_t)) {
            if (bytes_load_u32(a->imports.data + i) == bytes_load_u32(b->imports.data + k))
                return true;
        }
    }
    return false;
}

/* A database's `updated` is older than the time at which its export was sent. */
static int claim_compare(const struct holding *a, const struct holding *b)
{
    if (is(a, HOLDING_IS_WEAK) || is(b, HOLDING_IS_WEAK))
        return is(b, HOLDING_IS_WEAK) - is(a, HOLDING_IS_WEAK);
    if (is(a, HOLDING_IS_OF_DATABASE) != is(b, HOLDING_IS_OF_DATABASE))
        return is(a, HOLDING_IS_OF_DATABASE) ? 1 : -1;
    if (is(a, HOLDING_IS_OVERRULED) != is(b, HOLDING_IS_OVERRULED))
        return is(a, HOLDING_IS_OVERRULED) ? -1 : 1;
    return change_compare(a, b);
}

/* May it get the refunds of a cancelled order? A walk-in may if both are a database's. */
static bool inherits(const struct holding *to, const struct holding *from)
{
    return !is(to, HOLDING_IS_WEAK) ||
           (is(to, HOLDING_IS_WALK_IN) && (to->flags & from->flags & HOLDING_IS_OF_DATABASE));
}

struct move_verdict move_judge(const struct move_order *o, const struct holding *all, size_t n)
{
    const struct holding *own = all, *rival = NULL, *former = NULL;
    size_t n_rivals = 0, n_near = 0;
    assert(n > 0);
    if ((o->flags & ORDER_IS_REPEATED) && !is(own, HOLDING_IS_FRESH))
        return (struct move_verdict){0};
    for (const struct holding *h = all + 1; h < all + n; h++) {
        if (!is(h, HOLDING_STANDS | HOLDING_IS_CANCELLED) || differ(own->channel, h->channel))
            continue;
        const bool is_alike = looks_the_same(own, h), is_same = is_alike && is_certain(o, own, h);
        if (!(o->flags & ORDER_IS_ALONE) && share_import(own, h)) {
            if (is_alike && is(h, HOLDING_STANDS))
                return (struct move_verdict){0};
            continue;
        }
        if (is(h, HOLDING_IS_CANCELLED)) {
            former = is_same && is(h, HOLDING_HAS_REST) ? h : former;
            continue;
        }
        rival = is_same ? h : rival;
        n_rivals += is_same;
        n_near += is_alike ||
                  (has_same_shop(own, h) && clock_day_of_ms(own->ts) == clock_day_of_ms(h->ts));
    }
    if (is(own, HOLDING_IS_CANCELLED) && is(own, HOLDING_HAS_REST) && n_rivals == 1 &&
        inherits(rival, own))
        return (struct move_verdict){.from = own, .to = rival};
    if (!is(own, HOLDING_STANDS) || (o->flags & ORDER_HAS_REFUND))
        return (struct move_verdict){0};
    if (n_rivals == 0 && former && inherits(own, former))
        return (struct move_verdict){.from = former, .to = own};
    const int c = n_rivals == 1 ? claim_compare(own, rival) : 0;
    if (c == 0)
        return (struct move_verdict){.is_clash = n_near > 0 && n_near <= CLASH_RIVALS_MAX};
    return (struct move_verdict){.from = c < 0 ? own : rival,
                                 .to = c < 0 ? rival : own,
                                 .is_clash = c < 0 && is(own, HOLDING_IS_OVERRULED)};
}

/* --- moving --- */

static void put_message(struct buf *out, one_id person, const struct move_order *o,
                        const struct version *v)
{
    struct buf record = {0};
    record_message_encode(&(struct record_message){.event = o->event, .key = o->key, .version = *v},
                          &record);
    buf_put_u64(out, person);
    buf_put_bytes(out, buf_bytes(&record));
    buf_free(&record);
}

/* It lies just before the newer version, unless the one that it cancels would outlast it there. */
static struct version void_of(const struct holding *from, const struct holding *to)
{
    struct version v = {.flags = VERSION_IS_VOID | VERSION_HAS_UPDATED,
                        .ts = from->ts,
                        .day = clock_day_of_ms(from->ts),
                        .updated = to->updated - 1,
                        .source = to->source,
                        .is_extended = true,
                        .is_patch = true,
                        .is_move = true};
    if (is(from, HOLDING_HAS_UPDATED) && from->updated >= v.updated) {
        v.updated = from->updated;
        v.seq = from->seq;
    }
    v.void_day = clock_day_of_ms(v.updated / 1000 > v.ts ? v.updated / 1000 : v.ts);
    v.digest = hash64_seed(bytes_of_str("move"), hash_u64((uint64_t)v.updated) + v.seq);
    return v;
}

/* The void goes last, so that another look-up can end a broken move. */
void move_put_messages(struct buf *out, const struct move_order *o, struct move_verdict verdict)
{
    const struct holding *from = verdict.from, *to = verdict.to;
    const struct version voided = void_of(from, to);
    const bool voids = is(from, HOLDING_STANDS) || from->receipt.value.len > 0;
    struct reader best = reader_of(to->best), content = reader_of(from->content);
    struct version v;
    assert(is(to, HOLDING_STANDS) && inherits(to, from));
    /* Only a later `updated` outlasts the void, if the two people merge one day. */
    if (voids && (!is(to, HOLDING_HAS_UPDATED) || to->updated <= voided.updated) &&
        version_take(&best, &v)) {
        v.flags |= VERSION_HAS_UPDATED;
        v.updated = (v.updated > voided.updated ? v.updated : voided.updated) + 1;
        v.sender = 0;
        v.digest = hash_u64(v.digest + (uint64_t)v.updated);
        put_message(out, to->person, o, &v);
    }
    if (is(from, HOLDING_STANDS) && is(from, HOLDING_HAS_LINES) && !is(to, HOLDING_HAS_LINES) &&
        !is(from, HOLDING_IS_WEAK) && change_compare(from, to) < 0 && version_take(&content, &v)) {
        v.digest = hash_u64(v.digest);
        put_message(out, to->person, o, &v);
    }
    for (struct reader r = reader_of(from->refunds); reader_left(&r) > 0 && version_take(&r, &v);)
        put_message(out, to->person, o, &v);
    if (voids)
        put_message(out, from->person, o, &voided);
}
