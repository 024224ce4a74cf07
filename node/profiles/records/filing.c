#include "filing.h"
#include "debts.h"
#include "coupon_rows.h"
#include "derived.h"
#include "inside.h"
#include "points.h"
#include "rebook.h"
#include "rejudge.h"
#include "rerating.h"
#include "retake.h"
#include "reversals.h"
#include "rivals.h"
#include "runs.h"
#include "searched.h"
#include "walk_ins.h"
#include "write_offs.h"

#include <cluster/rules.h>
#include <proto/facts_sums.h>

#include <assert.h>

/* An import of old orders may be shuffled, so their later versions are awaited. */
enum { GRACE_DAYS = 7 };

struct filing filing_open(struct machine *m, struct profile *p)
{
    struct filing f = {.member = p->id};
    if (p->rec.book) {
        (void)book_open(m, p->rec.book, &f.book);
        return f;
    }
    f.book = book_new(m);
    f.renews_inside = machine_rules(m) >= RULES_ONE_MODEL;
    p->rec.book = f.book.number;
    p->changed = p->view_changed = true;
    return f;
}

int64_t filing_expiry_day(const struct schema *schema, const struct sheet *s)
{
    const struct schema_event *e = schema_event_by_id(schema, s->event);
    int32_t last = coupons_latest_day(s, reversals_last_day(s, sheet_timing(s)->day));
    const int32_t late = sheet_late_day(s);
    if (late > last && schema_reversal_of(schema, s->event, REVERSAL_ENTRY))
        last = late;
    int64_t of_cells = behaviour_expiry_day(schema, s->event, last);
    int64_t day = e ? of_cells - e->keep_days + e->history_days : of_cells;
    if (s->kind == SHEET_PLAIN)
        return day;
    bool has_data = false;
    for (size_t i = 0; i < s->n; i++)
        has_data = has_data || !(s->versions[i].v.flags & VERSION_IS_RETIRED);
    day = day > of_cells ? day : of_cells;
    int64_t awaited = (int64_t)s->received + GRACE_DAYS;
    return !has_data ? FORGETTING_NEVER : day > awaited ? day : awaited;
}

/* --- facts --- */

static bool is_sum(const struct fact *f)
{
    return f->kind == FACT_SUM || f->kind == FACT_TOTAL || f->kind == FACT_LOT ||
           f->kind == FACT_PENDING || f->kind == FACT_GRANT;
}

/* Leaves out zero sums, pending points that have begun, and the spans and last fields of the two
 * events, which may be 0. */
static struct bytes facts_without(struct machine *m, struct bytes facts, name_id event,
                                  name_id line_event)
{
    struct facts_iter it = facts_iter_of(facts);
    struct fact f;
    buf_reset(&m->join);
    for (const uint8_t *at = it.r.p; facts_next(&it, &f); at = it.r.p) {
        if (f.kind == FACT_PENDING && pending_has_begun(m, &f))
            continue;
        bool is_span = f.kind == FACT_EVENT || f.kind == FACT_FIELDS;
        if (is_span ? f.name != event && f.name != line_event : !is_sum(&f) || f.sum != 0)
            buf_put(&m->join, at, (size_t)(it.r.p - at));
    }
    return arena_must_copy(&m->scratch, buf_bytes(&m->join));
}

struct bytes facts_without_zeros(struct machine *m, struct bytes facts)
{
    return facts_without(m, facts, 0, 0);
}

/* False: it does not stand, and has no reversals and no late version. */
static bool read_standing(struct book *b, const struct sheet_head *h,
                          const struct number_set *owners, struct standing *out)
{
    struct sheet s;
    if (h->kind == SHEET_PLAIN || (!owners && h->kind == SHEET_RETIRED) || !book_read(b, h, &s))
        return false;
    if (owners)
        s = walk_ins_part_sheet(b->m, &s, owners, b->share);
    if (s.n > 0)
        *out = standing_of(&s, &b->m->scratch);
    return s.n > 0 && (out->state == STANDING_STANDS || out->n_reversals > 0 || out->late);
}

/* Joins to `all`, which outlives the scratch arena. */
static void gather(struct machine *m, struct buf *all, struct facts_builder *more)
{
    struct bytes facts = facts_built(m, more);
    buf_reset(&m->join);
    facts_join(buf_bytes(all), facts, &m->join);
    buf_reset(all);
    buf_put(all, m->join.data, m->join.len);
}

struct bytes filing_facts(struct book *b, const struct number_set *owners)
{
    struct machine *m = b->m;
    struct arena_mark mark = arena_mark(&m->scratch);
    struct buf all = {0};
    struct sheet_head h;
    for (struct book_walk w = book_newer_than(b, NULL); book_next(&w, &h);) {
        struct facts_builder facts;
        struct standing s;
        if (read_standing(b, &h, owners, &s)) {
            facts_builder_init(&facts, &m->scratch);
            standing_add_sums(&s, 1, &facts);
            standing_add_spans(&s, &facts);
            gather(m, &all, &facts);
        }
        arena_rewind(&m->scratch, mark);
    }
    struct bytes facts = facts_without_zeros(m, buf_bytes(&all));
    buf_free(&all);
    return facts;
}

static bool ends_span(struct bytes facts, name_id event, msec_t ts)
{
    struct fact span;
    return facts_find(facts, FACT_EVENT, event, bytes_of(NULL, 0), &span) &&
           (span.ts == ts || span.number == ts);
}

/* Gathers from one end of the book, up to the first record of the event and, if `of_lines`, the
 * first with lines. Several may have the same time. */
static void gather_end(struct book_walk w, name_id event, bool of_lines, struct buf *all)
{
    struct machine *m = w.book->m;
    struct arena_mark mark = arena_mark(&m->scratch);
    struct sheet_head h;
    bool has_event = false;
    msec_t found = 0;
    while (book_next(&w, &h) && (!has_event || of_lines || h.place.ts == found)) {
        struct facts_builder facts;
        struct standing s;
        if (h.event == event && h.kind == SHEET_COUNTS && read_standing(w.book, &h, NULL, &s)) {
            facts_builder_init(&facts, &m->scratch);
            standing_add_spans(&s, &facts);
            gather(m, all, &facts);
            found = has_event ? found : s.ts;
            has_event = true;
            of_lines = of_lines && !standing_counts_lines(&s);
        }
        arena_rewind(&m->scratch, mark);
    }
}

/* First and last cannot be subtracted. `facts` have the right sums. */
static struct bytes facts_respanned(struct book *b, struct bytes facts, const struct standing *gone)
{
    struct machine *m = b->m;
    name_id lines = standing_counts_lines(gone) ? gone->line_event : 0;
    struct fact count;
    bool of_lines = lines && facts_find(facts, FACT_TOTAL, lines, bytes_of(NULL, 0), &count);
    struct buf spans = {0};
    gather_end(book_older_than(b, NULL), gone->event, of_lines, &spans);
    gather_end(book_newer_than(b, NULL), gone->event, of_lines, &spans);
    facts = facts_joined(m, facts_without(m, facts, gone->event, lines), buf_bytes(&spans));
    buf_free(&spans);
    return facts;
}

static bool loses_end_reversal(struct bytes facts, const struct standing *was,
                               const struct standing *now)
{
    for (size_t i = 0; i < was->n_reversals; i++) {
        const struct standing_reversal *r = &was->reversals[i];
        if (!reversals_have_moment(now, r) && ends_span(facts, r->event, r->ts))
            return true;
    }
    return false;
}

/* The first and the last reversal may belong to any record, so this walks the whole book. */
static struct bytes reversals_respanned(struct book *b, struct bytes facts, name_id event)
{
    struct machine *m = b->m;
    struct arena_mark mark = arena_mark(&m->scratch);
    struct buf spans = {0};
    struct sheet_head h;
    struct sheet sheet;
    for (struct book_walk w = book_newer_than(b, NULL); book_next(&w, &h);
         arena_rewind(&m->scratch, mark)) {
        if (h.event != event || h.kind == SHEET_PLAIN || !book_read(b, &h, &sheet) || sheet.n < 2)
            continue;
        struct standing s = standing_of(&sheet, &m->scratch);
        struct facts_builder more;
        facts_builder_init(&more, &m->scratch);
        reversals_add_spans(&s, &more);
        gather(m, &spans, &more);
    }
    facts = facts_without(m, facts, schema_reversal_id(event, REVERSAL_REFUND),
                          schema_reversal_id(event, REVERSAL_VOID));
    facts = facts_joined(m, facts, buf_bytes(&spans));
    buf_free(&spans);
    return facts;
}

/* --- the index --- */

static void emit_standing(struct machine *m, one_id member, const struct standing *s, int sign)
{
    if (coupons_is_standing(s))
        return;
    if (derived_applies(m->o.schema, s->event)) {
        derived_emit(m, member, s, sign);
        return;
    }
    for (size_t i = 0; member && m->o.emit && s->state == STANDING_STANDS && i <= s->n_lines; i++) {
        struct behaviour b = standing_behaviour(s, i, sign);
        emit_behaviour(m, member, &b, true);
    }
    for (size_t i = 0; member && i < s->n_reversals; i++) {
        struct behaviour b = reversals_behaviour(&s->reversals[i], sign);
        emit_behaviour(m, member, &b, true);
    }
}

static void emit_coupon(struct book *b, const struct sheet_head *h, const struct number_set *owners,
                        one_id member)
{
    struct sheet s;
    if (!book_read(b, h, &s))
        return;
    if (owners)
        s = sheet_of_owners(&s, owners, &b->m->scratch);
    if (s.n > 0)
        coupon_rows_emit(b->m, member, &s, 1);
}

void filing_emit(struct book *b, const struct number_set *owners, one_id member)
{
    struct arena_mark mark = arena_mark(&b->m->scratch);
    struct sheet_head h;
    struct standing s;
    for (struct book_walk w = book_newer_than(b, NULL); book_next(&w, &h);) {
        if (coupon_rows_apply(b->m, h.event))
            emit_coupon(b, &h, owners, member);
        else if (read_standing(b, &h, owners, &s))
            emit_standing(b->m, member, &s, 1);
        arena_rewind(&b->m->scratch, mark);
    }
}

struct bytes filing_emit_sheets(struct machine *m, struct reader *sheets, one_id member)
{
    struct arena_mark mark = arena_mark(&m->scratch);
    struct buf all = {0};
    struct sheet_head h;
    struct sheet sheet;
    for (; sheet_next(sheets, &h); arena_rewind(&m->scratch, mark)) {
        if (h.kind == SHEET_PLAIN || h.kind == SHEET_RETIRED ||
            !sheet_decode(&h, &m->scratch, &sheet))
            continue;
        struct standing s = standing_of(&sheet, &m->scratch);
        struct facts_builder facts;
        facts_builder_init(&facts, &m->scratch);
        standing_add_sums(&s, 1, &facts);
        standing_add_spans(&s, &facts);
        gather(m, &all, &facts);
        emit_standing(m, member, &s, 1);
        if (coupon_rows_apply(m, h.event))
            coupon_rows_emit(m, member, &sheet, 1);
    }
    struct bytes facts = facts_without_zeros(m, buf_bytes(&all));
    buf_free(&all);
    return facts;
}

/* --- changes --- */

static bool has_lots(const struct standing *s)
{
    for (size_t i = 0; i < s->n_counters; i++) {
        if (s->counters[i].expires.months || s->counters[i].has_last_day)
            return true;
    }
    return false;
}

static struct bytes count_change(struct filing *f, const struct standing *was,
                                 const struct standing *now)
{
    struct book *b = &f->book;
    struct machine *m = b->m;
    struct facts_builder change;
    facts_builder_init(&change, &m->scratch);
    standing_add_sums(was, -1, &change);
    standing_add_sums(now, 1, &change);
    standing_add_spans(now, &change);
    struct bytes added = facts_built(m, &change);
    struct bytes facts = facts_joined(m, b->facts, added);
    if (facts_has_zero_or_pending(facts))
        facts = facts_without_zeros(m, facts);
    if (was->state == STANDING_STANDS &&
        (ends_span(b->facts, was->event, was->ts) ||
         (standing_counts_lines(was) && ends_span(b->facts, was->line_event, was->ts)))) {
        facts = facts_respanned(b, facts, was);
        f->is_stale = true;
    }
    if (loses_end_reversal(b->facts, was, now)) {
        facts = reversals_respanned(b, facts, was->event);
        f->is_stale = true;
    }
    book_set_facts(b, facts);
    emit_standing(m, f->member, was, -1);
    emit_standing(m, f->member, now, 1);
    return added;
}

void filing_note(struct filing *f, msec_t ts)
{
    f->since = f->has_since && f->since < ts ? f->since : ts;
    f->has_since = true;
}

static struct bytes put_sheet(struct filing *f, const struct sheet *was, struct sheet *now)
{
    struct machine *m = f->book.m;
    struct standing before = {.state = STANDING_AWAITED}, after = before;
    if (now->kind != SHEET_PLAIN) {
        before = was ? standing_of(was, &m->scratch) : before;
        after = standing_of(now, &m->scratch);
        now->kind = standing_kind(&after);
        write_offs_compare(f, &before, now, &after);
        coupons_note_put(&f->coupons, now, &before, &after);
    }
    if (coupon_rows_apply(m, now->event)) {
        coupon_rows_emit(m, f->member, was, -1);
        coupon_rows_emit(m, f->member, now, 1);
    }
    searched_emit_sheet(m, f->member, was, now);
    f->awaits_row |= rejudge_is_due(m, now);
    book_put(&f->book, was, now);
    if (m->o.schema->has_rated)
        rerating_note(f, was, now);
    if (has_lots(&after))
        book_set_covered(&f->book);
    forgetting_expect(m, filing_expiry_day(m->o.schema, now));
    if (!standing_counts_the_same(&before, &after))
        return count_change(f, &before, &after);
    if (derived_applies(m->o.schema, now->event) && !derived_is_same(m, &before, &after)) {
        derived_emit(m, f->member, &before, -1);
        derived_emit(m, f->member, &after, 1);
    }
    return bytes_of(NULL, 0);
}

struct bytes filing_put(struct filing *f, const struct sheet *was, struct sheet *now)
{
    struct book *b = &f->book;
    if (b->inside.len == 0)
        return put_sheet(f, was, now);
    const struct bytes gone = inside_change(b->m, b->inside, was, NULL);
    const struct bytes added = put_sheet(f, was, now);
    const struct bytes change = facts_joined(b->m, gone, inside_change(b->m, b->inside, NULL, now));
    if (change.len == 0)
        return added;
    book_set_inside(b, facts_without_zeros(b->m, facts_joined(b->m, b->inside, change)));
    if (facts_has_kind(change, FACT_LOT))
        book_set_covered(b);
    return facts_joined(b->m, added, change);
}

uint64_t filing_add(struct filing *f, const struct sheet *added)
{
    struct sheet was, seated = *added, *s = &seated;
    uint64_t common = 0;
    bool is_known = rivals_seat(&f->book, s, &was);
    for (size_t i = 0; is_known && s->kind != SHEET_PLAIN && i < s->n; i++)
        common += sheet_has_digest(&was, s->versions[i].v.digest);
    if (is_known && f->losses && runs_is_step(f->book.m, s->event)) {
        const struct standing second = standing_of(s, &f->book.m->scratch);
        write_offs_note(f, s, &second, 1);
    }
    if (is_known && f->losses && f->book.m->o.schema->steps && s->kind != SHEET_PLAIN) {
        sheet_put(&f->met, &was, &f->book.m->row);
        sheet_put(&f->met, s, &f->book.m->row);
    }
    struct sheet now = sheet_unite(is_known ? &was : NULL, s, &f->book.m->scratch);
    if (f->keeps_closed && (is_known || f->is_claim)) {
        struct rebook r = {.m = f->book.m};
        if (is_known)
            rebook_note(&r, &was, 1, false);
        rebook_note(&r, s, 1, f->is_claim);
        rebook_note(&r, &now, -1, false);
        now = rebook_close(&r, &now);
    }
    (void)filing_put(f, is_known ? &was : NULL, &now);
    coupons_note_added(&f->coupons, s);
    f->is_stale = f->is_stale || s->kind != SHEET_PLAIN;
    return common;
}

void filing_refresh(struct filing *f, struct profile *p)
{
    if (!f->is_stale)
        return;
    book_save(&f->book);
    profile_set_view(p, profile_fold(f->book.m, &p->rec));
    f->is_stale = false;
}

static void change_cover(struct book *b, struct profile *p, struct bytes change)
{
    if (change.len == 0)
        return;
    book_set_cover(b, facts_without_zeros(b->m, facts_joined(b->m, b->cover, change)));
    profile_set_view(p, facts_joined(b->m, p->view, change));
}

static void renew_cover(struct filing *f, struct profile *p, bool is_regrouped)
{
    struct book *b = &f->book;
    struct machine *m = b->m;
    if (!b->is_covered && m->o.schema->has_coupons && debts_need_cover(m, p->view))
        book_set_covered(b);
    if (!b->is_covered)
        return;
    change_cover(b, p, lots_cover(m, p->view, b->cover, is_regrouped));
    struct bytes written_off = debts_write_off(m, p->view, b->cover);
    change_cover(b, p, written_off);
    /* A side of an unlink may never have had the coupon, and then keeps no sum of 0. */
    f->is_stale = written_off.len > 0 && is_regrouped;
    filing_refresh(f, p);
}

void filing_close(struct filing *f, struct profile *p)
{
    struct book *b = &f->book;
    assert(p->rec.book == b->number);
    const bool is_regrouped = f->is_stale;
    filing_refresh(f, p);
    if (f->renews_inside || is_regrouped)
        inside_renew(f, p);
    rerating_run(f, p);
    if (f->has_late_points)
        retake_run(f, p, f->late_since);
    coupons_settle(f);
    renew_cover(f, p, is_regrouped);
    if (f->awaits_row)
        rejudge_note(b->m, p->id);
    book_save(b);
}
