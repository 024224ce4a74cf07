#include <store/store.h>

#include "memtable.h"

#include "lmdb/rewrite.h"

#include <base/hash.h>
#include <base/restart.h>

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { SUM_BYTES = 4, STATE = 0 };
enum { URGENT_SHARE = 8, URGENT_MIN_BYTES = 512 << 10 };

static const char *const DBS[] = {"state"};

struct store {
    struct disk disk;
    bool on_disk;
    MDB_txn *read;      /* held by the owner; renewed when a checkpoint is released */
    MDB_cursor *cursor; /* of look-ups in `read`; NULL: none yet */
    struct memtable active, frozen;
    struct memtable base; /* stands in for the file if there is none */
    bool has_frozen, frozen_is_written;
    bool frozen_is_tainted; /* frozen after a read had failed: must not be written */
    atomic_bool is_urgent;  /* the checkpoint must write at full speed */
    uint64_t frozen_index, durable_index, disk_bytes;
    uint64_t written;    /* see store_take_written */
    struct error failed; /* sticky */
    struct rewrite rewrite;
    pthread_mutex_t file_lock; /* guards n_readers; held while the file is replaced */
    unsigned n_readers;        /* views, checks and copies */
    struct store *view_of;     /* owns `disk`; NULL: not a view */
    store_damage_cb on_damage;
    void *damage_ctx;
};

static struct store *store_new(void)
{
    struct store *s = calloc(1, sizeof *s);
    if (!s || pthread_mutex_init(&s->file_lock, NULL) != 0) {
        free(s);
        return NULL;
    }
    memtable_init(&s->active, 0);
    memtable_init(&s->base, 0);
    return s;
}

static void pin_file(struct store *s)
{
    (void)pthread_mutex_lock(&s->file_lock);
    s->n_readers++;
    (void)pthread_mutex_unlock(&s->file_lock);
}

static void unpin_file(struct store *s)
{
    (void)pthread_mutex_lock(&s->file_lock);
    s->n_readers--;
    (void)pthread_mutex_unlock(&s->file_lock);
}

static void end_reading(struct store *s)
{
    if (s->cursor)
        mdb_cursor_close(s->cursor);
    if (s->read)
        mdb_txn_abort(s->read);
    s->cursor = NULL;
    s->read = NULL;
}

static void fail(struct store *s, const struct error *e)
{
    if (s->failed.code == ERR_OK)
        s->failed = *e;
}

static void fail_read(struct store *s, int rc)
{
    struct error e;
    (void)disk_error(&s->disk, rc, "cannot read", &e);
    fail(s, &e);
}

static struct disk_options disk_options_of(const struct store_options *o)
{
    return (struct disk_options){.path = o->path,
                                 .map_bytes = o->map_bytes,
                                 .magic = "oneidsto",
                                 .version = STORE_FORMAT_VERSION,
                                 .oldest = STORE_FORMAT_OLDEST,
                                 .cluster_id = o->cluster_id,
                                 .owner = o->shard,
                                 .owner_word = "shard",
                                 .dbs = DBS,
                                 .n_dbs = 1,
                                 .is_checked = o->is_checked};
}

static enum error_code open_disk(struct store *s, const struct store_options *o, struct error *err)
{
    struct disk_options d = disk_options_of(o);
    enum error_code code = disk_open(&s->disk, &d, err);
    if (code != ERR_OK)
        return code;
    s->on_disk = true;
    s->disk.is_urgent = &s->is_urgent;
    s->durable_index = s->disk.mark;
    s->disk_bytes = disk_bytes(&s->disk);
    return disk_begin(&s->disk, MDB_RDONLY, &s->read, err);
}

enum error_code store_open(const struct store_options *o, struct store **out, struct error *err)
{
    *out = NULL;
    struct store *s = store_new();
    if (!s)
        return error_set(err, ERR_NOMEM, "out of memory");
    enum error_code code = o->path ? open_disk(s, o, err) : ERR_OK;
    if (code != ERR_OK) {
        store_close(s);
        return code;
    }
    *out = s;
    return ERR_OK;
}

void store_close(struct store *s)
{
    if (!s)
        return;
    memtable_close(&s->active);
    memtable_close(&s->frozen);
    memtable_close(&s->base);
    assert(s->n_readers == 0);
    (void)pthread_mutex_destroy(&s->file_lock);
    rewrite_cancel(&s->rewrite);
    end_reading(s);
    if (s->view_of)
        unpin_file(s->view_of);
    else if (s->on_disk)
        disk_close(&s->disk);
    free(s);
}

enum error_code store_view_open(struct store *s, struct store **out, struct error *err)
{
    *out = NULL;
    if (!s->on_disk)
        return error_set(err, ERR_USAGE, "a store without a file has no views");
    struct store *v = store_new();
    if (!v)
        return error_set(err, ERR_NOMEM, "out of memory");
    pin_file(s);
    v->disk = s->disk;
    v->on_disk = true;
    v->view_of = s;
    enum error_code code = disk_begin(&v->disk, MDB_RDONLY, &v->read, err);
    if (code == ERR_OK)
        code = disk_read_mark(&v->disk, v->read, &v->durable_index, err);
    if (code != ERR_OK) {
        store_close(v);
        return code;
    }
    *out = v;
    return ERR_OK;
}

void store_view_on_damage(struct store *view, store_damage_cb cb, void *ctx)
{
    view->on_damage = cb;
    view->damage_ctx = ctx;
}

enum error_code store_check(struct store *s, store_go_on go_on, void *ctx, struct error *err)
{
    pin_file(s);
    enum error_code code = s->on_disk ? disk_check(&s->disk, go_on, ctx, err) : ERR_OK;
    unpin_file(s);
    return code;
}

uint64_t store_rows(const struct store *s)
{
    MDB_stat st;
    if (!s->on_disk || mdb_stat(s->read, s->disk.dbi[STATE], &st) != 0)
        return 0;
    return st.ms_entries;
}

uint64_t store_durable_index(const struct store *s)
{
    return s->durable_index;
}

/* Verifies a stored record's checksum and extracts its value. */
static bool is_valid(struct bytes key, struct bytes record, struct bytes *value)
{
    uint32_t sum;
    if (record.len < SUM_BYTES)
        return false;
    memcpy(&sum, record.data, SUM_BYTES);
    *value = bytes_of(record.data + SUM_BYTES, record.len - SUM_BYTES);
    return sum == disk_checksum(key, *value);
}

static bool unwrap(struct store *s, struct bytes key, struct bytes record, struct bytes *value)
{
    if (is_valid(key, record, value))
        return true;
    if (s->view_of)
        return false;
    struct error e;
    (void)error_set(&e, ERR_CORRUPT, "%s: a value's checksum is wrong", s->disk.file);
    fail(s, &e);
    return false;
}

/* Is the row at the cursor valid, and on that `side` of `key` (-1: before, 1: after)? */
static bool is_neighbour(MDB_val k, MDB_val v, struct bytes key, int side)
{
    struct bytes value;
    int order = bytes_compare(disk_bytes_of(k), key);
    return (side < 0 ? order < 0 : order > 0) &&
           is_valid(disk_bytes_of(k), disk_bytes_of(v), &value);
}

/* A damaged key would make a row look absent, and other shards would act on that answer. So a key
 * is absent only between two valid neighbours; else MDB_CORRUPTED. */
static int find_row(struct store *s, struct bytes key, MDB_val *v)
{
    MDB_val k = disk_val(key);
    int rc = s->cursor ? mdb_cursor_renew(s->read, s->cursor)
                       : mdb_cursor_open(s->read, s->disk.dbi[STATE], &s->cursor);
    if (rc != 0)
        return rc;
    rc = mdb_cursor_get(s->cursor, &k, v, MDB_SET_RANGE);
    if (rc == 0 ? bytes_equal(disk_bytes_of(k), key) : rc != MDB_NOTFOUND)
        return rc;
    if (rc == 0 && !is_neighbour(k, *v, key, 1))
        return MDB_CORRUPTED;
    rc = mdb_cursor_get(s->cursor, &k, v, rc == 0 ? MDB_PREV : MDB_LAST);
    if (rc != 0)
        return rc;
    return is_neighbour(k, *v, key, -1) ? MDB_NOTFOUND : MDB_CORRUPTED;
}

static bool get_written(struct store *s, uint64_t hash, struct bytes key, struct bytes *value)
{
    if (!s->on_disk)
        return memtable_get(&s->base, hash, key, value) == MEMTABLE_PRESENT;
    MDB_val k = disk_val(key), v;
    restart_on_fault(true);
    /* A view reports damaged rows in its scans, and continues. */
    int rc = s->view_of ? mdb_get(s->read, s->disk.dbi[STATE], &k, &v) : find_row(s, key, &v);
    bool found = rc == 0 && unwrap(s, key, disk_bytes_of(v), value);
    restart_on_fault(false);
    if (rc != 0 && rc != MDB_NOTFOUND)
        fail_read(s, rc);
    return found;
}

bool store_get(struct store *s, struct bytes key, struct bytes *value)
{
    uint64_t hash = hash64(key);
    enum memtable_answer a = memtable_get(&s->active, hash, key, value);
    if (a == MEMTABLE_UNKNOWN && s->has_frozen)
        a = memtable_get(&s->frozen, hash, key, value);
    if (a != MEMTABLE_UNKNOWN)
        return a == MEMTABLE_PRESENT;
    return get_written(s, hash, key, value);
}

void store_prefetch(const struct store *s, struct bytes key, enum store_hint hint)
{
    uint64_t hash = hash64(key);
    if (hint == STORE_HINT_FIRST)
        memtable_prefetch_slot(&s->active, hash);
    else
        memtable_prefetch_record(&s->active, hash);
}

/* A checkpoint may take its time only while the next memtable fills slowly. */
static void consider_urgency(struct store *s)
{
    if (s->has_frozen &&
        s->active.record_bytes > URGENT_MIN_BYTES + s->frozen.record_bytes / URGENT_SHARE)
        atomic_store_explicit(&s->is_urgent, true, memory_order_relaxed);
}

void store_put(struct store *s, struct bytes key, struct bytes value)
{
    assert(key.len > 0 && key.len <= STORE_KEY_MAX && !s->view_of);
    uint64_t hash = hash64(key);
    s->written += hash64_seed(value, hash);
    memtable_put(&s->active, hash, key, value);
    consider_urgency(s);
}

void store_del(struct store *s, struct bytes key)
{
    assert(key.len > 0 && key.len <= STORE_KEY_MAX && !s->view_of);
    uint64_t hash = hash64(key);
    s->written += hash64_seed(bytes_of_str("gone"), ~hash);
    memtable_del(&s->active, hash, key);
}

uint64_t store_take_written(struct store *s)
{
    uint64_t sum = s->written;
    s->written = 0;
    return sum;
}

struct scan {
    struct store *s;
    struct bytes prefix;
    store_scan_cb cb;
    void *ctx;
};

static bool has_prefix(struct bytes key, struct bytes prefix)
{
    return key.len >= prefix.len &&
           (prefix.len == 0 || memcmp(key.data, prefix.data, prefix.len) == 0);
}

/* Does a newer level have an entry for this key? */
static bool is_hidden(const struct store *s, const struct memtable *level, struct bytes key)
{
    uint64_t hash = hash64(key);
    struct bytes v;
    if (level == &s->active)
        return false;
    if (memtable_get(&s->active, hash, key, &v) != MEMTABLE_UNKNOWN)
        return true;
    return level != &s->frozen && s->has_frozen &&
           memtable_get(&s->frozen, hash, key, &v) != MEMTABLE_UNKNOWN;
}

static bool scan_memtable(const struct scan *c, const struct memtable *level)
{
    struct memtable_record r;
    for (uint64_t at = 0; memtable_next(level, &at, &r);) {
        if (r.deleted || !has_prefix(r.key, c->prefix) || is_hidden(c->s, level, r.key))
            continue;
        if (!c->cb(c->ctx, r.key, r.value))
            return false;
    }
    return true;
}

/* 0 at the end, also when the callback ended the walk. */
static int walk_disk(const struct scan *c, MDB_cursor *cursor)
{
    MDB_val k = disk_val(c->prefix), v;
    int rc = mdb_cursor_get(cursor, &k, &v, c->prefix.len ? MDB_SET_RANGE : MDB_FIRST);
    for (; rc == 0; rc = mdb_cursor_get(cursor, &k, &v, MDB_NEXT)) {
        struct bytes key = disk_bytes_of(k), value;
        if (!has_prefix(key, c->prefix))
            return 0;
        if (is_hidden(c->s, NULL, key))
            continue;
        bool valid = unwrap(c->s, key, disk_bytes_of(v), &value);
        if (!valid && c->s->on_damage)
            c->s->on_damage(c->s->damage_ctx, key);
        if (valid ? !c->cb(c->ctx, key, value) : !c->s->view_of)
            return 0;
    }
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static void scan_disk(const struct scan *c)
{
    MDB_cursor *cursor;
    int rc = mdb_cursor_open(c->s->read, c->s->disk.dbi[STATE], &cursor);
    if (rc == 0) {
        rc = walk_disk(c, cursor);
        mdb_cursor_close(cursor);
    }
    if (rc != 0)
        fail_read(c->s, rc);
}

void store_scan(struct store *s, struct bytes prefix, store_scan_cb cb, void *ctx)
{
    struct scan c = {s, prefix, cb, ctx};
    if (!scan_memtable(&c, &s->active) || (s->has_frozen && !scan_memtable(&c, &s->frozen)))
        return;
    if (s->on_disk) {
        restart_on_fault(true);
        scan_disk(&c);
        restart_on_fault(false);
    } else {
        (void)scan_memtable(&c, &s->base);
    }
}

enum error_code store_error(const struct store *s, struct error *err)
{
    if (s->failed.code != ERR_OK && err)
        *err = s->failed;
    return s->failed.code;
}

uint64_t store_active_bytes(const struct store *s)
{
    return memtable_bytes(&s->active);
}

uint64_t store_disk_bytes(const struct store *s)
{
    return s->disk_bytes;
}

bool store_has_frozen(const struct store *s)
{
    return s->has_frozen;
}

void store_freeze(struct store *s, uint64_t applied_index)
{
    assert(!s->has_frozen && !s->view_of);
    assert(applied_index >= s->durable_index);
    uint64_t expected = s->active.count;
    s->frozen = s->active;
    s->frozen_index = applied_index;
    s->frozen_is_written = false;
    s->frozen_is_tainted = s->failed.code != ERR_OK;
    s->has_frozen = true;
    atomic_store_explicit(&s->is_urgent, false, memory_order_relaxed);
    /* Presizes the table for as many keys as last time: each growth step would stall the owner. */
    memtable_init(&s->active, expected);
}

atomic_bool *store_urgency(struct store *s)
{
    return &s->is_urgent;
}

/* One record into LMDB, at the cursor. */
static int write_record(MDB_cursor *cursor, const struct memtable_record *r, unsigned flags)
{
    MDB_val k = disk_val(r->key), v;
    if (r->deleted) {
        int rc = mdb_cursor_get(cursor, &k, &v, MDB_SET);
        return rc == MDB_NOTFOUND ? 0 : rc ? rc : mdb_cursor_del(cursor, 0);
    }
    v = (MDB_val){SUM_BYTES + r->value.len, NULL};
    int rc = mdb_cursor_put(cursor, &k, &v, MDB_RESERVE | flags);
    if (rc != 0)
        return rc;
    uint32_t sum = disk_checksum(r->key, r->value);
    uint8_t *out = v.mv_data;
    memcpy(out, &sum, SUM_BYTES);
    if (r->value.len > 0)
        memcpy(out + SUM_BYTES, r->value.data, r->value.len);
    return 0;
}

static int write_records(struct store *s, MDB_txn *txn, const struct memtable_order *order)
{
    MDB_cursor *cursor;
    MDB_stat st;
    int rc = mdb_stat(txn, s->disk.dbi[STATE], &st);
    if (rc == 0)
        rc = mdb_cursor_open(txn, s->disk.dbi[STATE], &cursor);
    if (rc != 0)
        return rc;
    /* Into an empty database in key order: pages are filled instead of split. */
    unsigned flags = st.ms_entries == 0 ? MDB_APPEND : 0;
    for (uint64_t i = 0; i < s->frozen.count && rc == 0; i++) {
        struct memtable_record r = memtable_at(&order[i]);
        rewrite_note(&s->rewrite, STATE, r.key, SUM_BYTES + r.value.len);
        rc = write_record(cursor, &r, flags);
    }
    mdb_cursor_close(cursor);
    return rc;
}

static struct bytes key_at(const void *order, uint64_t i)
{
    return memtable_at(&((const struct memtable_order *)order)[i]).key;
}

static enum error_code write_order(struct store *s, const struct memtable_order *order,
                                   struct error *err)
{
    MDB_txn *txn;
    struct disk_keys keys = {key_at, order, s->frozen.count};
    enum error_code code = disk_check_write(&s->disk, &keys, err);
    if (code == ERR_OK)
        code = disk_begin(&s->disk, 0, &txn, err);
    if (code != ERR_OK)
        return code;
    int rc = write_records(s, txn, order);
    if (rc == 0)
        return disk_commit(&s->disk, txn, s->frozen_index, err);
    mdb_txn_abort(txn);
    return disk_error(&s->disk, rc, "cannot write a checkpoint", err);
}

enum error_code store_write_frozen(struct store *s, struct error *err)
{
    assert(s->has_frozen);
    if (s->frozen_is_tainted)
        return error_set(err, ERR_CORRUPT, "checkpoint refused: an earlier read failed");
    if (s->frozen_is_written || !s->on_disk) {
        s->frozen_is_written = true;
        return ERR_OK;
    }
    struct memtable_order *order = memtable_sorted(&s->frozen);
    if (!order)
        return error_set(err, ERR_NOMEM, "%s: no memory to sort a checkpoint", s->disk.file);
    restart_on_fault(true);
    enum error_code code = write_order(s, order, err);
    restart_on_fault(false);
    free(order);
    if (code == ERR_DISK_FULL)
        rewrite_cancel(&s->rewrite);
    s->frozen_is_written = code == ERR_OK;
    return code;
}

/* The checkpoint of a store without a file. */
static void move_to_base(struct store *s)
{
    struct memtable_record r;
    for (uint64_t at = 0; memtable_next(&s->frozen, &at, &r);) {
        if (r.deleted)
            memtable_del(&s->base, hash64(r.key), r.key);
        else
            memtable_put(&s->base, hash64(r.key), r.key, r.value);
    }
}

void store_release_frozen(struct store *s)
{
    assert(s->has_frozen && s->frozen_is_written);
    if (s->on_disk) {
        mdb_txn_reset(s->read);
        int rc = mdb_txn_renew(s->read);
        if (rc != 0) {
            /* Without a snapshot to read from, everything below the memtables would look absent. */
            fail_read(s, rc);
            return;
        }
        s->disk_bytes = disk_bytes(&s->disk);
    } else {
        move_to_base(s);
    }
    s->durable_index = s->frozen_index;
    s->has_frozen = false;
    memtable_close(&s->frozen);
}

enum error_code store_copy_to(struct store *s, const char *path, uint64_t *applied,
                              struct error *err)
{
    if (!s->on_disk)
        return error_set(err, ERR_USAGE, "a store without a file cannot be copied");
    pin_file(s);
    enum error_code code = disk_copy(&s->disk, path, applied, err);
    unpin_file(s);
    return code;
}

enum error_code store_check_copy(const struct store_options *o, const char *path, uint64_t *applied,
                                 struct error *err)
{
    struct disk_options options = disk_options_of(o);
    struct disk d;
    enum error_code code = disk_open_copy(&d, &options, path, err);
    if (code != ERR_OK)
        return code;
    *applied = d.mark;
    disk_close(&d);
    return ERR_OK;
}

enum error_code store_install(const struct store_options *o, const char *path, struct error *err)
{
    struct disk_options options = disk_options_of(o);
    options.is_checked = true;
    return disk_install(&options, path, err);
}

enum error_code store_rewrite_step(struct store *s, uint64_t bytes, bool *is_whole,
                                   struct error *err)
{
    assert(s->on_disk && !s->has_frozen);
    return rewrite_step(&s->rewrite, &s->disk, bytes, is_whole, err);
}

static enum error_code replace_file(struct store *s, int *old_fd, struct error *err)
{
    end_reading(s);
    enum error_code code = rewrite_finish(&s->rewrite, &s->disk, old_fd, err);
    if (code != ERR_OK && code != ERR_DISK_FULL)
        return code;
    s->disk_bytes = disk_bytes(&s->disk);
    enum error_code reading = disk_begin(&s->disk, MDB_RDONLY, &s->read, err);
    return reading == ERR_OK ? code : reading;
}

enum error_code store_rewrite_finish(struct store *s, int *old_fd, struct error *err)
{
    *old_fd = -1;
    (void)pthread_mutex_lock(&s->file_lock);
    enum error_code code = s->n_readers == 0
                               ? replace_file(s, old_fd, err)
                               : error_set(err, ERR_BUSY, "%s: is being read", s->disk.file);
    (void)pthread_mutex_unlock(&s->file_lock);
    return code;
}

bool store_has_readers(struct store *s)
{
    (void)pthread_mutex_lock(&s->file_lock);
    bool has = s->n_readers > 0;
    (void)pthread_mutex_unlock(&s->file_lock);
    return has;
}

int store_rewrite_abandon(struct store *s)
{
    return rewrite_abandon(&s->rewrite);
}
