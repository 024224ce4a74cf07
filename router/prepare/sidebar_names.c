#include "sidebar_names.h"

#include <segment/suggestion.h>

static const char *const PARTS[] = {"one_id",   "identities", "current", "traits", "tags",
                                    "counters", "channels",   "metrics", "level",  "consents"};
static const char *const SECTIONS[] = {"segments", "history", "statement", "coupons"};

static bool sees(const struct grant *g, enum datum kind, const char *name)
{
    return grant_may_see(g, kind, bytes_of_str(name));
}

bool sidebar_is_in_profile(const struct grant *g, const struct schema *schema, struct bytes name)
{
    for (size_t i = 0; i < sizeof PARTS / sizeof *PARTS; i++) {
        if (bytes_equal(name, bytes_of_str(PARTS[i])))
            return true;
    }
    if (schema->level_by &&
        (bytes_equal(name, bytes_of_str("cards")) || bytes_equal(name, bytes_of_str("grants"))))
        return true;
    if (schema_trait_by_name(schema, name) && grant_may_see(g, DATUM_TRAIT, name))
        return true;
    if (schema_event_by_name(schema, name) && grant_may_see(g, DATUM_EVENT, name))
        return true;
    const struct schema_namespace *ns = schema_namespace_by_name(schema, name);
    return ns ? grant_may_see_ids(g, ns)
              : !grant_hides(g) && bytes_equal(name, bytes_of_str(NAMESPACE_FORMER_NAME));
}

/* Lines are visible with their event, so they stay behind it. */
bool sidebar_visible_schema(const struct grant *g, const struct schema *schema, struct arena *arena,
                            struct schema *out)
{
    *out = (struct schema){
        .namespaces = arena_alloc(arena, (schema->n_namespaces + 1) * sizeof *out->namespaces),
        .traits = arena_alloc(arena, (schema->n_traits + 1) * sizeof *out->traits),
        .events = arena_alloc(arena, (schema->n_events + 1) * sizeof *out->events),
        .consents = arena_alloc(arena, (schema->n_consents + 1) * sizeof *out->consents)};
    if (!out->namespaces || !out->traits || !out->events || !out->consents)
        return false;
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        if (grant_may_see_ids(g, &schema->namespaces[i]))
            out->namespaces[out->n_namespaces++] = schema->namespaces[i];
    }
    for (size_t i = 0; i < schema->n_traits; i++) {
        if (sees(g, DATUM_TRAIT, schema->traits[i].name))
            out->traits[out->n_traits++] = schema->traits[i];
    }
    for (size_t i = 0; i < schema->n_events; i++) {
        if (sees(g, DATUM_EVENT, schema->events[i].name))
            out->events[out->n_events++] = schema->events[i];
    }
    for (size_t i = 0; i < schema->n_consents; i++) {
        if (!sees(g, DATUM_CONSENT, schema->consents[i].name))
            continue;
        out->consents[out->n_consents] = schema->consents[i];
        out->consents[out->n_consents++].n_channels = 0; /* some may be hidden */
    }
    out->tables = schema->tables;
    out->n_tables = schema->n_tables;
    if (sees(g, DATUM_LEVEL, "")) {
        out->level_by = schema->level_by;
        out->level_rules = schema->level_rules;
        out->levels = schema->levels;
        out->n_levels = schema->n_levels;
    }
    return true;
}

static void offer_events(struct suggestion *s, const struct grant *g, const struct schema *schema)
{
    for (size_t i = 0; i < schema->n_events; i++) {
        if (sees(g, DATUM_EVENT, schema->events[i].name))
            suggestion_add(s, bytes_of_str(schema->events[i].name));
    }
}

struct bytes sidebar_suggest_event(const struct grant *g, const struct schema *schema,
                                   struct bytes name)
{
    struct suggestion s = {.wanted = name};
    offer_events(&s, g, schema);
    return s.best;
}

struct bytes sidebar_suggest(struct permit_view *v, const struct schema *schema, struct bytes name)
{
    struct suggestion s = {.wanted = name};
    for (size_t i = 0; i < schema->n_traits; i++) {
        if (sees(v->grant, DATUM_TRAIT, schema->traits[i].name))
            suggestion_add(&s, bytes_of_str(schema->traits[i].name));
    }
    for (size_t i = 0; i < v->catalogue->n_traits; i++) {
        struct bytes computed = segment_name(v->catalogue->traits[i].segment);
        if (catalogue_automation(v->catalogue, computed).len == 0 && permit_trait(v, computed))
            suggestion_add(&s, computed);
    }
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        if (grant_may_see_ids(v->grant, &schema->namespaces[i]))
            suggestion_add(&s, bytes_of_str(schema->namespaces[i].name));
    }
    offer_events(&s, v->grant, schema);
    for (size_t i = 0; i < sizeof PARTS / sizeof *PARTS; i++)
        suggestion_add(&s, bytes_of_str(PARTS[i]));
    for (size_t i = 0; i < sizeof SECTIONS / sizeof *SECTIONS; i++)
        suggestion_add(&s, bytes_of_str(SECTIONS[i]));
    return s.best;
}
