#include <profiles/lineage.h>

#include "erase.h"
#include "records.h"

#include <base/order.h>
#include <stdlib.h>

_Static_assert((int)LINEAGE_MESSAGE_SIZE == (int)MEMORY_ENTRY_SIZE, "the same entries");

static void clear_scratch(struct machine *m)
{
    store_return_values(m->o.store);
    arena_reset(&m->scratch);
}

static struct lineage_key key_of(struct identity id)
{
    struct barrier_key key = barrier_key_of(id);
    return (struct lineage_key){key.digest, key.check, {slot_of_identity(id), 1}};
}

/* --- records --- */

/* The index of the first of the identity's moves; n_moved: it has none. */
static size_t first_move(const struct lineage_record *r, uint64_t digest)
{
    const struct lineage_move *any =
        r->n_moved ? bsearch(&digest, r->moved, r->n_moved, sizeof *r->moved, order_u64) : NULL;
    while (any && any > r->moved && any[-1].digest == digest)
        any--;
    return any ? (size_t)(any - r->moved) : r->n_moved;
}

const struct lineage_move *lineage_find_move(const struct lineage_record *r, uint64_t digest,
                                             uint32_t version)
{
    const struct lineage_move *first = NULL;
    for (size_t i = first_move(r, digest); i < r->n_moved && r->moved[i].digest == digest; i++) {
        const struct lineage_move *v = &r->moved[i];
        if (!v->is_inferred && v->version >= version && (!first || v->version < first->version))
            first = v;
    }
    return first;
}

const struct lineage_id *lineage_find_id(const struct lineage_record *r, uint64_t digest)
{
    return r->n_ids ? bsearch(&digest, r->ids, r->n_ids, sizeof *r->ids, order_u64) : NULL;
}

bool lineage_has_absorbed(const struct lineage_record *r, one_id loser)
{
    return r->n_absorbed && bsearch(&loser, r->absorbed, r->n_absorbed, sizeof loser, order_u64);
}

static void copy_pointers(const struct record *r, struct arena *arena, struct lineage_record *out)
{
    out->moved = arena_must(arena, r->n_moved * sizeof *out->moved);
    for (const struct record_moved *v = r->moved; out->n_moved < r->n_moved; v++)
        out->moved[out->n_moved++] =
            (struct lineage_move){v->digest, v->version, v->to, v->is_freed, 0, false};
    out->absorbed = arena_must(arena, r->n_absorbed * sizeof *out->absorbed);
    for (; out->n_absorbed < r->n_absorbed; out->n_absorbed++)
        out->absorbed[out->n_absorbed] = r->absorbed[out->n_absorbed];
    /* Each of the sorted structs begins with its number. */
    qsort(out->moved, out->n_moved, sizeof *out->moved, order_u64);
    qsort(out->absorbed, out->n_absorbed, sizeof *out->absorbed, order_u64);
}

/* False: the record has no entry for that free. */
static bool note_former(struct lineage_record *r, const struct lineage_move *freed)
{
    for (size_t i = first_move(r, freed->digest);
         i < r->n_moved && r->moved[i].digest == freed->digest; i++) {
        if (r->moved[i].to == freed->to) {
            r->moved[i].former = freed->former;
            return true;
        }
    }
    return false;
}

static void note_formers(const struct record *r, struct arena *arena, struct lineage_record *out)
{
    struct lineage_move *all = arena_must(arena, (r->n_ids + out->n_moved) * sizeof *all);
    size_t n = 0;
    for (size_t i = 0; i < r->n_ids; i++) {
        struct identity id = r->ids[i].id;
        struct barrier_key key;
        one_id number;
        if (id.ns != NAMESPACE_FORMER || !former_parse(id, &number, &key))
            continue;
        all[n] = (struct lineage_move){.digest = key.digest,
                                       .to = number,
                                       .is_freed = true,
                                       .former = identity_digest(id),
                                       .is_inferred = true};
        if (!note_former(out, &all[n]))
            n++;
    }
    for (size_t i = 0; i < out->n_moved; i++)
        all[n++] = out->moved[i];
    qsort(all, n, sizeof *all, order_u64);
    out->moved = all;
    out->n_moved = n;
}

static void copy_ids(const struct record *r, struct arena *arena, struct lineage_record *out)
{
    out->ids = arena_must(arena, r->n_ids * sizeof *out->ids);
    for (size_t i = 0; i < r->n_ids; i++) {
        struct identity id = r->ids[i].id;
        bool has_key = id.ns != NAMESPACE_FORMER && id.ns != NAMESPACE_DIGEST;
        out->ids[out->n_ids++] = (struct lineage_id){
            has_key ? key_of(id) : (struct lineage_key){.digest = identity_digest(id)}, has_key,
            r->ids[i].version};
    }
    qsort(out->ids, out->n_ids, sizeof *out->ids, order_u64);
}

void lineage_load(struct machine *m, one_id id, struct arena *arena, struct lineage_record *out)
{
    struct profile p;
    struct bytes messages;
    clear_scratch(m);
    *out = (struct lineage_record){.id = id};
    if (!profile_load(m, id, &p))
        return;
    overflow_fetch_ids(m, &p.rec);
    out->target = p.rec.target;
    out->state = p.rec.state;
    out->is_undone = p.rec.is_undone;
    out->epoch = p.rec.epoch;
    copy_pointers(&p.rec, arena, out);
    if (p.rec.state == PROFILE_ERASING) /* only its notice still has the values */
        (void)erase_read_notice(m, id, &p.rec, &messages);
    copy_ids(&p.rec, arena, out);
    note_formers(&p.rec, arena, out);
}

uint64_t lineage_former(struct machine *m, const struct lineage_record *r,
                        const struct lineage_move *move, struct lineage_key key)
{
    const struct schema *schema = machine_schema(m);
    clear_scratch(m);
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        uint64_t digest = identity_digest(former_of_key(
            m, schema->namespaces[i].id, (struct barrier_key){key.digest, key.check}, move->to));
        if (lineage_find_id(r, digest) || lineage_find_move(r, digest, 0))
            return digest;
    }
    return 0;
}

/* --- erases --- */

const Oneid__V1__Receipt *lineage_receipt(struct machine *m, one_id id, struct arena *arena)
{
    struct reply reply = {0};
    struct error err;
    erase_pack_receipt(m, id, arena, &reply);
    if (reply.content.len == 0)
        return NULL;
    const Oneid__V1__Receipt *receipt = receipt_decode(reply.content, arena, &err);
    if (!receipt)
        machine_damaged(m, "receipt");
    return receipt;
}

struct bytes lineage_messages(struct machine *m, one_id number, struct arena *arena)
{
    struct profile p;
    struct bytes entries = {0};
    struct buf whole = {0};
    clear_scratch(m);
    uint8_t state = profile_load(m, number, &p) ? p.rec.state : PROFILE_ABSENT;
    if (state == PROFILE_ERASING) {
        (void)erase_read_notice(m, number, &p.rec, &entries);
        return arena_must_copy(arena, entries);
    }
    if (state == PROFILE_LIVE || state == PROFILE_MERGING)
        profile_load_view(m, &p);
    else if (!barrier_find_messages(m, number, &p.memory))
        return entries;
    memory_export_erased(m, &p.memory, records_hashes(m, p.rec.book), &whole);
    struct reader r = reader_of(buf_bytes(&whole));
    if (memory_take_entries(&r, &entries))
        entries = arena_must_copy(arena, entries);
    buf_free(&whole);
    return entries;
}

/* --- scans --- */

struct scan {
    struct machine *m;
    union {
        lineage_receipt_cb receipt;
        lineage_pointer_cb pointer;
        lineage_barrier_cb barrier;
        lineage_entry_cb entry;
    } cb;
    void *ctx;
};

/* Of a key_of_number; the reader goes on behind it. */
static uint64_t take_number(struct reader *key)
{
    (void)reader_u8(key);
    return reader_be64(key);
}

static bool on_receipt(void *ctx, struct bytes key, struct bytes value)
{
    const struct scan *s = ctx;
    struct reader k = reader_of(key);
    (void)value;
    one_id id = take_number(&k);
    if (kind_of_key(key) == KIND_RECEIPT && !profile_is_foreign(s->m, id))
        s->cb.receipt(s->ctx, id);
    return true;
}

void lineage_each_receipt(struct machine *m, lineage_receipt_cb cb, void *ctx)
{
    if (m->erasures > 0)
        store_scan(m->o.store, kind_key(KIND_PROFILE), on_receipt,
                   &(struct scan){m, {.receipt = cb}, ctx});
}

static bool on_record(void *ctx, struct bytes key, struct bytes value)
{
    const struct scan *s = ctx;
    struct reader k = reader_of(key);
    struct record r;
    if (kind_of_key(key) != KIND_PROFILE)
        return true;
    one_id id = take_number(&k);
    if (profile_is_foreign(s->m, id))
        return true;
    arena_reset(&s->m->scratch);
    if (!machine_knows_row(s->m, value, RECORD_VERSION, "profile") ||
        !record_decode(value, &s->m->scratch, &r)) {
        machine_damaged(s->m, "profile");
        return false;
    }
    if (r.state == PROFILE_REDIRECT)
        s->cb.pointer(s->ctx, id, r.target, false);
    if (r.more_moved > 0)
        overflow_fetch_ids(s->m, &r);
    for (size_t i = 0; i < r.n_moved; i++) {
        if (!r.moved[i].is_freed)
            s->cb.pointer(s->ctx, id, r.moved[i].to, true);
    }
    return true;
}

void lineage_each_pointer(struct machine *m, lineage_pointer_cb cb, void *ctx)
{
    store_scan(m->o.store, kind_key(KIND_PROFILE), on_record,
               &(struct scan){m, {.pointer = cb}, ctx});
}

static bool on_barrier(void *ctx, struct bytes key, struct bytes value)
{
    const struct scan *s = ctx;
    struct reader k = reader_of(key);
    struct barrier_key at = {.digest = take_number(&k)};
    struct barrier b;
    (void)value;
    at.check = reader_u64(&k);
    arena_reset(&s->m->scratch);
    if (barrier_get_by_key(s->m, at, &b))
        s->cb.barrier(s->ctx, &(struct lineage_barrier){{at.digest, at.check, s->m->split.range},
                                                        b.next_version,
                                                        b.erased,
                                                        b.messages,
                                                        b.until});
    return true;
}

void lineage_each_barrier(struct machine *m, lineage_barrier_cb cb, void *ctx)
{
    if (m->barriers > 0)
        store_scan(m->o.store, kind_key(KIND_BARRIER), on_barrier,
                   &(struct scan){m, {.barrier = cb}, ctx});
}

static bool on_entry(void *ctx, struct bytes key, struct bytes value)
{
    const struct scan *s = ctx;
    struct reader k = reader_of(key);
    struct entry e;
    (void)reader_u8(&k);
    struct identity id = {.ns = reader_u32(&k)};
    id.value = reader_take(&k, reader_left(&k));
    if (!k.ok || !entry_decode(value, &e))
        machine_damaged(s->m, "index entry");
    else if (!entry_is_foreign(s->m, id))
        s->cb.entry(s->ctx, key_of(id), e.profile, e.version);
    return true;
}

void lineage_each_entry(struct machine *m, lineage_entry_cb cb, void *ctx)
{
    store_scan(m->o.store, kind_key(KIND_INDEX_ENTRY), on_entry,
               &(struct scan){m, {.entry = cb}, ctx});
}
