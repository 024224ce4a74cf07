/* Reports and top lists (report.h). */
#include "client.h"

#include <base/decimal.h>
#include <oneid/v1/report.pb-c.h>
#include <proto/generated.h>
#include <proto/rows.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

ASSERT_ENDS_WITH(struct oneid_report_query, walk_ins);
ASSERT_ENDS_WITH(struct oneid_top_query, n_fields);

static struct bytes pack_query(struct input *in, const struct oneid_report_query *q)
{
    Oneid__V1__ReportQuery m = {GENERATED(report_query),
                                .by = binary_of_bytes(bytes_of_str(q->by)),
                                .measures = binary_of_bytes(bytes_of_str(q->measures)),
                                .sort = binary_of_bytes(bytes_of_str(q->sort)),
                                .ascending = q->ascending,
                                .of = binary_of_bytes(bytes_of_str(q->of)),
                                .during = binary_of_bytes(bytes_of_str(q->during)),
                                .where = binary_of_bytes(bytes_of_str(q->where)),
                                .walk_ins = q->walk_ins != 0};
    uint8_t *data = builder_array(&in->memory, protobuf_c_message_get_packed_size(&m.base), 1);
    return bytes_of(data, data ? protobuf_c_message_pack(&m.base, data) : 0);
}

static void read_totals(struct oneid_result *out, const struct response *r)
{
    out->query.totals = (struct oneid_totals){.count = r->count,
                                              .population = r->population,
                                              .in_flight_merges = r->in_flight,
                                              .catalogue = r->catalogue};
}

/* --- reports --- */

enum { NUMBER_MAX = 100 }; /* characters; a sum of 128 bits has 41 */

/* Reads "-12.5". strtod gets "-125e-1", because its decimal point depends on the application's
 * locale. False: it is no such number. */
static bool read_number(struct bytes text, bool is_whole, struct oneid_value *out)
{
    bool is_negative = text.len > 0 && text.data[0] == '-';
    size_t first = is_negative, point = 0, n = first;
    char digits[NUMBER_MAX + sizeof "e-100"] = "-";
    if (text.len > NUMBER_MAX)
        return false;
    for (size_t i = first; i < text.len; i++) {
        int digit = text.data[i] - '0';
        if (text.data[i] == '.' && !point && i > first && i + 1 < text.len) {
            point = i;
            continue;
        }
        if (digit < 0 || digit > 9)
            return false;
        digits[n++] = (char)text.data[i];
        is_whole =
            is_whole && !point && !__builtin_mul_overflow(out->integer, 10, &out->integer) &&
            !__builtin_add_overflow(out->integer, is_negative ? -digit : digit, &out->integer);
    }
    out->type = is_whole ? ONEID_INTEGER : ONEID_REAL;
    out->integer = is_whole ? out->integer : 0;
    if (!is_whole)
        (void)snprintf(digits + n, sizeof digits - n, "e-%d", point ? (int)(n - point) : 0);
    out->real = is_whole ? 0 : strtod(digits, NULL);
    return text.len > first;
}

static bool read_cell(struct builder *b, const Oneid__V1__ReportColumn *column, size_t row,
                      struct oneid_value *out)
{
    struct bytes text = bytes_of_binary(column->cells[row]);
    bool is_whole = column->kind == ONEID__V1__REPORT_KIND__REPORT_KIND_WHOLE ||
                    column->kind == ONEID__V1__REPORT_KIND__REPORT_KIND_TRUTH;
    if (!column->has_value[row] && text.len == 0)
        return true;
    out->type = ONEID_TEXT;
    out->text = builder_str(b, text);
    if (!column->has_value[row]) { /* a program must tell walk-ins from members without a value */
        out->type = bytes_equal(text, bytes_of_str("(walk-ins)")) ? ONEID_TEXT : ONEID_NULL;
        return true;
    }
    if (is_whole || column->kind == ONEID__V1__REPORT_KIND__REPORT_KIND_DECIMAL)
        return read_number(text, is_whole, out);
    return true;
}

static enum error_code read_report(struct oneid_result *out, const struct response *r,
                                   struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct error err;
    const Oneid__V1__ReportTable *m =
        generated_unpack(&oneid__v1__report_table__descriptor, r->rows, scratch, &err);
    if (!m || m->n_columns <= m->n_keys)
        return ERR_MALFORMED;
    size_t width = m->n_columns, n = m->columns[0]->n_cells;
    for (size_t k = 0; k < width; k++) {
        if (m->columns[k]->n_cells != n || m->columns[k]->n_has_value != n)
            return ERR_MALFORMED;
    }
    const char **names = builder_array(b, width, sizeof *names);
    const char **heads = builder_array(b, width, sizeof *heads);
    struct oneid_row *rows = builder_array(b, n, sizeof *rows);
    struct oneid_value *values = builder_array(b, n * width, sizeof *values);
    if (b->failed)
        return ERR_NOMEM;
    for (size_t k = 0; k < width; k++) {
        names[k] = heads[k] = builder_text(b, bytes_of_binary(m->columns[k]->name));
        if (m->columns[k]->head.len > 0) {
            heads[k] = builder_text(b, bytes_of_binary(m->columns[k]->head));
            out->query.heads = heads;
        }
    }
    for (size_t i = 0; i < n; i++) {
        rows[i] = (struct oneid_row){.values = values};
        for (size_t k = 0; k < width; k++, values++) {
            *values = builder_value(b, names[k], &(struct named_value){.type = VALUE_NULL});
            if (!read_cell(b, m->columns[k], i, values))
                return ERR_MALFORMED;
        }
    }
    out->query.table = (struct oneid_table){.names = names,
                                            .n_columns = width,
                                            .n_keys = m->n_keys,
                                            .rows = POINTERS_TO(b, rows, n),
                                            .n_rows = n,
                                            .n_all = m->groups};
    out->query.n_small_groups = r->n_rows;
    out->query.n_keys_without_row = m->keys_without_row;
    read_totals(out, r);
    return ERR_OK;
}

struct oneid_call *oneid_report(struct oneid_client *c, const char *expr,
                                const struct oneid_report_query *query, uint32_t deadline_ms)
{
    static const struct result_type REPORT = {PART_TOTALS | PART_TABLE, read_report};
    struct input in = {0};
    struct oneid_report_query q = {0};
    if (query)
        input_sized(&in, "query", query, SIZE_THROUGH(struct oneid_report_query, sort), &q,
                    sizeof q);
    bool is_of_events =
        (q.of && *q.of) || (q.during && *q.during) || (q.where && *q.where) || q.walk_ins;
    struct step s = {.request = {.type = is_of_events ? REQUEST_EVENT_REPORT : REQUEST_REPORT,
                                 .expr = bytes_of_str(expr),
                                 .change = pack_query(&in, &q),
                                 .limit = q.limit},
                     .type = &REPORT};
    return client_start(c, &in, &s, deadline_ms);
}

struct oneid_call *oneid_segment_sizes(struct oneid_client *c, const char *name, uint32_t days,
                                       uint32_t deadline_ms)
{
    static const struct result_type SIZES = {PART_TABLE, read_report};
    struct input in = {0};
    struct step s = {.request = {.type = REQUEST_SIZES, .name = bytes_of_str(name), .limit = days},
                     .type = &SIZES};
    return client_start(c, &in, &s, deadline_ms);
}

struct oneid_call *oneid_activity(struct oneid_client *c, uint32_t days, uint32_t deadline_ms)
{
    static const struct result_type ACTIVITY = {PART_TABLE, read_report};
    struct step s = {.request = {.type = REQUEST_ACTIVITY, .limit = days}, .type = &ACTIVITY};
    return client_start(c, NULL, &s, deadline_ms);
}

/* --- top lists --- */

static bool read_field(struct builder *b, struct reader *r, const char *name, struct arena *scratch,
                       struct oneid_value *out)
{
    struct reader again = *r;
    struct named_value v = {.type = VALUE_NULL};
    char digits[DECIMAL_TEXT_MAX];
    if (!rows_take_value(r, scratch, &v)) {
        b->failed |= r->ok;
        return false;
    }
    *out = builder_value(b, name, &v);
    if (reader_u8(&again) == ROW_DECIMAL)
        (void)decimal_format(reader_zigzag(&again), digits);
    else if (v.type == VALUE_INTEGER)
        (void)snprintf(digits, sizeof digits, "%" PRId64, v.integer);
    else
        return true;
    out->text = builder_str(b, bytes_of_str(digits));
    return true;
}

static enum error_code read_top(struct oneid_result *out, const struct response *r,
                                struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct reader packed = reader_of(r->rows);
    size_t width = r->n_fields, n = r->n_rows;
    if (width == 0 || n > r->rows.len / width)
        return ERR_MALFORMED;
    const char **names = builder_texts(b, r->fields, width);
    struct oneid_row *rows = builder_array(b, n, sizeof *rows);
    struct oneid_value *values = builder_array(b, n * width, sizeof *values);
    if (b->failed)
        return ERR_NOMEM;
    for (size_t i = 0; i < n; i++) {
        rows[i] = (struct oneid_row){.one_id = reader_u64(&packed), .values = values};
        for (size_t k = 0; k < width; k++) {
            if (!read_field(b, &packed, names[k], scratch, values++))
                return ERR_MALFORMED;
        }
    }
    out->query.table = (struct oneid_table){.names = names,
                                            .n_columns = width,
                                            .rows = POINTERS_TO(b, rows, n),
                                            .n_rows = n,
                                            .n_all = r->count,
                                            .has_one_ids = true};
    read_totals(out, r);
    return ERR_OK;
}

struct oneid_call *oneid_top(struct oneid_client *c, const char *expr,
                             const struct oneid_top_query *query, uint32_t deadline_ms)
{
    static const struct result_type TOP = {PART_TOTALS | PART_TABLE, read_top};
    struct input in = {0};
    struct oneid_top_query q;
    input_sized(&in, "query", query, SIZE_THROUGH(struct oneid_top_query, n_fields), &q, sizeof q);
    const struct oneid_report_query order = {.sort = q.sort, .ascending = q.ascending};
    struct step s = {.request = {.type = REQUEST_TOP,
                                 .expr = bytes_of_str(expr),
                                 .change = pack_query(&in, &order),
                                 .fields = input_texts(&in, "fields", q.fields, q.n_fields),
                                 .n_fields = q.n_fields,
                                 .limit = q.limit},
                     .type = &TOP};
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_table *oneid_result_table(const struct oneid_result *r)
{
    return result_has(r, PART_TABLE) ? &r->query.table : NULL;
}

const char *const *oneid_result_heads(const struct oneid_result *r)
{
    return result_has(r, PART_TABLE) ? r->query.heads : NULL;
}

size_t oneid_result_keys_without_row(const struct oneid_result *r)
{
    return result_has(r, PART_TABLE) ? r->query.n_keys_without_row : 0;
}

size_t oneid_result_small_groups(const struct oneid_result *r)
{
    return result_has(r, PART_TABLE) ? r->query.n_small_groups : 0;
}
