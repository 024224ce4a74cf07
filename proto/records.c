/* z is a zigzag varint.
 *
 *   values   u8 n, n times (u32 field, u8 type + 4 if it is money, z number or bytes text)
 *   counter  u32 id, u8 flags, varint amount, varint months, u8 at; by its flags varint pending
 *            days, z last day
 *   take     u32 counter, z last day, varint amount
 *   version  u8 flags, z ts; unless it is retired: z day, u8 order, z updated - 1000 ts, u64
 *            digest, bytes source, in a refund bytes id, bytes currency, with one varint rate,
 *            bytes fields, bytes lines, bytes counters, bytes takes; if it is extended: u8 flags of
 *            its parts, and of these varint seq, varint charges, varint from_lines, in a void
 *            z void_day - day, bytes terms, bytes stamp, u8 keeps, bytes (z from, values)
 * inherited; if bit 6 of keeps is set, u8 flags of a patch's parts, u32 sender, bytes notes, u32
 * content, z late day and z late ms; if bit 7 of keeps is set, u8 flags of further parts, bytes
 * gifts, bytes uses message u32 event, bytes key, u64 plain message, version
 */
#include <proto/records.h>

#include <base/hash.h>
#include <cluster/gift.h>
#include <proto/earning.h>
#include <proto/points.h>

enum { TYPE_IS_MONEY = 4 };
enum { IS_SPENT = 1, IS_EARNED = 2, HAS_PENDING = 4, HAS_LAST_DAY = 8, COUNTER_FLAGS_END = 16 };
/* In a sheet, the last flag alone announces an import. A retired version is never extended. */
enum { IS_EXTENDED = VERSION_FLAGS_END | VERSION_IS_RETIRED };
enum {
    IS_EXCHANGE = 1 << 0,
    HAS_SEQ = 1 << 1,
    HAS_CHARGES = 1 << 2,
    HAS_FROM_LINES = 1 << 3,
    HAS_TERMS = 1 << 4,
    HAS_STAMP = 1 << 5,
    HAS_KEEPS = 1 << 6,
    HAS_INHERITED = 1 << 7
};
/* In the byte of `keeps`. */
enum { IS_PATCH = 1 << 3, SUMS_LINES = 1 << 4, ENDS_TOTAL = 1 << 5, HAS_PATCH_PARTS = 1 << 6 };
enum {
    CORRECTS = 1 << 0,
    HAS_SENDER = 1 << 1,
    HAS_NOTES = 1 << 2,
    HAS_CONTENT = 1 << 3,
    IS_LATE = 1 << 4,
    IS_CONFINED = 1 << 5,
    IS_MOVE = 1 << 6,
    PATCH_PARTS_END = 1 << 7
};
enum { HAS_FURTHER_PARTS = 1 << 7 }; /* in the byte of `keeps` */
enum {
    HAS_GIFTS = 1 << 0,
    HAS_USES = 1 << 1,
    IS_WIDE = 1 << 2,
    IS_REMOVED = 1 << 3,
    FURTHER_PARTS_END = 1 << 4
};
_Static_assert(RECORD_VALUES_MAX <= 32, "each field of a version has a bit in a uint32_t");
/* Microseconds of such a time, and their differences, fit 64 bits. */
#define TS_MAX INT64_C(1000000000000000)

/* --- values --- */

void record_values_put(struct buf *out, struct record_values v)
{
    buf_put_u8(out, (uint8_t)v.n);
    for (size_t i = 0; i < v.n; i++) {
        const struct record_value *f = &v.items[i];
        buf_put_u32(out, f->id);
        buf_put_u8(out, (uint8_t)(f->type + (f->is_money ? TYPE_IS_MONEY : 0)));
        if (f->type == FIELD_NUMBER)
            buf_put_zigzag(out, f->number);
        else
            buf_put_bytes(out, f->text);
    }
}

static bool take_value(struct reader *r, struct record_value *out)
{
    *out = (struct record_value){.id = reader_u32(r)};
    uint8_t type = reader_u8(r);
    out->is_money = type == FIELD_NUMBER + TYPE_IS_MONEY;
    out->type = out->is_money ? FIELD_NUMBER : (enum field_type)type;
    if (out->type == FIELD_NUMBER) {
        out->number = reader_zigzag(r);
        return out->number != INT64_MIN; /* it must have a negative */
    }
    out->text = reader_bytes(r);
    return type <= FIELD_TEXT && out->text.len <= STRING_VALUE_MAX;
}

bool record_values_take(struct reader *r, struct record_value *room, struct record_values *out)
{
    size_t n = reader_u8(r), indexed = 0;
    *out = (struct record_values){room, 0};
    r->ok = r->ok && n <= RECORD_VALUES_MAX;
    for (size_t i = 0; i < n && r->ok; i++) {
        bool is_valid = take_value(r, &room[i]) && room[i].id > (i ? room[i - 1].id : 0);
        indexed += room[i].type != FIELD_TEXT;
        r->ok = r->ok && is_valid && indexed <= EVENT_FIELDS_MAX;
    }
    out->n = r->ok ? n : 0;
    return r->ok;
}

struct record_value *record_values_find(struct record_values v, name_id id)
{
    for (size_t i = 0; i < v.n; i++) {
        if (v.items[i].id == id)
            return &v.items[i];
    }
    return NULL;
}

size_t record_values_insert(struct record_values *v, struct record_value field)
{
    size_t at = v->n++;
    for (; at > 0 && v->items[at - 1].id > field.id; at--)
        v->items[at] = v->items[at - 1];
    v->items[at] = field;
    return at;
}

void record_values_fill(struct record_values v, struct behaviour *b)
{
    b->n_fields = 0;
    for (size_t i = 0; i < v.n; i++) {
        const struct record_value *f = &v.items[i];
        if (f->type != FIELD_TEXT)
            b->fields[b->n_fields++] = (struct behaviour_field){f->id, f->type, f->number, f->text};
    }
}

decimal_t record_share(decimal_t value, int64_t times, int64_t over)
{
    wide_t product = (wide_t)value * times;
    wide_t share = (product + (product < 0 ? -(over / 2) : over / 2)) / over;
    return share < -INT64_MAX ? -INT64_MAX : wide_bounded(share);
}

void record_values_convert(struct record_values v, decimal_t times, decimal_t over)
{
    for (size_t i = 0; i < v.n; i++) {
        if (v.items[i].is_money)
            v.items[i].number = record_share(v.items[i].number, times, over);
    }
}

decimal_t record_values_charges(struct record_values v, uint32_t charges)
{
    wide_t sum = 0;
    for (size_t i = 0; i < v.n && charges >> i; i++)
        sum += (charges >> i & 1) && v.items[i].number > 0 ? v.items[i].number : 0;
    return wide_bounded(sum);
}

/* --- counters --- */

static int64_t take_amount(struct reader *r)
{
    uint64_t amount = reader_varint(r);
    r->ok = r->ok && amount <= INT64_MAX;
    return r->ok ? (int64_t)amount : 0;
}

static int32_t take_day(struct reader *r)
{
    int64_t day = reader_zigzag(r);
    r->ok = r->ok && day >= -BOOKING_DAY_MAX && day <= BOOKING_DAY_MAX;
    return r->ok ? (int32_t)day : 0;
}

void record_counter_put(struct buf *out, const struct record_counter *c)
{
    buf_put_u32(out, c->id);
    buf_put_u8(out, (uint8_t)((c->is_spent ? IS_SPENT : 0) | (c->is_earned ? IS_EARNED : 0) |
                              (c->pending_days ? HAS_PENDING : 0) |
                              (c->has_last_day ? HAS_LAST_DAY : 0)));
    buf_put_varint(out, (uint64_t)c->amount);
    buf_put_varint(out, c->expires.months);
    buf_put_u8(out, (uint8_t)c->expires.at);
    if (c->pending_days)
        buf_put_varint(out, c->pending_days);
    if (c->has_last_day)
        buf_put_zigzag(out, c->last_day);
}

bool record_counter_next(struct reader *r, struct record_counter *out)
{
    if (reader_left(r) == 0)
        return false;
    *out = (struct record_counter){.id = reader_u32(r)};
    uint8_t flags = reader_u8(r);
    out->is_spent = (flags & IS_SPENT) != 0;
    out->amount = take_amount(r);
    uint64_t months = reader_varint(r);
    uint8_t at = reader_u8(r);
    out->expires = (struct schema_expiry){(uint32_t)months, (enum expiry_at)at};
    r->ok = r->ok && out->id != 0 && months <= EXPIRY_MONTHS_MAX && at <= EXPIRY_IN_DAYS;
    if (flags <= IS_SPENT)
        return r->ok;
    uint64_t pending_days = flags & HAS_PENDING ? reader_varint(r) : 0;
    out->is_earned = (flags & IS_EARNED) != 0;
    out->has_last_day = (flags & HAS_LAST_DAY) != 0;
    out->pending_days = (uint16_t)pending_days;
    out->last_day = out->has_last_day ? take_day(r) : 0;
    r->ok = r->ok && flags < COUNTER_FLAGS_END && !out->is_spent && pending_days <= UINT16_MAX;
    return r->ok;
}

bool record_counters_find(struct bytes counters, name_id id, bool is_spent,
                          struct record_counter *out)
{
    for (struct reader r = reader_of(counters); record_counter_next(&r, out);) {
        if (out->id == id && out->is_spent == is_spent)
            return true;
    }
    return false;
}

void record_take_put(struct buf *out, const struct record_take *t)
{
    buf_put_u32(out, t->counter);
    buf_put_zigzag(out, t->last_day);
    buf_put_varint(out, (uint64_t)t->amount);
}

bool record_take_next(struct reader *r, struct record_take *out)
{
    if (reader_left(r) == 0)
        return false;
    out->counter = reader_u32(r);
    int64_t day = reader_zigzag(r);
    out->last_day = (int32_t)day;
    out->amount = take_amount(r);
    r->ok = r->ok && out->counter != 0 && day == out->last_day;
    return r->ok;
}

/* --- inherited fields --- */

void record_inherited_put(struct buf *out, const struct record_inherited *in)
{
    buf_put_zigzag(out, in->from);
    record_values_put(out, in->values);
}

bool record_inherited_decode(struct bytes in, struct record_value *room,
                             struct record_inherited *out)
{
    struct reader r = reader_of(in);
    int64_t from = reader_zigzag(&r);
    out->from = (int32_t)from;
    bool ok = record_values_take(&r, room, &out->values) && from == out->from;
    for (size_t i = 0; i < out->values.n; i++)
        ok = ok && room[i].type == FIELD_ENUM;
    return ok && reader_left(&r) == 0;
}

static bool inherited_check(struct bytes in)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct record_inherited inherited;
    return record_inherited_decode(in, room, &inherited);
}

/* --- patches --- */

void version_note_put(struct buf *notes, enum version_note kind, name_id id)
{
    buf_put_u8(notes, (uint8_t)kind);
    buf_put_u32(notes, id);
}

bool version_has_note(const struct version *v, enum version_note kind, name_id id)
{
    for (size_t at = 0; at + NOTE_BYTES <= v->notes.len; at += NOTE_BYTES) {
        if (v->notes.data[at] == kind && bytes_load_u32(v->notes.data + at + 1) == id)
            return true;
    }
    return false;
}

static uint8_t patch_parts(const struct version *v)
{
    return (uint8_t)((v->corrects ? CORRECTS : 0) | (v->sender ? HAS_SENDER : 0) |
                     (v->notes.len ? HAS_NOTES : 0) | (v->content ? HAS_CONTENT : 0) |
                     (v->late_day ? IS_LATE : 0) | (v->is_confined ? IS_CONFINED : 0) |
                     (v->is_move ? IS_MOVE : 0));
}

static uint8_t patch_flags(const struct version *v)
{
    return (uint8_t)(IS_PATCH | (v->sums_lines ? SUMS_LINES : 0) |
                     (v->ends_total ? ENDS_TOTAL : 0) | (patch_parts(v) ? HAS_PATCH_PARTS : 0));
}

static void put_patch_parts(struct buf *out, const struct version *v)
{
    buf_put_u8(out, patch_parts(v));
    if (v->sender)
        buf_put_u32(out, v->sender);
    if (v->notes.len)
        buf_put_bytes(out, v->notes);
    if (v->content)
        buf_put_u32(out, v->content);
    if (v->late_day) {
        buf_put_zigzag(out, v->late_day);
        buf_put_zigzag(out, v->late_ms);
    }
}

static void take_patch(struct reader *r, struct version *out)
{
    const uint8_t parts = out->keeps & HAS_PATCH_PARTS ? reader_u8(r) : 0;
    out->is_patch = true;
    out->sums_lines = (out->keeps & SUMS_LINES) != 0;
    out->ends_total = (out->keeps & ENDS_TOTAL) != 0;
    out->keeps &= (uint8_t) ~(IS_PATCH | SUMS_LINES | ENDS_TOTAL | HAS_PATCH_PARTS);
    if (parts == 0)
        return;
    out->corrects = (parts & CORRECTS) != 0;
    out->is_confined = (parts & IS_CONFINED) != 0;
    out->is_move = (parts & IS_MOVE) != 0;
    if (parts & HAS_SENDER)
        out->sender = reader_u32(r);
    if (parts & HAS_NOTES)
        out->notes = reader_bytes(r);
    if (parts & HAS_CONTENT)
        out->content = reader_u32(r);
    if (parts & IS_LATE) {
        out->late_day = take_day(r);
        out->late_ms = reader_zigzag(r);
    }
    r->ok = r->ok && parts < PATCH_PARTS_END && out->notes.len % NOTE_BYTES == 0 &&
            out->late_ms >= 0 && out->late_ms <= TS_MAX && (out->late_day || !out->late_ms);
}

/* --- versions --- */

static void put_extension(struct buf *out, const struct version *v)
{
    uint8_t further = (uint8_t)((v->gifts.len ? HAS_GIFTS : 0) | (v->uses.len ? HAS_USES : 0) |
                                (v->is_wide ? IS_WIDE : 0) | (v->is_removed ? IS_REMOVED : 0));
    uint8_t keeps = (uint8_t)(v->keeps | (further ? HAS_FURTHER_PARTS : 0));
    if (v->is_patch)
        keeps |= patch_flags(v);
    buf_put_u8(out,
               (uint8_t)((v->is_exchange ? IS_EXCHANGE : 0) | (v->seq ? HAS_SEQ : 0) |
                         (v->charges ? HAS_CHARGES : 0) | (v->from_lines ? HAS_FROM_LINES : 0) |
                         (v->terms.len ? HAS_TERMS : 0) | (v->stamp.len ? HAS_STAMP : 0) |
                         (keeps ? HAS_KEEPS : 0) | (v->inherited.len ? HAS_INHERITED : 0)));
    if (v->seq)
        buf_put_varint(out, v->seq);
    if (v->charges)
        buf_put_varint(out, v->charges);
    if (v->from_lines)
        buf_put_varint(out, v->from_lines);
    if (v->flags & VERSION_IS_VOID)
        buf_put_zigzag(out, (int64_t)v->void_day - v->day);
    if (v->terms.len)
        buf_put_bytes(out, v->terms);
    if (v->stamp.len)
        buf_put_bytes(out, v->stamp);
    if (keeps)
        buf_put_u8(out, keeps);
    if (v->inherited.len)
        buf_put_bytes(out, v->inherited);
    if (keeps & HAS_PATCH_PARTS)
        put_patch_parts(out, v);
    if (further)
        buf_put_u8(out, further);
    if (v->gifts.len)
        buf_put_bytes(out, v->gifts);
    if (v->uses.len)
        buf_put_bytes(out, v->uses);
}

void version_put(struct buf *out, const struct version *v)
{
    buf_put_u8(out, (uint8_t)(v->flags | (v->is_extended ? IS_EXTENDED : 0U)));
    buf_put_zigzag(out, v->ts);
    if (v->flags & VERSION_IS_RETIRED)
        return;
    buf_put_zigzag(out, v->day);
    buf_put_u8(out, v->order);
    buf_put_zigzag(out, v->updated - v->ts * 1000);
    buf_put_u64(out, v->digest);
    buf_put_bytes(out, v->source);
    if (v->flags & VERSION_IS_REFUND)
        buf_put_bytes(out, v->refund_id);
    buf_put_bytes(out, v->currency);
    if (v->currency.len > 0)
        buf_put_varint(out, (uint64_t)v->rate);
    buf_put_bytes(out, v->fields);
    buf_put_bytes(out, v->lines);
    buf_put_bytes(out, v->counters);
    buf_put_bytes(out, v->takes);
    if (v->is_extended)
        put_extension(out, v);
}

static int64_t take_within(struct reader *r, int64_t most)
{
    int64_t v = reader_zigzag(r);
    r->ok = r->ok && v >= -most && v <= most;
    return r->ok ? v : 0;
}

static void take_further_parts(struct reader *r, struct version *out)
{
    uint8_t parts = reader_u8(r);
    out->keeps -= HAS_FURTHER_PARTS;
    out->is_wide = (parts & IS_WIDE) != 0;
    out->is_removed = (parts & IS_REMOVED) != 0;
    if (parts & HAS_GIFTS)
        out->gifts = reader_bytes(r);
    if (parts & HAS_USES)
        out->uses = reader_bytes(r);
    r->ok = r->ok && parts > 0 && parts < FURTHER_PARTS_END;
}

static void take_extension(struct reader *r, struct version *out)
{
    uint8_t parts = reader_u8(r);
    out->is_exchange = (parts & IS_EXCHANGE) != 0;
    if (parts & HAS_SEQ)
        out->seq = reader_varint(r);
    if (parts & HAS_CHARGES)
        out->charges = (uint32_t)reader_varint(r);
    if (parts & HAS_FROM_LINES)
        out->from_lines = (uint32_t)reader_varint(r);
    if (out->flags & VERSION_IS_VOID)
        out->void_day = out->day + (int32_t)take_within(r, BOOKING_DAY_MAX);
    if (parts & HAS_TERMS)
        out->terms = reader_bytes(r);
    if (parts & HAS_STAMP)
        out->stamp = reader_bytes(r);
    if (parts & HAS_KEEPS)
        out->keeps = reader_u8(r);
    if (parts & HAS_INHERITED) {
        out->inherited = reader_bytes(r);
        r->ok = r->ok && out->inherited.len > 0;
    }
    if (out->keeps & IS_PATCH)
        take_patch(r, out);
    if (out->keeps & HAS_FURTHER_PARTS)
        take_further_parts(r, out);
    r->ok = r->ok && out->keeps < VERSION_KEEPS_END;
}

bool version_take(struct reader *r, struct version *out)
{
    *out = (struct version){.flags = reader_u8(r), .rate = DECIMAL_ONE};
    out->ts = take_within(r, TS_MAX);
    out->is_extended = out->flags >= IS_EXTENDED;
    out->flags -= out->is_extended ? IS_EXTENDED : 0U;
    r->ok = r->ok && out->flags < VERSION_FLAGS_END;
    if (out->flags & VERSION_IS_RETIRED)
        return r->ok;
    out->day = take_day(r);
    out->order = reader_u8(r);
    out->updated = out->ts * 1000 + take_within(r, 2000 * TS_MAX);
    out->digest = reader_u64(r);
    out->source = reader_bytes(r);
    if (out->flags & VERSION_IS_REFUND)
        out->refund_id = reader_bytes(r);
    out->currency = reader_bytes(r);
    if (out->currency.len > 0)
        out->rate = take_amount(r);
    out->fields = reader_bytes(r);
    out->lines = reader_bytes(r);
    out->counters = reader_bytes(r);
    out->takes = reader_bytes(r);
    if (out->is_extended)
        take_extension(r, out);
    r->ok = r->ok && out->rate > 0;
    return r->ok;
}

/* 285 years. */
#define BACKDATE_US (INT64_C(1) << 53)

void version_backdate(struct version *v)
{
    int64_t steps = v->flags & VERSION_IS_ORIGINAL ? 2 : 1;
    v->updated = (v->updated > 0 ? v->updated : 0) - steps * BACKDATE_US;
    v->flags = (v->flags | VERSION_IS_ORIGINAL) & ~(unsigned)VERSION_HAS_UPDATED;
}

int64_t version_updated(const struct version *v)
{
    bool is_backdated =
        v->updated < 0 &&
        (v->flags & (VERSION_IS_ORIGINAL | VERSION_HAS_UPDATED)) == VERSION_IS_ORIGINAL;
    return is_backdated ? (v->updated + 2 * BACKDATE_US) % BACKDATE_US : v->updated;
}

static bool has_values(struct reader r, uint64_t n)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct record_values values;
    while (n > 0 && record_values_take(&r, room, &values))
        n--;
    return r.ok && reader_left(&r) == 0;
}

static bool lines_check(struct bytes lines)
{
    struct reader r = reader_of(lines);
    name_id event = reader_u32(&r);
    uint64_t n = reader_varint(&r);
    return event != 0 && n > 0 && n <= EVENT_LINES_MAX && has_values(r, n);
}

static bool counters_check(const struct version *v)
{
    struct reader counters = reader_of(v->counters), takes = reader_of(v->takes);
    struct record_counter c;
    struct record_take t;
    uint64_t last = 0;
    for (size_t n = 1; record_counter_next(&counters, &c); n++) {
        uint64_t place = (uint64_t)c.id << 1 | c.is_spent;
        if (place <= last || n > RECORD_COUNTERS_MAX)
            return false;
        last = place;
    }
    while (record_take_next(&takes, &t))
        ;
    return counters.ok && takes.ok;
}

bool version_check(const struct version *v)
{
    return v->order < MOMENTS_A_MS && v->source.len <= SOURCE_MAX_LEN &&
           v->refund_id.len <= MESSAGE_ID_MAX && v->currency.len <= CURRENCY_LEN &&
           has_values(reader_of(v->fields), v->fields.len > 0) &&
           (v->lines.len == 0 || lines_check(v->lines)) && counters_check(v) &&
           (!v->keeps || !(v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND))) &&
           (!(v->is_removed || v->is_move) || (v->flags & VERSION_IS_VOID)) &&
           (!v->is_exchange || (v->flags & VERSION_IS_REFUND)) &&
           (v->inherited.len == 0 || inherited_check(v->inherited)) && gifts_check(v->gifts) &&
           (v->terms.len + v->stamp.len == 0 || earning_check(v));
}

/* --- the message --- */

void record_message_encode(const struct record_message *r, struct buf *out)
{
    buf_put_u32(out, r->event);
    buf_put_bytes(out, r->key);
    buf_put_u64(out, r->plain_message);
    version_put(out, &r->version);
}

void record_message_put_bare(struct bytes in, struct buf *out)
{
    struct reader r = reader_of(in);
    struct record_message bare = {.event = reader_u32(&r)};
    bare.key = reader_bytes(&r);
    bare.plain_message = reader_u64(&r);
    if (r.ok && bare.key.len > 0)
        record_message_encode(&bare, out);
}

uint64_t record_message_hash_key(struct bytes in, bool *is_refund)
{
    struct reader r = reader_of(in);
    const name_id event = reader_u32(&r);
    const struct bytes key = reader_bytes(&r);
    (void)reader_u64(&r);
    *is_refund = reader_u8(&r) & VERSION_IS_REFUND;
    return r.ok && key.len > 0 ? hash64_seed(key, event) : 0;
}

bool record_message_decode(struct bytes in, struct record_message *out)
{
    struct reader r = reader_of(in);
    const struct version *v = &out->version;
    out->event = reader_u32(&r);
    out->key = reader_bytes(&r);
    out->plain_message = reader_u64(&r);
    if (!version_take(&r, &out->version) || reader_left(&r) > 0 || out->event == 0)
        return false;
    bool is_plain = (v->flags & VERSION_IS_PLAIN) != 0;
    if (is_plain ? out->key.len > 0 || (v->flags & ~(unsigned)VERSION_IS_DATED) != VERSION_IS_PLAIN
                 : out->key.len == 0 || out->key.len > RECORD_KEY_MAX)
        return false;
    return !(v->flags & VERSION_IS_RETIRED) && !v->content && !v->late_day &&
           v->takes.len + v->stamp.len + v->inherited.len == 0 && version_check(v);
}
