#include "change_log.h"

#include <base/alloc.h>
#include <base/order.h>
#include <lookup/draft.h>
#include <table_copy/query.h>

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>

enum { HELD_MAX = 32, FAR_MAX = 2, IDLE_CALLS = 6 };

struct held {
    const struct lookup *version;
    unsigned idle; /* calls of table_copy_tidy since it was last needed */
    bool was_used;
    bool is_far; /* it was made for a query, and may share no pages with the shards' versions */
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
        *h = (struct held){.version = v, .was_used = true, .is_far = h->is_far};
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

/* Takes a reference, and returns one. `as` gives the flags. */
static const struct lookup *hold(struct table_copy *c, const struct lookup *v, struct held as)
{
    const struct lookup *dropped = NULL;
    lock(c);
    struct held *h = find(c, lookup_version(v), lookup_version(v));
    if (h) {
        dropped = v;
        v = h->version;
        as.was_used |= h->was_used;
    } else if (c->n_held < HELD_MAX) {
        h = &c->held[c->n_held++];
    } else {
        h = c->held;
        for (size_t i = 1; i < HELD_MAX; i++)
            h = is_worth_less(&c->held[i], h) ? &c->held[i] : h;
        dropped = h->version;
    }
    as.version = lookup_retain(v);
    *h = as;
    unlock(c);
    lookup_release(dropped);
    return v;
}

static struct change_log *log_of(struct table_copy *c, uint64_t version)
{
    return has(&c->now.range, version) ? &c->now : &c->before;
}

/* After a start, shards ask for the versions of their checkpoints in any order. So the first long
 * walk leaves a slightly older version behind, with which the others can share their pages. */
static const struct lookup *make(struct table_copy *c, uint64_t version, bool is_use)
{
    struct change_log *j = log_of(c, version);
    const struct lookup *base = retain(c, version, version, is_use);
    if (base || !has(&j->range, version))
        return base;
    base = retain(c, j->range.oldest, version, false);
    uint64_t near = base ? 0 : change_log_version_near(j, version);
    if (near) {
        base = change_log_make(j, NULL, near);
        if (!base)
            return NULL;
        base = hold(c, base, (struct held){0});
    }
    const struct lookup *v = change_log_make(j, base, version);
    lookup_release(base);
    return v ? hold(c, v, (struct held){.was_used = is_use}) : NULL;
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

/* False: there is no room for it. A version that is made from a far one is far too. */
static bool may_make(struct table_copy *c, const struct change_log *j, uint64_t version,
                     bool *is_far)
{
    size_t n_far = 0;
    lock(c);
    const struct held *base = find(c, j->range.oldest, version);
    uint64_t from = base ? lookup_version(base->version) : 0;
    *is_far = from != version && ((base && base->is_far) || change_log_is_far(j, from, version));
    for (size_t i = 0; i < c->n_held; i++)
        n_far += c->held[i].is_far;
    unlock(c);
    return !*is_far || n_far < FAR_MAX;
}

static const struct lookup *make_far(struct table_copy *c, struct change_log *j, uint64_t version)
{
    const struct lookup *base = retain(c, j->range.oldest, version, false);
    const struct lookup *v = change_log_make(j, base, version);
    lookup_release(base);
    return v ? hold(c, v, (struct held){.was_used = true, .is_far = true}) : NULL;
}

const struct lookup *table_copy_get_for_query(struct table_copy *c, uint64_t version,
                                              bool *is_refused)
{
    const struct lookup *v = version ? retain(c, version, version, true) : lookup_retain(c->empty);
    bool is_far = false;
    *is_refused = false;
    if (v || table_copy_ask(c, version) != COPY_HAS)
        return v;
    begin_slow(c);
    struct change_log *j = log_of(c, version);
    *is_refused = has(&j->range, version) && !may_make(c, j, version, &is_far);
    if (!*is_refused)
        v = is_far ? make_far(c, j, version) : make(c, version, true);
    end_slow(c);
    return v;
}

const struct lookup *table_copy_share(struct table_copy *c, const struct lookup *v)
{
    return hold(c, v, (struct held){.was_used = true});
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
        bool is_needed = version == c->range.newest || is_among(version, used, n);
        h.idle = is_needed ? 0 : h.idle + 1;
        h.is_far &= !is_needed;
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
