/* Lists of names in an option or a URL, such as "city, count(order, 30d)". */
#ifndef FORMATS_NAMES_H
#define FORMATS_NAMES_H

#include <base/arena.h>

enum { NAMES_MAX = 64 };

struct names {
    const char *names[NAMES_MAX];
    size_t n;
    bool is_given; /* by a query; also with no name but "one_id" */
};

bool names_has(const struct names *list, const char *name);
/* Removes the next name from `*list`, which becomes NULL after the last one. A comma inside
 * parentheses, quotes or a `case` belongs to the name. The name lives in `arena`; NULL: empty, or
 * out of memory. */
const char *names_next(const char **list, struct arena *arena);

/* Takes all names except "one_id", which every output has. `list` may be NULL. False: an empty
 * name, more than `max` names, or out of memory. */
bool names_split(struct arena *arena, const char *list, const char **out, size_t max, size_t *n);

#endif
