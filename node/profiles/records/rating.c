/* The walk first takes all records and additions out of the view. It then puts them back in the
 * order of time, and rates each record just before its turn. */
#include "rating.h"
#include "bonuses.h"
#include "derived.h"
#include "inherited.h"
#include "level.h"
#include "openings.h"
#include "points.h"
#include "restamp.h"
#include "stamp.h"
#include "tested.h"
#include "written.h"

#include <cluster/earn_where.h>
#include <cluster/former_steps.h>
#include <cluster/inherit.h>
#include <proto/earn_rules.h>

#include <assert.h>
#include <stdlib.h>

#define COMPARE(a, b) (((a) > (b)) - ((a) < (b)))

/* A record's place in the walk. */
struct turn {
    msec_t moment;
    struct sheet_head head;
    bool is_rated, stands, is_walk_in;
    struct bytes sums; /* what it gives the facts that levels read */
};

/* A record that has a bonus which only one may have. */
struct holder_of_bonus {
    name_id event;
    uint32_t once; /* 0: the bonus of a first record */
    msec_t ts;
};

struct walk {
    const struct rating *r;
    struct machine *m;
    struct turn *turns; /* by time */
    size_t n_turns;
    struct bytes *added; /* the facts of each addition */
    size_t n_added;      /* the additions that are back in `past` */
    struct bytes past;   /* the view before the next turn, as far as levels read it */
    struct buf rooms[2]; /* `past` lies in the first, once it has changed */
    struct buf holders, answers;
    struct bytes inside; /* what is still to be put back of it, after `inside_ms` */
    msec_t inside_ms;
};

static msec_t moment_of_sheet(const struct sheet *s)
{
    const struct version *timing = sheet_timing(s);
    return grant_moment_of((struct level_time){timing->ts, timing->order, timing->day});
}

static const struct version *best_of(const struct sheet *s)
{
    return &sheet_group_at(s, &(size_t){0}).best->v;
}

bool rating_applies(const struct schema *schema, const struct sheet *s)
{
    const struct schema_event *e = schema_event_by_id(schema, s->event);
    return e && e->is_rated && s->kind != SHEET_PLAIN && s->kind != SHEET_RETIRED &&
           earning_stamp_is_rated(best_of(s)->stamp, NULL) && sheet_timing(s)->day >= e->rated_from;
}

static bool event_reads(const struct schema_event *e, name_id trait)
{
    for (size_t i = 0; e->inherit && i < e->inherit->n; i++) {
        if (e->inherit->pairs[i].trait->id == trait)
            return true;
    }
    for (size_t i = 0; i < e->n_earn; i++) {
        if (e->earn[i].birthday_of)
            return e->earn[i].birthday_of->id == trait;
    }
    return false;
}

bool rating_reads(const struct schema *schema, struct bytes facts)
{
    struct fact f;
    for (const struct schema_event *e = schema->events; e < schema->events + schema->n_events;
         e++) {
        if (!e->is_rated)
            continue;
        for (struct facts_iter it = facts_iter_of(facts);
             facts_next(&it, &f) && f.kind <= FACT_SOURCE;) {
            if (levels_read_trait(schema, f.name) || event_reads(e, f.name))
                return true;
        }
        for (const struct schema_earn *rule = e->earn; rule && rule < e->earn + e->n_earn; rule++) {
            if (rule->condition.len > 0 && earn_rule_last_write(rule, facts) > INT64_MIN)
                return true;
        }
    }
    return false;
}

/* --- the past --- */

static bool is_of_levels(const struct schema *schema, const struct fact *f)
{
    return f->kind == FACT_GRANT ||
           ((f->kind == FACT_SUM || f->kind == FACT_LOT || f->kind == FACT_LATEST) &&
            levels_read_trait(schema, f->name));
}

static void join_past(struct walk *w, struct bytes facts)
{
    if (facts.len == 0)
        return;
    struct buf next = w->rooms[1];
    buf_reset(&next);
    facts_join(w->past, facts, &next);
    w->rooms[1] = w->rooms[0];
    w->rooms[0] = next;
    w->past = buf_bytes(&next);
}

/* Each turn joins facts to the past, so it should be small. */
static void narrow_past(struct walk *w)
{
    struct facts_iter it = facts_iter_of(w->r->view);
    struct fact f;
    for (const uint8_t *at = it.r.p; facts_next(&it, &f); at = it.r.p) {
        if (is_of_levels(w->m->o.schema, &f))
            buf_put(w->rooms, at, (size_t)(it.r.p - at));
    }
    w->past = buf_bytes(w->rooms);
}

static void add_negated(struct facts_builder *out, struct bytes sums)
{
    struct fact f;
    for (struct facts_iter it = facts_iter_of(sums); facts_next(&it, &f);) {
        f.sum = -f.sum;
        f.number = wide_bounded(f.sum);
        facts_builder_add(out, &f);
    }
}

/* Grants carry their own time, so only those that a rating may change leave the past. */
static struct bytes sums_of(struct machine *m, const struct standing *s, bool is_rated)
{
    struct facts_builder b;
    size_t n = 0;
    facts_builder_init(&b, &m->scratch);
    standing_add_sums(s, 1, &b);
    for (size_t i = 0; i < b.n; i++) {
        if (is_of_levels(m->o.schema, &b.items[i]) && (is_rated || b.items[i].kind != FACT_GRANT))
            b.items[n++] = b.items[i];
    }
    b.n = n;
    return n > 0 ? facts_built(m, &b) : bytes_of(NULL, 0);
}

/* Adds the lots that hold up to `amount` of the counter, among those that end in the given days.
 * Returns the rest. */
static int64_t add_lots_within(struct facts_builder *b, struct bytes facts, name_id counter,
                               int32_t from, int32_t until, int64_t amount)
{
    struct statement_lot lot;
    for (struct lots_iter it = lots_of(facts, counter); amount != 0 && lots_next(&it, &lot);) {
        if (lot.last_day < from || lot.last_day > until || (amount > 0 && lot.amount <= 0))
            continue;
        int64_t part = amount < 0 || amount < lot.amount ? amount : lot.amount;
        lots_add(b, counter, lot.last_day, part);
        amount -= part;
    }
    return amount;
}

/* A ledger does not name lots. Points lie in the lot of their day, unless they came with a last day
 * of their own. A spend has taken from the first lot that was valid. */
static struct bytes facts_of_addition(struct machine *m, const struct rating_addition *a,
                                      struct bytes fragments)
{
    const struct schema_trait *t = schema_trait_by_id(m->o.schema, a->counter);
    struct facts_builder b;
    facts_builder_init(&b, &m->scratch);
    facts_builder_add(&b, &(struct fact){.kind = FACT_SUM, .name = t->id, .number = a->amount});
    if (t->expires.months && a->amount < 0) {
        (void)add_lots_within(&b, fragments, t->id, a->day, INT32_MAX, a->amount);
    } else if (t->expires.months) {
        int32_t own = schema_last_day(&t->expires, a->day);
        int64_t rest = add_lots_within(&b, fragments, t->id, own, own, a->amount);
        rest = add_lots_within(&b, fragments, t->id, a->day, own - 1, rest);
        (void)add_lots_within(&b, fragments, t->id, own + 1, INT32_MAX, rest);
    }
    return facts_built(m, &b);
}

static int by_time_of_addition(const void *x, const void *y)
{
    const struct rating_addition *a = x, *b = y;
    return a->ts != b->ts           ? COMPARE(a->ts, b->ts)
           : a->amount != b->amount ? COMPARE(b->amount, a->amount)
                                    : COMPARE(a->counter, b->counter);
}

static void take_out_additions(struct walk *w, struct facts_builder *out)
{
    const struct rating *r = w->r;
    struct bytes fragments = r->fragments;
    if (r->n_additions == 0)
        return;
    qsort(r->additions, r->n_additions, sizeof *r->additions, by_time_of_addition);
    w->added = arena_must(&w->m->scratch, r->n_additions * sizeof *w->added);
    struct walk left = {.past = fragments};
    for (size_t i = r->n_additions; i-- > 0;) {
        struct facts_builder back;
        w->added[i] = facts_of_addition(w->m, &r->additions[i], left.past);
        add_negated(out, w->added[i]);
        facts_builder_init(&back, &w->m->scratch);
        add_negated(&back, w->added[i]);
        join_past(&left, facts_built(w->m, &back));
    }
    buf_free(&left.rooms[0]);
    buf_free(&left.rooms[1]);
}

/* Before its balance, the counter of the levels was that of the records. */
static void take_out_inside(struct walk *w, struct facts_builder *out)
{
    const struct schema_trait *by = w->m->o.schema->level_by;
    struct facts_builder own;
    struct opening o;
    struct fact f;
    if (!by || !openings_find(w->r->inside, by->id, &o))
        return;
    facts_builder_init(&own, &w->m->scratch);
    for (struct facts_iter it = facts_iter_of(w->r->inside); facts_next(&it, &f);) {
        if (f.name == by->id && is_of_levels(w->m->o.schema, &f))
            facts_builder_add(&own, &f);
    }
    w->inside = facts_built(w->m, &own);
    w->inside_ms = o.ts;
    add_negated(out, w->inside);
}

static void put_back_additions(struct walk *w, msec_t until)
{
    if (w->inside.len > 0 && w->inside_ms <= until) {
        join_past(w, w->inside);
        w->inside.len = 0;
    }
    while (w->n_added < w->r->n_additions && w->r->additions[w->n_added].ts <= until)
        join_past(w, w->added[w->n_added++]);
}

/* --- bonuses that only one record has --- */

static void note_bonuses(struct walk *w, const struct sheet *s)
{
    const struct schema_event *e = schema_event_by_id(w->m->o.schema, s->event);
    struct holder_of_bonus h = {.event = s->event, .ts = s->place.ts};
    bool is_first;
    if (!e || s->kind != SHEET_COUNTS)
        return;
    if (earning_stamped_first(best_of(s)->stamp, &is_first) && is_first)
        buf_put(&w->holders, &h, sizeof h);
    for (size_t i = 0; i < e->n_earn; i++) {
        if (!e->earn[i].is_once_a_year || !bonuses_has_once(w->m, s, &e->earn[i]))
            continue;
        h.once = earn_rule_once(&e->earn[i]);
        buf_put(&w->holders, &h, sizeof h);
    }
}

static bool is_bonus_taken(const struct walk *w, const struct sheet *s, uint32_t once)
{
    const msec_t span_ms = (msec_t)EARN_ONCE_DAYS * MSEC_PER_DAY;
    const struct holder_of_bonus *all = (const void *)w->holders.data;
    for (size_t i = 0; i < w->holders.len / sizeof *all; i++) {
        if (all[i].event == s->event && all[i].once == once &&
            (!once || (all[i].ts >= s->place.ts - span_ms && all[i].ts <= s->place.ts + span_ms)))
            return true;
    }
    return false;
}

/* The view also counts older records, retired ones and events without a key. Orders of
 * walk-ins are no others. */
static bool is_first_at(const struct walk *w, size_t at, const struct sheet *s)
{
    struct fact count, span;
    int64_t walked = 0;
    for (size_t i = 0; i < w->n_turns; i++) {
        if (w->turns[i].head.event != s->event || !w->turns[i].stands)
            continue;
        if (i < at && !w->turns[i].is_walk_in)
            return false;
        walked++;
    }
    if (is_bonus_taken(w, s, 0))
        return false;
    if (w->m->o.schema->has_walk_ins && w->r->book)
        walked += stamp_count_walk_ins(w->r->book, s->event, w->r->since, s->place.hash);
    return !facts_find(w->r->view, FACT_TOTAL, s->event, bytes_of(NULL, 0), &count) ||
           count.number <= walked ||
           !facts_find(w->r->view, FACT_EVENT, s->event, bytes_of(NULL, 0), &span) ||
           span.ts > s->place.ts;
}

/* --- answers --- */

/* The past with the given level that the person had at that moment. */
static struct bytes with_given(const struct walk *w, msec_t moment)
{
    const struct level_rules *rules = w->m->o.schema->level_rules;
    struct facts_builder b;
    if (!rules || !rules->given)
        return w->past;
    facts_builder_init(&b, &w->m->scratch);
    for (size_t i = 0; i < 2; i++) {
        const struct schema_trait *t = i == 0 ? rules->given : rules->given_until;
        struct fact f = written_value(w->r->view, t, moment);
        facts_builder_add(&b, &(struct fact){.kind = FACT_LATEST,
                                             .name = t->id,
                                             .ts = INT64_MAX,
                                             .type = f.type,
                                             .number = f.number,
                                             .text = f.text});
    }
    return facts_joined(w->m, w->past, facts_built(w->m, &b));
}

/* Gives `*view` the number that levels went by before that moment. False: it is not known. */
static bool take_past_number(const struct walk *w, msec_t moment, struct bytes *view)
{
    const struct schema_trait *by = w->m->o.schema->level_by;
    struct facts_builder b;
    struct fact f;
    if (!tested_value(w->m, by, w->r->view, moment - 1, &f))
        return false;
    facts_builder_init(&b, &w->m->scratch);
    facts_builder_add(&b, &(struct fact){.kind = FACT_LATEST,
                                         .name = by->id,
                                         .ts = INT64_MAX,
                                         .type = f.type,
                                         .number = f.number});
    *view = facts_joined(w->m, *view, facts_built(w->m, &b));
    return true;
}

static struct level_then level_of(const struct walk *w, const struct version *timing,
                                  bool *is_guess)
{
    const struct level_time at = {timing->ts, timing->order, timing->day};
    const struct schema *now = w->m->o.schema;
    struct schema_level levels[SCHEMA_LEVELS_MAX + LEVELS_PAID_MAX];
    size_t n = former_steps_on(buf_bytes(&w->m->catalogue->former_steps), at.day, levels);
    struct bytes view = with_given(w, grant_moment_of(at));
    *is_guess =
        now->level_by->type != TRAIT_COUNTER && !take_past_number(w, grant_moment_of(at), &view);
    if (n == 0 || n + now->n_levels - levels_n_steps(now) > SCHEMA_LEVELS_MAX)
        return level_before(w->m, now, view, at);
    struct schema then = *now;
    for (size_t i = levels_n_steps(now); i < now->n_levels; i++)
        levels[n++] = now->levels[i];
    then.levels = levels;
    then.n_levels = n;
    return level_before(w->m, &then, view, at);
}

/* The policies `min`, `max` and `sum` keep no time. */
static bool has_time(const struct schema_trait *t)
{
    return t->merge != MERGE_MIN && t->merge != MERGE_MAX && t->merge != MERGE_SUM;
}

/* Is the trait's present value that of the time? A removal is a write too. */
static bool was_written_by(struct bytes view, const struct schema_trait *t, msec_t ts)
{
    struct fact f;
    for (struct facts_iter it = facts_iter_of(view);
         facts_next(&it, &f) && f.kind <= FACT_SOURCE;) {
        if (f.name == t->id && f.ts / MOMENTS_A_MS > ts)
            return false;
    }
    return has_time(t);
}

bool rating_knows_if(const struct schema_earn *rule, struct bytes view, msec_t ts)
{
    for (size_t i = 0; i < rule->n_where; i++) {
        if (rule->where[i].trait && !has_time(rule->where[i].trait))
            return false;
    }
    return earn_rule_last_write(rule, view) <= ts;
}

/* Answers the `if` for `ts`. False: no rule has it, or the view cannot tell. */
static bool settle_if(const struct walk *w, const struct schema_event *e, uint32_t condition,
                      msec_t ts, bool *holds)
{
    struct bytes then = w->r->view;
    for (const struct schema_earn *rule = e->earn; rule && rule < e->earn + e->n_earn; rule++) {
        if (earn_rule_condition(rule) != condition)
            continue;
        if (!rating_knows_if(rule, then, ts) && !tested_past(w->m, rule, w->r->view, ts, &then))
            return false;
        *holds = earn_rule_admits(rule, then);
        return true;
    }
    return false;
}

/* The record at hand. */
struct rated {
    size_t at; /* its turn */
    const struct sheet *sheet;
    const struct schema_event *event;
    const struct version *timing;
    struct level_then then;
    bool is_guess; /* that level is older than its history, so an earlier answer stays */
};

/* Appends the new answer to a question that the stamp has answered before. */
static void answer_again(struct walk *w, const struct rated *o, uint8_t kind, uint32_t id)
{
    const struct schema_trait *t;
    bool holds;
    if (kind <= EARNING_ON_DAY) {
        t = schema_trait_by_id(w->m->o.schema, id);
        if (t && was_written_by(w->r->view, t, o->timing->ts))
            kind = (uint8_t)stamp_birthday_match(t, w->r->view, o->timing->day);
    } else if (kind == EARNING_FIRST) {
        id = is_first_at(w, o->at, o->sheet);
    } else if (kind == EARNING_IF_HOLDS || kind == EARNING_IF_FAILS || kind == EARNING_DOUBTFUL) {
        if (settle_if(w, o->event, id, o->timing->ts, &holds)) {
            if (kind == EARNING_DOUBTFUL)
                return;
            kind = holds ? EARNING_IF_HOLDS : EARNING_IF_FAILS;
        }
    } else if (kind != EARNING_BARRED || bonuses_is_once(o->event, id)) {
        return;
    }
    earning_stamp_put(&w->answers, (enum earning_answer)kind, id);
}

/* They live until the next call. */
static struct bytes answers_for(struct walk *w, const struct rated *o, struct bytes stamp)
{
    struct buf *out = &w->answers;
    name_id level;
    buf_reset(out);
    if (w->m->o.schema->level_by)
        earning_stamp_level(
            out, o->is_guess && earning_stamped_level(stamp, &level) ? level : o->then.level);
    for (size_t i = 0; i < o->then.n_cards; i++)
        earning_stamp_put(out, EARNING_CARD, o->then.cards[i]);
    for (struct reader r = reader_of(earning_stamp_present(stamp)); reader_left(&r) > 0;) {
        uint8_t kind = reader_u8(&r);
        answer_again(w, o, kind, reader_u32(&r));
    }
    for (size_t i = 0; i < o->event->n_earn; i++) {
        const struct schema_earn *rule = &o->event->earn[i];
        if (rule->is_once_a_year && bonuses_may_have_once(buf_bytes(out), rule) &&
            is_bonus_taken(w, o->sheet, earn_rule_once(rule)))
            earning_stamp_put(out, EARNING_BARRED, earn_rule_once(rule));
    }
    return buf_bytes(out);
}

/* Has an undo changed the value that the trait had at that moment? */
static bool is_undone(const struct rating *r, const struct schema_trait *t, msec_t moment)
{
    const bool is_dated = t->merge == MERGE_LATEST;
    if (r->undone_view.len == 0)
        return false;
    const struct fact was =
        is_dated ? written_value(r->undone_view, t, moment) : facts_trait(r->undone_view, t);
    const struct fact now = is_dated ? written_value(r->view, t, moment) : facts_trait(r->view, t);
    return !bytes_equal(was.text, now.text);
}

/* Gives the versions the traits that the buyer had at the record's time. Only an undo reaches a
 * closed month. */
static bool inherit_again(const struct walk *w, const struct rated *o, bool is_closed,
                          struct sheet *s)
{
    const struct inherit *rule = o->event->inherit;
    bool has_changed = false;
    for (const struct inherit_pair *p = rule->pairs; p < rule->pairs + rule->n; p++) {
        bool is_dated = p->trait->merge == MERGE_LATEST;
        const bool has_undone = is_undone(w->r, p->trait, w->turns[o->at].moment);
        if (!has_undone &&
            (is_closed || (!is_dated && !was_written_by(w->r->view, p->trait, o->timing->ts))))
            continue;
        struct fact f = is_dated ? written_value(w->r->view, p->trait, w->turns[o->at].moment)
                                 : facts_trait(w->r->view, p->trait);
        bool has_value = f.type == FACT_TEXT && f.text.len <= STRING_VALUE_MAX;
        has_changed |=
            inherited_replace(w->m, s, p->field->id, has_value ? f.text : bytes_of(NULL, 0));
    }
    return has_changed;
}

/* `stored` is the record's best version so far; NULL: it is new. False: `out` equals `s`. */
static bool rate(struct walk *w, size_t at, const struct sheet *s, const struct version *stored,
                 struct sheet *out)
{
    const bool is_new = !stored || (stored->flags & (VERSION_IS_VOID | VERSION_IS_REFUND));
    struct machine *m = w->m;
    struct rated o = {.at = at,
                      .sheet = s,
                      .event = schema_event_by_id(m->o.schema, s->event),
                      .timing = sheet_timing(s)};
    bool has_changed = false;
    put_back_additions(w, o.timing->ts);
    if (m->o.schema->level_by)
        o.then = level_of(w, o.timing, &o.is_guess);
    *out = *s;
    out->versions = arena_must(&m->scratch, s->n * sizeof *out->versions);
    for (size_t i = 0; i < s->n; i++) {
        const struct bytes was = s->versions[i].v.stamp;
        int32_t since;
        out->versions[i] = s->versions[i];
        if (!earning_stamp_is_rated(was, &since))
            continue;
        bool forgets = is_new || !earning_stamp_is_rated(stored->stamp, NULL) ||
                       (w->r->is_backfill && since == m->today);
        out->versions[i].v.stamp =
            restamp(was, answers_for(w, &o, was), forgets ? RESTAMP_NO_DAY : m->today, &m->scratch);
        has_changed |= out->versions[i].v.stamp.data != was.data;
    }
    if (o.event->inherit)
        has_changed |=
            inherit_again(w, &o, !is_new && o.timing->day < derived_first_open_day(m->today), out);
    if (has_changed && s->n > 1) /* stamps order the copies of a version */
        *out = sheet_unite(NULL, out, &m->scratch);
    return has_changed;
}

/* --- the walk --- */

static bool decode(struct machine *m, const struct sheet_head *h, struct sheet *out)
{
    if (sheet_decode(h, &m->scratch, out))
        return true;
    machine_damaged(m, "sheet of a book");
    return false;
}

/* `counted` is what the view has of the record at the place of `s`; NULL: nothing. */
static struct turn turn_of(struct walk *w, const struct sheet *s, const struct sheet *counted)
{
    struct turn t = {.moment = moment_of_sheet(s),
                     .head = {.place = s->place, .event = s->event},
                     .is_rated = rating_applies(w->m->o.schema, s),
                     .stands = counted && counted->kind == SHEET_COUNTS,
                     .is_walk_in = w->m->o.schema->has_walk_ins && stamp_is_of_walk_in(s)};
    if (t.stands && w->m->o.schema->level_by) {
        struct standing standing = standing_of(counted, &w->m->scratch);
        t.sums = sums_of(w->m, &standing, t.is_rated);
    }
    return t;
}

/* Leaves room for one more turn. */
static void list_turns(struct walk *w)
{
    struct arena *scratch = &w->m->scratch;
    struct sheet_head h;
    struct sheet s;
    size_t n = 1;
    for (struct reader r = reader_of(w->r->sheets); sheet_next(&r, &h);)
        n++;
    w->turns = arena_must(scratch, n * sizeof *w->turns);
    for (struct reader r = reader_of(w->r->sheets); sheet_next(&r, &h);) {
        const struct arena_mark mark = arena_mark(scratch);
        if (!decode(w->m, &h, &s))
            return;
        struct turn t = turn_of(w, &s, &s);
        if (!t.is_rated) /* it keeps its bonuses, so no other record may get them */
            note_bonuses(w, &s);
        buf_reset(&w->answers);
        buf_put(&w->answers, t.sums.data, t.sums.len);
        arena_rewind(scratch, mark);
        t.sums = arena_must_copy(scratch, buf_bytes(&w->answers));
        t.head = h;
        w->turns[w->n_turns++] = t;
    }
}

static int by_turn(const void *x, const void *y)
{
    const struct turn *a = x, *b = y;
    return a->moment != b->moment ? COMPARE(a->moment, b->moment)
                                  : COMPARE(a->head.place.hash, b->head.place.hash);
}

static void go_back(struct walk *w)
{
    const struct arena_mark mark = arena_mark(&w->m->scratch);
    struct facts_builder later;
    struct sheet_head h;
    struct sheet s;
    for (struct reader r = reader_of(w->r->earlier); sheet_next(&r, &h) && decode(w->m, &h, &s);
         arena_rewind(&w->m->scratch, mark))
        note_bonuses(w, &s);
    w->past = w->r->view;
    if (w->n_turns > 1) {
        qsort(w->turns, w->n_turns, sizeof *w->turns, by_turn);
        narrow_past(w);
    }
    facts_builder_init(&later, &w->m->scratch);
    take_out_additions(w, &later);
    if (w->r->inside.len > 0)
        take_out_inside(w, &later);
    for (size_t i = 0; i < w->n_turns; i++)
        add_negated(&later, w->turns[i].sums);
    if (later.n > 0)
        join_past(w, facts_built(w->m, &later));
}

static void walk_free(struct walk *w)
{
    buf_free(&w->rooms[0]);
    buf_free(&w->rooms[1]);
    buf_free(&w->holders);
    buf_free(&w->answers);
}

static void take_turn(struct walk *w, size_t at, rating_change_cb cb, void *ctx)
{
    const struct turn *t = &w->turns[at];
    struct bytes sums = t->sums;
    struct sheet was, now;
    if (t->is_rated && decode(w->m, &t->head, &was)) {
        if (rate(w, at, &was, best_of(&was), &now)) {
            now.kind = was.kind; /* a rating changes no order's state */
            sums = turn_of(w, &now, &now).sums;
            cb(ctx, &was, &now);
        }
        note_bonuses(w, &now);
    }
    join_past(w, sums);
}

void rating_walk(const struct rating *r, rating_change_cb cb, void *ctx)
{
    struct walk w = {.r = r, .m = r->m};
    list_turns(&w);
    go_back(&w);
    const struct arena_mark mark = arena_mark(&w.m->scratch);
    for (size_t i = 0; i < w.n_turns; i++) {
        take_turn(&w, i, cb, ctx);
        arena_rewind(&w.m->scratch, mark);
    }
    walk_free(&w);
}

struct sheet rating_of_one(const struct rating *r, const struct sheet *was, const struct sheet *now)
{
    struct walk w = {.r = r, .m = r->m};
    struct sheet out;
    size_t at = 0;
    list_turns(&w);
    w.turns[w.n_turns++] = turn_of(&w, now, was);
    go_back(&w);
    for (; w.turns[at].head.place.hash != now->place.hash; at++) {
        assert(at + 1 < w.n_turns);
        if (w.turns[at].is_rated && decode(w.m, &w.turns[at].head, &out))
            note_bonuses(&w, &out);
        join_past(&w, w.turns[at].sums);
    }
    (void)rate(&w, at, now, was ? best_of(was) : NULL, &out);
    walk_free(&w);
    return out;
}

static void take_out_wait(const struct schema *schema, const struct rating_addition *a,
                          struct facts_builder *out)
{
    const struct schema_trait *t = schema_trait_by_id(schema, a->counter);
    if (t->pending_days && a->amount > 0)
        pending_add(out, t->id, a->day + (int32_t)t->pending_days,
                    t->expires.months ? schema_last_day(&t->expires, a->day) : PENDING_NO_LOT,
                    -a->amount);
}

struct bytes rating_past(const struct rating *r, struct facts_builder *later, msec_t ts)
{
    const struct schema *schema = r->m->o.schema;
    struct walk w = {.r = r, .m = r->m};
    size_t n = 0;
    for (size_t i = 0; i < later->n; i++) {
        const struct fact f = later->items[i];
        if (is_of_levels(schema, &f) || f.kind == FACT_SUM || f.kind == FACT_LOT ||
            f.kind == FACT_PENDING)
            later->items[n++] = f;
    }
    later->n = n;
    for (size_t i = 0; i < r->n_additions; i++)
        take_out_wait(schema, &r->additions[i], later);
    take_out_additions(&w, later);
    w.past = facts_joined(r->m, r->view, facts_built(r->m, later));
    if (!schema->has_rated) /* the changes of a given level have no dates */
        return w.past;
    return with_given(&w, grant_moment_of((struct level_time){ts, MOMENTS_A_MS - 1, 0}));
}
