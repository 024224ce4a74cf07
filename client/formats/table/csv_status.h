/* The meaning of an order's status, in the words of shops and marketplaces (docs/csv.md). */
#ifndef FORMATS_CSV_STATUS_H
#define FORMATS_CSV_STATUS_H

#include <base/bytes.h>

/* The states of a refund that has been paid, as a mapping lists them. */
#define CSV_REFUNDED "退款成功;已退款;全额退款;已全额退款;同意退款，退款成功;refunded;"

/* A later one overrules an earlier one. */
enum order_state {
    ORDER_STANDS,
    ORDER_UNPAID, /* also a refund that has not been made */
    ORDER_CANCELLED,
    ORDER_UNCLEAR /* the status is a part of one of the mapping's words */
};

/* `words`: those that cancel, separated by semicolons; "*": any text; "": the usual ones. */
enum order_state csv_status_read(const char *words, struct bytes text, bool is_refund);

#endif
