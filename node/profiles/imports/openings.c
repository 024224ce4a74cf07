#include "openings.h"
#include "copies.h"

#include <base/hash.h>

#include <assert.h>

const struct command *openings_as_first_sent(struct machine *m, const struct profile *p,
                                             const struct command *c)
{
    assert(c->is_opening);
    if (machine_rules(m) < RULES_BALANCES || memory_count(&p->memory) >= m->o.dedup_min ||
        !schema_source_numbers_events(m->o.schema, c->source))
        return c;
    const struct seen_list ids = memory_receipts(m, &p->memory);
    for (size_t i = 0; i < ids.n; i++) {
        /* The scope's day is a local one, and an import may run past midnight. */
        const uint64_t utc_day = ids.items[i].at_s / (MSEC_PER_DAY / 1000);
        for (uint64_t day = utc_day - 1; day <= utc_day + 2; day++) {
            const uint64_t scope = hash64_seed(c->source, day);
            if (hash64_seed(c->message_id, scope) != ids.items[i].hash)
                continue;
            struct command *first = arena_must(&m->scratch, sizeof *first);
            *first = *c;
            first->scope = scope;
            return first;
        }
    }
    return c;
}

static bool lacks_counter(const struct profile *p, const struct command *c)
{
    struct fact f, had;
    for (struct facts_iter it = facts_iter_of(c->facts); facts_next(&it, &f);) {
        if (f.kind == FACT_SUM && !facts_find(p->view, FACT_SUM, f.name, f.sub, &had))
            return true;
    }
    return false;
}

bool openings_is_withheld(struct machine *m, const struct effect_event *e)
{
    const struct command *c = e->command;
    if (!c->is_opening)
        return false;
    if (!e->has_counted && lacks_counter(e->person, c))
        return true; /* its id is inherited from another person */
    const uint64_t message = hash64_seed(c->message_id, c->scope);
    return !memory_has(m, &e->person->memory, message) &&
           !copies_is_spared(m, e->person, c, message);
}
