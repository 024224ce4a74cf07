/* table import: fills a look-up table from a file. */
#ifndef CTL_TABLES_IMPORT_H
#define CTL_TABLES_IMPORT_H

#include "session.h"

/* o->args has the verb, the table and the file. Returns the exit status. */
int table_import_run(struct session *s, const struct options *o);
/* Says so if queries do not see a write yet. `version`: that of its answer. */
void table_tell_if_held(struct session *s, uint64_t version);

#endif
