#include "rerating.h"
#include "bonuses.h"
#include "inside.h"
#include "layers.h"
#include "points.h"
#include "rating.h"
#include "tested.h"
#include "walk_ins.h"
#include "written.h"

#include <cluster/earn_where.h>
#include <cluster/levels.h>

/* --- reading the history --- */

static struct book_walk walk_from(struct book *b, msec_t ts)
{
    return book_newer_than(b, &(struct sheet_place){ts - 1, UINT64_MAX});
}

static bool is_rated_event(const struct machine *m, name_id event)
{
    const struct schema_event *e = schema_event_by_id(m->o.schema, event);
    return e && e->is_rated;
}

/* Copies the records from `since` to before `end`, except the one with the hash `but`. Returns how
 * many are of rated events; it stops, and copies none, at more than `most`. */
static size_t read_sheets(struct book *b, msec_t since, msec_t end, uint64_t but, size_t most,
                          struct bytes *out)
{
    struct buf *all = &b->m->join;
    struct sheet_head h;
    size_t n = 0;
    buf_reset(all);
    for (struct book_walk w = walk_from(b, since); book_next(&w, &h) && h.place.ts < end;) {
        if (h.kind == SHEET_PLAIN || h.kind == SHEET_RETIRED || h.place.hash == but)
            continue;
        if (is_rated_event(b->m, h.event) && ++n > most)
            return n;
        buf_put(all, h.all.data, h.all.len);
    }
    if (all->len > 0)
        *out = arena_must_copy(&b->m->scratch, buf_bytes(all));
    return n;
}

static void read_earlier(struct rating *r, struct book *b, msec_t since, uint64_t but)
{
    (void)read_sheets(b, since - (msec_t)EARN_ONCE_DAYS * MSEC_PER_DAY, since, but, SIZE_MAX,
                      &r->earlier);
}

static wide_t sum_in(struct bytes facts, name_id counter)
{
    struct fact f;
    return facts_find(facts, FACT_SUM, counter, bytes_of(NULL, 0), &f) ? f.sum : 0;
}

/* Additions from before the key have left no time in the view, only their sum. */
static bool may_have_addition(const struct rating *r, const struct book *b,
                              const struct schema_trait *t, msec_t since)
{
    msec_t last;
    if (written_last_addition(r->view, t->id, &last))
        return last > since;
    return sum_in(r->view, t->id) != sum_in(b->facts, t->id);
}

static bool needs_ledgers(const struct rating *r, const struct book *b, msec_t since)
{
    const struct schema *s = r->m->o.schema;
    bool needs = s->level_by && may_have_addition(r, b, s->level_by, since);
    for (size_t i = 0; !needs && s->level_rules && i < s->level_rules->n_paid; i++)
        needs = may_have_addition(r, b, s->level_rules->paid[i], since);
    return needs;
}

/* Reads the counters that levels read, or all. */
static void read_ledgers(struct rating *r, const struct profile *p, msec_t since, bool of_all)
{
    struct machine *m = r->m;
    struct buf found = {0};
    const struct record all = profile_all_ids(m, &p->rec);
    struct bytes *parts = arena_must_zero(&m->scratch, all.n_ids * sizeof *parts);
    for (size_t i = 0; i < all.n_ids; i++) {
        struct statement_entry e;
        struct fragment f;
        name_id counter;
        if (!fragment_get(m, all.ids[i].handle, &f))
            continue;
        parts[i] = layers_whole(m, &f);
        struct reader ledger = reader_of(ledger_export(m, all.ids[i].handle, &f));
        while (ledger_next(&ledger, &counter, &e)) {
            const struct rating_addition a = {counter, e.ts, e.day, e.amount};
            if (e.ts > since && (of_all ? schema_trait_by_id(m->o.schema, counter) != NULL
                                        : levels_read_trait(m->o.schema, counter)))
                buf_put(&found, &a, sizeof a);
        }
    }
    r->n_additions = found.len / sizeof *r->additions;
    if (r->n_additions > 0) {
        r->additions = memcpy(arena_must(&m->scratch, found.len), found.data, found.len);
        r->fragments = facts_folded(m, parts, all.n_ids);
    }
    buf_free(&found);
}

/* `s` NULL: for any record. Otherwise only if it meets a birthday. */
static bool asks_once(const struct schema_event *e, const struct sheet *s)
{
    for (size_t i = 0; e->is_rated && i < e->n_earn; i++) {
        if (e->earn[i].is_once_a_year &&
            (!s || s->n > 1 || bonuses_may_have_once(s->versions->v.stamp, &e->earn[i])))
            return true;
    }
    return false;
}

/* --- one new version --- */

void rerating_plan(struct machine *m, const struct profile *p, const struct command *c,
                   struct records_plan *plan)
{
    const struct sheet *was = plan->has_was ? &plan->was : NULL;
    const struct sheet_place place = plan->now.place;
    struct rating r = {.m = m, .is_backfill = c->is_backfill};
    size_t n_later = 0;
    if (!rating_applies(m->o.schema, &plan->now))
        return;
    r.view = !p ? c->facts : c->facts.len > 0 ? facts_joined(m, p->view, c->facts) : p->view;
    if (plan->book.number) {
        r.book = &plan->book;
        r.inside = plan->book.inside;
        r.since = place.ts;
        n_later = read_sheets(&plan->book, place.ts, INT64_MAX, place.hash, RERATING_RECORDS_MAX,
                              &r.sheets);
        if (asks_once(schema_event_by_id(m->o.schema, plan->now.event), &plan->now))
            read_earlier(&r, &plan->book, place.ts, place.hash);
    }
    /* Beyond the limit, a new record takes the present for its past until the walk is made. */
    if (n_later > RERATING_RECORDS_MAX && was && rating_applies(m->o.schema, was))
        return;
    if (p && needs_ledgers(&r, &plan->book, place.ts))
        read_ledgers(&r, p, place.ts, false);
    plan->now = rating_of_one(&r, was, &plan->now);
    plan->is_last = n_later == 0 && (!was || was->place.ts >= place.ts);
}

/* --- walks --- */

/* No rated record is older than this, in any time zone. */
static msec_t first_rated_ms(const struct schema *s)
{
    int32_t first = INT32_MAX;
    for (size_t i = 0; i < s->n_events; i++) {
        if (s->events[i].is_rated && s->events[i].rated_from < first)
            first = s->events[i].rated_from;
    }
    return ((msec_t)first - 1) * MSEC_PER_DAY;
}

struct refiling {
    struct machine *m;
    struct filing *f;    /* NULL in a preview */
    struct buf added;    /* to the view */
    struct bytes inside; /* in a preview */
};

static void add_facts(struct refiling *to, struct bytes facts)
{
    struct bytes all = facts_joined(to->m, buf_bytes(&to->added), facts);
    buf_reset(&to->added);
    buf_put(&to->added, all.data, all.len);
}

static void refile(void *ctx, const struct sheet *was, struct sheet *now)
{
    struct refiling *to = ctx;
    add_facts(to, filing_put(to->f, was, now));
}

static void postpone(struct filing *f, one_id person, msec_t since)
{
    const struct book_unrated was = f->book.unrated;
    book_set_unrated(&f->book, (struct book_unrated){
                                   person, was.person && was.since < since ? was.since : since});
    forgetting_expect(f->book.m, f->book.m->today);
    f->is_postponed = true;
}

static void walk(struct filing *f, struct profile *p, msec_t since, size_t most)
{
    struct machine *m = f->book.m;
    const struct schema *schema = m->o.schema;
    struct rating r = {.m = m,
                       .view = p->view,
                       .book = &f->book,
                       .since = since,
                       .undone_view = f->undone_view,
                       .is_backfill = f->is_backfill};
    struct refiling to = {.m = m, .f = f};
    bool has_once = false;
    size_t n = read_sheets(&f->book, since, INT64_MAX, 0, most, &r.sheets);
    if (n > most)
        postpone(f, p->id, since);
    if (n == 0 || n > most)
        return;
    for (size_t i = 0; i < schema->n_events; i++)
        has_once = has_once || asks_once(&schema->events[i], NULL);
    if (has_once)
        read_earlier(&r, &f->book, since, 0);
    if (needs_ledgers(&r, &f->book, since))
        read_ledgers(&r, p, since, false);
    r.inside = f->book.inside; /* the walk copies what it needs before it files anything */
    rating_walk(&r, refile, &to);
    if (to.added.len > 0 && !f->is_stale)
        profile_set_view(p, facts_joined(m, p->view, buf_bytes(&to.added)));
    buf_free(&to.added);
    filing_refresh(f, p);
}

void rerating_note(struct filing *f, const struct sheet *was, const struct sheet *now)
{
    if (now->kind == SHEET_PLAIN && !is_rated_event(f->book.m, now->event))
        return;
    filing_note(f, was && was->place.ts < now->place.ts ? was->place.ts : now->place.ts);
    f->n_put++;
}

void rerating_run(struct filing *f, struct profile *p)
{
    const struct schema *schema = f->book.m->o.schema;
    if (f->has_since && schema->has_rated) {
        msec_t first = first_rated_ms(schema);
        walk(f, p, f->since > first ? f->since : first, RERATING_RECORDS_MAX + f->n_put);
    }
    f->has_since = false;
}

static void add_difference(void *ctx, const struct fact *before, const struct fact *after)
{
    struct fact f = after ? *after : *before;
    if (f.kind == FACT_WRITTEN) /* a change of a trait that has lost the join */
        f = (struct fact){.kind = FACT_LATEST, .name = f.name};
    facts_builder_add(ctx, &f);
}

bool rerating_follows_merge(struct machine *m, const struct profile *p)
{
    struct facts_builder b;
    struct fact f;
    if (!m->o.schema->has_rated)
        return false;
    facts_builder_init(&b, &m->scratch);
    facts_diff(p->shown, p->view, add_difference, &b);
    struct bytes changed = facts_built(m, &b);
    for (struct facts_iter it = facts_iter_of(changed); facts_next(&it, &f);) {
        const struct schema_event *e =
            f.kind == FACT_EVENT ? schema_event_by_id(m->o.schema, f.name) : NULL;
        if ((e && e->is_rated) || (f.kind == FACT_LATEST && tested_is_history(m->o.schema, f.name)))
            return true;
    }
    return rating_reads(m->o.schema, changed);
}

static void add_change(void *ctx, const struct sheet *was, struct sheet *now)
{
    struct refiling *to = ctx;
    struct standing before = standing_of(was, &to->m->scratch),
                    after = standing_of(now, &to->m->scratch);
    struct facts_builder change;
    facts_builder_init(&change, &to->m->scratch);
    standing_add_sums(&before, -1, &change);
    standing_add_sums(&after, 1, &change);
    add_facts(to, facts_built(to->m, &change));
    if (to->inside.len > 0)
        add_facts(to, inside_change(to->m, to->inside, was, now));
}

struct bytes rerating_preview(struct book *b, const struct profile *side,
                              const struct number_set *owners)
{
    struct machine *m = b->m;
    const struct arena_mark mark = arena_mark(&m->scratch);
    const msec_t since = first_rated_ms(m->o.schema) - (msec_t)EARN_ONCE_DAYS * MSEC_PER_DAY;
    struct refiling to = {.m = m, .inside = b->inside};
    struct buf sheets = {0};
    struct sheet_head h;
    struct sheet s;
    for (struct book_walk w = walk_from(b, since); book_next(&w, &h) && book_read(b, &h, &s);
         arena_rewind(&m->scratch, mark)) {
        s = walk_ins_part_sheet(m, &s, owners, b->share);
        if (s.n == 0 || s.kind == SHEET_PLAIN || s.kind == SHEET_RETIRED)
            continue;
        struct standing standing = standing_of(&s, &m->scratch);
        s.kind = standing_kind(&standing);
        sheet_put(&sheets, &s, &m->row);
    }
    struct rating r = {
        .m = m, .view = side->view, .sheets = buf_bytes(&sheets), .inside = b->inside};
    read_ledgers(&r, side, since, false);
    rating_walk(&r, add_change, &to);
    struct bytes view = facts_joined(m, side->view, buf_bytes(&to.added));
    buf_free(&sheets);
    buf_free(&to.added);
    return view;
}

struct bytes rerating_past(struct book *b, const struct profile *p, const struct standing *record,
                           struct facts_builder *later)
{
    struct rating r = {.m = b->m, .view = p->view};
    size_t n = 0;
    read_ledgers(&r, p, record->ts, true);
    for (size_t i = 0; i < r.n_additions; i++) {
        if (r.additions[i].day > record->day || r.additions[i].amount < 0)
            r.additions[n++] = r.additions[i];
    }
    r.n_additions = n;
    return rating_past(&r, later, record->ts);
}

void rerating_finish(struct machine *m, const struct book *b)
{
    struct profile p;
    if (!profile_load(m, b->unrated.person, &p) || p.rec.book != b->number)
        return; /* the book is another shard's, after a split */
    if (p.rec.state != PROFILE_LIVE) {
        forgetting_expect(m, m->today);
        return;
    }
    profile_load_view(m, &p);
    struct filing f = filing_open(m, &p);
    filing_note(&f, b->unrated.since);
    f.n_put = (size_t)b->bytes; /* more than it has records */
    book_set_unrated(&f.book, (struct book_unrated){0});
    filing_close(&f, &p);
    emit_view(m, &p);
    profile_save(m, &p);
}
