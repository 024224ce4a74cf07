/* Groups the lines of an answer into rows, and reads a row by its query's mapping. */
#include "query.h"

#include "kept_event.h"
#include "totals.h"

#include <base/arena_must.h>
#include <base/hash.h>
#include <formats/envelope.h>
#include <proto/generated.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

struct query_line {
    struct csv_row row;        /* reading it adds the cells that the mapping makes */
    const struct bytes *cells; /* of the answer */
    struct bytes key;
    struct sent_name name;
    uint64_t hash;
    const char *column, *problem; /* a cell that refuses the row; NULL: none */
    bool lacks_birthday, differs_in_case;
};

/* As with a database's change, no row is taken for a footer, and NULL clears a table's cell. */
static const struct envelope_change OF_DATABASE = {.op = ENVELOPE_INSERT};

/* --- cells whose type matters --- */

/* BINARY(n) pads a text with zeros. False: the bytes are no text, and the cell stays. */
static bool decode_text(struct bytes *cell, struct arena *arena)
{
    uint8_t *text = arena_must(arena, cell->len / 2 + 1);
    size_t len = 0;
    (void)sodium_hex2bin(text, cell->len / 2, (const char *)cell->data, cell->len, NULL, &len,
                         NULL);
    while (len > 1 && text[len - 1] == 0)
        len--;
    for (size_t i = 0; i < len; i++) {
        if (text[i] < ' ' && text[i] != '\t' && text[i] != '\n' && text[i] != '\r')
            return false;
    }
    if (!bytes_is_utf8(bytes_of(text, len)))
        return false;
    *cell = bytes_of(text, len);
    return true;
}

static bool is_text(struct bytes cell, const char *text)
{
    return bytes_equal(cell, bytes_of_str(text));
}

/* Rewrites a cell that the mapping would misread, or returns why its row is refused. Bytes that are
 * no text may still name something, as a UUID does. `id` is the last cell of the row's key. */
static const char *adapt(const struct column_map *m, const struct column *c, enum sql_type type,
                         struct bytes id, struct bytes *cell, struct arena *arena)
{
    if (type == SQL_BINARY && !decode_text(cell, arena) &&
        (c->role == COLUMN_TRAIT || c->role == COLUMN_TAGS))
        return CODED(query_binary_cell, "the bytes are no UTF-8 text; convert them from their "
                                        "encoding, or select their hex digits");
    if ((type == SQL_DECIMAL || type == SQL_DOUBLE || type == SQL_FLOAT) && is_text(*cell, "NaN"))
        *cell = bytes_of_str("not a number"); /* in a file, NaN stands for an empty cell */
    if (type == SQL_SET && column_is_list(c) && !m->is_verbatim) {
        char *list = arena_must(arena, cell->len + 3);
        (void)snprintf(list, cell->len + 3, "{%s}", (const char *)cell->data);
        *cell = bytes_of_str(list);
    }
    if (type == SQL_INTEGER && c->role == COLUMN_VOID && !c->target[0] && c->n_values == 0 &&
        !is_text(*cell, "0") && !is_text(*cell, "1"))
        return CODED(query_void_number, "the number is neither 0 nor 1; select a condition, such "
                                        "as status = 4 or deleted <> 0");
    if ((c->role == COLUMN_REFUND || c->role == COLUMN_EXCHANGE) && !c->is_flag &&
        is_text(*cell, "0") && is_text(id, "0"))
        return CODED(query_refund_zero, "0 may be an id or a no; select CONCAT('r', id) for an id, "
                                        "or name a flag is_refund or is_exchange");
    return NULL;
}

static bool is_birthday(const struct column *c)
{
    return c && c->role == COLUMN_TRAIT && birthdays_are_in(c->trait);
}

/* A page is counted whole before it is judged. */
static void count_birthdays(struct birthdays *b, const struct sql_answer *a, size_t column)
{
    for (size_t r = 0; r < 2 * a->n_rows; r++) {
        const struct bytes cell = sql_cell(a, r % a->n_rows, column);
        if (cell.len > 0 && r < a->n_rows)
            birthdays_count(b, birthdays_hash(cell.data));
        else if (cell.len > 0)
            (void)birthdays_judge(b, birthdays_hash(cell.data));
    }
}

/* False: an error of spellings_take. */
static bool adapt_line(const struct query_file *q, const struct sql_answer *a, struct bytes *cells,
                       struct query_line *line, struct arena *arena, struct error *err)
{
    const struct csv_place *places = csv_events_places(q->events, &(size_t){0});
    const struct bytes id = cells[q->key_columns[q->keys.n_key - 1]];
    for (size_t i = 0; i < a->n_columns; i++) {
        const struct column *c =
            places[i].column ? places[i].column : &(struct column){.role = COLUMN_SKIP};
        const char *problem =
            cells[i].len ? adapt(&q->map, c, a->columns[i].type, id, &cells[i], arena) : NULL;
        if (problem) {
            line->column = c->name;
            line->problem = problem;
        }
        if (is_birthday(c) && cells[i].len &&
            birthdays_is_unknown(&q->birthdays, birthdays_hash(cells[i].data))) {
            cells[i] = bytes_of("", 0);
            line->lacks_birthday = true;
        }
        if (q->spellings && a->columns[i].ignores_case && c->n_values == 0 &&
            spellings_take(q, c, &cells[i], &line->differs_in_case, arena, err))
            return false;
    }
    return true;
}

/* --- grouping --- */

/* The columns that no message has do not count, such as the time of the last change. */
static bool is_hashed(const struct csv_place *p)
{
    return p->is_part || (p->column && p->column->role != COLUMN_SKIP &&
                          p->column->role != COLUMN_UPDATED && p->column->role != COLUMN_SEQ);
}

/* The order of the columns does not matter. `seeds` has 0 for those that do not count. */
static uint64_t hash_line(const struct bytes *cells, const uint64_t *seeds, size_t n)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < n; i++)
        hash += seeds[i] ? hash64_seed(cells[i], seeds[i]) : 0;
    return hash_u64(hash);
}

/* Lines are sent in the order of their cells, whatever order the database gives. */
static int compare_lines(const void *a, const void *b)
{
    const struct query_line *x = a, *y = b;
    int order = sent_name_compare(x->name, y->name);
    for (size_t i = 0; order == 0 && i < x->row.n_cells; i++)
        order = bytes_compare(x->cells[i], y->cells[i]);
    return order;
}

/* NULL: out of memory, unless `err` is set. */
static struct query_line *sort_lines(struct arena *arena, struct query_file *q,
                                     const struct sql_answer *a, struct error *err)
{
    const size_t n = a->n_columns;
    const struct csv_place *places = csv_events_places(q->events, &(size_t){0});
    struct query_line *lines = arena_alloc(arena, a->n_rows * sizeof *lines);
    struct bytes *cells = arena_alloc(arena, a->n_rows * n * sizeof *cells);
    uint64_t *seeds = arena_alloc(arena, n * sizeof *seeds);
    struct buf key = {0};
    bool ok = lines && cells && seeds;
    /* Events have a member many times. */
    const bool counts = q->is_scanning && !q->map.event && !column_map_find(&q->map, COLUMN_EVENT);
    for (size_t i = 0; ok && i < n; i++) {
        seeds[i] = is_hashed(&places[i]) ? hash64(places[i].name) | 1 : 0;
        if (counts && is_birthday(places[i].column))
            count_birthdays(&q->birthdays, a, i);
    }
    for (size_t r = 0; ok && r < a->n_rows; r++, cells += n) {
        for (size_t i = 0; i < n; i++)
            cells[i] = sql_cell(a, r, i).data ? sql_cell(a, r, i) : bytes_of("", 0);
        buf_reset(&key);
        for (size_t k = 0; k < q->keys.n_key; k++)
            buf_put_bytes(&key, cells[q->key_columns[k]]);
        lines[r] = (struct query_line){.row = {.n_cells = n, .change = &OF_DATABASE},
                                       .cells = cells,
                                       .key = arena_copy(arena, buf_bytes(&key)),
                                       .name = sent_name_of(buf_bytes(&key))};
        ok = lines[r].key.data && adapt_line(q, a, cells, &lines[r], arena, err);
        lines[r].hash = hash_line(cells, seeds, n);
    }
    buf_free(&key);
    if (ok)
        qsort(lines, a->n_rows, sizeof *lines, compare_lines);
    return ok ? lines : NULL;
}

static struct query_row take_row(const struct query_file *q, struct query_line *lines, size_t n)
{
    struct query_row row = {.key = lines->key,
                            .name = lines->name,
                            .hash = q->map_hash,
                            .lines = &lines->row,
                            .lacks_birthday = lines->lacks_birthday,
                            .differs_in_case = lines->differs_in_case};
    for (; row.n_lines < n && sent_name_compare(lines[row.n_lines].name, row.name) == 0;
         row.n_lines++) {
        struct query_line *line = &lines[row.n_lines];
        line->row.line = row.n_lines + 1;
        row.hash += line->hash;
        if (line > lines)
            line[-1].row.next = &line->row;
    }
    row.hash += row.hash == 0;
    return row;
}

/* False: out of memory. */
static bool make_cells(struct query_file *q, const struct query_row *row)
{
    for (struct csv_row *line = row->lines; line; line = line->next)
        line->cells = ((struct query_line *)(void *)line)->cells;
    return csv_events_make_cells(q->events, row->lines);
}

enum error_code query_page_fill(struct query_page *p, struct query_file *q,
                                const struct sql_answer *answer, struct error *err)
{
    arena_reset(&p->arena);
    p->n_rows = 0;
    if (answer->n_rows == 0)
        return ERR_OK;
    if (query_hash_head(answer) != q->head_hash)
        return error_set(err, ERR_CONFIG,
                         CODED(query_columns_changed, "the query's columns have changed"));
    struct error failure = {0};
    struct query_line *lines = sort_lines(&p->arena, q, answer, &failure);
    p->rows = arena_alloc(&p->arena, answer->n_rows * sizeof *p->rows);
    if (!lines || !p->rows)
        return failure.code ? (*err = failure).code
                            : error_set(err, ERR_NOMEM, COMPLAINT_NO_MEMORY);
    bool has_records = column_map_has_key(&q->map);
    for (size_t i = 0; i < answer->n_rows;) {
        struct query_row *row = &p->rows[p->n_rows++];
        struct complaint why;
        *row = take_row(q, lines + i, answer->n_rows - i);
        i += row->n_lines;
        /* One join cannot multiply lines. The hash lets a pass find such a row that was sent. */
        row->is_multiplied = row->n_lines > 1 && row->n_lines <= EVENT_LINES_MAX &&
                             !q->has_one_join && make_cells(q, row) &&
                             csv_events_repeat_lines(q->events, row->lines, true);
        row->hash = row->is_multiplied ? hash_u64(row->hash) | 1 : row->hash;
        if (!has_records)
            continue;
        const struct csv_event *e = query_row_read(q, row, &why);
        row->figure = sql_figure_of(&q->map, q->events, row->lines, e, &p->arena);
        if (row->figure)
            row->figure->key = binary_of_bytes(row->key);
        row->event = e && p->keeps_events ? kept_event_of(e, &p->arena) : NULL;
    }
    return ERR_OK;
}

static int compare_to_row(const void *name, const void *row)
{
    return sent_name_compare(*(const struct sent_name *)name,
                             ((const struct query_row *)row)->name);
}

const struct query_row *query_page_find(const struct query_page *p, struct sent_name name)
{
    return p->n_rows ? bsearch(&name, p->rows, p->n_rows, sizeof *p->rows, compare_to_row) : NULL;
}

void query_page_close(struct query_page *p)
{
    arena_close(&p->arena);
    *p = (struct query_page){0};
}

/* --- reading --- */

static const struct csv_event *refuse(struct complaint *why, const char *reason)
{
    *why = (struct complaint){0};
    (void)snprintf(why->reason, sizeof why->reason, "%s", reason);
    return NULL;
}

static size_t key_bytes(const struct query_row *row)
{
    size_t n = 0;
    for (struct reader r = reader_of(row->key); reader_left(&r) > 0;)
        n += reader_bytes(&r).len;
    return n;
}

const struct csv_event *query_row_read(struct query_file *q, const struct query_row *row,
                                       struct complaint *why)
{
    if (row->event)
        return row->event;
    if (!make_cells(q, row))
        return refuse(why, COMPLAINT_NO_MEMORY);
    if (key_bytes(row) > QUERY_KEY_BYTES_MAX)
        return refuse(why, CODED(query_key_too_long,
                                 "the key has more than 200 bytes; choose other columns as 'key'"));
    if (row->n_lines > EVENT_LINES_MAX)
        return refuse(why, CODED(query_too_many_lines,
                                 "the key has more than 2,000 lines; correct the query's joins"));
    if (row->n_lines > 1 && !q->has_lines)
        return refuse(why,
                      CODED(query_key_repeated,
                            "the query gives this key several times; correct its joins, or "
                            "give the columns of an order's lines aliases such as 'line sku'"));
    if (row->is_multiplied)
        return refuse(why,
                      CODED(query_lines_multiplied,
                            "all lines repeat, as after a join with payments or shipments; remove "
                            "that join, or if the lines are real, select their id AS \"skip\""));
    for (const struct csv_row *r = row->lines; r; r = r->next) {
        const struct query_line *line = (const void *)r;
        if (!line->problem)
            continue;
        *why = (struct complaint){0};
        (void)snprintf(why->reason, sizeof why->reason, "%s: %s", line->column, line->problem);
        return NULL;
    }
    const struct csv_event *e = csv_events_read(q->events, row->lines, why);
    const struct schema_event *event =
        e && e->event.name ? schema_event_by_name(q->map.schema, bytes_of_str(e->event.name))
                           : NULL;
    if (event && event->key && !e->record)
        return refuse(why, CODED(query_number_empty, "the order's number is empty; select another "
                                                     "value in its place, with COALESCE"));
    return e;
}

bool query_row_is_closed(struct query_file *q, const struct query_row *row)
{
    size_t n;
    const struct csv_place *places = csv_events_places(q->events, &n);
    for (size_t i = 0; i < n; i++) {
        if (places[i].column && places[i].column->is_closed && make_cells(q, row))
            return csv_answer_of(COLUMN_CONSENT, csv_value(q->events, row->lines, i)) ==
                   CSV_ANSWER_YES;
    }
    return false;
}

bool query_row_has_lines(struct query_file *q, const struct query_row *row)
{
    size_t n;
    const struct csv_place *places = csv_events_places(q->events, &n);
    for (size_t i = 0; i < n; i++) {
        if (places[i].column && places[i].column->role == COLUMN_LINE && make_cells(q, row))
            return csv_value(q->events, row->lines, i).len > 0;
    }
    return false;
}

bool query_row_is_undone(struct query_file *q, const struct query_row *row)
{
    size_t n;
    const struct csv_place *places = csv_events_places(q->events, &n);
    for (size_t i = 0; i < n; i++) {
        if (!q->closes_deleted && places[i].column && places[i].column->role == COLUMN_TIME &&
            make_cells(q, row) && csv_value(q->events, row->lines, i).len == 0)
            return true;
    }
    const struct csv_event *e = query_row_read(q, row, &(struct complaint){0});
    return e && (e->is_unpaid || oneid_find_value(e->event.fields, e->event.n_fields, "void"));
}

const struct oneid_identity *query_row_read_strongest(struct query_file *q,
                                                      const struct query_row *row)
{
    return make_cells(q, row) ? csv_events_read_strongest(q->events, row->lines) : NULL;
}

const struct oneid_event *query_row_read_opt_out(struct query_file *q, const struct query_row *row)
{
    return make_cells(q, row) ? csv_events_read_opt_out(q->events, row->lines) : NULL;
}
