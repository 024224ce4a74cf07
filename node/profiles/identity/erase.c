/* A notice: u8 cause, if that has NAMES_SCHEMA the varint number of the schema, u64 One-ID of its
 * record, u64 owner, zigzag until, message ids (memory.h), then to its end: identity, varint
 * version, never-link tags. It comes from another shard: all fields are validated. */
#include "erase.h"
#include "causes.h"
#include "number_set.h"
#include "records.h"
#include "row_holds.h"
#include "sent_rows.h"

enum cause { CAUSE_FREED = 1, CAUSE_DISCARDED, CAUSE_ERASED, CAUSE_UNDONE };
enum { NAMES_SCHEMA = 0x80 };

struct notice {
    enum cause cause;
    uint64_t schema;
    one_id number, owner;
    msec_t until;
    struct bytes messages;
    struct record rec; /* its identities */
};

static const struct memory NO_MESSAGES;

/* Otherwise only the identities' own shards hear of it. */
static bool removes_person(const struct notice *n)
{
    return n->cause == CAUSE_DISCARDED || n->cause == CAUSE_ERASED;
}

static struct bytes notice_key(struct machine *m, one_id id)
{
    return key_of_part(m, KIND_NOTICE, id, 0, 0);
}

static struct bytes receipt_key(struct machine *m, one_id id)
{
    return key_of_part(m, KIND_RECEIPT, id, 0, 0);
}

void erase_mark_files(struct machine *m)
{
    m->erasures++;
    m->dirty = true;
}

void erase_mark_undone(struct machine *m)
{
    if (machine_rules(m) >= RULES_ONE_MODEL)
        erase_mark_files(m);
}

static void mark_files_of(struct machine *m, const struct notice *n)
{
    if (removes_person(n))
        erase_mark_files(m);
    else if (n->cause == CAUSE_UNDONE)
        erase_mark_undone(m);
}

/* --- notices --- */

/* An identity keeps the tags that bar it from its earlier owners. */
static void put_id(struct machine *m, struct buf *out, const struct record_id *id)
{
    struct never_link *tags = arena_must(&m->scratch, id->n_tags * sizeof *tags);
    size_t n = 0;
    for (size_t i = 0; i < id->n_tags; i++) {
        if (id->tags[i].is_free)
            tags[n++] = id->tags[i];
    }
    identity_put(out, id->id);
    buf_put_varint(out, id->version);
    never_links_put(out, tags, n);
}

static bool notice_decode(struct machine *m, struct bytes in, struct notice *out)
{
    struct reader r = reader_of(in);
    unsigned head = reader_u8(&r);
    *out = (struct notice){.cause = (enum cause)(head & ~(unsigned)NAMES_SCHEMA)};
    out->schema = head & NAMES_SCHEMA ? reader_varint(&r) : 0;
    out->number = reader_u64(&r);
    out->owner = reader_u64(&r);
    out->until = reader_zigzag(&r);
    if (!memory_take_entries(&r, &out->messages))
        return false;
    while (reader_left(&r) > 0) {
        struct record_id id = {0};
        uint64_t version = identity_take(&r, &id.id) ? reader_varint(&r) : UINT64_MAX;
        if (version >= INT32_MAX || !never_links_take(&r, &m->scratch, &id.tags, &id.n_tags))
            return false;
        id.version = (uint32_t)version;
        record_add_id(&out->rec, &m->scratch, &id);
    }
    return out->cause >= CAUSE_FREED && out->cause <= CAUSE_UNDONE && out->number && out->owner;
}

/* Borrows from the store. */
static bool notice_get(struct machine *m, one_id id, struct bytes *row, struct notice *out)
{
    if (store_get(m->o.store, notice_key(m, id), row) && notice_decode(m, *row, out))
        return true;
    machine_damaged(m, "notice");
    return false;
}

/* --- beginning --- */

static void begin(struct machine *m, struct profile *p, const struct notice *n,
                  const struct memory *memory)
{
    struct buf out = {0};
    bool names_schema = machine_rules(m) >= RULES_NAMED_SCHEMA;
    buf_put_u8(&out, (uint8_t)(n->cause | (names_schema ? NAMES_SCHEMA : 0)));
    if (names_schema)
        buf_put_varint(&out, schema_number(m));
    buf_put_u64(&out, p->id);
    buf_put_u64(&out, n->owner);
    buf_put_zigzag(&out, n->until);
    if (n->cause == CAUSE_ERASED)
        memory_export_erased(m, memory, records_hashes(m, p->rec.book), &out);
    else
        memory_export(m, memory, &out);
    overflow_fetch_ids(m, &p->rec);
    for (size_t i = 0; i < p->rec.n_ids; i++)
        put_id(m, &out, &p->rec.ids[i]);
    store_put(m->o.store, notice_key(m, p->id), buf_bytes(&out));
    buf_free(&out);
    if (removes_person(n)) {
        emit_erase(m, p->id);
        if (!p->rec.is_walk_in)
            causes_give(m, INDEX_CAUSE_ERASE, p->id, 0);
        erase_mark_files(m);
    }
    p->rec.epoch++;
    profile_move(m, p, PROFILE_ERASING);
    profile_save(m, p);
}

static void put_receipt(struct machine *m, one_id id, const Oneid__V1__Receipt *r)
{
    buf_reset(&m->row);
    generated_pack(&r->base, &m->row);
    store_put(m->o.store, receipt_key(m, id), buf_bytes(&m->row));
}

void erase_person(struct machine *m, struct profile *p, const struct command *c)
{
    struct notice n = {
        .cause = CAUSE_ERASED, .owner = p->id, .until = c->forever ? INT64_MAX : m->clock};
    overflow_fetch_ids(m, &p->rec);
    Oneid__V1__Receipt r = {GENERATED(receipt),
                            .at = m->clock,
                            .by = binary_of_bytes(c->source),
                            .forever = c->forever,
                            .identities = p->rec.n_ids - record_count(&p->rec, NAMESPACE_FORMER),
                            .messages = memory_count(&p->memory)};
    put_receipt(m, p->id, &r);
    begin(m, p, &n, &p->memory);
}

void erase_again(struct machine *m, struct profile *p, Oneid__V1__Receipt receipt)
{
    overflow_fetch_ids(m, &p->rec);
    receipt.repeated_for = 1 + p->rec.n_ids - record_count(&p->rec, NAMESPACE_FORMER);
    if (receipt.identities == 0 && receipt.messages == 0) {
        receipt.identities = receipt.repeated_for - 1;
        receipt.messages = memory_count(&p->memory);
    }
    receipt.n_marks = 0;
    put_receipt(m, p->id, &receipt);
    begin(m, p, &(struct notice){.cause = CAUSE_ERASED, .owner = p->id}, &p->memory);
}

void erase_discard(struct machine *m, struct profile *p)
{
    begin(m, p, &(struct notice){.cause = CAUSE_DISCARDED, .owner = p->id}, &NO_MESSAGES);
}

void erase_freed(struct machine *m, struct profile *freed, const struct profile *owner,
                 bool with_messages)
{
    begin(m, freed, &(struct notice){.cause = CAUSE_FREED, .owner = owner->id},
          with_messages ? &owner->memory : &NO_MESSAGES);
}

void erase_released(struct machine *m, struct profile *released)
{
    begin(m, released, &(struct notice){.cause = CAUSE_UNDONE, .owner = released->id},
          &NO_MESSAGES);
}

uint64_t erase_count_released(struct machine *m)
{
    uint64_t n = 0;
    for (size_t i = 0; i < m->flight.cap; i++) {
        struct bytes row;
        one_id id = m->flight.slots[i].profile;
        if (id && store_get(m->o.store, notice_key(m, id), &row) && row.len > 0)
            n += (row.data[0] & ~(unsigned)NAMES_SCHEMA) == CAUSE_UNDONE;
    }
    return n;
}

/* --- FORGET --- */

static bool names_any(struct machine *m, one_id merging, const struct number_set *digests)
{
    struct profile p;
    if (!profile_load(m, merging, &p) || p.rec.state != PROFILE_MERGING)
        return false;
    overflow_fetch_ids(m, &p.rec);
    for (size_t i = 0; i < p.rec.n_ids; i++) {
        if (number_set_has(digests, identity_digest(p.rec.ids[i].id)))
            return true;
    }
    return number_set_has(digests, identity_digest(p.rec.evid_a));
}

/* Finds an unfinished merge that still holds one of the identities. Returns the oldest, so that all
 * replicas agree; 0: none. */
static one_id find_leftover(struct machine *m, const struct notice *n)
{
    struct number_set digests = number_set_new(&m->scratch, 2 * n->rec.n_ids);
    one_id oldest = 0;
    for (size_t i = 0; i < n->rec.n_ids; i++) {
        struct identity id = n->rec.ids[i].id;
        struct barrier_key key;
        one_id freed;
        digests.items[digests.n++] = identity_digest(id);
        if (id.ns == NAMESPACE_FORMER && former_parse(id, &freed, &key))
            digests.items[digests.n++] = key.digest;
    }
    number_set_seal(&digests);
    for (size_t i = 0; i < m->flight.cap; i++) {
        one_id id = m->flight.slots[i].profile;
        if (id && (!oldest || id < oldest) && names_any(m, id, &digests))
            oldest = id;
    }
    return oldest;
}

static void put_barrier(struct machine *m, const struct notice *n, const struct record_id *id)
{
    struct barrier b;
    (void)barrier_get(m, id->id, &b);
    if (b.next_version > id->version) /* a late copy: it may have a new owner */
        return;
    b.next_version = id->version + 1;
    if (n->cause == CAUSE_FREED || n->cause == CAUSE_ERASED)
        b.owner = n->owner;
    b.tags = id->tags;
    b.n_tags = id->n_tags;
    if (n->cause == CAUSE_ERASED) {
        b.erased = n->number;
        b.until = n->until;
    } else if (b.until == INT64_MAX) { /* a forced link has ended "forever" */
        b.until = m->clock;
    }
    if (n->messages.len > 0) {
        b.messages = n->number;
        barrier_put_messages(m, n->number, n->messages);
    }
    barrier_put(m, barrier_key_of(id->id), &b);
    store_del(m->o.store, key_of_identity(m, id->id));
}

/* Events of a former identity were the erased person's until it was freed. */
static void forget_former(struct machine *m, const struct notice *n, struct identity former)
{
    struct barrier_key key;
    struct barrier b;
    one_id freed;
    if (n->cause != CAUSE_ERASED || !former_parse(former, &freed, &key))
        return;
    refused_forget(m, key.digest);
    msec_t freed_at = ONE_ID_EPOCH_MS + (msec_t)one_id_lamport(freed);
    row_holds_forget(m, key.digest, freed_at);
    sent_rows_forget(m, key.digest, freed_at);
    if (machine_rules(m) >= RULES_WITHDRAWALS) /* a row for undos may name the former itself */
        refused_forget(m, identity_digest(former));
    if (!barrier_get_by_key(m, key, &b))
        return;
    if (b.messages == freed)
        b.owner = n->number;
    if (b.until < freed_at || b.messages == freed)
        b.erased = n->number;
    if (b.until < freed_at)
        b.until = freed_at;
    barrier_put(m, key, &b);
}

static void forget(struct machine *m, const struct notice *n, const struct record_id *id)
{
    if (id->id.ns == NAMESPACE_FORMER) {
        forget_former(m, n, id->id);
        return;
    }
    if (machine_owns(m, slot_of_identity(id->id)))
        put_barrier(m, n, id);
    if (n->cause != CAUSE_ERASED)
        return;
    refused_forget(m, identity_digest(id->id));
    row_holds_forget(m, identity_digest(id->id), n->until);
    sent_rows_forget(m, identity_digest(id->id), n->until);
}

void erase_forget(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out)
{
    (void)arena;
    struct notice n = {.cause = CAUSE_ERASED};
    if (c->content.len > 0 && !notice_decode(m, c->content, &n)) {
        reply_fail(out, ERR_MALFORMED, "the notice to forget is malformed");
        return;
    }
    mark_files_of(m, &n);
    /* Under an older schema a copy of a record is a plain event, whose id the notice lacks. */
    if (n.schema > schema_number(m)) {
        *out = (struct reply){.status = REPLY_BUSY, .other = n.number};
        return;
    }
    one_id leftover = removes_person(&n) && n.rec.n_ids > 0 ? find_leftover(m, &n) : 0;
    if (leftover) {
        *out = (struct reply){.status = REPLY_BUSY, .other = leftover};
        return;
    }
    for (size_t i = 0; i < n.rec.n_ids; i++)
        forget(m, &n, &n.rec.ids[i]);
    *out = (struct reply){.status = REPLY_OK, .cursor = m->erasures};
}

/* --- DONE --- */

static bool sign_receipt(struct machine *m, one_id id, struct bytes marks)
{
    struct reader in = reader_of(marks);
    struct bytes row;
    struct error err;
    Oneid__V1__Receipt *r = store_get(m->o.store, receipt_key(m, id), &row)
                                ? receipt_decode(row, &m->scratch, &err)
                                : NULL;
    if (!r) {
        machine_damaged(m, "receipt");
        return false;
    }
    r->marks = arena_must(&m->scratch, CLUSTER_SHARDS_MAX * sizeof *r->marks);
    for (r->n_marks = 0; reader_left(&in) > 0 && r->n_marks < CLUSTER_SHARDS_MAX;)
        r->marks[r->n_marks++] = reader_varint(&in);
    if (!in.ok || r->n_marks < split_founding_shards(m))
        return false;
    while (r->n_marks <= m->o.shard) /* it has forked since the FORGETs */
        r->marks[r->n_marks++] = 0;
    r->marks[m->o.shard] = m->erasures; /* the notice is deleted only now */
    put_receipt(m, id, r);
    return true;
}

void erase_finish(struct machine *m, struct profile *p, struct bytes marks, struct reply *out)
{
    struct bytes row;
    struct notice n;
    if (!notice_get(m, p->id, &row, &n))
        return;
    mark_files_of(m, &n);
    if (n.cause == CAUSE_ERASED && !sign_receipt(m, p->id, marks)) {
        reply_fail(out, ERR_MALFORMED, "the shards' erasure counts are malformed");
        return;
    }
    store_del(m->o.store, notice_key(m, p->id));
    profile_move(m, p, removes_person(&n) ? PROFILE_ERASED : PROFILE_ABSENT);
    profile_save(m, p);
}

/* --- reads --- */

/* Any shard may have refused rows, unfinished merges or log entries of an erased person. Routers of
 * earlier releases go by the list alone, which has the founding shards in their order. False: no
 * memory. */
static bool list_all_shards(const struct machine *m, struct arena *arena, struct reply *out)
{
    uint16_t n = split_founding_shards(m);
    out->reason = REFUSAL_ERASED;
    out->members = arena_alloc(arena, n * sizeof *out->members);
    for (shard_id i = 0; out->members && i < n; i++)
        out->members[out->n_members++] = slot_range_at_founding(i, n).first;
    return out->members != NULL;
}

/* Freed identities concern only their own shards. */
static bool list_slots(struct machine *m, const struct notice *n, struct arena *arena,
                       struct reply *out)
{
    struct number_set slots = number_set_new(&m->scratch, n->rec.n_ids);
    for (size_t i = 0; i < n->rec.n_ids; i++)
        slots.items[slots.n++] = slot_of_identity(n->rec.ids[i].id);
    number_set_seal(&slots);
    out->members = arena_alloc(arena, (slots.n + 1) * sizeof *out->members);
    for (size_t i = 0; out->members && i < slots.n; i++) {
        if (i == 0 || slots.items[i] != slots.items[i - 1])
            out->members[out->n_members++] = slots.items[i];
    }
    return out->members != NULL;
}

void erase_reply(struct machine *m, const struct profile *p, bool want_notice, struct arena *arena,
                 struct reply *out)
{
    struct bytes row;
    struct notice n;
    *out = (struct reply){.status = p->rec.state == PROFILE_ERASED ? REPLY_ERASED : REPLY_ERASING,
                          .profile = p->id,
                          .epoch = p->rec.epoch};
    if (p->rec.is_undone) {
        *out = (struct reply){.status = REPLY_ABSENT};
        return;
    }
    if (out->status == REPLY_ERASED || !want_notice || !notice_get(m, p->id, &row, &n))
        return;
    out->content = arena_copy(arena, row);
    if (!out->content.data ||
        !(removes_person(&n) ? list_all_shards(m, arena, out) : list_slots(m, &n, arena, out)))
        reply_fail(out, ERR_NOMEM, "no memory for the notice");
}

void erase_pack_receipt(struct machine *m, one_id id, struct arena *arena, struct reply *out)
{
    struct bytes row;
    if (!store_get(m->o.store, receipt_key(m, id), &row))
        return;
    out->content = arena_copy(arena, row);
    if (!out->content.data)
        reply_fail(out, ERR_NOMEM, "no memory for the receipt");
}

bool erase_read_notice(struct machine *m, one_id id, struct record *ids, struct bytes *messages)
{
    struct bytes row;
    struct notice n;
    if (!notice_get(m, id, &row, &n) || !notice_decode(m, arena_must_copy(&m->scratch, row), &n))
        return false;
    *ids = n.rec;
    *messages = n.messages;
    return true;
}
