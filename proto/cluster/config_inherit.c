#include "config_internal.h"

#include <base/coded.h>
#include <cluster/inherit.h>

static bool is_key_part(const struct schema_event *e, const struct schema_field *f)
{
    for (size_t i = 0; i < e->n_scopes; i++) {
        if (e->scopes[i].field == f)
            return true;
    }
    return false;
}

static struct inherit_pair read_pair(struct config_node key, struct config_node value,
                                     const struct schema *s, const struct schema_event *e)
{
    const char *field = config_name(key), *trait = config_name(value);
    struct inherit_pair p = {schema_field_by_name(e, bytes_of_str(field)),
                             schema_trait_by_name(s, bytes_of_str(trait))};
    if (!p.field || p.field->type != FIELD_ENUM)
        config_fail(key,
                    CODED(schema_needs_enum_field,
                          "expected a field of type enum: add '%s: enum' to the fields"),
                    field);
    else if (is_key_part(e, p.field))
        config_fail(key,
                    CODED(inherit_key_part, "expected a field outside the key: '%s' identifies the "
                                            "record, so give it a 'key_default' instead"),
                    field);
    else if (!p.trait || p.trait->type != TRAIT_ENUM)
        config_fail(value,
                    CODED(inherit_needs_enum_trait,
                          "expected a trait of type enum: declare '%s' as one under 'traits'"),
                    trait);
    return p;
}

void config_read_inherit(struct config_node n, struct schema *s, struct schema_event *e)
{
    /* @keys events.NAME.inherit: See [commission](docs/reference/commission.md).
     * @key fields: Each enum field with the enum trait that fills it, such as `{guide: guide}`.
     * @key from: A date. Records of earlier days inherit nothing. */
    static const struct config_key KEYS[] = {{"fields", true}, {"from", true}};
    if (!config_map(n, KEYS, 2))
        return;
    if (!e->key)
        config_fail(
            n, CODED(inherit_needs_key, "expected a 'key' in '%s': only a record has 'inherit'"),
            e->name);
    struct config_node fields = config_get(n, "fields");
    struct inherit *rule = config_doc_alloc(n.doc, 1, sizeof *rule);
    if (!rule || !config_free_map(fields, "field", 1, EVENT_FIELDS_MAX) || !config_doc_ok(n.doc))
        return;
    rule->from = config_read_day(config_get(n, "from"));
    rule->n = config_count(fields);
    for (size_t i = 0; i < rule->n; i++)
        rule->pairs[i] = read_pair(config_pair_key(fields, i), config_pair_value(fields, i), s, e);
    e->inherit = rule;
    s->has_loyalty = true;
}
