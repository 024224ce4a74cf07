/* Lists of names in an option's value, such as "city, count(order, 30d)". */
#ifndef CTL_NAMES_H
#define CTL_NAMES_H

#include <base/arena.h>

/* The text without spaces and tabs at its ends. */
struct bytes names_trim(struct bytes text);
/* Takes the next name off `*list`, which becomes NULL after the last one. A comma within
 * parentheses or quotes belongs to the name. The name lives in `arena`; NULL: it is empty, or
 * memory is out. */
const char *names_next(const char **list, struct arena *arena);

/* Takes all names but "one_id", which every output has anyway. `list` may be NULL. False: a name is
 * empty, there are more than `max`, or memory is out. */
bool names_split(struct arena *arena, const char *list, const char **out, size_t max, size_t *n);

#endif
