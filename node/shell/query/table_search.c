#include "table_search.h"

#include <base/coded.h>
#include <proto/table_rows.h>

static bool is_match(const struct lookup_table *t, const struct lookup_column *names, uint32_t row,
                     struct bytes search)
{
    return (table_text_contains(lookup_text(names, row), search) ||
            table_text_contains(lookup_key(t, row), search)) &&
           lookup_has_row(t, row);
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

/* It names the first key of the next page, because a row's number may change. */
static ProtobufCBinaryData cursor_of(struct bytes key, uint8_t *room)
{
    memset(room, 0, TABLE_SEARCH_CURSOR_HEAD);
    memcpy(room + TABLE_SEARCH_CURSOR_HEAD, key.data, key.len);
    return (ProtobufCBinaryData){TABLE_SEARCH_CURSOR_HEAD + key.len, room};
}

static uint32_t row_of_cursor(const struct lookup_table *t, ProtobufCBinaryData cursor)
{
    if (cursor.len <= TABLE_SEARCH_CURSOR_HEAD)
        return 0;
    return lookup_place(
        t, bytes_of(cursor.data + TABLE_SEARCH_CURSOR_HEAD, cursor.len - TABLE_SEARCH_CURSOR_HEAD));
}

/* NULL: the caller may not read the names, so they must not match either. */
static const struct lookup_column *names_of(const struct lookup_table *t,
                                            const struct schema_table *table,
                                            const Oneid__V1__TableQuery *q)
{
    const struct schema_column *name = &table->columns[TABLE_NAME_COLUMN];
    bool is_wanted = q->n_columns == 0;
    for (size_t i = 0; i < q->n_columns; i++)
        is_wanted = is_wanted || strcmp(q->columns[i], name->name) == 0;
    return is_wanted ? lookup_column(t, name) : NULL;
}

static enum error_code fill_page(struct query_run *r, const struct schema_table *table,
                                 const Oneid__V1__TableQuery *q, Oneid__V1__TablePage *page)
{
    const struct lookup_table *t = lookup_table(r->query.tables, table->id);
    const struct lookup_column *names = names_of(t, table, q);
    const struct bytes search = bytes_of_str(q->search);
    size_t limit = q->limit && q->limit < TABLE_READ_MAX ? q->limit : TABLE_READ_MAX;
    uint32_t row = row_of_cursor(t, q->cursor);
    uint8_t *cursor = arena_alloc(r->arena, TABLE_SEARCH_CURSOR_HEAD + TABLE_KEY_MAX);
    if (row == LOOKUP_NONE)
        return error_set(
            &r->err, ERR_INVALID,
            CODED(table_bad_cursor, "cursor: expected that of the table's previous page"));
    page->total = lookup_n_rows(t);
    page->rows = cursor ? arena_alloc(r->arena, limit * sizeof *page->rows) : NULL;
    for (uint32_t end = lookup_places(t); page->rows && row < end && !page->next.len; row++) {
        if (!is_match(t, names, row, search))
            continue;
        if (page->n_rows == limit)
            page->next = cursor_of(lookup_key(t, row), cursor);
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
        return error_set(&r->err, ERR_UNKNOWN_NAME, "the table is not copied to the nodes");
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
