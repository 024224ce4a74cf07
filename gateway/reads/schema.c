/* The running cluster's schema as JSON. Routers deny the schema to a restricted caller, so the
 * gateway asks in its own name, and leaves out what the caller may not see. */
#include "ask.h"
#include "coupons.h"

#include <base/iso_time.h>
#include <cluster/hashed.h>
#include <cluster/inherit.h>
#include <cluster/levels.h>
#include <cluster/schema_version.h>
#include <formats/schema_history.h>
#include <proto/grant.h>
#include <reads/reads.h>
#include <segment/function_list.h>
#include <base/coded.h>

enum { HISTORY_DEFAULT = 20 };

static const char *const NORMALIZE_NAMES[] = {[NORMALIZE_NONE] = "none",
                                              [NORMALIZE_LOWER] = "lower",
                                              [NORMALIZE_PHONE] = "phone",
                                              [NORMALIZE_EMAIL] = "email"};
static const char *const TRAIT_TYPES[] = {
    [TRAIT_ENUM] = "enum",     [TRAIT_STRING] = "string",   [TRAIT_DATE] = "date",
    [TRAIT_NUMBER] = "number", [TRAIT_COUNTER] = "counter", [TRAIT_SET] = "set"};
static const char *const FIELD_TYPES[] = {
    [FIELD_NUMBER] = "number", [FIELD_ENUM] = "enum", [FIELD_TEXT] = "text"};

static void emit_table_of(struct emit *e, const struct schema_table *t)
{
    if (t)
        emit_string(e, "table", t->name);
}

static void emit_identities(struct emit *e, const struct schema *s, const struct grant *g)
{
    emit_array(e, "identities");
    for (size_t i = 0; i < s->n_namespaces; i++) {
        const struct schema_namespace *ns = &s->namespaces[i];
        if (!grant_may_see_ids(g, ns))
            continue;
        emit_object(e, NULL);
        emit_string(e, "name", ns->name);
        emit_string(e, "normalize", NORMALIZE_NAMES[ns->normalize]);
        if (ns->country && hashed_national(ns, bytes_of_str("+8613800138000")).len == 0)
            emit_bool(e, "abroad", true);
        if (ns->is_walk_in)
            emit_bool(e, "walk_in", true);
        if (ns->keeps_newest)
            emit_bool(e, "current", true);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_traits(struct emit *e, const struct schema *s, const struct grant *g)
{
    emit_array(e, "traits");
    for (size_t i = 0; i < s->n_traits; i++) {
        const struct schema_trait *t = &s->traits[i];
        if (!grant_may_see(g, DATUM_TRAIT, bytes_of_str(t->name)))
            continue;
        emit_object(e, NULL);
        emit_string(e, "name", t->name);
        emit_string(e, "type", TRAIT_TYPES[t->type]);
        emit_bool(e, "ledger", t->has_ledger);
        if (t->merge == MERGE_LATEST)
            emit_bool(e, "latest", true);
        if (t->merge == MERGE_SOURCE_PRIORITY)
            emit_bool(e, "ranked", true);
        if (t->coupon)
            coupons_emit_terms(e, "coupon", t, g);
        if (t->is_birthday)
            emit_bool(e, "birthday", true);
        if (t->has_min)
            emit_unsigned(e, "min", 0);
        if (t->pending_days)
            emit_unsigned(e, "pending_days", t->pending_days);
        if (t->waits_from_earned)
            emit_string(e, "pending_from", "earned");
        emit_table_of(e, t->table);
        emit_end(e);
    }
    emit_end(e);
}

/* `event` NULL: an empty array. */
static void emit_fields(struct emit *e, const char *key, const struct schema_event *event)
{
    emit_array(e, key);
    for (size_t i = 0; event && i < event->n_fields + event->n_texts; i++) {
        const struct schema_field *f =
            i < event->n_fields ? &event->fields[i] : &event->texts[i - event->n_fields];
        emit_object(e, NULL);
        emit_string(e, "name", f->name);
        emit_string(e, "type", FIELD_TYPES[f->type]);
        emit_bool(e, "summed", f->summed);
        if (f->is_charge)
            emit_bool(e, "charge", true);
        emit_table_of(e, f->table);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_key_parts(struct emit *e, const struct schema_event *event)
{
    emit_array(e, "key_parts");
    for (size_t i = 0; i < event->n_scopes; i++)
        emit_string(e, NULL, event->scopes[i].field->name);
    emit_string(e, NULL, schema_any_field_by_id(event, event->key)->name);
    emit_end(e);
}

static bool earns(const struct schema_event *event, const struct schema_trait *t)
{
    for (size_t i = 0; i < event->n_earn && event->earn[i].counter; i++) {
        if (event->earn[i].counter->id == t->id)
            return true;
    }
    return false;
}

static void emit_earns(struct emit *e, const struct schema *s, const struct schema_event *event,
                       const struct grant *g)
{
    emit_array(e, "earns");
    for (const struct schema_trait *t = s->traits; t < s->traits + s->n_traits; t++) {
        if (earns(event, t) && grant_may_see(g, DATUM_TRAIT, bytes_of_str(t->name)))
            emit_string(e, NULL, t->name);
    }
    emit_end(e);
}

static void emit_derived(struct emit *e, const struct schema *s, const struct schema_event *event)
{
    const struct schema_field *share = event->lines ? schema_spread_field(event + 1) : NULL;
    const struct schema_event *voids = schema_reversal_of(s, event->id, REVERSAL_VOID);
    if (share)
        emit_string(e, "spread", share->name);
    if (schema_reversal_of(s, event->id, REVERSAL_ENTRY))
        emit_bool(e, "entries", true);
    if (!voids || voids->n_derived == 0)
        return;
    emit_array(e, "carry");
    for (size_t i = voids->n_fields; i < schema_n_indexed(voids); i++)
        emit_string(e, NULL, voids->fields[i].name);
    emit_end(e);
}

static void emit_inherit(struct emit *e, const struct inherit *rule, const struct grant *g)
{
    emit_object(e, "inherit");
    emit_object(e, "fields");
    for (const struct inherit_pair *p = rule->pairs; p < rule->pairs + rule->n; p++) {
        if (grant_may_see(g, DATUM_TRAIT, bytes_of_str(p->trait->name)))
            emit_string(e, p->field->name, p->trait->name);
    }
    emit_end(e);
    emit_string(e, "from", iso_time_date(rule->from).text);
    emit_end(e);
}

static void emit_events(struct emit *e, const struct schema *s, const struct grant *g)
{
    emit_array(e, "events");
    for (size_t i = 0; i < s->n_events; i++) {
        const struct schema_event *event = &s->events[i];
        if (event->parent || !grant_may_see(g, DATUM_EVENT, bytes_of_str(event->name)))
            continue;
        emit_object(e, NULL);
        emit_string(e, "name", event->name);
        emit_fields(e, "fields", event);
        emit_fields(e, "lines", event->lines ? schema_event_by_id(s, event->lines) : NULL);
        emit_bool(e, "counted", event->counted);
        emit_unsigned(e, "keep_days", event->keep_days);
        emit_unsigned(e, "history_days", event->history_days);
        if (event->key)
            emit_string(e, "key", schema_any_field_by_id(event, event->key)->name);
        if (event->n_scopes > 0)
            emit_key_parts(e, event);
        if (event->n_earn > 0)
            emit_earns(e, s, event, g);
        if (event->is_deriving)
            emit_derived(e, s, event);
        if (event->inherit)
            emit_inherit(e, event->inherit, g);
        if (event->is_rated) {
            emit_object(e, "rated");
            emit_string(e, "from", iso_time_date(event->rated_from).text);
            emit_end(e);
        }
        emit_end(e);
    }
    emit_end(e);
}

static void emit_levels(struct emit *e, const struct schema *s, const struct grant *g)
{
    size_t n = grant_may_see(g, DATUM_LEVEL, bytes_of_str("")) ? s->n_levels : 0;
    emit_array(e, "levels");
    for (size_t i = 0; i < n; i++) {
        emit_object(e, NULL);
        emit_string(e, "name", s->levels[i].name);
        emit_integer(e, "from", s->levels[i].at_least);
        if (i >= levels_n_steps(s))
            emit_bool(e, "paid", true);
        emit_end(e);
    }
    emit_end(e);
    const struct level_rules *rules = s->level_rules;
    if (n == 0 || !rules)
        return;
    emit_object(e, "level_rules");
    emit_bool(e, "keep", rules->keeps);
    if (rules->rolls)
        emit_bool(e, "rolling", true);
    if (rules->n_cards > 0) {
        emit_array(e, "cards");
        for (size_t i = 0; i < rules->n_cards; i++)
            emit_string(e, NULL, rules->cards[i].name);
        emit_end(e);
    }
    if (rules->given && grant_may_see(g, DATUM_TRAIT, bytes_of_str(rules->given->name)) &&
        grant_may_see(g, DATUM_TRAIT, bytes_of_str(rules->given_until->name))) {
        emit_string(e, "given", rules->given->name);
        emit_string(e, "given_until", rules->given_until->name);
    }
    emit_end(e);
}

static void emit_consents(struct emit *e, const struct schema *s, const struct grant *g)
{
    emit_array(e, "consents");
    for (size_t i = 0; i < s->n_consents; i++) {
        if (grant_may_see(g, DATUM_CONSENT, bytes_of_str(s->consents[i].name)))
            emit_string(e, NULL, s->consents[i].name);
    }
    emit_end(e);
}

static void emit_table(struct emit *e, const struct schema_table *t, const struct grant *g)
{
    emit_object(e, NULL);
    emit_string(e, "name", t->name);
    emit_array(e, "for");
    for (size_t i = 0; i < t->n_bound; i++) {
        if (grant_sees_bound(g, t->bound[i]))
            emit_text(e, NULL, t->bound[i]);
    }
    emit_end(e);
    emit_array(e, "columns");
    for (const struct schema_column *c = t->columns + 1; c < t->columns + t->n_columns; c++) {
        if (!grant_reads_column(g, c))
            continue;
        emit_object(e, NULL);
        emit_string(e, "name", c->name);
        emit_string(e, "type", cell_type_name(c->type));
        emit_end(e);
    }
    emit_end(e);
    if (t->lat && grant_reads_column(g, t->lat) && grant_reads_column(g, t->lon)) {
        emit_array(e, "place");
        emit_string(e, NULL, t->lat->name);
        emit_string(e, NULL, t->lon->name);
        emit_end(e);
    }
    emit_bool(e, "copied", t->is_copied);
    emit_end(e);
}

static void emit_tables(struct emit *e, const struct schema *s, const struct grant *g)
{
    emit_array(e, "tables");
    for (size_t i = 0; i < s->n_tables; i++) {
        if (grant_reads_table(g, &s->tables[i]))
            emit_table(e, &s->tables[i], g);
    }
    emit_end(e);
}

static void emit_functions(struct emit *e)
{
    emit_array(e, "functions");
#define X(kind, name, ...) emit_string(e, NULL, name);
    FUNCTION_LIST(X)
#undef X
    emit_end(e);
}

static void write_schema(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    const struct schema_version *v = a->ctx;
    const struct schema *s = schema_version_schema(v);
    const struct grant *g = exchange_limits(a->x)->grant;
    (void)r;
    emit_object(e, NULL);
    emit_unsigned(e, "version", v->number);
    emit_string(e, "timezone", v->config->timezone);
    emit_string(e, "today", iso_time_date(clock_day_of_ms(clock_wall_ms())).text);
    if (s->currency)
        emit_string(e, "currency", s->currency);
    emit_identities(e, s, g);
    emit_traits(e, s, g);
    emit_events(e, s, g);
    static const char *const KEYS[BUILT_INS] = {"step_event", "coupon_event", "grant_event",
                                                "message_event", "campaign_step_event"};
    for (enum built_in kind = 0; kind < BUILT_INS; kind++) {
        const struct schema_event *event = schema_built_in(s, kind);
        if (event && grant_may_see(g, DATUM_EVENT, bytes_of_str(event->name)))
            emit_string(e, KEYS[kind], event->name);
    }
    emit_levels(e, s, g);
    if (s->n_consents > 0)
        emit_consents(e, s, g);
    if (s->n_tables > 0)
        emit_tables(e, s, g);
    emit_functions(e);
    emit_end(e);
}

static void parse_schema(struct ask *a, const struct oneid_result *r)
{
    const struct oneid_schema *live = oneid_result_schema(r);
    struct schema_version *v = NULL;
    struct error err;
    if (schema_version_open_with(live->version, bytes_of_str(live->text),
                                 bytes_of_str(live->built_in_events), &v, &err) != ERR_OK) {
        exchange_fail(
            a->x, 503, "unavailable",
            CODED_AROUND(gateway_schema_unreadable, (1), "the gateway cannot read the schema: %s"),
            err.msg);
    } else if (grant_check(exchange_limits(a->x)->grant, schema_version_schema(v), &err)) {
        exchange_fail(a->x, 403, "forbidden",
                      CODED_AROUND(key_blocked, (1), "the key is blocked: %s"), err.msg);
    } else {
        a->ctx = v;
        ask_answer(a, r);
    }
    schema_version_drop(v);
}

void reads_schema(struct exchange *x)
{
    struct ask *a = ask_begin(x, "");
    if (!a)
        return;
    a->delay = parse_schema;
    ask_call(a, oneid_schema_get(exchange_gateway(x)->client, 0), write_schema);
}

static void write_history(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    schema_history_emit(e, oneid_result_schema_history(r),
                        a->query.limit ? a->query.limit : HISTORY_DEFAULT);
}

void reads_schema_history(struct exchange *x)
{
    if (grant_hides(exchange_limits(x)->grant)) {
        exchange_fail(
            x, 403, "forbidden",
            CODED(schema_history_restricted,
                  "the schema's history names all fields, so it needs a source or an account "
                  "without `fields` and `mask`"));
        return;
    }
    struct ask *a = ask_begin(x, "limit");
    if (a)
        ask_call(a, oneid_schema_history(exchange_gateway(x)->client, 0), write_history);
}
