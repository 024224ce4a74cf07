#include "record.h"

#include <profiles/machine.h>

#include <assert.h>

enum { FLAG_BORN_MERGING = 1, FLAG_TOO_LARGE = 2, FLAG_UNDONE = 4, FLAG_WALK_IN = 8 };
/* Beside the mandate. */
enum { EVIDENCE_HAS_IMPORT = 0x80, EVIDENCE_IS_BACKFILL = 0x40, EVIDENCE_IS_UNDATED = 0x20 };
enum { SHOWN_BY_SHIFT = 3, SHOWN_BY_BITS = 3 << SHOWN_BY_SHIFT };
_Static_assert(MANDATE_END <= 1 << SHOWN_BY_SHIFT, "they share a byte");
enum { TAG_HAS_LEFT = 1, TAG_IS_FREE = 2 };

enum section {
    SECTION_IDS = 1,
    SECTION_TARGET,
    SECTION_EVIDENCE,
    SECTION_EDGES,
    SECTION_MOVED,
    SECTION_ABSORBED,
    SECTION_MORE,
    SECTION_BOOK,
    SECTION_IMPORTS,
};

/* --- pieces --- */

void identity_put(struct buf *out, struct identity id)
{
    buf_put_u32(out, id.ns);
    buf_put_bytes(out, id.value);
}

bool identity_take(struct reader *r, struct identity *out)
{
    out->ns = reader_u32(r);
    out->value = reader_bytes(r);
    return r->ok && out->ns != 0 && out->value.len > 0 && out->value.len <= IDENTITY_VALUE_MAX;
}

void never_links_put(struct buf *out, const struct never_link *tags, size_t n)
{
    buf_put_varint(out, n);
    for (size_t i = 0; i < n; i++) {
        buf_put_u64(out, tags[i].number);
        buf_put_u8(out, (uint8_t)((tags[i].has_left ? TAG_HAS_LEFT : 0) |
                                  (tags[i].is_free ? TAG_IS_FREE : 0)));
        buf_put_bytes(out, tags[i].by);
    }
}

bool never_links_take(struct reader *r, struct arena *arena, struct never_link **out, size_t *n)
{
    uint64_t count = reader_varint(r);
    *out = NULL;
    *n = 0;
    if (!r->ok || count > reader_left(r) / 9)
        return false;
    if (count == 0)
        return true;
    *out = arena_must(arena, (size_t)count * sizeof **out);
    *n = (size_t)count;
    for (size_t i = 0; i < *n; i++) {
        (*out)[i].number = reader_u64(r);
        uint8_t flags = reader_u8(r);
        (*out)[i].has_left = (flags & TAG_HAS_LEFT) != 0;
        (*out)[i].is_free = (flags & TAG_IS_FREE) != 0;
        (*out)[i].by = arena_must_copy(arena, reader_bytes(r));
    }
    return r->ok;
}

void evidence_put(struct buf *out, const struct evidence *e)
{
    buf_put_bytes(out, e->message_id);
    buf_put_bytes(out, e->source);
    buf_put_zigzag(out, e->ts);
    buf_put_u8(out, (uint8_t)(e->mandate | e->shown_by << SHOWN_BY_SHIFT |
                              (e->import ? EVIDENCE_HAS_IMPORT : 0) |
                              (e->is_backfill ? EVIDENCE_IS_BACKFILL : 0) |
                              (e->is_undated ? EVIDENCE_IS_UNDATED : 0)));
    if (e->import == 0)
        return;
    buf_put_u32(out, e->import);
    buf_put_bytes(out, e->later);
}

static bool take_one_evidence(struct reader *r, struct evidence *out)
{
    out->message_id = reader_bytes(r);
    out->source = reader_bytes(r);
    out->ts = reader_zigzag(r);
    uint8_t mandate = reader_u8(r);
    out->mandate = mandate & (uint8_t) ~(EVIDENCE_HAS_IMPORT | EVIDENCE_IS_BACKFILL |
                                         EVIDENCE_IS_UNDATED | SHOWN_BY_BITS);
    out->shown_by = (uint8_t)((mandate & SHOWN_BY_BITS) >> SHOWN_BY_SHIFT);
    out->is_undated = (mandate & EVIDENCE_IS_UNDATED) != 0;
    out->is_backfill = (mandate & EVIDENCE_IS_BACKFILL) != 0;
    out->import = mandate & EVIDENCE_HAS_IMPORT ? reader_u32(r) : 0;
    out->later = mandate & EVIDENCE_HAS_IMPORT ? reader_bytes(r) : bytes_of(NULL, 0);
    return r->ok && out->message_id.len <= MESSAGE_ID_MAX && out->source.len <= SOURCE_MAX_LEN &&
           out->mandate < MANDATE_END;
}

bool evidence_take(struct reader *r, struct evidence *out)
{
    struct evidence other;
    bool ok = take_one_evidence(r, out);
    for (struct reader later = reader_of(out->later); ok && reader_left(&later) > 0;)
        ok = take_one_evidence(&later, &other) && other.later.len == 0;
    return ok;
}

enum { MOVED_IS_FREED = 1, MOVED_IS_EARLIER = 2 };

void moved_put(struct buf *out, const struct record_moved *moved)
{
    buf_put_u64(out, moved->digest);
    buf_put_u64(out, moved->to);
    buf_put_u32(out, moved->version);
    buf_put_u32(out, moved->attempt);
    buf_put_u8(out, (uint8_t)((moved->is_freed ? MOVED_IS_FREED : 0) |
                              (moved->is_earlier ? MOVED_IS_EARLIER : 0)));
}

bool moved_take(struct reader *r, struct record_moved *out)
{
    out->digest = reader_u64(r);
    out->to = reader_u64(r);
    out->version = reader_u32(r);
    out->attempt = reader_u32(r);
    uint8_t flags = reader_u8(r);
    out->is_freed = flags & MOVED_IS_FREED;
    out->is_earlier = flags & MOVED_IS_EARLIER;
    return r->ok && out->to != 0;
}

void edge_put(struct buf *out, const struct record_edge *e)
{
    buf_put_varint(out, e->a);
    buf_put_varint(out, e->b);
    evidence_put(out, &e->by);
}

bool edge_take(struct reader *r, size_t n_ids, struct record_edge *out)
{
    uint64_t a = reader_varint(r), b = reader_varint(r);
    out->a = (uint32_t)a;
    out->b = (uint32_t)b;
    return evidence_take(r, &out->by) && a < n_ids && b < n_ids;
}

/* --- writing --- */

static size_t section_begin(struct buf *out, enum section s)
{
    buf_put_u8(out, (uint8_t)s);
    buf_put_u32(out, 0);
    return out->len;
}

static void section_end(struct buf *out, size_t start)
{
    size_t len = out->len - start;
    assert(len <= UINT32_MAX);
    for (size_t i = 0; i < 4; i++)
        out->data[start - 4 + i] = (uint8_t)(len >> 8 * i);
}

static void put_ids(const struct record *r, struct buf *out)
{
    size_t at = section_begin(out, SECTION_IDS);
    size_t n = r->n_ids < RECORD_IDS ? r->n_ids : RECORD_IDS;
    buf_put_varint(out, n);
    for (size_t i = 0; i < n; i++) {
        const struct record_id *id = &r->ids[i];
        identity_put(out, id->id);
        buf_put_varint(out, id->version);
        buf_put_varint(out, id->handle);
        never_links_put(out, id->tags, id->n_tags);
    }
    section_end(out, at);
}

static void put_merge(const struct record *r, struct buf *out)
{
    size_t at = section_begin(out, SECTION_TARGET);
    buf_put_u64(out, r->target);
    buf_put_varint(out, r->target_gate);
    section_end(out, at);
    if (r->evid_b.ns == 0)
        return;
    at = section_begin(out, SECTION_EVIDENCE);
    identity_put(out, r->evid_b);
    identity_put(out, r->evid_a);
    evidence_put(out, &r->evidence);
    section_end(out, at);
}

static void put_edges(const struct record *r, struct buf *out)
{
    size_t at = section_begin(out, SECTION_EDGES), n = 0;
    for (size_t i = 0; i < r->n_edges; i++)
        n += record_keeps_edge(&r->edges[i]);
    buf_put_varint(out, n);
    for (size_t i = 0; i < r->n_edges; i++) {
        if (record_keeps_edge(&r->edges[i]))
            edge_put(out, &r->edges[i]);
    }
    section_end(out, at);
}

static void put_moved(const struct record *r, struct buf *out)
{
    size_t at = section_begin(out, SECTION_MOVED);
    for (size_t i = 0; i < r->n_moved && i < RECORD_MOVED; i++)
        moved_put(out, &r->moved[i]);
    section_end(out, at);
}

static void put_absorbed(const struct record *r, struct buf *out)
{
    size_t at = section_begin(out, SECTION_ABSORBED);
    for (size_t i = 0; i < r->n_absorbed && i < RECORD_ABSORBED; i++)
        buf_put_u64(out, r->absorbed[i]);
    section_end(out, at);
}

static void put_more(const struct record *r, struct buf *out)
{
    size_t at = section_begin(out, SECTION_MORE);
    table_put(out, &r->more);
    buf_put_u8(out, r->has_more_tags);
    buf_put_varint(out, r->more_moved);
    buf_put_varint(out, r->n_counts);
    for (size_t i = 0; i < r->n_counts; i++) {
        buf_put_u32(out, r->counts[i].ns);
        buf_put_u32(out, r->counts[i].n);
    }
    section_end(out, at);
}

static void put_book(const struct record *r, struct buf *out)
{
    size_t at = section_begin(out, SECTION_BOOK);
    buf_put_varint(out, r->book);
    section_end(out, at);
}

static void put_imports(const struct record *r, struct buf *out)
{
    size_t at = section_begin(out, SECTION_IMPORTS);
    buf_put_bytes(out, r->imports);
    for (size_t i = 0; i < r->n_ids && i < RECORD_IDS; i++)
        buf_put_bytes(out, r->ids[i].marks);
    section_end(out, at);
}

static uint8_t version_of(const struct record *r)
{
    if (r->imports.len > 0)
        return RECORD_VERSION;
    return r->book ? RECORD_VERSION_WITH_BOOK : RECORD_VERSION_BOOKLESS;
}

void record_encode(const struct record *r, struct buf *out)
{
    buf_put_u8(out, version_of(r));
    buf_put_u8(out, r->state);
    buf_put_u8(out,
               (uint8_t)((r->born_merging ? FLAG_BORN_MERGING : 0) |
                         (r->too_large ? FLAG_TOO_LARGE : 0) | (r->is_undone ? FLAG_UNDONE : 0) |
                         (r->is_walk_in ? FLAG_WALK_IN : 0)));
    buf_put_varint(out, r->epoch);
    buf_put_varint(out, r->gate);
    buf_put_zigzag(out, r->created);
    put_ids(r, out);
    if (r->target)
        put_merge(r, out);
    if (r->n_edges)
        put_edges(r, out);
    if (r->n_moved)
        put_moved(r, out);
    if (r->n_absorbed)
        put_absorbed(r, out);
    if (r->more.n)
        put_more(r, out);
    if (r->book)
        put_book(r, out);
    if (r->imports.len > 0)
        put_imports(r, out);
}

/* --- reading --- */

/* Spare capacity: most changes add one entry. */
enum { SPARE = 2 };

static bool take_u32(struct reader *r, uint32_t *out)
{
    uint64_t v = reader_varint(r);
    *out = (uint32_t)v;
    return r->ok && v <= UINT32_MAX;
}

static bool take_count(struct reader *r, size_t least_size, size_t *n)
{
    uint64_t count = reader_varint(r);
    *n = (size_t)count;
    return r->ok && count <= reader_left(r) / least_size;
}

static bool take_ids(struct reader *r, struct arena *arena, struct record *out)
{
    if (!take_count(r, 8, &out->n_ids))
        return false;
    out->cap_ids = out->n_ids + SPARE;
    out->ids = arena_must(arena, out->cap_ids * sizeof *out->ids);
    for (size_t i = 0; i < out->n_ids; i++) {
        struct record_id *id = &out->ids[i];
        if (!identity_take(r, &id->id))
            return false;
        uint64_t version = reader_varint(r);
        id->version = (uint32_t)version;
        id->handle = reader_varint(r);
        id->marks = bytes_of(NULL, 0);
        if (version > UINT32_MAX || !never_links_take(r, arena, &id->tags, &id->n_tags))
            return false;
    }
    return r->ok;
}

static bool take_edges(struct reader *r, struct arena *arena, struct record *out)
{
    if (!take_count(r, 5, &out->n_edges))
        return false;
    out->cap_edges = out->n_edges + SPARE;
    out->edges = arena_must(arena, out->cap_edges * sizeof *out->edges);
    for (size_t i = 0; i < out->n_edges; i++) {
        if (!edge_take(r, out->n_ids, &out->edges[i]))
            return false;
    }
    return true;
}

static bool take_moved(struct reader *r, struct arena *arena, struct record *out)
{
    struct record_moved moved;
    while (reader_left(r) > 0) {
        if (!moved_take(r, &moved))
            return false;
        record_add_moved(out, arena, &moved);
    }
    return true;
}

static bool take_absorbed(struct reader *r, struct arena *arena, struct record *out)
{
    out->n_absorbed = reader_left(r) / 8;
    out->cap_absorbed = out->n_absorbed + SPARE;
    out->absorbed = arena_must(arena, out->cap_absorbed * sizeof *out->absorbed);
    for (size_t i = 0; i < out->n_absorbed; i++)
        out->absorbed[i] = reader_u64(r);
    return r->ok;
}

static bool take_more(struct reader *r, struct arena *arena, struct record *out)
{
    if (!table_take(r, &out->more))
        return false;
    out->has_more_tags = reader_u8(r) != 0;
    if (!take_u32(r, &out->more_moved) || !take_count(r, 8, &out->n_counts))
        return false;
    out->counts = arena_must(arena, out->n_counts * sizeof *out->counts);
    for (size_t i = 0; i < out->n_counts; i++) {
        out->counts[i].ns = reader_u32(r);
        out->counts[i].n = reader_u32(r);
    }
    return r->ok;
}

static bool take_imports(struct reader *r, struct record *out)
{
    out->imports = out->stored_imports = reader_bytes(r);
    for (size_t i = 0; i < out->n_ids; i++)
        out->ids[i].marks = reader_bytes(r);
    return r->ok && out->imports.len % RECORD_IMPORT_SIZE == 0;
}

static bool take_section(unsigned kind, struct reader *r, struct arena *arena, struct record *out)
{
    switch (kind) {
    case SECTION_IDS:
        return take_ids(r, arena, out);
    case SECTION_TARGET:
        out->target = reader_u64(r);
        return take_u32(r, &out->target_gate) && out->target != 0;
    case SECTION_EVIDENCE:
        return identity_take(r, &out->evid_b) && identity_take(r, &out->evid_a) &&
               evidence_take(r, &out->evidence);
    case SECTION_EDGES:
        return take_edges(r, arena, out);
    case SECTION_MOVED:
        return take_moved(r, arena, out);
    case SECTION_ABSORBED:
        return take_absorbed(r, arena, out);
    case SECTION_MORE:
        return take_more(r, arena, out);
    case SECTION_BOOK:
        out->book = reader_varint(r);
        return r->ok && out->book != 0;
    case SECTION_IMPORTS:
        return take_imports(r, out);
    default:
        return false;
    }
}

static bool is_valid(const struct record *r)
{
    switch (r->state) {
    case PROFILE_LIVE:
        return r->n_ids > 0 && r->target == 0;
    case PROFILE_MERGING:
        return r->n_ids > 0 && r->target != 0 && r->evid_b.ns != 0 && r->evid_a.ns != 0;
    case PROFILE_REDIRECT:
        return r->n_ids > 0 && r->target != 0;
    case PROFILE_ERASING:
    case PROFILE_ERASED:
        return true;
    default:
        return false;
    }
}

bool record_decode(struct bytes in, struct arena *arena, struct record *out)
{
    struct reader r = reader_of(in);
    *out = (struct record){0};
    uint8_t version = reader_u8(&r);
    out->state = reader_u8(&r);
    uint8_t flags = reader_u8(&r);
    out->born_merging = (flags & FLAG_BORN_MERGING) != 0;
    out->too_large = (flags & FLAG_TOO_LARGE) != 0;
    out->is_undone = (flags & FLAG_UNDONE) != 0;
    out->is_walk_in = (flags & FLAG_WALK_IN) != 0;
    if (!take_u32(&r, &out->epoch) || !take_u32(&r, &out->gate))
        return false;
    out->created = reader_zigzag(&r);
    unsigned last = 0;
    while (reader_left(&r) > 0) {
        unsigned kind = reader_u8(&r);
        struct bytes body = reader_take(&r, reader_u32(&r));
        struct reader section = reader_of(body);
        if (!r.ok || kind <= last || !take_section(kind, &section, arena, out) ||
            reader_left(&section) > 0)
            return false;
        last = kind;
    }
    out->stored_ids = out->n_ids;
    out->stored_edges = out->n_edges;
    out->stored_absorbed = out->n_absorbed;
    out->stored_moved = out->n_moved;
    return version == version_of(out) && is_valid(out);
}

/* --- lookups --- */

ptrdiff_t record_find(const struct record *r, struct identity id)
{
    for (size_t i = 0; i < r->n_ids; i++) {
        if (identity_matches(r->ids[i].id, id))
            return (ptrdiff_t)i;
    }
    return -1;
}

bool record_has_absorbed(const struct record *r, one_id loser)
{
    for (size_t i = 0; i < r->n_absorbed; i++) {
        if (r->absorbed[i] == loser)
            return true;
    }
    return false;
}

struct record_edge *record_find_edge(const struct record *r, size_t a, size_t b)
{
    for (size_t i = 0; i < r->n_edges; i++) {
        struct record_edge *e = &r->edges[i];
        if ((e->a == a && e->b == b) || (e->a == b && e->b == a))
            return e;
    }
    return NULL;
}

struct number_set record_handles(const struct record *r, struct arena *arena)
{
    struct number_set handles = number_set_new(arena, r->n_ids);
    for (size_t i = 0; i < r->n_ids; i++)
        handles.items[handles.n++] = r->ids[i].handle;
    number_set_seal(&handles);
    return handles;
}

size_t record_count(const struct record *r, name_id ns)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n_ids; i++) /* those fetched from the table are counted below */
        n += r->ids[i].id.ns == ns && (i < RECORD_IDS || i >= r->stored_ids);
    for (size_t i = 0; i < r->n_counts; i++)
        n += r->counts[i].ns == ns ? r->counts[i].n : 0;
    return n;
}

/* --- changing --- */

static void *grown(struct arena *arena, void *items, size_t n, size_t *cap, size_t size)
{
    if (n < *cap)
        return items;
    *cap = *cap ? *cap * 2 : 4;
    void *more = arena_must(arena, *cap * size);
    if (n)
        memcpy(more, items, n * size);
    return more;
}

struct record_id *record_add_id(struct record *r, struct arena *arena, const struct record_id *id)
{
    r->ids = grown(arena, r->ids, r->n_ids, &r->cap_ids, sizeof *r->ids);
    r->ids[r->n_ids] = *id;
    return &r->ids[r->n_ids++];
}

void record_add_edge(struct record *r, struct arena *arena, const struct record_edge *e)
{
    r->edges = grown(arena, r->edges, r->n_edges, &r->cap_edges, sizeof *r->edges);
    r->edges[r->n_edges++] = *e;
}

void record_add_absorbed(struct record *r, struct arena *arena, one_id loser)
{
    r->absorbed = grown(arena, r->absorbed, r->n_absorbed, &r->cap_absorbed, sizeof *r->absorbed);
    r->absorbed[r->n_absorbed++] = loser;
}

void record_count_more(struct record *r, struct arena *arena, name_id ns)
{
    for (size_t i = 0; i < r->n_counts; i++) {
        if (r->counts[i].ns == ns) {
            r->counts[i].n++;
            return;
        }
    }
    struct record_count *more = arena_must(arena, (r->n_counts + 1) * sizeof *more);
    if (r->n_counts)
        memcpy(more, r->counts, r->n_counts * sizeof *more);
    more[r->n_counts++] = (struct record_count){ns, 1};
    r->counts = more;
}

void record_add_moved(struct record *r, struct arena *arena, const struct record_moved *moved)
{
    r->moved = grown(arena, r->moved, r->n_moved, &r->cap_moved, sizeof *r->moved);
    r->moved[r->n_moved++] = *moved;
}

void record_add_tag(struct record_id *id, struct arena *arena, struct never_link tag)
{
    size_t cap = id->n_tags;
    id->tags = grown(arena, id->tags, id->n_tags, &cap, sizeof *id->tags);
    id->tags[id->n_tags++] = tag;
}
