/* Reads the look-up tables: rows by key, pages, sizes, and the changes that copies follow. */
#include "table_stages.h"
#include "table_store.h"
#include "tables.h"

#include <base/arena_must.h>
#include <base/coded.h>
#include <cluster/generation.h>
#include <profiles/tables.h>

/* Events wait while a page is read. */
enum { PAGE_PLACES = 4096, PAGE_BYTES = 1 << 20, CHANGES_BYTES = 256 << 10, KEYED_MIB_MAX = 8 };

/* The columns that a reader wants. None: all. */
struct wanted {
    name_id ids[TABLE_COLUMNS_MAX + 1];
    size_t n;
};

static void want(struct wanted *w, name_id column)
{
    if (w->n <= TABLE_COLUMNS_MAX)
        w->ids[w->n++] = column;
}

static bool is_wanted(const struct wanted *w, name_id column)
{
    for (size_t i = 0; i < w->n; i++) {
        if (w->ids[i] == column)
            return true;
    }
    return w->n == 0;
}

/* Adds its size to `bytes`. */
static Oneid__V1__TableRow *unpack_row(struct machine *m, struct bytes key, struct bytes cells,
                                       const struct wanted *w, size_t *bytes)
{
    Oneid__V1__TableRow *row = arena_must(&m->scratch, sizeof *row);
    struct stored_cell c;
    size_t n = 1;
    for (struct reader r = reader_of(cells); table_cell_next(&r, &c);)
        n++;
    *row = (Oneid__V1__TableRow){GENERATED(table_row), .key = table_string(m, key),
                                 .cells = arena_must(&m->scratch, n * sizeof *row->cells)};
    *bytes += key.len;
    for (struct reader r = reader_of(cells); table_cell_next(&r, &c);) {
        if (is_wanted(w, c.column)) {
            row->cells[row->n_cells++] = table_cell_unpack(m, c);
            *bytes += c.value.len + 8;
        }
    }
    return row;
}

static void reply_with(const ProtobufCMessage *message, struct arena *arena, struct reply *out)
{
    struct buf rows = {0};
    generated_pack(message, &rows);
    reply_copy(out, &out->rows, &rows, arena);
    buf_free(&rows);
}

/* --- rows --- */

struct reading {
    struct machine *m;
    const struct schema_table *table;
    name_id id;       /* under which its rows are stored */
    uint64_t dropped; /* as in its state */
    struct wanted wanted;
    Oneid__V1__TablePage page;
    size_t bytes;
};

static void add_row(struct reading *r, struct bytes key, const struct table_row *stored)
{
    if (stored->version <= r->dropped)
        return;
    Oneid__V1__TableRow *row = unpack_row(r->m, key, stored->cells, &r->wanted, &r->bytes);
    row->version = stored->version;
    row->updated_ms = stored->updated_ms;
    r->page.rows[r->page.n_rows++] = row;
}

static bool read_keys(struct reading *r, const Oneid__V1__TableQuery *q)
{
    for (size_t i = 0; i < q->n_keys; i++) {
        struct table_row row = table_row_get(r->m, r->id, bytes_of_str(q->keys[i]));
        if (row.place)
            add_row(r, bytes_of_str(q->keys[i]), &row);
        if (r->bytes > (size_t)KEYED_MIB_MAX << 20)
            return false;
    }
    return true;
}

/* A reader who does not get the names must not probe them. */
static bool matches(const struct reading *r, struct bytes key, struct bytes cells,
                    struct bytes search)
{
    name_id name = r->table->columns[TABLE_NAME_COLUMN].id;
    struct reader all = reader_of(cells);
    struct stored_cell first;
    return table_text_contains(key, search) ||
           (is_wanted(&r->wanted, name) && table_cell_next(&all, &first) && first.column == name &&
            table_text_contains(first.value, search));
}

/* Returns the last place that it has read. */
static uint64_t read_places(struct reading *r, const Oneid__V1__TableQuery *q, uint64_t place,
                            uint64_t places)
{
    size_t limit = q->limit && q->limit < TABLE_READ_MAX ? q->limit : TABLE_READ_MAX, seen = 0;
    for (size_t n = 0;
         place < places && n < PAGE_PLACES && r->page.n_rows < limit && seen < PAGE_BYTES; n++) {
        struct bytes key = table_key_at(r->m, r->id, ++place);
        if (key.len == 0)
            continue;
        struct table_row row = table_row_get(r->m, r->id, key);
        seen += row.cells.len;
        if (row.place && matches(r, key, row.cells, bytes_of_str(q->search)))
            add_row(r, key, &row);
    }
    return place;
}

void tables_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                 struct reply *out)
{
    Oneid__V1__TableRow *rows[TABLE_READ_MAX];
    struct reading r = {.m = m, .page = {GENERATED(table_page), .rows = rows}};
    struct tables_head h;
    struct error err;
    uint8_t next[4];
    (void)now_ms;
    if (!(r.table = tables_find(m, c->name, out)))
        return;
    const Oneid__V1__TableQuery *q =
        generated_unpack(&oneid__v1__table_query__descriptor, c->content, &m->scratch, &err);
    if (!q || q->n_keys > TABLE_READ_MAX || (q->cursor.len != 0 && q->cursor.len != sizeof next)) {
        reply_fail(out, ERR_INVALID,
                   CODED(table_bad_cursor, "cursor: expected that of the table's previous page"));
        return;
    }
    if (q->n_keys == 0 && r.table->id != 0 && table_stages_are_storing(m, r.table->id)) {
        reply_fail(
            out, ERR_BUSY,
            CODED(table_file_being_stored, "the file of a table is being stored: try again"));
        return;
    }
    for (size_t i = 0; i < q->n_columns; i++) {
        const struct schema_column *column =
            schema_column_by_name(r.table, bytes_of_str(q->columns[i]));
        want(&r.wanted, column ? column->id : 0);
    }
    table_head_get(m, &h);
    r.id = tables_id_of(r.table, bytes_of_str(q->part));
    const struct table_state *state = table_state_of(&h, r.id);
    r.dropped = state ? state->dropped : 0;
    r.page.total = state ? state->rows : 0;
    if (!read_keys(&r, q)) {
        reply_fail(out, ERR_TOO_LARGE,
                   CODED(table_read_too_large,
                         "the rows of one read have at most 8 MiB: ask for fewer keys or columns"));
        return;
    }
    if (q->n_keys == 0 && state) {
        uint64_t from = q->cursor.len ? bytes_load_u32(q->cursor.data) : 0;
        uint64_t place = read_places(&r, q, from, state->places);
        bytes_store_u32(next, (uint32_t)place);
        r.page.next = binary_of_bytes(bytes_of(next, place < state->places ? sizeof next : 0));
    }
    reply_with(&r.page.base, arena, out);
}

void tables_read_sizes(struct machine *m, msec_t now_ms, const struct command *c,
                       struct arena *arena, struct reply *out)
{
    const struct schema *s = machine_schema(m);
    Oneid__V1__TableSizes__Table tables[SCHEMA_TABLES_MAX], *list[SCHEMA_TABLES_MAX];
    struct tables_head h;
    (void)now_ms, (void)c;
    if (!tables_are_served(m, out))
        return;
    table_head_get(m, &h);
    for (size_t i = 0; i < s->n_tables; i++) {
        const struct table_state *state = table_state_of(&h, s->tables[i].id);
        tables[i] = (Oneid__V1__TableSizes__Table){
            GENERATED(table_sizes__table), .name = table_string(m, bytes_of_str(s->tables[i].name)),
            .rows = state ? state->rows : 0, .bytes = state ? state->bytes : 0};
        list[i] = &tables[i];
    }
    Oneid__V1__TableSizes sizes = {GENERATED(table_sizes), .tables = list, .n_tables = s->n_tables,
                                   .version = h.version, .copied_bytes = h.changes_bytes};
    for (size_t i = 0; i < h.n_tables; i++)
        sizes.built_in_bytes += h.tables[i].is_built_in ? h.tables[i].bytes : 0;
    reply_with(&sizes.base, arena, out);
}

/* --- changes --- */

/* Returns the size that it has read. */
static size_t add_change(struct machine *m, const Oneid__V1__TableSync *q, uint64_t number,
                         Oneid__V1__TableChanges *page)
{
    struct table_change c;
    struct wanted w = {.n = 0};
    size_t bytes = 0;
    if (!table_change_get(m, number, &c)) {
        machine_damaged(m, "change of a look-up table");
        return 0;
    }
    for (size_t i = 0; i < q->n_only; i++) {
        if (q->only[i]->table == c.table)
            want(&w, q->only[i]->column);
    }
    if (q->n_only == 0 || w.n > 0) {
        Oneid__V1__TableRow *row = unpack_row(m, c.key, c.cells, &w, &bytes);
        row->table = c.table;
        row->version = number;
        row->removed = c.is_removal;
        page->rows[page->n_rows++] = row;
    }
    return c.key.len + c.cells.len;
}

/* The numbers after `oldest` have no gaps. */
static void add_changes(struct machine *m, const Oneid__V1__TableSync *q,
                        Oneid__V1__TableChanges *page)
{
    uint64_t *numbers = arena_must(&m->scratch, PAGE_PLACES * sizeof *numbers);
    size_t n = 0, i = 0;
    if (page->after < page->oldest) {
        n = table_changes_after(m, page->after, numbers, PAGE_PLACES);
    } else {
        for (; n < PAGE_PLACES && page->after + n < page->version; n++)
            numbers[n] = page->after + n + 1;
    }
    page->rows = arena_must(&m->scratch, (n + 1) * sizeof *page->rows);
    for (size_t bytes = 0; i < n && numbers[i] <= page->version && bytes < CHANGES_BYTES; i++)
        bytes += add_change(m, q, page->after = numbers[i], page);
    if (i < n ? numbers[i] > page->version : n < PAGE_PLACES)
        page->after = page->version;
}

bool machine_table_changes(struct machine *m, const Oneid__V1__TableSync *q, struct buf *out)
{
    struct tables_head h;
    if (!m->map)
        return false;
    struct arena_mark mark = arena_mark(&m->scratch);
    table_head_get(m, &h);
    /* A router judges each row alone, so it need not wait for the end of a file. */
    if (q->n_only > 0)
        h.version = h.last;
    Oneid__V1__TableChanges page = {
        GENERATED(table_changes), .after = q->after,
        .version = h.version,     .generation = generation_of_epoch(m->map->epoch),
        .begun = q->begun,        .oldest = h.oldest};
    page.from_start = q->generation != page.generation || q->after > h.version ||
                      (q->after < h.floor && q->begun < h.floor);
    if (page.from_start || q->after == 0) {
        page.after = 0;
        page.begun = h.oldest;
    }
    if (page.after < page.version)
        add_changes(m, q, &page);
    generated_pack(&page.base, out);
    arena_rewind(&m->scratch, mark);
    store_return_values(m->o.store);
    return true;
}

void tables_read_changes(struct machine *m, msec_t now_ms, const struct command *c,
                         struct arena *arena, struct reply *out)
{
    struct buf rows = {0};
    struct error err;
    (void)now_ms;
    if (!tables_are_served(m, out))
        return;
    const Oneid__V1__TableSync *q =
        generated_unpack(&oneid__v1__table_sync__descriptor, c->content, &m->scratch, &err);
    if (q && machine_table_changes(m, q, &rows))
        reply_copy(out, &out->rows, &rows, arena);
    else
        reply_fail(out, ERR_INVALID, "content: expected a TableSync");
    out->catalogue = m->catalogue->version;
    buf_free(&rows);
}
