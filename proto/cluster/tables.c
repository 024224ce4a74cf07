#include <cluster/tables.h>

const struct schema_table *schema_table_by_name(const struct schema *s, struct bytes name)
{
    for (size_t i = 0; i < s->n_tables; i++)
        if (bytes_equal(bytes_of_str(s->tables[i].name), name))
            return &s->tables[i];
    return NULL;
}

const struct schema_table *schema_table_by_id(const struct schema *s, name_id id)
{
    for (size_t i = 0; i < s->n_tables; i++)
        if (s->tables[i].id == id)
            return &s->tables[i];
    return NULL;
}

const struct schema_column *schema_column_by_name(const struct schema_table *t, struct bytes name)
{
    for (size_t i = 0; i < t->n_columns; i++)
        if (bytes_equal(bytes_of_str(t->columns[i].name), name))
            return &t->columns[i];
    return NULL;
}

const struct schema_column *schema_column_by_id(const struct schema_table *t, name_id id)
{
    for (size_t i = 0; i < t->n_columns; i++)
        if (t->columns[i].id == id)
            return &t->columns[i];
    return NULL;
}

const char *cell_type_name(enum cell_type type)
{
    static const char *const names[] = {"none", "enum", "number", "date", "text", "list"};
    return names[type];
}
