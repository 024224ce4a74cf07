#include "version.h"

#include <base/alloc.h>
#include <lookup/draft.h>

#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct lookup_draft {
    struct lookup *next;
};

static uint64_t new_stamp(void)
{
    static atomic_uint_fast64_t last;
    return atomic_fetch_add_explicit(&last, 1, memory_order_relaxed) + 1;
}

static void *copy_of(const void *items, size_t bytes)
{
    return bytes ? memcpy(alloc_or_abort(bytes), items, bytes) : NULL;
}

struct lookup_draft *lookup_draft_open(const struct lookup *base)
{
    struct lookup *v = zalloc_or_abort(sizeof *v);
    atomic_init(&v->references, 1);
    if (base) {
        v->n_tables = base->n_tables;
        v->tables = copy_of(base->tables, v->n_tables * sizeof *v->tables);
    }
    for (size_t i = 0; i < v->n_tables; i++) {
        struct lookup_table *t = &v->tables[i];
        words_share(&t->keys);
        pages_share(&t->states);
        near_trees_retain(t->trees);
        t->columns = copy_of(t->columns, t->n_columns * sizeof *t->columns);
        for (size_t k = 0; k < t->n_columns; k++) {
            pages_share(&t->columns[k].cells);
            words_share(&t->columns[k].values);
        }
    }
    struct lookup_draft *d = alloc_or_abort(sizeof *d);
    d->next = v;
    return d;
}

static struct lookup_table empty_table(name_id id)
{
    return (struct lookup_table){.id = id, .numbering = new_stamp(), .rows_stamp = new_stamp()};
}

static struct lookup_table *table_of(struct lookup *v, name_id id)
{
    for (size_t i = 0; i < v->n_tables; i++)
        if (v->tables[i].id == id)
            return &v->tables[i];
    v->tables = realloc_or_abort(v->tables, (v->n_tables + 1) * sizeof *v->tables);
    v->tables[v->n_tables] = empty_table(id);
    return &v->tables[v->n_tables++];
}

static void ensure_column(struct lookup_table *t, const struct lookup_put *value)
{
    assert(value->type != CELL_NONE && value->type != CELL_LIST);
    for (size_t i = 0; i < t->n_columns; i++)
        if (t->columns[i].id == value->column && t->columns[i].type == value->type)
            return;
    t->columns = realloc_or_abort(t->columns, (t->n_columns + 1) * sizeof *t->columns);
    t->columns[t->n_columns++] =
        (struct lookup_column){.id = value->column, .type = value->type, .stamp = new_stamp()};
}

/* `value` may be NULL. */
static void set_cell(struct lookup_table *t, struct lookup_column *c, uint32_t row,
                     const struct lookup_put *value)
{
    if (is_numeric(c->type)) {
        uint64_t cell = value ? (uint64_t)value->number ^ NUMBER_SIGN : 0;
        if (cell == pages_u64(&c->cells, row))
            return;
        pages_set_u64(&c->cells, row, cell);
    } else {
        struct bytes old = lookup_text(c, row), text = value ? value->text : (struct bytes){0};
        if (bytes_equal(old, text))
            return;
        t->waste += old.len > 0 ? old.len + sizeof(uint64_t) : 0;
        uint32_t cell = 0;
        if (text.len > 0)
            cell = c->type == CELL_TEXT ? texts_add(&c->values.texts, text)
                                        : words_find_or_add(&c->values, text) + 1;
        pages_set_u32(&c->cells, row, cell);
    }
    c->stamp = new_stamp();
}

static enum row_state state_with(const struct lookup_put *values, size_t n)
{
    const name_id name = name_id_of(NAME_COLUMN, bytes_of_str("name"));
    for (const struct lookup_put *v = values; n > 0; v++, n--) {
        if (v->column != name && (is_numeric(v->type) || v->text.len > 0))
            return ROW_DESCRIBED;
    }
    return ROW_BARE;
}

static void set_state(struct lookup_table *t, uint32_t row, enum row_state state)
{
    const enum row_state was = state_of(t, row);
    if (state == was)
        return;
    *(uint8_t *)pages_write(&t->states, row) = (uint8_t)state;
    t->n_rows = t->n_rows + (state != ROW_NONE) - (was != ROW_NONE);
    t->n_described = t->n_described + (state == ROW_DESCRIBED) - (was == ROW_DESCRIBED);
    t->rows_stamp = new_stamp();
}

static void set_row(struct lookup_table *t, uint32_t row, bool is_row,
                    const struct lookup_put *values, size_t n)
{
    near_trees_release(t->trees);
    t->trees = NULL;
    set_state(t, row, is_row ? state_with(values, n) : ROW_NONE);
    for (size_t i = 0; i < n; i++)
        ensure_column(t, &values[i]);
    for (size_t k = 0; k < t->n_columns; k++) {
        struct lookup_column *c = &t->columns[k];
        const struct lookup_put *value = NULL;
        for (size_t i = 0; i < n && !value; i++)
            if (values[i].column == c->id && values[i].type == c->type)
                value = &values[i];
        set_cell(t, c, row, value);
    }
}

/* Writes the table anew, without removed rows and unused texts. */
static void compact(struct lookup_table *t)
{
    struct lookup_table fresh = empty_table(t->id);
    struct lookup_put *values = alloc_or_abort((t->n_columns + 1) * sizeof *values);
    for (uint32_t row = 0; row < t->keys.n; row++) {
        if (!lookup_has_row(t, row))
            continue;
        size_t n = 0;
        for (size_t k = 0; k < t->n_columns; k++) {
            const struct lookup_column *c = &t->columns[k];
            values[n] = (struct lookup_put){c->id, c->type, lookup_text(c, row), 0};
            n += values[n].text.len > 0 || lookup_number(c, row, &values[n].number);
        }
        set_row(&fresh, words_find_or_add(&fresh.keys, lookup_key(t, row)), true, values, n);
    }
    free(values);
    lookup_table_close(t);
    *t = fresh;
}

/* The longest text takes a whole page, which is twice its length. */
static void compact_if_due(struct lookup_table *t)
{
    if (t->waste > PAGES_PAGE && t->waste > lookup_table_bytes(t) / 3)
        compact(t);
}

void lookup_draft_put(struct lookup_draft *d, name_id table, struct bytes key,
                      const struct lookup_put *values, size_t n)
{
    assert(key.len > 0 && key.len <= TABLE_KEY_MAX);
    struct lookup_table *t = table_of(d->next, table);
    set_row(t, words_find_or_add(&t->keys, key), true, values, n);
    compact_if_due(t);
}

void lookup_draft_remove(struct lookup_draft *d, name_id table, struct bytes key)
{
    uint32_t row = lookup_find(lookup_table(d->next, table), key);
    if (row == LOOKUP_NONE)
        return;
    struct lookup_table *t = table_of(d->next, table);
    set_row(t, row, false, NULL, 0);
    t->waste += key.len + (2 + t->n_columns) * sizeof(uint64_t);
    compact_if_due(t);
}

const struct lookup *lookup_draft_seal(struct lookup_draft *d, uint64_t version)
{
    struct lookup *v = d->next;
    v->version = version;
    for (size_t i = 0; i < v->n_tables; i++)
        if (!v->tables[i].trees)
            v->tables[i].trees = near_trees_new();
    free(d);
    return v;
}

void lookup_draft_abandon(struct lookup_draft *d)
{
    if (d)
        lookup_release(lookup_draft_seal(d, 0));
}
