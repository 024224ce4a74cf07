/* A record's entries in a statement are derived from its versions, so they do not depend on the
 * order of arrival. All have the record's time, except the amendments in a booked statement. */
#include "amendments.h"
#include "booked.h"
#include "derived.h"
#include "keeps.h"
#include "points.h"
#include "rebook.h"
#include "records.h"
#include "restamp.h"
#include "runs.h"
#include "stamp.h"
#include "taken.h"

#include <proto/earning.h>

#include <assert.h>

enum { BYTES_READ_MAX = 4 << 20 };

static const char RATED_ON_ARRIVAL[] = " (rated on arrival)"; /* the longest remark */

struct telling {
    struct machine *m;
    records_entry_cb cb;
    void *ctx;
    size_t n_entries;
    name_id counter; /* 0: all */
    bool of_spends;
    struct bytes view;
    struct buf *moves;     /* NULL: the statement is not booked */
    size_t replayed_bytes; /* the sheets so far, each times its amendments */
    /* Of the record at hand. */
    const struct sheet *sheet;
    const struct standing *standing;
    const struct standing *as_first_rated;
};

static void put_entry(struct telling *t, const struct record_counter *c, int64_t change,
                      const struct version *by, const char *remark)
{
    _Static_assert(RECORD_KEY_MAX + sizeof RATED_ON_ARRIVAL <= MESSAGE_ID_MAX,
                   "entries are bounded");
    struct bytes key = schema_key_number(t->sheet->key), suffix = bytes_of_str(remark);
    uint8_t *id = arena_must(&t->m->scratch, key.len + suffix.len);
    memcpy(id, key.data, key.len);
    memcpy(id + key.len, suffix.data, suffix.len);
    struct statement_entry e = {.day = t->standing->day,
                                .ts = t->standing->ts,
                                .amount = c->is_spent ? -change : change,
                                .source = by->source,
                                .message_id = bytes_of(id, key.len + suffix.len),
                                .event = t->sheet->event,
                                .is_of_spend = c->is_spent,
                                .fields = t->standing->fields.items,
                                .n_fields = t->standing->fields.n};
    t->cb(t->ctx, c->id, &e);
    t->n_entries++;
}

static void tell(struct telling *t, const struct record_counter *c, int64_t change,
                 const struct version *by, const char *remark)
{
    if (change != 0)
        put_entry(t, c, change, by, remark);
}

/* Returns its place among the version's counters; -1: it has none like it. */
static ptrdiff_t find_counter(const struct version *v, const struct record_counter *like,
                              struct record_counter *out)
{
    ptrdiff_t place = 0;
    for (struct reader r = reader_of(v->counters); record_counter_next(&r, out); place++) {
        if (out->id == like->id && out->is_spent == like->is_spent)
            return place;
    }
    return -1;
}

static int64_t amount_in(const struct telling *t, const struct sheet_group *g,
                         const struct sheet_version *of, const struct record_counter *like)
{
    struct record_counter c;
    struct arena_mark mark = arena_mark(&t->m->scratch);
    const struct version *v = &keeps_version(g, of, &t->m->scratch)->v;
    ptrdiff_t place = find_counter(v, like, &c);
    if (place >= 0 && c.is_earned && v->terms.len > 0)
        c.amount = int64_add_saturating(
            c.amount, earning_of_version(v, (size_t)place, t->standing->day, &t->m->scratch));
    arena_rewind(&t->m->scratch, mark);
    return place >= 0 && c.amount > 0 ? c.amount : 0;
}

/* All refunds of a record share one entry. */
static const char *remark_of_refunds(const struct standing *s)
{
    for (size_t i = 0; i < s->n_refunds; i++) {
        if (!s->refunds[i].version->is_exchange)
            return " (refund)";
    }
    return " (exchange)";
}

/* Entries of 0, for points that the person may have expected. */
static void tell_doubts(struct telling *t, const struct record_counter *c)
{
    const struct standing *s = t->standing;
    struct record_counter own;
    if (s->state != STANDING_STANDS)
        return;
    ptrdiff_t place = find_counter(&s->best->v, c, &own);
    if (place >= 0 && own.is_earned && stamp_is_doubtful(t->m, s, (size_t)place, t->view))
        put_entry(t, c, 0, &s->best->v, RATED_ON_ARRIVAL);
}

/* Has a merge brought the same step of an automation from another person? */
static bool is_second_gift(const struct telling *t, const struct sheet_group *g,
                           const struct sheet_version *v)
{
    return v > g->versions && v->owner != v[-1].owner && runs_is_step(t->m, t->sheet->event);
}

/* `told` is the amount at the record's first rating. */
static void tell_ratings(struct telling *t, const struct record_counter *c, int64_t told)
{
    for (int32_t day = INT32_MIN; (day = restamp_next_change(t->sheet, day)) != RESTAMP_NO_DAY;) {
        struct arena_mark mark = arena_mark(&t->m->scratch);
        const struct sheet then = restamp_sheet_on(t->sheet, day, &t->m->scratch);
        const struct standing s = standing_of(&then, &t->m->scratch);
        int64_t amount = standing_amount(&s, c->id, c->is_spent);
        arena_rewind(&t->m->scratch, mark);
        tell(t, c, amount - told, &t->standing->best->v, " (rated again)");
        told = amount;
    }
}

static void tell_write_offs(struct telling *t, const struct record_counter *c)
{
    struct write_off w;
    for (struct reader r = reader_of(t->standing->write_offs); taken_next_write_off(&r, &w);) {
        if (w.counter == c->id && !c->is_spent)
            tell(t, c, w.amount, &t->standing->best->v, " (written off)");
    }
}

static void tell_counter(struct telling *t, const struct sheet_group *g,
                         const struct record_counter *c)
{
    const struct standing *s = t->standing;
    const struct version *voided = NULL;
    const char *remark = "";
    int64_t told = 0;
    for (const struct sheet_version *v = g->versions; v < g->versions + g->n; v++) {
        if (v->v.flags & VERSION_IS_VOID)
            voided = &v->v;
        if (told != 0 && is_second_gift(t, g, v)) {
            int64_t gift = amount_in(t, g, v, c), stays = sheet_is_copy(g, v) ? told : gift;
            tell(t, c, gift, &v->v, "");
            tell(t, c, stays - gift - told, &v->v, " (merged)");
            told = stays;
            continue;
        }
        if ((v->v.flags & VERSION_IS_VOID) || sheet_is_copy(g, v))
            continue;
        int64_t amount = amount_in(t, g, v, c);
        tell(t, c, amount - told, &v->v, remark);
        told = amount;
        remark = told != 0 || remark[0] ? " (corrected)" : "";
    }
    int64_t left = standing_amount(t->as_first_rated, c->id, c->is_spent);
    const struct taken marks = taken_of(t->sheet);
    if (marks.day)
        tell(t, c, left - told, &s->best->v, marks.lost ? " (taken back)" : " (merged)");
    else if (s->state == STANDING_VOID && voided)
        tell(t, c, left - told, voided, " (void)");
    else if (s->n_refunds > 0)
        tell(t, c, left - told, s->refunds[s->n_refunds - 1].version, remark_of_refunds(s));
    tell_ratings(t, c, left);
    tell_write_offs(t, c);
    tell_doubts(t, c);
}

static bool is_first_mention(const struct sheet_group *g, const struct sheet_version *v,
                             const struct record_counter *c)
{
    struct record_counter found;
    for (const struct sheet_version *earlier = g->versions; earlier < v; earlier++) {
        if (find_counter(&earlier->v, c, &found) >= 0)
            return false;
    }
    return true;
}

/* Few records spend, and a standing is costly. */
static bool has_spend(const struct sheet *s)
{
    struct record_counter c;
    for (size_t i = 0; i < s->n; i++) {
        for (struct reader r = reader_of(s->versions[i].v.counters); record_counter_next(&r, &c);) {
            if (c.is_spent)
                return true;
        }
    }
    return false;
}

static void tell_sheet(struct telling *t, const struct sheet *sheet)
{
    struct standing standing = standing_of(sheet, &t->m->scratch);
    size_t at = 0;
    const struct sheet first = restamp_sheet_on(sheet, INT32_MIN, &t->m->scratch);
    const struct standing as_first_rated =
        first.versions == sheet->versions ? standing : standing_of(&first, &t->m->scratch);
    struct sheet_group g = sheet_group_at(&first, &at);
    t->as_first_rated = &as_first_rated;
    t->sheet = sheet;
    t->standing = &standing;
    for (const struct sheet_version *v = g.versions; standing.best && v < g.versions + g.n; v++) {
        struct record_counter c;
        for (struct reader r = reader_of(v->v.counters); record_counter_next(&r, &c);) {
            const struct schema_trait *trait = schema_trait_by_id(t->m->o.schema, c.id);
            if (trait && trait->has_ledger && c.is_spent == t->of_spends &&
                (!t->counter || t->counter == c.id) && is_first_mention(&g, v, &c))
                tell_counter(t, &g, &c);
        }
    }
    t->standing = t->as_first_rated = NULL;
}

/* --- booked --- */

/* The sum and the lots by which the record changes the counter, in spends or in earnings. */
static struct bytes sums_of(const struct telling *t, const struct sheet *sheet, int sign)
{
    if (sheet->n == 0)
        return bytes_of(NULL, 0);
    struct standing s = standing_of(sheet, &t->m->scratch);
    struct facts_builder sums;
    const struct record_counter *all = s.counters, *end = all + s.n_counters;
    s.n_counters = 0;
    for (const struct record_counter *c = all; c < end && s.n_counters == 0; c++) {
        if (c->id == t->counter && c->is_spent == t->of_spends) {
            s.counters += c - all;
            s.n_counters = 1;
        }
    }
    facts_builder_init(&sums, &t->m->scratch);
    standing_add_sums(&s, sign, &sums);
    return facts_built(t->m, &sums);
}

static void note_move(struct telling *t, struct booked_move move)
{
    if (move.amount != 0 && move.last_day != PENDING_NO_LOT)
        buf_put(t->moves, &move, sizeof move);
}

/* Gives `e` the record's fields, and its source if `e` has none. */
static void put_booked(struct telling *t, const struct standing *of, struct statement_entry e)
{
    e.source = e.source.len > 0 || !of->best ? e.source : of->best->v.source;
    e.event = of->event;
    e.is_of_spend = t->of_spends;
    e.fields = of->fields.items;
    e.n_fields = of->fields.n;
    t->cb(t->ctx, t->counter, &e);
    t->n_entries++;
}

/* `change` has the facts that the amendment has added. */
static void tell_amendment(struct telling *t, const struct standing *sold,
                           const struct amendment *a, struct bytes change)
{
    struct fact sum;
    struct statement_lot lot;
    for (struct lots_iter it = lots_of(change, t->counter); lots_next(&it, &lot);)
        note_move(t, (struct booked_move){a->day, lot.last_day, lot.amount});
    if (facts_find(change, FACT_SUM, t->counter, bytes_of(NULL, 0), &sum) && sum.number != 0)
        put_booked(t, sold,
                   (struct statement_entry){
                       .day = a->day, .ts = a->ts, .amount = sum.number, .source = a->source});
}

/* Returns the sheet without its write-offs. */
static struct sheet book_write_offs(struct telling *t, const struct sheet *sheet)
{
    struct write_off w;
    const struct standing s = standing_of(sheet, &t->m->scratch);
    for (struct reader r = reader_of(s.write_offs); taken_next_write_off(&r, &w);) {
        if (w.counter != t->counter || t->of_spends)
            continue;
        int32_t day = w.day > s.day ? w.day : s.day;
        note_move(t, (struct booked_move){day, w.last_day, w.amount});
        put_booked(t, &s,
                   (struct statement_entry){.day = day,
                                            .ts = amendment_time_of_day(day),
                                            .amount = w.amount,
                                            .is_written_off = true});
    }
    return s.write_offs.len > 0 ? taken_with_write_offs(sheet, bytes_of(NULL, 0), &t->m->scratch)
                                : *sheet;
}

static int month_of(int32_t day)
{
    int year, month, mday;
    clock_date_of_day(day, &year, &month, &mday);
    return 12 * year + month;
}

static bool has_enums_of(const struct standing *s, const struct standing *other)
{
    for (size_t i = 0; i < other->fields.n; i++) {
        const struct record_value *f = &other->fields.items[i];
        const struct record_value *own = record_values_find(s->fields, f->id);
        if (f->type == FIELD_ENUM && (!own || !bytes_equal(own->text, f->text)))
            return false;
    }
    return true;
}

static struct standing standing_or_none(const struct sheet *s, struct arena *arena)
{
    return s->n > 0 ? standing_of(s, arena)
                    : (struct standing){.state = STANDING_AWAITED, .event = s->event};
}

static void tell_rebookings(struct telling *t, const struct sheet *sheet)
{
    struct rebooking b;
    for (const struct sheet_version *v = sheet->versions; v < sheet->versions + sheet->n; v++) {
        if (!rebook_read(&v->v, &b) || b.counter != t->counter ||
            (b.kind == REBOOKING_SPENT) != t->of_spends)
            continue;
        const int64_t amount = b.entry.amount * b.count;
        if (b.kind == REBOOKING_LOT) {
            note_move(t, (struct booked_move){v->v.late_day, b.entry.day, -amount});
            continue;
        }
        struct standing of = {.event = sheet->event};
        struct statement_entry e = {
            .day = b.entry.day, .ts = b.entry.ts, .amount = amount, .source = b.source};
        standing_read(&v->v, &t->m->scratch, &of);
        put_booked(t, &of, e);
        e.day = v->v.late_day;
        e.ts = v->v.late_ms;
        e.amount = -amount;
        put_booked(t, &of, e);
    }
}

/* Each amendment costs a standing, so after many of them a sheet gets one entry a month. */
static void tell_booked(struct telling *t, const struct sheet *stored, size_t bytes)
{
    struct arena *arena = &t->m->scratch;
    const struct sheet whole = book_write_offs(t, stored), *sheet = &whole;
    const struct amendments all = amendments_of(sheet, arena);
    const struct sheet first = amendments_undo(sheet, all, 0, arena);
    if (first.n > 0)
        tell_sheet(t, &first);
    if (all.n == 0)
        return;
    tell_rebookings(t, sheet);
    struct standing sold = standing_or_none(&first, arena);
    size_t told = 0;
    bool is_late = false;
    t->replayed_bytes += bytes * all.n;
    for (size_t n = 1; n <= all.n; n++) {
        const struct amendment *a = &all.items[n - 1];
        is_late |= a->kind == AMENDMENT_LATE;
        if (t->replayed_bytes > BYTES_READ_MAX && n < all.n &&
            month_of(a->day) == month_of(a[1].day))
            continue;
        struct arena_mark mark = arena_mark(arena);
        const struct sheet before = amendments_undo(sheet, all, told, arena),
                           after = amendments_undo(sheet, all, n, arena);
        struct bytes undone = sums_of(t, &before, -1);
        if (is_late) { /* the record may have moved to another shop */
            const struct standing now = standing_or_none(&after, arena);
            if (!has_enums_of(&sold, &now) || !has_enums_of(&now, &sold)) {
                tell_amendment(t, &sold, a, undone);
                undone = bytes_of(NULL, 0);
            }
            sold = now;
        }
        tell_amendment(t, &sold, a, facts_joined(t->m, undone, sums_of(t, &after, 1)));
        if (!is_late)
            arena_rewind(arena, mark);
        is_late = false;
        told = n;
    }
}

void records_book_sheet(struct machine *m, const struct sheet *s, name_id counter,
                        records_entry_cb cb, void *ctx)
{
    struct buf moves = {0};
    struct telling t = {.m = m, .cb = cb, .ctx = ctx, .counter = counter, .moves = &moves};
    struct statement_lot lot;
    for (int i = 0; i <= has_spend(s); i++) {
        t.of_spends = i > 0;
        tell_booked(&t, s, 0);
        for (struct lots_iter it = lots_of(sums_of(&t, s, 1), counter); lots_next(&it, &lot);)
            note_move(&t, (struct booked_move){INT32_MIN, lot.last_day, -lot.amount});
    }
    /* A lot ends with what it has now, less the moves of open months. */
    const struct booked_move *all = (const void *)moves.data;
    for (size_t i = 0; i < moves.len / sizeof *all; i++) {
        if (all[i].day == INT32_MIN || all[i].day >= derived_first_open_day(m->today))
            cb(ctx, counter,
               &(struct statement_entry){
                   .is_expiry = true, .day = all[i].last_day, .amount = -all[i].amount});
    }
    buf_free(&moves);
}

/* --- the book --- */

static bool tell_book(struct telling *t, const struct profile *p)
{
    struct book b;
    struct sheet_head h;
    struct sheet s;
    size_t bytes = 0;
    bool any_spends = false;
    if (!p->rec.book || !book_open(t->m, p->rec.book, &b))
        return false;
    struct book_walk w = book_older_than(&b, NULL);
    while (bytes < BYTES_READ_MAX && t->n_entries < STATEMENT_ENTRIES_MAX && book_next(&w, &h)) {
        if (h.kind == SHEET_PLAIN || h.kind == SHEET_RETIRED || !book_read(&b, &h, &s))
            continue;
        bytes += h.all.len;
        bool spends = has_spend(&s);
        any_spends |= spends;
        if (t->of_spends && !spends)
            continue;
        if (t->moves)
            tell_booked(t, &s, h.all.len);
        else
            tell_sheet(t, &s);
    }
    return any_spends || t->n_entries >= STATEMENT_ENTRIES_MAX;
}

bool records_statement(struct machine *m, const struct profile *p, name_id counter, bool of_spends,
                       struct buf *moves, records_entry_cb cb, void *ctx)
{
    assert(counter || !moves);
    struct telling t = {.m = m,
                        .cb = cb,
                        .ctx = ctx,
                        .counter = counter,
                        .of_spends = of_spends,
                        .view = p->view,
                        .moves = moves};
    return tell_book(&t, p);
}
