/* Makes an order's line from an item as shops list it: with a unit price and a quantity. */
#ifndef FORMATS_ORDER_LINE_H
#define FORMATS_ORDER_LINE_H

#include <base/decimal.h>
#include <cluster/schema.h>
#include <oneid/oneid.h>

/* The most values of one line, before order_line_finish. */
enum { ORDER_LINE_VALUES_MAX = EVENT_FIELDS_MAX + EVENT_TEXTS_MAX + 2 };

struct oneid_value order_line_number(const char *name, decimal_t number);
/* `values` are of schema_line_input and have room for two more. Adds a missing
 * quantity of 1, and a missing amount from the price. Removes the values that `line` does not
 * declare, and returns the number of the rest. */
size_t order_line_finish(const struct schema_event *line, struct oneid_value *values, size_t n,
                         bool is_refund);

#endif
