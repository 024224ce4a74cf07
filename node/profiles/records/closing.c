#include "closing.h"
#include "derived.h"
#include "rebook.h"

#include <cluster/rules.h>

#include <assert.h>

/* --- late versions --- */

static int32_t least(int32_t a, int32_t b)
{
    return a < b ? a : b;
}

/* The earliest day whose entries the version may change. */
static int32_t first_day_of(const struct sheet *was, const struct version *v)
{
    struct sheet_group g;
    int32_t day = v->flags & VERSION_IS_VOID ? v->void_day : v->day;
    if (!was || !sheet_find_group(was, v, &g) || (g.best->v.flags & VERSION_IS_VOID))
        return day;
    if (v->flags & VERSION_IS_REFUND)
        return least(day, sheet_refund_timing(&g)->day);
    return (v->flags & VERSION_IS_VOID) && !v->is_removed ? day
                                                          : least(day, sheet_timing(was)->day);
}

/* A late version may have moved the order out of a closed month, which still has its entries.
 * INT32_MAX: the version follows no late one. */
static int32_t first_day_before_late(const struct sheet *was, const struct version *v)
{
    struct sheet_group g;
    int32_t day = INT32_MAX;
    bool has_late = false;
    if (!was || !sheet_find_group(was, v, &g))
        return day;
    for (const struct sheet_version *w = g.versions; w < g.versions + g.n; w++) {
        day = least(day, w->v.day);
        has_late |= w->v.late_day != 0;
    }
    return has_late ? day : INT32_MAX;
}

/* With `only_money`, it may have other lines and enums. */
static bool books_the_same(const struct sheet *was, const struct sheet *sent, bool only_money,
                           struct arena *arena)
{
    const struct arena_mark mark = arena_mark(arena);
    const struct sheet now = sheet_unite(was, sent, arena);
    const struct standing a = standing_of(was, arena), b = standing_of(&now, arena);
    bool same = a.best && b.best && (only_money || standing_counts_the_same(&a, &b));
    if (same) {
        const struct order_entries x = order_entries_of(&a, arena), y = order_entries_of(&b, arena);
        for (size_t i = 0; only_money && i < x.n && i < y.n; i++)
            y.items[i].fields = x.items[i].fields;
        same = order_entries_are_equal(x, y);
    }
    arena_rewind(arena, mark);
    return same;
}

/* A database's row with an empty spend lacks the bit, but corrects, and has a `seq`. */
static bool is_row(const struct version *v)
{
    return (v->keeps & VERSION_KEEPS_OTHER_SPENDS) || (v->corrects && v->seq > 0);
}

/* Does a file or a table bring the version as a part of its order's past, and not as a change of
 * what an earlier one has said? */
static bool is_history(const struct command *c, const struct sheet *was,
                       const struct sheet_version *sent)
{
    enum { SAME_ROW_US = 60000000 };
    const struct version *v = &sent->v;
    struct sheet_group g;
    bool is_loaded = c->import || is_row(v), is_of_one_import = sent->import != 0;
    for (size_t i = 0; was && i < was->n; i++) {
        is_loaded |=
            (v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) && is_row(&was->versions[i].v);
        is_of_one_import &= was->versions[i].import == sent->import;
    }
    if (!is_loaded || !was || is_of_one_import)
        return is_loaded;
    if (bytes_equal(v->refund_id, bytes_of_str(REFUND_OF_TOTAL))) /* it has no time of its own */
        return was->n == 1 && !c->import && v->updated - SAME_ROW_US < was->versions->v.updated;
    if (!sheet_find_group(was, v, &g))
        return true;
    if (v->flags & VERSION_IS_VOID)
        return !(v->flags & VERSION_IS_REFUND) && !v->is_removed;
    return g.best->v.flags & VERSION_IS_VOID;
}

/* Nobody has booked a month that closed before the shard had its first buyer. */
static bool closed_unseen(const struct machine *m, msec_t known_ms, int32_t day)
{
    const msec_t since = m->buyers_since && m->buyers_since < known_ms ? m->buyers_since : known_ms;
    return day < derived_first_open_day(m->today - (int32_t)((m->clock - since) / MSEC_PER_DAY));
}

void closing_note_buyer(struct machine *m, msec_t known_ms)
{
    if ((m->buyers_since && m->buyers_since <= known_ms) || machine_rules(m) < RULES_ONE_MODEL)
        return;
    m->buyers_since = known_ms;
    m->dirty = true;
}

bool closing_has_late_points(const struct machine *m, const struct command *c, msec_t known_ms)
{
    const int32_t day = (int32_t)c->day;
    return day < m->today - 1 && machine_rules(m) >= RULES_ONE_MODEL && !c->is_backfill &&
           !c->is_opening && day < derived_first_open_day(m->today) &&
           !(c->import && closed_unseen(m, known_ms, day));
}

/* A removal is a backfill only to spare automations. A backfill that repeats the money of a late
 * change is no history either. */
void closing_mark(struct machine *m, const struct command *c, msec_t known_ms,
                  const struct sheet *was, struct sheet *sent)
{
    struct version *v = &sent->versions->v;
    assert(sent->n == 1 && !v->late_day); /* by record_message_decode */
    assert(!was || was->place.hash == sent->place.hash);
    if (!v->is_patch || (was && was->kind == SHEET_RETIRED))
        return;
    const bool is_backfill = c->is_backfill && !v->is_removed;
    const int32_t booked =
        machine_rules(m) >= RULES_ONE_MODEL ? first_day_before_late(was, v) : INT32_MAX;
    if (is_backfill && (booked == INT32_MAX || !books_the_same(was, sent, true, &m->scratch)))
        return;
    const int32_t day = least(first_day_of(was, v), booked);
    if (day >= m->today - 1 || day >= derived_first_open_day(m->today))
        return;
    if (closed_unseen(m, known_ms, day) && is_history(c, was, sent->versions))
        return;
    const struct schema_event *e = schema_event_by_id(m->o.schema, sent->event);
    const int32_t own_day = was ? sheet_timing(was)->day : day;
    if (!e || (int64_t)(day > own_day ? day : own_day) + e->keep_days <= m->today)
        return;
    v->late_day = m->today;
    v->late_ms = m->clock;
    if (!was || !books_the_same(was, sent, is_backfill, &m->scratch))
        return;
    /* It repeats the record, so it belongs with the last change, and may take that one's place. */
    v->late_day = 0;
    v->late_ms = 0;
    for (const struct version *w; (w = closing_next_late(was, v->late_ms));) {
        v->late_day = w->late_day;
        v->late_ms = w->late_ms;
    }
}

struct sheet closing_sheet_at(const struct sheet *s, msec_t ms, struct arena *arena)
{
    struct sheet_version *versions = arena_must(arena, s->n * sizeof *versions);
    size_t n = 0;
    for (size_t i = 0; i < s->n; i++) {
        if (s->versions[i].v.late_ms <= ms)
            versions[n++] = s->versions[i];
    }
    return sheet_of_versions(s, versions, n);
}

const struct version *closing_next_late(const struct sheet *s, msec_t ms)
{
    const struct version *next = NULL;
    for (size_t i = 0; i < s->n; i++) {
        const struct version *v = &s->versions[i].v;
        if (v->late_ms > ms && (!next || v->late_ms < next->late_ms))
            next = v;
    }
    assert(!next || next->late_ms > ms); /* so each walk over late versions ends */
    return next;
}

/* --- entries --- */

struct posting {
    struct order_entry entry;
    int count; /* of the entries that were added, less those that were taken back */
};

struct ledger_of_order {
    const struct schema_event *event;
    struct buf postings;
    struct arena *arena;
};

/* Joins the entry to a posting of the other sign. False: there is none, or none that it cancels. */
static bool join(struct ledger_of_order *l, struct order_entry e, int sign, bool must_cancel)
{
    struct posting *all = (void *)l->postings.data;
    for (size_t i = 0; i < l->postings.len / sizeof *all; i++) {
        struct order_entry *known = &all[i].entry;
        if ((all[i].count > 0) == (sign > 0) || known->ts != e.ts || known->day != e.day ||
            (must_cancel && known->amount != -e.amount) || strcmp(known->kind, e.kind) != 0 ||
            !derived_carry_the_same(l->event, known->fields, e.fields, l->arena))
            continue;
        known->amount = record_share(int64_add_saturating(known->amount, e.amount), 1, 1);
        all[i].count += sign;
        return true;
    }
    return false;
}

/* Those of closed months move to the arrival of `late`. A record is sold only once. */
static void post_all(struct ledger_of_order *l, struct order_entries all, int sign,
                     const struct version *late, bool is_sold)
{
    assert((sign == 1 || sign == -1) && (!late || late->late_day)); /* by version_take */
    const int32_t open = late ? derived_first_open_day(late->late_day) : INT32_MIN;
    struct order_entry *rest = arena_must(l->arena, all.n * sizeof *rest);
    size_t n = 0;
    for (size_t i = 0; i < all.n; i++) {
        struct order_entry e = all.items[i];
        e.amount *= sign;
        if (late && e.day < open) {
            e.day = late->late_day;
            e.ts = late->late_ms;
            e.kind = is_sold && strcmp(e.kind, ENTRY_SALE) == 0 ? ENTRY_CORRECTION : e.kind;
        }
        if (!join(l, e, sign, true))
            rest[n++] = e;
    }
    for (size_t i = 0; i < n; i++) {
        if (!join(l, rest[i], sign, false))
            buf_put(&l->postings, &(struct posting){rest[i], sign}, sizeof(struct posting));
    }
}

static struct order_entries entries_at(const struct standing *s, msec_t ms, struct arena *arena)
{
    if (!closing_next_late(s->late, ms))
        return order_entries_of(s, arena);
    const struct sheet then = closing_sheet_at(s->late, ms, arena);
    if (then.n == 0)
        return (struct order_entries){0};
    const struct standing standing = standing_of(&then, arena);
    return order_entries_of(&standing, arena);
}

struct order_entries closing_entries(const struct schema_event *e, const struct standing *s,
                                     struct arena *arena)
{
    if (!s->late || !e)
        return order_entries_of(s, arena);
    struct ledger_of_order l = {.event = e, .arena = arena};
    struct order_entries before = entries_at(s, 0, arena), out = {0};
    post_all(&l, before, 1, NULL, false);
    for (const struct version *late = closing_next_late(s->late, 0); late;
         late = closing_next_late(s->late, late->late_ms)) {
        const struct order_entries after = entries_at(s, late->late_ms, arena);
        post_all(&l, before, -1, late, true);
        post_all(&l, after, 1, late, before.n > 0);
        before = after;
    }
    for (const struct sheet_version *v = s->late->versions; v < s->late->versions + s->late->n;
         v++) {
        struct rebooking b;
        if (!rebook_read(&v->v, &b) || b.kind != REBOOKING_ENTRY)
            continue;
        post_all(&l, (struct order_entries){&b.entry, 1}, b.count, NULL, false);
        post_all(&l, (struct order_entries){&b.entry, 1}, -b.count, &v->v, true);
    }
    const struct posting *all = (const void *)l.postings.data;
    const size_t n = l.postings.len / sizeof *all;
    out.items = arena_must(arena, n * sizeof *out.items);
    for (size_t i = 0; i < n; i++) {
        if (all[i].count == 0 && all[i].entry.amount == 0)
            continue;
        out.items[out.n] = all[i].entry;
        out.items[out.n++].kind = all[i].count > 0 ? all[i].entry.kind : ENTRY_CORRECTION;
    }
    buf_free(&l.postings);
    return out;
}
