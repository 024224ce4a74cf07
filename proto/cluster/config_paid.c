/* The derived fields of an event's `spread`, `carry` and `entries` (docs/reference/paid.md). */
#include "config_internal.h"

#include <base/coded.h>
#include <cluster/rules.h>

static bool has_amount(const struct schema_event *e)
{
    const struct schema_field *f = schema_field_by_name(e, bytes_of_str("amount"));
    return f && f->is_money;
}

static void add_derived(struct config_node at, struct schema_event *e, struct schema_field f)
{
    struct bytes name = bytes_of_str(f.name);
    f.is_derived = true;
    if (schema_indexed_field_by_name(e, name) || schema_any_field_by_name(e, name))
        config_fail(
            at, CODED(schema_field_exists, "expected another name: '%s' has a field '%s' already"),
            e->name, f.name);
    else if (schema_n_indexed(e) == EVENT_FIELDS_MAX)
        config_fail(
            at,
            CODED(schema_too_many_line_fields,
                  "expected at most %d numbers and enums in '%s', with those of 'spread' and "
                  "'carry': leave one out"),
            EVENT_FIELDS_MAX, e->name);
    else
        e->fields[e->n_fields + e->n_derived++] = f;
}

/* Then the schema needs the `spread: paid` that it gets later (cluster/schema_defaults.h). The
 * rules are checked afterwards. */
static bool earns_on_default_spread(struct config_node n, const struct schema_event *e)
{
    const struct config_node rules = config_get(n, "earn");
    if (config_exists(config_get(n, "spread")) || strcmp(e->name, "order") != 0 || !e->key ||
        !e->lines || schema_any_field_by_name(e + 1, bytes_of_str("paid")))
        return false;
    for (size_t i = 0; config_is_list(rules) && i < config_count(rules); i++) {
        struct bytes of;
        if (config_scalar(config_get(config_item(rules, i), "of"), &of, &(bool){false}) &&
            bytes_equal(of, bytes_of_str("line.paid")))
            return true;
    }
    return false;
}

static void read_spread(struct config_node n, const char *name, struct config_names *fields,
                        struct schema_event *e)
{
    struct schema_field f = {.name = name, .type = FIELD_NUMBER, .summed = true, .is_money = true};
    f.id = config_names_add(fields, n, f.name, true);
    if (strcmp(f.name, "true") == 0 || strcmp(f.name, "false") == 0)
        config_fail(n, CODED(schema_spread_needs_name,
                             "expected a name for the lines' new field: write 'spread: paid'"));
    else if (!e->lines || !has_amount(e) || !has_amount(e + 1))
        config_fail(n,
                    CODED(schema_spread_needs_amount,
                          "expected 'amount: money' in the fields and in the lines of '%s'"),
                    e->name);
    else
        add_derived(n, e + 1, f);
}

static void read_entries(struct config_node n, struct config_names *fields, struct schema *s,
                         const struct schema_event *e)
{
    const struct schema_event *entry = schema_reversal_of(s, e->id, REVERSAL_ENTRY);
    struct schema_field kind = {.name = "kind", .type = FIELD_ENUM};
    kind.id = config_names_add(fields, n, kind.name, true);
    if (!has_amount(e))
        config_fail(n, CODED(schema_needs_amount, "expected 'amount: money' in the fields of '%s'"),
                    e->name);
    else if (schema_any_field_by_name(e, bytes_of_str("entry")))
        config_fail(n, CODED(schema_entry_field_reserved,
                             "expected no field 'entry' in an event with entries"));
    else if (!entry)
        config_fail(n, CODED(schema_entries_name_too_long,
                             "expected a shorter name for an event with entries"));
    else
        add_derived(n, &s->events[entry - s->events], kind);
}

/* Lines that declare such an enum keep their own. */
static void read_carried(struct config_node n, struct schema *s, const struct schema_event *e)
{
    const char *name = config_name(n);
    const struct schema_field *f = schema_field_by_name(e, bytes_of_str(name));
    if (!f || f->type != FIELD_ENUM) {
        config_fail(n,
                    CODED(schema_needs_enum_field,
                          "expected a field of type enum: add '%s: enum' to the fields"),
                    name);
        return;
    }
    for (struct schema_event *to = s->events; to < s->events + s->n_events; to++) {
        const struct schema_field *own = schema_field_by_name(to, bytes_of_str(name));
        if (to->parent == e->id && !(own && own->type == FIELD_ENUM))
            add_derived(n, to, *f);
    }
}

void config_read_paid(struct config_node n, struct config_names *fields, struct schema *s,
                      struct schema_event *e)
{
    struct config_node spread = config_get(n, "spread"), carry = config_get(n, "carry"),
                       entries = config_get(n, "entries");
    struct config_node any = config_exists(spread)  ? spread
                             : config_exists(carry) ? carry
                                                    : entries;
    const bool is_implied = earns_on_default_spread(n, e);
    if (!config_exists(any) && !is_implied)
        return;
    if (!e->key) {
        config_fail(
            any,
            CODED(schema_option_needs_key,
                  "expected a 'key' in '%s': only a record has 'spread', 'carry' or 'entries'"),
            e->name);
        return;
    }
    s->has_paid_key = e->is_deriving = true;
    if (e->lines)
        e[1].is_deriving = true;
    if (is_implied) {
        schema_needs(s, RULES_ONE_MODEL);
        read_spread(config_get(n, "earn"), "paid", fields, e);
    } else if (config_exists(spread)) {
        read_spread(spread, config_name(spread), fields, e);
    }
    if (config_bool(entries, false))
        read_entries(entries, fields, s, e);
    if (!config_list(carry, "field", 0, EVENT_FIELDS_MAX))
        return;
    for (size_t i = 0; i < config_count(carry); i++)
        read_carried(config_item(carry, i), s, e);
}
