#include "change_log.h"

#include <base/alloc.h>
#include <base/order.h>
#include <lookup/draft.h>

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>

enum { HELD_MAX = 32, IDLE_CALLS = 6 };

struct held {
    const struct lookup *version;
    unsigned idle; /* calls of table_copy_tidy since it was last needed */
    bool was_used;
};

struct table_copy {
    struct copy_disk disk;
    const struct lookup *empty; /* version 0 */

    pthread_mutex_t slow; /* of the change logs; it is taken before `lock` */
    struct change_log now, before;

    pthread_mutex_t lock; /* of the rest */
    struct copy_range range, range_before;
    struct held held[HELD_MAX];
    size_t n_held;
};

static void lock(struct table_copy *c)
{
    (void)pthread_mutex_lock(&c->lock);
}

static void unlock(struct table_copy *c)
{
    (void)pthread_mutex_unlock(&c->lock);
}

static void begin_slow(struct table_copy *c)
{
    (void)pthread_mutex_lock(&c->slow);
}

static void end_slow(struct table_copy *c)
{
    lock(c);
    c->range = c->now.range;
    c->range_before = c->before.range;
    unlock(c);
    (void)pthread_mutex_unlock(&c->slow);
}

static bool has(const struct copy_range *r, uint64_t version)
{
    return r->oldest <= version && version <= r->after;
}

static enum error_code disk_error(int rc, struct error *err)
{
    if (rc == 0)
        return ERR_OK;
    return error_set_sys(err, rc == ENOSPC || rc == EDQUOT ? ERR_DISK_FULL : ERR_IO, rc,
                         "the copy of the look-up tables");
}

struct table_copy *table_copy_open(struct copy_disk disk, uint64_t owner)
{
    struct table_copy *c = zalloc_or_abort(sizeof *c);
    c->disk = disk;
    c->empty = lookup_draft_seal(lookup_draft_open(NULL), 0);
    c->now = (struct change_log){.disk = &c->disk, .file = COPY_FILE_NOW, .owner = owner};
    c->before = (struct change_log){.disk = &c->disk, .file = COPY_FILE_BEFORE, .owner = owner};
    (void)pthread_mutex_init(&c->slow, NULL);
    (void)pthread_mutex_init(&c->lock, NULL);
    begin_slow(c);
    (void)disk.cut(disk.ctx, COPY_FILE_NEXT, 0);
    change_log_load(&c->now);
    change_log_load(&c->before);
    end_slow(c);
    return c;
}

void table_copy_close(struct table_copy *c)
{
    if (!c)
        return;
    for (size_t i = 0; i < c->n_held; i++)
        lookup_release(c->held[i].version);
    lookup_release(c->empty);
    change_log_close(&c->now);
    change_log_close(&c->before);
    (void)pthread_mutex_destroy(&c->slow);
    (void)pthread_mutex_destroy(&c->lock);
    free(c);
}

struct copy_range table_copy_range(struct table_copy *c)
{
    if (!c)
        return (struct copy_range){0};
    lock(c);
    struct copy_range range = c->range;
    unlock(c);
    return range;
}

/* --- versions in memory --- */

/* The newest one from `least` to `most`, or NULL. The caller has the lock. */
static struct held *find(struct table_copy *c, uint64_t least, uint64_t most)
{
    struct held *found = NULL;
    for (struct held *h = c->held; h < c->held + c->n_held; h++) {
        uint64_t version = lookup_version(h->version);
        if (version < least || version > most)
            continue;
        found = h;
        least = version;
    }
    return found;
}

/* Returns a reference, or NULL. */
static const struct lookup *retain(struct table_copy *c, uint64_t least, uint64_t most, bool is_use)
{
    lock(c);
    struct held *h = find(c, least, most);
    const struct lookup *v = h ? lookup_retain(h->version) : NULL;
    if (h && is_use)
        *h = (struct held){.version = v, .was_used = true};
    unlock(c);
    return v;
}

/* Most versions are made only because they were the newest for a moment. They go first. */
static bool is_worth_less(const struct held *a, const struct held *b)
{
    if (a->was_used != b->was_used)
        return b->was_used;
    if (a->idle != b->idle)
        return a->idle > b->idle;
    return lookup_version(a->version) < lookup_version(b->version);
}

/* Takes a reference, and returns one. */
static const struct lookup *hold(struct table_copy *c, const struct lookup *v, bool is_use)
{
    const struct lookup *dropped = NULL;
    lock(c);
    struct held *h = find(c, lookup_version(v), lookup_version(v));
    if (h) {
        dropped = v;
        v = h->version;
        is_use = is_use || h->was_used;
    } else if (c->n_held < HELD_MAX) {
        h = &c->held[c->n_held++];
    } else {
        h = c->held;
        for (size_t i = 1; i < HELD_MAX; i++)
            h = is_worth_less(&c->held[i], h) ? &c->held[i] : h;
        dropped = h->version;
    }
    *h = (struct held){.version = lookup_retain(v), .was_used = is_use};
    unlock(c);
    lookup_release(dropped);
    return v;
}

/* After a start, shards ask for the versions of their checkpoints in any order. So the first long
 * walk leaves a slightly older version behind, with which the others can share their pages. */
static const struct lookup *make(struct table_copy *c, uint64_t version, bool is_use)
{
    struct change_log *j = has(&c->now.range, version) ? &c->now : &c->before;
    const struct lookup *base = retain(c, version, version, is_use);
    if (base || !has(&j->range, version))
        return base;
    base = retain(c, j->range.oldest, version, false);
    uint64_t near = base ? 0 : change_log_version_near(j, version);
    if (near) {
        base = change_log_make(j, NULL, near);
        if (!base)
            return NULL;
        base = hold(c, base, false);
    }
    const struct lookup *v = change_log_make(j, base, version);
    lookup_release(base);
    return v ? hold(c, v, is_use) : NULL;
}

enum copy_answer table_copy_ask(struct table_copy *c, uint64_t version)
{
    if (!c || version == 0)
        return version == 0 ? COPY_HAS : COPY_AWAITS;
    lock(c);
    bool is_here =
        has(&c->range, version) || has(&c->range_before, version) || find(c, version, version);
    bool has_passed = c->range.newest > 0 && version < c->range.oldest;
    unlock(c);
    return is_here ? COPY_HAS : has_passed ? COPY_HAS_PASSED : COPY_AWAITS;
}

const struct lookup *table_copy_get(struct table_copy *c, uint64_t version)
{
    if (version == 0)
        return lookup_retain(c->empty);
    const struct lookup *v = retain(c, version, version, true);
    if (v || table_copy_ask(c, version) != COPY_HAS)
        return v;
    begin_slow(c);
    v = make(c, version, true);
    end_slow(c);
    return v;
}

const struct lookup *table_copy_share(struct table_copy *c, const struct lookup *v)
{
    return hold(c, v, true);
}

uint64_t table_copy_bytes(struct table_copy *c)
{
    const struct lookup *v = c ? retain(c, 0, UINT64_MAX, false) : NULL;
    uint64_t bytes = lookup_bytes(v);
    lookup_release(v);
    return bytes;
}

static bool is_among(uint64_t version, const uint64_t *list, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (list[i] == version)
            return true;
    }
    return false;
}

void table_copy_tidy(struct table_copy *c, const uint64_t *used, size_t n)
{
    const struct lookup *dropped[HELD_MAX];
    size_t n_dropped = 0, n_kept = 0;
    lock(c);
    for (size_t i = 0; i < c->n_held; i++) {
        struct held h = c->held[i];
        uint64_t version = lookup_version(h.version);
        h.idle = version == c->range.newest || is_among(version, used, n) ? 0 : h.idle + 1;
        if (h.idle > IDLE_CALLS)
            dropped[n_dropped++] = h.version;
        else
            c->held[n_kept++] = h;
    }
    c->n_held = n_kept;
    unlock(c);
    for (size_t i = 0; i < n_dropped; i++)
        lookup_release(dropped[i]);
}

/* --- the files --- */

/* The node's shards may still need the versions so far. If an earlier file was kept for them, they
 * need that one more. */
static int begin_anew(struct table_copy *c)
{
    if (c->now.range.newest > 0 && c->before.n == 0)
        return change_log_move(&c->now, &c->before);
    change_log_close(&c->now);
    return c->disk.cut(c->disk.ctx, COPY_FILE_NOW, 0);
}

static enum error_code take(struct table_copy *c, struct bytes page, struct error *err)
{
    struct copy_page head;
    uint64_t had = c->now.range.newest;
    int rc = 0;
    (void)copy_page_take(page, &head);
    if (head.range.after == 0)
        return error_set(err, ERR_MALFORMED, "not a page of changes");
    if (head.from == 0 && c->now.n > 0 && copy_range_ask(&c->now.range, head.range.oldest) == 0)
        rc = begin_anew(c);
    if (rc == 0 && !change_log_is_continued_by(&c->now, &head))
        return error_set(err, ERR_CONFLICT, "the page does not continue the copy");
    if (rc == 0)
        rc = change_log_append(&c->now, page);
    if (rc != 0 || c->now.range.newest == had || c->now.range.newest == 0)
        return disk_error(rc, err);
    const struct lookup *v = make(c, c->now.range.newest, false);
    lookup_release(v);
    return v ? ERR_OK : error_set(err, ERR_IO, "the copy of the look-up tables is damaged");
}

enum error_code table_copy_take(struct table_copy *c, uint64_t owner, struct bytes page,
                                struct error *err)
{
    begin_slow(c);
    if (c->now.n == 0)
        c->now.owner = owner;
    enum error_code rc = take(c, page, err);
    end_slow(c);
    return rc;
}

bool table_copy_serve(struct table_copy *c, uint64_t after, struct buf *out)
{
    begin_slow(c);
    bool ok = change_log_serve(&c->now, after, out);
    end_slow(c);
    return ok;
}

uint64_t table_copy_forgets_from(struct table_copy *c)
{
    lock(c);
    uint64_t from = c->range.oldest + 1;
    if (c->range_before.after > 0)
        from = min_u64(from, c->range_before.after + 1);
    unlock(c);
    return from;
}

enum error_code table_copy_forget(struct table_copy *c, uint64_t oldest, struct error *err)
{
    int rc = 0;
    begin_slow(c);
    if (c->before.n > 0 && c->before.range.after < oldest) {
        change_log_close(&c->before);
        rc = c->disk.cut(c->disk.ctx, COPY_FILE_BEFORE, 0);
    }
    oldest = min_u64(oldest, c->now.range.newest);
    if (rc == 0 && oldest > c->now.range.oldest)
        rc = change_log_rewrite(&c->now, oldest);
    end_slow(c);
    return disk_error(rc, err);
}
