/* The rows of look-up tables (oneid/tables.h and client/tables.h). */
#include <client/tables.h>

#include "client.h"

#include <base/coded.h>
#include <base/decimal.h>
#include <base/iso_time.h>
#include <base/text.h>
#include <cluster/tables.h>

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

ASSERT_ENDS_WITH(struct oneid_table_row, version);

enum { CURSOR_MAX = 1024 }; /* bytes */

/* --- answers --- */

static const void *keep(struct oneid_result *out, const ProtobufCMessageDescriptor *type,
                        const struct response *r, struct error *err)
{
    return out->tables.message = generated_unpack(type, r->rows, &out->memory.overflow, err);
}

static enum error_code read_sizes(struct oneid_result *out, const struct response *r,
                                  struct arena *scratch)
{
    struct error err;
    (void)scratch;
    return keep(out, &oneid__v1__table_sizes__descriptor, r, &err) ? ERR_OK : err.code;
}

static enum error_code read_written(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    struct error err;
    const Oneid__V1__TableWritten *w = keep(out, &oneid__v1__table_written__descriptor, r, &err);
    (void)scratch;
    if (!w)
        return err.code;
    out->tables.written =
        (struct oneid_table_written){w->added, w->changed, w->unchanged, w->removed, w->older};
    return ERR_OK;
}

static enum error_code read_page(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    struct error err;
    const Oneid__V1__TablePage *page = keep(out, &oneid__v1__table_page__descriptor, r, &err);
    (void)scratch;
    if (!page)
        return err.code;
    char *cursor = builder_zeroed(&out->memory, 2 * page->next.len + 1, 1);
    for (size_t i = 0; cursor && i < page->next.len; i++)
        (void)snprintf(cursor + 2 * i, 3, "%02x", page->next.data[i]);
    out->tables.rows = (struct oneid_table_rows){.cursor = cursor, .total = page->total};
    return ERR_OK;
}

static struct oneid_value public_number(struct builder *b, const char *name, decimal_t n)
{
    char digits[DECIMAL_TEXT_MAX];
    struct oneid_value v = {.name = name,
                            .type = n % DECIMAL_ONE ? ONEID_REAL : ONEID_INTEGER,
                            .text = builder_str(b, bytes_of(digits, decimal_format(n, digits)))};
    if (v.type == ONEID_REAL)
        v.real = (double)n / DECIMAL_ONE;
    else
        v.integer = n / DECIMAL_ONE;
    return v;
}

static struct oneid_value public_list(struct builder *b, const Oneid__V1__TableCell *c,
                                      const double **weights)
{
    struct oneid_str *keys = builder_array(b, c->n_items, sizeof *keys);
    double *to = builder_array(b, c->n_items, sizeof *to);
    for (size_t i = 0; keys && to && i < c->n_items; i++) {
        keys[i] = oneid_str_of(c->items[i]->key);
        to[i] = c->items[i]->weighted ? (double)c->items[i]->weight / DECIMAL_ONE : (double)NAN;
        if (c->items[i]->weighted)
            *weights = to;
    }
    return (struct oneid_value){
        .name = c->name, .type = ONEID_LIST, .list = keys, .n_list = c->n_items};
}

/* It leaves out the types of later releases. */
static struct oneid_table_row public_row(struct builder *b, const Oneid__V1__TableRow *row)
{
    struct oneid_value *values = builder_array(b, row->n_cells, sizeof *values);
    const double **weights = builder_zeroed(b, row->n_cells, sizeof *weights);
    size_t n = 0;
    for (size_t i = 0; values && weights && i < row->n_cells; i++) {
        const Oneid__V1__TableCell *c = row->cells[i];
        struct oneid_value v = {.name = c->name, .type = ONEID_TEXT, .text = oneid_str_of(c->text)};
        if (c->type == CELL_NUMBER)
            v = public_number(b, c->name, c->number);
        else if (c->type == CELL_DATE)
            v.text = builder_str(b, bytes_of_str(iso_time_date((int32_t)c->number).text));
        else if (c->type == CELL_LIST)
            v = public_list(b, c, &weights[n]);
        else if (c->type != CELL_ENUM && c->type != CELL_TEXT)
            continue;
        values[n++] = v;
    }
    return (struct oneid_table_row){.size = sizeof(struct oneid_table_row),
                                    .key = row->key,
                                    .values = values,
                                    .n_values = n,
                                    .weights = weights,
                                    .updated_ms = row->updated_ms,
                                    .version = row->version};
}

static enum error_code read_rows(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    enum error_code rc = read_page(out, r, scratch);
    if (rc != ERR_OK)
        return rc;
    const Oneid__V1__TablePage *page = out->tables.message;
    struct oneid_table_row *rows = builder_array(&out->memory, page->n_rows, sizeof *rows);
    for (size_t i = 0; rows && i < page->n_rows; i++)
        rows[i] = public_row(&out->memory, page->rows[i]);
    out->tables.rows.rows = POINTERS_TO(&out->memory, rows, page->n_rows);
    out->tables.rows.n_rows = page->n_rows;
    return ERR_OK;
}

static const struct result_type SIZES = {PART_TABLE_SIZES, read_sizes},
                                WRITTEN = {PART_TABLE_WRITTEN, read_written},
                                PAGE = {PART_TABLE_PAGE, read_page},
                                ROWS = {PART_TABLE_PAGE | PART_TABLE_ROWS, read_rows};

const Oneid__V1__TableSizes *tables_sizes_of(const struct oneid_result *r)
{
    return result_has(r, PART_TABLE_SIZES) ? r->tables.message : NULL;
}

const Oneid__V1__TableWritten *tables_written_of(const struct oneid_result *r)
{
    return result_has(r, PART_TABLE_WRITTEN) ? r->tables.message : NULL;
}

const Oneid__V1__TablePage *tables_page_of(const struct oneid_result *r)
{
    return result_has(r, PART_TABLE_PAGE) ? r->tables.message : NULL;
}

const char *tables_cursor_of(const struct oneid_result *r)
{
    return result_has(r, PART_TABLE_PAGE) ? r->tables.rows.cursor : "";
}

const struct oneid_table_written *oneid_result_table_written(const struct oneid_result *r)
{
    return result_has(r, PART_TABLE_WRITTEN) ? &r->tables.written : NULL;
}

const struct oneid_table_rows *oneid_result_table_rows(const struct oneid_result *r)
{
    return result_has(r, PART_TABLE_ROWS) ? &r->tables.rows : NULL;
}

/* --- requests --- */

static struct oneid_call *start(struct oneid_client *c, struct input *in, const char *table,
                                const ProtobufCMessage *message, const struct result_type *type,
                                uint32_t deadline_ms)
{
    struct error err;
    if (in->mistake || in->memory.failed)
        return client_refuse(in);
    size_t len = protobuf_c_message_get_packed_size(message);
    if (len > TABLE_BATCH_MAX) {
        (void)error_set(&err, ERR_TOO_LARGE,
                        CODED(table_request_too_large,
                              "the request has %zu bytes of rows or keys, and the limit is %d; "
                              "send them in several requests"),
                        len, TABLE_BATCH_MAX);
        return client_refuse_with(in, ONEID_ERR_INVALID, err.msg);
    }
    uint8_t *packed = builder_array(&in->memory, len, 1);
    struct step s = {
        .request = {.type = type == &WRITTEN ? REQUEST_TABLE_WRITE : REQUEST_TABLE_READ,
                    .name = bytes_of_str(table)},
        .type = type};
    if (packed)
        s.request.change = bytes_of(packed, protobuf_c_message_pack(message, packed));
    return client_start(c, in, &s, deadline_ms);
}

struct oneid_call *tables_ask_write(struct oneid_client *c, const char *table,
                                    const Oneid__V1__TableWrite *write, uint32_t deadline_ms)
{
    return start(c, &(struct input){0}, table, &write->base, &WRITTEN, deadline_ms);
}

struct oneid_call *tables_ask(struct oneid_client *c, const char *table,
                              const Oneid__V1__TableQuery *q, uint32_t deadline_ms)
{
    return start(c, &(struct input){0}, table, &q->base, &PAGE, deadline_ms);
}

struct oneid_call *tables_ask_sizes(struct oneid_client *c, uint32_t deadline_ms)
{
    const struct step s = {.request = {.type = REQUEST_TABLES}, .type = &SIZES};
    return client_start(c, NULL, &s, deadline_ms);
}

bool tables_read_cursor(const char *text, struct arena *arena, ProtobufCBinaryData *out)
{
    size_t digits = text ? strlen(text) : 0, n = digits / 2;
    uint8_t *to = n <= CURSOR_MAX ? arena_alloc(arena, n + 1) : NULL;
    for (size_t i = 0; to && i < n; i++) {
        int high = ascii_hex_value(text[2 * i]), low = ascii_hex_value(text[2 * i + 1]);
        if (high < 0 || low < 0)
            return false;
        to[i] = (uint8_t)(high << 4 | low);
    }
    *out = (ProtobufCBinaryData){.len = to ? n : 0, .data = to};
    return to && digits % 2 == 0;
}

/* --- the application's arguments --- */

static char *take_text(struct input *in, const char *argument, struct oneid_str s)
{
    struct bytes text = input_str(in, argument, s);
    if (text.len > 0 && memchr(text.data, 0, text.len))
        input_refuse(in, argument, "a text has a NUL");
    return (char *)(uintptr_t)builder_text(&in->memory, text);
}

static char *take_name(struct input *in, const char *argument, const char *name)
{
    if (!name)
        input_refuse(in, argument, "a key or a name is NULL");
    return take_text(in, argument, oneid_str_of(name));
}

static decimal_t take_real(struct input *in, double v)
{
    decimal_t n = 0;
    if (!decimal_of_double(v, &n))
        input_refuse(in, "rows", "a number or a weight is not between -9e12 and 9e12");
    return n;
}

static void take_list(struct input *in, const struct oneid_value *v, const double *weights,
                      Oneid__V1__TableCell *out)
{
    Oneid__V1__TableItem *items = input_array(in, "rows", v->list, v->n_list, sizeof *items);
    for (size_t i = 0; items && i < v->n_list; i++) {
        bool weighted = weights && !isnan(weights[i]);
        items[i] = (Oneid__V1__TableItem){
            GENERATED(table_item), .key = take_text(in, "rows", v->list[i]), .weighted = weighted,
            .weight = weighted ? take_real(in, weights[i]) : 0};
    }
    out->items = (void *)(uintptr_t)POINTERS_TO(&in->memory, items, v->n_list);
    out->n_items = v->n_list;
    out->clears = v->n_list == 0;
}

static Oneid__V1__TableCell take_cell(struct input *in, const struct oneid_value *v,
                                      const double *weights)
{
    char digits[DECIMAL_TEXT_MAX] = "";
    Oneid__V1__TableCell c = {GENERATED(table_cell), .name = take_name(in, "rows", v->name),
                              .clears = v->type == ONEID_NULL};
    if (v->type == ONEID_INTEGER)
        (void)snprintf(digits, sizeof digits, "%" PRId64, v->integer);
    else if (v->type == ONEID_REAL)
        (void)decimal_format(take_real(in, v->real), digits);
    else if (v->type == ONEID_LIST)
        take_list(in, v, weights, &c);
    else if (v->type != ONEID_TEXT && v->type != ONEID_NULL)
        input_refuse(in, "rows", "a value has no known type; set .type");
    c.text = take_text(in, "rows", v->type == ONEID_TEXT ? v->text : oneid_str_of(digits));
    return c;
}

static Oneid__V1__TableRow take_row(struct input *in, const struct oneid_table_row *given)
{
    struct oneid_table_row r;
    input_sized(in, "rows", given, SIZE_THROUGH(struct oneid_table_row, version), &r, sizeof r);
    Oneid__V1__TableCell *cells = input_array(in, "rows", r.values, r.n_values, sizeof *cells);
    for (size_t i = 0; cells && i < r.n_values; i++)
        cells[i] = take_cell(in, &r.values[i], r.weights ? r.weights[i] : NULL);
    return (Oneid__V1__TableRow){GENERATED(table_row),
                                 .key = take_name(in, "rows", r.key),
                                 .cells =
                                     (void *)(uintptr_t)POINTERS_TO(&in->memory, cells, r.n_values),
                                 .n_cells = r.n_values,
                                 .updated_ms = r.updated_ms,
                                 .compares = r.if_version,
                                 .version = r.if_version ? r.version : 0};
}

static struct oneid_call *start_write(struct oneid_client *c, struct input *in, const char *table,
                                      const Oneid__V1__TableRow *rows, size_t n,
                                      uint32_t deadline_ms)
{
    const Oneid__V1__TableWrite write = {
        GENERATED(table_write), .rows = (void *)(uintptr_t)POINTERS_TO(&in->memory, rows, n),
        .n_rows = n};
    return start(c, in, table, &write.base, &WRITTEN, deadline_ms);
}

struct oneid_call *oneid_table_put(struct oneid_client *c, const char *table,
                                   const struct oneid_table_row *const *rows, size_t n,
                                   uint32_t deadline_ms)
{
    struct input in = {0};
    Oneid__V1__TableRow *to = input_array(&in, "rows", rows, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = take_row(&in, rows[i]);
    return start_write(c, &in, table, to, n, deadline_ms);
}

struct oneid_call *oneid_table_delete(struct oneid_client *c, const char *table,
                                      const char *const *keys, size_t n, uint32_t deadline_ms)
{
    struct input in = {0};
    Oneid__V1__TableRow *to = input_array(&in, "keys", keys, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = (Oneid__V1__TableRow){GENERATED(table_row), .key = take_name(&in, "keys", keys[i]),
                                      .removed = true};
    return start_write(c, &in, table, to, n, deadline_ms);
}

struct oneid_call *oneid_table_read(struct oneid_client *c, const char *table,
                                    const char *const *keys, size_t n, uint32_t deadline_ms)
{
    struct input in = {0};
    char **to = input_array(&in, "keys", keys, n, sizeof *to);
    if (n == 0)
        input_refuse(&in, "keys", "there are none; oneid_table_list gets all rows");
    for (size_t i = 0; to && i < n; i++)
        to[i] = take_name(&in, "keys", keys[i]);
    const Oneid__V1__TableQuery q = {GENERATED(table_query), .keys = to, .n_keys = n};
    return start(c, &in, table, &q.base, &ROWS, deadline_ms);
}

struct oneid_call *oneid_table_list(struct oneid_client *c, const char *table, const char *search,
                                    const char *cursor, uint32_t limit, uint32_t deadline_ms)
{
    struct input in = {0};
    Oneid__V1__TableQuery q = {GENERATED(table_query), .limit = limit,
                               .search = take_text(&in, "search", oneid_str_of(search))};
    if (!tables_read_cursor(cursor, &in.memory.overflow, &q.cursor))
        input_refuse(&in, "cursor", "is not from a page of rows");
    return start(c, &in, table, &q.base, &ROWS, deadline_ms);
}
