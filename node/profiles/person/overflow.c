/* The overflow table of a record. Identities, edges and absorbed profiles beyond the first ones are
 * stored here, so that a command on a profile of 100,000 identities reads and writes only those
 * that it names. A record in memory has the row's entries, then fetched entries, then new ones. The
 * row's identities keep their indexes, so edges between them are in the row, too.
 *
 * Values in the table: u8 kind, then
 *   'i'  identity, varint version, varint handle, never-link tags, to the end its marks
 *   'e'  u64 and u64 hashes of the two identities, evidence
 *   'm'  an entry of `moved`
 *   'a'  u64 One-ID that was absorbed */
#include "machine_internal.h"

#include <base/hash.h>
#include <base/order.h>

#include <stdlib.h>

static uint64_t hash_of_edge(uint64_t a, uint64_t b)
{
    return hash_u64(a ^ b);
}

static bool is_kind(const struct table_entry *e, char kind, struct reader *r)
{
    *r = reader_of(e->value);
    return reader_u8(r) == (uint8_t)kind;
}

/* --- fetching --- */

static bool take_id(struct machine *m, struct reader *r, struct record_id *out)
{
    *out = (struct record_id){0};
    if (!identity_take(r, &out->id))
        return false;
    out->version = (uint32_t)reader_varint(r);
    out->handle = reader_varint(r);
    out->id.value = arena_must_copy(&m->scratch, out->id.value);
    bool ok = never_links_take(r, &m->scratch, &out->tags, &out->n_tags);
    out->marks = arena_must_copy(&m->scratch, reader_take(r, reader_left(r)));
    return ok;
}

static void add_fetched_id(struct machine *m, struct record *r, struct reader *in)
{
    struct record_id id;
    if (take_id(m, in, &id))
        record_add_id(r, &m->scratch, &id);
    else
        machine_damaged(m, "identity");
}

static void fetch_id(struct machine *m, struct record *r, struct identity id)
{
    struct table_iter it = table_row_of(m, &r->more, identity_digest(id));
    struct table_entry e = {0};
    struct reader in;
    while (table_next(&it, &e)) {
        if (e.hash != identity_digest(id) || !is_kind(&e, 'i', &in))
            continue;
        struct reader peek = in;
        struct identity at;
        if (identity_take(&peek, &at) && identity_matches(at, id)) {
            add_fetched_id(m, r, &in);
            return;
        }
    }
}

static void add_fetched_edge(struct machine *m, struct record *r, size_t a, size_t b,
                             struct reader *in)
{
    struct record_edge e = {.a = (uint32_t)a, .b = (uint32_t)b};
    if (!evidence_take(in, &e.by))
        machine_damaged(m, "edge");
    e.by.message_id = arena_must_copy(&m->scratch, e.by.message_id);
    e.by.source = arena_must_copy(&m->scratch, e.by.source);
    e.by.later = arena_must_copy(&m->scratch, e.by.later);
    record_add_edge(r, &m->scratch, &e);
}

static void fetch_edge(struct machine *m, struct record *r, size_t a, size_t b)
{
    uint64_t x = identity_digest(r->ids[a].id), y = identity_digest(r->ids[b].id);
    struct table_iter it = table_row_of(m, &r->more, hash_of_edge(x, y));
    struct table_entry e = {0};
    struct reader in;
    while (table_next(&it, &e)) {
        if (e.hash != hash_of_edge(x, y) || !is_kind(&e, 'e', &in))
            continue;
        uint64_t first = reader_u64(&in), second = reader_u64(&in);
        if ((first == x && second == y) || (first == y && second == x)) {
            add_fetched_edge(m, r, first == x ? a : b, first == x ? b : a, &in);
            return;
        }
    }
}

void overflow_fetch(struct machine *m, struct record *r, const struct identity *ids, size_t n)
{
    if (r->more.n == 0)
        return;
    for (size_t i = 0; i < n; i++) {
        if (record_find(r, ids[i]) < 0)
            fetch_id(m, r, ids[i]);
    }
    ptrdiff_t a = n ? record_find(r, ids[0]) : -1;
    for (size_t i = 1; i < n && a >= 0; i++) {
        ptrdiff_t b = record_find(r, ids[i]);
        if (b >= 0 && b != a && !record_has_edge(r, (size_t)a, (size_t)b))
            fetch_edge(m, r, (size_t)a, (size_t)b);
    }
    r->stored_ids = r->n_ids;
    r->stored_edges = r->n_edges;
}

bool overflow_has_absorbed(struct machine *m, const struct record *r, one_id loser)
{
    struct table_iter it = table_row_of(m, &r->more, hash_u64(loser));
    struct table_entry e = {0};
    struct reader in;
    if (record_has_absorbed(r, loser))
        return true;
    while (table_next(&it, &e)) {
        if (e.hash == hash_u64(loser) && is_kind(&e, 'a', &in) && reader_u64(&in) == loser)
            return true;
    }
    return false;
}

bool overflow_find_moved(struct machine *m, const struct record *r, struct identity id,
                         struct record_moved *out)
{
    if (r->n_moved == 0)
        return false;
    uint64_t digest = identity_digest(id);
    for (size_t i = 0; i < r->n_moved; i++) {
        *out = r->moved[i];
        if (out->digest == digest && !out->is_earlier)
            return true;
    }
    struct table_iter it = table_row_of(m, &r->more, digest);
    struct table_entry e = {0};
    struct reader in;
    while (table_next(&it, &e)) {
        if (e.hash == digest && is_kind(&e, 'm', &in) && moved_take(&in, out) && !out->is_earlier)
            return true;
    }
    return false;
}

/* --- fetching all --- */

struct placed {
    uint64_t hash;
    size_t at;
};

static int by_hash(const void *a, const void *b)
{
    const struct placed *x = a, *y = b;
    return x->hash < y->hash ? -1 : x->hash > y->hash;
}

static const struct placed *find_placed(const struct placed *list, size_t n, uint64_t hash)
{
    struct placed key = {.hash = hash};
    return bsearch(&key, list, n, sizeof *list, by_hash);
}

static void fetch_all_edges(struct machine *m, struct record *r)
{
    struct placed *places = arena_must(&m->scratch, r->n_ids * sizeof *places);
    for (size_t i = 0; i < r->n_ids; i++)
        places[i] = (struct placed){identity_digest(r->ids[i].id), i};
    qsort(places, r->n_ids, sizeof *places, by_hash);
    for (uint32_t row = 0; row < r->more.rows; row++) {
        struct table_iter it = table_row(m, &r->more, row);
        struct table_entry e = {0};
        struct reader in;
        while (table_next(&it, &e)) {
            if (!is_kind(&e, 'e', &in))
                continue;
            const struct placed *a = find_placed(places, r->n_ids, reader_u64(&in));
            const struct placed *b = find_placed(places, r->n_ids, reader_u64(&in));
            if (a && b)
                add_fetched_edge(m, r, a->at, b->at, &in);
            else
                machine_damaged(m, "edge");
        }
    }
}

static void keep_edges_of_row(struct machine *m, struct record *r)
{
    const struct record_edge *all = r->edges;
    size_t n = r->n_edges;
    r->n_edges = r->cap_edges = 0;
    for (size_t i = 0; i < n; i++) {
        if (record_keeps_edge(&all[i]))
            record_add_edge(r, &m->scratch, &all[i]);
    }
}

static void mark_stored(struct record *r)
{
    r->stored_ids = r->n_ids;
    r->stored_edges = r->n_edges;
    r->stored_absorbed = r->n_absorbed;
    r->stored_moved = r->n_moved;
}

void overflow_fetch_ids(struct machine *m, struct record *r)
{
    if (r->more.n == 0)
        return;
    /* Entries fetched earlier are fetched again; copies of the record keep their arrays. */
    r->n_ids = r->cap_ids = min_u64(r->n_ids, RECORD_IDS);
    r->n_absorbed = r->cap_absorbed = min_u64(r->n_absorbed, RECORD_ABSORBED);
    r->n_moved = r->cap_moved = min_u64(r->n_moved, RECORD_MOVED);
    keep_edges_of_row(m, r);
    for (uint32_t row = 0; row < r->more.rows; row++) {
        struct table_iter it = table_row(m, &r->more, row);
        struct table_entry e = {0};
        struct reader in;
        struct record_moved moved;
        while (table_next(&it, &e)) {
            if (is_kind(&e, 'i', &in))
                add_fetched_id(m, r, &in);
            else if (is_kind(&e, 'm', &in) && moved_take(&in, &moved))
                record_add_moved(r, &m->scratch, &moved);
            else if (is_kind(&e, 'a', &in))
                record_add_absorbed(r, &m->scratch, reader_u64(&in));
        }
    }
    mark_stored(r);
}

void overflow_fetch_all(struct machine *m, struct record *r)
{
    if (r->more.n == 0)
        return;
    overflow_fetch_ids(m, r);
    fetch_all_edges(m, r);
    r->stored_edges = r->n_edges;
}

struct record overflow_whole(struct machine *m, struct record *r)
{
    if (r->more.n > 0)
        overflow_store(m, r);
    struct record all = *r;
    overflow_fetch_all(m, &all);
    return all;
}

void overflow_dissolve(struct machine *m, struct record *r)
{
    table_delete(m, &r->more);
    r->n_counts = r->more_moved = 0;
    r->has_more_tags = false;
    r->stored_ids = r->stored_edges = r->stored_absorbed = r->stored_moved = 0;
}

/* --- storing --- */

/* Copies m->join as the entry's value. */
static void add_entry(struct machine *m, struct table_entry *out, uint64_t hash)
{
    *out = (struct table_entry){.hash = hash,
                                .value = arena_must_copy(&m->scratch, buf_bytes(&m->join))};
}

static void put_id(struct machine *m, const struct record_id *id, struct table_entry *out)
{
    buf_reset(&m->join);
    buf_put_u8(&m->join, 'i');
    identity_put(&m->join, id->id);
    buf_put_varint(&m->join, id->version);
    buf_put_varint(&m->join, id->handle);
    never_links_put(&m->join, id->tags, id->n_tags);
    buf_put(&m->join, id->marks.data, id->marks.len);
    add_entry(m, out, identity_digest(id->id));
}

static void put_edge(struct machine *m, const struct record *r, const struct record_edge *e,
                     struct table_entry *out)
{
    uint64_t a = identity_digest(r->ids[e->a].id), b = identity_digest(r->ids[e->b].id);
    buf_reset(&m->join);
    buf_put_u8(&m->join, 'e');
    buf_put_u64(&m->join, a);
    buf_put_u64(&m->join, b);
    evidence_put(&m->join, &e->by);
    add_entry(m, out, hash_of_edge(a, b));
}

static void put_absorbed(struct machine *m, one_id loser, struct table_entry *out)
{
    buf_reset(&m->join);
    buf_put_u8(&m->join, 'a');
    buf_put_u64(&m->join, loser);
    add_entry(m, out, hash_u64(loser));
}

static void put_moved(struct machine *m, const struct record_moved *moved, struct table_entry *out)
{
    buf_reset(&m->join);
    buf_put_u8(&m->join, 'm');
    moved_put(&m->join, moved);
    add_entry(m, out, moved->digest);
}

/* Of the same kind, under the same hash. */
static bool is_like(void *entry, const struct table_entry *e)
{
    const struct table_entry *like = entry;
    return e->hash == like->hash && e->value.len > 0 && e->value.data[0] == like->value.data[0];
}

void overflow_update_id(struct machine *m, struct record *r, size_t at)
{
    struct table_entry entry;
    if (at < RECORD_IDS || at >= r->stored_ids)
        return;
    put_id(m, &r->ids[at], &entry);
    table_add(m, &r->more, &entry, 1, is_like, &entry);
}

void overflow_update_edge(struct machine *m, struct record *r, const struct record_edge *e)
{
    struct table_entry entry;
    if (record_keeps_edge(e) || (size_t)(e - r->edges) >= r->stored_edges)
        return;
    put_edge(m, r, e, &entry);
    table_add(m, &r->more, &entry, 1, is_like, &entry);
}

static size_t later(size_t stored, size_t kept)
{
    return stored > kept ? stored : kept;
}

void overflow_store(struct machine *m, struct record *r)
{
    if (r->n_ids <= RECORD_IDS && r->n_absorbed <= RECORD_ABSORBED && r->n_moved <= RECORD_MOVED)
        return;
    size_t ids = later(r->stored_ids, RECORD_IDS), n = 0;
    size_t absorbed = later(r->stored_absorbed, RECORD_ABSORBED);
    struct table_entry *list = arena_must(
        &m->scratch, (r->n_ids + r->n_edges + r->n_absorbed + r->n_moved) * sizeof *list);
    for (size_t i = ids; i < r->n_ids; i++) {
        put_id(m, &r->ids[i], &list[n++]);
        record_count_more(r, &m->scratch, r->ids[i].id.ns);
        r->has_more_tags = r->has_more_tags || r->ids[i].n_tags > 0;
    }
    for (size_t i = r->stored_edges; i < r->n_edges; i++) {
        if (!record_keeps_edge(&r->edges[i]))
            put_edge(m, r, &r->edges[i], &list[n++]);
    }
    for (size_t i = absorbed; i < r->n_absorbed; i++)
        put_absorbed(m, r->absorbed[i], &list[n++]);
    for (size_t i = later(r->stored_moved, RECORD_MOVED); i < r->n_moved; i++) {
        put_moved(m, &r->moved[i], &list[n++]);
        r->more_moved++;
    }
    if (n > 0)
        table_add(m, &r->more, list, n, NULL, NULL);
    mark_stored(r);
}

void overflow_shift_handle(struct bytes value, uint64_t shift, struct buf *out)
{
    struct reader r = reader_of(value);
    struct identity id;
    if (reader_u8(&r) != 'i' || !identity_take(&r, &id)) {
        buf_put(out, value.data, value.len);
        return;
    }
    (void)reader_varint(&r);
    buf_put(out, value.data, value.len - reader_left(&r));
    uint64_t handle = reader_varint(&r);
    buf_put_varint(out, handle ? handle + shift : 0);
    buf_put(out, r.p, reader_left(&r));
}
