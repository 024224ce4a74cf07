#include <formats/csv.h>

#include "charset.h"
#include "csv_cell.h"

#include <base/hash.h>
#include <base/decimal.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { HEAD_LINES_MAX = 50 };

struct place {
    size_t at;     /* in `text` */
    uint64_t line; /* from 1 */
};

struct csv {
    struct charset charset;
    struct buf text; /* converted, and not yet dropped */
    struct place next, first;
    bool at_end;
    bool is_skipping; /* the rest of an overlong line */
    uint8_t separator;
    struct event_line *json; /* NULL: the text is CSV */
    uint64_t fingerprint;

    struct buf names; /* the head's cells point here */
    struct bytes head[COLUMNS_MAX];
    size_t n_head, n_named; /* columns; up to the last one that has a name */
    size_t n_first;         /* cells of the first row; 0: none was read */

    struct buf values; /* the row's cells, one after the other */
    struct bytes cells[COLUMNS_MAX];
    size_t n_cells;
};

enum error_code csv_open(const char *encoding, struct csv **out, struct error *err)
{
    struct csv *c = calloc(1, sizeof *c);
    *out = NULL;
    if (!c)
        return error_set(err, ERR_NOMEM, "reading a table");
    enum error_code rc = charset_init(&c->charset, encoding, err);
    if (rc != ERR_OK) {
        free(c);
        return rc;
    }
    (void)buf_reserve(&c->text, 1);
    (void)buf_reserve(&c->values, 1);
    c->next.line = 1;
    *out = c;
    return ERR_OK;
}

void csv_close(struct csv *c)
{
    if (!c)
        return;
    charset_close(&c->charset);
    event_line_free(c->json);
    buf_free(&c->text);
    buf_free(&c->names);
    buf_free(&c->values);
    free(c);
}

void csv_feed(struct csv *c, struct bytes piece)
{
    c->text.len -= c->next.at;
    memmove(c->text.data, c->text.data + c->next.at, c->text.len);
    c->next.at = 0;
    charset_convert(&c->charset, piece, &c->text);
    c->at_end = piece.len == 0 && c->charset.state != CHARSET_UNKNOWN;
}

void csv_rewind(struct csv *c)
{
    c->next = c->first;
    c->is_skipping = false;
}

uint64_t csv_fingerprint(const struct csv *c)
{
    return c->fingerprint;
}

static enum csv_status say(struct complaint *why, enum csv_status status, size_t column,
                           const char *reason)
{
    *why = (struct complaint){.column = column};
    (void)snprintf(why->reason, sizeof why->reason, "%s", reason);
    return status;
}

/* --- records --- */

static bool is_break(uint8_t ch)
{
    return ch == '\n' || ch == '\r';
}

/* Files may have been concatenated, so any line can begin with a byte order mark. */
static size_t after_mark(const struct csv *c, size_t at)
{
    return c->text.len - at >= 3 && memcmp(c->text.data + at, "\xEF\xBB\xBF", 3) == 0 ? at + 3 : at;
}

static size_t line_end(const struct csv *c, size_t at)
{
    while (at < c->text.len && !is_break(c->text.data[at]))
        at++;
    return at;
}

/* Is it known what follows `at`? A CR may be half of a line break. */
static bool is_settled(const struct csv *c, size_t at)
{
    return c->at_end || at + 1 < c->text.len || (at < c->text.len && c->text.data[at] != '\r');
}

/* Takes the text up to `end`, and the line break there. */
static void take(struct csv *c, size_t end, struct csv_row *row)
{
    const uint8_t *t = c->text.data;
    if (end - c->next.at <= CSV_ROW_MAX)
        row->text = bytes_of(t + c->next.at, end - c->next.at);
    if (end + 1 < c->text.len && t[end] == '\r' && t[end + 1] == '\n')
        end++;
    end += end < c->text.len;
    for (size_t i = c->next.at; i < end; i++)
        c->next.line += t[i] == '\n' || (t[i] == '\r' && (i + 1 == end || t[i + 1] != '\n'));
    c->next.at = end;
}

/* Cells hold only their lengths while `values` may move. */
static void end_cell(struct csv *c, size_t start)
{
    if (c->n_cells < COLUMNS_MAX)
        c->cells[c->n_cells++].len = c->values.len - start;
}

static void place_cells(struct csv *c)
{
    const uint8_t *at = c->values.data;
    for (size_t i = 0; i < c->n_cells; at += c->cells[i++].len)
        c->cells[i].data = at;
}

static size_t skip_spaces(const struct csv *c, size_t at, size_t limit)
{
    while (at < limit && c->text.data[at] == ' ')
        at++;
    return at;
}

/* Moves `at` behind one cell, at most to `limit`. False: its quotes do not match. */
static bool scan_cell(struct csv *c, size_t *at, size_t limit)
{
    const uint8_t *t = c->text.data;
    size_t i = skip_spaces(c, *at, limit);
    if (i == limit || t[i] != '"') {
        while (i < limit && t[i] != c->separator && !is_break(t[i]))
            i++;
        buf_put(&c->values, t + *at, i - *at);
        *at = i;
        return true;
    }
    for (i++; i < limit; i++) {
        if (t[i] == '"' && (++i == limit || t[i] != '"')) {
            *at = skip_spaces(c, i, limit);
            return *at == limit || t[*at] == c->separator || is_break(t[*at]);
        }
        buf_put_u8(&c->values, t[i]);
    }
    *at = limit;
    return false;
}

static bool scan_cells(struct csv *c, size_t *at, size_t limit)
{
    for (;; ++*at) {
        size_t start = c->values.len;
        if (!scan_cell(c, at, limit))
            return false;
        end_cell(c, start);
        if (*at == limit || c->text.data[*at] != c->separator)
            return true;
    }
}

static bool skip_rest_of_line(struct csv *c, struct csv_row *row)
{
    size_t end = line_end(c, c->next.at);
    c->is_skipping = !is_settled(c, end);
    if (c->is_skipping)
        c->next.at = end;
    else
        take(c, end, row);
    return !c->is_skipping;
}

/* A broken record costs only its first line: a stray quote must not swallow the rows after it. */
static enum csv_status read_record(struct csv *c, struct csv_row *row, struct complaint *why)
{
    bool may_read = !c->is_skipping || skip_rest_of_line(c, row);
    *row = (struct csv_row){.line = c->next.line, .cells = c->cells};
    if (!may_read || c->next.at == c->text.len)
        return c->at_end ? CSV_END : CSV_WAIT;
    size_t at = after_mark(c, c->next.at), limit = c->text.len;
    if (limit - at > CSV_ROW_MAX)
        limit = at + CSV_ROW_MAX;
    buf_reset(&c->values);
    c->n_cells = 0;
    if (c->json)
        at = line_end(c, at);
    bool is_sound = c->json || scan_cells(c, &at, limit);
    bool is_long = at - c->next.at >= CSV_ROW_MAX;
    if (!is_long && !is_settled(c, is_sound ? at : line_end(c, at)) &&
        c->text.len - c->next.at <= CSV_ROW_MAX + 1)
        return CSV_WAIT;
    if (is_long || !is_sound) {
        (void)skip_rest_of_line(c, row);
        return is_sound ? say(why, CSV_REFUSED, 0, "a row of more than 64 KiB")
                        : say(why, CSV_REFUSED, c->n_cells + 1,
                              "the cell's quotes do not match; write a quote in a cell as \"\"");
    }
    take(c, at, row);
    place_cells(c);
    if (!bytes_is_utf8(row->text) || memchr(row->text.data, 0, row->text.len))
        return say(why, CSV_REFUSED, 0, "bytes that are not text; name the file's --encoding");
    return CSV_ROW;
}

/* --- the JSON lines of an export --- */

static void put_element(struct csv *c, struct oneid_str s)
{
    for (size_t i = 0; i < s.len; i++) {
        if (s.data[i] == ';' || s.data[i] == '\\')
            buf_put_u8(&c->values, '\\');
        buf_put_u8(&c->values, (uint8_t)s.data[i]);
    }
}

/* As the CSV export writes it, with an apostrophe where csv_cell_text would remove something. */
static void put_value(struct csv *c, const struct oneid_value *v)
{
    char number[32];
    size_t start = c->values.len;
    buf_put_u8(&c->values, '\'');
    if (v->type == ONEID_INTEGER)
        buf_put(&c->values, number, (size_t)snprintf(number, 32, "%" PRId64, v->integer));
    if (v->type == ONEID_REAL)
        buf_put(&c->values, number, (size_t)snprintf(number, 32, "%.15g", v->real));
    buf_put(&c->values, v->text.data, v->text.len);
    for (size_t i = 0; i < v->n_list; i++) {
        buf_put(&c->values, ";", i > 0);
        put_element(c, v->list[i]);
    }
    uint8_t *cell = c->values.data + start;
    if (!csv_cell_is_escaped(bytes_of(cell, c->values.len - start)))
        memmove(cell, cell + 1, --c->values.len - start);
}

/* Before the head is known, the cells are the line's keys. */
static enum csv_status read_json(struct csv *c, struct csv_row *row, struct complaint *why)
{
    const struct oneid_value *values;
    size_t n;
    struct bytes text = csv_cell_trim(row->text);
    if (text.len == 0)
        return CSV_ROW;
    if (!event_line_read_export(c->json, text, &values, &n, why))
        return CSV_REFUSED;
    bool fits = c->n_head == 0 || n == c->n_head;
    for (size_t i = 0; fits && i < n; i++) {
        size_t start = c->values.len;
        struct bytes name = bytes_of_str(values[i].name);
        if (c->n_head == 0)
            buf_put(&c->values, name.data, name.len);
        else if ((fits = bytes_equal(name, c->head[i])))
            put_value(c, &values[i]);
        end_cell(c, start);
    }
    place_cells(c);
    return fits ? CSV_ROW : say(why, CSV_REFUSED, 0, "its keys differ from the first line's");
}

static enum csv_status read_cells(struct csv *c, struct csv_row *row, struct complaint *why)
{
    enum csv_status status = read_record(c, row, why);
    if (status == CSV_WAIT && c->charset.state == CHARSET_UNKNOWN)
        return say(why, CSV_FAILED, 0,
                   "the encoding is not clear; name it: --encoding utf-8, gbk, big5, "
                   "windows-1252, ...");
    return status == CSV_ROW && c->json ? read_json(c, row, why) : status;
}

/* --- the head --- */

struct candidate {
    struct place place;
    uint8_t separator;
    size_t score;
};

/* Known names count most; then words, of which a title has fewer than a head. */
static size_t score_head(const struct csv *c, csv_name_cb is_known, const void *ctx)
{
    size_t score = 0;
    for (size_t i = 0; i < c->n_cells; i++) {
        struct bytes name = csv_cell_text(c->cells[i], false);
        if (name.len > 0)
            score += is_known(ctx, name) ? COLUMNS_MAX : name.data[0] > '9';
    }
    return score;
}

/* Excel's line "sep=;" names the separator. */
static bool take_separator_line(struct csv *c)
{
    struct csv_row row;
    size_t at = after_mark(c, 0), end = line_end(c, at);
    at += at < end && c->text.data[at] == '"';
    if (end - at < 5 || memcmp(c->text.data + at, "sep=", 4) != 0)
        return false;
    c->separator = c->text.data[at + 4];
    take(c, end, &row);
    return true;
}

static struct candidate choose_head(struct csv *c, csv_name_cb is_known, const void *ctx)
{
    struct candidate best = {0};
    struct csv_row row;
    struct complaint why;
    char separators[] = ",;\t|";
    if (take_separator_line(c)) {
        separators[0] = (char)c->separator;
        separators[1] = '\0';
    }
    c->first = c->next;
    for (const char *s = separators; *s; s++) {
        c->separator = (uint8_t)*s;
        csv_rewind(c);
        for (int i = 0; i < HEAD_LINES_MAX && c->next.at < CSV_ROW_MAX / 2; i++) {
            struct place place = c->next;
            size_t score = read_record(c, &row, &why) == CSV_ROW ? score_head(c, is_known, ctx) : 0;
            if (score > best.score)
                best = (struct candidate){place, c->separator, score};
        }
    }
    return best;
}

static void keep_head(struct csv *c)
{
    uint8_t *at = buf_reserve(&c->names, c->values.len + 1);
    for (size_t i = 0; i < c->n_cells; i++) {
        struct bytes name = csv_cell_text(c->cells[i], false);
        size_t len = 0;
        for (size_t k = 0; k < name.len; k++) {
            if (name.data[k] != '\r')
                at[len++] = name.data[k] < ' ' || name.data[k] == 0x7F ? ' ' : name.data[k];
        }
        c->head[i] = bytes_of(at, len);
        c->n_named = len ? i + 1 : c->n_named;
        at += len;
    }
    c->n_head = c->n_cells;
}

static bool begins_with(const struct csv *c, const char *text)
{
    size_t at = after_mark(c, 0), len = strlen(text);
    return c->text.len - at >= len && memcmp(c->text.data + at, text, len) == 0;
}

static const char *find_other_format(const struct csv *c)
{
    if (begins_with(c, "PK\3\4") || begins_with(c, "\x1F") ||
        (c->text.len == 0 && c->charset.raw.len > 4 &&
         !memcmp(c->charset.raw.data, "\xD0\xCF\x11", 3)))
        return "this is a workbook or an archive; save the sheet as CSV, or unpack it";
    if (memchr(c->text.data, 0, c->text.len < 8 ? c->text.len : 8))
        return "NUL bytes, as in UTF-16 without a byte order mark; try --encoding utf-16le";
    if (begins_with(c, "{\"") && !begins_with(c, "{\"one_id\""))
        return "these are JSON lines, but not an export; import them without --map and --guess";
    return NULL;
}

enum csv_status csv_find_head(struct csv *c, csv_name_cb is_known, const void *ctx,
                              struct csv_row *head, struct complaint *why)
{
    bool is_stuck = c->charset.state == CHARSET_UNKNOWN;
    *head = (struct csv_row){.line = 1};
    if (!c->at_end && !is_stuck && c->text.len < 2 * (size_t)CSV_ROW_MAX)
        return CSV_WAIT;
    if (find_other_format(c))
        return say(why, CSV_FAILED, 0, find_other_format(c));
    while (is_stuck && read_cells(c, head, why) != CSV_FAILED)
        continue;
    if (is_stuck)
        return CSV_FAILED;
    size_t start = after_mark(c, 0), len = c->text.len - start;
    c->fingerprint = hash64(bytes_of(c->text.data + start, len < CSV_ROW_MAX ? len : CSV_ROW_MAX));
    if (begins_with(c, "{\"one_id\"")) {
        c->json = event_line_new();
        if (!c->json)
            return say(why, CSV_FAILED, 0, "out of memory");
        c->first = c->next;
    } else {
        struct candidate best = choose_head(c, is_known, ctx);
        if (best.score == 0)
            return say(why, CSV_FAILED, 0, "no head line; the first row must name the columns");
        c->separator = best.separator;
        c->first = best.place;
    }
    csv_rewind(c);
    if (read_cells(c, head, why) != CSV_ROW)
        return CSV_FAILED;
    keep_head(c);
    if (!c->json)
        c->first = c->next;
    csv_rewind(c);
    *head = (struct csv_row){.line = head->line, .cells = c->head, .n_cells = c->n_head};
    return CSV_ROW;
}

/* --- rows --- */

static bool is_empty_from(const struct csv *c, size_t first)
{
    for (size_t i = first; i < c->n_cells; i++) {
        if (csv_cell_trim(c->cells[i]).len > 0)
            return false;
    }
    return true;
}

static bool repeats_head(const struct csv *c)
{
    for (size_t i = 0; i < c->n_cells && i < c->n_head; i++) {
        if (!bytes_equal(csv_cell_text(c->cells[i], false), c->head[i]))
            return false;
    }
    return c->n_cells == c->n_head;
}

/* A cell too many or too few shifts the others. Some programs end each row with a separator; the
 * first row shows that. */
static enum csv_status fit_to_head(struct csv *c, struct csv_row *row, struct complaint *why)
{
    if (c->n_first == 0)
        c->n_first = c->n_cells;
    bool is_padded = c->n_cells == c->n_first && is_empty_from(c, c->n_head);
    if (c->n_cells < c->n_named || (c->n_cells > c->n_head && !is_padded)) {
        *why = (struct complaint){0};
        (void)snprintf(why->reason, sizeof why->reason, "%zu cells, but the head has %zu; %s",
                       c->n_cells, c->n_head,
                       c->n_cells > c->n_head ? "put cells with a separator in quotes"
                                              : "complete the row, or remove it");
        return CSV_REFUSED;
    }
    while (c->n_cells < c->n_head)
        c->cells[c->n_cells++] = bytes_of("", 0);
    row->n_cells = c->n_head;
    return CSV_ROW;
}

enum csv_status csv_next(struct csv *c, struct csv_row *row, struct complaint *why)
{
    for (;;) {
        enum csv_status status = read_cells(c, row, why);
        if (status != CSV_ROW)
            return status;
        if (!is_empty_from(c, 0) && !repeats_head(c))
            return fit_to_head(c, row, why);
    }
}
