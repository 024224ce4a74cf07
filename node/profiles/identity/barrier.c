#include "copies.h"
#include "erase.h"
#include "past.h"

#include <base/hash.h>

#include <inttypes.h>
#include <stdio.h>

enum { HEX = 16, FORMER_TAIL = 3 * HEX + 1 };

struct barrier_key barrier_key_of(struct identity id)
{
    uint64_t digest = identity_digest(id);
    return (struct barrier_key){digest, hash64_seed(id.value, hash_u64(digest))};
}

struct identity former_of(struct machine *m, struct identity id, one_id number)
{
    return former_of_key(m, id.ns, barrier_key_of(id), number);
}

struct identity former_of_key(struct machine *m, name_id ns, struct barrier_key key, one_id number)
{
    char name[NAME_MAX_LEN + FORMER_TAIL + 2];
    (void)snprintf(name, sizeof name, "%s-%016" PRIx64 "-%016" PRIx64 "%016" PRIx64,
                   view_namespace(m, ns), number, key.digest, key.check);
    return (struct identity){NAMESPACE_FORMER, arena_must_copy(&m->scratch, bytes_of_str(name))};
}

bool former_parse(struct identity former, one_id *number, struct barrier_key *key)
{
    if (former.value.len < FORMER_TAIL)
        return false;
    const uint8_t *tail = former.value.data + former.value.len - FORMER_TAIL,
                  *hashes = tail + HEX + 1;
    return one_id_parse(bytes_of(tail, HEX), number) &&
           one_id_parse(bytes_of(hashes, HEX), &key->digest) &&
           one_id_parse(bytes_of(hashes + HEX, HEX), &key->check);
}

struct bytes former_namespace(struct identity former)
{
    size_t len = former.value.len;
    return bytes_of(former.value.data, len > FORMER_TAIL ? len - FORMER_TAIL - 1 : 0);
}

static struct bytes row_key(struct machine *m, struct barrier_key key)
{
    (void)key_of_number(m, KIND_BARRIER, key.digest);
    buf_put_u64(&m->key, key.check);
    return buf_bytes(&m->key);
}

bool barrier_get(struct machine *m, struct identity id, struct barrier *out)
{
    *out = (struct barrier){0};
    return m->barriers > 0 && barrier_find(m, barrier_key_of(id), out);
}

bool barrier_find(struct machine *m, struct barrier_key key, struct barrier *out)
{
    return barrier_get_by_key(m, key, out) ||
           (m->has_digest_barriers &&
            barrier_get_by_key(m, (struct barrier_key){key.digest, 0}, out));
}

void barrier_expect_digests(struct machine *m)
{
    if (!m->has_digest_barriers)
        barrier_put(m, (struct barrier_key){0}, &(struct barrier){0});
    m->has_digest_barriers = true;
}

void barrier_load(struct machine *m)
{
    struct barrier b;
    m->has_digest_barriers = m->barriers > 0 && barrier_get_by_key(m, (struct barrier_key){0}, &b);
}

bool barrier_get_by_key(struct machine *m, struct barrier_key key, struct barrier *out)
{
    struct bytes value;
    *out = (struct barrier){0};
    if (!store_get(m->o.store, row_key(m, key), &value))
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

/* Within one version, only erases change a barrier. */
bool barrier_is_newer(const struct barrier *a, const struct barrier *b)
{
    if (a->next_version != b->next_version)
        return a->next_version > b->next_version;
    if (a->until != b->until)
        return a->until > b->until;
    return a->erased != 0 && a->owner == a->erased && b->owner != b->erased;
}

void barrier_put(struct machine *m, struct barrier_key key, const struct barrier *b)
{
    buf_reset(&m->row);
    buf_put_u32(&m->row, b->next_version);
    buf_put_u64(&m->row, b->owner);
    buf_put_varint(&m->row, b->erased);
    buf_put_zigzag(&m->row, b->until);
    buf_put_varint(&m->row, b->messages);
    never_links_put(&m->row, b->tags, b->n_tags);
    store_put(m->o.store, row_key(m, key), buf_bytes(&m->row));
    m->barriers++;
    m->dirty = true;
}

static void put_messages(struct machine *m, one_id number, const struct memory *memory)
{
    buf_reset(&m->row);
    memory_put(&m->row, memory);
    store_put(m->o.store, key_of_number(m, KIND_BARRED_MESSAGES, number), buf_bytes(&m->row));
}

void barrier_put_messages(struct machine *m, one_id number, struct bytes entries)
{
    struct memory memory;
    struct bytes value;
    if (store_get(m->o.store, key_of_number(m, KIND_BARRED_MESSAGES, number), &value))
        return;
    memory_import(m, entries, &memory);
    put_messages(m, number, &memory);
}

static bool get_messages(struct machine *m, const struct barrier *b, struct memory *out)
{
    struct bytes value = {0};
    if (b->messages == 0)
        return false;
    (void)store_get(m->o.store, key_of_number(m, KIND_BARRED_MESSAGES, b->messages), &value);
    struct reader r = reader_of(value);
    if (memory_take(&r, out))
        return true;
    machine_damaged(m, "message ids of a barrier");
    return false;
}

bool barrier_find_messages(struct machine *m, one_id number, struct memory *out)
{
    struct bytes value;
    *out = (struct memory){0};
    return store_get(m->o.store, key_of_number(m, KIND_BARRED_MESSAGES, number), &value) &&
           get_messages(m, &(struct barrier){.messages = number}, out);
}

void barrier_join_messages(struct machine *m, one_id number, struct memory *more)
{
    struct memory memory;
    (void)barrier_find_messages(m, number, &memory);
    (void)memory_join(m, &memory, more);
    put_messages(m, number, &memory);
}

uint64_t barrier_count_messages(struct machine *m, const struct barrier *b)
{
    struct memory memory;
    return get_messages(m, b, &memory) ? memory_count(&memory) : 0;
}

bool barrier_has_message(struct machine *m, const struct barrier *b, const struct command *c)
{
    struct memory memory;
    struct record_message r;
    if (!get_messages(m, b, &memory))
        return false;
    uint64_t message = hash64_seed(c->message_id, c->scope);
    if (memory_has(m, &memory, message) || memory_has(m, &memory, copies_spared_hash(message)))
        return true;
    /* It may have counted before the schema had the key, or be a version of an erased record. */
    return c->record.len > 0 && record_message_decode(c->record, &r) && r.key.len > 0 &&
           (memory_has(m, &memory, r.plain_message) ||
            memory_has(m, &memory, copies_spared_hash(r.plain_message)) ||
            (b->owner == b->erased && memory_has(m, &memory, sheet_hash(r.event, r.key))));
}

/* An event without its own time gets the time of its replay, so message ids are checked too. */
enum refusal barrier_refusal(struct machine *m, const struct barrier *b, const struct command *c)
{
    bool is_old = b->erased && c->ts <= b->until && c->mandate != MANDATE_FORCE;
    /* A relink lacks the id and the key by which the barrier would know its message. A list's
     * row lacks a time. */
    is_old = is_old || ((c->is_relink || c->spares_erased) && b->erased && b->owner == b->erased);
    if (!is_old && !barrier_has_message(m, b, c))
        return REFUSAL_NONE;
    if (b->erased)
        erase_mark_files(m);
    return is_old || b->owner == b->erased ? REFUSAL_ERASED : REFUSAL_FREED;
}

bool barrier_is_former_number(struct machine *m, const struct barrier *b, struct identity id)
{
    if (b->owner == 0 || b->owner == b->erased || machine_rules(m) < RULES_SENT_ROWS)
        return false;
    const struct schema_namespace *ns = schema_namespace_by_id(m->o.schema, id.ns);
    return ns && ns->keeps_newest;
}

void barrier_bind(struct machine *m, const struct barrier *b, struct profile *p, struct identity id)
{
    struct memory memory;
    if (get_messages(m, b, &memory))
        memory_copy(m, &memory, &p->memory);
    profile_bind(m, p, id, b->next_version);
    p->rec.ids[0].tags = b->tags;
    p->rec.ids[0].n_tags = b->n_tags;
    if (b->owner || b->erased)
        past_note(m, b, p);
}
