/* A sheet is read twice, because its merged cells are listed after its rows. The survey also finds
 * its width and any damage, before a row is given. */
#include "workbook_internal.h"

#include <cluster/column_map.h>
#include <formats/csv.h>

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
    struct buf text;
    uint32_t last_row; /* that the text holds for; 0: the cell is empty */
    uint32_t row;      /* that it stands in */
};

struct sheet {
    const struct book *book;
    struct part part;
    enum { PASS_PEEK, PASS_SURVEY, PASS_ROWS } pass;
    uint32_t width;
    struct buf merges; /* struct merge, by row once the survey has ended */
    size_t next_merge;

    uint32_t row, column, written;
    char type; /* of the cell: 'n'umber, 's'hared text, 'b'oolean, or 't' for its own text */
    bool has_formula;
    struct number_style style;
    struct buf value;
    struct slot slots[COLUMNS_MAX];
    struct buf *out;
};

static void refuse(struct sheet *s, enum error_code code, const char *why)
{
    (void)error_set(&s->part.failure, code, "row %u, column %u: %s", s->row, s->column, why);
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
    uint32_t row, column;
    const char *type = part_attribute(attributes, "t");
    size_t style = strtoul(part_attribute(attributes, "s"), NULL, 10);
    (void)take_place(part_attribute(attributes, "r"), &row, &column);
    s->column = column ? column : s->column + 1;
    s->type = type[0] == '\0' ? 'n' : type[1] == '\0' && strchr("nsb", type[0]) ? type[0] : 't';
    s->has_formula = false;
    s->style = (struct number_style){0};
    if (style < s->book->styles.len / sizeof s->style)
        memcpy(&s->style, s->book->styles.data + style * sizeof s->style, sizeof s->style);
    buf_reset(&s->part.text);
    if (s->row == 0 || s->column > SHEET_COLUMNS_MAX)
        refuse(s, ERR_INVALID, WORKBOOK_DAMAGED);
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

static void keep_cell(struct sheet *s, struct bytes value)
{
    struct slot *slot = &s->slots[s->column - 1];
    slot->row = slot->last_row = s->row;
    buf_reset(&slot->text);
    if (s->type == 'b')
        value = bytes_of_str(value.data[0] == '0' || value.data[0] == 'f' ? "FALSE" : "TRUE");
    if (s->type == 'n')
        number_put(&slot->text, (const char *)value.data, s->style, s->book->is_1904);
    else
        buf_put(&slot->text, value.data, value.len);
}

static void end_cell(struct sheet *s)
{
    struct bytes value = stored_value(s);
    if (value.len == 0 && s->has_formula && s->type == 'n' && s->pass != PASS_PEEK)
        refuse(s, ERR_INVALID,
               "a formula without its result; open the workbook in a spreadsheet, and save it");
    if (value.len == 0 || s->column == 0)
        return;
    s->width = s->column > s->width ? s->column : s->width;
    if (s->pass == PASS_PEEK)
        part_stop(&s->part);
    else if (s->column > COLUMNS_MAX)
        refuse(s, ERR_TOO_LARGE, "more than 1,024 columns; remove some");
    else if (s->pass == PASS_ROWS)
        keep_cell(s, value);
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

/* A merged cell holds for each of its rows. But an amount must count once: a row beneath one goes
 * on with the order above, and stays as bare as it is in CSV. */
static bool repeats_merged_cells(const struct sheet *s)
{
    bool has_own = false;
    for (const struct slot *slot = s->slots; slot < s->slots + s->width; slot++) {
        has_own |= slot->row == s->row;
        if (slot->row < s->row && slot->last_row >= s->row && may_be_amount(buf_bytes(&slot->text)))
            return false;
    }
    return has_own;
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
static void put_cell(struct buf *out, struct bytes text, size_t end)
{
    buf_put_u8(out, '"');
    for (size_t i = 0; i < text.len && out->len < end; i++) {
        if (text.data[i] == '"')
            buf_put_u8(out, '"');
        buf_put_u8(out, text.data[i]);
    }
    buf_put_u8(out, '"');
}

static void end_row(struct sheet *s)
{
    begin_merges(s);
    bool repeats = repeats_merged_cells(s);
    for (s->written++; s->written < s->row; s->written++)
        buf_put_u8(s->out, '\n');
    size_t end = s->out->len + CSV_ROW_MAX + 1;
    for (uint32_t i = 0; i < s->width; i++) {
        const struct slot *slot = &s->slots[i];
        if (slot->row == s->row || (repeats && slot->last_row >= s->row))
            put_cell(s->out, buf_bytes(&slot->text), end);
        buf_put_u8(s->out, i + 1 < s->width ? ',' : '\n');
    }
}

static void on_start(struct part *p, const char *name, const char **attributes)
{
    struct sheet *s = p->ctx;
    if (strcmp(name, "c") == 0)
        start_cell(s, attributes);
    else if (strcmp(name, "f") == 0)
        s->has_formula = true;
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
    return part_open(&s->part, book, path, err);
}

void sheet_close(struct sheet *s)
{
    if (!s)
        return;
    part_close(&s->part);
    for (size_t i = 0; i < COLUMNS_MAX; i++)
        buf_free(&s->slots[i].text);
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
