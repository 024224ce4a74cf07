#include "order_line.h"

#include "csv_cell.h"

#include <base/wide.h>
#include <formats/value.h>

#include <string.h>

struct oneid_value order_line_number(const char *name, decimal_t number)
{
    if (number % DECIMAL_ONE == 0)
        return (struct oneid_value){
            .name = name, .type = ONEID_INTEGER, .integer = number / DECIMAL_ONE};
    return (struct oneid_value){
        .name = name, .type = ONEID_REAL, .real = (double)number / DECIMAL_ONE};
}

static bool number_of(const struct oneid_value *v, decimal_t *out)
{
    if (v->type == ONEID_TEXT)
        return decimal_parse_grouped(csv_cell_trim(bytes_of_str_of(v->text)), out);
    if (v->type == ONEID_REAL)
        return decimal_of_double(v->real, out);
    return v->type == ONEID_INTEGER &&
           !__builtin_mul_overflow(v->integer, (int64_t)DECIMAL_ONE, out);
}

/* An empty list stands for an amount that cannot be computed, so the router refuses the order. */
static struct oneid_value amount_of(const struct oneid_value *price, const struct oneid_value *qty)
{
    const struct oneid_value unreadable = {.name = "amount", .type = ONEID_LIST};
    decimal_t a, b;
    if (!number_of(price, &a) || !number_of(qty, &b))
        return unreadable;
    wide_t product = (wide_t)a * b;
    product = (product + (product < 0 ? -DECIMAL_ONE : DECIMAL_ONE) / 2) / DECIMAL_ONE;
    return product == wide_bounded(product) ? order_line_number("amount", (decimal_t)product)
                                            : unreadable;
}

static bool is_number(const struct schema_event *line, const char *name)
{
    const struct schema_field *f = schema_field_by_name(line, bytes_of_str(name));
    return f && f->type == FIELD_NUMBER;
}

size_t order_line_finish(const struct schema_event *line, struct oneid_value *values, size_t n,
                         bool is_refund)
{
    const char *qty = is_number(line, "quantity") && !is_number(line, "qty") ? "quantity" : "qty";
    const struct oneid_value *price = oneid_find_value(values, n, "price");
    for (size_t i = 0; i < n && !oneid_find_value(values, n, qty); i++)
        values[i].name = strcmp(values[i].name, "qty") == 0 ? qty : values[i].name;
    /* Money back for an article need not mean that it came back. */
    if (!oneid_find_value(values, n, qty) && !(is_refund && oneid_find_value(values, n, "amount")))
        values[n++] = order_line_number(qty, DECIMAL_ONE);
    if (price && is_number(line, "amount") && !oneid_find_value(values, n, "amount")) {
        values[n] = amount_of(price, oneid_find_value(values, n, qty));
        n++;
    }
    size_t kept = 0;
    for (size_t i = 0; i < n; i++) {
        if (schema_any_field_by_name(line, bytes_of_str(values[i].name)))
            values[kept++] = values[i];
    }
    return kept;
}
