/* Reconciles a table from memory, and checks its stops. */
#ifndef TESTS_FIRST_PASS_H
#define TESTS_FIRST_PASS_H

#include <importer/reconcile.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const char SCHEMA[] = "timezone: Asia/Shanghai\n"
                             "currency: CNY\n"
                             "rates: {USD: 7}\n"
                             "identities:\n"
                             "  - {name: member, limit: 1}\n"
                             "  - {name: openid, limit: 20}\n"
                             "  - {name: order, limit: 1000}\n"
                             "  - {name: phone, limit: 3, normalize: phone}\n"
                             "  - {name: device, limit: 10, bridges: false}\n"
                             "traits:\n"
                             "  - {name: gender, type: enum}\n"
                             "  - {name: birth, type: date}\n"
                             "  - {name: name, type: string}\n"
                             "  - {name: points, type: counter}\n"
                             "events:\n"
                             "  order:\n"
                             "    key: order_no\n"
                             "    history_days: 1100\n"
                             "    fields: {order_no: text, amount: number}\n"
                             "    lines: {sku: enum, qty: number, amount: number}\n"
                             "    metrics: [count, sum(amount)]\n"
                             "    keep_days: 1100\n";

static struct schema_version *schema;

static inline int setup(void **state)
{
    (void)state;
    return schema_version_open(1, bytes_of_str(SCHEMA), &schema, NULL) != ERR_OK;
}

static inline int teardown(void **state)
{
    (void)state;
    schema_version_drop(schema);
    return 0;
}

/* --- a first pass --- */

struct run {
    size_t memory_max; /* may be set, and so may the table's `sorts` */
    struct bytes unread;
    struct unpack *input;
    struct table table;
};

static inline enum error_code read_piece(void *ctx, struct bytes *piece, struct error *err)
{
    struct bytes *unread = ctx;
    (void)err;
    *piece =
        bytes_of(unread->data, unread->len < UNPACK_PIECE_MAX ? unread->len : UNPACK_PIECE_MAX);
    *unread = bytes_of(unread->data + piece->len, unread->len - piece->len);
    return ERR_OK;
}

static inline void open_input(struct run *run, struct bytes file)
{
    struct error err;
    run->unread = file;
    unpack_close(run->input);
    struct unpack_plan plan = {.read = read_piece, .ctx = &run->unread};
    assert_int_equal(unpack_open(&plan, &run->input, &err), ERR_OK);
}

static inline void begin(struct run *run, const char *mapping, struct bytes file)
{
    struct error err = {0};
    struct table *t = &run->table;
    open_input(run, file);
    t->tally.memory_max = run->memory_max;
    if (table_open(t, run->input, false, schema, &err) ||
        table_take_map(t, "map", bytes_of_str(mapping), true, &err) ||
        table_begin(t, false, &err) || reconcile_pass(t, &err))
        fail_msg("%s\n%s", err.msg, mapping);
}

static inline const struct reconciliation *result_of(struct run *run)
{
    const struct reconciliation *r = reconcile_result(run->table.reconcile);
    if (!r)
        abort();
    return r;
}

static inline const struct reconciliation *pass(struct run *run, const char *mapping,
                                                struct bytes file)
{
    begin(run, mapping, file);
    return result_of(run);
}

static inline void end(struct run *run)
{
    table_close(&run->table);
    unpack_close(run->input);
    *run = (struct run){0};
}

static inline void put(struct buf *b, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* A NUL follows the text. */
static inline void put(struct buf *b, const char *format, ...)
{
    enum { MOST = 4096 };
    va_list args;
    va_start(args, format);
    int n = vsnprintf((char *)buf_reserve(b, MOST), MOST, format, args);
    va_end(args);
    assert_in_range(n, 0, MOST - 1);
    b->len += (size_t)n;
}

/* --- stops --- */

#define T "2024-12-01 10:00:00"
#define T2 "2024-12-16 11:00:00"
#define SALES "event: order\ncolumns: {m: id member, t: time"
#define KEYED SALES ", no: field order_no"
#define ORDERS KEYED ", sum: field amount}\n"
#define STATUSES KEYED ", sum: field amount, s: void}\n"
#define ITEMS KEYED ", sku: line sku"
#define KEYLESS "accept: {no_key: yes}\n"
#define LIST "columns: {m: id member"
#define TWO(column, a, b) "no,m,t,sum," column "\nA1,m1," T ",100," a "\nA2,m2," T ",50," b "\n"

struct layout {
    const char *stops; /* "kind column value;" for each */
    const char *mapping, *file;
};

static inline bool is_same_stop(const struct reconciled_stop *a, const struct reconciled_stop *b)
{
    return strcmp(a->kind, b->kind) == 0 && bytes_equal(a->column, b->column) &&
           bytes_equal(a->value, b->value);
}

static inline void check_choices(const char *mapping, struct bytes file,
                                 const struct reconciled_stop *s)
{
    assert_true(s->n_choices > 0);
    for (const struct reconciled_choice *c = s->choices; c < s->choices + s->n_choices; c++) {
        struct buf settled = {0};
        struct run run = {0};
        put(&settled, "%s%s\n", mapping, c->yaml);
        const struct reconciliation *r = pass(&run, (const char *)settled.data, file);
        for (size_t i = 0; i < r->n_stops; i++) {
            if (is_same_stop(&r->stops[i], s))
                fail_msg("%s remains with\n%s", s->text, settled.data);
        }
        end(&run);
        buf_free(&settled);
    }
}

static inline void check_stops(const char *expected, const char *mapping, struct bytes file)
{
    struct run run = {0};
    struct buf found = {0};
    const struct reconciliation *r = pass(&run, mapping, file);
    put(&found, "%s", "");
    for (const struct reconciled_stop *s = r->stops; s < r->stops + r->n_stops; s++) {
        put(&found, "%s %.*s %.*s;", s->kind, (int)s->column.len, s->column.data, (int)s->value.len,
            s->value.data);
        if (s->value.len > 3)
            assert_null(strstr(s->text, (const char *)s->value.data));
        check_choices(mapping, file, s);
    }
    if (strcmp((const char *)found.data, expected) != 0)
        fail_msg("'%s', not '%s', in\n%.300s", found.data, expected, file.data);
    buf_free(&found);
    end(&run);
}

#endif
