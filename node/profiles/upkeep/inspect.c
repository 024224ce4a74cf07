#include "cross.h"
#include "erase.h"

#include <proto/graph.h>

/* A page ends after the row with which it has this many bytes. */
enum { PAGE_BYTES = 8 << 20, ITEM_BYTES = 48, PAGE_ROWS_MAX = 1 << 18 };
/* Sweeps drop the tombstones of one chain in any order. */
enum { DUE_MARGIN_MS = 60 * 60 * 1000 };

_Static_assert((int)ONEID__V1__CROSS_STATE__CROSS_LIVE == PROFILE_LIVE &&
                   (int)ONEID__V1__CROSS_STATE__CROSS_ERASED == PROFILE_ERASED,
               "the states have the same numbers");

struct inspecting {
    struct machine *m;
    const Oneid__V1__CrossQuestion *q;
    struct arena arena; /* of the answer; the scratch arena is reset for each row */
    Oneid__V1__CrossAnswer answer;
    size_t cap_items, bytes;
};

static void *keep(struct inspecting *s, const void *data, size_t size)
{
    return memcpy(arena_must(&s->arena, size), data, size);
}
#define KEEP(s, type, ...) keep(s, &(type){__VA_ARGS__}, sizeof(type))

static Oneid__V1__CrossItem *add_item(struct inspecting *s, one_id profile, one_id other)
{
    Oneid__V1__CrossAnswer *a = &s->answer;
    if (a->n_items == s->cap_items) {
        s->cap_items = s->cap_items ? 2 * s->cap_items : 64;
        Oneid__V1__CrossItem **more =
            arena_must(&s->arena, s->cap_items * sizeof(Oneid__V1__CrossItem *));
        for (size_t i = 0; i < a->n_items; i++)
            more[i] = a->items[i];
        a->items = more;
    }
    s->bytes += ITEM_BYTES;
    return a->items[a->n_items++] = KEEP(s, Oneid__V1__CrossItem, GENERATED(cross_item),
                                         .profile = profile, .other = other);
}

static void name_identity(struct inspecting *s, Oneid__V1__CrossItem *item, struct identity id,
                          uint32_t version)
{
    item->ns = id.ns;
    item->value = binary_of_bytes(arena_must_copy(&s->arena, id.value));
    item->version = version;
    s->bytes += id.value.len;
}

static bool has_content(const struct record *r)
{
    return r->state == PROFILE_LIVE || r->state == PROFILE_MERGING;
}

static one_id last_free(const struct never_link *tags, size_t n)
{
    one_id last = 0;
    for (size_t i = 0; i < n; i++)
        last = tags[i].is_free && tags[i].number > last ? tags[i].number : last;
    return last;
}

/* NULL: the record has none, such as a discarded one. */
static const Oneid__V1__Receipt *receipt_of(struct machine *m, one_id id)
{
    struct reply r = {0};
    struct error err;
    erase_pack_receipt(m, id, &m->scratch, &r);
    return r.content.len > 0 ? receipt_decode(r.content, &m->scratch, &err) : NULL;
}

static msec_t until_of(const Oneid__V1__Receipt *r)
{
    if (!r)
        return 0;
    return r->forever ? INT64_MAX : r->at;
}

/* --- single questions --- */

static void tell_identity(struct machine *m, struct record *r, Oneid__V1__CrossRecord *out)
{
    uint8_t room[IDENTITY_DIGEST_SIZE];
    struct identity asked = identity_of_digest(out->digest, room);
    struct record_moved moved;
    overflow_fetch(m, r, &asked, 1);
    ptrdiff_t at = record_find(r, asked);
    if (at < 0 && overflow_find_moved(m, r, asked, &moved)) {
        out->moved_to = moved.to;
        out->version = moved.version;
        out->is_freed = moved.is_freed;
    }
    if (at < 0)
        return;
    const struct record_id *id = &r->ids[at];
    out->has_identity = true;
    out->is_strongest = (size_t)at == profile_witness(m, r);
    out->version = id->version;
    out->last_free = last_free(id->tags, id->n_tags);
    if (has_content(r)) {
        out->ns = id->id.ns;
        out->value = binary_of_bytes(id->id.value);
    }
}

static void tell_record(struct inspecting *s, msec_t now_ms)
{
    struct machine *m = s->m;
    struct profile p;
    if (!profile_load(m, s->q->profile, &p))
        return;
    struct record *r = &p.rec;
    Oneid__V1__CrossRecord *out = s->answer.record =
        KEEP(s, Oneid__V1__CrossRecord, GENERATED(cross_record),
             .state = (Oneid__V1__CrossState)r->state, .epoch = r->epoch, .target = r->target,
             .target_gate = r->target_gate, .is_claim = r->born_merging, .digest = s->q->digest);
    out->has_absorbed = s->q->loser && overflow_has_absorbed(m, r, s->q->loser);
    if (r->state == PROFILE_REDIRECT)
        out->is_due =
            tombstone_due(m, p.id) - DUE_MARGIN_MS <= (now_ms > m->clock ? now_ms : m->clock);
    if (r->state == PROFILE_ERASED)
        out->until = until_of(receipt_of(m, p.id));
    if (out->digest == 0 && r->n_ids > 0)
        out->digest = identity_digest(r->ids[profile_witness(m, r)].id);
    tell_identity(m, r, out);
}

static void tell_index(struct inspecting *s)
{
    struct identity id = {s->q->ns, bytes_of_binary(s->q->value)};
    struct barrier_key key = {s->q->digest, s->q->check};
    struct entry e = {0};
    struct barrier b;
    if (id.ns) {
        key = barrier_key_of(id);
        (void)entry_get(s->m, id, &e);
    }
    (void)barrier_find(s->m, key, &b);
    s->answer.index = KEEP(s, Oneid__V1__CrossIndex, GENERATED(cross_index), .profile = e.profile,
                           .version = e.version, .next_version = b.next_version, .until = b.until,
                           .erased = b.owner == b.erased ? b.erased : 0,
                           .last_free = last_free(b.tags, b.n_tags));
}

static void tell_totals(struct inspecting *s)
{
    struct machine *m = s->m;
    const struct crossings *c = &m->counters.crossings;
    uint64_t last = mend_last_one_id(m);
    uint64_t of_clock =
        m->clock > ONE_ID_EPOCH_MS ? (uint64_t)(m->clock - ONE_ID_EPOCH_MS) << 24 : 0;
    s->answer.totals =
        KEEP(s, Oneid__V1__CrossTotals, GENERATED(cross_totals), .begun = c->begun, .open = c->open,
             .sum = c->sum, .last_one_id = of_clock > last ? of_clock - 1 : last,
             .erasures = m->erasures, .has_more = m->flight.n > s->q->limit);
    for (size_t i = 0; i < m->flight.cap && !s->answer.totals->has_more; i++) {
        struct profile p;
        if (profile_load(m, m->flight.slots[i].profile, &p) && p.rec.state == PROFILE_MERGING &&
            !p.rec.born_merging)
            (void)add_item(s, p.id, p.rec.target);
    }
}

/* --- listings --- */

static void list_erased(struct inspecting *s, const struct profile *p)
{
    Oneid__V1__CrossAnswer *a = &s->answer;
    const Oneid__V1__Receipt *receipt = receipt_of(s->m, p->id);
    if (!receipt)
        return;
    for (size_t i = 0; i < p->rec.n_ids; i++) {
        Oneid__V1__CrossItem *item = add_item(s, p->id, 0);
        item->digest = identity_digest(p->rec.ids[i].id);
        item->version = p->rec.ids[i].version;
        item->until = until_of(receipt);
        item->identities = receipt->repeated_for ? receipt->repeated_for - 1 : receipt->identities;
    }
    if (!a->marks)
        a->marks = arena_must(&s->arena, CLUSTER_SHARDS_MAX * sizeof *a->marks);
    while (a->n_marks < receipt->n_marks && a->n_marks < CLUSTER_SHARDS_MAX)
        a->marks[a->n_marks++] = 0;
    for (size_t i = 0; i < receipt->n_marks && i < a->n_marks; i++)
        a->marks[i] = receipt->marks[i] > a->marks[i] ? receipt->marks[i] : a->marks[i];
}

static void list_record(struct inspecting *s, struct bytes key)
{
    Oneid__V1__CrossSubject subject = s->q->subject;
    struct profile p;
    if (kind_of_key(key) != KIND_PROFILE || !profile_load(s->m, row_key_number(key), &p))
        return;
    const struct record *r = &p.rec;
    overflow_fetch_ids(s->m, &p.rec);
    if (subject == ONEID__V1__CROSS_SUBJECT__CROSS_ABSORBED) {
        for (size_t i = 0; i < r->n_absorbed; i++)
            (void)add_item(s, p.id, r->absorbed[i]);
    } else if (subject == ONEID__V1__CROSS_SUBJECT__CROSS_HOLDERS) {
        for (size_t i = 0; i < r->n_ids && has_content(r); i++) {
            if (r->ids[i].id.ns != NAMESPACE_FORMER)
                name_identity(s, add_item(s, p.id, r->target), r->ids[i].id, r->ids[i].version);
        }
    } else if (r->state == PROFILE_REDIRECT) {
        (void)add_item(s, p.id, r->target);
    } else if (r->state == PROFILE_ERASED) {
        list_erased(s, &p);
    }
}

static void list_barrier(struct inspecting *s, struct bytes row_key)
{
    struct reader k = reader_of(row_key);
    struct barrier_key key;
    struct barrier b;
    reader_u8(&k);
    key.digest = reader_be64(&k);
    key.check = reader_u64(&k);
    if (key.digest == 0 || !barrier_get_by_key(s->m, key, &b))
        return;
    Oneid__V1__CrossItem *item = add_item(s, b.erased, b.owner);
    item->digest = key.digest;
    item->check = key.check;
    item->version = b.next_version;
    item->until = b.until;
}

struct identity inspect_identity_of(struct bytes key)
{
    struct reader k = reader_of(key);
    reader_u8(&k);
    name_id ns = reader_u32(&k);
    return (struct identity){ns, reader_take(&k, reader_left(&k))};
}

static void list_entry(struct inspecting *s, struct bytes key)
{
    struct identity id = inspect_identity_of(key);
    struct entry e;
    if (entry_get(s->m, id, &e))
        name_identity(s, add_item(s, e.profile, 0), id, e.version);
}

static void list(struct inspecting *s, enum kind kind,
                 void (*visit)(struct inspecting *s, struct bytes key))
{
    struct store *store = s->m->o.store;
    size_t limit = s->q->limit > 0 && s->q->limit < PAGE_ROWS_MAX ? s->q->limit : PAGE_ROWS_MAX;
    struct store_page page =
        store_keys(store, kind_key(kind), bytes_of_binary(s->q->after), limit, &s->arena);
    size_t n = 0;
    for (; n < page.n && s->bytes < PAGE_BYTES; n++) {
        arena_reset(&s->m->scratch);
        store_return_values(store);
        visit(s, page.keys[n]);
    }
    if (n < page.n || page.n == limit)
        s->answer.next = binary_of_bytes(page.keys[n - 1]);
}

/* False: the subject is unknown. */
static bool inspect(struct inspecting *s, msec_t now_ms)
{
    switch ((int)s->q->subject) {
    case ONEID__V1__CROSS_SUBJECT__CROSS_RECORD:
        tell_record(s, now_ms);
        return true;
    case ONEID__V1__CROSS_SUBJECT__CROSS_INDEX:
        tell_index(s);
        return true;
    case ONEID__V1__CROSS_SUBJECT__CROSS_TOTALS:
        tell_totals(s);
        return true;
    case ONEID__V1__CROSS_SUBJECT__CROSS_ABSORBED:
    case ONEID__V1__CROSS_SUBJECT__CROSS_ENDS:
    case ONEID__V1__CROSS_SUBJECT__CROSS_HOLDERS:
        list(s, KIND_PROFILE, list_record);
        return true;
    case ONEID__V1__CROSS_SUBJECT__CROSS_BARRIERS:
        list(s, KIND_BARRIER, list_barrier);
        return true;
    case ONEID__V1__CROSS_SUBJECT__CROSS_ENTRIES:
        list(s, KIND_INDEX_ENTRY, list_entry);
        return true;
    default:
        return false;
    }
}

void inspect_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                  struct reply *out)
{
    struct inspecting s = {.m = m, .answer = {GENERATED(cross_answer)}};
    struct buf packed = {0};
    struct error err;
    s.q = generated_unpack(&oneid__v1__cross_question__descriptor, c->content, &s.arena, &err);
    if (s.q && s.q->value.len <= IDENTITY_VALUE_MAX && s.q->after.len <= STORE_KEY_MAX &&
        inspect(&s, now_ms)) {
        generated_pack(&s.answer.base, &packed);
        reply_copy(out, &out->content, &packed, arena);
    } else {
        reply_fail(out, ERR_MALFORMED, "the question of the cross-check is malformed");
    }
    buf_free(&packed);
    arena_close(&s.arena);
}
