#include <importer/parcel.h>

#include <assert.h>

/* ONE(kind, member) or MANY(kind, array, count). A new member of either struct needs a row. */
#define PARTS(ONE, MANY)                                                                           \
    ONE(str, event.message_id)                                                                     \
    ONE(signed, event.ts_ms)                                                                       \
    ONE(u32, event.order)                                                                          \
    ONE(str, event.time)                                                                           \
    ONE(str, event.source)                                                                         \
    MANY(identity, event.ids, event.n_ids)                                                         \
    MANY(value, event.traits, event.n_traits)                                                      \
    MANY(str, event.tags_add, event.n_tags_add)                                                    \
    MANY(str, event.tags_remove, event.n_tags_remove)                                              \
    MANY(value, event.counters, event.n_counters)                                                  \
    MANY(value, event.spends, event.n_spends)                                                      \
    ONE(name, event.name)                                                                          \
    MANY(value, event.fields, event.n_fields)                                                      \
    MANY(str, event.ignored, event.n_ignored)                                                      \
    MANY(line, event.lines, event.n_lines)                                                         \
    ONE(signed, event.sent_us)                                                                     \
    MANY(value, event.traits_remove, event.n_traits_remove)                                        \
    MANY(str, event.traits_replace, event.n_traits_replace)                                        \
    MANY(identity, event.current, event.n_current)                                                 \
    ONE(signed, event.sender_ts_ms)                                                                \
    ONE(u64, event.one_id)                                                                         \
    ONE(u64, event.keeps_rest)                                                                     \
    ONE(u64, event.want_effect)                                                                    \
    ONE(u64, event.import_id)                                                                      \
    ONE(u64, event.is_opening)                                                                     \
    MANY(consent, event.consents, event.n_consents)                                                \
    ONE(str, event.last_day)                                                                       \
    ONE(u64, event.is_listed)                                                                      \
    ONE(u64, event.spares_erased)                                                                  \
    ONE(u64, event.is_backfill)                                                                    \
    ONE(u64, event.adds_balance)                                                                   \
    ONE(u64, event.is_paid)                                                                        \
    ONE(u64, event.keeps)                                                                          \
    ONE(u64, event.is_public)                                                                      \
    ONE(str, event.coupon)                                                                         \
    MANY(str, event.coupons, event.n_coupons)                                                      \
    ONE(str, event.grant_level)                                                                    \
    ONE(str, event.grant_card)                                                                     \
    ONE(str, event.grant_until)                                                                    \
    ONE(u64, event.grant_days)                                                                     \
    ONE(u64, event.grant_months)                                                                   \
    ONE(u64, event.grant_replaces)                                                                 \
    ONE(u64, event.ends_grant)                                                                     \
    ONE(u64, event.voids_grant)                                                                    \
    MANY(value, sequel.balances, sequel.n_balances)                                                \
    MANY(value, sequel.sets, sequel.n_sets)                                                        \
    ONE(name, sequel.as_of)                                                                        \
    ONE(u64, sequel.mapping)                                                                       \
    ONE(u64, sequel.hold_id)                                                                       \
    ONE(u64, sequel.hold_check)                                                                    \
    ONE(u64, sequel.hold_revision)                                                                 \
    ONE(bytes, sequel.number_eraser)                                                               \
    ONE(u64, sequel.row)                                                                           \
    ONE(flag, sequel.frees_receipt)                                                                \
    ONE(flag, sequel.counts)                                                                       \
    ONE(flag, sequel.is_opt_out)                                                                   \
    ONE(flag, sequel.may_reuse_id)                                                                 \
    ONE(flag, sequel.is_insert)                                                                    \
    ONE(flag, sequel.has_seq)                                                                      \
    ONE(flag, sequel.has_words)                                                                    \
    ONE(flag, sequel.adds)                                                                         \
    ONE(value, sequel.refunded)                                                                    \
    MANY(signed, sequel.returned, sequel.n_returned)                                               \
    ONE(u64, sequel.n_expiring)                                                                    \
    ONE(str, sequel.last_day)                                                                      \
    ONE(u64, sequel.restating)                                                                     \
    ONE(name, sequel.scopes[0])                                                                    \
    ONE(name, sequel.scopes[1])                                                                    \
    ONE(name, sequel.scopes[2])                                                                    \
    ONE(name, sequel.key)                                                                          \
    ONE(u64, sequel.share.rows)                                                                    \
    ONE(signed, sequel.share.money)                                                                \
    ONE(signed, sequel.share.refunded)                                                             \
    ONE(u32, sequel.share.outcome)                                                                 \
    ONE(signed, sequel.sent_us)

#define ENDS_WITH(type, member) (sizeof(type) == offsetof(type, member) + sizeof(uint64_t))
_Static_assert(ENDS_WITH(struct oneid_event, voids_grant) && ENDS_WITH(struct sequel_plan, sent_us),
               "add the new member to PARTS");

_Static_assert(RECORD_KEY_PARTS_MAX == 4, "PARTS has a row for each scope");

struct unpacking {
    struct reader in;
    struct arena *arena;
    bool lacks_memory;
};

/* Defines put_KINDs and take_KINDs, for arrays. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `type` is a type */
#define ARRAY_OF(kind, type)                                                                       \
    static void put_##kind##s(struct buf *b, const type *items, size_t n)                          \
    {                                                                                              \
        buf_put_varint(b, n);                                                                      \
        for (size_t i = 0; i < n; i++)                                                             \
            put_##kind(b, items[i]);                                                               \
    }                                                                                              \
    static const type *take_##kind##s(struct unpacking *u, size_t *n)                              \
    {                                                                                              \
        *n = reader_varint(&u->in);                                                                \
        type *items = *n ? arena_alloc(u->arena, *n * sizeof *items) : NULL;                       \
        if (*n && !items) {                                                                        \
            u->lacks_memory = true;                                                                \
            u->in.ok = false;                                                                      \
        }                                                                                          \
        for (size_t i = 0; items && i < *n; i++)                                                   \
            items[i] = take_##kind(u);                                                             \
        return items;                                                                              \
    }
/* NOLINTEND(bugprone-macro-parentheses) */

#define put_signed buf_put_zigzag
#define put_u64 buf_put_varint
#define put_u32 buf_put_varint
#define put_flag buf_put_u8
#define put_bytes buf_put_bytes
#define take_bytes(u) reader_bytes(&(u)->in)
#define take_signed(u) reader_zigzag(&(u)->in)
#define take_u64(u) reader_varint(&(u)->in)
#define take_u32(u) ((uint32_t)take_u64(u))
#define take_flag(u) (reader_u8(&(u)->in) != 0)

static void put_str(struct buf *b, struct oneid_str s)
{
    buf_put_bytes(b, bytes_of(s.data, s.len));
}

static struct oneid_str take_str(struct unpacking *u)
{
    struct bytes s = reader_bytes(&u->in);
    return (struct oneid_str){s.len ? (const char *)s.data : NULL, s.len};
}

/* With its NUL, so that only NULL is empty. */
static void put_name(struct buf *b, const char *name)
{
    buf_put_bytes(b, bytes_of(name, name ? strlen(name) + 1 : 0));
}

static const char *take_name(struct unpacking *u)
{
    return take_str(u).data;
}

ARRAY_OF(str, struct oneid_str)
ARRAY_OF(signed, int64_t)

static void put_identity(struct buf *b, struct oneid_identity id)
{
    put_name(b, id.ns);
    put_str(b, id.value);
}

static struct oneid_identity take_identity(struct unpacking *u)
{
    const char *ns = take_name(u);
    return (struct oneid_identity){ns, take_str(u)};
}

ARRAY_OF(identity, struct oneid_identity)

static void put_value(struct buf *b, struct oneid_value v)
{
    put_name(b, v.name);
    buf_put_u8(b, (uint8_t)v.type);
    if (v.type == ONEID_INTEGER)
        put_signed(b, v.integer);
    else if (v.type == ONEID_REAL)
        buf_put(b, &v.real, sizeof v.real);
    else if (v.type == ONEID_TEXT)
        put_str(b, v.text);
    else if (v.type == ONEID_LIST)
        put_strs(b, v.list, v.n_list);
}

static struct oneid_value take_value(struct unpacking *u)
{
    struct oneid_value v = {.name = take_name(u)};
    v.type = (enum oneid_type)reader_u8(&u->in);
    if (v.type == ONEID_INTEGER)
        v.integer = take_signed(u);
    else if (v.type == ONEID_REAL && reader_left(&u->in) >= sizeof v.real)
        memcpy(&v.real, reader_take(&u->in, sizeof v.real).data, sizeof v.real);
    else if (v.type == ONEID_TEXT)
        v.text = take_str(u);
    else if (v.type == ONEID_LIST)
        v.list = take_strs(u, &v.n_list);
    return v;
}

ARRAY_OF(value, struct oneid_value)

static void put_line(struct buf *b, struct oneid_line line)
{
    put_values(b, line.fields, line.n_fields);
}

static struct oneid_line take_line(struct unpacking *u)
{
    struct oneid_line line;
    line.fields = take_values(u, &line.n_fields);
    return line;
}

ARRAY_OF(line, struct oneid_line)

static void put_consent(struct buf *b, struct oneid_consent c)
{
    put_name(b, c.name);
    put_flag(b, c.is_given);
    put_str(b, c.at);
    put_str(b, c.proof);
}

static struct oneid_consent take_consent(struct unpacking *u)
{
    struct oneid_consent c = {.name = take_name(u)};
    c.is_given = take_flag(u);
    c.at = take_str(u);
    c.proof = take_str(u);
    return c;
}

ARRAY_OF(consent, struct oneid_consent)

void parcel_pack(const struct parcel *p, struct buf *out)
{
#define ONE(kind, member) put_##kind(out, p->member);
#define MANY(kind, array, count) put_##kind##s(out, p->array, p->count);
    PARTS(ONE, MANY)
#undef ONE
#undef MANY
    buf_put_bytes(out, p->text);
    if (p->sequel.refunded_at.len > 0) /* last, because the rows that a feed holds may lack it */
        put_str(out, p->sequel.refunded_at);
}

bool parcel_unpack(struct bytes packed, struct arena *arena, struct parcel *p)
{
    struct unpacking u = {.in = reader_of(packed), .arena = arena};
    p->event.size = sizeof p->event;
#define ONE(kind, member) p->member = take_##kind(&u);
#define MANY(kind, array, count) p->array = take_##kind##s(&u, &p->count);
    PARTS(ONE, MANY)
#undef ONE
#undef MANY
    p->text = reader_bytes(&u.in);
    p->sequel.refunded_at = reader_left(&u.in) > 0 ? take_str(&u) : (struct oneid_str){0};
    assert(u.lacks_memory || (u.in.ok && reader_left(&u.in) == 0));
    return !u.lacks_memory;
}
