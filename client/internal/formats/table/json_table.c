#include "json_table.h"

#include "csv_cell.h"
#include "document.h"

#include <cluster/column_map.h>

#include <stdio.h>

void json_table_put_real(struct buf *out, double v)
{
    char text[32];
    int len = snprintf(text, sizeof text, "%.15g", v);
    const char *whole = text + (v < 0), *point = strchr(text, '.');
    buf_put(out, text, (size_t)len);
    if (point && point - whole <= 3 && whole[0] != '0' && strlen(point) == 4)
        buf_put_u8(out, '0');
}

/* Booleans and what is nested are written as JSON. */
static void put_plain(struct buf *out, struct document *d, const struct tree *v)
{
    struct oneid_str word;
    if (document_word(d, v, &word))
        buf_put(out, word.data, word.len);
    else if (tree_is_real(v))
        json_table_put_real(out, tree_real_value(v));
    else if (!tree_is_null(v))
        document_put(out, v);
}

/* As the CSV export writes it. */
static void put_list(struct buf *out, struct document *d, const struct tree *list)
{
    struct buf element = {0};
    for (size_t i = 0; i < tree_array_size(list); i++) {
        buf_reset(&element);
        put_plain(&element, d, tree_array_get(list, i));
        buf_put(out, ";", i > 0);
        for (size_t k = 0; k < element.len; k++) {
            buf_put(out, "\\", element.data[k] == ';' || element.data[k] == '\\');
            buf_put_u8(out, element.data[k]);
        }
    }
    buf_free(&element);
}

/* With an apostrophe where csv_cell_text would remove something. */
struct bytes json_table_text(struct document *d, const struct tree *v, struct buf *scratch)
{
    buf_reset(scratch);
    buf_put_u8(scratch, '\'');
    (tree_is_array(v) ? put_list : put_plain)(scratch, d, v);
    struct bytes text = arena_copy(d->arena, buf_bytes(scratch));
    if (!text.data)
        return text;
    size_t skipped = text.len < 2 || (text.data[1] != '\'' && text.data[1] != '=');
    return bytes_of(text.data + skipped, text.len - skipped);
}

/* False: out of memory. */
static bool add_cell(struct json_table *t, struct document *d, const char *name,
                     const struct tree *v)
{
    struct json_cell cell = {bytes_of_str(name), json_table_text(d, v, &t->text)};
    buf_put(&t->cells, &cell, sizeof cell);
    return cell.text.data != NULL;
}

/* The keys of inner objects become "address.city". The names' length bounds the depth. */
static bool add_cells(struct json_table *t, struct document *d, const char *outer,
                      struct tree *object)
{
    const char *key;
    struct tree *v;
    tree_object_foreach(object, key, v)
    {
        size_t size = strlen(outer) + strlen(key) + 2;
        char *name = arena_alloc(&t->arena, size);
        if (!name)
            return false;
        (void)snprintf(name, size, "%s%s%s", outer, outer[0] ? "." : "", key);
        bool opens = tree_is_object(v) && key[0] && size < COLUMN_NAME_MAX;
        if (!(opens ? add_cells(t, d, name, v) : add_cell(t, d, name, v)))
            return false;
    }
    return true;
}

/* An export's columns are its fields and its namespaces. */
static bool add_export(struct json_table *t, struct document *d)
{
    const char *key;
    struct tree *v;
    tree_object_foreach(d->root, key, v)
    {
        if (!tree_is_object(v) && !add_cell(t, d, key, v))
            return false;
    }
    return add_cells(t, d, "", tree_object_get(d->root, "ids"));
}

bool json_table_read(struct json_table *t, struct bytes line, const struct json_cell **cells,
                     size_t *n, struct complaint *why)
{
    struct document d;
    arena_reset(&t->arena);
    buf_reset(&t->cells);
    *why = (struct complaint){0};
    if (!document_parse(&d, &t->arena, line, DOCUMENT_UNIQUE_KEYS, why)) {
        why->column = 0; /* a table's columns count cells */
        return false;
    }
    bool has_ids = tree_is_object(tree_object_get(d.root, "ids"));
    bool is_export = has_ids && tree_object_get(d.root, "one_id");
    t->is_event = (has_ids && !is_export) ||
                  (tree_object_get(d.root, "type") && tree_object_get(d.root, "messageId"));
    if (!(is_export ? add_export(t, &d) : add_cells(t, &d, "", d.root))) {
        *why = (struct complaint){.reason = COMPLAINT_NO_MEMORY};
        return false;
    }
    *cells = (const void *)t->cells.data;
    *n = t->cells.len / sizeof **cells;
    return true;
}

void json_table_close(struct json_table *t)
{
    arena_close(&t->arena);
    buf_free(&t->cells);
    buf_free(&t->text);
}
