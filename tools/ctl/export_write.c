/* Rows as JSON lines, and as CSV by RFC 4180. */
#include "export.h"
#include "show.h"

#include <inttypes.h>
#include <string.h>

/* --- CSV --- */

/* Spreadsheets may trim spaces, and East Asian ones take the full-width signs. Text that begins
 * with an apostrophe gets another, so that a reader can always remove the first. */
static bool needs_apostrophe(struct oneid_str s)
{
    static const char *const STARTS[] = {"=",  "+", "-",  "@",  "\t", "\r",
                                         "\n", "'", "＝", "＋", "－", "＠"};
    size_t at = 0;
    while (at < s.len && (s.data[at] == ' ' || s.data[at] == '\0'))
        at++;
    for (size_t i = 0; at < s.len && i < sizeof STARTS / sizeof *STARTS; i++) {
        if (s.data[at] == STARTS[i][0] && strlen(STARTS[i]) <= s.len - at &&
            memcmp(s.data + at, STARTS[i], strlen(STARTS[i])) == 0)
            return true;
    }
    return false;
}

/* Some spreadsheets also begin a new cell at an unquoted ';' or tab. */
static bool needs_quotes(struct oneid_str s)
{
    for (size_t i = 0; i < s.len; i++) {
        char c = s.data[i];
        if (c == '"' || c == ',' || c == '\r' || c == '\n' || c == ';' || c == '\t')
            return true;
    }
    return false;
}

static void put_cell(FILE *out, const struct export_plan *plan, struct oneid_str s)
{
    bool is_quoted = needs_quotes(s);
    if (is_quoted)
        (void)fputc('"', out);
    if (!plan->is_raw && needs_apostrophe(s))
        (void)fputc('\'', out);
    if (!is_quoted) {
        if (s.len)
            (void)fwrite(s.data, 1, s.len, out);
        return;
    }
    for (size_t i = 0; i < s.len; i++) {
        if (s.data[i] == '"')
            (void)fputc('"', out);
        (void)fputc(s.data[i], out);
    }
    (void)fputc('"', out);
}

/* Joins the elements with `;`. A `;` or backslash in an element is escaped with a backslash. */
static void put_list(FILE *out, const struct export_plan *plan, const struct oneid_str *list,
                     size_t n)
{
    struct buf text = {0};
    for (size_t i = 0; i < n; i++) {
        if (i > 0)
            buf_put_u8(&text, ';');
        for (size_t k = 0; k < list[i].len; k++) {
            if (list[i].data[k] == ';' || list[i].data[k] == '\\')
                buf_put_u8(&text, '\\');
            buf_put_u8(&text, (uint8_t)list[i].data[k]);
        }
    }
    put_cell(out, plan, (struct oneid_str){(const char *)text.data, text.len});
    buf_free(&text);
}

static void put_csv_value(FILE *out, const struct export_plan *plan, const struct oneid_value *v)
{
    if (v->type == ONEID_TEXT)
        put_cell(out, plan, v->text);
    else if (v->type == ONEID_LIST)
        put_list(out, plan, v->list, v->n_list);
    else if (v->type != ONEID_NULL)
        show_value(out, v);
}

static void write_csv_row(FILE *out, const struct export_plan *plan, const struct oneid_row *row,
                          const struct export_id_list *lists)
{
    char id[17];
    oneid_format(row->one_id, id);
    (void)fputs(id, out);
    for (size_t i = 0; i < plan->n_fields; i++) {
        (void)fputc(',', out);
        put_csv_value(out, plan, &row->values[i]);
    }
    for (size_t i = 0; i < plan->ids.n; i++) {
        (void)fputc(',', out);
        put_list(out, plan, lists[i].values, lists[i].n);
    }
    (void)fputs("\r\n", out);
}

void export_write_head(FILE *out, const struct export_plan *plan)
{
    if (!plan->csv)
        return;
    (void)fputs("one_id", out);
    for (size_t i = 0; i < plan->n_fields; i++) {
        (void)fputc(',', out);
        put_cell(out, plan, oneid_str_of(plan->fields[i]));
    }
    for (size_t i = 0; i < plan->ids.n; i++) {
        (void)fputc(',', out);
        put_cell(out, plan, oneid_str_of(plan->ids.names[i]));
    }
    (void)fputs("\r\n", out);
}

/* --- JSON lines --- */

static void emit_current(struct emit *e, const struct export_plan *plan,
                         const struct export_id_list *lists)
{
    size_t n = 0;
    for (size_t i = 0; i < plan->ids.n; i++) {
        if (!lists[i].has_current)
            continue;
        if (n++ == 0)
            emit_object(e, "current");
        emit_text(e, plan->ids.names[i], bytes_of_str_of(lists[i].values[0]));
    }
    if (n > 0)
        emit_end(e);
}

static void write_json_row(FILE *out, const struct export_plan *plan, const struct oneid_row *row,
                           const struct export_id_list *lists)
{
    struct emit e;
    emit_init(&e, out);
    emit_object(&e, NULL);
    emit_one_id(&e, "one_id", row->one_id);
    for (size_t i = 0; i < plan->n_fields; i++)
        emit_value(&e, plan->fields[i], &row->values[i]);
    if (plan->ids.n)
        emit_object(&e, "ids");
    for (size_t i = 0; i < plan->ids.n; i++) {
        emit_array(&e, plan->ids.names[i]);
        for (size_t k = 0; k < lists[i].n; k++)
            emit_text(&e, NULL, bytes_of_str_of(lists[i].values[k]));
        emit_end(&e);
    }
    if (plan->ids.n)
        emit_end(&e);
    emit_current(&e, plan, lists);
    emit_end(&e);
}

void export_write_page(FILE *out, const struct export_plan *plan, const struct oneid_rows *page,
                       const struct export_ids *ids)
{
    flockfile(out); /* once, not for each piece */
    for (size_t i = 0; i < page->n_rows; i++) {
        const struct export_id_list *lists = ids ? &ids->lists[i * plan->ids.n] : NULL;
        if (plan->csv)
            write_csv_row(out, plan, page->rows[i], lists);
        else
            write_json_row(out, plan, page->rows[i], lists);
    }
    funlockfile(out);
}
