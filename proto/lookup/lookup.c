#include "version.h"

#include <base/hash.h>

#include <stdlib.h>

static struct lookup *counted(const struct lookup *v)
{
    union {
        const struct lookup *given;
        struct lookup *own;
    } u = {.given = v};
    return u.own;
}

const struct lookup *lookup_retain(const struct lookup *v)
{
    if (v)
        atomic_fetch_add_explicit(&counted(v)->references, 1, memory_order_relaxed);
    return v;
}

void lookup_table_close(struct lookup_table *t)
{
    for (size_t i = 0; i < t->n_columns; i++) {
        pages_close(&t->columns[i].cells);
        words_close(&t->columns[i].values);
    }
    free(t->columns);
    words_close(&t->keys);
    pages_close(&t->states);
    near_trees_release(t->trees);
}

void lookup_release(const struct lookup *v)
{
    if (!v || atomic_fetch_sub_explicit(&counted(v)->references, 1, memory_order_acq_rel) > 1)
        return;
    for (size_t i = 0; i < v->n_tables; i++)
        lookup_table_close(&v->tables[i]);
    free(v->tables);
    free(counted(v));
}

uint64_t lookup_version(const struct lookup *v)
{
    return v ? v->version : 0;
}

uint64_t lookup_table_bytes(const struct lookup_table *t)
{
    uint64_t pages = words_pages(&t->keys) + t->states.n_pages;
    for (size_t i = 0; i < t->n_columns; i++)
        pages += t->columns[i].cells.n_pages + words_pages(&t->columns[i].values);
    return pages * PAGES_PAGE;
}

uint64_t lookup_bytes(const struct lookup *v)
{
    uint64_t bytes = 0;
    for (size_t i = 0; v && i < v->n_tables; i++)
        bytes += lookup_table_bytes(&v->tables[i]);
    return bytes;
}

static struct lookup_cell cell_at(const struct lookup_column *c, uint32_t row)
{
    struct lookup_cell cell = {.text = lookup_text(c, row)};
    cell.has_value = cell.text.len > 0 || lookup_number(c, row, &cell.number);
    return cell;
}

static uint64_t row_digest(const struct lookup_table *t, uint32_t row)
{
    uint64_t sum = hash64_seed(lookup_key(t, row), t->id);
    for (size_t i = 0; i < t->n_columns; i++) {
        const struct lookup_column *c = &t->columns[i];
        struct lookup_cell cell = cell_at(c, row);
        uint64_t seed = hash_u64((uint64_t)c->type << 32 | c->id) + (uint64_t)cell.number;
        sum += cell.has_value ? hash64_seed(cell.text, seed) : 0;
    }
    return hash_u64(sum);
}

uint64_t lookup_digest(const struct lookup *v)
{
    uint64_t sum = 0;
    for (size_t i = 0; v && i < v->n_tables; i++)
        for (uint32_t row = 0; row < v->tables[i].keys.n; row++)
            sum += lookup_has_row(&v->tables[i], row) ? row_digest(&v->tables[i], row) : 0;
    return sum;
}

const struct lookup_table *lookup_table(const struct lookup *v, name_id table)
{
    for (size_t i = 0; v && i < v->n_tables; i++)
        if (v->tables[i].id == table)
            return &v->tables[i];
    return NULL;
}

const struct lookup_table *lookup_table_at(const struct lookup *v, size_t i, name_id *id)
{
    if (!v || i >= v->n_tables)
        return NULL;
    *id = v->tables[i].id;
    return &v->tables[i];
}

uint32_t lookup_place(const struct lookup_table *t, struct bytes key)
{
    return t ? words_find(&t->keys, key) : LOOKUP_NONE;
}

uint32_t lookup_find(const struct lookup_table *t, struct bytes key)
{
    uint32_t row = lookup_place(t, key);
    return lookup_has_row(t, row) ? row : LOOKUP_NONE;
}

uint32_t lookup_places(const struct lookup_table *t)
{
    return t ? t->keys.n : 0;
}

uint32_t lookup_n_rows(const struct lookup_table *t)
{
    return t ? t->n_rows : 0;
}

bool lookup_has_row(const struct lookup_table *t, uint32_t row)
{
    return state_of(t, row) != ROW_NONE;
}

bool lookup_is_described(const struct lookup_table *t, uint32_t row)
{
    return state_of(t, row) == ROW_DESCRIBED;
}

bool lookup_is_listed(const struct lookup_table *t, uint32_t row)
{
    return t && state_of(t, row) == (t->n_described ? ROW_DESCRIBED : ROW_BARE);
}

struct bytes lookup_key(const struct lookup_table *t, uint32_t row)
{
    return t ? words_text(&t->keys, row) : (struct bytes){0};
}

uint64_t lookup_numbering(const struct lookup_table *t)
{
    return t ? t->numbering : 0;
}

uint64_t lookup_rows_stamp(const struct lookup_table *t)
{
    return t ? t->rows_stamp : 0;
}

const struct lookup_column *lookup_column(const struct lookup_table *t,
                                          const struct schema_column *column)
{
    for (size_t i = 0; t && i < t->n_columns; i++)
        if (t->columns[i].id == column->id && t->columns[i].type == column->type)
            return &t->columns[i];
    return NULL;
}

const struct lookup_column *lookup_column_at(const struct lookup_table *t, size_t i, name_id *id,
                                             enum cell_type *type)
{
    if (!t || i >= t->n_columns)
        return NULL;
    *id = t->columns[i].id;
    *type = t->columns[i].type;
    return &t->columns[i];
}

uint64_t lookup_stamp(const struct lookup_column *c)
{
    return c ? c->stamp : 0;
}

struct bytes lookup_text(const struct lookup_column *c, uint32_t row)
{
    if (c && c->type == CELL_TEXT)
        return texts_get(&c->values.texts, pages_u32(&c->cells, row));
    return lookup_value_text(c, lookup_value(c, row));
}

bool lookup_number(const struct lookup_column *c, uint32_t row, int64_t *out)
{
    uint64_t cell = c && is_numeric(c->type) ? pages_u64(&c->cells, row) : 0;
    *out = cell ? (int64_t)(cell ^ NUMBER_SIGN) : 0;
    return cell != 0;
}

uint32_t lookup_value(const struct lookup_column *c, uint32_t row)
{
    return c && c->type == CELL_ENUM ? pages_u32(&c->cells, row) - 1 : LOOKUP_NONE;
}

void lookup_values(const struct lookup_column *c, uint32_t *rows, size_t n)
{
    enum { BATCH = 256 };
    const struct pages pages = c && c->type == CELL_ENUM ? c->cells : (struct pages){0};
    const uint32_t *cells[BATCH];
    for (size_t from = 0; from < n; from += BATCH) {
        const size_t size = n - from < BATCH ? n - from : BATCH;
        for (size_t i = 0; i < size; i++)
            cells[i] = pages_read(&pages, (uint64_t)rows[from + i] * sizeof(uint32_t));
        for (size_t i = 0; i < size; i++)
            rows[from + i] = *cells[i] - 1;
    }
}

uint32_t lookup_n_values(const struct lookup_column *c)
{
    return c ? c->values.n : 0;
}

struct bytes lookup_value_text(const struct lookup_column *c, uint32_t value)
{
    return value < lookup_n_values(c) ? words_text(&c->values, value) : (struct bytes){0};
}

uint32_t lookup_value_find(const struct lookup_column *c, struct bytes text)
{
    return c ? words_find(&c->values, text) : LOOKUP_NONE;
}

struct lookup_cell lookup_read(const struct lookup *v, const struct schema_column *column,
                               struct bytes key)
{
    const struct lookup_table *t = lookup_table(v, column->table->id);
    uint32_t row = lookup_find(t, key);
    struct lookup_cell cell = cell_at(lookup_column(t, column), row);
    cell.has_row = row != LOOKUP_NONE;
    return cell;
}

static bool cells_differ(struct lookup_cell a, struct lookup_cell b)
{
    return a.has_value != b.has_value || a.number != b.number || !bytes_equal(a.text, b.text);
}

struct side {
    const struct lookup_table *table;
    const struct lookup_column *column;
};

/* Looks at the keys that have a value in `a`. */
static bool any_differs(struct side a, struct side b, bool (*counts)(void *ctx, struct bytes key),
                        void *ctx)
{
    if (!a.column)
        return false;
    bool is_aligned = b.column && a.table->numbering == b.table->numbering;
    uint32_t width = is_numeric(a.column->type) ? sizeof(uint64_t) : sizeof(uint32_t);
    for (uint32_t first = 0; first < a.table->keys.n; first += PAGES_PAGE / width) {
        uint64_t at = (uint64_t)first * width;
        if (is_aligned && pages_read(&a.column->cells, at) == pages_read(&b.column->cells, at))
            continue;
        for (uint32_t row = first; row < first + PAGES_PAGE / width; row++) {
            struct lookup_cell cell = cell_at(a.column, row);
            if (!cell.has_value)
                continue;
            struct bytes key = lookup_key(a.table, row);
            uint32_t other = is_aligned ? row : lookup_find(b.table, key);
            if (cells_differ(cell, cell_at(b.column, other)) && counts(ctx, key))
                return true;
        }
    }
    return false;
}

bool lookup_any_change(const struct lookup *a, const struct lookup *b,
                       const struct schema_column *column,
                       bool (*counts)(void *ctx, struct bytes key), void *ctx)
{
    struct side x = {.table = lookup_table(a, column->table->id)};
    struct side y = {.table = lookup_table(b, column->table->id)};
    x.column = lookup_column(x.table, column);
    y.column = lookup_column(y.table, column);
    return lookup_stamp(x.column) != lookup_stamp(y.column) &&
           (any_differs(x, y, counts, ctx) || any_differs(y, x, counts, ctx));
}
