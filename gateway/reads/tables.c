/* /v1/tables and /v1/names: the rows of look-up tables. */
#include "ask.h"

#include <base/coded.h>
#include <base/text.h>
#include <cluster/schema.h>
#include <cluster/tables.h>
#include <formats/table_rows.h>
#include <reads/reads.h>

enum { PAGE_DEFAULT = 100 };

static void write_sizes(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    (void)a;
    emit_object(e, NULL);
    table_rows_emit_sizes(e, tables_sizes_of(r));
    emit_end(e);
}

void reads_tables(struct exchange *x)
{
    struct ask *a = ask_begin(x, "");
    if (a)
        ask_call(a, tables_ask_sizes(exchange_client(x), 0), write_sizes);
}

/* --- writing --- */

static void write_written(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    emit_object(e, NULL);
    table_rows_emit_written(e, tables_written_of(r));
    if (a->query.dry_run)
        emit_bool(e, "dry_run", true);
    emit_end(e);
}

/* The number of the first row to be kept whose key looks like 6.9E+12, or 0. */
static size_t find_rounded_key(const Oneid__V1__TableWrite *write)
{
    for (size_t i = 0; i < write->n_rows; i++) {
        struct bytes key = schema_trimmed(bytes_of_str(write->rows[i]->key));
        if (!write->rows[i]->removed && key.len > 0 && ascii_is_digit(key.data[0]) &&
            schema_is_junk_message_id(key))
            return i + 1;
    }
    return 0;
}

static void send_write(struct ask *a)
{
    a->delay = NULL;
    ask_call(a, tables_ask_write(exchange_client(a->x), exchange_param(a->x, "table"), a->ctx, 0),
             write_written);
}

/* A table that no field is for may have any keys. */
static void write_unless_bound(struct ask *a, const struct oneid_result *sizes)
{
    struct error err;
    const Oneid__V1__TableSizes__Table *t =
        table_rows_find(tables_sizes_of(sizes), exchange_param(a->x, "table"));
    if (!t || t->n_bound == 0) {
        send_write(a);
        return;
    }
    (void)error_set(
        &err, ERR_INVALID,
        CODED(identity_cell_rounded,
              "a spreadsheet has rounded the number; export the column again, as text"));
    (void)error_wrap(&err, CODED(in_table_row, "row %zu"), find_rounded_key(a->ctx));
    exchange_fail_input(a->x, &err);
}

void reads_table_write(struct exchange *x)
{
    Oneid__V1__TableWrite *write = exchange_alloc(x, sizeof *write);
    struct error err;
    if (exchange_source(x)->is_public) { /* routers do not learn that */
        exchange_fail(x, 403, "forbidden",
                      CODED(table_public_source,
                            "a public source cannot write to tables; use the key of a server"));
        return;
    }
    struct ask *a = ask_begin_with_url(x, "dry_run");
    if (!a)
        return;
    if (table_rows_read_write(exchange_body(x), exchange_arena(x), write, &err) != ERR_OK) {
        exchange_fail_input(x, &err);
        return;
    }
    write->trial = a->query.dry_run = a->query.dry_run || write->trial;
    if (write->n_rows > 1)
        exchange_charge(x, write->n_rows - 1);
    a->ctx = write;
    a->delay = write_unless_bound;
    if (find_rounded_key(write) > 0)
        ask_call(a, tables_ask_sizes(exchange_gateway(x)->client, 0), NULL);
    else
        send_write(a);
}

/* --- reading --- */

/* Asks for the request's keys, or else for a page. ENDS the exchange. */
static void ask_rows(struct ask *a, bool has_keys, ask_write_cb write)
{
    const struct query *given = &a->query;
    struct arena *arena = exchange_arena(a->x);
    struct error err;
    Oneid__V1__TableQuery q = {GENERATED(table_query), .search = (char *)(uintptr_t)given->q,
                               .field = (char *)(uintptr_t)given->field,
                               .columns = (char **)(uintptr_t)given->columns.names,
                               .n_columns = given->columns.n};
    if (!has_keys)
        q.limit = given->limit ? given->limit : PAGE_DEFAULT;
    if (has_keys && table_rows_read_keys(given->keys, arena, &q, &err) != ERR_OK)
        exchange_fail_input(a->x, &err);
    else if (q.limit > TABLE_READ_MAX)
        exchange_fail(a->x, 400, "invalid",
                      CODED(table_page_too_long, "limit: expected at most %d"), TABLE_READ_MAX);
    else if (!tables_read_cursor(given->cursor, arena, &q.cursor))
        exchange_fail(
            a->x, 400, "invalid",
            CODED(table_bad_cursor, "cursor: expected that of the table's previous page"));
    else
        ask_call(a, tables_ask(exchange_client(a->x), exchange_param(a->x, "table"), &q, 0), write);
}

static void write_rows(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    emit_object(e, NULL);
    table_rows_emit_page(e, tables_page_of(r));
    if (!a->query.keys) {
        emit_string(e, "cursor", tables_cursor_of(r));
        emit_unsigned(e, "total", tables_page_of(r)->total);
    }
    emit_end(e);
}

void reads_table_read(struct exchange *x)
{
    struct ask *a = ask_begin(x, "keys, columns");
    if (a)
        ask_rows(a, true, write_rows);
}

void reads_table_rows(struct exchange *x)
{
    struct ask *a = ask_begin(x, "q, columns, limit, cursor");
    if (a)
        ask_rows(a, false, write_rows);
}

static void write_names(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    const Oneid__V1__TablePage *page = tables_page_of(r);
    emit_object(e, NULL);
    emit_array(e, "rows");
    for (size_t i = 0; i < page->n_rows; i++) {
        const Oneid__V1__TableCell *name = table_rows_cell(page->rows[i], "name");
        emit_object(e, NULL);
        emit_string(e, "key", page->rows[i]->key);
        if (name)
            emit_string(e, "name", name->text);
        emit_end(e);
    }
    emit_end(e);
    if (!a->query.keys)
        emit_string(e, "cursor", tables_cursor_of(r));
    emit_end(e);
}

void reads_names(struct exchange *x)
{
    struct ask *a = ask_begin(x, "field, keys, q, limit, cursor");
    if (!a || !ask_require(a, "field", a->query.field))
        return;
    const struct query *q = &a->query;
    if (q->keys && (q->q || q->limit || q->cursor))
        exchange_fail(x, 400, "invalid",
                      CODED(names_keys_and_search,
                            "keys: q, limit and cursor are for a search; leave them out"));
    else
        ask_rows(a, q->keys != NULL, write_names);
}

/* --- the download. It holds one page, and asks for the next when the client has taken it. --- */

struct download {
    struct ask *ask;
    struct export_plan plan;
    struct oneid_result *sizes, *page; /* NULL: not yet */
    const Oneid__V1__TableSizes__Table *table;
    bool is_asking;
};

static struct exchange *release(struct download *d)
{
    oneid_result_free(d->sizes);
    oneid_result_free(d->page);
    return d->ask->x;
}

/* The last line has an open quote, for clients that miss the cut of the stream. */
static void fail_download(struct download *d, enum oneid_code code, const char *text)
{
    if (d->page)
        (void)fprintf(exchange_out(d->ask->x), "\"ERROR: the export is incomplete: %s",
                      oneid_code_text(code));
    exchange_fail_call(release(d), code, text);
}

static void on_gone(void *ctx)
{
    struct download *d = ctx;
    if (d->is_asking)
        (void)oneid_cancel(exchange_gateway(d->ask->x)->client, d->ask->call);
    else
        exchange_abort(release(d));
}

static void start_call(struct download *d, struct oneid_call *call, oneid_cb cb)
{
    d->ask->call = oneid_call_number(call);
    enum oneid_code code = oneid_then(call, cb, d);
    d->is_asking = code == ONEID_OK;
    if (code != ONEID_OK)
        fail_download(d, code, oneid_error_text());
}

/* False: ENDS the exchange. */
static bool take_result(struct download *d, const struct oneid_result *r)
{
    d->is_asking = false;
    if (exchange_is_gone(d->ask->x))
        exchange_abort(release(d));
    else if (oneid_result_code(r) != ONEID_OK)
        fail_download(d, oneid_result_code(r), oneid_result_text(r));
    else
        return true;
    return false;
}

static void ask_page(void *ctx);

static void on_page(void *ctx, const struct oneid_result *r)
{
    struct download *d = ctx;
    struct exchange *x = d->ask->x;
    struct buf text = {0};
    char disposition[NAME_MAX_LEN + sizeof "attachment; filename=.csv"];
    if (!take_result(d, r))
        return;
    if (!d->page) {
        (void)snprintf(disposition, sizeof disposition, "attachment; filename=%s.csv",
                       d->table->name);
        exchange_add_header(x, "Content-Disposition", disposition);
        exchange_stream(x, 200,
                        d->plan.is_gbk ? "text/csv; charset=gb18030" : "text/csv; charset=utf-8");
        table_rows_write_head(&text, &d->plan, d->table);
    }
    oneid_result_free(d->page);
    d->page = oneid_result_copy(r);
    table_rows_write_page(&text, &d->plan, d->table, tables_page_of(r));
    exchange_write(x, buf_bytes(&text));
    buf_free(&text);
    if (*tables_cursor_of(r))
        exchange_flush(x, ask_page, d);
    else
        exchange_end(release(d));
}

static void ask_page(void *ctx)
{
    struct download *d = ctx;
    const Oneid__V1__TablePage *previous = tables_page_of(d->page);
    Oneid__V1__TableQuery q = {GENERATED(table_query)};
    if (previous)
        q.cursor = previous->next;
    start_call(d, tables_ask(exchange_client(d->ask->x), d->table->name, &q, 0), on_page);
}

static void on_sizes(void *ctx, const struct oneid_result *r)
{
    struct download *d = ctx;
    if (!take_result(d, r))
        return;
    d->sizes = oneid_result_copy(r);
    d->table = table_rows_find(tables_sizes_of(r), exchange_param(d->ask->x, "table"));
    if (d->table)
        ask_page(d);
    else
        fail_download(
            d, ONEID_ERR_NOT_FOUND,
            CODED(table_not_readable,
                  "there is no such table that the caller may read; GET /v1/tables lists all"));
}

void reads_table_export(struct exchange *x)
{
    struct error err;
    struct ask *a = ask_begin(x, "raw, excel, bom, encoding");
    if (!a)
        return;
    const struct query *q = &a->query;
    const struct export_form form = {"csv", q->encoding, q->raw, q->excel, q->bom};
    struct download *d = exchange_alloc(x, sizeof *d);
    d->ask = a;
    if (export_set_form(&d->plan, &form, &err) != ERR_OK) {
        exchange_fail_input(x, &err);
        return;
    }
    exchange_on_gone(x, on_gone, d);
    start_call(d, tables_ask_sizes(exchange_client(x), 0), on_sizes);
}
