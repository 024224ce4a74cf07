/* The `where` of an earning rule: tests on fields, joined by `and` (docs/reference/earning.md). */
#ifndef CLUSTER_EARN_WHERE_H
#define CLUSTER_EARN_WHERE_H

#include <cluster/schema.h>

enum { EARN_TESTS_MAX = 8, EARN_WHERE_MAX = 8192 };

/* How a value compares to a test's. A value that is not in a list is both below and above. */
enum { EARN_BELOW = 1, EARN_SAME = 2, EARN_ABOVE = 4, EARN_OTHER = EARN_BELOW | EARN_ABOVE };

struct earn_test {
    const struct schema_field *field;
    bool is_of_line;
    bool passes_missing;       /* it holds for a message without the field */
    unsigned accepts;          /* the outcomes with which it holds */
    decimal_t number;          /* for a number; money is in the schema's currency */
    const struct bytes *texts; /* for an enum or a text; sorted */
    size_t n_texts;
};

bool earn_test_number(const struct earn_test *t, decimal_t number);
bool earn_test_text(const struct earn_test *t, struct bytes text);

#endif
