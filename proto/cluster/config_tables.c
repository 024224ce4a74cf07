/* The section `tables`: look-up tables, and the fields and traits that hold their keys. */
#include "config_internal.h"

#include <base/coded.h>
#include <cluster/tables.h>

enum { BOUND_MAX = 64, BOUND_LEN_MAX = 2 * NAME_MAX_LEN + 8 };

/* --- columns --- */

/* A row in JSON has these keys beside its columns. */
static bool is_reserved(const char *name)
{
    static const char *const WORDS[] = {"key",     "name",       "version",
                                        "updated", "if_version", "delete"};
    for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS; i++) {
        if (strcmp(name, WORDS[i]) == 0)
            return true;
    }
    return false;
}

static void read_columns(struct config_node n, struct schema_table *t)
{
    static const char *const TYPES[] = {"enum", "number", "date", "text", "list"};
    size_t count = config_free_map(n, "column", 0, TABLE_COLUMNS_MAX) ? config_count(n) : 0;
    struct config_names names = config_names_of(n.doc, NAME_COLUMN, count + 1);
    struct schema_column *columns = config_doc_alloc(n.doc, count + 1, sizeof *columns);
    if (!columns)
        return;
    columns[TABLE_NAME_COLUMN] =
        (struct schema_column){"name", config_names_add(&names, n, "name", false), CELL_TEXT, t};
    for (size_t i = 0; i < count; i++) {
        struct config_node key = config_pair_key(n, i);
        const char *name = config_name(key);
        if (is_reserved(name))
            config_fail(key,
                        CODED(table_column_reserved,
                              "expected another name for a column: every row has '%s' already"),
                        name);
        size_t type = config_choice(config_pair_value(n, i), TYPES, CELL_LIST, 0);
        columns[i + 1] = (struct schema_column){name, config_names_add(&names, key, name, true),
                                                (enum cell_type)(CELL_ENUM + type), t};
    }
    t->columns = columns;
    t->n_columns = count + 1;
}

static const struct schema_column *read_degrees(struct config_node n, const struct schema_table *t)
{
    const char *name = config_name(n);
    const struct schema_column *c = schema_column_by_name(t, bytes_of_str(name));
    if (!c || c->type != CELL_NUMBER)
        config_fail(n,
                    CODED(table_place_needs_number,
                          "expected a column of type number: add '%s: number' to the columns"),
                    name);
    return c;
}

static void read_place(struct config_node n, struct schema_table *t)
{
    if (!config_list(n, "column", 2, 2))
        return;
    t->lat = read_degrees(config_item(n, 0), t);
    t->lon = read_degrees(config_item(n, 1), t);
    if (t->lat && t->lat == t->lon)
        config_fail(n, CODED(table_place_twice,
                             "expected two different columns: the latitude, then the longitude"));
}

/* --- bindings --- */

static void bind(struct config_node at, const char *word, const struct schema_table **to,
                 const struct schema_table *t)
{
    if (*to)
        config_fail(
            at, CODED(table_bound_twice, "expected '%s' once: the table '%s' is for it already"),
            word, (*to)->name);
    *to = t;
}

/* NULL: the word names no declared field of an event or its lines. */
static struct schema_field *field_of(struct schema *s, const char *word)
{
    const char *dot = strrchr(word, '.');
    const struct schema_event *e = schema_event_by_name(s, bytes_of(word, (size_t)(dot - word)));
    const struct schema_field *f =
        e && !e->reversal ? schema_field_by_name(e, bytes_of_str(dot + 1)) : NULL;
    return f ? &s->events[e - s->events].fields[f - e->fields] : NULL;
}

static struct bytes read_bound(struct config_node n, struct schema *s, const struct schema_table *t)
{
    const char *word = config_text(n, BOUND_LEN_MAX);
    const struct schema_trait *trait = schema_trait_by_name(s, bytes_of_str(word));
    struct schema_field *field = strchr(word, '.') ? field_of(s, word) : NULL;
    if (trait && trait->type == TRAIT_ENUM)
        bind(n, word, &s->traits[trait - s->traits].table, t);
    else if (field && field->type == FIELD_ENUM)
        bind(n, word, &field->table, t);
    else
        config_fail(n,
                    CODED(table_for_needs_enum,
                          "expected a declared trait or field of type enum, such as store, "
                          "order.shop or order.line.sku: '%s' is none. Carried fields follow by "
                          "themselves"),
                    word);
    return bytes_of_str(word);
}

static void read_for(struct config_node n, struct schema *s, struct schema_table *t)
{
    if (!config_list(n, "field or trait", 0, BOUND_MAX))
        return;
    struct bytes *bound = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *bound);
    t->bound = bound;
    /* After another error, the traits and events may be incomplete. */
    for (size_t i = 0; bound && i < config_count(n) && config_doc_ok(n.doc); i++)
        bound[t->n_bound++] = read_bound(config_item(n, i), s, t);
}

/* Also binds the enum that lines declare in place of a carried one: it takes the order's value. */
static void bind_carried(struct config_node events, struct schema *s, const struct schema_event *e)
{
    struct config_node carry = config_get(config_get(events, e->name), "carry");
    for (size_t i = 0; i < config_count(carry); i++) {
        struct bytes name = bytes_of_str(config_name(config_item(carry, i)));
        const struct schema_field *from = schema_field_by_name(e, name);
        for (struct schema_event *to = s->events; from && to < s->events + s->n_events; to++) {
            const struct schema_field *f =
                to->parent == e->id ? schema_indexed_field_by_name(to, name) : NULL;
            if (f && f->type == FIELD_ENUM && !f->table)
                to->fields[f - to->fields].table = from->table;
        }
    }
}

/* --- the section --- */

static void read_table(struct config_node n, struct schema *s, struct schema_table *t)
{
    /* @keys tables.NAME: Every row also has a `key` and a `name`.
     * @key for: Up to 64 enum traits and fields whose values are the table's keys, such as
     * `[store, order.shop]`.
     * @key columns: Up to {TABLE_COLUMNS_MAX} names, each with `enum`, `number`, `date`, `text` or
     * `list`.
     * @key place: The two number columns of latitude and longitude, for `nearest`. */
    static const struct config_key KEYS[] = {{"for", false}, {"columns", false}, {"place", false}};
    (void)config_map(n, KEYS, 3);
    read_columns(config_get(n, "columns"), t);
    read_place(config_get(n, "place"), t);
    read_for(config_get(n, "for"), s, t);
    t->is_copied = t->n_bound > 0 || t->lat;
    s->has_copied_tables |= t->is_copied;
}

void config_read_tables(struct config_node n, struct cluster_config *c)
{
    struct schema *s = &c->schema;
    if (!config_free_map(n, "table", 0, SCHEMA_TABLES_MAX))
        return;
    struct config_names names = config_names_of(n.doc, NAME_TABLE, config_count(n));
    struct schema_table *tables = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *tables);
    s->tables = tables;
    schema_needs(s, RULES_TABLES);
    for (size_t i = 0; tables && i < config_count(n); i++) {
        struct schema_table *t = &tables[s->n_tables++];
        t->name = config_name(config_pair_key(n, i));
        t->id = config_names_add(&names, config_pair_key(n, i), t->name, false);
        read_table(config_pair_value(n, i), s, t);
    }
    for (size_t i = 0; i < s->n_events && config_doc_ok(n.doc); i++) {
        if (s->events[i].is_deriving && !s->events[i].parent)
            bind_carried(config_get(config_doc_root(n.doc), "events"), s, &s->events[i]);
    }
}
