/* A sheet is read twice, because its merged cells are listed after its rows. The survey also finds
 * its width, the columns whose formulas were computed, and any damage, before a row is given. */
#include "csv_sheet.h"
#include "workbook_internal.h"

#include <base/coded.h>
#include <cluster/column_map.h>
#include <formats/csv.h>

#include <stdio.h>
#include <stdlib.h>

enum {
    ROWS_MAX = 16 << 20, /* Excel stops at a sixteenth, but not all programs do */
    SHEET_COLUMNS_MAX = 16384,
    AMOUNT_DIGITS_MAX = 9
};

/* Cells of one column that are merged; rows and columns count from 1. */
struct merge {
    uint32_t row, last_row, column;
};

struct slot {
    struct buf text, shown; /* the latter is empty unless it differs */
    unsigned marks;         /* enum sheet_mark */
    bool has_results;       /* a formula of the column has one other than 0 */
    uint32_t array_end;     /* the last row of a formula that fills several cells */
    uint32_t last_row;      /* that the text holds for; 0: the cell is empty */
    uint32_t row;           /* that it stands in */
};

struct sheet {
    const struct book *book;
    struct part part;
    enum { PASS_PEEK, PASS_SURVEY, PASS_ROWS } pass;
    uint32_t width;
    struct buf merges; /* struct merge, by row once the survey has ended */
    size_t next_merge;

    uint32_t row, column, written;
    char type; /* of the cell: 'n'umber, 's'hared text, 'b'oolean, 'i'nline or other 't'ext */
    bool has_formula, has_value;
    bool recalculates; /* as in struct book */
    const struct number_style *style;
    struct buf value;
    struct slot slots[COLUMNS_MAX];
    struct buf *out;
};

static void refuse(struct sheet *s, enum error_code code, const char *why)
{
    (void)error_set(&s->part.failure, code,
                    CODED_AROUND(at_sheet_cell, (3), "row %u, column %u: %s"), s->row, s->column,
                    why);
    part_stop(&s->part);
}

/* Reads "B12", "12" or "", and returns what follows. A part that is missing is 0. */
static const char *take_place(const char *text, uint32_t *row, uint32_t *column)
{
    for (*column = 0; *text >= 'A' && *text <= 'Z' && *column <= SHEET_COLUMNS_MAX; text++)
        *column = *column * 26 + (uint32_t)(*text - 'A' + 1);
    for (*row = 0; *text >= '0' && *text <= '9' && *row <= ROWS_MAX; text++)
        *row = *row * 10 + (uint32_t)(*text - '0');
    return text;
}

/* --- cells --- */

static void start_cell(struct sheet *s, const char **attributes)
{
    static const struct number_style GENERAL;
    const struct number_style *styles = (const void *)s->book->styles.data;
    uint32_t row, column;
    const char *type = part_attribute(attributes, "t");
    size_t style = strtoul(part_attribute(attributes, "s"), NULL, 10);
    (void)take_place(part_attribute(attributes, "r"), &row, &column);
    s->column = column ? column : s->column + 1;
    s->type = type[0] == '\0' ? 'n' : type[1] == '\0' && strchr("nsb", type[0]) ? type[0] : 't';
    s->type = strcmp(type, "inlineStr") == 0 ? 'i' : s->type;
    s->has_formula = s->has_value = false;
    s->style = style < s->book->styles.len / sizeof *styles ? &styles[style] : &GENERAL;
    s->part.drops_text = false;
    buf_reset(&s->part.text);
    if (s->row == 0 || s->column > SHEET_COLUMNS_MAX)
        refuse(s, ERR_INVALID, WORKBOOK_DAMAGED);
}

/* Only the first cell of an array has its formula. */
static void start_formula(struct sheet *s, const char **attributes)
{
    uint32_t row, column, last_row, last_column;
    s->has_formula = true;
    if (strcmp(part_attribute(attributes, "t"), "array") != 0)
        return;
    const char *rest = take_place(part_attribute(attributes, "ref"), &row, &column);
    (void)take_place(rest + (*rest == ':'), &last_row, &last_column);
    for (; column >= 1 && column <= last_column && column <= COLUMNS_MAX; column++)
        s->slots[column - 1].array_end = last_row;
}

/* A cell may have both `v` and `is`. Its type tells which one counts; the other is a copy, or was
 * left behind by an edit. */
static void start_content(struct sheet *s, bool is_inline)
{
    bool counts = is_inline == (s->type == 'i');
    if (counts)
        buf_reset(&s->part.text);
    s->part.drops_text = !counts && s->part.text.len > 0;
    s->has_value = true;
}

/* Lives until the next cell. */
static struct bytes stored_value(struct sheet *s)
{
    const struct book *b = s->book;
    buf_reset(&s->value);
    part_take_text(&s->part, &s->value);
    *buf_reserve(&s->value, 1) = '\0';
    if (s->type != 's' || s->value.len == 0)
        return buf_bytes(&s->value);
    size_t i = strtoul((const char *)s->value.data, NULL, 10);
    if (i >= b->text_ends.len / 4) {
        refuse(s, ERR_INVALID, WORKBOOK_DAMAGED);
        return bytes_of(NULL, 0);
    }
    uint32_t from = i ? bytes_load_u32(b->text_ends.data + 4 * (i - 1)) : 0;
    uint32_t to = bytes_load_u32(b->text_ends.data + 4 * i);
    return to > from ? bytes_of(b->texts.data + from, to - from) : bytes_of(NULL, 0);
}

static bool is_zero(const struct sheet *s)
{
    return (s->type == 'n' || s->type == 't') &&
           strspn((const char *)s->value.data, "0.") == s->value.len;
}

/* Programs that cannot compute leave the result out, or store 0 and ask for a recalculation. Some
 * only spell it 0.0, which no spreadsheet does. Programs that do compute may ask, too, so a column
 * with any other result is trusted. A computed text may be empty. */
static bool lacks_result(const struct sheet *s, const struct slot *slot)
{
    if (!s->has_value || (s->value.len == 0 && s->type == 'n'))
        return true;
    return is_zero(s) && !slot->has_results &&
           (s->recalculates || strcmp((const char *)s->value.data, "0.0") == 0);
}

static void keep_cell(struct sheet *s, struct bytes value, bool is_uncomputed)
{
    struct slot *slot = &s->slots[s->column - 1];
    const char *number = s->type == 'n' && value.len > 0 ? (const char *)value.data : NULL;
    slot->row = slot->last_row = s->row;
    slot->marks = is_uncomputed ? SHEET_UNCOMPUTED : 0;
    slot->marks |= number && s->style->is_currency ? SHEET_CURRENCY : 0;
    slot->marks |= number && s->style->is_duration ? SHEET_DURATION : 0;
    buf_reset(&slot->text);
    buf_reset(&slot->shown);
    if (s->type == 'b' && value.len > 0)
        value = bytes_of_str(value.data[0] == '0' || value.data[0] == 'f' ? "FALSE" : "TRUE");
    if (number)
        number_put(&slot->text, number, s->style, s->book->is_1904);
    else
        buf_put(&slot->text, value.data, value.len);
    if (is_uncomputed)
        buf_put(&slot->shown, SHEET_NO_RESULT, sizeof SHEET_NO_RESULT - 1);
    else
        number_put_shown(&slot->shown, number, buf_bytes(&slot->text), s->style);
}

static void end_cell(struct sheet *s)
{
    struct bytes value = stored_value(s);
    struct slot *slot =
        s->column >= 1 && s->column <= COLUMNS_MAX ? &s->slots[s->column - 1] : NULL;
    bool is_formula = slot && (s->has_formula || s->row <= slot->array_end);
    if (is_formula && s->pass == PASS_SURVEY)
        slot->has_results |= value.len > 0 && !is_zero(s);
    bool is_uncomputed = is_formula && s->pass != PASS_PEEK && lacks_result(s, slot);
    if ((value.len == 0 && !is_uncomputed) || s->column == 0)
        return;
    s->width = s->column > s->width ? s->column : s->width;
    if (s->pass == PASS_PEEK)
        part_stop(&s->part);
    else if (s->column > COLUMNS_MAX)
        refuse(s, ERR_TOO_LARGE, CODED(too_many_columns, "more than 1,024 columns; remove some"));
    else if (s->pass == PASS_ROWS)
        keep_cell(s, value, is_uncomputed);
}

/* --- merged cells --- */

static void note_merge(struct sheet *s, const char *range)
{
    struct merge m;
    uint32_t last_column;
    range = take_place(range, &m.row, &m.column);
    (void)take_place(range + (*range == ':'), &m.last_row, &last_column);
    if (m.last_row > m.row && m.column >= 1 && m.column <= COLUMNS_MAX)
        buf_put(&s->merges, &m, sizeof m);
    if (s->merges.len > s->book->held_max)
        refuse(s, ERR_TOO_LARGE, WORKBOOK_TOO_LARGE);
}

static int by_row(const void *a, const void *b)
{
    const struct merge *x = a, *y = b;
    return (x->row > y->row) - (x->row < y->row);
}

static void begin_merges(struct sheet *s)
{
    const struct merge *all = (const void *)s->merges.data;
    for (; s->next_merge < s->merges.len / sizeof *all; s->next_merge++) {
        const struct merge *m = &all[s->next_merge];
        if (m->row > s->row)
            break;
        if (s->slots[m->column - 1].row == m->row)
            s->slots[m->column - 1].last_row = m->last_row;
    }
}

/* Phones and the like have more digits. */
static bool may_be_amount(struct bytes text)
{
    size_t digits = 0, i = 0;
    while (i < text.len && memchr("-+$¥￥ ", text.data[i], sizeof "-+$¥￥ " - 1))
        i++;
    for (; i < text.len && memchr("0123456789,", text.data[i], 11); i++)
        digits += text.data[i] != ',';
    return digits > 0 && digits <= AMOUNT_DIGITS_MAX &&
           (i == text.len || text.data[i] == '.' ||
            bytes_equal(bytes_of(text.data + i, text.len - i), bytes_of_str("元")));
}

static bool is_merged_into_row(const struct sheet *s, const struct slot *slot)
{
    return slot->row < s->row && slot->last_row >= s->row;
}

/* A row's message id must be the same under every mapping and in every release. It leaves out all
 * merged cells if one of them looks like an amount. */
static unsigned marks_of_merged(const struct sheet *s)
{
    for (const struct slot *slot = s->slots; slot < s->slots + s->width; slot++) {
        if (is_merged_into_row(s, slot) && may_be_amount(buf_bytes(&slot->text)))
            return SHEET_MERGED | SHEET_UNHASHED;
    }
    return SHEET_MERGED;
}

/* --- rows --- */

static void start_row(struct sheet *s, const char **attributes)
{
    uint32_t row, column, before = s->row;
    (void)take_place(part_attribute(attributes, "r"), &row, &column);
    s->row = row ? row : before + 1;
    s->column = 0;
    if (s->row <= before || s->row > ROWS_MAX)
        refuse(s, ERR_INVALID, WORKBOOK_DAMAGED);
}

/* A row that is too long for the table's reader is cut, but stays too long. */
static void put_text(struct buf *out, struct bytes text, size_t end)
{
    for (size_t i = 0; i < text.len && out->len < end; i++) {
        if (text.data[i] == '"')
            buf_put_u8(out, '"');
        buf_put_u8(out, text.data[i]);
    }
}

static void put_cell(struct buf *out, const struct slot *slot, unsigned marks, size_t end)
{
    char tag[32];
    buf_put_u8(out, '"');
    if (marks || slot->shown.len > 0 || (slot->text.len > 0 && slot->text.data[0] == SHEET_TAG))
        buf_put(out, tag,
                (size_t)snprintf(tag, sizeof tag, "%c%c%zu:", SHEET_TAG, (int)('A' + marks),
                                 slot->text.len));
    put_text(out, buf_bytes(&slot->text), end);
    put_text(out, buf_bytes(&slot->shown), end);
    buf_put_u8(out, '"');
}

/* A row that has only merged cells is a part of the row above. */
static void end_row(struct sheet *s)
{
    bool has_own = false;
    begin_merges(s);
    unsigned merged = marks_of_merged(s);
    for (uint32_t i = 0; i < s->width; i++)
        has_own |= s->slots[i].row == s->row;
    for (s->written++; s->written < s->row; s->written++)
        buf_put_u8(s->out, '\n');
    size_t end = s->out->len + CSV_ROW_MAX + 1;
    for (uint32_t i = 0; i < s->width; i++) {
        const struct slot *slot = &s->slots[i];
        if (has_own && slot->last_row >= s->row)
            put_cell(s->out, slot, slot->marks | (slot->row < s->row ? merged : 0), end);
        buf_put_u8(s->out, i + 1 < s->width ? ',' : '\n');
    }
}

static void on_start(struct part *p, const char *name, const char **attributes)
{
    struct sheet *s = p->ctx;
    if (strcmp(name, "c") == 0)
        start_cell(s, attributes);
    else if (strcmp(name, "f") == 0)
        start_formula(s, attributes);
    else if (strcmp(name, "v") == 0 || strcmp(name, "is") == 0)
        start_content(s, name[0] == 'i');
    else if (strcmp(name, "sheetCalcPr") == 0)
        s->recalculates |= part_is_set(attributes, "fullCalcOnLoad");
    else if (strcmp(name, "row") == 0 && p->depth == 3) /* drawings have rows, too */
        start_row(s, attributes);
    else if (s->pass == PASS_SURVEY && strcmp(name, "mergeCell") == 0)
        note_merge(s, part_attribute(attributes, "ref"));
}

static void on_end(struct part *p, const char *name)
{
    struct sheet *s = p->ctx;
    if (strcmp(name, "c") == 0)
        end_cell(s);
    else if (s->pass == PASS_ROWS && strcmp(name, "row") == 0 && p->depth == 2)
        end_row(s);
}

/* --- the passes --- */

static enum error_code survey(const struct book *book, const char *path, bool only_peeks,
                              struct sheet **out, struct error *err)
{
    struct sheet *s = *out = calloc(1, sizeof *s);
    if (!s)
        return error_set(err, ERR_NOMEM, "out of memory");
    s->book = book;
    s->recalculates = book->recalculates;
    s->pass = only_peeks ? PASS_PEEK : PASS_SURVEY;
    s->part = (struct part){.on_start = on_start, .on_end = on_end, .ctx = s};
    return part_read(&s->part, book, path, err);
}

enum error_code sheet_has_cells(const struct book *book, const char *path, bool *out,
                                struct error *err)
{
    struct sheet *s;
    enum error_code rc = survey(book, path, true, &s, err);
    *out = s && s->width > 0;
    sheet_close(s);
    return rc;
}

enum error_code sheet_open(const struct book *book, const char *path, struct sheet **out,
                           struct error *err)
{
    enum error_code rc = survey(book, path, false, out, err);
    struct sheet *s = *out;
    if (rc != ERR_OK || !s)
        return rc;
    if (s->merges.len > 0)
        qsort(s->merges.data, s->merges.len / sizeof(struct merge), sizeof(struct merge), by_row);
    s->pass = PASS_ROWS;
    s->row = s->column = 0;
    for (size_t i = 0; i < COLUMNS_MAX; i++)
        s->slots[i].array_end = 0;
    return part_open(&s->part, book, path, err);
}

void sheet_close(struct sheet *s)
{
    if (!s)
        return;
    part_close(&s->part);
    for (size_t i = 0; i < COLUMNS_MAX; i++) {
        buf_free(&s->slots[i].text);
        buf_free(&s->slots[i].shown);
    }
    buf_free(&s->merges);
    buf_free(&s->value);
    free(s);
}

enum error_code sheet_next(struct sheet *s, struct buf *out, bool *at_end, struct error *err)
{
    s->out = out;
    enum error_code rc = part_next(&s->part, err);
    *at_end = s->part.at_end;
    return rc;
}

double sheet_progress(const struct sheet *s)
{
    return s->part.size ? (double)s->part.taken / (double)s->part.size : 1;
}
