#include "contents.h"

#include <base/hash.h>

#include <assert.h>

enum { CHANGE_SHARD = 1, CHANGE_ENTRY, CHANGE_RECORD, CHANGE_NO_RECORD };
enum { RING_MIN = 16, SCRATCH_KEEP_BYTES = 1 << 20 };

#define ITEMS(type, b) ((type *)(void *)(b).data)
#define COUNT(type, b) ((b).len / sizeof(type))

struct version {
    struct wal_shard state; /* its `conf` points into ... */
    struct buf conf;
};

struct shard_log {
    struct version now, kept;
    struct buf ring; /* struct place, a power of two of them; entry i is at i modulo that */
    bool is_touched;
};

struct node_record {
    struct buf name;
    struct buf now, kept;
    bool is_now, is_kept; /* it exists */
    bool is_touched;
};

struct entry_id {
    uint64_t index;
    uint16_t shard;
};

struct dropped {
    struct entry_id id;
    struct place place;
};

static const struct wal_shard UNWRITTEN = {.first_index = 1};

static void assign(struct buf *to, struct bytes from)
{
    buf_reset(to);
    buf_put(to, from.data, from.len);
}

static void set_version(struct version *v, const struct wal_shard *s)
{
    assign(&v->conf, s->snapshot.conf);
    v->state = *s;
    v->state.snapshot.conf = buf_bytes(&v->conf);
}

static bool has_index(const struct wal_shard *s, uint64_t index)
{
    return index >= s->first_index && index <= s->last_index;
}

static uint64_t count_entries(const struct wal_shard *s)
{
    return s->last_index + 1 - s->first_index;
}

size_t contents_shard_limit(const struct contents *c)
{
    return COUNT(struct shard_log, c->shards);
}

static struct shard_log *log_of(const struct contents *c, size_t shard)
{
    assert(shard < contents_shard_limit(c));
    return &ITEMS(struct shard_log, c->shards)[shard];
}

static struct place *slot(const struct buf *ring, uint64_t index)
{
    return &ITEMS(struct place, *ring)[index & (COUNT(struct place, *ring) - 1)];
}

void contents_close(struct contents *c)
{
    for (size_t i = 0; i < contents_shard_limit(c); i++) {
        struct shard_log *l = log_of(c, i);
        buf_free(&l->now.conf);
        buf_free(&l->kept.conf);
        buf_free(&l->ring);
    }
    for (size_t i = 0; i < COUNT(struct node_record, c->records); i++) {
        struct node_record *r = &ITEMS(struct node_record, c->records)[i];
        buf_free(&r->name);
        buf_free(&r->now);
        buf_free(&r->kept);
    }
    buf_free(&c->shards);
    buf_free(&c->records);
    buf_free(&c->touched);
    buf_free(&c->added);
    buf_free(&c->dropped);
}

struct wal_shard contents_shard(const struct contents *c, uint16_t shard)
{
    return shard < contents_shard_limit(c) ? log_of(c, shard)->now.state : UNWRITTEN;
}

const struct place *contents_place(const struct contents *c, uint16_t shard, uint64_t index)
{
    const struct shard_log *l = log_of(c, shard);
    assert(has_index(&l->now.state, index));
    return slot(&l->ring, index);
}

/* The number of records if there is no such name. */
static size_t find_record(const struct contents *c, struct bytes name)
{
    size_t i = 0;
    while (i < COUNT(struct node_record, c->records) &&
           !bytes_equal(buf_bytes(&ITEMS(struct node_record, c->records)[i].name), name))
        i++;
    return i;
}

bool contents_record(const struct contents *c, struct bytes name, struct bytes *value)
{
    size_t i = find_record(c, name);
    if (i == COUNT(struct node_record, c->records))
        return false;
    const struct node_record *r = &ITEMS(struct node_record, c->records)[i];
    *value = buf_bytes(&r->now);
    return r->is_now;
}

bool contents_has_gap(const struct contents *c, uint16_t *shard)
{
    for (size_t i = 0; i < COUNT(uint16_t, c->touched); i++) {
        *shard = ITEMS(uint16_t, c->touched)[i];
        const struct wal_shard *s = &log_of(c, *shard)->now.state;
        if (s->first_index > s->snapshot.index + 1 || s->last_index < s->snapshot.index)
            return true;
    }
    return false;
}

/* --- encoding --- */

void contents_encode_shard(struct buf *out, uint16_t shard, const struct wal_shard *s)
{
    buf_put_u8(out, CHANGE_SHARD);
    buf_put_u16(out, shard);
    buf_put_varint(out, s->term);
    buf_put_varint(out, s->vote);
    buf_put_varint(out, s->first_index);
    buf_put_varint(out, s->last_index);
    buf_put_varint(out, s->snapshot.index);
    buf_put_varint(out, s->snapshot.term);
    buf_put_varint(out, s->snapshot.conf_index);
    buf_put_bytes(out, s->snapshot.conf);
}

static struct wal_shard read_shard(struct reader *r, uint16_t *shard)
{
    struct wal_shard s;
    *shard = reader_u16(r);
    s.term = reader_varint(r);
    s.vote = reader_varint(r);
    s.first_index = reader_varint(r);
    s.last_index = reader_varint(r);
    s.snapshot.index = reader_varint(r);
    s.snapshot.term = reader_varint(r);
    s.snapshot.conf_index = reader_varint(r);
    s.snapshot.conf = reader_bytes(r);
    return s;
}

void contents_encode_entry(struct buf *out, uint16_t shard, uint64_t index,
                           const struct wal_entry *e)
{
    assert(e->data.len <= INT32_MAX);
    buf_put_u8(out, CHANGE_ENTRY);
    buf_put_u16(out, shard);
    buf_put_varint(out, index);
    buf_put_varint(out, e->term);
    buf_put_u8(out, e->type);
    buf_put_bytes(out, e->data);
}

static struct wal_entry read_entry(struct reader *r, struct entry_id *id)
{
    struct wal_entry e;
    id->shard = reader_u16(r);
    id->index = reader_varint(r);
    e.term = reader_varint(r);
    e.type = reader_u8(r);
    e.data = reader_bytes(r);
    return e;
}

struct wal_entry contents_decode_entry(struct bytes change)
{
    struct entry_id id;
    struct reader r = reader_of(change);
    (void)reader_u8(&r);
    return read_entry(&r, &id);
}

void contents_encode_record(struct buf *out, struct bytes name, const struct bytes *value)
{
    buf_put_u8(out, value ? CHANGE_RECORD : CHANGE_NO_RECORD);
    buf_put_bytes(out, name);
    if (value)
        buf_put_bytes(out, *value);
}

static bool is_written(const struct wal_shard *s)
{
    return s->term || s->vote || s->last_index || s->snapshot.term || s->snapshot.conf_index ||
           s->snapshot.conf.len;
}

void contents_encode_base(const struct contents *c, struct buf *out)
{
    for (size_t i = 0; i < contents_shard_limit(c); i++) {
        const struct wal_shard *s = &log_of(c, i)->kept.state;
        if (is_written(s))
            contents_encode_shard(out, (uint16_t)i, s);
    }
    for (size_t i = 0; i < COUNT(struct node_record, c->records); i++) {
        const struct node_record *r = &ITEMS(struct node_record, c->records)[i];
        struct bytes value = buf_bytes(&r->kept);
        if (r->is_kept)
            contents_encode_record(out, buf_bytes(&r->name), &value);
    }
}

/* --- applying --- */

static struct shard_log *touch(struct contents *c, uint16_t shard)
{
    while (shard >= contents_shard_limit(c)) {
        struct shard_log empty = {.now.state = UNWRITTEN, .kept.state = UNWRITTEN};
        buf_put(&c->shards, &empty, sizeof empty);
    }
    struct shard_log *l = log_of(c, shard);
    if (!l->is_touched)
        buf_put(&c->touched, &shard, sizeof shard);
    l->is_touched = true;
    return l;
}

static void resize_ring(struct shard_log *l, uint64_t entries)
{
    struct buf ring = {0};
    size_t bytes = RING_MIN * sizeof(struct place);
    while (bytes < entries * sizeof(struct place))
        bytes *= 2;
    (void)buf_reserve(&ring, bytes);
    ring.len = bytes;
    for (uint64_t i = l->now.state.first_index; i <= l->now.state.last_index; i++)
        *slot(&ring, i) = *slot(&l->ring, i);
    buf_free(&l->ring);
    l->ring = ring;
}

/* A ring never shrinks while changes are pending, so an undo finds room. */
static void grow_ring(struct shard_log *l, uint64_t entries)
{
    if (entries > COUNT(struct place, l->ring))
        resize_ring(l, entries);
}

static void drop(struct contents *c, uint16_t shard, uint64_t index)
{
    struct dropped d = {{index, shard}, *slot(&log_of(c, shard)->ring, index)};
    if (d.place.segment != PLACE_PENDING && d.place.segment != PLACE_UNKNOWN)
        buf_put(&c->dropped, &d, sizeof d);
}

static bool apply_shard(struct contents *c, struct reader *r)
{
    uint16_t shard;
    struct wal_shard to = read_shard(r, &shard);
    if (!r->ok || to.first_index == 0 || to.last_index + 1 < to.first_index ||
        count_entries(&to) > UINT32_MAX)
        return false;
    struct shard_log *l = touch(c, shard);
    struct wal_shard *s = &l->now.state;
    while (count_entries(s) > 0 && s->first_index < to.first_index)
        drop(c, shard, s->first_index++);
    while (count_entries(s) > 0 && s->last_index > to.last_index)
        drop(c, shard, s->last_index--);
    if (count_entries(s) != count_entries(&to)) { /* only a base names entries in advance */
        if (count_entries(s) > 0)
            return false;
        grow_ring(l, count_entries(&to));
        for (uint64_t i = to.first_index; i <= to.last_index; i++)
            *slot(&l->ring, i) = (struct place){.segment = PLACE_UNKNOWN};
    }
    set_version(&l->now, &to);
    return true;
}

static bool apply_entry(struct contents *c, struct reader *r, struct bytes frame, size_t at)
{
    struct entry_id id = {0};
    struct wal_entry e = read_entry(r, &id);
    if (!r->ok)
        return false;
    struct shard_log *l = touch(c, id.shard);
    struct wal_shard *s = &l->now.state;
    if (id.index == s->last_index + 1) {
        grow_ring(l, count_entries(s) + 1);
        s->last_index++;
    } else if (has_index(s, id.index)) {
        drop(c, id.shard, id.index);
    } else {
        return false;
    }
    struct bytes change = bytes_of(frame.data + at, frame.len - reader_left(r) - at);
    *slot(&l->ring, id.index) =
        (struct place){PLACE_PENDING, at, e.term, (uint32_t)change.len, hash_checksum(change)};
    buf_put(&c->added, &id, sizeof id);
    return true;
}

static bool apply_record(struct contents *c, struct reader *r, bool exists)
{
    struct bytes name = reader_bytes(r);
    struct bytes value = exists ? reader_bytes(r) : bytes_of(NULL, 0);
    if (!r->ok)
        return false;
    size_t i = find_record(c, name);
    if (i == COUNT(struct node_record, c->records)) {
        struct node_record fresh = {0};
        assign(&fresh.name, name);
        buf_put(&c->records, &fresh, sizeof fresh);
    }
    struct node_record *record = &ITEMS(struct node_record, c->records)[i];
    assign(&record->now, value);
    record->is_now = exists;
    record->is_touched = c->has_pending_records = true;
    return true;
}

bool contents_apply(struct contents *c, struct bytes frame, size_t from)
{
    struct reader r = reader_of(frame);
    (void)reader_take(&r, from);
    bool ok = r.ok;
    while (ok && reader_left(&r) > 0) {
        size_t at = frame.len - reader_left(&r);
        uint8_t kind = reader_u8(&r);
        if (kind == CHANGE_ENTRY)
            ok = apply_entry(c, &r, frame, at);
        else if (kind == CHANGE_SHARD)
            ok = apply_shard(c, &r);
        else if (kind == CHANGE_RECORD || kind == CHANGE_NO_RECORD)
            ok = apply_record(c, &r, kind == CHANGE_RECORD);
        else
            ok = false;
    }
    return ok;
}

/* --- ending a transaction --- */

static void settle_records(struct contents *c, bool keep)
{
    for (size_t i = 0; i < COUNT(struct node_record, c->records); i++) {
        struct node_record *r = &ITEMS(struct node_record, c->records)[i];
        if (!r->is_touched)
            continue;
        assign(keep ? &r->kept : &r->now, buf_bytes(keep ? &r->now : &r->kept));
        r->is_kept = r->is_now = keep ? r->is_now : r->is_kept;
        r->is_touched = false;
    }
    c->has_pending_records = false;
}

static void settle(struct contents *c, bool keep)
{
    for (size_t i = 0; i < COUNT(uint16_t, c->touched); i++) {
        struct shard_log *l = log_of(c, ITEMS(uint16_t, c->touched)[i]);
        set_version(keep ? &l->kept : &l->now, keep ? &l->now.state : &l->kept.state);
        l->is_touched = false;
        uint64_t entries = count_entries(&l->now.state);
        if (COUNT(struct place, l->ring) > 4 * entries + RING_MIN)
            resize_ring(l, entries);
    }
    if (c->has_pending_records)
        settle_records(c, keep);
    buf_reset(&c->touched);
    buf_reset(&c->added);
    buf_reset(&c->dropped);
    if (c->dropped.cap > SCRATCH_KEEP_BYTES)
        buf_free(&c->dropped);
}

void contents_keep(struct contents *c, uint64_t segment, uint64_t offset, contents_count_cb count,
                   void *ctx)
{
    for (size_t i = 0; i < COUNT(struct dropped, c->dropped); i++) {
        const struct place *p = &ITEMS(struct dropped, c->dropped)[i].place;
        count(ctx, p->segment, -(int64_t)p->size);
    }
    for (size_t i = 0; i < COUNT(struct entry_id, c->added); i++) {
        struct entry_id id = ITEMS(struct entry_id, c->added)[i];
        const struct shard_log *l = log_of(c, id.shard);
        struct place *p = slot(&l->ring, id.index);
        if (!has_index(&l->now.state, id.index) || p->segment != PLACE_PENDING)
            continue;
        p->segment = segment;
        p->offset += offset;
        count(ctx, segment, p->size);
    }
    settle(c, true);
}

void contents_undo(struct contents *c)
{
    for (size_t i = 0; i < COUNT(struct dropped, c->dropped); i++) {
        const struct dropped *d = &ITEMS(struct dropped, c->dropped)[i];
        *slot(&log_of(c, d->id.shard)->ring, d->id.index) = d->place;
    }
    settle(c, false);
}
