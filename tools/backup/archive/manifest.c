#include "manifest.h"

#include "names.h"

#include <base/alloc.h>

#include <archive.pb-c.h>
#include <stdlib.h>

static void pack(const ProtobufCMessage *m, struct buf *out)
{
    uint8_t *at = buf_reserve(out, protobuf_c_message_get_packed_size(m));
    out->len += protobuf_c_message_pack(m, at);
}

static void *unpack(const ProtobufCMessageDescriptor *type, struct bytes in)
{
    if (in.len > MANIFEST_BYTES_MAX)
        return NULL;
    return protobuf_c_message_unpack(type, NULL, in.len, in.len ? in.data : (const uint8_t *)"");
}

/* protobuf-c does not write through the pointers of a message that it packs. */
static void *unconst(const void *p)
{
    return (void *)(uintptr_t)p;
}

void label_encode(const char *cluster, bool is_encrypted, struct buf *out)
{
    Stored__Label m;
    stored__label__init(&m);
    m.cluster = unconst(cluster);
    m.is_encrypted = is_encrypted;
    pack(&m.base, out);
}

static char *copy_text(const char *text)
{
    size_t size = strlen(text) + 1;
    return memcpy(alloc_or_abort(size), text, size);
}

bool label_decode(struct bytes in, char **cluster, bool *is_encrypted)
{
    Stored__Label *m = unpack(&stored__label__descriptor, in);
    if (!m)
        return false;
    *cluster = copy_text(m->cluster);
    *is_encrypted = m->is_encrypted;
    stored__label__free_unpacked(m, NULL);
    return true;
}

static Stored__Point point_encode(struct archive_point p)
{
    Stored__Point m = STORED__POINT__INIT;
    m.index = p.index;
    m.clock_ms = p.clock_ms;
    m.digest = p.digest;
    m.erasures = p.erasures;
    return m;
}

static bool point_decode(const Stored__Point *m, struct archive_point *out)
{
    if (!m || m->index > INT64_MAX || m->clock_ms < 0)
        return false;
    *out = (struct archive_point){m->index, m->clock_ms, m->digest, m->erasures};
    return true;
}

void base_encode(const struct archive_base *b, const char *cluster, struct buf *out)
{
    Stored__Point points[CLUSTER_SHARDS_MAX];
    Stored__Copy copies[CLUSTER_SHARDS_MAX], *list[CLUSTER_SHARDS_MAX];
    for (size_t s = 0; s < b->n_shards; s++) {
        const struct archive_copy *c = &b->copies[s];
        Stored__Copy *m = list[s] = &copies[s];
        stored__copy__init(m);
        points[s] = point_encode(c->at);
        m->at = &points[s];
        m->bytes = c->bytes;
        m->stored_bytes = c->stored_bytes;
        m->hash = (ProtobufCBinaryData){sizeof c->hash, unconst(c->hash)};
        m->token = c->token;
        m->pieces = c->n_pieces;
        m->slots = c->n_slots;
    }
    Stored__Base m;
    stored__base__init(&m);
    m.rules = b->rules;
    m.is_salvage = b->is_salvage;
    m.map = (ProtobufCBinaryData){b->map.len, b->map.data};
    m.n_copies = b->n_shards;
    m.copies = list;
    m.first_round = b->first_round;
    m.cluster = unconst(cluster);
    pack(&m.base, out);
}

static bool copy_decode(const Stored__Copy *m, struct archive_copy *out)
{
    if (!point_decode(m->at, &out->at) || m->hash.len != sizeof out->hash ||
        m->pieces > COPY_PIECES_MAX || m->slots > SLOT_COUNT)
        return false;
    memcpy(out->hash, m->hash.data, sizeof out->hash);
    out->bytes = m->bytes;
    out->stored_bytes = m->stored_bytes;
    out->token = m->token;
    out->n_pieces = m->pieces;
    out->n_slots = (uint16_t)m->slots;
    return true;
}

bool base_decode(struct bytes in, struct archive_base *out)
{
    *out = (struct archive_base){0};
    Stored__Base *m = unpack(&stored__base__descriptor, in);
    if (!m)
        return false;
    bool ok = m->n_copies > 0 && m->n_copies <= CLUSTER_SHARDS_MAX && m->first_round > 0 &&
              m->first_round <= ROUND_NUMBER_MAX;
    if (ok) {
        out->rules = m->rules;
        out->is_salvage = m->is_salvage;
        out->first_round = m->first_round;
        out->n_shards = m->n_copies;
        out->copies = zalloc_or_abort(m->n_copies * sizeof *out->copies);
        buf_put(&out->map, m->map.data, m->map.len);
    }
    for (size_t s = 0; ok && s < m->n_copies; s++)
        ok = copy_decode(m->copies[s], &out->copies[s]);
    stored__base__free_unpacked(m, NULL);
    if (!ok)
        archive_base_free(out);
    return ok;
}

bool base_decode_cluster(struct bytes in, char **cluster)
{
    Stored__Base *m = unpack(&stored__base__descriptor, in);
    if (!m)
        return false;
    *cluster = copy_text(m->cluster);
    stored__base__free_unpacked(m, NULL);
    return true;
}

void archive_base_free(struct archive_base *b)
{
    buf_free(&b->map);
    free(b->copies);
    *b = (struct archive_base){0};
}

static Stored__Fork fork_encode(const struct archive_fork *f)
{
    Stored__Fork m = STORED__FORK__INIT;
    m.split = f->split;
    m.parent = f->parent;
    m.border = f->border;
    m.parent_index = f->parent_index;
    m.index = f->index;
    m.clock_ms = f->clock_ms;
    return m;
}

/* `m` may be NULL. */
static bool fork_decode(const Stored__Fork *m, size_t shard, struct archive_fork *out)
{
    *out = (struct archive_fork){0};
    if (!m)
        return true;
    *out = (struct archive_fork){.split = m->split,
                                 .parent_index = m->parent_index,
                                 .index = m->index,
                                 .clock_ms = m->clock_ms,
                                 .parent = (shard_id)m->parent,
                                 .border = (slot_id)m->border};
    return m->split != 0 && m->parent < shard && m->border < SLOT_COUNT && m->index <= INT64_MAX &&
           m->clock_ms >= 0;
}

void round_encode(const struct round *r, struct buf *out)
{
    Stored__Fork forks[CLUSTER_SHARDS_MAX];
    Stored__Point points[CLUSTER_SHARDS_MAX];
    Stored__Part parts[CLUSTER_SHARDS_MAX], *list[CLUSTER_SHARDS_MAX];
    size_t total = 0;
    for (size_t s = 0; s < r->n_shards; s++) {
        Stored__Part *m = list[s] = &parts[s];
        stored__part__init(m);
        points[s] = point_encode(r->parts[s].last);
        m->first = r->parts[s].first;
        m->last = &points[s];
        m->since = r->since[s];
        m->bytes = r->parts[s].entries.len;
        forks[s] = fork_encode(&r->parts[s].fork);
        m->fork = forks[s].split ? &forks[s] : NULL;
        total += r->parts[s].entries.len;
    }
    Stored__Round m = STORED__ROUND__INIT;
    m.chain = r->chain;
    m.writer = r->writer;
    m.n_parts = r->n_shards;
    m.parts = list;
    buf_put_varint(out, stored__round__get_packed_size(&m));
    pack(&m.base, out);
    (void)buf_reserve(out, total);
    for (size_t s = 0; s < r->n_shards; s++)
        buf_put(out, r->parts[s].entries.data, r->parts[s].entries.len);
}

bool round_decode(struct bytes in, uint64_t number, struct round *out)
{
    if (in.len == 0)
        return false;
    struct reader r = reader_of(in);
    Stored__Round *m = unpack(&stored__round__descriptor, reader_bytes(&r));
    if (!m)
        return false;
    bool ok =
        m->n_parts > 0 && m->n_parts <= CLUSTER_SHARDS_MAX && m->chain > 0 && m->chain <= number;
    out->number = number;
    out->chain = m->chain;
    out->writer = m->writer <= ARCHIVE_WRITER_FOLLOWING ? m->writer : ARCHIVE_WRITER_UNKNOWN;
    out->n_shards = ok ? m->n_parts : 0;
    for (size_t s = 0; ok && s < m->n_parts; s++) {
        struct archive_part *p = &out->parts[s];
        p->first = m->parts[s]->first;
        p->entries = reader_take(&r, (size_t)m->parts[s]->bytes);
        out->since[s] = m->parts[s]->since;
        ok = r.ok && point_decode(m->parts[s]->last, &p->last) && out->since[s] <= p->first &&
             fork_decode(m->parts[s]->fork, s, &p->fork) && part_is_whole(p);
    }
    stored__round__free_unpacked(m, NULL);
    return ok && reader_left(&r) == 0;
}

bool part_is_whole(const struct archive_part *p)
{
    uint64_t n = 0;
    struct reader r = reader_of(p->entries);
    for (; r.ok && r.p != r.end; n++)
        (void)reader_bytes(&r);
    return r.ok && p->first > 0 && p->first <= INT64_MAX && p->first - 1 + n == p->last.index;
}

void part_skip_to(struct archive_part *p, struct archive_point end)
{
    if (p->last.index < end.index) {
        *p = (struct archive_part){.first = end.index + 1, .last = end, .fork = p->fork};
        return;
    }
    struct reader r = reader_of(p->entries);
    for (; p->first <= end.index; p->first++)
        (void)reader_bytes(&r);
    p->entries = bytes_of(r.p, reader_left(&r));
    /* Two reports of one point add up. */
    if (p->last.index == end.index && p->last.digest == 0)
        p->last.digest = end.digest;
    if (p->last.index == end.index && p->last.clock_ms < end.clock_ms)
        p->last.clock_ms = end.clock_ms;
}
