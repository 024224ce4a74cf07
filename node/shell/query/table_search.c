#include "table_search.h"

#include <proto/table_rows.h>

static bool is_match(const struct lookup_table *t, const struct lookup_column *names, uint32_t row,
                     struct bytes search)
{
    return lookup_has_row(t, row) && (table_text_contains(lookup_text(names, row), search) ||
                                      table_text_contains(lookup_key(t, row), search));
}

/* NULL: there is no memory. */
static Oneid__V1__TableRow *row_of(struct bytes key, struct arena *arena)
{
    Oneid__V1__TableRow *row = arena_alloc(arena, sizeof *row);
    char *text = arena_zalloc(arena, key.len + 1);
    if (!row || !text)
        return NULL;
    oneid__v1__table_row__init(row);
    row->key = memcpy(text, key.data, key.len);
    return row;
}

/* The cursor is the first key of the next page, because a row's number may change. */
static enum error_code fill_page(struct query_run *r, const struct schema_table *table,
                                 const Oneid__V1__TableQuery *q, Oneid__V1__TablePage *page)
{
    const struct lookup_table *t = lookup_table(r->query.tables, table->id);
    const struct lookup_column *names = lookup_column(t, &table->columns[TABLE_NAME_COLUMN]);
    const struct bytes search = bytes_of_str(q->search);
    size_t limit = q->limit && q->limit < TABLE_READ_MAX ? q->limit : TABLE_READ_MAX;
    uint32_t row = q->cursor.len ? lookup_place(t, bytes_of_binary(q->cursor)) : 0;
    if (row == LOOKUP_NONE)
        return error_set(&r->err, ERR_TOO_OLD, "cursor: its row is gone; search again");
    page->total = lookup_n_rows(t);
    page->rows = arena_alloc(r->arena, limit * sizeof *page->rows);
    for (uint32_t end = lookup_places(t); page->rows && row < end && !page->next.len; row++) {
        if (!is_match(t, names, row, search))
            continue;
        if (page->n_rows == limit)
            page->next = binary_of_bytes(lookup_key(t, row));
        else if (!(page->rows[page->n_rows++] = row_of(lookup_key(t, row), r->arena)))
            page->rows = NULL;
    }
    return page->rows ? ERR_OK : error_set(&r->err, ERR_NOMEM, "no memory left for the answer");
}

enum error_code table_search_run(struct query_run *r, struct reply *out)
{
    const struct schema_table *table = schema_table_by_name(r->schema, r->command->name);
    const Oneid__V1__TableQuery *q = generated_unpack(&oneid__v1__table_query__descriptor,
                                                      r->command->content, r->arena, &r->err);
    Oneid__V1__TablePage page = {GENERATED(table_page)};
    struct buf packed = {0};
    if (!q)
        return r->err.code;
    if (!table || !table->is_copied)
        return error_set(&r->err, ERR_UNKNOWN_NAME, "the nodes have no copy of this table");
    enum error_code rc = fill_page(r, table, q, &page);
    if (rc != ERR_OK)
        return rc;
    generated_pack(&page.base, &packed);
    out->rows = arena_copy(r->arena, buf_bytes(&packed));
    if (out->rows.len != packed.len)
        rc = error_set(&r->err, ERR_NOMEM, "no memory left for the answer");
    buf_free(&packed);
    return rc;
}
