#include "change_log.h"

#include <base/alloc.h>
#include <base/hash.h>
#include <base/order.h>
#include <proto/table_rows.h>

#include <errno.h>
#include <stdlib.h>

enum { FRAME_BYTES = 12, PAGE_BYTES = 256 << 10, PAGE_BYTES_MAX = 16 << 20, NEAR_BYTES = 4 << 20 };
enum { FAR_BYTES = 2 * NEAR_BYTES };

/* --- pages --- */

void copy_page_put(const struct copy_page *p, struct buf *out)
{
    buf_put_u64(out, p->from);
    buf_put_u64(out, p->range.after);
    buf_put_u64(out, p->range.oldest);
    buf_put_u64(out, p->range.newest);
    buf_put_u64(out, (uint64_t)p->range.clock_ms);
}

struct bytes copy_page_take(struct bytes page, struct copy_page *out)
{
    struct reader r = reader_of(page);
    out->from = reader_u64(&r);
    out->range.after = reader_u64(&r);
    out->range.oldest = reader_u64(&r);
    out->range.newest = reader_u64(&r);
    out->range.clock_ms = (msec_t)reader_u64(&r);
    if (!r.ok || page.len > PAGE_BYTES_MAX || out->range.oldest > out->range.newest ||
        out->range.clock_ms < 0)
        out->range.after = 0;
    return reader_take(&r, reader_left(&r));
}

bool change_log_is_continued_by(const struct change_log *j, const struct copy_page *p)
{
    return p->from <= j->range.after && p->range.after > j->range.after &&
           copy_range_ask(&j->range, p->range.oldest) == j->range.after;
}

/* Under constant writes the sender is always ahead, so the first version that it names is kept as
 * a goal. */
static void note_page(struct change_log *j, const struct copy_page *p, size_t len)
{
    struct copy_range *own = &j->range;
    if (j->n == 0)
        own->oldest = p->range.oldest;
    own->after = p->range.after;
    own->clock_ms = max_i64(own->clock_ms, p->range.clock_ms);
    if (j->goal <= own->after)
        own->newest = max_u64(own->newest, j->goal);
    if (p->range.newest <= own->after)
        own->newest = max_u64(own->newest, p->range.newest);
    if (j->goal <= own->after)
        j->goal = p->range.newest;
    if (own->newest < own->oldest) /* the sender lagged behind the one with which it began */
        own->newest = 0;
    j->pages = grow_or_abort(j->pages, j->n, &j->cap, sizeof *j->pages);
    j->pages[j->n++] = (struct change_log_page){own->after, j->bytes};
    j->bytes += FRAME_BYTES + len;
}

/* The first page with a change above `after`; j->n: there is none. */
static size_t page_behind(const struct change_log *j, uint64_t after)
{
    size_t low = 0, high = j->n;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (j->pages[middle].after <= after)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* --- the file --- */

static bool read_page(const struct change_log *j, uint64_t at, struct buf *out)
{
    const struct copy_disk *d = j->disk;
    uint8_t frame[FRAME_BYTES];
    buf_reset(out);
    if (d->read(d->ctx, j->file, at, frame, sizeof frame) != 0)
        return false;
    size_t len = bytes_load_u32(frame);
    if (len > PAGE_BYTES_MAX ||
        d->read(d->ctx, j->file, at + FRAME_BYTES, buf_reserve(out, len), len) != 0)
        return false;
    out->len = len;
    return hash64_seed(buf_bytes(out), j->owner) == bytes_load_u64(frame + 4);
}

static int write_page(struct change_log *j, struct bytes page, bool is_synced)
{
    const struct copy_disk *d = j->disk;
    struct buf framed = {0};
    struct copy_page head;
    buf_put_u32(&framed, (uint32_t)page.len);
    buf_put_u64(&framed, hash64_seed(page, j->owner));
    buf_put(&framed, page.data, page.len);
    int rc = d->write(d->ctx, j->file, j->bytes, buf_bytes(&framed));
    buf_free(&framed);
    if (rc == 0 && is_synced)
        rc = d->sync(d->ctx, j->file);
    (void)copy_page_take(page, &head);
    if (rc == 0)
        note_page(j, &head, page.len);
    return rc;
}

void change_log_close(struct change_log *j)
{
    free(j->pages);
    *j = (struct change_log){.disk = j->disk, .file = j->file, .owner = j->owner};
}

/* A process may have ended between a write and its sync, so what is found is synced. */
static void load_up_to(struct change_log *j, uint64_t end)
{
    struct buf page = {0};
    change_log_close(j);
    while (j->bytes < end && read_page(j, j->bytes, &page)) {
        struct copy_page head;
        (void)copy_page_take(buf_bytes(&page), &head);
        if (!change_log_is_continued_by(j, &head))
            break;
        note_page(j, &head, page.len);
    }
    buf_free(&page);
    (void)j->disk->cut(j->disk->ctx, j->file, j->bytes);
    if (j->n > 0)
        (void)j->disk->sync(j->disk->ctx, j->file);
}

void change_log_load(struct change_log *j)
{
    load_up_to(j, UINT64_MAX);
}

int change_log_append(struct change_log *j, struct bytes page)
{
    int rc = write_page(j, page, true);
    if (rc != 0) /* the file may have been deleted, or have a part of the page */
        load_up_to(j, j->bytes);
    return rc;
}

int change_log_move(struct change_log *j, struct change_log *to)
{
    int rc = j->disk->rename(j->disk->ctx, j->file, to->file);
    if (rc != 0) { /* perhaps only its sync has failed */
        change_log_load(j);
        change_log_load(to);
        return rc;
    }
    enum copy_file file = to->file;
    change_log_close(to);
    *to = *j;
    to->file = file;
    j->pages = NULL;
    change_log_close(j);
    return 0;
}

/* --- reading changes --- */

/* Gets the changes of one page, which end at `after`. False: they are malformed. */
typedef bool changes_visit(void *ctx, Oneid__V1__TableChanges *changes, uint64_t after);

/* Pages may overlap, so each number counts only once. */
static bool visit_page(struct bytes page, uint64_t *done, uint64_t upto, struct arena *arena,
                       changes_visit *visit, void *ctx)
{
    struct copy_page head;
    struct error err;
    Oneid__V1__TableChanges *changes = generated_unpack(&oneid__v1__table_changes__descriptor,
                                                        copy_page_take(page, &head), arena, &err);
    if (!changes)
        return false;
    size_t n = 0;
    upto = min_u64(upto, head.range.after);
    for (size_t i = 0; i < changes->n_rows; i++) {
        if (changes->rows[i]->version <= *done || changes->rows[i]->version > upto)
            continue;
        *done = changes->rows[i]->version;
        changes->rows[n++] = changes->rows[i];
    }
    changes->n_rows = n;
    *done = upto;
    return visit(ctx, changes, upto);
}

/* Visits the changes above `after` and up to `upto`. False: the file is damaged. */
static bool walk(struct change_log *j, uint64_t after, uint64_t upto, changes_visit *visit,
                 void *ctx)
{
    struct buf page = {0};
    struct arena arena;
    bool ok = true;
    arena_init(&arena, 0);
    for (size_t i = page_behind(j, after); ok && i < j->n && after < upto; i++) {
        arena_reset(&arena);
        ok = read_page(j, j->pages[i].at, &page) &&
             visit_page(buf_bytes(&page), &after, upto, &arena, visit, ctx);
        if (!ok)
            load_up_to(j, j->pages[i].at);
    }
    arena_close(&arena);
    buf_free(&page);
    return ok;
}

static bool apply_changes(void *draft, Oneid__V1__TableChanges *changes, uint64_t after)
{
    struct error err;
    (void)after;
    return table_changes_apply(draft, changes->rows, changes->n_rows, &err) == ERR_OK;
}

static const struct lookup *make(struct change_log *j, const struct lookup *base, uint64_t version,
                                 changes_visit *visit)
{
    struct lookup_draft *d = lookup_draft_open(base);
    if (walk(j, lookup_version(base), version, visit, d))
        return lookup_draft_seal(d, version);
    lookup_draft_abandon(d);
    return NULL;
}

const struct lookup *change_log_make(struct change_log *j, const struct lookup *base,
                                     uint64_t version)
{
    return make(j, base, version, apply_changes);
}

uint64_t change_log_version_near(const struct change_log *j, uint64_t version)
{
    size_t last = page_behind(j, version - 1);
    for (size_t i = last; last < j->n && i > 0; i--) {
        if (j->pages[last].at - j->pages[i].at >= NEAR_BYTES)
            return j->pages[i - 1].after >= j->range.oldest ? j->pages[i - 1].after : 0;
    }
    return 0;
}

bool change_log_is_far(const struct change_log *j, uint64_t base, uint64_t version)
{
    size_t first = page_behind(j, base), last = page_behind(j, version - 1);
    return first < last && last < j->n && j->pages[last].at - j->pages[first].at >= FAR_BYTES;
}

/* Packed messages of one type join into one, so small pages are sent together. */
bool change_log_serve(struct change_log *j, uint64_t after, struct buf *out)
{
    struct copy_page head = {.from = after, .range = j->range};
    struct buf page = {0}, changes = {0};
    bool ok = after < j->range.newest;
    head.range.after = after;
    for (size_t i = page_behind(j, after);
         ok && head.range.after < head.range.newest && changes.len < PAGE_BYTES; i++) {
        struct copy_page stored;
        ok = read_page(j, j->pages[i].at, &page);
        if (!ok) {
            load_up_to(j, j->pages[i].at);
            break;
        }
        struct bytes rows = copy_page_take(buf_bytes(&page), &stored);
        buf_put(&changes, rows.data, rows.len);
        head.range.after = min_u64(stored.range.after, head.range.newest);
    }
    if (ok) {
        copy_page_put(&head, out);
        buf_put(out, changes.data, changes.len);
    }
    buf_free(&page);
    buf_free(&changes);
    return ok;
}

/* --- rewriting --- */

/* A version with only this column tells each key's last change. */
static const struct schema_column LAST_CHANGE = {.id = 1, .type = CELL_NUMBER};

static bool note_last_changes(void *draft, Oneid__V1__TableChanges *changes, uint64_t after)
{
    (void)after;
    for (size_t i = 0; i < changes->n_rows; i++) {
        const Oneid__V1__TableRow *row = changes->rows[i];
        struct bytes key = bytes_of_str(row->key);
        struct lookup_put number = {LAST_CHANGE.id, LAST_CHANGE.type,
                                    .number = (int64_t)(row->version & INT64_MAX)};
        if (key.len == 0 || key.len > TABLE_KEY_MAX)
            return false;
        if (row->removed)
            lookup_draft_remove(draft, row->table, key);
        else
            lookup_draft_put(draft, row->table, key, &number, 1);
    }
    return true;
}

struct rewrite {
    const struct lookup *last_changes; /* of the oldest version that stays */
    struct copy_range range;
    struct change_log to;
    struct buf changes; /* of the next page */
    int error;
};

static bool is_needed(const struct lookup *last_changes, const Oneid__V1__TableRow *row)
{
    const struct lookup_table *t = lookup_table(last_changes, row->table);
    int64_t last;
    return row->version > lookup_version(last_changes) ||
           (lookup_number(lookup_column(t, &LAST_CHANGE), lookup_find(t, bytes_of_str(row->key)),
                          &last) &&
            (uint64_t)last == row->version);
}

static bool keep_needed(void *rewrite, Oneid__V1__TableChanges *changes, uint64_t after)
{
    struct rewrite *w = rewrite;
    Oneid__V1__TableChanges kept = {GENERATED(table_changes), .rows = changes->rows};
    if (w->error)
        return true;
    for (size_t i = 0; i < changes->n_rows; i++) {
        if (is_needed(w->last_changes, changes->rows[i]))
            kept.rows[kept.n_rows++] = changes->rows[i];
    }
    generated_pack(&kept.base, &w->changes);
    if (w->changes.len < PAGE_BYTES && after < w->range.after)
        return true;
    struct copy_page head = {.from = w->to.range.after, .range = w->range};
    struct buf page = {0};
    head.range.after = after;
    copy_page_put(&head, &page);
    buf_put(&page, w->changes.data, w->changes.len);
    w->error = write_page(&w->to, buf_bytes(&page), after == w->range.after);
    buf_free(&page);
    buf_reset(&w->changes);
    return true;
}

int change_log_rewrite(struct change_log *j, uint64_t oldest)
{
    const struct copy_disk *d = j->disk;
    struct rewrite w = {.range = j->range,
                        .to = {.disk = d, .file = COPY_FILE_NEXT, .owner = j->owner},
                        .error = d->cut(d->ctx, COPY_FILE_NEXT, 0)};
    w.range.oldest = oldest;
    w.last_changes = make(j, NULL, oldest, note_last_changes);
    if (!w.last_changes || !walk(j, 0, j->range.after, keep_needed, &w))
        w.error = EIO;
    if (w.error == 0)
        w.error = change_log_move(&w.to, j);
    (void)d->cut(d->ctx, COPY_FILE_NEXT, 0);
    change_log_close(&w.to);
    lookup_release(w.last_changes);
    buf_free(&w.changes);
    return w.error;
}
