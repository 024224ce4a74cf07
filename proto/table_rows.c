#include <proto/table_rows.h>

static bool has_length(const char *text, size_t most)
{
    return text[0] && strnlen(text, most + 1) <= most;
}

bool table_cell_is_valid(const Oneid__V1__TableCell *c)
{
    if (c->column == 0 || (c->type == CELL_LIST) != (c->n_items > 0) || c->n_items > TABLE_LIST_MAX)
        return false;
    for (size_t i = 0; i < c->n_items; i++) {
        if (!has_length(c->items[i]->key, TABLE_KEY_MAX))
            return false;
    }
    switch (c->type) {
    case CELL_ENUM:
        return has_length(c->text, TABLE_KEY_MAX);
    case CELL_TEXT:
        return has_length(c->text, TABLE_TEXT_MAX);
    case CELL_NUMBER:
        return c->number != INT64_MIN;
    case CELL_DATE:
        return c->number > INT32_MIN && c->number < INT32_MAX;
    default:
        return c->type == CELL_LIST;
    }
}

enum { CELLS_MAX = TABLE_COLUMNS_MAX + 1 };

static bool is_change(const Oneid__V1__TableRow *r)
{
    bool ok = r->table != 0 && has_length(r->key, TABLE_KEY_MAX) && r->n_cells <= CELLS_MAX;
    for (size_t i = 0; ok && i < r->n_cells; i++) {
        ok = table_cell_is_valid(r->cells[i]) && r->cells[i]->type != CELL_LIST;
        for (size_t j = 0; ok && j < i; j++)
            ok = r->cells[j]->column != r->cells[i]->column;
    }
    return ok;
}

enum error_code table_changes_apply(struct lookup_draft *d, Oneid__V1__TableRow *const *rows,
                                    size_t n, struct error *err)
{
    for (size_t i = 0; i < n; i++) {
        if (!is_change(rows[i]))
            return error_set(err, ERR_MALFORMED, "TableChanges: row %zu is out of bounds", i + 1);
    }
    for (size_t i = 0; i < n; i++) {
        const Oneid__V1__TableRow *r = rows[i];
        struct lookup_put values[CELLS_MAX];
        for (size_t j = 0; j < r->n_cells; j++) {
            const Oneid__V1__TableCell *c = r->cells[j];
            values[j] = (struct lookup_put){c->column, c->type, bytes_of_str(c->text), c->number};
        }
        if (r->removed)
            lookup_draft_remove(d, r->table, bytes_of_str(r->key));
        else
            lookup_draft_put(d, r->table, bytes_of_str(r->key), values, r->n_cells);
    }
    return ERR_OK;
}

enum { CASE_BIT = 0x20 };

static uint8_t lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

bool table_text_contains(struct bytes text, struct bytes search)
{
    if (search.len == 0)
        return true;
    /* Chinese characters share their first bytes, so the last one rules out most places. */
    const uint8_t *ends = text.len >= search.len ? text.data + search.len - 1 : NULL;
    const int last = search.data[search.len - 1] | CASE_BIT;
    for (size_t at = 0; ends && at + search.len <= text.len; at++) {
        if ((ends[at] | CASE_BIT) != last)
            continue;
        size_t i = 0;
        while (i < search.len && lower(text.data[at + i]) == lower(search.data[i]))
            i++;
        if (i == search.len)
            return true;
    }
    return false;
}
