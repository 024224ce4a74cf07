#include "take_back.h"
#include "coupons.h"
#include "grants.h"
#include "person.h"
#include "rerating.h"
#include "runs.h"
#include "shrinking.h"
#include "step_gifts.h"
#include "taken.h"
#include "walk_ins.h"
#include "write_offs.h"

#include <automation/automation.h>
#include <base/hash.h>
#include <cluster/rules.h>

#include <stdlib.h>

/* A run's cause has a bit for each condition that `when` joins by `and`. Those beyond the last bit
 * share it. A further bit stands for the order of a run with `once: order`. */
enum { LAST_PART = 30, ORDER_PART = 31 };
/* In place of the day of a loss. A mistake is put right however late it is found. */
enum { NO_LOSS = INT32_MAX, ANY_DAY = 0 };
/* The right list may come this long after the gifts of an undone one, and has no earlier date. */
enum { RIGHT_LIST_DAYS = 30 };

struct take_back_test {
    struct take_back_test *next;
    struct bytes automation; /* empty: there is no run to test, but a step has arrived */
    decimal_t run;
    uint32_t holds;
    bool is_entering; /* the change is the run's first record, so all parts should hold */
    bool is_ahead;    /* for that record, as in struct taken */
    bool may_lose;    /* otherwise the change can only bring the cause back */
};

struct step {
    struct sheet sheet;
    struct standing standing;
    struct bytes automation, name;
    decimal_t run;
    const Oneid__V1__Automation *rule;   /* NULL: the automation has no `take_back`, or is gone */
    const Oneid__V1__Automation *undone; /* of an entry without a rule, if an undo tests its run */
    struct step *entry;      /* the first record of its run; a mark `before` is in no run */
    struct taken had, marks; /* as they are stored, and as they should be */
    bool gives;              /* it was done, and added points, coupons or grants */
    bool keeps_gift;         /* one of its coupons or grants counts */
    bool is_imported;        /* of an entry: its run has a gift, and began after the import */
    bool has_rivals;         /* it has a rival, or is one */
};

struct steps {
    struct step *all; /* oldest first */
    size_t n;
};

/* --- a person's steps --- */

/* In the preview of an unlink, a side has a share of the whole person's book. */
static uint64_t book_of(const struct profile *p)
{
    return p->rec.book ? p->rec.book : p->shared_book;
}

/* Leaves the versions that the person has. False: there are none. */
static bool keep_own(struct machine *m, const struct profile *p, struct sheet *s)
{
    if (p->rec.book)
        return true;
    const struct number_set owners = record_handles(&p->rec, &m->scratch);
    *s = walk_ins_part_sheet(m, s, &owners, p->share);
    if (s->n > 0 && s->kind == SHEET_IDLE) {
        const struct standing standing = standing_of(s, &m->scratch);
        s->kind = standing_kind(&standing);
    }
    return s->n > 0;
}

static bool has_records(const struct profile *p, const struct schema_event *e)
{
    struct fact count;
    return e && p->rec.book && facts_find(p->view, FACT_TOTAL, e->id, bytes_of(NULL, 0), &count);
}

static bool is_active(const struct machine *m, const struct profile *p)
{
    return machine_rules(m) >= RULES_ACCOUNT && has_records(p, m->o.schema->steps);
}

static const Oneid__V1__Automation *rule_of(struct machine *m, struct bytes automation)
{
    const Oneid__V1__Automation *a = runs_automation(m, automation);
    return a && a->take_back_days ? a : NULL;
}

static struct step step_of(const struct step_record *r)
{
    const struct standing *s = &r->standing;
    const struct taken marks = taken_of(&r->sheet);
    return (struct step){.sheet = r->sheet,
                         .standing = *s,
                         .automation = runs_field(s, "automation").text,
                         .name = runs_field(s, "step").text,
                         .run = runs_field(s, "run").number,
                         .had = marks,
                         .marks = marks,
                         .gives = s->n_counters > 0};
}

static bool is_before(const struct step *s)
{
    return bytes_equal(s->name, bytes_of_str("before"));
}

static struct step_record *list_own_records(struct machine *m, const struct profile *p)
{
    struct step_record *first = runs_list_steps(m, &(struct profile){.rec.book = book_of(p)});
    for (struct step_record **at = &first, *r; !p->rec.book && (r = *at);) {
        if (keep_own(m, p, &r->sheet)) {
            r->standing = standing_of(&r->sheet, &m->scratch);
            at = &r->next;
        } else {
            *at = r->next;
        }
    }
    return first;
}

/* Without `take_back`, a run is known only where an undo needs it. */
static void find_run(struct machine *m, struct steps steps, struct step *entry)
{
    if (entry->rule || entry->undone || entry->entry != entry || is_before(entry) ||
        machine_rules(m) < RULES_ONE_MODEL)
        return;
    entry->undone = runs_automation(m, entry->automation);
    for (struct step *s = entry + 1; entry->undone && s < steps.all + steps.n; s++) {
        if (s->run == entry->run && bytes_equal(s->automation, entry->automation) && !is_before(s))
            s->entry = entry;
    }
}

/* NULL: nothing tests the cause of this entry. */
static const Oneid__V1__Automation *tested_by(const struct step *s)
{
    return s->entry != s || is_before(s) ? NULL : s->rule ? s->rule : s->undone;
}

static struct steps list_steps(struct machine *m, const struct profile *p)
{
    const struct step_record *first = list_own_records(m, p);
    struct steps out = {0};
    size_t n = 0;
    for (const struct step_record *r = first; r; r = r->next)
        n++;
    out.all = arena_must(&m->scratch, (n + 1) * sizeof *out.all);
    for (const struct step_record *r = first; r; r = r->next) {
        struct step *s = &out.all[out.n++];
        const struct step *known = NULL;
        *s = step_of(r);
        s->entry = s;
        for (size_t i = out.n - 1; i-- > 0 && s->entry == s && !(known && !known->rule);) {
            known = bytes_equal(out.all[i].automation, s->automation) ? &out.all[i] : known;
            if (known == &out.all[i] && known->run == s->run && !is_before(known) && !is_before(s))
                s->entry = known->entry;
        }
        s->rule = known ? known->rule : rule_of(m, s->automation);
    }
    for (struct step *s = out.all; s < out.all + out.n; s++) {
        if (s->had.lost)
            find_run(m, out, s);
    }
    return out;
}

/* --- causes --- */

/* The run's order was cancelled or refunded as a whole, or the person no longer has it. */
static bool has_lost_tagged_order(struct machine *m, const struct profile *p, uint32_t tag)
{
    const name_id order = name_id_of(NAME_EVENT, bytes_of_str("order"));
    struct book book;
    struct sheet_head h;
    struct sheet sheet;
    (void)book_open(m, book_of(p), &book);
    for (struct book_walk w = book_older_than(&book, NULL); book_next(&w, &h);) {
        if (h.event == order && h.kind != SHEET_PLAIN && book_read(&book, &h, &sheet) &&
            automation_order_tag(hash64(sheet.key)) == tag && keep_own(m, p, &sheet))
            return sheet.kind == SHEET_IDLE;
    }
    return true;
}

/* For a run without a tag: an order of that minute was cancelled or refunded as a whole, and no
 * other one stands. */
static bool has_lost_order(struct machine *m, const struct profile *p, decimal_t run)
{
    const name_id order = name_id_of(NAME_EVENT, bytes_of_str("order"));
    const msec_t minute_ms = 60000, from = run / DECIMAL_ONE * minute_ms;
    struct book book;
    struct sheet_head h;
    struct sheet sheet;
    bool is_lost = false;
    (void)book_open(m, book_of(p), &book);
    struct book_walk w = book_newer_than(&book, &(struct sheet_place){from - 1, UINT64_MAX});
    while (book_next(&w, &h) && h.place.ts < from + minute_ms) {
        if (h.event != order || !book_read(&book, &h, &sheet) || !keep_own(m, p, &sheet))
            continue;
        if (sheet.kind != SHEET_IDLE)
            return false;
        is_lost = true;
    }
    return is_lost;
}

/* For a record that is not older than the entry. The rest of the entry's day counts as before it,
 * because a till's clock may be ahead. But gifts and claims are no part of the cause, and a grant
 * that a desk has ended since was true at the entry. */
static bool follows_entry(const struct machine *m, const struct standing *s,
                          const struct standing *entry)
{
    struct bytes key;
    if (s->day > entry->day || runs_is_step(m, s->event) || coupons_is_standing(s))
        return true;
    if (s->state != STANDING_STANDS || !m->o.schema->grants || s->event != m->o.schema->grants->id)
        return false;
    return runs_is_step(m, grants_cause_of(s, &key)) ||
           bytes_equal(runs_field(s, "action").text, bytes_of_str("end"));
}

/* The view with the counters, the level and the cards that the person had at the entry. */
static struct bytes view_at_entry(struct machine *m, const struct profile *p,
                                  const struct standing *entry)
{
    struct facts_builder later;
    struct book book;
    struct sheet_head h;
    struct sheet sheet;
    if (!book_open(m, book_of(p), &book))
        return p->view;
    facts_builder_init(&later, &m->scratch);
    struct book_walk w = book_newer_than(&book, &(struct sheet_place){entry->ts - 1, UINT64_MAX});
    while (book_next(&w, &h)) {
        if (h.kind != SHEET_COUNTS)
            continue;
        h.all = arena_must_copy(&m->scratch, h.all); /* the facts borrow from it */
        if (!book_read(&book, &h, &sheet) || !keep_own(m, p, &sheet))
            continue;
        const struct standing s = standing_of(&sheet, &m->scratch);
        if (follows_entry(m, &s, entry))
            standing_add_sums(&s, -1, &later);
    }
    return rerating_past(&book, p, entry, &later);
}

/* The parts of the run's cause that hold as of its entry. One that cannot be tested holds. An entry
 * that is not filed yet is tested on the present data, as the gateway did. */
static uint32_t test_cause(struct machine *m, const struct profile *p, const struct step *s,
                           bool is_filed)
{
    const Oneid__V1__Automation *rule = s->rule ? s->rule : s->undone;
    const struct expr *when = runs_condition(m, rule);
    const size_t n = !when ? 0 : when->kind == EXPR_AND ? when->n_children : 1;
    const struct moment at = moment_of(s->standing.day, moment_now_of_ms(s->standing.ts));
    struct standing entry = s->standing;
    struct profile then = *p;
    entry.day += s->had.is_ahead;
    then.view = is_filed ? view_at_entry(m, p, &entry) : p->view;
    struct person *person =
        is_filed ? person_open_past(m, &then, at, entry.day) : person_open(m, p, at, NULL);
    uint32_t holds = UINT32_MAX;
    for (size_t i = 0; i < n; i++) {
        const struct expr *part = when->kind == EXPR_AND ? when->children[i] : when;
        bool matches = true;
        if (person_matches(person, part, &matches, NULL) == ERR_OK && !matches)
            holds &= ~(UINT32_C(1) << (i < LAST_PART ? i : LAST_PART));
    }
    person_close(person);
    const uint32_t tag = machine_rules(m) >= RULES_ONE_MODEL ? (uint32_t)(s->run % DECIMAL_ONE) : 0;
    if ((rule->is_per_order || rule->order_when.len > 0) &&
        (tag ? has_lost_tagged_order(m, p, tag) : has_lost_order(m, p, s->run)))
        holds &= ~(UINT32_C(1) << ORDER_PART);
    return holds;
}

static struct take_back_test *new_test(struct machine *m, struct take_back_test test)
{
    struct take_back_test *out = arena_must(&m->scratch, sizeof *out);
    *out = test;
    return out;
}

/* NULL: the step is a campaign's, has retired, or an undo has removed it. */
static struct step *step_of_gift(struct steps steps, const struct step_gift *g)
{
    for (struct step *s = steps.all; s < steps.all + steps.n; s++) {
        if (s->sheet.place.hash == g->cause)
            return s;
    }
    return NULL;
}

static void note_gifts(struct steps steps, const struct step_gift *gifts)
{
    for (const struct step_gift *g = gifts; g; g = g->next) {
        struct step *s = step_of_gift(steps, g);
        if (s)
            s->gives = true;
    }
}

/* Finds the runs since the import that have given something. */
static void find_imported_runs(struct machine *m, const struct profile *p, struct steps steps,
                               uint32_t import)
{
    struct book book;
    (void)book_open(m, p->rec.book, &book);
    for (struct step *s = steps.all; s < steps.all + steps.n; s++)
        find_run(m, steps, s);
    note_gifts(steps, step_gifts_list(&book));
    for (struct step *s = steps.all; s < steps.all + steps.n; s++)
        s->entry->is_imported |= s->gives && runs_follows_import(s->entry->standing.ts, import);
}

/* Tests the runs whose cause a change may turn, oldest first. One that has lost it may get it back
 * at any time. A run may lose it only if `lost_on` is not after its last day, or without
 * `take_back` to the undo of `import`. */
static struct take_back_test *test_runs(struct machine *m, const struct profile *p, int32_t lost_on,
                                        uint32_t import)
{
    const struct steps steps = list_steps(m, p);
    if (import && machine_rules(m) >= RULES_ONE_MODEL)
        find_imported_runs(m, p, steps, import);
    struct take_back_test *first = NULL, **last = &first;
    for (const struct step *s = steps.all; s < steps.all + steps.n; s++) {
        if (!tested_by(s))
            continue;
        const bool is_open = s->rule ? lost_on <= s->standing.day + (int32_t)s->rule->take_back_days
                                     : s->is_imported;
        if (!s->had.lost && !is_open)
            continue;
        *last = new_test(
            m, (struct take_back_test){.automation = s->automation,
                                       .run = s->run,
                                       .holds = test_cause(m, p, s, true),
                                       .may_lose = s->rule ? lost_on != NO_LOSS : is_open});
        last = &(*last)->next;
    }
    return first;
}

static bool has_reversal_today(const struct machine *m, const struct profile *p)
{
    const struct schema *s = m->o.schema;
    struct fact span;
    for (size_t i = 0; i < 2 * s->n_events; i++) {
        const name_id id =
            schema_reversal_id(s->events[i / 2].id, i % 2 ? REVERSAL_VOID : REVERSAL_REFUND);
        if (facts_find(p->view, FACT_EVENT, id, bytes_of(NULL, 0), &span) &&
            span.last_day >= m->today)
            return true;
    }
    return false;
}

/* An event may be dated up to a day ahead, and the gateway has then seen it before its day. */
static bool has_event_after(const struct machine *m, const struct profile *p, int32_t day)
{
    const struct schema *s = m->o.schema;
    struct fact span;
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        if (facts_find(p->view, FACT_EVENT, e->id, bytes_of(NULL, 0), &span) && span.last_day > day)
            return true;
    }
    return false;
}

/* A refund may come between the gateway's look at a person and the record of her entry. */
static struct take_back_test *before_step(struct machine *m, const struct profile *p,
                                          const struct sheet *sheet)
{
    const struct standing s = standing_of(sheet, &m->scratch);
    const struct bytes automation = runs_field(&s, "automation").text;
    const Oneid__V1__Automation *rule = s.state == STANDING_STANDS ? rule_of(m, automation) : NULL;
    if (!rule || bytes_equal(runs_field(&s, "step").text, bytes_of_str("before")))
        return NULL;
    struct take_back_test test = {.run = runs_field(&s, "run").number,
                                  .holds = UINT32_MAX,
                                  .is_entering = true,
                                  .is_ahead = has_event_after(m, p, s.day)};
    if (p->rec.book && has_reversal_today(m, p))
        test.holds =
            test_cause(m, p, &(struct step){.standing = s, .run = test.run, .rule = rule}, false);
    if (test.is_ahead || test.holds != UINT32_MAX)
        test.automation = automation;
    for (const struct step_record *r = test.automation.len ? runs_list_steps(m, p) : NULL; r;
         r = r->next) {
        if (runs_field(&r->standing, "run").number == test.run &&
            bytes_equal(runs_field(&r->standing, "automation").text, automation))
            test.automation = bytes_of(NULL, 0);
    }
    return new_test(m, test);
}

/* Most events are over a day newer than all steps, and so need no look into the book. */
static bool may_precede_step(const struct machine *m, const struct profile *p, int32_t day)
{
    struct fact span;
    return facts_find(p->view, FACT_EVENT, m->o.schema->steps->id, bytes_of(NULL, 0), &span) &&
           day - 1 <= span.last_day;
}

struct take_back_test *take_back_before_event(struct machine *m, const struct profile *p,
                                              const struct command *c,
                                              const struct records_plan *plan,
                                              const struct records_plan *grant)
{
    if (!m->o.schema->steps || machine_rules(m) < RULES_ACCOUNT)
        return NULL;
    const bool is_record = plan && plan->is_kept && records_is_keyed(plan->message);
    if (is_record && runs_is_event(m->o.schema->steps, plan->message->event))
        return before_step(m, p, &plan->now);
    if (!(is_record || grant || c->import || facts_has_kind(c->facts, FACT_SUM)) ||
        !is_active(m, p))
        return NULL;
    const int32_t lost_on = is_record && shrinking_takes_away(m, plan)
                                ? shrinking_day(&plan->was, &plan->now)
                            : grant && shrinking_voids_grant(c) ? m->today
                                                                : NO_LOSS;
    const int32_t day = is_record ? sheet_timing(&plan->now)->day : (int32_t)c->day;
    const bool is_list = c->import && !is_record && machine_rules(m) >= RULES_ONE_MODEL;
    return lost_on != NO_LOSS || may_precede_step(m, p, day - (is_list ? RIGHT_LIST_DAYS : 0))
               ? test_runs(m, p, lost_on, 0)
               : NULL;
}

struct take_back_test *take_back_before_repair(struct machine *m, const struct profile *p,
                                               uint32_t import)
{
    return is_active(m, p) ? test_runs(m, p, ANY_DAY, import) : NULL;
}

/* Without `take_back`, a person keeps the gift if she would enter today. */
static uint32_t test_today(struct machine *m, const struct profile *p, struct step s)
{
    s.standing.day = m->today;
    s.standing.ts = m->clock;
    return s.rule ? 0 : test_cause(m, p, &s, false);
}

/* Only a part that the change has turned false is lost. A part such as `not tag(welcomed)` may have
 * been false since the first step. True: the marks have changed. */
static bool judge(struct machine *m, const struct profile *p, struct steps steps,
                  const struct take_back_test *before)
{
    struct step *s = steps.all;
    while (s < steps.all + steps.n && !(s->run == before->run && !is_before(s) &&
                                        bytes_equal(s->automation, before->automation)))
        s++;
    if (s == steps.all + steps.n)
        return false;
    find_run(m, steps, s);
    if (!tested_by(s))
        return false;
    if (before->is_entering) {
        s->marks.lost = ~before->holds;
        s->marks.is_ahead = before->is_ahead;
    } else {
        const uint32_t holds = test_cause(m, p, s, true);
        s->marks.lost |= before->may_lose ? before->holds & ~holds & ~test_today(m, p, *s) : 0;
        s->marks.lost &= ~(holds & ~before->holds);
    }
    return s->marks.lost != s->had.lost;
}

/* The other person of a merge may bring what a run has lost. */
static void regain(struct machine *m, const struct profile *p, struct steps steps)
{
    for (struct step *s = steps.all; s < steps.all + steps.n; s++) {
        if (tested_by(s) && s->marks.lost)
            s->marks.lost &= ~test_cause(m, p, s, true);
    }
}

/* --- gifts that a merge has doubled --- */

static uint32_t id_of(const struct step *s)
{
    return (uint32_t)s->sheet.place.hash | 1;
}

static bool is_within_rest(const struct step *a, const struct step *b)
{
    const Oneid__V1__Automation *rule = a->rule;
    return llabs((long long)a->standing.day - b->standing.day) < rule->rest_days ||
           llabs(a->standing.ts - b->standing.ts) < (msec_t)rule->rest_minutes * 60000;
}

/* Does `other` count in place of the gift? One person's runs keep the `rest` by themselves, unless
 * an edit has made it longer. So only a record that another identity has taken is a rival. */
static bool is_rival(const struct step *gift, const struct step *other)
{
    if (!bytes_equal(gift->automation, other->automation) ||
        gift->standing.best->owner == other->standing.best->owner)
        return false;
    if (is_before(other))
        return other->run == gift->run ||
               (!gift->rule->is_per_order && is_within_rest(gift, other));
    return other < gift && other->gives && !other->marks.lost && !other->marks.rival &&
           bytes_equal(other->name, gift->name) && is_within_rest(gift, other);
}

/* Without its automation, a gift stays taken back for as long as the person has its rival. */
static struct step *rival_of(struct steps steps, const struct step *gift)
{
    for (struct step *other = steps.all; other < steps.all + steps.n; other++) {
        if (gift->rule ? is_rival(gift, other) : id_of(other) == gift->had.rival)
            return other;
    }
    return NULL;
}

/* --- coupons and grants --- */

static bool are_one_gift(const struct step *a, const struct step *b)
{
    return a == b || a->marks.rival == id_of(b) || b->marks.rival == id_of(a) ||
           (a->marks.rival && a->marks.rival == b->marks.rival);
}

/* The better coupon counts, also if it is that of the later step. */
static bool loses_coupon(struct steps steps, const struct step_gift *all, const struct step_gift *g,
                         const struct step *s)
{
    for (size_t i = 0; s->marks.rival && i < steps.n; i++) {
        if (id_of(&steps.all[i]) == s->marks.rival && is_before(&steps.all[i]))
            return true;
    }
    for (const struct step_gift *other = all; other; other = other->next) {
        if (!other->is_coupon || !(other->cause == g->cause || s->has_rivals) ||
            !step_gifts_is_better(other, g))
            continue;
        const struct step *its = step_of_gift(steps, other);
        if (its && are_one_gift(s, its) && (!its->marks.lost || other->coupon.is_used))
            return true;
    }
    return s->marks.lost != 0;
}

/* A campaign has no `take_back` and no rivals, so its steps are not listed. Its coupon is lost only
 * to a better one of the same step. True: it has changed. */
static bool settle_campaign_coupon(struct filing *f, const struct step_gift *all,
                                   struct step_gift *g)
{
    const struct sheet like = {.place.hash = g->cause, .kind = SHEET_COUNTS};
    struct sheet step;
    bool is_lost = false;
    for (const struct step_gift *other = all; other; other = other->next)
        is_lost |= other->is_coupon && other->cause == g->cause && step_gifts_is_better(other, g);
    return is_lost != g->coupon.has_lost_cause && book_get(&f->book, &like, &step) &&
           runs_is_event(f->book.m->o.schema->campaign_steps, step.event) &&
           step_gifts_set_lost(f, g, is_lost);
}

/* True: one has changed. */
static bool settle_gifts(struct filing *f, struct steps steps, struct step_gift *all)
{
    bool has_changed = false;
    for (struct step_gift *g = all; g; g = g->next) {
        struct step *s = step_of_gift(steps, g);
        if (!s) {
            has_changed |= g->is_coupon && settle_campaign_coupon(f, all, g);
            continue;
        }
        const bool is_lost =
            g->is_coupon ? loses_coupon(steps, all, g, s) : s->marks.lost || s->marks.rival;
        has_changed |= step_gifts_set_lost(f, g, is_lost);
        s->keeps_gift |= !is_lost || g->coupon.is_used;
    }
    return has_changed;
}

/* --- settling --- */

static void find_rivals(struct steps steps, const struct step_gift *gifts)
{
    note_gifts(steps, gifts);
    for (struct step *s = steps.all; s < steps.all + steps.n; s++) {
        s->marks.lost = s->entry->marks.lost;
        struct step *rival = s->gives && (s->rule || s->had.rival) ? rival_of(steps, s) : NULL;
        s->marks.rival = rival ? id_of(rival) : 0;
        if (rival)
            s->has_rivals = rival->has_rivals = true;
    }
}

/* A step without points counts as taken back once all its coupons and grants are. */
static bool store_marks(struct filing *f, struct step *s)
{
    struct machine *m = f->book.m;
    const bool is_back =
        s->standing.n_counters > 0 ? s->marks.lost || s->marks.rival : s->gives && !s->keeps_gift;
    s->marks.day = !is_back ? 0 : s->had.day ? s->had.day : m->today;
    const bool changes = s->had.day != s->marks.day || s->had.lost != s->marks.lost ||
                         s->had.rival != s->marks.rival || s->had.is_ahead != s->marks.is_ahead;
    if (changes) {
        struct sheet now = taken_with_marks(&s->sheet, s->marks, &m->scratch);
        (void)filing_put(f, &s->sheet, &now);
        s->sheet = now;
        s->standing = standing_of(&now, &m->scratch);
    }
    return write_offs_trim(f, &s->sheet, &s->standing) || changes;
}

static bool may_write_off(struct machine *m, const struct standing *s)
{
    return !runs_is_step(m, s->event) || rule_of(m, runs_field(s, "automation").text) ||
           (machine_rules(m) >= RULES_ONE_MODEL &&
            bytes_equal(runs_field(s, "outcome").text, bytes_of_str(AUTOMATION_TAKEN_BACK)));
}

/* The filing is closed before and after. False: no step and no gift has changed. */
static bool settle(struct filing *f, struct profile *p, struct steps steps)
{
    const bool has_steps = steps.n > 0 || has_records(p, f->book.m->o.schema->campaign_steps);
    struct step_gift *gifts = has_steps ? step_gifts_list(&f->book) : NULL;
    find_rivals(steps, gifts);
    bool has_changed = settle_gifts(f, steps, gifts);
    for (size_t i = 0; i < steps.n; i++)
        has_changed |= store_marks(f, &steps.all[i]);
    if (has_changed) {
        f->is_stale = true;
        filing_close(f, p);
    }
    if (f->losses)
        write_offs_settle(f, p, may_write_off);
    return has_changed;
}

/* A gift may be the cause of a later run, so each run is settled before the next is judged.
 * `member` is as in struct filing. False: nothing has changed. */
static bool settle_runs(struct machine *m, struct profile *p, one_id member,
                        const struct take_back_test *test)
{
    struct steps steps = list_steps(m, p);
    bool has_changed = false;
    for (; test; test = test->next) {
        if (!judge(m, p, steps, test) && test->next)
            continue;
        struct filing f = filing_open(m, p);
        struct buf losses = {0};
        f.member = member;
        f.losses = &losses;
        has_changed |= settle(&f, p, steps);
        buf_free(&losses);
        steps = test->next ? list_steps(m, p) : steps;
    }
    return has_changed;
}

void take_back_after(struct machine *m, one_id person, const struct take_back_test *test)
{
    struct profile p;
    if (!test || !profile_load(m, person, &p) || p.rec.state != PROFILE_LIVE || !p.rec.book)
        return;
    profile_load_view(m, &p);
    if (!settle_runs(m, &p, p.id, test))
        return;
    emit_view(m, &p);
    profile_save(m, &p);
}

void take_back_after_unlink(struct machine *m, struct profile *side,
                            const struct take_back_test *test)
{
    if (test && is_active(m, side))
        (void)settle_runs(m, side, 0, test);
}

void take_back_foresee(struct machine *m, const struct profile *side,
                       const struct take_back_test *test, uint32_t *lost, uint32_t *regained)
{
    struct book book;
    const struct steps steps =
        machine_rules(m) >= RULES_ACCOUNT ? list_steps(m, side) : (struct steps){0};
    if (steps.n == 0 || !book_open(m, book_of(side), &book))
        return;
    for (; test; test = test->next)
        (void)judge(m, side, steps, test);
    find_rivals(steps, step_gifts_list(&book));
    for (const struct step *s = steps.all; s < steps.all + steps.n; s++) {
        const bool was_back = s->had.lost || s->had.rival,
                   is_back = s->marks.lost || s->marks.rival;
        *lost += s->gives && is_back && !was_back;
        *regained += (s->gives || s->had.day) && was_back && !is_back;
    }
}

/* --- refunds that a merge brings --- */

struct shrunk {
    struct shrunk *next;
    struct sheet was, now;
};

/* The records of which the merge has taken something away from one of its two people. */
static struct shrunk *list_shrunk(struct filing *f, size_t side, int32_t *lost_on)
{
    struct machine *m = f->book.m;
    struct reader r = reader_of(buf_bytes(&f->met));
    struct shrunk *first = NULL, s;
    struct sheet_head h;
    struct book book;
    (void)book_open(m, f->book.number, &book);
    for (size_t i = 0; sheet_next(&r, &h); i++) {
        const struct schema_event *e = schema_event_by_id(m->o.schema, h.event);
        if (i % 2 != side || h.kind != SHEET_COUNTS || !e || e->is_built_in ||
            !sheet_decode(&h, &m->scratch, &s.was) || !book_get(&book, &s.was, &s.now) ||
            s.now.kind == SHEET_RETIRED)
            continue;
        const struct standing was = standing_of(&s.was, &m->scratch),
                              now = standing_of(&s.now, &m->scratch);
        if (s.now.kind == SHEET_COUNTS && !shrinking_is_in(&was, &now))
            continue;
        const int32_t day = shrinking_day(&s.was, &s.now);
        *lost_on = day < *lost_on ? day : *lost_on;
        s.next = first;
        first = memcpy(arena_must(&m->scratch, sizeof s), &s, sizeof s);
    }
    return first;
}

/* Tests the merged person as if these records had not shrunk. The book is put back afterwards. */
static struct take_back_test *test_before_shrinking(struct machine *m, const struct profile *p,
                                                    const struct shrunk *all, int32_t lost_on)
{
    struct profile before = *p;
    struct book book;
    (void)book_open(m, p->rec.book, &book);
    const struct bytes facts = arena_must_copy(&m->scratch, book.facts);
    for (const struct shrunk *s = all; s; s = s->next)
        book_put(&book, &s->now, &s->was);
    book_set_facts(&book, filing_facts(&book, NULL));
    book_save(&book);
    before.view = profile_fold(m, &before.rec);
    struct take_back_test *tests = test_runs(m, &before, lost_on, 0);
    (void)book_open(m, p->rec.book, &book);
    for (const struct shrunk *s = all; s; s = s->next)
        book_put(&book, &s->was, &s->now);
    book_set_facts(&book, facts);
    book_save(&book);
    return tests;
}

void take_back_close(struct filing *f, struct profile *p)
{
    struct machine *m = f->book.m;
    filing_close(f, p);
    const struct steps steps = is_active(m, p) ? list_steps(m, p) : (struct steps){0};
    if (f->losses)
        regain(m, p, steps);
    if (machine_rules(m) >= RULES_ACCOUNT)
        (void)settle(f, p, steps);
    for (size_t side = 0; side < 2 && steps.n > 0 && f->met.len > 0; side++) {
        int32_t lost_on = NO_LOSS;
        const struct shrunk *shrunk = list_shrunk(f, side, &lost_on);
        if (shrunk)
            (void)settle_runs(m, p, f->member, test_before_shrinking(m, p, shrunk, lost_on));
    }
    buf_free(&f->met);
}
