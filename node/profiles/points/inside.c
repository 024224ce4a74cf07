#include "inside.h"
#include "layers.h"
#include "openings.h"
#include "points.h"
#include "walk_ins.h"

#include <cluster/adjustment.h>
#include <cluster/rules.h>
#include <proto/earning.h>

#include <assert.h>

enum {
    SAME_ROW_US = 60000000, /* a table's order and its refunds are sent within this time */
    CENT = DECIMAL_ONE / 100,
    STEP_BYTES = 2 * EARNING_ANSWER_BYTES,
    STEPS_MAX = 8
};

/* --- when a refund or a void happened ---
 *
 * A table's column of refunds is one refund, often without a date, whose sum each export replaces.
 * So its stamp lists the steps of that sum: since when, and how much. */

static bool is_total(const struct version *v)
{
    return bytes_equal(v->refund_id, bytes_of_str("total")) && !(v->flags & VERSION_IS_VOID);
}

static struct record_value *find_amount(const struct version *v, struct record_value *room,
                                        struct record_values *all)
{
    struct reader r = reader_of(v->fields);
    *all = (struct record_values){0};
    if (v->fields.len == 0 || !record_values_take(&r, room, all))
        return NULL;
    return record_values_find(*all, name_id_of(NAME_FIELD, bytes_of_str("amount")));
}

static uint32_t clamped(int64_t n)
{
    return n < 0 ? 0 : n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
}

static uint32_t cents_of(const struct version *v)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct record_values all;
    const struct record_value *amount = find_amount(v, room, &all);
    return amount ? clamped(amount->number / CENT) : UINT32_MAX;
}

static void put_step(struct buf *out, int64_t since_s, uint32_t cents)
{
    earning_stamp_put(out, EARNING_SINCE, clamped(since_s));
    earning_stamp_put(out, EARNING_REFUNDED, cents);
}

/* Empty unless the stamp consists of steps. */
static struct bytes steps_of(const struct version *v)
{
    const bool has_steps =
        v->stamp.len > 0 && v->stamp.len % STEP_BYTES == 0 && v->stamp.data[0] == EARNING_SINCE;
    return has_steps ? v->stamp : bytes_of(NULL, 0);
}

static msec_t step_ms(const uint8_t *step)
{
    return (msec_t)bytes_load_u32(step + 1) * 1000;
}

static uint32_t step_cents(const uint8_t *step)
{
    return bytes_load_u32(step + EARNING_ANSWER_BYTES + 1);
}

static bool comes_with_order(const struct sheet *was, const struct sheet_version *v)
{
    return !was || (was->versions->import == v->import &&
                    (wide_t)v->v.updated - was->versions->v.updated < SAME_ROW_US);
}

static void put_steps(struct buf *out, const struct sheet *was, const struct sheet_version *v)
{
    struct sheet_group g;
    const bool is_dated = was && (v->v.flags & VERSION_IS_DATED) && v->v.ts > was->place.ts;
    const int64_t since_s = is_dated ? v->v.ts / 1000 : v->v.updated / 1000000;
    if (!was || !sheet_find_group(was, &v->v, &g) || !is_total(&g.best->v)) {
        put_step(out, !is_dated && comes_with_order(was, v) ? 0 : since_s, cents_of(&v->v));
        return;
    }
    const struct bytes steps = steps_of(&g.best->v);
    if (is_dated && steps.len <= STEP_BYTES && cents_of(&v->v) == cents_of(&g.best->v)) {
        put_step(out, since_s, cents_of(&v->v)); /* the same refund, now with its time */
        return;
    }
    buf_put(out, steps.data, steps.len);
    if (steps.len == 0)
        put_step(out, 0, cents_of(&g.best->v));
    assert(out->len >= STEP_BYTES && out->len % STEP_BYTES == 0);
    if (cents_of(&v->v) == step_cents(out->data + out->len - STEP_BYTES))
        return;
    if (out->len >= (size_t)STEPS_MAX * STEP_BYTES)
        out->len -= STEP_BYTES;
    put_step(out, since_s, cents_of(&v->v));
}

struct bytes inside_stamp(struct machine *m, const struct command *c, const struct sheet *was,
                          const struct sheet_version *v)
{
    const unsigned flags = v->v.flags;
    if (machine_rules(m) < RULES_ONE_MODEL || !v->v.is_extended)
        return v->v.stamp;
    buf_reset(&m->row);
    if (is_total(&v->v))
        put_steps(&m->row, was, v);
    else if (c->is_backfill && !(flags & VERSION_HAS_UPDATED) &&
             ((flags & VERSION_IS_VOID) || !(flags & VERSION_IS_DATED)))
        put_step(&m->row, flags & VERSION_IS_DATED ? v->v.ts / 1000 : 0, 0);
    return m->row.len > 0 ? arena_must_copy(&m->scratch, buf_bytes(&m->row)) : v->v.stamp;
}

/* A void with its order's `updated` has that from their export. */
static msec_t void_ms(const struct sheet_group *g)
{
    assert(g->is_cancelled);
    const struct version *v = sheet_first_void(g);
    if (steps_of(v).len > 0)
        return step_ms(v->stamp.data);
    for (size_t i = 0; i < g->n; i++) {
        if (!(g->versions[i].v.flags & VERSION_IS_VOID))
            return g->versions[i].v.updated == v->updated ? 0 : v->updated / 1000;
    }
    return 0;
}

static void set_amount(struct machine *m, struct version *v, uint32_t cents)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct record_values all;
    struct record_value *amount = find_amount(v, room, &all);
    if (!amount)
        return;
    amount->number = (decimal_t)cents * CENT;
    buf_reset(&m->row);
    record_values_put(&m->row, all);
    v->fields = arena_must_copy(&m->scratch, buf_bytes(&m->row));
    v->lines = bytes_of(NULL, 0);
}

/* The cents of the refunds after `ts` that the sum `total` includes, as refunds_settle_total has
 * it.
 */
static int64_t cents_since(const struct sheet *s, const struct version *total, msec_t ts)
{
    int64_t cents = 0;
    for (size_t next = 0; next < s->n;) {
        const struct sheet_group g = sheet_group_at(s, &next);
        const struct version *v = &g.best->v;
        if (!(v->flags & VERSION_IS_REFUND) || g.is_cancelled || v == total || v->is_exchange ||
            !(v->is_patch || total->is_patch) || cents_of(v) == UINT32_MAX)
            continue;
        const struct version *timing = sheet_refund_timing(&g);
        if (timing->ts > ts && timing->ts <= total->updated / 1000 && steps_of(timing).len == 0)
            cents += cents_of(v);
    }
    return cents;
}

/* Appends the versions of a refund of `s` that is not withdrawn, if it had happened by `ts`. */
static void put_refund(struct machine *m, const struct sheet *s, const struct sheet_group *g,
                       msec_t ts, struct sheet *out)
{
    const struct version *timing = sheet_refund_timing(g);
    const struct bytes steps = steps_of(is_total(&g->best->v) ? &g->best->v : timing);
    size_t end = 0;
    assert(!g->is_cancelled && (g->best->v.flags & VERSION_IS_REFUND));
    while (end < steps.len && step_ms(steps.data + end) <= ts)
        end += STEP_BYTES;
    if (steps.len > 0 ? end == 0 : timing->ts > ts)
        return;
    const int64_t later = is_total(&g->best->v) ? cents_since(s, &g->best->v, ts) : 0;
    uint32_t cents = end < steps.len ? step_cents(steps.data + end - STEP_BYTES) : UINT32_MAX;
    if (later > 0 && cents_of(&g->best->v) - later < cents)
        cents = clamped(cents_of(&g->best->v) - later);
    for (size_t i = 0; i < g->n; i++) {
        struct sheet_version *v = &out->versions[out->n++];
        *v = g->versions[i];
        if (end < steps.len || later > 0)
            set_amount(m, &v->v, cents);
    }
}

/* The record without the refunds and the void that came after `ts`. Only for standing_of. */
static struct sheet sheet_until(struct machine *m, const struct sheet *s, msec_t ts)
{
    struct sheet out = *s;
    out.versions = arena_must(&m->scratch, s->n * sizeof *out.versions);
    out.n = 0;
    for (size_t next = 0; next < s->n;) {
        const struct sheet_group g = sheet_group_at(s, &next);
        if (g.best->v.flags & VERSION_IS_REFUND) {
            if (!g.is_cancelled)
                put_refund(m, s, &g, ts, &out);
            continue;
        }
        /* The new buyer of an old order gains nothing, so the former one must lose nothing. */
        const bool revives =
            g.is_cancelled && !g.is_removed && !sheet_first_void(&g)->is_move && void_ms(&g) > ts;
        for (size_t i = 0; i < g.n; i++) {
            if (!revives || !(g.versions[i].v.flags & VERSION_IS_VOID))
                out.versions[out.n++] = g.versions[i];
        }
    }
    assert(out.n <= s->n);
    return out;
}

/* --- records --- */

static void add_to_balance(const struct opening *o, int64_t amount, struct facts_builder *out)
{
    facts_builder_add(out, &(struct fact){.kind = FACT_SUM, .name = o->counter, .number = amount});
    if (o->last_day != PENDING_NO_LOT)
        lots_add(out, o->counter, o->last_day, amount);
}

/* Adds the record's facts of one counter, unless `out` is NULL. Returns their sum. */
static int64_t add_counter(struct machine *m, const struct sheet *s, name_id counter, int sign,
                           struct facts_builder *out)
{
    const struct standing standing = standing_of(s, &m->scratch);
    struct facts_builder all;
    int64_t sum = 0;
    assert(sign == 1 || sign == -1);
    facts_builder_init(&all, &m->scratch);
    standing_add_sums(&standing, sign, &all);
    for (size_t i = 0; i < all.n; i++) {
        const struct fact *f = &all.items[i];
        if (f->name != counter ||
            (f->kind != FACT_SUM && f->kind != FACT_LOT && f->kind != FACT_PENDING))
            continue;
        sum = int64_add_saturating(sum, f->kind == FACT_SUM ? f->number : 0);
        if (out)
            facts_builder_add(out, f);
    }
    return sum;
}

/* An old record counts for nothing. What has happened to it since counts in the balance's lot.
 * Built-in events are oneid's own gifts. */
static void add_record(struct machine *m, struct bytes openings, const struct sheet *s, int sign,
                       struct facts_builder *out)
{
    struct opening o;
    if (!s || s->n == 0 || s->kind == SHEET_PLAIN || s->kind == SHEET_RETIRED ||
        (s->versions->v.flags & VERSION_IS_REFUND))
        return;
    for (struct bytes rest = openings; openings_next(m, &rest, &o);) {
        const struct schema_event *e =
            s->place.ts <= o.ts ? schema_event_by_id(m->o.schema, s->event) : NULL;
        if (!e || e->is_built_in)
            continue;
        const int64_t taken = add_counter(m, s, o.counter, -sign, out);
        const struct sheet then = sheet_until(m, s, o.ts);
        const int64_t had = s->n > 1 ? add_counter(m, &then, o.counter, -sign, NULL) : taken;
        if (had != taken)
            add_to_balance(&o, wide_bounded((wide_t)had - taken), out);
    }
}

struct bytes inside_change(struct machine *m, struct bytes openings, const struct sheet *was,
                           const struct sheet *now)
{
    struct facts_builder change;
    facts_builder_init(&change, &m->scratch);
    add_record(m, openings, was, -1, &change);
    add_record(m, openings, now, 1, &change);
    return change.n > 0 ? facts_without_zeros(m, facts_built(m, &change)) : bytes_of(NULL, 0);
}

static struct bytes of_records(struct book *b, struct bytes openings,
                               const struct number_set *owners)
{
    struct machine *m = b->m;
    const struct arena_mark mark = arena_mark(&m->scratch);
    struct buf all = {0};
    struct sheet_head h;
    struct sheet s;
    struct opening o;
    msec_t last = INT64_MIN;
    for (struct bytes rest = openings; openings_next(m, &rest, &o);)
        last = o.ts > last ? o.ts : last;
    for (struct book_walk w = book_newer_than(b, NULL);
         book_next(&w, &h) && (owners || h.place.ts <= last) && book_read(b, &h, &s);
         arena_rewind(&m->scratch, mark)) {
        if (owners)
            s = walk_ins_part_sheet(m, &s, owners, b->share);
        const struct bytes more = inside_change(m, openings, NULL, &s);
        const struct bytes joined = facts_joined(m, buf_bytes(&all), more);
        const struct bytes kept = arena_must_copy(&m->scratch, joined);
        buf_reset(&all);
        buf_put(&all, kept.data, kept.len);
    }
    const struct bytes facts = arena_must_copy(&m->scratch, buf_bytes(&all));
    buf_free(&all);
    return facts;
}

/* --- additions without a record --- */

/* Adds the counter's sum to `*total`. False: the facts lack it. */
static bool sum_in(struct bytes facts, name_id counter, wide_t *total)
{
    struct fact f;
    if (!facts_find(facts, FACT_SUM, counter, bytes_of(NULL, 0), &f))
        return false;
    *total += f.sum;
    return true;
}

static bool is_old(const struct opening *o, struct bytes openings, const struct statement_entry *e)
{
    return e->ts <= o->ts && !adjustment_is_id(e->message_id) &&
           !bytes_equal(e->source, bytes_of_str(STATEMENT_WRITTEN_OFF)) &&
           !openings_has_entry(openings, o->counter, e);
}

/* A ledger names no lots. Those that ended before the balance go whole. The rest of `points` comes
 * from the other lots of that time, and then from the balance's own. */
static void take_out(const struct schema_trait *t, const struct opening *o, struct bytes fragments,
                     wide_t points, struct facts_builder *out)
{
    const int32_t newest = t->expires.months ? schema_last_day(&t->expires, o->day) : INT32_MIN;
    struct statement_lot lot;
    assert(t->id == o->counter && t->merge == MERGE_SUM); /* openings_next gives no other */
    for (struct lots_iter it = lots_of(fragments, t->id);
         lots_next(&it, &lot) && lot.last_day <= newest;) {
        int64_t part = lot.amount;
        if (lot.last_day >= o->day && (lot.last_day == o->last_day || part < 0 || points < 0))
            continue;
        if (lot.last_day >= o->day && part > points)
            part = (int64_t)points;
        facts_builder_add(out, &(struct fact){.kind = FACT_SUM, .name = t->id, .number = -part});
        lots_add(out, t->id, lot.last_day, -part);
        points -= part;
    }
    add_to_balance(o, wide_bounded(-points), out);
}

static void add_additions(struct machine *m, const struct profile *p, struct bytes openings,
                          struct facts_builder *out)
{
    const struct record all = profile_all_ids(m, &p->rec);
    struct bytes *parts = arena_must_zero(&m->scratch, (all.n_ids + 1) * sizeof *parts);
    struct opening o;
    for (struct bytes rest = openings; openings_next(m, &rest, &o);) {
        const struct schema_trait *t = schema_trait_by_id(m->o.schema, o.counter);
        bool has_any = false;
        wide_t points = 0;
        for (size_t i = 0; i < all.n_ids && sum_in(p->view, t->id, &(wide_t){0}); i++) {
            struct statement_entry e;
            struct fragment f;
            name_id counter;
            if (!fragment_get(m, all.ids[i].handle, &f))
                continue;
            parts[i] = layers_whole(m, &f);
            struct reader ledger = reader_of(ledger_export(m, all.ids[i].handle, &f));
            while (ledger_next(&ledger, &counter, &e)) {
                if (counter != o.counter || !is_old(&o, openings, &e))
                    continue;
                has_any = true;
                points += e.amount;
                if (t->pending_days && e.amount > 0)
                    pending_add(out, t->id, e.day + (int32_t)t->pending_days,
                                t->expires.months ? schema_last_day(&t->expires, e.day)
                                                  : PENDING_NO_LOT,
                                -e.amount);
            }
        }
        if (has_any)
            take_out(t, &o, facts_folded(m, parts, all.n_ids), points, out);
    }
}

static void take_out_untimed(struct machine *m, const struct profile *p, const struct opening *o,
                             struct facts_builder *out)
{
    const struct record all = profile_all_ids(m, &p->rec);
    struct bytes *parts = arena_must_zero(&m->scratch, (all.n_ids + 1) * sizeof *parts);
    wide_t points = 0;
    for (size_t i = 0; i < all.n_ids; i++) {
        struct statement_entry e;
        struct fragment f;
        name_id counter;
        if (!fragment_get(m, all.ids[i].handle, &f))
            continue;
        parts[i] = layers_whole(m, &f);
        (void)sum_in(parts[i], o->counter, &points);
        for (struct reader r = reader_of(ledger_export(m, all.ids[i].handle, &f));
             ledger_next(&r, &counter, &e);)
            points -= counter == o->counter ? e.amount : 0;
    }
    if (points != 0)
        take_out(schema_trait_by_id(m->o.schema, o->counter), o, facts_folded(m, parts, all.n_ids),
                 points, out);
}

/* Later, such points could not be told from those that have lost their time since. A spare of a
 * counter without a ledger comes too late for that. */
struct bytes inside_open(struct machine *m, const struct profile *p, const struct command *c,
                         bool is_spare)
{
    assert(openings_is_dated(m, c));
    const struct bytes openings = openings_of_event(m, c);
    struct facts_builder untimed;
    struct opening o;
    facts_builder_init(&untimed, &m->scratch);
    for (struct bytes rest = openings; openings_next(m, &rest, &o);) {
        if (sum_in(p->view, o.counter, &(wide_t){0}) &&
            (!is_spare || schema_trait_by_id(m->o.schema, o.counter)->has_ledger))
            take_out_untimed(m, p, &o, &untimed);
    }
    return facts_joined(m, openings, facts_built(m, &untimed));
}

static bool has_additions(struct machine *m, const struct profile *p, struct bytes openings)
{
    struct facts_builder b;
    facts_builder_init(&b, &m->scratch);
    if (openings.len > 0)
        add_additions(m, p, openings, &b);
    return b.n > 0;
}

bool inside_has_additions(struct machine *m, const struct profile *p)
{
    return has_additions(m, p, openings_in(m, p->view));
}

bool inside_is_due(struct machine *m, const struct profile *p, const struct command *c)
{
    struct booking b;
    if (openings_is_dated(m, c))
        return p->rec.book || has_additions(m, p, openings_of_event(m, c));
    for (struct reader r = reader_of(c->bookings); !c->is_adjustment && booking_next(&r, &b);) {
        if (openings_include(p->view, b.counter, c->ts))
            return true;
    }
    return false;
}

/* --- balances without a time --- */

static bool has_earned_by(struct book *b, name_id counter, msec_t ts)
{
    struct machine *m = b->m;
    const struct arena_mark mark = arena_mark(&m->scratch);
    struct sheet_head h;
    struct sheet s;
    for (struct book_walk w = book_newer_than(b, NULL); book_next(&w, &h) && h.place.ts <= ts;
         arena_rewind(&m->scratch, mark)) {
        const struct schema_event *e = schema_event_by_id(m->o.schema, h.event);
        if (h.kind != SHEET_COUNTS || !e || e->is_built_in || !book_read(b, &h, &s))
            continue;
        const struct standing standing = standing_of(&s, &m->scratch);
        if (standing_amount(&standing, counter, false) > 0)
            return true;
    }
    return false;
}

bool inside_is_missed(struct machine *m, const struct profile *p)
{
    struct statement_entry balance;
    struct book b;
    struct fact f;
    if (!p->rec.book || !book_find(m, p->rec.book, &b))
        return false;
    for (struct facts_iter it = facts_iter_of(p->view);
         facts_next(&it, &f) && f.kind <= FACT_SUM;) {
        if (f.kind == FACT_SUM && sum_in(b.facts, f.name, &(wide_t){0}) &&
            !openings_find(p->view, f.name, &(struct opening){0}) &&
            openings_find_entry(m, p, f.name, &balance) && has_earned_by(&b, f.name, balance.ts))
            return true;
    }
    return false;
}

/* --- the whole --- */

struct bytes inside_of(struct machine *m, const struct profile *p, struct book *b,
                       const struct number_set *owners)
{
    const struct bytes openings = openings_in(m, p->view);
    struct facts_builder additions;
    if (openings.len == 0)
        return openings;
    facts_builder_init(&additions, &m->scratch);
    add_additions(m, p, openings, &additions);
    struct bytes all = facts_joined(m, openings, facts_built(m, &additions));
    return facts_without_zeros(m, b ? facts_joined(m, all, of_records(b, openings, owners)) : all);
}

void inside_renew(struct filing *f, struct profile *p)
{
    struct book *b = &f->book;
    const bool is_due =
        f->renews_inside || !bytes_equal(openings_in(b->m, p->view), openings_in(b->m, b->inside));
    f->renews_inside = false;
    if (!is_due)
        return;
    const struct bytes inside = inside_of(b->m, p, b, NULL);
    if (inside.len + b->inside.len == 0)
        return;
    book_set_inside(b, inside);
    if (facts_has_kind(inside, FACT_LOT))
        book_set_covered(b);
    f->is_stale = true;
    filing_refresh(f, p);
}
