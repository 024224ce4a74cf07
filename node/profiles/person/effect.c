#include "effect.h"
#include "openings.h"
#include "keeps.h"

#include <cluster/rules.h>
#include <oneid/v1/client.pb-c.h>
#include <proto/generated.h>

/* --- traits --- */

static bool is_single_value(enum fact_kind kind)
{
    return kind == FACT_LATEST || kind == FACT_FIRST || kind == FACT_MIN || kind == FACT_MAX ||
           kind == FACT_SOURCE;
}

bool effect_is_same_value(const struct fact *a, const struct fact *b)
{
    return a->type == b->type && (a->type != FACT_NUMBER || a->number == b->number) &&
           (a->type != FACT_TEXT || bytes_equal(a->text, b->text));
}

/* Has an earlier merge policy left a value? Then a trait may have facts of several kinds. */
static bool is_mixed(const struct schema *schema, struct bytes view)
{
    struct facts_iter it = facts_iter_of(view);
    struct fact f;
    while (facts_next(&it, &f) && f.kind <= FACT_SOURCE) {
        const struct schema_trait *t = schema_trait_by_id(schema, f.name);
        if (t && f.kind != facts_kind_of_merge(t->merge))
            return true;
    }
    return false;
}

/* facts_trait walks the whole view, so it is left to the traits that may have rivals in it. */
static void tell_overruled(struct machine *m, struct bytes offered, struct bytes view,
                           Oneid__V1__Effect *out)
{
    const struct schema *schema = m->o.schema;
    struct facts_iter it = facts_iter_of(offered);
    struct bytes rest = view;
    struct fact f, held;
    bool has_rivals = offered.len > 0 && is_mixed(schema, view);
    while (facts_next(&it, &f) && f.kind <= FACT_SOURCE && out->n_overruled < schema->n_traits) {
        if (!is_single_value(f.kind) ||
            (!has_rivals && f.kind != FACT_SOURCE &&
             facts_seek(&rest, f.kind, f.name, f.sub, &held) && effect_is_same_value(&f, &held)))
            continue;
        const struct schema_trait *t = schema_trait_by_id(schema, f.name);
        if (!t)
            continue;
        held = facts_trait(view, t);
        if (effect_is_same_value(&f, &held))
            continue;
        if (!out->overruled)
            out->overruled = arena_must(&m->scratch, schema->n_traits * sizeof *out->overruled);
        out->overruled[out->n_overruled++] = binary_of_bytes(bytes_of_str(t->name));
    }
}

const struct schema_trait *effect_first_overruled(struct machine *m, struct bytes offered,
                                                  struct bytes view)
{
    Oneid__V1__Effect e = {GENERATED(effect)};
    tell_overruled(m, offered, view, &e);
    return e.n_overruled ? schema_trait_by_name(m->o.schema, bytes_of_binary(e.overruled[0]))
                         : NULL;
}

/* --- records --- */

/* The field `amount`, or else the first that is money. */
static decimal_t amount_of(const struct schema *schema, const struct standing *s)
{
    const struct schema_event *e =
        s->state == STANDING_STANDS ? schema_event_by_id(schema, s->event) : NULL;
    const struct schema_field *field = e ? schema_field_by_name(e, bytes_of_str("amount")) : NULL;
    for (size_t i = 0; e && !field && i < e->n_fields; i++)
        field = e->fields[i].is_money ? &e->fields[i] : NULL;
    const struct record_value *v = field ? record_values_find(s->fields, field->id) : NULL;
    return v && v->type == FIELD_NUMBER ? v->number : 0;
}

static bool next_named(struct reader *counters, struct record_counter *out)
{
    while (record_counter_next(counters, out)) {
        if (!out->is_earned)
            return true;
    }
    return false;
}

/* The rules of earning and of expiry are the schema's, so they are not compared. */
static bool has_same_counters(const struct version *a, const struct version *b)
{
    struct reader of_a = reader_of(a->counters), of_b = reader_of(b->counters);
    struct record_counter x, y;
    while (next_named(&of_a, &x)) {
        if (!next_named(&of_b, &y) || x.id != y.id || x.is_spent != y.is_spent ||
            x.amount != y.amount || x.last_day != y.last_day)
            return false;
    }
    return !next_named(&of_b, &y);
}

static bool says_the_same(const struct version *a, const struct version *b)
{
    return bytes_equal(a->fields, b->fields) && bytes_equal(a->lines, b->lines) &&
           bytes_equal(a->currency, b->currency) && a->is_exchange == b->is_exchange &&
           has_same_counters(a, b);
}

/* A version is compared with its rivals alone, so refunds do not make an order differ. */
bool effect_differs(const struct sheet *s, const struct version *v, struct arena *arena)
{
    struct sheet_group g;
    if (!sheet_find_group(s, v, &g))
        return false;
    if (v->flags & VERSION_IS_VOID)
        return !g.is_cancelled;
    bool dates_record = (v->flags & (VERSION_IS_DATED | VERSION_IS_REFUND)) == VERSION_IS_DATED;
    struct version meant = keeps_complete(v, &g, g.n, arena);
    return g.is_cancelled || !says_the_same(&meant, &keeps_version(&g, g.best, arena)->v) ||
           (dates_record && v->ts != sheet_timing(s)->ts);
}

/* `was` is NULL for a new record. */
static void tell_record(struct machine *m, const struct effect_event *e, const struct sheet *was,
                        const struct sheet *now, Oneid__V1__Effect *out)
{
    struct standing after = standing_of(now, &m->scratch), before = {.state = STANDING_AWAITED};
    if (was)
        before = was == now ? after : standing_of(was, &m->scratch);
    out->stood = before.state == STANDING_STANDS;
    out->stands = after.state == STANDING_STANDS;
    out->amount_before = amount_of(m->o.schema, &before);
    out->amount_after = amount_of(m->o.schema, &after);
    out->is_moved = out->stood && out->stands && before.ts != after.ts;
    out->differs = was && after.state != STANDING_RETIRED &&
                   effect_differs(now, &e->record->version, &m->scratch);
}

/* A duplicate lacks a sheet if it has counted without its key, or for another side of an unlink. */
bool effect_find_sheet(struct machine *m, const struct effect_event *e, struct sheet *out)
{
    const struct record_message *r = e->record;
    struct sheet like = {.place = {r->version.ts, sheet_hash(r->event, r->key)},
                         .event = r->event,
                         .kind = SHEET_IDLE,
                         .key = r->key};
    struct book book;
    return e->person->rec.book && book_open(m, e->person->rec.book, &book) &&
           book_get(&book, &like, out);
}

struct bytes effect_tell(struct machine *m, const struct effect_event *e, struct arena *arena)
{
    Oneid__V1__Effect out = {GENERATED(effect), .is_told = true, .returned = e->returned,
                             .debt = e->debt};
    if (machine_rules(m) < RULES_IMPORTS)
        return bytes_of(NULL, 0);
    if (e->person && machine_rules(m) >= RULES_BALANCES)
        out.is_withheld = openings_is_withheld(m, e);
    if (e->person && !e->is_new)
        tell_overruled(m, e->command->facts, e->person->view, &out);
    if (e->person && records_is_keyed(e->record)) {
        const struct records_plan *plan = e->plan;
        struct sheet s;
        out.key = binary_of_bytes(e->record->key);
        if (plan)
            tell_record(m, e, plan->has_was ? &plan->was : NULL, &plan->now, &out);
        else if (effect_find_sheet(m, e, &s))
            tell_record(m, e, &s, &s, &out);
    }
    buf_reset(&m->row);
    generated_pack(&out.base, &m->row);
    return arena_copy(arena, buf_bytes(&m->row));
}
