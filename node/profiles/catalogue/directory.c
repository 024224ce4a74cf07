/* The directory, at shard 0. Each change takes the next version, and moves its entry to the row of
 * that version. So the changes since a version need no scan, which would walk the whole memtable.
 *
 *   'K'                    the head
 *   'K' 'n' u8 kind, name  u64 version of the entry
 *   'K' 'v' be64 version   u8 form, DirectoryEntry */
#include "machine_internal.h"

#include <cluster/generation.h>
#include <cluster/rules.h>
#include <proto/directory.h>

#include <assert.h>

enum { ROW_VERSION = 1, PAGE_ENTRIES = 1000, PAGE_BYTES = 256 << 10, PAGE_VERSIONS = 8192 };
enum { BY_NAME = 'n', BY_VERSION = 'v' };

struct directory_head {
    uint64_t version;
    uint64_t floor;   /* an older copy has missed a forgotten removal, or a resume */
    uint64_t resumed; /* the generation of the last resume */
    uint64_t bytes, counts[DIRECTORY_KIND_END];
    uint64_t webhooks[DIRECTORY_WEBHOOKS_MAX]; /* their versions, in order; then zeros */
};

/* --- rows --- */

static struct directory_head get_head(struct machine *m)
{
    struct directory_head h = {0};
    struct bytes row;
    if (!store_get(m->o.store, kind_key(KIND_DIRECTORY), &row))
        return h;
    struct reader r = reader_of(row);
    (void)reader_u8(&r);
    h.version = reader_varint(&r);
    h.floor = reader_varint(&r);
    h.resumed = reader_varint(&r);
    h.bytes = reader_varint(&r);
    for (size_t kind = 1; kind < DIRECTORY_TEMPLATE; kind++)
        h.counts[kind] = reader_varint(&r);
    for (size_t i = 0; i < DIRECTORY_WEBHOOKS_MAX; i++)
        h.webhooks[i] = reader_varint(&r);
    if (reader_left(&r) > 0)
        h.counts[DIRECTORY_TEMPLATE] = reader_varint(&r);
    if (!machine_knows_row(m, row, ROW_VERSION, "directory") || !r.ok)
        machine_damaged(m, "directory");
    return h;
}

static void put_head(struct machine *m, const struct directory_head *h)
{
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    buf_put_varint(&m->row, h->version);
    buf_put_varint(&m->row, h->floor);
    buf_put_varint(&m->row, h->resumed);
    buf_put_varint(&m->row, h->bytes);
    for (size_t kind = 1; kind < DIRECTORY_TEMPLATE; kind++)
        buf_put_varint(&m->row, h->counts[kind]);
    for (size_t i = 0; i < DIRECTORY_WEBHOOKS_MAX; i++)
        buf_put_varint(&m->row, h->webhooks[i]);
    if (h->counts[DIRECTORY_TEMPLATE] > 0) /* earlier rules have a head without it */
        buf_put_varint(&m->row, h->counts[DIRECTORY_TEMPLATE]);
    store_put(m->o.store, kind_key(KIND_DIRECTORY), buf_bytes(&m->row));
}

static struct bytes key_of_name(struct machine *m, uint32_t kind, ProtobufCBinaryData name)
{
    buf_reset(&m->key);
    buf_put_u8(&m->key, KIND_DIRECTORY);
    buf_put_u8(&m->key, BY_NAME);
    buf_put_u8(&m->key, (uint8_t)kind);
    buf_put(&m->key, name.data, name.len);
    return buf_bytes(&m->key);
}

static struct bytes key_of_version(struct machine *m, uint64_t version)
{
    buf_reset(&m->key);
    buf_put_u8(&m->key, KIND_DIRECTORY);
    buf_put_u8(&m->key, BY_VERSION);
    buf_put_be64(&m->key, version);
    return buf_bytes(&m->key);
}

/* In the scratch arena. NULL: a later change has replaced it. */
static Oneid__V1__DirectoryEntry *get_version(struct machine *m, uint64_t version)
{
    struct bytes row;
    struct error err;
    Oneid__V1__DirectoryEntry *e = NULL;
    if (!store_get(m->o.store, key_of_version(m, version), &row))
        return NULL;
    if (row.len > 0 && machine_knows_row(m, row, ROW_VERSION, "directory"))
        e = generated_unpack(&oneid__v1__directory_entry__descriptor,
                             bytes_of(row.data + 1, row.len - 1), &m->scratch, &err);
    if (e && e->version == version && directory_kind(e->kind))
        return e;
    machine_damaged(m, "entry of the directory");
    return NULL;
}

/* Also finds a removed one. */
static Oneid__V1__DirectoryEntry *find(struct machine *m, uint32_t kind, ProtobufCBinaryData name)
{
    struct bytes row;
    if (!directory_kind(kind) || name.len > DIRECTORY_NAME_MAX ||
        !store_get(m->o.store, key_of_name(m, kind, name), &row))
        return NULL;
    Oneid__V1__DirectoryEntry *e = row.len == 8 ? get_version(m, bytes_load_u64(row.data)) : NULL;
    if (!e)
        machine_damaged(m, "name in the directory");
    return e;
}

static void put_entry(struct machine *m, const Oneid__V1__DirectoryEntry *e)
{
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    generated_pack(&e->base, &m->row);
    store_put(m->o.store, key_of_version(m, e->version), buf_bytes(&m->row));
    buf_reset(&m->row);
    buf_put_u64(&m->row, e->version);
    store_put(m->o.store, key_of_name(m, e->kind, e->name), buf_bytes(&m->row));
}

/* --- reading --- */

static bool is_served(const struct machine *m, struct reply *out)
{
    if (m->map && machine_rules(m) >= RULES_DIRECTORY)
        return true;
    reply_fail(out, ERR_CONFLICT, "only shard 0 has the directory, from rules 19");
    return false;
}

static uint32_t generation_now(const struct machine *m)
{
    return generation_of_epoch(m->map->epoch);
}

static bool is_suspended(const struct machine *m, const struct directory_head *h,
                         const Oneid__V1__DirectoryEntry *e)
{
    return directory_kind(e->kind)->gives_access && !e->removed &&
           e->generation != generation_now(m) && h->resumed != generation_now(m);
}

static size_t size_of(const Oneid__V1__DirectoryEntry *e)
{
    return e ? e->value.len + e->secret.len : 0;
}

bool directory_rows_has_account(struct machine *m, const char *name)
{
    const Oneid__V1__DirectoryEntry *e =
        find(m, DIRECTORY_ACCOUNT, binary_of_bytes(bytes_of_str(name)));
    return e && !e->removed;
}

static void reply_page(struct machine *m, Oneid__V1__DirectoryPage *page, struct arena *arena,
                       struct reply *out)
{
    struct directory_head h = get_head(m);
    struct buf rows = {0};
    for (size_t i = 0; i < page->n_entries; i++)
        page->entries[i]->suspended = is_suspended(m, &h, page->entries[i]);
    generated_pack(&page->base, &rows);
    reply_copy(out, &out->rows, &rows, arena);
    buf_free(&rows);
}

static void reply_entry(struct machine *m, Oneid__V1__DirectoryEntry *e, struct arena *arena,
                        struct reply *out)
{
    Oneid__V1__DirectoryPage page = {GENERATED(directory_page), .entries = &e,
                                     .n_entries = e != NULL};
    reply_page(m, &page, arena, out);
}

static void reply_webhooks(struct machine *m, struct arena *arena, struct reply *out)
{
    struct directory_head h = get_head(m);
    Oneid__V1__DirectoryEntry *entries[DIRECTORY_WEBHOOKS_MAX];
    Oneid__V1__DirectoryPage page = {GENERATED(directory_page), .entries = entries};
    for (size_t i = 0; i < DIRECTORY_WEBHOOKS_MAX && h.webhooks[i]; i++) {
        Oneid__V1__DirectoryEntry *e = get_version(m, h.webhooks[i]);
        if (e)
            entries[page.n_entries++] = e;
        else
            machine_damaged(m, "webhooks of the directory");
    }
    reply_page(m, &page, arena, out);
}

static void reply_changes(struct machine *m, const Oneid__V1__DirectoryCursor *from,
                          struct arena *arena, struct reply *out)
{
    struct directory_head h = get_head(m);
    Oneid__V1__DirectoryEntry *entries[PAGE_ENTRIES];
    Oneid__V1__DirectoryCursor to = {GENERATED(directory_cursor), .generation = generation_now(m),
                                     .begun = h.version};
    Oneid__V1__DirectoryPage page = {GENERATED(directory_page), .entries = entries, .cursor = &to};
    uint64_t known = !from ? 0 : from->after > from->begun ? from->after : from->begun;
    if (from && from->generation == to.generation && known >= h.floor && known <= h.version) {
        to.after = from->after;
        to.begun = from->begun;
    } else {
        page.from_start = true;
    }
    uint64_t last = h.version - to.after > PAGE_VERSIONS ? to.after + PAGE_VERSIONS : h.version;
    for (size_t size = 0; to.after < last && size < PAGE_BYTES && page.n_entries < PAGE_ENTRIES;) {
        Oneid__V1__DirectoryEntry *e = get_version(m, ++to.after);
        if (e && (!e->removed || e->version > to.begun))
            entries[page.n_entries++] = e;
        size += size_of(e);
    }
    page.more = to.after < h.version;
    reply_page(m, &page, arena, out);
}

void directory_rows_read(struct machine *m, msec_t now_ms, const struct command *c,
                         struct arena *arena, struct reply *out)
{
    struct error err;
    (void)now_ms;
    if (!is_served(m, out))
        return;
    const Oneid__V1__DirectoryQuery *q =
        generated_unpack(&oneid__v1__directory_query__descriptor, c->content, &m->scratch, &err);
    if (!q) {
        reply_fail(out, ERR_INVALID, "change: expected a DirectoryQuery");
    } else if (q->kind == DIRECTORY_WEBHOOK && q->name.len == 0) {
        reply_webhooks(m, arena, out);
    } else if (q->kind || q->name.len) {
        Oneid__V1__DirectoryEntry *e = find(m, q->kind, q->name);
        reply_entry(m, e && !e->removed ? e : NULL, arena, out);
    } else {
        reply_changes(m, q->cursor, arena, out);
    }
}

/* --- writing --- */

/* Takes the next version, and forgets the removal that thereby becomes too old. */
static void advance(struct machine *m, struct directory_head *h)
{
    if (++h->version <= DIRECTORY_REMOVALS_KEPT)
        return;
    const Oneid__V1__DirectoryEntry *e = get_version(m, h->version - DIRECTORY_REMOVALS_KEPT);
    if (!e || !e->removed)
        return;
    store_del(m->o.store, key_of_version(m, e->version));
    store_del(m->o.store, key_of_name(m, e->kind, e->name));
    if (e->version > h->floor)
        h->floor = e->version;
}

/* `live` NULL: the change creates the entry. */
static enum error_code admit(const Oneid__V1__DirectoryChange *c,
                             const Oneid__V1__DirectoryEntry *live, struct error *err)
{
    const char *kind = directory_kind(c->kind)->name;
    if (!live && (c->remove || c->only_secret))
        return error_set(err, ERR_NOT_FOUND,
                         CODED_AROUND(no_such_entry, (1), "the directory has no such %s"), kind);
    if (c->only_guide && !(live && live->guide))
        return error_set(
            err, ERR_DENIED,
            CODED(writer_changes_only_guides,
                  "a gateway with the role writer changes only the passwords of guides"));
    if (live && c->replaces == 0)
        return error_set(
            err, ERR_CONFLICT,
            CODED_AROUND(directory_entry_exists, (1), "the directory has this %s already"), kind);
    if (c->replaces != (live ? live->version : 0))
        return error_set(err, ERR_CONFLICT,
                         CODED_AROUND(directory_entry_changed, (1),
                                      "the %s has changed meanwhile: read it again"),
                         kind);
    return ERR_OK;
}

static enum error_code take_room(struct directory_head *h, const Oneid__V1__DirectoryEntry *live,
                                 const Oneid__V1__DirectoryEntry *e, struct error *err)
{
    const struct directory_kind *kind = directory_kind(e->kind);
    h->counts[e->kind] = h->counts[e->kind] + !e->removed - (live != NULL);
    h->bytes = h->bytes + size_of(e) - size_of(live);
    if (h->counts[e->kind] > kind->entries_max)
        return error_set(err, ERR_TOO_LARGE,
                         CODED_AROUND(directory_full, (1),
                                      "%s: the directory holds at most %u; remove one first"),
                         kind->name, kind->entries_max);
    if (h->bytes > DIRECTORY_BYTES_MAX)
        return error_set(err, ERR_TOO_LARGE, "the directory holds at most %d MiB; remove entries",
                         DIRECTORY_BYTES_MAX >> 20);
    return ERR_OK;
}

/* Either version may be 0. */
static void list_webhook(struct directory_head *h, uint64_t dropped, uint64_t added)
{
    size_t n = 0;
    for (size_t i = 0; i < DIRECTORY_WEBHOOKS_MAX; i++) {
        uint64_t version = h->webhooks[i];
        h->webhooks[i] = 0;
        if (version != 0 && version != dropped)
            h->webhooks[n++] = version;
    }
    if (n < DIRECTORY_WEBHOOKS_MAX)
        h->webhooks[n] = added;
}

static Oneid__V1__DirectoryEntry changed(const struct machine *m, const struct directory_head *h,
                                         const Oneid__V1__DirectoryEntry *live,
                                         const Oneid__V1__DirectoryChange *c)
{
    Oneid__V1__DirectoryEntry e = {GENERATED(directory_entry), .kind = c->kind, .name = c->name,
                                   .created = h->version + 1, .first_nonce = c->nonce};
    if (live)
        e = *live;
    if (!live || !is_suspended(m, h, live))
        e.generation = generation_now(m);
    if (!c->only_secret) {
        e.value = c->value;
        e.guide = c->guide && c->kind == DIRECTORY_ACCOUNT;
        e.removed = c->remove;
    }
    e.secret = c->secret;
    e.version = h->version + 1;
    e.changed_ms = m->clock;
    e.author = c->author;
    e.nonce = c->nonce;
    return e;
}

static enum error_code apply_change(struct machine *m, const Oneid__V1__DirectoryChange *c,
                                    struct error *err)
{
    const Oneid__V1__DirectoryEntry *old = find(m, c->kind, c->name),
                                    *live = old && !old->removed ? old : NULL;
    /* A late copy of the first change must not bring a removed entry back. */
    if (old && (old->nonce == c->nonce || old->first_nonce == c->nonce))
        return ERR_OK;
    if (c->kind == DIRECTORY_TEMPLATE &&
        rules_require(machine_rules(m), RULES_CAMPAIGNS, "a template", err) != ERR_OK)
        return err->code;
    struct directory_head h = get_head(m);
    Oneid__V1__DirectoryEntry e = changed(m, &h, live, c);
    if (admit(c, live, err) != ERR_OK || take_room(&h, live, &e, err) != ERR_OK)
        return err->code;
    if (old)
        store_del(m->o.store, key_of_version(m, old->version));
    advance(m, &h);
    assert(e.version == h.version);
    if (e.kind == DIRECTORY_WEBHOOK)
        list_webhook(&h, c->replaces, e.removed ? 0 : e.version);
    put_entry(m, &e);
    put_head(m, &h);
    return ERR_OK;
}

void directory_rows_set(struct machine *m, const struct command *c, struct arena *arena,
                        struct reply *out)
{
    struct error err;
    if (!is_served(m, out))
        return;
    const Oneid__V1__DirectoryChange *change = directory_change_take(c->content, &m->scratch, &err);
    if (change && apply_change(m, change, &err) == ERR_OK)
        reply_entry(m, find(m, change->kind, change->name), arena, out);
    else
        reply_fail_copy(out, err.code, err.msg, arena);
}

void directory_rows_resume(struct machine *m, const struct command *c, struct arena *arena,
                           struct reply *out)
{
    (void)c;
    if (!is_served(m, out))
        return;
    struct directory_head h = get_head(m);
    if (h.resumed != generation_now(m)) {
        advance(m, &h);
        h.resumed = generation_now(m);
        h.floor = h.version;
        put_head(m, &h);
    }
    reply_entry(m, NULL, arena, out);
}
