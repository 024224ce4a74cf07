#include "programme_lies.h"

#include "wrap.h"

#include <points.h>
#include <proto/consent.h>
#include <proto/earning.h>
#include <reversals.h>
#include <stamp.h>

static bool lacks(enum mutation m)
{
    return the_world.mutation == m;
}

static struct bytes keep(struct world *w, struct buf *b)
{
    struct bytes kept = arena_copy(&w->scratch, buf_bytes(b));

    buf_free(b);
    return kept;
}

/* --- in commands --- */

static struct bytes mutate_terms(struct world *w, struct bytes terms)
{
    struct earning_term t;
    struct buf out = {0};

    for (struct reader r = reader_of(terms); earning_term_next(&r, &t);) {
        t.has_until = t.has_until && !lacks(MUTATION_RULE_NEVER_ENDS);
        t.lines.len = lacks(MUTATION_ALL_LINES_EARN) ? 0 : t.lines.len;
        earning_term_put(&out, &t);
    }
    return keep(w, &out);
}

static struct bytes mutate_counters(struct world *w, struct bytes counters)
{
    struct record_counter c;
    struct buf out = {0};

    for (struct reader r = reader_of(counters); record_counter_next(&r, &c);) {
        if (c.pending_days && lacks(MUTATION_PENDING_ENDS_EARLY))
            c.pending_days--;
        c.has_last_day = c.has_last_day && !lacks(MUTATION_NO_OWN_LAST_DAY);
        record_counter_put(&out, &c);
    }
    return keep(w, &out);
}

static struct bytes mutate_record(struct world *w, struct bytes record)
{
    struct record_message r;
    struct version *v = &r.version;
    struct buf out = {0};

    if (!record_message_decode(record, &r))
        return record;
    v->seq = lacks(MUTATION_NO_SEQ) ? 0 : v->seq;
    v->charges = lacks(MUTATION_CHARGES_ARE_GOODS) ? 0 : v->charges;
    v->from_lines = lacks(MUTATION_FIELDS_NOT_DERIVED) ? 0 : v->from_lines;
    if (v->is_exchange && lacks(MUTATION_EXCHANGE_EARNS_NOTHING))
        v->terms.len = v->counters.len = 0;
    v->terms = mutate_terms(w, v->terms);
    v->counters = mutate_counters(w, v->counters);
    record_message_encode(&r, &out);
    return keep(w, &out);
}

static struct bytes mutate_facts(struct world *w, struct bytes facts)
{
    struct consent_statement s;
    struct facts_builder b;
    struct buf out = {0};
    struct fact f;

    facts_builder_init(&b, &w->scratch);
    for (struct facts_iter it = facts_iter_of(facts); facts_next(&it, &f);) {
        if (f.kind == FACT_LISTED && lacks(MUTATION_LISTS_ARE_ONE))
            f.sub = facts_listed_sub(facts_tag_of(&f), bytes_of_str("crm"), &w->scratch);
        if (f.kind != FACT_STATEMENT || !consent_statement_take(&f, &s)) {
            facts_builder_add(&b, &f);
            continue;
        }
        if (!s.is_dated &&
            lacks(s.is_given ? MUTATION_UNDATED_YES_IS_NEW : MUTATION_UNDATED_NO_IS_OLD)) {
            s.is_dated = true;
            s.at = s.is_given ? s.last_received : 1;
        }
        consent_statement_add(&b, &s);
    }
    (void)facts_builder_finish(&b, &out);
    return keep(w, &out);
}

void programme_lies_on_command(struct world *w, struct command *c)
{
    if (w->mutation < MUTATION_RULE_NEVER_ENDS)
        return;
    c->spares_erased = c->spares_erased && !lacks(MUTATION_LIST_REVIVES);
    if (c->type != COMMAND_APPLY)
        return;
    c->record = mutate_record(w, c->record);
    c->facts = mutate_facts(w, c->facts);
}

/* --- inside routers and machines (wrap.h) --- */

struct saga;
bool withdraw_begin(struct saga *s);

WRAP(bool, withdraw_begin, struct saga *s)
{
    return !lacks(MUTATION_REFUSAL_DROPS_NO) && __real_withdraw_begin(s);
}

WRAP(struct bytes, stamp_make, struct machine *m, name_id event, const struct version *v,
     const struct sheet *was, struct bytes view, struct bytes facts)
{
    facts.len = lacks(MUTATION_OWN_BIRTHDAY_UNSEEN) ? 0 : facts.len;
    return __real_stamp_make(m, event, v, lacks(MUTATION_RATED_AGAIN) ? NULL : was, view, facts);
}

WRAP(bool, reversals_are_equal, const struct standing *a, const struct standing *b)
{
    return lacks(MUTATION_REVERSAL_UNSEEN) || __real_reversals_are_equal(a, b);
}

WRAP(bool, spend_stops, struct machine *m, struct profile *p, const struct command *c,
     const struct record_message *record, bool is_linked, struct reply *out)
{
    int32_t today = m->today;

    m->today += lacks(MUTATION_PENDING_IS_SPENT) ? PENDING_DAYS_MAX : 0;
    bool stops = __real_spend_stops(m, p, c, record, is_linked, out);
    m->today = today;
    return stops;
}
