/* Profiles in the store, and the moves between their states:
 *
 *   ABSENT ── OPEN ──> LIVE         MERGING ── ABORT ──> LIVE
 *   ABSENT ── CLAIM ─> MERGING      MERGING ── DONE ───> REDIRECT, or ABSENT after a claim
 *   LIVE ─── FREEZE ─> MERGING      REDIRECT ─ DROP ───> ABSENT
 *   LIVE ─── merged in one entry ─> REDIRECT
 *   ABSENT ── UNLINK ─> LIVE
 *   LIVE ─── ERASE ──> ERASING      ERASING ── DONE ───> ERASED, or ABSENT after a free
 *   ABSENT ── FREE ──> ERASING      LIVE ─── undone ───> ERASED
 */
#include "points.h"
#include "layers.h"
#include "peek.h"
#include "walk_ins.h"

#include <assert.h>

enum { STATES = PROFILE_ERASED + 1 };

static const bool may_move[STATES][STATES] = {
    [PROFILE_ABSENT] = {[PROFILE_LIVE] = true, [PROFILE_MERGING] = true, [PROFILE_ERASING] = true},
    [PROFILE_LIVE] = {[PROFILE_MERGING] = true,
                      [PROFILE_REDIRECT] = true,
                      [PROFILE_ERASING] = true,
                      [PROFILE_ERASED] = true},
    [PROFILE_MERGING] = {[PROFILE_LIVE] = true, [PROFILE_REDIRECT] = true, [PROFILE_ABSENT] = true},
    [PROFILE_REDIRECT] = {[PROFILE_ABSENT] = true},
    [PROFILE_ERASING] = {[PROFILE_ERASED] = true, [PROFILE_ABSENT] = true},
};

static bool has_content(uint8_t state)
{
    return state == PROFILE_LIVE || state == PROFILE_MERGING;
}

/* The invariants of a record in each state. */
static bool is_consistent(const struct profile *p)
{
    const struct record *r = &p->rec;
    switch (r->state) {
    case PROFILE_ABSENT:
        return true;
    case PROFILE_LIVE:
        return r->n_ids > 0 && r->target == 0;
    case PROFILE_MERGING:
        return r->n_ids > 0 && r->target != 0 && r->target < p->id && r->evid_b.ns != 0;
    case PROFILE_REDIRECT:
        return r->target != 0 && r->target < p->id && r->n_edges == 0;
    default:
        return r->n_edges == 0;
    }
}

static void leave(struct machine *m, struct profile *p)
{
    if (p->rec.state == PROFILE_LIVE) {
        m->counters.profiles -= !p->rec.is_walk_in;
    } else if (p->rec.state == PROFILE_MERGING || p->rec.state == PROFILE_ERASING) {
        flight_remove(&m->flight, p->id);
        store_del(m->o.store, key_of_number(m, KIND_FLIGHT, p->id));
    } else if (p->rec.state == PROFILE_REDIRECT) {
        tombstones_remove(m, p->id);
        m->counters.tombstones--;
    }
}

static void enter(struct machine *m, struct profile *p, uint8_t to)
{
    if (to == PROFILE_LIVE) {
        m->counters.profiles += !p->rec.is_walk_in;
    } else if (to == PROFILE_MERGING || to == PROFILE_ERASING) {
        flight_add(&m->flight, p->id, m->clock);
        buf_reset(&m->row);
        buf_put_zigzag(&m->row, m->clock);
        store_put(m->o.store, key_of_number(m, KIND_FLIGHT, p->id), buf_bytes(&m->row));
    } else if (to == PROFILE_REDIRECT) {
        tombstones_add(m, p->id, p->rec.born_merging);
        m->counters.tombstones++;
    }
}

uint64_t profile_rank(const struct machine *m, name_id id)
{
    const struct schema_namespace *ns = schema_namespace_by_id(m->o.schema, id);
    if (ns && ns->is_walk_in) /* behind shared keys */
        return UINT64_C(3) << 31 | ns->priority;
    return ns ? (uint64_t)!ns->bridges << 32 | ns->priority : UINT64_MAX;
}

size_t profile_witness(const struct machine *m, const struct record *r)
{
    size_t best = 0;
    uint64_t best_rank = UINT64_MAX;
    for (size_t i = 0; i < r->n_ids && i < RECORD_IDS && r->n_ids > 1; i++) {
        uint64_t rank = profile_rank(m, r->ids[i].id.ns);
        rank |= (uint64_t)(r->ids[i].marks.len > 0) << 33; /* behind all firm ones */
        if (rank < best_rank) {
            best = i;
            best_rank = rank;
        }
    }
    return best;
}

/* Removes all personal data from a fully fetched record. */
static void keep_digests(struct machine *m, struct record *r)
{
    size_t witness = profile_witness(m, r);
    struct record_id *ids = arena_must(&m->scratch, r->n_ids * sizeof *ids);
    uint8_t *room = arena_must(&m->scratch, r->n_ids * IDENTITY_DIGEST_SIZE);
    for (size_t i = 0; i < r->n_ids; i++, room += IDENTITY_DIGEST_SIZE) {
        const struct record_id *from = &r->ids[(witness + i) % r->n_ids];
        ids[i] = (struct record_id){.id = identity_of_digest(identity_digest(from->id), room),
                                    .version = from->version};
    }
    r->ids = ids;
    r->cap_ids = r->n_ids;
    overflow_dissolve(m, r);
}

one_id profile_next(struct machine *m, const struct record *r, struct identity id)
{
    struct record_moved moved;
    if (overflow_find_moved(m, r, id, &moved) && record_find(r, id) < 0)
        return moved.to;
    return r->state == PROFILE_REDIRECT ? r->target : 0;
}

/* Deletes fragments, message ids, behaviour, book and view, and clears the handles. */
static void drop_content(struct machine *m, struct profile *p)
{
    struct view_row v = {0};
    struct bytes row;
    /* No handle: it was merged inside this shard, and the winner owns the content. */
    bool has_any = p->rec.n_ids > 0 && p->rec.ids[0].handle != 0;
    if (has_any)
        overflow_fetch_all(m, &p->rec);
    bool has_view = record_has_view(&p->rec);
    if (has_view && !has_any)
        inbox_drain(m, p->id);
    inbox_drop(m, p->id);
    if (has_any && has_view && store_get(m->o.store, view_key(m, p->id), &row))
        (void)view_row_take(row, &v);
    for (size_t i = 0; i < p->rec.n_ids; i++) {
        struct record_id *id = &p->rec.ids[i];
        if (id->handle == 0)
            continue;
        struct memory of_fragment = fragment_drop(m, id->handle);
        if (!has_view)
            v.memory = of_fragment;
        id->handle = 0;
        m->counters.identities--;
    }
    memory_delete(m, &v.memory);
    if (has_view)
        store_del(m->o.store, view_key(m, p->id));
    if (p->rec.book)
        book_drop(m, p->rec.book);
    p->rec.book = 0;
    p->rec.n_edges = 0;
}

void profile_move(struct machine *m, struct profile *p, uint8_t to)
{
    assert(p->rec.state < STATES && to < STATES && may_move[p->rec.state][to]);
    if (has_content(p->rec.state) && !has_content(to))
        drop_content(m, p);
    if (!has_content(to))
        p->rec.imports = bytes_of(NULL, 0);
    if (to == PROFILE_REDIRECT || to == PROFILE_ERASING)
        keep_digests(m, &p->rec);
    if (to != PROFILE_MERGING)
        p->rec.evid_a = p->rec.evid_b = (struct identity){0};
    if (to == PROFILE_LIVE) {
        p->rec.target = 0;
        /* From now on its One-ID may be given out. */
        p->rec.born_merging = false;
    }
    if (to == PROFILE_ABSENT)
        peek_fence(m, p->id);
    leave(m, p);
    enter(m, p, to);
    p->rec.state = to;
    p->changed = true;
    m->dirty = true;
    assert(is_consistent(p));
}

void profile_delete(struct machine *m, struct profile *p)
{
    if (has_content(p->rec.state))
        drop_content(m, p);
    leave(m, p);
    p->rec.state = PROFILE_ABSENT;
    m->dirty = true;
    profile_save(m, p);
}

/* --- rows --- */

struct bytes view_key(struct machine *m, one_id p)
{
    return key_of_part(m, KIND_VIEW, p, 0, 0);
}

bool profile_is_foreign(const struct machine *m, one_id id)
{
    return m->split.has_foreign && !machine_owns(m, slot_of_one_id(id));
}

bool profile_load(struct machine *m, one_id id, struct profile *out)
{
    if (!profile_is_foreign(m, id))
        return profile_load_any(m, id, out);
    *out = (struct profile){.id = id};
    return false;
}

bool profile_load_any(struct machine *m, one_id id, struct profile *out)
{
    struct bytes value;
    *out = (struct profile){.id = id};
    if (id == 0 || !store_get(m->o.store, key_of_number(m, KIND_PROFILE, id), &value))
        return false;
    if (machine_knows_row(m, value, RECORD_VERSION, "profile") &&
        record_decode(arena_must_copy(&m->scratch, value), &m->scratch, &out->rec) &&
        out->rec.target < id)
        return true;
    machine_damaged(m, "profile");
    return false;
}

/* Message ids, and to its end the facts. With an inbox: u8 form, message ids, bytes facts,
 * and to its end the inbox. So a checkpoint's patch for an event is short. */
bool view_row_take(struct bytes row, struct view_row *out)
{
    struct reader r = reader_of(row);
    out->has_no_cover = row.len > 0 && row.data[0] == FORM_WITHOUT_COVER;
    bool has_inbox = out->has_no_cover || (row.len > 0 && row.data[0] == FORM_WITH_INBOX);
    out->facts = out->inbox = bytes_of(NULL, 0);
    if (has_inbox)
        (void)reader_u8(&r);
    if (!memory_take(&r, &out->memory))
        return false;
    out->facts = has_inbox ? reader_bytes(&r) : reader_take(&r, reader_left(&r));
    out->inbox = reader_take(&r, reader_left(&r));
    return r.ok;
}

void view_row_put(struct buf *out, const struct view_row *v)
{
    if (v->inbox.len > 0)
        buf_put_u8(out, v->has_no_cover ? FORM_WITHOUT_COVER : FORM_WITH_INBOX);
    memory_put(out, &v->memory);
    if (v->inbox.len > 0)
        buf_put_varint(out, v->facts.len);
    buf_put(out, v->facts.data, v->facts.len);
    buf_put(out, v->inbox.data, v->inbox.len);
}

bool profile_load_with(struct machine *m, one_id id, const struct identity *ids, size_t n,
                       struct profile *out)
{
    if (!profile_load(m, id, out))
        return false;
    overflow_fetch(m, &out->rec, ids, n);
    return true;
}

void profile_load_view(struct machine *m, struct profile *p)
{
    assert(has_content(p->rec.state));
    struct view_row v = {0};
    struct bytes row;
    struct fragment f;
    if (!record_has_view(&p->rec)) {
        if (fragment_get(m, p->rec.ids[0].handle, &f))
            profile_view_is(m, p, &f);
        return;
    }
    if (!store_get(m->o.store, view_key(m, p->id), &row) || !view_row_take(row, &v))
        machine_damaged(m, "view");
    p->memory = v.memory;
    p->view = p->shown = arena_must_copy(&m->scratch, v.facts);
    p->had_no_cover = v.has_no_cover;
    p->may_have_inbox = v.inbox.len > 0;
    if (p->may_have_inbox && m->table_memo.is_on)
        inbox_desk_offer(m, p->id, v.inbox);
}

void profile_view_is(struct machine *m, struct profile *p, const struct fragment *f)
{
    p->memory = f->memory;
    p->view = p->shown = arena_must_copy(&m->scratch, f->facts);
}

void profile_set_view(struct profile *p, struct bytes view)
{
    p->view = view;
    p->view_changed = true;
}

void profile_save(struct machine *m, struct profile *p)
{
    if (m->followed.n > 0)
        followed_note(m, p);
    if (p->rec.state == PROFILE_ABSENT) {
        table_delete(m, &p->rec.more);
        store_del(m->o.store, key_of_number(m, KIND_PROFILE, p->id));
        return;
    }
    if (p->changed) {
        if (m->o.schema->has_walk_ins || p->rec.is_walk_in)
            walk_ins_note(m, p);
        overflow_store(m, &p->rec);
        if (p->rec.imports.len > 0)
            marks_enqueue(m, p);
        buf_reset(&m->row);
        record_encode(&p->rec, &m->row);
        store_put(m->o.store, key_of_number(m, KIND_PROFILE, p->id), buf_bytes(&m->row));
        p->changed = false;
    }
    if (p->view_changed && has_content(p->rec.state) && record_has_view(&p->rec)) {
        struct view_row v = {p->memory, pending_pruned(m, p->view), inbox_desk_take(m, p),
                             p->has_no_cover};
        buf_reset(&m->row);
        view_row_put(&m->row, &v);
        store_put(m->o.store, view_key(m, p->id), buf_bytes(&m->row));
    }
    p->view_changed = false;
}

void profile_save_all(struct machine *m, struct profile *p)
{
    struct fragment f;
    inbox_drain(m, p->id);
    if (!record_has_view(&p->rec) && fragment_get(m, p->rec.ids[0].handle, &f)) {
        f.memory = p->memory;
        fragment_put(m, p->rec.ids[0].handle, &f);
        inbox_drop(m, p->id);
        store_del(m->o.store, view_key(m, p->id));
    }
    p->changed = p->view_changed = true;
    profile_save(m, p);
}

void profile_bind(struct machine *m, struct profile *p, struct identity id, uint32_t version)
{
    struct record_id row = {.id = id, .version = version, .handle = machine_new_handle(m)};
    struct fragment f = {.facts = facts_of_identity(m, id)};
    if (p->rec.n_ids == 0)
        f.memory = p->memory;
    record_add_id(&p->rec, &m->scratch, &row);
    fragment_put(m, row.handle, &f);
    entry_put(m, id, (struct entry){p->id, version});
    profile_set_view(p, p->rec.n_ids == 1 ? f.facts : facts_joined(m, p->view, f.facts));
    p->changed = true;
    m->counters.identities++;
    m->dirty = true;
}

struct record profile_all_ids(struct machine *m, const struct record *r)
{
    struct record all = *r;
    overflow_fetch_ids(m, &all);
    for (size_t i = r->stored_ids; r->more.n > 0 && i < r->n_ids; i++) {
        if (i >= RECORD_IDS) /* this command has added it */
            record_add_id(&all, &m->scratch, &r->ids[i]);
    }
    return all;
}

struct bytes profile_fold(struct machine *m, const struct record *r)
{
    const struct record all = profile_all_ids(m, r);
    struct book book;
    size_t n = 0;
    struct bytes *parts = arena_must(&m->scratch, (all.n_ids + 3) * sizeof *parts);
    for (size_t i = 0; i < all.n_ids; i++) {
        struct fragment f;
        if (fragment_get(m, all.ids[i].handle, &f))
            parts[n++] = layers_whole(m, &f);
    }
    if (r->book && book_open(m, r->book, &book)) {
        parts[n++] = book.facts;
        parts[n++] = book.cover;
        if (book.inside.len > 0)
            parts[n++] = book.inside;
    }
    return facts_folded(m, parts, n);
}
