/* The changes of `tables`. None touches a stored order. Shard 0 refuses those that its rows do not
 * allow (node/profiles/catalogue/tables.c). */
#include "schema_comparing.h"

#include <base/coded.h>
#include <cluster/tables.h>

static bool is_for(const struct schema_table *t, struct bytes word)
{
    for (size_t i = 0; t && i < t->n_bound; i++) {
        if (bytes_equal(t->bound[i], word))
            return true;
    }
    return false;
}

static void compare_columns(const struct comparing *c, const struct schema_table *was,
                            const struct schema_table *now)
{
    for (size_t i = 0; i < was->n_columns; i++) {
        if (!schema_column_by_id(now, was->columns[i].id))
            say(c, SCHEMA_CONVERTS,
                CODED(table_column_removed,
                      "table %s: the column %s goes, and its values are deleted for good."),
                now->name, was->columns[i].name);
    }
    for (size_t i = 0; i < now->n_columns; i++) {
        const struct schema_column *is = &now->columns[i], *old = schema_column_by_id(was, is->id);
        if (!old)
            say(c, SCHEMA_CHANGES, CODED(table_column_added, "table %s: the column %s is new."),
                now->name, is->name);
        else if (old->type != is->type)
            say(c, SCHEMA_CHANGES,
                CODED(table_column_type_changed, "table %s: the column %s gets another type. That "
                                                 "is refused while the table has rows."),
                now->name, is->name);
    }
    if (!was->lat != !now->lat ||
        (now->lat && (was->lat->id != now->lat->id || was->lon->id != now->lon->id)))
        say(c, SCHEMA_CHANGES, CODED(table_place_changed, "table %s: its 'place' changes."),
            now->name);
}

static void compare_bound(const struct comparing *c, const struct schema_table *was,
                          const struct schema_table *now)
{
    for (size_t i = 0; was && i < was->n_bound; i++) {
        if (!is_for(now, was->bound[i]))
            say(c, SCHEMA_CHANGES,
                CODED(table_unbound, "table %s is no longer for %s. Stored values stay."),
                now->name, (const char *)was->bound[i].data);
    }
    for (size_t i = 0; i < now->n_bound; i++) {
        if (!is_for(was, now->bound[i]))
            say(c, SCHEMA_CHANGES,
                CODED(table_bound, "table %s is for %s, also for its stored values."), now->name,
                (const char *)now->bound[i].data);
    }
}

void schema_compare_tables(const struct comparing *c, const struct schema *was,
                           const struct schema *now)
{
    for (size_t i = 0; i < was->n_tables; i++) {
        if (!schema_table_by_id(now, was->tables[i].id))
            say(c, SCHEMA_CHANGES,
                CODED(table_removed, "table %s goes. That is refused while it has rows."),
                was->tables[i].name);
    }
    for (const struct schema_table *t = now->tables; t && t < now->tables + now->n_tables; t++) {
        const struct schema_table *old = schema_table_by_id(was, t->id);
        if (old)
            compare_columns(c, old, t);
        else
            say(c, SCHEMA_CHANGES, CODED(table_added, "table %s is new."), t->name);
        compare_bound(c, old, t);
    }
}
