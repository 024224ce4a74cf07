#include "openings.h"
#include "copies.h"
#include "runs.h"

#include <base/hash.h>
#include <proto/request.h>

#include <stdio.h>

bool openings_is_withheld(struct machine *m, const struct effect_event *e)
{
    const struct command *c = e->command;
    if (!c->is_opening)
        return false;
    const uint64_t message = hash64_seed(c->message_id, c->scope);
    return !memory_has(m, &e->person->memory, message) &&
           !copies_is_spared(m, e->person, c, message);
}

static bool was_opened_after(struct machine *m, const struct profile *p, name_id counter, msec_t ts)
{
    const struct schema_trait *t = schema_trait_by_id(m->o.schema, counter);
    char id[MESSAGE_ID_MAX];
    if (!t)
        return false;
    (void)snprintf(id, sizeof id, OPENING_ID_PREFIX "%s", t->name);
    const msec_t opened_s = memory_receipt(m, &p->memory, hash64_seed(bytes_of_str(id), 0));
    return opened_s > 0 && ts < opened_s * 1000 - IMPORT_AHEAD_MS;
}

static bool counts(struct machine *m, const struct sheet *sheet, const struct record_counter *c)
{
    const struct standing s = standing_of(sheet, &m->scratch);
    return standing_amount(&s, c->id, c->is_spent) != 0;
}

static bool counts_before(struct machine *m, const struct effect_event *e, bool is_spend)
{
    const struct records_plan *plan = e->plan;
    struct record_counter c;
    if (!plan || !records_is_keyed(e->record))
        return false;
    const struct version *v = &e->record->version;
    for (struct reader r = reader_of(v->counters); record_counter_next(&r, &c);) {
        if ((is_spend ? c.is_spent : c.is_earned) && was_opened_after(m, e->person, c.id, v->ts) &&
            counts(m, &plan->now, &c) && !(plan->has_was && counts(m, &plan->was, &c)))
            return true;
    }
    return false;
}

bool openings_is_earned_before(struct machine *m, const struct effect_event *e)
{
    return counts_before(m, e, false);
}

bool openings_is_spent_before(struct machine *m, const struct effect_event *e)
{
    return e->person && machine_rules(m) >= RULES_BALANCES && counts_before(m, e, true);
}
