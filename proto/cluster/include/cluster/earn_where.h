/* The conditions of an earning rule (docs/reference/earning.md). Its list of tests has those of
 * `where`, on fields, and then those of `if`, on the person. */
#ifndef CLUSTER_EARN_WHERE_H
#define CLUSTER_EARN_WHERE_H

#include <cluster/tables.h>

enum { EARN_TESTS_MAX = 8, EARN_WHERE_MAX = 8192 };
/* `once: year` keeps bonuses further apart than this. A lunar birthday moves by weeks. */
enum { EARN_ONCE_DAYS = 300 };

/* How a value compares to a test's. A value that is not in a list is both below and above. */
enum { EARN_BELOW = 1, EARN_SAME = 2, EARN_ABOVE = 4, EARN_OTHER = EARN_BELOW | EARN_ABOVE };

struct earn_test {
    const struct schema_field *field;   /* NULL: the test belongs to `if` */
    const struct schema_column *column; /* of the field's row, which is tested in its place */
    struct bytes fallback;              /* the row's key in a message without the field */
    bool is_of_line;
    bool passes_missing;       /* it holds for a message without the field */
    unsigned accepts;          /* the outcomes with which it holds */
    decimal_t number;          /* for a number; money is in the schema's currency */
    const struct bytes *texts; /* for an enum or a text; sorted */
    size_t n_texts;
    /* Only in `if`. */
    const struct schema_trait *trait; /* NULL: the one text is a tag. A date's `number` is a day */
    bool is_negated, follows_or;
};

bool earn_test_number(const struct earn_test *t, decimal_t number);
bool earn_test_text(const struct earn_test *t, struct bytes text);

#endif
