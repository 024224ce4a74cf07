#include "retake.h"
#include "openings.h"
#include "points.h"

#include <cluster/rules.h>

#include <assert.h>
#include <string.h>

/* A longer book belongs to a card that many people share. */
enum { BOOK_BYTES_WALKED = 512 << 10 };

struct spare_lot {
    name_id counter;
    int32_t last_day;
    int64_t left;
    int32_t first_day; /* on which it could be spent, as far as the walk has come */
};

struct retaking {
    struct machine *m;
    struct bytes openings;
    struct spare_lot *lots; /* by counter and day */
    size_t n_lots;
    bool lacks_lot; /* a take has left a lot that was empty, and so is not listed */
};

/* A spend that came on its own day has taken what the member saw then. */
static bool is_past_spend(const struct sheet *s)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->versions[i].v.takes.len > 0 && s->versions[i].v.day < s->received)
            return true;
    }
    return false;
}

static bool has_later_spend(struct book *b, msec_t since)
{
    const struct arena_mark mark = arena_mark(&b->m->scratch);
    struct book_walk w = book_older_than(b, NULL);
    struct sheet_head h;
    struct sheet s;
    bool has = false;
    while (!has && book_next(&w, &h) && h.place.ts > since) {
        has = h.kind == SHEET_COUNTS && book_read(b, &h, &s) && is_past_spend(&s);
        arena_rewind(&b->m->scratch, mark);
    }
    return has;
}

static void list_lots(struct retaking *r, struct bytes view)
{
    struct fact lot;
    for (struct facts_iter it = lots_of(view, 0).facts; facts_next(&it, &lot);)
        r->n_lots += lot.kind == FACT_LOT;
    r->lots = arena_must(&r->m->scratch, (r->n_lots + 1) * sizeof *r->lots);
    struct facts_iter it = lots_of(view, 0).facts;
    for (size_t i = 0; i < r->n_lots && facts_next(&it, &lot); i++) {
        assert(lot.kind == FACT_LOT); /* facts are sorted by their kinds */
        r->lots[i] = (struct spare_lot){lot.name, lot_last_day(&lot), lot.number, INT32_MAX};
    }
}

static struct spare_lot *find_lot(const struct retaking *r, name_id counter, int32_t last_day)
{
    for (struct spare_lot *l = r->lots; l < r->lots + r->n_lots; l++) {
        if (l->counter == counter && l->last_day == last_day)
            return l;
    }
    return NULL;
}

static void note_lot(struct retaking *r, name_id counter, int32_t last_day, int32_t first_day)
{
    struct spare_lot *l = find_lot(r, counter, last_day);
    if (l && first_day < l->first_day)
        l->first_day = first_day;
}

static void note_earned(struct retaking *r, const struct standing *s)
{
    struct opening o;
    for (const struct record_counter *c = s->counters; c < s->counters + s->n_counters; c++) {
        if (!c->is_spent && c->amount > 0 && c->expires.months)
            note_lot(r, c->id, c->has_last_day ? c->last_day : schema_last_day(&c->expires, s->day),
                     s->day + (int32_t)c->pending_days);
    }
    for (struct bytes rest = r->openings; openings_next(r->m, &rest, &o);)
        note_lot(r, o.counter, o.last_day, o.day);
}

/* The moved part comes first, because a refund gives the last takes back. */
static struct bytes moved(struct machine *m, struct bytes takes, struct record_take from,
                          int32_t to)
{
    struct record_take t;
    buf_reset(&m->row);
    for (struct reader r = reader_of(takes); record_take_next(&r, &t);) {
        if (t.counter == from.counter && t.last_day == from.last_day && from.amount > 0) {
            const int64_t part = t.amount < from.amount ? t.amount : from.amount;
            record_take_put(&m->row, &(struct record_take){t.counter, to, part});
            from.amount -= part;
            t.amount -= part;
        }
        if (t.amount > 0)
            record_take_put(&m->row, &t);
    }
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

/* Moves as much of the take as fits to lots that end earlier. True: `s` has changed. */
static bool move_take(struct retaking *r, struct record_take t, int32_t day, struct sheet *s)
{
    struct spare_lot *taken = find_lot(r, t.counter, t.last_day);
    const int64_t whole = t.amount;
    for (struct spare_lot *l = r->lots; l < r->lots + r->n_lots && t.amount > 0; l++) {
        if (l->counter != t.counter || l->last_day < day || l->last_day >= t.last_day ||
            l->first_day > day || l->left <= 0)
            continue;
        struct record_take part = t;
        part.amount = t.amount < l->left ? t.amount : l->left;
        for (size_t i = 0; i < s->n; i++)
            s->versions[i].v.takes = moved(r->m, s->versions[i].v.takes, part, l->last_day);
        l->left -= part.amount;
        t.amount -= part.amount;
    }
    assert(t.amount >= 0 && t.amount <= whole);
    if (taken)
        taken->left = int64_add_saturating(taken->left, whole - t.amount);
    r->lacks_lot |= !taken && t.amount < whole;
    return t.amount < whole;
}

/* A spend that a refund has lowered holds only its first takes. */
static bool move_takes(struct retaking *r, const struct standing *is, struct sheet *s)
{
    bool has_moved = false;
    for (const struct record_counter *c = is->counters; c < is->counters + is->n_counters; c++) {
        struct reader takes = reader_of(is->best->v.takes);
        struct record_take t;
        if (!c->is_spent || openings_include(r->openings, c->id, is->ts))
            continue;
        for (int64_t open = c->amount; open > 0 && record_take_next(&takes, &t);) {
            if (t.counter != c->id)
                continue;
            t.amount = t.amount < open ? t.amount : open;
            open -= t.amount;
            has_moved |= move_take(r, t, is->day, s);
        }
    }
    return has_moved;
}

/* True: it has filed the sheet anew, which ends a walk. */
static bool visit(struct retaking *r, struct filing *f, const struct sheet *was)
{
    struct arena *scratch = &r->m->scratch;
    const struct standing is = standing_of(was, scratch);
    struct sheet own, now;
    if (is.state != STANDING_STANDS)
        return false;
    note_earned(r, &is);
    if (!is_past_spend(was) || !book_get(&f->book, was, &own))
        return false;
    now = own;
    now.versions = arena_must(scratch, own.n * sizeof *now.versions);
    memcpy(now.versions, own.versions, own.n * sizeof *now.versions);
    if (!move_takes(r, &is, &now))
        return false;
    now = sheet_unite(NULL, &now, scratch); /* takes order the copies of a version */
    (void)filing_put(f, &own, &now);
    f->is_stale = true;
    return true;
}

/* True: another walk may move more. */
static bool walk(struct filing *f, struct profile *p)
{
    struct book *b = &f->book;
    struct retaking r = {.m = b->m};
    struct sheet_head h;
    struct sheet s;
    r.openings = openings_in(r.m, p->view);
    list_lots(&r, pending_left_out(r.m, p->view));
    for (struct book_walk w = book_newer_than(b, NULL); book_next(&w, &h);) {
        const struct arena_mark mark = arena_mark(&r.m->scratch);
        if (h.kind == SHEET_COUNTS && book_read(b, &h, &s) && visit(&r, f, &s))
            w = book_newer_than(b, &h.place);
        else
            arena_rewind(&r.m->scratch, mark);
    }
    filing_refresh(f, p);
    return r.lacks_lot;
}

void retake_run(struct filing *f, struct profile *p, msec_t since)
{
    struct book *b = &f->book;
    assert(!f->is_stale);
    bool is_due = machine_rules(b->m) >= RULES_ONE_MODEL && b->is_covered &&
                  b->bytes <= BOOK_BYTES_WALKED && has_later_spend(b, since);
    while (is_due) /* takes only move to earlier lots, so this ends */
        is_due = walk(f, p);
}
