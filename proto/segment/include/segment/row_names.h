/* Finds a condition that has the name of a look-up table's row in place of its key. Such a
 * condition would match nobody. A value that is also a key counts as that key. */
#ifndef SEGMENT_ROW_NAMES_H
#define SEGMENT_ROW_NAMES_H

#include <lookup/lookup.h>
#include <segment/measure.h>

struct row_names {
    const struct lookup *tables;
    /* Does stored data have the name in place of a key? Then it may be asked for. May be NULL. */
    bool (*is_stored)(void *ctx, const struct schema_table *table, struct bytes name);
    void *ctx;
};

/* Does it compare the keys of a table with a text? Only then can the checks below fail. */
bool row_names_matter(const struct expr *e);
/* Checks `e` and `m`, of which either may be NULL. It enters no saved segment and no computed
 * trait, and may scan a table. ERR_INVALID names the key. */
enum error_code row_names_check(const struct expr *e, const struct measure *m,
                                struct row_names names, struct error *err);

#endif
