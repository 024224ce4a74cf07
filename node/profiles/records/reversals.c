#include "reversals.h"
#include "record.h"

#include <assert.h>

static name_id amount_id(void)
{
    return name_id_of(NAME_FIELD, bytes_of_str("amount"));
}

void reversals_list(struct standing *s, const struct version *voided, struct arena *arena)
{
    assert(s->best && s->n_reversals == 0);
    if ((s->best->v.flags & VERSION_IS_VOID) || s->is_removed)
        return; /* there never was an order to take back */
    const struct record_value *left = record_values_find(s->fields, amount_id());
    bool has_amount = left && left->type == FIELD_NUMBER;
    s->reversals = arena_must(arena, (s->n_refunds + 1) * sizeof *s->reversals);
    for (size_t i = 0; i < s->n_refunds; i++) {
        const struct standing_refund *r = &s->refunds[i];
        if (r->version->is_extended &&
            (r->taken > 0 || !(r->version->is_exchange || r->stated > 0)))
            s->reversals[s->n_reversals++] =
                (struct standing_reversal){.event = schema_reversal_id(s->event, REVERSAL_REFUND),
                                           .day = r->timing->day,
                                           .ts = r->timing->ts,
                                           .amount = r->taken,
                                           .has_amount = has_amount};
    }
    if (voided && voided->is_extended)
        s->reversals[s->n_reversals++] =
            (struct standing_reversal){.event = schema_reversal_id(s->event, REVERSAL_VOID),
                                       .day = voided->void_day,
                                       .ts = voided->updated / 1000,
                                       .amount = has_amount ? left->number : 0,
                                       .has_amount = has_amount};
}

static bool is_same_moment(const struct standing_reversal *a, const struct standing_reversal *b)
{
    return a->event == b->event && a->ts == b->ts && a->day == b->day;
}

bool reversals_are_equal(const struct standing *a, const struct standing *b)
{
    bool same = a->n_reversals == b->n_reversals;
    for (size_t i = 0; i < a->n_reversals && same; i++) {
        const struct standing_reversal *x = &a->reversals[i], *y = &b->reversals[i];
        same = is_same_moment(x, y) && x->amount == y->amount && x->has_amount == y->has_amount;
    }
    return same;
}

bool reversals_have_moment(const struct standing *s, const struct standing_reversal *like)
{
    for (size_t i = 0; i < s->n_reversals; i++) {
        if (is_same_moment(&s->reversals[i], like))
            return true;
    }
    return false;
}

struct behaviour reversals_behaviour(const struct standing_reversal *r, int sign)
{
    struct behaviour b = {.event = r->event, .ts = r->ts, .day = r->day, .count = sign};
    if (r->has_amount)
        b.fields[b.n_fields++] = (struct behaviour_field){
            .id = amount_id(), .type = FIELD_NUMBER, .number = r->amount * sign};
    return b;
}

void reversals_add_sums(const struct standing *s, int sign, struct facts_builder *out)
{
    for (size_t i = 0; i < s->n_reversals; i++) {
        const struct standing_reversal *r = &s->reversals[i];
        standing_add_total(out, r->event, 0, sign);
        if (r->amount != 0)
            standing_add_total(out, r->event, amount_id(), (wide_t)r->amount * sign);
    }
}

void reversals_add_spans(const struct standing *s, struct facts_builder *out)
{
    for (size_t i = 0; i < s->n_reversals; i++)
        standing_add_span(out, s->reversals[i].event, s->reversals[i].ts, s->reversals[i].day);
}

int32_t reversals_last_day(const struct sheet *s, int32_t day)
{
    int32_t last = day;
    bool has_any = false;
    for (size_t i = 0; i < s->n; i++) {
        const struct version *v = &s->versions[i].v;
        if (!(v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND)))
            continue;
        int32_t own = v->is_extended && !(v->flags & VERSION_IS_REFUND) ? v->void_day : v->day;
        last = own > last ? own : last;
        has_any = has_any || v->is_extended;
    }
    return has_any ? last : day;
}
