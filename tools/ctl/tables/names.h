/* --names: the labels and names of the values in an answer. */
#ifndef CTL_TABLES_NAMES_H
#define CTL_TABLES_NAMES_H

#include "session.h"

#include <formats/value_names.h>

#define OPTION_NAMES                                                                               \
    OPTION_FLAG("names", names,                                                                    \
                "show values by their labels, or their names in a look-up table\n"                 \
                "JSON keeps the keys, and adds `names`. Labels need an admin's key")

/* `by` is as in value_names_open. `*out` is NULL without --names, and after an error, which it
 * reports. Returns the exit status. */
int names_fetch(struct session *s, const struct options *o, const struct oneid_result *r,
                const char *const by[2], struct arena *arena, struct value_names **out);

#endif
