/* Finds a condition that has the name of a look-up table's row in place of its key. Such a
 * condition would match nobody. A value that is also a key counts as that key. */
#ifndef SEGMENT_ROW_NAMES_H
#define SEGMENT_ROW_NAMES_H

#include <lookup/lookup.h>
#include <segment/measure.h>

/* Does it compare the keys of a table with a text? Only then can the checks below fail. */
bool row_names_matter(const struct expr *e);
/* Checks `e` and `m`, of which either may be NULL. It enters no saved segment and no computed
 * trait, and may scan a table. ERR_INVALID names the key. */
enum error_code row_names_check(const struct expr *e, const struct measure *m,
                                const struct lookup *tables, struct error *err);

#endif
