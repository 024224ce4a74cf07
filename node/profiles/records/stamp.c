#include "stamp.h"
#include "book.h"
#include "level.h"
#include "points.h"

#include <base/birthday.h>
#include <cluster/rules.h>

enum { LATER_RECORDS_MAX = 64 }; /* that a spare is compared with */

static struct bytes best_stamp(const struct sheet *s)
{
    size_t at = 0;
    struct sheet_group g = sheet_group_at(s, &at);
    for (size_t i = g.n; i-- > 0;) {
        if (g.versions[i].v.stamp.len > 0 && !sheet_is_copy(&g, &g.versions[i]))
            return g.versions[i].v.stamp;
    }
    return bytes_of(NULL, 0);
}

static struct bytes view_without(struct machine *m, struct bytes view, const struct sheet *s)
{
    struct standing standing = standing_of(s, &m->scratch);
    struct facts_builder facts;
    facts_builder_init(&facts, &m->scratch);
    standing_add_sums(&standing, -1, &facts);
    return facts_joined(m, view, facts_built(m, &facts));
}

/* No value counts as 0, so that a first order earns at the rate of a level that begins there. */
static name_id level_of(struct machine *m, struct bytes view)
{
    const struct schema *schema = m->o.schema;
    if (schema->level_rules) {
        uint32_t rank = level_of_view(m, view).rank;
        if (rank > 0 || !schema->level_rules->is_implied)
            return rank ? name_id_of(NAME_LEVEL, bytes_of_str(schema->levels[rank - 1].name)) : 0;
    }
    struct fact f = lots_trait(m, view, schema->level_by);
    int64_t value = f.type == FACT_NUMBER ? f.number : 0;
    wide_t unit = schema->level_by->type == TRAIT_NUMBER ? DECIMAL_ONE : 1;
    for (size_t i = schema->n_levels; i-- > 0;) {
        if (value >= schema->levels[i].at_least * unit)
            return name_id_of(NAME_LEVEL, bytes_of_str(schema->levels[i].name));
    }
    return 0;
}

bool stamp_has_level(struct machine *m, const struct version *v, struct bytes view)
{
    name_id level;
    return m->o.schema->level_by && earning_stamped_level(v->stamp, &level) &&
           level == level_of(m, view);
}

bool stamp_level_changes(struct machine *m, struct bytes view, struct bytes facts)
{
    const struct schema_trait *by = m->o.schema->level_by;
    struct fact f;
    for (struct facts_iter it = facts_iter_of(facts); by && facts_next(&it, &f);) {
        if (f.name == by->id ||
            (m->o.schema->level_rules && levels_read_trait(m->o.schema, f.name)))
            return level_of(m, view) != level_of(m, facts_joined(m, view, facts));
    }
    return false;
}

/* The terms' questions about the person. */
struct questions {
    name_id birth; /* 0: none. All rules of an event name the same trait */
    bool level, first;
};

static struct questions questions_of(struct bytes terms)
{
    struct questions q = {0};
    struct earning_term t;
    for (struct reader r = reader_of(terms); earning_term_next(&r, &t);) {
        q.birth = !q.birth && t.birthday != EARNING_ANY_DAY ? t.birthday_of : q.birth;
        q.level |= t.levels.len > 0;
        q.first |= t.is_first;
    }
    return q;
}

bool stamp_asks_level(const struct version *v)
{
    return questions_of(v->terms).level;
}

static bool has_other_record(struct bytes view, name_id event, const struct sheet *was)
{
    struct fact count;
    return facts_find(view, FACT_TOTAL, event, bytes_of(NULL, 0), &count) &&
           count.number > (was && was->kind == SHEET_COUNTS ? 1 : 0);
}

bool stamp_is_of_walk_in(const struct sheet *s)
{
    return earning_stamp_has(sheet_group_at(s, &(size_t){0}).best->v.stamp, EARNING_WALK_IN, 0);
}

int64_t stamp_count_walk_ins(struct book *b, name_id event, msec_t end, uint64_t but)
{
    const struct arena_mark mark = arena_mark(&b->m->scratch);
    struct sheet_head head;
    struct sheet sheet;
    int64_t n = 0;
    bool goes_on = true;
    for (struct book_walk w = book_older_than(b, &(struct sheet_place){end, 0});
         goes_on && book_next(&w, &head); arena_rewind(&b->m->scratch, mark)) {
        if (head.event != event || head.kind != SHEET_COUNTS || head.place.hash == but)
            continue;
        goes_on = book_read(b, &head, &sheet) && stamp_is_of_walk_in(&sheet);
        n += goes_on;
    }
    return n;
}

struct bytes stamp_view_without_walk_ins(struct book *b, const struct sheet *s,
                                         const struct sheet *was, struct bytes view)
{
    const struct version *v = &s->versions->v;
    struct facts_builder less;
    if (!b->number || !has_other_record(view, s->event, was) ||
        !(questions_of(v->terms).first || (v->keeps & VERSION_KEEPS_LINES)))
        return view;
    const int64_t n = stamp_count_walk_ins(b, s->event, INT64_MAX, s->place.hash);
    if (n == 0)
        return view;
    facts_builder_init(&less, &b->m->scratch);
    standing_add_total(&less, s->event, 0, -n);
    return facts_joined(b->m, view, facts_built(b->m, &less));
}

/* While a first record did not stand, another may have taken its place. */
static void put_first(struct buf *out, struct bytes kept, bool has_other, const struct sheet *was)
{
    bool is_first;
    if (!earning_stamped_first(kept, &is_first) ||
        (is_first && has_other && was && was->kind != SHEET_COUNTS))
        earning_stamp_first(out, !has_other);
}

struct bytes stamp_of_spare(struct machine *m, const struct profile *p,
                            const struct record_message *r)
{
    struct book book;
    struct sheet_head head;
    struct sheet sheet;
    size_t n = 0, n_walk_ins = 0;
    bool is_first;
    if (!questions_of(r->version.terms).first || !p->rec.book || !book_find(m, p->rec.book, &book))
        return bytes_of(NULL, 0);
    for (struct book_walk w = book_newer_than(&book, NULL); book_next(&w, &head);) {
        if (head.event != r->event || head.kind != SHEET_COUNTS)
            continue;
        if (m->o.schema->has_walk_ins && book_read(&book, &head, &sheet) &&
            stamp_is_of_walk_in(&sheet)) {
            n_walk_ins++;
            continue;
        }
        if (head.place.ts < r->version.ts || ++n > LATER_RECORDS_MAX ||
            !book_read(&book, &head, &sheet) ||
            !earning_stamped_first(best_stamp(&sheet), &is_first) || is_first)
            return bytes_of(NULL, 0);
    }
    /* Retired records and plain events are others too. */
    struct fact count;
    if (facts_find(p->view, FACT_TOTAL, r->event, bytes_of(NULL, 0), &count) &&
        count.number > (int64_t)(n + n_walk_ins))
        return bytes_of(NULL, 0);
    buf_reset(&m->row);
    earning_stamp_first(&m->row, true);
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

static bool has_later_record(struct bytes view, name_id event, msec_t ts)
{
    struct fact span;
    return facts_find(view, FACT_EVENT, event, bytes_of(NULL, 0), &span) &&
           (span.ts > ts || span.number > ts);
}

const struct version *stamp_timing(const struct version *v, const struct sheet *was)
{
    const struct version *timing = was && !(v->flags & VERSION_IS_DATED) ? sheet_timing(was) : v;
    return timing->flags & (VERSION_IS_VOID | VERSION_IS_REFUND) ? v : timing;
}

enum earning_birthday stamp_birthday_match(const struct schema_trait *t, struct bytes view,
                                           int32_t day)
{
    struct fact f = t ? facts_trait(view, t) : (struct fact){.type = FACT_NULL};
    if (f.type != FACT_NUMBER)
        return EARNING_ANY_DAY;
    return birthday_is_on(f.number, day)         ? EARNING_ON_DAY
           : birthday_is_in_month(f.number, day) ? EARNING_IN_MONTH
                                                 : EARNING_ANY_DAY;
}

/* An order's lines may follow after the person's next order. Their rules then need the answers of
 * now. False: no rule will ask. */
static bool ask_for_later_lines(const struct machine *m, name_id event, const struct version *v,
                                struct questions *asked)
{
    if (!(v->keeps & VERSION_KEEPS_LINES) || machine_rules(m) < RULES_HOLDS)
        return false;
    const struct schema_event *e = schema_event_by_id(m->o.schema, event);
    bool asks = false;
    for (size_t i = 0; e && i < e->n_earn; i++) {
        const struct schema_earn *rule = &e->earn[i];
        asks |= rule->basis == EARN_LINES && (rule->is_first || rule->n_levels + rule->n_cards > 0);
        asked->first |= rule->basis == EARN_LINES && rule->is_first;
    }
    return asks;
}

/* The stamp that a record begins with. */
static struct bytes first_stamp(struct machine *m, name_id event, const struct version *timing)
{
    const struct schema_event *e =
        m->o.schema->has_rated ? schema_event_by_id(m->o.schema, event) : NULL;
    if (!e || !e->is_rated || timing->day < e->rated_from)
        return bytes_of(NULL, 0);
    buf_reset(&m->row);
    earning_stamp_put(&m->row, EARNING_RATED, (uint32_t)m->today);
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

/* The level is stamped even if no term asks for it, since a backdated rule may. */
struct bytes stamp_make(struct machine *m, name_id event, const struct version *v,
                        const struct sheet *was, struct bytes view, struct bytes facts)
{
    if (v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND))
        return bytes_of(NULL, 0);
    struct bytes kept = was ? best_stamp(was) : bytes_of(NULL, 0);
    if (kept.len == 0)
        kept = first_stamp(m, event, stamp_timing(v, was));
    /* A rating then gives the level, and answers the other questions again. */
    const bool is_rated = earning_stamp_is_rated(kept, NULL);
    struct questions asked = questions_of(v->terms);
    if (!ask_for_later_lines(m, event, v, &asked) && v->terms.len == 0)
        return kept;
    name_id level = 0, birth = asked.birth;
    enum earning_birthday match = EARNING_ANY_DAY;
    bool lacks_level = m->o.schema->level_by && !is_rated && !earning_stamped_level(kept, &level);
    bool lacks_birthday = birth && !earning_stamped_birthday(kept, birth, &match);
    if (lacks_level)
        level = level_of(m, was ? view_without(m, view, was) : view);
    struct level_then then = {0};
    if (lacks_level && levels_n_columns(m->o.schema) > LEVEL_COLUMNS) {
        const struct version *t = stamp_timing(v, was);
        then = level_before(m, m->o.schema, view, (struct level_time){t->ts, t->order, t->day});
    }
    if (lacks_birthday)
        match = stamp_birthday_match(schema_trait_by_id(m->o.schema, birth),
                                     facts.len > 0 ? facts_joined(m, view, facts) : view,
                                     stamp_timing(v, was)->day);
    buf_reset(&m->row);
    buf_put(&m->row, kept.data, kept.len);
    if (lacks_level)
        earning_stamp_level(&m->row, level);
    for (size_t i = 0; i < then.n_cards; i++)
        earning_stamp_put(&m->row, EARNING_CARD, then.cards[i]);
    if (lacks_birthday)
        earning_stamp_birthday(&m->row, birth, match);
    if (asked.first && !(is_rated && earning_stamped_first(kept, &(bool){0})))
        put_first(&m->row, kept, v->stamp.len == 0 && has_other_record(view, event, was), was);
    if (lacks_level && asked.level && machine_rules(m) >= RULES_RUNS &&
        has_later_record(view, event, v->ts))
        earning_stamp_late(&m->row);
    if (v->currency.len > 0 && v->rate != DECIMAL_ONE && machine_rules(m) >= RULES_BONUSES &&
        !earning_stamp_has(kept, EARNING_FOREIGN, 0))
        earning_stamp_put(&m->row, EARNING_FOREIGN, 0);
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

struct bytes stamp_as_walk_in(struct machine *m, const struct version *v)
{
    if (!v->is_extended || (v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) ||
        earning_stamp_has(v->stamp, EARNING_WALK_IN, 0))
        return v->stamp;
    buf_reset(&m->row);
    buf_put(&m->row, v->stamp.data, v->stamp.len);
    earning_stamp_put(&m->row, EARNING_WALK_IN, 0);
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

bool stamp_is_late(struct machine *m, const struct version *v, struct bytes view)
{
    name_id level;
    if (!m->o.schema->level_by || !earning_stamped_late(v->stamp) ||
        !earning_stamped_level(v->stamp, &level))
        return false;
    name_id lowest = level_of(m, bytes_of(NULL, 0));
    return level != lowest || level_of(m, view) != lowest;
}

bool stamp_has_later_birthday(struct machine *m, const struct version *v, struct bytes view)
{
    const struct schema_trait *t = schema_trait_by_id(m->o.schema, questions_of(v->terms).birth);
    enum earning_birthday match;
    return t && earning_stamped_birthday(v->stamp, t->id, &match) && match != EARNING_ANY_DAY &&
           facts_trait(view, t).ts / MOMENTS_A_MS > v->ts + MSEC_PER_DAY;
}

bool stamp_answers(const struct version *v, const struct earning_term *t,
                   enum earning_answer answer)
{
    return (t->condition && earning_stamp_has(v->stamp, answer, t->condition)) ||
           (t->once && earning_stamp_has(v->stamp, answer, t->once));
}

bool stamp_is_doubtful(struct machine *m, const struct standing *s, size_t counter,
                       struct bytes view)
{
    const struct version *v = &s->best->v;
    struct earning_term t;
    enum earning_birthday then;
    for (struct reader r = reader_of(v->terms); earning_term_next(&r, &t);) {
        if (t.counter != counter || !earning_term_covers(&t, s->day))
            continue;
        /* A spare has no answer if its rule went before it counted. */
        if (stamp_answers(v, &t, EARNING_DOUBTFUL) ||
            (t.condition && !stamp_answers(v, &t, EARNING_IF_HOLDS) &&
             !stamp_answers(v, &t, EARNING_IF_FAILS)))
            return true;
        if (t.levels.len > 0 && stamp_is_late(m, v, view))
            return true;
        if (!t.birthday || !earning_stamped_birthday(v->stamp, t.birthday_of, &then))
            continue;
        enum earning_birthday now =
            stamp_birthday_match(schema_trait_by_id(m->o.schema, t.birthday_of), view, s->day);
        if ((now >= t.birthday) != (then >= t.birthday))
            return true;
    }
    return false;
}
