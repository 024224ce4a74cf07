#include "doubts.h"
#include "coupons_apply.h"
#include "bonuses.h"
#include "debts.h"
#include "erase.h"
#include "keeps.h"
#include "level.h"
#include "openings.h"
#include "points.h"
#include "rating.h"
#include "runs.h"
#include "stamp.h"
#include "walk_ins.h"

#include <base/hash.h>
#include <cluster/inherit.h>
#include <cluster/levels.h>
#include <cluster/rules.h>
#include <proto/doubt.h>
#include <proto/earning.h>
#include <proto/request.h>

#include <assert.h>

enum {
    SAME_TIME_MS = 60000, /* a file may lack the seconds that the order's event had */
    LATER_SHEETS_MAX = 64 /* that a late message is compared with */
};

/* --- handovers --- */

/* A fact does not say who wrote it. So a message id marks a value that a write by One-ID has put in
 * place of another. Message ids already follow merges, unlinks, splits and erases. */
static uint64_t mark_of(const struct fact *f)
{
    return hash64_seed(bytes_of_str("handover"), hash_u64((uint64_t)f->ts) + f->name);
}

static void mark_handovers(struct machine *m, struct profile *p, struct bytes facts)
{
    struct facts_iter it = facts_iter_of(facts);
    struct bytes rest = p->view;
    struct fact f, held;
    while (facts_next(&it, &f) && f.kind == FACT_LATEST) {
        if (!facts_seek(&rest, f.kind, f.name, f.sub, &held) || f.ts <= held.ts)
            continue;
        const struct schema_trait *t = schema_trait_by_id(m->o.schema, f.name);
        if (t && t->type == TRAIT_ENUM && !doubts_is_handed_over(m, p, &f))
            memory_add(m, &p->memory, mark_of(&f), 0);
    }
}

bool doubts_is_handed_over(struct machine *m, const struct profile *p, const struct fact *value)
{
    return memory_has(m, &p->memory, mark_of(value));
}

/* Has a new order inherited a value from after its time? Daily files rewrite traits before the
 * day's orders arrive, so within a day only a handover counts. */
static bool inherits_later_value(struct machine *m, const struct effect_event *e)
{
    const struct version *v = &e->record->version;
    const struct schema_event *event =
        m->o.schema->has_loyalty ? schema_event_by_id(m->o.schema, e->record->event) : NULL;
    const struct inherit *rule = event ? event->inherit : NULL;
    struct record_value room[RECORD_VALUES_MAX];
    struct record_values named = {0};
    struct reader r = reader_of(v->fields);
    if (!rule || v->day < rule->from ||
        (v->fields.len > 0 && !record_values_take(&r, room, &named)))
        return false;
    for (const struct inherit_pair *p = rule->pairs; p < rule->pairs + rule->n; p++) {
        if (p->trait->merge == MERGE_LATEST && rating_applies(m->o.schema, &e->plan->now))
            continue; /* the order has the value of its own time */
        struct fact f = facts_trait(e->person->view, p->trait);
        msec_t written = f.ts / MOMENTS_A_MS;
        if (f.type == FACT_TEXT && written > v->ts && !record_values_find(named, p->field->id) &&
            (written > v->ts + MSEC_PER_DAY || memory_has(m, &e->person->memory, mark_of(&f))))
            return true;
    }
    return false;
}

uint32_t doubts_of_facts(struct machine *m, const struct command *c, struct profile *p,
                         struct bytes facts)
{
    uint32_t doubts = 0;
    if (c->facts.len == 0 || c->is_adjustment || machine_rules(m) < RULES_WITHDRAWALS)
        return 0;
    if (c->type == COMMAND_UPDATE && !c->import)
        mark_handovers(m, p, facts);
    if (m->o.schema->has_loyalty && bonuses_missed_facts(m, c, p, facts))
        doubts |= doubt_bit(DOUBT_LATE);
    return doubts;
}

/* --- rival versions --- */

/* Empty: the version names none. */
static struct bytes shop_of(const struct schema_event *e, const struct version *v)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct record_values values;
    struct reader r = reader_of(v->fields);
    const struct schema_field *field = e ? schema_any_field_by_name(e, bytes_of_str("shop")) : NULL;
    if (!field || v->fields.len == 0 || !record_values_take(&r, room, &values))
        return bytes_of(NULL, 0);
    const struct record_value *shop = record_values_find(values, field->id);
    return shop && shop->type != FIELD_NUMBER ? shop->text : bytes_of(NULL, 0);
}

bool doubts_is_other_sale(struct machine *m, const struct sheet *was, const struct version *v)
{
    struct sheet_group g;
    if (was->kind == SHEET_RETIRED || (v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) ||
        !sheet_find_group(was, v, &g) || (g.best->v.flags & VERSION_IS_VOID))
        return false;
    const struct schema_event *e = schema_event_by_id(m->o.schema, was->event);
    const struct sheet_version *best =
        v->is_patch ? keeps_version(&g, g.best, &m->scratch) : g.best;
    const struct bytes shop = shop_of(e, v), known = shop_of(e, &best->v);
    const struct version *timing = sheet_timing(was);
    const wide_t gap_ms = (wide_t)v->ts - timing->ts;
    return (shop.len > 0 && known.len > 0 && !bytes_equal(shop, known)) ||
           ((v->flags & timing->flags & VERSION_IS_DATED) && v->day != timing->day &&
            (gap_ms >= SAME_TIME_MS || gap_ms <= -SAME_TIME_MS));
}

bool doubts_reuses_receipt(struct machine *m, const struct command *c, const struct sheet *was,
                           const struct version *v)
{
    return walk_ins_has_receipt(m, c) && doubts_is_other_sale(m, was, v);
}

/* --- earning --- */

/* The order of arrival does not matter if the level has stayed since the next punctual record. */
static bool is_late(struct machine *m, const struct effect_event *e, const struct version *v)
{
    const struct sheet *own = &e->plan->now;
    struct bytes view = e->person->view;
    struct book book;
    struct sheet_head head;
    struct sheet next;
    if (inherits_later_value(m, e) ||
        (machine_rules(m) < RULES_ONE_MODEL && rating_applies(m->o.schema, own) &&
         stamp_has_later_birthday(m, v, view)))
        return true;
    if (!stamp_is_late(m, v, view))
        return false;
    if (!stamp_has_level(m, v, view) || !book_find(m, e->person->rec.book, &book))
        return true;
    struct book_walk walk = book_newer_than(&book, &own->place);
    for (size_t i = 0; i < LATER_SHEETS_MAX && book_next(&walk, &head); i++) {
        if (head.event != own->event || head.kind != SHEET_COUNTS ||
            !book_read(&book, &head, &next))
            continue;
        const struct version *later = &sheet_group_at(&next, &(size_t){0}).best->v;
        if (!earning_stamped_late(later->stamp))
            return !stamp_has_level(m, later, view);
    }
    return true;
}

/* --- balances and levels that come after their orders --- */

/* An added balance and a list's first value have no date, and may be older than any order. */
msec_t doubts_level_since(struct machine *m, const struct command *c, const struct profile *p,
                          struct bytes facts)
{
    if (c->facts.len == 0 || !p->rec.book || !stamp_level_changes(m, p->view, facts))
        return 0;
    const struct schema_trait *by = m->o.schema->level_by;
    const struct level_rules *rules = m->o.schema->level_rules;
    if (rules && rules->given && facts_trait(facts, rules->given).type != FACT_NULL)
        by = rules->given;
    bool is_first = by->type != TRAIT_COUNTER && facts_trait(p->view, by).type == FACT_NULL;
    return (c->is_opening && !openings_is_dated(m, c)) || (c->import && is_first) ? 1 : c->ts;
}

static uint32_t doubts_of_stored_orders(struct machine *m, const struct effect_event *e)
{
    const struct command *c = e->command;
    uint32_t doubts = 0;
    struct book book;
    struct sheet_head head;
    struct sheet sheet;
    assert(e->has_counted);
    if (!e->person->rec.book || !book_find(m, e->person->rec.book, &book))
        return 0;
    struct book_walk walk = book_older_than(&book, NULL);
    for (size_t n = 0;
         n < LATER_SHEETS_MAX && book_next(&walk, &head) && head.place.ts > e->level_since;) {
        const struct schema_event *event = schema_event_by_id(m->o.schema, head.event);
        if (head.kind != SHEET_COUNTS || (event && event->is_built_in) ||
            !book_read(&book, &head, &sheet))
            continue;
        n++;
        const struct standing s = standing_of(&sheet, &m->scratch);
        bool is_rated_again = rating_applies(m->o.schema, &sheet) && c->ts <= head.place.ts;
        if (!is_rated_again && stamp_asks_level(&s.best->v))
            doubts |= doubt_if(!stamp_has_level(m, &s.best->v, e->person->view), DOUBT_LATE);
    }
    return doubts;
}

/* --- what a version has changed --- */

/* How far the balance is below 0, or would be if coupons had debts. */
static wide_t owed_of(struct machine *m, const struct profile *p, const struct schema_trait *t)
{
    struct book book;
    wide_t owed = -(wide_t)lots_trait(m, p->view, t).number;
    if (t->coupon && owed == 0 && p->rec.book && book_find(m, p->rec.book, &book))
        return debts_written_off(book.cover, t->id);
    return owed;
}

/* Of the points that a refund, a void or a correction has taken from its order. */
static int64_t debt_of_loss(struct machine *m, const struct effect_event *e)
{
    const struct standing before = standing_of(&e->plan->was, &m->scratch);
    wide_t debt = 0;
    for (const struct record_counter *c = before.counters; c < before.counters + before.n_counters;
         c++) {
        const struct schema_trait *t = c->is_spent ? NULL : schema_trait_by_id(m->o.schema, c->id);
        wide_t owed = t && t->type == TRAIT_COUNTER ? owed_of(m, e->person, t) : 0;
        if (owed <= 0)
            continue;
        const struct standing after = standing_of(&e->plan->now, &m->scratch);
        wide_t lost =
            (wide_t)standing_amount(&before, c->id, false) - standing_amount(&after, c->id, false);
        if (lost > 0)
            debt += owed < lost ? owed : lost;
    }
    return wide_bounded(debt);
}

/* `after` NULL: the event has no earlier version, so all of its spend is new. */
static int64_t new_debt(struct machine *m, const struct effect_event *e,
                        const struct standing *before, const struct standing *after)
{
    struct booking b;
    wide_t debt = 0;
    for (struct reader r = reader_of(e->command->bookings); booking_next(&r, &b);) {
        const struct schema_trait *t =
            b.is_paid ? schema_trait_by_id(m->o.schema, b.counter) : NULL;
        if (!t)
            continue;
        wide_t owed = owed_of(m, e->person, t);
        int64_t spent =
            after ? standing_amount(after, t->id, true) - standing_amount(before, t->id, true)
                  : -b.amount;
        if (owed > 0 && spent > 0)
            debt += owed < spent ? owed : spent;
    }
    return wide_bounded(debt);
}

static int64_t returned_points(const struct standing *before, const struct standing *after)
{
    wide_t returned = 0;
    for (size_t i = 0; i < before->n_counters; i++) {
        const struct record_counter *c = &before->counters[i];
        wide_t less = (wide_t)c->amount - standing_amount(after, c->id, true);
        returned += c->is_spent && less > 0 ? less : 0;
    }
    return wide_bounded(returned);
}

/* A refund may come before its order. Then the order's version gets the doubt. */
static bool has_unmatched_line(const struct standing *s, const struct version *v)
{
    for (size_t i = 0; i < s->n_refunds; i++) {
        if (s->refunds[i].has_unmatched_line &&
            (!(v->flags & VERSION_IS_REFUND) || s->refunds[i].version->digest == v->digest))
            return true;
    }
    return false;
}

static uint32_t doubts_of_change(struct machine *m, struct effect_event *e)
{
    const struct version *v = &e->record->version;
    if (e->plan->now.kind != SHEET_COUNTS || (v->flags & VERSION_IS_VOID))
        return 0;
    const struct standing before = standing_of(&e->plan->was, &m->scratch);
    const struct standing after = standing_of(&e->plan->now, &m->scratch);
    e->debt = new_debt(m, e, &before, &after);
    bool is_replaced = before.state == STANDING_STANDS && !(v->flags & VERSION_IS_REFUND);
    e->returned = is_replaced ? returned_points(&before, &after) : 0;
    return doubt_if(!is_replaced && has_unmatched_line(&after, v), DOUBT_UNMATCHED) |
           doubt_if(!before.best && is_late(m, e, &after.best->v), DOUBT_LATE);
}

/* Refunds sort behind their order, so the sheet's first version tells. */
static bool lacks_order(const struct machine *m, const struct records_plan *plan)
{
    return (plan->now.versions[0].v.flags & VERSION_IS_REFUND) &&
           !(plan->message->version.flags & VERSION_IS_VOID) && machine_rules(m) >= RULES_ACCOUNT;
}

/* A receipt stays with the void of an order that was sent again for another member. */
static uint32_t doubts_of_receipt(struct machine *m, const struct effect_event *e)
{
    const struct records_plan *plan = e->plan;
    const struct version *v = &e->record->version;
    return doubt_if((v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) == VERSION_IS_REFUND &&
                        walk_ins_has_only_receipts(m, e->command) &&
                        sheet_group_at(&plan->now, &(size_t){0}).is_cancelled,
                    DOUBT_UNMATCHED);
}

/* Most records are new, so these get by without a standing. */
static uint32_t doubts_of_record(struct machine *m, struct effect_event *e)
{
    const struct records_plan *plan = e->plan;
    uint32_t doubts = 0;
    if (!plan || !plan->is_kept)
        return 0;
    if (m->o.schema->has_walk_ins)
        doubts |= doubts_of_receipt(m, e);
    if (plan->has_was) {
        doubts |= doubts_of_change(m, e);
        if (e->debt == 0 && machine_rules(m) >= RULES_ACCOUNT)
            e->debt = debt_of_loss(m, e);
    } else if (plan->now.kind == SHEET_COUNTS) {
        e->debt = new_debt(m, e, NULL, NULL);
        doubts |= doubt_if(is_late(m, e, &plan->now.versions[0].v), DOUBT_LATE);
    }
    doubts |= doubt_if(lacks_order(m, plan), DOUBT_UNMATCHED);
    return doubts | doubt_if(m->o.schema->has_loyalty && bonuses_are_late(plan), DOUBT_LATE);
}

uint32_t doubts_of_event(struct machine *m, struct effect_event *e)
{
    uint32_t doubts = 0;
    if (!e->person || machine_rules(m) < RULES_WITHDRAWALS)
        return 0;
    if (!records_is_keyed(e->record))
        e->debt = e->has_counted && e->debt == 0 ? new_debt(m, e, NULL, NULL) : e->debt;
    else if (!runs_is_own(m, e->record->event) && !coupons_is_message(m, e->record))
        doubts = doubts_of_record(m, e);
    doubts |= doubt_if(e->plan && e->plan->is_postponed, DOUBT_LATE);
    doubts |= doubt_if(e->plan && e->plan->has_bad_coupon, DOUBT_BAD_COUPON);
    if (e->has_counted && e->level_since)
        doubts |= doubts_of_stored_orders(m, e);
    return doubts | doubt_if(e->debt > 0, DOUBT_DEBTS);
}
