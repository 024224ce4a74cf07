/* The read commands: LOCATE, GET, SWEEP and REFUSED. */
#include "points.h"
#include "book.h"
#include "consents.h"
#include "erase.h"
#include "history.h"
#include "part.h"
#include "sidebar.h"
#include "within.h"

#include <stdlib.h>

/* --- LOCATE and GET --- */

static void reply_merging(struct machine *m, const struct profile *p, bool want_content,
                          struct arena *arena, struct reply *out)
{
    *out = (struct reply){.status = REPLY_MERGING,
                          .profile = p->id,
                          .other = p->rec.target,
                          .epoch = p->rec.epoch,
                          .gate = p->rec.target_gate,
                          .created = p->rec.born_merging};
    out->ids = arena_alloc(arena, 2 * sizeof *out->ids);
    struct bytes b = arena_copy(arena, p->rec.evid_b.value);
    struct bytes a = arena_copy(arena, p->rec.evid_a.value);
    if (!out->ids || !b.data || !a.data) {
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
        return;
    }
    out->ids[0] = (struct identity){p->rec.evid_b.ns, b};
    out->ids[1] = (struct identity){p->rec.evid_a.ns, a};
    out->n_ids = 2;
    if (!want_content)
        return;
    struct buf content = {0};
    content_encode(m, p, &content);
    out->content = arena_copy(arena, buf_bytes(&content));
    buf_free(&content);
    if (!out->content.data)
        reply_fail(out, ERR_NOMEM, "no memory for the content");
}

static struct identity digest_in(struct arena *arena, uint64_t digest)
{
    uint8_t room[IDENTITY_DIGEST_SIZE];
    struct identity id = identity_of_digest(digest, room);
    return (struct identity){id.ns, arena_copy(arena, id.value)};
}

/* `id` lives in the arena. */
static void reply_holder(struct identity id, uint32_t version, struct arena *arena,
                         struct reply *out)
{
    out->holders = arena_alloc(arena, sizeof *out->holders);
    if (!out->holders || !id.value.data) {
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
        return;
    }
    out->holders[out->n_holders++] = (struct holder){id, version};
    out->version = version;
}

static void reply_state(struct machine *m, const struct profile *p, bool want_content,
                        struct arena *arena, struct reply *out)
{
    const struct record *r = &p->rec;
    if (r->state == PROFILE_LIVE)
        *out = (struct reply){.status = REPLY_HERE, .profile = p->id, .epoch = r->epoch};
    else if (r->state == PROFILE_MERGING)
        reply_merging(m, p, want_content, arena, out);
    else if (r->state == PROFILE_REDIRECT)
        *out = (struct reply){.status = REPLY_GOTO, .profile = r->target};
    else
        erase_reply(m, p, want_content, arena, out);
}

static void reply_not_held(struct machine *m, const struct profile *p, struct identity id,
                           uint32_t least, struct reply *out)
{
    struct record_moved moved;
    if (overflow_find_moved(m, &p->rec, id, &moved) && moved.version >= least)
        *out = (struct reply){.status = REPLY_GOTO,
                              .profile = moved.to,
                              .other = p->id,
                              .version = moved.version,
                              .reason = moved.is_freed ? REFUSAL_FREED : REFUSAL_NONE};
    else if (p->rec.state == PROFILE_REDIRECT)
        *out = (struct reply){.status = REPLY_GOTO, .profile = p->rec.target};
    else
        *out = (struct reply){.status = REPLY_ELSE, .profile = p->id, .epoch = p->rec.epoch};
}

void reply_locate(struct machine *m, const struct profile *p, const struct command *c,
                  struct arena *arena, struct reply *out)
{
    const struct record *r = &p->rec;
    uint32_t least = command_is_read(c->type) ? c->version : 0;
    ptrdiff_t at = c->n_ids ? record_find(r, c->ids[0]) : -1;
    if (c->n_ids && (at < 0 || (r->ids[at].version < least && r->state != PROFILE_LIVE))) {
        reply_not_held(m, p, c->ids[0], least, out);
        return;
    }
    reply_state(m, p, c->want_content, arena, out);
    if (at >= 0) {
        struct identity id = r->ids[at].id;
        out->version = r->ids[at].version;
        if (out->status == REPLY_HERE && c->ids[0].ns == NAMESPACE_DIGEST)
            reply_holder((struct identity){id.ns, arena_copy(arena, id.value)}, out->version, arena,
                         out);
    } else if (out->status == REPLY_GOTO || out->status == REPLY_MERGING) {
        const struct record_id *witness = &r->ids[profile_witness(m, r)];
        reply_holder(digest_in(arena, identity_digest(witness->id)), witness->version, arena, out);
    }
}

/* Extends the reply for a router that wants to merge another profile into this one. */
static void add_merge_verdict(struct machine *m, const struct profile *p, const struct command *c,
                              struct arena *arena, struct reply *out)
{
    if (out->status != REPLY_HERE || c->held.len == 0)
        return;
    enum refusal reason = limits_refuse(m, &p->rec, c->held, c->mandate);
    if (reason != REFUSAL_NONE) {
        *out = (struct reply){.status = REPLY_REFUSED, .profile = p->id, .reason = reason};
        return;
    }
    out->gate = p->rec.gate;
    out->held = limits_held(m, &p->rec, NULL, 0, arena);
    if (limits_are_tight(m, &p->rec, c->held))
        out->reason = REFUSAL_LIMIT;
}

/* Every event that meets a merging profile helps it: it fetches the content and writes it into the
 * winner's log. A thousand events with one shared key would do so a thousand times. So a leaky
 * bucket paces the copies by size, and helpers beyond a short burst must retry. Each copy costs
 * more than the last, or helpers would keep a slow cluster from ever finishing. */
enum { COPY_MS = 2, COPY_BYTES_PER_MS = 256, COPY_BURST_MS = 100, COPY_MAX_MS = 2000 };

static bool is_throttled(const struct flight_entry *f, msec_t now_ms)
{
    /* No pacing if the time is unknown or was set back. */
    return now_ms != 0 && f->paced_until - now_ms > COPY_BURST_MS &&
           f->paced_until - now_ms <= COPY_MAX_MS;
}

static void charge_copy(struct flight_entry *f, msec_t now_ms, size_t bytes)
{
    msec_t cost = ++f->n_copies * (COPY_MS + (msec_t)(bytes / COPY_BYTES_PER_MS));
    msec_t owed = (f->paced_until > now_ms ? f->paced_until - now_ms : 0) + cost;
    f->paced_until = now_ms + (owed < COPY_MAX_MS ? owed : COPY_MAX_MS);
}

/* The reply keeps its status: a merge may have brought the person into the scope. */
static bool is_withheld(struct machine *m, const struct profile *p, const struct command *c,
                        struct reply *out)
{
    return c->within.len > 0 && (out->status == REPLY_HERE || out->status == REPLY_MERGING) &&
           !within_admits(m, p, c, out);
}

void read_locate(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                 struct reply *out)
{
    struct profile p;
    struct entry e;
    struct flight_entry *helped = c->want_content ? flight_find(&m->flight, c->profile) : NULL;
    if (c->profile == 0) {
        if (c->n_ids && entry_get(m, c->ids[0], &e))
            *out =
                (struct reply){.status = REPLY_KNOWN, .profile = e.profile, .version = e.version};
        else
            *out = (struct reply){.status = REPLY_ABSENT};
    } else if (helped && is_throttled(helped, now_ms)) {
        reply_fail(out, ERR_BUSY, "other requests are finishing this merge: retry");
    } else if (profile_load_with(m, c->profile, c->ids, c->n_ids, &p)) {
        reply_locate(m, &p, c, arena, out);
        if (!is_withheld(m, &p, c, out))
            add_merge_verdict(m, &p, c, arena, out);
        if (helped)
            charge_copy(helped, now_ms, out->content.len);
    } else {
        *out = (struct reply){.status = REPLY_ABSENT};
    }
}

static bool pack_aspect(struct machine *m, msec_t now_ms, struct profile *p,
                        const struct command *c, struct arena *arena, struct bytes *out)
{
    switch ((enum aspect)c->aspect) {
    case ASPECT_PROFILE:
        return view_pack(m, p, arena, out);
    case ASPECT_GRAPH:
    case ASPECT_UNLINK:
    case ASPECT_FREE:
    case ASPECT_ERASE:
        return preview_pack(m, now_ms, p, c, arena, out);
    case ASPECT_STATEMENT:
        return statement_pack(m, p, arena, out);
    case ASPECT_STATEMENT_ROWS:
    case ASPECT_BOOKED_ROWS:
        return statement_pack_rows(m, p, c->content, c->aspect == ASPECT_BOOKED_ROWS, arena, out);
    case ASPECT_CONSENT:
        return consents_pack(m, p, arena, out);
    case ASPECT_HISTORY:
    case ASPECT_SIDEBAR:
    case ASPECT_RECEIPT:
    case ASPECT_END:
        break;
    }
    return true;
}

/* An estimate that reads no row of the profile's table. */
static size_t packed_bytes(const struct profile *p)
{
    enum { IDENTITY_BYTES = 64 };
    size_t n_ids = p->rec.n_ids;
    for (size_t i = 0; i < p->rec.n_counts; i++)
        n_ids += p->rec.counts[i].n;
    return p->view.len + n_ids * IDENTITY_BYTES;
}

static void pack_content(struct machine *m, msec_t now_ms, struct profile *p,
                         const struct command *c, struct arena *arena, struct reply *out)
{
    profile_load_view(m, p);
    if (c->limit && packed_bytes(p) > c->limit)
        reply_fail(out, ERR_BUSY, "the answer has no room for a large profile");
    else if (c->aspect == ASPECT_SIDEBAR)
        sidebar_pack(m, p, c, arena, out);
    else if (!pack_aspect(m, now_ms, p, c, arena, &out->content))
        reply_fail(out, ERR_NOMEM, "no memory for the profile");
}

/* These aspects may walk the whole book, however short their answer is. */
static bool walks_large_book(struct machine *m, const struct profile *p, const struct command *c)
{
    enum { SMALL_BOOK_BYTES = 256 << 10 };
    struct book book;
    bool walks = c->aspect == ASPECT_HISTORY || c->aspect == ASPECT_STATEMENT ||
                 c->aspect == ASPECT_UNLINK || c->aspect == ASPECT_FREE ||
                 c->aspect == ASPECT_ERASE || c->aspect == ASPECT_STATEMENT_ROWS ||
                 c->aspect == ASPECT_BOOKED_ROWS;
    return walks && p->rec.book && book_open(m, p->rec.book, &book) &&
           book.bytes > SMALL_BOOK_BYTES;
}

static void pack(struct machine *m, msec_t now_ms, struct profile *p, const struct command *c,
                 struct arena *arena, struct reply *out)
{
    bool has_content = out->status == REPLY_HERE || out->status == REPLY_MERGING;
    bool is_erased = out->status == REPLY_ERASING || out->status == REPLY_ERASED;
    if (has_content && c->limit && walks_large_book(m, p, c))
        reply_fail(out, ERR_BUSY, "the answer has no room for a long history");
    else if (has_content && c->aspect == ASPECT_HISTORY)
        history_pack(m, p, c, arena, out);
    else if (has_content)
        pack_content(m, now_ms, p, c, arena, out);
    if (is_erased && c->aspect == ASPECT_RECEIPT)
        erase_pack_receipt(m, p->id, arena, out);
}

/* The first profile to read; 0: none. */
static one_id first_to_ask(struct machine *m, const struct command *c)
{
    struct entry e;
    struct barrier barrier;
    if (c->profile || c->n_ids == 0)
        return c->profile;
    if (entry_get(m, c->ids[0], &e))
        return e.profile;
    return c->aspect == ASPECT_RECEIPT && barrier_get(m, c->ids[0], &barrier) ? barrier.erased : 0;
}

/* An erase that a restore has repeated also bars identities that its record never had. A reader
 * that has come through a merge has a version. */
static bool is_receipt_of_barrier(const struct profile *p, const struct command *c)
{
    return c->aspect == ASPECT_RECEIPT && c->version == 0 && p->rec.state == PROFILE_ERASED;
}

/* Follows pointers inside the shard. Stops early for a reader by One-ID, which must learn its
 * witness, and when the identity was freed. */
void read_get(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
              struct reply *out)
{
    one_id at = first_to_ask(m, c);
    for (int hops = 0; hops < LOCAL_HOPS_MAX; hops++) {
        struct profile p;
        if (at && !machine_owns(m, slot_of_one_id(at))) {
            *out = (struct reply){.status = REPLY_GOTO, .profile = at};
            return;
        }
        *out = (struct reply){.status = REPLY_ABSENT};
        if (!profile_load_with(m, at, c->ids, c->n_ids, &p))
            return;
        reply_locate(m, &p, c, arena, out);
        if (out->status == REPLY_ELSE && is_receipt_of_barrier(&p, c))
            erase_reply(m, &p, false, arena, out);
        if (!is_withheld(m, &p, c, out))
            pack(m, now_ms, &p, c, arena, out);
        if (out->status != REPLY_GOTO || c->n_ids == 0 || out->reason == REFUSAL_FREED)
            return;
        at = out->profile;
    }
}

/* --- SWEEP --- */

struct sweeping {
    struct machine *m;
    struct arena *arena;
    msec_t now;
    size_t limit;
    one_id *due;
};

static int by_age(const void *a, const void *b)
{
    const struct flight_entry *x = a, *y = b;
    if (x->began != y->began)
        return x->began < y->began ? -1 : 1;
    return x->profile < y->profile ? -1 : x->profile > y->profile;
}

static void sweep_row_of(struct sweeping *s, one_id id, struct sweep_row *out)
{
    struct profile p;
    *out = (struct sweep_row){.kind = SWEEP_TOMBSTONE, .profile = id};
    if (!profile_load(s->m, id, &p))
        return;
    overflow_fetch_ids(s->m, &p.rec);
    out->ids = arena_zalloc(s->arena, (p.rec.n_ids + p.rec.n_moved + 1) * sizeof *out->ids);
    out->absorbed = arena_zalloc(s->arena, (p.rec.n_absorbed + 1) * sizeof *out->absorbed);
    if (!out->ids || !out->absorbed)
        return;
    for (size_t i = 0; i < p.rec.n_ids; i++) {
        struct identity from = p.rec.ids[i].id;
        struct holder *h = &out->ids[out->n_ids++];
        *h = (struct holder){{from.ns, arena_copy(s->arena, from.value)}, p.rec.ids[i].version};
    }
    for (size_t i = 0; i < p.rec.n_moved; i++) {
        if (!p.rec.moved[i].is_earlier)
            out->ids[out->n_ids++] =
                (struct holder){digest_in(s->arena, p.rec.moved[i].digest), p.rec.moved[i].version};
    }
    for (size_t i = 0; i < p.rec.n_absorbed; i++)
        out->absorbed[out->n_absorbed++] = p.rec.absorbed[i];
}

/* The log's clock is ahead of this one if a leader's clock once was. So a start time in the future
 * counts as old, and so does any start time while the current time is unknown. */
static bool is_old(const struct sweeping *s, msec_t began, msec_t age_ms)
{
    return s->now == 0 || began > s->now || s->now - began >= age_ms;
}

static size_t sweep_merging(struct sweeping *s, msec_t age_ms)
{
    struct flight *f = &s->m->flight;
    size_t n = 0;
    struct flight_entry *old = arena_must(&s->m->scratch, (f->n + 1) * sizeof *old);
    for (size_t i = 0; i < f->cap; i++) {
        if (f->slots[i].profile && is_old(s, f->slots[i].began, age_ms))
            old[n++] = f->slots[i];
    }
    qsort(old, n, sizeof *old, by_age);
    if (n > s->limit)
        n = s->limit;
    for (size_t i = 0; i < n; i++)
        s->due[i] = old[i].profile;
    return n;
}

void read_sweep(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                struct reply *out)
{
    struct sweeping s = {.m = m, .arena = arena, .now = now_ms, .limit = c->limit};
    *out = (struct reply){.status = REPLY_OK, .cursor = now_ms > 0 ? (uint64_t)now_ms : 0};
    s.due = arena_must(&m->scratch, (s.limit + 1) * sizeof *s.due);
    size_t merging = sweep_merging(&s, c->age_ms);
    size_t n = merging + tombstones_list_due(m, now_ms, s.limit - merging, s.due + merging);
    if (n == 0)
        return;
    out->sweeps = arena_zalloc(arena, n * sizeof *out->sweeps);
    if (!out->sweeps) {
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
        return;
    }
    out->n_sweeps = n;
    for (size_t i = 0; i < n; i++) {
        if (i < merging)
            out->sweeps[i] = (struct sweep_row){.kind = SWEEP_MERGING, .profile = s.due[i]};
        else
            sweep_row_of(&s, s.due[i], &out->sweeps[i]);
    }
}
