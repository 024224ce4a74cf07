/* The value that follows an item's key, by kind (z = zigzag varint, always in its shortest form):
 *
 *   LATEST, FIRST, SOURCE   z ts, value; also WRITTEN, SAID, PAST
 *   FIELDS                  z ts, value (a text: u8 order, then fields as in a behaviour)
 *   MIN, MAX                value
 *   SUM, HAS, TOTAL, LOT    z number, of up to 128 bits; also PENDING, GRANT
 *   UNION                   z ts
 *   TAG                     z ts, u8 on; also ELEMENT, LISTED, CONSENT
 *   CHANNEL, EVENT          z ts, z (number - ts), z first_day, z (last_day - first_day); also
 *                           STATEMENT
 *
 * where value is u8 type (enum fact_value), then nothing for NULL, z number, or varint length +
 * text.
 *
 * One set of facts has exactly one encoding: equal bytes mean equal facts, and a walk needs no look
 * ahead.
 */
#include "facts_item.h"

#include <assert.h>
#include <stdlib.h>

/* --- reading --- */

/* As reader_varint, but takes the shortest form only. */
static inline uint64_t take_varint(struct reader *r)
{
    uint64_t v = 0;
    for (unsigned shift = 0; shift < 64 && r->p < r->end; shift += 7) {
        uint8_t c = *r->p++;
        if ((shift == 63 && c > 1) || (shift && c == 0))
            break;
        v |= (uint64_t)(c & 0x7F) << shift;
        if (c < 0x80)
            return v;
    }
    r->ok = false;
    return 0;
}

static inline int64_t take_zigzag(struct reader *r)
{
    uint64_t v = take_varint(r);
    return (int64_t)(v >> 1 ^ (v & 1 ? UINT64_MAX : 0));
}

static inline uint8_t take_u8(struct reader *r)
{
    if (r->p == r->end) {
        r->ok = false;
        return 0;
    }
    return *r->p++;
}

static inline uint32_t take_u32(struct reader *r)
{
    if (reader_left(r) < 4) {
        r->ok = false;
        return 0;
    }
    const uint8_t *p = r->p;
    r->p += 4;
    return p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24;
}

static inline struct bytes take_bytes(struct reader *r)
{
    uint64_t n = take_varint(r);
    if (!r->ok || n > reader_left(r)) {
        r->ok = false;
        return bytes_of(NULL, 0);
    }
    struct bytes b = bytes_of(r->p, (size_t)n);
    r->p += n;
    return b;
}

/* Does the key suit the kind? Only this function knows the valid names and subs. */
static bool key_is_valid(const struct fact *f)
{
    switch (f->kind) {
    case FACT_LATEST:
    case FACT_FIRST:
    case FACT_MIN:
    case FACT_MAX:
    case FACT_SUM:
    case FACT_HAS:
    case FACT_EVENT:
    case FACT_FIELDS:
        return f->name && f->sub.len == 0;
    case FACT_CONSENT:
        return f->name && f->sub.len <= 1;
    case FACT_UNION:
    case FACT_STATEMENT:
    case FACT_GRANT:
        return f->name && f->sub.len > 0;
    case FACT_SOURCE:
        return f->name && f->sub.len == sizeof(struct facts_source);
    case FACT_TAG:
    case FACT_CHANNEL:
        return !f->name && f->sub.len > 0;
    case FACT_TOTAL:
        return f->name && (f->sub.len == 0 || f->sub.len == 4);
    case FACT_LOT:
        return f->name && f->sub.len == 4;
    case FACT_ELEMENT:
        return f->name != 0;
    case FACT_PENDING:
        return f->name && f->sub.len == 8;
    case FACT_WRITTEN:
        return f->name && (f->sub.len == 0 || f->sub.len == 8);
    case FACT_SAID:
    case FACT_PAST:
        return f->name && f->sub.len == sizeof(struct facts_mark);
    case FACT_LISTED:
        return !f->name && f->sub.len > LISTED_TAIL && f->sub.data[f->sub.len - LISTED_TAIL] == 0;
    case FACT_KIND_END:
        break;
    }
    return false;
}

/* Is there a choice of type? The others have a number (and UNION none) regardless of the caller's
 * value. */
static bool kind_has_value(enum fact_kind k)
{
    return k <= FACT_MAX || k == FACT_SOURCE || k == FACT_FIELDS || k == FACT_WRITTEN ||
           k == FACT_SAID || k == FACT_PAST;
}

/* Does the value suit the kind? A removal only has a meaning where a later value can undo it. */
static bool value_is_valid(const struct fact *f)
{
    if (f->kind == FACT_TAG || f->kind == FACT_ELEMENT || f->kind == FACT_LISTED ||
        f->kind == FACT_CONSENT)
        return f->number == 0 || f->number == 1;
    if (f->kind == FACT_LATEST || f->kind == FACT_SOURCE || f->kind == FACT_WRITTEN ||
        f->kind == FACT_SAID || f->kind == FACT_PAST)
        return f->type <= FACT_TEXT;
    if (f->kind == FACT_FIRST || f->kind == FACT_MIN || f->kind == FACT_MAX)
        return f->type == FACT_NUMBER || f->type == FACT_TEXT;
    return f->kind != FACT_FIELDS || f->type == FACT_TEXT;
}

static void take_value(struct reader *r, struct fact *out)
{
    out->type = (enum fact_value)take_u8(r);
    if (out->type == FACT_NUMBER)
        out->number = take_zigzag(r);
    else if (out->type == FACT_TEXT)
        out->text = take_bytes(r);
}

static void take_sum(struct reader *r, struct fact *out)
{
    struct reader from = *r;
    out->type = FACT_NUMBER;
    out->number = take_zigzag(r);
    out->sum = out->number;
    if (r->ok || !from.ok)
        return;
    *r = from;
    out->sum = reader_wide(r);
    out->number = wide_bounded(out->sum);
}

static void take_by_kind(struct reader *r, struct fact *out)
{
    switch (out->kind) {
    case FACT_LATEST:
    case FACT_FIRST:
    case FACT_SOURCE:
    case FACT_FIELDS:
    case FACT_WRITTEN:
    case FACT_SAID:
    case FACT_PAST:
        out->ts = take_zigzag(r);
        take_value(r, out);
        return;
    case FACT_MIN:
    case FACT_MAX:
        take_value(r, out);
        return;
    case FACT_SUM:
    case FACT_HAS:
    case FACT_TOTAL:
    case FACT_LOT:
    case FACT_PENDING:
    case FACT_GRANT:
        take_sum(r, out);
        return;
    case FACT_UNION:
        out->ts = take_zigzag(r);
        return;
    case FACT_TAG:
    case FACT_ELEMENT:
    case FACT_LISTED:
    case FACT_CONSENT:
        out->ts = take_zigzag(r);
        out->type = FACT_NUMBER;
        out->number = take_u8(r);
        return;
    case FACT_CHANNEL:
    case FACT_EVENT:
    case FACT_STATEMENT:
        out->ts = take_zigzag(r);
        out->type = FACT_NUMBER;
        out->number = span_end(out->ts, take_zigzag(r));
        out->first_day = take_zigzag(r);
        out->last_day = span_end(out->first_day, take_zigzag(r));
        return;
    case FACT_KIND_END:
        break;
    }
    r->ok = false;
}

bool facts_next(struct facts_iter *it, struct fact *out)
{
    struct reader *r = &it->r;
    if (r->p == r->end || !r->ok)
        return false;
    uint8_t kind = *r->p++;
    *out = (struct fact){.kind = (enum fact_kind)kind};
    if (kind == 0 || kind >= FACT_KIND_END) {
        r->ok = false;
        return false;
    }
    out->name = take_u32(r);
    out->sub = take_bytes(r);
    take_by_kind(r, out);
    if (!key_is_valid(out) || !value_is_valid(out))
        r->ok = false;
    return r->ok;
}

/* By key: kind, name, sub. */
static int fact_key_compare(const struct fact *a, const struct fact *b)
{
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    if (a->name != b->name)
        return a->name < b->name ? -1 : 1;
    return item_compare_subs(a->sub, b->sub);
}

bool facts_check(struct bytes facts)
{
    struct facts_iter it = facts_iter_of(facts);
    struct fact previous = {0}, f;
    while (facts_next(&it, &f)) {
        if (fact_key_compare(&previous, &f) >= 0)
            return false;
        previous = f;
    }
    return it.r.ok;
}

bool facts_has_kind(struct bytes facts, enum fact_kind kind)
{
    const uint8_t *end = facts.len ? facts.data + facts.len : facts.data;
    for (const uint8_t *p = facts.data; p < end && *p <= kind;) {
        if (*p == kind)
            return true;
        p = item_at(p, end).next;
    }
    return false;
}

bool facts_may_have(struct bytes facts, enum fact_kind kind, name_id name)
{
    for (struct bytes rest = facts; rest.len > sizeof name;) {
        const uint8_t *at = memchr(rest.data, (int)kind, rest.len - sizeof name);
        if (!at)
            break;
        if (bytes_load_u32(at + 1) == name)
            return true;
        rest = bytes_of(at + 1, rest.len - (size_t)(at + 1 - rest.data));
    }
    return false;
}

struct fact *facts_decode(struct bytes facts, struct arena *arena, size_t *n)
{
    enum { USUAL = 64 };
    size_t room = USUAL;
    struct fact *list = arena_alloc(arena, room * sizeof *list);
    struct facts_iter it = facts_iter_of(facts);
    for (*n = 0; list && facts_next(&it, &list[*n]);) {
        if (++*n < room)
            continue;
        room *= 2;
        struct fact *more = arena_alloc(arena, room * sizeof *list);
        list = more ? memcpy(more, list, *n * sizeof *list) : NULL;
    }
    return list;
}

bool facts_seek(struct bytes *facts, enum fact_kind kind, name_id name, struct bytes sub,
                struct fact *out)
{
    if (facts->len == 0)
        return false;
    const uint8_t *p = facts->data, *end = p + facts->len;
    int c = -1;
    while (p < end && *p < kind)
        p = item_at(p, end).next;
    while (c < 0 && p < end && *p == kind) {
        struct item i = item_at(p, end);
        c = item_name(&i) != name ? (item_name(&i) < name ? -1 : 1)
                                  : item_compare_subs(item_sub(&i), sub);
        if (c == 0)
            *out = item_decode(&i, end);
        if (c < 0)
            p = i.next;
    }
    *facts = bytes_of(p, (size_t)(end - p));
    return c == 0;
}

bool facts_find(struct bytes facts, enum fact_kind kind, name_id name, struct bytes sub,
                struct fact *out)
{
    return facts_seek(&facts, kind, name, sub, out);
}

/* --- making --- */

void facts_builder_init(struct facts_builder *b, struct arena *arena)
{
    *b = (struct facts_builder){.arena = arena};
}

static bool builder_grow(struct facts_builder *b)
{
    size_t cap = b->cap ? b->cap * 2 : 16;
    struct fact *items = arena_alloc(b->arena, cap * sizeof *items);
    if (!items)
        return false;
    if (b->n)
        memcpy(items, b->items, b->n * sizeof *items);
    b->items = items;
    b->cap = cap;
    return true;
}

void facts_builder_add(struct facts_builder *b, const struct fact *f)
{
    if (!key_is_valid(f) || !value_is_valid(f) || (b->n == b->cap && !builder_grow(b))) {
        b->failed = true;
        return;
    }
    struct fact *kept = &b->items[b->n++];
    *kept = *f;
    if (!kind_has_value(f->kind))
        kept->type = f->kind == FACT_UNION ? FACT_NULL : FACT_NUMBER;
}

static int fact_order(const void *a, const void *b)
{
    return fact_key_compare(a, b);
}

/* Most events have a handful of facts, often in order already. */
static void sort_facts(struct fact *items, size_t n)
{
    enum { FEW = 24 };
    if (n > FEW) {
        qsort(items, n, sizeof *items, fact_order);
        return;
    }
    for (size_t i = 1; i < n; i++) {
        struct fact f = items[i];
        size_t at = i;
        for (; at > 0 && fact_key_compare(&items[at - 1], &f) > 0; at--)
            items[at] = items[at - 1];
        items[at] = f;
    }
}

bool facts_builder_finish(struct facts_builder *b, struct buf *out)
{
    if (b->failed)
        return false;
    sort_facts(b->items, b->n);
    for (size_t i = 0; i < b->n;) {
        struct fact f = b->items[i++];
        for (; i < b->n && fact_key_compare(&f, &b->items[i]) == 0; i++)
            fact_join(&f, &b->items[i]);
        fact_put(out, &f);
    }
    return true;
}

/* --- the effective value of a trait --- */

enum fact_kind facts_kind_of_merge(enum trait_merge m)
{
    switch (m) {
    case MERGE_LATEST:
        return FACT_LATEST;
    case MERGE_FIRST:
        return FACT_FIRST;
    case MERGE_MIN:
        return FACT_MIN;
    case MERGE_MAX:
        return FACT_MAX;
    case MERGE_SUM:
        return FACT_SUM;
    case MERGE_UNION:
        return FACT_UNION;
    case MERGE_SOURCE_PRIORITY:
        return FACT_SOURCE;
    }
    assert(false && "unknown merge policy");
    return FACT_KIND_END;
}

struct facts_source facts_source_of(struct bytes source)
{
    struct facts_source s;
    name_id id = name_id_of(NAME_SOURCE, source);
    for (size_t i = 0; i < sizeof s.id; i++)
        s.id[i] = (uint8_t)(id >> 8 * i);
    return s;
}

size_t facts_source_rank(const struct schema_trait *t, struct bytes sub)
{
    size_t rank = 0;
    for (; rank < t->n_sources; rank++) {
        struct facts_source s = facts_source_of(t->sources[rank]);
        if (bytes_equal(bytes_of(s.id, sizeof s.id), sub))
            break;
    }
    return rank;
}

/* Does x count before y, by the trait's current policy? */
static bool precedes(const struct schema_trait *t, const struct fact *x, const struct fact *y)
{
    size_t rank_x = facts_source_rank(t, x->sub), rank_y = facts_source_rank(t, y->sub);
    if (rank_x != rank_y)
        return rank_x < rank_y;
    struct fact rival = *x;
    rival.kind = facts_kind_of_merge(t->merge);
    rival.name = 0; /* tells the two apart */
    fact_join(&rival, y);
    return rival.name == 0;
}

/* The next item that holds a single value of the trait, under whichever policy it was written. */
static bool next_value(struct bytes *view, name_id trait, struct item *out)
{
    while (view->len > 0 && view->data[0] <= FACT_SOURCE) {
        const uint8_t *end = view->data + view->len;
        *out = item_at(view->data, end);
        *view = bytes_of(out->next, (size_t)(end - out->next));
        if (item_name(out) == trait && item_kind(out) != FACT_UNION)
            return true;
    }
    return false;
}

bool facts_trait_is_mixed(struct bytes view, const struct schema_trait *t)
{
    enum fact_kind kind = facts_kind_of_merge(t->merge);
    struct item i;
    while (next_value(&view, t->id, &i)) {
        if (item_kind(&i) != kind)
            return true;
    }
    return false;
}

/* When the trait was last removed under each of the two policies that can; INT64_MIN: never. */
struct removals {
    msec_t latest, source;
};

static struct removals removals_of(struct bytes view, name_id trait)
{
    struct removals r = {INT64_MIN, INT64_MIN};
    struct item i;
    while (next_value(&view, trait, &i)) {
        struct fact f = item_decode(&i, i.next);
        msec_t *last = f.kind == FACT_LATEST ? &r.latest : &r.source;
        if (f.type == FACT_NULL && f.ts > *last)
            *last = f.ts;
    }
    return r;
}

/* A value counts until it is removed under another policy. Under first, min and max the policy's
 * own fact always counts: new values join into it, and would be hidden with it. */
static bool counts(const struct fact *f, enum fact_kind policy, struct removals r)
{
    if (f->type == FACT_NULL || (f->kind == FACT_SUM) != (policy == FACT_SUM))
        return false;
    if (f->kind == FACT_LATEST)
        return r.source <= f->ts;
    if (f->kind == FACT_SOURCE)
        return r.latest <= f->ts;
    return f->kind == policy || (r.latest <= f->ts && r.source <= f->ts);
}

struct fact facts_trait(struct bytes view, const struct schema_trait *t)
{
    enum fact_kind kind = facts_kind_of_merge(t->merge);
    struct fact best = {.kind = kind, .name = t->id, .type = FACT_NULL};
    struct removals removed = removals_of(view, t->id);
    struct item i;
    for (struct bytes rest = view; kind != FACT_UNION && next_value(&rest, t->id, &i);) {
        struct fact f = item_decode(&i, i.next);
        if (counts(&f, kind, removed) && (best.type == FACT_NULL || precedes(t, &f, &best)))
            best = f;
    }
    return best;
}

/* --- behaviour --- */

/* u8 fields, each u32 id, u8 type, z number or varint len + text. */
static void put_fields(const struct behaviour *b, struct buf *out)
{
    assert(b->n_fields <= EVENT_FIELDS_MAX);
    buf_put_u8(out, (uint8_t)b->n_fields);
    for (size_t i = 0; i < b->n_fields; i++) {
        const struct behaviour_field *f = &b->fields[i];
        buf_put_u32(out, f->id);
        buf_put_u8(out, (uint8_t)f->type);
        if (f->type == FIELD_NUMBER)
            buf_put_zigzag(out, f->number);
        else
            buf_put_bytes(out, f->text);
    }
}

/* u32 event, z ts, z day, z count, the fields, and u8 order unless it is 0. */
void behaviour_encode(const struct behaviour *b, struct buf *out)
{
    buf_put_u32(out, b->event);
    buf_put_zigzag(out, b->ts);
    buf_put_zigzag(out, b->day);
    buf_put_zigzag(out, b->count);
    put_fields(b, out);
    if (b->order)
        buf_put_u8(out, b->order);
}

static int32_t take_i32(struct reader *r)
{
    int64_t v = take_zigzag(r);
    if (v < INT32_MIN || v > INT32_MAX) {
        r->ok = false;
        return 0;
    }
    return (int32_t)v;
}

static bool take_field(struct reader *r, struct behaviour_field *f)
{
    *f = (struct behaviour_field){.id = take_u32(r)};
    uint8_t type = take_u8(r);
    if (type == FIELD_NUMBER)
        f->number = take_zigzag(r);
    else if (type == FIELD_ENUM)
        f->text = take_bytes(r);
    else
        r->ok = false;
    f->type = (enum field_type)type;
    return r->ok && f->id;
}

static bool take_fields(struct reader *r, struct behaviour_field *out, size_t *n_out)
{
    size_t n = take_u8(r);
    if (!r->ok || n > EVENT_FIELDS_MAX)
        return false;
    for (size_t i = 0; i < n; i++) {
        if (!take_field(r, &out[i]) || (i > 0 && out[i].id <= out[i - 1].id))
            return false;
    }
    *n_out = n;
    return true;
}

bool behaviour_decode(struct bytes in, struct behaviour *out)
{
    struct reader r = reader_of(in);
    *out = (struct behaviour){.event = take_u32(&r)};
    out->ts = take_zigzag(&r);
    out->day = take_i32(&r);
    out->count = take_i32(&r);
    if (!out->event || !take_fields(&r, out->fields, &out->n_fields))
        return false;
    if (r.p == r.end)
        return true;
    out->order = take_u8(&r);
    return out->order > 0 && out->order < MOMENTS_A_MS && r.p == r.end;
}

bool behaviour_fields_fact(const struct behaviour *b, struct buf *text, struct fact *out)
{
    if (b->n_fields == 0 && b->order == 0)
        return false;
    buf_reset(text);
    buf_put_u8(text, b->order);
    put_fields(b, text);
    *out = (struct fact){.kind = FACT_FIELDS,
                         .name = b->event,
                         .ts = b->ts,
                         .type = FACT_TEXT,
                         .text = buf_bytes(text)};
    return true;
}

size_t facts_last_fields(const struct fact *span, const struct fact *fields,
                         struct behaviour_field out[EVENT_FIELDS_MAX])
{
    if (!fields || fields->ts != span->number)
        return 0;
    struct reader r = reader_of(fields->text);
    size_t n = 0;
    (void)take_u8(&r); /* the order */
    return take_fields(&r, out, &n) && r.p == r.end ? n : 0;
}
