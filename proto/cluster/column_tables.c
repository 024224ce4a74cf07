#include "column_tables.h"

#include <base/coded.h>
#include <base/text.h>
#include <cluster/tables.h>

bool column_tables_read(struct config_node root, struct column_map *m)
{
    struct config_node into = config_get(root, "into"), walk_ins = config_get(root, "walk_ins");
    m->deletes = config_bool(config_get(root, "deletes"), false);
    m->into = schema_table_by_name(m->schema, bytes_of_str(config_name(into)));
    if (config_exists(into) && !m->into) {
        config_fail(into, CODED(mapping_unknown_table,
                                "the schema has no such table; declare it under 'tables'"));
        return false;
    }
    m->walk_ins = schema_namespace_by_name(m->schema, bytes_of_str(config_name(walk_ins)));
    if (config_exists(walk_ins) && !(m->walk_ins && m->walk_ins->is_walk_in)) {
        config_fail(walk_ins, CODED(mapping_bad_walk_ins,
                                    "expected an identity that has 'walk_in: true' in the schema"));
        return false;
    }
    return true;
}

static void check_cell(struct config_node n, const struct column_map *m, struct column *c)
{
    c->cell = c->role == COLUMN_NAME ? &m->into->columns[TABLE_NAME_COLUMN]
                                     : schema_column_by_name(m->into, bytes_of_str(c->target));
    if (!c->cell)
        config_fail(
            n,
            CODED(mapping_unknown_table_column,
                  "the table '%s' has no column '%s'; declare it in the schema, or skip it"),
            m->into->name, c->target);
    for (const struct column *other = m->columns; c->cell && other < c; other++) {
        if (other->cell == c->cell)
            config_fail(n, CODED(mapping_target_twice,
                                 "an earlier column goes to the same place; skip one of them"));
    }
}

static const struct schema_table *table_of(const struct column_map *m, const struct column *keys)
{
    const struct schema_field *f = column_map_field(m, keys);
    const struct schema_trait *t = keys->role == COLUMN_TRAIT
                                       ? schema_trait_by_name(m->schema, bytes_of_str(keys->target))
                                       : NULL;
    return f ? f->table : t ? t->table : NULL;
}

static void check_name_of(struct config_node n, const struct column_map *m, struct column *c)
{
    for (const struct column *keys = m->columns; keys < m->columns + m->n_columns; keys++) {
        struct bytes rest = bytes_of_str(c->target);
        if (text_take(&rest, column_role_word(keys)) && text_take(&rest, " ") &&
            bytes_equal(rest, bytes_of_str(keys->target)))
            c->named = keys;
    }
    const struct schema_table *table = c->named ? table_of(m, c->named) : NULL;
    if (!c->named)
        config_fail(n, CODED(mapping_name_lacks_keys,
                             "'name_of' needs the role of another column, such as 'name_of line "
                             "sku', 'name_of field shop' or 'name_of trait store'"));
    else if (!table)
        config_fail(n,
                    CODED(mapping_name_lacks_table,
                          "'%s' belongs to no table; list it under a table's 'for' in the schema, "
                          "or skip the column"),
                    c->target);
    else
        c->cell = &table->columns[TABLE_NAME_COLUMN];
}

bool column_tables_check(struct config_node n, const struct column_map *m, struct column *c)
{
    bool is_cell = c->role == COLUMN_NAME || c->role == COLUMN_CELL;
    if (!m->into) {
        if (is_cell || c->role == COLUMN_KEY)
            config_fail(n,
                        CODED(mapping_needs_into,
                              "'%s' fills a look-up table; add 'into: TABLE' to the mapping"),
                        column_role_name(c->role));
        else if (c->role == COLUMN_NAME_OF)
            check_name_of(n, m, c);
        return true;
    }
    if (is_cell)
        check_cell(n, m, c);
    else if (c->role != COLUMN_SKIP && c->role != COLUMN_KEY && c->role != COLUMN_UPDATED &&
             (c->role != COLUMN_VOID || c->n_values == 0))
        config_fail(n, CODED(mapping_bad_table_role,
                             "with 'into', expected key, name, column NAME, updated or skip"));
    for (size_t i = 0; c->role == COLUMN_VOID && i < c->n_values; i++) {
        if (c->values[i].reading != READING_STANDS && c->values[i].reading != READING_LEAVE_OUT)
            config_fail(n, CODED(mapping_bad_table_reading,
                                 "with 'into', a skipped column's values are stands or leave_out"));
    }
    return false;
}

void column_tables_check_map(struct config_node root, const struct column_map *m)
{
    if (m->into && !column_map_find(m, COLUMN_KEY))
        config_fail(config_get(root, "columns"),
                    CODED(mapping_no_table_key, "no column has the rows' keys; map one to 'key'"));
    if (m->walk_ins && (m->implied_key || !column_map_has_key(m)))
        config_fail(config_get(root, "walk_ins"),
                    CODED(mapping_needs_key,
                          "'%s' needs the event's key; map the order's number to 'field KEY'"),
                    "walk_ins");
}
