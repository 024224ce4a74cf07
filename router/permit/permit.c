#include <permit/permit.h>

#include "scoped.h"

#include <cluster/levels.h>
#include <cluster/schema_version.h>
#include <segment/joined.h>
#include <segment/suggestion.h>

enum { PARSE_ARENA_MAX = 16 << 20, LISTING_BITS = 40 };
enum verdict { UNDECIDED, VISIBLE, HIDDEN };

static bool sees(const struct grant *g, enum datum kind, const char *name)
{
    return grant_may_see(g, kind, bytes_of_str(name));
}

/* --- events --- */

static bool writes_ids(const struct grant *g, const struct schema *schema,
                       const struct named_identity *ids, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const struct schema_namespace *ns =
            schema->n_hashed > 0 ? schema_namespace_by_name(schema, ids[i].ns) : NULL;
        if (ns ? !grant_may_write_ids(g, ns) : !grant_may_write(g, DATUM_ID, ids[i].ns))
            return false;
    }
    return true;
}

static bool writes_any_id(const struct grant *g, const struct schema *schema)
{
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        if (grant_may_write_ids(g, &schema->namespaces[i]))
            return true;
    }
    return false;
}

static bool writes_traits(const struct grant *g, const struct named_value *values, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!grant_may_write(g, DATUM_TRAIT, values[i].name))
            return false;
    }
    return true;
}

static bool writes_names(const struct grant *g, enum datum kind, const struct bytes *names,
                         size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!grant_may_write(g, kind, names[i]))
            return false;
    }
    return true;
}

/* An unknown name writes nothing, and has its own refusal. */
static bool writes_consents(const struct grant *g, const struct schema *schema,
                            const struct event_message *e)
{
    for (size_t i = 0; i < e->n_consents; i++) {
        struct bytes name = e->consents[i].name;
        if (schema_consent_by_name(schema, name) && !grant_may_write(g, DATUM_CONSENT, name))
            return false;
    }
    return true;
}

bool permit_bars_coupons(const struct grant *g, const struct schema *schema,
                         const struct event_message *e)
{
    return g && (e->coupon.len > 0 || e->n_coupons > 0) && schema->coupons &&
           !grant_may_write(g, DATUM_EVENT, bytes_of_str(schema->coupons->name));
}

/* The first grant adds its event under one of two names. It then starts again, with a new test. */
static bool writes_grants(const struct grant *g, const struct schema *schema)
{
    const struct built_in_names *names = &BUILT_IN_NAMES[BUILT_IN_GRANT];
    if (schema->grants)
        return grant_may_write(g, DATUM_EVENT, bytes_of_str(schema->grants->name));
    return grant_may_write(g, DATUM_EVENT, bytes_of_str(names->usual)) ||
           grant_may_write(g, DATUM_EVENT, bytes_of_str(names->spare));
}

bool permit_bars_grant(const struct grant *g, const struct schema *schema,
                       const struct event_message *e)
{
    return g && event_has_grant(e) && schema->level_by && !writes_grants(g, schema);
}

/* NULL: none. */
static const char *forbidden_part(const struct grant *g, const struct schema *schema,
                                  const struct event_message *e)
{
    if (!writes_ids(g, schema, e->ids, e->n_ids) ||
        !writes_ids(g, schema, e->current, e->n_current))
        return CODED(word_ids, "ids");
    if (!writes_traits(g, e->traits, e->n_traits) ||
        !writes_traits(g, e->traits_remove, e->n_traits_remove) ||
        !writes_names(g, DATUM_TRAIT, e->traits_replace, e->n_traits_replace))
        return CODED(word_traits, "traits");
    if (!writes_traits(g, e->counters, e->n_counters))
        return CODED(word_counters, "counters");
    if (!writes_traits(g, e->spends, e->n_spends))
        return "spend";
    if (!writes_names(g, DATUM_TAG, e->tags_add, e->n_tags_add) ||
        !writes_names(g, DATUM_TAG, e->tags_remove, e->n_tags_remove))
        return CODED(word_tags, "tags");
    if (!writes_consents(g, schema, e))
        return "consent";
    if (e->profile && permit_bars_coupons(g, schema, e))
        return "coupon";
    if (e->profile && permit_bars_grant(g, schema, e))
        return "grant";
    return e->event.len == 0 || grant_may_write(g, DATUM_EVENT, e->event) ? NULL : "event";
}

/* The outcome of a spend tells the balance. */
static bool probes_balance(const struct grant *g, const struct schema *schema,
                           const struct event_message *e)
{
    for (size_t i = 0; i < e->n_spends; i++) {
        if (!grant_may_see(g, DATUM_TRAIT, e->spends[i].name))
            return true;
    }
    for (size_t i = 0; i < e->n_counters; i++) {
        const struct schema_trait *t = schema_trait_by_name(schema, e->counters[i].name);
        bool is_credit = e->counters[i].type == VALUE_INTEGER && e->counters[i].integer >= 0;
        if (t && t->has_min && !is_credit && !sees(g, DATUM_TRAIT, t->name))
            return true;
    }
    return false;
}

static enum error_code check_event(const struct grant *g, const struct schema *schema,
                                   const struct event_message *e, struct error *err)
{
    const char *part = forbidden_part(g, schema, e);
    if (part)
        return error_set(
            err, ERR_DENIED,
            CODED_AROUND(
                may_not_write_names, (1),
                "%s: the key may not write one of these names; add it to the key's write="),
            part);
    if (e->profile && !writes_any_id(g, schema))
        return error_set(
            err, ERR_DENIED,
            CODED(may_write_no_namespace,
                  "one_id: the key may write no namespace; add one to the key's write="));
    if (e->is_paid)
        return error_set(
            err, ERR_DENIED,
            CODED(paid_needs_unrestricted,
                  "paid: a spend without a test of the balance needs a key without restrictions"));
    if (probes_balance(g, schema, e))
        return error_set(
            err, ERR_DENIED,
            CODED(spend_needs_visible, "spend: it needs a key that may see the counter"));
    return ERR_OK;
}

bool permit_barred(const struct grant *g, const struct schema *schema, struct arena *arena,
                   struct bytes *out)
{
    struct buf ids = {0};
    for (size_t i = 0; g && i < schema->n_traits; i++) {
        const struct schema_trait *t = &schema->traits[i];
        if (t->merge == MERGE_SUM && !grant_may_write(g, DATUM_TRAIT, bytes_of_str(t->name)))
            buf_put_u32(&ids, t->id);
    }
    *out = ids.len ? arena_copy(arena, buf_bytes(&ids)) : bytes_of(NULL, 0);
    bool ok = out->len == ids.len;
    buf_free(&ids);
    return ok;
}

bool permit_namespaces(const struct grant *g, const struct schema *schema, struct arena *arena,
                       struct bytes *out)
{
    struct buf ids = {0};
    for (size_t i = 0; g && i < schema->n_namespaces; i++) {
        if (grant_may_write_ids(g, &schema->namespaces[i]))
            buf_put_u32(&ids, schema->namespaces[i].id);
    }
    size_t len = ids.len == schema->n_namespaces * sizeof(uint32_t) ? 0 : ids.len;
    *out = len ? arena_copy(arena, buf_bytes(&ids)) : bytes_of(NULL, 0);
    buf_free(&ids);
    return out->len == len;
}

bool permit_effect(const struct grant *g, const struct schema *schema,
                   const struct event_message *e)
{
    if (!grant_hides(g))
        return true;
    for (size_t i = 0; i < e->n_traits; i++) {
        if (!grant_may_see(g, DATUM_TRAIT, e->traits[i].name))
            return false;
    }
    const struct schema_event *declared = schema_event_by_name(schema, e->event);
    if (!declared || !declared->key)
        return true;
    for (size_t i = 0; i < schema->n_traits; i++) {
        if (schema->traits[i].merge == MERGE_SUM && !sees(g, DATUM_TRAIT, schema->traits[i].name))
            return false;
    }
    return sees(g, DATUM_EVENT, declared->name);
}

/* --- requests --- */

static enum error_code check_history(const struct grant *g, const struct schema *schema,
                                     const struct request *q, struct error *err)
{
    for (size_t i = 0; i < q->n_events && !q->with_last; i++) {
        const struct schema_event *e = schema_event_by_name(schema, q->events[i]);
        if (e && !sees(g, DATUM_EVENT, e->name))
            return error_set(err, ERR_DENIED,
                             CODED(may_not_see_event, "event: the key may not see '%s'"), e->name);
    }
    return ERR_OK;
}

enum error_code permit_request(const struct grant *g, const struct schema *schema,
                               const struct request *q, struct error *err)
{
    if (!g)
        return ERR_OK;
    bool is_scoped = grant_is_scoped(g);
    if (is_scoped && scoped_check(g, schema, q, err) != ERR_OK)
        return ERR_DENIED;
    /* A gateway relays only the scope with graphs and reveals, and hides their fields itself. */
    bool sees_whole_people = is_scoped && !grant_hides(g);
    /* Only a scope keeps a restricted key from everybody's campaigns. */
    const bool is_open = request_is(q->type, REQUEST_IS_OPEN) &&
                         (is_scoped || !request_is(q->type, REQUEST_IS_OF_CAMPAIGNS));
    if (!is_open && !sees_whole_people)
        return error_set(err, ERR_DENIED,
                         CODED(needs_unrestricted_key, "%s needs an unrestricted key"),
                         request_name(q->type));
    switch ((int)q->type) {
    case REQUEST_ADJUST_TRIAL:
    case REQUEST_ADJUST:
    case REQUEST_INGEST:
        return check_event(g, schema, q->event, err);
    case REQUEST_PROFILE:
        if (q->aspect == ASPECT_PROFILE || q->aspect == ASPECT_STATEMENT ||
            q->aspect == ASPECT_CONSENT || (q->aspect == ASPECT_GRAPH && sees_whole_people))
            return ERR_OK;
        return error_set(err, ERR_DENIED,
                         CODED(links_need_unrestricted,
                               "links, previews and receipts need an unrestricted key"));
    case REQUEST_HISTORY:
        return check_history(g, schema, q, err);
    case REQUEST_WATCH: /* by name: the journal also has the transitions of earlier definitions */
        if (grant_may_watch(g, q->name))
            return ERR_OK;
        return error_set(err, ERR_DENIED,
                         CODED(may_not_watch_segment,
                               "the key may not watch this segment; add it to the key's watch="));
    default:
        return ERR_OK;
    }
}

/* --- expressions --- */

/* NULL stands for the level. */
static bool sees_trait(const struct grant *g, const struct schema_trait *t)
{
    return t && !levels_is_column(t) ? sees(g, DATUM_TRAIT, t->name) : sees(g, DATUM_LEVEL, "");
}

/* Of the node alone, without its children. */
static bool sees_term(struct permit_view *v, const struct expr *e)
{
    const struct grant *g = v->grant;
    switch (e->kind) {
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_NOT:
    case EXPR_CONST:
    case EXPR_COMPARE:
        return true;
    case EXPR_TAG:
        return grant_may_see(g, DATUM_TAG, e->name);
    case EXPR_CHANNEL:
        return sees(g, DATUM_CHANNELS, "");
    case EXPR_HAS:
        return grant_may_see_ids(g, e->ns);
    case EXPR_CONSENT:
        return sees(g, DATUM_CONSENT, e->consent->name);
    case EXPR_SEGMENT:
        return permit_segment(v, e->name);
    case EXPR_EXISTS:
    case EXPR_EXPIRING:
    case EXPR_VALUES:
    case EXPR_RANGE:
        return sees_trait(g, e->trait);
    case EXPR_COUNT:
    case EXPR_SUM:
    case EXPR_FIRST:
    case EXPR_LAST:
        return sees(g, DATUM_EVENT, e->event->name);
    }
    return false;
}

/* Of the node alone, without its operands. */
static bool sees_part(struct permit_view *v, const struct measure *m)
{
    switch (m->kind) {
    case MEASURE_TRAIT:
        return sees_trait(v->grant, m->trait);
    case MEASURE_LEVEL:
        return sees(v->grant, DATUM_LEVEL, "");
    case MEASURE_EXPIRING:
        return sees_term(v, m->condition);
    case MEASURE_EVENTS:
    case MEASURE_OF_EVENT:
        return sees(v->grant, DATUM_EVENT, m->events.event->name);
    case MEASURE_IDS:
        return grant_may_see_ids(v->grant, m->ns);
    case MEASURE_COMPUTED:
        return permit_trait(v, m->text);
    case MEASURE_BUCKET: /* a hash of the One-ID, which every key sees */
    case MEASURE_CONSTANT:
    case MEASURE_TODAY:
    case MEASURE_NOW:
    case MEASURE_CONDITION:
    case MEASURE_AT:
    case MEASURE_CASE:
    case MEASURE_TOTAL:
    case MEASURE_JOIN:
    case MEASURE_NEAREST:
    case MEASURE_ADD:
    case MEASURE_SUBTRACT:
    case MEASURE_MULTIPLY:
    case MEASURE_DIVIDE:
        FUNCTION_LIST(FUNCTION_CASE)
        return true;
    }
    return false;
}

/* A row's name, and whether there is a row, go with the field that has its key. */
static bool sees_join(void *grant, struct expr_join join)
{
    const struct grant *g = *(const struct grant **)grant;
    if (join.column && join.column == &join.table->columns[TABLE_NAME_COLUMN])
        return !grant_masks_column(g, join.column);
    return !join.column || grant_reads_column(g, join.column);
}

struct search {
    struct permit_view *view;
    uint32_t column; /* of the node that was looked at last */
};

static bool visit_term(void *ctx, const struct expr *e)
{
    struct search *s = ctx;
    s->column = e->column;
    return sees_term(s->view, e) && expr_own_joins(e, sees_join, (void *)&s->view->grant);
}

static bool visit_part(void *ctx, const struct measure *m)
{
    struct search *s = ctx;
    s->column = m->column;
    return sees_part(s->view, m) && measure_own_joins(m, sees_join, (void *)&s->view->grant);
}

/* Of `e`, or of `m` if that is NULL. */
static enum error_code check_tree(struct permit_view *v, const struct expr *e,
                                  const struct measure *m, struct error *err)
{
    struct search s = {.view = v};
    struct measure_walk walk = {.term = visit_term, .measure = visit_part, .ctx = &s};
    if (!grant_hides(v->grant) || (e ? expr_walk(e, &walk) : measure_walk(m, &walk)))
        return ERR_OK;
    return error_set(
        err, ERR_DENIED,
        CODED(term_uses_hidden, "column %u: the term uses data that the key may not see"),
        s.column);
}

static bool sees_entry(struct permit_view *v, const struct catalogue_entry *e, uint8_t *verdict)
{
    const struct segment *s = e->segment;
    if (*verdict == UNDECIDED)
        *verdict =
            e->code == ERR_OK && check_tree(v, segment_expr(s), segment_measure(s), NULL) == ERR_OK
                ? VISIBLE
                : HIDDEN;
    return *verdict == VISIBLE;
}

bool permit_segment(struct permit_view *v, struct bytes name)
{
    if (!grant_hides(v->grant))
        return true;
    const struct catalogue_entry *e = v->catalogue ? catalogue_find(v->catalogue, name) : NULL;
    return e && sees_entry(v, e, &v->verdicts[e - v->catalogue->entries]);
}

bool permit_trait(struct permit_view *v, struct bytes name)
{
    if (!grant_hides(v->grant))
        return true;
    const struct catalogue_entry *e =
        v->catalogue ? catalogue_find_trait(v->catalogue, name) : NULL;
    return e && sees_entry(v, e, &v->trait_verdicts[e - v->catalogue->traits]);
}

static const struct measure *visible_trait(const void *ctx, struct bytes name)
{
    struct permit_view *v = (struct permit_view *)(uintptr_t)ctx;
    const struct measure *m = v->catalogue ? catalogue_trait(v->catalogue, name) : NULL;
    if (!m || permit_trait(v, name))
        return m;
    v->has_named_hidden = true;
    return NULL;
}

static void suggest_visible(const void *ctx, struct suggestion *s)
{
    struct permit_view *v = (struct permit_view *)(uintptr_t)ctx;
    for (size_t i = 0; v->catalogue && i < v->catalogue->n_traits; i++) {
        const struct catalogue_entry *e = &v->catalogue->traits[i];
        if (e->code == ERR_OK && segment_automation(e->segment).len == 0 &&
            permit_trait(v, segment_name(e->segment)))
            suggestion_add(s, segment_name(e->segment));
    }
}

struct expr_scope permit_scope(struct permit_view *v, const struct schema *fallback)
{
    return (struct expr_scope){catalogue_scope(v->catalogue, fallback).schema, visible_trait, v,
                               suggest_visible, catalogue_reads_lines(v->catalogue)};
}

enum error_code permit_parsed(const struct permit_view *v, enum error_code code, struct error *err)
{
    if (!v->has_named_hidden)
        return code;
    return error_set(err, ERR_DENIED,
                     CODED(trait_uses_hidden,
                           "a computed trait in the text uses data that the key may not see"));
}

enum error_code permit_expr(struct permit_view *v, const struct expr *e, struct error *err)
{
    return permit_parsed(v, check_tree(v, e, NULL, err), err);
}

enum error_code permit_measure(struct permit_view *v, const struct measure *m, struct error *err)
{
    return permit_parsed(v, check_tree(v, NULL, m, err), err);
}

/* --- columns --- */

static bool sees_event_field(const struct grant *g, const struct schema *schema, struct bytes text)
{
    struct arena scratch;
    struct expr_field field;
    arena_init(&scratch, PARSE_ARENA_MAX);
    bool is_visible = expr_parse_field(text, schema, &scratch, &field, NULL) == ERR_OK &&
                      sees(g, DATUM_EVENT, field.event->name) && sees_join((void *)&g, field.join);
    arena_close(&scratch);
    return is_visible;
}

/* A trait may be named "tags" or "channels": then both meanings must be visible. */
static bool sees_column(const struct grant *g, const struct schema *schema, struct bytes text)
{
    const struct schema_trait *trait = schema_trait_by_name(schema, text);
    if (trait && !sees(g, DATUM_TRAIT, trait->name))
        return false;
    if (bytes_equal(text, bytes_of_str("level")))
        return sees(g, DATUM_LEVEL, "");
    if (bytes_equal(text, bytes_of_str("tags")))
        return sees(g, DATUM_TAG, "");
    if (bytes_equal(text, bytes_of_str("channels")))
        return sees(g, DATUM_CHANNELS, "");
    return trait || sees_event_field(g, schema, text);
}

enum error_code permit_column(const struct grant *g, const struct schema *schema, struct bytes text,
                              struct error *err)
{
    if (!grant_hides(g) || sees_column(g, schema, text))
        return ERR_OK;
    return error_set(err, ERR_DENIED,
                     CODED(may_not_see_fields, "the key may not see one of the requested fields"));
}

uint64_t permit_listing(const struct grant *g, uint64_t listing)
{
    if (!g || listing == 0)
        return listing;
    return grant_digest(g) >> LISTING_BITS << LISTING_BITS |
           listing % (UINT64_C(1) << LISTING_BITS);
}
