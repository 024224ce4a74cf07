#include "reading.h"

#include "lmdb/offsets.h"
#include "memtable.h"
#include "patch.h"

#include <base/alloc.h>
#include <base/restart.h>

#include <assert.h>
#include <stdlib.h>

enum { PREFETCH_CHANGE_BYTES = 192, PREFETCH_ROW_BYTES = 384 };

struct loan {
    struct loan *older;
    uint8_t value[];
};

static enum error_code open_level(struct reading *r, int level, struct error *err)
{
    struct file *file = r->stack.level[level].file;
    (void)pthread_mutex_lock(&file->stamp_lock);
    enum error_code code = disk_begin(&file->disk, MDB_RDONLY, &r->txn[level], err);
    (void)pthread_mutex_unlock(&file->stamp_lock);
    if (code != ERR_OK)
        return code;
    int rc = mdb_cursor_open(r->txn[level], file->disk.dbi[DB_ROWS], &r->cursor[level]);
    return rc ? disk_error(&file->disk, rc, "cannot read", err) : ERR_OK;
}

enum error_code reading_open(struct reading *r, struct fileset *f, int top, struct error *err)
{
    enum error_code rc = ERR_OK;
    *r = (struct reading){.files = f, .top = top};
    fileset_hold(f, &r->stack);
    r->failed = &r->stack.level[BASE].file->disk;
    restart_on_fault(true);
    for (int level = BASE; level <= top && rc == ERR_OK; level++)
        rc = r->stack.level[level].file ? open_level(r, level, err) : ERR_OK;
    restart_on_fault(false);
    if (rc != ERR_OK)
        reading_close(r);
    return rc;
}

void reading_close(struct reading *r)
{
    if (!r->files)
        return;
    reading_return(r, NULL);
    for (size_t i = 0; i < BASE_CURSORS - 1; i++) {
        if (r->more[i])
            mdb_cursor_close(r->more[i]);
    }
    for (int level = BASE; level < LEVELS; level++) {
        if (r->cursor[level])
            mdb_cursor_close(r->cursor[level]);
        if (r->txn[level])
            mdb_txn_abort(r->txn[level]);
    }
    pack_close(&r->pack);
    locator_free(r->own);
    fileset_release(r->files, &r->stack);
    *r = (struct reading){0};
}

void reading_copy_locator(struct reading *r)
{
    const struct locator *shared = r->stack.level[YOUNG].locator;
    r->own = shared ? locator_new(0, shared, shared->tally) : NULL;
}

void reading_return(struct reading *r, const struct loan *until)
{
    while (r->loans != until) {
        struct loan *l = r->loans;
        assert(l); /* `until` has not been returned yet */
        r->loans = l->older;
        free(l);
    }
}

int reading_damaged(struct reading *r, int level)
{
    r->failed = &r->stack.level[level].file->disk;
    return MDB_CORRUPTED;
}

enum error_code reading_error(const struct reading *r, int rc, struct error *err)
{
    return disk_error(r->failed, rc, "cannot read", err);
}

struct bytes run_key(uint8_t *room, unsigned run, struct bytes key)
{
    assert(run >= 1 && run <= LOCATOR_RUN_MAX && key.len <= STORE_KEY_MAX);
    room[0] = (uint8_t)(run >> 8);
    room[1] = (uint8_t)run;
    if (key.len > 0)
        memcpy(room + RUN_BYTES, key.data, key.len);
    return bytes_of(room, RUN_BYTES + key.len);
}

/* Is the row at the cursor valid, and on that `side` of `key` (-1: before, 1: after)? */
static bool is_neighbour(MDB_val k, MDB_val v, struct bytes key, int side)
{
    struct bytes value;
    int order = bytes_compare(disk_bytes_of(k), key);
    return (side < 0 ? order < 0 : order > 0) && disk_unwrap(disk_bytes_of(k), v, &value);
}

/* A damaged key would make a row look absent, and other shards would act on that answer. So a key
 * is absent only between two valid neighbours. The cursor stays where it was, because LMDB tries
 * its page first, and the next row is often near. */
static int seek(MDB_cursor *cursor, struct bytes key, struct bytes *value)
{
    MDB_val k = disk_val(key), v;
    int rc = mdb_cursor_get(cursor, &k, &v, MDB_SET_RANGE);
    if (rc == 0 && bytes_equal(disk_bytes_of(k), key))
        return disk_unwrap(key, v, value) ? 0 : MDB_CORRUPTED;
    if (rc == 0 ? !is_neighbour(k, v, key, 1) : rc != MDB_NOTFOUND)
        return rc ? rc : MDB_CORRUPTED;
    rc = mdb_cursor_get(cursor, &k, &v, rc == 0 ? MDB_PREV : MDB_LAST);
    if (rc != 0)
        return rc;
    return is_neighbour(k, v, key, -1) ? MDB_NOTFOUND : MDB_CORRUPTED;
}

static MDB_cursor *cursor_for(struct reading *r, int level, struct bytes key)
{
    size_t kind = level == BASE && key.len > 0 ? key.data[0] % BASE_CURSORS : 0;
    if (kind == 0)
        return r->cursor[level];
    MDB_cursor **own = &r->more[kind - 1];
    if (!*own && mdb_cursor_open(r->txn[BASE], mdb_cursor_dbi(r->cursor[BASE]), own) != 0)
        return r->cursor[BASE];
    return *own;
}

/* What the tables in RAM say of a row in one level. */
struct lead {
    bool is_absent;
    unsigned run;    /* no later one has the row */
    uint64_t offset; /* only a hint */
};

static const struct locator *locator_of(const struct reading *r, int level)
{
    return level == YOUNG && r->own ? r->own : r->stack.level[level].locator;
}

static const struct row_table *table_of(const struct reading *r)
{
    return atomic_load_explicit(&r->stack.level[BASE].file->table, memory_order_acquire);
}

static void prefetch_slots(const struct reading *r, uint64_t hash)
{
    const struct row_table *table = table_of(r);
    if (table)
        row_table_prefetch(table, hash);
    for (int level = OLD; level <= r->top; level++) {
        if (r->stack.level[level].file)
            locator_prefetch(locator_of(r, level), hash);
    }
}

/* Prefetches the row, too. The shared locator may name a run that the reading does not have. */
static struct lead lead_of(const struct reading *r, int level, uint64_t hash)
{
    const struct level *l = &r->stack.level[level];
    struct lead lead = {.is_absent = !l->file};
    if (lead.is_absent)
        return lead;
    if (level == BASE) {
        const struct row_table *table = table_of(r);
        lead.is_absent = table && !row_table_get(table, hash, &lead.offset);
    } else {
        lead.run = locator_run(locator_get(locator_of(r, level), hash, &lead.offset));
        if (lead.run > l->runs)
            lead = (struct lead){.run = l->runs};
        lead.is_absent = lead.run == 0;
    }
    offsets_prefetch(&l->file->disk, lead.offset,
                     level == BASE ? PREFETCH_ROW_BYTES : PREFETCH_CHANGE_BYTES);
    return lead;
}

void reading_prefetch(const struct reading *r, uint64_t hash, enum store_hint hint)
{
    if (hint == STORE_HINT_FIRST)
        prefetch_slots(r, hash);
    for (int level = BASE; hint == STORE_HINT_SECOND && level <= r->top; level++)
        (void)lead_of(r, level, hash);
}

/* A wrong offset and a damaged row both lead to the search, which tells them apart. */
static int find(struct reading *r, int level, uint64_t offset, struct bytes key,
                struct bytes *value)
{
    if (offsets_read(&r->stack.level[level].file->disk, offset, key, value))
        return 0;
    int rc = seek(cursor_for(r, level, key), key, value);
    return rc == 0 || rc == MDB_NOTFOUND ? rc : reading_damaged(r, level);
}

static int find_change(struct reading *r, int level, struct lead lead, struct bytes key,
                       struct bytes *change)
{
    uint8_t room[RUN_BYTES + STORE_KEY_MAX];
    int rc = MDB_NOTFOUND;
    if (key.len > STORE_KEY_MAX)
        return rc;
    for (; lead.run > 0 && rc == MDB_NOTFOUND; lead = (struct lead){.run = lead.run - 1})
        rc = find(r, level, lead.offset, run_key(room, lead.run, key), change);
    return rc;
}

static struct loan *lend(struct reading *r, size_t len)
{
    struct loan *loan = alloc_or_abort(sizeof *loan + len);
    loan->older = r->loans;
    r->loans = loan;
    return loan;
}

int reading_unpack(struct reading *r, struct bytes *value)
{
    const struct file *base = r->stack.level[BASE].file;
    struct bytes stored = *value;
    if (!base->disk.options.is_packed)
        return 0;
    if (pack_is_plain(stored)) {
        *value = bytes_of(stored.data + 1, stored.len - 1);
        return 0;
    }
    uint64_t len = pack_length(stored);
    if (len > MEMTABLE_VALUE_MAX)
        return reading_damaged(r, BASE);
    uint8_t *row = lend(r, len)->value;
    if (!pack_expand(&r->pack, &base->dictionary, stored, row, len))
        return reading_damaged(r, BASE);
    *value = bytes_of(row, len);
    return 0;
}

int reading_change(struct reading *r, int level, struct bytes key, struct bytes change, int rc,
                   struct bytes *value)
{
    struct reader in = reader_of(change);
    uint8_t kind = reader_u8(&in);
    uint32_t sum = kind == CHANGE_PATCH ? reader_u32(&in) : 0;
    struct bytes body = bytes_of(in.p, reader_left(&in));
    if (in.ok && kind <= CHANGE_WHOLE) {
        *value = body;
        return kind == CHANGE_WHOLE ? 0 : MDB_NOTFOUND;
    }
    uint64_t len = patch_length(body);
    if (!in.ok || kind != CHANGE_PATCH || rc != 0 || len > MEMTABLE_VALUE_MAX)
        return reading_damaged(r, level);
    struct loan *loan = lend(r, len);
    bool fits = patch_apply(*value, body, loan->value);
    *value = bytes_of(loan->value, len);
    return fits && disk_checksum(key, *value) == sum ? 0 : reading_damaged(r, level);
}

int reading_get(struct reading *r, uint64_t hash, struct bytes key, struct bytes *value)
{
    struct bytes changes[LEVELS] = {{0}};
    struct lead leads[LEVELS] = {{0}};
    int level, rc = MDB_NOTFOUND;
    for (level = BASE; level <= r->top; level++)
        leads[level] = lead_of(r, level, hash);
    for (level = r->top; level > BASE; level--) {
        struct bytes change;
        rc = find_change(r, level, leads[level], key, &change);
        if (rc == MDB_NOTFOUND)
            continue;
        if (rc != 0)
            return rc;
        changes[level] = change;
        if (change.len == 0 || change.data[0] != CHANGE_PATCH)
            break;
    }
    bool needs_base = level == BASE && !leads[BASE].is_absent;
    rc = needs_base ? find(r, BASE, leads[BASE].offset, key, value) : MDB_NOTFOUND;
    if (rc == 0)
        rc = reading_unpack(r, value);
    for (level = OLD; level <= r->top && rc != MDB_CORRUPTED; level++) {
        if (changes[level].data)
            rc = reading_change(r, level, key, changes[level], rc, value);
    }
    return rc;
}
