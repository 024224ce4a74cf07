#include "warnings.h"
#include "points.h"
#include "stamp.h"

#include <cluster/rules.h>
#include <proto/generated.h>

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
        wide_t owed = -(wide_t)lots_trait(m, e->person->view, t).number;
        int64_t spent =
            after ? standing_amount(after, t->id, true) - standing_amount(before, t->id, true)
                  : -b.amount;
        if (owed > 0 && spent > 0)
            debt += owed < spent ? owed : spent;
    }
    return wide_bounded(debt);
}

static void compare_versions(const struct standing *before, const struct standing *after,
                             Oneid__V1__EffectWarnings *out)
{
    struct record_counter now;
    out->is_stripped = before->best->v.lines.len > 0 && after->best->v.lines.len == 0;
    for (size_t i = 0; i < before->fields.n; i++)
        out->is_stripped |= !record_values_find(after->fields, before->fields.items[i].id);
    for (size_t i = 0; i < before->n_counters; i++) {
        const struct record_counter *c = &before->counters[i];
        int64_t less = c->amount - standing_amount(after, c->id, c->is_spent);
        if (less > 0 && c->is_spent)
            out->returned = int64_add_saturating(out->returned, less);
        else if (less > 0)
            out->is_stripped |= !record_counters_find(after->best->v.counters, c->id, false, &now);
    }
}

/* A refund may come before its order. Then the order's version gets its warnings. */
static void check_refunds(const struct standing *s, const struct version *v,
                          Oneid__V1__EffectWarnings *out)
{
    for (size_t i = 0; i < s->n_refunds; i++) {
        if (!(v->flags & VERSION_IS_REFUND) || s->refunds[i].version->digest == v->digest)
            out->has_unmatched_line |= s->refunds[i].has_unmatched_line;
    }
    for (size_t i = 0; i < s->n_counters; i++) {
        if (s->counters[i].is_spent)
            out->still_spent =
                int64_add_saturating(out->still_spent, standing_still_spent(s, s->counters[i].id));
    }
}

Oneid__V1__EffectWarnings *warnings_of(struct machine *m, const struct effect_event *e,
                                       const struct standing *before, const struct standing *after)
{
    if (machine_rules(m) < RULES_SPENDS)
        return NULL;
    Oneid__V1__EffectWarnings w = {GENERATED(effect_warnings),
                                   .debt = new_debt(m, e, before, after)};
    if (after && after->state == STANDING_STANDS) {
        const struct version *v = &e->record->version;
        if (before->state == STANDING_STANDS && !(v->flags & VERSION_IS_REFUND))
            compare_versions(before, after, &w);
        else if (!(v->flags & VERSION_IS_VOID))
            check_refunds(after, v, &w);
        w.is_late = !before->best && stamp_is_late(m, &after->best->v, e->person->view);
    }
    if (!w.returned && !w.debt && !w.still_spent && !w.is_stripped && !w.is_late &&
        !w.has_unmatched_line)
        return NULL;
    return memcpy(arena_must(&m->scratch, sizeof w), &w, sizeof w);
}
