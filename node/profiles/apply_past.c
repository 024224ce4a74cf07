/* An APPLY and the person's past: earlier lists, imports, and owners of her identities. */
#include "apply_internal.h"
#include "cells.h"
#include "marks.h"
#include "past.h"
#include "points.h"

static bool names_channel(const struct command *c)
{
    return c->source.len > 0 && c->mandate == MANDATE_EVENT && c->type != COMMAND_UPDATE;
}

/* Neither a row without a time nor an opening balance says when the person was there. */
bool apply_is_activity(const struct applying *a)
{
    const struct command *c = a->c;
    return names_channel(c) && (!(c->is_undated || c->is_opening) || a->has_behaviour ||
                                a->record || machine_rules(a->m) < RULES_ONE_MODEL);
}

/* Its span is empty, so that any event's time replaces both ends. */
static void add_undated_channel(struct applying *a)
{
    struct fact f = {.kind = FACT_CHANNEL,
                     .sub = a->c->source,
                     .type = FACT_NUMBER,
                     .ts = (msec_t)UINT16_MAX * MSEC_PER_DAY,
                     .first_day = UINT16_MAX};
    const struct bytes channel = facts_built(a->m, &(struct facts_builder){.items = &f, .n = 1});
    a->facts = facts_joined(a->m, a->facts, channel);
    a->arrival.facts = facts_joined(a->m, a->arrival.facts, channel);
}

bool apply_meets_past(struct applying *a)
{
    return !a->fresh && !has_message(a) && past_refuses(a->m, &a->p, a->c, a->record, a->out);
}

static void date_cells(struct applying *a)
{
    struct machine *m = a->m;
    struct command *c = memcpy(arena_must(&m->scratch, sizeof *c), a->c, sizeof *c);
    c->facts = cells_date(m, &a->p, a->c, a->c->facts);
    a->facts = bytes_equal(a->facts, a->c->facts) ? c->facts : cells_date(m, &a->p, a->c, a->facts);
    a->arrival.facts = bytes_equal(a->arrival.facts, a->c->facts)
                           ? c->facts
                           : cells_date(m, &a->p, a->c, a->arrival.facts);
    a->c = c;
}

void apply_date_row(struct applying *a)
{
    if (facts_has_kind(a->c->facts, FACT_SAID))
        date_cells(a);
    if (!a->arrival.has_channel && names_channel(a->c))
        add_undated_channel(a);
}

void apply_note_decisions(struct applying *a)
{
    const struct reply *out = a->out;
    struct booking b;
    unsigned decisions = out->error == ERR_TOO_LARGE ? DECISION_LIMIT : 0;
    if (a->p.rec.imports.len == 0 || out->status == REPLY_DUP || out->status == REPLY_BALANCE ||
        out->status == REPLY_MISSING)
        return;
    for (struct reader r = reader_of(a->c->bookings); booking_next(&r, &b);)
        decisions |= b.is_spend || b.is_paid ? DECISION_SPEND : 0;
    for (const struct skip *s = out->refused; s < out->refused + out->n_refused; s++)
        decisions |= marks_decision_of(s->reason);
    if (a->c->type == COMMAND_UPDATE && !apply_is_passive(a))
        decisions |= DECISION_WRITE;
    marks_decide(a->m, &a->p, decisions, a->import);
}
