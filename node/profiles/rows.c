#include "machine_internal.h"

#include <stdio.h>
#include <stdlib.h>

static void put_big_endian(uint8_t *p, uint64_t v, size_t width)
{
    for (size_t i = width; i-- > 0;)
        *p++ = (uint8_t)(v >> 8 * i);
}

struct bytes key_of_number(struct machine *m, enum kind kind, uint64_t number)
{
    buf_reset(&m->key);
    uint8_t *p = buf_reserve(&m->key, 1 + 8);
    p[0] = (uint8_t)kind;
    bytes_store_u64(p + 1, __builtin_bswap64(number));
    m->key.len = 1 + 8;
    return buf_bytes(&m->key);
}

struct bytes key_of_part(struct machine *m, enum kind kind, uint64_t number, uint32_t part,
                         size_t width)
{
    key_of_number(m, kind, number);
    uint8_t *p = buf_reserve(&m->key, 1 + width);
    p[0] = (uint8_t)(kind >> 8);
    put_big_endian(p + 1, part, width);
    m->key.len += 1 + width;
    return buf_bytes(&m->key);
}

/* --- index entries --- */

struct bytes key_of_identity(struct machine *m, struct identity id)
{
    buf_reset(&m->key);
    buf_put_u8(&m->key, KIND_INDEX_ENTRY);
    buf_put_u32(&m->key, id.ns);
    buf_put(&m->key, id.value.data, id.value.len);
    return buf_bytes(&m->key);
}

bool entry_decode(struct bytes value, struct entry *out)
{
    struct reader r = reader_of(value);
    out->profile = reader_u64(&r);
    out->version = reader_u32(&r);
    return r.ok && reader_left(&r) == 0 && out->profile != 0;
}

bool entry_is_foreign(const struct machine *m, struct identity id)
{
    return m->split.has_foreign && !machine_owns(m, slot_of_identity(id));
}

bool entry_get(struct machine *m, struct identity id, struct entry *out)
{
    struct bytes value;
    if (entry_is_foreign(m, id) || !store_get(m->o.store, key_of_identity(m, id), &value))
        return false;
    if (entry_decode(value, out))
        return true;
    machine_damaged(m, "index entry");
    return false;
}

void entry_put(struct machine *m, struct identity id, struct entry e)
{
    uint8_t value[12];
    for (size_t i = 0; i < 8; i++)
        value[i] = (uint8_t)(e.profile >> 8 * i);
    for (size_t i = 0; i < 4; i++)
        value[8 + i] = (uint8_t)(e.version >> 8 * i);
    store_put(m->o.store, key_of_identity(m, id), bytes_of(value, sizeof value));
}

void entry_repair(struct machine *m, struct identity id, struct entry e)
{
    struct entry now;
    if (entry_get(m, id, &now) && now.version < e.version)
        entry_put(m, id, e);
}

void entry_drop(struct machine *m, struct identity id, one_id p)
{
    struct entry now;
    if (entry_get(m, id, &now) && now.profile == p)
        store_del(m->o.store, key_of_identity(m, id));
}

/* --- facts --- */

struct bytes facts_joined(struct machine *m, struct bytes a, struct bytes b)
{
    if (b.len == 0)
        return arena_must_copy(&m->scratch, a);
    buf_reset(&m->join);
    facts_join(a, b, &m->join);
    return arena_must_copy(&m->scratch, buf_bytes(&m->join));
}

/* By halves: a long part is copied log n times, not n times. */
static void fold_into(const struct bytes *parts, size_t n, struct buf *out)
{
    struct buf left = {0}, right = {0};
    if (n <= 2) {
        facts_join(parts[0], n == 2 ? parts[1] : bytes_of(NULL, 0), out);
        return;
    }
    fold_into(parts, n / 2, &left);
    fold_into(parts + n / 2, n - n / 2, &right);
    facts_join(buf_bytes(&left), buf_bytes(&right), out);
    buf_free(&left);
    buf_free(&right);
}

struct bytes facts_folded(struct machine *m, const struct bytes *parts, size_t n)
{
    buf_reset(&m->join);
    if (n > 0)
        fold_into(parts, n, &m->join);
    return arena_must_copy(&m->scratch, buf_bytes(&m->join));
}

struct bytes facts_built(struct machine *m, struct facts_builder *b)
{
    buf_reset(&m->join);
    if (!facts_builder_finish(b, &m->join)) {
        fputs("oneid: the machine built invalid facts\n", stderr);
        abort();
    }
    return arena_must_copy(&m->scratch, buf_bytes(&m->join));
}

struct bytes facts_of_identity(struct machine *m, struct identity id)
{
    struct fact f = {.kind = FACT_HAS, .name = id.ns, .type = FACT_NUMBER, .number = 1};
    struct facts_builder b;
    facts_builder_init(&b, &m->scratch);
    facts_builder_add(&b, &f);
    return facts_built(m, &b);
}
