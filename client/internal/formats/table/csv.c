#include <formats/csv.h>

#include "charset.h"
#include "csv_cell.h"
#include "csv_sheet.h"
#include "json_table.h"

#include <base/coded.h>
#include <base/hash.h>
#include <formats/csv_look.h>
#include <formats/envelope.h>

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum {
    HEAD_LINES_MAX = 50,
    KEYS_SAMPLE = 1024 * 1024, /* bytes of JSON lines whose keys make the head */
    LONG_ROW_MAX = 4 << 20     /* a quote that is not closed by then is a stray one */
};

static const char TOO_WIDE[] = CODED(too_many_columns, "more than 1,024 columns; remove some");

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
    bool awaits_long_row;
    bool counts_rows, is_json;
    uint8_t separator;
    struct json_table json;
    struct envelope *envelope; /* may be NULL */
    csv_next_cb source;        /* may be NULL */
    void *source_ctx;
    struct csv_sheet sheet;
    bool takes_new_keys, is_verbatim, hashes_new_keys; /* see csv_allow_new_keys */
    uint64_t new_key_line;
    uint64_t fingerprint;

    struct buf names; /* the head's cells point here */
    struct bytes head[COLUMNS_MAX];
    size_t n_head, n_named; /* columns; up to the last one that has a name */
    size_t n_seen;          /* columns that csv_add_key has not added */
    size_t n_first;         /* cells of the first row; 0: none was read */

    struct buf values; /* the row's cells, one after the other */
    struct bytes cells[COLUMNS_MAX];
    size_t n_cells;
    size_t n_totals;  /* cells of the row above, if that names totals; else 0 */
    bool is_too_wide; /* a cell beyond these is not empty */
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
    json_table_close(&c->json);
    buf_free(&c->text);
    buf_free(&c->sheet.text);
    buf_free(&c->names);
    buf_free(&c->values);
    free(c);
}

bool csv_is_sheet(const struct csv *c)
{
    return c->counts_rows;
}

void csv_count_rows(struct csv *c)
{
    c->counts_rows = true;
}

void csv_unwrap(struct csv *c, struct envelope *v)
{
    c->envelope = v;
}

void csv_redirect(struct csv *c, csv_next_cb next, void *ctx)
{
    c->source = next;
    c->source_ctx = ctx;
}

void csv_feed(struct csv *c, struct bytes piece)
{
    c->text.len -= c->next.at;
    if (c->next.at > 0)
        memmove(c->text.data, c->text.data + c->next.at, c->text.len);
    c->next.at = 0;
    charset_convert(&c->charset, piece, &c->text);
    c->at_end = piece.len == 0 && c->charset.state != CHARSET_UNKNOWN;
}

bool csv_awaits_encoding(const struct csv *c)
{
    return charset_holds_line(&c->charset);
}

void csv_hurry(struct csv *c, bool is_checked)
{
    charset_hurry(&c->charset, is_checked, &c->text);
}

void csv_rewind(struct csv *c)
{
    c->next = c->first;
    c->n_totals = 0;
    c->is_skipping = c->awaits_long_row = false;
    if (c->envelope)
        envelope_rewind(c->envelope);
}

char csv_separator(const struct csv *c)
{
    return (char)(c->is_json ? 0 : c->separator);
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

static bool is_unbroken(const uint8_t *text, size_t len)
{
    return !memchr(text, '\n', len) && !memchr(text, '\r', len);
}

/* Takes the text up to `end`, and the line break there. */
static void take(struct csv *c, size_t end, struct csv_row *row)
{
    const uint8_t *t = c->text.data;
    size_t len = end - c->next.at;
    if (len <= CSV_ROW_MAX)
        row->text = bytes_of(t + c->next.at, len);
    if (end + 1 < c->text.len && t[end] == '\r' && t[end + 1] == '\n')
        end++;
    end += end < c->text.len;
    bool is_one_line = c->counts_rows || (end > c->next.at && is_unbroken(t + c->next.at, len));
    for (size_t i = is_one_line ? end - 1 : c->next.at; i < end; i++)
        c->next.line += t[i] == '\n' || (t[i] == '\r' && (i + 1 == end || t[i + 1] != '\n'));
    c->next.at = end;
}

/* Cells hold only their lengths while `values` may move. */
static void end_cell(struct csv *c, size_t start)
{
    if (c->n_cells < COLUMNS_MAX)
        c->cells[c->n_cells++].len = c->values.len - start;
    else
        c->is_too_wide |= c->values.len > start;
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

static void begin_record(struct csv *c)
{
    buf_reset(&c->values);
    c->n_cells = 0;
    c->is_too_wide = false;
}

static enum csv_status refuse_quotes(struct csv *c, struct csv_row *row, struct complaint *why)
{
    (void)skip_rest_of_line(c, row);
    return say(why, CSV_REFUSED, c->n_cells + 1,
               CODED(cell_quotes_unmatched,
                     "the cell's quotes do not match; write a quote in a cell as \"\""));
}

/* Skips all of it, so that the lines of a long cell are not taken for rows. */
static enum csv_status refuse_long_row(struct csv *c, struct csv_row *row, struct complaint *why)
{
    size_t at = after_mark(c, c->next.at), left = c->text.len - at;
    c->awaits_long_row = !c->at_end && left < LONG_ROW_MAX;
    if (c->awaits_long_row)
        return CSV_WAIT;
    begin_record(c);
    bool has_lines = line_end(c, at) - at < CSV_ROW_MAX;
    bool is_sound =
        !c->is_json && scan_cells(c, &at, at + (left < LONG_ROW_MAX ? left : LONG_ROW_MAX));
    if (!is_sound && has_lines)
        return refuse_quotes(c, row, why);
    if (is_sound && at > c->next.at && is_settled(c, line_end(c, at)))
        take(c, line_end(c, at), row);
    else
        (void)skip_rest_of_line(c, row);
    row->text = bytes_of(NULL, 0);
    return say(why, CSV_REFUSED, 0, CODED(row_too_long, "a row of more than 64 KiB"));
}

/* A broken record costs only its first line: a stray quote must not swallow the rows after it. */
static enum csv_status read_record(struct csv *c, struct csv_row *row, struct complaint *why)
{
    bool may_read = !c->is_skipping || skip_rest_of_line(c, row);
    *row = (struct csv_row){.line = c->next.line, .cells = c->cells};
    if (!may_read || c->next.at == c->text.len)
        return c->at_end ? CSV_END : CSV_WAIT;
    if (c->awaits_long_row)
        return refuse_long_row(c, row, why);
    size_t at = after_mark(c, c->next.at), limit = c->text.len;
    if (limit - at > CSV_ROW_MAX)
        limit = at + CSV_ROW_MAX;
    begin_record(c);
    if (c->is_json)
        at = line_end(c, at);
    bool is_sound = c->is_json || scan_cells(c, &at, limit);
    if (at - c->next.at >= CSV_ROW_MAX)
        return refuse_long_row(c, row, why);
    if (!is_settled(c, is_sound ? at : line_end(c, at)) &&
        c->text.len - c->next.at <= CSV_ROW_MAX + 1)
        return CSV_WAIT;
    if (!is_sound)
        return refuse_quotes(c, row, why);
    take(c, at, row);
    place_cells(c);
    if (memchr(row->text.data, 0, row->text.len))
        return say(why, CSV_REFUSED, 0,
                   CODED(nul_byte, "a NUL byte; remove it, or name the file's --encoding"));
    if (!bytes_is_utf8(row->text))
        return say(why, CSV_REFUSED, 0,
                   CODED(bytes_not_text, "bytes that are not text; name the file's --encoding"));
    if (c->counts_rows)
        csv_sheet_unwrap(&c->sheet, c->cells, c->n_cells, row);
    return CSV_ROW;
}

/* Appends a name as the head has it: trimmed, and on one line. Returns its length. */
static size_t put_name(struct buf *out, struct bytes cell)
{
    struct bytes name = csv_cell_text(cell, false);
    size_t start = out->len;
    for (size_t k = 0; k < name.len; k++) {
        if (name.data[k] != '\r')
            buf_put_u8(out, name.data[k] < ' ' || name.data[k] == 0x7F ? ' ' : name.data[k]);
    }
    return out->len - start;
}

/* Adds a column. The names are placed anew, because their buffer may have moved. */
static void add_column(struct csv *c, struct bytes cell)
{
    c->head[c->n_head++].len = put_name(&c->names, cell);
    c->n_named = c->head[c->n_head - 1].len ? c->n_head : c->n_named;
    const uint8_t *at = buf_reserve(&c->names, 1) - c->names.len;
    for (size_t i = 0; i < c->n_head; at += c->head[i++].len)
        c->head[i].data = at;
}

/* --- JSON lines --- */

/* n_head: there is none. Keys mostly keep their order, so the search begins at `from`. */
static size_t column_of(struct csv *c, struct bytes key, size_t from)
{
    buf_reset(&c->values);
    (void)put_name(&c->values, key);
    for (size_t i = 0; i < c->n_head; i++) {
        if (bytes_equal(buf_bytes(&c->values), c->head[(from + i) % c->n_head]))
            return (from + i) % c->n_head;
    }
    return c->n_head;
}

/* n_head: there is none. */
static size_t column_in_any_case(const struct csv *c, struct bytes name)
{
    size_t i = 0;
    while (i < c->n_head &&
           (c->head[i].len != name.len ||
            strncasecmp((const char *)c->head[i].data, (const char *)name.data, name.len) != 0))
        i++;
    return i;
}

/* The row keeps the hash that it has in a file whose head has the key, and so its message id.
 * column_of has left the key's name in `values`. */
static void take_new_key(struct csv *c, struct bytes cell, struct csv_row *row)
{
    struct bytes name = buf_bytes(&c->values), text = csv_cell_text(cell, c->is_verbatim);
    size_t column = column_in_any_case(c, name);
    if (text.len == 0)
        return;
    uint64_t shift = hash64_seed(text, hash64(name));
    if (column >= c->n_seen && column < c->n_head) {
        c->cells[column] = cell;
        shift -= hash64_seed(text, hash64(c->head[column]));
    } else if (c->new_key_line == 0) {
        c->new_key_line = row->line;
    }
    row->hash_shift += c->hashes_new_keys ? shift : 0;
}

/* With `adds_columns`, a new key becomes a column. */
static enum csv_status read_json(struct csv *c, bool adds_columns, struct csv_row *row,
                                 struct complaint *why)
{
    const struct json_cell *cells;
    size_t n = 0, column = 0;
    struct bytes text = csv_cell_trim(row->text);
    if (text.len > 0 && !json_table_read(&c->json, text, &cells, &n, why))
        return CSV_REFUSED;
    for (size_t i = 0; i < c->n_head; i++)
        c->cells[i] = bytes_of("", 0);
    for (size_t i = 0; i < n; i++) {
        column = column_of(c, cells[i].name, column);
        if (column == COLUMNS_MAX)
            return say(why, adds_columns ? CSV_FAILED : CSV_REFUSED, 0, TOO_WIDE);
        if (column == c->n_head && adds_columns)
            add_column(c, cells[i].name);
        if (column < c->n_head)
            c->cells[column] = cells[i].text;
        else if (c->takes_new_keys)
            take_new_key(c, cells[i].text, row);
        else if (cells[i].text.len > 0)
            return say(why, CSV_REFUSED, 0,
                       CODED(json_key_late,
                             "it has a key that no line of the first MiB has; move it to the top"));
    }
    c->n_cells = c->n_head;
    return CSV_ROW;
}

static enum csv_status read_cells(struct csv *c, struct csv_row *row, struct complaint *why)
{
    enum csv_status status = read_record(c, row, why);
    if (status == CSV_WAIT && c->charset.state == CHARSET_UNKNOWN)
        return say(why, CSV_FAILED, 0,
                   CODED(encoding_unclear,
                         "the encoding is not clear; name it: --encoding utf-8, gbk, big5, "
                         "windows-1252, ..."));
    if (status == CSV_ROW && c->is_too_wide)
        return say(why, CSV_REFUSED, 0, TOO_WIDE);
    return status;
}

/* A line leaves out what it does not know, so the head has the keys of many. */
static enum csv_status find_keys(struct csv *c, struct csv_row *row, struct complaint *why)
{
    struct complaint first = {.reason = "no line has a key"};
    enum csv_status status = CSV_ROW;
    c->first = c->next;
    while (status <= CSV_REFUSED && c->next.at < KEYS_SAMPLE) {
        bool is_first = c->n_head == 0;
        status = read_cells(c, row, why);
        status = status == CSV_ROW ? read_json(c, true, row, why) : status;
        if (status == CSV_ROW && is_first && c->json.is_event)
            return say(why, CSV_FAILED, 0,
                       CODED(file_has_events,
                             "these are events, not rows; import them without --map and --guess"));
        if (status == CSV_REFUSED && row->line == 1)
            first = *why;
    }
    if (status == CSV_FAILED)
        return status;
    row->line = 1;
    return c->n_head > 0 ? CSV_ROW : say(why, CSV_FAILED, 0, first.reason);
}

/* --- messages --- */

static enum csv_status read_change(struct csv *c, struct csv_row *row, struct complaint *why)
{
    enum csv_status status;
    while ((status = envelope_next(c->envelope, row, why)) == CSV_END) {
        bool may_read = !c->is_skipping || skip_rest_of_line(c, row);
        *row = (struct csv_row){.line = c->next.line};
        if (!may_read || c->next.at == c->text.len)
            return c->at_end ? CSV_END : CSV_WAIT;
        size_t at = after_mark(c, c->next.at), end = line_end(c, at);
        c->is_skipping = end - at > ENVELOPE_MAX;
        if (c->is_skipping)
            return say(why, CSV_REFUSED, 0, ENVELOPE_TOO_LONG);
        if (!is_settled(c, end))
            return CSV_WAIT;
        take(c, end, row);
        envelope_take(c->envelope, bytes_of(c->text.data + at, end - at), row->line);
    }
    return status;
}

/* Without a mapping, the text before the table's first row is used up. */
static enum csv_status find_columns(struct csv *c, struct csv_row *head, struct complaint *why)
{
    struct complaint last = {.reason = "no message has a row of the table; check --table"};
    enum csv_status status;
    c->first = c->next;
    envelope_explore(c->envelope, true);
    while ((status = read_change(c, head, why)) <= CSV_REFUSED)
        last = status == CSV_REFUSED ? *why : last;
    envelope_explore(c->envelope, false);
    if (status == CSV_FAILED)
        return status;
    *head = envelope_head(c->envelope);
    if (head->n_cells == 0)
        return status == CSV_WAIT ? status : say(why, CSV_FAILED, 0, last.reason);
    csv_rewind(c);
    return CSV_ROW;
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

/* A phone, a date or an e-mail address. */
static bool is_value(struct bytes cell)
{
    size_t digits = 0;
    for (size_t i = 0; i < cell.len; i++)
        digits += isdigit(cell.data[i]) != 0;
    return (digits >= 6 && 2 * digits > cell.len) ||
           (cell.len > 1 && memchr(cell.data + 1, '@', cell.len - 1));
}

static bool has_value(const struct csv *c)
{
    for (size_t i = 0; i < c->n_cells; i++) {
        if (is_value(c->cells[i]))
            return true;
    }
    return false;
}

static enum csv_status find_names(struct csv *c, csv_name_cb is_known, const void *ctx,
                                  struct csv_row *head, struct complaint *why)
{
    static const char NO_HEAD[] =
        CODED(no_head_line, "no head line; the first row must name the columns");
    struct candidate best = choose_head(c, is_known, ctx);
    if (best.score == 0)
        return say(why, CSV_FAILED, 0, NO_HEAD);
    c->separator = best.separator;
    c->first = best.place;
    csv_rewind(c);
    if (read_cells(c, head, why) != CSV_ROW)
        return CSV_FAILED;
    if (best.score < COLUMNS_MAX && has_value(c)) {
        head->line = 1;
        return say(why, CSV_FAILED, 0, NO_HEAD);
    }
    for (size_t i = 0; i < c->n_cells; i++)
        add_column(c, c->cells[i]);
    c->first = c->next;
    return CSV_ROW;
}

/* Also after a comment, which is then refused by itself. */
static bool begins_with_object(const struct csv *c)
{
    size_t at = after_mark(c, 0);
    if (at < c->text.len && memchr("#/`", c->text.data[at], 3))
        at = line_end(c, at);
    struct bytes text = csv_cell_trim(bytes_of(c->text.data + at, c->text.len - at));
    if (!csv_cell_take(&text, "{"))
        return false;
    text = csv_cell_trim(text);
    return csv_cell_take(&text, "\"") || csv_cell_take(&text, "}");
}

enum csv_status csv_try_head(struct csv *c, csv_name_cb is_known, const void *ctx,
                             struct csv_row *head, struct complaint *why)
{
    bool is_stuck = c->charset.state == CHARSET_UNKNOWN;
    *head = (struct csv_row){.line = 1};
    if (c->envelope)
        return find_columns(c, head, why);
    c->is_json = begins_with_object(c);
    if (memchr(c->text.data, 0, c->text.len < 8 ? c->text.len : 8))
        return say(
            why, CSV_FAILED, 0,
            CODED(nul_bytes,
                  "NUL bytes, as in UTF-16 without a byte order mark; try --encoding utf-16le"));
    while (is_stuck && read_cells(c, head, why) != CSV_FAILED)
        continue;
    if (is_stuck)
        return CSV_FAILED;
    size_t start = after_mark(c, 0), len = c->text.len - start;
    if (len == 0)
        return say(why, CSV_FAILED, 0, CODED(file_empty, "the file is empty"));
    c->fingerprint = hash64(bytes_of(c->text.data + start, len < CSV_ROW_MAX ? len : CSV_ROW_MAX));
    if ((c->is_json ? find_keys(c, head, why) : find_names(c, is_known, ctx, head, why)) != CSV_ROW)
        return CSV_FAILED;
    csv_rewind(c);
    *head = (struct csv_row){.line = head->line, .cells = c->head, .n_cells = c->n_head};
    c->n_seen = c->n_head;
    return CSV_ROW;
}

enum csv_status csv_find_head(struct csv *c, csv_name_cb is_known, const void *ctx,
                              struct csv_row *head, struct complaint *why)
{
    bool has_all = c->at_end || c->charset.state == CHARSET_UNKNOWN;
    size_t wanted = begins_with_object(c) ? KEYS_SAMPLE + CSV_ROW_MAX : 2 * (size_t)CSV_ROW_MAX;
    *head = (struct csv_row){.line = 1};
    return has_all || c->text.len >= wanted ? csv_try_head(c, is_known, ctx, head, why) : CSV_WAIT;
}

void csv_forget_head(struct csv *c)
{
    c->first = (struct place){.line = 1};
    csv_rewind(c);
    buf_reset(&c->names);
    c->n_head = c->n_named = 0;
    c->takes_new_keys = false;
}

void csv_allow_new_keys(struct csv *c, bool is_verbatim, bool hashes)
{
    c->takes_new_keys = true;
    c->is_verbatim = is_verbatim;
    c->hashes_new_keys = hashes;
}

uint64_t csv_new_key_line(const struct csv *c)
{
    return c->new_key_line;
}

bool csv_add_key(struct csv *c, const char *name, struct csv_row *head)
{
    if (c->n_head + 1 >= COLUMNS_MAX || column_in_any_case(c, bytes_of_str(name)) < c->n_head)
        return false;
    add_column(c, bytes_of_str(name));
    head->n_cells = c->n_head;
    return true;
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

/* An export for Excel has ="007" where another has '007. */
static void unwrap_formulas(struct csv *c)
{
    for (size_t i = 0; i < c->n_cells; i++) {
        struct bytes text = c->cells[i];
        if (!csv_cell_take(&text, "=\"") || !csv_cell_take_last(&text, "\""))
            continue;
        c->values.data[text.data - 1 - c->values.data] = '\'';
        struct bytes escaped = bytes_of(text.data - 1, text.len + 1);
        c->cells[i] = csv_cell_is_escaped(escaped) ? escaped : text;
    }
}

/* A bill ends with comments, or with a small table of its totals. `n_totals`: as it was above. */
static bool is_footer(struct csv *c, size_t n_totals)
{
    struct bytes first = csv_cell_text(c->cells[0], false);
    size_t numbers = 0, names = 0;
    for (size_t i = 0; i < c->n_cells; i++) {
        struct bytes text = csv_cell_text(c->cells[i], false);
        enum csv_kind kind = csv_look_quickly(text, (struct csv_shape[]){csv_look_shape(text)},
                                              &(struct notation){0}, &(decimal_t){0});
        numbers += kind == CSV_KIND_NUMBER;
        names += kind == CSV_KIND_WORDS && text.len > 0;
    }
    bool is_comment = first.len > 1 && first.data[0] == '#' && !isalnum(first.data[1]);
    if (c->n_cells == 1 && (is_comment || csv_cell_take(&first, "---")))
        return true;
    if (names == c->n_cells && names > 1 &&
        (csv_look_is_total(first) || csv_cell_take(&first, "总"))) {
        c->n_totals = names;
        return true;
    }
    return (numbers == c->n_cells && numbers == n_totals) ||
           (numbers + 1 >= c->n_cells && (csv_cell_is_footer(first) || csv_cell_is_total(first)));
}

/* A cell too many or too few shifts the others. Some programs end each row with a separator; the
 * first row shows that. */
static enum csv_status fit_to_head(struct csv *c, struct csv_row *row, struct complaint *why)
{
    size_t n_totals = c->n_totals;
    c->n_totals = 0;
    if (c->n_first == 0)
        c->n_first = c->n_cells;
    bool is_padded = c->n_cells == c->n_first && is_empty_from(c, c->n_head);
    if (c->n_cells < c->n_named || (c->n_cells > c->n_head && !is_padded)) {
        row->is_footer = c->n_cells < c->n_named && is_footer(c, n_totals);
        *why = (struct complaint){0};
        (void)snprintf(why->reason, sizeof why->reason,
                       CODED(cell_count_differs, "%zu cells, but the head has %zu") "; %s",
                       c->n_cells, c->n_head,
                       c->n_cells > c->n_head
                           ? CODED(quote_cells, "put cells with a separator in quotes")
                           : CODED(complete_row, "complete the row, or remove it"));
        return CSV_REFUSED;
    }
    while (c->n_cells < c->n_head)
        c->cells[c->n_cells++] = bytes_of("", 0);
    row->n_cells = c->n_head;
    return CSV_ROW;
}

enum csv_status csv_next(struct csv *c, struct csv_row *row, struct complaint *why)
{
    if (c->source)
        return c->source(c->source_ctx, row, why);
    if (c->envelope) {
        enum csv_status status = read_change(c, row, why);
        bool is_dry = status == CSV_WAIT || status == CSV_END;
        return is_dry && envelope_flush(c->envelope) ? read_change(c, row, why) : status;
    }
    for (;;) {
        enum csv_status status = read_cells(c, row, why);
        if (status == CSV_ROW && c->is_json)
            status = read_json(c, false, row, why);
        if (status != CSV_ROW)
            return status;
        if (!c->is_json && bytes_equal(c->head[0], bytes_of_str("one_id")))
            unwrap_formulas(c);
        if (!is_empty_from(c, 0) && !repeats_head(c))
            return fit_to_head(c, row, why);
    }
}
