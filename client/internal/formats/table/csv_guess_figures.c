/* The numbers and the orders of the sample, as the proposed columns read them. */
#include "csv_cell.h"
#include "csv_guess.h"

enum { CENT = DECIMAL_ONE / 100 };

wide_t guess_number(const struct guess *g, size_t row, const struct proposal *p)
{
    decimal_t n;
    if (csv_cell_number(guess_cell(g, row, p), &(struct notation){0}, &n))
        return 0;
    return p->name.is_in_cents ? n / 100 : n;
}

wide_t guess_sum(const struct guess *g, size_t first, size_t end, const struct proposal *p)
{
    wide_t sum = 0;
    for (size_t r = first; r < end; r++)
        sum += guess_number(g, r, p);
    return sum;
}

wide_t guess_worth(const struct guess *g, size_t row, const struct proposal *price,
                   const struct proposal *qty)
{
    wide_t each = guess_number(g, row, price);
    return guess_cell(g, row, qty).len ? each * guess_number(g, row, qty) / DECIMAL_ONE : each;
}

bool guess_is_about(wide_t a, wide_t b, size_t n_rows)
{
    return (a > b ? a - b : b - a) <= (wide_t)n_rows * CENT;
}

size_t guess_order_end(const struct guess *g, size_t first)
{
    struct bytes key = guess_cell(g, first, g->key);
    size_t end = first + 1;
    while (key.len > 0 && end < g->n_rows && !g->has_changes && !guess_changes_scope(g, end) &&
           (guess_cell(g, end, g->key).len == 0 || bytes_equal(key, guess_cell(g, end, g->key))))
        end++;
    return end;
}

struct proposal *guess_amount(struct guess *g)
{
    struct proposal *p = guess_with_role(g, COLUMN_FIELD, "amount");
    return p ? p : guess_with_role(g, COLUMN_LINE, "amount");
}

const struct proposal *guess_item(struct guess *g)
{
    static const char NAMES[] = "product|productname|itemname|lineitemname|商品|商品名称|商品名|"
                                "商品标题|商品信息|宝贝标题|品名|货品名称|产品名称|";
    const struct proposal *p = guess_with_role(g, COLUMN_LINE, "sku");
    for (size_t i = 0; !p && i < g->n_columns; i++) {
        if (csv_cell_is_among(bytes_of_str(g->columns[i].name.text), NAMES))
            p = &g->columns[i];
    }
    return p;
}
