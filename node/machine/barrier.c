#include "erase.h"

#include <base/hash.h>

/* 128 bits: each new identity of the cluster is compared with all barriers of its shard. */
static struct bytes barrier_key(struct machine *m, struct identity id)
{
    uint64_t first = identity_hash(id);
    (void)key_of_number(m, 'Z', first);
    buf_put_u64(&m->key, hash64_seed(id.value, hash_u64(first)));
    return buf_bytes(&m->key);
}

bool barrier_get(struct machine *m, struct identity id, struct barrier *out)
{
    struct bytes value;
    *out = (struct barrier){0};
    if (m->barriers == 0 || !store_get(m->o.store, barrier_key(m, id), &value))
        return false;
    struct reader r = reader_of(value);
    out->next_version = reader_u32(&r);
    out->owner = reader_u64(&r);
    out->erased = reader_varint(&r);
    out->until = reader_zigzag(&r);
    out->messages = reader_varint(&r);
    if (!never_links_take(&r, &m->scratch, &out->tags, &out->n_tags))
        machine_damaged(m, "barrier");
    return true;
}

void barrier_put(struct machine *m, struct identity id, const struct barrier *b)
{
    buf_reset(&m->row);
    buf_put_u32(&m->row, b->next_version);
    buf_put_u64(&m->row, b->owner);
    buf_put_varint(&m->row, b->erased);
    buf_put_zigzag(&m->row, b->until);
    buf_put_varint(&m->row, b->messages);
    never_links_put(&m->row, b->tags, b->n_tags);
    store_put(m->o.store, barrier_key(m, id), buf_bytes(&m->row));
    m->barriers++;
    m->dirty = true;
}

void barrier_put_messages(struct machine *m, one_id number, struct bytes entries)
{
    struct memory memory;
    struct bytes value;
    if (store_get(m->o.store, key_of_number(m, 'z', number), &value))
        return;
    memory_import(m, entries, &memory);
    buf_reset(&m->row);
    memory_put(&m->row, &memory);
    store_put(m->o.store, key_of_number(m, 'z', number), buf_bytes(&m->row));
}

static bool get_messages(struct machine *m, const struct barrier *b, struct memory *out)
{
    struct bytes value = {0};
    if (b->messages == 0)
        return false;
    (void)store_get(m->o.store, key_of_number(m, 'z', b->messages), &value);
    struct reader r = reader_of(value);
    if (memory_take(&r, out))
        return true;
    machine_damaged(m, "message ids of a barrier");
    return false;
}

/* An event without a time of its own is as new as its replay, so message ids count, too. */
enum refusal barrier_refusal(struct machine *m, const struct barrier *b, const struct command *c)
{
    struct memory memory;
    bool is_old = b->erased && c->ts <= b->until && c->mandate != MANDATE_FORCE;
    bool is_known =
        get_messages(m, b, &memory) && memory_has(m, &memory, hash64_seed(c->message_id, c->scope));
    if (!is_old && !is_known)
        return REFUSAL_NONE;
    if (!b->erased)
        return REFUSAL_FREED;
    erase_mark_files(m);
    return REFUSAL_ERASED;
}

void barrier_bind(struct machine *m, const struct barrier *b, struct profile *p, struct identity id)
{
    struct memory memory;
    if (get_messages(m, b, &memory))
        memory_copy(m, &memory, &p->memory);
    profile_bind(m, p, id, b->next_version);
    p->rec.ids[0].tags = b->tags;
    p->rec.ids[0].n_tags = b->n_tags;
}
