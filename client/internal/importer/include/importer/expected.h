/* The figures that a user states for a table, from outside it (docs/reference/expected-totals.md).
 */
#ifndef IMPORTER_EXPECTED_H
#define IMPORTER_EXPECTED_H

#include <base/decimal.h>
#include <base/error.h>

/* Zero: nothing is stated. */
struct expected {
    bool has_amount, has_orders; /* the latter only with the former */
    decimal_t amount;
    uint64_t orders;
};

/* Reads "amount=56136,orders=313". ERR_USAGE. */
enum error_code expected_parse(struct bytes text, struct expected *out, struct error *err);

#endif
