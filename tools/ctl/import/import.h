/* Sends the events of JSON lines or tables. */
#ifndef CTL_IMPORT_H
#define CTL_IMPORT_H

#include "options.h"

#define IMPORT_NEEDS_MAPPING "a table needs --map FILE, or --guess to propose one"

/* The options must fit together. Returns the exit status. */
int import_files(const struct options *o);

#endif
