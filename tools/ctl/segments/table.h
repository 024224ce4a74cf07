/* Prints a table in the form that the options ask for: aligned text, CSV or JSON. */
#ifndef CTL_TABLE_H
#define CTL_TABLE_H

#include "options.h"

#include <formats/table.h>

struct table_form {
    enum table_format format;
    struct export_plan csv;
    struct value_names *names; /* of --names; NULL: none */
};

/* Reads --json and TABLE_OPTIONS. Reports a mistake, and returns an exit status. */
int table_choose_form(const struct options *o, struct table_form *out);
/* To standard output. A number needs its digits in `text`. JSON also gets the totals of `r`, which
 * may be NULL. On a terminal, the numbers of the column `bars` get bars. */
void table_print(const struct table_form *form, const struct oneid_table *t, size_t bars,
                 const struct oneid_result *r);

extern const struct command_option TABLE_OPTIONS[];

#endif
