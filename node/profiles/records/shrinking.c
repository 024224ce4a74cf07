#include "shrinking.h"
#include "grants.h"

bool shrinking_is_in(const struct standing *was, const struct standing *now)
{
    bool has = false;
    for (size_t i = 0; i < was->fields.n; i++) {
        const struct record_value *v = &was->fields.items[i];
        const struct record_value *is = record_values_find(now->fields, v->id);
        has |= v->type == FIELD_NUMBER && (is ? is->number : 0) < v->number;
    }
    for (size_t i = 0; i < was->n_counters; i++) {
        const struct record_counter *c = &was->counters[i];
        has |= !c->is_spent && standing_amount(now, c->id, false) < c->amount;
    }
    for (size_t i = 0; i < was->n_gifts; i++)
        has |= standing_gift_count(now, gift_id(&was->gifts[i].gift)) < was->gifts[i].count;
    return has;
}

/* A new order or a new status may turn `when` false too, as with `count(order, ever) = 1`. But what
 * caused the run is still true then. */
bool shrinking_takes_away(struct machine *m, const struct records_plan *plan)
{
    if (!plan->has_was)
        return false;
    if ((plan->message->version.flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) ||
        plan->was.kind == SHEET_IDLE)
        return true;
    const struct standing was = standing_of(&plan->was, &m->scratch),
                          now = standing_of(&plan->now, &m->scratch);
    return shrinking_is_in(&was, &now);
}

/* The day of the first refund or void that only `now` has, or else that of its last change. A
 * removal has only the time of the version that it removes. */
int32_t shrinking_day(const struct sheet *was, const struct sheet *now)
{
    int32_t first = now->received;
    for (size_t i = 0; i < now->n; i++) {
        const struct version *v = &now->versions[i].v;
        const uint32_t class = v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND);
        const int32_t day = class == VERSION_IS_VOID     ? v->void_day
                            : class == VERSION_IS_REFUND ? v->day
                                                         : 0;
        if (day > 0 && day < first && !v->is_removed && !sheet_has_digest(was, v->digest))
            first = day;
    }
    return first;
}

bool shrinking_voids_grant(const struct command *c)
{
    struct gift g;
    for (struct reader r = reader_of(c->gifts); gift_next(&r, &g);) {
        if (g.kind != GIFT_COUPON)
            return grant_terms_of(&g).voids != 0;
    }
    return false;
}
