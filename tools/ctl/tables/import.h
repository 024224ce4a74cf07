/* table import: fills a look-up table from a file. */
#ifndef CTL_TABLES_IMPORT_H
#define CTL_TABLES_IMPORT_H

#include "session.h"

/* o->args has the verb, the table and the file. Returns the exit status. */
int table_import_run(struct session *s, const struct options *o);
/* Says when queries see a write. `version`: that of its answer. */
void table_tell_delay(struct session *s, const struct options *o, uint64_t version,
                      bool has_changed);

#endif
