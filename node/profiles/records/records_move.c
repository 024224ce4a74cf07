/* A book in a profile's content: u8 is_covered, bytes cover, then to the end its sheets, whose
 * owners are indexes of the content's identities. */
#include "debts.h"
#include "derived.h"
#include "inside.h"
#include "marks.h"
#include "openings.h"
#include "points.h"
#include "rebook.h"
#include "records.h"
#include "rerating.h"
#include "take_back.h"
#include "walk_ins.h"

#include <cluster/rules.h>

#include <assert.h>
#include <stdlib.h>

static size_t side_of_unlink(const void *owners, const struct sheet *s, size_t at)
{
    return number_set_has(owners, s->versions[at].owner) ? 1 : 2;
}

/* One side of an unlink. */
struct side {
    struct number_set owners;
    enum book_share share;
    const struct side *other;
    bool stays;
};

/* If both sides get versions, the first one that has the order keeps the closed months even. */
static struct sheet part_sheet(struct machine *m, const struct sheet *s, const struct side *side)
{
    const struct sheet own = walk_ins_part_sheet(m, s, &side->owners, side->share);
    if (own.n == 0 || s->kind == SHEET_PLAIN || s->n == 1 || machine_rules(m) < RULES_ONE_MODEL ||
        sheet_of_owners(s, &side->other->owners, &m->scratch).n == 0)
        return own;
    const struct sheet open = rebook_reopen(m, s);
    const struct sheet ours = walk_ins_part_sheet(m, &open, &side->owners, side->share);
    const struct sheet theirs =
        walk_ins_part_sheet(m, &open, &side->other->owners, side->other->share);
    if (ours.n == 0 || !walk_ins_content(&ours) ||
        (!side->stays && theirs.n > 0 && walk_ins_content(&theirs)))
        return ours;
    struct rebook r = {.m = m};
    rebook_note(&r, s, 1, false);
    rebook_note(&r, &ours, -1, side->share == SHARE_OF_WALK_IN);
    rebook_note(&r, &theirs, -1, side->other->share == SHARE_OF_WALK_IN);
    return rebook_close(&r, &ours);
}

/* Adds the sheets of another book; with `side`, only its versions. */
static uint64_t add_book(struct filing *f, struct book *from, const struct side *side)
{
    struct arena *scratch = &from->m->scratch;
    struct arena_mark mark = arena_mark(scratch);
    struct sheet_head h;
    struct sheet s;
    uint64_t common = 0;
    for (struct book_walk w = book_newer_than(from, NULL);
         book_next(&w, &h) && book_read(from, &h, &s); arena_rewind(scratch, mark)) {
        if (side) {
            coupons_mark_copies(from, &s, side_of_unlink, &side->owners);
            s = part_sheet(from->m, &s, side);
        }
        common += s.n > 0 ? filing_add(f, &s) : 0;
    }
    return common;
}

static void inherit_cover(struct filing *f, bool is_covered, struct bytes cover)
{
    if (!is_covered)
        return;
    book_set_covered(&f->book);
    book_set_cover(&f->book, facts_joined(f->book.m, f->book.cover, cover));
    f->is_stale = true;
}

static bool is_cover(struct bytes facts)
{
    struct fact f;
    for (struct facts_iter it = facts_iter_of(facts); facts_next(&it, &f);) {
        if (f.kind != FACT_LOT && f.kind != FACT_SUM)
            return false;
    }
    return facts_check(facts);
}

/* The cover and `inside` live in a book, so a person who needs either gets a book. */
static void cover_debts(struct machine *m, struct profile *p)
{
    if (!p->rec.book && inside_has_additions(m, p)) {
        struct filing first = filing_open(m, p);
        filing_close(&first, p);
    }
    if (!debts_need_cover(m, p->view))
        return;
    struct filing f = filing_open(m, p);
    book_set_covered(&f.book);
    f.is_stale = true;
    filing_close(&f, p);
}

/* --- merges --- */

/* The loser's facts may change the rating of any of the winner's records. */
static void close_winner(struct filing *f, struct profile *w)
{
    if (rerating_follows_merge(f->book.m, w))
        filing_note(f, INT64_MIN);
    f->renews_inside |= openings_in(f->book.m, w->view).len > 0;
    f->has_late_points = !f->book.m->imports.tried; /* the copy of a preview must stay as it was */
    f->late_since = INT64_MIN;
    take_back_close(f, w);
}

/* The loser's lots may pay the winner's debts. */
static uint64_t cover_winner(struct machine *m, struct profile *w)
{
    if (w->rec.book && (facts_has_kind(w->view, FACT_LOT) || m->o.schema->has_rated ||
                        openings_in(m, w->view).len > 0)) {
        struct filing f = filing_open(m, w);
        struct buf losses = {0};
        f.losses = &losses;
        close_winner(&f, w);
        buf_free(&losses);
    }
    cover_debts(m, w);
    return 0;
}

/* A walk-in has few orders. Their points enter the report with the claim. */
static void claim_winner(struct machine *m, struct profile *w)
{
    struct filing f = filing_open(m, w);
    struct buf sheets = {0};
    struct sheet_head h;
    struct sheet was;
    for (struct book_walk walk = book_newer_than(&f.book, NULL); book_next(&walk, &h);)
        buf_put(&sheets, h.all.data, h.all.len);
    struct reader r = reader_of(arena_must_copy(&m->scratch, buf_bytes(&sheets)));
    buf_free(&sheets);
    while (sheet_next(&r, &h) && book_read(&f.book, &h, &was)) {
        struct rebook rebook = {.m = m};
        rebook_note(&rebook, &was, 1, true);
        rebook_note(&rebook, &was, -1, false);
        struct sheet now = rebook_close(&rebook, &was);
        if (now.n > was.n)
            (void)filing_put(&f, &was, &now);
    }
    book_save(&f.book);
}

/* The flags of walk-ins are still those from before the merge. */
static bool begin_merge(struct machine *m, struct profile *w, const struct record *loser,
                        bool is_backfill)
{
    const bool keeps_closed = !is_backfill && machine_rules(m) >= RULES_ONE_MODEL;
    if (keeps_closed && w->rec.is_walk_in && !loser->is_walk_in && w->rec.book)
        claim_winner(m, w);
    return keeps_closed;
}

uint64_t records_merge(struct machine *m, struct profile *w, const struct record *loser,
                       bool is_backfill)
{
    const bool keeps_closed = begin_merge(m, w, loser, is_backfill);
    struct book from;
    if (!loser->book || !book_open(m, loser->book, &from))
        return cover_winner(m, w);
    struct filing f = filing_open(m, w);
    struct buf losses = {0};
    f.losses = &losses;
    f.keeps_closed = keeps_closed;
    f.is_claim = loser->is_walk_in && !w->rec.is_walk_in;
    inherit_cover(&f, from.is_covered, from.cover);
    uint64_t common = add_book(&f, &from, NULL);
    close_winner(&f, w);
    buf_free(&losses);
    cover_debts(m, w);
    return common;
}

struct owner_index {
    uint64_t handle, index;
};

static int by_handle(const void *a, const void *b)
{
    const struct owner_index *x = a, *y = b;
    return (x->handle > y->handle) - (x->handle < y->handle);
}

void records_export(struct machine *m, const struct record *r, struct buf *out)
{
    struct owner_index *owners = arena_must(&m->scratch, r->n_ids * sizeof *owners);
    struct arena_mark mark = arena_mark(&m->scratch);
    struct book b;
    struct sheet_head h;
    struct sheet s;
    for (size_t i = 0; i < r->n_ids; i++)
        owners[i] = (struct owner_index){r->ids[i].handle, i};
    qsort(owners, r->n_ids, sizeof *owners, by_handle);
    (void)book_open(m, r->book, &b);
    buf_put_u8(out, b.is_covered);
    buf_put_bytes(out, b.cover);
    for (struct book_walk w = book_newer_than(&b, NULL); book_next(&w, &h) && book_read(&b, &h, &s);
         arena_rewind(&m->scratch, mark)) {
        for (size_t i = 0; i < s.n; i++) {
            const struct owner_index key = {.handle = s.versions[i].owner};
            const struct owner_index *o = bsearch(&key, owners, r->n_ids, sizeof key, by_handle);
            if (!o)
                machine_damaged(m, "owner in a book");
            s.versions[i].owner = o ? o->index : 0;
        }
        sheet_put(out, &s, &m->row);
    }
}

struct bytes records_sheets_of(struct bytes book)
{
    struct reader r = reader_of(book);
    (void)reader_u8(&r);
    (void)reader_bytes(&r);
    return r.ok ? reader_take(&r, reader_left(&r)) : bytes_of(NULL, 0);
}

bool records_are_valid(struct machine *m, struct bytes book, size_t n_ids)
{
    struct arena_mark mark = arena_mark(&m->scratch);
    struct reader r = reader_of(book);
    struct sheet_head h;
    struct sheet s;
    bool ok = reader_u8(&r) <= 1 && is_cover(reader_bytes(&r));
    for (; ok && sheet_next(&r, &h); arena_rewind(&m->scratch, mark)) {
        ok = sheet_decode(&h, &m->scratch, &s) && sheet_check(&s);
        for (size_t i = 0; ok && i < s.n; i++)
            ok = s.versions[i].owner < n_ids;
    }
    return ok && r.ok;
}

bool records_are_early(struct machine *m, struct bytes book)
{
    if (machine_rules(m) >= RULES_ONE_MODEL)
        return false;
    struct arena_mark mark = arena_mark(&m->scratch);
    struct reader r = reader_of(records_sheets_of(book));
    struct sheet_head h;
    struct sheet s;
    bool is_early = false;
    while (!is_early && sheet_next(&r, &h) && sheet_decode(&h, &m->scratch, &s)) {
        for (size_t i = 0; i < s.n; i++)
            is_early = is_early || (machine_rules(m) >= RULES_SPENDS
                                        ? s.versions[i].v.is_patch
                                        : records_version_is_early(m, &s.versions[i].v));
        arena_rewind(&m->scratch, mark);
    }
    return is_early;
}

uint64_t records_import(struct machine *m, struct profile *w, const struct record *loser,
                        struct bytes book, bool is_backfill)
{
    const bool keeps_closed = begin_merge(m, w, loser, is_backfill);
    struct reader r = reader_of(book);
    struct sheet_head h;
    struct sheet s;
    uint64_t common = 0;
    if (book.len == 0)
        return cover_winner(m, w);
    struct filing f = filing_open(m, w);
    struct buf losses = {0};
    f.losses = &losses;
    f.keeps_closed = keeps_closed;
    f.is_claim = loser->is_walk_in && !w->rec.is_walk_in;
    bool is_covered = reader_u8(&r) != 0;
    inherit_cover(&f, is_covered, reader_bytes(&r));
    for (struct arena_mark mark = arena_mark(&m->scratch);
         sheet_next(&r, &h) && sheet_decode(&h, &m->scratch, &s); arena_rewind(&m->scratch, mark)) {
        for (size_t i = 0; i < s.n; i++) {
            assert(s.versions[i].owner < loser->n_ids); /* by records_are_valid */
            s.versions[i].owner = loser->ids[s.versions[i].owner].handle;
        }
        common += filing_add(&f, &s);
    }
    assert(r.ok && reader_left(&r) == 0); /* no sheet is left behind */
    close_winner(&f, w);
    buf_free(&losses);
    cover_debts(m, w);
    return common;
}

/* --- unlinks --- */

static void part_book(struct machine *m, struct book *from, struct profile *side,
                      const struct profile *other, bool stays)
{
    const struct side theirs = {.owners = record_handles(&other->rec, &m->scratch),
                                .share = walk_ins_share(m, &other->rec, &side->rec)};
    const struct side own = {record_handles(&side->rec, &m->scratch),
                             walk_ins_share(m, &side->rec, &other->rec), &theirs, stays};
    side->rec.book = 0;
    struct filing f = filing_open(m, side);
    f.member = 0;
    f.is_stale = true;
    inherit_cover(&f, from->is_covered, from->cover);
    (void)add_book(&f, from, &own);
    take_back_close(&f, side);
}

void records_part(struct machine *m, struct profile *stays, struct profile *leaves)
{
    struct book from = {0};
    if (stays->rec.book && book_open(m, stays->rec.book, &from)) {
        part_book(m, &from, stays, leaves, true);
        part_book(m, &from, leaves, stays, false);
        book_drop(m, from.number);
    }
    if (from.is_covered)
        return;
    lots_settle(m, stays, true);
    lots_settle(m, leaves, true);
    cover_debts(m, stays);
    cover_debts(m, leaves);
}

/* --- undos --- */

struct dealt_sheet {
    struct sheet sheet;
    const struct sheet_version *of; /* the versions of the whole sheet */
    struct dealt_sheet *next;
};
struct pile {
    struct dealt_sheet *first, *last;
};
struct dealing {
    struct machine *m;
    struct owner_index *owners; /* `index` is that of the person */
    size_t n_owners;
    struct pile *piles; /* by person, oldest first */
};

static void list_owners(struct dealing *d, const struct profile *people, size_t n)
{
    size_t most = 0;
    for (size_t i = 0; i < n; i++)
        most += people[i].rec.n_ids;
    d->owners = arena_must(&d->m->scratch, most * sizeof *d->owners);
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < people[i].rec.n_ids; k++)
            d->owners[d->n_owners++] = (struct owner_index){people[i].rec.ids[k].handle, i};
    }
    qsort(d->owners, d->n_owners, sizeof *d->owners, by_handle);
}

/* NULL: the version goes. */
static struct pile *pile_of(const struct dealing *d, const struct sheet *s, size_t at)
{
    const struct sheet_version *v = &s->versions[at];
    const struct owner_index key = {.handle = v->owner};
    if (import_fate(d->m, v->import) == IMPORT_UNDONE)
        return NULL;
    const struct owner_index *o = bsearch(&key, d->owners, d->n_owners, sizeof key, by_handle);
    const struct schema_event *e = schema_event_by_id(d->m->o.schema, s->event);
    if (!o && !(e && e->is_built_in)) /* a step and its gifts do not keep their identity */
        machine_damaged(d->m, "owner in a book");
    return o ? &d->piles[o->index] : NULL;
}

static size_t side_of_undo(const void *ctx, const struct sheet *s, size_t at)
{
    const struct dealing *d = ctx;
    const struct pile *pile = pile_of(d, s, at);
    return pile ? (size_t)(pile - d->piles) + 1 : 0;
}

static void deal_sheet(struct dealing *d, const struct sheet *s)
{
    struct arena *scratch = &d->m->scratch;
    struct sheet_version *dealt = arena_must(scratch, s->n * sizeof *dealt);
    for (size_t i = 0; i < s->n; i++) {
        struct pile *pile = pile_of(d, s, i);
        if (!pile || (pile->last && pile->last->of == s->versions))
            continue;
        size_t n = 0;
        for (size_t k = i; k < s->n; k++) {
            if (pile_of(d, s, k) == pile)
                dealt[n++] = s->versions[k];
        }
        struct dealt_sheet *part = arena_must(scratch, sizeof *part);
        *part = (struct dealt_sheet){sheet_of_versions(s, dealt, n), s->versions, NULL};
        *(pile->last ? &pile->last->next : &pile->first) = part;
        pile->last = part;
        dealt += n;
    }
}

/* A used coupon stays when its import or its identity goes. */
static void keep_used_coupon(const struct dealing *d, struct sheet *s)
{
    const struct schema_event *coupons = d->m->o.schema->coupons;
    if (!coupons || s->event != coupons->id || d->n_owners == 0)
        return;
    for (size_t i = 0; i < s->n; i++) {
        if (pile_of(d, s, i))
            return;
    }
    const struct owner_index key = {.handle = s->versions->owner};
    const struct owner_index *o = bsearch(&key, d->owners, d->n_owners, sizeof key, by_handle);
    coupons_outlast_undo(d->m, s, (o ? o : d->owners)->handle);
}

/* Returns what is left of the book: whether it is covered, and its cover. */
static struct book deal_book(struct dealing *d, uint64_t number)
{
    struct arena *scratch = &d->m->scratch;
    struct book from = {0};
    struct sheet_head h;
    struct sheet s;
    if (!number || !book_open(d->m, number, &from))
        return from;
    for (struct book_walk w = book_newer_than(&from, NULL); book_next(&w, &h);) {
        h.all = arena_must_copy(scratch, h.all);
        if (!book_read(&from, &h, &s))
            continue;
        keep_used_coupon(d, &s);
        coupons_mark_copies(&from, &s, side_of_undo, d);
        deal_sheet(d, &s);
    }
    from.cover = arena_must_copy(scratch, from.cover);
    book_drop(d->m, number);
    return from;
}

void records_regroup(struct machine *m, struct profile *people, size_t n, struct bytes former)
{
    struct dealing d = {.m = m, .piles = arena_must(&m->scratch, n * sizeof *d.piles)};
    memset(d.piles, 0, n * sizeof *d.piles);
    list_owners(&d, people, n);
    const struct book from = deal_book(&d, people->rec.book);
    /* An unlink can leave a cover without sheets. If it went, the debts would expire. */
    bool keeps_cover = from.is_covered && (from.cover.len > 0 || from.bytes == 0);
    people->rec.book = 0;
    for (size_t i = 0; i < n; i++) {
        struct profile *p = &people[i];
        bool has_book = d.piles[i].first || keeps_cover;
        profile_set_view(p, profile_fold(m, &p->rec));
        if (has_book) {
            struct filing f = filing_open(m, p);
            struct arena_mark mark = arena_mark(&m->scratch);
            f.member = 0;
            f.is_stale = true;
            f.undone_view = machine_rules(m) >= RULES_ONE_MODEL ? former : f.undone_view;
            inherit_cover(&f, from.is_covered, from.cover);
            for (const struct dealt_sheet *s = d.piles[i].first; s; s = s->next) {
                (void)filing_add(&f, &s->sheet);
                arena_rewind(&m->scratch, mark);
            }
            take_back_close(&f, p);
        }
        if (!has_book || !from.is_covered) {
            lots_settle(m, p, true);
            cover_debts(m, p);
        }
    }
}

/* --- previews and whole profiles --- */

void records_preview(struct machine *m, uint64_t book, struct profile *side)
{
    struct book from = {0};
    if (book && book_open(m, book, &from)) {
        struct number_set owners = record_handles(&side->rec, &m->scratch);
        from.share = side->share;
        side->view = facts_joined(m, side->view, filing_facts(&from, &owners));
        side->view = facts_joined(m, side->view, from.cover);
        from.inside = inside_of(m, side, &from, &owners);
        side->view = facts_joined(m, side->view, from.inside);
        if (m->o.schema->has_rated)
            side->view = rerating_preview(&from, side, &owners);
        side->shared_book = book;
    }
    if (!from.is_covered)
        lots_settle(m, side, false);
    if (!from.is_covered && !debts_need_cover(m, side->view))
        return;
    side->view = facts_joined(m, side->view, lots_cover(m, side->view, from.cover, true));
    side->view = facts_joined(m, side->view, debts_write_off(m, side->view, from.cover));
}

uint32_t records_count_closed(struct machine *m, uint64_t book, const struct profile sides[2])
{
    struct number_set owners[2] = {0};
    struct book b;
    struct sheet_head h;
    struct sheet s, parts[2] = {0};
    uint32_t n = 0;
    if (!m->o.schema->has_paid_key || (sides && machine_rules(m) >= RULES_ONE_MODEL) || !book ||
        !book_open(m, book, &b))
        return 0;
    for (size_t i = 0; sides && i < 2; i++)
        owners[i] = record_handles(&sides[i].rec, &m->scratch);
    const struct arena_mark mark = arena_mark(&m->scratch);
    for (struct book_walk w = book_newer_than(&b, NULL); book_next(&w, &h);
         arena_rewind(&m->scratch, mark)) {
        if (!schema_reversal_of(m->o.schema, h.event, REVERSAL_ENTRY) ||
            (sides && h.kind == SHEET_PLAIN) || !book_read(&b, &h, &s))
            continue;
        for (size_t i = 0; sides && i < 2; i++)
            parts[i] = walk_ins_part_sheet(m, &s, &owners[i], sides[i].share);
        n += derived_changes_closed_month(m, parts[0].n > 0 ? &parts[0] : NULL,
                                          parts[1].n > 0 ? &parts[1] : NULL, &s);
    }
    return n;
}

struct number_set records_hashes(struct machine *m, uint64_t book)
{
    struct book b;
    struct sheet_head h;
    if (!book || !book_open(m, book, &b))
        return (struct number_set){0};
    size_t most = (size_t)b.keys.n + b.tail.len / sizeof h.place.hash;
    struct number_set hashes = number_set_new(&m->scratch, most);
    for (struct book_walk w = book_newer_than(&b, NULL); hashes.n < most && book_next(&w, &h);) {
        if (h.kind != SHEET_PLAIN)
            hashes.items[hashes.n++] = h.place.hash;
    }
    return hashes;
}

void records_emit(struct machine *m, const struct profile *p)
{
    struct book b;
    if (p->rec.book && book_open(m, p->rec.book, &b)) {
        filing_emit(&b, NULL, p->id);
    } else if (p->shared_book && book_open(m, p->shared_book, &b)) {
        struct number_set owners = record_handles(&p->rec, &m->scratch);
        b.share = p->share;
        filing_emit(&b, &owners, p->id);
    }
}
