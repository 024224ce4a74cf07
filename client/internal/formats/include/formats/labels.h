/* The display names of fields and values, by keys such as "city" and "order.shop.s01". */
#ifndef FORMATS_LABELS_H
#define FORMATS_LABELS_H

#include <base/bytes.h>

/* `is_own`: the brand has given it. Both texts live only during the call. */
typedef void (*label_cb)(void *ctx, struct bytes rest_of_key, struct bytes name, bool is_own);
/* Visits the keys that begin with `prefix`: the console's usual Chinese names first, and then each
 * language of the directory's `entry`, which may be empty. */
void labels_each(struct bytes entry, const char *prefix, label_cb visit, void *ctx);
/* The field whose labels a measure's values have: `order.shop` for last(order.shop, 30d). */
struct bytes labels_field_of(const char *measure);

#endif
