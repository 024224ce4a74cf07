#include "bonuses.h"
#include "rating.h"
#include "stamp.h"

#include <cluster/earn_where.h>
#include <cluster/rules.h>
#include <proto/earn_rules.h>

#include <assert.h>

enum { LATER_RECORDS_MAX = 64 }; /* that late facts are compared with */

struct stamping {
    struct machine *m;
    struct records_plan *plan;
    const struct version *timing; /* it gives the record's time */
    struct bytes stamp;
};

static struct bytes with_answer(struct machine *m, struct bytes stamp, enum earning_answer answer,
                                uint32_t id)
{
    if (earning_stamp_has(stamp, answer, id))
        return stamp;
    buf_reset(&m->row);
    buf_put(&m->row, stamp.data, stamp.len);
    earning_stamp_put(&m->row, answer, id);
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

/* --- if --- */

/* Daily files rewrite traits before the day's orders arrive, so a day's delay raises no doubt. */
static void answer_if(struct stamping *s, const struct schema_earn *rule, struct bytes view)
{
    uint32_t id = earn_rule_condition(rule);
    if (earning_stamp_has(s->stamp, EARNING_IF_HOLDS, id) ||
        earning_stamp_has(s->stamp, EARNING_IF_FAILS, id))
        return;
    s->stamp = with_answer(s->m, s->stamp,
                           earn_rule_admits(rule, view) ? EARNING_IF_HOLDS : EARNING_IF_FAILS, id);
    if (s->timing->day < s->m->today &&
        earn_rule_last_write(rule, view) > s->timing->ts + MSEC_PER_DAY)
        s->stamp = with_answer(s->m, s->stamp, EARNING_DOUBTFUL, id);
}

/* --- once a year --- */

bool bonuses_may_have_once(struct bytes stamp, const struct schema_earn *rule)
{
    enum earning_birthday match;
    assert(rule->is_once_a_year && rule->birthday_of);
    return earning_stamped_birthday(stamp, rule->birthday_of->id, &match) &&
           match >= (rule->birthday == EARN_BIRTH_DAY ? EARNING_ON_DAY : EARNING_IN_MONTH) &&
           !earning_stamp_has(stamp, EARNING_BARRED, earn_rule_once(rule));
}

/* A record has the bonus if it would have fewer points when barred. */
bool bonuses_has_once(struct machine *m, const struct sheet *sheet, const struct schema_earn *rule)
{
    bool may = false;
    for (size_t i = 0; i < sheet->n && !may; i++)
        may = bonuses_may_have_once(sheet->versions[i].v.stamp, rule);
    if (!may)
        return false;
    struct sheet barred = *sheet;
    barred.versions = arena_must(&m->scratch, sheet->n * sizeof *barred.versions);
    for (size_t i = 0; i < sheet->n; i++) {
        barred.versions[i] = sheet->versions[i];
        barred.versions[i].v.stamp =
            with_answer(m, sheet->versions[i].v.stamp, EARNING_BARRED, earn_rule_once(rule));
    }
    struct standing with = standing_of(sheet, &m->scratch),
                    without = standing_of(&barred, &m->scratch);
    if (rule->gift)
        return standing_gift_count(&with, gift_id(rule->gift)) >
               standing_gift_count(&without, gift_id(rule->gift));
    return standing_amount(&with, rule->counter->id, false) >
           standing_amount(&without, rule->counter->id, false);
}

bool bonuses_is_once(const struct schema_event *e, uint32_t id)
{
    for (size_t i = 0; i < e->n_earn; i++) {
        if (earn_rule_once(&e->earn[i]) == id)
            return true;
    }
    return false;
}

/* Each version asks again until the record has the bonus, since another may have taken it
 * meanwhile. */
static void answer_once(struct stamping *s, const struct schema_earn *rule)
{
    const msec_t span_ms = (msec_t)EARN_ONCE_DAYS * MSEC_PER_DAY, ts = s->timing->ts;
    struct records_plan *plan = s->plan;
    struct sheet_head head;
    struct sheet other;
    bool is_taken = false;
    if (!plan->book.number || !bonuses_may_have_once(s->stamp, rule) ||
        (plan->has_was && bonuses_has_once(s->m, &plan->was, rule)))
        return;
    struct book_walk walk =
        book_older_than(&plan->book, &(struct sheet_place){ts + span_ms + 1, 0});
    while (!is_taken && book_next(&walk, &head) && head.place.ts >= ts - span_ms) {
        struct arena_mark mark = arena_mark(&s->m->scratch);
        is_taken = head.event == plan->message->event && head.kind == SHEET_COUNTS &&
                   book_read(&plan->book, &head, &other) && bonuses_has_once(s->m, &other, rule);
        arena_rewind(&s->m->scratch, mark);
    }
    if (is_taken)
        s->stamp = with_answer(s->m, s->stamp, EARNING_BARRED, earn_rule_once(rule));
    if (is_taken && head.place.ts > ts)
        s->stamp = with_answer(s->m, s->stamp, EARNING_DOUBTFUL, earn_rule_once(rule));
}

/* --- stamps --- */

static void mark_waiting(struct stamping *s, struct bytes counters)
{
    struct record_counter c;
    for (struct reader r = reader_of(counters); record_counter_next(&r, &c);) {
        const struct schema_trait *t = schema_trait_by_id(s->m->o.schema, c.id);
        if (t && t->waits_from_earned && !c.is_spent)
            s->stamp = with_answer(s->m, s->stamp, EARNING_WAITS, c.id);
    }
}

/* Rules without a term are answered too: later lines, versions and exchanges may bring one. */
struct bytes bonuses_stamp(struct machine *m, struct records_plan *plan, const struct version *v,
                           struct bytes view, struct bytes facts)
{
    const struct schema_event *e = schema_event_by_id(m->o.schema, plan->message->event);
    assert(v->is_extended);
    if (!e || (v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND)))
        return v->stamp;
    struct stamping s = {m, plan, stamp_timing(v, plan->has_was ? &plan->was : NULL), v->stamp};
    for (size_t i = 0; i < e->n_earn; i++) {
        const struct schema_earn *rule = &e->earn[i];
        if (rule->is_once_a_year && !(e->is_rated && earning_stamp_is_rated(v->stamp, NULL)))
            answer_once(&s, rule);
        if (rule->condition.len > 0 &&
            (!(v->flags & VERSION_IS_DATED) || earn_rule_covers(rule, v->day)))
            answer_if(&s, rule,
                      earn_rule_last_write(rule, facts) > INT64_MIN ? facts_joined(m, view, facts)
                                                                    : view);
    }
    if (m->o.schema->has_pending)
        mark_waiting(&s, v->counters);
    return s.stamp;
}

/* --- doubts --- */

/* Has a term of the record's day this answer? `condition` 0: any term may. */
static bool has_term_with(const struct sheet *s, enum earning_answer answer, uint32_t condition)
{
    struct earning_term t;
    for (size_t i = 0; i < s->n; i++) {
        const struct version *v = &s->versions[i].v;
        for (struct reader r = reader_of(v->terms); earning_term_next(&r, &t);) {
            if ((!condition || t.condition == condition) && stamp_answers(v, &t, answer) &&
                earning_term_covers(&t, sheet_timing(s)->day))
                return true;
        }
    }
    return false;
}

bool bonuses_are_late(const struct records_plan *plan)
{
    return has_term_with(&plan->now, EARNING_DOUBTFUL, 0) &&
           !(plan->has_was && has_term_with(&plan->was, EARNING_DOUBTFUL, 0));
}

/* An import's first value has no date, and may be older than any record. */
static bool rule_missed_facts(struct machine *m, const struct command *c, const struct profile *p,
                              const struct schema_earn *rule, struct bytes facts)
{
    struct book book;
    struct sheet_head head;
    struct sheet sheet;
    if (rule->condition.len == 0 || earn_rule_last_write(rule, facts) == INT64_MIN)
        return false;
    bool held = earn_rule_admits(rule, p->view);
    if (held == earn_rule_admits(rule, facts_joined(m, p->view, facts)) ||
        !book_find(m, p->rec.book, &book))
        return false;
    msec_t since = c->import && earn_rule_last_write(rule, p->view) == INT64_MIN ? 0 : c->ts;
    struct book_walk walk = book_older_than(&book, NULL);
    for (size_t n = 0; n < LATER_RECORDS_MAX && book_next(&walk, &head) && head.place.ts > since;) {
        if (head.kind != SHEET_COUNTS || !book_read(&book, &head, &sheet))
            continue;
        bool is_rated_again =
            rating_applies(m->o.schema, &sheet) &&
            (machine_rules(m) >= RULES_ONE_MODEL ||
             (c->ts <= head.place.ts && rating_knows_if(rule, p->view, head.place.ts)));
        if (!is_rated_again && has_term_with(&sheet, held ? EARNING_IF_HOLDS : EARNING_IF_FAILS,
                                             earn_rule_condition(rule)))
            return true;
        n++;
    }
    return false;
}

bool bonuses_missed_facts(struct machine *m, const struct command *c, const struct profile *p,
                          struct bytes facts)
{
    const struct schema *s = m->o.schema;
    for (size_t i = 0; p->rec.book && i < s->n_events; i++) {
        for (size_t k = 0; k < s->events[i].n_earn; k++) {
            if (rule_missed_facts(m, c, p, &s->events[i].earn[k], facts))
                return true;
        }
    }
    return false;
}
