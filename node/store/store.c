#include <store/store.h>

#include "checking.h"
#include "fold.h"
#include "run.h"

#include <base/hash.h>
#include <base/order.h>
#include <base/restart.h>

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { URGENT_SHARE = 8, URGENT_MIN_BYTES = 512 << 10 };

/* Runs are folded at half of the base, so a change is written about three times at any size. Every
 * scan seeks in each run, which bounds their number. */
enum { FOLD_SHARE = 2, FOLD_MIN_BYTES = 4 << 20, FOLD_RUNS = 4096 };
enum { FOLD_OVERDUE_BYTES = 64 << 20 }; /* more than the base has */
enum { PACKING_SHARE = 8, PACKING_MIN_BYTES = 1 << 20 };

struct store {
    struct fileset *files;  /* NULL: none; a view borrows them */
    struct reading reading; /* renewed when a checkpoint is released, and after a fold */
    struct fold fold;
    bool is_view;
    struct memtable active, frozen;
    struct memtable base; /* stands in for the file if there is none */
    bool has_frozen, frozen_is_written;
    bool frozen_is_tainted; /* frozen after a read had failed: must not be written */
    atomic_bool is_urgent;  /* the checkpoint must write at full speed */
    uint64_t frozen_index, durable_index;
    uint64_t written; /* see store_take_written */
    struct store_reads reads;
    struct error failed; /* sticky */
    store_damage_cb on_damage;
    void *damage_ctx;
};

static struct store *store_new(void)
{
    struct store *s = calloc(1, sizeof *s);
    if (!s)
        return NULL;
    memtable_init(&s->active, 0);
    memtable_init(&s->base, 0);
    return s;
}

static void fail(struct store *s, const struct error *e)
{
    if (s->failed.code == ERR_OK)
        s->failed = *e;
}

static void fail_read(struct store *s, int rc)
{
    struct error e;
    (void)reading_error(&s->reading, rc, &e);
    fail(s, &e);
}

static const struct level *top_of(const struct store *s)
{
    return stack_top(&s->reading.stack, YOUNG);
}

static enum error_code begin_reading(struct store *s, struct error *err)
{
    enum error_code rc = reading_open(&s->reading, s->files, YOUNG, err);
    s->durable_index = top_of(s)->mark;
    return rc;
}

static enum error_code open_files(struct store *s, const struct store_options *o, struct error *err)
{
    s->files = malloc(sizeof *s->files);
    if (!s->files)
        return error_set(err, ERR_NOMEM, "out of memory");
    enum error_code rc = fileset_open(s->files, o, err);
    return rc == ERR_OK ? begin_reading(s, err) : rc;
}

enum error_code store_open(const struct store_options *o, struct store **out, struct error *err)
{
    *out = NULL;
    struct store *s = store_new();
    if (!s)
        return error_set(err, ERR_NOMEM, "out of memory");
    enum error_code code = o->path ? open_files(s, o, err) : ERR_OK;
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
    fold_cancel(&s->fold);
    reading_close(&s->reading);
    if (s->files && !s->is_view) {
        fileset_close(s->files);
        free(s->files);
    }
    free(s);
}

enum error_code store_view_open(struct store *s, struct store **out, struct error *err)
{
    *out = NULL;
    if (!s->files)
        return error_set(err, ERR_USAGE, "a store without a file has no views");
    struct store *v = store_new();
    if (!v)
        return error_set(err, ERR_NOMEM, "out of memory");
    v->files = s->files;
    v->is_view = true;
    enum error_code code = begin_reading(v, err);
    if (code != ERR_OK) {
        store_close(v);
        return code;
    }
    *out = v;
    return ERR_OK;
}

void store_view_keep(struct store *view)
{
    assert(view->is_view);
    reading_copy_locator(&view->reading);
}

void store_view_on_damage(struct store *view, store_damage_cb cb, void *ctx)
{
    view->on_damage = cb;
    view->damage_ctx = ctx;
}

enum error_code store_check(struct store *s, store_go_on go_on, void *ctx, struct error *err)
{
    return s->files ? checking_run(s->files, go_on, ctx, err) : ERR_OK;
}

bool store_is_checked(const struct store *s)
{
    return !s->files || s->files->is_checked;
}

bool store_awaits_table(const struct store *s)
{
    return s->files && s->reading.stack.level[BASE].file->lacks_offsets;
}

uint64_t store_rows(const struct store *s)
{
    return top_of(s)->rows;
}

uint64_t store_durable_index(const struct store *s)
{
    return s->durable_index;
}

const char *store_absent_file(const struct store *s)
{
    return s->files ? s->files->absent : "";
}

static bool get_written(struct store *s, uint64_t hash, struct bytes key, struct bytes *value)
{
    if (!s->files)
        return memtable_get(&s->base, hash, key, value) == MEMTABLE_PRESENT;
    restart_on_fault(true);
    int rc = reading_get(&s->reading, hash, key, value);
    restart_on_fault(false);
    /* A view reports damaged rows in its scans, and continues. */
    if (rc != 0 && rc != MDB_NOTFOUND && !s->is_view)
        fail_read(s, rc);
    return rc == 0;
}

void store_return_values(struct store *s)
{
    reading_return(&s->reading, NULL);
}

/* Of all levels below the active memtable. */
static void prefetch_slots(const struct store *s, uint64_t hash)
{
    if (s->has_frozen)
        memtable_prefetch_slot(&s->frozen, hash);
    if (s->files)
        reading_prefetch(&s->reading, hash, STORE_HINT_FIRST);
}

bool store_get(struct store *s, struct bytes key, struct bytes *value)
{
    uint64_t hash = hash64(key);
    prefetch_slots(s, hash); /* so that the cache misses of all levels overlap */
    enum memtable_answer a = memtable_get(&s->active, hash, key, value);
    if (a == MEMTABLE_UNKNOWN && s->has_frozen)
        a = memtable_get(&s->frozen, hash, key, value);
    bool is_present =
        a == MEMTABLE_UNKNOWN ? get_written(s, hash, key, value) : a == MEMTABLE_PRESENT;
    s->reads.rows++;
    s->reads.bytes += is_present ? value->len : 0;
    return is_present;
}

struct store_reads store_reads(const struct store *s)
{
    return s->reads;
}

void store_prefetch(const struct store *s, struct bytes key, enum store_hint hint)
{
    uint64_t hash = hash64(key);
    if (hint == STORE_HINT_FIRST) {
        memtable_prefetch_slot(&s->active, hash);
        prefetch_slots(s, hash);
        return;
    }
    memtable_prefetch_record(&s->active, hash);
    if (s->files)
        reading_prefetch(&s->reading, hash, STORE_HINT_SECOND);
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
    assert(key.len > 0 && key.len <= STORE_KEY_MAX && !s->is_view);
    uint64_t hash = hash64(key);
    s->written += hash64_seed(value, hash);
    memtable_put(&s->active, hash, key, value);
    consider_urgency(s);
}

void store_del(struct store *s, struct bytes key)
{
    assert(key.len > 0 && key.len <= STORE_KEY_MAX && !s->is_view);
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
    bool ignores_values;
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

static bool visit(const struct scan *c, struct bytes key, struct bytes value)
{
    const struct loan *before = c->s->reading.loans;
    bool go_on = c->cb(c->ctx, key, value);
    reading_return(&c->s->reading, before);
    return go_on;
}

static bool scan_memtable(const struct scan *c, const struct memtable *level)
{
    struct memtable_record r;
    for (uint64_t at = 0; memtable_next(level, &at, &r);) {
        if (r.deleted || !has_prefix(r.key, c->prefix) || is_hidden(c->s, level, r.key))
            continue;
        if (!visit(c, r.key, r.value))
            return false;
    }
    return true;
}

/* MDB_NOTFOUND at the end, also when the callback ended the walk. */
static int visit_next(const struct scan *c, struct merge *rows)
{
    struct store *s = c->s;
    struct bytes key, value;
    int state, rc = merge_next(rows, &key, &value, &state);
    if (rc != 0 || state == MDB_NOTFOUND || (state == 0 && is_hidden(s, NULL, key)))
        return rc;
    if (state == 0)
        return c->cb(c->ctx, key, value) ? 0 : MDB_NOTFOUND;
    if (s->on_damage)
        s->on_damage(s->damage_ctx, key);
    return s->is_view ? 0 : state;
}

static void scan_files(const struct scan *c, struct bytes first)
{
    struct reading *r = &c->s->reading;
    const struct loan *before = r->loans;
    struct merge rows;
    restart_on_fault(true);
    int rc = merge_open_at(&rows, r, c->prefix, first);
    rows.keeps_stored = c->ignores_values;
    while (rc == 0) {
        rc = visit_next(c, &rows);
        reading_return(r, before);
    }
    restart_on_fault(false);
    if (rows.has_damaged_end && !c->s->is_view)
        rc = MDB_CORRUPTED;
    merge_close(&rows);
    if (rc != MDB_NOTFOUND)
        fail_read(c->s, rc);
}

void store_scan(struct store *s, struct bytes prefix, store_scan_cb cb, void *ctx)
{
    struct scan c = {s, prefix, cb, ctx, false};
    if (!scan_memtable(&c, &s->active) || (s->has_frozen && !scan_memtable(&c, &s->frozen)))
        return;
    if (s->files)
        scan_files(&c, prefix);
    else
        (void)scan_memtable(&c, &s->base);
}

/* Collects keys, and keeps only the first `limit` whenever it has twice as many. They borrow from
 * the files and memtables. */
struct paging {
    struct buf keys;          /* struct bytes */
    struct bytes after, last; /* last: of a full page; empty: it is not full yet */
    size_t n, limit;
};

static struct bytes *cut_page(struct paging *p)
{
    struct bytes *keys = (void *)p->keys.data;
    assert(p->keys.len == p->n * sizeof *keys);
    if (p->n > 0)
        qsort(keys, p->n, sizeof *keys, order_bytes);
    if (p->n >= p->limit) {
        p->n = p->limit;
        p->keys.len = p->n * sizeof *keys;
        p->last = keys[p->n - 1];
    }
    return keys;
}

static bool offer_key(void *ctx, struct bytes key, struct bytes value)
{
    struct paging *p = ctx;
    (void)value;
    if (bytes_compare(key, p->after) <= 0 || (p->last.len && bytes_compare(key, p->last) > 0))
        return true;
    buf_put(&p->keys, &key, sizeof key);
    if (++p->n == 2 * p->limit)
        (void)cut_page(p);
    return true;
}

/* The files' keys come in order. */
static bool offer_key_of_file(void *ctx, struct bytes key, struct bytes value)
{
    struct paging *p = ctx;
    (void)offer_key(p, key, value);
    if (p->n == p->limit)
        p->last = key;
    return p->n < p->limit;
}

struct store_page store_keys(struct store *s, struct bytes prefix, struct bytes after, size_t limit,
                             struct arena *arena)
{
    struct paging p = {.after = after, .limit = limit};
    struct scan c = {s, prefix, offer_key, &p, true};
    assert(limit > 0 && after.len <= STORE_KEY_MAX);
    if (s->files)
        scan_files(&(struct scan){s, prefix, offer_key_of_file, &p, true},
                   bytes_compare(after, prefix) > 0 ? after : prefix);
    else
        (void)scan_memtable(&c, &s->base);
    (void)scan_memtable(&c, &s->active);
    if (s->has_frozen)
        (void)scan_memtable(&c, &s->frozen);
    const struct bytes *keys = cut_page(&p);
    struct store_page page = {arena_alloc(arena, (p.n + 1) * sizeof *keys), 0};
    for (; page.keys && page.n < p.n; page.n++) {
        page.keys[page.n] = arena_copy(arena, keys[page.n]);
        if (!page.keys[page.n].data)
            break;
    }
    if (!page.keys || page.n < p.n)
        abort();
    buf_free(&p.keys);
    return page;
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
    struct stack stack;
    uint64_t bytes = 0;
    if (!s->files)
        return 0;
    fileset_hold(s->files, &stack);
    for (int level = BASE; level < LEVELS; level++)
        bytes += stack.level[level].bytes;
    fileset_release(s->files, &stack);
    return bytes;
}

uint64_t store_plain_bytes(const struct store *s)
{
    struct stack stack;
    if (!s->files)
        return 0;
    fileset_hold(s->files, &stack);
    uint64_t bytes =
        stack_plain_base_bytes(&stack) + stack.level[OLD].bytes + stack.level[YOUNG].bytes;
    fileset_release(s->files, &stack);
    return bytes;
}

uint64_t store_table_bytes(const struct store *s)
{
    return s->files ? s->files->table_bytes : 0;
}

uint64_t store_buffer_bytes(const struct store *s)
{
    struct stack stack;
    if (!s->files)
        return 0;
    fileset_hold(s->files, &stack);
    uint64_t bytes = stack.level[OLD].largest_run_bytes + stack.level[YOUNG].largest_run_bytes;
    fileset_release(s->files, &stack);
    return bytes;
}

bool store_has_frozen(const struct store *s)
{
    return s->has_frozen;
}

void store_freeze(struct store *s, uint64_t applied_index)
{
    assert(!s->has_frozen && !s->is_view);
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

enum error_code store_write_frozen(struct store *s, struct error *err)
{
    assert(s->has_frozen);
    if (s->frozen_is_tainted)
        return error_set(err, ERR_CORRUPT, "checkpoint refused: an earlier read failed");
    enum error_code code =
        s->frozen_is_written || !s->files
            ? ERR_OK
            : run_write(s->files, &s->frozen, s->frozen_index, &s->is_urgent, err);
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

/* After a failure the owner goes on with the old reading, until it sees the error. */
void store_refresh(struct store *s)
{
    struct reading next;
    struct error err;
    if (!s->files)
        return;
    if (reading_open(&next, s->files, YOUNG, &err) != ERR_OK) {
        fail(s, &err);
        return;
    }
    reading_close(&s->reading);
    s->reading = next;
}

void store_release_frozen(struct store *s)
{
    assert(s->has_frozen && s->frozen_is_written);
    assert(!s->frozen_is_tainted && s->frozen_index >= s->durable_index);
    if (s->files)
        store_refresh(s);
    else
        move_to_base(s);
    s->durable_index = s->frozen_index;
    s->has_frozen = false;
    memtable_close(&s->frozen);
}

/* --- folds --- */

static bool has_runs_beyond(const struct store *s, uint64_t bytes)
{
    const struct level *young = &s->reading.stack.level[YOUNG];
    return young->runs >= FOLD_RUNS || young->bytes > bytes ||
           (s->files && young->bytes > s->files->run_options.map_bytes / 2);
}

bool store_wants_fold(const struct store *s)
{
    const struct level *level = s->reading.stack.level;
    return level[OLD].file ||
           has_runs_beyond(s,
                           FOLD_MIN_BYTES + stack_plain_base_bytes(&s->reading.stack) / FOLD_SHARE);
}

bool store_is_fold_overdue(const struct store *s)
{
    return has_runs_beyond(s, FOLD_OVERDUE_BYTES + stack_plain_base_bytes(&s->reading.stack));
}

void store_set_packing(struct store *s, enum store_packing packing)
{
    s->fold.packing = packing;
}

void store_set_hot_rows(struct store *s, store_is_hot is_hot)
{
    s->fold.is_hot = is_hot;
}

void store_allow_stale_pieces(struct store *s, bool is_allowed)
{
    s->fold.allows_stale = is_allowed;
}

bool store_wants_packing(const struct store *s)
{
    const struct level *level = s->reading.stack.level;
    uint64_t packed = 0;
    if (stack_is_packed(&s->reading.stack))
        packed = excess_u64(level[BASE].bytes, level[BASE].file->dictionary.left_bytes);
    uint64_t plain = level[BASE].bytes - packed + level[YOUNG].bytes;
    return plain > PACKING_MIN_BYTES + packed / PACKING_SHARE;
}

bool store_fold_begin(struct store *s)
{
    assert(!s->is_view);
    return !s->files || fileset_seal(s->files);
}

enum error_code store_fold_step(struct store *s, uint64_t bytes, bool *is_done, struct error *err)
{
    assert(s->files && !s->is_view);
    return fold_step(&s->fold, s->files, bytes, is_done, err);
}

bool store_retire(struct store *s)
{
    return fileset_retire(s->files);
}

/* --- copies --- */

enum error_code store_copy_to(struct store *s, const char *path, uint64_t *applied,
                              struct error *err)
{
    if (!s->files)
        return error_set(err, ERR_USAGE, "a store without a file cannot be copied");
    return fold_copy(s->files, path, applied, err);
}

static enum error_code check_copy(const struct store_options *o, const char *path, unsigned flags,
                                  uint64_t *applied, struct error *err)
{
    struct disk_options options = fileset_base_options(o);
    struct disk d;
    enum error_code code = disk_open(&d, &options, path, flags | DISK_IS_COPY, err);
    disk_close(&d);
    if (code == ERR_OK && d.generation != 0)
        return error_set(err, ERR_CORRUPT, "%s: is no copy: it may lack its runs", d.file);
    if (code == ERR_OK)
        *applied = d.mark;
    return code;
}

enum error_code store_check_copy(const struct store_options *o, const char *path, uint64_t *applied,
                                 struct error *err)
{
    return check_copy(o, path, DISK_CHECKS_ALL, applied, err);
}

enum error_code store_restamp_copy(const struct store_options *o, const char *path, uint16_t from,
                                   uint64_t index, uint64_t *applied, struct error *err)
{
    struct store_options old = *o;
    struct disk d;
    MDB_txn *txn;
    old.shard = from;
    struct disk_options options = fileset_base_options(&old);
    enum error_code code = check_copy(&old, path, 0, applied, err);
    if (code != ERR_OK || (code = disk_open(&d, &options, path, 0, err)) != ERR_OK)
        return code;
    d.options.owner = o->shard;
    code = disk_begin(&d, 0, &txn, err);
    if (code == ERR_OK)
        code = disk_commit(&d, txn, index, err);
    if (code == ERR_OK)
        code = disk_finish(&d, err);
    disk_close(&d);
    return code;
}

enum error_code store_make_folder(const struct store_options *o, struct error *err)
{
    return disk_make_folder(o->path, err);
}

enum error_code store_install(const struct store_options *o, const char *path, struct error *err)
{
    uint64_t applied;
    enum error_code code = check_copy(o, path, 0, &applied, err);
    return code == ERR_OK ? fileset_install(o, path, err) : code;
}
