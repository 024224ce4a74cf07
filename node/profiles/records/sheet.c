/* A sheet: varint length, u64 hash, zigzag ts, u32 event, u8 kind, bytes key, zigzag day of
 * receipt, varint n, n times (varint owner, with an import u8 128 and its u32 id, version as in
 * proto/records.c). */
#include "sheet.h"
#include "keeps.h"
#include "record.h"

#include <base/hash.h>
#include <proto/earning.h>

#include <assert.h>
#include <stdlib.h>

enum { VERSION_BYTES_ABOUT = 48, SPARE_BYTES_MAX = SHEET_BYTES_MAX / 2 };

enum { HAS_IMPORT = VERSION_FLAGS_END }; /* no version begins with it */

#define COMPARE(a, b) (((a) > (b)) - ((a) < (b)))

int sheet_place_compare(struct sheet_place a, struct sheet_place b)
{
    return a.ts != b.ts ? COMPARE(a.ts, b.ts) : COMPARE(a.hash, b.hash);
}

uint64_t sheet_hash(name_id event, struct bytes key)
{
    return hash_u64(hash64(key) + hash_u64(event));
}

static bool is(const struct sheet_version *v, unsigned flags)
{
    return (v->v.flags & flags) != 0;
}

/* --- bytes --- */

static struct reader take_head(struct reader *r, struct sheet_head *out)
{
    const uint8_t *start = r->p;
    struct reader body = reader_of(reader_bytes(r));
    out->place.hash = reader_u64(&body);
    out->place.ts = reader_zigzag(&body);
    out->event = reader_u32(&body);
    out->kind = (enum sheet_kind)reader_u8(&body);
    r->ok = r->ok && body.ok && out->kind <= SHEET_RETIRED;
    out->all = bytes_of(start, (size_t)(r->p - start));
    return body;
}

bool sheet_next(struct reader *r, struct sheet_head *out)
{
    if (!r->ok || reader_left(r) == 0)
        return false;
    (void)take_head(r, out);
    return r->ok;
}

bool sheet_decode(const struct sheet_head *h, struct arena *arena, struct sheet *out)
{
    struct reader all = reader_of(h->all);
    struct sheet_head head;
    struct reader r = take_head(&all, &head);
    *out = (struct sheet){.place = head.place, .event = head.event, .kind = head.kind};
    out->key = reader_bytes(&r);
    out->received = (int32_t)reader_zigzag(&r);
    uint64_t n = reader_varint(&r);
    if (!all.ok || !r.ok || n == 0 || n > reader_left(&r) / 3)
        return false;
    out->n = (size_t)n;
    out->versions = arena_must(arena, out->n * sizeof *out->versions);
    for (size_t i = 0; i < out->n; i++) {
        out->versions[i].owner = reader_varint(&r);
        out->versions[i].import = 0;
        if (reader_left(&r) > 0 && r.p[0] == HAS_IMPORT) {
            (void)reader_u8(&r);
            out->versions[i].import = reader_u32(&r);
        }
        if (!version_take(&r, &out->versions[i].v))
            return false;
    }
    return reader_left(&r) == 0;
}

bool sheet_check(const struct sheet *s)
{
    for (size_t i = 0; i < s->n; i++) {
        if (!version_check(&s->versions[i].v) ||
            is(&s->versions[i], VERSION_IS_PLAIN) != (s->kind == SHEET_PLAIN))
            return false;
    }
    return s->event != 0 && s->key.len <= RECORD_KEY_MAX;
}

void sheet_put(struct buf *out, const struct sheet *s, struct buf *room)
{
    assert(s->n > 0 && s->kind <= SHEET_RETIRED); /* else it could not be decoded */
    assert(out != room);
    buf_reset(room);
    buf_put_u64(room, s->place.hash);
    buf_put_zigzag(room, s->place.ts);
    buf_put_u32(room, s->event);
    buf_put_u8(room, (uint8_t)s->kind);
    buf_put_bytes(room, s->key);
    buf_put_zigzag(room, s->received);
    buf_put_varint(room, s->n);
    for (size_t i = 0; i < s->n; i++) {
        buf_put_varint(room, s->versions[i].owner);
        if (s->versions[i].import) {
            buf_put_u8(room, HAS_IMPORT);
            buf_put_u32(room, s->versions[i].import);
        }
        version_put(room, &s->versions[i].v);
    }
    buf_put_bytes(out, buf_bytes(room));
}

/* --- order --- */

static int group_compare(const struct sheet_version *a, const struct sheet_version *b)
{
    if (!is(a, VERSION_IS_REFUND) || !is(b, VERSION_IS_REFUND))
        return COMPARE(is(a, VERSION_IS_REFUND), is(b, VERSION_IS_REFUND));
    if (a->v.refund_id.len == 0 && b->v.refund_id.len == 0)
        return COMPARE(a->v.digest, b->v.digest);
    return bytes_compare(a->v.refund_id, b->v.refund_id);
}

static size_t data_bytes(const struct sheet_version *v)
{
    return v->v.fields.len + v->v.lines.len;
}

static int class_of(const struct sheet_version *v)
{
    return is(v, VERSION_IS_VOID) ? 0 : is(v, VERSION_IS_ORIGINAL) ? 1 : 2;
}

static int change_compare(const struct sheet_version *a, const struct sheet_version *b)
{
    return a->v.updated != b->v.updated ? COMPARE(a->v.updated, b->v.updated)
                                        : COMPARE(a->v.seq, b->v.seq);
}

/* Of the counters that the message named. */
static size_t named_bytes(const struct version *v)
{
    struct reader r = reader_of(v->counters);
    struct record_counter c;
    size_t bytes = 0;
    for (const uint8_t *at = r.p; record_counter_next(&r, &c); at = r.p)
        bytes += c.is_earned ? 0 : (size_t)(r.p - at);
    return bytes;
}

/* Orders copies by the parts that their digest leaves out. The first one counts, so a member's
 * comes before a walk-in's. */
static int copy_compare(const struct version *a, const struct version *b)
{
    if (!a->is_extended || !b->is_extended)
        return COMPARE(a->is_extended, b->is_extended);
    int c = COMPARE(earning_stamp_has(a->stamp, EARNING_WALK_IN, 0),
                    earning_stamp_has(b->stamp, EARNING_WALK_IN, 0));
    c = c ? c : COMPARE(a->is_patch, b->is_patch);
    c = c ? c : COMPARE(a->keeps, b->keeps);
    c = c ? c : COMPARE(a->terms.len, b->terms.len);
    c = c ? c : bytes_compare(a->terms, b->terms);
    c = c ? c : bytes_compare(a->gifts, b->gifts);
    c = c ? c : bytes_compare(a->stamp, b->stamp);
    c = c ? c : bytes_compare(a->counters, b->counters);
    c = c ? c : COMPARE(a->charges, b->charges);
    c = c ? c : COMPARE(a->from_lines, b->from_lines);
    c = c ? c : COMPARE(a->rate, b->rate);
    c = c ? c : COMPARE(a->is_wide, b->is_wide);
    return c ? c : bytes_compare(a->inherited, b->inherited);
}

/* Whose content is better. Whether the record is cancelled is another question. */
static int rank_compare(const struct sheet_version *a, const struct sheet_version *b)
{
    if (class_of(a) != class_of(b))
        return COMPARE(class_of(a), class_of(b));
    if (change_compare(a, b) != 0)
        return change_compare(a, b);
    if (data_bytes(a) != data_bytes(b))
        return COMPARE(data_bytes(a), data_bytes(b));
    size_t of_a = named_bytes(&a->v), of_b = named_bytes(&b->v);
    if (of_a != of_b)
        return COMPARE(of_a, of_b);
    return a->v.digest != b->v.digest ? COMPARE(a->v.digest, b->v.digest)
                                      : copy_compare(&a->v, &b->v);
}

static int order_compare(const struct sheet_version *a, const struct sheet_version *b)
{
    int c = group_compare(a, b);
    c = c ? c : rank_compare(a, b);
    return c ? c : COMPARE(a->owner, b->owner);
}

/* Only imports make copies for one owner. Closing one changes their order, so no check demands it.
 */
static int version_compare(const void *x, const void *y)
{
    const struct sheet_version *a = x, *b = y;
    int c = order_compare(a, b);
    c = c ? c : COMPARE(a->import, b->import);
    return c ? c : bytes_compare(a->v.takes, b->v.takes);
}

static bool is_in_order(const struct sheet *s)
{
    for (size_t i = 1; i < s->n; i++) {
        if (order_compare(&s->versions[i - 1], &s->versions[i]) > 0)
            return false;
    }
    return true;
}

/* --- groups --- */

bool sheet_is_copy(const struct sheet_group *g, const struct sheet_version *v)
{
    for (const struct sheet_version *other = g->versions; other < v; other++) {
        if (other->v.digest == v->v.digest)
            return true;
    }
    return false;
}

static bool may_revive(const struct sheet_version *v)
{
    return is(v, VERSION_HAS_UPDATED) && !is(v, VERSION_IS_VOID | VERSION_IS_ORIGINAL);
}

/* The record's own versions come first. */
static bool ends_total(const struct sheet *s, const struct sheet_version *refund)
{
    const struct sheet_group all = {.versions = s->versions};
    for (const struct sheet_version *v = s->versions; !is(v, VERSION_IS_REFUND); v++) {
        if (v->v.ends_total && change_compare(v, refund) > 0 && !sheet_is_copy(&all, v))
            return bytes_equal(refund->v.refund_id, bytes_of_str(REFUND_OF_TOTAL));
    }
    return false;
}

struct sheet_group sheet_group_at(const struct sheet *s, size_t *at)
{
    assert(*at < s->n);
    struct sheet_group g = {.versions = &s->versions[*at], .n = 1};
    const struct sheet_version *voided = NULL, *removed = NULL, *revived = NULL;
    while (*at + g.n < s->n && group_compare(g.versions, &g.versions[g.n]) == 0)
        g.n++;
    *at += g.n;
    for (const struct sheet_version *v = g.versions; v < g.versions + g.n; v++) {
        if (sheet_is_copy(&g, v))
            continue;
        g.best = v;
        voided = is(v, VERSION_IS_VOID) ? v : voided;
        removed = v->v.is_removed ? v : removed;
        revived = may_revive(v) ? v : revived;
    }
    g.is_cancelled = voided && (!revived || change_compare(revived, voided) <= 0);
    g.is_removed = removed && (!revived || change_compare(revived, removed) <= 0);
    g.is_ended = !g.is_cancelled && is(g.best, VERSION_IS_REFUND) && ends_total(s, g.best);
    g.is_cancelled |= g.is_ended;
    return g;
}

bool sheet_is_removed(const struct sheet *s)
{
    for (size_t at = 0; at < s->n;) {
        const struct sheet_group g = sheet_group_at(s, &at);
        if (!g.is_removed || !is(g.best, VERSION_IS_REFUND))
            return g.is_removed;
    }
    return s->n > 0;
}

const struct version *sheet_first_void(const struct sheet_group *g)
{
    const struct sheet_version *revived = NULL, *v;
    assert(g->is_cancelled);
    for (v = g->versions; v < g->versions + g->n; v++)
        revived = may_revive(v) && !sheet_is_copy(g, v) ? v : revived;
    for (v = g->versions; !is(v, VERSION_IS_VOID) || sheet_is_copy(g, v) ||
                          (revived && change_compare(revived, v) > 0);)
        v++;
    return &v->v;
}

bool sheet_find_group(const struct sheet *s, const struct version *v, struct sheet_group *out)
{
    const struct sheet_version like = {.v = *v};
    for (size_t at = 0; at < s->n;) {
        *out = sheet_group_at(s, &at);
        if (group_compare(out->versions, &like) == 0)
            return true;
    }
    return false;
}

bool sheet_has_digest(const struct sheet *s, uint64_t digest)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->versions[i].v.digest == digest)
            return true;
    }
    return false;
}

/* No undo takes `w` and leaves a version of `import`. */
static bool outlasts(const struct sheet_version *w, uint32_t import)
{
    return w->import == 0 || w->import == import;
}

bool sheet_borrows_digest(const struct sheet *s, uint64_t digest, uint32_t import)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->versions[i].v.digest == digest && outlasts(&s->versions[i], import))
            return false;
    }
    return true;
}

int32_t sheet_late_day(const struct sheet *s)
{
    int32_t day = 0;
    for (size_t i = 0; i < s->n; i++)
        day = s->versions[i].v.late_day > day ? s->versions[i].v.late_day : day;
    return day;
}

bool sheet_has_imports(const struct sheet *s)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->versions[i].import != 0)
            return true;
    }
    return false;
}

static bool is_earlier(const struct version *a, const struct version *b)
{
    return !b || a->ts < b->ts || (a->ts == b->ts && a->order < b->order);
}

const struct version *sheet_timing(const struct sheet *s)
{
    const struct version *dated = NULL, *earliest = NULL, *any = NULL;
    const struct sheet_group all = {.versions = s->versions};
    if (s->n == 1)
        return &s->versions->v;
    for (const struct sheet_version *v = s->versions; v < s->versions + s->n; v++) {
        any = is_earlier(&v->v, any) ? &v->v : any;
        if (is(v, VERSION_IS_VOID | VERSION_IS_REFUND))
            continue;
        earliest = is_earlier(&v->v, earliest) ? &v->v : earliest;
        dated = is(v, VERSION_IS_DATED) && !sheet_is_copy(&all, v) ? &v->v : dated;
    }
    assert(any);
    return dated ? dated : earliest ? earliest : any;
}

const struct version *sheet_refund_timing(const struct sheet_group *g)
{
    const struct version *dated = NULL, *earliest = NULL;
    for (const struct sheet_version *v = g->versions; v < g->versions + g->n; v++) {
        if (is(v, VERSION_IS_VOID))
            continue;
        earliest = is_earlier(&v->v, earliest) ? &v->v : earliest;
        dated = is(v, VERSION_IS_DATED) && !sheet_is_copy(g, v) ? &v->v : dated;
    }
    assert(earliest);
    return dated ? dated : earliest;
}

static size_t sheet_bytes(const struct sheet *s)
{
    size_t bytes = 0;
    for (size_t i = 0; i < s->n; i++)
        bytes += data_bytes(&s->versions[i]) + s->versions[i].v.counters.len +
                 s->versions[i].v.terms.len + VERSION_BYTES_ABOUT;
    return bytes;
}

struct sheet_size sheet_size(const struct sheet *s)
{
    struct sheet_size size = {.bytes = sheet_bytes(s)};
    for (size_t i = 0; i < s->n; i++) {
        struct reader lines = reader_of(s->versions[i].v.lines);
        if (!is(&s->versions[i], VERSION_IS_REFUND))
            continue;
        size.refunds += i == 0 || group_compare(&s->versions[i - 1], &s->versions[i]) != 0;
        (void)reader_u32(&lines);
        size.refund_lines += (size_t)reader_varint(&lines);
    }
    return size;
}

/* --- making sheets --- */

static struct sheet sheet_like(const struct sheet *s, size_t room, struct arena *arena)
{
    struct sheet out = *s;
    out.versions = arena_must(arena, room * sizeof *out.versions);
    out.n = 0;
    return out;
}

static void place_sheet(struct sheet *s)
{
    if (s->n == 0 || s->kind == SHEET_PLAIN)
        return;
    s->kind = SHEET_IDLE;
    for (size_t i = 0; i < s->n; i++)
        s->kind = is(&s->versions[i], VERSION_IS_RETIRED) ? SHEET_RETIRED : s->kind;
    s->place.ts = sheet_timing(s)->ts;
}

/* Does the owner of version `at` have a better one in its group, with these of the flags? */
static bool has_better(const struct sheet *s, size_t at, unsigned mask, unsigned flags)
{
    const struct sheet_version *v = &s->versions[at], *end = s->versions + s->n;
    for (const struct sheet_version *w = v + 1; w < end && group_compare(v, w) == 0; w++) {
        if (w->v.digest == v->v.digest) /* it was filed again while an import was open */
            continue;
        if (w->owner == v->owner && outlasts(w, v->import) && (w->v.flags & mask) == flags &&
            w->v.late_ms <= v->v.late_ms && /* else a closed month still has `v` */
            (w->v.is_removed || !v->v.is_removed) && keeps_nothing_of(&w->v, &v->v))
            return true;
    }
    return false;
}

/* The version's counters with the points that it has earned, which the statement still needs.
 * Points on a kept amount are included if they start a wait. */
static struct bytes with_earned(const struct sheet *s, size_t at, struct arena *arena)
{
    const struct sheet_group all = {.versions = s->versions, .n = s->n};
    const struct version *v = &s->versions[at].v,
                         *kept = &keeps_version(&all, &s->versions[at], arena)->v;
    struct version whole = *v;
    whole.fields = kept->fields;
    whole.charges = kept->charges;
    int32_t day = sheet_timing(s)->day;
    struct reader r = reader_of(v->counters);
    struct record_counter c;
    struct buf out = {0};
    for (size_t place = 0; record_counter_next(&r, &c); place++) {
        bool waits = earning_stamp_has(v->stamp, EARNING_WAITS, c.id);
        c.amount =
            c.is_earned ? earning_of_version(waits ? &whole : v, place, day, arena) : c.amount;
        assert(c.amount >= 0); /* as arena_must */
        record_counter_put(&out, &c);
    }
    struct bytes counters = arena_must_copy(arena, buf_bytes(&out));
    buf_free(&out);
    return counters;
}

/* The same for a patch. It takes no more terms from others once it has lost its data. */
static struct bytes with_all_earned(const struct sheet *s, size_t at, struct arena *arena)
{
    const struct sheet_group all = {.versions = s->versions, .n = s->n};
    const struct version *whole = &keeps_version(&all, &s->versions[at], arena)->v;
    const int32_t day = sheet_timing(s)->day;
    struct record_counter c, own;
    struct buf out = {0};
    for (struct reader r = reader_of(s->versions[at].v.counters); record_counter_next(&r, &c);) {
        size_t place = 0;
        for (struct reader in = reader_of(whole->counters);
             c.is_earned && record_counter_next(&in, &own); place++) {
            if (own.id == c.id && own.is_earned)
                c.amount = earning_of_version(whole, place, day, arena);
        }
        record_counter_put(&out, &c);
    }
    struct bytes counters = arena_must_copy(arena, buf_bytes(&out));
    buf_free(&out);
    return counters;
}

/* A better version without `updated` is not enough: a merge may show that it is a late copy. */
static bool strip_outdone(struct sheet *s, struct arena *arena)
{
    bool has_stripped = false;
    for (size_t i = s->n - 1; i-- > 0;) { /* a version may keep parts of lower ones */
        struct version *v = &s->versions[i].v;
        if (data_bytes(&s->versions[i]) + v->takes.len + v->terms.len == 0 ||
            !has_better(s, i, VERSION_HAS_UPDATED, VERSION_HAS_UPDATED))
            continue;
        if (v->is_patch && !(v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND))) {
            v->counters = with_all_earned(s, i, arena);
            v->content = keeps_content(&(struct sheet_group){.versions = s->versions, .n = s->n},
                                       &s->versions[i], arena);
        } else if (v->terms.len > 0) {
            v->counters = with_earned(s, i, arena);
        }
        v->fields = v->lines = v->takes = v->terms = v->gifts = bytes_of(NULL, 0);
        has_stripped = true;
    }
    return has_stripped;
}

static bool is_first_of_kind(const struct sheet *s, const struct sheet_version *v)
{
    for (const struct sheet_version *w = s->versions; w < s->versions + s->n; w++) {
        if (w->owner == v->owner && outlasts(w, v->import) && w->v.flags == v->v.flags &&
            group_compare(v, w) == 0 &&
            (is_earlier(&w->v, &v->v) || (w < v && !is_earlier(&v->v, &w->v))))
            return false;
    }
    return true;
}

/* Later versions that name no coupons keep those of this one. */
static bool is_last_with_uses(const struct sheet *s, const struct sheet_version *v)
{
    for (const struct sheet_version *w = v + 1; v->v.uses.len > 0 && w < s->versions + s->n; w++) {
        if (w->owner == v->owner && outlasts(w, v->import) && w->v.uses.len > 0)
            return false;
    }
    return v->v.uses.len > 0;
}

/* Drops a version that says nothing about the record's state or time. False: there is none. */
static bool drop_spare(struct sheet *s)
{
    for (size_t i = 0; i + 1 < s->n; i++) {
        struct sheet_version *v = &s->versions[i];
        if (!has_better(s, i, ~0U, v->v.flags) || is_first_of_kind(s, v) || is_last_with_uses(s, v))
            continue;
        memmove(v, v + 1, (--s->n - i) * sizeof *v);
        return true;
    }
    return false;
}

static bool has_version(const struct sheet *s, const struct sheet_version *v)
{
    for (const struct sheet_version *w = s->versions; w < s->versions + s->n; w++) {
        if (w->owner == v->owner && w->v.digest == v->v.digest && outlasts(w, v->import))
            return true;
    }
    return false;
}

struct sheet sheet_unite(const struct sheet *a, const struct sheet *b, struct arena *arena)
{
    assert(!a || a->place.hash == b->place.hash);
    struct sheet s = sheet_like(b, (a ? a->n : 0) + b->n, arena);
    for (size_t i = 0; a && i < a->n; i++)
        s.versions[s.n++] = a->versions[i];
    for (size_t i = 0; i < b->n; i++) {
        if (!a || !has_version(a, &b->versions[i]))
            s.versions[s.n++] = b->versions[i];
    }
    if (a && a->received > s.received)
        s.received = a->received;
    if (a && s.key.len == 0)
        s.key = a->key;
    if (s.n > 1) {
        qsort(s.versions, s.n, sizeof *s.versions, version_compare);
        if (strip_outdone(&s, arena))
            qsort(s.versions, s.n, sizeof *s.versions, version_compare);
        while ((s.n > SHEET_VERSIONS_KEPT || sheet_bytes(&s) > SPARE_BYTES_MAX) && drop_spare(&s))
            ;
    }
    assert(s.n > 0 && is_in_order(&s));
    place_sheet(&s);
    return s;
}

struct sheet sheet_of_owners(const struct sheet *s, const struct number_set *owners,
                             struct arena *arena)
{
    struct sheet out = sheet_like(s, s->n, arena);
    for (size_t i = 0; i < s->n; i++) {
        if (number_set_has(owners, s->versions[i].owner))
            out.versions[out.n++] = s->versions[i];
    }
    place_sheet(&out);
    return out;
}

struct sheet sheet_of_versions(const struct sheet *s, struct sheet_version *versions, size_t n)
{
    struct sheet out = *s;
    out.versions = versions;
    out.n = n;
    place_sheet(&out);
    return out;
}

struct sheet sheet_retired(const struct sheet *s, struct arena *arena)
{
    assert(s->kind != SHEET_PLAIN);
    struct sheet out = sheet_like(s, s->n, arena);
    for (size_t i = 0; i < s->n; i++) {
        struct sheet_version mark = {.owner = s->versions[i].owner,
                                     .v = {.flags = VERSION_IS_RETIRED, .ts = s->place.ts}};
        if (!has_version(&out, &mark))
            out.versions[out.n++] = mark;
    }
    out.key = bytes_of(NULL, 0);
    place_sheet(&out);
    assert(out.kind == SHEET_RETIRED && sheet_place_compare(out.place, s->place) == 0);
    return out;
}
