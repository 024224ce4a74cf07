#include "csv_sheet.h"

#include "csv_cell.h"
#include "csv_internal.h"

#include <base/coded.h>
#include <base/hash.h>

#include <ctype.h>

/* --- without a mapping --- */

static bool is_tagged(struct bytes cell)
{
    return cell.len > 3 && cell.data[0] == SHEET_TAG;
}

static struct sheet_cell read_cell(struct bytes cell)
{
    size_t at = 2, len = 0;
    for (; is_tagged(cell) && at < cell.len && isdigit(cell.data[at]); at++)
        len = len * 10 + (size_t)(cell.data[at] - '0');
    if (at == 2 || len >= cell.len - at)
        return (struct sheet_cell){cell, cell, 0};
    struct bytes plain = bytes_of(cell.data + at + 1, len);
    struct bytes shown = bytes_of(plain.data + len, cell.len - at - 1 - len);
    return (struct sheet_cell){plain, shown.len ? shown : plain, (unsigned)(cell.data[1] - 'A')};
}

/* A refused row is given back as CSV. */
static void write_text(struct csv_sheet *s, struct csv_row *row)
{
    buf_reset(&s->text);
    for (const struct bytes *cell = s->chosen; cell < s->chosen + s->n; cell++) {
        buf_put(&s->text, ",", cell > s->chosen);
        buf_put(&s->text, "\"", cell->len > 0);
        for (size_t k = 0; k < cell->len; k++) {
            buf_put(&s->text, "\"", cell->data[k] == '"');
            buf_put_u8(&s->text, cell->data[k]);
        }
        buf_put(&s->text, "\"", cell->len > 0);
    }
    row->text = buf_bytes(&s->text);
}

/* As in 3件. The guess must see a number there. */
static bool only_adds_unit(const struct sheet_cell *c)
{
    return !(c->marks & SHEET_UNCOMPUTED) && c->shown.len > c->plain.len &&
           memcmp(c->shown.data, c->plain.data, c->plain.len) == 0;
}

void csv_sheet_unwrap(struct csv_sheet *s, struct bytes *cells, size_t n, struct csv_row *row)
{
    size_t first = 0;
    while (first < n && !is_tagged(cells[first]))
        first++;
    if (first == n)
        return;
    s->chosen = cells;
    s->n = n;
    for (size_t i = 0; i < n; i++) {
        s->cells[i] = read_cell(cells[i]);
        cells[i] = only_adds_unit(&s->cells[i]) ? s->cells[i].plain : s->cells[i].shown;
    }
    row->sheet = s;
    write_text(s, row);
}

/* --- with a mapping --- */

/* Its cells add up. A unit price and a person's age do not. */
static bool is_figure(const struct csv_events *e, const struct column *c)
{
    return c && c->role != COLUMN_TRAIT && !c->cell && column_is_number(e->map, c) &&
           !(c->role == COLUMN_LINE && strcmp(c->target, "price") == 0);
}

/* A sign that is not known here is taken for the currency that the mapping names. */
static bool reads_sign(const struct csv_events *e, struct bytes shown)
{
    return !(e->map->currency[0] || column_map_find(e->map, COLUMN_CURRENCY)) ||
           !csv_cell_number(shown, &(struct notation){.decimal = '.'}, &(decimal_t){0});
}

static struct bytes choose(const struct csv_events *e, const struct column *c,
                           const struct sheet_cell *cell)
{
    if (!c || cell->shown.data == cell->plain.data || cell->marks & SHEET_UNCOMPUTED)
        return cell->shown;
    if (cell->marks & SHEET_CURRENCY)
        return column_is_number(e->map, c) && reads_sign(e, cell->shown) ? cell->shown
                                                                         : cell->plain;
    bool is_shown = c->format != COLUMN_FORMAT_PLAIN || cell->marks & SHEET_DURATION;
    return is_shown && !column_is_number(e->map, c) ? cell->shown : cell->plain;
}

/* Without a key, the row would be a second event with a part of the first one's cells. */
static bool is_rest_of_event(struct csv_events *e, const struct csv_row *row, bool shares_figure)
{
    struct csv_row whole = *row;
    if ((!e->map->event && !column_map_find(e->map, COLUMN_EVENT)) || !csv_places_make(e, &whole) ||
        csv_order_has_key(e, &whole))
        return false;
    return shares_figure || (column_map_find(e->map, COLUMN_TIME) &&
                             csv_role_value(e, &whole, COLUMN_TIME).len == 0);
}

/* Merged cells hold for each of their rows, but a figure counts once. The rest of an event stays as
 * bare as it is in CSV. So does a row of totals, which is known by its first cell. */
static void repeat_merged(struct csv_events *e, const struct csv_row *row, size_t n)
{
    struct csv_sheet *s = row->sheet;
    bool has_merged = false, shares_figure = false;
    for (size_t i = 0; i < n; i++) {
        bool is_merged = s->cells[i].marks & SHEET_MERGED;
        has_merged |= is_merged;
        shares_figure |= is_merged && is_figure(e, e->places[i].column);
    }
    if (!has_merged)
        return;
    bool is_rest = is_rest_of_event(e, row, shares_figure);
    for (size_t i = 0; i < n; i++)
        s->chosen[i].len = s->cells[i].marks & SHEET_MERGED ? 0 : s->chosen[i].len;
    if (is_rest || csv_is_total(row))
        return;
    for (size_t i = 0; i < n; i++) {
        if (s->cells[i].marks & SHEET_MERGED && !is_figure(e, e->places[i].column))
            s->chosen[i] = choose(e, e->places[i].column, &s->cells[i]);
    }
}

static void note_plain(const struct csv_events *e, struct csv_row *row, size_t n)
{
    struct csv_sheet *s = row->sheet;
    memset(s->plain, 0, e->n_cells * sizeof *s->plain);
    for (size_t i = 0; i < n; i++) {
        const struct column *c = e->places[i].column;
        if (!c || c->format != COLUMN_FORMAT_DEFAULT || s->chosen[i].len == 0 ||
            s->cells[i].marks & (SHEET_CURRENCY | SHEET_UNCOMPUTED | SHEET_DURATION) ||
            bytes_equal(s->chosen[i], s->cells[i].plain))
            continue;
        s->plain[i] = s->cells[i].plain;
        row->plain = s->plain;
    }
}

void csv_sheet_settle(struct csv_events *e, struct csv_row *row)
{
    struct csv_sheet *s = row->sheet;
    if (!s)
        return;
    size_t n = s->n < e->n_cells ? s->n : e->n_cells;
    for (size_t i = 0; i < n; i++)
        s->chosen[i] = choose(e, e->places[i].column, &s->cells[i]);
    repeat_merged(e, row, n);
    note_plain(e, row, n);
    for (size_t i = 0; i < n; i++) {
        struct bytes hashed = s->cells[i].plain;
        hashed.len = s->cells[i].marks & SHEET_UNHASHED ? 0 : hashed.len;
        if (hashed.data != s->chosen[i].data || hashed.len != s->chosen[i].len)
            row->hash_shift += csv_hash_cell(e, i, hashed) - csv_hash_cell(e, i, s->chosen[i]);
    }
    write_text(s, row);
}

void csv_sheet_settle_item(const struct csv_events *e, const struct csv_row *row, size_t first)
{
    struct csv_sheet *s = row->sheet;
    for (size_t i = 0; s && i < s->n; i++) {
        const struct column *c = e->places[first + i].column;
        s->chosen[i] = choose(e, c, &s->cells[i]);
        if (s->cells[i].marks & SHEET_MERGED && is_figure(e, c))
            s->chosen[i].len = 0;
    }
}

/* It goes by the text, so a file of refused rows is refused again until it is mended. */
bool csv_sheet_check(const struct csv_events *e, const struct csv_row *rows, struct complaint *why)
{
    for (const struct csv_row *row = rows; row; row = row->next) {
        for (size_t i = 0; i < row->n_cells; i++) {
            if (bytes_equal(row->cells[i], bytes_of(SHEET_NO_RESULT, sizeof SHEET_NO_RESULT - 1)) &&
                (e->places[i].column || e->places[i].is_part ||
                 (e->map->n_key > 0 && e->places[i].is_key)))
                return csv_refuse_cell(e, i,
                                       CODED(formula_without_result,
                                             "a formula without its result; open the workbook in a "
                                             "spreadsheet, recalculate it, and save it"),
                                       why);
        }
    }
    return true;
}
