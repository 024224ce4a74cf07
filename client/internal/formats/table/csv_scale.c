/* Applies a mapping's `scale` to a cell's text, so that events, previews and totals read one
 * number. The row's cells stay as they came: they make its message id, and may be stored and read
 * again. */
#include "csv_cell.h"
#include "csv_internal.h"

#include <base/wide.h>

#include <inttypes.h>
#include <stdio.h>

/* Never with three decimals, which could be a group of thousands. No data: out of memory. */
static struct bytes write_product(const struct csv_events *e, decimal_t number, decimal_t scale)
{
    enum { CENT = DECIMAL_ONE / 100 };
    char text[2 * DECIMAL_TEXT_MAX];
    wide_t size = ((wide_t)number * (number < 0 ? -scale : scale) + DECIMAL_ONE / 2) / DECIMAL_ONE;
    int fraction = (int)(size % DECIMAL_ONE);
    (void)snprintf(text, sizeof text, "%s%" PRId64 "%c%0*d", number < 0 ? "-" : "",
                   wide_bounded(size / DECIMAL_ONE), e->map->notation.decimal == ',' ? ',' : '.',
                   fraction % CENT ? 6 : 2, fraction % CENT ? fraction : fraction / CENT);
    return arena_copy(e->scaled, bytes_of_str(text));
}

struct bytes csv_scale(const struct csv_events *e, const struct column *c, struct bytes text)
{
    const struct notation *n = &e->map->notation;
    bool is_count = c->trait && c->trait->type == TRAIT_COUNTER;
    decimal_t number;
    if (text.len == 0 || c->scale == DECIMAL_ONE ||
        (csv_cell_number(text, n, &number) && (!is_count || csv_cell_whole(text, n, &number))))
        return text;
    struct bytes product = write_product(e, number, c->scale);
    bool has_sign = !csv_cell_may_be_in(text, ""); /* ¥199 contradicts a scale */
    return product.data && !has_sign ? product : bytes_of_str("?");
}
