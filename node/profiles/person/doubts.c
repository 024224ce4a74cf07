#include "doubts.h"
#include "runs.h"

#include <base/hash.h>
#include <cluster/rules.h>
#include <proto/consent.h>
#include <proto/doubt.h>

enum { SAME_TIME_MS = 60000 }; /* a file may lack the seconds that the order's event had */

/* --- handovers --- */

/* A fact does not say who wrote it. So a message id marks a value that a write by One-ID has put in
 * place of another. Message ids already follow merges, unlinks, splits and erases. */
static uint64_t mark_of(const struct fact *f)
{
    return hash64_seed(bytes_of_str("handover"), hash_u64((uint64_t)f->ts) + f->name);
}

/* Marks the values of a handover. True: the event replaces a marked value. */
static bool follow_handovers(struct machine *m, const struct command *c, struct profile *p,
                             struct bytes facts)
{
    struct facts_iter it = facts_iter_of(facts);
    struct bytes rest = p->view;
    struct fact f, held;
    while (facts_next(&it, &f) && f.kind == FACT_LATEST) {
        if (!facts_seek(&rest, f.kind, f.name, f.sub, &held) || f.ts <= held.ts)
            continue;
        if (c->type != COMMAND_UPDATE && effect_is_same_value(&f, &held))
            continue;
        const struct schema_trait *t = schema_trait_by_id(m->o.schema, f.name);
        if (!t || t->type != TRAIT_ENUM)
            continue;
        if (c->type != COMMAND_UPDATE) {
            if (memory_has(m, &p->memory, mark_of(&held)))
                return true;
        } else if (!c->import && !memory_has(m, &p->memory, mark_of(&f))) {
            memory_add(m, &p->memory, mark_of(&f), 0);
        }
    }
    return false;
}

/* --- consent --- */

static bool next_undated_no(struct facts_iter *it, struct consent_statement *out)
{
    struct fact f;
    while (facts_next(it, &f)) {
        if (f.kind == FACT_STATEMENT && consent_statement_take(&f, out) && !out->is_given &&
            !out->is_dated)
            return true;
    }
    return false;
}

static bool holds_in_part(struct bytes view, const struct schema_consent *c)
{
    for (size_t i = 0; c && i <= c->n_channels; i++) {
        if (consent_holds(view, &c[i]))
            return true;
    }
    return false;
}

static bool repeats_lifted_no(const struct schema *schema, struct bytes view, struct bytes facts)
{
    struct consent_statement no, earlier;
    for (struct facts_iter said = facts_iter_of(facts); next_undated_no(&said, &no);) {
        view = consent_facts_of(view);
        if (!holds_in_part(view, schema_consent_by_id(schema, no.name)))
            continue;
        for (struct facts_iter it = facts_iter_of(view); next_undated_no(&it, &earlier);) {
            if (earlier.name == no.name && bytes_equal(earlier.source, no.source))
                return true;
        }
    }
    return false;
}

uint32_t doubts_of_facts(struct machine *m, const struct command *c, struct profile *p,
                         struct bytes facts)
{
    uint32_t doubts = 0;
    if (c->facts.len == 0 || c->is_adjustment || machine_rules(m) < RULES_WITHDRAWALS)
        return 0;
    if (follow_handovers(m, c, p, facts))
        doubts |= doubt_bit(DOUBT_TAKEN_BACK);
    if (m->o.schema->n_consents > 0 && repeats_lifted_no(m->o.schema, p->view, c->facts))
        doubts |= doubt_bit(DOUBT_REPEATED_NO);
    return doubts;
}

/* --- records --- */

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

static bool is_other_order(const struct schema *schema, const struct sheet *was,
                           const struct version *v)
{
    struct sheet_group g;
    if ((v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) || !sheet_find_group(was, v, &g) ||
        (g.best->v.flags & VERSION_IS_VOID))
        return false;
    const struct schema_event *e = schema_event_by_id(schema, was->event);
    struct bytes shop = shop_of(e, v), known = shop_of(e, &g.best->v);
    if (shop.len > 0 && known.len > 0)
        return !bytes_equal(shop, known);
    const struct version *timing = sheet_timing(was);
    wide_t gap_ms = (wide_t)v->ts - timing->ts;
    return (v->flags & timing->flags & VERSION_IS_DATED) &&
           (gap_ms >= SAME_TIME_MS || gap_ms <= -SAME_TIME_MS);
}

uint32_t doubts_of_record(struct machine *m, const struct effect_event *e)
{
    struct sheet stored;
    if (!e->person || !records_is_keyed(e->record) || (e->plan && !e->plan->has_was) ||
        machine_rules(m) < RULES_WITHDRAWALS || runs_is_step(m, e->record->event) ||
        (!e->plan && !effect_find_sheet(m, e, &stored)))
        return 0;
    const struct sheet *was = e->plan ? &e->plan->was : &stored;
    const struct version *v = &e->record->version;
    if (was->kind == SHEET_RETIRED)
        return 0;
    if (is_other_order(m->o.schema, was, v))
        return doubt_bit(DOUBT_SAME_NUMBER);
    bool is_ranked = v->flags & (VERSION_HAS_UPDATED | VERSION_IS_ORIGINAL);
    return !is_ranked && effect_differs(e->plan ? &e->plan->now : was, v, &m->scratch)
               ? doubt_bit(DOUBT_LOST_VERSION)
               : 0;
}
