/* Reads the rows and keys of look-up tables from JSON (formats/table_rows.h). */
#include <formats/table_rows.h>

#include <base/arena_must.h>
#include <base/coded.h>
#include <base/decimal.h>
#include <base/iso_time.h>
#include <base/text.h>
#include <cluster/tables.h>

#include <jansson.h>

enum { BODY_MAX = 4 * TABLE_BATCH_MAX }; /* with room for indentation and escapes */

static char *keep(struct arena *arena, const char *text)
{
    return memcpy(arena_must(arena, strlen(text) + 1), text, strlen(text) + 1);
}

/* A barcode may come as a number. NULL: it is neither that nor a text that is not empty. */
static char *key_of(struct arena *arena, const json_t *v)
{
    char digits[DECIMAL_TEXT_MAX];
    if (!json_is_integer(v))
        return json_string_length(v) > 0 ? keep(arena, json_string_value(v)) : NULL;
    (void)snprintf(digits, sizeof digits, "%" JSON_INTEGER_FORMAT, json_integer_value(v));
    return keep(arena, digits);
}

static bool take_list(struct arena *arena, const json_t *list, Oneid__V1__TableCell *out)
{
    out->n_items = json_array_size(list);
    out->items = arena_must(arena, (out->n_items + 1) * sizeof(void *));
    out->clears = out->n_items == 0;
    for (size_t i = 0; i < out->n_items; i++) {
        const json_t *v = json_array_get(list, i), *weight = json_array_get(v, 1);
        Oneid__V1__TableItem *item = out->items[i] = arena_must(arena, sizeof *item);
        *item = (Oneid__V1__TableItem){GENERATED(table_item), .weighted = json_array_size(v) == 2};
        item->key = key_of(arena, item->weighted ? json_array_get(v, 0) : v);
        if (!item->key ||
            (item->weighted && (!json_is_number(weight) ||
                                !decimal_of_double(json_number_value(weight), &item->weight))))
            return false;
    }
    return json_is_array(list);
}

bool table_rows_read_list(struct bytes json, struct arena *arena, Oneid__V1__TableCell *out)
{
    json_t *list = json_loadb((const char *)json.data, json.len, 0, NULL);
    bool ok = take_list(arena, list, out);
    json_decref(list);
    return ok;
}

/* Returns what was expected; NULL: the value is good. */
static const char *take_cell(struct arena *arena, const json_t *v, Oneid__V1__TableCell *out)
{
    char digits[DECIMAL_TEXT_MAX];
    decimal_t number;
    if (json_is_array(v))
        return take_list(arena, v, out)
                   ? NULL
                   : CODED(table_json_list, "expected a list of keys, each alone or with its "
                                            "weight, as in [[\"D1\",0.8],\"N2\"]");
    if (json_is_boolean(v) || json_is_object(v))
        return CODED(table_json_value, "expected a text, a number, a list or null");
    if (json_is_real(v)) {
        if (!decimal_of_double(json_real_value(v), &number))
            return CODED(table_json_number, "expected a number between -9e12 and 9e12");
        (void)decimal_format(number, digits);
        out->text = keep(arena, digits);
    } else {
        out->text = key_of(arena, v);
        out->clears = !out->text;
    }
    return NULL;
}

static bool take_time(const json_t *v, int64_t *ms)
{
    *ms = json_integer_value(v);
    if (json_is_string(v) && !iso_time_parse(bytes_of_str(json_string_value(v)), ms))
        return false;
    return *ms > 0 || json_is_null(v);
}

/* As take_cell, for any member of a row. */
static const char *take_member(struct arena *arena, const char *name, const json_t *v,
                               Oneid__V1__TableRow *row)
{
    if (strcmp(name, "key") == 0) {
        row->key = key_of(arena, v);
        return row->key ? NULL : CODED(table_json_key, "expected a text that is not empty");
    }
    if (strcmp(name, "updated") == 0)
        return take_time(v, &row->updated_ms)
                   ? NULL
                   : CODED(table_json_time, "expected a time such as 2027-01-31T12:00:00+08:00, or "
                                            "milliseconds since 1970");
    if (strcmp(name, "if_version") == 0) {
        row->compares = json_is_integer(v) && json_integer_value(v) >= 0;
        row->version = (uint64_t)json_integer_value(v);
        return row->compares
                   ? NULL
                   : CODED(table_json_if_version, "expected the row's version, or 0 for a new row");
    }
    if (strcmp(name, "version") == 0)
        return CODED(table_json_version, "expected if_version in its place, or neither");
    if (strcmp(name, "delete") == 0) {
        row->removed = json_is_true(v);
        return json_is_boolean(v) ? NULL : CODED(table_json_delete, "expected true or false");
    }
    Oneid__V1__TableCell *cell = row->cells[row->n_cells++] = arena_must(arena, sizeof *cell);
    *cell = (Oneid__V1__TableCell){GENERATED(table_cell), .name = keep(arena, name)};
    return take_cell(arena, v, cell);
}

static enum error_code take_row(struct arena *arena, json_t *object, Oneid__V1__TableRow *row,
                                struct error *err)
{
    const char *name;
    json_t *v;
    *row = (Oneid__V1__TableRow){
        GENERATED(table_row),
        .cells = arena_must(arena, (json_object_size(object) + 1) * sizeof(void *))};
    json_object_foreach(object, name, v)
    {
        const char *expected = take_member(arena, name, v, row);
        if (expected)
            return error_set(err, ERR_INVALID, "'%s': %s",
                             strlen(name) <= NAME_MAX_LEN ? name : "...", expected);
    }
    if (!row->key)
        return error_set(err, ERR_INVALID,
                         CODED(table_json_row, "expected an object with a \"key\""));
    if (row->removed && row->n_cells > 0)
        return error_set(
            err, ERR_INVALID,
            CODED(table_json_deleted, "a row that is deleted takes no values; leave them out"));
    return ERR_OK;
}

static enum error_code refuse_size(struct error *err)
{
    return error_set(
        err, ERR_TOO_LARGE,
        CODED(table_body_too_large,
              "one request takes at most %d rows and about %d KiB; send them in several "
              "requests, or import a file"),
        TABLE_BATCH_ROWS_MAX, TABLE_BATCH_MAX >> 10);
}

static enum error_code take_write(struct arena *arena, const json_t *root,
                                  Oneid__V1__TableWrite *out, struct error *err)
{
    const json_t *rows = json_object_get(root, "rows"), *trial = json_object_get(root, "dry_run");
    if (!json_is_array(rows) || json_object_size(root) != (json_is_boolean(trial) ? 2 : 1))
        return error_set(
            err, ERR_INVALID,
            CODED(table_body_form,
                  "the body: expected {\"rows\":[...]}, and beside it only dry_run, which "
                  "is true or false"));
    *out = (Oneid__V1__TableWrite){GENERATED(table_write), .n_rows = json_array_size(rows),
                                   .trial = json_is_true(trial)};
    if (out->n_rows > TABLE_BATCH_ROWS_MAX)
        return refuse_size(err);
    out->rows = arena_must(arena, (out->n_rows + 1) * sizeof(void *));
    for (size_t i = 0; i < out->n_rows; i++) {
        out->rows[i] = arena_must(arena, sizeof *out->rows[i]);
        if (take_row(arena, json_array_get(rows, i), out->rows[i], err) != ERR_OK)
            return error_wrap(err, CODED(in_table_row, "row %zu"), i + 1);
    }
    return protobuf_c_message_get_packed_size(&out->base) > TABLE_BATCH_MAX ? refuse_size(err)
                                                                            : ERR_OK;
}

enum error_code table_rows_read_write(struct bytes body, struct arena *arena,
                                      Oneid__V1__TableWrite *out, struct error *err)
{
    json_error_t e;
    if (body.len > BODY_MAX)
        return refuse_size(err);
    if (body.len == 0)
        return take_write(arena, NULL, out, err);
    (void)text_take(&body, "\xEF\xBB\xBF");
    json_t *root = json_loadb((const char *)body.data, body.len, JSON_REJECT_DUPLICATES, &e);
    if (!root)
        return error_set(
            err, ERR_INVALID,
            CODED(table_body_not_json,
                  "the body is not JSON in UTF-8 with unique keys: line %d, column %d"),
            e.line, e.column);
    enum error_code rc = take_write(arena, root, out, err);
    json_decref(root);
    return rc;
}

enum error_code table_rows_read_keys(const char *json, struct arena *arena,
                                     Oneid__V1__TableQuery *out, struct error *err)
{
    json_t *keys = json ? json_loads(json, 0, NULL) : NULL;
    size_t n = json_array_size(keys);
    bool ok = n > 0 && n <= TABLE_READ_MAX;
    out->keys = ok ? arena_must(arena, n * sizeof *out->keys) : NULL;
    for (out->n_keys = 0; ok && out->n_keys < n; out->n_keys++) {
        out->keys[out->n_keys] = key_of(arena, json_array_get(keys, out->n_keys));
        ok = out->keys[out->n_keys] != NULL;
    }
    json_decref(keys);
    if (ok)
        return ERR_OK;
    return error_set(
        err, ERR_INVALID,
        CODED(table_keys_form, "keys: expected a list of 1 to %d texts that are not empty"),
        TABLE_READ_MAX);
}
