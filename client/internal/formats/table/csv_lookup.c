/* Reads a file's row as a row of a look-up table, and the names that an order gives its keys. */
#include <formats/csv_lookup.h>

#include "csv_cell.h"
#include "csv_internal.h"
#include "csv_list.h"

#include <base/hash.h>
#include <base/iso_time.h>
#include <base/text.h>
#include <formats/table_rows.h>
#include <proto/generated.h>

#include <stdlib.h>

static const char NO_MEMORY[] = COMPLAINT_NO_MEMORY;

/* --- cells; these return NULL, or the reason and the remedy --- */

static const char *keep_text(struct csv_events *e, struct bytes text, size_t max, char **out)
{
    if (text.len > max)
        return max == TABLE_KEY_MAX
                   ? CODED(table_cell_too_long, "more than 256 bytes; shorten the cell")
                   : CODED(cell_text_too_long, "more than 8 KiB; shorten the cell");
    if (memchr(text.data, 0, text.len))
        return CODED(table_cell_has_nul, "a NUL character; remove it");
    *out = arena_zalloc(&e->arena, text.len + 1);
    if (*out)
        memcpy(*out, text.data, text.len);
    return *out ? NULL : NO_MEMORY;
}

/* An export for Excel has ="007", and an apostrophe before a text that looks so. */
static struct bytes value_of(const struct csv_events *e, const struct csv_row *row, size_t i)
{
    struct bytes inner = row->cells[i];
    return e->map->is_verbatim && csv_cell_take(&inner, "=\"") && csv_cell_take_last(&inner, "\"")
               ? inner
               : csv_value(e, row, i);
}

uint64_t csv_key_hash(struct bytes key)
{
    return hash64(schema_trimmed(key));
}

int csv_compare_key_hashes(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

struct bytes csv_lookup_cut_zero(struct bytes text)
{
    size_t n = 0;
    while (n < text.len && ascii_is_digit(text.data[n]))
        n++;
    return n > 0 && n + 2 == text.len && memcmp(text.data + n, ".0", 2) == 0
               ? bytes_of(text.data, n)
               : text;
}

void csv_events_spell(struct csv_events *e, csv_spell_cb spell, void *ctx)
{
    e->spell = spell;
    e->speller = ctx;
}

struct bytes csv_lookup_key(struct csv_events *e, const struct column *c, struct bytes text)
{
    const struct schema_event *event = c->role == COLUMN_FIELD ? e->behaviour : NULL;
    for (size_t k = 0; event && k < event->n_scopes; k++) {
        if (strcmp(event->scopes[k].field->name, c->target) == 0)
            return text;
    }
    if (e->speller)
        e->spell(e->speller, e->map, e->behaviour, c, &text, &e->arena);
    return !e->map->is_verbatim && (e->map->into || c->format == COLUMN_FORMAT_PLAIN)
               ? csv_lookup_cut_zero(text)
               : text;
}

static size_t take_digits(struct bytes *text)
{
    size_t n = 0;
    while (n < text->len && ascii_is_digit(text->data[n]))
        n++;
    *text = bytes_of(text->data + n, text->len - n);
    return n;
}

static bool take_separator(struct bytes *text)
{
    static const char *const MARKS[] = {",", "，", ";", "；", "、", "\r\n", "\n"};
    for (size_t i = 0; i < sizeof MARKS / sizeof *MARKS; i++) {
        if (csv_cell_take(text, MARKS[i])) {
            (void)csv_cell_take(text, " ");
            return true;
        }
    }
    return false;
}

/* 6901,6902. Shorter numbers may be a size, or the groups of one number. */
static bool has_several_codes(struct bytes text)
{
    enum { DIGITS_MIN = 4 };
    size_t n = 0;
    do {
        if (take_digits(&text) < DIGITS_MIN)
            return false;
        n++;
    } while (take_separator(&text) && text.len > 0);
    return n > 1 && text.len == 0;
}

/* A spreadsheet turns the code 3-1 into 1-Mar or 3月1日. A code has its months in capitals. */
static bool is_short_date(struct bytes text)
{
    static const char MONTHS[] = "-Jan-Feb-Mar-Apr-May-Jun-Jul-Aug-Sep-Oct-Nov-Dec";
    size_t n = take_digits(&text);
    if (n == 0 || n > 2)
        return false;
    for (const char *month = MONTHS; text.len == 4 && *month; month += 4) {
        if (memcmp(text.data, month, 4) == 0)
            return true;
    }
    return csv_cell_take(&text, "月") && take_digits(&text) > 0 && csv_cell_is(text, "日");
}

/* A table that no field is for may be a calendar, or have pairs as its keys. */
static const char *find_damage(const struct csv_events *e, struct bytes key)
{
    if (ascii_is_digit(key.data[0]) && schema_is_junk_message_id(key))
        return CODED(identity_cell_rounded,
                     "a spreadsheet has rounded the number; export the column again, as text");
    if (e->map->is_verbatim || !e->map->into || e->map->into->n_bound == 0)
        return NULL;
    if (has_several_codes(key))
        return CODED(table_key_several, "the cell has several codes; give each its own row");
    return is_short_date(key)
               ? CODED(table_key_is_date, "a spreadsheet has turned the code into a date; export "
                                          "the column again, as text")
               : NULL;
}

static const char *read_key(struct csv_events *e, const struct csv_row *row, size_t i, char **out)
{
    struct bytes text = value_of(e, row, i);
    if (text.len == 0)
        return CODED(table_key_missing, "the key is missing; fill it in, or remove the row");
    bool is_exact = csv_cell_is_escaped(row->cells[i]) || text_begins_with(row->cells[i], "=\"");
    const char *why = is_exact ? NULL : find_damage(e, text);
    return why ? why
               : keep_text(e, csv_lookup_key(e, e->places[i].column, text), TABLE_KEY_MAX, out);
}

static const char *read_number(struct csv_events *e, struct bytes text, Oneid__V1__TableCell *out)
{
    char plain[DECIMAL_TEXT_MAX];
    decimal_t number;
    if (csv_cell_is_no_value(text))
        return NULL;
    const char *why = csv_cell_number(text, &e->map->notation, &number);
    return why ? why
               : keep_text(e, bytes_of(plain, decimal_format(number, plain)), TABLE_KEY_MAX,
                           &out->text);
}

/* In an export, 1970-01-01 is a day like any other. */
static const char *read_date(struct csv_events *e, struct bytes text, Oneid__V1__TableCell *out)
{
    char exact[CSV_TIME_MAX] = "";
    struct oneid_str day = {0};
    const char *why = e->map->is_verbatim ? csv_cell_time(text, &e->map->notation, true, exact)
                                          : csv_read_optional_time(e, text, true, &day);
    day = exact[0] ? oneid_str_of(exact) : day;
    return why || day.len == 0
               ? why
               : keep_text(e, bytes_of(day.data, day.len), TABLE_KEY_MAX, &out->text);
}

static const char *read_list(struct csv_events *e, struct bytes text, Oneid__V1__TableCell *out)
{
    /* A program's list of pairs is JSON already, so it is parsed only once. */
    const bool is_read = text.len > 2 && memcmp(text.data, "[[", 2) == 0 &&
                         table_rows_read_list(text, &e->arena, out);
    buf_reset(&e->weighted);
    if (!is_read && (!csv_list_write_json(e->map, text, &e->weighted) ||
                     !table_rows_read_list(buf_bytes(&e->weighted), &e->arena, out)))
        return CODED(table_list_cell_form,
                     "expected a list such as D1;N2, or [[\"D1\",0.8],\"N2\"]; correct the cell");
    return out->n_items > TABLE_LIST_MAX
               ? CODED(cell_list_too_long, "more than 5,000 keys; shorten the list")
               : NULL;
}

static const char *read_cell(struct csv_events *e, const struct schema_column *c, struct bytes text,
                             Oneid__V1__TableCell *out)
{
    bool is_long = c->type == CELL_TEXT && c != &c->table->columns[TABLE_NAME_COLUMN];
    *out = (Oneid__V1__TableCell){GENERATED(table_cell), .name = (char *)(uintptr_t)c->name};
    if (text.len == 0)
        return NULL;
    return c->type == CELL_NUMBER ? read_number(e, text, out)
           : c->type == CELL_DATE ? read_date(e, text, out)
           : c->type == CELL_LIST
               ? read_list(e, text, out)
               : keep_text(e, text, is_long ? TABLE_TEXT_MAX : TABLE_KEY_MAX, &out->text);
}

/* A time in the future would make every later write lose. */
static const char *read_updated(struct csv_events *e, struct bytes text, int64_t *ms)
{
    struct oneid_str time;
    const char *why = csv_read_optional_time(e, text, false, &time);
    if (why || time.len == 0)
        return why;
    if (!iso_time_parse(bytes_of(time.data, time.len), ms))
        *ms = strtoll(time.data, NULL, 10);
    return *ms > clock_wall_ms() + MSEC_PER_DAY
               ? CODED(row_time_in_future,
                       "a time is more than a day from now; correct the cell, or dates:")
               : NULL;
}

/* --- `into` --- */

/* Total is also a brand, so an English word counts only in a row that lacks its key or its name. */
static bool is_footer(const struct csv_events *e, const struct csv_row *row)
{
    struct bytes key = csv_role_value(e, row, COLUMN_KEY), first = {0};
    for (size_t i = 0; i < row->n_cells && first.len == 0; i++)
        first = csv_cell_trim(row->cells[i]);
    bool is_whole = key.len > 0 && csv_role_value(e, row, COLUMN_NAME).len > 0;
    if (csv_cell_is_total(key) || csv_cell_is_footer(key))
        return !is_whole || key.data[0] >= 0x80;
    if (key.len == 0)
        return csv_cell_is_total(first) || csv_cell_is_footer(first);
    return csv_cell_is_total(first) && first.data[0] >= 0x80;
}

static bool is_left_out(struct csv_events *e, const struct csv_row *row)
{
    e->out.is_footer = !e->map->is_verbatim && !row->change && is_footer(e, row);
    return e->out.is_footer || (!envelope_is_gone(row) && csv_is_left_out(e, row));
}

/* A database's row is whole, so its NULL says that there is no value. */
static bool clears(const struct csv_events *e, const struct csv_row *row)
{
    return e->map->clears_empty || (row->change && row->change->op != ENVELOPE_PLAIN);
}

static const char *read_place(struct csv_events *e, const struct csv_row *row, size_t i,
                              Oneid__V1__TableRow *to)
{
    const struct column *c = e->places[i].column;
    if (c->role == COLUMN_KEY)
        return read_key(e, row, i, &to->key);
    if (c->role == COLUMN_UPDATED)
        return read_updated(e, csv_value(e, row, i), &to->updated_ms);
    if (c->role == COLUMN_VOID && !to->removed && csv_value(e, row, i).len > 0 &&
        !csv_listed(e, row, i))
        return CODED(value_unlisted,
                     "the value is not in the column's list under 'values'; add it there");
    if (!c->cell || to->removed)
        return NULL;
    Oneid__V1__TableCell *cell = arena_alloc(&e->arena, sizeof *cell);
    const char *why = cell ? read_cell(e, c->cell, value_of(e, row, i), cell) : NO_MEMORY;
    if (why)
        return why;
    cell->clears = !cell->text && cell->n_items == 0;
    if (!cell->clears || clears(e, row))
        to->cells[to->n_cells++] = cell;
    return NULL;
}

struct csv_event *csv_lookup_read(struct csv_events *e, const struct csv_row *row,
                                  struct complaint *why)
{
    e->out.is_left_out = e->out.is_unpaid = is_left_out(e, row);
    if (e->out.is_left_out)
        return &e->out;
    if (!csv_sheet_check(e, row, why))
        return NULL;
    if (row->next)
        return csv_refuse_row(why,
                              CODED(table_row_has_lines,
                                    "a table's row has no lines; skip the columns of the array"));
    struct csv_lookup *l = arena_alloc(&e->arena, sizeof *l);
    void *cells = arena_alloc(&e->arena, e->map->into->n_columns * sizeof(void *));
    if (!l || !cells)
        return csv_refuse_row(why, NO_MEMORY);
    *l = (struct csv_lookup){
        e->map->into, {GENERATED(table_row), .cells = cells, .removed = envelope_is_gone(row)}};
    for (size_t i = 0; i < e->n_places; i++) {
        const char *reason = e->places[i].column ? read_place(e, row, i, &l->row) : NULL;
        if (reason) {
            (void)csv_refuse_cell(e, i, reason, why);
            return NULL;
        }
    }
    e->out.lookups = l;
    e->out.n_lookups = 1;
    return &e->out;
}

/* --- `name_of` --- */

/* A long title is cut, because the order must not be refused for it. */
static void add_name(struct csv_events *e, const struct csv_row *row, size_t i, size_t keys)
{
    const struct schema_column *c = e->places[i].column->cell;
    struct bytes name = csv_value(e, row, i);
    struct csv_lookup l = {c->table, {GENERATED(table_row), .n_cells = 1}};
    size_t len = name.len < TABLE_KEY_MAX ? name.len : TABLE_KEY_MAX;
    while (len < name.len && (name.data[len] & 0xC0) == 0x80)
        len--;
    if (len == 0 || read_key(e, row, keys, &l.row.key))
        return;
    Oneid__V1__TableCell *cell = arena_alloc(&e->arena, sizeof *cell);
    l.row.cells = (Oneid__V1__TableCell **)arena_alloc(&e->arena, sizeof(void *));
    if (!cell || !l.row.cells || read_cell(e, c, bytes_of(name.data, len), cell))
        return;
    l.row.cells[0] = cell;
    buf_put(&e->names, &l, sizeof l);
}

void csv_lookup_read_names(struct csv_events *e, const struct csv_row *rows)
{
    e->names.len = 0;
    for (size_t i = e->first_of[COLUMN_NAME_OF]; i < e->n_places; i++) {
        if (csv_role_at(e, i) != COLUMN_NAME_OF)
            continue;
        const struct column *named = e->places[i].column->named;
        size_t keys = csv_place_of(e, named->role, named->target);
        for (const struct csv_row *row = rows; row && keys < e->n_places; row = row->next)
            add_name(e, row, i, keys);
    }
    e->out.lookups = (const void *)e->names.data;
    e->out.n_lookups = e->names.len / sizeof *e->out.lookups;
}
