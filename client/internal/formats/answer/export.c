#include <formats/export.h>

#include "charset.h"

#include <base/text.h>
#include <formats/profile.h>

#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

enum { FORMULA_TEXT_MAX = 255 }; /* Excel's limit */

enum error_code export_set_form(struct export_plan *plan, const struct export_form *form,
                                struct error *err)
{
    const char *format = form->format, *encoding = form->encoding ? form->encoding : "utf-8";
    plan->is_gbk = strcasecmp(encoding, "gbk") == 0 || strcasecmp(encoding, "gb2312") == 0 ||
                   strcasecmp(encoding, "gb18030") == 0;
    plan->is_raw = form->raw;
    plan->for_excel = form->excel;
    plan->has_mark = (form->excel || form->bom) && !plan->is_gbk;
    bool needs_csv = plan->has_mark || plan->is_gbk;
    plan->csv = format ? strcmp(format, "csv") == 0 : needs_csv;
    if (format && !plan->csv && strcmp(format, "jsonl") != 0 && strcmp(format, "ndjson") != 0)
        return error_set(err, ERR_USAGE, "format: expected jsonl, ndjson or csv");
    if (!plan->is_gbk && strcasecmp(encoding, "utf-8") != 0 && strcasecmp(encoding, "utf8") != 0)
        return error_set(err, ERR_USAGE, "encoding: expected utf-8 or gbk");
    if (plan->is_gbk && !charset_to_gb18030(NULL, 0))
        return error_set(err, ERR_USAGE, "encoding: this system's iconv lacks GB18030");
    if (needs_csv && !plan->csv)
        return error_set(err, ERR_USAGE, "format: only csv has a form for Excel, a mark or gbk");
    if (form->bom && plan->is_gbk)
        return error_set(err, ERR_USAGE, "bom: only utf-8 has a byte order mark");
    if (form->excel && form->raw)
        return error_set(err, ERR_USAGE, "raw: Excel would run the formulas in it; leave it out");
    return ERR_OK;
}

enum error_code export_set_consent(struct export_plan *plan, const char *consent, const char **expr,
                                   struct arena *arena, struct error *err)
{
    if (!consent)
        return ERR_OK;
    if (!consent[0] || consent[strspn(consent, "abcdefghijklmnopqrstuvwxyz0123456789_.")])
        return error_set(err, ERR_USAGE, "consent: expected one name, such as marketing.sms");
    size_t size = strlen(*expr) + strlen(consent) + sizeof "() and consent()";
    char *text = arena_alloc(arena, size);
    if (!text)
        return error_set(err, ERR_NOMEM, "consent: out of memory");
    (void)snprintf(text, size, "(%s) and consent(%s)", *expr, consent);
    plan->consent = consent;
    *expr = text;
    return ERR_OK;
}

/* --- reading each member --- */

bool export_reads_members(const struct export_plan *plan)
{
    return plan->ids.n > 0 || plan->consent;
}

struct oneid_rows export_keep_consenting(const struct export_plan *plan,
                                         const struct oneid_rows *page,
                                         const struct oneid_row **found,
                                         struct export_id_list *lists)
{
    size_t n = 0, width = plan->ids.n;
    if (!plan->consent)
        return *page;
    for (size_t i = 0; i < page->n_rows; i++) {
        if (!found[i])
            continue;
        memmove(&lists[n * width], &lists[i * width], width * sizeof *lists);
        found[n++] = found[i];
    }
    return (struct oneid_rows){found, n, page->n_fields};
}

/* --- identities --- */

static bool take_namespace(struct export_id_list *list, const char *ns,
                           const struct oneid_profile *p, struct arena *arena)
{
    size_t n = 0;
    for (size_t i = 0; i < p->n_ids; i++)
        n += strcmp(p->ids[i].ns, ns) == 0;
    list->values = arena_alloc(arena, (n + 1) * sizeof *list->values);
    if (!list->values)
        return false;
    for (size_t i = 0; i < p->n_ids; i++) {
        if (strcmp(p->ids[i].ns, ns) != 0)
            continue;
        struct bytes copy = arena_copy(arena, bytes_of_str_of(p->ids[i].value));
        if (p->ids[i].value.len && !copy.data)
            return false;
        struct oneid_str value = {(const char *)copy.data, copy.len};
        list->values[list->n++] = value;
        if (profile_is_current(p, &p->ids[i])) {
            list->values[list->n - 1] = list->values[0];
            list->values[0] = value;
            list->has_current = true;
        }
    }
    return true;
}

bool export_take_ids(struct export_id_list *lists, const struct export_plan *plan,
                     const struct oneid_profile *p, struct arena *arena)
{
    for (size_t i = 0; i < plan->ids.n; i++) {
        if (plan->consent && profile_is_given_up(p->given_up, p->n_given_up, plan->ids.names[i]))
            continue;
        if (!take_namespace(&lists[i], plan->ids.names[i], p, arena))
            return false;
    }
    return true;
}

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

/* Excel drops the zeros of 007, rounds a card number and takes 3-4 for a date. An apostrophe would
 * stay visible, but ="007" shows as 007. Without a quote in it, the text cannot leave that formula.
 */
static bool needs_formula(struct oneid_str s)
{
    if (s.len == 0 || s.len > FORMULA_TEXT_MAX)
        return false;
    for (size_t i = 0; i < s.len; i++) {
        if (s.data[i] == '"' || (uint8_t)s.data[i] < ' ')
            return false;
    }
    bool is_date = s.len == 10 && s.data[4] == '-' && s.data[7] == '-';
    return needs_apostrophe(s) || memchr(" .($", s.data[0], 4) ||
           (isdigit((uint8_t)s.data[0]) && !is_date);
}

static void put_cell(struct buf *out, const struct export_plan *plan, struct oneid_str s)
{
    if (plan->for_excel && needs_formula(s)) {
        text_put(out, "\"=\"\"");
        buf_put(out, s.data, s.len);
        text_put(out, "\"\"\"");
        return;
    }
    bool is_quoted = needs_quotes(s);
    if (is_quoted)
        buf_put_u8(out, '"');
    if (!plan->is_raw && needs_apostrophe(s))
        buf_put_u8(out, '\'');
    if (!is_quoted) {
        buf_put(out, s.data, s.len);
        return;
    }
    for (size_t i = 0; i < s.len; i++) {
        if (s.data[i] == '"')
            buf_put_u8(out, '"');
        buf_put_u8(out, (uint8_t)s.data[i]);
    }
    buf_put_u8(out, '"');
}

/* Joins the elements with `;`. A `;` or backslash in an element is escaped with a backslash. */
static void put_list(struct buf *out, const struct export_plan *plan, const struct oneid_str *list,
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

static void put_number(struct buf *out, const struct oneid_value *v)
{
    char text[32];
    if (v->type == ONEID_INTEGER)
        (void)snprintf(text, sizeof text, "%" PRId64, v->integer);
    else
        (void)snprintf(text, sizeof text, "%.15g", v->real);
    text_put(out, text);
}

void export_put_value(struct buf *out, const struct export_plan *plan, const struct oneid_value *v)
{
    if (v->type == ONEID_TEXT)
        put_cell(out, plan, v->text);
    else if (v->type == ONEID_LIST)
        put_list(out, plan, v->list, v->n_list);
    else if (v->type != ONEID_NULL)
        put_number(out, v);
}

static void write_csv_row(struct buf *out, const struct export_plan *plan,
                          const struct oneid_row *row, const struct export_id_list *lists)
{
    char id[17];
    oneid_format(row->one_id, id);
    put_cell(out, plan, oneid_str_of(id));
    for (size_t i = 0; i < plan->fields.n; i++) {
        buf_put_u8(out, ',');
        export_put_value(out, plan, &row->values[i]);
    }
    for (size_t i = 0; i < plan->ids.n; i++) {
        buf_put_u8(out, ',');
        put_list(out, plan, lists[i].values, lists[i].n);
    }
    text_put(out, "\r\n");
}

void export_write_head(struct buf *out, const struct export_plan *plan)
{
    size_t start = out->len;
    if (!plan->csv)
        return;
    text_put(out, plan->has_mark ? "\xEF\xBB\xBFone_id" : "one_id");
    for (size_t i = 0; i < plan->fields.n; i++) {
        buf_put_u8(out, ',');
        put_cell(out, plan, oneid_str_of(plan->fields.names[i]));
    }
    for (size_t i = 0; i < plan->ids.n; i++) {
        buf_put_u8(out, ',');
        put_cell(out, plan, oneid_str_of(plan->ids.names[i]));
    }
    text_put(out, "\r\n");
    if (plan->is_gbk)
        (void)charset_to_gb18030(out, start);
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

static void write_json_row(struct buf *out, const struct export_plan *plan,
                           const struct oneid_row *row, const struct export_id_list *lists)
{
    struct emit e = emit_begin_buf(out);
    emit_one_id(&e, "one_id", row->one_id);
    for (size_t i = 0; i < plan->fields.n; i++)
        emit_value(&e, plan->fields.names[i], &row->values[i]);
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

void export_write_page(struct buf *out, const struct export_plan *plan,
                       const struct oneid_rows *page, const struct export_id_list *all)
{
    size_t start = out->len;
    for (size_t i = 0; i < page->n_rows; i++) {
        const struct export_id_list *lists = all ? &all[i * plan->ids.n] : NULL;
        if (plan->csv)
            write_csv_row(out, plan, page->rows[i], lists);
        else
            write_json_row(out, plan, page->rows[i], lists);
    }
    if (plan->is_gbk)
        (void)charset_to_gb18030(out, start);
}
