#include "plain_table.h"

#include <proto/generated.h>

#include <inttypes.h>
#include <stdio.h>

void plain_table_open(struct plain_table *t, struct gather *g, const struct plain_column *columns,
                      size_t n_columns, size_t rows_max)
{
    *t = (struct plain_table){.g = g, .n_columns = n_columns};
    for (size_t k = 0; k < n_columns; k++) {
        Oneid__V1__ReportColumn *c = &t->columns[k];
        *c = (Oneid__V1__ReportColumn){
            GENERATED(report_column), .name = binary_of_bytes(bytes_of_str(columns[k].name)),
            .kind = columns[k].kind,
            .cells = arena_alloc(&g->arena, (rows_max + 1) * sizeof *c->cells),
            .has_value = arena_alloc(&g->arena, (rows_max + 1) * sizeof *c->has_value)};
        t->has_failed |= !c->cells || !c->has_value;
    }
}

void plain_table_add(struct plain_table *t, size_t column, struct bytes text)
{
    Oneid__V1__ReportColumn *c = &t->columns[column];
    struct bytes copy = arena_copy(&t->g->arena, text);
    t->has_failed |= copy.len != text.len;
    if (t->has_failed)
        return;
    c->cells[c->n_cells++] = binary_of_bytes(copy);
    c->has_value[c->n_has_value++] = text.len > 0;
}

void plain_table_add_number(struct plain_table *t, size_t column, uint64_t n, bool is_known)
{
    char digits[24] = "";
    if (is_known)
        (void)snprintf(digits, sizeof digits, "%" PRIu64, n);
    plain_table_add(t, column, bytes_of_str(digits));
}

enum error_code plain_table_answer(struct plain_table *t, uint32_t n_keys)
{
    struct gather *g = t->g;
    Oneid__V1__ReportColumn *columns[PLAIN_COLUMNS_MAX];
    for (size_t k = 0; k < t->n_columns; k++)
        columns[k] = &t->columns[k];
    Oneid__V1__ReportTable table = {GENERATED(report_table), .n_columns = t->n_columns,
                                    .columns = columns, .n_keys = n_keys,
                                    .groups = t->columns[0].n_cells};
    uint8_t *data = t->has_failed
                        ? NULL
                        : arena_alloc(&g->arena, protobuf_c_message_get_packed_size(&table.base));
    if (!data)
        return error_set(&g->err, ERR_NOMEM, "answer");
    g->answer.rows = bytes_of(data, protobuf_c_message_pack(&table.base, data));
    return ERR_OK;
}
