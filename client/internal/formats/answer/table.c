#include <formats/table.h>

#include "charset.h"

#include <formats/segments.h>
#include <formats/value_names.h>

enum error_code table_set_form(struct export_plan *plan, const struct export_form *form,
                               enum table_format *out, struct error *err)
{
    struct export_form as_export = *form;
    const char *format = form->format;
    bool allows_text = *out == TABLE_TEXT;
    if (format && strcmp(format, "json") == 0)
        *out = TABLE_JSON;
    else if (format && strcmp(format, "csv") != 0 && !(allows_text && strcmp(format, "table") == 0))
        return error_set(err, ERR_USAGE, "format: expected %sjson or csv",
                         allows_text ? "table, " : "");
    if (format && strcmp(format, "csv") != 0)
        as_export.format = "jsonl";
    enum error_code rc = export_set_form(plan, &as_export, err);
    if (rc == ERR_OK && plan->csv)
        *out = TABLE_CSV;
    return rc;
}

struct oneid_table table_with_heads(const struct oneid_result *r)
{
    struct oneid_table t = *oneid_result_table(r);
    if (oneid_result_heads(r))
        t.names = oneid_result_heads(r);
    return t;
}

static bool is_number(const struct oneid_value *v)
{
    return v->type == ONEID_INTEGER || v->type == ONEID_REAL;
}

/* --- JSON --- */

void table_emit_rows(struct emit *e, const struct oneid_table *t)
{
    emit_array(e, "columns");
    if (t->has_one_ids)
        emit_string(e, NULL, "one_id");
    for (size_t k = 0; k < t->n_columns; k++)
        emit_string(e, NULL, t->names[k]);
    emit_end(e);
    emit_array(e, "rows");
    for (size_t i = 0; i < t->n_rows; i++) {
        emit_array(e, NULL);
        if (t->has_one_ids)
            emit_one_id(e, NULL, t->rows[i]->one_id);
        for (size_t k = 0; k < t->n_columns; k++) {
            const struct oneid_value *v = &t->rows[i]->values[k];
            if (is_number(v))
                emit_digits(e, NULL, bytes_of_str_of(v->text));
            else
                emit_value(e, NULL, v);
        }
        emit_end(e);
    }
    emit_end(e);
}

void table_emit(struct emit *e, const struct oneid_table *t, const struct oneid_result *r,
                const struct value_names *names)
{
    emit_object(e, NULL);
    table_emit_rows(e, t);
    const char *const *heads = oneid_result_heads(r);
    if (heads)
        emit_strings(e, "heads", heads, t->n_columns);
    value_names_emit(e, names);
    if (!t->has_one_ids && t->n_all >= t->n_rows)
        emit_unsigned(e, "groups", t->n_all);
    if (oneid_result_keys_without_row(r) > 0)
        emit_unsigned(e, "keys_without_row", oneid_result_keys_without_row(r));
    segments_emit_count(e, r);
    emit_end(e);
}

/* --- CSV --- */

/* Begins a line with `first`, unless that is NULL. */
static void begin_line(struct buf *out, const struct export_plan *plan, const char *first)
{
    if (!first)
        return;
    export_put_value(out, plan,
                     &(struct oneid_value){.type = ONEID_TEXT, .text = oneid_str_of(first)});
    buf_put_u8(out, ',');
}

static void put_cell(struct buf *out, const struct export_plan *plan, const struct oneid_value *v,
                     bool is_last)
{
    if (is_number(v))
        buf_put(out, v->text.data, v->text.len);
    else
        export_put_value(out, plan, v);
    buf_put(out, is_last ? "\r\n" : ",", is_last ? 2 : 1);
}

void table_write_csv(struct buf *out, const struct export_plan *plan, const struct oneid_table *t)
{
    size_t start = out->len;
    if (plan->has_mark)
        buf_put(out, "\xEF\xBB\xBF", 3);
    begin_line(out, plan, t->has_one_ids ? "one_id" : NULL);
    for (size_t k = 0; k < t->n_columns; k++)
        put_cell(out, plan,
                 &(struct oneid_value){.type = ONEID_TEXT, .text = oneid_str_of(t->names[k])},
                 k + 1 == t->n_columns);
    for (size_t i = 0; i < t->n_rows; i++) {
        char id[17];
        oneid_format(t->rows[i]->one_id, id);
        begin_line(out, plan, t->has_one_ids ? id : NULL);
        for (size_t k = 0; k < t->n_columns; k++)
            put_cell(out, plan, &t->rows[i]->values[k], k + 1 == t->n_columns);
    }
    if (plan->is_gbk)
        (void)charset_to_gb18030(out, start);
}
